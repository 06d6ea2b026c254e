//! The WITH options that control how an object runs. One table drives parsing, display and the names in hints.

use sightline_context::duration::parse_duration_us;
use sightline_context::object::options::invalid;
use sightline_storage::catalog::{CatchUp, JobOptions, ObjectDef, Overlap};
use sightline_syntax::parser::object::OptionValue;
use sightline_types::alert::name_of;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use crate::trigger::duration;

/// The type of an option, and the field that stores it.
#[derive(Clone, Copy)]
enum Place {
    Overlap,
    CatchUp,
    /// A duration; `None` means the default.
    Usual(fn(&mut JobOptions) -> &mut Option<i64>),
    Length(fn(&mut JobOptions) -> &mut i64),
    Count(fn(&mut JobOptions) -> &mut u32),
}

/// All options.
const OPTIONS: [(&str, Place); 11] = [
    ("on_overlap", Place::Overlap),
    ("catch_up", Place::CatchUp),
    ("catch_up_window", Place::Usual(|o| &mut o.catch_up_window_us)),
    ("jitter", Place::Usual(|o| &mut o.jitter_us)),
    ("timeout", Place::Usual(|o| &mut o.timeout_us)),
    ("retries", Place::Count(|o| &mut o.retries)),
    ("retry_backoff", Place::Length(|o| &mut o.retry_backoff_us)),
    ("retry_max_backoff", Place::Length(|o| &mut o.retry_max_backoff_us)),
    ("pause_after_failures", Place::Count(|o| &mut o.pause_after_failures)),
    ("min_interval", Place::Length(|o| &mut o.min_interval_us)),
    ("priority", Place::Count(|o| &mut o.priority)),
];

/// Values of `on_overlap`.
pub const NAMES_OF_OVERLAP: [(&str, Overlap); 4] =
    [("skip", Overlap::Skip), ("queue", Overlap::Queue), ("allow", Overlap::Allow), ("cancel", Overlap::Cancel)];
/// Values of `catch_up`.
pub const NAMES_OF_CATCH_UP: [(&str, CatchUp); 3] =
    [("latest", CatchUp::Latest), ("none", CatchUp::None), ("all", CatchUp::All)];

fn value_of<T: Copy>(key: &str, names: &[(&'static str, T)], written: &str) -> Result<T> {
    let found = names.iter().find(|(name, _)| name.eq_ignore_ascii_case(written)).map(|(_, value)| *value);
    found.ok_or_else(|| {
        let valid = names.iter().map(|(name, _)| format!("'{name}'")).collect::<Vec<_>>();
        invalid(key, written).hint(format!("Valid values are {}.", valid.join(", ")))
    })
}

/// Parses a value of `on_overlap`.
///
/// # Errors
/// 22023.
pub(super) fn overlap(written: &str) -> Result<Overlap> {
    value_of("on_overlap", &NAMES_OF_OVERLAP, written)
}

/// The names of the run options that a kind of object accepts.
pub(super) fn names(kind: ObjectKind) -> Vec<&'static str> {
    OPTIONS.iter().filter(|_| kind.runs()).map(|(name, _)| *name).collect()
}

fn place(key: &str) -> Option<Place> {
    OPTIONS.iter().find(|(name, _)| *name == key).map(|(_, place)| *place)
}

/// Moves the run options from `given` into the definition.
///
/// # Errors
/// 22023 for an invalid value, 42601 for a duplicate option.
pub(super) fn take(def: &mut ObjectDef, given: &mut Vec<(String, OptionValue)>) -> Result<()> {
    let mut options = def.options.clone();
    for (n, (key, value)) in given.iter().enumerate() {
        if given[..n].iter().any(|(before, _)| before == key) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
        }
        let Some(place) = place(key).filter(|_| def.kind.runs()) else { continue };
        let OptionValue::Text(written) = value else { return Err(invalid(key, &value.to_string())) };
        let length = || parse_duration_us(written).map_err(|e| invalid(key, written).detail(e.message()));
        let positive = |us: i64| if us >= 0 { Ok(us) } else { Err(invalid(key, written)) };
        match place {
            Place::Overlap => options.on_overlap = overlap(written)?,
            Place::CatchUp => options.catch_up = value_of(key, &NAMES_OF_CATCH_UP, written)?,
            Place::Usual(field) => *field(&mut options) = Some(positive(length()?)?),
            Place::Length(field) => *field(&mut options) = positive(length()?)?,
            Place::Count(field) => *field(&mut options) = written.parse().map_err(|_| invalid(key, written))?,
        }
    }
    def.options = options;
    given.retain(|(key, _)| place(key).is_none() || !def.kind.runs());
    Ok(())
}

/// Resets the named options to their defaults.
pub(super) fn reset(options: &mut JobOptions, keys: &[String]) {
    let mut usual = JobOptions::default();
    for place in keys.iter().filter_map(|key| place(key)) {
        match place {
            Place::Overlap => options.on_overlap = usual.on_overlap,
            Place::CatchUp => options.catch_up = usual.catch_up,
            Place::Usual(field) => *field(options) = *field(&mut usual),
            Place::Length(field) => *field(options) = *field(&mut usual),
            Place::Count(field) => *field(options) = *field(&mut usual),
        }
    }
}

/// The non-default options, in their SQL form.
pub(super) fn written(options: &JobOptions) -> Vec<(String, OptionValue)> {
    let (mut options, mut usual) = (options.clone(), JobOptions::default());
    let mut written = Vec::new();
    for (key, place) in OPTIONS {
        let value = match place {
            Place::Overlap if options.on_overlap == usual.on_overlap => None,
            Place::Overlap => Some(name_of(&NAMES_OF_OVERLAP, options.on_overlap).to_string()),
            Place::CatchUp if options.catch_up == usual.catch_up => None,
            Place::CatchUp => Some(name_of(&NAMES_OF_CATCH_UP, options.catch_up).to_string()),
            Place::Usual(field) => field(&mut options).map(duration),
            Place::Length(field) => {
                let us = *field(&mut options);
                (us != *field(&mut usual)).then(|| duration(us))
            }
            Place::Count(field) => {
                let count = *field(&mut options);
                (count != *field(&mut usual)).then(|| count.to_string())
            }
        };
        written.extend(value.map(|value| (key.to_string(), OptionValue::Text(value))));
    }
    written
}
