//! Which charts a filter reaches, so that neither a file's heading nor a signed link claims a filter that is not applied.

use sightline_chart::write::dashboard::Filter;
use sightline_context::answer::Notice;
use sightline_context::object::Object;
use sightline_context::object::filter::parse_conditions;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::object::Parameter;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use super::Request;
use super::controls::Control;
use super::panel::{Drill, PanelCharts, has_parameter};

/// The names of the charts that a parameter does not reach.
fn list_skipping(ctx: &QueryContext, board: &Object, charts: &[&Object], name: &str) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for chart in charts {
        if !board.list_reaching(ctx, chart)?.contains(&name) {
            names.push(chart.def.name.clone());
        }
    }
    Ok(names)
}

/// The names of the charts of which a filter narrows only a part.
fn list_partial(ctx: &QueryContext, board: &Object, charts: &[&Object], name: &str) -> Result<Vec<String>> {
    let find =
        |chart: &&Object| Ok(board.list_partly_reaching(ctx, chart)?.contains(&name).then(|| chart.def.name.clone()));
    charts.iter().map(find).filter_map(Result::transpose).collect()
}

fn find_label(parameter: &Parameter) -> String {
    parameter.label.as_deref().unwrap_or(parameter.name.strip_prefix("p_").unwrap_or(&parameter.name)).to_string()
}

/// The values that narrow at least one of the shown charts: those of controls, of the charts' own parameters, and of clicks.
pub(super) fn list_applied(
    ctx: &QueryContext,
    board: &Object,
    controls: &[Control<'_>],
    request: &Request,
    shown: &[Drill<'_>],
) -> Result<Vec<Filter>> {
    let charts = Vec::from_iter(shown.iter().map(|drill| drill.chart));
    let mut values = Vec::from_iter(controls.iter().map(|control| (control.parameter, control.shown.clone())));
    for parameter in charts.iter().flat_map(|chart| chart.parameters()) {
        if values.iter().all(|(known, _)| known.name != parameter.name) {
            values.push((parameter, request.argument(&parameter.name).cloned()));
        }
    }
    let mut filters = Vec::new();
    for (parameter, value) in values {
        let Some(value) = value else { continue };
        let skipped = list_skipping(ctx, board, &charts, &parameter.name)?;
        if skipped.len() < shown.len() {
            let partial = list_partial(ctx, board, &charts, &parameter.name)?;
            filters.push(Filter { label: find_label(parameter), value, skipped, partial });
        }
    }
    for Drill { chart, arguments, .. } in shown {
        for (name, value) in arguments {
            let label = format!("{}, {}", chart.def.name, name.strip_prefix("p_").unwrap_or(name));
            filters.push(Filter { label, value: value.clone(), skipped: Vec::new(), partial: Vec::new() });
        }
    }
    Ok(filters)
}

/// Checks the values that a signature is about to fix, and warns of the panels that one of them leaves unfiltered.
///
/// # Errors
/// 22023 if one is invalid, or no chart reads it: the link would show the rows that it was meant to hide.
pub(super) fn check_fixed(ctx: &QueryContext, object: &Object, request: &Request, free: &[String]) -> Result<()> {
    let panels = PanelCharts::load_all(ctx, object)?;
    let mut charts = Vec::from_iter(panels.iter().flat_map(|panel| &panel.charts));
    charts.extend(Some(object).filter(|object| object.def.kind == ObjectKind::Chart));
    let (noun, own_name) = (object.def.kind.noun(), &object.def.name);
    parse_conditions(&object.list_column_filters(ctx)?, &request.arguments)?;
    for (name, value) in &request.arguments {
        let is_declared = charts.iter().chain([&object]).any(|declaring| has_parameter(declaring, name));
        if !is_declared || value.is_empty() || free.contains(name) {
            continue;
        }
        let skipped = list_skipping(ctx, object, &charts, name)?;
        if skipped.len() == charts.len() {
            let message = format!("nothing in {noun} \"{own_name}\" reads parameter \"{name}\"");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
                .detail("A link that is fixed to it would show all rows.")
                .hint(format!("Declare {name} in a chart and filter by it there, or leave it out of the link.")));
        }
        let partial = list_partial(ctx, object, &charts, name)?.into_iter().map(|chart| format!("a part of {chart}"));
        let skipped = Vec::from_iter(skipped.into_iter().chain(partial));
        if !skipped.is_empty() {
            let message = format!("the link is fixed to \"{name}\", which some charts do not read");
            let detail = format!("These are shown unfiltered: {}.", skipped.join(", "));
            ctx.limits.push_notice_once(Notice::warning(SqlState::new("01000"), message).detail(detail));
        }
    }
    Ok(())
}
