//! Finds the tenant of a request whose path names none: in its token, else in its body or query string.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Query, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use serde::Deserialize;
use sightline_auth::{delegated, keys, sessions, tokens};
use sightline_macros::boxed;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::error::Result;
use sightline_storage::ids::{META_GROUP, TenantId};

use crate::caller::{find_open, read_authorization};
use crate::error::{answer, refused};
use crate::relay::Destination;
use crate::router::Shared;

const BODY_BYTES_MAX: usize = 16 << 10;
/// The sender is not authenticated yet.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Default, Deserialize)]
struct Hints {
    tenant: Option<String>,
    refresh_token: Option<String>,
}

#[boxed]
pub async fn read_body(body: Body) -> std::result::Result<Bytes, Response> {
    let too_large = format!("the body is incomplete, or has more than {BODY_BYTES_MAX} bytes");
    match tokio::time::timeout(BODY_TIMEOUT, axum::body::to_bytes(body, BODY_BYTES_MAX)).await {
        Ok(read) => read.map_err(|_| answer(StatusCode::PAYLOAD_TOO_LARGE, "54000", &too_large, None)),
        Err(_) => Err(answer(StatusCode::REQUEST_TIMEOUT, "57014", "the body did not arrive in time", None)),
    }
}

/// The middleware that adds a [`Destination`].
#[boxed]
pub async fn find(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    // A relay can repeat a request at another home only while its body is unread.
    let body = match if parts.method == Method::POST { read_body(body).await } else { Ok(Bytes::new()) } {
        Ok(body) => body,
        Err(refusal) => return refusal,
    };
    match name_tenant(&shared, &parts, serde_json::from_slice(&body).unwrap_or_default()).await {
        Ok(tenant) => parts.extensions.insert(Destination(tenant)),
        Err(e) => return refused(&e),
    };
    next.run(Request::from_parts(parts, Body::from(body))).await
}

async fn name_tenant(shared: &Shared, parts: &Parts, hints: Hints) -> Result<String> {
    let query = Query::<HashMap<String, String>>::try_from_uri(&parts.uri).ok();
    let named = hints.tenant.or_else(|| query?.0.remove("tenant"));
    let of_token = match parts.uri.path().rsplit('/').next() {
        Some("login" | "register") => find_name(shared, None).await?,
        Some("refresh") => find_name(shared, hints.refresh_token.as_deref().and_then(sessions::read_tenant)).await?,
        _ => find_bearer_tenant(shared, &parts.headers).await?,
    };
    Ok(of_token.or(named).filter(|name| !name.is_empty()).unwrap_or_else(|| DEFAULT_TENANT.to_string()))
}

/// The tenant that a request's API key or access token claims to belong to.
#[boxed]
pub async fn find_bearer_tenant(shared: &Shared, headers: &HeaderMap) -> Result<Option<String>> {
    let token = read_authorization(headers, "bearer").unwrap_or_default();
    let of_key = keys::restored::find_tenant(&find_open(shared)?.0.engine.meta(), keys::strip_secret(token));
    find_name(shared, of_key.or_else(|| delegated::read_tenant(token)).or_else(|| tokens::read_tenant(token))).await
}

async fn find_name(shared: &Shared, id: Option<TenantId>) -> Result<Option<String>> {
    let engine = &find_open(shared)?.0.engine;
    if id.is_some_and(|id| engine.is_clustered() && engine.meta().tenant(id).is_none()) {
        engine.barrier(&[META_GROUP]).await?;
    }
    // A token of an unknown tenant is refused like any other.
    Ok(id.and_then(|id| engine.meta().tenant(id).map(|tenant| tenant.name.clone())))
}
