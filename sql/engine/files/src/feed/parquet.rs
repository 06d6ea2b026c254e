//! Reads the rows of a Parquet file as text, from any row on. A bad value affects no other row.

use arrow::array::{Array, ArrayRef, UInt32Array};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ParquetRecordBatchReader, ParquetRecordBatchReaderBuilder};
use parquet::errors::ParquetError;
use sightline_types::codec::{Cells, Format, Style};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::WantedColumns;
use crate::Root;
use crate::bucket::{ColumnChunks, Faults};
use crate::parquet::{broken, decode, detect, load_metadata, stores_infinities};

/// Small, so that rows with large values do not make a large batch.
const BATCH_ROWS: usize = 1024;

/// Receives the values of a row, and the error of the first one that is invalid and therefore NULL.
type Visitor<'a> = &'a mut dyn FnMut(&[Option<&str>], Option<Error>);

/// One open file.
pub struct ParquetReader {
    path: String,
    batches: ParquetRecordBatchReader,
    faults: Faults,
    /// For each wanted column, its position in a batch and its type in the file.
    columns: Vec<Option<(usize, SqlType)>>,
    has_infinities: bool,
    style: Style,
}

impl ParquetReader {
    /// Opens a file after its first `skipped` rows.
    ///
    /// # Errors
    /// 22P04 for a damaged file, 42703 if it lacks a column, 0A000 for a column that cannot be read.
    pub fn open(root: &Root, path: &str, wanted: &WantedColumns, skipped: usize) -> Result<ParquetReader> {
        let (stored, _) = detect(root.open(path)?, path, &mut Vec::new())?;
        let names: Vec<&str> = stored.iter().map(|column| column.name.as_str()).collect();
        let fields = wanted.find_fields(&names, path)?;
        let mut roots: Vec<usize> = fields.iter().flatten().copied().collect();
        roots.sort_unstable();
        roots.dedup();
        if let Some(refused) = roots.iter().find_map(|field| stored[*field].refused.as_ref()) {
            return Err(Error::unsupported(format!("{refused}, which is not supported")));
        }
        let file = root.open(path)?;
        let faults = file.faults();
        let report = |error: ParquetError| faults.or(broken(path, &error));
        let (_, metadata) = load_metadata(&file).map_err(report)?;
        if metadata.schema().fields().len() != stored.len() {
            return Err(report(ParquetError::General("its columns changed while it was read".into())));
        }
        let has_infinities = stores_infinities(&metadata);
        let mask = ProjectionMask::roots(metadata.parquet_schema(), roots.iter().copied());
        let chunks = ColumnChunks::new(file, metadata.metadata().row_groups(), &mask);
        let builder = ParquetRecordBatchReaderBuilder::new_with_metadata(chunks, metadata);
        let builder = builder.with_projection(mask).with_batch_size(BATCH_ROWS).with_offset(skipped);
        let batches = builder.build().map_err(report)?;
        let locate = |field: usize| (roots.partition_point(|root| *root < field), stored[field].ty.clone());
        let columns = fields.iter().map(|field| field.map(locate)).collect();
        let style = Style::new(&Format::default());
        Ok(ParquetReader { path: path.to_string(), batches, faults, columns, has_infinities, style })
    }

    /// Visits the next rows. Returns false at the end of the file.
    pub fn read_rows(&mut self, visit: Visitor<'_>) -> Result<bool> {
        let Some(batch) = self.batches.next() else { return Ok(false) };
        let batch = batch.map_err(|e| self.faults.or(broken(&self.path, &ParquetError::ArrowError(e.to_string()))))?;
        let mut errors: Vec<Option<Error>> = (0..batch.num_rows()).map(|_| None).collect();
        let mut columns = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            columns.push(match column {
                Some((index, ty)) => self.write_column(batch.column(*index), ty, &mut errors)?,
                None => vec![None; batch.num_rows()],
            });
        }
        let mut values = Vec::with_capacity(columns.len());
        for (row, error) in errors.into_iter().enumerate() {
            values.clear();
            values.extend(columns.iter().map(|column| column[row].as_deref()));
            visit(&values, error);
        }
        Ok(true)
    }

    fn write_column(
        &self,
        array: &ArrayRef,
        ty: &SqlType,
        errors: &mut [Option<Error>],
    ) -> Result<Vec<Option<String>>> {
        if let Ok(texts) = self.write_values(array, ty) {
            return Ok(texts);
        }
        let mut texts = Vec::with_capacity(array.len());
        for (row, error) in (0..).zip(errors) {
            // A slice would share the bytes of the invalid value.
            let single = arrow::compute::take(array, &UInt32Array::from_value(row, 1), None)?;
            match self.write_values(&single, ty) {
                Ok(mut text) => texts.append(&mut text),
                Err(found) => {
                    error.get_or_insert(found);
                    texts.push(None);
                }
            }
        }
        Ok(texts)
    }

    fn write_values(&self, array: &ArrayRef, ty: &SqlType) -> Result<Vec<Option<String>>> {
        if array.logical_null_count() == array.len() {
            return Ok(vec![None; array.len()]);
        }
        let cells = Cells::new(&decode(array, ty, self.has_infinities, &self.style)?, ty)?;
        let mut text = Vec::new();
        let write = |row| {
            (!cells.is_null(row)).then(|| {
                text.clear();
                cells.write_text(row, &self.style, &mut text);
                String::from_utf8_lossy(&text).into_owned()
            })
        };
        Ok((0..array.len()).map(write).collect())
    }
}
