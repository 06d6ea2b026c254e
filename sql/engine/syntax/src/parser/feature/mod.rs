//! Statements that a registered feature runs. Each file parses the statements of one feature.

pub mod backup;
mod call;
pub mod collation;
pub mod credential;
pub mod default_roles;
pub mod encryption;
pub mod erasure;
pub mod foreign;
pub mod hypertable;
pub mod link;
pub mod mask;
pub mod metrics;
pub mod network;
pub mod pack;
pub mod policy;
pub mod preference;
pub mod privacy;
pub mod quota;
pub mod recovery;
pub mod routine;
pub mod source;
pub mod statistics;
pub mod system;

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use sightline_types::error::Error;
use sqlparser::parser::{Parser, ParserError};

/// A parsed statement of a feature. Its handler recovers the type with `downcast`.
pub trait FeatureStatement: Any + Debug + Send + Sync {
    /// What PostgreSQL would call the command, such as `CREATE POLICY`.
    fn command(&self) -> &'static str;

    /// What the audit log records if it succeeds.
    fn audit_event(&self) -> Audit;

    /// The text to show instead of one that holds a secret.
    fn redact(&self) -> Option<String> {
        None
    }

    /// Whether it counts as an INSERT for scopes and quotas.
    fn inserts_rows(&self) -> bool {
        false
    }

    /// Whether it must be a transaction of its own.
    fn runs_alone(&self) -> bool {
        false
    }

    /// The highest number of a parameter in it.
    fn count_parameters(&self) -> usize {
        0
    }

    /// The statement with these texts for its parameters; none if it has no parameters.
    ///
    /// # Errors
    /// 42P02, 22004.
    fn bind_parameters(&self, _values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        Ok(None)
    }
}

impl dyn FeatureStatement {
    pub fn downcast<T: FeatureStatement>(&self) -> Option<&T> {
        (self as &dyn Any).downcast_ref()
    }
}

/// The audit event of a statement that succeeds.
#[derive(Clone, Copy, Debug)]
pub enum Audit {
    /// Reads get their events where plans start.
    None,
    /// If it leaves operations in the transaction.
    Change(&'static str),
    Always(&'static str),
    /// If writes are audited.
    Write,
}

/// The result of a rule: none, with no token consumed, if the statement is another one.
type Parsed = Result<Option<Arc<dyn FeatureStatement>>, ParserError>;

const RULES: &[fn(&mut Parser, &str) -> Parsed] = &[
    backup::parse_statement,
    collation::parse_statement,
    credential::parse_statement,
    default_roles::parse_statement,
    encryption::parse_statement,
    erasure::parse_statement,
    foreign::parse_statement,
    link::parse_statement,
    mask::parse_statement,
    metrics::parse_statement,
    network::parse_statement,
    pack::parse_statement,
    policy::parse_statement,
    preference::parse_statement,
    privacy::parse_statement,
    quota::parse_statement,
    recovery::parse_statement,
    source::parse_statement,
    statistics::parse_statement,
    system::parse_statement,
];

/// Tries each feature's rule on the statement with this text.
pub(super) fn parse_statement(p: &mut Parser, text: &str) -> Parsed {
    RULES.iter().find_map(|rule| rule(p, text).transpose()).transpose()
}
