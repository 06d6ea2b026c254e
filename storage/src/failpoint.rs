//! The [failpoints](sightline_parts::failpoint) that log entries pass.

use sightline_parts::failpoint::is_armed;
// Released paths.
pub use sightline_parts::failpoint::{die_at, pass};

use crate::command::Op;
use crate::entry::{Entry, LogOp};

/// The places that entries pass on their way: `log::STEP`, and one more for what maintenance has proposed in them, such as
/// `compaction::STEP`.
#[inline]
pub(crate) fn pass_with<'a>(entries: impl IntoIterator<Item = &'a Entry>, step: &str) {
    if !is_armed() {
        return;
    }
    pass(&format!("log::{step}"));
    for op in entries.into_iter().flat_map(|entry| &entry.commands).flat_map(|command| &command.ops) {
        if let Some(what) = maintenance(op) {
            pass(&format!("{what}::{step}"));
        }
    }
}

fn maintenance(op: &LogOp) -> Option<&'static str> {
    match op {
        LogOp::Other(Op::Publish { .. }) => Some("flush"),
        // Of retention, and of parts in which all is deleted, nothing stays.
        LogOp::Other(Op::Replace { add, .. }) => Some(if add.is_empty() { "drop" } else { "compaction" }),
        LogOp::Append(_) | LogOp::Other(_) => None,
    }
}
