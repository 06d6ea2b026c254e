//! The persisted form of the log: an entry is a list of commands, and beside them the rows that they append, joined to one
//! Arrow batch for each table (and table version) however many commands there are.

use bytes::Bytes;
use prost::Message;
use roaring::{RoaringBitmap, RoaringTreemap};
use sightline_parts::format::PartMessage;
use sightline_parts::sets;

use super::access::AccessMessage;
use super::backup::ArchiveChangeMessage;
use super::catalog::{RoleMessage, SchemaMessage, TableMessage, TenantMessage, ViewMessage};
use super::cluster::ChangeMessage;
use super::definition::DefinitionMessage;
use super::job::{DecisionMessage, RunEndMessage};
use super::moves::StepMessage;
use super::object::ObjectMessage;
use super::record::RecordMessage;
use super::sequence::SequenceMessage;
use super::user_type::TypeMessage;
use super::{decode, required};
use crate::audit::AuditBatch;
use crate::cluster::{LogEntry, Members};
use crate::command::{KeyGuard, Op};
use crate::entry::{AppendRef, Entry, LogCommand, LogOp, RowsBatch};
use crate::error::Result;
use crate::ids::{GroupId, Index, ObjectId, RoleId, SchemaId, SequenceId, TableId, TenantId, TypeId, ViewId};
use crate::kv::damaged;
use crate::table::delete::{decode_positions, decode_rows, encode_positions, encode_rows};
use crate::table::{Deletes, PartDeletes, PartMeta};

/// Raft's `EntryNormal`.
const NORMAL: u32 = 0;
/// Raft's `EntryConfChangeV2`.
pub(crate) const MEMBERS: u32 = 2;

/// A value of the log.
#[derive(Clone, PartialEq, prost::Message)]
struct EntryMessage {
    #[prost(uint64, tag = "1")]
    term: u64,
    #[prost(uint32, tag = "2")]
    kind: u32,
    #[prost(bytes = "bytes", tag = "3")]
    data: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    context: Bytes,
}

/// The start of an [`EntryMessage`]; decoding it copies nothing.
#[derive(Clone, Copy, PartialEq, prost::Message)]
struct TermMessage {
    #[prost(uint64, tag = "1")]
    term: u64,
}

/// What a normal entry holds.
#[derive(Clone, PartialEq, prost::Message)]
struct DataMessage {
    #[prost(message, repeated, tag = "1")]
    commands: Vec<CommandMessage>,
    #[prost(message, repeated, tag = "2")]
    batches: Vec<BatchMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct BatchMessage {
    /// One Arrow IPC message; the schema follows from the table's version.
    #[prost(bytes = "bytes", tag = "1")]
    ipc: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct CommandMessage {
    #[prost(bytes = "vec", tag = "1")]
    id: Vec<u8>,
    #[prost(uint32, optional, tag = "2")]
    tenant: Option<u32>,
    #[prost(sint64, tag = "3")]
    at: i64,
    #[prost(uint64, tag = "4")]
    base: u64,
    #[prost(uint64, optional, tag = "5")]
    catalog_version: Option<u64>,
    #[prost(message, repeated, tag = "6")]
    ops: Vec<OpMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct OpMessage {
    #[prost(
        oneof = "OpKind",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 34, 38, 47, 48, 49, 50, 51, 60, 70, 71, 72, 73, 74, 75, 80, 90, 91, 92, 93, 95, 96, 97, 98, 99, 100, 101, 102, 103, 104"
    )]
    kind: Option<OpKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum OpKind {
    #[prost(message, tag = "1")]
    Boot(Empty),
    #[prost(message, tag = "2")]
    CreateTenant(TenantMessage),
    #[prost(message, tag = "3")]
    PutTenant(TenantMessage),
    #[prost(uint32, tag = "4")]
    DropTenant(u32),
    /// The owner.
    #[prost(uint32, tag = "5")]
    InitTenant(u32),
    #[prost(message, tag = "6")]
    PurgeTenant(Empty),
    #[prost(message, tag = "7")]
    CreateRole(RoleMessage),
    #[prost(message, tag = "8")]
    PutRole(RoleMessage),
    #[prost(uint32, tag = "9")]
    DropRole(u32),
    #[prost(message, tag = "10")]
    CreateSchema(SchemaMessage),
    #[prost(message, tag = "11")]
    PutSchema(SchemaMessage),
    #[prost(uint32, tag = "12")]
    DropSchema(u32),
    #[prost(message, tag = "13")]
    CreateTable(TableMessage),
    #[prost(message, tag = "14")]
    PutTable(TableMessage),
    #[prost(uint32, tag = "15")]
    DropTable(u32),
    #[prost(message, tag = "16")]
    CreateView(ViewMessage),
    #[prost(message, tag = "17")]
    PutView(ViewMessage),
    #[prost(uint32, tag = "18")]
    DropView(u32),
    #[prost(message, tag = "19")]
    Append(AppendMessage),
    #[prost(message, tag = "20")]
    AddParts(AddPartsMessage),
    #[prost(uint32, tag = "21")]
    Truncate(u32),
    #[prost(message, tag = "22")]
    Publish(PublishMessage),
    #[prost(message, tag = "23")]
    CreateType(TypeMessage),
    #[prost(message, tag = "24")]
    PutType(TypeMessage),
    #[prost(uint32, tag = "25")]
    DropType(u32),
    #[prost(message, tag = "26")]
    NoNewRows(NoNewRowsMessage),
    #[prost(message, tag = "27")]
    Delete(DeleteMessage),
    #[prost(message, tag = "28")]
    Replace(ReplaceMessage),
    #[prost(message, tag = "34")]
    SameRows(SameRowsMessage),
    #[prost(message, tag = "38")]
    NewKeys(NewKeysMessage),
    #[prost(message, tag = "47")]
    CreateSequence(SequenceMessage),
    #[prost(message, tag = "48")]
    PutSequence(SequenceMessage),
    #[prost(uint32, tag = "49")]
    DropSequence(u32),
    #[prost(message, tag = "50")]
    AdvanceSequence(MoveMessage),
    #[prost(message, tag = "51")]
    SetSequence(MoveMessage),
    #[prost(message, tag = "60")]
    PutAccess(AccessMessage),
    #[prost(message, tag = "70")]
    CreateObject(ObjectMessage),
    #[prost(message, tag = "71")]
    PutObject(ObjectMessage),
    #[prost(uint32, tag = "72")]
    DropObject(u32),
    #[prost(message, tag = "73")]
    DecideRuns(DecisionMessage),
    #[prost(message, tag = "74")]
    EndRun(RunEndMessage),
    #[prost(message, tag = "75")]
    PutRecord(RecordMessage),
    #[prost(message, tag = "80")]
    Cluster(ChangeMessage),
    #[prost(message, tag = "90")]
    PutDefinition(DefinitionMessage),
    #[prost(uint32, tag = "91")]
    DropDefinition(u32),
    #[prost(message, tag = "92")]
    Audit(AuditBatch),
    #[prost(uint32, tag = "93")]
    TrimAuditOutbox(u32),
    #[prost(message, tag = "95")]
    Archive(ArchiveChangeMessage),
    #[prost(uint32, tag = "96")]
    AlignOid(u32),
    #[prost(bytes = "bytes", tag = "97")]
    LoadTenant(Bytes),
    #[prost(message, tag = "98")]
    ResetHistory(Empty),
    #[prost(message, tag = "99")]
    UseOids(OidsMessage),
    #[prost(uint32, tag = "100")]
    KeysRemoved(u32),
    #[prost(message, tag = "101")]
    KeysKept(KeysKeptMessage),
    #[prost(message, tag = "102")]
    KeysVersion(KeysVersionMessage),
    #[prost(message, tag = "103")]
    Move(StepMessage),
    #[prost(message, tag = "104")]
    SetTenantGroup(TenantGroupMessage),
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct TenantGroupMessage {
    #[prost(uint32, tag = "1")]
    tenant: u32,
    #[prost(uint32, tag = "2")]
    group: u32,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct KeysKeptMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint64, tag = "2")]
    since: u64,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct KeysVersionMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint32, tag = "2")]
    version: u32,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct OidsMessage {
    #[prost(uint32, tag = "1")]
    first: u32,
    #[prost(uint32, tag = "2")]
    count: u32,
}

/// What moves a sequence; `seen` is only for an advance.
#[derive(Clone, Copy, PartialEq, prost::Message)]
struct MoveMessage {
    #[prost(uint32, tag = "1")]
    sequence: u32,
    #[prost(uint64, tag = "2")]
    seen: u64,
    #[prost(sint64, tag = "3")]
    last: i64,
    #[prost(bool, tag = "4")]
    is_called: bool,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct Empty {}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct AppendMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint32, tag = "2")]
    version: u32,
    #[prost(uint32, tag = "3")]
    batch: u32,
    #[prost(uint64, tag = "4")]
    offset: u64,
    #[prost(uint64, tag = "5")]
    rows: u64,
    #[prost(uint32, tag = "6")]
    fingerprint: u32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AddPartsMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint32, tag = "2")]
    version: u32,
    #[prost(message, repeated, tag = "3")]
    parts: Vec<PartMessage>,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct NoNewRowsMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint64, tag = "2")]
    next_row: u64,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct SameRowsMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint64, tag = "2")]
    next_row: u64,
    #[prost(uint64, tag = "3")]
    rows: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct NewKeysMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint64, tag = "2")]
    since: u64,
    #[prost(fixed64, repeated, tag = "3")]
    keys: Vec<u64>,
    /// Any key: `keys` is empty.
    #[prost(bool, tag = "4")]
    any: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PublishMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(uint64, tag = "2")]
    from: u64,
    #[prost(uint64, tag = "3")]
    to: u64,
    #[prost(message, repeated, tag = "4")]
    add: Vec<PartMessage>,
    #[prost(message, repeated, tag = "5")]
    deleted: Vec<PartDeletesMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ReplaceMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(message, repeated, tag = "2")]
    remove: Vec<RemovedMessage>,
    #[prost(message, repeated, tag = "3")]
    add: Vec<PartMessage>,
    #[prost(message, repeated, tag = "4")]
    deleted: Vec<PartDeletesMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RemovedMessage {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(uint64, tag = "2")]
    deleted_rows: u64,
}

/// Rows to delete, as sets in the form of the Roaring format specification.
#[derive(Clone, PartialEq, prost::Message)]
struct DeleteMessage {
    #[prost(uint32, tag = "1")]
    table: u32,
    #[prost(bytes = "vec", optional, tag = "2")]
    hot: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "3")]
    own: Option<Vec<u8>>,
    #[prost(message, repeated, tag = "4")]
    parts: Vec<PartDeletesMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PartDeletesMessage {
    #[prost(string, tag = "1")]
    path: String,
    /// The entry that deleted them, if it is another one than this.
    #[prost(uint64, tag = "2")]
    at: u64,
    #[prost(bytes = "vec", tag = "3")]
    positions: Vec<u8>,
}

impl DeleteMessage {
    fn new(table: TableId, rows: &Deletes) -> DeleteMessage {
        let set = |rows: &RoaringTreemap| (!rows.is_empty()).then(|| encode_rows(rows));
        let part = |(path, positions): (&String, &RoaringBitmap)| PartDeletesMessage {
            path: path.clone(),
            at: 0,
            positions: encode_positions(positions),
        };
        DeleteMessage {
            table: table.0,
            hot: set(&rows.hot),
            own: set(&rows.own),
            parts: rows.parts.iter().map(part).collect(),
        }
    }

    fn into_op(self) -> Result<Op> {
        let set = |bytes: Option<Vec<u8>>| bytes.map_or(Ok(RoaringTreemap::new()), |b| decode_rows(&b));
        let part = |p: PartDeletesMessage| Ok((p.path, decode_positions(&p.positions)?));
        let parts = self.parts.into_iter().map(part).collect::<Result<_>>()?;
        Ok(Op::Delete { table: TableId(self.table), rows: Deletes { hot: set(self.hot)?, own: set(self.own)?, parts } })
    }
}

/// Deleted rows of new parts, in as few messages as they have values in the store.
fn deletes_messages(deleted: &[PartDeletes]) -> Vec<PartDeletesMessage> {
    let message =
        |(path, at, positions): sets::Value| PartDeletesMessage { path: path.to_string(), at: at.0, positions };
    sets::values(deleted).map(message).collect()
}

fn part_deletes(messages: Vec<PartDeletesMessage>) -> Result<Vec<PartDeletes>> {
    let mut deleted = Vec::with_capacity(messages.len());
    for PartDeletesMessage { path, at, positions } in messages {
        let sets = sets::read(Index(at), &positions)?.into_iter();
        deleted.extend(sets.map(|(at, positions)| PartDeletes { path: path.clone(), at, positions }));
    }
    Ok(deleted)
}

/// The commands and rows of an entry, as raft replicates them.
pub(crate) fn encode_data(entry: &Entry) -> Result<Bytes> {
    let data = DataMessage {
        commands: entry.commands.iter().map(command_message).collect::<Result<_>>()?,
        batches: entry.batches.iter().map(|b| BatchMessage { ipc: b.ipc.clone() }).collect(),
    };
    Ok(data.encode_to_vec().into())
}

/// The bytes of an entry with commands, as the log stores them.
pub(crate) fn encode_entry(entry: &Entry) -> Result<Vec<u8>> {
    Ok(EntryMessage { term: entry.term, kind: NORMAL, data: encode_data(entry)?, context: Bytes::new() }
        .encode_to_vec())
}

/// The stored bytes of an entry that raft has ordered.
pub(crate) fn encode_log_entry(entry: &LogEntry) -> Vec<u8> {
    let LogEntry { index: _, term, kind, data, context } = entry.clone();
    EntryMessage { term, kind, data, context }.encode_to_vec()
}

/// Reads a stored entry without decoding its commands.
pub(crate) fn decode_log_entry(index: Index, bytes: &[u8]) -> Result<LogEntry> {
    let EntryMessage { term, kind, data, context } = decode(bytes, "an entry of the log")?;
    Ok(LogEntry { index, term, kind, data, context })
}

/// The term of a stored entry.
pub(crate) fn decode_term(bytes: &[u8]) -> Result<u64> {
    Ok(decode::<TermMessage>(bytes, "an entry of the log")?.term)
}

/// What [`encode_entry`] made of an entry.
pub(crate) fn decode_entry(group: GroupId, index: Index, bytes: &[u8]) -> Result<Entry> {
    decode_data(group, &decode_log_entry(index, bytes)?)
}

/// Decodes the result of [`encode_data`].
pub(crate) fn decode_commands(group: GroupId, index: Index, data: Bytes) -> Result<Entry> {
    decode_data(group, &LogEntry { index, term: 0, kind: NORMAL, data, context: Bytes::new() })
}

/// Decodes the commands of an entry, or its members.
pub(crate) fn decode_data(group: GroupId, entry: &LogEntry) -> Result<Entry> {
    let (data, members) = match entry.kind {
        NORMAL => {
            (DataMessage::decode(entry.data.clone()).map_err(|e| damaged("an entry of the log").source(e))?, None)
        }
        MEMBERS => (DataMessage::default(), Some(Members::decode(&entry.context)?)),
        kind => return Err(damaged(&format!("an entry of the log has the unknown kind {kind}: it"))),
    };
    Ok(Entry {
        group,
        index: entry.index,
        term: entry.term,
        members,
        commands: data.commands.into_iter().map(command).collect::<Result<_>>()?,
        batches: data.batches.into_iter().map(|b| RowsBatch { ipc: b.ipc, rows: None }).collect(),
    })
}

fn command_message(c: &LogCommand) -> Result<CommandMessage> {
    Ok(CommandMessage {
        id: c.id.to_be_bytes().to_vec(),
        tenant: c.tenant.map(|t| t.0),
        at: c.at,
        base: c.base.0,
        catalog_version: c.catalog_version,
        ops: c.ops.iter().map(|op| Ok(OpMessage { kind: Some(op_kind(op)?) })).collect::<Result<_>>()?,
    })
}

fn command(c: CommandMessage) -> Result<LogCommand> {
    let id = c.id.as_slice().try_into().ok().map(u128::from_be_bytes);
    let op = |op: OpMessage| log_op(required(op.kind, "an operation of the log")?);
    Ok(LogCommand {
        id: required(id, "a command of the log")?,
        tenant: c.tenant.map(TenantId),
        at: c.at,
        base: Index(c.base),
        catalog_version: c.catalog_version,
        ops: c.ops.into_iter().map(op).collect::<Result<_>>()?,
    })
}

fn parts_message(parts: &[PartMeta]) -> Result<Vec<PartMessage>> {
    parts.iter().map(PartMessage::new).collect()
}

fn part_metas(parts: Vec<PartMessage>) -> Result<Vec<PartMeta>> {
    parts.into_iter().map(PartMessage::into_meta).collect()
}

fn op_kind(op: &LogOp) -> Result<OpKind> {
    let op = match op {
        LogOp::Append(a) => {
            return Ok(OpKind::Append(AppendMessage {
                table: a.table.0,
                version: a.version,
                batch: a.batch,
                offset: a.offset,
                rows: a.rows,
                fingerprint: a.fingerprint,
            }));
        }
        LogOp::Other(op) => op,
    };
    Ok(match op {
        Op::Boot => OpKind::Boot(Empty {}),
        Op::Cluster(change) => OpKind::Cluster(change.into()),
        Op::CreateTenant(t) => OpKind::CreateTenant(t.into()),
        Op::PutTenant(t) => OpKind::PutTenant(t.into()),
        Op::DropTenant(id) => OpKind::DropTenant(id.0),
        Op::InitTenant { owner } => OpKind::InitTenant(owner.0),
        Op::PurgeTenant => OpKind::PurgeTenant(Empty {}),
        Op::CreateRole(r) => OpKind::CreateRole(r.into()),
        Op::PutRole(r) => OpKind::PutRole(r.into()),
        Op::DropRole(id) => OpKind::DropRole(id.0),
        Op::CreateSchema(s) => OpKind::CreateSchema(s.into()),
        Op::PutSchema(s) => OpKind::PutSchema(s.into()),
        Op::DropSchema(id) => OpKind::DropSchema(id.0),
        Op::CreateTable(t) => OpKind::CreateTable(t.into()),
        Op::PutTable(t) => OpKind::PutTable(t.into()),
        Op::DropTable(id) => OpKind::DropTable(id.0),
        Op::CreateView(v) => OpKind::CreateView(v.into()),
        Op::PutView(v) => OpKind::PutView(v.into()),
        Op::DropView(id) => OpKind::DropView(id.0),
        Op::CreateType(t) => OpKind::CreateType(t.into()),
        Op::PutType(t) => OpKind::PutType(t.into()),
        Op::DropType(id) => OpKind::DropType(id.0),
        Op::CreateSequence(s) => OpKind::CreateSequence(s.into()),
        Op::PutSequence(s) => OpKind::PutSequence(s.into()),
        Op::DropSequence(id) => OpKind::DropSequence(id.0),
        Op::AdvanceSequence { sequence, seen, last, is_called } => OpKind::AdvanceSequence(MoveMessage {
            sequence: sequence.0,
            seen: *seen,
            last: *last,
            is_called: *is_called,
        }),
        Op::SetSequence { sequence, last, is_called } => {
            OpKind::SetSequence(MoveMessage { sequence: sequence.0, seen: 0, last: *last, is_called: *is_called })
        }
        Op::PutAccess(a) => OpKind::PutAccess(a.into()),
        Op::PutDefinition(d) => OpKind::PutDefinition(d.into()),
        Op::DropDefinition(id) => OpKind::DropDefinition(*id),
        Op::Audit(batch) => OpKind::Audit(batch.clone()),
        Op::TrimAuditOutbox(number) => OpKind::TrimAuditOutbox(*number),
        Op::Archive(change) => OpKind::Archive(change.into()),
        Op::AlignOid(group) => OpKind::AlignOid(group.0),
        Op::Move(id, step) => OpKind::Move(StepMessage::new(*id, step)),
        Op::SetTenantGroup(TenantId(tenant), GroupId(group)) => {
            OpKind::SetTenantGroup(TenantGroupMessage { tenant: *tenant, group: *group })
        }
        Op::LoadTenant(image) => OpKind::LoadTenant(image.clone()),
        Op::GuardKeys(TableId(table), guard) => match *guard {
            KeyGuard::Removed => OpKind::KeysRemoved(*table),
            KeyGuard::KeptSince(Index(since)) => OpKind::KeysKept(KeysKeptMessage { table: *table, since }),
            KeyGuard::Version(version) => OpKind::KeysVersion(KeysVersionMessage { table: *table, version }),
        },
        Op::UseOids { first, count } => OpKind::UseOids(OidsMessage { first: *first, count: *count }),
        Op::ResetHistory => OpKind::ResetHistory(Empty {}),
        Op::CreateObject(s) => OpKind::CreateObject(s.into()),
        Op::PutObject(s) => OpKind::PutObject(s.into()),
        Op::PutRecord(change) => OpKind::PutRecord(change.into()),
        Op::DropObject(id) => OpKind::DropObject(id.0),
        Op::DecideRuns(d) => OpKind::DecideRuns(d.into()),
        Op::EndRun(e) => OpKind::EndRun(e.into()),
        Op::Append { .. } => unreachable!("rows were taken out of the command when it was proposed"),
        Op::AddParts { table, version, parts } => {
            OpKind::AddParts(AddPartsMessage { table: table.0, version: *version, parts: parts_message(parts)? })
        }
        Op::Truncate(id) => OpKind::Truncate(id.0),
        Op::NoNewRows { table, next_row } => {
            OpKind::NoNewRows(NoNewRowsMessage { table: table.0, next_row: *next_row })
        }
        Op::SameRows { table, next_row, rows } => {
            OpKind::SameRows(SameRowsMessage { table: table.0, next_row: *next_row, rows: *rows })
        }
        Op::NewKeys { table, since, keys } => OpKind::NewKeys(NewKeysMessage {
            table: table.0,
            since: since.0,
            keys: keys.clone().unwrap_or_default(),
            any: keys.is_none(),
        }),
        Op::Delete { table, rows } => OpKind::Delete(DeleteMessage::new(*table, rows)),
        Op::Publish { table, from, to, add, deleted } => OpKind::Publish(PublishMessage {
            table: table.0,
            from: from.0,
            to: to.0,
            add: parts_message(add)?,
            deleted: deletes_messages(deleted),
        }),
        Op::Replace { table, remove, add, deleted } => OpKind::Replace(ReplaceMessage {
            table: table.0,
            remove: remove.iter().map(|(path, n)| RemovedMessage { path: path.clone(), deleted_rows: *n }).collect(),
            add: parts_message(add)?,
            deleted: deletes_messages(deleted),
        }),
    })
}

fn log_op(kind: OpKind) -> Result<LogOp> {
    Ok(LogOp::Other(match kind {
        OpKind::Append(a) => {
            return Ok(LogOp::Append(AppendRef {
                table: TableId(a.table),
                version: a.version,
                batch: a.batch,
                offset: a.offset,
                rows: a.rows,
                fingerprint: a.fingerprint,
            }));
        }
        OpKind::Boot(Empty {}) => Op::Boot,
        OpKind::Cluster(change) => Op::Cluster(change.try_into()?),
        OpKind::CreateTenant(t) => Op::CreateTenant(t.into()),
        OpKind::PutTenant(t) => Op::PutTenant(t.into()),
        OpKind::DropTenant(id) => Op::DropTenant(TenantId(id)),
        OpKind::InitTenant(owner) => Op::InitTenant { owner: RoleId(owner) },
        OpKind::PurgeTenant(Empty {}) => Op::PurgeTenant,
        OpKind::CreateRole(r) => Op::CreateRole(r.into()),
        OpKind::PutRole(r) => Op::PutRole(r.into()),
        OpKind::DropRole(id) => Op::DropRole(RoleId(id)),
        OpKind::CreateSchema(s) => Op::CreateSchema(s.into()),
        OpKind::PutSchema(s) => Op::PutSchema(s.into()),
        OpKind::DropSchema(id) => Op::DropSchema(SchemaId(id)),
        OpKind::CreateTable(t) => Op::CreateTable(t.try_into()?),
        OpKind::PutTable(t) => Op::PutTable(t.try_into()?),
        OpKind::DropTable(id) => Op::DropTable(TableId(id)),
        OpKind::CreateView(v) => Op::CreateView(v.try_into()?),
        OpKind::PutView(v) => Op::PutView(v.try_into()?),
        OpKind::DropView(id) => Op::DropView(ViewId(id)),
        OpKind::CreateType(t) => Op::CreateType(t.try_into()?),
        OpKind::PutType(t) => Op::PutType(t.try_into()?),
        OpKind::DropType(id) => Op::DropType(TypeId(id)),
        OpKind::CreateSequence(s) => Op::CreateSequence(s.try_into()?),
        OpKind::PutSequence(s) => Op::PutSequence(s.try_into()?),
        OpKind::DropSequence(id) => Op::DropSequence(SequenceId(id)),
        OpKind::AdvanceSequence(m) => {
            Op::AdvanceSequence { sequence: SequenceId(m.sequence), seen: m.seen, last: m.last, is_called: m.is_called }
        }
        OpKind::SetSequence(m) => {
            Op::SetSequence { sequence: SequenceId(m.sequence), last: m.last, is_called: m.is_called }
        }
        OpKind::PutAccess(a) => Op::PutAccess(a.try_into()?),
        OpKind::PutDefinition(d) => Op::PutDefinition(d.into()),
        OpKind::DropDefinition(id) => Op::DropDefinition(id),
        OpKind::Audit(batch) => Op::Audit(batch),
        OpKind::TrimAuditOutbox(number) => Op::TrimAuditOutbox(number),
        OpKind::Archive(change) => Op::Archive(change.into()),
        OpKind::AlignOid(group) => Op::AlignOid(GroupId(group)),
        OpKind::Move(message) => Op::Move(message.id, message.into_step()?),
        OpKind::SetTenantGroup(TenantGroupMessage { tenant, group }) => {
            Op::SetTenantGroup(TenantId(tenant), GroupId(group))
        }
        OpKind::LoadTenant(image) => Op::LoadTenant(image),
        OpKind::UseOids(OidsMessage { first, count }) => Op::UseOids { first, count },
        OpKind::ResetHistory(Empty {}) => Op::ResetHistory,
        OpKind::CreateObject(s) => Op::CreateObject(s.try_into()?),
        OpKind::PutObject(s) => Op::PutObject(s.try_into()?),
        OpKind::PutRecord(change) => Op::PutRecord(change.try_into()?),
        OpKind::DropObject(id) => Op::DropObject(ObjectId(id)),
        OpKind::DecideRuns(d) => Op::DecideRuns(d.try_into()?),
        OpKind::EndRun(e) => Op::EndRun(e.try_into()?),
        OpKind::AddParts(a) => {
            Op::AddParts { table: TableId(a.table), version: a.version, parts: part_metas(a.parts)? }
        }
        OpKind::Truncate(id) => Op::Truncate(TableId(id)),
        OpKind::NoNewRows(n) => Op::NoNewRows { table: TableId(n.table), next_row: n.next_row },
        OpKind::KeysRemoved(table) => Op::GuardKeys(TableId(table), KeyGuard::Removed),
        OpKind::KeysKept(k) => Op::GuardKeys(TableId(k.table), KeyGuard::KeptSince(Index(k.since))),
        OpKind::KeysVersion(k) => Op::GuardKeys(TableId(k.table), KeyGuard::Version(k.version)),
        OpKind::SameRows(s) => Op::SameRows { table: TableId(s.table), next_row: s.next_row, rows: s.rows },
        OpKind::NewKeys(n) => {
            Op::NewKeys { table: TableId(n.table), since: Index(n.since), keys: (!n.any).then_some(n.keys) }
        }
        OpKind::Delete(d) => d.into_op()?,
        OpKind::Publish(p) => Op::Publish {
            table: TableId(p.table),
            from: Index(p.from),
            to: Index(p.to),
            add: part_metas(p.add)?,
            deleted: part_deletes(p.deleted)?,
        },
        OpKind::Replace(r) => Op::Replace {
            table: TableId(r.table),
            remove: r.remove.into_iter().map(|p| (p.path, p.deleted_rows)).collect(),
            add: part_metas(r.add)?,
            deleted: part_deletes(r.deleted)?,
        },
    }))
}
