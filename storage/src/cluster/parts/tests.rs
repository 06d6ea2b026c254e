//! How long parts that snapshots hold stay, and when a copy is on enough nodes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use sightline_parts::cluster::ledger::{GroupTerms, Ledger, Verdict};

use super::prepare::copy_to_majority;
use super::{PartId, PartPeers};
use crate::cluster::{Members, NodeId, all_groups};
use crate::error::{Error, Result, SqlState};
use crate::ids::{GroupId, Index};
use crate::parts::{Deleter, Part};
use crate::table::PartMeta;

const GRACE: Duration = Duration::from_secs(900);
/// The group of tenant 18.
const GROUP: GroupId = GroupId(3);
const STEM: &str = "cold/18/7/all/01-02-abc";

fn path(term: u64) -> String {
    format!("{STEM}-t{term}.parquet")
}

fn list(ledger: &Arc<Ledger>, path: &str) -> Part {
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
    Part::listed(meta, Some(Deleter::Ledger(ledger.clone())))
}

/// The terms of a node that has applied an entry of this term in [`GROUP`], and is far ahead in all other groups.
fn terms(applied: u64, is_home: bool) -> Vec<GroupTerms> {
    let own = GroupTerms { applied, tenure: is_home.then_some(applied) };
    all_groups().map(|group| if group == GROUP { own } else { GroupTerms { applied: 99, tenure: Some(99) } }).collect()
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
fn a_removed_part_stays_while_it_is_pinned_and_for_the_grace_period() {
    let (ledger, follower) = (Ledger::new(true), terms(5, false));
    let part = list(&ledger, &path(5));
    assert_eq!(judge(&ledger, &path(5), &terms(6, true)), KEPT);
    let reader = part.clone();
    part.remove();
    drop(part);
    assert_eq!(judge(&ledger, &path(5), &follower), KEPT);
    drop(reader);
    assert_eq!(ledger.list_due(Instant::now(), GRACE), [""; 0]);
    assert_eq!(ledger.list_due(Instant::now() + GRACE, GRACE), [path(5)]);
    assert_eq!(judge(&ledger, &path(5), &follower), DELETED_LATER);
}

#[test]
fn in_a_bucket_whoever_is_the_home_after_the_grace_period_deletes() {
    for (is_home, verdict) in [(true, Verdict::Delete), (false, Verdict::Keep)] {
        let ledger = Ledger::new(false);
        list(&ledger, &path(5)).remove();
        assert_eq!(ledger.judge(&path(5), &terms(6, is_home), Instant::now() + GRACE, GRACE), verdict);
    }
}

/// Nodes below 10 store parts, those below 20 have a full disk, and the others never respond.
struct FixedPeers;

#[async_trait]
impl PartPeers for FixedPeers {
    async fn copy(&self, node: NodeId, _: &[PartId]) -> Result<()> {
        match node.0 {
            0..10 => Ok(()),
            10..20 => Err(Error::new(SqlState::DISK_FULL, "full")),
            _ => std::future::pending().await,
        }
    }

    async fn fetch(&self, _: &PartId) -> Result<()> {
        unreachable!("the home only copies")
    }

    async fn select_obsolete(&self, _: NodeId, _: Vec<String>) -> Result<Vec<String>> {
        unreachable!("the home only copies")
    }
}

#[tokio::test]
async fn copying_ends_as_soon_as_the_majority_is_decided() {
    let copy = async |voters: &[u64], outgoing: &[u64]| {
        let nodes = |ids: &[u64]| ids.iter().copied().map(NodeId).collect::<BTreeSet<_>>();
        let members =
            Members { voters: nodes(voters), outgoing: nodes(outgoing), learners: nodes(&[9]), ..Members::default() };
        let mut holders = nodes(&[1]);
        let result = copy_to_majority(&FixedPeers, &members, &[], &mut holders).await;
        result.map(|()| holders.iter().map(|node| node.0).collect::<Vec<_>>()).map_err(|e| e.code())
    };
    assert_eq!(copy(&[1, 2, 20], &[]).await, Ok(vec![1, 2]));
    assert_eq!(copy(&[1, 2, 10], &[1, 3, 20]).await, Ok(vec![1, 2, 3]));
    assert_eq!(copy(&[1, 10, 11, 12, 20], &[]).await, Err(SqlState::DISK_FULL));
    assert_eq!(copy(&[1, 2, 3], &[1, 10, 11]).await, Err(SqlState::DISK_FULL));
}
