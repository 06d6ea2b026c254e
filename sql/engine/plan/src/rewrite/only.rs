//! `FROM ONLY t`. A partitioned table has no rows of its own, and for any other relation ONLY changes nothing.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{Query, SetExpr, TableFactor, TableSampleKind, VisitorMut};
use sightline_context::partition::{PartitionKey, is_partitioned};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::find_known;
use sightline_context::stored::Stored;
use sightline_syntax::parser::clause::inherited::is_only;
use sightline_syntax::parser::clause::with::is;
use sightline_syntax::words::{fold, name_parts};
use sightline_syntax::{parser, walk};

/// Gives each partitioned table with ONLY a sample of no rows. Unlike a subquery, that keeps its system columns and its key.
pub(super) fn exclude_partitions(ctx: &QueryContext, path: &[String], query: &mut Query) {
    if ctx.snapshot.catalog.definitions.list_kind(PartitionKey::KIND).next().is_some() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut Pass { ctx, path, with: Vec::new() });
    }
}

struct Pass<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    /// The names of the WITH queries of each enclosing query.
    with: Vec<Vec<String>>,
}

impl VisitorMut for Pass<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.with.push(query.with.iter().flat_map(|with| &with.cte_tables).map(|cte| fold(&cte.alias.name)).collect());
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.with.pop();
        ControlFlow::Continue(())
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if is_only(factor)
            && let TableFactor::Table { name, sample, .. } = factor
            && !self.with.iter().flatten().any(|cte| is(name, cte))
            && let Ok(parts) = name_parts(name)
            && let Ok(Relation::Table(table)) = find_known(self.ctx, self.path, &parts)
            && is_partitioned(&self.ctx.snapshot.catalog, table.id)
        {
            *sample = build_empty_sample();
        }
        ControlFlow::Continue(())
    }
}

fn build_empty_sample() -> Option<TableSampleKind> {
    let SetExpr::Select(mut select) = *parser::query("SELECT 1 FROM t TABLESAMPLE BERNOULLI (0)").ok()?.body else {
        return None;
    };
    let TableFactor::Table { sample, .. } = select.from.pop()?.relation else { return None };
    sample
}
