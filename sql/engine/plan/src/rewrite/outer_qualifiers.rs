//! `SELECT … FROM person WHERE EXISTS (SELECT 1 FROM bill WHERE bill.person = person.id)`: a relation further out that is
//! called as a column at hand. The planner would take `person.id` for a field of that column, which PostgreSQL asks for as
//! `(person).id` only. With a schema in front it can only be the relation's column.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{Expr, Ident, Query, Select, TableFactor, TableWithJoins, Visitor, VisitorMut};
use sightline_analysis::ResolvedNames;
use sightline_syntax::walk;
use sightline_syntax::words::fold;

/// Whether a column of a query further out is named with its relation.
pub(super) fn may_have(query: &Query) -> bool {
    walk::tree(query, &mut Find::default()).is_break()
}

/// What the relations of the queries around are called.
#[derive(Default)]
struct Find {
    queries: Vec<Vec<String>>,
}

fn add(from: &TableWithJoins, names: &mut Vec<String>) {
    for factor in std::iter::once(&from.relation).chain(from.joins.iter().map(|j| &j.relation)) {
        match factor {
            TableFactor::Table { alias: Some(alias), .. }
            | TableFactor::Function { alias: Some(alias), .. }
            | TableFactor::Derived { alias: Some(alias), .. }
            | TableFactor::NestedJoin { alias: Some(alias), .. }
            | TableFactor::UNNEST { alias: Some(alias), .. } => names.push(fold(&alias.name)),
            TableFactor::Table { name, .. } | TableFactor::Function { name, .. } => {
                names.extend(name.0.last().and_then(|p| p.as_ident()).map(fold));
            }
            TableFactor::NestedJoin { table_with_joins, .. } => add(table_with_joins, names),
            _ => {}
        }
    }
}

impl Visitor for Find {
    type Break = ();

    fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
        let mut names = Vec::new();
        select.from.iter().for_each(|from| add(from, &mut names));
        self.queries.push(names);
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, _: &Select) -> ControlFlow<()> {
        self.queries.pop();
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        if let Expr::CompoundIdentifier(parts) = expr
            && let [table, _] = parts.as_slice()
            && let Some((own, further)) = self.queries.split_last()
        {
            let table = fold(table);
            if !own.contains(&table) && further.iter().any(|names| names.contains(&table)) {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }
}

/// Puts the schema in front of such names.
pub(super) fn named(query: &mut Query, meanings: &ResolvedNames) {
    if !meanings.further.is_empty() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut Name { meanings });
    }
}

struct Name<'a> {
    meanings: &'a ResolvedNames,
}

impl VisitorMut for Name<'_> {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Expr::CompoundIdentifier(parts) = expr
            && let [table, _] = parts.as_slice()
            && let Some(schema) = self.meanings.further.get(&table.span.start)
        {
            parts.insert(0, Ident::with_quote('"', schema));
        }
        ControlFlow::Continue(())
    }
}
