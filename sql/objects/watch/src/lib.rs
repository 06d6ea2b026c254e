//! What objects do: alerts are evaluated ([`alert`]), segments and materialized views refreshed (`refresh`), notifications queued and
//! worded ([`outbox`], [`template`]). Each answers operations for one transaction, so that state, history and outbox change together.
//!
//! How objects are defined is in `statement`; when they run, and all that touches a socket, is in `server/src/jobs`.

pub mod alert;
pub mod attachment;
pub mod campaign;
mod catalog_functions;
mod dump;
mod functions;
mod macros;
mod markup;
pub mod model;
pub mod outbox;
mod pg_cron;
mod record;
mod refresh;
pub mod rule;
pub mod runner;
pub mod samples;
pub mod secret;
pub mod segment_bitmap;
mod statement;
mod system;
pub mod template;
pub mod trigger;
pub mod work;

use sightline_context::database::Database;
use sightline_context::registry::{FunctionFamily, NodeState, Registry, SqlMacros, TemplateCheck};
use sightline_session::hooks::{
    AfterCatalogChange, BeforeDrop, FeatureStatements, ObjectStatements, RelationChangeCheck, StaticSegmentCommit,
};
use sightline_syntax::parser::feature::recovery::ResumeRestored;
use sightline_types::ids::TenantId;
use sightline_types::object_kind::ObjectKind;

pub use self::dump::{DUMP_CATALOG_BUILDER, DUMP_RESTORE};

/// Registers alerts, schedules, segments and the other objects: their statements, relations, functions and state.
pub fn register(registry: &mut Registry) {
    registry.add(ObjectStatements {
        kinds: &ObjectKind::ALL,
        run: |session, statement| Box::pin(statement::run(session, statement)),
        columns: statement::columns,
    });
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<ResumeRestored>().is_some(),
        run: |session, _| Box::pin(async { statement::resume_restored(session) }),
        columns: |_| None,
    });
    registry.add(BeforeDrop(alert::incidents::close_dropped));
    registry.add(AfterCatalogChange(statement::warn_of_stale_names));
    registry.add(RelationChangeCheck(statement::check_readers));
    registry
        .add(StaticSegmentCommit(|ctx, transaction| Box::pin(statement::version_static_segments(ctx, transaction))));
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
    registry.add(runner::history::RELATION);
    sightline_system::functions::register_in_sys(registry, catalog_functions::FUNCTIONS);
    registry.add(FunctionFamily {
        in_sys: true,
        argument_type: |name, _| functions::argument(name),
        rewrite_call: functions::fused,
        ..FunctionFamily::new(functions::names(), functions::function)
    });
    registry.add(FunctionFamily::new([], segment_bitmap::function));
    registry.add(TemplateCheck(template::check));
    registry.add(SqlMacros { names: &macros::NAMES, expand: macros::expand });
    registry.add(catalog_functions::DESCRIPTIONS);
    registry.add(functions::DESCRIPTIONS);
    registry.add(macros::DESCRIPTIONS);
    registry.add(NodeState::new(|_| Ok(refresh::progress::Refreshes::default())));
    registry.add(NodeState::new(|_| Ok(alert::figure::Traces::default())));
    registry.add(NodeState::new(|_| Ok(runner::Lags::default())));
}

/// Forgets the in-memory state of these tenants, which is outdated once another node has been their home.
pub fn reset_tenants(database: &Database, tenants: &[TenantId]) {
    database.extension::<alert::figure::Traces>().lock().retain(|(tenant, ..), _| !tenants.contains(tenant));
}
