//! Gradient boosting. forust bins the columns and grows each tree. The rounds are driven here, because its booster can be neither
//! cancelled nor used for more than two classes.

use forust_ml::binning::bin_matrix;
use forust_ml::data::{JaggedMatrix, Matrix};
use forust_ml::gradientbooster::GrowPolicy;
use forust_ml::sampler::SampleMethod;
use forust_ml::splitter::MissingImputerSplitter;
use forust_ml::tree::{Tree, split_bins};
use sightline_types::error::{Error, Result};

use super::encoding::Design;
use super::forest::{Forest, Node};
use super::tabular::Predictor;
use super::{apply_softmax, count_outputs};
use crate::control::Control;
use crate::options::Options;

const BINS: u16 = 256;
/// For each row: forust's indexes and its copies of the gradients, and one column while it is binned.
const WORK_BYTES_PER_ROW: usize = 96;
const BIN_BYTES: usize = 24;
/// A node in memory and in JSON.
const NODE_BYTES: usize = 256;

/// The label is standardised, since forust's sums have single precision.
pub(crate) fn fit_regressor(
    design: &Design,
    labels: &[f64],
    (mean, deviation): (f64, f64),
    options: &Options,
    control: &Control,
) -> Result<Predictor> {
    let scale = if deviation > 0.0 { deviation } else { 1.0 };
    let derive = |row: usize, sums: &[f64], derivatives: &mut [(f64, f64)]| {
        derivatives[0] = (sums[0] - (labels[row] - mean) / scale, 1.0);
    };
    let (forest, gains) = boost(design, 1, derive, options, control)?;
    Ok(Predictor::Trees { forest, bases: vec![mean], scale, gains })
}

/// `shares` has the share of each class among the labels.
pub(crate) fn fit_classifier(
    design: &Design,
    labels: &[f64],
    shares: &[f64],
    options: &Options,
    control: &Control,
) -> Result<Predictor> {
    let outputs = count_outputs(shares.len());
    let first = shares.len() - outputs;
    // A class may have been held out entirely.
    let log_share = |class: usize| shares[class].max(0.5 / labels.len() as f64).ln();
    let bases = if first == 1 { vec![log_share(1) - log_share(0)] } else { (0..outputs).map(log_share).collect() };
    // With a tree for each class, all scores move at once, so each takes half a Newton step.
    let damping = if first == 1 { 1.0 } else { 2.0 };
    let mut scores = vec![0.0; shares.len()];
    let derive = |row: usize, sums: &[f64], derivatives: &mut [(f64, f64)]| {
        scores[0] = 0.0;
        for ((score, base), sum) in scores[first..].iter_mut().zip(&bases).zip(sums) {
            *score = base + sum;
        }
        apply_softmax(&mut scores);
        for (class, derivative) in (first..).zip(derivatives) {
            let (probability, actual) = (scores[class], f64::from(labels[row] as usize == class));
            *derivative = (probability - actual, (damping * probability * (1.0 - probability)).max(1e-12));
        }
    };
    let (forest, gains) = boost(design, outputs, derive, options, control)?;
    Ok(Predictor::Trees { forest, bases, scale: 1.0, gains })
}

/// `derive` gets a row and the sums of its trees so far, and writes the gradient and the hessian of the loss for each output.
/// Returns the trees and each column's total gain.
fn boost(
    design: &Design,
    outputs: usize,
    mut derive: impl FnMut(usize, &[f64], &mut [(f64, f64)]),
    options: &Options,
    control: &Control,
) -> Result<(Forest, Vec<f64>)> {
    let (rows, width, depth) = (design.rows, design.width(), options.count("max_tree_depth"));
    control.reserve(rows * (width * size_of::<u16>() + outputs * 2 * size_of::<f64>() + WORK_BYTES_PER_ROW))?;
    let (bins, cuts) = bin_columns(design, control)?;
    control.reserve(cuts.data.len() * BIN_BYTES * rows.min(1 << depth))?;
    let (matrix, columns) = (Matrix::new(&bins, rows, width), Vec::from_iter(0..width));
    let splitter = MissingImputerSplitter {
        l1: 0.0,
        l2: options.number("l2_reg") as f32,
        max_delta_step: 0.0,
        gamma: 0.0,
        min_leaf_weight: (options.number("min_tree_child_weight") as f32).max(1e-6),
        learning_rate: options.number("learn_rate") as f32,
        allow_missing_splits: false,
        constraints_map: Default::default(),
    };
    let (mut forest, mut gains, mut sums) = (Forest::default(), vec![0.0; width], vec![0.0; rows * outputs]);
    let (mut gradients, mut hessians) = (vec![0.0_f32; rows * outputs], vec![0.0_f32; rows * outputs]);
    let mut derivatives = vec![(0.0, 0.0); outputs];
    for _ in 0..options.count("max_iterations") {
        for (row, sums) in sums.chunks_exact(outputs).enumerate() {
            control.check_row(row)?;
            derive(row, sums, &mut derivatives);
            for (output, (gradient, hessian)) in derivatives.iter().enumerate() {
                gradients[output * rows + row] = *gradient as f32;
                hessians[output * rows + row] = *hessian as f32;
            }
        }
        for (output, (gradients, hessians)) in gradients.chunks_exact(rows).zip(hessians.chunks_exact(rows)).enumerate()
        {
            control.check()?;
            let (mut tree, index, policy) = (Tree::new(), matrix.index.clone(), GrowPolicy::DepthWise);
            let (leaves, sampling) = (usize::MAX, SampleMethod::None);
            tree.fit(
                &matrix, index, &columns, &cuts, gradients, hessians, &splitter, leaves, depth, false, &sampling,
                &policy,
            );
            control.reserve(tree.nodes.len() * NODE_BYTES)?;
            let thresholds = split_bins(&tree, &cuts);
            for row in 0..rows {
                let mut node = &tree.nodes[0];
                while !node.is_leaf {
                    let goes_left = bins[node.split_feature * rows + row] < thresholds[node.num];
                    node = &tree.nodes[if goes_left { node.left_child } else { node.right_child }];
                }
                sums[row * outputs + output] += f64::from(node.weight_value);
            }
            append_tree(&mut forest, &mut gains, &tree, output);
        }
    }
    Ok((forest, gains))
}

/// Bins one column at a time, so that the dense matrix exists only as bin numbers.
fn bin_columns(design: &Design, control: &Control) -> Result<(Vec<u16>, JaggedMatrix<f64>)> {
    let (mut bins, weights) = (Vec::with_capacity(design.rows * design.width()), vec![1.0; design.rows]);
    let (mut data, mut ends) = (Vec::new(), Vec::new());
    for (feature, bounds) in design.starts.windows(2).enumerate() {
        for column in bounds[0]..bounds[1] {
            control.check()?;
            let entries = (0..design.rows).map(|row| design.row(row)[feature]);
            let values = Vec::from_iter(entries.map(|(set, value)| if set == column { value } else { 0.0 }));
            let binned = bin_matrix(&Matrix::new(&values, design.rows, 1), &weights, BINS, f64::NAN, false)
                .map_err(|e| Error::internal(format!("a feature cannot be binned: {e}")))?;
            bins.extend(binned.binned_data);
            data.extend(binned.cuts.data);
            ends.push(data.len());
        }
    }
    Ok((bins, JaggedMatrix { cols: ends.len(), n_records: data.len(), data, ends }))
}

fn append_tree(forest: &mut Forest, gains: &mut [f64], tree: &Tree, output: usize) {
    let root = forest.nodes.len();
    forest.roots.push(root);
    for node in &tree.nodes {
        forest.nodes.push(if node.is_leaf {
            Node::Leaf(vec![(output, node.weight_value)])
        } else {
            gains[node.split_feature] += f64::from(node.split_gain);
            let children = [node.left_child, node.right_child, node.missing_node].map(|child| root + child);
            Node::Split { column: node.split_feature, threshold: node.split_value, children }
        });
    }
}
