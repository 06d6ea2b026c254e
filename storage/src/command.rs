//! Every change of durable state, as one enum. A command is deterministic: no clock, no randomness, positions resolved
//! against a snapshot at `base` before it is proposed.

use crate::audit::AuditBatch;
use crate::cluster::{
    ANALYSIS_LEVEL, API_LEVEL, CONCURRENT_DDL_LEVEL, CONSOLE_LEVEL, CONSTRAINTS_LEVEL, ClusterChange,
    DEFINITIONS_LEVEL, DELIVERIES_LEVEL, ENCRYPTION_LEVEL, ERASURE_LEVEL, LEVEL, MOVES_LEVEL, OUTPUTS_LEVEL,
    PRIVACY_LEVEL, Premise, SAFEGUARDS_LEVEL, SHREDDING_LEVEL, SOURCES_LEVEL, Tenure,
};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use arrow::array::RecordBatch;
use bytes::Bytes;
use sightline_types::extension::ExtensionType;

use crate::backup::ArchiveChange;
use crate::catalog::{
    AccessDef, CheckDef, Definition, ObjectDef, ObjectKind, RoleDef, SchemaDef, SequenceDef, TableDef, TenantDef,
    TypeBody, TypeDef, ViewDef,
};
use crate::ids::{GroupId, Index, ObjectId, RoleId, SchemaId, SequenceId, TableId, TenantId, TypeId, ViewId};
use crate::jobs::{Decision, RunEnd};
use crate::moves::MoveStep;
use crate::records::{RecordChange, RecordKind};
use crate::table::{Deletes, PartDeletes, PartMeta};

/// Internal tables from this OID on need [`API_LEVEL`].
const FIRST_API_TABLE: TableId = TableId(15300);

/// Internal tables from this OID on need [`ANALYSIS_LEVEL`].
const FIRST_ANALYSIS_TABLE: TableId = TableId(15400);

/// Internal tables from this OID on need [`CONSOLE_LEVEL`].
const FIRST_CONSOLE_TABLE: TableId = TableId(15600);

/// Internal tables from this OID on need [`SOURCES_LEVEL`].
const FIRST_SOURCES_TABLE: TableId = TableId(15800);

/// What is proposed: all of its operations happen, or none.
#[derive(Clone, Debug)]
pub struct Command {
    /// Made by the proposer; a command proposed twice under one id is applied once.
    pub id: u128,
    /// Whose state it changes; none for the meta group.
    pub tenant: Option<TenantId>,
    /// The proposer's clock, microseconds since 1970. Apply makes it monotone.
    pub at: i64,
    /// The snapshot that the operations were resolved against.
    pub base: Index,
    /// If set, the catalog must still have this version, else the outcome is `Stale`: for commands that carry ids or
    /// definitions that were checked against a snapshot, like a transaction with DDL in it.
    pub catalog_version: Option<u64>,
    pub ops: Vec<Op>,
    /// If set, the command commits in this tenure or not at all. It is not stored.
    pub tenure: Option<Tenure>,
    /// If set, the outcome is `Conflict` unless a barrier confirms it promptly. It needs `tenure`, and is not stored.
    pub premise: Option<Premise>,
}

/// One operation. Definitions with id 0 are new: apply gives out the id.
#[derive(Clone, Debug)]
pub enum Op {
    /// Meta group: the data directory was opened.
    Boot,
    /// Meta group: changes the nodes of the cluster.
    Cluster(ClusterChange),
    /// Meta group: a new tenant (42P04 if the name is taken). Its `group` is given out by apply as well.
    CreateTenant(TenantDef),
    /// Meta group: replaces the definition with the same id (42P04 if its new name is taken).
    PutTenant(TenantDef),
    /// Meta group. The proposer sends `PurgeTenant` to the tenant's group afterwards.
    DropTenant(TenantId),
    /// The tenant's group: makes the empty catalog with schema `public`, owned by `owner`.
    InitTenant {
        owner: RoleId,
    },
    /// The tenant's group: forgets the tenant's catalog and rows.
    PurgeTenant,
    /// In the meta group an operator role, in a tenant's group a role of it (42710 if the name is taken).
    CreateRole(RoleDef),
    /// Replaces the role with the same id.
    PutRole(RoleDef),
    DropRole(RoleId),
    CreateSchema(SchemaDef),
    PutSchema(SchemaDef),
    /// The schema must be empty (2BP01).
    DropSchema(SchemaId),
    /// 42P07 if a relation of the schema has the name.
    CreateTable(TableDef),
    /// Replaces the definition with the same id; its `version` must be the stored one plus 1 if columns, constraints
    /// or layout changed, or equal to it if only name, schema, owner or comments did; else `Stale`.
    PutTable(TableDef),
    /// The foreign keys of other tables that refer to it go with it; so they do with the column or index that they refer to.
    DropTable(TableId),
    CreateView(ViewDef),
    /// Replaces the view with the same id.
    PutView(ViewDef),
    DropView(ViewId),
    /// 42P07 if a relation of the schema has the name. It stands at its start.
    CreateSequence(SequenceDef),
    /// Replaces the sequence with the same id; where it stands stays.
    PutSequence(SequenceDef),
    DropSequence(SequenceId),
    /// Numbers were drawn, or are reserved to be. Accepted iff the sequence's state has still the version `seen`,
    /// else `Stale`.
    AdvanceSequence {
        sequence: SequenceId,
        seen: u64,
        last: i64,
        is_called: bool,
    },
    /// Sets where the sequence stands, wherever it stood: setval, RESTART.
    SetSequence {
        sequence: SequenceId,
        last: i64,
        is_called: bool,
    },
    /// 42710 if a type of the schema has the name. Two OIDs are given out, its own and that of its array.
    CreateType(TypeDef),
    /// Replaces the type with the same id. What is held in columns stays as it is: labels keep their numbers.
    PutType(TypeDef),
    /// No column, view or type uses it (2BP01).
    DropType(TypeId),
    /// 42710 if an object of its kind and schema has the name. One that is a relation names the OID of its table.
    CreateObject(ObjectDef),
    /// Replaces the object with the same id; its runs stay.
    PutObject(ObjectDef),
    /// Its runs, records and hidden tables go with it: a run that goes on cannot end any more. Nothing needs it (2BP01). One that is a
    /// relation goes by `DropTable`.
    DropObject(ObjectId),
    /// Which runs an object is to have that runs by itself.
    DecideRuns(Decision),
    /// What became of one of them.
    EndRun(RunEnd),
    /// What an object remembers.
    PutRecord(RecordChange),
    /// What was granted of an object, or is to be of new ones; takes the place of what was said before. One that says nothing
    /// is forgotten.
    PutAccess(AccessDef),
    /// Any group: creates a definition (42710 if its name is taken), or replaces the one with the same id and version (else `Stale`).
    PutDefinition(Definition),
    /// Any group: drops the definition with this OID.
    DropDefinition(u32),
    /// Numbers and hashes the events, and appends them to the tenant's audit log. In the meta group they go to
    /// [`MetaCatalog::audit_outbox`](crate::catalog::MetaCatalog::audit_outbox).
    Audit(AuditBatch),
    /// Meta group: removes the events below this number from the audit outbox, except the newest.
    TrimAuditOutbox(u32),
    /// Starts, advances or stops a cursor of the tenant's archive.
    Archive(ArchiveChange),
    /// Meta group: skips OIDs until the next one would place a tenant in this group.
    AlignOid(GroupId),
    /// Alone in its command: creates a restored tenant's catalog and state, without rows. `Stale` if the tenant exists.
    LoadTenant(Bytes),
    /// Alone in its command: a step of the [move](crate::moves) with this id.
    Move(u32, MoveStep),
    /// Meta group: commits a move, together with the drop of its definition.
    SetTenantGroup(TenantId, GroupId),
    /// Makes the history of all tables begin with this entry.
    ResetHistory,
    /// The next new definitions of the command take these [reserved](crate::engine::Engine::reserve_oids) OIDs. `Stale` if one
    /// is in use.
    UseOids {
        first: u32,
        count: u32,
    },
    /// Rows for the hot tier, in `TableDef::arrow_schema` of `version`. `TableId(0)` is the table that an earlier
    /// operation of the same command made.
    Append {
        table: TableId,
        version: u32,
        rows: RecordBatch,
    },
    /// Parts of a bulk load, already written and synced: the rows become visible.
    AddParts {
        table: TableId,
        version: u32,
        parts: Vec<PartMeta>,
    },
    /// Deletes rows. `Conflict` if one of them is deleted already, `Moved` if one of them is elsewhere by now.
    Delete {
        table: TableId,
        rows: Deletes,
    },
    /// Forgets all rows.
    Truncate(TableId),
    /// Changes nothing: the table has got no row since the snapshot whose [`next_row`](crate::snapshot::TableSnapshot::next_row)
    /// this is, operations of the same command before this one included; else `Stale`. For definitions that were held
    /// against the rows of a snapshot, which rows on their way could break.
    NoNewRows {
        table: TableId,
        next_row: u64,
    },
    /// Changes nothing: the rows that this command brings to the table have keys that nobody wrote after the entry `since`, the
    /// state that they were held against, else `Conflict`; `Stale` if that is longer ago than what is remembered.
    /// `keys` are the hashes that [`KeyHasher`](crate::keys::KeyHasher) makes, for all unique indexes; none stands for any key at
    /// all, and wants [`NoNewRows`](Op::NoNewRows) beside it.
    NewKeys {
        table: TableId,
        since: Index,
        keys: Option<Vec<u64>>,
    },
    /// Changes nothing: the table has just the rows of a snapshot, operations of the same command before this one included;
    /// else `Stale`. For rows that were made of all those of a snapshot and are to take their place.
    SameRows {
        table: TableId,
        next_row: u64,
        rows: u64,
    },
    /// Changes no row. It protects the enforced foreign keys that reference the table.
    GuardKeys(TableId, KeyGuard),
    /// A flush: the hot rows of `(from, to]` are now in these parts. Accepted iff `from` is still where the table is
    /// flushed to, no truncate came between, and so many of the rows are deleted as the flush knows of.
    Publish {
        table: TableId,
        from: Index,
        to: Index,
        add: Vec<PartMeta>,
        /// Where the deleted rows are now.
        deleted: Vec<PartDeletes>,
    },
    /// Maintenance: parts go, and others come with what is to stay of their rows, which may be nothing. Accepted iff all of
    /// them are still listed, else `Stale`, and have as many deleted rows as the proposer knew of, else `Moved`.
    Replace {
        table: TableId,
        /// The paths of parts, and how many rows of each are deleted.
        remove: Vec<(String, u64)>,
        add: Vec<PartMeta>,
        /// Which rows of `add` are deleted, by the entries that did it.
        deleted: Vec<PartDeletes>,
    },
}

/// What a command says about the keys of a referenced table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyGuard {
    /// It removes some.
    Removed,
    /// It relies on the keys as of this entry. `Stale` if one may have been removed since.
    KeptSince(Index),
    /// It deletes rows, and knows the foreign keys to this version of the table. `Stale` if there may be others.
    Version(u32),
}

impl Op {
    fn stores_extension_type(&self, matches: fn(ExtensionType) -> bool) -> bool {
        use crate::catalog::IndexKey;
        match self {
            Op::CreateTable(table) | Op::PutTable(table) => {
                let mut keys = table.indexes.iter().flat_map(|index| &index.columns).map(|column| &column.key);
                table.columns.iter().any(|column| column.ty.contains_extension_where(matches))
                    || keys.any(
                        |key| matches!(key, IndexKey::Expression { ty, .. } if ty.contains_extension_where(matches)),
                    )
            }
            Op::CreateView(view) | Op::PutView(view) => {
                view.columns.iter().any(|(_, ty)| ty.contains_extension_where(matches))
            }
            Op::CreateType(def) | Op::PutType(def) => match &def.body {
                TypeBody::Enum(_) => false,
                TypeBody::Domain(domain) => domain.base.contains_extension_where(matches),
                TypeBody::Composite(fields) => fields.iter().any(|(_, ty)| ty.contains_extension_where(matches)),
            },
            _ => false,
        }
    }

    /// The feature level that a cluster needs for this operation. The clauses of an object may need a higher one, which
    /// its kind checks before it proposes the operation.
    pub fn level(&self) -> u32 {
        match self {
            Op::CreateObject(object) | Op::PutObject(object) => find_kind_level(object.kind),
            Op::AddParts { parts: add, .. } | Op::Publish { add, .. } | Op::Replace { add, .. }
                if add.iter().any(|part| part.is_shredded) =>
            {
                SHREDDING_LEVEL
            }
            Op::CreateTable(table) | Op::PutTable(table) if table.has_collations() => CONSTRAINTS_LEVEL,
            Op::CreateType(def) | Op::PutType(def) if def.collation().is_some() => CONSTRAINTS_LEVEL,
            Op::GuardKeys(..) => CONSTRAINTS_LEVEL,
            Op::CreateTable(table) | Op::PutTable(table) if has_unvalidated(&table.checks) => CONSTRAINTS_LEVEL,
            Op::CreateType(def) | Op::PutType(def) if matches!(&def.body, TypeBody::Domain(domain) if has_unvalidated(&domain.checks)) => {
                CONSTRAINTS_LEVEL
            }
            Op::CreateTable(table) | Op::PutTable(table) if has_checked_keys(table) => CONSTRAINTS_LEVEL,
            _ if self.stores_extension_type(|ty| matches!(ty, ExtensionType::Hstore | ExtensionType::Money)) => {
                CONSTRAINTS_LEVEL
            }
            _ if self.stores_extension_type(|ty| ty == ExtensionType::Tid) => CONCURRENT_DDL_LEVEL,
            Op::CreateTable(table) | Op::PutTable(table) if hashes_extension_type(table) => SAFEGUARDS_LEVEL,
            Op::PutRecord(change) if change.key.kind > RecordKind::PrivacyBudget => ERASURE_LEVEL,
            Op::PutRecord(change) if change.key.kind > RecordKind::Lineage => PRIVACY_LEVEL,
            Op::AddParts { parts: add, .. } | Op::Publish { add, .. } | Op::Replace { add, .. }
                if add.iter().any(|part| part.key.is_some()) =>
            {
                ENCRYPTION_LEVEL
            }
            Op::CreateTable(table) if table.is_internal() && table.id >= FIRST_SOURCES_TABLE => SOURCES_LEVEL,
            Op::PutRecord(change) if change.key.kind > RecordKind::Task => SOURCES_LEVEL,
            Op::CreateTable(table) if table.is_internal() && table.id >= FIRST_CONSOLE_TABLE => CONSOLE_LEVEL,
            _ if self.stores_extension_type(|_| true) => ANALYSIS_LEVEL,
            Op::PutDefinition(definition) => definition.level(),
            Op::CreateTable(table) if table.is_internal() && table.id >= FIRST_ANALYSIS_TABLE => ANALYSIS_LEVEL,
            Op::PutRecord(change) if change.key.kind > RecordKind::Backup => API_LEVEL,
            Op::CreateTable(table) if table.is_internal() && table.id >= FIRST_API_TABLE => API_LEVEL,
            // An image may hold anything that this binary can store.
            Op::LoadTenant(_) | Op::Move(_, MoveStep::Import { .. }) => LEVEL,
            Op::Move(..) | Op::SetTenantGroup(..) => MOVES_LEVEL,
            Op::UseOids { .. } => CONCURRENT_DDL_LEVEL,
            Op::DropDefinition(_) => DEFINITIONS_LEVEL,
            Op::PutRecord(change) if change.key.kind > RecordKind::Notification => DEFINITIONS_LEVEL,
            Op::Audit(_) | Op::TrimAuditOutbox(_) => DEFINITIONS_LEVEL,
            Op::CreateTable(table) if table.is_internal() => DEFINITIONS_LEVEL,
            Op::Archive(_) | Op::AlignOid(_) | Op::ResetHistory => DEFINITIONS_LEVEL,
            _ => 1,
        }
    }
}

fn has_checked_keys(table: &TableDef) -> bool {
    table.foreign_keys.iter().any(|key| key.enforced.is_some()) || table.indexes.iter().any(|index| index.deferrable)
}

fn has_unvalidated(checks: &[CheckDef]) -> bool {
    checks.iter().any(|check| !check.validated)
}

fn hashes_extension_type(table: &TableDef) -> bool {
    table.partition_by.iter().any(|expr| match expr {
        crate::catalog::PartitionExpr::Hash(id, _) => {
            table.column_by_id(*id).is_some_and(|c| c.ty.contains_extension())
        }
        _ => false,
    })
}

/// The feature level of the first nodes that could decode an object of a kind.
fn find_kind_level(kind: ObjectKind) -> u32 {
    use ObjectKind::*;
    match kind {
        Schedule | Alert | Probe | Segment | MaterializedView | Entity => 1,
        Channel | Template | Secret | Chart | Dashboard => 1,
        Endpoint => API_LEVEL,
        Model => ANALYSIS_LEVEL,
        Campaign | Report => CONSOLE_LEVEL,
        Pipeline | Subscription | Expectation => SOURCES_LEVEL,
        Delivery => DELIVERIES_LEVEL,
        Sink => OUTPUTS_LEVEL,
    }
}

/// What apply answered.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    Applied(Applied),
    /// A row to delete is already deleted, or a key to insert was written after `base`.
    Conflict,
    /// A batch or part that it names was replaced.
    Moved,
    /// A newer definition of a table, or of the catalog, than it was made for.
    Stale,
}

/// The effect of a command.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Applied {
    pub index: Index,
    /// The command's time after apply made it monotone.
    pub at: i64,
    /// OIDs given out, in the order of the operations that asked for one.
    pub oids: Vec<u32>,
}

impl Command {
    /// A command for `tenant` with a fresh id.
    pub fn new(tenant: Option<TenantId>, at: i64, base: Index, ops: Vec<Op>) -> Command {
        Command { id: fresh_id(), tenant, at, base, catalog_version: None, ops, tenure: None, premise: None }
    }

    /// Binds the command to the tenure in which its snapshot was read.
    #[must_use]
    pub fn within(self, tenure: Option<&Tenure>) -> Command {
        Command { tenure: tenure.cloned(), ..self }
    }
}

/// An id that no other command has: the process begins at a random number and counts, since random bits for each command would be
/// a call of the system each.
fn fresh_id() -> u128 {
    static FIRST: LazyLock<u128> = LazyLock::new(|| uuid::Uuid::new_v4().as_u128());
    static NEXT: AtomicU64 = AtomicU64::new(0);
    FIRST.wrapping_add(u128::from(NEXT.fetch_add(1, Ordering::Relaxed)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encryption::{MASTER_KIND, ROTATION_KIND};
    use crate::records::RecordKey;

    #[test]
    fn new_kinds_need_the_level_that_introduced_them() {
        let definition = |kind| Op::PutDefinition(Definition::new(kind, 0, "", Bytes::new()));
        let object = |kind| Op::CreateObject(ObjectDef { kind, ..ObjectDef::default() });
        let record =
            |kind| Op::PutRecord(RecordChange { key: RecordKey::first(kind, ObjectId(0)), seen: 0, value: None });
        let table = |oid| Op::CreateTable(TableDef::new_internal(TableId(oid), "internal", [], 0));
        let old = [definition("quota"), object(ObjectKind::Chart), record(RecordKind::Backup), table(15240)];
        let new = [definition("source"), object(ObjectKind::Endpoint), record(RecordKind::Task), table(15300)];
        assert_eq!(old.map(|op| op.level()), [3, 1, 3, 3]);
        assert_eq!(new.map(|op| op.level()), [4; 4]);
        assert_eq!([definition("routine"), object(ObjectKind::Model), table(15400)].map(|op| op.level()), [5; 3]);
        assert_eq!([definition("pack"), object(ObjectKind::Report), table(15600)].map(|op| op.level()), [6; 3]);
        let sources = [definition("foreign table"), object(ObjectKind::Pipeline), table(15800)];
        assert_eq!(sources.map(|op| op.level()), [7; 3]);
        assert_eq!(record(RecordKind::Lineage).level(), 7);
        assert_eq!(record(RecordKind::PrivacyBudget).level(), 9);
        assert_eq!([RecordKind::Erasure, RecordKind::Purge].map(|kind| record(kind).level()), [10; 2]);
        assert_eq!([MASTER_KIND, ROTATION_KIND, "any other"].map(|kind| definition(kind).level()), [8, 8, 9]);
        let mut collated =
            TableDef::new_internal(TableId(0), "t", [("a", sightline_types::sql_type::SqlType::Text)], 0);
        collated.columns[0].collation = Some(950);
        let collations = [definition("collation"), definition("view collations"), Op::PutTable(collated)];
        assert_eq!(collations.map(|op| op.level()), [14; 3]);
    }
}
