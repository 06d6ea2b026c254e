//! The archive of a tenant: its applied commands, and the parts that they add, until every cursor has confirmed them.
//!
//! Apply writes it, so it is replicated state like any other and survives a restart or a change of leader.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use imbl::OrdMap;
use prost::Message;
use sightline_parts::format::PartMessage;

use super::PartId;
use crate::command::Op;
use crate::entry::{Entry, LogCommand, LogOp, RowsBatch};
use crate::error::Result;
use crate::format::backup::{ArchiveMessage, ArchivedMessage, CursorMessage, WaitingPartMessage};
use crate::format::entry::encode_data;
use crate::ids::{Index, TableId};
use crate::kv::{Effect, Family, damaged, key};
use crate::parts::{Deleter, Part};
use crate::records::RecordKind;
use crate::snapshot::TenantSnapshot;
use crate::table::PartMeta;

/// The usual limit of a cursor's [`Backlog`].
pub const BACKLOG_BYTES_MAX: u64 = 1 << 30;

/// What an operation, and each part that it adds, counts in a backlog apart from its data.
const OP_BYTES: u64 = 128;
const PART_ENTRY_BYTES: u64 = 1024;

/// A change of one named cursor. It never fails, and takes effect at the end of its log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ArchiveChange {
    /// Retains all later commands, and removes the cursor when its backlog exceeds `limit` bytes. An existing cursor keeps
    /// its position.
    Start { name: String, limit: u64 },
    /// Releases the entries up to `through`. [`Engine::build_confirmation`](crate::engine::Engine::build_confirmation)
    /// computes `offset`.
    Confirm { name: String, through: Index, offset: u64 },
    /// Removes the cursor.
    Stop { name: String },
}

/// What a cursor has not confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backlog {
    pub confirmed: Index,
    /// The estimated size of the commands, plus the parts that only the archive still needs. 0 if there are no commands.
    pub bytes: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Archive {
    cursors: BTreeMap<String, Cursor>,
    /// The time of the last archived entry. The next one repeats it, so that replay detects a missing entry.
    pub(super) last_at: i64,
    /// The estimated size of all entries so far.
    pub(super) written: u64,
    /// By path.
    parts: OrdMap<String, WaitingPart>,
}

#[derive(Clone, Copy, Debug)]
struct Cursor {
    confirmed: Index,
    /// [`Archive::written`] as of `confirmed`.
    offset: u64,
    limit: u64,
    /// The size of later parts that the manifest no longer lists. It is derived, not stored.
    unlisted_bytes: u64,
}

#[derive(Clone, Debug)]
struct WaitingPart {
    /// The entry that added it.
    index: Index,
    /// Pins the file.
    part: Arc<Part>,
    is_unlisted: bool,
}

/// What one entry did to a tenant.
pub(crate) struct EntryChanges<'a> {
    pub(crate) entry: &'a Entry,
    /// The time of the entry's last command.
    pub(crate) at: i64,
    /// The tenant's applied commands, each with the time that apply gave it.
    pub(crate) commands: &'a [(&'a LogCommand, i64)],
    /// The parts that left any manifest.
    pub(crate) removed: &'a [Arc<Part>],
}

impl Cursor {
    fn count_backlog(&self, written: u64) -> u64 {
        written.saturating_sub(self.offset) + self.unlisted_bytes
    }
}

impl TenantSnapshot {
    /// Returns the backlog of a cursor; none if it was never started, was stopped, or exceeded its limit.
    pub fn find_backlog(&self, name: &str) -> Option<Backlog> {
        let archive = self.archive.as_ref()?;
        let cursor = archive.cursors.get(name)?;
        Some(Backlog { confirmed: cursor.confirmed, bytes: cursor.count_backlog(archive.written) })
    }

    /// Archives an entry that has just been applied to this snapshot, then applies its changes of cursors.
    pub(crate) fn advance_archive(&mut self, changes: &EntryChanges<'_>, effects: &mut Vec<Effect>) -> Result<()> {
        let mut archive = match self.archive.take() {
            Some(archive) => {
                let mut archive = Arc::unwrap_or_clone(archive);
                archive.append(self, changes, effects)?;
                archive
            }
            None => Archive { last_at: changes.at, ..Archive::default() },
        };
        archive.mark_unlisted(changes.removed);
        let before = archive.find_oldest();
        for op in changes.commands.iter().flat_map(|(command, _)| &command.ops) {
            if let LogOp::Other(Op::Archive(change)) = op {
                archive.change_cursor(change, changes.entry.index);
            }
        }
        let written = archive.written;
        archive.cursors.retain(|_, cursor| cursor.count_backlog(written) <= cursor.limit);
        let oldest = archive.find_oldest();
        if oldest != before {
            archive.release(self, oldest.unwrap_or(changes.entry.index), effects);
        }
        let header = key::archive(self.group, self.tenant);
        if oldest.is_some() {
            effects.push(Effect::Put(Family::State, header, archive.to_message().encode_to_vec()));
            self.archive = Some(Arc::new(archive));
        } else {
            effects.push(Effect::Delete(Family::State, header));
        }
        Ok(())
    }
}

impl Archive {
    /// Rebuilds a tenant's archive. Parts that are still listed share their pin with the manifest.
    pub(crate) fn load(
        message: ArchiveMessage,
        waiting: Vec<(Index, PartMeta)>,
        tenant: &TenantSnapshot,
        deleter: Option<&Deleter>,
    ) -> Archive {
        let mut archive = Archive { last_at: message.last_at, written: message.written, ..Archive::default() };
        let listed = tenant.tables.values().flat_map(|table| table.parts.iter());
        let listed = listed.map(|part| (part.meta.path.as_str(), part)).collect::<HashMap<_, _>>();
        for (index, meta) in waiting {
            let found = listed.get(meta.path.as_str()).map(|part| Arc::clone(part));
            let is_unlisted = found.is_none();
            let part = found.unwrap_or_else(|| {
                let part = Part::listed(meta, deleter.cloned());
                part.remove();
                Arc::new(part)
            });
            archive.parts.insert(part.meta.path.clone(), WaitingPart { index, part, is_unlisted });
        }
        for CursorMessage { name, confirmed, offset, limit } in message.cursors {
            archive.put_cursor(name, Index(confirmed), offset, limit);
        }
        archive
    }

    pub(crate) fn to_message(&self) -> ArchiveMessage {
        let cursors = self.cursors.iter().map(|(name, cursor)| CursorMessage {
            name: name.clone(),
            confirmed: cursor.confirmed.0,
            offset: cursor.offset,
            limit: cursor.limit,
        });
        ArchiveMessage { last_at: self.last_at, written: self.written, cursors: cursors.collect() }
    }

    /// The paths of the files that must stay.
    pub(crate) fn list_paths(&self) -> impl Iterator<Item = &String> {
        self.parts.keys()
    }

    fn find_oldest(&self) -> Option<Index> {
        self.cursors.values().map(|cursor| cursor.confirmed).min()
    }

    fn put_cursor(&mut self, name: String, confirmed: Index, offset: u64, limit: u64) {
        let unlisted = self.parts.values().filter(|waiting| waiting.is_unlisted && waiting.index > confirmed);
        let unlisted_bytes = unlisted.map(|waiting| waiting.part.meta.size).sum();
        self.cursors.insert(name, Cursor { confirmed, offset, limit, unlisted_bytes });
    }

    fn change_cursor(&mut self, change: &ArchiveChange, index: Index) {
        match change {
            ArchiveChange::Start { name, limit } => {
                let (confirmed, offset) =
                    self.cursors.get(name).map_or((index, self.written), |cursor| (cursor.confirmed, cursor.offset));
                self.put_cursor(name.clone(), confirmed, offset, *limit);
            }
            ArchiveChange::Confirm { name, through, offset } => {
                // A cursor that was started again meanwhile is already past `through`.
                if let Some(cursor) = self.cursors.get(name).copied().filter(|cursor| cursor.confirmed < *through) {
                    self.put_cursor(name.clone(), index.min(*through), *offset, cursor.limit);
                }
            }
            ArchiveChange::Stop { name } => {
                self.cursors.remove(name);
            }
        }
    }

    fn mark_unlisted(&mut self, removed: &[Arc<Part>]) {
        for part in removed {
            let Some(waiting) = self.parts.get_mut(&part.meta.path) else { continue };
            waiting.is_unlisted = true;
            for cursor in self.cursors.values_mut().filter(|cursor| cursor.confirmed < waiting.index) {
                cursor.unlisted_bytes += part.meta.size;
            }
        }
    }

    fn release(&mut self, tenant: &TenantSnapshot, through: Index, effects: &mut Vec<Effect>) {
        let entry_key = |index| key::archived(tenant.group, tenant.tenant, Index(index));
        effects.push(Effect::DeleteRange(Family::History, entry_key(0), entry_key(through.0 + 1)));
        let released = self.parts.iter().filter(|(_, waiting)| waiting.index <= through);
        for path in released.map(|(path, _)| path.clone()).collect::<Vec<_>>() {
            effects.push(Effect::Delete(Family::State, key::waiting_part(tenant.group, tenant.tenant, &path)));
            self.parts.remove(&path);
        }
    }

    fn append(&mut self, tenant: &TenantSnapshot, changes: &EntryChanges<'_>, effects: &mut Vec<Effect>) -> Result<()> {
        let entry = select_commands(changes)?;
        if entry.commands.is_empty() {
            return Ok(());
        }
        let (index, mut parts) = (entry.index, Vec::new());
        for part in list_added(&entry, tenant) {
            let message = WaitingPartMessage { index: index.0, part: Some(PartMessage::new(&part.meta)?) };
            let part_key = key::waiting_part(tenant.group, tenant.tenant, &part.meta.path);
            effects.push(Effect::Put(Family::State, part_key, message.encode_to_vec()));
            parts.push(PartId::from(&*part.meta).into());
            self.parts.insert(part.meta.path.clone(), WaitingPart { index, part, is_unlisted: false });
        }
        let (at, data) = (changes.at, encode_data(&entry)?);
        let message =
            ArchivedMessage { index: index.0, at, previous_at: self.last_at, offset: self.written, data, parts };
        let entry_key = key::archived(tenant.group, tenant.tenant, index);
        effects.push(Effect::Put(Family::History, entry_key, message.encode_to_vec()));
        self.last_at = at;
        self.written += estimate_bytes(&entry);
        Ok(())
    }
}

/// Whether replay needs the operation. Checks of keys depend on other tenants. Archiving the archiver's own
/// progress would keep an idle tenant busy forever.
fn is_replayed(op: &LogOp) -> bool {
    match op {
        LogOp::Other(Op::NewKeys { .. } | Op::GuardKeys(..) | Op::Archive(_) | Op::Move(..)) => false,
        LogOp::Other(Op::PutRecord(change)) => change.key.kind != RecordKind::Backup,
        _ => true,
    }
}

/// Builds an entry with only the tenant's applied commands and their batches of rows.
fn select_commands(changes: &EntryChanges<'_>) -> Result<Entry> {
    let Entry { group, index, term, .. } = *changes.entry;
    let mut entry = Entry { group, index, term, members: None, commands: Vec::new(), batches: Vec::new() };
    let (mut numbers, mut next_number) = (HashMap::new(), 0_u32);
    for &(command, at) in changes.commands {
        let mut ops = command.ops.iter().filter(|op| is_replayed(op)).cloned().collect::<Vec<_>>();
        for op in &mut ops {
            let LogOp::Append(append) = op else { continue };
            let batch = changes.entry.batches.get(append.batch as usize).ok_or_else(|| damaged("a batch of rows"))?;
            append.batch = *numbers.entry(append.batch).or_insert_with(|| {
                entry.batches.push(RowsBatch { ipc: batch.ipc.clone(), rows: None });
                next_number += 1;
                next_number - 1
            });
        }
        if !ops.is_empty() {
            entry.commands.push(LogCommand { at, ops, ..*command });
        }
    }
    Ok(entry)
}

/// The parts that the entry added and did not remove again.
fn list_added(entry: &Entry, tenant: &TenantSnapshot) -> Vec<Arc<Part>> {
    let mut found = Vec::new();
    for op in entry.commands.iter().flat_map(|command| &command.ops) {
        let LogOp::Other(
            Op::AddParts { table, parts: add, .. } | Op::Publish { table, add, .. } | Op::Replace { table, add, .. },
        ) = op
        else {
            continue;
        };
        for candidate in tenant.tables.values().filter(|t| *table == TableId(0) || t.def.id == *table) {
            found.extend(add.iter().filter_map(|meta| candidate.parts.find(&meta.path)).cloned());
        }
    }
    found
}

/// The size that counts against a cursor's limit. Replicas must agree on it, and an encoded length may depend on the version
/// of a library.
fn estimate_bytes(entry: &Entry) -> u64 {
    let count_data = |op: &LogOp| match op {
        LogOp::Other(Op::AddParts { parts: add, .. } | Op::Publish { add, .. } | Op::Replace { add, .. }) => {
            add.len() as u64 * PART_ENTRY_BYTES
        }
        LogOp::Other(Op::Delete { rows, .. }) => rows.rows() / 8,
        LogOp::Other(Op::PutRecord(change)) => change.value.as_ref().map_or(0, |value| value.len() as u64),
        LogOp::Other(Op::Audit(batch)) => batch.events.iter().map(|event| event.count_bytes() as u64).sum(),
        LogOp::Other(Op::PutDefinition(definition)) => definition.value.len() as u64,
        _ => 0,
    };
    let ops = entry.commands.iter().flat_map(|command| &command.ops).map(|op| OP_BYTES + count_data(op));
    ops.chain(entry.batches.iter().map(|batch| batch.ipc.len() as u64)).sum()
}
