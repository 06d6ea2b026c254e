//! The target `backup_data`. An input is the only chunk of a base, a line with `--`, and a segment of the archive.
//!
//! A segment holds entries of the log, so this also reaches what a follower decodes and applies.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use sightline_storage::backup::{BaseLoader, ByteStream, PartId, PartSource};
use sightline_storage::engine::Engine;
use sightline_types::error::{Error, Result, SqlState};

use super::node::LocalNode;
use super::{Check, split_input};

struct MissingParts;

#[async_trait]
impl PartSource for MissingParts {
    async fn open(&self, part: &PartId) -> Result<ByteStream> {
        Err(Error::new(SqlState::DATA_CORRUPTED, format!("{} is missing", part.path)))
    }
}

pub(super) fn start() -> Check {
    let node = LocalNode::start();
    Box::new(move |input| {
        if let Err(error) = node.runtime.block_on(verify_backup(node.get_engine(), input)) {
            assert_ne!(error.code(), SqlState::INTERNAL_ERROR, "{error}");
        }
    })
}

async fn verify_backup(engine: &Arc<Engine>, input: &[u8]) -> Result<()> {
    let (base, segment) = split_input(input);
    let mut loader = BaseLoader::new(engine);
    loader.add_chunk(Bytes::copy_from_slice(base)).await?;
    let mut replay = loader.finish().await?;
    if !segment.is_empty() {
        replay.add_segment(Bytes::copy_from_slice(segment), i64::MAX).await?;
    }
    replay.verify(&MissingParts).await
}
