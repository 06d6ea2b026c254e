//! Fits the roles of a backup to this server.
//!
//! Whoever can write to a location can craft a backup. So a backup gives nothing to an operator role, and no privilege on the
//! server to a tenant's role, unless it is *trusted*: signed by this server's key, or vouched for by the superuser.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use sightline_context::authorize::members::is_of_data;
use sightline_context::catalog::objects::predefined_roles;
use sightline_context::settings::{self, Context};
use sightline_storage::catalog::access::{Acl, AclItem};
use sightline_storage::catalog::{MetaCatalog, RoleDef, TenantCatalog, TenantDef};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{FIRST_TENANT_OID, FIRST_USER_OID, RoleId, SUPERUSER};

use crate::reader::Recovered;

/// The fields of a definition's value that may hold OIDs from the meta group, which differ on another server.
const OID_FIELDS: [&str; 7] = ["owner", "role", "roles", "tenant", "tenants", "policy", "quota"];
/// The catalog derives other OIDs by setting this bit.
const OID_END: u32 = 1 << 30;
/// Leaves room for the prefix and the suffix within the 63 bytes of a name.
const STAND_IN_CHARS: usize = 40;

/// The roles of this server, by the OIDs that operator roles have in a backup. RESTORE CLUSTER adds tenants and definitions, whose
/// OIDs are from the same range.
#[derive(Debug, Default)]
pub(crate) struct RoleMap(pub(crate) BTreeMap<RoleId, RoleId>);

fn is_server_role(role: RoleId) -> bool {
    role == SUPERUSER || (FIRST_USER_OID..FIRST_TENANT_OID).contains(&role.0)
}

fn list_role_values(value: &mut Value) -> Vec<&mut Value> {
    let fields = value.as_object_mut().into_iter().flatten().filter(|(name, _)| OID_FIELDS.contains(&name.as_str()));
    fields
        .flat_map(|(_, field)| if let Value::Array(items) = field { items.iter_mut().collect() } else { vec![field] })
        .collect()
}

fn read_role(value: &Value) -> Option<RoleId> {
    u32::try_from(value.as_u64()?).ok().map(RoleId)
}

impl RoleMap {
    pub(crate) fn get(&self, role: RoleId) -> RoleId {
        self.0.get(&role).copied().unwrap_or(role)
    }

    pub(crate) fn map_value(&self, value: &mut Value) {
        for field in list_role_values(value) {
            if let Some(role) = read_role(field) {
                *field = self.get(role).0.into();
            }
        }
    }

    pub(crate) fn map_tenant(&self, tenant: &mut TenantDef) {
        let map_item = |i: &AclItem| AclItem { grantee: self.get(i.grantee), grantor: self.get(i.grantor), ..*i };
        tenant.owner = self.get(tenant.owner);
        tenant.acl = tenant.acl.as_ref().map(|acl| Acl(acl.0.iter().map(map_item).collect()));
        tenant.no_connect.iter_mut().for_each(|role| *role = self.get(*role));
    }
}

/// Refuses what no tenant can contain.
///
/// # Errors
/// XX001.
pub(crate) fn check_roles(recovered: &Recovered) -> Result<()> {
    let (snapshot, owner) = (recovered.replay.snapshot(), recovered.tenant.owner);
    let refuse = |problem: String| {
        let location = &recovered.parts.repository.location.name;
        Err(Error::new(SqlState::DATA_CORRUPTED, format!("backup \"{location}\" is invalid: {problem}")))
    };
    if !(FIRST_TENANT_OID..OID_END).contains(&snapshot.catalog.next_oid) {
        return refuse("its next OID is not that of a tenant".to_string());
    }
    if owner.is_operator() && !is_server_role(owner) {
        return refuse("its tenant is owned by a predefined role".to_string());
    }
    let is_predefined = |role: &RoleId| predefined_roles().iter().any(|known| known.id == *role);
    let is_elevated = |role: &RoleDef| {
        let is_of_operator =
            role.member_of.iter().chain(&role.admin_of).any(|of| of.is_operator() && !is_predefined(of));
        role.id.is_operator() || role.superuser || role.create_db || is_of_operator
    };
    match snapshot.catalog.roles.values().find(|role| is_elevated(role)) {
        Some(role) => refuse(format!("its role \"{}\" has the rights of an operator", role.name)),
        None => Ok(()),
    }
}

/// Removes the memberships and settings that only a superuser can give. Returns a description of each.
pub(crate) async fn revoke_server_privileges(recovered: &mut Recovered) -> Result<Vec<String>> {
    let (mut revoked, mut ops) = (Vec::new(), Vec::new());
    let holder = format!("tenant \"{}\"", recovered.tenant.name);
    remove_superuser_settings(&mut recovered.tenant.settings, &holder, &mut revoked);
    for old in recovered.replay.snapshot().catalog.roles.values() {
        let (mut role, holder) = (RoleDef::clone(old), format!("role \"{}\"", old.name));
        remove_superuser_settings(&mut role.settings, &holder, &mut revoked);
        for of in predefined_roles().iter().filter(|of| !is_of_data(of.id)) {
            revoked.extend(role.member_of.contains(&of.id).then(|| format!("{} of {holder}", of.name)));
            role.member_of.retain(|id| *id != of.id);
            role.admin_of.retain(|id| *id != of.id);
        }
        ops.extend((role != **old).then_some(Op::PutRole(role)));
    }
    recovered.apply(ops).await?;
    Ok(revoked)
}

fn remove_superuser_settings(all: &mut Vec<(String, String)>, holder: &str, revoked: &mut Vec<String>) {
    all.retain(|(name, _)| {
        let is_open = settings::find(name).is_none_or(|setting| setting.context == Context::User);
        revoked.extend((!is_open).then(|| format!("{name} of {holder}")));
        is_open
    });
}

/// Gives what belonged to each operator role to the role of that name, if the backup is trusted and there is one. Otherwise it
/// goes to a new role of the tenant that cannot log in. Returns the old and new names of those stand-ins too.
pub(crate) async fn map_operators(
    recovered: &mut Recovered,
    meta: &MetaCatalog,
    is_trusted: bool,
) -> Result<(RoleMap, Vec<(String, String)>)> {
    let (mut map, mut stand_ins) = (RoleMap::default(), Vec::new());
    for old in list_used_operators(recovered) {
        let name = recovered.operators.get(&old.0).cloned().unwrap_or_else(|| old.to_string());
        let same = if old == SUPERUSER { Some(SUPERUSER) } else { meta.roles.get(&name).map(|role| role.id) };
        if let Some(role) = same.filter(|_| is_trusted) {
            map.0.insert(old, role);
            continue;
        }
        let stand_in = build_stand_in(&name, &recovered.replay.snapshot().catalog, meta);
        let new_name = stand_in.name.clone();
        recovered.apply(vec![Op::CreateRole(stand_in)]).await?;
        let created = recovered.replay.snapshot().catalog.roles.get(&new_name).map(|role| role.id);
        map.0.insert(old, created.ok_or_else(|| Error::internal("a restored role is missing"))?);
        stand_ins.push((name, new_name));
    }
    recovered.replay.map_roles(|role| map.get(role));
    map.map_tenant(&mut recovered.tenant);
    Ok((map, stand_ins))
}

fn list_used_operators(recovered: &mut Recovered) -> BTreeSet<RoleId> {
    let used = RefCell::new(BTreeSet::from([recovered.tenant.owner]));
    recovered.replay.map_roles(|role| {
        used.borrow_mut().insert(role);
        role
    });
    let mut used = used.into_inner();
    used.extend(recovered.tenant.acl.iter().flat_map(|acl| &acl.0).flat_map(|item| [item.grantee, item.grantor]));
    used.extend(&recovered.tenant.no_connect);
    for definition in recovered.replay.snapshot().catalog.definitions.list() {
        let mut value = serde_json::from_slice(&definition.value).unwrap_or_default();
        used.extend(list_role_values(&mut value).into_iter().filter_map(|field| read_role(field)));
    }
    used.retain(|role| is_server_role(*role));
    used
}

fn build_stand_in(operator: &str, catalog: &TenantCatalog, meta: &MetaCatalog) -> RoleDef {
    let stem = format!("restored_{}", &operator[..operator.floor_char_boundary(STAND_IN_CHARS)]);
    RoleDef {
        id: RoleId(0),
        name: choose_free_name(&stem, |name| catalog.roles.contains_key(name) || meta.roles.contains_key(name)),
        superuser: false,
        login: false,
        create_role: false,
        create_db: false,
        connection_limit: -1,
        settings: Vec::new(),
        verifier: None,
        valid_until: None,
        comment: Some(format!("Stands in for the operator role {operator} of a backup.")),
        member_of: Vec::new(),
        admin_of: Vec::new(),
        inherit: true,
    }
}

/// Appends a number to a name if it is taken.
pub(crate) fn choose_free_name(stem: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let (mut name, mut number) = (stem.to_string(), 1_u64);
    while is_taken(&name) {
        number += 1;
        name = format!("{stem}_{number}");
    }
    name
}
