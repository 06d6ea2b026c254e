//! `+ - * / % ^` and the sign, over arrays.

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::Int64Type;
use datafusion_common::Result;
use sightline_numeric::{Numeric, Short};

use super::{Numbers, Packing, map, map_as, map_short};
use crate::error::refused;

/// What is done with two numbers, or, for [`Negate`](Operator::Negate), with one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,
    Negate,
}

impl Operator {
    /// The name of PostgreSQL's function.
    pub fn name(self) -> &'static str {
        match self {
            Operator::Add => "numeric_add",
            Operator::Subtract => "numeric_sub",
            Operator::Multiply => "numeric_mul",
            Operator::Divide => "numeric /",
            Operator::Modulo => "numeric_mod",
            Operator::Power => "numeric_power",
            Operator::Negate => "numeric_uminus",
        }
    }
}

/// The results, row by row.
///
/// # Errors
/// 22003, 22012, 2201F.
pub fn operate(operator: Operator, args: &[ArrayRef]) -> Result<ArrayRef> {
    operate_as(Packing::Stored, operator, args)
}

/// As [`operate`], with results in either form.
///
/// # Errors
/// 22003, 22012, 2201F.
pub fn operate_as(packing: Packing, operator: Operator, args: &[ArrayRef]) -> Result<ArrayRef> {
    // Each operation is inlined into a loop of its own.
    match operator {
        Operator::Add => combine(packing, args, Short::checked_add, Numeric::add),
        Operator::Subtract => combine(packing, args, Short::checked_sub, Numeric::subtract),
        Operator::Multiply => combine(packing, args, Short::checked_mul, Numeric::multiply),
        Operator::Divide => combine(packing, args, Short::checked_div, Numeric::divide),
        Operator::Modulo => combine(packing, args, |_, _| None, Numeric::modulo),
        Operator::Power => combine(packing, args, |_, _| None, Numeric::power),
        Operator::Negate => {
            let x = Numbers::new(&args[0])?;
            map_as(packing, args, args[0].len(), |row| Ok(Some(x.value(row).negate())))
        }
    }
}

fn combine(
    packing: Packing,
    args: &[ArrayRef],
    short: impl Fn(Short, Short) -> Option<Short>,
    f: impl Fn(&Numeric, &Numeric) -> sightline_numeric::Result<Numeric>,
) -> Result<ArrayRef> {
    let (x, y) = (Numbers::new(&args[0])?, Numbers::new(&args[1])?);
    let short = |row| short(x.read_short(row)?, y.read_short(row)?);
    map_short(packing, args, args[0].len(), short, |row| f(&x.value(row), &y.value(row)).map(Some).map_err(refused))
}

/// The variance, or with `root` the standard deviation, from counts, sums and sums of squares.
///
/// # Errors
/// 22003.
pub fn spread(args: &[ArrayRef], sample: bool, root: bool) -> Result<ArrayRef> {
    let counts = args[0].as_primitive::<Int64Type>();
    let (sums, squares) = (Numbers::new(&args[1])?, Numbers::new(&args[2])?);
    map(args, args[0].len(), |row| {
        let count = counts.value(row);
        if count < 1 + i64::from(sample) {
            return Ok(None);
        }
        Numeric::spread(count, &sums.value(row), &squares.value(row), sample, root).map(Some).map_err(refused)
    })
}
