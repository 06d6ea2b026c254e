//! `GET /reports/{tenant}/{name}.pdf`: a report, rendered in a session of the caller.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{ConnectInfo, Path, Query, State};
use axum::http::{HeaderMap, HeaderName, Method, header};
use axum::response::{IntoResponse, Response};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;
use sightline_reports::{Address, Format, ReportFile, download};
use sightline_server_http::caller::Caller;
use sightline_server_http::route::Route;
use sightline_server_http::router::Shared;
use sightline_sql::chart::pass::SIGNATURE;

use crate::chart::PICTURE_POLICY;
use crate::message::refuse_viewer;

/// A percent-encoded JSON array.
const WARNINGS: HeaderName = HeaderName::from_static("x-sightline-warnings");
/// Proxies limit the size of headers.
const WARNINGS_BYTES_MAX: usize = 1000;

pub(crate) fn route() -> Route {
    Route::plain(Method::GET, "/reports/{tenant}/{file}", "getReport", "Render a report", get)
        .tag("Charts")
        .describe(
            "The extension is pdf, xlsx, csv, html or json. The query string holds the parameters and options, and the \
             signature of a signed address.",
        )
        .response(200, "The report, in the format of the extension.", Some(("*/*", json!({}))))
}

async fn get(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Path((tenant, file)): Path<(String, String)>,
    Query(mut arguments): Query<Vec<(String, String)>>,
    headers: HeaderMap,
) -> Response {
    let signature = arguments.extract_if(.., |(name, _)| name == SIGNATURE).last();
    let address = Address::new(&file, arguments, Format::Html);
    let rendered = async {
        let (caller, request) = (Caller::new(&shared, peer, &tenant, &headers)?, address.build_signed_request());
        let user = caller.authenticate_viewer(signature.as_ref().map(|(_, value)| value.as_str()), &request).await?;
        download(&mut caller.session(user).await?, &address).await
    };
    Box::pin(rendered).await.map_or_else(|e| refuse_viewer(&e, &headers, signature.is_some()), build_response)
}

fn build_response(ReportFile { name, format, bytes, warnings }: ReportFile) -> Response {
    let encode = |text: &str| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
    let disposition = if matches!(format, Format::Xlsx | Format::Csv) { "attachment" } else { "inline" };
    let ascii = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c), "_");
    let mut length = 0;
    let warnings = warnings.into_iter().take_while(|warning| {
        length += warning.len();
        length <= WARNINGS_BYTES_MAX
    });
    let headers = [
        (header::CONTENT_TYPE, format.mime().to_string()),
        (
            header::CONTENT_DISPOSITION,
            format!("{disposition}; filename=\"{ascii}\"; filename*=UTF-8''{}", encode(&name)),
        ),
        (header::CONTENT_SECURITY_POLICY, PICTURE_POLICY.to_string()),
        (header::CACHE_CONTROL, "private, no-store".to_string()),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_string()),
        (header::REFERRER_POLICY, "no-referrer".to_string()),
        (WARNINGS, encode(&serde_json::Value::from_iter(warnings).to_string())),
    ];
    (headers, bytes).into_response()
}
