//! Operations on privileges. An object's access list goes with it: it is made with the object if its owner's defaults say so,
//! changes with its owner, and is forgotten with it.

use std::sync::Arc;

use prost::Message;

use super::stage::{Reject, Stage, stale};
use crate::catalog::access::{AccessDef, Grantable};
use crate::catalog::{RoleDef, TableDef};
use crate::format::access::AccessMessage;
use crate::ids::{ObjectId, RoleId, SchemaId, SequenceId, TableId, TypeId, ViewId};
use crate::kv::key::Kind;

impl Stage<'_> {
    pub(super) fn put_access(&mut self, def: &AccessDef) -> Result<(), Reject> {
        let object = match def.default_for {
            Some(_) => self.oid(def.object)?,
            None if self.has_object(def.object) => def.object,
            None => return stale(),
        };
        self.set_access(AccessDef { object, ..def.clone() });
        Ok(())
    }

    pub(super) fn has_object(&self, oid: u32) -> bool {
        let catalog = self.catalog();
        let relation = self.table(TableId(oid)).is_some()
            || catalog.view(ViewId(oid)).is_some()
            || catalog.sequence(SequenceId(oid)).is_some();
        relation
            || catalog.object(ObjectId(oid)).is_some()
            || catalog.user_type(TypeId(oid)).is_some()
            || catalog.schema(SchemaId(oid)).is_some()
            || catalog.definitions.get_by_id(oid).is_some()
    }

    fn set_access(&mut self, def: AccessDef) {
        if def.is_empty() {
            self.forget_access(def.object);
            return;
        }
        self.put(Kind::Access, def.object, AccessMessage::from(&def).encode_to_vec());
        Arc::make_mut(&mut self.catalog_mut().access).insert(def.object, Arc::new(def));
    }

    /// The object is gone.
    pub(super) fn forget_access(&mut self, object: u32) {
        if self.catalog().access.contains_key(&object) {
            self.delete(Kind::Access, object);
            Arc::make_mut(&mut self.catalog_mut().access).remove(&object);
        }
    }

    /// A new object has the privileges that its owner said for such.
    pub(super) fn access_of_new(&mut self, object: u32, owner: RoleId, schema: Option<SchemaId>, kind: Grantable) {
        if self.catalog().access.is_empty() {
            return;
        }
        if let Some(acl) = self.catalog().acl_of_new(owner, schema, kind) {
            self.set_access(AccessDef { object, acl: Some(acl), ..AccessDef::default() });
        }
    }

    /// The object has another owner, if it has.
    pub(super) fn access_moves(&mut self, object: u32, old: RoleId, new: RoleId) {
        let known = self.catalog().access.get(&object).filter(|_| old != new).cloned();
        if let Some(def) = known {
            self.set_access(def.with_owner(old, new));
        }
    }

    /// Columns that are gone take their lists with them.
    pub(super) fn access_of_columns(&mut self, table: &TableDef) {
        let there = |id| table.column_by_id(id).is_some();
        let known = self.catalog().access.get(&table.id.0).cloned();
        if let Some(def) = known.filter(|def| def.columns.iter().any(|(id, _)| !there(*id))) {
            let columns = def.columns.iter().filter(|(id, _)| there(*id)).cloned().collect();
            self.set_access(AccessDef { columns, ..AccessDef::clone(&def) });
        }
    }

    /// The schema is gone, and with it what was said of new objects in it.
    pub(super) fn access_of_schema(&mut self, schema: SchemaId) {
        let inside = |def: &AccessDef| def.default_for.is_some_and(|d| d.schema == Some(schema));
        let gone = self.catalog().access.values().filter(|def| inside(def)).map(|def| def.object).collect::<Vec<_>>();
        gone.into_iter().for_each(|object| self.forget_access(object));
        self.remove_attached(schema.0);
    }

    /// The role is gone: nobody is a member of it any more.
    pub(super) fn leave_role(&mut self, role: RoleId) {
        let members = self.catalog().roles.values().filter(|r| r.member_of.contains(&role));
        let members = members.map(|r| without(r, role)).collect::<Vec<_>>();
        members.into_iter().for_each(|member| self.insert_role(member));
    }
}

/// The role, no member of another one any more.
pub(super) fn without(member: &RoleDef, role: RoleId) -> RoleDef {
    let mut member = member.clone();
    member.member_of.retain(|r| *r != role);
    member.admin_of.retain(|r| *r != role);
    member
}
