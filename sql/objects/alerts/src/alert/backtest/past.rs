//! Lets an alert's query see a past time: `now()` is that time, and later rows are gone.
//!
//! With history, its tables are read as they were. Rows that were loaded afterwards have none, so without it the present rows are
//! read, and each lower bound such as `at > now() - interval '5 minutes'` gets the upper bound that the query had no need for.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::derived::list_inputs;
use sightline_context::object::{Object, SCHEDULED_AT, as_owner};
use sightline_context::query::QueryContext;
use sightline_context::settings::{Settings, at_startup};
use sightline_lifecycle::kind::require_query;
use sightline_lifecycle::statement::query::reads_clock;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::inspect::{call, names_column};
use sightline_syntax::parser::object::Source;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ViewId;
use sqlparser::ast::{BinaryOperator, Expr, FunctionArg, FunctionArgExpr, FunctionArguments};

/// Set while an alert's query is replayed. One that called the backtest again would recurse without end.
const MARKER: &str = "sightline.in_backtest";
/// The functions that round a time down.
const ROUNDINGS: [&str; 3] = ["date_bin", "date_trunc", "time_bucket"];

pub(super) fn is_replaying(ctx: &QueryContext) -> bool {
    ctx.settings.get(MARKER).is_some()
}

pub(super) struct Replay {
    pub(super) alert: Object,
    /// The owner's context at the present time.
    present: Arc<QueryContext>,
    /// The tables to read as they were. Their columns may have held NULL then.
    tables: Vec<Arc<TableDef>>,
}

impl Replay {
    pub(super) fn new(ctx: &QueryContext, mut alert: Object, uses_history: bool) -> Result<Replay> {
        let (present, catalog, mut tables) = (as_owner(ctx, &alert.def)?, &ctx.snapshot.catalog, Vec::new());
        if !uses_history {
            let bounded = add_upper_bounds(require_query(&alert)?)?.ok_or_else(|| {
                Error::new(SqlState::INVALID_PARAMETER_VALUE, "the query of the alert selects no rows by their time")
                    .hint("data => 'current' needs a condition such as at > now() - interval '5 minutes'.")
            })?;
            alert.clauses.source = Some(Source::Query(bounded));
            warn_of_views(ctx, &alert.def.reads);
            return Ok(Replay { alert, present, tables });
        }
        for table in list_inputs(catalog, &alert.def.reads, |object| object.kind.is_relation()) {
            if table.kind.is_external() {
                let error = Error::unsupported(format!("table \"{}\" has no history", table.name));
                return Err(suggest_current_rows(error));
            }
            let stored = catalog.table(catalog.find_root(table.id)).map_or(table, |root| root);
            let columns = stored.columns.iter().map(|column| ColumnDef { not_null: false, ..column.clone() }).collect();
            tables.push(Arc::new(TableDef { columns, ..stored.clone() }));
        }
        Ok(Replay { alert, present, tables })
    }

    /// # Errors
    /// 72000 if the history of a table does not reach back to `t`.
    pub(super) async fn open_context(&self, t: i64) -> Result<Arc<QueryContext>> {
        let (present, mut snapshot) = (&self.present, TenantSnapshot::clone(&self.present.snapshot));
        for table in &self.tables {
            let past = present.database.engine.as_of(present.identity.tenant, table, t).await;
            snapshot.tables.insert(table.id, past.map_err(suggest_current_rows)?);
        }
        let mut settings = Settings::clone(&present.settings);
        at_startup(&mut settings, MARKER, "on")?;
        at_startup(&mut settings, SCHEDULED_AT, &t.to_string())?;
        // Other nodes would read the present.
        settings.force("distributed_queries", "off");
        let past = present.with_snapshot(Arc::new(snapshot), None);
        Ok(Arc::new(QueryContext { now_us: t, settings: Arc::new(settings), ..past }))
    }
}

fn suggest_current_rows(error: Error) -> Error {
    if [SqlState::new("72000"), SqlState::FEATURE_NOT_SUPPORTED].contains(&error.code()) {
        return error.hint("Start later, or pass data => 'current' to go by the times in today's rows.");
    }
    error
}

/// Only the alert's own query gets upper bounds.
fn warn_of_views(ctx: &QueryContext, reads: &[u32]) {
    let (mut pending, mut seen) = (reads.to_vec(), HashSet::new());
    while let Some(oid) = pending.pop() {
        let Some(view) = ctx.snapshot.catalog.view(ViewId(oid)).filter(|_| seen.insert(oid)) else { continue };
        pending.extend(&view.depends_on);
        if matches!(add_upper_bounds(&view.query), Ok(Some(_))) {
            let message = format!("view \"{}\" also returns rows that are later than an evaluation", view.name);
            let warning = Notice::warning(SqlState::new("01000"), message);
            ctx.limits.push_notice_once(warning.hint("Put the condition on its time into the alert's own query."));
        }
    }
}

/// The time that `high > low` bounds from below, as in `time > now() - length` and `length > now() - time`.
fn find_bounded_time<'a>(high: &'a Expr, low: &'a Expr) -> Option<&'a Expr> {
    match low {
        _ if is_recent_time(low) => Some(high),
        Expr::Nested(inner) => find_bounded_time(high, inner),
        Expr::BinaryOp { left, op: BinaryOperator::Minus, right } if is_clock(left) && !names_column(high) => {
            Some(right)
        }
        _ => None,
    }
}

/// Turns each `x > now() - …` into `x > now() - … AND x <= now()`. None if the query has no such condition.
fn add_upper_bounds(text: &str) -> Result<Option<String>> {
    let (mut query, mut is_bounded) = (parser::query(text)?, false);
    let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
        use BinaryOperator::{And, Gt, GtEq, Lt, LtEq};
        let (high, low) = match &*expr {
            Expr::BinaryOp { left, op: Gt | GtEq, right } => (left, right),
            Expr::BinaryOp { left, op: Lt | LtEq, right } => (right, left),
            Expr::Between { expr: time, negated: false, low, .. } => (time, low),
            _ => return ControlFlow::Continue(()),
        };
        if let Some(time) = find_bounded_time(high, low).filter(|time| names_column(time) && !has_aggregate(time)) {
            let upper =
                Expr::BinaryOp { left: Box::new(time.clone()), op: LtEq, right: Box::new(call("now", Vec::new())) };
            *expr = Expr::Nested(Box::new(Expr::BinaryOp {
                left: Box::new(expr.clone()),
                op: And,
                right: Box::new(upper),
            }));
            is_bounded = true;
        }
        ControlFlow::Continue(())
    });
    Ok(is_bounded.then(|| query.to_string()))
}

/// Whether it is the clock, set back or rounded down. `expires_at > now()` is about the future, and does not count.
fn is_recent_time(expr: &Expr) -> bool {
    let is_time = |expr: &Expr| is_clock(expr) || is_recent_time(expr);
    match expr {
        Expr::Nested(inner) | Expr::AtTimeZone { timestamp: inner, .. } => is_recent_time(inner),
        Expr::Cast { expr: inner, data_type, .. } if *data_type == sqlparser::ast::DataType::Date => is_time(inner),
        Expr::Cast { expr: inner, .. } => is_recent_time(inner),
        Expr::BinaryOp { left, op: BinaryOperator::Minus, right } => is_time(left) && !names_column(right),
        Expr::Function(function) => {
            let name = function.name.to_string().to_lowercase();
            let FunctionArguments::List(list) = &function.args else { return name == "current_date" };
            let rounds_clock =
                |argument: &_| matches!(argument, FunctionArg::Unnamed(FunctionArgExpr::Expr(x)) if is_time(x));
            ROUNDINGS.contains(&name.as_str()) && list.args.iter().any(rounds_clock)
        }
        _ => false,
    }
}

fn is_clock(expr: &Expr) -> bool {
    match expr {
        Expr::Nested(inner) | Expr::Cast { expr: inner, .. } | Expr::AtTimeZone { timestamp: inner, .. } => {
            is_clock(inner)
        }
        other => matches!(other, Expr::Function(function) if reads_clock(function)),
    }
}

fn has_aggregate(expr: &Expr) -> bool {
    let find = |part: &Expr| match part {
        Expr::Function(function) if sightline_plan::is_aggregate(function) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    };
    walk::expressions(expr, find).is_break()
}
