//! The copy of a dropped channel that a `resolved` notification carries, so that the receiver's incident is still closed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::object::Object;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

/// The owner of these notifications' records; no drop removes them.
pub(super) const RETIRED: ObjectId = ObjectId(0);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RetiredChannel {
    pub(super) oid: u32,
    pub(crate) name: String,
    clauses: String,
    /// The OID, name and sealed value of each secret, in the order in which the clauses name them.
    secrets: Vec<(u32, String, String)>,
}

impl RetiredChannel {
    pub(super) fn new(snapshot: &TenantSnapshot, channel: &Object) -> RetiredChannel {
        let def = &channel.def;
        let secrets = def.named.iter().filter_map(|oid| snapshot.catalog.object(ObjectId(*oid)));
        let secrets = secrets.map(|secret| (secret.id.0, secret.name.clone(), secret.clauses.clone())).collect();
        RetiredChannel { oid: def.id.0, name: def.name.clone(), clauses: def.clauses.clone(), secrets }
    }

    pub(super) fn restore(&self) -> Result<Object> {
        Object::load(&Arc::new(ObjectDef {
            id: RETIRED,
            kind: ObjectKind::Channel,
            name: self.name.clone(),
            clauses: self.clauses.clone(),
            named: self.secrets.iter().map(|(oid, ..)| *oid).collect(),
            ..ObjectDef::default()
        }))
    }

    pub(super) fn secret(&self, oid: u32) -> Option<Arc<ObjectDef>> {
        let (_, name, sealed) = self.secrets.iter().find(|(own, ..)| *own == oid)?.clone();
        Some(Arc::new(ObjectDef { kind: ObjectKind::Secret, name, clauses: sealed, ..ObjectDef::default() }))
    }
}
