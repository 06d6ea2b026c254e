//! Notifications by SMTP, as text and as HTML. The Message-ID is that of the notification, so that a second copy is known as one.

use std::collections::HashSet;

use lettre::Address;
use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Body, Mailbox, MultiPart, SinglePart};
use serde_json::json;
use sightline_channels::outbox::Blame;
use sightline_sql::watch::outbox::files::MailFile;
use sightline_sql::watch::outbox::{Delivery, Failure};
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::watch::template::{Message, render};

use super::guard::Guard;
use super::plain_text::write_plain_text;
use super::smtp::Connection;
use super::{dkim, fail_permanently, shown};

/// Around a message that is no HTML itself.
const PAGE: &str = include_str!("mail.html");
/// A part of the mail itself: readers drop `data:` addresses and SVG.
const PICTURE: &str = r#"<p><img src="cid:{{ id }}" alt="{{ alt_text }}" width="720" style="max-width: 100%"></p>"#;

/// Sends the mail to the recipients that are not finished, and stores each outcome. Returns the server's code.
pub(super) async fn send(guard: &Guard, delivery: &Delivery) -> Result<Option<u16>, Failure> {
    let channel = &delivery.channel;
    let senders = parse_mailboxes(channel, "sender").map_err(Failure::blame_channel)?;
    let recipients = parse_mailboxes(channel, "recipients")?;
    let [sender] = &senders[..] else {
        return Err(fail_permanently("sender must be one email address").blame_channel());
    };
    let reply_to = channel.object.option("reply_to").map(|_| parse_mailboxes(channel, "reply_to")).transpose();
    let reply_to = reply_to.map_err(Failure::blame_channel)?.and_then(|mut all| all.pop());
    let text = convert_html(&delivery.message).await;
    let mail = compose(sender, reply_to, &recipients, &delivery.message, text, &delivery.files)?;
    let mail = dkim::sign(delivery, sender.email.domain(), mail).await?.formatted();
    let mut seen = HashSet::new();
    let addresses = recipients.into_iter().map(|to| to.email).filter(|to| seen.insert(to.clone())).collect::<Vec<_>>();
    let is_pending = |to: &&Address| !delivery.recipients.lock().is_finished(to.as_ref());
    let pending = addresses.iter().filter(is_pending).cloned().collect::<Vec<_>>();

    let (mut unsure, mut blame) = (false, Blame::Message);
    if !pending.is_empty() {
        let connection = Connection::open(guard, channel, sender.email.domain()).await?;
        for (to, result) in pending.iter().zip(connection.send(&sender.email, &pending, &mail).await?) {
            let result = result.map_err(|failure| Failure { error: shown(channel, &failure.error), ..failure });
            unsure |= result.as_ref().is_err_and(|failure| failure.unsure);
            blame = result.as_ref().map_or_else(|failure| failure.blame, |_| blame);
            delivery.recipients.lock().record(to.as_ref(), result.as_ref().copied());
        }
    }
    let summary = delivery.recipients.lock().summarize(&addresses.iter().map(Address::to_string).collect::<Vec<_>>());
    summary.map_err(|failure| Failure { unsure: unsure || failure.unsure, blame, ..failure })
}

/// The headers of RFC 8058. lettre would encode a URL that is too long to fold, and mail programs would not recognise it.
fn list_unsubscribe_headers(message: &Message) -> Vec<HeaderValue> {
    let is_address = |url: &&str| url.starts_with("http") && url.bytes().all(|byte| byte.is_ascii_graphic());
    let Some(url) = message.fields["unsubscribe_url"].as_str().filter(is_address) else { return Vec::new() };
    let headers =
        [("List-Unsubscribe", format!("<{url}>")), ("List-Unsubscribe-Post", "List-Unsubscribe=One-Click".to_string())];
    Vec::from(headers.map(|(name, value)| {
        HeaderValue::dangerous_new_pre_encoded(HeaderName::new_from_ascii_str(name), value.clone(), value)
    }))
}

/// The text part for a campaign's mail in HTML. If it cannot be made, the mail goes without one.
async fn convert_html(message: &Message) -> Option<String> {
    let html = (message.fields["kind"] == "campaign" && message.format == "html").then(|| message.body.clone())?;
    tokio::task::spawn_blocking(move || write_plain_text(&html)).await.ok()?
}

fn parse_mailboxes(channel: &Endpoint, option: &str) -> Result<Vec<Mailbox>, Failure> {
    let invalid = |text: &str| fail_permanently(format!("invalid address in {option}: {text}"));
    let all = channel.object.addresses(option).ok_or_else(|| invalid(channel.reveal(option).unwrap_or_default()))?;
    all.into_iter().map(|to| Ok(Mailbox::new(to.name, to.address.parse().map_err(|_| invalid(&to.address))?))).collect()
}

fn compose(
    sender: &Mailbox,
    reply_to: Option<Mailbox>,
    recipients: &[Mailbox],
    message: &Message,
    text_of_html: Option<String>,
    files: &[MailFile],
) -> Result<lettre::Message, Failure> {
    // Mail providers distrust another domain than the sender's. Programs may rely on the ids of alerts, which therefore stay.
    let is_personal = message.fields["kind"] == "campaign" || message.fields["kind"] == "delivery";
    let domain = if is_personal { sender.email.domain() } else { "sightline" };
    let mail = lettre::Message::builder()
        .from(sender.clone())
        .subject(&message.subject)
        .message_id(Some(format!("<{}@{domain}>", message.id)));
    let mail = reply_to.into_iter().fold(mail, lettre::message::MessageBuilder::reply_to);
    let mail = list_unsubscribe_headers(message).into_iter().fold(mail, lettre::message::MessageBuilder::raw_header);
    // Both at once: the builder would otherwise parse its own headers again, and fail on some names.
    let envelope = lettre::address::Envelope::new(
        Some(sender.email.clone()),
        recipients.iter().map(|to| to.email.clone()).collect(),
    );
    let to = lettre::message::header::To::from(recipients.iter().cloned().collect::<lettre::message::Mailboxes>());
    let mail = mail.header(to).envelope(envelope.map_err(fail_permanently)?);
    if let Some((text, html)) = message.convert_markdown() {
        return mail.multipart(attach_files(parts(message, text, html)?, files)?).map_err(fail_permanently);
    }
    // The page around an alert does not suit a mail to a customer.
    if message.fields["kind"] == "campaign" {
        let body = message.body.clone();
        if let Some(text) = text_of_html {
            return mail.multipart(MultiPart::alternative_plain_html(text, body)).map_err(fail_permanently);
        }
        let part = if message.format == "html" { SinglePart::html(body) } else { SinglePart::plain(body) };
        return mail.singlepart(part).map_err(fail_permanently);
    }
    let page = json!({"subject": message.subject, "lines": split_links(message), "state": message.fields["state"]});
    let html = if message.format == "html" {
        message.body.clone()
    } else {
        render(PAGE, "html", &page).map_err(fail_permanently)?
    };
    mail.multipart(attach_files(parts(message, message.text.clone(), html)?, files)?).map_err(fail_permanently)
}

/// The lines of the text, each with the address at its end. Only our own links and annotations become links, never a value of a row.
fn split_links(message: &Message) -> Vec<(&str, &str)> {
    let fields = &message.fields;
    let annotations = fields["annotations"].as_object().into_iter().flat_map(|all| all.values());
    let known = annotations.chain([&fields["url"], &fields["unsubscribe_url"]]).filter_map(|value| value.as_str());
    let is_address = |text: &&str| {
        ["http://", "https://"].iter().any(|start| text.starts_with(start)) && !text.contains(char::is_whitespace)
    };
    let addresses = Vec::from_iter(known.filter(is_address));
    let split = |line| addresses.iter().find_map(|address| Some((str::strip_suffix(line, *address)?, *address)));
    message.text.lines().map(|line| split(line).unwrap_or((line, ""))).collect()
}

fn attach_files(body: MultiPart, files: &[MailFile]) -> Result<MultiPart, Failure> {
    if files.is_empty() {
        return Ok(body);
    }
    files.iter().try_fold(MultiPart::mixed().multipart(body), |mail, file| {
        // Another encoding would change the line ends of a text file.
        let bytes = Body::new_with_encoding(file.bytes.clone(), ContentTransferEncoding::Base64);
        let bytes = bytes.map_err(|_| fail_permanently("an attachment cannot be encoded"))?;
        let kind = ContentType::parse(&file.mime).map_err(fail_permanently)?;
        Ok(mail.singlepart(Attachment::new(file.name.clone()).body(bytes, kind)))
    })
}

/// With its chart behind the words of each part.
fn parts(message: &Message, text: String, mut html: String) -> Result<MultiPart, Failure> {
    let Some(chart) = &message.chart else { return Ok(MultiPart::alternative_plain_html(text, html)) };
    let (id, kind) =
        (format!("chart.{}@sightline", message.id), |name| ContentType::parse(name).expect("it is a media type"));
    let picture = render(PICTURE, "html", &json!({"id": id, "alt_text": chart.alt_text})).map_err(fail_permanently)?;
    html.insert_str(html.rfind("</body>").unwrap_or(html.len()), &picture);
    let png = Attachment::new_inline(id).body(chart.png.clone(), kind("image/png"));
    let plain = SinglePart::plain(format!("{text}\n\n{}", chart.text));
    let words = MultiPart::alternative()
        .singlepart(plain)
        .multipart(MultiPart::related().singlepart(SinglePart::html(html)).singlepart(png));
    Ok(match chart.pdf.clone() {
        Some((name, bytes)) => {
            MultiPart::mixed().multipart(words).singlepart(Attachment::new(name).body(bytes, kind("application/pdf")))
        }
        None => words,
    })
}
