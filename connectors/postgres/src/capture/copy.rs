//! Reads the rows of one table beside a running capture.

use std::time::Duration;

use postgres_protocol::escape::escape_literal;
use sightline_connectors::Context;
use sightline_connectors::database::{CaptureSpec, Chunks, RemoteTable};
use sightline_connectors::options::Options;
use sightline_types::error::Result;

use super::columns::check_description;
use super::publication::find_published;
use crate::catalog::{quote_array, quote_table};
use crate::connection::Connection;
use crate::rows::stream_chunks;

const WRITERS_PAUSE: Duration = Duration::from_millis(50);

pub(crate) async fn copy_table(
    context: &Context,
    server: &Options,
    spec: &CaptureSpec,
    table: &RemoteTable,
) -> Result<Chunks> {
    let mut connection = Connection::open_lookup(context, server).await?;
    wait_for_writers(&mut connection, table).await?;
    // The lock holds the definition, and each later statement has a snapshot that follows any rewrite.
    let published = find_published(&mut connection, spec, &table.name).await?;
    connection.query(&format!("{} LIMIT 0", published.write_select())).await?;
    let published = find_published(&mut connection, spec, &table.name).await?;
    check_description(table, &published.table)?;
    connection.start_query(&published.write_select()).await?;
    Ok(stream_chunks(connection, table.columns.len()))
}

/// Waits for the transactions that are writing the table now. The stream may have sent one that no snapshot sees yet, since a commit
/// is logged before it waits for a synchronous standby.
async fn wait_for_writers(connection: &mut Connection, table: &RemoteTable) -> Result<()> {
    let relation = format!("{}::regclass", escape_literal(&quote_table(&table.name)));
    let select = format!(
        "SELECT DISTINCT virtualtransaction FROM pg_locks
         WHERE locktype = 'relation' AND granted AND mode IN ('RowExclusiveLock', 'AccessExclusiveLock')
         AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
         AND relation IN (WITH RECURSIVE tree (oid) AS (
                              SELECT {relation}::oid UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = oid)
                          TABLE tree)"
    );
    let mut sql = select.clone();
    loop {
        let writers = connection.query(&sql).await?.iter().map(|row| row.parse(0)).collect::<Result<Vec<String>>>()?;
        if writers.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(WRITERS_PAUSE).await;
        sql = format!("{select} AND virtualtransaction = ANY ({})", quote_array(&writers));
    }
}
