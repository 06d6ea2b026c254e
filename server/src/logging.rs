//! Logs: `tracing` to standard error, as human lines or one JSON object a line. A line written while a connection is
//! served carries the connection's id, and the statement's while one runs: the spans below are the only place that
//! names those fields.

use std::io::IsTerminal;
use std::net::SocketAddr;

use sightline_storage::error::{Error, Result, SqlState};
use tracing::Span;
use tracing_subscriber::EnvFilter;

use crate::config::LogFormat;

/// Starts logging and sends panics there too. To be called once a process.
///
/// # Errors
/// F0000 if `level` is no filter, XX000 if logging was started before.
pub fn start(level: &str, format: LogFormat) -> Result<()> {
    let filter = EnvFilter::try_new(expand_sql_targets(level)).map_err(|e| {
        Error::new(SqlState::new("F0000"), format!("invalid value for \"log_level\": \"{level}\""))
            .hint("It takes error, warn, info, debug or trace, or levels by module.")
            .source(e)
    })?;
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    let started = match format {
        LogFormat::Human => builder.with_ansi(std::io::stderr().is_terminal()).try_init(),
        LogFormat::Json => builder.json().flatten_event(true).with_current_span(false).try_init(),
    };
    started.map_err(|e| Error::internal(format!("cannot start logging: {e}")))?;
    log_panics();
    Ok(())
}

/// The crates that log below `sightline_sql`, each with the modules of `sightline_sql` whose code it holds.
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
    for directive in filter.split(',') {
        let (target, level) = directive.trim().split_once('=').unwrap_or((directive.trim(), "trace"));
        let mut path = target.split("::");
        if path.next() == Some("sightline_sql") {
            let module = path.next();
            let crates = SQL_CRATES.iter().filter(|(_, modules)| module.is_none_or(|name| modules.contains(&name)));
            expanded.extend(crates.map(|(name, _)| format!("{name}={level},")));
        }
    }
    expanded + filter
}

/// The span of one client connection. Its id, the process id that the client knows, follows at login.
pub fn connection_span(peer: SocketAddr) -> Span {
    tracing::info_span!("connection", %peer, connection = tracing::field::Empty)
}

/// Gives the span of the connection at hand its id.
pub fn record_connection(pid: i32) {
    Span::current().record("connection", pid);
}

/// The span of one statement; `statement` counts from 1 in its connection.
pub fn statement_span(statement: u64) -> Span {
    tracing::info_span!("statement", statement)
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
    use super::expand_sql_targets;

    #[test]
    fn directives_for_sql_reach_its_crates() {
        assert_eq!(expand_sql_targets("info"), "info");
        let watch = "warn,sightline_sql::watch::outbox=debug";
        assert_eq!(expand_sql_targets(watch), format!("sightline_watch=debug,{watch}"));
        assert_eq!(expand_sql_targets("sightline_sql=off").matches("=off").count(), 8);
    }
}
