//! The authorization code flow, with PKCE, state and nonce.
//!
//! No node stores a login in progress. The browser carries it, sealed by the cluster's key, so any node can finish it.

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sightline_context::database::Database;
use sightline_context::login::External;
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_context::user::record_refusal;
use sightline_macros::boxed;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::password::random;
use tracing::warn;
use url::Url;
use url::form_urlencoded::{Serializer, byte_serialize};

use super::discovery::{Issuers, load_metadata};
use super::provider::Provider;
use super::statement::missing;
use super::token::Token;
use super::{ExternalUser, NO_ROLE, ProviderRequest, authenticate, find_snapshot, refuse_token};
use crate::realm::{Realm, TRIES_MAX, report_contention};

/// How long a user may take at the provider.
pub const LOGIN_SECONDS_MAX: u64 = 600;

/// A login in progress.
#[derive(Serialize, Deserialize)]
struct PendingLogin {
    provider: u32,
    state: String,
    nonce: String,
    verifier: String,
    redirect_uri: String,
    return_to: Option<String>,
    expires_us: i64,
}

/// The start of a login.
pub struct Redirect {
    /// The provider's login page.
    pub url: Url,
    /// What the browser must present at the callback.
    pub ticket: String,
    /// What the provider passes to the callback.
    pub state: String,
}

/// What a browser brings back from the provider.
pub struct Callback<'a> {
    pub ticket: &'a str,
    pub state: &'a str,
    /// None if the provider has refused the login.
    pub code: Option<&'a str>,
}

/// Starts a login. `callback_url` is used unless the provider has a `redirect_uri`.
///
/// # Errors
/// 42704 for an unknown tenant or provider, 08001 if the provider cannot be used.
#[boxed]
pub async fn start_login(
    database: &Database,
    tenant: &str,
    name: &str,
    callback_url: String,
    return_to: Option<String>,
) -> Result<Redirect> {
    let snapshot = find_snapshot(database, tenant)?.ok_or_else(|| missing(name))?;
    let (id, provider) = find_provider(&snapshot, name)?;
    let metadata = load_metadata(database, &provider.issuer).await.map_err(|reason| unavailable(name, &reason))?;
    let endpoint = metadata.authorization_endpoint.clone();
    let mut url = endpoint.ok_or_else(|| unavailable(name, "it has no https authorization_endpoint"))?;
    let generate = || random::<32>().map(|bytes| BASE64_URL_SAFE_NO_PAD.encode(bytes));
    let pending = PendingLogin {
        provider: id,
        state: generate()?,
        nonce: generate()?,
        verifier: generate()?,
        redirect_uri: provider.redirect_uri.clone().unwrap_or(callback_url),
        return_to,
        expires_us: database.engine.clock().now_us() + LOGIN_SECONDS_MAX as i64 * 1_000_000,
    };
    url.query_pairs_mut()
        .append_pair("response_type", "code")
        .append_pair("client_id", provider.client_id())
        .append_pair("redirect_uri", &pending.redirect_uri)
        .append_pair("scope", provider.scopes())
        .append_pair("state", &pending.state)
        .append_pair("nonce", &pending.nonce)
        .append_pair("code_challenge", &hash(&pending.verifier))
        .append_pair("code_challenge_method", "S256");
    let sealed = database.options.secret_key.sealed(&make_purpose(snapshot.tenant), encode_value(&pending).to_vec())?;
    Ok(Redirect { url, ticket: BASE64_URL_SAFE_NO_PAD.encode(sealed), state: pending.state })
}

/// Redeems the code of a callback. Returns the user, and the `return_to` of the start.
///
/// # Errors
/// 28000; 42704 and 08001 as for [`start_login`]; 55000 if the client's secret cannot be opened.
#[boxed]
pub async fn finish_login(
    database: &Database,
    tenant: &str,
    name: &str,
    callback: Callback<'_>,
) -> Result<(ExternalUser, Option<String>)> {
    let snapshot = find_snapshot(database, tenant)?.ok_or_else(|| missing(name))?;
    let (id, provider) = find_provider(&snapshot, name)?;
    let now_us = database.engine.clock().now_us();
    // Hashes are compared, so that the time reveals nothing of the state.
    let pending = open_ticket(database, snapshot.tenant, callback.ticket)
        .filter(|login| login.provider == id && now_us < login.expires_us && hash(&login.state) == hash(callback.state))
        .ok_or_else(|| {
            Error::new(SqlState::INVALID_AUTHORIZATION, "the login has expired, or was not started in this browser")
                .hint("Start it again. It needs cookies and HTTPS.")
        })?;
    let denied = || Error::new(SqlState::INVALID_AUTHORIZATION, "the identity provider has refused the login");
    let text = redeem_code(database, &snapshot, name, &provider, &pending, callback.code.ok_or_else(denied)?).await?;
    let refuse = |reason: &str| refuse_token(tenant, reason);
    let token = Token::parse(&text).ok_or_else(|| refuse("it is not a JWT"))?;
    if token.text_claim("iss") != Some(provider.issuer.as_str()) {
        return Err(refuse("it has another issuer"));
    }
    let client = provider.client_id();
    if !token.has_audience(client) || token.text_claim("azp").is_some_and(|party| party != client) {
        return Err(refuse("it is for another client"));
    }
    if token.text_claim("nonce").map(hash) != Some(hash(&pending.nonce)) {
        return Err(refuse("it has another nonce"));
    }
    let Some(user) = authenticate(database, tenant, &snapshot.catalog, id, &provider, &token).await? else {
        let user = External { provider: id, subject: token.subject().unwrap_or_default().to_string() };
        stop_objects(database, snapshot.tenant, &user).await?;
        return Err(refuse(NO_ROLE));
    };
    Ok((user, pending.return_to))
}

/// Stops what runs for a user who has lost their role, such as their deliveries.
async fn stop_objects(database: &Database, tenant: TenantId, user: &External) -> Result<()> {
    for _ in 0..TRIES_MAX {
        let realm = Realm::load(database, tenant)?;
        let ops = record_refusal(&realm.snapshot, user.clone(), realm.now_us);
        if ops.is_empty() || realm.commit(database, ops).await? {
            return Ok(());
        }
    }
    Err(report_contention())
}

/// Exchanges a code for the ID token.
async fn redeem_code(
    database: &Database,
    snapshot: &TenantSnapshot,
    name: &str,
    provider: &Provider,
    pending: &PendingLogin,
    code: &str,
) -> Result<String> {
    let fail = |reason: String| unavailable(name, &reason);
    let metadata = load_metadata(database, &provider.issuer).await.map_err(fail)?;
    let url = metadata.token_endpoint.clone().ok_or_else(|| unavailable(name, "it has no https token_endpoint"))?;
    let open_secret = |oid: u32| {
        let secret = snapshot.catalog.object(ObjectId(oid)).ok_or_else(|| unavailable(name, "its secret is gone"))?;
        database.options.secret_key.open(snapshot.tenant, secret)
    };
    let secret = provider.client_secret.map(open_secret).transpose()?;
    let mut fields = vec![
        ("grant_type", "authorization_code"),
        ("code", code),
        ("redirect_uri", pending.redirect_uri.as_str()),
        ("code_verifier", pending.verifier.as_str()),
    ];
    let mut authorization = None;
    match &secret {
        Some(secret) if metadata.posts_secret => {
            fields.extend([("client_id", provider.client_id()), ("client_secret", secret.reveal())]);
        }
        Some(secret) => {
            let [user, password] =
                [provider.client_id(), secret.reveal()].map(|text| byte_serialize(text.as_bytes()).collect::<String>());
            authorization = Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))));
        }
        None => fields.push(("client_id", provider.client_id())),
    }
    let form = Some(Serializer::new(String::new()).extend_pairs(fields).finish());
    let transport = database.extension::<Issuers>().find_transport().map_err(fail)?;
    let (status, body) = transport.send(ProviderRequest { url, form, authorization }).await.map_err(fail)?;
    let response = serde_json::from_slice::<Value>(&body).unwrap_or_default();
    // The provider's text is not repeated: it may quote the request.
    match (status, response["id_token"].as_str(), response["error"].as_str()) {
        (200, Some(token), _) => Ok(token.to_string()),
        (_, _, Some("invalid_client")) => Err(unavailable(name, "it does not accept the client's id or secret")),
        (400, ..) => Err(Error::new(SqlState::INVALID_AUTHORIZATION, "the identity provider has refused the code")),
        _ => Err(fail(format!("its token endpoint returned status {status} and no ID token"))),
    }
}

fn find_provider(snapshot: &TenantSnapshot, name: &str) -> Result<(u32, Provider)> {
    let definition = snapshot.catalog.definitions.get(Provider::KIND, 0, name).ok_or_else(|| missing(name))?;
    Ok((definition.id, decode_value(&definition.value)?))
}

fn make_purpose(tenant: TenantId) -> Vec<u8> {
    format!("OIDC login of tenant {}", tenant.0).into()
}

fn open_ticket(database: &Database, tenant: TenantId, ticket: &str) -> Option<PendingLogin> {
    let sealed = BASE64_URL_SAFE_NO_PAD.decode(ticket).ok()?;
    decode_value(&database.options.secret_key.opened(&make_purpose(tenant), sealed)?).ok()
}

/// SHA-256 in the form of a PKCE challenge.
fn hash(text: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, text.as_bytes()))
}

/// The caller has not logged in, so only the log gets the reason.
fn unavailable(name: &str, reason: &str) -> Error {
    warn!(provider = name, reason, "an identity provider cannot be used");
    Error::new(SqlState::new("08001"), format!("identity provider \"{name}\" is not available"))
        .hint("The server's log has the reason.")
}
