//! Converts a successful response into rows and the address of the next page. Runs on a blocking thread.

use ring::digest::{Context as Digest, SHA256};
use sightline_connectors::chunk::{Chunk, ChunkBuilder};
use sightline_connectors::failure::{REMOTE_ERROR, is_row_error, report_bad_response};
use sightline_connectors::stream::SourceSpec;
use sightline_formats::{Decoder, JsonPath, Plugin, convert_message};
use sightline_types::error::{Error, Result, SqlState};
use url::Url;

use crate::auth::Authenticator;
use crate::http::Response;
use crate::paging::{Page, refuse_page};
use crate::position::Position;
use crate::settings::Settings;

/// A page is one chunk, so its rows are bounded as well as its bytes.
pub(crate) const PAGE_ROWS_MAX: usize = 250_000;
/// What a row costs besides its text: its origin and offsets.
const ROW_OVERHEAD_BYTES: usize = 64;

pub(crate) struct DecodedPage {
    pub(crate) chunk: Chunk,
    pub(crate) next: Option<String>,
    /// Occurs twice in a pass only if paging loops.
    pub(crate) digest: u64,
}

pub(crate) fn decode_page(
    spec: &SourceSpec,
    settings: &Settings,
    authenticator: &Authenticator,
    position: &Position,
    url: &Url,
    mut response: Response,
    format: Option<&dyn Plugin>,
) -> Result<DecodedPage> {
    let mut chunk = ChunkBuilder::new(spec.columns.len());
    if response.status == reqwest::StatusCode::NO_CONTENT {
        return Ok(DecodedPage { chunk: chunk.finish(), next: None, digest: 0 });
    }
    if let Some(plugin) = format {
        match convert_message(plugin, &response.body) {
            Ok(json) => response.body = json.into_bytes(),
            Err(error) if is_row_error(&error) => {
                let message = authenticator.conceal(error.message());
                if settings.paging.needs_body() {
                    return Err(
                        refuse_page(message).hint("The next page is unknown without this one. Correct the function.")
                    );
                }
                let origin = format!("page {}", position.pages.saturating_add(1));
                chunk.reject(&origin, &response.body, Error::new(error.code(), message));
                let page = Page { url, headers: &response.headers, json: "", row_count: 0 };
                let next = settings.paging.find_next(position.next.as_deref(), &page)?;
                let digest = compute_digest(next.as_deref().as_slice());
                return Ok(DecodedPage { chunk: chunk.finish(), next, digest });
            }
            Err(error) => return Err(error),
        }
    }
    let json = str::from_utf8(&response.body).map_err(|_| report_bad_response("it is not UTF-8"))?;
    let json = json.trim_start_matches('\u{feff}');
    // There are no more values than commas, plus one.
    let list_bytes = (json.bytes().filter(|byte| *byte == b',').count() + 1) * size_of::<&str>();
    response.reservation.resize(response.body.capacity() + list_bytes)?;
    // Class 22 would blame a row. A page that is not JSON is often a proxy's error page, so it is retried.
    let refuse_json = |_| authenticator.attach_excerpt(report_bad_response("it is not valid JSON"), json);
    if settings.template.is_graphql
        && let Some(errors) = JsonPath::parse("$.errors[0]")?.select_text(json).map_err(refuse_json)?
    {
        return Err(authenticator.attach_excerpt(Error::new(REMOTE_ERROR, "the GraphQL query failed"), &errors));
    }
    let mut rows = settings.rows.select(json).map_err(refuse_json)?;
    let is_missing = |found: &[&str]| matches!(found, [] | ["null"]);
    if is_missing(&rows)
        && let Some(path) = &settings.required_path
        && is_missing(&path.select(json)?)
    {
        let error = refuse_page("the response has nothing at the path of the option rows")
            .hint("If the API omits an empty list or sends null for it, set rows_optional = true.");
        return Err(authenticator.attach_excerpt(error, json));
    }
    if !settings.rows.has_wildcard() {
        rows = match rows.first().copied().map(str::trim) {
            None | Some("null") => Vec::new(),
            Some(array) if array.starts_with('[') => JsonPath::parse("$[*]")?.select(array)?,
            Some(row) => vec![row],
        };
    }
    if rows.len() > PAGE_ROWS_MAX {
        let message = format!("a page has more than {PAGE_ROWS_MAX} rows");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Request smaller pages."));
    }
    let page = Page { url, headers: &response.headers, json, row_count: rows.len() };
    let next = settings.paging.find_next(position.next.as_deref(), &page)?;

    response.reservation.resize(response.body.capacity() + measure_rows(spec, json, rows.len()))?;
    let mut decoder = Decoder::for_json(spec)?;
    for (index, row) in rows.iter().enumerate() {
        let origin = format!("page {}, row {}", position.pages.saturating_add(1), index + 1);
        decoder.decode(row.as_bytes(), &origin, &[], &mut chunk);
    }
    let digest =
        if settings.paging.is_counted() { compute_digest(&rows) } else { compute_digest(next.as_deref().as_slice()) };
    Ok(DecodedPage { chunk: chunk.finish(), next, digest })
}

/// The memory that the chunk of a document's rows takes.
pub(crate) fn measure_rows(spec: &SourceSpec, json: &str, count: usize) -> usize {
    2 * json.len() + count * (ROW_OVERHEAD_BYTES + spec.columns.len() * size_of::<i32>())
}

/// Returns 48 bits, which any JSON reader represents exactly.
pub(crate) fn compute_digest(texts: &[&str]) -> u64 {
    let mut digest = Digest::new(&SHA256);
    for text in texts {
        digest.update(text.as_bytes());
        digest.update(b"\n");
    }
    digest.finish().as_ref().iter().take(6).fold(0, |value, byte| (value << 8) | u64::from(*byte))
}
