//! Puts the cursor into the URL and the body, escaped for the place where `{{ cursor }}` stands.

use chrono::{DateTime, SecondsFormat};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use sightline_connectors::options::{Options, refuse_option};
use sightline_types::codec::Style;
use sightline_types::codec::datetime_input::parse_timestamptz;
use sightline_types::error::{Error, Result, SqlState};
use url::Url;

/// All but the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) struct Template {
    /// The text before, between and after the placeholders.
    url: Vec<String>,
    body: Option<Vec<String>>,
    format: Option<&'static str>,
    initial_cursor: Option<String>,
    /// Has the origin of every request.
    pub(crate) sample_url: Url,
    pub(crate) is_graphql: bool,
}

impl Template {
    pub(crate) fn parse(options: &Options) -> Result<Template> {
        let url = split_at_placeholders(options.require("url")?);
        if url.iter().any(|part| part.contains("{{")) {
            return Err(refuse_option("url", "free of placeholders other than {{ cursor }}"));
        }
        let sample_url = parse_url("url", None, &url.join("1"))?;
        if parse_url("url", None, &url.join("2"))?.origin() != sample_url.origin() {
            return Err(refuse_option("url", "free of {{ cursor }} before its path"));
        }
        let body = options.get("body").map(split_at_placeholders);
        let find_query = |cursor| -> Result<Option<String>> {
            let body = body.as_deref().map(|body| render_body(body, Some(cursor))).transpose()?;
            Ok(body.and_then(|body| body["query"].as_str().map(str::to_string)))
        };
        let query = find_query("1")?;
        let is_graphql = query.as_deref().is_some_and(|query| query.contains('{'));
        if is_graphql && query != find_query("2")? {
            return Err(refuse_option("body", "free of {{ cursor }} inside the GraphQL query")
                .hint("Pass the cursor in \"variables\"."));
        }
        let format = options.choose("cursor_format", &["text", "iso8601", "date", "unix", "unix_ms"])?;
        let initial_cursor = options.get("initial_cursor").map(str::to_string);
        let template = Template { url, body, format, initial_cursor, sample_url, is_graphql };
        template.render(None)?;
        Ok(template)
    }

    /// Returns the URL and the body of the first page.
    pub(crate) fn render(&self, cursor: Option<&str>) -> Result<(Url, Option<Value>)> {
        let is_used = self.url.len() > 1 || self.body.as_ref().is_some_and(|body| body.len() > 1);
        let cursor = if is_used { self.format_cursor(cursor.or(self.initial_cursor.as_deref()))? } else { None };
        let text = cursor.as_deref().unwrap_or_default();
        // A URL resolves these even if they are escaped.
        if matches!(text, "." | "..") && self.url.len() > 1 && !self.url[0].contains('?') {
            return Err(Error::new(
                SqlState::INVALID_PARAMETER_VALUE,
                format!("the cursor \"{text}\" cannot be part of a path"),
            ));
        }
        let url = parse_url("url", None, &self.url.join(&utf8_percent_encode(text, ESCAPED).to_string()))?;
        if url.origin() != self.sample_url.origin() {
            return Err(refuse_option("url", "free of {{ cursor }} before its path"));
        }
        Ok((url, self.body.as_deref().map(|body| render_body(body, cursor.as_deref())).transpose()?))
    }

    fn format_cursor(&self, cursor: Option<&str>) -> Result<Option<String>> {
        let parse_time = |text: &str| DateTime::from_timestamp_micros(parse_timestamptz(text, &Style::default()).ok()?);
        let time = match (self.format, cursor) {
            (Some("text"), _) | (None, None) => return Ok(cursor.map(str::to_string)),
            (None, Some(text)) => match parse_time(text).filter(|_| resembles_timestamp(text)) {
                Some(time) => time,
                None => return Ok(Some(text.to_string())),
            },
            (Some(_), None) => DateTime::UNIX_EPOCH,
            (Some(format), Some(text)) => parse_time(text).ok_or_else(|| {
                let message =
                    format!("the cursor \"{text:.100}\" is not a time, which cursor_format '{format}' requires");
                Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
            })?,
        };
        Ok(Some(match self.format {
            Some("date") => time.date_naive().to_string(),
            Some("unix") => time.timestamp().to_string(),
            Some("unix_ms") => time.timestamp_millis().to_string(),
            _ => time.to_rfc3339_opts(SecondsFormat::AutoSi, true),
        }))
    }
}

/// Whether the text begins as PostgreSQL prints a timestamp.
fn resembles_timestamp(text: &str) -> bool {
    matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, b' ', _, _, b':', ..])
}

fn split_at_placeholders(text: &str) -> Vec<String> {
    let mut parts = Vec::new();
    let (mut start, mut searched) = (0, 0);
    while let Some(found) = text[searched..].find("{{").map(|index| searched + index) {
        let rest = text[found + 2..].trim_start().strip_prefix("cursor");
        searched = found + 1;
        if let Some(rest) = rest.and_then(|rest| rest.trim_start().strip_prefix("}}")) {
            parts.push(text[start..found].to_string());
            start = text.len() - rest.len();
            searched = start;
        }
    }
    parts.push(text[start..].to_string());
    parts
}

/// Inside a string the cursor is escaped. Outside, it is a whole value: a number, a string or null.
fn render_body(parts: &[String], cursor: Option<&str>) -> Result<Value> {
    let quoted = Value::from(cursor.unwrap_or_default()).to_string();
    let value = match cursor {
        None => "null",
        Some(text) if text.parse::<serde_json::Number>().is_ok() => text,
        Some(_) => quoted.as_str(),
    };
    let refuse = || refuse_option("body", "valid JSON");
    let (mut text, mut is_in_string, mut is_escaped) = (String::new(), false, false);
    for (index, part) in parts.iter().enumerate() {
        if is_escaped {
            return Err(refuse());
        }
        if index > 0 {
            text.push_str(if is_in_string { &quoted[1..quoted.len() - 1] } else { value });
        }
        for byte in part.bytes() {
            is_in_string ^= byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
        }
        text.push_str(part);
    }
    serde_json::from_str(&text).map_err(|cause| refuse().detail(format!("{cause}.")))
}

/// Parses the value of an option, which may be relative to `base`.
pub(crate) fn parse_url(option: &str, base: Option<&Url>, text: &str) -> Result<Url> {
    let url = Url::options().base_url(base).parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or_else(|| refuse_option(option, "an http or https URL"))?;
    if has_login(&url) {
        return Err(refuse_option(option, "free of credentials").hint("Use the options user and password."));
    }
    Ok(url)
}

pub(crate) fn has_login(url: &Url) -> bool {
    !url.username().is_empty() || url.password().is_some()
}
