//! The ways in which APIs divide a result into pages: how to request a page, and how to find the next.

use reqwest::header::{HeaderMap, LINK};
use serde_json::Value;
use sightline_connectors::options::{Options, refuse_option};
use sightline_formats::JsonPath;
use sightline_types::error::{Error, Result, SqlState};
use url::Url;

use crate::position::report_lost_position;
use crate::template::has_login;

/// Bounds the stored position. Servers refuse longer URLs.
const NEXT_BYTES_MAX: usize = 16 << 10;
/// Bounds the nesting that a parameter adds to the body.
const PARAMETER_DEPTH_MAX: usize = 16;

pub(crate) struct Paging {
    style: Style,
    has_more: Option<Flag>,
    size: Option<(Parameter, u32)>,
}

/// A boolean in a response.
struct Flag {
    path: JsonPath,
    is_negated: bool,
}

enum Style {
    Single,
    Link,
    Url { next: JsonPath },
    Token { next: JsonPath, parameter: Parameter },
    Page { parameter: Parameter, first: u64 },
    Offset { parameter: Parameter },
}

enum Parameter {
    Query(String),
    /// The names that lead to a field of the body.
    Body(Vec<String>),
}

/// A response, as far as paging depends on it.
pub(crate) struct Page<'a> {
    pub(crate) url: &'a Url,
    pub(crate) headers: &'a HeaderMap,
    pub(crate) json: &'a str,
    pub(crate) row_count: usize,
}

impl Paging {
    pub(crate) fn parse(options: &Options) -> Result<Paging> {
        let parse_next = || JsonPath::parse(options.require("next")?);
        let parse_parameter = |default| Parameter::parse(options, "page_parameter", default);
        let style = match options.choose("paging", &["none", "link", "url", "token", "page", "offset"])? {
            Some("link") => Style::Link,
            Some("url") => Style::Url { next: parse_next()? },
            Some("token") => Style::Token { next: parse_next()?, parameter: parse_parameter(None)? },
            Some("page") => Style::Page {
                parameter: parse_parameter(Some("page"))?,
                first: options.parse::<u32>("first_page", "a non-negative integer")?.map_or(1, u64::from),
            },
            Some("offset") => Style::Offset { parameter: parse_parameter(Some("offset"))? },
            // Without this, a forgotten option would load only the first page.
            None if ["next", "has_more", "page_parameter"].iter().any(|name| options.get(name).is_some()) => {
                return Err(refuse_option("paging", "set together with next, has_more or page_parameter"));
            }
            _ => Style::Single,
        };
        let size = match options.parse::<std::num::NonZeroU32>("page_size", "a positive integer")? {
            Some(size) => Some((Parameter::parse(options, "page_size_parameter", Some("limit"))?, size.get())),
            None => None,
        };
        Ok(Paging { style, has_more: options.get("has_more").map(Flag::parse).transpose()?, size })
    }

    /// Whether pages are numbered by the client. A server that ignores the number then repeats its rows.
    pub(crate) fn is_counted(&self) -> bool {
        matches!(self.style, Style::Page { .. } | Style::Offset { .. })
    }

    /// Whether the next page cannot be found without the rows or fields of this one.
    pub(crate) fn needs_body(&self) -> bool {
        !matches!(self.style, Style::Single | Style::Link) || self.has_more.is_some()
    }

    /// Whether a page is requested although the API has not said that it exists.
    pub(crate) fn reads_past_end(&self) -> bool {
        self.is_counted() && self.has_more.is_none()
    }

    /// Changes the request for the first page into that for `next`.
    pub(crate) fn select_page(&self, next: Option<&str>, url: &mut Url, body: &mut Option<Value>) -> Result<()> {
        if let Some((parameter, size)) = &self.size {
            parameter.set(Value::from(*size), url, body)?;
        }
        match (&self.style, next) {
            (Style::Link | Style::Url { .. }, Some(next)) => *url = resolve_next_url(url, next)?,
            (Style::Token { parameter, .. }, Some(next)) => parameter.set(Value::from(next), url, body)?,
            (Style::Page { parameter, first }, _) => parameter.set(parse_number(next, *first)?.into(), url, body)?,
            (Style::Offset { parameter }, _) => parameter.set(parse_number(next, 0)?.into(), url, body)?,
            (Style::Single, Some(_)) => return Err(report_changed_paging()),
            (_, None) => {}
        }
        Ok(())
    }

    /// Returns what follows the page that was requested as `current`, or None after the last.
    pub(crate) fn find_next(&self, current: Option<&str>, page: &Page<'_>) -> Result<Option<String>> {
        let has_more = self.has_more.as_ref().map(|flag| flag.read(page.json)).transpose()?;
        if has_more == Some(false) {
            return Ok(None);
        }
        // A short page does not end the pass, since servers reduce the page size without saying so.
        let count_on = |first: u64, step: u64| -> Result<Option<String>> {
            let number = parse_number(current, first)?.saturating_add(step);
            Ok((page.row_count > 0).then(|| number.to_string()))
        };
        let next = match &self.style {
            Style::Single => None,
            Style::Link => {
                let mut headers = page.headers.get_all(LINK).iter();
                headers.find_map(|value| find_next_link(&String::from_utf8_lossy(value.as_bytes())))
            }
            Style::Url { next } | Style::Token { next, .. } => select_last_text(next, page.json)?,
            Style::Page { first, .. } => count_on(*first, 1)?,
            Style::Offset { .. } => count_on(0, page.row_count as u64)?,
        };
        match next.filter(|next| !next.is_empty()) {
            None if has_more == Some(true) => Err(refuse_page("the API reports more rows, but no next page")),
            Some(next) if next.len() > NEXT_BYTES_MAX => Err(refuse_page("the address of the next page is too long")),
            Some(next) if matches!(self.style, Style::Link | Style::Url { .. }) => {
                Ok(Some(resolve_next_url(page.url, &next)?.into()))
            }
            next => Ok(next),
        }
    }
}

impl Flag {
    fn parse(text: &str) -> Result<Flag> {
        let negated = text.split_once(' ').filter(|(word, _)| word.eq_ignore_ascii_case("not"));
        let path = negated.map(|(_, path)| path.trim_start()).filter(|path| path.starts_with('$'));
        Ok(Flag { path: JsonPath::parse(path.unwrap_or(text))?, is_negated: path.is_some() })
    }

    fn read(&self, json: &str) -> Result<bool> {
        match self.path.select_text(json)?.as_deref() {
            Some("true") => Ok(!self.is_negated),
            Some("false") => Ok(self.is_negated),
            _ => Err(refuse_page("the response has neither true nor false at the path of the option has_more")),
        }
    }
}

impl Parameter {
    fn parse(options: &Options, option: &str, default: Option<&str>) -> Result<Parameter> {
        let text = match default {
            Some(default) => options.get(option).unwrap_or(default),
            None => options.require(option)?,
        };
        let Some(path) = text.strip_prefix("$.") else { return Ok(Parameter::Query(text.to_string())) };
        let names: Vec<String> = path.split('.').map(str::to_string).collect();
        let is_plain = |name: &String| !name.is_empty() && !name.contains(['[', '*', '"']);
        if options.get("body").is_none() || names.len() > PARAMETER_DEPTH_MAX || !names.iter().all(is_plain) {
            return Err(refuse_option(
                option,
                "a query parameter, or a field of the option body such as $.variables.after",
            ));
        }
        Ok(Parameter::Body(names))
    }

    fn set(&self, value: Value, url: &mut Url, body: &mut Option<Value>) -> Result<()> {
        match self {
            Parameter::Query(name) => {
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
                // The other parameters stay as they were written.
                let has_name = |pair: &str| url::form_urlencoded::parse(pair.as_bytes()).any(|(key, _)| key == *name);
                let others = url.query().unwrap_or_default().split('&').filter(|pair| !has_name(pair));
                let others = others.collect::<Vec<_>>().join("&");
                url.set_query(Some(&others));
                url.query_pairs_mut().append_pair(name, &text);
            }
            Parameter::Body(names) => {
                let mut field = body.get_or_insert_default();
                for name in names {
                    if !field.is_object() && !field.is_null() {
                        return Err(refuse_option(
                            "body",
                            &format!("a JSON object that can take the field \"{name}\""),
                        ));
                    }
                    field = &mut field[name.as_str()];
                }
                *field = value;
            }
        }
        Ok(())
    }
}

/// With a wildcard, as in `$.data[*].id`, the next page follows the last row.
fn select_last_text(path: &JsonPath, json: &str) -> Result<Option<String>> {
    let Some(last) = path.select(json)?.pop() else { return Ok(None) };
    JsonPath::parse("$")?.select_text(last)
}

fn parse_number(text: Option<&str>, default: u64) -> Result<u64> {
    text.map_or(Ok(default), |text| text.parse().map_err(|_| report_changed_paging()))
}

/// Credentials go with every request, so a page may only name another of the same origin.
pub(crate) fn resolve_next_url(current: &Url, next: &str) -> Result<Url> {
    let url = current.join(next).map_err(|_| refuse_page("the address of the next page is not a URL"))?;
    if url.origin() != current.origin() || url.scheme() != current.scheme() || has_login(&url) {
        let origin = url.origin().ascii_serialization();
        return Err(Error::new(
            SqlState::INSUFFICIENT_PRIVILEGE,
            "the next page has another origin than the source's URL",
        )
        .detail(format!("Its origin is {origin}.")));
    }
    Ok(url)
}

/// Finds the target with the relation `next` in a Link header (RFC 8288).
fn find_next_link(header: &str) -> Option<String> {
    header.split('<').skip(1).find_map(|link| {
        let (target, parameters) = link.split_once('>')?;
        let mut parameters = parameters.split([';', ',']).filter_map(|parameter| parameter.split_once('='));
        let (_, relations) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("rel"))?;
        relations.split([' ', '"']).any(|relation| relation.eq_ignore_ascii_case("next")).then(|| target.to_string())
    })
}

fn report_changed_paging() -> Error {
    report_lost_position("the stored position belongs to another kind of paging")
}

/// 55000, which pauses a pipeline: another attempt would get the same page.
pub(crate) fn refuse_page(message: impl Into<String>) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}
