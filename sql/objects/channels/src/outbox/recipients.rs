//! The outcome of a notification for each of its recipients, stored across attempts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sightline_types::error::Result;

use super::Failure;

/// A summary names at most this many recipients, the failed ones first.
const LISTED_MAX: usize = 20;

/// The outcome of the latest attempt for one recipient.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The error, and the HTTP or SMTP status.
    Failed(String, Option<u16>),
    Retrying(String, Option<u16>),
    Delivered(Option<u16>),
}

/// Outcomes by recipient.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Recipients(BTreeMap<String, Outcome>);

impl Recipients {
    /// Whether the recipient needs no further attempt.
    pub fn is_finished(&self, recipient: &str) -> bool {
        matches!(self.0.get(recipient), Some(Outcome::Delivered(_) | Outcome::Failed(..)))
    }

    /// Stores an outcome. The error must have no secret in it.
    pub fn record(&mut self, recipient: &str, result: Result<u16, &Failure>) {
        let outcome = match result {
            Ok(status) => Outcome::Delivered(Some(status)),
            Err(failure) if failure.permanent => Outcome::Failed(failure.error.clone(), failure.status),
            Err(failure) => Outcome::Retrying(failure.error.clone(), failure.status),
        };
        self.0.insert(recipient.to_string(), outcome);
    }

    /// The result for the whole notification: delivered only if it was for everybody, and final once nobody is retried.
    ///
    /// # Errors
    /// A failure that lists each recipient's outcome.
    pub fn summarize(&self, recipients: &[String]) -> Result<Option<u16>, Failure> {
        let untried = Outcome::Retrying("not tried yet".to_string(), None);
        let mut all = recipients.iter().map(|to| (self.0.get(to).unwrap_or(&untried), to)).collect::<Vec<_>>();
        all.sort();
        let (error, status) = match all.first() {
            None => return Ok(None),
            Some((Outcome::Delivered(status), _)) => return Ok(*status),
            Some((Outcome::Failed(error, status) | Outcome::Retrying(error, status), _)) => (error, *status),
        };
        let delivered = all.iter().filter(|(outcome, _)| matches!(outcome, Outcome::Delivered(_))).count();
        let listed = all.iter().take(LISTED_MAX).map(|(outcome, to)| match outcome {
            Outcome::Failed(error, _) => format!("{to}: failed ({error})"),
            Outcome::Retrying(error, _) => format!("{to}: pending ({error})"),
            Outcome::Delivered(_) => format!("{to}: delivered"),
        });
        let error = match &all[..] {
            [(_, to)] => format!("{to}: {error}"),
            _ => format!("delivered to {delivered} of {}; {}", all.len(), listed.collect::<Vec<_>>().join("; ")),
        };
        let permanent = !all.iter().any(|(outcome, _)| matches!(outcome, Outcome::Retrying(..)));
        Err(Failure { error, status, permanent, unsure: delivered > 0, ..Failure::default() })
    }
}
