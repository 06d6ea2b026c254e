//! The physical expression that evaluates AND and OR again, operand by operand, for a batch that has failed.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{and_kleene, or_kleene};
use arrow::datatypes::{DataType, Schema};
use datafusion::common::Result;
use datafusion::common::cast::as_boolean_array;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::logical_expr::{ColumnarValue, Operator};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{
    BinaryExpr, Column, InListExpr, IsNotNullExpr, IsNullExpr, LikeExpr, Literal, NotExpr,
};
use datafusion::physical_expr_common::physical_expr::is_volatile;

use crate::datatype::datetime_operators::compares;
use crate::optimize::eager_and::find_operands;
use crate::walk::Walk;

pub(super) type Expression = Arc<dyn PhysicalExpr>;

/// Guards each AND and OR of an expression that has an operand which may fail.
pub fn guard(expr: Expression) -> Result<Expression> {
    let guarded = expr.transform_down(|part| match find_connective(&part) {
        None => Ok(Transformed::no(part)),
        Some(_) if may_fail(&part)? => {
            Ok(Transformed::new(Guarded::wrap(part, Role::Value), true, TreeNodeRecursion::Jump))
        }
        Some(_) => Ok(Transformed::new(part, false, TreeNodeRecursion::Jump)),
    });
    guarded.data()
}

/// Guards the conjuncts of a condition from each other. None if that is not needed.
pub(super) fn guard_conjuncts(condition: &Expression) -> Result<Option<Expression>> {
    let is_needed = matches!(find_connective(condition), Some((Operator::And, _))) && may_fail(condition)?;
    Ok(is_needed.then(|| Guarded::wrap(condition.clone(), Role::Condition)))
}

/// Guards what is inside each conjunct of a condition, and leaves the conjunction itself visible.
pub(super) fn guard_within_conjuncts(condition: Expression) -> Result<Transformed<Expression>> {
    condition.transform_down(|part| {
        if matches!(find_connective(&part), Some((Operator::And, _))) {
            return Ok(Transformed::no(part));
        }
        let guarded = guard(part.clone())?;
        let has_changed = !Arc::ptr_eq(&guarded, &part);
        Ok(Transformed::new(guarded, has_changed, TreeNodeRecursion::Jump))
    })
}

fn find_connective(expr: &Expression) -> Option<(Operator, [&Expression; 2])> {
    match expr.downcast_ref::<BinaryExpr>() {
        Some(binary) => binary.op().is_logic_operator().then(|| (*binary.op(), [binary.left(), binary.right()])),
        None => find_operands(expr).map(|operands| (Operator::And, operands)),
    }
}

fn may_fail(expr: &Expression) -> Result<bool> {
    expr.exists(|part| {
        let is_total = part.is::<Column>()
            || part.is::<Literal>()
            || part.is::<NotExpr>()
            || part.is::<IsNullExpr>()
            || part.is::<IsNotNullExpr>()
            || part.is::<InListExpr>()
            || find_connective(part).is_some()
            || part.downcast_ref::<BinaryExpr>().is_some_and(|binary| compares(*binary.op()))
            || part.downcast_ref::<LikeExpr>().is_some_and(|like| like.pattern().is::<Literal>());
        Ok(!is_total)
    })
}

/// Where a chain of AND or OR stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Role {
    /// At the top of WHERE, HAVING or ON, where NULL decides as false does.
    Condition,
    Value,
    /// In an operand of a chain that has failed.
    Operand,
}

#[derive(Debug)]
struct Guarded {
    /// An AND or an OR.
    chain: Expression,
    role: Role,
    /// No operand may run twice, or for a row that does not need it.
    is_volatile: bool,
}

impl Guarded {
    fn wrap(chain: Expression, role: Role) -> Expression {
        Arc::new(Guarded { is_volatile: is_volatile(&chain), chain, role })
    }

    /// The operator, and the operands of the whole chain in their order.
    fn split_chain(&self) -> Result<(Operator, Vec<Expression>)> {
        let (operator, _) = find_connective(&self.chain).expect("only AND and OR are wrapped");
        let guard_nested = |part: Expression| {
            Ok(match find_connective(&part) {
                Some(_) => Transformed::new(Guarded::wrap(part, Role::Operand), true, TreeNodeRecursion::Jump),
                None if part.is::<Guarded>() => Transformed::new(part, false, TreeNodeRecursion::Jump),
                None => Transformed::no(part),
            })
        };
        let (mut pending, mut operands) = (vec![&self.chain], Vec::new());
        while let Some(part) = pending.pop() {
            match find_connective(part) {
                Some((own, [left, right])) if own == operator => pending.extend([right, left]),
                _ => operands.push(part.clone().transform_down(guard_nested)?.data),
            }
        }
        Ok((operator, operands))
    }

    /// Evaluates each operand for the rows that those before it have left undecided.
    ///
    /// The optimizer reorders and factors conditions, so a guard may have come to stand behind what it protects. An
    /// operand that fails is therefore tried again once others have decided more rows. Nested chains do not do that,
    /// since their attempts would multiply.
    fn evaluate_in_order(&self, batch: &RecordBatch) -> Result<BooleanArray> {
        let (operator, mut pending) = self.split_chain()?;
        let is_and = operator == Operator::And;
        let mut result = BooleanArray::from(vec![is_and; batch.num_rows()]);
        let mut undecided = BooleanBuffer::new_set(batch.num_rows());
        loop {
            let (mut failed, mut first_failure) = (Vec::new(), None);
            for operand in pending {
                let rows = undecided.count_set_bits();
                if rows == 0 {
                    return Ok(result);
                }
                let values = match operand.evaluate_selection(batch, &BooleanArray::new(undecided.clone(), None)) {
                    Ok(values) => values.into_array(batch.num_rows())?,
                    Err(error) if self.is_volatile || self.role == Role::Operand => return Err(error),
                    Err(error) => {
                        first_failure.get_or_insert((error, rows));
                        failed.push(operand);
                        continue;
                    }
                };
                let values = as_boolean_array(&values)?;
                result = if is_and { and_kleene(&result, values)? } else { or_kleene(&result, values)? };
                undecided = self.find_undecided(&result, is_and);
            }
            match first_failure {
                None => return Ok(result),
                Some((error, rows)) if rows == undecided.count_set_bits() => return Err(error),
                Some(_) => pending = failed,
            }
        }
    }

    fn find_undecided(&self, result: &BooleanArray, is_and: bool) -> BooleanBuffer {
        let neutral = if is_and { result.values().clone() } else { !result.values() };
        match result.nulls() {
            None => neutral,
            Some(known) if self.role == Role::Condition => &neutral & known.inner(),
            Some(known) => &neutral | &!known.inner(),
        }
    }
}

impl PhysicalExpr for Guarded {
    fn data_type(&self, _: &Schema) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn nullable(&self, schema: &Schema) -> Result<bool> {
        self.chain.nullable(schema)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        if !self.is_volatile
            && self.role != Role::Operand
            && let Ok(values) = self.chain.evaluate(batch)
        {
            return Ok(values);
        }
        Ok(ColumnarValue::Array(Arc::new(self.evaluate_in_order(batch)?)))
    }

    fn children(&self) -> Vec<&Expression> {
        vec![&self.chain]
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Expression>) -> Result<Expression> {
        let chain = children.swap_remove(0);
        Ok(if find_connective(&chain).is_some() { Guarded::wrap(chain, self.role) } else { chain })
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.chain.fmt_sql(f)
    }
}

impl PartialEq for Guarded {
    fn eq(&self, other: &Guarded) -> bool {
        self.chain.eq(&other.chain) && self.role == other.role
    }
}

impl Eq for Guarded {}

impl Hash for Guarded {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.chain.hash(state);
    }
}

impl fmt::Display for Guarded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "({})", self.chain)
    }
}
