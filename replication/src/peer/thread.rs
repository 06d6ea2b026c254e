//! The thread on which a node talks to its peers. Queries cannot starve it.

use std::thread::JoinHandle;

use parking_lot::Mutex;
use sightline_storage::error::Result;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// A thread with a runtime of its own. Both end when it is dropped.
pub(crate) struct PeerThread {
    pub(crate) runtime: Handle,
    thread: Mutex<Option<(oneshot::Sender<()>, JoinHandle<()>)>>,
}

impl PeerThread {
    /// # Errors
    /// 58030 from the system.
    pub(crate) fn start() -> Result<PeerThread> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (handle, (end, ended)) = (runtime.handle().clone(), oneshot::channel::<()>());
        let run = move || drop(runtime.block_on(ended));
        let thread = std::thread::Builder::new().name("replication".to_string()).spawn(run)?;
        Ok(PeerThread { runtime: handle, thread: Mutex::new(Some((end, thread))) })
    }

    /// Drops its tasks, and waits until it has ended.
    pub(crate) async fn stop(&self) {
        let Some((end, thread)) = self.thread.lock().take() else { return };
        drop(end);
        if !matches!(tokio::task::spawn_blocking(move || thread.join()).await, Ok(Ok(()))) {
            tracing::error!("the replication thread had failed");
        }
    }
}
