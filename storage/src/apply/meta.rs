//! Operations of the meta group: tenants and operator roles.

use crate::format::cluster::ClusterMessage;
use std::sync::Arc;

use prost::Message;

use super::access::without;
use super::definitions::check_definition;
use super::stage::{Reject, mistake, stale};
use crate::audit::{AuditEvent, OutboxMessage};
use crate::catalog::tenant::find_tenant_group;
use crate::catalog::{Definition, MetaCatalog, RoleDef, TenantDef};
use crate::command::Op;
use crate::entry::LogOp;
use crate::error::{Error, Result, SqlState};
use crate::format::catalog::{RoleMessage, TenantMessage};
use crate::format::definition::DefinitionMessage;
use crate::format::state::HeaderMessage;
use crate::ids::{DATA_GROUPS, FIRST_TENANT_OID, FIRST_USER_OID, META_GROUP, RoleId, TenantId};
use crate::kv::key::{self, Kind};
use crate::kv::{Effect, Family};
use crate::moves::find_isolated;

/// One command's changes of the meta group.
pub(super) struct MetaStage {
    meta: MetaCatalog,
    oids: Vec<u32>,
    effects: Vec<Effect>,
}

impl MetaStage {
    pub(super) fn new(meta: MetaCatalog) -> MetaStage {
        let mut stage = MetaStage { meta, oids: Vec::new(), effects: Vec::new() };
        stage.meta.next_oid = stage.meta.next_oid.max(FIRST_USER_OID);
        stage
    }

    pub(super) fn apply(&mut self, ops: &[LogOp]) -> Result<(), Reject> {
        ops.iter().try_for_each(|op| match op {
            LogOp::Other(op) => self.operation(op),
            LogOp::Append(_) => wrong_group(),
        })
    }

    pub(super) fn finish(mut self) -> (MetaCatalog, Vec<u32>, Vec<Effect>) {
        self.put(Kind::Header, 0, HeaderMessage::of_meta(&self.meta).encode_to_vec());
        (self.meta, self.oids, self.effects)
    }

    fn operation(&mut self, op: &Op) -> Result<(), Reject> {
        if !self.meta.cluster.nodes.is_empty() && !matches!(op, Op::Cluster(_) | Op::Audit(_) | Op::TrimAuditOutbox(_))
        {
            self.meta.version += 1;
        }
        match op {
            Op::Cluster(change) => {
                super::cluster::apply_change(&mut self.meta.cluster, change)?;
                self.put(Kind::Cluster, 0, ClusterMessage::from(&self.meta.cluster).encode_to_vec());
                Ok(())
            }
            Op::Boot => {
                self.meta.boots += 1;
                Ok(())
            }
            Op::CreateTenant(tenant) => self.create_tenant(tenant),
            Op::PutTenant(tenant) => self.put_tenant(tenant),
            Op::SetTenantGroup(id, group) => {
                let Some(tenant) = self.meta.tenant(*id) else { return stale() };
                self.insert_tenant(TenantDef { group: *group, ..TenantDef::clone(tenant) });
                Ok(())
            }
            Op::DropTenant(id) => self.drop_tenant(*id),
            Op::CreateRole(role) => self.create_role(role),
            Op::PutRole(role) => self.put_role(role),
            Op::DropRole(id) => self.drop_role(*id),
            Op::PutDefinition(definition) => self.put_definition(definition),
            Op::DropDefinition(id) if self.meta.definitions.get_by_id(*id).is_none() => stale(),
            Op::DropDefinition(id) => {
                self.remove_definition(*id);
                Ok(())
            }
            Op::Audit(batch) => {
                batch.events.iter().for_each(|event| self.push_audit_event(event));
                Ok(())
            }
            Op::TrimAuditOutbox(end) => {
                self.trim_audit_outbox(*end);
                Ok(())
            }
            Op::AlignOid(group) => {
                let next = self.meta.next_oid;
                let aligned = (next..next + DATA_GROUPS).find(|oid| find_tenant_group(*oid) == *group);
                self.meta.next_oid = aligned.unwrap_or(next);
                Ok(())
            }
            Op::InitTenant { .. }
            | Op::Archive(_)
            | Op::LoadTenant(_)
            | Op::Move(..)
            | Op::ResetHistory
            | Op::UseOids { .. }
            | Op::PurgeTenant
            | Op::CreateSchema(_)
            | Op::PutSchema(_)
            | Op::DropSchema(_)
            | Op::CreateTable(_)
            | Op::PutTable(_)
            | Op::DropTable(_)
            | Op::CreateView(_)
            | Op::PutView(_)
            | Op::DropView(_)
            | Op::CreateType(_)
            | Op::PutType(_)
            | Op::DropType(_)
            | Op::CreateSequence(_)
            | Op::PutSequence(_)
            | Op::DropSequence(_)
            | Op::AdvanceSequence { .. }
            | Op::SetSequence { .. }
            | Op::CreateObject(_)
            | Op::PutObject(_)
            | Op::PutRecord(_)
            | Op::DropObject(_)
            | Op::DecideRuns(_)
            | Op::EndRun(_)
            | Op::PutAccess(_)
            | Op::Append { .. }
            | Op::AddParts { .. }
            | Op::Truncate(_)
            | Op::NoNewRows { .. }
            | Op::NewKeys { .. }
            | Op::GuardKeys(..)
            | Op::SameRows { .. }
            | Op::Delete { .. }
            | Op::Publish { .. }
            | Op::Replace { .. } => wrong_group(),
        }
    }

    fn create_tenant(&mut self, tenant: &TenantDef) -> Result<(), Reject> {
        if self.meta.tenants.contains_key(&tenant.name) {
            return duplicate_database(&tenant.name);
        }
        // Tenants are dealt out to the groups in turn, apart from the groups of isolated ones.
        if tenant.id.0 == 0 {
            let next = self.meta.next_oid;
            let is_shared = |oid: &u32| find_isolated(&self.meta, find_tenant_group(*oid)).is_none();
            self.meta.next_oid = (next..next + DATA_GROUPS).find(is_shared).unwrap_or(next);
        }
        let id = TenantId(self.oid(tenant.id.0)?);
        let group = find_tenant_group(id.0);
        self.insert_tenant(TenantDef { id, group, ..tenant.clone() });
        Ok(())
    }

    fn put_tenant(&mut self, tenant: &TenantDef) -> Result<(), Reject> {
        let Some(old) = self.meta.tenant(tenant.id).cloned() else { return stale() };
        if old.name != tenant.name && self.meta.tenants.contains_key(&tenant.name) {
            return duplicate_database(&tenant.name);
        }
        self.meta.tenants.remove(&old.name);
        self.insert_tenant(TenantDef { group: old.group, ..tenant.clone() });
        Ok(())
    }

    fn insert_tenant(&mut self, tenant: TenantDef) {
        self.put(Kind::Tenant, tenant.id.0, TenantMessage::from(&tenant).encode_to_vec());
        self.meta.tenants.insert(tenant.name.clone(), Arc::new(tenant));
    }

    fn drop_tenant(&mut self, id: TenantId) -> Result<(), Reject> {
        let Some(tenant) = self.meta.tenant(id).cloned() else { return stale() };
        self.meta.tenants.remove(&tenant.name);
        self.delete(Kind::Tenant, id.0);
        self.remove_attached(id.0);
        Ok(())
    }

    fn create_role(&mut self, role: &RoleDef) -> Result<(), Reject> {
        if self.meta.roles.contains_key(&role.name) {
            return duplicate_role(&role.name);
        }
        let role = RoleDef { id: RoleId(self.oid(role.id.0)?), ..role.clone() };
        self.insert_role(role);
        Ok(())
    }

    fn put_role(&mut self, role: &RoleDef) -> Result<(), Reject> {
        let Some(old) = self.role(role.id) else { return stale() };
        if old.name != role.name && self.meta.roles.contains_key(&role.name) {
            return duplicate_role(&role.name);
        }
        self.meta.roles.remove(&old.name);
        self.insert_role(role.clone());
        Ok(())
    }

    fn insert_role(&mut self, role: RoleDef) {
        self.put(Kind::Role, role.id.0, RoleMessage::from(&role).encode_to_vec());
        self.meta.roles.insert(role.name.clone(), Arc::new(role));
    }

    fn drop_role(&mut self, id: RoleId) -> Result<(), Reject> {
        let Some(role) = self.role(id) else { return stale() };
        let owned = self.meta.tenants.values().filter(|t| t.owner == id);
        let owned = owned.map(|t| format!("owner of database {}", t.name)).collect::<Vec<_>>();
        if !owned.is_empty() {
            let message = format!("role \"{}\" cannot be dropped because some objects depend on it", role.name);
            let e = Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).detail(owned.join("\n"));
            return Err(e.into());
        }
        self.meta.roles.remove(&role.name);
        self.delete(Kind::Role, id.0);
        self.remove_attached(id.0);
        let members = self.meta.roles.values().filter(|r| r.member_of.contains(&id));
        let members = members.map(|r| without(r, id)).collect::<Vec<_>>();
        members.into_iter().for_each(|member| self.insert_role(member));
        Ok(())
    }

    fn put_definition(&mut self, definition: &Definition) -> Result<(), Reject> {
        let subject = definition.subject;
        if subject != 0 && self.meta.tenant(TenantId(subject)).is_none() && self.role(RoleId(subject)).is_none() {
            return stale();
        }
        let version = check_definition(&self.meta.definitions, definition)?;
        let definition = Definition { id: self.oid(definition.id)?, version, ..definition.clone() };
        self.put(Kind::Definition, definition.id, DefinitionMessage::from(&definition).encode_to_vec());
        self.meta.definitions.insert(definition);
        Ok(())
    }

    fn push_audit_event(&mut self, event: &AuditEvent) {
        let number = self.meta.audit_outbox.get_max().map_or(1, |(last, _)| last.saturating_add(1));
        self.put(Kind::AuditEvent, number, OutboxMessage { number, event: event.clone() }.encode_to_vec());
        self.meta.audit_outbox.insert(number, Arc::new(event.clone()));
    }

    /// The newest event stays, since the next number is derived from it.
    fn trim_audit_outbox(&mut self, end: u32) {
        while self.meta.audit_outbox.len() > 1
            && let Some(first) = self.meta.audit_outbox.get_min().map(|(first, _)| *first).filter(|first| *first < end)
        {
            self.delete(Kind::AuditEvent, first);
            self.meta.audit_outbox.remove(&first);
        }
    }

    fn remove_attached(&mut self, subject: u32) {
        self.meta.definitions.list_attached(subject).into_iter().for_each(|id| self.remove_definition(id));
    }

    fn remove_definition(&mut self, id: u32) {
        self.delete(Kind::Definition, id);
        self.meta.definitions.remove(id);
    }

    fn role(&self, id: RoleId) -> Option<Arc<RoleDef>> {
        self.meta.roles.values().find(|r| r.id == id).cloned()
    }

    fn oid(&mut self, given: u32) -> Result<u32, Reject> {
        if given != 0 {
            return Ok(given);
        }
        let oid = self.meta.next_oid;
        if oid >= FIRST_TENANT_OID {
            return mistake(SqlState::PROGRAM_LIMIT_EXCEEDED, "all OIDs of databases and operator roles are given out");
        }
        self.meta.next_oid += 1;
        self.oids.push(oid);
        Ok(oid)
    }

    fn put(&mut self, kind: Kind, id: u32, value: Vec<u8>) {
        let key = key::definition(META_GROUP, TenantId(0), kind, id);
        self.effects.push(Effect::Put(Family::Catalog, key, value));
    }

    fn delete(&mut self, kind: Kind, id: u32) {
        let key = key::definition(META_GROUP, TenantId(0), kind, id);
        self.effects.push(Effect::Delete(Family::Catalog, key));
    }
}

fn wrong_group() -> Result<(), Reject> {
    Err(Error::internal("an operation of a tenant was proposed to the meta group").into())
}

fn duplicate_database(name: &str) -> Result<(), Reject> {
    mistake(SqlState::DUPLICATE_DATABASE, format!("database \"{name}\" already exists"))
}

fn duplicate_role(name: &str) -> Result<(), Reject> {
    mistake(SqlState::DUPLICATE_OBJECT, format!("role \"{name}\" already exists"))
}
