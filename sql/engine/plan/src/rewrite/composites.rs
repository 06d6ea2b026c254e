//! Values of composite types (<https://www.postgresql.org/docs/15/rowtypes.html>): `ROW(1, 'x')::t` and `(v).a`,
//! in terms of calls that `datatype/composites.rs` knows.

use datafusion::sql::sqlparser::ast::{AccessExpr, BinaryOperator, CastKind, Expr, Value};
use sightline_context::user_types::cast_to;
use sightline_syntax::inspect::{call, values};
use sightline_syntax::type_names::sql_type;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::{CompositeType, SqlType};

use super::json_records;
use crate::datatype::composites::{FIELD_OF, ROW_OF};
use crate::datatype::json_populate::FROM_HSTORE;

/// The composite type that a type is; of a domain its base.
fn composite(ty: &SqlType) -> Option<&CompositeType> {
    match ty.base() {
        SqlType::Composite(c) => Some(c),
        _ => None,
    }
}

/// `ROW(a, b)::t` with its values cast to the fields of t; `(v).a` as a call.
///
/// # Errors
/// 42846 for another number of values.
pub(super) fn plain(expr: &Expr) -> Result<Option<Expr>> {
    match expr {
        Expr::Cast { expr: inner, data_type, kind: CastKind::Cast | CastKind::DoubleColon, .. } => {
            let Some(given) = values(inner) else { return Ok(None) };
            let Ok(ty) = sql_type(data_type) else { return Ok(None) };
            let Some(of) = composite(&ty) else { return Ok(None) };
            let made = row_of(of, given)?;
            // A domain checks what was made, and the cast tells others the type.
            Ok(Some(cast_to(made, &ty)))
        }
        Expr::CompoundFieldAccess { root, access_chain } => {
            Ok(field_access(root, access_chain).or_else(|| field_of_element(root, access_chain)))
        }
        Expr::Function(f) => json_records::record_call(f),
        Expr::BinaryOp { left, op, right } if is_replacement(op) => {
            plain(&call(FROM_HSTORE, vec![(**left).clone(), (**right).clone()]))
        }
        _ => Ok(None),
    }
}

/// Whether it is the operator of `row #= hstore`.
fn is_replacement(op: &BinaryOperator) -> bool {
    match op {
        BinaryOperator::Custom(name) => name == "#=",
        BinaryOperator::PGCustomBinaryOperator(parts) => parts.last().is_some_and(|name| name == "#="),
        _ => false,
    }
}

fn row_of(of: &CompositeType, given: Vec<Expr>) -> Result<Expr> {
    if given.len() != of.fields.len() {
        let much = if given.len() > of.fields.len() { "many" } else { "few" };
        return Err(Error::new(SqlState::new("42846"), format!("cannot cast type record to {}", of.id))
            .detail(format!("Input has too {much} columns.")));
    }
    let fields = given.into_iter().zip(&of.fields).map(|(value, (_, ty))| cast_to(value, ty)).collect();
    Ok(call(&format!("{ROW_OF}{}", of.id.oid), fields))
}

/// `(v).a.b`, where v is no name of a relation.
pub(super) fn field_access(root: &Expr, chain: &[AccessExpr]) -> Option<Expr> {
    if !matches!(root, Expr::Nested(_) | Expr::Function(_) | Expr::Cast { .. } | Expr::Subquery(_)) {
        return None;
    }
    let fields = chain.iter().map(|step| match step {
        AccessExpr::Dot(Expr::Identifier(name)) => Some(fold(name)),
        _ => None,
    });
    let fields = fields.collect::<Option<Vec<_>>>()?;
    Some(fields.into_iter().fold(root.clone(), |of, name| field_of(of, &name)))
}

/// `a[1].b`, and whatever follows it.
fn field_of_element(root: &Expr, chain: &[AccessExpr]) -> Option<Expr> {
    let at = chain.windows(2).rposition(|pair| matches!(pair, [AccessExpr::Subscript(_), AccessExpr::Dot(_)]))?;
    let (before, behind) = chain.split_at(at + 1);
    let access =
        |root, chain: &[AccessExpr]| Expr::CompoundFieldAccess { root: Box::new(root), access_chain: chain.to_vec() };
    let element = Expr::Nested(Box::new(access(root.clone(), before)));
    field_access(&element, behind).or_else(|| Some(access(element, behind)))
}

pub(super) fn field_of(of: Expr, name: &str) -> Expr {
    call(FIELD_OF, vec![of, text(name)])
}

fn text(text: &str) -> Expr {
    Expr::value(Value::SingleQuotedString(text.to_string()))
}
