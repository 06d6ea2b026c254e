//! Finds the stored errors that quote an entity's rows.
//!
//! An error seldom names the person: `invalid input syntax for type integer: "Main St"`. There are few errors and there may
//! be many rows, so this collects what the errors quote, and then looks for that in the rows.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use futures::TryStreamExt;
use sightline_context::catalog::history::{ALERTS, History, LOADS, NOTIFICATIONS};
use sightline_context::query::QueryContext;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use crate::key::{Key, format_values};
use crate::mentions::Mentions;
use crate::query::{Versions, find_table, find_texts};
use crate::records::find_errors;
use crate::rows::add_rows;
use crate::scope::{Columns, name_columns};

/// Where histories keep errors. That of an alert's query is also a value of the instance that reports it.
const ERROR_PLACES: [(History, &str); 4] = [
    (LOADS, "t.error"),
    (NOTIFICATIONS, "t.error"),
    (NOTIFICATIONS, "(jsonb_path_query_first(t.instances, '$[*].values.error') #>> '{}')"),
    (ALERTS, "(t.\"values\" ->> 'error')"),
];

/// The values in a message: those in double quotes, and those of `Key (a, b)=(1, 2)` and `row contains (1, 2)`.
pub(crate) fn list_quotations(message: &str) -> Vec<&str> {
    let mut values = Vec::from_iter(message.split('"').skip(1).step_by(2));
    // A value may have quotes of its own.
    values.extend(message.split_once('"').and_then(|(_, rest)| Some(rest.rsplit_once('"')?.0)));
    let lists =
        ["=(", "contains ("].into_iter().filter_map(|start| Some(message.split_once(start)?.1.rsplit_once(')')?.0));
    values.extend(lists.flat_map(|list| list.split(", ").chain([list])));
    values.retain(|value| !value.is_empty());
    values
}

/// The distinct errors of each place, with its table and expression.
async fn list_stored_errors(ctx: &QueryContext) -> Result<Vec<(TableId, &'static str, Vec<String>)>> {
    let mut errors = Vec::new();
    for (history, error) in ERROR_PLACES {
        let Some(table) = ctx.snapshot.catalog.hidden_table(history.name) else { continue };
        let rows = Versions::new(ctx, table.id, None)?.read_texts(&format!("DISTINCT {error}"), "").await?;
        errors.push((table.id, error, rows.into_iter().flatten().flatten().collect()));
    }
    Ok(errors)
}

/// Those of the values that errors quote which are one of the keys, or a value of these rows other than a number.
pub(crate) async fn find_quoted_values(
    ctx: &Arc<QueryContext>,
    keys: &[Key],
    reached: &BTreeMap<TableId, Deletes>,
    referring: &[(TableId, Deletes, Columns)],
) -> Result<HashSet<String>> {
    let mut wanted = HashSet::new();
    let mut collect = |message: &str| {
        wanted.extend(list_quotations(message).into_iter().map(str::to_owned));
        false
    };
    find_errors(&ctx.snapshot, &mut collect)?;
    for message in list_stored_errors(ctx).await?.into_iter().flat_map(|(.., messages)| messages) {
        collect(&message);
    }
    let mut found = HashSet::from_iter(keys.iter().filter_map(|key| wanted.take(&key.join(", "))));
    let whole = reached.iter().map(|(table, rows)| (*table, rows, None));
    let parts = referring.iter().map(|(table, rows, columns)| (*table, rows, Some(columns)));
    for (table, rows, only) in Vec::from_iter(whole.chain(parts)) {
        let def = &find_table(ctx, table)?.def;
        let is_common =
            |ty: &SqlType| ty.arrow().is_numeric() || matches!(ty.base(), SqlType::Boolean | SqlType::Numeric(_));
        let columns = def.columns.iter().filter(|c| !is_common(&c.ty) && only.is_none_or(|only| only.contains(&c.id)));
        let items = name_columns(def, columns.map(|column| &column.id));
        if wanted.is_empty() || rows.is_empty() || items.is_empty() || ctx.snapshot.catalog.schema(def.schema).is_none()
        {
            continue;
        }
        let (columns, mut rows) = Versions::new(ctx, table, Some(rows))?.select(&items.join(", "), "").await?;
        while let Some(batch) = rows.try_next().await? {
            for (values, column) in batch.columns().iter().zip(columns.iter()) {
                found.extend(format_values(values, &column.ty)?.iter().flatten().filter_map(|text| wanted.take(text)));
            }
        }
    }
    Ok(found)
}

/// The rows of histories whose error is personal.
pub(crate) async fn find_stored_errors(ctx: &QueryContext, mentions: &Mentions) -> Result<BTreeMap<TableId, Deletes>> {
    let mut found = BTreeMap::new();
    for (table, error, mut messages) in if mentions.is_quoted() { list_stored_errors(ctx).await? } else { Vec::new() } {
        messages.retain(|message| mentions.is_in_error(message));
        add_rows(found.entry(table).or_default(), &find_texts(ctx, table, error, &messages).await?);
    }
    Ok(found)
}
