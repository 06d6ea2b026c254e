//! `FROM t FOR SYSTEM_TIME AS OF time` and `FROM t VERSION AS OF n`, which sqlparser's PostgreSQL dialect lacks. [`plain`] turns
//! them into arguments of the relation, and [`taken`] removes those from the tree. Anywhere else the words are left alone.

use std::ops::ControlFlow;

use sqlparser::ast::{
    CastKind, DataType, Expr, FunctionArg, FunctionArgExpr, TableFactor, TableVersion, TimezoneInfo, Value, VisitMut,
    VisitorMut,
};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Word};

use super::inherited;
use crate::parser::dialect::{Bounded, attempt};
use crate::walk;

/// The first argument for each clause, which no user can write.
const TIME_MARK: &str = "\u{1}as of";
const VERSION_MARK: &str = "\u{1}version as of";

fn significant(token: &TokenWithSpan) -> bool {
    !matches!(token.token, Token::Whitespace(_))
}

fn is(token: &TokenWithSpan, word: &str) -> bool {
    matches!(&token.token, Token::Word(w) if w.quote_style.is_none() && w.value.eq_ignore_ascii_case(word))
}

/// The clauses as arguments.
pub(crate) fn plain(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if !tokens.iter().any(|t| is(t, "OF")) {
        return tokens;
    }
    let tokens = move_clause(tokens, &["FOR", "SYSTEM_TIME", "AS", "OF"], TIME_MARK, |_| true);
    // In PostgreSQL `version AS of` is a column with an alias, which none of these can follow.
    let is_version = |first: &Token| {
        matches!(first, Token::Number(..) | Token::Placeholder(_) | Token::SingleQuotedString(_) | Token::LParen)
    };
    move_clause(tokens, &["VERSION", "AS", "OF"], VERSION_MARK, is_version)
}

fn move_clause(
    mut tokens: Vec<TokenWithSpan>,
    words: &[&str],
    mark: &str,
    starts_value: fn(&Token) -> bool,
) -> Vec<TokenWithSpan> {
    let dialect = Bounded::new(tokens.len());
    let mut from = 0;
    while let Some(at) = (from..tokens.len()).find(|n| is(&tokens[*n], words[0])) {
        from = at + 1;
        let mut places = (at..tokens.len()).filter(|n| significant(&tokens[*n]));
        let has_words = words.iter().all(|word| places.next().is_some_and(|n| is(&tokens[n], word)));
        let Some(start) = places.next().filter(|n| has_words && starts_value(&tokens[*n].token)) else { continue };
        let Some(relation) = relation_end(&tokens[..at]) else { continue };
        let Some(end) = expression_end(&dialect, &tokens, start) else { continue };
        let span = tokens[at].span;
        let made = |token| TokenWithSpan::new(token, span);
        let mark = Word { value: mark.to_string(), quote_style: Some('"'), keyword: Keyword::NoKeyword };
        let value = tokens.drain(at..end).skip(start - at).collect::<Vec<_>>();
        let begun = [made(Token::LParen), made(Token::Word(mark)), made(Token::Comma)];
        tokens.splice(relation..relation, begun.into_iter().chain(value).chain([made(Token::RParen)]));
        from = relation + 1;
    }
    tokens
}

/// Where the relation's name ends that these tokens end in. An alias may follow it: a tree is printed so.
fn relation_end(tokens: &[TokenWithSpan]) -> Option<usize> {
    let tokens = strip_hint(tokens);
    if behind_relation(tokens) {
        return Some(tokens.len());
    }
    let mut back = (0..tokens.len()).rev().filter(|n| significant(&tokens[*n])).peekable();
    if back.next_if(|n| tokens[*n].token == Token::RParen).is_some() {
        back.find(|n| tokens[*n].token == Token::LParen)?;
    }
    let _alias = back.next_if(|n| matches!(tokens[*n].token, Token::Word(_)))?;
    let _as = back.next_if(|n| is(&tokens[*n], "AS"));
    let end = back.next()? + 1;
    behind_relation(&tokens[..end]).then_some(end)
}

/// The tokens without a final `WITH (mark)`, as ONLY is printed.
fn strip_hint(tokens: &[TokenWithSpan]) -> &[TokenWithSpan] {
    let mut back = (0..tokens.len()).rev().filter(|n| significant(&tokens[*n]));
    let has_hint =
        back.nth(1).is_some_and(|n| matches!(&tokens[n].token, Token::Word(w) if w.value == inherited::MARK));
    back.nth(1).filter(|_| has_hint).map_or(tokens, |with| &tokens[..with])
}

/// Whether these tokens end in the name of a relation.
fn behind_relation(tokens: &[TokenWithSpan]) -> bool {
    let mut back = tokens.iter().rev().filter(|t| significant(t));
    loop {
        if !back.next().is_some_and(|t| matches!(t.token, Token::Word(_))) {
            return false;
        }
        match back.next() {
            Some(t) if t.token == Token::Period => {}
            Some(t) => {
                let before = ["FROM", "JOIN", "ONLY", "USING"];
                return matches!(t.token, Token::Comma | Token::LParen) || before.iter().any(|word| is(t, word));
            }
            None => return false,
        }
    }
}

/// Where the expression ends that begins at `start`; none if there is none.
fn expression_end(dialect: &Bounded, tokens: &[TokenWithSpan], start: usize) -> Option<usize> {
    let mut parser = dialect.parser(tokens[start..].to_vec());
    attempt(|| parser.parse_expr()).ok()?;
    Some(start + parser.get_current_index() + 1)
}

/// Makes the arguments the version of their relation. A time is cast to `timestamptz`.
pub(crate) fn taken(node: &mut impl VisitMut) {
    let _: ControlFlow<()> = walk::tree_mut(node, &mut Pass);
}

struct Pass;

impl VisitorMut for Pass {
    type Break = ();

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { args, version, .. } = factor
            && let Some(given) = args
            && let [
                FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Identifier(mark))),
                FunctionArg::Unnamed(FunctionArgExpr::Expr(value)),
            ] = given.args.as_mut_slice()
            && [TIME_MARK, VERSION_MARK].contains(&mark.value.as_str())
        {
            let value = std::mem::replace(value, Expr::value(Value::Null));
            *version = Some(match mark.value.as_str() {
                TIME_MARK => TableVersion::ForSystemTimeAsOf(as_time(value)),
                _ => TableVersion::VersionAsOf(value),
            });
            *args = None;
        }
        ControlFlow::Continue(())
    }
}

fn as_time(time: Expr) -> Expr {
    let data_type = DataType::Timestamp(None, TimezoneInfo::WithTimeZone);
    if matches!(&time, Expr::Cast { data_type: given, .. } if *given == data_type) {
        return time;
    }
    let simple = matches!(time, Expr::Value(_) | Expr::Function(_) | Expr::Cast { .. } | Expr::Nested(_));
    Expr::Cast {
        kind: CastKind::DoubleColon,
        // The tree is printed where a view is kept.
        expr: Box::new(if simple { time } else { Expr::Nested(Box::new(time)) }),
        data_type,
        array: false,
        format: None,
    }
}
