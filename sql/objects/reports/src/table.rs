//! The rows of a table as text, one at a time, with subtotals and a total between them.

use std::collections::{HashSet, VecDeque};
use std::hash::BuildHasher;

use sightline_context::answer::RowStream;
use sightline_numeric::Numeric;
use sightline_syntax::parser::object::TableBlock;
use sightline_types::codec::Cells;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::job::Job;
use crate::words::Language;

/// So many groups are remembered, to notice one that comes back.
const GROUPS_REMEMBERED: usize = 10_000;

/// How the values of a column are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Integers and `numeric`.
    Exact,
    Float,
    Boolean,
    Date,
    Time,
    Timestamp,
    Text,
}

impl Kind {
    pub(crate) fn of(ty: &SqlType) -> Kind {
        match ty.base().plain() {
            SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Numeric(_) => Kind::Exact,
            SqlType::Real | SqlType::Double => Kind::Float,
            SqlType::Boolean => Kind::Boolean,
            SqlType::Date => Kind::Date,
            SqlType::Time => Kind::Time,
            SqlType::Timestamp | SqlType::TimestampTz => Kind::Timestamp,
            _ => Kind::Text,
        }
    }

    pub(crate) fn is_number(self) -> bool {
        matches!(self, Kind::Exact | Kind::Float)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct TableColumn {
    pub(crate) name: String,
    pub(crate) ty: SqlType,
    pub(crate) kind: Kind,
    pub(crate) is_summed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowKind {
    /// `repeated` leading group columns are as in the row before.
    Data { repeated: usize },
    /// The sums of the rows that share the first `level` group columns. Level 0 is the whole table.
    Sum { level: usize },
}

#[derive(Debug)]
pub(crate) struct Row {
    pub(crate) kind: RowKind,
    pub(crate) cells: Vec<Option<String>>,
}

pub(crate) struct Table<'a> {
    pub(crate) title: Option<String>,
    pub(crate) columns: Vec<TableColumn>,
    /// The positions of the group columns, outermost first.
    pub(crate) groups: Vec<usize>,
    /// Cells are JSON instead of PostgreSQL's text.
    pub(crate) as_json: bool,
    job: &'a Job,
    /// None after the last batch.
    rows: Option<RowStream>,
    batch: Vec<Cells>,
    unread: std::ops::Range<usize>,
    ready: VecDeque<Row>,
    /// The group values of the last row.
    key: Option<Vec<Option<String>>>,
    seen_keys: HashSet<u64>,
    /// For each level and column. A level gets the sums of the next one when that ends.
    sums: Vec<Vec<Option<Numeric>>>,
}

impl<'a> Table<'a> {
    pub(crate) fn new(job: &'a Job, columns: &[Column], rows: RowStream) -> Table<'a> {
        let describe = |Column { name, ty, .. }: &Column| TableColumn {
            name: name.clone(),
            ty: ty.clone(),
            kind: Kind::of(ty),
            is_summed: false,
        };
        Table {
            title: None,
            columns: columns.iter().map(describe).collect(),
            groups: Vec::new(),
            as_json: false,
            job,
            rows: Some(rows),
            batch: Vec::new(),
            unread: 0..0,
            ready: VecDeque::new(),
            key: None,
            seen_keys: HashSet::new(),
            sums: vec![vec![None; columns.len()]],
        }
    }

    /// Applies the title, GROUP BY and TOTAL of a block.
    pub(crate) fn arrange(mut self, block: &TableBlock) -> Result<Table<'a>> {
        let find = |name: &String| {
            let missing = || Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"));
            self.columns.iter().position(|column| column.name == *name).ok_or_else(missing)
        };
        let groups = block.groups.iter().map(find).collect::<Result<Vec<_>>>()?;
        for at in block.totals.iter().map(find).collect::<Result<Vec<_>>>()? {
            self.columns[at].is_summed = true;
        }
        self.sums = vec![vec![None; self.columns.len()]; groups.len() + 1];
        Ok(Table { title: block.title.clone(), groups, ..self })
    }

    pub(crate) fn next_row(&mut self) -> Result<Option<Row>> {
        while self.ready.is_empty() {
            if let Some(row) = self.unread.next() {
                let cells = self.batch.iter().map(|cells| self.read_cell(cells, row)).collect();
                self.add_row(cells)?;
                continue;
            }
            let Some(rows) = &mut self.rows else { break };
            match self.job.next_batch(rows)? {
                Some(batch) => {
                    let arrays = batch.columns().iter().zip(&self.columns);
                    self.batch = arrays.map(|(array, column)| Cells::new(array, &column.ty)).collect::<Result<_>>()?;
                    self.unread = 0..batch.num_rows();
                }
                None => {
                    self.rows = None;
                    self.close_levels(0)?;
                }
            }
        }
        Ok(self.ready.pop_front())
    }

    /// The column and text of the label of a row of sums. There is none if every column is summed.
    pub(crate) fn label_sums(&self, level: usize, row: &Row, language: Language) -> Option<(usize, String)> {
        match level.checked_sub(1).map(|level| self.groups[level]) {
            Some(at) => {
                let group = row.cells[at].as_deref().map(|text| match self.columns[at].kind {
                    Kind::Boolean => language.label_boolean(text == "t"),
                    Kind::Timestamp => strip_offset(text),
                    _ => text,
                });
                Some((at, language.label_subtotal(group)))
            }
            None => Some((self.columns.iter().position(|column| !column.is_summed)?, language.total().to_string())),
        }
    }

    fn read_cell(&self, cells: &Cells, row: usize) -> Option<String> {
        (!cells.is_null(row)).then(|| {
            let mut text = Vec::new();
            match self.as_json {
                true => cells.write_json(row, &self.job.style, &mut text),
                false => cells.write_text(row, &self.job.style, &mut text),
            }
            String::from_utf8(text).unwrap_or_else(|e| String::from_utf8_lossy(e.as_bytes()).into_owned())
        })
    }

    fn add_row(&mut self, cells: Vec<Option<String>>) -> Result<()> {
        let is_same = |(at, value): &(&usize, &Option<String>)| cells[**at] == **value;
        let repeated = self.groups.iter().zip(self.key.iter().flatten()).take_while(is_same).count();
        if self.key.is_none() || repeated < self.groups.len() {
            self.close_levels(repeated + 1)?;
            let key = Vec::from_iter(self.groups.iter().map(|at| cells[*at].clone()));
            let hash = self.seen_keys.hasher().hash_one(&key);
            if self.seen_keys.len() < GROUPS_REMEMBERED && !self.seen_keys.insert(hash) {
                let title = self.title.as_ref().map_or("a table".to_string(), |title| format!("table \"{title}\""));
                self.job.warn(format!("the rows of a group in {title} are not adjacent; sort them with ORDER BY"));
            }
            self.key = Some(key);
        }
        let sums = &mut self.sums[self.groups.len()];
        for (at, _) in self.columns.iter().enumerate().filter(|(_, column)| column.is_summed) {
            // JSON has NaN and the infinities in quotes.
            let value = cells[at].as_ref().map(|text| Numeric::parse(text.trim_matches('"')));
            add_to(&mut sums[at], value.transpose().map_err(refuse_sum)?)?;
        }
        self.ready.push_back(Row { kind: RowKind::Data { repeated }, cells });
        Ok(())
    }

    /// Emits the sums of the open groups from the innermost to `outermost`.
    fn close_levels(&mut self, outermost: usize) -> Result<()> {
        let Some(key) = self.key.as_ref().filter(|_| self.columns.iter().any(|column| column.is_summed)) else {
            return Ok(());
        };
        for level in (outermost..=self.groups.len()).rev() {
            let mut cells = vec![None; self.columns.len()];
            self.groups.iter().zip(key).take(level).for_each(|(at, value)| cells[*at].clone_from(value));
            for (at, column) in self.columns.iter().enumerate() {
                let Some(sum) = self.sums[level][at].take() else { continue };
                cells[at] = Some(print_sum(&sum, column.kind, self.as_json));
                if level > 0 {
                    add_to(&mut self.sums[level - 1][at], Some(sum))?;
                }
            }
            self.ready.push_back(Row { kind: RowKind::Sum { level }, cells });
        }
        Ok(())
    }
}

fn add_to(sum: &mut Option<Numeric>, value: Option<Numeric>) -> Result<()> {
    *sum = match (sum.take(), value) {
        (Some(sum), Some(value)) => Some(sum.add(&value).map_err(refuse_sum)?),
        (sum, value) => sum.or(value),
    };
    Ok(())
}

fn refuse_sum(error: impl std::fmt::Display) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("a TOTAL cannot be computed: {error}"))
}

fn print_sum(sum: &Numeric, kind: Kind, as_json: bool) -> String {
    let text = sum.to_string();
    match sum {
        // Floats are added exactly, and rounded once.
        Numeric::Finite(_) if kind == Kind::Float => {
            text.parse::<f64>().ok().filter(|sum| sum.is_finite()).map_or(text, |sum| sum.to_string())
        }
        Numeric::Finite(_) => text,
        _ if as_json => format!("\"{text}\""),
        _ => text,
    }
}

/// A timestamp as the clock of the report's time zone shows it: without its offset.
pub(crate) fn strip_offset(timestamp: &str) -> &str {
    let offset = timestamp.rfind(['+', '-']).filter(|at| timestamp[..*at].contains(':') && !timestamp.ends_with("BC"));
    &timestamp[..offset.unwrap_or(timestamp.len())]
}

/// `1234567.5` as `1,234,567.5`. Text that is not a plain decimal is unchanged.
pub(crate) fn group_digits(number: &str) -> String {
    let (sign, unsigned) = number.split_at(usize::from(number.starts_with('-')));
    let (whole, fraction) = unsigned.split_at(unsigned.find('.').unwrap_or(unsigned.len()));
    if !whole.bytes().all(|byte| byte.is_ascii_digit()) {
        return number.to_string();
    }
    let mut grouped = sign.to_string();
    for (at, digit) in whole.char_indices() {
        if at > 0 && (whole.len() - at).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped + fraction
}

/// The digits after the point of a plain decimal; none for an exponent, NaN or infinity.
pub(crate) fn count_decimals(number: &str) -> Option<usize> {
    let is_plain = number.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'-' | b'.'));
    is_plain.then(|| number.split_once('.').map_or(0, |(_, fraction)| fraction.len()))
}

/// The value of an exact number, if a double holds all its digits.
pub(crate) fn parse_short_number(number: &str) -> Option<f64> {
    let trimmed = if number.contains('.') { number.trim_end_matches('0') } else { number };
    let digits = trimmed.bytes().filter(u8::is_ascii_digit).skip_while(|digit| *digit == b'0').count();
    let value = number.parse::<f64>().ok()?;
    (digits <= f64::DIGITS as usize && (value.is_normal() || value == 0.0 && digits == 0)).then_some(value)
}
