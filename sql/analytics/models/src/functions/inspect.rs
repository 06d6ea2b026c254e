//! The functions that list what a model has learned.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int64Array, RecordBatch, StringViewArray};
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use sightline_plan::relation_function::{Feed, Processor, RelationCall, Run, Worker};
use sightline_types::error::Result;
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::SqlType::{self, BigInt, Double, Text};

use super::{build_one_row, list_fields, open_model};
use crate::estimator::encoding::{Encoding, list_starts};
use crate::estimator::tabular::{Predictor, Tabular};
use crate::handle::ModelHandle;
use crate::model::damaged;
use crate::options::ModelType;

const INTERCEPT: &str = "(intercept)";

/// A function whose rows come from the model alone.
#[derive(Clone, Debug)]
pub(super) struct Report {
    pub(super) model: Arc<ModelHandle>,
    pub(super) fields: Vec<Field>,
    pub(super) build: fn(&ModelHandle) -> Result<Vec<ArrayRef>>,
}

impl Report {
    pub(super) fn plan(self, call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
        call.process(build_one_row()?, Vec::new(), Vec::new(), Feed::Batches { parallel: false }, self)
    }
}

impl Processor for Report {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(self.fields.clone())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(self.clone()))
    }
}

impl Worker for Report {
    fn push(&mut self, _: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        run.emit((self.build)(&self.model)?)
    }
}

fn plan_report(
    call: &mut RelationCall<'_>,
    types: &[ModelType],
    columns: &[(&str, SqlType)],
    build: fn(&ModelHandle) -> Result<Vec<ArrayRef>>,
) -> Result<LogicalPlan> {
    let model = open_model(call, Privileges::SELECT)?;
    model.require_type(call.name(), types)?;
    Report { model, fields: list_fields(columns), build }.plan(call)
}

pub(super) fn plan_weights(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let columns =
        [("class", Text), ("feature", Text), ("category", Text), ("weight", Double), ("standardized_weight", Double)];
    plan_report(call, &[ModelType::LinearRegression, ModelType::LogisticRegression], &columns, list_weights)
}

pub(super) fn plan_centroids(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let columns = [("centroid_id", BigInt), ("feature", Text), ("category", Text), ("value", Double), ("size", BigInt)];
    plan_report(call, &[ModelType::KMeans], &columns, list_centroids)
}

pub(super) fn plan_importance(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let columns = [("feature", Text), ("importance", Double)];
    plan_report(call, &[ModelType::TreeRegressor, ModelType::TreeClassifier], &columns, list_importance)
}

/// A column of the design matrix. Its value is `(x - mean) / scale`.
struct DesignColumn<'a> {
    feature: &'a str,
    category: Option<&'a str>,
    mean: f64,
    scale: f64,
}

fn describe_columns<'a>(handle: &'a ModelHandle, model: &'a Tabular) -> Vec<DesignColumn<'a>> {
    let mut columns = Vec::new();
    for (feature, encoding) in handle.signature().features.iter().zip(&model.encodings) {
        let feature = feature.name.as_str();
        match encoding {
            Encoding::Number { mean, scale } => {
                columns.push(DesignColumn { feature, category: None, mean: *mean, scale: *scale });
            }
            Encoding::Category { values } => columns.extend(values.iter().map(|value| DesignColumn {
                feature,
                category: Some(value),
                mean: 0.0,
                scale: 1.0,
            })),
        }
    }
    columns
}

fn list_weights(handle: &ModelHandle) -> Result<Vec<ArrayRef>> {
    let model = handle.load()?;
    let model = model.tabular()?;
    let Predictor::Linear { weights } = &model.predictor else { return Err(damaged()) };
    let (columns, mut rows) = (describe_columns(handle, model), Vec::new());
    for (output, weights) in weights.iter().enumerate() {
        let class = model.classes.get(output + usize::from(model.classes.len() == 2)).map(String::as_str);
        let mut intercept = weights[columns.len()];
        for (column, weight) in columns.iter().zip(weights) {
            intercept -= weight / column.scale * column.mean;
            rows.push((class, column.feature, column.category, weight / column.scale, *weight));
        }
        rows.push((class, INTERCEPT, None, intercept, weights[columns.len()]));
    }
    Ok(vec![
        Arc::new(StringViewArray::from_iter(rows.iter().map(|row| row.0))),
        Arc::new(StringViewArray::from_iter_values(rows.iter().map(|row| row.1))),
        Arc::new(StringViewArray::from_iter(rows.iter().map(|row| row.2))),
        Arc::new(Float64Array::from_iter_values(rows.iter().map(|row| row.3))),
        Arc::new(Float64Array::from_iter_values(rows.iter().map(|row| row.4))),
    ])
}

fn list_centroids(handle: &ModelHandle) -> Result<Vec<ArrayRef>> {
    let model = handle.load()?;
    let model = model.tabular()?;
    let Predictor::Clusters { centroids, sizes } = &model.predictor else { return Err(damaged()) };
    let columns = describe_columns(handle, model);
    let clusters = (1..).zip(centroids.iter().zip(sizes));
    let rows =
        clusters.flat_map(|(id, (centroid, size))| columns.iter().zip(centroid).map(move |cell| (id, cell, size)));
    Ok(vec![
        Arc::new(Int64Array::from_iter_values(rows.clone().map(|(id, ..)| id))),
        Arc::new(StringViewArray::from_iter_values(rows.clone().map(|(_, (column, _), _)| column.feature))),
        Arc::new(StringViewArray::from_iter(rows.clone().map(|(_, (column, _), _)| column.category))),
        Arc::new(Float64Array::from_iter_values(rows.clone().map(|(_, (c, value), _)| c.mean + c.scale * value))),
        Arc::new(Int64Array::from_iter_values(rows.map(|(.., size)| size.cast_signed()))),
    ])
}

/// The most important feature comes first. If no tree has a split, the shares are undefined.
fn list_importance(handle: &ModelHandle) -> Result<Vec<ArrayRef>> {
    let model = handle.load()?;
    let model = model.tabular()?;
    let Predictor::Trees { gains, .. } = &model.predictor else { return Err(damaged()) };
    let (starts, total) = (list_starts(&model.encodings), gains.iter().sum::<f64>());
    let sums = starts.windows(2).map(|bounds| gains[bounds[0]..bounds[1]].iter().sum::<f64>());
    let mut rows = Vec::from_iter(handle.signature().features.iter().zip(sums));
    rows.sort_by(|a, b| b.1.total_cmp(&a.1));
    Ok(vec![
        Arc::new(StringViewArray::from_iter_values(rows.iter().map(|(feature, _)| &feature.name))),
        Arc::new(Float64Array::from_iter(rows.iter().map(|(_, gain)| (total > 0.0).then(|| gain / total)))),
    ])
}
