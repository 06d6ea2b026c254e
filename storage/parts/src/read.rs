//! Reads parts without a query: the numbers of their rows, and whole parts for maintenance.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::UInt64Type;
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt, TryStreamExt};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::arrow::async_reader::{AsyncFileReader, ParquetRecordBatchStream, ParquetRecordBatchStreamBuilder};
use parquet::errors::ParquetError;
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader};
use roaring::RoaringBitmap;
use sightline_catalog::format::damaged;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result};

use crate::PartMeta;
use crate::cluster::fetching::parse_fetch_error;
use crate::integrity::{PartAccess, Purpose};
use crate::shredding::Projection;
use crate::store::PartStore;
use crate::stored::ROW_COLUMN;

/// Rows of a batch.
const BATCH_ROWS: usize = 8192;

/// `_row` of each row in the order of the file, deleted ones included.
///
/// # Errors
/// 58030 from the store; XX001 if the file is damaged.
#[boxed]
pub async fn row_numbers(store: &PartStore, part: &PartMeta) -> Result<Vec<u64>> {
    if let Some(base) = part.row_base {
        return Ok((base..base + part.rows).collect());
    }
    let mut numbers = Vec::with_capacity(usize::try_from(part.rows).unwrap_or_default());
    stored_numbers(store, part, |some| numbers.extend_from_slice(some)).await?;
    Ok(numbers)
}

/// Positions of the rows of a part whose `_row` is `first` or comes after it.
///
/// # Errors
/// As for [`row_numbers`].
#[boxed]
pub async fn rows_from(store: &PartStore, part: &PartMeta, first: u64) -> Result<RoaringBitmap> {
    let mut found = RoaringBitmap::new();
    if let Some(base) = part.row_base {
        let position = |n: u64| u32::try_from(n).unwrap_or(u32::MAX);
        found.insert_range(position(first.saturating_sub(base))..position(part.rows));
        return Ok(found);
    }
    let mut position = 0_u32;
    let look = |some: &[u64]| {
        for number in some {
            if *number >= first {
                found.insert(position);
            }
            position += 1;
        }
    };
    stored_numbers(store, part, look).await?;
    Ok(found)
}

/// Hands out the stored `_row` of each row, a batch at a time.
async fn stored_numbers(store: &PartStore, part: &PartMeta, mut each: impl FnMut(&[u64]) + Send) -> Result<()> {
    let mut rows = 0;
    let mut batches = batches(store, part, Some(ROW_COLUMN)).await?;
    while let Some(batch) = batches.try_next().await? {
        let column = batch.columns().first().and_then(|c| c.as_primitive_opt::<UInt64Type>());
        let column = column.ok_or_else(|| damaged(&format!("part {}", part.path)))?;
        each(column.values());
        rows += batch.num_rows() as u64;
    }
    if rows == part.rows { Ok(()) } else { Err(damaged(&format!("part {}", part.path))) }
}

/// The rows of a part in the order of the file, deleted ones included, as they are stored: all columns or one.
///
/// # Errors
/// As for [`row_numbers`].
#[boxed]
pub async fn batches(
    store: &PartStore,
    part: &PartMeta,
    column: Option<&str>,
) -> Result<BoxStream<'static, Result<RecordBatch>>> {
    let path = Arc::new(part.path.clone());
    let footer = read_footer(store, part).await?;
    column.map(|name| locate_column(part, &footer, name)).transpose()?;
    let projection = Projection::new(footer.schema(), |name| column.is_none_or(|wanted| wanted == name))?;
    let stream = open_roots(store, part, &footer, projection.roots(), BATCH_ROWS)?;
    Ok(stream.map(move |batch| projection.apply(batch.map_err(|e| wrong(&path, e))?)).boxed())
}

/// The footer of a part, without the page index.
///
/// # Errors
/// As for [`row_numbers`].
#[boxed]
pub async fn read_footer(store: &PartStore, part: &PartMeta) -> Result<ArrowReaderMetadata> {
    let footer = ArrowReaderMetadata::load_async(&mut Reader::new(store, part), ArrowReaderOptions::new()).await;
    footer.map_err(|e| wrong(&part.path, e))
}

/// The position of a stored column in the file.
///
/// # Errors
/// XX001 if the part lacks it.
pub fn locate_column(part: &PartMeta, footer: &ArrowReaderMetadata, column: &str) -> Result<usize> {
    footer.schema().index_of(column).map_err(|_| damaged(&format!("part {}", part.path)))
}

/// A reader of the file's columns at these positions, for callers that decode row groups themselves; batches have `rows` rows.
///
/// # Errors
/// XX001 if the footer is damaged.
pub fn open_roots(
    store: &PartStore,
    part: &PartMeta,
    footer: &ArrowReaderMetadata,
    roots: &[usize],
    rows: usize,
) -> Result<ParquetRecordBatchStream<Reader>> {
    ParquetRecordBatchStreamBuilder::new_with_metadata(Reader::new(store, part), footer.clone())
        .with_projection(ProjectionMask::roots(footer.parquet_schema(), roots.iter().copied()))
        .with_batch_size(rows)
        .build()
        .map_err(|e| wrong(&part.path, e))
}

pub fn wrong(path: &str, e: ParquetError) -> Error {
    let error = parse_fetch_error(&e.to_string()).unwrap_or_else(|| Error::from(e));
    error.detail(format!("It came while part {path} was read."))
}

/// One part in the store.
pub struct Reader {
    store: PartStore,
    part: PartAccess,
}

impl Reader {
    pub(super) fn new(store: &PartStore, part: &PartMeta) -> Reader {
        Reader { store: store.clone(), part: part.into() }
    }
}

impl AsyncFileReader for Reader {
    fn get_bytes(&mut self, range: Range<u64>) -> BoxFuture<'_, parquet::errors::Result<Bytes>> {
        async move { Ok(self.store.read_range(&self.part, range, Purpose::Read).await?) }.boxed()
    }

    fn get_byte_ranges(&mut self, ranges: Vec<Range<u64>>) -> BoxFuture<'_, parquet::errors::Result<Vec<Bytes>>> {
        async move { Ok(self.store.read_ranges(&self.part, &ranges, Purpose::Read).await?) }.boxed()
    }

    fn get_metadata<'a>(
        &'a mut self,
        options: Option<&'a ArrowReaderOptions>,
    ) -> BoxFuture<'a, parquet::errors::Result<Arc<ParquetMetaData>>> {
        async move {
            let size = self.part.size;
            let reader = ParquetMetaDataReader::new().with_arrow_reader_options(options);
            Ok(Arc::new(reader.load_and_finish(self, size).await?))
        }
        .boxed()
    }
}
