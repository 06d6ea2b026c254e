//! The function that the planner makes of `TRY_CAST(value AS type)`: a cast that returns NULL for a bad value.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, FieldRef, Schema};
use datafusion::common::{DFSchema, Result as PlanResult};
use datafusion::logical_expr::execution_props::ExecutionProps;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility, col,
};
use datafusion::physical_expr::create_physical_expr;
use sightline_context::error::from_datafusion;
use sightline_context::feature_function::FeatureFunction;
use sightline_context::query::QueryContext;
use sightline_context::registry::{FunctionFamily, Registry};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_passes::coerce::cast_semantics::with_meaning;
use sightline_plan::relation_function::cast_to;
use sightline_plan::{DomainChecks, TRY_CAST_PREFIX};
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::codec::{Format, Style};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use crate::row_errors::{evaluate_as, is_data_error, isolate_errors};

const VALUE: &str = "value";

pub(super) fn register(registry: &mut Registry) {
    registry.add(FunctionFamily {
        argument_type: |name, _| name.starts_with(TRY_CAST_PREFIX).then_some(SqlType::Text),
        ..FunctionFamily::new([], bind_function)
    });
    registry.add(FeatureFunction::external("try_cast").document(
        "try_cast(value AS type)",
        "A cast that returns NULL for a value that it cannot convert. See [Data quality](quality.md#cleaning-functions).",
        "SELECT try_cast(v AS integer) FROM (VALUES ('12'), ('n/a')) t (v)",
    ));
}

fn bind_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let ty = SqlType::parse(name.strip_prefix(TRY_CAST_PREFIX)?)?;
    let item = if let SqlType::Array(item) = ty.base() { item.base() } else { ty.base() };
    let checks = match item {
        SqlType::Reg(_) => Err(Error::unsupported(format!("TRY_CAST to type {ty} is not supported"))),
        _ => DomainChecks::of(ctx, &ty),
    };
    let volatility = if matches!(checks, Ok(None)) { Volatility::Immutable } else { Volatility::Stable };
    let (name, format, signature) = (name.to_string(), ctx.settings.format(), Signature::any(1, volatility));
    Some(Arc::new(ScalarUDF::new_from_impl(TryCast { name, ty, checks, format, signature })))
}

#[derive(Debug)]
struct TryCast {
    name: String,
    ty: SqlType,
    /// An error is reported when the call is planned.
    checks: Result<Option<DomainChecks>>,
    format: Format,
    signature: Signature,
}

impl TryCast {
    fn convert(&self, values: ArrayRef, field: &Field) -> Result<ArrayRef> {
        if values.data_type().is_null() {
            return Ok(new_null_array(&self.ty.arrow(), values.len()));
        }
        let is_text = matches!(SqlType::of_field(field), SqlType::Text | SqlType::Varchar(_));
        if is_text && is_parsed_in_one_step(&self.ty) {
            self.parse_texts(&values)
        } else {
            self.cast_rows(values, field)
        }
    }

    /// The usual case, which costs the same however many values are bad.
    fn parse_texts(&self, values: &ArrayRef) -> Result<ArrayRef> {
        let (texts, style) = (cast(values, &DataType::Utf8View)?, Style::new(&self.format));
        let mut column = ColumnBuilder::with_capacity(&self.ty, values.len());
        for text in texts.as_string_view() {
            match text.map(|text| column.append_text(text, &style)) {
                Some(Ok(())) => {}
                Some(Err(error)) if !is_data_error(&error) => return Err(error),
                _ => column.append_null(),
            }
        }
        column.finish()
    }

    fn cast_rows(&self, values: ArrayRef, field: &Field) -> Result<ArrayRef> {
        let field = field.clone().with_name(VALUE).with_data_type(values.data_type().clone()).with_nullable(true);
        let rows = RecordBatch::try_new(Arc::new(Schema::new(vec![field])), vec![values])?;
        let schema = DFSchema::try_from(rows.schema()).map_err(from_datafusion)?;
        let (props, context) = (ExecutionProps::new(), PhysicalPlanningContext::default());
        let expr = with_meaning(cast_to(col(VALUE), self.ty.base()), &schema, &self.format)
            .and_then(|expr| create_physical_expr(&expr, &schema, &props, &context))
            .map_err(from_datafusion)?;
        let ty = self.ty.arrow();
        let compute = |rows: &RecordBatch| -> Result<ArrayRef> {
            let values = evaluate_as(expr.as_ref(), rows, &ty)?;
            if let Ok(Some(checks)) = &self.checks {
                checks.check(&values)?;
            }
            Ok(values)
        };
        isolate_errors(&rows, &ty, &compute, &mut |_, _| {})
    }
}

/// Whether a cast from text is the type's input function, and a failed one leaves nothing in the builder.
fn is_parsed_in_one_step(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Boolean | SqlType::SmallInt | SqlType::Integer | SqlType::BigInt | SqlType::Uuid)
        || matches!(ty, SqlType::Real | SqlType::Double | SqlType::Numeric(_) | SqlType::Enum(_))
        || matches!(ty.plain(), SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz)
}

impl PartialEq for TryCast {
    fn eq(&self, other: &TryCast) -> bool {
        self.name == other.name && self.format == other.format
    }
}

impl Eq for TryCast {}

impl Hash for TryCast {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for TryCast {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Ok(self.ty.arrow())
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs<'_>) -> PlanResult<FieldRef> {
        match &self.checks {
            Ok(_) => Ok(self.ty.field_ref(&self.name)),
            Err(error) => Err(to_datafusion(error.again())),
        }
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let convert = |values: ArrayRef| self.convert(values, &args.arg_fields[0]).map_err(to_datafusion);
        Ok(match &args.args[0] {
            ColumnarValue::Array(values) => ColumnarValue::Array(convert(values.clone())?),
            ColumnarValue::Scalar(value) => ColumnarValue::Scalar(only_scalar(&convert(value.to_array()?)?)?),
        })
    }
}
