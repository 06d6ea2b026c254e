//! `GET /api/v1/auth/oidc/{tenant}/{provider}` and its `/callback`: the login of a browser at an identity provider.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{ConnectInfo, Path, Query, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use sightline_auth::network::check_address;
use sightline_auth::oidc::flow;
use sightline_auth::oidc::flow::{Callback, LOGIN_SECONDS_MAX};
use sightline_server_http::caller::Caller;
use sightline_server_http::error::refused;
use sightline_server_http::router::Shared;
use sightline_server_http::{cookie, edge};
use sightline_storage::error::{Error, Result, SqlState};

/// `return_to` travels in a cookie, which browsers limit to 4 kB.
const RETURN_BYTES_MAX: usize = 1024;

/// Sends the browser to the provider.
pub(crate) async fn start(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Path((tenant, provider)): Path<(String, String)>,
    Query(arguments): Query<HashMap<String, String>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let starting = async {
        let caller = Caller::new(&shared, peer, &tenant, &headers)?;
        check_address(caller.database, &tenant, None, peer.ip())?;
        let return_to = arguments.get("return_to").map(|path| check_local_path(path)).transpose()?;
        let callback =
            edge::find_base_url(&headers).and_then(|base| base.join(&format!("{}/callback", uri.path())).ok());
        let callback = callback.ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid Host header"))?;
        let redirect = flow::start_login(caller.database, &tenant, &provider, callback.into(), return_to).await?;
        let mut response = redirect_to(redirect.url.as_str());
        let lifetime = Duration::from_secs(LOGIN_SECONDS_MAX);
        cookie::set(&mut response, cookie::LOGIN, &redirect.ticket, lifetime);
        if cookie::has_room_for_login(&headers) {
            cookie::set(&mut response, &cookie::name_login(&redirect.state), &redirect.ticket, lifetime);
        }
        Ok(response)
    };
    Box::pin(starting).await.unwrap_or_else(|e: Error| refuse_login(&e))
}

/// Redeems the provider's code, and gives the browser a session.
pub(crate) async fn finish(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Path((tenant, provider)): Path<(String, String)>,
    Query(arguments): Query<HashMap<String, String>>,
    headers: HeaderMap,
) -> Response {
    let state = arguments.get("state").map_or("", String::as_str);
    let names = [cookie::name_login(state), cookie::LOGIN.to_string()];
    let ticket = names.iter().find_map(|name| cookie::find(&headers, name));
    let callback =
        Callback { ticket: ticket.unwrap_or_default(), state, code: arguments.get("code").map(String::as_str) };
    let finishing = async {
        let caller = Caller::new(&shared, peer, &tenant, &headers)?;
        let verifying = async {
            check_address(caller.database, &tenant, None, peer.ip())?;
            flow::finish_login(caller.database, &tenant, &provider, callback).await
        };
        let (user, return_to) = verifying.await.inspect_err(|e| caller.report_refusal(e))?;
        let lifetime = cookie::adapt_issuer(caller.visit().issuer()).lifetimes.session;
        let session = caller.start_external_session(user, lifetime).await?;
        let mut response = return_to.map_or_else(|| cookie::describe_session(&session), |path| redirect_to(&path));
        cookie::set(&mut response, cookie::SESSION, &session, lifetime);
        for name in names.iter().filter(|name| cookie::find(&headers, name) == ticket) {
            cookie::clear(&mut response, name);
        }
        Ok(response)
    };
    Box::pin(finishing).await.unwrap_or_else(|e: Error| refuse_login(&e))
}

fn redirect_to(location: &str) -> Response {
    (StatusCode::SEE_OTHER, [(header::LOCATION, location), (header::REFERRER_POLICY, "no-referrer")]).into_response()
}

/// Without the challenge, for which a browser would ask for a password.
fn refuse_login(error: &Error) -> Response {
    let mut response = refused(error);
    response.headers_mut().remove(header::WWW_AUTHENTICATE);
    response
}

/// Accepts only a path on this server, so that a link cannot lead a user through the login to another site.
fn check_local_path(path: &str) -> Result<String> {
    let escape = |byte: u8| if byte.is_ascii_graphic() { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    let escaped = path.bytes().map(escape).collect::<String>();
    // Browsers read a backslash as a slash.
    if escaped.starts_with('/')
        && !escaped.starts_with("//")
        && !escaped.contains('\\')
        && escaped.len() <= RETURN_BYTES_MAX
    {
        return Ok(escaped);
    }
    let message = format!("return_to must be a path on this server, of at most {RETURN_BYTES_MAX} bytes");
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
}
