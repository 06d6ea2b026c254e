//! Decides which columns of a new part are shredded, and turns its rows into the columns of its file.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::{Field, Schema, SchemaRef};
use parquet::arrow::ArrowWriter;
use parquet::basic::Compression;
use parquet::file::properties::{WriterProperties, WriterPropertiesBuilder};
use sightline_catalog::{ColumnDef, TableDef};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::choice::{choose_paths, list_candidates};
use super::split::Splitter;
use super::{PATH_KEY, PATHS_MAX, PREFIX_KEY};
use crate::properties::{PathProfile, configure_documents, fits_dictionary};

/// About so many documents decide on the paths and their encodings.
const SAMPLE_ROWS: usize = 2048;
/// About what a column takes in the footer and the page index.
const COLUMN_BYTES: usize = 400;
/// Sizes that differ by less than one part in so many count as equal: a sample overrates what dictionaries take.
const TOLERANCE_FRACTION: usize = 32;
/// The most rows and bytes that are split at a time.
const STEP_ROWS: u64 = 1024;
const STEP_BYTES: u64 = 2 << 20;

/// Turns rows into the columns of one part's file.
pub(crate) struct Shredder {
    schema: SchemaRef,
    /// Each with the position of its column.
    layouts: Vec<(usize, Layout)>,
}

/// How the documents of one column are stored.
struct Layout {
    splitter: Splitter,
    /// Of the templates, and of each path.
    fields: Vec<Field>,
    profiles: Vec<PathProfile>,
}

/// A sample of one column, on which layouts are tried.
struct Trial<'a> {
    column: &'a ColumnDef,
    field: &'a Field,
    documents: ArrayRef,
    /// Of the part.
    rows: usize,
    compression: Compression,
}

impl Shredder {
    /// Leaves rows as they are.
    pub(crate) fn none(schema: &SchemaRef) -> Shredder {
        Shredder { schema: schema.clone(), layouts: Vec::new() }
    }

    /// For a part of so many rows with this schema and this sample.
    pub(crate) fn choose(
        def: &TableDef,
        schema: &SchemaRef,
        sample: &RecordBatch,
        rows: usize,
        compression: Compression,
    ) -> Result<Shredder> {
        let mut fields = schema.fields().iter().map(|field| Field::clone(field)).collect::<Vec<_>>();
        // An odd step meets both of two shapes that alternate.
        let spread = (0..sample.num_rows() as u32).step_by((sample.num_rows() / SAMPLE_ROWS) | 1);
        let (spread, mut layouts) = (UInt32Array::from_iter_values(spread), Vec::new());
        for column in list_candidates(def, rows as u64) {
            let position = schema.index_of(&column.stored_name)?;
            // Documents that repeat, such as the labels of metrics, are smallest in a dictionary of their own.
            if fits_dictionary(sample.column(position), rows)? {
                continue;
            }
            let documents = take(sample.column(position), &spread, None)?;
            let trial = Trial { column, field: schema.field(position), documents, rows, compression };
            if let Some(layout) = trial.choose_layout(PATHS_MAX - (fields.len() - schema.fields().len()))? {
                fields[position] = layout.fields[0].clone();
                fields.extend_from_slice(&layout.fields[1..]);
                layouts.push((position, layout));
            }
        }
        Ok(Shredder { schema: Arc::new(Schema::new(fields)), layouts })
    }

    /// Of the file.
    pub(crate) fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    pub(crate) fn is_shredded(&self, position: usize) -> bool {
        self.layouts.iter().any(|(shredded, _)| *shredded == position)
    }

    /// Adds the encodings of the templates and paths.
    pub(crate) fn configure(&self, properties: WriterPropertiesBuilder) -> WriterPropertiesBuilder {
        self.layouts
            .iter()
            .fold(properties, |all, (_, layout)| configure_documents(all, &layout.fields, &layout.profiles))
    }

    /// How many rows of this size [`split`](Shredder::split) should get at a time.
    pub(crate) fn count_step_rows(&self, row_bytes: u64) -> usize {
        if self.layouts.is_empty() { usize::MAX } else { (STEP_BYTES / row_bytes.max(1)).clamp(1, STEP_ROWS) as usize }
    }

    /// About what one step takes.
    pub(crate) fn memory_size(&self) -> u64 {
        let columns = self.layouts.iter().map(|(_, layout)| layout.fields.len() as u64).sum::<u64>();
        columns * STEP_ROWS * size_of::<u128>() as u64 + columns.min(1) * STEP_BYTES
    }

    pub(crate) fn split(&self, rows: &RecordBatch) -> Result<RecordBatch> {
        if self.layouts.is_empty() {
            return Ok(rows.clone());
        }
        let mut columns = rows.columns().to_vec();
        for (position, layout) in &self.layouts {
            let mut split = layout.splitter.split(rows.column(*position).as_string_view());
            columns.extend(split.drain(1..));
            columns[*position] = split.remove(0);
        }
        Ok(RecordBatch::try_new(self.schema(), columns)?)
    }
}

impl Trial<'_> {
    /// None if the documents are smaller when they stay whole. They are if their values resemble each other, as links that
    /// repeat a name do, or if hardly two have the same keys. Labels that most documents have may be worth a column even then.
    fn choose_layout(&self, paths_max: usize) -> Result<Option<Layout>> {
        let paths = choose_paths(self.documents.as_string_view(), self.rows, paths_max);
        if paths.is_empty() {
            return Ok(None);
        }
        let whole =
            self.measure(vec![self.field.clone()], vec![self.documents.clone()], WriterProperties::builder())?;
        let bytes_max = whole + whole / TOLERANCE_FRACTION;
        let (layout, bytes) = self.try_layout(&paths)?;
        if bytes <= bytes_max {
            return Ok(Some(layout));
        }
        let labels = paths.into_iter().zip(&layout.profiles).filter(|(_, profile)| profile.is_label());
        let labels = Vec::from_iter(labels.map(|(path, _)| path));
        let second = (!labels.is_empty()).then(|| self.try_layout(&labels)).transpose()?;
        Ok(second.filter(|(_, bytes)| *bytes <= bytes_max).map(|(layout, _)| layout))
    }

    /// The layout with these paths, and the size of the sample in it.
    fn try_layout(&self, paths: &[Vec<String>]) -> Result<(Layout, usize)> {
        // A stored name that begins with `_` has a `#`, so these names are unique.
        let prefix = format!("_{}_", self.column.id);
        let mut fields = vec![self.field.clone()];
        fields[0].metadata_mut().insert(PREFIX_KEY.to_string(), prefix.clone());
        for (number, keys) in paths.iter().enumerate() {
            let mut field = SqlType::Text.field(&format!("{prefix}{number}"), true);
            field.metadata_mut().insert(PATH_KEY.to_string(), format!("\"{}\"", keys.join("\".\"")));
            fields.push(field);
        }
        let splitter = Splitter::new(paths);
        let columns = splitter.split(self.documents.as_string_view());
        let profiles =
            columns[1..].iter().map(|values| PathProfile::new(values, self.rows)).collect::<Result<Vec<_>>>()?;
        let properties = configure_documents(WriterProperties::builder(), &fields, &profiles);
        let footer = paths.len() * COLUMN_BYTES * self.documents.len() / self.rows;
        let bytes = self.measure(fields.clone(), columns, properties)? + footer;
        Ok((Layout { splitter, fields, profiles }, bytes))
    }

    /// The bytes of the pages of these columns.
    fn measure(
        &self,
        fields: Vec<Field>,
        columns: Vec<ArrayRef>,
        properties: WriterPropertiesBuilder,
    ) -> Result<usize> {
        let batch = RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?;
        let properties = properties.set_compression(self.compression).build();
        let mut writer = ArrowWriter::try_new(std::io::sink(), batch.schema(), Some(properties))?;
        writer.write(&batch)?;
        Ok(writer.close()?.row_groups().iter().map(|group| group.compressed_size() as usize).sum())
    }
}
