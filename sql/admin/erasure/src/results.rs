//! Stored answers to queries: the files of mailed reports, and the responses of tasks and idempotent requests.
//!
//! A PDF or a workbook cannot be searched, so an erasure removes each file that may have the entity.

use std::collections::{BTreeSet, HashMap};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use arrow::array::{ArrayRef, AsArray, BinaryViewArray, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::DataType;
use bytes::Bytes;
use futures::TryStreamExt;
use sightline_context::catalog::history::DEFINITIONS;
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_endpoints::idempotency::{RESPONSES_TABLE, erase_response};
use sightline_lifecycle::erasure::{FILES_TABLE, PersonalData, RUNS_TABLE};
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId};
use sightline_types::sql_type::SqlType;

use crate::derived::list_reports;
use crate::key::format_values;
use crate::ledger::commit_records;
use crate::mentions::Mentions;
use crate::pass::{Pass, report_contention};
use crate::query::{Versions, find_texts, name_places, renew_context};
use crate::records::list_records;
use crate::scope::{Scope, find_personal_data, name_columns};
use crate::sweep::Sweep;

/// What results call them.
pub(crate) const REPORT_RUNS: &str = "sys.report_runs";
pub(crate) const TASK_RESULTS: &str = "sys.tasks (results)";
pub(crate) const RESPONSES: &str = "idempotent responses";

/// Starts the name of the record that asks for the files of a dropped report to be removed.
const DROPPED_PREFIX: &str = "dropped report ";
/// How often the files of a dropped report are checked for mails that still need them.
const DELIVERY_WAIT: Duration = Duration::from_secs(5);

/// A stored file.
struct Run {
    id: String,
    report: ObjectId,
    created_at: i64,
}

async fn list_runs(ctx: &Arc<QueryContext>) -> Result<Vec<Run>> {
    if !ctx.snapshot.tables.contains_key(&RUNS_TABLE) {
        return Ok(Vec::new());
    }
    let items = format!("t.run_id, t.report_id, {}", write_microseconds("t.created_at"));
    let rows = Versions::of_current(ctx, RUNS_TABLE)?.read_texts(&items, "").await?;
    let parse = |row: &Vec<Option<String>>| {
        Some(Run { id: row[0].clone()?, report: ObjectId(parse_number(row, 1)?), created_at: parse_number(row, 2)? })
    };
    Ok(rows.iter().filter_map(parse).collect())
}

/// When each object got its present definition.
async fn list_definition_times(ctx: &Arc<QueryContext>) -> Result<HashMap<ObjectId, i64>> {
    let Some(history) = ctx.snapshot.catalog.hidden_table(DEFINITIONS.name) else { return Ok(HashMap::new()) };
    let items = format!("t.object_id, {}", write_microseconds("max(t.changed_at)"));
    let rows = Versions::of_current(ctx, history.id)?.read_texts(&items, "GROUP BY 1").await?;
    Ok(rows.iter().filter_map(|row| Some((ObjectId(parse_number(row, 0)?), parse_number(row, 1)?))).collect())
}

fn write_microseconds(time: &str) -> String {
    format!("(extract(epoch FROM {time}) * 1000000)::bigint")
}

fn parse_number<T: FromStr>(row: &[Option<String>], column: usize) -> Option<T> {
    row[column].as_ref()?.parse().ok()
}

/// The ids of the files that may have rows of a scope. Nothing says what a report read before it was replaced or dropped, so those
/// files count too.
pub(crate) async fn list_affected_runs(ctx: &Arc<QueryContext>, scope: &Scope) -> Result<Vec<String>> {
    let (catalog, mut runs) = (&ctx.snapshot.catalog, list_runs(ctx).await?);
    if runs.is_empty() {
        return Ok(Vec::new());
    }
    let (changes, reports) = (list_definition_times(ctx).await?, list_reports(&ctx.snapshot, scope)?);
    runs.retain(|run| {
        reports.contains(&run.report)
            || catalog.object(run.report).is_none()
            || changes.get(&run.report).is_some_and(|changed_at| *changed_at > run.created_at)
    });
    Ok(runs.into_iter().map(|run| run.id).collect())
}

/// The rows that describe these files, and those with their bytes.
pub(crate) async fn find_files(ctx: &QueryContext, ids: &[String]) -> Result<[(TableId, Deletes); 2]> {
    let runs = find_texts(ctx, RUNS_TABLE, "t.run_id", ids).await?;
    Ok([(RUNS_TABLE, runs), (FILES_TABLE, find_texts(ctx, FILES_TABLE, "t.run_id", ids).await?)])
}

/// The responses that mention an entity, and the operations that store what replaces them.
pub(crate) async fn find_responses(ctx: &Arc<QueryContext>, mentions: &Mentions) -> Result<(Deletes, Vec<Op>)> {
    let Some(table) = ctx.snapshot.tables.get(&RESPONSES_TABLE) else { return Ok(Default::default()) };
    let (def, current, mut ops) = (&table.def, Versions::of_current(ctx, RESPONSES_TABLE)?, Vec::new());
    // The key is the first column, and the value the last.
    let items = [vec![name_places()], name_columns(def, def.columns.iter().map(|column| &column.id))].concat();
    let (mut rows, mut places) = (current.select(&items.join(", "), "").await?.1, current.open_places());
    while let Some(batch) = rows.try_next().await? {
        let values = cast(batch.column(batch.num_columns() - 1), &DataType::BinaryView)?;
        let erase = |(key, value): (Option<String>, Option<&[u8]>)| {
            let is_personal = |text: &[u8]| mentions.is_in_response(text);
            erase_response(&ctx.database, &key.unwrap_or_default(), value.unwrap_or_default(), &is_personal)
        };
        let pairs = format_values(batch.column(2), &SqlType::Text)?.into_iter().zip(values.as_binary_view());
        let replaced = run_blocking(true, || pairs.map(erase).collect::<Result<Vec<_>>>())?;
        let found = filter_record_batch(&batch, &BooleanArray::from_iter(replaced.iter().map(|v| Some(v.is_some()))))?;
        if found.num_rows() == 0 {
            continue;
        }
        places.take(found.column(0), found.column(1)).map_err(from_datafusion)?;
        let values: ArrayRef = Arc::new(BinaryViewArray::from_iter_values(replaced.into_iter().flatten()));
        let (schema, columns) =
            (def.arrow_schema(), found.columns()[2..found.num_columns() - 1].iter().chain([&values]));
        let columns = columns.zip(schema.fields()).map(|(values, field)| cast(values, field.data_type()));
        let rows = RecordBatch::try_new(schema.clone(), columns.collect::<Result<_, _>>()?)?;
        ops.push(Op::Append { table: def.id, version: def.version, rows });
    }
    Ok((places.finish().map_err(from_datafusion)?, ops))
}

/// A drop cannot search a table, so it leaves a record for the worker.
pub(crate) fn mark_dropped_reports(ctx: &Arc<QueryContext>, drops: &[Op]) -> Result<Vec<Op>> {
    let snapshot = &ctx.snapshot;
    let dropped =
        drops.iter().filter_map(|op| if let Op::DropObject(id) = op { snapshot.catalog.object(*id) } else { None });
    let reports = dropped.filter(|def| matches!(find_personal_data(def), Ok(PersonalData::Rendered)));
    let mark = |id: ObjectId| {
        let key = RecordKey { kind: RecordKind::State, object: ObjectId(0), name: format!("{DROPPED_PREFIX}{}", id.0) };
        Op::PutRecord(snapshot.records.change(key, Some(Bytes::from_static(b"{}"))))
    };
    Ok(BTreeSet::from_iter(reports.map(|def| def.id)).into_iter().map(mark).collect())
}

pub(crate) fn list_drop_marks(snapshot: &TenantSnapshot) -> Vec<RecordKey> {
    let keys = snapshot.records.of(RecordKind::State, ObjectId(0)).map(|(key, _)| key);
    keys.filter(|key| key.name.starts_with(DROPPED_PREFIX)).cloned().collect()
}

impl Sweep<'_> {
    /// Removes the files of all reports that no longer exist, except those that a queued mail will attach.
    pub(crate) async fn remove_dropped_reports(&self) -> Result<()> {
        let mut session = self.open_session().await?;
        let ctx = renew_context(&*session.context()?)?;
        let (marks, mut runs) = (list_drop_marks(&ctx.snapshot), list_runs(&ctx).await?);
        runs.retain(|run| ctx.snapshot.catalog.object(run.report).is_none());
        let is_queued = |id: &String| {
            let mut queued = list_records(&ctx.snapshot, RecordKind::Notification);
            queued.any(|(_, record)| String::from_utf8_lossy(&record.value).contains(id))
        };
        let (queued, unused): (Vec<_>, Vec<_>) = runs.into_iter().map(|run| run.id).partition(is_queued);
        let mut pass = Pass::new(&ctx);
        drop(ctx);
        Box::pin(pass.remove_files(&unused)).await?;
        if !Box::pin(pass.commit(self.tenure)).await? {
            return Err(report_contention());
        }
        drop(session);
        if !queued.is_empty() {
            tokio::time::sleep(DELIVERY_WAIT).await;
            return Ok(());
        }
        commit_records(self.database, self.tenure, self.tenant, |now| {
            Ok(marks.iter().map(|key| Op::PutRecord(now.records.change(key.clone(), None))).collect())
        })
        .await
        .map(drop)
    }
}
