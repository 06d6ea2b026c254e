//! The life of a server's process: it starts, prints its ready line, reloads on SIGHUP, and stops on SIGTERM or SIGINT.

use std::io::{IsTerminal, Write};
use std::time::Duration;

use sightline_sql::database::Database;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::signal::unix::{SignalKind, signal};
use tracing::info;

/// How long the ready line waits for the cluster. It is printed even without a majority.
const CLUSTER_READY_TIMEOUT: Duration = Duration::from_secs(3);

/// A node that has started.
pub(crate) trait Running {
    fn database(&self) -> &Database;

    /// What tells a person or a script that it is ready.
    fn describe_start(&self, is_terminal: bool) -> String;

    /// Returns if it can never serve again.
    async fn wait_for_failure(&self) -> Error {
        std::future::pending().await
    }

    async fn stop(self) -> Result<()>;
}

pub(crate) async fn run_until_signal<N: Running>(start: impl Future<Output = Result<N>>) -> Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut hangup = signal(SignalKind::hangup())?;
    let node = tokio::select! {
        node = start => node?,
        _ = terminate.recv() => return Ok(()),
        _ = interrupt.recv() => return Ok(()),
    };
    let announce = async {
        let _ready = tokio::time::timeout(CLUSTER_READY_TIMEOUT, wait_for_cluster(node.database())).await;
        print_start(&node)?;
        while hangup.recv().await.is_some() {
            sightline_config::reload_on_signal(node.database()).await;
        }
        std::future::pending::<Result<()>>().await
    };
    tokio::select! {
        biased;
        failed = announce => failed?,
        error = node.wait_for_failure() => return Err(error),
        _ = terminate.recv() => info!("stopping: SIGTERM"),
        _ = interrupt.recv() => info!("stopping: SIGINT"),
    }
    tokio::select! {
        stopped = node.stop() => stopped,
        _ = interrupt.recv() => Err(Error::new(SqlState::ADMIN_SHUTDOWN, "stopped at once: SIGINT came again")),
    }
}

async fn wait_for_cluster(database: &Database) {
    while database.engine.agreement().is_some_and(|agreement| agreement.status().unready.is_some()) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

fn print_start(node: &impl Running) -> Result<()> {
    let mut out = std::io::stdout().lock();
    let text = node.describe_start(out.is_terminal());
    writeln!(out, "{text}")?;
    Ok(out.flush()?)
}
