//! The audit log: its relation, the verification of its chain, its background writer, and the compliance report. Also
//! `sys.create_default_roles()`.
//!
//! Events are built in `sightline_context::audit`, and chained in `sightline_storage::audit`.

mod compliance;
mod log;
mod logins;
mod macros;
mod outbox;
mod retention;
mod writer;

use sightline_context::catalog::internal::StoredRows;
use sightline_context::login::LoginObserver;
use sightline_context::registry::{NodeState, Registry, SqlMacros};
use sightline_session::hooks::FeatureStatements;
use sightline_syntax::parser::feature::default_roles::CreateDefaultRoles;

pub use self::writer::run_writer;
pub use sightline_context::audit::queue::{SERVICE, receive_events};

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    registry.add(log::RELATION);
    registry.add(StoredRows { relation: "audit_log", plan: log::plan_rows });
    registry.add(compliance::RELATION);
    registry.add(SqlMacros { names: &macros::NAMES, expand: macros::expand_calls });
    registry.add(macros::DESCRIPTIONS);
    registry.add(LoginObserver(logins::report_login));
    registry.add(NodeState::new(|_| Ok(logins::RecentClients::default())));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<CreateDefaultRoles>().is_some(),
        run: |session, _| sightline_session::statement::create_default_roles(session),
        columns: |_| None,
    });
}
