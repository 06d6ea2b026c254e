//! PostgreSQL's names for the columns of a select list, unique ones.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Distinct, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, OrderByExpr, OrderByKind, Query,
    Select, SelectItem, SetExpr, Spanned, TableFactor, Value, Visitor,
};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_syntax::column_names::{column_name, hide, unhide};
use sightline_syntax::walk;
use sightline_syntax::words::fold;

use super::set_returning::sorted_outside;
use super::{SET_RETURNING, distinct_on};

/// Whether a subquery has a column without an alias beside a `*`: what the `*` stands for tells whether its name is its
/// own.
pub(super) fn may_have(query: &Query) -> bool {
    struct Beside {
        depth: usize,
    }
    impl Visitor for Beside {
        type Break = ();

        fn pre_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
            self.depth += 1;
            ControlFlow::Continue(())
        }

        fn post_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
            self.depth -= 1;
            ControlFlow::Continue(())
        }

        fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
            let unnamed = || select.projection.iter().any(|i| matches!(i, SelectItem::UnnamedExpr(_)));
            if self.depth > 1 && has_star(select) && unnamed() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        }
    }
    walk::tree(query, &mut Beside { depth: 0 }).is_break()
}

fn has_star(select: &Select) -> bool {
    select.projection.iter().any(|i| matches!(i, SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(_, _)))
}

/// Gives every select list PostgreSQL's names, unique ones. `alone` are the places of columns beside a `*` whose names are
/// their own.
pub(super) fn name_columns(query: &mut Query, top: bool, alone: &HashSet<Location>) {
    if let Some(with) = &mut query.with {
        with.cte_tables.iter_mut().for_each(|cte| name_columns(&mut cte.query, false, alone));
    }
    distinct_on::into_order(query);
    name_set(query.body.as_mut(), top, alone);
    order_by_first_arm(query);
    if top {
        order_by_inputs(query);
    } else if orders_by_hidden(query) {
        sorted_outside(query, vec![]);
    }
}

/// As [`name_columns`], for a statement's own query and the relations inside of its subqueries.
pub(super) fn name_all(query: &mut Query, alone: &HashSet<Location>) {
    name_columns(query, true, alone);
    let _: ControlFlow<()> = walk::expressions_mut(query, |expr| {
        match expr {
            Expr::Subquery(subquery) | Expr::Exists { subquery, .. } | Expr::InSubquery { subquery, .. } => {
                name_relations(subquery, alone);
                if let SetExpr::Select(select) = subquery.body.as_mut()
                    && let Some(OrderByKind::Expressions(order)) = subquery.order_by.as_ref().map(|o| &o.kind)
                {
                    name_casts(select, order.iter().map(|by| &by.expr));
                }
                // Nobody asks for the name of its column any more.
                if orders_by_hidden(subquery) {
                    order_by_inputs(subquery);
                }
            }
            Expr::Function(Function { args: FunctionArguments::Subquery(subquery), .. }) => {
                name_relations(subquery, alone)
            }
            _ => {}
        }
        ControlFlow::Continue(())
    });
}

fn name_relations(query: &mut Query, alone: &HashSet<Location>) {
    query
        .with
        .iter_mut()
        .flat_map(|with| &mut with.cte_tables)
        .for_each(|cte| name_columns(&mut cte.query, false, alone));
    distinct_on::into_order(query);
    let mut bodies = vec![query.body.as_mut()];
    while let Some(body) = bodies.pop() {
        match body {
            SetExpr::Select(select) => name_from(select, alone),
            SetExpr::Query(inner) => name_relations(inner, alone),
            SetExpr::SetOperation { left, right, .. } => bodies.extend([left.as_mut(), right.as_mut()]),
            _ => {}
        }
    }
}

/// The names of input columns within the expressions of an ORDER BY; a name by itself is that of an output column.
fn inputs_of(order: &[OrderByExpr]) -> HashSet<String> {
    let mut inside = HashSet::new();
    for by in order.iter().filter(|by| !matches!(bare(&by.expr), Expr::Identifier(_))) {
        let _: ControlFlow<()> = walk::expressions(&by.expr, |e| {
            match e {
                Expr::Identifier(name) => inside.insert(fold(name)),
                Expr::CompoundIdentifier(parts) => parts.last().is_some_and(|name| inside.insert(fold(name))),
                _ => false,
            };
            ControlFlow::Continue(())
        });
    }
    inside
}

/// Whether an output column has the name of such an input column, and is another.
fn hides(item: &SelectItem, inputs: &HashSet<String>) -> bool {
    let SelectItem::ExprWithAlias { expr, alias } = item else { return false };
    let name = fold(alias);
    let same = match expr {
        Expr::Identifier(column) => fold(column) == name,
        Expr::CompoundIdentifier(parts) => parts.last().is_some_and(|column| fold(column) == name),
        _ => false,
    };
    !same && inputs.contains(&name)
}

/// Whether a subquery, whose columns must keep their names, is ordered by input columns that they hide.
fn orders_by_hidden(query: &Query) -> bool {
    let SetExpr::Select(select) = query.body.as_ref() else { return false };
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_ref().map(|o| &o.kind) else { return false };
    let inputs = inputs_of(order);
    select.distinct.is_none() && select.projection.iter().any(|item| hides(item, &inputs))
}

/// A name by itself in ORDER BY is that of an output column, but inside of an expression that of an input column, where the
/// planner takes the output's again (<https://www.postgresql.org/docs/15/queries-order.html>): such output columns are
/// renamed. What orders by an expression of the select list orders by that column.
fn order_by_inputs(query: &mut Query) {
    let SetExpr::Select(select) = query.body.as_mut() else { return };
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_mut().map(|o| &mut o.kind) else { return };
    // `ts::date` is called `ts`, if only by a hidden name.
    for by in order.iter_mut() {
        let Expr::Identifier(name) = &mut by.expr else { continue };
        let cast = select.projection.iter().enumerate().find_map(|(n, item)| match item {
            SelectItem::ExprWithAlias { expr, alias }
                if cast_of_column(expr) && alias.value == hide(&fold(name), n) =>
            {
                Some(alias)
            }
            _ => None,
        });
        cast.into_iter().for_each(|alias| name.clone_from(alias));
    }
    let inputs = inputs_of(order);
    let hiding = select.projection.iter_mut().enumerate().filter(|(_, item)| hides(item, &inputs));
    for (n, item) in hiding {
        let SelectItem::ExprWithAlias { expr, alias } = item else { continue };
        let name = fold(alias);
        let hidden = Ident::with_quote('"', hide(&name, n));
        for by in order.iter_mut() {
            let names_it = matches!(bare(&by.expr), Expr::Identifier(i) if fold(i) == name);
            if names_it || by.expr == *expr {
                by.expr = Expr::Identifier(hidden.clone());
            }
        }
        *alias = hidden;
    }
}

/// The columns of a set operation are called as those of its first arm, also where that hides their names.
fn order_by_first_arm(query: &mut Query) {
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_mut().map(|o| &mut o.kind) else { return };
    let mut arm = query.body.as_ref();
    if let SetExpr::Select(_) = arm {
        return;
    }
    let items = loop {
        arm = match arm {
            SetExpr::Select(select) => break &select.projection,
            SetExpr::SetOperation { left, .. } => left,
            SetExpr::Query(inner) => &inner.body,
            _ => return,
        };
    };
    for by in order {
        let Expr::Identifier(name) = &mut by.expr else { continue };
        let mut aliases = items.iter().filter_map(|item| match item {
            SelectItem::ExprWithAlias { alias, .. } => Some(alias),
            _ => None,
        });
        if let Some(alias) = aliases.find(|alias| unhide(&alias.value) == fold(name)) {
            name.clone_from(alias);
        }
    }
}

/// Under DISTINCT an expression of ORDER BY is one of the select list, which the planner finds only by its number or its name.
pub(super) fn order_by_distinct(query: &mut Query) {
    let SetExpr::Select(select) = query.body.as_ref() else { return };
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_mut().map(|o| &mut o.kind) else { return };
    let computes = |e: &Expr| !matches!(bare(e), Expr::Identifier(_) | Expr::CompoundIdentifier(_) | Expr::Value(_));
    if select.distinct != Some(Distinct::Distinct) || !order.iter().any(|by| computes(&by.expr)) {
        return;
    }
    let starred = has_star(select);
    let items = (1..).zip(&select.projection).filter_map(|(n, item): (usize, _)| match item {
        SelectItem::ExprWithAlias { expr, alias } if starred => Some((Form::of(expr), Expr::Identifier(alias.clone()))),
        SelectItem::ExprWithAlias { expr, .. } | SelectItem::UnnamedExpr(expr) if !starred => {
            Some((Form::of(expr), Expr::value(Value::Number(n.to_string(), false))))
        }
        _ => None,
    });
    let items = items.collect::<Vec<_>>();
    for by in order.iter_mut().filter(|by| computes(&by.expr)) {
        let form = Form::of(&by.expr);
        if let Some((_, name)) = items.iter().find(|(item, _)| item.may_be(&form)) {
            by.expr = name.clone();
        }
    }
}

/// An expression without what may differ between two spellings of it.
#[derive(PartialEq)]
pub(super) struct Form {
    expr: Expr,
    /// Of each column its relation, if that is named.
    relations: Vec<Option<String>>,
}

impl Form {
    pub(super) fn of(expr: &Expr) -> Form {
        let (mut expr, mut relations) = (expr.clone(), Vec::new());
        let _: ControlFlow<()> = walk::expressions_mut(&mut expr, |e| {
            let mut column = |parts: &[Ident]| {
                let mut names = parts.iter().rev().map(fold);
                let column = Expr::Identifier(Ident::new(names.next().unwrap_or_default()));
                relations.push(names.next());
                column
            };
            match e {
                Expr::Identifier(name) => *e = column(std::slice::from_ref(name)),
                Expr::CompoundIdentifier(parts) => *e = column(parts),
                Expr::Nested(inner) => *e = std::mem::replace(inner.as_mut(), Expr::value(Value::Null)),
                Expr::Function(f) => f.name = Ident::new(f.name.to_string().to_lowercase()).into(),
                _ => {}
            }
            ControlFlow::Continue(())
        });
        Form { expr, relations }
    }

    pub(super) fn may_be(&self, other: &Form) -> bool {
        let fit = |(a, b): (&Option<String>, &Option<String>)| a.is_none() || b.is_none() || a == b;
        self.expr == other.expr && self.relations.iter().zip(&other.relations).all(fit)
    }
}

/// Without the brackets around it.
pub(super) fn bare(mut expr: &Expr) -> &Expr {
    while let Expr::Nested(inner) = expr {
        expr = inner;
    }
    expr
}

fn name_set(body: &mut SetExpr, top: bool, alone: &HashSet<Location>) {
    match body {
        SetExpr::Select(select) => name_select(select, top, alone),
        SetExpr::Query(query) => name_columns(query, top, alone),
        SetExpr::SetOperation { left, right, .. } => {
            name_set(left, top, alone);
            name_set(right, top, alone);
        }
        _ => {}
    }
}

fn name_select(select: &mut Select, top: bool, alone: &HashSet<Location>) {
    let wildcard = has_star(select);
    let mut seen: HashMap<String, usize> = HashMap::new();
    for (n, item) in select.projection.iter_mut().enumerate() {
        let (expr, name, plain, aliased) = match item {
            SelectItem::UnnamedExpr(expr) => {
                let plain = matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_));
                let name = column_name(unwrap_unnest(expr));
                (expr.clone(), name, plain, false)
            }
            SelectItem::ExprWithAlias { expr, alias } => (expr.clone(), fold(alias), false, true),
            _ => continue,
        };
        let repeated = seen.insert(name.clone(), n).is_some();
        let cast_of_column = top && !aliased && cast_of_column(&expr);
        let starred = wildcard && !aliased && !alone.contains(&expr.span().start);
        let unique = if repeated || starred || cast_of_column { hide(&name, n) } else { name };
        if plain && !repeated && !wildcard {
            continue;
        }
        *item = SelectItem::ExprWithAlias { expr, alias: Ident::with_quote('"', unique) };
    }
    name_from(select, alone);
}

fn name_from(select: &mut Select, alone: &HashSet<Location>) {
    for table in &mut select.from {
        name_factor(&mut table.relation, alone);
        table.joins.iter_mut().for_each(|j| name_factor(&mut j.relation, alone));
    }
}

pub(super) fn unwrap_unnest(expr: &Expr) -> &Expr {
    if let Expr::Function(f) = expr
        && let FunctionArguments::List(list) = &f.args
        && let [FunctionArg::Unnamed(FunctionArgExpr::Expr(inner @ Expr::Function(g)))] = list.args.as_slice()
        && f.name.to_string() == "unnest"
        && SET_RETURNING.contains(&g.name.to_string().as_str())
    {
        return inner;
    }
    expr
}

/// `a::text` is called `a`, but the column `a` in other clauses shall not be caught by that alias.
pub(super) fn cast_of_column(expr: &Expr) -> bool {
    matches!(expr, Expr::Cast { expr, .. } if matches!(expr.as_ref(), Expr::Identifier(_) | Expr::CompoundIdentifier(_)))
}

/// Gives such a cast its name, where one of these keys is that name.
pub(super) fn name_casts<'a>(select: &mut Select, keys: impl IntoIterator<Item = &'a Expr>) {
    let name = |key: &Expr| if let Expr::Identifier(name) = bare(key) { Some(fold(name)) } else { None };
    let names = keys.into_iter().filter_map(name).collect::<Vec<_>>();
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && cast_of_column(expr)
            && names.contains(&column_name(expr))
        {
            *item = SelectItem::ExprWithAlias { alias: Ident::with_quote('"', column_name(expr)), expr: expr.clone() };
        }
    }
}

fn name_factor(factor: &mut TableFactor, alone: &HashSet<Location>) {
    match factor {
        TableFactor::Derived { subquery, .. } => name_columns(subquery, false, alone),
        TableFactor::NestedJoin { table_with_joins, .. } => {
            name_factor(&mut table_with_joins.relation, alone);
            table_with_joins.joins.iter_mut().for_each(|j| name_factor(&mut j.relation, alone));
        }
        _ => {}
    }
}
