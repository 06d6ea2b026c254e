//! Which keys ALTER SYSTEM may set, and which take effect without a restart. A key that is not listed does neither.
//!
//! Paths, listeners, keys and whatever widens access to the node or from it are never stored: SQL must not reach the machine.

use std::ops::RangeInclusive;
use std::time::Duration;

use axum::http::HeaderValue;

use super::Config;
use crate::logging;

const SECOND: Duration = Duration::from_secs(1);
const TEN_YEARS: Duration = Duration::from_hours(3650 * 24);
const MIB: u64 = 1 << 20;

/// What is allowed for one key.
pub(super) struct Rule {
    pub key: &'static str,
    /// Whether ALTER SYSTEM may set it.
    pub is_stored: bool,
    /// Whether it takes effect without a restart; see `running`.
    pub is_live: bool,
    /// Copies its field from the second configuration.
    pub copy: fn(&mut Config, &Config),
    pub bound: Option<Bound>,
}

/// A stored value reaches all nodes at once, so it must also stay clear of values that would make them useless.
pub(super) struct Bound {
    pub holds: fn(&Config) -> bool,
    pub hint: &'static str,
}

impl Rule {
    const fn stored(self) -> Rule {
        Rule { is_stored: true, ..self }
    }

    const fn live(self) -> Rule {
        Rule { is_live: true, ..self }
    }

    const fn bound(self, holds: fn(&Config) -> bool, hint: &'static str) -> Rule {
        Rule { bound: Some(Bound { holds, hint }), ..self }
    }
}

macro_rules! key {
    ($field:ident) => {
        Rule {
            key: stringify!($field),
            is_stored: false,
            is_live: false,
            copy: |to, from| to.$field.clone_from(&from.$field),
            bound: None,
        }
    };
}

const LIFETIMES: RangeInclusive<Duration> = SECOND..=TEN_YEARS;
const LIFETIME_HINT: &str = "It takes a time from 1s to 3650d.";
const INTERVAL_HINT: &str = "It takes a time of at least 100ms; 0 is off.";

fn is_interval(interval: Option<Duration>) -> bool {
    interval.is_none_or(|interval| interval >= SECOND / 10)
}

static RULES: &[Rule] = &[
    // Stored, and in force at once.
    key!(access_token_lifetime).stored().live().bound(|c| LIFETIMES.contains(&c.access_token_lifetime), LIFETIME_HINT),
    key!(authentication_timeout).stored().live().bound(
        |c| (SECOND..=Duration::from_mins(10)).contains(&c.authentication_timeout),
        "It takes a time from 1s to 10min.",
    ),
    key!(concurrent_queries).stored().live(),
    key!(websocket_timeout).stored().live(),
    key!(hsts_max_age).stored().live(),
    key!(http_origins).stored().live(),
    key!(http_upload_max).stored().live(),
    key!(log_level).stored().live().bound(
        |c| logging::parse_filter(&c.log_level).is_ok(),
        "It takes error, warn, info, debug or trace, or levels by module.",
    ),
    key!(log_min_duration_statement).stored().live(),
    key!(maintenance_rate).stored().live().bound(
        |c| c.maintenance_rate == 0 || c.maintenance_rate >= MIB,
        "It takes a size of at least 1MiB; 0 is no limit.",
    ),
    key!(max_connections)
        .stored()
        .live()
        .bound(|c| (4..=262_143).contains(&c.max_connections), "It takes a number from 4 to 262143."),
    key!(metrics_interval).stored().live().bound(|c| is_interval(c.metrics_interval), INTERVAL_HINT),
    key!(public_url).stored().live(),
    key!(queue_timeout).stored().live(),
    key!(scrub_interval).stored().live().bound(
        |c| c.scrub_interval.is_zero() || LIFETIMES.contains(&c.scrub_interval),
        "It takes a time from 1s to 3650d; 0 turns the scrub off.",
    ),
    key!(session_lifetime).stored().live().bound(|c| LIFETIMES.contains(&c.session_lifetime), LIFETIME_HINT),
    key!(statement_timeout).stored().live(),
    key!(trace_sampling).stored().live(),
    key!(usage_interval).stored().live().bound(|c| is_interval(c.usage_interval), INTERVAL_HINT),
    // Stored, and in force after a restart.
    key!(cluster_replace_after).stored(),
    key!(cluster_replicate_all).stored(),
    key!(column_cache_size).stored(),
    key!(flush_bytes).stored(),
    key!(hot_bytes_max).stored().bound(|c| c.hot_bytes_max >= MIB, "It takes a size of at least 1MiB."),
    key!(memory_limit).stored().bound(|c| c.memory_limit < 2 << 40, "It takes auto, or a size from 64MiB, below 2TiB."),
    key!(otlp_authorization).stored().bound(
        |c| c.otlp_authorization.as_ref().is_none_or(|value| HeaderValue::from_str(value.reveal()).is_ok()),
        "It takes the value of an HTTP header.",
    ),
    key!(part_cache_size).stored(),
    key!(part_grace_period).stored().bound(|c| LIFETIMES.contains(&c.part_grace_period), LIFETIME_HINT),
    key!(result_cache_size).stored().bound(|c| c.result_cache_size <= 64 << 30, "It takes a size up to 64GiB."),
    key!(threads).stored().bound(|c| c.threads <= 1024, "It takes a number up to 1024; 0 is one for each core."),
    // The node's own, and in force after a reload.
    key!(ignore_stored_settings).live(),
    key!(require_tls).live(),
    key!(tls_cert_file).live(),
    key!(tls_key_file).live(),
    key!(tls_min_version).live(),
    key!(trusted_proxies).live(),
];

pub(super) fn find_rule(key: &str) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.key == key)
}
