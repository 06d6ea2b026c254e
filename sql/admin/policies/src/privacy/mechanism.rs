//! Limits what each unit contributes, adds noise, and withholds small groups.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::{Field, Float64Type, Int64Type, Schema};
use arrow::row::{OwnedRow, RowConverter, SortField};
use datafusion::common::{DataFusionError, ScalarValue};
use sightline_context::error::from_datafusion;
use sightline_context::protect::privacy::TablePrivacy;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_functions::scalars::collect_scalars;
use sightline_plan::relation_function::{Processor, Run, Worker};
use sightline_types::error::{Error, Result, SqlState};

use super::budget::{MILLION, charge_query};
use super::functions::Statistic;
use super::noise::{Laplace, Random, compute_delta};

/// Sums are integers, in which the largest contribution of a unit is so many steps.
const STEPS: u128 = 1 << 40;
const BOUND_MAX: f64 = 1e100;
/// An estimate of a group's size without its key and totals.
const GROUP_BYTES: usize = 160;
/// Memory is reserved in such blocks, since its exact size would count the keys.
const RESERVED_BYTES: usize = 1 << 20;
const OUTPUT_ROWS: usize = 8192;

/// Its input is the unit, the keys, and a count and a sum for each statistic. Its settings are the bounds.
#[derive(Debug)]
pub(super) struct Mechanism {
    pub(super) ctx: Arc<QueryContext>,
    pub(super) privacy: TablePrivacy,
    pub(super) is_charged: bool,
    pub(super) keys: usize,
    /// If there are keys, the first counts all units that meet WHERE.
    pub(super) statistics: Vec<Statistic>,
}

impl Processor for Mechanism {
    fn output_fields(&self, input: &Schema) -> Result<Vec<Field>> {
        let keys = input.fields().iter().skip(1).take(self.keys).map(|key| Field::clone(key));
        let results = self.statistics.iter().map(|statistic| Field::new("", statistic.result_type(), true));
        Ok(keys.chain(results).enumerate().map(|(n, field)| field.with_name(format!("released {n}"))).collect())
    }

    /// Each run draws new noise, so each run is charged, before its input starts.
    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        let mut bounds = run.settings.iter();
        let measures = self.statistics.iter().map(|statistic| Measure::new(*statistic, &mut bounds));
        let measures = measures.collect::<Result<Vec<_>>>()?;
        let epsilon = match self.is_charged {
            true => self.ctx.wait_for(charge_query(&self.ctx, &self.privacy))?,
            false => self.privacy.policy.epsilon,
        };
        // An average releases both a sum and a count.
        let shares: u128 =
            self.statistics.iter().map(|statistic| 1 + u128::from(*statistic == Statistic::Average)).sum();
        let noise = Laplace { numerator: epsilon.into(), denominator: shares * u128::from(MILLION) };
        let release = Release { measures, noise, random: Random::default() };
        if self.keys == 0 {
            return Ok(Box::new(Ungrouped { totals: release.create_totals(), release }));
        }
        let keys = run.input_schema.fields()[1..=self.keys].iter().map(|key| SortField::new(key.data_type().clone()));
        let converter = RowConverter::new(keys.collect())?;
        let threshold = noise.compute_threshold(compute_delta(epsilon, self.privacy.policy.budget)) as i64;
        Ok(Box::new(Grouped { release, threshold, keys: self.keys, converter, groups: BTreeMap::new(), bytes: 0 }))
    }

    /// A data exception, such as that of a mask or row policy, may quote a value.
    fn convert_input_error(&self, error: DataFusionError) -> DataFusionError {
        let error = from_datafusion(error);
        if !self.is_charged || !error.code().as_str().starts_with("22") {
            return to_datafusion(error);
        }
        let message = format!("an expression failed on table \"{}\"", self.privacy.table.name);
        to_datafusion(Error::new(error.code(), message).detail("Its privacy policy hides the message."))
    }
}

/// A statistic with its bounds.
struct Measure {
    statistic: Statistic,
    lower: f64,
    upper: f64,
    /// Subtracted from each contribution. For an average, this halves the noise.
    centre: f64,
    step: f64,
}

impl Measure {
    fn new<'a>(statistic: Statistic, bounds: &mut impl Iterator<Item = &'a ScalarValue>) -> Result<Measure> {
        let mut read_bound = || match bounds.next() {
            Some(ScalarValue::Float64(bound)) => bound.filter(|bound| bound.abs() <= BOUND_MAX),
            _ => None,
        };
        let given = if statistic == Statistic::Count { Some((0.0, 1.0)) } else { read_bound().zip(read_bound()) };
        let (lower, upper) = given.filter(|(lower, upper)| lower < upper).ok_or_else(|| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid bounds for {}", statistic.name()))
                .detail("The lower bound must be less than the upper, and both between -1e100 and 1e100.")
        })?;
        let centre = if statistic == Statistic::Average { f64::midpoint(lower, upper) } else { 0.0 };
        let step = f64::max(upper - centre, centre - lower) / STEPS as f64;
        Ok(Measure { statistic, lower, upper, centre, step })
    }

    fn count_steps(&self, values: i64, sum: f64) -> i128 {
        let value = if self.statistic == Statistic::Average { sum / values as f64 } else { sum };
        let steps = ((value.clamp(self.lower, self.upper) - self.centre) / self.step).round() as i128;
        // The guarantee rests on this limit, however the floats were rounded.
        steps.clamp(-STEPS.cast_signed(), STEPS.cast_signed())
    }
}

/// The exact state of one measure in one group.
#[derive(Clone, Default)]
struct Total {
    units: i128,
    steps: i128,
}

/// What all groups share.
struct Release {
    measures: Vec<Measure>,
    /// That of a count.
    noise: Laplace,
    random: Random,
}

impl Release {
    fn create_totals(&self) -> Vec<Total> {
        vec![Total::default(); self.measures.len()]
    }

    fn add_unit(&self, totals: &mut [Total], batch: &RecordBatch, row: usize) {
        let (columns, _) = batch.columns()[batch.num_columns() - 2 * totals.len()..].as_chunks();
        for ((measure, total), [counts, sums]) in self.measures.iter().zip(totals).zip(columns) {
            let values = counts.as_primitive::<Int64Type>().value(row);
            if values > 0 {
                total.units += 1;
                total.steps += measure.count_steps(values, sums.as_primitive::<Float64Type>().value(row));
            }
        }
    }

    fn add_noise(&mut self, totals: &[Total]) -> Result<Vec<ScalarValue>> {
        let results = self.measures.iter().zip(totals).map(|(measure, total)| {
            let draw_count = |random: &mut Random| self.noise.draw(random).map(|noise| total.units + noise);
            if measure.statistic == Statistic::Count {
                return Ok(ScalarValue::from(draw_count(&mut self.random)?.max(0) as i64));
            }
            let sum = (total.steps + self.noise.scale(STEPS).draw(&mut self.random)?) as f64 * measure.step;
            if measure.statistic == Statistic::Sum {
                return Ok(sum.into());
            }
            let average = measure.centre + sum / draw_count(&mut self.random)?.max(1) as f64;
            Ok(average.clamp(measure.lower, measure.upper).into())
        });
        results.collect()
    }
}

/// Always emits one row, so that no result shows whether any unit has matched.
struct Ungrouped {
    release: Release,
    totals: Vec<Total>,
}

impl Worker for Ungrouped {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], _: &mut Run) -> Result<()> {
        (0..batch.num_rows()).for_each(|row| self.release.add_unit(&mut self.totals, batch, row));
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        let results = self.release.add_noise(&self.totals)?;
        run.emit(results.iter().map(|result| result.to_array().map_err(from_datafusion)).collect::<Result<_>>()?)
    }
}

struct Grouped {
    release: Release,
    /// The least noisy count of a group that is released.
    threshold: i64,
    keys: usize,
    converter: RowConverter,
    /// Sorted, because the order of arrival would reveal the group of the first unit.
    groups: BTreeMap<OwnedRow, Vec<Total>>,
    bytes: usize,
}

impl Worker for Grouped {
    fn push(&mut self, batch: &RecordBatch, units: &[Range<usize>], run: &mut Run) -> Result<()> {
        let keys = self.converter.convert_columns(&batch.columns()[1..=self.keys])?;
        let matches = batch.column(1 + self.keys).as_primitive::<Int64Type>();
        for rows in units {
            let mut candidates = rows.clone().filter(|row| matches.value(*row) > 0);
            let choice = self.release.random.draw_below(candidates.clone().count().max(1) as u128)?;
            let chosen = candidates.nth(choice as usize);
            // Every key gets a group, so that running out of memory does not depend on WHERE.
            for row in rows.clone() {
                run.check()?;
                let totals = match self.groups.entry(keys.row(row).owned()) {
                    Entry::Occupied(group) => group.into_mut(),
                    Entry::Vacant(group) => {
                        let totals = self.release.create_totals();
                        self.bytes += GROUP_BYTES + keys.row(row).data().len() + size_of_val(&totals[..]);
                        run.reserve(self.bytes.next_multiple_of(RESERVED_BYTES))?;
                        group.insert(totals)
                    }
                };
                if chosen == Some(row) {
                    self.release.add_unit(totals, batch, row);
                }
            }
        }
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        let (threshold, mut released) = (ScalarValue::from(self.threshold), Vec::new());
        while released.len() < OUTPUT_ROWS
            && let Some((key, totals)) = self.groups.pop_first()
        {
            run.check()?;
            // One unit may have created any number of empty groups.
            let results = (totals[0].units > 0).then(|| self.release.add_noise(&totals)).transpose()?;
            released.extend(results.filter(|results| results[0] >= threshold).map(|results| (key, results)));
        }
        if released.is_empty() {
            return Ok(());
        }
        let mut columns = self.converter.convert_rows(released.iter().map(|(key, _)| key.row()))?;
        for measure in 0..self.release.measures.len() {
            let results = released.iter().map(|(_, results)| results[measure].clone()).collect();
            columns.push(collect_scalars(results).map_err(from_datafusion)?);
        }
        run.emit(columns)
    }

    fn has_more(&self) -> bool {
        !self.groups.is_empty()
    }
}
