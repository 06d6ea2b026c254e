//! The latest time of each series of a table. A later point cannot have a stored key, so most points need no key lookup.
//!
//! This is a cache that may only err upwards. It follows the table's committed rows, whoever wrote them: hot rows one by one,
//! and parts by their zone maps.

use std::sync::Arc;

use arrow::array::{Array, AsArray};
use arrow::datatypes::{Int64Type, TimestampMicrosecondType};
use hashbrown::HashMap;
use parking_lot::Mutex;
use sightline_context::database::Database;
use sightline_context::query::run_blocking;
use sightline_storage::budget::{Hold, Holder};
use sightline_storage::parts::Part;
use sightline_storage::table::PartMeta;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, Index, TableId, TenantId};
use tokio::sync::OwnedMutexGuard;

use crate::layout::Layout;

/// All watermarks together get this fraction of the memory limit.
const MEMORY_FRACTION: u64 = 32;
const IDLE_US_MAX: i64 = 600_000_000;
const SWEEP_INTERVAL_US: i64 = 1_000_000;
/// Reading more rows would hold up an async thread.
const INLINE_ROWS_MAX: u64 = 1 << 16;

#[derive(Default)]
pub(crate) struct Watermarks(Mutex<Tables>);

#[derive(Default)]
struct Tables {
    entries: HashMap<(TenantId, TableId), Entry>,
    swept_us: i64,
}

#[derive(Default)]
struct Entry {
    watermark: Arc<tokio::sync::Mutex<Watermark>>,
    used_us: i64,
    bytes: u64,
}

#[derive(Default)]
pub(crate) struct Watermark {
    /// The columns of the time and the series, and when the table was created.
    subject: Option<(ColumnId, ColumnId, i64)>,
    /// It covers the rows below this number, which are those of the log up to `logged`.
    next_row: u64,
    logged: Option<Index>,
    /// No row that `latest` misses is later than this.
    floor: Option<i64>,
    latest: HashMap<i64, i64>,
    memory: Option<Hold>,
}

impl Watermark {
    /// The rows that may have a stored key.
    pub(crate) fn find_suspects(&self, (times, series): (&[i64], &[i64])) -> Vec<u32> {
        let is_suspect = |time: &i64, series| Some(*time) <= self.floor.max(self.latest.get(series).copied());
        let rows = (0_u32..).zip(times.iter().zip(series));
        rows.filter(|(_, (time, series))| is_suspect(time, *series)).map(|(row, _)| row).collect()
    }

    fn add_rows(&mut self, times: &[i64], series: &[i64], bytes_max: u64) {
        for (time, series) in times.iter().zip(series) {
            let latest = self.latest.entry(*series).or_insert(*time);
            *latest = (*latest).max(*time);
        }
        if self.latest.allocation_size() as u64 > bytes_max {
            self.floor = self.floor.max(std::mem::take(&mut self.latest).into_values().max());
        }
    }
}

/// An upper bound of a part's times.
fn find_latest(part: &Part, time: ColumnId) -> i64 {
    let bounds = part.meta.columns.iter().find(|stats| stats.column == time).and_then(|stats| stats.bounds.as_ref());
    let bounds = bounds.and_then(|bounds| bounds.as_primitive_opt::<TimestampMicrosecondType>());
    bounds.filter(|bounds| bounds.null_count() == 0).map_or(i64::MAX, |bounds| bounds.value(1))
}

/// Returns the table's watermark, covering all that is committed now. None if no such table is committed.
pub(crate) async fn update_watermark(
    database: &Database,
    tenant: TenantId,
    table: TableId,
    layout: &Layout,
) -> Result<Option<OwnedMutexGuard<Watermark>>> {
    let (engine, Watermarks(tables)) = (&database.engine, database.extension());
    let bytes_max = engine.memory().limit() / MEMORY_FRACTION;
    let watermark = tables.lock().find((tenant, table), engine.clock().now_us(), bytes_max);
    let mut watermark = watermark.lock_owned().await;
    let snapshot = engine.snapshot(tenant)?;
    let Some(stored) = snapshot.tables.get(&table) else { return Ok(None) };
    let Some(&[time, series, ..]) = layout.find_key_columns(&stored.def).as_deref() else { return Ok(None) };
    let time_id = stored.def.columns[time].id;
    let subject = Some((time_id, stored.def.columns[series].id, stored.def.created_at));
    if watermark.subject != subject || watermark.next_row > stored.next_row() {
        *watermark = Watermark { subject, ..Watermark::default() };
    }
    if watermark.next_row < stored.next_row() {
        let is_new = |part: &PartMeta| Some(part.last) > watermark.logged;
        let parts = stored.parts.narrow(is_new).into_iter().filter(|part| is_new(&part.meta));
        watermark.floor = watermark.floor.max(parts.map(|part| find_latest(part, time_id)).max());
        // No part is newer than the snapshot, so this yields hot rows only.
        let arrived = engine.arrived(stored, snapshot.logged(), watermark.next_row).await?;
        run_blocking(arrived.hot_rows() > INLINE_ROWS_MAX, || -> Result<()> {
            for rows in arrived.hot()?.iter() {
                let times = rows.column(time).as_primitive::<TimestampMicrosecondType>().values();
                watermark.add_rows(times, rows.column(series).as_primitive::<Int64Type>().values(), bytes_max / 2);
            }
            Ok(())
        })?;
        let bytes = watermark.latest.allocation_size() as u64;
        watermark.memory.get_or_insert_with(|| engine.memory().hold(Holder::Keys, 0)).resize(bytes);
        if let Some(entry) = tables.lock().entries.get_mut(&(tenant, table)) {
            entry.bytes = bytes;
        }
    }
    (watermark.next_row, watermark.logged) = (stored.next_row(), Some(snapshot.logged()));
    Ok(Some(watermark))
}

impl Tables {
    fn find(&mut self, table: (TenantId, TableId), now_us: i64, bytes_max: u64) -> Arc<tokio::sync::Mutex<Watermark>> {
        if now_us.abs_diff(self.swept_us) > SWEEP_INTERVAL_US.unsigned_abs() {
            self.swept_us = now_us;
            let mut total = 0;
            self.entries.retain(|_, entry| {
                let stays = now_us - entry.used_us < IDLE_US_MAX && total + entry.bytes <= bytes_max;
                total += if stays { entry.bytes } else { 0 };
                stays
            });
        }
        let entry = self.entries.entry(table).or_default();
        entry.used_us = now_us;
        entry.watermark.clone()
    }
}
