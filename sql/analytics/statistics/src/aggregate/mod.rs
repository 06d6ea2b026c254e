//! The statistical aggregates. Each is a mergeable [`State`] and a function that computes its result from that state.

mod contingency;
mod function;
mod histogram;
mod moments;
mod ranks;

use std::fmt::Debug;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Float64Array, StructArray};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{DataType, Field, Fields, Float64Type};
use datafusion::common::{Result, ScalarValue, internal_datafusion_err};
use sightline_context::registry::Registry;

use self::function::Argument::{Flag, Integer, Key, Number};
use self::function::{define_aggregate, define_statistic, define_test};

pub(crate) fn register(registry: &mut Registry) {
    registry.add(define_statistic("skewness", &[Number], moments::compute_skewness).document(
        "skewness(x)",
        "The sample skewness, corrected for bias.",
        "SELECT skewness(x) FROM (VALUES (1), (2), (3), (10)) t (x)",
    ));
    registry.add(define_statistic("kurtosis", &[Number], moments::compute_kurtosis).document(
        "kurtosis(x)",
        "The sample excess kurtosis, corrected for bias.",
        "SELECT kurtosis(x) FROM (VALUES (1), (2), (3), (10)) t (x)",
    ));
    registry.add(define_statistic("spearman", &[Number, Number], ranks::compute_spearman).document(
        "spearman(x, y)",
        "Spearman's rank correlation.",
        "SELECT spearman(n, n * n) FROM generate_series(1, 10) n",
    ));
    let counts = DataType::new_list(DataType::Int32, true);
    registry.add(
        define_aggregate("histogram", &[Number, Number, Number, Integer], counts, histogram::list_counts).document(
            "histogram(x, min, max, n)",
            "The counts below `min`, in `n` equal buckets, and from `max` up.",
            "SELECT histogram(n, 0, 100, 4) FROM generate_series(1, 100) n",
        ),
    );
    registry.add(define_test("welch_t_test", &[Number, Flag], moments::run_welch_test).document(
        "welch_t_test(x, in_b)",
        "Tests whether two samples have the same mean, without assuming equal variances.",
        "SELECT (welch_t_test(n, n > 5)).* FROM generate_series(1, 12) n",
    ));
    registry.add(define_test("student_t_test", &[Number, Flag], moments::run_student_test).document(
        "student_t_test(x, in_b)",
        "Tests whether two samples with equal variances have the same mean.",
        "SELECT (student_t_test(n, n > 5)).* FROM generate_series(1, 12) n",
    ));
    registry.add(define_test("mann_whitney_u_test", &[Number, Flag], ranks::run_mann_whitney_test).document(
        "mann_whitney_u_test(x, in_b)",
        "Tests whether the values of one sample tend to be larger than those of the other.",
        "SELECT (mann_whitney_u_test(n, n > 5)).* FROM generate_series(1, 12) n",
    ));
    registry.add(define_test("ks_test", &[Number, Flag], ranks::run_ks_test).document(
        "ks_test(x, in_b)",
        "The Kolmogorov-Smirnov test of whether two samples have the same distribution.",
        "SELECT (ks_test(n, n > 5)).* FROM generate_series(1, 12) n",
    ));
    registry.add(define_test("proportions_z_test", &[Flag, Flag], moments::run_proportions_test).document(
        "proportions_z_test(success, in_b)",
        "Tests whether two samples have the same rate of success.",
        "SELECT (proportions_z_test(n % 3 = 0, n > 40)).* FROM generate_series(1, 100) n",
    ));
    registry.add(define_test("anova", &[Number, Key], moments::run_anova).document(
        "anova(x, group)",
        "The one-way analysis of variance: tests whether all groups have the same mean.",
        "SELECT (anova(n, n % 3)).* FROM generate_series(1, 12) n",
    ));
    registry.add(define_test("chi_square_test", &[Key, Key], contingency::run_chi_square_test).document(
        "chi_square_test(a, b)",
        "Tests whether two categorical columns are independent.",
        "SELECT (chi_square_test(n % 3, n > 40)).* FROM generate_series(1, 100) n",
    ));
}

/// What an aggregate remembers of its rows.
trait State: Debug + Default + Send + Sync + 'static {
    /// Adds rows without NULLs. Keys are bytes, and all other arguments are doubles.
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()>;

    fn encode(&self, out: &mut Vec<u8>);

    /// Adds what [`encode`](State::encode) wrote.
    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()>;

    /// Including the working memory of computing the result.
    fn heap_size(&self) -> usize {
        0
    }
}

fn get_numbers(column: &ArrayRef) -> &[f64] {
    column.as_primitive::<Float64Type>().values()
}

fn encode_numbers(numbers: &[f64], out: &mut Vec<u8>) {
    out.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

fn encode_key(key: &[u8], out: &mut Vec<u8>) {
    out.extend((key.len() as u64).to_le_bytes());
    out.extend(key);
}

/// The rest of an encoded state.
struct Decoder<'a>(&'a [u8]);

impl<'a> Decoder<'a> {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn read_bytes(&mut self, length: usize) -> Result<&'a [u8]> {
        let (bytes, rest) =
            self.0.split_at_checked(length).ok_or_else(|| internal_datafusion_err!("a state ends early"))?;
        self.0 = rest;
        Ok(bytes)
    }

    fn read_numbers<const N: usize>(&mut self) -> Result<[f64; N]> {
        let (words, _) = self.read_bytes(8 * N)?.as_chunks::<8>();
        Ok(std::array::from_fn(|n| f64::from_le_bytes(words[n])))
    }

    fn read_key(&mut self) -> Result<&'a [u8]> {
        let (words, _) = self.read_bytes(8)?.as_chunks::<8>();
        self.read_bytes(u64::from_le_bytes(words[0]) as usize)
    }
}

/// The result of a test.
struct Outcome {
    statistic: f64,
    p_value: f64,
    df: Option<f64>,
}

impl Outcome {
    /// None unless the statistic is finite, as it is not for constant samples.
    fn new(statistic: f64, df: Option<f64>, compute_p_value: impl FnOnce() -> f64) -> Option<Outcome> {
        let is_defined = statistic.is_finite() && df.is_none_or(|df| df.is_finite() && df > 0.0);
        is_defined.then(|| Outcome { statistic, p_value: compute_p_value().clamp(0.0, 1.0), df })
    }

    fn list_fields() -> Fields {
        ["statistic", "p_value", "df"].into_iter().map(|name| Field::new(name, DataType::Float64, true)).collect()
    }

    fn build_row(outcome: Option<Outcome>) -> ScalarValue {
        let nulls = outcome.is_none().then(|| NullBuffer::new_null(1));
        let values = outcome.map_or([None; 3], |outcome| [Some(outcome.statistic), Some(outcome.p_value), outcome.df]);
        let columns = values.map(|value| Arc::new(Float64Array::from(vec![value])) as ArrayRef);
        ScalarValue::Struct(Arc::new(StructArray::new(Outcome::list_fields(), columns.to_vec(), nulls)))
    }
}
