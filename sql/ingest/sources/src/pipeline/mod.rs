//! Pipelines. `sql/objects/watch` stores and schedules them; this module checks and runs them.
//!
//! A [`reader`] returns the new rows of the pipeline's input, [`run`] gathers them into batches, and [`write`](mod@write) runs
//! the query over a batch and adds the result and the dead letters to a transaction, which commits with the position.

pub(crate) mod batch;
mod cursor;
mod definition;
mod local;
mod query;
mod reader;
mod run;
pub(crate) mod sql;
mod state;
mod system;
mod write;

use sightline_connectors::failure::{Reaction, choose_reaction};
use sightline_context::authorize::Allowed;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_session::dead_letters;
use sightline_session::session::Session;
use sightline_syntax::parser::object::{Clauses, object_name};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;
use sightline_watch::runner::{ObjectRunner, Progress};

use self::definition::Pipeline;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(ObjectRunner {
        options: &definition::OPTIONS,
        before_define: |session, _, clauses| Box::pin(prepare_dead_letters(session, clauses)),
        after_define: |session, allowed, new, old| {
            Box::pin(std::future::ready(reset_position(session, allowed, new, old)))
        },
        should_pause,
        restart: state::restart,
        export: local::export_position,
        ..ObjectRunner::new(ObjectKind::Pipeline, check, |task| Box::pin(run::run(task)))
    });
    registry.add(system::RELATION);
}

async fn prepare_dead_letters(session: &mut Session, clauses: &Clauses) -> Result<()> {
    if let Some(table) = clauses.data.find_dead_letter_table().filter(|table| table.oid == 0) {
        dead_letters::prepare_table(session, &object_name(&table.name)).await?;
    }
    Ok(())
}

fn check(ctx: &QueryContext, object: &mut Object, columns: &[Column]) -> Result<()> {
    // A dump restores keys and sources after its pipelines. Each run checks again.
    if ctx.settings.restores_dump() {
        return Ok(());
    }
    definition::fix_columns(ctx, object, columns)?;
    Pipeline::resolve(&as_owner(ctx, &object.def)?, object).map(drop)
}

/// A position has a meaning only for the input and the cursor that it was stored for.
fn reset_position(session: &mut Session, allowed: Allowed, new: &Object, old: Option<&Object>) -> Result<()> {
    let Some(old) = old else { return Ok(()) };
    let ctx = session.context()?;
    let find = |object: &Object| query::find_input_of(&ctx, object).ok().map(|table| table.id);
    if find(old).is_none_or(|input| Some(input) == find(new)) && old.option("cursor") == new.option("cursor") {
        return Ok(());
    }
    let mut progress = Progress::load(&ctx.snapshot, new.def.id)?;
    state::restart(&ctx, new, &mut progress, None)?;
    progress.store(session, allowed, new.def.id)
}

fn should_pause(error: &Error) -> bool {
    choose_reaction(error) == Reaction::Pause || write::is_caused_by_row(error)
}
