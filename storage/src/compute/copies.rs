//! What a compute node has fetched from members, and for how long it may keep it.
//!
//! The file of a part is deleted `part_grace_period` after the part has left the manifest, and an erasure waits for that. So a
//! compute node keeps a part, with its decoded columns and cached blocks, for half of that period after it asked a member that
//! still listed it, and asks again halfway. Erasures therefore need not find compute nodes, not even those that are cut off.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::StreamExt;
use parking_lot::Mutex;
use prost::Message;
use sightline_macros::boxed;
use sightline_parts::format::PartMessage;
use sightline_parts::integrity::extract_file_name;

use super::messages::{PartName, Request, Response};
use super::{SERVICE, Scratch};
use crate::backup::image::decode_catalog;
use crate::budget::{Hold, Holder};
use crate::catalog::MetaCatalog;
use crate::cluster::{NodeId, no_majority, run_blocking};
use crate::error::{Error, Result, SqlState};
use crate::format::{damaged, decode};
use crate::ids::{TableId, TenantId};
use crate::objects::cache::Cache;
use crate::parts::Part;
use crate::published::Published;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::PartMeta;

/// A tenth of the shortest `part_grace_period` that ALTER SYSTEM accepts.
const TICK: Duration = Duration::from_millis(100);
/// The pause before a member that has not answered is asked again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The most parts that one request names.
const NAMES_MAX: usize = 8192;
const TENANTS_AT_ONCE: usize = 16;
/// A decoded catalog or manifest entry takes about this many times its encoded size.
const DECODED_FACTOR: u64 = 4;

/// The tenants whose queries a compute node has run.
#[derive(Debug)]
pub struct Copies {
    published: Arc<Published>,
    cache: Option<Arc<Cache>>,
    tenants: Mutex<HashMap<TenantId, TenantCopy>>,
    /// Parts that were given up. A query that still reads one can cache its blocks again.
    dropped: Mutex<Vec<Weak<PartMeta>>>,
    scratch: Scratch,
}

/// Its catalog is [published](Published), where sessions' accounts find it.
#[derive(Debug)]
struct TenantCopy {
    catalog_memory: Hold,
    parts: HashMap<PartName, PartCopy>,
    /// No part expires, or needs to be confirmed, earlier.
    term: Term,
}

#[derive(Debug)]
struct PartCopy {
    part: Arc<Part>,
    term: Term,
    _memory: Hold,
}

#[derive(Clone, Copy, Debug)]
struct Term {
    renews: Instant,
    expires: Instant,
}

impl Term {
    fn new(asked: Instant, response: &Response) -> Term {
        let grace = Duration::from_millis(response.grace_ms);
        Term { renews: asked + grace / 4, expires: asked + grace / 2 }
    }

    fn intersect(self, other: Term) -> Term {
        Term { renews: self.renews.min(other.renews), expires: self.expires.min(other.expires) }
    }
}

impl Copies {
    pub(crate) fn new(published: Arc<Published>, cache: Option<Arc<Cache>>, scratch: Scratch) -> Copies {
        Copies { published, cache, tenants: Mutex::default(), dropped: Mutex::default(), scratch }
    }

    /// Shows a member's meta catalog.
    pub fn replace_meta(&self, meta: MetaCatalog) {
        self.published.replace_meta(meta);
    }

    /// Fetches each tenant's catalog again when it is next needed. After a cluster has lost commits, a version can recur with
    /// other contents. The paths of parts cannot.
    pub fn forget_catalogs(&self) {
        self.tenants.lock().keys().for_each(|tenant| self.published.remove_tenant(*tenant));
    }

    /// Deletes the cache and the temporary files. It blocks.
    ///
    /// # Errors
    /// 58030 from the disk.
    pub fn clear_directory(&self) -> Result<()> {
        self.scratch.clear()
    }

    /// Returns a tenant whose tables have only these parts, with no row deleted. What is missing here comes from `home`. The
    /// catalog has the given version, unless the home has a later one by now.
    ///
    /// # Errors
    /// 55000 if a part or its table is no longer listed; 3D000; 08006 and 57P03 from the home.
    #[boxed]
    pub async fn fetch_tenant(
        self: &Arc<Self>,
        home: NodeId,
        tenant: TenantId,
        catalog_version: u64,
        parts: Vec<(TableId, String)>,
    ) -> Result<Arc<TenantSnapshot>> {
        let names = parts.into_iter().map(|(table, path)| PartName { table: table.0, path }).collect::<HashSet<_>>();
        let mut catalog = self.published.tenant(tenant).filter(|known| known.catalog.version == catalog_version);
        let (mut found, mut missing) = self.find_parts(tenant, names);
        while catalog.is_none() || !missing.is_empty() {
            let wanted = missing.split_off(missing.len().saturating_sub(NAMES_MAX));
            let request = Request { tenant: tenant.0, wants_catalog: catalog.is_none(), wanted, held: Vec::new() };
            let (copies, asked) = (self.clone(), Instant::now());
            let response = self.ask_member(home, &request).await?;
            let fetched = run_blocking(move || copies.add_response(request, asked, &response)).await?;
            catalog = fetched.catalog.or(catalog);
            found.extend(fetched.parts);
            missing.extend(fetched.missing);
        }
        assemble_tenant(&catalog.expect("the loop has fetched it"), found)
    }

    /// Returns the parts that are here, and the names of the others.
    fn find_parts(&self, tenant: TenantId, names: HashSet<PartName>) -> (Vec<(TableId, Arc<Part>)>, Vec<PartName>) {
        let (tenants, mut found, mut missing) = (self.tenants.lock(), Vec::new(), Vec::new());
        for name in names {
            match tenants.get(&tenant).and_then(|copy| copy.parts.get(&name)) {
                Some(copy) => found.push((TableId(name.table), copy.part.clone())),
                None => missing.push(name),
            }
        }
        (found, missing)
    }

    async fn ask_member(&self, member: NodeId, request: &Request) -> Result<Bytes> {
        let agreement = self.published.agreement.get().ok_or_else(no_majority)?;
        agreement.call(member, SERVICE, request.encode_to_vec().into()).await
    }

    fn add_response(&self, request: Request, asked: Instant, response: &[u8]) -> Result<Fetched> {
        let (tenant, response) = (TenantId(request.tenant), decode::<Response>(response, "a member's response")?);
        let has_progress = response.catalog.is_some() == request.wants_catalog
            && (!response.parts.is_empty() || request.wanted.is_empty());
        if !has_progress {
            return Err(damaged("a member's response"));
        }
        let (group, term) = (self.published.group(tenant)?, Term::new(asked, &response));
        let hold = |bytes: usize| self.published.memory.hold(Holder::Caches, DECODED_FACTOR * bytes as u64);
        let catalog = response.catalog.as_ref().map(|image| decode_catalog(image, group, tenant)).transpose()?;
        let decode_part = |message: PartMessage| {
            let _memory = hold(message.encoded_len());
            Ok(PartCopy { part: Arc::new(Part::new(message.into_meta()?)), term, _memory })
        };
        let decoded = response.parts.into_iter().map(decode_part).collect::<Result<Vec<_>>>()?;

        let mut tenants = self.tenants.lock();
        let create = || TenantCopy { catalog_memory: hold(0), parts: HashMap::new(), term };
        let copy = tenants.entry(tenant).or_insert_with(create);
        copy.term = copy.term.intersect(term);
        // Queries that have asked at the same time share one catalog and one copy of each part, and so its plans and columns.
        let catalog = catalog.zip(response.catalog).map(|(catalog, image)| {
            let known = self.published.tenant(tenant).filter(|known| known.catalog.version == catalog.catalog.version);
            let snapshot = known.unwrap_or_else(|| Arc::new(catalog));
            self.published.insert_tenant(snapshot.clone());
            copy.catalog_memory = hold(image.len());
            snapshot
        });
        let mut names = request.wanted.into_iter();
        let add_part = |(part, name): (PartCopy, PartName)| {
            (TableId(name.table), copy.parts.entry(name).or_insert(part).part.clone())
        };
        let parts = decoded.into_iter().zip(names.by_ref()).map(add_part).collect();
        Ok(Fetched { catalog, parts, missing: names.collect() })
    }

    /// Renews and expires the copies until it is dropped. A member that hangs must not delay an expiry.
    pub(crate) async fn maintain(self: Arc<Self>) {
        let renewing = async {
            loop {
                let now = Instant::now();
                let is_due = |(_, copy): &(&TenantId, &TenantCopy)| copy.term.renews <= now && !copy.parts.is_empty();
                let due = Vec::from_iter(self.tenants.lock().iter().filter(is_due).map(|(tenant, _)| *tenant));
                let renewals = futures::stream::iter(due).map(|tenant| self.renew_tenant(tenant));
                let results = renewals.buffer_unordered(TENANTS_AT_ONCE).collect::<Vec<_>>().await;
                let failure = results.into_iter().find_map(Result::err);
                failure.iter().for_each(|error| tracing::debug!(%error, "cached parts were not confirmed"));
                tokio::time::sleep(if failure.is_some() { RETRY_PAUSE } else { TICK }).await;
            }
        };
        let expiring = async {
            loop {
                tokio::time::sleep(TICK).await;
                self.expire_copies(Instant::now());
                if !self.dropped.lock().is_empty() {
                    let copies = self.clone();
                    drop(tokio::task::spawn_blocking(move || copies.purge_cache()).await);
                }
            }
        };
        tokio::join!(renewing, expiring);
    }

    async fn renew_tenant(&self, tenant: TenantId) -> Result<()> {
        let home = self.published.homes.get(self.published.group(tenant)?).leader.ok_or_else(no_majority)?;
        let names = self.tenants.lock().get(&tenant).map(|copy| Vec::from_iter(copy.parts.keys().cloned()));
        for held in names.unwrap_or_default().chunks(NAMES_MAX) {
            let (request, asked) =
                (Request { tenant: tenant.0, held: held.to_vec(), ..Request::default() }, Instant::now());
            let response: Response = decode(&self.ask_member(home, &request).await?, "a member's response")?;
            let (renewed, ended) = (Term::new(asked, &response), Term { renews: asked, expires: asked });
            let mut tenants = self.tenants.lock();
            let Some(copy) = tenants.get_mut(&tenant) else { break };
            for (name, is_listed) in held.iter().zip(response.is_listed) {
                if let Some(part) = copy.parts.get_mut(name) {
                    part.term = if is_listed { renewed } else { ended };
                }
            }
            copy.update_term();
        }
        Ok(())
    }

    /// Also forgets the catalog of a tenant that has no part left.
    fn expire_copies(&self, now: Instant) {
        let (mut tenants, mut dropped) = (self.tenants.lock(), self.dropped.lock());
        tenants.retain(|tenant, copy| {
            if copy.term.expires > now {
                return true;
            }
            let expired = copy.parts.extract_if(|_, part| part.term.expires <= now);
            dropped.extend(expired.map(|(_, copy)| {
                copy.part.remove();
                Arc::downgrade(&copy.part.meta)
            }));
            copy.update_term();
            if copy.parts.is_empty() {
                self.published.remove_tenant(*tenant);
            }
            !copy.parts.is_empty()
        });
    }

    /// Deletes the blocks of all parts that have no copy. It blocks.
    fn purge_cache(&self) {
        // First, since a reader may cache a block and then end.
        self.dropped.lock().retain(|part| part.strong_count() > 0);
        let tenants = self.tenants.lock();
        let paths = tenants.values().flat_map(|copy| copy.parts.keys()).map(|name| &name.path);
        let names = paths.map(|path| extract_file_name(path).to_owned()).collect();
        drop(tenants);
        self.cache.iter().for_each(|cache| cache.retain_parts(&names));
    }
}

impl TenantCopy {
    fn update_term(&mut self) {
        self.term = self.parts.values().map(|part| part.term).reduce(Term::intersect).unwrap_or(self.term);
    }
}

/// What one response has brought.
struct Fetched {
    catalog: Option<Arc<TenantSnapshot>>,
    parts: Vec<(TableId, Arc<Part>)>,
    /// Wanted parts for which it had no room.
    missing: Vec<PartName>,
}

fn assemble_tenant(catalog: &TenantSnapshot, mut parts: Vec<(TableId, Arc<Part>)>) -> Result<Arc<TenantSnapshot>> {
    parts.sort_unstable_by(|(a, first), (b, second)| (a, &first.meta.path).cmp(&(b, &second.meta.path)));
    let mut tenant = catalog.clone();
    for listed in parts.chunk_by(|(a, _), (b, _)| a == b) {
        let dropped = || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "a table is no longer listed");
        let table = tenant.tables.get_mut(&listed[0].0).ok_or_else(dropped)?;
        let mut filled = TableSnapshot::clone(table);
        filled.parts = listed.iter().map(|(_, part)| part.clone()).collect();
        *table = Arc::new(filled);
    }
    Ok(Arc::new(tenant))
}
