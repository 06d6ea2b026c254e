//! Gives every construct that compares values the meaning of `=` and `<`.
//!
//! DataFusion would cast all operands of IN, `CASE x WHEN` or `nullif` to one type of its own choice. Here they are cast by the
//! rules of the operator ([`operands`]), or the construct becomes separate comparisons. Later passes only deal with values of one
//! type that are equal but look different. BETWEEN needs no types, and is already two comparisons in the syntax tree.

pub(crate) mod null_if;
pub(crate) mod operands;

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::logical_expr::expr::{InList, InSubquery, Placeholder};
use datafusion::logical_expr::planner::{ExprPlanner, PlannerResult, RawBinaryExpr};
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{Case, Expr, ExprSchemable, Join, LogicalPlan, Operator, Projection};
use sightline_syntax::literal_array::LIST_ITEMS;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::BinaryOperator;

use self::operands::{Operand, coerce_pair, convert_all, find_common_type, find_compared_type};
use crate::coerce::common_type::is_literal_column;
use crate::coerce::final_types::find_final_type;
use crate::coerce::unknown_literals::{cast_to, is_set_operation};
use crate::datatype::datetime_casts;
use crate::datatype::datetime_operators::compares;
use crate::overload::coerce::CITEXT;
use crate::overload::resolve::find_type;
use crate::traverse::over_node;
use crate::walk::{Walk, WalkNested};
use crate::workaround::in_list::{check_copies, compare_each, of_constants};

/// Rewrites a plan fresh from the SQL planner, whose operator planners are `planners`.
///
/// # Errors
/// Those of `=`: 42883, and 22P02 for a literal.
pub fn lower_comparisons(plan: LogicalPlan, planners: &[Arc<dyn ExprPlanner>]) -> Result<LogicalPlan> {
    let lowered = plan.transform_up_nested(|node| {
        over_node(node, |expr, schema| Lowering { planners, schema }.lower_expr(expr))?.transform_data(
            |node| match node {
                LogicalPlan::Join(join) if !join.on.is_empty() && !is_set_operation(&join) => coerce_join_keys(join),
                other => Ok(Transformed::no(other)),
            },
        )
    });
    Ok(lowered?.data)
}

/// As [`lower_comparisons`], for one expression.
///
/// # Errors
/// As [`lower_comparisons`].
pub fn lower_comparisons_in(expr: Expr, schema: &DFSchema, planners: &[Arc<dyn ExprPlanner>]) -> Result<Expr> {
    Ok(expr.transform_up(|expr| Lowering { planners, schema }.lower_expr(expr))?.data)
}

struct Lowering<'a> {
    planners: &'a [Arc<dyn ExprPlanner>],
    schema: &'a DFSchema,
}

impl Lowering<'_> {
    fn lower_expr(&self, mut expr: Expr) -> Result<Transformed<Expr>> {
        let is_changed = match &mut expr {
            Expr::InList(_) => return self.lower_membership(expr).map(Transformed::yes),
            Expr::ScalarFunction(call) if call.name() == "nullif" => {
                return null_if::lower_null_if(expr, self.schema).map(Transformed::yes);
            }
            Expr::ScalarFunction(call) if call.name().starts_with("any_") || call.name().starts_with("all_") => {
                self.coerce_array_test(&mut call.args)?
            }
            Expr::Case(case) => self.lower_case(case)?,
            Expr::InSubquery(test) => self.coerce_subquery(test)?,
            // The operator planners do not see IS DISTINCT FROM, nor the conditions on time that features add.
            Expr::BinaryExpr(binary)
                if matches!(binary.op, Operator::IsDistinctFrom | Operator::IsNotDistinctFrom)
                    || compares(binary.op) && self.is_temporal(&binary.left) =>
            {
                coerce_pair(&mut binary.left, &mut binary.right, self.schema)?
            }
            _ => false,
        };
        Ok(Transformed::new_transformed(expr, is_changed))
    }

    fn is_temporal(&self, expr: &Expr) -> bool {
        expr.get_type(self.schema).is_ok_and(|ty| ty.is_temporal())
    }

    /// Plans `left = right` as if the query had it.
    fn plan_equality(&self, mut left: Expr, mut right: Expr) -> Result<Expr> {
        coerce_pair(&mut left, &mut right, self.schema)?;
        let mut raw = RawBinaryExpr { op: BinaryOperator::Eq, left, right };
        for planner in self.planners {
            match planner.plan_binary_op(raw, self.schema)? {
                PlannerResult::Planned(planned) => return Ok(planned),
                PlannerResult::Original(original) => raw = original,
            }
        }
        Ok(raw.left.eq(raw.right))
    }

    /// Lowers an IN list, or one of the comparisons that it is split into.
    fn lower_membership(&self, test: Expr) -> Result<Expr> {
        match test {
            Expr::BinaryExpr(equality) => self.plan_equality(*equality.left, *equality.right),
            Expr::InList(list) => match of_constants(list, |part| self.lower_membership(part))? {
                Transformed { data: Expr::InList(list), transformed: false, .. } => self.lower_constants(list),
                split => Ok(split.data),
            },
            other => Ok(other),
        }
    }

    /// Several constants first take the type that they have in common with the value, as the items of an array would.
    fn lower_constants(&self, mut list: InList) -> Result<Expr> {
        let all = std::iter::once(list.expr.as_mut()).chain(&mut list.list);
        let Some(mut operands) = Operand::collect(all, self.schema) else { return Ok(Expr::InList(list)) };
        let item_type = match &operands[..] {
            [_, only] => Some(only.ty.clone()),
            all => find_common_type(all.iter().map(|operand| &operand.ty)),
        };
        let compared = item_type.as_ref().and_then(|item_type| find_compared_type(&operands[0].ty, item_type));
        if let Some((item_type, compared)) = item_type.zip(compared) {
            convert_all(&mut operands[1..], &item_type)?;
            convert_all(&mut operands, &compared)?;
        } else if operands.iter().all(|item| find_compared_type(&operands[0].ty, &item.ty).is_some()) {
            let items = std::mem::take(&mut list.list);
            return compare_each(list, items, |part| self.lower_membership(part));
        }
        Ok(Expr::InList(list))
    }

    fn lower_case(&self, case: &mut Case) -> Result<bool> {
        let Some(value) = case.expr.as_deref_mut() else { return Ok(false) };
        // The SQL planner infers the types of parameters in the other constructs.
        for (when, _) in &mut case.when_then_expr {
            if let Expr::Placeholder(Placeholder { field: field @ None, .. }) = when.as_mut() {
                *field = find_type(value, self.schema).filter(|ty| *ty != SqlType::Unknown).map(|ty| ty.field_ref(""));
            }
        }
        // A string after CASE is a text, so its blanks and its case count.
        let ignores_spelling =
            |when: &Expr| find_type(when, self.schema).is_some_and(|ty| matches!(ty, SqlType::Char(_)) || ty == CITEXT);
        let is_text = matches!(value, Expr::Literal(ScalarValue::Utf8(Some(_)), None))
            && case.when_then_expr.iter().any(|(when, _)| ignores_spelling(when));
        if is_text {
            *value = cast_to(std::mem::take(value), &SqlType::Text);
        }
        let is_volatile = value.is_volatile();
        let all = std::iter::once(value).chain(case.when_then_expr.iter_mut().map(|(when, _)| when.as_mut()));
        let Some(mut operands) = Operand::collect(all, self.schema) else { return Ok(false) };
        let types = operands[1..].iter().map(|when| find_compared_type(&operands[0].ty, &when.ty));
        let Some(types) = types.collect::<Option<Vec<_>>>() else { return Ok(false) };
        // A volatile value must be computed once.
        let is_uniform = is_volatile || types.iter().all(|ty| *ty == types[0] || operands::are_exact(ty, &types[0]));
        if let Some(common) = find_common_type(types.iter()).filter(|_| is_uniform) {
            return Ok(convert_all(&mut operands, &common)? || is_text);
        }
        let value = case.expr.take().unwrap_or_default();
        check_copies(&value, case.when_then_expr.len())?;
        for (when, _) in &mut case.when_then_expr {
            **when = self.plan_equality(value.as_ref().clone(), std::mem::take(when))?;
        }
        Ok(true)
    }

    fn coerce_subquery(&self, test: &mut InSubquery) -> Result<bool> {
        let query = test.subquery.subquery.clone();
        let Ok([column]) = <[_; 1]>::try_from(query.schema().columns()) else { return Ok(false) };
        let mut item = Expr::Column(column.clone());
        let operands = Operand::new(&mut test.expr, self.schema).zip(Operand::new(&mut item, query.schema()));
        let Some((value, mut items)) = operands.filter(|_| !is_literal_column(&query, 0)) else { return Ok(false) };
        if let Some(ty) = find_final_type(&query, 0) {
            items.assume_type(ty);
        }
        let Some(compared) = find_compared_type(&value.ty, &items.ty) else { return Ok(false) };
        let is_changed = convert_all(&mut [value, items], &compared)?;
        if item.try_as_col().is_none() {
            let converted = Projection::try_new(vec![item.alias(column.name)], query)?;
            test.subquery.subquery = Arc::new(LogicalPlan::Projection(converted));
        }
        Ok(is_changed)
    }

    /// `x = ANY (array)` and its kin, for dates and times. Those functions coerce other types themselves.
    fn coerce_array_test(&self, arguments: &mut [Expr]) -> Result<bool> {
        let [value, array] = arguments else { return Ok(false) };
        let Ok(DataType::List(item)) = array.get_type(self.schema) else { return Ok(false) };
        let value = Operand::new(value, self.schema).filter(|_| item.data_type().is_temporal());
        let item_type = SqlType::from_arrow(item.data_type());
        let Some(value) = value.filter(|value| value.ty != item_type) else { return Ok(false) };
        let Some(compared) = find_compared_type(&value.ty, &item_type) else { return Ok(false) };
        if compared != item_type {
            let items = match std::mem::take(array) {
                Expr::ScalarFunction(mut mark) if mark.name() == LIST_ITEMS => mark.args.pop().unwrap_or_default(),
                items => items,
            };
            *array =
                datetime_casts::compared(items, &DataType::List(item), &SqlType::Array(Box::new(compared.clone())));
        }
        convert_all(&mut [value], &compared).map(|_| true)
    }
}

/// The keys of USING and NATURAL.
fn coerce_join_keys(mut join: Join) -> Result<Transformed<LogicalPlan>> {
    let schema = merge_schema(&[&join.left, &join.right]);
    let mut is_changed = false;
    for (left, right) in &mut join.on {
        is_changed |= coerce_pair(left, right, &schema)?;
    }
    Ok(Transformed::new_transformed(LogicalPlan::Join(join), is_changed))
}
