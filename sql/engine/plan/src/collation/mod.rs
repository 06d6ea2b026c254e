//! Collations (<https://www.postgresql.org/docs/15/collation.html>).
//!
//! 1. The rewrite of the syntax tree turns COLLATE into a call of a [`marker`].
//! 2. One pass derives the collation of each column ([`nodes`]) and value ([`exprs`]), removes the markers, and gives whatever
//!    orders text the sort [`keys`] instead. All later steps compare bytes, and a key is not a column, so nothing prunes by it.
//! 3. The finished plan gets a [`seal`] with the collations of its columns. A query that reads it as a view does not enter it again.
//!
//! The pass runs only if the planner has met a collation, which [`Usage`] records.

pub(crate) mod declared;
mod derivation;
mod exprs;
mod keys;
pub(crate) mod marker;
mod nodes;
pub(crate) mod seal;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::logical_expr::{Expr, LogicalPlan};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;

use self::derivation::Derivation;
pub(crate) use self::keys::project_sort_keys;

/// The collation of each column of a plan, as `Column::collation` has it.
pub(crate) type Collations = Vec<Option<u32>>;

/// Whether a query, or a view that it reads, involves a collation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage(Arc<AtomicBool>);

impl Usage {
    pub(crate) fn record(&self, is_used: bool) {
        self.0.fetch_or(is_used, Ordering::Relaxed);
    }

    pub(crate) fn is_used(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// The columns that an expression can read.
#[derive(Clone)]
struct Inputs {
    schema: DFSchemaRef,
    columns: Vec<Derivation>,
}

struct Lowering<'a> {
    ctx: &'a QueryContext,
    search_path: &'a [String],
    /// Those of the enclosing queries, the innermost last.
    outer: Vec<Inputs>,
    /// The enclosing recursive queries, with the columns of their first terms.
    recursions: Vec<(String, Vec<Derivation>)>,
}

impl<'a> Lowering<'a> {
    fn new(ctx: &'a QueryContext, search_path: &'a [String]) -> Lowering<'a> {
        Lowering { ctx, search_path, outer: Vec::new(), recursions: Vec::new() }
    }
}

/// # Errors
/// 42P21 and 42P22 where collations conflict; 42804 for COLLATE on a type without collations.
pub(crate) fn apply_collations(
    ctx: &QueryContext,
    search_path: &[String],
    plan: LogicalPlan,
) -> Result<(LogicalPlan, Collations)> {
    let (plan, columns) = Lowering::new(ctx, search_path).lower_plan(plan)?;
    Ok((plan, columns.into_iter().map(Derivation::to_column).collect()))
}

/// As [`apply_collations`], for one expression. `collations` are those of the first columns of `schema`.
pub(crate) fn apply_collations_in(
    ctx: &QueryContext,
    expr: Expr,
    schema: &DFSchema,
    collations: &[Option<u32>],
) -> Result<(Expr, Option<u32>)> {
    let columns = collations.iter().copied().map(Derivation::from_column).collect();
    let (expr, derived) =
        Lowering::new(ctx, &[]).lower_expr(expr, &Inputs { schema: Arc::new(schema.clone()), columns })?;
    Ok((expr, derived.to_column()))
}

/// The collations of those fields that are columns of a table.
pub(crate) fn list_table_collations(table: &TableDef, schema: &DFSchema) -> Collations {
    schema.fields().iter().map(|field| table.column(field.name())?.collation).collect()
}
