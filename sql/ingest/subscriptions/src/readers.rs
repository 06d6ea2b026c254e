//! Changes the type of a column that views read, which ALTER TABLE refuses. The views get the types that their queries have then.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_plan::plan_query;
use sightline_session::session::Session;
use sightline_session::statement::table::dependents::with_dependents;
use sightline_storage::catalog::{TenantCatalog, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ViewId;
use sightline_types::sql_type::SqlType;

use crate::tables::Subscribed;

/// Runs an action of ALTER TABLE that changes nothing but a type.
///
/// # Errors
/// 2BP01 if the query of a view is not valid for the new type.
pub(crate) async fn retype_column(session: &mut Session, subscribed: &Subscribed, action: &str) -> Result<()> {
    let (ctx, table) = (session.context()?, subscribed.id.0);
    let allowed = authorize(&ctx.identity, Action::ChangeTable(subscribed.find_table(&ctx.snapshot.catalog)?))?;
    let views = list_readers(&ctx.snapshot.catalog, table);
    for view in views.iter().filter(|view| view.depends_on.contains(&table)) {
        let depends_on = view.depends_on.iter().copied().filter(|oid| *oid != table).collect();
        session.apply(allowed, vec![Op::PutView(ViewDef { depends_on, ..ViewDef::clone(view) })])?;
    }
    subscribed.alter(session, action).await?;
    for view in views {
        let columns = describe_columns(&*session.context()?, &view).map_err(|error| {
            let message = format!("view \"{}\" does not fit the new type of a column: {}", view.name, error.message());
            Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint("Replace or drop the view.")
        })?;
        session.apply(allowed, vec![Op::PutView(ViewDef { columns, ..ViewDef::clone(&view) })])?;
    }
    Ok(())
}

/// Returns the views that read a table, also through others, each after all that it reads.
fn list_readers(catalog: &TenantCatalog, table: u32) -> Vec<Arc<ViewDef>> {
    let oids = with_dependents(catalog, &[table]);
    let find_view = |oid: &u32| catalog.view(ViewId(*oid)).cloned();
    oids.iter().rev().filter_map(find_view).collect()
}

fn describe_columns(ctx: &QueryContext, view: &ViewDef) -> Result<Vec<(String, SqlType)>> {
    let planned = plan_query(&Arc::new(ctx.of_view(view)?), &parser::query(&view.query)?, &[])?;
    let mut columns = view.columns.clone();
    for ((_, ty), now) in columns.iter_mut().zip(planned.columns.iter()).filter(|(_, now)| now.ty != SqlType::Unknown) {
        *ty = now.ty.clone();
    }
    Ok(columns)
}
