//! Prepares the operation of a request, where the library departs from GraphQL's rules: its directives ignore the defaults of
//! variables, it accepts a missing required variable, and it runs a field as often as it is selected.

use async_graphql::parser::types::{BaseType, ExecutableDocument, Field, OperationType, Selection, SelectionSet};
use async_graphql::{Number, Request, Value};
use sightline_storage::error::SqlState;

use crate::{Checked, refuse_document};

const ROOT_FIELDS_MAX: usize = 20;

/// A root field.
pub(crate) struct Root {
    /// Its alias, or else its name.
    pub key: String,
    pub name: String,
    pub is_repeated: bool,
    pub is_mutation: bool,
}

/// Completes the variables, and returns the root fields in the order of the response. The document must be within the limits.
pub(crate) fn prepare_operation(request: &mut Request) -> Checked<Vec<Root>> {
    let document = request.parsed_query()?.clone();
    let wanted = request.operation_name.as_deref();
    let mut operations = document.operations.iter();
    let found = operations.find(|(name, _)| wanted.is_none_or(|wanted| name.is_some_and(|name| name == wanted)));
    // The library reports an unknown operation, and several without a name to choose one.
    let Some((_, operation)) = found else { return Ok(Vec::new()) };
    for definition in operation.node.variable_definitions.iter().map(|definition| &definition.node) {
        let name = &definition.name.node;
        if let Some(default) = &definition.default_value {
            request.variables.entry(name.clone()).or_insert_with(|| default.node.clone());
        }
        // A number with more digits than a double has become a string.
        if matches!(&definition.var_type.node.base, BaseType::Named(ty) if ty == "Float")
            && let Some(Value::String(text)) = request.variables.get(name)
            && let Some(number) = text.parse().ok().and_then(Number::from_f64)
        {
            request.variables.insert(name.clone(), Value::Number(number));
        }
        if !definition.var_type.node.nullable && request.variables.get(name).is_none_or(|value| *value == Value::Null) {
            return Err(refuse_document(
                SqlState::INVALID_PARAMETER_VALUE,
                format!("the variable ${name} needs a value"),
            ));
        }
    }
    let mut fields = Vec::new();
    collect_fields(&document, &operation.node.selection_set.node, &mut fields);
    check_conditions(request, &document)?;
    list_roots(&fields, operation.node.ty == OperationType::Mutation)
}

/// The library takes a condition that is not a Boolean for false, and drops the directive before it validates.
fn check_conditions(request: &Request, document: &ExecutableDocument) -> Checked<()> {
    let operations = document.operations.iter().filter(|(name, _)| {
        request.operation_name.as_deref().is_none_or(|wanted| name.is_some_and(|name| name == wanted))
    });
    let mut sets = operations.map(|(_, operation)| &operation.node.selection_set.node).collect::<Vec<_>>();
    while let Some(set) = sets.pop() {
        for selection in set.items.iter().map(|selection| &selection.node) {
            for directive in selection.directives().iter().map(|directive| &directive.node) {
                let name = directive.name.node.as_str();
                let read = |variable| request.variables.get(&variable).cloned().ok_or(());
                let condition = directive.get_argument("if").map(|value| value.node.clone().into_const_with(read));
                if matches!(name, "skip" | "include") && !matches!(condition, Some(Ok(Value::Boolean(_)))) {
                    let message = format!("the condition of @{name} must be true or false");
                    return Err(refuse_document(SqlState::INVALID_PARAMETER_VALUE, message));
                }
            }
            sets.extend(find_inner(document, selection));
        }
    }
    Ok(())
}

fn find_inner<'a>(document: &'a ExecutableDocument, selection: &'a Selection) -> Option<&'a SelectionSet> {
    Some(match selection {
        Selection::Field(field) => &field.node.selection_set.node,
        Selection::InlineFragment(fragment) => &fragment.node.selection_set.node,
        Selection::FragmentSpread(spread) => {
            &document.fragments.get(&spread.node.fragment_name.node)?.node.selection_set.node
        }
    })
}

fn collect_fields<'a>(document: &'a ExecutableDocument, set: &'a SelectionSet, fields: &mut Vec<&'a Field>) {
    for selection in set.items.iter().map(|selection| &selection.node) {
        match selection {
            Selection::Field(field) => fields.push(&field.node),
            fragment => {
                find_inner(document, fragment).into_iter().for_each(|set| collect_fields(document, set, fields))
            }
        }
    }
}

fn list_roots(fields: &[&Field], is_mutation: bool) -> Checked<Vec<Root>> {
    if fields.len() > ROOT_FIELDS_MAX {
        let message = format!("an operation can have at most {ROOT_FIELDS_MAX} root fields");
        return Err(refuse_document(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let mut roots = Vec::<Root>::new();
    for field in fields {
        let key = field.response_key().node.as_str();
        let same_key = fields.iter().filter(|other| other.response_key().node == key);
        if same_key.clone().any(|other| !is_same_call(field, other)) {
            let message =
                format!("the fields called \"{key}\" differ in their name or arguments; give each an alias of its own");
            return Err(refuse_document(SqlState::SYNTAX_ERROR, message));
        }
        if roots.iter().all(|root| root.key != key) {
            roots.push(Root {
                key: key.to_string(),
                name: field.name.node.to_string(),
                is_repeated: same_key.count() > 1,
                is_mutation,
            });
        }
    }
    Ok(roots)
}

fn is_same_call(a: &Field, b: &Field) -> bool {
    a.name.node == b.name.node
        && a.arguments.len() == b.arguments.len()
        && a.arguments
            .iter()
            .all(|(name, value)| b.get_argument(&name.node).is_some_and(|other| other.node == value.node))
}
