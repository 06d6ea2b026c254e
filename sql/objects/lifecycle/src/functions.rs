//! Function equivalents of the object statements, such as `run_schedule('nightly')`, for clients that reject unknown
//! statements, and `wait_run`, which waits for a run to end. Like `setval`, each call is its own transaction.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Int64Array, StringViewArray};
use arrow::datatypes::{DataType, Int64Type};
use datafusion::common::{Result as PlanResult, exec_err};
use datafusion::logical_expr::async_udf::{AsyncScalarUDF, AsyncScalarUDFImpl};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, TypeSignature, Volatility,
};
use futures::TryStreamExt;
use sightline_context::authorize::{Action, authorize};
use sightline_context::database::PendingCommit;
use sightline_context::object::RUN_ID;
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_context::settings::Settings;
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::cast_array;
use sightline_macros::async_impl;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_syntax::parser::object::{literal, written};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::sql_type::SqlType;

use crate::pg_cron;

/// A function's name, the leading keywords of its statement, its maximum number of arguments, and its return type.
type Twin = (&'static str, &'static str, usize, DataType);

static FUNCTIONS: [Twin; 23] = [
    ("run_schedule", "EXECUTE SCHEDULE", 2, DataType::Int64),
    ("pause_schedule", "PAUSE SCHEDULE", 1, DataType::Boolean),
    ("resume_schedule", "RESUME SCHEDULE", 1, DataType::Boolean),
    ("run_alert", "EXECUTE ALERT", 2, DataType::Int64),
    ("pause_alert", "PAUSE ALERT", 1, DataType::Boolean),
    ("resume_alert", "RESUME ALERT", 1, DataType::Boolean),
    ("ack_alert", "ACKNOWLEDGE ALERT", 3, DataType::Int64),
    ("unack_alert", "UNACKNOWLEDGE ALERT", 2, DataType::Int64),
    ("silence_alert", "SILENCE ALERT", 4, DataType::Boolean),
    ("unsilence_alert", "UNSILENCE ALERT", 2, DataType::Int64),
    ("run_campaign", "EXECUTE CAMPAIGN", 1, DataType::Int64),
    ("pause_campaign", "PAUSE CAMPAIGN", 1, DataType::Boolean),
    ("resume_campaign", "RESUME CAMPAIGN", 1, DataType::Boolean),
    ("run_probe", "EXECUTE PROBE", 1, DataType::Int64),
    ("test_channel", "EXECUTE CHANNEL", 2, DataType::Boolean),
    ("refresh_segment", "REFRESH SEGMENT", 1, DataType::Boolean),
    ("approve_refresh", "REFRESH SEGMENT", 1, DataType::Boolean),
    ("refresh_materialized_view", "REFRESH MATERIALIZED VIEW", 1, DataType::Boolean),
    ("install_pack", "CALL install_pack", 2, DataType::Boolean),
    ("cron_schedule", "", 3, DataType::Int64),
    ("cron_unschedule", "", 1, DataType::Boolean),
    ("cron_alter_job", "", 6, DataType::Boolean),
    ("wait_run", "", 1, DataType::Utf8View),
];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    ("run_schedule(name [, scheduled_at])", "Queues a run of a [schedule](schedules.md), and returns its `run_id`.†"),
    ("pause_schedule(name)", "Stops a schedule's trigger from starting runs. Returns true.†"),
    ("resume_schedule(name)", "Resumes a paused schedule, without catching up. Returns true.†"),
    ("run_alert(name [, scheduled_at])", "Queues an evaluation of an [alert](alerts.md), and returns its `run_id`.†"),
    ("pause_alert(name)", "Stops the evaluations of an alert. Returns true.†"),
    ("resume_alert(name)", "Resumes the evaluations of a paused alert. Returns true.†"),
    (
        "ack_alert(name [, labels, comment])",
        "Acknowledges the firing instances, which stops repeated notifications, and returns their number. `labels` is \
         a JSON object that selects instances.†",
    ),
    (
        "unack_alert(name [, labels])",
        "Removes the acknowledgement of all or the matching instances, and returns their number.†",
    ),
    (
        "silence_alert(name, labels, duration [, comment])",
        "[Silences](alerts.md#acknowledging-and-silencing) the instances that match the JSON object `labels`; `{}` \
         matches all. Returns true.†",
    ),
    (
        "unsilence_alert(name [, labels])",
        "Ends all silences of an alert, or those with exactly these labels, and returns their number.†",
    ),
    ("run_campaign(name)", "Queues a run of a [campaign](campaigns.md#enrolment), and returns its `run_id`.†"),
    ("pause_campaign(name)", "Stops a campaign's enrolments and steps. Returns true.†"),
    ("resume_campaign(name)", "[Resumes](campaigns.md#control) a paused campaign. Returns true.†"),
    ("run_probe(name)", "Queues a check by a [probe](alerts.md#monitoring-servers), and returns its `run_id`.†"),
    (
        "test_channel(name [, message])",
        "Queues a test message for a [channel](channels.md), and returns true. `sys.notifications` shows whether it \
         arrives.†",
    ),
    ("refresh_segment(name)", "Refreshes a segment, and returns true when that is done.†"),
    ("approve_refresh(name)", "As `refresh_segment`, but accepts a change beyond the segment's `max_change`.†"),
    ("refresh_materialized_view(name)", "Refreshes a materialized view, and returns true when that is done.†"),
    (
        "install_pack(name [, channel])",
        "Installs a [pack](packs.md) whose alerts notify the channel, and returns true. [CALL](statements.md#packs) \
         takes more arguments.†",
    ),
    (
        "cron_schedule([name,] schedule, command)",
        "`cron.schedule`: creates or replaces a schedule, and returns its `jobid`. `schedule` is a cron expression in \
         UTC, or an interval such as `30 seconds`.†",
    ),
    ("cron_unschedule(job)", "`cron.unschedule`: drops the schedule with this name or `jobid`. Returns true.†"),
    (
        "cron_alter_job(job_id [, schedule, command, database, username, active])",
        "`cron.alter_job`: changes the properties that are not NULL. `database` can only be the current one. Returns \
         true.†",
    ),
    (
        "wait_run(run_id)",
        "Waits for a run to end, and returns its `status` in `sys.job_runs`; NULL for an unknown run.",
    ),
]);

/// The names of the functions.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    FUNCTIONS.iter().map(|(name, ..)| *name)
}

/// The polling interval of `wait_run`.
const LOOKS_EVERY: Duration = Duration::from_secs(1);

/// The argument type of the named function, if this module defines it.
pub(crate) fn argument(name: &str) -> Option<SqlType> {
    names().any(|known| known == name).then_some(if name == "wait_run" { SqlType::BigInt } else { SqlType::Text })
}

/// The named function, if this module defines it.
pub(crate) fn function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    control(ctx, name, false)
}

/// Fuses `wait_run(run_alert('a'))` into one call, because DataFusion cannot await nested async functions.
pub(crate) fn fused(ctx: &Arc<QueryContext>, call: &ScalarFunction) -> Option<Expr> {
    let ("wait_run", [Expr::ScalarFunction(inner)]) = (call.name(), call.args.as_slice()) else { return None };
    Some(control(ctx, inner.name(), true)?.call(inner.args.clone()))
}

fn control(ctx: &Arc<QueryContext>, name: &str, waits: bool) -> Option<Arc<ScalarUDF>> {
    let (name, words, most, returns) = FUNCTIONS.iter().find(|(n, ..)| *n == name)?.clone();
    let signature = Signature::one_of((1..=most).map(TypeSignature::Any).collect(), Volatility::Volatile);
    let returns = if waits { DataType::Utf8View } else { returns };
    let function = Control { name, waits, words, returns, ctx: ctx.clone(), signature };
    Some(Arc::new(AsyncScalarUDF::new(Arc::new(function)).into_scalar_udf()))
}

struct Control {
    name: &'static str,
    /// Whether it waits for the run that it starts, and returns the final status.
    waits: bool,
    words: &'static str,
    returns: DataType,
    ctx: Arc<QueryContext>,
    signature: Signature,
}

impl Control {
    /// The statement equivalent to a call.
    fn statement(&self, arguments: &[&str]) -> Result<String> {
        let comment =
            |said: &[&str]| said.first().map(|text| format!(" COMMENT {}", literal(text))).unwrap_or_default();
        let tail = match (self.name, arguments) {
            ("cron_schedule", [job, cron, command]) => return Ok(pg_cron::write_schedule(job, cron, command)),
            // pg_cron jobs have no schema, so the name is a single identifier whatever it contains.
            ("cron_unschedule", [job]) => return Ok(format!("DROP SCHEDULE {}", written(&[(*job).to_string()]))),
            ("install_pack", all) => {
                return Ok(format!(
                    "{}({})",
                    self.words,
                    all.iter().map(|a| literal(a)).collect::<Vec<_>>().join(", ")
                ));
            }
            ("silence_alert", [_, labels, length, rest @ ..]) => {
                format!("{} FOR {}{}", having(labels)?, literal(length), comment(rest))
            }
            ("silence_alert" | "cron_schedule", _) => {
                return Err(Error::new(
                    SqlState::UNDEFINED_FUNCTION,
                    format!("function {} needs three arguments", self.name),
                ));
            }
            ("run_schedule" | "run_alert", [_, at]) => format!(" WITH (scheduled_at = {})", literal(at)),
            ("test_channel", [_, message]) => format!(" WITH (message = {})", literal(message)),
            ("approve_refresh", _) => " APPROVE".to_string(),
            (_, [_, labels, rest @ ..]) => having(labels)? + &comment(rest),
            _ => String::new(),
        };
        Ok(format!("{} {}{tail}", self.words, written(&sightline_context::catalog::split_name(arguments[0])?)))
    }

    /// Runs a statement in its own transaction, and returns the number in its result or command tag.
    async fn run(&self, statement: &str) -> Result<Option<i64>> {
        self.ctx.limits.require_home(self.name)?;
        let (identity, settings) = (&self.ctx.identity, &self.ctx.settings);
        let same = vec![
            ("search_path".to_string(), Settings::list(&self.ctx.search_path())),
            ("TimeZone".to_string(), settings.time_zone().to_string()),
            ("default_transaction_read_only".to_string(), settings.show("transaction_read_only")?.to_string()),
        ];
        let login = self.ctx.login().clone();
        let mut session = Session::open_nested(&self.ctx.database, identity.tenant, identity.role, same, login)?;
        session.caller = Some(self.ctx.pid);
        let mut number = None;
        // The other session needs a slot and counts its own time.
        self.ctx.limits.meter().release_slot();
        let _paused = self.ctx.limits.meter().pause_timing();
        self.ctx.set_pending_commit(PendingCommit::Nested);
        let answers = session.run_simple(statement).await;
        if answers.as_ref().is_err_and(|e| e.code() != SqlState::TRANSACTION_RESOLUTION_UNKNOWN) {
            self.ctx.set_pending_commit(PendingCommit::None);
        }
        for answer in answers? {
            if let Answer::Done { tag } = &answer {
                number = tag.rsplit(' ').next().and_then(|count| count.parse().ok());
            } else if let Answer::Rows { rows, .. } = answer {
                for batch in rows.try_collect::<Vec<_>>().await? {
                    let numbers = batch.column(0).as_primitive_opt::<Int64Type>();
                    number = numbers.and_then(|n| n.values().first().copied()).or(number);
                }
            }
        }
        Ok(number)
    }

    /// Whether the caller is a run of this job, whose work would be lost if the job were dropped.
    fn is_called_by(&self, job: Option<i64>) -> bool {
        let run = self.ctx.settings.get(RUN_ID).and_then(|run| run.parse::<i64>().ok());
        run.is_some_and(|run| job == Some(run >> 32))
    }

    /// Waits for a run to end and returns its status; `None` if the run does not exist or is no longer retained.
    async fn ended(&self, run: i64) -> Result<Option<&'static str>> {
        let (object, number) = ((run >> 32) as u32, run as u32);
        let (engine, tenant) = (&self.ctx.database.engine, self.ctx.identity.tenant);
        let log = engine.log();
        let mut applied = log.applied(log.group(tenant)?);
        loop {
            applied.mark_unchanged();
            let snapshot = engine.snapshot(tenant)?;
            let Some(def) = snapshot.catalog.object(ObjectId(object)) else { return Ok(None) };
            authorize(&self.ctx.identity, Action::SeeObject(def))?;
            let run = snapshot.jobs.get(&object).and_then(|job| job.runs.get(&number));
            match run.map(|run| run.status) {
                Some(status) if !status.is_over() => {}
                status => return Ok(status.map(|status| status.name())),
            }
            drop(snapshot);
            // The end of a run is a log entry.
            let _looked = tokio::time::timeout(LOOKS_EVERY, applied.changed()).await;
        }
    }

    async fn all_ended(&self, runs: Vec<Option<i64>>) -> Result<ArrayRef> {
        let mut ended = Vec::with_capacity(runs.len());
        for run in runs {
            ended.push(if let Some(run) = run { self.ended(run).await? } else { None });
        }
        Ok(Arc::new(ended.into_iter().collect::<StringViewArray>()))
    }

    /// `by_id`: the first argument was a number.
    async fn answer(&self, arrays: &[ArrayRef], rows: usize, by_id: bool) -> Result<ArrayRef> {
        if self.name == "wait_run" {
            return self.all_ended(arrays[0].as_primitive::<Int64Type>().iter().collect()).await;
        }
        let texts = arrays.iter().map(|a| a.as_string_view()).collect::<Vec<_>>();
        let mut numbers = Vec::with_capacity(rows);
        for row in 0..rows {
            if self.name == "cron_alter_job" {
                let arguments =
                    texts.iter().map(|text| text.is_valid(row).then(|| text.value(row))).collect::<Vec<_>>();
                self.run(&pg_cron::write_alter_job(&self.ctx, &arguments)?).await?;
                numbers.push(Some(1));
                continue;
            }
            if texts.iter().any(|text| text.is_null(row)) {
                numbers.push(None);
                continue;
            }
            let name;
            let mut arguments = texts.iter().map(|text| text.value(row)).collect::<Vec<_>>();
            if self.name == "cron_schedule" && arguments.len() == 2 {
                name = pg_cron::generate_name();
                arguments.insert(0, &name);
            }
            let find_id = || pg_cron::find_job_id(&self.ctx, arguments[0]);
            // A parameter of a prepared statement arrives as text.
            let is_id = self.name == "cron_unschedule"
                && (by_id || (arguments[0].parse::<u32>().is_ok() && find_id().is_none()));
            let job = is_id.then(|| pg_cron::find_job(&self.ctx, arguments[0])).transpose()?;
            let given_id = job.as_ref().map(|(def, _)| i64::from(def.id.0));
            if self.name == "cron_unschedule" && self.is_called_by(given_id.or_else(find_id)) {
                return Err(Error::unsupported("a job cannot call cron.unschedule for itself")
                    .hint("Use DROP SCHEDULE in the job, which commits together with its work."));
            }
            let statement = job
                .as_ref()
                .map_or_else(|| self.statement(&arguments), |(_, name)| Ok(format!("DROP SCHEDULE {name}")))?;
            let number = self.run(&statement).await?;
            numbers.push(match self.name {
                "cron_schedule" => find_id(),
                _ => number.or(Some(1)),
            });
        }
        Ok(match self.returns {
            _ if self.waits => self.all_ended(numbers).await?,
            DataType::Boolean => Arc::new(numbers.iter().map(|n| n.map(|_| true)).collect::<BooleanArray>()),
            _ => Arc::new(Int64Array::from(numbers)),
        })
    }
}

/// The WHERE clause that selects the instances with these labels, given as a JSON object.
fn having(labels: &str) -> Result<String> {
    let wrong = |e| Error::new(SqlState::INVALID_PARAMETER_VALUE, "labels must be a JSON object").source(e);
    let labels: serde_json::Map<String, serde_json::Value> = serde_json::from_str(labels).map_err(wrong)?;
    let equal = labels.into_iter().map(|(name, value)| match value {
        serde_json::Value::Null => format!("{} IS NULL", written(&[name])),
        serde_json::Value::String(text) => format!("{} = {}", written(&[name]), literal(&text)),
        other => format!("{} = {}", written(&[name]), literal(&other.to_string())),
    });
    Ok(equal.reduce(|all, one| format!("{all} AND {one}")).map(|all| format!(" WHERE {all}")).unwrap_or_default())
}

impl std::fmt::Debug for Control {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Control {
    fn eq(&self, other: &Control) -> bool {
        (self.name, self.waits) == (other.name, other.waits)
    }
}

impl Eq for Control {}

impl Hash for Control {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Control {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Ok(self.returns.clone())
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        exec_err!("a statement is waited for")
    }
}

#[async_impl]
impl AsyncScalarUDFImpl for Control {
    async fn invoke_async_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let rows = args.number_rows;
        let ty = if self.name == "wait_run" { DataType::Int64 } else { DataType::Utf8View };
        let arrays = args.args.iter().map(|a| cast_array(&a.to_array(rows)?, &ty)).collect::<PlanResult<Vec<_>>>()?;
        let answer = self.answer(&arrays, rows, args.args[0].data_type().is_integer()).await.map_err(to_datafusion)?;
        Ok(ColumnarValue::Array(answer))
    }
}
