//! Expressions that are compiled with their parameters as extra columns, which each run replaces by constants.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema, SchemaRef};
use datafusion::common::metadata::FieldMetadata;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{self, DFSchema, Result, ScalarValue, not_impl_err};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::{ColumnarValue, Expr};
use datafusion::physical_expr::expressions::{Column, InListExpr, Literal, in_list};
use sightline_passes::walk::Walk;

use super::{Expression, build_unit_batch, compile_expression};

#[derive(Debug)]
pub(super) struct Parameterized {
    /// Each with whether it has parameters.
    expressions: Vec<(Expression, bool)>,
    /// The columns of the input, followed by one for each parameter.
    schema: SchemaRef,
    /// For each extra column, the position of its parameter.
    parameters: Vec<usize>,
    /// One row without columns, over which constants are computed.
    unit: RecordBatch,
}

impl Parameterized {
    pub(super) fn compile<'a>(
        exprs: impl IntoIterator<Item = &'a Expr>,
        input: &DFSchema,
        props: &ExecutionProps,
    ) -> Result<Parameterized> {
        let (mut fields, mut parameters, mut rewritten) = (Vec::new(), Vec::new(), Vec::new());
        for expr in exprs {
            rewritten.push(expr.clone().transform_up(|expr| {
                let Expr::Placeholder(placeholder) = &expr else { return Ok(Transformed::no(expr)) };
                let position =
                    placeholder.id.trim_start_matches('$').parse::<usize>().ok().and_then(|n| n.checked_sub(1));
                let (Some(position), Some(field)) = (position, &placeholder.field) else {
                    return not_impl_err!("a parameter without a type");
                };
                let name = format!("${}", fields.len());
                fields.push(Field::new(&name, field.data_type().clone(), true).with_metadata(field.metadata().clone()));
                parameters.push(position);
                Ok(Transformed::yes(Expr::Column(common::Column::new_unqualified(name))))
            })?);
        }
        let schema = input.join(&DFSchema::try_from(Schema::new(fields))?)?;
        let compile = |expr: Transformed<Expr>| -> Result<_> {
            Ok((compile_expression(&expr.data, &schema, props)?, expr.transformed))
        };
        Ok(Parameterized {
            expressions: rewritten.into_iter().map(compile).collect::<Result<_>>()?,
            schema: schema.inner().clone(),
            parameters,
            unit: build_unit_batch()?,
        })
    }

    /// The expressions with the values of their parameters, and with constant parts computed.
    pub(super) fn bind(&self, values: &[ScalarValue]) -> Result<Vec<Expression>> {
        let bind = |(expression, has_parameters): &(Expression, bool)| -> Result<Expression> {
            match has_parameters {
                true => Ok(expression.clone().transform_up(|node| self.bind_node(node, values))?.data),
                false => Ok(expression.clone()),
            }
        };
        self.expressions.iter().map(bind).collect()
    }

    fn bind_node(&self, node: Expression, values: &[ScalarValue]) -> Result<Transformed<Expression>> {
        if let Some(column) = node.downcast_ref::<Column>() {
            let width = self.schema.fields().len() - self.parameters.len();
            let Some(extra) = column.index().checked_sub(width) else { return Ok(Transformed::no(node)) };
            let field = self.schema.field(column.index());
            return match self.parameters.get(extra).and_then(|position| values.get(*position)) {
                Some(value) if value.data_type() == *field.data_type() => {
                    Ok(Transformed::yes(build_literal(value.clone(), field)))
                }
                _ => not_impl_err!("a value of another type than its parameter"),
            };
        }
        let children = node.children();
        if !children.is_empty() && children.iter().all(|child| child.is::<Literal>()) {
            let value = match node.evaluate(&self.unit)? {
                ColumnarValue::Scalar(value) => value,
                ColumnarValue::Array(array) => ScalarValue::try_from_array(&array, 0)?,
            };
            let field = node.return_field(&self.schema)?;
            return Ok(Transformed::yes(build_literal(value, &field)));
        }
        // A list builds its hash set when it is created.
        if let Some(list) = node.downcast_ref::<InListExpr>() {
            return in_list(list.expr().clone(), list.list().to_vec(), &list.negated(), &self.schema)
                .map(Transformed::yes);
        }
        Ok(Transformed::no(node))
    }
}

/// A constant with the SQL type of a field.
fn build_literal(value: ScalarValue, field: &Field) -> Expression {
    Arc::new(Literal::new_with_metadata(value, (!field.metadata().is_empty()).then(|| FieldMetadata::from(field))))
}
