//! Decides whether a server's certificate is accepted. In every mode, its key must have signed the handshake.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, RootCertStore, SignatureScheme};

use super::certificate::{Certificate, has_signed};

type Verdict<T> = Result<T, rustls::Error>;

#[derive(Debug)]
pub(super) struct Verifier {
    /// None accepts any issuer.
    pub(super) authorities: Option<RootCertStore>,
    /// The certificates of `sslrootcert`.
    pub(super) roots: Vec<CertificateDer<'static>>,
    pub(super) checks_name: bool,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    fn verify_chain(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        authorities: &RootCertStore,
        now: UnixTime,
    ) -> Verdict<()> {
        let (certificate, algorithms) = (Certificate::parse(der)?, self.algorithms.all);
        if certificate.is_self_issued && self.roots.iter().any(|root| root.as_ref() == der.as_ref()) {
            return Ok(certificate.check_dates(now)?);
        }
        if certificate.is_version_1 {
            if !authorities.roots.iter().any(|authority| certificate.is_signed_by(authority, algorithms)) {
                return Err(CertificateError::UnknownIssuer.into());
            }
            return Ok(certificate.check_dates(now)?);
        }
        let parsed = ParsedCertificate::try_from(der)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, authorities, intermediates, now, algorithms)
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Verdict<ServerCertVerified> {
        if let Some(authorities) = &self.authorities {
            self.verify_chain(der, intermediates, authorities, now)?;
        }
        if self.checks_name {
            // It has no alternative names.
            if Certificate::parse(der)?.is_version_1 {
                return Err(CertificateError::NotValidForName.into());
            }
            verify_server_name(&ParsedCertificate::try_from(der)?, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        if ParsedCertificate::try_from(der).is_ok() {
            return verify_tls12_signature(message, der, signed, &self.algorithms);
        }
        // For this version, rustls has no function that takes only the key.
        let key_info = Certificate::parse(der)?.key_info.content;
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let mut candidates = schemes.flat_map(|(_, algorithms)| algorithms.iter());
        if candidates.any(|algorithm| has_signed(key_info, *algorithm, message, signed.signature())) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        let key_info = SubjectPublicKeyInfoDer::from(Certificate::parse(der)?.key_info.whole);
        verify_tls13_signature_with_raw_key(message, &key_info, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
