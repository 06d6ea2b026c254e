//! The aggregates that need only the moments of one, two or many samples.

use arrow::array::{ArrayRef, AsArray};
use datafusion::common::Result;
use hashbrown::HashMap;

use super::{Decoder, Outcome, State, encode_key, encode_numbers, get_numbers};
use crate::distribution::{compute_f_tail, compute_normal_tails, compute_t_tails};

/// A count, a mean, and the sums of the second to fourth powers of the distances from the mean.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Moments {
    count: f64,
    mean: f64,
    m2: f64,
    m3: f64,
    m4: f64,
}

impl Moments {
    fn add(&mut self, value: f64) {
        self.combine(&Moments { count: 1.0, mean: value, ..Moments::default() });
    }

    /// Pébay's formulas for the moments of a union.
    fn combine(&mut self, other: &Moments) {
        if self.count == 0.0 {
            *self = *other;
            return;
        }
        let (count, delta) = (self.count + other.count, other.mean - self.mean);
        let (a, b) = (self.count / count, other.count / count);
        let between = delta * delta * self.count * b;
        self.m4 += other.m4
            + between * delta * delta * (a * a - a * b + b * b)
            + 6.0 * delta * delta * (a * a * other.m2 + b * b * self.m2)
            + 4.0 * delta * (a * other.m3 - b * self.m3);
        self.m3 += other.m3 + between * delta * (a - b) + 3.0 * delta * (a * other.m2 - b * self.m2);
        self.m2 += other.m2 + between;
        self.mean += delta * b;
        self.count = count;
    }
}

impl State for Moments {
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()> {
        get_numbers(&columns[0]).iter().for_each(|value| self.add(*value));
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        encode_numbers(&[self.count, self.mean, self.m2, self.m3, self.m4], out);
    }

    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()> {
        let [count, mean, m2, m3, m4] = input.read_numbers()?;
        if count > 0.0 {
            self.combine(&Moments { count, mean, m2, m3, m4 });
        }
        Ok(())
    }
}

pub(super) fn compute_skewness(sample: &mut Moments) -> Option<f64> {
    let Moments { count: n, m2, m3, .. } = *sample;
    (n >= 3.0).then(|| n * (n - 1.0).sqrt() / (n - 2.0) * (m3 / m2) / m2.sqrt())
}

pub(super) fn compute_kurtosis(sample: &mut Moments) -> Option<f64> {
    let Moments { count: n, m2, m4, .. } = *sample;
    (n >= 4.0).then(|| (n - 1.0) / ((n - 2.0) * (n - 3.0)) * ((n + 1.0) * n * (m4 / m2) / m2 - 3.0 * (n - 1.0)))
}

/// The rows whose flag is false, and those whose flag is true.
#[derive(Debug, Default)]
pub(super) struct TwoSamples([Moments; 2]);

impl State for TwoSamples {
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()> {
        for (value, in_b) in get_numbers(&columns[0]).iter().zip(get_numbers(&columns[1])) {
            self.0[usize::from(*in_b != 0.0)].add(*value);
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        self.0.iter().for_each(|sample| sample.encode(out));
    }

    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()> {
        self.0.iter_mut().try_for_each(|sample| sample.merge(input))
    }
}

fn run_t_test(difference: f64, variance: f64, df: f64) -> Option<Outcome> {
    let t = difference / variance.sqrt();
    Outcome::new(t, Some(df), || compute_t_tails(t, df)).filter(|_| variance.is_finite())
}

pub(super) fn run_welch_test(samples: &mut TwoSamples) -> Option<Outcome> {
    let [a, b] = samples.0;
    if a.count < 2.0 || b.count < 2.0 {
        return None;
    }
    let [of_a, of_b] = [a, b].map(|sample| sample.m2 / (sample.count - 1.0) / sample.count);
    let variance = of_a + of_b;
    let df = 1.0 / ((of_a / variance).powi(2) / (a.count - 1.0) + (of_b / variance).powi(2) / (b.count - 1.0));
    run_t_test(a.mean - b.mean, variance, df)
}

pub(super) fn run_student_test(samples: &mut TwoSamples) -> Option<Outcome> {
    let [a, b] = samples.0;
    let df = a.count + b.count - 2.0;
    run_t_test(a.mean - b.mean, (a.m2 + b.m2) / df * (1.0 / a.count + 1.0 / b.count), df)
}

pub(super) fn run_proportions_test(samples: &mut TwoSamples) -> Option<Outcome> {
    let [a, b] = samples.0;
    let [hits_a, hits_b] = [a, b].map(|sample| (sample.mean * sample.count).round());
    let pooled = (hits_a + hits_b) / (a.count + b.count);
    let z = (hits_a / a.count - hits_b / b.count) / (pooled * (1.0 - pooled) * (1.0 / a.count + 1.0 / b.count)).sqrt();
    Outcome::new(z, None, || compute_normal_tails(z))
}

/// One sample for each key.
#[derive(Debug, Default)]
pub(super) struct ManySamples {
    samples: HashMap<Vec<u8>, Moments>,
    key_bytes: usize,
}

impl ManySamples {
    fn find_sample(&mut self, key: &[u8]) -> &mut Moments {
        let key_bytes = &mut self.key_bytes;
        self.samples.entry_ref(key).or_insert_with(|| {
            *key_bytes += key.len();
            Moments::default()
        })
    }
}

impl State for ManySamples {
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()> {
        for (value, key) in get_numbers(&columns[0]).iter().zip(columns[1].as_binary::<i32>().iter().flatten()) {
            self.find_sample(key).add(*value);
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        for (key, sample) in &self.samples {
            encode_key(key, out);
            sample.encode(out);
        }
    }

    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()> {
        while !input.is_empty() {
            self.find_sample(input.read_key()?).merge(input)?;
        }
        Ok(())
    }

    fn heap_size(&self) -> usize {
        self.samples.allocation_size() + self.key_bytes + self.samples.len() * size_of::<(&Vec<u8>, &Moments)>()
    }
}

pub(super) fn run_anova(state: &mut ManySamples) -> Option<Outcome> {
    // A fixed order makes the rounding repeatable.
    let mut samples = Vec::from_iter(&state.samples);
    samples.sort_unstable_by_key(|(key, _)| *key);
    let (mut means, mut within) = (Moments::default(), 0.0);
    for (_, sample) in &samples {
        means.combine(&Moments { count: sample.count, mean: sample.mean, ..Moments::default() });
        within += sample.m2;
    }
    let (df_between, df_within) = (samples.len() as f64 - 1.0, means.count - samples.len() as f64);
    let f = (means.m2 / df_between) / (within / df_within);
    Outcome::new(f, Some(df_between), || compute_f_tail(f, df_between, df_within)).filter(|_| within.is_finite())
}
