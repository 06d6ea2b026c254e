//! Notifications by SMTP, as text and as HTML. The Message-ID is that of the notification, so that a second copy is known as one.

use lettre::message::header::ContentType;
use lettre::message::{Attachment, MultiPart, SinglePart};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Tls, TlsParameters};
use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor};
use serde_json::json;
use sightline_sql::watch::outbox::Failure;
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::watch::template::{Message, render};

use super::guard::Guard;
use super::{failure, items, permanent};

/// Around a message that is no HTML itself.
const PAGE: &str = include_str!("mail.html");
/// A part of the mail itself: readers drop `data:` addresses and SVG.
const PICTURE: &str = r#"<p><img src="cid:{{ id }}" alt="{{ alt_text }}" width="720" style="max-width: 100%"></p>"#;

/// Answers the server's code.
pub(super) async fn send(guard: &Guard, channel: &Endpoint, message: &Message) -> Result<u16, Failure> {
    let (mail, host) = (compose(channel, message)?, channel.reveal("host").unwrap_or_default());
    let (tls, port) = match channel.object.says("tls", "none") {
        true => (Tls::None, 25),
        false => {
            // It reads the system's certificates.
            let name = host.to_string();
            let parameters = tokio::task::spawn_blocking(|| TlsParameters::new(name))
                .await
                .map_err(|e| failure(&e))?
                .map_err(permanent)?;
            if channel.object.says("tls", "implicit") {
                (Tls::Wrapper(parameters), 465)
            } else {
                (Tls::Required(parameters), 587)
            }
        }
    };
    let mut last = Failure::default();
    for address in
        guard.addresses(host, channel.object.number("port").unwrap_or(port)).await.map_err(|e| failure(&*e))?
    {
        // By the address that was checked; the certificate is still held against the name.
        let mut transport = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(address.ip().to_string())
            .port(address.port())
            .tls(tls.clone());
        if let Some(username) = channel.reveal("username") {
            transport = transport
                .credentials(Credentials::new(username.into(), channel.reveal("password").unwrap_or_default().into()));
        }
        match transport.build::<Tokio1Executor>().send(mail.clone()).await {
            Ok(response) => return Ok(response.code().into()),
            Err(e) => {
                let (error, status) = (e.to_string(), e.status().map(u16::from));
                let unreached = error.starts_with("Connection error");
                last = Failure {
                    error,
                    status,
                    permanent: e.is_permanent(),
                    unsure: status.is_none() && !unreached,
                    retry_after_us: None,
                };
                if !unreached {
                    break;
                }
            }
        }
    }
    Err(last)
}

fn compose(channel: &Endpoint, message: &Message) -> Result<lettre::Message, Failure> {
    let mailbox = |address: &str| address.parse().map_err(|e| permanent(format!("invalid address \"{address}\": {e}")));
    let mut mail = lettre::Message::builder()
        .from(mailbox(channel.reveal("sender").unwrap_or_default())?)
        .subject(&message.subject)
        .message_id(Some(format!("<{}@sightline>", message.id)));
    for recipient in items(channel, "recipients") {
        mail = mail.to(mailbox(recipient)?);
    }
    let page = json!({"subject": message.subject, "text": message.text, "state": message.fields["state"]});
    let html =
        if message.format == "html" { message.body.clone() } else { render(PAGE, "html", &page).map_err(permanent)? };
    mail.multipart(parts(message, html)?).map_err(permanent)
}

/// With its chart behind the words of each part.
fn parts(message: &Message, mut html: String) -> Result<MultiPart, Failure> {
    let Some(chart) = &message.chart else { return Ok(MultiPart::alternative_plain_html(message.text.clone(), html)) };
    let (id, kind) =
        (format!("chart.{}@sightline", message.id), |name| ContentType::parse(name).expect("it is a media type"));
    let picture = render(PICTURE, "html", &json!({"id": id, "alt_text": chart.alt_text})).map_err(permanent)?;
    html.insert_str(html.rfind("</body>").unwrap_or(html.len()), &picture);
    let png = Attachment::new_inline(id).body(chart.png.clone(), kind("image/png"));
    let plain = SinglePart::plain(format!("{}\n\n{}", message.text, chart.text));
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
