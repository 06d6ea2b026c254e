//! The door through which passwords, keys and tokens pass on every listener before a session exists. [`Door`] holds what the
//! listeners share, and `visit` takes one client through it.

mod accepted;
pub mod revocation;
mod throttle;
pub mod visit;

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use sightline_auth::sessions::Lifetimes;
use sightline_auth::tokens::TokenSigner;
use sightline_macros::boxed;
use sightline_sql::database::Credential;
use sightline_sql::password::{self, Verifier};
use sightline_storage::error::{Error, Result, SqlState};
use tracing::warn;

use self::accepted::AcceptedPasswords;
use self::throttle::Throttle;

/// The rule by which connections are let in. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Door {
    trust_remote: bool,
    /// Makes the verifiers of roles that do not exist.
    secret: [u8; 32],
    throttle: Arc<Throttle>,
    accepted: Arc<AcceptedPasswords>,
    /// Somebody was let in on trust, and the log says so.
    warned: Arc<AtomicBool>,
    signer: Arc<TokenSigner>,
    lifetimes: Arc<parking_lot::Mutex<Lifetimes>>,
    /// Held while a user registers.
    registering: Arc<tokio::sync::Mutex<()>>,
}

/// What a client has to do.
#[derive(Debug)]
pub enum Demand {
    /// Nothing.
    Trust,
    /// Show that it knows the password. With `hopeless` it does not help: there is no password, or it has expired.
    Password { verifier: Verifier, hopeless: bool },
}

impl Door {
    /// A door that trusts this machine, and with `trust_remote` everybody, until a superuser has a password.
    ///
    /// # Errors
    /// XX000 if the system has no random numbers.
    pub fn new(trust_remote: bool) -> Result<Door> {
        Ok(Door::with_key(trust_remote, &password::random()?))
    }

    /// Derives the salts of unknown roles from the secret key. A salt that changed with the node or with a restart would
    /// reveal that its role does not exist.
    pub fn with_key(trust_remote: bool, key: &[u8; 32]) -> Door {
        let secret = crate::secret_key::derive(key, "salts of unknown roles");
        Door {
            trust_remote,
            secret,
            throttle: Arc::default(),
            accepted: Arc::new(AcceptedPasswords::new(&crate::secret_key::derive(key, "accepted passwords"))),
            warned: Arc::default(),
            signer: Arc::default(),
            lifetimes: Arc::default(),
            registering: Arc::default(),
        }
    }

    pub fn with_tokens(self, signer: TokenSigner, lifetimes: Lifetimes) -> Door {
        Door { signer: Arc::new(signer), lifetimes: Arc::new(lifetimes.into()), ..self }
    }

    /// Sets the lifetimes of the tokens that are issued from now on, by all clones.
    pub fn set_lifetimes(&self, lifetimes: Lifetimes) {
        *self.lifetimes.lock() = lifetimes;
    }

    pub fn signer(&self) -> &TokenSigner {
        &self.signer
    }

    /// Registrations run one at a time: that bounds their cost, and keeps their count exact.
    pub async fn wait_to_register(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.registering.lock().await
    }

    fn make_impossible_verifier(&self, user: &str) -> Verifier {
        Verifier::nobody(&self.secret, user)
    }

    /// An exchange that looks like any other, and that no password passes.
    fn demand_impossible(&self, user: &str) -> Demand {
        Demand::Password { verifier: self.make_impossible_verifier(user), hopeless: true }
    }

    /// What the client must do to come in.
    ///
    /// # Errors
    /// 28000, fatal to the connection, where it can't.
    pub fn demand(&self, peer: SocketAddr, user: &str, database: &str, credential: Credential) -> Result<Demand> {
        let Credential { verifier, expired, asked } = credential;
        match verifier {
            Some(verifier) => Ok(Demand::Password { verifier, hopeless: expired }),
            None if asked => Ok(self.demand_impossible(user)),
            None if self.trust_remote || is_this_machine(peer.ip()) => {
                if !self.warned.swap(true, Ordering::Relaxed) {
                    warn!(user, database, "let in on trust: no superuser has a password yet (ALTER ROLE … PASSWORD)");
                }
                Ok(Demand::Trust)
            }
            None => Err(no_entry(peer, user, database)),
        }
    }

    /// Tells of a wrong password, and returns when it may be answered: the longer, the more there were from that address.
    #[boxed]
    pub async fn failed(&self, peer: SocketAddr) {
        let delay = self.throttle.count_address(peer.ip().to_canonical());
        tokio::time::sleep(delay).await;
    }

    /// Tells of a right password.
    pub fn succeeded(&self, peer: SocketAddr) {
        self.throttle.forget_address(peer.ip().to_canonical());
    }
}

/// The signer of access tokens: with the key of `jwt_key_file`, or else with that of the cluster.
///
/// # Errors
/// F0000 if the file cannot be read or holds no suitable key.
pub fn load_signer(key_file: Option<&Path>) -> Result<TokenSigner> {
    let Some(path) = key_file else { return Ok(TokenSigner::default()) };
    let refuse = |why: String| {
        Error::new(SqlState::new("F0000"), format!("could not use jwt_key_file \"{}\": {why}", path.display()))
            .hint("Create one with: openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048")
    };
    let pem = std::fs::read(path).map_err(|e| refuse(e.to_string()))?;
    let signer = PrivateKeyDer::from_pem_slice(&pem).ok().and_then(|key| TokenSigner::with_rsa_key(key.secret_der()));
    signer.ok_or_else(|| refuse("it holds no unencrypted RSA private key of 2048 to 4096 bits".to_string()))
}

fn no_entry(peer: SocketAddr, user: &str, database: &str) -> Error {
    let message = format!("no entry for host \"{}\", user \"{user}\", database \"{database}\"", peer.ip());
    Error::new(SqlState::INVALID_AUTHORIZATION, message)
        .detail("Without passwords only connections from the server's own machine are trusted.")
        .hint("There, give the superuser a password: ALTER ROLE sightline PASSWORD '…'.")
}

/// PostgreSQL's error, which does not tell what is wrong.
pub fn wrong_password(user: &str) -> Error {
    Error::new(SqlState::INVALID_PASSWORD, format!("password authentication failed for user \"{user}\""))
}

/// Loopback, also as IPv6 writes an IPv4 address.
pub fn is_this_machine(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use super::throttle::{DELAY, DELAY_MAX};
    use super::*;

    fn credential(verifier: bool, expired: bool, asked: bool) -> Credential {
        Credential { verifier: verifier.then(|| Verifier::nobody(&[1; 32], "u")), expired, asked }
    }

    fn demand(trust_remote: bool, peer: &str, credential: Credential) -> Option<Demand> {
        Door::new(trust_remote).unwrap().demand(peer.parse().unwrap(), "u", "d", credential).ok()
    }

    #[test]
    fn only_this_machine_is_trusted_unless_told() {
        for peer in ["127.0.0.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1"] {
            assert!(matches!(demand(false, peer, credential(false, false, false)), Some(Demand::Trust)), "{peer}");
        }
        for peer in ["10.0.0.1:1", "[2001:db8::1]:1"] {
            assert!(demand(false, peer, credential(false, false, false)).is_none(), "{peer}");
            assert!(matches!(demand(true, peer, credential(false, false, false)), Some(Demand::Trust)), "{peer}");
        }
    }

    #[test]
    fn a_password_is_asked_once_there_is_one() {
        let asked = |c| demand(true, "127.0.0.1:1", c);
        let hopeless = |d| match d {
            Some(Demand::Password { hopeless, .. }) => hopeless,
            other => panic!("{other:?}"),
        };
        assert!(!hopeless(asked(credential(true, false, true))));
        assert!(hopeless(asked(credential(true, true, true))), "it has expired");
        assert!(hopeless(asked(credential(false, false, true))), "the role has none");
        assert!(!hopeless(asked(credential(true, false, false))), "its own is asked even if no superuser has one");
    }

    #[test]
    fn wrong_passwords_take_longer_and_longer() {
        let door = Door::new(false).unwrap();
        let peer = "10.0.0.1:5".parse::<SocketAddr>().unwrap();
        let delays = (0..12).map(|_| door.throttle.count_address(peer.ip())).collect::<Vec<_>>();
        assert!(delays.windows(2).all(|d| d[0] <= d[1]) && delays[0] == DELAY && delays[11] == DELAY_MAX, "{delays:?}");
        assert_eq!(door.throttle.count_address("10.0.0.2".parse().unwrap()), DELAY, "another address");
        door.succeeded(peer);
        assert_eq!(door.throttle.count_address(peer.ip()), DELAY);
    }
}
