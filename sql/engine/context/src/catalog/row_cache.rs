//! Rows of the largest relations of the system, kept for the next statement: a client that describes one table reads `pg_class`
//! ten times over, and its rows change only with the tenant's state.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::{Arc, OnceLock, Weak};

use arrow::array::{Array, AsArray, RecordBatch};
use parking_lot::Mutex;
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::RoleId;

use super::by_oid::Objects;
use super::relation::Relation;
use super::rows::Value;
use crate::protect::privacy::has_privacy_policies;
use crate::query::QueryContext;

/// So many tenants can be browsed at a time.
const TENANTS_MAX: usize = 4;
const ENTRIES_MAX: usize = 10 * TENANTS_MAX;
/// Of all entries together: some ten thousand tables. Their indexes take less than as much again.
const BYTES_MAX: usize = 24 << 20;

/// What a node keeps.
#[derive(Debug, Default)]
pub(crate) struct CatalogRowCache {
    entries: Mutex<VecDeque<Entry>>,
    objects: Mutex<VecDeque<(Weak<TenantCatalog>, Arc<Objects>)>>,
    pub(super) dumps: super::dump::OpenDumps,
}

/// The rows of a relation, and for each column that was searched their numbers in its order.
#[derive(Debug)]
pub struct Indexed {
    pub rows: RecordBatch,
    indexes: Vec<OnceLock<Vec<u32>>>,
}

#[derive(Debug)]
struct Entry {
    key: Key,
    rows: Arc<Indexed>,
}

/// What the rows of a relation hang on.
#[derive(Debug)]
struct Key {
    relation: u32,
    catalog: Weak<TenantCatalog>,
    meta: Weak<MetaCatalog>,
    /// If they tell how large tables are.
    snapshot: Option<Weak<TenantSnapshot>>,
    /// If they differ between sessions: its process id, role and settings.
    session: Option<(i32, RoleId, Arc<str>)>,
}

impl Key {
    /// None for a relation that is not kept.
    fn of(ctx: &QueryContext, relation: &Relation) -> Option<Key> {
        let identify_session = || (ctx.pid, ctx.identity.role, ctx.settings.planning().clone());
        let (snapshot, session) = match relation.name {
            // A privacy policy hides `reltuples` from some roles.
            "pg_class" => (Some(Arc::downgrade(&ctx.snapshot)), has_privacy_policies(ctx).then(identify_session)),
            "pg_type" if ctx.snapshot.catalog.types.is_empty() => (None, None),
            "pg_attrdef" | "pg_type" => (None, Some(identify_session())),
            "pg_attribute" | "pg_collation" | "pg_constraint" | "pg_depend" | "pg_description" | "pg_index" => {
                (None, None)
            }
            _ => return None,
        };
        let (catalog, meta) = (Arc::downgrade(&ctx.snapshot.catalog), Arc::downgrade(&ctx.meta));
        Some(Key { relation: relation.oid, catalog, meta, snapshot, session })
    }

    fn is(&self, other: &Key) -> bool {
        (self.relation, &self.session) == (other.relation, &other.session)
            && self.catalog.ptr_eq(&other.catalog)
            && self.meta.ptr_eq(&other.meta)
            && self.snapshot.as_ref().map(Weak::as_ptr) == other.snapshot.as_ref().map(Weak::as_ptr)
    }

    /// A state that nobody has any more does not come back.
    fn may_come(&self) -> bool {
        self.catalog.strong_count() > 0
            && self.meta.strong_count() > 0
            && self.snapshot.as_ref().is_none_or(|snapshot| snapshot.strong_count() > 0)
    }
}

impl Indexed {
    /// The numbers of the rows that have this value in a column, in their order.
    pub fn find(&self, column: usize, value: &Cell) -> &[u32] {
        let cell = |row: u32| Cell::of(self.rows.column(column).as_ref(), row as usize);
        let index = self.indexes[column].get_or_init(|| {
            let mut rows = (0..).take(self.rows.num_rows()).collect::<Vec<_>>();
            rows.sort_by_cached_key(|row| cell(*row));
            rows
        });
        let from = &index[index.partition_point(|row| cell(*row) < *value)..];
        &from[..from.partition_point(|row| cell(*row) == *value)]
    }
}

impl CatalogRowCache {
    /// The rows of a relation, made if they are not there.
    ///
    /// # Errors
    /// Those of making them.
    pub(crate) fn of(
        &self,
        ctx: &QueryContext,
        relation: &'static Relation,
        make: impl FnOnce() -> Result<RecordBatch>,
    ) -> Result<Arc<Indexed>> {
        let make = || Ok(Arc::new(Indexed { rows: make()?, indexes: vec![OnceLock::new(); relation.columns.len()] }));
        let Some(key) = Key::of(ctx, relation) else { return make() };
        if let Some(entry) = self.entries.lock().iter().find(|entry| entry.key.is(&key)) {
            return Ok(entry.rows.clone());
        }
        let (rows, bytes) = (make()?, |kept: &Indexed| kept.rows.get_array_memory_size());
        if bytes(&rows) <= BYTES_MAX {
            let mut entries = self.entries.lock();
            entries.retain(|entry| entry.key.may_come());
            entries.push_back(Entry { key, rows: rows.clone() });
            while entries.len() > ENTRIES_MAX
                || entries.iter().map(|entry| bytes(&entry.rows)).sum::<usize>() > BYTES_MAX
            {
                entries.pop_front();
            }
        }
        Ok(rows)
    }

    /// Where the objects of a catalog are kept by their OIDs.
    pub(crate) fn objects(&self, catalog: &Arc<TenantCatalog>) -> Arc<Objects> {
        let (mut kept, key) = (self.objects.lock(), Arc::downgrade(catalog));
        if let Some((_, objects)) = kept.iter().find(|(of, _)| of.ptr_eq(&key)) {
            return objects.clone();
        }
        let objects = Arc::new(Objects::default());
        kept.retain(|(of, _)| of.strong_count() > 0);
        kept.push_front((key, objects.clone()));
        kept.truncate(TENANTS_MAX);
        objects
    }
}

/// A value. Two that meet are of one `Kind`, or NULL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cell<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Text(Cow<'a, str>),
}

impl<'a> Cell<'a> {
    /// Of a column that has a `Kind`.
    pub fn of(array: &'a dyn Array, row: usize) -> Cell<'a> {
        match array.as_string_view_opt() {
            Some(texts) if texts.is_valid(row) => Cell::Text(texts.value(row).into()),
            _ => Value::of(array, row).into(),
        }
    }
}

impl From<Value> for Cell<'_> {
    fn from(value: Value) -> Self {
        match value {
            Value::Null => Cell::Null,
            Value::Bool(truth) => Cell::Bool(truth),
            Value::Int(number) => Cell::Int(number),
            Value::Text(text) => Cell::Text(text),
            Value::Float(_) | Value::List(_) => unreachable!("only what has a kind is bound"),
        }
    }
}

impl From<Cell<'_>> for Value {
    fn from(cell: Cell) -> Value {
        match cell {
            Cell::Null => Value::Null,
            Cell::Bool(truth) => truth.into(),
            Cell::Int(number) => number.into(),
            Cell::Text(text) => text.into_owned().into(),
        }
    }
}
