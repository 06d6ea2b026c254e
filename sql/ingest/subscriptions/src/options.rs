//! The options of a subscription.

use sightline_connectors::database::RemoteName;
use sightline_context::object::Object;
use sightline_types::codec::scalar::parse_bool;
use sightline_types::error::{Error, Result, SqlState};

use crate::subscription::show_remote_name;

pub(crate) const SCHEMA_OPTION: &str = "schema";
const EXCLUDE_OPTION: &str = "exclude";
const RECOPY_OPTION: &str = "recopy";
const DROPPED_COLUMNS_OPTION: &str = "dropped_columns";
const REMOVED_PARTITIONS_OPTION: &str = "removed_partitions";
const INVALID_VALUES_OPTION: &str = "invalid_values";
pub(crate) const OPTION_NAMES: [&str; 6] = [
    SCHEMA_OPTION,
    EXCLUDE_OPTION,
    RECOPY_OPTION,
    DROPPED_COLUMNS_OPTION,
    REMOVED_PARTITIONS_OPTION,
    INVALID_VALUES_OPTION,
];

/// How a subscription reacts to the changes of its source.
pub(crate) struct Options {
    /// Names of remote tables, with or without their schema, in which `*` stands for any text.
    excluded: Vec<String>,
    pub(crate) recopies: bool,
    pub(crate) drops_columns: bool,
    pub(crate) removed_partitions: RemovedPartitions,
    pub(crate) clears_invalid_values: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RemovedPartitions {
    Pause,
    Keep,
    Drop,
}

impl Options {
    /// # Errors
    /// 22023.
    pub(crate) fn read(object: &Object) -> Result<Options> {
        use RemovedPartitions::{Drop, Keep, Pause};
        if object.option(SCHEMA_OPTION) == Some("") {
            return Err(refuse_value(SCHEMA_OPTION, "not be empty"));
        }
        let excluded = object.option(EXCLUDE_OPTION).unwrap_or_default().split(',').map(str::trim);
        let recopies = object.option(RECOPY_OPTION).map_or(Ok(true), parse_bool);
        let reactions = [("pause", Pause), ("keep", Keep), ("drop", Drop)];
        Ok(Options {
            excluded: excluded.filter(|pattern| !pattern.is_empty()).map(str::to_string).collect(),
            recopies: recopies.map_err(|_| refuse_value(RECOPY_OPTION, "be true or false"))?,
            drops_columns: choose_value(object, DROPPED_COLUMNS_OPTION, &[("keep", false), ("drop", true)])?,
            removed_partitions: choose_value(object, REMOVED_PARTITIONS_OPTION, &reactions)?,
            clears_invalid_values: choose_value(object, INVALID_VALUES_OPTION, &[("reject", false), ("null", true)])?,
        })
    }

    pub(crate) fn excludes(&self, name: &RemoteName) -> bool {
        let qualified = show_remote_name(name);
        self.excluded.iter().any(|pattern| match pattern.contains('.') {
            true => matches_pattern(pattern, &qualified),
            false => matches_pattern(pattern, &name.name),
        })
    }
}

/// The first choice is the default.
fn choose_value<T: Copy>(object: &Object, option: &str, choices: &[(&str, T)]) -> Result<T> {
    let given = object.option(option);
    let found = choices.iter().find(|(word, _)| given.is_none_or(|given| given == *word));
    found.map(|(_, value)| *value).ok_or_else(|| {
        let words = Vec::from_iter(choices.iter().map(|(word, _)| *word));
        refuse_value(option, &format!("be one of {}", words.join(", ")))
    })
}

fn refuse_value(option: &str, rule: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("option \"{option}\" must {rule}"))
}

fn matches_pattern(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    inner.and_then(|inner| middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::matches_pattern;

    #[test]
    fn a_star_stands_for_any_text() {
        for (pattern, text, expected) in [
            ("t", "t", true),
            ("t", "tt", false),
            ("*", "", true),
            ("_*_gho", "_订单_gho", true),
            ("a*a", "a", false),
            ("*b*c*", "abxcd", true),
            ("*b*c*", "acxbd", false),
        ] {
            assert_eq!(matches_pattern(pattern, text), expected, "{pattern} {text}");
        }
    }
}
