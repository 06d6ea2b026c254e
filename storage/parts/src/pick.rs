//! Reads some rows of some columns of a part, by the page index: what is not asked for is not decoded.

use std::ops::Range;

use arrow::array::RecordBatch;
use futures::{Stream, StreamExt};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions, RowSelection, RowSelector};
use parquet::arrow::async_reader::ParquetRecordBatchStreamBuilder;
use parquet::file::metadata::PageIndexPolicy;
use sightline_macros::boxed;
use sightline_types::error::Result;

use crate::PartMeta;
use crate::read::{Reader, wrong};
use crate::shredding::Projection;
use crate::store::PartStore;

/// What has to be known of a part to read it.
///
/// # Errors
/// 58030 from the store; XX001 if the file is damaged.
#[boxed]
pub async fn footer(store: &PartStore, part: &PartMeta) -> Result<ArrowReaderMetadata> {
    let options = ArrowReaderOptions::new().with_page_index_policy(PageIndexPolicy::Optional);
    let footer = ArrowReaderMetadata::load_async(&mut Reader::new(store, part), options).await;
    footer.map_err(|e| wrong(&part.path, e))
}

/// Rows by their positions in the file, deleted ones included, as they are stored. Columns that the part does not have are
/// left out.
///
/// # Errors
/// As for [`footer`].
pub fn rows(
    store: &PartStore,
    part: &PartMeta,
    footer: &ArrowReaderMetadata,
    columns: &[&str],
    rows: Range<u64>,
    batch_rows: usize,
) -> Result<impl Stream<Item = Result<RecordBatch>> + Send + use<>> {
    let number = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
    let projection = Projection::new(footer.schema(), |name| columns.contains(&name))?;
    let selection = RowSelection::from(vec![
        RowSelector::skip(number(rows.start)),
        RowSelector::select(number(rows.end - rows.start)),
        RowSelector::skip(number(part.rows - rows.end)),
    ]);
    let path = part.path.clone();
    let stream = ParquetRecordBatchStreamBuilder::new_with_metadata(Reader::new(store, part), footer.clone())
        .with_projection(ProjectionMask::roots(footer.parquet_schema(), projection.roots().iter().copied()))
        .with_row_selection(selection)
        .with_batch_size(batch_rows)
        .build()
        .map_err(|e| wrong(&path, e))?;
    Ok(stream.map(move |batch| projection.apply(batch.map_err(|e| wrong(&path, e))?)))
}
