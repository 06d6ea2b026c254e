//! SQL's NULL in templates: it is neither less nor greater than anything, and `default` replaces it.
//!
//! minijinja orders values of different kinds, and has no hook for operators. So each operand of `<`, `<=`, `>` and `>=` is passed
//! through a filter that turns NULL into the value which makes the comparison false.

use std::borrow::Cow;
use std::cmp::Ordering;

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Kwargs, Object, ObjectRepr, Rest, Serde};
use minijinja::{Environment, State, Value, filters};
use serde_json::Value as Json;

const LOWEST: &str = "_null_lowest";
const HIGHEST: &str = "_null_highest";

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

fn is_null(value: &Value) -> bool {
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
    for name in ["default", "d"] {
        environment.add_filter(name, |state: &State, value: &Value, arguments: Rest<Value>| {
            filters::default(state, if is_null(value) { &Value::UNDEFINED } else { value }, arguments)
        });
    }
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
    let (mut guarded, mut copied) = (String::new(), 0);
    // The filter that the right operand needs, for each open bracket.
    let mut pending = vec![None];
    for (place, (token, span)) in tokens.iter().enumerate() {
        let is_attribute = place > 0 && matches!(tokens[place - 1].0, Token::Dot);
        let sides = match token {
            Token::Lt | Token::Lte => Some((HIGHEST, LOWEST)),
            Token::Gt | Token::Gte => Some((LOWEST, HIGHEST)),
            _ => None,
        };
        let ended =
            (sides.is_some() || !is_attribute && ends_operand(token)).then(|| pending.last_mut()?.take()).flatten();
        for filter in ended.into_iter().chain(sides.map(|(left, _)| left)) {
            // Right after the operand, because the next token may begin with a sign that trims white space.
            let end = tokens[place.saturating_sub(1)].1.end_offset as usize;
            guarded += &format!("{}|{filter} ", &source[copied.min(end)..end]);
            copied = end;
        }
        match (token, tokens.get(place + 1)) {
            (Token::ParenOpen | Token::BracketOpen | Token::BraceOpen, _) => pending.push(None),
            (Token::ParenClose | Token::BracketClose | Token::BraceClose, _) => drop(pending.pop()),
            (Token::Eq | Token::Ne, Some((Token::Ident("none" | "None"), none))) => {
                let test = if matches!(token, Token::Eq) { " is none" } else { " is not none" };
                guarded += &format!("{}{test}", &source[copied..span.start_offset as usize]);
                copied = none.end_offset as usize;
            }
            _ => {}
        }
        if let (Some((_, right)), Some(slot)) = (sides, pending.last_mut()) {
            *slot = Some(right);
        }
    }
    if copied == 0 { source.into() } else { (guarded + &source[copied..]).into() }
}

fn ends_operand(token: &Token<'_>) -> bool {
    use Token::*;
    matches!(token, VariableEnd | BlockEnd | ParenClose | BracketClose | BraceClose | Comma | Colon | Eq | Ne)
        || matches!(token, Ident("and" | "or" | "if" | "else" | "in" | "not" | "is" | "recursive"))
}
