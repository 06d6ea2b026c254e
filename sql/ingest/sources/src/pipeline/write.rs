//! Runs the query over a batch and writes its result. A range of rows that fails is halved until the bad row is found.

use std::collections::HashSet;
use std::sync::Arc;

use arrow::array::{Array, AsArray, BooleanArray, RecordBatch};
use arrow::compute::{concat_batches, filter_record_batch};
use arrow::row::{RowConverter, SortField};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use sightline_connectors::failure::is_row_error;
use sightline_context::error::from_datafusion;
use sightline_context::meter::estimate_batch_bytes;
use sightline_context::object::Object;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::settings::Settings;
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::erasure::links;
use sightline_lifecycle::erasure::loads::{ErasedRows, LoadedColumn, hide_error, mark_erased_letters};
use sightline_plan::{plan_query, run};
use sightline_session::dead_letters::DeadLetter;
use sightline_session::exec::write::TableWriter;
use sightline_session::exec::write::pieces::PieceWriter;
use sightline_session::session::Session;
use sightline_session::statement::insert::given::{delete_rows, insert_rows};
use sightline_session::statement::table::typed;
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TableSnapshot;
use sightline_syntax::parser::Body;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::Query;

use super::batch::Part;
use super::definition::{Pipeline, Tombstones, get_insert};
use super::local::replace_rows;
use super::reader::report_changed_input;

/// The search for a row that does not fit starts again after each one, so it looks at few rows at a time.
const SCREEN_ROWS: usize = 1024;
const FOREIGN_KEY_VIOLATION: SqlState = SqlState::new("23503");

/// Adds the rows to the session's transaction. Returns how many rows of the target changed, and all dead letters.
pub(super) async fn write_rows(
    session: &mut Session,
    pipeline: &Pipeline,
    part: Option<Part>,
    rejects: Vec<DeadLetter>,
) -> Result<(u64, Vec<DeadLetter>)> {
    let (rows, letters) = write_to(Sink::Session(session), pipeline, part, rejects).await?;
    Ok((rows, drop_erased_letters(session, letters).await?))
}

/// Where the rows go.
pub(super) enum Sink<'a> {
    Session(&'a mut Session),
    /// For a pipeline that only appends, and to a table that no erasure reaches.
    Piece(&'a mut PieceWriter),
}

impl Sink<'_> {
    fn get_context(&mut self) -> Result<Arc<QueryContext>> {
        match self {
            Sink::Session(session) => session.context(),
            Sink::Piece(writer) => Ok(writer.ctx.clone()),
        }
    }

    /// Without the rows of the transaction.
    fn get_write_context(&mut self) -> Result<Arc<QueryContext>> {
        if let Sink::Session(session) = self { session.write_context() } else { self.get_context() }
    }
}

/// As [`write_rows`], but the letters may be those of erased people.
pub(super) async fn write_to(
    sink: Sink<'_>,
    pipeline: &Pipeline,
    part: Option<Part>,
    rejects: Vec<DeadLetter>,
) -> Result<(u64, Vec<DeadLetter>)> {
    let mut writer = Writer { sink, pipeline, rows: 0, letters: Vec::new(), has_erased_rows: false };
    for mut letter in rejects {
        if pipeline.is_restricted {
            letter.error = Error::new(letter.error.code(), "the input could not be decoded");
        }
        writer.reject(letter)?;
    }
    match part {
        Some(part) if part.get_tombstones().true_count() > 0 => {
            let tombstones = pipeline.tombstones.as_ref().ok_or_else(report_changed_input)?;
            let (deleted, remaining) = (part.filter(part.get_tombstones())?, part.filter(&find_remaining_rows(&part))?);
            writer.write_halving(deleted, Some(tombstones)).await?;
            writer.write_halving(remaining, None).await?;
        }
        Some(part) => writer.write_halving(part, None).await?,
        None => {}
    }
    Ok((writer.rows, writer.letters))
}

pub(super) async fn drop_erased_letters(session: &mut Session, letters: Vec<DeadLetter>) -> Result<Vec<DeadLetter>> {
    let inputs = Vec::from_iter(letters.iter().map(|letter| letter.raw.as_slice()));
    let erased = mark_erased_letters(session, &inputs).await?;
    Ok(letters.into_iter().zip(erased).filter_map(|(letter, is_erased)| (!is_erased).then_some(letter)).collect())
}

/// Besides data and constraint errors: a subquery with several rows, and an exception that a function raises.
pub(super) fn is_caused_by_row(error: &Error) -> bool {
    is_row_error(error) || matches!(&error.code().as_str()[..2], "21" | "P0")
}

/// Makes plans run in one partition, which preserves the order of rows.
pub(super) fn force_serial(ctx: &QueryContext) -> QueryContext {
    let mut settings = Settings::clone(&ctx.settings);
    settings.force("force_parallel_mode", "serial");
    QueryContext { settings: Arc::new(settings), ..ctx.with_snapshot(ctx.snapshot.clone(), None) }
}

struct Writer<'a, 's> {
    sink: Sink<'s>,
    pipeline: &'a Pipeline,
    rows: u64,
    letters: Vec<DeadLetter>,
    /// Whether the last result had a row of an erased person.
    has_erased_rows: bool,
}

/// A row that has violated a foreign key.
struct Orphan {
    row: Part,
    error: Error,
    is_erased: bool,
}

impl Writer<'_, '_> {
    async fn write_halving(&mut self, part: Part, tombstones: Option<&Tombstones>) -> Result<()> {
        let mut pending = vec![(part, tombstones.is_none() && self.pipeline.is_row_by_row)];
        let (holds_orphans, mut orphans) = (tombstones.is_none() && self.may_reorder_references(), Vec::new());
        while let Some((part, may_screen)) = pending.pop() {
            let count = part.count_rows();
            self.has_erased_rows = false;
            let written = match tombstones {
                _ if count == 0 => continue,
                Some(tombstones) => Box::pin(self.delete(&part.rows, tombstones)).await,
                None => Box::pin(self.insert(&part.rows)).await,
            };
            match written {
                Ok(rows) => self.rows += rows,
                Err(error) if !is_caused_by_row(&error) => return Err(error),
                Err(error) if count == 1 && holds_orphans && error.code() == FOREIGN_KEY_VIOLATION => {
                    orphans.push(Orphan { row: part, error, is_erased: self.has_erased_rows });
                }
                Err(error) if count == 1 => self.reject_row(&part, error, self.has_erased_rows)?,
                Err(_) => {
                    let screened = if may_screen { Box::pin(self.screen(&part)).await? } else { None };
                    match screened {
                        Some(rest) => pending.push((rest, false)),
                        None => {
                            let halves = [part.slice(count / 2, count - count / 2), part.slice(0, count / 2)];
                            pending.extend(halves.map(|half| (half, may_screen)));
                        }
                    }
                }
            }
            match &mut self.sink {
                Sink::Session(_) => tokio::task::yield_now().await,
                Sink::Piece(writer) => writer.note_progress().await,
            }
        }
        Box::pin(self.retry_orphans(orphans)).await
    }

    /// Whether a row can refer to a later one of its batch, and may be written after it. Upserts must keep their order.
    fn may_reorder_references(&self) -> bool {
        let Pipeline { target, conflict, .. } = self.pipeline;
        conflict.is_none() && target.foreign_keys.iter().any(|key| key.is_enforced() && key.references == target.id)
    }

    /// Halving has parted these rows from the rest of their batch. Those whose parents have been written since are not bad.
    async fn retry_orphans(&mut self, mut orphans: Vec<Orphan>) -> Result<()> {
        let mut count = usize::MAX;
        while orphans.len() < count {
            count = orphans.len();
            let mut remaining = Vec::new();
            // A parent that failed too is behind its child.
            for orphan in orphans.into_iter().rev() {
                match self.insert(&orphan.row.rows).await {
                    Ok(rows) => self.rows += rows,
                    Err(error) if is_caused_by_row(&error) => remaining.push(Orphan { error, ..orphan }),
                    Err(error) => return Err(error),
                }
                tokio::task::yield_now().await;
            }
            remaining.reverse();
            orphans = remaining;
        }
        orphans.into_iter().try_for_each(|orphan| self.reject_row(&orphan.row, orphan.error, orphan.is_erased))
    }

    /// Rejects the rows that do not fit the target's types and checks, and returns the rest. That takes one plan, where halving
    /// takes several for each such row. Returns none unless the query has a result for every row.
    async fn screen(&mut self, part: &Part) -> Result<Option<Part>> {
        let pipeline = self.pipeline;
        let (mut batches, _memory) = match self.evaluate(&pipeline.query, &part.rows, true).await {
            Err(error) if is_caused_by_row(&error) => return Ok(None),
            result => result?,
        };
        if batches.iter().map(RecordBatch::num_rows).sum::<usize>() != part.count_rows() {
            return Ok(None);
        }
        let (mut wanted, mut is_erased) = (Vec::new(), Vec::new());
        for batch in &mut batches {
            let (erased, rows) = (self.clear_erased(batch).await?, 0..batch.num_rows());
            wanted.extend(rows.clone().map(|row| erased.as_ref().is_none_or(|erased| !erased.skipped[row])));
            is_erased.extend(rows.map(|row| erased.as_ref().is_some_and(|erased| erased.has_row(row))));
        }
        let ctx = self.sink.get_write_context()?;
        for (row, error) in run_blocking(true, || find_misfits(&ctx, pipeline, batches))? {
            if !std::mem::take(&mut wanted[row]) {
                continue;
            }
            self.reject_row(&part.slice(row, 1), error, is_erased[row])?;
        }
        part.filter(&wanted.into()).map(Some)
    }

    /// Gives rows of the result the NULLs that ERASE would set, and tells which of them it has reached.
    async fn clear_erased(&mut self, batch: &mut RecordBatch) -> Result<Option<ErasedRows>> {
        let Pipeline { target, targets, columns, .. } = self.pipeline;
        *batch = typed(batch.clone(), columns)?;
        let Sink::Session(session) = &mut self.sink else { return Ok(None) };
        let types = Vec::from_iter(batch.schema_ref().fields().iter().map(|field| SqlType::of_field(field)));
        let loaded = targets.iter().zip(batch.columns()).zip(&types);
        let loaded = loaded.map(|((at, values), ty)| LoadedColumn {
            name: &target.columns[*at].name,
            values: values.clone(),
            ty,
        });
        let loaded = Vec::from_iter(loaded);
        let Some(erased) = (links::get().erased_rows)(session, target, &loaded).await? else { return Ok(None) };
        let cleared = batch.columns().iter().enumerate().map(|(at, values)| erased.clear_column(at, values));
        *batch = RecordBatch::try_new(batch.schema(), cleared.collect::<Result<_>>()?)?;
        self.has_erased_rows = true;
        Ok(Some(erased))
    }

    /// The letter for an erased person's row has neither the input nor the message.
    fn reject_row(&mut self, part: &Part, error: Error, is_erased: bool) -> Result<()> {
        let letter = part.reject_first(&self.pipeline.input, error)?;
        self.reject(match is_erased {
            true => DeadLetter { raw: Vec::new(), error: hide_error(&letter.error), ..letter },
            false => letter,
        })
    }

    /// Without a table of dead letters, a bad row fails the batch.
    fn reject(&mut self, mut letter: DeadLetter) -> Result<()> {
        if self.pipeline.dead_letters.is_none() {
            let DeadLetter { position, error, .. } = letter;
            let place = if position.is_empty() { String::new() } else { format!(" ({position})") };
            return Err(Error::new(error.code(), format!("{}{place}", error.message()))
                .hint("Correct the row or the pipeline, or add ON ERROR DEAD LETTER INTO a table."));
        }
        if self.pipeline.is_restricted {
            letter.raw = Vec::new();
        }
        self.letters.push(letter);
        Ok(())
    }

    async fn insert(&mut self, input: &RecordBatch) -> Result<u64> {
        let pipeline = self.pipeline;
        let (mut batches, _memory) =
            self.evaluate(&pipeline.query, input, pipeline.conflict.is_some() && pipeline.is_ordered).await?;
        for batch in &mut batches {
            if let Some(erased) = self.clear_erased(batch).await? {
                let remaining = batch.columns().iter().map(|values| erased.drop_skipped(values));
                *batch = RecordBatch::try_new(batch.schema(), remaining.collect::<Result<_>>()?)?;
            }
        }
        batches.retain(|batch| batch.num_rows() > 0);
        let Some(schema) = batches.first().map(RecordBatch::schema) else { return Ok(0) };
        if let Some(key) = pipeline.conflict.as_ref().filter(|c| c.updates).and_then(|c| c.key.as_deref()) {
            let all = concat_batches(&schema, &batches)?;
            let last = run_blocking(true, || find_last_rows(&all.project(key)?))?;
            if last.false_count() > 0 {
                if input.num_rows() > 1 && (!pipeline.is_ordered || self.may_divert_rows()?) {
                    // Halving restores the order of the input, and keeps an earlier row if the last becomes a dead letter.
                    return Err(Error::new(SqlState::CARDINALITY_VIOLATION, "several rows have the same key"));
                }
                batches = vec![filter_record_batch(&all, &last)?];
            }
        }
        match &mut self.sink {
            Sink::Session(session) => {
                insert_rows(session, get_insert(&pipeline.insert)?, &pipeline.columns, &batches).await
            }
            Sink::Piece(writer) => {
                let rows = batches.iter().map(|batch| batch.num_rows() as u64).sum();
                writer.rows.write_typed(batches).await.map(|()| rows)
            }
        }
    }

    /// Whether an expectation of the target can turn rows into dead letters.
    fn may_divert_rows(&mut self) -> Result<bool> {
        let ctx = self.sink.get_context()?;
        let catalog = &ctx.snapshot.catalog;
        let root = catalog.find_root(self.pipeline.target.id);
        for def in catalog.objects.values().filter(|def| def.kind == ObjectKind::Expectation && def.paused.is_none()) {
            if def.named.first().is_some_and(|table| catalog.find_root(TableId(*table)) == root)
                && Object::load(def)?.clauses.data.find_dead_letter_table().is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn delete(&mut self, input: &RecordBatch, tombstones: &Tombstones) -> Result<u64> {
        let (batches, memory) = self.evaluate(&tombstones.query, input, false).await?;
        let keys = batches.iter().map(|batch| batch.project(&tombstones.key)).collect::<Result<Vec<_>, _>>()?;
        if keys.iter().flat_map(RecordBatch::columns).any(|column| column.logical_null_count() > 0) {
            return Err(Error::new(SqlState::NOT_NULL_VIOLATION, "the key of a tombstone is incomplete"));
        }
        let name = |(number, at): (usize, &usize)| Column {
            name: format!("key{number}"),
            ..self.pipeline.columns[*at].clone()
        };
        let columns = tombstones.key.iter().enumerate().map(name).collect::<Vec<_>>();
        let keys = Arc::new(TransientRelation::of_query("tombstones", &columns, keys, Some(memory))?);
        let Body::Change(delete) = &tombstones.delete.body else {
            return Err(Error::internal("the statement for tombstones is not a DELETE"));
        };
        let Sink::Session(session) = &mut self.sink else { return Err(report_changed_input()) };
        delete_rows(session, delete, &keys).await
    }

    /// Runs a query while the input has only these rows.
    async fn evaluate(
        &mut self,
        query: &Query,
        rows: &RecordBatch,
        is_serial: bool,
    ) -> Result<(Vec<RecordBatch>, MemoryReservation)> {
        let mut ctx = self.sink.get_context()?;
        if is_serial {
            ctx = Arc::new(force_serial(&ctx));
        }
        let input = &self.pipeline.input;
        let (ctx, planned) = run_blocking(true, || {
            let ctx = substitute_input(&ctx, input, rows)?;
            plan_query(&ctx, query, &[]).map(|planned| (ctx, planned))
        })?;
        let mut stream = run(&ctx, planned, Vec::new()).await?;
        let (mut batches, memory) = (Vec::new(), MemoryConsumer::new("pipeline result").register(&ctx.memory.loads()));
        while let Some(batch) = stream.try_next().await? {
            if batch.num_rows() > 0 {
                memory.try_grow(estimate_batch_bytes(&batch) as usize).map_err(from_datafusion)?;
                batches.push(batch);
            }
        }
        Ok((batches, memory))
    }
}

pub(super) fn substitute_input(
    ctx: &QueryContext,
    input: &Arc<TableDef>,
    rows: &RecordBatch,
) -> Result<Arc<QueryContext>> {
    if input.kind.is_external() {
        return Ok(ctx
            .with_given(Arc::new(TransientRelation::new(TableDef::clone(input), vec![rows.clone()], None)?))
            .0);
    }
    let rows = RecordBatch::try_new(input.arrow_schema(), rows.columns().to_vec())?;
    let append = Op::Append { table: input.id, version: input.version, rows };
    Ok(Arc::new(replace_rows(ctx, TableSnapshot::of_written(input.clone(), &[append])?)))
}

/// Returns the positions of the query's rows that the target would refuse, with the reasons.
fn find_misfits(
    ctx: &Arc<QueryContext>,
    pipeline: &Pipeline,
    batches: Vec<RecordBatch>,
) -> Result<Vec<(usize, Error)>> {
    let mut writer = TableWriter::new(ctx, &pipeline.target, pipeline.targets.clone())?;
    let (mut misfits, mut offset) = (Vec::new(), 0);
    for batch in batches {
        let (rows, mut start) = (typed(batch, &pipeline.columns)?, 0);
        while start < rows.num_rows() {
            ctx.limits.check()?;
            let count = SCREEN_ROWS.min(rows.num_rows() - start);
            match writer.first_wrong(&rows.slice(start, count)) {
                Some((_, error)) if !is_caused_by_row(&error) => return Err(error),
                Some((row, error)) => {
                    misfits.push((offset + start + row, error));
                    start += row + 1;
                }
                None => start += count,
            }
        }
        offset += rows.num_rows();
    }
    Ok(misfits)
}

/// Marks the last row of each key. A key with a NULL equals no other.
fn find_last_rows(keys: &RecordBatch) -> Result<BooleanArray> {
    let fields = keys.columns().iter().map(|column| SortField::new(column.data_type().clone()));
    let rows = RowConverter::new(fields.collect())?.convert_columns(keys.columns())?;
    let (mut later, mut last) = (HashSet::new(), vec![false; keys.num_rows()]);
    for (at, is_last) in last.iter_mut().enumerate().rev() {
        *is_last = keys.columns().iter().any(|column| column.is_null(at)) || later.insert(rows.row(at).data());
    }
    Ok(last.into())
}

/// Marks the rows that no later tombstone of the same message key deletes. All tombstones can then be applied first.
fn find_remaining_rows(part: &Part) -> BooleanArray {
    let keys = part.rows.column_by_name("_key").and_then(|keys| keys.as_string_view_opt());
    let (mut deleted, mut remaining) = (HashSet::new(), vec![false; part.count_rows()]);
    for (at, remains) in remaining.iter_mut().enumerate().rev() {
        let key = keys.filter(|keys| keys.is_valid(at)).map(|keys| keys.value(at));
        if part.get_tombstones().value(at) {
            deleted.extend(key);
        } else {
            *remains = key.is_none_or(|key| !deleted.contains(key));
        }
    }
    remaining.into()
}
