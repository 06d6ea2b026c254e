//! Follows changes of a table's columns. Only new columns at the end can be followed.

use postgres_protocol::escape::{escape_identifier, escape_literal};
use sightline_connectors::database::{Cell, RemoteColumn, RemoteTable};
use sightline_types::error::Result;

use super::publication::Published;
use super::report_schema_change;
use crate::catalog::quote_array;
use crate::connection::Connection;

/// Verifies that `actual` starts with the columns that the receiver has.
pub(super) fn check_columns(table: &RemoteTable, actual: &[RemoteColumn]) -> Result<()> {
    for (position, known) in table.columns.iter().enumerate() {
        let name = &known.name;
        let problem = match actual.iter().position(|column| column.name == *name) {
            None => format!("no longer has the column \"{name}\""),
            Some(found) if actual[found].ty != known.ty => {
                format!("changed the type of column \"{name}\" from {} to {}", known.ty, actual[found].ty)
            }
            Some(found) if found != position => format!("changed the position of column \"{name}\""),
            Some(_) => continue,
        };
        return Err(report_schema_change(&table.name, &problem));
    }
    Ok(())
}

/// Verifies that the columns at the positions `actual` are the receiver's key, in any order.
pub(super) fn check_key(table: &RemoteTable, actual: &[usize]) -> Result<()> {
    if actual.len() == table.key.len() && actual.iter().all(|position| table.key.contains(position)) {
        return Ok(());
    }
    Err(report_schema_change(&table.name, "changed its primary key or replica identity"))
}

/// Returns the value that a new column has in the rows that existed when it was added. The log does not contain it.
///
/// PostgreSQL stores a constant default in the catalog. A volatile default rewrites the table instead, and a column
/// that is generated or joins a column list may have had values all along. In these cases the older rows must all be NULL.
pub(super) async fn find_default(
    connection: &mut Connection,
    published: &Published,
    publications: &[String],
    column: &str,
) -> Result<Cell> {
    let (oid, publications, name) = (published.oid, quote_array(publications), escape_literal(column));
    let sql = format!(
        "SELECT count(*) > 0,
                min(array_to_string(a.attmissingval, '')) FILTER (WHERE a.atthasmissing),
                bool_or(c.relfilenode NOT IN (0, c.oid) AND NOT a.atthasmissing),
                bool_or(a.attgenerated <> '' OR
                        EXISTS (SELECT FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid
                                WHERE r.prrelid = a.attrelid AND p.pubname = ANY ({publications})
                                AND age(r.xmin) < age(a.xmin))),
                min(a.xmin::text) FILTER (WHERE c.oid = {oid})
         FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid
         WHERE a.attname = {name} AND c.oid IN (SELECT {oid}::oid UNION SELECT relid FROM pg_partition_tree({oid}::oid))"
    );
    let row = connection.query_row(&sql).await?;
    if !row.is_true(0) {
        return Err(report_schema_change(&published.table.name, &format!("no longer has the column \"{column}\"")));
    }
    let (default, is_rewritten, is_published_later) = (row.get(1), row.is_true(2), row.is_true(3));
    if is_published_later || (is_rewritten && default.is_none()) {
        let mut differs = format!("num_nulls({}) = 0", escape_identifier(column));
        if !is_published_later {
            differs += &format!(" AND age(xmin) >= age('{}'::xid)", row.parse::<u32>(4)?);
        }
        let sql = format!("SELECT 1 {} WHERE {differs} LIMIT 1", published.write_from());
        if !connection.query(&sql).await?.is_empty() {
            let problem = format!("has the new column \"{column}\", whose values in existing rows are not in the log");
            return Err(report_schema_change(&published.table.name, &problem));
        }
    }
    Ok(default.map_or(Cell::Null, |text| Cell::Text(text.to_string())))
}
