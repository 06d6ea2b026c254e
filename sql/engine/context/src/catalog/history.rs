//! Relations of `sys` that grow: each is a hidden table of its tenant, partitioned by day and ended by retention, which is made with the
//! first object that needs it. Its columns are those of the relation; a version that adds one has to add it to tables that exist.
//!
//! A query sees the rows of the objects that its role may see, together with those that the relation builds of what is not over yet.

use std::sync::Arc;

use datafusion::catalog::TableProvider;
use datafusion::common::Result as PlanResult;
use datafusion::datasource::{ViewTable, provider_as_source};
use datafusion::logical_expr::{LogicalPlanBuilder, col, lit};
use sightline_storage::catalog::{PartitionExpr, TableDef};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::{Error, Result};
use sightline_types::ids::HIDDEN_SCHEMA;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use super::relation::{self, Relation};
use super::rows::Value;
use crate::authorize::{Action, authorize};
use crate::object::KindTables;
use crate::query::QueryContext;
use crate::table_columns::of_columns;

/// One such relation.
#[derive(Clone, Copy, Debug)]
pub struct History {
    pub name: &'static str,
    /// The column with the OID of what a row tells of; without one it tells of the server, and is for superusers.
    object: Option<&'static str>,
    /// The column with its time, and for how many days a row is kept; none for ever.
    kept: Option<(&'static str, i64)>,
}

pub const ALERTS: History = History { name: "alert_history", object: Some("alert_id"), kept: Some(("at", 90)) };
pub const NOTIFICATIONS: History =
    History { name: "notifications", object: Some("object_id"), kept: Some(("created_at", 30)) };
pub const SEGMENTS: History =
    History { name: "segment_history", object: Some("segment_id"), kept: Some(("committed_at", 400)) };
pub const PROBES: History = History { name: "probe_results", object: Some("probe_id"), kept: Some(("at", 30)) };
pub const EXPECTATIONS: History =
    History { name: "expectation_results", object: Some("expectation_id"), kept: Some(("at", 90)) };
pub const LOADS: History = History { name: "load_history", object: Some("object_id"), kept: Some(("at", 30)) };
pub const METRICS: History = History { name: "metrics", object: None, kept: Some(("at", 7)) };
pub const DEFINITIONS: History = History { name: "object_definitions", object: Some("object_id"), kept: None };
/// Each segment has a table of its own for it, which goes with it.
pub const OVERRIDES: History = History { name: "segment_overrides", object: Some("segment_id"), kept: None };
const ALL: [History; 9] =
    [ALERTS, NOTIFICATIONS, SEGMENTS, PROBES, EXPECTATIONS, LOADS, METRICS, DEFINITIONS, OVERRIDES];

/// Those that objects of a kind write to.
pub fn of_kind(kind: ObjectKind) -> impl Iterator<Item = History> {
    KindTables::find(kind).histories.iter().copied().chain([DEFINITIONS])
}

/// A hidden table; rows are kept for so many microseconds by a column.
pub fn hidden_table(
    name: &str,
    columns: impl Iterator<Item = (String, SqlType)>,
    kept: Option<(&str, i64)>,
    now_us: i64,
) -> Result<TableDef> {
    let table = of_columns(name, columns)?;
    let partition_by =
        kept.and_then(|(by, _)| table.column(by)).map(|by| PartitionExpr::Day(by.id)).into_iter().collect();
    Ok(TableDef {
        schema: HIDDEN_SCHEMA,
        partition_by,
        retention_us: kept.map(|(_, us)| us),
        created_at: now_us,
        ..table
    })
}

impl History {
    /// The operation that makes its table, if that is missing.
    pub fn create(&self, snapshot: &TenantSnapshot, now_us: i64) -> Option<Op> {
        self.create_as(self.name, snapshot, now_us)
    }

    /// As [`create`](History::create), for one of several tables.
    pub fn create_as(&self, name: &str, snapshot: &TenantSnapshot, now_us: i64) -> Option<Op> {
        snapshot.catalog.hidden_table(name).is_none().then(|| {
            let columns = self.relation().columns.iter().map(|column| (column.name.to_string(), column.ty.clone()));
            let kept = self.kept.map(|(by, days)| (by, days * US_PER_DAY));
            Op::CreateTable(
                hidden_table(name, columns, kept, now_us).expect("the columns of a relation have different names"),
            )
        })
    }

    /// The operation that adds rows, if there are any.
    pub fn append(&self, snapshot: &TenantSnapshot, rows: Vec<Vec<Value>>) -> Result<Option<Op>> {
        if rows.is_empty() {
            return Ok(None);
        }
        let table = snapshot
            .catalog
            .hidden_table(self.name)
            .ok_or_else(|| Error::internal(format!("the table of sys.{} is missing", self.name)))?;
        Ok(Some(Op::Append {
            table: table.id,
            version: table.version,
            rows: self.relation().of(rows.into_iter().map(Ok))?,
        }))
    }

    fn relation(&self) -> &'static Relation {
        relation::find("sys", self.name).expect("each history is a relation of sys")
    }
}

/// A relation with the rows of its hidden tables, if it has some.
pub(super) fn with_stored(
    ctx: &Arc<QueryContext>,
    relation: &Relation,
    built: Arc<dyn TableProvider>,
) -> PlanResult<Arc<dyn TableProvider>> {
    let (catalog, identity) = (&ctx.snapshot.catalog, &ctx.identity);
    let history = ALL.iter().find(|history| (relation.schema, relation.name) == ("sys", history.name));
    let Some(history) = history.filter(|history| history.object.is_some() || identity.superuser) else {
        return Ok(built);
    };
    let scan = |provider| LogicalPlanBuilder::scan(history.name, provider_as_source(provider), None);
    let mut plan = scan(built)?;
    for def in catalog.tables_of(HIDDEN_SCHEMA).filter(|def| def.name.split(' ').next() == Some(history.name)) {
        let table = ctx.database.table(ctx.snapshot.tables[&def.id].clone(), identity.tenant, &ctx.memory);
        plan = plan.union(scan(table)?.build()?)?;
    }
    if let Some(column) = history.object.filter(|_| !identity.superuser && !identity.owner) {
        let seen = catalog.objects.values().filter(|def| authorize(identity, Action::SeeObject(def)).is_ok());
        let seen = seen.collect::<Vec<_>>();
        let is_among = |checks_history: bool| {
            let seen = seen.iter().filter(|def| !checks_history || crate::derived::check_history(ctx, def).is_ok());
            col(column).in_list(seen.map(|def| def.id.0).chain([0]).map(|oid| lit(i64::from(oid))).collect(), false)
        };
        let mut is_visible = is_among([ALERTS.name, NOTIFICATIONS.name, OVERRIDES.name].contains(&history.name));
        if history.name == LOADS.name {
            is_visible = is_visible.and(col("error").is_null().or(is_among(true)));
        }
        // No condition of the query gets below a limit, where its errors would tell of other rows.
        plan = plan.filter(is_visible)?.limit(0, Some(u32::MAX as usize))?;
    }
    Ok(Arc::new(ViewTable::new(plan.build()?, None)))
}
