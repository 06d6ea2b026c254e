//! Bounds the work of validating a message, before the validator starts: it cannot be interrupted, and references
//! can make its time exponential.
//!
//! The estimate follows every branch that the validator may take, and stops when the budget is spent.

use std::collections::HashMap;

use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

const REFERENCES: [&str; 3] = ["$ref", "$dynamicRef", "$recursiveRef"];
/// Keywords with a schema, or a list of them, for the same value.
const COMBINATORS: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];
/// Keywords with schemas for the same value, by the name of a field.
const DEPENDENCIES: [&str; 2] = ["dependencies", "dependentSchemas"];
const REFERENCES_MAX: usize = 256;
const STEPS_PER_BYTE: usize = 500;
/// Each step that fails holds an error in memory, so a long message gets only one step a byte beyond this.
const STEPS_MAX: usize = 1 << 20;
/// The most schemas that may be applied within one another. It bounds the stack.
const DEPTH_MAX: usize = 8192;

pub(crate) struct Workload {
    root: Value,
    /// The JSON pointers of the schemas that each reference may mean.
    targets: HashMap<String, Vec<String>>,
}

impl Workload {
    /// # Errors
    /// Why the references of the schema are refused.
    pub(crate) fn new(root: Value) -> Result<Workload, String> {
        let mut objects = Vec::new();
        list_objects(&root, String::new(), &mut objects);
        let references: Vec<_> = objects.iter().flat_map(|(_, object)| list_references(object)).collect();
        if references.len() > REFERENCES_MAX {
            return Err(format!("A schema may have {REFERENCES_MAX} references."));
        }
        let mut targets = HashMap::new();
        for reference in references {
            let found = resolve_reference(reference, &root, &objects);
            if found.is_empty() {
                return Err(format!("The reference \"{reference}\" leads out of the schema."));
            }
            targets.insert(reference.to_string(), found);
        }
        Ok(Workload { root, targets })
    }

    /// Whether the message, which has `bytes` of text, can be validated in time and on a bounded stack.
    pub(crate) fn is_affordable(&self, message: &Value, bytes: usize) -> bool {
        // Without references, the work is at most the size of the schema for each value.
        if self.targets.is_empty() {
            return true;
        }
        let budget = (STEPS_PER_BYTE * bytes).min(STEPS_MAX + bytes);
        let (mut pending, mut steps) = (vec![(&self.root, message, 0)], 0);
        while let Some((schema, value, depth)) = pending.pop() {
            let Value::Object(schema) = schema else { continue };
            self.visit_applications(schema, value, &mut |schema, value| {
                steps += 1;
                if steps <= budget {
                    pending.push((schema, value, depth + 1));
                }
            });
            if steps > budget || depth > DEPTH_MAX {
                return false;
            }
        }
        true
    }

    /// Calls `apply` with each subschema and the value that it may be applied to.
    fn visit_applications<'a>(
        &'a self,
        schema: &'a Map<String, Value>,
        value: &'a Value,
        apply: &mut impl FnMut(&'a Value, &'a Value),
    ) {
        if !has_type(schema, value) {
            return;
        }
        let is_declared = |name: &str| schema.get("properties").is_some_and(|declared| declared.get(name).is_some());
        for (keyword, argument) in schema {
            let (keyword, named) = (keyword.as_str(), argument.as_object());
            match (keyword, value) {
                _ if REFERENCES.contains(&keyword) => {
                    let pointers = argument.as_str().and_then(|reference| self.targets.get(reference));
                    let targets = pointers.into_iter().flatten().filter_map(|pointer| self.root.pointer(pointer));
                    targets.for_each(|target| apply(target, value));
                }
                _ if COMBINATORS.contains(&keyword) => {
                    let all = argument.as_array().map_or(std::slice::from_ref(argument), Vec::as_slice);
                    all.iter().for_each(|schema| apply(schema, value));
                }
                (_, Value::Object(_)) if DEPENDENCIES.contains(&keyword) => {
                    named.into_iter().flat_map(Map::values).for_each(|schema| apply(schema, value));
                }
                ("properties", Value::Object(fields)) => {
                    let pairs = fields.iter().filter_map(|(name, field)| Some((argument.get(name)?, field)));
                    pairs.for_each(|(schema, field)| apply(schema, field));
                }
                ("patternProperties", Value::Object(fields)) => {
                    for schema in named.into_iter().flat_map(Map::values) {
                        fields.values().for_each(|field| apply(schema, field));
                    }
                }
                ("additionalProperties" | "unevaluatedProperties", Value::Object(fields)) => {
                    fields.iter().filter(|(name, _)| !is_declared(name)).for_each(|(_, field)| apply(argument, field));
                }
                ("propertyNames", Value::Object(fields)) => fields.keys().for_each(|_| apply(argument, &ANY_TEXT)),
                (
                    "items" | "prefixItems" | "additionalItems" | "unevaluatedItems" | "contains",
                    Value::Array(items),
                ) => match argument {
                    Value::Array(all) => all.iter().zip(items).for_each(|(schema, item)| apply(schema, item)),
                    schema => items.iter().for_each(|item| apply(schema, item)),
                },
                _ => {}
            }
        }
    }
}

static ANY_TEXT: Value = Value::String(String::new());

/// The validator stops at a wrong type. Old drafts ignore a type beside a reference.
fn has_type(schema: &Map<String, Value>, value: &Value) -> bool {
    match schema.get("type").and_then(Value::as_str).filter(|_| !schema.contains_key("$ref")) {
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        _ => true,
    }
}

fn list_references(object: &Map<String, Value>) -> impl Iterator<Item = &str> {
    REFERENCES.iter().filter_map(|keyword| object.get(*keyword)?.as_str())
}

/// Lists all objects of a document, each with its JSON pointer.
fn list_objects<'a>(value: &'a Value, pointer: String, objects: &mut Vec<(String, &'a Map<String, Value>)>) {
    match value {
        Value::Array(items) => {
            items
                .iter()
                .enumerate()
                .for_each(|(index, item)| list_objects(item, format!("{pointer}/{index}"), objects));
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                list_objects(field, format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")), objects);
            }
            objects.push((pointer, fields));
        }
        _ => {}
    }
}

/// Returns a superset of the targets: it ignores the scope of the reference, and compares only the last segment of an address.
fn resolve_reference(reference: &str, root: &Value, objects: &[(String, &Map<String, Value>)]) -> Vec<String> {
    let (address, fragment) = reference.split_once('#').unwrap_or((reference, ""));
    let fragment = percent_decode_str(fragment).decode_utf8_lossy();
    let mut found = Vec::new();
    for (pointer, object) in objects {
        let mut ids = ["$id", "id"].iter().filter_map(|keyword| object.get(*keyword)?.as_str());
        if fragment.is_empty() || fragment.starts_with('/') {
            let mut addresses = ids.map(|id| id.split('#').next().unwrap_or(id)).filter(|id| !id.is_empty());
            let is_base = match address.rsplit('/').next() {
                None | Some("" | "." | "..") => pointer.is_empty() || addresses.next().is_some(),
                name => addresses.any(|id| id.rsplit('/').next() == name),
            };
            let target = is_base.then(|| format!("{pointer}{fragment}"));
            found.extend(target.filter(|target| root.pointer(target).is_some()));
        } else {
            let has_anchor = |keyword| object.get(keyword).and_then(Value::as_str) == Some(&fragment);
            let is_named = ids.any(|id| id.split_once('#').is_some_and(|(_, name)| name == fragment));
            found.extend((is_named || has_anchor("$anchor") || has_anchor("$dynamicAnchor")).then(|| pointer.clone()));
        }
    }
    found
}
