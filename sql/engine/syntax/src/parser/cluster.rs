//! ALTER CLUSTER.

use sqlparser::parser::{Parser, ParserError};

use super::Body;
use super::tokens::{expect, one_of};

/// An operator's request to the cluster. The numbers are node ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterStatement {
    Drain(u64),
    Resume(u64),
    Remove(u64),
    Rebalance,
}

pub(super) fn parse_statement(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "ALTER")?;
    expect(p, "CLUSTER")?;
    let statement = match one_of(p, &["DRAIN", "RESUME", "REMOVE", "REBALANCE"]) {
        Some("DRAIN") => ClusterStatement::Drain(parse_node(p)?),
        Some("RESUME") => ClusterStatement::Resume(parse_node(p)?),
        Some("REMOVE") => ClusterStatement::Remove(parse_node(p)?),
        Some(_) => ClusterStatement::Rebalance,
        None => return p.expected("DRAIN, RESUME, REMOVE or REBALANCE", p.peek_token()),
    };
    Ok(Body::Cluster(statement))
}

fn parse_node(p: &mut Parser) -> Result<u64, ParserError> {
    expect(p, "NODE")?;
    p.parse_literal_uint()
}
