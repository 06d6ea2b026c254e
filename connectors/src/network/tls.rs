//! TLS for connectors, configured by the options `sslmode` and `sslrootcert`.

mod certificate;
mod verifier;

use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use self::verifier::Verifier;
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
    /// Encrypts. With `sslrootcert` it is `VerifyCa`.
    Require,
    /// Verifies who has signed the certificate, but not its name.
    VerifyCa,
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
        let mode = match options.choose(SSLMODE.name, &["disable", "prefer", "require", "verify-ca", "verify-full"])? {
            None if options.get(SSLROOTCERT.name).is_some() => TlsMode::VerifyFull,
            None => default,
            Some("disable") => TlsMode::Disable,
            Some("prefer") => TlsMode::Prefer,
            Some("require") => TlsMode::Require,
            // Anybody can get a certificate for some name from the system's authorities.
            Some("verify-ca") => options.require(SSLROOTCERT.name).map(|_| TlsMode::VerifyCa)?,
            Some(_) => TlsMode::VerifyFull,
        };
        let Some(pem) = options.get(SSLROOTCERT.name) else { return Ok(Tls { mode, roots: Vec::new() }) };
        let roots = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<std::result::Result<Vec<_>, _>>();
        let roots = roots.ok().filter(|roots| !roots.is_empty());
        Ok(Tls { mode, roots: roots.ok_or_else(|| refuse_option(SSLROOTCERT.name, "certificates in PEM format"))? })
    }

    pub fn verifies_certificate(&self) -> bool {
        matches!(self.mode, TlsMode::VerifyCa | TlsMode::VerifyFull) || !self.roots.is_empty()
    }

    /// Performs the handshake.
    #[boxed]
    pub async fn encrypt(&self, socket: TcpStream, host: &str) -> Result<TlsStream<TcpStream>> {
        let fail = |cause: String| Error::new(SqlState::UNABLE_TO_CONNECT, format!("TLS with {host} failed: {cause}"));
        let name = ServerName::try_from(host.to_string()).map_err(|cause| fail(cause.to_string()))?;
        let handshake = TlsConnector::from(self.build_config().await?).connect(name, socket);
        let finished = tokio::time::timeout(CONNECT_TIMEOUT, handshake).await.map_err(|_| fail("timed out".into()))?;
        finished.map_err(|cause| match advise(&cause) {
            Some(hint) => fail(cause.to_string()).hint(hint),
            None => fail(cause.to_string()),
        })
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
        let authorities = if self.verifies_certificate() { Some(self.load_roots().await?) } else { None };
        let checks_name = self.mode == TlsMode::VerifyFull;
        let verifier = Verifier { authorities, roots: self.roots.clone(), checks_name, algorithms };
        Ok(Arc::new(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth()))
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

/// The cure for a certificate that was refused.
fn advise(cause: &std::io::Error) -> Option<&'static str> {
    let rustls::Error::InvalidCertificate(problem) = cause.get_ref()?.downcast_ref::<rustls::Error>()? else {
        return None;
    };
    match problem {
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => Some(
            "Give the certificate this host as a subject alternative name, or use sslmode 'verify-ca' with sslrootcert.",
        ),
        CertificateError::UnknownIssuer => Some("Set sslrootcert to the authority that has signed the certificate."),
        _ => None,
    }
}
