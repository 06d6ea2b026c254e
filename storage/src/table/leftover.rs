//! What is left of a part for a compaction: the rows that are there, and apart from them those that were deleted so lately
//! that they can still be asked for. Both as they are written again: in the stored columns of the table, with `_row`.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, BooleanBufferBuilder, RecordBatch, UInt64Array};
use arrow::compute::filter_record_batch;
use arrow::datatypes::{DataType, Field, Schema};
use futures::TryStreamExt;
use futures::stream::BoxStream;
use roaring::RoaringBitmap;

use super::read::batches;
use super::store::PartStore;
use super::stored::{Alignment, ROW_COLUMN};
use crate::catalog::TableDef;
use crate::error::Result;
use crate::parts::Part;

/// A part that is read for the last time.
pub(crate) struct Leftover {
    part: Arc<Part>,
    /// Positions of deleted rows that are to be kept.
    lately: RoaringBitmap,
    def: Arc<TableDef>,
    batches: BoxStream<'static, Result<RecordBatch>>,
    alignment: Option<Alignment>,
    /// The position of the next row.
    position: u32,
}

impl Leftover {
    /// Opens the part. `lately` are the positions of deleted rows that are to be kept.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if the file is damaged.
    pub(crate) async fn open(
        store: &PartStore,
        part: Arc<Part>,
        lately: RoaringBitmap,
        def: Arc<TableDef>,
    ) -> Result<Leftover> {
        let batches = batches(store, &part.meta, None).await?;
        Ok(Leftover { part, lately, def, batches, alignment: None, position: 0 })
    }

    /// The next rows that are there; none at the end. Deleted ones that are to be kept go to `dead`.
    ///
    /// # Errors
    /// As for [`open`](Leftover::open).
    pub(crate) async fn next(&mut self, dead: &mut Vec<RecordBatch>) -> Result<Option<RecordBatch>> {
        while let Some(batch) = self.batches.try_next().await? {
            // Decoding has taken a while; see `Pace::spend`.
            std::thread::yield_now();
            let from = self.position;
            self.position += u32::try_from(batch.num_rows()).unwrap_or(u32::MAX);
            let batch = self.numbered(batch, from)?;
            let batch = match &self.alignment {
                Some(alignment) => alignment.apply(&batch)?,
                None => self.alignment.insert(Alignment::to_stored(&self.def, batch.schema_ref())?).apply(&batch)?,
            };
            let Some(deletion) = &self.part.deletion else { return Ok(Some(batch)) };
            let kept = picked(&batch, from, |position| self.lately.contains(position))?;
            dead.extend(Some(kept).filter(|rows| rows.num_rows() > 0));
            let live = picked(&batch, from, |position| !deletion.contains(position))?;
            if live.num_rows() > 0 {
                return Ok(Some(live));
            }
        }
        Ok(None)
    }

    /// With `_row`, which a bulk load has not stored.
    fn numbered(&self, batch: RecordBatch, from: u32) -> Result<RecordBatch> {
        let Some(base) = self.part.meta.row_base else { return Ok(batch) };
        let first = base + u64::from(from);
        let numbers: ArrayRef = Arc::new(UInt64Array::from_iter_values(first..first + batch.num_rows() as u64));
        let field = Arc::new(Field::new(ROW_COLUMN, DataType::UInt64, false));
        let fields = batch.schema_ref().fields().iter().cloned().chain([field]).collect::<Vec<_>>();
        let columns = batch.columns().iter().cloned().chain([numbers]).collect();
        Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?)
    }
}

/// The rows whose positions are wanted; `from` is that of the first one.
fn picked(batch: &RecordBatch, from: u32, wanted: impl Fn(u32) -> bool) -> Result<RecordBatch> {
    let mut mask = BooleanBufferBuilder::new(batch.num_rows());
    (from..).take(batch.num_rows()).for_each(|position| mask.append(wanted(position)));
    Ok(filter_record_batch(batch, &BooleanArray::new(mask.finish(), None))?)
}
