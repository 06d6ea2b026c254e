//! The collations that parameters and the results of functions take from their declared types. A plan knows only base types.

use std::ops::ControlFlow;

use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder};
use sightline_context::collation::mentions::build_implicit_name;
use sightline_context::collation::{find_type_collation, list_view_collations};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::routine::{BoundCall, Routine};
use sightline_storage::catalog::TenantCatalog;
use sightline_syntax::walk;
use sightline_types::error::Result;
use sightline_types::ids::{TableId, ViewId};
use sightline_types::sql_type::{SqlType, TypeName};
use sqlparser::ast;

use super::{Collations, marker};
use crate::datatype::domains;

/// Gives each parameter of a domain the collation of that domain.
pub(crate) fn mark_parameters(catalog: &TenantCatalog, query: &mut ast::Query, declared: &[Option<SqlType>]) {
    let find = |position: usize| find_type_collation(catalog, declared.get(position)?.as_ref()?);
    if (0..declared.len()).find_map(find).is_none() {
        return;
    }
    let _: ControlFlow<()> = walk::expressions_mut(query, |expr| {
        if let ast::Expr::Value(value) = expr
            && let ast::Value::Placeholder(name) = &value.value
            && let Ok(number) = name.trim_start_matches('$').parse::<usize>()
            && let Some(oid) = number.checked_sub(1).and_then(find)
        {
            *expr = ast::Expr::Collate { expr: Box::new(expr.clone()), collation: build_implicit_name(oid) };
        }
        ControlFlow::Continue(())
    });
}

/// The collation of the domain that the function of this name returns.
pub(crate) fn find_result_collation(ctx: &QueryContext, function: &str) -> Option<u32> {
    let Some(call) = BoundCall::decode(function) else { return domains::find_collation(ctx, function) };
    let routine = Routine::get(&ctx.snapshot.catalog, call.oid).ok()?;
    find_type_collation(&ctx.snapshot.catalog, &call.types.resolve_result(ctx, &routine).ok()?)
}

/// The collations of the columns of a function in FROM.
pub(crate) fn list_result_collations(ctx: &QueryContext, routine: &Routine, call: &BoundCall) -> Result<Collations> {
    let catalog = &ctx.snapshot.catalog;
    let columns = call.types.list_columns(ctx, routine, &routine.name)?;
    Ok(match TypeName::relation_of_rows(call.types.resolve_result(ctx, routine)?.base().oid()) {
        Some((id, false)) if let Some(table) = catalog.table(TableId(id)) => {
            columns.iter().map(|(name, _)| table.column(name)?.collation).collect()
        }
        Some((id, false)) if let Some(view) = catalog.view(ViewId(id)) => list_view_collations(catalog, view),
        _ => columns.iter().map(|(_, ty)| find_type_collation(catalog, ty)).collect(),
    })
}

/// Gives the first columns of a function in FROM these collations. Its alias names them afterwards.
pub(crate) fn mark_columns(plan: LogicalPlan, collations: &[Option<u32>]) -> Result<LogicalPlan> {
    let columns = plan.schema().columns().into_iter().map(Expr::Column).enumerate();
    let marked = columns.map(|(position, column)| match collations.get(position) {
        Some(Some(oid)) => marker::mark_implicit(column, *oid).alias(format!("\u{1}collated {position}")),
        _ => column,
    });
    LogicalPlanBuilder::from(plan).project(marked).and_then(LogicalPlanBuilder::build).map_err(from_datafusion)
}
