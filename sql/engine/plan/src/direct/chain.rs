//! A source of rows and the stages that they pass through.

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, not_impl_err};
use datafusion::logical_expr::LogicalPlan;
use futures::FutureExt;
use futures::future::BoxFuture;

use super::join::Join;
use super::join::hint::Hint;
use super::run::Run;
use super::scan::Scan;
use super::series::Series;
use super::stage::{Stage, run_stages, trace_column};
use super::{Compiler, nullable_schema};

/// Assumed for a source that is not a table.
const DERIVED_ROWS: u64 = 100;

#[derive(Debug)]
pub(super) struct Chain {
    source: Source,
    stages: Vec<Stage>,
    pub(super) output: SchemaRef,
}

#[derive(Debug)]
enum Source {
    Table(Scan),
    Join(Box<Join>),
    Series(Series),
}

/// The rows of one side of a join.
pub(super) struct Size {
    /// In its table.
    pub(super) stored: u64,
    /// A rough guess.
    pub(super) returned: u64,
}

impl Chain {
    pub(super) fn compile(node: &LogicalPlan, compiler: &Compiler<'_>) -> Result<Chain> {
        let start = |source, output| Ok(Chain { source, stages: Vec::new(), output });
        let input = match (node, node.inputs().as_slice()) {
            (LogicalPlan::TableScan(scan), _) if let Some(table) = (compiler.find_table)(scan) => {
                let output = nullable_schema(scan.projected_schema.fields());
                return start(Source::Table(Scan::compile(scan, table, output.clone(), compiler.props)), output);
            }
            (LogicalPlan::TableScan(_) | LogicalPlan::Unnest(_), _) => {
                let output = nullable_schema(node.schema().fields());
                return start(Source::Series(Series::compile(node, output.clone(), compiler.props)?), output);
            }
            (LogicalPlan::Join(join), _) => {
                let join = Join::compile(join, compiler)?;
                let output = join.output.clone();
                return start(Source::Join(Box::new(join)), output);
            }
            (_, [input]) => *input,
            _ => return not_impl_err!("a node without exactly one input"),
        };
        let mut chain = Chain::compile(input, compiler)?;
        // The only extension here is a barrier. Stages run in the order of the plan, which is all that it requires.
        if matches!(node, LogicalPlan::SubqueryAlias(_) | LogicalPlan::Extension(_)) {
            return Ok(chain);
        }
        match (Stage::compile(node, input.schema(), &mut chain.output, compiler.props)?, &mut chain.source) {
            (Stage::Filter(filter), Source::Table(scan)) if chain.stages.is_empty() && !scan.is_filtered => {
                scan.set_filter(filter);
            }
            (stage, _) => chain.stages.push(stage),
        }
        Ok(chain)
    }

    /// The rows; none if a table has too many, or they are not in memory. Rows that contradict a hint may be left out.
    pub(super) fn run<'a>(
        &'a self,
        run: &'a mut Run<'_>,
        hints: &'a [Hint],
    ) -> BoxFuture<'a, Result<Option<Vec<RecordBatch>>>> {
        async move {
            let batches = match &self.source {
                Source::Table(scan) => return scan.run(&self.stages, run, hints).await,
                Source::Join(join) => join.run(run).await?,
                Source::Series(series) => Some(series.run(run)?),
            };
            let Some(batches) = batches else { return Ok(None) };
            run_stages(&self.stages, batches, false, run).await.map(Some)
        }
        .boxed()
    }

    /// The column of its table that an output column is a copy of, if it only filters and projects a table.
    pub(super) fn find_scanned_column(&self, column: usize) -> Option<usize> {
        trace_column(&self.stages, column).filter(|_| matches!(self.source, Source::Table(_)))
    }

    pub(super) fn estimate_size(&self, run: &Run<'_>) -> Size {
        match &self.source {
            Source::Table(scan) => scan.estimate_size(run),
            Source::Join(_) | Source::Series(_) => Size { stored: 0, returned: DERIVED_ROWS },
        }
    }
}
