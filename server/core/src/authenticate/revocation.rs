//! Ends the connections whose credential was revoked or has expired, or whose tenant was swapped, and removes the records of ended login sessions.
//!
//! Each node checks the sessions that it runs. A relayed connection ends with its session at the home.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use sightline_auth::{Realm, network, revocation};
use sightline_macros::boxed;
use sightline_sql::database::Database;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::error::Result;
use sightline_storage::ids::{GroupId, META_GROUP};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// A replica that has not confirmed its state for this long may have missed a revocation.
const UNCONFIRMED_MAX: Duration = Duration::from_millis(3500);
const CLEANUP_INTERVAL: Duration = Duration::from_mins(1);

/// Runs until `stop`.
#[boxed]
pub async fn watch(database: Arc<Database>, stop: CancellationToken) -> Result<()> {
    let both = async { tokio::join!(watch_sessions(&database), remove_records(&database)) };
    stop.run_until_cancelled(Box::pin(both)).await;
    Ok(())
}

async fn watch_sessions(database: &Database) {
    // By group: when the last barrier that succeeded began.
    let mut confirmed = HashMap::<GroupId, Instant>::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        let unconfirmed = confirm_replicas(database, &mut confirmed).await;
        // In this order, so that no session is newer than the catalog.
        let (sessions, meta, mut realms) = (database.list_sessions(), database.engine.meta(), HashMap::new());
        for session in sessions.into_iter().filter(|session| !session.end.is_cancelled()) {
            let mut is_revoked = || {
                let tenant = session.info.tenant;
                let realm = realms.entry(tenant).or_insert_with(|| Realm::load(database, tenant).ok());
                (session.tenure.is_replica() && unconfirmed.contains(&session.tenure.group))
                    || !realm
                        .as_ref()
                        .is_some_and(|realm| revocation::is_current(realm, &session.login).unwrap_or(false))
            };
            // RESTORE CLUSTER replaces the default tenant under its own session.
            let is_swapped = session.info.tenant_name != DEFAULT_TENANT
                && meta.tenants.get(&session.info.tenant_name).is_some_and(|named| named.id != session.info.tenant)
                && meta.tenant(session.info.tenant).is_some();
            let reason = match network::check_session(database, &session.info) {
                Err(_) => "a network policy refuses its address",
                Ok(()) if revocation::is_revocable(&session.login) && is_revoked() => {
                    "its credential is no longer valid"
                }
                Ok(()) if is_swapped => "another tenant has taken the name of its own",
                Ok(()) => continue,
            };
            info!(
                pid = session.pid,
                role = session.info.role_name,
                tenant = session.info.tenant_name,
                "ending a session: {reason}"
            );
            session.end.cancel();
        }
    }
}

/// Brings the groups up to date that serve revocable credentials as replicas. Returns those that have been cut off too long.
async fn confirm_replicas(database: &Database, confirmed: &mut HashMap<GroupId, Instant>) -> BTreeSet<GroupId> {
    if !database.engine.is_clustered() {
        return BTreeSet::new();
    }
    let sessions = database.list_sessions().into_iter();
    let exposed = sessions.filter(|session| session.tenure.is_replica() && revocation::is_revocable(&session.login));
    let (groups, began) = (exposed.map(|session| session.tenure.group).collect::<BTreeSet<_>>(), Instant::now());
    confirmed.retain(|group, _| groups.contains(group));
    let confirm = |group: GroupId| async move {
        let passed = timeout(2 * CHECK_INTERVAL, database.engine.barrier(&[META_GROUP, group])).await;
        (group, matches!(passed, Ok(Ok(()))))
    };
    for (group, passed) in join_all(groups.iter().copied().map(confirm)).await {
        // A group's first session has just passed the barrier of its login.
        if passed || !confirmed.contains_key(&group) {
            confirmed.insert(group, began);
        }
    }
    confirmed.iter().filter(|(_, at)| at.elapsed() > UNCONFIRMED_MAX).map(|(group, _)| *group).collect()
}

async fn remove_records(database: &Database) {
    let (mut cleaned, mut operators) = (Instant::now(), database.engine.meta().roles.clone());
    loop {
        sleep(2 * CHECK_INTERVAL).await;
        // An operator has sessions in many tenants, which the statement that disables it cannot all remove.
        let meta = database.engine.meta();
        if cleaned.elapsed() < CLEANUP_INTERVAL && meta.roles == operators {
            continue;
        }
        (cleaned, operators) = (Instant::now(), meta.roles.clone());
        for tenant in meta.tenants.values().filter(|tenant| database.find_open_tenure(tenant.group).is_ok()) {
            if let Err(error) = revocation::remove_ended(database, tenant.id).await {
                debug!(tenant = tenant.name, %error, "could not remove ended login sessions");
            }
            tokio::task::consume_budget().await;
        }
    }
}
