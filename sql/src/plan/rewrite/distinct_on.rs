//! DISTINCT ON as the planner takes it. To PostgreSQL its keys are read as those of ORDER BY, which begins with some or all of them,
//! in any order (<https://www.postgresql.org/docs/15/sql-select.html#SQL-DISTINCT>). The planner wants all of them there, in the same
//! order and spelling, and takes a number for a constant.

use datafusion::sql::sqlparser::ast::{
    Distinct, Expr, Ident, OrderByExpr, OrderByKind, Query, Select, SelectItem, SetExpr, Value,
};

use super::select_list::{Form, bare, cast_of_column};
use crate::plan::columns::column_name;
use crate::plan::names::fold;

/// Makes the keys of DISTINCT ON the first of ORDER BY. False, and they stay as they are, if the query has not both, or they are not
/// seen to fit.
pub(super) fn into_order(query: &mut Query) -> bool {
    let SetExpr::Select(select) = query.body.as_mut() else { return false };
    name_casts(select);
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_mut().map(|o| &mut o.kind) else { return false };
    let Some(Distinct::On(keys)) = &select.distinct else { return false };
    let form = |key: &Expr| Form::of(meant(key, select));
    let mut open: Vec<(&Expr, Form)> = Vec::new();
    for (key, form) in keys.iter().map(|key| (key, form(key))) {
        if !open.iter().any(|(_, known)| *known == form) {
            open.push((key, form));
        }
    }
    let (mut first, mut met, mut rest) = (Vec::new(), Vec::new(), order.iter());
    while !open.is_empty()
        && let Some(by) = rest.next()
    {
        let form = form(&by.expr);
        if let Some(n) = open.iter().position(|(_, key)| key.may_be(&form)) {
            met.push(open.remove(n).1);
            first.push(by.clone());
        } else if !met.iter().any(|key| key.may_be(&form)) {
            return false;
        }
    }
    // More keys would leave fewer ties.
    if !open.is_empty() && query.fetch.as_ref().is_some_and(|fetch| fetch.with_ties) {
        return false;
    }
    first.extend(open.into_iter().map(|(key, _)| OrderByExpr {
        expr: key.clone(),
        options: Default::default(),
        with_fill: None,
    }));
    for by in &mut first {
        without_number(&mut by.expr, &select.projection);
    }
    select.distinct = Some(Distinct::On(first.iter().map(|by| by.expr.clone()).collect()));
    first.extend(rest.cloned());
    *order = first;
    true
}

/// `ts::date` is called `ts`, and a key of that name is the date. Elsewhere such a name is hidden.
fn name_casts(select: &mut Select) {
    if !matches!(select.distinct, Some(Distinct::On(_))) {
        return;
    }
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && cast_of_column(expr)
        {
            *item = SelectItem::ExprWithAlias { alias: Ident::with_quote('"', column_name(expr)), expr: expr.clone() };
        }
    }
}

/// Spells the keys as ORDER BY has come to spell them since [`into_order`].
pub(super) fn as_ordered(query: &mut Query) {
    if let SetExpr::Select(select) = query.body.as_mut()
        && let Some(Distinct::On(keys)) = &mut select.distinct
        && let Some(OrderByKind::Expressions(order)) = query.order_by.as_ref().map(|o| &o.kind)
    {
        keys.iter_mut().zip(order).for_each(|(key, by)| key.clone_from(&by.expr));
    }
}

/// The item of the select list that a number names, unless a `*` makes that open.
fn numbered<'a>(key: &Expr, items: &'a [SelectItem]) -> Option<&'a SelectItem> {
    let Expr::Value(value) = bare(key) else { return None };
    let Value::Number(digits, _) = &value.value else { return None };
    let upto = items.get(..digits.parse().ok()?)?;
    let is_star = |item: &SelectItem| matches!(item, SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..));
    upto.last().filter(|_| !upto.iter().any(is_star))
}

/// The items that are given this name.
fn called<'a>(name: String, items: &'a [SelectItem]) -> impl Iterator<Item = &'a SelectItem> {
    items.iter().filter(move |item| matches!(item, SelectItem::ExprWithAlias { alias, .. } if fold(alias) == name))
}

/// What a key stands for: the item that it names, or itself.
fn meant<'a>(key: &'a Expr, select: &'a Select) -> &'a Expr {
    let item = match bare(key) {
        Expr::Identifier(name) => called(fold(name), &select.projection).next(),
        _ => numbered(key, &select.projection),
    };
    match item {
        Some(SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }) => expr,
        _ => key,
    }
}

fn without_number(key: &mut Expr, items: &[SelectItem]) {
    match numbered(key, items) {
        Some(SelectItem::ExprWithAlias { alias, .. }) if called(fold(alias), items).count() == 1 => {
            *key = Expr::Identifier(alias.clone());
        }
        // A constant would be the number of another item.
        Some(SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. })
            if !matches!(bare(expr), Expr::Value(_)) =>
        {
            key.clone_from(expr);
        }
        _ => {}
    }
}
