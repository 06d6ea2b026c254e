//! Finds an entity in what has no foreign key and no columns: dead letters, notifications and the histories of jobs.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{Array, AsArray, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter};
use arrow::datatypes::DataType;
use futures::TryStreamExt;
use regex::bytes::Regex;
use serde_json::Value as Json;
use sightline_alerts::alert::erasure::anonymize_instances;
use sightline_context::catalog::history::{ALERTS, LOADS, NOTIFICATIONS};
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::catalog::{ObjectKind, TableDef, TableKind, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::records::RecordKind;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

use crate::key::{Key, KeyType, format_values};
use crate::patterns::{Boundary, Terms, compile_patterns};
use crate::query::{Versions, name_places};
use crate::rules::Action;
use crate::scope::{Scope, convert_ids, name_columns};

/// A shorter value would also be found where it means something else.
const IDENTIFIER_BYTES_MIN: usize = 6;
/// The columns by which a table of dead letters is recognised.
const LETTER_COLUMNS: [&str; 5] = ["digest", "line", "protocol", "reason", "received_at"];
/// The fields of a queued notification that can hold users' data, apart from its instances.
const NOTIFICATION_FIELDS: [&str; 5] = ["annotations", "figure", "group", "message", "subject"];

pub(crate) struct Mentions {
    /// For dead letters and the instances of alerts.
    in_fields: Option<Regex>,
    /// For messages and histories.
    in_prose: Option<Regex>,
    /// The key's own name may be as common as `id`, so it counts only in the dead letters of the entity's table.
    in_own_letters: Option<Regex>,
    own_sources: BTreeSet<String>,
}

impl Mentions {
    /// `rows` are the versions of the keys' rows in the entity's table.
    pub(crate) async fn new(ctx: &QueryContext, scope: &Scope, keys: &[Key], rows: &Deletes) -> Result<Mentions> {
        let mut identifiers = BTreeSet::new();
        let contacts = name_columns(&scope.root, &Vec::from_iter(scope.rules.contacts.iter().copied().map(ColumnId)));
        if !contacts.is_empty() && !rows.is_empty() {
            let versions = Versions::new(ctx, scope.root.id, Some(rows))?;
            let (columns, mut rows) = versions.select(&format!("DISTINCT {}", contacts.join(", ")), "").await?;
            while let Some(batch) = rows.try_next().await? {
                for (values, column) in batch.columns().iter().zip(columns.iter()) {
                    identifiers.extend(format_values(values, &column.ty)?.into_iter().flatten());
                }
            }
        }
        let keys = BTreeSet::from_iter(keys.iter().filter(|key| key.len() == 1).map(|key| key[0].clone()));
        // A bare integer could be any number, so such a key counts only after the name of a column.
        identifiers.extend(keys.iter().filter(|_| scope.key_types != [KeyType::Integer]).cloned());
        // A contact needs a digit or an `@`, or a placeholder such as `unknown` would match the texts of others.
        identifiers.retain(|text| {
            text.len() >= IDENTIFIER_BYTES_MIN
                && (keys.contains(text) || text.contains(|c: char| c == '@' || c.is_ascii_digit()))
        });
        let own_name = BTreeSet::from_iter(scope.root.column_by_id(scope.key[0]).map(|column| column.name.clone()));
        let mut names = &list_reference_names(&ctx.snapshot.catalog, scope) | &own_name;
        names.remove("id");
        // Text keys that differ in case are different people.
        let ignores_case = |text: &str| scope.key_types != [KeyType::Text] || !keys.contains(text);
        let (identifiers, values) = (Terms::new(&identifiers, ignores_case), Terms::new(&keys, ignores_case));
        let compile = |boundary| compile_patterns([identifiers.write_alone(boundary), values.write_pair(&names)]);
        let own_writers = scope.writers.iter().filter(|(_, table)| *table == scope.root.id);
        Ok(Mentions {
            in_fields: compile(Boundary::Word)?,
            in_prose: compile(Boundary::Ascii)?,
            in_own_letters: compile_patterns([values.write_pair(&own_name)])?,
            own_sources: own_writers.map(|(def, _)| def.name.clone()).collect(),
        })
    }

    /// The stored versions of a table's rows that have a mention in any text.
    pub(crate) async fn find_rows(&self, ctx: &QueryContext, table: &TableDef) -> Result<Deletes> {
        let pattern = if table.kind == TableKind::Ordinary { &self.in_fields } else { &self.in_prose };
        if pattern.is_none() && self.in_own_letters.is_none() {
            return Ok(Deletes::default());
        }
        let is_text = |ty: &SqlType| matches!(ty, SqlType::Text | SqlType::Json | SqlType::Jsonb | SqlType::Bytea);
        let texts = Vec::from_iter(table.columns.iter().filter(|column| is_text(&column.ty)).map(|column| column.id));
        let source = if table.column("source").is_some() { "t.source::text" } else { "''::text" };
        let items =
            [vec![name_places(), format!("{source} AS sender")], name_columns(table, &texts)].concat().join(", ");
        let versions = Versions::new(ctx, table.id, None)?;
        let (mut rows, mut places) = (versions.select(&items, "").await?.1, versions.open_places());
        while let Some(batch) = rows.try_next().await? {
            let found = run_blocking(true, || self.match_rows(&batch, pattern.as_ref()))?;
            places
                .take(&filter(batch.column(0), &found)?, &filter(batch.column(1), &found)?)
                .map_err(from_datafusion)?;
        }
        places.finish().map_err(from_datafusion)
    }

    /// The batch has the places, the sender and the texts.
    fn match_rows(&self, batch: &RecordBatch, pattern: Option<&Regex>) -> Result<BooleanArray> {
        let (senders, mut found) = (format_values(batch.column(2), &SqlType::Text)?, vec![false; batch.num_rows()]);
        for column in &batch.columns()[3..] {
            let texts = cast(column, &DataType::BinaryView)?;
            for row in (0..texts.len()).filter(|row| texts.is_valid(*row)) {
                let is_own = senders[row].as_ref().is_some_and(|sender| self.own_sources.contains(sender));
                let mut patterns = pattern.into_iter().chain(self.in_own_letters.iter().filter(|_| is_own));
                found[row] |= patterns.any(|pattern| pattern.is_match(texts.as_binary_view().value(row)));
            }
        }
        Ok(found.into())
    }

    /// One operation for each alert whose instances have a mention.
    pub(crate) fn clean_alerts(&self, snapshot: &TenantSnapshot) -> Result<Vec<Op>> {
        let Some(pattern) = &self.in_fields else { return Ok(Vec::new()) };
        let alerts = snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Alert);
        let clean = |id| anonymize_instances(snapshot, id, |fields| pattern.is_match(&encode_value(fields)));
        alerts.filter_map(|def| clean(def.id).transpose()).collect()
    }

    /// One operation for each queued notification with a mention. One that also reports other instances of its alert
    /// keeps those.
    pub(crate) fn clean_outbox(&self, snapshot: &TenantSnapshot) -> Result<Vec<Op>> {
        let (Some(in_fields), Some(in_prose)) = (&self.in_fields, &self.in_prose) else { return Ok(Vec::new()) };
        let (records, has_mention) = (&snapshot.records, |value: &Json| in_fields.is_match(&encode_value(value)));
        // A campaign's messages carry their entity's key, and are removed by that instead.
        let is_channel = |id: &_| snapshot.catalog.object(*id).is_none_or(|def| def.kind != ObjectKind::Campaign);
        let channels = records.objects(RecordKind::Notification).filter(is_channel);
        let mut ops = Vec::new();
        for (key, record) in channels.flat_map(|id| records.of(RecordKind::Notification, id)) {
            let mut notification: Json = decode_value(&record.value)?;
            let mut is_removed =
                NOTIFICATION_FIELDS.iter().any(|field| in_prose.is_match(&encode_value(&notification[field])));
            let mut is_changed = is_removed;
            if let Some(Json::Array(instances)) = notification.get_mut("instances")
                && instances.iter().any(has_mention)
            {
                instances.retain(|instance| !has_mention(instance));
                (is_changed, is_removed) = (true, is_removed || instances.is_empty());
            }
            let value = (!is_removed).then(|| encode_value(&notification));
            ops.extend(is_changed.then(|| Op::PutRecord(records.change(key.clone(), value))));
        }
        Ok(ops)
    }
}

/// The tables of dead letters, and the histories that can quote rows.
pub(crate) fn list_text_tables(catalog: &TenantCatalog) -> Vec<Arc<TableDef>> {
    let has_letters = |table: &&Arc<TableDef>| {
        table.kind == TableKind::Ordinary && LETTER_COLUMNS.iter().all(|c| table.column(c).is_some())
    };
    let histories = [ALERTS, NOTIFICATIONS, LOADS].into_iter().filter_map(|history| catalog.hidden_table(history.name));
    catalog.tables.values().filter(has_letters).chain(histories).cloned().collect()
}

/// The names of the columns that refer to the entity's key, and whose rows are erased with it.
fn list_reference_names(catalog: &TenantCatalog, scope: &Scope) -> BTreeSet<String> {
    let references = scope.rules.references.iter().filter(|reference| {
        (reference.parent, convert_ids(&reference.parent_columns), &reference.action)
            == (scope.root.id.0, scope.key.clone(), &Action::Follow)
    });
    let columns =
        references.filter_map(|r| catalog.table(TableId(r.table))?.column_by_id(ColumnId(*r.columns.first()?)));
    columns.map(|column| column.name.clone()).collect()
}
