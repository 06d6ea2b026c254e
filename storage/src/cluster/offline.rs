//! Changes a stopped data directory: makes it the first node of a cluster, or a new node.

use std::path::Path;
use std::sync::Arc;

use sightline_macros::boxed;

use super::{GroupWrite, HardState, Identity, LogEntry, Members, NodeId, all_groups};
use crate::budget::Sizes;
use crate::clock::Clock;
use crate::directory::{Directory, FORMAT_CLUSTER};
use crate::engine::{Engine, Options};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::format::entry::{MEMBERS, decode_data};
use crate::ids::{GroupId, Index, META_GROUP};
use crate::kv::raft::TERM;
use crate::objects::owner::Ownership;
use crate::objects::place::{self, directory_id};
use crate::store::Store;

/// Enough for stores that are only created or read.
pub(super) const SMALL_MEMORY: u64 = 256 << 20;

/// Makes a new or existing directory the first node of a cluster. No row is rewritten, and it can be repeated after a crash.
///
/// # Errors
/// 55000 if the directory is in a cluster already; those of [`Engine::open`].
#[boxed]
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

/// Lets a stopped directory use its bucket, although another copy of it has done so since. Returns false without a bucket.
///
/// # Errors
/// 55006 if that copy is running, or another process has this one; 55000 if the bucket is not the directory's.
#[boxed]
pub async fn take_over_parts(options: Options) -> Result<bool> {
    if directory_id(&options.data_dir)?.is_none() {
        return Err(refusal(format!("\"{}\" is not a data directory", options.data_dir.display())));
    }
    let directory = Directory::open(&options.data_dir)?;
    let node = read_identity(&directory)?.map_or(NodeId::FIRST, |identity| identity.node);
    match open_ownership(&Options { data_dir: directory.path.clone(), ..options }, node).await? {
        Some(ownership) => ownership.take_over().await.map(|()| true),
        None => Ok(false),
    }
}

/// None without a bucket.
pub(super) async fn open_ownership(options: &Options, node: NodeId) -> Result<Option<Ownership>> {
    let Some((url, s3)) = &options.parts else { return Ok(None) };
    let bucket = place::locate(&options.data_dir, url, s3).await?;
    place::settle(&options.data_dir, Some(&bucket), true).await?;
    Ownership::new(&options.data_dir, &bucket, node.0).map(Some)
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
            None if directory.fresh && directory.path.join(crate::directory::COMPUTE_MARKER).exists() => {
                let message = format!("data directory \"{}\" belongs to a compute node", path.display());
                return Err(refusal(message).hint("Add --compute, or join as a member with another directory."));
            }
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
        Store::open(&directory.path, directory.fresh, true, None, Sizes::new(SMALL_MEMORY), None)?;
        directory.set_format(FORMAT_CLUSTER)?;
        let identity = Identity { cluster, node, token };
        identity.write(&directory.path)?;
        Ok(identity)
    }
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
        None if clustered => Err(missing_identity(directory)),
        None => Ok(None),
    }
}

/// Refuses to open a cluster's node as a node without peers. From format 3 on only the store shows which it is.
pub(crate) fn check_alone(directory: &Directory, store: &Store) -> Result<()> {
    let has_peers = all_groups().any(|group| !store.group(group).members.voters.is_empty());
    if has_peers { Err(missing_identity(directory)) } else { Ok(()) }
}

fn missing_identity(directory: &Directory) -> Error {
    Error::new(SqlState::DATA_CORRUPTED, format!("file CLUSTER in \"{}\" is missing", directory.path.display()))
}

/// Prepares an opened store for raft. For the first node that completes `cluster init`.
pub(crate) fn convert(directory: &Directory, store: &mut Store, identity: &Identity) -> Result<()> {
    store.raft.replicated = true;
    if identity.node != NodeId::FIRST {
        return Ok(());
    }
    if directory.format < Some(FORMAT_CLUSTER) {
        directory.set_format(FORMAT_CLUSTER)?;
    }
    failpoint::pass("init::formatted");
    // Once nodes are listed, a group without members is one that other nodes hold.
    let is_unfinished = store.group(META_GROUP).meta.cluster.nodes.is_empty();
    for group in all_groups() {
        if is_unfinished && store.group(group).members.voters.is_empty() {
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

pub(super) fn members_entry(node: NodeId, term: u64) -> LogEntry {
    LogEntry { term, kind: MEMBERS, context: Members::alone(node).encode(), ..LogEntry::default() }
}

/// Appends the entry without a vote, and commits and applies the whole log.
pub(super) fn commit_alone(store: &mut Store, group: GroupId, node: NodeId, entry: LogEntry) -> Result<()> {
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

pub(super) fn refusal(message: String) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}
