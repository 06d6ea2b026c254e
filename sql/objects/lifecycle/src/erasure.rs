//! How a kind of object tells ERASE what it stores. `sightline-erasure` acts on this description.

use sightline_types::ids::{ObjectId, TableId};

/// What an object retains from the rows that it reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PersonalData {
    /// Nothing, or only what ERASE searches in any case: histories, notifications and dead letters.
    None,
    /// Values that cannot be found by key. ERASE leaves them, and reports the object.
    Copied,
    /// The result of a query, which ERASE refreshes. If some rows are frozen, it also reports the object.
    Refreshed { has_frozen_rows: bool },
    /// A table of members by key, with their changes and overrides. ERASE deletes the entity's rows.
    Members,
    /// Hidden tables with a column `entity_key`, which holds keys of the target of this object's ON clause.
    KeyedBy(ObjectId),
    /// Nothing itself, but it loads rows into this table.
    Loads(TableId),
    /// Nothing itself, but it may turn rows of this table into dead letters.
    Screens(TableId),
}
