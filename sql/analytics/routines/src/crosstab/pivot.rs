//! Folds consecutive rows with one name into a row of the result. As in PostgreSQL, values are compared and converted as text.

use std::collections::HashMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::sort_to_indices;
use arrow::datatypes::{Field, Schema};
use sightline_plan::DomainChecks;
use sightline_plan::relation_function::{Processor, Run, Worker};
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(super) struct Layout {
    /// The types of the source query and of any category query. Their batches have the row's number before those columns.
    pub(super) inputs: Vec<Vec<SqlType>>,
    pub(super) result: Vec<SqlType>,
    pub(super) checks: Vec<Option<DomainChecks>>,
    pub(super) style: Style,
    /// An error of planning that is reported only if the plan runs.
    pub(super) failure: Option<Error>,
}

pub(super) struct Pivot(pub(super) Arc<Layout>);

impl fmt::Debug for Pivot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Pivot").field(&self.0.result).finish()
    }
}

pub(super) fn refuse_categories() -> Error {
    Error::new(SqlState::SYNTAX_ERROR, "provided \"categories\" SQL must return 1 column of at least one row")
}

impl Processor for Pivot {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(self.0.result.iter().enumerate().map(|(n, ty)| ty.field(&format!("c{n}"), true)).collect())
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        if let Some(error) = &self.0.failure {
            return Err(error.again());
        }
        let categories = run.side_inputs.first().map(|rows| self.0.index_categories(rows, run)).transpose()?;
        Ok(Box::new(PivotWorker { layout: self.0.clone(), categories, rows: Vec::new(), next_column: 0 }))
    }

    fn is_cacheable(&self) -> bool {
        self.0.failure.is_none() && self.0.checks.iter().all(Option::is_none)
    }
}

impl Layout {
    /// The number of columns before the category: the row name, and those that are copied from its first row.
    fn count_leading(&self) -> usize {
        self.inputs[0].len() - 2
    }

    /// The result column of each category.
    fn index_categories(&self, rows: &RecordBatch, run: &Run) -> Result<HashMap<String, usize>> {
        run.reserve(rows.get_array_memory_size() + rows.num_rows() * size_of::<(String, usize)>())?;
        let (cells, mut columns) = (Cells::new(rows.column(1), &self.inputs[1][0])?, HashMap::new());
        for (column, row) in (self.count_leading()..).zip(sort_to_indices(rows.column(0), None, None)?.values()) {
            let message = "provided \"categories\" SQL must not return NULL values";
            let name = cells
                .format_text(*row as usize, &self.style)
                .ok_or_else(|| Error::new(SqlState::SYNTAX_ERROR, message))?;
            if columns.insert(name, column).is_some() {
                return Err(Error::new(SqlState::DUPLICATE_OBJECT, "duplicate category name"));
            }
        }
        Ok(columns)
    }

    fn check_width(&self, categories: usize) -> Result<()> {
        let (declared, found) = (self.result.len(), self.count_leading() + categories);
        match categories {
            0 => Err(refuse_categories()),
            _ if declared == found => Ok(()),
            _ => Err(Error::new(SqlState::SYNTAX_ERROR, "invalid return type")
                .detail(format!("{declared} columns are declared, but the queries make {found}."))),
        }
    }
}

struct PivotWorker {
    layout: Arc<Layout>,
    categories: Option<HashMap<String, usize>>,
    /// The last one may go on in the next batch.
    rows: Vec<Vec<Option<String>>>,
    /// Where the next value goes if there are no categories.
    next_column: usize,
}

impl PivotWorker {
    fn emit_rows(&mut self, count: usize, run: &mut Run) -> Result<()> {
        let mut columns = Vec::new();
        for (n, (ty, checks)) in self.layout.result.iter().zip(&self.layout.checks).enumerate() {
            let mut builder = ColumnBuilder::with_capacity(ty, count);
            for row in &self.rows[..count] {
                match &row[n] {
                    Some(text) => builder.append_text(text, &self.layout.style)?,
                    None => builder.append_null(),
                }
            }
            let column = builder.finish()?;
            checks.iter().try_for_each(|checks| checks.check(&column))?;
            columns.push(column);
        }
        self.rows.drain(..count);
        run.emit(columns)
    }
}

impl Worker for PivotWorker {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        let (layout, leading, width) = (&self.layout, self.layout.count_leading(), self.layout.result.len());
        self.categories.iter().try_for_each(|categories| layout.check_width(categories.len()))?;
        run.reserve(batch.get_array_memory_size() + batch.num_rows() * width * size_of::<String>())?;
        let cells = batch.columns()[1..].iter().zip(&layout.inputs[0]).map(|(values, ty)| Cells::new(values, ty));
        let cells = cells.collect::<Result<Vec<_>>>()?;
        for row in 0..batch.num_rows() {
            let read_text = |column: usize| cells[column].format_text(row, &layout.style);
            if self.rows.last().is_none_or(|last| last[0] != read_text(0)) {
                self.rows.push((0..leading).map(read_text).chain(std::iter::repeat(None)).take(width).collect());
                self.next_column = leading;
            }
            let column = match &self.categories {
                Some(categories) => read_text(leading).and_then(|name| categories.get(&name).copied()),
                None => Some(self.next_column),
            };
            self.next_column += 1;
            if let Some(cell) = column.and_then(|column| self.rows.last_mut()?.get_mut(column)) {
                *cell = read_text(leading + 1);
            }
        }
        self.emit_rows(self.rows.len().saturating_sub(1), run)
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        self.emit_rows(self.rows.len(), run)
    }
}
