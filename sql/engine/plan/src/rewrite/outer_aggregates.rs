//! An aggregate in a subquery that reads only columns of a query further out belongs to that query
//! (<https://www.postgresql.org/docs/15/sql-expressions.html#SYNTAX-AGGREGATES>). That one is cut in two: a relation in FROM makes
//! the groups, with a column for each of their values, and the select list, HAVING, WINDOW and ORDER BY read these columns.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Expr, Ident, OrderBy, Query, Select, SelectItem, SetExpr, Spanned, TableFactor, Visit, Visitor, VisitorMut,
};
use sightline_analysis::ResolvedNames;
use sightline_syntax::column_names::column_name;
use sightline_syntax::walk;

use super::aggregate_placement::AGGREGATES;
use super::calls::plain_name;
use super::from_functions::table_alias;
use super::set_returning::around_body;

/// Whether a subquery in a select list, HAVING or ORDER BY calls an aggregate, or gets what it is compared with.
pub(super) fn may_have(query: &Query) -> bool {
    struct Find;
    impl Visitor for Find {
        type Break = ();

        fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<()> {
            in_subqueries(&query.order_by)
        }

        fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
            in_subqueries(&select.projection)?;
            in_subqueries(&select.having)
        }
    }
    walk::tree(query, &mut Find).is_break()
}

fn in_subqueries(part: &impl Visit) -> ControlFlow<()> {
    struct Find;
    impl Visitor for Find {
        type Break = ();

        fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
            match expr {
                Expr::AnyOp { right, .. } | Expr::AllOp { right, .. } if matches!(**right, Expr::Subquery(_)) => {
                    ControlFlow::Break(())
                }
                Expr::InSubquery { expr, .. } if sightline_syntax::inspect::is_row(expr) => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        }

        fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<()> {
            walk::expressions(query, |e| match e {
                Expr::Function(f) if AGGREGATES.contains(&plain_name(f)) => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            })
        }
    }
    walk::tree(part, &mut Find)
}

/// Cuts such queries.
pub(super) fn computed_before(query: &mut Query, meanings: &ResolvedNames) {
    if !meanings.of_groups.is_empty() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut Cut(meanings));
    }
}

struct Cut<'a>(&'a ResolvedNames);

impl VisitorMut for Cut<'_> {
    type Break = ();

    fn post_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.body(&mut query.body, &mut query.order_by);
        ControlFlow::Continue(())
    }
}

impl Cut<'_> {
    fn body(&self, body: &mut SetExpr, order: &mut Option<OrderBy>) {
        match body {
            SetExpr::SetOperation { left, right, .. } => {
                self.body(left, &mut None);
                self.body(right, &mut None);
            }
            SetExpr::Select(select) => {
                if let Some(outer) = self.select(select, order) {
                    *select = outer;
                }
            }
            _ => {}
        }
    }

    fn select(&self, select: &Select, order: &mut Option<OrderBy>) -> Option<Box<Select>> {
        let at = select.select_token.0.span.start;
        let relation = format!("\u{1}groups {} {}", at.line, at.column);
        let mut values = Values { known: self.0.of_groups.get(&at)?, relation, columns: Vec::new() };
        let mut inner = Box::new(select.clone());
        let SetExpr::Select(mut outer) = around_body(SetExpr::Select(inner.clone()))? else { return None };
        let mut from = std::mem::take(&mut outer.from);
        outer.projection.clear();
        for item in std::mem::take(&mut inner.projection) {
            if matches!(item, SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..)) {
                let columns = self.0.grouped_stars.get(&item.span().start)?;
                outer.projection.extend(columns.iter().cloned().map(SelectItem::UnnamedExpr));
            } else {
                outer.projection.push(item);
            }
        }
        outer.named_window = std::mem::take(&mut inner.named_window);
        (outer.selection, outer.distinct) = (inner.having.take(), inner.distinct.take());
        let _: ControlFlow<()> = walk::tree_mut(&mut outer, &mut values);
        let _: ControlFlow<()> = walk::tree_mut(order, &mut values);
        values.columns.first()?;
        let item = |(n, expr)| SelectItem::ExprWithAlias { expr, alias: column(n) };
        inner.projection = values.columns.into_iter().enumerate().map(item).collect();
        let _: ControlFlow<()> = walk::expressions_mut(&mut inner.group_by, |key| {
            if matches!(key, Expr::Identifier(_) | Expr::Value(_))
                && let Some(item) = self.0.group_keys.get(&key.span().start)
            {
                key.clone_from(item);
            }
            ControlFlow::Continue(())
        });
        if let TableFactor::Derived { subquery, alias, .. } = &mut from.first_mut()?.relation {
            (*subquery.body, *alias) = (SetExpr::Select(inner), Some(table_alias(&values.relation)));
        }
        outer.from = from;
        Some(outer)
    }
}

fn column(n: usize) -> Ident {
    Ident::with_quote('"', format!("\u{1}value {n}"))
}

/// Puts columns in the place of the values of groups.
struct Values<'a> {
    known: &'a [Expr],
    relation: String,
    columns: Vec<Expr>,
}

impl VisitorMut for Values<'_> {
    type Break = ();

    /// Items keep their names.
    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        for item in &mut select.projection {
            if let SelectItem::UnnamedExpr(expr) = item {
                *item =
                    SelectItem::ExprWithAlias { alias: Ident::with_quote('"', column_name(expr)), expr: expr.clone() };
            }
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if self.known.iter().any(|known| known == expr && known.span() == expr.span()) {
            let n = self.columns.iter().position(|c| c == expr).unwrap_or(self.columns.len());
            let value = std::mem::replace(
                expr,
                Expr::CompoundIdentifier(vec![Ident::with_quote('"', &self.relation), column(n)]),
            );
            if n == self.columns.len() {
                self.columns.push(value);
            }
        }
        ControlFlow::Continue(())
    }
}
