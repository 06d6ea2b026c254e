//! Definitions that features store in a catalog: policies, keys, quotas and the like.
//!
//! Storage does not interpret their values. An older server would ignore a kind that it does not know, so a release that adds a
//! kind raises [`LEVEL`](crate::level::LEVEL) and the format version.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;

use crate::level::{
    ANALYSIS_LEVEL, API_LEVEL, CONSOLE_LEVEL, CONSTRAINTS_LEVEL, DEFINITIONS_LEVEL, ENCRYPTION_LEVEL, METRICS_LEVEL,
    MOVES_LEVEL, PRIVACY_LEVEL, SAFEGUARDS_LEVEL, SOURCES_LEVEL,
};

/// The kind of an API key. Its subject is the role.
pub const API_KEY_KIND: &str = "api key";

/// The kind that CREATE EXTENSION stores. Its subject is the schema.
pub const EXTENSION_KIND: &str = "extension";

/// The kind that makes its subject a partition. Its name is the OID of the parent.
pub const PARTITION_KIND: &str = "partition bound";

/// The kind that makes its subject, a view, metrics.
pub const METRICS_KIND: &str = "metrics";

/// The kinds that a server of feature level 3 knows. Any other kind needs a higher level, so none can be forgotten.
const LEVEL_3_KINDS: [&str; 19] = [
    API_KEY_KIND,
    "column attributes",
    "column mask",
    "identity provider",
    "mask key",
    "masking policy",
    "network policy",
    "network policy assignment",
    "policy",
    "prices",
    "quota",
    "registration",
    "restore placeholder",
    "row security",
    "row security bypass",
    "second factor",
    "tenant reservation",
    "token signing key",
    "view security",
];

/// The kinds that level 4 adds.
const LEVEL_4_KINDS: [&str; 2] = ["source", "system settings"];

/// The kinds that level 5 adds.
const LEVEL_5_KINDS: [&str; 4] = [PARTITION_KIND, "partition key", "routine", "wasm module"];

/// The kinds that level 6 adds.
const LEVEL_6_KINDS: [&str; 1] = ["pack"];

/// The kinds that level 7 adds.
const LEVEL_7_KINDS: [&str; 6] =
    ["foreign server", "foreign table", "pulled source", "replaced tenant", "restored api keys", "subscribed table"];

/// The kinds that level 8 adds.
const LEVEL_8_KINDS: [&str; 2] = ["key rotation", "master key"];

/// The kinds that level 12 adds.
const LEVEL_12_KINDS: &[&str] = &["dead letter origins", "revoked link"];

/// The kinds that level 14 adds.
const LEVEL_14_KINDS: &[&str] = &["collation", "view collations"];

/// The kinds that level 16 adds.
const LEVEL_16_KINDS: &[&str] = &["tenant group", "tenant isolation", "tenant move"];

/// One definition. Kind, subject and name identify it.
#[derive(Clone, PartialEq, Eq)]
pub struct Definition {
    /// Its OID; 0 until apply assigns one.
    pub id: u32,
    /// What messages call it, such as `masking policy`. It is stored, so it never changes.
    pub kind: String,
    /// The OID of the relation, object, type, schema, definition, role or tenant that it is dropped with; 0 for none.
    pub subject: u32,
    /// Empty if a subject has at most one of the kind.
    pub name: String,
    /// How often it has been replaced. A replacement names the version that it was derived from.
    pub version: u64,
    pub value: Bytes,
}

impl Definition {
    pub fn new(kind: &str, subject: u32, name: &str, value: Bytes) -> Definition {
        Definition { id: 0, kind: kind.to_owned(), subject, name: name.to_owned(), version: 0, value }
    }

    /// The feature level that a cluster needs to store it.
    pub fn level(&self) -> u32 {
        match self.kind.as_str() {
            kind if LEVEL_3_KINDS.contains(&kind) => DEFINITIONS_LEVEL,
            kind if LEVEL_4_KINDS.contains(&kind) => API_LEVEL,
            kind if LEVEL_5_KINDS.contains(&kind) => ANALYSIS_LEVEL,
            kind if LEVEL_6_KINDS.contains(&kind) => CONSOLE_LEVEL,
            kind if LEVEL_7_KINDS.contains(&kind) => SOURCES_LEVEL,
            kind if LEVEL_8_KINDS.contains(&kind) => ENCRYPTION_LEVEL,
            kind if LEVEL_12_KINDS.contains(&kind) => SAFEGUARDS_LEVEL,
            EXTENSION_KIND => CONSTRAINTS_LEVEL,
            kind if LEVEL_14_KINDS.contains(&kind) => CONSTRAINTS_LEVEL,
            kind if LEVEL_16_KINDS.contains(&kind) => MOVES_LEVEL,
            METRICS_KIND => METRICS_LEVEL,
            _ => PRIVACY_LEVEL,
        }
    }
}

/// Omits the value, which may hold a secret.
impl fmt::Debug for Definition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Definition { id, kind, subject, name, version, value: _ } = self;
        write!(f, "{kind} {name:?} of {subject} (OID {id}, version {version})")
    }
}

type BySubject = OrdMap<(u32, String), Arc<Definition>>;

/// The definitions of one catalog. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Definitions {
    by_id: OrdMap<u32, Arc<Definition>>,
    by_kind: BTreeMap<String, BySubject>,
}

impl Definitions {
    /// Whether one is an unchanged clone of the other.
    pub fn is_clone_of(&self, other: &Definitions) -> bool {
        self.by_id.ptr_eq(&other.by_id)
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub fn get(&self, kind: &str, subject: u32, name: &str) -> Option<&Arc<Definition>> {
        self.by_kind.get(kind)?.get(&(subject, name.to_owned()))
    }

    pub fn get_by_id(&self, id: u32) -> Option<&Arc<Definition>> {
        self.by_id.get(&id)
    }

    /// All, by OID.
    pub fn list(&self) -> impl Iterator<Item = &Arc<Definition>> {
        self.by_id.values()
    }

    /// Those of one kind, by subject and name.
    pub fn list_kind<'a>(&'a self, kind: &str) -> impl Iterator<Item = &'a Arc<Definition>> + use<'a> {
        self.by_kind.get(kind).into_iter().flat_map(OrdMap::values)
    }

    /// Those of one kind and subject, by name.
    pub fn list_subject<'a>(&'a self, kind: &str, subject: u32) -> impl Iterator<Item = &'a Arc<Definition>> + use<'a> {
        let from = self.by_kind.get(kind).into_iter().flat_map(move |all| all.range((subject, String::new())..));
        from.map(|(_, definition)| definition).take_while(move |definition| definition.subject == subject)
    }

    /// Those of one kind and subject whose names start with `prefix`, by name.
    pub fn list_prefixed<'a>(
        &'a self,
        kind: &str,
        subject: u32,
        prefix: &'a str,
    ) -> impl Iterator<Item = &'a Arc<Definition>> + use<'a> {
        let from = self.by_kind.get(kind).into_iter().flat_map(move |all| all.range((subject, prefix.to_owned())..));
        let definitions = from.map(|(_, definition)| definition);
        definitions.take_while(move |definition| definition.subject == subject && definition.name.starts_with(prefix))
    }

    /// The OIDs of all that are dropped with `subject`.
    pub fn list_attached(&self, subject: u32) -> Vec<u32> {
        let attached = self.by_kind.keys().flat_map(|kind| self.list_subject(kind, subject));
        attached.map(|definition| definition.id).collect()
    }

    pub fn insert(&mut self, definition: Definition) {
        self.remove(definition.id);
        let definition = Arc::new(definition);
        let key = (definition.subject, definition.name.clone());
        self.by_kind.entry(definition.kind.clone()).or_default().insert(key, definition.clone());
        self.by_id.insert(definition.id, definition);
    }

    pub fn remove(&mut self, id: u32) {
        if let Some(old) = self.by_id.remove(&id)
            && let Some(of_kind) = self.by_kind.get_mut(&old.kind)
        {
            of_kind.remove(&(old.subject, old.name.clone()));
        }
    }
}
