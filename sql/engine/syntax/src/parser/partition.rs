//! PostgreSQL's declarative partitioning: `PARTITION BY`, `PARTITION OF`, `ATTACH PARTITION` and `DETACH PARTITION`
//! (<https://www.postgresql.org/docs/15/ddl-partitioning.html>).

use sqlparser::ast;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::definition::{AlterAction, CreateTable, LikeClause, LikeOption};
use super::index::{IndexPart, parts};
use super::key;
use super::tokens::{expect, is_word, object, one_of, words};

/// `PARTITION BY RANGE | LIST | HASH (…)`.
#[derive(Clone, Debug)]
pub struct PartitionKeyClause {
    /// `RANGE`, `LIST` or `HASH`.
    pub strategy: &'static str,
    pub parts: Vec<IndexPart>,
}

/// `PARTITION OF parent [(…)] bound`.
#[derive(Clone, Debug)]
pub struct PartitionOf {
    pub parent: ast::ObjectName,
    /// Defaults and constraints for the parent's columns. They have no types.
    pub columns: Vec<ast::ColumnDef>,
    pub bound: BoundClause,
}

/// `FOR VALUES …` or `DEFAULT`.
#[derive(Clone, Debug)]
pub enum BoundClause {
    Default,
    /// MINVALUE and MAXVALUE are identifiers.
    Range {
        from: Vec<ast::Expr>,
        to: Vec<ast::Expr>,
    },
    List(Vec<ast::Expr>),
    Hash {
        modulus: u64,
        remainder: u64,
    },
}

/// Parses what follows `PARTITION BY` and the strategy.
pub(super) fn parse_key(p: &mut Parser, strategy: &'static str) -> Result<PartitionKeyClause, ParserError> {
    Ok(PartitionKeyClause { strategy, parts: parts(p)? })
}

/// Parses what follows `PARTITION OF`.
pub(super) fn parse_partition_of(p: &mut Parser, table: &mut CreateTable) -> Result<(), ParserError> {
    let parent = object(p)?;
    let mut columns = Vec::new();
    if matches!(p.peek_token_ref().token, Token::LParen) {
        let all = key::untyped_elements(p)?;
        (columns, table.constraints, table.keys, table.unsupported) =
            (all.columns, all.checks, all.keys, all.unsupported);
        if table.unsupported.is_some() {
            return Ok(());
        }
    }
    let included = vec![LikeOption::Constraints, LikeOption::Defaults, LikeOption::Generated];
    table.likes.push(LikeClause { source: parent.clone(), position: 0, included });
    table.partition_of = Some(PartitionOf { parent, columns, bound: parse_bound(p)? });
    Ok(())
}

/// Parses `ATTACH PARTITION` or `DETACH PARTITION`, if one follows.
pub(super) fn parse_action(p: &mut Parser) -> Result<Option<AlterAction>, ParserError> {
    if words(p, &["ATTACH", "PARTITION"]) {
        return Ok(Some(AlterAction::AttachPartition(object(p)?, parse_bound(p)?)));
    }
    if words(p, &["DETACH", "PARTITION"]) {
        let name = object(p)?;
        return Ok(Some(AlterAction::DetachPartition { name, concurrently: words(p, &["CONCURRENTLY"]) }));
    }
    Ok(None)
}

fn parse_bound(p: &mut Parser) -> Result<BoundClause, ParserError> {
    if words(p, &["DEFAULT"]) {
        return Ok(BoundClause::Default);
    }
    expect(p, "FOR")?;
    expect(p, "VALUES")?;
    match one_of(p, &["FROM", "IN", "WITH"]) {
        Some("FROM") => {
            let from = parse_values(p)?;
            expect(p, "TO")?;
            Ok(BoundClause::Range { from, to: parse_values(p)? })
        }
        Some("IN") => Ok(BoundClause::List(parse_values(p)?)),
        Some(_) => parse_hash_bound(p),
        None => p.expected("FROM, IN or WITH", p.peek_token()),
    }
}

fn parse_values(p: &mut Parser) -> Result<Vec<ast::Expr>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let values = p.parse_comma_separated(|p| p.parse_expr())?;
    p.expect_token(&Token::RParen)?;
    Ok(values)
}

/// `(MODULUS m, REMAINDER r)`, in either order.
fn parse_hash_bound(p: &mut Parser) -> Result<BoundClause, ParserError> {
    p.expect_token(&Token::LParen)?;
    let is_reversed = is_word(p, 0, "REMAINDER");
    let names = if is_reversed { ["REMAINDER", "MODULUS"] } else { ["MODULUS", "REMAINDER"] };
    expect(p, names[0])?;
    let first = p.parse_literal_uint()?;
    p.expect_token(&Token::Comma)?;
    expect(p, names[1])?;
    let second = p.parse_literal_uint()?;
    p.expect_token(&Token::RParen)?;
    let (modulus, remainder) = if is_reversed { (second, first) } else { (first, second) };
    Ok(BoundClause::Hash { modulus, remainder })
}
