//! Which WITH queries name which.

use std::ops::ControlFlow;

use sqlparser::ast::{self, Cte, Query, Visit, Visitor};

use crate::walk;
use crate::words::fold;

/// How often something names the query; a WITH of its own may hide it.
pub fn references(thing: &impl Visit, name: &str) -> usize {
    struct Count<'a> {
        name: &'a str,
        found: usize,
        hidden: usize,
        /// The next name is that of a function.
        is_call: bool,
    }
    impl Visitor for Count<'_> {
        type Break = ();

        fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<()> {
            self.hidden += usize::from(self.hides(query));
            ControlFlow::Continue(())
        }

        fn post_visit_query(&mut self, query: &Query) -> ControlFlow<()> {
            self.hidden -= usize::from(self.hides(query));
            ControlFlow::Continue(())
        }

        fn pre_visit_table_factor(&mut self, factor: &ast::TableFactor) -> ControlFlow<()> {
            self.is_call = matches!(factor, ast::TableFactor::Table { args: Some(_), .. });
            ControlFlow::Continue(())
        }

        fn pre_visit_relation(&mut self, relation: &ast::ObjectName) -> ControlFlow<()> {
            let is_call = std::mem::take(&mut self.is_call);
            self.found += usize::from(self.hidden == 0 && !is_call && is(relation, self.name));
            ControlFlow::Continue(())
        }
    }
    impl Count<'_> {
        fn hides(&self, query: &Query) -> bool {
            let tables = query.with.iter().flat_map(|w| &w.cte_tables);
            tables.into_iter().any(|cte| fold(&cte.alias.name) == self.name)
        }
    }
    let mut count = Count { name, found: 0, hidden: 0, is_call: false };
    let _: ControlFlow<()> = walk::tree(thing, &mut count);
    count.found
}

/// Whether a relation has this name, and no schema.
pub fn is(table: &ast::ObjectName, name: &str) -> bool {
    matches!(table.0.as_slice(), [part] if part.as_ident().is_some_and(|i| fold(i) == name))
}

/// Puts each query behind those that it names, as far as that goes; else they stay where they are.
pub fn order(tables: &mut Vec<Cte>) {
    let names = tables.iter().map(|cte| fold(&cte.alias.name)).collect::<Vec<_>>();
    let needs = |cte: &Cte, name: &String| references(cte.query.as_ref(), name) > 0;
    let forward = |n: usize| names[n + 1..].iter().any(|later| needs(&tables[n], later));
    if !(0..tables.len()).any(forward) {
        return;
    }
    let mut rest = std::mem::take(tables);
    while !rest.is_empty() {
        let names = rest.iter().map(|cte| fold(&cte.alias.name)).collect::<Vec<_>>();
        let free = |n: &usize| !names.iter().enumerate().any(|(m, name)| m != *n && needs(&rest[*n], name));
        let next = (0..rest.len()).find(free).unwrap_or(0);
        tables.push(rest.remove(next));
    }
}
