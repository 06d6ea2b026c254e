//! CREATE-time validation of a dashboard's controls and ON CLICK clauses.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::chart_call::constant;
use sightline_context::dependencies::relations_of;
use sightline_context::object::chart::write_default_query;
use sightline_context::object::filter::{Condition, list_named_relations};
use sightline_context::object::{Object, as_owner, endpoint};
use sightline_context::query::QueryContext;
use sightline_lifecycle::statement::query::check_parameters;
use sightline_plan::chart::find_spec;
use sightline_plan::plan_query;
use sightline_session::statement::plpgsql;
use sightline_syntax::parser::object::{Click, ClickAction, FilterColumn, Row};
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::chart::CHART_OPTIONS;

/// Each parameter can cost two queries per page view.
const PARAMETERS_MAX: usize = 32;
const FILTER_COLUMNS_MAX: usize = 32;

/// Plans the defaults and OPTIONS as the owner, and records the relations that they read.
pub(crate) fn check_controls(ctx: &QueryContext, dashboard: &mut Object) -> Result<()> {
    if dashboard.parameters().len() > PARAMETERS_MAX {
        let message = format!("a dashboard can have at most {PARAMETERS_MAX} parameters");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    // Binding would report a repeated name less clearly.
    Arc::make_mut(&mut dashboard.def).reads.clear();
    check_parameters(ctx, dashboard, CHART_OPTIONS)?;
    let (owner, mut queries) = (as_owner(ctx, &dashboard.def)?, Vec::new());
    for parameter in dashboard.parameters() {
        let (name, ty) = (&parameter.name, &parameter.ty);
        let default = write_default_query(parameter).unwrap_or_else(|| format!("SELECT CAST(NULL AS {ty}\n)"));
        queries.push((format!("default of parameter {name}"), default));
        if let Some(options) = &parameter.options {
            queries.push((format!("OPTIONS of parameter {name}"), dashboard.bind_options(options, &[])?.to_string()));
        }
        let columns = parameter.binding.as_ref().map_or(&[][..], |binding| &binding.columns);
        if columns.len() > FILTER_COLUMNS_MAX {
            let message = format!("a filter can have at most {FILTER_COLUMNS_MAX} columns");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        // The comparison refuses a measure of metrics, and a type without equality.
        let write_test = |own: &FilterColumn| format!("{0} WHERE {1} = {1}", own.write_query(), ident(&own.column));
        queries.extend(columns.iter().map(|column| (format!("filter {name}"), write_test(column))));
    }
    let mut reads = Vec::new();
    for (_, sql) in &queries {
        reads.extend(relations_of(&owner, &parser::query(sql)?));
    }
    reads.sort_unstable();
    reads.dedup();
    endpoint::check_stored_reads(&ctx.snapshot.catalog, &reads)?;
    Arc::make_mut(&mut dashboard.def).reads = reads;
    check_parameters(ctx, dashboard, CHART_OPTIONS)?;
    queries.iter().try_for_each(|(place, sql)| check_query(&owner, sql).map_err(|e| plpgsql::inside(e, place)))?;
    for filter in dashboard.list_column_filters(ctx)? {
        let default = filter.parameter.default.as_deref().map(parser::parse_expr).transpose()?;
        default.as_ref().and_then(constant).map(|value| Condition::parse(&filter, &value)).transpose()?;
    }
    Ok(())
}

/// The parameters whose controls would change nothing: no chart reads them, no list of options, and no dashboard that a click opens.
pub(crate) fn list_unread<'a>(ctx: &QueryContext, dashboard: &'a Object) -> Result<Vec<&'a str>> {
    let mut unread = Vec::from_iter(dashboard.parameters().iter().map(|parameter| parameter.name.as_str()));
    for options in dashboard.parameters().iter().filter_map(|parameter| parameter.options.as_ref()) {
        let read = dashboard.list_parameters_in(&parser::query(options)?);
        unread.retain(|name| !read.contains(name));
    }
    for oid in &dashboard.def.named {
        let target = Object::by_oid(&ctx.snapshot.catalog, *oid)?;
        let read = match target.def.kind {
            ObjectKind::Dashboard => target.parameters().iter().map(|parameter| parameter.name.as_str()).collect(),
            _ => dashboard.list_reaching(ctx, &target)?,
        };
        unread.retain(|name| !read.contains(name));
    }
    Ok(unread)
}

/// Warns of a parameter that nothing reads. Released programs may declare one, so it is not an error.
pub fn warn_unread(ctx: &QueryContext, object: &Object, name: &str) {
    let message = format!("nothing in {} \"{}\" reads parameter \"{name}\"", object.def.kind.noun(), object.def.name);
    let hint = match object.parameters().iter().any(|own| own.name == name && own.binding.is_some()) {
        true => "The query of a chart must name one of its relations. A filter does not look into views.".to_string(),
        false => format!("A query must use it, as in WHERE {0} IS NULL OR column = {0}.", ident(name)),
    };
    ctx.limits
        .push_notice(Notice::warning(SqlState::new("01000"), message).detail("Its value filters no rows.").hint(hint));
}

fn check_query(owner: &Arc<QueryContext>, sql: &str) -> Result<()> {
    let statement = parser::parse(sql)?.remove(0);
    let query = match &statement.body {
        Body::Query(query) if query.locks.is_empty() => query,
        _ => return Err(Error::unsupported("the queries of a dashboard must only read")),
    };
    sightline_plan::check_fixed_columns(query)?;
    sightline_analysis::check_query(owner, &statement, query, &[])?;
    let planned = plan_query(owner, query, &[])?;
    if !planned.parameters.is_empty() {
        return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
    }
    if !(1..=2).contains(&planned.columns.len()) {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "OPTIONS must return one or two columns")
            .hint("The first column is the value, and the second its label."));
    }
    Ok(())
}

/// Refuses a column filter that has the name of a chart's parameter: one argument of the chart's call cannot be both.
pub(crate) fn check_filter_names(dashboard: &Object, chart: &Object) -> Result<()> {
    let mut filters = dashboard.parameters().iter().filter(|own| own.binding.is_some());
    let Some(filter) = filters.find(|own| chart.parameters().iter().any(|other| other.name == own.name)) else {
        return Ok(());
    };
    let message = format!(
        "filter \"{}\" of dashboard \"{}\" has the same name as a parameter of chart \"{}\"",
        filter.name, dashboard.def.name, chart.def.name
    );
    Err(Error::new(SqlState::new("42P08"), message).hint("Rename one of them."))
}

/// Checks that a dashboard's owner may use each column by which its filters reach a chart.
pub(crate) fn authorize_filters(ctx: &QueryContext, dashboard: &Object, chart: &Object) -> Result<()> {
    for filter in dashboard.list_column_filters(ctx)? {
        let named = list_named_relations(ctx, &chart.def, &chart.parse_query()?)?;
        let mut reaching = filter.columns.iter().filter(|column| named.contains(&column.oid));
        reaching.try_for_each(|column| dashboard.authorize_filter(ctx, chart, column))?;
    }
    Ok(())
}

/// Checks that each click uses values that its chart supplies, and passes them to parameters that its target declares.
pub(crate) fn check_clicks(ctx: &QueryContext, dashboard: &Object, rows: &[Row]) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    for row in rows {
        for (position, (chart, _)) in row.charts.iter().enumerate() {
            let mut clicked = Object::by_oid(catalog, chart.oid)?;
            let passed = dashboard.parameters().iter().filter(|parameter| parameter.binding.is_none());
            let mut supplied = Vec::from_iter(passed.map(|parameter| &parameter.name));
            for click in row.list_clicks(position) {
                check_sources(ctx, &clicked, click)?;
                clicked = match &click.target {
                    Some(target) => Object::by_oid(catalog, target.oid)?,
                    None => dashboard.clone(),
                };
                check_arguments(ctx, &clicked, click)?;
                supplied.extend(click.arguments.iter().map(|(name, _)| name));
                let missing = clicked.parameters().iter().find(|p| p.default.is_none() && !supplied.contains(&&p.name));
                if let Some(parameter) = missing.filter(|_| click.action.is_drill()) {
                    let message = format!("chart \"{}\" needs a value for \"{}\"", clicked.def.name, parameter.name);
                    return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
                        .hint("Pass it in ON CLICK, or declare it as a parameter of the dashboard."));
                }
            }
        }
    }
    Ok(())
}

fn check_arguments(ctx: &QueryContext, target: &Object, click: &Click) -> Result<()> {
    // A dashboard also passes on the parameters of its charts.
    let charts = target.def.named.iter().filter(|_| click.action == ClickAction::OpenDashboard);
    let charts = charts.filter_map(|oid| ctx.snapshot.catalog.object(ObjectId(*oid)));
    let charts = charts.filter(|def| def.kind != target.def.kind).map(Object::load).collect::<Result<Vec<_>>>()?;
    for (n, (name, _)) in click.arguments.iter().enumerate() {
        if click.arguments[..n].iter().any(|(earlier, _)| earlier == name) {
            let message = format!("ON CLICK has more than one value for \"{name}\"");
            return Err(Error::new(SqlState::SYNTAX_ERROR, message));
        }
        if charts.iter().chain([target]).flat_map(Object::parameters).all(|parameter| parameter.name != *name) {
            let message = format!("{} \"{}\" has no parameter \"{name}\"", target.def.kind.noun(), target.def.name);
            return Err(Error::new(SqlState::UNDEFINED_PARAMETER, message));
        }
    }
    Ok(())
}

fn check_sources(ctx: &QueryContext, chart: &Object, click: &Click) -> Result<()> {
    let Some(sql) = chart.query(&ctx.snapshot.catalog)?.filter(|_| !click.arguments.is_empty()) else { return Ok(()) };
    let planned = plan_query(&as_owner(ctx, &chart.def)?, &parser::query(&sql)?, &[]);
    let planned = planned.map_err(|e| plpgsql::inside(e, &format!("query of chart {}", chart.def.name)))?;
    let Some(sources) = find_spec(&planned.plan).map(|spec| spec.list_click_sources()) else { return Ok(()) };
    let Some((_, source)) = click.arguments.iter().find(|(_, source)| !sources.contains(source)) else { return Ok(()) };
    let hint = match sources.is_empty() {
        true => "This kind of chart supplies no values. Use a click without arguments.".to_string(),
        false => format!("It supplies {}.", sources.join(", ")),
    };
    let message = format!("a click on chart \"{}\" does not supply \"{source}\"", chart.def.name);
    Err(Error::new(SqlState::UNDEFINED_COLUMN, message).hint(hint))
}
