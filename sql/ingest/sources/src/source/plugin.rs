//! The WebAssembly function of a source: its format, or the reader of an API.
//!
//! The readers of files and APIs call it themselves. That of a topic returns the messages undecoded, for [`decode_messages`].

use std::sync::Arc;

use arrow::array::Array;
use sightline_connectors::chunk::{Chunk, ChunkBuilder};
use sightline_connectors::memory::Reservation;
use sightline_connectors::options::OptionSpec;
use sightline_connectors::stream::SourceSpec;
use sightline_context::query::QueryContext;
use sightline_context::routine::{Lookup, Routine, list_candidates};
use sightline_foreign::options::{Setting, mask_settings};
use sightline_formats::{PLUGIN_FORMAT, Plugin, PluginDecoder};
use sightline_routines::{RoutineUser, WasmPlugin};
use sightline_storage::catalog::{Definition, TenantCatalog};
use sightline_syntax::parser::object::object_name;
use sightline_syntax::words::split_name;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::sql_type::SqlType;

use super::Source;

pub(super) const LIMIT_OPTION: OptionSpec = OptionSpec::plain("max_instructions");
pub(super) const READER_OPTION: &str = "reader";
const FUNCTION_OPTION: &str = "function";
/// About ten seconds of work, and several hundred instructions for each byte of the largest message.
const DEFAULT_INSTRUCTIONS_MAX: u64 = 10_000_000_000;
/// What a row costs besides its JSON: its origin, offsets and hidden columns.
const ROW_OVERHEAD_BYTES: usize = 160;
/// The offsets of an Arrow array have 31 bits.
const CHUNK_BYTES_MAX: usize = 1 << 30;

/// A source's function, as one role may call it.
pub(crate) struct Function {
    wasm: WasmPlugin,
    module: Option<Arc<Definition>>,
    oid: u32,
}

impl Plugin for Function {
    fn name(&self) -> &str {
        self.wasm.name()
    }

    fn call(&self, arguments: &[&[u8]]) -> Result<Option<Vec<u8>>> {
        self.wasm.call(arguments)
    }
}

impl Function {
    /// Whether it has not been replaced, and the source's owner may still execute it.
    pub(super) fn is_current(&self, ctx: &QueryContext, owner: RoleId) -> Result<bool> {
        let catalog = &ctx.snapshot.catalog;
        let Some(routine) = Routine::find(catalog, self.oid)? else { return Ok(false) };
        Ok(routine.find_module(catalog) == self.module.as_ref()
            && routine.check_execute(&ctx.identity_of(owner)?).is_ok())
    }

    pub(super) fn stop(&self) {
        self.wasm.stop();
    }
}

impl Source {
    pub(super) fn has_plugin_format(&self) -> bool {
        self.format.as_deref() == Some(PLUGIN_FORMAT)
    }

    /// Finds the function that the options name. It is stored by its OID, so this runs only when the name is given.
    pub(super) fn resolve_function(&mut self, ctx: &QueryContext) -> Result<()> {
        let (name, is_reader) = match (self.format_options.get(FUNCTION_OPTION), self.options.get(READER_OPTION)) {
            (Some(Setting::Text(name)), None) => (name, false),
            (None, Some(Setting::Text(name))) => (name, true),
            (Some(_), Some(_)) => {
                return Err(refuse_definition("option \"reader\" is not available with FORMAT wasm")
                    .hint("A reader gets the bytes of each response, so let it decode them."));
            }
            _ => {
                self.function = None;
                return Ok(());
            }
        };
        let is_json = |oid: u32| [SqlType::Json, SqlType::Jsonb].iter().any(|ty| ty.oid() == oid);
        let fits = |routine: &Routine| match Vec::from_iter(routine.list_input_types())[..] {
            [message] => !is_reader && message == SqlType::Bytea.oid(),
            [position, head, body] => is_reader && is_json(position) && is_json(head) && body == SqlType::Bytea.oid(),
            _ => false,
        };
        let candidates = list_candidates(ctx, &Lookup::Session, &object_name(&split_name(name)?))?;
        let found =
            candidates.into_iter().find(|routine| fits(routine) && is_json(routine.result)).ok_or_else(|| {
                let arguments = if is_reader { "json, json, bytea" } else { "bytea" };
                Error::new(
                    SqlState::UNDEFINED_FUNCTION,
                    format!("function {name}({arguments}) returning json does not exist"),
                )
                .hint("Create it with LANGUAGE wasm, and give its name without the arguments.")
            })?;
        self.function = Some(found.id);
        Ok(())
    }

    /// Puts the function's present name into the options.
    pub(super) fn update_function_name(&mut self, catalog: &TenantCatalog) -> Result<()> {
        let routine = self.function.map(|oid| Routine::find(catalog, oid)).transpose()?.flatten();
        let option = self.format_options.get_mut(FUNCTION_OPTION).or(self.options.get_mut(READER_OPTION));
        if let Some((option, routine)) = option.zip(routine) {
            *option = Setting::Text(routine.format_qualified_name(catalog));
        }
        Ok(())
    }

    /// Returns its function, if it has one, for the role of a context.
    pub(super) fn open_function(&self, ctx: &Arc<QueryContext>) -> Result<Option<Arc<Function>>> {
        let limit =
            mask_settings(&self.options).parse::<std::num::NonZeroU64>(LIMIT_OPTION.name, "a positive integer")?;
        if self.format_options.contains_key("split") && self.source_type != "file" {
            return Err(refuse_definition("option \"split\" is available only for TYPE file"));
        }
        let Some(oid) = self.function else {
            let refuse = |_| Err(refuse_definition("option \"max_instructions\" needs FORMAT wasm or a reader"));
            return limit.map_or(Ok(None), refuse);
        };
        let catalog = &ctx.snapshot.catalog;
        let routine = Routine::find(catalog, oid)?.ok_or_else(|| {
            Error::new(SqlState::UNDEFINED_FUNCTION, "the function of the source has been dropped")
                .hint("Create the function again, and name it in CREATE OR REPLACE SOURCE.")
        })?;
        let wasm = WasmPlugin::open(ctx, &routine, limit.map_or(DEFAULT_INSTRUCTIONS_MAX, u64::from))?;
        Ok(Some(Arc::new(Function { wasm, module: routine.find_module(catalog).cloned(), oid })))
    }
}

pub(super) fn list_users(catalog: &TenantCatalog) -> Result<Vec<RoutineUser>> {
    let sources = Source::list(catalog)?.into_iter();
    Ok(sources
        .filter_map(|(table, source)| Some(RoutineUser { table: table.clone(), routine: source.function? }))
        .collect())
}

/// Replaces each message of a topic's chunk by its rows. It blocks.
pub(super) fn decode_messages(
    spec: &SourceSpec,
    function: Arc<Function>,
    messages: Chunk,
    memory: &mut dyn Reservation,
) -> Result<Chunk> {
    let (mut decoder, mut rows) = (PluginDecoder::new(spec, function)?, ChunkBuilder::new(messages.columns.len()));
    let (mut json_bytes, mut reserved) = (0, 0);
    for row in 0..messages.count_rows() {
        let (origin, raw) = (messages.origins.value(row), messages.raw.value(row));
        let values =
            Vec::from_iter(messages.columns.iter().map(|column| column.is_valid(row).then(|| column.value(row))));
        if messages.deleted.value(row) {
            values.into_iter().for_each(|value| rows.push_value(value));
            rows.end_tombstone(origin, raw);
            continue;
        }
        let (hidden, before) = (&values[spec.columns.len()..], rows.count_entries());
        json_bytes += decoder.decode(raw, origin, hidden, &mut rows)?;
        json_bytes += (rows.count_entries() - before) * hidden.iter().flatten().map(|value| value.len()).sum::<usize>();
        // The JSON of a row is kept beside its values.
        let bytes = 2 * json_bytes + rows.count_entries() * ROW_OVERHEAD_BYTES;
        if bytes > CHUNK_BYTES_MAX {
            let message = "the function has returned more than 1 GiB for one read of the topic";
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Let it return fewer fields."));
        }
        if bytes > reserved {
            reserved = bytes + bytes / 4;
            memory.resize(reserved)?;
        }
    }
    let mut chunk = rows.finish();
    chunk.rejects.extend(messages.rejects);
    Ok(chunk)
}

fn refuse_definition(message: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
