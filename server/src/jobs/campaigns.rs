//! Runs campaigns: a task per tenant for their ticks, and a task per campaign that sends its messages.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use sightline_campaigns::delivery::{Lease, Sender};
use sightline_campaigns::tick::run_tick;
use sightline_sql::database::Database;
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::work::tenant_name;
use sightline_storage::catalog::ObjectKind;
use sightline_storage::cluster::Tenure;
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::error::Result;
use sightline_storage::failpoint;
use sightline_storage::ids::{ObjectId, TenantId};
use sightline_storage::records::RecordKind;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::rate_limit::{Limit, RateLimiter};
use super::{LOOKS_EVERY, list_tenants_at_home, microseconds, run_within};
use crate::outbound::{Outbound, digest_address};

/// A commit wakes nobody, so these tasks poll. Polling reads only records in memory.
const TICK_INTERVAL: Duration = Duration::from_millis(200);
const SEND_INTERVAL: Duration = Duration::from_millis(50);
/// The pause after a failure that may pass, and the longest that a receiver can ask for.
const REST: Duration = Duration::from_millis(500);
const REST_MAX: Duration = Duration::from_secs(300);
/// How long a shutdown waits for the messages being sent, which would otherwise become dead letters.
const SHUTDOWN_WAIT: Duration = Duration::from_secs(5);

/// Runs the campaigns of the tenants at home until `stop` is cancelled.
pub(super) async fn serve(
    database: Arc<Database>,
    outbound: Outbound,
    limiter: Arc<RateLimiter>,
    stop: CancellationToken,
) {
    // The key of a tenant's ticks has no campaign. A task is only replaced once it has ended.
    let (mut tasks, mut running) = (JoinSet::new(), HashMap::<(TenantId, Option<ObjectId>), AbortHandle>::new());
    loop {
        while tasks.try_join_next().is_some() {}
        running.retain(|_, task| !task.is_finished());
        for (tenure, snapshot) in list_tenants_at_home(&database) {
            let tenant = snapshot.tenant;
            for campaign in list_campaigns(&snapshot) {
                running.entry((tenant, None)).or_insert_with(|| {
                    let (database, tenure, stop) = (database.clone(), tenure.clone(), stop.clone());
                    tasks.spawn(async move {
                        let ticks = run_within(&tenure, run_ticks(&database, &tenure, tenant));
                        stop.run_until_cancelled(ticks).await;
                    })
                });
                running.entry((tenant, Some(campaign))).or_insert_with(|| {
                    let sender = Sender { database: Arc::clone(&**database), tenure: tenure.clone(), tenant, campaign };
                    let (outbound, limiter, stop) = (outbound.clone(), limiter.clone(), stop.clone());
                    tasks.spawn(async move {
                        run_within(&sender.tenure, send_all(&sender, &outbound, &limiter, &stop)).await
                    })
                });
            }
        }
        if stop.run_until_cancelled(sleep(LOOKS_EVERY / 2)).await.is_none() {
            break;
        }
    }
    let _timed_out = tokio::time::timeout(SHUTDOWN_WAIT, async { while tasks.join_next().await.is_some() {} }).await;
    tasks.shutdown().await;
}

fn list_campaigns(snapshot: &TenantSnapshot) -> Vec<ObjectId> {
    snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Campaign).map(|def| def.id).collect()
}

/// Ends when the tenant has no campaign.
async fn run_ticks(database: &Arc<Database>, tenure: &Tenure, tenant: TenantId) {
    loop {
        let campaigns = database.engine.snapshot(tenant).map(|snapshot| list_campaigns(&snapshot)).unwrap_or_default();
        if campaigns.is_empty() || database.engine.homes().open_stay(tenure.group, tenant).is_none() {
            return;
        }
        let mut wait = TICK_INTERVAL;
        for campaign in campaigns {
            match run_tick(database, tenure, tenant, campaign).await {
                Ok(true) => wait = Duration::ZERO,
                Ok(false) => {}
                Err(error) => {
                    warn!(code = %error.code(), tenant = tenant_name(database, tenant), %campaign, "a campaign cannot go on");
                    wait = LOOKS_EVERY;
                }
            }
        }
        sleep(wait).await;
    }
}

/// Ends when the campaign is dropped.
async fn send_all(sender: &Sender, outbound: &Outbound, limiter: &RateLimiter, stop: &CancellationToken) {
    let engine = &sender.database.engine;
    let exists =
        || engine.snapshot(sender.tenant).is_ok_and(|snapshot| snapshot.catalog.object(sender.campaign).is_some());
    while !stop.is_cancelled() && exists() && engine.homes().open_stay(sender.tenure.group, sender.tenant).is_some() {
        let wait = Box::pin(send_burst(sender, outbound, limiter)).await.unwrap_or_else(|error| {
            let tenant = tenant_name(&sender.database, sender.tenant);
            warn!(code = %error.code(), tenant, campaign = %sender.campaign, "a campaign cannot send");
            LOOKS_EVERY
        });
        if !wait.is_zero() {
            stop.run_until_cancelled(sleep(wait)).await;
        }
    }
}

/// Sends the messages that may be sent now, all at once. Returns how long to wait before the next ones.
async fn send_burst(sender: &Sender, outbound: &Outbound, limiter: &RateLimiter) -> Result<Duration> {
    let (database, tenant) = (&sender.database, sender.tenant);
    let (snapshot, started_us) = (database.engine.snapshot(tenant)?, database.engine.clock().now_us());
    if snapshot.records.of(RecordKind::Notification, sender.campaign).next().is_none() {
        return Ok(SEND_INTERVAL);
    }
    let _busy = database.track_tenant_work(sender.tenure.group, tenant);
    let find_address =
        |channel: &Endpoint| digest_address(channel).unwrap_or_else(|| format!("{tenant} {}", channel.object.def.id));
    let mut admit = |channel: &Endpoint| {
        // Alerts go first, and a tenth of each limit stays free for them.
        let limits =
            channel.object.rate_limits().into_iter().map(|(most, per)| ((most - most.div_ceil(10)).max(1), per));
        let limits = limits.collect::<Vec<Limit>>();
        let has_alerts = snapshot.records.of(RecordKind::Notification, channel.object.def.id).next().is_some();
        limits.is_empty() || !has_alerts && limiter.acquire(&find_address(channel), &limits, started_us).is_ok()
    };
    let leases = sender.lease_messages(&mut admit).await?;
    if leases.is_empty() {
        return Ok(SEND_INTERVAL);
    }
    failpoint::pass("campaigns::leased");
    let sends = leases.iter().map(|lease| outbound.send(&lease.delivery, started_us)).collect::<Vec<_>>();
    let results = join_all(sends).await;
    failpoint::pass("campaigns::sent");
    for Lease { delivery, .. } in &leases {
        let limits = delivery.channel.object.rate_limits();
        if !limits.is_empty() {
            let now_us = database.engine.clock().now_us();
            *delivery.recent.lock() = limiter.finish(&find_address(&delivery.channel), &limits, started_us, now_us);
        }
    }
    let passing = results.iter().filter_map(|result| result.as_ref().err()).filter(|failure| !failure.permanent);
    let rest =
        passing.map(|failure| microseconds(failure.retry_after_us.unwrap_or_default()).clamp(REST, REST_MAX)).max();
    sender.record_results(&leases.into_iter().zip(results).collect::<Vec<_>>()).await?;
    Ok(rest.unwrap_or_default())
}
