//! Reads the few fields of an X.509 certificate that are needed where rustls refuses one that libpq accepts: a certificate of
//! version 1, or one that is its own authority. It does not read extensions.

use rustls::CertificateError;
use rustls::pki_types::{SignatureVerificationAlgorithm, TrustAnchor, UnixTime};
use sightline_types::civil::civil_from_days;

const INTEGER: u8 = 0x02;
const BIT_STRING: u8 = 0x03;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
const SEQUENCE: u8 = 0x30;
const VERSION: u8 = 0xa0;

type Parsed<T> = Result<T, CertificateError>;

pub(super) struct Certificate<'a> {
    pub(super) is_version_1: bool,
    pub(super) is_self_issued: bool,
    pub(super) key_info: Element<'a>,
    issuer: &'a [u8],
    validity: &'a [u8],
    signed: &'a [u8],
    algorithm: &'a [u8],
    signature: &'a [u8],
}

/// A value in DER, with and without its tag and length.
#[derive(Clone, Copy)]
pub(super) struct Element<'a> {
    pub(super) whole: &'a [u8],
    pub(super) content: &'a [u8],
}

impl<'a> Certificate<'a> {
    pub(super) fn parse(mut der: &'a [u8]) -> Parsed<Certificate<'a>> {
        let mut outer = take_element(&mut der, SEQUENCE)?.content;
        let signed = take_element(&mut outer, SEQUENCE)?;
        let algorithm = take_element(&mut outer, SEQUENCE)?.content;
        let signature = take_bits(&mut outer)?;
        let mut fields = signed.content;
        let has_version = take_element(&mut fields, VERSION).is_ok();
        take_element(&mut fields, INTEGER)?;
        if take_element(&mut fields, SEQUENCE)?.content != algorithm || !der.is_empty() || !outer.is_empty() {
            return Err(CertificateError::BadEncoding);
        }
        let issuer = take_element(&mut fields, SEQUENCE)?.content;
        let validity = take_element(&mut fields, SEQUENCE)?.content;
        let is_self_issued = take_element(&mut fields, SEQUENCE)?.content == issuer;
        let key_info = take_element(&mut fields, SEQUENCE)?;
        let (is_version_1, signed) = (!has_version && fields.is_empty(), signed.whole);
        Ok(Certificate { is_version_1, is_self_issued, key_info, issuer, validity, signed, algorithm, signature })
    }

    pub(super) fn check_dates(&self, now: UnixTime) -> Parsed<()> {
        let (seconds, mut validity) = (now.as_secs().cast_signed(), self.validity);
        let ((year, month, day), time) = (civil_from_days(seconds / 86_400), seconds % 86_400);
        let now = format!("{year:04}{month:02}{day:02}{:02}{:02}{:02}", time / 3600, time / 60 % 60, time % 60);
        if now < take_time(&mut validity)? {
            Err(CertificateError::NotValidYet)
        } else if now > take_time(&mut validity)? {
            Err(CertificateError::Expired)
        } else {
            Ok(())
        }
    }

    /// An authority with name constraints does not count, since they are not checked here.
    pub(super) fn is_signed_by(
        &self,
        authority: &TrustAnchor<'_>,
        algorithms: &[&dyn SignatureVerificationAlgorithm],
    ) -> bool {
        let mut candidates = algorithms.iter().filter(|known| known.signature_alg_id().as_ref() == self.algorithm);
        authority.subject.as_ref() == self.issuer
            && authority.name_constraints.is_none()
            && candidates
                .any(|known| has_signed(&authority.subject_public_key_info, *known, self.signed, self.signature))
    }
}

/// `key_info` is the content of a `SubjectPublicKeyInfo`.
pub(super) fn has_signed(
    mut key_info: &[u8],
    algorithm: &dyn SignatureVerificationAlgorithm,
    message: &[u8],
    signature: &[u8],
) -> bool {
    take_element(&mut key_info, SEQUENCE).is_ok_and(|kind| kind.content == algorithm.public_key_alg_id().as_ref())
        && take_bits(&mut key_info).is_ok_and(|key| algorithm.verify_signature(key, message, signature).is_ok())
}

/// Leaves the input as it is if it fails.
fn take_element<'a>(input: &mut &'a [u8], tag: u8) -> Parsed<Element<'a>> {
    let (start, length) = match **input {
        [found, length @ ..=0x7f, ..] if found == tag => (2, usize::from(length)),
        [found, 0x81, length, ..] if found == tag => (3, usize::from(length)),
        [found, 0x82, high, low, ..] if found == tag => (4, usize::from(u16::from_be_bytes([high, low]))),
        _ => return Err(CertificateError::BadEncoding),
    };
    let whole = input.split_off(..start + length).ok_or(CertificateError::BadEncoding)?;
    Ok(Element { whole, content: &whole[start..] })
}

/// Keys and signatures have whole bytes.
fn take_bits<'a>(input: &mut &'a [u8]) -> Parsed<&'a [u8]> {
    take_element(input, BIT_STRING)?.content.strip_prefix(&[0]).ok_or(CertificateError::BadEncoding)
}

/// Returns the 14 digits from the year to the second.
fn take_time(input: &mut &[u8]) -> Parsed<String> {
    let (century, text) = match take_element(input, UTC_TIME) {
        Ok(Element { content: text @ [b'5'..=b'9', ..], .. }) => ("19", text),
        Ok(time) => ("20", time.content),
        Err(_) => ("", take_element(input, GENERALIZED_TIME)?.content),
    };
    let digits = text.strip_suffix(b"Z").filter(|digits| digits.iter().all(u8::is_ascii_digit));
    let time = digits.map(|digits| format!("{century}{}", String::from_utf8_lossy(digits)));
    time.filter(|time| time.len() == 14).ok_or(CertificateError::BadEncoding)
}
