//! The scalar functions that stand for gap filling calls in the SQL planner. They have types, but are replaced before they run.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{DataFusionError, Result, internal_err};
use datafusion::logical_expr::simplify::{ExprSimplifyResult, SimplifyContext};
use datafusion::logical_expr::{
    ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_functions::error::{to_datafusion, undefined_function};
use sightline_functions::numeric::NUMERIC;
use sightline_types::error::Error;
use sightline_types::sql_type::SqlType;

use super::arguments::FIXED_ARGUMENTS;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Marker {
    Bucket,
    Locf,
    Interpolate,
}

impl Marker {
    pub(super) const ALL: [Marker; 3] = [Marker::Bucket, Marker::Locf, Marker::Interpolate];

    pub(super) fn name(self) -> &'static str {
        match self {
            Marker::Bucket => "time_bucket_gapfill",
            Marker::Locf => "locf",
            Marker::Interpolate => "interpolate",
        }
    }

    pub(super) fn to_udf(self) -> ScalarUDF {
        ScalarUDF::new_from_impl(MarkerFunction {
            marker: self,
            signature: Signature::variadic_any(Volatility::Immutable),
        })
    }

    /// The marker that an expression calls, and its arguments.
    pub(super) fn match_call(expr: &Expr) -> Option<(Marker, &[Expr])> {
        let Expr::ScalarFunction(call) = expr else { return None };
        call.func.inner().downcast_ref::<MarkerFunction>().map(|function| (function.marker, call.args.as_slice()))
    }

    /// The field of the result of `locf` or `interpolate` over a value.
    pub(super) fn build_fill_field(self, value: &Field) -> Result<Field> {
        let ty = value.data_type();
        match self {
            Marker::Locf => Ok(value.clone().with_nullable(true)),
            _ if ty.is_signed_integer() || ty.is_floating() => Ok(Field::new("", ty.clone(), true)),
            _ if ty.is_decimal() || *ty == NUMERIC => Ok(Field::new("", DataType::Float64, true)),
            _ => Err(self.reject_types()),
        }
    }

    pub(super) fn reject_types(self) -> DataFusionError {
        to_datafusion(undefined_function(self.name()))
    }

    fn reject_placement(self) -> DataFusionError {
        to_datafusion(match self {
            Marker::Bucket => Error::unsupported("time_bucket_gapfill must be a top-level key of GROUP BY")
                .hint("Group by the call itself. The select list may then use it inside an expression."),
            _ => Error::unsupported(format!(
                "{} is only allowed in the select list of a query that groups by time_bucket_gapfill",
                self.name()
            )),
        })
    }
}

/// The type of the buckets of a normalised call.
fn choose_bucket_type(args: &[FieldRef]) -> Option<SqlType> {
    let [width, time, zone, ..] = args else { return None };
    let (width, zone) = (width.data_type(), zone.data_type());
    let is_untyped = |ty: &DataType| ty.is_null() || ty.is_string();
    let ty = match time.data_type() {
        DataType::Timestamp(..) | DataType::Date32 if zone.is_string() => SqlType::TimestampTz,
        _ if !zone.is_null() => return None,
        DataType::Timestamp(_, Some(_)) => SqlType::TimestampTz,
        DataType::Timestamp(_, None) => SqlType::Timestamp,
        DataType::Date32 => SqlType::Date,
        other if other.is_signed_integer() => SqlType::BigInt,
        _ => return None,
    };
    let fits = if ty == SqlType::BigInt { width.is_integer() } else { matches!(width, DataType::Interval(_)) };
    (fits || is_untyped(width)).then_some(ty)
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct MarkerFunction {
    marker: Marker,
    signature: Signature,
}

impl ScalarUDFImpl for MarkerFunction {
    fn name(&self) -> &str {
        self.marker.name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        internal_err!("{} is typed by its fields", self.name())
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let is_point = |field: &FieldRef| match field.data_type() {
            DataType::Struct(fields) => fields.len() == 2,
            other => other.is_null(),
        };
        let is_flag = |field: &FieldRef| matches!(field.data_type(), DataType::Boolean | DataType::Null);
        let field = match (self.marker, args.arg_fields) {
            (Marker::Bucket, fields) if fields.len() < FIXED_ARGUMENTS => return Err(self.marker.reject_placement()),
            (Marker::Bucket, fields) => {
                choose_bucket_type(fields).ok_or_else(|| self.marker.reject_types())?.field("", true)
            }
            (Marker::Locf, [value, rest @ ..]) if rest.len() <= 2 && rest.get(1).is_none_or(is_flag) => {
                self.marker.build_fill_field(value)?
            }
            (Marker::Interpolate, [value, rest @ ..]) if rest.len() <= 2 && rest.iter().all(is_point) => {
                self.marker.build_fill_field(value)?
            }
            _ => return Err(self.marker.reject_types()),
        };
        Ok(Arc::new(field.with_name(self.name())))
    }

    /// A call that reaches the optimizer is misplaced, even if no row would evaluate it.
    fn simplify(&self, _: Vec<Expr>, _: &SimplifyContext) -> Result<ExprSimplifyResult> {
        Err(self.marker.reject_placement())
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> Result<ColumnarValue> {
        Err(self.marker.reject_placement())
    }
}
