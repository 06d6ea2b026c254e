//! What a kind of object exchanges with a logical dump. `sightline-dumps` writes and reads the dump itself.

use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use sightline_context::answer::Notice;
use sightline_context::authorize::Allowed;
use sightline_storage::catalog::ObjectDef;
use sightline_types::error::{Error, Result, SqlState};

/// The named state values in an object's label.
///
/// Dumps outlive releases: names may be added, but never changed.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DumpedState(Map<String, Json>);

impl DumpedState {
    /// A state with one value, or an empty state for `None`.
    pub fn new(name: &str, value: Option<impl Serialize>) -> DumpedState {
        let encode = |value| (name.to_string(), serde_json::to_value(value).expect("keys of maps are strings"));
        DumpedState(value.map(encode).into_iter().collect())
    }

    /// # Errors
    /// 22023 if the value does not deserialize as `T`.
    pub fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        let value = self.0.get(name).filter(|value| !value.is_null());
        value.map(|value| T::deserialize(value).map_err(|_| invalid_label())).transpose()
    }
}

/// An object that a dump has just created.
pub struct Restored<'a> {
    pub allowed: Allowed,
    pub def: &'a Arc<ObjectDef>,
    pub state: &'a DumpedState,
    /// Its name as the dump writes it.
    pub name: &'a str,
    /// Whether the dump covers only some schemas or tables, and so does not finish the restore by itself.
    pub is_partial: bool,
}

/// The hint for steps that are deferred to the end of a restore.
pub const FINISH_HINT: &str = "Run CALL sys.finish_restore() when the data is loaded.";

/// A warning about something that a dump or a restore skips.
pub fn build_warning(message: String, hint: impl Into<String>) -> Notice {
    Notice { hint: Some(hint.into()), ..Notice::warning(SqlState::new("01000"), message) }
}

/// The error for an invalid label (22023).
pub fn invalid_label() -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid security label for provider \"sightline\"")
        .hint("These labels are written by dumps. This one is damaged, or comes from a later version.")
}
