//! What compute nodes and members send each other. They may run different versions, so tags are never used again.

use bytes::Bytes;

/// An [`Announcement`], answered with a [`Welcome`].
pub(super) const ANNOUNCE: &str = "announce";
/// An empty request, answered with a [`MetaCopy`].
pub(super) const META: &str = "meta";
/// An empty request to a compute node, answered with its token.
pub(super) const PING: &str = "ping";

#[derive(Clone, prost::Message)]
pub(super) struct Announcement {
    #[prost(string, tag = "1")]
    pub address: String,
    /// Identifies its process.
    #[prost(bytes = "bytes", tag = "2")]
    pub token: Bytes,
    #[prost(string, tag = "3")]
    pub version: String,
    #[prost(uint32, tag = "4")]
    pub level: u32,
    /// Why it must get no work.
    #[prost(string, optional, tag = "5")]
    pub problem: Option<String>,
    #[prost(bool, tag = "6")]
    pub has_left: bool,
}

/// The cluster as one member sees it.
#[derive(Clone, prost::Message)]
pub(super) struct Welcome {
    /// The member did not know this process, and gives it no work before its next announcement.
    #[prost(bool, tag = "1")]
    pub is_new: bool,
    /// Why the member gives it no work.
    #[prost(string, optional, tag = "2")]
    pub problem: Option<String>,
    #[prost(message, repeated, tag = "3")]
    pub members: Vec<Contact>,
    #[prost(message, repeated, tag = "4")]
    pub compute_nodes: Vec<Contact>,
    /// In the order of the groups.
    #[prost(message, repeated, tag = "5")]
    pub leaders: Vec<Leader>,
    /// How far it has applied the log of the meta group.
    #[prost(uint64, tag = "6")]
    pub meta_index: u64,
    #[prost(uint64, tag = "7")]
    pub meta_version: u64,
    /// Of the secret keys that it accepts, its own first.
    #[prost(string, repeated, tag = "8")]
    pub fingerprints: Vec<String>,
}

#[derive(Clone, prost::Message)]
pub(super) struct Contact {
    #[prost(uint64, tag = "1")]
    pub node: u64,
    #[prost(string, tag = "2")]
    pub address: String,
}

/// Ordered by how recent it is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
pub(super) struct Leader {
    #[prost(uint64, tag = "1")]
    pub term: u64,
    #[prost(uint64, optional, tag = "2")]
    pub node: Option<u64>,
}

/// A member's meta catalog, as of a read barrier.
#[derive(prost::Message)]
pub(super) struct MetaCopy {
    #[prost(bytes = "bytes", tag = "1")]
    pub image: Bytes,
    /// As in a [`Welcome`].
    #[prost(string, repeated, tag = "2")]
    pub fingerprints: Vec<String>,
}
