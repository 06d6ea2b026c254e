//! Turns the values of one column of a table into columns. A layer is a column before and after, so the writers need not know.

use std::collections::HashMap;

use sightline_types::chart_words::Channel::Y;
use sightline_types::function_error::FunctionError;

use super::Data;
use crate::figure::table::is_measure;
use crate::number::Unit;
use crate::sketch::{EXACT_ROWS, Row};
use crate::spec::{Field, Layer, Measure};
use crate::{Result, distinct, invalid};

/// Of measures, over all pivoted values.
const COLUMNS_MAX: usize = 100;
/// As many as an unpivoted table keeps.
const ROWS_MAX: usize = 500;

/// A column of the pivoted table, with a value for each of its rows.
type Column = (Field, Vec<f64>);

impl Data {
    /// Lists the columns that can be pivoted, and pivots the one that was asked for. The result is sorted and paged here.
    ///
    /// # Errors
    /// 42703, 22023; 54000 for too many rows.
    pub(super) fn pivot_table(&mut self) -> Result<()> {
        let (measures, mut keys): (Vec<_>, Vec<_>) = (0..self.rows.len()).partition(|n| is_measure(self, *n));
        if keys.len() > 1 && !measures.is_empty() && self.read <= EXACT_ROWS as u64 {
            self.pivots = keys.iter().map(|n| self.find_field(*n).name.clone()).collect();
        }
        let Some(name) = self.spec.table.pivot.clone() else { return Ok(()) };
        let Some(pivot) = (0..self.rows.len()).find(|n| self.find_field(*n).name == name) else {
            return Err(FunctionError::new("42703", format!("the table has no column \"{name}\" to pivot")));
        };
        let measures = Vec::from_iter(measures.into_iter().filter(|n| *n != pivot));
        keys.retain(|n| *n != pivot);
        if measures.is_empty() || keys.is_empty() {
            return Err(invalid("a table needs two columns of labels and one of amounts to be pivoted"));
        }
        if self.read > EXACT_ROWS as u64 {
            let message = format!("a table can be pivoted with at most {EXACT_ROWS} rows");
            return Err(FunctionError::new("54000", message).hint("Group or filter the rows in the query."));
        }
        let (places, mut columns) = self.group_rows(&keys);
        let mut values = distinct(self.rows[pivot].iter().map(|row| row[Y]));
        let omitted = values.len().saturating_sub((COLUMNS_MAX / measures.len()).max(1));
        if omitted > 0 {
            values.truncate(values.len() - omitted);
            self.warn(format!("the last {omitted} values of \"{name}\" are left out"));
            let footnote =
                self.locale.pick(format!("{omitted} more values of {name}"), format!("另有 {omitted} 个{name}"));
            self.footnotes.push(footnote);
        }
        let labels = Vec::from_iter(values.iter().copied().map(self.reader(pivot, Y, Unit::Plain)));
        self.spec.measures.push(Measure::Additive);
        for (value, label) in values.into_iter().zip(labels) {
            let label = if value.is_nan() {
                self.locale.pick("(null)", "（空）").to_string()
            } else {
                self.name_category(label)
            };
            for measure in &measures {
                let cells = self.collect_cells(*measure, pivot, value, &places, columns[0].1.len())?;
                let own = self.find_field(*measure);
                let is_plain = measures.len() == 1 && columns.iter().all(|(field, _)| field.name != label);
                let name = if is_plain { label.clone() } else { format!("{label} · {}", own.name) };
                // As a sum it is never taken for a label, whatever its name and values.
                columns.push((Field { source: self.spec.measures.len() - 1, name, kind: own.kind }, cells));
            }
        }
        self.replace_columns(columns);
        Ok(())
    }

    fn find_field(&self, layer: usize) -> &Field {
        self.spec.layers[layer].field(Y).expect("each layer of a table is a column")
    }

    /// Returns the new row of each old one, and the columns of the keys.
    fn group_rows(&self, keys: &[usize]) -> (Vec<usize>, Vec<Column>) {
        let mut columns = Vec::from_iter(keys.iter().map(|n| (self.find_field(*n).clone(), Vec::new())));
        let mut known = HashMap::new();
        let place = |at: usize| {
            let values = Vec::from_iter(keys.iter().map(|n| self.rows[*n][at][Y]));
            *known.entry(Vec::from_iter(values.iter().map(|value| value.to_bits()))).or_insert_with(|| {
                columns.iter_mut().zip(values).for_each(|((_, cells), value)| cells.push(value));
                columns[0].1.len() - 1
            })
        };
        let places = (0..self.rows[0].len()).map(place).collect();
        (places, columns)
    }

    /// The cells of one measure for one pivoted value. Rows that share a cell are added up if that is right.
    fn collect_cells(
        &mut self,
        measure: usize,
        pivot: usize,
        value: f64,
        places: &[usize],
        count: usize,
    ) -> Result<Vec<f64>> {
        let (mut cells, mut has_sums) = (vec![f64::NAN; count], false);
        for (at, place) in places.iter().enumerate() {
            let amount = self.rows[measure][at][Y];
            if self.rows[pivot][at][Y].to_bits() == value.to_bits() && !amount.is_nan() {
                has_sums |= !cells[*place].is_nan();
                cells[*place] = if cells[*place].is_nan() { amount } else { cells[*place] + amount };
            }
        }
        let field = self.find_field(measure);
        match self.spec.measure(field) {
            Measure::NonAdditive if has_sums => {
                let message =
                    format!("cannot pivot \"{}\": it is not a sum or a count, and rows share a cell", field.name);
                return Err(invalid(message).hint("Select every column that the query groups by."));
            }
            Measure::Plain if has_sums => {
                self.warn(format!("rows that share a cell of \"{}\" are added up", field.name))
            }
            _ => {}
        }
        Ok(cells)
    }

    fn replace_columns(&mut self, columns: Vec<Column>) {
        let view = &self.spec.table;
        let mut order = Vec::from_iter(0..columns[0].1.len());
        // The columns change with the data, so one that is gone is no error.
        if let Some((_, cells)) = view.sort.unsigned_abs().checked_sub(1).and_then(|n| columns.get(n)) {
            let find_key =
                |at: &usize| if cells[*at].is_nan() { f64::NAN } else { cells[*at] * view.sort.signum() as f64 };
            order.sort_by(|a, b| find_key(a).total_cmp(&find_key(b)));
        }
        self.read = order.len() as u64;
        let shown = Vec::from_iter(order.into_iter().skip(view.offset).take(ROWS_MAX));
        let template = self.spec.layers[0].clone();
        (self.spec.layers, self.rows) = Default::default();
        for (field, cells) in columns {
            let build_row = |at: &usize| {
                let mut row = Row::NULL;
                row[Y] = cells[*at];
                row
            };
            self.rows.push(shown.iter().map(build_row).collect());
            self.spec.layers.push(Layer { fields: vec![(Y, field)], ..template.clone() });
        }
        self.grids = vec![None; self.rows.len()];
    }
}
