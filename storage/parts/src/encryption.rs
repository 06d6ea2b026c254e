//! The keys of parts. Rotating a tenant's keys raises its *generation*, and maintenance then copies each older part.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use sightline_catalog::MetaCatalog;
use sightline_catalog::format::damaged;
use sightline_catalog::level::ENCRYPTION_LEVEL;
use sightline_cipher::chunks::{ChunkCipher, Encryptor, STORED_CHUNK_BYTES, count_plain_bytes};
use sightline_cipher::key::Key;
use sightline_macros::boxed;
use sightline_types::error::Result;
use sightline_types::ids::{TableId, TenantId};

use crate::ByteStream;
use crate::integrity::resume_crc;
use crate::part::build_stem;
use crate::run_blocking;
use crate::{PartMeta, PartStore};

/// The kind of the meta group's definition that each rotation replaces. Its subject is the tenant.
pub const ROTATION_KIND: &str = "key rotation";

/// The key of one part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartKey {
    pub(crate) key: Key,
    /// That of the tenant when the key was made.
    pub(crate) generation: u64,
}

/// Provides the newest meta catalog, which has the generations.
pub trait CatalogSource: Send + Sync {
    fn read_meta(&self) -> Arc<MetaCatalog>;
}

/// How often the tenant's keys have been rotated.
pub fn find_generation(meta: &MetaCatalog, tenant: TenantId) -> u64 {
    meta.definitions.get(ROTATION_KIND, tenant.0, "").map_or(0, |rotation| rotation.version + 1)
}

impl PartMeta {
    /// Bytes of its Parquet data.
    pub fn plain_size(&self) -> u64 {
        if self.key.is_some() { count_plain_bytes(self.size) } else { self.size }
    }

    /// Whether it is plain, or has a key from before this generation.
    pub fn needs_key(&self, generation: u64) -> bool {
        self.key.as_ref().is_none_or(|key| key.generation < generation)
    }
}

impl PartStore {
    /// The generation of the tenant's new parts; none if they are not encrypted.
    pub fn choose_generation(&self, tenant: TenantId) -> Option<u64> {
        if let Some(grant) = &self.grant {
            return grant.generation;
        }
        let meta = self.encryption.as_ref()?.upgrade().map(|source| source.read_meta()).unwrap_or_default();
        // An older node would drop the key from the manifest.
        meta.supports(ENCRYPTION_LEVEL).then(|| find_generation(&meta, tenant))
    }

    pub(crate) fn create_key(&self, tenant: TenantId) -> Result<Option<PartKey>> {
        self.choose_generation(tenant).map(|generation| Ok(PartKey { key: Key::generate()?, generation })).transpose()
    }

    /// Gives a part a new name and key, for [`write_copy`](PartStore::write_copy).
    pub fn plan_copy(&self, tenant: TenantId, table: TableId, old: &PartMeta) -> Result<PartMeta> {
        let key = self.create_key(tenant)?;
        let folder = if key.is_some() { "" } else { &old.partition };
        let path = self.name_part(&build_stem(tenant, table, folder, old.first, old.last));
        Ok(PartMeta { path, key, ..old.clone() })
    }

    /// Writes plain bytes as the part's file, and sets its size and checksum. The file is not synced yet.
    #[boxed]
    pub async fn write_copy(&self, part: &mut PartMeta, mut pieces: ByteStream) -> Result<()> {
        let (mut upload, mut output) = (self.upload(&part.path), PartOutput::new(part.key.as_ref()));
        while let Some(piece) = pieces.try_next().await? {
            let stored;
            (stored, output) = run_blocking(move || Ok((output.convert(piece, false), output))).await?;
            upload.write(stored).await?;
        }
        upload.write(output.convert(Bytes::new(), true)).await?;
        (part.size, part.crc32) = (output.size, output.crc32);
        upload.finish().await
    }

    /// Removes the emptied folders of plain parts, whose names hold the values of partitions.
    #[boxed]
    pub async fn remove_partition_folders(&self, paths: &[String]) {
        let Some(root) = self.local_root.as_ref().filter(|_| self.encryption.is_some()) else { return };
        let partitioned = paths.iter().filter(|path| !path.contains("/all/"));
        // They follow `cold/{tenant}/{table}/`.
        let folders =
            partitioned.flat_map(|path| path.match_indices('/').skip(3).map(|(end, _)| root.join(&path[..end])));
        let folders = folders.collect::<BTreeSet<_>>();
        for folder in folders.into_iter().rev() {
            // It fails while other parts are left.
            drop(tokio::fs::remove_dir(folder).await);
        }
    }
}

/// Turns Parquet data into the bytes of a part's file, and sums those.
pub(crate) struct PartOutput {
    encryptor: Option<Encryptor>,
    pub(crate) size: u64,
    pub(crate) crc32: u32,
}

impl PartOutput {
    pub(crate) fn new(key: Option<&PartKey>) -> PartOutput {
        PartOutput { encryptor: key.map(|key| Encryptor::new(&key.key)), size: 0, crc32: 0 }
    }

    pub(crate) fn convert(&mut self, plain: Bytes, is_last: bool) -> Bytes {
        let stored = match &mut self.encryptor {
            Some(encryptor) => encryptor.encrypt(&plain, is_last).into(),
            None => plain,
        };
        (self.size, self.crc32) = (self.size + stored.len() as u64, resume_crc(self.crc32, &stored));
        stored
    }
}

/// Turns all bytes of a part's file, in pieces of any size, into its Parquet data.
pub fn decrypt_pieces(part: &Arc<PartMeta>, pieces: ByteStream) -> ByteStream {
    let Some(key) = &part.key else { return pieces };
    let (cipher, part) = (Arc::new(ChunkCipher::new(&key.key)), part.clone());
    let plain = stream::try_unfold((pieces, Vec::new(), 0), move |(mut pieces, mut buffer, offset)| {
        let (cipher, part) = (cipher.clone(), part.clone());
        async move {
            let Some(piece) = pieces.try_next().await? else { return Ok(None) };
            run_blocking(move || {
                buffer.extend_from_slice(&piece);
                let is_last = offset + buffer.len() as u64 == part.size;
                let whole = if is_last { buffer.len() } else { buffer.len() - buffer.len() % STORED_CHUNK_BYTES };
                let rest = buffer.split_off(whole);
                cipher.decrypt(offset, &mut buffer, 0).ok_or_else(|| damaged(&format!("part \"{}\"", part.path)))?;
                Ok(Some((Bytes::from(buffer), (pieces, rest, offset + whole as u64))))
            })
            .await
        }
    });
    plain.boxed()
}
