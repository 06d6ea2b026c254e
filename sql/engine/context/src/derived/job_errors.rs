//! The tables whose rows the errors of an object may quote, besides those that its stored result is checked for.

use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_syntax::parser::object::campaign::{Step, StepAction};
use sightline_syntax::parser::object::stored;
use sightline_types::object_kind::ObjectKind;

use super::exposure::list_exposed;
use super::mentions::{list_all_tables, list_mentioned};

/// The OIDs of what an object's statements may read or write.
pub(super) fn list_quoted(catalog: &TenantCatalog, def: &ObjectDef) -> Vec<u32> {
    use ObjectKind::*;
    let list_used =
        |text: &str| [list_mentioned(catalog, text), list_exposed(catalog, text, &def.search_path)].concat();
    // No wildcard, so that a new kind has to decide.
    match def.kind {
        // The tables of a subscription are not all among its dependencies.
        Subscription => list_all_tables(catalog),
        // The error of a report may quote any table that the report reads.
        Delivery => list_all_tables(catalog),
        Schedule | Pipeline | Expectation => list_used(&def.clauses).into_iter().chain(def.depends_on()).collect(),
        // A destination's refusal may quote a row.
        Sink => def.depends_on().collect(),
        Alert | Campaign => match list_statements(def) {
            Some(statements) => statements.iter().flat_map(|text| list_used(text)).collect(),
            None => list_all_tables(catalog),
        },
        // A receiver's refusal may repeat an alert's message. That of a campaign's is not stored with the channel.
        Channel => {
            let senders = catalog.objects.values().filter(|sender| sender.named.contains(&def.id.0));
            senders.filter(|sender| sender.kind == Alert).map(|sender| sender.id.0).collect()
        }
        // Their errors come from their own query, and are hidden with its result.
        Segment | MaterializedView | Model => Vec::new(),
        // They run as their caller, who alone gets the error, or read no table.
        Chart | Dashboard | Endpoint | Report | Entity | Probe | Template | Secret => Vec::new(),
    }
}

/// The DO of an alert, or each RUN of a campaign; none if the clauses cannot be read.
fn list_statements(def: &ObjectDef) -> Option<Vec<String>> {
    let clauses = stored(def.kind, &def.clauses).ok()?;
    let mut statements = Vec::from_iter(clauses.command.map(|command| command.text));
    let mut pending: Vec<Step> = clauses.campaign.and_then(|campaign| campaign.steps).unwrap_or_default();
    while let Some(step) = pending.pop() {
        if let StepAction::Run(text) = step.action {
            statements.push(text);
        }
        pending.extend(step.branches.into_iter().flatten());
    }
    Some(statements)
}
