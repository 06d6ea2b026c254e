//! Sockets and HTTP requests through the node's outbound guard.

pub mod tls;

use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use url::Url;

pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The only way for a connector to reach another host. The server implements it.
#[async_trait]
pub trait Network: Send + Sync {
    /// Returns the addresses of a host that may be reached, at least one.
    ///
    /// # Errors
    /// 42501 if the guard refuses all of them, 08001 if the name is unknown.
    async fn resolve(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>>;

    /// Starts a request that follows no redirect, uses no proxy and reaches only allowed addresses. It has no timeout.
    ///
    /// # Errors
    /// 42501 if the guard refuses the host, 22023 if the scheme is not HTTP or HTTPS.
    async fn start_request(&self, method: reqwest::Method, url: Url) -> Result<reqwest::RequestBuilder>;

    /// Enables TCP keepalive, so that a silent peer is noticed.
    fn enable_keepalive(&self, socket: &TcpStream);
}

/// A plain or encrypted connection.
pub trait Socket: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Socket for T {}

/// Connects to the first address of the host that accepts.
#[boxed]
pub async fn connect(network: &dyn Network, host: &str, port: u16) -> Result<TcpStream> {
    let attempt = async {
        let addresses = network.resolve(host, port).await?;
        TcpStream::connect(&addresses[..]).await.map_err(|cause| report_unreachable(host, port, cause))
    };
    let timed_out = |_| report_unreachable(host, port, "timed out");
    let socket = tokio::time::timeout(CONNECT_TIMEOUT, attempt).await.map_err(timed_out)??;
    socket.set_nodelay(true).map_err(|cause| report_unreachable(host, port, cause))?;
    network.enable_keepalive(&socket);
    Ok(socket)
}

/// 08001.
pub fn report_unreachable(host: &str, port: u16, cause: impl std::fmt::Display) -> Error {
    Error::new(SqlState::UNABLE_TO_CONNECT, format!("could not connect to {host}:{port}: {cause}"))
}
