//! Requests that `object_store` has no call for, signed by its signer.

use object_store::aws::AwsAuthorizer;
use object_store::client::{HttpClient, HttpConnector, HttpRequest, HttpRequestBody};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::traffic::Counting;
use super::{Bucket, client_options};
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};

/// What S3's signature requires to be escaped: all but the unreserved characters of RFC 3986.
pub(super) const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const RESERVED_IN_PATH: &AsciiSet = &RESERVED.remove(b'/');

impl Bucket {
    pub(super) fn create_client(&self) -> Result<HttpClient> {
        let connector = Counting { traffic: self.traffic.clone(), timeout: self.options.timeout };
        Ok(connector.connect(&client_options(&self.options))?)
    }

    /// Sends a request without a body; `target` follows the bucket's URL. Returns the status and the body.
    pub(super) async fn send(&self, client: &HttpClient, method: &str, target: &str) -> Result<(u16, String)> {
        let failed =
            |reason: String| Error::new(SqlState::IO_ERROR, format!("request to {} failed: {reason}", self.url));
        let mut request = HttpRequest::new(HttpRequestBody::empty());
        *request.method_mut() = method.parse().map_err(|_| failed(format!("invalid method {method}")))?;
        let uri = format!("{}{target}", self.location.bucket_url);
        *request.uri_mut() = uri.parse().map_err(|_| failed(format!("invalid URI {uri}")))?;
        if self.signed {
            let credential = self.s3.credentials().get_credential().await?;
            AwsAuthorizer::new(&credential, "s3", &self.options.region).authorize(&mut request, None);
        }
        let response = client.execute(request).await.map_err(|e| failed(e.to_string()))?;
        let status = response.status().as_u16();
        let body = response.into_body().bytes().await.map_err(|e| failed(e.to_string()))?;
        Ok((status, String::from_utf8_lossy(&body).into_owned()))
    }

    /// Deletes objects one by one, for stores that reject DeleteObjects.
    ///
    /// # Errors
    /// 58030 at the first object that cannot be deleted.
    #[boxed]
    pub async fn delete_each(&self, paths: &[String]) -> Result<()> {
        let client = self.create_client()?;
        for path in paths {
            let target = format!("/{}", utf8_percent_encode(&self.location.key(path), RESERVED_IN_PATH));
            let (status, _) = self.send(&client, "DELETE", &target).await?;
            if !matches!(status, 200..300 | 404) {
                return Err(Error::new(
                    SqlState::IO_ERROR,
                    format!("could not delete {}/{path}: HTTP status {status}", self.url),
                ));
            }
        }
        Ok(())
    }
}
