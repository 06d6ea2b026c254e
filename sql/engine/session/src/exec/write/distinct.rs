//! Whether a key comes twice in a load that goes to parts. Its rows are not at hand in the end, and a query that groups them by
//! their keys takes longer than to sort the hashes of these: 8 bytes for each row, as long as there is memory for them.

use arrow::array::RecordBatch;
use datafusion::execution::memory_pool::MemoryReservation;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_storage::keys::KeyHasher;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{IndexId, TenantId};
use tokio::task::JoinHandle;

use super::reserve;

/// The hashes of the keys of a load.
pub(super) struct Distinct {
    indexes: Vec<Hashes>,
    reservation: MemoryReservation,
}

struct Hashes {
    index: IndexId,
    hasher: KeyHasher,
    /// Of the key's columns among those of the table.
    positions: Vec<usize>,
    all: Vec<u64>,
}

impl Distinct {
    /// For those of the indexes whose keys have hashes.
    pub(super) fn new(
        tenant: TenantId,
        table: &TableDef,
        indexes: impl Fn(&IndexDef) -> bool,
        reservation: MemoryReservation,
    ) -> Distinct {
        let wanted = table.unique_indexes().filter(|index| index.predicate.is_none() && indexes(index));
        let hashes = wanted.filter_map(|index| {
            let position = |id| table.columns.iter().position(|c| c.id == id);
            let positions = index.key_columns()?.into_iter().map(position).collect::<Option<_>>()?;
            let hasher = KeyHasher::new(tenant, table, index)?;
            Some(Hashes { index: index.id, hasher, positions, all: Vec::new() })
        });
        Distinct { indexes: hashes.collect(), reservation }
    }

    /// Takes rows in the columns of the table.
    ///
    /// # Errors
    /// XX000 for other rows.
    pub(super) fn add(&mut self, rows: &RecordBatch) -> Result<()> {
        for hashes in &mut self.indexes {
            let keys = hashes.positions.iter().map(|at| rows.column(*at).clone()).collect::<Vec<_>>();
            let before = hashes.all.capacity();
            hashes.all.extend(hashes.hasher.hashes(&keys)?.into_iter().flatten());
            let grown = (hashes.all.capacity() - before) * size_of::<u64>();
            if reserve(&self.reservation, grown as u64).is_err() {
                // A query finds out as well, and it may spill.
                self.indexes.clear();
                self.reservation.free();
                break;
            }
        }
        Ok(())
    }

    /// Finds out in the background which of the indexes have no key twice.
    pub(super) fn look(self) -> Look {
        let Distinct { indexes, reservation } = self;
        if indexes.is_empty() {
            return Look(None);
        }
        Look(Some(tokio::task::spawn_blocking(move || {
            let _held = reservation;
            let distinct = indexes.into_iter().filter_map(|mut hashes| {
                hashes.all.sort_unstable();
                hashes.all.windows(2).all(|pair| pair[0] != pair[1]).then_some(hashes.index)
            });
            distinct.collect()
        })))
    }
}

/// What is being found out.
pub(super) struct Look(Option<JoinHandle<Vec<IndexId>>>);

impl Look {
    /// The indexes that have no key twice, for certain.
    ///
    /// # Errors
    /// XX000 if the thread failed.
    pub(super) async fn end(self) -> Result<Vec<IndexId>> {
        match self.0 {
            Some(work) => work.await.map_err(|e| Error::internal("a look at keys failed").source(e)),
            None => Ok(Vec::new()),
        }
    }
}
