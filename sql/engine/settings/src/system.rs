//! The server's settings as SQL sees them: those of this node, and the defaults of sessions. They can change while it runs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::RwLock;
use sightline_types::error::{Error, Result, SqlState};

use super::{ALL, Context, Kind, Settings, Values, position, unrecognized, value};

/// Settings that the server's defaults do not set for its own work, which has separate timeouts.
const OF_CLIENTS: [&str; 2] = ["statement_timeout", "log_min_duration_statement"];
/// Settings that are read from the definition of a database only.
const OF_DATABASES: [&str; 2] = ["audit_retention", "tenant_memory_limit"];

/// Where a value comes from, in order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    Default,
    File,
    AlterSystem,
    Environment,
    Flag,
}

impl Source {
    /// As in `pg_settings.source`.
    pub fn name(self) -> &'static str {
        match self {
            Source::Default => "default",
            Source::File => "configuration file",
            Source::AlterSystem => "alter system",
            Source::Environment => "environment variable",
            Source::Flag => "command line",
        }
    }
}

/// A setting of the node, with the value that is in force. A secret value is already redacted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    pub name: String,
    pub value: String,
    pub default: String,
    pub description: String,
    pub source: Source,
    /// Whether a change takes effect without a restart.
    pub is_live: bool,
    pub is_restart_pending: bool,
}

/// The server's value for an entry of the sessions' table of settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionDefault {
    position: usize,
    value: Arc<str>,
    source: Source,
}

impl SessionDefault {
    /// `text` is one value, or a list as SHOW prints it.
    ///
    /// # Errors
    /// 42704 for an unknown name, 22023 for an invalid value.
    pub fn new(name: &str, text: &str, source: Source) -> Result<SessionDefault> {
        let position = position(name).ok_or_else(|| unrecognized(name))?;
        let values = if ALL[position].kind == Kind::Names { value::names(text) } else { vec![text.to_owned()] };
        Ok(SessionDefault { position, value: normalize_value(position, &values)?.into(), source })
    }
}

fn normalize_value(position: usize, values: &[String]) -> Result<String> {
    let setting = ALL[position];
    value::checked(setting, setting.name, values, setting.default, setting.default)
}

/// Checks that ALTER SYSTEM may give all sessions this setting. Returns the text to store.
///
/// # Errors
/// 42704 for an unknown name, 55P02 for a setting without a server-wide default, 22023 for an invalid value.
pub fn check_session_default(name: &str, values: Option<&[String]>) -> Result<Option<String>> {
    let position = position(name).ok_or_else(|| unrecognized(name))?;
    let setting = ALL[position];
    let refused = || Error::new(SqlState::new("55P02"), format!("parameter \"{}\" cannot be changed", setting.name));
    match setting.context {
        Context::Internal => Err(refused()),
        Context::Postmaster if setting.effect => Err(refused().hint("It follows pg_listen.")),
        Context::Postmaster => Err(refused().detail("It is a setting of PostgreSQL that has no effect here.")),
        _ if OF_DATABASES.contains(&setting.name) => Err(refused().hint("Set it with ALTER DATABASE.")),
        // A client would not expect either to change between two of its statements.
        _ if setting.name.starts_with("transaction_") || setting.name == "client_encoding" => {
            Err(refused().hint("Set it in the session."))
        }
        _ if setting.kind == Kind::Names => Ok(values.map(Settings::list)),
        _ => values.map(|values| normalize_value(position, values)).transpose(),
    }
}

/// The settings of a node at one moment.
#[derive(Clone, Debug, Default)]
pub struct SystemSettings {
    /// Counts the changes since the node started.
    generation: u64,
    /// By name.
    pub parameters: Vec<Parameter>,
    defaults: Vec<SessionDefault>,
    /// When they were last read or changed, in microseconds since 1970.
    pub loaded_us: Option<i64>,
}

impl SystemSettings {
    pub fn find_parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.iter().find(|parameter| parameter.name.eq_ignore_ascii_case(name))
    }
}

/// How large queries wait for each other.
#[derive(Clone, Copy, Debug, Default)]
pub struct QueueOptions {
    /// How many of one tenant run at once; 0 derives it from the number of threads.
    pub slots: usize,
    /// The longest wait for a slot; zero is no limit.
    pub timeout: Duration,
}

/// The limits that can change while a node runs.
#[derive(Debug, Default)]
pub struct Limits {
    max_connections: AtomicUsize,
    queue_slots: AtomicUsize,
    queue_timeout_ms: AtomicU64,
}

impl Limits {
    pub fn max_connections(&self) -> usize {
        self.max_connections.load(Ordering::Relaxed)
    }

    pub fn queue(&self) -> QueueOptions {
        let timeout = Duration::from_millis(self.queue_timeout_ms.load(Ordering::Relaxed));
        QueueOptions { slots: self.queue_slots.load(Ordering::Relaxed), timeout }
    }

    pub fn set(&self, max_connections: usize, queue: QueueOptions) {
        self.max_connections.store(max_connections, Ordering::Relaxed);
        self.queue_slots.store(queue.slots, Ordering::Relaxed);
        self.queue_timeout_ms.store(u64::try_from(queue.timeout.as_millis()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }
}

/// The current settings of a node.
#[derive(Debug, Default)]
pub struct Configuration {
    current: RwLock<Arc<SystemSettings>>,
    /// That of `current`, so that a statement can compare it without a lock.
    generation: AtomicU64,
    pub limits: Arc<Limits>,
}

impl Configuration {
    /// Starts with these limits and no settings.
    pub fn new(max_connections: usize, queue: QueueOptions) -> Configuration {
        let configuration = Configuration::default();
        configuration.limits.set(max_connections, queue);
        configuration
    }

    pub fn get(&self) -> Arc<SystemSettings> {
        self.current.read().clone()
    }

    /// Replaces the settings. Each session adopts them before its next transaction.
    pub fn publish(&self, parameters: Vec<Parameter>, defaults: Vec<SessionDefault>, loaded_us: i64) {
        let mut current = self.current.write();
        let generation = current.generation + 1;
        *current = Arc::new(SystemSettings { generation, parameters, defaults, loaded_us: Some(loaded_us) });
        self.generation.store(generation, Ordering::Release);
    }

    /// Whether a session has yet to adopt the current settings.
    pub fn is_newer_than(&self, settings: &Settings) -> bool {
        self.generation.load(Ordering::Acquire) != settings.system.generation
    }
}

impl Settings {
    /// The server's settings, as this session last adopted them.
    pub fn system(&self) -> &SystemSettings {
        &self.system
    }

    /// Takes the server's defaults, except where the tenant, the role, the client or SET has given a value.
    pub fn adopt_system(&mut self, system: Arc<SystemSettings>, is_client: bool) {
        let (old, built_in) = (std::mem::replace(&mut self.system, system.clone()), Values::default());
        let removed = old.defaults.iter().map(|default| (default.position, &built_in[default.position]));
        let added = system.defaults.iter().map(|default| (default.position, &default.value));
        let mut affects_session = false;
        for (n, value) in removed.chain(added) {
            if self.pinned.contains(&n) || (!is_client && OF_CLIENTS.contains(&ALL[n].name)) {
                continue;
            }
            self.initial[n] = value.clone();
            if !self.assigned.contains(&n) {
                self.values[n] = value.clone();
            }
            affects_session |= ALL[n].context != Context::Postmaster;
        }
        if affects_session {
            self.resolve();
        }
    }

    /// Where the server's value of a setting comes from, if the session uses that value.
    pub fn find_system_source(&self, name: &str) -> Option<Source> {
        let n = position(name).filter(|n| !self.pinned.contains(n) && !self.assigned.contains(n))?;
        let default = self.system.defaults.iter().rfind(|default| default.position == n)?;
        (default.value == self.values[n]).then_some(default.source)
    }

    /// A setting of the node that is not in the sessions' table. Only a superuser may read one.
    pub(super) fn find_node_value(&self, name: &str) -> Option<&str> {
        let parameter = self.system.find_parameter(name)?;
        self.is_on("is_superuser").then_some(&parameter.value)
    }
}
