//! Adds the value `why` to the instances of an alert on metrics: the slices that explain how its measure has changed.
//!
//! The arguments of `explain_change` are read from the alert's query. A query with any part that they cannot express gets no
//! explanation, since it would be that of other numbers. An explanation that fails or is late never fails the evaluation.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt;
use serde_json::Value as Json;
use sightline_channels::outbox::Fields;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_lifecycle::kind::require_query;
use sightline_plan::{plan_query, run};
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::{call, names_column};
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::alert::Event;
use sightline_types::error::Result;
use sightline_types::ids::ViewId;
use sqlparser::ast::{self, BinaryOperator, Expr, FunctionArg, FunctionArgExpr, Select, SelectItem, TableFactor};
use tracing::debug;

use super::AlertStatus;
use super::machine::Input;
use super::observe::{Observed, Row, label};

const NAME: &str = "why";
/// Each explanation reads the rows several times, and delays the notification.
const INSTANCES_MAX: usize = 3;
const MEASURES_MAX: usize = 3;
const TIME_MAX: Duration = Duration::from_secs(10);

/// Explains the instances that are about to fire, within `time`. Those that go on firing keep their explanation.
pub(super) async fn add_explanations(ctx: &Arc<QueryContext>, alert: &Object, observed: &mut Observed, time: Duration) {
    let Some(question) = Question::read(ctx, alert, &observed.key) else { return };
    let explained =
        tokio::time::timeout(time.min(TIME_MAX), Box::pin(question.explain_all(ctx, alert, observed))).await;
    if !matches!(explained, Ok(Ok(()))) {
        debug!(alert = alert.def.name, "the change could not be explained");
    }
}

/// What an alert's query asks of metrics.
struct Question {
    metrics: String,
    /// The measures that each WHEN judges, or that HAVING does if there is none.
    measures: Vec<Vec<String>>,
    start: Bound,
    finish: Option<Bound>,
    /// The dimensions that WHERE fixes.
    filter: Fields,
    /// The dimension behind each key column.
    keys: Vec<(String, String)>,
}

/// One end of the period.
struct Bound {
    time: Expr,
    /// The period's edge is right after `time`: it is that of `>` or `<=`.
    is_after: bool,
}

impl Bound {
    fn write(&self) -> String {
        format!("({})::timestamptz + interval '{} microseconds'", self.time, u8::from(self.is_after))
    }
}

impl Question {
    fn read(ctx: &QueryContext, alert: &Object, key: &[String]) -> Option<Question> {
        let catalog = &ctx.snapshot.catalog;
        alert.def.reads.iter().find(|oid| catalog.is_metrics(ViewId(**oid)))?;
        let query = parser::query(require_query(alert).ok()?).ok().filter(|query| query.with.is_none())?;
        let select = query.body.as_select()?;
        let [ast::TableWithJoins { relation: TableFactor::Table { name, args: None, .. }, joins }] = &select.from[..]
        else {
            return None;
        };
        let Relation::View(view) = resolve_relation(ctx, name).ok()? else { return None };
        let time = view.columns.first().filter(|_| joins.is_empty() && catalog.is_metrics(view.id))?.0.clone();
        let (mut start, mut finish, mut filter) = (None, None, Fields::new());
        for condition in list_conjuncts(select.selection.as_ref()?) {
            let is_new = match condition {
                Expr::BinaryOp { left, op, right } if name_column(left)? == time && !names_column(right) => {
                    use BinaryOperator::{Gt, GtEq, Lt, LtEq};
                    let bound = Bound { time: Expr::clone(right), is_after: matches!(op, Gt | LtEq) };
                    match op {
                        Gt | GtEq => start.replace(bound).is_none(),
                        Lt | LtEq => finish.replace(bound).is_none(),
                        _ => false,
                    }
                }
                Expr::BinaryOp { left, op: BinaryOperator::Eq, right } => {
                    filter.insert(name_column(left)?, read_constant(right)?).is_none()
                }
                Expr::Between { expr, negated: false, low, high }
                    if name_column(expr)? == time && !names_column(low) && !names_column(high) =>
                {
                    start.replace(Bound { time: Expr::clone(low), is_after: false }).is_none()
                        && finish.replace(Bound { time: Expr::clone(high), is_after: true }).is_none()
                }
                Expr::InList { expr, list, negated: false } => {
                    filter.insert(name_column(expr)?, list.iter().map(read_constant).collect::<Option<_>>()?).is_none()
                }
                _ => false,
            };
            is_new.then_some(())?;
        }
        let keys =
            key.iter().map(|key| Some((key.clone(), name_column(find_item(select, key)?)?))).collect::<Option<_>>()?;
        let measures = Some(list_judged_measures(alert, select)).filter(|all| all.iter().any(|own| !own.is_empty()))?;
        Some(Question { metrics: name.to_string(), measures, start: start?, finish, filter, keys })
    }

    async fn explain_all(&self, ctx: &Arc<QueryContext>, alert: &Object, observed: &mut Observed) -> Result<()> {
        let status = AlertStatus::of(ctx, alert)?;
        let transitions = status.advance(alert, Ok(observed), status.time_after(ctx))?;
        for (fingerprint, row) in observed.rows.iter_mut().filter(|(_, row)| matches!(row.input, Input::True(_))) {
            let firing = status.instances.get(fingerprint).filter(|instance| instance.phase.fires());
            if let Some(text) = firing.and_then(|instance| instance.values.get(NAME)) {
                row.values.entry(NAME).or_insert_with(|| text.clone());
            }
        }
        let mut starting = Vec::from_iter(transitions.iter().filter(|x| x.event == Some(Event::Firing)));
        starting.sort_by_key(|x| std::cmp::Reverse(x.instance.phase.severity));
        for transition in starting.into_iter().take(INSTANCES_MAX) {
            let row = observed.rows.get_mut(&transition.fingerprint);
            if let Some(row) = row.filter(|row| !row.values.contains_key(NAME))
                && let Some(text) = self.explain_row(ctx, alert, row).await?
            {
                row.values.insert(NAME.to_string(), text.into());
            }
        }
        Ok(())
    }

    /// Explains the measures of the condition that is true, and names them if the alert judges several.
    async fn explain_row(&self, ctx: &Arc<QueryContext>, alert: &Object, row: &Row) -> Result<Option<String>> {
        let mut filter = self.filter.clone();
        for (key, dimension) in &self.keys {
            filter.insert(dimension.clone(), row.labels.get(label(alert, key)).cloned().unwrap_or_default());
        }
        let (filter, mut texts) = (Json::from(filter).to_string(), Vec::new());
        for measure in self.measures[row.level.unwrap_or(0)].iter().take(MEASURES_MAX) {
            let has_others = self.measures.iter().flatten().any(|other| other != measure);
            let text = self.explain_measure(ctx, measure, &filter).await?;
            texts.extend(text.map(|text| if has_others { format!("{measure}: {text}") } else { text }));
        }
        Ok((!texts.is_empty()).then(|| texts.join(". ")))
    }

    async fn explain_measure(&self, ctx: &Arc<QueryContext>, measure: &str, filter: &str) -> Result<Option<String>> {
        let [metrics, measure, filter] = [self.metrics.as_str(), measure, filter].map(literal);
        let now = Bound { time: call("now", Vec::new()), is_after: true };
        let (start, finish) = (self.start.write(), self.finish.as_ref().unwrap_or(&now).write());
        // Today so far is compared with yesterday up to the same time, and likewise for weeks and months.
        let lag = find_calendar_unit(&self.start.time)
            .map_or_else(|| "NULL".to_string(), |unit| literal(&format!("1 {unit}")));
        let show = |number| format!("coalesce(round({number}::numeric, 2)::float8::text, 'NULL')");
        let sql = format!(
            "SELECT string_agg(dimension || ' = ' || CASE value WHEN '' THEN '''''' ELSE coalesce(left(value, 80), 'NULL') END
                               || ': ' || {} || ' → ' || {} || ' (' || round(explained * 100) || '%)', '; ' ORDER BY rank)
             FROM sys.explain_change({metrics}, {measure}, {start}, {finish}, {lag}, {filter}) WHERE rank <= 3",
            show("before"),
            show("after"),
        );
        let batches = run(ctx, plan_query(ctx, &parser::query(&sql)?, &[])?, Vec::new()).await?;
        let batches = batches.try_collect::<Vec<_>>().await?;
        let row = batches.iter().find(|batch| batch.num_rows() > 0);
        Ok(row.and_then(|batch| Value::of(batch.column(0), 0).text().map(str::to_string)))
    }
}

fn list_conjuncts(condition: &Expr) -> Vec<&Expr> {
    match condition {
        Expr::Nested(inner) => list_conjuncts(inner),
        Expr::BinaryOp { left, op: BinaryOperator::And, right } => {
            [list_conjuncts(left), list_conjuncts(right)].concat()
        }
        other => vec![other],
    }
}

fn name_column(expr: &Expr) -> Option<String> {
    matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_)).then(|| column_name(expr))
}

fn read_constant(expr: &Expr) -> Option<Json> {
    let Expr::Value(constant) = expr else { return None };
    match &constant.value {
        ast::Value::SingleQuotedString(text) | ast::Value::Number(text, _) => Some(text.as_str().into()),
        ast::Value::Boolean(value) => Some((*value).into()),
        _ => None,
    }
}

fn find_item<'a>(select: &'a Select, name: &str) -> Option<&'a Expr> {
    select.projection.iter().find_map(|item| match item {
        SelectItem::ExprWithAlias { expr, alias } if fold(alias) == name => Some(expr),
        SelectItem::UnnamedExpr(expr) if column_name(expr) == name => Some(expr),
        _ => None,
    })
}

fn list_arguments<'a>(expr: &'a Expr, function: &str) -> Option<&'a [FunctionArg]> {
    let Expr::Function(ast::Function { name, args: ast::FunctionArguments::List(list), filter: None, .. }) = expr
    else {
        return None;
    };
    name.to_string().eq_ignore_ascii_case(function).then_some(&list.args)
}

/// The measures in an expression, each once. `select` gives the columns of a WHEN their meaning.
fn list_measures(within: &Expr, select: Option<&Select>) -> Vec<String> {
    let mut measures = Vec::new();
    let _: ControlFlow<()> = walk::expressions(within, |part| {
        let found = match list_arguments(part, "measure").or_else(|| list_arguments(part, "sum")) {
            Some([FunctionArg::Unnamed(FunctionArgExpr::Expr(measure))]) => Vec::from_iter(name_column(measure)),
            _ => {
                let item = name_column(part).and_then(|column| find_item(select?, &column));
                item.map_or_default(|item| list_measures(item, None))
            }
        };
        for measure in found {
            if !measures.contains(&measure) {
                measures.push(measure);
            }
        }
        ControlFlow::Continue(())
    });
    measures
}

/// For each WHEN, the measures that it reads, or else those of HAVING. An alert without WHEN has one entry.
fn list_judged_measures(alert: &Object, select: &Select) -> Vec<Vec<String>> {
    let of_having = select.having.as_ref().map_or_default(|having| list_measures(having, None));
    let Some(levels) = &alert.clauses.levels else { return vec![of_having] };
    let list_own = |text: &str| {
        let own = parser::parse_expr(text).map_or_default(|condition| list_measures(&condition, Some(select)));
        if own.is_empty() { of_having.clone() } else { own }
    };
    levels.iter().map(|(text, _)| list_own(text)).collect()
}

/// The unit of a period that starts at `current_date` or `date_trunc(unit, …)`.
fn find_calendar_unit(start: &Expr) -> Option<String> {
    match list_arguments(start, "date_trunc") {
        Some([FunctionArg::Unnamed(FunctionArgExpr::Expr(unit)), ..]) => {
            read_constant(unit)?.as_str().map(str::to_string)
        }
        _ => start.to_string().eq_ignore_ascii_case("current_date").then(|| "day".to_string()),
    }
}
