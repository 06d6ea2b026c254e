//! Gap filling, forecasts, anomalies and change points.

mod gapfill;
mod method;
mod range_score;
mod relation;

use sightline_context::registry::Registry;

pub fn register(registry: &mut Registry) {
    gapfill::register(registry);
    range_score::register(registry);
    relation::register(registry);
}
