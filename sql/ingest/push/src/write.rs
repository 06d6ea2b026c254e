//! Writes one batch: finds, creates or widens its table, rejects the rows that do not fit, and adds the rest to the transaction.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::Array;
use arrow::compute::is_null;
use arrow::compute::kernels::zip::zip;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_session::session::Session;
use sightline_session::statement::insert::batch::{BatchWriter, Verdict};
use sightline_session::statement::names;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::object_name;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::ObjectName;

use crate::batch::{Batch, Column, REJECTS_MAX, Rejects};
use crate::convert::{convert_numbers, find_carrier, is_number};
use crate::layout::POINTS;
use crate::payload::Allowance;
use crate::schema::{COLUMNS_MAX, add_columns, create_table, find_table, refuse_width};
use crate::watermark::update_watermark;

/// From this size, listing the keys in the log costs more than making other writers of the table wait.
const EXCLUSIVE_ROWS_MIN: usize = 2048;
/// Checking more rows would hold up an async thread.
const INLINE_ROWS_MAX: usize = 1 << 14;
/// The memory of a NULL or default in a column that the batch lacks.
const FILLED_CELL_BYTES: usize = 16;

/// One attempt of a request's statement.
pub(crate) struct Write<'a> {
    pub(crate) session: &'a mut Session,
    pub(crate) schema: &'a str,
    /// What the origins of rows refer to.
    pub(crate) body: &'a [u8],
    /// The request has only one table.
    pub(crate) is_single: bool,
    pub(crate) rejects: Rejects,
}

/// What became of the valid rows of a batch.
pub(crate) struct Written {
    pub(crate) table: TableId,
    pub(crate) stored: u64,
    /// Rows whose key was stored already, and that were not merged.
    pub(crate) skipped: u64,
}

impl Write<'_> {
    /// Returns none if all rows were rejected.
    pub(crate) async fn write_batch(&mut self, mut batch: Batch) -> Result<Option<Written>> {
        let name = object_name(&[self.schema.to_string(), batch.table.clone()]);
        let mut ctx = self.session.write_context()?;
        let mut is_exclusive = false;
        if let Ok(Some(table)) = find_table(&ctx, &name) {
            if self.is_single && batch.count_rows() >= EXCLUSIVE_ROWS_MIN {
                is_exclusive = self.session.take_exclusive_turn(table.id).await?;
            } else {
                self.session.take_turn(table.id).await?;
            }
            ctx = self.session.write_context()?;
        }
        let found = match find_table(&ctx, &name) {
            Ok(Some(table)) if batch.layout.find_key(&table).is_none() => Err(refuse_key(&batch)),
            Err(error) if error.code() != SqlState::WRONG_OBJECT_TYPE => return Err(error),
            found => found,
        };
        let found = match found {
            Ok(found) => found,
            Err(error) => {
                let mut rows = 0..batch.count_rows();
                return rows.try_for_each(|row| batch.reject(row, &error, self.body, &mut self.rejects)).map(|()| None);
            }
        };
        let is_long = batch.count_rows() > INLINE_ROWS_MAX;
        run_blocking(is_long, || self.conform_columns(&mut batch, found.as_deref()))?;
        if batch.count_rows() == 0 {
            return Ok(None);
        }
        let (ctx, table) = match self.prepare_table(ctx.clone(), &name, found.clone(), &batch).await {
            // Only line protocol lets each line choose its table and its columns.
            Err(error)
                if error.code() == SqlState::INSUFFICIENT_PRIVILEGE
                    && std::ptr::eq(batch.layout, &raw const POINTS) =>
            {
                self.reject_missing(&mut batch, found.as_deref())?;
                let Some(table) = found else { return Ok(None) };
                (ctx, table)
            }
            prepared => prepared?,
        };
        let filled = table.columns.len().saturating_sub(batch.columns.len());
        let mut memory = Allowance::new(&ctx.memory.loads());
        memory.add(filled * batch.count_rows() * FILLED_CELL_BYTES)?;
        while batch.count_rows() > 0 {
            let (mut merged, on_conflict) = (batch.clone(), batch.layout.on_conflict);
            let groups = run_blocking(is_long, || merged.merge_repeated())?;
            let mut writer = open_writer(&ctx, &table, &batch)?;
            let suspects = find_suspects(&ctx, &table, &merged).await?;
            match writer.check(&merged.to_records()?, &suspects, on_conflict, REJECTS_MAX + 1).await? {
                Verdict::Valid(rows) => {
                    let count = rows.num_rows() as u64;
                    if is_exclusive {
                        writer.exclude_others();
                    }
                    let stored = writer.finish(self.session, rows, suspects, on_conflict).await?;
                    return Ok(Some(Written { table: table.id, stored, skipped: count.saturating_sub(stored) }));
                }
                Verdict::Invalid(faults) => {
                    run_blocking(true, || self.reject_faults(&ctx, &mut writer, &mut batch, &groups, faults))?;
                }
            }
        }
        Ok(None)
    }

    /// Leaves one column for each name, and rejects the rows with a value that does not fit it. The first value decides the type of
    /// a new column.
    fn conform_columns(&mut self, batch: &mut Batch, table: Option<&TableDef>) -> Result<()> {
        let (mut wanted, mut width) = (Vec::new(), table.map_or(0, |table| table.columns.len()));
        let mut conformed: Vec<Column> = Vec::new();
        for column in &batch.columns {
            let (name, given) = (&column.name, &column.ty);
            let stored = table.and_then(|table| table.column(name));
            let added = conformed.last().filter(|last| last.name == *name).map(|last| &last.ty);
            let refuse_type = |ty: &SqlType, problem: &str| {
                let message =
                    format!("column \"{name}\" of table \"{}\" is of type {ty}, {problem} {given}", batch.table);
                Some(Error::new(SqlState::DATATYPE_MISMATCH, message))
            };
            let (fitting, error) = match stored.map(|stored| &stored.ty).or(added) {
                Some(_) if stored.is_some_and(|c| c.generated.is_some() || c.identity.is_some_and(|i| i.always)) => {
                    (None, Some(Error::new(SqlState::GENERATED_ALWAYS, format!("column \"{name}\" is generated"))))
                }
                Some(ty) if ty.base() == given || find_carrier(ty) == *given => (Some(column.clone()), None),
                Some(ty) if is_number(given) && is_number(&find_carrier(ty)) => {
                    (Some(convert_numbers(column, ty)?), refuse_type(ty, "which does not hold exactly this"))
                }
                Some(ty) => (None, refuse_type(ty, "not")),
                None if width >= COLUMNS_MAX => (None, Some(refuse_width(&batch.table))),
                None => {
                    width += 1;
                    (Some(column.clone()), None)
                }
            };
            if let Some(error) = error {
                let is_lost =
                    |row| column.values.is_valid(row) && fitting.as_ref().is_none_or(|c| c.values.is_null(row));
                self.reject_where(batch, &mut wanted, is_lost, &error)?;
            }
            match (fitting, conformed.last_mut().filter(|last| last.name == *name)) {
                (Some(more), Some(last)) => last.values = zip(&is_null(&last.values)?, &more.values, &last.values)?,
                (fitting, _) => conformed.extend(fitting),
            }
        }
        batch.columns = conformed;
        if wanted.is_empty() { Ok(()) } else { batch.retain(wanted) }
    }

    /// Rejects the rows that need a table or a column which the role may not create.
    fn reject_missing(&mut self, batch: &mut Batch, table: Option<&TableDef>) -> Result<()> {
        let mut wanted = vec![true; batch.count_rows()];
        for column in batch.columns.iter().filter(|c| table.is_none_or(|table| table.column(&c.name).is_none())) {
            let change = table.map_or_else(|| "create".to_string(), |_| format!("add column \"{}\" to", column.name));
            let message = format!("permission denied to {change} table \"{}\"", batch.table);
            let error = Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message);
            self.reject_where(batch, &mut wanted, |row| column.values.is_valid(row), &error)?;
        }
        batch.retain(wanted)
    }

    /// `wanted` is false for the rows that are rejected, or else empty.
    fn reject_where(
        &mut self,
        batch: &Batch,
        wanted: &mut Vec<bool>,
        is_invalid: impl Fn(usize) -> bool,
        error: &Error,
    ) -> Result<()> {
        wanted.resize(batch.count_rows(), true);
        for (row, wanted) in wanted.iter_mut().enumerate() {
            if is_invalid(row) && std::mem::take(wanted) {
                batch.reject(row, error, self.body, &mut self.rejects)?;
            }
        }
        Ok(())
    }

    /// Returns the table with all columns of the batch, and a context that shows it.
    async fn prepare_table(
        &mut self,
        ctx: Arc<QueryContext>,
        name: &ObjectName,
        found: Option<Arc<TableDef>>,
        batch: &Batch,
    ) -> Result<(Arc<QueryContext>, Arc<TableDef>)> {
        let missing =
            batch.columns.iter().filter(|c| found.as_ref().is_none_or(|table| table.column(&c.name).is_none()));
        let missing = missing.map(|column| (column.name.as_str(), &column.ty)).collect::<Vec<_>>();
        if let Some(table) = found.as_ref().filter(|_| missing.is_empty()) {
            return Ok((ctx, table.clone()));
        }
        // If another request makes the same change first, this one must lose the race and run again, not find a duplicate.
        self.session.transaction().keep_catalog();
        let changed = match found {
            Some(_) => Box::pin(add_columns(self.session, name, &missing)).await,
            None => Box::pin(create_table(self.session, name, batch.layout, &missing)).await,
        };
        changed.map_err(|error| {
            let columns = missing.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
            error.context(format!("Table {name} needs the columns {columns}."))
        })?;
        let ctx = self.session.write_context()?;
        let table = names::table(&ctx, name)?;
        Ok((ctx, table))
    }

    /// `faults` refer to merged rows, and `groups` says which of those each row is in. Of the rows of a group, it rejects those that
    /// are invalid by themselves, or else all.
    fn reject_faults(
        &mut self,
        ctx: &QueryContext,
        writer: &mut BatchWriter,
        batch: &mut Batch,
        groups: &[u32],
        faults: Vec<(usize, Error)>,
    ) -> Result<()> {
        let mut faults =
            faults.into_iter().map(|(group, error)| (group, (error, Vec::new()))).collect::<BTreeMap<_, _>>();
        for (row, group) in groups.iter().enumerate() {
            faults.entry(*group as usize).and_modify(|(_, rows)| rows.push(row));
        }
        let (records, mut wanted) = (batch.to_records()?, vec![true; batch.count_rows()]);
        for (error, rows) in faults.into_values() {
            for row in rows.iter().filter(|_| rows.len() > 1) {
                ctx.limits.check()?;
                if let Some(own) = writer.find_own_error(&records.slice(*row, 1)) {
                    wanted[*row] = false;
                    batch.reject(*row, &own, self.body, &mut self.rejects)?;
                }
            }
            if rows.iter().all(|row| wanted[*row]) {
                for row in rows {
                    wanted[row] = false;
                    batch.reject(row, &error, self.body, &mut self.rejects)?;
                }
            }
        }
        batch.retain(wanted)
    }
}

fn open_writer(ctx: &Arc<QueryContext>, table: &Arc<TableDef>, batch: &Batch) -> Result<BatchWriter> {
    let key = batch.layout.find_key(table).ok_or_else(|| refuse_key(batch))?;
    let targets = batch.columns.iter().map(|column| table.columns.iter().position(|c| c.name == column.name));
    let targets = targets.collect::<Option<_>>().ok_or_else(|| Error::internal("a pushed column was not added"))?;
    BatchWriter::new(ctx, table, key, targets)
}

/// The rows that may have a stored key.
async fn find_suspects(ctx: &QueryContext, table: &TableDef, batch: &Batch) -> Result<Vec<u32>> {
    if batch.layout.has_series
        && let Some(watermark) = update_watermark(&ctx.database, ctx.identity.tenant, table.id, batch.layout).await?
    {
        return Ok(watermark.find_suspects(batch.read_series()));
    }
    Ok((0..batch.count_rows() as u32).collect())
}

pub(crate) fn refuse_key(batch: &Batch) -> Error {
    let message = format!("table \"{}\" has no unique key ({})", batch.table, batch.layout.describe_key());
    Error::new(SqlState::INVALID_COLUMN_REFERENCE, message)
}
