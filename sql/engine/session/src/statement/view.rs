//! Views: CREATE [OR REPLACE], and what ALTER VIEW changes.

use sightline_context::collation::{Collation, DEFAULT, ViewCollations, inherit_collation};
use sightline_context::protect::policy::ViewSecurity;
use sightline_context::stored::Stored;
use std::sync::Arc;

use sightline_analysis::ColumnRename;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::derived::list_bypassed_tables;
use sightline_context::protect::may_protect;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{resolve_creation, resolve_temporary};
use sightline_context::user_types::types_of;
use sightline_context::{dependencies, table_columns};
use sightline_plan::plan_query;
use sightline_storage::catalog::ViewDef;
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::{CreateView, RenameTo};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{SchemaId, ViewId};
use sightline_types::sql_type::SqlType;

use super::{done, names, table};
use crate::answer::Answer;
use crate::session::Session;

pub(super) fn create(session: &mut Session, create: &CreateView) -> Result<Answer> {
    define_view(session, create, false).map(|_| done("CREATE VIEW"))
}

/// Creates or replaces a view, and returns its schema and name. One that `is_metrics` may change its columns, and its caller
/// checks the readers.
///
/// # Errors
/// Those of CREATE VIEW.
pub fn define_view(session: &mut Session, create: &CreateView, is_metrics: bool) -> Result<(SchemaId, String)> {
    let mut ctx = session.context()?;
    let mut reads = dependencies::relations_of(&ctx, &create.query);
    sightline_context::object::endpoint::check_stored_reads(&ctx.snapshot.catalog, &reads)?;
    reads.extend(types_of(&ctx, &create.query));
    // What reads a temporary relation is one itself.
    let temporary = create.temporary || {
        let relation = |oid: u32| ctx.snapshot.catalog.tables.values().find(|t| t.id.0 == oid).map(|t| t.schema);
        let view = |oid: u32| ctx.snapshot.catalog.views.values().find(|v| v.id.0 == oid).map(|v| v.schema);
        let own = ctx.snapshot.catalog.schemas.get(&ctx.temporary_name()).map(|s| s.id);
        own.is_some() && reads.iter().any(|oid| relation(*oid).or_else(|| view(*oid)) == own)
    };
    if temporary && !create.temporary {
        let text = format!("view \"{}\" will be a temporary view", names::last(&create.name));
        session.notice(Notice::new(SqlState::new("00000"), text));
    }
    let (schema, name) = match resolve_temporary(&ctx, &create.name, temporary)? {
        Some(name) => {
            let schema = session.temporary_schema()?;
            ctx = session.context()?;
            (schema, name)
        }
        None => resolve_creation(&ctx, &create.name)?,
    };
    let name = names::new_name(&name)?;
    let mut allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(&ctx, schema)?))?;
    let security = ViewSecurity::default().with_options(&create.options)?;
    sightline_plan::check_fixed_columns(&create.query)?;
    let planned = plan_query(&ctx, &create.query, &[])?;
    if !planned.parameters.is_empty() {
        return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
    }
    if create.columns.len() > planned.columns.len() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "CREATE VIEW specifies more column names than columns"));
    }
    let mut columns: Vec<(String, SqlType)> = Vec::with_capacity(planned.columns.len());
    for (n, column) in planned.columns.iter().enumerate() {
        let name = create.columns.get(n).map_or_else(|| column.name.clone(), fold);
        if columns.iter().any(|(other, _)| *other == name) {
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, format!("column \"{name}\" specified more than once")));
        }
        let ty = if column.ty == SqlType::Unknown { SqlType::Text } else { column.ty.clone() };
        table_columns::no_row(&name, &ty)?;
        columns.push((name, ty));
    }
    let collations =
        planned.columns.iter().map(|column| inherit_collation(&ctx, column)).collect::<Result<Vec<_>>>()?;
    let mut query = create.query.clone();
    if ctx.settings.is_on("transform_null_equals") {
        sightline_syntax::null_equals::transform_null_equals(&mut query);
    }
    let mut view = ViewDef {
        id: ViewId(0),
        schema,
        name: name.clone(),
        owner: ctx.identity.role,
        query: query.to_string(),
        search_path: if temporary { ctx.relation_path() } else { ctx.search_path() },
        columns,
        depends_on: reads,
        comment: None,
        column_comments: Vec::new(),
    };
    let key = (schema, name);
    let catalog = &ctx.snapshot.catalog;
    if let (true, Some(old)) = (create.or_replace, catalog.views.get(&key)) {
        allowed = authorize(&ctx.identity, Action::ChangeView(old))?;
        if !is_metrics {
            replaces(&ctx, old, &view)?;
            check_collations(&ctx, old, &collations)?;
        }
        if view.depends_on.contains(&old.id.0) || reads_itself(&ctx, old, &view) {
            let text = format!("infinite recursion detected in rules for relation \"{}\"", old.name);
            return Err(Error::new(SqlState::new("42P17"), text));
        }
        view.id = old.id;
        view.owner = old.owner;
        view.comment = old.comment.clone();
        view.column_comments = old.column_comments.clone();
        session.apply(allowed, [Op::PutView(view)].into_iter().chain(security.store(catalog, old.id.0)).collect())?;
        store_collations(session, allowed, &key, collations)?;
        table::pin_published(session, &ctx, allowed, old.id.0)?;
        if !is_metrics {
            warn_of_bypass(session, &key)?;
        }
        return Ok(key);
    }
    let other = catalog.tables.contains_key(&key) || catalog.sequences.contains_key(&key);
    if other && create.or_replace {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a view", key.1)));
    }
    if catalog.has_relation(key.0, &key.1) {
        return Err(Error::new(SqlState::DUPLICATE_TABLE, format!("relation \"{}\" already exists", key.1)));
    }
    session.apply(allowed, vec![Op::CreateView(view)])?;
    store_collations(session, allowed, &key, collations)?;
    if !create.options.is_empty() {
        let catalog = session.context()?.snapshot.catalog.clone();
        let created = catalog.views.get(&key).ok_or_else(|| Error::internal("a new view is missing"))?;
        session.apply(allowed, Vec::from_iter(security.store(&catalog, created.id.0)))?;
    }
    if !temporary && !is_metrics && may_protect(&ctx) {
        warn_of_bypass(session, &key)?;
    }
    Ok(key)
}

fn store_collations(
    session: &mut Session,
    allowed: Allowed,
    key: &(SchemaId, String),
    collations: Vec<Option<u32>>,
) -> Result<()> {
    if collations.iter().all(Option::is_none) {
        return Ok(());
    }
    let catalog = session.context()?.snapshot.catalog.clone();
    let view = catalog.views.get(key).ok_or_else(|| Error::internal("a new view is missing"))?;
    session.apply(allowed, vec![ViewCollations(collations).put(&catalog.definitions, view.id.0, "")])
}

/// A replacement keeps the collations of the columns. A view of an earlier release has none stored, so it may gain some.
fn check_collations(ctx: &QueryContext, old: &ViewDef, collations: &[Option<u32>]) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let stored = ViewCollations::find(&catalog.definitions, old.id.0, "")?.unwrap_or_default();
    let changed = stored.0.iter().zip(collations).zip(&old.columns).find(|((was, now), _)| was != now);
    let Some(((was, now), (column, _))) = changed else { return Ok(()) };
    let [was, now] = [was, now].map(|oid| Collation::get(catalog, oid.unwrap_or(DEFAULT)).unwrap_or_default().name);
    let message = format!("cannot change collation of view column \"{column}\" from \"{was}\" to \"{now}\"");
    Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message))
}

/// Warns if a view shows its readers the rows that its owner may see.
fn warn_of_bypass(session: &mut Session, key: &(SchemaId, String)) -> Result<()> {
    let ctx = session.context()?;
    let catalog = &ctx.snapshot.catalog;
    if let Some(view) = catalog.views.get(key).filter(|_| !ctx.settings.restores_dump())
        && let Some(table) = list_bypassed_tables(catalog, view).first()
    {
        let message =
            format!("view \"{}\" reads \"{}\" without the row policies of its readers", view.name, table.name);
        let hint = "Use WITH (security_invoker), or WITH (security_invoker = false) if that is intended.";
        session.notice(Notice::warning(SqlState::new("01000"), message).hint(hint));
    }
    Ok(())
}

/// True if something that the new definition reads reads the view.
fn reads_itself(ctx: &QueryContext, old: &ViewDef, new: &ViewDef) -> bool {
    table::dependent_views(ctx, &[old.id.0]).iter().any(|v| new.depends_on.contains(&v.id.0))
}

/// A replacement keeps the columns that there are: others may read them.
fn replaces(ctx: &QueryContext, old: &ViewDef, new: &ViewDef) -> Result<()> {
    if ctx.snapshot.catalog.is_metrics(old.id) {
        let error = Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is metrics, not a view", old.name));
        return Err(error.hint("Use CREATE OR REPLACE METRICS."));
    }
    let refuse = |text: String| Error::new(SqlState::INVALID_TABLE_DEFINITION, text);
    if new.columns.len() < old.columns.len() {
        return Err(refuse("cannot drop columns from view".to_string()));
    }
    for ((old_name, old_type), (new_name, new_type)) in old.columns.iter().zip(&new.columns) {
        if old_name != new_name {
            return Err(refuse(format!("cannot change name of view column \"{old_name}\" to \"{new_name}\""))
                .hint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead."));
        }
        if old_type != new_type {
            let text = format!("cannot change data type of view column \"{old_name}\" from {old_type} to {new_type}");
            return Err(refuse(text));
        }
    }
    Ok(())
}

/// RENAME TO, RENAME COLUMN, OWNER TO, SET SCHEMA.
pub(super) fn rename(session: &mut Session, ctx: &Arc<QueryContext>, old: &Arc<ViewDef>, to: &RenameTo) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::ChangeView(old))?;
    let mut view = (**old).clone();
    match to {
        RenameTo::Name(name) => {
            view.name = names::new_name(name)?;
            if ctx.snapshot.catalog.has_relation(view.schema, &view.name) {
                let text = format!("relation \"{}\" already exists", view.name);
                return Err(Error::new(SqlState::DUPLICATE_TABLE, text));
            }
        }
        RenameTo::Owner(role) => {
            view.owner = names::new_owner(ctx, role, view.schema)?;
        }
        RenameTo::Schema(name) => view.schema = table::new_schema(ctx, old.schema, name, &view.name)?,
        RenameTo::Column(from, to) => {
            if view.columns.iter().any(|(name, _)| name == to) {
                let text = format!("column \"{to}\" of relation \"{}\" already exists", view.name);
                return Err(Error::new(SqlState::DUPLICATE_COLUMN, text));
            }
            match view.columns.iter_mut().find(|(name, _)| name == from) {
                Some((name, _)) => *name = names::new_name(to)?,
                None => {
                    let text = format!("column \"{from}\" does not exist");
                    return Err(Error::new(SqlState::UNDEFINED_COLUMN, text));
                }
            }
        }
    }
    let (mut ops, mut notice) = (vec![Op::PutView(view.clone())], None);
    if let RenameTo::Column(from, to) = to {
        let rename = ColumnRename { relation: view.id.0, old: from, new: &names::new_name(to)? };
        ops.extend(table::follow_column(ctx, rename)?);
        notice = table::describe_rewritten(ctx, &ops, rename);
    }
    if matches!(to, RenameTo::Name(_) | RenameTo::Schema(_)) {
        ops.extend(table::followers(ctx, view.id.0, view.schema, &view.name)?);
        notice = table::describe_followers(ctx, view.id.0, view.schema, &view.name);
    }
    session.apply(allowed, ops)?;
    let changed = session.context()?;
    table::check_views(&changed, &[old.id.0], |reader| {
        Error::unsupported(format!("cannot rename in view {} because view {} depends on it", old.name, reader.name))
            .hint("Drop that view first, and create it again afterwards.")
    })?;
    notice.into_iter().for_each(|notice| session.notice(notice));
    Ok(())
}
