//! The option `freeze_after`: no refresh changes the rows of a materialized view whose time bucket ended longer ago than that.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::refresh::steps::Steps;
use sightline_plan::list_group_positions;
use sightline_session::statement::names::last;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::Clauses;
use sightline_syntax::words::{fold, ident};
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, TableId, ViewId};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Expr, GroupByExpr, Query, Select, SelectItem, SetExpr, TableFactor};

use super::Refreshed;
use super::clock::write_time;

pub(crate) const OPTION: &str = "freeze_after";

/// The rows of a view that are frozen: those whose bucket is before the horizon.
#[derive(Clone, Debug)]
pub(super) struct Frozen {
    /// The position and name of the bucket's column.
    place: usize,
    name: String,
    horizon: String,
}

impl Frozen {
    /// The condition for the rows of a relation with numbered columns that may still change.
    pub(super) fn build_open_condition(&self, relation: &str) -> String {
        self.compare(&format!("{relation}.c{}", self.place))
    }

    /// The same for the view's own table.
    pub(super) fn build_stored_condition(&self, relation: &str) -> String {
        self.compare(&format!("{relation}.{}", ident(&self.name)))
    }

    fn compare(&self, column: &str) -> String {
        format!("({column} >= {} OR {column} IS NULL)", self.horizon)
    }
}

pub(super) fn is_time(ty: &SqlType) -> bool {
    matches!(ty.arrow(), arrow::datatypes::DataType::Date32 | arrow::datatypes::DataType::Timestamp(..))
}

/// The select list, if the query is one SELECT without `*`.
fn find_plain_select(query: &Query) -> Option<&Select> {
    query.body.as_select().filter(|select| select.projection.iter().all(|item| find_expr(item).is_some()))
}

fn find_expr(item: &SelectItem) -> Option<&Expr> {
    match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    }
}

/// The position of the view's first date or timestamp column that is not an aggregate.
///
/// # Errors
/// 22023 if there is none; 0A000 with gap filling.
pub(crate) fn find_bucket(view: &TableDef, query: &Query) -> Result<usize> {
    let mut items = find_plain_select(query).into_iter().flat_map(|select| &select.projection).filter_map(find_expr);
    if items.any(|item| matches!(item, Expr::Function(call) if last(&call.name) == "time_bucket_gapfill")) {
        return Err(Error::unsupported(format!("{OPTION} is not supported with gap filling"))
            .hint("Store the buckets of time_bucket(), and fill the gaps when you read the view."));
    }
    let keys = find_plain_select(query).map(|select| list_group_positions(&select.projection));
    let is_bucket =
        |place: &usize| is_time(&view.columns[*place].ty) && keys.as_ref().is_none_or(|keys| keys.contains(place));
    (0..view.columns.len()).find(is_bucket).ok_or_else(|| {
        Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("{OPTION} needs a date or timestamp column that is not an aggregate"),
        )
        .hint("Group by time_bucket() or date_trunc(), and include it in the select list.")
    })
}

/// Moves the horizon, and counts the rows that have arrived behind it. None without the option, and for the first refresh.
pub(super) async fn advance(
    steps: &mut Steps,
    view: &Object,
    before: &Refreshed,
    after: &mut Refreshed,
) -> Result<Option<Frozen>> {
    if view.option(OPTION).is_none() || before.query.is_empty() {
        after.frozen_before = None;
        return Ok(None);
    }
    let (table, query) = (steps.table(view.def.table())?.def.clone(), parser::query(&after.query)?);
    let place = find_bucket(&table, &query)?;
    let (column, cutoff) =
        (&table.columns[place], write_time(after.at.saturating_sub(view.duration_us(OPTION)).max(0)));
    let found = find_bucket_of(&steps.ctx, view, &query, place, &cutoff)?;
    let is_source_known = found.is_some() || view.def.reads.len() == 1;
    let (source, bucket) = match found {
        Some((source, bucket)) => (Some(source), bucket.to_string()),
        None => (view.def.reads.first().copied().map(TableId), format!("{cutoff}::{}", column.ty)),
    };
    // `hop` has several buckets for one time.
    let sql = format!(
        "SELECT (extract(epoch FROM coalesce(min(b)::timestamptz, {cutoff})) * 1000000)::bigint FROM (SELECT {bucket} AS b) AS h"
    );
    let [horizon] = steps.counts(&sql).await?;
    // The table may have lost rows behind an earlier horizon, so a longer `freeze_after` thaws nothing.
    let horizon = horizon.max(before.frozen_before.unwrap_or(i64::MIN));
    after.frozen_before = Some(horizon);
    if let Some(table) = source.filter(|_| is_source_known).and_then(|id| steps.ctx.snapshot.catalog.table(id)) {
        check_retention(view, table, after.at.saturating_sub(horizon))?;
    }
    let frozen =
        Frozen { place, name: column.name.clone(), horizon: format!("{}::{}", write_time(horizon), column.ty) };
    if let Some(source) = source {
        after.late_rows += count_late_rows(steps, &frozen, query, source, before).await?;
    }
    Ok(Some(frozen))
}

/// Refuses to compute buckets from which retention may have dropped rows. The oldest open bucket starts `open_us` ago.
fn check_retention(view: &Object, table: &TableDef, open_us: i64) -> Result<()> {
    if table.retention_us.is_none_or(|retention_us| retention_us >= open_us) {
        return Ok(());
    }
    let (view, table) = (&view.def.name, &table.name);
    let message =
        format!("the retention of table \"{table}\" ends before materialized view \"{view}\" freezes its rows");
    Err(Error::new(SqlState::new("55000"), message)
        .detail("A refresh would replace complete buckets with what remains of them.")
        .hint(format!("Lower {OPTION}, or make the retention longer than {OPTION} plus one bucket.")))
}

/// Warns early of a retention that will make later refreshes fail, whatever the length of a bucket.
pub(crate) fn warn_of_retention(ctx: &QueryContext, view: &Object) -> Option<Notice> {
    let mut tables = view.def.reads.iter().filter_map(|oid| ctx.snapshot.catalog.table(TableId(*oid)));
    let table = tables.find(|table| table.retention_us.is_some_and(|us| us <= view.duration_us(OPTION)))?;
    let message = format!("the retention of table \"{}\" is not longer than {OPTION}", table.name);
    Some(Notice::warning(SqlState::new("01000"), message))
}

/// Keeps CREATE OR REPLACE from discarding frozen rows because the option was left out.
///
/// # Errors
/// 55000.
pub(crate) fn check_replacement(old: &Object, new: &Clauses) -> Result<()> {
    if old.option(OPTION).is_none() || new.options.iter().any(|(key, _)| key == OPTION) {
        return Ok(());
    }
    let message = format!("materialized view \"{}\" would lose its frozen rows without {OPTION}", old.def.name);
    Err(Error::new(SqlState::new("55000"), message)
        .hint(format!("Repeat the option, or first give up the rows with ALTER MATERIALIZED VIEW … RESET ({OPTION}).")))
}

/// The bucket that contains `time`, and the table with the rows' times. None unless the bucket is a function of one time column.
fn find_bucket_of(
    ctx: &QueryContext,
    view: &Object,
    query: &Query,
    place: usize,
    time: &str,
) -> Result<Option<(TableId, Expr)>> {
    let Some(select) = find_plain_select(query) else { return Ok(None) };
    let Some(item) = select.projection.get(place).and_then(find_expr) else { return Ok(None) };
    let factors =
        select.from.iter().flat_map(|from| [&from.relation].into_iter().chain(from.joins.iter().map(|j| &j.relation)));
    let hops = factors.filter_map(|factor| match factor {
        TableFactor::Table { name, args: Some(args), .. } if last(name) == "hop" => Some(&args.args),
        TableFactor::Function { name, args, .. } if last(name) == "hop" => Some(args),
        _ => None,
    });
    let hops = hops.map(|args| format!("hop({})", args.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")));
    let hops = hops.map(|call| parser::parse_expr(&call)).collect::<Result<Vec<_>>>()?;
    for mut bucket in [item.clone()].into_iter().chain(hops) {
        let [name] = &list_columns(&bucket)[..] else { continue };
        let found = view.def.reads.iter().find_map(|oid| Some((TableId(*oid), find_time_type(ctx, *oid, name)?)));
        let Some((table, ty)) = found else { continue };
        let time = parser::parse_expr(&format!("({time}::{ty})"))?;
        let _: ControlFlow<()> = walk::expressions_mut(&mut bucket, |expr| {
            if matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_)) {
                expr.clone_from(&time);
            }
            ControlFlow::Continue(())
        });
        return Ok(Some((table, bucket)));
    }
    Ok(None)
}

/// The type of a date or timestamp column of a table or view.
fn find_time_type<'a>(ctx: &'a QueryContext, oid: u32, name: &str) -> Option<&'a SqlType> {
    let catalog = &ctx.snapshot.catalog;
    let ty = match catalog.view(ViewId(oid)) {
        Some(view) => &view.columns.iter().find(|(column, _)| column == name)?.1,
        None => &catalog.table(TableId(oid))?.column(name)?.ty,
    };
    is_time(ty).then_some(ty)
}

/// The distinct names of the columns in an expression.
fn list_columns(expr: &Expr) -> Vec<String> {
    let mut names = std::collections::BTreeSet::new();
    let _: ControlFlow<()> = walk::expressions(expr, |part| {
        match part {
            Expr::Identifier(name) => names.extend([fold(name)]),
            Expr::CompoundIdentifier(parts) => names.extend(parts.last().map(fold)),
            _ => {}
        }
        ControlFlow::Continue(())
    });
    names.into_iter().collect()
}

/// How many of the rows that `source` has received since the last refresh belong to frozen buckets.
async fn count_late_rows(
    steps: &mut Steps,
    frozen: &Frozen,
    mut query: Query,
    source: TableId,
    before: &Refreshed,
) -> Result<i64> {
    let table = steps.ctx.snapshot.tables.get(&source).filter(|table| !table.is_uncommitted()).cloned();
    let Some((table, then)) = table.zip(before.sources.get(&source.0)) else { return Ok(0) };
    let arrived = Arc::new(steps.ctx.database.engine.arrived(&table, Index(before.index), then.next_row).await?);
    if arrived.rows() == 0 {
        return Ok(0);
    }
    let mut place = frozen.place;
    if find_plain_select(&query).is_some()
        && let SetExpr::Select(select) = query.body.as_mut()
    {
        select.projection = vec![select.projection.swap_remove(std::mem::take(&mut place))];
        (select.distinct, select.having, select.group_by) =
            (None, None, GroupByExpr::Expressions(Vec::new(), Vec::new()));
        (query.order_by, query.limit_clause, query.fetch) = (None, None, None);
    }
    let columns = super::numbered("c", 0..=place).join(", ");
    let sql = format!("SELECT count(*) FROM ({query}) AS q({columns}) WHERE q.c{place} < {}", frozen.horizon);
    let count = steps.hold_over(&arrived, &sql).await?;
    let [late] = steps.counts(&format!("SELECT * FROM {count}")).await?;
    Ok(late)
}
