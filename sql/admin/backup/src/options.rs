//! The options of the statements.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::duration::parse_duration_us;
use sightline_context::object::find;
use sightline_context::query::QueryContext;
use sightline_context::secret_key::RANDOM_PREFIX;
use sightline_storage::backup::BACKLOG_BYTES_MAX;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::backup::{BackupStatement, BackupVerb};
use sightline_syntax::parser::parse_expr;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::secret::Secret;
use sightline_types::size::parse_size;
use sightline_types::sql_type::SqlType;

/// A shorter key gets a warning.
const KEY_BYTES_MIN: usize = 16;
const ARCHIVE_US_MIN: i64 = 100_000;
const BACKLOG_BYTES_MIN: u64 = 1 << 10;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct BackupOptions {
    pub(crate) archive_us: Option<i64>,
    pub(crate) backlog_limit: Option<u64>,
    pub(crate) keep: Option<Keep>,
    /// Copies every part, also those that the location already has.
    pub(crate) full: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Keep {
    Microseconds(i64),
    Forever,
}

#[derive(Debug, Default)]
pub(crate) struct Options {
    pub(crate) key: Option<Secret>,
    pub(crate) as_of: Option<i64>,
    /// The superuser vouches for a backup that this server did not sign.
    pub(crate) is_trusted: bool,
    pub(crate) has_api_keys: bool,
    pub(crate) backup: BackupOptions,
}

/// # Errors
/// 22023 for an unknown option or an invalid value; 42704 and 42501 for the key's secret.
pub(crate) fn parse_options(ctx: &Arc<QueryContext>, statement: &BackupStatement) -> Result<Options> {
    let known: &[&str] = match statement.verb {
        BackupVerb::Backup(_) => &["key", "archive", "keep", "full", "backlog_limit"],
        BackupVerb::RestoreTenant { .. } | BackupVerb::RestoreCluster => &["key", "trusted", "api_keys"],
        BackupVerb::Verify | BackupVerb::Show => &["key"],
        BackupVerb::StopArchive(_) => &[],
    };
    let mut names =
        statement.options.iter().map(|(name, _)| name.as_str()).chain(statement.key.as_ref().map(|_| "key"));
    if let Some(name) = names.find(|name| !known.contains(name)) {
        let error = invalid(format!("{} has no option \"{name}\"", statement.command()));
        return Err(if known.is_empty() {
            error
        } else {
            error.hint(format!("Its options are {}.", known.join(", ")))
        });
    }
    let mut options = Options::default();
    for (name, value) in &statement.options {
        let wrong = |hint: &str| invalid(format!("invalid value for option \"{name}\": \"{value}\"")).hint(hint);
        let parse_flag = || match value.to_lowercase().as_str() {
            "true" | "on" => Ok(true),
            "false" | "off" => Ok(false),
            _ => Err(wrong("Use true or false.")),
        };
        match name.as_str() {
            "archive" => {
                let interval = parse_duration_us(value).ok().filter(|us| (ARCHIVE_US_MIN..=US_PER_DAY).contains(us));
                options.backup.archive_us =
                    Some(interval.ok_or_else(|| wrong("Use an interval from 100 ms to 1 day."))?);
            }
            "keep" if value.eq_ignore_ascii_case("forever") => options.backup.keep = Some(Keep::Forever),
            "keep" => {
                let keep = parse_duration_us(value).ok().filter(|us| *us > 0).map(Keep::Microseconds);
                options.backup.keep =
                    Some(keep.ok_or_else(|| wrong("Use an interval such as '30 days', or forever."))?);
            }
            "backlog_limit" => {
                let limit = parse_size(value).filter(|bytes| (BACKLOG_BYTES_MIN..=BACKLOG_BYTES_MAX).contains(bytes));
                options.backup.backlog_limit = Some(limit.ok_or_else(|| wrong("Use a size from 1 kB to 1 GB."))?);
            }
            "full" => options.backup.full = parse_flag()?,
            "api_keys" => options.has_api_keys = parse_flag()?,
            _ => options.is_trusted = parse_flag()?,
        }
    }
    options.as_of = statement.as_of.as_ref().map(|text| evaluate_time(ctx, text)).transpose()?;
    options.key = statement.key.as_ref().map(|name| read_key(ctx, name)).transpose()?;
    let is_short = options.key.as_ref().is_some_and(|key| key.reveal().len() < KEY_BYTES_MIN);
    if is_short && matches!(statement.verb, BackupVerb::Backup(_)) {
        let message = format!("the key of the backup has fewer than {KEY_BYTES_MIN} bytes, so it can be guessed");
        let hint = "Generate one with: openssl rand -base64 32".to_string();
        ctx.limits.push_notice(Notice { hint: Some(hint), ..Notice::warning(SqlState::new("01000"), message) });
    }
    Ok(options)
}

fn evaluate_time(ctx: &Arc<QueryContext>, expression: &str) -> Result<i64> {
    match sightline_plan::evaluate(ctx, &parse_expr(&format!("({expression}\n)::timestamptz"))?, &SqlType::TimestampTz)?
    {
        ScalarValue::TimestampMicrosecond(Some(us), _) => Ok(us),
        _ => Err(Error::new(SqlState::new("22004"), "the time after AS OF must not be null")),
    }
}

fn read_key(ctx: &QueryContext, name: &[String]) -> Result<Secret> {
    let secret = find(ctx, ObjectKind::Secret, name)?;
    authorize(&ctx.identity, Action::UseObject(&secret))?;
    let key = ctx.database.options.secret_key.open(ctx.identity.tenant, &secret)?;
    if key.reveal().is_empty() {
        return Err(invalid(format!("secret \"{}\" is empty, so it cannot be the key of a backup", secret.name)));
    }
    if key.reveal().starts_with(RANDOM_PREFIX) {
        return Err(invalid(format!("secret \"{}\" is random, so it cannot be the key of a backup", secret.name))
            .hint("Its value would be lost with this server. Use a value that you also keep elsewhere."));
    }
    Ok(key)
}

fn invalid(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
