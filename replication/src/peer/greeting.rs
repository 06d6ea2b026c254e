//! Who a node says it is, and the checks that two nodes belong together.
//!
//! The errors name both nodes, because both sides log them.

use sightline_storage::cluster::NodeId;
use sightline_storage::error::{Error, Result, SqlState};

use super::JOINING;
use super::message::Hello;

/// The version of the frames and of the handshake.
pub(super) const PROTOCOL: u32 = 1;

/// sqlserver_rejected_establishment_of_sqlconnection.
const REJECTED: SqlState = SqlState::new("08004");

/// How a node introduces itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Greeting {
    /// Empty when joining.
    pub cluster: String,
    /// 0 when joining.
    pub node: NodeId,
    /// Where peers reach it, as `host:port`.
    pub address: String,
    pub parts_url: String,
    /// The highest feature level of its binary.
    pub level: u32,
}

impl Greeting {
    pub(super) fn to_hello(&self, to: NodeId) -> Hello {
        Hello {
            protocol: PROTOCOL,
            cluster: self.cluster.clone(),
            node: self.node.0,
            address: self.address.clone(),
            parts_url: self.parts_url.clone(),
            level: self.level,
            to: to.0,
            ..Hello::default()
        }
    }

    /// Checks the other side's first frame against this node's greeting, and returns the other's.
    pub(super) fn check(&self, hello: &Hello) -> Result<Greeting> {
        let other = Greeting {
            cluster: hello.cluster.clone(),
            node: NodeId(hello.node),
            address: hello.address.clone(),
            parts_url: hello.parts_url.clone(),
            level: hello.level,
        };
        let (here, there) = (&self.address, &other.address);
        if hello.protocol != PROTOCOL {
            let message = format!(
                "the node at {there} uses version {} of the peer protocol, but the node at {here} uses version {PROTOCOL}",
                hello.protocol
            );
            return Err(Error::new(SqlState::PROTOCOL_VIOLATION, message).hint("Upgrade the older node."));
        }
        let joining = self.node == JOINING || other.node == JOINING;
        if !joining && other.cluster != self.cluster {
            return Err(Error::new(REJECTED, format!("the nodes at {there} and {here} belong to different clusters"))
                .detail(format!("Their cluster ids are {} and {}.", other.cluster, self.cluster))
                .hint("To move a node to another cluster, start it with an empty data directory and --join."));
        }
        if other.node == self.node {
            return Err(Error::new(REJECTED, format!("the nodes at {there} and {here} both have id {}", self.node))
                .hint("Do not copy a node's data directory. Start a new node with an empty one and --join."));
        }
        if hello.to != 0 && hello.to != self.node.0 {
            let message = format!("the node at {here} is node {}, not node {}", self.node, hello.to);
            return Err(Error::new(REJECTED, message).hint(format!(
                "Check peer_advertise. If node {0} is gone for good, run ALTER CLUSTER REMOVE NODE {0}.",
                hello.to
            )));
        }
        if other.parts_url != self.parts_url {
            let hint = match other.parts_url.is_empty() || self.parts_url.is_empty() {
                true => {
                    "Give all nodes of a cluster the same parts_url. One without a bucket cannot use compute nodes."
                }
                false => "Give all nodes of a cluster the same parts_url.",
            };
            return Err(Error::new(REJECTED, format!("the nodes at {there} and {here} differ in parts_url"))
                .detail(format!("Their settings are \"{}\" and \"{}\".", other.parts_url, self.parts_url))
                .hint(hint));
        }
        Ok(other)
    }
}

/// The TLS handshake with this address failed on a certificate.
pub(super) fn wrong_key(address: &str) -> Error {
    Error::new(SqlState::INVALID_AUTHORIZATION, format!("the node at {address} has a different secret key"))
        .hint("Give all nodes a copy of the first node's secret key (secret_key_file), and check that the address is a peer port.")
}
