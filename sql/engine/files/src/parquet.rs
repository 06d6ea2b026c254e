//! Parquet files: their columns as PostgreSQL's types, and their rows batch by batch.
//!
//! Arrow's types hold more than PostgreSQL's: text with zero bytes, and times beyond its years. Such values are refused as
//! COPY refuses them.

use std::ops::RangeInclusive;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, IntervalMonthDayNanoArray, ListArray, RecordBatch, RecordBatchOptions, new_null_array,
};
use arrow::compute::{CastOptions, cast_with_options};
use arrow::datatypes::{
    ArrowPrimitiveType, DataType, Date32Type, Field, IntervalMonthDayNano, Schema, SchemaRef, Time64MicrosecondType,
    TimeUnit, TimestampMicrosecondType,
};
use arrow::error::ArrowError;
use memchr::memchr;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReaderBuilder};
use parquet::basic::{ConvertedType, LogicalType, Type as PhysicalType};
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::metadata::{FileMetaData, ParquetMetaData, ParquetMetaDataReader};
use parquet::schema::types::{ColumnDescriptor, SchemaDescriptor, Type, TypePtr};
use sightline_context::answer::Notice;
use sightline_functions::comparable::one_nan;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::codec::{Cells, DateForm, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::Opened;
use crate::bucket::ColumnChunks;
use crate::detect::{FileColumn, make_unique};
use crate::share::Slice;
use crate::source::Source;

/// The `created_by` of exported files.
pub(crate) const WRITER: &str = "Sightline";
/// Rows of a batch.
const BATCH_ROWS: usize = 8192;
/// The days that a date can have, from 24 November 4714 BC to the year 5874897.
const DATES: RangeInclusive<i32> = -2_440_588..=2_145_042_905;
/// The microseconds of a day.
const TIMES: RangeInclusive<i64> = 0..=86_400_000_000;
/// The microseconds that a timestamp can have, from the same day on.
const TIMESTAMPS: RangeInclusive<i64> = -210_866_803_200_000_000..=i64::MAX;

/// Rebuilds a schema with each leaf replaced, in order.
pub(crate) fn map_leaves(
    node: &TypePtr,
    replace: &mut dyn FnMut(&TypePtr) -> ParquetResult<TypePtr>,
) -> ParquetResult<TypePtr> {
    let Type::GroupType { basic_info, fields } = node.as_ref() else { return replace(node) };
    let fields = fields.iter().map(|field| map_leaves(field, replace)).collect::<ParquetResult<_>>()?;
    Ok(Arc::new(Type::GroupType { basic_info: basic_info.clone(), fields }))
}

/// Reads the footer. Returns the file's own schema, and metadata that avoids two losses of the Arrow reader: it drops the months
/// of an INTERVAL, so those are read as bytes, and it reads INT96 as nanoseconds, which overflow after the year 2262.
pub(crate) fn load_metadata(file: &Opened) -> ParquetResult<(Arc<SchemaDescriptor>, ArrowReaderMetadata)> {
    let stored = ParquetMetaDataReader::new().parse_and_finish(file)?;
    let head = stored.file_metadata();
    let schema = head.schema_descr_ptr();
    let root = map_leaves(&schema.root_schema_ptr(), &mut |leaf| {
        if leaf.get_basic_info().converted_type() != ConvertedType::INTERVAL {
            return Ok(leaf.clone());
        }
        let bytes = Type::primitive_type_builder(leaf.name(), PhysicalType::FIXED_LEN_BYTE_ARRAY).with_length(12);
        bytes.with_repetition(leaf.get_basic_info().repetition()).build().map(Arc::new)
    })?;
    let (created_by, properties) = (head.created_by().map(str::to_string), head.key_value_metadata().cloned());
    let head = FileMetaData::new(
        head.version(),
        head.num_rows(),
        created_by,
        properties,
        Arc::new(SchemaDescriptor::new(root)),
        None,
    );
    let stored = Arc::new(ParquetMetaData::new(head, stored.into_builder().take_row_groups()));
    let metadata = ArrowReaderMetadata::try_new(stored.clone(), ArrowReaderOptions::new())?;
    let int96 = (0..schema.num_columns()).filter(|leaf| schema.column(*leaf).physical_type() == PhysicalType::INT96);
    let int96: Vec<usize> = int96.map(|leaf| schema.get_column_root_idx(leaf)).collect();
    if int96.is_empty() {
        return Ok((schema, metadata));
    }
    let fields = metadata.schema().fields().iter().enumerate();
    let fields =
        fields.map(|(n, field)| if int96.contains(&n) { in_microseconds(field) } else { field.as_ref().clone() });
    let options = ArrowReaderOptions::new().with_schema(Arc::new(Schema::new(fields.collect::<Vec<_>>())));
    Ok((schema, ArrowReaderMetadata::try_new(stored, options)?))
}

fn in_microseconds(field: &Field) -> Field {
    field.clone().with_data_type(match field.data_type() {
        DataType::Timestamp(_, zone) => DataType::Timestamp(TimeUnit::Microsecond, zone.clone()),
        DataType::List(item) => DataType::List(Arc::new(in_microseconds(item))),
        DataType::LargeList(item) => DataType::LargeList(Arc::new(in_microseconds(item))),
        other => other.clone(),
    })
}

/// The columns of a file, and the number of its row groups.
///
/// # Errors
/// 22P04 for what is no Parquet.
pub(crate) fn detect(file: Opened, name: &str, warnings: &mut Vec<Notice>) -> Result<(Vec<FileColumn>, usize)> {
    let (schema, metadata) = load_metadata(&file).map_err(|e| file.faults().or(broken(name, &e)))?;
    let fields = metadata.schema().fields();
    let names: Vec<String> = fields.iter().map(|field| field.name().trim().to_string()).collect();
    let names = make_unique(&names, &format!("file \"{name}\""), warnings);
    let column = |(n, (field, column)): (usize, (&Arc<Field>, String))| {
        let leaf = (0..schema.num_columns()).find(|leaf| schema.get_column_root_idx(*leaf) == n);
        let ty = leaf.and_then(|leaf| sql_type(field.data_type(), &schema.column(leaf)));
        let refused = ty.is_none().then(|| {
            format!("column \"{}\" of file \"{name}\" has the type {}", field.name(), describe_type(field.data_type()))
        });
        let all_null = |leaf: usize| {
            metadata.metadata().row_groups().iter().all(|group| {
                let nulls = group.columns().get(leaf).and_then(|chunk| chunk.statistics()?.null_count_opt());
                nulls == u64::try_from(group.num_rows()).ok()
            })
        };
        let empty = field.data_type().is_null() || !field.data_type().is_nested() && leaf.is_some_and(all_null);
        let mut column =
            FileColumn { refused, empty, ..FileColumn::declared(&column, n, &ty.unwrap_or(SqlType::Text)) };
        column.evidence.samples.push(field.data_type().to_string());
        column
    };
    Ok((fields.iter().zip(names).enumerate().map(column).collect(), metadata.metadata().num_row_groups()))
}

fn describe_type(ty: &DataType) -> String {
    match ty {
        DataType::Struct(_) => "struct".into(),
        DataType::Map(..) => "map".into(),
        DataType::List(item) | DataType::LargeList(item) => format!("list of {}", describe_type(item.data_type())),
        other => other.to_string(),
    }
}

/// The SQL type for an Arrow type. `leaf` has the annotations that the Arrow type lacks.
fn sql_type(ty: &DataType, leaf: &ColumnDescriptor) -> Option<SqlType> {
    use arrow::datatypes::DataType as D;
    Some(match ty {
        D::FixedSizeBinary(16) if leaf.logical_type_ref() == Some(&LogicalType::Uuid) => SqlType::Uuid,
        D::FixedSizeBinary(12) if leaf.converted_type() == ConvertedType::INTERVAL => SqlType::Interval,
        D::Utf8 | D::LargeUtf8 | D::Utf8View if leaf.converted_type() == ConvertedType::JSON => SqlType::Jsonb,
        D::Binary if leaf.converted_type() == ConvertedType::ENUM => SqlType::Text,
        D::Duration(_) => SqlType::Interval,
        D::Boolean => SqlType::Boolean,
        D::Int8 | D::Int16 | D::UInt8 => SqlType::SmallInt,
        D::Int32 | D::UInt16 => SqlType::Integer,
        D::Int64 | D::UInt32 => SqlType::BigInt,
        D::UInt64 => SqlType::Numeric(Some((20, 0))),
        D::Float16 | D::Float32 => SqlType::Real,
        D::Float64 => SqlType::Double,
        D::Decimal32(p, s) | D::Decimal64(p, s) | D::Decimal128(p, s) | D::Decimal256(p, s) => {
            SqlType::Numeric(Some((u16::from(*p), i16::from(*s))))
        }
        D::Utf8 | D::LargeUtf8 | D::Utf8View | D::Null => SqlType::Text,
        D::Binary | D::LargeBinary | D::BinaryView | D::FixedSizeBinary(_) => SqlType::Bytea,
        D::Date32 | D::Date64 => SqlType::Date,
        D::Time32(_) | D::Time64(_) => SqlType::Time,
        D::Timestamp(_, None) => SqlType::Timestamp,
        D::Timestamp(..) => SqlType::TimestampTz,
        D::Dictionary(_, values) => sql_type(values, leaf)?,
        D::List(item) | D::LargeList(item) | D::FixedSizeList(item, _) => match sql_type(item.data_type(), leaf)? {
            SqlType::Array(_) => return None,
            item => SqlType::Array(Box::new(item)),
        },
        _ => return None,
    })
}

/// Reads the given columns until `send` returns false. Those that the file lacks are NULL.
pub(crate) fn read(
    file: Opened,
    (source, slice): (&Source, Option<&Slice>),
    columns: &[FileColumn],
    schema: &SchemaRef,
    style: &Style,
    send: &mut dyn FnMut(RecordBatch) -> bool,
) -> Result<()> {
    let faults = file.faults();
    let broken = |e: &ParquetError| faults.or(broken(&source.path, e));
    let (_, metadata) = load_metadata(&file).map_err(|e| broken(&e))?;
    let stored: Vec<Option<&FileColumn>> = columns.iter().map(|column| source.column(&column.name)).collect();
    let mut wanted: Vec<usize> = stored.iter().flatten().map(|column| column.field).collect();
    wanted.sort_unstable();
    wanted.dedup();
    if wanted.last().is_some_and(|last| *last >= metadata.schema().fields().len()) {
        return Err(broken(&ParquetError::General("its columns changed while it was read".into())));
    }
    let all = metadata.metadata().num_row_groups();
    let row_groups = slice.map_or(Ok(0..all), |slice| slice.select_units(&file, &source.path, all))?;
    let infinities = stores_infinities(&metadata);
    let mask = ProjectionMask::roots(metadata.parquet_schema(), wanted.iter().copied());
    let chunks =
        ColumnChunks::new(file, metadata.metadata().row_groups().get(row_groups.clone()).unwrap_or_default(), &mask);
    let builder =
        ParquetRecordBatchReaderBuilder::new_with_metadata(chunks, metadata).with_row_groups(row_groups.collect());
    let reader = builder.with_projection(mask).with_batch_size(BATCH_ROWS).build().map_err(|e| broken(&e))?;
    let style = Style { date_form: DateForm::Iso, extra_float_digits: 1, ..style.clone() };
    for batch in reader {
        let batch = batch.map_err(|e| broken(&ParquetError::ArrowError(e.to_string())))?;
        let convert = |(stored, column): (&Option<&FileColumn>, &FileColumn)| -> Result<ArrayRef> {
            let found = stored.and_then(|own| Some((batch.column(wanted.binary_search(&own.field).ok()?), &own.ty)));
            let Some((array, ty)) = found.filter(|(array, _)| array.logical_null_count() < array.len()) else {
                return Ok(new_null_array(&column.ty.arrow(), batch.num_rows()));
            };
            decode(array, ty, infinities, &style)
                .and_then(
                    |array| if *ty == column.ty { Ok(array) } else { cast_by_text(&array, ty, &column.ty, &style) },
                )
                .map_err(|e| e.context(format!("{}, column {}", source.label, column.name)))
        };
        let arrays = stored.iter().zip(columns).map(convert).collect::<Result<Vec<_>>>()?;
        let rows = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
        if !send(RecordBatch::try_new_with_options(schema.clone(), arrays, &rows)?) {
            break;
        }
    }
    Ok(())
}

/// Whether the writer of a file is known to store infinite timestamps as extreme values.
pub(crate) fn stores_infinities(metadata: &ArrowReaderMetadata) -> bool {
    let writer = metadata.metadata().file_metadata().created_by().unwrap_or_default();
    writer.starts_with("DuckDB") || writer.starts_with(WRITER)
}

/// Converts an array with the output function of one type and the input function of another.
pub(crate) fn cast_by_text(array: &ArrayRef, from: &SqlType, to: &SqlType, style: &Style) -> Result<ArrayRef> {
    let (cells, mut builder, mut text) = (Cells::new(array, from)?, ColumnBuilder::new(to), Vec::new());
    for row in 0..array.len() {
        if cells.is_null(row) {
            builder.append_null();
            continue;
        }
        text.clear();
        cells.write_text(row, style, &mut text);
        builder.append_text(&String::from_utf8_lossy(&text), style)?;
    }
    builder.finish()
}

/// Converts a stored column to its SQL type. With `infinities`, the writer is known to store them as extreme values.
///
/// # Errors
/// 22021 for text with a zero byte; 22008 and 22003 for values outside the type's range.
pub(crate) fn decode(from: &ArrayRef, ty: &SqlType, infinities: bool, style: &Style) -> Result<ArrayRef> {
    if has_zero_byte(from) {
        let text = "invalid byte sequence for encoding \"UTF8\": 0x00";
        return Err(Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, text));
    }
    let what = match ty {
        SqlType::Date => "date",
        SqlType::Time => "time",
        SqlType::Timestamp | SqlType::TimestampTz => "timestamp",
        SqlType::Interval => "interval",
        _ => "",
    };
    let out_of_range = || Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("{what} out of range"));
    let cast = |array: &ArrayRef, to: &DataType| {
        cast_with_options(array, to, &CastOptions { safe: false, ..CastOptions::default() }).map_err(|e| match e {
            ArrowError::CastError(_) | ArrowError::ArithmeticOverflow(_) | ArrowError::ComputeError(_)
                if !what.is_empty() =>
            {
                out_of_range()
            }
            ArrowError::CastError(text) | ArrowError::ArithmeticOverflow(text) => {
                Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "value out of range").detail(format!("{text}."))
            }
            other => other.into(),
        })
    };
    let to: ArrayRef = match (ty, from.data_type()) {
        (
            SqlType::Array(item),
            DataType::List(field) | DataType::LargeList(field) | DataType::FixedSizeList(field, _),
        ) => {
            let list = cast(from, &DataType::List(field.clone()))?;
            let list = list.as_list::<i32>();
            let values = decode(list.values(), item, infinities, style)?;
            Arc::new(ListArray::try_new(item.field_ref("item"), list.offsets().clone(), values, list.nulls().cloned())?)
        }
        (SqlType::Interval, DataType::FixedSizeBinary(12)) => {
            let interval = |bytes: &[u8]| {
                let field = |n: usize| u32::from_le_bytes([bytes[n], bytes[n + 1], bytes[n + 2], bytes[n + 3]]);
                IntervalMonthDayNano::new(
                    field(0).cast_signed(),
                    field(4).cast_signed(),
                    i64::from(field(8)) * 1_000_000,
                )
            };
            Arc::new(
                from.as_fixed_size_binary()
                    .iter()
                    .map(|bytes| bytes.map(interval))
                    .collect::<IntervalMonthDayNanoArray>(),
            )
        }
        (SqlType::Interval, _) => cast(&cast(from, &DataType::Duration(TimeUnit::Microsecond))?, &ty.arrow())?,
        (SqlType::Jsonb, _) => cast_by_text(from, &SqlType::Text, ty, style)?,
        _ => cast(from, &ty.arrow())?,
    };
    // DuckDB's -infinity is the negated maximum; ours is the minimum.
    let checked = match to.data_type() {
        DataType::Date32 => check_range::<Date32Type>(&to, DATES, &[(i32::MAX, i32::MAX), (-i32::MAX, i32::MIN)]),
        DataType::Time64(_) => check_range::<Time64MicrosecondType>(&to, TIMES, &[]),
        DataType::Timestamp(..) => check_range::<TimestampMicrosecondType>(
            &to,
            TIMESTAMPS,
            infinities.then_some((-i64::MAX, i64::MIN)).as_slice(),
        ),
        _ => Some(one_nan(to)),
    };
    checked.ok_or_else(out_of_range)
}

/// Replaces the `special` values outside a range, or returns `None` if there are others.
fn check_range<T: ArrowPrimitiveType>(
    column: &ArrayRef,
    range: RangeInclusive<T::Native>,
    special: &[(T::Native, T::Native)],
) -> Option<ArrayRef> {
    let values = column.as_primitive::<T>();
    if values.values().iter().all(|value| range.contains(value)) {
        return Some(column.clone());
    }
    let replace = |value| special.iter().find(|(stored, _)| *stored == value).map(|(_, ours)| *ours).ok_or(());
    let values = values.try_unary::<_, T, ()>(|value| if range.contains(&value) { Ok(value) } else { replace(value) });
    Some(Arc::new(values.ok()?.with_data_type(column.data_type().clone())))
}

/// Whether a zero byte stands in a column of texts, or of lists of them. What lies between the values is looked at too: it is
/// of rows that are not there.
fn has_zero_byte(column: &ArrayRef) -> bool {
    let any = |bytes: &[u8]| memchr(0, bytes).is_some();
    match column.data_type() {
        DataType::Utf8 => any(column.as_string::<i32>().value_data()),
        DataType::LargeUtf8 => any(column.as_string::<i64>().value_data()),
        DataType::Utf8View => column.as_string_view().iter().flatten().any(|text| any(text.as_bytes())),
        DataType::Dictionary(..) => has_zero_byte(column.as_any_dictionary().values()),
        DataType::List(_) => has_zero_byte(column.as_list::<i32>().values()),
        DataType::LargeList(_) => has_zero_byte(column.as_list::<i64>().values()),
        DataType::FixedSizeList(..) => has_zero_byte(column.as_fixed_size_list().values()),
        _ => false,
    }
}

pub(crate) fn broken(name: &str, e: &ParquetError) -> Error {
    let text = e.to_string();
    Error::new(SqlState::BAD_COPY_FILE_FORMAT, format!("file \"{name}\" is no valid Parquet file"))
        .detail(format!("{}.", text.lines().next().unwrap_or_default()))
}
