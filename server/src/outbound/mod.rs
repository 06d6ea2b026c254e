//! Connections that the server opens because a tenant has said so: notifications by HTTP (`webhook`) and SMTP (`mail`), and probes
//! (`probe`). All go through the `guard`.

mod guard;
mod mail;
mod probe;
mod webhook;

use std::sync::Arc;

use ipnet::IpNet;
use reqwest::{Client, Method, RequestBuilder, Response, Url, redirect};
use sightline_sql::watch::outbox::{Delivery, Failure};
use sightline_sql::watch::secret::Endpoint;
use tokio::sync::OnceCell;
use tracing::warn;

use self::guard::{Guard, Refused};
use crate::jobs::microseconds;

/// So much of an answer is read, and so much of an error is kept.
const ANSWER_BYTES_MAX: usize = 64 << 10;
const ERROR_BYTES_MAX: usize = 400;

/// The way out. Cheap to clone; by default only public addresses are reached.
#[derive(Clone, Debug, Default)]
pub struct Outbound {
    guard: Guard,
    /// Made when it is first needed: it reads the system's certificates.
    http: Arc<OnceCell<Client>>,
}

impl Outbound {
    /// One that reaches these private ranges too.
    pub fn allowing(ranges: &[IpNet]) -> Outbound {
        Outbound { guard: Guard(ranges.into()), http: Arc::default() }
    }

    /// Makes an attempt, and answers the status that the other side has said. `now_us` goes into signatures.
    ///
    /// # Errors
    /// Why it has failed, without a secret in it.
    pub async fn send(
        &self,
        Delivery { channel, message, reached, .. }: &Delivery,
        now_us: i64,
    ) -> Result<Option<u16>, Failure> {
        let timeout = microseconds(channel.object.duration_us("timeout"));
        let sent = tokio::time::timeout(timeout, async {
            match channel.object.of_type() {
                "log" => {
                    warn!(database = message.fields["database"].as_str(), id = message.id, subject = ?message.subject, text = ?message.text, "notification");
                    Ok(None)
                }
                "email" => Box::pin(mail::send(&self.guard, channel, message)).await.map(Some),
                _ => webhook::send(self, channel, message, reached, now_us).await,
            }
        });
        let late =
            |_| Err(Failure { error: format!("no answer within {timeout:?}"), unsure: true, ..Failure::default() });
        sent.await.unwrap_or_else(late).map_err(|failure| Failure { error: shown(channel, &failure.error), ..failure })
    }

    /// A request to the `url` of a channel or probe, with its `authorization`.
    async fn request(&self, method: Method, to: &Endpoint) -> Result<RequestBuilder, Failure> {
        let url =
            Url::parse(to.reveal("url").unwrap_or_default()).map_err(|e| permanent(format!("invalid url: {e}")))?;
        // Names are checked when they are resolved; an address is not resolved.
        if let Some(address) = url.host_str().and_then(|host| host.trim_matches(['[', ']']).parse().ok()) {
            self.guard.check(address).map_err(|e| failure(&e))?;
        }
        let client = self.http.get_or_try_init(|| async {
            // A proxy or a redirect would go round the guard.
            let client = Client::builder()
                .no_proxy()
                .redirect(redirect::Policy::none())
                .dns_resolver(Arc::new(self.guard.clone()));
            let client = client.user_agent(concat!("sightline/", env!("CARGO_PKG_VERSION")));
            tokio::task::spawn_blocking(|| client.build()).await.map_err(|e| failure(&e))?.map_err(http_failure)
        });
        let request = client.await?.request(method, url);
        Ok(to
            .reveal("authorization")
            .into_iter()
            .fold(request, |request, value| request.header("Authorization", value)))
    }
}

/// The beginning of an answer's body.
async fn body(mut response: Response) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    while bytes.len() < ANSWER_BYTES_MAX
        && let Some(chunk) = response.chunk().await.map_err(http_failure)?
    {
        bytes.extend(chunk);
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn http_failure(error: reqwest::Error) -> Failure {
    let (wrong, unsure) = (error.is_builder(), !error.is_connect());
    let failure = failure(&error.without_url());
    Failure { permanent: failure.permanent || wrong, unsure, ..failure }
}

/// An error by its first cause, which says what happened.
fn failure(error: &(dyn std::error::Error + 'static)) -> Failure {
    let cause = std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error);
    Failure { error: cause.to_string(), permanent: cause.is::<Refused>(), ..Failure::default() }
}

fn permanent(error: impl ToString) -> Failure {
    Failure { error: error.to_string(), permanent: true, ..Failure::default() }
}

fn shown(of: &Endpoint, error: &str) -> String {
    cut(of.redact(error).trim(), ERROR_BYTES_MAX)
}

/// A text of so many bytes at most, in whole characters.
fn cut(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        text.to_string()
    } else {
        format!("{}…", &text[..text.floor_char_boundary(bytes - '…'.len_utf8())])
    }
}

/// The items of an option that has commas between them.
fn items<'a>(of: &'a Endpoint, option: &str) -> Vec<&'a str> {
    of.reveal(option)
        .into_iter()
        .flat_map(|list| list.split(','))
        .map(str::trim)
        .filter(|item| !item.is_empty())
        .collect()
}
