//! Makes a stopped node the only member of its cluster, with the newest copy of each group among the surviving directories.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sightline_macros::boxed;
use sightline_parts::integrity::resume_crc;

use super::offline::{SMALL_MEMORY, commit_alone, convert, members_entry, open_ownership, read_identity, refusal};
use super::{
    ClusterChange, GroupWrite, HardState, Identity, LogEntry, NodeDef, NodeId, NodeState, StoredGroup, all_groups,
};
use crate::budget::Sizes;
use crate::catalog::tenant::DEFAULT_TENANT;
use crate::catalog::{MetaCatalog, TenantDef};
use crate::clock::Clock;
use crate::command::{Command, Op};
use crate::directory::Directory;
use crate::encryption::Key;
use crate::encryption::convert::open_directory;
use crate::engine::{Options, listed_parts};
use crate::entry::{Draft, EntryBuilder};
use crate::error::{Error, Result};
use crate::format::entry::encode_data;
use crate::ids::{GroupId, Index, META_GROUP};
use crate::store::Store;

/// What [`recover_alone`] may use and give up.
#[derive(Clone, Debug, Default)]
pub struct RecoveryOptions {
    /// Data directories of other stopped nodes of the cluster.
    pub merge: Vec<PathBuf>,
    /// Whether to drop the tenants that no directory holds, instead of refusing.
    pub drop_missing: bool,
}

/// What [`recover_alone`] has done.
#[derive(Debug, Default)]
pub struct Recovery {
    pub removed: Vec<NodeDef>,
    /// Tenants that no directory held. The default tenant is empty now, and the others are dropped.
    pub lost_tenants: Vec<String>,
    /// Listed parts whose file was in no directory.
    pub missing_parts: usize,
}

/// An opened data directory. The store is closed before the lock is released.
struct Survivor {
    store: Store,
    identity: Identity,
    directory: Directory,
}

impl Survivor {
    fn open(path: &Path, memory: u64, masters: &[Key]) -> Result<Survivor> {
        let not_clustered = || refusal(format!("data directory \"{}\" is in no cluster", path.display()));
        // Before the directory is opened, which would create a missing one.
        Identity::read(path)?.ok_or_else(not_clustered)?;
        let (directory, encryption) = open_directory(path, masters, Sizes::new(memory))?;
        let identity = read_identity(&directory)?.ok_or_else(not_clustered)?;
        let mut store = Store::open(&directory.path, false, true, None, Sizes::new(memory), encryption)?;
        convert(&directory, &mut store, &identity)?;
        Ok(Survivor { store, identity, directory })
    }

    /// The term and index of the group's last entry; none if the directory does not hold the group.
    fn find_end(&self, group: GroupId) -> Result<Option<(u64, u64)>> {
        let StoredGroup { members, terms, applied, tail, .. } = self.store.stored_group(group)?;
        let end = (terms.last().map_or(0, |(_, term)| *term), applied.0 + tail.len() as u64);
        Ok((!members.voters.is_empty()).then_some(end))
    }
}

/// Makes a stopped node the only member of its cluster, after a majority was lost for good. Commits that had reached none of
/// the directories are lost, and entries that they hold become committed even if they never were.
///
/// # Errors
/// 55000, before any change, if a directory is not of this cluster or a tenant is in none of them; 55006 if another node is
/// using the bucket; those of opening a store.
#[boxed]
pub async fn recover_alone(options: Options, recovery: RecoveryOptions, clock: Arc<dyn Clock>) -> Result<Recovery> {
    let ownership = match Identity::read(&options.data_dir)? {
        Some(identity) => open_ownership(&options, identity.node).await?,
        None => None,
    };
    if let Some(ownership) = &ownership {
        ownership.check_others_stopped().await?;
    }
    let work = move || recover(&options, &recovery, clock.now_us());
    let recovered = tokio::task::spawn_blocking(work).await;
    let recovered = recovered.map_err(|e| Error::internal("the recovery failed").source(e))??;
    if let Some(ownership) = &ownership {
        ownership.remove_others().await?;
    }
    Ok(recovered)
}

fn recover(options: &Options, recovery: &RecoveryOptions, now_us: i64) -> Result<Recovery> {
    let mut own = Survivor::open(&options.data_dir, options.memory_limit, &options.master_keys)?;
    let others = recovery
        .merge
        .iter()
        .map(|path| Survivor::open(path, SMALL_MEMORY, &options.master_keys))
        .collect::<Result<Vec<_>>>()?;
    if let Some(foreign) = others.iter().find(|other| other.identity.cluster != own.identity.cluster) {
        let path = foreign.directory.path.display();
        return Err(refusal(format!("data directory \"{path}\" belongs to another cluster")));
    }
    let (mut sources, mut absent) = (Vec::new(), Vec::new());
    for group in all_groups() {
        let (mut end, mut source) = (own.find_end(group)?, None);
        for other in &others {
            let other_end = other.find_end(group)?;
            if other_end > end {
                (end, source) = (other_end, Some(other));
            }
        }
        sources.push(source);
        absent.extend(end.is_none().then_some(group));
    }
    let node = own.identity.node;
    let meta = &sources[META_GROUP.0 as usize].unwrap_or(&own).store.group(META_GROUP).meta;
    check_survivors(node, meta, &absent, recovery.drop_missing)?;

    let store = &mut own.store;
    take_over(store, META_GROUP, node, sources[META_GROUP.0 as usize])?;
    let meta = store.group(META_GROUP).meta.clone();
    let removed = meta.cluster.present().filter(|other| other.id != node).cloned().collect::<Vec<_>>();
    let lost = list_tenants_in(&meta, &absent);
    let states = [(node, NodeState::Active)].into_iter().chain(removed.iter().map(|o| (o.id, NodeState::Removed)));
    let states = states.filter(|_| !removed.is_empty());
    let drops = lost.iter().filter(|tenant| tenant.name != DEFAULT_TENANT).map(|tenant| Op::DropTenant(tenant.id));
    let ops = states.map(|(id, state)| Op::Cluster(ClusterChange::SetState(id, state))).chain(drops).collect();
    for group in all_groups().skip(1).filter(|group| !absent.contains(group)) {
        take_over(store, group, node, sources[group.0 as usize])?;
    }
    commit_meta(store, node, ops, now_us)?;
    // Last, so that a run after an interruption still finds the lost tenants.
    absent.iter().try_for_each(|group| take_over(store, *group, node, None))?;

    let missing_parts = if options.parts.is_some() { 0 } else { gather_parts(&own, &others)? };
    Ok(Recovery { removed, lost_tenants: lost.iter().map(|tenant| tenant.name.clone()).collect(), missing_parts })
}

fn check_survivors(node: NodeId, meta: &MetaCatalog, absent: &[GroupId], drop_missing: bool) -> Result<()> {
    if meta.cluster.nodes.get(&node).is_some_and(|own| !own.state.is_member()) {
        return Err(node.removed_error());
    }
    if absent.contains(&META_GROUP) {
        let message = format!("node {node} has not received group {META_GROUP}");
        return Err(refusal(message).hint("Recover from another node."));
    }
    let names = list_tenants_in(meta, absent).iter().map(|tenant| format!("\"{}\"", tenant.name)).collect::<Vec<_>>();
    if names.is_empty() || drop_missing {
        return Ok(());
    }
    Err(refusal(format!("node {node} does not have the data of these databases: {}", names.join(", "))).hint(
        "Nothing was changed. Add the directory of each other surviving node with --merge DIR, \
         or give these databases up with --drop-missing.",
    ))
}

fn list_tenants_in<'a>(meta: &'a MetaCatalog, groups: &[GroupId]) -> Vec<&'a TenantDef> {
    meta.tenants.values().map(Arc::as_ref).filter(|tenant| groups.contains(&tenant.group)).collect()
}

/// Makes the node the group's only voter, after it has copied the state and the log of `source`.
fn take_over(store: &mut Store, group: GroupId, node: NodeId, source: Option<&Survivor>) -> Result<()> {
    let mut term = store.stored_group(group)?.hard.term.max(store.group(group).applied_term);
    if let Some(source) = source {
        let StoredGroup { hard, applied, tail, .. } = source.store.stored_group(group)?;
        term = term.max(hard.term);
        let hard = HardState { term, vote: node.0, commit: applied };
        store.begin_local_install(hard, |out| source.store.hot.export(group, out))?;
        store.finish_install(group)?;
        store.persist(&[GroupWrite { group, hard, entries: tail }])?;
    }
    commit_alone(store, group, node, members_entry(node, term + 1))
}

fn commit_meta(store: &mut Store, node: NodeId, ops: Vec<Op>, now_us: i64) -> Result<()> {
    if ops.is_empty() {
        return Ok(());
    }
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(None, now_us, Index(0), ops), None)?);
    let data = encode_data(&builder.finish(META_GROUP, Index(0))?)?;
    let entry = LogEntry { term: store.group(META_GROUP).applied_term, data, ..LogEntry::default() };
    commit_alone(store, META_GROUP, node, entry)
}

/// Copies the listed parts of which only other directories have an intact copy. Returns how many are in none.
fn gather_parts(own: &Survivor, others: &[Survivor]) -> Result<usize> {
    let (root, mut missing) = (&own.directory.path, 0);
    for part in listed_parts(&own.store) {
        let is_complete = |path: &PathBuf| {
            fs::metadata(path).is_ok_and(|file| file.len() == part.size)
                && (others.is_empty() || compute_file_crc(path).is_ok_and(|crc| crc == part.crc32))
        };
        let target = root.join(&part.path);
        if is_complete(&target) {
            continue;
        }
        let Some(source) = others.iter().map(|other| other.directory.path.join(&part.path)).find(is_complete) else {
            missing += 1;
            continue;
        };
        // The next start deletes an unfinished file with such a suffix.
        let unfinished = root.join(format!("{}#merged", part.path));
        fs::create_dir_all(target.parent().unwrap_or(root))?;
        fs::copy(source, &unfinished)?;
        File::open(&unfinished)?.sync_all()?;
        fs::rename(unfinished, &target)?;
        for folder in target.ancestors().skip(1).take_while(|folder| folder.starts_with(root)) {
            File::open(folder)?.sync_all()?;
        }
    }
    Ok(missing)
}

fn compute_file_crc(path: &Path) -> std::io::Result<u32> {
    let (mut file, mut buffer, mut crc) = (File::open(path)?, vec![0; 256 << 10], 0);
    while let read @ 1.. = file.read(&mut buffer)? {
        crc = resume_crc(crc, &buffer[..read]);
    }
    Ok(crc)
}
