//! Secrets at rest: sealed by AES-256-GCM before they are proposed, so that neither the log nor the catalog holds one in the clear.

pub(crate) mod kind;

use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::secret_key::SecretKey;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::secret::Secret;

/// A channel or probe with the values of its secrets: everything needed to connect to the remote service.
#[derive(Debug)]
pub struct Endpoint {
    pub object: Object,
    secrets: Vec<(String, Secret)>,
}

impl Endpoint {
    /// Decrypts the secrets that the object's options name.
    ///
    /// # Errors
    /// 55000 if they were sealed with another key.
    pub fn open(key: &SecretKey, snapshot: &TenantSnapshot, object: Object) -> Result<Endpoint> {
        Endpoint::open_with(key, snapshot.tenant, object, |oid| snapshot.catalog.object(ObjectId(oid)).cloned())
    }

    /// As [`open`](Endpoint::open), with another source of secrets than the catalog.
    pub(crate) fn open_with(
        key: &SecretKey,
        tenant: TenantId,
        object: Object,
        find: impl Fn(u32) -> Option<Arc<ObjectDef>>,
    ) -> Result<Endpoint> {
        let mut secrets = Vec::new();
        for (option, value) in &object.clauses.options {
            if let OptionValue::Secret(named) = value
                && let Some(secret) = find(named.oid)
            {
                secrets.push((option.clone(), key.open(tenant, &secret)?));
            }
        }
        Ok(Endpoint { object, secrets })
    }

    /// The value of an option, whether or not it is a secret.
    pub fn reveal(&self, option: &str) -> Option<&str> {
        let secret = self.secrets.iter().find(|(key, _)| key == option);
        secret.map(|(_, value)| value.reveal()).or_else(|| self.object.option(option))
    }

    /// Removes secrets from a response so that it can be shown: servers may echo the request or a token in it.
    pub fn redact(&self, text: &str) -> String {
        /// Shorter pieces of a secret are words such as `https` and `send`.
        const TOKEN_BYTES_MIN: usize = 8;
        let whole = self.secrets.iter().map(|(_, value)| value.reveal()).filter(|value| !value.is_empty());
        let pieces = whole.clone().flat_map(|value| value.split(['/', '?', '&', '=', ' ', ':', '@']));
        let hidden = whole.chain(pieces.filter(|piece| piece.len() >= TOKEN_BYTES_MIN));
        hidden.fold(text.replace('\0', ""), |text, secret| text.replace(secret, "********"))
    }
}
