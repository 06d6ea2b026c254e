//! GraphQL, at `…/graphql`: datasets, SQL, charts, uploads, and a typed field for each endpoint that the caller may use.
//!
//! A request has one session. Its root fields run one after another, each as a transaction of its own.

mod endpoints;
mod fields;
mod limits;
mod operation;
mod runner;
mod tokens;
mod values;

use std::collections::HashSet;
use std::sync::Arc;

use async_graphql::dynamic::{Object, Scalar, Schema};
use async_graphql::{ErrorExtensionValues, Request, ServerError, Value, Variables};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::{Failure, JSON, build_response};
use sightline_server_http::interface::Interface;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, object, open_object, string};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};

use self::runner::Runner;

pub const INTERFACE: Interface = Interface::new(routes);

const PATH: &str = "/api/v1/tenants/{tenant}/graphql";
const TEXT: &str = "text/plain; charset=utf-8";

/// The scalars beyond GraphQL's own.
const JSON_SCALAR: &str = "JSON";
const BIG_INT: &str = "BigInt";
const DECIMAL: &str = "Decimal";

/// Prepares a user's text for a description.
type Escape = fn(&str) -> String;
type Checked<T> = Result<T, Box<ServerError>>;

fn routes() -> Vec<Route> {
    let optional = |ty: &str| json!({"type": [ty, "null"]});
    let members = json!({
        "query": string(),
        "operationName": optional("string"),
        "variables": optional("object"),
        "extensions": optional("object"),
    });
    let mut request = object(members, &["query"]);
    request["examples"] = json!([{"query": "{ datasets { schema name } }"}]);
    let response = open_object(json!({"data": optional("object"), "errors": array(json!({"type": "object"}))}), &[]);
    let routes = [
        Route::api(Method::POST, PATH, "runGraphql", "Run a GraphQL operation", serve_post)
            .describe("An error in the document, or in a field, is reported in errors, with the status 200.")
            .json_body(request)
            .response(200, "The result.", Some((JSON, response.clone()))),
        Route::api(Method::GET, PATH, "getGraphqlSchema", "Read the GraphQL schema, or run a query", serve_get)
            .query("query", string(), "A document. Its operation cannot be a mutation.")
            .query("operationName", string(), "The operation to run.")
            .query("variables", string(), "A JSON object.")
            .query("extensions", string(), "It is ignored.")
            .response(200, "The schema definition, or the result of the query.", Some(("text/plain", string())))
            .response(200, "The schema definition, or the result of the query.", Some((JSON, response))),
    ];
    routes.into_iter().map(|route| route.tag("GraphQL")).collect()
}

async fn serve_get(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    if call.arguments.is_empty() {
        let schema = Box::pin(build_schema(&mut session, None, tokens::escape_description)).await?;
        return Ok(build_response(StatusCode::OK, TEXT, schema.sdl()));
    }
    if may_be_forged(&call.headers) {
        let error = Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "a link on another site cannot run a query");
        return Err(error.hint("Use POST.").into());
    }
    let mut members = Vec::new();
    for (name, text) in call.arguments.iter().filter(|(_, text)| !text.is_empty()) {
        members.push((name.clone(), if name == "variables" { Json::parse(text)? } else { Json::Text(text.clone()) }));
    }
    Box::pin(run_operation(call, session, parse_request(Json::Object(members))?, false)).await
}

/// A query can call functions with effects. For a link or an image, a browser sends its cookie or password but no `Origin`.
fn may_be_forged(headers: &HeaderMap) -> bool {
    let starts_with = |name, prefix: &[u8]| headers.get(name).is_some_and(|value| value.as_bytes().starts_with(prefix));
    !headers.contains_key(header::ORIGIN)
        && match headers.get("sec-fetch-site") {
            Some(site) => site != "same-origin" && site != "none",
            // Without TLS a browser does not say where a request comes from.
            None => starts_with(header::USER_AGENT, b"Mozilla/") && !starts_with(header::AUTHORIZATION, b"Bearer "),
        }
}

async fn serve_post(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_any_session().await?;
    if call.headers.contains_key("idempotency-key") {
        let error = Error::unsupported("a GraphQL request cannot have an Idempotency-Key");
        return Err(Failure::from(error).with_field("Idempotency-Key"));
    }
    let body = call.read_json(&session).await?;
    Box::pin(run_operation(call, session, parse_request(body)?, true)).await
}

async fn run_operation(
    call: Call,
    mut session: Session,
    mut request: Request,
    may_mutate: bool,
) -> Result<Response, Failure> {
    let roots = match limits::check_request(&mut request).and_then(|()| operation::prepare_operation(&mut request)) {
        Ok(roots) => roots,
        Err(error) => return write_response(async_graphql::Response::from_errors(vec![*error])).await,
    };
    if !may_mutate && roots.iter().any(|root| root.is_mutation) {
        let failure =
            Failure::invalid("query", "is a mutation, which needs POST").with_status(StatusCode::METHOD_NOT_ALLOWED);
        return Ok(([(header::ALLOW, "POST")], failure).into_response());
    }
    let wanted = roots.iter().map(|root| root.name.clone()).collect::<HashSet<_>>();
    let is_inspected = wanted.contains("__schema") || wanted.contains("__type");
    let schema = Box::pin(build_schema(&mut session, (!is_inspected).then_some(&wanted), str::to_string)).await?;
    // It counts the memory of the results, so it lives until they are written.
    let runner = Arc::new(Runner::new(call, session, &roots));
    let mut response = Box::pin(schema.execute(request.data(Arc::clone(&runner)))).await;
    match &mut response.data {
        Value::Object(members) => members.sort_by_cached_key(|key, _| roots.iter().position(|root| *key == root.key)),
        // Every field was skipped.
        data if response.errors.is_empty() => *data = values::build_object([]),
        _ => {}
    }
    write_response(response).await
}

fn parse_request(body: Json) -> Result<Request, Failure> {
    let mut fields = Fields::new(body, "", &["query", "operationName", "variables", "extensions"])?;
    let mut request = Request::new(fields.require_text("query")?);
    request.operation_name = fields.take_text("operationName")?;
    let variables = Json::Object(fields.take_object("variables")?.unwrap_or_default());
    Ok(request.variables(Variables::from_value(values::from_json(variables))))
}

async fn write_response(mut response: async_graphql::Response) -> Result<Response, Failure> {
    // These come from parsing and validation.
    for error in response.errors.iter_mut().filter(|error| error.extensions.is_none()) {
        set_code(error, SqlState::SYNTAX_ERROR);
    }
    let written = tokio::task::spawn_blocking(move || serde_json::to_vec(&response)).await;
    let body = written.ok().and_then(Result::ok).ok_or_else(|| Error::internal("a response cannot be written"))?;
    Ok(build_response(StatusCode::OK, JSON, body))
}

fn refuse_document(code: SqlState, message: String) -> Box<ServerError> {
    let mut error = ServerError::new(message, None);
    set_code(&mut error, code);
    Box::new(error)
}

fn set_code(error: &mut ServerError, code: SqlState) {
    error.extensions.get_or_insert_with(ErrorExtensionValues::default).set("code", code.as_str());
}

/// With `wanted`, only the endpoints of those fields are planned and included.
async fn build_schema(session: &mut Session, wanted: Option<&HashSet<String>>, escape: Escape) -> Result<Schema> {
    let scalars = [
        (JSON_SCALAR, "Any JSON value."),
        (BIG_INT, "A 64-bit integer. It is returned as a string."),
        (DECIMAL, "An exact number. It is returned as a string."),
    ];
    let (query, mutation) = (fields::add_queries(Object::new("Query")), fields::add_mutations(Object::new("Mutation")));
    let (query, rows) = endpoints::add_fields(session, query, wanted, escape).await?;
    let builder = scalars.into_iter().fold(Schema::build("Query", Some("Mutation"), None), |builder, (name, text)| {
        builder.register(Scalar::new(name).description(text))
    });
    let types = fields::list_types().into_iter().chain(rows.into_iter().chain([query, mutation]).map(Into::into));
    let built = types.fold(builder, |builder, ty| builder.register(ty)).finish();
    built.map_err(|e| Error::internal(format!("the GraphQL schema is invalid: {e}")))
}
