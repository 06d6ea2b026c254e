//! Settings of a node. The annotated `server/config.toml`, built into the binary, IS the default; a file, stored values,
//! the environment and then flags are laid over it. A key is known because that file has it, and every
//! layer brings text, so a value is checked in one place whatever it came from.

mod rules;
pub(crate) mod running;
mod stored;
mod value;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use ipnet::IpNet;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::objects::{S3Options, S3Url};
use sightline_storage::secret::Secret;

use self::value::{
    MEMORY_MIN, address, auto_memory, boolean, duration, log_format, log_level, non_empty, number, parse_collector,
    parse_lifetime, parse_origins, parse_percentage, parse_public_url, parse_ranges, peer_address, size, tls_version,
};
use crate::tls::TlsVersion;

/// The default settings with their explanation, as `sightline config` prints them.
pub const DEFAULT: &str = include_str!("../config.toml");

/// What an environment variable of ours begins with.
pub const PREFIX: &str = "SIGHTLINE_";

/// Variables of `./dev` and of the tests, by how they go on.
const NOT_SETTINGS: [&str; 6] = ["BENCH_", "BIN", "CACHE", "DEV_", "IT_", "TEST_"];

/// A node's settings, checked. `server/config.toml` explains each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    pub data_dir: PathBuf,
    pub pg_listen: SocketAddr,
    pub http_listen: SocketAddr,
    /// None: Flight SQL is off.
    pub flight_listen: Option<SocketAddr>,
    /// None: the node has no peers.
    pub peer_listen: Option<SocketAddr>,
    /// `host:port`; none for `peer_listen`.
    pub peer_advertise: Option<String>,
    /// Peer addresses of the cluster that a new node joins.
    pub join: Vec<String>,
    /// Whether the nodes of `join` form a cluster by themselves.
    pub cluster_bootstrap: bool,
    pub cluster_tick: Duration,
    pub cluster_replace_after: Duration,
    pub cluster_replicate_all: bool,
    pub trust_remote: bool,
    /// Holds the password that the superuser gets if none has one.
    pub initial_password_file: Option<PathBuf>,
    pub tls: bool,
    /// None: one is made in the data directory.
    pub tls_cert_file: Option<PathBuf>,
    pub tls_key_file: Option<PathBuf>,
    pub tls_min_version: TlsVersion,
    pub require_tls: bool,
    /// Zero sends no Strict-Transport-Security.
    pub hsts_max_age: Duration,
    /// Sites other than the server's own whose pages may send requests.
    pub http_origins: Vec<url::Origin>,
    /// Where the recipients of messages reach the HTTP port.
    pub public_url: Option<url::Url>,
    /// Proxies whose X-Forwarded-For and X-Forwarded-Proto count.
    pub trusted_proxies: Vec<IpNet>,
    /// The countries of addresses, for network policies.
    pub geoip_file: Option<PathBuf>,
    /// Ranges to which no network policy applies.
    pub network_policy_bypass: Vec<IpNet>,
    pub max_connections: usize,
    /// Bytes.
    pub memory_limit: u64,
    /// 0 is the number of cores.
    pub threads: usize,
    /// 0 derives it from the number of threads.
    pub concurrent_queries: usize,
    /// Zero is no limit.
    pub queue_timeout: Duration,
    pub flush_bytes: u64,
    pub hot_bytes_max: u64,
    /// Bytes a second; 0 for no limit.
    pub maintenance_rate: u64,
    /// Zero turns the scrub off.
    pub scrub_interval: Duration,
    /// None: the data directory.
    pub parts_url: Option<S3Url>,
    /// Bytes.
    pub part_cache_size: u64,
    pub part_grace_period: Duration,
    /// Bytes; none for a share of the memory.
    pub column_cache_size: Option<u64>,
    pub result_cache_size: u64,
    pub s3: S3Options,
    /// What statements may name files in.
    pub s3_files: Vec<S3Url>,
    /// Bytes.
    pub http_upload_max: u64,
    /// None: no files of the server.
    pub file_root: Option<PathBuf>,
    /// Whether all nodes of a cluster see the same files in `file_root`.
    pub file_root_shared: bool,
    /// More fonts for charts.
    pub chart_font_dir: Option<PathBuf>,
    /// None for the console that is embedded.
    pub console_dir: Option<PathBuf>,
    /// Private ranges that channels and probes may reach.
    pub outbound_allow: Vec<IpNet>,
    /// None for one in the data directory.
    pub secret_key_file: Option<PathBuf>,
    /// How often `sys.metrics` gets rows; none for never.
    pub metrics_interval: Option<Duration>,
    /// How often usage and the windows of quotas are saved; none for never.
    pub usage_interval: Option<Duration>,
    /// Whether `/metrics` names tenants without a superuser's login.
    pub metrics_public_tenants: bool,
    /// None: the newer of the built-in and the system's zone rules.
    pub timezone_dir: Option<PathBuf>,
    /// None: no limit.
    pub statement_timeout: Option<Duration>,
    /// None: no statement is told to the log for its time.
    pub log_min_duration_statement: Option<Duration>,
    pub authentication_timeout: Duration,
    pub websocket_timeout: Duration,
    pub access_token_lifetime: Duration,
    /// How long after a login its tokens can be refreshed.
    pub session_lifetime: Duration,
    /// None signs access tokens with a key of the cluster.
    pub jwt_key_file: Option<PathBuf>,
    pub log_level: String,
    pub log_format: LogFormat,
    /// None: standard error.
    pub log_file: Option<PathBuf>,
    /// Bytes at which the file is rotated.
    pub log_file_size: u64,
    /// How many rotated files are retained.
    pub log_keep: usize,
    /// Where spans are posted; none for no traces.
    pub otlp_endpoint: Option<url::Url>,
    pub otlp_authorization: Option<Secret>,
    /// Parts per million.
    pub trace_sampling: u32,
    pub unsafe_no_sync: bool,
    /// Whether the values of ALTER SYSTEM are not used on this node.
    pub ignore_stored_settings: bool,
    pub sources: Sources,
}

/// The text that a [`Config`] was built from, for `pg_settings` and for reloads. It does not follow a field that is assigned.
#[derive(Clone, Default)]
pub struct Sources {
    file: Option<PathBuf>,
    layers: Arc<Layers>,
}

/// Omits the values, which include secrets.
impl std::fmt::Debug for Sources {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sources").field("file", &self.file).finish_non_exhaustive()
    }
}

/// Two configurations are equal if their values are, wherever those came from.
impl PartialEq for Sources {
    fn eq(&self, _other: &Sources) -> bool {
        true
    }
}

impl Eq for Sources {}

/// How log lines look.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    Human,
    Json,
}

impl Config {
    /// The defaults alone, e.g. for a test, which then sets fields.
    pub fn defaults() -> Config {
        Layers::defaults().build().expect("the embedded config.toml is valid: a test reads it")
    }

    /// The options for files in buckets. If the endpoint names one of the configured buckets, that name is removed.
    pub(crate) fn s3_for_files(&self) -> S3Options {
        let mut buckets = self.parts_url.iter().chain(&self.s3_files);
        buckets.find_map(|url| self.s3.remove_bucket(&url.bucket)).unwrap_or_else(|| self.s3.clone())
    }

    /// The settings of a node: `flags` over `environment` over `file` over the defaults.
    ///
    /// # Errors
    /// F0000 naming key, value and where it was said; 58P01 if the file cannot be read.
    pub fn load(
        file: Option<&Path>,
        environment: impl IntoIterator<Item = (String, String)>,
        flags: &[(&str, String)],
    ) -> Result<Config> {
        let mut layers = Layers::defaults();
        if let Some(path) = file {
            layers.add_file(path)?;
        }
        layers.add_environment(environment);
        for (key, value) in flags {
            layers.set(key, value.clone(), Origin::Flag);
        }
        layers.build_from(file)
    }

    /// Loads the file again, under the same environment and flags.
    fn reload(&self) -> Result<Config> {
        let (mut layers, file) = (Layers::defaults(), self.sources.file.as_deref());
        if let Some(path) = file {
            layers.add_file(path)?;
        }
        let fixed = self.sources.layers.0.iter().filter(|(_, (_, origin))| origin.overrides_stored());
        layers.0.extend(fixed.map(|(key, entry)| (key.clone(), entry.clone())));
        layers.build_from(file)
    }
}

/// Variables of ours that are no settings: what a start should warn of. Kubernetes makes `SIGHTLINE_PORT` and the like
/// for a service named so, hence a warning and no error.
pub fn unknown_variables(names: impl IntoIterator<Item = String>) -> Vec<String> {
    let known = Layers::defaults().0;
    let ours = names.into_iter().filter(|name| {
        let unknown = |key: &str| !known.contains_key(&key.to_lowercase());
        name.strip_prefix(PREFIX).is_some_and(|key| unknown(key) && !NOT_SETTINGS.iter().any(|n| key.starts_with(n)))
    });
    ours.collect()
}

/// Where a value was said, for the error.
#[derive(Clone, Debug)]
enum Origin {
    Default,
    File(PathBuf),
    /// ALTER SYSTEM.
    Stored,
    Environment,
    Flag,
}

/// The value of every key, as text, and who said it.
#[derive(Clone, Default)]
struct Layers(BTreeMap<String, (String, Origin)>);

impl Layers {
    fn defaults() -> Layers {
        static DEFAULTS: LazyLock<Layers> = LazyLock::new(Layers::parse_defaults);
        DEFAULTS.clone()
    }

    fn parse_defaults() -> Layers {
        let table: toml::Table = DEFAULT.parse().expect("the embedded config.toml is TOML: a test reads it");
        let text = |value| value_text(&value).expect("the embedded config.toml holds plain values: a test reads it");
        Layers(table.into_iter().map(|(key, value)| (key, (text(value), Origin::Default))).collect())
    }

    fn set(&mut self, key: &str, value: String, origin: Origin) {
        self.0.insert(key.to_owned(), (value, origin));
    }

    fn add_file(&mut self, path: &Path) -> Result<()> {
        let text = std::fs::read_to_string(path).map_err(|e| {
            Error::new(SqlState::new("58P01"), format!("cannot read settings from \"{}\": {e}", path.display()))
        })?;
        // The error's own text shows the line, which may hold a secret.
        let table: toml::Table = text.parse().map_err(|e: toml::de::Error| {
            let line = e.span().map_or(0, |span| text[..span.start.min(text.len())].matches('\n').count() + 1);
            invalid(format!("\"{}\" is not valid TOML: line {line}: {}", path.display(), e.message()))
        })?;
        for (key, value) in table {
            if !self.0.contains_key(&key) {
                let valid = self.0.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
                return Err(invalid(format!("unknown key \"{key}\" in \"{}\"", path.display()))
                    .hint(format!("Valid keys are {valid}.")));
            }
            let text = value_text(&value)
                .ok_or_else(|| invalid(format!("\"{key}\" in \"{}\" must be a plain value", path.display())))?;
            self.set(&key, text, Origin::File(path.to_owned()));
        }
        Ok(())
    }

    fn add_environment(&mut self, environment: impl IntoIterator<Item = (String, String)>) {
        for (name, value) in environment {
            let key = name.strip_prefix(PREFIX).map(str::to_lowercase);
            if let Some(key) = key.filter(|key| self.0.contains_key(key)) {
                self.set(&key, value, Origin::Environment);
            }
        }
    }

    fn build_from(&self, file: Option<&Path>) -> Result<Config> {
        let mut config = self.build()?;
        config.sources.file = file.map(Path::to_owned);
        Ok(config)
    }

    fn build(&self) -> Result<Config> {
        Ok(Config {
            data_dir: self.get("data_dir", |s| non_empty(s).map(PathBuf::from))?,
            pg_listen: self.get("pg_listen", address)?,
            http_listen: self.get("http_listen", address)?,
            flight_listen: self
                .get("flight_listen", |s| if s.is_empty() { Some(None) } else { address(s).map(Some) })?,
            peer_listen: self.get("peer_listen", |s| if s.is_empty() { Some(None) } else { address(s).map(Some) })?,
            peer_advertise: self
                .get("peer_advertise", |s| if s.is_empty() { Some(None) } else { peer_address(s).map(Some) })?,
            join: self
                .get("join", |s| s.split(',').map(str::trim).filter(|s| !s.is_empty()).map(peer_address).collect())?,
            cluster_bootstrap: self.get("cluster_bootstrap", boolean)?,
            cluster_tick: self.get("cluster_tick", |s| duration(s).filter(|d| (10..=1000).contains(&d.as_millis())))?,
            cluster_replace_after: self.get("cluster_replace_after", |s| duration(s).filter(|d| d.as_secs() >= 1))?,
            cluster_replicate_all: self.get("cluster_replicate_all", boolean)?,
            trust_remote: self.get("trust_remote", boolean)?,
            initial_password_file: self.get("initial_password_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            tls: self.get("tls", boolean)?,
            tls_cert_file: self.get("tls_cert_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            tls_key_file: self.get("tls_key_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            tls_min_version: self.get("tls_min_version", tls_version)?,
            require_tls: self.get("require_tls", boolean)?,
            hsts_max_age: self.get("hsts_max_age", duration)?,
            http_origins: self.get("http_origins", parse_origins)?,
            public_url: self.get("public_url", parse_public_url)?,
            trusted_proxies: self.get("trusted_proxies", parse_ranges)?,
            geoip_file: self.get("geoip_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            network_policy_bypass: self.get("network_policy_bypass", parse_ranges)?,
            max_connections: self.get("max_connections", |s| number(s).filter(|n| *n > 0))?,
            memory_limit: self.get("memory_limit", |s| {
                if s == "auto" { Some(auto_memory()) } else { size(s).filter(|n| *n >= MEMORY_MIN) }
            })?,
            threads: self.get("threads", number)?,
            concurrent_queries: self.get("concurrent_queries", number)?,
            queue_timeout: self.get("queue_timeout", duration)?,
            flush_bytes: self.get("flush_bytes", size)?,
            hot_bytes_max: self.get("hot_bytes_max", size)?,
            maintenance_rate: self.get("maintenance_rate", |s| if s == "0" { Some(0) } else { size(s) })?,
            parts_url: self.get("parts_url", |s| if s.is_empty() { Some(None) } else { S3Url::parse(s).map(Some) })?,
            part_cache_size: self.get("part_cache_size", |s| if s == "0" { Some(0) } else { size(s) })?,
            scrub_interval: self.get("scrub_interval", duration)?,
            part_grace_period: self.get("part_grace_period", duration)?,
            column_cache_size: self.get("column_cache_size", |s| match s {
                "auto" => Some(None),
                "0" => Some(Some(0)),
                _ => size(s).map(Some),
            })?,
            result_cache_size: self.get("result_cache_size", |s| if s == "0" { Some(0) } else { size(s) })?,
            s3: self.s3()?,
            s3_files: self.get("s3_files", |s| {
                s.split(',').map(str::trim).filter(|s| !s.is_empty()).map(S3Url::parse).collect()
            })?,
            http_upload_max: self.get("http_upload_max", size)?,
            console_dir: self.get("console_dir", |s| Some(non_empty(s).map(PathBuf::from)))?,
            chart_font_dir: self.get("chart_font_dir", |s| Some(non_empty(s).map(PathBuf::from)))?,
            file_root: self.get("file_root", |s| Some(non_empty(s).map(PathBuf::from)))?,
            file_root_shared: self.get("file_root_shared", boolean)?,
            outbound_allow: self.get("outbound_allow", parse_ranges)?,
            secret_key_file: self.get("secret_key_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            metrics_interval: Some(self.get("metrics_interval", duration)?).filter(|d| !d.is_zero()),
            usage_interval: Some(self.get("usage_interval", duration)?).filter(|d| !d.is_zero()),
            metrics_public_tenants: self.get("metrics_public_tenants", boolean)?,
            timezone_dir: self.get("timezone_dir", |s| Some(non_empty(s).map(PathBuf::from)))?,
            statement_timeout: Some(self.get("statement_timeout", duration)?).filter(|d| !d.is_zero()),
            log_min_duration_statement: self
                .get("log_min_duration_statement", |s| if s == "-1" { Some(None) } else { duration(s).map(Some) })?,
            authentication_timeout: self
                .get("authentication_timeout", |text| duration(text).filter(|d| !d.is_zero()))?,
            websocket_timeout: self
                .get("websocket_timeout", |text| duration(text).filter(|d| (1..=86_400).contains(&d.as_secs())))?,
            access_token_lifetime: self.get("access_token_lifetime", parse_lifetime)?,
            session_lifetime: self.get("session_lifetime", parse_lifetime)?,
            jwt_key_file: self.get("jwt_key_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            log_level: self.get("log_level", log_level)?,
            log_format: self.get("log_format", log_format)?,
            log_file: self.get("log_file", |s| Some(non_empty(s).map(PathBuf::from)))?,
            log_file_size: self.get("log_file_size", |s| size(s).filter(|n| *n >= 4096))?,
            log_keep: self.get("log_keep", |s| number(s).filter(|n| *n <= 1000))?,
            otlp_endpoint: self
                .get("otlp_endpoint", |s| if s.is_empty() { Some(None) } else { parse_collector(s).map(Some) })?,
            otlp_authorization: self.get("otlp_authorization", |s| Some(non_empty(s).map(Secret::new)))?,
            trace_sampling: self.get("trace_sampling", parse_percentage)?,
            unsafe_no_sync: self.get("unsafe_no_sync", boolean)?,
            ignore_stored_settings: self.get("ignore_stored_settings", boolean)?,
            sources: Sources { file: None, layers: Arc::new(self.clone()) },
        })
    }

    fn s3(&self) -> Result<S3Options> {
        let secret = |s: &str| Some(non_empty(s).map(Secret::new));
        Ok(S3Options {
            endpoint: self.get("s3_endpoint", |s| Some(non_empty(s).map(str::to_owned)))?,
            region: self.get("s3_region", |s| non_empty(s).map(str::to_owned))?,
            access_key: self.get("s3_access_key", secret)?,
            secret_key: self.get("s3_secret_key", secret)?,
            path_style: self.get("s3_path_style", boolean)?,
            allow_http: self.get("s3_allow_http", boolean)?,
            timeout: self.get("s3_timeout", |text| duration(text).filter(|d| !d.is_zero()))?,
        })
    }

    fn get<T>(&self, key: &str, parse: impl Fn(&str) -> Option<T>) -> Result<T> {
        let (value, origin) = self.0.get(key).expect("build asks for keys of config.toml only: a test reads it");
        parse(value.trim()).ok_or_else(|| {
            let error = invalid(format!("invalid value for \"{key}\": \"{value}\" ({})", origin.describe(key)));
            match expected(key) {
                Some(hint) => error.hint(hint),
                None => error,
            }
        })
    }
}

impl Origin {
    fn overrides_stored(&self) -> bool {
        matches!(self, Origin::Environment | Origin::Flag)
    }

    fn describe(&self, key: &str) -> String {
        match self {
            Origin::Default => "the default".to_owned(),
            Origin::File(path) => format!("in \"{}\"", path.display()),
            Origin::Stored => "set by ALTER SYSTEM".to_owned(),
            Origin::Environment => format!("environment variable {PREFIX}{}", key.to_uppercase()),
            Origin::Flag => format!("flag --{}", key.replace('_', "-")),
        }
    }
}

/// What a key wants to hear, for the hint of an error.
fn expected(key: &str) -> Option<&'static str> {
    Some(match key {
        "pg_listen" | "http_listen" => "It takes an address and a port, such as 127.0.0.1:5433.",
        "flight_listen" => "It takes an address and a port, such as 127.0.0.1:32010, or nothing.",
        "peer_listen" => "It takes an address and a port, such as 10.0.0.1:5434, or nothing.",
        "peer_advertise" => "It takes a host and a port that other nodes can reach, such as db1:5434, or nothing.",
        "join" => "It takes hosts and ports such as db1:5434, with commas between them.",
        "cluster_replace_after" => "It takes a time of at least 1s.",
        "cluster_tick" => "It takes a time from 10ms to 1s.",
        "tls_min_version" => "It takes 1.3 or 1.2.",
        "parts_url" => "It takes an URL such as s3://bucket/prefix, or nothing.",
        "s3_files" => "It takes URLs such as s3://bucket/prefix, with commas between them.",
        "part_cache_size" => "It takes a size such as 4GiB; 0 is none.",
        "scrub_interval" => "It takes a time such as 7d; 0 turns the scrub off.",
        "part_grace_period" => "It takes a time such as 15min.",
        "column_cache_size" => "It takes auto, or a size such as 1GiB; 0 is none.",
        "result_cache_size" => "It takes a size such as 16MiB; 0 is none.",
        "maintenance_rate" => "It takes a size such as 128MiB; 0 is no limit.",
        "s3_region" => "It takes a name such as us-east-1.",
        "s3_timeout" => "It takes a time such as 30s.",
        "tls"
        | "cluster_bootstrap"
        | "cluster_replicate_all"
        | "trust_remote"
        | "require_tls"
        | "unsafe_no_sync"
        | "ignore_stored_settings"
        | "s3_path_style"
        | "s3_allow_http"
        | "metrics_public_tenants"
        | "file_root_shared" => "It takes true or false.",
        "max_connections" => "It takes a number from 1.",
        "threads" => "It takes a number; 0 is one for each core.",
        "concurrent_queries" => "It takes a number; 0 is eight for each thread.",
        "memory_limit" => "It takes auto, or a size such as 4GiB, at least 64MiB.",
        "flush_bytes" | "hot_bytes_max" | "http_upload_max" => "It takes a size such as 64MiB.",
        "access_token_lifetime" | "session_lifetime" => "It takes a time of at least 1s, such as 15min or 720h.",
        "authentication_timeout" => "It takes a time such as 60s.",
        "websocket_timeout" => "It takes a time from 1s to 24h.",
        "outbound_allow" | "trusted_proxies" | "network_policy_bypass" => {
            "It takes ranges such as 10.0.0.0/8, with commas between them."
        }
        "http_origins" => "It takes origins such as https://app.example.com, with commas between them.",
        "public_url" => "It takes a URL of http or https without a query, such as https://data.example.com.",
        "hsts_max_age" => "It takes a time such as 8760h; 0 is off.",
        "statement_timeout" | "queue_timeout" | "metrics_interval" | "usage_interval" => {
            "It takes a time such as 30s; 0 is off."
        }
        "log_min_duration_statement" => "It takes a time such as 500ms; 0 is all statements, -1 none.",
        "log_level" => {
            "It takes error, warn, info, debug or trace, or levels by module, as in info,sightline_storage=debug."
        }
        "log_format" => "It takes human or json.",
        "log_file_size" => "It takes a size such as 100MiB, at least 4KiB.",
        "log_keep" => "It takes a number of files from 0 to 1000.",
        "otlp_endpoint" => "It takes a URL without credentials or a query, such as http://collector:4318, or nothing.",
        "trace_sampling" => "It takes a percentage from 0% to 100%, such as 0.5%.",
        _ => return None,
    })
}

fn invalid(message: String) -> Error {
    Error::new(SqlState::new("F0000"), message)
}

/// A plain TOML value as the environment would say it.
fn value_text(value: &toml::Value) -> Option<String> {
    match value {
        toml::Value::String(s) => Some(s.clone()),
        toml::Value::Integer(n) => Some(n.to_string()),
        toml::Value::Boolean(b) => Some(b.to_string()),
        toml::Value::Float(_) | toml::Value::Datetime(_) | toml::Value::Array(_) | toml::Value::Table(_) => None,
    }
}

#[cfg(test)]
mod tests;
