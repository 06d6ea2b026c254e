//! Keeps trees shallow enough for the stack. sqlparser counts nested parentheses itself, but chains like `a OR b OR c …`
//! and `… UNION ALL … UNION ALL …` lean to the left without nesting: [`check`] refuses the longest, and [`balance`] makes
//! bushes of what programs write most, long chains of AND, OR and UNION ALL.

use std::ops::ControlFlow;

use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, SetExpr, SetOperator, SetQuantifier, VisitMut, VisitorMut};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::walk;

/// Operators one after another in one expression, AND and OR aside.
const OPERATORS_MAX: usize = 300;
/// Words and brackets in one expression, for chains that are not told from names here: `IN (…) IN (…)`, `int[][]`.
const WORDS_MAX: usize = 4000;
/// What INTERVAL counts as: sqlparser reads its operand by a recursion that it does not count.
const INTERVAL_WORDS: usize = 10;
/// Open parentheses: sqlparser does not count those of types.
const OPEN_MAX: usize = 2 * super::NESTING_MAX;
/// ANDs and ORs one after another.
const LOGICAL_MAX: usize = 20_000;
/// Shorter chains stay as they are. A bush of the longest chain has a shorter left edge, so none is made twice.
const CHAIN_MIN: usize = 32;
/// Set operators and joins one after another.
pub const SET_OPERATORS_MAX: usize = 200;
/// UNION ALL in a statement that has a longer chain of them alone. The parser may copy a chain before it is balanced.
const UNIONS_MAX: usize = 4000;

/// PostgreSQL's error for a statement that is too complex.
pub fn too_deep() -> Error {
    Error::new(SqlState::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
        .hint("Simplify the statement: split long chains of operators, or put the values in an IN list or a table.")
}

#[derive(Clone, Copy, Default)]
struct Level {
    operators: usize,
    words: usize,
    logical: usize,
    /// Set operators, and the joins since the last UNION ALL.
    sets: usize,
    unions: usize,
    has_other_sets: bool,
    /// Between FROM and what follows: commas join.
    from: bool,
}

/// Counts chains in one statement.
pub(super) fn check(tokens: &[TokenWithSpan]) -> Result<()> {
    let mut outer: Vec<Level> = Vec::new();
    let (mut level, mut all_unions) = (Level::default(), 0);
    for (index, token) in tokens.iter().enumerate() {
        match &token.token {
            Token::LParen | Token::LBracket => {
                level.words += 1;
                outer.push(level);
                level = Level::default();
            }
            Token::RParen | Token::RBracket => level = outer.pop().unwrap_or_default(),
            Token::Comma | Token::SemiColon => {
                level.sets += usize::from(level.from);
                (level.operators, level.words, level.logical) = (0, 0, 0);
            }
            Token::Word(w) => match w.keyword {
                Keyword::FROM => level.from = true,
                Keyword::GROUP | Keyword::ORDER | Keyword::WINDOW | Keyword::LIMIT => level.from = false,
                Keyword::UNION if !level.has_other_sets && starts_with_all(&tokens[index + 1..]) => {
                    (level.unions, level.sets) = (level.unions + 1, 0);
                    all_unions += 1;
                }
                Keyword::UNION | Keyword::INTERSECT | Keyword::EXCEPT => {
                    level.has_other_sets = true;
                    level.sets += 1 + std::mem::take(&mut level.unions);
                }
                Keyword::JOIN => level.sets += 1,
                Keyword::SELECT | Keyword::WHERE | Keyword::HAVING => {
                    (level.operators, level.words) = (0, 0);
                    level.logical = 0;
                    level.from = false;
                }
                Keyword::ON | Keyword::WHEN | Keyword::THEN => {
                    (level.operators, level.words) = (0, 0);
                    level.logical = 0;
                }
                Keyword::AND | Keyword::OR if w.quote_style.is_none() => {
                    (level.operators, level.words) = (0, 0);
                    level.logical += 1;
                }
                Keyword::NOT | Keyword::IS | Keyword::LIKE | Keyword::ILIKE if w.quote_style.is_none() => {
                    level.operators += 1;
                }
                Keyword::INTERVAL => level.words += INTERVAL_WORDS,
                _ => level.words += 1,
            },
            Token::Whitespace(_)
            | Token::Period
            | Token::Number(..)
            | Token::SingleQuotedString(_)
            | Token::EscapedStringLiteral(_)
            | Token::Placeholder(_)
            | Token::EOF => {}
            _ => level.operators += 1,
        }
        let long = level.operators > OPERATORS_MAX || level.words > WORDS_MAX || level.logical > LOGICAL_MAX;
        let has_too_many_unions = level.unions > SET_OPERATORS_MAX && all_unions > UNIONS_MAX;
        if long || outer.len() > OPEN_MAX || level.sets > SET_OPERATORS_MAX || has_too_many_unions {
            return Err(too_deep());
        }
    }
    Ok(())
}

fn starts_with_all(tokens: &[TokenWithSpan]) -> bool {
    let next = tokens.iter().find(|token| !matches!(token.token, Token::Whitespace(_)));
    next.is_some_and(|token| matches!(&token.token, Token::Word(word) if word.keyword == Keyword::ALL))
}

/// Makes balanced trees of all chains of AND, OR and UNION ALL inside: they mean the same, and are as deep as their logarithm.
/// Every parsed tree comes here, so the same walk resolves the keys of `USING ~<~`.
pub(super) fn balance(tree: &mut impl VisitMut) {
    let _: ControlFlow<()> = walk::tree_mut(tree, &mut Balance);
}

struct Balance;

impl VisitorMut for Balance {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
        super::clause::byte_order::resolve_query_keys(query);
        let mut left_edge = std::iter::successors(split_union(&query.body), |(left, _)| split_union(left));
        if left_edge.nth(CHAIN_MIN).is_some() {
            balance_unions(&mut query.body);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<()> {
        super::clause::byte_order::resolve_aggregate_keys(expr);
        for op in [ast::BinaryOperator::And, ast::BinaryOperator::Or] {
            if chain_length(expr, &op) >= CHAIN_MIN {
                let whole = std::mem::replace(expr, ast::Expr::value(ast::Value::Null));
                *expr = bush(operands(whole, &op), &op);
                break;
            }
        }
        ControlFlow::Continue(())
    }
}

/// The two sides of a UNION ALL.
fn split_union(body: &SetExpr) -> Option<(&SetExpr, &SetExpr)> {
    match body {
        SetExpr::SetOperation { op: SetOperator::Union, set_quantifier: SetQuantifier::All, left, right } => {
            Some((left, right))
        }
        _ => None,
    }
}

/// The arms of a chain of UNION ALL in their written order, whether it is balanced or not.
pub fn list_union_arms(body: &SetExpr) -> Vec<&SetExpr> {
    let (mut arms, mut pending) = (Vec::new(), vec![body]);
    while let Some(next) = pending.pop() {
        match split_union(next) {
            Some((left, right)) => pending.extend([right, left]),
            None => arms.push(next),
        }
    }
    arms
}

/// The last arm stays on the right of the root, where a recursive query has its step.
fn balance_unions(body: &mut SetExpr) {
    let SetExpr::SetOperation { left: chain, .. } = body else { return };
    let empty = || SetExpr::Values(ast::Values { explicit_row: false, value_keyword: false, rows: Vec::new() });
    let (mut arms, mut rest) = (Vec::new(), std::mem::replace(chain.as_mut(), empty()));
    while let SetExpr::SetOperation { op: SetOperator::Union, set_quantifier: SetQuantifier::All, left, right } = rest {
        arms.push(*right);
        rest = *left;
    }
    arms.push(rest);
    arms.reverse();
    while arms.len() > 1 {
        let mut level = std::mem::take(&mut arms).into_iter();
        while let Some(left) = level.next() {
            arms.push(match level.next() {
                Some(right) => SetExpr::SetOperation {
                    left: Box::new(left),
                    op: SetOperator::Union,
                    set_quantifier: SetQuantifier::All,
                    right: Box::new(right),
                },
                None => left,
            });
        }
    }
    **chain = arms.pop().unwrap_or_else(empty);
}

/// How many operators of this kind lean to the left from here, counted up to [`CHAIN_MIN`].
fn chain_length(expr: &ast::Expr, wanted: &ast::BinaryOperator) -> usize {
    let mut length = 0;
    let mut at = expr;
    while let ast::Expr::BinaryOp { left, op, .. } = at
        && op == wanted
        && length < CHAIN_MIN
    {
        length += 1;
        at = left;
    }
    length
}

/// The operands of a chain, in order.
fn operands(mut expr: ast::Expr, wanted: &ast::BinaryOperator) -> Vec<ast::Expr> {
    let mut operands = Vec::new();
    loop {
        match expr {
            ast::Expr::BinaryOp { left, op, right } if op == *wanted => {
                operands.push(*right);
                expr = *left;
            }
            first => {
                operands.push(first);
                operands.reverse();
                return operands;
            }
        }
    }
}

/// A balanced tree of the operands.
pub fn bush(mut operands: Vec<ast::Expr>, op: &ast::BinaryOperator) -> ast::Expr {
    if operands.len() < 2 {
        return operands.pop().unwrap_or_else(|| ast::Expr::value(ast::Value::Null));
    }
    let right = operands.split_off(operands.len() / 2);
    ast::Expr::BinaryOp { left: Box::new(bush(operands, op)), op: op.clone(), right: Box::new(bush(right, op)) }
}
