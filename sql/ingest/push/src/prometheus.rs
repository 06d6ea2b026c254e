//! Decodes a `WriteRequest` of Prometheus remote write 1.0. It is read in place: generated structs would take many times the
//! size of a body that consists of empty messages.

use std::sync::Arc;

use arrow::array::{Float64Array, Int64Array, StringViewBuilder, TimestampMicrosecondArray};
use prost::encoding::decode_varint;
use sightline_storage::table::partition::hash_bytes;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::json::value::{Value, normalize};
use sightline_types::sql_type::SqlType;

use crate::batch::{Batch, Column, Origin, Rejects, hash_label};
use crate::layout::SAMPLES;
use crate::payload::{Allowance, refuse_format};

/// The NaN by which Prometheus marks a series as gone.
const STALE_MARKER: u64 = 0x7ff0_0000_0000_0002;
const NAME_LABEL: &str = "__name__";
const LABELS_MAX: usize = 1000;
/// The memory of a row without its strings, with room to grow.
const ROW_BYTES: usize = 128;

/// The value of a protobuf field.
enum Field<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// Calls `visit` with the tag and the value of each field of a message.
fn read_fields<'a>(mut message: &'a [u8], mut visit: impl FnMut(u64, Field<'a>) -> Result<()>) -> Result<()> {
    while !message.is_empty() {
        let (tag, field) = read_field(&mut message).ok_or_else(|| refuse_format("protobuf"))?;
        visit(tag, field)?;
    }
    Ok(())
}

fn read_field<'a>(message: &mut &'a [u8]) -> Option<(u64, Field<'a>)> {
    let key = decode_varint(message).ok()?;
    let field = match key & 7 {
        0 => Field::Number(decode_varint(message).ok()?),
        1 => Field::Number(u64::from_le_bytes(message.split_off(..8)?.try_into().ok()?)),
        2 => {
            let length = usize::try_from(decode_varint(message).ok()?).ok()?;
            Field::Bytes(message.split_off(..length)?)
        }
        5 => Field::Bytes(message.split_off(..4)?),
        _ => return None,
    };
    Some((key >> 3, field))
}

/// The labels of a `TimeSeries`.
#[derive(Default)]
struct Series {
    id: u64,
    name: String,
    /// The others, as `jsonb`.
    labels: String,
    /// Why its samples cannot be stored.
    fault: Option<&'static str>,
    has_histograms: bool,
}

impl Series {
    fn decode(message: &[u8]) -> Result<Series> {
        let (mut series, mut members) = (Series::default(), Vec::new());
        read_fields(message, |tag, field| {
            match (tag, field) {
                (1, _) if members.len() >= LABELS_MAX => series.fault = Some("the series has more than 1000 labels"),
                (1, Field::Bytes(label)) => {
                    let mut pair = [String::new(), String::new()];
                    read_fields(label, |tag, field| {
                        if let (1 | 2, Field::Bytes(bytes)) = (tag, field) {
                            pair[tag as usize - 1] = series.read_text(bytes);
                        }
                        Ok(())
                    })?;
                    series.add_label(pair, &mut members);
                }
                (4, _) => series.has_histograms = true,
                _ => {}
            }
            Ok(())
        })?;
        let count = members.len();
        normalize(&mut members);
        if members.len() < count {
            series.fault = Some("a label appears twice");
        } else if series.name.is_empty() {
            series.fault = Some("the series has no metric name");
        }
        Value::Object(members).write(&mut series.labels);
        Ok(series)
    }

    fn read_text(&mut self, bytes: &[u8]) -> String {
        if bytes.contains(&0) || std::str::from_utf8(bytes).is_err() {
            self.fault = Some("a label is not valid UTF-8, or has a zero byte");
        }
        String::from_utf8_lossy(bytes).into_owned()
    }

    /// An empty value is the same as no label.
    fn add_label(&mut self, [name, value]: [String; 2], members: &mut Vec<(String, Value)>) {
        if value.is_empty() {
            return;
        }
        self.id = self.id.wrapping_add(hash_label(hash_bytes(name.as_bytes()), &value));
        if name != NAME_LABEL {
            members.push((name, Value::Text(value)));
        } else if !std::mem::replace(&mut self.name, value).is_empty() {
            self.fault = Some("a label appears twice");
        }
    }
}

/// Returns the milliseconds and the bits of the value.
fn decode_sample(message: &[u8]) -> Result<(i64, u64)> {
    let (mut time_ms, mut bits) = (0, 0);
    read_fields(message, |tag, field| {
        match (tag, field) {
            (1, Field::Number(value)) => bits = value,
            (2, Field::Number(value)) => time_ms = value.cast_signed(),
            _ => {}
        }
        Ok(())
    })?;
    Ok((time_ms, bits))
}

/// Returns the samples for a table, without stale markers. Exemplars and metadata are ignored.
///
/// # Errors
/// 22P03, 53200, 54000 for too many invalid series, and those of `check`.
pub(crate) fn decode_samples(
    body: &[u8],
    table: &str,
    memory: &mut Allowance,
    rejects: &mut Rejects,
    check: &dyn Fn() -> Result<()>,
) -> Result<Batch> {
    let (mut names, mut labels) = (StringViewBuilder::new(), StringViewBuilder::new());
    let (mut times, mut ids, mut values, mut origins) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut number = 0_u32;
    read_fields(body, |tag, field| {
        let (1, Field::Bytes(message)) = (tag, field) else { return Ok(()) };
        number += 1;
        if number.is_multiple_of(1024) {
            check()?;
        }
        let series = Series::decode(message)?;
        let mut reject = |sample: String, error: Error, memory: &mut Allowance| {
            let text = format!("{}{}{sample}", series.name, series.labels);
            memory.add(text.len())?;
            rejects.add(number, text.as_bytes(), &error)
        };
        if series.has_histograms {
            reject(String::new(), Error::unsupported("native histograms are not supported"), memory)?;
        }
        read_fields(message, |tag, field| {
            let (2, Field::Bytes(sample)) = (tag, field) else { return Ok(()) };
            let (time_ms, bits) = decode_sample(sample)?;
            if bits == STALE_MARKER {
                return Ok(());
            }
            let is_in_range = time_ms.checked_mul(1_000_000).is_some();
            if let Some(fault) = series.fault.or((!is_in_range).then_some("the timestamp is out of range")) {
                let sample = format!(" {} {time_ms}", f64::from_bits(bits));
                return reject(sample, Error::new(SqlState::INVALID_PARAMETER_VALUE, fault), memory);
            }
            memory.add(ROW_BYTES + series.name.len() + series.labels.len())?;
            names.append_value(&series.name);
            labels.append_value(&series.labels);
            times.push(time_ms * 1000);
            ids.push(series.id.cast_signed());
            values.push(f64::from_bits(bits));
            origins.push(Origin { number, ..Origin::default() });
            Ok(())
        })
    })?;
    let times = TimestampMicrosecondArray::from(times).with_data_type(SqlType::TimestampTz.arrow());
    let columns = vec![
        Column::new("at", SqlType::TimestampTz, times),
        Column::new("series", SqlType::BigInt, Int64Array::from(ids)),
        Column::new("name", SqlType::Text, names.finish()),
        Column::new("labels", SqlType::Jsonb, labels.finish()),
        Column::new("value", SqlType::Double, Float64Array::from(values)),
    ];
    Ok(Batch { table: table.to_string(), layout: &SAMPLES, columns, origins: Arc::new(origins) })
}
