//! CREATE, ALTER and DROP IDENTITY PROVIDER.

use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{done, names};
use sightline_storage::catalog::Definition;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::network::{IdentityProviderStatement, ProviderAction};
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

use super::provider::Provider;
use crate::network::statement::{authorize_owner, skip_or_fail};

/// The most providers of one tenant: each token is compared with all.
const PROVIDERS_MAX: usize = 16;

pub(super) fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let IdentityProviderStatement { name, conditional, action } =
        statement.downcast().ok_or_else(|| Error::internal("not a statement about identity providers"))?;
    let ctx = session.write_context()?;
    let allowed = authorize_owner(&ctx, "identity providers")?;
    let find = |name: &str| ctx.snapshot.catalog.definitions.get(Provider::KIND, 0, name);
    let duplicate =
        |name: &str| Error::new(SqlState::DUPLICATE_OBJECT, format!("identity provider \"{name}\" already exists"));
    let ops = match (action, find(name)) {
        (ProviderAction::Create { of_type, .. }, _) if of_type != "oidc" => {
            return Err(Error::unsupported(format!("identity providers of type \"{of_type}\" are not supported"))
                .hint("Use TYPE oidc. For SAML or LDAP, use a gateway that speaks OpenID Connect."));
        }
        (ProviderAction::Create { options, .. }, None) => {
            plan_options(&ctx, name, None, options.iter().map(|(key, value)| (key, Some(value))))?
        }
        (ProviderAction::Create { .. }, Some(_)) => {
            skip_or_fail(session, *conditional, duplicate(name)).map(|()| vec![])?
        }
        (_, None) => skip_or_fail(session, *conditional, missing(name)).map(|()| vec![])?,
        (ProviderAction::Set(options), Some(old)) => {
            plan_options(&ctx, name, Some(old), options.iter().map(|(key, value)| (key, Some(value))))?
        }
        (ProviderAction::Reset(keys), Some(old)) => {
            plan_options(&ctx, name, Some(old), keys.iter().map(|key| (key, None)))?
        }
        (ProviderAction::Rename(to), Some(_)) if find(to).is_some() => return Err(duplicate(to)),
        (ProviderAction::Rename(to), Some(old)) => {
            vec![Op::PutDefinition(Definition { name: names::new_name(to)?, ..Definition::clone(old) })]
        }
        (ProviderAction::Drop, Some(old)) => vec![Op::DropDefinition(old.id)],
    };
    session.apply(allowed, ops)?;
    Ok(done(statement.command()))
}

pub(super) fn missing(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("identity provider \"{name}\" does not exist"))
}

/// Stores a provider with changed options under a new OID, which ends the sessions that the old options admitted.
fn plan_options<'a>(
    ctx: &QueryContext,
    name: &str,
    old: Option<&Arc<Definition>>,
    options: impl Iterator<Item = (&'a String, Option<&'a OptionValue>)>,
) -> Result<Vec<Op>> {
    let mut provider: Provider = old.map(|old| decode_value(&old.value)).transpose()?.unwrap_or_default();
    let mut seen = Vec::new();
    for (key, value) in options {
        if seen.contains(&key) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, format!("option \"{key}\" is given more than once")));
        }
        provider.set_option(ctx, key, value)?;
        seen.push(key);
    }
    provider.validate()?;
    let others = ctx.snapshot.catalog.definitions.list_kind(Provider::KIND).filter(|other| other.name != name);
    for (count, definition) in others.enumerate() {
        let other: Provider = decode_value(&definition.value)?;
        if other.issuer == provider.issuer && other.audience == provider.audience {
            let message = format!("identity provider \"{}\" has the same issuer and audience", definition.name);
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
        }
        if count + 1 >= PROVIDERS_MAX {
            let message = format!("a tenant can have at most {PROVIDERS_MAX} identity providers");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
    }
    let new = Definition::new(Provider::KIND, 0, &names::new_name(name)?, encode_value(&provider));
    Ok(old.map(|old| Op::DropDefinition(old.id)).into_iter().chain([Op::PutDefinition(new)]).collect())
}

/// Refuses to drop the client secret of a provider.
pub(super) fn refuse_used_secrets(ctx: &Arc<QueryContext>, drops: &[Op]) -> Result<Vec<Op>> {
    let catalog = &ctx.snapshot.catalog;
    for definition in catalog.definitions.list_kind(Provider::KIND) {
        let provider: Provider = decode_value(&definition.value)?;
        let Some(secret) = provider.client_secret.and_then(|oid| catalog.object(ObjectId(oid))) else { continue };
        if drops.iter().any(|op| matches!(op, Op::DropObject(id) if *id == secret.id)) {
            let message = format!("cannot drop secret {} because other objects depend on it", secret.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .detail(format!("identity provider {} depends on secret {}", definition.name, secret.name))
                .hint("Drop the identity provider, or give it another secret."));
        }
    }
    Ok(Vec::new())
}
