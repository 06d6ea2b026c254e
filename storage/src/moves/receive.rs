//! Carries out a move at the target's home.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use prost::Message;
use sightline_parts::ByteStream;
use sightline_parts::cluster::name::PartId;
use sightline_parts::encryption::decrypt_pieces;

use super::image::{FAMILIES, Image, adapt_pair, decode_part};
use super::mover::{RANGE_BYTES, call_home};
use super::{Move, MoveStep, interrupted};
use crate::backup::check_part;
use crate::backup::install::{BATCH_PARTS, COPY_BYTES, IMAGE_BYTES_MAX, count_concurrent_copies};
use crate::budget::{Hold, Holder};
use crate::cluster::{Members, Tenure, run_blocking};
use crate::command::{Command, Op, Outcome};
use crate::engine::Engine;
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::format::backup::{ImageMessage, PairMessage, VERSION};
use crate::format::decode;
use crate::format::moves::{PageMessage, PageRequest, RangeRequest, Request};
use crate::ids::{Index, TableId};
use crate::kv::{Family, key};
use crate::log::Log;
use crate::store::tenant::TenantLoader;
use crate::table::{PartMeta, PartStore};

/// The tenant works until a round of copying finds less than this many new bytes, or for this many rounds.
const CAUGHT_UP_BYTES: u64 = 32 << 20;
const ROUNDS_MAX: usize = 8;
/// The longest time for which the tenant stays in transit before the move is aborted.
const TRANSIT_MAX: Duration = Duration::from_secs(60);
/// An image is in memory as pairs, as a loaded tenant, and encoded in a command and in an entry.
const IMAGE_COPIES: u64 = 4;

pub(super) struct Receiver {
    engine: Arc<Engine>,
    of: Move,
    tenure: Tenure,
    store: PartStore,
    /// By the path of the original.
    copies: HashMap<String, PartMeta>,
    /// Copies whose files may exist, and which no command can have listed. By their own path.
    unlisted: Mutex<HashMap<String, PartMeta>>,
    /// The target's members when the first copy was made.
    members: Option<Members>,
    /// For the image that was read last.
    memory: Vec<Hold>,
}

impl Receiver {
    pub(super) fn new(engine: Arc<Engine>, of: Move, tenure: Tenure) -> Receiver {
        let store = engine.parts.for_tenure(Some(tenure.origin()));
        let (copies, unlisted) = Default::default();
        Receiver { engine, of, tenure, store, copies, unlisted, members: None, memory: Vec::new() }
    }

    /// Returns when the move has committed. It may be dropped at any point.
    pub(super) async fn receive(&mut self) -> Result<()> {
        let Move { id, tenant, source, target, .. } = self.of;
        self.engine.wait_for_settlement(target, tenant).await;
        // More than the manifest, so that a tenant above the limit is refused before anything is copied. Most hot rows will be
        // flushed.
        let lasting = FAMILIES.into_iter().filter(|family| *family != Family::Hot).collect::<Vec<_>>();
        let mut image = self.read_image(&lasting, false).await?;
        for _ in 0..ROUNDS_MAX {
            if self.copy_parts(&image, false).await? < CAUGHT_UP_BYTES {
                break;
            }
            image = self.read_image(&[Family::Manifest], false).await?;
        }
        drop(image);
        failpoint::pass("move::copied");
        while call_home(&self.engine, source, id, Request::Fence(())).await?[..] != [1] {}
        failpoint::pass("move::fenced");
        tokio::time::timeout(TRANSIT_MAX, Box::pin(self.import())).await.map_err(|_| report_long_transit())??;
        failpoint::pass("move::imported");
        match self.engine.propose_meta(vec![Op::DropDefinition(id), Op::SetTenantGroup(tenant, target)]).await? {
            Outcome::Applied(_) => Ok(()),
            Outcome::Conflict | Outcome::Moved | Outcome::Stale => Err(interrupted()),
        }
    }

    /// Deletes the copies that no manifest lists.
    pub(super) async fn clean_up(self) {
        self.store.discard(self.unlisted.into_inner().into_values().collect()).await;
    }

    async fn import(&mut self) -> Result<()> {
        let image = self.read_image(&FAMILIES, true).await?;
        self.copy_parts(&image, true).await?;
        let listed = self.copies.values().cloned().collect::<Vec<_>>();
        if self.members != Some(self.read_members().await?) {
            // A majority of the present voters must have the copies.
            self.share(listed.clone()).await?;
        }
        let (Image { pairs, index, at }, copies, of) = (image, std::mem::take(&mut self.copies), self.of);
        let image = run_blocking(move || encode_image(of, pairs, &copies)).await?;
        // The target's time must not be behind the tenant's history.
        let at = self.engine.clock().now_us().max(at.saturating_add(1));
        let ops = vec![Op::Move(of.id, MoveStep::Import { image, index })];
        let command = Command::new(Some(of.tenant), at, Index(0), ops).within(Some(&self.tenure));
        listed.iter().for_each(|copy| drop(self.unlisted.get_mut().remove(&copy.path)));
        let error = match self.engine.log.propose(of.target, command).await {
            Ok(Outcome::Applied(_)) => return Ok(()),
            Ok(Outcome::Conflict | Outcome::Moved | Outcome::Stale) => interrupted(),
            Err(error) if error.is_refusal() => error,
            Err(error) => return Err(error),
        };
        self.unlisted.get_mut().extend(listed.into_iter().map(|copy| (copy.path.clone(), copy)));
        Err(error)
    }

    async fn read_image(&mut self, families: &[Family], is_final: bool) -> Result<Image> {
        let (mut image, mut bytes, of) = (Image::default(), 0, self.of);
        self.memory.clear();
        for family in families {
            let mut after = Some(PairMessage::new(*family, &key::tenant(of.source, of.tenant), Vec::new()));
            while after.is_some() {
                let request = Request::Page(PageRequest { after, is_final });
                let response = call_home(&self.engine, of.source, of.id, request).await?;
                bytes += response.len();
                if bytes > IMAGE_BYTES_MAX {
                    return Err(report_large_image());
                }
                self.memory.push(self.hold_memory(IMAGE_COPIES * response.len() as u64)?);
                let page: PageMessage = decode(&response, "a page of a tenant")?;
                after = page.pairs.last().map(|last| last.with_value(Vec::new()));
                (image.index, image.at) = (Index(page.index), page.at);
                image.pairs.extend(page.pairs);
            }
        }
        Ok(image)
    }

    /// Makes `copies` match the image's manifest, and returns the bytes that it had to copy.
    async fn copy_parts(&mut self, image: &Image, is_final: bool) -> Result<u64> {
        let (mut listed, mut missing) = (HashSet::new(), Vec::new());
        let manifest = image.pairs.iter().filter(|pair| matches!(pair.find_family(), Ok(Family::Manifest)));
        for pair in manifest {
            let (table, part) = decode_part(pair)?;
            listed.insert(part.path.clone());
            missing.extend((!self.copies.contains_key(&part.path)).then(|| (table, Arc::new(part))));
            tokio::task::consume_budget().await;
        }
        self.copies.retain(|path, _| listed.contains(path));
        let bytes = missing.iter().map(|(_, part)| part.size).sum::<u64>();
        self.store.check_room(bytes)?;
        let concurrency = count_concurrent_copies(self.engine.memory());
        let _memory = self.hold_memory(bytes.min(concurrency * COPY_BYTES))?;
        if self.members.is_none() {
            self.members = Some(self.read_members().await?);
        }
        for batch in missing.chunks(BATCH_PARTS) {
            let tasks = batch.iter().map(|(table, part)| self.copy_part(*table, part, is_final)).collect::<Vec<_>>();
            let made = stream::iter(tasks).buffer_unordered(concurrency as usize).try_collect::<Vec<_>>().await?;
            let made = made.into_iter().flatten().collect::<Vec<_>>();
            self.store.sync(made.iter().map(|(_, copy)| copy.path.clone()).collect()).await?;
            self.share(made.iter().map(|(_, copy)| copy.clone()).collect()).await?;
            self.copies.extend(made);
        }
        Ok(bytes)
    }

    /// Returns the original's path and the copy; none if the working tenant has replaced the part meanwhile.
    async fn copy_part(
        &self,
        table: TableId,
        part: &Arc<PartMeta>,
        is_final: bool,
    ) -> Result<Option<(String, PartMeta)>> {
        let mut copy = self.store.plan_copy(self.of.tenant, table, part)?;
        self.unlisted.lock().insert(copy.path.clone(), copy.clone());
        match self.store.write_copy(&mut copy, decrypt_pieces(part, self.open_part(PartId::from(&**part)))).await {
            Ok(()) => Ok(Some((part.path.clone(), copy))),
            Err(error) if !is_final && error.code() == SqlState::SERIALIZATION_FAILURE => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn open_part(&self, part: PartId) -> ByteStream {
        if self.store.bucket.is_some() {
            return self.engine.open_part(&part);
        }
        let (engine, of, path) = (self.engine.clone(), self.of, part.path.clone());
        let ranges = stream::iter((0..part.size).step_by(RANGE_BYTES)).then(move |start| {
            let (engine, request) = (engine.clone(), Request::Range(RangeRequest { path: path.clone(), start }));
            async move { call_home(&engine, of.source, of.id, request).await }
        });
        check_part(part, ranges.boxed())
    }

    /// Makes copies as safe as the parts of any command are before it is proposed.
    async fn share(&self, add: Vec<PartMeta>) -> Result<()> {
        let ops = [Op::Replace { table: TableId(0), remove: Vec::new(), add, deleted: Vec::new() }];
        self.engine.published.sharing.prepare(&self.tenure, &ops).await
    }

    async fn read_members(&self) -> Result<Members> {
        let group = self.of.target;
        self.engine.log.call_async(move |writer| writer.store.group(group).members.clone()).await
    }

    fn hold_memory(&self, bytes: u64) -> Result<Hold> {
        self.engine.memory().try_hold(Holder::Loads, bytes).ok_or_else(|| {
            Error::new(SqlState::OUT_OF_MEMORY, "out of memory")
                .detail(format!("Node {} has no memory for the move.", self.engine.node()))
                .hint("Raise memory_limit, or try again when the node is less busy.")
        })
    }
}

/// Adapts the pairs and loads them once, because a command that apply cannot decode would stop the log.
fn encode_image(of: Move, pairs: Vec<PairMessage>, copies: &HashMap<String, PartMeta>) -> Result<Bytes> {
    let pairs = pairs.into_iter().filter_map(|pair| adapt_pair(pair, copies).transpose());
    let image = ImageMessage { version: VERSION, pairs: pairs.collect::<Result<_>>()? };
    let (encoded, mut loader) = (image.encode_to_vec(), TenantLoader::for_move(of.target, of.tenant, None));
    image.pairs.into_iter().try_for_each(|pair| loader.add(pair).map(drop))?;
    loader.finish(Index(0))?;
    Ok(encoded.into())
}

fn report_large_image() -> Error {
    let limit = IMAGE_BYTES_MAX >> 20;
    Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("the database has more than {limit} MiB outside its parts"))
        .detail("That counts its definitions, recent rows, lists of parts and of deleted rows, and history.")
        .hint("ALTER CLUSTER ISOLATE DATABASE moves the others out of its group instead.")
}

fn report_long_transit() -> Error {
    let message = format!("the database would be unavailable for more than {} seconds", TRANSIT_MAX.as_secs());
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("Move it when it loads less data.")
}
