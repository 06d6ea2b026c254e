//! The options of a file source.

use std::time::Duration;

use sightline_connectors::options::{OptionSpec, Options, refuse_option};
use sightline_connectors::stream::SourceSpec;
use sightline_context::duration::parse_duration_us;
use sightline_context::s3_files::SCHEME;
use sightline_files::feed::check_encoding;
use sightline_formats::{PLUGIN_FORMAT, check_format};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::size::parse_size;

pub(super) const OPTIONS: &[OptionSpec] = &[
    OptionSpec::plain("path").required(),
    OptionSpec::plain("tail"),
    OptionSpec::plain("on_modified"),
    OptionSpec::plain("settle_time"),
    OptionSpec::plain("poll_interval"),
    OptionSpec::plain("encoding"),
    OptionSpec::plain("rows"),
    OptionSpec::plain("allow_missing_columns"),
    OptionSpec::plain("max_bytes"),
];
/// The options that only some formats have.
const FORMATS_OF_OPTIONS: [(&str, &[&str]); 4] = [
    ("tail", &["json", "csv", "pattern"]),
    ("encoding", &["json", "csv", "pattern"]),
    ("rows", &["json"]),
    ("allow_missing_columns", &["csv", "parquet", "xlsx"]),
];

const SETTLE_TIME: Duration = Duration::from_secs(1);
const FOLDER_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Each listing of a bucket is a billed request.
const BUCKET_POLL_INTERVAL: Duration = Duration::from_secs(10);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(10);
const DURATION_MAX: Duration = Duration::from_secs(86_400);

pub(super) struct Settings {
    pub(super) path: String,
    pub(super) is_tail: bool,
    pub(super) on_modified: OnModified,
    pub(super) settle_time: Duration,
    pub(super) poll_interval: Duration,
    pub(super) encoding: Option<String>,
    /// The largest size of a stored file.
    pub(super) max_bytes: Option<u64>,
    /// A preview reads the files as they are now, without waiting for their writers.
    pub(super) is_preview: bool,
}

/// What happens when the content of a loaded file changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnModified {
    Pause,
    Reload,
    Ignore,
}

impl Settings {
    pub(super) fn parse(spec: &SourceSpec) -> Result<Settings> {
        let (options, format) = (&spec.options, check_format(spec)?);
        let is_split = splits_lines(spec)?;
        for (name, formats) in FORMATS_OF_OPTIONS {
            let is_for_lines = formats.contains(&"pattern");
            let is_available = formats.contains(&format) || is_split && is_for_lines;
            if options.get(name).is_some() && !is_available {
                let error = refuse_definition(format!("option \"{name}\" is not available with FORMAT {format}"));
                let has_cure = format == PLUGIN_FORMAT && is_for_lines;
                return Err(if has_cure { error.hint("Give the format the option split = 'lines'.") } else { error });
            }
        }
        let path = options.require("path")?.to_string();
        if path.is_empty() {
            return Err(refuse_option("path", "a file, a directory or a pattern"));
        }
        let (is_remote, is_tail) = (path.starts_with(SCHEME), options.parse_flag("tail")?.unwrap_or(false));
        if is_tail && is_remote {
            return Err(refuse_definition("option \"tail\" is not available for a bucket, whose objects cannot grow"));
        }
        if let Some(name) = ["on_modified", "max_bytes"].into_iter().find(|name| is_tail && options.get(name).is_some())
        {
            return Err(refuse_definition(format!("options \"tail\" and \"{name}\" cannot be used together")));
        }
        let parse_limit = |text| {
            parse_size(text)
                .filter(|size| *size > 0)
                .ok_or_else(|| refuse_option("max_bytes", "a size such as '100MB'"))
        };
        let max_bytes = options.get("max_bytes").map(parse_limit).transpose()?;
        let on_modified = match options.choose("on_modified", &["pause", "reload", "ignore"])? {
            Some("reload") => OnModified::Reload,
            Some("ignore") => OnModified::Ignore,
            _ => OnModified::Pause,
        };
        let encoding = options.get("encoding").map(str::to_string);
        encoding.as_deref().map(check_encoding).transpose()?;
        // An object appears only when it is complete.
        let (settle_time, poll_interval) =
            if is_remote { (Duration::ZERO, BUCKET_POLL_INTERVAL) } else { (SETTLE_TIME, FOLDER_POLL_INTERVAL) };
        let settle_time = parse_duration(options, "settle_time")?.unwrap_or(settle_time);
        let poll_interval = parse_duration(options, "poll_interval")?.unwrap_or(poll_interval).max(POLL_INTERVAL_MIN);
        Ok(Settings { path, is_tail, on_modified, settle_time, poll_interval, encoding, max_bytes, is_preview: false })
    }
}

/// Whether the function of `FORMAT wasm` gets each line, and not the whole file.
pub(super) fn splits_lines(spec: &SourceSpec) -> Result<bool> {
    Ok(spec.format_options.choose("split", &["none", "lines"])? == Some("lines"))
}

fn parse_duration(options: &Options, name: &str) -> Result<Option<Duration>> {
    let parse = |text: &str| {
        let micros = parse_duration_us(text).ok().and_then(|micros| u64::try_from(micros).ok());
        let duration = micros.map(Duration::from_micros).filter(|duration| *duration <= DURATION_MAX);
        duration.ok_or_else(|| refuse_option(name, "a duration of at most one day, such as '5 seconds'"))
    };
    options.get(name).map(parse).transpose()
}

/// 22023.
pub(super) fn refuse_definition(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
