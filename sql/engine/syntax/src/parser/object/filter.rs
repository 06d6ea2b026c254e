//! The column filters of a dashboard: `p_state VALUES OF (orders.state)` and `p_period RANGE OF (orders.placed_at)`.

use std::fmt::{self, Display, Formatter};

use sightline_types::keywords::quote_ident;
use sqlparser::ast::{Expr, SelectItem, TableFactor};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Name, Parameter, behind, expression, pass, written};
use crate::parser;
use crate::parser::tokens::{is_word, name};
use crate::words::{fold, name_parts};

/// The columns that a parameter filters.
#[derive(Clone, Debug, PartialEq)]
pub struct Binding {
    pub kind: BindingKind,
    pub columns: Vec<FilterColumn>,
}

/// How a column filter reads its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BindingKind {
    Values,
    Range,
}

/// A column of a relation, as it was written.
#[derive(Clone, Debug, PartialEq)]
pub struct FilterColumn {
    pub relation: Name,
    pub column: String,
}

impl BindingKind {
    /// The word before OF, in lower case.
    pub const fn name(self) -> &'static str {
        match self {
            BindingKind::Values => "values",
            BindingKind::Range => "range",
        }
    }
}

impl FilterColumn {
    /// The query that reads it. Dependencies, privileges and renames are those of this query.
    pub fn write_query(&self) -> String {
        format!("SELECT {} FROM {}", quote_ident(&self.column), written(&self.relation))
    }

    /// Takes over the names of a [`write_query`](Self::write_query) that was rewritten for a rename.
    pub fn follow_query(&mut self, sql: &str) {
        let read = || {
            let query = parser::query(sql).ok()?;
            let select = query.body.as_select()?;
            let TableFactor::Table { name, .. } = &select.from.first()?.relation else { return None };
            let (SelectItem::UnnamedExpr(Expr::Identifier(column))
            | SelectItem::ExprWithAlias { expr: Expr::Identifier(column), .. }) = select.projection.first()?
            else {
                return None;
            };
            Some(FilterColumn { relation: name_parts(name).ok()?, column: fold(column) })
        };
        // Otherwise the old name stays, and the check of readers refuses the rename.
        if let Some(renamed) = read() {
            *self = renamed;
        }
    }
}

impl Display for FilterColumn {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", written(&self.relation), quote_ident(&self.column))
    }
}

impl Display for Binding {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let columns = Vec::from_iter(self.columns.iter().map(ToString::to_string)).join(", ");
        write!(f, "{} OF ({columns})", self.kind.name().to_uppercase())
    }
}

/// Parses a column filter up to its DEFAULT; none if an ordinary parameter follows.
pub(super) fn parse_filter(p: &mut Parser, text: &str) -> Result<Option<Parameter>, ParserError> {
    let is_next = |kind: &BindingKind| is_word(p, 1, kind.name()) && is_word(p, 2, "OF");
    let Some(kind) = [BindingKind::Values, BindingKind::Range].into_iter().find(is_next) else { return Ok(None) };
    let name = name(p)?;
    pass(p, 2);
    p.expect_token(&Token::LParen)?;
    let binding = Some(Binding { kind, columns: p.parse_comma_separated(parse_column)? });
    p.expect_token(&Token::RParen)?;
    let default = behind(p, "DEFAULT", |p| expression(p, text))?;
    Ok(Some(Parameter { name, ty: "text".to_string(), default, binding, ..Parameter::default() }))
}

fn parse_column(p: &mut Parser) -> Result<FilterColumn, ParserError> {
    let (start, mut relation) = (p.peek_token(), Vec::new());
    let mut column = name(p)?;
    while p.consume_token(&Token::Period) {
        relation.push(std::mem::replace(&mut column, name(p)?));
    }
    if !(1..=2).contains(&relation.len()) {
        return p.expected("relation.column or schema.relation.column", start);
    }
    Ok(FilterColumn { relation, column })
}
