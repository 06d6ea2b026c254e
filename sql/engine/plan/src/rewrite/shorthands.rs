//! Expands DuckDB's shorthands into standard SQL: PIVOT, DESCRIBE of a query, `* EXCLUDE` and GROUP BY ALL.
//!
//! A relation whose columns the analysis does not know keeps its `*`. DataFusion then applies EXCLUDE and ALL itself.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::sql::sqlparser::ast::{
    ExcludeSelectItem, Expr, Function, GroupByExpr, Ident, ObjectName, Query, Select, SelectItem, SetExpr, TableFactor,
    Value, Visitor, VisitorMut, With,
};
use sightline_analysis::{ResolvedNames, list_excluded, needs_column_lists};
use sightline_context::catalog::pg_type;
use sightline_context::query::QueryContext;
use sightline_context::routine::{BoundCall, Routine};
use sightline_passes::planner_bypass::has_names;
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::object::literal;
use sightline_syntax::parser::{self, describe};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::aggregate_placement::{has_aggregate, has_window};
use super::pivot;
use crate::{Planned, plan_query};

/// Whether a query has anything to expand.
pub(crate) fn has_shorthands(query: &Query) -> bool {
    struct Find;
    impl Visitor for Find {
        type Break = ();

        fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
            if needs_column_lists(select) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            match factor {
                TableFactor::Pivot { .. } => ControlFlow::Break(()),
                TableFactor::Derived { alias: Some(alias), .. } if alias.name.value == describe::ALIAS => {
                    ControlFlow::Break(())
                }
                _ => ControlFlow::Continue(()),
            }
        }
    }
    walk::tree(query, &mut Find).is_break()
}

/// Expands them in place. `declared` are the known types of parameters.
///
/// # Errors
/// Those of a malformed PIVOT, and of the queries that PIVOT and DESCRIBE plan.
pub(crate) fn expand_shorthands(
    ctx: &Arc<QueryContext>,
    query: &mut Query,
    declared: &[Option<SqlType>],
) -> Result<()> {
    let mut relations = RelationExpander { ctx, declared, scopes: Vec::new(), pivots: 0 };
    walk::tree_mut(query, &mut relations).break_value().map_or(Ok(()), Err)?;
    let meanings = sightline_analysis::meanings(ctx, query, declared);
    let _: ControlFlow<()> = walk::tree_mut(query, &mut SelectExpander { ctx, meanings });
    Ok(())
}

/// Replaces PIVOT and DESCRIBE by subqueries.
pub(super) struct RelationExpander<'a> {
    pub(super) ctx: &'a Arc<QueryContext>,
    declared: &'a [Option<SqlType>],
    /// For each enclosing query, its WITH queries that are visible here. They are out of the tree meanwhile.
    scopes: Vec<Option<With>>,
    /// How many have been expanded.
    pub(super) pivots: usize,
}

impl RelationExpander<'_> {
    /// Plans a part of the statement, which may read the WITH queries around it.
    pub(super) fn plan_part(&self, mut part: Query) -> Result<Planned> {
        for with in self.scopes.iter().rev().flatten().filter(|with| !with.cte_tables.is_empty()) {
            let body = Box::new(SetExpr::Query(Box::new(part)));
            part = Query { with: Some(with.clone()), body, ..parser::query("SELECT")? };
        }
        plan_query(self.ctx, &part, self.declared)
    }

    fn describe(&self, query: &Query) -> Result<Query> {
        let columns = self.plan_part(query.clone())?.columns;
        let rows = columns.iter().map(|column| {
            let ty = pg_type::format_in(self.ctx, column.ty.oid(), Some(column.ty.typmod()));
            let ty = ty.unwrap_or_else(|| column.ty.to_string());
            format!("({}::text, {}::text)", literal(&column.name), literal(&ty))
        });
        let rows = match columns.is_empty() {
            true => "SELECT '', '' WHERE false".to_string(),
            false => format!("VALUES {}", rows.collect::<Vec<_>>().join(", ")),
        };
        parser::query(&format!(
            "SELECT column_name, column_type, 'YES'::text AS \"null\", NULL::text AS \"key\", NULL::text AS \"default\", \
             NULL::text AS extra FROM ({rows}) v(column_name, column_type)"
        ))
    }

    fn expand_factor(&mut self, factor: &mut TableFactor) -> Result<()> {
        if let TableFactor::Derived { subquery, alias: Some(alias), .. } = factor
            && alias.name.value == describe::ALIAS
        {
            **subquery = self.describe(subquery)?;
            alias.name.value = "description".to_string();
        }
        pivot::expand_pivot(self, factor)
    }
}

impl VisitorMut for RelationExpander<'_> {
    type Break = Error;

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<Error> {
        let mut with = query.with.take();
        let queries = with.as_mut().map(|with| std::mem::take(&mut with.cte_tables)).unwrap_or_default();
        self.scopes.push(with);
        for mut cte in queries {
            walk::tree_mut(cte.query.as_mut(), self)?;
            if let Some(Some(with)) = self.scopes.last_mut() {
                with.cte_tables.push(cte);
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, query: &mut Query) -> ControlFlow<Error> {
        query.with = self.scopes.pop().flatten();
        ControlFlow::Continue(())
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        self.expand_factor(factor).err().map_or(ControlFlow::Continue(()), ControlFlow::Break)
    }
}

/// Replaces stars by their columns, and ALL by the keys.
struct SelectExpander<'a> {
    ctx: &'a QueryContext,
    meanings: ResolvedNames,
}

impl VisitorMut for SelectExpander<'_> {
    type Break = ();

    fn post_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        let lists =
            select.projection.iter().map(|item| self.meanings.column_lists.remove(&std::ptr::from_ref(item).addr()));
        let lists = lists.collect::<Vec<_>>();
        if !needs_column_lists(select) && lists.iter().all(Option::is_none) {
            return ControlFlow::Continue(());
        }
        let has_stars =
            select.projection.iter().zip(&lists).any(|(item, list)| list.is_none() && expr_of(item).is_none());
        let is_one_relation = matches!(select.from.as_slice(), [only] if only.joins.is_empty());
        // Beside a star, only a column with an alias is sure to keep its name.
        let to_item = |expr: Expr| match has_stars {
            true => SelectItem::ExprWithAlias { alias: Ident::with_quote('"', column_name(&expr)), expr },
            false => SelectItem::UnnamedExpr(expr),
        };
        for (item, list) in std::mem::take(&mut select.projection).into_iter().zip(lists) {
            match list {
                Some(columns) => select.projection.extend(columns.into_iter().map(to_item)),
                None => select.projection.push(fold_excluded(item, is_one_relation)),
            }
        }
        if !has_stars && matches!(select.group_by, GroupByExpr::All(_)) {
            select.group_by = GroupByExpr::Expressions(list_group_keys(self.ctx, &select.projection), Vec::new());
        }
        ControlFlow::Continue(())
    }
}

fn expr_of(item: &SelectItem) -> Option<&Expr> {
    match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    }
}

/// DataFusion takes excluded names as they are written, and only without a qualifier.
fn fold_excluded(mut item: SelectItem, is_one_relation: bool) -> SelectItem {
    let mut names = Vec::new();
    for name in list_excluded(&item) {
        let parts = name.0.iter().skip(if is_one_relation { name.0.len() - 1 } else { 0 });
        let parts = parts.filter_map(|part| part.as_ident()).map(|part| Ident::with_quote('"', fold(part)));
        let name = ObjectName::from(parts.collect::<Vec<_>>());
        if !names.contains(&name) {
            names.push(name);
        }
    }
    if let SelectItem::Wildcard(options) | SelectItem::QualifiedWildcard(_, options) = &mut item {
        options.opt_exclude = (!names.is_empty()).then_some(ExcludeSelectItem::Multiple(names));
    }
    item
}

/// Whether it is a bound call of a user's aggregate.
pub(super) fn is_user_aggregate(ctx: &QueryContext, call: &Function) -> bool {
    let routine =
        BoundCall::of(&call.name).and_then(|bound| Routine::find(&ctx.snapshot.catalog, bound.oid).ok().flatten());
    call.over.is_none() && routine.is_some_and(|routine| routine.as_aggregate().is_some())
}

pub(super) fn has_any_aggregate(ctx: &QueryContext, expr: &Expr) -> bool {
    let find = |part: &Expr| match part {
        Expr::Function(call) if is_user_aggregate(ctx, call) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    };
    has_aggregate(expr) || walk::expressions(expr, find).is_break()
}

/// The positions in a select list without stars that GROUP BY ALL stands for, if it calls no aggregate of a user.
pub fn list_group_positions(items: &[SelectItem]) -> Vec<usize> {
    list_key_positions(items, &|expr| has_aggregate(expr))
}

fn list_key_positions(items: &[SelectItem], is_aggregated: &dyn Fn(&Expr) -> bool) -> Vec<usize> {
    let exprs = || items.iter().enumerate().filter_map(|(n, item)| Some((n, expr_of(item)?)));
    // Grouping by a constant would lose the row that aggregates return for an empty input.
    let aggregates = exprs().any(|(_, expr)| is_aggregated(expr));
    let is_key = |expr: &Expr| !is_aggregated(expr) && !has_window(expr) && (has_names(expr) || !aggregates);
    exprs().filter(|(_, expr)| is_key(expr)).map(|(n, _)| n).collect()
}

fn list_group_keys(ctx: &QueryContext, items: &[SelectItem]) -> Vec<Expr> {
    let positions = list_key_positions(items, &|expr| has_any_aggregate(ctx, expr));
    positions.into_iter().map(|n| Expr::value(Value::Number((n + 1).to_string(), false))).collect()
}
