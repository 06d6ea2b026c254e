//! Writes rows as a Parquet file with standard types that other tools read.
//!
//! `numeric` without a precision and `interval` have values that Parquet's types cannot hold, so the first rows are held back
//! and decide how such columns are stored. A later value that does not fit is an error; none is rounded.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Decimal128Array, FixedSizeBinaryArray, ListArray, RecordBatch, StringBuilder,
    new_empty_array,
};
use arrow::compute::cast;
use arrow::datatypes::{
    DataType, Date32Type, Field, IntervalMonthDayNano, IntervalMonthDayNanoType, Schema, SchemaRef,
    TimestampMicrosecondType,
};
use parquet::arrow::arrow_writer::ArrowWriterOptions;
use parquet::arrow::{ArrowSchemaConverter, ArrowWriter};
use parquet::basic::{Compression, ConvertedType, LogicalType};
use parquet::errors::ParquetError;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::schema::types::{SchemaDescriptor, Type};
use sightline_context::query::QueryContext;
use sightline_context::session_handle::SessionHandle;
use sightline_types::codec::{Cells, Style};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::Encoder;
use crate::parquet::{WRITER, map_leaves};
use crate::warning;

const ROW_GROUP_BYTES_MAX: usize = 64 << 20;
/// The widest decimal that DuckDB and Spark read exactly.
const DIGITS: usize = 38;
/// The scale of a quotient, which is left room for when not all rows have been seen.
const QUOTIENT_SCALE: usize = 20;

/// How a column's values, or the elements of its arrays, are stored.
#[derive(Clone, Debug, PartialEq)]
enum Storage {
    /// In the same Arrow type as in memory.
    Native(DataType),
    Text,
    Json,
    Uuid,
    Interval,
    /// With the scale.
    Decimal(usize),
}

/// How a column is written.
struct Target {
    name: String,
    /// The type of its values, or of the elements if it is a list.
    ty: SqlType,
    list: bool,
    storage: Storage,
}

pub(super) struct ParquetEncoder {
    columns: Arc<[Column]>,
    session: SessionHandle,
    style: Style,
    group_bytes: usize,
    held: Vec<RecordBatch>,
    held_bytes: usize,
    file: Option<File>,
}

struct File {
    writer: ArrowWriter<Vec<u8>>,
    schema: SchemaRef,
    targets: Vec<Target>,
}

fn failed(e: ParquetError) -> Error {
    Error::internal(format!("could not encode Parquet: {e}"))
}

impl ParquetEncoder {
    pub(super) fn new(ctx: &QueryContext, columns: Arc<[Column]>) -> Result<ParquetEncoder> {
        if columns.is_empty() {
            return Err(Error::unsupported("a Parquet file needs at least one column"));
        }
        Ok(ParquetEncoder {
            columns,
            session: ctx.limits.clone(),
            style: Style { zone: ctx.settings.style().zone, ..Style::default() },
            group_bytes: ctx.memory.line_max().min(ROW_GROUP_BYTES_MAX),
            held: Vec::new(),
            held_bytes: 0,
            file: None,
        })
    }

    /// Chooses the storage of each column from the held rows, which are all rows if `complete`, and writes them.
    fn start(&mut self, complete: bool) -> Result<File> {
        let targets = (0..self.columns.len()).map(|n| self.choose_target(n, complete)).collect::<Result<Vec<_>>>()?;
        let schema = Arc::new(Schema::new(targets.iter().map(Target::field).collect::<Vec<_>>()));
        let plain = ArrowSchemaConverter::new().convert(&schema).map_err(failed)?;
        // Each column has exactly one leaf.
        let mut storages = targets.iter().map(|target| &target.storage);
        let root = map_leaves(&plain.root_schema_ptr(), &mut |leaf| {
            let builder = Type::primitive_type_builder(leaf.name(), leaf.get_physical_type())
                .with_repetition(leaf.get_basic_info().repetition());
            let builder = match storages.next() {
                Some(Storage::Uuid) => builder.with_length(16).with_logical_type(Some(LogicalType::Uuid)),
                Some(Storage::Json) => builder.with_logical_type(Some(LogicalType::Json)),
                Some(Storage::Interval) => builder.with_length(12).with_converted_type(ConvertedType::INTERVAL),
                _ => return Ok(leaf.clone()),
            };
            builder.build().map(Arc::new)
        });
        let properties = WriterProperties::builder()
            .set_created_by(format!("{WRITER} version {}", env!("CARGO_PKG_VERSION")))
            .set_compression(Compression::SNAPPY)
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .build();
        let options = ArrowWriterOptions::new()
            .with_properties(properties)
            .with_parquet_schema(SchemaDescriptor::new(root.map_err(failed)?))
            .with_skip_arrow_metadata(true);
        let writer = ArrowWriter::try_new_with_options(Vec::new(), schema.clone(), options).map_err(failed)?;
        let mut file = File { writer, schema, targets };
        for batch in std::mem::take(&mut self.held) {
            file.write(&batch, &self.style, self.group_bytes)?;
        }
        self.held_bytes = 0;
        Ok(file)
    }

    fn choose_target(&self, n: usize, complete: bool) -> Result<Target> {
        let column = &self.columns[n];
        let arrays = || self.held.iter().map(|batch| batch.column(n));
        let is_flat =
            |array: &ArrayRef| matches!(array.data_type(), DataType::List(item) if !item.data_type().is_nested());
        let (ty, list) = match column.ty.base() {
            SqlType::Array(item) if !item.arrow().is_nested() && arrays().all(is_flat) => (item.base().plain(), true),
            other => (other.plain(), false),
        };
        let values = || arrays().map(|array| if list { list_values(array) } else { array.clone() });
        let storage = match (&ty, ty.arrow()) {
            (SqlType::Json | SqlType::Jsonb | SqlType::Array(_) | SqlType::Composite(_), _) => Some(Storage::Json),
            (SqlType::Enum(_) | SqlType::Reg(_) | SqlType::Extension(..) | SqlType::Void, _)
            | (_, DataType::Utf8View) => Some(Storage::Text),
            (SqlType::Uuid, _) => Some(Storage::Uuid),
            (SqlType::Interval, arrow) => {
                let values = values().map(|array| cast(&array, &arrow)).collect::<std::result::Result<Vec<_>, _>>()?;
                let mut values =
                    values.iter().flat_map(|array| array.as_primitive::<IntervalMonthDayNanoType>().iter());
                values
                    .all(|value| value.is_none_or(|value| encode_interval(value).is_some()))
                    .then_some(Storage::Interval)
            }
            (SqlType::Numeric(_), DataType::LargeBinary) => {
                choose_scale(values(), &ty, &self.style, complete)?.map(Storage::Decimal)
            }
            (_, arrow) => Some(Storage::Native(arrow)),
        };
        if storage.is_none() {
            let message = format!(
                "column \"{}\" is written as text, because Parquet's types cannot hold all its values",
                column.name
            );
            self.session.push_notice_once(warning(message, remedy(&ty)));
        }
        Ok(Target { name: column.name.clone(), ty, list, storage: storage.unwrap_or(Storage::Text) })
    }
}

fn remedy(ty: &SqlType) -> &'static str {
    if *ty == SqlType::Interval {
        "A Parquet interval is whole milliseconds, not negative, and has under 1,193 hours. Cast the column to text, or use \
         extract(epoch FROM ...)."
    } else {
        "A Parquet decimal has 38 digits and a fixed scale. Cast the column to numeric(p, s), double precision or text."
    }
}

/// The elements that a possibly sliced list array refers to.
fn list_values(array: &ArrayRef) -> ArrayRef {
    let list = array.as_list::<i32>();
    let (first, last) = (list.offsets()[0] as usize, list.offsets()[list.len()] as usize);
    list.values().slice(first, last - first)
}

/// Visits the text of each value, or `None` for NULL.
fn visit_texts(
    array: &ArrayRef,
    ty: &SqlType,
    write: impl Fn(&Cells, usize, &mut Vec<u8>),
    mut visit: impl FnMut(Option<&str>) -> Result<()>,
) -> Result<()> {
    let (cells, mut text) = (Cells::new(array, ty)?, Vec::new());
    (0..array.len()).try_for_each(|row| {
        if cells.is_null(row) {
            return visit(None);
        }
        text.clear();
        write(&cells, row, &mut text);
        visit(Some(&String::from_utf8_lossy(&text)))
    })
}

/// The digits before and after the point, or `None` for NaN and infinity.
fn split_digits(text: &str) -> Option<(&str, &str)> {
    let unsigned = text.trim_start_matches('-');
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    whole.bytes().all(|b| b.is_ascii_digit()).then(|| (whole.trim_start_matches('0'), fraction))
}

fn choose_scale(
    arrays: impl Iterator<Item = ArrayRef>,
    ty: &SqlType,
    style: &Style,
    complete: bool,
) -> Result<Option<usize>> {
    let (mut whole, mut scale) = (0, 0);
    for array in arrays {
        visit_texts(
            &array,
            ty,
            |cells, row, out| cells.write_text(row, style, out),
            |text| {
                let digits = text.map_or(Some(("", "")), split_digits);
                let (before, after) = digits.map_or((DIGITS + 1, 0), |(before, after)| (before.len(), after.len()));
                (whole, scale) = (whole.max(before), scale.max(after));
                Ok(())
            },
        )?;
    }
    let reserve = if complete { 0 } else { QUOTIENT_SCALE.min(DIGITS.saturating_sub(whole + 4)) };
    Ok((whole + scale <= DIGITS).then_some(scale.max(reserve)))
}

fn encode_decimal(text: &str, scale: usize) -> Option<i128> {
    let (whole, fraction) = split_digits(text)?;
    let fraction = fraction.trim_end_matches('0');
    if fraction.len() > scale || whole.len() + scale > DIGITS {
        return None;
    }
    let digits = whole.bytes().chain(fraction.bytes()).chain(std::iter::repeat_n(b'0', scale - fraction.len()));
    let value = digits.fold(0, |value, digit| value * 10 + i128::from(digit - b'0'));
    Some(if text.starts_with('-') { -value } else { value })
}

/// Months, days and milliseconds, each unsigned.
fn encode_interval(value: IntervalMonthDayNano) -> Option<Vec<u8>> {
    let milliseconds =
        u32::try_from(value.nanoseconds / 1_000_000).ok().filter(|_| value.nanoseconds % 1_000_000 == 0)?;
    Some(
        [u32::try_from(value.months).ok()?, u32::try_from(value.days).ok()?, milliseconds]
            .map(u32::to_le_bytes)
            .concat(),
    )
}

impl Target {
    fn value_type(&self) -> DataType {
        match &self.storage {
            Storage::Native(arrow) => arrow.clone(),
            Storage::Text | Storage::Json => DataType::Utf8,
            Storage::Uuid => DataType::FixedSizeBinary(16),
            Storage::Interval => DataType::FixedSizeBinary(12),
            Storage::Decimal(scale) => DataType::Decimal128(DIGITS as u8, *scale as i8),
        }
    }

    fn element(&self) -> Arc<Field> {
        Arc::new(Field::new("element", self.value_type(), true))
    }

    fn field(&self) -> Field {
        Field::new(&self.name, if self.list { DataType::List(self.element()) } else { self.value_type() }, true)
    }

    fn encode(&self, array: &ArrayRef, style: &Style) -> Result<ArrayRef> {
        if !self.list {
            return self.encode_values(array, style);
        }
        let list = array.as_list_opt::<i32>().ok_or_else(|| Error::internal("an array column is not a list"))?;
        let offsets = arrow::buffer::OffsetBuffer::from_lengths(list.offsets().lengths());
        let values = self.encode_values(&list_values(array), style)?;
        Ok(Arc::new(ListArray::try_new(self.element(), offsets, values, list.nulls().cloned())?))
    }

    fn encode_values(&self, array: &ArrayRef, style: &Style) -> Result<ArrayRef> {
        let misfit = || {
            let message =
                format!("a value of column \"{}\" does not fit the Parquet type chosen from the first rows", self.name);
            Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message).hint(remedy(&self.ty))
        };
        let write = |cells: &Cells, row: usize, out: &mut Vec<u8>| match self.storage {
            Storage::Json => cells.write_json(row, style, out),
            _ => cells.write_text(row, style, out),
        };
        if array.is_empty() {
            return Ok(new_empty_array(&self.value_type()));
        }
        Ok(match &self.storage {
            Storage::Text | Storage::Json => {
                let mut texts = StringBuilder::new();
                visit_texts(array, &self.ty, write, |text| {
                    texts.append_option(text);
                    Ok(())
                })?;
                Arc::new(texts.finish())
            }
            Storage::Decimal(scale) => {
                let mut values = Vec::with_capacity(array.len());
                visit_texts(array, &self.ty, write, |text| {
                    values.push(text.map(|text| encode_decimal(text, *scale).ok_or_else(misfit)).transpose()?);
                    Ok(())
                })?;
                Arc::new(Decimal128Array::from(values).with_data_type(self.value_type()))
            }
            Storage::Interval => {
                let array = cast(array, &self.ty.arrow())?;
                let values = array.as_primitive::<IntervalMonthDayNanoType>().iter();
                let values =
                    values.map(|value| value.map(|value| encode_interval(value).ok_or_else(misfit)).transpose());
                let values = values.collect::<Result<Vec<_>>>()?;
                Arc::new(FixedSizeBinaryArray::try_from_sparse_iter_with_size(values.into_iter(), 12)?)
            }
            Storage::Uuid | Storage::Native(_) => {
                let strict = arrow::compute::CastOptions { safe: false, ..Default::default() };
                let array = arrow::compute::cast_with_options(array, &self.value_type(), &strict)?;
                // Parquet has no infinity. DuckDB uses the maximum and its negation.
                match array.data_type() {
                    DataType::Date32 => {
                        Arc::new(array.as_primitive::<Date32Type>().unary::<_, Date32Type>(|days| days.max(-i32::MAX)))
                    }
                    DataType::Timestamp(..) => {
                        let values = array.as_primitive::<TimestampMicrosecondType>();
                        Arc::new(
                            values
                                .unary::<_, TimestampMicrosecondType>(|us| us.max(-i64::MAX))
                                .with_data_type(self.value_type()),
                        )
                    }
                    _ => array,
                }
            }
        })
    }
}

impl File {
    fn write(&mut self, batch: &RecordBatch, style: &Style, group_bytes: usize) -> Result<()> {
        let arrays = self.targets.iter().zip(batch.columns()).map(|(target, array)| target.encode(array, style));
        let batch = RecordBatch::try_new(self.schema.clone(), arrays.collect::<Result<_>>()?)?;
        self.writer.write(&batch).map_err(failed)?;
        if self.writer.memory_size() >= group_bytes {
            self.writer.flush().map_err(failed)?;
        }
        Ok(())
    }
}

impl Encoder for ParquetEncoder {
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize> {
        if let Some(file) = &mut self.file {
            file.write(batch, &self.style, self.group_bytes)?;
            // The writer counts its own position, so its buffer can be emptied.
            *out = std::mem::take(file.writer.inner_mut());
            return Ok(batch.num_rows());
        }
        self.held_bytes += batch.get_array_memory_size();
        self.held.push(batch.clone());
        if self.held_bytes >= self.group_bytes.min(8 << 20) {
            self.file = Some(self.start(false)?);
        }
        Ok(batch.num_rows())
    }

    fn finish(&mut self, out: &mut Vec<u8>) -> Result<()> {
        let file = match self.file.take() {
            Some(file) => file,
            None => self.start(true)?,
        };
        *out = file.writer.into_inner().map_err(failed)?;
        Ok(())
    }

    fn memory_size(&self) -> usize {
        self.held_bytes + self.file.as_ref().map_or(0, |file| file.writer.memory_size())
    }
}
