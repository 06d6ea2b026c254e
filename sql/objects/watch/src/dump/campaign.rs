//! Restores the state of campaigns and the consent logs of entities.

use std::sync::Arc;

use serde_json::Value as Json;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::query::QueryContext;
use sightline_context::table_columns::of_columns;
use sightline_session::session::Session;
use sightline_session::statement::table;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_storage::records::RecordKey;
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;

use super::build_warning;
use super::label::name_carrier_table;
use crate::campaign::{CampaignRunner, HiddenTable};
use crate::record::put;
use crate::refresh::steps::{Steps, named};

/// A restored campaign is never resumed automatically, since the original may still be sending.
pub(super) const PAUSE_REASON: &str = "restored from a dump";

pub(super) fn restore_state(session: &mut Session, allowed: Allowed, def: &Arc<ObjectDef>, state: Json) -> Result<()> {
    let ctx = session.context()?;
    let mut ops = (CampaignRunner::find()?.import_state)(&ctx, def, state)?;
    ops.push(mark_restored(&ctx, def));
    session.apply(allowed, ops)?;
    let text = format!("campaign \"{}\" is restored paused", def.name);
    session.notice(build_warning(text, "Stop the original, then run RESUME CAMPAIGN."));
    Ok(())
}

fn mark_restored(ctx: &QueryContext, def: &ObjectDef) -> Op {
    put(&ctx.snapshot, RecordKey::of_restore(def.id), &ctx.now_us)
}

/// A dump of the data alone neither creates the table nor ends the restore.
pub(super) fn create_carrier(
    session: &mut Session,
    ctx: &QueryContext,
    def: &ObjectDef,
    hidden: &HiddenTable,
) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::ChangeObject(def))?;
    let table = of_columns(&name_carrier_table(def, hidden), hidden.list_columns())?;
    let table = TableDef { schema: def.schema, owner: def.owner, created_at: ctx.now_us, ..table };
    session.apply(allowed, vec![Op::CreateTable(table)])?;
    let text = format!("the {} of {} \"{}\" are not applied yet", hidden.purpose, def.kind.noun(), def.name);
    session.notice(build_warning(text, "Run CALL sys.finish_restore() when the data is loaded."));
    Ok(())
}

/// Moves the rows of an object's carrier tables into its hidden tables, and drops the carriers.
pub(super) async fn apply_carriers(session: &mut Session, def: &Arc<ObjectDef>) -> Result<()> {
    for hidden in HiddenTable::list(def) {
        let (ctx, name) = (session.context()?, name_carrier_table(def, hidden));
        let carrier = ctx.snapshot.catalog.tables.get(&(def.schema, name.clone()));
        // A table of another owner is not from the dump, whatever it is called.
        let Some(carrier) = carrier.filter(|table| table.owner == def.owner) else { continue };
        if hidden.count_rows(&ctx.snapshot, def) > 0 {
            let text = format!("{} \"{}\" has {} already", def.kind.noun(), def.name, hidden.purpose);
            session.notice(build_warning(text, format!("Those of the dump are left in table \"{name}\".")));
            continue;
        }
        let allowed = authorize(&ctx.identity, Action::ChangeTable(carrier))?;
        let mark = (def.kind == ObjectKind::Campaign).then(|| mark_restored(&ctx, def));
        session.apply(allowed, hidden.create(&ctx, def)?.into_iter().chain(mark).collect())?;
        let ctx = session.context()?;
        let target = hidden.find(&ctx.snapshot.catalog, def).ok_or_else(|| Error::internal("a table is missing"))?;
        let columns = hidden.columns.iter().map(|(name, ty)| format!("\"{name}\"::{ty}")).collect::<Vec<_>>();
        let mut steps = Steps::new(&ctx, def);
        Box::pin(steps.insert(target, &format!("SELECT {} FROM {}", columns.join(", "), named(carrier.id)))).await?;
        steps.finish(session.transaction())?;
        let ctx = session.context()?;
        table::drop_relations(session, &ctx, &[carrier.id.0], false)?;
    }
    Ok(())
}
