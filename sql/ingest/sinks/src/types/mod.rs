//! The types of sinks.

mod kafka;
mod parquet;
mod postgres;

use sightline_context::object::Object;
use sightline_lifecycle::kind::require_clause;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use crate::destination::SinkType;

static TYPES: &[&dyn SinkType] = &[&kafka::KafkaSink, &postgres::PostgresSink, &parquet::ParquetSink];

/// # Errors
/// 42601 without TYPE, 22023 for an unknown one.
pub(crate) fn find_type(sink: &Object) -> Result<&'static dyn SinkType> {
    let name = require_clause(sink.clauses.of_type.as_deref(), ObjectKind::Sink, "TYPE")?;
    TYPES.iter().copied().find(|known| known.describe().name == name).ok_or_else(|| {
        let names = Vec::from_iter(TYPES.iter().map(|known| known.describe().name));
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized sink type \"{name}\""))
            .hint(format!("Valid types are {}.", names.join(", ")))
    })
}
