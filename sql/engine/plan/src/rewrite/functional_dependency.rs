//! `SELECT t.* FROM t GROUP BY t.id`: the columns of a table whose primary key is grouped by need not be named there
//! (<https://www.postgresql.org/docs/15/queries-table-expressions.html#QUERIES-GROUP>). The planner wants them named.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{GroupByExpr, Query, Select, Visitor, VisitorMut};
use sightline_analysis::ResolvedNames;
use sightline_syntax::walk;

/// Whether a query groups by something.
pub(super) fn may_have(query: &Query) -> bool {
    struct Find;
    impl Visitor for Find {
        type Break = ();

        fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
            match &select.group_by {
                GroupByExpr::Expressions(keys, _) if !keys.is_empty() => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        }
    }
    walk::tree(query, &mut Find).is_break()
}

/// Adds the columns that depend on a grouped key to GROUP BY. It finds each SELECT by its address, so it must run before any
/// rewrite that replaces one.
pub(super) fn add_dependent_keys(query: &mut Query, meanings: &ResolvedNames) {
    if !meanings.dependent_columns.is_empty() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut DependentKeys(meanings));
    }
}

struct DependentKeys<'a>(&'a ResolvedNames);

impl VisitorMut for DependentKeys<'_> {
    type Break = ();

    fn post_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        let columns = self.0.dependent_columns.get(&std::ptr::from_ref::<Select>(select).addr());
        if let (Some(columns), GroupByExpr::Expressions(keys, _)) = (columns, &mut select.group_by) {
            for column in columns {
                if !keys.contains(column) {
                    keys.push(column.clone());
                }
            }
        }
        ControlFlow::Continue(())
    }
}
