//! CREATE MODEL: training, prediction and recommendations.
//!
//! `sightline-watch` stores models and decides when they are trained. This crate turns rows into parameters (`training`), and
//! parameters into predictions (`functions`).

mod cache;
mod control;
mod estimator;
mod functions;
mod handle;
mod model;
mod onnx;
mod options;
mod training;
mod values;

use sightline_context::registry::{NodeState, Registry};
use sightline_watch::model::ModelTrainer;

/// Registers the trainer of models, their cache and their functions.
pub fn register(registry: &mut Registry) {
    registry.add(ModelTrainer {
        list_options: options::list_options,
        check_options: options::check_options,
        check_columns: |model, columns| training::Layout::new(model, columns).map(drop),
        train: |ctx, model, query| Box::pin(training::train_model(ctx, model, query)),
    });
    registry.add(NodeState::new(|_| Ok(cache::ModelCache::default())));
    functions::register(registry);
}
