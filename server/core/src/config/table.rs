//! The settings of a node, one row each. `server/config.toml` has their defaults and explanations.
//!
//! A row is `name: type = parser, hint`, followed by any of:
//!
//! - `stored`: ALTER SYSTEM may set it. That is never true of paths, listeners, keys and whatever widens access to the node or
//!   from it: SQL must not reach the machine.
//! - `live`: it takes effect without a restart, so its user must follow the running configuration.
//! - `bound(condition, hint)`: a narrower range for stored values.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::http::HeaderValue;
use ipnet::IpNet;
use sightline_storage::error::Result;
use sightline_storage::objects::{S3Options, S3Url};
use sightline_storage::secret::Secret;
use sightline_types::size::parse_size;

use super::rules::{Rule, declare_settings};
use super::value::{
    address, boolean, duration, log_format, log_level, non_empty, number, parse_collector, parse_interval,
    parse_lifetime, parse_list, parse_memory_limit, parse_optional, parse_origins, parse_path, parse_percentage,
    parse_public_url, parse_ranges, parse_secret, peer_address, size, tls_version,
};
use super::{Layers, LogFormat, Sources};
use crate::logging;
use crate::tls::TlsVersion;

const BOOLEAN: &str = "It takes true or false.";
const PATH: &str = "It takes a path.";
const RANGES: &str = "It takes ranges such as 10.0.0.0/8, with commas between them.";
const SIZE: &str = "It takes a size such as 64MiB.";
const TIME_OR_OFF: &str = "It takes a time such as 30s; 0 is off.";

const SECOND: Duration = Duration::from_secs(1);
const TEN_YEARS: Duration = Duration::from_hours(3650 * 24);
const MIB: u64 = 1 << 20;
const LIFETIMES: RangeInclusive<Duration> = SECOND..=TEN_YEARS;
const LIFETIME_HINT: &str = "It takes a time from 1s to 3650d.";
const INTERVAL_HINT: &str = "It takes a time of at least 100ms; 0 is off.";

fn is_interval(interval: Option<Duration>) -> bool {
    interval.is_none_or(|interval| interval >= SECOND / 10)
}

declare_settings! {
    data_dir: PathBuf = |s| non_empty(s).map(PathBuf::from), PATH;
    pg_listen: SocketAddr = address, "It takes an address and a port, such as 127.0.0.1:5433.";
    http_listen: SocketAddr = address, "It takes an address and a port, such as 127.0.0.1:5433.";
    /// None: Flight SQL is off.
    flight_listen: Option<SocketAddr> = |s| parse_optional(s, address),
        "It takes an address and a port, such as 127.0.0.1:32010, or nothing.";
    /// None: the node has no peers.
    peer_listen: Option<SocketAddr> = |s| parse_optional(s, address),
        "It takes an address and a port, such as 10.0.0.1:5434, or nothing.";
    /// `host:port`; none for `peer_listen`.
    peer_advertise: Option<String> = |s| parse_optional(s, peer_address),
        "It takes a host and a port that other nodes can reach, such as db1:5434, or nothing.";
    /// Peer addresses of the cluster that a new node joins.
    join: Vec<String> = |s| parse_list(s, peer_address),
        "It takes hosts and ports such as db1:5434, with commas between them.";
    /// Whether the node only runs stages of queries.
    compute: bool = boolean, BOOLEAN;
    /// Whether the nodes of `join` form a cluster by themselves.
    cluster_bootstrap: bool = boolean, BOOLEAN;
    cluster_tick: Duration = |s| duration(s).filter(|d| (10..=1000).contains(&d.as_millis())),
        "It takes a time from 10ms to 1s.";
    cluster_replace_after: Duration = |s| duration(s).filter(|d| d.as_secs() >= 1), "It takes a time of at least 1s.",
        stored;
    cluster_replicate_all: bool = boolean, BOOLEAN, stored;
    trust_remote: bool = boolean, BOOLEAN;
    /// Holds the password that the superuser gets if none has one.
    initial_password_file: Option<PathBuf> = parse_path, PATH;
    tls: bool = boolean, BOOLEAN;
    /// None: one is made in the data directory.
    tls_cert_file: Option<PathBuf> = parse_path, PATH, live;
    tls_key_file: Option<PathBuf> = parse_path, PATH, live;
    tls_min_version: TlsVersion = tls_version, "It takes 1.3 or 1.2.", live;
    require_tls: bool = boolean, BOOLEAN, live;
    /// Zero sends no Strict-Transport-Security.
    hsts_max_age: Duration = duration, "It takes a time such as 8760h; 0 is off.", stored, live;
    /// Sites other than the server's own whose pages may send requests.
    http_origins: Vec<url::Origin> = parse_origins,
        "It takes origins such as https://app.example.com, with commas between them.", stored, live;
    /// Where the recipients of messages reach the HTTP port.
    public_url: Option<url::Url> = parse_public_url,
        "It takes a URL of http or https without a query, such as https://data.example.com.", stored, live;
    /// Proxies whose X-Forwarded-For and X-Forwarded-Proto count.
    trusted_proxies: Vec<IpNet> = parse_ranges, RANGES, live;
    /// The countries of addresses, for network policies.
    geoip_file: Option<PathBuf> = parse_path, PATH;
    /// Ranges to which no network policy applies.
    network_policy_bypass: Vec<IpNet> = parse_ranges, RANGES;
    max_connections: usize = |s| number(s).filter(|n| *n > 0), "It takes a number from 1.", stored, live,
        bound(|c| (4..=262_143).contains(&c.max_connections), "It takes a number from 4 to 262143.");
    /// Bytes.
    memory_limit: u64 = parse_memory_limit, "It takes auto, or a size such as 4GiB, at least 64MiB.", stored,
        bound(|c| c.memory_limit < 2 << 40, "It takes auto, or a size from 64MiB, below 2TiB.");
    /// 0 is the number of cores.
    threads: usize = number, "It takes a number; 0 is one for each core.", stored,
        bound(|c| c.threads <= 1024, "It takes a number up to 1024; 0 is one for each core.");
    /// 0 derives it from the number of threads.
    concurrent_queries: usize = number, "It takes a number; 0 is eight for each thread.", stored, live;
    /// Zero is no limit.
    queue_timeout: Duration = duration, TIME_OR_OFF, stored, live;
    flush_bytes: u64 = size, SIZE, stored;
    hot_bytes_max: u64 = size, SIZE, stored, bound(|c| c.hot_bytes_max >= MIB, "It takes a size of at least 1MiB.");
    /// Bytes a second; 0 for no limit.
    maintenance_rate: u64 = parse_size, "It takes a size such as 128MiB; 0 is no limit.", stored, live,
        bound(|c| c.maintenance_rate == 0 || c.maintenance_rate >= MIB,
            "It takes a size of at least 1MiB; 0 is no limit.");
    /// Zero turns the scrub off.
    scrub_interval: Duration = duration, "It takes a time such as 7d; 0 turns the scrub off.", stored, live,
        bound(|c| c.scrub_interval.is_zero() || LIFETIMES.contains(&c.scrub_interval),
            "It takes a time from 1s to 3650d; 0 turns the scrub off.");
    /// None: the data directory.
    parts_url: Option<S3Url> = |s| parse_optional(s, S3Url::parse),
        "It takes a URL such as s3://bucket/prefix, or nothing.";
    /// Bytes.
    part_cache_size: u64 = parse_size, "It takes a size such as 4GiB; 0 is none.", stored;
    part_grace_period: Duration = duration, "It takes a time such as 15min.", stored,
        bound(|c| LIFETIMES.contains(&c.part_grace_period), LIFETIME_HINT);
    /// Bytes; none for a share of the memory.
    column_cache_size: Option<u64> = |s| if s == "auto" { Some(None) } else { parse_size(s).map(Some) },
        "It takes auto, or a size such as 1GiB; 0 is none.", stored;
    result_cache_size: u64 = parse_size, "It takes a size such as 16MiB; 0 is none.", stored,
        bound(|c| c.result_cache_size <= 64 << 30, "It takes a size up to 64GiB.");
    /// What statements may name files in.
    s3_files: Vec<S3Url> = |s| parse_list(s, S3Url::parse),
        "It takes URLs such as s3://bucket/prefix, with commas between them.";
    /// Bytes.
    http_upload_max: u64 = size, SIZE, stored, live;
    /// None: no files of the server.
    file_root: Option<PathBuf> = parse_path, PATH;
    /// Whether all nodes of a cluster see the same files in `file_root`.
    file_root_shared: bool = boolean, BOOLEAN;
    /// More fonts for charts.
    chart_font_dir: Option<PathBuf> = parse_path, PATH;
    /// None for the console that is embedded.
    console_dir: Option<PathBuf> = parse_path, PATH;
    /// Private ranges that channels and probes may reach.
    outbound_allow: Vec<IpNet> = parse_ranges, RANGES;
    /// None for one in the data directory.
    secret_key_file: Option<PathBuf> = parse_path, PATH;
    /// It may hold a credential for a key service.
    secret_key_command: Option<Secret> = parse_secret, "It takes a shell command.";
    encryption: bool = boolean, BOOLEAN;
    /// How often `sys.metrics` gets rows; none for never.
    metrics_interval: Option<Duration> = parse_interval, TIME_OR_OFF, stored, live,
        bound(|c| is_interval(c.metrics_interval), INTERVAL_HINT);
    /// How often usage and the windows of quotas are saved; none for never.
    usage_interval: Option<Duration> = parse_interval, TIME_OR_OFF, stored, live,
        bound(|c| is_interval(c.usage_interval), INTERVAL_HINT);
    /// Whether `/metrics` names tenants without a superuser's login.
    metrics_public_tenants: bool = boolean, BOOLEAN;
    /// None: the newer of the built-in and the system's zone rules.
    timezone_dir: Option<PathBuf> = parse_path, PATH;
    /// None: no limit.
    statement_timeout: Option<Duration> = parse_interval, TIME_OR_OFF, stored, live;
    /// None: slow statements are not logged.
    log_min_duration_statement: Option<Duration> = |s| if s == "-1" { Some(None) } else { duration(s).map(Some) },
        "It takes a time such as 500ms; 0 is all statements, -1 none.", stored, live;
    authentication_timeout: Duration = |s| duration(s).filter(|d| !d.is_zero()), "It takes a time such as 60s.", stored,
        live,
        bound(|c| (SECOND..=Duration::from_mins(10)).contains(&c.authentication_timeout),
            "It takes a time from 1s to 10min.");
    websocket_timeout: Duration = |s| duration(s).filter(|d| (1..=86_400).contains(&d.as_secs())),
        "It takes a time from 1s to 24h.", stored, live;
    access_token_lifetime: Duration = parse_lifetime, "It takes a time of at least 1s, such as 15min or 720h.", stored,
        live, bound(|c| LIFETIMES.contains(&c.access_token_lifetime), LIFETIME_HINT);
    /// How long after a login its tokens can be refreshed.
    session_lifetime: Duration = parse_lifetime, "It takes a time of at least 1s, such as 15min or 720h.", stored, live,
        bound(|c| LIFETIMES.contains(&c.session_lifetime), LIFETIME_HINT);
    /// None signs access tokens with a key of the cluster.
    jwt_key_file: Option<PathBuf> = parse_path, PATH;
    log_level: String = log_level,
        "It takes error, warn, info, debug or trace, or levels by module, as in info,sightline_storage=debug.", stored,
        live,
        bound(|c| logging::parse_filter(&c.log_level).is_ok(),
            "It takes error, warn, info, debug or trace, or levels by module.");
    log_format: LogFormat = log_format, "It takes human or json.";
    /// None: standard error.
    log_file: Option<PathBuf> = parse_path, PATH;
    /// Bytes at which the file is rotated.
    log_file_size: u64 = |s| size(s).filter(|n| *n >= 4096), "It takes a size such as 100MiB, at least 4KiB.";
    /// How many rotated files are retained.
    log_keep: usize = |s| number(s).filter(|n| *n <= 1000), "It takes a number of files from 0 to 1000.";
    /// Where spans are posted; none for no traces.
    otlp_endpoint: Option<url::Url> = |s| parse_optional(s, parse_collector),
        "It takes a URL without credentials or a query, such as http://collector:4318, or nothing.";
    otlp_authorization: Option<Secret> = parse_secret, "It takes the value of an HTTP header.", stored,
        bound(|c| c.otlp_authorization.as_ref().is_none_or(|value| HeaderValue::from_str(value.reveal()).is_ok()),
            "It takes the value of an HTTP header.");
    /// Parts per million.
    trace_sampling: u32 = parse_percentage, "It takes a percentage from 0% to 100%, such as 0.5%.", stored, live;
    unsafe_no_sync: bool = boolean, BOOLEAN;
    /// Whether the values of ALTER SYSTEM are not used on this node.
    ignore_stored_settings: bool = boolean, BOOLEAN, live;
}

/// These keys share the field `s3`.
fn read_s3_options(layers: &Layers) -> Result<S3Options> {
    Ok(S3Options {
        endpoint: layers.get("s3_endpoint", |s| Some(non_empty(s).map(str::to_owned)), "It takes a URL.")?,
        region: layers.get("s3_region", |s| non_empty(s).map(str::to_owned), "It takes a name such as us-east-1.")?,
        access_key: layers.get("s3_access_key", parse_secret, "It takes a key's id.")?,
        secret_key: layers.get("s3_secret_key", parse_secret, "It takes a key.")?,
        path_style: layers.get("s3_path_style", boolean, BOOLEAN)?,
        allow_http: layers.get("s3_allow_http", boolean, BOOLEAN)?,
        timeout: layers.get("s3_timeout", |s| duration(s).filter(|d| !d.is_zero()), "It takes a time such as 30s.")?,
    })
}
