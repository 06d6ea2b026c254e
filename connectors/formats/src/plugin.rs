//! `FORMAT wasm`: a user's function turns each message into a JSON array, whose elements are then decoded as JSON rows.

use std::sync::Arc;

use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::failure::is_row_error;
use sightline_connectors::stream::SourceSpec;
use sightline_types::error::{Error, Result, SqlState};

use crate::{Decoder, JsonPath, refuse_message};

/// The word after FORMAT.
pub const PLUGIN_FORMAT: &str = "wasm";
/// The rows of a message are in one chunk.
const ROWS_MAX: usize = 250_000;
const REASON_CHARS_MAX: usize = 500;
const TRAP: SqlState = SqlState::new("38000");

/// A user's function in its sandbox.
pub trait Plugin: Send + Sync {
    fn name(&self) -> &str;

    /// Blocks until the function returns. None stands for NULL.
    ///
    /// # Errors
    /// 38000 for a trap. Any other error is not caused by the arguments.
    fn call(&self, arguments: &[&[u8]]) -> Result<Option<Vec<u8>>>;
}

/// Calls a function that must return JSON. The text is not parsed yet.
///
/// # Errors
/// 22P04 if it traps, or returns no text.
pub fn call_plugin(plugin: &dyn Plugin, arguments: &[&[u8]]) -> Result<String> {
    match plugin.call(arguments) {
        Ok(Some(bytes)) => String::from_utf8(bytes).map_err(|_| refuse_result(plugin, "text that is not UTF-8")),
        Ok(None) => Err(refuse_result(plugin, "NULL")),
        Err(error) if error.code() == TRAP => Err(refuse_message(error.message())),
        Err(error) => Err(error),
    }
}

/// Returns the JSON that a format's function makes of a message.
///
/// # Errors
/// 22P04 if the function fails on this message, or rejects it.
pub fn convert_message(plugin: &dyn Plugin, message: &[u8]) -> Result<String> {
    let json = call_plugin(plugin, &[message])?;
    match JsonPath::parse("$.error")?.select_text(&json).map_err(|_| refuse_result(plugin, "invalid JSON"))? {
        None => Ok(json),
        Some(reason) => {
            let name = plugin.name();
            Err(refuse_message(format!("function {name} rejected the message: {}", shorten_reason(&reason))))
        }
    }
}

/// Makes a function's own words fit for an error message.
pub fn shorten_reason(reason: &str) -> String {
    reason.chars().take(REASON_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

fn refuse_result(plugin: &dyn Plugin, what: &str) -> Error {
    refuse_message(format!("function {} returned {what}", plugin.name()))
}

/// Decodes the messages of one source through its function. It blocks.
pub struct PluginDecoder {
    plugin: Arc<dyn Plugin>,
    elements: JsonPath,
    rows: Decoder,
}

impl PluginDecoder {
    /// # Errors
    /// 22023.
    pub fn new(spec: &SourceSpec, plugin: Arc<dyn Plugin>) -> Result<PluginDecoder> {
        Ok(PluginDecoder { plugin, elements: JsonPath::parse("$[*]")?, rows: Decoder::for_json(spec)? })
    }

    /// Adds a row or a reject for each element, and returns the length of their JSON.
    ///
    /// # Errors
    /// 22P04 if the message is bad as a whole. Nothing is added after any error.
    pub fn add_rows(
        &mut self,
        message: &[u8],
        origin: &str,
        hidden: &[Option<&str>],
        chunk: &mut ChunkBuilder,
    ) -> Result<usize> {
        let json = convert_message(&*self.plugin, message)?;
        if !json.trim_start().starts_with('[') {
            return Err(refuse_result(&*self.plugin, "no array of rows"));
        }
        let rows = self.elements.select(&json)?;
        if rows.len() > ROWS_MAX {
            return Err(refuse_result(&*self.plugin, &format!("more than {ROWS_MAX} rows")));
        }
        for (number, row) in (1..).zip(rows) {
            self.rows.decode(row.as_bytes(), &format!("{origin}, element {number}"), hidden, chunk);
        }
        Ok(json.len())
    }

    /// As [`add_rows`](Self::add_rows), but a bad message becomes a reject.
    ///
    /// # Errors
    /// Those that the message has not caused.
    pub fn decode(
        &mut self,
        message: &[u8],
        origin: &str,
        hidden: &[Option<&str>],
        chunk: &mut ChunkBuilder,
    ) -> Result<usize> {
        match self.add_rows(message, origin, hidden, chunk) {
            Err(error) if is_row_error(&error) => {
                chunk.reject(origin, message, error);
                Ok(message.len())
            }
            added => added,
        }
    }
}
