//! The protected tables whose rows the error of a schedule, pipeline, subscription or expectation may quote.

use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::list_inputs;
use crate::protect::{is_protected, may_protect, policy};
use crate::query::QueryContext;
use crate::routine::Routine;

/// Finds a table that is protected from the session's role, and that another role's job may read or write.
pub(super) fn find_quotable_table<'a>(ctx: &'a QueryContext, def: &ObjectDef) -> Result<Option<&'a TableDef>> {
    use ObjectKind::*;
    if !may_protect(ctx) || policy::is_owner(&ctx.identity, def.owner) {
        return Ok(None);
    }
    let catalog = &ctx.snapshot.catalog;
    let tables = match def.kind {
        // Its targets are not among its dependencies.
        Subscription => catalog.tables.values().map(|table| &**table).collect(),
        Schedule | Pipeline | Expectation => list_inputs(catalog, &list_mentioned(catalog, def)?, |_| false),
        // No wildcard, so that a new kind has to decide.
        Alert | Probe | Segment | MaterializedView | Entity | Channel | Template | Secret => Vec::new(),
        Chart | Dashboard | Endpoint | Model | Campaign | Report => Vec::new(),
    };
    Ok(tables.into_iter().find(|table| is_protected(ctx, table)))
}

/// The OIDs of an object's dependencies, and of all that its text may name. The statements of a schedule are resolved only
/// when it runs, so words are compared.
fn list_mentioned(catalog: &TenantCatalog, def: &ObjectDef) -> Result<Vec<u32>> {
    let (text, routines) = (normalise_text(&def.clauses), Routine::list(catalog)?);
    let tables = catalog.tables.values().map(|table| (table.id.0, &table.name));
    let views = catalog.views.values().map(|view| (view.id.0, &view.name));
    let objects = catalog.objects.values().map(|object| (object.id.0, &object.name));
    let all = tables.chain(views).chain(objects).chain(routines.iter().map(|routine| (routine.id, &routine.name)));
    let mentioned = all.filter(|(_, name)| text.contains(&normalise_text(name)));
    Ok(mentioned.map(|(oid, _)| oid).chain(def.depends_on()).collect())
}

/// The words of a text in lower case, each between spaces, so that neither quoting nor case hides a name.
fn normalise_text(text: &str) -> String {
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    words.fold(" ".to_string(), |all, word| all + word.to_lowercase().as_str() + " ")
}
