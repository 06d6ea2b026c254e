//! Carries the compactions that a home deals to other nodes. `storage` makes and answers the requests.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use bytes::Bytes;
use sightline_context::database::Database;
use sightline_storage::ageing::Workers;
use sightline_storage::cluster::{NodeId, NodeStatus};
use sightline_types::error::{Error, Result, SqlState};
use tokio_util::sync::CancellationToken;

use crate::Fragments;
use crate::holder::{Holder, hold_lease};
use crate::node::is_available;
use crate::protocol::{Compact, Request, Response, describe_version};
use crate::transport::Channel;

/// Weak, because the database holds the engine, which holds this.
struct Peers(Weak<Database>);

/// Lets the node's maintenance use other nodes.
pub fn share_maintenance(database: &Arc<Database>) {
    database.engine.set_workers(Box::new(Peers(Arc::downgrade(database))));
}

#[async_trait]
impl Workers for Peers {
    fn list_nodes(&self) -> (Vec<NodeId>, Vec<NodeId>) {
        let Some(database) = self.0.upgrade() else { return Default::default() };
        let (status, own) = (database.cluster_status(), database.engine.node());
        let select = |nodes: &[NodeStatus]| {
            let available = nodes.iter().filter(|node| node.def.id != own && is_available(&database, node));
            available.map(|node| node.def.id).collect()
        };
        (select(&status.compute_nodes), select(&status.nodes))
    }

    async fn request_compaction(&self, node: NodeId, request: Bytes) -> Result<Bytes> {
        let database = self.0.upgrade().ok_or_else(|| Error::new(SqlState::ADMIN_SHUTDOWN, "the node is stopping"))?;
        let holder = Holder::connect(&database, node).await?;
        let frame = Request::Compact(Compact { version: describe_version(&database), request }).to_frame();
        drop(database);
        holder.request(&frame).await
    }
}

pub(crate) async fn serve_compaction(database: &Database, compact: &Compact, channel: &mut dyn Channel) -> Response {
    let (pace, withdrawn) = (database.engine.fork_maintenance_pace(), CancellationToken::new());
    let work = async {
        let result = database.engine.serve_compaction(&compact.request, &pace, &withdrawn).await?;
        Fragments::of(database).compactions.fetch_add(1, Ordering::Relaxed);
        Ok(result)
    };
    hold_lease(database, &compact.version, channel, work, || pace.count_steps(), &withdrawn).await
}
