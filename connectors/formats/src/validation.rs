//! Validates messages against the JSON Schema of the option `json_schema`.

use boon::{Compiler, SchemaIndex, Schemas, SchemeUrlLoader};
use serde_json::Value;
use sightline_types::error::{Error, Result, SqlState};

use crate::workload::Workload;
use crate::{refuse_definition, refuse_message};

const LOCATION: &str = "urn:sightline:schema";
const SCHEMA_BYTES_MAX: usize = 256 << 10;
const DETAIL_BYTES_MAX: usize = 500;

pub(crate) struct Validator {
    schemas: Schemas,
    index: SchemaIndex,
    workload: Workload,
}

impl Validator {
    pub(crate) fn new(text: &str) -> Result<Validator> {
        let refuse =
            |cause: String| refuse_definition("option \"json_schema\" is not a valid JSON Schema").detail(cause);
        if text.len() > SCHEMA_BYTES_MAX {
            return Err(refuse(format!("A schema may have {SCHEMA_BYTES_MAX} bytes.")));
        }
        let json: Value = serde_json::from_str(text).map_err(|e| refuse(e.to_string()))?;
        let workload = Workload::new(json.clone()).map_err(refuse)?;
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        // The default loader reads files.
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        compiler.enable_format_assertions();
        compiler.add_resource(LOCATION, json).map_err(|e| refuse(e.to_string()))?;
        let index = compiler.compile(LOCATION, &mut schemas).map_err(|e| refuse(format!("{e:#}")))?;
        Ok(Validator { schemas, index, workload })
    }

    /// # Errors
    /// 23514, with the first violation.
    pub(crate) fn validate(&self, message: &str) -> Result<()> {
        let value: Value = serde_json::from_str(message.trim_start_matches('\u{feff}'))
            .map_err(|e| Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid JSON: {e}")))?;
        if !self.workload.is_affordable(&value, message.len()) {
            return Err(refuse_message(
                "the message is nested too deeply for its JSON Schema, or takes too many steps to validate",
            ));
        }
        self.schemas.validate(&value, self.index).map_err(|error| {
            let mut first = &error;
            while let Some(cause) = first.causes.first() {
                first = cause;
            }
            let reason = format!("at '{}': {}", first.instance_location, first.kind);
            let reason = &reason[..reason.floor_char_boundary(DETAIL_BYTES_MAX)];
            Error::new(SqlState::CHECK_VIOLATION, format!("message violates the JSON Schema {reason}"))
        })
    }
}
