//! A task of a node, with the token that ends it.

use std::time::Duration;

use sightline_storage::error::Result;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tracing::warn;

/// How long a stop waits for connections to end their statements before it leaves them. They are cancelled at once, so
/// this is only for one that does not listen.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Service {
    stop: CancellationToken,
    task: JoinHandle<Result<()>>,
}

impl Service {
    pub(crate) fn start<F: Future<Output = Result<()>> + Send + 'static>(
        run: impl FnOnce(CancellationToken) -> F,
    ) -> Service {
        let stop = CancellationToken::new();
        let task = tokio::spawn(run(stop.clone()));
        Service { stop, task }
    }

    /// Ends the task and waits for it; what went wrong in it is for the log, a stop goes on.
    pub(crate) async fn stop(self, name: &'static str) {
        self.stop.cancel();
        match tokio::time::timeout(STOP_TIMEOUT, self.task).await {
            Ok(Ok(Ok(()))) => {}
            Ok(Ok(Err(error))) => warn!(name, %error, "listener ended with an error"),
            Ok(Err(error)) => warn!(name, %error, "listener panicked"),
            Err(_) => warn!(name, "listener did not stop in time and is left"),
        }
    }
}
