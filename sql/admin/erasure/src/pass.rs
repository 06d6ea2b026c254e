//! One pass of an erasure: the operations that remove what one snapshot has of some keys, and their commit.
//!
//! [`Pass::plan`] finds every stored version of the affected rows, current or not, and builds for each table:
//!
//! - a record that lists the versions as erased, which hides them from past states and tells the purge what to rewrite;
//! - a delete of those that are current;
//! - for a current row that only loses some columns, a new row with NULL in them. No version is changed in place.
//!
//! [`Pass::commit`] proposes these as one command, with the changes to [records](crate::records). If another writer has
//! changed one of the rows, none of it applies and the caller plans again. A row that was inserted after the snapshot
//! causes no conflict; that is why a sweep follows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow::array::{RecordBatch, new_null_array};
use datafusion::execution::memory_pool::MemoryReservation;
use futures::TryStreamExt;
use sightline_campaigns::erasure::erase_messages;
use sightline_context::query::QueryContext;
use sightline_endpoints::idempotency::RESPONSES_TABLE;
use sightline_endpoints::task::erasure::erase_results;
use sightline_session::exec::write::{OrphanPartsGuard, TableWriter, invalidate_broken_keys};
use sightline_session::statement::table::typed;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, KeyGuard, Op, Outcome};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_storage::table::Deletes;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use crate::findings::Findings;
use crate::key::Key;
use crate::mentions::Mentions;
use crate::query::{Versions, find_table};
use crate::records::search_records;
use crate::results::{REPORT_RUNS, RESPONSES, TASK_RESULTS, find_files, find_responses, list_affected_runs};
use crate::rows::{add_rows, subtract_rows};
use crate::scope::{Columns, Scope, name_columns};
use crate::traces::Trace;

/// How often a pass starts again after others have changed its rows.
pub(crate) const TRIES_MAX: usize = 20;
/// How often a commit looks again for rows that maintenance has moved, and for records that have changed.
const MOVES_MAX: usize = 8;

/// What a pass does to one table.
pub(crate) struct Effect {
    pub(crate) name: String,
    pub(crate) action: &'static str,
    /// Current rows, and older versions.
    pub(crate) rows: u64,
    pub(crate) versions: u64,
}

/// The versions of one table's rows that are erased.
#[derive(Default)]
struct Change {
    deleted: Deletes,
    /// Disjoint sets, whose current rows are written again without these columns.
    nulled: Vec<(Deletes, Columns)>,
}

impl Change {
    /// Splits the sets where they overlap, so that a row which several links reach is rewritten once, without the
    /// columns of all of them.
    fn add_nulled(&mut self, mut rows: Deletes, columns: &Columns) {
        for (known, others) in std::mem::take(&mut self.nulled) {
            let rest = subtract_rows(&known, &rows);
            rows = subtract_rows(&rows, &known);
            self.nulled.extend([(subtract_rows(&known, &rest), &others | columns), (rest, others)]);
        }
        self.nulled.push((rows, columns.clone()));
        self.nulled.retain(|(rows, _)| !rows.is_empty());
    }
}

pub(crate) struct Pass {
    ctx: Arc<QueryContext>,
    pub(crate) effects: Vec<Effect>,
    pub(crate) ops: Vec<Op>,
    /// To be stored once the erasure has committed.
    pub(crate) traces: Vec<Trace>,
    mentions: Option<Mentions>,
    removes_task_results: bool,
    written_parts: Vec<OrphanPartsGuard>,
    memory: Vec<MemoryReservation>,
}

impl Pass {
    /// One that does nothing yet.
    pub(crate) fn new(ctx: &Arc<QueryContext>) -> Pass {
        Pass {
            ctx: ctx.clone(),
            effects: Vec::new(),
            ops: Vec::new(),
            traces: Vec::new(),
            mentions: None,
            removes_task_results: false,
            written_parts: Vec::new(),
            memory: Vec::new(),
        }
    }

    pub(crate) async fn plan(ctx: &Arc<QueryContext>, scope: &Scope, keys: &[Key]) -> Result<Pass> {
        let (mut pass, findings) = (Pass::new(ctx), Box::pin(Findings::collect(ctx, scope, keys)).await?);
        let (mut changes, mut nulled) = (BTreeMap::<TableId, Change>::new(), Vec::new());
        for (table, rows) in &findings.reached {
            let change = changes.entry(*table).or_default();
            match scope.nulled.get(table) {
                Some(columns) => nulled.push((*table, rows, columns)),
                None => change.deleted = rows.clone(),
            }
        }
        nulled.extend(findings.referring.iter().map(|(table, rows, columns)| (*table, rows, columns)));
        for (table, rows) in &findings.mentioned {
            add_rows(&mut changes.entry(*table).or_default().deleted, rows);
        }
        // Last, when all deletions are known: a row that is deleted must not come back as a copy with NULLs.
        for (table, rows, columns) in nulled {
            let change = changes.entry(table).or_default();
            change
                .add_nulled(select_filled(ctx, table, &subtract_rows(rows, &change.deleted), columns).await?, columns);
        }
        for (table, change) in &changes {
            Box::pin(pass.change_table(scope, *table, change)).await?;
        }
        for campaign in &scope.objects {
            let keys = Box::pin(findings.list_enrolled(ctx, campaign)).await?;
            if !keys.is_empty() {
                pass.ops.extend(erase_messages(&ctx.snapshot, campaign.id, &keys)?);
            }
        }
        for found in search_records(&ctx.snapshot, &findings.mentions)? {
            pass.report(found.name, found.action, found.values.len() as u64);
        }
        let (responses, replacements) = Box::pin(find_responses(ctx, &findings.mentions)).await?;
        pass.report(RESPONSES, "set null", responses.rows());
        pass.delete_rows(RESPONSES_TABLE, responses).await?;
        pass.ops.extend(replacements);
        Ok(Pass { traces: findings.traces, mentions: Some(findings.mentions), ..pass })
    }

    /// Adds the stored results that may have rows of the scope. It needs no key.
    pub(crate) async fn remove_results(&mut self, scope: &Scope) -> Result<()> {
        let runs = list_affected_runs(&self.ctx, scope).await?;
        self.remove_files(&runs).await?;
        self.report(TASK_RESULTS, "delete", erase_results(&self.ctx.snapshot)?.0);
        self.removes_task_results = true;
        Ok(())
    }

    /// Adds the files of these runs of reports.
    pub(crate) async fn remove_files(&mut self, runs: &[String]) -> Result<()> {
        for (table, rows) in find_files(&self.ctx, runs).await? {
            self.delete_rows(table, rows).await?;
        }
        self.report(REPORT_RUNS, "delete", runs.len() as u64);
        Ok(())
    }

    fn report(&mut self, name: &str, action: &'static str, rows: u64) {
        self.effects.extend((rows > 0).then(|| Effect { name: name.to_owned(), action, rows, versions: 0 }));
    }

    /// Erases current rows of an internal table.
    async fn delete_rows(&mut self, table: TableId, rows: Deletes) -> Result<()> {
        if !rows.is_empty() {
            let (ctx, engine) = (&self.ctx, &self.ctx.database.engine);
            self.ops
                .extend(engine.plan_erasure(&ctx.snapshot, find_table(ctx, table)?, &rows).await?.map(|(_, op)| op));
            self.ops.push(Op::Delete { table, rows });
        }
        Ok(())
    }

    async fn change_table(&mut self, scope: &Scope, id: TableId, change: &Change) -> Result<()> {
        let ctx = self.ctx.clone();
        let (table, catalog) = (find_table(&ctx, id)?, &ctx.snapshot.catalog);
        let (deleted_earlier, mut nulled) = (table.list_deleted(), Deletes::default());
        change.nulled.iter().for_each(|(rows, _)| add_rows(&mut nulled, rows));
        assert_eq!(
            nulled.rows(),
            change.nulled.iter().map(|(rows, _)| rows.rows()).sum::<u64>(),
            "no row is rewritten twice"
        );
        assert_eq!(subtract_rows(&nulled, &change.deleted).rows(), nulled.rows(), "no deleted row is rewritten");
        // These two only choose the lines of the result, which names a table even if it has no such row.
        let deletes = !scope.nulled.contains_key(&id) && (scope.tables.contains(&id) || !change.deleted.is_empty());
        let clears = !deletes || scope.links.iter().any(|link| link.table == id && link.cleared.is_some());
        for (action, rows, is_listed) in [("delete", &change.deleted, deletes), ("set null", &nulled, clears)] {
            let current = subtract_rows(rows, &deleted_earlier);
            // The count omits what an earlier pass has erased, so a repeated pass reports only what is new.
            let (count, erasure) = ctx.database.engine.plan_erasure(&ctx.snapshot, table, rows).await?.unzip();
            if is_listed && (!scope.labels.contains_key(&id) || erasure.is_some()) {
                let name = scope.name_table(catalog, &table.def);
                let versions = count.unwrap_or_default().saturating_sub(current.rows());
                self.effects.push(Effect { name, action, rows: current.rows(), versions });
            }
            self.ops.extend(erasure);
        }
        let mut all = nulled;
        add_rows(&mut all, &change.deleted);
        // Deleting a version that is already deleted would be a conflict.
        let rows = subtract_rows(&all, &deleted_earlier);
        // An open transaction must not add a reference to an erased row.
        let mut keys = catalog.referring(id).map(|(_, key)| key).chain(&table.def.foreign_keys);
        if !rows.is_empty() && keys.any(|key| key.references == id && key.is_enforced()) {
            self.ops.push(Op::GuardKeys(id, KeyGuard::Removed));
        }
        let delete = Vec::from_iter((!rows.is_empty()).then_some(Op::Delete { table: id, rows }));
        let rewritten = change.nulled.iter().map(|(rows, columns)| (subtract_rows(rows, &deleted_earlier), columns));
        let rewritten = Vec::from_iter(rewritten.filter(|(rows, _)| !rows.is_empty()));
        if rewritten.is_empty() {
            self.ops.extend(delete);
            return Ok(());
        }
        let changed = Columns::from_iter(rewritten.iter().flat_map(|(_, columns)| columns.iter().copied()));
        let mut writer = TableWriter::for_replacements(&ctx, &table.def, changed.into_iter().collect())?;
        for (rows, columns) in &rewritten {
            copy_without(&ctx, id, rows, columns, &mut writer).await?;
        }
        let written = writer.finish_after(delete).await?.arrived;
        self.written_parts.push(OrphanPartsGuard::new(&ctx.database.engine, &written.ops));
        self.ops.extend(written.ops);
        self.memory.extend(written.reservation);
        Ok(())
    }

    /// The changes to records, for the newest state.
    fn change_records(&self, now: &TenantSnapshot) -> Result<Vec<Op>> {
        let found = self.mentions.as_ref().map(|mentions| search_records(now, mentions)).transpose()?;
        let mut ops = Vec::from_iter(found.into_iter().flatten().flat_map(|found| found.ops));
        if self.removes_task_results {
            ops.extend(erase_results(now)?.1);
        }
        // A command can write a record only once. The next pass finds what is left.
        let read_key = |op: &Op| if let Op::PutRecord(change) = op { Some(change.key.clone()) } else { None };
        let mut written = BTreeSet::from_iter(self.ops.iter().filter_map(read_key));
        ops.retain(|op| read_key(op).is_none_or(|key| written.insert(key)));
        Ok(ops)
    }

    /// Proposes the operations as one command. Returns false if others have changed its rows or records.
    pub(crate) async fn commit(mut self, tenure: &Tenure) -> Result<bool> {
        let ctx = self.ctx.clone();
        let (engine, mut before) = (&ctx.database.engine, ctx.snapshot.clone());
        let broken = invalidate_broken_keys(&ctx, &self.ops).await?;
        // From here on the command may be in the log, even if this future is dropped.
        self.written_parts.drain(..).for_each(OrphanPartsGuard::claim);
        for _ in 0..MOVES_MAX {
            let now = engine.snapshot(before.tenant)?;
            let records = self.change_records(&now)?;
            let (has_records, redefines) =
                (!records.is_empty(), records.iter().any(|op| matches!(op, Op::PutObject(_))));
            if self.ops.is_empty() && !has_records {
                return Ok(true);
            }
            let ops = [self.ops.clone(), broken.clone(), records].concat();
            let mut command = Command::new(Some(before.tenant), engine.clock().now_us(), ctx.snapshot.index, ops);
            command.catalog_version = match broken.is_empty() {
                true => redefines.then_some(now.catalog.version),
                false => Some(ctx.snapshot.catalog.version),
            };
            match engine.propose(command.within(Some(tenure))).await {
                Ok(Outcome::Applied(_)) => return Ok(true),
                Ok(Outcome::Stale) if has_records => continue,
                Ok(Outcome::Conflict | Outcome::Stale) => break,
                Ok(Outcome::Moved) => {}
                Err(error) => {
                    // Dropping a guard deletes the new parts. After any error but a refusal the command may still
                    // apply, and then needs them.
                    drop(error.is_refusal().then(|| OrphanPartsGuard::new(engine, &self.ops)));
                    return Err(error);
                }
            }
            let now = engine.snapshot(before.tenant)?;
            // Only deletes name rows by their place. The records of erased rows use `_row` numbers, which a flush or
            // compaction preserves.
            for op in &mut self.ops {
                if let Op::Delete { table, rows } = op
                    && let Some(moved) = engine.find_again(&before, &now, *table, rows).await?
                {
                    *rows = moved;
                }
            }
            before = now;
        }
        drop(OrphanPartsGuard::new(engine, &self.ops));
        Ok(false)
    }
}

pub(crate) fn report_contention() -> Error {
    Error::new(SqlState::SERIALIZATION_FAILURE, "could not erase the rows due to concurrent updates")
        .hint("The statement might succeed if retried.")
}

/// Those of the versions that have a value in one of the columns. The others can stay in the history.
async fn select_filled(ctx: &QueryContext, table: TableId, rows: &Deletes, columns: &Columns) -> Result<Deletes> {
    if rows.is_empty() || columns.is_empty() {
        return Ok(Deletes::default());
    }
    // Unlike IS NOT NULL, it does not look into a composite value.
    let values = name_columns(&find_table(ctx, table)?.def, columns).join(", ");
    Versions::new(ctx, table, Some(rows))?.find_rows(&format!("WHERE num_nonnulls({values}) > 0")).await
}

async fn copy_without(
    ctx: &QueryContext,
    table: TableId,
    rows: &Deletes,
    nulled: &Columns,
    writer: &mut TableWriter,
) -> Result<()> {
    let def = &find_table(ctx, table)?.def;
    let items = name_columns(def, def.columns.iter().map(|column| &column.id)).join(", ");
    let (columns, mut rows) = Versions::new(ctx, table, Some(rows))?.select(&items, "").await?;
    while let Some(batch) = rows.try_next().await? {
        let (schema, mut arrays, _) = typed(batch, &columns)?.into_parts();
        for (array, _) in arrays.iter_mut().zip(&def.columns).filter(|(_, column)| nulled.contains(&column.id)) {
            *array = new_null_array(array.data_type(), array.len());
        }
        // The error's detail would show the row.
        let written = writer.write(RecordBatch::try_new(schema, arrays)?).await;
        written.map_err(|error| Error::new(error.code(), error.message().to_owned()))?;
    }
    Ok(())
}
