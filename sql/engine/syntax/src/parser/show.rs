//! SHOW of what `sys` has: `SHOW SCHEDULES LIKE 'n%'` is a query of `sys.schedules`, and is parsed as one. So it takes any WHERE,
//! and its answer is that of a query.

use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::object::{expression, kind_at, literal, parts, pass, written};
use super::tokens::{is_word, name, one_of, string, words};
use super::with_parser;

/// What SHOW lists besides objects: the word, the query, the column that LIKE matches, and the order.
const LISTS: [(&str, &str, &str, &str); 4] = [
    ("TENANTS", "SELECT * FROM sys.tenants", "name", "name"),
    ("DATABASES", "SELECT * FROM sys.tenants", "name", "name"),
    (
        "SILENCES",
        "SELECT name, predicate, starts_at, ends_at, cron, author, comment, expired FROM sys.silences",
        "name",
        "starts_at",
    ),
    (
        "NOTIFICATIONS",
        "SELECT created_at, name, event, channel, status, attempts, error FROM sys.notifications",
        "name",
        "created_at DESC",
    ),
];

/// What SHOW shows of objects of a kind, behind their names.
fn listed(kind: ObjectKind) -> &'static str {
    match kind {
        ObjectKind::Schedule => "trigger, state, next_run_at, last_run_at, last_status, last_error FROM sys.schedules",
        ObjectKind::Alert => {
            "trigger, health, state, severity, firing, pending, last_eval_at, last_error FROM sys.alerts"
        }
        ObjectKind::Probe => "type, target, trigger, enabled FROM sys.probes",
        ObjectKind::Segment => {
            "members, version, refresh_trigger, refresh_mode, last_refreshed_at, health FROM sys.segments"
        }
        ObjectKind::MaterializedView => {
            "trigger, refresh_mode, last_refreshed_at, last_error FROM sys.matviews_refresh"
        }
        ObjectKind::Entity => "table_name, key_columns FROM sys.entities",
        ObjectKind::Channel => "type, queued, last_ok_at, last_error FROM sys.channels",
        ObjectKind::Template => "locale, format, subject FROM sys.templates",
        ObjectKind::Secret => "created_at, rotated_at, placeholder FROM sys.secrets",
        ObjectKind::Chart => "parameters, path, owner, comment FROM sys.charts",
        ObjectKind::Dashboard => "charts, path, owner, comment FROM sys.dashboards",
        ObjectKind::Report => "title, parameters, path, owner, comment FROM sys.reports",
        ObjectKind::Endpoint => "parameters, path, owner, comment FROM sys.endpoints",
        ObjectKind::Model => "type, version, trained_at, refresh_trigger, health, last_error FROM sys.models",
        ObjectKind::Campaign => "segment, state, enrolled, active, sent, converted, last_error FROM sys.campaigns",
        ObjectKind::Pipeline => "target, trigger, state, reason, rows_written, dead_letters FROM sys.pipelines",
        ObjectKind::Subscription => "server, state, reason, position, held_bytes FROM sys.subscriptions",
        ObjectKind::Expectation => "table_name, rule, on_violation, state FROM sys.expectations",
        ObjectKind::Sink => "table_name, type, guarantee, state, reason, rows_sent FROM sys.sinks",
        ObjectKind::Delivery => "target, channel, address, trigger, owner, last_error FROM sys.deliveries",
    }
}

/// What SHOW … HISTORY shows: the query, its column with the object's OID, and its order.
fn history(kind: ObjectKind) -> (String, &'static str, &'static str) {
    let (query, id, order) = match kind {
        ObjectKind::Alert => (
            "at, name, labels, from_state, to_state, severity, \"values\", reason, actor FROM sys.alert_history",
            "alert_id",
            "at DESC",
        ),
        ObjectKind::Segment => (
            "committed_at, name, version, mode, members, entered, exited, updated, reason FROM sys.segment_history",
            "segment_id",
            "committed_at DESC, version DESC",
        ),
        ObjectKind::Probe => ("at, probe, ok, latency_ms, status, error FROM sys.probe_results", "probe_id", "at DESC"),
        _ => {
            let query = format!(
                "SELECT run_id, name, scheduled_at, trigger, attempt, status, reason, count, start_time, end_time, rows_affected, \
                 sqlstate, return_message FROM (SELECT * FROM sys.job_runs WHERE object_kind = '{}') runs",
                kind.noun()
            );
            return (query, "object_id", "run_id DESC");
        }
    };
    (format!("SELECT {query}"), id, order)
}

/// The query that the statement stands for, if it is one of these.
///
/// # Errors
/// 42601.
pub(super) fn query(text: &str, offset: usize) -> Result<Option<String>> {
    let shows = text.get(..4).is_some_and(|word| ["show", "desc"].iter().any(|verb| word.eq_ignore_ascii_case(verb)));
    if !shows {
        return Ok(None);
    }
    with_parser(text, offset, |p| {
        let query = statement(p, text)?;
        if query.is_none() {
            super::skip(p);
        }
        Ok(query)
    })
}

pub(super) fn statement(p: &mut Parser, text: &str) -> Result<Option<String>, ParserError> {
    if let Some(query) = super::describe::parse_statement(p, text)? {
        return Ok(Some(query));
    }
    if !is_word(p, 0, "SHOW") {
        return Ok(None);
    }
    if let Some((kind, length)) = kind_at(p, 2, false).filter(|_| is_word(p, 1, "CREATE")) {
        pass(p, 2 + length);
        let name = literal(&written(&parts(p)?));
        return Ok(Some(format!("SELECT object_definition('{}', {name}) AS definition", kind.noun())));
    }
    if let Some((kind, length)) = kind_at(p, 1, false).filter(|(kind, n)| kind.runs() && is_word(p, 1 + n, "HISTORY")) {
        pass(p, 2 + length);
        let (query, id, order) = history(kind);
        let name = if words(p, &["FOR"]) { Some(literal(&written(&parts(p)?))) } else { None };
        let named = name.map(|name| format!("{id}::bigint = object_id('{}', {name})::bigint", kind.noun()));
        let name = if kind == ObjectKind::Probe { "probe" } else { "name" };
        return tail(p, text, (&query, name), named, order).map(Some);
    }
    if let Some((_, query, name, order)) = LISTS.iter().find(|(word, ..)| is_word(p, 1, word)) {
        // `SHOW tables.x` is a custom setting.
        if p.peek_nth_token_ref(2).token != Token::Period {
            pass(p, 2);
            return tail(p, text, (query, name), None, order).map(Some);
        }
    }
    let Some((kind, length)) = kind_at(p, 1, true) else { return Ok(None) };
    pass(p, 1 + length);
    let schema = match one_of(p, &["FROM", "IN"]) {
        Some(_) => Some(format!("schema_name = {}", literal(&name(p)?))),
        None => None,
    };
    tail(p, text, (&format!("SELECT schema_name, name, {}", listed(kind)), "name"), schema, "schema_name, name")
        .map(Some)
}

/// `LIKE 'pattern'` or `WHERE condition`, and `LIMIT n`, behind a query.
pub(super) fn tail(
    p: &mut Parser,
    text: &str,
    (query, name): (&str, &str),
    condition: Option<String>,
    order: &str,
) -> Result<String, ParserError> {
    let mut conditions = condition.into_iter().collect::<Vec<_>>();
    if words(p, &["LIKE"]) {
        conditions.push(format!("{name} LIKE {}", literal(&string(p)?)));
    } else if words(p, &["WHERE"]) {
        conditions.push(format!("({}\n)", expression(p, text)?));
    }
    let mut limit = String::new();
    if words(p, &["LIMIT"]) {
        match p.next_token() {
            token if matches!(token.token, Token::Number(..)) => limit = format!(" LIMIT {}", token.token),
            token => return p.expected("a number", token),
        }
    }
    let filter = if conditions.is_empty() { String::new() } else { format!(" WHERE {}", conditions.join(" AND ")) };
    Ok(format!("{query}{filter} ORDER BY {order}{limit}"))
}
