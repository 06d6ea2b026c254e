//! All rows of tables that one snapshot has of some keys. ERASE removes them, and EXPORT returns them.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use sightline_campaigns::tables::ENROLMENTS;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use crate::errors::{find_quoted_values, find_stored_errors};
use crate::key::Key;
use crate::mentions::{Mentions, list_text_tables};
use crate::query::Versions;
use crate::rows::add_rows;
use crate::scope::{Columns, Scope};
use crate::search::Search;
use crate::traces::{Subject, Trace};

/// Each set has current rows and older versions.
pub(crate) struct Findings {
    /// For each of [`Scope::tables`].
    pub(crate) reached: BTreeMap<TableId, Deletes>,
    /// For each link that is only cleared, its table, its rows and the columns that they lose.
    pub(crate) referring: Vec<(TableId, Deletes, Columns)>,
    /// In dead letters and histories.
    pub(crate) mentioned: BTreeMap<TableId, Deletes>,
    /// Finds the rest, which is in records.
    pub(crate) mentions: Mentions,
    pub(crate) traces: Vec<Trace>,
}

impl Findings {
    pub(crate) async fn collect(ctx: &Arc<QueryContext>, scope: &Scope, keys: &[Key]) -> Result<Findings> {
        let (mut search, mut referring) = (Search::run(ctx, scope, keys).await?, Vec::new());
        for link in &scope.links {
            if let Some(columns) = &link.cleared {
                referring.push((link.table, Box::pin(search.follow_link(link)).await?, columns.clone()));
            }
        }
        let mut traces = Box::pin(trace_rows(ctx, scope, &mut search, &referring)).await?;
        let quoted = Box::pin(find_quoted_values(ctx, keys, &search.found, &referring)).await?;
        let mentions = Box::pin(Mentions::new(ctx, scope, keys, &mut search, quoted)).await?;
        let mut mentioned = Box::pin(find_stored_errors(ctx, &mentions)).await?;
        for table in list_text_tables(&ctx.snapshot.catalog) {
            let rows = mentions.find_rows(ctx, &table).await?;
            if !rows.is_empty() && table.column("raw").is_some_and(|raw| raw.ty == SqlType::Bytea) {
                let letters = Versions::new(ctx, table.id, Some(&rows))?;
                let inputs = letters.write_query("DISTINCT t.raw AS c0", "WHERE length(t.raw) > 0");
                traces.push(Trace { subject: Subject::Letter, values: letters.collect_values(&inputs).await? });
            }
            add_rows(mentioned.entry(table.id).or_default(), &rows);
        }
        mentioned.retain(|_, rows| !rows.is_empty());
        Ok(Findings { reached: search.found, referring, mentioned, mentions, traces })
    }

    /// The keys under which a campaign knows the entity.
    pub(crate) async fn list_enrolled(&self, ctx: &QueryContext, campaign: &ObjectDef) -> Result<HashSet<String>> {
        let table = ENROLMENTS.find(&ctx.snapshot.catalog, campaign);
        let found = table.and_then(|table| self.reached.get_key_value(&table.id));
        let Some((table, rows)) = found.filter(|(_, rows)| !rows.is_empty()) else { return Ok(HashSet::new()) };
        let keys = Versions::new(ctx, *table, Some(rows))?.read_texts("DISTINCT t.entity_key", "").await?;
        Ok(keys.into_iter().flatten().flatten().collect())
    }
}

async fn trace_rows(
    ctx: &QueryContext,
    scope: &Scope,
    search: &mut Search<'_>,
    referring: &[(TableId, Deletes, Columns)],
) -> Result<Vec<Trace>> {
    let mut traces = Vec::new();
    for (table, columns) in scope.list_traced(&ctx.snapshot.catalog) {
        let values = if scope.tables.contains(&table) {
            Box::pin(search.list_owned(table, &columns)).await?
        } else {
            let mut rows = Deletes::default();
            referring.iter().filter(|(other, ..)| *other == table).for_each(|(_, more, _)| add_rows(&mut rows, more));
            Box::pin(search.find_owned(table, &columns, &rows)).await?.0
        };
        traces.push(Trace { subject: Subject::of_columns(&scope.rules, table, &columns), values });
    }
    Ok(traces)
}
