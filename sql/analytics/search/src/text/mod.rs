//! Full-text search. The formats of `tsvector` and `tsquery` are in `types`, because parts index them.

mod config;
mod document;
mod functions;
mod headline;
mod matcher;
mod query;
mod rank;
mod tokenizer;

use sightline_context::registry::Registry;
use sightline_types::codec::{tsquery, tsvector};
use sightline_types::extension::{Codec, ExtensionType};

pub(crate) fn register(registry: &mut Registry) {
    registry.add(Codec {
        ty: ExtensionType::TsVector,
        parse: |text, _, out| tsvector::parse_text(text, out),
        format: |value, _, out| tsvector::write_text(value, out),
        receive: tsvector::parse_binary,
        send: tsvector::write_binary,
        key: None,
        modifier: None,
    });
    registry.add(Codec {
        ty: ExtensionType::TsQuery,
        parse: |text, _, out| tsquery::parse_text(text, out),
        format: |value, _, out| tsquery::write_text(&tsquery::decode(value).unwrap_or_default(), out),
        receive: tsquery::parse_binary,
        send: |value, out| tsquery::write_binary(&tsquery::decode(value).unwrap_or_default(), out),
        key: None,
        modifier: None,
    });
    functions::register(registry);
}
