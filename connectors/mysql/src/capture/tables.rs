//! Which tables can be captured, and how their columns map to the receiver's.

use sightline_connectors::database::{Cell, Event, RemoteColumn, RemoteName, RemoteTable};
use sightline_connectors::failure::SCHEMA_CHANGED;
use sightline_types::error::{Error, Result, SqlState};

use super::check_logged;
use super::image::Decoder;
use crate::catalog::{Table, read_tables};
use crate::connection::Connection;
use crate::select::{quote_table, quote_text};
use crate::tokens::split_tokens;

pub(super) struct Captured {
    /// What the receiver has.
    pub(super) known: RemoteTable,
    pub(super) schema: String,
    /// See [`has_primary_key`]. False until that has been asked.
    pub(super) has_primary_key: bool,
    /// The columns in the order of the log, each with its position in `known`.
    /// The catalog may be ahead of the log, so this omits columns that the log has not added yet.
    pub(super) layout: Vec<(Decoder, usize)>,
}

impl Captured {
    pub(super) fn new(known: RemoteTable, table: &Table) -> Result<Captured> {
        let mut layout = Vec::new();
        for column in &table.columns {
            if let Some(index) = known.columns.iter().position(|known| known.name == column.name) {
                layout.push((Decoder::new(column)?, index));
            }
        }
        if layout.len() != known.columns.len() {
            return Err(report_change(&quote_table(&known.name), "a column was dropped or renamed"));
        }
        Ok(Captured { known, schema: table.schema.clone(), has_primary_key: false, layout })
    }

    pub(super) fn has_column(&self, name: &str) -> bool {
        self.known.columns.iter().any(|column| column.name == name)
    }

    /// `added` has each column with its value in existing rows.
    pub(super) fn add_columns(
        &mut self,
        index: usize,
        table: &Table,
        added: Vec<(RemoteColumn, Cell)>,
    ) -> Result<Event> {
        let (columns, defaults): (Vec<_>, Vec<_>) = added.into_iter().unzip();
        let mut known = self.known.clone();
        // The receiver appends new columns, wherever the source has put them. `layout` maps the two orders.
        known.columns.extend(columns.iter().cloned());
        *self = Captured { has_primary_key: self.has_primary_key, ..Captured::new(known, table)? };
        Ok(Event::AddColumns { table: index, columns, defaults })
    }
}

/// A checksum of all that decoding depends on. It is stored in positions, so its definition must not change.
pub(super) fn compute_checksum(tables: &[Captured]) -> u32 {
    let hash_table = |table: &Captured| {
        let mut hasher = crc32fast::Hasher::new();
        for (Decoder { column, .. }, _) in &table.layout {
            hasher.update(format!("{} {} {};", column.name, column.full_type, column.character_set).as_bytes());
        }
        hasher.finalize()
    };
    // A sum, so that the order of the tables does not matter.
    tables.iter().map(hash_table).fold(0, u32::wrapping_add)
}

pub(super) fn report_change(table: &str, change: &str) -> Error {
    Error::new(SCHEMA_CHANGED, format!("cannot follow a change of {table}: {change}"))
}

/// Describes a table, unless the log would miss some of its changes.
pub(super) async fn read_capturable(connection: &mut Connection, name: &RemoteName) -> Result<Table> {
    let schema = match &name.schema {
        Some(schema) => schema.clone(),
        None => connection.server.options.require("dbname")?.to_string(),
    };
    let quoted = quote_table(name);
    let Some(table) = read_tables(connection, &schema, Some(std::slice::from_ref(&name.name))).await?.pop() else {
        let message = format!("table {quoted} does not exist on the source, or the user cannot read it");
        return Err(Error::new(SqlState::UNDEFINED_TABLE, message));
    };
    let query = format!(
        "SELECT 1 FROM information_schema.tables \
         WHERE table_schema = {} AND table_name = {} AND table_type = 'BASE TABLE' AND engine = 'InnoDB'",
        quote_text(&schema),
        quote_text(&name.name)
    );
    if connection.query(&query).await?.is_empty() {
        return Err(Error::unsupported(format!("{quoted} cannot be captured, because it is not a plain InnoDB table")));
    }
    // MariaDB adds a hidden column for a unique key on long text.
    let query = format!(
        "SELECT 1 FROM information_schema.statistics \
         WHERE table_schema = {} AND table_name = {} AND index_type = 'HASH'",
        quote_text(&schema),
        quote_text(&name.name)
    );
    if !connection.query(&query).await?.is_empty() {
        return Err(Error::unsupported(format!("{quoted} cannot be captured, because it has a unique hash index")));
    }
    // Refuses a type or character set now, and not when its first row arrives.
    for column in &table.columns {
        Decoder::new(column)?;
    }
    check_logged(connection, &schema).await?;
    if !connection.server.ignores_cascades && has_cascade(connection, &quoted).await? {
        let message = format!("{quoted} has a cascading foreign key, whose changes are not in the binary log");
        return Err(
            Error::unsupported(message).hint("To accept that, set the server's option ignore_cascades to 'true'.")
        );
    }
    Ok(table)
}

/// Whether the receiver's key is the index PRIMARY. In a table without that index, the catalog reports a unique index
/// on NOT NULL columns as the key.
pub(super) async fn has_primary_key(connection: &mut Connection, table: &Captured) -> Result<bool> {
    let RemoteTable { name, columns, key } = &table.known;
    let query = format!(
        "SELECT column_name FROM information_schema.statistics \
         WHERE table_schema = {} AND table_name = {} AND index_name = 'PRIMARY'",
        quote_text(&table.schema),
        quote_text(&name.name)
    );
    let indexed = connection.query(&query).await?.concat();
    Ok(indexed.len() == key.len() && key.iter().all(|index| indexed.contains(&columns[*index].name)))
}

/// `information_schema` hides constraints from a user who may only SELECT.
async fn has_cascade(connection: &mut Connection, table: &str) -> Result<bool> {
    let [_, definition] =
        connection.query_rows::<2>(&format!("SHOW CREATE TABLE {table}")).await?.pop().unwrap_or_default();
    let tokens = split_tokens(&definition);
    Ok(tokens.windows(2).any(|pair| pair[0].is_any(&["DELETE", "UPDATE"]) && pair[1].is_any(&["CASCADE", "SET"])))
}
