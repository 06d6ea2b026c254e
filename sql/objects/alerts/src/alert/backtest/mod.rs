//! `backtest_alert`: the evaluations that an alert would have had at past times.
//!
//! It runs the alert's query as of each time (`past`), and then the same state machine and routing as a real evaluation. The
//! status stays in memory, and nothing is sent.

mod past;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::{Field, IntervalMonthDayNanoType, Schema};
use datafusion::logical_expr::LogicalPlan;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::split_name;
use sightline_context::derived::{self, Exposure, FunctionExposure};
use sightline_context::object::{Object, find};
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_lifecycle::trigger::Times;
use sightline_plan::relation_function::{Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::alert::Event;
use sightline_types::codec::datetime::{US_PER_DAY, US_PER_SECOND};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use self::past::Replay;
use super::machine::State;
use super::observe::Observed;
use super::{AlertStatus, Transition, route};

const NAME: &str = "backtest_alert";
/// About a week of minutes.
const EVALUATIONS_MAX: usize = 10_100;

fn list_columns() -> [(&'static str, SqlType); 8] {
    [
        ("at", SqlType::TimestampTz),
        ("labels", SqlType::Jsonb),
        ("values", SqlType::Jsonb),
        ("from_state", SqlType::Text),
        ("to_state", SqlType::Text),
        ("severity", SqlType::Text),
        ("event", SqlType::Text),
        ("channels", SqlType::Array(Box::new(SqlType::Text))),
    ]
}

pub(crate) fn register(registry: &mut Registry) {
    let parameters = &["alert", "start", "finish", "step", "data"];
    RelationFunction { name: NAME, parameters, required: 2, plan: plan_call }.register(
        registry,
        "The states and notifications that an alert [would have had](alerts.md#backtesting) in a past period.",
        "CREATE ALERT weekend EVERY '1 day' AS SELECT 1 WHERE extract(isodow FROM now()) > 5; \
         SELECT at, event FROM backtest_alert('weekend', '2026-01-01', '2026-01-08') WHERE event IN ('firing', 'resolved')",
    );
    registry
        .add(FunctionExposure { name: NAME, exposure: Exposure::Objects(&[ObjectKind::Alert], Exposure::ALL_COLUMNS) });
}

fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    if call.is_stored() || past::is_replaying(call.ctx) {
        return Err(Error::unsupported(format!("{NAME} cannot be called by a view, a function or an object")));
    }
    let arguments = [
        ("alert", SqlType::Text),
        ("start", SqlType::TimestampTz),
        ("finish", SqlType::TimestampTz),
        ("step", SqlType::Interval),
        ("data", SqlType::Text),
    ];
    call.process_arguments(&arguments, Backtester { ctx: call.ctx.clone(), test: None })
}

struct Backtester {
    ctx: Arc<QueryContext>,
    /// None until the arguments have arrived.
    test: Option<Backtest>,
}

impl std::fmt::Debug for Backtester {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(NAME)
    }
}

impl Processor for Backtester {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(list_columns().iter().map(|(name, ty)| ty.field(name, true)).collect())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(Backtester { ctx: self.ctx.clone(), test: None }))
    }
}

impl Worker for Backtester {
    fn push(&mut self, arguments: &RecordBatch, _: &[Range<usize>], _: &mut Run) -> Result<()> {
        self.test = Some(Backtest::begin(&self.ctx, arguments)?);
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        run.check()?;
        let Some(test) = &mut self.test else { return Ok(()) };
        let Some(t) = test.times.pop() else { return Ok(()) };
        let rows = self.ctx.wait_for(Box::pin(test.evaluate(t)))?;
        run.emit_rows(&rows)
    }

    fn has_more(&self) -> bool {
        self.test.as_ref().is_some_and(|test| !test.times.is_empty())
    }
}

struct Backtest {
    replay: Replay,
    /// The times that are still to be evaluated, the earliest last.
    times: Vec<i64>,
    status: AlertStatus,
}

fn refuse_argument(message: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

impl Backtest {
    fn begin(ctx: &QueryContext, arguments: &RecordBatch) -> Result<Backtest> {
        let read = |position: usize| Value::of(arguments.column(position), 0);
        let (Value::Text(name), Value::Int(start)) = (read(0), read(1)) else {
            return Err(Error::new(SqlState::new("22004"), "alert and start must not be null"));
        };
        let def = find(ctx, ObjectKind::Alert, &split_name(&name)?)?;
        // It shows what the owner's query would have seen at any time, which is more than the alert's history does.
        authorize(&ctx.identity, Action::ChangeObject(&def))?;
        derived::check_session(ctx, def.id.0)?;
        let finish = read(2).int().map_or(ctx.now_us, |finish| finish.min(ctx.now_us));
        if start > finish {
            return Err(refuse_argument("start must be in the past, and not later than finish"));
        }
        let step = arguments.column(3).as_primitive::<IntervalMonthDayNanoType>().iter().next().flatten();
        let step_us = step.map(|step| match step.months {
            0 => i64::from(step.days).saturating_mul(US_PER_DAY).saturating_add(step.nanoseconds / 1000),
            _ => 0,
        });
        let uses_history = match read(4).text() {
            None | Some("history") => true,
            Some("current") => false,
            Some(_) => return Err(refuse_argument("data must be 'history' or 'current'")),
        };
        let alert = Object::load(&def)?;
        let times = list_times(&alert, start, finish, step_us)?;
        Ok(Backtest { replay: Replay::new(ctx, alert, uses_history)?, times, status: AlertStatus::default() })
    }

    async fn evaluate(&mut self, t: i64) -> Result<Vec<Vec<Value>>> {
        let (ctx, alert) = (self.replay.open_context(t).await?, &self.replay.alert);
        let observed = Observed::of(&ctx, alert).await;
        // An error of the query is an input of the alert, but a cancel ends the test.
        ctx.limits.check()?;
        let mut transitions = self.status.advance(alert, observed.as_ref(), t)?;
        let mut channels = route::list_past_channels(&ctx, alert, &mut transitions, t)?;
        let build_row = |Transition { fingerprint, from, instance, event, reason: _ }: &Transition| {
            let to = instance.phase;
            vec![
                Value::Int(t),
                Value::json(&instance.labels),
                Value::json(&instance.values),
                from.state.name().into(),
                to.state.name().into(),
                (to.state != State::Ok).then_some(to.severity.name()).into(),
                event.map(Event::name).into(),
                channels.remove(fingerprint).unwrap_or_default().into(),
            ]
        };
        let rows = transitions.iter().map(build_row).collect();
        self.status = self.status.build_next(alert, observed.as_ref().ok(), transitions, t)?;
        Ok(rows)
    }
}

/// The times of the evaluations from `start` to `finish`, the earliest last.
fn list_times(alert: &Object, start: i64, finish: i64, step_us: Option<i64>) -> Result<Vec<i64>> {
    let due = Times::of(&alert.def.trigger)?;
    let first = match step_us {
        Some(step_us) if step_us < US_PER_SECOND => {
            return Err(refuse_argument("step must be a second or more, without months"));
        }
        Some(_) => Some(start),
        None if due.after(start.saturating_sub(1)).is_none() => {
            let message = format!("alert \"{}\" has no times of its own in the period", alert.def.name);
            return Err(refuse_argument(&message).hint("Pass a step, as in step => '1 minute'."));
        }
        None => due.after(start.saturating_sub(1)),
    };
    let all = std::iter::successors(first, |t| step_us.map_or_else(|| due.after(*t), |step_us| t.checked_add(step_us)));
    let mut times = Vec::from_iter(all.take_while(|t| *t <= finish).take(EVALUATIONS_MAX + 1));
    if times.len() > EVALUATIONS_MAX {
        let message = format!("a backtest can have at most {EVALUATIONS_MAX} evaluations");
        return Err(
            Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Shorten the period, or pass a longer step.")
        );
    }
    times.reverse();
    Ok(times)
}
