//! Channels that choose the address of each request and read its response, as for a token. They make their requests
//! through a [`Network`], which the server supplies.

use futures::future::BoxFuture;
use serde_json::Value;
use sightline_macros::boxed;
use tokio::time::Instant;
use url::Url;

use super::tokens::Tokens;
use super::vendor::Vendor;
use super::{Verdict, cut, fail_permanently, judge_status};
use crate::outbox::{Blame, Delivery, Failure};
use crate::secret::Endpoint;
use crate::types::function;

pub(crate) const JSON: &str = "application/json; charset=utf-8";
/// So much of one recipient's error is kept.
const ERROR_BYTES_MAX: usize = 400;

/// A request. It may hold credentials, so it has no `Debug`.
pub struct Call {
    pub method: &'static str,
    pub url: Url,
    pub headers: Vec<(String, String)>,
    pub body: String,
    /// If set, it needs HTTP/2, on a connection that only calls with this key share.
    pub connection: Option<String>,
}

pub struct Reply {
    pub status: u16,
    pub body: String,
    pub retry_after_us: Option<i64>,
}

/// The server's HTTP client, bound to a channel.
pub trait Exchange: Sync {
    /// Makes a request within the channel's timeout, if the outbound guard allows its address.
    fn call(&self, call: Call) -> BoxFuture<'_, Result<Reply, Failure>>;
}

/// What an attempt needs from the server.
pub struct Network<'a> {
    pub(crate) exchange: &'a dyn Exchange,
    pub(crate) tokens: &'a Tokens,
    started: (i64, Instant),
}

/// Why a receiver has not accepted a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// Overload, or a limit that passes soon.
    Busy,
    /// No message is accepted for now, as when a daily quota is used up.
    Suspended,
    /// A new token may be accepted.
    StaleToken,
    Message,
    /// The address is gone for good. Campaigns suppress it on all channels, so a phone number is never blamed.
    Address,
    /// The vendor's template cannot be used, though the channel's other templates may.
    Template,
    /// The credentials, the account or the balance.
    Channel,
}

impl Call {
    pub(crate) fn post_json(url: Url, body: &Value) -> Call {
        Call::post(url, body.to_string()).with_header("Content-Type", JSON)
    }

    pub(crate) fn post(url: Url, body: String) -> Call {
        Call { method: "POST", url, headers: Vec::new(), body, connection: None }
    }

    pub(crate) fn with_header(mut self, name: &str, value: impl Into<String>) -> Call {
        self.headers.push((name.to_string(), value.into()));
        self
    }
}

impl Reply {
    /// Null if the body is not JSON.
    pub(crate) fn parse(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    /// The refusal that the status stands for, if any.
    pub(crate) fn judge_status(&self) -> Option<Refusal> {
        match (judge_status(self.status), self.status) {
            (Verdict::Delivered, _) => None,
            (Verdict::Retry, _) => Some(Refusal::Busy),
            (Verdict::Rejected, 300..=399 | 401 | 402 | 405 | 407) => Some(Refusal::Channel),
            (Verdict::Rejected, _) => Some(Refusal::Message),
        }
    }

    pub(crate) fn fail(&self, refusal: Refusal, text: &str) -> Failure {
        let (permanent, blame) = match refusal {
            Refusal::Busy => (false, Blame::Message),
            Refusal::Suspended | Refusal::StaleToken => (false, Blame::Channel),
            Refusal::Message => (true, Blame::Message),
            Refusal::Address => (true, Blame::Address),
            Refusal::Template => (true, Blame::ChannelOrMessage),
            Refusal::Channel => (true, Blame::Channel),
        };
        let text = if (300..400).contains(&self.status) { "redirects are not followed" } else { text };
        Failure {
            error: format!("HTTP {}: {}", self.status, Vec::from_iter(text.split_whitespace()).join(" ")),
            status: Some(self.status),
            permanent,
            unsure: matches!(self.status, 302 | 303 | 502 | 504),
            retry_after_us: self.retry_after_us,
            blame,
        }
    }
}

impl<'a> Network<'a> {
    pub fn new(exchange: &'a dyn Exchange, tokens: &'a Tokens, now_us: i64) -> Network<'a> {
        Network { exchange, tokens, started: (now_us, Instant::now()) }
    }

    /// Seconds since 1970. An attempt with many recipients can outlast the validity of a signature's time.
    pub(crate) fn now_s(&self) -> i64 {
        let (started_us, started) = self.started;
        started_us.saturating_add(started.elapsed().as_micros().try_into().unwrap_or(i64::MAX)) / 1_000_000
    }
}

/// Makes an attempt on a channel of a vendor.
///
/// # Errors
/// Why it has failed, without a token in it.
#[boxed]
pub async fn send_to_vendor(
    vendor: Vendor,
    delivery: &Delivery,
    network: &Network<'_>,
) -> Result<Option<u16>, Failure> {
    vendor.send(delivery, network).await
}

/// Makes an attempt on a channel of type `function`.
///
/// # Errors
/// Why it has failed.
#[boxed]
pub async fn send_by_function(delivery: &Delivery, network: &Network<'_>) -> Result<Option<u16>, Failure> {
    function::send(delivery, network).await
}

/// Calls `send` with the position of each recipient that is not finished, and stores each outcome.
pub(crate) async fn send_each<'a>(
    delivery: &Delivery,
    recipients: &[String],
    send: &(dyn Fn(usize) -> BoxFuture<'a, Result<u16, Failure>> + Sync + 'a),
) -> Result<Option<u16>, Failure> {
    let (mut last, mut unsure, mut retry_after_us) = (Failure::default(), false, None);
    for (place, recipient) in recipients.iter().enumerate() {
        if delivery.recipients.lock().is_finished(recipient) {
            continue;
        }
        // The others would fare no better, and vendors block clients that insist.
        let is_unreachable = !last.error.is_empty() && last.status.is_none() && !last.permanent && !last.unsure;
        if last.blame == Blame::Channel || last.status == Some(429) || is_unreachable {
            delivery.recipients.lock().record(recipient, Err(&last));
            continue;
        }
        let result = send(place).await.map_err(|failure| Failure {
            error: cut(delivery.channel.redact(&failure.error).trim(), ERROR_BYTES_MAX),
            ..failure
        });
        delivery.recipients.lock().record(recipient, result.as_ref().copied());
        if let Err(failure) = result {
            (unsure, retry_after_us) = (unsure || failure.unsure, retry_after_us.max(failure.retry_after_us));
            last = failure;
        }
    }
    let summary = delivery.recipients.lock().summarize(recipients);
    summary.map_err(|failure| Failure {
        unsure: unsure || failure.unsure,
        retry_after_us,
        blame: last.blame,
        ..failure
    })
}

/// The channel's `url` with these further segments.
pub(crate) fn extend_url(channel: &Endpoint, segments: &[&str]) -> Result<Url, Failure> {
    let mut url = parse_url(channel.reveal("url").unwrap_or_default(), "url")?;
    if let (Ok(mut path), false) = (url.path_segments_mut(), segments.is_empty()) {
        path.pop_if_empty().extend(segments);
    }
    Ok(url)
}

pub(crate) fn parse_url(text: &str, name: &str) -> Result<Url, Failure> {
    let url = Url::parse(text.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or_else(|| fail_permanently(format!("{name} is not a URL of http or https")).blame_channel())
}
