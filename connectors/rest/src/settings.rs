//! The options of an HTTP source, and the presets that supply defaults for them.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Duration;

use reqwest::Method;
use reqwest::header::{self, HeaderMap, HeaderName, HeaderValue};
use sightline_connectors::options::{OptionSpec, Options, refuse_option};
use sightline_connectors::stream::SourceSpec;
use sightline_formats::{JsonPath, PLUGIN_FORMAT};
use sightline_types::error::{Error, Result};

use crate::auth::Credentials;
use crate::paging::Paging;
use crate::template::Template;

pub(crate) const OPTIONS: &[OptionSpec] = &[
    OptionSpec::destination("url").required(),
    OptionSpec::destination("preset"),
    OptionSpec::destination("method"),
    OptionSpec::destination("headers"),
    OptionSpec::destination("body"),
    OptionSpec::destination("reader"),
    OptionSpec::plain("rows"),
    OptionSpec::plain("rows_optional"),
    OptionSpec::plain("initial_cursor"),
    OptionSpec::plain("cursor_format"),
    OptionSpec::plain("paging"),
    OptionSpec::plain("next"),
    OptionSpec::plain("has_more"),
    OptionSpec::plain("page_parameter"),
    OptionSpec::plain("first_page"),
    OptionSpec::plain("page_size"),
    OptionSpec::plain("page_size_parameter"),
    OptionSpec::plain("max_pages"),
    OptionSpec::plain("on_expired_page"),
    OptionSpec::plain("rate_limit"),
    OptionSpec::plain("timeout"),
    OptionSpec::secret("token"),
    OptionSpec::destination("token_header"),
    OptionSpec::plain("user"),
    OptionSpec::secret("password"),
    OptionSpec::destination("token_url"),
    OptionSpec::plain("client_id"),
    OptionSpec::secret("client_secret"),
    OptionSpec::plain("client_auth"),
    OptionSpec::secret("refresh_token"),
    OptionSpec::secret("private_key"),
    // These decide what a token grants, and to whom.
    OptionSpec::destination("scope"),
    OptionSpec::destination("jwt_subject"),
    OptionSpec::destination("jwt_audience"),
];

/// What a reader decides itself.
const OPTIONS_WITHOUT_READER: [&str; 13] = [
    "preset",
    "method",
    "body",
    "rows",
    "rows_optional",
    "paging",
    "next",
    "has_more",
    "page_parameter",
    "first_page",
    "page_size",
    "page_size_parameter",
    "on_expired_page",
];
const PRESETS: [(&str, &str); 2] =
    [("ga4", include_str!("../presets/ga4.json")), ("salesforce", include_str!("../presets/salesforce.json"))];
const DEFAULT_PAGES_MAX: u32 = 100_000;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);
const TIMEOUT_MAX: Duration = Duration::from_secs(3600);

pub(crate) struct Settings {
    pub(crate) method: Method,
    pub(crate) headers: HeaderMap,
    pub(crate) template: Template,
    pub(crate) rows: JsonPath,
    /// What a page without rows must still have. Otherwise an error sent with status 200 would look like the end.
    pub(crate) required_path: Option<JsonPath>,
    pub(crate) paging: Paging,
    pub(crate) pages_max: u32,
    /// Whether the user has declared that a pass may begin again, which repeats rows.
    pub(crate) restarts_expired: bool,
    /// The least time between the starts of two requests.
    pub(crate) interval: Duration,
    pub(crate) timeout: Duration,
    pub(crate) credentials: Credentials,
}

impl Settings {
    pub(crate) fn parse(spec: &SourceSpec) -> Result<Settings> {
        let (format, has_reader) = (spec.format.as_deref().unwrap_or("json"), spec.options.get("reader").is_some());
        if !matches!(format, "json" | PLUGIN_FORMAT) {
            return Err(Error::unsupported("a source of type http supports only FORMAT json and FORMAT wasm"));
        }
        if let Some(name) = OPTIONS_WITHOUT_READER.iter().find(|name| has_reader && spec.options.get(name).is_some()) {
            return Err(refuse_option(name, "left out if the source has a reader"));
        }
        let options = &apply_preset(&spec.options)?;
        let template = Template::parse(options)?;
        let has_body = options.get("body").is_some();
        let method = match options.choose("method", &["GET", "POST"])? {
            Some("POST") => Method::POST,
            None if has_body => Method::POST,
            _ => Method::GET,
        };
        let pages_max = options.parse::<NonZeroU32>("max_pages", "a positive integer")?;
        let rows = options.get("rows").unwrap_or("$");
        let is_optional = options.parse_flag("rows_optional")? == Some(true);
        Ok(Settings {
            method,
            headers: parse_headers(options, has_body, format == "json" && !has_reader)?,
            rows: JsonPath::parse(rows)?,
            required_path: if is_optional { None } else { find_path_before_wildcard(rows) },
            paging: Paging::parse(options)?,
            pages_max: pages_max.map_or(DEFAULT_PAGES_MAX, NonZeroU32::get),
            restarts_expired: options.choose("on_expired_page", &["pause", "restart"])? == Some("restart"),
            interval: parse_rate_limit(options)?,
            timeout: parse_timeout(options)?,
            credentials: Credentials::parse(options, &template.sample_url)?,
            template,
        })
    }
}

fn apply_preset(options: &Options) -> Result<Options> {
    let mut merged = options.clone();
    let chosen = options.choose("preset", &PRESETS.map(|(name, _)| name))?;
    if let Some((_, text)) = PRESETS.iter().find(|(name, _)| Some(*name) == chosen) {
        let defaults: BTreeMap<String, String> = serde_json::from_str(text).expect("a preset is an object of strings");
        for (name, value) in defaults.into_iter().filter(|(name, _)| options.get(name).is_none()) {
            merged.set(name, value);
        }
    }
    Ok(merged)
}

/// An asterisk in a quoted name leaves a prefix that does not parse.
fn find_path_before_wildcard(path: &str) -> Option<JsonPath> {
    let ends = path.match_indices('*').filter_map(|(at, _)| path[..at].strip_suffix(['[', '.']));
    ends.chain([path]).find_map(|prefix| JsonPath::parse(prefix).ok())
}

fn parse_headers(options: &Options, has_body: bool, wants_json: bool) -> Result<HeaderMap> {
    let given = serde_json::from_str(options.get("headers").unwrap_or("{}")).map_err(|_| refuse_headers())?;
    let mut headers = HeaderMap::new();
    headers.insert(header::USER_AGENT, HeaderValue::from_static("sightline"));
    headers.insert(header::ACCEPT, HeaderValue::from_static(if wants_json { "application/json" } else { "*/*" }));
    add_headers(&mut headers, given, has_body).map(|()| headers)
}

/// A body is JSON unless a header says otherwise.
pub(crate) fn add_headers(headers: &mut HeaderMap, given: BTreeMap<String, String>, has_body: bool) -> Result<()> {
    if has_body {
        headers.entry(header::CONTENT_TYPE).or_insert(HeaderValue::from_static("application/json"));
    }
    for (name, value) in given {
        let name = parse_header_name("headers", &name)?;
        if name == header::AUTHORIZATION {
            return Err(refuse_option("headers", "free of credentials").hint("Use token = SECRET name."));
        }
        let value = HeaderValue::from_str(&value).map_err(|_| refuse_headers())?;
        headers.try_insert(name, value).map_err(|_| refuse_headers())?;
    }
    Ok(())
}

fn refuse_headers() -> Error {
    refuse_option("headers", "a JSON object of header names and values")
}

/// Refuses the headers that decide how a request is routed or framed.
pub(crate) fn parse_header_name(option: &str, name: &str) -> Result<HeaderName> {
    let reserved = ["host", "content-length", "transfer-encoding", "connection", "upgrade", "accept-encoding"];
    let name = HeaderName::from_bytes(name.as_bytes()).ok().filter(|name| !reserved.contains(&name.as_str()));
    name.ok_or_else(|| refuse_option(option, &format!("limited to valid headers other than {}", reserved.join(", "))))
}

fn parse_unit(unit: &str) -> Option<Duration> {
    match unit.trim() {
        "ms" => Some(Duration::from_millis(1)),
        "s" | "second" | "seconds" => Some(Duration::from_secs(1)),
        "min" | "minute" | "minutes" => Some(Duration::from_secs(60)),
        "h" | "hour" | "hours" => Some(Duration::from_secs(3600)),
        _ => None,
    }
}

fn parse_rate_limit(options: &Options) -> Result<Duration> {
    let Some(text) = options.get("rate_limit") else { return Ok(Duration::ZERO) };
    let interval =
        text.split_once('/').and_then(|(count, unit)| parse_unit(unit)?.checked_div(count.trim().parse().ok()?));
    interval.ok_or_else(|| refuse_option("rate_limit", "a rate such as '5/s', '100/min' or '1000/h'"))
}

fn parse_timeout(options: &Options) -> Result<Duration> {
    let Some(text) = options.get("timeout").map(str::trim) else { return Ok(DEFAULT_TIMEOUT) };
    let (count, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let timeout = parse_unit(unit).zip(count.parse::<u32>().ok()).and_then(|(unit, count)| unit.checked_mul(count));
    let timeout = timeout.filter(|timeout| !timeout.is_zero() && *timeout <= TIMEOUT_MAX);
    timeout.ok_or_else(|| refuse_option("timeout", "a duration such as '30 s', of at most 1 hour"))
}
