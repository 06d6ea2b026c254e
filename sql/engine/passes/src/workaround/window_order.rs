//! Works around wrong assumptions of DataFusion 55 about the order of window functions.
//!
//! - Bugs: a running `min` or `max` counts as sorted wherever its NULLs belong. Boolean and bitwise aggregates are
//!   reversed to share a sort, though they cannot retract a row. The order of a key such as `a < b` is derived from
//!   value ranges, which some types lack.
//! - Examples: `SELECT max(k) OVER (ORDER BY d, id) AS most FROM t ORDER BY most NULLS LAST` loses its final sort. The
//!   other two are `SELECT bool_or(k > 1) OVER (ORDER BY id), max(1) OVER (ORDER BY id DESC) FROM t` and, for a
//!   `numeric` column, `SELECT row_number() OVER (PARTITION BY n > 0 ORDER BY id) FROM t`.
//! - Remedy: wrap these aggregates so that they promise no order, and compute such keys as columns below the window.
//! - Removal test: `tests/slt/select/optimizer.slt`, the three records under "Windows."
//! - Upstream: no issue is known.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::function::AccumulatorArgs;
use datafusion::logical_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, Expr, LogicalPlan, Signature, SortExpr, Window,
    WindowFunctionDefinition, ident,
};
use sightline_syntax::column_names::hide;

use crate::inspect::with_calls;
use crate::walk::Walk;

/// The aggregates that DataFusion wrongly takes to be sorted (`min`, `max`) or reversible (the others).
const AFFECTED: [&str; 7] = ["min", "max", "bool_and", "bool_or", "bit_and", "bit_or", "bit_xor"];

/// Rewrites a window node after logical optimization.
pub(super) fn finished(node: LogicalPlan) -> Result<LogicalPlan> {
    let (names, mut keys) = (NamePreserver::new(&node), Vec::new());
    let node = node.map_expressions(|expr| {
        let saved = names.save(&expr);
        let done = expr.transform_down(|e| {
            let Expr::WindowFunction(mut call) = e else { return Ok(Transformed::no(e)) };
            if let WindowFunctionDefinition::AggregateUDF(function) = &mut call.fun
                && AFFECTED.contains(&function.name())
            {
                *function = Arc::new(AggregateUDF::new_from_impl(Unordered(function.clone())));
            }
            for key in call.params.order_by.iter_mut().map(|sort| &mut sort.expr).chain(&mut call.params.partition_by) {
                as_column(key, &mut keys)?;
            }
            Ok(Transformed::yes(Expr::WindowFunction(call)))
        })?;
        Ok(done.update_data(|e| saved.restore(e)))
    })?;
    let node =
        with_calls(node.data, keys.into_iter().enumerate().map(|(n, key)| key.alias(hide("window key", n))).collect())?;
    match node {
        LogicalPlan::Projection(_) => node.map_children(|window| split_by_keys(window).map(Transformed::yes)).data(),
        window => split_by_keys(window),
    }
}

/// Splits a window node by keys. Its functions must share their keys, but each copy of a subquery in them has become a
/// column of its own.
fn split_by_keys(node: LogicalPlan) -> Result<LogicalPlan> {
    let LogicalPlan::Window(window) = &node else { return Ok(node) };
    let has_same_keys = |a: &Expr, b: &Expr| keys(a) == keys(b);
    let groups = window.window_expr.chunk_by(has_same_keys).collect::<Vec<_>>();
    if groups.len() < 2 {
        return Ok(node);
    }
    groups.into_iter().try_fold(window.input.as_ref().clone(), |input, calls| {
        Window::try_new(calls.to_vec(), Arc::new(input)).map(LogicalPlan::Window)
    })
}

fn keys(call: &Expr) -> Option<(&[Expr], &[SortExpr])> {
    match call {
        Expr::Alias(alias) => keys(&alias.expr),
        Expr::WindowFunction(call) => Some((&call.params.partition_by, &call.params.order_by)),
        _ => None,
    }
}

/// Replaces a key that contains an operator by a column, and adds the key to those that are computed below the window.
fn as_column(key: &mut Expr, keys: &mut Vec<Expr>) -> Result<()> {
    if key.exists(|e| Ok(matches!(e, Expr::BinaryExpr(_))))? {
        let n = keys.iter().position(|known| known == key).unwrap_or(keys.len());
        let computed = std::mem::replace(key, ident(hide("window key", n)));
        if n == keys.len() {
            keys.push(computed);
        }
    }
    Ok(())
}

/// An aggregate that promises nothing about order.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Unordered(Arc<AggregateUDF>);

impl AggregateUDFImpl for Unordered {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        self.0.coerce_types(types)
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn return_field(&self, fields: &[FieldRef]) -> Result<FieldRef> {
        self.0.return_field(fields)
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        self.0.accumulator(args)
    }

    fn create_sliding_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        self.0.create_sliding_accumulator(args)
    }
}
