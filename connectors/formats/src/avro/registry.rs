//! Fetches and caches schemas from a registry with Confluent's API.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use reqwest::{Method, StatusCode, Url};
use serde_json::Value;
use sightline_connectors::Context;
use sightline_connectors::failure::{REMOTE_ERROR, report_bad_response};
use sightline_connectors::options::{Options, refuse_option};
use sightline_types::error::{Error, Result, SqlState};

use super::schema::WriterSchema;
use crate::refuse_message;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 2 << 20;
/// The cache is emptied when it is full. Topics have few schemas, but bad messages can name any id.
const CACHED_SCHEMAS_MAX: usize = 256;
const REFERENCES_MAX: usize = 32;
/// The registry's error codes for an unknown subject, version and schema.
const NOT_FOUND_CODES: [u64; 3] = [40401, 40402, 40403];

pub(crate) struct Registry {
    url: Url,
    options: Options,
    /// By id: the schema, or the reason why its messages are rejected.
    results: HashMap<u32, Result<WriterSchema>>,
    /// Those of `results` that the registry did not know. It may have been behind its other nodes.
    unknown: HashSet<u32>,
}

impl Registry {
    pub(crate) fn new(url: &str, options: &Options) -> Result<Registry> {
        let is_valid = |url: &Url| {
            matches!(url.scheme(), "http" | "https") && url.username().is_empty() && url.password().is_none()
        };
        let url = Url::parse(url).ok().filter(is_valid);
        let url =
            url.ok_or_else(|| refuse_option("registry_url", "an HTTP or HTTPS URL without a user or password"))?;
        if options.get("registry_password").is_some() {
            options.require("registry_user")?;
        }
        Ok(Registry { url, options: options.clone(), results: HashMap::new(), unknown: HashSet::new() })
    }

    pub(crate) fn has_result(&self, id: u32) -> bool {
        self.results.contains_key(&id)
    }

    pub(crate) fn is_unknown(&self, id: u32) -> bool {
        self.unknown.contains(&id)
    }

    pub(crate) fn forget_unknown(&mut self) {
        for id in self.unknown.drain() {
            self.results.remove(&id);
        }
    }

    pub(crate) fn get_schema(&self, id: u32) -> Result<&WriterSchema> {
        self.results.get(&id).ok_or_else(|| report_unknown(id))?.as_ref().map_err(Error::again)
    }

    pub(crate) async fn fetch(&mut self, context: &Context, id: u32) -> Result<()> {
        let texts = self.fetch_texts(context, id).await.map_err(|error| self.options.redact(error))?;
        if self.results.len() >= CACHED_SCHEMAS_MAX {
            self.results.clear();
            self.unknown.clear();
        }
        self.unknown.extend(texts.is_none().then_some(id));
        let result = match texts {
            Some(texts) => WriterSchema::parse(&texts[0], &texts[1..]),
            None => Err(report_unknown(id)),
        };
        self.results.insert(id, result);
        Ok(())
    }

    /// Returns a schema, followed by all that it refers to. None if the registry has no such Avro schema.
    async fn fetch_texts(&self, context: &Context, id: u32) -> Result<Option<Vec<String>>> {
        let mut paths = vec![vec!["schemas".to_string(), "ids".to_string(), id.to_string()]];
        let mut texts = Vec::new();
        while let Some(path) = paths.get(texts.len()) {
            let Some(body) = self.request(context, path).await? else { return Ok(None) };
            if body["schemaType"].as_str().is_some_and(|kind| kind != "AVRO") {
                return Ok(None);
            }
            let text = body["schema"].as_str().ok_or_else(|| report_bad_response("the registry returned no schema"))?;
            texts.push(text.to_string());
            for reference in body["references"].as_array().into_iter().flatten() {
                let subject = reference["subject"].as_str().unwrap_or_default().to_string();
                let path =
                    vec!["subjects".to_string(), subject, "versions".to_string(), reference["version"].to_string()];
                if !paths.contains(&path) {
                    paths.push(path);
                }
                if paths.len() > REFERENCES_MAX + 1 {
                    let message = format!("schema {id} refers to more than {REFERENCES_MAX} other schemas");
                    return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
                }
            }
        }
        Ok(Some(texts))
    }

    async fn request(&self, context: &Context, path: &[String]) -> Result<Option<Value>> {
        let mut url = self.url.clone();
        url.path_segments_mut().expect("an HTTP URL has a path").pop_if_empty().extend(path);
        let mut request = context.network.start_request(Method::GET, url).await?.timeout(REQUEST_TIMEOUT);
        if let Some(user) = self.options.get("registry_user") {
            request = request.basic_auth(user, self.options.get("registry_password"));
        }
        let report_failure = |error: reqwest::Error| {
            Error::new(
                SqlState::CONNECTION_FAILURE,
                format!("the request to the schema registry failed: {}", error.without_url()),
            )
        };
        let (mut response, mut bytes) = (request.send().await.map_err(report_failure)?, Vec::new());
        while let Some(piece) = response.chunk().await.map_err(report_failure)? {
            if bytes.len() + piece.len() > RESPONSE_BYTES_MAX {
                return Err(report_bad_response("the schema registry's response is too long"));
            }
            bytes.extend_from_slice(&piece);
        }
        let (status, body) = (response.status(), serde_json::from_slice::<Value>(&bytes).unwrap_or_default());
        // A wrong URL returns 404 too, but must not turn each message into a dead letter.
        let is_unknown = body["error_code"].as_u64().is_some_and(|code| NOT_FOUND_CODES.contains(&code));
        let code = match status {
            StatusCode::OK => return Ok(Some(body)),
            StatusCode::NOT_FOUND if is_unknown => return Ok(None),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => SqlState::INVALID_AUTHORIZATION,
            _ => REMOTE_ERROR,
        };
        Err(Error::new(code, format!("the schema registry returned HTTP {status}")))
    }
}

fn report_unknown(id: u32) -> Error {
    refuse_message(format!("the schema registry has no Avro schema with id {id}"))
}
