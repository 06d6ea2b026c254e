//! The names that PostgreSQL gives to result columns, and the hidden names that keep them unique in a plan.

use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, Expr, SelectItem, SetExpr};

use crate::type_names::type_name;
use crate::words::fold;

/// A column's name as users know it, for messages.
pub fn column_shown(name: &str) -> &str {
    unhide(name)
}

/// Divides a column's name from a mark that makes it unique inside DataFusion, which refuses duplicates at places where
/// PostgreSQL does not. It never reaches a client.
const HIDDEN: char = '\u{1}';

/// The name with a mark that makes it unique.
pub fn hide(name: &str, n: usize) -> String {
    // DataFusion finds a column by comparing it with all names, which is several times faster if their lengths differ.
    let width = if n < 100 { 0 } else { 3 + n % 32 };
    format!("{name}{HIDDEN}{n:0width$}")
}

/// The name without its mark.
pub fn unhide(name: &str) -> &str {
    name.split(HIDDEN).next().unwrap_or(name)
}

/// What an expression is called.
#[derive(Debug, PartialEq)]
enum Named {
    /// By a column or function.
    Strong(String),
    /// By its type or form only: an outer cast names it anew.
    Weak(String),
    None,
}

/// The column name of an expression without an alias.
pub fn column_name(expr: &Expr) -> String {
    match figure(expr) {
        Named::Strong(name) | Named::Weak(name) => name,
        Named::None => "?column?".to_string(),
    }
}

fn strong(name: &str) -> Named {
    Named::Strong(name.to_string())
}

fn figure(expr: &Expr) -> Named {
    match expr {
        Expr::Identifier(ident) => Named::Strong(fold(ident)),
        Expr::CompoundIdentifier(parts) => parts.last().map_or(Named::None, |p| Named::Strong(fold(p))),
        Expr::QualifiedWildcard(name, _) => {
            name.0.last().and_then(|p| p.as_ident()).map_or(Named::None, |p| Named::Strong(fold(p)))
        }
        Expr::CompoundFieldAccess { root, access_chain } => {
            let field = access_chain.iter().rev().find_map(|access| match access {
                ast::AccessExpr::Dot(Expr::Identifier(ident)) => Some(fold(ident)),
                _ => None,
            });
            field.map_or_else(|| figure(root), Named::Strong)
        }
        Expr::Nested(inner) | Expr::Collate { expr: inner, .. } => figure(inner),
        Expr::Function(f) => f.name.0.last().and_then(|p| p.as_ident()).map_or(Named::None, |i| {
            let name = fold(i);
            strong(unhide(&name))
        }),
        Expr::Cast { expr, data_type, .. } => match figure(expr) {
            Named::Strong(name) => Named::Strong(name),
            Named::Weak(_) | Named::None => Named::Weak(match crate::type_names::sql_type(data_type) {
                Ok(ty) => type_name(element(&ty)),
                Err(_) => data_type.to_string().to_lowercase(),
            }),
        },
        Expr::TypedString(t) => Named::Weak(match crate::type_names::sql_type(&t.data_type) {
            Ok(ty) => type_name(&ty),
            Err(_) => t.data_type.to_string().to_lowercase(),
        }),
        Expr::Interval(_) => Named::Weak("interval".to_string()),
        Expr::Case { else_result, .. } => match else_result.as_deref().map(figure) {
            Some(Named::Strong(name)) => Named::Strong(name),
            _ => Named::Weak("case".to_string()),
        },
        Expr::Extract { .. } => strong("extract"),
        Expr::Ceil { .. } => strong("ceil"),
        Expr::Floor { .. } => strong("floor"),
        Expr::Position { .. } => strong("position"),
        Expr::Substring { shorthand: true, .. } => strong("substr"),
        Expr::Substring { .. } => strong("substring"),
        Expr::IsNormalized { .. } => strong("is_normalized"),
        Expr::Overlay { .. } => strong("overlay"),
        Expr::Trim { trim_where, .. } => strong(match trim_where {
            Some(ast::TrimWhereField::Leading) => "ltrim",
            Some(ast::TrimWhereField::Trailing) => "rtrim",
            Some(ast::TrimWhereField::Both) | None => "btrim",
        }),
        Expr::AtTimeZone { .. } => strong("timezone"),
        Expr::Exists { negated: false, .. } => strong("exists"),
        Expr::BinaryOp { op: ast::BinaryOperator::Overlaps, .. } => strong("overlaps"),
        Expr::Array(_) => strong("array"),
        Expr::Tuple(_) => strong("row"),
        Expr::Subquery(query) => first_column(query),
        _ => Named::None,
    }
}

fn first_column(query: &ast::Query) -> Named {
    first_of(&query.body)
}

fn first_of(body: &SetExpr) -> Named {
    match body {
        SetExpr::Select(select) => match select.projection.first() {
            Some(SelectItem::ExprWithAlias { alias, .. }) => Named::Strong(unhide(&fold(alias)).to_string()),
            Some(SelectItem::UnnamedExpr(expr)) => figure(expr),
            Some(SelectItem::Wildcard(_)) => match select.from.as_slice() {
                [ast::TableWithJoins { relation: ast::TableFactor::Derived { subquery, .. }, joins }]
                    if joins.is_empty() =>
                {
                    first_column(subquery)
                }
                _ => Named::None,
            },
            _ => Named::None,
        },
        SetExpr::Query(inner) => first_column(inner),
        SetExpr::SetOperation { left, .. } => first_of(left),
        SetExpr::Values(_) => strong("column1"),
        _ => Named::None,
    }
}

/// The type that an array is written with, in however many dimensions.
pub(crate) fn element(ty: &SqlType) -> &SqlType {
    match ty {
        SqlType::Array(item) => element(item),
        other => other,
    }
}

/// Whether a column is one that statements put beside those of a table: its places, or a number.
pub fn is_hidden(column: &str) -> bool {
    column.starts_with('\u{2}')
}
