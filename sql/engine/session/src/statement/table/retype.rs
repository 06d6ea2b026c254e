//! `ALTER COLUMN … TYPE` (<https://www.postgresql.org/docs/15/sql-altertable.html>).
//!
//! Where every stored value is one of the new type as it is, only the definition changes: readers cast old parts. All else
//! writes the rows anew ([`rewrite`](crate::statement::table::rewrite)).

use std::sync::Arc;

use datafusion::common::DFSchema;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::{Expr, ExprSchemable};
use datafusion::sql::sqlparser::ast;
use sightline_context::collation::choose_collation;
use sightline_context::error::from_datafusion;
use sightline_context::partition::is_partitioned;
use sightline_context::query::QueryContext;
use sightline_passes::walk::WalkNested;
use sightline_plan::{assignable, plan_expr, plan_query};
use sightline_storage::catalog::{IndexKey, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::alter::partitions_by;
use super::create::{column_type, default_text, placed};
use super::generated;
use super::rewrite::Rewrite;
use crate::statement::sequence;

/// PostgreSQL's type of numerics of old, whose zeros were never shown (`storage::numeric`).
const NUMERIC_ONCE: (u16, i16) = (38, 10);

/// Gives the column at a position another type. `old` is the table as the statement found it.
///
/// # Errors
/// 42804 if the old values cannot be cast, 42704, 42611, 0A000 if something else is made of the column.
pub(super) fn retype(
    ctx: &Arc<QueryContext>,
    (old, table): (&TableDef, &mut TableDef),
    at: usize,
    (data_type, using): (&ast::DataType, Option<&ast::Expr>),
    rewrite: &mut Rewrite,
    widened: &mut Vec<Op>,
) -> Result<()> {
    let column = table.columns[at].clone();
    let name = column.name.as_str();
    let new = column_type(ctx, data_type)?;
    if using.is_some() && column.generated.is_some() {
        let text = "cannot specify USING when altering type of generated column";
        let detail = format!("Column \"{name}\" is a generated column.");
        return Err(Error::new(SqlState::new("42611"), text).detail(detail));
    }
    if rewrite.retyped.iter().any(|(id, _)| *id == column.id) {
        return Err(Error::unsupported(format!("cannot alter type of column \"{name}\" twice")));
    }
    castable(ctx, old, (name, &column.ty, &new), using)?;
    if let Some(other) = generated::depending(table, name)?.first() {
        let text = "cannot alter type of a column used by a generated column";
        let detail = format!("Column \"{name}\" is used by generated column \"{}\".", other.name);
        return Err(Error::unsupported(text).detail(detail));
    }
    if let Some(view) = reading_view(ctx, old, name)? {
        let detail = format!("rule _RETURN on view {view} depends on column \"{name}\"");
        return Err(Error::unsupported("cannot alter type of a column used by a view or rule").detail(detail));
    }
    if let Some(identity) = column.identity.filter(|_| column.ty != new) {
        widened.extend(sequence::widened(ctx, identity.sequence, &new));
    }
    if let Some(text) = &column.default {
        let mismatch = || {
            let text = format!("default for column \"{name}\" cannot be cast automatically to type {new}");
            Error::new(SqlState::DATATYPE_MISMATCH, text)
        };
        let default = parser::parse_expr(text)?;
        // A bare string was read as the old type.
        if matches!(&default, ast::Expr::Value(v) if v.value.clone().into_string().is_some())
            && !assignable(&column.ty, &new)
        {
            return Err(mismatch());
        }
        default_text(ctx, &default, &new, name).map_err(|e| match e.code() {
            SqlState::DATATYPE_MISMATCH => mismatch(),
            _ => e,
        })?;
    }
    rewrite.wanted |= using.is_some() || !widens(&column.ty, &new) || partitions_by(table, column.id);
    rewrite.retyped.push((column.id, using.cloned()));
    table.columns[at].collation = choose_collation(ctx, &[], &new)?;
    table.columns[at].ty = new;
    Ok(())
}

/// The COLLATE clause of a column that has got its new type.
///
/// # Errors
/// 42704, 42804.
pub(super) fn set_collation(
    ctx: &QueryContext,
    table: &mut TableDef,
    name: &str,
    collation: &ast::ObjectName,
) -> Result<()> {
    if let Some(column) = table.columns.iter_mut().find(|column| column.name == name) {
        column.collation = choose_collation(ctx, std::slice::from_ref(collation), &column.ty)?;
    }
    Ok(())
}

/// Whether a column has another collation, under which the rows may violate a condition of the table or of a partition.
pub(super) fn reorders_constraints(ctx: &QueryContext, old: &TableDef, table: &TableDef) -> bool {
    let has_conditions = !table.checks.is_empty()
        || table.unique_indexes().any(|index| index.predicate.is_some() || index.key_columns().is_none())
        || is_partitioned(&ctx.snapshot.catalog, table.id);
    has_conditions
        && old.columns.iter().any(|was| table.column_by_id(was.id).is_some_and(|now| now.collation != was.collation))
}

/// Refuses what needs a cast that nobody wrote.
fn castable(
    ctx: &Arc<QueryContext>,
    old: &TableDef,
    (name, from, to): (&str, &SqlType, &SqlType),
    using: Option<&ast::Expr>,
) -> Result<()> {
    let Some(using) = using else {
        if assignable(from, to) {
            return Ok(());
        }
        let text = format!("column \"{name}\" cannot be cast automatically to type {to}");
        let shown = quote_ident(name);
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, text)
            .hint(format!("You might need to specify \"USING {shown}::{to}\".")));
    };
    let schema = DFSchema::try_from(old.arrow_schema().as_ref().clone()).map_err(from_datafusion)?;
    let planned = plan_expr(ctx, &super::routines::qualify_routines(ctx, using, Some(old))?, &schema);
    let planned = planned.map_err(|e| placed(e, "transform expression", "transform expressions"))?;
    let from = match &planned {
        Expr::Literal(value, _) if value.is_null() || value.data_type().is_string() => SqlType::Unknown,
        _ => SqlType::of_field(&planned.to_field(&schema).map_err(from_datafusion)?.1),
    };
    if assignable(&from, to) {
        return Ok(());
    }
    let text = format!("result of USING clause for column \"{name}\" cannot be cast automatically to type {to}");
    Err(Error::new(SqlState::DATATYPE_MISMATCH, text).hint("You might need to add an explicit cast."))
}

/// A view that reads a column of the table by itself.
fn reading_view(ctx: &Arc<QueryContext>, table: &TableDef, column: &str) -> Result<Option<String>> {
    for view in ctx.snapshot.catalog.views.values().filter(|v| v.depends_on.contains(&table.id.0)) {
        let of_view = Arc::new(ctx.of_view(view)?);
        let planned = plan_query(&of_view, &parser::query(&view.query)?, &[])?;
        let mut reads = false;
        let looked = planned.plan.apply_nested(|node| {
            node.apply_expressions(|expr| {
                reads |= expr.column_refs().iter().any(|c| c.name == column);
                Ok(TreeNodeRecursion::Continue)
            })
        });
        looked.map_err(from_datafusion)?;
        if reads {
            return Ok(Some(view.name.clone()));
        }
    }
    Ok(None)
}

/// True if every stored value of `old` is one of `new` as it is.
fn widens(old: &SqlType, new: &SqlType) -> bool {
    use sightline_types::sql_type::SqlType as T;
    match (old, new) {
        _ if old == new => true,
        (T::SmallInt, T::Integer | T::BigInt) | (T::Integer, T::BigInt) | (T::Real, T::Double) => true,
        (T::Varchar(Some(old)), T::Varchar(Some(new))) => new >= old,
        (T::Varchar(_) | T::Text, T::Varchar(None) | T::Text) => true,
        (T::Numeric(Some((old, scale))), T::Numeric(Some((new, new_scale)))) => new >= old && scale == new_scale,
        (T::Numeric(Some(old)), T::Numeric(None)) => *old != NUMERIC_ONCE,
        _ => false,
    }
}

/// Expressions of indexes hang on the types of their columns: each is looked at again.
///
/// # Errors
/// Those of an expression that no longer plans.
pub(super) fn index_types(ctx: &Arc<QueryContext>, table: &mut TableDef) -> Result<()> {
    let schema = DFSchema::try_from(table.arrow_schema().as_ref().clone()).map_err(from_datafusion)?;
    let planned = |sql: &str| plan_expr(ctx, &parser::parse_expr(sql)?, &schema);
    for index in &mut table.indexes {
        for column in &mut index.columns {
            if let IndexKey::Expression { sql, ty, .. } = &mut column.key {
                *ty = SqlType::of_field(&planned(sql)?.to_field(&schema).map_err(from_datafusion)?.1);
            }
        }
        index.predicate.as_deref().map(planned).transpose()?;
    }
    Ok(())
}
