//! The stages of a pipeline: the nodes of a plan that have one input.

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{DFSchema, Result, ScalarValue, not_impl_err};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{self, LogicalPlan, lit};
use datafusion::physical_expr::expressions::{Column, Literal};
use datafusion::physical_expr::{LexOrdering, create_physical_sort_exprs};

use super::aggregate::Aggregation;
use super::filter::{self, Filter};
use super::parameters::Parameterized;
use super::run::Run;
use super::sort::sort;
use super::{Expression, build_batch, compile_columns, evaluate, nullable_schema};

#[derive(Debug)]
pub(super) enum Stage {
    Filter(Filter),
    Project(Vec<Expression>, SchemaRef),
    Aggregate(Aggregation),
    Sort { order: LexOrdering, fetch: Option<usize> },
    Limit(Limit),
}

impl Stage {
    /// `schema` is that of the stage's input, and becomes that of its output.
    pub(super) fn compile(
        node: &LogicalPlan,
        input: &DFSchema,
        schema: &mut SchemaRef,
        props: &ExecutionProps,
    ) -> Result<Stage> {
        Ok(match node {
            LogicalPlan::Filter(filter) => Stage::Filter(Filter::compile([&filter.predicate], input, props)?),
            LogicalPlan::Projection(projection) => {
                let (expressions, fields) = compile_columns(&projection.expr, input, schema, props)?;
                *schema = nullable_schema(&fields);
                Stage::Project(expressions, schema.clone())
            }
            LogicalPlan::Aggregate(aggregate) => {
                let aggregation = Aggregation::compile(aggregate, schema, props)?;
                *schema = aggregation.output.clone();
                Stage::Aggregate(aggregation)
            }
            LogicalPlan::Sort(sort) => {
                let keys = create_physical_sort_exprs(&sort.expr, input, props, &PhysicalPlanningContext::default())?;
                let Some(order) = LexOrdering::new(keys) else { return not_impl_err!("a sort without keys") };
                Stage::Sort { order, fetch: sort.fetch }
            }
            LogicalPlan::Limit(limit) => Stage::Limit(Limit::compile(limit, props)?),
            _ => return not_impl_err!("a node of another kind"),
        })
    }
}

/// OFFSET and LIMIT.
#[derive(Debug)]
pub(super) struct Limit(Parameterized);

impl Limit {
    fn compile(limit: &logical_expr::Limit, props: &ExecutionProps) -> Result<Limit> {
        let absent = lit(ScalarValue::Int64(None));
        let counts = [&limit.skip, &limit.fetch].map(|count| count.as_deref().unwrap_or(&absent));
        Parameterized::compile(counts, &DFSchema::empty(), props).map(Limit)
    }

    /// The rows to skip, and the most rows to return.
    fn bind(&self, parameters: &[ScalarValue]) -> Result<(usize, Option<usize>)> {
        let read = |count: &Expression| match count.downcast_ref::<Literal>().map(Literal::value) {
            Some(ScalarValue::Int64(None)) => Ok(None),
            Some(ScalarValue::Int64(Some(count))) if let Ok(count) = usize::try_from(*count) => Ok(Some(count)),
            _ => not_impl_err!("a limit that is not a count"),
        };
        let counts = self.0.bind(parameters)?;
        Ok((read(&counts[0])?.unwrap_or(0), read(&counts[1])?))
    }
}

/// Passes rows through some stages. `is_filtered` says that they come straight from a filter.
pub(super) async fn run_stages(
    stages: &[Stage],
    mut batches: Vec<RecordBatch>,
    is_filtered: bool,
    run: &mut Run<'_>,
) -> Result<Vec<RecordBatch>> {
    for (n, stage) in stages.iter().enumerate() {
        batches = match stage {
            Stage::Filter(filter) => {
                let conditions = filter.bind(run.parameters)?;
                run.map(batches, usize::MAX, |batch| filter::apply(&conditions, batch)).await?
            }
            Stage::Project(expressions, schema) => {
                let project =
                    |batch: RecordBatch| build_batch(schema, evaluate(expressions, &batch)?, batch.num_rows());
                run.map(batches, usize::MAX, project).await?
            }
            Stage::Aggregate(aggregation) => aggregation.run(batches, is_filtered, run).await?,
            Stage::Sort { order, fetch } => {
                let fetch = fetch.or(count_wanted_rows(&stages[n + 1..], run.parameters)?);
                sort(batches, order, fetch, run).await?
            }
            Stage::Limit(limit) => {
                let (skip, fetch) = limit.bind(run.parameters)?;
                slice_rows(batches, skip, fetch)
            }
        };
    }
    Ok(batches)
}

/// How many rows of their input these stages look at; none for all.
pub(super) fn count_wanted_rows(stages: &[Stage], parameters: &[ScalarValue]) -> Result<Option<usize>> {
    let Some(Stage::Limit(limit)) = stages.iter().find(|stage| !matches!(stage, Stage::Project(..))) else {
        return Ok(None);
    };
    let (skip, fetch) = limit.bind(parameters)?;
    Ok(fetch.and_then(|fetch| skip.checked_add(fetch)))
}

/// The input column that a column of the output is a copy of, if the stages only filter and project.
pub(super) fn trace_column(stages: &[Stage], column: usize) -> Option<usize> {
    stages.iter().rev().try_fold(column, |column, stage| match stage {
        Stage::Filter(_) => Some(column),
        Stage::Project(expressions, _) => Some(expressions[column].downcast_ref::<Column>()?.index()),
        Stage::Aggregate(_) | Stage::Sort { .. } | Stage::Limit(_) => None,
    })
}

pub(super) fn slice_rows(batches: Vec<RecordBatch>, mut skip: usize, fetch: Option<usize>) -> Vec<RecordBatch> {
    let mut wanted = fetch.unwrap_or(usize::MAX);
    let slice = |batch: RecordBatch| {
        let from = skip.min(batch.num_rows());
        let rows = wanted.min(batch.num_rows() - from);
        (skip, wanted) = (skip - from, wanted - rows);
        (rows > 0).then(|| if rows == batch.num_rows() { batch } else { batch.slice(from, rows) })
    };
    batches.into_iter().filter_map(slice).collect()
}
