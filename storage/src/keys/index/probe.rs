//! What is looked for in an index: ranges of keys in Arrow's row format, whose bytes compare as the values do.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Bound;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch};
use arrow::compute::SortOptions;
use arrow::datatypes::{DataType, Float32Type, Float64Type};
use arrow::row::{RowConverter, Rows, SortField};

use super::inverted::TermLister;
use crate::catalog::{ColumnDef, TableDef};
use crate::error::{Error, Result};
use crate::keys::hash::sign_columns;
use crate::table::stored::column_of;

/// The first byte of an encoded NULL. Only zeros follow it, and every value begins with a smaller byte.
const NULL: u8 = 0xFF;
/// Assumed for an encoded value of variable length.
const VARIABLE_BYTES: usize = 32;

/// Computes a key from an array for each of its inputs.
pub type KeyFunction = Arc<dyn Fn(Vec<ArrayRef>) -> Result<ArrayRef> + Send + Sync>;

/// A key that is an expression over columns of its table.
#[derive(Clone)]
pub struct ComputedKey {
    /// The positions of those columns.
    pub inputs: Vec<usize>,
    pub ty: DataType,
    /// Equal only for functions that compute the same.
    pub signature: u64,
    pub compute: KeyFunction,
}

impl fmt::Debug for ComputedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ComputedKey").field("inputs", &self.inputs).finish_non_exhaustive()
    }
}

#[derive(Clone, Debug)]
enum KeyColumn {
    /// At this position of the table.
    Stored(usize),
    Computed(ComputedKey),
}

/// The leading columns of an index that a search needs.
#[derive(Clone, Debug)]
pub(super) struct KeyColumns {
    def: Arc<TableDef>,
    columns: Vec<KeyColumn>,
    /// For an inverted index, which has one column.
    pub(super) list_terms: Option<TermLister>,
    pub(super) signature: u64,
}

impl KeyColumns {
    /// `computed` are numbered after the columns of `def`.
    pub(super) fn new(def: &Arc<TableDef>, computed: &[ComputedKey], positions: &[usize]) -> KeyColumns {
        let locate = |position: &usize| match position.checked_sub(def.columns.len()) {
            Some(number) => KeyColumn::Computed(computed[number].clone()),
            None => KeyColumn::Stored(*position),
        };
        let columns = positions.iter().map(locate).collect();
        let mut key = KeyColumns { def: def.clone(), columns, list_terms: None, signature: 0 };
        key.signature = sign_columns(key.list_inputs());
        for (number, column) in key.columns.iter().enumerate() {
            if let KeyColumn::Computed(computed) = column {
                key.signature = extend_signature(key.signature, (number, computed.signature));
            }
        }
        key
    }

    pub(super) fn with_terms(self, list_terms: TermLister) -> KeyColumns {
        KeyColumns { list_terms: Some(list_terms), signature: extend_signature(self.signature, "terms"), ..self }
    }

    /// The stored columns that the keys are made of.
    pub(super) fn list_inputs(&self) -> impl Iterator<Item = &ColumnDef> {
        let positions = self.columns.iter().flat_map(|column| match column {
            KeyColumn::Stored(position) => std::slice::from_ref(position),
            KeyColumn::Computed(computed) => &computed.inputs,
        });
        positions.map(|position| &self.def.columns[*position])
    }

    /// The key columns of rows as they are stored.
    pub(super) fn evaluate(&self, rows: &RecordBatch) -> Result<Vec<ArrayRef>> {
        let read = |position: &usize| column_of(&self.def.columns[*position], rows);
        let evaluate = |column: &KeyColumn| match column {
            KeyColumn::Stored(position) => read(position),
            KeyColumn::Computed(key) => (key.compute)(key.inputs.iter().map(read).collect::<Result<_>>()?),
        };
        self.columns.iter().map(evaluate).collect()
    }

    /// The keys of rows as they are stored.
    pub(super) fn encode(&self, rows: &RecordBatch) -> Result<Rows> {
        encode(&self.evaluate(rows)?)
    }

    /// About the size of one key.
    pub(super) fn estimate_bytes(&self) -> usize {
        let find_width = |column: &KeyColumn| match column {
            KeyColumn::Stored(position) => self.def.columns[*position].ty.arrow().primitive_width(),
            KeyColumn::Computed(key) => key.ty.primitive_width(),
        };
        self.columns.iter().map(|column| find_width(column).map_or(VARIABLE_BYTES, |width| width + 1)).sum()
    }
}

fn extend_signature(signature: u64, more: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    (signature, more).hash(&mut hasher);
    hasher.finish()
}

fn encode(columns: &[ArrayRef]) -> Result<Rows> {
    let options = SortOptions { descending: false, nulls_first: false };
    let fields = columns.iter().map(|column| SortField::new_with_options(column.data_type().clone(), options));
    let columns = columns.iter().map(merge_zeros).collect::<Vec<_>>();
    Ok(RowConverter::new(fields.collect())?.convert_columns(&columns)?)
}

/// Turns -0 into 0, since they tie in an ORDER BY.
fn merge_zeros(column: &ArrayRef) -> ArrayRef {
    match column.data_type() {
        DataType::Float32 => Arc::new(column.as_primitive::<Float32Type>().unary::<_, Float32Type>(|v| v + 0.0)),
        DataType::Float64 => Arc::new(column.as_primitive::<Float64Type>().unary::<_, Float64Type>(|v| v + 0.0)),
        _ => column.clone(),
    }
}

/// The distinct encodings of some values.
fn encode_distinct(values: &ArrayRef) -> Result<Vec<Vec<u8>>> {
    let mut encoded = encode(std::slice::from_ref(values))?.iter().map(|row| row.data().to_vec()).collect::<Vec<_>>();
    encoded.sort_unstable();
    encoded.dedup();
    Ok(encoded)
}

/// The condition on the last column of a probe. No value is NULL.
#[derive(Debug)]
pub enum Condition {
    OneOf(ArrayRef),
    /// Each bound is an array of one row. NULLs match only if there is no bound at all.
    Between(Bound<ArrayRef>, Bound<ArrayRef>),
}

/// The keys from `from` up to, but not including, `to`.
#[derive(Debug)]
pub(super) struct KeyRange {
    pub(super) from: Vec<u8>,
    pub(super) to: Vec<u8>,
    /// Where the last column begins in these keys.
    pub(super) prefix_bytes: usize,
}

/// A search for the rows that have given values in some columns and meet a condition in one more.
#[derive(Debug)]
pub struct Probe {
    pub(super) columns: KeyColumns,
    /// Disjoint ranges in which the last column has a value.
    pub(super) values: Vec<KeyRange>,
    /// Those in which it is NULL.
    pub(super) nulls: Vec<KeyRange>,
}

impl Probe {
    /// A probe of the columns at these positions of `def`. `leading` has the allowed values of each column but the last.
    /// All values have their column's Arrow type.
    ///
    /// # Errors
    /// XX000 if the arguments do not fit together.
    pub fn new(def: &Arc<TableDef>, positions: &[usize], leading: &[ArrayRef], last: &Condition) -> Result<Probe> {
        Probe::with_computed(def, &[], positions, leading, last)
    }

    /// As [`new`](Probe::new), where `computed` are numbered after the columns of `def`.
    ///
    /// # Errors
    /// As for [`new`](Probe::new).
    pub fn with_computed(
        def: &Arc<TableDef>,
        computed: &[ComputedKey],
        positions: &[usize],
        leading: &[ArrayRef],
        last: &Condition,
    ) -> Result<Probe> {
        if positions.len() != leading.len() + 1 {
            return Err(Error::internal("a probe needs a condition for each column"));
        }
        let mut prefixes = vec![Vec::new()];
        for values in leading {
            let values = encode_distinct(values)?;
            let extend = |prefix| values.iter().map(move |value| join(prefix, value));
            prefixes = prefixes.iter().map(Vec::as_slice).flat_map(extend).collect();
        }
        let suffixes = match last {
            Condition::OneOf(values) => {
                encode_distinct(values)?.into_iter().map(|value| (value.clone(), join(&value, &[0]))).collect()
            }
            Condition::Between(low, high) => vec![encode_bounds(low, high)?],
        };
        let combine = |suffixes: &[(Vec<u8>, Vec<u8>)]| {
            let pairs = prefixes.iter().flat_map(|prefix| suffixes.iter().map(move |suffix| (prefix, suffix)));
            pairs
                .map(|(prefix, (from, to))| KeyRange {
                    from: join(prefix, from),
                    to: join(prefix, to),
                    prefix_bytes: prefix.len(),
                })
                .collect()
        };
        let has_nulls = matches!(last, Condition::Between(Bound::Unbounded, Bound::Unbounded))
            && def.columns.get(positions[leading.len()]).is_none_or(|column| !column.not_null);
        Ok(Probe {
            columns: KeyColumns::new(def, computed, positions),
            values: combine(&suffixes),
            nulls: if has_nulls { combine(&[(vec![NULL], vec![NULL, NULL])]) } else { Vec::new() },
        })
    }
}

/// A half-open range of bytes. An appended zero gives the least string that is greater.
fn encode_bounds(low: &Bound<ArrayRef>, high: &Bound<ArrayRef>) -> Result<(Vec<u8>, Vec<u8>)> {
    let encode_value = |value, tail| Ok::<_, Error>(join(encode(std::slice::from_ref(value))?.row(0).data(), tail));
    let from = match low {
        Bound::Included(value) => encode_value(value, &[])?,
        Bound::Excluded(value) => encode_value(value, &[0])?,
        Bound::Unbounded => Vec::new(),
    };
    let to = match high {
        Bound::Included(value) => encode_value(value, &[0])?,
        Bound::Excluded(value) => encode_value(value, &[])?,
        Bound::Unbounded => vec![NULL],
    };
    Ok((from, to))
}

fn join(first: &[u8], second: &[u8]) -> Vec<u8> {
    [first, second].concat()
}
