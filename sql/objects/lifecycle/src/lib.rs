//! The lifecycle common to all objects: definitions, triggers and runs. Everything else is delegated to the kind's
//! [`ObjectHandler`](kind::ObjectHandler), which lives in the crate that owns the kind.
//!
//! 1. [`statement`] runs CREATE, ALTER, DROP and related statements. It stores a definition as SQL text.
//! 2. [`trigger`] computes when an object is due. The timers are in `server/src/jobs`.
//! 3. [`work`] executes one attempt of a run, and commits the run's end with its writes. Two common forms of run build
//!    on it: a [`refresh`] recomputes a stored result, and a [`runner`] commits batches together with their position.
//! 4. [`record`] stores the state of an object between its runs.
//!
//! [`dump`], [`hidden_table`] and [`erasure`] define the types that describe a kind's data to dumps and to ERASE.

pub mod catalog_functions;
pub mod dump;
pub mod erasure;
mod functions;
pub mod hidden_table;
pub mod kind;
pub mod pg_cron;
pub mod record;
pub mod refresh;
pub mod runner;
pub mod statement;
pub mod system;
pub mod trigger;
pub mod work;

use sightline_context::registry::{Exposure, FunctionFamily, NodeState, Registry};
use sightline_session::hooks::{FeatureStatements, ObjectStatements, RelationChangeCheck};
use sightline_syntax::parser::feature::recovery::ResumeRestored;
use sightline_types::object_kind::ObjectKind;

/// Registers the statements, relations and functions that apply to objects of all kinds.
pub fn register(registry: &mut Registry) {
    registry.add(ObjectStatements {
        kinds: &ObjectKind::ALL,
        run: |session, statement| Box::pin(statement::run(session, statement)),
        columns: statement::list_columns,
    });
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<ResumeRestored>().is_some(),
        run: |session, _| Box::pin(async { statement::control::resume_restored(session) }),
        columns: |_| None,
    });
    registry.add(RelationChangeCheck(statement::define::check_readers));
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    registry.add(runner::history::RELATION);
    sightline_system::functions::declare_in_sys(registry, Exposure::Nothing, catalog_functions::FUNCTIONS);
    registry.add(FunctionFamily {
        in_sys: true,
        argument_type: |name, _| functions::argument(name),
        rewrite_call: functions::fused,
        ..FunctionFamily::new(functions::names(), functions::function)
    });
    registry.add(catalog_functions::DESCRIPTIONS);
    registry.add(functions::DESCRIPTIONS);
    registry.add(NodeState::new(|_| Ok(refresh::progress::Refreshes::default())));
    registry.add(NodeState::new(|_| Ok(runner::Lags::default())));
}
