//! Creates, verifies and drops the replication slot.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use postgres_protocol::escape::{escape_identifier, escape_literal};
use sightline_connectors::failure::POSITION_LOST;
use sightline_types::error::{Error, Result, SqlState};

use crate::connection::Connection;

const RELEASE_ATTEMPTS: u32 = 100;
const RELEASE_PAUSE: Duration = Duration::from_millis(50);

/// A position in the write-ahead log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lsn(pub(super) u64);

impl FromStr for Lsn {
    type Err = Error;

    fn from_str(text: &str) -> Result<Lsn> {
        let parse = |half: &str| u32::from_str_radix(half, 16).ok().map(u64::from);
        // A stored position ends with a checksum.
        let text = text.split_once(' ').map_or(text, |(lsn, _)| lsn);
        let lsn = text.split_once('/').and_then(|(high, low)| Some(Lsn((parse(high)? << 32) | parse(low)?)));
        lsn.ok_or_else(|| Error::new(POSITION_LOST, format!("\"{text}\" is not a PostgreSQL log position")))
    }
}

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 & 0xffff_ffff)
    }
}

/// Replaces the slot, and leaves the session in a transaction that sees exactly the commits before the returned position.
pub(super) async fn create_slot(connection: &mut Connection, slot: &str) -> Result<Lsn> {
    drop_slot(connection, slot).await?;
    connection.query("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
    let command = format!("CREATE_REPLICATION_SLOT {} LOGICAL pgoutput USE_SNAPSHOT", escape_identifier(slot));
    connection.query_row(&command).await?.parse(1)
}

pub(crate) async fn drop_slot(connection: &mut Connection, slot: &str) -> Result<()> {
    release_slot(connection, slot).await?;
    connection.query(&format!("SELECT pg_drop_replication_slot(slot_name) {}", select_slot(slot))).await.map(drop)
}

/// Verifies that the slot has all changes after `position`. PostgreSQL itself would skip ahead without an error.
pub(super) async fn claim_slot(connection: &mut Connection, slot: &str, position: Lsn) -> Result<()> {
    // Version 12 has no wal_status.
    let sql = format!(
        "SELECT confirmed_flush_lsn, restart_lsn IS NULL OR to_jsonb(s) ->> 'wal_status' = 'lost' {}",
        select_slot(slot)
    );
    let end = find_log_end(connection).await?;
    let problem = match connection.query(&sql).await?.pop() {
        None => "does not exist".to_string(),
        Some(row) if row.is_true(1) => "was invalidated, and its changes are no longer available".to_string(),
        Some(row) if row.get(0).is_none() || row.parse::<Lsn>(0)? > position => {
            format!("has advanced beyond the stored position {position}")
        }
        Some(_) if end < position => format!("belongs to a log that ends before the stored position {position}"),
        Some(_) => return release_slot(connection, slot).await,
    };
    Err(Error::new(POSITION_LOST, format!("replication slot \"{slot}\" {problem}")).hint(super::RESTART_HINT))
}

pub(super) async fn find_log_end(connection: &mut Connection) -> Result<Lsn> {
    let sql = "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END";
    connection.query_row(sql).await?.parse(0)
}

/// Ends the session that still holds the slot, such as that of a former leader.
async fn release_slot(connection: &mut Connection, slot: &str) -> Result<()> {
    let sql = format!("SELECT pg_terminate_backend(active_pid) {} AND active_pid IS NOT NULL", select_slot(slot));
    for _ in 0..RELEASE_ATTEMPTS {
        if connection.query(&sql).await?.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(RELEASE_PAUSE).await;
    }
    Err(Error::new(SqlState::OBJECT_IN_USE, format!("replication slot \"{slot}\" is in use")))
}

fn select_slot(slot: &str) -> String {
    format!("FROM pg_replication_slots s WHERE slot_name = {} AND database = current_database()", escape_literal(slot))
}
