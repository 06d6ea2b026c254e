//! Bytes that were once written must be read for ever.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, StringArray};

use super::catalog::RoleMessage;
use super::decode;
use super::entry::{decode_entry, encode_entry};
use crate::catalog::access::{Acl, AclItem, DefaultFor, Grantable, Privileges};
use crate::catalog::{
    AccessDef, CatchUp, CheckDef, ColumnDef, Every, Identity, JobOptions, ObjectDef, Overlap, PartitionExpr, Paused,
    Required, RoleDef, SchemaDef, SequenceDef, SequenceOwner, Span, TableDef, TenantDef, Trigger, ViewDef,
};
use crate::command::{Command, Op};
use crate::entry::{Draft, EntryBuilder, LogOp};
use crate::ids::{ColumnId, GroupId, Index, ObjectId, RoleId, SchemaId, SequenceId, TableId, TenantId, ViewId};
use crate::jobs::{Cause, Decision, Run, RunEnd, RunStatus, run_id};
use crate::rows::Layout;
use crate::secret::Secret;
use crate::table::{ColumnStats, PartDeletes, PartMeta};
use crate::types::SqlType;

/// An entry of format 1 with one command of every operation, as hexadecimal digits.
const ENTRY_1: &str = include_str!("entry_1.hex");

fn table() -> TableDef {
    let column = |id, name: &str, ty, not_null| ColumnDef {
        id: ColumnId(id),
        name: name.to_string(),
        stored_name: format!("c{id}"),
        ty,
        not_null,
        default: (id == 2).then(|| "'x'::text".to_string()),
        missing: (id == 2).then(|| vec![1, 2, 3]),
        comment: Some("a column".to_string()),
        identity: None,
        generated: None,
        collation: None,
    };
    TableDef {
        id: TableId(1_048_600),
        schema: SchemaId(2200),
        name: "flights".to_string(),
        owner: RoleId(10),
        version: 3,
        columns: vec![column(1, "id", SqlType::BigInt, true), column(2, "name", SqlType::Varchar(Some(20)), false)],
        next_column: 3,
        checks: vec![CheckDef {
            name: "flights_check".to_string(),
            expr: "id > 0".to_string(),
            validated: true,
            comment: None,
        }],
        indexes: Vec::new(),
        foreign_keys: Vec::new(),
        partition_by: vec![PartitionExpr::Month(ColumnId(1)), PartitionExpr::Hash(ColumnId(2), 16)],
        cluster_by: vec![ColumnId(2), ColumnId(1)],
        kind: Default::default(),
        retention_us: Some(86_400_000_000),
        history: Default::default(),
        comment: Some("all flights".to_string()),
        created_at: -5,
    }
}

fn part() -> PartMeta {
    let bounds: ArrayRef = Arc::new(Int64Array::from(vec![-7, 900]));
    PartMeta {
        path: "cold/16384/1048600/all/0-1-x.parquet".to_string(),
        size: 1000,
        crc32: 0xdead_beef,
        rows: 30,
        row_groups: vec![20, 10],
        table_version: 3,
        partition: "month=2001-01".to_string(),
        first: Index(4),
        last: Index(9),
        row_base: Some(77),
        columns: vec![
            ColumnStats { column: ColumnId(1), nulls: 0, bounds: Some(bounds), exact: true },
            ColumnStats { column: ColumnId(2), nulls: 30, bounds: None, exact: false },
        ],
        created_at: 123_456,
        raw_bytes: 0,
        is_shredded: false,
        key: None,
    }
}

fn rows() -> RecordBatch {
    let columns: Vec<ArrayRef> =
        vec![Arc::new(Int64Array::from(vec![1, 2])), Arc::new(StringArray::from(vec![Some("seattle"), None]))];
    RecordBatch::try_from_iter(["id", "name"].into_iter().zip(columns)).unwrap()
}

fn all_ops() -> Vec<Op> {
    let item = |grantee, privileges| AclItem {
        grantee: RoleId(grantee),
        grantor: RoleId(10),
        privileges,
        grantable: Privileges::NONE,
    };
    let tenant = TenantDef {
        id: TenantId(16384),
        name: "acme".to_string(),
        owner: RoleId(10),
        group: GroupId(1),
        connection_limit: -1,
        settings: Vec::new(),
        created_at: 99,
        comment: None,
        // What was said of CONNECT before there were access lists.
        acl: Some(Acl(vec![
            item(0, Privileges::TEMPORARY),
            item(10, Grantable::Database.all()),
            item(4, Privileges::CONNECT),
            item(5, Privileges::CONNECT),
        ])),
        no_connect: vec![RoleId(3)],
    };
    let role = RoleDef {
        id: RoleId(16390),
        name: "ann".to_string(),
        superuser: false,
        login: true,
        create_role: false,
        create_db: true,
        verifier: None,
        valid_until: None,
        connection_limit: -1,
        settings: Vec::new(),
        comment: Some("Ann".to_string()),
        member_of: Vec::new(),
        admin_of: Vec::new(),
        inherit: true,
    };
    let schema = SchemaDef { id: SchemaId(5), name: "s".to_string(), owner: RoleId(10), comment: None };
    let view = ViewDef {
        id: ViewId(8),
        schema: SchemaId(5),
        name: "v".to_string(),
        owner: RoleId(10),
        query: "SELECT 1".to_string(),
        search_path: vec!["public".to_string()],
        columns: vec![("a".to_string(), SqlType::Array(Box::new(SqlType::Numeric(Some((12, 2))))))],
        depends_on: vec![1_048_600],
        comment: None,
        column_comments: vec![(1, "one".to_string())],
    };
    vec![
        Op::Boot,
        Op::CreateTenant(tenant.clone()),
        Op::PutTenant(tenant),
        Op::DropTenant(TenantId(16384)),
        Op::InitTenant { owner: RoleId(10) },
        Op::PurgeTenant,
        Op::CreateRole(role.clone()),
        Op::PutRole(role),
        Op::DropRole(RoleId(16390)),
        Op::CreateSchema(schema.clone()),
        Op::PutSchema(schema),
        Op::DropSchema(SchemaId(5)),
        Op::CreateTable(table()),
        Op::PutTable(table()),
        Op::DropTable(TableId(1_048_600)),
        Op::CreateView(view.clone()),
        Op::PutView(view),
        Op::DropView(ViewId(8)),
        Op::Append { table: TableId(1_048_600), version: 3, rows: rows() },
        Op::AddParts { table: TableId(1_048_600), version: 3, parts: vec![part()] },
        Op::Truncate(TableId(1_048_600)),
        Op::Publish { table: TableId(1_048_600), from: Index(3), to: Index(9), add: vec![part()], deleted: Vec::new() },
    ]
}

fn entry() -> crate::entry::Entry {
    let command = |id, ops| Command {
        id,
        tenant: Some(TenantId(16384)),
        at: 1_000_000,
        base: Index(41),
        catalog_version: Some(6),
        tenure: None,
        premise: None,
        ops,
    };
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(command(7, all_ops()), None).unwrap());
    let again = vec![Op::Append { table: TableId(1_048_600), version: 3, rows: rows() }];
    builder
        .push(Draft::new(Command { tenant: None, catalog_version: None, ..command(u128::MAX, again) }, None).unwrap());
    builder.finish(GroupId(1), Index(42)).unwrap()
}

fn hex(bytes: &[u8]) -> String {
    bytes.chunks(60).map(|line| line.iter().map(|b| format!("{b:02x}")).collect::<String>() + "\n").collect()
}

fn unhex(text: &str) -> Vec<u8> {
    let digits = text.split_whitespace().collect::<String>();
    (0..digits.len()).step_by(2).map(|i| u8::from_str_radix(&digits[i..i + 2], 16).unwrap()).collect()
}

/// Set `SIGHTLINE_RECORD` to a path to write a new fixture there, under a new name: an old one is never replaced.
#[test]
fn an_entry_of_format_1_is_read() {
    if let Some(path) = std::env::var_os("SIGHTLINE_RECORD") {
        std::fs::write(path, hex(&encode_entry(&entry()).unwrap())).unwrap();
    }
    let (stored, made) = (decode_entry(GroupId(1), Index(42), &unhex(ENTRY_1)).unwrap(), entry());
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", made.commands));
    assert_eq!((stored.batches.len(), made.batches.len()), (2, 2));
    for (stored, made) in stored.batches.iter().zip(&made.batches) {
        let layout = Layout::new(&table());
        assert_eq!(Some(layout.decode(&stored.ipc).unwrap()), made.rows);
    }
}

#[test]
fn rows_of_one_table_in_one_entry_are_one_batch() {
    let command = |rows| {
        let append = |rows| Op::Append { table: TableId(5), version: 1, rows };
        Command::new(Some(TenantId(2)), 0, Index(0), vec![append(rows)])
    };
    let mut builder = EntryBuilder::default();
    for _ in 0..3 {
        builder.push(Draft::new(command(rows()), None).unwrap());
    }
    let other = RecordBatch::try_from_iter([("id", Arc::new(Int64Array::from(vec![1])) as ArrayRef)]).unwrap();
    builder.push(Draft::new(command(other), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(1)).unwrap();
    assert_eq!(entry.batches.len(), 2);
    let offsets = entry.commands.iter().flat_map(|c| &c.ops).map(|op| match op {
        LogOp::Append(a) => (a.batch, a.offset, a.rows),
        LogOp::Other(_) => panic!("an append"),
    });
    assert_eq!(offsets.collect::<Vec<_>>(), [(0, 0, 2), (0, 2, 2), (0, 4, 2), (1, 0, 1)]);
}

#[test]
fn one_row_takes_little_room_in_the_log() {
    let mut builder = EntryBuilder::default();
    let row = rows().slice(0, 1);
    let op = Op::Append { table: TableId(5), version: 1, rows: row };
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), vec![op]), None).unwrap());
    let bytes = encode_entry(&builder.finish(GroupId(1), Index(1)).unwrap()).unwrap().len();
    assert!(bytes < 600, "{bytes}");
}

/// Passwords came after format 1 was fixed: an older server passes over them, this one keeps them.
#[test]
fn a_roles_password_is_kept() {
    let role = RoleDef {
        id: RoleId(16390),
        name: "ann".to_string(),
        superuser: false,
        login: true,
        create_role: false,
        create_db: false,
        connection_limit: -1,
        settings: Vec::new(),
        verifier: Some(Secret::new("SCRAM-SHA-256$4096:c2FsdA==$a:b")),
        valid_until: Some(-1),
        comment: None,
        member_of: vec![crate::ids::READ_SERVER_FILES],
        admin_of: vec![crate::ids::READ_SERVER_FILES],
        inherit: false,
    };
    let bytes = prost::Message::encode_to_vec(&RoleMessage::from(&role));
    assert_eq!(RoleDef::from(decode::<RoleMessage>(&bytes, "a role").unwrap()), role);
}

#[test]
fn what_maintenance_does_is_read() {
    let part = PartMeta { raw_bytes: 1 << 33, row_base: None, is_shredded: true, ..part() };
    let gone = PartDeletes { path: part.path.clone(), at: Index(41), positions: [3, 17].into() };
    let ops = vec![Op::Replace {
        table: TableId(1_048_600),
        remove: vec![("cold/1".to_string(), 0), ("cold/2".to_string(), 1 << 33)],
        add: vec![part],
        deleted: vec![gone],
    }];
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), ops), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(7)).unwrap();
    let stored = decode_entry(GroupId(1), Index(7), &encode_entry(&entry).unwrap()).unwrap();
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", entry.commands));
}

/// Operations came after format 1 was fixed: an older server refuses them, this one keeps them.
#[test]
fn a_later_operation_is_read() {
    let op = Op::NoNewRows { table: TableId(1_048_600), next_row: 1 << 33 };
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), vec![op]), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(7)).unwrap();
    let bytes = encode_entry(&entry).unwrap();
    // Tag 26 of an operation: table = 1, next_row = 2.
    assert!(
        hex(&bytes).replace('\n', "").contains("d2010a089880401080808080 20".replace(' ', "").as_str()),
        "{}",
        hex(&bytes)
    );
    let stored = decode_entry(GroupId(1), Index(7), &bytes).unwrap();
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", entry.commands));
}

#[test]
fn new_keys_are_read() {
    let (table, since) = (TableId(1_048_600), Index(9));
    let ops = [Some(vec![1, u64::MAX]), Some(Vec::new()), None].map(|keys| Op::NewKeys { table, since, keys });
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), ops.to_vec()), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(7)).unwrap();
    let stored = decode_entry(GroupId(1), Index(7), &encode_entry(&entry).unwrap()).unwrap();
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", entry.commands));
}

#[test]
fn what_was_granted_is_read() {
    let item = |privileges, grantable| AclItem { grantee: RoleId(0), grantor: RoleId(10), privileges, grantable };
    let acl = Acl(vec![item(Grantable::Table.all(), Privileges::SELECT), item(Privileges::CONNECT, Privileges::NONE)]);
    let default = DefaultFor { owner: RoleId(10), schema: Some(SchemaId(2200)), kind: Grantable::Sequence };
    let ops = vec![
        Op::PutAccess(AccessDef { object: 1_048_600, acl: Some(acl.clone()), ..AccessDef::default() }),
        // All was taken away: that is not the same as nothing said.
        Op::PutAccess(AccessDef { object: 1_048_600, acl: Some(Acl::default()), ..AccessDef::default() }),
        Op::PutAccess(AccessDef { object: 7, columns: vec![(ColumnId(3), acl.clone())], ..AccessDef::default() }),
        Op::PutAccess(AccessDef { acl: Some(acl), default_for: Some(default), ..AccessDef::default() }),
        Op::PutAccess(AccessDef {
            default_for: Some(DefaultFor { schema: None, kind: Grantable::Schema, ..default }),
            ..AccessDef::default()
        }),
    ];
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), ops), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(7)).unwrap();
    let stored = decode_entry(GroupId(1), Index(7), &encode_entry(&entry).unwrap()).unwrap();
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", entry.commands));
}

#[test]
fn sequences_and_the_columns_they_fill_are_read() {
    let sequence = SequenceDef {
        id: SequenceId(1_048_601),
        schema: SchemaId(2200),
        name: "flights_id_seq".to_string(),
        owner: RoleId(10),
        ty: SqlType::SmallInt,
        start: -5,
        increment: -1,
        min: i64::MIN,
        max: -1,
        cache: 3,
        cycle: true,
        owned_by: Some(SequenceOwner { table: TableId(1_048_600), column: ColumnId(1), identity: true }),
        comment: Some("numbers".to_string()),
    };
    let mut filled = table();
    filled.columns[0].identity = Some(Identity { sequence: sequence.id, always: true });
    filled.columns[1].generated = Some("upper('x')".to_string());
    let id = sequence.id;
    let ops = vec![
        Op::CreateSequence(sequence.clone()),
        Op::PutSequence(SequenceDef { owned_by: None, comment: None, ..sequence }),
        Op::AdvanceSequence { sequence: id, seen: 7, last: i64::MIN, is_called: true },
        Op::SetSequence { sequence: id, last: -5, is_called: false },
        Op::CreateTable(filled),
        Op::DropSequence(id),
    ];
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), ops), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(7)).unwrap();
    let stored = decode_entry(GroupId(1), Index(7), &encode_entry(&entry).unwrap()).unwrap();
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", entry.commands));
}

#[test]
fn schedules_and_their_runs_are_read() {
    let trigger = Trigger::Every(Every {
        span: Span::Months(3),
        offset_us: -1,
        starts: Some(i64::MIN),
        ends: Some(0),
        zone: "Asia/Shanghai".to_string(),
    });
    let schedule = ObjectDef {
        id: ObjectId(1_048_601),
        schema: SchemaId(2200),
        name: "nightly".to_string(),
        owner: RoleId(10),
        trigger,
        kind: Default::default(),
        locale: String::new(),
        user: None,
        clauses: "SELECT 1; SELECT 2".to_string(),
        named: Vec::new(),
        reads: Vec::new(),
        search_path: vec!["$user".to_string(), "public".to_string()],
        time_zone: "UTC".to_string(),
        options: JobOptions {
            on_overlap: Overlap::Cancel,
            catch_up: CatchUp::All,
            jitter_us: Some(0),
            timeout_us: Some(7),
            retries: 3,
            ..JobOptions::default()
        },
        paused: Some(Paused { at: -5, reason: Some("it failed".to_string()) }),
        since: 1 << 50,
        version: 7,
        created_at: 9,
        comment: Some("numbers".to_string()),
    };
    let triggers = [
        Trigger::Cron { expression: "0 3 * * *".to_string(), zone: "Europe/Berlin".to_string() },
        Trigger::At(-1),
        Trigger::After { parents: vec![schedule.id], on: Required::Completion },
        Trigger::Manual,
    ];
    let run = Run {
        number: 3,
        graph: run_id(schedule.id.0, 3),
        scheduled_at: -60,
        cause: Cause::CatchUp,
        status: RunStatus::Queued,
        reason: Some("overlap".to_string()),
        count: 2,
        beside: true,
        attempt: 1,
        losses: 1,
        epoch: 4,
        queued_at: 5,
        not_before: 6,
        started_at: Some(0),
        ended_at: None,
        rows: Some(0),
        sqlstate: Some("40001".to_string()),
        message: Some("again".to_string()),
        definition: 7,
    };
    let mut ops = vec![Op::CreateObject(schedule.clone()), Op::DropObject(schedule.id)];
    ops.extend(triggers.map(|trigger| Op::PutObject(ObjectDef { trigger, ..schedule.clone() })));
    ops.push(Op::DecideRuns(Decision {
        object: schedule.id.0,
        seen: 1,
        epoch: 2,
        decided: -3,
        watched: 5,
        failures: 4,
        runs: vec![run],
    }));
    ops.push(Op::EndRun(RunEnd {
        object: schedule.id.0,
        number: 3,
        attempt: 1,
        epoch: 2,
        status: RunStatus::TimedOut,
        reason: None,
        at: -1,
        not_before: 8,
        wake_at: Some(9),
        rows: None,
        sqlstate: Some("57014".to_string()),
        message: None,
    }));
    let mut builder = EntryBuilder::default();
    builder.push(Draft::new(Command::new(Some(TenantId(2)), 0, Index(0), ops), None).unwrap());
    let entry = builder.finish(GroupId(1), Index(7)).unwrap();
    let stored = decode_entry(GroupId(1), Index(7), &encode_entry(&entry).unwrap()).unwrap();
    assert_eq!(format!("{:?}", stored.commands), format!("{:?}", entry.commands));
}
