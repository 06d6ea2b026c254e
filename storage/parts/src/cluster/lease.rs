//! Leases, under which other nodes write parts to the bucket for a tenant's home.
//!
//! 1. The home opens a [`Lease`], and sends its [`Grant`] to the *holders*. The name of each part that they write has the lease's
//!    id and the home's term. While the lease is open, the home's sweep leaves such files alone.
//! 2. A holder reports its parts, and from then on never deletes them.
//! 3. The home either [finishes](Lease::finish) the lease, which makes the reported parts its own drafts, or drops it.
//!
//! A dropped lease cannot be finished and its id is not used again, so no command lists its parts, however late a holder writes
//! or reports them. The home deletes those that it finds at once, and its sweep the rest. If the home fails instead, their term
//! is over, and the next home sweeps them.

use std::sync::Arc;

use futures::TryStreamExt;
use sightline_macros::boxed;
use sightline_objects::abort_uploads;
use sightline_objects::place::{FOLDER, delete_objects};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{GroupId, TableId, TenantId};

use super::ledger::Ledger;
use super::name::{Origin, find_lease};
use crate::store::object_path;
use crate::{PartMeta, PartStore};

/// What a holder must know to write parts as the home would. Its own settings and catalog may differ.
#[derive(Clone, Copy, prost::Message)]
pub struct Grant {
    #[prost(fixed64, tag = "1")]
    id: u64,
    #[prost(uint64, tag = "2")]
    term: u64,
    /// Of the parts' keys; none if they are not encrypted.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) generation: Option<u64>,
    #[prost(bool, tag = "4")]
    pub(crate) may_shred: bool,
    /// 0 from a release in which no tenant moves.
    #[prost(uint32, tag = "5")]
    group: u32,
}

impl Grant {
    /// Completes the path of a new part. The id lengthens the random field, so that every release can parse the name.
    pub(crate) fn name_part(&self, stem: &str) -> String {
        Origin { group: GroupId(self.group), term: self.term }.name_part(&format!("{stem}{:016x}", self.id))
    }
}

/// The home's side of a lease on one table.
#[derive(Debug)]
pub struct Lease {
    store: PartStore,
    ledger: Arc<Ledger>,
    origin: Origin,
    grant: Grant,
    /// Its own, and those of the leases that it has absorbed.
    ids: Vec<u64>,
    /// The table's.
    folder: String,
    parts: Vec<PartMeta>,
    /// False once it is known that dropping it leaves no file behind.
    may_have_files: bool,
}

impl Lease {
    /// None unless the store is a cluster's bucket.
    pub fn open(store: &PartStore, origin: Origin, tenant: TenantId, table: TableId) -> Option<Lease> {
        let ledger = store.ledger.clone().filter(|_| store.bucket.is_some())?;
        let (generation, may_shred) = (store.choose_generation(tenant), store.may_shred());
        let grant = Grant { id: ledger.open_lease(), term: origin.term, generation, may_shred, group: origin.group.0 };
        let (store, folder) = (store.clone(), format!("{FOLDER}/{tenant}/{table}/"));
        Some(Lease {
            store,
            ledger,
            origin,
            grant,
            ids: vec![grant.id],
            folder,
            parts: Vec::new(),
            may_have_files: true,
        })
    }

    pub fn grant(&self) -> Grant {
        self.grant
    }

    /// The parts that were reported so far.
    pub fn parts(&self) -> &[PartMeta] {
        &self.parts
    }

    /// Notes a part that a holder has written.
    ///
    /// # Errors
    /// 08P01 unless it has a name of this lease.
    pub fn add_part(&mut self, part: PartMeta) -> Result<()> {
        let is_covered = part.path.starts_with(&self.folder)
            && Origin::parse(&part.path) == Some(self.origin)
            && find_lease(&part.path) == Some(self.grant.id);
        if !is_covered {
            return Err(Error::new(SqlState::PROTOCOL_VIOLATION, "a node has reported a part outside of its lease"));
        }
        self.parts.push(part);
        Ok(())
    }

    /// Takes over another lease whose holder has reported, so that both are finished or dropped together.
    ///
    /// # Panics
    /// If it is of another table or tenure.
    pub fn absorb(&mut self, mut other: Lease) {
        assert_eq!((other.origin, &other.folder), (self.origin, &self.folder), "one command lists the parts of both");
        self.ids.append(&mut other.ids);
        self.parts.append(&mut other.parts);
        other.release();
    }

    /// Ends it after all holders have reported. The caller must propose or discard the parts.
    ///
    /// # Errors
    /// As for [`PartStore::sync`].
    #[boxed]
    pub async fn finish(mut self) -> Result<Vec<PartMeta>> {
        self.store.sync(self.parts.iter().map(|part| part.path.clone()).collect()).await?;
        self.ledger.adopt_drafts(self.origin, self.parts.iter().map(|part| part.path.clone()));
        self.may_have_files = false;
        Ok(std::mem::take(&mut self.parts))
    }

    /// Ends it without a search for files, because its holder has answered that it leaves none.
    pub fn release(mut self) {
        self.may_have_files = false;
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.ids.iter().for_each(|id| self.ledger.close_lease(*id));
        let (true, Ok(runtime)) = (self.may_have_files, tokio::runtime::Handle::try_current()) else { return };
        let (store, folder, ids) =
            (self.store.clone(), std::mem::take(&mut self.folder), std::mem::take(&mut self.ids));
        drop(runtime.spawn(async move {
            if let Err(error) = delete_leased(&store, &folder, &ids).await {
                tracing::warn!(%error, "could not delete the parts of a lost lease; a later sweep will");
            }
        }));
    }
}

async fn delete_leased(store: &PartStore, folder: &str, ids: &[u64]) -> Result<()> {
    let Some(bucket) = &store.bucket else { return Ok(()) };
    let (folder, is_leased) =
        (folder.trim_end_matches('/'), |path: &str| find_lease(path).is_some_and(|id| ids.contains(&id)));
    let (mut objects, mut paths) = (bucket.objects.list(Some(&object_path(folder))), Vec::new());
    while let Some(object) = objects.try_next().await? {
        paths.extend(is_leased(object.location.as_ref()).then(|| object.location.to_string()));
    }
    delete_objects(&*store.objects, Some(bucket), &paths).await?;
    abort_uploads(bucket, folder, &is_leased).await.map(drop)
}

impl PartStore {
    /// The store of a holder. It reads past the cache, since what it reads is about to be replaced, and an erasure does not look
    /// for it there.
    ///
    /// # Errors
    /// 55000 without a bucket.
    pub fn for_grant(&self, grant: Grant) -> Result<PartStore> {
        let missing = || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "its parts are not in a bucket");
        let bucket = self.bucket.clone().ok_or_else(missing)?;
        let mut store = PartStore::new(bucket.objects.clone());
        (store.bucket, store.grant) = (Some(bucket), Some(grant));
        Ok(self.memory().cloned().into_iter().fold(store, PartStore::with_memory))
    }
}
