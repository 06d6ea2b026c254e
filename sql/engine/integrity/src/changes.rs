//! Which keys a statement adds and removes. Operations cannot tell, since they do not say which row replaces which.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, make_comparator};
use arrow::compute::{SortOptions, cast, filter};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};

use crate::constraint::{Constraint, Constraints};
use crate::keys::Keys;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// Rows of the constraint's table have these keys now.
    Added,
    /// The referenced rows with these keys were deleted.
    Deleted,
    /// Referenced rows got other keys. The columns of the new ones follow those of the old.
    Updated,
}

#[derive(Clone, Debug)]
pub struct KeyChange {
    pub constraint: Arc<Constraint>,
    pub event: Event,
    pub keys: Keys,
}

/// What a statement has done to the keys of its table.
#[derive(Debug, Default)]
pub struct KeyChanges {
    /// The table that stores the rows. New rows of any other table are all checked.
    pub root: Option<TableId>,
    pub changes: Vec<KeyChange>,
}

/// Collects [`KeyChanges`] from the old and new rows of a statement.
pub struct KeyTracker {
    ctx: Arc<QueryContext>,
    root: TableId,
    /// The positions of the columns whose old values it needs.
    positions: Vec<usize>,
    /// Each with the places of its columns in `positions`.
    changes: Vec<(KeyChange, Vec<usize>)>,
}

impl KeyTracker {
    /// For a statement that may insert, update and delete.
    pub fn new(ctx: &Arc<QueryContext>, table: &TableDef) -> KeyTracker {
        KeyTracker::select(ctx, table, &|_, _| true)
    }

    pub fn for_delete(ctx: &Arc<QueryContext>, table: &TableDef) -> KeyTracker {
        KeyTracker::select(ctx, table, &|event, _| event == Event::Deleted)
    }

    pub fn for_update(ctx: &Arc<QueryContext>, table: &TableDef, assigned: &[ColumnId]) -> KeyTracker {
        let may_change = |column: &ColumnDef| assigned.contains(&column.id) || column.generated.is_some();
        KeyTracker::select(ctx, table, &|event, column| event != Event::Deleted && may_change(column))
    }

    fn select(ctx: &Arc<QueryContext>, table: &TableDef, wanted: &dyn Fn(Event, &ColumnDef) -> bool) -> KeyTracker {
        let (constraints, root) = (Constraints::load(&ctx.snapshot), ctx.snapshot.catalog.find_root(table.id));
        let mut tracker = KeyTracker { ctx: ctx.clone(), root, positions: Vec::new(), changes: Vec::new() };
        let own = constraints.list_own(root).iter().map(|constraint| (constraint, Event::Added));
        let referencing = constraints.list_referencing(root);
        let updated = referencing.iter().filter(|key| !key.repeats_cascade).map(|key| (key, Event::Updated));
        let others = referencing.iter().map(|key| (key, Event::Deleted)).chain(updated);
        for (constraint, event) in others.chain(own) {
            let reference = constraint.reference.as_ref().filter(|_| event != Event::Added);
            let positions = locate_columns(table, reference.map_or(&constraint.columns, |r| &r.columns));
            if may_enter(constraint, event) || positions.iter().any(|at| wanted(event, &table.columns[*at])) {
                let slots = positions.into_iter().map(|at| tracker.add_position(at)).collect();
                let change = KeyChange { constraint: constraint.clone(), event, keys: Keys::default() };
                tracker.changes.push((change, slots));
            }
        }
        tracker
    }

    fn add_position(&mut self, position: usize) -> usize {
        self.positions.iter().position(|at| *at == position).unwrap_or_else(|| {
            self.positions.push(position);
            self.positions.len() - 1
        })
    }

    /// How many old values it needs of a row.
    pub fn width(&self) -> usize {
        self.positions.len()
    }

    /// Picks those from one item for each column of the table.
    pub fn pick<T: Clone>(&self, columns: &[T]) -> Vec<T> {
        pick(columns, &self.positions)
    }

    pub fn note_inserted(&mut self, rows: &RecordBatch) -> Result<()> {
        self.note(Event::Added, &self.pick(rows.columns()))
    }

    pub fn note_deleted(&mut self, old: &[ArrayRef]) -> Result<()> {
        self.note(Event::Deleted, old)
    }

    fn note(&mut self, event: Event, values: &[ArrayRef]) -> Result<()> {
        let mut changes = self.changes.iter_mut().filter(|(change, _)| change.event == event);
        changes.try_for_each(|(change, slots)| change.keys.push(&self.ctx, pick(values, slots)))
    }

    pub fn note_replaced(&mut self, old: &[ArrayRef], rows: &RecordBatch) -> Result<()> {
        let new = self.pick(rows.columns());
        for (change, slots) in self.changes.iter_mut().filter(|(change, _)| change.event != Event::Deleted) {
            let (old, new) = (pick(old, slots), pick(&new, slots));
            let mut differs = vec![may_enter(&change.constraint, change.event); rows.num_rows()];
            for (old, new) in old.iter().zip(&new) {
                let compare = make_comparator(&cast(old, new.data_type())?, new, SortOptions::default())?;
                differs.iter_mut().enumerate().for_each(|(row, differs)| *differs |= compare(row, row).is_ne());
            }
            let columns = if change.event == Event::Added { new } else { [old, new].concat() };
            let differs = BooleanArray::from(differs);
            let changed = columns.iter().map(|column| filter(column, &differs));
            change.keys.push(&self.ctx, changed.collect::<Result<_, _>>()?)?;
        }
        Ok(())
    }

    pub fn finish(self) -> KeyChanges {
        let changes = self.changes.into_iter().map(|(change, _)| change).filter(|change| change.keys.count() > 0);
        KeyChanges { root: Some(self.root), changes: changes.collect() }
    }
}

/// Whether a row can come under the constraint with an unchanged key, by moving to its partition.
fn may_enter(constraint: &Constraint, event: Event) -> bool {
    event == Event::Added && constraint.root != constraint.table.id
}

/// The positions of columns in another table of the same partition tree.
pub(crate) fn locate_columns(table: &TableDef, columns: &[ColumnDef]) -> Vec<usize> {
    columns.iter().filter_map(|wanted| table.columns.iter().position(|column| column.name == wanted.name)).collect()
}

pub(crate) fn pick<T: Clone>(items: &[T], positions: &[usize]) -> Vec<T> {
    positions.iter().map(|at| items[*at].clone()).collect()
}
