//! `ml.evaluate`: the metrics that training has stored, or those over the rows of a query.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int64Array, RecordBatch, StringViewArray};
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use sightline_plan::relation_function::{Feed, Processor, RelationCall, Run, Worker};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::SqlType::{BigInt, Double, Text};

use super::inspect::Report;
use super::{build_input, list_fields, open_model, read_column};
use crate::control::Control;
use crate::estimator::encoding::Design;
use crate::estimator::metrics::{Evaluation, Evaluator};
use crate::estimator::tabular::Tabular;
use crate::handle::ModelHandle;
use crate::model::Model;
use crate::options::ModelType::{
    self, KMeans, LinearRegression, LogisticRegression, MatrixFactorization, TreeClassifier, TreeRegressor,
};
use crate::values::{invalid_parameter, to_numbers, to_strings};

const TABULAR: [ModelType; 5] = [LinearRegression, LogisticRegression, TreeRegressor, TreeClassifier, KMeans];

pub(super) fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    if !call.has("query") {
        let model = open_model(call, Privileges::SELECT)?;
        model.require_type(call.name(), &[TABULAR.as_slice(), &[MatrixFactorization]].concat())?;
        return Report { model, fields: list_metric_fields(), build: list_stored_metrics }.plan(call);
    }
    let model = open_model(call, Privileges::EXECUTE)?;
    model.require_type("ml.evaluate with a query", &TABULAR)?;
    let (query, signature) = (call.query("query")?, model.signature());
    let columns = signature.features.iter().chain(&signature.label).map(|column| read_column(&query, column, &model));
    let columns = columns.collect::<Result<_>>()?;
    let feed = Feed::Batches { parallel: false };
    call.process(build_input(query, columns), Vec::new(), Vec::new(), feed, Evaluate(model))
}

fn list_metric_fields() -> Vec<Field> {
    list_fields(&[("metric", Text), ("value", Double), ("baseline", Double), ("row_count", BigInt), ("source", Text)])
}

fn list_stored_metrics(handle: &ModelHandle) -> Result<Vec<ArrayRef>> {
    handle.load()?.evaluation.as_ref().map(list_metrics).ok_or_else(|| {
        let text = format!("model \"{}\" was trained without holding out any rows", handle.def.name);
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text).hint("Raise the option holdout.")
    })
}

fn list_metrics(Evaluation { metrics, rows, source }: &Evaluation) -> Vec<ArrayRef> {
    vec![
        Arc::new(StringViewArray::from_iter_values(metrics.iter().map(|metric| &metric.name))),
        Arc::new(Float64Array::from_iter(metrics.iter().map(|metric| metric.value))),
        Arc::new(Float64Array::from_iter(metrics.iter().map(|metric| metric.baseline))),
        Arc::new(Int64Array::from_value(rows.cast_signed(), metrics.len())),
        Arc::new(StringViewArray::from_iter_values(metrics.iter().map(|_| source))),
    ]
}

#[derive(Debug)]
struct Evaluate(Arc<ModelHandle>);

struct EvaluateWorker {
    model: Arc<Model>,
    evaluator: Evaluator,
    control: Control,
}

impl Processor for Evaluate {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(list_metric_fields())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        let model = self.0.load()?;
        let evaluator = Evaluator::new(model.tabular()?);
        Ok(Box::new(EvaluateWorker { model, evaluator, control: Control::new(&self.0.ctx) }))
    }
}

impl Worker for EvaluateWorker {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], _: &mut Run) -> Result<()> {
        let model = self.model.tabular()?;
        let (features, label) = batch.columns().split_at(model.encodings.len());
        let labels =
            label.first().map_or_else(|| Ok(vec![0.0; batch.num_rows()]), |label| read_labels(model, label))?;
        let design = Design::from_arrays(&model.encodings, features, &self.control)?;
        self.evaluator.add(model, &design, &labels, &self.control)
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        match self.evaluator.finish("query") {
            evaluation if evaluation.rows == 0 => {
                Err(invalid_parameter("the query has no rows to evaluate the model on"))
            }
            evaluation => run.emit(list_metrics(&evaluation)),
        }
    }
}

/// NULL becomes NaN, and a class that the model lacks gets the number after its last.
fn read_labels(model: &Tabular, labels: &ArrayRef) -> Result<Vec<f64>> {
    if model.classes.is_empty() {
        return Ok(to_numbers(labels)?.iter().map(|label| label.unwrap_or(f64::NAN)).collect());
    }
    let number =
        |label: &str| model.classes.iter().position(|class| class == label).unwrap_or(model.classes.len()) as f64;
    Ok(to_strings(labels)?.iter().map(|label| label.map_or(f64::NAN, number)).collect())
}
