//! OPTIMIZE TABLE, VACUUM, ANALYZE, and ALTER TABLE … DROP PARTITION.
//! <https://www.postgresql.org/docs/15/sql-vacuum.html>

use sqlparser::ast;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::Body;
use super::tokens::{expect, is_word, name, object, own_name, plain_value, string, words};

/// What is to be done to tables as they lie, whatever is in them.
#[derive(Clone, Debug)]
pub enum Maintain {
    /// OPTIMIZE TABLE.
    Optimize(Vec<ast::ObjectName>),
    Vacuum {
        options: Vec<Choice>,
        /// None for all.
        tables: Vec<Named>,
    },
    Analyze {
        options: Vec<Choice>,
        tables: Vec<Named>,
    },
    DropPartition {
        table: ast::ObjectName,
        /// ALTER TABLE IF EXISTS.
        table_may_miss: bool,
        if_exists: bool,
        partition: String,
    },
}

/// An option of VACUUM or ANALYZE.
#[derive(Clone, Debug)]
pub struct Choice {
    pub name: String,
    pub value: Option<String>,
    /// Line and column, from 1.
    pub place: (u64, u64),
}

/// A table, and the columns that are to be analysed.
#[derive(Clone, Debug)]
pub struct Named {
    pub table: ast::ObjectName,
    pub columns: Vec<String>,
}

impl Maintain {
    /// What PostgreSQL calls it, or would.
    pub fn command(&self) -> &'static str {
        match self {
            Maintain::Optimize(_) => "OPTIMIZE TABLE",
            Maintain::Vacuum { .. } => "VACUUM",
            Maintain::Analyze { .. } => "ANALYZE",
            Maintain::DropPartition { .. } => "ALTER TABLE",
        }
    }
}

pub(super) fn optimize(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "OPTIMIZE")?;
    expect(p, "TABLE")?;
    Ok(Body::Maintain(Maintain::Optimize(super::tokens::objects(p)?)))
}

pub(super) fn vacuum(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "VACUUM")?;
    let options = options(p, &["FULL", "FREEZE", "VERBOSE", "ANALYZE", "ANALYSE"])?;
    Ok(Body::Maintain(Maintain::Vacuum { options, tables: tables(p)? }))
}

pub(super) fn analyze(p: &mut Parser) -> Result<Body, ParserError> {
    p.advance_token();
    let options = options(p, &["VERBOSE"])?;
    Ok(Body::Maintain(Maintain::Analyze { options, tables: tables(p)? }))
}

/// `(option [value], …)`, or these words in this order.
fn options(p: &mut Parser, plain: &[&str]) -> Result<Vec<Choice>, ParserError> {
    let place = |p: &Parser| {
        let start = p.peek_token_ref().span.start;
        (start.line, start.column)
    };
    if !p.consume_token(&Token::LParen) {
        let at = place(p);
        let given = plain.iter().filter(|word| words(p, &[word]));
        return Ok(given.map(|word| Choice { name: word.to_lowercase(), value: None, place: at }).collect());
    }
    let options = p.parse_comma_separated(|p| {
        let (place, name) = (place(p), name(p)?);
        let ends = matches!(p.peek_token_ref().token, Token::Comma | Token::RParen);
        Ok(Choice { name, value: if ends { None } else { Some(plain_value(p)?.to_lowercase()) }, place })
    })?;
    p.expect_token(&Token::RParen)?;
    Ok(options)
}

fn tables(p: &mut Parser) -> Result<Vec<Named>, ParserError> {
    if matches!(p.peek_token_ref().token, Token::EOF) {
        return Ok(Vec::new());
    }
    p.parse_comma_separated(|p| {
        // These name a table only in quotes.
        if ["FREEZE", "FULL", "VERBOSE"].iter().any(|word| is_word(p, 0, word)) {
            return p.expected("a name", p.peek_token());
        }
        let table = object(p)?;
        let mut columns = Vec::new();
        if p.consume_token(&Token::LParen) {
            columns = p.parse_comma_separated(own_name)?;
            p.expect_token(&Token::RParen)?;
        }
        Ok(Named { table, columns })
    })
}

/// What follows `ALTER TABLE name`: `DROP PARTITION 'name'`, as `sys.parts` names it. A column may be called `partition`, too.
pub(super) fn drop_partition(
    p: &mut Parser,
    table: &ast::ObjectName,
    table_may_miss: bool,
) -> Result<Option<Body>, ParserError> {
    let is_string = |n: usize| matches!(p.peek_nth_token_ref(n).token, Token::SingleQuotedString(_));
    let if_exists = is_word(p, 2, "IF") && is_word(p, 3, "EXISTS") && is_string(4);
    if !is_word(p, 0, "DROP") || !is_word(p, 1, "PARTITION") || !(if_exists || is_string(2)) {
        return Ok(None);
    }
    words(p, &["DROP", "PARTITION"]);
    words(p, &["IF", "EXISTS"]);
    let (table, partition) = (table.clone(), string(p)?);
    Ok(Some(Body::Maintain(Maintain::DropPartition { table, table_may_miss, if_exists, partition })))
}
