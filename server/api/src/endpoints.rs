//! `…/endpoints/{endpoint}`: the rows of a saved query, page by page.

use axum::body::{Body, HttpBody, to_bytes};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value, json};
use sightline_endpoints::{Endpoint, RESERVED_NAMES, Signature, build_path, build_signed_request, compute_etag};
use sightline_server_http::call::Call;
use sightline_server_http::encode::Format;
use sightline_server_http::envelope::{Failure, JSON};
use sightline_server_http::json::Json;
use sightline_server_http::list::{Listing, Page, choose_tie_breakers, fetch_integer, push_order};
use sightline_server_http::params::Argument;
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, reference, string};
use sightline_server_http::tasks::PREFER_HEADER;
use sightline_server_http::template::Template;
use sightline_server_http::work::{Presentation, Work};
use sightline_sql::answer::Notice;
use sightline_sql::chart::pass::SIGNATURE;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::types::SqlType;

const ALL: &str = "/api/v1/tenants/{tenant}/endpoints";
const ONE: &str = "/api/v1/tenants/{tenant}/endpoints/{endpoint}";
const TAG: &str = "Endpoints";
/// An envelope differs from here on in each response.
const ENVELOPE_TAIL: &[u8] = b"\"success\":true,";

pub(crate) fn routes() -> Vec<Route> {
    let post = Route::api(Method::POST, ONE, "postEndpoint", "Call an endpoint with parameters in JSON", post_endpoint);
    vec![
        Route::api(Method::GET, ALL, "listEndpoints", "List endpoints", list_endpoints).tag(TAG).lists(),
        describe_get("callEndpoint", "Call an endpoint")
            .describe("All other arguments are the endpoint's parameters. A tenant's own document lists them."),
        post.tag(TAG).json_body(json!({"type": "object"})).lists(),
    ]
}

fn describe_get(id: &str, summary: &str) -> Route {
    Route::api(Method::GET, ONE, id, summary, get_endpoint)
        .tag(TAG)
        .any_query()
        .lists()
        .query(SIGNATURE, string(), "From endpoint_url(). It replaces any other credential.")
        .header("If-None-Match", string(), "The ETag of an earlier response.")
        .response(304, "The result has not changed.", None)
}

async fn list_endpoints(call: Call) -> Result<Response, Failure> {
    let session = call.open_any_session().await?;
    Listing::new("sys.endpoints", &["schema_name", "name"]).respond(call, session).await
}

async fn get_endpoint(mut call: Call) -> Result<Response, Failure> {
    let Some(signature) = call.argument(SIGNATURE) else {
        let session = call.open_any_session().await?;
        return Box::pin(serve_get(call, session)).await;
    };
    let signed = build_signed_request(call.path("endpoint"), &call.arguments);
    let opened = call.open_signed_session(signature, &signed).await;
    // A signature cannot read a task.
    call.headers.remove(PREFER_HEADER);
    let mut response = match opened {
        Ok(session) => Box::pin(serve_get(call, session)).await.into_response(),
        Err(e) => Failure::from(e).into_response(),
    };
    // No cookie is involved, so a page of any site that has the address may read it.
    response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    response.headers_mut().remove(header::WWW_AUTHENTICATE);
    Ok(response)
}

async fn serve_get(call: Call, session: Session) -> Result<Response, Failure> {
    let count = |name: &str| call.arguments.iter().filter(|(given, _)| given == name).count();
    if let Some(name) = RESERVED_NAMES.into_iter().find(|name| *name != "filter" && count(name) > 1) {
        return Err(Failure::invalid(name, "is given more than once"));
    }
    let parameters = call.arguments.iter().filter(|(name, _)| !RESERVED_NAMES.contains(&name.as_str()));
    let arguments = parameters.map(|(name, value)| (name.clone(), Argument::Text(value.clone()))).collect();
    let known = call.headers.get(header::IF_NONE_MATCH).cloned();
    let response = call_endpoint(call, session, arguments).await?;
    Ok(add_etag(response, known.as_ref().and_then(|known| known.to_str().ok()).unwrap_or_default()).await?)
}

async fn post_endpoint(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_any_session().await?;
    let Json::Object(members) = call.read_json(&session).await? else {
        return Err(Failure::invalid("body", "must be a JSON object"));
    };
    let arguments = members.into_iter().map(|(name, value)| (name, Argument::Json(value))).collect();
    Box::pin(call_endpoint(call, session, arguments)).await
}

async fn call_endpoint(
    call: Call,
    mut session: Session,
    arguments: Vec<(String, Argument)>,
) -> Result<Response, Failure> {
    let endpoint = Endpoint::find(&mut session, call.path("endpoint")).await?;
    endpoint.apply_settings(&mut session)?;
    let (presentation, mut page) = (call.present()?, Page::parse(&call)?);
    let named = arguments.into_iter().map(|(name, value)| (name.clone(), (name, value))).collect();
    let (relation, values) = endpoint.build_relation(named)?;
    let push_source = |query: &mut Template| {
        query.values.clone_from(&values);
        query.mark("endpoint").push(" FROM ").push(&relation);
    };
    let mut query = Template::default();
    push_source(query.push("SELECT ").push_columns("select", call.argument("select").unwrap_or("*"))?);
    // Without `sort`, the rows keep the order of the endpoint's own query.
    let tie_breakers = match call.argument("sort") {
        Some(_) => choose_tie_breakers(&mut session, query.clone()).await?,
        None => Vec::new(),
    };
    if call.argument("sort").is_none() && call.argument("order") == Some("desc") {
        session.notice(Notice::warning(SqlState::new("01000"), "order has no effect on an endpoint without sort"));
    }
    query.push_filters(&call)?;
    push_order(&mut query, &call, &tie_breakers)?;
    query.push(&format!(" LIMIT {} OFFSET {}", page.limit + 1, page.offset()));
    if call.is_set("count")? {
        let mut count = Template::default();
        push_source(count.push("SELECT count(*)"));
        count.push_filters(&call)?;
        let step = count.into_step(&session)?;
        page.total = fetch_integer(&mut session, &step).await?.map(i64::cast_unsigned);
    }
    let work = Work::new(query.into_step(&session)?, Presentation { page: Some(page), ..presentation });
    call.respond(session, work).await
}

/// Tags a result that is complete in memory with a digest of its content, which is the same on every node. Responds with 304 if
/// the client has that tag.
async fn add_etag(response: Response, known: &str) -> Result<Response> {
    if response.status() != StatusCode::OK || response.body().size_hint().exact().is_none() {
        return Ok(response);
    }
    let (mut parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.map_err(|e| Error::internal("a response is incomplete").source(e))?;
    let is_envelope = parts.headers.get(header::CONTENT_TYPE).is_some_and(|given| given == Format::Json.content_type());
    let tail = is_envelope.then(|| body.windows(ENVELOPE_TAIL.len()).rposition(|window| window == ENVELOPE_TAIL));
    let etag = format!("\"{}\"", compute_etag(&body[..tail.flatten().unwrap_or(body.len())]));
    parts.headers.insert(header::ETAG, HeaderValue::try_from(format!("W/{etag}")).expect("a digest is ASCII"));
    // Each use is validated, since rights may have changed; and no proxy stores one role's rows for another.
    parts.headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
    parts.headers.insert(header::VARY, HeaderValue::from_static("accept"));
    if known.contains(&etag) {
        parts.status = StatusCode::NOT_MODIFIED;
        return Ok(Response::from_parts(parts, Body::empty()));
    }
    Ok(Response::from_parts(parts, body.into()))
}

/// The OpenAPI path items of the endpoints that the session's role may call, without those that cannot be planned.
pub(crate) async fn describe_paths(session: &mut Session, tenant: &str) -> Result<Vec<(String, Value)>> {
    session.pass_barrier().await?;
    let endpoints = Endpoint::list(&*session.context()?)?;
    session.end_implicit(true).await?;
    let mut paths = Vec::new();
    for endpoint in endpoints {
        endpoint.apply_settings(session)?;
        let signature = endpoint.describe(&session.context()?);
        session.end_implicit(true).await?;
        let path = build_path(tenant, "endpoints", endpoint.path_name());
        paths.extend(signature.map(|signature| (path, json!({"get": describe_operation(&endpoint, &signature)}))));
        tokio::task::yield_now().await;
    }
    Ok(paths)
}

fn describe_operation(endpoint: &Endpoint, signature: &Signature) -> Value {
    let name = endpoint.path_name();
    let route = describe_get(&format!("endpoint_{name}"), name);
    let mut operation = endpoint.comment().into_iter().fold(route, Route::describe).operation;
    let own = signature.parameters.iter().map(|parameter| {
        let default = parameter.default.as_ref().map(|default| format!(" DEFAULT {default}")).unwrap_or_default();
        json!({
            "name": parameter.name,
            "in": "query",
            "required": parameter.default.is_none(),
            "schema": {"type": find_scalar_type(&parameter.ty).unwrap_or("string")},
            "description": format!("{}{default}", parameter.ty),
        })
    });
    let common = operation["parameters"].as_array().into_iter().flatten().filter(|parameter| parameter["in"] != "path");
    operation["parameters"] = Value::from_iter(own.chain(common.cloned()));
    let columns = signature.columns.iter().map(|column| (column.name.clone(), describe_column(&column.ty)));
    let row = json!({"type": ["object", "array"], "properties": Map::from_iter(columns)});
    operation["responses"]["200"]["content"][JSON]["schema"] =
        json!({"allOf": [reference("Result"), {"properties": {"data": array(row)}}]});
    operation
}

/// The type in JSON Schema; none for arrays, rows and JSON.
fn find_scalar_type(ty: &SqlType) -> Option<&'static str> {
    match ty.base() {
        SqlType::Boolean => Some("boolean"),
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => Some("integer"),
        SqlType::Real | SqlType::Double | SqlType::Numeric(_) => Some("number"),
        SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_) | SqlType::Bytea => Some("string"),
        SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz => Some("string"),
        _ => None,
    }
}

fn describe_column(ty: &SqlType) -> Value {
    let mut schema = json!({"description": ty.to_string()});
    if let Some(scalar) = find_scalar_type(ty) {
        // NaN is a string, and so are wide numbers with `numbers=string`.
        let may_be_string = scalar == "number" || *ty.base() == SqlType::BigInt;
        schema["type"] = Value::from_iter([scalar, "null"].into_iter().chain(may_be_string.then_some("string")));
    }
    schema
}
