//! Secrets are sealed with the server's key, for one tenant. An encrypted backup carries their values, so that a restore can seal
//! them again without that key.
//!
//! A secret is the value of a `SECRET` object, or any string in a definition that [`SecretKey::seal`] made.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use sightline_context::secret_key::SecretKey;
use sightline_storage::catalog::{Definition, ObjectDef, ObjectKind};
use sightline_types::error::Result;
use sightline_types::ids::TenantId;
use sightline_types::secret::Secret;

/// The values of secrets by their sealed form; none for those that the backup must not reveal.
pub(crate) type SecretValues = BTreeMap<String, Option<String>>;

/// Which values a backup carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disclosure {
    Nothing,
    /// The tenant's owner knows the backup's key, and may not use the secrets of operator roles.
    ExceptOperators,
    All,
}

pub(crate) fn open_secret(key: &SecretKey, tenant: TenantId, sealed: &str) -> Option<String> {
    String::from_utf8(key.opened(&tenant.0.to_be_bytes(), STANDARD.decode(sealed).ok()?)?).ok()
}

/// Collects the secrets of a tenant.
pub(crate) struct SecretExport<'a> {
    pub(crate) key: &'a SecretKey,
    pub(crate) tenant: TenantId,
    pub(crate) disclosure: Disclosure,
    pub(crate) values: SecretValues,
}

impl SecretExport<'_> {
    pub(crate) fn add_object(&mut self, object: &ObjectDef) {
        if object.kind == ObjectKind::Secret {
            self.add(&object.clauses, object.owner.is_operator());
        }
    }

    pub(crate) fn add_definition(&mut self, definition: &Definition) {
        if let Ok(mut value) = serde_json::from_slice(&definition.value) {
            list_strings(&mut value).into_iter().for_each(|text| self.add(text, false));
        }
    }

    fn add(&mut self, sealed: &str, is_of_operator: bool) {
        let is_disclosed = match self.disclosure {
            Disclosure::Nothing => false,
            Disclosure::ExceptOperators => !is_of_operator,
            Disclosure::All => true,
        };
        if let Some(value) = open_secret(self.key, self.tenant, sealed) {
            self.values.insert(sealed.to_string(), is_disclosed.then_some(value));
        }
    }
}

/// Seals the secrets of a backup for a new tenant.
pub(crate) struct SecretImport<'a> {
    pub(crate) key: &'a SecretKey,
    pub(crate) values: &'a SecretValues,
    /// The tenant that they were sealed for, if this server signed the backup. Otherwise the server's key is not tried: a crafted
    /// backup could hold the sealed secrets of any tenant.
    pub(crate) old_tenant: Option<TenantId>,
    pub(crate) new_tenant: TenantId,
    /// What has a secret whose value is unknown.
    pub(crate) lost: BTreeSet<String>,
}

impl SecretImport<'_> {
    /// A secret whose value is unknown becomes a placeholder.
    pub(crate) fn reseal_object(&mut self, secret: &mut ObjectDef) -> Result<()> {
        secret.clauses = self.reseal(&secret.clauses)?.unwrap_or_default();
        if secret.clauses.is_empty() {
            self.lost.insert(format!("secret \"{}\"", secret.name));
        }
        Ok(())
    }

    /// A secret whose value is unknown stays as it is, and cannot be opened.
    pub(crate) fn reseal_definition(&mut self, kind: &str, value: &mut Value) -> Result<()> {
        for text in list_strings(value) {
            match self.reseal(text)? {
                Some(sealed) => *text = sealed,
                None if self.values.contains_key(text) => drop(self.lost.insert(kind.to_string())),
                None => {}
            }
        }
        Ok(())
    }

    pub(crate) fn can_reseal(&self, definition: &Definition) -> bool {
        let mut value = serde_json::from_slice(&definition.value).unwrap_or_default();
        let mut secrets = list_strings(&mut value).into_iter().filter(|text| self.values.contains_key(*text));
        secrets.all(|text| matches!(self.reseal(text), Ok(Some(_))))
    }

    pub(crate) fn reseal(&self, sealed: &str) -> Result<Option<String>> {
        let value = self.values.get(sealed).cloned().flatten();
        let value = value.or_else(|| open_secret(self.key, self.old_tenant?, sealed));
        value.map(|value| self.key.seal(self.new_tenant, &Secret::new(value))).transpose()
    }
}

fn list_strings(value: &mut Value) -> Vec<&mut String> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter_mut().flat_map(list_strings).collect(),
        Value::Object(fields) => fields.values_mut().flat_map(list_strings).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}
