//! The parameters and predictions of the models that read features.

use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int64Array, StringViewArray};
use serde::{Deserialize, Serialize};
use sightline_types::error::Result;

use super::encoding::{Design, Encoding, multiply};
use super::forest::Forest;
use super::kmeans::Centroids;
use super::{apply_softmax, count_outputs, find_largest};
use crate::control::Control;
use crate::model::Predictions;
use crate::stored::{Signature, ValueKind};
use crate::values::from_strings;

#[derive(Serialize, Deserialize)]
pub(crate) struct Tabular {
    pub(crate) encodings: Vec<Encoding>,
    /// Empty unless it is a classifier.
    pub(crate) classes: Vec<String>,
    /// The best constant guess: the mean label, the shares of the classes, or the mean row.
    pub(crate) prior: Vec<f64>,
    pub(crate) predictor: Predictor,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Predictor {
    /// For each output, the weights of the columns and then the intercept.
    Linear { weights: Vec<Vec<f64>> },
    /// An output is its base plus `scale` times the sum of its trees. `gains` has the total gain of each column's splits.
    Trees { forest: Forest, bases: Vec<f64>, scale: f64, gains: Vec<f64> },
    /// `sizes` has the number of training rows of each cluster.
    Clusters { centroids: Vec<Vec<f64>>, sizes: Vec<u64> },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Task {
    Regression,
    Classification,
    Clustering,
}

impl Tabular {
    pub(crate) fn task(&self) -> Task {
        match self.predictor {
            Predictor::Clusters { .. } => Task::Clustering,
            _ if self.classes.is_empty() => Task::Regression,
            _ => Task::Classification,
        }
    }

    /// The number of values that [`score`](Tabular::score) returns for a row.
    pub(crate) fn stride(&self) -> usize {
        match self.task() {
            Task::Regression => 1,
            Task::Classification => self.classes.len(),
            Task::Clustering => 2,
        }
    }

    /// Whether the parameters are finite, and agree with each other and with the signature.
    pub(crate) fn fits(&self, signature: &Signature) -> bool {
        let (width, outputs) = (self.encodings.iter().map(Encoding::width).sum(), count_outputs(self.classes.len()));
        let is_vector = |values: &[f64], length: usize| values.len() == length && values.iter().all(|v| v.is_finite());
        let is_consistent = match &self.predictor {
            Predictor::Linear { weights } => {
                weights.len() == outputs && weights.iter().all(|w| is_vector(w, width + 1))
            }
            Predictor::Trees { forest, bases, scale, gains } => {
                forest.is_valid(width, outputs)
                    && is_vector(bases, outputs)
                    && is_vector(gains, width)
                    && scale.is_finite()
            }
            Predictor::Clusters { centroids, sizes } => {
                !sizes.is_empty() && sizes.len() == centroids.len() && centroids.iter().all(|c| is_vector(c, width))
            }
        };
        let kinds = Vec::from_iter(signature.outputs.iter().map(|output| output.kind));
        let has_outputs = match self.task() {
            Task::Regression => kinds == [ValueKind::Number] && is_vector(&self.prior, 1),
            Task::Classification => kinds.len() == 1 && self.classes.len() > 1 && is_vector(&self.prior, self.stride()),
            Task::Clustering => kinds == [ValueKind::Integer, ValueKind::Number] && is_vector(&self.prior, width),
        };
        is_consistent
            && has_outputs
            && signature.has_classes != self.classes.is_empty()
            && signature.has_classes == (self.task() == Task::Classification)
            && signature.features.len() == self.encodings.len()
            && self.encodings.iter().all(|encoding| encoding.width() > 0)
    }

    /// For each row, its value; the probabilities of the classes; or its cluster and the squared distance from it.
    pub(crate) fn score(&self, design: &Design, control: &Control) -> Result<Vec<f64>> {
        let (stride, width) = (self.stride(), design.width());
        let mut scores = vec![0.0; design.rows * stride];
        // Two classes have one output, which is the score of the second.
        let first = usize::from(self.classes.len() == 2);
        let rows = scores.chunks_exact_mut(stride).enumerate();
        match &self.predictor {
            Predictor::Linear { weights } => {
                for (row, scores) in rows {
                    control.check_row(row)?;
                    for (score, weights) in scores[first..].iter_mut().zip(weights) {
                        *score = multiply(design.row(row), weights) + weights[width];
                    }
                }
            }
            Predictor::Trees { forest, bases, scale, .. } => {
                let (mut dense, mut sums) = (vec![0.0; width], vec![0.0; bases.len()]);
                for (row, scores) in rows {
                    control.check_row(row)?;
                    design.row(row).iter().for_each(|(column, value)| dense[*column] = *value);
                    forest.sum_leaves(&dense, &mut sums);
                    design.row(row).iter().for_each(|(column, _)| dense[*column] = 0.0);
                    for ((score, base), sum) in scores[first..].iter_mut().zip(bases).zip(&sums) {
                        *score = base + scale * f64::from(*sum);
                    }
                }
            }
            Predictor::Clusters { centroids, .. } => {
                let centroids = Centroids::new(centroids.clone());
                for (row, scores) in rows {
                    control.check_row(row)?;
                    let (cluster, distance) = centroids.find_nearest(design.row(row));
                    scores.copy_from_slice(&[cluster as f64, distance]);
                }
            }
        }
        if self.task() == Task::Classification {
            for scores in scores.chunks_exact_mut(stride) {
                apply_softmax(scores);
            }
        }
        Ok(scores)
    }

    pub(crate) fn predict(
        &self,
        features: &[ArrayRef],
        signature: &Signature,
        control: &Control,
    ) -> Result<Predictions> {
        let design = Design::from_arrays(&self.encodings, features, control)?;
        control.reserve(design.rows * self.stride() * size_of::<f64>())?;
        let scores = self.score(&design, control)?;
        let rows = || scores.chunks_exact(self.stride());
        let is_valid = rows().zip(&design.is_valid).map(|(row, valid)| *valid && row.iter().all(|s| s.is_finite()));
        let is_valid = is_valid.collect();
        let columns: Vec<ArrayRef> = match self.task() {
            Task::Regression => vec![Arc::new(Float64Array::from(scores.clone()))],
            Task::Classification => {
                let labels = StringViewArray::from_iter_values(rows().map(|row| &self.classes[find_largest(row)]));
                vec![from_strings(&labels, signature.outputs[0].kind)?]
            }
            Task::Clustering => vec![
                Arc::new(Int64Array::from_iter_values(rows().map(|row| row[0] as i64 + 1))),
                Arc::new(Float64Array::from_iter_values(rows().map(|row| row[1].sqrt()))),
            ],
        };
        Ok(Predictions { columns, probabilities: scores, is_valid })
    }
}
