//! `GET /charts/{tenant}/{name}.png` and `GET /dashboards/{tenant}/{name}`: pictures, drawn in a session of who asks.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{ConnectInfo, Path, Query, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use sightline_server_http::caller::Caller;
use sightline_server_http::router::Shared;
use sightline_sql::chart::pass::SIGNATURE;
use sightline_sql::chart::{Format, Picture, Request, policy};
use sightline_storage::catalog::ObjectKind;

use crate::dashboard::load_assets;
use crate::message::refuse_viewer;

/// What is no page runs no script and loads nothing, even if it is opened as one.
pub(crate) const PICTURE_POLICY: &str = "default-src 'none'; img-src data:; style-src 'unsafe-inline'";

/// Both endpoints.
pub(crate) async fn get(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Path((tenant, file)): Path<(String, String)>,
    Query(mut arguments): Query<Vec<(String, String)>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let signature = arguments.extract_if(.., |(name, _)| name == SIGNATURE).last();
    let kind = if uri.path().starts_with("/charts/") { ObjectKind::Chart } else { ObjectKind::Dashboard };
    let request = Request::new(kind, &file, arguments);
    let drawn = async {
        let caller = Caller::new(&shared, peer, &tenant, &headers)?;
        let user = caller.authenticate_viewer(signature.as_ref().map(|(_, value)| value.as_str()), &request).await?;
        let known = caller.header(header::IF_NONE_MATCH).unwrap_or_default();
        caller.session(user).await?.draw_with_assets(&request, known, load_assets()).await
    };
    Box::pin(drawn)
        .await
        .map_or_else(|e| refuse_viewer(&e, &headers, signature.is_some()), |picture| answer(&request, picture))
}

fn answer(request: &Request, Picture { bytes, etag, alt_text: _ }: Picture) -> Response {
    let format = request.format;
    let is_board = request.kind == ObjectKind::Dashboard && request.arguments.iter().all(|(name, _)| name != "panel");
    let page_policy = if is_board { load_assets().policy() } else { policy() };
    let charset = if format.mime().starts_with("text/") { "; charset=utf-8" } else { "" };
    let own = [(header::CONTENT_TYPE, format!("{}{charset}", format.mime())), (header::ETAG, format!("\"{etag}\""))];
    let always = [
        (header::CONTENT_SECURITY_POLICY, if format == Format::Html { page_policy } else { PICTURE_POLICY }),
        // Each look is asked for, since rights may have changed; and no proxy keeps one role's picture for another.
        (header::CACHE_CONTROL, "private, no-cache"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
    ];
    (if bytes.is_some() { StatusCode::OK } else { StatusCode::NOT_MODIFIED }, own, always, bytes.unwrap_or_default())
        .into_response()
}
