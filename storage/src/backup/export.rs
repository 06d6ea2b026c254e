//! Reads a base or archived entries from the hot store, consistently with a snapshot that pins their parts.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use sightline_macros::boxed;
use tokio::sync::{mpsc, oneshot};

use super::archive::Archive;
use super::{ArchiveChange, PartId};
use crate::cluster::run_blocking;
use crate::command::Op;
use crate::directory::disk_full;
use crate::engine::Engine;
use crate::entry::LogOp;
use crate::error::{Error, Result};
use crate::format::backup::{ArchivedMessage, BaseMessage, ChunkMessage, PairMessage, SegmentMessage, VERSION};
use crate::format::decode;
use crate::format::entry::decode_commands;
use crate::ids::{GroupId, Index, TenantId};
use crate::kv::hot::HotStore;
use crate::kv::hot::view::View;
use crate::kv::{Family, key};
use crate::local::{LocalLog, closed};
use crate::published::no_tenant;
use crate::snapshot::TenantSnapshot;
use crate::writer::{Request, Writer};

/// A chunk ends with the value that takes it past this size.
const CHUNK_BYTES: usize = 4 << 20;
/// The families of a base, in the order in which they must be loaded. History is not restored.
const FAMILIES: [Family; 5] = [Family::Catalog, Family::State, Family::Manifest, Family::Hot, Family::Deleted];

/// One snapshot of a tenant. Its parts stay on disk while it lives.
#[derive(Debug)]
pub struct Base {
    /// It contains the entries of the tenant's group up to this one.
    pub index: Index,
    /// When it was pinned, in microseconds since 1970. No entry in it is later.
    pub at: i64,
    pub snapshot: Arc<TenantSnapshot>,
    /// None after the last chunk.
    chunks: Option<mpsc::Receiver<Result<Option<Bytes>>>>,
}

impl Base {
    /// Lists the files that belong to it. A path is never reused for other bytes.
    pub fn list_parts(&self) -> Vec<PartId> {
        let parts = self.snapshot.tables.values().flat_map(|table| table.parts.iter());
        parts.map(|part| PartId::from(&*part.meta)).collect()
    }

    /// Returns the next piece of everything but the part files, for [`BaseLoader`](super::BaseLoader).
    ///
    /// # Errors
    /// 58030 or XX001 from the hot store.
    #[boxed]
    pub async fn next_chunk(&mut self) -> Result<Option<Bytes>> {
        let Some(chunks) = &mut self.chunks else { return Ok(None) };
        let chunk = chunks.recv().await.ok_or_else(export_failed)??;
        if chunk.is_none() {
            self.chunks = None;
        }
        Ok(chunk)
    }
}

/// Consecutive archived entries. Their parts stay on disk while it lives.
#[derive(Debug)]
pub struct Segment {
    /// For [`Replay::add_segment`](super::Replay::add_segment).
    pub data: Bytes,
    pub entries: u64,
    /// The last entry, or the index that was asked for if there is none.
    pub through: Index,
    /// Every command that was acknowledged before this time is in this segment or precedes it.
    pub covered_at: i64,
    /// Whether it reaches the end of the archive.
    pub is_last: bool,
    /// The files that its entries add.
    pub parts: Vec<PartId>,
    _pins: Option<Arc<Archive>>,
}

impl Segment {
    /// Decodes its operations, except those that append rows.
    ///
    /// # Errors
    /// XX001 if they are damaged.
    pub fn list_ops(&self) -> Result<Vec<Op>> {
        let mut ops = Vec::new();
        for archived in decode::<SegmentMessage>(&self.data, "a segment of the archive")?.entries {
            let entry = decode_commands(GroupId(0), Index(archived.index), archived.data)?;
            ops.extend(entry.commands.into_iter().flat_map(|command| command.ops).filter_map(|op| match op {
                LogOp::Other(op) => Some(op),
                LogOp::Append(_) => None,
            }));
        }
        Ok(ops)
    }
}

/// A tenant between two entries of its group.
#[derive(Clone)]
struct Pinned {
    snapshot: Arc<TenantSnapshot>,
    index: Index,
    /// The time of the group's last command.
    last_at: i64,
}

impl Engine {
    /// Pins the tenant's current state. Writers, flushes and compactions go on meanwhile.
    ///
    /// # Errors
    /// 3D000 if there is no such tenant; 57P03 if this node does not hold it or has no majority; 53100 on a full disk.
    #[boxed]
    pub async fn pin_base(&self, tenant: TenantId) -> Result<Base> {
        self.barrier(&[self.snapshot(tenant)?.group]).await?;
        let (log, clock) = (self.log.clone(), self.clock().clone());
        let ((reply, started), (sender, mut chunks)) = (oneshot::channel(), mpsc::channel(1));
        drop(tokio::task::spawn_blocking(move || {
            let exported = read_pinned(&log, tenant, |pinned, view| {
                let at = clock.now_us().max(pinned.last_at);
                drop(reply.send((pinned.clone(), at)));
                export_chunks(&pinned, at, view, |chunk| sender.blocking_send(Ok(Some(chunk))).is_ok())
            });
            drop(sender.blocking_send(exported.map(|()| None)));
        }));
        match started.await {
            Ok((Pinned { snapshot, index, .. }, at)) => Ok(Base { index, at, snapshot, chunks: Some(chunks) }),
            Err(_) => Err(chunks.recv().await.and_then(Result::err).unwrap_or_else(export_failed)),
        }
    }

    /// Reads about `max_bytes` of the archived entries that follow `after`, and at least one if there is any.
    ///
    /// Returns none for a gap: the cursor does not exist, or has released entries after that index.
    ///
    /// # Errors
    /// As for [`pin_base`](Engine::pin_base).
    #[boxed]
    pub async fn read_archive(
        &self,
        tenant: TenantId,
        name: &str,
        after: Index,
        max_bytes: usize,
    ) -> Result<Option<Segment>> {
        // Read before the barrier, which shows everything that was acknowledged by then.
        let now = self.clock().now_us();
        self.barrier(&[self.snapshot(tenant)?.group]).await?;
        let (log, name) = (self.log.clone(), name.to_owned());
        let read = move |pinned: Pinned, view: &View<'_>| {
            let backlog = pinned.snapshot.find_backlog(&name);
            if backlog.is_none_or(|backlog| after < backlog.confirmed || after > pinned.index) {
                return Ok(None);
            }
            let (entries, is_last) = read_entries(&pinned.snapshot, view, after, max_bytes)?;
            let (through, last_at) = entries.last().map_or((after, i64::MIN), |last| (Index(last.index), last.at));
            Ok(Some(Segment {
                entries: entries.len() as u64,
                through,
                covered_at: if is_last { now.max(pinned.last_at) } else { last_at },
                is_last,
                parts: entries.iter().flat_map(|entry| &entry.parts).map(|part| part.clone().into()).collect(),
                data: SegmentMessage { version: VERSION, entries }.encode_to_vec().into(),
                _pins: pinned.snapshot.archive.clone(),
            }))
        };
        run_blocking(move || read_pinned(&log, tenant, read)).await
    }

    /// Builds the operation that releases a cursor's entries up to `through`, once they are stored elsewhere.
    ///
    /// # Errors
    /// 3D000 if this node has no such tenant; 53100 on a full disk.
    #[boxed]
    pub async fn build_confirmation(&self, tenant: TenantId, name: &str, through: Index) -> Result<Op> {
        let (log, name) = (self.log.clone(), name.to_owned());
        let build = move |pinned: Pinned, view: &View<'_>| {
            let through = through.min(pinned.index);
            let (next, _) = read_entries(&pinned.snapshot, view, through, 0)?;
            let written = pinned.snapshot.archive.as_ref().map_or(0, |archive| archive.written);
            let offset = next.first().map_or(written, |entry| entry.offset);
            Ok(Op::Archive(ArchiveChange::Confirm { name, through, offset }))
        };
        run_blocking(move || read_pinned(&log, tenant, build)).await
    }
}

/// Calls `read` on this thread with a snapshot and a view that show the same entries.
fn read_pinned<T>(log: &LocalLog, tenant: TenantId, read: impl FnOnce(Pinned, &View<'_>) -> Result<T>) -> Result<T> {
    let (reply, response) = std::sync::mpsc::sync_channel(1);
    let (resume, resumed) = std::sync::mpsc::channel::<()>();
    log.send(Request::Call(Box::new(move |writer| {
        drop(reply.send(pin_tenant(writer, tenant)));
        // A view borrows its store and cannot be sent, so the writer waits while the reader opens one.
        let _ = resumed.recv();
    })))?;
    let (hot, pinned) = response.recv().map_err(|_| closed())??;
    let view = hot.open_view();
    drop(resume);
    read(pinned, &view)
}

fn pin_tenant(writer: &Writer, tenant: TenantId) -> Result<(Arc<HotStore>, Pinned)> {
    let snapshot = writer.published.tenant(tenant).ok_or_else(|| no_tenant(tenant))?;
    writer.store.written().ok_or_else(disk_full)?;
    let group = writer.store.group(snapshot.group);
    Ok((writer.store.hot.clone(), Pinned { snapshot, index: group.state_index(), last_at: group.last_at }))
}

/// Passes each chunk to `emit`, until that returns false.
fn export_chunks(pinned: &Pinned, at: i64, view: &View<'_>, mut emit: impl FnMut(Bytes) -> bool) -> Result<()> {
    let TenantSnapshot { group, tenant, .. } = *pinned.snapshot;
    let archived_at = pinned.snapshot.archive.as_ref().map(|archive| archive.last_at);
    let base = Some(BaseMessage { tenant: tenant.0, index: pinned.index.0, at, archived_at });
    let mut chunk = ChunkMessage { version: VERSION, base, number: 0, is_last: false, pairs: Vec::new() };
    let (prefix, mut bytes) = (key::tenant(group, tenant), 0);
    let archive_keys = [key::archive(group, tenant), key::waiting_part(group, tenant, "")];
    for family in FAMILIES {
        let is_complete = view.scan(family, (prefix.clone(), key::end_of(&prefix)), |key, value| {
            if family == Family::State && archive_keys.iter().any(|skipped| key.starts_with(skipped)) {
                return Ok(true);
            }
            chunk.pairs.push(PairMessage::new(family, key, value.to_vec()));
            bytes += key.len() + value.len();
            if bytes < CHUNK_BYTES {
                return Ok(true);
            }
            let encoded = chunk.encode_to_vec();
            (chunk.number, chunk.pairs, bytes) = (chunk.number + 1, Vec::new(), 0);
            Ok(emit(encoded.into()))
        })?;
        if !is_complete {
            return Ok(());
        }
    }
    emit(ChunkMessage { is_last: true, ..chunk }.encode_to_vec().into());
    Ok(())
}

/// Returns the entries after an index, and whether they are all.
fn read_entries(
    tenant: &TenantSnapshot,
    view: &View<'_>,
    after: Index,
    max_bytes: usize,
) -> Result<(Vec<ArchivedMessage>, bool)> {
    let entry_key = |index| key::archived(tenant.group, tenant.tenant, Index(index));
    let (mut entries, mut bytes) = (Vec::new(), 0);
    let is_complete = view.scan(Family::History, (entry_key(after.0 + 1), entry_key(u64::MAX)), |_, value| {
        bytes += value.len();
        if bytes > max_bytes && !entries.is_empty() {
            return Ok(false);
        }
        entries.push(decode(value, "an archived entry")?);
        Ok(true)
    })?;
    Ok((entries, is_complete))
}

fn export_failed() -> Error {
    Error::internal("the export of a base failed")
}
