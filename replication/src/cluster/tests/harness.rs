//! Starts, kills and observes the nodes of a test.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use arrow::array::{Int64Array, RecordBatch};
use async_trait::async_trait;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::clock::SystemClock;
use sightline_storage::cluster::{self, ClusterStatus, LEVEL, Tenure, all_groups};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::{self, Engine};
use sightline_storage::error::Result;
use sightline_storage::ids::{ColumnId, GroupId, Index, PUBLIC_SCHEMA, SUPERUSER, TableId, TenantId};
use sightline_storage::types::SqlType;
use tempfile::TempDir;

use crate::{Cluster, JoinOptions, Options, TenureHooks};

const KEY: [u8; 32] = [7; 32];
/// The default tenant and its group.
pub(super) const TENANT: TenantId = TenantId(16384);
pub(super) const GROUP: GroupId = GroupId(1);

pub(super) struct TestNode {
    running: Option<(Arc<Cluster>, Arc<Engine>)>,
    address: String,
    directory: TempDir,
}

/// Only the default tenant's group is in use, so only it stays where it is.
struct Hooks;

#[async_trait]
impl TenureHooks for Hooks {
    async fn open(&self, _: &Tenure) -> Result<()> {
        Ok(())
    }

    async fn drain(&self, _: &Tenure) {}

    fn is_idle(&self, group: GroupId) -> bool {
        group != GROUP
    }
}

impl TestNode {
    pub(super) async fn first() -> TestNode {
        let (mut node, listener) = TestNode::new();
        cluster::initialize(node.options(), Arc::new(SystemClock)).await.unwrap();
        node.start_on(listener).await;
        wait_until("the first node is ready", || node.status().unready.is_none()).await;
        node
    }

    pub(super) async fn join(seed: &TestNode) -> TestNode {
        let (mut node, listener) = TestNode::new();
        let options = JoinOptions {
            key: KEY,
            seeds: vec![seed.address.clone()],
            address: node.address.clone(),
            parts_url: String::new(),
            version: "test".to_string(),
            level: LEVEL,
            is_encrypted: false,
        };
        crate::join(node.directory.path(), options, Arc::new(SystemClock)).await.unwrap();
        node.start_on(listener).await;
        node
    }

    fn new() -> (TestNode, TcpListener) {
        // Not 127.0.0.1, where another test's outgoing connection could take the port during a restart.
        let listener = TcpListener::bind(format!("127.77.{}.{}:0", fastrand::u8(..), fastrand::u8(1..255))).unwrap();
        let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        (TestNode { running: None, address: listener.local_addr().unwrap().to_string(), directory }, listener)
    }

    pub(super) fn options(&self) -> engine::Options {
        engine::Options { unsafe_no_sync: true, memory_limit: 512 << 20, ..engine::Options::new(self.directory.path()) }
    }

    pub(super) async fn start(&mut self) {
        self.start_on(TcpListener::bind(&self.address).unwrap()).await;
    }

    async fn start_on(&mut self, listener: TcpListener) {
        let engine = Engine::open(self.options(), Arc::new(SystemClock)).await.unwrap();
        let options = Options {
            key: KEY,
            listener,
            address: self.address.clone(),
            parts_url: String::new(),
            version: "test".to_string(),
            level: LEVEL,
            tick: Duration::from_millis(100),
            replicate_all: false,
            replace_after: Duration::from_secs(300),
        };
        let cluster = Cluster::new(engine.clone(), options).unwrap();
        cluster.start(Arc::new(Hooks));
        self.running = Some((cluster, engine));
    }

    /// Stops without a handover.
    pub(super) async fn kill(&mut self) {
        let Some((cluster, engine)) = self.running.take() else { return };
        cluster.stop().await;
        engine.close().await.unwrap();
    }

    pub(super) fn cluster(&self) -> &Cluster {
        &self.running.as_ref().unwrap().0
    }

    pub(super) fn engine(&self) -> &Arc<Engine> {
        &self.running.as_ref().unwrap().1
    }

    pub(super) fn status(&self) -> ClusterStatus {
        self.engine().agreement().unwrap().status()
    }

    pub(super) fn tenure(&self) -> Option<Tenure> {
        self.running.as_ref()?.1.homes().open_tenure(GROUP)
    }

    pub(super) async fn propose(&self, tenure: Option<&Tenure>, op: Op) -> Result<Outcome> {
        let command = Command::new(Some(TENANT), self.engine().clock().now_us(), Index(0), vec![op]);
        self.engine().propose(command.within(tenure)).await
    }

    pub(super) async fn create_table(&self) -> TableId {
        match self.propose(None, Op::CreateTable(table_def())).await.unwrap() {
            Outcome::Applied(applied) => TableId(applied.oids[0]),
            other => panic!("{other:?}"),
        }
    }

    pub(super) async fn insert(&self, table: TableId, rows: i64) {
        let outcome = self.propose(None, append(table, rows)).await.unwrap();
        assert!(matches!(outcome, Outcome::Applied(_)), "{outcome:?}");
    }

    pub(super) async fn count(&self, table: TableId) -> Result<u64> {
        self.engine().barrier(&[GROUP]).await?;
        Ok(self.engine().snapshot(TENANT)?.tables[&table].rows())
    }
}

/// Adds nodes until there are three voters in every group.
pub(super) async fn grow(first: TestNode) -> [TestNode; 3] {
    let (second, third) = (TestNode::join(&first).await, TestNode::join(&first).await);
    let nodes = [first, second, third];
    let is_balanced = |node: &TestNode| {
        let status = node.status();
        let spread = all_groups()
            .zip(&status.groups)
            .skip(2)
            .all(|(id, group)| group.leader.is_some_and(|leader| leader.0 == u64::from(id.0 - 1) % 3 + 1));
        spread && status.unready.is_none() && status.groups.iter().all(|group| group.members.voters.len() == 3)
    };
    wait_until("three voters share the groups", || nodes.iter().all(is_balanced)).await;
    nodes
}

pub(super) async fn find_home(nodes: &[TestNode]) -> usize {
    loop {
        wait_until("the group has a home", || nodes.iter().any(|node| node.tenure().is_some())).await;
        if let Some(home) = nodes.iter().position(|node| node.tenure().is_some()) {
            return home;
        }
    }
}

pub(super) async fn wait_for_equal_states(nodes: &[TestNode]) {
    let hash = |node: &TestNode| node.engine().state_hash().unwrap();
    wait_until("the states are equal", || nodes.iter().all(|node| hash(node) == hash(&nodes[0]))).await;
}

pub(super) async fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let wait = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    assert!(tokio::time::timeout(Duration::from_secs(60), wait).await.is_ok(), "timed out until {what}");
}

pub(super) fn append(table: TableId, rows: i64) -> Op {
    let ids = Arc::new(Int64Array::from_iter_values(0..rows));
    Op::Append { table, version: 1, rows: RecordBatch::try_new(table_def().arrow_schema(), vec![ids]).unwrap() }
}

fn table_def() -> TableDef {
    let column = ColumnDef {
        id: ColumnId(1),
        name: "id".to_string(),
        stored_name: "c1".to_string(),
        ty: SqlType::BigInt,
        not_null: false,
        default: None,
        missing: None,
        comment: None,
        identity: None,
        generated: None,
        collation: None,
    };
    TableDef {
        id: TableId(0),
        schema: PUBLIC_SCHEMA,
        name: "t".to_string(),
        owner: SUPERUSER,
        version: 1,
        columns: vec![column],
        next_column: 2,
        checks: Vec::new(),
        indexes: Vec::new(),
        foreign_keys: Vec::new(),
        partition_by: Vec::new(),
        cluster_by: Vec::new(),
        kind: Default::default(),
        retention_us: None,
        history: Default::default(),
        created_at: 0,
        comment: None,
    }
}
