//! The stored options of servers and sources. A secret is stored as a reference, and is opened only to connect.

use std::collections::BTreeMap;

use sightline_connectors::options::{OptionRole, OptionSpec, Options};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::schema_name;
pub use sightline_context::external::Setting;
use sightline_context::object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;

pub type Settings = BTreeMap<String, Setting>;

/// Sets `given` and removes `removed`.
///
/// # Errors
/// 22023 for an unknown, repeated or missing option, and for a literal where a secret belongs. 42501 without USAGE on a named
/// secret, or on any remaining one if the destination changes.
pub fn change_settings(
    ctx: &QueryContext,
    specs: &[OptionSpec],
    settings: &mut Settings,
    given: &[(String, OptionValue)],
    removed: &[String],
) -> Result<()> {
    check_distinct(given.iter().map(|(name, _)| name).chain(removed))?;
    let mut changed = settings.clone();
    for name in removed {
        changed.remove(find_spec(specs, name)?.name);
    }
    for (name, value) in given {
        changed.insert(name.clone(), build_setting(ctx, find_spec(specs, name)?, value)?);
    }
    if let Some(spec) = specs.iter().find(|spec| spec.is_required && !changed.contains_key(spec.name)) {
        return Err(refuse(format!("option \"{}\" is required", spec.name)));
    }
    let mut destinations = specs.iter().filter(|spec| spec.role == OptionRole::Destination);
    if destinations.any(|spec| changed.get(spec.name) != settings.get(spec.name)) {
        for oid in list_secrets(&changed) {
            authorize(&ctx.identity, Action::UseObject(find_secret(ctx, oid)?))?;
        }
    }
    *settings = changed;
    Ok(())
}

/// Opens the secrets, without a check of privileges.
///
/// # Errors
/// 55000 if a secret has no value yet.
pub fn resolve_settings(ctx: &QueryContext, settings: &Settings) -> Result<Options> {
    let mut options = Options::default();
    for (name, setting) in settings {
        match setting {
            Setting::Text(text) => options.set(name, text),
            Setting::Secret(oid) => {
                let value = ctx.database.options.secret_key.open(ctx.identity.tenant, find_secret(ctx, *oid)?)?;
                options.set_secret(name, value.reveal());
            }
        }
    }
    Ok(options)
}

/// Returns the options with a placeholder for each secret, for validation and EXPLAIN.
pub fn mask_settings(settings: &Settings) -> Options {
    let mut options = Options::default();
    for (name, setting) in settings {
        match setting {
            Setting::Text(text) => options.set(name, text),
            Setting::Secret(_) => options.set(name, "secret"),
        }
    }
    options
}

/// Writes a text with `write_text`, and a secret as `SECRET schema.name`.
pub fn write_setting(ctx: &QueryContext, setting: &Setting, write_text: fn(&str) -> String) -> Option<String> {
    match setting {
        Setting::Text(text) => Some(write_text(text)),
        Setting::Secret(oid) => {
            let secret = find_secret(ctx, *oid).ok()?;
            Some(format!("SECRET {}.{}", quote_ident(schema_name(ctx, secret.schema.0)?), quote_ident(&secret.name)))
        }
    }
}

/// Returns the OIDs of the secrets.
pub fn list_secrets(settings: &Settings) -> impl Iterator<Item = u32> {
    settings.values().filter_map(|setting| match setting {
        Setting::Text(_) => None,
        Setting::Secret(oid) => Some(*oid),
    })
}

pub(crate) fn check_distinct<'a>(names: impl Iterator<Item = &'a String>) -> Result<()> {
    let mut seen = Vec::new();
    for name in names {
        if seen.contains(&name) {
            return Err(refuse(format!("option \"{name}\" is given twice")));
        }
        seen.push(name);
    }
    Ok(())
}

pub(crate) fn refuse_unknown(name: &str, known: &[&str]) -> Error {
    let error = refuse(format!("option \"{name}\" is not recognized"));
    if known.is_empty() { error } else { error.hint(format!("The options are {}.", known.join(", "))) }
}

pub(crate) fn refuse(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

fn find_spec<'a>(specs: &'a [OptionSpec], name: &str) -> Result<&'a OptionSpec> {
    let found = specs.iter().find(|spec| spec.name == name);
    found.ok_or_else(|| refuse_unknown(name, &specs.iter().map(|spec| spec.name).collect::<Vec<_>>()))
}

fn build_setting(ctx: &QueryContext, spec: &OptionSpec, value: &OptionValue) -> Result<Setting> {
    match (value, spec.role == OptionRole::Secret) {
        (OptionValue::Text(text), false) => Ok(Setting::Text(text.clone())),
        (OptionValue::Text(_), true) => Err(refuse(format!("option \"{}\" must be a secret", spec.name))
            .hint("Store the value with CREATE SECRET, and write SECRET and its name instead.")),
        // Errors and views show the other options, which would reveal the secret.
        (OptionValue::Secret(_), false) => Err(refuse(format!("option \"{}\" cannot be a secret", spec.name))),
        (OptionValue::Secret(reference), true) => {
            let secret = object::find(ctx, ObjectKind::Secret, &reference.name)?;
            authorize(&ctx.identity, Action::UseObject(&secret))?;
            Ok(Setting::Secret(secret.id.0))
        }
    }
}

fn find_secret(ctx: &QueryContext, oid: u32) -> Result<&ObjectDef> {
    let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("secret with OID {oid} does not exist"));
    Ok(ctx.snapshot.catalog.object(ObjectId(oid)).ok_or_else(missing)?)
}
