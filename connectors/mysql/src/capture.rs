//! Change capture: a copy in one snapshot, then the binary log from that snapshot's position.
//!
//! 1. Without a stored position, [`start_snapshot`] opens a consistent snapshot and learns its place in the log.
//! 2. [`TableCopy`] reads the tables one after another in that snapshot. A `Commit` with that position ends the copy.
//! 3. [`Follower`] reads the log from there, and ends each transaction with a `Commit` that has the position after it.
//!
//! Nothing is stored here or on the source. The receiver commits rows together with the position of their `Commit`.
//! After an error, a crash or a failover of the receiver, a new capture starts from the stored position: at step 1 if
//! the copy had not committed, and otherwise at step 3. So no change is lost or applied twice.
//!
//! A position is a file and an offset, not a GTID, so capture does not follow a failover of the source. Nor can it keep
//! the source from removing a log that is still needed. In both cases the subscription has to be restarted.
//!
//! By default the log has no column names, so rows are decoded by the current catalog. Two checks make that safe: the
//! position has a checksum of the column definitions, and a logged statement that changes them, other than to add
//! columns, is an error.

mod follower;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod image;
mod json;
mod statements;
mod tables;

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use sightline_connectors::database::{Capture, CaptureSpec, Cell, Event, RemoteTable};
use sightline_connectors::failure::{POSITION_LOST, report_bad_response};
use sightline_types::error::{Error, Result, SqlState};

use self::follower::{Connect, Follower};
use self::tables::{Captured, compute_checksum, has_primary_key, read_capturable, report_change};
use crate::connection::Connection;
use crate::rows::{Rows, Statement};
use crate::select::{quote_table, write_select};

/// The values that capture needs, of those variables that the server has.
const REQUIRED_SETTINGS: &[(&str, &str)] = &[
    ("log_bin", "ON"),
    ("binlog_format", "ROW"),
    ("binlog_row_image", "FULL"),
    ("binlog_row_value_options", ""),
    ("binlog_transaction_compression", "OFF"),
    ("log_bin_compress", "OFF"),
];

/// The server's global variables.
pub(crate) struct Settings(HashMap<String, String>);

impl Settings {
    pub(crate) async fn read(connection: &mut Connection) -> Result<Settings> {
        let rows = connection.query_rows::<2>("SHOW GLOBAL VARIABLES").await?;
        Ok(Settings(rows.into_iter().map(|[name, value]| (name, value)).collect()))
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    fn is_mariadb(&self) -> bool {
        self.get("version").contains("MariaDB")
    }

    pub(crate) fn list_missing(&self) -> Vec<String> {
        let wrong =
            REQUIRED_SETTINGS.iter().filter(|(name, wanted)| self.0.get(*name).is_some_and(|value| value != wanted));
        wrong.map(|(name, wanted)| format!("Set {name} to '{wanted}'; it is '{}'.", self.get(name))).collect()
    }

    pub(crate) async fn list_missing_privileges(&self, connection: &mut Connection) -> Result<Vec<String>> {
        let grants = connection.query("SHOW GRANTS").await?.concat();
        let has = |privilege: &str, scope: &str| {
            grants
                .iter()
                .any(|grant| grant.contains(scope) && (grant.contains(privilege) || grant.contains("ALL PRIVILEGES")))
        };
        let needed: &[(&str, &str)] = if self.is_mariadb() {
            &[("REPLICATION SLAVE", " ON *.* "), ("BINLOG MONITOR", " ON *.* ")]
        } else {
            &[("REPLICATION SLAVE", " ON *.* "), ("REPLICATION CLIENT", " ON *.* "), ("LOCK TABLES", " ON ")]
        };
        let missing = needed.iter().filter(|(privilege, scope)| !has(privilege, scope));
        Ok(missing.map(|(privilege, _)| format!("Grant {privilege} to the user.")).collect())
    }

    fn check(&self) -> Result<()> {
        let missing = self.list_missing();
        if missing.is_empty() { Ok(()) } else { Err(refuse_log(&missing.join(" "))) }
    }
}

fn refuse_log(remedy: &str) -> Error {
    let message = format!("the source's binary log is not suitable for change capture. {remedy}");
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// The end of a transaction in the log. It is stored as JSON.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Position {
    file: String,
    offset: u32,
    /// When the file was created, if known. After `RESET MASTER` another file has the same name.
    created: Option<u32>,
    /// Files and offsets mean nothing on another server.
    server_id: String,
    /// See [`compute_checksum`].
    columns: u32,
}

impl Position {
    fn to_commit(&self, time: Option<i64>) -> Event {
        Event::Commit { position: serde_json::to_string(self).expect("strings and numbers are valid JSON"), time }
    }
}

pub(crate) async fn list_tables(connection: &mut Connection, spec: &CaptureSpec) -> Result<Vec<RemoteTable>> {
    if spec.tables.is_empty() || !spec.publications.is_empty() {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            "a subscription to MySQL needs TABLES, not PUBLICATION",
        ));
    }
    Settings::read(connection).await?.check()?;
    let mut tables = Vec::new();
    for name in &spec.tables {
        tables.push(read_capturable(connection, name).await?.describe());
    }
    Ok(tables)
}

pub(crate) struct LogCapture {
    /// Events that precede the copy.
    pending: Vec<Event>,
    copy: Option<TableCopy>,
    follower: Follower,
}

struct TableCopy {
    connection: Connection,
    table: usize,
    rows: Option<Rows>,
}

impl LogCapture {
    pub(crate) async fn start(
        mut connection: Connection,
        slot: &str,
        known: &[RemoteTable],
        stored: Option<&str>,
    ) -> Result<LogCapture> {
        let settings = Settings::read(&mut connection).await?;
        settings.check()?;
        let mut position = match stored {
            Some(text) => {
                serde_json::from_str(text).map_err(|_| Error::new(POSITION_LOST, "the stored position is invalid"))?
            }
            None => start_snapshot(&mut connection, &settings, known).await?,
        };
        if position.server_id != settings.get("server_id") {
            let message = format!("the position belongs to the server with server_id {}", position.server_id);
            return Err(Error::new(POSITION_LOST, message));
        }
        let (mut tables, mut pending) = (Vec::new(), Vec::new());
        for (index, known) in known.iter().enumerate() {
            let table = read_capturable(&mut connection, &known.name).await?;
            // On resuming, columns that the receiver lacks are left out until the log adds them.
            let mut captured = Captured::new(known.clone(), &table)?;
            captured.has_primary_key = has_primary_key(&mut connection, &captured).await?;
            // The log will not announce the columns that were added before the snapshot.
            if stored.is_none() && captured.layout.len() < table.columns.len() {
                let added = table.columns.iter().filter(|column| !captured.has_column(&column.name));
                let added = added.map(|column| (column.describe(), Cell::Null)).collect();
                pending.push(captured.add_columns(index, &table, added)?);
            }
            tables.push(captured);
        }
        if stored.is_none() {
            position.columns = compute_checksum(&tables);
        } else if position.columns != compute_checksum(&tables) {
            return Err(report_change("a captured table", "the definition of a column has changed"));
        }
        let (context, server) = (connection.context.clone(), connection.server.clone());
        let reservation = context.memory.open_reservation();
        let connect: Connect = Box::new(move || {
            let (context, server) = (context.clone(), server.clone());
            Box::pin(async move { Connection::open(&context, &server).await })
        });
        let follower = Follower::new(connect, reservation, &settings, slot, tables, position);
        Ok(LogCapture {
            pending,
            copy: stored.is_none().then_some(TableCopy { connection, table: 0, rows: None }),
            follower,
        })
    }
}

/// Returns the current file and offset, and the lists of `binlog_do_db` and `binlog_ignore_db`.
async fn read_log_status(connection: &mut Connection) -> Result<[String; 4]> {
    // MySQL 8.4 knows only the first form, which MariaDB and MySQL 8.0 reject.
    let mut rows = match connection.query_rows::<4>("SHOW BINARY LOG STATUS").await {
        Err(error) if error.code() == SqlState::SYNTAX_ERROR => {
            connection.query_rows::<4>("SHOW MASTER STATUS").await?
        }
        other => other?,
    };
    Ok(rows.pop().unwrap_or_default())
}

/// Refuses a database that the log omits, since its tables would never change.
async fn check_logged(connection: &mut Connection, database: &str) -> Result<()> {
    let [_, _, included, excluded] = read_log_status(connection).await?;
    let is_in = |list: &str| list.split(',').any(|name| name == database);
    let is_logged = if included.is_empty() { !is_in(&excluded) } else { is_in(&included) };
    if is_logged {
        return Ok(());
    }
    Err(refuse_log(&format!("It omits database \"{database}\"; change binlog_do_db or binlog_ignore_db.")))
}

/// Starts a transaction, and returns the position of its snapshot.
async fn start_snapshot(connection: &mut Connection, settings: &Settings, tables: &[RemoteTable]) -> Result<Position> {
    const START: &str = "START TRANSACTION WITH CONSISTENT SNAPSHOT";
    let [file, offset] = if settings.is_mariadb() {
        connection.query(START).await?;
        let status = connection.query_rows::<2>("SHOW STATUS LIKE 'binlog_snapshot_%'").await?;
        let find =
            |suffix: &str| status.iter().find(|[name, _]| name.ends_with(suffix)).map(|[_, value]| value.clone());
        [find("file").unwrap_or_default(), find("position").unwrap_or_default()]
    } else {
        // MySQL does not report a snapshot's position, so writers of the tables wait while both are taken.
        let mut locker = connection.open_another().await?;
        let locks: Vec<String> = tables.iter().map(|table| format!("{} READ", quote_table(&table.name))).collect();
        locker.query("SET lock_wait_timeout = 5").await?;
        locker.query(&format!("LOCK TABLES {}", locks.join(", "))).await?;
        // While the lock is held, no change of these tables can commit between the snapshot and the position.
        connection.query(START).await?;
        let [file, offset, ..] = read_log_status(&mut locker).await?;
        // Dropping `locker` closes its connection, which releases the lock.
        [file, offset]
    };
    // Reading a table takes its metadata lock, which blocks ALTER TABLE until the copy ends.
    for table in tables {
        connection.query(&format!("SELECT 1 FROM {} LIMIT 1", quote_table(&table.name))).await?;
    }
    let offset = offset.parse().map_err(|_| report_bad_response("the position of the binary log is invalid"))?;
    Ok(Position { file, offset, created: None, server_id: settings.get("server_id").to_string(), columns: 0 })
}

impl TableCopy {
    /// Returns None after the last table.
    async fn read(&mut self, tables: &[Captured]) -> Result<Option<Event>> {
        while let Some(Captured { known, .. }) = tables.get(self.table) {
            let Some(rows) = &mut self.rows else {
                let statement =
                    Statement::prepare(&mut self.connection, &write_select(&known.name, &known.columns)).await?;
                self.rows = Some(Rows::start(&mut self.connection, &statement, &known.columns).await?);
                continue;
            };
            if let Some(chunk) = rows.read_chunk(&mut self.connection).await? {
                return Ok(Some(Event::Copy { table: self.table, chunk }));
            }
            (self.table, self.rows) = (self.table + 1, None);
        }
        Ok(None)
    }
}

#[async_trait]
impl Capture for LogCapture {
    async fn read(&mut self, wait: Duration) -> Result<Vec<Event>> {
        debug_assert!(self.copy.is_some() || self.pending.is_empty(), "pending events are delivered with the copy");
        let Some(copy) = &mut self.copy else { return self.follower.read(wait).await };
        let mut events = std::mem::take(&mut self.pending);
        if let Some(event) = copy.read(&self.follower.tables).await? {
            events.push(event);
        } else {
            // Closes the snapshot's connection. The follower has not read yet, so its position is the snapshot's.
            self.copy = None;
            events.push(self.follower.position.to_commit(None));
        }
        Ok(events)
    }

    /// The server removes its logs by age, whatever has been read.
    async fn acknowledge(&mut self, _position: &str) -> Result<()> {
        Ok(())
    }

    fn count_held_bytes(&self) -> Option<u64> {
        None
    }
}
