//! The row that a cursor stands on, for `WHERE CURRENT OF`. The cursor knows its place in the state that it reads; since then it
//! may have been moved by a flush or a compaction, or replaced by an UPDATE through this cursor.

use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_scan::Place;
use sightline_storage::catalog::TableDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use super::State;
use crate::session::Session;

/// Where the rows of a cursor are from.
pub(crate) struct Origin {
    snapshot: Arc<TenantSnapshot>,
    /// The tables whose places stand behind its columns.
    tables: Vec<TableId>,
    /// FOR UPDATE or FOR SHARE has named them.
    locked: bool,
    /// Oldest first.
    replaced: Vec<Replaced>,
}

/// A row that was updated through the cursor.
struct Replaced {
    row: (TableId, (i64, i64)),
    /// The number of the new row among those that the transaction brings to the table.
    by: u64,
    /// How many savepoints there were.
    savepoints: usize,
}

/// The row that a cursor stands on.
pub(crate) struct Current {
    /// Part and position in the state that the statement sees; a deleted row may have none.
    pub place: Option<(i64, i64)>,
    /// What is to be remembered if the statement replaces it.
    replaced: Replaced,
}

impl Origin {
    /// Of rows that are read in this state.
    pub(crate) fn new(snapshot: Arc<TenantSnapshot>, tables: Vec<TableId>, locked: bool) -> Origin {
        Origin { snapshot, tables, locked, replaced: Vec::new() }
    }

    pub(super) fn roll_back(&mut self, savepoints: usize) {
        self.replaced.retain(|r| r.savepoints <= savepoints);
    }

    pub(super) fn release(&mut self, savepoints: usize) {
        self.replaced.iter_mut().for_each(|r| r.savepoints = r.savepoints.min(savepoints));
    }
}

impl Session {
    /// The row of a table that a cursor stands on.
    ///
    /// # Errors
    /// 34000 if there is no such cursor, 24000 if it stands on no row of this table.
    pub(crate) async fn current_row(&mut self, ctx: &QueryContext, cursor: &str, table: &TableDef) -> Result<Current> {
        let savepoints = self.savepoints();
        let error = |code, why: &str| Error::new(code, format!("cursor \"{cursor}\" {why}"));
        let wrong = |why: &str| error(SqlState::new("24000"), why);
        let of_table = |why: &str| wrong(&format!("{why} table \"{}\"", table.name));
        let not_simple = || of_table("is not a simply updatable scan of");
        let portal = self.portals.get(cursor).ok_or_else(|| error(SqlState::INVALID_CURSOR_NAME, "does not exist"))?;
        if portal.held {
            return Err(wrong("is held from a previous transaction"));
        }
        let (Some(origin), State::Open(opened)) = (&portal.origin, &portal.state) else { return Err(not_simple()) };
        let n = match origin.tables.iter().position(|id| *id == table.id) {
            Some(n) if origin.tables[n + 1..].contains(&table.id) => {
                return Err(of_table("has multiple FOR UPDATE/SHARE references to"));
            }
            Some(n) => n,
            None if origin.locked => return Err(of_table("does not have a FOR UPDATE/SHARE reference to")),
            None => return Err(not_simple()),
        };
        let seen = opened.scan.lock().await.row_place(n).ok_or_else(|| wrong("is not positioned on a row"))?;
        let (Some(then), Some(now)) = (origin.snapshot.tables.get(&table.id), ctx.snapshot.tables.get(&table.id))
        else {
            return Err(not_simple());
        };
        let row = (table.id, seen);
        let place = match origin.replaced.iter().rfind(|r| r.row == row) {
            Some(replaced) => Some(Place::of_own(now, replaced.by)),
            None => {
                let named = Place::named(then, seen).map_err(sightline_context::error::from_datafusion)?;
                let moved = ctx.database.engine.find_again(&origin.snapshot, &ctx.snapshot, table.id, &named).await?;
                Place::of(now, &moved.unwrap_or(named))
            }
        };
        Ok(Current { place, replaced: Replaced { row, by: now.next_row() - now.first_own_row(), savepoints } })
    }

    /// After an UPDATE of that row: from now on the cursor means the new one.
    pub(crate) fn follow_row(&mut self, cursor: &str, current: Current) {
        if let Some(origin) = self.portals.get_mut(cursor).and_then(|portal| portal.origin.as_mut()) {
            origin.replaced.push(current.replaced);
        }
    }
}
