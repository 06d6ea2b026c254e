//! The tables that pushed data goes to: their definitions and their keys.

use sightline_session::statement::insert::batch::OnConflict;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_types::sql_type::SqlType;

pub(crate) struct Layout {
    /// CREATE TABLE, with a placeholder for the name.
    pub(crate) definition: &'static str,
    /// The columns of the key. A batch begins with them.
    pub(crate) key: &'static [(&'static str, SqlType)],
    /// The key begins with a time and a series.
    pub(crate) has_series: bool,
    pub(crate) on_conflict: OnConflict,
}

/// A measurement of line protocol. A timestamp has microseconds, so the rest of the time is in `_nanos`.
pub(crate) static POINTS: Layout = Layout {
    definition: "CREATE TABLE t (\"time\" timestamptz, _series bigint, _nanos smallint, \
                 PRIMARY KEY (\"time\", _series, _nanos)) PARTITION BY (day(\"time\"))",
    key: &[("time", SqlType::TimestampTz), ("_series", SqlType::BigInt), ("_nanos", SqlType::SmallInt)],
    has_series: true,
    on_conflict: OnConflict::Merge,
};

pub(crate) static SAMPLES: Layout = Layout {
    definition: "CREATE TABLE t (at timestamptz, name text, labels jsonb, series bigint, value double precision, \
                 PRIMARY KEY (at, series)) PARTITION BY (day(at))",
    key: &[("at", SqlType::TimestampTz), ("series", SqlType::BigInt)],
    has_series: true,
    on_conflict: OnConflict::Skip,
};

pub(crate) static DEAD_LETTERS: Layout = Layout {
    definition: "CREATE TABLE t (received_at timestamptz, protocol text, line_number bigint, line text, code text, \
                 reason text, digest text PRIMARY KEY) PARTITION BY (day(received_at)) WITH (retention = '30 days')",
    key: &[("digest", SqlType::Text)],
    has_series: false,
    on_conflict: OnConflict::Skip,
};

pub(crate) static DELIVERIES: Layout = Layout {
    definition: "CREATE TABLE t (id text PRIMARY KEY, received_at timestamptz NOT NULL, body jsonb NOT NULL) \
                 PARTITION BY (day(received_at)) WITH (retention = '7 days')",
    key: &[("id", SqlType::Text)],
    has_series: false,
    on_conflict: OnConflict::Skip,
};

impl Layout {
    /// The positions of the key's columns, if the table has them with the right types.
    pub(crate) fn find_key_columns(&self, table: &TableDef) -> Option<Vec<usize>> {
        let find = |(name, ty): &(&str, SqlType)| {
            table
                .columns
                .iter()
                .position(|column| column.name == *name && column.ty == *ty && column.generated.is_none())
        };
        self.key.iter().map(find).collect()
    }

    /// The unique index over exactly the key's columns, in any order.
    pub(crate) fn find_key<'a>(&self, table: &'a TableDef) -> Option<&'a IndexDef> {
        let wanted = self.find_key_columns(table)?.into_iter().map(|at| table.columns[at].id).collect::<Vec<_>>();
        table.indexes.iter().filter(|index| index.unique && index.predicate.is_none()).find(|index| {
            index.key_columns().is_some_and(|ids| ids.len() == wanted.len() && wanted.iter().all(|id| ids.contains(id)))
        })
    }

    /// For messages.
    pub(crate) fn describe_key(&self) -> String {
        self.key.iter().map(|(name, ty)| format!("{name} {ty}")).collect::<Vec<_>>().join(", ")
    }
}
