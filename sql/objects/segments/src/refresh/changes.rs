//! The input of an incremental refresh: inserted and deleted rows, and the rows that a time limit has moved across.

use std::collections::{BTreeMap, BTreeSet};

use sightline_lifecycle::refresh::steps::{Held, Steps, named};
use sightline_types::error::Result;
use sightline_types::ids::TableId;

use super::clock::TimeLimit;
use super::{DELTA_ONE_IN, DELTA_ROWS, Delta};

/// The changes since the last refresh.
pub(super) struct Changes {
    pub(super) deltas: Vec<Delta>,
    /// For each table with such rows, the condition for those that a time limit has moved across.
    pub(super) crossed: BTreeMap<TableId, String>,
    /// The same conditions, with the names that the tables have in the query.
    pub(super) crossed_in_query: Vec<String>,
    /// When the last refresh ran, if the query has time limits.
    pub(super) then_us: Option<i64>,
}

impl Changes {
    /// None if the limits have moved across so many rows that a full refresh is cheaper.
    pub(super) async fn find(
        steps: &Steps,
        deltas: Vec<Delta>,
        limits: &[TimeLimit],
        then_us: i64,
    ) -> Result<Option<Changes>> {
        let (mut crossed, mut crossed_in_query) = (BTreeMap::new(), Vec::new());
        for table in limits.iter().map(|limit| limit.table).collect::<BTreeSet<_>>() {
            let build_condition = |is_qualified| {
                let own = limits.iter().filter(|limit| limit.table == table);
                let conditions = own.map(|limit| limit.build_crossing(then_us, steps.ctx.now_us, is_qualified));
                conditions.collect::<Result<Vec<_>>>().map(|conditions| conditions.join(" OR "))
            };
            let condition = build_condition(false)?;
            let [rows] = steps.counts(&format!("SELECT count(*) FROM {} WHERE {condition}", named(table))).await?;
            if rows.unsigned_abs() > DELTA_ROWS.max(steps.table(table)?.rows() / DELTA_ONE_IN) {
                return Ok(None);
            }
            if rows > 0 {
                crossed.insert(table, condition);
                crossed_in_query.push(build_condition(true)?);
            }
        }
        Ok(Some(Changes { deltas, crossed, crossed_in_query, then_us: (!limits.is_empty()).then_some(then_us) }))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.deltas.is_empty() && self.crossed.is_empty()
    }

    /// The distinct keys of all these rows. `list_key` gives the select list of a table's key.
    pub(super) async fn hold_keys(
        &self,
        steps: &mut Steps,
        list_key: impl Fn(TableId) -> String + Send,
    ) -> Result<Held> {
        let mut keys = Vec::new();
        for delta in &self.deltas {
            let sql = format!("SELECT {} FROM {}", list_key(delta.table), named(delta.table));
            for rows in delta.departed.iter().chain([&delta.arrived]) {
                keys.push(format!("SELECT DISTINCT * FROM {}", steps.hold_over(rows, &sql).await?));
            }
        }
        for (table, condition) in &self.crossed {
            keys.push(format!("SELECT DISTINCT {} FROM {} WHERE {condition}", list_key(*table), named(*table)));
        }
        steps.hold(&keys.join(" UNION ")).await
    }
}
