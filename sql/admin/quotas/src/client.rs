//! Tells apart the customers who share a role, by their API key and claims.

use serde::{Deserialize, Serialize};
use sightline_context::digest::identity;
use sightline_context::login::{Claims, Login};

use crate::definition::{Key, Quota};

/// Set in the id of a share by claim.
const CLAIM_BIT: u64 = 1 << 63;

/// Sent between nodes and stored as JSON.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Client {
    pub(crate) key_id: Option<String>,
    pub(crate) key_name: Option<String>,
    pub(crate) claims: Claims,
}

/// A client's own budget of a quota.
pub(crate) struct Share {
    pub(crate) id: u64,
    /// As `sys.quota_usage` shows it.
    pub(crate) label: String,
}

impl Share {
    /// False if the quota has been keyed by something else since.
    pub(crate) fn is_of(&self, quota: &Quota) -> bool {
        match &quota.claim {
            Some(name) => self.id == hash_claim(name, &self.label),
            None => quota.keyed_by == Key::Credential && self.id & CLAIM_BIT == 0,
        }
    }
}

impl Client {
    /// None for a login with neither a key nor claims.
    pub(crate) fn of(login: &Login) -> Option<Client> {
        let build =
            || Client { key_id: login.key.clone(), key_name: login.key_name.clone(), claims: login.claims.clone() };
        (login.key.is_some() || !login.claims.is_empty()).then(build)
    }

    pub(crate) fn hash_identity(&self) -> u64 {
        hash_value(self)
    }

    /// None unless the quota is keyed by something that the client has.
    pub(crate) fn find_share(&self, quota: &Quota) -> Option<Share> {
        let (id, label) = match (quota.keyed_by, &self.key_id) {
            (Key::Claim, _) => {
                let (name, value) = self.claims.get_key_value(quota.claim.as_ref()?)?;
                (hash_claim(name, value), value.clone())
            }
            (Key::Credential, Some(id)) => (hash_value(id) & !CLAIM_BIT, self.key_name.as_ref().unwrap_or(id).clone()),
            // A new token must not bring a new budget.
            (Key::Credential, None) => {
                (hash_value(&self.claims) & !CLAIM_BIT, serde_json::json!(self.claims).to_string())
            }
            (Key::Tenant | Key::Role | Key::User, _) => return None,
        };
        Some(Share { id, label })
    }
}

fn hash_claim(name: &str, value: &str) -> u64 {
    hash_value(&(name, value)) | CLAIM_BIT
}

fn hash_value(value: &impl Serialize) -> u64 {
    u64::from_str_radix(&identity(value)[..16], 16).expect("a digest is in hex")
}
