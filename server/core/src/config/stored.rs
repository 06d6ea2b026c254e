//! Lays the values of ALTER SYSTEM over a node's own settings, and describes the result.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_config::{REDACTED, Values, is_secret_setting};
use sightline_sql::settings::system::{Parameter, Source};
use sightline_storage::error::{Error, Result, SqlState};

use super::rules::find_rule;
use super::{Config, DEFAULT, Layers, Origin};

/// The defaults with one key changed.
fn parse_key(key: &str, text: &str) -> Result<Config> {
    let mut layers = Layers::defaults();
    layers.set(key, text.to_owned(), Origin::Stored);
    layers.build()
}

/// Checks that ALTER SYSTEM may set or reset a key. Returns false if there is no such key.
///
/// # Errors
/// 55P02 for a key that is the node's own, 22023 for an invalid value.
pub fn check_value(key: &str, value: Option<&str>) -> Result<bool> {
    if !Layers::defaults().0.contains_key(key) {
        return Ok(false);
    }
    let Some(rule) = find_rule(key).filter(|rule| rule.is_stored) else {
        return Err(Error::new(
            SqlState::new("55P02"),
            format!("parameter \"{key}\" cannot be changed by ALTER SYSTEM"),
        )
        .hint("Set it in the configuration file or the environment of each node."));
    };
    let Some(text) = value else { return Ok(true) };
    let hint = match (parse_key(key, text), &rule.bound) {
        (Ok(parsed), Some(bound)) if !(bound.holds)(&parsed) => bound.hint,
        (Ok(_), _) => return Ok(true),
        (Err(_), bound) => bound.as_ref().map_or(rule.hint, |bound| bound.hint),
    };
    let message = format!("invalid value for parameter \"{key}\": \"{}\"", redact_value(key, text));
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).hint(hint))
}

fn redact_value(key: &str, text: &str) -> String {
    if is_secret_setting(key) && !text.is_empty() { REDACTED } else { text }.to_owned()
}

/// What a node would run with after a restart.
pub struct Wanted {
    layers: Layers,
    /// Why a stored value is not among them, by name.
    pub unused: BTreeMap<String, String>,
}

impl Wanted {
    /// `own` has the node's file, environment and flags.
    pub fn new(own: &Config, stored: &Values) -> Wanted {
        let (mut layers, mut unused) = (Layers::clone(&own.sources.layers), BTreeMap::new());
        for (key, text) in stored {
            let reason = match layers.0.get(key) {
                _ if own.ignore_stored_settings => "The setting ignore_stored_settings is on.".to_owned(),
                // The default of a session's setting.
                None => continue,
                Some((_, origin)) if origin.overrides_stored() => format!("The {} overrides it.", origin.describe(key)),
                Some(_) if check_value(key, Some(text)).is_err() => "This node does not accept it.".to_owned(),
                Some(_) => {
                    layers.set(key, text.clone(), Origin::Stored);
                    continue;
                }
            };
            unused.insert(key.clone(), reason);
        }
        Wanted { layers, unused }
    }

    /// Changes what can change now: at the start that is every key with a rule. Returns the keys that need a restart.
    pub fn update_config(&self, config: &mut Config, is_starting: bool) -> Vec<String> {
        let (mut in_force, mut pending) = (Layers::clone(&config.sources.layers), Vec::new());
        for (key, (text, origin)) in &self.layers.0 {
            let old = in_force.0.get(key).map_or("", |(old, _)| old.as_str());
            let is_settled = old == text
                || find_rule(key).is_some_and(|rule| match parse_key(key, text) {
                    Ok(parsed) if rule.is_live || is_starting => {
                        (rule.copy)(config, &parsed);
                        true
                    }
                    // Such as 1GB and 1024MiB.
                    Ok(parsed) => parse_key(key, old).is_ok_and(|old| old == parsed),
                    Err(_) => false,
                });
            if is_settled {
                in_force.set(key, text.clone(), origin.clone());
            } else {
                pending.push(key.clone());
            }
        }
        config.sources.layers = Arc::new(in_force);
        pending
    }
}

impl Config {
    /// The settings to start with, given the node's own and the stored ones.
    pub fn add_stored(&self, stored: &Values) -> Config {
        let mut config = self.clone();
        Wanted::new(self, stored).update_config(&mut config, true);
        config
    }

    /// The keys and their values in force, by name.
    pub fn list_parameters(&self, pending: &[String]) -> Vec<Parameter> {
        let (defaults, mut comments) = (Layers::defaults(), read_comments());
        let describe = |(key, (text, origin)): (&String, &(String, Origin))| Parameter {
            name: key.clone(),
            value: redact_value(key, text),
            default: defaults.0.get(key).map(|(text, _)| text.clone()).unwrap_or_default(),
            description: comments.remove(key.as_str()).unwrap_or_default(),
            source: match origin {
                Origin::Default => Source::Default,
                Origin::File(_) => Source::File,
                Origin::Stored => Source::AlterSystem,
                Origin::Environment => Source::Environment,
                Origin::Flag => Source::Flag,
            },
            is_live: find_rule(key).is_some_and(|rule| rule.is_live),
            is_restart_pending: pending.contains(key),
        };
        self.sources.layers.0.iter().map(describe).collect()
    }
}

/// The comment above each key of the built-in file.
fn read_comments() -> BTreeMap<&'static str, String> {
    let (mut comments, mut lines) = (BTreeMap::new(), Vec::new());
    for line in DEFAULT.lines() {
        if let Some(text) = line.strip_prefix('#') {
            lines.push(text.trim());
            continue;
        }
        if let Some((key, _)) = line.split_once(" = ") {
            comments.insert(key, lines.join(" "));
        }
        lines.clear();
    }
    comments
}
