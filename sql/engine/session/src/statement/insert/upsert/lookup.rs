//! Compares proposed rows with stored ones, without writing. Policies and masks do not apply, so no value may reach the client.

use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch, UInt32Array};
use arrow::compute::{cast, concat_batches, is_not_null, take};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::sql::sqlparser::ast::{Expr, Ident, SelectItem};
use futures::TryStreamExt;
use sightline_context::error::from_datafusion;
use sightline_context::meter::estimate_batch_bytes;
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_plan::{plan_query, run as run_plan};
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_types::error::Result;

use super::super::arbiter::{self, Arbiter};
use super::{EXCLUDED, Held, Upsert, excluded, numbers, same_key};
use crate::exec::write::StoredRows;
use crate::statement::change::Target;

impl Upsert<'_> {
    /// `keys` has the columns of the index, by name. Returns none if no key is stored.
    pub(crate) async fn read_stored(
        &self,
        ctx: &Arc<QueryContext>,
        key: &IndexDef,
        keys: RecordBatch,
    ) -> Result<Option<StoredRows>> {
        let columns = keys.schema_ref().fields().iter().filter_map(|field| self.table.column(field.name()).cloned());
        let def = TableDef { columns: columns.collect(), ..TransientRelation::definition(EXCLUDED) };
        let mut positions = vec![None; keys.num_rows()];
        let given = Arc::new(TransientRelation::numbered(&def, vec![keys], None)?);
        let (ctx, name) = ctx.with_given(given.clone());
        let held = Held { upsert: self, ctx: &ctx, given: &given, name };
        let select = |target: &Target| Ok(self.table.columns.iter().map(|c| target.column(&c.name)).collect());
        let Some((found, memory)) = held.join_stored(&arbiter::of(&[key]), select).await? else { return Ok(None) };
        for (position, number) in (0_u32..).zip(numbers(&found, 0)) {
            positions[number as usize] = Some(position);
        }
        memory.try_grow(memory.size() / found.num_rows() * positions.len()).map_err(from_datafusion)?;
        let positions = UInt32Array::from(positions);
        let columns = found.columns()[1..].iter().zip(&self.table.columns);
        let columns = columns.map(|(values, column)| take(&cast(values, &column.ty.arrow())?, &positions, None));
        let columns = columns.collect::<Result<_, _>>()?;
        Ok(Some(StoredRows { is_found: is_not_null(&positions)?, columns, memory: Arc::new(memory) }))
    }

    /// The rows whose value of a unique index belongs to a stored row with another `key`. If there are none, those whose value an
    /// earlier one of `rows` has.
    pub(crate) async fn find_duplicates(
        &self,
        ctx: &Arc<QueryContext>,
        (key, index): (&IndexDef, &IndexDef),
        rows: &RecordBatch,
    ) -> Result<Vec<u32>> {
        let given = Arc::new(TransientRelation::numbered(self.table, vec![rows.clone()], None)?);
        let (ctx, name) = ctx.with_given(given.clone());
        let held = Held { upsert: self, ctx: &ctx, given: &given, name };
        let (key, index, mut duplicates) = (arbiter::of(&[key]), arbiter::of(&[index]), Vec::new());
        let select = |target: &Target| Ok(vec![same_key(self.table, &key, &target.ident(), &Ident::new(EXCLUDED))?]);
        if held.may_be_there(&index).await?
            && let Some((found, _memory)) = held.join_stored(&index, select).await?
        {
            let found = numbers(&found, 0).zip(found.column(1).as_boolean());
            duplicates.extend(found.filter(|(_, is_same)| *is_same != Some(true)).map(|(number, _)| number));
        }
        if duplicates.is_empty() {
            let repeated = held.repeated(&index).await?.into_iter();
            duplicates.extend(repeated.filter(|(number, first)| number != first).map(|(number, _)| number));
        }
        Ok(duplicates)
    }
}

impl Held<'_> {
    /// For each proposed row whose key is stored, its number and the selected values.
    async fn join_stored(
        &self,
        arbiter: &Arbiter,
        select: impl FnOnce(&Target) -> Result<Vec<Expr>>,
    ) -> Result<Option<(RecordBatch, MemoryReservation)>> {
        let change = self.change(arbiter, false)?;
        let target = self.find_all_rows(&change)?;
        let items = [excluded(TransientRelation::NUMBER)].into_iter().chain(select(&target)?);
        let query = target.query_of(items.map(SelectItem::UnnamedExpr).collect())?;
        let mut rows = run_plan(self.ctx, plan_query(self.ctx, &query, &[])?, Vec::new()).await?;
        let (memory, mut batches) = (MemoryConsumer::new("stored rows").register(&self.ctx.memory.loads()), Vec::new());
        while let Some(batch) = rows.try_next().await? {
            memory.try_grow(estimate_batch_bytes(&batch) as usize).map_err(from_datafusion)?;
            batches.extend((batch.num_rows() > 0).then_some(batch));
        }
        let Some(first) = batches.first() else { return Ok(None) };
        Ok(Some((concat_batches(first.schema_ref(), &batches)?, memory)))
    }
}
