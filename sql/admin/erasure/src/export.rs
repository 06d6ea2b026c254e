//! The statement EXPORT: all that a tenant holds about an entity, as one row of JSON for each stored row.
//!
//! It searches as ERASE does. The search holds only the positions of rows, which are then read table by table while the
//! client takes them.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::compute::cast;
use futures::{StreamExt, TryStreamExt, stream};
use sightline_campaigns::erasure::export_messages;
use sightline_context::answer::RowStream;
use sightline_context::audit::{AuditEvent, Origin};
use sightline_context::catalog::rows::{Value, array, batch};
use sightline_context::query::QueryContext;
use sightline_context::resolve::CHANGES;
use sightline_endpoints::task::erasure::erase_results;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::session::Session;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_storage::table::Deletes;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::erasure::Export;
use sightline_syntax::words::ident;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType::{self, Jsonb, Text};

use crate::derived::{list_copies, list_views};
use crate::findings::Findings;
use crate::query::{Versions, find_table, renew_context};
use crate::records::search_records;
use crate::results::{REPORT_RUNS, RESPONSES, TASK_RESULTS, find_responses, list_affected_runs};
use crate::rows::{add_rows, subtract_rows};
use crate::scope::{Columns, Scope, qualify};
use crate::statement::{check_owner, parse_key, resolve_entity};

static COLUMNS: [(&str, SqlType); 3] = [("table_name", Text), ("state", Text), ("data", Jsonb)];
const CURRENT: &str = "current";

pub(crate) fn list_columns() -> Arc<[Column]> {
    COLUMNS
        .iter()
        .map(|(name, ty)| Column { name: (*name).to_owned(), ty: ty.clone(), table: 0, number: 0, collation: None })
        .collect()
}

/// Rows of one table in one state.
struct Section {
    name: String,
    state: &'static str,
    table: TableId,
    rows: Deletes,
    /// The select list of an object's members.
    items: String,
}

pub(crate) async fn run(session: &mut Session, statement: &Export) -> Result<Answer> {
    let caller = session.context()?;
    check_owner(&caller)?;
    let ctx = renew_context(&caller)?;
    let (entity, scope) = resolve_entity(&ctx, &statement.entity, statement.command())?;
    let (keys, scope) = ([parse_key(&statement.key, &entity, &scope.key_types)?], scope.widen(&ctx.snapshot.catalog)?);
    let findings = Box::pin(Findings::collect(&ctx, &scope, &keys)).await?;
    let sections = Box::pin(list_sections(&ctx, &scope, &findings)).await?;
    let mut rest = Box::pin(export_records(&ctx, &scope, &findings)).await?;
    let count = sections.iter().map(|section| section.rows.rows()).sum::<u64>() + rest.len() as u64;
    let unsearched = Box::pin(list_unsearched(&ctx, &scope, &findings)).await?;
    rest.extend(unsearched.into_iter().map(|name| vec![name.into(), "not searched".into(), Value::Null]));

    let origin = Origin::of(&caller);
    let event = origin.describe("export", statement.command(), &statement.redact().unwrap_or_default(), None);
    origin.record(AuditEvent { object: entity, rows: Some(count.cast_signed()), ..event }, None).await?;

    let rest = build_batch(rest);
    let rows = stream::iter(sections).then(move |section| Box::pin(read_section(ctx.clone(), section))).try_flatten();
    let rows = Box::pin(rows.chain(stream::iter([rest])));
    Ok(Answer::Rows { columns: list_columns(), rows, tag: RowsTag::Fixed(statement.command().to_owned()) })
}

fn build_batch(rows: Vec<Vec<Value>>) -> Result<RecordBatch> {
    batch(COLUMNS.iter().map(|(name, ty)| (*name, ty)), rows)
}

async fn list_sections(ctx: &QueryContext, scope: &Scope, findings: &Findings) -> Result<Vec<Section>> {
    let (mut whole, mut partial) = (findings.reached.clone(), Vec::new());
    findings.mentioned.iter().for_each(|(table, rows)| add_rows(whole.entry(*table).or_default(), rows));
    for (table, rows, columns) in &findings.referring {
        match findings.reached.get(table) {
            // These rows are somebody else's, such as a customer whom this one has referred.
            Some(own) => partial.push((*table, subtract_rows(rows, own), Some(columns))),
            None => add_rows(whole.entry(*table).or_default(), rows),
        }
    }
    let mut found = Vec::from_iter(whole.into_iter().map(|(table, rows)| (table, rows, None)).chain(partial));
    found.retain(|(_, rows, _)| !rows.is_empty());
    found.sort_by_key(|(table, ..)| (*table != scope.root.id, *table));
    let (catalog, mut sections) = (&ctx.snapshot.catalog, Vec::new());
    for (id, rows, only) in found {
        let table = find_table(ctx, id)?;
        // What an erasure has removed is gone, even while a file still has it.
        let rows = subtract_rows(&rows, &ctx.database.engine.list_erased_rows(&ctx.snapshot, table).await?);
        let current = subtract_rows(&rows, &table.list_deleted());
        let (name, items) = (scope.name_table(catalog, &table.def), write_items(catalog, scope, &table.def, only));
        for (state, rows) in [(CURRENT, current.clone()), ("past", subtract_rows(&rows, &current))] {
            sections.push(Section { name: name.clone(), state, table: id, rows, items: items.clone() });
        }
    }
    sections.retain(|section| !section.rows.is_empty());
    Ok(sections)
}

fn write_items(catalog: &TenantCatalog, scope: &Scope, table: &TableDef, only: Option<&Columns>) -> String {
    // The changes of a segment number the columns that its members name.
    let segment = scope.objects.iter().find(|def| def.hidden_name(CHANGES) == table.name);
    let members = segment.and_then(|def| catalog.table(def.table())).map_or(&[][..], |members| &members.columns);
    let names =
        BTreeMap::from_iter(members.iter().enumerate().map(|(place, column)| (format!("c{place}"), &column.name)));
    let columns = table.columns.iter().filter(|column| only.is_none_or(|only| only.contains(&column.id)));
    let write = |name: &String| format!("t.{} AS {}", ident(name), ident(names.get(name).unwrap_or(&name)));
    Vec::from_iter(columns.map(|column| write(&column.name))).join(", ")
}

async fn read_section(ctx: Arc<QueryContext>, section: Section) -> Result<RowStream> {
    let (schema, Section { name, state, table, rows, items }) = (build_batch(Vec::new())?.schema(), section);
    let rows = Versions::new(&ctx, table, Some(&rows))?.select_objects(&items).await?;
    let label = move |objects: Result<RecordBatch>| {
        let objects = cast(objects?.column(0), schema.field(2).data_type())?;
        let repeat = |value: Value| -> Result<ArrayRef> { array(&Text, &vec![value; objects.len()]) };
        Ok(RecordBatch::try_new(schema.clone(), vec![repeat((&name).into())?, repeat(state.into())?, objects.clone()])?)
    };
    Ok(Box::pin(rows.map(label)))
}

async fn export_records(ctx: &QueryContext, scope: &Scope, findings: &Findings) -> Result<Vec<Vec<Value>>> {
    let mut all = Vec::new();
    for campaign in &scope.objects {
        let keys = findings.list_enrolled(ctx, campaign).await?;
        if !keys.is_empty() {
            let name = format!("{} (queued)", qualify(&ctx.snapshot.catalog, campaign.schema, &campaign.name));
            all.push((name, export_messages(&ctx.snapshot, campaign.id, &keys)?));
        }
    }
    let records = search_records(&ctx.snapshot, &findings.mentions)?;
    all.extend(records.into_iter().map(|found| (found.name.to_owned(), found.values)));
    let rows = all.iter().flat_map(|(name, values)| values.iter().map(move |value| (name, value)));
    Ok(rows.map(|(name, value)| vec![name.into(), CURRENT.into(), Value::json(value)]).collect())
}

/// What may have more: the copies that ERASE lists, and what it refreshes or removes without looking at rows.
async fn list_unsearched(ctx: &Arc<QueryContext>, scope: &Scope, findings: &Findings) -> Result<Vec<String>> {
    let mut names = list_copies(&ctx.snapshot, scope)?;
    let views = list_views(&ctx.snapshot, scope);
    names.extend(views.iter().map(|view| qualify(&ctx.snapshot.catalog, view.schema, &view.name)));
    let results = [
        (REPORT_RUNS, !list_affected_runs(ctx, scope).await?.is_empty()),
        (TASK_RESULTS, erase_results(&ctx.snapshot)?.0 > 0),
        (RESPONSES, !find_responses(ctx, &findings.mentions).await?.0.is_empty()),
    ];
    names.extend(results.into_iter().filter(|(_, exists)| *exists).map(|(name, _)| name.to_owned()));
    Ok(names.into_iter().collect())
}
