//! Conditions that hold only for values that overlap, such as `period @> t`, `address <<= network` and OVERLAPS.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, Schema};
use datafusion::functions::core::{greatest, least};
use datafusion::logical_expr::{Operator, ScalarUDF};
use datafusion::physical_expr::ScalarFunctionExpr;
use datafusion::physical_expr::expressions::BinaryExpr;
use sightline_passes::overload::find_extent_limits;

use crate::Expression;

/// For such a condition: that each operand begins before the other ends.
pub(super) fn imply_inequalities(condition: &Expression, schema: &Schema) -> Option<[Expression; 2]> {
    let call = condition.downcast_ref::<ScalarFunctionExpr>()?;
    let build = |function: Arc<ScalarUDF>, args: &[Expression], result: &DataType| {
        let (name, field) = (function.name().to_string(), Arc::new(Field::new("limit", result.clone(), true)));
        let options = Arc::new(call.config_options().clone());
        Arc::new(ScalarFunctionExpr::new(&name, function, args.to_vec(), field, options)) as Expression
    };
    let [[low, high], [other_low, other_high]] = match call.args() {
        [first, ..] if call.name() == "overlaps" && call.args().len() == 4 => {
            let ty = first.data_type(schema).ok()?;
            // The end of a period may be given as its length.
            call.args().iter().all(|arg| arg.data_type(schema).is_ok_and(|other| other == ty)).then_some(())?;
            // The ends may come in either order. With one that is NULL, the other must lie within the other period.
            [&call.args()[..2], &call.args()[2..]]
                .map(|ends| [least(), greatest()].map(|limit| build(limit, ends, &ty)))
        }
        operands => {
            let limits = find_extent_limits(call.fun())?;
            [0, 1].map(|n| limits[n].clone().map(|limit| build(limit, &operands[n..=n], &DataType::Int64)))
        }
    };
    let compare = |left, operator, right| Arc::new(BinaryExpr::new(left, operator, right)) as Expression;
    Some([compare(low, Operator::LtEq, other_high), compare(high, Operator::GtEq, other_low)])
}
