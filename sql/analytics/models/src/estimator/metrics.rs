//! Measures a model beside a constant guess.

use serde::{Deserialize, Serialize};
use sightline_types::error::Result;

use super::encoding::{Design, Spread};
use super::find_largest;
use super::kmeans::Centroids;
use super::tabular::{Tabular, Task};
use crate::control::Control;

/// Bounds the log loss of a row whose class was given no chance.
const MIN_PROBABILITY: f64 = 1e-15;

#[derive(Serialize, Deserialize)]
pub(crate) struct Evaluation {
    pub(crate) metrics: Vec<Metric>,
    pub(crate) rows: u64,
    /// Where the rows came from: `holdout`, `training` or `query`.
    pub(crate) source: String,
}

/// A value is missing where the metric is undefined, such as the precision without any positive prediction.
#[derive(Serialize, Deserialize)]
pub(crate) struct Metric {
    pub(crate) name: String,
    pub(crate) value: Option<f64>,
    pub(crate) baseline: Option<f64>,
}

impl Metric {
    pub(crate) fn new(name: &str, value: f64, baseline: f64) -> Metric {
        let keep_finite = |number: f64| number.is_finite().then_some(number);
        Metric { name: name.to_string(), value: keep_finite(value), baseline: keep_finite(baseline) }
    }
}

pub(crate) struct Evaluator {
    task: Task,
    rows: u64,
    labels: Spread,
    model: Errors,
    baseline: Errors,
}

/// The errors of one way to predict.
#[derive(Default)]
struct Errors {
    absolute: f64,
    squared: f64,
    log_loss: f64,
    classes: Vec<ClassCounts>,
    /// With two classes: the probability of the second, and whether the row has it.
    ranked: Vec<(f64, bool)>,
}

#[derive(Clone, Copy, Default)]
struct ClassCounts {
    actual: f64,
    predicted: f64,
    correct: f64,
}

impl Evaluator {
    pub(crate) fn new(model: &Tabular) -> Evaluator {
        let create = || Errors { classes: vec![ClassCounts::default(); model.classes.len()], ..Errors::default() };
        Evaluator { task: model.task(), rows: 0, labels: Spread::default(), model: create(), baseline: create() }
    }

    /// A label is a value or the number of a class, which may be one that the model lacks. Rows with NaN are skipped.
    pub(crate) fn add(&mut self, model: &Tabular, design: &Design, labels: &[f64], control: &Control) -> Result<()> {
        if model.classes.len() == 2 {
            control.reserve(design.rows * 4 * size_of::<(f64, bool)>())?;
        }
        let _scores = control.hold(design.rows * model.stride() * size_of::<f64>())?;
        let (scores, centre) = (model.score(design, control)?, Centroids::new(vec![model.prior.clone()]));
        for (row, (scores, label)) in scores.chunks_exact(model.stride()).zip(labels).enumerate() {
            if !label.is_finite() || !design.is_valid[row] {
                continue;
            }
            self.rows += 1;
            match self.task {
                Task::Regression => {
                    self.labels.add(*label);
                    self.model.add_residual(scores[0] - label);
                    self.baseline.add_residual(model.prior[0] - label);
                }
                Task::Classification => {
                    self.model.add_class(scores, *label as usize);
                    self.baseline.add_class(&model.prior, *label as usize);
                }
                Task::Clustering => {
                    self.model.squared += scores[1];
                    self.baseline.squared += centre.find_nearest(design.row(row)).1;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn finish(&mut self, source: &str) -> Evaluation {
        let (task, rows, variation) = (self.task, self.rows as f64, self.labels.squares);
        let [model, baseline] = [&mut self.model, &mut self.baseline].map(|errors| match task {
            Task::Regression => vec![
                ("mean_absolute_error", errors.absolute / rows),
                ("root_mean_squared_error", (errors.squared / rows).sqrt()),
                ("r2_score", 1.0 - errors.squared / variation),
            ],
            Task::Classification => errors.summarize_classes(rows),
            Task::Clustering => vec![("inertia", errors.squared), ("mean_squared_distance", errors.squared / rows)],
        });
        let metrics =
            model.into_iter().zip(baseline).map(|((name, value), (_, baseline))| Metric::new(name, value, baseline));
        Evaluation { metrics: metrics.collect(), rows: self.rows, source: source.to_string() }
    }
}

impl Errors {
    fn add_residual(&mut self, residual: f64) {
        self.absolute += residual.abs();
        self.squared += residual * residual;
    }

    fn add_class(&mut self, probabilities: &[f64], actual: usize) {
        let predicted = find_largest(probabilities);
        self.log_loss -= probabilities.get(actual).copied().unwrap_or(0.0).max(MIN_PROBABILITY).ln();
        self.classes[predicted].predicted += 1.0;
        if let Some(counts) = self.classes.get_mut(actual) {
            counts.actual += 1.0;
            counts.correct += f64::from(predicted == actual);
        }
        if let [_, positive] = probabilities {
            self.ranked.push((*positive, actual == 1));
        }
    }

    /// Precision, recall and F1 are those of the second of two classes, or else the mean over the classes that occur.
    fn summarize_classes(&mut self, rows: f64) -> Vec<(&'static str, f64)> {
        let average = |rate: fn(&ClassCounts) -> f64| match self.classes.as_slice() {
            [_, positive] => rate(positive),
            classes => {
                let present = classes.iter().filter(|class| class.actual + class.predicted > 0.0);
                // An undefined rate counts as 0.
                present.clone().map(|class| rate(class).max(0.0)).sum::<f64>() / present.count() as f64
            }
        };
        let mut metrics = vec![
            ("accuracy", self.classes.iter().map(|class| class.correct).sum::<f64>() / rows),
            ("precision", average(|class| class.correct / class.predicted)),
            ("recall", average(|class| class.correct / class.actual)),
            ("f1_score", average(|class| 2.0 * class.correct / (class.actual + class.predicted))),
            ("log_loss", self.log_loss / rows),
        ];
        if self.classes.len() == 2 {
            metrics.push(("roc_auc", compute_auc(&mut self.ranked)));
        }
        metrics
    }
}

/// The share of pairs of a positive and a negative row that are in the right order. A tie counts half.
fn compute_auc(ranked: &mut [(f64, bool)]) -> f64 {
    ranked.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
    let (mut positives, mut negatives, mut ordered) = (0.0, 0.0, 0.0);
    for tie in ranked.chunk_by(|a, b| a.0 == b.0) {
        let tied_positives = tie.iter().filter(|(_, is_positive)| *is_positive).count() as f64;
        let tied_negatives = tie.len() as f64 - tied_positives;
        ordered += tied_positives * (negatives + tied_negatives / 2.0);
        positives += tied_positives;
        negatives += tied_negatives;
    }
    ordered / (positives * negatives)
}
