//! One panel of a dashboard: the chart that it shows after the clicks of a request, and the clicks that its viewer may make.

use serde_json::{Value, json};
use sightline_context::authorize::{Action, authorize};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::object::{Click, ClickAction, Row, Source};
use sightline_types::error::{Error, Result, SqlState};

use super::{DRILL, Request, build_address_name};

/// The charts that a panel can show: its own, then the target of each drill.
pub(super) struct PanelCharts<'a> {
    pub charts: Vec<Object>,
    /// The click on the chart at the same position.
    clicks: Vec<&'a Click>,
}

/// What a panel shows in one request.
pub(super) struct Drill<'a> {
    pub chart: &'a Object,
    /// The ON CLICK of that chart.
    pub click: Option<&'a Click>,
    /// The clicked values that it receives.
    pub arguments: Vec<(String, String)>,
    /// OPEN CHART has given it the whole page.
    pub is_opened: bool,
}

/// The parameters that the signature of a request has fixed.
pub(super) struct FixedParameters<'a> {
    request: &'a Request,
    names: Vec<&'a str>,
}

impl<'a> FixedParameters<'a> {
    /// A parameter that only the target of a click has is not fixed, unless the signed URL has a value for it.
    pub(super) fn new(
        ctx: &QueryContext,
        board: &'a Object,
        panels: &'a [PanelCharts<'_>],
        request: &'a Request,
    ) -> Self {
        let Some(free) = &ctx.login().free_parameters else { return FixedParameters { request, names: Vec::new() } };
        let objects = panels.iter().map(|panel| &panel.charts[0]).chain([board]);
        let declared = objects.flat_map(Object::parameters).map(|parameter| &parameter.name);
        let names = declared.chain(request.arguments.iter().map(|(name, _)| name)).filter(|name| !free.contains(name));
        FixedParameters { request, names: names.map(String::as_str).collect() }
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.names.contains(&name)
    }

    /// The parameter that prevents a click. A drill continues with a fixed value of the URL, but a default, which usually means
    /// "all", would show the wrong rows under the clicked name.
    fn find_conflict<'c>(&self, click: &'c Click) -> Option<&'c String> {
        let has_value =
            |name: &str| click.action.is_drill() && self.request.argument(name).is_some_and(|v| !v.is_empty());
        click.arguments.iter().map(|(name, _)| name).find(|name| self.contains(name) && !has_value(name))
    }
}

pub(super) fn has_parameter(object: &Object, name: &str) -> bool {
    object.parameters().iter().any(|parameter| parameter.name == name)
}

fn list_parameter_names(object: &Object) -> Vec<&str> {
    object.parameters().iter().map(|parameter| parameter.name.as_str()).collect()
}

impl<'a> PanelCharts<'a> {
    /// The panels of a dashboard, row by row.
    pub(super) fn load_all(ctx: &QueryContext, board: &'a Object) -> Result<Vec<PanelCharts<'a>>> {
        let Some(Source::Rows(rows)) = &board.clauses.source else { return Ok(Vec::new()) };
        let places = rows.iter().flat_map(|row| (0..row.charts.len()).map(move |position| (row, position)));
        places.map(|(row, position)| PanelCharts::load(ctx, row, position)).collect()
    }

    fn load(ctx: &QueryContext, row: &'a Row, position: usize) -> Result<PanelCharts<'a>> {
        let clicks = Vec::from_iter(row.list_clicks(position));
        let targets = clicks.iter().filter(|click| click.action.is_drill()).filter_map(|click| click.target.as_ref());
        let references = [&row.charts[position].0].into_iter().chain(targets);
        let charts = references.map(|chart| Object::by_oid(&ctx.snapshot.catalog, chart.oid)).collect::<Result<_>>()?;
        Ok(PanelCharts { charts, clicks })
    }

    /// Follows the clicks in the argument `drill.{number}`. OPEN CHART is followed only if `can_open`.
    ///
    /// # Errors
    /// 22023 if they do not match the dashboard, 42501 if one would change a fixed parameter.
    pub(super) fn follow_clicks(
        &self,
        number: usize,
        fixed: &FixedParameters<'_>,
        can_open: bool,
    ) -> Result<Drill<'_>> {
        let name = format!("{DRILL}{number}");
        let invalid = || {
            Error::new(
                SqlState::INVALID_PARAMETER_VALUE,
                format!("\"{name}\" does not match the ON CLICK of its panel"),
            )
            .hint("It takes a JSON array with one array of strings for each click.")
        };
        let given = fixed.request.argument(&name).map_or("[]", String::as_str);
        let steps: Vec<Vec<String>> = serde_json::from_str(given).map_err(|_| invalid())?;
        let (mut depth, mut arguments, mut is_opened) = (0, Vec::new(), false);
        for values in steps {
            let click = self.clicks.get(depth).filter(|c| c.action.is_drill() && c.arguments.len() == values.len());
            let click = click.ok_or_else(invalid)?;
            if let Some(name) = fixed.find_conflict(click) {
                let message = format!("the signature fixes parameter \"{name}\"");
                return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
            }
            is_opened |= click.action == ClickAction::OpenChart;
            if is_opened && !can_open {
                is_opened = false;
                break;
            }
            let clicked = click.arguments.iter().map(|(name, _)| name.clone()).zip(values);
            arguments.extend(clicked.filter(|(name, _)| !fixed.contains(name)));
            depth += 1;
        }
        // If the chart has lost a parameter of the last click, it must fail instead of showing all rows.
        let chart = &self.charts[depth];
        let is_required = |name: &str| depth > 0 && self.clicks[depth - 1].arguments.iter().any(|(own, _)| own == name);
        arguments.retain(|(name, _)| has_parameter(chart, name) || is_required(name));
        Ok(Drill { chart, click: self.clicks.get(depth).copied(), arguments, is_opened })
    }

    /// Describes each chart for the page, with its click if the viewer may make it.
    pub(super) fn describe(
        &self,
        ctx: &QueryContext,
        board: &Object,
        fixed: &FixedParameters<'_>,
    ) -> Result<Vec<Value>> {
        let describe_step = |(depth, chart): (usize, &Object)| {
            let click = self.clicks.get(depth).map(|click| describe_click(ctx, click, fixed)).transpose()?;
            let (mut parameters, reads) = (list_parameter_names(chart), board.list_reaching(ctx, chart)?);
            parameters.extend(reads.iter().filter(|name| !has_parameter(chart, name)));
            let (name, partly) = (&chart.def.name, board.list_partly_reaching(ctx, chart)?);
            Ok(json!({"chart": name, "parameters": parameters, "reads": reads, "partly": partly, "click": click}))
        };
        self.charts.iter().enumerate().map(describe_step).collect()
    }
}

fn describe_click(ctx: &QueryContext, click: &Click, fixed: &FixedParameters<'_>) -> Result<Value> {
    let mut described = json!({"action": click.action.keywords(), "arguments": click.arguments});
    match (click.action, &click.target) {
        (ClickAction::OpenDashboard, Some(target)) => {
            let target = Object::by_oid(&ctx.snapshot.catalog, target.oid)?;
            // A signature covers one dashboard, and another one needs its own grant.
            if ctx.login().free_parameters.is_some()
                || authorize(&ctx.identity, Action::UseObject(&target.def)).is_err()
            {
                return Ok(Value::Null);
            }
            let name = build_address_name(ctx, &target.def).join(".");
            described["dashboard"] = json!({"name": name, "parameters": list_parameter_names(&target)});
        }
        _ if fixed.find_conflict(click).is_some() => return Ok(Value::Null),
        _ => {}
    }
    Ok(described)
}
