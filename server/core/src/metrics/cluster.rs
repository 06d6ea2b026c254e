//! The metrics of a cluster, and the transfer of samples to the home of the default tenant.

use std::collections::BTreeMap;

use bytes::Bytes;
use sightline_macros::boxed;
use sightline_sql::database::Database;
use sightline_sql::database::home::find_largest_lag;
use sightline_sql::fragments::Fragments;
use sightline_sql::watch::samples::Sample;
use sightline_storage::catalog::TenantDef;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster::{ClusterStatus, NodeId};
use sightline_storage::error::{Error, Result, SqlState};

use super::Page;

pub const SAMPLES_SERVICE: &str = "samples";

/// Name, labels and value of a sample, as JSON. NaN becomes null.
type EncodedSample = (String, BTreeMap<String, String>, Option<f64>);

pub(super) fn write_metrics(page: &mut Page, status: &ClusterStatus, node: NodeId) {
    let own = status.nodes.iter().find(|known| known.def.id == node).cloned().unwrap_or_default();
    let count_led_by = |leader| status.groups.iter().filter(|group| group.leader == leader).count() as u64;
    let reachable = status.nodes.iter().filter(|known| known.reachable).count() as u64;
    let usable = status.compute_nodes.iter().filter(|known| known.reachable && known.problem.is_none());
    let gauges = [
        ("nodes", "Nodes of the cluster.", status.nodes.len() as u64),
        ("nodes_reachable", "Nodes that this node reaches, including itself.", reachable),
        ("compute_nodes", "Compute nodes that this node can give work to.", usable.count() as u64),
        ("groups_led", "Groups that this node leads.", count_led_by(Some(node))),
        ("groups_without_leader", "Groups for which this node knows no leader.", count_led_by(None)),
        (
            "lag_entries",
            "The most log entries by which this node is behind in a group.",
            find_largest_lag(status, node),
        ),
        ("missing_parts", "Parts that this node has yet to fetch.", own.missing_parts),
    ];
    let counters = [
        ("elections_total", "Changes of leader that were not handovers.", status.elections),
        ("handovers_total", "Planned changes of leader.", status.handovers),
        ("snapshots_sent_total", "Snapshots of groups sent to other nodes.", status.snapshots_sent),
        ("snapshots_installed_total", "Snapshots of groups received and installed.", status.snapshots_installed),
        ("divergences_total", "Checks in which this node's state differed from the majority's.", status.divergences),
    ];
    for (kind, families) in [("gauge", &gauges[..]), ("counter", &counters[..])] {
        for (name, help, value) in families {
            page.single(&format!("sightline_cluster_{name}"), kind, help, value);
        }
    }
    let offset = own.clock_offset_us.unwrap_or_default() as f64 / 1e6;
    let help = "This node's clock minus the median of all clocks.";
    page.single("sightline_cluster_clock_offset_seconds", "gauge", help, offset);
}

pub(super) fn write_fragment_metrics(page: &mut Page, database: &Database) {
    let counts = Fragments::of(database).counts();
    let families = [
        ("sent_total", "counter", "Shares of queries and loads that this node has given to other nodes.", counts.sent),
        ("retried_total", "counter", "Shares that ran again after a node declined or failed.", counts.retried),
        ("served_total", "counter", "Shares that this node has run for other nodes.", counts.served),
        ("declined_total", "counter", "Shares that this node has declined.", counts.declined),
        ("running", "gauge", "Shares that this node runs for other nodes now.", counts.running),
        ("loaded_rows_total", "counter", "Rows that this node has written as its shares of loads.", counts.loaded_rows),
        ("compactions_total", "counter", "Compactions that this node has done for other nodes.", counts.compactions),
    ];
    for (name, kind, help, value) in families {
        page.single(&format!("sightline_fragments_{name}"), kind, help, value);
    }
}

/// Stores samples at the default tenant's home. They are dropped while it has none.
pub(super) async fn store_samples(database: &Database, tenant: &TenantDef, samples: Vec<Sample>) -> Result<()> {
    let engine = &database.engine;
    match (engine.homes().get(tenant.group).leader, engine.agreement()) {
        (Some(home), _) if home == engine.node() => database.note_samples(tenant.id, samples).await,
        (Some(home), Some(agreement)) => {
            let encoded =
                samples.into_iter().map(|s| (s.name, s.labels, Some(s.value))).collect::<Vec<EncodedSample>>();
            let request =
                serde_json::to_vec(&encoded).map_err(|e| Error::internal("could not encode samples").source(e))?;
            agreement.call(home, SAMPLES_SERVICE, request.into()).await.map(drop)
        }
        _ => Ok(()),
    }
}

/// Stores the samples of another node.
#[boxed]
pub async fn receive_samples(database: &Database, request: &[u8]) -> Result<Bytes> {
    let encoded: Vec<EncodedSample> = serde_json::from_slice(request)
        .map_err(|e| Error::new(SqlState::PROTOCOL_VIOLATION, "invalid samples from another node").source(e))?;
    let decode = |(name, labels, value): EncodedSample| Sample { name, labels, value: value.unwrap_or(f64::NAN) };
    let tenant = database.engine.meta().tenants.get(DEFAULT_TENANT).map(|tenant| tenant.id);
    if let Some(tenant) = tenant {
        database.note_samples(tenant, encoded.into_iter().map(decode).collect()).await?;
    }
    Ok(Bytes::new())
}
