//! Adds conditions to the places where a chart's query names a relation.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;

use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::written;
use sightline_syntax::words::{fold, name_parts};
use sightline_syntax::{chart_call, parser, walk};
use sightline_types::error::{Error, Result};
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{
    BinaryOperator, Expr, JoinOperator, Query, Select, SetExpr, Spanned, TableFactor, TableWithJoins, VisitorMut,
};
use sqlparser::tokenizer::Span;

use super::{ColumnFilter, Condition};
use crate::dependencies::named_relations;
use crate::object::chart::as_view;
use crate::query::{QueryContext, Relation};
use crate::resolve::find_known;

/// The OID behind each name of a relation, by its position. A name that a WITH query hides is left out.
fn locate_relations(ctx: &QueryContext, chart: &ObjectDef, query: &Query) -> Result<HashMap<Span, u32>> {
    let unhidden = named_relations(&ctx.of_view(&as_view(chart))?, query);
    let mut located = HashMap::new();
    let _: ControlFlow<()> = walk::relations(query, |name| {
        // As the planner finds it: the reader's temporary tables do not count.
        let found = name_parts(name).and_then(|parts| find_known(ctx, &chart.search_path, &parts));
        match found.ok().filter(|_| unhidden.iter().any(|(span, _)| *span == name.span())) {
            Some(Relation::Table(table)) => located.insert(name.span(), table.id.0),
            Some(Relation::View(view)) => located.insert(name.span(), view.id.0),
            _ => None,
        };
        ControlFlow::Continue(())
    });
    Ok(located)
}

/// The OIDs of the tables and views by which a column filter can reach a chart with this query.
///
/// # Errors
/// 22023 for a search path that cannot be set.
pub fn list_named_relations(ctx: &QueryContext, chart: &ObjectDef, query: &Query) -> Result<Vec<u32>> {
    let mut oids = Vec::from_iter(locate_relations(ctx, chart, query)?.into_values());
    oids.sort_unstable();
    oids.dedup();
    Ok(oids)
}

pub(super) fn add_conditions(
    ctx: &QueryContext,
    chart: &ObjectDef,
    query: &mut Query,
    conditions: &[(&ColumnFilter<'_>, Condition)],
) -> Result<()> {
    let mut rewriter = Rewriter { relations: locate_relations(ctx, chart, query)?, conditions, done: HashSet::new() };
    walk::tree_mut(query, &mut rewriter).break_value().map_or(Ok(()), Err)
}

struct Rewriter<'a> {
    relations: HashMap<Span, u32>,
    conditions: &'a [(&'a ColumnFilter<'a>, Condition)],
    /// The relations whose conditions are in the WHERE of their SELECT.
    done: HashSet<*const TableFactor>,
}

/// The relations of one SELECT whose columns its WHERE can name.
#[derive(Default)]
struct Scope {
    /// Each OID, with the prefix of its columns.
    relations: Vec<(u32, String)>,
    has_outer_join: bool,
}

impl Rewriter<'_> {
    /// A relation goes by its alias if it has one.
    fn add_relation(&self, factor: &TableFactor, scope: &mut Scope) -> Result<()> {
        let TableFactor::Table { name, alias, args: None, .. } = factor else { return Ok(()) };
        let Some(oid) = self.relations.get(&name.span()) else { return Ok(()) };
        let parts = alias.as_ref().map_or_else(|| name_parts(name), |alias| Ok(vec![fold(&alias.name)]))?;
        // Without the tenant's name, if it has one.
        scope.relations.push((*oid, written(&parts[parts.len().saturating_sub(2)..]) + "."));
        Ok(())
    }

    fn collect_relations(&mut self, from: &TableWithJoins, scope: &mut Scope) -> Result<()> {
        use JoinOperator::{FullOuter, Left, LeftOuter, Right, RightOuter};
        let is_outer = |operator: &JoinOperator| {
            matches!(operator, Left(_) | LeftOuter(_) | Right(_) | RightOuter(_) | FullOuter(_))
        };
        scope.has_outer_join |= from.joins.iter().any(|join| is_outer(&join.join_operator));
        for factor in std::iter::once(&from.relation).chain(from.joins.iter().map(|join| &join.relation)) {
            match factor {
                TableFactor::NestedJoin { table_with_joins, alias: None } => {
                    self.collect_relations(table_with_joins, scope)?
                }
                TableFactor::Table { alias, .. } if alias.as_ref().is_none_or(|alias| alias.columns.is_empty()) => {
                    self.add_relation(factor, scope)?;
                    self.done.insert(factor);
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// If a filter has several columns in an outer join, a side without a match must not remove the row: one column has to
    /// pass, and the others may be NULL instead.
    fn write_condition(&self, scope: &Scope) -> Result<Option<Expr>> {
        let mut terms = Vec::new();
        for (filter, condition) in self.conditions {
            let mut tests = Vec::new();
            for (oid, prefix) in &scope.relations {
                for column in filter.columns.iter().filter(|column| column.oid == *oid) {
                    tests.push((
                        condition.write_sql(prefix, column),
                        format!("{prefix}{}", quote_ident(&column.name.column)),
                    ));
                }
            }
            if scope.has_outer_join && tests.len() > 1 {
                terms.extend(tests.iter().map(|(test, column)| format!("({test} OR {column} IS NULL)")));
                terms.push(format!("({})", Vec::from_iter(tests.into_iter().map(|(test, _)| test)).join(" OR ")));
            } else {
                terms.extend(tests.into_iter().map(|(test, _)| test));
            }
        }
        (!terms.is_empty()).then(|| parser::parse_expr(&terms.join(" AND "))).transpose()
    }

    fn narrow_select(&mut self, select: &mut Select) -> Result<()> {
        let mut scope = Scope::default();
        select.from.iter().try_for_each(|from| self.collect_relations(from, &mut scope))?;
        let Some(condition) = self.write_condition(&scope)? else { return Ok(()) };
        select.selection = Some(match select.selection.take() {
            Some(own) => {
                let (left, right) = (Box::new(Expr::Nested(Box::new(own))), Box::new(condition));
                Expr::BinaryOp { left, op: BinaryOperator::And, right }
            }
            None => condition,
        });
        Ok(())
    }

    /// Replaces a relation by a filtered subquery. That serves where no WHERE sees its columns: under PIVOT, under the alias of a
    /// join, and with new names for its columns.
    fn wrap_relation(&self, factor: &mut TableFactor) -> Result<()> {
        let mut inner = factor.clone();
        let TableFactor::Table { name, alias, .. } = &mut inner else { return Ok(()) };
        let own_name = name_parts(name)?.pop().unwrap_or_default();
        let alias = alias.take().or_else(|| Some(chart_call::alias(&own_name)));
        let mut scope = Scope::default();
        self.add_relation(&inner, &mut scope)?;
        let Some(condition) = self.write_condition(&scope)? else { return Ok(()) };
        let mut subquery = Box::new(parser::query("SELECT * FROM placeholder")?);
        let SetExpr::Select(select) = subquery.body.as_mut() else { return Err(Error::internal("a SELECT is none")) };
        (select.from[0].relation, select.selection) = (inner, Some(condition));
        *factor = TableFactor::Derived { lateral: false, subquery, alias, sample: None };
        Ok(())
    }
}

impl VisitorMut for Rewriter<'_> {
    type Break = Error;

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<Error> {
        self.narrow_select(select).map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        if !matches!(factor, TableFactor::Table { args: None, .. }) || self.done.remove(&std::ptr::from_ref(factor)) {
            return ControlFlow::Continue(());
        }
        self.wrap_relation(factor).map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }
}
