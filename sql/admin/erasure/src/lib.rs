//! ERASE: removes an entity from a tenant's tables and their history, from the files of all nodes, and from later
//! restores. EXPORT returns what the same search finds.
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
//! repeats the erasures instead. It only reports copies that no foreign key leads to (`derived`). It keeps erased
//! rows out of the `loads` of pipelines and subscriptions, but not out of INSERT or COPY.
//!
//! | Job | Modules |
//! |---|---|
//! | What an erasure covers | `key`, `rules`, `names`, `scope`, `derived` |
//! | Finding | `query`, `rows`, `search`, `mentions`, `patterns`, `errors`, `findings`, `records`, `results` |
//! | Removing | `pass`, `sweep` |
//! | After the command | `ledger`, `traces`, `worker`, `purge`, `restore`, `loads`, `generated` |
//! | SQL | `statement`, `export`, `status` |

mod derived;
mod errors;
mod export;
mod findings;
mod generated;
mod key;
mod ledger;
mod loads;
mod mentions;
mod names;
mod pass;
mod patterns;
mod purge;
mod query;
mod records;
mod restore;
mod results;
mod rows;
mod rules;
mod scope;
mod search;
mod statement;
mod status;
mod sweep;
mod traces;
mod worker;

use sightline_backup::RestoredErasures;
use sightline_context::registry::{NodeState, Registry};
use sightline_lifecycle::erasure::links::Links;
use sightline_session::hooks::{BeforeDrop, FeatureStatements};
use sightline_syntax::parser::feature::erasure::{Erase, Export};

pub use self::purge::{SERVICE, serve_request};
pub use self::status::{Metrics, collect_metrics};
pub use self::worker::run_erasures;

/// Repeats erasures in a restored tenant.
pub const RESTORED_ERASURES: RestoredErasures = RestoredErasures {
    import: restore::import_ledgers,
    import_later: restore::import_later_ledger,
    repeat: |ctx, tenant| Box::pin(restore::repeat_erasures(ctx, tenant)),
};

/// Tells loads and campaigns who has been erased.
pub const LEDGER_LINKS: Links = Links {
    erased_rows: |session, table, columns| Box::pin(loads::find_erased_rows(session, table, columns)),
    erased_letters: |ctx, inputs| Box::pin(loads::find_erased_letters(ctx, inputs)),
    erased_keys: |ctx, table, column, keys| Box::pin(loads::find_erased_keys(ctx, table, column, keys)),
    has_erasures: loads::has_erasures,
};

pub fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<Erase>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement.downcast().expect("it is handled here"))),
        columns: |_| Some(statement::list_columns()),
    });
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<Export>().is_some(),
        run: |session, statement| Box::pin(export::run(session, statement.downcast().expect("it is handled here"))),
        columns: |_| Some(export::list_columns()),
    });
    registry.add(BeforeDrop(results::mark_dropped_reports));
    registry.add(status::RELATION);
    registry.add(NodeState::new(|_| Ok(worker::Activity::default())));
}
