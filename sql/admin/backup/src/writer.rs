//! Writes the bases and archive segments of one tenant, at its home.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use sightline_context::database::Database;
use sightline_context::query::run_blocking;
use sightline_storage::backup::{PartId, Segment};
use sightline_storage::budget::Holder;
use sightline_storage::catalog::{MetaCatalog, TenantCatalog, TenantDef};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::failpoint;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::destination::Backups;
use crate::manifest::{
    Contents, LATEST_BASE, Manifest, Point, Range, encode_catalog, name_base, name_data_prefix, name_segment,
};
use crate::progress::Progress;
use crate::repository::{Blob, CHUNK_BYTES, Repository};
use crate::secrets::{Disclosure, SecretExport};
use crate::swap::list_attached;

/// Data files that are written or read at a time.
pub(crate) const CHUNKS_IN_FLIGHT: usize = 2;
/// Manifests that are read, or files that are removed, at a time.
pub(crate) const REQUESTS_IN_FLIGHT: usize = 8;

/// The parts that the location already has, by path.
pub(crate) type StoredParts = BTreeMap<String, Blob>;

pub(crate) struct Writer {
    pub(crate) database: Arc<Database>,
    pub(crate) tenure: Tenure,
    pub(crate) tenant: TenantId,
    pub(crate) repository: Repository,
    pub(crate) is_superuser: bool,
    pub(crate) progress: Progress,
}

/// What a new base consists of.
pub(crate) struct BaseSummary {
    pub(crate) point: Point,
    pub(crate) parts: u64,
    pub(crate) bytes: u64,
}

pub(crate) fn find_tenant(meta: &MetaCatalog, tenant: TenantId) -> Result<&Arc<TenantDef>> {
    meta.tenant(tenant).ok_or_else(|| Error::new(SqlState::INVALID_CATALOG_NAME, "the database was dropped"))
}

impl Writer {
    /// Finds the parts of the newest base and of the segments after it whose files are still there. Manifests that are damaged, or
    /// that this server did not sign, are passed over, so their parts are copied again.
    pub(crate) async fn find_stored_parts(&self) -> Result<StoredParts> {
        let contents = Contents::list(&self.repository).await?;
        let Some(base) = contents.bases.last() else { return Ok(StoredParts::new()) };
        let mut files = vec![name_base(*base)];
        files.extend(contents.segments.iter().filter(|range| range.through > base.index).map(|r| name_segment(*r)));
        let read = |file: String| async move { self.repository.read_document::<Manifest>(&file).await };
        let (mut manifests, mut stored) =
            (stream::iter(files).map(read).buffered(REQUESTS_IN_FLIGHT), StoredParts::new());
        while let Some(manifest) = manifests.next().await {
            match manifest {
                Ok(manifest) if manifest.is_signed => {
                    stored.extend(manifest.body.parts.into_iter().filter(|(_, blob)| contents.has_blob(blob)));
                }
                Err(error) if error.code() != SqlState::DATA_CORRUPTED => return Err(error),
                Ok(_) | Err(_) => {}
            }
        }
        Ok(stored)
    }

    /// Copies the tenant's current parts, so that a base that follows has little left to copy.
    pub(crate) async fn copy_current_parts(&self, stored: &mut StoredParts) -> Result<()> {
        let base = self.database.engine.pin_base(self.tenant).await?;
        self.copy_parts(&base.list_parts(), stored, 0).await.map(drop)
    }

    pub(crate) async fn write_base(&self, stored: &mut StoredParts) -> Result<BaseSummary> {
        let mut base = self.database.engine.pin_base(self.tenant).await?;
        let point = Point { at: base.at, index: base.index.0 };
        let parts = self.copy_parts(&base.list_parts(), stored, 0).await?;
        self.progress.start_phase("copying recent rows", 0);
        let mut data = Vec::new();
        while let Some(bytes) = base.next_chunk().await? {
            data.push(self.write_blob(stream::iter([Ok(bytes)]), 0).await?);
        }
        let secrets = self.export_secrets(&base.snapshot.catalog);
        let manifest = self.build_manifest(point, secrets, data, parts)?;
        self.write_manifest(&name_base(point), &manifest).await?;
        self.repository.write_document(LATEST_BASE, &point, true).await?;
        Ok(BaseSummary { point, parts: manifest.parts.len() as u64, bytes: manifest.measure() })
    }

    pub(crate) async fn write_segment(&self, after: u64, segment: &Segment) -> Result<()> {
        let through = segment.through.0;
        let parts = self.copy_parts(&segment.parts, &mut StoredParts::new(), through).await?;
        let data = vec![self.write_blob(stream::iter([Ok(segment.data.clone())]), through).await?];
        let mut secrets = self.export_secrets(&TenantCatalog::default());
        for op in run_blocking(true, || segment.list_ops())? {
            match op {
                Op::CreateObject(object) | Op::PutObject(object) => secrets.add_object(&object),
                Op::PutDefinition(definition) => secrets.add_definition(&definition),
                _ => {}
            }
        }
        let manifest = self.build_manifest(Point { at: segment.covered_at, index: through }, secrets, data, parts)?;
        self.write_manifest(&name_segment(Range { after, through }), &manifest).await
    }

    async fn write_manifest(&self, file: &str, manifest: &Manifest) -> Result<()> {
        failpoint::pass("backup::manifest");
        // A new leader removes data files that no manifest lists.
        self.database.engine.tenure_barrier(&self.tenure).await?;
        if !self.repository.write_document(file, manifest, false).await? {
            // An earlier attempt got this far, and describes the same state.
            self.repository.read_document::<Manifest>(file).await?;
        }
        Ok(())
    }

    fn export_secrets(&self, catalog: &TenantCatalog) -> SecretExport<'_> {
        let disclosure = match (self.repository.is_encrypted(), self.is_superuser) {
            (false, _) => Disclosure::Nothing,
            (true, false) => Disclosure::ExceptOperators,
            (true, true) => Disclosure::All,
        };
        let key = &self.database.options.secret_key;
        let mut export = SecretExport { key, tenant: self.tenant, disclosure, values: BTreeMap::new() };
        catalog.objects.values().for_each(|object| export.add_object(object));
        catalog.definitions.list().for_each(|definition| export.add_definition(definition));
        export
    }

    fn build_manifest(
        &self,
        end: Point,
        secrets: SecretExport,
        data: Vec<Blob>,
        parts: StoredParts,
    ) -> Result<Manifest> {
        let meta = self.database.engine.meta();
        let tenant = find_tenant(&meta, self.tenant)?;
        let own = MetaCatalog { tenants: [(tenant.name.clone(), tenant.clone())].into(), ..MetaCatalog::default() };
        let operators = meta.roles.values().map(|role| (role.id.0, role.name.clone())).collect();
        let server_kinds = list_attached(&meta, self.tenant).map(|definition| definition.kind.clone()).collect();
        let (name, secrets) = (tenant.name.clone(), secrets.values);
        Ok(Manifest { end, name, meta: encode_catalog(&own), operators, server_kinds, secrets, data, parts })
    }

    /// Copies the parts that are not stored yet, and returns the files of all of them.
    async fn copy_parts(&self, parts: &[PartId], stored: &mut StoredParts, index: u64) -> Result<StoredParts> {
        let missing = parts.iter().filter(|part| !stored.contains_key(&part.path)).cloned().collect::<Vec<_>>();
        self.progress.start_phase("copying parts", missing.iter().map(|part| part.size).sum());
        let copy = |part: PartId| async move {
            let blob = self.write_blob(self.database.engine.open_part(&part), index).await?;
            Ok::<_, Error>((part.path, blob))
        };
        let copies = stream::iter(missing).map(copy).buffer_unordered(CHUNKS_IN_FLIGHT);
        stored.extend(copies.try_collect::<Vec<_>>().await?);
        Ok(parts.iter().filter_map(|part| Some((part.path.clone(), stored.get(&part.path)?.clone()))).collect())
    }

    async fn write_blob(&self, mut pieces: impl Stream<Item = Result<Bytes>> + Unpin, index: u64) -> Result<Blob> {
        let (prefix, mut blob) = (name_data_prefix(index), Blob::new());
        while let Some(mut piece) = pieces.try_next().await? {
            // The piece, and its copies during encryption.
            let _memory = self.database.engine.memory().hold(Holder::Maintenance, 3 * piece.len() as u64);
            while !piece.is_empty() {
                let bytes = piece.split_to(piece.len().min(CHUNK_BYTES as usize));
                let length = bytes.len() as u64;
                blob.push(self.repository.write_chunk(&prefix, bytes).await?);
                self.progress.advance(length);
                Backups::of(&self.database).written_bytes.fetch_add(length, Ordering::Relaxed);
            }
        }
        Ok(blob)
    }
}
