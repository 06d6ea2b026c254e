//! The requests of channels that speak a vendor's API, or whose requests come from a function.

use std::collections::HashMap;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use reqwest::header::CONTENT_LENGTH;
use reqwest::{Client, Method};
use sightline_channels::sending::api::{Call, Exchange, Reply};
use sightline_sql::watch::outbox::Failure;
use tokio::time::Instant;

use super::response::parse_retry_after;
use super::{Outbound, body, fail_permanently, http_failure, within};

/// A client that has been idle this long has closed its connection, and is forgotten.
const IDLE_MAX: Duration = Duration::from_secs(600);

/// The HTTP/2 clients of calls that must not share a connection with others, and when each was last used.
#[derive(Debug, Default)]
pub(super) struct Connections(Mutex<HashMap<String, (Client, Instant)>>);

/// Makes the requests of one attempt.
pub(super) struct Caller<'a> {
    pub(super) outbound: &'a Outbound,
    pub(super) timeout: Duration,
    pub(super) now_us: i64,
}

impl Exchange for Caller<'_> {
    fn call(&self, call: Call) -> BoxFuture<'_, Result<Reply, Failure>> {
        Box::pin(within(self.timeout, self.outbound.exchange(call, self.now_us)))
    }
}

impl Outbound {
    async fn exchange(&self, call: Call, now_us: i64) -> Result<Reply, Failure> {
        let method = Method::from_bytes(call.method.as_bytes()).map_err(fail_permanently)?;
        let mut request = match call.connection {
            Some(key) => {
                self.check_host(&call.url)?;
                self.find_client(key).await?.request(method.clone(), call.url)
            }
            None => self.build_request(method.clone(), call.url).await?,
        };
        // The client leaves it out for an empty body, which some servers answer with 411.
        if call.body.is_empty() && [Method::POST, Method::PUT, Method::PATCH].contains(&method) {
            request = request.header(CONTENT_LENGTH, "0");
        }
        let request = call.headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
        let response = request.body(call.body).send().await.map_err(http_failure)?;
        let (status, retry_after_us) = (response.status().as_u16(), parse_retry_after(response.headers(), now_us));
        Ok(Reply { status, body: body(response).await?, retry_after_us })
    }

    async fn find_client(&self, key: String) -> Result<Client, Failure> {
        let builder = self.configure_client(&[b"h2"]).await?.http2_prior_knowledge();
        let (mut all, now) = (self.connections.0.lock(), Instant::now());
        all.retain(|_, (_, used_at)| now - *used_at < IDLE_MAX);
        let client = match all.get(&key) {
            Some((client, _)) => client.clone(),
            None => builder.build().map_err(http_failure)?,
        };
        all.insert(key, (client.clone(), now));
        Ok(client)
    }
}
