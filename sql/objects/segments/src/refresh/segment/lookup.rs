//! Finds members by their keys, so that the cost of an incremental refresh depends on the changes and not on the segment's size.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch, StringViewArray, TimestampMicrosecondArray,
    new_null_array,
};
use arrow::compute::{concat, filter_record_batch};
use arrow::row::{Row, RowConverter, Rows, SortField};
use datafusion::common::HashSet;
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::refresh::steps::{Held, Steps, named};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::keys::{KeySearch, Matches, read_cached_rows};
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::Deletes;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::{Moves, OWN_COLUMNS, Segment, by_places};
use crate::refresh::Delta;
use crate::relation::primary_key;
use crate::segment_bitmap::Members;

/// Above this many keys, a join is faster than lookups.
const KEYS_MAX: u64 = 32_768;
/// The memory that one key takes in the sets of a comparison, apart from its bytes.
const SET_ENTRY_BYTES: usize = 48;

impl Segment<'_> {
    /// Compares without a join. This applies if the rule reads one row, and there are no traits or overrides.
    ///
    /// `source_key` names the key in the delta's table.
    pub(super) async fn compare_by_lookup(
        &self,
        steps: &mut Steps,
        rule: &str,
        delta: &Delta,
        source_key: &[String],
    ) -> Result<Option<Moves>> {
        let source = source_key.iter().filter_map(|name| delta.arrived.def.column(name).cloned()).collect::<Vec<_>>();
        let changed = delta.arrived.rows() + delta.departed.as_ref().map_or(0, |rows| rows.rows());
        let search = self.prepare_search(steps, &source, changed);
        let Some(search) = search.filter(|_| self.width == self.keys && self.overrides.is_none()) else {
            return Ok(None);
        };
        let wanted = steps.hold_over(&delta.arrived, rule).await?;
        if !self.is_key(&wanted.given.def.columns) {
            return Ok(None);
        }
        let wanted = self.concat_keys(wanted.given.batches())?;
        if wanted.iter().any(|column| column.null_count() > 0) {
            return Err(self.null_key());
        }
        let mut touched = read_keys(steps, &delta.arrived, &source).await?;
        let arrived = self.concat_keys(&touched)?;
        if let Some(departed) = &delta.departed {
            touched.extend(read_keys(steps, departed, &source).await?);
        }
        let touched = self.concat_keys(&touched)?;
        let key_bytes =
            touched.iter().map(|column| column.to_data().get_slice_memory_size()).sum::<Result<usize, _>>()?;
        let memory =
            Members::reserve(&steps.ctx, 3 * (key_bytes + (touched[0].len() + wanted[0].len()) * SET_ENTRY_BYTES))?;
        let engine = steps.ctx.database.engine.clone();
        let old = engine.find_rows_by_keys(&self.table, &search, &touched, &self.table.def.columns).await?.rows;

        let converter = RowConverter::new(source.iter().map(|column| SortField::new(column.ty.arrow())).collect())?;
        let wanted_rows = converter.convert_columns(&wanted)?;
        let old_rows = match &old {
            Some(old) => converter.convert_columns(&old.columns()[..self.keys])?,
            None => converter.empty_rows(0, 0),
        };
        // Inserting a key also drops its duplicates.
        let mut members = collect_set(&old_rows);
        let enters = wanted_rows.iter().map(|key| members.insert(key)).collect::<Vec<_>>();
        let own = OWN_COLUMNS.map(|(_, ty)| new_null_array(&ty.arrow(), enters.len()));
        let reasons = vec!["rule"; enters.len()];
        let entered = select_moves([wanted, own.to_vec()].concat(), "entered", reasons, enters)?;

        let entity = self.object.entity(&steps.ctx.snapshot.catalog)?;
        let has_reason = entity.is_some_and(|(table, key)| table.id == delta.table && key == source_key);
        let mut counts = [entered.num_rows() as i64, 0, 0];
        let mut batches = vec![entered];
        if let Some(old) = old {
            let arrived_rows = converter.convert_columns(&arrived)?;
            let (stays, exists) = (collect_set(&wanted_rows), collect_set(&arrived_rows));
            let exits = old_rows.iter().map(|key| !stays.contains(&key)).collect();
            // The key includes the primary key, so no unchanged row has it.
            let reasons = old_rows.iter().map(|key| if exists.contains(&key) { "rule" } else { "deleted" }).collect();
            let exited = select_moves(old.columns().to_vec(), "exited", reasons, exits)?;
            counts[1] = exited.num_rows() as i64;
            batches.push(exited);
        }
        let mut def = self.define_members();
        for name in ["change", "reason"] {
            def.columns.push(TransientRelation::column(&SqlType::Text.field_ref(name)));
        }
        let diff = steps.keep(TransientRelation::new(def, batches, Some(memory))?);
        Ok(Some(Moves { diff, counts, places: None, has_reason }))
    }

    /// Writes the new members and the changes of a [`compare_by_lookup`](Segment::compare_by_lookup), without planning queries.
    pub(super) async fn write_moves(&self, steps: &mut Steps, diff: &Held, version: i64) -> Result<()> {
        let (mut members, mut changes) = (Vec::new(), Vec::new());
        for batch in diff.given.batches().iter().filter(|batch| batch.num_rows() > 0) {
            let [before @ .., change, reason] = batch.columns() else {
                return Err(Error::internal("the moves of a segment have too few columns"));
            };
            let now = TimestampMicrosecondArray::from_value(steps.ctx.now_us, batch.num_rows());
            let now: ArrayRef = Arc::new(now.with_data_type(SqlType::TimestampTz.arrow()));
            let version: ArrayRef = Arc::new(Int64Array::from_value(version, batch.num_rows()));
            // All rows of a batch have the same change.
            if change.as_string_view().value(0) == "entered" {
                members.push([&before[..self.keys], &[now.clone(), version.clone()]].concat());
            }
            changes.push([before, &[change.clone(), version, now, reason.clone()]].concat());
        }
        steps.insert_rows(&self.table.def, members).await?;
        steps.insert_rows(&self.changes, changes).await
    }

    /// Returns the members that have one of these keys, unless a join must find them.
    pub(super) async fn look_up_members(&self, steps: &mut Steps, keys: &Held) -> Result<Option<Held>> {
        let Some(Matches { rows, .. }) = self.look_up(steps, keys, &self.table.def.columns).await? else {
            return Ok(None);
        };
        let memory = Members::reserve(&steps.ctx, rows.as_ref().map_or(0, RecordBatch::get_array_memory_size))?;
        Ok(Some(steps.keep(TransientRelation::new(self.define_members(), Vec::from_iter(rows), Some(memory))?)))
    }

    /// Returns where the members with these keys are stored, unless a join must find them.
    pub(super) async fn look_up_places(&self, steps: &Steps, keys: &Held) -> Result<Option<Deletes>> {
        Ok(self.look_up(steps, keys, &[]).await?.map(|matches| matches.places))
    }

    /// The key is in the first columns of `keys`.
    async fn look_up(&self, steps: &Steps, keys: &Held, columns: &[ColumnDef]) -> Result<Option<Matches>> {
        let Some(search) = self.prepare_search(steps, &keys.given.def.columns[..self.keys], keys.rows()) else {
            return Ok(None);
        };
        let keys = self.concat_keys(keys.given.batches())?;
        Ok(Some(steps.ctx.database.engine.find_rows_by_keys(&self.table, &search, &keys, columns).await?))
    }

    /// Returns a search, if `count` keys in these columns can be looked up.
    fn prepare_search(&self, steps: &Steps, key: &[ColumnDef], count: u64) -> Option<KeySearch> {
        // A transaction's own rows have no row numbers yet.
        if count > KEYS_MAX || !self.is_key(key) || self.table.is_uncommitted() {
            return None;
        }
        let index = primary_key(&self.table.def, self.keys, self.object.def.id);
        KeySearch::new(steps.ctx.identity.tenant, &self.table.def, &index)
    }

    /// Whether the columns have the types of the key, and equal values of them have equal bytes.
    fn is_key(&self, columns: &[ColumnDef]) -> bool {
        use SqlType::{BigInt, Date, Integer, SmallInt, Text, Timestamp, TimestampTz, Uuid, Varchar};
        let is_same = |(given, stored): (&ColumnDef, &ColumnDef)| match (&given.ty, &stored.ty) {
            (Text | Varchar(_), Text | Varchar(_)) => true,
            (SmallInt | Integer | BigInt | Uuid | Date | Timestamp | TimestampTz, _) => given.ty == stored.ty,
            _ => false,
        };
        columns.len() == self.keys && columns.iter().zip(&self.table.def.columns).all(is_same)
    }

    fn concat_keys(&self, batches: &[RecordBatch]) -> Result<Vec<ArrayRef>> {
        let concat_column = |(place, column): (usize, &ColumnDef)| {
            let pieces = batches.iter().map(|batch| batch.column(place).as_ref()).collect::<Vec<&dyn Array>>();
            if pieces.is_empty() { Ok(new_null_array(&column.ty.arrow(), 0)) } else { concat(&pieces) }
        };
        self.table.def.columns[..self.keys].iter().enumerate().map(concat_column).map(|keys| Ok(keys?)).collect()
    }

    /// The definition of a relation with the segment's columns, named `c0`, `c1` and so on.
    fn define_members(&self) -> TableDef {
        let rename = |(place, column): (usize, &ColumnDef)| ColumnDef {
            name: format!("c{place}"),
            not_null: false,
            ..column.clone()
        };
        let columns = self.table.def.columns.iter().enumerate().map(rename).collect();
        TableDef { columns, ..TransientRelation::definition("members") }
    }
}

/// Reads the key of each row, from the column cache if it can: a scan would visit the whole table.
async fn read_keys(steps: &mut Steps, rows: &Arc<TableSnapshot>, key: &[ColumnDef]) -> Result<Vec<RecordBatch>> {
    if let Some(batches) = read_cached_rows(rows, key)? {
        return Ok(batches);
    }
    let sql = format!("SELECT {} FROM {}", by_places(key.iter().map(|column| &column.name)), named(rows.def.id));
    Ok(steps.hold_over(rows, &sql).await?.given.batches().to_vec())
}

fn collect_set(rows: &Rows) -> HashSet<Row<'_>> {
    rows.iter().collect()
}

/// Adds the columns `change` and `reason`, and returns the selected rows.
fn select_moves(
    mut columns: Vec<ArrayRef>,
    change: &str,
    reasons: Vec<&str>,
    selected: Vec<bool>,
) -> Result<RecordBatch> {
    columns.push(Arc::new(StringViewArray::from_iter_values(std::iter::repeat_n(change, selected.len()))));
    columns.push(Arc::new(StringViewArray::from_iter_values(reasons)));
    let named = columns.into_iter().enumerate().map(|(place, column)| (place.to_string(), column));
    let batch = RecordBatch::try_from_iter(named)?;
    filter_record_batch(&batch, &BooleanArray::from(selected)).map_err(Error::from)
}
