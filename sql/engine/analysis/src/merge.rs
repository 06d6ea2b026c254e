//! MERGE, in the order in which PostgreSQL looks at it: the target, the source, ON, and each WHEN.

use datafusion::sql::sqlparser::ast::Spanned;
use sightline_context::query::Relation;
use sightline_context::resolve::resolve_relation;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::merge::{ACTION_NAME, Action, Merge, Side, When};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

use crate::scope::{Named, Scope, Table, open_column};
use crate::{Analysis, Clause};

impl<'a> Analysis<'a> {
    /// Looks at a MERGE.
    ///
    /// # Errors
    /// 42P01, 42703, 42601, 42712, 42804, and those of its expressions.
    pub(crate) fn merge(&mut self, merge: &'a Merge) -> Result<()> {
        if merge.with.as_ref().is_some_and(|with| with.recursive) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "WITH RECURSIVE is not supported for MERGE statement"));
        }
        let unconditional = |side: Side| {
            let clauses = merge.clauses.iter().filter(|c| c.side == side).collect::<Vec<_>>();
            clauses.iter().rev().skip(1).any(|c| c.condition.is_none())
        };
        if Side::ALL.into_iter().any(unconditional) {
            let text = "unreachable WHEN clause specified after unconditional WHEN clause";
            return Err(Error::new(SqlState::SYNTAX_ERROR, text));
        }
        let table = match resolve_relation(self.ctx, &merge.target) {
            Ok(Relation::Table(table)) => table,
            // Refused by others.
            Ok(_) => return Ok(()),
            Err(e) => return Err(self.placed(e, merge.target.span().start)),
        };
        self.scopes.push(Scope::new());
        let done = self.merge_in_scope(merge, &table);
        self.scopes.pop();
        done
    }

    fn merge_in_scope(&mut self, merge: &'a Merge, table: &TableDef) -> Result<()> {
        if let Some(with) = &merge.with {
            self.with(with)?;
        }
        self.relation(&merge.target, merge.alias.as_ref())?;
        self.from(std::slice::from_ref(&merge.source)).map_err(|e| {
            let name = merge.alias.as_ref().map_or_else(|| table.name.clone(), |a| fold(&a.name));
            if e.code() != SqlState::DUPLICATE_ALIAS || !e.message().contains(&format!("\"{name}\"")) {
                return e;
            }
            Error::new(SqlState::DUPLICATE_ALIAS, format!("name \"{name}\" specified more than once"))
                .detail("The name is used both as MERGE target table and data source.")
        })?;
        self.within(Clause::Join, |a| a.condition(&merge.on, "JOIN/ON"))?;
        for clause in &merge.clauses {
            self.show_sides(clause.side);
            self.when(clause, table)?;
        }
        self.show_sides(Side::Both);
        let action = Named { name: String::new(), columns: vec![open_column(ACTION_NAME)], open: false };
        self.scope().tables.push(Table { join: true, qualifies: false, ..action.table() });
        self.returning(merge.returning.as_deref().unwrap_or_default())
    }

    /// A row without a partner on the other side sees none. The target is the first table.
    fn show_sides(&mut self, side: Side) {
        for (n, table) in self.scope().tables.iter_mut().enumerate() {
            let hidden = match side {
                Side::Both => false,
                Side::Source => n == 0,
                Side::Target => n > 0,
            };
            table.lateral = hidden.then_some(true);
        }
    }

    fn when(&mut self, clause: &'a When, table: &TableDef) -> Result<()> {
        if let Some(condition) = &clause.condition {
            self.within(Clause::MergeWhen, |a| a.condition(condition, "WHEN"))?;
        }
        match &clause.action {
            Action::Nothing | Action::Delete => Ok(()),
            Action::Update(assignments) => self.assignments(assignments, table),
            Action::Insert(new) => {
                let Some(targets) = self.targets(table, &new.columns)? else { return Ok(()) };
                let places = new.columns.iter().map(|c| c.span().start).collect::<Vec<_>>();
                let Some(values) = &new.values else { return Ok(()) };
                let named = (!places.is_empty()).then_some(&places);
                self.within(Clause::Values, |a| a.row(values, &targets, named))
            }
        }
    }
}
