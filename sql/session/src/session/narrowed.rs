//! The statements that a session may run if a scope or claims narrow it, or if an identity provider opened it.

use std::sync::Arc;

use sightline_context::login::{Login, Scope};
use sightline_syntax::parser::Body;
use sightline_syntax::parser::tenant::RoleStatement;
use sightline_syntax::parser::utility::Set;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use super::Session;

impl Session {
    /// How the session was authenticated.
    pub fn credential(&self) -> &Arc<Login> {
        &self.registered.login
    }

    /// Refuses a statement outside the session's scope, and one by which it could shed its scope or claims.
    ///
    /// # Errors
    /// 42501.
    pub(crate) fn check_narrowing(&self, body: &Body) -> Result<()> {
        let login = self.credential();
        if login.provider.is_some() && self.changes_own_role(body) {
            let message = "a user of an identity provider cannot alter the role that it shares with others";
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        }
        // The owner decides what a provider's claims mean, so they do not bind it.
        if !login.is_narrowed() || (login.provider.is_some() && self.identity.owner) {
            return Ok(());
        }
        if matches!(body, Body::Set(set) if self.assumes_other_role(set)) {
            return login.require_unnarrowed("changing the role");
        }
        if !is_within(login.scope, body) || could_widen(body) {
            return login.require_unnarrowed(body.command());
        }
        Ok(())
    }

    fn assumes_other_role(&self, set: &Set) -> bool {
        let is_other = |name: &String| name != "none" && *name != self.registered.info.role_name;
        matches!(set.name.as_str(), "role" | "session_authorization") && set.values.iter().flatten().any(is_other)
    }

    fn changes_own_role(&self, body: &Body) -> bool {
        let Body::Role(statement) = body else { return false };
        let (RoleStatement::Alter { name, .. } | RoleStatement::Set { name, .. }) = &**statement else { return false };
        let (current, session) = (&self.identity.role_name, &self.identity.session_user);
        ["current_user", "current_role", "session_user", current, session].contains(&name.as_str())
    }
}

/// Statements that are made of others pass here, and each of their parts is checked when it runs.
fn is_within(scope: Scope, body: &Body) -> bool {
    match body {
        Body::Query(_)
        | Body::Explain(_)
        | Body::Do { .. }
        | Body::Set(_)
        | Body::Show(_)
        | Body::Reset(_)
        | Body::Discard(_)
        | Body::Prepare { .. }
        | Body::Execute { .. }
        | Body::Deallocate(_)
        | Body::Declare(_)
        | Body::Fetch(_)
        | Body::Close(_)
        | Body::Nothing(_)
        | Body::Unsupported(..) => true,
        Body::Copy(copy) if !copy.from => scope != Scope::Ingest,
        Body::Lock(lock) if lock.shared => true,
        Body::Notify(_) => scope != Scope::Ingest,
        Body::Insert(_) | Body::Copy(_) | Body::Load(_) => !scope.is_read_only(),
        Body::Feature(statement) if statement.inserts_rows() => !scope.is_read_only(),
        Body::Change(_) | Body::Merge(_) | Body::Chain(_) | Body::Truncate(_) | Body::Lock(_) => {
            matches!(scope, Scope::Write | Scope::All)
        }
        _ => scope == Scope::All,
    }
}

/// Whether a statement can create a credential, or work that later runs as the role without the session's claims.
fn could_widen(body: &Body) -> bool {
    match body {
        Body::Feature(statement) if statement.inserts_rows() => false,
        Body::Role(_) | Body::Tenant(_) | Body::Cluster(_) | Body::Restore(_) | Body::Feature(_) => true,
        Body::Object(statement) => {
            !matches!(statement.kind, ObjectKind::Chart | ObjectKind::Dashboard | ObjectKind::Report)
        }
        _ => false,
    }
}
