//! One row by its key, without a plan.
//!
//! 1. A query that asks for the row with a key of a unique index is recognised when it is prepared ([`Point::of`]): names
//!    and types are what the planner would make of them.
//! 2. That holds as long as the catalogs and the settings are the same; else the query is planned once, and looked at anew.
//! 3. [`answer`] finds the row by the key's hash, in what the transaction sees. Where that would take longer than a query,
//!    there is one.

mod pattern;

use sightline_context::masking::list_confidential;
use sightline_context::meter::{Metric, estimate_batch_bytes};
use sightline_context::protect::is_protected;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use arrow::array::{Array, ArrayRef, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use futures::poll;
use parking_lot::RwLock;
use sightline_context::answer::RowStream;
use sightline_context::authorize::privileges::unreadable;
use sightline_context::authorize::{Action, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_storage::catalog::{ColumnDef, MetaCatalog, TableDef};
use sightline_storage::keys::{Found, KeySearch};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::inspect::placeholder;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use self::pattern::{Item, Shape};
use super::shared::{self, Scope};
use crate::answer::{Answer, RowsTag};
use crate::session::{Prepared, Session};

/// What a prepared statement knows of itself in this regard. All copies of the statement share it.
#[derive(Clone, Default)]
pub(crate) struct Known(Arc<RwLock<Option<Arc<Point>>>>);

/// A query for one row by its key.
pub(crate) struct Point {
    table: Relation,
    search: KeySearch,
    /// In the order of the index.
    key: Vec<KeyValue>,
    columns: Vec<ColumnDef>,
    schema: SchemaRef,
    pub(crate) shown: Arc<[Column]>,
    pub(crate) parameters: Vec<SqlType>,
    /// What it was recognised in.
    scope: Scope,
}

/// What a column of the key is to equal.
struct KeyValue {
    ty: SqlType,
    value: Value,
}

enum Value {
    Parameter(usize),
    Literal(ScalarValue),
}

impl std::fmt::Debug for Known {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Known").finish_non_exhaustive()
    }
}

impl Known {
    pub(crate) fn new(point: Point) -> Known {
        Known(Arc::new(RwLock::new(Some(Arc::new(point)))))
    }

    pub(super) fn get(&self) -> Option<Arc<Point>> {
        self.0.read().clone()
    }

    /// After the query was planned: looks at it anew, if it was one for a row by its key.
    pub(crate) fn renew(&self, session: &Session, ctx: &QueryContext, query: &ast::Query, parameters: &[SqlType]) {
        if self.0.read().as_ref().is_some_and(|point| !point.scope.is_current(session, &ctx.meta, &ctx.snapshot)) {
            let declared = parameters.iter().cloned().map(Some).collect::<Vec<_>>();
            let point = Point::of(ctx, query, &declared).map(Arc::new);
            if point.is_some() {
                *self.0.write() = point;
            }
        }
    }
}

impl Point {
    /// Whether a query has the form of one: cheap, and needs no names.
    pub(crate) fn is_like(query: &ast::Query) -> bool {
        Shape::of(query).is_some()
    }

    /// The query, if it asks for the row with a key. `declared` are the types that the client gave to parameters.
    pub(crate) fn of(ctx: &QueryContext, query: &ast::Query, declared: &[Option<SqlType>]) -> Option<Point> {
        let shape = Shape::of(query)?;
        let Ok(Relation::Table(table)) = resolve_relation(ctx, shape.table) else { return None };
        // Only a plan reports confidential columns to the audit log.
        let is_audited = !list_confidential(&ctx.snapshot.catalog, &table).ok()?.is_empty();
        if is_audited || is_protected(ctx, &table) || ctx.snapshot.catalog.find_parent(table.id).is_some() {
            return None;
        }
        let index = table.unique_indexes().filter(|index| !index.deferrable).find(|index| {
            let asked = |id: &_| {
                let name = table.column_by_id(*id).map(|c| c.name.as_str());
                shape.equal.iter().filter(|(column, _)| Some(column.as_str()) == name).count() == 1
            };
            index.key_columns().is_some_and(|ids| ids.len() == shape.equal.len() && ids.iter().all(asked))
        })?;
        let search = KeySearch::new(ctx.identity.tenant, &table, index)?;
        let mut parameters = vec![None; shape.equal.len().max(declared.len())];
        let mut key = Vec::with_capacity(shape.equal.len());
        for id in index.key_columns()? {
            let column = table.column_by_id(id)?;
            let (_, value) = shape.equal.iter().find(|(name, _)| *name == column.name)?;
            let value = match placeholder(value) {
                Some(n) => {
                    let ty = parameter_type(&column.ty, declared.get(n).and_then(Option::as_ref))?;
                    let known = parameters.get_mut(n)?;
                    if known.replace(ty).is_some() {
                        return None;
                    }
                    Value::Parameter(n)
                }
                None => Value::Literal(literal(value, &column.ty)?),
            };
            key.push(KeyValue { ty: column.ty.clone(), value });
        }
        // Each up to the last is used.
        let used = parameters.iter().take_while(|p| p.is_some()).count();
        if parameters[used..].iter().any(Option::is_some) || used < declared.len() {
            return None;
        }
        let (columns, shown) = shown(&table, &shape)?;
        let fields = columns.iter().zip(shown.iter()).map(|(c, s)| c.ty.field(&s.name, true)).collect::<Vec<_>>();
        Some(Point {
            table: Relation::Table(table),
            search,
            key,
            columns,
            schema: Arc::new(Schema::new(fields)),
            shown: shown.into(),
            parameters: parameters.into_iter().flatten().collect(),
            scope: Scope::of(ctx),
        })
    }

    /// The key as one row of the index's columns; none if no row can have it.
    fn key(&self, parameters: &[ScalarValue]) -> Result<Option<Vec<ArrayRef>>> {
        let mut key = Vec::with_capacity(self.key.len());
        for KeyValue { ty, value } in &self.key {
            let value = match value {
                Value::Literal(value) => Some(value.clone()),
                Value::Parameter(n) => parameters.get(*n).and_then(|value| fitted(value, ty)),
            };
            let Some(value) = value else { return Ok(None) };
            let value = value.to_array().map_err(from_datafusion)?;
            key.push(if *value.data_type() == ty.arrow() { value } else { cast(&value, &ty.arrow())? });
        }
        Ok(Some(key))
    }
}

/// Answers a query for one row by its key; none if it is no such query, or has to be planned.
///
/// # Errors
/// Those of reading parts; 40001 and 3D000 as for every statement.
pub(crate) async fn answer(
    session: &mut Session,
    prepared: &Prepared,
    parameters: &[ScalarValue],
) -> Result<Option<Answer>> {
    let Some(point) = prepared.point.get() else { return Ok(None) };
    let (meta, snapshot) = session.seen()?;
    find_row(session, &point, parameters, &meta, &snapshot).await
}

/// As [`answer`], for a statement outside any transaction. One read of one snapshot needs none.
///
/// # Errors
/// As for [`answer`]; 57014.
pub(crate) async fn answer_alone(
    session: &mut Session,
    prepared: &Prepared,
    parameters: &[ScalarValue],
) -> Result<Option<Answer>> {
    let own = prepared.point.get();
    if own.is_none() && prepared.shared.is_none() {
        return Ok(None);
    }
    let (meta, snapshot) = session.seen_alone()?;
    let shared = prepared.shared.as_ref().and_then(|text| shared::find_point(session, text, &meta, &snapshot));
    let (point, parameters) = match (&own, &shared) {
        (Some(point), _) => (point, parameters),
        (None, Some((point, values))) => (point, values.as_slice()),
        (None, None) => return Ok(None),
    };
    let limits = session.limits();
    let answer = {
        let mut work = pin!(find_row(session, point, parameters, &meta, &snapshot));
        match poll!(&mut work) {
            Poll::Ready(answer) => answer?,
            Poll::Pending => Box::pin(limits.race(work)).await??,
        }
    };
    if answer.is_some() && shared.is_some() {
        shared::count_shared(session);
    }
    Ok(answer)
}

async fn find_row(
    session: &mut Session,
    point: &Point,
    parameters: &[ScalarValue],
    meta: &Arc<MetaCatalog>,
    snapshot: &TenantSnapshot,
) -> Result<Option<Answer>> {
    // Reads are reported to the audit log where plans start.
    let (Relation::Table(table), false) = (&point.table, session.settings.audit().reads) else { return Ok(None) };
    // Who may not read all of the table is told so by the planner.
    let who = session.identity();
    let allowed = authorize(who, Action::Read(&point.table)).is_ok() && unreadable(who, &point.table).is_empty();
    let table = snapshot.tables.get(&table.id).filter(|_| allowed && point.scope.is_current(session, meta, snapshot));
    let Some(table) = table else { return Ok(None) };
    session.inputs().add_table(table.def.id);
    let row = match point.key(parameters)? {
        None => None,
        Some(key) => match session.database.engine.row_by_key(table, &point.search, &key, &point.columns).await? {
            Found::Row(values) => Some(RecordBatch::try_new(point.schema.clone(), values)?),
            Found::Nothing => None,
            Found::Unknown => return Ok(None),
        },
    };
    session.meter().charge(Metric::ReadBytes, row.as_ref().map_or(0, estimate_batch_bytes))?;
    let rows: RowStream = Box::pin(futures::stream::iter(row.map(Ok)));
    Ok(Some(Answer::Rows { columns: point.shown.clone(), rows, tag: RowsTag::Counted("SELECT") }))
}

/// The columns that are read, and what is told of them.
fn shown(table: &TableDef, shape: &Shape<'_>) -> Option<(Vec<ColumnDef>, Vec<Column>)> {
    let column = |column: &ColumnDef, name: &str| {
        let ty = SqlType::of_field(&column.ty.field(&column.name, !column.not_null));
        let number = i16::try_from(column.id.0).ok()?;
        Some((
            column.clone(),
            Column { name: name.to_string(), ty, table: table.id.0, number, collation: column.collation },
        ))
    };
    let mut all = Vec::new();
    for item in shape.items()? {
        match item {
            Item::All => {
                for c in &table.columns {
                    all.push(column(c, &c.name)?);
                }
            }
            Item::One(name, shown) => all.push(column(table.column(&name)?, &shown)?),
        }
    }
    // Rows of rows leave as more than their values say.
    let simple = |(c, _): &(ColumnDef, Column)| !c.ty.arrow().is_nested();
    if !all.is_empty() && all.iter().all(simple) { Some(all.into_iter().unzip()) } else { None }
}

fn is_integer(ty: &SqlType) -> bool {
    matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt)
}

/// The type of a parameter that a column is to equal, if values can be compared as they are. Only types are taken whose
/// equal values are equal to the last bit.
fn parameter_type(column: &SqlType, declared: Option<&SqlType>) -> Option<SqlType> {
    match (column, declared) {
        (SqlType::SmallInt | SqlType::Integer | SqlType::BigInt, Some(given)) if is_integer(given) => {
            Some(given.clone())
        }
        (SqlType::Text, Some(SqlType::Text) | None) => Some(SqlType::Text),
        (
            SqlType::SmallInt
            | SqlType::Integer
            | SqlType::BigInt
            | SqlType::Uuid
            | SqlType::Date
            | SqlType::Timestamp
            | SqlType::TimestampTz,
            given,
        ) if given.is_none_or(|given| given == column) => Some(column.clone()),
        _ => None,
    }
}

/// A literal that needs no more than to be read as its column's type.
fn literal(expr: &ast::Expr, ty: &SqlType) -> Option<ScalarValue> {
    let (expr, negative) = match expr {
        ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr } => (expr.as_ref(), true),
        expr => (expr, false),
    };
    let ast::Expr::Value(value) = expr else { return None };
    match &value.value {
        ast::Value::Number(digits, false) if is_integer(ty) => {
            let number = digits.parse::<i64>().ok()?;
            fitted(&ScalarValue::Int64(Some(if negative { -number } else { number })), ty)
        }
        ast::Value::SingleQuotedString(text) if *ty == SqlType::Text && !negative => {
            Some(ScalarValue::Utf8View(Some(text.clone())))
        }
        _ => None,
    }
}

/// A value as its column holds it; none for NULL, and for a number that it cannot hold: no row has them.
fn fitted(value: &ScalarValue, ty: &SqlType) -> Option<ScalarValue> {
    let number = match value {
        ScalarValue::Int16(Some(n)) => i64::from(*n),
        ScalarValue::Int32(Some(n)) => i64::from(*n),
        ScalarValue::Int64(Some(n)) => *n,
        other => return Some(other.clone()).filter(|v| !v.is_null()),
    };
    match ty {
        SqlType::SmallInt => i16::try_from(number).ok().map(|n| ScalarValue::Int16(Some(n))),
        SqlType::Integer => i32::try_from(number).ok().map(|n| ScalarValue::Int32(Some(n))),
        _ => Some(ScalarValue::Int64(Some(number))),
    }
}
