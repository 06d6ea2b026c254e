//! `time_bucket_gapfill`, `locf` and `interpolate`, with TimescaleDB's meaning.
//!
//! ```text
//! Window: locf(avg(cpu)) PARTITION BY host ORDER BY hour     fill.rs: one window for each call
//!   GapFill: hour, keys=[host]                               node.rs, exec.rs: adds the missing rows
//!     Filter: HAVING
//!       Aggregate: time_bucket('1 hour', at), host
//! ```
//! `arguments` normalises the calls in the syntax tree, the SQL planner sees them as the scalar functions of `marker`, and
//! `lower` turns those into the plan above.

mod arguments;
mod buckets;
mod exec;
mod fill;
mod lower;
mod marker;
mod node;

use std::sync::Arc;

use datafusion::common::DataFusionError;
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::{OptimizerRules, Registry, SqlMacros};
use sightline_functions::error::to_datafusion;
use sightline_plan::refine::{FeaturePass, NodePlanner};
use sightline_types::error::{Error, SqlState};

use self::marker::Marker;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureFunction::scalar(Marker::Bucket.to_udf()).document(
        "time_bucket_gapfill(bucket_width, ts [, timezone] [, start, finish])",
        "As `time_bucket`, but as a GROUP BY key it adds a row for each empty bucket.",
        "SELECT time_bucket_gapfill(10, n, 0, 40), count(*) FROM (VALUES (1), (35)) t (n) GROUP BY 1",
    ));
    registry.add(FeatureFunction::scalar(Marker::Locf.to_udf()).document(
        "locf(value [, prev [, treat_null_as_missing]])",
        "Carries the last value forward into the rows that gap filling added.",
        "SELECT time_bucket_gapfill(10, n, 0, 40), locf(max(n)) FROM (VALUES (1), (35)) t (n) GROUP BY 1",
    ));
    registry.add(FeatureFunction::scalar(Marker::Interpolate.to_udf()).document(
        "interpolate(value [, prev [, next]])",
        "Interpolates linearly in the rows that gap filling added.",
        "SELECT time_bucket_gapfill(10, n, 0, 40), interpolate(avg(n)) FROM (VALUES (1), (35)) t (n) GROUP BY 1",
    ));
    registry
        .add(SqlMacros { names: &[], expand: |_, _, query| arguments::normalize_calls(query).map(|()| Vec::new()) });
    registry.add(FeaturePass(lower::lower_gap_filling));
    registry.add(NodePlanner(Arc::new(exec::GapFillPlanner)));
    registry.add(OptimizerRules { logical: |rules| node::guard_pushdown(rules), physical: |_| {} });
}

fn reject_argument(problem: &str) -> DataFusionError {
    let message = format!("invalid time_bucket_gapfill argument: {problem}");
    to_datafusion(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
}

fn reject_missing_bound(name: &str) -> DataFusionError {
    let message = format!("missing time_bucket_gapfill argument: could not infer {name} from WHERE clause");
    let hint = "Pass start and finish as arguments, or compare the time column with constants in WHERE.";
    to_datafusion(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).hint(hint))
}
