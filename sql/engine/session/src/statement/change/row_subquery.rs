//! `SET (a, b) = (SELECT …)`.

use datafusion::sql::sqlparser::ast::helpers::attached_token::AttachedToken;
use datafusion::sql::sqlparser::ast::{self, Expr, SelectItem, SetExpr, TableFactor};
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, FunctionFamily};
use sightline_context::routine::{Lookup, list_candidates, visit_call_names};
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

/// `(a, b) = (SELECT x, y …)`: for each column a query of its own.
pub(super) fn split_subquery(query: &ast::Query, columns: usize, may_act: &dyn Fn(&Expr) -> bool) -> Result<Vec<Expr>> {
    if let SetExpr::Select(select) = query.body.as_ref() {
        let starred = |item: &SelectItem| matches!(item, SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..));
        if select.projection.len() != columns && !select.projection.iter().any(starred) {
            let text = "number of columns does not match number of values";
            return Err(Error::new(SqlState::SYNTAX_ERROR, text));
        }
    }
    let one = |n: usize| {
        let names = (0..columns).map(|n| format!("c{n}")).collect::<Vec<_>>().join(", ");
        let mut outer = parser::query(&format!("SELECT c{n} FROM (SELECT 1) AS s({names})"))?;
        if let SetExpr::Select(select) = outer.body.as_mut()
            && let Some(TableFactor::Derived { subquery, .. }) = select.from.first_mut().map(|f| &mut f.relation)
        {
            **subquery = query.clone();
            skip_other_items(subquery, n, may_act);
        }
        Ok(Expr::Subquery(Box::new(outer)))
    };
    (0..columns).map(one).collect()
}

/// Keeps a copy of the query from calling the functions of its other items, which may act.
fn skip_other_items(query: &mut ast::Query, wanted: usize, may_act: &dyn Fn(&Expr) -> bool) {
    let keys = match query.order_by.as_ref().map(|order| &order.kind) {
        Some(ast::OrderByKind::Expressions(keys)) => keys.iter().map(|key| &key.expr).collect(),
        _ => Vec::new(),
    };
    let SetExpr::Select(select) = query.body.as_mut() else { return };
    let is_grouped = !matches!(&select.group_by, ast::GroupByExpr::Expressions(keys, _) if keys.is_empty());
    let is_position = |key: &&Expr| matches!(key, Expr::Value(_));
    let is_item = |item: &SelectItem| matches!(item, SelectItem::UnnamedExpr(_) | SelectItem::ExprWithAlias { .. });
    if is_grouped || select.distinct.is_some() || keys.iter().any(is_position) || !select.projection.iter().all(is_item)
    {
        return;
    }
    for (_, item) in select.projection.iter_mut().enumerate().filter(|(position, _)| *position != wanted) {
        let (value, name) = match item {
            SelectItem::ExprWithAlias { expr, alias } => (expr, fold(alias)),
            SelectItem::UnnamedExpr(expr) => {
                let name = column_name(expr);
                (expr, name)
            }
            _ => continue,
        };
        let is_key = keys.iter().any(|key| matches!(key, Expr::Identifier(key) if fold(key) == name));
        // CASE keeps the item's type, and its aggregates, which decide the number of rows.
        if !is_key && may_act(value) {
            let never = ast::CaseWhen { condition: Expr::value(ast::Value::Boolean(false)), result: value.clone() };
            *value = Expr::Case {
                case_token: AttachedToken::empty(),
                end_token: AttachedToken::empty(),
                operand: None,
                conditions: vec![never],
                else_result: None,
            };
        }
    }
}

/// Whether a value calls a user's scalar function, or one that is bound to the statement. Only those can act.
pub(super) fn may_act(ctx: &QueryContext, value: &Expr) -> bool {
    let mut found = false;
    visit_call_names(value, &mut |name| {
        let last = name.0.last().and_then(|part| part.as_ident()).map(fold).unwrap_or_default();
        found |= registry::entries::<FunctionFamily>().iter().any(|family| family.names.contains(&&*last))
            || list_candidates(ctx, &Lookup::Session, name).is_ok_and(|all| all.iter().any(|one| !one.returns_set));
    });
    found
}
