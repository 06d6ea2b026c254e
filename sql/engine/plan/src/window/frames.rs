//! Finds the frame of each row, for many adjacent partitions at once.

use std::iter::repeat_n;
use std::ops::Range;

use arrow::array::ArrayRef;
use arrow::compute::SortOptions;
use datafusion::common::{Result, exec_err};
use datafusion::logical_expr::{AggregateUDF, WindowFrame, WindowFrameBound, WindowUDF};

use super::range_offsets::{Keys, counts};
use super::{Bound, Exclude, Frame, Framed, Keyed, Units, What};

/// More rows than any partition has, and few enough to be added to a position.
const FAR: i64 = 1 << 60;

/// The frame clause of a window, without its offsets and EXCLUDE.
#[derive(Clone, Copy, Debug)]
pub struct FrameSpec {
    pub(super) frame: Frame,
    pub(super) keyed: Keyed,
    pub(super) order: Option<SortOptions>,
}

/// A call of a window function whose frame has been lowered to arguments.
pub struct FramedCall<'a, T> {
    /// The function, if it is an aggregate.
    pub aggregate: Option<&'a AggregateUDF>,
    pub arguments: &'a [T],
    pub filter: Option<&'a T>,
    pub frame: FrameSpec,
    /// What [`FrameSpec::find_frames`] needs. It reads only the first row of the first `offset_count` of them.
    pub frame_arguments: &'a [T],
    pub offset_count: usize,
}

impl<'a, T> FramedCall<'a, T> {
    /// `None` for other functions, for frames with EXCLUDE, and under IGNORE NULLS.
    pub fn of(function: &'a WindowUDF, args: &'a [T]) -> Option<FramedCall<'a, T>> {
        let Framed { what, frame, args: count, filter, order, keyed, ignores_nulls, .. } =
            function.inner().downcast_ref()?;
        let (arguments, rest) = args.split_at_checked(*count)?;
        let (filter, rest) = rest.split_at_checked(usize::from(*filter))?;
        (frame.exclude == Exclude::Nothing && !ignores_nulls).then_some(FramedCall {
            aggregate: if let What::Aggregate(function) = what { Some(function) } else { None },
            arguments,
            filter: filter.first(),
            frame: FrameSpec { frame: *frame, keyed: *keyed, order: order.first().copied() },
            frame_arguments: rest.get(order.len()..)?,
            offset_count: usize::from(frame.start.has_offset()) + usize::from(frame.end.has_offset()),
        })
    }
}

impl FrameSpec {
    /// One of DataFusion's frames. `None` if it has an offset.
    pub fn of(frame: &WindowFrame) -> Option<FrameSpec> {
        let is_plain = |bound: &WindowFrameBound| bound.is_unbounded() || *bound == WindowFrameBound::CurrentRow;
        let spec = FrameSpec { frame: Frame::of(frame), keyed: Keyed::No, order: None };
        (is_plain(&frame.start_bound) && is_plain(&frame.end_bound)).then_some(spec)
    }

    /// Whether each frame is the whole partition.
    pub fn is_whole(&self, has_order: bool) -> bool {
        let all_are_peers = !has_order && self.frame.units == Units::Range;
        let is_outermost = |bound: Bound| bound == Bound::Unbounded || (bound == Bound::Current && all_are_peers);
        is_outermost(self.frame.start) && is_outermost(self.frame.end)
    }

    /// Whether the frame is ROWS between two rows near the current one, so that its offsets bound its length.
    pub fn is_bounded_by_rows(&self) -> bool {
        self.frame.units == Units::Rows && ![self.frame.start, self.frame.end].contains(&Bound::Unbounded)
    }

    /// Whether [`FrameSpec::find_frames`] reads the peer groups.
    pub fn uses_peers(&self) -> bool {
        self.frame.units != Units::Rows
    }

    /// The frame of each row. `partitions` cover all rows, and `peers` divide them into rows that are equal in the order.
    /// Neither end of a frame is before that of the previous row's.
    ///
    /// # Errors
    /// 22004 for an offset that is NULL, 22013 for a negative one.
    pub fn find_frames(
        &self,
        arguments: &[ArrayRef],
        partitions: &[Range<usize>],
        mut peers: &[Range<usize>],
    ) -> Result<Vec<Range<usize>>> {
        let frame = &self.frame;
        let mut frames = Vec::with_capacity(partitions.last().map_or(0, |last| last.end));
        let keys = match (self.keyed, self.order) {
            (Keyed::No, _) => None,
            (keyed, Some(order)) => Some(Keys::new(frame, keyed, order, arguments)?),
            (_, None) => return exec_err!("a RANGE lacks its order"),
        };
        let (start, end) = if keys.is_some() { (0, 0) } else { counts(frame, arguments)? };
        let distances = (measure_bound(frame.start, start, -FAR), measure_bound(frame.end, end, FAR) + 1);
        for rows in partitions {
            if frame.units == Units::Rows {
                frames.extend(rows.clone().map(|row| find_span(row, distances, rows)));
                continue;
            }
            let groups;
            (groups, peers) = peers.split_at(peers.partition_point(|group| group.start < rows.end));
            let find_start = |n: usize| groups.get(n).map_or(rows.end, |group| group.start);
            let (mut first, mut behind) = (rows.start, rows.start);
            for (n, group) in groups.iter().enumerate() {
                let span = find_span(n, distances, &(0..groups.len()));
                first = match &keys {
                    Some(keys) if frame.start.has_offset() => keys.start(frame.start, group.start, first..rows.end),
                    _ => find_start(span.start),
                };
                behind = match &keys {
                    Some(keys) if frame.end.has_offset() => keys.end(frame.end, group.start, behind..rows.end),
                    _ => find_start(span.end),
                };
                frames.extend(repeat_n(first..behind.max(first), group.len()));
            }
        }
        Ok(frames)
    }
}

/// How far a bound is from the current row or group.
fn measure_bound(bound: Bound, offset: i64, unbounded: i64) -> i64 {
    match bound {
        Bound::Unbounded => unbounded,
        Bound::Preceding => -offset.min(FAR),
        Bound::Current => 0,
        Bound::Following => offset.min(FAR),
    }
}

#[inline]
fn find_span(at: usize, (start, end): (i64, i64), within: &Range<usize>) -> Range<usize> {
    let reach = |distance: i64| (at as i64 + distance).max(within.start as i64).min(within.end as i64) as usize;
    reach(start)..reach(end).max(reach(start))
}
