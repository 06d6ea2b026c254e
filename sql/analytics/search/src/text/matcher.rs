//! Decides whether a document satisfies a query.

use std::cell::Cell;

use sightline_types::codec::tsquery::{Node, Term, find_subtree_starts};
use sightline_types::codec::tsvector::{Entry, Position};
use sightline_types::error::{Error, Result, SqlState};

/// The most steps for one document. Ranks and headlines take quadratic time at worst, and a statement can be cancelled
/// only between batches.
const STEPS_MAX: usize = 100_000_000;

/// Counts the work for one document.
#[derive(Default)]
pub(super) struct Budget(Cell<usize>);

impl Budget {
    /// # Errors
    /// 54000 beyond [`STEPS_MAX`].
    pub(super) fn spend(&self, steps: usize) -> Result<()> {
        self.0.set(self.0.get().saturating_add(steps));
        if self.0.get() <= STEPS_MAX {
            return Ok(());
        }
        Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            "text search query is too complex for a document of this size",
        ))
    }
}

/// Where the terms of a query occur in a document or a part of one. A term is identified by the index of its node.
pub(super) trait Occurrences {
    fn contains(&self, node: usize, term: &Term) -> bool;

    /// The term's positions, in any order. None if it occurs without positions.
    fn list_positions(&self, node: usize, term: &Term) -> Option<Vec<u32>>;
}

/// The entries of a `tsvector`.
pub(super) struct Lexemes<'a>(pub(super) &'a [Entry<'a>]);

impl<'a> Lexemes<'a> {
    /// The entries that a term matches, whatever their weights.
    pub(super) fn find(&self, term: &Term) -> &'a [Entry<'a>] {
        let (entries, lexeme) = (self.0, term.lexeme.as_bytes());
        let rest = &entries[entries.partition_point(|entry| entry.lexeme < lexeme)..];
        &rest[..rest.iter().take_while(|entry| matches_lexeme(term, entry.lexeme)).count()]
    }
}

pub(super) fn matches_lexeme(term: &Term, lexeme: &[u8]) -> bool {
    if term.is_prefix { lexeme.starts_with(term.lexeme.as_bytes()) } else { lexeme == term.lexeme.as_bytes() }
}

pub(super) fn matches_weight(term: &Term, position: Position) -> bool {
    term.weights == 0 || term.weights & (1 << position.weight()) != 0
}

impl Occurrences for Lexemes<'_> {
    fn contains(&self, _: usize, term: &Term) -> bool {
        // A lexeme without positions has every weight.
        self.find(term).iter().any(|entry| !entry.has_positions() || entry.positions().any(|p| matches_weight(term, p)))
    }

    fn list_positions(&self, _: usize, term: &Term) -> Option<Vec<u32>> {
        let entries = self.find(term);
        let positions = entries.iter().flat_map(|entry| entry.positions()).filter(|p| matches_weight(term, *p));
        entries.iter().all(|entry| entry.has_positions()).then(|| positions.map(Position::number).collect())
    }
}

/// Where the matches of a part of a phrase end.
#[derive(Default)]
struct Matches {
    /// Ascending.
    ends: Vec<u32>,
    /// It matches everywhere except at `ends`.
    is_negated: bool,
    /// The distance from the first word of a match to its last one.
    width: u32,
    /// A lexeme has no positions, so the phrase does not match.
    is_unknown: bool,
}

impl Matches {
    fn is_none(&self) -> bool {
        self.ends.is_empty() && !self.is_negated && !self.is_unknown
    }

    /// Applies a binary operator. Operands of `&` and `|` start at the same word.
    fn join(operator: &Node, left: &Matches, right: &Matches) -> Matches {
        let is_or = *operator == Node::Or;
        let apply = |left: bool, right: bool| if is_or { left || right } else { left && right };
        if !apply(!left.is_none(), !right.is_none()) {
            return Matches::default();
        }
        if left.is_unknown || right.is_unknown {
            return Matches { is_unknown: true, ..Matches::default() };
        }
        let [left_width, right_width] = [left, right].map(|side| if side.is_none() { 0 } else { side.width });
        let (width, right_shift) = match operator {
            Node::Phrase(distance) => (left_width + u32::from(*distance) + right_width, 0),
            _ => (left_width.max(right_width), left_width.saturating_sub(right_width)),
        };
        let mut lefts = left.ends.iter().map(|end| end + width - left_width).peekable();
        let mut rights = right.ends.iter().map(|end| end + right_shift).peekable();
        let (is_negated, mut ends) = (apply(left.is_negated, right.is_negated), Vec::new());
        while let Some(end) = lefts.peek().into_iter().chain(rights.peek()).min().copied() {
            let (is_left, is_right) = (lefts.next_if_eq(&end).is_some(), rights.next_if_eq(&end).is_some());
            if apply(is_left != left.is_negated, is_right != right.is_negated) != is_negated {
                ends.push(end);
            }
        }
        Matches { ends, is_negated, width, is_unknown: false }
    }
}

/// A query that is prepared for many documents.
pub(super) struct Matcher {
    pub(super) nodes: Vec<Node>,
    /// For the first node of each outermost phrase, its last node.
    phrase_ends: Vec<Option<usize>>,
}

impl Matcher {
    pub(super) fn new(nodes: Vec<Node>) -> Matcher {
        let mut phrase_ends = vec![None; nodes.len()];
        for (n, start) in find_subtree_starts(&nodes).into_iter().enumerate() {
            if matches!(nodes[n], Node::Phrase(_)) {
                phrase_ends[start] = Some(n);
            }
        }
        Matcher { nodes, phrase_ends }
    }

    /// The terms with the indexes of their nodes.
    pub(super) fn terms(&self) -> impl Iterator<Item = (usize, &Term)> {
        let nodes = self.nodes.iter().enumerate();
        nodes.filter_map(|(n, node)| if let Node::Term(term) = node { Some((n, term)) } else { None })
    }

    /// An empty query matches nothing.
    pub(super) fn matches(&self, document: &impl Occurrences, budget: &Budget) -> Result<bool> {
        budget.spend(self.nodes.len())?;
        let (mut operands, mut n) = (Vec::<bool>::new(), 0);
        while let Some(node) = self.nodes.get(n) {
            let mut pop = || operands.pop().unwrap_or(false);
            let result = match (self.phrase_ends[n], node) {
                (Some(last), _) => self.matches_phrase(n, last, document, budget)?,
                (None, Node::Term(term)) => document.contains(n, term),
                (None, Node::Not) => !pop(),
                (None, operator) => {
                    let (right, left) = (pop(), pop());
                    if *operator == Node::Or { left || right } else { left && right }
                }
            };
            operands.push(result);
            n = self.phrase_ends[n].unwrap_or(n) + 1;
        }
        Ok(operands.pop().unwrap_or(false))
    }

    fn matches_phrase(&self, first: usize, last: usize, document: &impl Occurrences, budget: &Budget) -> Result<bool> {
        let mut operands = Vec::<Matches>::new();
        for (n, node) in self.nodes.iter().enumerate().take(last + 1).skip(first) {
            let mut pop = || operands.pop().unwrap_or_default();
            let result = match node {
                Node::Term(term) => match document.list_positions(n, term) {
                    Some(mut ends) => {
                        ends.sort_unstable();
                        ends.dedup();
                        Matches { ends, ..Matches::default() }
                    }
                    None => Matches { is_unknown: true, ..Matches::default() },
                },
                Node::Not => {
                    let operand = pop();
                    Matches { is_negated: !operand.is_negated, ..operand }
                }
                operator => {
                    let (right, left) = (pop(), pop());
                    Matches::join(operator, &left, &right)
                }
            };
            budget.spend(result.ends.len())?;
            operands.push(result);
        }
        Ok(operands.pop().is_some_and(|matches| !matches.is_unknown && !matches.is_none()))
    }
}

/// One word of a document that matches a term.
#[derive(Clone, Copy)]
pub(super) struct Hit {
    /// The number of the word among those that a rank or a headline looks at.
    pub(super) word: usize,
    pub(super) position: u32,
}

/// The hits of each node, by ascending word, seen through a range of words.
pub(super) struct Excerpt<'a> {
    pub(super) hits: &'a [Vec<Hit>],
    pub(super) first: usize,
    pub(super) last: usize,
}

impl Excerpt<'_> {
    fn find(&self, node: usize) -> &[Hit] {
        let hits = &self.hits[node];
        &hits[hits.partition_point(|hit| hit.word < self.first)..hits.partition_point(|hit| hit.word <= self.last)]
    }
}

impl Occurrences for Excerpt<'_> {
    fn contains(&self, node: usize, _: &Term) -> bool {
        !self.find(node).is_empty()
    }

    fn list_positions(&self, node: usize, _: &Term) -> Option<Vec<u32>> {
        Some(self.find(node).iter().map(|hit| hit.position).collect())
    }
}

/// Refuses to list more hits for one document than a batch may take in memory.
pub(super) fn check_hits(count: usize) -> Result<()> {
    sightline_functions::check_batch(count * 4 * size_of::<Hit>()).map_err(sightline_context::error::from_datafusion)
}
