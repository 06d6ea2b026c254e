//! Delivers what is queued: a task for each channel that has something, so that one that hangs holds up no other.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use sightline_sql::database::Database;
use sightline_sql::watch::outbox::Next;
use sightline_storage::error::Result;
use sightline_storage::failpoint;
use sightline_storage::ids::{ObjectId, TenantId};
use sightline_storage::records::RecordKind;
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{LOOKS_EVERY, microseconds};
use crate::outbound::Outbound;

/// After a failure that may pass, a channel rests so long at least before it tries anything, and at most whatever it is told.
const REST: Duration = Duration::from_millis(500);
const REST_MAX: Duration = Duration::from_secs(300);

/// Delivers until it is told to stop. An attempt that goes on then is made again at the next start.
///
/// # Errors
/// None: what goes wrong is in `sys.notifications`, and in the log.
pub async fn serve(database: Arc<Database>, outbound: Outbound, stop: CancellationToken) -> Result<()> {
    let (mut tasks, mut channels) = (JoinSet::new(), HashMap::<_, (AbortHandle, Arc<Notify>)>::new());
    loop {
        channels.retain(|_, (task, _)| !task.is_finished());
        for snapshot in
            database.engine.meta().tenants.values().filter_map(|tenant| database.engine.snapshot(tenant.id).ok())
        {
            for channel in snapshot.records.objects(RecordKind::Notification).map(|id| (snapshot.tenant, id)) {
                let (_, more) = channels.entry(channel).or_insert_with(|| {
                    let more = Arc::new(Notify::new());
                    (tasks.spawn(drain(database.clone(), outbound.clone(), channel, more.clone())), more)
                });
                more.notify_one();
            }
        }
        tokio::select! {
            () = stop.cancelled() => break,
            () = database.outbox_changed.notified() => {}
            Some(ended) = tasks.join_next() => if let Err(error) = ended {
                warn!(%error, "a delivery was stopped");
                sleep(REST).await;
            },
            () = sleep(LOOKS_EVERY) => {}
        }
    }
    tasks.shutdown().await;
    Ok(())
}

async fn drain(
    database: Arc<Database>,
    outbound: Outbound,
    (tenant, channel): (TenantId, ObjectId),
    more: Arc<Notify>,
) {
    if let Err(error) = deliver_all(&database, &outbound, (tenant, channel), &more).await {
        warn!(%error, %tenant, %channel, "a channel cannot go on");
        sleep(LOOKS_EVERY).await;
    }
}

/// Ends when nothing is queued, and nothing that was sent counts against the rate limit any more.
async fn deliver_all(
    database: &Arc<Database>,
    outbound: &Outbound,
    (tenant, channel): (TenantId, ObjectId),
    more: &Notify,
) -> Result<()> {
    // Until when each of the last messages counts.
    let mut counting = VecDeque::<Instant>::new();
    loop {
        counting.retain(|until| *until > Instant::now());
        let wait = match (database.next_delivery(tenant, channel).await?, counting.back()) {
            (Next::Idle, None) => return Ok(()),
            (Next::Idle, Some(until)) => until.duration_since(Instant::now()),
            (Next::Wait(at), _) => microseconds(at - database.engine.clock().now_us()),
            (Next::Send(delivery), _) => {
                failpoint::pass("outbox::recorded");
                let result = Box::pin(outbound.send(&delivery, database.engine.clock().now_us())).await;
                failpoint::pass("outbox::sent");
                database.delivered(&delivery, &result).await?;
                if let Some((most, within)) = delivery.channel.object.rate_limit() {
                    counting.push_back(Instant::now() + within);
                    if let Some(oldest) = counting.len().checked_sub(most) {
                        sleep_until(counting[oldest]).await;
                    }
                }
                if let Some(failure) = result.err().filter(|failure| !failure.permanent) {
                    sleep(microseconds(failure.retry_after_us.unwrap_or_default()).clamp(REST, REST_MAX)).await;
                }
                continue;
            }
        };
        tokio::select! {
            () = more.notified() => {}
            () = sleep(wait) => {}
        }
    }
}
