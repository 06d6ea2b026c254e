//! Commands that add parts.

use std::path::PathBuf;

use sightline_storage::command::{Op, Outcome};
use sightline_storage::error::SqlState;
use sightline_storage::ids::TableId;
use sightline_storage::table::PartMeta;

use super::harness::{TENANT, TestNode, append, find_home, grow, wait_until};
use super::stop_all;

async fn load(node: &TestNode, table: TableId) -> PartMeta {
    let Op::Append { rows, .. } = append(table, 100) else { unreachable!() };
    let def = node.engine().snapshot(TENANT).unwrap().tables[&table].def.clone();
    let mut writer = node.engine().bulk_writer(TENANT, def);
    writer.write(rows).await.unwrap();
    writer.finish().await.unwrap().remove(0)
}

fn add(table: TableId, version: u32, part: &PartMeta) -> Op {
    Op::AddParts { table, version, parts: vec![part.clone()] }
}

fn locate(node: &TestNode, part: &PartMeta) -> PathBuf {
    node.options().data_dir.join(&part.path)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_of_an_earlier_tenure_is_refused_and_not_swept_at_start() {
    let mut node = TestNode::first().await;
    wait_until("the tenure opens", || node.tenure().is_some()).await;
    let table = node.create_table().await;
    let part = load(&node, table).await;
    assert!(part.path.ends_with(&format!("-t{}.parquet", node.tenure().unwrap().term)), "{}", part.path);
    node.kill().await;
    node.start().await;
    wait_until("the next tenure opens", || node.tenure().is_some()).await;
    assert!(locate(&node, &part).exists());
    let refused = node.propose(None, add(table, 1, &part)).await.unwrap_err();
    assert!(refused.code() == SqlState::ADMIN_SHUTDOWN && refused.is_refusal(), "{refused}");
    assert_eq!(node.count(table).await.unwrap(), 0);
    node.kill().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_precede_the_command_and_go_when_it_fails() {
    let mut nodes = grow(TestNode::first().await).await;
    let home = find_home(&nodes).await;
    nodes.swap(0, home);
    let (table, tenure) = (nodes[0].create_table().await, nodes[0].tenure().unwrap());
    let [listed, stale, stranded] =
        [load(&nodes[0], table).await, load(&nodes[0], table).await, load(&nodes[0], table).await];
    let count_copies = |part| nodes.iter().filter(|node| locate(node, part).exists()).count();
    assert!(matches!(nodes[0].propose(Some(&tenure), add(table, 1, &listed)).await.unwrap(), Outcome::Applied(_)));
    assert_eq!(nodes[0].propose(Some(&tenure), add(table, 2, &stale)).await.unwrap(), Outcome::Stale);
    assert!(count_copies(&listed) >= 2 && count_copies(&stale) >= 2);

    // Long before the grace period ends.
    nodes[0].engine().discard(vec![stale.clone()]).await;
    wait_until("only the listed part is copied", || count_copies(&stale) == 0 && count_copies(&listed) == 3).await;
    assert!(nodes[0].propose(Some(&tenure), add(table, 1, &stale)).await.unwrap_err().is_refusal());

    stop_all(&mut nodes[1..]).await;
    let refused = nodes[0].propose(Some(&tenure), add(table, 1, &stranded)).await.unwrap_err();
    assert!(refused.is_refusal(), "{refused}");
    nodes[0].kill().await;
}
