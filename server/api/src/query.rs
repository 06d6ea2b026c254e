//! `POST …/query`: the client's own SQL.

use axum::http::Method;
use axum::response::Response;
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, object, string};
use sightline_server_http::statements::parse_request;
use sightline_server_http::work::Work;

pub(crate) fn routes() -> Vec<Route> {
    let fields = json!({"sql": string(), "params": array(json!({}))});
    let mut single = object(fields, &["sql"]);
    let several = object(json!({"statements": array(single.clone())}), &["statements"]);
    single["examples"] = json!([{"sql": "SELECT $1::int + 1 AS n", "params": [41]}]);
    vec![
        Route::api(Method::POST, "/api/v1/tenants/{tenant}/query", "runQuery", "Run SQL", run_query)
            .tag("Query")
            .describe(
                "The statements of a request are one transaction. The response holds the result of the last. \
                 params binds $1, $2 and so on.",
            )
            .json_body(json!({"oneOf": [single, several]}))
            .returns_rows(200),
    ]
}

async fn run_query(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let presentation = call.present()?;
    let body = call.read_json(&session).await?;
    let steps = parse_request(&session, body)?;
    call.respond(session, Work { steps, presentation }).await
}
