//! The metrics of pipelines, subscriptions and sinks, summed over each tenant whose home is this node.

use sightline_lifecycle::runner::{Progress, find_lag};
use sightline_sql::database::Database;
use sightline_storage::catalog::ObjectKind;
use sightline_storage::engine::TenantSnapshot;

use super::{Names, Page};
use crate::homes::list_tenants_at_home;

/// Each kind with the name and the help of its lag.
const KINDS: [(ObjectKind, &str, &str); 3] = [
    (ObjectKind::Pipeline, "lag", "Messages, files or rows that pipelines have yet to read."),
    (ObjectKind::Subscription, "held_bytes", "Bytes of log that sources retain for subscriptions."),
    (ObjectKind::Sink, "lag", "Inserted and deleted rows that sinks have yet to send."),
];

pub(super) fn write_metrics(page: &mut Page, database: &Database, names: &Names<'_>) {
    let tenants = list_tenants_at_home(database);
    for (kind, lag, lag_help) in KINDS {
        let (noun, is_sink) = (kind.noun(), kind == ObjectKind::Sink);
        let verb = if is_sink { "sent" } else { "loaded" };
        let families = [
            ("rows_total", "counter", format!("Rows that the existing {noun}s have {verb}.")),
            ("dead_letters_total", "counter", format!("Dead letters that the existing {noun}s have stored.")),
            ("errors", "gauge", format!("The {noun}s that retry, or that an error has paused.")),
            (lag, "gauge", lag_help.to_string()),
        ];
        let totals = tenants
            .iter()
            .filter_map(|(_, snapshot)| Some((*names.get(&snapshot.tenant)?, sum_totals(database, snapshot, kind))))
            .collect::<Vec<_>>();
        for (index, (suffix, ty, help)) in families.into_iter().enumerate() {
            if is_sink && suffix == "dead_letters_total" {
                continue;
            }
            let name = format!("sightline_{noun}_{suffix}");
            page.family(&name, ty, &help);
            page.tenant_samples(&name, totals.iter().map(|(tenant, totals)| (*tenant, totals[index])));
        }
    }
}

/// Returns rows, dead letters, errors and lag.
fn sum_totals(database: &Database, snapshot: &TenantSnapshot, kind: ObjectKind) -> [u64; 4] {
    let mut totals = [0; 4];
    for def in snapshot.catalog.objects.values().filter(|def| def.kind == kind) {
        let progress = Progress::load(snapshot, def.id).unwrap_or_default();
        let has_error = def.paused.as_ref().map_or(progress.last_error.is_some(), |paused| paused.reason.is_some());
        let lag = match kind {
            ObjectKind::Sink => sightline_sinks::measure_lag(snapshot, def, &progress),
            _ => find_lag(database, snapshot.tenant, def.id, &progress),
        };
        let lag = lag.unwrap_or_default();
        let values = [progress.rows, progress.dead_letters, u64::from(has_error || progress.has_paused_tables), lag];
        totals.iter_mut().zip(values).for_each(|(total, value)| *total += value);
    }
    totals
}
