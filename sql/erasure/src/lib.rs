//! ERASE. One command removes an entity's rows with their older versions and adds it to a ledger. Background jobs then purge the
//! files of all nodes, and copy the ledger to the tenant's backups.
//!
//! | Job | Modules |
//! |---|---|
//! | What an erasure covers | `key`, `rules`, `names`, `scope`, `derived` |
//! | Finding and removing rows | `query`, `rows`, `search`, `mentions`, `patterns`, `pass`, `sweep` |
//! | After the command | `ledger`, `worker`, `purge`, `restore`, `pipelines` |
//! | SQL | `statement`, `status` |

#![recursion_limit = "256"]

mod derived;
mod key;
mod ledger;
mod mentions;
mod names;
mod pass;
mod patterns;
mod pipelines;
mod purge;
mod query;
mod restore;
mod rows;
mod rules;
mod scope;
mod search;
mod statement;
mod status;
mod sweep;
mod worker;

use sightline_backup::RestoredErasures;
use sightline_context::registry::{NodeState, Registry};
use sightline_session::hooks::FeatureStatements;
use sightline_syntax::parser::feature::erasure::Erase;
use sightline_watch::runner::ErasedRows;

pub use self::purge::{SERVICE, serve_request};
pub use self::status::{Metrics, collect_metrics};
pub use self::worker::run_erasures;

pub fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<Erase>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement.downcast().expect("it is handled here"))),
        columns: |_| Some(statement::list_columns()),
    });
    registry.add(RestoredErasures {
        import: restore::import_ledgers,
        repeat: |ctx, tenant| Box::pin(restore::repeat_erasures(ctx, tenant)),
    });
    registry.add(ErasedRows(pipelines::find_erased_rows));
    registry.add(status::RELATION);
    registry.add(NodeState::new(|_| Ok(worker::Activity::default())));
}
