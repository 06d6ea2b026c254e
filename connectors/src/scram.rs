//! The client's side of SCRAM (RFC 5802 and 7677), without channel binding. The connector carries the messages:
//!
//! 1. It sends [`Client::write_greeting`], and passes the answer to [`Client::parse_challenge`].
//! 2. It sends the [`Proof::message`] from [`Challenge::prove`].
//! 3. It checks the server's answer with [`Proof::verify_server`].

use std::num::NonZeroU32;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ring::{digest, hmac, pbkdf2};
use sightline_types::error::{Error, Result};
use sightline_types::password::random;

/// Fewer iterations would make the password cheap to guess from the proof.
const ITERATIONS_MIN: u32 = 4096;

#[derive(Clone, Copy)]
pub enum Hash {
    Sha1,
    Sha256,
    Sha512,
}

/// One login, until the server's challenge arrives.
pub struct Client {
    hash: Hash,
    user: String,
    nonce: String,
}

/// The server's first message.
pub struct Challenge {
    hash: Hash,
    salt: Vec<u8>,
    iterations: NonZeroU32,
    /// The client's last message, without the proof.
    reply: String,
    /// The messages that both sides sign.
    transcript: String,
}

pub struct Proof {
    /// The client's last message.
    pub message: String,
    server_key: hmac::Key,
    transcript: String,
}

impl Client {
    /// # Errors
    /// XX000 if the system has no random numbers.
    pub fn new(hash: Hash, user: &str) -> Result<Client> {
        Ok(Client { hash, user: user.to_owned(), nonce: BASE64.encode(random::<24>()?) })
    }

    pub fn write_greeting(&self) -> String {
        format!("n,,{}", self.write_attributes())
    }

    /// None if it is malformed, belongs to another login, or asks for too few or too many iterations.
    pub fn parse_challenge(&self, text: &str, iterations_max: u32) -> Option<Challenge> {
        let nonce = find_attribute(text, "r=").filter(|nonce| nonce.starts_with(&self.nonce))?;
        let salt = BASE64.decode(find_attribute(text, "s=")?).ok()?;
        let iterations = find_attribute(text, "i=")?.parse::<NonZeroU32>().ok();
        let iterations = iterations.filter(|count| (ITERATIONS_MIN..=iterations_max).contains(&count.get()))?;
        // "biws" is "n,," in base64: no channel binding.
        let reply = format!("c=biws,r={nonce}");
        let transcript = format!("{},{text},{reply}", self.write_attributes());
        Some(Challenge { hash: self.hash, salt, iterations, reply, transcript })
    }

    fn write_attributes(&self) -> String {
        format!("n={},r={}", self.user.replace('=', "=3D").replace(',', "=2C"), self.nonce)
    }
}

impl Challenge {
    /// Hashes the password on a blocking thread. The caller normalizes it, because servers differ in that.
    ///
    /// # Errors
    /// XX000 if the thread fails.
    pub async fn prove(self, password: String) -> Result<Proof> {
        let proof = tokio::task::spawn_blocking(move || self.compute_proof(&password));
        proof.await.map_err(|cause| Error::internal(cause.to_string()))
    }

    fn compute_proof(self, password: &str) -> Proof {
        let (mac, derivation) = match self.hash {
            Hash::Sha1 => (hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, pbkdf2::PBKDF2_HMAC_SHA1),
            Hash::Sha256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
            Hash::Sha512 => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
        };
        let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(mac, key), text.as_bytes());
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, self.iterations, &self.salt, password.as_bytes(), &mut salted);
        let client_key = sign(&salted, "Client Key");
        let signature = sign(digest::digest(mac.digest_algorithm(), client_key.as_ref()).as_ref(), &self.transcript);
        let proof = Vec::from_iter(client_key.as_ref().iter().zip(signature.as_ref()).map(|(key, mask)| key ^ mask));
        Proof {
            message: format!("{},p={}", self.reply, BASE64.encode(proof)),
            server_key: hmac::Key::new(mac, sign(&salted, "Server Key").as_ref()),
            transcript: self.transcript,
        }
    }
}

impl Proof {
    /// Whether the server's last message proves that it knows the password too.
    pub fn verify_server(&self, text: &str) -> bool {
        let signature = find_attribute(text, "v=").and_then(|value| BASE64.decode(value).ok());
        signature
            .is_some_and(|signature| hmac::verify(&self.server_key, self.transcript.as_bytes(), &signature).is_ok())
    }
}

fn find_attribute<'a>(message: &'a str, prefix: &str) -> Option<&'a str> {
    message.split(',').find_map(|attribute| attribute.strip_prefix(prefix))
}

#[cfg(test)]
mod tests {
    use super::{Client, Hash};

    fn start(hash: Hash, user: &str, nonce: &str) -> Client {
        Client { hash, user: user.to_owned(), nonce: nonce.to_owned() }
    }

    /// Replays the four messages of an RFC's example.
    fn check(hash: Hash, [greeting, challenge, reply, outcome]: [&str; 4]) {
        let client = start(hash, "user", greeting.split_once("r=").unwrap().1);
        assert_eq!(client.write_greeting(), greeting);
        let prove = |password| client.parse_challenge(challenge, 4096).unwrap().compute_proof(password);
        let proof = prove("pencil");
        assert_eq!(proof.message, reply);
        assert!(proof.verify_server(outcome));
        assert!(!proof.verify_server("v=") && !proof.verify_server("e=invalid-proof"));
        assert!(!prove("pen").verify_server(outcome));
    }

    #[test]
    fn sha1_matches_rfc_5802() {
        let messages = [
            "n,,n=user,r=fyko+d2lbbFgONRv9qkxdawL",
            "r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096",
            "c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=",
            "v=rmF9pqV8S7suAoZWja4dJRkFsKQ=",
        ];
        check(Hash::Sha1, messages);
    }

    #[test]
    fn sha256_matches_rfc_7677() {
        let messages = [
            "n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
        ];
        check(Hash::Sha256, messages);
    }

    #[test]
    fn the_user_is_escaped() {
        assert_eq!(start(Hash::Sha512, "a=b,c", "x").write_greeting(), "n,,n=a=3Db=2Cc,r=x");
    }

    #[test]
    fn bad_challenges_are_refused() {
        let client = start(Hash::Sha256, "user", "x");
        assert!(client.parse_challenge("r=xy,s=AAAA,i=5000", 5000).is_some());
        for text in ["r=zy,s=AAAA,i=5000", "r=xy,s=!,i=5000", "r=xy,s=AAAA,i=4095", "r=xy,s=AAAA,i=5001", "r=xy,s=AAAA"]
        {
            assert!(client.parse_challenge(text, 5000).is_none(), "{text}");
        }
    }
}
