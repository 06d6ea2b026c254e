//! Manifests and what is to be done with them, one line each.

use arrow::array::{ArrayRef, Int64Array};

use super::*;
use crate::catalog::ColumnDef;
use crate::ids::{ColumnId, RoleId, SchemaId, TableId};
use crate::table::{ColumnStats, PartMeta};
use crate::types::SqlType;

const MIB: u64 = 1 << 20;

fn table(clustered: bool) -> TableDef {
    let key = ColumnDef {
        id: ColumnId(1),
        name: "id".to_string(),
        stored_name: "id".to_string(),
        ty: SqlType::BigInt,
        not_null: true,
        default: None,
        missing: None,
        comment: None,
        identity: None,
        generated: None,
        collation: None,
    };
    TableDef {
        id: TableId(1),
        schema: SchemaId(1),
        name: "t".to_string(),
        owner: RoleId(1),
        version: 1,
        columns: vec![key],
        next_column: 2,
        checks: Vec::new(),
        indexes: Vec::new(),
        foreign_keys: Vec::new(),
        partition_by: Vec::new(),
        cluster_by: if clustered { vec![ColumnId(1)] } else { Vec::new() },
        kind: Default::default(),
        retention_us: None,
        history: Default::default(),
        comment: None,
        created_at: 0,
    }
}

/// `name:MiB`, with `@partition`, `-n` for n thousandths of its rows deleted here and there, `=n` for as many in one run, `x`
/// for all deleted by entry 5, `[a..b]` for its keys, `#n` for a loaded part whose rows start at n. The order is that of the
/// starts, then of the names.
fn part(text: &str) -> Arc<Part> {
    let (name, rest) = text.split_once(':').unwrap();
    let number = |from: &str| {
        let at = rest.split_once(from)?.1;
        let end = at.find(|c: char| !c.is_ascii_digit()).unwrap_or(at.len());
        Some(at[..end].parse::<u64>().unwrap())
    };
    let size = rest[..rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len())].parse::<u64>().unwrap();
    let keys = rest.split_once('[').map(|(_, keys)| {
        let (from, to) = keys.trim_end_matches(']').split_once("..").unwrap();
        Arc::new(Int64Array::from(vec![from.parse::<i64>().unwrap(), to.parse().unwrap()])) as ArrayRef
    });
    let rows = 100_000;
    let meta = PartMeta {
        path: name.to_string(),
        size: size * MIB / 4,
        crc32: 0,
        rows,
        row_groups: vec![rows],
        table_version: 1,
        partition: rest.split_once('@').map_or_else(String::new, |(_, p)| p[..1].to_string()),
        first: Index(1),
        last: Index(1),
        row_base: number("#"),
        columns: vec![ColumnStats { column: ColumnId(1), nulls: 0, bounds: keys, exact: true }],
        created_at: 0,
        raw_bytes: size * MIB,
        is_shredded: false,
        key: None,
    };
    let all = rows as u32;
    let scattered =
        number("-").map(|n| (0..all).step_by(1000).flat_map(move |at| (0..n as u32).map(move |i| at + 2 * i)));
    let run = number("=").map(|n| 0..n as u32 * 100);
    let deleted = match rest.contains('x') {
        true => (0..all).collect(),
        false => scattered.into_iter().flatten().chain(run.into_iter().flatten()).collect(),
    };
    Arc::new(Part::new(meta).without(&deleted).unwrap().deleted_by(Index(5)))
}

fn check(clustered: bool, terms: Terms, parts: &str, expected: &str) {
    let listed = parts.split_whitespace().map(part).collect::<Vec<_>>();
    let found = groups(&table(clustered), &listed, &terms).into_iter().map(|group| {
        let names = group.parts.iter().map(|p| p.meta.path.clone()).collect::<Vec<_>>();
        format!("{:?} {}", group.why, names.join("+")).to_lowercase()
    });
    assert_eq!(found.collect::<Vec<_>>().join(", "), expected, "{parts}");
}

#[test]
fn what_is_due() {
    let terms = Terms { part_bytes: 256 * MIB, forgotten: Index(0), asked: None, may_shred: true };
    for (parts, expected) in [
        ("", ""),
        ("a:1 b:1 c:1", ""),
        ("a:1 b:1 c:1 d:1", "small a+b+c+d"),
        ("a:1@p b:1@q c:1@p d:1@q", ""),
        // A part that grew waits until there are others of its size.
        ("a:4 b:1 c:1 d:1", ""),
        ("a:4 b:1 c:1 d:1 e:1", "small b+c+d+e"),
        ("a:16 b:16 c:1 d:16 e:16", "small a+b+c+d+e"),
        // Not more than fit; full ones stay and do not stand between the others.
        ("a:100 b:100 c:100 d:100", "small a+b"),
        ("a:200 b:200 c:200 d:200 e:200", ""),
        ("a:1 b:200 c:1 d:1 e:200 f:1", "small a+c+d+f"),
        // A load's parts are not written again, unless they are small.
        ("a:100#0 b:100#1 c:100#2 d:100#3", ""),
        ("a:9#3 b:9#1 c:9#2 d:9#0", "small d+b+c+a"),
        // Runs of deleted rows count, and half of the rows.
        ("a:100-30", ""),
        ("a:100-60", "deleted a"),
        ("a:100=400", ""),
        ("a:100=600", "deleted a"),
        ("a:2-60", ""),
        ("a:200-60 b:1 c:1 d:1 e:1", "deleted a, small b+c+d+e"),
        // What only the history shows is kept by itself.
        ("a:100x", ""),
        ("a:1 b:1x c:1 d:1x e:1", ""),
        ("a:1x b:1x c:1 d:1x e:1x", "small a+b+d+e"),
    ] {
        check(false, terms, parts, expected);
    }
    check(false, Terms { forgotten: Index(4), ..terms }, "a:100x b:1", "");
    check(false, Terms { forgotten: Index(5), ..terms }, "a:100x b:1 c:1x", "forgotten a+c");
}

#[test]
fn what_can_be_done_if_somebody_asks() {
    let asked = ["a", "b", "c"].map(str::to_string).into();
    let terms = Terms { part_bytes: 256 * MIB, forgotten: Index(0), asked: Some(&asked), may_shred: true };
    for (parts, expected) in [
        ("a:1", ""),
        ("a:1 b:1", "small a+b"),
        ("a:1 b:200 c:1", "small a+c"),
        ("a:100 b:100 c:100", "small a+b"),
        ("a:200-1 b:200", "deleted a"),
        // Made meanwhile: what it lacks was deleted since.
        ("new:200-1", ""),
        ("a:1@p b:1@q", ""),
        ("a:1x b:1", ""),
    ] {
        check(false, terms, parts, expected);
    }
    check(true, terms, "a:100#2[5..7] b:100#0[1..3] c:100#1[3..5] d:9#3[7..8] e:9#4[8..9]", "small d+e");
    // Ends that touch are no overlap, or parts with equal keys would be merged for ever.
    check(true, terms, "a:200[1..5] b:200[5..9] c:200[9..9]", "");
    check(true, terms, "a:200[1..5] b:200[4..9] c:200[9..12]", "overlap a+b");
    // Small parts take part in the merge, instead of being packed first.
    check(true, terms, "a:100[1..9] b:100[1..9] c:200[1..9] d:1[2..3]", "overlap a+b+c+d");
    check(true, terms, "a:9[1..9] b:9[1..9] c:9[20..30]", "small a+b+c");
    // Together they would overlap the part between them.
    check(true, terms, "a:90[1..2] b:200[3..4] c:90[5..6]", "");
    // A few new rows leave the sorted ones alone.
    check(true, terms, "a:200[1..5] b:200[5..9] c:9[1..9] d:9[1..9]", "small c+d");
    check(true, terms, "a:200-1[1..2] b:300-1[3..4] c:200[5..6]", "deleted a, deleted b");
}

#[test]
fn sorted_parts_that_lie_over_one_another() {
    let terms = Terms { part_bytes: 256 * MIB, forgotten: Index(0), asked: None, may_shred: true };
    let many =
        |n: usize| (0..n).map(|i| format!("{}:200[{i}..50]", (b'a' + i as u8) as char)).collect::<Vec<_>>().join(" ");
    check(true, terms, &many(8), "");
    check(true, terms, &many(9), "overlap a+b+c+d+e+f+g+h");
    check(false, terms, &many(9), "");
}

/// Parts whose rows are spread evenly over their keys, and what merging does to them.
#[derive(Default)]
struct Simulation {
    parts: Vec<Arc<Part>>,
    made: usize,
    rewritten: usize,
}

impl Simulation {
    const KEYS: i64 = 1 << 40;

    fn add(&mut self, from: i64, to: i64) {
        self.made += 1;
        let mut meta = PartMeta::clone(&part(&format!("p{}:200[{from}..{to}]", self.made)).meta);
        (meta.size, meta.rows, meta.row_groups) = (16 * MIB, 1 << 20, vec![1 << 18; 4]);
        self.parts.push(Arc::new(Part::new(meta)));
    }

    fn keys(part: &Part) -> (i64, i64) {
        let bounds = part.meta.columns[0].bounds.as_ref().unwrap().as_any().downcast_ref::<Int64Array>().unwrap();
        (bounds.value(0), bounds.value(1))
    }

    /// Merges until nothing is due.
    fn settle(&mut self, terms: &Terms) {
        while let Some(group) = groups(&table(true), &self.parts, terms).into_iter().next() {
            self.parts.retain(|part| !group.parts.iter().any(|merged| Arc::ptr_eq(part, merged)));
            let ranges = group.parts.iter().map(|part| Simulation::keys(part));
            let mut keys =
                ranges.flat_map(|(from, to)| (0..=99).map(move |n| from + (to - from) * n / 99)).collect::<Vec<_>>();
            keys.sort_unstable();
            keys.chunks(100).for_each(|keys| self.add(keys[0], keys[99]));
            self.rewritten += group.parts.len();
            assert!(self.rewritten < 10_000, "merging does not end");
        }
    }

    fn depth(&self) -> usize {
        let ranges = self.parts.iter().map(|part| Simulation::keys(part)).collect::<Vec<_>>();
        let count = |key: i64| ranges.iter().filter(|(from, to)| (*from..*to).contains(&key)).count();
        ranges.iter().map(|(from, _)| count(*from)).max().unwrap()
    }
}

#[test]
fn a_steady_feed_is_rewritten_a_few_times() {
    let terms = Terms { part_bytes: 256 * MIB, forgotten: Index(0), asked: None, may_shred: true };
    let mut simulation = Simulation::default();
    for _ in 0..200 {
        simulation.add(0, Simulation::KEYS);
        simulation.settle(&terms);
        assert!(simulation.depth() <= 24, "{} parts hold one key", simulation.depth());
    }
    assert!(simulation.rewritten <= 200 * 5 / 2, "{} parts were rewritten", simulation.rewritten);
}

#[test]
fn optimize_writes_each_row_once_if_the_readers_fit() {
    let asked = HashSet::new();
    let terms = Terms { part_bytes: 256 * MIB, forgotten: Index(0), asked: Some(&asked), may_shred: true };
    for (parts, most) in [(60, 60), (200, 600)] {
        let mut simulation = Simulation::default();
        (0..parts).for_each(|_| simulation.add(0, Simulation::KEYS));
        simulation.settle(&terms);
        assert_eq!(simulation.depth(), 1);
        assert!(simulation.rewritten <= most, "{} of {parts} parts were rewritten", simulation.rewritten);
    }
}
