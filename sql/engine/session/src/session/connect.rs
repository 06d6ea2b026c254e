//! Opens sessions, for clients and for the node's own work.

use std::sync::Arc;

use sightline_context::database::{Admission, Database};
use sightline_context::identity::Startup;
use sightline_context::login::Login;
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, TenantId};

use super::Session;

impl Session {
    /// Opens a client's session.
    ///
    /// # Errors
    /// Those of [`Database::admit_client`], and of its settings.
    pub fn connect(database: &Arc<Database>, startup: Startup) -> Result<Session> {
        let session = Session::open_admitted(database, database.admit_client(startup)?)?;
        session.end_statement();
        Ok(session)
    }

    /// Opens the session of a client that has presented this credential.
    ///
    /// # Errors
    /// As for [`connect`](Session::connect).
    pub fn connect_with(database: &Arc<Database>, startup: Startup, login: Arc<Login>) -> Result<Session> {
        let session = Session::open_admitted(database, database.admit_login(startup, login)?)?;
        session.end_statement();
        Ok(session)
    }

    /// Opens a session for the node's own work, in the name of a role.
    ///
    /// # Errors
    /// 42704 if there is no such role, 3D000 if the tenant is gone, 57P03 unless this node is its home, and those of the settings.
    pub fn open_internal(
        database: &Arc<Database>,
        tenant: TenantId,
        role: RoleId,
        settings: Vec<(String, String)>,
    ) -> Result<Session> {
        Session::open_nested(database, tenant, role, settings, Arc::default())
    }

    /// Opens a session for work on behalf of a client, whose scope and claims apply.
    ///
    /// # Errors
    /// As for [`open_internal`](Session::open_internal).
    pub fn open_nested(
        database: &Arc<Database>,
        tenant: TenantId,
        role: RoleId,
        settings: Vec<(String, String)>,
        login: Arc<Login>,
    ) -> Result<Session> {
        let mut session = Session::open_admitted(database, database.admit_nested(tenant, role, settings, login)?)?;
        // All of its work is known now, so one barrier covers it.
        session.note_input(0);
        Ok(session)
    }

    fn open_admitted(database: &Arc<Database>, admission: Admission) -> Result<Session> {
        let Admission { identity, registered, defaults, settings } = admission;
        Session::open(database.clone(), identity, registered, defaults, settings)
    }
}
