//! The stored values and their history. They are one definition, so that a change, a backup and a restore cover both at once.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sightline_context::secret_key::SecretKey;
use sightline_context::stored::Stored;
use sightline_storage::catalog::MetaCatalog;
use sightline_syntax::parser::feature::system::{REDACTED, is_secret_setting};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::secret::Secret;
use tracing::warn;

/// How many versions the history retains.
const VERSIONS_MAX: usize = 200;
/// The tenant that server-wide secrets are sealed for. BACKUP CLUSTER finds them by it.
const SERVER: TenantId = TenantId(0);

/// Values by the names of their settings.
pub type Values = BTreeMap<String, String>;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct StoredSettings {
    /// Secrets are sealed, here and in the history.
    pub(crate) values: Values,
    /// Oldest first.
    pub(crate) history: Vec<Version>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Version {
    pub(crate) number: u64,
    /// Microseconds since 1970.
    pub(crate) at: i64,
    pub(crate) role: String,
    /// Such as `SET` or `RESTORE VERSION 3`.
    pub(crate) action: String,
    pub(crate) changes: Vec<Change>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) name: String,
    pub(crate) old: Option<String>,
    pub(crate) new: Option<String>,
}

impl Stored for StoredSettings {
    const KIND: &'static str = "system settings";
    const IS_RESTORED: bool = true;
}

impl StoredSettings {
    pub(crate) fn load(meta: &MetaCatalog) -> Result<StoredSettings> {
        Ok(StoredSettings::find(&meta.definitions, 0, "")?.unwrap_or_default())
    }

    /// The number of the latest version; 0 before the first change.
    pub(crate) fn version(&self) -> u64 {
        self.history.last().map_or(0, |version| version.number)
    }

    /// The values as of a version.
    ///
    /// # Errors
    /// 42704 if the history does not reach it.
    pub(crate) fn rebuild_values(&self, number: u64) -> Result<Values> {
        let (oldest, latest) = (self.history.first().map_or(0, |version| version.number - 1), self.version());
        if !(oldest..=latest).contains(&number) {
            let message = format!("configuration version {number} does not exist");
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, message)
                .detail(format!("Versions {oldest} to {latest} can be restored.")));
        }
        let mut values = self.values.clone();
        let later = self.history.iter().rev().take_while(|version| version.number > number);
        for Change { name, old, .. } in later.flat_map(|version| &version.changes) {
            match old {
                Some(old) => values.insert(name.clone(), old.clone()),
                None => values.remove(name),
            };
        }
        Ok(values)
    }

    /// What turns the current values into these.
    pub(crate) fn list_changes(&self, values: &Values) -> Vec<Change> {
        let names = BTreeSet::from_iter(self.values.keys().chain(values.keys()));
        let compare = |name: &String| Change {
            name: name.clone(),
            old: self.values.get(name).cloned(),
            new: values.get(name).cloned(),
        };
        names.into_iter().map(compare).filter(|change| change.old != change.new).collect()
    }

    pub(crate) fn add_version(&mut self, values: Values, version: Version) {
        self.values = values;
        self.history.push(version);
        self.history.drain(..self.history.len().saturating_sub(VERSIONS_MAX));
    }

    /// The values in clear text, without those that this key cannot open.
    pub(crate) fn open_values(&self, key: &SecretKey) -> Values {
        let open = |(name, value): (&String, &String)| {
            let opened = open_value(key, name, value).inspect_err(|error| warn!(%error, "a stored setting is ignored"));
            Some((name.clone(), opened.ok()?))
        };
        self.values.iter().filter_map(open).collect()
    }
}

/// The stored values in clear text. What cannot be read is logged and omitted, so that the node still starts.
pub fn read_values(meta: &MetaCatalog, key: &SecretKey) -> Values {
    load_or_warn(meta).open_values(key)
}

pub(crate) fn load_or_warn(meta: &MetaCatalog) -> StoredSettings {
    StoredSettings::load(meta).inspect_err(|error| warn!(%error, "the stored settings are ignored")).unwrap_or_default()
}

pub(crate) fn seal_value(key: &SecretKey, name: &str, value: String) -> Result<String> {
    if is_secret_setting(name) { key.seal(SERVER, &Secret::new(value)) } else { Ok(value) }
}

/// # Errors
/// 55000 for a secret that another key has sealed.
pub(crate) fn open_value(key: &SecretKey, name: &str, stored: &str) -> Result<String> {
    if !is_secret_setting(name) {
        return Ok(stored.to_owned());
    }
    let open = || String::from_utf8(key.opened(&SERVER.0.to_be_bytes(), STANDARD.decode(stored).ok()?)?).ok();
    open().ok_or_else(|| {
        let message = format!("the value of \"{name}\" was sealed by another key than that of secret_key_file");
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
    })
}

/// A stored value as it may be shown.
pub(crate) fn redact_value(name: &str, stored: Option<&str>) -> Option<String> {
    stored.map(|value| if is_secret_setting(name) { REDACTED } else { value }.to_owned())
}
