//! `POST /hooks/{tenant}/{source}`. The signature is the request's only credential.

use std::time::Duration;

use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use sightline_auth::network::check_address;
use sightline_push::Webhook;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::{Failure, JSON, succeed};
use sightline_server_http::route::Route;
use sightline_server_http::schema::reference;
use sightline_storage::error::{Error, SqlState};

use crate::{TAG, adjust_status, fill_payload, read_header, read_length, suggest_retry};

/// A sender is unknown until its body has arrived, and must not hold memory for long.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn route() -> Route {
    Route::api(Method::POST, "/hooks/{tenant}/{source}", "deliverWebhook", "Deliver a signed webhook", deliver)
        .tag(TAG)
        .public()
        .describe("The headers are those of the source's signature: standard, github, stripe or hmac.")
        .any_query()
        .json_body(json!({}))
        .response(200, "The row is committed, or its id was known.", Some((JSON, reference("Item"))))
}

async fn deliver(call: Call) -> Result<Response, Failure> {
    Box::pin(store(call)).await.or_else(|failure| {
        let mut response = suggest_retry(adjust_status(failure).into_response());
        response.headers_mut().remove(header::WWW_AUTHENTICATE);
        Ok(response)
    })
}

async fn store(mut call: Call) -> Result<Response, Failure> {
    let (database, address) = (call.caller()?.database.clone(), call.peer.ip().to_canonical());
    let webhook = Webhook::find(&database, &call.tenant, call.path("source"))?;
    check_address(&database, &call.tenant, Some(webhook.owner()), address)?;
    if read_header(&call.headers, "content-encoding").is_some_and(|encoding| !encoding.eq_ignore_ascii_case("identity"))
    {
        let failure = Failure::invalid("Content-Encoding", "must be identity");
        return Err(failure.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
    }
    let mut payload = webhook.create_payload();
    payload.check_length(read_length(&call.headers))?;
    let filled = tokio::time::timeout(BODY_TIMEOUT, fill_payload(&mut call, &mut payload, |_| Ok(()))).await;
    filled.map_err(|_| Error::new(SqlState::QUERY_CANCELED, "the body did not arrive in time"))??;
    let headers = |name: &str| read_header(&call.headers, name).map(str::to_string);
    let (id, is_new) = webhook.deliver(&headers, payload, address).await?;
    Ok(succeed(StatusCode::OK, json!({"id": id, "duplicate": !is_new})))
}
