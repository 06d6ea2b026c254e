//! The Arrow IPC stream format. Types whose form in memory is private, such as enums, are sent as text. So is `numeric`
//! without a precision, unless `arrow_numeric` says otherwise.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, ListArray, RecordBatch, RecordBatchOptions, StringBuilder, new_empty_array,
};
use arrow::buffer::OffsetBuffer;
use arrow::compute::{CastOptions, cast_with_options};
use arrow::datatypes::{DataType, Field, Schema};
use arrow::ipc::writer::StreamWriter;
use sightline_sql::answer::Column;
use sightline_sql::codec::{Cells, Style};
use sightline_sql::settings::Settings;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::types::SqlType;

use super::{CHUNK_BYTES, Encoder};

/// The intended size of a batch. gRPC clients accept messages of 4 MiB.
const MESSAGE_BYTES: usize = 16 * CHUNK_BYTES;

pub(super) struct ArrowEncoder {
    columns: Vec<Column>,
    style: Style,
    numeric: DataType,
    /// Created for the first batch, which shows whether arrays have several dimensions.
    writer: Option<StreamWriter<Vec<u8>>>,
}

impl ArrowEncoder {
    pub(super) fn new(columns: Vec<Column>, settings: &Settings) -> ArrowEncoder {
        ArrowEncoder { columns, style: settings.style().clone(), numeric: choose_numeric_type(settings), writer: None }
    }

    fn convert_batch(&self, arrays: &[ArrayRef], rows: usize) -> Result<RecordBatch> {
        let convert =
            |(array, column): (&ArrayRef, &Column)| convert_array(array, &column.ty, &self.style, &self.numeric);
        let arrays = arrays.iter().zip(&self.columns).map(convert).collect::<Result<Vec<_>>>()?;
        let describe =
            |(array, column): (&ArrayRef, &Column)| Field::new(&column.name, array.data_type().clone(), true);
        let schema = Schema::new(arrays.iter().zip(&self.columns).map(describe).collect::<Vec<_>>());
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        Ok(RecordBatch::try_new_with_options(Arc::new(schema), arrays, &options)?)
    }
}

impl Encoder for ArrowEncoder {
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize> {
        let row_bytes = batch.get_array_memory_size().div_ceil(batch.num_rows()).max(1);
        let mut rows = (MESSAGE_BYTES / row_bytes).max(64).min(batch.num_rows());
        let converted = loop {
            let converted = self.convert_batch(batch.slice(0, rows).columns(), rows)?;
            let sizes = converted.columns().iter().map(|column| column.to_data().get_slice_memory_size());
            let bytes = sizes.sum::<Result<usize, _>>()?;
            if rows == 1 || bytes <= MESSAGE_BYTES * 3 / 2 {
                break converted;
            }
            rows = (rows * MESSAGE_BYTES / bytes).max(1);
        };
        let writer = match &mut self.writer {
            Some(writer) => writer,
            none => none.insert(StreamWriter::try_new(Vec::new(), converted.schema_ref())?),
        };
        writer.write(&converted)?;
        *out = std::mem::take(writer.get_mut());
        Ok(rows)
    }

    fn finish(&mut self, out: &mut Vec<u8>) -> Result<()> {
        let writer = match self.writer.take() {
            Some(writer) => writer,
            None => {
                let arrays = self.columns.iter().map(|column| new_empty_array(&column.ty.arrow())).collect::<Vec<_>>();
                StreamWriter::try_new(Vec::new(), self.convert_batch(&arrays, 0)?.schema_ref())?
            }
        };
        *out = writer.into_inner()?;
        Ok(())
    }
}

/// The type in which values are sent. For an array, that of one dimension.
pub fn find_arrow_type(ty: &SqlType, settings: &Settings) -> Result<DataType> {
    Ok(convert_array(&new_empty_array(&ty.arrow()), ty, settings.style(), &choose_numeric_type(settings))?
        .data_type()
        .clone())
}

fn choose_numeric_type(settings: &Settings) -> DataType {
    match settings.get("arrow_numeric") {
        Some("decimal") => DataType::Decimal128(38, 9),
        Some("float8") => DataType::Float64,
        _ => DataType::Utf8,
    }
}

fn convert_numeric(texts: &ArrayRef, target: &DataType) -> Result<ArrayRef> {
    cast_with_options(texts, target, &CastOptions { safe: false, ..CastOptions::default() }).map_err(|_| {
        Error::new(SqlState::new("22003"), format!("a numeric value does not fit the Arrow type {target}"))
            .hint("Set arrow_numeric to text, or cast the column.")
    })
}

fn convert_array(array: &ArrayRef, ty: &SqlType, style: &Style, numeric: &DataType) -> Result<ArrayRef> {
    let ty = ty.base();
    if let (SqlType::Array(item), Some(list)) = (ty, array.as_list_opt::<i32>()) {
        let (first, last) = (list.offsets()[0] as usize, list.offsets()[list.len()] as usize);
        let values = list.values().slice(first, last - first);
        let is_nested = matches!(values.data_type(), DataType::List(_)) && !matches!(item.base(), SqlType::Array(_));
        let values = convert_array(&values, if is_nested { ty } else { item }, style, numeric)?;
        let field = Arc::new(Field::new_list_field(values.data_type().clone(), true));
        let offsets = OffsetBuffer::from_lengths(list.offsets().lengths());
        return Ok(Arc::new(ListArray::try_new(field, offsets, values, list.nulls().cloned())?));
    }
    let target = match (ty, ty.arrow()) {
        (SqlType::Numeric(_), DataType::LargeBinary) => {
            return convert_numeric(&format_array(array, ty, style)?, numeric);
        }
        (SqlType::Enum(_) | SqlType::Reg(_) | SqlType::Uuid | SqlType::Extension(..) | SqlType::Void, _)
        | (SqlType::Array(_) | SqlType::Composite(_), _)
        | (_, DataType::LargeBinary) => return format_array(array, ty, style),
        (_, DataType::Utf8View) => DataType::Utf8,
        (_, native) => native,
    };
    Ok(cast_with_options(array, &target, &CastOptions { safe: false, ..CastOptions::default() })?)
}

/// The text of each value, or its JSON if it has parts.
fn format_array(array: &ArrayRef, ty: &SqlType, style: &Style) -> Result<ArrayRef> {
    let (cells, mut texts, mut text) = (Cells::new(array, ty)?, StringBuilder::new(), Vec::new());
    let write = if cells.is_composite() { Cells::write_json } else { Cells::write_text };
    for row in 0..array.len() {
        if cells.is_null(row) {
            texts.append_null();
            continue;
        }
        text.clear();
        write(&cells, row, style, &mut text);
        texts.append_value(String::from_utf8_lossy(&text));
    }
    Ok(Arc::new(texts.finish()))
}
