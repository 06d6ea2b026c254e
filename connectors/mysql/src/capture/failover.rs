//! Keeps the GTIDs of a position, and finds by them where to continue on another server.
//!
//! The other server's log is read from the start of the last file before which it has only transactions that were
//! applied. The applied ones in that file are skipped here, so the position is a file and an offset again at once.

use std::collections::BTreeSet;

use sightline_connectors::failure::POSITION_LOST;
use sightline_types::error::{Error, Result};

use super::Settings;
use super::gtid::{Gtid, GtidPosition, GtidSet, parse_gtid_list};
use super::position::{Point, Position};
use super::snapshot::{read_log_end, wait_for_commits};
use crate::connection::Connection;
use crate::select::quote_text;

/// The offset of a file's first event.
const FILE_START: u32 = 4;
const LACKING: &str = "it lacks transactions that were applied";
const PURGED: &str = "its log no longer has transactions that were not applied";

#[derive(Default)]
pub(super) struct Tracker {
    /// Of the transaction that is being read.
    current: Option<Gtid>,
    /// MySQL does not tell the set at a point. This one is exact when it has gained the transactions up to the point.
    gathered: Option<(GtidSet, Point)>,
    /// The domains of MariaDB whose last applied transaction is still ahead in the new server's log.
    awaited: BTreeSet<u32>,
}

impl Tracker {
    /// Moves the position to this server, and gives it GTIDs if it has none.
    pub(super) async fn start(
        connection: &mut Connection,
        settings: &Settings,
        position: &mut Position,
    ) -> Result<Tracker> {
        let (mut tracker, uuid) = (Tracker::default(), settings.0.get("server_uuid"));
        let has_other_uuid = position.gtid_set.is_some() && position.server_uuid.as_ref() != uuid;
        if position.server_id != settings.get("server_id") || has_other_uuid {
            let file = match (&position.gtid_set, &position.gtid_position) {
                _ if position.overlap_end.is_some() => Err("the first copy had only just ended"),
                (Some(set), _) if settings.get("gtid_mode") == "ON" => find_mysql_file(connection, set).await?,
                (_, Some(last)) if settings.is_mariadb() => tracker.find_mariadb_file(connection, last).await?,
                _ => Err("they do not both have GTIDs"),
            };
            position.file = file.map_err(|reason| {
                let (old, new) = (&position.server_id, settings.get("server_id"));
                refuse(&format!("the position belongs to server_id {old}, and the source has {new}: {reason}"))
            })?;
            (position.offset, position.created) = (FILE_START, None);
            position.server_id = settings.get("server_id").to_string();
        }
        position.server_uuid = uuid.cloned();
        if settings.is_mariadb() && position.gtid_position.is_none() {
            let at = format!("binlog_gtid_pos({}, {})", quote_text(&position.file), position.offset);
            // It is NULL if the file is gone, which reading the log reports.
            let text = connection.query_value(&format!("SELECT coalesce({at}, 'unknown')")).await?;
            position.gtid_position = text.try_into().ok();
        } else if settings.get("gtid_mode") == "ON" && position.gtid_set.is_none() {
            wait_for_commits(connection, settings).await?;
            let set = connection.query_value("SELECT @@global.gtid_executed").await?.try_into()?;
            tracker.gathered = Some((set, read_log_end(connection).await?));
            tracker.pass(&position.to_point(), position);
        }
        Ok(tracker)
    }

    async fn find_mariadb_file(
        &mut self,
        connection: &mut Connection,
        last: &GtidPosition,
    ) -> Result<Result<String, &'static str>> {
        let logged = parse_gtid_list(&connection.query_value("SELECT @@global.gtid_binlog_state").await?)?;
        let is_logged = |(domain, (server, number)): (&u32, &(u32, u64))| {
            logged.iter().any(|other| (other.0, other.1) == (*domain, *server) && other.2 >= *number)
        };
        if !last.0.iter().all(is_logged) {
            return Ok(Err(LACKING));
        }
        for [file] in connection.query_rows::<1>("SHOW BINARY LOGS").await?.into_iter().rev() {
            let Some(earlier) = read_file_head(connection, &file, "Gtid_list").await? else { continue };
            let earlier = parse_gtid_list(&earlier)?;
            let is_applied = |(domain, server, number): &(u32, u32, u64)| {
                last.0.get(domain).is_some_and(|last| *number < last.1 || (*server, *number) == *last)
            };
            if earlier.iter().all(is_applied) {
                let ahead = last.0.iter().filter(|(domain, last)| !earlier.contains(&(**domain, last.0, last.1)));
                self.awaited = ahead.map(|(domain, _)| *domain).collect();
                return Ok(Ok(file));
            }
        }
        Ok(Err(PURGED))
    }

    /// Whether a position at this place would be valid without the tracker.
    pub(super) fn is_settled(&self) -> bool {
        self.awaited.is_empty()
    }

    /// Notes the start of a transaction, and returns whether it was applied from another server's log.
    pub(super) fn begin(&mut self, gtid: Option<Gtid>, position: &mut Position) -> Result<bool> {
        self.current = None;
        let is_applied = match &gtid {
            // No set can describe a log with anonymous transactions.
            None => {
                position.gtid_set = None;
                false
            }
            Some(Gtid::Mysql { origin, number }) => {
                position.gtid_set.as_ref().is_some_and(|set| set.contains(origin, *number, *number))
            }
            Some(Gtid::Mariadb { domain, server, number }) if self.awaited.contains(domain) => {
                let last = position.gtid_position.as_ref().and_then(|last| last.0.get(domain));
                if last == Some(&(*server, *number)) {
                    // The wait ends with its commit.
                    self.current = gtid;
                    return Ok(true);
                }
                if last.is_none_or(|last| *number >= last.1) {
                    return Err(refuse("the source is another server, whose log lacks the last applied transaction"));
                }
                true
            }
            Some(Gtid::Mariadb { .. }) => false,
        };
        self.current = gtid.filter(|_| !is_applied);
        Ok(is_applied)
    }

    pub(super) fn commit(&mut self, position: &mut Position) {
        match self.current.take() {
            Some(Gtid::Mysql { origin, number }) => {
                for set in position.gtid_set.iter_mut().chain(self.gathered.as_mut().map(|(set, _)| set)) {
                    set.add(&origin, number, number);
                }
            }
            Some(Gtid::Mariadb { domain, server, number }) => {
                self.awaited.remove(&domain);
                if let Some(last) = &mut position.gtid_position {
                    last.0.insert(domain, (server, number));
                }
            }
            None => {}
        }
    }

    /// Notes that the log is read up to a point between transactions. Returns whether the position has changed.
    pub(super) fn pass(&mut self, point: &Point, position: &mut Position) -> bool {
        let Some((set, _)) = self.gathered.take_if(|(_, end)| point.has_reached(end)) else { return false };
        position.gtid_set = Some(set);
        true
    }
}

async fn find_mysql_file(connection: &mut Connection, applied: &GtidSet) -> Result<Result<String, &'static str>> {
    let query = "SELECT @@global.gtid_executed, @@global.gtid_purged";
    let [executed, purged] = connection.query_rows::<2>(query).await?.pop().unwrap_or_default();
    if !GtidSet::try_from(executed)?.includes(applied) {
        return Ok(Err(LACKING));
    }
    if applied.includes(&GtidSet::try_from(purged)?) {
        for [file] in connection.query_rows::<1>("SHOW BINARY LOGS").await?.into_iter().rev() {
            let Some(earlier) = read_file_head(connection, &file, "Previous_gtids").await? else { continue };
            if applied.includes(&GtidSet::try_from(earlier)?) {
                return Ok(Ok(file));
            }
        }
    }
    Ok(Err(PURGED))
}

/// Returns the text of the event that lists the transactions before a file.
async fn read_file_head(connection: &mut Connection, file: &str, kind: &str) -> Result<Option<String>> {
    let events = connection.query_rows::<6>(&format!("SHOW BINLOG EVENTS IN {} LIMIT 3", quote_text(file))).await?;
    Ok(events.into_iter().find(|event| event[2] == kind).map(|[.., text]| text))
}

fn refuse(message: &str) -> Error {
    Error::new(POSITION_LOST, message)
        .hint("Connect to a server that has the transactions and resume, or use ALTER SUBSCRIPTION … RESTART.")
}
