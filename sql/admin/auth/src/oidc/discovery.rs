//! The endpoints and keys of issuers. A node limits how often it fetches them, whatever tokens arrive.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use serde_json::Value;
use sightline_context::database::Database;
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tracing::warn;
use url::Url;

use super::provider::parse_secure_url;
use super::token::{PublicKey, Token};
use super::{ProviderRequest, Transport};

const MINUTE_US: i64 = 60_000_000;
/// The shortest time between two fetches.
const FETCH_INTERVAL_US: i64 = MINUTE_US;
/// The same after a fetch that failed.
const RETRY_INTERVAL_US: i64 = 5_000_000;
/// Keys are fetched again at this age, so that a withdrawn one stops working.
const REFRESH_AGE_US: i64 = 10 * MINUTE_US;
/// While the provider is unreachable, its keys are used up to this age.
const AGE_MAX_US: i64 = 24 * 60 * MINUTE_US;
/// Further keys are ignored, because a token without a key id is tried against all.
const KEYS_MAX: usize = 32;

/// What a provider publishes.
pub(super) struct Metadata {
    /// None for a provider that only issues tokens to programs.
    pub authorization_endpoint: Option<Url>,
    pub token_endpoint: Option<Url>,
    /// The client's secret goes in the body, because the provider does not take basic authentication.
    pub posts_secret: bool,
    keys: Vec<PublicKey>,
    pub fetched_us: i64,
}

#[derive(Clone, Default)]
pub(super) struct FetchState {
    pub metadata: Option<Arc<Metadata>>,
    /// Why the last attempt failed.
    pub error: Option<String>,
    attempted_us: Option<i64>,
}

impl FetchState {
    fn is_due(&self, now_us: i64) -> bool {
        let interval_us = if self.error.is_some() { RETRY_INTERVAL_US } else { FETCH_INTERVAL_US };
        self.attempted_us.is_none_or(|at| (now_us - at).abs() >= interval_us)
    }

    fn find_metadata(&self, now_us: i64, age_max_us: i64) -> Option<Arc<Metadata>> {
        self.metadata.clone().filter(|metadata| now_us - metadata.fetched_us < age_max_us)
    }
}

#[derive(Default)]
struct Issuer {
    state: Mutex<FetchState>,
    /// Held during a fetch.
    fetching: Arc<tokio::sync::Mutex<()>>,
}

/// The node's cache, by issuer URL. Tenants with the same issuer share an entry.
#[derive(Default)]
pub(super) struct Issuers {
    pub transport: OnceLock<Arc<dyn Transport>>,
    known: Mutex<HashMap<String, Arc<Issuer>>>,
}

impl Issuers {
    pub(super) fn read_state(&self, issuer: &str) -> FetchState {
        self.known.lock().get(issuer).map(|issuer| issuer.state.lock().clone()).unwrap_or_default()
    }

    pub(super) fn find_transport(&self) -> Result<Arc<dyn Transport>, String> {
        self.transport.get().cloned().ok_or_else(|| "this node makes no outbound connections".to_string())
    }

    fn find_or_add(&self, issuer: &str, now_us: i64) -> Arc<Issuer> {
        let mut known = self.known.lock();
        if !known.contains_key(issuer) {
            known.retain(|_, issuer| issuer.state.lock().attempted_us.is_none_or(|at| now_us - at < AGE_MAX_US));
        }
        known.entry(issuer.to_string()).or_default().clone()
    }
}

/// The metadata of an issuer, from the cache if it is recent.
pub(super) async fn load_metadata(database: &Database, url: &str) -> Result<Arc<Metadata>, String> {
    let (issuers, now_us) = (database.extension::<Issuers>(), database.engine.clock().now_us());
    let state = issuers.read_state(url);
    if let Some(metadata) = state.find_metadata(now_us, REFRESH_AGE_US) {
        return Ok(metadata);
    }
    let Some(metadata) = state.find_metadata(now_us, AGE_MAX_US).filter(|_| state.error.is_some()) else {
        return refresh_metadata(database, url).await;
    };
    // During an outage of the provider, logins do not wait for each attempt to time out.
    let issuer = issuers.find_or_add(url, now_us);
    if let Ok(guard) = issuer.fetching.clone().try_lock_owned() {
        start_fetch(database, url, &issuer, guard)?;
    }
    Ok(metadata)
}

/// An error means that it is not known, because the newest keys are not.
pub(super) async fn verify_signature(database: &Database, issuer: &str, token: &Token<'_>) -> Result<bool, String> {
    let cached = load_metadata(database, issuer).await?;
    if token.is_signed_by(&cached.keys) {
        return Ok(true);
    }
    // The provider may have a new key.
    let newest = refresh_metadata(database, issuer).await?;
    if !Arc::ptr_eq(&cached, &newest) && token.is_signed_by(&newest.keys) {
        return Ok(true);
    }
    database.extension::<Issuers>().read_state(issuer).error.map_or(Ok(false), Err)
}

/// Fetches the metadata if that is due, and returns the newest that is usable.
async fn refresh_metadata(database: &Database, url: &str) -> Result<Arc<Metadata>, String> {
    let now_us = database.engine.clock().now_us();
    let issuer = database.extension::<Issuers>().find_or_add(url, now_us);
    let guard = issuer.fetching.clone().lock_owned().await;
    if let Some(fetch) = start_fetch(database, url, &issuer, guard)? {
        fetch.await.map_err(|e| e.to_string())?;
    }
    let state = issuer.state.lock();
    state.find_metadata(now_us, AGE_MAX_US).ok_or_else(|| state.error.clone().unwrap_or_default())
}

/// Starts a fetch if one is due. It is a task, so a client that leaves does not waste the attempt.
fn start_fetch(
    database: &Database,
    url: &str,
    issuer: &Arc<Issuer>,
    guard: OwnedMutexGuard<()>,
) -> Result<Option<JoinHandle<()>>, String> {
    let now_us = database.engine.clock().now_us();
    if !issuer.state.lock().is_due(now_us) {
        return Ok(None);
    }
    let (transport, issuer, url) = (database.extension::<Issuers>().find_transport()?, issuer.clone(), url.to_string());
    Ok(Some(tokio::spawn(async move {
        let started = Instant::now();
        let fetched = fetch_metadata(&*transport, &url, now_us).await;
        let mut state = issuer.state.lock();
        // The pause begins now, or each request that has waited for a timeout would start another attempt.
        state.attempted_us = Some(now_us + started.elapsed().as_micros() as i64);
        match fetched {
            Ok(metadata) => {
                state.error = metadata.keys.is_empty().then(|| "the key set has no usable signing key".to_string());
                state.metadata = Some(Arc::new(metadata));
            }
            Err(error) => {
                warn!(issuer = url, error, "could not fetch the keys of an identity provider");
                state.error = Some(error);
            }
        }
        drop(guard);
    })))
}

async fn fetch_json(transport: &dyn Transport, url: Url, what: &str) -> Result<Value, String> {
    let response = transport.send(ProviderRequest { url, form: None, authorization: None }).await;
    match response.map_err(|error| format!("cannot fetch the {what}: {error}"))? {
        (200, body) => serde_json::from_slice(&body).map_err(|_| format!("the {what} is not JSON")),
        (status, _) => Err(format!("the request for the {what} returned status {status}")),
    }
}

async fn fetch_metadata(transport: &dyn Transport, issuer: &str, now_us: i64) -> Result<Metadata, String> {
    let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
    let url = parse_secure_url(&url).ok_or("the issuer is not an https URL")?;
    let document = fetch_json(transport, url, "discovery document").await?;
    if document["issuer"].as_str() != Some(issuer) {
        return Err("the discovery document names another issuer".to_string());
    }
    let read_endpoint = |name: &str| document[name].as_str().and_then(parse_secure_url);
    let keys_url = read_endpoint("jwks_uri").ok_or("the discovery document has no https URL in jwks_uri")?;
    let key_set = fetch_json(transport, keys_url, "key set").await?;
    let keys = key_set["keys"].as_array().ok_or("the key set has no array of keys")?;
    let has_method = |name: &str| {
        let methods = document["token_endpoint_auth_methods_supported"].as_array();
        methods.is_some_and(|methods| methods.iter().any(|method| method.as_str() == Some(name)))
    };
    Ok(Metadata {
        authorization_endpoint: read_endpoint("authorization_endpoint"),
        token_endpoint: read_endpoint("token_endpoint"),
        posts_secret: has_method("client_secret_post") && !has_method("client_secret_basic"),
        keys: keys.iter().filter_map(PublicKey::parse).take(KEYS_MAX).collect(),
        fetched_us: now_us,
    })
}
