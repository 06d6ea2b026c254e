//! The steps of one version of a campaign, as a graph without loops.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::object::{Object, find};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::campaign::{Step, StepAction};
use sightline_types::error::{Error, Result};

/// The clauses that enrolments of one version keep.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredFlow {
    pub(crate) clauses: String,
    /// As [`ObjectDef::named`]. Empty after a dump, whose clauses have qualified names instead.
    pub(crate) named: Vec<u32>,
}

impl StoredFlow {
    pub(crate) fn to_definition(&self, campaign: &ObjectDef) -> Arc<ObjectDef> {
        Arc::new(ObjectDef { clauses: self.clauses.clone(), named: self.named.clone(), ..campaign.clone() })
    }

    pub(crate) fn load(&self, ctx: &QueryContext, campaign: &ObjectDef) -> Result<Flow> {
        let mut clauses = Object::load(&self.to_definition(campaign))?.clauses;
        for (kind, reference) in clauses.references().into_iter().filter(|(_, reference)| reference.oid == 0) {
            reference.oid = find(ctx, kind, &reference.name).map_or(0, |def| def.id.0);
        }
        Ok(Flow::new(&clauses.campaign.and_then(|campaign| campaign.steps).unwrap_or_default()))
    }
}

#[derive(Debug)]
pub(crate) struct Node {
    /// Without its branches.
    pub(crate) step: Step,
    /// The enclosing node, and which of its branches this one is in.
    pub(crate) parent: Option<(usize, usize)>,
    /// The next node of the same branch.
    pub(crate) next: Option<usize>,
    /// The first node of each branch.
    pub(crate) branches: Vec<Option<usize>>,
}

impl Node {
    pub(crate) fn name_branch(&self, branch: usize) -> String {
        match self.step.action {
            StepAction::If(_) => if branch == 0 { "then" } else { "else" }.to_string(),
            _ => (branch + 1).to_string(),
        }
    }
}

/// The nodes are in written order, so every edge leads to a later one.
#[derive(Debug)]
pub(crate) struct Flow {
    pub(crate) nodes: Vec<Node>,
}

impl Flow {
    pub(crate) fn new(steps: &[Step]) -> Flow {
        let mut flow = Flow { nodes: Vec::new() };
        flow.add_branch(steps, None);
        debug_assert!(
            flow.nodes.iter().enumerate().all(|(position, node)| {
                let mut targets = node.branches.iter().flatten().chain(&node.next);
                targets.all(|target| (position + 1..flow.nodes.len()).contains(target))
            }),
            "every edge leads to a later node"
        );
        flow
    }

    fn add_branch(&mut self, steps: &[Step], parent: Option<(usize, usize)>) -> Option<usize> {
        let first = self.nodes.len();
        for (n, step) in steps.iter().enumerate() {
            let (position, own) = (self.nodes.len(), Step { branches: Vec::new(), ..step.clone() });
            self.nodes.push(Node { step: own, parent, next: None, branches: Vec::new() });
            let branches = step.branches.iter().enumerate();
            let branches = branches.map(|(branch, steps)| self.add_branch(steps, Some((position, branch)))).collect();
            self.nodes[position].branches = branches;
            // The nodes of its branches are added by now, so the next step gets the next position.
            self.nodes[position].next = (n + 1 < steps.len()).then_some(self.nodes.len());
        }
        (!steps.is_empty()).then_some(first)
    }

    pub(crate) fn find(&self, step: &str) -> Result<usize> {
        let position = self.nodes.iter().position(|node| node.step.name == step);
        position.ok_or_else(|| Error::internal(format!("an enrolment is at the unknown step \"{step}\"")))
    }

    /// The enclosing nodes with the branch that leads here, from the inside out.
    pub(crate) fn list_ancestors(&self, node: usize) -> impl Iterator<Item = (usize, usize)> {
        std::iter::successors(self.nodes[node].parent, |(parent, _)| self.nodes[*parent].parent)
    }

    /// The node after a finished one. None at the end of the flow, and at the end of a branch of a PARALLEL that still
    /// contains one of `others`.
    pub(crate) fn find_successor(&self, mut node: usize, others: &[usize]) -> Option<usize> {
        while self.nodes[node].next.is_none() {
            node = self.nodes[node].parent?.0;
            if others.iter().any(|other| self.list_ancestors(*other).any(|(ancestor, _)| ancestor == node)) {
                return None;
            }
        }
        self.nodes[node].next
    }
}

/// The name of the arm that a branch of a SPLIT is.
pub(crate) fn name_arm(step: &str, branch: usize) -> String {
    format!("{step}:{}", branch + 1)
}
