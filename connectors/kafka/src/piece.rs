//! Ranges of offsets that a reader gives to readers on other nodes.

use serde::{Deserialize, Serialize};
use sightline_types::error::{Error, Result};

use crate::position::{Offsets, Position};

/// Never stored.
#[derive(Serialize, Deserialize)]
pub(crate) struct Piece {
    /// Has only the partitions of the piece.
    pub(crate) start: Position,
    /// For each of them, the first offset that is not read.
    pub(crate) ends: Offsets,
}

impl Piece {
    pub(crate) fn parse(text: &str) -> Result<Piece> {
        serde_json::from_str(text).map_err(|cause| Error::internal("invalid piece of a topic").source(cause))
    }

    pub(crate) fn format(&self) -> String {
        serde_json::to_string(self).expect("strings and numbers serialise")
    }
}

/// Returns at most `count` pieces of `size` offsets. Together they take the same share of each partition's backlog, so that
/// none starves. Each has few partitions, because a fetch runs past the end of a range.
pub(crate) fn divide_offsets(from: &Position, ends: &Offsets, count: usize, size: u64) -> Vec<Piece> {
    let count_unread = |index: &i32| ends.get(index).map_or(0, |end| (end - from.offsets[index]).max(0) as u128);
    let total = from.offsets.keys().map(count_unread).sum::<u128>().max(1);
    let taken = (count as u128 * u128::from(size)).min(total);
    let (mut pieces, mut room, mut before) = (Vec::<Piece>::new(), 0, 0);
    for (&index, &first) in &from.offsets {
        let after = before + count_unread(&index);
        let (mut next, end) = (first, first + (after * taken / total - before * taken / total) as i64);
        before = after;
        while next < end {
            if room == 0 {
                let start = Position { offsets: Offsets::new(), epochs: Default::default(), ..from.clone() };
                pieces.push(Piece { start, ends: Offsets::new() });
                room = size;
            }
            let (piece, length) = (pieces.last_mut().expect("one has room"), room.min((end - next) as u64));
            piece.start.offsets.insert(index, next);
            piece.start.epochs.extend(from.epochs.get(&index).filter(|_| next == first).map(|epoch| (index, *epoch)));
            (next, room) = (next + length as i64, room - length);
            piece.ends.insert(index, next);
        }
    }
    pieces
}
