//! Connections that the server opens for a tenant: notifications by HTTP and SMTP, probes, sources, and requests to identity providers.
//! All go through the `guard`.

mod api;
mod collector;
mod dkim;
mod guard;
mod mail;
mod oidc;
mod plain_text;
mod probe;
mod rejection;
mod response;
mod smtp;
mod sources;

use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;
use reqwest::{Client, ClientBuilder, Method, RequestBuilder, Response, Url, redirect};
use sightline_channels::outbox::Blame;
use sightline_channels::sending::api::{Network, send_by_function, send_to_vendor};
use sightline_channels::sending::tokens::Tokens;
use sightline_channels::sending::{HttpSender, Request, Requests, Transport, cut, fail_permanently};
use sightline_channels::types::ChannelType;
use sightline_macros::boxed;
use sightline_sql::watch::outbox::{Delivery, Failure};
use sightline_sql::watch::secret::Endpoint;
use sightline_types::hex::encode_hex;
use tokio::sync::OnceCell;
use tracing::warn;

use self::api::{Caller, Connections};
use self::guard::{Guard, Refused};
use crate::jobs::microseconds;

/// So much of an answer is read, and so much of an error is kept.
const ANSWER_BYTES_MAX: usize = 64 << 10;
const ERROR_BYTES_MAX: usize = 400;
/// An error that lists several recipients.
const SUMMARY_BYTES_MAX: usize = 4000;

/// The way out. Cheap to clone; by default only public addresses are reached.
#[derive(Clone, Debug, Default)]
pub struct Outbound {
    guard: Guard,
    /// Made when it is first needed: it reads the system's certificates.
    tls: Arc<OnceCell<rustls::ClientConfig>>,
    http: Arc<OnceCell<Client>>,
    connections: Arc<Connections>,
    tokens: Arc<Tokens>,
}

impl Outbound {
    /// One that reaches these private ranges too.
    pub fn allowing(ranges: &[IpNet]) -> Outbound {
        Outbound { guard: Guard(ranges.into()), ..Outbound::default() }
    }

    /// Makes an attempt, and answers the status that the other side has said. `now_us` goes into signatures.
    ///
    /// # Errors
    /// Why it has failed, without a secret in it.
    #[boxed]
    pub async fn send(&self, delivery: &Delivery, now_us: i64) -> Result<Option<u16>, Failure> {
        let Delivery { channel, message, .. } = delivery;
        let exchange = Caller { outbound: self, timeout: timeout_of(channel), now_us };
        let network = Network::new(&exchange, &self.tokens, now_us);
        let sent = match ChannelType::find(channel.object.of_type()).map(|found| found.transport) {
            Some(Transport::Log) => {
                warn!(database = message.fields["database"].as_str(), id = message.id, subject = ?message.subject, text = ?message.text, "notification");
                Ok(None)
            }
            Some(Transport::Smtp) => Box::pin(mail::send(&self.guard, delivery)).await,
            Some(Transport::Http(sender)) => Box::pin(self.post_all(sender, delivery, now_us)).await,
            Some(Transport::Vendor(vendor)) => send_to_vendor(vendor, delivery, &network).await,
            Some(Transport::Function) => send_by_function(delivery, &network).await,
            None => Err(fail_permanently("the channel has an unknown type")),
        };
        sent.map_err(|failure| Failure {
            error: cut(channel.redact(&failure.error).trim(), SUMMARY_BYTES_MAX),
            ..failure
        })
    }

    async fn post_all(&self, sender: HttpSender, delivery: &Delivery, now_us: i64) -> Result<Option<u16>, Failure> {
        match (sender.prepare)(delivery, now_us).await? {
            Requests::One(request) => self.post(sender, &delivery.channel, now_us, request).await.map(Some),
            Requests::Each { recipients, build } => self.post_each(sender, delivery, now_us, &recipients, build).await,
        }
    }

    /// Sends a request within the channel's timeout, and judges the response.
    async fn post(
        &self,
        sender: HttpSender,
        channel: &Endpoint,
        now_us: i64,
        request: Request,
    ) -> Result<u16, Failure> {
        let exchange = async {
            let mut builder = self.request(Method::POST, channel).await?;
            if !request.query.is_empty() {
                builder = builder.query(&request.query);
            }
            let builder =
                request.headers.into_iter().fold(builder, |builder, (name, value)| builder.header(name, value));
            let response = builder.body(request.body).send().await.map_err(http_failure)?;
            let (status, wait_us) =
                (response.status().as_u16(), response::parse_retry_after(response.headers(), now_us));
            sender
                .judge(&channel.object, status, &body(response).await?)
                .map_err(|failure| Failure { retry_after_us: wait_us, ..failure })
        };
        let result = within(timeout_of(channel), exchange).await;
        result.map_err(|failure| Failure { error: shown(channel, &failure.error), ..failure })
    }

    /// Sends one request to each recipient that is not finished, and stores each outcome.
    async fn post_each(
        &self,
        sender: HttpSender,
        delivery: &Delivery,
        now_us: i64,
        recipients: &[String],
        build: impl Fn(usize) -> Request,
    ) -> Result<Option<u16>, Failure> {
        let (mut unsure, mut retry_after_us, mut blame) = (false, None, Blame::Message);
        for (place, recipient) in recipients.iter().enumerate() {
            if delivery.recipients.lock().is_finished(recipient) {
                continue;
            }
            let result = self.post(sender, &delivery.channel, now_us, build(place)).await;
            delivery.recipients.lock().record(recipient, result.as_ref().copied());
            if let Err(failure) = result {
                (unsure, retry_after_us) = (unsure || failure.unsure, retry_after_us.max(failure.retry_after_us));
                blame = failure.blame;
                // These are about the service, not about the recipient.
                if failure.status == Some(429) || (failure.status.is_none() && !failure.unsure && !failure.permanent) {
                    break;
                }
            }
        }
        let summary = delivery.recipients.lock().summarize(recipients);
        summary.map_err(|failure| Failure { unsure: unsure || failure.unsure, retry_after_us, blame, ..failure })
    }

    /// A request to the `url` of a channel or probe, with its `authorization`.
    async fn request(&self, method: Method, to: &Endpoint) -> Result<RequestBuilder, Failure> {
        let url = Url::parse(to.reveal("url").unwrap_or_default())
            .map_err(|e| fail_permanently(format!("invalid url: {e}")).blame_channel())?;
        let request = self.build_request(method, url).await?;
        Ok(to
            .reveal("authorization")
            .into_iter()
            .fold(request, |request, value| request.header("Authorization", value)))
    }

    /// A request that can reach only what the guard allows.
    async fn build_request(&self, method: Method, url: Url) -> Result<RequestBuilder, Failure> {
        self.check_host(&url)?;
        let client = self.http.get_or_try_init(|| async {
            self.configure_client(&[b"h2", b"http/1.1"]).await?.build().map_err(http_failure)
        });
        Ok(client.await?.request(method, url))
    }

    /// Names are checked when they are resolved; an address is not resolved.
    fn check_host(&self, url: &Url) -> Result<(), Failure> {
        let address = url.host_str().and_then(|host| host.trim_matches(['[', ']']).parse().ok());
        address.map_or(Ok(()), |address| self.guard.check(address).map_err(|e| failure(&e)))
    }

    async fn configure_client(&self, protocols: &[&[u8]]) -> Result<ClientBuilder, Failure> {
        // reqwest's own verifier would refuse even plain HTTP on a system without certificates.
        let mut tls = self.tls.get_or_try_init(configure_tls).await?.clone();
        tls.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
        // A proxy or a redirect would go round the guard.
        Ok(Client::builder()
            .tls_backend_preconfigured(tls)
            .no_proxy()
            .redirect(redirect::Policy::none())
            .dns_resolver(Arc::new(self.guard.clone()))
            .user_agent(concat!("sightline/", env!("CARGO_PKG_VERSION"))))
    }
}

/// Trusts the system's certificates.
async fn configure_tls() -> Result<rustls::ClientConfig, Failure> {
    let certificates =
        tokio::task::spawn_blocking(rustls_native_certs::load_native_certs).await.map_err(|e| failure(&e))?;
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(certificates.certs);
    #[expect(deprecated, reason = "ring has no post-quantum key exchange, but it is our only library of cryptography")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    Ok(config.map_err(fail_permanently)?.with_root_certificates(roots).with_no_client_auth())
}

fn timeout_of(channel: &Endpoint) -> Duration {
    microseconds(channel.object.duration_us("timeout"))
}

/// Fails the work after `limit`; the other side may then have acted on it.
async fn within<T>(limit: Duration, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let late = |_| Err(Failure { error: format!("no answer within {limit:?}"), unsure: true, ..Failure::default() });
    tokio::time::timeout(limit, work).await.unwrap_or_else(late)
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
    let wrong = error.is_builder();
    let unsure = !wrong && !error.is_connect();
    let failure = failure(&error.without_url());
    Failure { permanent: failure.permanent || wrong, unsure, ..failure }.blame_channel()
}

/// An error by its first cause, which says what happened.
fn failure(error: &(dyn std::error::Error + 'static)) -> Failure {
    let cause = std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error);
    Failure { error: cause.to_string(), permanent: cause.is::<Refused>(), ..Failure::default() }.blame_channel()
}

fn shown(of: &Endpoint, error: &str) -> String {
    cut(of.redact(error).trim(), ERROR_BYTES_MAX)
}

/// A digest of what a receiver counts its rate limit by: the URL with its credentials. None for a channel without a URL.
pub(crate) fn digest_address(channel: &Endpoint) -> Option<String> {
    if let Some(vendor) = ChannelType::find_vendor(channel.object.of_type()) {
        return Some(vendor.digest_account(channel));
    }
    let mut url = Url::parse(channel.reveal("url")?).ok()?;
    url.set_fragment(None);
    let address = format!("{url} {:?} {:?}", channel.reveal("authorization"), channel.reveal("routing_key"));
    Some(encode_hex(ring::digest::digest(&ring::digest::SHA256, address.as_bytes()).as_ref()))
}
