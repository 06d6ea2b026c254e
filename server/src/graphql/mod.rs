//! GraphQL, at `…/graphql`: datasets, SQL, charts, uploads, and a typed field for each endpoint that the caller may use.
//!
//! A request has one session. Its root fields run one after another, each as a transaction of its own.

mod endpoints;
mod fields;
mod limits;
mod operation;
mod runner;
mod values;

use std::collections::HashSet;
use std::sync::Arc;

use async_graphql::dynamic::{Object, Scalar, Schema};
use async_graphql::{ErrorExtensionValues, Request, ServerError, Value, Variables};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};

use self::runner::Runner;
use crate::api::call::Call;
use crate::api::envelope::{Failure, JSON, build_response};
use crate::api::json::{Fields, Json};
use crate::api::route::Route;
use crate::api::schema::{array, object, open_object, string};

const PATH: &str = "/api/v1/tenants/{tenant}/graphql";
const TEXT: &str = "text/plain; charset=utf-8";

/// The scalars beyond GraphQL's own.
const JSON_SCALAR: &str = "JSON";
const BIG_INT: &str = "BigInt";
const DECIMAL: &str = "Decimal";

type Checked<T> = Result<T, Box<ServerError>>;

pub(crate) fn routes() -> Vec<Route> {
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
        Route::api(Method::POST, PATH, "runGraphql", "Run a GraphQL operation", run_operation)
            .describe("An error in the document, or in a field, is reported in errors, with the status 200.")
            .json_body(request)
            .response(200, "The result.", Some((JSON, response))),
        Route::api(Method::GET, PATH, "getGraphqlSchema", "Read the GraphQL schema", get_schema).response(
            200,
            "The schema definition, with the endpoints that the caller may use.",
            Some(("text/plain", string())),
        ),
    ];
    routes.into_iter().map(|route| route.tag("GraphQL")).collect()
}

async fn get_schema(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    let schema = Box::pin(build_schema(&mut session, None)).await?;
    Ok(build_response(StatusCode::OK, TEXT, schema.sdl()))
}

async fn run_operation(mut call: Call) -> Result<Response, Failure> {
    let mut session = call.open_any_session().await?;
    if call.headers.contains_key("idempotency-key") {
        let error = Error::unsupported("a GraphQL request cannot have an Idempotency-Key");
        return Err(Failure::from(error).with_field("Idempotency-Key"));
    }
    let body = call.read_json(&session).await?;
    let mut request = parse_request(body)?;
    let roots = match limits::check_request(&mut request).and_then(|()| operation::prepare_operation(&mut request)) {
        Ok(roots) => roots,
        Err(error) => return write_response(async_graphql::Response::from_errors(vec![*error])).await,
    };
    let wanted = roots.iter().map(|root| root.name.clone()).collect::<HashSet<_>>();
    let is_inspected = wanted.contains("__schema") || wanted.contains("__type");
    let schema = Box::pin(build_schema(&mut session, Some(&wanted).filter(|_| !is_inspected))).await?;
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
async fn build_schema(session: &mut Session, wanted: Option<&HashSet<String>>) -> Result<Schema> {
    let scalars = [
        (JSON_SCALAR, "Any JSON value."),
        (BIG_INT, "A 64-bit integer. It is returned as a string."),
        (DECIMAL, "An exact number. It is returned as a string."),
    ];
    let (query, mutation) = (fields::add_queries(Object::new("Query")), fields::add_mutations(Object::new("Mutation")));
    let (query, rows) = endpoints::add_fields(session, query, wanted).await?;
    let builder = scalars.into_iter().fold(Schema::build("Query", Some("Mutation"), None), |builder, (name, text)| {
        builder.register(Scalar::new(name).description(text))
    });
    let types = fields::list_types().into_iter().chain(rows.into_iter().chain([query, mutation]).map(Into::into));
    let built = types.fold(builder, |builder, ty| builder.register(ty)).finish();
    built.map_err(|e| Error::internal(format!("the GraphQL schema is invalid: {e}")))
}
