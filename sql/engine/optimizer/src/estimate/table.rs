//! Estimates a scan by evaluating its filters on samples of the table.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::filter;
use datafusion::common::cast::as_boolean_array;
use datafusion::common::hash_utils::{RandomState, create_hashes};
use datafusion::common::{DFSchema, HashMap};
use datafusion::execution::context::ExecutionProps;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, Volatility};
use datafusion::physical_expr::create_physical_expr;
use sightline_context::query::QueryContext;
use sightline_passes::walk::Walk;
use sightline_scan::table::Table;

use super::distribution::{Distribution, Quantiles};
use super::read::extrapolate_distinct;
use super::samples::{Sample, find_aligned_samples, find_sample};
use super::{Estimate, Evidence, guess_selectivity};

/// If zone maps leave less than this share of a table, they are more precise than a sample.
const PRUNED_SHARE: f64 = 0.05;
/// Zone maps are only consulted for tables with more rows, whose samples have gaps.
const PRUNED_ROWS_MIN: f64 = 200_000.0;
/// The quantiles of fewer values are too rough to divide work by.
const PASSED_VALUES_MIN: usize = 256;

/// A table under the filters of one scan.
pub(super) struct FilteredTable<'a> {
    ctx: &'a QueryContext,
    table: Table,
    evidence: Evidence,
    pub(super) rows: f64,
    /// The rows of the samples that pass, and the layout of those samples.
    matches: Option<(BooleanArray, u64)>,
    distributions: RefCell<HashMap<usize, Option<Distribution>>>,
}

impl<'a> FilteredTable<'a> {
    pub(super) fn new(ctx: &'a QueryContext, state: &SessionState, table: &Table, filters: &[Expr]) -> Self {
        let filters = unnormalize_cols(filters.iter().cloned());
        let total = table.snapshot().rows() as f64;
        let sampled = sample_columns(ctx, table, &filters);
        let (mut guessed, mut independent, mut passed) = (1.0, 1.0, None::<BooleanBuffer>);
        for condition in &filters {
            match sampled.as_ref().and_then(|(batch, schema, _)| evaluate_condition(condition, batch, schema)) {
                Some(rows) => {
                    independent *= (rows.count_set_bits() as f64).max(0.5) / rows.len() as f64;
                    passed = Some(passed.map_or_else(|| rows.clone(), |earlier| &earlier & &rows));
                }
                None => guessed *= guess_selectivity(condition, &Estimate::with_rows(total)),
            }
        }
        let share = passed.as_ref().map_or(1.0, |passed| match passed.count_set_bits() {
            0 => f64::min(independent, 0.5 / passed.len() as f64),
            count => count as f64 / passed.len() as f64,
        });
        let mut rows = total * share * guessed;
        if total >= PRUNED_ROWS_MIN
            && share < PRUNED_SHARE
            && let Ok(left) = table.rows_left(state, &filters)
            && (left as f64) < total * PRUNED_SHARE
        {
            rows = rows.clamp(left as f64 / 8.0, left as f64);
        }
        let matches = passed.filter(|passed| passed.count_set_bits() > 0).zip(sampled);
        let matches = matches.map(|(passed, (_, _, layout))| (BooleanArray::new(passed, None), layout));
        FilteredTable { rows: rows.max(1.0), matches, ..FilteredTable::unfiltered(ctx, table, Evidence::Values) }
    }

    pub(super) fn unfiltered(ctx: &'a QueryContext, table: &Table, evidence: Evidence) -> Self {
        let rows = table.snapshot().rows().max(1) as f64;
        FilteredTable { ctx, table: table.clone(), evidence, rows, matches: None, distributions: RefCell::default() }
    }

    /// The distribution of the column at `position` in the rows that pass.
    pub(super) fn find_distribution(&self, position: usize) -> Option<Distribution> {
        let describe = || Some(self.describe_sample(find_sample(self.ctx, &self.table, position)?.as_ref()));
        *self.distributions.borrow_mut().entry(position).or_insert_with(describe)
    }

    /// A sample of the column at `position` in the rows that pass, or in all rows if too few of the sample do.
    pub(super) fn find_values(&self, position: usize) -> Option<ArrayRef> {
        let sample = find_sample(self.ctx, &self.table, position)?;
        let passed = self.filter_sample(&sample).filter(|passed| passed.len() >= PASSED_VALUES_MIN);
        Some(passed.unwrap_or_else(|| sample.values.clone()))
    }

    fn filter_sample(&self, sample: &Sample) -> Option<ArrayRef> {
        let (matches, _) = self.matches.as_ref().filter(|(_, layout)| *layout == sample.layout)?;
        filter(&sample.values, matches).ok()
    }

    fn describe_sample(&self, sample: &Sample) -> Distribution {
        if self.evidence == Evidence::Counts {
            return Distribution::unique(sample.distinct);
        }
        let passed = self.filter_sample(sample);
        let values = passed.as_ref().unwrap_or(&sample.values);
        let distinct = passed.as_ref().and_then(|passed| estimate_distinct(passed, self.rows));
        let after = passed.as_ref().and_then(Quantiles::of_array);
        Distribution {
            domain: sample.distinct,
            distinct: distinct.unwrap_or(self.rows).min(sample.distinct),
            valid: (1.0 - values.null_count() as f64 / values.len().max(1) as f64).max(1e-4),
            quantiles: sample.quantiles.map(|before| (before, after.unwrap_or(before))),
        }
    }
}

/// The number of distinct values among `rows` rows, of which `values` is a sample.
fn estimate_distinct(values: &ArrayRef, rows: f64) -> Option<f64> {
    let mut hashes = vec![0; values.len()];
    create_hashes([values], &RandomState::default(), &mut hashes).ok()?;
    let mut counts = HashMap::<u64, u32>::with_capacity(hashes.len());
    hashes.into_iter().for_each(|hash| *counts.entry(hash).or_default() += 1);
    Some(extrapolate_distinct(counts.into_values(), values.len() as f64 / rows))
}

/// The samples of the columns that the filters read, their schema and their layout.
fn sample_columns(ctx: &QueryContext, table: &Table, filters: &[Expr]) -> Option<(RecordBatch, DFSchema, u64)> {
    let schema = table.snapshot().schema();
    let columns = filters.iter().flat_map(Expr::column_refs).filter_map(|column| schema.index_of(&column.name).ok());
    let positions = columns.filter(|position| !schema.field(*position).data_type().is_nested());
    let positions = Vec::from_iter(positions.collect::<BTreeSet<_>>());
    let samples = find_aligned_samples(ctx, table, &positions)?;
    let layout = samples.first().filter(|sample| !sample.values.is_empty())?.layout;
    let schema = Arc::new(schema.project(&positions).ok()?);
    let batch = RecordBatch::try_new(schema.clone(), samples.iter().map(|s| s.values.clone()).collect()).ok()?;
    Some((batch, DFSchema::try_from(schema).ok()?, layout))
}

/// The rows that pass. Errors are ignored, because the query may never evaluate the condition for these rows.
fn evaluate_condition(condition: &Expr, batch: &RecordBatch, schema: &DFSchema) -> Option<BooleanBuffer> {
    let is_impure = |expr: &Expr| match expr {
        Expr::ScalarFunction(call) => {
            Ok(call.func.signature().volatility == Volatility::Volatile || call.func.as_async().is_some())
        }
        _ => Ok(false),
    };
    if condition.exists(is_impure).ok()? {
        return None;
    }
    let (props, context) = (ExecutionProps::new(), PhysicalPlanningContext::default());
    let condition = create_physical_expr(condition, schema, &props, &context).ok()?;
    let result = condition.evaluate(batch).ok()?.into_array(batch.num_rows()).ok()?;
    let result = as_boolean_array(&result).ok()?;
    Some(result.nulls().map_or_else(|| result.values().clone(), |nulls| result.values() & nulls.inner()))
}
