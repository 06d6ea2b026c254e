//! Sending code shared by the channel types: the form of a request, and the classification of responses. Many services
//! reject a message with status 200.

pub mod api;
pub(crate) mod chat;
pub(crate) mod gateway;
pub(crate) mod shorten;
pub(crate) mod signing;
pub mod tokens;
pub mod vendor;

use futures::future::BoxFuture;
use sightline_context::object::Object;

use self::vendor::Vendor;
use crate::outbox::{Delivery, Failure};
use crate::secret::Endpoint;
use crate::template::Message;

/// How the messages of a type of channel leave the server.
#[derive(Clone, Copy)]
pub enum Transport {
    Log,
    Smtp,
    Http(HttpSender),
    Vendor(Vendor),
    /// The requests that a user's function returns.
    Function,
}

/// Builds the requests of a type of channel, and reads its responses.
#[derive(Clone, Copy)]
pub struct HttpSender {
    /// Takes the time in microseconds since 1970, for signatures.
    pub prepare: for<'a> fn(&'a Delivery, i64) -> BoxFuture<'a, Result<Requests<'a>, Failure>>,
    /// Returns the effective status, given the response's status and body.
    pub(crate) read_status: fn(u16, &str) -> u16,
    /// Overrides the status-based verdict using the body. `None` if the body is inconclusive.
    pub(crate) read_body: fn(Verdict, &str) -> Option<Verdict>,
}

/// A POST to the channel's `url`.
#[derive(Default)]
pub struct Request {
    pub query: Vec<(&'static str, String)>,
    pub headers: Vec<(&'static str, String)>,
    pub body: String,
}

/// The requests of one attempt.
pub enum Requests<'a> {
    One(Request),
    /// One for each recipient, given its position. The transport skips those that an earlier attempt has finished.
    Each {
        recipients: Vec<String>,
        build: Box<dyn Fn(usize) -> Request + Send + Sync + 'a>,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Delivered,
    Retry,
    Rejected,
}

impl Request {
    pub(crate) fn of_json(body: String) -> Request {
        Request { headers: vec![("Content-Type", "application/json".to_string())], body, ..Request::default() }
    }
}

impl HttpSender {
    /// A sender whose receiver reports the result in the status alone.
    pub(crate) const fn new(
        prepare: for<'a> fn(&'a Delivery, i64) -> BoxFuture<'a, Result<Requests<'a>, Failure>>,
    ) -> HttpSender {
        HttpSender { prepare, read_status: |status, _| status, read_body: |_, _| None }
    }

    /// Returns the status if the message was delivered.
    pub fn judge(&self, channel: &Object, status: u16, body: &str) -> Result<u16, Failure> {
        let contains = |option| channel.option(option).map(|text| body.contains(text));
        let effective = (self.read_status)(status, body);
        let verdict = match judge_status(effective) {
            Verdict::Retry => Verdict::Retry,
            Verdict::Delivered if contains("expect_text") == Some(true) => Verdict::Delivered,
            _ if contains("retry_text") == Some(true) => Verdict::Retry,
            by_status => {
                let unexpected = (contains("expect_text") == Some(false)).then_some(Verdict::Rejected);
                (self.read_body)(by_status, body).or(unexpected).unwrap_or(by_status)
            }
        };
        if verdict == Verdict::Delivered {
            return Ok(status);
        }
        let body = if (300..400).contains(&status) { "redirects are not followed" } else { body };
        let failure = Failure {
            error: format!("HTTP {status}: {body}"),
            status: Some(effective),
            permanent: verdict == Verdict::Rejected,
            // A proxy may have passed the request on before it gave up, and some receivers redirect once they have acted.
            unsure: matches!(effective, 302 | 303 | 502 | 504),
            ..Failure::default()
        };
        // A wrong URL, key or balance. 403 and 404 can also be about one recipient.
        Err(if matches!(effective, 300..=399 | 401 | 402 | 405 | 407) { failure.blame_channel() } else { failure })
    }
}

fn judge_status(status: u16) -> Verdict {
    match status {
        200..300 => Verdict::Delivered,
        408 | 425 | 429 | 500.. => Verdict::Retry,
        _ => Verdict::Rejected,
    }
}

/// A failure that another attempt would only repeat.
pub fn fail_permanently(error: impl ToString) -> Failure {
    Failure { error: error.to_string(), permanent: true, ..Failure::default() }
}

/// Converts the panic of a rendering task into a failure.
pub(crate) fn report_panic(error: &tokio::task::JoinError) -> Failure {
    Failure { error: error.to_string(), ..Failure::default() }
}

/// Truncates a text to at most `bytes` bytes, at a character boundary.
pub fn cut(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        text.to_string()
    } else {
        format!("{}…", &text[..text.floor_char_boundary(bytes - '…'.len_utf8())])
    }
}

/// The items of a comma-separated option.
pub(crate) fn list_items<'a>(of: &'a Endpoint, option: &str) -> Vec<&'a str> {
    of.reveal(option)
        .into_iter()
        .flat_map(|list| list.split(','))
        .map(str::trim)
        .filter(|item| !item.is_empty())
        .collect()
}

/// The subject and the text, for a receiver that has no subjects.
pub(crate) fn join_subject(message: &Message) -> String {
    format!("{}\n\n{}", message.subject, message.text).trim().to_string()
}
