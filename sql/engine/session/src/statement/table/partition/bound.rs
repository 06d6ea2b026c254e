//! Evaluates `FOR VALUES …`, and checks it against the other partitions.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use sightline_context::error::from_datafusion;
use sightline_context::partition::{Bound, Limit, Strategy};
use sightline_context::query::QueryContext;
use sightline_plan::{evaluate, unassignable};
use sightline_syntax::parser::partition::BoundClause;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::{Error, Result, SqlState};

use super::invalid_definition;
use crate::exec::write::route::Level;

/// The bound of a new partition.
///
/// # Errors
/// 42P16 for a clause that does not fit the key, 42804 for a value that does not; 42P17 for an empty range or an overlap.
pub(super) fn define_bound(ctx: &Arc<QueryContext>, level: &Level, name: &str, clause: &BoundClause) -> Result<Bound> {
    let bound = match (clause, level.key.strategy) {
        (BoundClause::Default, Strategy::Hash) => {
            return Err(invalid_definition("a hash-partitioned table may not have a default partition"));
        }
        (BoundClause::Default, _) => Bound::Default,
        (BoundClause::Range { from, to }, Strategy::Range) => {
            let (from, to) = (define_limits(ctx, level, "FROM", from)?, define_limits(ctx, level, "TO", to)?);
            if level.encode_limits(&from)? >= level.encode_limits(&to)? {
                return Err(refuse_bound(format!("empty range bound specified for partition \"{name}\""))
                    .detail("The lower bound must be less than the upper bound."));
            }
            Bound::Range { from, to }
        }
        (BoundClause::List(listed), Strategy::List) => {
            let mut seen = std::collections::HashSet::new();
            let mut values = listed.iter().map(|expr| define_value(ctx, level, 0, expr)).collect::<Result<Vec<_>>>()?;
            values.retain(|value| seen.insert(value.clone()));
            Bound::List(values)
        }
        (BoundClause::Hash { modulus, remainder }, Strategy::Hash) => define_remainder(level, *modulus, *remainder)?,
        (_, strategy) => {
            return Err(invalid_definition(format!("invalid bound specification for a {} partition", strategy.name())));
        }
    };
    let Some(other) = level.find_overlap(&bound)? else { return Ok(bound) };
    let verb = if bound == Bound::Default { "conflicts with existing default" } else { "would overlap" };
    Err(refuse_bound(format!("partition \"{name}\" {verb} partition \"{}\"", other.table.name)))
}

fn refuse_bound(message: impl Into<String>) -> Error {
    Error::new(SqlState::new("42P17"), message)
}

fn define_remainder(level: &Level, modulus: u64, remainder: u64) -> Result<Bound> {
    let Some(modulus) = i32::try_from(modulus).ok().filter(|modulus| *modulus > 0).map(i32::unsigned_abs) else {
        return Err(invalid_definition("modulus for hash partition must be an integer value greater than zero"));
    };
    let Some(remainder) = u32::try_from(remainder).ok().filter(|remainder| *remainder < modulus) else {
        return Err(invalid_definition("remainder for hash partition must be less than modulus"));
    };
    for partition in &level.partitions {
        if let Bound::Hash { modulus: other, .. } = partition.bound
            && !modulus.max(other).is_multiple_of(modulus.min(other))
        {
            let relation = if modulus < other { "is not a factor of" } else { "is not divisible by" };
            let name = &partition.table.name;
            return Err(refuse_bound("every hash partition modulus must be a factor of the next larger modulus")
                .detail(format!(
                    "The new modulus {modulus} {relation} {other}, the modulus of existing partition \"{name}\"."
                )));
        }
    }
    Ok(Bound::Hash { modulus, remainder })
}

fn define_limits(ctx: &Arc<QueryContext>, level: &Level, clause: &str, exprs: &[ast::Expr]) -> Result<Vec<Limit>> {
    if exprs.len() != level.types.len() {
        return Err(invalid_definition(format!("{clause} must specify exactly one value per partitioning column")));
    }
    let mut limits = Vec::with_capacity(exprs.len());
    for (n, expr) in exprs.iter().enumerate() {
        let limit = match expr {
            ast::Expr::Identifier(word) if fold(word) == "minvalue" => Limit::Min,
            ast::Expr::Identifier(word) if fold(word) == "maxvalue" => Limit::Max,
            _ => match define_value(ctx, level, n, expr)? {
                Some(text) => Limit::Value(text),
                None => return Err(refuse_bound("cannot specify NULL in range bound")),
            },
        };
        if let Some(last @ (Limit::Min | Limit::Max)) = limits.last()
            && *last != limit
        {
            let word = if *last == Limit::Min { "MINVALUE" } else { "MAXVALUE" };
            let text = format!("every bound following {word} must also be {word}");
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
        }
        limits.push(limit);
    }
    Ok(limits)
}

/// A value for the part of the key at this position, in a text form that no setting changes.
fn define_value(ctx: &Arc<QueryContext>, level: &Level, position: usize, expr: &ast::Expr) -> Result<Option<String>> {
    let find_column = |expr: &ast::Expr| match expr {
        ast::Expr::Identifier(_) | ast::Expr::CompoundIdentifier(_) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    };
    if walk::operands(expr, find_column).is_break() {
        return Err(Error::unsupported("cannot use column reference in partition bound expression"));
    }
    let ty = level.types[position].base();
    if unassignable(ctx, expr, ty)?.is_some() {
        let key = sightline_system::partition::describe_parts(&level.table, &level.key.parts[position..=position]);
        let text = format!("specified value cannot be cast to type {ty} for column \"{key}\"");
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
    }
    let value = evaluate(ctx, expr, ty)?.to_array().map_err(from_datafusion)?;
    let (cells, mut text) = (Cells::new(&value, ty)?, Vec::new());
    if cells.is_null(0) {
        return Ok(None);
    }
    cells.write_text(0, &Style::default(), &mut text);
    Ok(Some(String::from_utf8_lossy(&text).into_owned()))
}
