//! The linear models and tree ensembles of `ai.onnx.ml`.

use std::collections::{BTreeSet, HashMap};

use sightline_types::error::{Error, Result};

use super::invalid_model;
use super::tensor::{Attributes, Tensor, Values};
use crate::control::Control;
use crate::estimator::forest::{Forest, Node};
use crate::estimator::{apply_softmax, find_largest};

const MAX_OUTPUTS: usize = 1 << 16;

/// A classifier or a regressor.
pub(super) struct Ensemble {
    scorer: Scorer,
    /// Added to each score.
    bases: Vec<f32>,
    complement: Complement,
    transform: Transform,
    /// Its trees say where missing values go. An exporter that drops this sends them all one way, which may be wrong.
    pub(super) takes_missing: bool,
    /// None for a regressor.
    pub(super) labels: Option<Values>,
}

enum Scorer {
    /// The coefficients of each output.
    Linear(Vec<f32>),
    /// `columns` is the least width of the input.
    Trees { forest: Forest, columns: usize, divisor: f32 },
}

/// How the first of two classes gets its score, if the model computes only that of the second.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Complement {
    None,
    OneMinus,
    Negative,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Transform {
    None,
    Logistic,
    Softmax,
}

impl Ensemble {
    pub(super) fn from_linear(attributes: Attributes<'_>, is_classifier: bool) -> Result<Ensemble> {
        let labels = is_classifier.then(|| attributes.class_labels());
        let (coefficients, intercepts) = (attributes.floats("coefficients")?, attributes.floats("intercepts")?);
        let outputs = count_outputs(labels.as_ref(), attributes.integer("targets"))?;
        if is_classifier && intercepts.len() == 1 {
            return Err(Error::unsupported("an ONNX LinearClassifier must have coefficients for each class"));
        }
        if coefficients.is_empty() || !coefficients.len().is_multiple_of(outputs) {
            return Err(invalid_model("a linear model has the wrong number of coefficients"));
        }
        let (bases, transform) = (read_bases(intercepts, outputs)?, read_transform(attributes)?);
        Ok(Ensemble {
            scorer: Scorer::Linear(coefficients),
            bases,
            complement: Complement::None,
            transform,
            takes_missing: false,
            labels,
        })
    }

    pub(super) fn from_trees(attributes: Attributes<'_>, is_classifier: bool) -> Result<Ensemble> {
        let (labels, transform) = (is_classifier.then(|| attributes.class_labels()), read_transform(attributes)?);
        let prefix = if is_classifier { "class" } else { "target" };
        let weights = attributes.floats(&format!("{prefix}_weights"))?;
        let mut targets = attributes.integers(&format!("{prefix}_ids")).to_vec();
        let (mut outputs, mut complement) =
            (count_outputs(labels.as_ref(), attributes.integer("n_targets"))?, Complement::None);
        if is_classifier && outputs == 2 && BTreeSet::from_iter(&targets).len() == 1 {
            let are_probabilities = transform == Transform::None && weights.iter().all(|weight| *weight >= 0.0);
            (outputs, complement) = (1, if are_probabilities { Complement::OneMinus } else { Complement::Negative });
            targets.fill(0);
        }
        let forest = build_forest(attributes, prefix, &targets, &weights)?;
        let used = forest.nodes.iter().map(|node| if let Node::Split { column, .. } = node { column + 1 } else { 0 });
        let columns = used.max().unwrap_or(0);
        if !forest.is_valid(columns, outputs) {
            return Err(invalid_model("the nodes of a tree are inconsistent"));
        }
        let divisor = match attributes.text("aggregate_function").unwrap_or("SUM") {
            "SUM" => 1.0,
            "AVERAGE" => forest.roots.len() as f32,
            other => return Err(Error::unsupported(format!("the ONNX aggregate function {other} is not supported"))),
        };
        let bases = read_bases(attributes.floats("base_values")?, outputs)?;
        let takes_missing = attributes.integers("nodes_missing_value_tracks_true").contains(&1);
        Ok(Ensemble {
            scorer: Scorer::Trees { forest, columns, divisor },
            bases,
            complement,
            transform,
            takes_missing,
            labels,
        })
    }

    /// The number of scores for each row.
    pub(super) fn width(&self) -> usize {
        self.bases.len() + usize::from(self.complement != Complement::None)
    }

    /// Returns the labels, if it is a classifier, and the scores.
    pub(super) fn run(&self, input: &Tensor, control: &Control) -> Result<Vec<Tensor>> {
        let (rows, columns) = input.measure_matrix()?;
        let fits = match &self.scorer {
            Scorer::Linear(coefficients) => coefficients.len() == columns * self.bases.len(),
            Scorer::Trees { columns: least, .. } => columns >= *least,
        };
        if !fits {
            return Err(invalid_model("an operator gets the wrong number of features"));
        }
        let (mut scores, mut winners) = (Vec::with_capacity(rows * self.width()), Vec::with_capacity(rows));
        for (row, features) in input.values.to_floats()?.chunks_exact(columns).enumerate() {
            control.check_row(row)?;
            let mut own = self.score(&Vec::from_iter(features.iter().map(|value| f64::from(*value))));
            winners.push(find_largest(&own));
            match self.transform {
                Transform::None => {}
                Transform::Logistic => own.iter_mut().for_each(|score| *score = 1.0 / (1.0 + (-*score).exp())),
                Transform::Softmax => {
                    apply_softmax(&mut own);
                }
            }
            scores.extend(own.into_iter().map(|score| score as f32));
        }
        let labels = self.labels.as_ref().map(|labels| Tensor::new(vec![rows], labels.select(winners.into_iter())));
        labels.into_iter().chain([Tensor::new(vec![rows, self.width()], Values::Floats(scores))]).collect()
    }

    fn score(&self, features: &[f64]) -> Vec<f64> {
        let mut scores = match &self.scorer {
            Scorer::Linear(coefficients) => {
                let multiply =
                    |weights: &[f32]| weights.iter().zip(features).map(|(w, x)| f64::from(*w) * x).sum::<f64>();
                let outputs = coefficients.chunks_exact(features.len()).zip(&self.bases);
                Vec::from_iter(outputs.map(|(weights, base)| multiply(weights) + f64::from(*base)))
            }
            Scorer::Trees { forest, divisor, .. } => {
                let mut sums = vec![0.0; self.bases.len()];
                forest.sum_leaves(features, &mut sums);
                Vec::from_iter(sums.iter().zip(&self.bases).map(|(sum, base)| f64::from(sum / divisor + base)))
            }
        };
        match self.complement {
            Complement::None => {}
            Complement::OneMinus => scores.insert(0, 1.0 - scores[0]),
            Complement::Negative => scores.insert(0, -scores[0]),
        }
        scores
    }
}

fn count_outputs(labels: Option<&Values>, targets: Option<i64>) -> Result<usize> {
    let count = labels.map_or_else(|| usize::try_from(targets.unwrap_or(1)).ok(), |labels| Some(labels.count()));
    count
        .filter(|count| (1..=MAX_OUTPUTS).contains(count))
        .ok_or_else(|| invalid_model("an operator has no outputs, or too many"))
}

fn read_bases(bases: Vec<f32>, outputs: usize) -> Result<Vec<f32>> {
    match bases.len() {
        0 => Ok(vec![0.0; outputs]),
        count if count == outputs => Ok(bases),
        _ => Err(invalid_model("an operator has the wrong number of intercepts")),
    }
}

fn read_transform(attributes: Attributes<'_>) -> Result<Transform> {
    match attributes.text("post_transform").unwrap_or("NONE") {
        "NONE" => Ok(Transform::None),
        "LOGISTIC" => Ok(Transform::Logistic),
        "SOFTMAX" => Ok(Transform::Softmax),
        other => Err(Error::unsupported(format!("the ONNX post_transform {other} is not supported"))),
    }
}

/// Converts the parallel lists of nodes and of leaf weights. The first node of a tree is its root.
fn build_forest(attributes: Attributes<'_>, prefix: &str, targets: &[i64], weights: &[f32]) -> Result<Forest> {
    let inconsistent = || invalid_model("the lists that describe its trees are inconsistent");
    let lists = ["treeids", "nodeids", "featureids", "truenodeids", "falsenodeids"];
    let lists = lists.map(|name| attributes.integers(&format!("nodes_{name}")));
    let (modes, thresholds) = (attributes.strings("nodes_modes"), attributes.floats("nodes_values")?);
    if modes.is_empty() || thresholds.len() != modes.len() || lists.iter().any(|list| list.len() != modes.len()) {
        return Err(inconsistent());
    }
    let ([trees, ids, features, if_true, if_false], mut forest) = (lists, Forest::default());
    let positions: HashMap<(i64, i64), usize> = (0..modes.len()).map(|n| ((trees[n], ids[n]), n)).collect();
    let find_node = |tree: i64, id: i64| positions.get(&(tree, id)).copied().ok_or_else(inconsistent);
    let (missing_is_true, mut seen_trees) = (attributes.integers("nodes_missing_value_tracks_true"), BTreeSet::new());
    // The second halves of tests for equality, which follow the listed nodes.
    let mut added = Vec::new();
    for (n, mode) in modes.iter().enumerate() {
        if seen_trees.insert(trees[n]) {
            forest.roots.push(n);
        }
        if mode == "LEAF" {
            forest.nodes.push(Node::Leaf(Vec::new()));
            continue;
        }
        let (yes, no, limit) =
            (find_node(trees[n], if_true[n])?, find_node(trees[n], if_false[n])?, f64::from(thresholds[n]));
        let missing = if missing_is_true.get(n) == Some(&1) || mode == "BRANCH_NEQ" { yes } else { no };
        let column = u32::try_from(features[n]).map_err(|_| inconsistent())? as usize;
        let (threshold, below, above) = match mode.as_str() {
            "BRANCH_LT" => (limit, yes, no),
            "BRANCH_LEQ" => (limit.next_up(), yes, no),
            "BRANCH_GTE" => (limit, no, yes),
            "BRANCH_GT" => (limit.next_up(), no, yes),
            "BRANCH_EQ" | "BRANCH_NEQ" => {
                let (equal, unequal) = if mode == "BRANCH_EQ" { (yes, no) } else { (no, yes) };
                added.push(Node::Split { column, threshold: limit.next_up(), children: [equal, unequal, missing] });
                (limit, unequal, modes.len() + added.len() - 1)
            }
            other => return Err(Error::unsupported(format!("the ONNX tree node {other} is not supported"))),
        };
        forest.nodes.push(Node::Split { column, threshold, children: [below, above, missing] });
    }
    let [leaf_trees, leaf_ids] = ["treeids", "nodeids"].map(|name| attributes.integers(&format!("{prefix}_{name}")));
    if [leaf_trees, leaf_ids, targets].iter().any(|list| list.len() != weights.len()) {
        return Err(inconsistent());
    }
    for (n, weight) in weights.iter().enumerate() {
        let Node::Leaf(leaf) = &mut forest.nodes[find_node(leaf_trees[n], leaf_ids[n])?] else {
            return Err(inconsistent());
        };
        leaf.push((usize::try_from(targets[n]).map_err(|_| inconsistent())?, *weight));
    }
    forest.nodes.append(&mut added);
    sort_nodes(forest).ok_or_else(inconsistent)
}

/// Puts each node after its parents, of which the children of a categorical split have several. None if there is a cycle.
fn sort_nodes(Forest { roots, nodes }: Forest) -> Option<Forest> {
    let list_children = |node: &Node| if let Node::Split { children, .. } = node { Some(*children) } else { None };
    let mut parents = vec![0_usize; nodes.len()];
    nodes.iter().filter_map(list_children).flatten().for_each(|child| parents[child] += 1);
    let mut ready = Vec::from_iter((0..nodes.len()).rev().filter(|n| parents[*n] == 0));
    let (mut positions, mut placed) = (vec![0; nodes.len()], 0);
    while let Some(next) = ready.pop() {
        (positions[next], placed) = (placed, placed + 1);
        for child in list_children(&nodes[next]).into_iter().flatten() {
            parents[child] -= 1;
            ready.extend((parents[child] == 0).then_some(child));
        }
    }
    if placed < nodes.len() {
        return None;
    }
    let mut sorted = Vec::from_iter(nodes.iter().map(|_| Node::Leaf(Vec::new())));
    for (mut node, position) in nodes.into_iter().zip(&positions) {
        if let Node::Split { children, .. } = &mut node {
            *children = children.map(|child| positions[child]);
        }
        sorted[*position] = node;
    }
    Some(Forest { roots: roots.into_iter().map(|root| positions[root]).collect(), nodes: sorted })
}
