//! Runs the SQL that this crate writes, and reads and changes hidden tables.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use chrono::{DateTime, SecondsFormat};
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::TryStreamExt;
use sightline_context::answer::RowStream;
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{plain_name, target_name};
use sightline_context::table_columns::of_columns;
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_scan::{Place, Places};
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(crate) type Row = Vec<Value>;
/// The part and the position of a stored row.
pub(crate) type RowPlace = (i64, i64);

pub(crate) async fn start_query(ctx: &Arc<QueryContext>, sql: &str) -> Result<(Arc<[Column]>, RowStream)> {
    let planned = sightline_plan::plan_query(ctx, &parser::query(sql)?, &[])?;
    Ok((planned.columns.clone(), sightline_plan::run(ctx, planned, Vec::new()).await?))
}

pub(crate) fn decode_rows(batch: &RecordBatch) -> impl Iterator<Item = Row> {
    (0..batch.num_rows()).map(|row| batch.columns().iter().map(|column| Value::of(column, row)).collect())
}

/// All rows of a query whose result is bounded by the size of a batch.
pub(crate) async fn read_rows(ctx: &Arc<QueryContext>, sql: &str) -> Result<Vec<Row>> {
    let (mut stream, mut rows) = (start_query(ctx, sql).await?.1, Vec::new());
    let memory = MemoryConsumer::new("campaign").register(&ctx.memory.pool());
    while let Some(batch) = stream.try_next().await? {
        for row in decode_rows(&batch) {
            let bytes = row.iter().map(|value| size_of::<Value>() + value.text().map_or(0, str::len)).sum();
            memory.try_grow(bytes).map_err(from_datafusion)?;
            rows.push(row);
        }
    }
    Ok(rows)
}

/// A context in which these rows are a relation, and its name in SQL.
pub(crate) fn provide_rows(
    ctx: &QueryContext,
    columns: &[(&str, SqlType)],
    rows: Vec<Row>,
) -> Result<(Arc<QueryContext>, String)> {
    let def = of_columns("batch", columns.iter().map(|(name, ty)| ((*name).to_string(), ty.clone())))?;
    let rows = batch(columns.iter().map(|(name, ty)| (*name, ty)), rows)?;
    let (ctx, name) = ctx.with_given(Arc::new(TransientRelation::new(def, vec![rows], None)?));
    Ok((ctx, ident(&name)))
}

/// A context, and a condition in it that `entity_key` is one of these.
pub(crate) fn provide_keys<'a>(
    ctx: &QueryContext,
    keys: impl IntoIterator<Item = &'a String>,
) -> Result<(Arc<QueryContext>, String)> {
    let rows = keys.into_iter().map(|key| vec![key.into()]).collect();
    let (ctx, name) = provide_rows(ctx, &[("wanted", SqlType::Text)], rows)?;
    Ok((ctx, format!("entity_key IN (SELECT wanted FROM {name})")))
}

pub(crate) fn write_time(us: i64) -> String {
    let time = DateTime::from_timestamp_micros(us).unwrap_or_default();
    format!("'{}'::timestamptz", time.to_rfc3339_opts(SecondsFormat::Micros, true))
}

/// The text of a JSON object with these names and SQL expressions.
pub(crate) fn write_object<'a>(members: impl Iterator<Item = (&'a str, String)>) -> String {
    /// A function takes at most 100 arguments.
    const MEMBERS_PER_CALL: usize = 40;
    let members = members.map(|(name, value)| format!("{}, {value}", literal(name))).collect::<Vec<_>>();
    let calls = members.chunks(MEMBERS_PER_CALL).map(|some| format!("jsonb_build_object({})", some.join(", ")));
    calls.reduce(|all, one| format!("{all} || {one}")).map_or("'{}'::text".to_string(), |all| format!("({all})::text"))
}

/// Commits what `push` adds to a log, in a transaction of its own.
pub(crate) async fn commit_entries(
    session: &mut Session,
    push: &(dyn Fn(&mut Session) -> Result<()> + Sync),
) -> Result<()> {
    /// Creating the log can lose a race against any other change of the catalog.
    const TRIES_MAX: usize = 20;
    let mut tries = 1;
    loop {
        session.begin_implicit(true);
        let pushed = push(session);
        let ended = session.end_implicit(pushed.is_err()).await;
        match pushed.and(ended) {
            Err(e) if tries < TRIES_MAX && e.code() == SqlState::SERIALIZATION_FAILURE => tries += 1,
            result => return result,
        }
    }
}

/// A hidden table that exists. Its users have checked the privileges.
#[derive(Debug)]
pub(crate) struct Table(pub(crate) Arc<TableDef>);

impl Table {
    pub(crate) fn find(ctx: &QueryContext, hidden: &HiddenTable, def: &ObjectDef) -> Result<Table> {
        let table = hidden.find(&ctx.snapshot.catalog, def).cloned();
        table.map(Table).ok_or_else(|| Error::internal(format!("a table of \"{}\" is missing", def.name)))
    }

    /// Its name in SQL.
    pub(crate) fn name(&self) -> String {
        ident(&plain_name(self.0.id))
    }

    /// The rows that match `condition`, which may end in ORDER BY and LIMIT.
    pub(crate) async fn select(&self, ctx: &Arc<QueryContext>, condition: &str) -> Result<Vec<(RowPlace, Row)>> {
        let columns = self.0.columns.iter().map(|column| column.name.as_str()).chain([Place::PART, Place::POSITION]);
        let columns = columns.map(ident).collect::<Vec<_>>().join(", ");
        let sql = format!("SELECT {columns} FROM {} WHERE {condition}", ident(&target_name(self.0.id)));
        let split = |mut row: Row| {
            let (position, part) = (row.pop()?.int()?, row.pop()?.int()?);
            Some(((part, position), row))
        };
        let rows = read_rows(ctx, &sql).await?.into_iter().map(split).collect::<Option<_>>();
        rows.ok_or_else(|| Error::internal("a row has no place"))
    }

    /// The operation that deletes rows which [`select`](Table::select) has found in the same snapshot.
    pub(crate) fn delete(&self, ctx: &QueryContext, mut found: Vec<RowPlace>) -> Result<Option<Op>> {
        let Some(stored) = ctx.snapshot.tables.get(&self.0.id).filter(|_| !found.is_empty()) else { return Ok(None) };
        found.sort_unstable();
        let (parts, positions): (Vec<_>, Vec<_>) = found.into_iter().unzip();
        let [parts, positions] = [parts, positions].map(|values| Arc::new(Int64Array::from(values)) as ArrayRef);
        let mut places = Places::new(stored.clone(), [].into_iter());
        places.take(&parts, &positions).map_err(from_datafusion)?;
        Ok(Some(Op::Delete { table: self.0.id, rows: places.finish().map_err(from_datafusion)? }))
    }

    pub(crate) fn append(&self, rows: Vec<Row>) -> Result<Option<Op>> {
        if rows.is_empty() {
            return Ok(None);
        }
        let rows = batch(self.0.columns.iter().map(|column| (column.name.as_str(), &column.ty)), rows)?;
        Ok(Some(Op::Append { table: self.0.id, version: self.0.version, rows }))
    }
}
