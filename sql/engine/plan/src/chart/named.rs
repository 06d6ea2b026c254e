//! `chart('name', region => 'east')`: a chart of CREATE CHART. As a view it reads with the rights of its owner, for who has SELECT
//! on it. So the caller may give values to its parameters and say how it is to look, but nothing that could name a column.
//!
//! DataFusion's planner tells those who know the catalog nothing but the name of a relation: the call is written into that name.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::common::DFSchema;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::split_name;
use sightline_context::chart_call::{self, Call, Source};
use sightline_context::identity::Identity;
pub(crate) use sightline_context::object::chart::as_view;
use sightline_context::object::chart::cast_argument;
use sightline_context::object::{Object, find_in};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ObjectDef, ViewDef};
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{Expr, Query, TableFactor, Value};

use crate::{NameScope, Planned, finish_plan, interrupt, plan_expr, plan_stored};

/// What the name of such a relation begins with.
pub(crate) const MARK: &str = "\u{1}chart ";
/// The argument that names a dashboard by which the caller may see the chart, and whose column filters it may then pass.
pub const DASHBOARD: &str = "dashboard";

/// Makes a call ready to be planned: its parameters get types. Answers the OID of the chart that it names, if it does.
///
/// # Errors
/// 42883, 42704.
pub fn prepare(ctx: &QueryContext, path: &[String], factor: &mut TableFactor) -> Result<Option<u32>> {
    let Some(mut call) = Call::of(factor)? else { return Ok(None) };
    let chart = match &call.source {
        Source::Name(name) if !name.starts_with(MARK) => {
            Some(Object::load(&find(ctx, path, ObjectKind::Chart, name)?)?)
        }
        Source::Name(_) | Source::Query(_) => None,
    };
    for (name, value) in &mut call.arguments {
        if matches!(value, Expr::Value(value) if matches!(value.value, Value::Placeholder(_))) {
            let parameter = chart.iter().flat_map(Object::parameters).find(|parameter| parameter.name == *name);
            *value = cast_argument(value.clone(), parameter.map_or("text", |parameter| &parameter.ty))?;
        }
    }
    if chart.is_some() {
        let mut printed = call.clone().selected("*")?;
        // sqlparser prints a plain literal that has a quote behind a backslash as one that ends there.
        let _: ControlFlow<()> = walk::expressions_mut(&mut printed, |expr| {
            chart_call::string(expr).into_iter().for_each(|text| *expr = chart_call::text(&text));
            ControlFlow::Continue(())
        });
        call.source = Source::Name(format!("{MARK}{printed}"));
    }
    *factor = match factor {
        TableFactor::Function { lateral: true, .. } => TableFactor::Derived {
            lateral: true,
            alias: Some(call.alias.clone()),
            subquery: Box::new(call.selected("*")?),
            sample: None,
        },
        _ => call.factor(),
    };
    Ok(chart.map(|chart| chart.def.id.0))
}

/// The view that a call stands for, its query, and the dashboard if that publishes it as the dashboard's owner sees it.
/// Anybody can write such a name: all is checked here.
///
/// # Errors
/// 42704, 42501, 22023.
pub(crate) fn view(
    ctx: &Arc<QueryContext>,
    path: &[String],
    reader: &Identity,
    call: &str,
) -> Result<(ViewDef, Query, Option<ViewDef>)> {
    let Some(Call { source: Source::Name(name), mut arguments, lines, alias: _ }) =
        Call::alone_in(&parser::query(call)?)?
    else {
        return Err(chart_call::usage("chart"));
    };
    let def = find(ctx, path, ObjectKind::Chart, &name)?;
    let by =
        arguments.extract_if(.., |(name, _)| name == DASHBOARD).last().and_then(|(_, name)| chart_call::string(&name));
    let by = by.map(|name| find(ctx, path, ObjectKind::Dashboard, &name)).transpose()?;
    let by = by.filter(|by| by.named.contains(&def.id.0));
    match &by {
        Some(by) => authorize(reader, Action::UseObject(by))
            .and(authorize(&ctx.identity_of(by.owner)?, Action::UseObject(&def))),
        None => authorize(reader, Action::UseObject(&def)),
    }?;
    for (_, value) in arguments.iter().filter(|(_, value)| chart_call::constant(value).is_none()) {
        sightline_context::routine::refuse_calls(ctx, value)?;
        plan_expr(ctx, value, &DFSchema::empty())?;
    }
    let (chart, by) = (Object::load(&def)?, by.as_ref().map(Object::load).transpose()?);
    let mut query = chart.parse_query()?;
    if let Some(by) = &by {
        by.apply_filters(ctx, &chart, &take_filter_values(by, &mut arguments)?, &mut query)?;
    }
    let publisher = by.filter(|by| by.says("policies", "owner"));
    Ok((as_view(&def), chart.bind_query(query, arguments, lines)?, publisher.map(|by| as_view(&by.def))))
}

/// Removes the arguments that are a dashboard's column filters. NULL becomes the empty value.
fn take_filter_values(dashboard: &Object, arguments: &mut Vec<(String, Expr)>) -> Result<Vec<(String, String)>> {
    let is_filter = |name: &str| dashboard.parameters().iter().any(|own| own.name == name && own.binding.is_some());
    let read = |(name, value): (String, Expr)| match chart_call::constant(&value) {
        Some(text) => Ok((name, text)),
        None if value == Expr::value(Value::Null) => Ok((name, String::new())),
        None => Err(Error::unsupported(format!("the value of filter \"{name}\" must be a literal"))),
    };
    arguments.extract_if(.., |(name, _)| is_filter(name)).map(read).collect()
}

/// Plans a query that belongs to an object as a chart's query is planned: with the owner's privileges, and with the row policies
/// and masks of both the owner and the caller. The caller must have checked that the session may use the object.
///
/// # Errors
/// Those of the query.
pub fn plan_object_query(ctx: &Arc<QueryContext>, def: &ObjectDef, query: &Query) -> Result<Planned> {
    interrupt::run_planning(ctx, || {
        let view = as_view(def);
        let scope = NameScope::session(ctx).enter(ctx, &view, 1)?;
        finish_plan(ctx, plan_stored(ctx, &view, query.clone(), Vec::new(), &scope, None)?, 0, |_| None)
    })
}

fn find(ctx: &QueryContext, path: &[String], kind: ObjectKind, name: &str) -> Result<Arc<ObjectDef>> {
    let found = split_name(name).and_then(|name| find_in(ctx, path, kind, &name)).map(|mut all| all.remove(0));
    found.map_err(|e| if name.to_lowercase().contains("select ") { chart_call::usage("chart") } else { e })
}
