//! Delivers what is queued: a task for each channel that has something, so that one that hangs holds up no other.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use sightline_macros::boxed;
use sightline_sql::database::Database;
use sightline_sql::watch::outbox::{Delivery, Failure, Next, load_recent_sends};
use sightline_sql::work::tenant_name;
use sightline_storage::catalog::ObjectKind;
use sightline_storage::cluster::Tenure;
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
use super::{LOOKS_EVERY, campaigns, list_tenants_at_home, microseconds, run_within};
use crate::outbound::{Outbound, digest_address};

/// After a failure that may pass, a channel rests so long at least before it tries anything, and at most whatever it is told.
const REST: Duration = Duration::from_millis(500);
const REST_MAX: Duration = Duration::from_secs(300);

/// Delivers until `stop` is cancelled. An interrupted attempt is repeated at the next start, or by the next home.
///
/// # Errors
/// None: what goes wrong is in `sys.notifications`, and in the log.
#[boxed]
pub async fn serve(database: Arc<Database>, outbound: Outbound, stop: CancellationToken) -> Result<()> {
    let (mut tasks, mut channels) = (JoinSet::new(), HashMap::<_, (AbortHandle, Arc<Notify>)>::new());
    let limiter = Arc::new(RateLimiter::default());
    let mut campaigns = JoinSet::new();
    campaigns.spawn(campaigns::serve(database.clone(), outbound.clone(), limiter.clone(), stop.clone()));
    let mut homes = database.engine.homes().subscribe();
    // The group and term in which each tenant's stored rate limits were loaded.
    let mut loaded = HashMap::new();
    loop {
        channels.retain(|_, (task, _)| !task.is_finished());
        let loaded_before = std::mem::take(&mut loaded);
        for (tenure, snapshot) in list_tenants_at_home(&database) {
            if loaded_before.get(&snapshot.tenant) != Some(&(tenure.group, tenure.term)) {
                limiter.restore(load_recent_sends(&snapshot), database.engine.clock().now_us());
            }
            loaded.insert(snapshot.tenant, (tenure.group, tenure.term));
            // A campaign has a sender of its own.
            let is_channel = |id: &_| snapshot.catalog.object(*id).is_none_or(|def| def.kind == ObjectKind::Channel);
            for channel in
                snapshot.records.objects(RecordKind::Notification).filter(is_channel).map(|id| (snapshot.tenant, id))
            {
                let (_, more) = channels.entry(channel).or_insert_with(|| {
                    let (more, tenure) = (Arc::new(Notify::new()), tenure.clone());
                    let task = drain(
                        database.clone(),
                        outbound.clone(),
                        limiter.clone(),
                        tenure.clone(),
                        channel,
                        more.clone(),
                    );
                    (tasks.spawn(async move { Box::pin(run_within(&tenure, task)).await }), more)
                });
                more.notify_one();
            }
        }
        tokio::select! {
            () = stop.cancelled() => break,
            () = database.outbox_changed.notified() => {}
            Ok(()) = homes.changed() => {}
            Some(ended) = tasks.join_next() => if let Err(error) = ended {
                warn!(%error, "a delivery was stopped");
                sleep(REST).await;
            },
            () = sleep(LOOKS_EVERY) => {}
        }
    }
    tasks.shutdown().await;
    campaigns.join_next().await;
    Ok(())
}

async fn drain(
    database: Arc<Database>,
    outbound: Outbound,
    limiter: Arc<RateLimiter>,
    tenure: Tenure,
    (tenant, channel): (TenantId, ObjectId),
    more: Arc<Notify>,
) {
    if let Err(error) = deliver_all(&database, &outbound, &limiter, &tenure, (tenant, channel), &more).await
        && !tenure.closed.is_cancelled()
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
    tenure: &Tenure,
    (tenant, channel): (TenantId, ObjectId),
    more: &Notify,
) -> Result<()> {
    let now_us = || database.engine.clock().now_us();
    loop {
        let busy = database.track_tenant_work(tenure.group, tenant);
        let delivery = match database.next_delivery(tenant, channel).await? {
            Next::Idle => return Ok(()),
            Next::Wait(at) => {
                drop(busy);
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
        let result = Box::pin(send_within_limits(database, outbound, limiter, &address, &delivery)).await?;
        failpoint::pass("outbox::sent");
        database.delivered(&delivery, &result).await?;
        drop(busy);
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

/// Returns the outcome of the attempt, or an error if this node may no longer make it.
async fn send_within_limits(
    database: &Database,
    outbound: &Outbound,
    limiter: &RateLimiter,
    address: &str,
    delivery: &Delivery,
) -> Result<Result<Option<u16>, Failure>> {
    let now_us = || database.engine.clock().now_us();
    let limits = delivery.channel.object.rate_limits();
    let mut started_us = now_us();
    while !limits.is_empty()
        && let Err(wait) = limiter.acquire(address, &limits, started_us)
    {
        sleep(wait).await;
        started_us = now_us();
    }
    // Drawing a chart and waiting for the limit can outlast the tenure.
    database.engine.tenure_barrier(&delivery.tenure).await?;
    let result = outbound.send(delivery, started_us).await;
    if !limits.is_empty() {
        *delivery.recent.lock() = limiter.finish(address, &limits, started_us, now_us());
    }
    Ok(result)
}
