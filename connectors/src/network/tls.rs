//! TLS for connectors, configured by the options `sslmode` and `sslrootcert`.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::CONNECT_TIMEOUT;
use crate::options::{OptionSpec, Options, refuse_option};

pub const SSLMODE: OptionSpec = OptionSpec::destination("sslmode");
/// Certificates in PEM, not a path.
pub const SSLROOTCERT: OptionSpec = OptionSpec::destination("sslrootcert");

/// The modes of libpq with the same names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsMode {
    Disable,
    /// Encrypts if the server offers it. Only for protocols that negotiate.
    Prefer,
    /// Encrypts, and verifies the certificate only if `sslrootcert` is set.
    Require,
    VerifyFull,
}

#[derive(Clone, Debug)]
pub struct Tls {
    pub mode: TlsMode,
    /// Trusted instead of the system's.
    pub roots: Vec<CertificateDer<'static>>,
}

impl Tls {
    pub fn parse_options(options: &Options, default: TlsMode) -> Result<Tls> {
        let mode = match options.choose(SSLMODE.name, &["disable", "prefer", "require", "verify-full"])? {
            None if options.get(SSLROOTCERT.name).is_some() => TlsMode::VerifyFull,
            None => default,
            Some("disable") => TlsMode::Disable,
            Some("prefer") => TlsMode::Prefer,
            Some("require") => TlsMode::Require,
            Some(_) => TlsMode::VerifyFull,
        };
        let Some(pem) = options.get(SSLROOTCERT.name) else { return Ok(Tls { mode, roots: Vec::new() }) };
        let roots = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<std::result::Result<Vec<_>, _>>();
        let roots = roots.ok().filter(|roots| !roots.is_empty());
        Ok(Tls { mode, roots: roots.ok_or_else(|| refuse_option(SSLROOTCERT.name, "certificates in PEM format"))? })
    }

    pub fn verifies_certificate(&self) -> bool {
        self.mode == TlsMode::VerifyFull || !self.roots.is_empty()
    }

    /// Performs the handshake.
    #[boxed]
    pub async fn encrypt(&self, socket: TcpStream, host: &str) -> Result<TlsStream<TcpStream>> {
        let fail = |cause: String| Error::new(SqlState::UNABLE_TO_CONNECT, format!("TLS with {host} failed: {cause}"));
        let name = ServerName::try_from(host.to_string()).map_err(|cause| fail(cause.to_string()))?;
        let handshake = TlsConnector::from(self.build_config().await?).connect(name, socket);
        let finished = tokio::time::timeout(CONNECT_TIMEOUT, handshake).await.map_err(|_| fail("timed out".into()))?;
        finished.map_err(|cause| fail(cause.to_string()))
    }

    #[boxed]
    pub async fn build_config(&self) -> Result<Arc<ClientConfig>> {
        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but it is our only library of cryptography"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let algorithms = provider.signature_verification_algorithms;
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.map_err(|cause| Error::internal(cause.to_string()))?;
        let builder = if self.verifies_certificate() {
            builder.with_root_certificates(self.load_roots().await?)
        } else {
            builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate(algorithms)))
        };
        Ok(Arc::new(builder.with_no_client_auth()))
    }

    async fn load_roots(&self) -> Result<RootCertStore> {
        let mut store = RootCertStore::empty();
        if self.roots.is_empty() {
            let loaded = tokio::task::spawn_blocking(rustls_native_certs::load_native_certs).await;
            store.add_parsable_certificates(loaded.map_err(|cause| Error::internal(cause.to_string()))?.certs);
        } else {
            store.add_parsable_certificates(self.roots.iter().cloned());
        }
        Ok(store)
    }
}

/// Accepts any certificate whose key signs the handshake.
#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

type Verdict<T> = std::result::Result<T, rustls::Error>;

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _certificate: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        _now: UnixTime,
    ) -> Verdict<ServerCertVerified> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
