//! Which columns of the table that it changes a statement reads, and which it writes: `UPDATE t SET a = b` needs the right to
//! update a and to read b (<https://www.postgresql.org/docs/15/sql-update.html>).
//!
//! The query that finds the rows reads more than that, whole rows for one, and is not asked. What is looked at are the names
//! in the statement: a name that could be one of the table's columns is taken for it.

use sightline_context::protect::policy::Command;
use sightline_syntax::parser::change::Change;
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Assignment, AssignmentTarget, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, ObjectName, Select,
    SelectItem, SelectItemQualifiedWildcardKind, TableFactor, TableWithJoins, Visit, Visitor,
};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::identity::Identity;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::conflict::{Conflict, Target};
use sightline_syntax::parser::merge::{self, Merge};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;

/// The columns found so far.
pub(super) struct Reads<'a> {
    table: &'a TableDef,
    /// What the table goes by.
    name: String,
    columns: Vec<ColumnId>,
}

impl<'a> Reads<'a> {
    pub(crate) fn new(table: &'a TableDef, name: String) -> Reads<'a> {
        Reads { table, name, columns: Vec::new() }
    }

    /// Those that an UPDATE or DELETE reads.
    pub(super) fn of_change(table: &'a TableDef, name: String, change: &Change) -> Reads<'a> {
        let reads = Reads::new(table, name).set(change.assignments.as_deref().unwrap_or_default());
        reads.beside(&change.from).within(&change.selection).returned(change.returning.as_deref())
    }

    /// With those that an expression names, or whatever holds some.
    pub(super) fn within(mut self, part: &impl Visit) -> Reads<'a> {
        let _: ControlFlow<()> = walk::tree(part, &mut self);
        self
    }

    /// With those of new values, and of subscripts.
    pub(super) fn set(self, assignments: &[Assignment]) -> Reads<'a> {
        assignments.iter().fold(self, |reads, assignment| reads.within(assignment))
    }

    /// With those of relations beside the table: only what is LATERAL sees it.
    pub(super) fn beside(self, from: &[TableWithJoins]) -> Reads<'a> {
        let factors = from.iter().flat_map(|t| std::iter::once(&t.relation).chain(t.joins.iter().map(|j| &j.relation)));
        let lateral = factors.filter(|factor| {
            !matches!(factor, TableFactor::Table { args: None, .. } | TableFactor::Derived { lateral: false, .. })
        });
        lateral.fold(self, |reads, factor| reads.within(factor))
    }

    /// With those of RETURNING.
    pub(super) fn returned(mut self, items: Option<&[SelectItem]>) -> Reads<'a> {
        let items = items.unwrap_or_default();
        self.starred(items, true);
        items.iter().fold(self, |reads, item| reads.within(item))
    }

    /// With those that ON CONFLICT names.
    pub(super) fn conflict(self, conflict: &Conflict<'_>) -> Reads<'a> {
        let mut reads = match &conflict.target {
            Target::All => self,
            Target::Keys { keys, filter } => {
                let reads = keys.iter().fold(self, |reads, key| reads.within(*key));
                filter.iter().fold(reads, |reads, filter| reads.within(*filter))
            }
            Target::Constraint(name) => {
                let index = name.0.last().and_then(|p| p.as_ident()).and_then(|i| self.table.index(&fold(i)));
                let keys = index.and_then(|i| i.key_columns()).unwrap_or_default();
                let mut reads = self;
                reads.columns.extend(keys);
                reads
            }
        };
        reads = reads.set(conflict.assignments.unwrap_or_default());
        conflict.selection.iter().fold(reads, |reads, condition| reads.within(*condition))
    }

    /// Asks for the right to read them.
    ///
    /// # Errors
    /// 42501.
    pub(crate) fn check(self, identity: &Identity) -> Result<Allowed> {
        authorize(identity, Action::ReadColumns(self.table, &self.columns))
    }

    /// The command, and SELECT if any column is read: those are the row policies that apply.
    pub(super) fn list_commands(&self, command: Command) -> Vec<Command> {
        [command].into_iter().chain(self.reads_any().then_some(Command::Select)).collect()
    }

    pub(super) fn contains(&self, column: ColumnId) -> bool {
        self.columns.contains(&column)
    }

    pub(super) fn reads_any(&self) -> bool {
        !self.columns.is_empty()
    }

    fn all(&mut self) {
        self.columns.extend(self.table.columns.iter().map(|c| c.id));
    }

    fn column(&mut self, name: &str) {
        match self.table.column(name) {
            None if name == "ctid" => self.all(),
            found => self.columns.extend(found.map(|c| c.id)),
        }
    }

    fn is_own(&self, name: &ObjectName) -> bool {
        name.0.last().and_then(|p| p.as_ident()).is_some_and(|i| fold(i) == self.name)
    }

    /// `t.*`, and `*` where the table is among what it stands for.
    fn starred(&mut self, items: &[SelectItem], bare: bool) {
        let all = items.iter().any(|item| match item {
            SelectItem::Wildcard(_) => bare,
            SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), _) => self.is_own(name),
            _ => false,
        });
        if all {
            self.all();
        }
    }
}

impl Visitor for Reads<'_> {
    type Break = ();

    fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
        self.starred(&select.projection, false);
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        match expr {
            // The table's name alone is a whole row.
            Expr::Identifier(name) if fold(name) == self.name => self.all(),
            Expr::Identifier(name) => self.column(&fold(name)),
            Expr::CompoundIdentifier(parts) => match parts.as_slice() {
                [.., relation, column] if fold(relation) == self.name => self.column(&fold(column)),
                // A field of a column.
                [first, ..] => self.column(&fold(first)),
                [] => {}
            },
            Expr::QualifiedWildcard(name, _) if self.is_own(name) => self.all(),
            Expr::Function(function) => {
                let FunctionArguments::List(list) = &function.args else { return ControlFlow::Continue(()) };
                let whole = list.args.iter().any(|arg| match arg {
                    FunctionArg::Unnamed(FunctionArgExpr::QualifiedWildcard(name)) => self.is_own(name),
                    _ => false,
                });
                if whole {
                    self.all();
                }
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }
}

/// The columns that are set.
pub(super) fn assigned(table: &TableDef, assignments: &[Assignment]) -> Vec<ColumnId> {
    let names = assignments.iter().flat_map(|a| match &a.target {
        AssignmentTarget::ColumnName(name) => std::slice::from_ref(name),
        AssignmentTarget::Tuple(names) => names.as_slice(),
    });
    let column = |name: &ObjectName| table.column(&fold(name.0.first()?.as_ident()?)).map(|c| c.id);
    names.filter_map(column).collect()
}

/// Asks for all that a MERGE needs of its target.
///
/// # Errors
/// 42501.
pub(super) fn merged(identity: &Identity, table: &TableDef, name: String, merge: &Merge) -> Result<Allowed> {
    let mut reads = Reads::new(table, name).within(&merge.on).returned(merge.returning.as_deref());
    for clause in &merge.clauses {
        reads = clause.condition.iter().fold(reads, |reads, condition| reads.within(condition));
        match &clause.action {
            merge::Action::Nothing => {}
            merge::Action::Delete => {
                authorize(identity, Action::Delete(table))?;
            }
            merge::Action::Update(assignments) => {
                authorize(identity, Action::UpdateColumns(table, &assigned(table, assignments)))?;
                reads = reads.set(assignments);
            }
            merge::Action::Insert(new) => {
                let named = new.columns.iter().filter_map(|name| {
                    let column = name.0.last().and_then(|p| p.as_ident());
                    column.and_then(|c| table.column(&fold(c))).map(|c| c.id)
                });
                let columns = match (&new.columns[..], &new.values) {
                    ([], Some(values)) => table.columns.iter().take(values.len()).map(|c| c.id).collect(),
                    _ => named.collect::<Vec<_>>(),
                };
                authorize(identity, Action::InsertColumns(table, &columns))?;
            }
        }
    }
    reads.check(identity)
}
