//! One table of settings ([`all`]) that drives SET, SHOW, RESET, `current_setting` and `pg_settings`.
//!
//! A session holds a [`Settings`] behind an `Arc`; a statement keeps the one it started with. Values are kept in the form
//! that SHOW prints; what the engine asks often is kept resolved beside them.

mod accepted;
mod branding;
pub mod page;
pub mod system;
mod table;
mod value;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use hashbrown::HashMap;
use sightline_credentials::login::Scope;
use sightline_types::codec::{DEFAULT_TEXT_SEARCH_CONFIG, Format, SimilarityThresholds, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::keywords::quote_ignoring_keywords;
use sightline_types::zone::Zone;

use self::system::SystemSettings;
pub use self::table::ISOLATION;
pub use self::value::{in_unit, significant};

/// The startup parameter that decides where a session runs, and so cannot be set later.
const REPLICA_LAG: &str = "replica_lag";

/// A former setting that old dumps turn off. As in PostgreSQL it is not listed, and cannot be turned on.
const WITH_OIDS: &str = "default_with_oids";

/// A later setting that pg_dump and pg_restore turn off since version 17. It is not listed either, and cannot be turned on.
const TRANSACTION_TIMEOUT: &str = "transaction_timeout";

/// One setting as the table describes it.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// As SHOW ALL prints it; matched in any case.
    pub name: &'static str,
    pub kind: Kind,
    pub default: &'static str,
    /// Sent by ParameterStatus when it changes.
    pub reported: bool,
    /// Who may change it, and when.
    pub context: Context,
    /// False if it is only taken: nothing here depends on it.
    pub effect: bool,
    /// As in `pg_settings.category`.
    pub category: &'static str,
    pub description: &'static str,
}

/// Who may change a setting, in the words of `pg_settings.context`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Context {
    /// Nobody.
    Internal,
    /// The one who starts the node.
    Postmaster,
    Superuser,
    User,
}

/// What values a setting takes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Bool,
    /// Whole numbers in a range, in a unit.
    Integer(i64, i64, Unit),
    Real(f64, f64, Unit),
    Text,
    /// One of the words.
    Enum(&'static [&'static str]),
    /// A list of names, like `search_path`.
    Names,
    TimeZone,
    DateStyle,
    Encoding,
    /// Text whose characters outside of ASCII become `?`, at most 63 bytes.
    ApplicationName,
}

/// What a number counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    None,
    Milliseconds,
    Seconds,
    Minutes,
    Bytes,
    Kilobytes,
    Megabytes,
    /// Pages of 8 kB.
    Pages,
}

/// Whose rights the session has said that it takes. These two are settings in PostgreSQL, too: they end with the transaction
/// that SET LOCAL was said in, and a rollback takes them back.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Acting {
    /// SET SESSION AUTHORIZATION; none for who connected.
    pub session: Option<Actor>,
    /// SET ROLE; none for `session`.
    pub role: Option<Actor>,
}

/// A role whose rights a session takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Actor {
    pub id: RoleId,
    pub name: Arc<str>,
    pub superuser: bool,
}

/// The settings `audit` and `audit_sync`.
#[derive(Clone, Copy, Debug, Default)]
pub struct AuditSettings {
    pub reads: bool,
    pub writes: bool,
    pub is_sync: bool,
}

/// A session's settings.
#[derive(Clone, Debug)]
pub struct Settings {
    values: Values,
    /// What RESET goes back to: defaults, changed by what the client said when it connected.
    initial: Values,
    /// The positions of the values that the tenant, the role or the client gave when the session opened.
    pinned: BTreeSet<usize>,
    /// The positions of the values that SET has given since.
    assigned: BTreeSet<usize>,
    system: Arc<SystemSettings>,
    /// Settings with a dot in their name, which programs make up.
    custom: BTreeMap<String, String>,
    search_path: Vec<String>,
    zone: Zone,
    style: Style,
    statement_timeout_ms: u64,
    lock_timeout_ms: u64,
    logged_from: Option<Duration>,
    idle_in_transaction_ms: u64,
    idle_session_ms: u64,
    statement_memory: Option<u64>,
    temp_files: Option<u64>,
    format_key: Arc<str>,
    planning: Arc<str>,
    scope: Scope,
    acting: Acting,
    audit: AuditSettings,
}

/// Values by their position in [`all`]. Only those are held that were set: a session changes a handful of some hundreds.
#[derive(Clone, Debug, Default)]
struct Values(BTreeMap<usize, Arc<str>>);

impl std::ops::Index<usize> for Values {
    type Output = Arc<str>;

    fn index(&self, n: usize) -> &Arc<str> {
        static DEFAULTS: LazyLock<Vec<Arc<str>>> =
            LazyLock::new(|| all().iter().map(|s| value::initial(s).into()).collect());
        self.0.get(&n).unwrap_or(&DEFAULTS[n])
    }
}

impl std::ops::IndexMut<usize> for Values {
    fn index_mut(&mut self, n: usize) -> &mut Arc<str> {
        let present = self[n].clone();
        self.0.entry(n).or_insert(present)
    }
}

static POSITIONS: LazyLock<BTreeMap<String, usize>> =
    LazyLock::new(|| all().iter().enumerate().map(|(n, s)| (s.name.to_lowercase(), n)).collect());

/// By the names as the table has them, which is how they are mostly asked for.
static WRITTEN: LazyLock<HashMap<&'static str, usize>> =
    LazyLock::new(|| all().iter().enumerate().map(|(n, s)| (s.name, n)).collect());

static ALL: LazyLock<Vec<&'static Setting>> =
    LazyLock::new(|| table::SETTINGS.iter().chain(accepted::SETTINGS.iter()).collect());

/// All settings.
pub fn all() -> &'static [&'static Setting] {
    &ALL
}

fn position(name: &str) -> Option<usize> {
    WRITTEN.get(name).or_else(|| POSITIONS.get(&name.to_lowercase())).copied()
}

/// The setting with this name, in any case.
pub fn find(name: &str) -> Option<&'static Setting> {
    position(name).map(|n| ALL[n])
}

impl Default for Settings {
    fn default() -> Settings {
        let mut settings = Settings {
            initial: Values::default(),
            values: Values::default(),
            pinned: BTreeSet::new(),
            assigned: BTreeSet::new(),
            system: Arc::default(),
            custom: BTreeMap::new(),
            search_path: Vec::new(),
            zone: Zone::UTC,
            style: Style::default(),
            statement_timeout_ms: 0,
            lock_timeout_ms: 0,
            logged_from: None,
            idle_in_transaction_ms: 0,
            idle_session_ms: 0,
            statement_memory: None,
            temp_files: None,
            format_key: "".into(),
            planning: "".into(),
            scope: Scope::All,
            acting: Acting::default(),
            audit: AuditSettings::default(),
        };
        settings.resolve();
        settings
    }
}

impl Settings {
    /// The value as SHOW prints it.
    pub fn get(&self, name: &str) -> Option<&str> {
        match position(name) {
            Some(n) => Some(&self.values[n]),
            None if name.eq_ignore_ascii_case(WITH_OIDS) => Some("off"),
            None if name.eq_ignore_ascii_case(TRANSACTION_TIMEOUT) => Some("0"),
            None if name.eq_ignore_ascii_case("role") => Some(self.role()),
            None => self.custom.get(&name.to_lowercase()).map(String::as_str).or_else(|| self.find_node_value(name)),
        }
    }

    /// The value as SHOW prints it.
    ///
    /// # Errors
    /// 42704 if there is no such setting, 42501 for a setting of the node unless the role is a superuser.
    pub fn show(&self, name: &str) -> Result<&str> {
        self.get(name).ok_or_else(|| match self.system.find_parameter(name) {
            Some(_) => Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("must be superuser to examine \"{name}\"")),
            None => unrecognized(name),
        })
    }

    /// SET. `values` are the comma separated ones, as plain text; none is DEFAULT.
    ///
    /// # Errors
    /// 42704 for an unknown name, 22023 for a value it does not take, 55P02 for what cannot be changed.
    pub fn set(&mut self, name: &str, values: Option<&[String]>) -> Result<()> {
        let Some(n) = position(name) else { return self.set_custom(name, values) };
        let setting = ALL[n];
        self.may_change(setting)?;
        let value: Arc<str> = match values {
            Some(values) => value::checked(setting, name, values, &self.values[n], &self.initial[n])?.into(),
            None => self.initial[n].clone(),
        };
        if setting.name == "transaction_read_only" && &*value == "off" && self.is_on("in_hot_standby") {
            return Err(Error::unsupported("cannot set transaction read-write mode during recovery"));
        }
        self.values[n] = value;
        match values {
            Some(_) => self.assigned.insert(n),
            None => self.assigned.remove(&n),
        };
        self.resolve();
        Ok(())
    }

    /// As [`set`](Settings::set), by one text, as `set_config` does: a list of names stays as it is spelled.
    ///
    /// # Errors
    /// The same.
    pub fn set_text(&mut self, name: &str, text: Option<&String>) -> Result<()> {
        self.set(name, text.map(std::slice::from_ref))?;
        if let Some((n, text)) = position(name).filter(|n| matches!(ALL[*n].kind, Kind::Names)).zip(text) {
            self.values[n] = text.clone().into();
            self.resolve();
        }
        Ok(())
    }

    fn may_change(&self, setting: &Setting) -> Result<()> {
        let name = setting.name;
        let (code, text) = match setting.context {
            Context::User => return Ok(()),
            Context::Superuser if self.is_on("is_superuser") => return Ok(()),
            Context::Superuser => {
                (SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied to set parameter \"{name}\""))
            }
            Context::Internal => (SqlState::new("55P02"), format!("parameter \"{name}\" cannot be changed")),
            Context::Postmaster => {
                let text = format!("parameter \"{name}\" cannot be changed without restarting the server");
                (SqlState::new("55P02"), text)
            }
        };
        Err(Error::new(code, text))
    }

    fn set_custom(&mut self, name: &str, values: Option<&[String]>) -> Result<()> {
        let valid = |part: &str| {
            part.chars().next().is_some_and(|c| c.is_alphabetic() || c == '_')
                && part.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '$')
        };
        if self.system.find_parameter(name).is_some() {
            return Err(Error::new(SqlState::new("55P02"), format!("parameter \"{name}\" cannot be changed now"))
                .detail("It is a setting of the server, not of a session."));
        }
        if name.eq_ignore_ascii_case(WITH_OIDS) {
            return values.map_or(Ok(()), |values| value::check_without_oids(name, &values.join(", ")));
        }
        if name.eq_ignore_ascii_case(TRANSACTION_TIMEOUT) {
            return values.map_or(Ok(()), |values| value::check_without_timeout(name, &values.join(", ")));
        }
        if !name.contains('.') {
            return Err(unrecognized(name));
        }
        if !name.split('.').all(valid) {
            let text = format!("invalid configuration parameter name \"{name}\"");
            let detail = "Custom parameter names must be two or more simple identifiers separated by dots.";
            return Err(Error::new(SqlState::new("42602"), text).detail(detail));
        }
        match values {
            Some(values) => self.custom.insert(name.to_lowercase(), values.join(", ")),
            // The name stays known.
            None => self.custom.insert(name.to_lowercase(), String::new()),
        };
        Ok(())
    }

    /// RESET; with no name, all that SET can change.
    ///
    /// # Errors
    /// 42704 for an unknown name, 55P02 for what cannot be changed.
    pub fn reset(&mut self, name: Option<&str>) -> Result<()> {
        match name {
            Some(name) => self.set(name, None),
            None => {
                for (n, setting) in all().iter().enumerate() {
                    let transaction = setting.name.starts_with("transaction_");
                    let is_set = self.values[n] != self.initial[n] || self.assigned.contains(&n);
                    if !transaction && is_set && self.may_change(setting).is_ok() {
                        self.values[n] = self.initial[n].clone();
                        self.assigned.remove(&n);
                    }
                }
                self.custom.values_mut().for_each(String::clear);
                self.resolve();
                Ok(())
            }
        }
    }

    /// Sets what SET refuses, like `is_superuser`, and makes it what RESET goes back to.
    pub fn force(&mut self, name: &str, value: impl Into<Arc<str>>) {
        if let Some(n) = position(name) {
            self.values[n] = value.into();
            self.initial[n] = self.values[n].clone();
            self.resolve();
        }
    }

    /// Separates the session's cached plans from those of other scopes, since privileges are checked while planning.
    pub fn set_scope(&mut self, scope: Scope) {
        if std::mem::replace(&mut self.scope, scope) != scope {
            self.resolve();
        }
    }

    /// The settings with a dot in their name, which programs make up.
    pub fn list_custom(&self) -> impl Iterator<Item = (&str, &str)> {
        self.custom.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Whose rights the session takes.
    pub fn acting(&self) -> &Acting {
        &self.acting
    }

    /// What SET ROLE said.
    fn role(&self) -> &str {
        self.acting.role.as_ref().map_or("none", |role| &*role.name)
    }

    /// SET ROLE and SET SESSION AUTHORIZATION. `login` is who connected.
    pub fn act_as(&mut self, acting: Acting, login: &Actor) {
        let session = acting.session.as_ref().unwrap_or(login);
        let superuser = acting.role.as_ref().unwrap_or(session).superuser;
        self.force("session_authorization", session.name.clone());
        self.force("is_superuser", if superuser { "on" } else { "off" });
        self.acting = acting;
    }

    /// Makes the present values what RESET goes back to: they came with the connection.
    pub fn keep_as_initial(&mut self) {
        self.initial = self.values.clone();
        self.pinned.append(&mut self.assigned);
    }

    /// All settings with their values, ordered by name.
    pub fn all(&self) -> impl Iterator<Item = (&'static Setting, &str)> {
        POSITIONS.values().map(|n| (ALL[*n], &*self.values[*n]))
    }

    /// The value that RESET would go back to.
    pub fn reset_value(&self, name: &str) -> Option<&str> {
        position(name).map(|n| &*self.initial[n])
    }

    /// Parameters that clients are told of, in the order of the table.
    pub fn reported(&self) -> Vec<(&'static str, String)> {
        let reported = all().iter().enumerate().filter(|(_, s)| s.reported);
        reported.map(|(n, s)| (s.name, self.values[n].to_string())).collect()
    }

    /// The schemas of `search_path`, folded; `$user` as it is.
    pub fn search_path(&self) -> Vec<String> {
        self.search_path.clone()
    }

    /// The names in the text of a list such as `search_path`, folded unless quoted.
    pub fn names(text: &str) -> Vec<String> {
        value::names(text)
    }

    /// The text of a list of names as it is stored. Unlike SHOW, it does not quote keywords.
    pub fn list(names: &[String]) -> String {
        names.iter().map(|name| quote_ignoring_keywords(name)).collect::<Vec<_>>().join(", ")
    }

    /// The name of the time zone.
    pub fn time_zone(&self) -> &str {
        self.get("TimeZone").unwrap_or("UTC")
    }

    /// The time zone.
    pub fn zone(&self) -> Zone {
        self.zone
    }

    /// A moment (microseconds since 1970 UTC) as local time, in the same unit.
    pub fn local_us(&self, utc_us: i64) -> i64 {
        utc_us.saturating_add(i64::from(self.zone.offset_at(utc_us)) * 1_000_000)
    }

    /// How long a statement may run, if limited.
    #[inline]
    pub fn statement_timeout(&self) -> Option<Duration> {
        (self.statement_timeout_ms > 0).then(|| Duration::from_millis(self.statement_timeout_ms))
    }

    /// How long a statement may wait for an advisory lock, if limited.
    #[inline]
    pub fn lock_timeout(&self) -> Option<Duration> {
        (self.lock_timeout_ms > 0).then(|| Duration::from_millis(self.lock_timeout_ms))
    }

    /// How long a statement must take to be written to the log, if any is.
    pub fn logged_from(&self) -> Option<Duration> {
        self.logged_from
    }

    /// How long a client may be idle, in a transaction block or outside of one, if limited.
    pub fn idle_timeout(&self, in_transaction: bool) -> Option<Duration> {
        let ms = if in_transaction { self.idle_in_transaction_ms } else { self.idle_session_ms };
        (ms > 0).then(|| Duration::from_millis(ms))
    }

    /// The most bytes of memory that a statement may hold, if limited.
    #[inline]
    pub fn statement_memory(&self) -> Option<u64> {
        self.statement_memory
    }

    /// The most bytes of temporary files that a statement may write, if limited.
    #[inline]
    pub fn temp_files(&self) -> Option<u64> {
        self.temp_files
    }

    /// What the session reports to the audit log besides what is always reported.
    #[inline]
    pub fn audit(&self) -> AuditSettings {
        self.audit
    }

    /// True if the boolean setting is on.
    #[inline]
    pub fn is_on(&self, name: &str) -> bool {
        self.get(name) == Some("on")
    }

    /// Whether the session is set up to take a logical dump: a read-only transaction that asks for a stable row order and exact
    /// floats. It sees the dump catalog, unless `sightline.dump_format` is `postgresql`.
    pub fn takes_dump(&self) -> bool {
        !self.is_on("synchronize_seqscans")
            && self.is_on("transaction_read_only")
            && self.get("extra_float_digits") == Some("3")
            && self.get("sightline.dump_format") != Some("postgresql")
    }

    /// Whether the session is set up as the header of a dump does it.
    pub fn restores_dump(&self) -> bool {
        self.search_path.iter().all(String::is_empty) && !self.is_on("check_function_bodies")
    }

    /// The output settings.
    pub fn format(&self) -> Format {
        let text = |name: &str| self.get(name).unwrap_or_default().to_string();
        let number = |name: &str| self.get(name).and_then(|value| value.parse().ok()).unwrap_or_default();
        Format {
            time_zone: text("TimeZone"),
            date_style: text("DateStyle"),
            interval_style: text("IntervalStyle"),
            extra_float_digits: text("extra_float_digits").parse().unwrap_or(1),
            bytea_output: text("bytea_output"),
            client_encoding: text("client_encoding"),
            array_nulls: self.is_on("array_nulls"),
            similarity: SimilarityThresholds {
                whole: number("pg_trgm.similarity_threshold"),
                word: number("pg_trgm.word_similarity_threshold"),
                strict_word: number("pg_trgm.strict_word_similarity_threshold"),
            },
            text_search_config: match self.get("default_text_search_config") {
                // A style is cloned for each statement, which allocates nothing for the default.
                None | Some(DEFAULT_TEXT_SEARCH_CONFIG) => DEFAULT_TEXT_SEARCH_CONFIG.into(),
                Some(name) => name.to_string().into(),
            },
        }
    }

    /// Differs if [`format`](Settings::format) does.
    pub fn format_key(&self) -> &Arc<str> {
        &self.format_key
    }

    /// Differs if a setting does that plans hang on.
    pub fn planning(&self) -> &Arc<str> {
        &self.planning
    }

    /// The output settings as the codec takes them.
    pub fn style(&self) -> &Style {
        &self.style
    }

    /// Works out again what is kept resolved.
    fn resolve(&mut self) {
        self.search_path = value::names(self.get("search_path").unwrap_or_default());
        let format = self.format();
        self.style = Style::new(&format);
        let key = format!("{format:?}");
        if *self.format_key != *key {
            self.format_key = key.into();
        }
        let planning = format!("{} {:?} {}", self.format_key, self.search_path, self.is_on("row_security"));
        let planning = format!("{planning} {} {}", self.scope.name(), self.is_on("transform_null_equals"));
        let planning = planning + self.get("chart.palette").unwrap_or_default();
        if *self.planning != *planning {
            self.planning = planning.into();
        }
        self.zone = self.style.zone;
        let ms = |name| {
            let value = self.get(name).and_then(|v| value::number(v, Unit::Milliseconds).ok());
            value.map_or(0, |ms| ms as u64)
        };
        let (statement, lock) = (ms("statement_timeout"), ms("lock_timeout"));
        let (in_transaction, session) = (ms("idle_in_transaction_session_timeout"), ms("idle_session_timeout"));
        (self.statement_timeout_ms, self.lock_timeout_ms) = (statement, lock);
        (self.idle_in_transaction_ms, self.idle_session_ms) = (in_transaction, session);
        // -1 is none, and 0 all.
        let logged = self.get("log_min_duration_statement").and_then(|v| value::number(v, Unit::Milliseconds).ok());
        self.logged_from = logged.filter(|ms| *ms >= 0.0).map(|ms| Duration::from_millis(ms as u64));
        self.statement_memory = self.get("statement_memory_limit").and_then(kilobytes).filter(|bytes| *bytes > 0);
        self.temp_files = self.get("temp_file_limit").and_then(kilobytes);
        let audits = |class| self.get("audit").is_some_and(|classes| classes.contains(class));
        self.audit =
            AuditSettings { reads: audits("read"), writes: audits("write"), is_sync: self.is_on("audit_sync") };
    }
}

/// The bytes of a value that counts kilobytes; none if it is negative, which stands for no limit.
pub fn kilobytes(shown: &str) -> Option<u64> {
    let kilobytes = value::number(shown, Unit::Kilobytes).ok().filter(|n| *n >= 0.0)?;
    Some((kilobytes * 1024.0) as u64)
}

/// For how many microseconds a tenant with these settings retains audit events; none for ever.
pub fn find_audit_retention_us(tenant_settings: &[(String, String)]) -> Option<i64> {
    let own = tenant_settings.iter().find(|(name, _)| name == "audit_retention").map(|(_, value)| value.as_str());
    let seconds = value::number(own.or_else(|| Some(find("audit_retention")?.default))?, Unit::Seconds).ok()?;
    (seconds >= 1.0).then_some(seconds as i64 * 1_000_000)
}

/// Bytes as a setting that counts kilobytes shows them.
pub fn in_kilobytes(bytes: u64) -> String {
    value::shown(i64::try_from(bytes >> 10).unwrap_or(i64::MAX), Unit::Kilobytes)
}

fn unrecognized(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("unrecognized configuration parameter \"{name}\""))
}

/// Reads `replica_lag` from startup parameters: its value as SHOW prints it, and as a duration. None unless it is 0 or more.
///
/// # Errors
/// 22023 for a value that it does not take.
pub fn find_replica_lag(parameters: &[(String, String)]) -> Result<Option<(String, Duration)>> {
    let Some((name, text)) = parameters.iter().rfind(|(name, _)| name.eq_ignore_ascii_case(REPLICA_LAG)) else {
        return Ok(None);
    };
    let setting = find(REPLICA_LAG).expect("it is in the table");
    let shown = value::checked(setting, name, std::slice::from_ref(text), setting.default, setting.default)?;
    let ms = value::number(&shown, Unit::Milliseconds).ok().filter(|ms| *ms >= 0.0);
    Ok(ms.map(|ms| (shown, Duration::from_millis(ms as u64))))
}

/// What a parameter of the startup message sets. Unknown ones are errors, as in PostgreSQL.
pub fn at_startup(settings: &mut Settings, name: &str, value: &str) -> Result<()> {
    if name.eq_ignore_ascii_case(REPLICA_LAG) {
        return Ok(());
    }
    let list = name.eq_ignore_ascii_case("search_path");
    let values = if list { Settings::names(value) } else { vec![value.to_string()] };
    settings.set(name, Some(&values))
}

#[cfg(test)]
mod tests;
