//! Splits a document into tokens, and rewrites the strings that the library's parser refuses or misreads.

use async_graphql::Value;
use async_graphql::parser::parse_query;
use async_graphql::parser::types::Selection;

const BLOCK_QUOTE: &str = "\"\"\"";
const ESCAPED_BLOCK_QUOTE: &str = "\\\"\"\"";

/// Strings, comments, words and single characters. Together they are the whole text.
pub(crate) fn split_tokens(mut text: &str) -> impl Iterator<Item = &str> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || "_.+-".contains(c);
    std::iter::from_fn(move || {
        let length = match text.chars().next()? {
            '"' => measure_string(text),
            '#' => text.find(['\n', '\r']),
            first if is_word(first) => text.find(|c| !is_word(c)),
            first => Some(first.len_utf8()),
        };
        let (token, rest) = text.split_at(length.unwrap_or(text.len()));
        text = rest;
        Some(token)
    })
}

/// The length of the string that a text starts with; none if it does not end.
fn measure_string(text: &str) -> Option<usize> {
    let quote = if text.starts_with("\"\"\"") { "\"\"\"" } else { "\"" }.as_bytes();
    let mut at = quote.len();
    loop {
        at += match text.as_bytes().get(at..).filter(|rest| !rest.is_empty())? {
            rest if rest.starts_with(quote) => return Some(at + quote.len()),
            [b'\\', rest @ ..] if rest.starts_with(quote) => 1 + quote.len(),
            [b'\\', b'\\', ..] if quote.len() == 1 => 2,
            _ => 1,
        };
    }
}

/// Resolves `\"""` in block strings, and surrogate pairs and `\u{…}` in others. An invalid string is left to the parser.
pub(crate) fn rewrite_strings(document: &str) -> String {
    let rewrite = |token: &str| {
        let value = match token.starts_with(BLOCK_QUOTE) {
            true if token.contains(ESCAPED_BLOCK_QUOTE) => read_block_string(token)?,
            false if token.starts_with('"') && token.contains("\\u") => read_string(token)?,
            _ => return None,
        };
        // Later errors keep their line numbers.
        Some(serde_json::Value::from(value).to_string() + &"\n".repeat(token.matches('\n').count()))
    };
    split_tokens(document).map(|token| rewrite(token).unwrap_or_else(|| token.to_string())).collect()
}

/// The library prints a description as a block string, but does not escape it.
pub(crate) fn escape_description(text: &str) -> String {
    text.replace(BLOCK_QUOTE, ESCAPED_BLOCK_QUOTE)
}

/// The library removes the indentation.
fn read_block_string(token: &str) -> Option<String> {
    let document = parse_query(format!("{{f(a: {token})}}")).ok()?;
    let (_, operation) = document.operations.iter().next()?;
    let Selection::Field(field) = &operation.node.selection_set.node.items.first()?.node else { return None };
    let Value::String(text) = field.node.get_argument("a")?.node.clone().into_const()? else { return None };
    Some(text.replace(ESCAPED_BLOCK_QUOTE, BLOCK_QUOTE))
}

/// Apart from `\u{…}` and tabs, it is a string of JSON.
fn read_string(mut token: &str) -> Option<String> {
    let mut json = String::new();
    while let Some(start) = token.find('\\') {
        let (before, escape) = token.split_at(start);
        json.push_str(before);
        if let Some(braced) = escape.strip_prefix("\\u{") {
            let (digits, rest) = braced.split_once('}')?;
            let character = char::from_u32(u32::from_str_radix(digits, 16).ok()?)?;
            json.extend(character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
            token = rest;
        } else {
            json.push_str(escape.get(..2)?);
            token = &escape[2..];
        }
    }
    serde_json::from_str(&(json + token).replace('\t', "\\t")).ok()
}
