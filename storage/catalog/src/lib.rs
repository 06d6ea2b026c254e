//! The catalog: definitions only, as immutable values behind an `Arc`, and the form in which they are stored.
//!
//! [`MetaCatalog`] is the meta group's: tenants, operator roles and the nodes of the [`cluster`]. [`TenantCatalog`] is one tenant's:
//! schemas, tables, views, sequences, types, roles, and what was granted of them.
//!
//! 1. A statement builds a definition, such as a [`TableDef`], and proposes it. In a cluster its feature [`level`] must be reached.
//! 2. [`format`](mod@format) turns it into a message, for the log and for the hot store.
//! 3. Apply, in `storage`, checks it and publishes a changed copy of the catalog. Nothing else changes a catalog, and a reader
//!    keeps the one that it started with.
//!
//! Nothing here does I/O or parses SQL. Rows and the state of jobs are in `storage`.

pub mod access;
pub mod audit;
pub mod cluster;
pub mod definition;
pub mod format;
pub mod index;
pub mod level;
pub mod object;
pub mod role;
pub mod schema;
pub mod sequence;
pub mod table;
pub mod tenant;
pub mod trigger;
pub mod user_type;
pub mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::OrdMap;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{
    HIDDEN_SCHEMA, IndexId, ObjectId, RoleId, SchemaId, SequenceId, TableId, TenantId, TypeId, ViewId,
};

pub use access::{Access, AccessDef};
pub use definition::{Definition, Definitions};
pub use index::{ForeignKeyAction, ForeignKeyDef, IndexColumn, IndexDef, IndexKey, KeyConstraint};
pub use object::{CatchUp, JobOptions, ObjectDef, ObjectKind, Overlap, Paused};
pub use role::RoleDef;
pub use schema::SchemaDef;
pub use sequence::{SequenceDef, SequenceOwner, SequenceState};
pub use table::{CheckDef, ColumnDef, History, Identity, PartitionExpr, TableDef, TableKind};
pub use tenant::TenantDef;
pub use trigger::{Every, Required, Span, Trigger};
pub use user_type::{DomainDef, TypeBody, TypeDef};
pub use view::ViewDef;

/// The purpose of the hidden table with an entity's consent log.
pub const CONSENTS: &str = "consents";

/// What the meta group holds.
#[derive(Clone, Debug, Default)]
pub struct MetaCatalog {
    /// All tenants by name.
    pub tenants: BTreeMap<String, Arc<TenantDef>>,
    /// Operator roles by name: they may enter every tenant. One of them is the superuser `sightline`.
    pub roles: BTreeMap<String, Arc<RoleDef>>,
    /// The next OID to give to a tenant or an operator role.
    pub next_oid: u32,
    /// How often this data directory was opened. It stands still in a cluster, where terms take its place.
    pub boots: u64,
    /// Raised by each change of tenants or operator roles. It stays 0 on a node without peers.
    pub version: u64,
    pub cluster: cluster::ClusterDef,
    /// What features define for the whole server.
    pub definitions: Definitions,
    /// The audit events of recent changes, by consecutive numbers. The default tenant's home copies them to its log.
    pub audit_outbox: OrdMap<u32, Arc<audit::AuditEvent>>,
}

impl MetaCatalog {
    /// Whether every node can apply what needs this feature level.
    pub fn supports(&self, level: u32) -> bool {
        self.cluster.nodes.is_empty() || self.cluster.level >= level
    }

    /// # Errors
    /// 55000 unless the cluster [`supports`](MetaCatalog::supports) the level.
    pub fn require_level(&self, level: u32) -> Result<()> {
        if self.supports(level) {
            return Ok(());
        }
        let message = format!("this needs feature level {level}, which not every node of the cluster supports");
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .hint("Upgrade all nodes; sys.nodes shows their levels."))
    }

    /// The tenant with this id.
    pub fn tenant(&self, id: TenantId) -> Option<&Arc<TenantDef>> {
        self.tenants.values().find(|t| t.id == id)
    }
}

/// What one tenant's catalog holds. Relations (tables, views, sequences, and the indexes of
/// tables) of a schema share one name space.
#[derive(Clone, Debug, Default)]
pub struct TenantCatalog {
    /// Raised by each change of this catalog; caches of plans are keyed by it.
    pub version: u64,
    /// Schemas by name; `public` exists from the start, system schemas are not listed.
    pub schemas: BTreeMap<String, Arc<SchemaDef>>,
    /// Tables by schema and name.
    pub tables: BTreeMap<(SchemaId, String), Arc<TableDef>>,
    /// Views by schema and name.
    pub views: BTreeMap<(SchemaId, String), Arc<ViewDef>>,
    /// Sequences by schema and name.
    pub sequences: BTreeMap<(SchemaId, String), Arc<SequenceDef>>,
    /// Types by schema and name.
    pub types: BTreeMap<(SchemaId, String), Arc<TypeDef>>,
    /// Schedules, alerts, segments and their kin.
    pub objects: OrdMap<ObjectId, Arc<ObjectDef>>,
    /// The tenant's own roles by name.
    pub roles: BTreeMap<String, Arc<RoleDef>>,
    /// What was granted.
    pub access: Arc<Access>,
    /// What features define for this tenant.
    pub definitions: Definitions,
    /// The next OID to give out.
    pub next_oid: u32,
}

impl TenantCatalog {
    /// The table with this id.
    pub fn table(&self, id: TableId) -> Option<&Arc<TableDef>> {
        self.tables.values().find(|t| t.id == id)
    }

    /// The index with this id, and its table.
    pub fn index(&self, id: IndexId) -> Option<(&Arc<TableDef>, &IndexDef)> {
        self.tables.values().find_map(|t| Some((t, t.indexes.iter().find(|i| i.id == id)?)))
    }

    /// The index of the schema with this name, and its table.
    pub fn index_named(&self, schema: SchemaId, name: &str) -> Option<(&Arc<TableDef>, &IndexDef)> {
        self.tables_of(schema).find_map(|t| Some((t, t.index(name)?)))
    }

    /// The tables of the schema.
    pub fn tables_of(&self, schema: SchemaId) -> impl Iterator<Item = &Arc<TableDef>> {
        let tables = self.tables.range((schema, String::new())..);
        tables.take_while(move |((s, _), _)| *s == schema).map(|(_, t)| t)
    }

    /// The foreign keys of other tables that refer to this one.
    pub fn referring(&self, id: TableId) -> impl Iterator<Item = (&Arc<TableDef>, &ForeignKeyDef)> {
        let others = self.tables.values().filter(move |t| t.id != id);
        others.flat_map(move |t| t.foreign_keys.iter().filter(move |f| f.references == id).map(move |f| (t, f)))
    }

    /// The view with this id.
    pub fn view(&self, id: ViewId) -> Option<&Arc<ViewDef>> {
        self.views.values().find(|v| v.id == id)
    }

    /// Whether the view was made by CREATE METRICS.
    pub fn is_metrics(&self, view: ViewId) -> bool {
        self.definitions.get(definition::METRICS_KIND, view.0, "").is_some()
    }

    /// Whether a relation of the schema has the name.
    pub fn has_relation(&self, schema: SchemaId, name: &str) -> bool {
        let key = (schema, name.to_string());
        self.tables.contains_key(&key)
            || self.views.contains_key(&key)
            || self.sequences.contains_key(&key)
            || self.index_named(schema, name).is_some()
    }

    /// The sequence with this id.
    pub fn sequence(&self, id: SequenceId) -> Option<&Arc<SequenceDef>> {
        self.sequences.values().find(|s| s.id == id)
    }

    /// The type with this id.
    pub fn user_type(&self, id: TypeId) -> Option<&Arc<TypeDef>> {
        self.types.values().find(|t| t.id == id)
    }

    /// The object with this id.
    pub fn object(&self, id: ObjectId) -> Option<&Arc<ObjectDef>> {
        self.objects.get(&id)
    }

    /// The objects of a kind with this name: one at most, but for templates.
    pub fn objects_named(&self, kind: ObjectKind, schema: SchemaId, name: &str) -> Vec<&Arc<ObjectDef>> {
        self.objects.values().filter(|o| o.kind == kind && o.schema == schema && o.name == name).collect()
    }

    /// The objects that need this relation or object.
    pub fn needing(&self, oid: u32) -> impl Iterator<Item = &Arc<ObjectDef>> {
        self.objects.values().filter(move |o| o.id.0 != oid && o.depends_on().any(|on| on == oid))
    }

    /// The tables whose commits make an object due, those behind views included; none if commits do not.
    pub fn watched_by(&self, def: &ObjectDef) -> Vec<TableId> {
        let mut left = match &def.trigger {
            _ if def.is_follower() => return Vec::new(),
            Trigger::Change { of, every: _ } => if of.is_empty() { &def.reads } else { of }.clone(),
            // Such an object follows what its parents publish, not their runs.
            Trigger::After { parents, on: _ } if def.kind.is_refreshed() => parents.iter().map(|p| p.0).collect(),
            _ => return Vec::new(),
        };
        let (mut seen, mut tables) = (BTreeSet::new(), Vec::new());
        while let Some(oid) = left.pop() {
            match self.view(ViewId(oid)) {
                _ if !seen.insert(oid) => {}
                Some(view) => left.extend(&view.depends_on),
                None => tables.push(
                    self.model_table(ObjectId(oid))
                        .or_else(|| self.consent_table(ObjectId(oid)))
                        .map_or(self.find_root(TableId(oid)), |table| table.id),
                ),
            }
        }
        tables
    }

    /// The hidden table with the parameters of a model; none for any other OID.
    pub fn model_table(&self, id: ObjectId) -> Option<&Arc<TableDef>> {
        let model = self.object(id).filter(|def| def.kind == ObjectKind::Model)?;
        self.hidden_table(&model.hidden_name(model.kind.noun()))
    }

    /// The hidden table with the consent log of an entity, once it has one.
    fn consent_table(&self, id: ObjectId) -> Option<&Arc<TableDef>> {
        let entity = self.object(id).filter(|def| def.kind == ObjectKind::Entity)?;
        self.hidden_table(&entity.hidden_name(CONSENTS))
    }

    /// The table of which one is a partition.
    pub fn find_parent(&self, table: TableId) -> Option<TableId> {
        let bound = self.definitions.list_subject(definition::PARTITION_KIND, table.0).next()?;
        bound.name.parse().ok().map(TableId)
    }

    /// The table that stores the rows of one: itself, unless it is a partition.
    pub fn find_root(&self, table: TableId) -> TableId {
        std::iter::successors(Some(table), |table| self.find_parent(*table)).last().unwrap_or(table)
    }

    /// The hidden table of this name.
    pub fn hidden_table(&self, name: &str) -> Option<&Arc<TableDef>> {
        self.tables.get(&(HIDDEN_SCHEMA, name.to_string()))
    }

    /// The schema with this id.
    pub fn schema(&self, id: SchemaId) -> Option<&Arc<SchemaDef>> {
        self.schemas.values().find(|s| s.id == id)
    }

    /// The tenant's role with this id.
    pub fn role(&self, id: RoleId) -> Option<&Arc<RoleDef>> {
        self.roles.values().find(|r| r.id == id)
    }
}
