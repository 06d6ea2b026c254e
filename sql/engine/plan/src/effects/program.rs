//! Compiles an expression to steps that call each function that acts or waits once, for the rows that reach it.
//!
//! Everything between such calls is an ordinary physical expression, which reads their results as further columns.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, RecordBatch, RecordBatchOptions, new_null_array};
use arrow::compute::{filter_record_batch, interleave, not};
use arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::{BinaryExpr, Case, Expr, ExprSchemable, Operator, binary_expr, ident, lit, when};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::async_scalar_function::AsyncFuncExpr;
use datafusion::physical_plan::metrics::Count;
use futures::future::BoxFuture;
use sightline_functions::numeric::cast_array;
use sightline_passes::walk::Walk;
use sightline_syntax::column_names::hide;

use super::{has_call, has_effects};

/// Compiles an expression that has no such call, or has one only at its root.
pub(super) type Compile<'a> = &'a dyn Fn(Expr, &DFSchema) -> Result<Arc<dyn PhysicalExpr>>;

#[derive(Debug)]
pub(super) enum Step {
    Compute(Arc<dyn PhysicalExpr>),
    /// A call that acts.
    Call(Arc<dyn PhysicalExpr>),
    Await(AsyncFuncExpr),
    /// Appends each value to the batch as a column, and then runs the body.
    Bind {
        values: Vec<(FieldRef, Step)>,
        body: Box<Step>,
    },
    /// Each row gets the result of the first arm whose condition holds, or else NULL.
    Choose {
        arms: Vec<(Step, Step)>,
        result: DataType,
    },
}

/// What the steps of one partition share.
pub(super) struct Run {
    pub(super) options: Arc<ConfigOptions>,
    /// One for each row of each call that acts or waits.
    pub(super) calls: Count,
}

fn needs_steps(expr: &Expr) -> bool {
    has_call(expr, |function| has_effects(function) || function.as_async().is_some())
}

/// The column of the value that is bound after so many others.
fn name_value(schema: &DFSchema, earlier: usize) -> String {
    hide("bound", schema.fields().len() + earlier)
}

impl Step {
    pub(super) fn compile(expr: Expr, schema: &DFSchema, compile: Compile<'_>) -> Result<Step> {
        if !needs_steps(&expr) || matches!(expr, Expr::HigherOrderFunction(_)) {
            return compile(expr, schema).map(Step::Compute);
        }
        let value = |earlier| ident(name_value(schema, earlier));
        match expr {
            Expr::Alias(alias) => Step::compile(*alias.expr, schema, compile),
            Expr::Case(Case { expr: Some(operand), when_then_expr, else_expr }) => {
                let arms = when_then_expr.into_iter().map(|(when, then)| (Box::new(value(0).eq(*when)), then));
                Step::bind(vec![*operand], Expr::Case(Case::new(None, arms.collect(), else_expr)), schema, compile)
            }
            Expr::Case(case) => Step::choose(case, schema, compile),
            Expr::BinaryExpr(BinaryExpr { left, op: op @ (Operator::And | Operator::Or), right }) => {
                let is_open = if op == Operator::And { value(0).is_not_false() } else { value(0).is_not_true() };
                let values = vec![*left, when(is_open, *right).end()?];
                Step::bind(values, binary_expr(value(0), op, value(1)), schema, compile)
            }
            Expr::ScalarFunction(mut call) if matches!(call.name(), "coalesce" | "nvl") && call.args.len() > 1 => {
                let first = call.args.remove(0);
                let rest = if call.args.len() == 1 { call.args.remove(0) } else { Expr::ScalarFunction(call) };
                Step::bind(vec![first], when(value(0).is_not_null(), value(0)).otherwise(rest)?, schema, compile)
            }
            other => Step::compile_strict(other, schema, compile),
        }
    }

    /// For an expression that evaluates all its operands.
    fn compile_strict(expr: Expr, schema: &DFSchema, compile: Compile<'_>) -> Result<Step> {
        let mut values = Vec::new();
        let body = expr.map_children(|operand| {
            if !needs_steps(&operand) {
                return Ok(Transformed::no(operand));
            }
            values.push(operand);
            Ok(Transformed::yes(ident(name_value(schema, values.len() - 1))))
        });
        match body?.data {
            body if !values.is_empty() => Step::bind(values, body, schema, compile),
            Expr::ScalarFunction(call) if call.func.as_async().is_some() => {
                let name = call.name().to_owned();
                let compiled = compile(Expr::ScalarFunction(call), schema)?;
                AsyncFuncExpr::try_new(name, compiled, schema.as_arrow()).map(Step::Await)
            }
            body => compile(body, schema).map(Step::Call),
        }
    }

    fn bind(exprs: Vec<Expr>, body: Expr, schema: &DFSchema, compile: Compile<'_>) -> Result<Step> {
        let (mut schema, mut values) = (schema.clone(), Vec::new());
        for expr in exprs {
            let field =
                expr.to_field(&schema)?.1.as_ref().clone().with_name(name_value(&schema, 0)).with_nullable(true);
            values.push((Arc::new(field.clone()), Step::compile(expr, &schema, compile)?));
            schema.merge(&DFSchema::try_from(Schema::new(vec![field]))?);
        }
        Ok(Step::Bind { values, body: Box::new(Step::compile(body, &schema, compile)?) })
    }

    fn choose(case: Case, schema: &DFSchema, compile: Compile<'_>) -> Result<Step> {
        let result = Expr::Case(case.clone()).get_type(schema)?;
        let otherwise = case.else_expr.map(|otherwise| (Box::new(lit(true)), otherwise));
        let compile_arm = |(condition, then): (Box<Expr>, Box<Expr>)| {
            Ok((Step::compile(*condition, schema, compile)?, Step::compile(*then, schema, compile)?))
        };
        let arms = case.when_then_expr.into_iter().chain(otherwise).map(compile_arm).collect::<Result<_>>()?;
        Ok(Step::Choose { arms, result })
    }

    /// The value of each row of a batch, which must have some, in this type.
    pub(super) fn run<'a>(
        &'a self,
        batch: &'a RecordBatch,
        ty: &'a DataType,
        run: &'a Run,
    ) -> BoxFuture<'a, Result<ArrayRef>> {
        Box::pin(async move {
            let rows = batch.num_rows();
            if matches!(self, Step::Call(_) | Step::Await(_)) {
                run.calls.add(rows);
            }
            let values = match self {
                Step::Compute(expr) | Step::Call(expr) => expr.evaluate(batch)?.into_array(rows)?,
                Step::Await(call) => call.invoke_with_args(batch, run.options.clone()).await?.into_array(rows)?,
                Step::Bind { values, body } => {
                    let (mut batch, mut fields) = (batch.clone(), batch.schema().fields().to_vec());
                    for (field, step) in values {
                        let mut columns = batch.columns().to_vec();
                        columns.push(step.run(&batch, field.data_type(), run).await?);
                        fields.push(field.clone());
                        let size = RecordBatchOptions::new().with_row_count(Some(rows));
                        batch =
                            RecordBatch::try_new_with_options(Arc::new(Schema::new(fields.clone())), columns, &size)?;
                    }
                    body.run(&batch, ty, run).await?
                }
                Step::Choose { arms, result } => run_arms(arms, result, batch.clone(), run).await?,
            };
            if values.data_type() == ty { Ok(values) } else { cast_array(&values, ty) }
        })
    }

    /// Whether it is true for each row. NULL counts as false.
    pub(super) async fn test(&self, batch: &RecordBatch, run: &Run) -> Result<BooleanArray> {
        let values = self.run(batch, &DataType::Boolean, run).await?;
        let values = values.as_boolean();
        let holds = values.nulls().map_or_else(|| values.values().clone(), |known| values.values() & known.inner());
        Ok(BooleanArray::new(holds, None))
    }
}

async fn run_arms(arms: &[(Step, Step)], result: &DataType, mut rest: RecordBatch, run: &Run) -> Result<ArrayRef> {
    let mut parts = vec![new_null_array(result, 1)];
    // For each row, the part that has its result and the position there.
    let mut sources = vec![(0, 0); rest.num_rows()];
    let mut rest_rows = (0..rest.num_rows()).collect::<Vec<_>>();
    for (condition, then) in arms {
        if rest_rows.is_empty() {
            break;
        }
        let holds = condition.test(&rest, run).await?;
        if holds.true_count() == 0 {
            continue;
        }
        for (position, index) in holds.values().set_indices().enumerate() {
            sources[rest_rows[index]] = (parts.len(), position);
        }
        parts.push(then.run(&filter_record_batch(&rest, &holds)?, result, run).await?);
        let is_left = not(&holds)?;
        rest_rows = is_left.values().set_indices().map(|index| rest_rows[index]).collect();
        rest = filter_record_batch(&rest, &is_left)?;
    }
    Ok(interleave(&parts.iter().map(AsRef::as_ref).collect::<Vec<_>>(), &sources)?)
}
