//! Window functions that are computed for many partitions at once, with one loop over arrays for each function.
//!
//! # Phases
//!
//! 1. When the plan is made, `call` translates each function. If one has no form here, DataFusion's operator keeps the
//!    whole node.
//! 2. The input arrives sorted, and `crate::adjacent` cuts it into whole partitions.
//! 3. If a function needs them, the *peers* are found: the runs of rows that are equal in the window's ORDER BY.
//! 4. Each function computes one array for all these rows, which is appended to the input's columns.
//!
//! # Layout
//!
//! Partitions, peers and frames are all ranges of row numbers, counted across the batches of one call. A frame never
//! leaves its partition, so code that reads frames need not know where partitions end. `rank` needs only the ranges,
//! `fold` computes the common moving aggregates, and `short_frames` the others.
//!
//! # Memory and limits
//!
//! A partition must fit into its thread's memory, and is not emitted before its last row has arrived. Nothing spills:
//! DataFusion's operator takes over from the first partition that does not fit. It also stays for a running window over
//! input that none of our operators has materialised, which must go on streaming.
//!
//! `totals` is a separate operator, which computes aggregates of whole partitions without a sort.

mod call;
mod fold;
mod rank;
mod short_frames;
pub(crate) mod totals;

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt32Array};
use datafusion::common::Result;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::windows::{BoundedWindowAggExec, WindowAggExec};
use datafusion::physical_plan::{InputOrderMode, WindowExpr};
use futures::StreamExt;
use futures::stream::iter;

use self::call::{Call, Partitions};
use crate::adjacent::{GroupEvaluator, find_runs};
use crate::groups::chunk::copy_rows;
use crate::node::Batches;
use crate::{Expression, Plan, build_batch, evaluate_in_pieces, format_list};

/// For each row: its peer group, its frame, and the state of a moving aggregate.
const ROW_BYTES: usize = 48;
/// For each row and function.
const RESULT_BYTES: usize = 16;

/// The functions of one of DataFusion's window operators, if it reads sorted input.
pub(crate) fn find_functions(node: &Plan) -> Option<&[Arc<dyn WindowExpr>]> {
    match node.downcast_ref::<BoundedWindowAggExec>() {
        Some(window) => (window.input_order_mode == InputOrderMode::Sorted).then(|| window.window_expr()),
        None => node.downcast_ref::<WindowAggExec>().map(WindowAggExec::window_expr),
    }
}

pub(crate) struct Window {
    /// DataFusion's operator.
    original: Plan,
    keys: Vec<Expression>,
    order: Vec<Expression>,
    calls: Vec<Call>,
}

impl Window {
    /// None if some function has no vectorised form.
    pub(crate) fn new(node: &Plan) -> Option<Window> {
        let (functions, schema) = (find_functions(node)?, node.children()[0].schema());
        let list_order =
            |function: &dyn WindowExpr| Vec::from_iter(function.order_by().iter().map(|key| key.expr.clone()));
        let (keys, order) = (functions.first()?.partition_by().to_vec(), list_order(functions[0].as_ref()));
        if functions.iter().any(|function| function.partition_by() != keys || list_order(function.as_ref()) != order) {
            return None;
        }
        let calls = functions.iter().map(|function| Call::new(function.as_ref(), &schema)).collect::<Option<_>>()?;
        Some(Window { original: node.clone(), keys, order, calls })
    }

    fn find_peers(&self, batches: &[RecordBatch], partitions: &[Range<usize>]) -> Result<Vec<Range<usize>>> {
        // The last row of a partition and the first of the next may be equal in the order, but are not peers.
        let keys = self.order.iter().chain(self.keys.iter().filter(|_| partitions.len() > 1));
        let keys = keys.map(|key| evaluate_in_pieces(key, batches)).collect::<Result<Vec<_>>>()?;
        find_runs(&keys, partitions.last().map_or(0, |last| last.end))
    }
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = find_functions(&self.original).into_iter().flatten().map(|function| function.name());
        write!(f, "wdw=[{}], by=[{}]", format_list(names), format_list(&self.keys))
    }
}

impl GroupEvaluator for Window {
    const NAME: &'static str = "WindowExec";

    fn keys(&self) -> &[Expression] {
        &self.keys
    }

    fn list_expressions(&self) -> Vec<Expression> {
        let arguments =
            find_functions(&self.original).into_iter().flatten().flat_map(|function| function.expressions());
        arguments.chain(self.keys.iter().chain(&self.order).cloned()).collect()
    }

    fn estimate_row_bytes(&self) -> usize {
        ROW_BYTES + RESULT_BYTES * self.calls.len()
    }

    fn evaluate(self: &Arc<Self>, batches: Vec<RecordBatch>, ranges: &[Range<usize>]) -> Result<Batches> {
        let peers =
            if self.calls.iter().any(Call::uses_peers) { self.find_peers(&batches, ranges)? } else { Vec::new() };
        let partitions = Partitions { batches: &batches, ranges, peers: &peers };
        let results = self.calls.iter().map(|call| call.evaluate(&partitions)).collect::<Result<Vec<ArrayRef>>>()?;
        let (schema, is_whole, mut end) = (self.original.schema(), batches.len() == 1, 0);
        let attach = move |batch: RecordBatch| {
            let start = end;
            end += batch.num_rows() as u32;
            // The next operator would count the whole array for each slice of it.
            let own = if is_whole {
                results.clone()
            } else {
                copy_rows(&results, &UInt32Array::from_iter_values(start..end))?
            };
            build_batch(&schema, [batch.columns(), &own].concat(), batch.num_rows())
        };
        Ok(iter(batches).map(attach).boxed())
    }

    fn plan_fallback(&self, input: Plan) -> Result<Plan> {
        replace_children_if_necessary(self.original.clone(), vec![input])
    }
}
