//! Parses the text of a setting. Each parser returns none for a text that it does not accept.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

use ipnet::IpNet;
use sightline_types::secret::Secret;
use sightline_types::size::parse_size;

use super::LogFormat;
use crate::tls::TlsVersion;

/// Memory that `memory_limit = "auto"` takes of the machine's, in percent: the rest is for what nobody counts, such as
/// results on their way out, and for the page cache.
const AUTO_MEMORY_PERCENT: u64 = 60;

/// With less a node could not even start to work.
const MEMORY_MIN: u64 = 64 << 20;

/// Memory assumed where the machine does not tell (8 GiB).
const UNKNOWN_MEMORY: u64 = 8 << 30;

pub(super) fn non_empty(s: &str) -> Option<&str> {
    Some(s).filter(|s| !s.is_empty())
}

/// An empty text leaves the setting unset.
pub(super) fn parse_optional<T>(s: &str, parse: fn(&str) -> Option<T>) -> Option<Option<T>> {
    if s.is_empty() { Some(None) } else { parse(s).map(Some) }
}

/// Items with commas between them.
pub(super) fn parse_list<T>(s: &str, parse: impl Fn(&str) -> Option<T>) -> Option<Vec<T>> {
    s.split(',').map(str::trim).filter(|item| !item.is_empty()).map(parse).collect()
}

pub(super) fn parse_path(s: &str) -> Option<Option<PathBuf>> {
    Some(non_empty(s).map(PathBuf::from))
}

pub(super) fn parse_secret(s: &str) -> Option<Option<Secret>> {
    Some(non_empty(s).map(Secret::new))
}

/// A time, where zero is off.
pub(super) fn parse_interval(s: &str) -> Option<Option<Duration>> {
    duration(s).map(|time| (!time.is_zero()).then_some(time))
}

pub(super) fn parse_memory_limit(s: &str) -> Option<u64> {
    if s == "auto" { Some(auto_memory()) } else { size(s).filter(|bytes| *bytes >= MEMORY_MIN) }
}

/// `host:port`; a name is looked up.
pub(super) fn address(s: &str) -> Option<SocketAddr> {
    s.to_socket_addrs().ok()?.next()
}

/// `host:port` to dial. A name is looked up at each connection, because its node may not exist yet.
pub(super) fn peer_address(s: &str) -> Option<String> {
    let is_name = |host: &str| !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
    let (host, port) = s.rsplit_once(':')?;
    let usable = s.parse::<SocketAddr>().map_or_else(|_| is_name(host), |address| !address.ip().is_unspecified());
    (usable && port.parse::<u16>().ok()? != 0).then(|| s.to_owned())
}

/// Addresses and ranges with commas between them.
pub(super) fn parse_ranges(s: &str) -> Option<Vec<IpNet>> {
    let range = |text: &str| text.parse().ok().or_else(|| text.parse::<std::net::IpAddr>().ok().map(IpNet::from));
    parse_list(s, range)
}

pub(super) fn parse_origins(s: &str) -> Option<Vec<url::Origin>> {
    let is_origin = |url: &url::Url| matches!(url.scheme(), "http" | "https") && url.path() == "/";
    let origin = |text: &str| Some(url::Url::parse(text).ok().filter(is_origin)?.origin());
    parse_list(s, origin)
}

pub(super) fn boolean(s: &str) -> Option<bool> {
    match s.to_lowercase().as_str() {
        "true" | "on" | "yes" | "1" => Some(true),
        "false" | "off" | "no" | "0" => Some(false),
        _ => None,
    }
}

pub(super) fn number(s: &str) -> Option<usize> {
    s.parse().ok()
}

/// Splits `5min` into 5 and `min`.
fn with_unit(s: &str) -> Option<(u64, &str)> {
    let digits = s.find(|c: char| !c.is_ascii_digit()).unwrap_or(s.len());
    Some((s[..digits].parse().ok()?, s[digits..].trim()))
}

/// A size above zero.
pub(super) fn size(s: &str) -> Option<u64> {
    parse_size(s).filter(|bytes| *bytes > 0)
}

/// A time; a bare number is milliseconds, as in PostgreSQL.
pub(super) fn duration(s: &str) -> Option<Duration> {
    let (n, unit) = with_unit(s)?;
    let unit_ms = match unit {
        "" | "ms" => 1,
        "s" => 1_000,
        "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    n.checked_mul(unit_ms).map(Duration::from_millis)
}

/// Tokens count in seconds.
pub(super) fn parse_lifetime(s: &str) -> Option<Duration> {
    duration(s).filter(|lifetime| lifetime.as_secs() > 0)
}

/// `info`, or `info,module=debug`. A lone word that is no level would be taken for a module, and turn all else off.
pub(super) fn log_level(s: &str) -> Option<String> {
    let is_level = |s: &str| {
        let level = s.rsplit('=').next().unwrap_or(s);
        ["error", "warn", "info", "debug", "trace", "off"].contains(&level.to_ascii_lowercase().as_str())
    };
    (!s.is_empty() && s.split(',').all(|directive| is_level(directive.trim()))).then(|| s.to_owned())
}

/// A URL without a path gets OTLP's path for traces.
pub(super) fn parse_collector(s: &str) -> Option<url::Url> {
    let url = url::Url::parse(s).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    if !url.username().is_empty() || url.password().is_some() || url.query().is_some() {
        return None;
    }
    if url.path() == "/" { url.join("v1/traces").ok() } else { Some(url) }
}

/// `2.5%` as parts per million.
pub(super) fn parse_percentage(s: &str) -> Option<u32> {
    let percent = s.strip_suffix('%')?.trim().parse::<f64>().ok().filter(|percent| (0.0..=100.0).contains(percent))?;
    Some((percent / 100.0 * f64::from(sightline_sql::trace::SAMPLE_ALL)).round() as u32)
}

pub(super) fn tls_version(s: &str) -> Option<TlsVersion> {
    match s {
        "1.2" => Some(TlsVersion::V12),
        "1.3" => Some(TlsVersion::V13),
        _ => None,
    }
}

pub(super) fn log_format(s: &str) -> Option<LogFormat> {
    match s {
        "human" => Some(LogFormat::Human),
        "json" => Some(LogFormat::Json),
        _ => None,
    }
}

/// The share of this machine's memory that `auto` means, in bytes.
fn auto_memory() -> u64 {
    let read = |path: &str| std::fs::read_to_string(path).ok();
    let machine = read("/proc/meminfo").and_then(|text| memory_total(&text));
    // Ours and those around it; "max" is no limit. A container sees its own as the root.
    let own = read("/proc/self/cgroup").and_then(|text| cgroup(&text).map(str::to_owned)).unwrap_or_default();
    let groups = Path::new(&own).ancestors().map(|p| p.to_string_lossy().trim_matches('/').to_owned());
    let groups = groups.chain([String::new()]);
    let limit = |group: String| read(&format!("/sys/fs/cgroup/{group}/memory.max")).and_then(|t| t.trim().parse().ok());
    let bytes = groups.filter_map(limit).chain(machine).min().unwrap_or(UNKNOWN_MEMORY);
    (bytes / 100 * AUTO_MEMORY_PERCENT).max(MEMORY_MIN)
}

/// The process's group in the unified hierarchy, from `/proc/self/cgroup`.
fn cgroup(text: &str) -> Option<&str> {
    text.lines().find_map(|line| line.strip_prefix("0::"))
}

/// `MemTotal` of `/proc/meminfo`, in bytes.
pub(super) fn memory_total(meminfo: &str) -> Option<u64> {
    let line = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kib.checked_mul(1024)
}

/// A URL that paths can be appended to, or none for an empty text.
pub(super) fn parse_public_url(s: &str) -> Option<Option<url::Url>> {
    if s.is_empty() {
        return Some(None);
    }
    let url = url::Url::parse(s).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let has_login = !url.username().is_empty() || url.password().is_some();
    (!has_login && url.query().is_none() && url.fragment().is_none()).then_some(Some(url))
}
