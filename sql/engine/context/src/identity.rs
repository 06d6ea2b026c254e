//! Who a session is, and what a client sends when it connects.

pub use sightline_authorization::identity::Identity;

/// What a client says when it connects.
#[derive(Clone, Debug, Default)]
pub struct Startup {
    pub user: String,
    /// The tenant; `postgres` stands for the default one.
    pub database: String,
    /// What the node says its sessions begin with; tenant, role and client may say else.
    pub defaults: Vec<(String, String)>,
    /// The other startup parameters and `options=-c k=v`, applied as SET would.
    pub parameters: Vec<(String, String)>,
    /// The client's address, for the log and pg_stat_activity.
    pub peer: Option<std::net::SocketAddr>,
}

impl Startup {
    /// Whether the client asks for a read-only session on a replica. An invalid `replica_lag` fails the login later.
    pub fn wants_replica(&self) -> bool {
        matches!(crate::settings::find_replica_lag(&self.parameters), Ok(Some(_)))
    }
}
