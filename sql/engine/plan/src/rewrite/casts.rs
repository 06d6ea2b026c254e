//! DataFusion knows the keys, aggregates and windows of a query by their texts, and leaves casts out of those: `ts` and `ts::date`
//! would be one key, `sum(a / b)` and `sum(a::float / b)` one aggregate. In such a query casts are written so that they count.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    CastKind, Expr, GroupByExpr, Ident, ObjectName, OrderBy, Select, SelectItem, SetExpr, Value, VisitMut,
};
use sightline_syntax::inspect::call;
use sightline_syntax::type_names::sql_type;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::aggregate_placement::AGGREGATES;
use super::calls::plain_name;

/// Starts the name of the function that stands for a TRY_CAST. The [encoded](SqlType::encode) type follows.
pub const TRY_CAST_PREFIX: &str = "try_cast as ";

/// Replaces TRY_CAST by a call, because DataFusion's own knows neither our types nor their input formats.
pub(super) fn lower_try_cast(expr: &mut Expr) -> Result<()> {
    let Expr::Cast { kind: CastKind::TryCast | CastKind::SafeCast, expr: value, data_type, .. } = expr else {
        return Ok(());
    };
    let name = Ident::with_quote('"', format!("{TRY_CAST_PREFIX}{}", sql_type(data_type)?.encode()));
    let mut lowered = call("try_cast", vec![std::mem::replace(value.as_mut(), Expr::value(Value::Null))]);
    if let Expr::Function(function) = &mut lowered {
        function.name = ObjectName::from(vec![name]);
    }
    *expr = lowered;
    Ok(())
}

/// Rewrites the SELECTs of a query that need it, when all else is done to them.
pub(super) fn named(body: &mut SetExpr, order: &mut Option<OrderBy>) {
    match body {
        SetExpr::SetOperation { left, right, .. } => [left, right].into_iter().for_each(|side| named(side, &mut None)),
        SetExpr::Select(select) if is_needed(select, order) => {
            explicit(&mut select.distinct);
            explicit(&mut select.projection);
            explicit(&mut select.group_by);
            explicit(&mut select.having);
            explicit(order);
        }
        _ => {}
    }
}

fn is_needed(select: &Select, order: &Option<OrderBy>) -> bool {
    let GroupByExpr::Expressions(keys, _) = &select.group_by else { return false };
    let (keys, in_sets) = match &keys[..] {
        [Expr::GroupingSets(sets)] => (sets.iter().flatten().collect::<Vec<_>>(), true),
        keys => (keys.iter().collect(), false),
    };
    let mut all = keys.into_iter().map(|key| unnested(item_of(key, select).unwrap_or(key)).clone()).collect::<Vec<_>>();
    // The key of a set becomes a column beside the one that is cast; operators take a cast to numeric apart.
    let is_lost = |ty| in_sets || matches!(sql_type(ty), Ok(SqlType::Numeric(None)));
    if all.iter().any(|key| matches!(key, Expr::Cast { data_type, .. } if is_lost(data_type))) {
        return true;
    }
    // It would be called as its own column is, and ORDER BY would take it for an item of that name.
    if all.iter().any(|key| matches!(key, Expr::Subquery(_))) {
        return true;
    }
    let mut note = |expr: &Expr| {
        if matches!(expr, Expr::Function(f) if f.over.is_some() || AGGREGATES.contains(&plain_name(f))) {
            all.push(expr.clone());
        }
        ControlFlow::<()>::Continue(())
    };
    let _ = walk::expressions(&select.projection, &mut note);
    let _ = walk::expressions(&select.having, &mut note);
    let _ = walk::expressions(order, &mut note);
    let mut seen = HashMap::new();
    all.len() > 1 && all.iter().any(|expr| seen.insert(name(expr), expr).is_some_and(|other| other != expr))
}

/// The item of the select list that a key may stand for.
fn item_of<'a>(key: &Expr, select: &'a Select) -> Option<&'a Expr> {
    (1..).zip(&select.projection).find_map(|(n, item): (usize, _)| match (key, item) {
        (Expr::Value(v), SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }) => {
            matches!(&v.value, Value::Number(digits, _) if digits.parse() == Ok(n)).then_some(expr)
        }
        (Expr::Identifier(name), SelectItem::ExprWithAlias { expr, alias }) => {
            (fold(name) == fold(alias)).then_some(expr)
        }
        _ => None,
    })
}

fn unnested(expr: &Expr) -> &Expr {
    if let Expr::Nested(inner) = expr { unnested(inner) } else { expr }
}

/// No more of an expression than its name is sure to hold.
fn name(expr: &Expr) -> String {
    let mut bare = expr.clone();
    let _: ControlFlow<()> = walk::expressions_mut(&mut bare, |e| {
        match e {
            Expr::Cast { expr: inner, .. } | Expr::Nested(inner) => {
                *e = std::mem::replace(inner.as_mut(), Expr::value(Value::Null))
            }
            Expr::Identifier(column) => column.quote_style = None,
            Expr::CompoundIdentifier(parts) => {
                *e = Expr::Identifier(Ident::new(parts.last().map(fold).unwrap_or_default()))
            }
            Expr::Subquery(_) | Expr::Exists { .. } | Expr::InSubquery { .. } => *e = Expr::value(Value::Null),
            _ => {}
        }
        ControlFlow::Continue(())
    });
    bare.to_string().to_lowercase()
}

/// So is it with a subquery, whose text is no part of a name either.
fn explicit(part: &mut impl VisitMut) {
    let _: ControlFlow<()> = walk::expressions_mut(part, |expr| {
        let told = match expr {
            Expr::Cast { expr, data_type, .. } if !matches!(**expr, Expr::Value(_)) => {
                sql_type(data_type).map_or_else(|_| data_type.to_string(), |ty| ty.to_string())
            }
            Expr::Subquery(query) | Expr::Exists { subquery: query, .. } | Expr::InSubquery { subquery: query, .. } => {
                let mut hasher = DefaultHasher::new();
                query.hash(&mut hasher);
                hasher.finish().to_string()
            }
            _ => return ControlFlow::Continue(()),
        };
        let inner = std::mem::replace(expr, Expr::value(Value::Null));
        *expr = call("explicit", vec![inner, Expr::value(Value::SingleQuotedString(told))]);
        ControlFlow::Continue(())
    });
}
