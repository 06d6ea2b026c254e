//! UPDATE and DELETE (<https://www.postgresql.org/docs/15/sql-update.html>, <https://www.postgresql.org/docs/15/sql-delete.html>).

use sqlparser::ast::{self, FromTable, Statement, TableFactor, TableWithJoins, UpdateTableFromKind};
use sqlparser::parser::{Parser, ParserError};

use super::clause::{as_of, inherited};
use super::{Body, depth, tokens};

/// One of both.
#[derive(Clone, Debug)]
pub struct Change {
    /// Queries of a WITH in front.
    pub with: Option<ast::With>,
    pub target: ast::ObjectName,
    /// ONLY: the rows of its partitions are spared.
    pub only: bool,
    /// What the target goes by, if not by its name.
    pub alias: Option<ast::TableAlias>,
    /// What UPDATE sets; none for DELETE.
    pub assignments: Option<Vec<ast::Assignment>>,
    /// Relations of FROM or USING.
    pub from: Vec<TableWithJoins>,
    pub selection: Option<ast::Expr>,
    pub returning: Option<Vec<ast::SelectItem>>,
}

/// What stands for `CURRENT OF`, with the cursor's name behind it.
pub(super) const CURRENT_OF: &str = "\u{1}current of ";

impl Change {
    /// The cursor of `WHERE CURRENT OF`.
    pub fn cursor(&self) -> Option<&str> {
        match &self.selection {
            Some(ast::Expr::Identifier(mark)) => mark.value.strip_prefix(CURRENT_OF),
            _ => None,
        }
    }

    /// `UPDATE` or `DELETE`.
    pub fn command(&self) -> &'static str {
        if self.assignments.is_some() { "UPDATE" } else { "DELETE" }
    }
}

/// Reads a statement that begins with UPDATE or DELETE.
pub(super) fn change(p: &mut Parser) -> Result<Body, ParserError> {
    if tokens::is_word(p, 0, "DELETE") && !tokens::is_word(p, 1, "FROM") {
        p.next_token();
        return p.expected("FROM", p.peek_token());
    }
    let statement = p.parse_statement()?;
    of_statement(statement, None, p)
}

/// What the parser of the library read.
pub(super) fn of_statement(
    mut statement: Statement,
    with: Option<ast::With>,
    p: &mut Parser,
) -> Result<Body, ParserError> {
    depth::balance(&mut statement);
    as_of::taken(&mut statement);
    let change = match statement {
        Statement::Update(update) => of_update(update, with),
        Statement::Delete(delete) => of_delete(delete, with),
        _ => None,
    };
    match change {
        Some(change) => Ok(Body::Change(Box::new(change))),
        None => p.expected("a statement", p.peek_token()),
    }
}

fn of_update(update: ast::Update, with: Option<ast::With>) -> Option<Change> {
    if update.or.is_some() || !update.order_by.is_empty() || update.limit.is_some() || update.output.is_some() {
        return None;
    }
    let only = inherited::is_only(&update.table.relation);
    let (target, alias) = target(update.table)?;
    let from = match update.from {
        None => Vec::new(),
        Some(UpdateTableFromKind::AfterSet(from)) => from,
        Some(UpdateTableFromKind::BeforeSet(_)) => return None,
    };
    let assignments = Some(update.assignments);
    Some(Change {
        with,
        target,
        only,
        alias,
        assignments,
        from,
        selection: update.selection,
        returning: update.returning,
    })
}

fn of_delete(delete: ast::Delete, with: Option<ast::With>) -> Option<Change> {
    let FromTable::WithFromKeyword(mut from) = delete.from else { return None };
    if !delete.tables.is_empty() || !delete.order_by.is_empty() || delete.limit.is_some() || from.len() != 1 {
        return None;
    }
    let only = inherited::is_only(&from[0].relation);
    let (target, alias) = target(from.pop()?)?;
    let from = delete.using.unwrap_or_default();
    Some(Change {
        with,
        target,
        only,
        alias,
        assignments: None,
        from,
        selection: delete.selection,
        returning: delete.returning,
    })
}

fn target(table: TableWithJoins) -> Option<(ast::ObjectName, Option<ast::TableAlias>)> {
    match table.relation {
        TableFactor::Table { name, alias, args: None, version: None, .. } if table.joins.is_empty() => {
            Some((name, alias))
        }
        _ => None,
    }
}
