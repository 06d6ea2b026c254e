//! Makes a `tsquery` from a user's text, and combines queries.
//!
//! While a query is built, a term with an empty lexeme stands for a stop word.

use hashbrown::HashSet;
use sightline_types::codec::tsquery::{DISTANCE_MAX, Node, Term, check_size, parse_nodes};
use sightline_types::error::Result;

use super::config::{Config, Meaning};

/// How the text of a query is read.
#[derive(Clone, Copy, Debug)]
pub(super) enum Syntax {
    /// `to_tsquery`.
    Operators,
    /// `plainto_tsquery`.
    Plain,
    /// `phraseto_tsquery`.
    Phrase,
    /// `websearch_to_tsquery`.
    Web,
}

pub(super) fn parse_query(config: Config, syntax: Syntax, text: &str) -> Result<Vec<Node>> {
    let mut nodes = Vec::new();
    let whole = || Term { lexeme: text.to_string(), ..Term::default() };
    match syntax {
        Syntax::Operators => nodes = parse_nodes(text, &mut |term, nodes| push_phrase(config, &term, nodes))?,
        Syntax::Plain => push_conjunction(config, text, &mut nodes)?,
        Syntax::Phrase => push_phrase(config, &whole(), &mut nodes)?,
        Syntax::Web => push_web_search(config, text, &mut nodes)?,
    }
    Ok(remove_stop_words(nodes))
}

/// One term for each word of a text, and whether the word continues a run of Han.
fn list_terms(config: Config, text: &str) -> Result<Vec<(Term, bool)>> {
    let (mut terms, mut follows_pair) = (Vec::new(), false);
    for (_, meaning) in config.analyze(&config.normalize(text)) {
        let is_pair = matches!(meaning, Meaning::Pair(_));
        let term = match meaning {
            Meaning::Separator => continue,
            Meaning::StopWord => Term::default(),
            // The last pair covers it, and in a document the run may go on.
            Meaning::LastCharacter(_) if follows_pair => Term::default(),
            Meaning::LastCharacter(lexeme) => Term { lexeme, weights: 0, is_prefix: true },
            Meaning::Lexeme(lexeme) | Meaning::Pair(lexeme) => Term { lexeme, ..Term::default() },
        };
        terms.push((term, follows_pair));
        check_size(terms.len())?;
        follows_pair = is_pair;
    }
    Ok(terms)
}

/// Appends the words of an operand as a phrase. Each word gets the operand's weights and prefix flag.
fn push_phrase(config: Config, operand: &Term, nodes: &mut Vec<Node>) -> Result<()> {
    let terms = list_terms(config, &operand.lexeme)?;
    // Stop words around an operand take no room in an enclosing phrase.
    let counts = |(term, is_in_run): &(Term, bool)| *is_in_run || !term.lexeme.is_empty();
    let (Some(first), Some(last)) = (terms.iter().position(counts), terms.iter().rposition(counts)) else {
        nodes.push(Node::Term(Term::default()));
        return Ok(());
    };
    for (n, (term, _)) in terms.into_iter().enumerate().take(last + 1).skip(first) {
        let is_prefix = term.is_prefix || operand.is_prefix;
        nodes.push(Node::Term(Term { weights: operand.weights, is_prefix, ..term }));
        nodes.extend((n > first).then_some(Node::Phrase(1)));
    }
    check_size(nodes.len())
}

/// Appends the words of a text joined by `&`. A run of Han is one word.
fn push_conjunction(config: Config, text: &str, nodes: &mut Vec<Node>) -> Result<()> {
    for (n, word) in list_terms(config, text)?.chunk_by(|_, (_, is_in_run)| *is_in_run).enumerate() {
        for (term, is_in_run) in word {
            nodes.push(Node::Term(term.clone()));
            nodes.extend(is_in_run.then_some(Node::Phrase(1)));
        }
        nodes.extend((n > 0).then_some(Node::And));
    }
    Ok(())
}

/// Appends a query in the syntax of search engines: `"a phrase"`, `or` and `-word`. No text is a syntax error.
fn push_web_search(config: Config, mut text: &str, nodes: &mut Vec<Node>) -> Result<()> {
    // Chinese has no space after punctuation.
    let separators = if config == Config::Chinese { "，、；：。！？（）｜,;" } else { "" };
    let is_ignored = |c: char| c.is_whitespace() || separators.contains(c) || "!&|()<".contains(c);
    // The number of alternatives before this one, of operands in it, and of minus signs before the next operand.
    let (mut alternatives, mut operands, mut negations) = (0, 0, 0);
    loop {
        text = text.trim_start_matches(is_ignored);
        let Some(first) = text.chars().next() else { break };
        if operands > 0
            && negations == 0
            && let Some(rest) = strip_or(text)
        {
            nodes.extend((alternatives > 0).then_some(Node::Or));
            (text, alternatives, operands) = (rest, alternatives + 1, 0);
            continue;
        }
        let (operand, rest) = match text.split_at(first.len_utf8()) {
            ("-", rest) => {
                (text, negations) = (rest, negations + 1);
                check_size(negations)?;
                continue;
            }
            ("\"", rest) => rest.split_once('"').unwrap_or((rest, "")),
            (_, rest) => {
                let end = rest.find(|c| is_ignored(c) || matches!(c, '"' | ':'));
                text.split_at(end.map_or(text.len(), |end| first.len_utf8() + end))
            }
        };
        push_phrase(config, &Term { lexeme: operand.to_string(), ..Term::default() }, nodes)?;
        nodes.extend(std::iter::repeat_n(Node::Not, negations));
        nodes.extend((operands > 0).then_some(Node::And));
        (text, operands, negations) = (rest, operands + 1, 0);
    }
    nodes.extend((alternatives > 0 && operands > 0).then_some(Node::Or));
    Ok(())
}

/// What follows the operator `or`. At the end of a query it is an ordinary word.
fn strip_or(text: &str) -> Option<&str> {
    let rest = text.split_at_checked(2).filter(|(word, _)| word.eq_ignore_ascii_case("or"))?.1;
    let mut after = rest.chars();
    after.next().filter(|c| !c.is_alphanumeric() && !matches!(c, '-' | '_'))?;
    after.any(|c| !c.is_whitespace()).then_some(rest)
}

/// A subtree after the removal of its stop words.
#[derive(Clone, Copy, Default)]
struct Remainder {
    is_empty: bool,
    /// The words that were removed from the start of a phrase and from its end. They widen an enclosing phrase.
    before: u32,
    after: u32,
}

fn remove_stop_words(nodes: Vec<Node>) -> Vec<Node> {
    let (mut kept, mut operands) = (Vec::with_capacity(nodes.len()), Vec::<Remainder>::new());
    for node in nodes {
        let right = if node.arity() > 0 { operands.pop().unwrap_or_default() } else { Remainder::default() };
        let left = if node.arity() > 1 { operands.pop().unwrap_or_default() } else { Remainder::default() };
        let is_kept = !left.is_empty && !right.is_empty;
        operands.push(match node {
            Node::Term(term) if term.lexeme.is_empty() => Remainder { is_empty: true, ..Remainder::default() },
            Node::Phrase(distance) => {
                let gap = left.after + u32::from(distance) + right.before;
                kept.extend(is_kept.then(|| Node::Phrase(gap.min(DISTANCE_MAX.into()) as u16)));
                Remainder {
                    is_empty: left.is_empty && right.is_empty,
                    before: if left.is_empty { gap } else { left.before },
                    after: if right.is_empty { gap } else { right.after },
                }
            }
            Node::Not => {
                kept.extend(is_kept.then_some(Node::Not));
                right
            }
            other if is_kept => {
                kept.push(other);
                Remainder::default()
            }
            _ if right.is_empty && (!left.is_empty || left.before > right.before) => left,
            _ => right,
        });
    }
    kept
}

/// Joins two queries. An empty one leaves the other as it is.
pub(super) fn combine(mut left: Vec<Node>, right: Vec<Node>, operator: Node) -> Vec<Node> {
    let has_both = !left.is_empty() && !right.is_empty();
    left.extend(right);
    left.extend(has_both.then_some(operator));
    left
}

/// The terms of a query, from left to right.
pub(super) fn iterate_terms(nodes: &[Node]) -> impl DoubleEndedIterator<Item = &Term> {
    nodes.iter().filter_map(|node| if let Node::Term(term) = node { Some(term) } else { None })
}

/// Whether the first query has all lexemes of the second.
pub(super) fn contains_lexemes(outer: &[Node], inner: &[Node]) -> bool {
    let lexemes = iterate_terms(outer).map(|term| term.lexeme.as_str()).collect::<HashSet<_>>();
    iterate_terms(inner).all(|term| lexemes.contains(term.lexeme.as_str()))
}

/// The part of a query that an index can use: it has no negations. Empty if nothing is left.
pub(super) fn remove_negations(nodes: Vec<Node>) -> Vec<Node> {
    // Where each operand starts in `kept`. One that was removed starts where the next one does.
    let (mut kept, mut starts) = (Vec::new(), Vec::<usize>::new());
    for node in nodes {
        let right = if node.arity() > 1 { starts.pop().unwrap_or(0) } else { 0 };
        let start = starts.last().copied().unwrap_or(0);
        match node {
            Node::Term(_) => {
                starts.push(kept.len());
                kept.push(node);
            }
            Node::Not => kept.truncate(start),
            _ if start < right && right < kept.len() => kept.push(node),
            Node::Or => kept.truncate(start),
            Node::And | Node::Phrase(_) => {}
        }
    }
    kept
}
