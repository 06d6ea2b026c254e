//! The run of one command on a tenant: changes are kept beside the state until all operations went well.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use prost::Message;
use roaring::RoaringTreemap;

use super::deleted::DeletedSets;
use super::keys::KeysBefore;
use crate::catalog::access::Grantable;
use crate::catalog::{AccessDef, RoleDef, SchemaDef, SequenceState, TableDef, TenantCatalog, ViewDef};
use crate::command::{Op, Outcome};
use crate::entry::{LogOp, RowsBatch};
use crate::error::{Error, Result, SqlState};
use crate::format::catalog::{RoleMessage, SchemaMessage, TableMessage, ViewMessage};
use crate::format::state::HeaderMessage;
use crate::ids::{
    FIRST_TENANT_OID, HIDDEN_SCHEMA, Index, IndexId, PUBLIC_SCHEMA, RoleId, SchemaId, SequenceId, TableId, ViewId,
};
use crate::jobs::Job;
use crate::kv::key::{self, Kind};
use crate::kv::{Effect, Family};
use crate::parts::{Deleter, Part};
use crate::records::Records;
use crate::rows::Layout;
use crate::snapshot::{TableSnapshot, TenantSnapshot};

/// Why a command changed nothing.
#[derive(Debug)]
pub(crate) enum Reject {
    /// The user's mistake.
    Error(Error),
    /// A race that it lost.
    Outcome(Outcome),
}

impl From<Error> for Reject {
    fn from(e: Error) -> Reject {
        Reject::Error(e)
    }
}

pub(super) fn stale<T>() -> Result<T, Reject> {
    Err(Reject::Outcome(Outcome::Stale))
}

pub(super) fn moved<T>() -> Result<T, Reject> {
    Err(Reject::Outcome(Outcome::Moved))
}

pub(super) fn mistake<T>(code: SqlState, message: impl Into<String>) -> Result<T, Reject> {
    Err(Reject::Error(Error::new(code, message)))
}

/// Rows of one of the entry's batches that are rows of a table now.
#[derive(Clone, Debug)]
pub(crate) struct Piece {
    pub(crate) layout: Arc<Layout>,
    pub(crate) version: u32,
    pub(crate) batch: u32,
    pub(crate) offset: u64,
    pub(crate) rows: u64,
    pub(crate) row_base: u64,
}

impl Piece {
    /// Adds it to others: to the last one, if it goes on where that ends.
    pub(crate) fn join(self, pieces: &mut Vec<Piece>) {
        match pieces.last_mut() {
            Some(last)
                if last.batch == self.batch
                    && last.offset + last.rows == self.offset
                    && last.row_base + last.rows == self.row_base =>
            {
                last.rows += self.rows;
            }
            _ => pieces.push(self),
        }
    }
}

/// One command's changes of a tenant.
pub(crate) struct Stage<'a> {
    pub(super) base: &'a TenantSnapshot,
    pub(super) index: Index,
    catalog: Option<TenantCatalog>,
    /// Changed tables; none if dropped.
    tables: BTreeMap<TableId, Option<TableSnapshot>>,
    /// States of sequences that changed; none if dropped.
    pub(super) sequences: BTreeMap<SequenceId, Option<SequenceState>>,
    /// Runs of objects that changed; none if the object was dropped.
    pub(super) jobs: BTreeMap<u32, Option<Arc<Job>>>,
    /// All records, if one changed.
    pub(super) records: Option<Records>,
    /// Made by this command last: what `TableId(0)` stands for.
    pub(super) made: Option<TableId>,
    pub(super) effects: Vec<Effect>,
    pub(super) removed: Vec<Arc<Part>>,
    pub(super) pieces: Vec<(TableId, Piece)>,
    /// Rows that apply itself has computed, so that the entry has no batch for them.
    pub(super) generated: Vec<(TableId, Piece, RowsBatch)>,
    pub(super) cleared: BTreeSet<TableId>,
    pub(super) deleted: DeletedSets,
    /// Rows to delete that come to the hot tier only at the end of the entry.
    pub(super) own_deleted: BTreeMap<TableId, RoaringTreemap>,
    oids: Vec<u32>,
    /// What is left of the latest [`Op::UseOids`].
    reserved_oids: Option<Range<u32>>,
    pub(super) deleter: Option<Deleter>,
    /// What new keys are held against; none in a transaction's own view, which the commit is not.
    pub(super) keys_before: Option<KeysBefore<'a>>,
    /// Hashes of the keys that the command writes.
    pub(super) keys: Vec<u64>,
}

/// What a command changed.
#[derive(Debug)]
pub(crate) struct Changes {
    catalog: Option<TenantCatalog>,
    pub(crate) tables: BTreeMap<TableId, Option<TableSnapshot>>,
    pub(crate) sequences: BTreeMap<SequenceId, Option<SequenceState>>,
    jobs: BTreeMap<u32, Option<Arc<Job>>>,
    records: Option<Records>,
    pub(crate) effects: Vec<Effect>,
    pub(crate) removed: Vec<Arc<Part>>,
    /// Tables that lost all rows, also those of earlier commands in the entry.
    pub(crate) cleared: BTreeSet<TableId>,
    /// For the hot store.
    pub(crate) deleted: DeletedSets,
    pub(crate) own_deleted: BTreeMap<TableId, RoaringTreemap>,
    pieces: Vec<(TableId, Piece)>,
    generated: Vec<(TableId, Piece, RowsBatch)>,
    pub(crate) oids: Vec<u32>,
    /// Hashes of keys that it wrote.
    pub(crate) keys: Vec<u64>,
}

impl Changes {
    /// Changes the snapshot, except for the rows of the returned pieces, and those of them that are deleted. Generated rows are added
    /// to `batches`.
    pub(crate) fn apply_to(
        mut self,
        snapshot: &mut TenantSnapshot,
        batches: &mut Cow<'_, [RowsBatch]>,
    ) -> BTreeMap<TableId, Vec<Piece>> {
        for (table, piece, rows) in self.generated {
            let batch = u32::try_from(batches.len()).expect("an entry has fewer batches than 2^32");
            batches.to_mut().push(rows);
            self.pieces.push((table, Piece { batch, ..piece }));
        }
        if let Some(catalog) = self.catalog {
            snapshot.catalog = Arc::new(catalog);
        }
        for (id, table) in self.tables {
            match table {
                Some(table) => drop(snapshot.tables.insert(id, Arc::new(table))),
                None => drop(snapshot.tables.remove(&id)),
            }
        }
        if !self.sequences.is_empty() {
            let states = Arc::make_mut(&mut snapshot.sequences);
            for (id, state) in self.sequences {
                match state {
                    Some(state) => drop(states.insert(id, state)),
                    None => drop(states.remove(&id)),
                }
            }
        }
        for (object, job) in self.jobs {
            match job {
                Some(job) => drop(snapshot.jobs.insert(object, job)),
                None => drop(snapshot.jobs.remove(&object)),
            }
        }
        if let Some(records) = self.records {
            snapshot.records = records;
        }
        let mut pieces: BTreeMap<TableId, Vec<Piece>> = BTreeMap::new();
        for (table, piece) in self.pieces {
            piece.join(pieces.entry(table).or_default());
        }
        pieces
    }
}

impl<'a> Stage<'a> {
    pub(crate) fn new(base: &'a TenantSnapshot, index: Index) -> Stage<'a> {
        Stage {
            base,
            index,
            catalog: None,
            tables: BTreeMap::new(),
            sequences: BTreeMap::new(),
            jobs: BTreeMap::new(),
            records: None,
            made: None,
            effects: Vec::new(),
            removed: Vec::new(),
            pieces: Vec::new(),
            generated: Vec::new(),
            cleared: BTreeSet::new(),
            deleted: DeletedSets::new(),
            own_deleted: BTreeMap::new(),
            oids: Vec::new(),
            reserved_oids: None,
            deleter: None,
            keys_before: None,
            keys: Vec::new(),
        }
    }

    /// Parts it adds delete their files once they were removed.
    pub(crate) fn deleting_by(mut self, deleter: Option<Deleter>) -> Stage<'a> {
        self.deleter = deleter;
        self
    }

    /// New keys are held against those that were written before.
    pub(super) fn knowing(mut self, keys: KeysBefore<'a>) -> Stage<'a> {
        self.keys_before = Some(keys);
        self
    }

    /// Runs the operations in order, until one fails.
    pub(crate) fn apply(&mut self, ops: &[LogOp]) -> Result<(), Reject> {
        for op in ops {
            match op {
                LogOp::Append(append) => self.append(append)?,
                LogOp::Other(op) => self.operation(op)?,
            }
        }
        Ok(())
    }

    pub(crate) fn finish(mut self) -> Result<Changes> {
        if let Some(catalog) = &self.catalog {
            let header = HeaderMessage { version: catalog.version, next_oid: catalog.next_oid, boots: 0 };
            self.put(Kind::Header, 0, header.encode_to_vec());
        }
        Ok(Changes {
            catalog: self.catalog,
            tables: self.tables,
            sequences: self.sequences,
            jobs: self.jobs,
            records: self.records,
            effects: self.effects,
            removed: self.removed,
            cleared: self.cleared,
            deleted: self.deleted,
            own_deleted: self.own_deleted,
            pieces: self.pieces,
            generated: self.generated,
            oids: self.oids,
            keys: self.keys,
        })
    }

    fn operation(&mut self, op: &Op) -> Result<(), Reject> {
        match op {
            Op::InitTenant { owner } => self.init(*owner),
            Op::CreateRole(role) => self.create_role(role),
            Op::PutRole(role) => self.put_role(role),
            Op::DropRole(id) => self.drop_role(*id),
            Op::CreateSchema(schema) => self.create_schema(schema),
            Op::PutSchema(schema) => self.put_schema(schema),
            Op::DropSchema(id) => self.drop_schema(*id),
            Op::CreateTable(table) if table.is_internal() => {
                self.create_internal_table(table);
                Ok(())
            }
            Op::Audit(batch) => self.append_audit_events(&batch.events),
            Op::CreateTable(table) => self.create_table(table),
            Op::PutTable(table) => self.put_table(table),
            Op::DropTable(id) => self.drop_table(*id),
            Op::CreateView(view) => self.create_view(view),
            Op::PutView(view) => self.put_view(view),
            Op::DropView(id) => self.drop_view(*id),
            Op::CreateType(def) => self.create_type(def),
            Op::PutType(def) => self.put_type(def),
            Op::DropType(id) => self.drop_type(*id),
            Op::CreateSequence(def) => self.create_sequence(def),
            Op::PutSequence(def) => self.put_sequence(def),
            Op::DropSequence(id) => self.drop_sequence(*id),
            Op::AdvanceSequence { sequence, seen, last, is_called } => {
                self.advance_sequence(*sequence, *seen, *last, *is_called)
            }
            Op::PutAccess(def) => self.put_access(def),
            Op::PutDefinition(definition) => self.put_definition(definition),
            Op::DropDefinition(id) => self.drop_definition(*id),
            Op::SetSequence { sequence, last, is_called } => self.set_sequence(*sequence, *last, *is_called),
            Op::CreateObject(def) => self.create_object(def),
            Op::PutObject(def) => self.put_object(def),
            Op::DropObject(id) => self.drop_object(*id),
            Op::DecideRuns(decision) => self.decide_runs(decision),
            Op::EndRun(end) => self.end_run(end),
            Op::PutRecord(change) => self.put_record(change),
            Op::AddParts { table, version, parts } => self.add_parts(*table, *version, parts),
            Op::Truncate(id) => self.truncate(*id),
            Op::NoNewRows { table, next_row } => self.no_new_rows(*table, *next_row),
            Op::NewKeys { table, since, keys } => self.new_keys(*table, *since, keys.as_deref()),
            Op::GuardKeys(table, guard) => self.guard_keys(*table, *guard),
            Op::SameRows { table, next_row, rows } => self.same_rows(*table, *next_row, *rows),
            Op::Delete { table, rows } => self.delete_rows(*table, rows),
            Op::Publish { table, from, to, add, deleted } => self.publish(*table, (*from, *to), add, deleted),
            Op::Replace { table, remove, add, deleted } => self.replace(*table, remove, add, deleted),
            Op::Append { .. } => Err(Error::internal("rows of a command are not in its entry").into()),
            // The entry applies it after all its commands.
            Op::Archive(_) => Ok(()),
            Op::UseOids { first, count } => {
                self.reserved_oids = Some(*first..first.saturating_add(*count));
                Ok(())
            }
            Op::ResetHistory => {
                self.reset_history();
                Ok(())
            }
            Op::PurgeTenant | Op::LoadTenant(_) | Op::Move(..) => {
                Err(Error::internal("a tenant is purged, loaded or moved by a command of its own").into())
            }
            Op::Boot
            | Op::AlignOid(_)
            | Op::SetTenantGroup(..)
            | Op::TrimAuditOutbox(_)
            | Op::Cluster(_)
            | Op::CreateTenant(_)
            | Op::PutTenant(_)
            | Op::DropTenant(_) => {
                Err(Error::internal("an operation of the meta group was proposed to a tenant").into())
            }
        }
    }

    pub(super) fn catalog(&self) -> &TenantCatalog {
        self.catalog.as_ref().unwrap_or(&self.base.catalog)
    }

    pub(super) fn catalog_mut(&mut self) -> &mut TenantCatalog {
        self.catalog.get_or_insert_with(|| {
            let mut catalog = TenantCatalog::clone(&self.base.catalog);
            catalog.version += 1;
            catalog
        })
    }

    /// The table as the command sees it; `TableId(0)` is the one it made last.
    pub(super) fn table(&self, id: TableId) -> Option<&TableSnapshot> {
        let id = if id == TableId(0) { self.made? } else { id };
        match self.tables.get(&id) {
            Some(changed) => changed.as_ref(),
            None => self.base.tables.get(&id).map(Arc::as_ref),
        }
    }

    /// As [`table`](Stage::table), to change.
    pub(super) fn table_mut(&mut self, id: TableId) -> Option<&mut TableSnapshot> {
        let id = self.table(id)?.def.id;
        let base = self.base;
        let changed = self.tables.entry(id).or_insert_with(|| base.tables.get(&id).map(|t| t.edit()));
        changed.as_mut()
    }

    pub(super) fn set_table(&mut self, id: TableId, table: Option<TableSnapshot>) {
        self.tables.insert(id, table);
    }

    /// The prefix of the table's keys in the families `hot` and `man`.
    pub(super) fn table_key(&self, id: TableId) -> Vec<u8> {
        key::table(self.base.group, self.base.tenant, id)
    }

    pub(super) fn part_key(&self, id: TableId, path: &str) -> Vec<u8> {
        key::part(self.base.group, self.base.tenant, id, path)
    }

    /// Gives out an OID where a new definition has none.
    pub(super) fn oid(&mut self, given: u32) -> Result<u32, Reject> {
        let catalog = self.catalog_mut();
        if given != 0 {
            catalog.next_oid = catalog.next_oid.max(given.saturating_add(1));
            return Ok(given);
        }
        let unused = catalog.next_oid;
        let oid = match &mut self.reserved_oids {
            Some(reserved) => reserved.next().ok_or_else(|| Error::internal("a command has reserved too few OIDs"))?,
            None => unused,
        };
        // A command without a reservation may have taken it.
        if oid < unused && self.is_oid_taken(oid) {
            return stale();
        }
        let Some(next) = oid.checked_add(1) else {
            return mistake(SqlState::PROGRAM_LIMIT_EXCEEDED, "the database has given out all OIDs");
        };
        self.catalog_mut().next_oid = next.max(unused);
        self.oids.push(oid);
        Ok(oid)
    }

    fn is_oid_taken(&self, oid: u32) -> bool {
        let catalog = self.catalog();
        self.has_object(oid)
            || catalog.access.contains_key(&oid)
            || catalog.role(RoleId(oid)).is_some()
            || catalog.index(IndexId(oid)).is_some()
            || catalog.type_by_oid(oid).is_some()
    }

    pub(super) fn put(&mut self, kind: Kind, id: u32, value: Vec<u8>) {
        let key = key::definition(self.base.group, self.base.tenant, kind, id);
        self.effects.push(Effect::Put(Family::Catalog, key, value));
    }

    pub(super) fn delete(&mut self, kind: Kind, id: u32) {
        let key = key::definition(self.base.group, self.base.tenant, kind, id);
        self.effects.push(Effect::Delete(Family::Catalog, key));
    }

    pub(super) fn store_table(&mut self, def: &TableDef) {
        let key = key::table_version(self.base.group, self.base.tenant, def.id, def.version);
        self.effects.push(Effect::Put(Family::Catalog, key, TableMessage::from(def).encode_to_vec()));
    }

    /// Where a sequence stands, as the command sees it.
    pub(super) fn sequence(&self, id: SequenceId) -> Option<SequenceState> {
        match self.sequences.get(&id) {
            Some(changed) => *changed,
            None => self.base.sequences.get(&id).copied(),
        }
    }

    pub(super) fn sequence_key(&self, id: SequenceId) -> Vec<u8> {
        key::sequence_state(self.base.group, self.base.tenant, id)
    }

    /// Forgets everything stored of a table.
    pub(super) fn delete_table(&mut self, id: TableId) {
        let (g, t) = (self.base.group, self.base.tenant);
        let rows = key::table(g, t, id);
        let prefixes = [
            (Family::Catalog, key::definition(g, t, Kind::Table, id.0)),
            (Family::Hot, rows.clone()),
            (Family::Manifest, rows.clone()),
            (Family::Deleted, rows.clone()),
            (Family::History, rows),
        ];
        for (family, prefix) in prefixes {
            let end = key::end_of(&prefix);
            self.effects.push(Effect::DeleteRange(family, prefix, end));
        }
        self.effects.push(Effect::Delete(Family::State, key::table_state(g, t, id)));
    }

    fn init(&mut self, owner: RoleId) -> Result<(), Reject> {
        if self.catalog().version > 0 {
            return Ok(());
        }
        self.catalog_mut().next_oid = FIRST_TENANT_OID;
        let public = SchemaDef {
            id: PUBLIC_SCHEMA,
            name: "public".to_string(),
            owner,
            comment: Some("standard public schema".to_string()),
        };
        self.insert_schema(public);
        Ok(())
    }

    fn create_role(&mut self, role: &RoleDef) -> Result<(), Reject> {
        if self.catalog().roles.contains_key(&role.name) {
            return mistake(SqlState::DUPLICATE_OBJECT, format!("role \"{}\" already exists", role.name));
        }
        let role = RoleDef { id: RoleId(self.oid(role.id.0)?), ..role.clone() };
        self.insert_role(role);
        Ok(())
    }

    fn put_role(&mut self, role: &RoleDef) -> Result<(), Reject> {
        let Some(old) = self.catalog().role(role.id).cloned() else { return stale() };
        if old.name != role.name && self.catalog().roles.contains_key(&role.name) {
            return mistake(SqlState::DUPLICATE_OBJECT, format!("role \"{}\" already exists", role.name));
        }
        self.catalog_mut().roles.remove(&old.name);
        self.insert_role(role.clone());
        Ok(())
    }

    pub(super) fn insert_role(&mut self, role: RoleDef) {
        self.put(Kind::Role, role.id.0, RoleMessage::from(&role).encode_to_vec());
        self.catalog_mut().roles.insert(role.name.clone(), Arc::new(role));
    }

    fn drop_role(&mut self, id: RoleId) -> Result<(), Reject> {
        let Some(role) = self.catalog().role(id).cloned() else { return stale() };
        let owned = owned_by(self.catalog(), id);
        if !owned.is_empty() {
            let message = format!("role \"{}\" cannot be dropped because some objects depend on it", role.name);
            let e = Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).detail(owned.join("\n"));
            return Err(e.into());
        }
        self.catalog_mut().roles.remove(&role.name);
        self.delete(Kind::Role, id.0);
        self.leave_role(id);
        self.remove_attached(id.0);
        Ok(())
    }

    fn create_schema(&mut self, schema: &SchemaDef) -> Result<(), Reject> {
        if self.catalog().schemas.contains_key(&schema.name) {
            return mistake(SqlState::DUPLICATE_SCHEMA, format!("schema \"{}\" already exists", schema.name));
        }
        let schema = SchemaDef { id: SchemaId(self.oid(schema.id.0)?), ..schema.clone() };
        self.access_of_new(schema.id.0, schema.owner, None, Grantable::Schema);
        self.insert_schema(schema);
        Ok(())
    }

    fn put_schema(&mut self, schema: &SchemaDef) -> Result<(), Reject> {
        let Some(old) = self.catalog().schema(schema.id).cloned() else { return stale() };
        if old.name != schema.name && self.catalog().schemas.contains_key(&schema.name) {
            return mistake(SqlState::DUPLICATE_SCHEMA, format!("schema \"{}\" already exists", schema.name));
        }
        self.catalog_mut().schemas.remove(&old.name);
        self.access_moves(schema.id.0, old.owner, schema.owner);
        self.insert_schema(schema.clone());
        self.retype();
        Ok(())
    }

    fn insert_schema(&mut self, schema: SchemaDef) {
        self.put(Kind::Schema, schema.id.0, SchemaMessage::from(&schema).encode_to_vec());
        self.catalog_mut().schemas.insert(schema.name.clone(), Arc::new(schema));
    }

    fn drop_schema(&mut self, id: SchemaId) -> Result<(), Reject> {
        let Some(schema) = self.catalog().schema(id).cloned() else { return stale() };
        let catalog = self.catalog();
        let tables = catalog.tables.values().filter(|t| t.schema == id).map(|t| ("table", &t.name));
        let views = catalog.views.values().filter(|v| v.schema == id).map(|v| ("view", &v.name));
        let types = catalog.types.values().filter(|t| t.schema == id).map(|t| ("type", &t.name));
        let sequences = catalog.sequences.values().filter(|s| s.schema == id).map(|s| ("sequence", &s.name));
        let objects = catalog.objects.values().filter(|o| o.schema == id && !o.kind.is_relation());
        let objects = objects.map(|o| (o.kind.noun(), &o.name));
        let inside = tables
            .chain(objects)
            .chain(views)
            .chain(sequences)
            .chain(types)
            .map(|(kind, name)| format!("{kind} {}.{name} depends on schema {}", schema.name, schema.name));
        let inside = inside.collect::<Vec<_>>();
        if !inside.is_empty() {
            return Err(depends(&format!("schema {}", schema.name), &inside));
        }
        self.catalog_mut().schemas.remove(&schema.name);
        self.delete(Kind::Schema, id.0);
        self.access_of_schema(id);
        Ok(())
    }

    fn create_view(&mut self, view: &ViewDef) -> Result<(), Reject> {
        self.check_relation_name(view.schema, &view.name)?;
        self.check_dependencies(view)?;
        let view = ViewDef { id: ViewId(self.oid(view.id.0)?), ..self.whole_view(view)? };
        self.access_of_new(view.id.0, view.owner, Some(view.schema), Grantable::Table);
        self.insert_view(view);
        Ok(())
    }

    fn put_view(&mut self, view: &ViewDef) -> Result<(), Reject> {
        let Some(old) = self.catalog().view(view.id).cloned() else { return stale() };
        if (old.schema, &old.name) != (view.schema, &view.name) {
            self.check_relation_name(view.schema, &view.name)?;
        }
        self.check_dependencies(view)?;
        self.catalog_mut().views.remove(&(old.schema, old.name.clone()));
        let view = self.whole_view(view)?;
        self.access_moves(view.id.0, old.owner, view.owner);
        self.insert_view(view);
        Ok(())
    }

    fn insert_view(&mut self, view: ViewDef) {
        self.put(Kind::View, view.id.0, ViewMessage::from(&view).encode_to_vec());
        self.catalog_mut().views.insert((view.schema, view.name.clone()), Arc::new(view));
    }

    fn drop_view(&mut self, id: ViewId) -> Result<(), Reject> {
        let Some(view) = self.catalog().view(id).cloned() else { return stale() };
        self.check_no_dependents(id.0, &format!("view {}", view.name))?;
        self.catalog_mut().views.remove(&(view.schema, view.name.clone()));
        self.delete(Kind::View, id.0);
        self.remove_attached(id.0);
        Ok(())
    }

    /// What the view reads is still there.
    fn check_dependencies(&self, view: &ViewDef) -> Result<(), Reject> {
        // Relations of the system catalog have lower numbers and cannot go.
        let gone = |oid: &u32| *oid >= FIRST_TENANT_OID && !self.has_object(*oid);
        if view.depends_on.iter().any(gone) { stale() } else { Ok(()) }
    }

    /// No view and no object needs it.
    pub(super) fn check_no_dependents(&self, oid: u32, name: &str) -> Result<(), Reject> {
        let views = self.catalog().views.values().filter(|v| v.depends_on.contains(&oid) && v.id.0 != oid);
        let views = views.map(|v| format!("view {} depends on {name}", v.name));
        let objects = self.catalog().needing(oid).map(|o| format!("{} {} depends on {name}", o.kind.noun(), o.name));
        let all = views.chain(objects).collect::<Vec<_>>();
        if all.is_empty() { Ok(()) } else { Err(depends(name, &all)) }
    }

    /// The schema is there and no relation in it has the name.
    pub(super) fn check_relation_name(&self, schema: SchemaId, name: &str) -> Result<(), Reject> {
        let catalog = self.catalog();
        if schema != HIDDEN_SCHEMA && catalog.schema(schema).is_none() {
            return stale();
        }
        if self.is_taken(schema, name, TableId(0)) {
            return mistake(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists"));
        }
        Ok(())
    }
}

pub(super) fn depends(name: &str, dependents: &[String]) -> Reject {
    let message = format!("cannot drop {name} because other objects depend on it");
    Reject::Error(
        Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
            .detail(dependents.join("\n"))
            .hint("Use DROP ... CASCADE to drop the dependent objects too."),
    )
}

fn owned_by(catalog: &TenantCatalog, role: RoleId) -> Vec<String> {
    let schemas = catalog.schemas.values().filter(|s| s.owner == role).map(|s| format!("owner of schema {}", s.name));
    let tables = catalog.tables.values().filter(|t| t.owner == role).map(|t| format!("owner of table {}", t.name));
    let views = catalog.views.values().filter(|v| v.owner == role).map(|v| format!("owner of view {}", v.name));
    let types = catalog.types.values().filter(|t| t.owner == role).map(|t| format!("owner of type {}", t.name));
    let sequences = catalog.sequences.values().filter(|s| s.owner == role);
    let sequences = sequences.map(|s| format!("owner of sequence {}", s.name));
    let objects = catalog.objects.values().filter(|o| o.owner == role && !o.kind.is_relation());
    let objects = objects.map(|o| format!("owner of {} {}", o.kind.noun(), o.name));
    let has = |def: &&Arc<AccessDef>| def.lists().any(|acl| acl.names(role));
    let said = |def: &&Arc<AccessDef>| def.default_for.is_some_and(|d| d.owner == role);
    let granted = catalog.access.values().filter(|def| has(def) || said(def));
    let granted = granted.map(|def| format!("privileges for the object with OID {}", def.object));
    schemas.chain(tables).chain(views).chain(sequences).chain(types).chain(objects).chain(granted).collect()
}
