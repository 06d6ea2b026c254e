//! Messages straight to a vendor's API, one request for each recipient.
//!
//! A message is first reduced to its [`Content`]. The channel's type turns that into a request, with a token if it
//! needs one, and reads the vendor's code in the response. A request that is refused for its token is repeated once
//! with a new one.

use std::collections::HashSet;

use futures::future::BoxFuture;
use serde_json::{Map, Value};
use sightline_context::digest::identity;
use sightline_context::object::options::{Omitted, OptionSpec, Takes};
use sightline_types::secret::Secret;

use super::api::{Call, Network, Refusal, Reply, send_each};
use super::shorten::shorten;
use super::signing::hash;
use super::tokens::Token;
use super::{fail_permanently, join_subject, list_items, report_panic};
use crate::outbox::{Blame, Delivery, Failure};
use crate::secret::Endpoint;
use crate::template::{Message, render};

pub(crate) const RECIPIENTS: OptionSpec = ("recipients", Takes::Text, Omitted::Unset);
pub(crate) const PARAMETERS: OptionSpec = ("parameters", Takes::Template, Omitted::Unset);
pub(crate) const TEMPLATE_ID: OptionSpec = ("template_id", Takes::Text, Omitted::Refused);
/// In Chinese, this is within the 4 kB of a push notification. A WhatsApp template may have 1,024 characters.
pub(crate) const MAX_LENGTH: OptionSpec = ("max_length", Takes::Count(1_000_000), Omitted::Is("1000"));

pub(crate) type FetchToken = for<'a> fn(&'a Endpoint, &'a Network<'a>) -> BoxFuture<'a, Result<Token, Failure>>;

/// The protocol of a vendor.
#[derive(Clone, Copy)]
pub struct Vendor {
    /// The options that identify the account, beside `url`.
    pub(crate) credentials: &'static [&'static str],
    pub(crate) fetch_token: Option<FetchToken>,
    pub(crate) build_call: fn(&Draft<'_>) -> Result<Call, Failure>,
    /// Reads the status and the body, which is null if it is not JSON. `None` if they are not the vendor's own.
    pub(crate) judge: fn(u16, &Value) -> Option<Result<(), Refusal>>,
}

/// What a request is built from.
pub(crate) struct Draft<'a> {
    pub(crate) channel: &'a Endpoint,
    pub(crate) message: &'a Message,
    pub(crate) content: &'a Content,
    pub(crate) to: &'a str,
    /// Empty for a vendor without tokens.
    pub(crate) token: &'a str,
    /// Identifies the channel and its credentials.
    pub(crate) key: &'a str,
    pub(crate) now_s: i64,
}

/// What a message says, apart from its subject and text.
#[derive(Default)]
pub(crate) struct Content {
    pub(crate) template_id: Option<String>,
    /// Null if there are none.
    pub(crate) parameters: Value,
    /// Members of the vendor's request that a FORMAT json template has set.
    pub(crate) members: Map<String, Value>,
}

impl Vendor {
    /// A digest of the address and the credentials, by which the vendor counts its limits.
    pub fn digest_account(&self, channel: &Endpoint) -> String {
        let values = Vec::from_iter(["url"].iter().chain(self.credentials).map(|option| channel.reveal(option)));
        hash(&format!("{values:?}"))
    }

    pub(crate) async fn send(&self, delivery: &Delivery, network: &Network<'_>) -> Result<Option<u16>, Failure> {
        let (channel, mut seen) = (&delivery.channel, HashSet::new());
        let recipients = list_items(channel, RECIPIENTS.0).into_iter().filter(|to| seen.insert(*to));
        let recipients = Vec::from_iter(recipients.map(str::to_string));
        if recipients.is_empty() {
            return Err(fail_permanently("the channel has no recipients"));
        }
        let length_max = channel.object.number(MAX_LENGTH.0).unwrap_or(usize::MAX);
        let message = shorten(delivery, move |message| measure(message) <= length_max).await?;
        let key = format!("{} {} {}", delivery.tenant, channel.object.def.id, self.digest_account(channel));
        send_each(delivery, &recipients, &|n| Box::pin(self.send_one(channel, network, &message, &recipients[n], &key)))
            .await
    }

    async fn send_one(
        &self,
        channel: &Endpoint,
        network: &Network<'_>,
        message: &Message,
        to: &str,
        key: &str,
    ) -> Result<u16, Failure> {
        let (content, mut refused) = (&Content::read(channel, message, to).await?, None);
        loop {
            let token = match self.fetch_token {
                Some(fetch) => {
                    Some(network.tokens.get(key, network.now_s(), refused.as_ref(), fetch(channel, network)).await?)
                }
                None => None,
            };
            let text = token.as_ref().map_or("", Secret::reveal);
            let draft = Draft { channel, message, content, to, token: text, key, now_s: network.now_s() };
            let reply = network.exchange.call((self.build_call)(&draft)?).await?;
            let judged = (self.judge)(reply.status, &reply.parse());
            match judged.or(reply.judge_status().map(Err)) {
                Some(Ok(())) => return Ok(reply.status),
                Some(Err(Refusal::StaleToken)) if refused.is_none() && token.is_some() => refused = token,
                Some(Err(refusal)) => return Err(reply.fail(refusal, &draft.redact(&reply.body))),
                // Something else answers at this address, and may have passed the request on.
                None => {
                    let text = format!("not the vendor's response: {}", draft.redact(&reply.body));
                    return Err(Failure { unsure: true, ..reply.fail(Refusal::Channel, &text) });
                }
            }
        }
    }
}

impl Content {
    async fn read(channel: &Endpoint, message: &Message, to: &str) -> Result<Content, Failure> {
        let mut members = Map::new();
        if message.format == "json" {
            members = serde_json::from_str(&message.body)
                .map_err(|e| fail_format(format!("the template makes no JSON object: {e}; {QUOTES}")))?;
        }
        let template_id = members.remove(TEMPLATE_ID.0).filter(|id| !id.is_null()).map(|id| write_text(&id));
        let template_id = template_id.or(channel.reveal(TEMPLATE_ID.0).map(str::to_string));
        let parameters = match (members.remove(PARAMETERS.0), channel.reveal(PARAMETERS.0)) {
            (Some(parameters), _) => parameters,
            (None, Some(source)) => render_parameters(source.to_string(), list_fields(message, Some(to))).await?,
            (None, None) => Value::Null,
        };
        Ok(Content { template_id, parameters, members })
    }

    /// The parameters by name, as texts.
    pub(crate) fn name_parameters(&self) -> Result<Map<String, Value>, Failure> {
        match &self.parameters {
            Value::Null => Ok(Map::new()),
            Value::Object(all) => {
                Ok(all.iter().map(|(name, value)| (name.clone(), write_text(value).into())).collect())
            }
            _ => Err(fail_format("the parameters must be a JSON object")),
        }
    }

    /// The parameters by position, as texts.
    pub(crate) fn list_parameters(&self) -> Result<Vec<String>, Failure> {
        match &self.parameters {
            Value::Null => Ok(Vec::new()),
            Value::Array(all) => Ok(all.iter().map(write_text).collect()),
            _ => Err(fail_format("the parameters must be a JSON array")),
        }
    }

    /// The request from `defaults`, the template's members, and the `fixed` members that no template may change.
    pub(crate) fn build_body(&self, defaults: Value, fixed: Value) -> Value {
        let mut body = defaults;
        merge(&mut body, Value::Object(self.members.clone()));
        merge(&mut body, fixed);
        body
    }
}

impl Draft<'_> {
    pub(crate) fn option(&self, name: &str) -> &str {
        read_option(self.channel, name)
    }

    /// The same for each attempt, and different for each recipient.
    pub(crate) fn compute_id(&self) -> String {
        identity(&(&self.message.id, self.to))
    }

    /// The recipient's number without punctuation, with its leading `+` if it has one.
    pub(crate) fn write_number(&self) -> String {
        self.to.replace(|c: char| !c.is_ascii_digit() && c != '+', "")
    }

    /// Hides the token, and the number without its punctuation, which a campaign would not recognise and hide itself.
    fn redact(&self, text: &str) -> String {
        /// Fewer digits could be a part of an error code.
        const DIGITS_MIN: usize = 7;
        let digits = self.write_number().replace('+', "");
        hide(&hide(text, self.token), if is_number(self.to) && digits.len() >= DIGITS_MIN { &digits } else { "" })
    }

    /// The title and the body of a push notification. A FORMAT json template has no text but its subject.
    pub(crate) fn build_alert(&self) -> Map<String, Value> {
        let body = if self.message.format == "json" { "" } else { self.message.text.trim() };
        let texts = [("title", self.message.subject.as_str()), ("body", body)];
        texts.into_iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| (name.into(), text.into())).collect()
    }
}

const QUOTES: &str = "values are quoted for you, so put no quotes around them";

/// A secret that was pasted may end in a line break.
pub(crate) fn read_option<'a>(channel: &'a Endpoint, name: &str) -> &'a str {
    channel.reveal(name).unwrap_or_default().trim()
}

/// The fields of a message, with its rendered texts.
pub(crate) fn list_fields(message: &Message, to: Option<&str>) -> Value {
    let mut fields = message.fields.clone();
    (fields["subject"], fields["text"]) = (message.subject.as_str().into(), join_subject(message).into());
    (fields["body"], fields["to"]) = (message.text.as_str().into(), to.into());
    fields
}

/// Digits with the usual punctuation. Dropping a letter or a second `+` could leave somebody else's number.
pub(crate) fn is_number(text: &str) -> bool {
    let rest = text.trim_start_matches('(').strip_prefix('+').unwrap_or(text);
    (1..=20).contains(&rest.matches(|c: char| c.is_ascii_digit()).count())
        && rest.chars().all(|c| c.is_ascii_digit() || " -().".contains(c))
}

/// Reads the response to a request for a token, in OAuth's form. A failure quotes only the members in `shown`, since
/// the others may hold a token.
pub(crate) fn read_token(reply: &Reply, is_busy: bool, shown: [&str; 2], sent: &str) -> Result<Token, Failure> {
    let answer = reply.parse();
    let text = answer["access_token"].as_str().filter(|text| !text.is_empty());
    if let (Some(text), Some(lifetime_s @ 1..), None) = (text, answer["expires_in"].as_i64(), reply.judge_status()) {
        return Ok(Token { text: Secret::new(text), lifetime_s });
    }
    let said = shown.map(|name| write_text(&answer[name])).join(" ");
    let said = if said.trim().is_empty() { "the response has no access_token with expires_in" } else { &said };
    let is_busy = is_busy || reply.judge_status() == Some(Refusal::Busy);
    Err(reply.fail(if is_busy { Refusal::Suspended } else { Refusal::Channel }, &hide(said, sent)))
}

/// Finds the first of the patterns that starts the code, or else blames the message.
pub(crate) fn classify_code(code: &str, table: &[(Refusal, &[&str])]) -> Refusal {
    let found = table.iter().find(|(_, patterns)| patterns.iter().any(|pattern| code.starts_with(pattern)));
    found.map_or(Refusal::Message, |(refusal, _)| *refusal)
}

/// A mistake in a template, which all of its messages probably share.
pub(crate) fn fail_format(error: impl ToString) -> Failure {
    Failure { blame: Blame::ChannelOrMessage, ..fail_permanently(error) }
}

/// Vendors take only texts as parameters.
pub(crate) fn write_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

async fn render_parameters(source: String, fields: Value) -> Result<Value, Failure> {
    let rendering = tokio::task::spawn_blocking(move || render(&source, "json", &fields));
    let text = rendering.await.map_err(|e| report_panic(&e))?.map_err(|e| fail_format(e.message()))?;
    serde_json::from_str(&text).map_err(|e| fail_format(format!("the option parameters makes no JSON: {e}; {QUOTES}")))
}

fn measure(message: &Message) -> usize {
    if message.format == "json" { message.body.chars().count() } else { join_subject(message).encode_utf16().count() }
}

/// Merges objects member by member. A null removes a member.
fn merge(target: &mut Value, patch: Value) {
    match (target, patch) {
        (Value::Object(target), Value::Object(patch)) => {
            for (name, value) in patch {
                if value.is_null() {
                    target.remove(&name);
                } else {
                    merge(target.entry(name).or_insert(Value::Null), value);
                }
            }
        }
        (target, patch) => *target = patch,
    }
}

fn hide(text: &str, hidden: &str) -> String {
    if hidden.is_empty() { text.to_string() } else { text.replace(hidden, "********") }
}
