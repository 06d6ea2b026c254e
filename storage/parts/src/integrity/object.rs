//! One part as a read-only object store, which is what DataFusion's Parquet reader takes.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use sightline_objects::cache::build_get_result;

use super::{PartAccess, Purpose};
use crate::{PartMeta, PartStore};

impl PartStore {
    /// A store that returns the checked bytes of this part, for any path.
    pub fn open_checked(&self, part: &PartMeta) -> Arc<dyn ObjectStore> {
        Arc::new(CheckedPart { store: self.clone(), part: part.into() })
    }
}

#[derive(Debug)]
struct CheckedPart {
    store: PartStore,
    part: PartAccess,
}

impl fmt::Display for CheckedPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CheckedPart({})", self.part.file.path)
    }
}

#[async_trait]
impl ObjectStore for CheckedPart {
    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        let range = options.range.map_or(Ok(0..self.part.size), |range| range.as_range(self.part.size));
        let range = range.map_err(|e| Error::NotSupported { source: e.into() })?;
        let bytes = self.store.read_range(&self.part, range.clone(), Purpose::Read).await?;
        Ok(build_get_result(location, self.part.size, range.start, bytes))
    }

    async fn get_ranges(&self, _: &Path, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        self.store.read_ranges(&self.part, ranges, Purpose::Read).await
    }

    async fn put_opts(&self, _: &Path, _: PutPayload, _: PutOptions) -> Result<PutResult> {
        refuse_operation()
    }

    async fn put_multipart_opts(&self, _: &Path, _: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        refuse_operation()
    }

    fn delete_stream(&self, _: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        stream::iter([refuse_operation()]).boxed()
    }

    fn list(&self, _: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        stream::iter([refuse_operation()]).boxed()
    }

    async fn list_with_delimiter(&self, _: Option<&Path>) -> Result<ListResult> {
        refuse_operation()
    }

    async fn copy_opts(&self, _: &Path, _: &Path, _: CopyOptions) -> Result<()> {
        refuse_operation()
    }
}

fn refuse_operation<T>() -> Result<T> {
    Err(Error::NotSupported { source: "a part can only be read".into() })
}
