//! The call of an overload: its arguments for one batch, and the DataFusion function that runs it.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BinaryBuilder, Int64Array, ListBuilder, StringViewBuilder, new_null_array,
};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{ArrowPrimitiveType, DataType, FieldRef};
use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_functions::check_batch;
use sightline_functions::error::{to_datafusion, undefined_function};
use sightline_functions::input::only_scalar;
use sightline_functions::numeric::cast_array;
use sightline_types::codec::{Format, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use super::{Body, Extent, Implementation, Overload, list_named};

/// The arguments of a call, in their declared types. A constant has one value, whatever the number of rows.
pub struct Call<'a> {
    pub rows: usize,
    /// The session's time zone and output settings.
    pub style: &'a Style,
    arguments: Vec<Argument>,
}

#[derive(Clone)]
pub(super) struct Argument {
    pub(super) values: ArrayRef,
    pub(super) is_constant: bool,
}

impl<'a> Call<'a> {
    pub(super) fn new(arguments: Vec<Argument>, rows: usize, style: &'a Style) -> Call<'a> {
        Call { rows, style, arguments }
    }

    /// The number of arguments.
    pub fn count(&self) -> usize {
        self.arguments.len()
    }

    /// The values of an argument; only one for a constant.
    pub fn array(&self, n: usize) -> &ArrayRef {
        &self.arguments[n].values
    }

    pub fn is_constant(&self, n: usize) -> bool {
        self.arguments[n].is_constant
    }

    pub(super) fn position(&self, n: usize, row: usize) -> usize {
        if self.is_constant(n) { 0 } else { row }
    }

    pub fn is_null(&self, n: usize, row: usize) -> bool {
        self.array(n).is_null(self.position(n, row))
    }

    /// A `bytea`, a `numeric`, or the stored bytes of an extension type.
    pub fn bytes(&self, n: usize, row: usize) -> &[u8] {
        let array = self.array(n);
        let array = array.as_struct_opt().map_or(array, |values| values.column(0));
        match array.as_binary_opt::<i32>() {
            Some(values) => values.value(self.position(n, row)),
            None => array.as_binary::<i64>().value(self.position(n, row)),
        }
    }

    pub fn text(&self, n: usize, row: usize) -> &str {
        self.array(n).as_string_view().value(self.position(n, row))
    }

    pub fn boolean(&self, n: usize, row: usize) -> bool {
        self.array(n).as_boolean().value(self.position(n, row))
    }

    pub fn value<T: ArrowPrimitiveType>(&self, n: usize, row: usize) -> T::Native {
        self.array(n).as_primitive::<T>().value(self.position(n, row))
    }

    /// The elements of an array.
    pub fn list(&self, n: usize, row: usize) -> ArrayRef {
        self.array(n).as_list::<i32>().value(self.position(n, row))
    }

    /// The call without its other arguments, for a function whose result is NULL only if the first is.
    pub fn keep_first(&self) -> Call<'a> {
        Call::new(self.arguments[..1].to_vec(), self.rows, self.style)
    }

    /// The rows in which an argument is NULL.
    fn find_nulls(&self) -> Option<NullBuffer> {
        if self.arguments.iter().any(|argument| argument.is_constant && argument.values.is_null(0)) {
            return Some(NullBuffer::new_null(self.rows));
        }
        let columns = self.arguments.iter().filter(|argument| !argument.is_constant);
        NullBuffer::union_many(columns.map(|argument| argument.values.nulls()))
    }

    /// Computes one value for each row without a NULL argument.
    ///
    /// # Errors
    /// Those of `compute`; 53200 if the result is too large for one batch.
    pub fn map<A, T>(&self, mut compute: impl FnMut(usize) -> Result<Option<T>>) -> Result<ArrayRef>
    where
        A: Array + FromIterator<Option<T>> + 'static,
    {
        let nulls = self.find_nulls();
        let is_null = |row: usize| nulls.as_ref().is_some_and(|nulls| nulls.is_null(row));
        let mut values = Vec::with_capacity(self.rows);
        for row in 0..self.rows {
            values.push(if is_null(row) { None } else { compute(row)? });
        }
        let array = A::from_iter(values);
        check_size(array.get_buffer_memory_size())?;
        Ok(Arc::new(array))
    }

    /// As [`map`](Call::map), for `text[]`.
    ///
    /// # Errors
    /// As [`map`](Call::map).
    pub fn map_text_arrays<T: AsRef<str>>(
        &self,
        mut compute: impl FnMut(usize) -> Result<Vec<Option<T>>>,
    ) -> Result<ArrayRef> {
        let (nulls, mut lists, mut bytes) = (self.find_nulls(), ListBuilder::new(StringViewBuilder::new()), 0);
        for row in 0..self.rows {
            let texts = nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)).then(|| compute(row)).transpose()?;
            let measure = |text: &Option<T>| size_of::<u128>() + text.as_ref().map_or(0, |text| text.as_ref().len());
            bytes += texts.iter().flatten().map(measure).sum::<usize>();
            check_size(bytes)?;
            lists.append_option(texts);
        }
        Ok(Arc::new(lists.finish()))
    }

    /// As [`map`](Call::map), for an extension type. `compute` writes the stored bytes, or returns false for NULL.
    ///
    /// # Errors
    /// As [`map`](Call::map).
    pub fn map_values(
        &self,
        ty: ExtensionType,
        mut compute: impl FnMut(usize, &mut Vec<u8>) -> Result<bool>,
    ) -> Result<ArrayRef> {
        let nulls = self.find_nulls();
        let (mut values, mut value) = (BinaryBuilder::with_capacity(self.rows, 0), Vec::new());
        for row in 0..self.rows {
            value.clear();
            if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) && compute(row, &mut value)? {
                check_size(values.values_slice().len() + value.len())?;
                values.append_value(&value);
            } else {
                values.append_null();
            }
        }
        Ok(ty.wrap(values.finish()))
    }
}

fn check_size(bytes: usize) -> Result<()> {
    check_batch(bytes).map_err(|_| {
        let detail = format!("A function needs more than {bytes} bytes for one batch of rows.");
        Error::new(SqlState::OUT_OF_MEMORY, "out of memory").detail(detail)
    })
}

/// An overload as a function of DataFusion, bound to a session's settings.
#[derive(Clone)]
pub(super) struct Bound {
    /// Tells it from all others with these settings.
    name: String,
    arguments: Vec<DataType>,
    result: SqlType,
    body: Body,
    format: Format,
    style: Style,
    signature: Signature,
    extents: Option<[Extent; 2]>,
}

impl Bound {
    /// None for an aggregate.
    pub(super) fn new(overload: &Overload, format: &Format) -> Option<Bound> {
        let Implementation::Scalar { result, body } = &overload.implementation else { return None };
        let volatility = if overload.is_stable { Volatility::Stable } else { Volatility::Immutable };
        Some(Bound {
            name: overload.signature(),
            arguments: overload.arguments.iter().map(SqlType::arrow).collect(),
            result: result.clone(),
            body: body.clone(),
            format: format.clone(),
            style: Style::new(format),
            signature: match overload.arguments.len() {
                0 => Signature::nullary(volatility),
                count => Signature::any(count, volatility),
            },
            extents: overload.extents.clone(),
        })
    }

    /// The same operator with an array on its right side, computed by what `wrap` makes of its body.
    pub(super) fn quantify(mut self, quantifier: &str, array: &SqlType, wrap: impl FnOnce(Body) -> Body) -> Bound {
        self.arguments[1] = array.arrow();
        Bound { name: format!("{} {quantifier}", self.name), body: wrap(self.body), extents: None, ..self }
    }

    pub(super) fn call(self, arguments: Vec<Expr>) -> Expr {
        ScalarUDF::from(self).call(arguments)
    }
}

/// For an operator [with extents](Overload::with_extents): the functions for the least and the greatest code of each operand.
pub fn find_extent_limits(function: &ScalarUDF) -> Option<[[Arc<ScalarUDF>; 2]; 2]> {
    let operator = function.inner().downcast_ref::<Bound>()?;
    let extents = operator.extents.as_ref()?;
    let build = |operand: usize, end: usize| {
        let extent = extents[operand].clone();
        Arc::new(ScalarUDF::from(Bound {
            name: format!("limit {end} of operand {operand} of {}", operator.name),
            arguments: vec![operator.arguments[operand].clone()],
            result: SqlType::BigInt,
            body: Arc::new(move |call| call.map::<Int64Array, _>(|row| Ok(Some(extent(call, row)[end])))),
            signature: Signature::any(1, Volatility::Immutable),
            extents: None,
            ..operator.clone()
        }))
    };
    Some([0, 1].map(|operand| [0, 1].map(|end| build(operand, end))))
}

impl std::fmt::Debug for Bound {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name)
    }
}

impl PartialEq for Bound {
    fn eq(&self, other: &Bound) -> bool {
        self.name == other.name && self.format == other.format
    }
}

impl Eq for Bound {}

impl Hash for Bound {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

/// Passes may leave a value in another Arrow type than the planner foresaw, and the optimizer tries NULLs without a type.
fn conform(array: ArrayRef, ty: &DataType) -> PlanResult<ArrayRef> {
    Ok(match array.data_type() {
        given if given == ty => array,
        DataType::Null => new_null_array(ty, array.len()),
        _ => cast_array(&array, ty)?,
    })
}

impl ScalarUDFImpl for Bound {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Ok(self.result.arrow())
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs<'_>) -> PlanResult<FieldRef> {
        Ok(self.result.field_ref(&self.name))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let mut arguments = Vec::with_capacity(args.args.len());
        for (value, ty) in args.args.iter().zip(&self.arguments) {
            arguments.push(match value {
                ColumnarValue::Array(array) => Argument { values: conform(array.clone(), ty)?, is_constant: false },
                ColumnarValue::Scalar(value) => Argument { values: conform(value.to_array()?, ty)?, is_constant: true },
            });
        }
        let rows = arguments.iter().find(|argument| !argument.is_constant).map(|argument| argument.values.len());
        let result = (self.body)(&Call::new(arguments, rows.unwrap_or(1), &self.style)).map_err(to_datafusion)?;
        let result = conform(result, &self.result.arrow())?;
        Ok(match rows {
            Some(_) => ColumnarValue::Array(result),
            None => ColumnarValue::Scalar(only_scalar(&result)?),
        })
    }
}

/// Stands for a function that exists only as overloads, until its call is resolved.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Placeholder {
    name: String,
    signature: Signature,
}

/// What the SQL planner gets for a name that no other function has.
pub fn find_placeholder(name: &str) -> Option<Arc<ScalarUDF>> {
    let is_known = name == super::quantified::FUNCTION || list_named(name).any(Overload::is_scalar_function);
    let signature = || Signature::variadic_any(Volatility::Immutable);
    is_known.then(|| Arc::new(ScalarUDF::from(Placeholder { name: name.to_string(), signature: signature() })))
}

impl ScalarUDFImpl for Placeholder {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Err(to_datafusion(undefined_function(&self.name)))
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        Err(to_datafusion(undefined_function(&self.name)))
    }
}
