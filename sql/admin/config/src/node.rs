//! Puts the stored settings into force on this node.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::notify::Pending;
use sightline_context::settings::system::{Parameter, SessionDefault, Source, check_session_default};
use sightline_context::stored::Stored;
use sightline_macros::boxed;
use sightline_storage::catalog::Definition;
use sightline_types::error::Result;
use sightline_types::ids::META_GROUP;
use tracing::{info, warn};

use crate::stored::{StoredSettings, Values, load_or_warn};

/// The channel on which sessions hear of changes.
const CHANNEL: &str = "sightline_config";

/// The settings of the server that runs a database.
pub trait NodeSettings: Send + Sync {
    /// Checks that ALTER SYSTEM may set or reset a key. Returns false if the server has no such key.
    ///
    /// # Errors
    /// 55P02 if SQL may not change it, 22023 for an invalid value.
    fn check_value(&self, name: &str, value: Option<&str>) -> Result<bool>;

    /// Puts into force what can change without a restart, from the stored values and the last reload.
    fn apply_values(&self, database: &Database, stored: &Values) -> Resolution;

    /// Reads the file and the certificates for the next [`apply_values`](NodeSettings::apply_values). It blocks.
    ///
    /// # Errors
    /// If any of them is invalid. Nothing has changed then.
    fn read_files(&self) -> Result<()>;
}

/// The server's keys, once all sources have been combined.
#[derive(Debug, Default)]
pub struct Resolution {
    /// By name.
    pub parameters: Vec<Parameter>,
    /// The keys that are also in the sessions' table of settings.
    pub defaults: Vec<SessionDefault>,
    /// Why a stored value is not used, by name.
    pub unused: BTreeMap<String, String>,
}

/// What is not in force on a node. It is sent as JSON between nodes: fields are never renamed.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    /// Why a stored value is not used, by name.
    pub(crate) unused: BTreeMap<String, String>,
    /// The settings that wait for a restart.
    pub(crate) pending: Vec<String>,
}

#[derive(Default)]
pub(crate) struct Applier {
    pub(crate) server: OnceLock<Arc<dyn NodeSettings>>,
    applied: Mutex<Applied>,
    /// Held during a reload, so that an older state of the file cannot overtake a newer one.
    pub(crate) reloading: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Applied {
    definition: Option<Arc<Definition>>,
    version: u64,
    report: Report,
}

impl Applier {
    pub(crate) fn new(database: &Database) -> Applier {
        let applier = Applier::default();
        applier.apply(database, false);
        applier
    }

    pub(crate) fn of(database: &Database) -> &Applier {
        database.extension()
    }

    /// Applies the catalog's current values, if they have changed or `is_forced`.
    pub(crate) fn apply(&self, database: &Database, is_forced: bool) -> Report {
        let mut applied = self.applied.lock();
        let meta = database.engine.meta();
        let definition = meta.definitions.get(StoredSettings::KIND, 0, "").cloned();
        if definition == applied.definition && !is_forced {
            return applied.report.clone();
        }
        let stored = load_or_warn(&meta);
        let values = stored.open_values(&database.options.secret_key);
        let mut resolution = self.server.get().map(|server| server.apply_values(database, &values)).unwrap_or_default();
        add_session_defaults(&mut resolution, &values);
        let Resolution { parameters, defaults, unused } = resolution;
        let pending = parameters.iter().filter(|parameter| parameter.is_restart_pending);
        let report = Report { unused, pending: pending.map(|parameter| parameter.name.clone()).collect() };
        database.configuration.publish(parameters, defaults, database.engine.clock().now_us());
        // Until the server is attached, its keys look unknown.
        if self.server.get().is_some() {
            log_differences(&applied.report, &report);
        }
        if stored.version() != applied.version {
            info!(version = stored.version(), "stored settings applied");
            notify_listeners(database, &stored.version().to_string());
        }
        *applied = Applied { definition, version: stored.version(), report: report.clone() };
        report
    }
}

/// Adds the stored values that the server has not dealt with.
fn add_session_defaults(resolution: &mut Resolution, values: &Values) {
    for (name, value) in values {
        if resolution.unused.contains_key(name) || resolution.parameters.iter().any(|known| known.name == *name) {
            continue;
        }
        match check_session_default(name, None).and_then(|_| SessionDefault::new(name, value, Source::AlterSystem)) {
            Ok(default) => resolution.defaults.push(default),
            Err(_) => drop(resolution.unused.insert(name.clone(), "This node does not accept it.".to_owned())),
        }
    }
}

fn log_differences(old: &Report, new: &Report) {
    for (name, reason) in new.unused.iter().filter(|(name, reason)| old.unused.get(*name) != Some(*reason)) {
        warn!(name, reason, "a stored setting is not in force");
    }
    for name in new.pending.iter().filter(|name| !old.pending.contains(*name)) {
        warn!(name, "a changed setting waits for a restart");
    }
}

/// Notifies the sessions on this node that listen, in every tenant whose queue has room.
pub(crate) fn notify_listeners(database: &Database, payload: &str) {
    let wake = Arc::default();
    for tenant in database.engine.meta().tenants.values() {
        let mut pending = Pending::default();
        if pending.notify(CHANNEL, payload).and_then(|()| database.notifier.check_room(tenant.id, &pending)).is_ok() {
            database.notifier.send(tenant.id, 0, &wake, pending);
        }
    }
}

/// Lets the server take part from now on, and applies the settings.
pub fn attach_node(database: &Database, server: Arc<dyn NodeSettings>) {
    let applier = Applier::of(database);
    applier.server.get_or_init(|| server);
    applier.applied.lock().report = Report::default();
    applier.apply(database, true);
}

/// Applies the changes that reach this node through the log, until the engine closes.
#[boxed]
pub async fn follow_changes(database: &Database) {
    let mut applied = database.engine.log().applied(META_GROUP);
    // Parts of the server may have started since the last change.
    Applier::of(database).apply(database, true);
    while applied.changed().await.is_ok() {
        Applier::of(database).apply(database, false);
    }
}
