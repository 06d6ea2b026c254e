//! Validates messages against the JSON Schema of the option `json_schema`.

use boon::{Compiler, SchemaIndex, Schemas, SchemeUrlLoader};
use serde_json::Value;
use sightline_types::error::{Error, Result, SqlState};

use crate::{refuse_definition, refuse_message};

const LOCATION: &str = "urn:sightline:schema";
const REFERENCES_MAX: usize = 256;
/// Validation can recurse through every step of the schema at each level of a message. This bounds the product, and so the stack.
const RECURSION_MAX: usize = 8192;
/// The keywords that apply another schema to the same value.
const STEPS: [&str; 12] = [
    "$ref",
    "$dynamicRef",
    "$recursiveRef",
    "allOf",
    "anyOf",
    "oneOf",
    "not",
    "if",
    "then",
    "else",
    "dependencies",
    "dependentSchemas",
];
const SCHEMA_BYTES_MAX: usize = 256 << 10;
const DETAIL_BYTES_MAX: usize = 500;

pub(crate) struct Validator {
    schemas: Schemas,
    index: SchemaIndex,
    steps: usize,
}

impl Validator {
    pub(crate) fn new(text: &str) -> Result<Validator> {
        let refuse =
            |cause: String| refuse_definition("option \"json_schema\" is not a valid JSON Schema").detail(cause);
        if text.len() > SCHEMA_BYTES_MAX || text.matches("\"$ref\"").count() > REFERENCES_MAX {
            return Err(refuse(format!("A schema may have {SCHEMA_BYTES_MAX} bytes and {REFERENCES_MAX} references.")));
        }
        let json = serde_json::from_str(text).map_err(|e| refuse(e.to_string()))?;
        let steps = count_steps(&json);
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        // The default loader reads files.
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        compiler.enable_format_assertions();
        compiler.add_resource(LOCATION, json).map_err(|e| refuse(e.to_string()))?;
        let index = compiler.compile(LOCATION, &mut schemas).map_err(|e| refuse(format!("{e:#}")))?;
        Ok(Validator { schemas, index, steps })
    }

    /// # Errors
    /// 23514, with the first violation.
    pub(crate) fn validate(&self, message: &str) -> Result<()> {
        let value: Value = serde_json::from_str(message.trim_start_matches('\u{feff}'))
            .map_err(|e| Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid JSON: {e}")))?;
        if self.steps * measure_depth(&value) > RECURSION_MAX {
            return Err(refuse_message("the message is nested too deeply for its JSON Schema"));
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

fn count_steps(schema: &Value) -> usize {
    match schema {
        Value::Array(items) => items.iter().map(count_steps).sum(),
        Value::Object(fields) => {
            fields.iter().map(|(key, value)| usize::from(STEPS.contains(&key.as_str())) + count_steps(value)).sum()
        }
        _ => 0,
    }
}

fn measure_depth(value: &Value) -> usize {
    let below = match value {
        Value::Array(items) => items.iter().map(measure_depth).max(),
        Value::Object(fields) => fields.values().map(measure_depth).max(),
        _ => None,
    };
    1 + below.unwrap_or(0)
}
