//! Lets the pages of the sites in `http_origins` call the API. Cookies are never allowed: such a page sends a bearer token.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use url::{Origin, Url};

/// How many seconds a browser may reuse a preflight. The origin of each request is checked all the same.
const MAX_AGE: &str = "7200";

/// The request's `Origin`, if it is one of `origins`.
pub(crate) fn find_listed_origin(origins: &[Origin], headers: &HeaderMap) -> Option<HeaderValue> {
    let value = headers.get(header::ORIGIN)?;
    origins.contains(&Url::parse(value.to_str().ok()?).ok()?.origin()).then(|| value.clone())
}

pub(crate) fn is_preflight(request: &Request) -> bool {
    request.method() == Method::OPTIONS && request.headers().contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
}

pub(crate) fn answer_preflight(request: &HeaderMap) -> Response {
    let allowed = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, HEAD, POST, PUT, PATCH, DELETE"),
        (header::ACCESS_CONTROL_MAX_AGE, MAX_AGE),
    ];
    let mut response = (StatusCode::NO_CONTENT, allowed).into_response();
    // A wildcard would not cover Authorization.
    for names in request.get_all(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        response.headers_mut().append(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    response
}

/// Without an origin, it only keeps caches from serving the response to a request that has one.
pub(crate) fn add_headers(response: &mut HeaderMap, origin: Option<HeaderValue>) {
    response.append(header::VARY, HeaderValue::from_static("Origin"));
    if let Some(origin) = origin {
        response.entry(header::ACCESS_CONTROL_ALLOW_ORIGIN).or_insert(origin);
        response.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    }
}
