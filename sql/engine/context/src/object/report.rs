//! The queries of a report, each in the form that binds its parameters.

use sightline_syntax::parser::object::{Block, Clauses, Source};
use sightline_syntax::words::ident;
use sightline_types::error::Error;

use super::Object;

/// The names that have their own meaning in a call of `report()` or in the address of a report.
pub const RESERVED_NAMES: [&str; 4] = ["report", "format", "block", "run"];

/// 0A000. A report reads as the session's role, and must not contain itself.
pub fn refuse_stored_call() -> Error {
    Error::unsupported("a stored query cannot call report()").hint("Call it in a statement of its own.")
}

impl Object {
    /// This report as if it consisted of one query, so that [`bound`](Object::bound) applies.
    #[must_use]
    pub fn with_query(&self, query: &str) -> Object {
        let (parameters, options) = (self.clauses.parameters.clone(), self.clauses.options.clone());
        let source = Some(Source::Query(query.to_string()));
        Object { def: self.def.clone(), clauses: Clauses { parameters, options, source, ..Clauses::default() } }
    }

    /// A query of one row with the values of the parameters, if there are any.
    pub fn select_parameters(&self) -> Option<Object> {
        let names = Vec::from_iter(self.parameters().iter().map(|parameter| ident(&parameter.name)));
        (!names.is_empty()).then(|| self.with_query(&format!("SELECT {}", names.join(", "))))
    }

    /// The queries of the blocks.
    pub fn list_block_queries(&self) -> impl Iterator<Item = Object> {
        self.clauses.blocks().iter().filter_map(Block::query).map(|query| self.with_query(query))
    }
}
