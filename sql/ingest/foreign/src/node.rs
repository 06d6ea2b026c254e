//! Gives connectors the node's network, memory and clock.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool, MemoryReservation};
use sightline_connectors::Context;
use sightline_connectors::memory::{Memory, Reservation};
use sightline_connectors::network::Network;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};
use tokio::net::TcpStream;

#[derive(Default)]
pub(crate) struct NetworkSlot(OnceLock<Arc<dyn Network>>);

/// Lets connectors reach other hosts. Only the first call has an effect.
pub fn install_network(database: &Database, network: Arc<dyn Network>) {
    database.extension::<NetworkSlot>().0.get_or_init(|| network);
}

/// Returns a context that counts buffers against the statement's memory.
pub fn build_context(ctx: &QueryContext) -> Context {
    build_context_in(&ctx.database, ctx.memory.pool())
}

/// Returns a context that counts buffers against `pool`.
pub fn build_context_in(database: &Database, pool: Arc<dyn MemoryPool>) -> Context {
    let network = database.extension::<NetworkSlot>().0.get().cloned().unwrap_or_else(|| Arc::new(NoNetwork));
    let clock = database.engine.clock().clone();
    Context { network, memory: Arc::new(PoolMemory(pool)), clock: Arc::new(move || clock.now_us()) }
}

struct PoolMemory(Arc<dyn MemoryPool>);

impl Memory for PoolMemory {
    fn open_reservation(&self) -> Box<dyn Reservation> {
        Box::new(PoolReservation(MemoryConsumer::new("connector").register(&self.0)))
    }
}

struct PoolReservation(MemoryReservation);

impl Reservation for PoolReservation {
    fn resize(&mut self, bytes: usize) -> Result<()> {
        self.0.try_resize(bytes).map_err(from_datafusion)
    }
}

/// The network of a database that is embedded without a server.
struct NoNetwork;

#[async_trait]
impl Network for NoNetwork {
    async fn resolve(&self, _host: &str, _port: u16) -> Result<Vec<SocketAddr>> {
        Err(refuse_connection())
    }

    async fn start_request(&self, _method: reqwest::Method, _url: reqwest::Url) -> Result<reqwest::RequestBuilder> {
        Err(refuse_connection())
    }

    fn enable_keepalive(&self, _socket: &TcpStream) {}
}

fn refuse_connection() -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "this process cannot connect to other systems")
}
