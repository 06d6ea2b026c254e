//! The temporary tables of a batch, and the statements that apply them to the destination.
//!
//! They need no unique index, and leave unchanged rows and the destination's other columns alone. PostgreSQL can neither hash
//! `IS NOT DISTINCT FROM` nor look it up in an index, so each combination of NULLs in the key gets statements of its own.

use postgres_protocol::escape::escape_identifier;
use sightline_types::error::Result;

use super::Destination;
use crate::connection::Connection;

pub(super) struct Staging {
    /// The table of new and changed rows.
    pub(super) rows: String,
    /// The table of deleted keys.
    pub(super) deleted: String,
    /// Creates both, unless the session has them.
    pub(super) creation: String,
    columns: Vec<String>,
    key: Vec<String>,
}

/// The shapes of the keys in each temporary table.
pub(super) struct Shapes {
    rows: Vec<Shape>,
    deleted: Vec<Shape>,
}

/// For each column of a key, whether it is NULL.
type Shape = Vec<bool>;

impl Staging {
    /// `types` are the destination's, so COPY converts and checks the values.
    pub(super) fn new(destination: &Destination, types: &[String]) -> Staging {
        let columns = Vec::from_iter(destination.columns.iter().map(|(name, _)| escape_identifier(name)));
        let define = |position: usize| format!("{} {}", columns[position], types[position]);
        let (rows, create_rows) = define_temporary("rows", &Vec::from_iter((0..columns.len()).map(&define)));
        let key_definitions = Vec::from_iter(destination.key.iter().copied().map(&define));
        let (deleted, create_deleted) = define_temporary("deleted", &key_definitions);
        let creation = format!("{create_rows}; {create_deleted}");
        Staging { rows, deleted, creation, columns, key: destination.quote_key() }
    }

    pub(super) async fn find_shapes(&self, connection: &mut Connection) -> Result<Shapes> {
        let rows = self.find_shapes_in(connection, &self.rows).await?;
        Ok(Shapes { rows, deleted: self.find_shapes_in(connection, &self.deleted).await? })
    }

    async fn find_shapes_in(&self, connection: &mut Connection, table: &str) -> Result<Vec<Shape>> {
        let tests = join(&self.key, ", ", |column| format!("{column} IS NULL"));
        // Autovacuum gathers no statistics of temporary tables.
        let sql = format!("ANALYZE {table} ({}); SELECT DISTINCT {tests} FROM {table}", self.key.join(", "));
        let rows = connection.query(&sql).await?;
        Ok(rows.iter().map(|row| (0..self.key.len()).map(|column| row.is_true(column)).collect()).collect())
    }

    /// For an empty table. A join with it would be planned as a nested loop, which then scans the growing table for each row.
    pub(super) fn write_fill(&self, table: &str) -> String {
        let columns = self.columns.join(", ");
        format!("INSERT INTO {table} ({columns}) OVERRIDING SYSTEM VALUE SELECT {columns} FROM {} s", self.rows)
    }

    pub(super) fn write_changes(&self, table: &str, shapes: &Shapes) -> Vec<String> {
        let delete =
            |shape: &Shape| format!("DELETE FROM {table} t USING {} s WHERE {}", self.deleted, self.write_match(shape));
        shapes.deleted.iter().map(delete).chain(self.write_upserts(table, &shapes.rows)).collect()
    }

    /// Makes the table equal to the staged rows.
    pub(super) fn write_replacement(&self, table: &str, shapes: &Shapes) -> Vec<String> {
        let known = Vec::from_iter(shapes.rows.iter().map(|shape| self.write_test("t", shape)));
        let is_known = if known.is_empty() { "false".to_string() } else { known.join(" OR ") };
        let mut statements = vec![format!("DELETE FROM {table} t WHERE NOT ({is_known})")];
        for (shape, test) in shapes.rows.iter().zip(&known) {
            let (rows, matches) = (&self.rows, self.write_match(shape));
            statements.push(format!(
                "DELETE FROM {table} t WHERE {test} AND NOT EXISTS (SELECT FROM {rows} s WHERE {matches})"
            ));
        }
        // Rows that were written under another key may repeat this one.
        statements.push(format!(
            "DELETE FROM {table} WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM \
             (SELECT tableoid, ctid, row_number() OVER (PARTITION BY {}) AS n FROM {table}) numbered WHERE n > 1)",
            self.key.join(", ")
        ));
        statements.extend(self.write_upserts(table, &shapes.rows));
        statements
    }

    /// Updates come first, since they may free a unique value that a new row takes.
    fn write_upserts(&self, table: &str, shapes: &[Shape]) -> Vec<String> {
        let values = Vec::from_iter(self.columns.iter().filter(|column| !self.key.contains(column)).cloned());
        let assignments = join(&values, ", ", |column| format!("{column} = s.{column}"));
        // Some types, such as json, have no equality, and that of numeric ignores the scale.
        let [old, new] = ["t", "s"].map(|alias| join(&values, ", ", |column| format!("{alias}.{column}")));
        let (rows, fill) = (&self.rows, self.write_fill(table));
        let updates = shapes.iter().filter(|_| !values.is_empty()).map(|shape| {
            let matches = self.write_match(shape);
            format!(
                "UPDATE {table} t SET {assignments} FROM {rows} s WHERE {matches} AND ROW({old})::text <> ROW({new})::text"
            )
        });
        let inserts = shapes.iter().map(|shape| {
            let (test, matches) = (self.write_test("s", shape), self.write_match(shape));
            format!("{fill} WHERE {test} AND NOT EXISTS (SELECT FROM {table} t WHERE {matches})")
        });
        updates.chain(inserts).collect()
    }

    /// The condition that a row's key has the shape.
    fn write_test(&self, alias: &str, shape: &Shape) -> String {
        self.write_condition(shape, |column, is_null| {
            format!("{alias}.{column} IS {}NULL", if is_null { "" } else { "NOT " })
        })
    }

    /// The condition that the rows `t` and `s` have the same key of this shape.
    fn write_match(&self, shape: &Shape) -> String {
        self.write_condition(shape, |column, is_null| match is_null {
            true => format!("t.{column} IS NULL AND s.{column} IS NULL"),
            false => format!("t.{column} = s.{column}"),
        })
    }

    fn write_condition(&self, shape: &Shape, write: impl Fn(&str, bool) -> String) -> String {
        Vec::from_iter(self.key.iter().zip(shape).map(|(column, is_null)| write(column, *is_null))).join(" AND ")
    }
}

/// Returns a table's name, and the statement that creates it.
///
/// It outlives the transaction, since a new table for each batch would bloat the catalog. Its name follows from its columns, so
/// a session that a pooler hands over has the right table or none.
fn define_temporary(purpose: &str, definitions: &[String]) -> (String, String) {
    let columns = definitions.join(", ");
    let name = format!("pg_temp.sightline_{purpose}_{:08x}", crc32fast::hash(columns.as_bytes()));
    let creation = format!("CREATE TEMPORARY TABLE IF NOT EXISTS {name} ({columns}) ON COMMIT DELETE ROWS");
    (name, creation)
}

fn join(columns: &[String], separator: &str, write: impl Fn(&str) -> String) -> String {
    Vec::from_iter(columns.iter().map(|column| write(column))).join(separator)
}
