//! InfluxDB's write API, versions 1 and 2, with its credentials and its form of errors.

use std::sync::Arc;

use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use sightline_auth::keys;
use sightline_push::{Compression, Outcome, Precision, write_lines};
use sightline_server_http::call::Call;
use sightline_server_http::envelope::{Failure, JSON};
use sightline_server_http::relay::Destination;
use sightline_server_http::route::{Route, Service, relay_home};
use sightline_server_http::router::Shared;
use sightline_server_http::schema::{array, choice, integer, open_object, string};

use crate::{
    DEFAULT_SCHEMA, NAMED_REJECTS_MAX, TAG, adjust_status, describe_rejects, read_header, read_payload, suggest_retry,
};

const WRITE_V1: &str = "/write";
const WRITE_V2: &str = "/api/v2/write";

pub(crate) fn routes() -> Vec<Route> {
    let v2 = Route::api(Method::POST, WRITE_V2, "writeLines", "Write line protocol", write)
        .query("org", string(), "The tenant.")
        .query("bucket", string(), "The schema.");
    let v1 = Route::api(Method::POST, WRITE_V1, "writeLinesV1", "Write line protocol, as to InfluxDB 1", write)
        .query("db", string(), "The tenant.")
        .query("rp", string(), "The schema. By default, public.");
    let ping =
        Route::plain(Method::GET, "/ping", "ping", "Check that the server responds, as InfluxDB's clients do", ping);
    vec![describe_write(v2), describe_write(v1), ping.tag(TAG).public().response(204, "The server responds.", None)]
}

fn describe_write(route: Route) -> Route {
    let rejected = open_object(json!({"line": integer(), "code": string(), "message": string()}), &["line", "message"]);
    let error = json!({"code": string(), "message": string(), "sqlstate": string(), "rejected": array(rejected)});
    let error = || Some((JSON, open_object(error.clone(), &[])));
    route
        .tag(TAG)
        .describe("Each measurement is a table, which is created or widened as needed. A point merges with one of its series and time.")
        .query("precision", choice(&["ns", "us", "ms", "s", "n", "u", "m", "h"]), "The unit of timestamps. By default, ns.")
        .any_query()
        .body("text/plain", string())
        .response(204, "All lines are committed.", None)
        .response("4XX", "An error. If it has the member rejected, the other lines are committed.", error())
        .response("5XX", "An error. The request can be repeated.", error())
        .wrap(wrap)
}

fn wrap(service: Service, shared: &Arc<Shared>) -> Service {
    relay_home(service, shared).route_layer(from_fn(translate))
}

async fn ping() -> Response {
    let headers = [("x-influxdb-build", "Sightline"), ("x-influxdb-version", env!("CARGO_PKG_VERSION"))];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// Finds the tenant, and gives the credential the form that every other route takes.
async fn translate(mut request: Request, next: Next) -> Response {
    let query = request.uri().query().unwrap_or_default().as_bytes();
    let arguments = url::form_urlencoded::parse(query).into_owned().collect::<Vec<_>>();
    let find =
        |name: &str| arguments.iter().find(|(key, value)| key == name && !value.is_empty()).map(|(_, value)| value);
    let is_v1 = request.uri().path() == WRITE_V1;
    let names: &[&str] = if is_v1 { &["db"] } else { &["org", "orgID"] };
    let Some(tenant) = names.iter().find_map(|name| find(name)) else {
        return refuse(Failure::invalid(names[0], "must name a tenant"), None);
    };
    let credential = match read_header(request.headers(), "authorization") {
        Some(given) => translate_authorization(given),
        None => find("p").map(|password| encode_login(find("u").map_or("", String::as_str), password)),
    };
    if let Some(credential) = credential {
        // Without a header the request could be trusted.
        let value = HeaderValue::try_from(credential).unwrap_or(HeaderValue::from_static("Bearer -"));
        request.headers_mut().insert(header::AUTHORIZATION, value);
    }
    request.extensions_mut().insert(Destination(tenant.clone()));
    let mut response = next.run(request).await;
    // Senders of version 1 drop their data after any 4xx.
    if is_v1 && response.status() == StatusCode::TOO_MANY_REQUESTS {
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    }
    response
}

fn translate_authorization(given: &str) -> Option<String> {
    let (scheme, credential) = given.split_once(' ')?;
    let pair = match scheme.to_ascii_lowercase().as_str() {
        "token" if credential.contains(':') => credential.trim().to_string(),
        "token" => return Some(format!("Bearer {credential}")),
        "basic" => String::from_utf8(BASE64_STANDARD.decode(credential.trim()).ok()?).ok()?,
        _ => return None,
    };
    pair.split_once(':').map(|(user, password)| encode_login(user, password))
}

/// As in InfluxDB 2, a key may stand in place of the password, with any user name.
fn encode_login(user: &str, password: &str) -> String {
    match keys::read_tenant(password) {
        Some(_) => format!("Bearer {password}"),
        None => format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))),
    }
}

async fn write(call: Call) -> Result<Response, Failure> {
    Ok(match Box::pin(store(call)).await {
        Ok(outcome) => match describe_rejects(&outcome, "line") {
            Some(failure) => refuse(failure, Some(&outcome)),
            None => StatusCode::NO_CONTENT.into_response(),
        },
        Err(failure) => refuse_write(failure),
    })
}

pub(crate) fn is_write(path: &str) -> bool {
    matches!(path, WRITE_V1 | WRITE_V2)
}

pub(crate) fn refuse_write(failure: Failure) -> Response {
    refuse(adjust_status(failure), None)
}

async fn store(mut call: Call) -> Result<Outcome, Failure> {
    let mut session = call.open_session().await?;
    let schema = if call.uri.path() == WRITE_V1 {
        call.argument("rp").filter(|name| !["", "default", "autogen"].contains(name)).unwrap_or(DEFAULT_SCHEMA)
    } else {
        let bucket = call.argument("bucket").filter(|name| !name.is_empty());
        bucket.ok_or_else(|| Failure::invalid("bucket", "must name a schema"))?
    };
    let (schema, precision) = (schema.to_string(), Precision::parse(call.argument("precision").unwrap_or_default())?);
    let compression = match read_header(&call.headers, "content-encoding").map(str::to_ascii_lowercase).as_deref() {
        None | Some("" | "identity") => Compression::None,
        Some("gzip" | "x-gzip") => Compression::Gzip,
        Some(_) => {
            let failure = Failure::invalid("Content-Encoding", "must be gzip or identity");
            return Err(failure.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
        }
    };
    let payload = read_payload(&mut call, &mut session).await?;
    Ok(write_lines(&mut session, &schema, precision, (payload, compression)).await?)
}

/// Clients of version 2 read `code` and `message`, those of version 1 `error`.
fn refuse(failure: Failure, outcome: Option<&Outcome>) -> Response {
    let error = &failure.error;
    let more = [error.get_detail(), error.get_context(), error.get_hint()].into_iter().flatten();
    let message =
        [format!("{}.", error.message())].into_iter().chain(more.map(str::to_string)).collect::<Vec<_>>().join(" ");
    let code = match failure.status().as_u16() {
        401 => "unauthorized",
        403 => "forbidden",
        404 => "not found",
        413 => "request too large",
        415 => "unsupported media type",
        429 => "too many requests",
        400..500 => "invalid",
        500 => "internal error",
        _ => "unavailable",
    };
    let mut body = json!({"code": code, "message": message, "error": message, "sqlstate": error.code().as_str()});
    if let Some(outcome) = outcome {
        let rejects = outcome.rejects.iter().take(NAMED_REJECTS_MAX);
        let rejects = rejects
            .map(|reject| json!({"line": reject.number, "code": reject.code.as_str(), "message": reject.reason}));
        body["rejected"] = Value::from_iter(rejects);
        body["rejected_count"] = outcome.rejects.len().into();
        body["stored"] = outcome.stored.into();
        body["dead_letters"] = outcome.dead_letters.as_deref().into();
    }
    suggest_retry(failure.into_response().map(|_| format!("{body}\n").into()))
}
