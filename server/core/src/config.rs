//! Settings of a node. The annotated `server/config.toml`, built into the binary, IS the default; a file, stored values,
//! the environment and then flags are laid over it. A key is known because that file has it, and every
//! layer brings text, so a value is checked in one place whatever it came from.

mod rules;
pub mod stored;
mod table;
mod value;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::objects::S3Options;

pub use self::table::Config;

/// The default settings with their explanation, as `sightline config` prints them.
pub const DEFAULT: &str = include_str!("../../config.toml");

/// What an environment variable of ours begins with.
pub const PREFIX: &str = "SIGHTLINE_";

/// Variables of `./dev` and of the tests, by how they go on.
const NOT_SETTINGS: [&str; 6] = ["BENCH_", "BIN", "CACHE", "DEV_", "IT_", "TEST_"];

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
    pub fn s3_for_files(&self) -> S3Options {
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
    pub fn reload(&self) -> Result<Config> {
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

    fn get<T>(&self, key: &str, parse: impl Fn(&str) -> Option<T>, hint: &str) -> Result<T> {
        let (value, origin) = self.0.get(key).expect("build asks for keys of config.toml only: a test reads it");
        parse(value.trim()).ok_or_else(|| {
            invalid(format!("invalid value for \"{key}\": \"{value}\" ({})", origin.describe(key))).hint(hint)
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
