//! Bounds the work of a document before it is validated. Fragments can make a short text select billions of fields.

use std::collections::{HashMap, HashSet};

use async_graphql::parser::types::{ExecutableDocument, Selection, SelectionSet};
use async_graphql::{Request, SelectionField, ServerError};
use sightline_storage::error::SqlState;

use super::set_code;

const TEXT_BYTES_MAX: usize = 64 << 10;
/// Bounds the nesting of values, which the parser follows by recursion.
const BRACKETS_MAX: usize = 400;
/// With fragments expanded.
const SELECTIONS_MAX: usize = 1000;
const DEPTH_MAX: usize = 10;
/// Also counts fragments and `ofType`.
const NESTING_MAX: usize = 32;
const ROOT_FIELDS_MAX: usize = 20;
const ALIAS_BYTES_MAX: usize = 128;

type Checked<T> = Result<T, Box<ServerError>>;

/// Returns the names of the root fields; none if the schema is inspected, which needs all of them.
pub(super) fn check_request(request: &mut Request) -> Checked<Option<HashSet<String>>> {
    if request.query.len() > TEXT_BYTES_MAX {
        return Err(refuse(format!("the document is larger than {TEXT_BYTES_MAX} bytes; pass data as variables")));
    }
    if request.query.matches(['[', '{']).count() > BRACKETS_MAX {
        return Err(refuse(format!("the document has more than {BRACKETS_MAX} brackets; pass data as variables")));
    }
    let document = request.parsed_query()?;
    let mut walk = Walk { document, selections: 0, roots: Vec::new() };
    let mut wanted = HashSet::new();
    for (_, operation) in document.operations.iter() {
        walk.visit(&operation.node.selection_set.node, 0, 0)?;
        if walk.roots.len() > ROOT_FIELDS_MAX {
            return Err(refuse(format!("an operation can have at most {ROOT_FIELDS_MAX} root fields")));
        }
        wanted.extend(walk.roots.drain(..).map(String::from));
    }
    // Validation also follows those that nothing uses.
    for fragment in document.fragments.values() {
        walk.visit(&fragment.node.selection_set.node, 0, 0)?;
    }
    Ok(Some(wanted).filter(|wanted| !wanted.contains("__schema") && !wanted.contains("__type")))
}

struct Walk<'a> {
    document: &'a ExecutableDocument,
    selections: usize,
    roots: Vec<&'a str>,
}

impl<'a> Walk<'a> {
    fn visit(&mut self, set: &'a SelectionSet, depth: usize, nesting: usize) -> Checked<()> {
        for selection in &set.items {
            self.selections += 1;
            if self.selections > SELECTIONS_MAX {
                return Err(refuse(format!("the document selects more than {SELECTIONS_MAX} fields and fragments")));
            }
            if nesting >= NESTING_MAX {
                return Err(refuse(format!("fields and fragments are nested more than {NESTING_MAX} deep")));
            }
            let (inner, depth) = match &selection.node {
                Selection::Field(field) => {
                    let name = field.node.name.node.as_str();
                    // The usual introspection query follows a long chain of `ofType`, which has no branches.
                    let inner_depth = depth + usize::from(name != "ofType");
                    if inner_depth > DEPTH_MAX {
                        return Err(refuse(format!("fields are nested more than {DEPTH_MAX} deep")));
                    }
                    if field.node.alias.as_ref().is_some_and(|alias| alias.node.len() > ALIAS_BYTES_MAX) {
                        return Err(refuse(format!("an alias is longer than {ALIAS_BYTES_MAX} bytes")));
                    }
                    self.roots.extend((depth == 0).then_some(name));
                    (&field.node.selection_set, inner_depth)
                }
                Selection::InlineFragment(fragment) => (&fragment.node.selection_set, depth),
                Selection::FragmentSpread(spread) => match self.document.fragments.get(&spread.node.fragment_name.node)
                {
                    Some(fragment) => (&fragment.node.selection_set, depth),
                    None => continue,
                },
            };
            self.visit(&inner.node, depth, nesting + 1)?;
        }
        Ok(())
    }
}

fn refuse(message: String) -> Box<ServerError> {
    let mut error = ServerError::new(message, None);
    set_code(&mut error, SqlState::PROGRAM_LIMIT_EXCEEDED);
    Box::new(error)
}

/// How often aliases repeat any one value below a field.
pub(super) fn count_copies(field: SelectionField) -> usize {
    let mut copies = HashMap::new();
    for inner in field.selection_set() {
        *copies.entry(inner.name()).or_insert(0) += count_copies(inner);
    }
    copies.into_values().max().unwrap_or(1)
}
