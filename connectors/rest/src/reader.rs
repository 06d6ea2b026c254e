//! Reads one pass over an API: paces and retries the requests, and refuses pages that loop.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use reqwest::StatusCode;
use sightline_connectors::Context;
use sightline_connectors::chunk::{Chunk, ChunkBuilder};
use sightline_connectors::failure::REMOTE_ERROR;
use sightline_connectors::stream::{Batch, ReadRequest, Reader, RotatedSecrets, SourceSpec, Start};
use sightline_formats::Plugin;
use sightline_types::error::{Error, Result, SqlState};
use tokio::time::{Instant, sleep_until};
use url::Url;

use crate::auth::Authenticator;
use crate::driver::{Driver, Request};
use crate::http::{self, Response};
use crate::page::{DecodedPage, compute_digest, decode_page};
use crate::paging::refuse_page;
use crate::position::{Position, report_lost_position};
use crate::settings::Settings;

const PAGE_BYTES_MAX: usize = 32 << 20;
/// How often a page is requested again after a passing failure: without an announced delay, and with one.
const RETRIES_MAX: u32 = 2;
const ANNOUNCED_RETRIES_MAX: u32 = 10;
/// Doubles with each retry.
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(200);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(3600);
/// Somebody waits for a query, so it fails if a quota takes longer to return.
const PREVIEW_QUOTA_DELAY_MAX: Duration = Duration::from_secs(10);
/// A longer delay is spent in several reads, so that the caller can commit the pages that it has.
const SLEEP_MAX: Duration = Duration::from_secs(1);
const RECENT_DIGESTS_MAX: usize = 4;

pub(crate) struct ApiReader {
    context: Context,
    spec: Arc<SourceSpec>,
    settings: Arc<Settings>,
    authenticator: Authenticator,
    /// The function of `FORMAT wasm`.
    format: Option<Arc<dyn Plugin>>,
    /// If there is one, `position` stays empty.
    driver: Option<Driver>,
    position: Position,
    cursor: Option<String>,
    digests: HashSet<u64>,
    next_request_at: Instant,
    quota_delay_max: Duration,
    /// Of the current page.
    retries: u32,
    was_unauthorized: bool,
    /// A new token is used at least once, however short its life.
    has_unused_token: bool,
    /// Whether the next page is one that an earlier reader stored, which may have expired.
    is_resuming: bool,
    is_at_end: bool,
}

impl ApiReader {
    pub(crate) fn open(
        context: &Context,
        spec: &SourceSpec,
        request: ReadRequest,
        plugin: Option<Arc<dyn Plugin>>,
    ) -> Result<ApiReader> {
        let settings = Settings::parse(spec)?;
        let position = match &request.start {
            Start::Initial => Position::default(),
            Start::After(position) => Position::parse(position)?,
            Start::At(_) => return Err(Error::unsupported("a source of type http cannot start at a time")),
        };
        let is_resuming = position.next.is_some();
        let (format, driver) = match plugin {
            Some(plugin) if spec.options.get("reader").is_some() => {
                let url = settings.template.render(request.cursor.as_deref())?.0;
                (None, Some(Driver::new(plugin, url, settings.headers.clone(), &request.start)?))
            }
            format => (format, None),
        };
        Ok(ApiReader {
            format,
            driver,
            context: context.clone(),
            spec: Arc::new(spec.clone()),
            authenticator: Authenticator::new(&settings.credentials)?,
            settings: Arc::new(settings),
            cursor: if is_resuming { position.cursor.clone() } else { request.cursor },
            digests: position.recent.iter().copied().collect(),
            position,
            next_request_at: Instant::now(),
            quota_delay_max: if request.is_preview { PREVIEW_QUOTA_DELAY_MAX } else { RETRY_DELAY_MAX },
            retries: 0,
            was_unauthorized: false,
            has_unused_token: false,
            is_resuming,
            is_at_end: false,
        })
    }

    fn build_request(&self) -> Result<Request> {
        if let Some(request) = self.driver.as_ref().and_then(|driver| driver.request.clone()) {
            return Ok(request);
        }
        let settings = &self.settings;
        let (mut url, mut body) = settings.template.render(self.cursor.as_deref())?;
        settings.paging.select_page(self.position.next.as_deref(), &mut url, &mut body)?;
        let (method, headers) = (settings.method.clone(), settings.headers.clone());
        Ok(Request { method, url, headers, body: body.map(|body| body.to_string()), statuses: Vec::new() })
    }

    async fn send(&mut self, wanted: &Request) -> Result<Response> {
        let request = self.context.network.start_request(wanted.method.clone(), wanted.url.clone()).await?;
        let mut request =
            self.authenticator.authorize(request.headers(wanted.headers.clone())).timeout(self.settings.timeout);
        if let Some(body) = &wanted.body {
            request = request.body(body.clone());
        }
        self.next_request_at = Instant::now() + self.settings.interval;
        self.has_unused_token = false;
        http::send(&self.context, request, PAGE_BYTES_MAX).await
    }

    /// Lets the source's reader take a step. After an error the position is unchanged.
    async fn drive(&mut self, mut driver: Driver, response: Option<Response>) -> Result<Batch> {
        let (spec, authenticator) = (self.spec.clone(), self.authenticator.clone());
        let mut memory = self.context.memory.open_reservation();
        let step =
            move || driver.step(&spec, &authenticator, response.as_ref(), &mut *memory).map(|rows| (driver, rows));
        let (driver, chunk) =
            tokio::task::spawn_blocking(step).await.map_err(|cause| Error::internal(cause.to_string()))??;
        if driver.request.is_some() {
            self.check_page_count(driver.responses)?;
        }
        (self.retries, self.was_unauthorized, self.is_at_end) = (0, false, driver.request.is_none());
        self.driver = Some(driver);
        Ok(self.build_batch(Some(chunk), RotatedSecrets::default()))
    }

    /// For a pass that has read so many pages, and wants another.
    fn check_page_count(&self, pages: u32) -> Result<()> {
        if pages >= self.settings.pages_max {
            let message = format!("the API has more than {} pages", self.settings.pages_max);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Raise the option max_pages."));
        }
        Ok(())
    }

    /// For a response that is not a success: schedules another request, ends the pass, or returns the error.
    fn handle_failure(&mut self, response: &Response) -> Result<()> {
        let status = response.status;
        if status == StatusCode::UNAUTHORIZED && self.authenticator.uses_oauth() && !self.was_unauthorized {
            self.was_unauthorized = true;
            self.authenticator.discard_token();
            return Ok(());
        }
        let message = format!("the API responded with {status}");
        let error = if response.is_transient() {
            let now_us = (self.context.clock)();
            let (announced, delay_max) = match response.find_retry_delay(now_us) {
                None => (response.find_quota_delay(now_us), self.quota_delay_max),
                announced => (announced, RETRY_DELAY_MAX),
            };
            let delay = announced.unwrap_or(FIRST_RETRY_DELAY * (1 << self.retries)).max(FIRST_RETRY_DELAY);
            if delay > delay_max {
                Error::new(REMOTE_ERROR, format!("{message}, and asks to wait {} seconds", delay.as_secs()))
            } else if self.retries < if announced.is_some() { ANNOUNCED_RETRIES_MAX } else { RETRIES_MAX } {
                self.retries += 1;
                self.next_request_at = self.next_request_at.max(Instant::now() + delay);
                return Ok(());
            } else {
                Error::new(REMOTE_ERROR, message)
            }
        } else {
            let (is_later_page, restarts) = (self.position.next.is_some(), self.settings.restarts_expired);
            match status.as_u16() {
                401 => Error::new(SqlState::INVALID_AUTHORIZATION, message),
                403 => Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message),
                300..400 => {
                    refuse_page(message).hint("Redirects are not followed. Set the option url to the final address.")
                }
                404 if is_later_page && self.settings.paging.reads_past_end() => {
                    (self.position, self.is_at_end) = (Position::default(), true);
                    return Ok(());
                }
                400 | 404 | 410 if self.is_resuming && restarts => {
                    (self.position, self.digests) = (Position::default(), HashSet::new());
                    (self.retries, self.is_resuming) = (0, false);
                    return Ok(());
                }
                400 | 404 | 410 if self.is_resuming => report_lost_position(format!("{message} for the stored page"))
                    .hint(
                        "Begin a new pass with ALTER PIPELINE … RESTART. \
                         If the pipeline has ON CONFLICT, set the source's option on_expired_page = 'restart' instead.",
                    ),
                // The next run begins again. This reader cannot, since a query or a replacement would get rows twice.
                _ if is_later_page && restarts && response.has_expired() => {
                    Error::new(REMOTE_ERROR, format!("{message} for a page that has expired"))
                }
                _ => refuse_page(message),
            }
        };
        Err(self.authenticator.attach_excerpt(error, &String::from_utf8_lossy(&response.body)))
    }

    async fn decode(&self, url: Url, response: Response) -> Result<DecodedPage> {
        let (spec, settings, format) = (self.spec.clone(), self.settings.clone(), self.format.clone());
        let (authenticator, position) = (self.authenticator.clone(), self.position.clone());
        let decoding =
            move || decode_page(&spec, &settings, &authenticator, &position, &url, response, format.as_deref());
        tokio::task::spawn_blocking(decoding).await.map_err(|cause| Error::internal(cause.to_string()))?
    }

    /// Moves the position past a page. After an error its rows are not returned, so a later attempt does not repeat them.
    fn advance(&mut self, url: &Url, page: &DecodedPage) -> Result<()> {
        (self.retries, self.was_unauthorized, self.is_resuming) = (0, false, false);
        let Some(next) = &page.next else {
            (self.position, self.is_at_end) = (Position::default(), true);
            return Ok(());
        };
        if self.position.pages == 0 {
            self.record_digest(compute_digest(&[url.as_str()]));
        }
        if !self.record_digest(page.digest) {
            return Err(
                refuse_page("the API returned a page that it had returned before").hint("Check the paging options.")
            );
        }
        if self.authenticator.contains_secret(next) {
            return Err(refuse_page("the address of the next page contains a credential, so it cannot be stored"));
        }
        self.position.pages = self.position.pages.saturating_add(1);
        self.check_page_count(self.position.pages)?;
        self.position.next = Some(next.clone());
        self.position.cursor = self.cursor.clone();
        Ok(())
    }

    /// Returns whether the digest is new.
    fn record_digest(&mut self, digest: u64) -> bool {
        self.position.recent.insert(0, digest);
        self.position.recent.truncate(RECENT_DIGESTS_MAX);
        self.digests.insert(digest)
    }

    fn build_batch(&self, chunk: Option<Chunk>, rotated_secrets: RotatedSecrets) -> Batch {
        Batch {
            chunk: chunk.unwrap_or_else(|| ChunkBuilder::new(self.spec.columns.len()).finish()),
            position: self.driver.as_ref().map_or_else(|| self.position.format(), Driver::format_position),
            is_at_end: self.is_at_end,
            lag: self.is_at_end.then_some(0),
            source_time: None,
            rotated_secrets,
        }
    }
}

#[async_trait]
impl Reader for ApiReader {
    async fn read(&mut self, _wait: Duration) -> Result<Batch> {
        let deadline = Instant::now() + SLEEP_MAX;
        if let Some(driver) = self.driver.as_ref().filter(|driver| driver.request.is_none() && !self.is_at_end) {
            return self.drive(driver.clone(), None).await;
        }
        while !self.is_at_end {
            if self.next_request_at > Instant::now() {
                sleep_until(self.next_request_at.min(deadline)).await;
                if self.next_request_at > deadline {
                    break;
                }
            }
            if self.authenticator.needs_token() && !self.has_unused_token {
                let rotated = self.authenticator.fetch_token(&self.context, self.settings.timeout).await?;
                self.has_unused_token = true;
                if rotated.iter().next().is_some() {
                    return Ok(self.build_batch(None, rotated));
                }
            }
            let request = self.build_request()?;
            let response = self.send(&request).await?;
            if response.status.is_success() || request.statuses.contains(&response.status.as_u16()) {
                if let Some(driver) = self.driver.clone() {
                    return self.drive(driver, Some(response)).await;
                }
                let page = self.decode(request.url.clone(), response).await?;
                self.advance(&request.url, &page)?;
                return Ok(self.build_batch(Some(page.chunk), RotatedSecrets::default()));
            }
            self.handle_failure(&response)?;
        }
        Ok(self.build_batch(None, RotatedSecrets::default()))
    }
}
