//! The Arrow columns of one measurement, while its lines are parsed.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{
    ArrayBuilder, BooleanBuilder, Decimal128Builder, Float64Builder, Int16Array, Int64Array, Int64Builder,
    StringViewBuilder, TimestampMicrosecondArray,
};
use hashbrown::HashMap;
use sightline_context::table_columns::SYSTEM_COLUMNS;
use sightline_storage::catalog::TableDef;
use sightline_storage::table::partition::hash_bytes;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::scan::{Scanner, Value, quote, refuse};
use crate::batch::{Batch, Column, Origin};
use crate::layout::POINTS;
use crate::payload::Allowance;
use crate::schema::{COLUMNS_MAX, check_name, refuse_width, shorten_name};

/// The memory of one value in a builder, with room to grow.
const CELL_BYTES: usize = 24;
/// The memory of a builder before its first values; strings begin with a block of 8 KiB.
const BUILDER_BYTES: usize = 9 << 10;
/// Holds every unsigned 64-bit integer.
const UNSIGNED: SqlType = SqlType::Numeric(Some((20, 0)));

enum Builder {
    Float(Float64Builder),
    Integer(Int64Builder),
    Unsigned(Decimal128Builder),
    Boolean(BooleanBuilder),
    Text(StringViewBuilder),
}

impl Builder {
    fn new(value: &Value) -> Builder {
        match value {
            Value::Float(_) => Builder::Float(Float64Builder::with_capacity(0)),
            Value::Integer(_) => Builder::Integer(Int64Builder::with_capacity(0)),
            Value::Unsigned(_) => {
                Builder::Unsigned(Decimal128Builder::with_capacity(0).with_data_type(UNSIGNED.arrow()))
            }
            Value::Boolean(_) => Builder::Boolean(BooleanBuilder::with_capacity(0)),
            Value::Text(_) => Builder::Text(StringViewBuilder::with_capacity(0)),
        }
    }

    /// Appends NULLs for the rows that have no value.
    #[inline]
    fn pad(&mut self, rows: usize) {
        match self {
            Builder::Float(values) if values.len() < rows => values.append_nulls(rows - values.len()),
            Builder::Integer(values) if values.len() < rows => values.append_nulls(rows - values.len()),
            Builder::Unsigned(values) if values.len() < rows => values.append_nulls(rows - values.len()),
            Builder::Boolean(values) if values.len() < rows => values.append_nulls(rows - values.len()),
            Builder::Text(values) => (values.len()..rows).for_each(|_| values.append_null()),
            _ => {}
        }
    }

    /// Returns false for a value of another type.
    #[inline]
    fn append(&mut self, row: usize, value: &Value) -> bool {
        self.pad(row);
        match (self, value) {
            (Builder::Float(values), Value::Float(value)) => values.append_value(*value),
            (Builder::Integer(values), Value::Integer(value)) => values.append_value(*value),
            (Builder::Unsigned(values), Value::Unsigned(value)) => values.append_value(i128::from(*value)),
            (Builder::Boolean(values), Value::Boolean(value)) => values.append_value(*value),
            (Builder::Text(values), Value::Text(value)) => values.append_value(value),
            _ => return false,
        }
        true
    }

    fn finish(mut self, name: &str, rows: usize) -> Column {
        self.pad(rows);
        match self {
            Builder::Float(mut values) => Column::new(name, SqlType::Double, values.finish()),
            Builder::Integer(mut values) => Column::new(name, SqlType::BigInt, values.finish()),
            Builder::Unsigned(mut values) => Column::new(name, UNSIGNED, values.finish()),
            Builder::Boolean(mut values) => Column::new(name, SqlType::Boolean, values.finish()),
            Builder::Text(mut values) => Column::new(name, SqlType::Text, values.finish()),
        }
    }
}

/// A tag key or a field key.
pub(super) struct Key<'a> {
    pub(super) name: Cow<'a, str>,
    pub(super) hash: u64,
    /// The last line that had it, and whether it was a tag there.
    last_use: (u32, bool),
    /// One for each type of its values.
    builders: Vec<Builder>,
}

/// The column of a key whose own name is taken.
fn derive_name(key: &str) -> Cow<'static, str> {
    format!("{key}_1").into()
}

/// A parsed line.
#[derive(Default)]
pub(super) struct Point<'a> {
    pub(super) series: u64,
    pub(super) time_ns: i64,
    /// Tags and fields, by the number of their key.
    pub(super) values: Vec<(usize, Value<'a>)>,
}

#[derive(Default)]
pub(super) struct Measurement<'a> {
    pub(super) name: Cow<'a, str>,
    table: Option<Arc<TableDef>>,
    pub(super) keys: Vec<Key<'a>>,
    numbers: HashMap<Cow<'a, str>, usize>,
    /// The keys of the last line, in order and as they were written. The next line probably has the same.
    expected: Vec<(usize, &'a str)>,
    /// How many keys the valid lines have.
    accepted_keys: usize,
    builder_count: usize,
    times: Vec<i64>,
    series: Vec<i64>,
    nanos: Vec<i16>,
    origins: Vec<Origin>,
}

impl<'a> Measurement<'a> {
    pub(super) fn new(name: Cow<'a, str>, table: Option<Arc<TableDef>>) -> Measurement<'a> {
        Measurement { name, table, ..Measurement::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.origins.is_empty()
    }

    /// Reads `key=`, which is at `position` among the keys of its line, and returns the key's number.
    #[inline]
    pub(super) fn read_key(
        &mut self,
        scanner: &mut Scanner<'a>,
        position: usize,
        line: u32,
        is_tag: bool,
    ) -> Result<usize> {
        let mut number = match self.expected.get(position) {
            Some((number, written)) if scanner.consume_text(written) => *number,
            _ => self.read_other_key(scanner, position)?,
        };
        if !is_tag && self.keys[number].last_use == (line, true) {
            number = self.find_key(derive_name(&self.keys[number].name))?;
        }
        let key = &mut self.keys[number];
        if std::mem::replace(&mut key.last_use, (line, is_tag)).0 == line {
            let message = format!("the line has two values for column {}", quote(&key.name));
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, message));
        }
        Ok(number)
    }

    fn read_other_key(&mut self, scanner: &mut Scanner<'a>, position: usize) -> Result<usize> {
        let start = scanner.at;
        let name = scanner.read_key();
        if name.is_empty() || !scanner.consume(b'=') {
            return Err(refuse(format!("expected key=value, found {}", quote(scanner.slice_from(start)))));
        }
        let is_reserved = SYSTEM_COLUMNS.contains(&&*name) || POINTS.key.iter().any(|(reserved, _)| *reserved == name);
        let number = self.find_key(if is_reserved { derive_name(&name) } else { name })?;
        match self.expected.get_mut(position) {
            Some(expected) => *expected = (number, scanner.slice_from(start)),
            None => self.expected.push((number, scanner.slice_from(start))),
        }
        Ok(number)
    }

    /// Adds the key if it is new.
    fn find_key(&mut self, name: Cow<'a, str>) -> Result<usize> {
        let name = shorten_name(name);
        if let Some(number) = self.numbers.get(&name) {
            return Ok(*number);
        }
        check_name(&name)?;
        if POINTS.key.len() + self.keys.len() >= COLUMNS_MAX
            && self.table.as_ref().is_none_or(|table| table.column(&name).is_none())
        {
            return Err(refuse_width(&self.name));
        }
        self.numbers.insert(name.clone(), self.keys.len());
        self.keys.push(Key { hash: hash_bytes(name.as_bytes()), name, last_use: (0, false), builders: Vec::new() });
        Ok(self.keys.len() - 1)
    }

    /// Forgets the keys that only an invalid line had.
    pub(super) fn discard_line(&mut self) {
        for key in self.keys.drain(self.accepted_keys..) {
            self.numbers.remove(&key.name);
        }
        self.expected.clear();
    }

    /// # Errors
    /// 53200.
    #[inline]
    pub(super) fn append(&mut self, point: &Point, origin: Origin, memory: &mut Allowance) -> Result<()> {
        let row = self.origins.len();
        memory.add((self.builder_count + POINTS.key.len()) * CELL_BYTES + (origin.end - origin.start) as usize)?;
        for (number, value) in &point.values {
            let builders = &mut self.keys[*number].builders;
            if !builders.iter_mut().any(|builder| builder.append(row, value)) {
                memory.add(BUILDER_BYTES + row * CELL_BYTES)?;
                let mut builder = Builder::new(value);
                builder.append(row, value);
                builders.push(builder);
                self.builder_count += 1;
            }
        }
        self.accepted_keys = self.keys.len();
        self.times.push(point.time_ns.div_euclid(1000));
        self.nanos.push(point.time_ns.rem_euclid(1000) as i16);
        self.series.push(point.series.cast_signed());
        self.origins.push(origin);
        Ok(())
    }

    pub(super) fn finish(self) -> Batch {
        let times = TimestampMicrosecondArray::from(self.times).with_data_type(SqlType::TimestampTz.arrow());
        let mut columns = vec![
            Column::new("time", SqlType::TimestampTz, times),
            Column::new("_series", SqlType::BigInt, Int64Array::from(self.series)),
            Column::new("_nanos", SqlType::SmallInt, Int16Array::from(self.nanos)),
        ];
        for key in self.keys {
            columns.extend(key.builders.into_iter().map(|builder| builder.finish(&key.name, self.origins.len())));
        }
        Batch { table: self.name.into_owned(), layout: &POINTS, columns, origins: Arc::new(self.origins) }
    }
}
