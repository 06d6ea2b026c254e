//! `tsquery`: lexemes combined by `!`, `<->`, `&` and `|`.
//!
//! A query is a list of nodes in postfix order, so nothing that handles one recurses. The stored value has the same
//! nodes in the same order, each as in PostgreSQL's binary format.

use super::scalar::write_int;
use super::tsvector::{
    LEXEME_BYTES_MAX, Scanner, WEIGHTS, invalid_binary, parse_weight, read_array, read_terminated, write_quoted,
};
use crate::error::{Error, Result, SqlState};

/// The greatest distance of a phrase operator.
pub const DISTANCE_MAX: u16 = 16384;
/// The most lexemes and operators of a query.
pub const NODES_MAX: usize = 32768;
/// Characters that end a lexeme without quotes.
const DELIMITERS: &str = "!&|()<:";

/// A lexeme to look for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Term {
    pub lexeme: String,
    /// Bit `n` accepts the weight `n`. Without any bit, all weights match.
    pub weights: u8,
    pub is_prefix: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Node {
    Term(Term),
    Not,
    And,
    Or,
    /// The right operand starts so many words after the end of the left one.
    Phrase(u16),
}

impl Node {
    /// How tightly the node binds.
    pub fn precedence(&self) -> u8 {
        match self {
            Node::Or => 1,
            Node::And => 2,
            Node::Phrase(_) => 3,
            Node::Not => 4,
            Node::Term(_) => 5,
        }
    }

    /// The number of its operands.
    pub fn arity(&self) -> usize {
        match self {
            Node::Term(_) => 0,
            Node::Not => 1,
            Node::And | Node::Or | Node::Phrase(_) => 2,
        }
    }
}

/// The phrase operator with this distance.
///
/// # Errors
/// 22023.
pub fn make_phrase(distance: i64) -> Result<Node> {
    u16::try_from(distance).ok().filter(|d| *d <= DISTANCE_MAX).map(Node::Phrase).ok_or_else(|| {
        let text =
            format!("distance in phrase operator must be an integer value between zero and {DISTANCE_MAX} inclusive");
        Error::new(SqlState::INVALID_PARAMETER_VALUE, text)
    })
}

/// Refuses a query of more than [`NODES_MAX`] nodes.
///
/// # Errors
/// 54000.
pub fn check_size(nodes: usize) -> Result<()> {
    if nodes <= NODES_MAX {
        return Ok(());
    }
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "tsquery is too large")
        .detail(format!("A query may have {NODES_MAX} lexemes and operators.")))
}

/// For each node, the index of the first node of its subtree. So the right operand of the operator at `n` is at `n - 1`,
/// and its left one at `starts[n - 1] - 1`.
pub fn find_subtree_starts(nodes: &[Node]) -> Vec<usize> {
    let mut starts = Vec::with_capacity(nodes.len());
    for (n, node) in nodes.iter().enumerate() {
        let start = (0..node.arity()).fold(n, |start, _| starts[start - 1]);
        starts.push(start);
    }
    starts
}

/// Parses the syntax of a query. `push_term` appends what stands for each operand: exactly one subtree.
///
/// # Errors
/// 42601, 22023, 54000, and those of `push_term`.
pub fn parse_nodes(text: &str, push_term: &mut dyn FnMut(Term, &mut Vec<Node>) -> Result<()>) -> Result<Vec<Node>> {
    let mut scanner = Scanner::new(text, "tsquery");
    let mut nodes = Vec::new();
    // Operators that wait for their right operand. `None` is an open parenthesis.
    let mut pending: Vec<Option<Node>> = Vec::new();
    let mut wants_operand = true;
    while scanner.skip_spaces() {
        check_size(nodes.len() + pending.len())?;
        if wants_operand {
            if scanner.accept('!') {
                pending.push(Some(Node::Not));
            } else if scanner.accept('(') {
                pending.push(None);
            } else {
                push_term(read_term(&mut scanner)?, &mut nodes)?;
                wants_operand = false;
            }
            continue;
        }
        let operator = if scanner.accept(')') { None } else { Some(read_operator(&mut scanner)?) };
        let least = operator.as_ref().map_or(0, Node::precedence);
        while let Some(bound) = pending.pop_if(|top| top.as_ref().is_some_and(|top| top.precedence() >= least)) {
            nodes.extend(bound);
        }
        if operator.is_some() {
            pending.push(operator);
            wants_operand = true;
        } else if pending.pop().is_none() {
            return Err(scanner.error("syntax error"));
        }
    }
    if wants_operand && !pending.is_empty() {
        return Err(scanner.error("no operand"));
    }
    for operator in pending.into_iter().rev() {
        nodes.push(operator.ok_or_else(|| scanner.error("syntax error"))?);
    }
    Ok(nodes)
}

fn read_term(scanner: &mut Scanner<'_>) -> Result<Term> {
    if scanner.peek().is_some_and(|c| DELIMITERS.contains(c)) {
        return Err(scanner.error("syntax error"));
    }
    let mut term = Term { lexeme: scanner.read_lexeme(DELIMITERS)?, ..Term::default() };
    if scanner.accept(':') {
        loop {
            if let Some(weight) = scanner.take(parse_weight) {
                term.weights |= 1 << weight;
            } else if scanner.accept('*') {
                term.is_prefix = true;
            } else {
                break;
            }
        }
    }
    Ok(term)
}

fn read_operator(scanner: &mut Scanner<'_>) -> Result<Node> {
    if scanner.accept('&') {
        return Ok(Node::And);
    }
    if scanner.accept('|') {
        return Ok(Node::Or);
    }
    if scanner.accept('<')
        && let Some(distance) = if scanner.accept('-') { Some(1) } else { scanner.read_number() }
    {
        let phrase = make_phrase(distance.into())?;
        if scanner.accept('>') {
            return Ok(phrase);
        }
    }
    Err(scanner.error("syntax error"))
}

fn write_node(node: &Node, out: &mut Vec<u8>) {
    match node {
        Node::Term(term) => {
            out.extend([1, term.weights, term.is_prefix.into()]);
            out.extend_from_slice(term.lexeme.as_bytes());
            out.push(0);
        }
        Node::Not => out.extend([2, 1]),
        Node::And => out.extend([2, 2]),
        Node::Or => out.extend([2, 3]),
        Node::Phrase(distance) => out.extend([2, 4].into_iter().chain(distance.to_be_bytes())),
    }
}

fn read_nodes(mut bytes: &[u8]) -> Result<Vec<Node>> {
    let mut nodes = Vec::new();
    while !bytes.is_empty() {
        nodes.push(match read_array::<2>(&mut bytes)? {
            [1, weights @ 0..=15] => {
                let is_prefix = read_array::<1>(&mut bytes)? != [0];
                Node::Term(Term { lexeme: read_terminated(&mut bytes)?.to_string(), weights, is_prefix })
            }
            [2, 1] => Node::Not,
            [2, 2] => Node::And,
            [2, 3] => Node::Or,
            [2, 4] => make_phrase(u16::from_be_bytes(read_array(&mut bytes)?).into())?,
            _ => return Err(invalid_binary()),
        });
        check_size(nodes.len())?;
    }
    Ok(nodes)
}

/// Refuses nodes that are neither empty nor one tree.
fn check_tree(nodes: &[Node]) -> Result<()> {
    let trees = nodes.iter().try_fold(0_usize, |trees, node| Some(trees.checked_sub(node.arity())? + 1));
    if matches!(trees, Some(0 | 1)) { Ok(()) } else { Err(invalid_binary()) }
}

/// Appends the stored value of a query.
///
/// # Errors
/// 54000.
pub fn encode(nodes: &[Node], out: &mut Vec<u8>) -> Result<()> {
    check_size(nodes.len())?;
    for node in nodes {
        if matches!(node, Node::Term(term) if term.lexeme.len() > LEXEME_BYTES_MAX) {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "word is too long in tsquery"));
        }
        write_node(node, out);
    }
    Ok(())
}

/// The nodes of a stored value: none, or one tree.
///
/// # Errors
/// 22P03 for other bytes.
pub fn decode(value: &[u8]) -> Result<Vec<Node>> {
    let nodes = read_nodes(value)?;
    check_tree(&nodes).map(|()| nodes)
}

/// Appends the value that a text such as `fat & !(rat:* | cat:A)` stands for.
///
/// # Errors
/// 42601, 22023, 54000.
pub fn parse_text(text: &str, out: &mut Vec<u8>) -> Result<()> {
    let nodes = parse_nodes(text, &mut |term, nodes| {
        nodes.push(Node::Term(term));
        Ok(())
    })?;
    encode(&nodes, out)
}

/// Appends the text of a query.
pub fn write_text(nodes: &[Node], out: &mut Vec<u8>) {
    enum Step {
        /// A node, which needs parentheses if it binds less tightly than this.
        Subtree(usize, u8),
        Operator(usize),
        Close,
    }
    let starts = find_subtree_starts(nodes);
    let mut steps = Vec::from_iter(nodes.len().checked_sub(1).map(|root| Step::Subtree(root, 0)));
    while let Some(step) = steps.pop() {
        match step {
            Step::Close => out.extend_from_slice(b" )"),
            Step::Operator(n) => write_symbol(&nodes[n], out),
            Step::Subtree(n, least) => {
                let (node, precedence) = (&nodes[n], nodes[n].precedence());
                if precedence < least {
                    out.extend_from_slice(b"( ");
                    steps.push(Step::Close);
                }
                if node.arity() > 0 {
                    // The phrase operator is not associative.
                    steps.push(Step::Subtree(n - 1, precedence + u8::from(matches!(node, Node::Phrase(_)))));
                }
                steps.push(Step::Operator(n));
                if node.arity() > 1 {
                    steps.push(Step::Subtree(starts[n - 1] - 1, precedence));
                }
            }
        }
    }
}

fn write_symbol(node: &Node, out: &mut Vec<u8>) {
    match node {
        Node::Term(term) => {
            write_quoted(term.lexeme.as_bytes(), out);
            if term.is_prefix || term.weights != 0 {
                out.push(b':');
            }
            if term.is_prefix {
                out.push(b'*');
            }
            out.extend((0..WEIGHTS.len()).rev().filter(|n| (term.weights >> *n) & 1 != 0).map(|n| WEIGHTS[n] as u8));
        }
        Node::Not => out.push(b'!'),
        Node::And => out.extend_from_slice(b" & "),
        Node::Or => out.extend_from_slice(b" | "),
        Node::Phrase(1) => out.extend_from_slice(b" <-> "),
        Node::Phrase(distance) => {
            out.extend_from_slice(b" <");
            write_int(out, (*distance).into());
            out.extend_from_slice(b"> ");
        }
    }
}

/// Appends the value that PostgreSQL's binary format stands for: a count, then the nodes in reverse postfix order.
///
/// # Errors
/// 22P03, 22021, 54000.
pub fn parse_binary(mut bytes: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let count = u32::from_be_bytes(read_array(&mut bytes)?);
    let mut nodes = read_nodes(bytes)?;
    if nodes.len() != count as usize {
        return Err(invalid_binary());
    }
    nodes.reverse();
    check_tree(&nodes)?;
    encode(&nodes, out)
}

/// Appends a query in PostgreSQL's binary format.
pub fn write_binary(nodes: &[Node], out: &mut Vec<u8>) {
    out.extend((nodes.len() as u32).to_be_bytes());
    nodes.iter().rev().for_each(|node| write_node(node, out));
}
