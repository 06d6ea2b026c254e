//! Requests to identity providers.

use std::time::Duration;

use async_trait::async_trait;
use reqwest::Method;
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use sightline_auth::oidc::{ProviderRequest, Transport};

use super::{Outbound, fail_permanently, http_failure, within};

const TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 256 << 10;

#[async_trait]
impl Transport for Outbound {
    async fn send(&self, request: ProviderRequest) -> Result<(u16, Vec<u8>), String> {
        let ProviderRequest { url, form, authorization } = request;
        let exchange = async {
            let method = if form.is_some() { Method::POST } else { Method::GET };
            let mut request = self.build_request(method, url).await?.header(ACCEPT, "application/json");
            if let Some(form) = form {
                request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form);
            }
            if let Some(authorization) = authorization {
                request = request.header(AUTHORIZATION, authorization);
            }
            let (mut response, mut body) = (request.send().await.map_err(http_failure)?, Vec::new());
            while let Some(chunk) = response.chunk().await.map_err(http_failure)? {
                body.extend(chunk);
                if body.len() > RESPONSE_BYTES_MAX {
                    return Err(fail_permanently(format!("the response is larger than {RESPONSE_BYTES_MAX} bytes")));
                }
            }
            Ok((response.status().as_u16(), body))
        };
        within(TIMEOUT, exchange).await.map_err(|failure| failure.error)
    }
}
