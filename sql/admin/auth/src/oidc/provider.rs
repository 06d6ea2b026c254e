//! An identity provider as it is stored: its options, and how it maps a token to a role and to claims.

use std::sync::Arc;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use sightline_context::authorize::{Action, authorize};
use sightline_context::login::Claims;
use sightline_context::object;
use sightline_context::query::QueryContext;
use sightline_context::stored::Stored;
use sightline_session::statement::names;
use sightline_storage::catalog::{RoleDef, TenantCatalog};
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use url::{Host, Url};

use super::token::Token;

/// The longest value of an option.
const OPTION_BYTES_MAX: usize = 16 << 10;

/// Claims about the token rather than its user. They differ with each login.
const PROTOCOL_CLAIMS: [&str; 18] = [
    "aud",
    "azp",
    "exp",
    "iat",
    "nbf",
    "jti",
    "nonce",
    "auth_time",
    "at_hash",
    "c_hash",
    "s_hash",
    "sid",
    "session_state",
    // Microsoft Entra ID and Amazon Cognito.
    "uti",
    "aio",
    "rh",
    "xms_ftd",
    "origin_jti",
];

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Provider {
    pub issuer: String,
    pub audience: String,
    pub client_id: Option<String>,
    /// The OID of a secret.
    pub client_secret: Option<u32>,
    pub redirect_uri: Option<String>,
    pub scopes: Option<String>,
    pub roles_claim: Option<String>,
    /// Values of `roles_claim` with the OIDs of their roles. The first match counts.
    pub mapping: Vec<(String, u32)>,
    pub default_role: Option<u32>,
    /// The names for `sys.claim` with the token's claims; none for all that describe the user.
    pub claims: Option<Vec<(String, String)>>,
}

impl Stored for Provider {
    const KIND: &'static str = "identity provider";
    const IS_RESTORED: bool = true;
}

impl Provider {
    pub(super) fn client_id(&self) -> &str {
        self.client_id.as_deref().unwrap_or(&self.audience)
    }

    pub(super) fn scopes(&self) -> &str {
        self.scopes.as_deref().unwrap_or("openid profile email")
    }

    pub(super) fn roles_claim(&self) -> &str {
        self.roles_claim.as_deref().unwrap_or("groups")
    }

    /// Sets an option, or resets it to its default.
    ///
    /// # Errors
    /// 22023, 54000; 42704 and 42501 for a role or a secret.
    pub(super) fn set_option(&mut self, ctx: &QueryContext, key: &str, value: Option<&OptionValue>) -> Result<()> {
        let text = match (key, value) {
            ("client_secret", Some(OptionValue::Secret(secret))) => {
                let secret = object::find(ctx, ObjectKind::Secret, &secret.name)?;
                authorize(&ctx.identity, Action::UseObject(&secret))?;
                self.client_secret = Some(secret.id.0);
                return Ok(());
            }
            ("client_secret", Some(OptionValue::Text(_))) => {
                return Err(
                    invalid(key, "must be a secret").hint("Use CREATE SECRET, and client_secret = SECRET name.")
                );
            }
            (_, Some(OptionValue::Secret(_))) => return Err(invalid(key, "cannot be a secret")),
            (_, Some(OptionValue::Text(text))) if text.len() > OPTION_BYTES_MAX => {
                let message = format!("option \"{key}\" is longer than {OPTION_BYTES_MAX} bytes");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
            (_, Some(OptionValue::Text(text))) if text.is_empty() => return Err(invalid(key, "cannot be empty")),
            (_, Some(OptionValue::Text(text))) => Some(text.clone()),
            (_, None) => None,
        };
        match key {
            "issuer" => self.issuer = text.unwrap_or_default(),
            "audience" => self.audience = text.unwrap_or_default(),
            "client_id" => self.client_id = text,
            "client_secret" => self.client_secret = None,
            "redirect_uri" => self.redirect_uri = text,
            "scopes" => self.scopes = text,
            "roles_claim" => self.roles_claim = text,
            "roles" => {
                let pairs = text.map(|text| parse_pairs(key, &text)).transpose()?.unwrap_or_default();
                let resolve = |(value, role): (String, String)| Ok((value, resolve_role(ctx, &role)?));
                self.mapping = pairs.into_iter().map(resolve).collect::<Result<_>>()?;
            }
            "default_role" => self.default_role = text.map(|role| resolve_role(ctx, &role)).transpose()?,
            "claims" => self.claims = text.map(|text| parse_pairs(key, &text)).transpose()?,
            _ => {
                let message = format!("unrecognized option \"{key}\" of an identity provider");
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).hint(
                    "The options are issuer, audience, client_id, client_secret, redirect_uri, scopes, roles_claim, roles, \
                     default_role and claims.",
                ));
            }
        }
        Ok(())
    }

    /// Checks the options together.
    pub(super) fn validate(&self) -> Result<()> {
        if let Some((key, _)) =
            [("issuer", &self.issuer), ("audience", &self.audience)].iter().find(|(_, v)| v.is_empty())
        {
            return Err(invalid(key, "is required"));
        }
        let hint = "Plain http is accepted only for localhost and loopback addresses.";
        if parse_secure_url(&self.issuer).is_none_or(|url| url.query().is_some()) {
            return Err(invalid("issuer", "must be an https URL without a query").hint(hint));
        }
        if self.redirect_uri.as_deref().is_some_and(|url| parse_secure_url(url).is_none()) {
            return Err(invalid("redirect_uri", "must be an https URL").hint(hint));
        }
        if !self.scopes().split(' ').any(|scope| scope == "openid") {
            return Err(invalid("scopes", "must include openid"));
        }
        Ok(())
    }

    /// The role of a token's user. A role that was dropped is skipped.
    pub(super) fn choose_role(&self, catalog: &TenantCatalog, token: &Token) -> Option<Arc<RoleDef>> {
        let mapped = self.mapping.iter().filter(|(value, _)| token.claim_contains(self.roles_claim(), value));
        mapped.map(|(_, role)| *role).chain(self.default_role).find_map(|role| find_own_role(catalog, role)).cloned()
    }

    /// The values of `sys.claim`. Anything but a string is in JSON.
    pub(super) fn select_claims(&self, token: &Token) -> Claims {
        let to_claim = |name: &String, value: &Value| {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
            (!value.is_null() && !name.contains('\0') && !text.contains('\0')).then(|| (name.clone(), text))
        };
        match &self.claims {
            Some(chosen) => {
                chosen.iter().filter_map(|(name, source)| to_claim(name, token.find_claim(source)?)).collect()
            }
            None => {
                let personal = token.claims.iter().filter(|(name, _)| !PROTOCOL_CLAIMS.contains(&name.as_str()));
                personal.filter_map(|(name, value)| to_claim(name, value)).collect()
            }
        }
    }
}

/// A role of the tenant. It is never an operator, whatever a restored definition says.
pub(super) fn find_own_role(catalog: &TenantCatalog, oid: u32) -> Option<&Arc<RoleDef>> {
    catalog.roles.values().find(|role| role.id.0 == oid && !role.id.is_operator() && !role.superuser)
}

fn resolve_role(ctx: &QueryContext, name: &str) -> Result<u32> {
    let role = names::owner(ctx, name)?;
    if role.is_operator() {
        let message = format!("an identity provider cannot log in as the server-wide role \"{name}\"");
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message).hint("Name a role of this tenant."));
    }
    Ok(role.0)
}

fn invalid(key: &str, problem: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("option \"{key}\" {problem}"))
}

/// A URL that keys and secrets may travel by: https, or http on this machine. It has no credentials or fragment.
pub(super) fn parse_secure_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let is_local = match url.host()? {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    };
    let is_bare = url.username().is_empty() && url.password().is_none() && url.fragment().is_none();
    (is_bare && (url.scheme() == "https" || (url.scheme() == "http" && is_local))).then_some(url)
}

/// Reads a JSON object of strings in the order in which it is written.
fn parse_pairs(key: &str, text: &str) -> Result<Vec<(String, String)>> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let pairs = reader.deserialize_map(PairVisitor).and_then(|pairs| reader.end().map(|()| pairs));
    let has_nul = |(name, value): &(String, String)| name.contains('\0') || value.contains('\0');
    pairs
        .ok()
        .filter(|pairs| !pairs.iter().any(has_nul))
        .ok_or_else(|| invalid(key, "must be a JSON object of strings"))
}

struct PairVisitor;

impl<'de> Visitor<'de> for PairVisitor {
    type Value = Vec<(String, String)>;

    fn expecting(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("an object of strings")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        std::iter::from_fn(|| map.next_entry().transpose()).collect()
    }
}
