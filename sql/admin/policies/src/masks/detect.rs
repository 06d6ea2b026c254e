//! `sys.detect_pii(table)`: proposes kinds of personal data from the names of columns and a sample of their values.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::AsArray;
use arrow::compute::cast;
use arrow::datatypes::DataType;
use futures::TryStreamExt;
use parking_lot::Mutex;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{names, relation_shown};
use sightline_context::masking::list_hidden;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::registry::FunctionDescriptions;
use sightline_plan::{plan_query, run};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_system::functions::{Arg, Set, returns};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::columns::qualify_name;
use super::pii::PiiKind;
use super::policy::is_text;

const SAMPLE_ROWS: usize = 1000;
/// No value of a kind is longer, so no more of a value is read.
const VALUE_CHARS_MAX: usize = 320;

pub(super) const FUNCTIONS: &[Set] = &[Set {
    name: "detect_pii",
    args: &[Arg::Named],
    columns: &[
        ("column_name", returns::name),
        ("pii", returns::text),
        ("evidence", returns::text),
        ("matched", returns::int8),
        ("sampled", returns::int8),
        ("statement", returns::text),
    ],
    rows: detect_pii,
}];

pub(super) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "detect_pii(table)",
    "A row for each column that seems to hold [personal data](masking.md), judging by its name and up to 1,000 rows: \
     `column_name`, `pii`, `evidence`, `matched`, `sampled`, and a `statement` that protects it.",
)]);

/// The results of a statement, by table. The planner calls the function once for each column, and all must see one sample.
type Results = Mutex<HashMap<u32, Vec<Vec<Value>>>>;

/// What the sample says of one column.
#[derive(Clone, Default)]
struct Tally {
    /// The values that are neither NULL nor blank.
    sampled: i64,
    /// By the order of [`PiiKind::ALL`].
    matched: [i64; PiiKind::ALL.len()],
}

fn detect_pii(ctx: &QueryContext, args: &[Value]) -> Result<Vec<Vec<Value>>> {
    let oid = args[0].text().map_or(Ok(args[0].oid().unwrap_or_default()), |name| names::regclass_in(ctx, name))?;
    let results = ctx.by_oid.extension::<Results>();
    if let Some(rows) = results.lock().get(&oid) {
        return Ok(rows.clone());
    }
    let table = ctx.snapshot.catalog.table(TableId(oid)).ok_or_else(|| {
        Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", relation_shown(ctx, oid)))
    })?;
    authorize(&ctx.identity, Action::Read(&Relation::Table(table.clone())))?;
    let hidden = list_hidden(ctx, table);
    let may_hold_pii = |ty: &SqlType| is_text(ty) || matches!(ty.base(), SqlType::BigInt | SqlType::Numeric(_));
    let read = Vec::from_iter(table.columns.iter().filter(|c| may_hold_pii(&c.ty) && !hidden.contains(&c.id)));
    let tallies = ctx.wait_for(sample_columns(ctx, table, &read))?;
    let mut rows = Vec::new();
    for column in &table.columns {
        let tally = read.iter().position(|c| c.id == column.id).map(|at| tallies[at].clone()).unwrap_or_default();
        rows.extend(propose_kind(ctx, table, column, &tally));
    }
    Ok(results.lock().entry(oid).or_insert(rows).clone())
}

async fn sample_columns(ctx: &QueryContext, table: &TableDef, columns: &[&ColumnDef]) -> Result<Vec<Tally>> {
    let mut tallies = vec![Tally::default(); columns.len()];
    if columns.is_empty() {
        return Ok(tallies);
    }
    let list = Vec::from_iter(columns.iter().map(|c| format!("left({}::text, {VALUE_CHARS_MAX})", ident(&c.name))));
    let sql = format!("SELECT {} FROM {} LIMIT {SAMPLE_ROWS}", list.join(", "), qualify_name(ctx, table, &table.name));
    let ctx = Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None));
    let mut batches = run(&ctx, plan_query(&ctx, &parser::query(&sql)?, &[])?, Vec::new()).await?;
    while let Some(batch) = batches.try_next().await? {
        for (tally, column) in tallies.iter_mut().zip(batch.columns()) {
            let texts = cast(column, &DataType::Utf8View)?;
            for text in texts.as_string_view().iter().flatten().map(str::trim).filter(|text| !text.is_empty()) {
                tally.sampled += 1;
                let counts = tally.matched.iter_mut().zip(PiiKind::ALL);
                counts.for_each(|(count, kind)| *count += i64::from(kind.matches_value(text)));
            }
        }
    }
    Ok(tallies)
}

/// Values count if more than half of them fit, and they count more than the name.
fn propose_kind(ctx: &QueryContext, table: &TableDef, column: &ColumnDef, tally: &Tally) -> Option<Vec<Value>> {
    let kinds = || PiiKind::ALL.into_iter().zip(tally.matched);
    let by_values = kinds().find(|(_, matched)| matched * 2 > tally.sampled);
    let by_name = || kinds().find(|(kind, _)| column.ty != SqlType::Boolean && kind.matches_name(&column.name));
    let (kind, matched) = by_values.or_else(by_name)?;
    let evidence = match (by_values.is_some(), kind.matches_name(&column.name)) {
        (true, true) => "name and values",
        (true, false) => "values",
        (false, _) => "name",
    };
    let (table, name, kind) = (relation_shown(ctx, table.id.0), quote_ident(&column.name), kind.name());
    let statement = format!("ALTER TABLE {table} ALTER COLUMN {name} SET (pii = '{kind}', class = 'confidential')");
    Some(vec![
        (&column.name).into(),
        kind.into(),
        evidence.into(),
        matched.into(),
        tally.sampled.into(),
        statement.into(),
    ])
}
