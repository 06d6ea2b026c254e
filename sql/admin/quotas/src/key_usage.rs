//! `sys.key_usage`: what each API key and each set of claims has used.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::{LogicalPlan, col, lit};
use serde::{Deserialize, Serialize};
use sightline_context::catalog::internal::{InternalTable, StoredRows};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::digest::identity;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_context::stored::encode_value;
use sightline_functions::error::to_datafusion;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::book::convert_totals;
use crate::client::Client;
use crate::definition::{Totals, add_totals};
use crate::views::{find_relation, list_columns, load_current_book, may_see_all, plan_stored_and_open};

const NAME: &str = "key_usage";
/// A stored column that the relation lacks: a digest of the role and claims that may see the row.
const VIEWER: &str = "viewer";
const RETENTION_DAYS: i64 = 400;
/// Each save writes the open rows again, so beyond this size they move to the table before their hour is over.
const OPEN_BYTES_MAX: usize = 64 << 10;

const TABLE: InternalTable = InternalTable {
    oid: 15242,
    name: NAME,
    columns: || [list_columns(NAME), vec![(VIEWER, SqlType::Text)]].concat(),
    retention: Some(("hour", RETENTION_DAYS)),
};

pub(crate) fn register(registry: &mut Registry) {
    registry.add(SystemRelation::declare(
        Exposure::Nothing,
        "15236\tsys\tkey_usage\tv
        hour:timestamptz       The start of the hour.
        role:name              The login role.
        key_name:name          The API key's name; NULL without a key.
        key_id:text            As in `sys.api_keys`; NULL without a key.
        claims:jsonb           The client's claims, as an object.
        requests:int8          Statements, uploads, chart requests and job runs.
        queries:int8           The requests that read or wrote rows.
        execution_time:float8  Seconds of execution, excluding waits.
        read_bytes:int8        Uncompressed bytes scanned.
        written_bytes:int8     Uncompressed bytes inserted or updated.
        result_bytes:int8      Uncompressed bytes returned.
        notifications:int8     Messages queued for channels.",
        build_open_rows,
        "The [usage](quotas.md#customers-who-share-a-role) of each API key and set of claims. An hour can have several rows for one.",
    ));
    registry.add(StoredRows { relation: NAME, plan: plan_rows });
}

/// The hour, the login role and the client.
pub(crate) type RowKey = (i64, String, Client);

/// The rows that are not in the table yet.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OpenRows(Vec<(RowKey, Totals)>);

impl OpenRows {
    pub(crate) fn add(&mut self, rows: Vec<(RowKey, Totals)>) {
        let mut sums = BTreeMap::from_iter(std::mem::take(&mut self.0));
        rows.into_iter().for_each(|(key, totals)| add_totals(sums.entry(key).or_default(), &totals));
        self.0 = sums.into_iter().collect();
    }

    /// Returns the operations that move the rows before `open_from_us` to the table.
    pub(crate) fn close(&mut self, snapshot: &TenantSnapshot, open_from_us: i64, now_us: i64) -> Result<Vec<Op>> {
        let is_full = encode_value(self).len() > OPEN_BYTES_MAX;
        let closed = self.0.extract_if(.., |((hour_us, ..), _)| is_full || *hour_us < open_from_us);
        let rows = Vec::from_iter(closed.map(|row| [build_row(&row), vec![identify_viewer(&row.0).into()]].concat()));
        if rows.is_empty() { Ok(Vec::new()) } else { TABLE.append(snapshot, rows, now_us) }
    }
}

fn build_row(((hour_us, role, client), totals): &(RowKey, Totals)) -> Vec<Value> {
    let Client { key_id, key_name, claims } = client;
    let head =
        [Value::Int(*hour_us), role.into(), key_name.as_ref().into(), key_id.as_ref().into(), Value::json(claims)];
    head.into_iter().chain(convert_totals(totals)).collect()
}

fn identify_viewer((_, role, client): &RowKey) -> String {
    identity(&(role, &client.claims))
}

/// Whether the session may learn of other customers. The claims of an identity provider do not bind the tenant's owner.
pub(crate) fn may_see_clients(ctx: &QueryContext) -> bool {
    may_see_all(ctx) && (ctx.login().claims.is_empty() || ctx.login().provider.is_some() && ctx.identity.owner)
}

/// None if the session sees all rows.
fn find_viewer(ctx: &QueryContext) -> Option<String> {
    (!may_see_clients(ctx)).then(|| identity(&(&ctx.identity.role_name, &ctx.login().claims)))
}

fn build_open_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (viewer, open) = (find_viewer(ctx), load_current_book(ctx)?.clients);
    let visible = open.0.iter().filter(|(key, _)| viewer.as_ref().is_none_or(|viewer| *viewer == identify_viewer(key)));
    relation.of(visible.map(build_row).map(Ok))
}

fn plan_rows(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    let Some(stored) = TABLE.scan(ctx)? else { return Ok(None) };
    let open = build_open_rows(ctx, find_relation(NAME)).map_err(to_datafusion)?;
    plan_stored_and_open(NAME, stored, find_viewer(ctx).map(|viewer| col(VIEWER).eq(lit(viewer))), open).map(Some)
}
