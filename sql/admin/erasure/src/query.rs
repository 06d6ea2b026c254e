//! Queries over the stored versions of rows. No privilege, policy or mask applies to them.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::TryStreamExt;
use sightline_context::answer::RowStream;
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::error::from_datafusion;
use sightline_context::identity::Identity;
use sightline_context::query::QueryContext;
use sightline_context::resolve::target_name;
use sightline_context::table_columns::of_columns;
use sightline_context::transient_relation::TransientRelation;
use sightline_scan::{Place, Places};
use sightline_storage::catalog::ColumnDef;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_storage::table::Deletes;
use sightline_syntax::parser;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::{given_name, ident};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

use crate::key::{Key, KeyType, format_values};

/// Up to so many values are written into a query, where they prune its scan.
const LISTED_MAX: u64 = 1000;

/// Distinct rows in memory, with the columns `c0`, `c1` …
pub(crate) type Values = Arc<TransientRelation>;

/// The tenant's newest state, for a caller who has checked the privileges.
pub(crate) fn renew_context(ctx: &QueryContext) -> Result<Arc<QueryContext>> {
    Ok(lift_restrictions(ctx, ctx.database.engine.snapshot(ctx.identity.tenant)?))
}

/// A context for a state, in which the queries of this crate see everything.
pub(crate) fn lift_restrictions(ctx: &QueryContext, snapshot: Arc<TenantSnapshot>) -> Arc<QueryContext> {
    let identity = Identity { superuser: true, ..ctx.identity.clone() };
    Arc::new(QueryContext { identity, ..ctx.with_snapshot(snapshot, None) })
}

pub(crate) fn find_table(ctx: &QueryContext, table: TableId) -> Result<&Arc<TableSnapshot>> {
    ctx.snapshot.tables.get(&table).ok_or_else(|| Error::internal("a table of an erasure is missing"))
}

/// Some versions of a table's rows, deleted or not.
pub(crate) struct Versions {
    ctx: Arc<QueryContext>,
    table: Arc<TableSnapshot>,
}

impl Versions {
    /// All that are stored, or only these.
    pub(crate) fn new(ctx: &QueryContext, table: TableId, rows: Option<&Deletes>) -> Result<Versions> {
        let (table, mut snapshot) =
            (Arc::new(find_table(ctx, table)?.select_versions(rows)), TenantSnapshot::clone(&ctx.snapshot));
        snapshot.tables.insert(table.def.id, table.clone());
        Ok(Versions { ctx: Arc::new(ctx.with_snapshot(Arc::new(snapshot), None)), table })
    }

    /// Those that are not deleted.
    pub(crate) fn of_current(ctx: &Arc<QueryContext>, table: TableId) -> Result<Versions> {
        Ok(Versions { ctx: ctx.clone(), table: find_table(ctx, table)?.clone() })
    }

    /// Lets queries read these values. [`name_values`] numbers them in the order of the calls.
    pub(crate) fn with_values(self, values: &Values) -> Versions {
        Versions { ctx: self.ctx.with_given(values.clone()).0, ..self }
    }

    /// Runs `SELECT items FROM t rest`.
    pub(crate) async fn select(&self, items: &str, rest: &str) -> Result<(Arc<[Column]>, RowStream)> {
        start_query(&self.ctx, &self.write_query(items, rest)).await
    }

    /// Returns each row of `SELECT items FROM t` as one `jsonb`.
    pub(crate) async fn select_objects(&self, items: &str) -> Result<RowStream> {
        // No column has this name, which it would hide.
        let row = ident("\u{2}row");
        let sql = format!("SELECT pg_catalog.to_jsonb({row}) FROM ({}) AS {row}", self.write_query(items, ""));
        Ok(start_query(&self.ctx, &sql).await?.1)
    }

    /// The rows of `SELECT items FROM t rest` as texts. There must be few.
    pub(crate) async fn read_texts(&self, items: &str, rest: &str) -> Result<Vec<Vec<Option<String>>>> {
        select_texts(&self.ctx, &self.write_query(items, rest)).await
    }

    pub(crate) fn write_query(&self, items: &str, rest: &str) -> String {
        format!("SELECT {items} FROM {} AS t {rest}", ident(&target_name(self.table.def.id)))
    }

    pub(crate) async fn collect_values(&self, sql: &str) -> Result<Values> {
        collect_values(&self.ctx, sql).await
    }

    /// For the first two columns of a query that starts with [`name_places`].
    pub(crate) fn open_places(&self) -> Places {
        Places::new(self.table.clone(), [].into_iter())
    }

    /// The rows of `SELECT … FROM t rest`.
    pub(crate) async fn find_rows(&self, rest: &str) -> Result<Deletes> {
        let (mut rows, mut places) = (self.select(&name_places(), rest).await?.1, self.open_places());
        while let Some(batch) = rows.try_next().await? {
            places.take(batch.column(0), batch.column(1)).map_err(from_datafusion)?;
        }
        places.finish().map_err(from_datafusion)
    }
}

pub(crate) fn name_places() -> String {
    format!("t.{}, t.{}", ident(Place::PART), ident(Place::POSITION))
}

pub(crate) fn name_values(place: usize) -> String {
    ident(&given_name(place))
}

/// A select list with the names that [`Values`] have.
pub(crate) fn number_items(items: &[String]) -> String {
    Vec::from_iter(items.iter().enumerate().map(|(place, item)| format!("{item} AS c{place}"))).join(", ")
}

/// The stored versions of a table's rows in which these expressions equal one of the values.
pub(crate) async fn find_matches(
    ctx: &QueryContext,
    table: TableId,
    items: &[String],
    values: &Values,
) -> Result<Deletes> {
    if values.rows() == 0 {
        return Ok(Deletes::default());
    }
    let pairs = items.iter().enumerate().map(|(place, item)| format!("{item} = k.c{place}"));
    let mut rest = format!("JOIN {} AS k ON {}", name_values(0), Vec::from_iter(pairs).join(" AND "));
    // The IN list repeats the join condition for the first column, as a filter that can prune the scan.
    let ty = &values.def.columns[0].ty;
    if let Some(key_type) = KeyType::of(ty).filter(|_| values.rows() <= LISTED_MAX) {
        let mut listed = Vec::new();
        for batch in values.batches() {
            let texts = format_values(batch.column(0), ty)?.into_iter().flatten();
            listed.extend(texts.map(|text| if key_type == KeyType::Integer { text } else { literal(&text) }));
        }
        rest.extend((!listed.is_empty()).then(|| format!(" WHERE {} IN ({})", items[0], listed.join(", "))));
    }
    Versions::new(ctx, table, None)?.with_values(values).find_rows(&rest).await
}

/// Those of the keys that a current row has in these columns.
pub(crate) async fn select_present(
    ctx: &Arc<QueryContext>,
    table: TableId,
    columns: &[ColumnId],
    keys: &HashSet<&Key>,
) -> Result<HashSet<Key>> {
    let Some(stored) = ctx.snapshot.tables.get(&table).filter(|stored| stored.rows() > 0 && !keys.is_empty()) else {
        return Ok(HashSet::new());
    };
    let compare = |(place, column): (usize, &ColumnDef)| match (ident(&column.name), column.ty.base()) {
        (name, ty) if let Some(ty) = KeyType::of(ty) => format!("t.{name} = k.c{place}::{}", ty.name()),
        (name, SqlType::Enum(_) | SqlType::Composite(_)) => format!("t.{name}::text = k.c{place}"),
        (name, ty) => format!("t.{name} = k.c{place}::{ty}"),
    };
    let pairs = Vec::from_iter(columns.iter().filter_map(|id| stored.def.column_by_id(*id)).enumerate().map(compare));
    let (ctx, name) = ctx.with_given(hold_texts(keys.iter().copied(), columns.len())?);
    let rest = format!("JOIN {} AS k ON {}", ident(&name), pairs.join(" AND "));
    let rows = Versions::of_current(&ctx, table)?.read_texts("DISTINCT k.*", &rest).await?;
    Ok(rows.into_iter().map(|row| row.into_iter().flatten().collect()).collect())
}

fn hold_texts<'a>(keys: impl Iterator<Item = &'a Key>, width: usize) -> Result<Values> {
    let columns = Vec::from_iter((0..width).map(|place| (format!("c{place}"), SqlType::Text)));
    let rows = keys.map(|key| key.iter().map(Value::from).collect()).collect();
    let rows = batch(columns.iter().map(|(name, ty)| (name.as_str(), ty)), rows)?;
    Ok(Arc::new(TransientRelation::new(of_columns("keys", columns)?, vec![rows], None)?))
}

pub(crate) async fn provide_keys(ctx: &QueryContext, keys: &[Key], types: &[KeyType]) -> Result<Values> {
    let (ctx, name) = ctx.with_given(hold_texts(keys.iter(), types.len())?);
    let items = Vec::from_iter(types.iter().enumerate().map(|(place, ty)| format!("k.c{place}::{}", ty.name())));
    collect_values(&ctx, &format!("SELECT {} FROM {} AS k", number_items(&items), ident(&name))).await
}

/// The stored versions of a table's rows in which an expression over `t` is one of these texts.
pub(crate) async fn find_texts(ctx: &QueryContext, table: TableId, item: &str, texts: &[String]) -> Result<Deletes> {
    let keys = Vec::from_iter(BTreeSet::from_iter(texts).into_iter().map(|text| vec![text.clone()]));
    find_matches(ctx, table, &[item.to_owned()], &hold_texts(keys.iter(), 1)?).await
}

pub(crate) async fn select_texts(ctx: &Arc<QueryContext>, sql: &str) -> Result<Vec<Vec<Option<String>>>> {
    let ((columns, mut rows), mut all) = (start_query(ctx, sql).await?, Vec::new());
    while let Some(batch) = rows.try_next().await? {
        let texts = batch.columns().iter().zip(columns.iter()).map(|(values, c)| format_values(values, &c.ty));
        let mut texts = texts.collect::<Result<Vec<_>>>()?;
        all.extend((0..batch.num_rows()).map(|row| texts.iter_mut().map(|texts| texts[row].take()).collect()));
    }
    Ok(all)
}

async fn start_query(ctx: &Arc<QueryContext>, sql: &str) -> Result<(Arc<[Column]>, RowStream)> {
    let planned = sightline_plan::plan_query(ctx, &parser::query(sql)?, &[])?;
    Ok((planned.columns.clone(), sightline_plan::run(ctx, planned, Vec::new()).await?))
}

async fn collect_values(ctx: &Arc<QueryContext>, sql: &str) -> Result<Values> {
    let (columns, rows) = start_query(ctx, sql).await?;
    let memory = MemoryConsumer::new("erasure").register(&ctx.memory.pool());
    let reserve = |batch: RecordBatch| {
        std::future::ready(memory.try_grow(batch.get_array_memory_size()).map(|()| batch).map_err(from_datafusion))
    };
    let batches = rows.and_then(reserve).try_collect().await?;
    Ok(Arc::new(TransientRelation::of_query("erasure", &columns, batches, Some(memory))?))
}
