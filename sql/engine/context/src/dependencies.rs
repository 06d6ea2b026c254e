//! The relations that a query names.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{self, Spanned, Visitor};
use datafusion::sql::sqlparser::tokenizer::Span;
use sightline_syntax::walk;
use sightline_syntax::words::fold;

use crate::query::{QueryContext, Relation};
use crate::registry;
use crate::relation_call::crosstab;
use crate::resolve::resolve_read;
use crate::routine::{self, Lookup};

/// The relations, routines and collations of users that a query names, by OID.
pub fn relations_of(ctx: &QueryContext, query: &ast::Query) -> Vec<u32> {
    let mut oids = named_relations(ctx, query).into_iter().map(|(_, oid)| oid).collect::<Vec<_>>();
    oids.extend(routine::list_calls(ctx, &Lookup::Session, query).into_iter().map(|(_, oid)| oid));
    oids.extend(crate::collation::mentions::list_in_query(ctx, query));
    // Planning tells what is wrong with them.
    oids.extend(registry::expand_macros(ctx, &ctx.search_path(), &mut query.clone()).into_iter().flatten());
    oids.extend(crosstab::list_queries(query).iter().flat_map(|inner| relations_of(ctx, inner)));
    oids.sort_unstable();
    oids.dedup();
    oids
}

/// Where a query has the name of a relation of users, and its OID.
pub fn named_relations(ctx: &QueryContext, query: &ast::Query) -> Vec<(Span, u32)> {
    let mut named = Named { ctx, oids: Vec::new(), scopes: Vec::new(), is_call: false };
    let _: ControlFlow<()> = walk::tree(query, &mut named);
    named.oids
}

/// Looks the relations of a query up, those aside that its WITH queries hide.
struct Named<'a> {
    ctx: &'a QueryContext,
    oids: Vec<(Span, u32)>,
    scopes: Vec<With>,
    /// The next name is that of a function, which a table may share.
    is_call: bool,
}

/// The WITH queries of a query around the place: where each stands, and the names that are known by now.
struct With {
    queries: Vec<(*const ast::Query, String)>,
    known: Vec<String>,
}

impl Visitor for Named<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, query: &ast::Query) -> ControlFlow<()> {
        let tables = query.with.iter().flat_map(|w| &w.cte_tables);
        let queries =
            tables.map(|cte| (std::ptr::from_ref(cte.query.as_ref()), fold(&cte.alias.name))).collect::<Vec<_>>();
        let recursive = query.with.as_ref().is_some_and(|w| w.recursive);
        let known = queries.iter().filter(|_| recursive).map(|(_, name)| name.clone()).collect();
        self.scopes.push(With { queries, known });
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, query: &ast::Query) -> ControlFlow<()> {
        self.scopes.pop();
        // A WITH query that is not recursive is known behind itself.
        if let Some(around) = self.scopes.last_mut()
            && let Some((_, name)) = around.queries.iter().find(|(place, _)| std::ptr::eq(*place, query))
        {
            around.known.push(name.clone());
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &ast::TableFactor) -> ControlFlow<()> {
        self.is_call = matches!(factor, ast::TableFactor::Table { args: Some(_), .. });
        ControlFlow::Continue(())
    }

    fn pre_visit_relation(&mut self, name: &ast::ObjectName) -> ControlFlow<()> {
        if std::mem::take(&mut self.is_call) {
            return ControlFlow::Continue(());
        }
        if let [ast::ObjectNamePart::Identifier(bare)] = name.0.as_slice() {
            let bare = fold(bare);
            if self.scopes.iter().any(|with| with.known.contains(&bare)) {
                return ControlFlow::Continue(());
            }
        }
        match resolve_read(self.ctx, name) {
            Ok(Relation::Table(table)) => self.oids.push((name.span(), table.id.0)),
            Ok(Relation::View(view)) => self.oids.push((name.span(), view.id.0)),
            Ok(Relation::Sequence(sequence)) => self.oids.push((name.span(), sequence.id.0)),
            Ok(Relation::System(..)) | Err(_) => {}
        }
        ControlFlow::Continue(())
    }
}
