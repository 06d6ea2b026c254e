//! CURRENT_ROLE. PostgreSQL reserves the word, but here a column can have that name without quotes, and then it wins.

use datafusion::sql::sqlparser::ast::{DictionaryField, Expr, Ident, Select, SelectItem};
use sightline_syntax::inspect::{call, is_current_role};

use crate::datatype::row_values::COLUMN_OR_ELSE;

const NAME: &str = "current_role";

/// Keeps the name of the result column.
pub(super) fn name_items(select: &mut Select) {
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && is_current_role(expr)
        {
            *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: Ident::with_quote('"', NAME) };
        }
    }
}

/// Leaves the choice to the planner, which knows the columns.
pub(super) fn build_choice() -> Expr {
    let choices = [Expr::Identifier(Ident::with_quote('"', NAME)), call(NAME, Vec::new())];
    Expr::Dictionary(choices.map(|value| DictionaryField { key: COLUMN_OR_ELSE.into(), value: Box::new(value) }).into())
}
