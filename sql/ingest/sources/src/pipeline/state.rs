//! What a pipeline stores beside its position, and how RESTART changes both.

use serde::{Deserialize, Serialize};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::runner::Progress;
use sightline_push::is_webhook_source;
use sightline_storage::catalog::TableKind;
use sightline_types::error::{Error, Result};

use super::cursor::Cursor;
use super::local::format_end_position;
use super::query::find_input_of;
use crate::source::Source;

/// The `extra` of the progress. It is durable, so fields may only be added, as optional ones.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    /// The largest value of the cursor in all complete passes.
    pub(super) cursor: Option<String>,
    /// The same, including the pass in progress.
    pub(super) pending_cursor: Option<String>,
    /// When the pass in progress began, if there is a cursor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) pass_started_at: Option<i64>,
    /// The time of RESTART AT, until there is a position.
    pub(super) start_at: Option<i64>,
}

impl State {
    pub(super) fn load(progress: &Progress) -> Result<State> {
        let state = Option::<State>::deserialize(&progress.extra);
        Ok(state
            .map_err(|cause| Error::internal("the state of a pipeline is damaged").source(cause))?
            .unwrap_or_default())
    }

    pub(super) fn encode(&self) -> serde_json::Value {
        serde_json::to_value(self).expect("strings and numbers serialise")
    }
}

pub(super) fn restart(ctx: &QueryContext, object: &Object, progress: &mut Progress, at: Option<i64>) -> Result<()> {
    (progress.position, progress.lag, progress.source_time) = (None, None, None);
    let mut state = State::default();
    if let Some(at) = at {
        let (input, catalog) = (find_input_of(ctx, object)?, &ctx.snapshot.catalog);
        let refuse = |reason: &str| {
            Error::unsupported(format!("pipeline \"{}\" cannot restart at this time", object.def.name)).detail(reason)
        };
        match Cursor::resolve(object, &input)? {
            Some(cursor) => {
                state.cursor = Some(cursor.format_time(at)?.ok_or_else(|| refuse("Its cursor is not a time."))?)
            }
            None if input.kind == TableKind::Source && Source::load(catalog, &input)?.can_seek() => {
                state.start_at = Some(at);
            }
            None if input.kind.is_external() => return Err(refuse("It has no cursor.")),
            None if is_webhook_source(catalog, &input) => state.start_at = Some(at),
            None if at >= ctx.now_us => progress.position = Some(format_end_position(ctx, input.id)?),
            None => return Err(refuse("The rows of a table have no time. RESTART AT 'now' skips those that it has.")),
        }
    }
    progress.extra = state.encode();
    Ok(())
}
