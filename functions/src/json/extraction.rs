//! A chain of accessors with constant arguments, such as `->'order'->0->>'sku'`, as one pass over `jsonb` documents.
//!
//! No document makes it fail, so a scan may compute it for rows that the query never sees.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, StringViewArray, UInt32Array};
use arrow::compute::take;
use datafusion_common::{HashMap, Result, ScalarValue};
use sightline_types::json::lexer;
use sightline_types::json::value::Value;
use sightline_types::json::walk::{self, Keys};
use sightline_types::sql_type::SqlType;

use super::contains::has_key;
use super::path::list_read_members;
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
    /// The value with only these chains of keys in its objects. They are sorted, and none is the beginning of another.
    Members(Vec<Vec<String>>),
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

    /// The part of this extraction's value on which a function of a `jsonpath` has the same result. None for another function, and
    /// unless the path reads only a few members.
    pub fn select_members(&self, function: &str, path: &str) -> Option<Extraction> {
        let tests_existence = function.strip_prefix("jsonb_path_").filter(|_| self.is_json())?.starts_with("exists");
        let chains = list_read_members(path, tests_existence).filter(|chains| chains.len() <= LEAVES_MAX)?;
        let is_short =
            |keys: &Vec<String>| keys.len() <= STEPS_MAX && keys.iter().all(|key| key.len() <= KEY_BYTES_MAX);
        chains.iter().all(is_short).then(|| self.read_as(Reading::Members(chains)))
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

    /// Whether it is `#>> '{}'`.
    pub fn is_whole_text(&self) -> bool {
        self.reading == Reading::Text && self.steps.is_empty()
    }

    /// The chains of keys whose values it needs of an object, apart from that object's own keys. None if it may need any.
    pub fn list_needed_members(&self) -> Option<&[Vec<String>]> {
        match &self.reading {
            Reading::Type | Reading::HasKey(_) if self.steps.is_empty() => Some(&[]),
            Reading::Members(chains) if self.steps.is_empty() => Some(chains),
            _ => None,
        }
    }

    /// Its first steps, as far as they can only be keys of objects.
    pub fn list_leading_keys(&self) -> Vec<&str> {
        self.steps.iter().map_while(|step| if let Step::Key(key) = step { Some(key.as_str()) } else { None }).collect()
    }

    /// What remains after so many steps.
    #[must_use]
    pub fn skip_steps(&self, count: usize) -> Extraction {
        Extraction { steps: self.steps[count..].to_vec(), reading: self.reading.clone() }
    }

    pub fn result_type(&self) -> SqlType {
        match self.reading {
            Reading::Json | Reading::Members(_) => SqlType::Jsonb,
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
        match find_distinct(documents) {
            Some((first_rows, codes)) => {
                Ok(take(&self.evaluate_rows(take(documents, &first_rows, None)?.as_string_view())?, &codes, None)?)
            }
            None => self.evaluate_rows(documents),
        }
    }

    fn evaluate_rows(&self, documents: &StringViewArray) -> Result<ArrayRef> {
        let found = documents.iter().map(|document| document.map_or(Ok(None), |document| self.find(document)));
        if let Reading::HasKey(key) = &self.reading {
            let tested = found.map(|value| value?.map(|value| has_key(value, key)).transpose());
            return Ok(Arc::new(tested.collect::<lexer::Result<BooleanArray>>().map_err(|e| *e)?));
        }
        let (mut output, mut buffer) = (TextOutput::new(documents.len()), String::new());
        for value in found {
            match (value.map_err(|e| *e)?, &self.reading) {
                (Some(value), Reading::Text) => output.push(scan::bare(value).map_err(|e| *e)?.as_deref())?,
                (Some(value), Reading::Type) => output.push(Some(scan::kind(value).map_err(|e| *e)?.name()))?,
                (Some(value), Reading::Members(chains)) => {
                    buffer.clear();
                    write_members(value, chains, 0, &mut buffer).map_err(|e| *e)?;
                    output.push(Some(&buffer))?;
                }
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

/// Writes a value with only the members that chains name, which agree in their first `depth` keys.
fn write_members(value: &str, chains: &[Vec<String>], depth: usize, out: &mut String) -> lexer::Result<()> {
    let Some(members) = walk::list_members(value).filter(|_| chains.iter().all(|keys| keys.len() > depth)) else {
        out.push_str(value);
        return Ok(());
    };
    let mut separator = "";
    out.push('{');
    for (key, member) in members {
        for group in chains.chunk_by(|a, b| a[depth] == b[depth]) {
            if walk::is_string(key, &group[0][depth])? {
                out.extend([std::mem::replace(&mut separator, ", "), key, ": "]);
                write_members(member, group, depth + 1, out)?;
            }
        }
    }
    out.push('}');
    Ok(())
}

/// For documents that come from a dictionary, and so share their text: the first row of each, and each row's position among these.
fn find_distinct(documents: &StringViewArray) -> Option<(UInt32Array, UInt32Array)> {
    let stored = documents.data_buffers().iter().map(|buffer| buffer.len()).sum::<usize>();
    if documents.total_buffer_bytes_used() <= stored * 2 {
        return None;
    }
    let (mut known, mut first_rows) = (HashMap::new(), Vec::new());
    let find_code = |(row, view): (u32, &u128)| {
        documents.is_valid(row as usize).then(|| {
            *known.entry(*view).or_insert_with(|| {
                first_rows.push(row);
                first_rows.len() as u32 - 1
            })
        })
    };
    let codes = (0..).zip(documents.views()).map(find_code).collect();
    Some((first_rows.into(), codes))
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
            Reading::Members(chains) => {
                let print = |keys: &Vec<String>| Vec::from_iter(keys.iter().map(|key| escape(key))).join("'.'");
                write!(
                    f,
                    ".only({})",
                    Vec::from_iter(chains.iter().map(|keys| format!("'{}'", print(keys)))).join(", ")
                )
            }
        }
    }
}
