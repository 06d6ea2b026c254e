//! An object store that handles a missing part: it fetches a local file from a peer, and reports a part that was deleted
//! under an old snapshot as a conflict.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use sightline_objects::disk::disk_full;
use sightline_types::error::SqlState;

use super::ledger::Ledger;
use crate::integrity::{hide_folders, parse_damage_error};

const STORE: &str = "cluster";
const OUTLIVED: &str = "the snapshot needs a part that the leader has deleted";

/// Recognizes a failed fetch or check in an error that a Parquet reader has turned into text.
pub fn parse_fetch_error(text: &str) -> Option<sightline_types::error::Error> {
    let Some((_, message)) = text.split_once(&format!("Generic {STORE} error: ")) else {
        return parse_damage_error(text);
    };
    if message.starts_with(OUTLIVED) {
        let conflict = "canceling statement due to conflict with recovery";
        let hint = "Run the transaction again. part_grace_period sets how long replaced parts remain.";
        return Some(sightline_types::error::Error::new(SqlState::SERIALIZATION_FAILURE, conflict).hint(hint));
    }
    if message.starts_with(disk_full().message()) {
        let message = "could not fetch a part from another node: no space left on device";
        let hint = "Connect to another node, or free some space on this one.";
        return Some(sightline_types::error::Error::new(SqlState::DISK_FULL, message).hint(hint));
    }
    let hint = "Start a node that has the part, or try again later.";
    Some(sightline_types::error::Error::new(SqlState::IO_ERROR, message).hint(hint))
}

#[derive(Debug)]
pub struct Fetching {
    pub inner: Arc<dyn ObjectStore>,
    pub ledger: Arc<Ledger>,
}

impl Fetching {
    /// Fetches the part if its absence caused the error; otherwise returns the error.
    async fn recover(&self, location: &Path, error: Error) -> Result<()> {
        let (Error::NotFound { .. }, Some(part)) = (&error, self.ledger.find_pinned(location.as_ref())) else {
            return Err(error);
        };
        let recovered = match self.ledger.peers().filter(|_| self.ledger.is_local) {
            Some(peers) => peers.fetch(&part).await.map_err(|e| Error::Generic {
                store: STORE,
                source: hide_folders(e.message(), &part.path, None).into(),
            }),
            None => Err(error),
        };
        // Other nodes do not know which snapshots this one holds.
        recovered.map_err(|e| match self.ledger.is_outlived(location.as_ref()) {
            true => Error::Generic { store: STORE, source: OUTLIVED.into() },
            false => e,
        })
    }
}

impl fmt::Display for Fetching {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fetching({})", self.inner)
    }
}

#[async_trait]
impl ObjectStore for Fetching {
    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        match self.inner.get_opts(location, options.clone()).await {
            Ok(found) => return Ok(found),
            Err(e) => self.recover(location, e).await?,
        }
        self.inner.get_opts(location, options).await
    }

    async fn get_ranges(&self, location: &Path, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        match self.inner.get_ranges(location, ranges).await {
            Ok(found) => return Ok(found),
            Err(e) => self.recover(location, e).await?,
        }
        self.inner.get_ranges(location, ranges).await
    }

    fn delete_stream(&self, locations: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        self.inner.delete_stream(locations)
    }

    async fn put_opts(&self, location: &Path, payload: PutPayload, options: PutOptions) -> Result<PutResult> {
        self.inner.put_opts(location, payload, options).await
    }

    async fn put_multipart_opts(
        &self,
        location: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.inner.put_multipart_opts(location, options).await
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.inner.list(prefix)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.inner.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.inner.copy_opts(from, to, options).await
    }
}
