//! What every request passes on the node that receives it: the client behind a proxy is identified, TLS is required, a
//! foreign `Origin` is refused, and the response gets its security and CORS headers. A relayed request has passed it already.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use axum::middleware::Next;
use axum::response::Response;
use ipnet::IpNet;
use sightline_macros::boxed;
use sightline_server_core::config::Config;
use sightline_sql::chart::pass::SIGNATURE;
use sightline_storage::error::{Error, Result, SqlState};
use url::{Origin, Url};

use crate::interface::refuse_request;
use crate::listener::Remote;
use crate::{cookie, cors};

const FORWARDED_FOR: &str = "x-forwarded-for";
const FORWARDED_PROTO: &str = "x-forwarded-proto";
const REQUESTED_WITH: &str = "x-requested-with";
/// Any of these shows that a proxy has passed the request on.
const PROXY_HEADERS: [&str; 6] = [FORWARDED_FOR, FORWARDED_PROTO, "x-forwarded-host", "x-real-ip", "forwarded", "via"];
/// The scheme that the client used. It is a header so that it reaches the tenant's home; a client's own is overwritten.
const CLIENT_SCHEME: &str = "sightline-client-scheme";

/// For responses that are neither a picture nor a page, which bring their own.
const DEFAULT_POLICY: &str = "default-src 'none'; frame-ancestors 'none'";

/// The settings that apply to every request.
#[derive(Debug)]
pub struct Edge {
    require_tls: bool,
    trusted_proxies: Vec<IpNet>,
    origins: Vec<Origin>,
    hsts: Option<HeaderValue>,
}

/// The middleware.
#[boxed]
pub async fn guard(
    State(edge): State<Arc<Edge>>,
    ConnectInfo(remote): ConnectInfo<Remote>,
    mut request: Request,
    next: Next,
) -> Response {
    let secure = edge.is_secure(remote, request.headers());
    let is_embedded = request.headers().contains_key(REQUESTED_WITH) || is_signed_address(&request);
    let origin = cors::find_listed_origin(&edge.origins, request.headers());
    let mut response = match edge.admit(remote, secure, &mut request) {
        Ok(()) if origin.is_some() && cors::is_preflight(&request) => cors::answer_preflight(request.headers()),
        Ok(()) => next.run(request).await,
        Err(e) => refuse_request(request.uri().path(), e),
    };
    if !edge.origins.is_empty() {
        cors::add_headers(response.headers_mut(), origin);
    }
    // The challenge of basic authentication would make the browser open its own dialog over the page.
    if let Some(challenge) = response.headers_mut().get_mut(header::WWW_AUTHENTICATE).filter(|_| is_embedded) {
        *challenge = HeaderValue::from_static("Bearer realm=\"sightline\"");
    }
    let mut add = |name: HeaderName, value: HeaderValue| {
        response.headers_mut().entry(name).or_insert(value);
    };
    add(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(DEFAULT_POLICY));
    add(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if let Some(hsts) = edge.hsts.clone().filter(|_| secure) {
        add(header::STRICT_TRANSPORT_SECURITY, hsts);
    }
    response
}

impl Edge {
    pub fn new(config: &Config) -> Edge {
        let seconds = config.hsts_max_age.as_secs();
        Edge {
            require_tls: config.require_tls,
            trusted_proxies: config.trusted_proxies.clone(),
            origins: config.http_origins.clone(),
            hsts: HeaderValue::try_from(format!("max-age={seconds}")).ok().filter(|_| seconds > 0),
        }
    }

    fn is_proxy(&self, address: IpAddr) -> bool {
        self.trusted_proxies.iter().any(|range| range.contains(&address.to_canonical()))
    }

    /// Whether the client uses TLS, to this node or to a trusted proxy.
    fn is_secure(&self, remote: Remote, headers: &HeaderMap) -> bool {
        let reported = list_from_right(headers, FORWARDED_PROTO).next().filter(|_| self.is_proxy(remote.address.ip()));
        reported.map_or(remote.encrypted, |scheme| scheme.eq_ignore_ascii_case(b"https"))
    }

    fn admit(&self, remote: Remote, secure: bool, request: &mut Request) -> Result<()> {
        if self.require_tls && !secure && !matches!(request.uri().path(), "/health" | "/ready") {
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "this server requires TLS").hint("Use https."));
        }
        let client = self.find_client(remote.address, request.headers())?;
        request.extensions_mut().insert(ConnectInfo(client));
        if self.is_proxy(remote.address.ip()) {
            // Even a proxy that adds no header must not be trusted as a local user.
            request.headers_mut().entry(header::VIA).or_insert(HeaderValue::from_static("1.1 proxy"));
        }
        request.headers_mut().insert(CLIENT_SCHEME, HeaderValue::from_static(if secure { "https" } else { "http" }));
        // The signature is the only credential of such a request, and it is meant for other sites.
        let is_link =
            ["/unsubscribe/", "/click/", "/password/"].iter().any(|start| request.uri().path().starts_with(start));
        if is_signed_address(request) || is_link {
            return Ok(());
        }
        self.check_origin(request.headers(), secure)?;
        cookie::promote(request)
    }

    /// The nearest address that is not a trusted proxy. Whatever stands left of it, the client may have written itself.
    fn find_client(&self, peer: SocketAddr, headers: &HeaderMap) -> Result<SocketAddr> {
        let (mut client, mut hops) = (peer, list_from_right(headers, FORWARDED_FOR));
        while self.is_proxy(client.ip())
            && let Some(hop) = hops.next()
        {
            let invalid = || Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid address in X-Forwarded-For");
            client = parse_hop(hop).ok_or_else(invalid)?;
        }
        Ok(client)
    }

    fn check_origin(&self, headers: &HeaderMap, secure: bool) -> Result<()> {
        let is_allowed = |value: &HeaderValue| {
            let url = Url::parse(value.to_str().ok()?).ok()?;
            if self.origins.contains(&url.origin()) {
                return Some(());
            }
            // A proxy that is not trusted may have ended TLS, so https is accepted on a plain connection too.
            let scheme = Some(url.scheme()).filter(|scheme| *scheme == "https" || (*scheme == "http" && !secure))?;
            let own = Url::parse(&format!("{scheme}://{}", headers.get(header::HOST)?.to_str().ok()?)).ok()?;
            (own.origin() == url.origin()).then_some(())
        };
        if headers.get_all(header::ORIGIN).iter().all(|value| is_allowed(value).is_some()) {
            return Ok(());
        }
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "requests from another origin are not allowed")
            .hint("Embed a chart by its signed URL, or list the origin in http_origins."))
    }
}

/// The items of a header that is a list, over all of its lines.
fn list_from_right<'a>(headers: &'a HeaderMap, name: &'static str) -> impl Iterator<Item = &'a [u8]> {
    let lines = headers.get_all(name).into_iter().rev();
    lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b',')).map(<[u8]>::trim_ascii)
}

/// An address, with or without a port.
fn parse_hop(hop: &[u8]) -> Option<SocketAddr> {
    let text = std::str::from_utf8(hop).ok()?;
    text.parse().ok().or_else(|| Some(SocketAddr::new(text.trim_matches(['[', ']']).parse().ok()?, 0)))
}

fn is_signed_address(request: &Request) -> bool {
    let uri = request.uri();
    let is_endpoint = || {
        let below_tenant = uri.path().strip_prefix("/api/v1/tenants/").and_then(|rest| rest.split_once('/'));
        below_tenant.is_some_and(|(_, rest)| rest.starts_with("endpoints/"))
    };
    matches!(*request.method(), Method::GET | Method::HEAD)
        && (["/charts/", "/dashboards/", "/reports/"].iter().any(|prefix| uri.path().starts_with(prefix))
            || is_endpoint())
        && url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes()).any(|(name, _)| name == SIGNATURE)
}

/// The scheme and host by which the client has reached the server.
pub fn find_base_url(headers: &HeaderMap) -> Option<Url> {
    let read = |name: &str| headers.get(name)?.to_str().ok();
    Url::parse(&format!("{}://{}", read(CLIENT_SCHEME).unwrap_or("http"), read("host")?)).ok()
}

/// Refuses to admit a forwarded request without a password: a proxy on this machine makes every client look local.
///
/// # Errors
/// 28000.
pub(crate) fn check_trust(headers: &HeaderMap) -> Result<()> {
    if !PROXY_HEADERS.iter().any(|name| headers.contains_key(*name)) {
        return Ok(());
    }
    Err(Error::new(SqlState::INVALID_AUTHORIZATION, "a request that a proxy has forwarded is not trusted")
        .hint("Give the role a password, or use an API key."))
}
