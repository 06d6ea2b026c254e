//! What a compute node asks a member about one tenant. They may run different versions, so tags are never used again.

use bytes::Bytes;
use sightline_parts::format::PartMessage;

#[derive(Clone, prost::Message)]
pub(super) struct Request {
    #[prost(uint32, tag = "1")]
    pub tenant: u32,
    #[prost(bool, tag = "2")]
    pub wants_catalog: bool,
    /// Parts whose manifest entries it lacks.
    #[prost(message, repeated, tag = "3")]
    pub wanted: Vec<PartName>,
    /// Parts that it has, and would like to keep.
    #[prost(message, repeated, tag = "4")]
    pub held: Vec<PartName>,
}

#[derive(Clone, PartialEq, Eq, Hash, prost::Message)]
pub(super) struct PartName {
    #[prost(uint32, tag = "1")]
    pub table: u32,
    #[prost(string, tag = "2")]
    pub path: String,
}

#[derive(prost::Message)]
pub(super) struct Response {
    #[prost(bytes = "bytes", optional, tag = "1")]
    pub catalog: Option<Bytes>,
    /// For the first of the wanted parts, and at least for one.
    #[prost(message, repeated, tag = "2")]
    pub parts: Vec<PartMessage>,
    /// For each of the held parts.
    #[prost(bool, repeated, tag = "3")]
    pub is_listed: Vec<bool>,
    /// How long the file of a part that is listed now will exist at least.
    #[prost(uint64, tag = "4")]
    pub grace_ms: u64,
}
