//! Runs the stages of a query on several nodes. See `docs/internals/distributed-queries.md`.
//!
//! The home cuts the logical plan into stages ([`placement`]) and sends them to its workers ([`codec`]). Each node plans its
//! own operators for each stage ([`task`]). `datafusion-distributed` starts the tasks, and shuffles, broadcasts and gathers
//! their rows over our peer streams ([`runtime`]). With a bucket, the nodes also write the rows of a [`load`], and merge parts for each
//! other ([`maintenance`]).

// Proving that a future is `Send` goes through all futures of planning.
#![recursion_limit = "256"]

mod codec;
mod coordinator;
mod holder;
mod home;
mod load;
mod maintenance;
mod node;
mod placement;
mod protocol;
mod query_exec;
mod resume;
mod runtime;
mod shares;
mod slices;
mod stage;
mod statement;
mod tables;
mod task;
mod transport;
mod worker;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::physical_plan::ExecutionPlan;
use futures::stream::BoxStream;
use sightline_context::registry::{NodeState, Registry};
use sightline_plan::distribute::Distributor;
use sightline_plan::refine::NodePlanner;
use sightline_session::exec::write::pieces::Dealer;

pub use self::maintenance::share_maintenance;
pub use self::node::{FragmentCounts, Fragments};
pub use self::transport::{Channel, FRAME_BYTES_MAX, Transport};
pub use self::worker::serve_request;

type Plan = Arc<dyn ExecutionPlan>;
type Batches = BoxStream<'static, datafusion::common::Result<RecordBatch>>;

/// Divides a query among compute nodes and the nodes that hold its tenant.
pub const DISTRIBUTOR: Distributor = Distributor(home::distribute_query);

/// Gives the pieces of COPY and of pipelines to the same nodes.
pub const DEALER: Dealer = Dealer { list_workers: load::list_workers, deal: load::deal_pieces };

/// Adds this feature to the registry.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(Fragments::new));
    registry.add(NodePlanner(Arc::new(stage::InputPlanner)));
}

/// Equal in all processes of one binary.
fn hash_value(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
