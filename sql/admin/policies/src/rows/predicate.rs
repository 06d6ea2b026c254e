//! Checks the expression of a policy, and brings it into its stored form.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_analysis::check_query;
use sightline_context::catalog::objects;
use sightline_context::catalog::qualified::replaced;
use sightline_context::dependencies::{named_relations, relations_of};
use sightline_context::protect::policy::Predicate;
use sightline_context::query::QueryContext;
use sightline_context::resolve::resolve_read;
use sightline_plan::plan_query;
use sightline_plan::protect::check::check_predicate;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::walk;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_qualified;
use sqlparser::ast::Expr;

const SELECT: &str = "SELECT ";

/// # Errors
/// Those of a WHERE clause, in PostgreSQL's words for a policy.
pub(super) fn build_predicate(ctx: &QueryContext, table: &TableDef, expr: &Expr) -> Result<Predicate> {
    check_schemas(ctx, expr)?;
    let columns = table.columns.iter().map(|column| (column.name.clone(), column.ty.clone())).collect::<Vec<_>>();
    let shared = Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None));
    let (expr, routines) = sightline_analysis::routine::qualify_calls(&shared, expr, (&table.name, &columns))?;
    let text = format!("{SELECT}{expr}");
    let query = parser::query(&text)?;
    let qualify = |(span, oid)| {
        let relation = objects::relation(ctx, oid)?;
        let schema = objects::schema_name(ctx, relation.schema().0)?;
        Some((span, quote_qualified(schema, relation.name())))
    };
    let qualified = replaced(&text, named_relations(ctx, &query).into_iter().filter_map(qualify).collect());
    let sql = qualified[SELECT.len()..].to_owned();
    let (called, mut reads) = (routines.iter().map(|routine| routine.id), relations_of(ctx, &query));
    reads.extend(called.filter(|oid| !reads.contains(oid)).collect::<Vec<_>>());
    let predicate = Predicate { sql, search_path: ctx.search_path(), reads };
    check_plan(ctx, table, &predicate).map_err(reword)?;
    Ok(predicate)
}

/// The privileges on relations are the readers', but the author must be allowed to look their names up.
fn check_schemas(ctx: &QueryContext, expr: &Expr) -> Result<()> {
    let refused = walk::relations(expr, |name| match resolve_read(ctx, name) {
        Err(e) if e.code() == SqlState::INSUFFICIENT_PRIVILEGE => ControlFlow::Break(e),
        _ => ControlFlow::Continue(()),
    });
    refused.break_value().map_or(Ok(()), Err)
}

fn check_plan(ctx: &QueryContext, table: &TableDef, predicate: &Predicate) -> Result<()> {
    let view = predicate.to_view(&ctx.snapshot.catalog, table);
    let mut unchecked = ctx.of_view(&view)?;
    unchecked.identity.read_files = ctx.identity.read_files;
    let (unchecked, statements) = (Arc::new(unchecked), parser::parse(&view.query)?);
    let [statement] = statements.as_slice() else { return Err(Error::internal("a policy is not one expression")) };
    let Body::Query(query) = &statement.body else { return Err(Error::internal("a policy is not one expression")) };
    check_query(&unchecked, statement, query, &[])?;
    if !plan_query(&unchecked, query, &[])?.parameters.is_empty() {
        return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
    }
    check_predicate(&unchecked, table, predicate)
}

/// Also drops the position, which is one in the checked query.
fn reword(error: Error) -> Error {
    let message = error.message().replace("argument of WHERE", "argument of POLICY");
    let reworded = Error::new(error.code(), message.replace("allowed in WHERE", "allowed in policy expressions"));
    error.get_hint().into_iter().fold(reworded, Error::hint)
}
