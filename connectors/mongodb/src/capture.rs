//! Change capture: a copy at one cluster time, then a change stream from that time.
//!
//! An update is read from its post-image. Looking the document up would return later states, and so split transactions.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bson::{Bson, Document, RawDocument, RawDocumentBuf, Timestamp, doc};
use serde::{Deserialize, Serialize};
use sightline_connectors::database::{Capture, CaptureSpec, Cell, Event, RemoteColumn, RemoteName, RemoteTable};
use sightline_connectors::failure::{POSITION_LOST, SCHEMA_CHANGED, report_bad_response, report_lost_connection};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::connection::{Connection, report_bad_bson};
use crate::cursor::{Batch, Cursor, find_collection};
use crate::values::{ID_TYPE, read_column, read_row};
use crate::{choose_database, describe_collection};

/// MongoDB 6.0, which has post-images.
const POST_IMAGE_WIRE_VERSION: i32 = 17;
/// How long a change stream may take to reply. It is generous, since the server may search a long oplog first.
const SILENCE_MAX: Duration = Duration::from_secs(600);

/// It is stored as JSON.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Position {
    /// The cluster time of the copy.
    Snapshot { time: u32, increment: u32 },
    /// The fields of a resume token; the second is in Base64.
    ResumeToken { data: String, type_bits: Option<String> },
}

impl Position {
    fn parse_token(token: &RawDocument) -> Result<Position> {
        let type_bits = token.get_binary("_typeBits").ok().map(|bits| STANDARD.encode(bits.bytes));
        Ok(Position::ResumeToken { data: token.get_str("_data").map_err(report_bad_bson)?.to_string(), type_bits })
    }

    /// The options of a change stream that starts after the position.
    fn build_start(&self) -> Document {
        match self {
            Position::Snapshot { time, increment } => {
                doc! { "startAtOperationTime": Timestamp { time: *time, increment: increment.saturating_add(1) } }
            }
            Position::ResumeToken { data, type_bits } => {
                let mut token = doc! { "_data": data.as_str() };
                if let Some(bytes) = type_bits.as_ref().and_then(|bits| STANDARD.decode(bits).ok()) {
                    token.insert("_typeBits", bson::Binary { subtype: bson::spec::BinarySubtype::Generic, bytes });
                }
                doc! { "resumeAfter": token }
            }
        }
    }
}

pub(crate) fn list_missing(connection: &Connection) -> Vec<String> {
    let needs = [
        (connection.has_oplog, "Run MongoDB as a replica set; one member is enough."),
        (connection.wire_version >= POST_IMAGE_WIRE_VERSION, "Upgrade MongoDB to 6.0 or later."),
    ];
    needs.iter().filter(|(is_met, _)| !is_met).map(|(_, remedy)| remedy.to_string()).collect()
}

pub(crate) async fn list_tables(connection: &mut Connection, spec: &CaptureSpec) -> Result<Vec<RemoteTable>> {
    if spec.tables.is_empty() || !spec.publications.is_empty() {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            "a subscription to MongoDB needs TABLES, not PUBLICATION",
        ));
    }
    let mut tables = Vec::new();
    for table in &spec.tables {
        let mut table = describe_collection(&check_collection(connection, table).await?, &table.name);
        table.key.push(table.columns.len());
        table.columns.push(RemoteColumn { name: ID_TYPE.to_string(), ty: SqlType::Text, is_nullable: false });
        tables.push(table);
    }
    Ok(tables)
}

/// Checks that a collection can be captured, and returns its database.
async fn check_collection(connection: &mut Connection, table: &RemoteName) -> Result<String> {
    let missing = list_missing(connection);
    if !missing.is_empty() {
        let message = format!("the source has no suitable change streams. {}", missing.join(" "));
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    let (database, name) = (choose_database(&connection.server.options, table)?.to_string(), table.name.as_str());
    let collection = find_collection(connection, &database, name).await?;
    if collection.is_view {
        return Err(Error::unsupported(format!("\"{database}.{name}\" is a view or a time series")));
    }
    if collection.has_post_images { Ok(database) } else { Err(report_missing_image(&database, name)) }
}

fn report_missing_image(database: &str, name: &str) -> Error {
    let error = Error::new(
        SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
        format!("collection \"{database}.{name}\" lacks post-images"),
    );
    error.hint(format!("Run db.runCommand({{collMod: {name:?}, changeStreamPreAndPostImages: {{enabled: true}}}})."))
}

pub(crate) struct StreamCapture {
    connection: Connection,
    /// Each with its database.
    tables: Vec<(String, RemoteTable)>,
    /// The table that is being copied, and the time of the copy.
    copying: Option<(usize, Timestamp)>,
    /// Of that table, or of the change stream.
    cursor: Option<Cursor>,
    /// After the last event that was read.
    position: Position,
    /// The cluster time of the changes that have no commit yet. All changes of a transaction have the same.
    uncommitted: Option<Timestamp>,
    /// Is reported after the transactions that precede it.
    failure: Option<Error>,
}

impl StreamCapture {
    pub(crate) async fn start(
        mut connection: Connection,
        known: &[RemoteTable],
        stored: Option<&str>,
    ) -> Result<StreamCapture> {
        let mut tables = Vec::new();
        for table in known {
            tables.push((check_collection(&mut connection, &table.name).await?, table.clone()));
        }
        let (position, copying) = if let Some(text) = stored {
            (serde_json::from_str(text).map_err(|_| Error::new(POSITION_LOST, "the stored position is invalid"))?, None)
        } else {
            let (database, table) = tables.first().ok_or_else(|| Error::internal("a capture has no tables"))?;
            // Unlike the latest snapshot, this time follows the checks above.
            let command =
                doc! { "find": table.name.name.as_str(), "limit": 1, "singleBatch": true, "projection": { "_id": 1 } };
            let at =
                connection.run(database, command).await?.get_timestamp("operationTime").map_err(report_bad_bson)?;
            (Position::Snapshot { time: at.time, increment: at.increment }, Some((0, at)))
        };
        Ok(StreamCapture { connection, tables, copying, cursor: None, position, uncommitted: None, failure: None })
    }

    async fn copy_rows(&mut self, mut index: usize, at: Timestamp) -> Result<Vec<Event>> {
        while let Some((database, table)) = self.tables.get(index) {
            let Some(cursor) = &mut self.cursor else {
                let command = doc! { "find": table.name.name.as_str(), "readConcern": { "level": "snapshot", "atClusterTime": at } };
                self.cursor = Some(Cursor::open(&mut self.connection, database, command).await?);
                continue;
            };
            match cursor.read_chunks(&mut self.connection, &table.columns).await? {
                Some(chunks) if chunks.is_empty() => {}
                Some(chunks) => {
                    return Ok(chunks.into_iter().map(|chunk| Event::Copy { table: index, chunk }).collect());
                }
                None => {
                    index += 1;
                    (self.copying, self.cursor) = (Some((index, at)), None);
                }
            }
        }
        self.copying = None;
        Ok(vec![self.commit()])
    }

    async fn open_stream(&mut self) -> Result<Cursor> {
        let mut options = self.position.build_start();
        options.insert("fullDocument", "whenAvailable");
        let mut database = self.tables.first().map_or("admin", |(database, _)| database.as_str());
        if self.tables.iter().any(|(other, _)| other != database) {
            database = "admin";
            options.insert("allChangesForCluster", true);
        }
        let mut wanted = vec![doc! { "operationType": "invalidate" }];
        for (database, table) in &self.tables {
            wanted.push(doc! { "ns.db": database.as_str(), "ns.coll": table.name.name.as_str() });
            wanted.push(doc! { "to.db": database.as_str(), "to.coll": table.name.name.as_str() });
        }
        let pipeline = vec![
            doc! { "$changeStream": options },
            doc! { "$match": { "$or": wanted } },
            doc! { "$project": { "updateDescription": 0 } },
        ];
        let command = doc! { "aggregate": 1, "pipeline": pipeline, "cursor": { "batchSize": 0 } };
        Cursor::open(&mut self.connection, database, command).await
    }

    async fn read_changes(&mut self, wait: Duration) -> Result<Vec<Event>> {
        let mut cursor = match self.cursor.take() {
            Some(cursor) => cursor,
            None => self.open_stream().await?,
        };
        let mut events = Vec::new();
        let mut wait_ms = wait.as_millis().clamp(1, 60_000) as i32;
        // Only an empty batch shows that the last transaction is complete, so a second one is requested at once.
        for _ in 0..2 {
            if self.uncommitted.is_some() {
                wait_ms = 1;
            }
            let batch = cursor.read_batch(&mut self.connection, Some(wait_ms)).await?;
            let batch = batch.ok_or_else(|| report_lost_connection("the server ended the change stream"))?;
            let moved = self.find_moved(&batch).await?;
            if let Err(error) = self.apply_batch(&batch, &moved, &mut events) {
                let Some(last) = events.iter().rposition(|event| matches!(event, Event::Commit { .. })) else {
                    return Err(error);
                };
                events.truncate(last + 1);
                self.failure = Some(error);
            }
            if self.failure.is_some() || self.uncommitted.is_none() {
                break;
            }
        }
        self.cursor = Some(cursor);
        Ok(events)
    }

    /// Returns the documents that a batch deletes from one shard, but that exist, by the position of the change.
    ///
    /// A change of the shard key is a delete on one shard and an insert on another, and these arrive in any order.
    async fn find_moved(&mut self, batch: &Batch) -> Result<HashMap<usize, RawDocumentBuf>> {
        let mut moved = HashMap::new();
        for (at, change) in batch.list_documents()?.into_iter().enumerate() {
            let is_delete = change.get_str("operationType").is_ok_and(|operation| operation == "delete");
            let key = change.get_document("documentKey").ok().filter(|key| is_delete && key.iter().count() > 1);
            let Some(id) = key.and_then(|key| key.get("_id").ok().flatten()) else { continue };
            let (id, (database, name)) = (Bson::try_from(id).map_err(report_bad_bson)?, read_names(change));
            let command = doc! {
                "find": name, "filter": { "_id": { "$eq": id } }, "limit": 1, "singleBatch": true,
                "readConcern": { "level": "majority" },
            };
            let reply = self.connection.run(database, command).await?;
            let found = reply.get_document("cursor").and_then(|cursor| cursor.get_array("firstBatch"));
            moved
                .extend(found.map_err(report_bad_bson)?.get_document(0).ok().map(|document| (at, document.to_owned())));
        }
        Ok(moved)
    }

    fn apply_batch(
        &mut self,
        batch: &Batch,
        moved: &HashMap<usize, RawDocumentBuf>,
        events: &mut Vec<Event>,
    ) -> Result<()> {
        let changes = batch.list_documents()?;
        for (at, change) in changes.iter().enumerate() {
            let time = change.get_timestamp("clusterTime").map_err(report_bad_bson)?;
            if self.uncommitted.is_some_and(|uncommitted| uncommitted != time) {
                events.push(self.commit());
            }
            events.push(self.read_change(change, moved.get(&at))?);
            self.position = Position::parse_token(change.get_document("_id").map_err(report_bad_bson)?)?;
            self.uncommitted = Some(time);
        }
        // The first batch is empty on request. Later ones move the position past the changes of other collections.
        let cursor = batch.get_cursor()?;
        if changes.is_empty() && cursor.get_array("nextBatch").is_ok() {
            let position =
                Position::parse_token(cursor.get_document("postBatchResumeToken").map_err(report_bad_bson)?)?;
            if self.uncommitted.is_some() || position != self.position {
                self.position = position;
                events.push(self.commit());
            }
        }
        Ok(())
    }

    fn commit(&mut self) -> Event {
        let position = serde_json::to_string(&self.position).expect("strings and numbers are valid JSON");
        Event::Commit { position, time: self.uncommitted.take().map(|at| i64::from(at.time) * 1_000_000) }
    }

    fn read_change(&self, change: &RawDocument, moved: Option<&RawDocumentBuf>) -> Result<Event> {
        let operation = change.get_str("operationType").map_err(report_bad_bson)?;
        let (database, name) = read_names(change);
        if !matches!(operation, "insert" | "update" | "replace" | "delete") {
            return Err(Error::new(
                SCHEMA_CHANGED,
                format!("cannot follow the operation \"{operation}\" on \"{database}.{name}\""),
            ));
        }
        let found = self.tables.iter().position(|(known, table)| known == database && table.name.name == name);
        let table = found.ok_or_else(|| report_bad_response("a change belongs to another collection"))?;
        let RemoteTable { columns, key, .. } = &self.tables[table].1;
        let to_cells = |values: Vec<Option<String>>| {
            values.into_iter().map(|value| value.map_or(Cell::Null, Cell::Text)).collect()
        };
        let document_key = change.get_document("documentKey").map_err(report_bad_bson)?;
        let read_key = || key.iter().map(|index| read_column(document_key, &columns[*index])).collect::<Result<_>>();
        let event = if let Some(document) = moved {
            read_row(document, columns).map(|row| Event::Upsert { table, old_key: None, row: to_cells(row) })
        } else if operation == "delete" {
            read_key().map(|values| Event::Delete { table, key: to_cells(values) })
        } else {
            let document = change.get_document("fullDocument").map_err(|_| report_missing_image(database, name))?;
            // A replacement may give the key an equal number of another type.
            let old_key = (operation == "replace").then(read_key).transpose();
            old_key.and_then(|old_key| {
                Ok(Event::Upsert { table, old_key: old_key.map(to_cells), row: to_cells(read_row(document, columns)?) })
            })
        };
        Ok(event.unwrap_or_else(|error| Event::Reject { table, raw: change.as_bytes().to_vec(), error }))
    }
}

/// The database and the collection of a change.
fn read_names(change: &RawDocument) -> (&str, &str) {
    let read = |key: &str| change.get_document("ns").and_then(|names| names.get_str(key)).unwrap_or_default();
    (read("db"), read("coll"))
}

#[async_trait]
impl Capture for StreamCapture {
    async fn read(&mut self, wait: Duration) -> Result<Vec<Event>> {
        if let Some(error) = self.failure.take() {
            return Err(error);
        }
        if let Some((index, at)) = self.copying {
            return self.copy_rows(index, at).await;
        }
        let finished = tokio::time::timeout(SILENCE_MAX, self.read_changes(wait)).await;
        finished.map_err(|_| report_lost_connection("the change stream does not reply"))?
    }

    /// The server trims its oplog by size and age, whatever has been read.
    async fn acknowledge(&mut self, _position: &str) -> Result<()> {
        Ok(())
    }

    fn count_held_bytes(&self) -> Option<u64> {
        None
    }
}
