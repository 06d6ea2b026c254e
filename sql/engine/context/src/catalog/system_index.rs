//! The indexes that PostgreSQL has on its catalog. Nothing is looked up by them here; clients read keys from them, as those of
//! any table.

use std::sync::LazyLock;

use sightline_types::keywords::quote_ident;

use super::relation::{self, Relation};

/// PostgreSQL's indexes; `tests/oracle/export_catalog.sh` tells what is in a line.
const INDEXES: &str = include_str!("data/indexes.tsv");

/// One index.
#[derive(Debug)]
pub struct SystemIndex {
    pub oid: u32,
    pub name: &'static str,
    pub table: &'static Relation,
    pub unique: bool,
    pub primary: bool,
    /// `attnum` of each column.
    pub keys: Vec<u16>,
    pub classes: Vec<u32>,
    pub collations: Vec<u32>,
    pub options: Vec<u16>,
    /// `pg_constraint.oid` of the key that it is for; 0 for none.
    pub constraint: u32,
}

impl SystemIndex {
    fn parse(line: &'static str) -> Option<SystemIndex> {
        let fields = line.split('\t').collect::<Vec<_>>();
        let &[oid, name, table, flags, keys, classes, collations, options, constraint] = fields.as_slice() else {
            return None;
        };
        Some(SystemIndex {
            oid: oid.parse().ok()?,
            name,
            table: relation::by_oid(table.parse().ok()?)?,
            unique: flags.contains('u'),
            primary: flags.contains('p'),
            keys: keys.split(' ').map(|n| n.parse().ok()).collect::<Option<_>>()?,
            classes: classes.split(' ').map(|n| n.parse().ok()).collect::<Option<_>>()?,
            collations: collations.split(' ').map(|n| n.parse().ok()).collect::<Option<_>>()?,
            options: options.split(' ').map(|n| n.parse().ok()).collect::<Option<_>>()?,
            constraint: constraint.parse().ok()?,
        })
    }

    /// The names of its columns.
    pub fn columns(&self) -> Vec<&'static str> {
        let name = |n: &u16| self.table.columns.get(usize::from(*n).wrapping_sub(1)).map_or("", |c| c.name);
        self.keys.iter().map(name).collect()
    }

    /// `pg_get_indexdef`; `pretty` leaves out the schema, which goes without saying.
    pub fn definition(&self, pretty: bool) -> String {
        let unique = if self.unique { "UNIQUE " } else { "" };
        let schema = if pretty { "" } else { "pg_catalog." };
        let columns = self.columns().join(", ");
        format!(
            "CREATE {unique}INDEX {} ON {schema}{} USING btree ({columns})",
            self.name,
            quote_ident(self.table.name)
        )
    }

    /// `pg_get_constraintdef` of its key.
    pub fn constraint_definition(&self) -> String {
        let kind = if self.primary { "PRIMARY KEY" } else { "UNIQUE" };
        format!("{kind} ({})", self.columns().join(", "))
    }
}

static ALL: LazyLock<Vec<SystemIndex>> = LazyLock::new(|| {
    INDEXES.lines().map(SystemIndex::parse).collect::<Option<Vec<_>>>().expect("indexes.tsv is checked by a test")
});

/// All of them, by OID.
pub fn all() -> &'static [SystemIndex] {
    &ALL
}

/// The index with this OID.
pub fn by_oid(oid: u32) -> Option<&'static SystemIndex> {
    ALL.binary_search_by_key(&oid, |i| i.oid).ok().map(|at| &ALL[at])
}

/// The index of this name.
pub(super) fn by_name(name: &str) -> Option<&'static SystemIndex> {
    ALL.iter().find(|i| i.name == name)
}

/// Whether a table of the system has indexes.
pub fn has_any(table: u32) -> bool {
    ALL.iter().any(|i| i.table.oid == table)
}
