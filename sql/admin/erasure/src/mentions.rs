//! Finds an entity in what has no foreign key and no columns: dead letters, notifications and the histories of jobs.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use arrow::array::{Array, AsArray, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter};
use arrow::datatypes::DataType;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use regex::bytes::Regex;
use sightline_context::catalog::history::{ALERTS, LOADS, NOTIFICATIONS};
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_endpoints::idempotency::RESPONSES_TABLE;
use sightline_storage::catalog::{ObjectKind, TableDef, TableKind, TenantCatalog};
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

use crate::errors::list_quotations;
use crate::key::{Key, KeyType, format_values, normalize_value, read_keys};
use crate::patterns::{Boundary, Terms, compile_patterns, write_named_value};
use crate::query::{Versions, find_table, name_places};
use crate::rules::Action;
use crate::scope::{Scope, convert_ids, list_types, name_columns};
use crate::search::Search;

/// A shorter value would also be found where it means something else.
const IDENTIFIER_BYTES_MIN: usize = 6;
/// The columns by which a table of dead letters is recognised.
const LETTER_COLUMNS: [&str; 5] = ["digest", "line", "protocol", "reason", "received_at"];
/// What a value takes in a set, beside its text.
const ENTRY_BYTES: usize = 64;

pub(crate) struct Mentions {
    /// For dead letters and the instances of alerts.
    in_fields: Option<Regex>,
    /// For messages and histories.
    in_prose: Option<Regex>,
    /// The key's own name may be as common as `id`, so it counts only in the dead letters of the entity's table.
    in_own_letters: Option<Regex>,
    /// The senders of those, and whether each also sends the letters of other tables.
    own_sources: Vec<(String, bool)>,
    own_table: String,
    /// The senders in whose letters the name of a reference means another table, and what counts there.
    unrelated_sources: HashSet<String>,
    in_unrelated_letters: Option<Regex>,
    /// A response may have the key as a cell of a row, without a name.
    in_cells: Option<Regex>,
    references: Vec<Reference>,
    /// The values of the entity's rows that errors quote.
    quoted: HashSet<String>,
}

/// The values by which a foreign key refers to the entity's rows. There may be too many for a regular expression.
struct Reference {
    /// Finds the column's name, and captures the value after it.
    pattern: Regex,
    ty: SqlType,
    values: HashSet<String>,
    _memory: MemoryReservation,
}

impl Reference {
    /// Those that the dead letters of a tenant can have.
    async fn list(ctx: &QueryContext, scope: &Scope, search: &mut Search<'_>) -> Result<Vec<Reference>> {
        let has_letters = list_text_tables(&ctx.snapshot.catalog).iter().any(|table| table.kind == TableKind::Ordinary);
        let mut references = Vec::new();
        for link in &scope.links {
            let [column] = link.columns[..] else { continue };
            let is_own = link.cleared.is_none() || scope.find_marked(link.table).is_some();
            let column = find_table(ctx, link.table)?.def.column_by_id(column);
            let Some(column) = column.filter(|column| has_letters && is_own && column.name != "id") else { continue };
            let owned = Box::pin(search.list_owned(link.parent, &link.parent_columns)).await?;
            let types = list_types(&find_table(ctx, link.parent)?.def, &link.parent_columns);
            let (memory, mut values) = (MemoryConsumer::new("erasure").register(&ctx.memory.pool()), HashSet::new());
            for batch in owned.batches() {
                memory
                    .try_grow(batch.get_array_memory_size() + batch.num_rows() * ENTRY_BYTES)
                    .map_err(from_datafusion)?;
                let keys = read_keys(&[(batch.column(0), &owned.def.columns[0].ty)], &types)?;
                values.extend(keys.into_iter().flatten().flatten());
            }
            let pattern = compile_patterns([(!values.is_empty()).then(|| write_named_value(&column.name))])?;
            references.extend(pattern.map(|pattern| Reference {
                pattern,
                ty: types[0].clone(),
                values,
                _memory: memory,
            }));
        }
        Ok(references)
    }

    fn is_in(&self, text: &[u8]) -> bool {
        self.pattern.captures_iter(text).filter_map(|groups| groups.get(1).or(groups.get(2))).any(|value| {
            let value = String::from_utf8_lossy(value.as_bytes());
            // Line protocol marks integers.
            let is_integer = KeyType::of(&self.ty) == Some(KeyType::Integer);
            let value = value.strip_suffix(['i', 'u']).filter(|_| is_integer).unwrap_or(&value);
            normalize_value(&self.ty, value).is_some_and(|value| self.values.contains(&value))
        })
    }
}

impl Mentions {
    pub(crate) async fn new(
        ctx: &QueryContext,
        scope: &Scope,
        keys: &[Key],
        search: &mut Search<'_>,
        quoted: HashSet<String>,
    ) -> Result<Mentions> {
        let references = Reference::list(ctx, scope, search).await?;
        let (rows, mut identifiers) = (&search.found[&scope.root.id], BTreeSet::new());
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
        let uuids = keys.iter().filter(|_| scope.key_types == [KeyType::Uuid]);
        identifiers.extend(uuids.map(|key| key.replace('-', "")));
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
            own_sources: own_writers.map(|(def, _)| (def.name.clone(), def.kind == ObjectKind::Subscription)).collect(),
            own_table: scope.root.name.clone(),
            unrelated_sources: list_unrelated_senders(&ctx.snapshot.catalog, scope),
            in_unrelated_letters: compile_patterns([identifiers.write_alone(Boundary::Word)])?,
            in_cells: compile_patterns([values
                .write_cell()
                .filter(|_| ctx.snapshot.tables.contains_key(&RESPONSES_TABLE))])?,
            references,
            quoted,
        })
    }

    pub(crate) fn is_in_fields(&self, text: &[u8]) -> bool {
        self.in_fields.as_ref().is_some_and(|pattern| pattern.is_match(text))
    }

    pub(crate) fn is_in_prose(&self, text: &[u8]) -> bool {
        self.in_prose.as_ref().is_some_and(|pattern| pattern.is_match(text))
    }

    pub(crate) fn is_in_response(&self, text: &[u8]) -> bool {
        [&self.in_prose, &self.in_own_letters, &self.in_cells]
            .into_iter()
            .flatten()
            .any(|pattern| pattern.is_match(text))
    }

    pub(crate) fn is_in_error(&self, message: &str) -> bool {
        self.is_in_prose(message.as_bytes())
            || list_quotations(message).iter().any(|value| self.quoted.contains(*value))
    }

    /// Whether any error quotes a value of the entity.
    pub(crate) fn is_quoted(&self) -> bool {
        !self.quoted.is_empty()
    }

    /// The stored versions of a table's rows that have a mention in any text.
    pub(crate) async fn find_rows(&self, ctx: &QueryContext, table: &TableDef) -> Result<Deletes> {
        let (pattern, references) = match table.kind {
            TableKind::Ordinary => (&self.in_fields, &self.references[..]),
            _ => (&self.in_prose, &[][..]),
        };
        if pattern.is_none() && self.in_own_letters.is_none() && references.is_empty() {
            return Ok(Deletes::default());
        }
        let is_text = |ty: &SqlType| matches!(ty, SqlType::Text | SqlType::Json | SqlType::Jsonb | SqlType::Bytea);
        let texts = Vec::from_iter(table.columns.iter().filter(|column| is_text(&column.ty)).map(|column| column.id));
        let select = |name: &str| match table.column(name) {
            Some(_) => format!("t.\"{name}\"::text AS \"letter's {name}\""),
            None => format!("''::text AS \"letter's {name}\""),
        };
        let items = [vec![name_places(), select("source"), select("position")], name_columns(table, &texts)]
            .concat()
            .join(", ");
        let versions = Versions::new(ctx, table.id, None)?;
        let (mut rows, mut places) = (versions.select(&items, "").await?.1, versions.open_places());
        while let Some(batch) = rows.try_next().await? {
            let found = run_blocking(true, || self.match_rows(&batch, pattern.as_ref(), references))?;
            places
                .take(&filter(batch.column(0), &found)?, &filter(batch.column(1), &found)?)
                .map_err(from_datafusion)?;
        }
        places.finish().map_err(from_datafusion)
    }

    /// The position of a subscription's letter starts with the name of the remote table.
    fn is_own_letter(&self, sender: &str, position: &str) -> bool {
        let table = &self.own_table;
        let names_table = || position.starts_with(&format!("{table} ")) || position.contains(&format!(".{table} "));
        self.own_sources.iter().any(|(name, is_shared)| name == sender && (!is_shared || names_table()))
    }

    /// The batch has the places, the sender, the position and the texts.
    fn match_rows(
        &self,
        batch: &RecordBatch,
        pattern: Option<&Regex>,
        references: &[Reference],
    ) -> Result<BooleanArray> {
        let [senders, positions] = [2, 3].map(|at| format_values(batch.column(at), &SqlType::Text));
        let senders = senders?;
        let is_unrelated =
            Vec::from_iter(senders.iter().map(|s| s.as_ref().is_some_and(|s| self.unrelated_sources.contains(s))));
        let origins = senders.into_iter().zip(positions?);
        let is_own =
            Vec::from_iter(origins.map(|(s, p)| self.is_own_letter(&s.unwrap_or_default(), &p.unwrap_or_default())));
        let mut found = vec![false; batch.num_rows()];
        for column in &batch.columns()[4..] {
            let texts = cast(column, &DataType::BinaryView)?;
            for row in (0..texts.len()).filter(|row| texts.is_valid(*row)) {
                let text = texts.as_binary_view().value(row);
                if is_unrelated[row] {
                    found[row] |= self.in_unrelated_letters.as_ref().is_some_and(|pattern| pattern.is_match(text));
                    continue;
                }
                let mut patterns = pattern.into_iter().chain(self.in_own_letters.iter().filter(|_| is_own[row]));
                found[row] |=
                    patterns.any(|pattern| pattern.is_match(text)) || references.iter().any(|r| r.is_in(text));
            }
        }
        Ok(found.into())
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

/// The senders whose target has a column with the name of one of the entity's references, but with a foreign key to something else.
fn list_unrelated_senders(catalog: &TenantCatalog, scope: &Scope) -> HashSet<String> {
    let find_name = |table, column| Some(&catalog.table(table)?.column_by_id(column)?.name);
    let columns = scope.links.iter().flat_map(|link| link.columns.iter().filter_map(|id| find_name(link.table, *id)));
    let names = HashSet::<_>::from_iter(columns);
    let is_unrelated = |table: TableId| {
        let mut columns = catalog.table(table).into_iter().flat_map(|t| &t.foreign_keys).flat_map(|key| &key.columns);
        columns.any(|id| find_name(table, *id).is_some_and(|name| names.contains(name)))
    };
    // A letter names its sender without the schema.
    let is_unique = |name: &String| scope.writers.iter().all(|(def, _)| def.name != *name);
    let unrelated = scope.other_writers.iter().filter(|(def, table)| is_unrelated(*table) && is_unique(&def.name));
    unrelated.map(|(def, _)| def.name.clone()).collect()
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
