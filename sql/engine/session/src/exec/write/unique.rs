//! Rows that are being written, held against the unique indexes of their table
//! (<https://www.postgresql.org/docs/15/index-unique-checks.html>).
//!
//! 1. The keys of few rows are looked for by their hashes (`KeySearch`). That finds them new, or suspects them.
//! 2. What is suspected, and what cannot be looked for, is asked of our own engine, so that keys are equal where `=` says so:
//!    whether a key comes twice among the new rows, and whether a row that is there already has it.
//! 3. Others may bring the key at the same time: so the command names the hashes of its keys, which nobody may have written
//!    since, and who loses that race runs again (`conflict_queue`). With very many keys it says that no row has
//!    come to the table at all; if some have, it is held against those alone ([`overtaken`]).

pub(crate) mod overtaken;

use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, OnceLock};

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use futures::TryStreamExt;
use sightline_context::masking::{conceal_error, list_hidden};
use sightline_context::protect::policy;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{plain_name, written_name};
use sightline_plan::{plan_query, run as run_plan};
use sightline_storage::catalog::{IndexDef, IndexKey, TableDef};
use sightline_storage::command::Op;
use sightline_storage::keys::{KeyHasher, KeySearch};
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Object, Result, SqlState};
use sightline_types::ids::{ColumnId, IndexId, TableId};

/// The most keys that a command names: half a megabyte.
const KEYS_MAX: u64 = 1 << 16;
/// The most rows whose keys are looked for one by one: for more of them one query is faster.
pub(crate) const LOOKED_FOR_MAX: u64 = 4096;

/// What is known of rows before they are held against unique indexes.
#[derive(Clone, Copy, Default)]
pub(crate) struct Known<'a> {
    /// The columns in which new rows differ from those that they replace, if each replaces one: other keys go on belonging to
    /// whoever has the row.
    pub(crate) changed: Option<&'a [ColumnId]>,
    /// The indexes that they were held against already, in the state that the statement sees.
    pub(crate) held: &'a [IndexId],
    /// The indexes that have no two of them with one key.
    pub(crate) distinct: &'a [IndexId],
    /// Other writers wait for the commit, so it need not list its keys.
    pub(crate) is_exclusive: bool,
    /// Their transaction has ended. Until then, deferrable keys are left to [`integrity`](crate::integrity).
    pub(crate) is_final: bool,
}

/// Refuses rows that break a unique index, and answers the operations with a guard against those who write meanwhile. `ops`
/// are what a statement does to the table: it may delete rows, whose keys are free then.
///
/// # Errors
/// 23505; those of running the queries.
pub(crate) async fn guarded(
    ctx: &Arc<QueryContext>,
    table: &Arc<TableDef>,
    ops: Vec<Op>,
    known: Known<'_>,
) -> Result<Vec<Op>> {
    let writes = |op: &Op| matches!(op, Op::Append { .. } | Op::AddParts { .. });
    let table = &super::route::add_local_keys(ctx, table, &ops)?;
    let indexes = table.unique_indexes().filter(|index| known.changed.is_none_or(|c| may_change(table, index, c)));
    let indexes = indexes.collect::<Vec<_>>();
    if indexes.is_empty() || !ops.iter().any(writes) {
        return Ok(ops);
    }
    let new = New::of(ctx, table, &ops, indexes);
    for index in
        new.indexes.iter().filter(|index| !known.held.contains(&index.id) && (known.is_final || !index.deferrable))
    {
        let (comes_twice, is_there) = new.suspected(index).await?;
        if comes_twice && !known.distinct.contains(&index.id) {
            refuse(new.looking()?, table, index, &twice(table, index)).await?;
        }
        if is_there {
            refuse(new.looking()?, table, index, &there(table, index)).await?;
        }
    }
    let guard = new.guard(known.is_exclusive).await?;
    Ok(guard.into_iter().chain(ops).collect())
}

/// Refuses rows whose keys are there by now: their transaction has lost a race, which may be why.
///
/// # Errors
/// 23505; those of running the queries.
pub(crate) async fn taken(ctx: &Arc<QueryContext>, rows: Vec<Op>) -> Result<()> {
    let mut by_table: BTreeMap<(TableId, u32), Vec<Op>> = BTreeMap::new();
    for op in rows {
        if let Op::Append { table, version, .. } = &op {
            by_table.entry((*table, *version)).or_default().push(op);
        }
    }
    for ((id, version), ops) in by_table {
        let table = ctx.snapshot.tables.get(&id).map(|t| t.def.clone());
        if let Some(table) = table.filter(|t| t.version == version) {
            guarded(ctx, &table, ops, Known { is_final: true, ..Known::default() }).await?;
        }
    }
    Ok(())
}

/// Whether a key may be another one if these columns are, and what is generated of them.
pub(crate) fn may_change(table: &TableDef, index: &IndexDef, changed: &[ColumnId]) -> bool {
    let Some(ids) = index.key_columns().filter(|_| index.predicate.is_none()) else { return true };
    let changes = |id: &ColumnId| changed.contains(id) || table.column_by_id(*id).is_none_or(|c| c.generated.is_some());
    ids.iter().any(changes)
}

/// Rows on their way into a table.
struct New<'a> {
    ctx: &'a Arc<QueryContext>,
    table: &'a Arc<TableDef>,
    ops: &'a [Op],
    /// Those that they are held against.
    indexes: Vec<&'a IndexDef>,
    /// What is there without the rows that the statement deletes, once somebody looks.
    left: OnceLock<Arc<TenantSnapshot>>,
    rows: u64,
    in_parts: bool,
    /// The statement as it sees both, once a query is needed.
    looking: OnceLock<Arc<QueryContext>>,
}

impl<'a> New<'a> {
    fn of(ctx: &'a Arc<QueryContext>, table: &'a Arc<TableDef>, ops: &'a [Op], indexes: Vec<&'a IndexDef>) -> New<'a> {
        let rows = ops.iter().map(|op| match op {
            Op::Append { rows, .. } => rows.num_rows() as u64,
            Op::AddParts { parts, .. } => parts.iter().map(|p| p.rows).sum(),
            _ => 0,
        });
        let in_parts = ops.iter().any(|op| matches!(op, Op::AddParts { .. }));
        let (left, looking) = (OnceLock::new(), OnceLock::new());
        New { ctx, table, ops, indexes, left, rows: rows.sum(), in_parts, looking }
    }

    fn left(&self) -> Result<&Arc<TenantSnapshot>> {
        if let Some(left) = self.left.get() {
            return Ok(left);
        }
        let deletes = self.ops.iter().filter(|op| matches!(op, Op::Delete { .. })).cloned().collect::<Vec<_>>();
        let left = match deletes.is_empty() {
            true => self.ctx.snapshot.clone(),
            false => Arc::new(self.ctx.snapshot.with_ops(&deletes, self.ctx.now_us)?.0),
        };
        Ok(self.left.get_or_init(|| left))
    }

    fn looking(&self) -> Result<&Arc<QueryContext>> {
        if let Some(looking) = self.looking.get() {
            return Ok(looking);
        }
        let (left, new) = (self.left()?.clone(), Arc::new(TableSnapshot::of_written(self.table.clone(), self.ops)?));
        Ok(self.looking.get_or_init(|| Arc::new(self.ctx.with_snapshot(left, Some(new)))))
    }

    fn there(&self) -> Result<&Arc<TableSnapshot>> {
        self.left()?.tables.get(&self.table.id).ok_or_else(|| Error::internal("a table without a snapshot"))
    }

    /// Whether a key may come twice, and whether a row that is there may have one of them: false is certain.
    async fn suspected(&self, index: &IndexDef) -> Result<(bool, bool)> {
        let is_empty = self.there()?.rows() == 0;
        let search = KeySearch::new(self.ctx.identity.tenant, self.table, index);
        let Some(search) = search.filter(|_| !self.in_parts) else {
            return Ok((self.rows > 1, !is_empty));
        };
        let (engine, few) = (&self.ctx.database.engine, self.rows <= LOOKED_FOR_MAX);
        let (mut known, mut twice, mut there) = (HashSet::new(), false, !few && !is_empty);
        for keys in self.keys(index).await? {
            let hashes = search.hashes(&keys)?;
            twice |= self.rows > 1 && hashes.iter().flatten().any(|hash| !known.insert(*hash));
            there = there || (!is_empty && engine.may_have_keys(self.there()?, &search, &keys, &hashes).await?);
        }
        Ok((twice, there))
    }

    /// What keeps others from bringing the same keys meanwhile.
    async fn guard(&self, is_exclusive: bool) -> Result<Vec<Op>> {
        let (table, since) = (self.table.id, self.ctx.snapshot.logged());
        let keys = if is_exclusive { None } else { self.hashes().await? };
        let next_row = self.ctx.snapshot.tables.get(&table).map_or(0, |t| t.next_row());
        let alone = keys.is_none().then_some(Op::NoNewRows { table, next_row });
        Ok([Op::NewKeys { table, since, keys }].into_iter().chain(alone).collect())
    }

    /// The hashes of the keys, of all unique indexes; none if there are too many, or if a key has no hash.
    async fn hashes(&self) -> Result<Option<Vec<u64>>> {
        if self.in_parts || self.rows * self.indexes.len() as u64 > KEYS_MAX {
            return Ok(None);
        }
        let mut hashes = Vec::new();
        for index in &self.indexes {
            let hasher = KeyHasher::new(self.ctx.identity.tenant, self.table, index);
            let Some(hasher) = hasher else { return Ok(None) };
            for keys in self.keys(index).await? {
                hashes.extend(hasher.hashes(&keys)?.into_iter().flatten());
            }
        }
        Ok(Some(hashes))
    }

    /// The columns of the keys, in batches: expressions and conditions take a query.
    async fn keys(&self, index: &IndexDef) -> Result<Vec<Vec<ArrayRef>>> {
        let position = |id: &ColumnId| self.table.columns.iter().position(|c| c.id == *id);
        let positions = index.key_columns().and_then(|ids| ids.iter().map(position).collect::<Option<Vec<_>>>());
        if let Some(positions) = positions.filter(|_| index.predicate.is_none()) {
            let appended = self.ops.iter().filter_map(|op| match op {
                Op::Append { rows, .. } => Some(positions.iter().map(|at| rows.column(*at).clone()).collect()),
                _ => None,
            });
            return Ok(appended.collect());
        }
        let (ctx, relation) = (self.looking()?, ident(&written_name(self.table.id)));
        let planned = plan_query(ctx, &parser::query(&keys(self.table, index, &relation))?, &[])?;
        let conceal = |error| conceal_error(self.ctx, self.table, error);
        let rows = run_plan(ctx, planned, Vec::new()).await.map_err(conceal)?;
        rows.map_ok(|batch| batch.columns().to_vec()).try_collect().await.map_err(conceal)
    }
}

/// Runs a query for keys that must not be.
async fn refuse(ctx: &Arc<QueryContext>, table: &TableDef, index: &IndexDef, sql: &str) -> Result<()> {
    let planned = plan_query(ctx, &parser::query(sql)?, &[])?;
    let conceal = |error| conceal_error(ctx, table, error);
    let mut rows = run_plan(ctx, planned, Vec::new()).await.map_err(conceal)?;
    while let Some(batch) = rows.try_next().await.map_err(conceal)? {
        if batch.num_rows() == 0 {
            continue;
        }
        let value = |column: &ArrayRef| -> Result<String> {
            let text = cast(column, &DataType::Utf8)?;
            let text = text.as_string::<i32>();
            Ok(if text.is_null(0) { "null".to_string() } else { text.value(0).to_string() })
        };
        let values = batch.columns().iter().map(value).collect::<Result<Vec<_>>>()?;
        let schemas = &ctx.snapshot.catalog.schemas;
        let object = Object {
            schema: schemas.values().find(|s| s.id == table.schema).map(|s| s.name.clone()),
            table: Some(table.name.clone()),
            constraint: Some(index.name.clone()),
            ..Object::default()
        };
        let keys = sightline_system::index_keys(ctx, table, index);
        let text = format!("duplicate key value violates unique constraint \"{}\"", index.name);
        let error = Error::new(SqlState::new("23505"), text).object(object);
        if policy::is_active(ctx, table, &ctx.identity) {
            return Err(error);
        }
        // An UPDATE of one column may meet values of others, which who writes may not be allowed to read.
        let hidden = list_hidden(ctx, &Arc::new(table.clone()));
        let is_hidden = |ids: Vec<ColumnId>| ids.iter().any(|id| hidden.contains(id));
        if !hidden.is_empty() && index.key_columns().is_none_or(is_hidden) {
            return Err(error);
        }
        return Err(error.detail(format!("Key ({keys})=({}) already exists.", values.join(", "))));
    }
    Ok(())
}

fn names(index: &IndexDef) -> Vec<String> {
    (1..=index.columns.len()).map(|n| format!("key_{n}")).collect()
}

/// The keys of the rows that the index takes; those with a NULL in them equal none.
fn keys(table: &TableDef, index: &IndexDef, relation: &str) -> String {
    let key = |key: &IndexKey| match key {
        IndexKey::Column(id) => ident(table.column_by_id(*id).map(|c| c.name.as_str()).unwrap_or_default()),
        IndexKey::Expression { sql, .. } => format!("({sql})"),
    };
    let keys = index.columns.iter().zip(names(index)).map(|(c, name)| format!("{} AS {name}", key(&c.key)));
    let keys = keys.collect::<Vec<_>>().join(", ");
    let filter = index.predicate.as_ref().map(|p| format!(" WHERE {p}")).unwrap_or_default();
    format!("SELECT {keys} FROM {relation} AS {}{filter}", ident(&table.name))
}

fn shown(index: &IndexDef, relation: &str) -> String {
    names(index).iter().map(|n| format!("{relation}.{n}::text")).collect::<Vec<_>>().join(", ")
}

/// Keys that come more than once among the new rows.
fn twice(table: &TableDef, index: &IndexDef) -> String {
    // IS NOT NULL would skip a composite value with a NULL field.
    let whole = names(index).iter().map(|n| format!("(n.{n} IS DISTINCT FROM NULL)")).collect::<Vec<_>>().join(" AND ");
    let whole = if index.nulls_not_distinct { String::new() } else { format!(" WHERE {whole}") };
    let grouped = names(index).iter().map(|n| format!("n.{n}")).collect::<Vec<_>>().join(", ");
    let (shown, keys) = (shown(index, "n"), keys(table, index, &ident(&written_name(table.id))));
    format!("SELECT {shown} FROM ({keys}) AS n{whole} GROUP BY {grouped} HAVING count(*) > 1 LIMIT 1")
}

/// Keys of new rows that a row which is there has.
fn there(table: &TableDef, index: &IndexDef) -> String {
    let equals = if index.nulls_not_distinct { "IS NOT DISTINCT FROM" } else { "=" };
    let same = names(index).iter().map(|n| format!("o.{n} {equals} n.{n}")).collect::<Vec<_>>().join(" AND ");
    let new = keys(table, index, &ident(&written_name(table.id)));
    let old = keys(table, index, &ident(&plain_name(table.id)));
    format!("SELECT {} FROM ({new}) AS n JOIN ({old}) AS o ON {same} LIMIT 1", shown(index, "n"))
}
