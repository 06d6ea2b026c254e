//! A node's master keys. It accepts all that its key source lists, and the meta catalog says which one it uses.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::secret_key::{SecretKey, is_placeholder};
use sightline_context::stored::Stored;
use sightline_macros::boxed;
use sightline_storage::catalog::{MetaCatalog, ObjectKind};
use sightline_storage::cluster::run_blocking;
use sightline_storage::encryption::{Key, MASTER_KIND};
use sightline_storage::engine::Engine;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::META_GROUP;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

use crate::reseal::reseal_secrets;

const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A transaction that was open during a rotation may still commit a secret under the old key.
const RECHECK_PAUSE: Duration = Duration::from_secs(300);

/// What the server does for a rotation.
pub trait KeyHost: Send + Sync {
    /// Reads the key file or runs the key command. It blocks.
    ///
    /// # Errors
    /// F0000 if that yields no keys.
    fn read_keys(&self) -> Result<Vec<Key>>;

    /// Authenticates peers with these keys from now on.
    ///
    /// # Errors
    /// XX000 if no certificate can be created.
    fn update_peers(&self, keyring: &Keyring) -> Result<()>;
}

/// The fingerprints of all keys that have been in use. The last is the current one.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct KeyHistory {
    pub(crate) fingerprints: Vec<String>,
}

impl Stored for KeyHistory {
    const KIND: &'static str = MASTER_KIND;
    /// The restored server has master keys of its own.
    const IS_RESTORED: bool = false;
}

impl KeyHistory {
    pub(crate) fn load(meta: &MetaCatalog) -> Result<KeyHistory> {
        Ok(KeyHistory::find(&meta.definitions, 0, "")?.unwrap_or_default())
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Keyring {
    pub current: Key,
    pub others: Vec<Key>,
}

impl Keyring {
    /// The current key is the one that the last rotation chose, else the one that opened the directory, else the first.
    ///
    /// # Errors
    /// XX001 if the record of rotations is damaged; XX000 without keys.
    pub fn new(engine: &Engine, keys: &[Key]) -> Result<Keyring> {
        let chosen = KeyHistory::load(&engine.meta())?.fingerprints.pop();
        let current = keys.iter().find(|key| chosen.as_ref().is_some_and(|chosen| *chosen == key.fingerprint()));
        let current =
            current.or_else(|| keys.iter().find(|key| engine.encryption().is_some_and(|e| e.is_wrapped_by(key))));
        let current = current.or(keys.first()).ok_or_else(|| Error::internal("there is no secret key"))?;
        Ok(Keyring { current: current.clone(), others: keys.iter().filter(|key| *key != current).cloned().collect() })
    }

    pub fn build_secret_key(&self) -> SecretKey {
        let key = SecretKey::new(self.current.reveal());
        key.replace_keys(&self.current, &self.others);
        key
    }

    /// Checks that these are the keys of the stored secrets. One that opens is enough, since others may be from a key that was replaced.
    ///
    /// # Errors
    /// F0000 if the node has secrets, and none opens.
    pub fn check_secrets(&self, engine: &Engine) -> Result<()> {
        let (key, mut example) = (self.build_secret_key(), None);
        for tenant in engine.meta().tenants.values() {
            let Ok(snapshot) = engine.snapshot(tenant.id) else { continue };
            let objects = snapshot.catalog.objects.values();
            for secret in objects.filter(|object| object.kind == ObjectKind::Secret && !is_placeholder(object)) {
                if key.open(tenant.id, secret).is_ok() {
                    return Ok(());
                }
                example.get_or_insert_with(|| format!("secret \"{}\" of tenant \"{}\"", secret.name, tenant.name));
            }
        }
        let Some(example) = example else { return Ok(()) };
        Err(Error::new(SqlState::new("F0000"), format!("the master key is not the one that sealed {example}")).hint(
            "Use the server's existing key, and rotate it later. If it is lost, start without encryption and run ALTER SECRET.",
        ))
    }

    fn list_keys(&self) -> Vec<Key> {
        std::iter::once(&self.current).chain(&self.others).cloned().collect()
    }
}

/// Empty in a database without a server.
#[derive(Default)]
pub(crate) struct NodeKeys(OnceLock<Node>);

pub(crate) struct Node {
    host: Arc<dyn KeyHost>,
    state: Mutex<State>,
}

struct State {
    keyring: Keyring,
    /// What the key source listed last.
    listed: Vec<Key>,
}

/// The fingerprints of a node's keys.
#[derive(Serialize, Deserialize)]
pub(crate) struct KeyReport {
    pub(crate) current: String,
    pub(crate) listed: Vec<String>,
}

/// Enables rotations. `keyring` is what the database and the peers were started with.
pub fn attach_node(database: &Database, keyring: Keyring, host: Arc<dyn KeyHost>) {
    let state = Mutex::new(State { listed: keyring.list_keys(), keyring });
    database.extension::<NodeKeys>().0.get_or_init(|| Node { host, state });
}

/// Finishes rotations whose statement was interrupted. It runs until it is dropped.
#[boxed]
pub async fn follow_rotations(database: &Database) {
    let Ok(node) = Node::of(database) else { return };
    let engine = &database.engine;
    let find_version = || engine.meta().definitions.get(MASTER_KIND, 0, "").map(|history| history.version);
    let mut applied = engine.log().applied(META_GROUP);
    loop {
        let version = find_version();
        let pending = if version.is_some() { node.apply_rotation(database).await } else { Ok(0) };
        if let Err(error) = &pending {
            tracing::warn!(%error, "could not finish the rotation of the master key; retrying");
        }
        let next = Instant::now() + if matches!(pending, Ok(0)) { RECHECK_PAUSE } else { RETRY_PAUSE };
        while find_version() == version {
            tokio::select! {
                Ok(()) = applied.changed() => {}
                () = sleep_until(next) => break,
            }
        }
    }
}

impl Node {
    pub(crate) fn of(database: &Database) -> Result<&Node> {
        let unattached = || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the node has no key source");
        database.extension::<NodeKeys>().0.get().ok_or_else(unattached)
    }

    /// Accepts the keys that the source lists now, besides those that the node has.
    pub(crate) async fn load_keys(&self, database: &Database) -> Result<KeyReport> {
        let (mut state, host) = (self.state.lock().await, self.host.clone());
        let (listed, mut keys) = (run_blocking(move || host.read_keys()).await?, state.keyring.list_keys());
        if !listed.contains(&state.keyring.current) {
            // After a crash, the node could not start.
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the key in use is no longer listed")
                .hint("Put it back, add the new key as another line, and remove the old key after the rotation."));
        }
        keys.extend(listed.iter().filter(|key| !state.keyring.others.contains(key)).cloned());
        self.use_keys(database, &mut state, &keys)?;
        state.listed = listed;
        let listed = state.listed.iter().map(Key::fingerprint).collect();
        Ok(KeyReport { current: state.keyring.current.fingerprint(), listed })
    }

    /// Switches to the key that the meta catalog names. Returns how many catalogs still have secrets under other keys.
    pub(crate) async fn apply_rotation(&self, database: &Database) -> Result<usize> {
        let mut state = self.state.lock().await;
        let keys = state.keyring.list_keys();
        self.use_keys(database, &mut state, &keys)?;
        let current = state.keyring.current.clone();
        if let Some(encryption) = database.engine.encryption().filter(|e| !e.is_wrapped_by(&current)).cloned() {
            run_blocking(move || encryption.rotate_master(&current)).await?;
        }
        if state.keyring.others.is_empty() { Ok(0) } else { reseal_secrets(database).await }
    }

    /// Stops accepting the keys that the source no longer lists.
    pub(crate) async fn forget_keys(&self, database: &Database) -> Result<()> {
        let mut state = self.state.lock().await;
        let keys = [std::slice::from_ref(&state.keyring.current), &state.listed].concat();
        self.use_keys(database, &mut state, &keys)
    }

    fn use_keys(&self, database: &Database, state: &mut State, keys: &[Key]) -> Result<()> {
        let keyring = Keyring::new(&database.engine, keys)?;
        if keyring != state.keyring {
            self.host.update_peers(&keyring)?;
            database.options.secret_key.replace_keys(&keyring.current, &keyring.others);
            tracing::info!(
                current = keyring.current.fingerprint(),
                others = keyring.others.len(),
                "master keys changed"
            );
            state.keyring = keyring;
        }
        Ok(())
    }
}
