//! CREATE, ALTER and DROP API KEY.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_context::authorize::Allowed;
use sightline_context::login::Scope;
use sightline_context::stored::{Stored, decode_value};
use sightline_functions::input::parse_text_styled;
use sightline_session::delegation::{parse_claims, warn_of_exempt_role};
use sightline_session::statement::names::new_name;
use sightline_session::statement::require_level;
use sightline_storage::catalog::Definition;
use sightline_storage::cluster::SOURCES_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::credential::CreateKey;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::sql_type::SqlType;

use super::{Request, Rows, authorize_credentials, read_options, report_invalid};
use crate::keys::{ApiKey, Grant, hash_name};

const KEYS_PER_ROLE_MAX: usize = 10_000;

impl Request<'_> {
    pub(super) fn create_key(&mut self, create: &CreateKey) -> Result<Rows> {
        let role = self.find_role(create.role.as_deref().unwrap_or("current_user"))?;
        let allowed = authorize_credentials(&self.ctx, &role)?;
        let (name, grant) = (new_name(&create.name)?, self.read_grant(create, Grant::default())?);
        let (definitions, stored_name) = (&self.realm.snapshot.catalog.definitions, hash_name(&name));
        if definitions.get(ApiKey::KIND, role.id.0, &stored_name).is_some() {
            let message = format!("API key \"{name}\" for role \"{}\" already exists", role.name);
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
        }
        if definitions.list_subject(ApiKey::KIND, role.id.0).count() >= KEYS_PER_ROLE_MAX {
            let message = format!("a role can have at most {KEYS_PER_ROLE_MAX} API keys");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        warn_of_exempt_role(&self.ctx, role.id, &grant.claims)?;
        let (stored, key) = ApiKey::generate(&self.realm, &role, &name, grant, &self.ctx.identity.session_user)?;
        self.session.apply(allowed, vec![stored.put(definitions, role.id.0, &stored_name)])?;
        Ok(vec![vec![stored.id.into(), key.reveal().to_string().into()]])
    }

    pub(super) fn alter_key(&mut self, change: &CreateKey, if_exists: bool) -> Result<()> {
        // An older node would not end the sessions that have the former claims.
        require_level(&self.ctx, SOURCES_LEVEL, "ALTER API KEY")?;
        let Some((old, allowed)) = self.find_key(&change.name, change.role.as_deref(), if_exists)? else {
            return Ok(());
        };
        let mut key: ApiKey = decode_value(&old.value)?;
        let former = Grant { scope: key.scope, claims: key.claims, valid_until: key.valid_until };
        Grant { scope: key.scope, claims: key.claims, valid_until: key.valid_until } =
            self.read_grant(change, former)?;
        warn_of_exempt_role(&self.ctx, RoleId(old.subject), &key.claims)?;
        self.session.apply(allowed, vec![key.put(&self.realm.snapshot.catalog.definitions, old.subject, &old.name)])
    }

    /// What the statement omits is taken from `former`.
    fn read_grant(&self, create: &CreateKey, former: Grant) -> Result<Grant> {
        let [scope, claims] = read_options(&create.options, ["scope", "claims"])?;
        if claims.is_some() || !former.claims.is_empty() {
            self.authorize_owner("give claims to an API key")?;
        }
        let valid_until = create.valid_until.as_deref().map_or(Ok(former.valid_until), |text| self.parse_time(text))?;
        if create.valid_until.is_some() && self.realm.is_past(valid_until) {
            return Err(report_invalid("VALID UNTIL must be in the future"));
        }
        let login = self.ctx.login();
        if login.key.is_some() && login.expires_us.is_some_and(|own| valid_until.is_none_or(|new| new > own)) {
            let message = "an API key cannot create a key that outlasts it";
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message).hint("Add VALID UNTIL."));
        }
        let (scope, claims) =
            (scope.map(parse_scope).transpose()?, claims.map(|text| parse_claims(text, "an API key")).transpose()?);
        Ok(Grant { scope: scope.unwrap_or(former.scope), claims: claims.unwrap_or(former.claims), valid_until })
    }

    /// None for `infinity`.
    fn parse_time(&self, text: &str) -> Result<Option<i64>> {
        match parse_text_styled(&SqlType::TimestampTz, text, self.ctx.settings.style())? {
            ScalarValue::TimestampMicrosecond(Some(us), _) => Ok(Some(us).filter(|us| *us != i64::MAX)),
            other => Err(Error::internal(format!("a timestamp was read as {other}"))),
        }
    }

    pub(super) fn drop_key(&mut self, name: &str, role: Option<&str>, if_exists: bool) -> Result<()> {
        let found = self.find_key(name, role, if_exists)?;
        found.map_or(Ok(()), |(key, allowed)| self.session.apply(allowed, vec![Op::DropDefinition(key.id)]))
    }

    /// Without a role, the name must be unique among the keys that the session may drop.
    fn find_key(
        &mut self,
        name: &str,
        role: Option<&str>,
        if_exists: bool,
    ) -> Result<Option<(Arc<Definition>, Allowed)>> {
        let role = role.map(|role| self.find_role(role)).transpose()?;
        role.as_ref().map(|role| authorize_credentials(&self.ctx, role)).transpose()?;
        let (definitions, stored_name) = (&self.realm.snapshot.catalog.definitions, hash_name(&new_name(name)?));
        let found = definitions
            .list_kind(ApiKey::KIND)
            .filter(|key| key.name == stored_name && role.as_ref().is_none_or(|role| role.id.0 == key.subject))
            .filter_map(|key| {
                let role = self.realm.find_role_by_id(RoleId(key.subject))?;
                Some((key.clone(), authorize_credentials(&self.ctx, role).ok()?))
            })
            .collect::<Vec<_>>();
        match &found[..] {
            [] => self.report_missing(&format!("API key \"{name}\""), if_exists).map(|()| None),
            [only] => Ok(Some(only.clone())),
            _ => Err(Error::new(SqlState::new("42725"), format!("API key name \"{name}\" is not unique"))
                .hint("Add FOR ROLE.")),
        }
    }
}

pub(crate) fn parse_scope(text: &str) -> Result<Scope> {
    Scope::ALL.into_iter().find(|scope| scope.name().eq_ignore_ascii_case(text)).ok_or_else(|| {
        let hint = format!("The scopes are {}.", Scope::ALL.map(Scope::name).join(", "));
        report_invalid(format!("unrecognized scope \"{text}\"")).hint(hint)
    })
}
