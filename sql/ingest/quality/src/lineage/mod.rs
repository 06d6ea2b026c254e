//! Column lineage: which stored columns a column is computed from.
//!
//! [`trace`] reads it from an unoptimised plan. Views and objects are planned when `sys.column_lineage` is read ([`view`]).
//! INSERT … SELECT, UPDATE, MERGE and CREATE TABLE AS leave no definition, so their lineage is stored with their rows ([`stored`]).

mod derivation;
mod stored;
mod trace;
mod view;

use serde::{Deserialize, Serialize};
use sightline_context::registry::Registry;
use sightline_plan::build_scope;
use sightline_session::hooks::LineageTracer;

pub use self::derivation::DERIVATION_TRACER;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(LineageTracer(stored::record_statement));
    derivation::register(registry);
    view::register(registry);
}

/// How a source column affects a result. The names are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Usage {
    Copy,
    Computed,
    /// It selects, joins or groups rows.
    Filter,
}

impl Usage {
    fn name(self) -> &'static str {
        match self {
            Usage::Copy => "copy",
            Usage::Computed => "computed",
            Usage::Filter => "filter",
        }
    }
}

/// A column of a table, and its use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Origin {
    table: u32,
    column: u16,
    usage: Usage,
}

/// The number of a target's column and one of its origins. A filter affects all columns, and has the number [`ALL_COLUMNS`].
type Edge = (u16, Origin);

const ALL_COLUMNS: u16 = 0;
