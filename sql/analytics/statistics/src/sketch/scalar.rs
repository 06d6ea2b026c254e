//! What the scalar functions over stored sketches share.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryBuilder, Float64Array, Int64Array};
use arrow::datatypes::{DataType, Float64Type};
use datafusion::common::Result;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::check_batch;
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::cast_array;
use sightline_types::error;

use super::aggregate::{is_number, may_be_sketch};
use super::{build_call_error, extract_name};

/// A function of one row, by its arguments and result. NULL arguments give NULL.
#[derive(Clone, Copy, Debug)]
pub(super) enum Body {
    /// `(sketch) → bigint`
    Estimate(fn(&[u8]) -> error::Result<f64>),
    /// `(sketch, sketch) → sketch`
    Combine(fn(&[u8], &[u8]) -> error::Result<Vec<u8>>),
    /// `(sketch, number) → double precision`
    Query(fn(&[u8], f64) -> error::Result<Option<f64>>),
}

impl Body {
    pub(super) fn register(
        self,
        registry: &mut Registry,
        syntax: &'static str,
        description: &'static str,
        example: &'static str,
    ) {
        let function = Function { syntax, body: self, signature: Signature::user_defined(Volatility::Immutable) };
        registry.add(FeatureFunction::scalar(ScalarUDF::new_from_impl(function)).document(
            syntax,
            description,
            example,
        ));
    }
}

#[derive(Debug)]
struct Function {
    syntax: &'static str,
    body: Body,
    signature: Signature,
}

impl PartialEq for Function {
    fn eq(&self, other: &Function) -> bool {
        self.syntax == other.syntax
    }
}

impl Eq for Function {}

impl Hash for Function {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.syntax.hash(state);
    }
}

impl ScalarUDFImpl for Function {
    fn name(&self) -> &str {
        extract_name(self.syntax)
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        match (self.body, types) {
            (Body::Estimate(_), [a]) if may_be_sketch(a) => Ok(vec![DataType::Binary]),
            (Body::Combine(_), [a, b]) if may_be_sketch(a) && may_be_sketch(b) => Ok(vec![DataType::Binary; 2]),
            (Body::Query(_), [a, b]) if may_be_sketch(a) && is_number(b) => Ok(vec![DataType::Binary, b.clone()]),
            (Body::Query(_), [a, b]) if may_be_sketch(a) && b.is_string() => {
                Ok(vec![DataType::Binary, DataType::Float64])
            }
            _ => Err(to_datafusion(build_call_error(self.syntax))),
        }
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(match self.body {
            Body::Estimate(_) => DataType::Int64,
            Body::Combine(_) => DataType::Binary,
            Body::Query(_) => DataType::Float64,
        })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let arrays = args.args.iter().map(|arg| arg.to_array(args.number_rows)).collect::<Result<Vec<_>>>()?;
        let sketches = arrays[0].as_binary::<i32>().iter();
        let result: ArrayRef = match self.body {
            Body::Estimate(estimate) => {
                let counts =
                    sketches.map(|sketch| sketch.map(|sketch| estimate(sketch).map(|n| n.round() as i64)).transpose());
                Arc::new(counts.collect::<error::Result<Int64Array>>().map_err(to_datafusion)?)
            }
            Body::Combine(combine) => {
                let mut combined = BinaryBuilder::new();
                for (a, b) in sketches.zip(arrays[1].as_binary::<i32>()) {
                    combined.append_option(a.zip(b).map(|(a, b)| combine(a, b)).transpose().map_err(to_datafusion)?);
                    check_batch(combined.values_slice().len())?;
                }
                Arc::new(combined.finish())
            }
            Body::Query(query) => {
                let numbers = cast_array(&arrays[1], &DataType::Float64)?;
                let pairs = sketches.zip(numbers.as_primitive::<Float64Type>());
                let answers = pairs.map(|(sketch, x)| sketch.zip(x).map_or(Ok(None), |(sketch, x)| query(sketch, x)));
                Arc::new(answers.collect::<error::Result<Float64Array>>().map_err(to_datafusion)?)
            }
        };
        Ok(ColumnarValue::Array(result))
    }
}
