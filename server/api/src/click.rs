//! `/click/{tenant}/{token}`: counts a click on a link in a campaign's mail, and redirects to its target.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use sightline_campaigns::clicks::Click;
use sightline_server_http::caller::find_open;
use sightline_server_http::error::refused;
use sightline_server_http::route::{Route, Service, relay_home};
use sightline_server_http::router::Shared;
use sightline_server_http::schema::string;
use tokio::sync::{Mutex, Semaphore};
use tracing::warn;

use crate::message::{describe_invalid_link, prefers_chinese, respond_with_page, write_page};

/// How long a reader waits for the click to be stored.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// Clicks that wait to be stored. Further ones only redirect.
static WAITING: Semaphore = Semaphore::const_new(10_000);
/// Clicks on one link take turns, so that a double click is stored once. The number also bounds their queries.
static TURNS: [Mutex<()>; 8] = [const { Mutex::const_new(()) }; 8];

pub(crate) fn route() -> Route {
    Route::plain(Method::GET, "/click/{tenant}/{token}", "followLink", "Follow a link in a mail", record_click)
        .response(302, "To the target of the link.", None)
        .response(404, "The link is not valid.", Some(("text/html", string())))
        .tag("Campaigns")
        .public()
        .wrap(add_redirect)
}

/// The node that is asked redirects, so a link works even while its tenant has no home.
fn add_redirect(service: Service, shared: &Arc<Shared>) -> Service {
    relay_home(service, shared).route_layer(from_fn_with_state(Arc::clone(shared), redirect))
}

async fn redirect(
    State(shared): State<Arc<Shared>>,
    Path((tenant, token)): Path<(String, String)>,
    headers: HeaderMap,
    request: Request,
    next: Next,
) -> Response {
    let click = match find_open(&shared) {
        Ok((database, _)) => Click::open(database, &token),
        Err(error) => return refused(&error),
    };
    let Some(click) = click else {
        let is_chinese = prefers_chinese(&headers);
        let (title, text) = describe_invalid_link(is_chinese);
        return respond_with_page(StatusCode::NOT_FOUND, write_page(title, text, "", is_chinese));
    };
    // Programs that check links ask with HEAD.
    if request.method() == Method::GET {
        match WAITING.try_acquire() {
            Ok(permit) => {
                let recording = tokio::spawn(async move {
                    let (_permit, _response) = (permit, next.run(request).await);
                });
                _ = tokio::time::timeout(WAIT_MAX, recording).await;
            }
            Err(_) => warn!(tenant, "a click is not counted, since too many wait"),
        }
    }
    let headers = [
        (header::LOCATION, click.url()),
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "no-referrer"),
    ];
    (StatusCode::FOUND, headers).into_response()
}

/// Runs at the tenant's home.
async fn record_click(State(shared): State<Arc<Shared>>, Path((tenant, token)): Path<(String, String)>) -> StatusCode {
    let mut hasher = DefaultHasher::new();
    token.hash(&mut hasher);
    let _turn = TURNS[hasher.finish() as usize % TURNS.len()].lock().await;
    if let Ok((database, _)) = find_open(&shared)
        && let Some(click) = Click::open(database, &token)
        && let Err(error) = click.record(database, &tenant).await
    {
        warn!(tenant, %error, "a click is not counted");
    }
    StatusCode::NO_CONTENT
}
