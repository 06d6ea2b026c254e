//! Self-registration: anybody may create a login role that is a member of a role which the tenant has named.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::authorize::members::roles_of;
use sightline_context::database::{Database, identity_of};
use sightline_context::stored::{Stored, decode_value};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::RoleDef;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::password::{self, Verifier};
use sightline_types::secret::Secret;

use crate::realm::Realm;

const NAME_BYTES_MAX: usize = 63;
const PASSWORD_CHARS_MIN: usize = 8;

/// Its subject is the role that users join. A tenant has at most one.
#[derive(Serialize, Deserialize)]
pub(crate) struct Registration {
    /// Registration stops when the role has this many members.
    pub max_members: u32,
}

impl Stored for Registration {
    const KIND: &'static str = "registration";
    const IS_RESTORED: bool = true;
}

pub(crate) fn find_registration(realm: &Realm) -> Result<Option<(&Arc<RoleDef>, Registration)>> {
    let catalog = &realm.snapshot.catalog;
    let Some(definition) = catalog.definitions.list_kind(Registration::KIND).next() else { return Ok(None) };
    let registration = decode_value(&definition.value)?;
    Ok(catalog.role(RoleId(definition.subject)).map(|role| (role, registration)))
}

pub(crate) fn count_members(realm: &Realm, role: RoleId) -> usize {
    realm.snapshot.catalog.roles.values().filter(|member| member.member_of.contains(&role)).count()
}

/// Whether a member of the role could administer the tenant, its roles or the server's files.
pub(crate) fn is_administrative(realm: &Realm, role: &RoleDef) -> bool {
    let roles = roles_of(&realm.meta, &realm.snapshot.catalog, role, false);
    let mut identities = roles.iter().filter_map(|id| identity_of(&realm.meta, &realm.snapshot, *id).ok());
    role.id.is_operator() || identities.any(|it| it.owner || it.create_role || it.read_files || it.write_files)
}

fn check_name(name: &str) -> Result<()> {
    // Basic authentication ends the name at a colon.
    let is_malformed =
        name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(|c: char| c == ':' || c.is_control());
    if is_malformed || name.trim() != name {
        let message =
            format!("a user name has 1 to {NAME_BYTES_MAX} bytes, and no colon, control character or outer space");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    if name.starts_with("sl_") || matches!(name, "current_user" | "current_role" | "session_user" | "user") {
        return Err(Error::new(SqlState::RESERVED_NAME, format!("role name \"{name}\" is reserved")));
    }
    Ok(())
}

pub(crate) async fn derive_verifier(password: Secret) -> Result<Secret> {
    // A verifier would be stored as it is, with an iteration count of the stranger's choice.
    if password.reveal().chars().count() < PASSWORD_CHARS_MIN || Verifier::parse(password.reveal()).is_some() {
        let message = format!("a password has at least {PASSWORD_CHARS_MIN} characters, and is not a SCRAM verifier");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let derived = tokio::task::spawn_blocking(move || password::stored(&password)).await;
    derived.map_err(|e| Error::internal("could not hash a password").source(e))?
}

/// Creates a user. The caller runs one registration at a time, so that the limit of members holds.
///
/// # Errors
/// 42501 if registration is off or the tenant unknown, 53400 if it is full, 42710 for a name that is taken, 22023, 42939.
#[boxed]
pub async fn register_user(database: &Arc<Database>, tenant: &str, name: &str, password: Secret) -> Result<()> {
    let disabled = || Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "registration is not enabled");
    let realm = Realm::find(database, tenant)?.ok_or_else(disabled)?;
    // The role may have been given more since it was named.
    let found = find_registration(&realm)?.filter(|(role, _)| !is_administrative(&realm, role));
    let (role, registration) = found.ok_or_else(disabled)?;
    check_name(name)?;
    if count_members(&realm, role.id) >= registration.max_members as usize {
        return Err(Error::new(SqlState::new("53400"), "the limit of registered users is reached"));
    }
    let verifier = derive_verifier(password).await?;
    let owner = realm.meta.tenant(realm.tenant()).ok_or_else(disabled)?.owner;
    let (name, group) = (ident(name), ident(&role.name));
    let sql = format!("CREATE ROLE {name} LOGIN PASSWORD '{}' IN ROLE {group}", verifier.reveal());
    let mut session = Session::open_internal(database, realm.tenant(), owner, Vec::new())?;
    session.run_simple(&sql).await.map(drop)
}
