//! Settings that are stored in the cluster: `ALTER SYSTEM`, its history and its rollback, and reloads on all nodes.
//!
//! The values are one definition in the meta catalog. Each node applies them when that definition changes. The server knows its
//! own keys and files, and takes part through [`NodeSettings`].

mod history;
mod node;
mod reload;
mod remote;
mod statement;
mod stored;

/// What [`NodeSettings`] gets: the state behind `sightline_sql`'s database.
pub use sightline_context::database::Database as SharedState;
use sightline_context::registry::{NodeState, Registry};
use sightline_context::settings::system::ReloadConfiguration;
use sightline_session::hooks::FeatureStatements;
use sightline_syntax::parser::feature::system::AlterSystem;
pub use sightline_syntax::parser::feature::system::{REDACTED, is_secret_setting};

pub use self::node::{NodeSettings, Resolution, attach_node, follow_changes};
pub use self::reload::reload_on_signal;
pub use self::remote::{SERVICE, serve_request};
pub use self::stored::{Values, read_values};

/// Reloads the settings on all nodes.
pub const RELOAD_CONFIGURATION: ReloadConfiguration = ReloadConfiguration(reload::reload_cluster);

pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|database| Ok(node::Applier::new(database))));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<AlterSystem>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement)),
        columns: |_| None,
    });
    registry.add(history::RELATION);
}
