//! The error for an exceeded quota, in a form that other nodes and HTTP can use.

use serde::{Deserialize, Serialize};
use sightline_types::codec::datetime::US_PER_SECOND;
use sightline_types::error::{Error, Object, SqlState};

use crate::calendar::format_time;
use crate::definition::{Resource, parse_metric};

const RETRY_HINT: &str = "Try again in ";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Refusal {
    pub(crate) quota: String,
    /// The name of a metric or resource.
    pub(crate) subject: String,
    /// The limit, as the message shows it.
    pub(crate) allowed: String,
    pub(crate) detail: String,
    pub(crate) resets_us: Option<i64>,
}

impl Refusal {
    pub(crate) fn of_resource(quota: &str, resource: Resource, max: u64, detail: String) -> Refusal {
        let (subject, allowed) = (resource.name().to_owned(), resource.unit().format(max));
        Refusal { quota: quota.to_owned(), subject, allowed, detail, resets_us: None }
    }

    pub(crate) fn to_error(&self, now_us: i64) -> Error {
        let Refusal { quota, subject, allowed, detail, resets_us } = self;
        let reset = resets_us.map(|at_us| format!(", and resets at {}", format_time(at_us))).unwrap_or_default();
        let message = format!("quota \"{quota}\" exceeded: {subject} is limited to {allowed}{reset}");
        let error = Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message)
            .detail(detail)
            .object(Object { constraint: Some(subject.clone()), ..Object::default() })
            .refusal();
        let Some(at_us) = resets_us else { return error };
        let seconds = at_us.saturating_sub(now_us).max(1).cast_unsigned().div_ceil(US_PER_SECOND as u64);
        error.hint(format!("{RETRY_HINT}{seconds} s."))
    }
}

/// What kind of quota an error reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exceeded {
    /// The same request can succeed after so many seconds.
    Rate {
        retry_seconds: u64,
    },
    Storage,
    RequestSize,
}

/// Classifies an error; none unless a quota caused it.
pub fn classify_error(error: &Error) -> Option<Exceeded> {
    let object = error.get_object().filter(|_| error.code() == SqlState::CONFIGURATION_LIMIT_EXCEEDED)?;
    let subject = object.constraint.as_deref()?;
    match Resource::parse(subject) {
        Ok(Resource::Storage) => Some(Exceeded::Storage),
        Ok(Resource::RequestBytes) => Some(Exceeded::RequestSize),
        Ok(Resource::ConcurrentQueries) => Some(Exceeded::Rate { retry_seconds: 1 }),
        Err(_) => {
            parse_metric(subject).ok()?;
            let (seconds, _) = error.get_hint()?.strip_prefix(RETRY_HINT)?.split_once(' ')?;
            Some(Exceeded::Rate { retry_seconds: seconds.parse().ok()? })
        }
    }
}
