//! Stores server metrics and probe results as rows that alerts can watch.

use std::collections::BTreeMap;

use sightline_context::catalog::history;
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_lifecycle::record::try_ops;
use sightline_macros::boxed;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::TenantId;

/// A row of `sys.metrics`.
#[derive(Clone, Debug)]
pub struct Sample {
    pub name: String,
    pub labels: BTreeMap<String, String>,
    pub value: f64,
}

/// The result of a probe.
#[derive(Clone, Debug)]
pub struct Probed {
    pub latency_ms: f64,
    /// The HTTP status or a SQLSTATE.
    pub status: Option<String>,
    /// `None` on success.
    pub error: Option<String>,
}

impl Probed {
    /// Returns the operation that appends the result to `sys.probe_results`.
    ///
    /// # Errors
    /// XX000 if the tenant has never had a probe.
    pub fn noted(self, snapshot: &TenantSnapshot, probe: &ObjectDef, at: i64) -> Result<Option<Op>> {
        let Probed { latency_ms, status, error } = self;
        let row = vec![
            probe.id.0.into(),
            (&probe.name).into(),
            at.into(),
            error.is_none().into(),
            Value::Float(latency_ms),
            status.into(),
            error.into(),
        ];
        history::PROBES.append(snapshot, vec![row])
    }
}

/// Creates the table behind a tenant's `sys.metrics` if it is missing.
///
/// # Errors
/// Errors from writing the log.
#[boxed]
pub async fn create_metrics_table(database: &Database, tenure: &Tenure, tenant: TenantId) -> Result<()> {
    let snapshot = database.engine.snapshot(tenant)?;
    if let Some(create) = history::METRICS.create(&snapshot, database.engine.clock().now_us()) {
        try_ops(database, Some(tenure), &snapshot, vec![create]).await?;
    }
    Ok(())
}

/// Adds rows to a tenant's `sys.metrics`, creating the table if it is missing.
///
/// # Errors
/// 57P03 unless this node is the tenant's home; errors from writing the log.
#[boxed]
pub async fn record_samples(database: &Database, tenant: TenantId, samples: Vec<Sample>) -> Result<()> {
    let (tenure, at) = (database.find_tenure(tenant)?, database.engine.clock().now_us());
    create_metrics_table(database, &tenure, tenant).await?;
    database.engine.room().await?;
    let snapshot = database.engine.snapshot(tenant)?;
    let rows =
        samples.into_iter().map(|s| vec![at.into(), s.name.into(), Value::json(&s.labels), Value::Float(s.value)]);
    match history::METRICS.append(&snapshot, rows.collect())? {
        Some(append) => try_ops(database, Some(&tenure), &snapshot, vec![append]).await.map(drop),
        None => Ok(()),
    }
}
