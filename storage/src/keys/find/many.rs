//! Reads a few thousand scattered rows of a large table without scanning it.

use arrow::array::{Array, ArrayRef, RecordBatch};
use arrow::compute::concat;
use roaring::RoaringBitmap;

use super::{Finder, KeySearch};
use crate::catalog::ColumnDef;
use crate::error::{Error, Result};
use crate::keys::kept::{Thing, What};
use crate::snapshot::TableSnapshot;
use crate::table::stored::column_of;
use crate::table::{Deletes, Deletion, compacted};

/// The rows that a lookup has found.
#[derive(Debug)]
pub struct Matches {
    /// The requested columns. Absent if no row was found or no column was requested.
    pub rows: Option<RecordBatch>,
    pub places: Deletes,
}

/// Pieces of columns, to be concatenated.
struct Pieces(Vec<Vec<ArrayRef>>);

impl Pieces {
    fn new(columns: &[ColumnDef]) -> Pieces {
        Pieces(vec![Vec::new(); columns.len()])
    }

    fn push(&mut self, rows: impl IntoIterator<Item = ArrayRef>) {
        self.0.iter_mut().zip(rows).for_each(|(pieces, piece)| pieces.push(piece));
    }

    fn finish(self, columns: &[ColumnDef]) -> Result<Option<RecordBatch>> {
        if self.0.first().is_none_or(Vec::is_empty) {
            return Ok(None);
        }
        let mut named = Vec::with_capacity(columns.len());
        for (column, pieces) in columns.iter().zip(&self.0) {
            let pieces = pieces.iter().map(AsRef::as_ref).collect::<Vec<&dyn Array>>();
            named.push((&column.name, concat(&pieces)?));
        }
        compacted(RecordBatch::try_from_iter(named)?).map(Some)
    }
}

impl Finder {
    /// See [`Engine::read_rows`](crate::engine::Engine::read_rows).
    pub(crate) async fn read_rows(
        &self,
        table: &TableSnapshot,
        rows: &Deletes,
        columns: &[ColumnDef],
    ) -> Result<Option<RecordBatch>> {
        let mut pieces = Pieces::new(columns);
        for stored in rows.hot.iter().filter_map(|number| table.rows.find_row(number)) {
            pieces.push(columns.iter().map(|column| column_of(column, &stored)).collect::<Result<Vec<_>>>()?);
        }
        for (path, positions) in &rows.parts {
            let Some(part) = table.parts.find(path) else { continue };
            for position in positions {
                pieces.push(self.values(part, columns, position).await?);
            }
        }
        pieces.finish(columns)
    }

    /// See [`Engine::find_rows_by_keys`](crate::engine::Engine::find_rows_by_keys).
    pub(crate) async fn find_rows(
        &self,
        table: &TableSnapshot,
        search: &KeySearch,
        keys: &[ArrayRef],
        columns: &[ColumnDef],
    ) -> Result<Matches> {
        let hashes = search.hashes(keys)?;
        let is_key = |found: &[ArrayRef], row: usize| found.iter().zip(keys).all(|(a, key)| **a == *key.slice(row, 1));
        let (mut pieces, mut places) = (Pieces::new(columns), Deletes::default());
        table.rows.visit_candidates(search, &self.keeper.memory, &hashes, |row, number, stored| {
            if is_key(&search.keys_of(stored)?, row) && places.hot.insert(number) {
                pieces.push(columns.iter().map(|column| column_of(column, stored)).collect::<Result<Vec<_>>>()?);
            }
            Ok(())
        })?;
        for part in search.list_parts(table, keys, &hashes) {
            tokio::task::coop::consume_budget().await;
            if search.within(&part.meta, keys, &hashes)?.is_empty() {
                continue;
            }
            let index = match part.kept().get(What::Keys(search.index)) {
                Some(index) => index,
                None => Box::pin(self.make_table(part, search)).await?,
            };
            let Thing::Keys(index) = index else { return Err(Error::internal("a table of keys has the wrong type")) };
            let mut found = RoaringBitmap::new();
            for (row, hash) in hashes.iter().enumerate() {
                let Some(hash) = hash else { continue };
                for position in index.positions(*hash) {
                    let is_live = part.deletion.as_ref().is_none_or(|deletion| !deletion.contains(position));
                    if is_live
                        && is_key(&self.values(part, &search.columns, position).await?, row)
                        && found.insert(position)
                    {
                        pieces.push(self.values(part, columns, position).await?);
                    }
                }
            }
            if !found.is_empty() {
                places.parts.insert(part.meta.path.clone(), found);
            }
        }
        Ok(Matches { rows: pieces.finish(columns)?, places })
    }
}

/// Returns some columns of all rows, if the column cache has them for every part that has rows.
///
/// Rows of parts are read one at a time, so this is for a snapshot in which few rows are left.
///
/// # Errors
/// XX000 if a column is not one of the table's.
pub fn read_cached_rows(table: &TableSnapshot, columns: &[ColumnDef]) -> Result<Option<Vec<RecordBatch>>> {
    let mut pieces = Pieces::new(columns);
    for part in table.parts.iter() {
        let mut live = RoaringBitmap::new();
        live.insert_range(0..u32::try_from(part.meta.rows).unwrap_or(u32::MAX));
        live -= part.deletion.as_ref().map(Deletion::positions).unwrap_or_default();
        for position in live {
            let read = |column| part.columns.value(column, &part.meta.row_groups, position.into());
            let Some(row) = columns.iter().map(read).collect::<Option<Vec<_>>>() else { return Ok(None) };
            pieces.push(row);
        }
    }
    let position = |column: &ColumnDef| table.def.columns.iter().position(|other| other.id == column.id);
    let positions = columns.iter().map(position).collect::<Option<Vec<_>>>();
    let positions = positions.ok_or_else(|| Error::internal("a column is not in its table"))?;
    let mut batches = Vec::from_iter(pieces.finish(columns)?);
    for chunk in table.hot()?.iter() {
        batches.push(chunk.project(&positions)?);
    }
    Ok(Some(batches))
}
