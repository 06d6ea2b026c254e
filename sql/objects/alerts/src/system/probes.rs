//! `sys.probes`, and the histories of the server's measurements.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::objects::listed;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

pub(super) const PROBES: &str = "15105\tsys\tprobes\tv
    probe_id:oid      The probe's OID.
    schema_name:name  The probe's schema.
    name:name         The probe's name.
    type:text         `http`, `tcp` or `postgres`.
    target:text       The URL, or `host:port`; NULL if the URL is a secret.
    trigger:text      When it runs, as SQL.
    enabled:bool      False while it is paused.";

pub(super) fn probes(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Probe), &|probe, _| {
        let address = probe.option("host").zip(probe.option("port")).map(|(host, port)| format!("{host}:{port}"));
        let target = probe.option("url").map(str::to_string).or(address);
        Ok(vec![
            probe.of_type().to_string().into(),
            target.into(),
            trigger_shown(ctx, &probe.def.trigger).into(),
            probe.def.paused.is_none().into(),
        ])
    })
}

pub(super) const PROBE_RESULTS: &str = "15106\tsys\tprobe_results\tv
    probe_id:int8      The probe's OID.
    probe:text         The probe's name at that time.
    at:timestamptz     The time of the check.
    ok:bool            Whether the check passed.
    latency_ms:float8  How long it took, in milliseconds.
    status:text        The HTTP status or SQLSTATE of the response, if any.
    error:text         Why it failed; NULL if it passed.";

pub(super) const METRICS: &str = "15107\tsys\tmetrics\tv
    at:timestamptz  When the sample was taken.
    name:text       The [metric](monitoring.md), as `/metrics` names it.
    labels:jsonb    Its labels, as an object.
    value:float8    Its value, in the metric's own unit.";
