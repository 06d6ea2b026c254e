//! How unusual a value is among the others of its window frame: `anomaly_score_zscore(x) OVER (…)`, `_mad`, `_iqr`, and
//! `anomaly_score_seasonal(x, time)`, which is `_mad` among those of the same hour of the week (in UTC).
//!
//! A score is 0 or more; NULL with fewer than three others; infinite if the others do not vary and the value differs. The row itself is
//! left out of what it is compared with, or an outlier would hide behind the spread that it causes.
//! Sources: NIST/SEMATECH e-Handbook 1.3.5.17 (z-score, and the modified one of Iglewicz and Hoaglin), 7.1.6 (Tukey's fences).

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, FieldRef, Float64Type, TimeUnit, TimestampMicrosecondType};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion_expr::{PartitionEvaluator, Signature, Volatility, WindowUDF, WindowUDFImpl};

use crate::numeric::cast_array;

const METHODS: [(&str, Method); 4] = [
    ("anomaly_score_zscore", Method::ZScore),
    ("anomaly_score_mad", Method::Mad),
    ("anomaly_score_iqr", Method::Iqr),
    ("anomaly_score_seasonal", Method::Seasonal),
];
const OTHERS_MIN: usize = 3;
/// Makes the median absolute deviation of a normal distribution its standard deviation.
const MAD_TO_SIGMA: f64 = 1.4826;
const HOUR_US: i64 = 3_600_000_000;
const WEEK_HOURS: i64 = 168;

/// The signature and description of each function, for `docs/functions.md`.
pub const DESCRIPTIONS: &[(&str, &str)] = &[
    (
        "anomaly_score_zscore(x) OVER (…)",
        "How many standard deviations `x` is from the mean of the frame's other rows. NULL with fewer than three \
         others; infinite if they are all equal and `x` differs.",
    ),
    (
        "anomaly_score_mad(x) OVER (…)",
        "As `anomaly_score_zscore`, but by the median and the scaled median absolute deviation, which resist \
         outliers.",
    ),
    (
        "anomaly_score_iqr(x) OVER (…)",
        "How many interquartile ranges `x` lies outside the quartiles of the frame's other rows; 0 between them. NULL \
         with fewer than three others.",
    ),
    (
        "anomaly_score_seasonal(x, time) OVER (…)",
        "As `anomaly_score_mad`, among the rows with the same hour of the week in UTC.",
    ),
];

/// The names of the functions.
pub fn names() -> impl Iterator<Item = &'static str> {
    METHODS.into_iter().map(|(name, _)| name)
}

/// The functions.
pub fn all() -> impl Iterator<Item = WindowUDF> {
    METHODS.into_iter().map(|(name, method)| {
        let signature = Signature::any(1 + usize::from(method == Method::Seasonal), Volatility::Immutable);
        WindowUDF::new_from_impl(Score { name, method, signature })
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Method {
    /// Standard deviations from the mean.
    ZScore,
    /// The same by the median, which other outliers do not move.
    Mad,
    /// Interquartile ranges beyond the nearer quartile.
    Iqr,
    Seasonal,
}

impl Method {
    fn score(self, x: f64, others: &mut [f64]) -> f64 {
        let (distance, spread) = match self {
            Method::ZScore => {
                let mean = others.iter().sum::<f64>() / others.len() as f64;
                (
                    (x - mean).abs(),
                    (others.iter().map(|v| (v - mean).powi(2)).sum::<f64>() / (others.len() - 1) as f64).sqrt(),
                )
            }
            Method::Mad | Method::Seasonal => {
                let median = quantile(others, 0.5);
                others.iter_mut().for_each(|v| *v = (*v - median).abs());
                ((x - median).abs(), MAD_TO_SIGMA * quantile(others, 0.5))
            }
            Method::Iqr => {
                let (low, high) = (quantile(others, 0.25), quantile(others, 0.75));
                ((low - x).max(x - high).max(0.0), high - low)
            }
        };
        if distance == 0.0 { 0.0 } else { distance / spread }
    }
}

/// As `percentile_cont`.
fn quantile(values: &mut [f64], share: f64) -> f64 {
    let at = share * (values.len() - 1) as f64;
    let (_, low, above) = values.select_nth_unstable_by(at as usize, f64::total_cmp);
    *low + at.fract() * (above.iter().copied().reduce(f64::min).unwrap_or(*low) - *low)
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Score {
    name: &'static str,
    method: Method,
    signature: Signature,
}

impl WindowUDFImpl for Score {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn partition_evaluator(&self, _: PartitionEvaluatorArgs) -> Result<Box<dyn PartitionEvaluator>> {
        Ok(Box::new(Partition { method: self.method, row: 0, points: Vec::new() }))
    }

    fn field(&self, args: WindowUDFFieldArgs) -> Result<FieldRef> {
        Ok(Arc::new(Field::new(args.name(), DataType::Float64, true)))
    }
}

/// It is given the whole partition, and the frame of one row after the other.
#[derive(Debug)]
struct Partition {
    method: Method,
    row: usize,
    /// Each value with its season; none for a NULL or what is no finite number.
    points: Vec<Option<(f64, i64)>>,
}

impl PartitionEvaluator for Partition {
    fn uses_window_frame(&self) -> bool {
        true
    }

    fn evaluate(&mut self, arguments: &[ArrayRef], frame: &Range<usize>) -> Result<ScalarValue> {
        let row = self.row;
        self.row += 1;
        if row == 0 {
            self.points = points(&arguments[0], arguments.get(1).filter(|_| self.method == Method::Seasonal))?;
        }
        Ok(ScalarValue::Float64(self.points[row].and_then(|(x, season)| {
            let others = frame.clone().filter(|other| *other != row).filter_map(|other| self.points[other]);
            let mut others = others.filter(|(_, of)| *of == season).map(|(value, _)| value).collect::<Vec<_>>();
            (others.len() >= OTHERS_MIN).then(|| self.method.score(x, &mut others))
        })))
    }
}

fn points(values: &ArrayRef, times: Option<&ArrayRef>) -> Result<Vec<Option<(f64, i64)>>> {
    let times = times.map(|times| cast(times, &DataType::Timestamp(TimeUnit::Microsecond, None))).transpose()?;
    let season = |row| match times.as_ref().map(|times| times.as_primitive::<TimestampMicrosecondType>()) {
        Some(times) => times.is_valid(row).then(|| times.value(row).div_euclid(HOUR_US).rem_euclid(WEEK_HOURS)),
        None => Some(0),
    };
    let values = cast_array(values, &DataType::Float64)?;
    Ok(values
        .as_primitive::<Float64Type>()
        .iter()
        .enumerate()
        .map(|(row, x)| x.filter(|x| x.is_finite()).zip(season(row)))
        .collect())
}
