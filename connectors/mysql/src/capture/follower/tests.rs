//! Replays binary logs that MariaDB and MySQL wrote.
//!
//! The expected changes come from the crate mysql_common and from the servers' own SELECT, never from this decoder.
//! `tests/oracle/binlog/record.py` records all files again.

use std::collections::{BTreeMap, HashMap};

use futures::FutureExt;
use sightline_connectors::database::{CaptureSpec, Cell, Event};
use sightline_connectors::memory::Reservation;
use sightline_types::error::Result;

use super::queries::Query;
use super::{Follower, QUERY};
use crate::capture::Settings;
use crate::capture::failover::Tracker;
use crate::capture::position::Position;
use crate::capture::tables::Captured;
use crate::catalog::{Column, Table};
use crate::reader::Reader;

/// A longer value is recorded as its length and checksum.
const VALUE_BYTES_MAX: usize = 1000;

struct Recording {
    log: &'static [u8],
    columns: &'static str,
    expected: &'static str,
}

const MARIADB: Recording = Recording {
    log: include_bytes!("recorded/mariadb.binlog"),
    columns: include_str!("recorded/mariadb.columns"),
    expected: include_str!("recorded/mariadb.expected"),
};
const MYSQL: Recording = Recording {
    log: include_bytes!("recorded/mysql.binlog"),
    columns: include_str!("recorded/mysql.columns"),
    expected: include_str!("recorded/mysql.expected"),
};

struct Unlimited;

impl Reservation for Unlimited {
    fn resize(&mut self, _bytes: usize) -> Result<()> {
        Ok(())
    }
}

fn create_follower(columns: &str) -> Follower {
    let mut tables = BTreeMap::<String, Vec<Column>>::new();
    for line in columns.lines() {
        let fields: Vec<String> = line.split('\t').map(String::from).collect();
        let [table, definition @ ..] = <[String; 7]>::try_from(fields).unwrap();
        tables.entry(table).or_default().push(Column::parse(definition));
    }
    let build = |(name, columns)| Table { schema: "shop".into(), name, columns, ..Table::default() };
    let tables = tables.into_iter().map(build).map(|table| Captured::new(table.describe(), &table).unwrap());
    let position = Position { offset: 4, ..Position::default() };
    let connect = Box::new(|| panic!("the log adds no columns"));
    let spec =
        CaptureSpec { slot: "slot".into(), publications: vec![], keeps_removed_partitions: false, tables: vec![] };
    let (reservations, settings): ([Box<dyn Reservation>; 2], _) =
        ([Box::new(Unlimited), Box::new(Unlimited)], Settings(HashMap::new()));
    let follower = Follower::new(connect, reservations, &settings, &spec, Vec::new(), position, Tracker::default());
    Follower { tables: tables.enumerate().collect(), ..follower }
}

fn split_events(log: &[u8]) -> Vec<&[u8]> {
    let (mut reader, mut events) = (Reader(log.strip_prefix(b"\xfebin").unwrap()), Vec::new());
    while !reader.0.is_empty() {
        let length = Reader(&reader.0[9..]).read_size(4).unwrap();
        events.push(reader.take(length).unwrap());
    }
    events
}

fn format_row(row: &[Cell]) -> String {
    let format_cell = |cell: &Cell| match cell {
        Cell::Text(text) if text.len() > VALUE_BYTES_MAX => {
            Some(format!("{} bytes with CRC-32 {:08x}", text.len(), crc32fast::hash(text.as_bytes())))
        }
        Cell::Text(text) => Some(text.clone()),
        Cell::Null => None,
        Cell::Unchanged => panic!("the log has whole rows"),
    };
    serde_json::Value::from_iter(row.iter().map(format_cell)).to_string()
}

fn format_event(event: &Event, tables: &BTreeMap<usize, Captured>) -> String {
    let name = |table: &usize| &tables[table].known.name.name;
    match event {
        Event::Upsert { table, old_key: None, row } => format!("upsert {} {}", name(table), format_row(row)),
        Event::Upsert { table, old_key: Some(key), row } => {
            format!("upsert {} {} replaces {}", name(table), format_row(row), format_row(key))
        }
        Event::Delete { table, key } => format!("delete {} {}", name(table), format_row(key)),
        Event::Truncate { table } => format!("truncate {}", name(table)),
        Event::Commit { position, .. } => {
            format!("commit {}", serde_json::from_str::<Position>(position).unwrap().offset)
        }
        other => format!("{other:?}"),
    }
}

fn compare_changes(recording: &Recording) {
    let (mut follower, mut actual) = (create_follower(recording.columns), Vec::new());
    for event in split_events(recording.log) {
        follower.apply_event(event).now_or_never().expect("no event waits for the server").unwrap();
        actual.extend(follower.events.drain(..).map(|event| format_event(&event, &follower.tables)));
    }
    // The start of a file moves the position, before any transaction.
    let expected = recording.expected.lines().filter(|line| !line.starts_with('#'));
    let expected: Vec<&str> = std::iter::once("commit 4").chain(expected).collect();
    let different = expected.iter().zip(&actual).filter(|(expected, actual)| *expected != actual);
    let report: String = different.map(|(expected, actual)| format!("\n- {expected}\n+ {actual}")).collect();
    assert!(report.is_empty(), "the recorded (-) and the decoded (+) changes differ:{report}");
    assert_eq!(actual.len(), expected.len());
}

#[test]
fn mariadb_changes_match_the_recording() {
    compare_changes(&MARIADB);
}

#[test]
fn mysql_changes_match_the_recording() {
    compare_changes(&MYSQL);
}

/// Otherwise the string would swallow the clauses after it, which could be `DROP PRIMARY KEY`.
#[test]
fn a_string_can_end_with_a_backslash_if_the_sql_mode_says_so() {
    for recording in [MARIADB, MYSQL] {
        let (mut follower, mut statements) = (create_follower(recording.columns), Vec::new());
        follower.has_checksums = true;
        for event in split_events(recording.log) {
            let (header, body) = follower.split_event(event).unwrap();
            if header.kind == QUERY {
                statements.push(Query::parse(QUERY, body, &mut Unlimited).unwrap().tokens);
            }
        }
        let altering = statements.iter().find(|tokens| tokens[0].is("ALTER")).unwrap();
        let words: Vec<&str> = altering.iter().filter_map(|token| token.get_text()).collect();
        assert_eq!(words, ["ALTER", "TABLE", "pairs", "COMMENT", "C:\\", "ADD", "INDEX", "name"]);
    }
}
