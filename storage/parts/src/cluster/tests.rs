//! The rules for names, copies and deletion.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sightline_types::error::SqlState;
use sightline_types::ids::{DATA_GROUPS, GroupId, Index};

use super::files::{self, LocalCopies};
use super::ledger::{Drafts, GroupTerms, Ledger, Stage, Verdict};
use super::name::{Origin, PartId};
use crate::{PartMeta, PartStore};

const GRACE: Duration = Duration::from_secs(900);
/// The group of tenant 18.
const GROUP: GroupId = GroupId(3);
const STEM: &str = "cold/18/7/all/01-02-abc";
const ASK: Verdict = Verdict::AskHome(GROUP);

fn path(term: u64) -> String {
    format!("{STEM}-t{term}.parquet")
}

/// A holder of a part, such as a snapshot.
struct Listed(Arc<Ledger>, String);

impl Drop for Listed {
    fn drop(&mut self) {
        self.0.unpin(&self.1);
    }
}

fn list(ledger: &Arc<Ledger>, path: &str) -> Listed {
    let meta = PartMeta {
        path: path.to_string(),
        size: 1,
        crc32: 0,
        rows: 1,
        row_groups: vec![1],
        table_version: 1,
        partition: String::new(),
        first: Index(1),
        last: Index(2),
        row_base: None,
        columns: Vec::new(),
        created_at: 0,
        raw_bytes: 0,
        is_shredded: false,
        key: None,
    };
    ledger.pin(&Arc::new(meta));
    Listed(ledger.clone(), path.to_string())
}

fn drafts(ledger: &Arc<Ledger>, term: u64) -> Drafts {
    Drafts::new(ledger.clone(), Some(Origin { group: GROUP, term }))
}

/// The terms of a node that has applied an entry of this term in [`GROUP`], and is far ahead in all other groups.
fn terms(applied: u64, is_home: bool) -> Vec<GroupTerms> {
    let own = GroupTerms { applied, tenure: is_home.then_some(applied) };
    (0..=DATA_GROUPS)
        .map(GroupId)
        .map(|group| if group == GROUP { own } else { GroupTerms { applied: 99, tenure: Some(99) } })
        .collect()
}

/// The verdicts now and after the grace period, once a sweep has found the file.
fn judge(ledger: &Ledger, path: &str, terms: &[GroupTerms]) -> [Verdict; 2] {
    ledger.expire_drafts(terms);
    ledger.mark_found(path);
    [Duration::ZERO, GRACE].map(|later| ledger.judge(path, terms, Instant::now() + later, GRACE))
}

const KEPT: [Verdict; 2] = [Verdict::Keep, Verdict::Keep];
const DELETED_LATER: [Verdict; 2] = [Verdict::Keep, Verdict::Delete];

#[test]
fn names_give_the_group_and_the_term() {
    assert_eq!(Origin::parse(&path(12)), Some(Origin { group: GROUP, term: 12 }));
    let old = "cold/16/7/c1=a!2Fb/2024-01/01-02-abc.parquet";
    assert_eq!(Origin::parse(old), Some(Origin { group: GroupId(1), term: 1 }));
    let moved = Origin { group: GroupId(GROUP.0 % DATA_GROUPS + 1), term: 3 };
    assert_eq!(Origin::parse(&moved.name_part(STEM)), Some(moved));
    for ending in ["t3-g0", "t3-g17", "t3-g", "t3-x2", "t3-g2-g2", "g2"] {
        assert_eq!(Origin::parse(&format!("{STEM}-{ending}.parquet")), None, "{ending}");
    }
    for other in [
        "",
        "SIGHTLINE",
        "/cold/18/7/all/01-02-abc.parquet",
        "cold/18/7/../../../01-02-abc.parquet",
        "cold/18/7//01-02-abc.parquet",
        "cold/18/7/a\0/01-02-abc.parquet",
        "cold/x/7/all/01-02-abc.parquet",
        "cold/18/7/all/export.parquet",
        "cold/18/7/all/01-02-abc-t.parquet",
        "cold/18/7/all/01-02-abc-t2-copy.parquet",
        "cold/18/7/all/01-02-abc.parquet#1",
    ] {
        assert_eq!(Origin::parse(other), None, "{other}");
    }
}

#[test]
fn an_orphan_goes_only_when_its_term_is_known_to_be_over() {
    let verdicts = |is_local, applied, is_home| judge(&Ledger::new(is_local), &path(5), &terms(applied, is_home));
    assert_eq!(verdicts(true, 6, false), DELETED_LATER);
    assert_eq!(verdicts(true, 5, true), DELETED_LATER);
    // A follower, one that lags, and one that has just joined.
    for applied in [5, 4, 0] {
        assert_eq!(verdicts(true, applied, false), [Verdict::Keep, ASK]);
    }
    assert_eq!(verdicts(false, 6, true), DELETED_LATER);
    assert_eq!(verdicts(false, 5, true), DELETED_LATER);
    // In a bucket: a follower, and a paused home that does not know its successor yet.
    assert_eq!(verdicts(false, 6, false), KEPT);
    assert_eq!(verdicts(false, 4, true), KEPT);
}

#[test]
fn an_install_frees_only_the_parts_that_its_snapshot_lacks() {
    let (ledger, follower) = (Ledger::new(true), terms(6, false));
    let old = [list(&ledger, &path(4)), list(&ledger, &path(5))];
    [4, 5].into_iter().for_each(|term| ledger.mark_present(&path(term)));
    let _new = [list(&ledger, &path(5)), list(&ledger, &path(6))];
    drop(old);
    assert_eq!(ledger.list_due(Instant::now() + GRACE, GRACE), [path(4)]);
    assert_eq!(judge(&ledger, &path(4), &follower), DELETED_LATER);
    assert_eq!(judge(&ledger, &path(5), &follower), KEPT);
    assert_eq!(ledger.list_unchecked().into_iter().map(|part| part.path).collect::<Vec<_>>(), [path(6)]);
}

#[test]
fn a_draft_stays_until_its_writer_gives_up() {
    let (ledger, home) = (Ledger::new(true), terms(5, true));
    let writer = drafts(&ledger, 5);
    assert_eq!(writer.add(STEM), path(5));
    assert_eq!(judge(&ledger, &path(5), &home), KEPT);
    assert!(!ledger.is_obsolete(&path(5), &home));
    drop(writer);
    assert_eq!(judge(&ledger, &path(5), &home), DELETED_LATER);
    assert!(ledger.is_obsolete(&path(5), &home));
    assert!(!ledger.advance([path(5).as_str()], Stage::Proposed), "it can no longer be proposed");
}

#[test]
fn a_part_with_an_unknown_outcome_stays_until_a_later_term_is_applied() {
    let ledger = Ledger::new(true);
    let name = drafts(&ledger, 5);
    assert!(ledger.advance([name.add(STEM).as_str()], Stage::Proposed));
    drop(name);
    ledger.abandon([path(5).as_str()], Stage::Finished);
    // Apply rejects an attempt, which may be repeated.
    drop(list(&ledger, &path(5)));
    assert_eq!(judge(&ledger, &path(5), &terms(5, true)), KEPT);
    assert_eq!(judge(&ledger, &path(5), &terms(5, false)), KEPT);
    assert_eq!(judge(&ledger, &path(5), &terms(6, false)), DELETED_LATER);
}

#[test]
fn only_its_writer_declares_a_part_obsolete() {
    let ledger = Ledger::new(true);
    assert!(ledger.is_obsolete(&path(5), &terms(5, true)));
    assert!(!ledger.is_obsolete(&path(5), &terms(5, false)));
    assert!(!ledger.is_obsolete(&path(6), &terms(5, true)));
    let _part = list(&ledger, &path(5));
    assert!(!ledger.is_obsolete(&path(5), &terms(5, true)));
    assert_eq!(ledger.discard(vec![path(5), path(6)]), [path(6)]);
}

#[test]
fn a_received_copy_is_asked_about_at_once_but_never_deleted_unasked() {
    let ledger = Ledger::new(true);
    ledger.mark_present(&path(5));
    assert_eq!(judge(&ledger, &path(5), &terms(5, false)), [ASK, ASK]);
    let _part = list(&ledger, &path(5));
    assert_eq!(ledger.count_unchecked(), 0);
    assert_eq!(judge(&ledger, &path(5), &terms(5, false)), KEPT);
    ledger.mark_absent(&HashSet::new());
    assert_eq!(ledger.count_unchecked(), 1);
}

#[tokio::test]
async fn a_copy_appears_only_when_it_is_complete_and_correct() {
    let root = tempfile::tempdir().unwrap();
    let copies = LocalCopies::new(&Ledger::new(true), &PartStore::local(root.path()).unwrap()).unwrap();
    let bytes = (0..200_000_u32).map(|n| n as u8).collect::<Vec<_>>();
    let part = PartId { path: path(5), size: bytes.len() as u64, crc32: crc32fast::hash(&bytes) };
    let failures = [
        (PartId { crc32: !part.crc32, ..part.clone() }, SqlState::DATA_CORRUPTED),
        (PartId { size: part.size + 1, ..part.clone() }, SqlState::IO_ERROR),
        (PartId { size: u64::MAX, ..part.clone() }, SqlState::DISK_FULL),
        (PartId { path: "cold/../FORMAT".to_string(), ..part.clone() }, SqlState::INVALID_PARAMETER_VALUE),
    ];
    for (wrong, code) in failures {
        assert_eq!(copies.receive(&wrong, &mut &bytes[..]).await.unwrap_err().code(), code);
        assert!(!copies.check(&part).await.unwrap());
    }
    let followed = [&bytes[..], b"next"].concat();
    let mut source = &followed[..];
    copies.receive(&part, &mut source).await.unwrap();
    assert_eq!(source, b"next");
    assert!(copies.check(&part).await.unwrap());
    assert_eq!(std::fs::read(root.path().join(&part.path)).unwrap(), bytes);
    assert_eq!(copies.open("PARTS").await.unwrap_err().code(), SqlState::INVALID_PARAMETER_VALUE);
}

#[test]
fn a_start_removes_only_unfinished_files() {
    let root = tempfile::tempdir().unwrap();
    let names = [path(5), "cold/18/notes#1".to_string(), "cold/18/8/all/01-02-abc-t5.parquet#1".to_string()];
    for name in &names {
        std::fs::create_dir_all(root.path().join(name).parent().unwrap()).unwrap();
        std::fs::write(root.path().join(name), "x").unwrap();
    }
    files::remove_leftovers(root.path()).unwrap();
    assert_eq!(names.map(|name| root.path().join(name).exists()), [true, true, false]);
    assert!(!root.path().join("cold/18/8").exists());
    assert_eq!(files::list_parts(root.path()).unwrap(), HashSet::from([path(5)]));
}
