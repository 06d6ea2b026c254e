//! `correlations`: Pearson's r for each pair of numeric columns, over the rows in which both are finite.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringViewArray};
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{check_width, collect_finite, list_variables, number_columns, read_columns};

pub(super) fn register(registry: &mut Registry) {
    RelationFunction { name: "correlations", parameters: &["query"], required: 1, plan: plan_correlations }.register(
        registry,
        "The correlation of each pair of a query's numeric columns.",
        "SELECT * FROM correlations((SELECT n, n * n AS square FROM generate_series(1, 10) n))",
    );
}

fn plan_correlations(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let query = call.query("query")?;
    let numbers =
        list_variables(&query).into_iter().filter_map(|variable| Some((variable.cast_to_double()?, variable.name)));
    let (columns, names): (Vec<_>, Vec<_>) = numbers.unzip();
    check_width(call, columns.len())?;
    let feed = Feed::Batches { parallel: false };
    call.process(number_columns(query, columns), Vec::new(), Vec::new(), feed, Correlations { names })
}

#[derive(Debug)]
struct Correlations {
    names: Vec<String>,
}

impl Processor for Correlations {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(vec![SqlType::Text.field("x", true), SqlType::Text.field("y", true), SqlType::Double.field("r", true)])
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        let pairs = (1..=self.names.len()).map(|width| vec![PairSums::default(); width]).collect();
        Ok(Box::new(Matrix { names: self.names.clone(), pairs }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

/// Sums of products of the distances from the means, by Welford's method.
#[derive(Clone, Copy, Default)]
struct PairSums {
    count: f64,
    mean_x: f64,
    mean_y: f64,
    sxx: f64,
    sxy: f64,
    syy: f64,
}

impl PairSums {
    fn add(&mut self, x: f64, y: f64) {
        self.count += 1.0;
        let (dx, dy) = (x - self.mean_x, y - self.mean_y);
        self.mean_x += dx / self.count;
        self.mean_y += dy / self.count;
        self.sxx += dx * (x - self.mean_x);
        self.sxy += dx * (y - self.mean_y);
        self.syy += dy * (y - self.mean_y);
    }

    /// NaN if it is undefined.
    fn correlate(&self) -> f64 {
        let norm = if self.sxx == self.syy { self.sxx } else { self.sxx.sqrt() * self.syy.sqrt() };
        if norm.is_normal() { (self.sxy / norm).clamp(-1.0, 1.0) } else { f64::NAN }
    }
}

struct Matrix {
    names: Vec<String>,
    /// The lower triangle, with the diagonal.
    pairs: Vec<Vec<PairSums>>,
}

impl Worker for Matrix {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        run.reserve(
            batch.num_columns() * (batch.num_rows() * size_of::<f64>() + self.pairs.len() * size_of::<PairSums>()),
        )?;
        let columns = read_columns(batch);
        for (row, xs) in self.pairs.iter_mut().zip(&columns) {
            run.check()?;
            for (sums, ys) in row.iter_mut().zip(&columns) {
                xs.iter().zip(ys).filter(|(x, y)| x.is_finite() && y.is_finite()).for_each(|(x, y)| sums.add(*x, *y));
            }
        }
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        let width = self.names.len();
        let cells = || (0..width * width).map(|n| (n / width, n % width));
        run.emit(vec![
            Arc::new(StringViewArray::from_iter_values(cells().map(|(x, _)| &self.names[x]))) as ArrayRef,
            Arc::new(StringViewArray::from_iter_values(cells().map(|(_, y)| &self.names[y]))),
            collect_finite(cells().map(|(x, y)| self.pairs[x.max(y)][x.min(y)].correlate())),
        ])
    }
}
