//! Carries the compactions that a home deals to other nodes. `storage` makes and answers the requests.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use bytes::Bytes;
use sightline_context::database::Database;
use sightline_storage::ageing::Workers;
use sightline_storage::cluster::{NodeId, NodeStatus};
use sightline_types::error::{Error, Result, SqlState};

use crate::Fragments;
use crate::node::is_available;
use crate::protocol::{Compact, Request, Response, describe_version, invalid_message};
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
        // It has not been asked yet, and may be of a release that cannot be.
        let decline = |error| Error::new(SqlState::INSUFFICIENT_RESOURCES, "it cannot be reached").source(error);
        let mut channel = Fragments::of(&database).connect(node).await.map_err(decline)?;
        let frame = Request::Compact(Compact { version: describe_version(&database), request }).to_frame();
        drop(database);
        channel.send(&frame).await?;
        let response = Response::decode(channel.receive().await?)?;
        channel.release();
        match response {
            Response::Done(result) => Ok(result),
            Response::Failed(error) => Err(error),
            Response::Busy => Err(Error::new(SqlState::INSUFFICIENT_RESOURCES, "it is busy")),
            Response::Declined(reason) => Err(Error::new(SqlState::INSUFFICIENT_RESOURCES, reason)),
            Response::Batch(_) => Err(invalid_message()),
        }
    }
}

/// It takes the slot of a query, so that a node that stops waits for it.
pub(crate) async fn serve_compaction(database: &Database, compact: &Compact, channel: &mut dyn Channel) -> Response {
    let fragments = Fragments::of(database);
    let Ok(_slot) = fragments.slots.try_acquire() else { return Response::Busy };
    if compact.version != describe_version(database) {
        return Response::Declined("it runs another version".to_owned());
    }
    let result = database.engine.serve_compaction(&compact.request, channel.wait_closed()).await;
    fragments.compactions.fetch_add(u64::from(result.is_ok()), Ordering::Relaxed);
    result.map_or_else(Response::Failed, Response::Done)
}
