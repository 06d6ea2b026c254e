//! Restores the hidden tables of objects. A dump stores each as an ordinary table next to its object, called the
//! carrier.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_context::table_columns::of_columns;
use sightline_lifecycle::dump::{FINISH_HINT, build_warning};
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::find_handler;
use sightline_lifecycle::refresh::steps::{Steps, named};
use sightline_session::session::Session;
use sightline_session::statement::table;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result};
use sightline_types::ids::TableId;

use crate::label::name_carrier_table;

/// Creates a missing carrier: a data-only dump neither creates the table nor finishes the restore.
pub(crate) fn create_carrier(
    session: &mut Session,
    ctx: &QueryContext,
    def: &ObjectDef,
    hidden: &HiddenTable,
) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::ChangeObject(def))?;
    let table = of_columns(&name_carrier_table(def, hidden), hidden.list_columns())?;
    let table = TableDef { schema: def.schema, owner: def.owner, created_at: ctx.now_us, ..table };
    session.apply(allowed, vec![Op::CreateTable(table)])?;
    let text = format!("the {} of {} \"{}\" are not applied yet", hidden.noun, def.kind.noun(), def.name);
    session.notice(build_warning(text, FINISH_HINT));
    Ok(())
}

/// Moves the rows of an object's carrier tables into its hidden tables, and drops the carriers.
pub(crate) async fn apply_carriers(session: &mut Session, def: &Arc<ObjectDef>) -> Result<()> {
    let mut has_new_rows = false;
    for hidden in HiddenTable::list(def) {
        let (ctx, name) = (session.context()?, name_carrier_table(def, hidden));
        let carrier = ctx.snapshot.catalog.tables.get(&(def.schema, name.clone()));
        // A table with a different owner is not from the dump, even if its name matches.
        let Some(carrier) = carrier.filter(|table| table.owner == def.owner) else { continue };
        if hidden.count_rows(&ctx.snapshot, def) == 0 {
            let allowed = authorize(&ctx.identity, Action::ChangeTable(carrier))?;
            session.apply(allowed, Vec::from_iter(hidden.create(&ctx, def)?))?;
            copy_rows(session, def, hidden, carrier.id).await?;
            has_new_rows = true;
        } else if !hidden.is_derived {
            let text = format!("{} \"{}\" has {} already", def.kind.noun(), def.name, hidden.noun);
            session.notice(build_warning(text, format!("Those of the dump are left in table \"{name}\".")));
            continue;
        }
        let ctx = session.context()?;
        table::drop_relations(session, &ctx, &[carrier.id.0], false)?;
    }
    find_handler(def.kind).finish_restore(session, def, has_new_rows)
}

async fn copy_rows(session: &mut Session, def: &Arc<ObjectDef>, hidden: &HiddenTable, carrier: TableId) -> Result<()> {
    let ctx = session.context()?;
    let target = hidden.find(&ctx.snapshot.catalog, def).ok_or_else(|| Error::internal("a table is missing"))?;
    let columns = hidden.columns.iter().map(|(name, ty)| format!("\"{name}\"::{ty}")).collect::<Vec<_>>();
    let mut steps = Steps::new(&ctx, def);
    steps.insert(target, &format!("SELECT {} FROM {}", columns.join(", "), named(carrier))).await?;
    steps.finish(session.transaction())
}
