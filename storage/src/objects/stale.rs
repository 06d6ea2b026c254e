//! Gives up multipart uploads that a crash cut off: their pieces cost money and no listing of objects shows them.
//!
//! `object_store` has no call for <https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListMultipartUploads.html>, so the
//! request is made here, and signed by its signer.

use futures::TryStreamExt;
use object_store::ClientOptions;
use object_store::aws::AwsAuthorizer;
use object_store::client::{HttpClient, HttpConnector, HttpRequest, HttpRequestBody};
use object_store::multipart::MultipartStore;
use object_store::path::Path as ObjectPath;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use super::Bucket;
use super::traffic::Counting;
use crate::error::{Error, Result, SqlState};

/// Answers read, each of up to 1000 uploads: more is left to the next start.
const ROUNDS_MAX: usize = 20;

/// What S3's signature wants escaped in a query: all but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Ends all uploads of objects below `folder/`, which nobody may be writing to. Returns how many there were.
///
/// # Errors
/// Those of the store, e.g. if the key may not list uploads.
pub(super) async fn abort_uploads(bucket: &Bucket, folder: &str) -> Result<usize> {
    let options = ClientOptions::new().with_allow_http(bucket.options.allow_http).with_timeout(bucket.options.timeout);
    let client = Counting(bucket.traffic.clone()).connect(&options)?;
    let prefix = match bucket.url.prefix.as_str() {
        "" => format!("{folder}/"),
        prefix => format!("{prefix}/{folder}/"),
    };
    let mut aborted = 0;
    for _ in 0..ROUNDS_MAX {
        let found = list(bucket, &client, &prefix).await?;
        // One that answers with others than those asked for must not lose them.
        let found = found.into_iter().filter(|(key, _)| key.starts_with(&prefix)).collect::<Vec<_>>();
        if found.is_empty() {
            break;
        }
        for (key, id) in found {
            match bucket.s3.abort_multipart(&ObjectPath::from(key.as_str()), &id).await {
                Ok(()) => aborted += 1,
                Err(object_store::Error::NotFound { .. }) => {}
                Err(e) => return Err(e.into()),
            }
        }
    }
    Ok(aborted)
}

/// The names of objects and the numbers of their uploads.
async fn list(bucket: &Bucket, client: &HttpClient, prefix: &str) -> Result<Vec<(String, String)>> {
    let unlisted = |reason: String| Error::new(SqlState::IO_ERROR, format!("could not list uploads: {reason}"));
    let options = &bucket.options;
    let (name, region) = (&bucket.url.bucket, &options.region);
    let address = match (&options.endpoint, options.path_style) {
        (Some(endpoint), true) => format!("{}/{name}", endpoint.trim_end_matches('/')),
        (Some(endpoint), false) => endpoint.trim_end_matches('/').to_string(),
        (None, true) => format!("https://s3.{region}.amazonaws.com/{name}"),
        (None, false) => format!("https://{name}.s3.{region}.amazonaws.com"),
    };
    let mut request = HttpRequest::new(HttpRequestBody::empty());
    let uri = format!("{address}?prefix={}&uploads=", utf8_percent_encode(prefix, RESERVED));
    *request.uri_mut() = uri.parse().map_err(|_| unlisted(format!("{uri} is no URI")))?;
    let credential = bucket.s3.credentials().get_credential().await?;
    AwsAuthorizer::new(&credential, "s3", region).authorize(&mut request, None);
    let response = client.execute(request).await.map_err(|e| unlisted(e.to_string()))?;
    let status = response.status();
    let body = response.into_body().bytes_stream().map_ok(|bytes| bytes.to_vec()).try_concat().await;
    let text = String::from_utf8(body.map_err(|e| unlisted(e.to_string()))?).map_err(|e| unlisted(e.to_string()))?;
    if !status.is_success() {
        return Err(unlisted(status.to_string()));
    }
    parse_uploads(&text).map_err(|e| unlisted(e.to_string()))
}

/// The part of a `ListMultipartUploadsResult` that is needed.
#[derive(Deserialize)]
struct Listing {
    #[serde(default, rename = "Upload")]
    uploads: Vec<Upload>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Upload {
    key: Option<String>,
    upload_id: Option<String>,
}

fn parse_uploads(xml: &str) -> Result<Vec<(String, String)>, quick_xml::DeError> {
    let Listing { uploads } = quick_xml::de::from_str(xml)?;
    Ok(uploads.into_iter().filter_map(|upload| upload.key.zip(upload.upload_id)).collect())
}

#[cfg(test)]
mod tests {
    use super::parse_uploads;

    #[test]
    fn listings_are_parsed_with_escapes() {
        let xml = "<?xml version=\"1.0\"?><ListMultipartUploadsResult xmlns=\"urn:s3\"><Bucket>b</Bucket>\
            <Upload><Key>cold/a&amp;b&#x4e2d;</Key><UploadId>1</UploadId><Owner><ID>x</ID></Owner></Upload>\
            <Upload><Key>no id</Key></Upload></ListMultipartUploadsResult>";
        assert_eq!(parse_uploads(xml).unwrap(), [("cold/a&b中".to_string(), "1".to_string())]);
        assert_eq!(parse_uploads("<ListMultipartUploadsResult/>").unwrap(), []);
        assert!(parse_uploads("<ListMultipartUploadsResult><Upload>").is_err());
    }
}
