//! Rebuilds a past state of a tenant in memory: loads a base, then applies archived entries with the code that applies the log.
//!
//! Apply never opens a part, so no part file is read before the final list of parts is known.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_parts::cluster::name::is_part_path;

use super::PartId;
use crate::apply::{GroupState, Seen};
use crate::budget::{Budget, Hold, Holder};
use crate::catalog::access::{Acl, AclItem, EVERYBODY};
use crate::catalog::{Definition, Definitions, TenantCatalog};
use crate::cluster::run_blocking;
use crate::command::{Command, Op, Outcome};
use crate::engine::Engine;
use crate::entry::{Draft, Entry, EntryBuilder};
use crate::error::{Error, Result, SqlState};
use crate::format::backup::{ArchivedMessage, BaseMessage, ChunkMessage, SegmentMessage, check_version};
use crate::format::entry::decode_commands;
use crate::format::{decode, required};
use crate::ids::{FIRST_TENANT_OID, FIRST_USER_OID, GroupId, Index, RoleId, SUPERUSER, TenantId};
use crate::kv::damaged;
use crate::parts::Part;
use crate::snapshot::TenantSnapshot;
use crate::store::tenant::TenantLoader;

/// Any data group would do: the group only appears in keys that are never stored.
const GROUP: GroupId = GroupId(1);

/// Memory that counts against the node's limit.
pub(super) struct Memory(Arc<Budget>, Hold);

impl Memory {
    pub(super) fn new(budget: &Arc<Budget>) -> Memory {
        Memory(budget.clone(), budget.hold(Holder::Loads, 0))
    }

    pub(super) fn resize(&mut self, bytes: u64) -> Result<()> {
        let Memory(budget, hold) = self;
        // Makes caches give way, and fails if that is not enough.
        budget.try_hold(Holder::Loads, bytes.saturating_sub(hold.bytes())).ok_or_else(|| {
            Error::new(SqlState::OUT_OF_MEMORY, "out of memory")
                .detail(format!("The restore needs {} MiB.", bytes.div_ceil(1 << 20)))
                .hint("Raise memory_limit, or try again when the server is less busy.")
        })?;
        hold.resize(bytes);
        Ok(())
    }
}

/// Loads the chunks of a [`Base`](super::Base).
pub struct BaseLoader {
    engine: Arc<Engine>,
    /// None before the first chunk, and after an error.
    loading: Option<Box<Loading>>,
}

struct Loading {
    loader: TenantLoader,
    base: BaseMessage,
    next_number: u64,
    is_complete: bool,
    memory: Memory,
}

impl BaseLoader {
    pub fn new(engine: &Arc<Engine>) -> BaseLoader {
        BaseLoader { engine: engine.clone(), loading: None }
    }

    /// Loads the next chunk.
    ///
    /// # Errors
    /// XX001 if it is damaged or out of order; 55000 if a newer server wrote it; 53200 without memory for its rows.
    #[boxed]
    pub async fn add_chunk(&mut self, bytes: Bytes) -> Result<()> {
        let (loading, budget) = (self.loading.take(), self.engine.memory().clone());
        let load = move || {
            let chunk: ChunkMessage = decode(&bytes, "a backup")?;
            check_version(chunk.version)?;
            let base = required(chunk.base, "a backup")?;
            let mut loading = loading.unwrap_or_else(|| {
                let (loader, memory) = (TenantLoader::new(GROUP, TenantId(base.tenant)), Memory::new(&budget));
                Box::new(Loading { loader, base, next_number: 0, is_complete: false, memory })
            });
            if loading.is_complete || loading.base != base || loading.next_number != chunk.number {
                return Err(incomplete_base());
            }
            chunk.pairs.into_iter().try_for_each(|pair| loading.loader.add(pair).map(drop)).map_err(blame_backup)?;
            (loading.next_number, loading.is_complete) = (chunk.number + 1, chunk.is_last);
            let hot_bytes = loading.loader.count_hot_bytes();
            loading.memory.resize(hot_bytes)?;
            Ok(loading)
        };
        self.loading = Some(run_blocking(load).await?);
        Ok(())
    }

    /// Returns the state as of the base.
    ///
    /// # Errors
    /// XX001 if a chunk is missing.
    #[boxed]
    pub async fn finish(self) -> Result<Replay> {
        let loading = self.loading.filter(|loading| loading.is_complete).ok_or_else(incomplete_base)?;
        let Loading { loader, base, memory, .. } = *loading;
        let (tenant, index) = (TenantId(base.tenant), Index(base.index));
        let mut state = GroupState::new(GROUP, None);
        state.applied = index;
        let snapshot = run_blocking(move || loader.finish(index)).await?;
        if snapshot.tables.values().any(|table| table.changed.max(table.since) > index) {
            return Err(damaged("the backup").detail("A table refers to an entry after its base."));
        }
        state.tenants.insert(tenant, Arc::new(snapshot));
        let scratch = Scratch { state, tenant, index, at: base.at, archived_at: base.archived_at, memory };
        Ok(Replay { engine: self.engine, scratch: Arc::new(Mutex::new(scratch)) })
    }
}

/// Inconsistent data is an internal error in the server's own files, but damage in those of a backup.
fn blame_backup(error: Error) -> Error {
    if error.code() == SqlState::INTERNAL_ERROR { damaged("the backup").detail(error.message()) } else { error }
}

fn incomplete_base() -> Error {
    damaged("the backup").detail("A chunk of its base is missing or out of order.")
}

/// A past state of a tenant, with its original OIDs and part paths.
pub struct Replay {
    pub(super) engine: Arc<Engine>,
    scratch: Arc<Mutex<Scratch>>,
}

struct Scratch {
    state: GroupState,
    tenant: TenantId,
    /// The base, or the last archived entry.
    index: Index,
    at: i64,
    /// The `previous_at` that the next entry must have; none if no entry may follow.
    archived_at: Option<i64>,
    memory: Memory,
}

impl Scratch {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Result<Outcome>>> {
        let is_own = entry.commands.iter().all(|command| command.tenant == Some(self.tenant));
        let before = self.state.tenants[&self.tenant].clone();
        // Entries of other tenants are missing, and repeated commands were never archived.
        (self.state.applied, self.state.seen) = (Index(entry.index.0 - 1), Seen::default());
        let applied = is_own.then(|| self.state.apply(entry)).transpose()?;
        match applied.filter(|applied| applied.purged.is_empty()) {
            Some(applied) => Ok(applied.results),
            None => {
                self.state.tenants.insert(self.tenant, before);
                Err(damaged("an archived entry"))
            }
        }
    }

    fn replay(&mut self, archived: ArchivedMessage) -> Result<()> {
        let index = Index(archived.index);
        let results = self.apply(&decode_commands(GROUP, index, archived.data)?)?;
        if let Some(failed) = results.into_iter().find(|result| !matches!(result, Ok(Outcome::Applied(_)))) {
            let reason = failed.map_or_else(|e| e.message().to_owned(), |outcome| format!("{outcome:?}"));
            return Err(damaged("the backup").detail(format!("Entry {index} cannot be replayed: {reason}.")));
        }
        (self.index, self.at, self.archived_at) = (index, archived.at, Some(archived.at));
        Ok(())
    }

    fn count_memory(&mut self) -> Result<()> {
        let hot_bytes = self.state.tenants[&self.tenant].tables.values().map(|table| table.hot_bytes()).sum();
        self.memory.resize(hot_bytes)
    }
}

impl Replay {
    /// The state so far. Its parts cannot be read.
    pub fn snapshot(&self) -> Arc<TenantSnapshot> {
        let scratch = self.scratch.lock();
        scratch.state.tenants[&scratch.tenant].clone()
    }

    /// The original index of the last replayed entry, or of the base.
    pub fn index(&self) -> Index {
        self.scratch.lock().index
    }

    /// The time of the last replayed entry, or of the base, in microseconds since 1970.
    pub fn at(&self) -> i64 {
        self.scratch.lock().at
    }

    /// Replays the entries of a [`Segment`](super::Segment) up to a time, skipping those that the state already contains.
    /// Returns false if it stopped at a later entry.
    ///
    /// # Errors
    /// XX001 if an entry is damaged or missing; 55000 if a newer server wrote it; 53200 without memory for its rows.
    #[boxed]
    pub async fn add_segment(&mut self, bytes: Bytes, until_us: i64) -> Result<bool> {
        let scratch = self.scratch.clone();
        run_blocking(move || {
            let (mut scratch, segment) = (scratch.lock(), decode::<SegmentMessage>(&bytes, "a backup")?);
            check_version(segment.version)?;
            for archived in segment.entries {
                if archived.index <= scratch.index.0 {
                    continue;
                }
                if scratch.archived_at != Some(archived.previous_at) {
                    let detail = format!("Entries between {} and {} are missing.", scratch.index, archived.index);
                    return Err(damaged("the backup").detail(detail));
                }
                if archived.at > until_us {
                    return scratch.count_memory().map(|()| false);
                }
                scratch.replay(archived).map_err(blame_backup)?;
            }
            scratch.count_memory().map(|()| true)
        })
        .await
    }

    /// Changes the state by one command. No segment can follow.
    ///
    /// # Errors
    /// Those of apply; XX000 if an operation was made for another state.
    #[boxed]
    pub async fn apply(&mut self, ops: Vec<Op>) -> Result<()> {
        let (scratch, now) = (self.scratch.clone(), self.engine.clock().now_us());
        run_blocking(move || {
            let (mut scratch, mut builder) = (scratch.lock(), EntryBuilder::default());
            let base = scratch.state.applied;
            builder.push(Draft::new(Command::new(Some(scratch.tenant), now, base, ops), None)?);
            scratch.archived_at = None;
            match scratch.apply(&builder.finish(GROUP, Index(base.0 + 1))?)?.pop().transpose()? {
                Some(Outcome::Applied(_)) => scratch.count_memory(),
                outcome => Err(Error::internal(format!("a change of the restored state was refused: {outcome:?}"))),
            }
        })
        .await
    }

    /// Replaces operator roles as owners, in access lists and as subjects of definitions. `map` is not called for predefined
    /// roles or the tenant's own. No segment can follow.
    pub fn map_roles(&mut self, map: impl Fn(RoleId) -> RoleId) {
        let is_operator = |role: RoleId| role == SUPERUSER || (FIRST_USER_OID..FIRST_TENANT_OID).contains(&role.0);
        let mut snapshot = TenantSnapshot::clone(&self.snapshot());
        let catalog = Arc::make_mut(&mut snapshot.catalog);
        map_catalog_roles(catalog, &|role| if is_operator(role) { map(role) } else { role });
        for def in catalog.tables.values() {
            if let Some(table) = snapshot.tables.get_mut(&def.id) {
                *table = Arc::new(table.seen_as(def));
            }
        }
        let mut scratch = self.scratch.lock();
        scratch.archived_at = None;
        scratch.state.tenants.insert(snapshot.tenant, Arc::new(snapshot));
    }

    /// Lists the files that [`install`](Replay::install) and [`verify`](Replay::verify) read.
    pub fn list_parts(&self) -> Vec<PartId> {
        let snapshot = self.snapshot();
        let parts = snapshot.tables.values().flat_map(|table| table.parts.iter());
        parts.filter(|part| part.rows() > 0).map(|part| PartId::from(&*part.meta)).collect()
    }
}

/// Returns the file of a part from a backup, unless its path could name anything else.
pub(super) fn identify_part(part: &Part) -> Result<PartId> {
    if is_part_path(&part.meta.path) { Ok(PartId::from(&*part.meta)) } else { Err(damaged("the path of a part")) }
}

fn map_catalog_roles(catalog: &mut TenantCatalog, map: &dyn Fn(RoleId) -> RoleId) {
    let replace = |role: &mut RoleId| *role = map(*role);
    catalog.schemas.values_mut().for_each(|def| replace(&mut Arc::make_mut(def).owner));
    catalog.tables.values_mut().for_each(|def| replace(&mut Arc::make_mut(def).owner));
    catalog.views.values_mut().for_each(|def| replace(&mut Arc::make_mut(def).owner));
    catalog.sequences.values_mut().for_each(|def| replace(&mut Arc::make_mut(def).owner));
    catalog.types.values_mut().for_each(|def| replace(&mut Arc::make_mut(def).owner));
    for (id, mut def) in catalog.objects.clone() {
        replace(&mut Arc::make_mut(&mut def).owner);
        catalog.objects.insert(id, def);
    }
    for def in Arc::make_mut(&mut catalog.access).values_mut().map(Arc::make_mut) {
        def.default_for.iter_mut().for_each(|default| replace(&mut default.owner));
        for acl in def.acl.iter_mut().chain(def.columns.iter_mut().map(|(_, acl)| acl)) {
            let items = acl.0.iter().map(|i| AclItem { grantee: map(i.grantee), grantor: map(i.grantor), ..*i });
            // Merges the items of roles that have become one.
            *acl = Acl(items.collect()).with_owner(EVERYBODY, EVERYBODY);
        }
    }
    let mut definitions = Definitions::default();
    for def in catalog.definitions.list() {
        let subject = map(RoleId(def.subject)).0;
        if definitions.get(&def.kind, subject, &def.name).is_none() {
            definitions.insert(Definition { subject, ..Definition::clone(def) });
        }
    }
    catalog.definitions = definitions;
}
