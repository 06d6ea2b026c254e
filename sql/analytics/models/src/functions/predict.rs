//! Predictions as scalar functions. `ml.predict` is a projection of them, so filters and limits pass through it.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, Float64Array, StringViewArray};
use arrow::compute::nullif;
use arrow::datatypes::DataType;
use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::{
    ColumnarValue, Expr, LogicalPlan, LogicalPlanBuilder, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
    Signature as CallSignature, Volatility,
};
use serde_json::{Map, Value};
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_functions::error::to_datafusion;
use sightline_plan::relation_function::{RelationCall, cast_to};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::SqlType;

use super::{find_column, open_model, read_column};
use crate::control::Control;
use crate::estimator::find_largest;
use crate::handle::{ModelHandle, wrong_model_type};
use crate::model::{Estimator, Model, Predictions, damaged};
use crate::stored::Signature;
use crate::values::{invalid_parameter, to_strings};

const PREFIX: &str = "\u{2}predict ";
/// Smaller batches are computed on the async thread, unless the model is an ONNX graph.
const BLOCKING_ROWS: usize = 64;

/// One result of a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Output {
    /// By its position in the signature.
    Column(usize),
    /// That of one class, which may be the last argument.
    Probability,
    /// Those of all classes, as the text of a JSON object.
    Probabilities,
}

impl Output {
    /// None if the model lacks this output.
    pub(super) fn find_type(self, signature: &Signature) -> Option<SqlType> {
        match self {
            Output::Column(position) => signature.outputs.get(position).map(|output| output.kind.sql_type()),
            Output::Probability => signature.has_classes.then_some(SqlType::Double),
            Output::Probabilities => signature.has_classes.then_some(SqlType::Text),
        }
    }
}

/// The internal name of the function for one output of one model.
pub(super) fn name_function(model: ObjectId, output: Output) -> String {
    match output {
        Output::Column(position) => format!("{PREFIX}{model} {position}"),
        Output::Probability => format!("{PREFIX}{model} probability"),
        Output::Probabilities => format!("{PREFIX}{model} probabilities"),
    }
}

/// Anybody can write such a name, so the privilege is checked again.
pub(super) fn bind_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let (oid, output) = name.strip_prefix(PREFIX)?.split_once(' ')?;
    let output = if output == "probability" { Output::Probability } else { Output::Column(output.parse().ok()?) };
    let def = ctx.snapshot.catalog.object(ObjectId(oid.parse().ok()?)).filter(|def| def.kind == ObjectKind::Model)?;
    create_function(&ModelHandle::open(ctx, def.clone(), Privileges::EXECUTE).ok()?, output).map(Arc::new)
}

fn create_function(model: &Arc<ModelHandle>, output: Output) -> Option<ScalarUDF> {
    Some(ScalarUDF::from(Predict {
        name: name_function(model.def.id, output),
        model: model.clone(),
        output,
        returns: output.find_type(model.signature())?.arrow(),
        signature: CallSignature::variadic_any(Volatility::Stable),
    }))
}

/// Plans `ml.predict`.
pub(super) fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let model = open_model(call, Privileges::EXECUTE)?;
    let signature = model.signature();
    if signature.outputs.is_empty() {
        return Err(wrong_model_type(call.name(), &model.def, signature).hint("Use ml.recommend."));
    }
    let query = call.query("query")?;
    let features = signature.features.iter().map(|feature| read_column(&query, feature, &model));
    let features = features.collect::<Result<Vec<_>>>()?;
    let outputs = signature.outputs.iter().enumerate().map(|(n, output)| (output.name.as_str(), Output::Column(n)));
    let mut columns = Vec::from_iter(query.schema().columns().into_iter().map(Expr::Column));
    for (name, output) in
        outputs.chain([("probability", Output::Probability), ("probabilities", Output::Probabilities)])
    {
        let Some(function) = create_function(&model, output) else { continue };
        if find_column(&query, name)?.is_some() {
            let text = format!("the query has a column \"{name}\", which is also an output of the model");
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, text).hint("Rename that column, or leave it out."));
        }
        let value = function.call(features.clone());
        let value = if output == Output::Probabilities { cast_to(value, &SqlType::Jsonb) } else { value };
        columns.push(value.alias(name));
    }
    LogicalPlanBuilder::from(query).project(columns).and_then(LogicalPlanBuilder::build).map_err(from_datafusion)
}

#[derive(Debug)]
struct Predict {
    name: String,
    model: Arc<ModelHandle>,
    output: Output,
    returns: DataType,
    signature: CallSignature,
}

impl Predict {
    fn compute(&self, model: &Model, arguments: &[ArrayRef]) -> Result<ArrayRef> {
        let (signature, classes) = (self.model.signature(), model.classes());
        let (features, class) = arguments.split_at_checked(signature.features.len()).ok_or_else(damaged)?;
        let Predictions { columns, probabilities, is_valid } =
            model.predict(features, signature, &Control::new(&self.model.ctx))?;
        let rows = || probabilities.chunks_exact(classes.len());
        let values: ArrayRef = match (self.output, class.first()) {
            (Output::Column(position), _) => columns[position].clone(),
            (Output::Probability, None) => {
                let choose = |row: &[f64]| row[if row.len() == 2 { 1 } else { find_largest(row) }];
                Arc::new(Float64Array::from_iter_values(rows().map(choose)))
            }
            (Output::Probability, Some(wanted)) => {
                let wanted = to_strings(wanted)?;
                let positions =
                    wanted.iter().map(|class| class.map(|class| self.find_class(classes, class)).transpose());
                let chosen = positions.zip(rows()).map(|(position, row)| Ok(position?.map(|position| row[position])));
                Arc::new(chosen.collect::<Result<Float64Array>>()?)
            }
            (Output::Probabilities, _) => Arc::new(StringViewArray::from_iter_values(rows().map(|row| {
                let pairs = classes.iter().zip(row).map(|(class, share)| (class.clone(), Value::from(*share)));
                Value::Object(Map::from_iter(pairs)).to_string()
            }))),
        };
        Ok(nullif(&values, &BooleanArray::from(Vec::from_iter(is_valid.into_iter().map(|valid| !valid))))?)
    }

    fn find_class(&self, classes: &[String], class: &str) -> Result<usize> {
        let unknown = || invalid_parameter(format!("model \"{}\" has no class \"{class}\"", self.model.def.name));
        classes.iter().position(|known| known == class).ok_or_else(unknown)
    }
}

impl PartialEq for Predict {
    fn eq(&self, other: &Predict) -> bool {
        self.name == other.name
    }
}

impl Eq for Predict {}

impl Hash for Predict {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Predict {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &CallSignature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Ok(self.returns.clone())
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let rows = args.number_rows;
        let arguments = args.args.iter().map(|argument| argument.to_array(rows)).collect::<PlanResult<Vec<_>>>()?;
        let model = self.model.load().map_err(to_datafusion)?;
        let is_long = rows > BLOCKING_ROWS || matches!(model.estimator, Estimator::Onnx(_));
        run_blocking(is_long, || self.compute(&model, &arguments)).map(ColumnarValue::Array).map_err(to_datafusion)
    }
}
