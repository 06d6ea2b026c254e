//! Warns of the views and objects that a new or changed protection of a table does not reach.

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::derived::{
    is_published, list_bypassed_tables, list_inputs, list_possible_inputs, replaces_row_policies,
};
use sightline_context::masking::has_masks;
use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_types::error::{Result, SqlState};
use sightline_types::keywords::quote_ident;

pub(crate) fn warn_of_unfiltered_readers(session: &mut Session, table: &TableDef) -> Result<()> {
    let ctx = session.write_context()?;
    let catalog = &ctx.snapshot.catalog;
    let mut names = name_readers(&ctx, table, |def| replaces_row_policies(catalog, def));
    let views = catalog.views.values().filter(|v| list_bypassed_tables(catalog, v).iter().any(|t| t.id == table.id));
    names.extend(views.map(|view| format!("view {}", quote_ident(&view.name))));
    let hint = "Give a view the option security_invoker. Repeat the policy on a segment or materialized view.";
    warn(session, &format!("the row policies of \"{}\"", table.name), names, hint);
    Ok(())
}

pub(crate) fn warn_of_unmasked_readers(session: &mut Session, ctx: &QueryContext, table: &TableDef) {
    let catalog = &ctx.snapshot.catalog;
    let names = name_readers(ctx, table, |def| is_published(catalog, def) || has_masks(catalog, def.id.0));
    let hint =
        "A column's own mask or class replaces that of its source, and policies = 'owner' waives it. Check those.";
    warn(session, &format!("the masks and classes of \"{}\"", table.name), names, hint);
}

pub(crate) fn warn_of_published_readers(session: &mut Session, ctx: &QueryContext, table: &TableDef) {
    let names = name_readers(ctx, table, |def| is_published(&ctx.snapshot.catalog, def));
    let hint = "The option policies = 'owner' waives privacy policies.";
    warn(session, &format!("the privacy policies of \"{}\"", table.name), names, hint);
}

fn name_readers(ctx: &QueryContext, table: &TableDef, is_unbound: impl Fn(&ObjectDef) -> bool) -> Vec<String> {
    let catalog = &ctx.snapshot.catalog;
    // A dashboard names its charts.
    let reads = |def: &ObjectDef| {
        let inputs = [list_possible_inputs(catalog, def), list_inputs(catalog, &def.named, |_| false)].concat();
        def.table() != table.id && inputs.iter().any(|input| input.id == table.id)
    };
    let name = |def: &ObjectDef| match authorize(&ctx.identity, Action::SeeObject(def)) {
        Ok(_) => format!("{} {}", def.kind.noun(), quote_ident(&def.name)),
        Err(_) => "objects of other roles".to_string(),
    };
    catalog.objects.values().filter(|def| is_unbound(def) && reads(def)).map(|def| name(def)).collect()
}

fn warn(session: &mut Session, protection: &str, mut names: Vec<String>, hint: &str) {
    names.sort();
    names.dedup();
    if !names.is_empty() && !session.settings().restores_dump() {
        let message = format!("{protection} may not bind the readers of {}", names.join(", "));
        session.notice(Notice::warning(SqlState::new("01000"), message).hint(hint));
    }
}
