//! Typed access to the definitions and records of features. Values are JSON: a field may be added if it has a default, and is
//! never renamed.

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sightline_storage::catalog::{Definition, Definitions};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};

use crate::registry::{ExtensionPoint, entries};

/// The value of one kind of [`Definition`].
pub trait Stored: Serialize + DeserializeOwned {
    const KIND: &'static str;
    /// Whether RESTORE CLUSTER brings it back. Only a kind in the meta catalog can stay behind, and its feature must register
    /// it as a [`StoredKind`].
    const IS_RESTORED: bool;

    /// # Errors
    /// XX001 if the value is damaged.
    fn find(definitions: &Definitions, subject: u32, name: &str) -> Result<Option<Self>> {
        definitions.get(Self::KIND, subject, name).map(|definition| decode_value(&definition.value)).transpose()
    }

    /// The operation that creates or replaces the definition.
    fn put(&self, definitions: &Definitions, subject: u32, name: &str) -> Op {
        debug_assert!(Self::IS_RESTORED || !is_restored(Self::KIND), "kind \"{}\" is not registered", Self::KIND);
        let new = Definition::new(Self::KIND, subject, name, encode_value(self));
        Op::PutDefinition(match definitions.get(Self::KIND, subject, name) {
            Some(old) => Definition { id: old.id, version: old.version, ..new },
            None => new,
        })
    }
}

/// Tells RESTORE CLUSTER about a kind, which it knows only by name.
pub struct StoredKind {
    pub name: &'static str,
    pub is_restored: bool,
}

impl StoredKind {
    pub const fn of<T: Stored>() -> StoredKind {
        StoredKind { name: T::KIND, is_restored: T::IS_RESTORED }
    }
}

impl ExtensionPoint for StoredKind {}

/// Whether RESTORE CLUSTER brings back the meta catalog's definitions of a kind. It does if the kind is not registered.
pub fn is_restored(kind: &str) -> bool {
    entries::<StoredKind>().iter().all(|known| known.is_restored || known.name != kind)
}

pub fn encode_value(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("keys of maps are strings").into()
}

/// # Errors
/// XX001 if the value is damaged. The cause is omitted, because it may quote a secret.
pub fn decode_value<T: DeserializeOwned>(value: &[u8]) -> Result<T> {
    serde_json::from_slice(value).map_err(|_| Error::new(SqlState::DATA_CORRUPTED, "a stored value cannot be read"))
}
