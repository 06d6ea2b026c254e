//! A body that is only a select list. It is evaluated on whole batches, so each argument is computed once.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{DataType, Schema, SchemaRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, DataFusionError};
use datafusion::logical_expr::{EmptyRelation, Expr, ExprSchemable, LogicalPlan, ident};
use datafusion::physical_plan::PhysicalExpr;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_passes::walk::Walk;
use sightline_plan::assignment_cast::{compile, compile_folded};
use sightline_plan::effects::has_effects;
use sightline_plan::routine::{has_function, is_statement_time};
use sightline_types::error::Result;

use super::body::{Body, PlannedBody, assemble};
use crate::function::{Evaluate, is_routine};

pub(super) struct ExpressionBody {
    /// A column for each parameter, named as its placeholder.
    schema: SchemaRef,
    columns: Vec<Arc<dyn PhysicalExpr>>,
    has_fields: bool,
    result: DataType,
    /// A condition, which can replace its calls so that scans can prune by it.
    condition: Option<Expr>,
    /// Folding replaces functions of the session by their values. The unfolded expressions keep their hold on the statement's context,
    /// which tells the plan cache that they were used.
    _unfolded: Vec<Expr>,
    /// Set if the time of the statement is compiled in, for the same reason.
    _ctx: Option<Arc<QueryContext>>,
}

/// The expressions of a plan that only projects one empty row, with columns in place of placeholders.
fn flatten(plan: &LogicalPlan) -> Option<Vec<Expr>> {
    let projection = match plan {
        LogicalPlan::EmptyRelation(EmptyRelation { produce_one_row: true, .. }) => return Some(Vec::new()),
        LogicalPlan::Projection(projection) => projection,
        _ => return None,
    };
    let below = flatten(&projection.input)?;
    let needs_query = || DataFusionError::Plan("the body needs a query".to_owned());
    let replace = |part: Expr| match part {
        Expr::Column(column) => {
            Ok(Transformed::yes(below[projection.input.schema().index_of_column(&column)?].clone()))
        }
        Expr::Placeholder(parameter) => Ok(Transformed::yes(ident(parameter.id))),
        Expr::Alias(alias) => Ok(Transformed::yes(*alias.expr)),
        Expr::ScalarSubquery(_) | Expr::Exists(_) | Expr::InSubquery(_) => Err(needs_query()),
        Expr::ScalarFunction(call) if call.func.as_async().is_some() => Err(needs_query()),
        other => Ok(Transformed::no(other)),
    };
    projection.expr.iter().map(|expr| Some(expr.clone().transform_up(replace).ok()?.data)).collect()
}

impl ExpressionBody {
    /// None if the body needs a query.
    pub(super) fn compile(
        ctx: &Arc<QueryContext>,
        body: &Body,
        planned: &PlannedBody,
    ) -> Result<Option<ExpressionBody>> {
        let Some(exprs) = flatten(&planned.plan) else { return Ok(None) };
        // Compiling `coalesce` repeats its arguments.
        if has_function(&planned.plan, |function| function.name() == "coalesce")?
            && has_function(&planned.plan, has_effects)?
        {
            return Ok(None);
        }
        let fields = body.inputs.iter().zip(1..).map(|(ty, number): (_, usize)| ty.field(&format!("${number}"), true));
        let schema = DFSchema::try_from(Schema::new(fields.collect::<Vec<_>>())).map_err(from_datafusion)?;
        // Folding would run other routines while the statement is only planned.
        let folds = !has_function(&planned.plan, is_routine)?;
        let (mut columns, mut condition, result) = (Vec::with_capacity(exprs.len()), None, body.result.arrow());
        for expr in exprs.iter().cloned() {
            if folds {
                let (folded, compiled) = compile_folded(ctx, expr, &schema)?;
                let is_condition = result == DataType::Boolean && folded.get_type(&schema).is_ok_and(|ty| ty == result);
                condition = (is_condition && !folded.is_volatile()).then_some(folded);
                columns.push(compiled);
            } else {
                columns.push(compile(ctx, expr, &schema)?);
            }
        }
        let held = has_function(&planned.plan, is_statement_time)?.then(|| ctx.clone());
        let (schema, has_fields) = (schema.inner().clone(), planned.has_fields);
        Ok(Some(ExpressionBody { schema, columns, has_fields, result, condition, _unfolded: exprs, _ctx: held }))
    }
}

impl Evaluate for ExpressionBody {
    fn evaluate(&self, arguments: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let batch = RecordBatch::try_new_with_options(self.schema.clone(), arguments.to_vec(), &options)?;
        let columns = self.columns.iter().map(|column| column.evaluate(&batch)?.into_array(rows));
        let columns = columns.collect::<datafusion::common::Result<Vec<_>>>().map_err(from_datafusion)?;
        assemble(&columns, self.has_fields, &self.result)
    }

    fn inline(&self, arguments: &[Expr]) -> Option<Expr> {
        let condition = self.condition.as_ref().filter(|_| arguments.iter().all(is_simple))?;
        let inlined = condition.clone().transform_up(|part| match part {
            Expr::Column(column) => Ok(Transformed::yes(arguments[self.schema.index_of(&column.name)?].clone())),
            other => Ok(Transformed::no(other)),
        });
        Some(inlined.ok()?.data)
    }
}

/// Whether an argument may be computed any number of times.
fn is_simple(argument: &Expr) -> bool {
    match argument {
        Expr::Cast(cast) => is_simple(&cast.expr),
        other => matches!(other, Expr::Column(_) | Expr::Literal(..) | Expr::Placeholder(_)),
    }
}
