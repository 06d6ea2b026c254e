//! Sends finished spans to the collector at `otlp_endpoint`. A collector that is slow or down costs spans, never a statement's
//! time.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sightline_server_core::config::Config;
use sightline_sql::database::Database;
use sightline_sql::trace::{Attribute, Tracer};
use sightline_sql::watch::outbox::Failure;
use sightline_storage::error::Result;
use sightline_storage::secret::Secret;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};
use url::Url;

use super::otlp;
use crate::outbound::Outbound;

/// The longest that a span waits for its batch to fill.
const BATCH_DELAY: Duration = Duration::from_millis(500);
/// The pauses before a batch is sent again.
const RETRY_DELAYS: [Duration; 3] = [Duration::from_millis(500), Duration::from_secs(2), Duration::from_secs(8)];
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);
/// How long a node that stops tries to send its last spans.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

struct Exporter {
    tracer: Arc<Tracer>,
    outbound: Outbound,
    url: Url,
    authorization: Option<Secret>,
    resource: Vec<(&'static str, Attribute)>,
    /// The batch that is being sent, and its number of spans.
    pending: Option<(Bytes, u64)>,
    /// Only the first of a series of failures is logged.
    is_failing: bool,
}

/// Enables tracing at once if there is a collector, and returns the exporter's work.
pub(crate) fn start(
    config: &Config,
    database: &Database,
    outbound: Outbound,
    stop: CancellationToken,
) -> impl Future<Output = Result<()>> + use<> {
    database.tracer.set_sampling(config.trace_sampling);
    let exporter = config.otlp_endpoint.clone().map(|url| {
        database.tracer.enable();
        let (tracer, authorization) = (Arc::clone(&database.tracer), config.otlp_authorization.clone());
        let resource = describe_node(database);
        Box::new(Exporter { tracer, outbound, url, authorization, resource, pending: None, is_failing: false })
    });
    async move {
        if let Some(mut exporter) = exporter {
            stop.run_until_cancelled(Box::pin(exporter.run())).await;
            let _late = tokio::time::timeout(FLUSH_TIMEOUT, Box::pin(exporter.flush())).await;
        }
        Ok(())
    }
}

fn describe_node(database: &Database) -> Vec<(&'static str, Attribute)> {
    let attributes = [
        ("service.name", "sightline".to_owned()),
        ("service.version", database.options.version.clone()),
        ("service.instance.id", database.engine.node().to_string()),
    ];
    attributes.into_iter().map(|(key, value)| (key, Attribute::Text(value))).collect()
}

impl Exporter {
    async fn run(&mut self) {
        loop {
            let _not_full = tokio::time::timeout(BATCH_DELAY, self.tracer.wait_for_batch()).await;
            self.send_batch(&RETRY_DELAYS).await;
        }
    }

    async fn flush(&mut self) {
        while self.send_batch(&[]).await {}
    }

    /// Sends or drops one batch. Returns false if there was none.
    async fn send_batch(&mut self, retry_delays: &[Duration]) -> bool {
        self.pending = self.pending.take().or_else(|| self.encode_batch());
        let Some((body, spans)) = self.pending.clone() else { return false };
        let mut delays = retry_delays.iter();
        let rejected = loop {
            let failure = match self.outbound.post_spans(&self.url, self.authorization.as_ref(), body.clone()).await {
                Ok(response) => {
                    if std::mem::take(&mut self.is_failing) {
                        info!("traces are exported again");
                    }
                    break otlp::count_rejected(&response).min(spans);
                }
                Err(failure) => failure,
            };
            if !std::mem::replace(&mut self.is_failing, true) {
                warn!(error = failure.error, "could not export traces");
            }
            match delays.next().filter(|_| !failure.permanent) {
                Some(delay) => tokio::time::sleep(choose_delay(*delay, &failure)).await,
                None => break spans,
            }
        };
        self.pending = None;
        self.tracer.add_exported(spans - rejected);
        self.tracer.add_dropped(rejected);
        true
    }

    fn encode_batch(&self) -> Option<(Bytes, u64)> {
        let batch = Some(self.tracer.take_batch()).filter(|batch| !batch.is_empty())?;
        let spans = batch.len() as u64;
        Some((otlp::encode_request(&self.resource, batch).into(), spans))
    }
}

fn choose_delay(least: Duration, failure: &Failure) -> Duration {
    failure.retry_after_us.map_or(least, |us| crate::jobs::microseconds(us).clamp(least, RETRY_AFTER_MAX))
}
