//! Where parts lie: an object store, and if that is a local directory, what it takes to make a file survive a power cut.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use object_store::ObjectStore;
use object_store::local::LocalFileSystem;
use object_store::path::Path as ObjectPath;
use sightline_budget::Budget;
use sightline_catalog::level::SHREDDING_LEVEL;
use sightline_macros::boxed;
use sightline_objects::cache::{Cache, Cached};
use sightline_objects::disk::{disk_full, spare_bytes};
use sightline_objects::place::delete_objects;
use sightline_objects::upload::Upload;
use sightline_objects::{Bucket, pause};
use sightline_types::error::{Error, Result, SqlState};

use crate::PartMeta;
use crate::cluster::PartPeers;
use crate::cluster::lease::Grant;
use crate::cluster::ledger::{Drafts, Ledger, Stage};
use crate::cluster::name::Origin;
use crate::encryption::CatalogSource;
use crate::integrity::Integrity;

/// The store of parts. Cheap to clone.
#[derive(Clone, Debug)]
pub struct PartStore {
    /// Its reads are not checked: see [`open_checked`](PartStore::open_checked).
    pub objects: Arc<dyn ObjectStore>,
    pub integrity: Arc<Integrity>,
    /// The directory behind `objects`, if it is one: [`LocalFileSystem`] does not sync, so we do.
    pub local_root: Option<PathBuf>,
    /// What writing parts takes its memory from.
    memory: Option<Arc<Budget>>,
    /// The bucket behind `objects`, if it is one.
    pub bucket: Option<Arc<Bucket>>,
    /// Copies of what was read of the bucket.
    pub cache: Option<Arc<Cache>>,
    /// Whether errors about damage omit the folders of a path. None if the reader's rights are not known here.
    pub hides_partitions: Option<bool>,
    /// Set on an encrypted node, where the meta catalog decides about the keys of new parts.
    pub(crate) encryption: Option<Weak<dyn CatalogSource>>,
    /// Tells the feature level. Without it, new parts have the oldest layout.
    catalog: Option<Weak<dyn CatalogSource>>,
    /// Set in a cluster.
    pub(crate) ledger: Option<Arc<Ledger>>,
    /// Set in a cluster by [`for_tenure`](PartStore::for_tenure).
    drafts: Option<Arc<Drafts>>,
    /// Set by [`for_grant`](PartStore::for_grant).
    pub(crate) grant: Option<Grant>,
}

impl PartStore {
    /// A store that is durable by itself.
    pub fn new(objects: Arc<dyn ObjectStore>) -> PartStore {
        PartStore {
            objects,
            integrity: Arc::default(),
            hides_partitions: None,
            local_root: None,
            bucket: None,
            cache: None,
            memory: None,
            encryption: None,
            catalog: None,
            ledger: None,
            drafts: None,
            grant: None,
        }
    }

    /// A store in a bucket, with up to so many bytes of copies of what was read in the data directory.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    pub fn cached(bucket: Bucket, data_dir: &Path, cache_bytes: u64) -> Result<PartStore> {
        let folder = data_dir.join("cache");
        if cache_bytes == 0 {
            match std::fs::remove_dir_all(&folder) {
                Err(e) if e.kind() != std::io::ErrorKind::NotFound => return Err(e.into()),
                Ok(()) | Err(_) => {}
            }
            return Ok(PartStore::in_bucket(bucket, None));
        }
        Ok(PartStore::in_bucket(bucket, Some(Cache::open(folder, cache_bytes)?)))
    }

    /// A store in a bucket, which is read through the cache if there is one.
    pub fn in_bucket(bucket: Bucket, cache: Option<Cache>) -> PartStore {
        let (inner, cache) = (bucket.objects.clone(), cache.map(Arc::new));
        let objects = match cache.clone() {
            Some(cache) => Arc::new(Cached { inner, cache }),
            None => inner,
        };
        PartStore { bucket: Some(Arc::new(bucket)), cache, ..PartStore::new(objects) }
    }

    /// A store in the directory `root`, which is made if it is missing.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    pub fn local(root: impl Into<PathBuf>) -> Result<PartStore> {
        let root = root.into();
        std::fs::create_dir_all(&root)?;
        let root = root.canonicalize()?;
        let objects = Arc::new(LocalFileSystem::new_with_prefix(&root)?);
        Ok(PartStore { local_root: Some(root), ..PartStore::new(objects) })
    }

    /// With memory that writing parts counts in.
    #[must_use]
    pub fn with_memory(self, memory: Arc<Budget>) -> PartStore {
        PartStore { memory: Some(memory), ..self }
    }

    /// For an encrypted node: new parts get keys.
    #[must_use]
    pub fn with_encryption(self, catalog: Weak<dyn CatalogSource>) -> PartStore {
        PartStore { encryption: Some(catalog), ..self }
    }

    /// For a node whose new parts may use what its feature level allows.
    #[must_use]
    pub fn with_catalog(self, catalog: Weak<dyn CatalogSource>) -> PartStore {
        PartStore { catalog: Some(catalog), ..self }
    }

    /// Whether every node can read [shredded](crate::shredding) documents.
    pub fn may_shred(&self) -> bool {
        if let Some(grant) = &self.grant {
            return grant.may_shred;
        }
        self.catalog.as_ref().and_then(Weak::upgrade).is_some_and(|source| source.read_meta().supports(SHREDDING_LEVEL))
    }

    pub fn is_encrypted(&self) -> bool {
        self.encryption.is_some()
    }

    /// For a node in a cluster.
    #[must_use]
    pub fn with_ledger(self, ledger: Arc<Ledger>) -> PartStore {
        PartStore { ledger: Some(ledger), ..self }
    }

    pub(crate) fn is_clustered(&self) -> bool {
        self.ledger.is_some()
    }

    /// The nodes that have copies of their own; none with a bucket or without a cluster.
    pub(crate) fn find_peers(&self) -> Option<Arc<dyn PartPeers>> {
        self.ledger.as_ref()?.peers()
    }

    /// The store for one flush, compaction or load. In a cluster its parts carry the tenure's term, and are safe from the sweep
    /// while a clone of it lives or once they are proposed or [handed over](PartStore::hand_over).
    pub fn for_tenure(&self, origin: Option<Origin>) -> PartStore {
        let drafts = self.ledger.clone().map(|ledger| Arc::new(Drafts::new(ledger, origin)));
        PartStore { drafts, ..self.clone() }
    }

    /// Completes the path of a new part.
    pub(crate) fn name_part(&self, stem: &str) -> String {
        match (&self.grant, &self.drafts) {
            (Some(grant), _) => grant.name_part(stem),
            (None, Some(drafts)) => drafts.add(stem),
            (None, None) => format!("{stem}.parquet"),
        }
    }

    /// Protects the parts from the sweep until their new owner proposes or discards them.
    pub(super) fn hand_over(&self, parts: &[PartMeta]) {
        if let Some(ledger) = &self.ledger {
            ledger.advance(parts.iter().map(|part| part.path.as_str()), Stage::Finished);
        }
    }

    /// What writing parts takes its memory from.
    pub fn memory(&self) -> Option<&Arc<Budget>> {
        self.memory.as_ref()
    }

    /// Returns when the named objects are durable: a local file and all directories above it are synced, and a
    /// bucket is still ours.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk; 55000 if another data directory has taken over the bucket.
    #[boxed]
    pub async fn sync(&self, paths: Vec<String>) -> Result<()> {
        if let Some(bucket) = self.bucket.as_ref().filter(|_| !paths.is_empty()) {
            return bucket.permit_change().await;
        }
        let Some(root) = self.local_root.clone() else { return Ok(()) };
        let work = move || sync_files(&root, &paths);
        tokio::task::spawn_blocking(work).await.map_err(|e| Error::internal("sync of parts failed").source(e))?
    }

    /// Checks that there is room for parts of about so many bytes.
    ///
    /// # Errors
    /// 53100 if there is not.
    pub fn check_room(&self, bytes: u64) -> Result<()> {
        let Some(root) = &self.local_root else { return Ok(()) };
        if spare_bytes(root).is_some_and(|spare| spare >= bytes) { Ok(()) } else { Err(disk_full()) }
    }

    /// Writes an object with a name that nobody else has.
    pub(crate) fn upload(&self, path: &str) -> Upload {
        Upload::of_part(self.objects.clone(), object_path(path))
    }

    /// Gives an upload up: at once in a directory, in the background in a store that may be what failed.
    pub(crate) async fn abort(&self, upload: Upload) {
        if self.local_root.is_some() {
            upload.abort().await;
        }
    }

    /// Deletes parts that no manifest lists, sooner or later: nobody waits for a store that is away.
    #[boxed]
    pub async fn discard(&self, parts: Vec<PartMeta>) {
        if parts.is_empty() {
            return;
        }
        let Err(e) = self.remove_for(&parts, Some(PATIENCE)).await else { return };
        tracing::warn!(parts = parts.len(), error = %e, "could not delete parts that nobody needs yet");
        if self.bucket.is_some() {
            let store = self.clone();
            drop(tokio::spawn(async move { store.remove_in_time(&parts).await }));
        }
    }

    async fn remove_for(&self, parts: &[PartMeta], patience: Option<Duration>) -> Result<()> {
        let limit = patience.filter(|_| self.bucket.is_some()).unwrap_or(Duration::MAX);
        let late = |_| Error::new(SqlState::IO_ERROR, "object storage does not answer");
        tokio::time::timeout(limit, self.remove(parts)).await.map_err(late)?
    }

    /// Deletes parts that no manifest lists, and tries it again while the store is away.
    #[boxed]
    pub async fn remove_in_time(&self, parts: &[PartMeta]) {
        for attempt in 0..REMOVES_MAX {
            match self.remove(parts).await {
                Ok(()) => return tracing::debug!(parts = parts.len(), "parts deleted"),
                Err(e) => {
                    tracing::warn!(parts = parts.len(), error = %e, "could not delete parts; a later sweep will")
                }
            }
            if self.bucket.is_none() {
                return;
            }
            tokio::time::sleep(pause(attempt)).await;
        }
    }

    /// Deletes parts that no manifest lists, as after a load that failed. What is gone already is no error.
    ///
    /// # Errors
    /// 58030 from the store; parts after the failing one may be left.
    #[boxed]
    pub async fn remove(&self, parts: &[PartMeta]) -> Result<()> {
        let paths = parts.iter().map(|part| part.path.clone()).collect::<Vec<_>>();
        let paths = match &self.ledger {
            Some(ledger) => ledger.discard(paths),
            None => paths,
        };
        delete_objects(&*self.objects, self.bucket.as_deref(), &paths).await?;
        self.remove_partition_folders(&paths).await;
        self.ledger.iter().for_each(|ledger| ledger.forget(&paths));
        Ok(())
    }
}

/// How long a statement that failed waits until its parts are deleted from a bucket.
const PATIENCE: Duration = Duration::from_secs(2);
/// How often parts that nobody lists are tried to be deleted: while a store is away there is nothing to be done, and the
/// next start deletes what is left.
const REMOVES_MAX: u32 = 20;

/// A [`PartMeta::path`] as the store wants it. Such paths hold nothing that would be escaped.
pub fn object_path(path: &str) -> ObjectPath {
    ObjectPath::from(path)
}

fn sync_files(root: &Path, paths: &[String]) -> Result<()> {
    let mut directories = BTreeSet::new();
    for path in paths {
        let file = root.join(path);
        File::open(&file)?.sync_all()?;
        directories.extend(file.ancestors().skip(1).take_while(|d| d.starts_with(root)).map(Path::to_path_buf));
    }
    // Deepest first: a directory is durable before the entry that names it.
    for directory in directories.iter().rev() {
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}
