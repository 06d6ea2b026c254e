//! The statements that a session may run if a scope or claims narrow it, or if an identity provider opened it.

use std::sync::Arc;

use sightline_context::login::Login;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::tenant::RoleStatement;
use sightline_syntax::parser::utility::Set;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use super::Session;
use super::class::classify_statement;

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
        let class = classify_statement(body);
        // The delivery of a provider's user runs with that user's claims.
        let keeps_claims =
            login.provider.is_some() && matches!(body, Body::Object(s) if s.kind == ObjectKind::Delivery);
        if !class.scopes.contains(&login.scope) || class.could_widen && !keeps_claims {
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
