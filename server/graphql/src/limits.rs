//! Bounds the work of a document before it is validated. Fragments can make a short text select billions of fields.

use std::collections::HashMap;

use async_graphql::parser::types::{ExecutableDocument, Selection, SelectionSet};
use async_graphql::{Request, SelectionField, ServerError};
use sightline_storage::error::SqlState;

use crate::tokens::{rewrite_strings, split_tokens};
use crate::values::parse_exact;
use crate::{Checked, refuse_document};

const TEXT_BYTES_MAX: usize = 64 << 10;
/// Bounds the nesting of values, which the parser follows by recursion.
const BRACKETS_MAX: usize = 400;
/// With fragments expanded.
const SELECTIONS_MAX: usize = 1000;
const DEPTH_MAX: usize = 10;
/// Also counts fragments and `ofType`.
const NESTING_MAX: usize = 32;
const ALIAS_BYTES_MAX: usize = 128;

pub(crate) fn check_request(request: &mut Request) -> Checked<()> {
    if request.query.len() > TEXT_BYTES_MAX {
        return Err(refuse(format!("the document is larger than {TEXT_BYTES_MAX} bytes; pass data as variables")));
    }
    if request.query.matches(['[', '{']).count() > BRACKETS_MAX {
        return Err(refuse(format!("the document has more than {BRACKETS_MAX} brackets; pass data as variables")));
    }
    if let Some(number) = find_rounded_number(&request.query) {
        return Err(refuse(format!("the number {number:.40} does not fit into 64 bits; pass it as a variable")));
    }
    request.query = rewrite_strings(&request.query);
    let document = request.parsed_query()?;
    let mut walk = Walk { document, selections: 0 };
    // Validation also follows the fragments that nothing uses.
    let fragments = document.fragments.values().map(|fragment| &fragment.node.selection_set.node);
    let operations = document.operations.iter().map(|(_, operation)| &operation.node.selection_set.node);
    operations.chain(fragments).try_for_each(|set| walk.visit(set, 0, 0))
}

/// The first number outside strings and comments that the parser would round.
fn find_rounded_number(text: &str) -> Option<&str> {
    split_tokens(text).find(|token| {
        let is_number = token.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit());
        is_number && token.parse::<f64>().is_ok() && parse_exact(token).is_none()
    })
}

struct Walk<'a> {
    document: &'a ExecutableDocument,
    selections: usize,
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
    refuse_document(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
}

/// How often aliases repeat any one value below a field.
pub(crate) fn count_copies(field: SelectionField) -> usize {
    let mut copies = HashMap::new();
    for inner in field.selection_set() {
        *copies.entry(inner.name()).or_insert(0) += count_copies(inner);
    }
    copies.into_values().max().unwrap_or(1)
}
