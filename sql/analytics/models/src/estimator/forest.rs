//! Decision trees, for boosted models and for ONNX's tree ensembles.

use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Forest {
    pub(crate) roots: Vec<usize>,
    /// A child comes after its parent, so every path ends.
    pub(crate) nodes: Vec<Node>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Node {
    /// Values below the threshold go to the first child, others to the second, and NaN to the third.
    Split { column: usize, threshold: f64, children: [usize; 3] },
    /// Outputs, and what is added to each.
    Leaf(Vec<(usize, f32)>),
}

impl Forest {
    pub(crate) fn is_valid(&self, columns: usize, outputs: usize) -> bool {
        let count = self.nodes.len();
        let is_valid = |(position, node): (usize, &Node)| match node {
            Node::Split { column, threshold, children } => {
                *column < columns && !threshold.is_nan() && children.iter().all(|n| (position + 1..count).contains(n))
            }
            Node::Leaf(weights) => weights.iter().all(|(output, weight)| *output < outputs && weight.is_finite()),
        };
        self.roots.iter().all(|root| *root < count) && self.nodes.iter().enumerate().all(is_valid)
    }

    /// Sets `sums` to the sums of the leaves that a row reaches.
    pub(crate) fn sum_leaves(&self, row: &[f64], sums: &mut [f32]) {
        sums.fill(0.0);
        for root in &self.roots {
            let mut position = *root;
            let weights = loop {
                match &self.nodes[position] {
                    Node::Split { column, threshold, children } => {
                        let value = row[*column];
                        position = children[if value.is_nan() { 2 } else { usize::from(value >= *threshold) }];
                    }
                    Node::Leaf(weights) => break weights,
                }
            };
            for (output, weight) in weights {
                sums[*output] += weight;
            }
        }
    }
}
