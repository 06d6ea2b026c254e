//! A table's definition.

use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use sightline_types::ids::{ColumnId, FIRST_USER_OID, HIDDEN_SCHEMA, RoleId, SchemaId, SequenceId, TableId};
use sightline_types::sql_type::SqlType;

use super::{ForeignKeyDef, IndexDef};

/// The most columns of a table. PostgreSQL's limit is 1600, what a page of a heap holds; tables for analysis are wider.
pub const COLUMNS_MAX: usize = 4096;

/// One table.
#[derive(Clone, Debug, PartialEq)]
pub struct TableDef {
    pub id: TableId,
    pub kind: TableKind,
    pub schema: SchemaId,
    pub name: String,
    pub owner: RoleId,
    /// Raised by each change of columns or constraints; a write names the version it was made for.
    pub version: u32,
    /// Live columns in order of creation.
    pub columns: Vec<ColumnDef>,
    /// The next [`ColumnId`] to give out: numbers of dropped columns are never used again.
    pub next_column: u16,
    pub checks: Vec<CheckDef>,
    /// All indexes, those of PRIMARY KEY and UNIQUE included, in order of creation.
    pub indexes: Vec<IndexDef>,
    pub foreign_keys: Vec<ForeignKeyDef>,
    pub partition_by: Vec<PartitionExpr>,
    /// The sort order of parts.
    pub cluster_by: Vec<ColumnId>,
    /// Rows older than so many microseconds by the first time column of `partition_by` may be dropped.
    pub retention_us: Option<i64>,
    /// How far back it can be read as it was.
    pub history: History,
    pub comment: Option<String>,
    /// Microseconds since 1970.
    pub created_at: i64,
}

/// Who writes the rows of a table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TableKind {
    #[default]
    Ordinary,
    /// Its refresh alone.
    MaterializedView,
    /// Its refresh alone.
    Segment,
    /// INSERT, COPY and DELETE, each of which makes a version.
    StaticSegment,
    /// Nobody: they are in another database.
    Foreign,
    /// Nobody: they are in a topic, an API or files.
    Source,
}

impl TableKind {
    /// What messages call it.
    pub const fn noun(self) -> &'static str {
        match self {
            TableKind::Ordinary => "table",
            TableKind::MaterializedView => "materialized view",
            TableKind::Segment | TableKind::StaticSegment => "segment",
            TableKind::Foreign => "foreign table",
            TableKind::Source => "source",
        }
    }

    /// Whether its rows are in another system.
    pub const fn is_external(self) -> bool {
        matches!(self, TableKind::Foreign | TableKind::Source)
    }

    /// Whether it is an object as well: a materialized view or segment.
    pub const fn is_materialized(self) -> bool {
        matches!(self, TableKind::MaterializedView | TableKind::Segment | TableKind::StaticSegment)
    }
}

/// How far back a table can be read as it was (`FOR SYSTEM_TIME AS OF`). What was deleted longer ago may be gone for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct History {
    /// In microseconds.
    pub length_us: i64,
    /// The history was shorter once: of what was before this time, in microseconds since 1970, something may be missing.
    pub from_us: i64,
}

impl Default for History {
    /// One day.
    fn default() -> History {
        History { length_us: 86_400_000_000, from_us: i64::MIN }
    }
}

impl History {
    /// The earliest time that the table can be read as of, now that it is `now_us`; microseconds since 1970, both.
    pub fn begins_us(&self, now_us: i64) -> i64 {
        now_us.saturating_sub(self.length_us).max(self.from_us)
    }

    /// The same from `now_us` on with another length: what has gone by then does not come back.
    #[must_use]
    pub fn lasting(&self, length_us: i64, now_us: i64) -> History {
        History { length_us, from_us: self.begins_us(now_us) }
    }
}

/// One column.
#[derive(Clone, Debug, PartialEq)]
pub struct ColumnDef {
    pub id: ColumnId,
    pub name: String,
    /// The column's name inside parts and hot batches: never changes, unique in the table for ever.
    pub stored_name: String,
    pub ty: SqlType,
    /// The OID of its collation, which may come from its domain; none for the default. Storage orders all text by bytes.
    pub collation: Option<u32>,
    pub not_null: bool,
    /// The DEFAULT expression as SQL text.
    pub default: Option<String>,
    /// It fills itself from a sequence: GENERATED … AS IDENTITY.
    pub identity: Option<Identity>,
    /// GENERATED ALWAYS AS (…) STORED: the expression over the table's other columns, as SQL text.
    pub generated: Option<String>,
    /// What rows written before the column existed hold: an Arrow IPC stream of one row, one column; none is NULL.
    pub missing: Option<Vec<u8>>,
    pub comment: Option<String>,
}

/// How a column fills itself from a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The sequence, which is owned by the column.
    pub sequence: SequenceId,
    /// GENERATED ALWAYS: only OVERRIDING SYSTEM VALUE writes another value.
    pub always: bool,
}

/// One CHECK constraint.
#[derive(Clone, Debug, PartialEq)]
pub struct CheckDef {
    pub name: String,
    /// The expression as SQL text.
    pub expr: String,
    /// False for NOT VALID until VALIDATE CONSTRAINT: stored values may violate it.
    pub validated: bool,
    pub comment: Option<String>,
}

/// What rows of one part have in common.
#[derive(Clone, Debug, PartialEq)]
pub enum PartitionExpr {
    /// The column's value itself.
    Value(ColumnId),
    Hour(ColumnId),
    Day(ColumnId),
    Month(ColumnId),
    Year(ColumnId),
    /// The column's hash modulo the number.
    Hash(ColumnId, u32),
}

impl TableDef {
    /// Defines an [internal](TableDef::is_internal) table of nullable columns.
    pub fn new_internal<'a>(
        id: TableId,
        name: &str,
        columns: impl IntoIterator<Item = (&'a str, SqlType)>,
        created_at: i64,
    ) -> TableDef {
        let define_column = |(number, (name, ty)): (u16, (&str, SqlType))| ColumnDef {
            id: ColumnId(number),
            name: name.to_owned(),
            stored_name: name.to_owned(),
            ty,
            not_null: false,
            default: None,
            identity: None,
            generated: None,
            collation: None,
            missing: None,
            comment: None,
        };
        let columns = (1..).zip(columns).map(define_column).collect::<Vec<_>>();
        TableDef {
            id,
            kind: TableKind::Ordinary,
            schema: HIDDEN_SCHEMA,
            name: name.to_owned(),
            owner: RoleId(0),
            version: 1,
            next_column: columns.last().map_or(1, |last| last.id.0 + 1),
            columns,
            checks: Vec::new(),
            indexes: Vec::new(),
            foreign_keys: Vec::new(),
            partition_by: Vec::new(),
            cluster_by: Vec::new(),
            retention_us: None,
            history: History::default(),
            comment: None,
            created_at,
        }
    }

    /// Whether the server itself fills it, as it does the audit log. Such a table has a fixed OID, and is in a tenant's snapshot but
    /// not in its catalog.
    pub fn is_internal(&self) -> bool {
        self.schema == HIDDEN_SCHEMA && (1..FIRST_USER_OID).contains(&self.id.0)
    }

    pub fn has_collations(&self) -> bool {
        self.columns.iter().any(|column| column.collation.is_some())
    }

    /// The column with this name.
    pub fn column(&self, name: &str) -> Option<&ColumnDef> {
        self.columns.iter().find(|c| c.name == name)
    }

    /// The column with this id.
    #[inline]
    pub fn column_by_id(&self, id: ColumnId) -> Option<&ColumnDef> {
        self.columns.iter().find(|c| c.id == id)
    }

    /// Whether CREATE INDEX has asked for values of the column to be found quickly: parts get a bloom filter of it. Keys have
    /// their hashes instead, and `brin` means the bounds that every column has.
    pub fn has_skip_index(&self, id: ColumnId) -> bool {
        let skipping = self.indexes.iter().filter(|index| !index.unique && index.method != "brin");
        skipping.flat_map(|index| &index.columns).any(|column| column.column() == Some(id))
    }

    /// The schema queries see: live columns under their current names, each field carrying its SQL type.
    pub fn arrow_schema(&self) -> SchemaRef {
        let fields = self.columns.iter().map(|c| c.ty.field(&c.name, !c.not_null)).collect::<Vec<_>>();
        Arc::new(Schema::new(fields))
    }
}
