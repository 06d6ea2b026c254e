//! ALTER CLUSTER.

use sqlparser::parser::{Parser, ParserError};

use super::Body;
use super::tokens::{expect, name, one_of};

/// An operator's request to the cluster. The numbers are ids of nodes, or of a group; the names are those of databases.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterStatement {
    Drain(u64),
    Resume(u64),
    Remove(u64),
    Rebalance,
    Move(String, u64),
    Isolate(String),
    Share(String),
}

pub(super) fn parse_statement(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "ALTER")?;
    expect(p, "CLUSTER")?;
    let statement = match one_of(p, &["DRAIN", "RESUME", "REMOVE", "MOVE", "ISOLATE", "SHARE", "REBALANCE"]) {
        Some("DRAIN") => ClusterStatement::Drain(parse_node(p)?),
        Some("RESUME") => ClusterStatement::Resume(parse_node(p)?),
        Some("REMOVE") => ClusterStatement::Remove(parse_node(p)?),
        Some("MOVE") => {
            let database = parse_database(p)?;
            expect(p, "TO")?;
            expect(p, "GROUP")?;
            ClusterStatement::Move(database, p.parse_literal_uint()?)
        }
        Some("ISOLATE") => ClusterStatement::Isolate(parse_database(p)?),
        Some("SHARE") => ClusterStatement::Share(parse_database(p)?),
        Some(_) => ClusterStatement::Rebalance,
        None => return p.expected("DRAIN, RESUME, REMOVE, REBALANCE, MOVE, ISOLATE or SHARE", p.peek_token()),
    };
    Ok(Body::Cluster(statement))
}

fn parse_database(p: &mut Parser) -> Result<String, ParserError> {
    match one_of(p, &["DATABASE", "TENANT"]) {
        Some(_) => name(p),
        None => p.expected("DATABASE", p.peek_token()),
    }
}

fn parse_node(p: &mut Parser) -> Result<u64, ParserError> {
    expect(p, "NODE")?;
    p.parse_literal_uint()
}
