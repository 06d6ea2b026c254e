//! Serves the web console of `clients/console`. Its files are public: it gets all data from the HTTP API and the WebSocket.

mod files;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use sightline_server_http::error::answer;
use sightline_server_http::interface::Interface;
use sightline_server_http::router::Shared;
use sightline_storage::error::SqlState;

use self::files::read_file;

pub const INTERFACE: Interface = Interface { build_pages: routes, templates: &[TEMPLATE], ..Interface::new(Vec::new) };

pub const PATH: &str = "/console/";
/// What metrics and logs call all paths below [`PATH`].
const TEMPLATE: &str = "/console/{*path}";

/// The SQL editor adds style elements while it runs.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data: blob:; \
     connect-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
const HTML: &str = "text/html; charset=utf-8";
const TEXT: &str = "text/plain; charset=utf-8";
const NOT_BUILT: &str = "This server has no console. Build it with ./dev build, or with cargo where npm is installed, \
     or set console_dir to the folder that clients/console/build.sh prints.\n";

/// These are pages, so they are not in the API's list of routes.
fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/", get(redirect))
        .route("/console", get(redirect))
        .route(PATH, get(serve_file))
        .route(TEMPLATE, get(serve_file))
}

async fn redirect(uri: Uri) -> Redirect {
    Redirect::temporary(&uri.query().map_or_else(|| PATH.to_string(), |query| format!("{PATH}?{query}")))
}

async fn serve_file(State(shared): State<Arc<Shared>>, uri: Uri, headers: HeaderMap) -> Response {
    let path = uri.path().strip_prefix(PATH).unwrap_or_default();
    let is_asset = path.starts_with("assets/");
    let (name, media_type) = match path {
        _ if is_asset && path.ends_with(".js") => (path, "text/javascript; charset=utf-8"),
        _ if is_asset && path.ends_with(".css") => (path, "text/css; charset=utf-8"),
        _ if is_asset => return report_missing_asset(),
        "licenses.txt" => (path, TEXT),
        // The page's own router resolves every other path.
        _ => ("index.html", HTML),
    };
    let is_gzipped = accepts_gzip(&headers);
    let name = if is_gzipped { format!("{name}.gz") } else { name.to_string() };
    let content = match read_file(shared.console_dir.as_deref(), &name).await {
        Some(content) => content,
        None if is_asset => return report_missing_asset(),
        None => return (StatusCode::NOT_FOUND, [(header::CONTENT_TYPE, TEXT)], NOT_BUILT).into_response(),
    };
    let headers = [
        (header::CONTENT_TYPE, media_type),
        // The name of an asset has a hash of its content.
        (header::CACHE_CONTROL, if is_asset { "public, max-age=31536000, immutable" } else { "no-cache" }),
        (header::VARY, "Accept-Encoding"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        // An address can hold the text of a query.
        (header::REFERRER_POLICY, "same-origin"),
    ];
    let mut response = (headers, content).into_response();
    if is_gzipped {
        response.headers_mut().insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    response
}

fn report_missing_asset() -> Response {
    answer(StatusCode::NOT_FOUND, SqlState::UNDEFINED_OBJECT.as_str(), "the console has no such file", None)
}

fn accepts_gzip(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(header::ACCEPT_ENCODING).into_iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|item| {
        let (coding, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        let weight = weight.trim().strip_prefix("q=").and_then(|number| number.parse::<f32>().ok());
        coding.trim().eq_ignore_ascii_case("gzip") && weight.is_some_and(|weight| weight > 0.0)
    })
}
