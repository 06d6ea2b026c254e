//! Backup and restore below SQL. The caller stores the bytes; this module produces and consumes them.
//!
//! | Step | Entry points |
//! |---|---|
//! | Export one snapshot of a tenant | [`Engine::pin_base`], [`Engine::open_part`], [`encode_meta`] |
//! | Export its later commands | [`ArchiveChange`], [`Engine::read_archive`], [`Engine::build_confirmation`] |
//! | Rebuild a past state in memory | [`BaseLoader`], [`Replay`] |
//! | Make that state a new tenant | [`Engine::reserve_tenant`], [`Replay::install`] |

pub(crate) mod archive;
mod export;
pub(crate) mod image;
pub(crate) mod install;
mod replay;
pub(crate) mod reservation;

use async_trait::async_trait;
use futures::stream::{self, StreamExt, TryStreamExt};
use sightline_parts::integrity::{PartAccess, Purpose, parse_damage_error};

pub use archive::{ArchiveChange, BACKLOG_BYTES_MAX, Backlog};
pub use export::{Base, Segment};
pub use image::{decode_meta, encode_meta};
pub use replay::{BaseLoader, Replay};
pub use reservation::{KIND as RESERVATION_KIND, Reservation};

// Released paths.
pub use sightline_parts::ByteStream;
pub use sightline_parts::cluster::name::PartId;

use crate::cluster::parts::parse_fetch_error;
use crate::engine::Engine;
use crate::error::{Error, Result, SqlState};
use crate::kv::damaged;
use crate::objects::upload::PIECE_BYTES;

/// Provides the part files of a backup.
#[async_trait]
pub trait PartSource: Send + Sync {
    /// Opens the copy of a part. The caller checks its size and checksum.
    ///
    /// # Errors
    /// Those of the backup's storage.
    async fn open(&self, part: &PartId) -> Result<ByteStream>;
}

impl Engine {
    /// Reads a part that a [`Base`] or a [`Segment`] pins, bypassing the cache of a bucket.
    ///
    /// The stream fails with 40001 if the file no longer exists, so that only a new base helps, and with XX001 if no copy is intact.
    pub fn open_part(&self, part: &PartId) -> ByteStream {
        let (store, id) = (self.parts.clone(), PartAccess::from(part));
        let pieces = stream::iter((0..part.size).step_by(PIECE_BYTES)).then(move |start| {
            let (store, id, range) = (store.clone(), id.clone(), start..start + PIECE_BYTES as u64);
            async move {
                store.read_range(&id, range, Purpose::Backup).await.map_err(|e| convert_read_error(&id.file.path, e))
            }
        });
        check_part(part.clone(), pieces.boxed())
    }
}

pub(crate) fn convert_read_error(path: &str, error: object_store::Error) -> Error {
    let is_gone = matches!(error, object_store::Error::NotFound { .. })
        || parse_fetch_error(&error.to_string()).is_some_and(|e| e.code() == SqlState::SERIALIZATION_FAILURE);
    if is_gone {
        Error::new(SqlState::SERIALIZATION_FAILURE, format!("part \"{path}\" no longer exists")).source(error)
    } else {
        parse_damage_error(&error.to_string()).unwrap_or_else(|| error.into())
    }
}

/// Passes the pieces on, and fails instead of ending unless they have the part's size and checksum.
pub(crate) fn check_part(part: PartId, pieces: ByteStream) -> ByteStream {
    let start = (part, pieces, crc32fast::Hasher::new(), 0_u64);
    let checked = stream::try_unfold(start, |(part, mut pieces, mut crc, size)| async move {
        match pieces.try_next().await? {
            Some(piece) if size + piece.len() as u64 <= part.size => {
                crc.update(&piece);
                let size = size + piece.len() as u64;
                Ok(Some((piece, (part, pieces, crc, size))))
            }
            None if size == part.size && crc.finalize() == part.crc32 => Ok(None),
            _ => Err(damaged(&format!("part \"{}\"", part.path))),
        }
    });
    checked.boxed()
}
