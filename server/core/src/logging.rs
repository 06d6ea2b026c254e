//! Logs: `tracing` to standard error or to a file, as human lines or one JSON object a line. A line carries the ids of
//! the connection, statement, request, tenant and trace that it is written for: the spans below name those fields.

mod file;

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::sync::OnceLock;

use sightline_sql::trace::TraceContext;
use sightline_storage::error::{Error, Result, SqlState};
use tracing::Span;
use tracing::field::Empty;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Registry, fmt, reload};

use self::file::LogQueue;
pub(crate) use self::file::count_dropped_lines;
use crate::config::{Config, LogFormat};

static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

/// Waits for the queued lines of the log file when it is dropped. Hold it until the process ends.
#[derive(Debug)]
#[must_use]
pub struct LogGuard(Option<LogQueue>);

impl Drop for LogGuard {
    fn drop(&mut self) {
        if let Some(queue) = &self.0 {
            queue.drain();
        }
    }
}

/// Starts logging to standard error and sends panics there too. To be called once a process.
///
/// # Errors
/// F0000 if `level` is no filter, XX000 if logging was started before.
pub fn start(level: &str, format: LogFormat) -> Result<()> {
    install(level, format, BoxMakeWriter::new(std::io::stderr), std::io::stderr().is_terminal())
}

/// As [`start`], but to `log_file` if that is set.
///
/// # Errors
/// Also F0000 if the file cannot be opened.
pub fn start_with(config: &Config) -> Result<LogGuard> {
    let Some(path) = &config.log_file else {
        return start(&config.log_level, config.log_format).map(|()| LogGuard(None));
    };
    let queue = LogQueue::start(path, config.log_file_size, config.log_keep).map_err(|e| {
        Error::new(SqlState::new("F0000"), format!("could not open log_file \"{}\": {e}", path.display())).source(e)
    })?;
    let guard = LogGuard(Some(queue.clone()));
    install(&config.log_level, config.log_format, BoxMakeWriter::new(move || queue.clone()), false)?;
    Ok(guard)
}

/// Changes the level of a log that has been started.
///
/// # Errors
/// F0000 if `level` is no filter.
pub fn set_level(level: &str) -> Result<()> {
    let filter = parse_filter(level)?;
    let Some(handle) = FILTER.get() else { return Ok(()) };
    handle.reload(filter).map_err(|e| Error::internal(format!("cannot change the log level: {e}")))
}

fn install(level: &str, format: LogFormat, writer: BoxMakeWriter, has_colors: bool) -> Result<()> {
    let (filter, handle) = reload::Layer::new(parse_filter(level)?);
    let (registry, lines) = (Registry::default().with(filter), fmt::layer().with_writer(writer));
    let started = match format {
        LogFormat::Human => registry.with(lines.with_ansi(has_colors)).try_init(),
        LogFormat::Json => registry.with(lines.json().flatten_event(true).with_current_span(false)).try_init(),
    };
    started.map_err(|e| Error::internal(format!("cannot start logging: {e}")))?;
    FILTER.get_or_init(|| handle);
    log_panics();
    Ok(())
}

pub fn parse_filter(level: &str) -> Result<EnvFilter> {
    EnvFilter::try_new(expand_moved_targets(&expand_server_targets(&expand_sql_targets(level)))).map_err(|e| {
        Error::new(SqlState::new("F0000"), format!("invalid value for \"log_level\": \"{level}\""))
            .hint("It takes error, warn, info, debug or trace, or levels by module.")
            .source(e)
    })
}

/// The released crates that log below `sightline_sql`, each with the modules of `sightline_sql` whose code it holds.
const SQL_CRATES: [(&str, &[&str]); 7] = [
    ("sightline_context", &["database", "memory", "notify", "sequence"]),
    ("sightline_files", &["files"]),
    ("sightline_plan", &["plan"]),
    ("sightline_scan", &["exec"]),
    ("sightline_session", &["chart", "exec", "session", "statement"]),
    ("sightline_system", &["catalog"]),
    ("sightline_watch", &["trigger", "watch", "work"]),
];

/// Lets a directive for `sightline_sql`, or for one of its modules, apply to the crates that hold its code.
fn expand_sql_targets(filter: &str) -> String {
    let mut expanded = String::new();
    for (target, level) in split_directives(filter) {
        let mut path = target.split("::");
        if path.next() == Some("sightline_sql") {
            let module = path.next();
            let crates = SQL_CRATES.iter().filter(|(_, modules)| module.is_none_or(|name| modules.contains(&name)));
            expanded.extend(crates.map(|(name, _)| format!("{name}={level},")));
        }
    }
    expanded + filter
}

/// Released modules that log, each with the module that now holds its code.
const MOVED_MODULES: [(&str, &str); 9] = [
    ("sightline_context::memory", "sightline_execution::memory"),
    ("sightline_storage::budget", "sightline_budget"),
    ("sightline_storage::integrity", "sightline_parts::integrity"),
    ("sightline_storage::table::store", "sightline_parts::store"),
    ("sightline_watch::alert", "sightline_alerts::alert"),
    ("sightline_watch::outbox", "sightline_channels::outbox"),
    ("sightline_watch::runner", "sightline_lifecycle::runner"),
    ("sightline_watch::work", "sightline_alerts::alert::run"),
    ("sightline_watch::work", "sightline_lifecycle::work"),
];

/// Lets a directive that covers a moved module apply to its new place.
fn expand_moved_targets(filter: &str) -> String {
    expand_targets(filter, "", "", &MOVED_MODULES)
}

/// Modules of `sightline_server`, each with a place that holds its code, after `sightline_server_`.
const SERVER_MODULES: [(&str, &str); 17] = [
    ("api", "api"),
    ("api", "http"),
    ("authenticate", "core::authenticate"),
    ("cluster::relay", "core::relay"),
    ("config", "core::config"),
    ("flight", "flight"),
    ("graphql", "graphql"),
    ("http", "api"),
    ("http", "http"),
    ("live", "live"),
    ("logging", "core::logging"),
    ("metrics", "core::metrics"),
    ("push", "push"),
    ("secret_key", "core::secret_key"),
    ("telemetry::connection", "core::request_trace"),
    ("telemetry::request", "http::observe"),
    ("tls", "core::tls"),
];

/// The same for the modules of `sightline_server`. Its own name needs nothing, because a target matches as a prefix.
fn expand_server_targets(filter: &str) -> String {
    expand_targets(filter, "sightline_server::", "sightline_server_", &SERVER_MODULES)
}

/// Repeats each directive for the places of the modules that it covers. The prefixes complete the two names of a pair.
fn expand_targets(filter: &str, module_prefix: &str, place_prefix: &str, modules: &[(&str, &str)]) -> String {
    let mut expanded = String::new();
    for (target, level) in split_directives(filter) {
        let Some(path) = target.strip_prefix(module_prefix) else { continue };
        for (module, place) in modules {
            let below = path.strip_prefix(module).or(module.starts_with(path).then_some(""));
            expanded.extend(below.map(|below| format!("{place_prefix}{place}{below}={level},")));
        }
    }
    expanded + filter
}

/// The target and the level of each directive.
fn split_directives(filter: &str) -> impl Iterator<Item = (&str, &str)> {
    filter.split(',').map(str::trim).map(|directive| directive.split_once('=').unwrap_or((directive, "trace")))
}

/// The span of one client connection. Its id, the process id that the client knows, follows at login.
pub fn connection_span(peer: SocketAddr) -> Span {
    tracing::info_span!("connection", %peer, connection = Empty, tenant = Empty)
}

/// Gives the span of the connection at hand its id.
pub fn record_connection(pid: i32) {
    Span::current().record("connection", pid);
}

/// The span of one statement; `statement` counts from 1 in its connection.
pub fn statement_span(statement: u64) -> Span {
    tracing::info_span!("statement", statement)
}

/// As [`statement_span`], for a statement that is part of a trace.
pub fn traced_statement_span(statement: u64, trace: TraceContext) -> Span {
    tracing::info_span!("statement", statement, trace_id = %trace.trace_id)
}

/// The span of one HTTP request. Its level keeps it on the lines of every `log_level`.
pub fn request_span(request_id: &str, trace: Option<TraceContext>) -> Span {
    tracing::error_span!("request", request_id, trace_id = trace.map(|trace| display(trace.trace_id)), tenant = Empty)
}

/// The span of a job's run, if that is traced.
pub fn run_span(trace: Option<TraceContext>) -> Span {
    trace.map_or_else(Span::none, |trace| tracing::error_span!("run", trace_id = %trace.trace_id))
}

/// Names the tenant of the current connection, or of a request whose path does not name it.
pub fn record_tenant(name: &str) {
    Span::current().record("tenant", name);
}

/// A panic is a bug of ours that costs one connection, never the process: it must be found in the log.
fn log_panics() {
    std::panic::set_hook(Box::new(|info| {
        let payload = info.payload();
        let message = payload
            .downcast_ref::<&str>()
            .map(|s| (*s).to_owned())
            .or_else(|| payload.downcast_ref::<String>().cloned())
            .unwrap_or_else(|| "a panic without a message".to_owned());
        let location = info.location().map(ToString::to_string).unwrap_or_default();
        let thread = std::thread::current().name().unwrap_or("unnamed").to_owned();
        let backtrace = std::backtrace::Backtrace::capture();
        tracing::error!(%location, %thread, %backtrace, "panic: {message}");
    }));
}

#[cfg(test)]
mod tests {
    use super::{expand_moved_targets, expand_server_targets, expand_sql_targets};

    #[test]
    fn directives_follow_modules_that_have_moved() {
        assert_eq!(expand_moved_targets("info"), "info");
        let outbox = "warn,sightline_watch::outbox=debug";
        assert_eq!(expand_moved_targets(outbox), format!("sightline_channels::outbox=debug,{outbox}"));
        assert!(expand_moved_targets("sightline_storage=off").contains("sightline_parts::integrity=off,"));
        assert!(
            expand_moved_targets(&expand_sql_targets("sightline_sql=off")).contains("sightline_lifecycle::work=off,")
        );
    }

    #[test]
    fn directives_for_the_server_reach_its_crates() {
        for (module, added) in [
            ("pg", ""),
            ("cluster", "sightline_server_core::relay=debug,"),
            ("live::relay", "sightline_server_live::relay=debug,"),
        ] {
            let filter = format!("warn,sightline_server::{module}=debug");
            assert_eq!(expand_server_targets(&filter), format!("{added}{filter}"));
        }
    }

    #[test]
    fn directives_for_sql_reach_its_crates() {
        assert_eq!(expand_sql_targets("info"), "info");
        let watch = "warn,sightline_sql::watch::outbox=debug";
        assert_eq!(expand_sql_targets(watch), format!("sightline_watch=debug,{watch}"));
        assert_eq!(expand_sql_targets("sightline_sql=off").matches("=off").count(), 8);
    }
}
