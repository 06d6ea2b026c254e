//! The cookies of browsers, and the header that protects them from cross-site request forgery.
//!
//! The session cookie holds an access token. The CSRF token is a hash of it, so no node stores one, and only a page that
//! could read a response of this server knows it.

use std::time::Duration;

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use ring::digest::{SHA256, digest};
use serde_json::json;
use sightline_auth::sessions::{Lifetimes, SessionIssuer};
use sightline_storage::error::{Error, Result, SqlState};

use crate::error::refused;

/// With this prefix, a browser lets no other host and no plain connection set the cookie.
pub const SESSION: &str = "__Host-sightline_session";
/// The latest login at an identity provider that is in progress.
pub const LOGIN: &str = "__Host-sightline_login";
/// Proxies refuse a request with more than about 8 kB of cookies.
const LOGIN_BYTES_MAX: usize = 3 << 10;
const SESSION_LIFETIME_MAX: Duration = Duration::from_hours(12);

const CSRF_HEADER: &str = "x-csrf-token";
/// These take their credential from the body, so a stale cookie must not stand in their way.
const WITHOUT_COOKIE: [&str; 3] = ["/api/v1/auth/login", "/api/v1/auth/register", "/api/v1/auth/refresh"];

/// A browser cannot refresh a token by itself, so its token lasts as long as its session, which is shorter instead.
pub fn adapt_issuer(issuer: SessionIssuer<'_>) -> SessionIssuer<'_> {
    let lifetime = issuer.lifetimes.session.min(SESSION_LIFETIME_MAX);
    SessionIssuer { lifetimes: Lifetimes { access: lifetime, session: lifetime }, ..issuer }
}

/// As bytes, because another program's cookie on the same line may not be ASCII.
fn list_pairs(headers: &HeaderMap) -> impl Iterator<Item = &[u8]> {
    headers
        .get_all(header::COOKIE)
        .into_iter()
        .flat_map(|line| line.as_bytes().split(|b| *b == b';'))
        .map(<[u8]>::trim_ascii)
}

/// The cookie of the login with this `state`, which a login in another tab does not replace.
pub fn name_login(state: &str) -> String {
    format!("{LOGIN}_{}", &hash(state.as_bytes())[..8])
}

pub fn has_room_for_login(headers: &HeaderMap) -> bool {
    list_pairs(headers).filter(|pair| pair.starts_with(LOGIN.as_bytes())).map(<[u8]>::len).sum::<usize>()
        < LOGIN_BYTES_MAX
}

pub fn find<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let value = list_pairs(headers).find_map(|pair| pair.strip_prefix(name.as_bytes())?.strip_prefix(b"="))?;
    std::str::from_utf8(value).ok().filter(|value| !value.is_empty())
}

pub fn set(response: &mut Response, name: &str, value: &str, lifetime: Duration) {
    let text = format!("{name}={value}; Max-Age={}; Path=/; HttpOnly; Secure; SameSite=Lax", lifetime.as_secs());
    let headers = response.headers_mut();
    headers.append(header::SET_COOKIE, HeaderValue::try_from(text).expect("the values are base64"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
}

pub fn clear(response: &mut Response, name: &str) {
    set(response, name, "", Duration::ZERO);
}

fn hash(bytes: &[u8]) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, bytes))
}

fn derive_csrf_token(session: &str) -> String {
    hash(format!("csrf {session}").as_bytes())
}

/// Presents the session cookie as a bearer token, unless the request has another credential.
///
/// # Errors
/// 42501 for a method that may change something, without the session's CSRF token.
pub(crate) fn promote(request: &mut Request) -> Result<()> {
    let headers = request.headers();
    let Some(session) = find(headers, SESSION) else { return Ok(()) };
    if headers.contains_key(header::AUTHORIZATION) || WITHOUT_COOKIE.contains(&request.uri().path()) {
        return Ok(());
    }
    // Hashes are compared, so that the time reveals nothing of the token.
    let given = headers.get(CSRF_HEADER).map(|token| hash(token.as_bytes()));
    if !request.method().is_safe() && given != Some(hash(derive_csrf_token(session).as_bytes())) {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "the header X-CSRF-Token is missing or wrong")
            .hint("GET /api/v1/auth/csrf returns its value."));
    }
    let bearer = HeaderValue::try_from(format!("Bearer {session}")).expect("it was part of a header");
    request.headers_mut().insert(header::AUTHORIZATION, bearer);
    Ok(())
}

/// The response that gives a page the CSRF token of a session.
pub fn describe_session(session: &str) -> Response {
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (headers, format!("{}\n", json!({ "csrf_token": derive_csrf_token(session) }))).into_response()
}

/// `GET /api/v1/auth/csrf`.
pub fn get_csrf_token(headers: &HeaderMap) -> Response {
    let missing = || refused(&Error::new(SqlState::UNDEFINED_OBJECT, "the request has no session cookie"));
    find(headers, SESSION).map_or_else(missing, describe_session)
}
