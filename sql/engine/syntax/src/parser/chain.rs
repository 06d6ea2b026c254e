//! WITH queries that write: `WITH gone AS (DELETE … RETURNING *) INSERT …`
//! (<https://www.postgresql.org/docs/15/queries-with.html#QUERIES-WITH-MODIFYING>).
//!
//! Each becomes a statement of its own, a link, and what it returns a relation that the following ones name: so a link has a
//! WITH of plain queries only.

use std::ops::ControlFlow;

use sqlparser::ast::{self, Expr, SetExpr, With};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Span;

use super::{Body, change, overriding, query, with_both};
use crate::walk;
use crate::words::{fold, given_name};

/// The statements, in order.
#[derive(Clone, Debug)]
pub struct Chain {
    pub links: Vec<Link>,
    /// The statement behind WITH.
    pub last: Body,
}

/// A WITH query that writes.
#[derive(Clone, Debug)]
pub struct Link {
    pub name: String,
    pub body: Body,
    /// Only then others may name it.
    pub returns: bool,
    /// It stands in a WITH RECURSIVE.
    pub recursive: bool,
}

/// Whether one of the queries writes.
pub fn writes(with: Option<&With>) -> bool {
    with.is_some_and(|with| with.cte_tables.iter().any(|cte| is_write(&cte.query)))
}

/// Whether it is no query but an INSERT, UPDATE, DELETE or MERGE.
pub fn is_write(query: &ast::Query) -> bool {
    matches!(query.body.as_ref(), SetExpr::Insert(_) | SetExpr::Update(_) | SetExpr::Delete(_) | SetExpr::Merge(_))
}

/// Takes the queries that write out of a WITH, and answers what is left of it for the last statement.
pub(super) fn links(with: With, p: &mut Parser) -> Result<(Vec<Link>, Option<With>), ParserError> {
    let With { with_token, recursive, mut cte_tables } = with;
    if recursive {
        super::clause::with::order(&mut cte_tables);
    }
    let mut left = With { with_token, recursive, cte_tables: Vec::new() };
    let mut links = Vec::new();
    for mut cte in cte_tables {
        if is_write(&cte.query) {
            let own = cte.query.with.take();
            let before = Some(left.clone()).filter(|w| !w.cte_tables.is_empty());
            let body = std::mem::replace(&mut cte.query, returned(links.len()));
            let body = write(*body, before, own, p)?;
            let returns = returns(&body);
            links.push(Link { name: fold(&cte.alias.name), body, returns, recursive });
            if !returns {
                continue;
            }
        }
        left.cte_tables.push(cte);
    }
    Ok((links, Some(left).filter(|with| !with.cte_tables.is_empty())))
}

fn returns(body: &Body) -> bool {
    match body {
        Body::Insert(insert) => insert.head().returning.is_some(),
        Body::Change(change) => change.returning.is_some(),
        Body::Merge(merge) => merge.returning.is_some(),
        _ => false,
    }
}

/// The query for what a link returns.
fn returned(link: usize) -> Box<ast::Query> {
    let text = format!("SELECT * FROM \"{}\"", given_name(link));
    let mut query = query(&text).expect("a constant but for a number");
    // Places of another text would mean something else in this one.
    let _: ControlFlow<()> = walk::expressions_mut(&mut query, |e| {
        if let Expr::Identifier(ident) = e {
            ident.span = Span::empty();
        }
        ControlFlow::Continue(())
    });
    Box::new(query)
}

/// The statement of a WITH query that writes.
fn write(query: ast::Query, before: Option<With>, own: Option<With>, p: &mut Parser) -> Result<Body, ParserError> {
    let with = match (before, own) {
        (Some(before), Some(own)) => match with_both(before, own) {
            Some(both) => Some(both),
            None => return Ok(Body::Unsupported("WITH inside of this WITH is not supported".to_string(), None)),
        },
        (before, own) => before.or(own),
    };
    match *query.body {
        SetExpr::Insert(ast::Statement::Insert(insert)) => Ok(insert_behind(with, insert)),
        SetExpr::Update(statement) | SetExpr::Delete(statement) => change::of_statement(statement, with, p),
        _ => p.expected("a statement", p.peek_token()),
    }
}

/// An INSERT with queries of a WITH in front of it.
pub(super) fn insert_behind(with: Option<With>, mut insert: ast::Insert) -> Body {
    overriding::taken(&mut insert);
    if let (Some(with), Some(source)) = (with, insert.source.as_mut()) {
        source.with = Some(match source.with.take() {
            Some(own) => match with_both(with, own) {
                Some(both) => both,
                None => {
                    let text =
                        "WITH before INSERT is not supported with a recursive one behind it, or one of the same names";
                    return Body::Unsupported(text.to_string(), None);
                }
            },
            None => with,
        });
    }
    super::depth::balance(&mut insert);
    Body::Insert(insert.into())
}
