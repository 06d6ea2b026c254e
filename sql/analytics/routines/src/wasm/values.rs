//! How SQL values are passed to a WebAssembly function and returned from it.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, AsArray, BinaryBuilder, BooleanBuilder, Float32Builder, Float64Builder, Int16Builder, Int32Builder,
    Int64Builder, StringViewBuilder,
};
use arrow::datatypes::{Float32Type, Float64Type, Int16Type, Int32Type, Int64Type};
use sightline_types::codec::json;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;
use wasmi::{Val, ValType};

use super::instance::{Failure, Instance};

/// The result that stands for NULL where bytes are returned.
const NULL: i64 = -1;
/// The offsets of an Arrow array have 31 bits.
const BATCH_BYTES_MAX: usize = 1 << 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WasmType {
    Boolean,
    SmallInt,
    Integer,
    BigInt,
    Real,
    Double,
    Text,
    Json,
    Jsonb,
    Bytea,
}

impl WasmType {
    pub(super) fn of(ty: &SqlType) -> Option<WasmType> {
        Some(match ty {
            SqlType::Boolean => WasmType::Boolean,
            SqlType::SmallInt => WasmType::SmallInt,
            SqlType::Integer => WasmType::Integer,
            SqlType::BigInt => WasmType::BigInt,
            SqlType::Real => WasmType::Real,
            SqlType::Double => WasmType::Double,
            SqlType::Text | SqlType::Varchar(_) => WasmType::Text,
            SqlType::Json => WasmType::Json,
            SqlType::Jsonb => WasmType::Jsonb,
            SqlType::Bytea => WasmType::Bytea,
            _ => return None,
        })
    }

    pub(super) fn is_bytes(self) -> bool {
        matches!(self, WasmType::Text | WasmType::Json | WasmType::Jsonb | WasmType::Bytea)
    }

    pub(super) fn list_parameters(self) -> &'static [ValType] {
        match self {
            WasmType::Boolean | WasmType::SmallInt | WasmType::Integer => &[ValType::I32],
            WasmType::BigInt => &[ValType::I64],
            WasmType::Real => &[ValType::F32],
            WasmType::Double => &[ValType::F64],
            WasmType::Text | WasmType::Json | WasmType::Jsonb | WasmType::Bytea => &[ValType::I32, ValType::I32],
        }
    }

    pub(super) fn to_result(self) -> ValType {
        if self.is_bytes() { ValType::I64 } else { self.list_parameters()[0] }
    }

    /// Appends one argument, which is not NULL, to those of a call.
    pub(super) fn pass_argument(
        self,
        instance: &mut Instance,
        array: &ArrayRef,
        row: usize,
        values: &mut Vec<Val>,
    ) -> Result<(), Failure> {
        match self {
            WasmType::Boolean => values.push(Val::I32(array.as_boolean().value(row).into())),
            WasmType::SmallInt => values.push(Val::I32(array.as_primitive::<Int16Type>().value(row).into())),
            WasmType::Integer => values.push(array.as_primitive::<Int32Type>().value(row).into()),
            WasmType::BigInt => values.push(array.as_primitive::<Int64Type>().value(row).into()),
            WasmType::Real => values.push(array.as_primitive::<Float32Type>().value(row).into()),
            WasmType::Double => values.push(array.as_primitive::<Float64Type>().value(row).into()),
            WasmType::Bytea => values.extend(instance.write_bytes(array.as_binary::<i32>().value(row))?),
            WasmType::Text | WasmType::Json | WasmType::Jsonb => {
                values.extend(instance.write_bytes(array.as_string_view().value(row).as_bytes())?);
            }
        }
        Ok(())
    }
}

enum Builder {
    Boolean(BooleanBuilder),
    SmallInt(Int16Builder),
    Integer(Int32Builder),
    BigInt(Int64Builder),
    Real(Float32Builder),
    Double(Float64Builder),
    Text(StringViewBuilder),
    Bytea(BinaryBuilder),
}

/// The results of one batch.
pub(super) struct Output {
    ty: WasmType,
    builder: Builder,
    /// The length of all texts and byte strings so far.
    pub(super) bytes: usize,
}

impl Output {
    pub(super) fn new(ty: WasmType, rows: usize) -> Output {
        let builder = match ty {
            WasmType::Boolean => Builder::Boolean(BooleanBuilder::with_capacity(rows)),
            WasmType::SmallInt => Builder::SmallInt(Int16Builder::with_capacity(rows)),
            WasmType::Integer => Builder::Integer(Int32Builder::with_capacity(rows)),
            WasmType::BigInt => Builder::BigInt(Int64Builder::with_capacity(rows)),
            WasmType::Real => Builder::Real(Float32Builder::with_capacity(rows)),
            WasmType::Double => Builder::Double(Float64Builder::with_capacity(rows)),
            WasmType::Text | WasmType::Json | WasmType::Jsonb => Builder::Text(StringViewBuilder::with_capacity(rows)),
            WasmType::Bytea => Builder::Bytea(BinaryBuilder::with_capacity(rows, 0)),
        };
        Output { ty, builder, bytes: 0 }
    }

    /// Appends a result whose type the module's signature guarantees. Nothing is appended if it fails.
    pub(super) fn push(&mut self, instance: &Instance, result: &Val) -> Result<(), Failure> {
        let bytes = if self.ty.is_bytes() { read_result(instance, result)? } else { None };
        self.bytes += bytes.map_or(0, <[u8]>::len);
        if self.bytes > BATCH_BYTES_MAX {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the results of a function are too large").into());
        }
        match &mut self.builder {
            Builder::Boolean(values) => values.append_option(result.i32().map(|value| value != 0)),
            Builder::SmallInt(values) => {
                let out_of_range = |_| Error::new(SqlState::new("22003"), "smallint out of range");
                values.append_option(result.i32().map(i16::try_from).transpose().map_err(out_of_range)?);
            }
            Builder::Integer(values) => values.append_option(result.i32()),
            Builder::BigInt(values) => values.append_option(result.i64()),
            Builder::Real(values) => values.append_option(result.f32().map(f32::from)),
            Builder::Double(values) => values.append_option(result.f64().map(f64::from)),
            Builder::Text(values) => values.append_option(bytes.map(|bytes| read_text(self.ty, bytes)).transpose()?),
            Builder::Bytea(values) => values.append_option(bytes),
        }
        Ok(())
    }

    pub(super) fn finish(self) -> ArrayRef {
        match self.builder {
            Builder::Boolean(mut values) => Arc::new(values.finish()),
            Builder::SmallInt(mut values) => Arc::new(values.finish()),
            Builder::Integer(mut values) => Arc::new(values.finish()),
            Builder::BigInt(mut values) => Arc::new(values.finish()),
            Builder::Real(mut values) => Arc::new(values.finish()),
            Builder::Double(mut values) => Arc::new(values.finish()),
            Builder::Text(mut values) => Arc::new(values.finish()),
            Builder::Bytea(mut values) => Arc::new(values.finish()),
        }
    }
}

/// The bytes that a function has returned; none for NULL.
pub(super) fn read_result<'a>(instance: &'a Instance, result: &Val) -> Result<Option<&'a [u8]>, Failure> {
    let packed = result.i64().filter(|packed| *packed != NULL);
    packed.map(|packed| instance.read_bytes(packed.cast_unsigned())).transpose()
}

fn read_text(ty: WasmType, bytes: &[u8]) -> Result<String, Error> {
    let text = std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| Error::new(SqlState::new("22021"), "invalid byte sequence for encoding \"UTF8\""))?;
    match ty {
        WasmType::Jsonb => json::normalize(text),
        WasmType::Json => json::normalize(text).map(|_| text.to_owned()),
        _ => Ok(text.to_owned()),
    }
}
