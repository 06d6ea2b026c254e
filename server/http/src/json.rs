//! The JSON of requests. Numbers keep their digits, which `serde_json` would round to those of a double.

use std::collections::HashSet;

use sightline_storage::error::{Error, Result, SqlState};
use sightline_types::function_error::{FunctionError, from_function};
use sightline_types::json::lexer::{Lexer, Token, unescape};
use sightline_types::json::value::write_text;

use crate::envelope::Failure;

/// How deep arrays and objects may nest.
pub const DEPTH_MAX: usize = 64;
/// Bounds the memory of a parsed document, in which `0,` takes far more than two bytes.
pub const VALUES_MAX: usize = 500_000;

#[derive(Clone, Debug, PartialEq)]
pub enum Json {
    Null,
    Bool(bool),
    /// As it was written.
    Number(String),
    Text(String),
    Array(Vec<Json>),
    /// In the order of the text. No key occurs twice.
    Object(Vec<(String, Json)>),
}

impl Json {
    /// # Errors
    /// 22P02 for invalid JSON, 22P05 for `\u0000`, 22030 for a repeated key, 54001 and 54000 beyond the limits.
    pub fn parse(text: &str) -> Result<Json> {
        let mut parser = Parser { lexer: Lexer::new(text, true).map_err(convert_error)?, values: 0 };
        let value = parser.read_value(0)?;
        parser.lexer.finish().map_err(convert_error)?;
        Ok(value)
    }

    /// Appends it as JSON.
    pub fn write(&self, out: &mut String) {
        match self {
            Json::Null => out.push_str("null"),
            Json::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            Json::Number(digits) => out.push_str(digits),
            Json::Text(text) => write_text(out, text),
            Json::Array(items) => {
                out.push('[');
                for (n, item) in items.iter().enumerate() {
                    out.push_str(if n > 0 { "," } else { "" });
                    item.write(out);
                }
                out.push(']');
            }
            Json::Object(members) => {
                out.push('{');
                for (n, (key, value)) in members.iter().enumerate() {
                    out.push_str(if n > 0 { "," } else { "" });
                    write_text(out, key);
                    out.push(':');
                    value.write(out);
                }
                out.push('}');
            }
        }
    }

    /// A string without its quotes, and anything else as JSON.
    pub fn to_text(&self) -> String {
        if let Json::Text(text) = self {
            return text.clone();
        }
        let mut out = String::new();
        self.write(&mut out);
        out
    }
}

impl From<serde_json::Value> for Json {
    fn from(value: serde_json::Value) -> Json {
        use serde_json::Value;
        match value {
            Value::Null => Json::Null,
            Value::Bool(value) => Json::Bool(value),
            Value::Number(number) => Json::Number(number.to_string()),
            Value::String(text) => Json::Text(text),
            Value::Array(items) => Json::Array(items.into_iter().map(Json::from).collect()),
            Value::Object(members) => {
                Json::Object(members.into_iter().map(|(key, value)| (key, value.into())).collect())
            }
        }
    }
}

/// Omits the lexer's detail and context: they quote the text, which may hold a password.
fn convert_error(error: Box<FunctionError>) -> Error {
    let error = from_function(&error);
    Error::new(error.code(), error.message())
}

struct Parser<'a> {
    lexer: Lexer<'a>,
    values: usize,
}

impl Parser<'_> {
    fn locate(&self, error: Error) -> Error {
        let line = 1 + self.lexer.slice(0, self.lexer.start).bytes().filter(|byte| *byte == b'\n').count();
        error.detail(format!("The error is in line {line}, near byte {} of the text.", self.lexer.start + 1))
    }

    fn advance(&mut self) -> Result<()> {
        self.lexer.advance().map_err(|e| self.locate(convert_error(e)))
    }

    fn refuse_token(&self, expected: &str) -> Error {
        let message = format!("invalid input syntax for type json: expected {expected}");
        self.locate(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message))
    }

    fn read_value(&mut self, depth: usize) -> Result<Json> {
        self.values += 1;
        if self.values > VALUES_MAX {
            return Err(Error::new(
                SqlState::PROGRAM_LIMIT_EXCEEDED,
                format!("JSON has more than {VALUES_MAX} values"),
            ));
        }
        let value = match self.lexer.token {
            Token::ListStart | Token::ObjectStart if depth == DEPTH_MAX => {
                let message = format!("JSON is nested more than {DEPTH_MAX} levels deep");
                return Err(self.locate(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message)));
            }
            Token::ListStart => Json::Array(self.read_list(Token::ListEnd, |parser| parser.read_value(depth + 1))?),
            Token::ObjectStart => {
                let members = self.read_list(Token::ObjectEnd, |parser| parser.read_member(depth + 1))?;
                let mut keys = HashSet::with_capacity(members.len());
                if let Some((key, _)) = members.iter().find(|(key, _)| !keys.insert(key.as_str())) {
                    let message = format!("duplicate JSON object key \"{key}\"");
                    return Err(self.locate(Error::new(SqlState::new("22030"), message)));
                }
                Json::Object(members)
            }
            Token::Text => Json::Text(self.lexer.string().map_err(|e| self.locate(convert_error(e)))?.into_owned()),
            Token::Number => Json::Number(self.lexer.word().to_string()),
            Token::True => Json::Bool(true),
            Token::False => Json::Bool(false),
            Token::Null => Json::Null,
            _ => return Err(self.refuse_token("a value")),
        };
        self.advance()?;
        Ok(value)
    }

    fn read_member(&mut self, depth: usize) -> Result<(String, Json)> {
        let key = self.lexer.key("string").and_then(unescape).map_err(|e| self.locate(convert_error(e)))?;
        Ok((key.into_owned(), self.read_value(depth)?))
    }

    /// Reads from an opening bracket, and stops on the closing one.
    fn read_list<T>(&mut self, end: Token, mut read: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = Vec::new();
        self.advance()?;
        while self.lexer.token != end {
            if !items.is_empty() {
                if self.lexer.token != Token::Comma {
                    return Err(self.refuse_token("a comma or a closing bracket"));
                }
                self.advance()?;
            }
            items.push(read(self)?);
        }
        Ok(items)
    }
}

/// Takes the members of an object by name. A member that is `null` counts as absent. Each error names its field.
pub struct Fields {
    /// What precedes a member's name in errors.
    prefix: String,
    members: Vec<(String, Json)>,
}

impl Fields {
    /// `field` is the object's own name, and empty for the body.
    ///
    /// # Errors
    /// 22023 unless it is an object whose keys are all `known`.
    pub fn new(value: Json, field: &str, known: &[&str]) -> Result<Fields, Failure> {
        let Json::Object(members) = value else {
            return Err(Failure::invalid(if field.is_empty() { "body" } else { field }, "must be a JSON object"));
        };
        let prefix = if field.is_empty() { String::new() } else { format!("{field}.") };
        if let Some((key, _)) = members.iter().find(|(key, _)| !known.contains(&key.as_str())) {
            let problem = format!("is unknown; the fields are {}", known.join(", "));
            return Err(Failure::invalid(format!("{prefix}{key}"), &problem));
        }
        Ok(Fields { prefix, members })
    }

    /// The full name of a member.
    pub fn name(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    pub fn is_null(&self, key: &str) -> bool {
        self.members.iter().any(|(name, value)| name == key && *value == Json::Null)
    }

    pub fn take(&mut self, key: &str) -> Option<Json> {
        let at = self.members.iter().position(|(name, value)| name == key && *value != Json::Null)?;
        Some(self.members.swap_remove(at).1)
    }

    fn take_as<T>(&mut self, key: &str, kind: &str, convert: fn(Json) -> Option<T>) -> Result<Option<T>, Failure> {
        let value = self.take(key);
        let refuse = || Failure::invalid(self.name(key), &format!("must be {kind}"));
        value.map(|value| convert(value).ok_or_else(refuse)).transpose()
    }

    pub fn take_text(&mut self, key: &str) -> Result<Option<String>, Failure> {
        self.take_as(key, "a string", |value| if let Json::Text(text) = value { Some(text) } else { None })
    }

    pub fn require_text(&mut self, key: &str) -> Result<String, Failure> {
        self.take_text(key)?.ok_or_else(|| Failure::invalid(self.name(key), "is required"))
    }

    pub fn take_bool(&mut self, key: &str) -> Result<Option<bool>, Failure> {
        self.take_as(key, "true or false", |value| if let Json::Bool(value) = value { Some(value) } else { None })
    }

    pub fn take_integer(&mut self, key: &str) -> Result<Option<i32>, Failure> {
        self.take_as(key, "a 32-bit integer", |value| if let Json::Number(n) = value { n.parse().ok() } else { None })
    }

    pub fn take_array(&mut self, key: &str) -> Result<Option<Vec<Json>>, Failure> {
        self.take_as(key, "an array", |value| if let Json::Array(items) = value { Some(items) } else { None })
    }

    pub fn take_object(&mut self, key: &str) -> Result<Option<Vec<(String, Json)>>, Failure> {
        self.take_as(key, "an object", |value| if let Json::Object(members) = value { Some(members) } else { None })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_and_order_survive() {
        let text = r#"{"b":[1.10,12345678901234567890.5e3,null],"a":{"":"华\"东","c":[]},"d":true}"#;
        assert_eq!(Json::parse(text).unwrap().to_text(), text);
    }

    #[test]
    fn invalid_texts_are_refused() {
        let code = |text: &str| Json::parse(text).unwrap_err().code().as_str().to_string();
        for text in ["", "[1,]", "[,1]", "[1 2]", "{\"a\":1,}", "{\"a\"}", "{1:2}", "[", "{", "1 1", "nul"] {
            assert_eq!(code(text), "22P02", "{text}");
        }
        assert_eq!(code(r#"{"a":1,"a":2}"#), "22030");
        assert_eq!(code(r#""\u0000""#), "22P05");
        let nest = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert!(Json::parse(&nest(DEPTH_MAX)).is_ok());
        assert_eq!(code(&nest(DEPTH_MAX + 1)), "54001");
    }
}
