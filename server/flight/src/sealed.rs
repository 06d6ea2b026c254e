//! Tickets and the handles of prepared statements. They are encrypted, and open only for the role that has received them.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};

/// A statement to run, or the result of one that has run.
#[derive(Clone, Message)]
pub(crate) struct Handle {
    #[prost(string, tag = "1")]
    pub sql: String,
    #[prost(message, repeated, tag = "2")]
    pub parameters: Vec<Parameter>,
    /// An Arrow IPC stream.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub result: Option<Bytes>,
}

#[derive(Clone, Message)]
pub(crate) struct Parameter {
    /// In the text format of its type; none for NULL.
    #[prost(string, optional, tag = "1")]
    pub text: Option<String>,
    /// The OID of its type; 0 if the statement decides.
    #[prost(uint32, tag = "2")]
    pub declared: u32,
}

impl Handle {
    pub(crate) fn new(sql: String) -> Handle {
        Handle { sql, ..Handle::default() }
    }

    pub(crate) fn seal(&self, session: &Session) -> Result<Bytes> {
        Handle::prepare_seal(session)(self)
    }

    /// A function that seals for the role that the session has now.
    pub(crate) fn prepare_seal(session: &Session) -> impl Fn(&Handle) -> Result<Bytes> + use<> {
        let (database, purpose) = (Arc::clone(&session.database), name_purpose(session));
        move |handle| database.options.secret_key.sealed(&purpose, handle.encode_to_vec()).map(Bytes::from)
    }

    /// # Errors
    /// 26000 unless it was sealed for this role and tenant.
    pub(crate) fn open(session: &Session, sealed: &[u8]) -> Result<Handle> {
        let plain = session.database.options.secret_key.opened(&name_purpose(session), sealed.to_vec());
        plain.and_then(|plain| Handle::decode(Bytes::from(plain)).ok()).ok_or_else(|| {
            Error::new(SqlState::new("26000"), "the ticket or prepared statement was not issued to this role")
        })
    }
}

fn name_purpose(session: &Session) -> Vec<u8> {
    let identity = session.identity();
    format!("flight handle {} {}", identity.tenant.0, identity.role.0).into_bytes()
}
