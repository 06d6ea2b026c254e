//! The chart in an alert's emails: the one that the alert names, or else a plot of its value crossing the threshold.
//!
//! The recent values of each instance are kept in memory only. They are not durable state: no decision depends on them,
//! an evaluation that changes nothing writes nothing, and the first charts after a restart cover less time.

use std::collections::{HashMap, VecDeque};

use parking_lot::Mutex;
use serde_json::Value as Json;
use sightline_channels::attachment::{Figure, Subject};
use sightline_channels::outbox::{Fields, Notification, Reported};
use sightline_context::chart_call::constant;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser;
use sightline_syntax::parser::object::Source;
use sightline_syntax::words::fold;
use sightline_types::alert::Severity;
use sightline_types::ids::TenantId;
use sqlparser::ast::{Expr, SelectItem};

use super::observe::Observed;
use super::{ERROR, NO_DATA, own_labels};

/// The maximum number of values per instance, and of instances per node: 20 MB in total.
const VALUES_MAX: usize = 64;
const TRACES_MAX: usize = 16_384;
/// The maximum number of instances in one chart.
const SHOWN_MAX: usize = 8;

/// Times and values, by tenant, fingerprint and column.
pub(crate) type Traces = Mutex<HashMap<Traced, VecDeque<(i64, f64)>>>;
pub(crate) type Traced = (TenantId, String, String);

/// `column > 100` in a WHEN, or in the HAVING or WHERE of the query.
struct Threshold {
    column: String,
    value: String,
    below: bool,
    severity: Option<Severity>,
}

/// Records the values of an evaluation, if an email may show them later.
pub(super) fn remember(ctx: &QueryContext, alert: &Object, observed: &Observed, t: i64) {
    let mut channels = alert
        .clauses
        .notify
        .iter()
        .flatten()
        .filter_map(|route| Object::by_oid(&ctx.snapshot.catalog, route.channel.oid).ok());
    if observed.rows.is_empty() || alert.clauses.chart.is_some() || !channels.any(|channel| channel.shows_charts()) {
        return;
    }
    let (thresholds, mut traces) = (thresholds(alert), ctx.database.extension::<Traces>().lock());
    for (fingerprint, row) in &observed.rows {
        let Some((column, value)) = measure(&thresholds, &row.values) else { continue };
        let trace = traces.entry((ctx.identity.tenant, fingerprint.clone(), column.clone())).or_default();
        // An evaluation that lost a race is retried.
        trace.retain(|(at, _)| *at < t);
        trace.drain(..(trace.len() + 1).saturating_sub(VALUES_MAX));
        trace.push_back((t, value));
    }
    if traces.len() > TRACES_MAX {
        evict(&mut traces);
    }
}

/// Frees a quarter of the capacity. The tenants with the most traces lose their oldest ones.
fn evict(traces: &mut HashMap<Traced, VecDeque<(i64, f64)>>) {
    let mut all = Vec::from_iter(traces.drain());
    all.sort_by_key(|((tenant, ..), trace)| (tenant.0, std::cmp::Reverse(trace.back().map(|(at, _)| *at))));
    let ranks = Vec::from_iter(all.chunk_by(|(a, _), (b, _)| a.0 == b.0).flat_map(|own| 0..own.len()));
    let mut ranked = Vec::from_iter(ranks.into_iter().zip(all));
    ranked.sort_by_key(|(rank, _)| *rank);
    traces.extend(ranked.into_iter().take(TRACES_MAX * 3 / 4).map(|(_, trace)| trace));
}

/// The chart for a notification, or `None` if there is no number to plot.
pub(super) fn figure(ctx: &QueryContext, alert: &Object, notification: &Notification) -> Option<Figure> {
    let mut shown = Vec::from_iter(
        notification.instances.iter().filter(|instance| ![NO_DATA, ERROR].contains(&instance.fingerprint.as_str())),
    );
    shown.sort_by_cached_key(|instance| (std::cmp::Reverse(instance.severity), name(alert, instance)));
    let (worst, thresholds) = (*shown.first()?, thresholds(alert));
    let column = measure(&thresholds, &worst.values).map(|(column, _)| column);
    let crossed = thresholds.iter().filter(|threshold| Some(&threshold.column) == column);
    let crossed = crossed
        .min_by_key(|threshold| (threshold.severity != Some(worst.severity), !threshold.is_crossed(&worst.values)));
    let rule = crossed
        .into_iter()
        .flat_map(|by| [("threshold", by.value.as_str()), ("breach", if by.below { "below" } else { "above" })]);
    let mut arguments = Vec::from_iter(
        rule.chain([("timezone", alert.def.time_zone.as_str())])
            .map(|(name, value)| (name.to_string(), value.to_string())),
    );
    if let Some(chart) = &alert.clauses.chart {
        // The chart's parameters come from labels of the same name, with or without the prefix `p_`.
        let label =
            |name: &str| worst.labels.get(name).or_else(|| worst.labels.get(name.strip_prefix("p_")?)).map(plain);
        let object = Object::by_oid(&ctx.snapshot.catalog, chart.oid).ok()?;
        arguments.extend(
            object.parameters().iter().filter_map(|parameter| Some((parameter.name.clone(), label(&parameter.name)?))),
        );
        return Some(Figure {
            subject: Subject::Object { oid: chart.oid, role: alert.def.owner.0, claims: Default::default() },
            arguments,
        });
    }
    let (column, traces) = (column?.clone(), ctx.database.extension::<Traces>().lock());
    let values =
        |instance: &Reported| match traces.get(&(ctx.identity.tenant, instance.fingerprint.clone(), column.clone())) {
            Some(trace) => trace.clone().into(),
            None => Vec::from_iter(
                instance.values.get(&column).and_then(Json::as_f64).map(|value| (notification.at, value)),
            ),
        };
    let instances =
        shown.into_iter().take(SHOWN_MAX).map(|instance| (name(alert, instance), values(instance))).collect();
    arguments.push(("title".to_string(), alert.def.name.clone()));
    Some(Figure { subject: Subject::Values { column, instances }, arguments })
}

fn plain(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_string)
}

/// The display name of an instance: its key values.
fn name(alert: &Object, instance: &Reported) -> String {
    let fixed = own_labels(alert);
    Vec::from_iter(instance.labels.iter().filter(|(name, _)| !fixed.contains_key(*name)).map(|(_, value)| plain(value)))
        .join(", ")
}

/// The first numeric value that has a threshold, or else the first numeric value.
fn measure<'a>(thresholds: &[Threshold], values: &'a Fields) -> Option<(&'a String, f64)> {
    let judged = thresholds.iter().filter_map(|threshold| values.get_key_value(&threshold.column));
    judged.chain(values).find_map(|(column, value)| Some((column, value.as_f64()?)))
}

fn thresholds(alert: &Object) -> Vec<Threshold> {
    let mut found = Vec::new();
    for (condition, severity) in alert.clauses.levels.iter().flatten() {
        parser::parse_expr(condition)
            .iter()
            .for_each(|condition| comparisons(condition, &[], Some(*severity), &mut found));
    }
    if let (None, Some(Source::Query(query))) = (&alert.clauses.levels, &alert.clauses.source) {
        for select in parser::query(query).iter().filter_map(|query| query.body.as_select()) {
            select
                .having
                .iter()
                .chain(&select.selection)
                .for_each(|condition| comparisons(condition, &select.projection, None, &mut found));
        }
    }
    found
}

fn comparisons(condition: &Expr, selected: &[SelectItem], severity: Option<Severity>, found: &mut Vec<Threshold>) {
    use sqlparser::ast::BinaryOperator::{And, Gt, GtEq, Lt, LtEq, Or};
    let column = |of: &Expr| {
        let named = selected.iter().find_map(|item| match item {
            SelectItem::ExprWithAlias { expr, alias } if expr == of => Some(fold(alias)),
            _ => None,
        });
        named.unwrap_or_else(|| column_name(of))
    };
    match condition {
        Expr::Nested(inner) => comparisons(inner, selected, severity, found),
        Expr::BinaryOp { left, op: And | Or, right } => {
            [left, right].into_iter().for_each(|side| comparisons(side, selected, severity, found))
        }
        Expr::BinaryOp { left, op: op @ (Gt | GtEq | Lt | LtEq), right } => {
            for (of, number, below) in [(left, right, matches!(op, Lt | LtEq)), (right, left, matches!(op, Gt | GtEq))]
            {
                let value = constant(number).filter(|value| value.parse::<f64>().is_ok());
                found.extend(value.map(|value| Threshold { column: column(of), value, below, severity }));
            }
        }
        _ => {}
    }
}

impl Threshold {
    fn is_crossed(&self, values: &Fields) -> bool {
        let both = values.get(&self.column).and_then(Json::as_f64).zip(self.value.parse::<f64>().ok());
        both.is_some_and(|(value, limit)| if self.below { value <= limit } else { value >= limit })
    }
}
