//! CREATE, ALTER, DROP and COMMENT ON COLLATION (<https://www.postgresql.org/docs/15/sql-createcollation.html>).

use std::collections::HashMap;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::collation::{Collation, Provider, find_predefined};
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::resolve::resolve_creation;
use sightline_context::stored::Stored;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::collation::{CollationChange, CollationSource, CollationStatement};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, SchemaId};
use sqlparser::ast::{Expr, ObjectName};

use super::table::collations::drop_collation;
use super::{done, names, stored_sql};
use crate::answer::Answer;
use crate::hooks::FeatureStatements;
use crate::session::Session;

pub(crate) const STATEMENTS: FeatureStatements = FeatureStatements {
    handles: |statement| statement.downcast::<CollationStatement>().is_some(),
    run: |session, statement| Box::pin(async move { run_statement(session, statement) }),
    columns: |_| None,
};

const OPTIONS: [&str; 6] = ["deterministic", "lc_collate", "lc_ctype", "locale", "provider", "version"];

fn run_statement(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    match statement.downcast().ok_or_else(|| Error::internal("the statement is not about a collation"))? {
        CollationStatement::Create { name, if_not_exists, source } => {
            create_collation(session, name, *if_not_exists, source)?
        }
        CollationStatement::Alter { name, change } => alter_collation(session, name, change)?,
        CollationStatement::Drop { names, if_exists, cascade } => {
            names.iter().try_for_each(|name| drop_named(session, name, *if_exists, *cascade))?;
        }
    }
    Ok(done(statement.command()))
}

fn create_collation(
    session: &mut Session,
    name: &ObjectName,
    if_not_exists: bool,
    source: &CollationSource,
) -> Result<()> {
    let ctx = session.context()?;
    let (schema, name) = resolve_creation(&ctx, name)?;
    let allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(&ctx, schema)?))?;
    let model = match source {
        CollationSource::Copy(other) => Collation::resolve(&ctx, other)?,
        CollationSource::Options(options) => read_options(options)?,
    };
    if model.provider == Provider::Default {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "collation \"default\" cannot be copied"));
    }
    model.open_collator()?;
    let (name, owner) = (names::new_name(&name)?, ctx.identity.role.0);
    let collation = Collation { id: 0, schema: schema.0, name, owner, comment: None, ..model };
    if !is_name_taken(&ctx, &collation) {
        return session.apply(allowed, vec![collation.store(&ctx.snapshot.catalog)]);
    }
    let message = format!("collation \"{}\" already exists", collation.name);
    if !if_not_exists {
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
    }
    session.notice(Notice::new(SqlState::DUPLICATE_OBJECT, format!("{message}, skipping")));
    Ok(())
}

/// A collation with only its provider and locale. VERSION is ignored, since nothing is stored in a collation's order.
fn read_options(options: &[(String, Option<String>)]) -> Result<Collation> {
    let malformed = |message: &str| Error::new(SqlState::SYNTAX_ERROR, message);
    let invalid = |message: String| Error::new(SqlState::INVALID_OBJECT_DEFINITION, message);
    let mut given = HashMap::new();
    for (name, value) in options {
        if !OPTIONS.contains(&name.as_str()) {
            return Err(malformed(&format!("collation attribute \"{name}\" not recognized")));
        }
        let value = value.as_deref().or((name == "deterministic").then_some("true"));
        given.insert(name.as_str(), value.ok_or_else(|| malformed(&format!("{name} requires a parameter")))?);
    }
    let has_categories = given.contains_key("lc_collate") || given.contains_key("lc_ctype");
    if given.len() < options.len() || (has_categories && given.contains_key("locale")) {
        return Err(malformed("conflicting or redundant options"));
    }
    match given.get("deterministic").unwrap_or(&"true").to_ascii_lowercase().as_str() {
        "true" | "on" | "1" => {}
        "false" | "off" | "0" => {
            return Err(Error::unsupported("nondeterministic collations are not supported")
                .hint("To ignore case in equality, use citext or lower()."));
        }
        _ => return Err(malformed("deterministic requires a Boolean value")),
    }
    let require = |name: &str| {
        let value = given.get("locale").or_else(|| given.get(name)).map(|value| (*value).to_owned());
        value.ok_or_else(|| invalid(format!("parameter \"{name}\" must be specified")))
    };
    match given.get("provider").unwrap_or(&"libc").to_ascii_lowercase().as_str() {
        "icu" => Ok(Collation { provider: Provider::Icu, locale: require("locale")?, ..Collation::default() }),
        "libc" => {
            let (locale, ctype) = (require("lc_collate")?, require("lc_ctype")?);
            check_libc_locale(&locale)?;
            check_libc_locale(&ctype)?;
            Ok(Collation { provider: Provider::Libc, locale, ctype: Some(ctype), ..Collation::default() })
        }
        other => Err(invalid(format!("unrecognized collation provider: {other}"))),
    }
}

fn check_libc_locale(locale: &str) -> Result<()> {
    // `ucs_basic` is a collation, but not a locale.
    if find_predefined(locale)
        .is_some_and(|found| found.provider == Provider::Libc && found.locale.starts_with(&found.name))
    {
        return Ok(());
    }
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("could not create locale \"{locale}\""))
        .hint("Use a name such as \"de_DE.utf8\", or a language tag with provider = icu."))
}

fn is_name_taken(ctx: &QueryContext, collation: &Collation) -> bool {
    let found = ctx.snapshot.catalog.definitions.get(Collation::KIND, collation.schema, &collation.name);
    found.is_some_and(|other| other.id != collation.id)
}

fn check_owner(ctx: &QueryContext, collation: &Collation) -> Result<Allowed> {
    let refusal = format!("must be owner of collation {}", collation.name);
    if collation.is_predefined() {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, refusal));
    }
    authorize(&ctx.identity, Action::ActFor(RoleId(collation.owner), &refusal))
}

fn alter_collation(session: &mut Session, name: &ObjectName, change: &CollationChange) -> Result<()> {
    let ctx = session.context()?;
    let (catalog, mut collation) = (&ctx.snapshot.catalog, Collation::resolve(&ctx, name)?);
    let allowed = check_owner(&ctx, &collation)?;
    match change {
        CollationChange::Name(name) => {
            authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(&ctx, SchemaId(collation.schema))?))?;
            collation.name = names::new_name(name)?;
        }
        CollationChange::Owner(role) => collation.owner = names::new_owner(&ctx, role, SchemaId(collation.schema))?.0,
        CollationChange::Schema(name) => {
            let schema = names::schema(&ctx, name)?;
            authorize(&ctx.identity, Action::CreateIn(&schema))?;
            collation.schema = schema.id.0;
        }
        CollationChange::Comment(text) => collation.comment = text.clone().filter(|text| !text.is_empty()),
        CollationChange::RefreshVersion => {
            session.notice(Notice::new(SqlState::new("00000"), "version has not changed"));
            return Ok(());
        }
    }
    if is_name_taken(&ctx, &collation) {
        let message =
            format!("collation \"{}\" already exists in schema \"{}\"", collation.name, collation.schema_name(catalog));
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
    }
    session.apply(allowed, vec![collation.store(catalog)])?;
    follow_renames(session, &ctx, allowed)
}

/// Rewrites the stored SQL that names a collation whose name or schema has changed since `before`.
pub(super) fn follow_renames(session: &mut Session, before: &QueryContext, allowed: Allowed) -> Result<()> {
    let after = session.context()?;
    let ops = run_blocking(true, || stored_sql::follow_collations(before, &after.snapshot.catalog))?;
    session.apply(allowed, ops)
}

fn drop_named(session: &mut Session, name: &ObjectName, if_exists: bool, cascade: bool) -> Result<()> {
    let ctx = session.context()?;
    let collation = match Collation::resolve(&ctx, name) {
        Err(error) if if_exists && error.code() == SqlState::UNDEFINED_OBJECT => {
            let message = format!("collation \"{}\" does not exist, skipping", names::last(name));
            session.notice(Notice::new(SqlState::new("00000"), message));
            return Ok(());
        }
        found => found?,
    };
    if collation.is_predefined() {
        let message = format!(
            "cannot drop collation {} because it is required by the database system",
            collation.format_name(&ctx)
        );
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
    }
    drop_collation(session, check_owner(&ctx, &collation)?, collation.id, cascade)
}

/// Splits `DEFAULT 'a' COLLATE c`. The parser takes the clause for a part of the expression, but it is the column's or domain's.
pub(super) fn split_default(default: &Expr) -> (Expr, Option<ObjectName>) {
    let mut value = default.clone();
    let mut last = &mut value;
    while let Expr::BinaryOp { right, .. } = last {
        last = right;
    }
    let Expr::Collate { expr, collation } = last.clone() else { return (value, None) };
    *last = *expr;
    (value, Some(collation))
}
