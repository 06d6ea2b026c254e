//! Delivers what is queued: a task for each channel that has something, so that one that hangs holds up no other.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use sightline_sql::database::Database;
use sightline_sql::watch::outbox::{Delivery, Failure, Next, load_recent_sends};
use sightline_sql::work::tenant_name;
use sightline_storage::error::{Result, SqlState};
use sightline_storage::failpoint;
use sightline_storage::ids::{ObjectId, TenantId};
use sightline_storage::records::RecordKind;
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::rate_limit::RateLimiter;
use super::{LOOKS_EVERY, microseconds};
use crate::outbound::{Outbound, digest_address};

/// After a failure that may pass, a channel rests so long at least before it tries anything, and at most whatever it is told.
const REST: Duration = Duration::from_millis(500);
const REST_MAX: Duration = Duration::from_secs(300);

/// Delivers until it is told to stop. An attempt that goes on then is made again at the next start.
///
/// # Errors
/// None: what goes wrong is in `sys.notifications`, and in the log.
pub async fn serve(database: Arc<Database>, outbound: Outbound, stop: CancellationToken) -> Result<()> {
    let (mut tasks, mut channels) = (JoinSet::new(), HashMap::<_, (AbortHandle, Arc<Notify>)>::new());
    let snapshots = database
        .engine
        .meta()
        .tenants
        .values()
        .filter_map(|tenant| database.engine.snapshot(tenant.id).ok())
        .collect::<Vec<_>>();
    let stored = snapshots.into_iter().flat_map(|snapshot| load_recent_sends(&snapshot).collect::<Vec<_>>());
    let limiter = Arc::new(RateLimiter::restore(stored, database.engine.clock().now_us()));
    loop {
        channels.retain(|_, (task, _)| !task.is_finished());
        for snapshot in
            database.engine.meta().tenants.values().filter_map(|tenant| database.engine.snapshot(tenant.id).ok())
        {
            for channel in snapshot.records.objects(RecordKind::Notification).map(|id| (snapshot.tenant, id)) {
                let (_, more) = channels.entry(channel).or_insert_with(|| {
                    let more = Arc::new(Notify::new());
                    (
                        tasks.spawn(drain(database.clone(), outbound.clone(), limiter.clone(), channel, more.clone())),
                        more,
                    )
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
    limiter: Arc<RateLimiter>,
    (tenant, channel): (TenantId, ObjectId),
    more: Arc<Notify>,
) {
    if let Err(error) = deliver_all(&database, &outbound, &limiter, (tenant, channel), &more).await
        // The channel was dropped.
        && error.code() != SqlState::UNDEFINED_OBJECT
    {
        warn!(%error, tenant = tenant_name(&database, tenant), %channel, "a channel cannot go on");
        sleep(LOOKS_EVERY).await;
    }
}

/// Ends when nothing is queued.
async fn deliver_all(
    database: &Arc<Database>,
    outbound: &Outbound,
    limiter: &RateLimiter,
    (tenant, channel): (TenantId, ObjectId),
    more: &Notify,
) -> Result<()> {
    let now_us = || database.engine.clock().now_us();
    loop {
        let delivery = match database.next_delivery(tenant, channel).await? {
            Next::Idle => return Ok(()),
            Next::Wait(at) => {
                tokio::select! {
                    () = more.notified() => {}
                    () = sleep(microseconds(at - now_us())) => {}
                }
                continue;
            }
            Next::Send(delivery) => delivery,
        };
        failpoint::pass("outbox::recorded");
        let address = digest_address(&delivery.channel).unwrap_or_else(|| format!("{tenant} {channel}"));
        let result = Box::pin(send_within_limits(outbound, limiter, &address, &delivery, now_us)).await;
        failpoint::pass("outbox::sent");
        database.delivered(&delivery, &result).await?;
        // Waiting here leaves the next notification in the queue, where it can still be silenced or superseded.
        let mut rest = limiter.wait(&address, &delivery.channel.object.rate_limits(), now_us());
        if let Some(failure) = result.err().filter(|failure| !failure.permanent) {
            rest = rest.max(microseconds(failure.retry_after_us.unwrap_or_default()).clamp(REST, REST_MAX));
        }
        if !rest.is_zero() {
            sleep(rest).await;
        }
    }
}

async fn send_within_limits(
    outbound: &Outbound,
    limiter: &RateLimiter,
    address: &str,
    delivery: &Delivery,
    now_us: impl Fn() -> i64,
) -> Result<Option<u16>, Failure> {
    let limits = delivery.channel.object.rate_limits();
    if limits.is_empty() {
        return outbound.send(delivery, now_us()).await;
    }
    let mut started_us = now_us();
    while let Err(wait) = limiter.acquire(address, &limits, started_us) {
        sleep(wait).await;
        started_us = now_us();
    }
    let result = outbound.send(delivery, started_us).await;
    *delivery.recent.lock() = limiter.finish(address, &limits, started_us, now_us());
    result
}
