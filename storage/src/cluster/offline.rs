//! Changes a stopped data directory: makes it the first node of a cluster, a new node, or the only surviving one.

use std::path::Path;
use std::sync::Arc;

use super::{
    ClusterChange, GroupWrite, HardState, Identity, LogEntry, Members, NodeDef, NodeId, NodeState, all_groups,
};
use crate::budget::Sizes;
use crate::clock::Clock;
use crate::command::{Command, Op};
use crate::directory::{Directory, FORMAT_CLUSTER};
use crate::engine::{Engine, Options};
use crate::entry::{Draft, EntryBuilder};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::format::entry::{MEMBERS, decode_data, encode_data};
use crate::ids::{GroupId, Index, META_GROUP};
use crate::kv::raft::TERM;
use crate::objects::place::directory_id;
use crate::store::Store;

/// Enough to create empty stores.
const JOIN_MEMORY: u64 = 256 << 20;

/// Makes a new or existing directory the first node of a cluster. No row is rewritten, and it can be repeated after a crash.
///
/// # Errors
/// 55000 if the directory is in a cluster already; those of [`Engine::open`].
pub async fn initialize(options: Options, clock: Arc<dyn Clock>) -> Result<Identity> {
    let mut engine = Engine::open(options.clone(), clock.clone()).await?;
    if !engine.is_clustered() {
        let cluster = directory_id(&options.data_dir)?.ok_or_else(|| Error::internal("the directory has no id"))?;
        Identity { cluster, node: NodeId::FIRST, token: new_token() }.write(&options.data_dir)?;
        engine.close().await?;
        // Opening it again converts it.
        engine = Engine::open(options.clone(), clock).await?;
    }
    let unused = |identity: &&Identity| identity.node == NodeId::FIRST && engine.meta().cluster.nodes.is_empty();
    let identity = engine.identity().filter(unused).cloned();
    engine.close().await?;
    identity.ok_or_else(|| {
        refusal(format!("data directory \"{}\" is in a cluster already", options.data_dir.display()))
            .hint("Start it with: sightline serve --peer-listen ADDRESS")
    })
}

/// An empty directory that is about to join a cluster. It holds the directory's lock, and its methods block.
#[derive(Debug)]
pub struct Joining {
    directory: Directory,
    token: String,
}

impl Joining {
    /// Locks the directory and gives it a token, or takes the token of an earlier attempt.
    ///
    /// # Errors
    /// 55000 if it holds data; 55006 if another process has it.
    pub fn begin(path: &Path) -> Result<Joining> {
        let directory = Directory::open(path)?;
        let token = match Identity::read(&directory.path)? {
            Some(identity) if !identity.has_joined() => identity.token,
            None if directory.fresh => {
                let identity = Identity { cluster: String::new(), node: NodeId(0), token: new_token() };
                identity.write(&directory.path)?;
                identity.token
            }
            Some(_) | None => {
                let message = format!("data directory \"{}\" holds data, so it cannot join a cluster", path.display());
                let hint = "Join with an empty directory, or make this one the first node with: sightline cluster init";
                return Err(refusal(message).hint(hint));
            }
        };
        Ok(Joining { directory, token })
    }

    /// Identifies the directory to the cluster.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Creates empty stores, then records the id. In this order an id without stores can only mean a wiped directory.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn finish(self, cluster: String, node: NodeId) -> Result<Identity> {
        let Joining { directory, token } = self;
        Store::open(&directory.path, directory.fresh, true, None, Sizes::new(JOIN_MEMORY))?;
        directory.set_format(FORMAT_CLUSTER)?;
        let identity = Identity { cluster, node, token };
        identity.write(&directory.path)?;
        Ok(identity)
    }
}

/// Makes a stopped node the only member of its cluster, after the others were lost for good. Commits that had not reached it
/// are lost, and entries that it holds become committed even if they never were. Returns the nodes that it removed.
///
/// # Errors
/// 55000 if the directory is in no cluster, or has not received every group; those of [`Engine::open`].
pub async fn recover_alone(options: Options, clock: Arc<dyn Clock>) -> Result<Vec<NodeDef>> {
    let recover = move || {
        let not_clustered = || refusal(format!("data directory \"{}\" is in no cluster", options.data_dir.display()));
        // Before the directory is opened, which would create a missing one.
        Identity::read(&options.data_dir)?.ok_or_else(not_clustered)?;
        let directory = Directory::open(&options.data_dir)?;
        let identity = read_identity(&directory)?.ok_or_else(not_clustered)?;
        let mut store = Store::open(&directory.path, false, true, None, Sizes::new(options.memory_limit))?;
        convert(&directory, &mut store, &identity)?;
        remove_others(&mut store, identity.node, clock.now_us())
    };
    tokio::task::spawn_blocking(recover).await.map_err(|e| Error::internal("the recovery failed").source(e))?
}

fn remove_others(store: &mut Store, node: NodeId, now_us: i64) -> Result<Vec<NodeDef>> {
    let cluster = &store.group(META_GROUP).meta.cluster;
    if cluster.nodes.get(&node).is_some_and(|own| !own.state.is_member()) {
        return Err(node.removed_error());
    }
    if let Some(group) = all_groups().find(|group| store.group(*group).members.voters.is_empty()) {
        return Err(refusal(format!("node {node} has not received group {group}")).hint("Recover from another node."));
    }
    for group in all_groups() {
        let term = store.stored_group(group)?.hard.term + 1;
        commit_alone(store, group, node, members_entry(node, term))?;
    }
    let cluster = &store.group(META_GROUP).meta.cluster;
    let others = cluster.present().filter(|other| other.id != node).cloned().collect::<Vec<_>>();
    if !others.is_empty() {
        let states = [(node, NodeState::Active)].into_iter().chain(others.iter().map(|o| (o.id, NodeState::Removed)));
        let ops = states.map(|(id, state)| Op::Cluster(ClusterChange::SetState(id, state))).collect();
        let mut builder = EntryBuilder::default();
        builder.push(Draft::new(Command::new(None, now_us, Index(0), ops), None)?);
        let data = encode_data(&builder.finish(META_GROUP, Index(0))?)?;
        let entry = LogEntry { term: store.group(META_GROUP).applied_term, data, ..LogEntry::default() };
        commit_alone(store, META_GROUP, node, entry)?;
    }
    Ok(others)
}

/// The identity of a directory that is about to be opened; none if it is in no cluster.
pub(crate) fn read_identity(directory: &Directory) -> Result<Option<Identity>> {
    let (path, clustered) = (directory.path.display(), directory.format == Some(FORMAT_CLUSTER));
    match Identity::read(&directory.path)? {
        Some(Identity { node, .. }) if node != NodeId(0) && directory.fresh => Err(refusal(format!(
            "data directory \"{path}\" is that of node {node}, but its data is gone"
        ))
        .hint(format!(
            "Run ALTER CLUSTER REMOVE NODE {node} on another node, empty the directory, and join as a new node."
        ))),
        Some(identity) if identity.has_joined() => Ok(Some(identity)),
        Some(_) if clustered => Err(refusal(format!("data directory \"{path}\" has not finished joining its cluster"))
            .hint("Start it again with --join.")),
        // What a refused join left.
        Some(_) => Identity::remove(&directory.path).map(|()| None),
        None if clustered => {
            Err(Error::new(SqlState::DATA_CORRUPTED, format!("file CLUSTER in \"{path}\" is missing")))
        }
        None => Ok(None),
    }
}

/// Prepares an opened store for raft. For the first node that completes `cluster init`.
pub(crate) fn convert(directory: &Directory, store: &mut Store, identity: &Identity) -> Result<()> {
    store.raft.replicated = true;
    if identity.node != NodeId::FIRST {
        return Ok(());
    }
    if directory.format != Some(FORMAT_CLUSTER) {
        directory.set_format(FORMAT_CLUSTER)?;
        failpoint::pass("init::formatted");
    }
    for group in all_groups() {
        if store.group(group).members.voters.is_empty() {
            commit_alone(store, group, NodeId::FIRST, members_entry(NodeId::FIRST, TERM))?;
        }
    }
    // Without entry 1 in any log, every new node begins with a snapshot, which names the first voter.
    if all_groups().any(|group| store.raft.extent(group).truncated == Index(0)) {
        let applied = store.written().ok_or_else(crate::directory::disk_full)?;
        store.hot.flush()?;
        store.raft.truncate(&applied)?;
    }
    Ok(())
}

fn members_entry(node: NodeId, term: u64) -> LogEntry {
    LogEntry { term, kind: MEMBERS, context: Members::alone(node).encode(), ..LogEntry::default() }
}

/// Appends the entry without a vote, and commits and applies the whole log.
fn commit_alone(store: &mut Store, group: GroupId, node: NodeId, entry: LogEntry) -> Result<()> {
    let index = Index(store.raft.extent(group).last.0 + 1);
    let hard = HardState { term: entry.term, vote: node.0, commit: index };
    store.persist(&[GroupWrite { group, hard, entries: vec![LogEntry { index, ..entry }] }])?;
    for entry in store.raft.fetch(group, Index(store.group(group).applied.0 + 1), u64::MAX)? {
        store.apply(&decode_data(group, &entry)?)?;
    }
    Ok(())
}

fn new_token() -> String {
    uuid::Uuid::new_v4().to_string()
}

fn refusal(message: String) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}
