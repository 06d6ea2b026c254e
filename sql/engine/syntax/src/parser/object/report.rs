//! The blocks of CREATE REPORT.

use std::fmt::{self, Display, Formatter};

use sightline_types::keywords::quote_ident;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::clauses::{list, row};
use super::{Clauses, Row, Source, behind, literal, query};
use crate::parser::tokens::{is_word, name, string, words};

/// One part of a report.
#[derive(Clone, Debug, PartialEq)]
pub enum Block {
    /// A template that yields Markdown, and the query that supplies its fields.
    Text {
        template: String,
        query: Option<String>,
    },
    Charts(Row),
    PageBreak,
    Table(TableBlock),
}

/// `TABLE 'title' (query) GROUP BY (…) TOTAL (…)`.
#[derive(Clone, Debug, PartialEq)]
pub struct TableBlock {
    pub title: Option<String>,
    pub query: String,
    pub groups: Vec<String>,
    pub totals: Vec<String>,
}

impl Block {
    pub fn query(&self) -> Option<&str> {
        match self {
            Block::Text { query, .. } => query.as_deref(),
            Block::Table(table) => Some(&table.query),
            Block::Charts(_) | Block::PageBreak => None,
        }
    }

    pub(super) fn row_mut(&mut self) -> Option<&mut Row> {
        if let Block::Charts(row) = self { Some(row) } else { None }
    }

    pub fn query_mut(&mut self) -> Option<&mut String> {
        match self {
            Block::Text { query, .. } => query.as_mut(),
            Block::Table(table) => Some(&mut table.query),
            Block::Charts(_) | Block::PageBreak => None,
        }
    }
}

impl Clauses {
    /// The blocks of a report; none for other kinds.
    pub fn blocks(&self) -> &[Block] {
        if let Some(Source::Blocks(blocks)) = &self.source { blocks } else { &[] }
    }
}

pub(super) fn parse_block(p: &mut Parser, text: &str) -> Result<Block, ParserError> {
    if is_word(p, 0, "ROW") {
        row(p).map(Block::Charts)
    } else if words(p, &["PAGE", "BREAK"]) {
        Ok(Block::PageBreak)
    } else if words(p, &["TEXT"]) {
        Ok(Block::Text { template: string(p)?, query: behind(p, "USING", |p| parse_enclosed_query(p, text))? })
    } else if words(p, &["TABLE"]) {
        let title = (p.peek_token_ref().token != Token::LParen).then(|| string(p)).transpose()?;
        let mut table = TableBlock { title, query: parse_enclosed_query(p, text)?, groups: vec![], totals: vec![] };
        loop {
            if table.groups.is_empty() && words(p, &["GROUP", "BY"]) {
                table.groups = list(p, name)?;
            } else if table.totals.is_empty() && words(p, &["TOTAL"]) {
                table.totals = list(p, name)?;
            } else {
                return Ok(Block::Table(table));
            }
        }
    } else {
        p.expected("TEXT, ROW, TABLE or PAGE BREAK", p.peek_token())
    }
}

fn parse_enclosed_query(p: &mut Parser, text: &str) -> Result<String, ParserError> {
    p.expect_token(&Token::LParen)?;
    let query = query(p, text)?;
    p.expect_token(&Token::RParen)?;
    Ok(query)
}

impl Display for Block {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        // A query may end in a comment.
        let enclose = |query: &str| format!("({query}{})", if query.contains("--") { "\n" } else { "" });
        match self {
            Block::Text { template, query } => {
                write!(f, "TEXT {}", literal(template))?;
                query.iter().try_for_each(|query| write!(f, " USING {}", enclose(query)))
            }
            Block::Charts(row) => row.fmt(f),
            Block::PageBreak => f.write_str("PAGE BREAK"),
            Block::Table(TableBlock { title, query, groups, totals }) => {
                let title = title.as_deref().map(|title| literal(title) + " ").unwrap_or_default();
                write!(f, "TABLE {title}{}", enclose(query))?;
                for (words, columns) in [("GROUP BY", groups), ("TOTAL", totals)] {
                    if !columns.is_empty() {
                        write!(f, " {words} ({})", Vec::from_iter(columns.iter().map(|c| quote_ident(c))).join(", "))?;
                    }
                }
                Ok(())
            }
        }
    }
}
