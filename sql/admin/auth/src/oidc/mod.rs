//! OpenID Connect: a tenant's identity providers, the verification of their tokens, and the login of a browser.
//!
//! A user is identified by issuer and subject, and acts as the role of the tenant that the provider's mapping chooses. The
//! server supplies the [`Transport`], so this crate opens no socket.

mod discovery;
mod dump;
pub mod flow;
mod provider;
mod statement;
mod system;
mod token;

use std::sync::Arc;

use async_trait::async_trait;
use sightline_context::catalog::dump::DumpStatements;
use sightline_context::database::{Database, find_tenant};
use sightline_context::login::Claims;
use sightline_context::registry::{NodeState, Registry};
use sightline_context::stored::{Stored, decode_value};
use sightline_macros::boxed;
use sightline_session::hooks::{BeforeDrop, FeatureStatements};
use sightline_storage::catalog::{RoleDef, TenantCatalog};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::feature::network::IdentityProviderStatement;
use sightline_types::error::{Error, Result, SqlState};
use tracing::info;
use url::Url;

use self::discovery::Issuers;
use self::provider::Provider;
use self::token::Token;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(Issuers::default())));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<IdentityProviderStatement>().is_some(),
        run: |session, statement| Box::pin(async move { statement::run(session, statement) }),
        columns: |_| None,
    });
    registry.add(BeforeDrop(statement::refuse_used_secrets));
    registry.add(system::RELATION);
    registry.add(DumpStatements(dump::list_statements));
}

/// A request to a provider. It may hold a secret, so it has no `Debug`.
pub struct ProviderRequest {
    pub url: Url,
    /// The body of a POST, URL-encoded; none for a GET.
    pub form: Option<String>,
    pub authorization: Option<String>,
}

/// Sends requests to providers, within limits of time and size.
#[async_trait]
pub trait Transport: Send + Sync {
    /// Returns the status and the body, or why there is no response.
    async fn send(&self, request: ProviderRequest) -> Result<(u16, Vec<u8>), String>;
}

/// Gives the transport to a node that serves nobody yet.
pub fn install_transport(database: &Database, transport: Arc<dyn Transport>) {
    database.extension::<Issuers>().transport.get_or_init(|| transport);
}

/// A user whom a provider has authenticated.
#[derive(Clone, Debug)]
pub struct ExternalUser {
    /// A role of the tenant. It need not have LOGIN, and many users may share it.
    pub role: Arc<RoleDef>,
    /// The OID of the provider's definition.
    pub provider: u32,
    pub issuer: String,
    pub subject: String,
    pub claims: Claims,
    /// When the token expires, in microseconds since 1970.
    pub expires_us: i64,
}

/// Whether a provider still exists with the options that it had at a login. Each change of options gives it a new OID.
pub fn is_current(catalog: &TenantCatalog, provider: u32) -> bool {
    catalog.definitions.get_by_id(provider).is_some_and(|definition| definition.kind == Provider::KIND)
}

/// Verifies a JWT that one of the tenant's providers has issued.
///
/// # Errors
/// 28000, which does not say what is wrong; the log does. 57P03 if the provider's keys cannot be fetched.
#[boxed]
pub async fn verify_token(database: &Database, tenant: &str, token: &str) -> Result<ExternalUser> {
    let refuse = |reason: &str| refuse_token(tenant, reason);
    let snapshot = find_snapshot(database, tenant)?.ok_or_else(|| refuse("there is no such tenant"))?;
    let token = Token::parse(token).ok_or_else(|| refuse("it is not a JWT"))?;
    let mut found = None;
    for definition in snapshot.catalog.definitions.list_kind(Provider::KIND) {
        let provider: Provider = decode_value(&definition.value)?;
        if token.text_claim("iss") == Some(provider.issuer.as_str()) && token.has_audience(&provider.audience) {
            found = Some((definition.id, provider));
            break;
        }
    }
    let (id, provider) = found.ok_or_else(|| refuse("no provider has its issuer and audience"))?;
    authenticate(database, tenant, &snapshot.catalog, id, &provider, &token).await?.ok_or_else(|| refuse(NO_ROLE))
}

const NO_ROLE: &str = "no role is mapped to its user";

/// Checks the signature and the times of a token whose issuer and audience are the provider's, and chooses the role. None if it is
/// valid, but its user has no role.
async fn authenticate(
    database: &Database,
    tenant: &str,
    catalog: &TenantCatalog,
    id: u32,
    provider: &Provider,
    token: &Token<'_>,
) -> Result<Option<ExternalUser>> {
    let refuse = |reason: &str| refuse_token(tenant, reason);
    let expires_us = token.check_times(database.engine.clock().now_us()).map_err(refuse)?;
    let subject = token.subject().ok_or_else(|| refuse("it has no valid subject"))?;
    // Senders drop their data after a refusal, but repeat it after an outage. The log has the cause.
    let unavailable =
        |_| Error::new(SqlState::CANNOT_CONNECT_NOW, "the keys of the identity provider are not available");
    if !discovery::verify_signature(database, &provider.issuer, token).await.map_err(unavailable)? {
        return Err(refuse("no key of the provider verifies its signature and algorithm"));
    }
    Ok(provider.choose_role(catalog, token).map(|role| ExternalUser {
        role,
        provider: id,
        issuer: provider.issuer.clone(),
        subject: subject.to_string(),
        claims: provider.select_claims(token),
        expires_us,
    }))
}

fn find_snapshot(database: &Database, tenant: &str) -> Result<Option<Arc<TenantSnapshot>>> {
    find_tenant(&database.engine.meta(), tenant).map(|tenant| database.engine.snapshot(tenant.id)).transpose()
}

fn refuse_token(tenant: &str, reason: &str) -> Error {
    info!(tenant, reason, "refused a token of an identity provider");
    Error::new(SqlState::INVALID_AUTHORIZATION, "the token is not valid, or has expired")
}
