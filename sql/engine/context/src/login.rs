//! A statement's access to the login of its session, and the extension point for observers of logins.

use std::sync::Arc;

pub use sightline_credentials::login::*;

use crate::database::Database;
use crate::query::QueryContext;
use crate::registry::ExtensionPoint;
use crate::session_handle::SessionHandle;

impl SessionHandle {
    /// How the session was authenticated. It is empty on a worker that runs a fragment of another node's query.
    pub fn login(&self) -> &Arc<Login> {
        &self.0.login
    }
}

impl QueryContext {
    /// See [`SessionHandle::login`].
    pub fn login(&self) -> &Arc<Login> {
        self.limits.login()
    }
}

/// Is told of every login and refusal, on the node that decides it. It must not block.
pub struct LoginObserver(pub fn(&Database, &LoginEvent));

impl ExtensionPoint for LoginObserver {}
