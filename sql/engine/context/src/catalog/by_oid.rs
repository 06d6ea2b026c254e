//! What has an OID, by it. The catalog is kept by names, and functions that are asked of each row of `pg_class` cannot look
//! through all of it each time: the first statement that asks makes this.

use std::any::Any;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use sightline_storage::catalog::{CheckDef, ForeignKeyDef, IndexDef, SequenceDef, TableDef, TypeDef, ViewDef};
use sightline_types::ids::{IndexId, SchemaId, TableId};

use super::objects::{self, Object};
use crate::query::QueryContext;

/// The catalog of a statement by OIDs.
#[derive(Debug, Default)]
pub struct ByOid {
    objects: OnceLock<Arc<Objects>>,
    /// The first schema that the statement looks for relations in, behind `pg_catalog`.
    pub first_schema: OnceLock<Option<u32>>,
    /// What features cache for the statement, one value of each type.
    extensions: Mutex<Vec<Arc<dyn Any + Send + Sync>>>,
}

impl ByOid {
    /// The statement's value of type `T`, created on first use.
    pub fn extension<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let mut extensions = self.extensions.lock();
        extensions.iter().find_map(|value| value.clone().downcast().ok()).unwrap_or_else(|| {
            let created = Arc::new(T::default());
            extensions.push(created.clone());
            created
        })
    }
}

/// What all statements over one catalog share.
#[derive(Debug, Default)]
pub(crate) struct Objects {
    relations: OnceLock<Relations>,
    object_views: OnceLock<Vec<Arc<ViewDef>>>,
    constraints: OnceLock<HashMap<u32, Place>>,
}

#[derive(Debug, Default)]
struct Relations {
    by_oid: HashMap<u32, Held>,
    /// Indexes by schema and name.
    indexes: HashMap<(SchemaId, String), (Arc<TableDef>, IndexId)>,
    /// The tables that foreign keys of others refer to.
    referred: HashSet<TableId>,
}

#[derive(Debug)]
enum Held {
    Table(Arc<TableDef>),
    View(Arc<ViewDef>),
    /// One of the table's indexes.
    Index(Arc<TableDef>, usize),
    Sequence(Arc<SequenceDef>),
}

/// Where a constraint is in what it belongs to.
#[derive(Debug)]
enum Place {
    Check(Arc<TableDef>, usize),
    Domain(Arc<TypeDef>, usize),
    Key(Arc<TableDef>, usize),
    Foreign(Arc<TableDef>, usize),
}

/// A constraint with what it belongs to.
pub enum Constraint<'a> {
    Check(&'a TableDef, &'a CheckDef),
    Domain(&'a TypeDef, &'a CheckDef),
    Key(&'a TableDef, &'a IndexDef),
    Foreign(&'a TableDef, &'a ForeignKeyDef),
}

/// A relation of the tenant.
pub fn relation(ctx: &QueryContext, oid: u32) -> Option<Object<'_>> {
    Some(match relations(ctx).by_oid.get(&oid)? {
        Held::Table(table) => Object::Table(table),
        Held::View(view) => Object::View(view),
        Held::Index(table, at) => Object::Index(table, table.indexes.get(*at)?),
        Held::Sequence(sequence) => Object::Sequence(sequence),
    })
}

/// The index of a schema with this name, and its table.
pub(crate) fn index_named(ctx: &QueryContext, schema: SchemaId, name: &str) -> Option<(Arc<TableDef>, IndexId)> {
    relations(ctx).indexes.get(&(schema, name.to_string())).cloned()
}

/// Whether a foreign key of another table refers to this one.
pub fn is_referred(ctx: &QueryContext, table: TableId) -> bool {
    relations(ctx).referred.contains(&table)
}

/// A constraint of a table or of a domain.
pub fn constraint(ctx: &QueryContext, oid: u32) -> Option<Constraint<'_>> {
    Some(match shared(ctx).constraints.get_or_init(|| constraints(ctx)).get(&oid)? {
        Place::Check(table, at) => Constraint::Check(table, table.checks.get(*at)?),
        Place::Domain(def, at) => Constraint::Domain(def, objects::conditions(def).get(*at)?),
        Place::Key(table, at) => Constraint::Key(table, table.indexes.get(*at)?),
        Place::Foreign(table, at) => Constraint::Foreign(table, table.foreign_keys.get(*at)?),
    })
}

/// The charts, alerts and schedules of the tenant as views.
pub fn object_views(ctx: &QueryContext) -> &[Arc<ViewDef>] {
    let all = ctx.snapshot.catalog.objects.values();
    shared(ctx)
        .object_views
        .get_or_init(|| all.filter_map(|def| super::object_view::of(&ctx.snapshot.catalog, def)).collect())
}

fn shared(ctx: &QueryContext) -> &Objects {
    ctx.by_oid.objects.get_or_init(|| ctx.database.catalog_rows.objects(&ctx.snapshot.catalog))
}

fn relations(ctx: &QueryContext) -> &Relations {
    shared(ctx).relations.get_or_init(|| {
        let mut found = Relations::default();
        for table in objects::tables(ctx) {
            found.by_oid.insert(table.id.0, Held::Table(table.clone()));
            for (at, index) in table.indexes.iter().enumerate() {
                found.by_oid.insert(index.id.0, Held::Index(table.clone(), at));
                found.indexes.insert((table.schema, index.name.clone()), (table.clone(), index.id));
            }
            let others = table.foreign_keys.iter().map(|key| key.references).filter(|id| *id != table.id);
            found.referred.extend(others);
        }
        found.by_oid.extend(objects::views(ctx).map(|view| (view.id.0, Held::View(view.clone()))));
        found.by_oid.extend(objects::sequences(ctx).map(|s| (s.id.0, Held::Sequence(s.clone()))));
        found
    })
}

fn constraints(ctx: &QueryContext) -> HashMap<u32, Place> {
    let mut found = HashMap::new();
    for table in objects::tables(ctx) {
        for (at, check) in table.checks.iter().enumerate() {
            found.insert(objects::check_oid(table.id.0, check), Place::Check(table.clone(), at));
        }
        for (at, index) in table.indexes.iter().enumerate().filter(|(_, i)| i.constraint.is_some()) {
            found.insert(objects::key_oid(table, index), Place::Key(table.clone(), at));
        }
        for (at, key) in table.foreign_keys.iter().enumerate() {
            found.insert(objects::foreign_key_oid(table, key), Place::Foreign(table.clone(), at));
        }
    }
    for def in ctx.snapshot.catalog.types.values() {
        for (at, check) in objects::conditions(def).iter().enumerate() {
            found.insert(objects::check_oid(def.id.0, check), Place::Domain(def.clone(), at));
        }
    }
    found
}
