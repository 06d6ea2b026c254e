//! `Prefer: respond-async` runs a request in the background.

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use chrono::{DateTime, SecondsFormat};
use serde_json::{Value, json};
use sightline_endpoints::build_path;
use sightline_endpoints::idempotency::{KEY_BYTES_MAX, KeyClaim};
use sightline_endpoints::task::{ActiveTask, Task, TaskState};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tracing::debug;

use crate::call::Call;
use crate::envelope::{Failure, JSON, succeed};
use crate::idempotency::{
    ATTEMPTS_MAX, KEY_HEADER, capture_response, find_replay, report_lost_races, restore_response,
};
use crate::observe::inherit;
use crate::respond::Renderer;
use crate::route::Route;
use crate::schema;
use crate::schema::{choice, integer, open_object, reference, string};
use crate::work::Work;

pub const PREFER_HEADER: &str = "Prefer";
const RESPOND_ASYNC: &str = "respond-async";
/// How much of a response is encoded before it goes to the store.
const STEP_BYTES: usize = 128 << 10;

/// Describes the headers that [`Call::respond`] reads.
pub fn describe_headers(route: Route) -> Route {
    if route.operation["responses"].get("202").is_some() {
        return route;
    }
    let route = route.header(PREFER_HEADER, string(), "With respond-async, the request runs as a task.").response(
        202,
        "The task has started. Location is its address.",
        Some((JSON, describe_envelope())),
    );
    if route.method.is_safe() {
        return route;
    }
    let key = json!({"type": "string", "minLength": 1, "maxLength": KEY_BYTES_MAX});
    route.header(KEY_HEADER, key, "For 24 hours, a repetition gets the first response and writes nothing.")
}

pub fn describe_schema() -> Value {
    let time = json!({"type": "string", "format": "date-time"});
    let result = json!({"path": string(), "content_type": string(), "bytes": integer()});
    let members = json!({
        "id": string(),
        "state": choice(&TaskState::ALL.map(TaskState::name)),
        "request": string(),
        "path": string(),
        "created_at": time,
        "finished_at": time,
        "expires_at": time,
        "result": open_object(result, &["path", "content_type", "bytes"]),
        "error": reference("Error"),
    });
    open_object(members, &["id", "state", "request", "path", "created_at", "expires_at"])
}

pub fn describe_envelope() -> Value {
    schema::envelope(json!({"data": describe_schema()}), &["data"])
}

pub fn describe_task(tenant: &str, task: &Task) -> Value {
    let format_time =
        |us| DateTime::from_timestamp_micros(us).unwrap_or_default().to_rfc3339_opts(SecondsFormat::Millis, true);
    let path = build_path(tenant, "tasks", &task.id);
    let mut described = json!({
        "id": task.id,
        "state": task.state.name(),
        "request": task.request,
        "path": path,
        "created_at": format_time(task.created_us),
        "expires_at": format_time(task.expires_us()),
    });
    if let Some(us) = task.finished_us {
        described["finished_at"] = format_time(us).into();
    }
    if let Some(result) = &task.result {
        described["result"] =
            json!({"path": format!("{path}/result"), "content_type": result.content_type, "bytes": result.bytes});
    }
    if let Some(error) = task.error() {
        described["error"] = Failure::from(error).describe();
    }
    described
}

/// Whether the client prefers a task to waiting.
pub(crate) fn is_preferred(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(PREFER_HEADER).into_iter().filter_map(|line| line.to_str().ok());
    let mut names = lines.flat_map(|line| line.split(',')).filter_map(|preference| preference.split(';').next());
    names.any(|name| name.trim().eq_ignore_ascii_case(RESPOND_ASYNC))
}

/// Stores a task, starts it, and responds with 202. With a key, that response is stored in the same command.
pub(crate) async fn start_task(
    call: Call,
    mut session: Session,
    work: Work,
    mut claim: Option<KeyClaim>,
) -> Result<Response, Failure> {
    for _ in 0..ATTEMPTS_MAX {
        if let Some(claim) = &mut claim
            && let Some(response) = find_replay(claim, &mut session).await?
        {
            return Ok(response);
        }
        let request = format!("{} {}", call.method, call.uri.path());
        let active = ActiveTask::admit(&mut session, request).await.map_err(report_refusal)?;
        let accepted = capture_response(accept_task(&call.tenant, active.status())).await?;
        let mut ops = vec![active.announce()];
        if let Some(claim) = &claim {
            ops.extend(claim.store_response(&accepted).await?);
        }
        call.detach_sessions();
        if session.commit_with(ops).await? {
            tokio::spawn(inherit(Box::pin(run_task(call, session, work, active))));
            return Ok(restore_response(accepted));
        }
    }
    Err(report_lost_races().into())
}

fn report_refusal(error: Error) -> Failure {
    match error.code() {
        SqlState::CONFIGURATION_LIMIT_EXCEEDED => Failure::from(error).with_status(StatusCode::TOO_MANY_REQUESTS),
        _ => error.into(),
    }
}

fn accept_task(tenant: &str, task: &Task) -> Response {
    let mut response = succeed(StatusCode::ACCEPTED, describe_task(tenant, task));
    let location = HeaderValue::try_from(build_path(tenant, "tasks", &task.id)).expect("an encoded path is ASCII");
    response.headers_mut().insert(header::LOCATION, location);
    response.headers_mut().insert("preference-applied", HeaderValue::from_static(RESPOND_ASYNC));
    response
}

/// `call` holds the memory reservation of the request's body.
async fn run_task(call: Call, mut session: Session, work: Work, active: ActiveTask) {
    let outcome = active.limit_time(Box::pin(commit_work(&mut session, &work, &active))).await;
    drop((session, work, call));
    if let Err(failure) = outcome
        && let Err(e) = active.fail(&failure.error).await
    {
        debug!(code = e.code().as_str(), "the error of a task was not stored");
    }
}

/// Runs the statements, and commits them together with the task's success.
async fn commit_work(session: &mut Session, work: &Work, active: &ActiveTask) -> Result<(), Failure> {
    for _ in 0..ATTEMPTS_MAX {
        session.begin_implicit(work.steps.len() > 1);
        let output = work.run(session).await?;
        let (mut renderer, mut writer) =
            (Renderer::new(session, output, work.presentation.clone())?, active.create_writer());
        while !renderer.fill(session, STEP_BYTES).await? {
            writer.write(&renderer.take_buffer()).await.inspect_err(|e| session.count_error(e))?;
        }
        renderer.close(session, None);
        let last = renderer.into_reply();
        writer.write(&last.body).await?;
        let ops = writer.finish(last.content_type.to_string())?;
        if session.commit_with(ops).await.inspect_err(|e| session.count_error(e))? || !active.is_running() {
            return Ok(());
        }
    }
    Err(report_lost_races().into())
}
