//! MERGE (<https://www.postgresql.org/docs/15/sql-merge.html>), read by hand: sqlparser has other systems' actions, and lacks some
//! of PostgreSQL's.

use std::ops::ControlFlow;

use sqlparser::ast::{
    self, Assignment, Expr, Ident, ObjectName, SelectItem, TableAlias, TableFactor, TableWithJoins, VisitMut,
};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::chain::{self, Chain};
use super::clause::as_of;
use super::overriding::Overriding;
use super::{Body, depth, tokens};
use crate::walk;

/// The name of the column that `merge_action()` stands for.
pub const ACTION_NAME: &str = "\u{2}merge_action";

/// The statement.
#[derive(Clone, Debug)]
pub struct Merge {
    /// Queries of a WITH in front.
    pub with: Option<ast::With>,
    pub target: ObjectName,
    /// What the target goes by, if not by its name.
    pub alias: Option<TableAlias>,
    pub source: TableWithJoins,
    pub on: Expr,
    pub clauses: Vec<When>,
    /// As PostgreSQL 17 has it.
    pub returning: Option<Vec<SelectItem>>,
}

/// WHEN … THEN …: the first that fits a row is done.
#[derive(Clone, Debug)]
pub struct When {
    pub side: Side,
    pub condition: Option<Expr>,
    pub action: Action,
}

/// Where the rows are that a WHEN is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// MATCHED: in the source and in the target.
    Both,
    /// NOT MATCHED [BY TARGET]: in the source only.
    Source,
    /// NOT MATCHED BY SOURCE, as PostgreSQL 17 has it: in the target only.
    Target,
}

impl Side {
    pub const ALL: [Side; 3] = [Side::Both, Side::Source, Side::Target];
}

/// What is done.
#[derive(Clone, Debug)]
pub enum Action {
    Nothing,
    Delete,
    Update(Vec<Assignment>),
    Insert(New),
}

/// The new row of an INSERT.
#[derive(Clone, Debug)]
pub struct New {
    /// None are all.
    pub columns: Vec<ObjectName>,
    pub overriding: Option<Overriding>,
    /// None for DEFAULT VALUES.
    pub values: Option<Vec<Expr>>,
}

/// Whether a WITH is followed by a MERGE.
pub(super) fn follows(p: &Parser) -> bool {
    let mut depth = 0_i32;
    for n in 0.. {
        match &p.peek_nth_token_ref(n).token {
            Token::LParen => depth += 1,
            Token::RParen => depth -= 1,
            Token::EOF => return false,
            Token::Word(_) if depth == 0 && n > 0 && tokens::is_word(p, n, "MERGE") => {
                return tokens::is_word(p, n + 1, "INTO");
            }
            _ => {}
        }
    }
    false
}

/// Reads the statement, WITH included.
pub(super) fn merge(p: &mut Parser) -> Result<Body, ParserError> {
    let mut with = with(p)?;
    let links = match with.take_if(|with| chain::writes(Some(with))) {
        Some(writes) => {
            let (links, left) = chain::links(writes, p)?;
            with = left;
            links
        }
        None => Vec::new(),
    };
    tokens::expect(p, "MERGE")?;
    tokens::expect(p, "INTO")?;
    let at = p.peek_token();
    let TableFactor::Table { name: target, alias, args: None, .. } = p.parse_table_factor()? else {
        return p.expected("a table", at);
    };
    tokens::expect(p, "USING")?;
    let mut source = p.parse_table_and_joins()?;
    // WHEN is no alias, though sqlparser takes it for one.
    let last = p.get_current_token().clone();
    if matches!(&last.token, Token::Word(w) if w.quote_style.is_none() && w.value.eq_ignore_ascii_case("when")) {
        return p.expected("ON", last);
    }
    tokens::expect(p, "ON")?;
    let on = expression(p)?;
    let mut clauses = vec![when(p)?];
    while tokens::is_word(p, 0, "WHEN") {
        clauses.push(when(p)?);
    }
    let mut returning = match tokens::words(p, &["RETURNING"]) {
        true => Some(p.parse_comma_separated(Parser::parse_select_item)?),
        false => None,
    };
    mend(&mut source);
    mend(&mut returning);
    returning.iter_mut().flatten().for_each(with_action);
    let last = Body::Merge(Box::new(Merge { with, target, alias, source, on, clauses, returning }));
    Ok(if links.is_empty() { last } else { Body::Chain(Box::new(Chain { links, last })) })
}

fn with(p: &mut Parser) -> Result<Option<ast::With>, ParserError> {
    if !p.parse_keyword(Keyword::WITH) {
        return Ok(None);
    }
    let with_token = p.get_current_token().clone().into();
    let recursive = p.parse_keyword(Keyword::RECURSIVE);
    let mut cte_tables = p.parse_comma_separated(Parser::parse_cte)?;
    mend(&mut cte_tables);
    Ok(Some(ast::With { with_token, recursive, cte_tables }))
}

fn expression(p: &mut Parser) -> Result<Expr, ParserError> {
    let mut expr = p.parse_expr()?;
    mend(&mut expr);
    Ok(expr)
}

/// Puts the column that tells what was done in the place of `merge_action()`.
fn with_action(item: &mut SelectItem) {
    let column = || Expr::Identifier(Ident::with_quote('"', ACTION_NAME));
    let is_call = |e: &Expr| matches!(e, Expr::Function(f) if f.name.to_string().eq_ignore_ascii_case("merge_action"));
    if matches!(&*item, SelectItem::UnnamedExpr(expr) if is_call(expr)) {
        *item = SelectItem::ExprWithAlias { expr: column(), alias: Ident::new("merge_action") };
        return;
    }
    let _: ControlFlow<()> = walk::expressions_mut(item, |e| {
        if is_call(e) {
            *e = column();
        }
        ControlFlow::Continue(())
    });
}

/// What is done to all trees of sqlparser.
fn mend(tree: &mut impl VisitMut) {
    as_of::taken(tree);
    depth::balance(tree);
}

fn when(p: &mut Parser) -> Result<When, ParserError> {
    tokens::expect(p, "WHEN")?;
    let side = side(p)?;
    let condition = if tokens::words(p, &["AND"]) { Some(expression(p)?) } else { None };
    tokens::expect(p, "THEN")?;
    let actions: &[&'static str] = match side {
        Side::Both | Side::Target => &["DO", "UPDATE", "DELETE"],
        Side::Source => &["DO", "INSERT"],
    };
    let action = match tokens::one_of(p, actions) {
        Some("DO") => {
            tokens::expect(p, "NOTHING")?;
            Action::Nothing
        }
        Some("DELETE") => Action::Delete,
        Some("UPDATE") => {
            tokens::expect(p, "SET")?;
            let mut assignments = p.parse_comma_separated(Parser::parse_assignment)?;
            mend(&mut assignments);
            Action::Update(assignments)
        }
        Some(_) => Action::Insert(new(p)?),
        None => return p.expected("an action", p.peek_token()),
    };
    Ok(When { side, condition, action })
}

fn side(p: &mut Parser) -> Result<Side, ParserError> {
    if !tokens::words(p, &["NOT"]) {
        return tokens::expect(p, "MATCHED").map(|()| Side::Both);
    }
    tokens::expect(p, "MATCHED")?;
    if !tokens::words(p, &["BY"]) {
        return Ok(Side::Source);
    }
    match tokens::one_of(p, &["SOURCE", "TARGET"]) {
        Some("SOURCE") => Ok(Side::Target),
        Some(_) => Ok(Side::Source),
        None => p.expected("SOURCE or TARGET", p.peek_token()),
    }
}

fn new(p: &mut Parser) -> Result<New, ParserError> {
    if tokens::words(p, &["DEFAULT", "VALUES"]) {
        return Ok(New { columns: Vec::new(), overriding: None, values: None });
    }
    let mut columns = Vec::new();
    if p.consume_token(&Token::LParen) {
        columns = p.parse_comma_separated(|p| p.parse_object_name(false))?;
        p.expect_token(&Token::RParen)?;
    }
    let mut overriding = None;
    if tokens::words(p, &["OVERRIDING"]) {
        overriding = match tokens::one_of(p, &["SYSTEM", "USER"]) {
            Some("SYSTEM") => Some(Overriding::System),
            Some(_) => Some(Overriding::User),
            None => return p.expected("SYSTEM or USER", p.peek_token()),
        };
        tokens::expect(p, "VALUE")?;
    }
    tokens::expect(p, "VALUES")?;
    p.expect_token(&Token::LParen)?;
    let mut values = p.parse_comma_separated(Parser::parse_expr)?;
    p.expect_token(&Token::RParen)?;
    values.iter_mut().for_each(mend);
    Ok(New { columns, overriding, values: Some(values) })
}
