//! DISTINCT ON beside ORDER BY. To PostgreSQL its keys are read as those of ORDER BY, which begins with some or all of them, in any
//! order (<https://www.postgresql.org/docs/15/sql-select.html#SQL-DISTINCT>). The planner wants all of them there, in the same order
//! and spelling, and reads them otherwise. So it gets them in ORDER BY alone, behind a constant that says how many they are, and
//! [`distinct_on`](sightline_passes::lower::distinct_on) takes them from there.

use datafusion::sql::sqlparser::ast::{
    Distinct, Expr, OrderByExpr, OrderByKind, Query, Select, SelectItem, SetExpr, Value,
};
use sightline_passes::lower::distinct_on::KEYS;
use sightline_syntax::column_names::column_name;
use sightline_syntax::words::fold;

use super::select_list::{Form, bare, name_casts};

/// Makes the keys of DISTINCT ON the first of ORDER BY, if the query has both and they are seen to fit.
pub(super) fn into_order(query: &mut Query) {
    let SetExpr::Select(select) = query.body.as_mut() else { return };
    let Some(Distinct::On(keys)) = select.distinct.clone() else { return };
    name_casts(select, &keys);
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_mut().map(|o| &mut o.kind) else { return };
    let with_ties = query.fetch.as_ref().is_some_and(|fetch| fetch.with_ties);
    let Some((count, all)) = merged(&keys, order, select, with_ties) else { return };
    let mark = Expr::value(Value::SingleQuotedString(format!("{KEYS}{count}")));
    select.distinct = Some(Distinct::On(vec![mark.clone()]));
    *order = std::iter::once(ascending(mark)).chain(all).collect();
}

/// How many keys differ, and an order that begins with them.
fn merged(keys: &[Expr], order: &[OrderByExpr], select: &Select, with_ties: bool) -> Option<(usize, Vec<OrderByExpr>)> {
    let form = |key: &Expr| Form::of(meant(key, select));
    let mut open: Vec<(&Expr, Form)> = Vec::new();
    for (key, form) in keys.iter().map(|key| (key, form(key))) {
        if !open.iter().any(|(_, known)| *known == form) {
            open.push((key, form));
        }
    }
    let (count, mut first, mut met, mut rest) = (open.len(), Vec::new(), Vec::<Form>::new(), order.iter());
    while !open.is_empty()
        && let Some(by) = rest.next()
    {
        let form = form(&by.expr);
        let same = open.iter().position(|(_, key)| *key == form).map(|n| vec![n]);
        let alike = same.unwrap_or_else(|| (0..open.len()).filter(|n| open[*n].1.may_be(&form)).collect());
        match alike[..] {
            [n] => {
                met.push(open.remove(n).1);
                first.push(by.clone());
            }
            [] if met.iter().any(|key| key.may_be(&form)) => {}
            _ => return None,
        }
    }
    // More keys would leave fewer ties.
    if with_ties && !open.is_empty() {
        return None;
    }
    first.extend(open.into_iter().map(|(key, _)| ascending(key.clone())).chain(rest.cloned()));
    Some((count, first))
}

fn ascending(expr: Expr) -> OrderByExpr {
    OrderByExpr { expr, options: Default::default(), with_fill: None }
}

/// What a key stands for: the item that it names by a name or by a number, or itself.
fn meant<'a>(key: &'a Expr, select: &'a Select) -> &'a Expr {
    let value = |item: &'a SelectItem| match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    };
    let is_called = |item: &SelectItem, name: &str| match item {
        SelectItem::ExprWithAlias { alias, .. } => fold(alias) == name,
        SelectItem::UnnamedExpr(expr) => column_name(expr) == name,
        _ => false,
    };
    let items = &select.projection;
    let named = match bare(key) {
        Expr::Identifier(name) => items.iter().find(|item| is_called(item, &fold(name))).and_then(value),
        // How many columns a `*` has, nobody knows here.
        Expr::Value(v) if let Value::Number(digits, _) = &v.value => {
            let upto = digits.parse().ok().and_then(|n| items.get(..n));
            upto.and_then(|items| items.iter().try_fold(key, |_, item| value(item)))
        }
        _ => None,
    };
    named.unwrap_or(key)
}
