//! Finds the tenant of a call, and exchanges a password for the token that Flight clients expect from a handshake.
//!
//! The token is the sealed password. Each call checks that password again, so a change of it or of the role counts at once.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::Next;
use axum::response::Response;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use percent_encoding::percent_decode;
use serde::{Deserialize, Serialize};
use sightline_server_core::authenticate::visit::refuse_token;
use sightline_server_http::caller::{Caller, find_open, read_authorization};
use sightline_server_http::destination::find_bearer_tenant;
use sightline_server_http::params::check_text;
use sightline_server_http::relay::Destination;
use sightline_server_http::router::Shared;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::error::{Error, Result};

use crate::status;

const TOKEN_PREFIX: &str = "slf_";
const PURPOSE: &[u8] = b"flight token";
/// `database` is what clients of other Flight SQL servers send.
const TENANT_HEADERS: [&str; 2] = ["tenant", "database"];

#[derive(Deserialize, Serialize)]
struct Token {
    tenant: String,
    /// The header of the handshake; none on trust.
    authorization: Option<String>,
    expires_us: i64,
}

/// The value of `authorization` for the later calls of a client that has been admitted.
pub(crate) fn issue_token(caller: &Caller) -> Result<String> {
    let visit = caller.visit();
    if let Some(token) = caller.authorization("bearer") {
        return Ok(format!("Bearer {token}"));
    }
    let lifetime_us = i64::try_from(visit.issuer().lifetimes.session.as_micros()).unwrap_or(i64::MAX);
    let token = Token {
        tenant: visit.tenant.to_string(),
        authorization: caller.header(header::AUTHORIZATION).map(String::from),
        expires_us: caller.database.engine.clock().now_us().saturating_add(lifetime_us),
    };
    let plain = serde_json::to_vec(&token).map_err(|e| Error::internal("a token cannot be written").source(e))?;
    let sealed = caller.database.options.secret_key.sealed(PURPOSE, plain)?;
    Ok(format!("Bearer {TOKEN_PREFIX}{}", BASE64_URL_SAFE_NO_PAD.encode(sealed)))
}

/// The middleware that adds a [`Destination`].
pub(crate) async fn find_tenant(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    match name_tenant(&shared, &mut parts.headers).await {
        Ok(tenant) => parts.extensions.insert(Destination(tenant)),
        Err(e) => return status::refuse(e),
    };
    next.run(Request::from_parts(parts, body)).await
}

/// Also replaces a handshake's token by what it stands for.
async fn name_tenant(shared: &Shared, headers: &mut HeaderMap) -> Result<String> {
    if let Some(Token { tenant, authorization, .. }) = open_token(shared, headers)? {
        headers.remove(header::AUTHORIZATION);
        if let Some(value) = authorization {
            headers.insert(header::AUTHORIZATION, HeaderValue::try_from(value).map_err(|_| refuse_token())?);
        }
        // The home, if it is another node, reads the headers again.
        let encoded = percent_encoding::utf8_percent_encode(&tenant, percent_encoding::NON_ALPHANUMERIC).to_string();
        headers.insert(TENANT_HEADERS[0], HeaderValue::try_from(encoded).map_err(|_| refuse_token())?);
        return Ok(tenant);
    }
    // gRPC allows only ASCII in a header.
    let named = TENANT_HEADERS.into_iter().find_map(|name| headers.get(name).filter(|value| !value.is_empty()));
    let named = named.map(|value| percent_decode(value.as_bytes()).decode_utf8_lossy().into_owned());
    let tenant = match named {
        Some(named) => named,
        None => {
            let own = find_bearer_tenant(shared, headers).await?.unwrap_or_else(|| DEFAULT_TENANT.to_string());
            // Its writes must not follow a tenant that was swapped out.
            sightline_backup::find_former_name(&find_open(shared)?.0.engine.meta(), &own).unwrap_or(own)
        }
    };
    check_text(&tenant).map(|()| tenant)
}

/// None if the call has another credential.
fn open_token(shared: &Shared, headers: &HeaderMap) -> Result<Option<Token>> {
    let Some(text) = read_authorization(headers, "bearer").and_then(|token| token.strip_prefix(TOKEN_PREFIX)) else {
        return Ok(None);
    };
    let (database, _) = find_open(shared)?;
    let plain =
        BASE64_URL_SAFE_NO_PAD.decode(text).ok().and_then(|bytes| database.options.secret_key.opened(PURPOSE, bytes));
    let token = plain.and_then(|plain| serde_json::from_slice::<Token>(&plain).ok());
    let is_current = |token: &Token| token.expires_us > database.engine.clock().now_us();
    token.filter(is_current).map(Some).ok_or_else(refuse_token)
}
