//! Gives up multipart uploads that a crash cut off: their pieces cost money and no listing of objects shows them.
//!
//! `object_store` has no call for <https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListMultipartUploads.html>, so the
//! request is made here, and signed by its signer.

use object_store::client::HttpClient;
use object_store::multipart::MultipartStore;
use object_store::path::Path as ObjectPath;
use percent_encoding::utf8_percent_encode;
use serde::Deserialize;

use super::Bucket;
use super::request::RESERVED;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};

/// Answers read, each of up to 1000 uploads: more is left to the next sweep.
const ROUNDS_MAX: usize = 20;

/// Aborts the uploads below `folder/` whose paths are stale: nobody may be writing to those. Returns how many there were.
///
/// # Errors
/// Those of the store, e.g. if the key may not list uploads.
#[boxed]
pub async fn abort_uploads(bucket: &Bucket, folder: &str, is_stale: &(dyn Fn(&str) -> bool + Sync)) -> Result<usize> {
    let client = bucket.create_client()?;
    let prefix = bucket.location.key(&format!("{folder}/"));
    let mut aborted = 0;
    for _ in 0..ROUNDS_MAX {
        let found = list(bucket, &client, &prefix).await?;
        // One that answers with others than those asked for must not lose them.
        let is_ours = |key: &str| key.strip_prefix(&prefix).is_some_and(|rest| is_stale(&format!("{folder}/{rest}")));
        let found = found.into_iter().filter(|(key, _)| is_ours(key)).collect::<Vec<_>>();
        if found.is_empty() {
            break;
        }
        for (key, id) in found {
            let Ok(key) = ObjectPath::parse(key) else { continue };
            match bucket.s3.abort_multipart(&key, &id).await {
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
    let query = format!("?prefix={}&uploads=", utf8_percent_encode(prefix, RESERVED));
    let (status, text) = bucket.send(client, "GET", &query).await?;
    if !(200..300).contains(&status) {
        return Err(unlisted(format!("HTTP status {status}")));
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
