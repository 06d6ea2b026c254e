//! Lets an alert's query see a past time: `now()` is that time, and later rows are gone.
//!
//! With history, its tables are read as they were. Rows that were loaded afterwards have none, so without it the present rows are
//! read, and each lower bound such as `at > now() - interval '5 minutes'` gets the upper bound that the query had no need for.

use std::ops::ControlFlow;
use std::sync::Arc;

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
            alert.clauses.source = Some(Source::Query(add_upper_bounds(require_query(&alert)?)?));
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

/// Turns each `x > now() - …` into `x > now() - … AND x <= now()`.
fn add_upper_bounds(text: &str) -> Result<String> {
    let (mut query, mut is_bounded) = (parser::query(text)?, false);
    let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
        use BinaryOperator::{And, Gt, GtEq, Lt, LtEq};
        let (time, bound) = match &*expr {
            Expr::BinaryOp { left, op: Gt | GtEq, right } => (left, right),
            Expr::BinaryOp { left, op: Lt | LtEq, right } => (right, left),
            Expr::Between { expr: time, negated: false, low, .. } => (time, low),
            _ => return ControlFlow::Continue(()),
        };
        if is_recent_time(bound) && names_column(time) && !has_aggregate(time) {
            let upper = Expr::BinaryOp { left: time.clone(), op: LtEq, right: Box::new(call("now", Vec::new())) };
            *expr = Expr::Nested(Box::new(Expr::BinaryOp {
                left: Box::new(expr.clone()),
                op: And,
                right: Box::new(upper),
            }));
            is_bounded = true;
        }
        ControlFlow::Continue(())
    });
    if !is_bounded {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            "the query of the alert selects no rows by their time",
        )
        .hint("data => 'current' needs a condition such as at > now() - interval '5 minutes'."));
    }
    Ok(query.to_string())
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
