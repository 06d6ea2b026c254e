//! `explain_change`: the slices of metrics that explain how a measure has changed between two periods.
//!
//! A slice is one value of one dimension. It explains the change as far as the change disappears without its rows (`score`). That
//! holds for any measure, but takes an aggregate for each slice. So the slices are first listed with their own values, and only the
//! most promising are then left out in turn (`queries`).

mod queries;
mod score;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use datafusion::scalar::ScalarValue;
use sightline_context::authorize::privileges::unreadable;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::split_name;
use sightline_context::derived::{Exposure, FunctionExposure};
use sightline_context::error::from_datafusion;
use sightline_context::query::Relation;
use sightline_context::registry::Registry;
use sightline_context::resolve::find_relation;
use sightline_plan::relation_function::{Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_plan::routine::CallScope;
use sightline_storage::catalog::ViewDef;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::sql_type::SqlType;

use self::queries::Comparison;
use crate::definition::{Metrics, refuse_kind};

const NAME: &str = "explain_change";

const COLUMNS: [(&str, SqlType); 8] = [
    ("rank", SqlType::Integer),
    ("dimension", SqlType::Text),
    ("value", SqlType::Text),
    ("before", SqlType::Double),
    ("after", SqlType::Double),
    ("explained", SqlType::Double),
    ("total_before", SqlType::Double),
    ("total_after", SqlType::Double),
];

pub(crate) fn register(registry: &mut Registry) {
    let parameters = &["metrics", "measure", "start", "finish", "lag", "filter"];
    RelationFunction { name: NAME, parameters, required: 4, plan: plan_call }.register(
        registry,
        "The slices of [metrics](metrics.md#explaining-a-change) that explain why a measure differs from the period before.",
        "CREATE METRICS visits ON (VALUES (date '2030-01-01', 'web', 5), ('2030-01-01', 'app', 5), ('2030-01-02', 'web', 5), \
         ('2030-01-02', 'app', 1)) v TIME column1 DIMENSIONS (column2 AS channel) MEASURES (sum(column3) AS total); \
         SELECT dimension, value FROM explain_change('visits', 'total', '2030-01-02', '2030-01-03')",
    );
    registry.add(FunctionExposure { name: NAME, exposure: Exposure::Arguments });
}

fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let arguments = [
        ("metrics", SqlType::Text),
        ("measure", SqlType::Text),
        ("start", SqlType::TimestampTz),
        ("finish", SqlType::TimestampTz),
        ("lag", SqlType::Interval),
        ("filter", SqlType::Jsonb),
    ];
    call.process_arguments(&arguments, Explainer { scope: call.enter_function() })
}

#[derive(Clone, Debug)]
struct Explainer {
    scope: CallScope,
}

impl Processor for Explainer {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(COLUMNS.iter().map(|(name, ty)| ty.field(name, true)).collect())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(self.clone()))
    }
}

impl Worker for Explainer {
    fn push(&mut self, arguments: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        let (comparison, dimensions) = self.read_arguments(arguments)?;
        let total = comparison.measure_total()?;
        let mut slices = Vec::new();
        for dimension in dimensions.iter().filter(|_| total.has_changed()) {
            run.check()?;
            slices.extend(comparison.list_slices(dimension)?);
        }
        let candidates = score::pick_candidates(&total, slices);
        let rests = comparison.measure_without(&candidates)?;
        let rows =
            score::rank_slices(&total, candidates, &rests).into_iter().zip(1..).map(|((slice, explained), rank)| {
                let [before, after] = slice.totals.values.map(|value| value.map_or(Value::Null, Value::Float));
                let [total_before, total_after] = total.values.map(|value| value.map_or(Value::Null, Value::Float));
                let (dimension, value) = (slice.dimension.into(), slice.value.into());
                vec![
                    Value::Int(rank),
                    dimension,
                    value,
                    before,
                    after,
                    Value::Float(explained),
                    total_before,
                    total_after,
                ]
            });
        let rows = Vec::from_iter(rows);
        run.emit_rows(&rows)
    }
}

impl Explainer {
    /// What is compared, and the dimensions to slice it by.
    fn read_arguments(&self, arguments: &RecordBatch) -> Result<(Comparison<'_>, Vec<String>)> {
        let read = |position: usize| Value::of(arguments.column(position), 0);
        let invalid = |message: &str| Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        let (Value::Text(name), Value::Text(measure), Value::Int(start), Value::Int(finish)) =
            (read(0), read(1), read(2), read(3))
        else {
            return Err(Error::new(SqlState::new("22004"), "metrics, measure, start and finish must not be null"));
        };
        if start >= finish {
            return Err(invalid("start must be earlier than finish"));
        }
        let view = self.find_metrics(&name)?;
        let metrics = Metrics::of(&self.scope.ctx.snapshot.catalog, &view)?;
        if !metrics.has_time {
            let message = format!("metrics \"{}\" have no TIME", view.name);
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        let (dimensions, measures) = view.columns.split_at(metrics.dimensions.len());
        let refuse_name = |noun, name: &str| {
            Error::new(SqlState::UNDEFINED_COLUMN, format!("metrics \"{}\" have no {noun} \"{name}\"", view.name))
        };
        let measure =
            measures.iter().find(|(name, _)| *name == measure).ok_or_else(|| refuse_name("measure", &measure))?;
        let filter = serde_json::from_str::<serde_json::Map<_, _>>(read(5).text().unwrap_or("{}"))
            .map_err(|_| invalid("filter must be a JSON object of dimensions and their values"))?;
        if let Some(unknown) = filter.keys().find(|key| dimensions.iter().all(|(name, _)| name != *key)) {
            return Err(refuse_name("dimension", unknown));
        }
        // A day would explain everything that happened on it.
        let is_time = |ty: &SqlType| matches!(ty.base(), SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz);
        let refused = unreadable(self.scope.caller(), &Relation::View(view.clone()));
        let usable = (1..).zip(dimensions).filter(|(number, (name, ty))| {
            !is_time(ty)
                && filter.get(name).is_none_or(serde_json::Value::is_array)
                && !refused.contains(&ColumnId(*number))
        });
        let usable = usable.map(|(_, (name, _))| name.clone()).collect();
        let periods = (2..5).map(|position| ScalarValue::try_from_array(arguments.column(position), 0));
        let periods = periods.collect::<datafusion::common::Result<_>>().map_err(from_datafusion)?;
        Ok((Comparison::new(&self.scope, &view, measure, periods, &filter), usable))
    }

    fn find_metrics(&self, name: &str) -> Result<Arc<ViewDef>> {
        let relation = find_relation(&self.scope.ctx, self.scope.search_path(), &split_name(name)?)?;
        authorize(self.scope.caller(), Action::Read(&relation))?;
        if let Relation::View(view) = relation { Ok(view) } else { Err(refuse_kind(name)) }
    }
}
