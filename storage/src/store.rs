//! A data directory on disk and the state in memory that goes with it: opening, replay, and the two steps of a write,
//! [`Store::append`] to the log and [`Store::apply`].

mod install;
pub(crate) mod tenant;

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use sightline_parts::format::PartMessage;
use sightline_parts::sets;

use crate::apply::{EntryApplied, GroupState};
use crate::audit::OutboxMessage;
use crate::backup::archive::Archive;
use crate::budget::Sizes;
use crate::catalog::{AccessDef, MetaCatalog, ObjectDef, SequenceDef, SequenceState, TableDef, TenantCatalog, ViewDef};
use crate::cluster::{GroupWrite, LEVEL, Members, StoredGroup};
use crate::encryption::Encryption;
use crate::entry::Entry;
use crate::error::{Error, Result};
use crate::failpoint;
use crate::format::access::AccessMessage;
use crate::format::backup::{ArchiveMessage, WaitingPartMessage};
use crate::format::catalog::{RoleMessage, SchemaMessage, TableMessage, TenantMessage, ViewMessage};
use crate::format::cluster::ClusterMessage;
use crate::format::definition::DefinitionMessage;
use crate::format::entry::{decode_entry, encode_entry};
use crate::format::job::{JobMessage, RunMessage};
use crate::format::object::ObjectMessage;
use crate::format::record::RecordMessage;
use crate::format::sequence::{SequenceMessage, SequenceStateMessage};
use crate::format::state::{GroupMessage, HeaderMessage, HotMessage, SeenMessage, TableMessage as TableStateMessage};
use crate::format::user_type::TypeMessage;
use crate::format::{decode, required};
use crate::ids::{DATA_GROUPS, GroupId, Index, META_GROUP, SequenceId, TableId, TenantId};
use crate::jobs::{Job, Run};
use crate::kv::hot::HotStore;
use crate::kv::key::{self, Kind};
use crate::kv::raft::{RaftStore, Record, TERM};
use crate::kv::{Effect, Family, damaged};
use crate::parts::{Deleter, Part};
use crate::records::{self, RecordChange, Records};
use crate::rows::Layout;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::PartMeta;
use crate::table::delete::decode_positions;

/// Both RocksDB instances of a directory and the state of all groups.
#[derive(Debug)]
pub(crate) struct Store {
    pub(crate) raft: RaftStore,
    pub(crate) hot: Arc<HotStore>,
    pub(crate) groups: Vec<GroupState>,
    /// Effects of applied entries that the hot store has not taken yet, because its disk was full: the log has them.
    unwritten: Vec<Vec<Effect>>,
    /// Where received snapshots wait to be installed.
    pub(crate) spool: PathBuf,
    /// The size of the entries that were replayed when it was opened.
    pub(crate) replayed_bytes: u64,
}

impl Store {
    /// Opens the directory, or makes it if `create`, and replays what the hot store lacks.
    ///
    /// # Errors
    /// XX001 if it is damaged, 53100 if the disk is full.
    pub(crate) fn open(
        dir: &Path,
        create: bool,
        sync: bool,
        deleter: Option<Deleter>,
        sizes: Sizes,
        encryption: Option<Arc<Encryption>>,
    ) -> Result<Store> {
        let hot = HotStore::open(&dir.join("hot"), create, &sizes, encryption.clone())?;
        let raft = RaftStore::open(&dir.join("raft"), create, sync, sizes, encryption)?;
        let spool = dir.join("snapshots");
        let mut store =
            Store { raft, hot: Arc::new(hot), groups: Vec::new(), unwritten: Vec::new(), spool, replayed_bytes: 0 };
        store.resume_installs()?;
        store.groups = Loader::new(deleter).load(&store.hot, None)?;
        store.group(META_GROUP).meta.cluster.check_level(LEVEL)?;
        (0..=DATA_GROUPS).try_for_each(|g| store.replay(GroupId(g)))?;
        Ok(store)
    }

    pub(crate) fn group(&self, group: GroupId) -> &GroupState {
        &self.groups[group.0 as usize]
    }

    /// Writes the entries to the log, one sync for all. Returns how many bytes they have.
    ///
    /// # Errors
    /// As for [`RaftStore::append`]; 53100 as well while the hot store has no room.
    pub(crate) fn append(&mut self, entries: &[Entry]) -> Result<u64> {
        self.catch_up()?;
        let mut records = Vec::with_capacity(entries.len());
        for entry in entries {
            records.push(Record { group: entry.group, index: entry.index, value: encode_entry(entry)? });
        }
        failpoint::pass_with(entries, "gathered");
        self.raft.append(&records)?;
        failpoint::pass_with(entries, "synced");
        Ok(records.iter().map(|r| r.value.len() as u64).sum())
    }

    /// Writes what raft has ordered, one sync for all. Returns how many bytes the entries have.
    ///
    /// # Errors
    /// As for [`append`](Store::append).
    pub(crate) fn persist(&mut self, writes: &[GroupWrite]) -> Result<u64> {
        self.catch_up()?;
        self.raft.persist(writes)
    }

    /// Everything that raft needs to resume a group.
    pub(crate) fn stored_group(&self, group: GroupId) -> Result<StoredGroup> {
        let state = self.group(group);
        self.raft.load(group, state.applied, state.members.clone())
    }

    /// Applies an entry that is in the log.
    ///
    /// # Errors
    /// XX001 if the entry is damaged.
    pub(crate) fn apply(&mut self, entry: &Entry) -> Result<EntryApplied> {
        let mut applied = self.groups[entry.group.0 as usize].apply(entry)?;
        self.write(std::mem::take(&mut applied.effects));
        failpoint::pass_with([entry], "applied");
        Ok(applied)
    }

    /// Up to where the hot store would have everything if it were flushed now.
    pub(crate) fn written(&self) -> Option<Vec<(GroupId, Index)>> {
        self.unwritten.is_empty().then(|| self.groups.iter().map(|g| (g.group, g.applied)).collect())
    }

    fn replay(&mut self, group: GroupId) -> Result<()> {
        let (applied, extent) = (self.group(group).applied, self.raft.extent(group));
        if applied > extent.last || applied < extent.truncated {
            let what = format!(
                "the data directory (group {group} is applied to {applied}, its log has {} to {})",
                extent.truncated.0 + 1,
                extent.last
            );
            return Err(damaged(&what));
        }
        if applied < extent.commit {
            tracing::info!(%group, from = applied.0, to = extent.commit.0, "replaying the log");
        }
        let state = &mut self.groups[group.0 as usize];
        let (hot, replayed_bytes) = (&self.hot, &mut self.replayed_bytes);
        self.raft.scan(group, applied, extent.commit, |index, bytes| {
            *replayed_bytes += bytes.len() as u64;
            let entry = decode_entry(group, index, bytes)?;
            hot.write(&state.apply(&entry)?.effects)?;
            state.meta.cluster.check_level(LEVEL).map(|()| true)
        })
    }

    /// Writes effects of an entry that is in the log already: what the disk does not take now it takes later.
    fn write(&mut self, effects: Vec<Effect>) {
        if !self.unwritten.is_empty() {
            self.unwritten.push(effects);
        } else if let Err(e) = self.hot.write(&effects) {
            tracing::error!(error = %e, "the hot store could not be written: writes wait until it can");
            self.unwritten.push(effects);
        }
    }

    /// Tries again what the hot store did not take.
    fn catch_up(&mut self) -> Result<()> {
        while let Some(effects) = self.unwritten.first() {
            self.hot.write(effects).map_err(|e| Error::new(e.code(), "could not write the hot store").source(e))?;
            self.unwritten.remove(0);
        }
        Ok(())
    }
}

/// Builds the state in memory from the hot store.
struct Loader {
    deleter: Option<Deleter>,
    groups: Vec<GroupState>,
    tenants: HashMap<(GroupId, TenantId), LoadedTenant>,
    /// States of tables from before it was known when they were touched, as they are known now.
    dated: Vec<Effect>,
}

#[derive(Default)]
struct LoadedTenant {
    catalog: TenantCatalog,
    /// All versions of each table.
    versions: HashMap<TableId, HashMap<u32, Arc<TableDef>>>,
    tables: HashMap<TableId, TableSnapshot>,
    /// By path: an encrypted store does not keep all paths in order.
    parts: HashMap<TableId, BTreeMap<String, Arc<Part>>>,
    sequences: BTreeMap<SequenceId, SequenceState>,
    jobs: BTreeMap<u32, Job>,
    records: Records,
    archive: Option<ArchiveMessage>,
    waiting_parts: Vec<(Index, PartMeta)>,
    transit: Option<u32>,
    layouts: HashMap<(TableId, u32), Arc<Layout>>,
}

impl Loader {
    fn new(deleter: Option<Deleter>) -> Loader {
        let groups = (0..=DATA_GROUPS).map(|g| GroupState::new(GroupId(g), deleter.clone())).collect();
        Loader { deleter, groups, tenants: HashMap::new(), dated: Vec::new() }
    }

    /// With `only`, the other groups stay empty.
    fn load(mut self, hot: &HotStore, only: Option<GroupId>) -> Result<Vec<GroupState>> {
        hot.scan(Family::Catalog, only, |k, v| self.definition(k, v))?;
        self.tenants.values_mut().for_each(LoadedTenant::make_tables);
        hot.scan(Family::State, only, |k, v| self.state(k, v))?;
        hot.scan(Family::Manifest, only, |k, v| self.part(k, v))?;
        hot.scan(Family::Hot, only, |k, v| self.rows(k, v))?;
        hot.scan(Family::Deleted, only, |k, v| self.deleted(k, v))?;
        hot.write(&self.dated)?;
        for ((group, tenant), loaded) in self.tenants {
            let state = &mut self.groups[group.0 as usize];
            let snapshot = loaded.into_snapshot(group, tenant, state.state_index(), self.deleter.as_ref());
            state.tenants.insert(tenant, Arc::new(snapshot));
        }
        Ok(self.groups)
    }

    fn definition(&mut self, k: &[u8], v: &[u8]) -> Result<()> {
        let bad = || damaged("a key of the catalog");
        let (group, tenant, rest) = key::split(k).ok_or_else(bad)?;
        let (kind, rest) = rest.split_first().ok_or_else(bad)?;
        let kind = Kind::of(*kind).ok_or_else(bad)?;
        if group == META_GROUP {
            let meta = Arc::make_mut(&mut self.groups[0].meta);
            return load_meta(meta, kind, v);
        }
        if group.0 > DATA_GROUPS || key::split_u32(rest).is_none() {
            return Err(bad());
        }
        self.tenants.entry((group, tenant)).or_default().definition(kind, v)
    }

    fn state(&mut self, k: &[u8], v: &[u8]) -> Result<()> {
        let bad = || damaged("a key of the state");
        let (group, tenant, rest) = key::split(k).ok_or_else(bad)?;
        let (kind, rest) = rest.split_first().ok_or_else(bad)?;
        let state = self.groups.get_mut(group.0 as usize).ok_or_else(bad)?;
        let last_at = state.last_at;
        match *kind {
            key::STATE_GROUP => {
                let message: GroupMessage = decode(v, "the state of a group")?;
                (state.applied, state.last_at) = (Index(message.applied), message.last_at);
                state.index_offset = message.index_offset;
                state.applied_term = message.term.unwrap_or(TERM);
                state.keys.load_forgotten(Index(message.keys_forgotten));
            }
            key::STATE_MEMBERS => state.members = Members::decode(v)?,
            key::STATE_SEEN => {
                let (index, _) = key::split_u64(rest).ok_or_else(bad)?;
                let message: SeenMessage = decode(v, "the commands of an entry")?;
                state.seen.load(Index(index), message);
            }
            key::STATE_KEYS => {
                let (index, _) = key::split_u64(rest).ok_or_else(bad)?;
                state.keys.load(Index(index), decode(v, "the keys of an entry")?);
            }
            key::STATE_TABLE => {
                let (id, _) = key::split_u32(rest).ok_or_else(bad)?;
                let mut message: TableStateMessage = decode(v, "the state of a table")?;
                if message.touched_at.is_none() {
                    // What is not known was not later than this.
                    message.touched_at = Some(last_at);
                    self.dated.push(Effect::Put(Family::State, k.to_vec(), message.encode_to_vec()));
                }
                let table = self.table((group, tenant), TableId(id))?;
                table.next_row = message.next_row;
                table.flushed = Index(message.flushed);
                table.changed = Index(message.changed);
                table.touched_at = message.touched_at.unwrap_or(last_at);
                table.since = Index(message.since);
                table.keyed = Index(message.keyed);
            }
            key::STATE_MARK => {}
            key::STATE_TRANSIT => {
                self.tenants.entry((group, tenant)).or_default().transit = Some(key::split_u32(v).ok_or_else(bad)?.0);
            }
            key::STATE_SEQUENCE => {
                let (id, _) = key::split_u32(rest).ok_or_else(bad)?;
                let message: SequenceStateMessage = decode(v, "the state of a sequence")?;
                let tenant = self.tenants.entry((group, tenant)).or_default();
                tenant.sequences.insert(SequenceId(id), message.into());
            }
            key::STATE_JOB => {
                let (object, _) = key::split_u32(rest).ok_or_else(bad)?;
                let tenant = self.tenants.entry((group, tenant)).or_default();
                tenant.jobs.insert(object, decode::<JobMessage>(v, "where an object's runs stand")?.into());
            }
            key::STATE_RECORD => {
                let RecordChange { key, seen, value } = decode::<RecordMessage>(v, "a record")?.try_into()?;
                let record = records::Record { version: seen + 1, value: value.ok_or_else(|| damaged("a record"))? };
                self.tenants.entry((group, tenant)).or_default().records.0.insert(key, record);
            }
            key::STATE_ARCHIVE => {
                self.tenants.entry((group, tenant)).or_default().archive = Some(decode(v, "an archive")?);
            }
            key::STATE_WAITING_PART => {
                let WaitingPartMessage { index, part } = decode(v, "an archive")?;
                let part = required(part, "an archive")?.into_meta()?;
                self.tenants.entry((group, tenant)).or_default().waiting_parts.push((Index(index), part));
            }
            key::STATE_RUN => {
                let (object, _) = key::split_u32(rest).ok_or_else(bad)?;
                let run = Run::try_from(decode::<RunMessage>(v, "a run")?)?;
                let tenant = self.tenants.entry((group, tenant)).or_default();
                // Its job comes before it, in the order of the keys.
                let job = tenant.jobs.get_mut(&object).ok_or_else(|| damaged("where an object's runs stand"))?;
                job.runs.insert(run.number, Arc::new(run));
            }
            _ => return Err(bad()),
        }
        Ok(())
    }

    fn part(&mut self, k: &[u8], v: &[u8]) -> Result<()> {
        let (owner, id, _) = table_key(k)?;
        let message: PartMessage = decode(v, "the manifest")?;
        let part = Arc::new(Part::listed(message.into_meta()?, self.deleter.clone()));
        self.parts(owner, id)?.insert(part.meta.path.clone(), part);
        Ok(())
    }

    fn rows(&mut self, k: &[u8], v: &[u8]) -> Result<()> {
        let (owner, id, rest) = table_key(k)?;
        let (index, _) = key::split_u64(rest).ok_or_else(|| damaged("a key of the hot rows"))?;
        let message: HotMessage = decode(v, "hot rows")?;
        let tenant = self.tenants.get_mut(&owner).ok_or_else(|| damaged("the catalog"))?;
        let layout = tenant.layout(id, message.version)?;
        let table = tenant.tables.get_mut(&id).ok_or_else(|| damaged("the catalog"))?;
        let wire = layout.decode(&Bytes::copy_from_slice(&message.ipc))?;
        for piece in &message.pieces {
            if piece.offset.checked_add(piece.rows).is_none_or(|end| end > wire.num_rows() as u64) {
                return Err(damaged("hot rows"));
            }
            let rows = wire.slice(piece.offset as usize, piece.rows as usize);
            table.rows.append(layout.stored_rows(&rows, piece.row_base)?, Index(index));
        }
        Ok(())
    }

    fn deleted(&mut self, k: &[u8], v: &[u8]) -> Result<()> {
        let bad = || damaged("a key of deleted rows");
        let (owner, id, rest) = table_key(k)?;
        let (kind, rest) = rest.split_first().ok_or_else(bad)?;
        let (rest, index) = rest.split_last_chunk::<8>().ok_or_else(bad)?;
        let index = Index(u64::from_be_bytes(*index));
        let table = self.table(owner, id)?;
        match *kind {
            key::DELETED_HOT => {
                let (block, _) = key::split_u64(rest).ok_or_else(bad)?;
                // Those of them that are in parts by now were moved there by the flush.
                let rows = decode_positions(v)?;
                let rows = rows.iter().map(|p| (block << key::BLOCK_BITS) | u64::from(p));
                let hot = rows.filter(|row| table.rows.holds(*row)).collect();
                table.rows.delete(&hot).map_err(|_| damaged("a set of deleted rows"))
            }
            key::DELETED_PART => {
                let path = rest.strip_suffix(&[0]).ok_or_else(bad)?;
                let part =
                    self.parts(owner, id)?.get_mut(std::str::from_utf8(path).map_err(|_| bad())?).ok_or_else(bad)?;
                for (entry, positions) in sets::read(index, v)? {
                    let without = part.without(&positions).ok_or_else(|| damaged("a set of deleted rows"))?;
                    *part = Arc::new(without.deleted_by(entry));
                }
                Ok(())
            }
            _ => Err(bad()),
        }
    }

    fn parts(&mut self, owner: (GroupId, TenantId), id: TableId) -> Result<&mut BTreeMap<String, Arc<Part>>> {
        self.table(owner, id)?;
        Ok(self.tenants.entry(owner).or_default().parts.entry(id).or_default())
    }

    fn table(&mut self, owner: (GroupId, TenantId), id: TableId) -> Result<&mut TableSnapshot> {
        let tenant = self.tenants.get_mut(&owner);
        tenant
            .and_then(|t| t.tables.get_mut(&id))
            .ok_or_else(|| damaged("the catalog: it lacks a table that has rows and"))
    }
}

impl LoadedTenant {
    fn definition(&mut self, kind: Kind, v: &[u8]) -> Result<()> {
        let catalog = &mut self.catalog;
        match kind {
            Kind::Header => {
                let header: HeaderMessage = decode(v, "a catalog")?;
                (catalog.version, catalog.next_oid) = (header.version, header.next_oid);
            }
            Kind::Role => {
                let role = crate::catalog::RoleDef::from(decode::<RoleMessage>(v, "a role")?);
                catalog.roles.insert(role.name.clone(), Arc::new(role));
            }
            Kind::Schema => {
                let schema = crate::catalog::SchemaDef::from(decode::<SchemaMessage>(v, "a schema")?);
                catalog.schemas.insert(schema.name.clone(), Arc::new(schema));
            }
            Kind::Table => {
                let table = TableDef::try_from(decode::<TableMessage>(v, "a table")?)?;
                self.versions.entry(table.id).or_default().insert(table.version, Arc::new(table));
            }
            Kind::View => {
                let view = ViewDef::try_from(decode::<ViewMessage>(v, "a view")?)?;
                catalog.views.insert((view.schema, view.name.clone()), Arc::new(view));
            }
            Kind::Type => {
                let def = crate::catalog::TypeDef::try_from(decode::<TypeMessage>(v, "a type")?)?;
                catalog.types.insert((def.schema, def.name.clone()), Arc::new(def));
            }
            Kind::Sequence => {
                let def = SequenceDef::try_from(decode::<SequenceMessage>(v, "a sequence")?)?;
                catalog.sequences.insert((def.schema, def.name.clone()), Arc::new(def));
            }
            Kind::Object => {
                let def = ObjectDef::try_from(decode::<ObjectMessage>(v, "an object")?)?;
                catalog.objects.insert(def.id, Arc::new(def));
            }
            Kind::Access => {
                let def = AccessDef::try_from(decode::<AccessMessage>(v, "an access list")?)?;
                Arc::make_mut(&mut catalog.access).insert(def.object, Arc::new(def));
            }
            Kind::Definition => catalog.definitions.insert(decode::<DefinitionMessage>(v, "a definition")?.into()),
            Kind::Tenant | Kind::Cluster | Kind::AuditEvent => return Err(damaged("the catalog of a tenant")),
        }
        Ok(())
    }

    /// The last version of each table is the present one. Types are made whole, now that all are known.
    fn make_tables(&mut self) {
        for (id, versions) in &self.versions {
            let Some(def) = versions.values().max_by_key(|d| d.version) else { continue };
            let def = self.catalog.whole_table(def).map_or_else(|| def.clone(), Arc::new);
            if !def.is_internal() {
                self.catalog.tables.insert((def.schema, def.name.clone()), def.clone());
            }
            self.tables.insert(*id, TableSnapshot::new(def.clone(), Index(0)));
        }
        let catalog = &self.catalog;
        let whole = |v: &Arc<ViewDef>| Some(((v.schema, v.name.clone()), Arc::new(catalog.whole_view(v)?)));
        let views = catalog.views.values().filter_map(whole).collect::<Vec<_>>();
        let types = catalog.types.values().filter_map(|t| catalog.whole_type(t)).collect::<Vec<_>>();
        self.catalog.views.extend(views);
        self.catalog.types.extend(types.into_iter().map(|t| ((t.schema, t.name.clone()), Arc::new(t))));
    }

    fn layout(&mut self, id: TableId, version: u32) -> Result<Arc<Layout>> {
        if let Some(known) = self.layouts.get(&(id, version)) {
            return Ok(known.clone());
        }
        let def = self.versions.get(&id).and_then(|v| v.get(&version));
        let layout =
            Arc::new(Layout::new(def.ok_or_else(|| damaged("the catalog: it lacks a version of a table and"))?));
        self.layouts.insert((id, version), layout.clone());
        Ok(layout)
    }

    fn into_snapshot(
        mut self,
        group: GroupId,
        tenant: TenantId,
        index: Index,
        deleter: Option<&Deleter>,
    ) -> TenantSnapshot {
        for (id, table) in &mut self.tables {
            table.parts = self.parts.remove(id).unwrap_or_default().into_values().collect();
        }
        let tables = self.tables.into_iter().map(|(id, t)| (id, Arc::new(t))).collect();
        let snapshot = TenantSnapshot {
            tables,
            index,
            catalog: Arc::new(self.catalog),
            sequences: Arc::new(self.sequences),
            jobs: self.jobs.into_iter().map(|(object, job)| (object, Arc::new(job))).collect(),
            records: self.records,
            transit: self.transit,
            ..TenantSnapshot::empty(group, tenant)
        };
        let archive = self.archive.map(|message| Archive::load(message, self.waiting_parts, &snapshot, deleter));
        TenantSnapshot { archive: archive.map(Arc::new), ..snapshot }
    }
}

fn load_meta(meta: &mut MetaCatalog, kind: Kind, v: &[u8]) -> Result<()> {
    match kind {
        Kind::Header => {
            let header: HeaderMessage = decode(v, "the meta catalog")?;
            (meta.version, meta.next_oid, meta.boots) = (header.version, header.next_oid, header.boots);
        }
        Kind::Cluster => meta.cluster = decode::<ClusterMessage>(v, "the list of nodes")?.try_into()?,
        Kind::Role => {
            let role = crate::catalog::RoleDef::from(decode::<RoleMessage>(v, "a role")?);
            meta.roles.insert(role.name.clone(), Arc::new(role));
        }
        Kind::Tenant => {
            let tenant = crate::catalog::TenantDef::from(decode::<TenantMessage>(v, "a tenant")?);
            meta.tenants.insert(tenant.name.clone(), Arc::new(tenant));
        }
        Kind::AuditEvent => {
            let OutboxMessage { number, event } = decode(v, "an audit event")?;
            meta.audit_outbox.insert(number, Arc::new(event));
        }
        Kind::Definition => meta.definitions.insert(decode::<DefinitionMessage>(v, "a definition")?.into()),
        Kind::Schema | Kind::Table | Kind::View | Kind::Type | Kind::Sequence | Kind::Object | Kind::Access => {
            return Err(damaged("the meta catalog"));
        }
    }
    Ok(())
}

type TableKey<'a> = ((GroupId, TenantId), TableId, &'a [u8]);

fn table_key(k: &[u8]) -> Result<TableKey<'_>> {
    let parsed =
        key::split(k).and_then(|(g, t, rest)| key::split_u32(rest).map(|(id, rest)| ((g, t), TableId(id), rest)));
    parsed.ok_or_else(|| damaged("a key of a table"))
}
