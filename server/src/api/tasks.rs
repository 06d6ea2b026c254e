//! `Prefer: respond-async` runs a request in the background, and `…/tasks` reports on it.

use std::io;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use chrono::{DateTime, SecondsFormat};
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use sightline_endpoints::build_path;
use sightline_endpoints::idempotency::{KEY_BYTES_MAX, KeyClaim};
use sightline_endpoints::task::{self, ActiveTask, Task, TaskState};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::mpsc;
use tracing::debug;

use super::body::STALL_TIMEOUT;
use super::call::Call;
use super::encode::ChunkStream;
use super::envelope::{self, Failure, JSON, build_response, succeed};
use super::idempotency::{
    ATTEMPTS_MAX, KEY_HEADER, capture_response, find_replay, report_lost_races, restore_response,
};
use super::list::Page;
use super::respond::Renderer;
use super::route::Route;
use super::schema::{self, array, choice, integer, open_object, reference, string};
use super::work::Work;
use crate::telemetry::request::inherit;

const ALL: &str = "/api/v1/tenants/{tenant}/tasks";
const ONE: &str = "/api/v1/tenants/{tenant}/tasks/{task}";
const RESULT: &str = "/api/v1/tenants/{tenant}/tasks/{task}/result";
const CANCEL: &str = "/api/v1/tenants/{tenant}/tasks/{task}/cancel";

pub(super) const PREFER_HEADER: &str = "Prefer";
const RESPOND_ASYNC: &str = "respond-async";
/// A result may be a picture, which must run no script if it is opened as a page.
const RESULT_POLICY: &str = "default-src 'none'; img-src data:; style-src 'unsafe-inline'";
/// How much of a response is encoded before it goes to the store.
const STEP_BYTES: usize = 128 << 10;

pub(super) fn routes() -> Vec<Route> {
    let returns_task = |route: Route| route.response(200, "The task.", Some((JSON, describe_envelope())));
    let pagination = json!({"type": "object"});
    let page = schema::envelope(json!({"data": array(describe_schema()), "pagination": pagination}), &["data"]);
    let routes = [
        Route::api(Method::GET, ALL, "listTasks", "List the caller's tasks", list_tasks)
            .describe("The newest comes first.")
            .pages()
            .query("state", choice(&TaskState::ALL.map(TaskState::name)), "Only tasks in this state.")
            .response(200, "A page of tasks.", Some((JSON, page))),
        returns_task(Route::api(Method::GET, ONE, "getTask", "Read a task's status", get_task)),
        Route::api(Method::GET, RESULT, "getTaskResult", "Read a task's result", get_result)
            .describe("The status is 409 unless the task has succeeded.")
            .response(200, "The body that the request would have had without a task.", Some(("*/*", json!({})))),
        returns_task(Route::api(Method::POST, CANCEL, "cancelTask", "Cancel a task", cancel_task))
            .describe("A task that has ended stays as it is."),
        returns_task(Route::api(Method::DELETE, ONE, "deleteTask", "Cancel and forget a task", delete_task)),
    ];
    routes.into_iter().map(|route| route.tag("Tasks")).collect()
}

/// Describes the headers that [`Call::respond`] reads.
pub(super) fn describe_headers(route: Route) -> Route {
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

fn describe_schema() -> Value {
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

fn describe_envelope() -> Value {
    schema::envelope(json!({"data": describe_schema()}), &["data"])
}

fn describe_task(tenant: &str, task: &Task) -> Value {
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
pub(super) fn is_preferred(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(PREFER_HEADER).into_iter().filter_map(|line| line.to_str().ok());
    let mut names = lines.flat_map(|line| line.split(',')).filter_map(|preference| preference.split(';').next());
    names.any(|name| name.trim().eq_ignore_ascii_case(RESPOND_ASYNC))
}

/// Stores a task, starts it, and responds with 202. With a key, that response is stored in the same command.
pub(super) async fn start_task(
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
        let active = Box::pin(ActiveTask::admit(&mut session, request)).await.map_err(report_refusal)?;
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

async fn list_tasks(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let (mut page, state) =
        (Page::parse(&call)?, call.choose("state", &TaskState::ALL.map(|state| (state.name(), state)))?);
    let mut tasks = task::list_tasks(&mut session).await?;
    tasks.retain(|task| state.is_none_or(|state| task.state == state));
    page.total = call.is_set("count")?.then_some(tasks.len() as u64);
    let shown = tasks.iter().skip(page.offset() as usize).take(page.limit as usize);
    let data = Value::from_iter(shown.map(|task| describe_task(&call.tenant, task)));
    let pagination = page.describe(tasks.len() as u64 > page.offset() + page.limit);
    let mut body = format!("{{\"data\":{data},\"pagination\":{pagination},").into_bytes();
    envelope::close(&mut body, None);
    Ok(build_response(StatusCode::OK, JSON, body))
}

async fn get_task(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let task = task::find_task(&mut session, call.path("task")).await?;
    Ok(succeed(StatusCode::OK, describe_task(&call.tenant, &task)))
}

async fn cancel_task(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let task = Box::pin(task::cancel_task(&mut session, call.path("task"))).await?;
    Ok(succeed(StatusCode::OK, describe_task(&call.tenant, &task)))
}

async fn delete_task(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let task = Box::pin(task::delete_task(&mut session, call.path("task"))).await?;
    Ok(succeed(StatusCode::OK, describe_task(&call.tenant, &task)))
}

async fn get_result(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let task = task::find_task(&mut session, call.path("task")).await?;
    let Some(result) = &task.result else {
        let message = format!("the task has no result, because its state is {}", task.state.name());
        let error = Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
        return Err(task.error().into_iter().fold(error, |error, cause| error.detail(cause.message())).into());
    };
    let mut chunks = Box::pin(task::read_result(&mut session, result)).await?;
    // The first chunk is awaited here, so that an error has its status.
    let first = chunks.try_next().await?.ok_or_else(|| Error::internal("the result of a task is missing"))?;
    let (sender, receiver) = mpsc::channel(1);
    tokio::spawn(inherit(send_chunks(session, chunks, sender)));
    let rest =
        futures::stream::unfold(receiver, |mut receiver| async move { Some((receiver.recv().await?, receiver)) });
    let body = Body::from_stream(futures::stream::iter([Ok(first)]).chain(rest));
    let mut response = build_response(StatusCode::OK, JSON, body);
    let headers = response.headers_mut();
    if let Ok(content_type) = HeaderValue::try_from(&result.content_type) {
        headers.insert(header::CONTENT_TYPE, content_type);
    }
    // A client can tell a body that broke off from a whole one.
    headers.insert(header::CONTENT_LENGTH, result.bytes.into());
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(RESULT_POLICY));
    Ok(response)
}

/// A task of its own, so that the session ends on time even while the client reads nothing.
async fn send_chunks(session: Session, mut chunks: ChunkStream, sender: mpsc::Sender<io::Result<bytes::Bytes>>) {
    let end = session.end_token().clone();
    let sending = async {
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|_| io::Error::other("the result is incomplete"));
            if sender.send_timeout(chunk, STALL_TIMEOUT).await.is_err() {
                return;
            }
        }
    };
    end.run_until_cancelled(sending).await;
}
