//! Window functions that take the rows in the order of a subquery, as far as their own ORDER BY leaves it open.
//!
//! More keys would also part the peers. So only a call that does not ask for peers gets them, or one whose peers are its whole
//! partition, which a frame of rows can say as well.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::functions_window::lead_lag::{lag_udwf, lead_udwf};
use datafusion::functions_window::nth_value::{first_value_udwf, last_value_udwf, nth_value_udwf};
use datafusion::functions_window::ntile::ntile_udwf;
use datafusion::functions_window::row_number::row_number_udwf;
use datafusion::logical_expr::expr::WindowFunction;
use datafusion::logical_expr::{
    Expr, LogicalPlan, Projection, SortExpr, Volatility, Window, WindowFrame, WindowFrameUnits,
    WindowFunctionDefinition, lit,
};

use super::{FRAME_MARK, KEY, SENSITIVE, find_order, is_inherited};

/// Window functions that are the same for all peers.
const RANKS: [&str; 4] = ["cume_dist", "dense_rank", "percent_rank", "rank"];

/// Positions among the arguments of a [`FRAME_MARK`].
const UNITS: usize = 0;
const START: usize = 1;
const END: usize = 3;
const EXCLUDE: usize = 5;

pub(super) fn order_window(window: Window) -> Result<Transformed<LogicalPlan>> {
    // The plan of a view may have this pass's own numbering already.
    let is_numbering = matches!(window.window_expr.first(), Some(Expr::Alias(call)) if call.name.starts_with(KEY));
    let Some((input, keys)) = (if is_numbering { None } else { find_order(&window.input)? }) else {
        return Ok(Transformed::no(LogicalPlan::Window(window)));
    };
    let own = window.schema.columns().split_off(window.schema.fields().len() - window.window_expr.len());
    let (mut ordered, mut others) = (Vec::new(), Vec::new());
    for (expr, column) in window.window_expr.iter().zip(&own) {
        match find_call(expr).and_then(|call| order_call(call.clone(), &keys)) {
            Some(call) => ordered.push(Expr::from(call).alias_qualified(column.relation.clone(), &column.name)),
            None => others.push(expr.clone()),
        }
    }
    if ordered.is_empty() {
        return Ok(Transformed::no(LogicalPlan::Window(window)));
    }
    // The calls of one node must have the same keys. The finer order is below, where its sort serves both.
    let mut plan = LogicalPlan::Window(Window::try_new(ordered, Arc::new(input))?);
    if !others.is_empty() {
        plan = LogicalPlan::Window(Window::try_new(others, Arc::new(plan))?);
    }
    let shown = window.input.schema().columns().into_iter().chain(own).map(Expr::Column).collect();
    Ok(Transformed::yes(LogicalPlan::Projection(Projection::try_new(shown, Arc::new(plan))?)))
}

/// What PostgreSQL sorts the rows by to compute a window, and so their order above it.
pub(super) fn list_keys(window: &Window) -> Vec<SortExpr> {
    let Some(call) = window.window_expr.first().and_then(find_call) else { return Vec::new() };
    let order = call.params.order_by.iter().filter(|key| !is_mark(key) && !is_inherited(key));
    let sort_partition = |key: &Expr| {
        let named = order.clone().find(|sort| sort.expr == *key);
        named.cloned().unwrap_or_else(|| key.clone().sort(true, false))
    };
    call.params.partition_by.iter().map(sort_partition).chain(order.clone().cloned()).collect()
}

fn find_call(expr: &Expr) -> Option<&WindowFunction> {
    match expr {
        Expr::Alias(alias) => find_call(&alias.expr),
        Expr::WindowFunction(call) => Some(call.as_ref()),
        _ => None,
    }
}

fn is_mark(key: &SortExpr) -> bool {
    matches!(&key.expr, Expr::ScalarFunction(call) if call.name() == FRAME_MARK)
}

/// The call with the keys behind its own. None if they cannot change its result, or would change its frame.
fn order_call(mut call: WindowFunction, keys: &[SortExpr]) -> Option<WindowFunction> {
    if call.params.order_by.iter().any(is_inherited) || RANKS.contains(&call.fun.name()) {
        return None;
    }
    let mut mark = call.params.order_by.pop_if(|key| is_mark(key));
    let has_order = call.params.order_by.iter().any(|key| key.expr.as_literal().is_none());
    let function = match &call.fun {
        WindowFunctionDefinition::WindowUDF(function) => Some(function.clone()),
        WindowFunctionDefinition::AggregateUDF(_) => None,
    };
    let is_among = |functions: &[_]| function.as_ref().is_some_and(|function| functions.contains(function));
    let picks_row = is_among(&[first_value_udwf(), last_value_udwf(), nth_value_udwf()]);
    let frame = &mut call.params.window_frame;
    if is_among(&[row_number_udwf(), lag_udwf(), lead_udwf(), ntile_udwf()]) {
        // These have no use for a frame.
        (*frame, mark) = (WindowFrame::new(Some(true)), None);
    } else if let Some(mark) = &mut mark {
        count_rows(&mut mark.expr, !call.params.order_by.is_empty())?;
    } else if function.is_some() && !picks_row {
        // A function of a feature, or one that a view's plan has already. Its use of peers is unknown.
        if has_order {
            return None;
        }
    } else {
        if frame.units != WindowFrameUnits::Rows {
            let is_first = is_among(&[first_value_udwf()]) && call.params.null_treatment.is_none();
            *frame = match () {
                () if !has_order || frame.end_bound.is_unbounded() => WindowFrame::new(None),
                () if is_first => WindowFrame::new(Some(true)),
                () => return None,
            };
        }
        if let WindowFunctionDefinition::AggregateUDF(function) = &call.fun {
            // Of the aggregates that users define nothing is known.
            let is_builtin = function.signature().volatility == Volatility::Immutable;
            if frame.end_bound.is_unbounded() && is_builtin && !SENSITIVE.contains(&function.name()) {
                return None;
            }
        }
    }
    call.params.order_by.extend(keys.iter().cloned().chain(mark));
    Some(call)
}

/// Makes a marked frame one of rows. None if it needs its peers.
fn count_rows(mark: &mut Expr, has_order: bool) -> Option<()> {
    let Expr::ScalarFunction(mark) = mark else { return None };
    let read = |n: usize| mark.args.get(n)?.as_literal()?.try_as_str().flatten();
    let is_rows = read(UNITS)? == "ROWS";
    if matches!(read(EXCLUDE)?, "group" | "ties") || (!is_rows && has_order) {
        return None;
    }
    if !is_rows {
        (mark.args[UNITS], mark.args[START], mark.args[END]) = (lit("ROWS"), lit("unbounded"), lit("unbounded"));
    }
    Some(())
}
