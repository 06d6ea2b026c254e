//! What a WITH RECURSIVE must look like: a term that does not name itself, UNION [ALL], and one that names itself once, where
//! rows can be fed to it (<https://www.postgresql.org/docs/15/queries-with.html#QUERIES-WITH-RECURSIVE>).

use datafusion::sql::sqlparser::ast::{self, Query, SelectItem, SetExpr, With};
use sightline_passes::coerce::recursive_cte_types::PLAIN;
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::quoted_call;
use sightline_syntax::parser::clause::with::references;
use sightline_syntax::words::fold;

/// Puts the values of both terms in the plainest form of their types, which `recursive_cte_types` tells.
pub(super) fn widen(with: &mut With) {
    for cte in with.cte_tables.iter_mut().filter(|_| with.recursive) {
        let name = fold(&cte.alias.name);
        if references(cte.query.as_ref(), &name) == 0 {
            continue;
        }
        let SetExpr::SetOperation { left, right, .. } = cte.query.body.as_mut() else { continue };
        for term in [left, right] {
            let SetExpr::Select(select) = term.as_mut() else { continue };
            for item in &mut select.projection {
                match item {
                    SelectItem::ExprWithAlias { expr, .. } => *expr = quoted_call(PLAIN, vec![expr.clone()]),
                    SelectItem::UnnamedExpr(expr) => {
                        let alias = ast::Ident::with_quote('"', column_name(expr));
                        *item = SelectItem::ExprWithAlias { expr: quoted_call(PLAIN, vec![expr.clone()]), alias };
                    }
                    _ => {}
                }
            }
        }
    }
}

/// Of a UNION in WITH RECURSIVE the planner looks at the two terms only. So a WITH in front of them goes into both, and a query that
/// does not name itself goes into brackets with its clauses.
pub(super) fn keep_clauses(with: &mut With) {
    for cte in with.cte_tables.iter_mut().filter(|_| with.recursive) {
        let query = cte.query.as_mut();
        let plain =
            query.with.is_none() && query.order_by.is_none() && query.limit_clause.is_none() && query.fetch.is_none();
        if plain || !matches!(*query.body, SetExpr::SetOperation { .. }) {
            continue;
        }
        let whole = query.clone();
        (query.with, query.order_by, query.limit_clause, query.fetch) = (None, None, None, None);
        if references(&whole, &fold(&cte.alias.name)) == 0 {
            *query.body = SetExpr::Query(Box::new(whole));
        } else if let SetExpr::SetOperation { left, right, .. } = query.body.as_mut() {
            for term in [left, right] {
                **term = SetExpr::Query(Box::new(Query { body: term.clone(), ..whole.clone() }));
            }
        }
    }
}
