//! Faster operators for GROUP BY, joins, sorts and windows.
//!
//! DataFusion plans a query with its own operators. Once that plan is otherwise final, `rule` swaps in these, as far as
//! `demand` shows that the operators above will not notice. A case that is not supported keeps DataFusion's operator.
//!
//! | Module | Algorithm | When memory runs out |
//! |---|---|---|
//! | `groups` | Hash aggregation, partitioned into buckets by hash | Spills |
//! | `join` | Hash join and range join with one shared build side | Spills, for DataFusion's hash join too; without keys it falls back to a nested loop |
//! | `sort` | Distribution into buckets, then a radix sort of each | Spills, or falls back to DataFusion's sort |
//! | `window` | Array loops over many sorted partitions at once | Falls back to DataFusion's window |
//!
//! `keys` numbers distinct keys for GROUP BY, joins and window totals. `adjacent` cuts sorted input into whole groups.
//! `recursion` compares the rows of a recursive UNION by their values. `node` and `fallback` connect an algorithm to DataFusion's plans and memory pool.
//!
//! Comments say *thread* for the task that handles one partition of a plan. Most sizes are counted in batches, so that
//! a test with a tiny batch size reaches every phase with few rows.

mod adjacent;
mod demand;
mod fallback;
mod groups;
mod join;
mod keys;
mod node;
mod recursion;
mod rule;
mod sort;
mod window;

use std::fmt::Display;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, RecordBatch, RecordBatchOptions};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{concat, prep_null_mask_filter};
use arrow::datatypes::SchemaRef;
use datafusion::common::Result;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties, PhysicalExpr};
use sightline_context::registry::{OptimizerRules, PhysicalRule, Registry};

type Plan = Arc<dyn ExecutionPlan>;
type Expression = Arc<dyn PhysicalExpr>;

/// Adds this feature to the registry.
pub fn register(registry: &mut Registry) {
    registry.add(OptimizerRules { logical: |_| {}, physical: add_rule });
}

fn add_rule(rules: &mut Vec<PhysicalRule>) {
    let find = |name: &str| rules.iter().position(|rule| rule.name() == name).expect("the planner has this rule");
    let (position, bound_memory) = (find("ties"), rules[find("bound_memory")].clone());
    rules.insert(position, Arc::new(rule::ReplaceOperators { bound_memory }));
}

fn count_partitions(plan: &Plan) -> usize {
    plan.output_partitioning().partition_count()
}

fn evaluate(expression: &Expression, batch: &RecordBatch) -> Result<ArrayRef> {
    expression.evaluate(batch)?.into_array_of_size(batch.num_rows())
}

/// One array for all rows of some batches, of which there is at least one.
fn evaluate_in_pieces(expression: &Expression, batches: &[RecordBatch]) -> Result<ArrayRef> {
    /// Functions limit the size of their output for one call, so a large batch is evaluated in slices.
    const PIECE_ROWS: usize = 16_384;
    let mut pieces = Vec::new();
    for batch in batches {
        let (rows, step) = (batch.num_rows(), if expression.is::<Column>() { usize::MAX } else { PIECE_ROWS });
        match rows <= step {
            true => pieces.push(evaluate(expression, batch)?),
            false => {
                for start in (0..rows).step_by(step) {
                    pieces.push(evaluate(expression, &batch.slice(start, step.min(rows - start)))?);
                }
            }
        }
    }
    Ok(concat(&pieces.iter().map(AsRef::as_ref).collect::<Vec<_>>())?)
}

fn evaluate_condition(condition: &Expression, batch: &RecordBatch) -> Result<BooleanArray> {
    Ok(to_selection(&evaluate(condition, batch)?))
}

/// The result has false in place of NULL.
fn to_selection(selected: &ArrayRef) -> BooleanArray {
    match selected.as_boolean_opt() {
        Some(selected) if selected.nulls().is_some() => prep_null_mask_filter(selected),
        Some(selected) => selected.clone(),
        // An untyped NULL.
        None => BooleanArray::new(BooleanBuffer::new_unset(selected.len()), None),
    }
}

fn format_list(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

fn build_batch(schema: &SchemaRef, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch> {
    Ok(RecordBatch::try_new_with_options(
        schema.clone(),
        columns,
        &RecordBatchOptions::new().with_row_count(Some(rows)),
    )?)
}

#[cfg(test)]
mod strategies;
