//! The messages of the handshake and of calls.

use bytes::Bytes;
use prost::{Enumeration, Message};
use sightline_storage::error::{Error, Result, SqlState};

/// The room for a message's fields beside its body.
pub(super) const ENVELOPE_BYTES: usize = 64 << 10;

/// What a connection carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Enumeration)]
pub(super) enum Purpose {
    Control = 0,
    Append = 1,
    Calls = 2,
    Stream = 3,
    /// Another connection, to the `target` of the first frame.
    Detour = 4,
}

/// The first frame in each direction.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Hello {
    #[prost(uint32, tag = "1")]
    pub protocol: u32,
    #[prost(string, tag = "2")]
    pub cluster: String,
    #[prost(uint64, tag = "3")]
    pub node: u64,
    #[prost(string, tag = "4")]
    pub address: String,
    #[prost(string, tag = "5")]
    pub parts_url: String,
    #[prost(uint32, tag = "6")]
    pub level: u32,
    /// The node that the sender expects; 0 for any.
    #[prost(uint64, tag = "7")]
    pub to: u64,
    #[prost(enumeration = "Purpose", tag = "8")]
    pub purpose: i32,
    /// Of a stream.
    #[prost(string, tag = "9")]
    pub service: String,
    #[prost(bytes = "bytes", tag = "10")]
    pub header: Bytes,
    /// Why the accepting side refuses.
    #[prost(message, optional, tag = "11")]
    pub refusal: Option<Failure>,
    /// Of a detour.
    #[prost(uint64, tag = "12")]
    pub target: u64,
    /// The node that carries this connection.
    #[prost(uint64, optional, tag = "13")]
    pub via: Option<u64>,
    /// The sender only tries a route, and closes the connection.
    #[prost(bool, tag = "14")]
    pub is_probe: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Request {
    /// From 1, so that no response is an empty frame.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    #[prost(string, tag = "2")]
    pub service: String,
    #[prost(bytes = "bytes", tag = "3")]
    pub body: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Response {
    #[prost(uint64, tag = "1")]
    pub id: u64,
    #[prost(bytes = "bytes", tag = "2")]
    pub body: Bytes,
    #[prost(message, optional, tag = "3")]
    pub failure: Option<Failure>,
}

/// An [`Error`] on the wire.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Failure {
    #[prost(string, tag = "1")]
    code: String,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(string, optional, tag = "3")]
    detail: Option<String>,
    #[prost(string, optional, tag = "4")]
    hint: Option<String>,
    #[prost(bool, tag = "5")]
    refusal: bool,
}

impl Response {
    pub(super) fn new(id: u64, result: Result<Bytes>) -> Response {
        match result {
            Ok(body) => Response { id, body, failure: None },
            Err(e) => Response { id, body: Bytes::new(), failure: Some(Failure::from(&e)) },
        }
    }

    pub(super) fn into_result(self) -> Result<Bytes> {
        self.failure.map_or(Ok(self.body), |failure| Err(failure.into()))
    }
}

impl From<&Error> for Failure {
    fn from(e: &Error) -> Failure {
        Failure {
            code: e.code().as_str().to_owned(),
            message: e.message().to_owned(),
            detail: e.get_detail().map(str::to_owned),
            hint: e.get_hint().map(str::to_owned),
            refusal: e.is_refusal(),
        }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        let code = if failure.code.len() == 5 { SqlState::new(&failure.code) } else { SqlState::PROTOCOL_VIOLATION };
        let mut error = Error::new(code, failure.message);
        if let Some(detail) = failure.detail {
            error = error.detail(detail);
        }
        if let Some(hint) = failure.hint {
            error = error.hint(hint);
        }
        if failure.refusal { error.refusal() } else { error }
    }
}
