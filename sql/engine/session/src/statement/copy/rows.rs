//! Takes the rows of COPY's decoder to a writer, and finds those that are wrong.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::query::QueryContext;
use sightline_types::codec::Style;
use sightline_types::codec::copy::{CopyDecoder, CopyOptions};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};

use crate::exec::write::{ShareWriter, TableWriter};

/// Rows that go to the writer together.
pub(super) const BATCH_ROWS: usize = 8192;
/// Rows that are tried together once one of many was wrong.
const APART_ROWS: usize = 256;

pub(super) trait RowWriter: Send {
    fn write_rows(&mut self, batch: RecordBatch) -> impl Future<Output = Result<()>> + Send;

    fn find_wrong_row(&mut self, batch: &RecordBatch) -> Option<(usize, Error)>;
}

impl RowWriter for TableWriter {
    fn write_rows(&mut self, batch: RecordBatch) -> impl Future<Output = Result<()>> + Send {
        self.write(batch)
    }

    fn find_wrong_row(&mut self, batch: &RecordBatch) -> Option<(usize, Error)> {
        self.first_wrong(batch)
    }
}

impl RowWriter for ShareWriter {
    fn write_rows(&mut self, batch: RecordBatch) -> impl Future<Output = Result<()>> + Send {
        self.write_typed(vec![batch])
    }

    fn find_wrong_row(&mut self, batch: &RecordBatch) -> Option<(usize, Error)> {
        self.first_wrong(batch)
    }
}

/// A decoder that stops at the first wrong line.
pub(super) fn build_decoder(
    ctx: &QueryContext,
    columns: &Arc<[Column]>,
    options: &CopyOptions,
    table: &str,
) -> CopyDecoder {
    let style = Style { now_us: Some(ctx.now_us), ..ctx.settings.style().clone() };
    CopyDecoder::new(columns.clone(), options, table).with_style(style).with_line_max(ctx.memory.line_max())
}

/// Writes the decoder's last batch, and returns how many rows were right. With `skips_wrong` the decoder gets the others.
pub(super) async fn put_rows(
    writer: &mut impl RowWriter,
    decoder: &mut CopyDecoder,
    batch: RecordBatch,
    skips_wrong: bool,
) -> Result<u64> {
    match writer.write_rows(batch.clone()).await {
        Ok(()) => Ok(batch.num_rows() as u64),
        Err(error) if !is_of_rows(&error) => Err(error),
        Err(_) if skips_wrong => put_apart(writer, decoder, &batch).await,
        Err(error) => Err(writer.find_wrong_row(&batch).map_or(error, |(row, wrong)| decoder.located(wrong, row))),
    }
}

async fn put_apart(writer: &mut impl RowWriter, decoder: &mut CopyDecoder, batch: &RecordBatch) -> Result<u64> {
    let (mut from, mut right) = (0, batch.num_rows() as u64);
    while from < batch.num_rows() {
        let slice = batch.slice(from, APART_ROWS.min(batch.num_rows() - from));
        match writer.write_rows(slice.clone()).await {
            Ok(()) => from += slice.num_rows(),
            Err(error) if is_of_rows(&error) => {
                let Some((row, wrong)) = writer.find_wrong_row(&slice) else { return Err(error) };
                writer.write_rows(slice.slice(0, row)).await?;
                decoder.reject(from + row, &wrong);
                (from, right) = (from + row + 1, right - 1);
                // A cancel must not wait for thousands of wrong rows.
                tokio::task::consume_budget().await;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(right)
}

/// Whether an error is about rows, and others may be right.
pub(super) fn is_of_rows(error: &Error) -> bool {
    matches!(&error.code().as_str()[..2], "22" | "23")
}
