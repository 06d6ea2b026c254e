//! Connects the moves of tenants to their sessions, and to the peers.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use sightline_replication::peer::Peers;
use sightline_sql::database::Database;
use sightline_storage::cluster::{Tenure, home_moved};
use sightline_storage::error::Result;
use sightline_storage::ids::TenantId;
use sightline_storage::moves::{MoveHooks, Mover, SERVICE};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

/// Does this node's share of moves until `stop` is cancelled.
pub(crate) async fn run_moves(database: Arc<Database>, peers: Option<Peers>, stop: CancellationToken) -> Result<()> {
    let Some(peers) = peers else { return Ok(()) };
    let mover = Mover::new(Arc::clone(&database.engine), Box::new(Hooks(database)));
    // Weak, because the engine in turn holds the peers.
    let weak = Arc::downgrade(&mover);
    peers.serve_calls(SERVICE, Handle::current(), move |_, request| {
        let mover = weak.upgrade().ok_or_else(home_moved);
        async move { mover?.serve(request).await }.boxed()
    });
    mover.run(stop).await;
    Ok(())
}

struct Hooks(Arc<Database>);

impl MoveHooks for Hooks {
    fn drain<'a>(&'a self, tenure: &'a Tenure, tenant: TenantId) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.0.drain_tenant(tenure, tenant).await;
            self.0.drop_temporary_schemas(tenure, tenant).await;
            sightline_quotas::save_group(&self.0, tenure.group).await;
            sightline_backup::ship_archives(&self.0, tenure, tenant).await;
        })
    }

    fn reset(&self, tenant: TenantId) {
        self.0.reset_state(&[tenant]);
    }
}
