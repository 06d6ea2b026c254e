//! ERASE: removes an entity from a tenant's tables and their history, from the files of all nodes, and from later
//! restores.
//!
//! # The life of an erasure
//!
//! 1. `statement` plans a `pass` on one snapshot and proposes it as one command. The deletes, the records that hide the
//!    rows from past states, the entry in the `ledger` and the audit event commit together. The erasure is now in the
//!    stage *removing*.
//! 2. Still within the statement, a `sweep` removes what background writers have committed meanwhile, and refreshes
//!    materialized views. The stage becomes *purging*: no new transaction finds the rows, but files still have them.
//! 3. In the background, `purge` rewrites parts and has every node compact its stores. The stage becomes *purged*.
//! 4. At any time after step 1, the `worker` copies the ledger to the tenant's backups.
//! 5. Whichever of steps 3 and 4 ends last also removes the erasure's progress record, and sets `done_at`.
//!
//! # Crashes and failovers
//!
//! Before the command of step 1 commits, nothing has happened. After it, the progress record says which steps are left,
//! and the `worker` of the tenant's home runs each of them from its start; all can be repeated. Every command names its
//! tenure, so a former home commits nothing. The ledger has only an HMAC of the key, so a sweep that is resumed first
//! has to find the key among the stored rows.
//!
//! # What it does not do
//!
//! It takes no row locks: a pass that conflicts with a writer is planned again. It does not rewrite backups: `restore`
//! repeats the erasures instead. It only reports copies that no foreign key leads to (`derived`). It keeps an erased
//! key out of `pipelines`, but not out of INSERT or COPY.
//!
//! | Job | Modules |
//! |---|---|
//! | What an erasure covers | `key`, `rules`, `names`, `scope`, `derived` |
//! | Finding and removing rows | `query`, `rows`, `search`, `mentions`, `patterns`, `pass`, `sweep` |
//! | After the command | `ledger`, `worker`, `purge`, `restore`, `pipelines` |
//! | SQL | `statement`, `status` |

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

pub use self::pipelines::find_erased_rows;
pub use self::purge::{SERVICE, serve_request};
pub use self::status::{Metrics, collect_metrics};
pub use self::worker::run_erasures;

/// Repeats erasures in a restored tenant.
pub const RESTORED_ERASURES: RestoredErasures = RestoredErasures {
    import: restore::import_ledgers,
    repeat: |ctx, tenant| Box::pin(restore::repeat_erasures(ctx, tenant)),
};

pub fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<Erase>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement.downcast().expect("it is handled here"))),
        columns: |_| Some(statement::list_columns()),
    });
    registry.add(status::RELATION);
    registry.add(NodeState::new(|_| Ok(worker::Activity::default())));
}
