//! Chooses the encodings, statistics and bloom filters of a part's columns, by a sample of its rows.

use std::collections::HashMap;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::compute::{max, min};
use arrow::datatypes::{DataType, Field, Int64Type};
use arrow::row::{RowConverter, SortField};
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::file::metadata::{KeyValue, SortingColumn};
use parquet::file::properties::{
    DEFAULT_DICTIONARY_PAGE_SIZE_LIMIT, EnabledStatistics, WriterProperties, WriterPropertiesBuilder,
};
use parquet::schema::types::ColumnPath;
use sightline_catalog::TableDef;
use sightline_types::error::Result;

use crate::lexeme_filter::{INDEXED_GROUP_ROWS, indexed_columns};
use crate::shredding::Shredder;
use crate::stats::has_order;
use crate::stored::ROW_COLUMN;

/// Rows of a row group: the unit of pruning by statistics and of work for a thread of a scan.
const ROW_GROUP_ROWS: usize = 256 * 1024;
/// Rows of a data page: the unit of pruning inside a row group.
const PAGE_ROWS: usize = 20_000;
/// A column with more distinct values than this share of its rows has no dictionary.
const DICTIONARY_SHARE: f64 = 0.1;
/// How often a bloom filter says in vain that a value may be there: about 6 bits a value.
const BLOOM_FPP: f64 = 0.05;
/// The same where somebody has asked for an index: about 10 bits a value.
const BLOOM_FPP_INDEXED: f64 = 0.01;
/// Shorter values have no bloom filter.
const BLOOM_BYTES_MIN: u64 = 16;
/// Text has none if more than one value in so many has a blank in it.
const BLOOM_BLANKS_FRACTION: u64 = 10;
/// Bytes of a data page and of a dictionary of a document's path.
const PATH_PAGE_BYTES: usize = 128 << 10;
const PATH_DICTIONARY_BYTES: usize = 512 << 10;

pub(crate) fn choose_properties(
    def: &TableDef,
    sample: &RecordBatch,
    shredder: &Shredder,
    rows: usize,
    row_group: u64,
    compression: Compression,
) -> Result<WriterProperties> {
    let key = |k: &str, v: String| KeyValue::new(k.to_string(), v);
    let group_rows = if indexed_columns(def).next().is_some() { INDEXED_GROUP_ROWS } else { ROW_GROUP_ROWS };
    let mut properties = WriterProperties::builder()
        .set_compression(compression)
        .set_max_row_group_row_count(Some(group_rows))
        .set_max_row_group_bytes(Some(row_group as usize))
        .set_data_page_row_count_limit(PAGE_ROWS)
        .set_statistics_enabled(EnabledStatistics::Page)
        .set_created_by(format!("sightline {}", env!("CARGO_PKG_VERSION")))
        .set_sorting_columns(sorting_columns(def))
        .set_key_value_metadata(Some(vec![
            key("sightline.table", def.id.to_string()),
            key("sightline.table_version", def.version.to_string()),
            key("sightline.version", env!("CARGO_PKG_VERSION").to_string()),
        ]));
    for (position, (column, values)) in def.columns.iter().zip(sample.columns()).enumerate() {
        let path = ColumnPath::new(vec![column.stored_name.clone()]);
        if values.data_type().is_nested() || shredder.is_shredded(position) {
            continue;
        }
        let distinct = distinct_estimate(values, rows)?;
        let repeats = distinct <= rows as f64 * DICTIONARY_SHARE;
        if !repeats {
            properties = properties.set_column_dictionary_enabled(path.clone(), false);
        }
        if !repeats && lie_close(values) {
            properties = properties.set_column_encoding(path.clone(), Encoding::DELTA_BINARY_PACKED);
        }
        // An interval is written as text, which is not the same for equal ones.
        let indexed = def.has_skip_index(column.id) && !matches!(values.data_type(), DataType::Interval(_));
        if def.cluster_by.first() != Some(&column.id) && (indexed || !repeats && wants_bloom_filter(values)) {
            properties =
                add_bloom_filter(properties, &path, distinct, if indexed { BLOOM_FPP_INDEXED } else { BLOOM_FPP });
        }
        if matches!(values.data_type(), DataType::Interval(_)) {
            properties = properties.set_column_statistics_enabled(path, EnabledStatistics::None);
        }
    }
    let row = ColumnPath::new(vec![ROW_COLUMN.to_string()]);
    Ok(shredder
        .configure(properties)
        .set_column_dictionary_enabled(row.clone(), false)
        .set_column_encoding(row, Encoding::DELTA_BINARY_PACKED)
        .build())
}

pub(crate) fn choose_compression(dense: bool) -> Result<Compression> {
    Ok(if dense { Compression::ZSTD(ZstdLevel::try_new(1)?) } else { Compression::LZ4_RAW })
}

/// What a sample tells about the column of a document's path.
pub(crate) struct PathProfile {
    distinct: f64,
    /// The share of the rows that have a value.
    share: f64,
    repeats: bool,
    has_bloom_filter: bool,
}

impl PathProfile {
    pub(crate) fn new(sample: &ArrayRef, rows: usize) -> Result<PathProfile> {
        let (distinct, share) =
            (distinct_estimate(sample, rows)?, 1.0 - sample.null_count() as f64 / sample.len() as f64);
        let repeats = distinct <= rows as f64 * share * DICTIONARY_SHARE;
        Ok(PathProfile { distinct, share, repeats, has_bloom_filter: !repeats && wants_bloom_filter(sample) })
    }

    /// Whether most rows have one of a few values.
    pub(crate) fn is_label(&self) -> bool {
        self.repeats && self.share > 0.5
    }
}

/// For a column of templates, followed by its paths. Reading one document decodes a page and the dictionary of each, so these
/// are smaller than usual.
pub(crate) fn configure_documents(
    mut properties: WriterPropertiesBuilder,
    fields: &[Field],
    profiles: &[PathProfile],
) -> WriterPropertiesBuilder {
    let to_path = |field: &Field| ColumnPath::new(vec![field.name().clone()]);
    properties = properties.set_column_statistics_enabled(to_path(&fields[0]), EnabledStatistics::None);
    for (path, profile) in fields[1..].iter().map(to_path).zip(profiles) {
        if profile.has_bloom_filter {
            properties = add_bloom_filter(properties, &path, profile.distinct, BLOOM_FPP);
        }
        properties = properties
            .set_column_dictionary_enabled(path.clone(), profile.repeats)
            .set_column_dictionary_page_size_limit(path.clone(), PATH_DICTIONARY_BYTES)
            .set_column_data_page_size_limit(path.clone(), PATH_PAGE_BYTES)
            .set_column_encoding(path, Encoding::DELTA_LENGTH_BYTE_ARRAY);
    }
    properties
}

fn add_bloom_filter(
    properties: WriterPropertiesBuilder,
    path: &ColumnPath,
    distinct: f64,
    fpp: f64,
) -> WriterPropertiesBuilder {
    properties
        .set_column_bloom_filter_enabled(path.clone(), true)
        .set_column_bloom_filter_fpp(path.clone(), fpp)
        .set_column_bloom_filter_max_ndv(path.clone(), (distinct as u64).clamp(1, ROW_GROUP_ROWS as u64))
}

/// Whether all values fit into a dictionary page, and repeat enough to get one.
pub(crate) fn fits_dictionary(sample: &ArrayRef, rows: usize) -> Result<bool> {
    let bytes = sample.as_string_view().lengths().map(f64::from).sum::<f64>() / sample.len().max(1) as f64;
    let distinct = distinct_estimate(sample, rows)?;
    Ok(distinct <= rows as f64 * DICTIONARY_SHARE && distinct * bytes <= DEFAULT_DICTIONARY_PAGE_SIZE_LIMIT as f64)
}

/// Whether differences are much shorter than values: those of times and of ids that count up take 1 to 3 bytes, where LZ4 leaves 4 to 6.
fn lie_close(sample: &ArrayRef) -> bool {
    match sample.as_primitive_opt::<Int64Type>() {
        Some(numbers) => {
            min(numbers).zip(max(numbers)).is_some_and(|(least, most)| most.abs_diff(least) <= u32::MAX.into())
        }
        None => matches!(sample.data_type(), DataType::Timestamp(..)),
    }
}

/// Whether values of the column are long enough, and of a kind that is asked for by equality, so that a filter of a few bits
/// a value is worth its room: a uuid's is a twelfth of the column, that of longer text less. Integers have none: theirs would be
/// an eighth, and those that come in order are found by their bounds. Nor has text with blanks in it: nobody asks for a
/// title or a remark to the letter, as one does for a URL or a token.
fn wants_bloom_filter(sample: &ArrayRef) -> bool {
    match sample.data_type() {
        DataType::FixedSizeBinary(n) => i64::from(*n) >= BLOOM_BYTES_MIN as i64,
        DataType::Utf8View => {
            let (mut values, mut blanks, mut bytes) = (0, 0, 0);
            for value in sample.as_string_view().iter().flatten() {
                values += 1;
                blanks += u64::from(value.contains(' '));
                bytes += value.len() as u64;
            }
            bytes >= values * BLOOM_BYTES_MIN && blanks * BLOOM_BLANKS_FRACTION <= values
        }
        _ => false,
    }
}

/// `CLUSTER BY` as Parquet says it, up to the first column whose order Parquet does not share.
fn sorting_columns(def: &TableDef) -> Option<Vec<SortingColumn>> {
    let position = |id| def.columns.iter().position(|c| c.id == id && has_order(&c.ty));
    let columns = def.cluster_by.iter().map_while(|id| position(*id));
    let sorting = |i| SortingColumn { column_idx: i as i32, descending: false, nulls_first: false };
    let columns = columns.map(sorting).collect::<Vec<_>>();
    if columns.is_empty() { None } else { Some(columns) }
}

/// How many distinct values `rows` rows have, judged by a sample of them: the estimator of Haas and Stokes that
/// PostgreSQL's ANALYZE uses.
fn distinct_estimate(sample: &ArrayRef, rows: usize) -> Result<f64> {
    if matches!(sample.data_type(), DataType::Boolean) {
        return Ok(2.0);
    }
    let converter = RowConverter::new(vec![SortField::new(sample.data_type().clone())])?;
    let keys = converter.convert_columns(std::slice::from_ref(sample))?;
    let mut counts: HashMap<&[u8], u32> = HashMap::new();
    for (row, key) in keys.iter().enumerate() {
        if sample.is_valid(row) {
            *counts.entry(key.data()).or_default() += 1;
        }
    }
    let seen = (sample.len() - sample.null_count()) as f64;
    if seen == 0.0 {
        return Ok(0.0);
    }
    let all = rows as f64 * seen / sample.len() as f64;
    let once = counts.values().filter(|n| **n == 1).count() as f64;
    Ok(seen * counts.len() as f64 / (seen - once + once * seen / all))
}
