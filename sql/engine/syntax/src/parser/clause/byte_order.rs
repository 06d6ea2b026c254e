//! `ORDER BY x USING ~<~` sorts by bytes, so it becomes `ORDER BY (x) COLLATE "C"`.
//!
//! That makes the key an expression over the input. A key that has to stay a column of the output keeps its own collation.

use sqlparser::ast::{
    DuplicateTreatment, Expr, Function, FunctionArgumentClause, FunctionArguments, Ident, OrderByKind, Query, Select,
    SelectItem, Spanned, Value,
};
use sqlparser::tokenizer::Span;

use crate::column_names::column_name;
use crate::words::fold;

/// The postfix operator that follows such a key. Unlike COLLATE, it binds more loosely than any other.
pub(crate) const OPERATOR: &str = "USING";

/// The name of the collation has no position, which tells it from one that was written.
pub(crate) fn mark_key(key: &Expr) -> Expr {
    collate(Expr::Nested(Box::new(key.clone())))
}

/// Resolves the marked keys that name or number a column of the output.
pub(crate) fn resolve_query_keys(query: &mut Query) {
    let Some(OrderByKind::Expressions(keys)) = query.order_by.as_mut().map(|order| &mut order.kind) else { return };
    let select = query.body.as_select().filter(|select| select.distinct.is_none());
    for key in keys {
        let Some(written) = find_marked(&key.expr) else { continue };
        key.expr = match select.and_then(|select| find_input(select, written)) {
            // Without brackets it no longer counts as marked, so it is resolved only once.
            Some(column) if is_column(column) => collate(column.clone()),
            Some(_) => continue,
            None => written.clone(),
        };
    }
}

/// With DISTINCT, the keys of an aggregate must be its arguments.
pub(crate) fn resolve_aggregate_keys(expr: &mut Expr) {
    if let Expr::Function(Function { args: FunctionArguments::List(list), .. }) = expr
        && list.duplicate_treatment == Some(DuplicateTreatment::Distinct)
        && let [FunctionArgumentClause::OrderBy(keys)] = &mut list.clauses[..]
    {
        for key in keys {
            let Some(written) = find_marked(&key.expr) else { continue };
            key.expr = written.clone();
        }
    }
}

fn collate(key: Expr) -> Expr {
    Expr::Collate { expr: Box::new(key), collation: Ident::with_quote('"', "C").into() }
}

fn find_marked(key: &Expr) -> Option<&Expr> {
    let Expr::Collate { expr, collation } = key else { return None };
    let Expr::Nested(written) = expr.as_ref() else { return None };
    (collation.span() == Span::empty()).then_some(written)
}

/// The key in terms of the input. None for a computed output, which could have another value the second time.
fn find_input<'a>(select: &'a Select, key: &'a Expr) -> Option<&'a Expr> {
    let outputs = select.projection.iter().map(|item| match item {
        SelectItem::UnnamedExpr(expr) => Some((column_name(expr), expr)),
        SelectItem::ExprWithAlias { expr, alias } => Some((fold(alias), expr)),
        _ => None,
    });
    let output = match key {
        Expr::Nested(inner) => return find_input(select, inner),
        Expr::Identifier(name) => match Vec::from_iter(outputs.flatten().filter(|(own, _)| *own == fold(name)))[..] {
            [] => key,
            [(_, only)] => only,
            _ => return None,
        },
        Expr::Value(value) => {
            let Value::Number(digits, _) = &value.value else { return None };
            outputs.map_while(|output| output).nth(digits.parse::<usize>().ok()?.checked_sub(1)?)?.1
        }
        _ => return Some(key),
    };
    is_column(output).then_some(output)
}

fn is_column(expr: &Expr) -> bool {
    matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_))
}
