//! Derives the collation of an expression, and gives the operators and functions in it that order text their keys.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result, ScalarValue};
use datafusion::functions_aggregate::min_max::{max_udaf, min_udaf};
use datafusion::logical_expr::expr::{Exists, InSubquery, ScalarFunction, WindowFunction};
use datafusion::logical_expr::{
    AggregateUDF, BinaryExpr, Expr, ExprSchemable, Operator, Subquery, WindowFunctionDefinition, lit,
};
use sightline_context::catalog::pg_type;
use sightline_context::collation::{Collation, DEFAULT, check_collatable, is_collatable};
use sightline_functions::aggregate::string_agg::DISTINCT;
use sightline_functions::error::to_datafusion;
use sightline_functions::text::collation::Purpose;
use sightline_passes::datatype::comparison_keys::digits;
use sightline_passes::walk::{Walk, copy_expr};
use sightline_types::sql_type::SqlType;

use super::derivation::Derivation;
use super::keys::{assign_type, decode_key, find_type};
use super::{Inputs, Lowering, declared, marker};
use crate::datatype::row_values;

/// What is known of an operand.
#[derive(Clone, Default)]
struct Operand {
    derived: Derivation,
    /// Those of its fields, if it is a row constructor.
    fields: Vec<Operand>,
}

impl Inputs {
    pub(super) fn find_column(&self, column: &Column) -> Option<Derivation> {
        Some(self.columns.get(self.schema.maybe_index_of_column(column)?).copied().unwrap_or_default())
    }
}

impl Lowering<'_> {
    pub(super) fn lower_expr(&mut self, expr: Expr, inputs: &Inputs) -> Result<(Expr, Derivation)> {
        self.lower_operand(expr, inputs).map(|(expr, operand)| (expr, operand.derived))
    }

    pub(super) fn lower_sort_key(&mut self, key: &mut Expr, inputs: &Inputs) -> Result<()> {
        let operand;
        (*key, operand) = self.lower_operand(std::mem::take(key), inputs)?;
        self.encode_sort_key(key, &operand, inputs).map(drop)
    }

    fn lower_operand(&mut self, expr: Expr, inputs: &Inputs) -> Result<(Expr, Operand)> {
        // A node follows its operands, and finds them at the top of the stack.
        let mut stack = Vec::<Operand>::new();
        let lowered = expr.transform_up(|expr| {
            let mut count = 0;
            let counted = expr.map_children(|child| {
                count += 1;
                Ok(Transformed::no(child))
            });
            let (mut expr, operands) = (counted?.data, stack.split_off(stack.len() - count));
            stack.push(match &expr {
                Expr::ScalarFunction(call) if call.name() == row_values::ROW => {
                    Operand { fields: operands, ..Operand::default() }
                }
                _ => Operand { derived: self.lower_operation(&mut expr, &operands, inputs)?, fields: Vec::new() },
            });
            Ok(Transformed::yes(expr))
        });
        Ok((lowered?.data, stack.pop().unwrap_or_default()))
    }

    fn lower_operation(&mut self, expr: &mut Expr, operands: &[Operand], inputs: &Inputs) -> Result<Derivation> {
        let given = list_derivations(operands);
        let derived = match expr {
            Expr::Alias(_) => return Ok(given[0]),
            Expr::Column(column) => return Ok(inputs.find_column(column).unwrap_or_default()),
            Expr::OuterReferenceColumn(_, column) => {
                return Ok(self.outer.iter().rev().find_map(|outer| outer.find_column(column)).unwrap_or_default());
            }
            Expr::ScalarSubquery(subquery) => return self.lower_subquery(subquery, inputs),
            Expr::Exists(Exists { subquery, .. }) | Expr::InSubquery(InSubquery { subquery, .. }) => {
                return self.lower_subquery(subquery, inputs).map(|_| Derivation::Default);
            }
            Expr::GroupingSet(_) => Derivation::Default,
            Expr::BinaryExpr(BinaryExpr {
                left,
                op: Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq,
                right,
            }) => {
                self.encode_operands(&mut [left, right], &given, inputs, Purpose::Compare)?;
                Derivation::Default
            }
            Expr::Case(case) => {
                let results = given[usize::from(case.expr.is_some())..].chunks(2).filter_map(<[_]>::last);
                self.combine(&Vec::from_iter(results.copied()))?
            }
            Expr::ScalarFunction(call) if let Some(marked) = marker::find_collation(call.name()) => {
                *expr = call.args.swap_remove(0);
                find_type(expr, &inputs.schema)?.iter().try_for_each(check_collatable).map_err(to_datafusion)?;
                return Ok(marked);
            }
            Expr::ScalarFunction(call) if call.name() == marker::COLLATION_FOR => {
                *expr = lit(ScalarValue::Utf8View(self.name_collation(&call.args[0], given[0], inputs)?));
                Derivation::Default
            }
            Expr::ScalarFunction(call) if let Some(oid) = declared::find_result_collation(self.ctx, call.name()) => {
                Derivation::Implicit(oid)
            }
            Expr::ScalarFunction(call) => {
                if let Some(chosen) = self.lower_function(call, &given, inputs)? {
                    *expr = chosen;
                }
                self.combine(&given)?
            }
            // The node checks the type of the result, which may be a key by now.
            Expr::AggregateFunction(call) => {
                for (key, operand) in call.params.order_by.iter_mut().rev().zip(operands.iter().rev()) {
                    self.encode_sort_key(&mut key.expr, operand, inputs)?;
                }
                return self.lower_aggregate(&mut call.func, &mut call.params.args, operands, inputs);
            }
            Expr::WindowFunction(call) => return self.lower_window(call, operands, inputs),
            _ => self.combine(&given)?,
        };
        let has_collation = || find_type(expr, &inputs.schema).is_ok_and(|ty| ty.as_ref().is_none_or(is_collatable));
        Ok(if derived != Derivation::Default && has_collation() { derived } else { Derivation::Default })
    }

    /// Returns the collation of its first column.
    fn lower_subquery(&mut self, subquery: &mut Subquery, inputs: &Inputs) -> Result<Derivation> {
        self.outer.push(inputs.clone());
        let (plan, columns) = self.lower_plan(Arc::unwrap_or_clone(std::mem::take(&mut subquery.subquery)))?;
        self.outer.pop();
        subquery.subquery = Arc::new(plan);
        Ok(columns.first().copied().unwrap_or_default().leave_query())
    }

    /// Returns what replaces the call, if it now chooses among keys.
    fn lower_function(&self, call: &mut ScalarFunction, given: &[Derivation], inputs: &Inputs) -> Result<Option<Expr>> {
        let (count, purpose) = match call.name() {
            "any_lt" | "any_le" | "any_gt" | "any_ge" | "all_lt" | "all_le" | "all_gt" | "all_ge" | "btarraycmp" => {
                (2, Purpose::Compare)
            }
            "greatest" | "least" => (call.args.len(), Purpose::Choose),
            "array_sorted" => (1, Purpose::Choose),
            _ => return Ok(None),
        };
        let Some(order) = self.find_order(given)? else { return Ok(None) };
        if let (Purpose::Compare, [value, array]) = (purpose, &mut call.args[..]) {
            // The two sides of ANY differ in type, so neither can take the other's.
            if call.func.name() != "btarraycmp" && find_type(value, &inputs.schema)?.is_none() {
                assign_type(value, &SqlType::Varchar(None));
            }
            if find_type(array, &inputs.schema)?.is_none() {
                assign_type(array, &SqlType::Array(Box::new(SqlType::Varchar(None))));
            }
        }
        let Ok((_, result)) = Expr::ScalarFunction(call.clone()).to_field(&inputs.schema) else { return Ok(None) };
        let is_encoded =
            order.encode_all(&mut Vec::from_iter(call.args.iter_mut().take(count)), &inputs.schema, purpose)?;
        Ok((is_encoded && purpose == Purpose::Choose)
            .then(|| decode_key(call.func.call(std::mem::take(&mut call.args)), &result)))
    }

    /// An aggregate that returns one of its values then returns a key, which its node decodes.
    fn lower_aggregate(
        &self,
        function: &mut Arc<AggregateUDF>,
        args: &mut Vec<Expr>,
        operands: &[Operand],
        inputs: &Inputs,
    ) -> Result<Derivation> {
        let given = list_derivations(&operands[..args.len()]);
        // That of an extension type is called `min of citext`.
        let name = function.name().trim_end_matches(" of citext").to_owned();
        match (name.as_str(), &mut args[..]) {
            ("min" | "max", [value]) => {
                let is_encoded = self.encode_operands(&mut [value], &given, inputs, Purpose::Choose)?;
                if is_encoded {
                    *function = if name == "min" { min_udaf() } else { max_udaf() };
                }
            }
            ("median" | "ordered_mode" | "ordered_percentile_disc", [.., value]) => {
                self.encode_operands(&mut [value], &given, inputs, Purpose::Choose)?;
            }
            ("first" | "last" | "arg_min" | "arg_max", [_, key]) => {
                self.encode_sort_key(key, &operands[1], inputs)?;
                return Ok(given[0]);
            }
            ("ordered_rank" | "ordered_dense_rank" | "ordered_percent_rank" | "ordered_cume_dist", [_, rest @ ..]) => {
                let width = rest.len() / 2;
                let (row, keys) = rest.split_at_mut(width);
                for (n, (value, key)) in (1..).zip(row.iter_mut().zip(keys)) {
                    self.encode_operands(&mut [value, key], &[given[n], given[width + n]], inputs, Purpose::Compare)?;
                }
                return Ok(Derivation::Default);
            }
            ("ordered_string_agg", [spec, value, _, keys @ ..]) => {
                for (key, operand) in keys.iter_mut().zip(&operands[3..]) {
                    self.encode_sort_key(key, operand, inputs)?;
                }
                // DISTINCT sorts even without ORDER BY.
                if spec.as_literal().and_then(|spec| spec.try_as_str()?) == Some(DISTINCT) {
                    let mut key = copy_expr(value);
                    if self.encode_sort_key(&mut key, &operands[1], inputs)? {
                        args.push(key);
                    }
                }
                return self.combine(&given[..3]);
            }
            _ => {}
        }
        self.combine(&given)
    }

    fn lower_window(&self, call: &mut WindowFunction, operands: &[Operand], inputs: &Inputs) -> Result<Derivation> {
        let params = &mut call.params;
        for (key, operand) in params.order_by.iter_mut().zip(&operands[params.args.len() + params.partition_by.len()..])
        {
            if self.encode_sort_key(&mut key.expr, operand, inputs)? {
                let field = key.expr.to_field(&inputs.schema)?.1;
                if *field.data_type() == DataType::Binary {
                    key.expr = digits(std::mem::take(&mut key.expr), &field);
                }
            }
        }
        match &mut call.fun {
            WindowFunctionDefinition::AggregateUDF(function) => {
                self.lower_aggregate(function, &mut params.args, operands, inputs)
            }
            WindowFunctionDefinition::WindowUDF(_) => self.combine(&list_derivations(&operands[..params.args.len()])),
        }
    }

    fn encode_sort_key(&self, key: &mut Expr, operand: &Operand, inputs: &Inputs) -> Result<bool> {
        if let Expr::ScalarFunction(row) = key {
            for (value, field) in row.args.iter_mut().zip(&operand.fields) {
                self.encode_sort_key(value, field, inputs)?;
            }
        }
        self.check_conflict(operand.derived)?;
        self.encode_operands(&mut [key], &[operand.derived], inputs, Purpose::Compare)
    }

    /// Returns whether the values have become keys.
    fn encode_operands(
        &self,
        values: &mut [&mut Expr],
        given: &[Derivation],
        inputs: &Inputs,
        purpose: Purpose,
    ) -> Result<bool> {
        self.find_order(given)?.map_or(Ok(false), |order| order.encode_all(values, &inputs.schema, purpose))
    }

    /// The result of COLLATION FOR.
    fn name_collation(&self, value: &Expr, derived: Derivation, inputs: &Inputs) -> Result<Option<String>> {
        let oid = match (derived, find_type(value, &inputs.schema)?) {
            (Derivation::Implicit(oid) | Derivation::Explicit(oid), _) => oid,
            (Derivation::Default, Some(ty)) => {
                check_collatable(&ty).map_err(to_datafusion)?;
                pg_type::by_oid(ty.oid()).map_or(DEFAULT, |known| known.collation)
            }
            _ => return Ok(None),
        };
        Ok(Some(Collation::get(&self.ctx.snapshot.catalog, oid).map_err(to_datafusion)?.format_name(self.ctx)))
    }
}

fn list_derivations(operands: &[Operand]) -> Vec<Derivation> {
    operands.iter().map(|operand| operand.derived).collect()
}
