//! What aggregates share that need all rows of a group, in an order: the rows, sorted when the group ends.
//!
//! The planner writes `f(d) WITHIN GROUP (ORDER BY x DESC)` as `f(spec, d, x)`: the first argument says how each of the
//! last ones is ordered, so that DataFusion need not sort its input.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, new_empty_array};
use arrow::compute::{SortColumn, SortOptions, concat, lexsort_to_indices, take};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion_common::utils::SingleRowListArrayBuilder;
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::StateFieldsArgs;

use super::size::{ARRAY_BYTES, copied_bytes, shared_bytes};
use crate::comparable::comparable;

/// The working memory of a sort for each row: indices, and keys paired with them. The pool charges an aggregate twice its size,
/// so this is half of what is needed.
const SORT_ROW_BYTES: usize = 16;
/// Groups are evaluated one at a time, so working memory is counted only for groups with more rows than this.
const LARGE_GROUP_ROWS: usize = 16 * 1024;
/// With many groups each batch brings a group only a few rows. Chunks with fewer rows than this are merged …
const SMALL_CHUNK_ROWS: usize = 256;
/// … once there are this many in a row.
const SMALL_CHUNKS_MAX: usize = 16;

/// How the columns of an order are sorted, as the planner writes it: for each two letters, `a` or `d` for the direction,
/// `f` or `l` for NULLs first or last, with commas between.
pub fn order_spec(columns: impl IntoIterator<Item = SortOptions>) -> String {
    let one =
        |o: SortOptions| format!("{}{}", if o.descending { 'd' } else { 'a' }, if o.nulls_first { 'f' } else { 'l' });
    columns.into_iter().map(one).collect::<Vec<_>>().join(",")
}

/// Reads what [`order_spec`] wrote.
pub(super) fn sort_options(spec: &str) -> Vec<SortOptions> {
    let columns = spec.split(',').filter(|c| !c.is_empty());
    columns.map(|c| SortOptions { descending: c.starts_with('d'), nulls_first: c.ends_with('f') }).collect()
}

/// The rows of a group: some columns of which the first row counts, and some that are collected.
#[derive(Debug)]
pub(super) struct Collected {
    fields: Vec<FieldRef>,
    chunks: Vec<Vec<ArrayRef>>,
    /// The spec and the direct arguments.
    pub(super) direct: Vec<ScalarValue>,
    seen: bool,
    /// What the chunks hold. They are slices of batches that all groups share, so each counts its rows only.
    bytes: usize,
    rows: usize,
    /// How many of the last chunks are small and not merged yet.
    small_chunks: usize,
    /// The working memory that evaluation needs for each row.
    row_overhead: usize,
}

impl Collected {
    /// Of arguments of these fields, the first `direct` ones are the same for the whole group.
    pub(super) fn new(fields: &[FieldRef], direct: usize) -> Result<Collected> {
        let (first, rest) = fields.split_at(direct);
        let chunks = vec![Vec::new(); rest.len()];
        let direct = first.iter().map(|field| ScalarValue::try_from(field.data_type())).collect::<Result<Vec<_>>>()?;
        let (fields, row_overhead) = (rest.to_vec(), SORT_ROW_BYTES);
        Ok(Collected { fields, chunks, direct, seen: false, bytes: 0, rows: 0, small_chunks: 0, row_overhead })
    }

    /// For an aggregate that needs less working memory than a sort.
    pub(super) fn with_row_overhead(self, row_overhead: usize) -> Collected {
        Collected { row_overhead, ..self }
    }

    pub(super) fn add(&mut self, values: &[ArrayRef]) -> Result<()> {
        if values.first().is_none_or(|v| v.is_empty()) {
            return Ok(());
        }
        let (direct, rest) = values.split_at(self.direct.len());
        self.set_direct(direct, 0)?;
        self.append(rest)
    }

    fn set_direct(&mut self, direct: &[ArrayRef], row: usize) -> Result<()> {
        if !self.seen {
            self.direct = direct.iter().map(|v| ScalarValue::try_from_array(v, row)).collect::<Result<_>>()?;
            self.seen = true;
        }
        Ok(())
    }

    fn append(&mut self, columns: &[ArrayRef]) -> Result<()> {
        for (chunks, column) in self.chunks.iter_mut().zip(columns) {
            self.bytes += copied_bytes(column) + shared_bytes(column);
            chunks.push(column.clone());
        }
        let rows = columns.first().map_or(0, |column| column.len());
        self.rows += rows;
        self.small_chunks = if rows < SMALL_CHUNK_ROWS { self.small_chunks + 1 } else { 0 };
        if self.small_chunks == SMALL_CHUNKS_MAX {
            for chunks in &mut self.chunks {
                let small = chunks.split_off(chunks.len() - SMALL_CHUNKS_MAX);
                let merged = concat(&small.iter().map(AsRef::as_ref).collect::<Vec<_>>())?;
                // Otherwise each group would list the text buffers of every batch.
                chunks.push(match merged.as_string_view_opt() {
                    Some(views) => Arc::new(views.gc()),
                    None => merged,
                });
            }
            self.small_chunks = 0;
        }
        Ok(())
    }

    /// The chunks of the first collected column.
    pub(super) fn first_chunks(&self) -> &[ArrayRef] {
        &self.chunks[0]
    }

    /// The collected columns, each in one piece.
    pub(super) fn columns(&mut self) -> Result<Vec<ArrayRef>> {
        for (chunks, field) in self.chunks.iter_mut().zip(&self.fields) {
            let whole = match chunks.as_slice() {
                [] => new_empty_array(field.data_type()),
                [one] => one.clone(),
                many => concat(&many.iter().map(AsRef::as_ref).collect::<Vec<_>>())?,
            };
            *chunks = vec![whole];
        }
        self.small_chunks = 0;
        Ok(self.chunks.iter().map(|chunks| chunks[0].clone()).collect())
    }

    /// Values of the last of the collected columns, as what they are compared by.
    pub(super) fn keys(&self, columns: &[ArrayRef]) -> Result<Vec<ArrayRef>> {
        let fields = &self.fields[self.fields.len() - columns.len()..];
        columns.iter().zip(fields).map(|(column, field)| comparable(column, field)).collect()
    }

    /// The spec of the order; empty if there was no row.
    pub(super) fn spec(&self) -> &str {
        match self.direct.first() {
            Some(ScalarValue::Utf8(Some(spec)) | ScalarValue::Utf8View(Some(spec))) => spec,
            _ => "",
        }
    }

    pub(super) fn size(&self) -> usize {
        let column = |chunks: &Vec<ArrayRef>| {
            size_of_val(chunks) + chunks.capacity() * size_of::<ArrayRef>() + chunks.len() * ARRAY_BYTES
        };
        let headers = self.chunks.iter().map(column).sum::<usize>();
        let working = if self.rows > LARGE_GROUP_ROWS { self.rows * self.row_overhead } else { 0 };
        size_of_val(self) + self.bytes + headers + working + self.direct.iter().map(ScalarValue::size).sum::<usize>()
    }

    pub(super) fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let columns = self.columns()?;
        let lists = columns.into_iter().map(|c| SingleRowListArrayBuilder::new(c).build_list_scalar());
        Ok(self.direct.iter().cloned().chain(lists).collect())
    }

    pub(super) fn merge(&mut self, states: &[ArrayRef]) -> Result<()> {
        let direct = self.direct.len();
        for row in 0..states.first().map_or(0, |s| s.len()) {
            let lists = states[direct..].iter().map(|s| s.as_list::<i32>().value(row)).collect::<Vec<_>>();
            let rows = lists.first().map_or(0, |l| l.len());
            if rows == 0 {
                continue;
            }
            self.set_direct(&states[..direct], row)?;
            self.append(&lists)?;
        }
        Ok(())
    }
}

/// The state's fields: direct arguments as they are, collected ones as lists.
pub(super) fn state_fields(args: &StateFieldsArgs, direct: usize) -> Vec<FieldRef> {
    let field = |(n, input): (usize, &FieldRef)| {
        let ty = match n < direct {
            true => input.data_type().clone(),
            false => DataType::List(Arc::new(Field::new_list_field(input.data_type().clone(), true))),
        };
        Arc::new(Field::new(format!("{}[{n}]", args.name), ty, true))
    };
    args.input_fields.iter().enumerate().map(field).collect()
}

/// The columns sorted by some of themselves.
pub(super) fn sorted(columns: &[ArrayRef], keys: &[ArrayRef], options: &[SortOptions]) -> Result<Vec<ArrayRef>> {
    let sort = keys.iter().zip(options).map(|(values, o)| SortColumn { values: values.clone(), options: Some(*o) });
    let sort = sort.collect::<Vec<_>>();
    if sort.is_empty() {
        return Ok(columns.to_vec());
    }
    let indices = lexsort_to_indices(&sort, None)?;
    columns.iter().map(|c| Ok(take(c, &indices, None)?)).collect()
}

/// The rows where none of the columns is NULL.
pub(super) fn without_nulls(columns: Vec<ArrayRef>, checked: usize) -> Result<Vec<ArrayRef>> {
    let Some(nulls) = columns.get(checked).and_then(|c| c.logical_nulls()).filter(|n| n.null_count() > 0) else {
        return Ok(columns);
    };
    let keep = arrow::array::BooleanArray::new(nulls.into_inner(), None);
    columns.iter().map(|c| Ok(arrow::compute::filter(c, &keep)?)).collect()
}
