//! A quota as it is stored, and the names and units of what it limits.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use sightline_context::duration::parse_interval;
use sightline_context::meter::Metric;
use sightline_context::stored::Stored;
use sightline_syntax::parser::object::literal;
use sightline_types::codec::datetime::{US_PER_DAY, US_PER_SECOND};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::size::{SIZE_UNITS, parse_size};

use crate::calendar::{find_month, find_month_start};

/// All metrics with their names, in the order of [`Totals`].
pub(crate) const METRICS: [(Metric, &str); 7] = [
    (Metric::Requests, "requests"),
    (Metric::Queries, "queries"),
    (Metric::ExecutionTime, "execution_time"),
    (Metric::ReadBytes, "read_bytes"),
    (Metric::WrittenBytes, "written_bytes"),
    (Metric::ResultBytes, "result_bytes"),
    (Metric::Notifications, "notifications"),
];

/// An amount of each metric.
pub(crate) type Totals = [u64; METRICS.len()];

/// Up to this length a window is a token bucket.
const BUCKET_SECONDS_MAX: u32 = 60;
const MONTHS_MAX: u32 = 120;
/// Counters are floats, which are exact up to here.
const AMOUNT_MAX: f64 = (1_u64 << 53) as f64;

/// In the meta catalog it applies to tenants, in a tenant's catalog to roles.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Quota {
    /// Identifies its counters, whatever it is called.
    pub(crate) id: u64,
    pub(crate) keyed_by: Key,
    /// The name for [`Key::Claim`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) claim: Option<String>,
    pub(crate) windows: Vec<Window>,
    pub(crate) limits: BTreeMap<Resource, u64>,
    /// It applies to every tenant, or to every role.
    pub(crate) is_for_all: bool,
    pub(crate) tenants: BTreeSet<u32>,
    pub(crate) roles: BTreeSet<u32>,
}

impl Stored for Quota {
    const KIND: &'static str = "quota";
    const IS_RESTORED: bool = true;
}

/// Who shares a budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Key {
    Tenant,
    /// The members of a role that the quota names; if it names none, as `User`.
    Role,
    /// The sessions of one login role.
    User,
    /// Those of one API key, or without a key those with equal claims; with neither, as `User`.
    Credential,
    /// Those with one value of a claim; without the claim, as `User`.
    Claim,
}

impl Quota {
    /// What follows KEYED BY.
    pub(crate) fn format_key(&self) -> String {
        let word = match self.keyed_by {
            Key::Tenant => "tenant",
            Key::Role => "role",
            Key::User => "user",
            Key::Credential => "key",
            Key::Claim => "claim",
        };
        self.claim.as_ref().map_or_else(|| word.to_owned(), |claim| format!("{word} {}", literal(claim)))
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Window {
    pub(crate) period: Period,
    pub(crate) metric: Metric,
    pub(crate) max: u64,
}

/// What is limited at every moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Resource {
    Storage,
    ConcurrentQueries,
    RequestBytes,
}

impl Resource {
    pub(crate) fn parse(name: &str) -> Result<Resource> {
        let all = [Resource::Storage, Resource::ConcurrentQueries, Resource::RequestBytes];
        all.into_iter().find(|resource| resource.name() == name).ok_or_else(|| {
            invalid(format!("unrecognized limit \"{name}\""))
                .hint("LIMIT takes storage, concurrent_queries and request_bytes.")
        })
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Resource::Storage => "storage",
            Resource::ConcurrentQueries => "concurrent_queries",
            Resource::RequestBytes => "request_bytes",
        }
    }

    pub(crate) fn unit(self) -> Unit {
        if self == Resource::ConcurrentQueries { Unit::Count } else { Unit::Bytes }
    }
}

pub(crate) fn name_metric(metric: Metric) -> &'static str {
    METRICS[metric as usize].1
}

pub(crate) fn parse_metric(name: &str) -> Result<Metric> {
    METRICS.iter().find(|(_, known)| *known == name).map(|(metric, _)| *metric).ok_or_else(|| {
        let names = METRICS.map(|(_, name)| name).join(", ");
        invalid(format!("unrecognized metric \"{name}\"")).hint(format!("MAX takes {names}."))
    })
}

pub(crate) fn add_totals(sum: &mut Totals, more: &Totals) {
    sum.iter_mut().zip(more).for_each(|(sum, more)| *sum = sum.saturating_add(*more));
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Count,
    Bytes,
    Microseconds,
}

impl Unit {
    pub(crate) fn of(metric: Metric) -> Unit {
        match metric {
            Metric::Requests | Metric::Queries | Metric::Notifications => Unit::Count,
            Metric::ReadBytes | Metric::WrittenBytes | Metric::ResultBytes => Unit::Bytes,
            Metric::ExecutionTime => Unit::Microseconds,
        }
    }

    /// Parses the value of the metric or limit `name`.
    pub(crate) fn parse(self, name: &str, text: &str) -> Result<u64> {
        let (amount, example) = match self {
            Unit::Count => (text.trim().parse::<u64>().ok().map(|count| count as f64), "a whole number"),
            Unit::Bytes => (parse_size(text).map(|bytes| bytes as f64), "a size such as '10 MB'"),
            Unit::Microseconds => {
                let us = sightline_context::duration::parse_duration_us(text).ok();
                (us.map(|us| us as f64), "a duration such as '10 minutes'")
            }
        };
        let amount = amount.filter(|amount| (0.0..=AMOUNT_MAX).contains(amount));
        amount.map(|amount| amount as u64).ok_or_else(|| {
            invalid(format!("invalid value for {name}: \"{text}\""))
                .hint(format!("It takes {example}, from 0 to 2^53."))
        })
    }

    /// For messages: sizes are rounded.
    pub(crate) fn format(self, amount: u64) -> String {
        match self {
            Unit::Count => amount.to_string(),
            Unit::Microseconds => format!("{} s", self.to_view(amount as f64)),
            Unit::Bytes => {
                let power = (amount.max(1).ilog2() / 10).min(SIZE_UNITS.len() as u32 - 1);
                let hundredths = (amount as f64 * 100.0 / 1024_f64.powf(power.into())).round();
                format!("{} {}", hundredths / 100.0, SIZE_UNITS[power as usize])
            }
        }
    }

    /// As system views show it: time is in seconds.
    pub(crate) fn to_view(self, amount: f64) -> f64 {
        if self == Unit::Microseconds { amount.ceil() / 1e6 } else { amount.ceil() }
    }
}

/// The length of a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Period {
    Seconds(u32),
    Months(u32),
}

impl Period {
    pub(crate) fn parse(text: &str) -> Result<Period> {
        let interval = parse_interval(text)?;
        let us = i64::from(interval.days).saturating_mul(US_PER_DAY).saturating_add(interval.nanoseconds / 1000);
        match (u32::try_from(interval.months), u32::try_from(us / US_PER_SECOND)) {
            (Ok(months @ 1..=MONTHS_MAX), _) if us == 0 => Ok(Period::Months(months)),
            (Ok(0), Ok(seconds @ 1..)) if us % US_PER_SECOND == 0 => Ok(Period::Seconds(seconds)),
            _ => Err(invalid(format!("invalid interval of a quota: \"{text}\""))
                .hint(format!("Use a whole number of seconds, or 1 to {MONTHS_MAX} months."))),
        }
    }

    /// The length in microseconds, if it is that of a token bucket.
    pub(crate) fn to_bucket_us(self) -> Option<f64> {
        match self {
            Period::Seconds(seconds @ ..=BUCKET_SECONDS_MAX) => Some(f64::from(seconds.max(1)) * 1e6),
            _ => None,
        }
    }

    /// The start and end of the window that contains a time. Windows are aligned in UTC, and weeks begin on Monday.
    pub(crate) fn find_bounds(self, at_us: i64) -> (i64, i64) {
        match self {
            Period::Seconds(seconds) => {
                let length = i64::from(seconds.max(1)) * US_PER_SECOND;
                let origin = if length % (7 * US_PER_DAY) == 0 { 4 * US_PER_DAY } else { 0 };
                let start = at_us - (at_us - origin).rem_euclid(length);
                (start, start + length)
            }
            Period::Months(months) => {
                let (month, length) = (find_month(at_us), months.clamp(1, MONTHS_MAX).cast_signed());
                let first = month - month.rem_euclid(length);
                (find_month_start(first), find_month_start(first + length))
            }
        }
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (count, unit) = match *self {
            Period::Months(months) => (months, "month"),
            Period::Seconds(seconds) => {
                let units = [(86_400, "day"), (3600, "hour"), (60, "minute")];
                let unit = units.into_iter().find(|(length, _)| seconds % length == 0);
                unit.map_or((seconds, "second"), |(length, unit)| (seconds / length, unit))
            }
        };
        write!(f, "{count} {unit}{}", if count == 1 { "" } else { "s" })
    }
}

pub(crate) fn invalid(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
