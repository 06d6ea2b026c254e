//! Mutual TLS 1.3 from the secret key alone. Every node derives the same certificate authority, and signs a leaf of its own.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, PKCS_ED25519};
use ring::hkdf;
use rustls::client::Resumption;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::time_provider::TimeProvider;
use rustls::{AlertDescription, ClientConfig, RootCertStore, ServerConfig, version};
use sightline_storage::error::{Error, Result};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

/// The name in every leaf. The greeting identifies the node.
const NAME: &str = "peer.sightline.invalid";
/// What precedes the seed in the PKCS #8 form of an Ed25519 key (RFC 8410, section 7).
const PKCS8_PREFIX: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

/// Both sides of the handshake.
pub(super) struct Tls(RwLock<Sides>);

struct Sides {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
}

/// A time at which every leaf is valid. A node with a wrong clock must still connect, to learn that its clock is wrong.
#[derive(Debug)]
struct FixedTime;

impl TimeProvider for FixedTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_secs(1_000_000_000)))
    }
}

impl Tls {
    pub(super) fn new(key: &[u8; 32]) -> Result<Tls> {
        Tls::with_others(key, &[])
    }

    /// Presents a certificate of `key`, and also accepts those of the others.
    pub(super) fn with_others(key: &[u8; 32], others: &[[u8; 32]]) -> Result<Tls> {
        Tls::build(key, others).map_err(|e| Error::internal("could not create the certificate for peers").source(e))
    }

    pub(super) fn replace(&self, new: Tls) {
        *self.0.write() = new.0.into_inner();
    }

    fn build(key: &[u8; 32], others: &[[u8; 32]]) -> Result<Tls, Box<dyn std::error::Error + Send + Sync>> {
        let authority_key = derive_authority_key(key)?;
        let mut authority = CertificateParams::default();
        authority.distinguished_name.push(DnType::CommonName, "Sightline cluster");
        authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        let mut roots = RootCertStore::empty();
        roots.add(authority.self_signed(&authority_key)?.der().clone())?;
        for other in others {
            roots.add(authority.self_signed(&derive_authority_key(other)?)?.der().clone())?;
        }
        let roots = Arc::new(roots);

        let leaf_key = KeyPair::generate_for(&PKCS_ED25519)?;
        let mut leaf = CertificateParams::new([NAME.to_owned()])?;
        leaf.distinguished_name.push(DnType::CommonName, "Sightline node");
        let chain = vec![leaf.signed_by(&leaf_key, &Issuer::new(authority, authority_key))?.der().clone()];
        let leaf_key = PrivateKeyDer::Pkcs8(leaf_key.serialize_der().into());

        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but it is our only library of cryptography"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider)).build()?;
        let mut server = ServerConfig::builder_with_details(Arc::clone(&provider), Arc::new(FixedTime))
            .with_protocol_versions(&[&version::TLS13])?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), leaf_key.clone_key())?;
        server.send_tls13_tickets = 0;
        let mut client = ClientConfig::builder_with_details(provider, Arc::new(FixedTime))
            .with_protocol_versions(&[&version::TLS13])?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, leaf_key)?;
        client.resumption = Resumption::disabled();
        Ok(Tls(Sides { acceptor: Arc::new(server).into(), connector: Arc::new(client).into() }.into()))
    }

    pub(super) async fn accept(&self, socket: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let acceptor = self.0.read().acceptor.clone();
        Ok(Box::pin(acceptor.accept(socket)).await?.into())
    }

    pub(super) async fn connect(&self, socket: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let name = ServerName::try_from(NAME).expect("the constant is a DNS name");
        let connector = self.0.read().connector.clone();
        Ok(Box::pin(connector.connect(name, socket)).await?.into())
    }
}

fn derive_authority_key(key: &[u8; 32]) -> Result<KeyPair, rcgen::Error> {
    let mut seed = [0; 32];
    hkdf::Salt::new(hkdf::HKDF_SHA256, b"sightline")
        .extract(key)
        .expand(&[b"peer certificate authority"], hkdf::HKDF_SHA256)
        .and_then(|material| material.fill(&mut seed))
        .expect("32 bytes are one block of SHA-256");
    let pkcs8 = PrivatePkcs8KeyDer::from([&PKCS8_PREFIX[..], &seed].concat());
    KeyPair::from_pkcs8_der_and_sign_algo(&pkcs8, &PKCS_ED25519)
}

/// Whether a handshake failed because one side rejected the other's certificate.
pub(super) fn is_wrong_key(e: &io::Error) -> bool {
    use AlertDescription::{BadCertificate, DecryptError, UnknownCA};
    matches!(
        e.get_ref().and_then(|e| e.downcast_ref()),
        Some(
            rustls::Error::InvalidCertificate(_)
                | rustls::Error::AlertReceived(BadCertificate | DecryptError | UnknownCA)
        )
    )
}
