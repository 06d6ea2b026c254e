//! Operations on the definitions of features.

use prost::Message;

use super::stage::{Reject, Stage, mistake, stale};
use crate::catalog::{Definition, Definitions};
use crate::error::SqlState;
use crate::format::definition::DefinitionMessage;
use crate::ids::{FIRST_TENANT_OID, ObjectId, RoleId};
use crate::kv::key::Kind;
use crate::records::{RecordKey, RecordKind};

/// Checks a new or replaced definition against those of its catalog, and returns the version to store.
pub(super) fn check_definition(known: &Definitions, definition: &Definition) -> Result<u64, Reject> {
    let Definition { id, kind, subject, name, version, value: _ } = definition;
    if *id != 0 && known.get_by_id(*id).is_none_or(|old| old.version != *version) {
        return stale();
    }
    match known.get(kind, *subject, name) {
        Some(other) if other.id != *id && name.is_empty() => stale(),
        Some(other) if other.id != *id => {
            mistake(SqlState::DUPLICATE_OBJECT, format!("{kind} \"{name}\" already exists"))
        }
        _ => Ok(if *id == 0 { 0 } else { version + 1 }),
    }
}

impl Stage<'_> {
    pub(super) fn put_definition(&mut self, definition: &Definition) -> Result<(), Reject> {
        let subject = definition.subject;
        // A tenant's group cannot see operator roles, whose OIDs are below a tenant's and never reused.
        if subject >= FIRST_TENANT_OID && !self.has_object(subject) && self.catalog().role(RoleId(subject)).is_none() {
            return stale();
        }
        let version = check_definition(&self.catalog().definitions, definition)?;
        let definition = Definition { id: self.oid(definition.id)?, version, ..definition.clone() };
        self.put(Kind::Definition, definition.id, DefinitionMessage::from(&definition).encode_to_vec());
        self.catalog_mut().definitions.insert(definition);
        Ok(())
    }

    pub(super) fn drop_definition(&mut self, id: u32) -> Result<(), Reject> {
        let Some(definition) = self.catalog().definitions.get_by_id(id) else { return stale() };
        self.check_no_dependents(id, &format!("{} {}", definition.kind, definition.name))?;
        self.remove_definition(id);
        Ok(())
    }

    /// Removes the privileges and definitions of something that is dropped.
    pub(super) fn remove_attached(&mut self, subject: u32) {
        self.forget_access(subject);
        self.catalog().definitions.list_attached(subject).into_iter().for_each(|id| self.remove_definition(id));
    }

    fn remove_definition(&mut self, id: u32) {
        let budget = RecordKey::first(RecordKind::PrivacyBudget, ObjectId(id));
        if self.records.as_ref().unwrap_or(&self.base.records).get(&budget).is_some() {
            self.remove_record(&budget);
        }
        self.delete(Kind::Definition, id);
        self.catalog_mut().definitions.remove(id);
        self.remove_attached(id);
    }
}
