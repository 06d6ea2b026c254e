//! Writes one batch: finds, creates or widens its table, rejects the rows that do not fit, and adds the rest to the transaction.

use std::sync::Arc;

use arrow::array::{Array, RecordBatch};
use sightline_context::query::{QueryContext, run_blocking};
use sightline_session::session::Session;
use sightline_session::statement::insert::batch::BatchWriter;
use sightline_session::statement::names;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::object_name;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::ObjectName;

use crate::batch::{Batch, Rejects};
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
        self.reject_misfits(&mut batch, found.as_deref())?;
        if batch.count_rows() == 0 {
            return Ok(None);
        }
        let (ctx, table) = self.prepare_table(ctx, &name, found, &batch).await?;
        let filled = table.columns.len().saturating_sub(batch.columns.len());
        let mut memory = Allowance::new(&ctx.memory.loads());
        memory.add(filled * batch.count_rows() * FILLED_CELL_BYTES)?;
        let Some((mut writer, rows)) = run_blocking(is_long, || self.shape_rows(&ctx, &table, &mut batch))? else {
            return Ok(None);
        };
        let count = rows.num_rows() as u64;
        let suspects = find_suspects(&ctx, &table, &batch).await?;
        if is_exclusive {
            writer.exclude_others();
        }
        let stored = writer.finish(self.session, rows, suspects, batch.layout.on_conflict).await?;
        Ok(Some(Written { table: table.id, stored, skipped: count.saturating_sub(stored) }))
    }

    /// Rejects the rows with a value whose type is not that of its column. The first value decides the type of a new column.
    fn reject_misfits(&mut self, batch: &mut Batch, table: Option<&TableDef>) -> Result<()> {
        let (mut wanted, mut width) = (Vec::new(), table.map_or(0, |table| table.columns.len()));
        let mut last_added: Option<(&str, &SqlType)> = None;
        for column in &batch.columns {
            let stored = table.and_then(|table| table.column(&column.name));
            let added = last_added.filter(|(name, _)| *name == column.name).map(|(_, ty)| ty);
            let error = match stored.map(|stored| &stored.ty).or(added) {
                Some(_) if stored.is_some_and(|c| c.generated.is_some() || c.identity.is_some_and(|i| i.always)) => {
                    Error::new(SqlState::GENERATED_ALWAYS, format!("column \"{}\" is generated", column.name))
                }
                Some(ty) if accepts(ty, &column.ty) => continue,
                Some(ty) => {
                    let (name, given) = (&column.name, &column.ty);
                    let message =
                        format!("column \"{name}\" of table \"{}\" is of type {ty}, not {given}", batch.table);
                    Error::new(SqlState::DATATYPE_MISMATCH, message)
                }
                None if width >= COLUMNS_MAX => refuse_width(&batch.table),
                None => {
                    (last_added, width) = (Some((column.name.as_str(), &column.ty)), width + 1);
                    continue;
                }
            };
            wanted.resize(batch.count_rows(), true);
            for (row, wanted) in wanted.iter_mut().enumerate() {
                if column.values.is_valid(row) && std::mem::take(wanted) {
                    batch.reject(row, &error, self.body, &mut self.rejects)?;
                }
            }
        }
        if wanted.is_empty() { Ok(()) } else { batch.retain(wanted) }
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

    /// Rejects the rows that break a constraint, and merges those with the same key. Returns the rest in the table's columns.
    fn shape_rows(
        &mut self,
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        batch: &mut Batch,
    ) -> Result<Option<(BatchWriter, RecordBatch)>> {
        let (mut writer, records) = (open_writer(ctx, table, batch)?, batch.to_records()?);
        let mut shaped = match writer.shape(records.clone()) {
            Err(error) if is_row_error(&error) => {
                let mut wanted = vec![true; batch.count_rows()];
                run_blocking(true, || self.reject_invalid(ctx, &mut writer, batch, &records, &mut wanted))?;
                batch.retain(wanted)?;
                if batch.count_rows() == 0 {
                    return Ok(None);
                }
                writer = open_writer(ctx, table, batch)?;
                None
            }
            shaped => Some(shaped?),
        };
        if batch.layout.has_series && batch.merge_repeated()? {
            shaped = None;
        }
        let rows = shaped.map_or_else(|| writer.shape(batch.to_records()?), Ok)?;
        Ok(Some((writer, rows)))
    }

    /// Finds the invalid rows by halving.
    fn reject_invalid(
        &mut self,
        ctx: &QueryContext,
        writer: &mut BatchWriter,
        batch: &Batch,
        records: &RecordBatch,
        wanted: &mut [bool],
    ) -> Result<()> {
        let mut pending = vec![(0, records.num_rows())];
        while let Some((start, count)) = pending.pop() {
            ctx.limits.check()?;
            match writer.shape(records.slice(start, count)) {
                Ok(_) => {}
                Err(error) if !is_row_error(&error) => return Err(error),
                Err(error) if count == 1 => {
                    wanted[start] = false;
                    batch.reject(start, &error, self.body, &mut self.rejects)?;
                }
                Err(_) => pending.extend([(start + count / 2, count - count / 2), (start, count / 2)]),
            }
        }
        Ok(())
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

/// Each type of column accepts one type of value, as in InfluxDB.
fn accepts(column: &SqlType, value: &SqlType) -> bool {
    match column.base() {
        same if same == value => true,
        SqlType::Real => *value == SqlType::Double,
        SqlType::SmallInt | SqlType::Integer => *value == SqlType::BigInt,
        SqlType::Numeric(_) => matches!(value, SqlType::Numeric(_)),
        SqlType::Varchar(_) => *value == SqlType::Text,
        _ => false,
    }
}

fn is_row_error(error: &Error) -> bool {
    matches!(&error.code().as_str()[..2], "22" | "23")
}

pub(crate) fn refuse_key(batch: &Batch) -> Error {
    let message = format!("table \"{}\" has no unique key ({})", batch.table, batch.layout.describe_key());
    Error::new(SqlState::INVALID_COLUMN_REFERENCE, message)
}
