//! `CREATE`, `ALTER` and `DROP SOURCE`.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::object;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{is_temporary, resolve_creation, resolve_temporary};
use sightline_context::stored::Stored;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_session::statement::{names, table};
use sightline_storage::catalog::TableDef;
use sightline_syntax::copy::copy_tree;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::definition::{AlterAction, Drop, Kind, Rename};
use sightline_syntax::parser::feature::source::{CreateSource, Options, SourceChange, SourceStatement};
use sightline_syntax::parser::object::{OptionValue, literal, object_name};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::ObjectName;

use super::{Setting, Source, SourceType};
use crate::layout::DELIVERIES;
use crate::schema::{alter_table, build_statement, create_table, find_table};
use crate::webhook::{self, WebhookOptions};

/// This option is the table's.
const RETENTION: &str = "retention";
const DEFAULT_RETENTION: &str = "7 days";

/// Runs a statement about webhook sources, in a transaction that keeps its catalog.
///
/// # Errors
/// 0A000 for another type, 42P01 or 42809 for a name that is no webhook source; 42501, 22023.
#[boxed]
pub async fn run_source_statement(session: &mut Session, statement: &SourceStatement) -> Result<()> {
    match statement {
        SourceStatement::Create(create) => create_source(session, create).await?,
        SourceStatement::Alter { name, if_exists, change } => {
            if let Some((table, source)) = find_source(session, name, *if_exists)? {
                alter_source(session, name, (&table, source), change).await?;
            }
        }
        SourceStatement::Drop { names, if_exists, cascade } => {
            let mut found = Vec::new();
            for name in names {
                found.extend(find_source(session, name, *if_exists)?.map(|_| copy_tree(name)));
            }
            if !found.is_empty() {
                let text =
                    format!("DROP TABLE {}", found.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "));
                let drop = Drop { kind: Kind::Table, if_exists: false, names: found, cascade: *cascade };
                session.run_nested(build_statement(text, Body::Drop(drop))).await?;
            }
        }
    }
    Ok(())
}

fn find_source(session: &mut Session, name: &ObjectName, if_exists: bool) -> Result<Option<(Arc<TableDef>, Source)>> {
    let (ctx, shown) = (session.write_context()?, names::last(name));
    let refuse_kind = || Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{shown}\" is not a source"));
    match find_table(&ctx, name) {
        Ok(Some(table)) => {
            let source = Source::of_table(&ctx.snapshot.catalog, &table)?.ok_or_else(refuse_kind)?;
            return Ok(Some((table, source)));
        }
        Ok(None) => {}
        Err(error) if error.code() == SqlState::WRONG_OBJECT_TYPE => return Err(refuse_kind()),
        Err(error) if error.code() == SqlState::INVALID_SCHEMA_NAME && if_exists => {}
        Err(error) => return Err(error),
    }
    if !if_exists {
        return Err(Error::new(SqlState::UNDEFINED_TABLE, format!("source \"{shown}\" does not exist")));
    }
    session.notice(Notice::new(SqlState::new("00000"), format!("source \"{shown}\" does not exist, skipping")));
    Ok(None)
}

async fn create_source(session: &mut Session, create: &CreateSource) -> Result<()> {
    let mut source = Source { source_type: SourceType::parse(&create.source_type)?, options: BTreeMap::new() };
    if !create.columns.is_empty()
        || create.format.as_ref().is_some_and(|(name, more)| name != "json" || !more.is_empty())
    {
        return Err(Error::unsupported("a webhook source has no column list, and its format is json"));
    }
    let ctx = session.write_context()?;
    if resolve_temporary(&ctx, &create.name, false)?.is_some() {
        return Err(refuse_temporary());
    }
    let (schema, relation) = resolve_creation(&ctx, &create.name)?;
    let name = object_name(&[names::schema_by_id(&ctx, schema)?.name.clone(), relation.clone()]);
    let retention = set_options(&ctx, &mut source, &create.options)?;
    let options = WebhookOptions::parse(&source)?;
    let exists = table::exists(&ctx, schema, &relation);
    if exists && create.if_not_exists {
        let text = format!("relation \"{relation}\" already exists, skipping");
        session.notice(Notice::new(SqlState::DUPLICATE_TABLE, text));
        return Ok(());
    }
    if !(exists && create.or_replace) {
        create_table(session, &name, &DELIVERIES, &options.list_added_columns()).await?;
    }
    let table = names::table(&*session.write_context()?, &name)?;
    store_source(session, &table, &source)?;
    webhook::check_table(&table)?;
    set_retention(session, &name, retention).await
}

async fn alter_source(
    session: &mut Session,
    name: &ObjectName,
    (table, mut source): (&TableDef, Source),
    change: &SourceChange,
) -> Result<()> {
    let ctx = session.write_context()?;
    authorize_change(&ctx, table)?;
    let retention = match change {
        SourceChange::Rename(to) => {
            let rename = Rename { kind: Kind::Table, if_exists: false, name: copy_tree(name), to: to.clone() };
            let statement = build_statement(format!("ALTER TABLE {name}"), Body::Rename(Box::new(rename)));
            return session.run_nested(statement).await.map(drop);
        }
        SourceChange::Set(options) => set_options(&ctx, &mut source, options)?,
        SourceChange::Reset(keys) => {
            for key in keys.iter().filter(|key| *key != RETENTION) {
                webhook::check_option(key)?;
                source.options.remove(key);
            }
            keys.iter().any(|key| key == RETENTION).then_some(DEFAULT_RETENTION)
        }
    };
    store_source(session, table, &source)?;
    set_retention(session, name, retention).await
}

/// Returns the retention, if it is among the options.
fn set_options<'a>(ctx: &QueryContext, source: &mut Source, options: &'a Options) -> Result<Option<&'a str>> {
    let mut retention = None;
    for (at, (key, value)) in options.iter().enumerate() {
        if options[..at].iter().any(|(earlier, _)| earlier == key) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("option \"{key}\" is given twice")));
        }
        let setting = match value {
            OptionValue::Text(text) if key == RETENTION => {
                retention = Some(text.as_str());
                continue;
            }
            OptionValue::Text(text) => Setting::Text(text.clone()),
            OptionValue::Secret(reference) => {
                let secret = object::find(ctx, ObjectKind::Secret, &reference.name)?;
                authorize(&ctx.identity, Action::UseObject(&secret))?;
                Setting::Secret(secret.id.0)
            }
        };
        source.options.insert(key.clone(), setting);
    }
    Ok(retention)
}

/// A source works as its owner, so the owner of a tenant may not change the source of an operator.
///
/// # Errors
/// 42501.
pub fn authorize_change(ctx: &QueryContext, table: &TableDef) -> Result<Allowed> {
    authorize(&ctx.identity, Action::ChangeTable(table))?;
    authorize(&ctx.identity, Action::GiveTo(table.owner, &role_name(ctx, table.owner.0)))
}

fn store_source(session: &mut Session, table: &TableDef, source: &Source) -> Result<()> {
    let ctx = session.write_context()?;
    let allowed = authorize_change(&ctx, table)?;
    if schema_name(&ctx, table.schema.0).is_none_or(is_temporary) {
        return Err(refuse_temporary());
    }
    for warning in WebhookOptions::parse(source)?.list_warnings(&ctx) {
        session.notice(warning);
    }
    session.apply(allowed, vec![source.put(&ctx.snapshot.catalog.definitions, table.id.0, "")])
}

async fn set_retention(session: &mut Session, name: &ObjectName, retention: Option<&str>) -> Result<()> {
    let Some(retention) = retention else { return Ok(()) };
    let text = format!("ALTER TABLE {name} SET ({RETENTION} = {})", literal(retention));
    let action = AlterAction::SetOptions(vec![(RETENTION.to_string(), Some(retention.to_string()))]);
    alter_table(session, name, text, vec![action]).await
}

fn refuse_temporary() -> Error {
    Error::unsupported("a source cannot be temporary")
}
