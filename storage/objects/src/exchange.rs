//! One HTTP exchange with a store: timed by silence instead of duration, and adapted to what `object_store` can handle.

use std::time::Duration;

use futures::StreamExt;
use object_store::client::{HttpClient, HttpError, HttpErrorKind, HttpRequest, HttpResponse};
use object_store::path::Path as ObjectPath;

/// The slowest upload that is not taken for a stall, in bytes per second. The client does not report upload progress.
const UPLOAD_RATE_MIN: u64 = 32 << 10;

/// Sends the request and reads the whole response, failing after `silence` without progress.
pub(super) async fn exchange(
    client: &HttpClient,
    request: HttpRequest,
    silence: Duration,
) -> Result<HttpResponse, HttpError> {
    let stalled = |_| HttpError::new(HttpErrorKind::Timeout, std::io::Error::other("operation timed out"));
    let is_listing = request.uri().query().is_some_and(|query| query.contains("list-type=2"));
    let sending = Duration::from_secs(request.body().content_length() as u64 / UPLOAD_RATE_MIN);
    let (head, body) =
        tokio::time::timeout(silence + sending, client.execute(request)).await.map_err(stalled)??.into_parts();
    let (mut chunks, mut bytes) = (body.bytes_stream(), Vec::new());
    while let Some(chunk) = tokio::time::timeout(silence, chunks.next()).await.map_err(stalled)? {
        bytes.extend_from_slice(&chunk.map_err(|e| HttpError::new(HttpErrorKind::Interrupted, e))?);
    }
    // Callers cache these bytes and count only their length.
    bytes.shrink_to_fit();
    if is_listing && let Ok(xml) = std::str::from_utf8(&bytes) {
        bytes = remove_non_files(xml).into_bytes();
    }
    Ok(HttpResponse::from_parts(head, bytes.into()))
}

/// Removes from a listing the markers that consoles create for folders (`name/`), which `object_store` would report as
/// files, and keys such as `a//b`, on which it would fail the whole listing.
fn remove_non_files(listing: &str) -> String {
    let is_file = |entry: &str| {
        let key = entry.split_once("<Key>").and_then(|(_, rest)| rest.split_once("</Key>")).map(|(key, _)| key);
        let key = key.and_then(|key| quick_xml::escape::unescape(key).ok());
        key.is_none_or(|key| ObjectPath::parse(&key).is_ok_and(|path| path.as_ref() == key))
    };
    let mut kept = String::with_capacity(listing.len());
    for piece in listing.split_inclusive("</Contents>") {
        match piece.split_once("<Contents>") {
            Some((before, entry)) if !is_file(entry) => kept.push_str(before),
            _ => kept.push_str(piece),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    #[test]
    fn folders_and_invalid_keys_are_not_listed() {
        let list = |keys: &[&str]| {
            let entries = keys.iter().map(|key| format!("<Contents><Key>{key}</Key></Contents>"));
            format!("<R>{}<IsTruncated/></R>", entries.collect::<String>())
        };
        assert_eq!(
            super::remove_non_files(&list(&["d/", "d/a&amp;b", "d//c", "销售/%3A"])),
            list(&["d/a&amp;b", "销售/%3A"])
        );
    }
}
