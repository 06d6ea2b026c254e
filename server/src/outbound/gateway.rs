//! SMS, WhatsApp, WeChat and push messages through an HTTP gateway: one request for each recipient, from the channel's `request` template.

use std::collections::HashSet;
use std::sync::atomic::Ordering;

use sightline_sql::watch::outbox::{Delivery, Failure};
use sightline_sql::watch::template::render;

use super::chat::join_subject;
use super::shorten::shorten;
use super::{Outbound, failure, items, permanent};

pub(super) async fn send(outbound: &Outbound, delivery: &Delivery, now_us: i64) -> Result<Option<u16>, Failure> {
    let channel = &delivery.channel;
    if items(channel, "recipients").is_empty() {
        return Err(permanent("the channel has no recipients"));
    }
    // Gateways count UTF-16 units.
    let length_max = channel.object.number("max_length").unwrap_or(usize::MAX);
    let message = shorten(delivery, move |message| join_subject(message).encode_utf16().count() <= length_max).await?;
    let mut seen = HashSet::new();
    let all = items(channel, "recipients").into_iter().enumerate().skip(delivery.reached.load(Ordering::Relaxed));
    let (places, recipients): (Vec<_>, Vec<_>) =
        all.filter(|(_, to)| seen.insert(*to)).map(|(place, to)| (place, to.to_string())).unzip();

    let mut fields = message.fields.clone();
    (fields["subject"], fields["text"]) = (message.subject.as_str().into(), join_subject(&message).into());
    fields["body"] = message.text.as_str().into();
    let (template, numbers) = (channel.reveal("request").unwrap_or_default().to_string(), recipients.clone());
    let bodies = tokio::task::spawn_blocking(move || {
        let body = |to: String| {
            fields["to"] = to.into();
            render(&template, "text", &fields).map_err(permanent)
        };
        numbers.into_iter().map(body).collect::<Result<Vec<_>, _>>()
    });
    let bodies = bodies.await.map_err(|e| failure(&e))??;
    let build = |n: usize, request: reqwest::RequestBuilder| {
        request
            .header("Content-Type", channel.reveal("content_type").unwrap_or_default())
            .header("Idempotency-Key", format!("{}-{}", message.id, places[n]))
            .body(bodies[n].clone())
    };
    outbound.post_each(delivery, now_us, &recipients, build).await
}
