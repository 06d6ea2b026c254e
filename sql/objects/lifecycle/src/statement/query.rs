//! Checks the query of an object as its owner will run it, and against its trigger.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_context::dependencies::relations_of;
use sightline_context::external::find_external;
use sightline_context::object::{Object, as_owner, endpoint};
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_plan::{has_time, plan_query};
use sightline_session::statement::names::last;
use sightline_session::statement::plpgsql;
use sightline_storage::catalog::{ObjectDef, TenantCatalog, Trigger};
use sightline_syntax::parser::{self, Body};
use sightline_syntax::walk;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{TableId, ViewId};
use sqlparser::ast::{Expr, Function, FunctionArguments, Query};

use crate::kind::find_handler;

/// Lets the kind plan its queries, and then checks what they read. Returns the columns of the main query.
pub(super) fn check_query(ctx: &QueryContext, object: &mut Object) -> Result<Arc<[Column]>> {
    let columns = find_handler(object.def.kind).check_query(ctx, object)?;
    let (catalog, def) = (&ctx.snapshot.catalog, &object.def);
    let schema =
        |oid| catalog.table(TableId(oid)).map(|t| t.schema).or_else(|| catalog.view(ViewId(oid)).map(|v| v.schema));
    if def.depends_on().filter_map(|oid| catalog.schema(schema(oid)?)).any(|schema| is_temporary(&schema.name)) {
        return Err(Error::unsupported(format!("{}s must not use temporary tables or views", def.kind.noun())));
    }
    check_watched_tables(catalog, def)?;
    Ok(columns)
}

/// Refuses an ON CHANGE that would never fire, or would miss changes.
fn check_watched_tables(catalog: &TenantCatalog, def: &ObjectDef) -> Result<()> {
    let Trigger::Change { every, .. } = &def.trigger else { return Ok(()) };
    let watched = catalog.watched_by(def);
    if let Some(table) = find_external(catalog, watched.iter().map(|id| id.0)).filter(|_| every.is_none()) {
        let message = format!("ON CHANGE does not see the changes of {} \"{}\"", table.kind.noun(), table.name);
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
            .hint("Use EVERY, or load the rows into a table with a pipeline or subscription."));
    }
    if !def.is_follower() && watched.iter().all(|id| catalog.table(*id).is_none()) {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "ON CHANGE has no table to watch")
            .hint("Name one with ON CHANGE OF, or use EVERY."));
    }
    Ok(())
}

/// [`plan_stored_query`] for the query in the object's clauses, if it has one.
pub fn plan_own_query(ctx: &QueryContext, object: &mut Object) -> Result<Arc<[Column]>> {
    match object.query(&ctx.snapshot.catalog)? {
        Some(text) => plan_stored_query(ctx, object, &text),
        None => Ok(Arc::default()),
    }
}

/// Plans a query as the object's owner, sets `def.reads`, and returns the columns.
///
/// # Errors
/// Those of planning; 0A000 for what a stored query cannot do; 42P17 if it reads the clock and only changes trigger it.
pub fn plan_stored_query(ctx: &QueryContext, object: &mut Object, text: &str) -> Result<Arc<[Column]>> {
    let noun = object.def.kind.noun();
    let inside = |e| plpgsql::inside(e, &format!("query of {noun} {}", object.def.name));
    let (owner, statement) = (as_owner(ctx, &object.def)?, parser::parse(text).map_err(inside)?.remove(0));
    let query = match &statement.body {
        Body::Query(query) if query.locks.is_empty() => query,
        _ => return Err(Error::unsupported(format!("the query of the {noun} must only read"))),
    };
    sightline_plan::check_fixed_columns(query)?;
    let planned = sightline_analysis::check_query(&owner, &statement, query, &[])
        .and_then(|_| plan_query(&owner, query, &[]))
        .map_err(inside)?;
    if !planned.parameters.is_empty() {
        return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
    }
    Arc::make_mut(&mut object.def).reads = relations_of(&owner, query);
    endpoint::check_stored_reads(&ctx.snapshot.catalog, &object.def.reads)?;
    if matches!(object.def.trigger, Trigger::Change { every: None, .. })
        && !object.def.is_follower()
        && depends_on_time(ctx, query, &object.def.reads)?
        && !find_handler(object.def.kind).add_timer(object)
    {
        let name = &object.def.name;
        let message = format!("the query of {noun} \"{name}\" changes with time, and ON CHANGE would not see that");
        return Err(
            Error::new(SqlState::INVALID_OBJECT_DEFINITION, message).hint("Add AND EVERY '1 hour' after ON CHANGE.")
        );
    }
    Ok(planned.columns)
}

/// Names that parameters cannot use, because callers pass them alongside the parameters.
#[derive(Clone, Copy)]
pub struct ReservedNames {
    pub contains: fn(&str) -> bool,
    /// The noun for such a name in errors.
    pub noun: &'static str,
}

/// The names reserved in an endpoint's URL.
pub const REQUEST_OPTIONS: ReservedNames =
    ReservedNames { contains: |name| endpoint::RESERVED_NAMES.contains(&name), noun: "an option of requests" };

/// Refuses ambiguous names of parameters: in `WHERE region = region` both would be the parameter. It needs `def.reads`.
///
/// # Errors
/// 42P08.
pub fn check_parameters(ctx: &QueryContext, object: &Object, reserved: ReservedNames) -> Result<()> {
    let (catalog, parameters) = (&ctx.snapshot.catalog, object.parameters());
    for (n, name) in parameters.iter().map(|parameter| &parameter.name).enumerate() {
        let has = |oid: &u32| {
            catalog.table(TableId(*oid)).is_some_and(|table| table.column(name).is_some())
                || catalog.view(ViewId(*oid)).is_some_and(|view| view.columns.iter().any(|(column, _)| column == name))
        };
        let others = [
            (parameters[..n].iter().any(|other| other.name == *name), "another parameter"),
            ((reserved.contains)(name), reserved.noun),
            (object.def.reads.iter().any(has), &format!("a column that the {} could read", object.def.kind.noun())),
        ];
        if let Some((_, other)) = others.into_iter().find(|(clashes, _)| *clashes) {
            let text = format!("parameter \"{name}\" has the same name as {other}");
            return Err(Error::new(SqlState::new("42P08"), text).hint(format!("Call it p_{name}.")));
        }
    }
    Ok(())
}

/// Whether a query, or a view that it reads, depends on the current time.
fn depends_on_time(ctx: &QueryContext, query: &Query, reads: &[u32]) -> Result<bool> {
    let clock = |expr: &Expr| {
        if matches!(expr, Expr::Function(call) if reads_clock(call)) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    };
    for view in reads.iter().filter_map(|oid| ctx.snapshot.catalog.view(ViewId(*oid))) {
        if depends_on_time(ctx, &parser::query(&view.query)?, &view.depends_on)? {
            return Ok(true);
        }
    }
    Ok(has_time(query) || walk::expressions(query, clock).is_break())
}

/// Whether the result of a call depends on the current time.
pub fn reads_clock(call: &Function) -> bool {
    const CLOCKS: [&str; 10] = [
        "now",
        "current_date",
        "current_time",
        "current_timestamp",
        "localtime",
        "localtimestamp",
        "clock_timestamp",
        "statement_timestamp",
        "transaction_timestamp",
        "scheduled_at",
    ];
    let name = last(&call.name);
    CLOCKS.contains(&name.as_str())
        || name == "age" && matches!(&call.args, FunctionArguments::List(list) if list.args.len() == 1)
}
