//! Requests to the collector of traces.

use std::time::Duration;

use bytes::Bytes;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE};
use reqwest::{Method, Url};
use sightline_sql::watch::outbox::Failure;
use sightline_storage::clock::{Clock, SystemClock};
use sightline_storage::secret::Secret;

use super::response::parse_retry_after;
use super::{ANSWER_BYTES_MAX, Outbound, http_failure, within};

const TIMEOUT: Duration = Duration::from_secs(10);
/// The statuses after which OTLP allows a retry.
const TRANSIENT: [u16; 4] = [429, 502, 503, 504];

impl Outbound {
    /// Posts an OTLP request, and returns the body of a successful response.
    pub(crate) async fn post_spans(
        &self,
        url: &Url,
        authorization: Option<&Secret>,
        body: Bytes,
    ) -> Result<Vec<u8>, Failure> {
        let exchange = async {
            let mut request = self.build_request(Method::POST, url.clone()).await?;
            if let Some(authorization) = authorization {
                request = request.header(AUTHORIZATION, authorization.reveal());
            }
            let request = request.header(CONTENT_TYPE, "application/x-protobuf").body(body);
            let mut response = request.send().await.map_err(http_failure)?;
            let status = response.status();
            if !status.is_success() {
                return Err(Failure {
                    error: format!("the collector returned {status}"),
                    permanent: !TRANSIENT.contains(&status.as_u16()),
                    retry_after_us: parse_retry_after(response.headers(), SystemClock.now_us()),
                    ..Failure::default()
                });
            }
            // The spans have been accepted, so a broken body is no reason to send them again.
            let mut body = Vec::new();
            while body.len() < ANSWER_BYTES_MAX
                && let Ok(Some(chunk)) = response.chunk().await
            {
                body.extend(chunk);
            }
            Ok(body)
        };
        within(TIMEOUT, exchange).await
    }
}
