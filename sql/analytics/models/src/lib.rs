//! CREATE MODEL: training, prediction and recommendations.
//!
//! A refresh of a model turns rows into parameters (`training`), and stores them as its next version ([`stored`], `versions`).
//! `functions` turn parameters into predictions.

mod cache;
mod control;
mod estimator;
mod functions;
mod handle;
mod kind;
mod model;
mod onnx;
mod options;
pub mod stored;
mod system;
mod training;
mod values;
mod versions;

use sightline_context::registry::{NodeState, Registry};
use sightline_lifecycle::kind::register_kind;

/// Registers models, their relations, their cache and their functions.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &kind::ModelHandler);
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    registry.add(NodeState::new(|_| Ok(cache::ModelCache::default())));
    functions::register(registry);
}
