//! The SQL functions over models: `predict`, `predict_proba`, and those of `ml` in FROM.

mod evaluate;
mod inspect;
mod macros;
mod predict;
mod recommend;

use std::sync::Arc;

use arrow::datatypes::Field;
use datafusion::common::Column;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, lit};
use sightline_context::error::from_datafusion;
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::{FunctionFamily, Registry, SqlMacros};
use sightline_plan::relation_function::{Input, RelationCall, RelationFunction, cast_to};
use sightline_syntax::column_names::unhide;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::SqlType;

use crate::handle::{ModelHandle, find_model};
use crate::stored::ModelColumn;
use crate::values::invalid_parameter;

/// An example for the reference page, after the statement that creates its model.
macro_rules! example {
    (spam, $query:literal) => {
        concat!(
            "CREATE MODEL IF NOT EXISTS spam TYPE logistic_reg\n",
            "  AS SELECT n AS links, n > 20 AS label FROM generate_series(1, 40) n;\n",
            $query
        )
    };
    (picks, $query:literal) => {
        concat!(
            "CREATE MODEL IF NOT EXISTS picks TYPE matrix_factorization WITH (num_factors = 2)\n",
            "  AS SELECT n % 7 AS user_id, n % 11 AS item FROM generate_series(1, 30) n;\n",
            $query
        )
    };
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(SqlMacros { names: &macros::NAMES, expand: macros::expand });
    registry.add(FunctionFamily::new([], predict::bind_function));
    registry.add(FeatureFunction::external("predict").document(
        "predict('model', feature, …)",
        "The value, class or cluster that a [model](models.md) predicts for one row.",
        example!(spam, "SELECT predict('spam', 35)"),
    ));
    registry.add(FeatureFunction::external("predict_proba").document(
        "predict_proba('model', feature, … [, class => label])",
        "The probability of a class: by default the greater of two, or the predicted one of more.",
        example!(spam, "SELECT predict_proba('spam', 35)"),
    ));
    RelationFunction { name: "ml.predict", parameters: &["model", "query"], required: 2, plan: predict::plan_call }
        .register(
            registry,
            "The rows of a query with the predictions of a [model](models.md).",
            example!(spam, "SELECT * FROM ml.predict(MODEL spam, (SELECT 35 AS links))"),
        );
    RelationFunction { name: "ml.evaluate", parameters: &["model", "query"], required: 1, plan: evaluate::plan_call }
        .register(
            registry,
            "The metrics of a model beside those of a constant guess, on its held-out rows or on a query.",
            example!(spam, "SELECT * FROM ml.evaluate(MODEL spam)"),
        );
    RelationFunction { name: "ml.weights", parameters: &["model"], required: 1, plan: inspect::plan_weights }.register(
        registry,
        "The weights of a linear or logistic regression.",
        example!(spam, "SELECT * FROM ml.weights(MODEL spam)"),
    );
    RelationFunction { name: "ml.centroids", parameters: &["model"], required: 1, plan: inspect::plan_centroids }
        .register(
            registry,
            "The centres and sizes of the clusters of a k-means model.",
            "CREATE MODEL tiers TYPE kmeans WITH (num_clusters = 2) AS SELECT n * n AS spend FROM generate_series(1, 20) n;\n\
             SELECT * FROM ml.centroids(MODEL tiers)",
        );
    let plan = inspect::plan_importance;
    RelationFunction { name: "ml.feature_importance", parameters: &["model"], required: 1, plan }.register(
        registry,
        "Each feature's share of the gain of boosted trees.",
        "CREATE MODEL squares TYPE boosted_tree_regressor AS SELECT n, n % 2 AS odd, n * n AS label FROM generate_series(1, 20) n;\n\
         SELECT * FROM ml.feature_importance(MODEL squares)",
    );
    let parameters = &["model", "users", "top", "recent", "among"];
    RelationFunction { name: "ml.recommend", parameters, required: 2, plan: recommend::plan_recommend }.register(
        registry,
        "The best items that each user does not have yet.",
        example!(picks, "SELECT * FROM ml.recommend(MODEL picks, (VALUES (1)), top => 3)"),
    );
    let parameters = &["model", "item", "top", "among"];
    RelationFunction { name: "ml.similar", parameters, required: 2, plan: recommend::plan_similar }.register(
        registry,
        "The items that the same users interact with, by the cosine of their factors.",
        example!(picks, "SELECT * FROM ml.similar(MODEL picks, 4, top => 3)"),
    );
}

/// Finds the model of a call, and checks the privilege.
fn open_model(call: &mut RelationCall<'_>, privilege: Privileges) -> Result<Arc<ModelHandle>> {
    let name = call.text("model")?.ok_or_else(|| invalid_parameter("the name of a model cannot be NULL"))?;
    ModelHandle::open(call.ctx, find_model(call.ctx, call.search_path, &name)?, privilege)
}

/// Finds a column of a query by its name.
fn find_column(query: &LogicalPlan, name: &str) -> Result<Option<Expr>> {
    let mut found = query.schema().iter().filter(|(_, field)| unhide(field.name()) == name);
    match (found.next(), found.next()) {
        (_, Some(_)) => {
            Err(Error::new(SqlState::AMBIGUOUS_COLUMN, format!("column reference \"{name}\" is ambiguous")))
        }
        (only, None) => Ok(only.map(|only| Expr::Column(Column::from(only)))),
    }
}

/// Reads a feature or the label from a query, in the model's type.
fn read_column(query: &LogicalPlan, column: &ModelColumn, model: &ModelHandle) -> Result<Expr> {
    let expr = find_column(query, &column.name)?.ok_or_else(|| {
        let features = Vec::from_iter(model.signature().features.iter().map(|feature| feature.name.as_str()));
        let text = format!("the query has no column \"{}\", which model \"{}\" needs", column.name, model.def.name);
        Error::new(SqlState::UNDEFINED_COLUMN, text).hint(format!("Its features are {}.", features.join(", ")))
    })?;
    Ok(cast_to(expr, &column.kind.sql_type()))
}

/// An input whose columns are read by position.
fn build_input(query: LogicalPlan, columns: Vec<Expr>) -> Input {
    Input::new(query, columns.into_iter().enumerate().map(|(position, expr)| (format!("c{position}"), expr)))
}

/// The input of a function that takes no query.
fn build_one_row() -> Result<Input> {
    Ok(build_input(LogicalPlanBuilder::empty(true).build().map_err(from_datafusion)?, vec![lit(true)]))
}

fn list_fields(columns: &[(&str, SqlType)]) -> Vec<Field> {
    columns.iter().map(|(name, ty)| ty.field(name, true)).collect()
}
