//! The network as connectors see it.

use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use reqwest::{Method, RequestBuilder, Url};
use sightline_connectors::network::{Network, report_unreachable};
use sightline_types::error::{Error, Result, SqlState};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;
use tracing::debug;

use super::Outbound;
use super::guard::Refused;

const KEEPALIVE: TcpKeepalive =
    TcpKeepalive::new().with_time(Duration::from_secs(30)).with_interval(Duration::from_secs(10));

#[async_trait]
impl Network for Outbound {
    async fn resolve(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>> {
        self.guard.addresses(host.trim_matches(['[', ']']), port).await.map_err(|cause| match cause.is::<Refused>() {
            true => Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("cannot connect to {host}:{port}: {cause}")),
            false => report_unreachable(host, port, cause),
        })
    }

    async fn start_request(&self, method: Method, url: Url) -> Result<RequestBuilder> {
        let ("http" | "https", Some(host), Some(port)) = (url.scheme(), url.host_str(), url.port_or_known_default())
        else {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "the URL must start with http:// or https://"));
        };
        // This only gives a refusal its SQLSTATE. The client checks the address again when it connects.
        let host = host.to_string();
        self.resolve(&host, port).await?;
        self.build_request(method, url).await.map_err(|failure| report_unreachable(&host, port, failure.error))
    }

    fn enable_keepalive(&self, socket: &TcpStream) {
        if let Err(error) = SockRef::from(socket).set_tcp_keepalive(&KEEPALIVE) {
            debug!(%error, "cannot enable TCP keepalive");
        }
    }
}
