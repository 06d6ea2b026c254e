//! Backup and restore: the statements, the files at a location, and the archiver. `sightline_storage::backup` produces and
//! consumes the bytes.
//!
//! | Job | Modules |
//! |---|---|
//! | Files | `location`, `repository`, `manifest`, `ledger`, `origin` |
//! | Writing, at the tenant's home | `backup`, `archiver`, `cluster_archive`, `writer`, `retention`, `destination`, `remote` |
//! | Reading | `reader`, `restore`, `roles`, `secrets`, `show` |
//! | SQL | `statement`, `options`, `cluster`, `swap`, `status`, `progress` |

mod archiver;
mod backup;
mod cluster;
mod cluster_archive;
mod destination;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod ledger;
pub mod links;
mod location;
mod manifest;
mod options;
mod origin;
mod progress;
mod reader;
mod remote;
mod repository;
mod restore;
mod retention;
mod roles;
mod secrets;
mod show;
mod statement;
mod status;
mod swap;
mod writer;

use sightline_context::progress::ProgressSource;
use sightline_context::registry::{NodeState, Registry};
use sightline_context::stored::StoredKind;
use sightline_session::hooks::FeatureStatements;
use sightline_storage::backup::RESERVATION_KIND;
use sightline_syntax::parser::feature::backup::BackupStatement;
use sightline_syntax::parser::feature::recovery::SwapTenants;

pub use self::archiver::{run_archives, ship_archives};
pub use self::ledger::{LedgerCopy, RestoredErasures, copy_ledger, list_lagging_archives, list_retentions};
pub use self::origin::{copy_to_origins, list_origins};
pub use self::remote::{SERVICE, serve_call};
pub use self::status::{Metrics, collect_metrics};
pub use self::swap::find_former_name;

/// Registers the statements, `sys.backups`, and the state of a node.
pub fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<BackupStatement>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement)),
        columns: statement::list_columns,
    });
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<SwapTenants>().is_some(),
        run: |session, statement| {
            Box::pin(swap::swap_tenants(session, statement.downcast().expect("it is handled here")))
        },
        columns: |_| None,
    });
    // The marks of an unfinished restore. Their values are not JSON, so they have no `Stored` type.
    registry.add(StoredKind { name: cluster::PLACEHOLDER, is_restored: false });
    registry.add(StoredKind { name: RESERVATION_KIND, is_restored: false });
    registry.add(status::BACKUPS);
    registry.add(ProgressSource(status::list_progress));
    registry.add(NodeState::new(|_| Ok(destination::Backups::default())));
    registry.add(NodeState::new(|_| Ok(progress::Operations::default())));
    registry.add(NodeState::new(|_| Ok(remote::ServedTasks::default())));
}
