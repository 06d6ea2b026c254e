//! The option `reader`: a user's function chooses the requests, and turns their responses into rows and a position.
//!
//! The function has no network, and never gets the credentials. It is called in *steps*, of which the first of a run has no response.

use std::collections::BTreeMap;
use std::sync::Arc;

use reqwest::Method;
use reqwest::header::HeaderMap;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use sightline_connectors::chunk::{Chunk, ChunkBuilder};
use sightline_connectors::failure::{REMOTE_ERROR, is_row_error};
use sightline_connectors::memory::Reservation;
use sightline_connectors::stream::{SourceSpec, Start};
use sightline_formats::{Decoder, JsonPath, Plugin, call_plugin, shorten_reason};
use sightline_types::error::{Error, Result, SqlState};
use url::Url;

use crate::auth::Authenticator;
use crate::http::Response;
use crate::page::{PAGE_ROWS_MAX, measure_rows};
use crate::paging::{refuse_page, resolve_next_url};
use crate::position::{Position, report_lost_position};
use crate::settings::add_headers;

/// The position is written with every batch.
const POSITION_BYTES_MAX: usize = 64 << 10;

/// What a step returns. The rows and the position are taken from its text, so that their numbers keep all digits.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Output {
    rows: Option<Vec<IgnoredAny>>,
    rejects: Vec<Rejected>,
    position: Option<IgnoredAny>,
    request: Option<Wanted>,
    error: Option<String>,
    retry: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Rejected {
    raw: String,
    error: String,
}

/// A request as the function writes it.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Wanted {
    url: String,
    query: BTreeMap<String, Value>,
    method: Option<String>,
    headers: BTreeMap<String, String>,
    body: Option<String>,
    statuses: Vec<u16>,
}

#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) method: Method,
    pub(crate) url: Url,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Option<String>,
    /// Those besides 2xx that the function wants to see.
    pub(crate) statuses: Vec<u16>,
}

#[derive(Clone)]
pub(crate) struct Driver {
    plugin: Arc<dyn Plugin>,
    /// The source's options `url` and `headers`.
    url: Url,
    headers: HeaderMap,
    /// The function's own, as JSON.
    position: String,
    /// None before the first step, and after the last.
    pub(crate) request: Option<Request>,
    pub(crate) responses: u32,
}

impl Driver {
    pub(crate) fn new(plugin: Arc<dyn Plugin>, url: Url, headers: HeaderMap, start: &Start) -> Result<Driver> {
        let position = match start {
            Start::After(stored) if Position::parse(stored)?.next.is_some() => {
                return Err(report_lost_position("the stored position is a page, and the source has a reader now"));
            }
            Start::After(stored) => JsonPath::parse("$.reader")?.select(stored)?.pop(),
            Start::Initial | Start::At(_) => None,
        };
        let position = position.unwrap_or("null").to_string();
        Ok(Driver { plugin, url, headers, position, request: None, responses: 0 })
    }

    pub(crate) fn format_position(&self) -> String {
        format!("{{\"reader\":{}}}", self.position)
    }

    /// Calls the function, and moves to its position and its next request. It blocks.
    pub(crate) fn step(
        &mut self,
        spec: &SourceSpec,
        authenticator: &Authenticator,
        response: Option<&Response>,
        memory: &mut dyn Reservation,
    ) -> Result<Chunk> {
        let (head, body) = (response.map_or(Value::Null, describe_response), response.map(|r| r.body.as_slice()));
        let head = head.to_string();
        let json = call_plugin(&*self.plugin, &[self.position.as_bytes(), head.as_bytes(), body.unwrap_or_default()]);
        // Without the function's answer there is no position to go on from, so this cannot be a dead letter.
        let json =
            json.map_err(|error| if is_row_error(&error) { advise(refuse_page(error.message())) } else { error })?;
        let output = self.parse_output(&json, authenticator)?;
        let count = output.rows.map_or(0, |rows| rows.len()) + output.rejects.len();
        if count > PAGE_ROWS_MAX {
            return Err(self.refuse(&format!("returned more than {PAGE_ROWS_MAX} rows")));
        }
        let position = output.position.map(|_| self.read_position(&json, authenticator)).transpose()?;
        let position = position.filter(|position| *position != self.position);
        if count > 0 && position.is_none() && output.request.is_some() {
            return Err(self.refuse("returned rows and a request, but no new position"));
        }
        self.request = output.request.map(|wanted| self.build_request(wanted)).transpose()?;
        self.responses += u32::from(response.is_some());
        if let Some(position) = position {
            self.position = position;
        }

        memory.resize(measure_rows(spec, &json, count))?;
        let (mut decoder, mut chunk) = (Decoder::for_json(spec)?, ChunkBuilder::new(spec.columns.len()));
        for (number, row) in (1..).zip(JsonPath::parse("$.rows[*]")?.select(&json)?) {
            decoder.decode(row.as_bytes(), &format!("response {}, row {number}", self.responses), &[], &mut chunk);
        }
        for (number, Rejected { raw, error }) in (1..).zip(output.rejects) {
            let reason = shorten_reason(&authenticator.conceal(&error));
            let message = format!("function {} rejected the row: {reason}", self.plugin.name());
            let (origin, raw) = (format!("response {}, reject {number}", self.responses), authenticator.conceal(&raw));
            chunk.reject(&origin, raw.as_bytes(), Error::new(SqlState::BAD_COPY_FILE_FORMAT, message));
        }
        Ok(chunk.finish())
    }

    fn parse_output(&self, json: &str, authenticator: &Authenticator) -> Result<Output> {
        if !json.trim_start().starts_with('{') {
            return Err(self.refuse("returned no JSON object"));
        }
        let quote = |text: &str| shorten_reason(&authenticator.conceal(text));
        let parsed = serde_json::from_str::<Output>(json);
        let output =
            parsed.map_err(|e| self.refuse(&format!("returned an invalid result: {}", quote(&e.to_string()))))?;
        let Some(reason) = &output.error else { return Ok(output) };
        let message = format!("function {} reported an error: {}", self.plugin.name(), quote(reason));
        Err(if output.retry { Error::new(REMOTE_ERROR, message) } else { refuse_page(message) })
    }

    fn read_position(&self, json: &str, authenticator: &Authenticator) -> Result<String> {
        let position = JsonPath::parse("$.position")?.select(json)?.pop().unwrap_or("null");
        if position.len() > POSITION_BYTES_MAX {
            return Err(self.refuse(&format!("returned a position of more than {} KiB", POSITION_BYTES_MAX >> 10)));
        }
        if authenticator.contains_secret(position) {
            return Err(self.refuse("returned a position that contains a credential"));
        }
        Ok(position.to_string())
    }

    fn build_request(&self, wanted: Wanted) -> Result<Request> {
        let mut url = resolve_next_url(&self.url, &wanted.url)?;
        for (name, value) in &wanted.query {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
            url.query_pairs_mut().append_pair(name, &text);
        }
        let method = match (wanted.method.as_deref(), &wanted.body) {
            (Some("POST"), _) | (None, Some(_)) => Method::POST,
            (Some("GET"), _) | (None, None) => Method::GET,
            (Some(_), _) => return Err(self.refuse("asked for another method than GET or POST")),
        };
        let mut headers = self.headers.clone();
        let added = add_headers(&mut headers, wanted.headers, wanted.body.is_some());
        added.map_err(|_| self.refuse("asked for a header that is invalid or reserved"))?;
        Ok(Request { method, url, headers, body: wanted.body, statuses: wanted.statuses })
    }

    fn refuse(&self, problem: &str) -> Error {
        advise(refuse_page(format!("function {} {problem}", self.plugin.name())))
    }
}

fn advise(error: Error) -> Error {
    error.hint("Correct it with CREATE OR REPLACE FUNCTION. A pipeline resumes from its stored position.")
}

fn describe_response(response: &Response) -> Value {
    let headers = response.headers.keys().map(|name| {
        let values = response.headers.get_all(name).iter().map(|value| String::from_utf8_lossy(value.as_bytes()));
        (name.as_str(), Vec::from_iter(values).join(", "))
    });
    json!({"status": response.status.as_u16(), "headers": headers.collect::<BTreeMap<_, _>>()})
}
