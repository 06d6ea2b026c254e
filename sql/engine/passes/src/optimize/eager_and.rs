//! `a AND b` with both sides computed for all rows, where `b` only compares values of a fixed width.
//!
//! If `a` leaves under a fifth of the rows, DataFusion copies those, computes `b` of them, and puts the answers back one by one: some
//! 100 ns for each, where the comparison of all rows takes under 1 ns for each.

use std::fmt;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::compute::and_kleene;
use arrow::datatypes::{DataType, Schema};
use datafusion::common::Result;
use datafusion::logical_expr::{ColumnarValue, Operator};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{BinaryExpr, Column, IsNotNullExpr, IsNullExpr, Literal, NotExpr};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::filter::{FilterExec, FilterExecBuilder};

type Condition = Arc<dyn PhysicalExpr>;

/// The filter with such conjunctions, if it has any.
pub(crate) fn filter(filter: &FilterExec) -> Result<Option<FilterExec>> {
    // What stands above may count on columns that are constant, equal or in order, which DataFusion would not see any more.
    let known = filter.properties().equivalence_properties();
    if !known.eq_group().is_empty() || !known.oeq_class().is_empty() {
        return Ok(None);
    }
    let predicate = eager(filter.predicate(), &filter.input().schema());
    predicate.map(|predicate| FilterExecBuilder::from(filter).with_predicate(predicate).build()).transpose()
}

/// The operands of such a conjunction.
pub(crate) fn find_operands(condition: &Condition) -> Option<[&Condition; 2]> {
    condition.downcast_ref::<Both>().map(|both| both.0.each_ref())
}

fn eager(condition: &Condition, schema: &Schema) -> Option<Condition> {
    let and = condition.downcast_ref::<BinaryExpr>().filter(|and| *and.op() == Operator::And)?;
    let (left, right) = (eager(and.left(), schema), and.right().clone());
    Some(if is_cheap(&right, schema) {
        Arc::new(Both([left.unwrap_or_else(|| and.left().clone()), eager(&right, schema).unwrap_or(right)]))
    } else {
        Arc::new(BinaryExpr::new(left?, Operator::And, right))
    })
}

fn is_cheap(expr: &Condition, schema: &Schema) -> bool {
    use datafusion::logical_expr::Operator::{And, Eq, Gt, GtEq, Lt, LtEq, NotEq};
    if expr.is::<Column>() || expr.is::<Literal>() {
        return expr.data_type(schema).is_ok_and(|ty| ty.is_primitive() || ty == DataType::Boolean);
    }
    let compares =
        expr.downcast_ref::<BinaryExpr>().is_some_and(|e| matches!(e.op(), And | Eq | NotEq | Lt | LtEq | Gt | GtEq));
    (compares || expr.is::<NotExpr>() || expr.is::<IsNullExpr>() || expr.is::<IsNotNullExpr>())
        && expr.children().into_iter().all(|child| is_cheap(child, schema))
}

/// Only for a filter, where unknown is as good as false.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Both([Condition; 2]);

impl PhysicalExpr for Both {
    fn data_type(&self, _: &Schema) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn nullable(&self, _: &Schema) -> Result<bool> {
        Ok(true)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let side = |n: usize| self.0[n].evaluate(batch)?.into_array(batch.num_rows());
        let left = side(0)?;
        if left.as_boolean().true_count() == 0 {
            return Ok(ColumnarValue::Array(left));
        }
        Ok(ColumnarValue::Array(Arc::new(and_kleene(left.as_boolean(), side(1)?.as_boolean())?)))
    }

    fn children(&self) -> Vec<&Condition> {
        self.0.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Condition>) -> Result<Condition> {
        Ok(Arc::new(Both([children[0].clone(), children[1].clone()])))
    }

    /// Lets a scan split the conjunction.
    fn snapshot(&self) -> Result<Option<Condition>> {
        Ok(Some(Arc::new(self.plain())))
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.plain().fmt_sql(f)
    }
}

impl Both {
    fn plain(&self) -> BinaryExpr {
        BinaryExpr::new(self.0[0].clone(), Operator::And, self.0[1].clone())
    }
}

impl fmt::Display for Both {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.plain().fmt(f)
    }
}
