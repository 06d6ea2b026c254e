//! The steps of a move, applied in any order and across restarts.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use prost::Message;

use super::*;
use crate::format::backup::{ImageMessage, PairMessage, VERSION};
use crate::kv::{Family, key};
use crate::moves::{MoveStep, is_in_transit};

const SOURCE: GroupId = GroupId(1);
const TARGET: GroupId = GroupId(5);

async fn step(node: &Node, group: GroupId, id: u32, step: MoveStep) -> bool {
    let command = Command::new(Some(node.tenant()), 2_000_000, Index(0), vec![Op::Move(id, step)]);
    matches!(node.engine().log().propose(group, command).await.unwrap(), Outcome::Applied(_))
}

/// The import of the tenant as the source has it now. It must have no parts.
fn build_import(node: &Node) -> MoveStep {
    let prefix = key::tenant(SOURCE, node.tenant());
    let read = move |writer: &mut crate::writer::Writer| {
        let mut pairs = Vec::new();
        for family in [Family::Catalog, Family::State, Family::Hot, Family::Deleted, Family::History] {
            let add = |key: &[u8], value: &[u8]| {
                pairs.push(PairMessage::new(family, key, value.to_vec()));
                Ok(true)
            };
            writer.store.hot.scan_after(family, &prefix, key::end_of(&prefix), add).unwrap();
        }
        let image = Bytes::from(ImageMessage { version: VERSION, pairs }.encode_to_vec());
        MoveStep::Import { image, index: writer.store.group(SOURCE).state_index() }
    };
    node.engine().log.call(read).unwrap()
}

fn count_hot_rows(node: &Node) -> i64 {
    node.engine().published.counters.hot_rows.load(Ordering::Relaxed)
}

#[tokio::test]
async fn a_moved_tenant_keeps_its_rows_and_its_index_rises() {
    let (_mirror, node) = Node::mirrored(1).await;
    let table = node.table("t").await;
    for id in 0..20 {
        node.insert(table, id..id + 1).await;
    }
    let (before, hot_rows) = (node.snapshot().index, count_hot_rows(&node));
    assert!(step(&node, SOURCE, 7, MoveStep::Fence).await);
    assert!(is_in_transit(&node.ops(vec![append(table, 20..21)]).await.unwrap_err()));
    assert!(step(&node, TARGET, 7, build_import(&node)).await);
    assert!(is_in_transit(&node.engine().snapshot(node.tenant()).unwrap_err()));

    assert!(step(&node, TARGET, 7, MoveStep::Resume).await);
    assert!(step(&node, SOURCE, 7, MoveStep::Discard).await);
    assert_eq!(count_hot_rows(&node), hot_rows);
    assert_eq!(node.snapshot().group, TARGET);
    assert!(node.applied(vec![append(table, 20..21)]).await.index > before);
    node.engine().check_mirror().unwrap();
    let restarted = node.killed().await;
    assert_eq!(restarted.hot_ids(table), Vec::from_iter(0..21));
    assert!(restarted.applied(vec![append(table, 21..22)]).await.index > node.snapshot().index);
}

#[tokio::test]
async fn a_step_of_another_move_changes_nothing() {
    let node = Node::new().await;
    assert!(!step(&node, SOURCE, 7, MoveStep::Discard).await);
    assert!(!step(&node, SOURCE, 7, build_import(&node)).await);
    assert!(!step(&node, TARGET, 7, MoveStep::Fence).await);
    assert!(step(&node, SOURCE, 8, MoveStep::Fence).await);
    for late in [MoveStep::Fence, MoveStep::Resume, MoveStep::Discard] {
        assert!(!step(&node, SOURCE, 7, late).await);
    }
    assert!(step(&node, SOURCE, 8, MoveStep::Resume).await);
    node.table("t").await;
}
