//! SQL's NULL in templates: it is neither less nor greater than anything, and `default` replaces it.
//!
//! minijinja orders values of different kinds, and has no hook for operators. So each operand of `<`, `<=`, `>` and `>=` is passed
//! through a filter that turns NULL into the value which makes the comparison false. An expression such as `born[:4]` makes an
//! ordinary '' of a blank, so a computed operand that is '' counts as NULL.

use std::borrow::Cow;
use std::cmp::Ordering;

use minijinja::machinery::{Span, Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Kwargs, Object, ObjectRepr, Rest, Serde, ValueOrKwargs};
use minijinja::{Environment, State, Value, filters};
use serde_json::Value as Json;

const LOWEST: &str = "_null_lowest";
const HIGHEST: &str = "_null_highest";
const NULL_IF_EMPTY: &str = "_null_if_empty";

type OrderTest = (&'static [&'static str], fn(Ordering) -> bool);

/// For `is` and `select`.
const ORDER_TESTS: [OrderTest; 4] = [
    (&["lt", "lessthan", "<"], Ordering::is_lt),
    (&["le", "<="], Ordering::is_le),
    (&["gt", "greaterthan", ">"], Ordering::is_gt),
    (&["ge", ">="], Ordering::is_ge),
];

/// Sorts after strings, numbers, lists and maps.
#[derive(Debug)]
struct Highest;

impl Object for Highest {
    fn repr(self: &std::sync::Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
}

/// The fields, with each NULL member of their objects as a *blank*, which is `none` but prints, joins and counts as ''.
pub(super) fn blank_nulls(fields: &Json) -> Value {
    // No text from a row is marked safe, so the mark tells a blank from an empty text.
    let blank =
        |value: &Json| if value.is_null() { Value::from_safe_string(String::new()) } else { Serde(value).into() };
    Value::from_pairs(fields.as_object().into_iter().flatten().map(|(name, field)| match field.as_object() {
        Some(members) => (name.as_str(), Value::from_pairs(members.iter().map(|(k, v)| (k.as_str(), blank(v))))),
        None => (name.as_str(), blank(field)),
    }))
}

pub(super) fn is_null(value: &Value) -> bool {
    value.is_none() || value.is_safe() && value.as_str() == Some("")
}

pub(super) fn add_null_rules(environment: &mut Environment<'_>) {
    environment.add_test("none", is_null);
    environment
        .add_filter(HIGHEST, |value: &Value| if is_null(value) { Value::from_object(Highest) } else { value.clone() });
    for (names, holds) in ORDER_TESTS {
        for name in names {
            environment.add_test(*name, move |a: &Value, b: &Value| !is_null(a) && !is_null(b) && holds(a.cmp(b)));
        }
    }
    let unblank = |value: &Value| if is_null(value) { Value::from(()) } else { value.clone() };
    environment.add_filter(
        "int",
        move |state: &State, value: &Value, or: Option<Value>, base: Option<u32>, named: Kwargs| {
            filters::int(state, &unblank(value), or, base, named)
        },
    );
    environment.add_filter("float", move |state: &State, value: &Value, or: Option<Value>, named: Kwargs| {
        filters::float(state, &unblank(value), or, named)
    });
    environment.add_filter(LOWEST, unblank);
    environment
        .add_filter(NULL_IF_EMPTY, |value: Value| if value.as_str() == Some("") { Value::from(()) } else { value });
    for name in ["default", "d"] {
        environment.add_filter(name, |state: &State, value: &Value, arguments: Rest<Value>| {
            filters::default(state, if is_null(value) { &Value::UNDEFINED } else { value }, arguments)
        });
    }
    environment.add_filter("format", |state: &mut State, pattern: &Value, arguments: Rest<ValueOrKwargs>| {
        // `%s` takes NULL as any other value; a pattern for a number does not.
        let null = arguments.iter().map(|argument| argument.clone().into_value()).find(is_null);
        filters::format(state, pattern, arguments).or_else(|error| null.ok_or(error))
    });
    environment.add_filter("abs", |value: Value| if is_null(&value) { Ok(value) } else { filters::abs(value) });
    environment.add_filter("round", |value: Value, digits: Option<i32>, method: Option<&str>, named: Kwargs| {
        if is_null(&value) { Ok(value) } else { filters::round(value, digits, method, named) }
    });
}

/// The source with its comparisons guarded, and `== none` as a test. Line numbers stay the same.
pub(super) fn guard_comparisons(source: &str) -> Cow<'_, str> {
    let Ok(tokens) = tokenize(source, false, SyntaxConfig::default()).collect::<Result<Vec<_>, _>>() else {
        return source.into();
    };
    // Each is the start and the end of a text, and what replaces it.
    let mut edits = Vec::new();
    // For each open bracket: the first token of the current operand, and its filter if it follows a comparison.
    let mut operands = vec![(0, None)];
    for (place, (token, span)) in tokens.iter().enumerate() {
        let previous = place.checked_sub(1).map(|place| &tokens[place].0);
        let (left, right) = match token {
            Token::Lt | Token::Lte => (Some(HIGHEST), Some(LOWEST)),
            Token::Gt | Token::Gte => (Some(LOWEST), Some(HIGHEST)),
            _ => (None, None),
        };
        if let Some(operand) = operands.last_mut().filter(|_| left.is_some() || divides_operands(previous, token)) {
            let (first, filter) = std::mem::replace(operand, (place + 1, right));
            guard_operand(&tokens[first..place], filter.into_iter().chain(left).collect(), &mut edits);
        }
        match (token, tokens.get(place + 1)) {
            (Token::ParenOpen | Token::BracketOpen | Token::BraceOpen, _) => operands.push((place + 1, None)),
            (Token::ParenClose | Token::BracketClose | Token::BraceClose, _) => _ = operands.pop(),
            (Token::Eq | Token::Ne, Some((Token::Ident("none" | "None"), none))) => {
                let test = if matches!(token, Token::Eq) { " is none" } else { " is not none" };
                edits.push((span.start_offset as usize, none.end_offset as usize, test.to_string()));
            }
            _ => {}
        }
    }
    edits.sort_by_key(|(start, end, _)| (*start, *end));
    let (mut guarded, mut copied) = (String::new(), 0);
    for (start, end, text) in edits {
        guarded.extend([&source[copied.min(start)..start], text.as_str()]);
        copied = copied.max(end);
    }
    if copied == 0 { source.into() } else { (guarded + &source[copied..]).into() }
}

fn guard_operand(tokens: &[(Token<'_>, Span)], mut filters: Vec<&str>, edits: &mut Vec<(usize, usize, String)>) {
    let Some(((_, first), (_, last))) = tokens.first().zip(tokens.last()).filter(|_| !filters.is_empty()) else {
        return;
    };
    let is_as_written = match tokens {
        [(only, _)] => !matches!(only, Token::Ident(_)),
        _ => tokens.iter().all(|(token, _)| matches!(token, Token::Ident(_) | Token::Dot)),
    };
    if !is_as_written {
        filters.insert(0, NULL_IF_EMPTY);
    }
    // Right after the operand, because the next token may begin with a sign that trims white space.
    let (start, end) = (first.start_offset as usize, last.end_offset as usize);
    edits.extend([(start, start, "(".to_string()), (end, end, format!(")|{} ", filters.join("|")))]);
}

fn divides_operands(previous: Option<&Token<'_>>, token: &Token<'_>) -> bool {
    use Token::*;
    match (previous, token) {
        (Some(Dot), _) | (Some(Ident("is")), Ident("not")) => false,
        (Some(BlockStart), _) | (_, Ident("and" | "or" | "if" | "else" | "in" | "not" | "recursive")) => true,
        (_, VariableStart | VariableEnd | BlockEnd | ParenClose | BracketClose | BraceClose) => true,
        _ => matches!(token, Comma | Colon | Assign | Eq | Ne),
    }
}
