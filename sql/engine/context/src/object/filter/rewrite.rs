//! Adds conditions to the places where a chart's query names a relation.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;

use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::written;
use sightline_syntax::words::{fold, name_parts};
use sightline_syntax::{chart_call, parser, walk};
use sightline_types::error::{Error, Result};
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{BinaryOperator, Expr, Query, Select, SetExpr, Spanned, TableFactor, TableWithJoins, VisitorMut};
use sqlparser::tokenizer::Span;

use super::{BoundColumn, Condition};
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
    conditions: &[(&BoundColumn<'_>, Condition)],
) -> Result<()> {
    let mut rewriter = Rewriter { relations: locate_relations(ctx, chart, query)?, conditions, done: HashSet::new() };
    walk::tree_mut(query, &mut rewriter).break_value().map_or(Ok(()), Err)
}

struct Rewriter<'a> {
    relations: HashMap<Span, u32>,
    conditions: &'a [(&'a BoundColumn<'a>, Condition)],
    /// The relations whose conditions are in the WHERE of their SELECT.
    done: HashSet<*const TableFactor>,
}

impl Rewriter<'_> {
    /// The conditions on a relation, which goes by its alias if it has one.
    fn write_condition(&self, factor: &TableFactor) -> Result<Option<Expr>> {
        let TableFactor::Table { name, alias, args: None, .. } = factor else { return Ok(None) };
        let Some(oid) = self.relations.get(&name.span()) else { return Ok(None) };
        let parts = alias.as_ref().map_or_else(|| name_parts(name), |alias| Ok(vec![fold(&alias.name)]))?;
        // Without the tenant's name, if it has one.
        let qualifier = written(&parts[parts.len().saturating_sub(2)..]);
        let own = self.conditions.iter().filter(|(column, _)| column.oid == *oid);
        let write = |(column, condition): &(&BoundColumn<'_>, Condition)| {
            condition.write_sql(&format!("{qualifier}.{}", quote_ident(&column.name.column)))
        };
        let sql = Vec::from_iter(own.map(write)).join(" AND ");
        (!sql.is_empty()).then(|| parser::parse_expr(&sql)).transpose()
    }

    /// Adds the conditions on the relations whose columns a WHERE can name.
    fn collect_conditions(&mut self, from: &TableWithJoins, conditions: &mut Vec<Expr>) -> Result<()> {
        for factor in std::iter::once(&from.relation).chain(from.joins.iter().map(|join| &join.relation)) {
            match factor {
                TableFactor::NestedJoin { table_with_joins, alias: None } => {
                    self.collect_conditions(table_with_joins, conditions)?;
                }
                TableFactor::Table { alias, .. } if alias.as_ref().is_none_or(|alias| alias.columns.is_empty()) => {
                    conditions.extend(self.write_condition(factor)?);
                    self.done.insert(factor);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn narrow_select(&mut self, select: &mut Select) -> Result<()> {
        let mut conditions = Vec::new();
        select.from.iter().try_for_each(|from| self.collect_conditions(from, &mut conditions))?;
        if !conditions.is_empty() {
            let own = select.selection.take().map(|own| Expr::Nested(Box::new(own)));
            let join =
                |left, right| Expr::BinaryOp { left: Box::new(left), op: BinaryOperator::And, right: Box::new(right) };
            select.selection = own.into_iter().chain(conditions).reduce(join);
        }
        Ok(())
    }

    /// Replaces a relation by a filtered subquery. That serves where no WHERE sees its columns: under PIVOT, under the alias of a
    /// join, and with new names for its columns.
    fn wrap_relation(&self, factor: &mut TableFactor) -> Result<()> {
        let mut inner = factor.clone();
        let TableFactor::Table { name, alias, .. } = &mut inner else { return Ok(()) };
        let own_name = name_parts(name)?.pop().unwrap_or_default();
        let alias = alias.take().or_else(|| Some(chart_call::alias(&own_name)));
        let Some(condition) = self.write_condition(&inner)? else { return Ok(()) };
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
