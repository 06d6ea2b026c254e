//! Converts between the API's JSON, whose numbers are exact, and GraphQL's values, whose numbers have 64 bits.

use async_graphql::{Name, Number, Value};
use sightline_server_http::json::Json;

/// A number that would be rounded becomes a string.
pub(crate) fn from_json(json: Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Boolean(value),
        Json::Number(text) => parse_exact(&text).map_or_else(|| Value::String(text), Value::Number),
        Json::Text(text) => Value::String(text),
        Json::Array(items) => Value::List(items.into_iter().map(from_json).collect()),
        Json::Object(members) => {
            Value::Object(members.into_iter().map(|(key, value)| (Name::new(key), from_json(value))).collect())
        }
    }
}

/// None if the number would be rounded.
pub(crate) fn parse_exact(text: &str) -> Option<Number> {
    text.parse::<Number>().ok().filter(|number| list_digits(&number.to_string()) == list_digits(text))
}

/// The significant digits of a number.
fn list_digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    mantissa.replace(['-', '.'], "").trim_matches('0').to_string()
}

pub(crate) fn to_json(value: &Value) -> Json {
    match value {
        Value::Null | Value::Binary(_) => Json::Null,
        Value::Boolean(value) => Json::Bool(*value),
        Value::Number(number) => Json::Number(number.to_string()),
        Value::String(text) => Json::Text(text.clone()),
        Value::Enum(name) => Json::Text(name.to_string()),
        Value::List(items) => Json::Array(items.iter().map(to_json).collect()),
        Value::Object(members) => {
            Json::Object(members.iter().map(|(key, value)| (key.to_string(), to_json(value))).collect())
        }
    }
}

/// It counts itself and all that it holds.
pub(crate) fn count_values(value: &Value) -> usize {
    1 + match value {
        Value::List(items) => items.iter().map(count_values).sum(),
        Value::Object(members) => members.values().map(count_values).sum(),
        _ => 0,
    }
}

/// Removes a member of an object. It is null if there is none.
pub(crate) fn take_member(object: &mut Value, key: &str) -> Value {
    let Value::Object(members) = object else { return Value::Null };
    members.get_mut(key).map(std::mem::take).unwrap_or_default()
}

pub(crate) fn build_object<const N: usize>(members: [(&str, Value); N]) -> Value {
    Value::Object(members.into_iter().map(|(key, value)| (Name::new(key), value)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_never_rounded() {
        let convert = |text: &str| from_json(Json::Number(text.to_string()));
        for exact in ["0", "-0.0", "1.50", "100", "0.1", "1e300", "0.30000000000000004", "18446744073709551615"] {
            assert!(matches!(convert(exact), Value::Number(_)), "{exact}");
        }
        for inexact in ["18446744073709551617", "0.12345678901234567890", "1e999", "1e-999"] {
            assert_eq!(convert(inexact), Value::from(inexact));
        }
    }
}
