//! Properties of random listings of a backup: their order, the chain of segments, and what expires.

use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

use super::count_expired;
use crate::manifest::{Contents, Point, Range, name_base, name_segment};

fn build_contents(bases: &[Point], segments: &[Range]) -> Contents {
    let names = bases.iter().copied().map(name_base).chain(segments.iter().copied().map(name_segment));
    Contents::new(names.map(|name| (name, 1)).collect())
}

/// With holes, and with overlaps as after a failover.
fn generate_segments() -> impl Strategy<Value = Vec<Range>> {
    vec((0..100_u64, 1..20_u64).prop_map(|(after, length)| Range { after, through: after + length }), 0..25)
}

/// Whether a restore reaches a time, in a history with one entry for each microsecond.
fn can_restore(contents: &Contents, at: i64) -> bool {
    contents.bases.iter().rfind(|base| base.at <= at).is_some_and(|base| {
        contents.follow_segments(base.index).last().map_or(base.index, |range| range.through) >= at.cast_unsigned()
    })
}

proptest! {
    #[test]
    fn names_are_listed_in_the_order_of_their_values(pairs in btree_set((0..1_u64 << 56, 0..57_u32, any::<u64>()), 0..20)) {
        // Numbers of all lengths.
        let mut pairs = Vec::from_iter(pairs.into_iter().map(|(first, shift, second)| (first >> shift, second >> shift)));
        pairs.sort_unstable();
        pairs.dedup();
        let bases = Vec::from_iter(pairs.iter().map(|&(at, index)| Point { at: at.cast_signed(), index }));
        let segments = Vec::from_iter(pairs.iter().map(|&(after, through)| Range { after, through }));
        let contents = build_contents(&bases, &segments);
        prop_assert_eq!((contents.bases, contents.segments), (bases, segments));
    }

    #[test]
    fn a_chain_ends_at_the_first_missing_entry(segments in generate_segments(), start in 0..100_u64) {
        let mut end = start;
        for range in build_contents(&[], &segments).follow_segments(start) {
            prop_assert!(range.after <= end && end < range.through);
            end = range.through;
        }
        prop_assert!(!segments.iter().any(|range| range.after <= end && end < range.through));
    }

    #[test]
    fn retention_keeps_every_later_restore(
        times in btree_set(0..100_i64, 1..8),
        mut segments in generate_segments(),
        cutoff in 0..120_i64,
    ) {
        let bases = Vec::from_iter(times.into_iter().map(|at| Point { at, index: at.cast_unsigned() }));
        let before = build_contents(&bases, &segments);
        let retained = &bases[count_expired(&before, cutoff)..];
        prop_assert_eq!(retained.last(), bases.last());
        prop_assert!(retained.iter().filter(|base| base.at <= cutoff).count() <= 1);
        segments.retain(|range| range.through > retained[0].index);
        let after = build_contents(retained, &segments);
        for at in cutoff + 1..120 {
            prop_assert_eq!(can_restore(&after, at), can_restore(&before, at), "at {}", at);
        }
    }
}
