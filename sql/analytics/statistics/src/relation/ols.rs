//! `ols`: ordinary least squares with an intercept. Givens rotations fold each row into the triangular factor of a QR
//! decomposition, so it streams, and avoids the squared condition number of the normal equations.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringViewArray};
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use nalgebra::{DMatrix, DVector};
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::{Variable, check_width, collect_finite, list_variables, number_columns, read_columns};
use crate::distribution::compute_t_tails;

/// A column is collinear if the earlier ones leave less than this share of its length unexplained.
const INDEPENDENCE_MIN: f64 = 1e-9;
/// Residuals below this share of the length of y are rounding errors.
const RESIDUAL_MIN: f64 = 1e-13;

pub(super) fn register(registry: &mut Registry) {
    RelationFunction { name: "ols", parameters: &["query", "y"], required: 2, plan: plan_ols }.register(
        registry,
        "The linear regression of one column of a query on all others.",
        "SELECT * FROM ols((SELECT n, 2 * n + n % 3 AS cost FROM generate_series(1, 20) n), y => cost)",
    );
}

fn plan_ols(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let query = call.query("query")?;
    let expr = call.column("y", &query)?.ok_or_else(|| Error::internal("ols has no y"))?;
    let mut variables = list_variables(&query);
    let in_y = Vec::from_iter(expr.column_refs().into_iter().cloned());
    variables.retain(|variable| variable.expr.try_as_col().is_none_or(|column| !in_y.contains(column)));
    let terms = std::iter::once("intercept").chain(variables.iter().map(|variable| variable.name.as_str()));
    let regression = Regression { terms: terms.map(str::to_string).collect() };
    variables.push(Variable { name: "y".to_string(), ty: call.type_of(&expr, &query)?, expr });
    check_width(call, variables.len())?;
    let convert = |variable: &Variable| {
        variable.cast_to_double().ok_or_else(|| {
            let message =
                format!("\"{}\" of ols must be a number or a boolean, not type {}", variable.name, variable.ty);
            Error::new(SqlState::DATATYPE_MISMATCH, message)
                .hint("Leave the column out of the query, or compare it with each category to make boolean columns.")
        })
    };
    let columns = variables.iter().map(convert).collect::<Result<_>>()?;
    call.process(number_columns(query, columns), Vec::new(), Vec::new(), Feed::Batches { parallel: false }, regression)
}

#[derive(Debug)]
struct Regression {
    terms: Vec<String>,
}

impl Processor for Regression {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        let numbers = ["estimate", "std_error", "t", "p_value", "r2"].map(|name| SqlType::Double.field(name, true));
        Ok(std::iter::once(SqlType::Text.field("term", true)).chain(numbers).collect())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        let width = self.terms.len() + 1;
        let factor = vec![vec![0.0; width]; width];
        Ok(Box::new(Solver { terms: self.terms.clone(), factor, origin: Vec::new(), count: 0 }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

struct Solver {
    terms: Vec<String>,
    /// The rows of R. Its columns are the constant, the features and y.
    factor: Vec<Vec<f64>>,
    /// The first row's features and y. Subtracting them keeps the digits of columns far from zero.
    origin: Vec<f64>,
    count: usize,
}

impl Solver {
    fn rotate_in(&mut self, row: &mut [f64]) {
        for (n, upper) in self.factor.iter_mut().enumerate() {
            if row[n] != 0.0 {
                let length = upper[n].hypot(row[n]);
                let (cos, sin) = (upper[n] / length, row[n] / length);
                for (kept, new) in upper[n..].iter_mut().zip(&mut row[n..]) {
                    (*kept, *new) = (cos * *kept + sin * *new, cos * *new - sin * *kept);
                }
            }
        }
    }

    /// The length of a column around its mean.
    fn measure_spread(&self, column: usize) -> f64 {
        self.factor[1..].iter().fold(0.0, |length, row| row[column].hypot(length))
    }

    fn check_solvable(&self) -> Result<()> {
        let reject = |message: String| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        let terms = self.terms.len();
        if self.count <= terms {
            return reject(format!("ols needs at least {} rows without NULLs, but has {}", terms + 1, self.count));
        } else if !self.factor.iter().flatten().all(|value| value.is_finite()) {
            return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow"));
        }
        match (1..terms).find(|n| self.factor[*n][*n] <= INDEPENDENCE_MIN * self.measure_spread(*n)) {
            Some(n) => {
                reject(format!("column \"{}\" is constant or a combination of the columns before it", self.terms[n]))
            }
            None => Ok(()),
        }
    }
}

impl Worker for Solver {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        run.reserve(self.factor.len() * (batch.num_rows() + 3 * self.factor.len()) * size_of::<f64>())?;
        let (columns, mut row) = (read_columns(batch), Vec::new());
        for n in (0..batch.num_rows()).filter(|n| columns.iter().all(|column| column[*n].is_finite())) {
            run.check()?;
            if self.count == 0 {
                self.origin = columns.iter().map(|column| column[n]).collect();
            }
            row.clear();
            row.push(1.0);
            row.extend(columns.iter().zip(&self.origin).map(|(column, origin)| column[n] - origin));
            self.rotate_in(&mut row);
            self.count += 1;
        }
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        self.check_solvable()?;
        let terms = self.terms.len();
        let inverse = DMatrix::from_fn(terms, terms, |i, j| self.factor[i][j])
            .solve_upper_triangular(&DMatrix::identity(terms, terms));
        let mut inverse: DMatrix<f64> = inverse.ok_or_else(|| Error::internal("the factor of ols is singular"))?;
        // Moving the origin back changes only the intercept.
        for j in 0..terms {
            inverse[(0, j)] -= (1..terms).map(|i| self.origin[i - 1] * inverse[(i, j)]).sum::<f64>();
        }
        let mut estimates = &inverse * DVector::from_fn(terms, |i, _| self.factor[i][terms]);
        estimates[0] += self.origin[terms - 1];

        let (spread, df) = (self.measure_spread(terms), (self.count - terms) as f64);
        let residual =
            Some(self.factor[terms][terms]).filter(|residual| *residual > RESIDUAL_MIN * spread).unwrap_or(0.0);
        let errors = Vec::from_iter(inverse.row_iter().map(|row| row.norm() * residual / df.sqrt()));
        let ts = Vec::from_iter(estimates.iter().zip(&errors).map(|(estimate, error)| estimate / error));
        run.emit(vec![
            Arc::new(StringViewArray::from_iter_values(&self.terms)) as ArrayRef,
            collect_finite(estimates.iter().copied()),
            collect_finite(errors),
            collect_finite(ts.iter().copied()),
            collect_finite(ts.iter().map(|t| if t.is_finite() { compute_t_tails(*t, df) } else { f64::NAN })),
            collect_finite(vec![1.0 - (residual / spread).powi(2); terms]),
        ])
    }
}
