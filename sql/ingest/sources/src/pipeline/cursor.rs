//! The cursor of an incremental sync: a column of the input whose largest value says where the next pass begins.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Int64Type};
use sightline_connectors::options::refuse_option;
use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_storage::catalog::TableDef;
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sightline_types::zone::Zone;

use super::batch::format_value;
use super::definition::find_column;

const DAY_US: i64 = 86_400_000_000;

pub(super) struct Cursor {
    pub(super) name: String,
    position: usize,
    /// Bigint, date, one of the timestamps, or text.
    ty: SqlType,
    /// In the unit of the type.
    lookback: i64,
    /// The pipeline's, in which a time without a zone is read.
    zone: Zone,
}

/// A value of the cursor. Times are numbers, as in Arrow.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Number(i64),
    Text(String),
}

impl Cursor {
    pub(super) fn resolve(object: &Object, input: &TableDef) -> Result<Option<Cursor>> {
        let Some(name) = object.option("cursor") else { return Ok(None) };
        let column = find_column(input, name)?;
        let ty = match column.ty.base().plain() {
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => SqlType::BigInt,
            SqlType::Text | SqlType::Varchar(_) => SqlType::Text,
            ty @ (SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz) => ty,
            other => {
                return Err(Error::new(SqlState::DATATYPE_MISMATCH, format!("a cursor cannot be of type {other}"))
                    .hint("Use an integer, a date, a timestamp or text."));
            }
        };
        let lookback = match (object.option("lookback"), &ty) {
            (None, _) => Some(0),
            (Some(_), SqlType::Text) => None,
            (Some(text), SqlType::BigInt) => text.parse().ok(),
            (Some(text), SqlType::Date) => {
                parse_duration_us(text).ok().map(|us| us.saturating_add(DAY_US - 1) / DAY_US)
            }
            (Some(text), _) => parse_duration_us(text).ok(),
        };
        let refuse = || refuse_option("lookback", "a duration for a cursor of times, or a number for one of integers");
        let lookback = lookback.filter(|amount| *amount >= 0).ok_or_else(refuse)?;
        let position = input.columns.iter().take_while(|other| other.id != column.id).count();
        let zone = Zone::of_setting(&object.def.time_zone).unwrap_or(Zone::UTC);
        Ok(Some(Cursor { name: name.to_string(), position, ty, lookback, zone }))
    }

    /// Returns the value from which a pass reads.
    pub(super) fn subtract_lookback(&self, last: &str) -> Result<String> {
        match self.parse_mark(last)? {
            Mark::Number(number) if self.lookback > 0 => {
                self.format_mark(Mark::Number(number.saturating_sub(self.lookback)))
            }
            _ => Ok(last.to_string()),
        }
    }

    /// Marks the rows whose value is greater than `last`.
    pub(super) fn find_later_rows(&self, rows: &RecordBatch, last: &str) -> Result<BooleanArray> {
        let last = Some(self.parse_mark(last)?);
        Ok(self.read_marks(rows.column(self.position))?.into_iter().map(|mark| Some(mark > last)).collect())
    }

    /// Returns the largest value among the rows and `largest`. It ignores times after `limit_us`, which would hide all
    /// changes until then.
    pub(super) fn find_largest(
        &self,
        rows: &RecordBatch,
        largest: Option<&str>,
        limit_us: Option<i64>,
    ) -> Result<Option<String>> {
        let limit = limit_us.and_then(|us| match self.ty {
            SqlType::TimestampTz => Some(Mark::Number(us)),
            SqlType::Timestamp => self.zone.to_local(us).map(Mark::Number),
            SqlType::Date => self.zone.to_local(us).map(|local_us| Mark::Number(local_us / DAY_US)),
            _ => None,
        });
        let marks = self.read_marks(rows.column(self.position))?.into_iter().flatten();
        let found = marks.filter(|mark| limit.as_ref().is_none_or(|limit| mark <= limit)).max();
        let known = largest.map(|text| self.parse_mark(text)).transpose()?;
        found.max(known).map(|mark| self.format_mark(mark)).transpose()
    }

    /// Returns a time as a value of the cursor, if it is one of times.
    pub(super) fn format_time(&self, us: i64) -> Result<Option<String>> {
        let number = match self.ty {
            SqlType::Timestamp | SqlType::TimestampTz => Some(us),
            SqlType::Date => Some(us.div_euclid(DAY_US)),
            _ => None,
        };
        number.map(|number| self.format_mark(Mark::Number(number))).transpose()
    }

    fn read_marks(&self, values: &ArrayRef) -> Result<Vec<Option<Mark>>> {
        if self.ty == SqlType::Text {
            let texts = cast(values, &DataType::Utf8View)?;
            return Ok(texts.as_string_view().iter().map(|text| Some(Mark::Text(text?.to_string()))).collect());
        }
        let numbers = cast(values, &DataType::Int64)?;
        Ok(numbers.as_primitive::<Int64Type>().iter().map(|number| number.map(Mark::Number)).collect())
    }

    fn parse_mark(&self, text: &str) -> Result<Mark> {
        let mut builder = ColumnBuilder::new(&self.ty);
        builder.append_text(text, &Style::default()).map_err(|error| error.hint("Use ALTER PIPELINE … RESTART."))?;
        let mark = self.read_marks(&builder.finish()?)?.pop().flatten();
        mark.ok_or_else(|| Error::internal("a stored cursor is NULL"))
    }

    fn format_mark(&self, mark: Mark) -> Result<String> {
        match mark {
            Mark::Text(text) => Ok(text),
            Mark::Number(number) => {
                let numbers: ArrayRef = Arc::new(Int64Array::from(vec![number]));
                let text = format_value(&cast(&numbers, &self.ty.arrow())?, &self.ty, 0)?;
                text.ok_or_else(|| refuse_option("lookback", "within the range of the cursor"))
            }
        }
    }
}
