//! Parts of columns as targets: `SET a[1].b = …`, `INSERT INTO t (a[1:2])`
//! (<https://www.postgresql.org/docs/15/arrays.html#ARRAYS-MODIFYING>).
//!
//! sqlparser reads only names there, but lets a dialect have calls among the parts of a name. So [`plain`] writes
//! `a.MARK(MARK[1].b)`, and [`steps`] reads that.

use sqlparser::ast::{AccessExpr, Expr, FunctionArg, FunctionArgExpr, Ident, ObjectName, ObjectNamePart, Subscript};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

pub(crate) const MARK: &str = "\u{1}part";
/// The most tokens that name a table: `ONLY a.b.c * AS t`.
const TABLE_TOKENS_MAX: usize = 9;

/// One step from a value to a part of it.
#[derive(Clone, Copy)]
pub enum Step<'a> {
    Field(&'a Ident),
    Index(&'a Expr),
    Slice(Option<&'a Expr>, Option<&'a Expr>),
}

/// What stands behind the column in a target. None if that is no way to a part.
pub fn steps(target: &ObjectName) -> Option<Vec<Step<'_>>> {
    let mut steps = Vec::new();
    for part in target.0.iter().skip(1) {
        match part {
            ObjectNamePart::Identifier(field) => steps.push(Step::Field(field)),
            ObjectNamePart::Function(call) => {
                let [FunctionArg::Unnamed(FunctionArgExpr::Expr(way))] = call.args.as_slice() else { return None };
                let Expr::CompoundFieldAccess { access_chain, .. } = way else { return None };
                steps.extend(access_chain.iter().map(step).collect::<Option<Vec<_>>>()?);
            }
        }
    }
    Some(steps)
}

fn step(access: &AccessExpr) -> Option<Step<'_>> {
    match access {
        AccessExpr::Dot(Expr::Identifier(field)) => Some(Step::Field(field)),
        AccessExpr::Subscript(Subscript::Index { index }) => Some(Step::Index(index)),
        AccessExpr::Subscript(Subscript::Slice { lower_bound, upper_bound, stride: None }) => {
            Some(Step::Slice(lower_bound.as_ref(), upper_bound.as_ref()))
        }
        _ => None,
    }
}

/// Marks the subscripts of all targets.
pub(crate) fn plain(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if !tokens.iter().any(|t| t.token == Token::LBracket) {
        return tokens;
    }
    let all = tokens.iter().map(|t| &t.token).enumerate();
    let (places, words): (Vec<_>, Vec<_>) = all.filter(|(_, t)| !matches!(t, Token::Whitespace(_))).unzip();
    let lists = (0..words.len()).filter_map(|at| list_behind(&words, at));
    let mut edges = lists.flat_map(|start| edges(&words, start)).collect::<Vec<_>>();
    edges.sort_unstable();
    for at in edges.into_iter().rev().map(|n| places[n]) {
        let (span, mark) = (tokens[at].span, || Token::make_word(MARK, Some('"')));
        let made = match tokens[at].token {
            Token::LBracket => vec![Token::Period, mark(), Token::LParen, mark()],
            _ => vec![Token::RParen],
        };
        tokens.splice(at..at, made.into_iter().map(|token| TokenWithSpan::new(token, span)));
    }
    tokens
}

fn keyword(token: &Token) -> Keyword {
    if let Token::Word(word) = token { word.keyword } else { Keyword::NoKeyword }
}

/// Where the targets begin, if an UPDATE or INSERT does here.
fn list_behind(words: &[&Token], at: usize) -> Option<usize> {
    let inserts = match keyword(words[at]) {
        Keyword::UPDATE => false,
        Keyword::INSERT if keyword(words.get(at + 1)?) == Keyword::INTO => true,
        _ => return None,
    };
    let is_query = |t: &Token| matches!(keyword(t), Keyword::VALUES | Keyword::SELECT | Keyword::WITH);
    for (n, token) in words.iter().enumerate().skip(at + 1).take(TABLE_TOKENS_MAX + 1) {
        match token {
            Token::LParen if inserts => {
                return words.get(n + 1).filter(|t| matches!(t, Token::Word(_)) && !is_query(t)).map(|_| n + 1);
            }
            _ if !inserts && keyword(token) == Keyword::SET => return Some(n + 1),
            Token::Word(_) | Token::Period | Token::Mul if !is_query(token) => {}
            _ => break,
        }
    }
    None
}

/// Of each target in a list that has subscripts: its first bracket, and what follows the target.
fn edges(words: &[&Token], start: usize) -> Vec<usize> {
    let (mut edges, mut depth, mut in_target, mut marked_at) = (Vec::new(), 0, true, None);
    for (n, token) in words.iter().enumerate().skip(start) {
        if marked_at == Some(depth) && matches!(token, Token::Comma | Token::RParen | Token::Eq) {
            edges.push(n);
            marked_at = None;
        } else if in_target && marked_at.is_none() && **token == Token::LBracket {
            edges.push(n);
            marked_at = Some(depth);
        }
        match (token, keyword(token)) {
            (Token::LParen | Token::LBracket, _) => depth += 1,
            (Token::RParen | Token::RBracket, _) if depth > 0 => depth -= 1,
            _ if depth > 0 || *words[n - 1] == Token::Period => {}
            (Token::Comma, _) => in_target = true,
            (Token::Eq, _) => in_target = false,
            (_, Keyword::FROM) if keyword(words[n - 1]) == Keyword::DISTINCT => {}
            (Token::RParen, _) | (_, Keyword::FROM | Keyword::WHERE | Keyword::RETURNING | Keyword::UPDATE) => break,
            _ => {}
        }
    }
    edges
}
