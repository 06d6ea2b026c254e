//! `…/tasks` reports on the requests that run in the background.

use std::io;

use axum::body::Body;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use sightline_endpoints::task;
use sightline_endpoints::task::TaskState;
use sightline_server_http::body::STALL_TIMEOUT;
use sightline_server_http::call::Call;
use sightline_server_http::encode::ChunkStream;
use sightline_server_http::envelope::{Failure, JSON, build_response, succeed};
use sightline_server_http::list::Page;
use sightline_server_http::observe::inherit;
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, choice};
use sightline_server_http::tasks::{describe_envelope, describe_schema, describe_task};
use sightline_server_http::{envelope, schema};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::mpsc;

const ALL: &str = "/api/v1/tenants/{tenant}/tasks";
const ONE: &str = "/api/v1/tenants/{tenant}/tasks/{task}";
const RESULT: &str = "/api/v1/tenants/{tenant}/tasks/{task}/result";
const CANCEL: &str = "/api/v1/tenants/{tenant}/tasks/{task}/cancel";
/// A result may be a picture, which must run no script if it is opened as a page.
const RESULT_POLICY: &str = "default-src 'none'; img-src data:; style-src 'unsafe-inline'";

pub(crate) fn routes() -> Vec<Route> {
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
            .describe("The status is 409 unless the task has succeeded, and after an erasure.")
            .response(200, "The body that the request would have had without a task.", Some(("*/*", json!({})))),
        returns_task(Route::api(Method::POST, CANCEL, "cancelTask", "Cancel a task", cancel_task))
            .describe("A task that has ended stays as it is."),
        returns_task(Route::api(Method::DELETE, ONE, "deleteTask", "Cancel and forget a task", delete_task)),
    ];
    routes.into_iter().map(|route| route.tag("Tasks")).collect()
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
    let task = task::cancel_task(&mut session, call.path("task")).await?;
    Ok(succeed(StatusCode::OK, describe_task(&call.tenant, &task)))
}

async fn delete_task(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let task = task::delete_task(&mut session, call.path("task")).await?;
    Ok(succeed(StatusCode::OK, describe_task(&call.tenant, &task)))
}

async fn get_result(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let task = task::find_task(&mut session, call.path("task")).await?;
    let Some(result) = &task.result else {
        if task.state == TaskState::Succeeded {
            let error =
                Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "an erasure has removed the task's result");
            return Err(error.hint("Its writes were committed. To get the rows of a query, send it again.").into());
        }
        let message = format!("the task has no result, because its state is {}", task.state.name());
        let error = Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
        return Err(task.error().into_iter().fold(error, |error, cause| error.detail(cause.message())).into());
    };
    let mut chunks = task::read_result(&mut session, result).await?;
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
