//! Merges the nested nodes of a long `UNION ALL` into one, so that later steps handle each input once.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::{LogicalPlan, Union};

use crate::walk::WalkNested;

/// Shorter unions keep their nesting, and so resolve their types pair by pair.
const INPUTS_MIN: usize = 32;

/// Flattens the long unions of a plan that comes from the SQL planner.
pub fn flatten_unions(plan: LogicalPlan) -> Result<LogicalPlan> {
    let flattened = plan.transform_up_nested(|node| {
        let LogicalPlan::Union(union) = &node else { return Ok(Transformed::no(node)) };
        let mut inputs = Vec::new();
        collect_inputs(union, &mut inputs);
        if inputs.len() < INPUTS_MIN {
            return Ok(Transformed::no(node));
        }
        Ok(Transformed::yes(LogicalPlan::Union(Union { inputs, schema: union.schema.clone() })))
    });
    Ok(flattened?.data)
}

/// Splits a long union into two levels for physical planning, where rebuilding a union takes quadratic time.
pub(crate) fn nest_union(union: Union) -> Transformed<LogicalPlan> {
    if union.inputs.len() < 4 * INPUTS_MIN {
        return Transformed::no(LogicalPlan::Union(union));
    }
    let nest = |inputs: &[Arc<LogicalPlan>]| match inputs {
        [only] => only.clone(),
        _ => Arc::new(LogicalPlan::Union(Union { inputs: inputs.to_vec(), schema: union.schema.clone() })),
    };
    let inputs = union.inputs.chunks(union.inputs.len().isqrt()).map(nest).collect();
    Transformed::yes(LogicalPlan::Union(Union { inputs, schema: union.schema }))
}

fn collect_inputs(union: &Union, inputs: &mut Vec<Arc<LogicalPlan>>) {
    for input in &union.inputs {
        match input.as_ref() {
            LogicalPlan::Union(nested) => collect_inputs(nested, inputs),
            _ => inputs.push(input.clone()),
        }
    }
}
