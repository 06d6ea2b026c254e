//! Reads the remote catalog: tables, columns, keys, and the prerequisites of change capture.

use postgres_protocol::escape::{escape_identifier, escape_literal};
use sightline_connectors::database::{Probe, RemoteColumn, RemoteName, RemoteTable};
use sightline_types::error::{Error, Result, SqlState};

use crate::connection::Connection;
use crate::types::{Domains, RemoteType};

pub(crate) struct Table {
    pub(crate) oid: u32,
    pub(crate) name: RemoteName,
    pub(crate) is_partitioned: bool,
    pub(crate) attributes: Vec<Attribute>,
}

pub(crate) struct Attribute {
    pub(crate) name: String,
    pub(crate) number: i16,
    /// Never a domain.
    pub(crate) ty: RemoteType,
    pub(crate) is_nullable: bool,
    pub(crate) is_generated: bool,
    /// Whether it is part of the replica identity index, or else of the primary key.
    pub(crate) is_key: bool,
    /// Whether its collation treats only identical strings as equal.
    pub(crate) is_deterministic: bool,
}

impl Table {
    pub(crate) fn describe(&self) -> RemoteTable {
        let columns = self.attributes.iter().map(|attribute| RemoteColumn {
            name: attribute.name.clone(),
            ty: attribute.ty.map_to_local(),
            is_nullable: attribute.is_nullable,
        });
        let key = (0..self.attributes.len()).filter(|position| self.attributes[*position].is_key);
        RemoteTable { name: self.name.clone(), columns: columns.collect(), key: key.collect() }
    }
}

pub(crate) fn get_schema(name: &RemoteName) -> &str {
    name.schema.as_deref().unwrap_or("public")
}

pub(crate) fn quote_table(name: &RemoteName) -> String {
    format!("{}.{}", escape_identifier(get_schema(name)), escape_identifier(&name.name))
}

pub(crate) fn quote_columns(columns: &[RemoteColumn]) -> String {
    columns.iter().map(|column| escape_identifier(&column.name)).collect::<Vec<_>>().join(", ")
}

/// Writes an expression of type `text[]`.
pub(crate) fn quote_array(values: &[String]) -> String {
    format!("ARRAY[{}]::text[]", values.iter().map(|value| escape_literal(value)).collect::<Vec<_>>().join(", "))
}

/// Describes the relations that match a condition on `pg_class c` and `pg_namespace n`.
pub(crate) async fn load_tables(connection: &mut Connection, condition: &str) -> Result<Vec<Table>> {
    let domains = Domains::load(connection).await?;
    // A deferrable key may be violated within a transaction, so it cannot identify rows.
    let sql = format!(
        "SELECT c.oid, n.nspname, c.relname, c.relkind = 'p', a.attname, a.atttypid, a.atttypmod, NOT a.attnotnull,
                a.attgenerated <> '', a.attnum = ANY (k.columns), l.collisdeterministic IS NOT FALSE, a.attnum
         FROM pg_class c
         JOIN pg_namespace n ON n.oid = c.relnamespace
         JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
         LEFT JOIN pg_collation l ON l.oid = a.attcollation
         LEFT JOIN LATERAL (
             SELECT (i.indkey::int2[])[0:i.indnkeyatts - 1] AS columns FROM pg_index i
             WHERE i.indrelid = c.oid AND i.indimmediate AND (i.indisreplident OR i.indisprimary)
             ORDER BY i.indisreplident DESC LIMIT 1) k ON true
         WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND {condition}
         ORDER BY n.nspname, c.relname, a.attnum"
    );
    let mut tables: Vec<Table> = Vec::new();
    for row in connection.query(&sql).await? {
        let oid: u32 = row.parse(0)?;
        let attribute = Attribute {
            name: row.parse(4)?,
            number: row.parse(11)?,
            ty: domains.resolve(RemoteType { oid: row.parse(5)?, modifier: row.parse(6)? }),
            is_nullable: row.is_true(7),
            is_generated: row.is_true(8),
            is_key: row.is_true(9),
            is_deterministic: row.is_true(10),
        };
        match tables.last_mut().filter(|table| table.oid == oid) {
            Some(table) => table.attributes.push(attribute),
            None => {
                let name = RemoteName { schema: Some(row.parse(1)?), name: row.parse(2)? };
                tables.push(Table { oid, name, is_partitioned: row.is_true(3), attributes: vec![attribute] });
            }
        }
    }
    Ok(tables)
}

/// Lists partitions only if `only` names them, as `postgres_fdw` does.
pub(crate) async fn list_tables(
    connection: &mut Connection,
    schema: &str,
    only: Option<&[String]>,
) -> Result<Vec<RemoteTable>> {
    let in_schema = format!("n.nspname = {}::text", escape_literal(schema));
    if connection.query(&format!("SELECT 1 FROM pg_namespace n WHERE {in_schema}")).await?.is_empty() {
        let message = format!("schema \"{schema}\" does not exist on the remote server");
        return Err(Error::new(SqlState::INVALID_SCHEMA_NAME, message));
    }
    let is_wanted = match only {
        Some(names) => format!("c.relname = ANY ({})", quote_array(names)),
        None => "NOT c.relispartition".to_string(),
    };
    let tables = load_tables(connection, &format!("{in_schema} AND {is_wanted}")).await?;
    Ok(tables.iter().map(Table::describe).collect())
}

/// Returns the columns of a table, which then cannot change until the transaction ends.
pub(crate) async fn lock_and_describe(connection: &mut Connection, name: &RemoteName) -> Result<Vec<Attribute>> {
    let table = quote_table(name);
    // Unlike LOCK, this works for all kinds of relations and with column privileges.
    connection.query(&format!("SELECT FROM {table} LIMIT 0")).await?;
    let mut tables = load_tables(connection, &format!("c.oid = {}::regclass", escape_literal(&table))).await?;
    Ok(tables.pop().map(|table| table.attributes).unwrap_or_default())
}

pub(crate) async fn probe(connection: &mut Connection) -> Result<Probe> {
    // Amazon RDS grants replication through a role.
    let sql = "SELECT current_setting('server_version'),
            current_setting('wal_level') = 'logical',
            EXISTS (SELECT FROM pg_roles WHERE rolname = current_user AND (rolsuper OR rolreplication)
                    OR rolname = 'rds_replication' AND pg_has_role(oid, 'USAGE')),
            (SELECT count(*) FROM pg_replication_slots) < current_setting('max_replication_slots')::int,
            current_setting('max_wal_senders')::int > 0,
            NOT pg_is_in_recovery() OR current_setting('server_version_num')::int >= 160000";
    let remedies = [
        "Set wal_level = logical and restart the server.",
        "Give the user the REPLICATION attribute.",
        "Raise max_replication_slots: no slot is free.",
        "Set max_wal_senders above 0.",
        "Connect to the primary: before version 16, a standby cannot decode changes.",
    ];
    let row = connection.query_row(sql).await?;
    let missing = (1..).zip(remedies).filter(|(column, _)| !row.is_true(*column));
    Ok(Probe {
        version: format!("PostgreSQL {}", row.parse::<String>(0)?),
        missing: missing.map(|(_, remedy)| remedy.to_string()).collect(),
    })
}
