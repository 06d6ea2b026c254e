//! Signs mails with DKIM (RFC 6376 and 8463).

use base64::prelude::{BASE64_STANDARD, Engine};
use lettre::Message;
use lettre::message::dkim::DkimCanonicalizationType::{Relaxed, Simple};
use lettre::message::dkim::{DkimCanonicalization, DkimConfig, DkimSigningAlgorithm, DkimSigningKey};
use lettre::message::header::HeaderName;
use pkcs8::PrivateKeyInfoRef;
use sightline_sql::watch::outbox::{Delivery, Failure};

use super::fail_permanently;

/// RFC 8058 needs the last two. One that a mail lacks cannot be added on the way either.
const SIGNED_HEADERS: [&str; 8] =
    ["From", "To", "Subject", "Date", "Message-ID", "Reply-To", "List-Unsubscribe", "List-Unsubscribe-Post"];
const ED25519_BYTES: usize = 32;
/// The encoding of an RSA key with fewer than 1,024 bits, which verifiers must refuse, is shorter.
const RSA_BYTES_MIN: usize = 600;

/// Signs the mail if the channel has a key.
pub(super) async fn sign(delivery: &Delivery, sender_domain: &str, mut mail: Message) -> Result<Message, Failure> {
    let (channel, is_blank) = (&delivery.channel, delivery.message.body.trim().is_empty());
    let Some(selector) = channel.object.option("dkim_selector").map(str::to_string) else { return Ok(mail) };
    let domain = channel.object.option("dkim_domain").unwrap_or(sender_domain);
    let domain = url::Host::parse(domain).map_or_else(|_| domain.to_string(), |ascii| ascii.to_string());
    let key = channel.reveal("dkim_key").unwrap_or_default().to_string();
    let signing = tokio::task::spawn_blocking(move || {
        let headers = Vec::from(SIGNED_HEADERS.map(HeaderName::new_from_ascii_str));
        // Relays fold headers anew. lettre's relaxed form of an empty body is not the standard's.
        let canonicalization = DkimCanonicalization { header: Relaxed, body: if is_blank { Simple } else { Relaxed } };
        mail.sign(&DkimConfig::new(selector, domain, parse_key(&key)?, headers, canonicalization));
        Some(mail)
    });
    signing.await.ok().flatten().ok_or_else(|| {
        fail_permanently("dkim_key must be an unencrypted private key: RSA with at least 1024 bits, or Ed25519")
            .blame_channel()
    })
}

/// Reads PKCS #8, PKCS #1 or a bare Ed25519 key. The lines of PEM may be missing, or joined as by a form.
fn parse_key(text: &str) -> Option<DkimSigningKey> {
    let encoded = text.split("-----").nth(2).unwrap_or(text).replace("\\n", "");
    let der = BASE64_STANDARD.decode(encoded.split_whitespace().collect::<String>()).ok()?;
    let key = PrivateKeyInfoRef::try_from(der.as_slice()).map_or(der.as_slice(), |info| info.private_key.as_bytes());
    // PKCS #8 wraps an Ed25519 key in a second octet string.
    let bare = key.strip_prefix(&[0x04, 0x20]).filter(|_| key.len() != ED25519_BYTES).unwrap_or(key);
    if bare.len() == ED25519_BYTES {
        return DkimSigningKey::new(&BASE64_STANDARD.encode(bare), DkimSigningAlgorithm::Ed25519).ok();
    }
    let lines = key.chunks(48).map(|chunk| BASE64_STANDARD.encode(chunk) + "\n").collect::<String>();
    let pem = format!("-----BEGIN RSA PRIVATE KEY-----\n{lines}-----END RSA PRIVATE KEY-----\n");
    DkimSigningKey::new(&pem, DkimSigningAlgorithm::Rsa).ok().filter(|_| key.len() >= RSA_BYTES_MIN)
}
