//! One pass of an erasure: the operations that remove what one snapshot has of some keys, and their commit.
//!
//! [`Pass::plan`] finds every stored version of the affected rows, current or not, and builds for each table:
//!
//! - a record that lists the versions as erased, which hides them from past states and tells the purge what to rewrite;
//! - a delete of those that are current;
//! - for a current row that only loses some columns, a new row with NULL in them. No version is changed in place.
//!
//! [`Pass::commit`] proposes these as one command, with the removal of queued messages. If another writer has changed
//! one of the rows or records, none of it applies and the caller plans again. A row that was inserted after the
//! snapshot causes no conflict; that is why a sweep follows.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use arrow::array::{RecordBatch, new_null_array};
use datafusion::execution::memory_pool::MemoryReservation;
use futures::TryStreamExt;
use sightline_campaigns::erasure::erase_messages;
use sightline_campaigns::tables::ENROLMENTS;
use sightline_context::query::QueryContext;
use sightline_session::exec::write::{OrphanPartsGuard, TableWriter};
use sightline_session::statement::table::typed;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::table::Deletes;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use crate::key::{Key, format_values};
use crate::mentions::{Mentions, list_text_tables};
use crate::query::{Versions, find_table};
use crate::rows::{add_rows, subtract_rows};
use crate::scope::{Columns, Scope, name_columns, qualify};
use crate::search::Search;

/// How often a pass starts again after others have changed its rows.
pub(crate) const TRIES_MAX: usize = 20;
/// How often a commit looks again for rows that maintenance has moved.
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
    written_parts: Vec<OrphanPartsGuard>,
    memory: Vec<MemoryReservation>,
}

impl Pass {
    pub(crate) async fn plan(ctx: &Arc<QueryContext>, scope: &Scope, keys: &[Key]) -> Result<Pass> {
        let mut pass = Pass {
            ctx: ctx.clone(),
            effects: Vec::new(),
            ops: Vec::new(),
            written_parts: Vec::new(),
            memory: Vec::new(),
        };
        let (mut search, mut changes) = (Search::run(ctx, scope, keys).await?, BTreeMap::<TableId, Change>::new());
        let mut nulled = Vec::new();
        for (table, rows) in &search.found {
            let change = changes.entry(*table).or_default();
            match scope.nulled.get(table) {
                Some(columns) => nulled.push((*table, rows.clone(), columns)),
                None => change.deleted = rows.clone(),
            }
        }
        for link in &scope.links {
            if let Some(columns) = &link.cleared {
                nulled.push((link.table, Box::pin(search.follow_link(link)).await?, columns));
            }
        }
        let mentions = Mentions::new(ctx, scope, keys, &search.found[&scope.root.id]).await?;
        for table in list_text_tables(&ctx.snapshot.catalog) {
            let rows = mentions.find_rows(ctx, &table).await?;
            if !rows.is_empty() {
                add_rows(&mut changes.entry(table.id).or_default().deleted, &rows);
            }
        }
        // Last, when all deletions are known: a row that is deleted must not come back as a copy with NULLs.
        for (table, rows, columns) in nulled {
            let change = changes.entry(table).or_default();
            change
                .add_nulled(select_filled(ctx, table, &subtract_rows(&rows, &change.deleted), columns).await?, columns);
        }
        for (table, change) in &changes {
            Box::pin(pass.change_table(scope, *table, change)).await?;
        }
        Box::pin(pass.remove_messages(scope, &search.found)).await?;
        let queued = mentions.clean_outbox(&ctx.snapshot)?;
        if !queued.is_empty() {
            let (name, rows) = ("sys.notifications (queued)".to_owned(), queued.len() as u64);
            pass.effects.push(Effect { name, action: "delete", rows, versions: 0 });
            pass.ops.extend(queued);
        }
        Ok(pass)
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
        let label = scope.labels.get(&id);
        for (action, rows, is_listed) in [("delete", &change.deleted, deletes), ("set null", &nulled, clears)] {
            let current = subtract_rows(rows, &deleted_earlier);
            // The count omits what an earlier pass has erased, so a repeated pass reports only what is new.
            let (count, erasure) = ctx.database.engine.plan_erasure(&ctx.snapshot, table, rows).await?.unzip();
            if is_listed && (label.is_none() || erasure.is_some()) {
                let name = label.cloned().unwrap_or_else(|| qualify(catalog, table.def.schema, &table.def.name));
                let versions = count.unwrap_or_default().saturating_sub(current.rows());
                self.effects.push(Effect { name, action, rows: current.rows(), versions });
            }
            self.ops.extend(erasure);
        }
        let mut all = nulled;
        add_rows(&mut all, &change.deleted);
        // Deleting a version that is already deleted would be a conflict.
        let rows = subtract_rows(&all, &deleted_earlier);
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

    async fn remove_messages(&mut self, scope: &Scope, found: &BTreeMap<TableId, Deletes>) -> Result<()> {
        for campaign in &scope.objects {
            let Some(table) = ENROLMENTS.find(&self.ctx.snapshot.catalog, campaign) else { continue };
            let Some(rows) = found.get(&table.id).filter(|rows| !rows.is_empty()) else { continue };
            let versions = Versions::new(&self.ctx, table.id, Some(rows))?;
            let ((columns, mut rows), mut keys) = (versions.select("DISTINCT t.entity_key", "").await?, HashSet::new());
            while let Some(batch) = rows.try_next().await? {
                keys.extend(format_values(batch.column(0), &columns[0].ty)?.into_iter().flatten());
            }
            self.ops.extend(erase_messages(&self.ctx.snapshot, campaign.id, &keys)?);
        }
        Ok(())
    }

    /// Proposes the operations as one command. Returns false if others have changed its rows or records.
    pub(crate) async fn commit(self, tenure: &Tenure) -> Result<bool> {
        let Pass { ctx, mut ops, written_parts, memory: _memory, .. } = self;
        let (engine, mut before) = (&ctx.database.engine, ctx.snapshot.clone());
        // From here on the command may be in the log, even if this future is dropped.
        written_parts.into_iter().for_each(OrphanPartsGuard::claim);
        for _ in 0..MOVES_MAX {
            let command = Command::new(Some(before.tenant), engine.clock().now_us(), ctx.snapshot.index, ops.clone());
            match engine.propose(command.within(Some(tenure))).await {
                Ok(Outcome::Applied(_)) => return Ok(true),
                Ok(Outcome::Conflict | Outcome::Stale) => break,
                Ok(Outcome::Moved) => {}
                Err(error) => {
                    // Dropping a guard deletes the new parts. After any error but a refusal the command may still
                    // apply, and then needs them.
                    drop(error.is_refusal().then(|| OrphanPartsGuard::new(engine, &ops)));
                    return Err(error);
                }
            }
            let now = engine.snapshot(before.tenant)?;
            // Only deletes name rows by their place. The records of erased rows use `_row` numbers, which a flush or
            // compaction preserves.
            for op in &mut ops {
                if let Op::Delete { table, rows } = op
                    && let Some(moved) = engine.find_again(&before, &now, *table, rows).await?
                {
                    *rows = moved;
                }
            }
            before = now;
        }
        drop(OrphanPartsGuard::new(engine, &ops));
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
