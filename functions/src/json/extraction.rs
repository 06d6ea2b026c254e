//! A chain of accessors with constant arguments, such as `->'order'->0->>'sku'`, as one pass over `jsonb` documents.
//!
//! No document makes it fail, so a scan may compute it for rows that the query never sees.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, StringViewArray};
use datafusion_common::{Result, ScalarValue};
use sightline_types::json::lexer;
use sightline_types::json::value::Value;
use sightline_types::sql_type::SqlType;

use super::contains::has_key;
use super::walk::{self, Keys};
use super::{AS_JSONB, scan};
use crate::text_output::TextOutput;

/// Longer paths and keys remain calls: caches remember an extraction by its text.
const STEPS_MAX: usize = 32;
const KEY_BYTES_MAX: usize = 256;
/// A pattern with more leaves is not worth a column for each.
const LEAVES_MAX: usize = 8;

/// A path into a document, and what is read at its end. The default is the whole document.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Extraction {
    steps: Vec<Step>,
    reading: Reading,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Step {
    Key(String),
    Position(i32),
    /// A step of `#>` that looks like a number.
    KeyOrPosition(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
enum Reading {
    #[default]
    Json,
    Text,
    Type,
    HasKey(String),
}

/// One of the conditions that `@>` comes down to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeafTest {
    /// The extraction returns this text.
    HasText(Extraction, String),
    /// It equals this number, as `jsonb`.
    HasNumber(Extraction, String),
    /// It contains this array or empty object.
    Contains(Extraction, String),
}

impl Extraction {
    /// This extraction followed by a call, whose other arguments are these. None unless that is an accessor of `jsonb`.
    pub fn append_call(mut self, function: &str, arguments: &[&ScalarValue]) -> Option<Extraction> {
        if !self.is_json() {
            return None;
        }
        let (accessor, reading) = match function.strip_suffix("_text") {
            Some(accessor) => (accessor, Reading::Text),
            None => (function, Reading::Json),
        };
        self.reading = reading;
        match (accessor, arguments) {
            (AS_JSONB, []) => {}
            ("jsonb_object_field", [key]) => self.steps.push(Step::Key(read_key(key)?)),
            ("jsonb_array_element", [ScalarValue::Int32(Some(position))]) => self.steps.push(Step::Position(*position)),
            ("jsonb_extract_path", [ScalarValue::List(list)]) if list.is_valid(0) => {
                let keys = list.value(0);
                for key in keys.as_string_view_opt()?.iter().take(STEPS_MAX + 1) {
                    self.steps.push(Step::parse(copy_key(key?)?));
                }
            }
            ("jsonb_extract_path", keys) => {
                for key in keys {
                    self.steps.push(Step::parse(read_key(key)?));
                }
            }
            ("jsonb_typeof", []) => self.reading = Reading::Type,
            ("jsonb_exists", [key]) => self.reading = Reading::HasKey(read_key(key)?),
            _ => return None,
        }
        (self.steps.len() <= STEPS_MAX).then_some(self)
    }

    /// `rest`, applied to the `jsonb` that this extraction returns.
    #[must_use]
    pub fn append(&self, rest: &Extraction) -> Extraction {
        debug_assert!(self.is_json());
        Extraction { steps: [&self.steps[..], &rest.steps].concat(), reading: rest.reading.clone() }
    }

    /// `jsonb_typeof` at the end of the same path.
    #[must_use]
    pub fn to_type_name(&self) -> Extraction {
        self.read_as(Reading::Type)
    }

    pub fn is_json(&self) -> bool {
        self.reading == Reading::Json
    }

    pub fn is_whole(&self) -> bool {
        self.is_json() && self.steps.is_empty()
    }

    pub fn result_type(&self) -> SqlType {
        match self.reading {
            Reading::Json => SqlType::Jsonb,
            Reading::Text | Reading::Type => SqlType::Text,
            Reading::HasKey(_) => SqlType::Boolean,
        }
    }

    /// The tests that are all true exactly where this extraction's value contains `pattern`. None unless that is an object
    /// with a few leaves.
    pub fn split_containment(&self, pattern: &str) -> Option<Vec<LeafTest>> {
        let pattern = Value::parse(pattern).ok()?;
        let is_object = matches!(&pattern, Value::Object(members) if !members.is_empty());
        let mut tests = Vec::new();
        (self.is_json() && is_object).then(|| self.add_tests(&pattern, &mut tests))??;
        Some(tests)
    }

    fn add_tests(&self, pattern: &Value, tests: &mut Vec<LeafTest>) -> Option<()> {
        match pattern {
            Value::Object(members) if !members.is_empty() => {
                for (key, value) in members {
                    let mut member = self.clone();
                    member.steps.push(Step::Key(copy_key(key)?));
                    (member.steps.len() <= STEPS_MAX).then(|| member.add_tests(value, tests))??;
                }
            }
            Value::Object(_) | Value::List(_) => tests.push(LeafTest::Contains(self.clone(), pattern.shown())),
            Value::Number(number) => tests.push(LeafTest::HasNumber(self.clone(), number.clone())),
            Value::Null | Value::Bool(_) => tests.push(LeafTest::HasText(self.clone(), pattern.shown())),
            Value::Text(text) => {
                // As text, the path shares its column with `->>`. But there the string "1" looks like the number.
                tests.push(LeafTest::HasText(self.read_as(Reading::Text), text.clone()));
                if Value::parse(text).is_ok() {
                    tests.push(LeafTest::HasText(self.to_type_name(), scan::Kind::Text.name().to_string()));
                }
            }
        }
        (tests.len() <= LEAVES_MAX).then_some(())
    }

    fn read_as(&self, reading: Reading) -> Extraction {
        Extraction { steps: self.steps.clone(), reading }
    }

    /// The result references none of the documents' buffers.
    ///
    /// # Errors
    /// 53200 if it is too large for a batch.
    pub fn evaluate(&self, documents: &StringViewArray) -> Result<ArrayRef> {
        let found = documents.iter().map(|document| document.map_or(Ok(None), |document| self.find(document)));
        if let Reading::HasKey(key) = &self.reading {
            let tested = found.map(|value| value?.map(|value| has_key(value, key)).transpose());
            return Ok(Arc::new(tested.collect::<lexer::Result<BooleanArray>>().map_err(|e| *e)?));
        }
        let mut output = TextOutput::new(documents.len());
        for value in found {
            match (value.map_err(|e| *e)?, &self.reading) {
                (Some(value), Reading::Text) => output.push(scan::bare(value).map_err(|e| *e)?.as_deref())?,
                (Some(value), Reading::Type) => output.push(Some(scan::kind(value).map_err(|e| *e)?.name()))?,
                (value, _) => output.push(value)?,
            }
        }
        Ok(output.finish())
    }

    fn find<'a>(&self, document: &'a str) -> lexer::Result<Option<&'a str>> {
        let mut value = document.trim_ascii();
        for step in &self.steps {
            let next = match step {
                Step::Key(key) => walk::find_member(value, key, Keys::Unique)?,
                Step::Position(position) => walk::find_jsonb_item(value, *position),
                Step::KeyOrPosition(step) => walk::follow_path(value, [Some(step.as_str())].into_iter(), Keys::Unique)?,
            };
            let Some(next) = next else { return Ok(None) };
            value = next;
        }
        Ok(Some(value))
    }
}

impl Step {
    fn parse(step: String) -> Step {
        if walk::parse_position(&step).is_some() { Step::KeyOrPosition(step) } else { Step::Key(step) }
    }
}

fn read_key(value: &ScalarValue) -> Option<String> {
    copy_key(value.try_as_str()??)
}

fn copy_key(key: &str) -> Option<String> {
    (key.len() <= KEY_BYTES_MAX).then(|| key.to_string())
}

/// The operators that would follow a column. Extractions that differ are printed differently.
impl fmt::Display for Extraction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let escape = |key: &str| key.replace('\'', "''");
        for (number, step) in (1..).zip(&self.steps) {
            let arrow = if number == self.steps.len() && self.reading == Reading::Text { ">>" } else { ">" };
            match step {
                Step::Key(key) => write!(f, "-{arrow}'{}'", escape(key))?,
                Step::Position(position) => write!(f, "-{arrow}{position}")?,
                Step::KeyOrPosition(step) => write!(f, "#{arrow}'{{{step}}}'")?,
            }
        }
        match &self.reading {
            Reading::Text if self.steps.is_empty() => f.write_str("#>>'{}'"),
            Reading::Json | Reading::Text => Ok(()),
            Reading::Type => f.write_str(".type()"),
            Reading::HasKey(key) => write!(f, "?'{}'", escape(key)),
        }
    }
}
