//! Finds whether a stored query uses the rows of a relation as values, as `to_json(t)` and `ROW(t.*)` do.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_analysis::meanings;
use sightline_context::dependencies::named_relations;
use sightline_context::query::QueryContext;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sqlparser::ast::{
    Expr, FunctionArg, FunctionArgExpr, FunctionArguments, ObjectName, Query, Spanned, TableFactor, Visitor,
};
use sqlparser::tokenizer::{Location, Span};

/// It ignores scopes, so it is also true if another relation with the same alias is used in that way.
pub(super) fn reads_whole_row(ctx: &Arc<QueryContext>, query: &Query, relation: u32) -> bool {
    let named = named_relations(ctx, query).into_iter().filter(|(_, oid)| *oid == relation);
    let (relations, rows) = (named.map(|(span, _)| span).collect(), meanings(ctx, query, &[]).rows);
    let mut search = Search { relations, rows, aliases: HashSet::new(), used: HashSet::new() };
    let _: ControlFlow<()> = walk::tree(query, &mut search);
    !search.aliases.is_disjoint(&search.used)
}

struct Search {
    /// Where FROM names the relation.
    relations: Vec<Span>,
    /// Where a name stands for the row of any relation.
    rows: HashSet<Location>,
    aliases: HashSet<String>,
    used: HashSet<String>,
}

fn get_last_part(name: &ObjectName) -> Option<String> {
    name.0.last()?.as_ident().map(fold)
}

impl Visitor for Search {
    type Break = ();

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
        self.aliases.extend(match factor {
            TableFactor::Table { name, alias, .. } if self.relations.contains(&name.span()) => {
                alias.as_ref().map(|alias| fold(&alias.name)).or_else(|| get_last_part(name))
            }
            TableFactor::NestedJoin { alias: Some(alias), .. } => Some(fold(&alias.name)),
            _ => None,
        });
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        match expr {
            Expr::Identifier(name) if self.rows.contains(&name.span.start) => self.used.extend([fold(name)]),
            Expr::QualifiedWildcard(name, _) => self.used.extend(get_last_part(name)),
            Expr::Function(call) if let FunctionArguments::List(list) = &call.args => {
                self.used.extend(list.args.iter().filter_map(|argument| match argument {
                    FunctionArg::Unnamed(FunctionArgExpr::QualifiedWildcard(name)) => get_last_part(name),
                    _ => None,
                }));
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }
}
