//! Names: how identifiers fold, and how `search_path` finds what they stand for. Nothing outside the session's tenant
//! can be named.

use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, LazyLock};

use datafusion::sql::sqlparser::ast;
pub use sightline_authorization::relation::{TEMPORARY, is_temporary};
pub use sightline_execution::error::remove_signatures;
use sightline_scan::Place;
use sightline_storage::catalog::{ColumnDef, ObjectDef, TableDef};
use sightline_syntax::words::name_parts;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, IndexId, ObjectId, SchemaId, TableId};

use crate::authorize::{Action, authorize};
use crate::catalog::object_view;
use crate::protect::policy::Command;
use crate::query::{QueryContext, Relation};
use crate::transient_relation::hidden_column;
use crate::{derived, masking};

/// Schemas of the system, which every search finds; `pg_catalog` is searched first even if `search_path` has not got it.
pub const SYSTEM_SCHEMAS: [&str; 4] = ["pg_catalog", "information_schema", "sys", "cron"];

/// Splits a name into schema, if given, and name; a third part in front must be the tenant's name.
fn schema_and_name(ctx: &QueryContext, name: &[String]) -> Result<(Option<String>, String)> {
    match name {
        [name] => Ok((None, name.clone())),
        [schema, name] => Ok((Some(schema.clone()), name.clone())),
        [tenant, schema, name] if *tenant == ctx.identity.tenant_name => Ok((Some(schema.clone()), name.clone())),
        [_, _, _] => {
            Err(Error::unsupported(format!("cross-database references are not implemented: \"{}\"", name.join("."))))
        }
        _ => Err(Error::new(
            SqlState::SYNTAX_ERROR,
            format!("improper qualified name (too many dotted names): {}", name.join(".")),
        )),
    }
}

/// Signs the names by which statements find the tables that they change. Who names a table like that has asked
/// `authorize` already for what he reads of it; so no user can guess one, nor make one of another that he has seen.
static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);
/// What the names of a segment's tables begin with in the queries of users, who may come to see them: these are no secret.
const OF_SEGMENT: &str = "\u{2}segment ";

/// With the places of its rows.
const TARGET: &str = "target ";
/// Only the rows that a statement is writing.
const WRITTEN: &str = "written ";
/// As it is.
const PLAIN: &str = "plain ";
/// Under the row policies of `FOR UPDATE`.
const LOCKED: &str = "locked ";
/// How the name of a target says which row policies apply.
const COMMANDS: [(char, Command); 3] = [('r', Command::Select), ('w', Command::Update), ('d', Command::Delete)];

/// The name by which a table is found with the places of its rows, as two hidden columns behind its own.
pub fn target_name(table: TableId) -> String {
    signed(&format!("{TARGET}{table}"))
}

/// As [`target_name`], but under the table's masks and its row policies for all of `commands`.
pub fn policy_name(table: TableId, commands: &[Command]) -> String {
    let letters = COMMANDS.iter().filter(|(_, command)| commands.contains(command)).map(|(letter, _)| letter);
    signed(&format!("{TARGET}{table} {}", letters.collect::<String>()))
}

/// The name by which a table is found whose rows are locked. Privileges are checked as for its own name.
pub fn locked_name(table: TableId) -> String {
    signed(&format!("{LOCKED}{table}"))
}

/// The commands whose row policies apply to a table of this name. None if it is read without policies and masks.
pub fn list_commands(name: &str) -> Option<Vec<Command>> {
    match ours(name) {
        None => Some(vec![Command::Select]),
        Some(rest) if rest.starts_with(LOCKED) => Some(vec![Command::Select, Command::Update]),
        Some(rest) => {
            let (_, letters) = rest.strip_prefix(TARGET)?.split_once(' ')?;
            Some(COMMANDS.iter().filter(|(letter, _)| letters.contains(*letter)).map(|(_, command)| *command).collect())
        }
    }
}

/// The hidden column of a [`policy_name`] with the stored values of a masked column, which an UPDATE must preserve.
pub fn stored_column_name(table: TableId, column: ColumnId) -> String {
    signed(&format!("stored {table} {}", column.0))
}

/// Whether a name is one of [`policy_name`].
pub fn is_policy_name(name: &str) -> bool {
    ours(name).and_then(|rest| rest.strip_prefix(TARGET)).is_some_and(|rest| rest.contains(' '))
}

/// The name by which the rows are found that a statement is writing to a table.
pub fn written_name(table: TableId) -> String {
    signed(&format!("{WRITTEN}{table}"))
}

/// The name by which a table is found whose keys new rows are held against.
pub fn plain_name(table: TableId) -> String {
    signed(&format!("{PLAIN}{table}"))
}

/// The name by which the members of a segment are found, or its changes, by whoever may read all of it.
pub fn segment_name(segment: ObjectId, changes: bool) -> String {
    format!("{OF_SEGMENT}{segment} {}", if changes { CHANGES } else { "members" })
}

fn of_segment(ctx: &QueryContext, name: &str) -> Option<Relation> {
    let (catalog, (oid, which)) = (&ctx.snapshot.catalog, name.split_once(' ')?);
    let def = catalog.object(ObjectId(oid.parse().ok()?))?;
    let (members, changes) = (catalog.table(def.table())?, catalog.hidden_table(&def.hidden_name(CHANGES))?);
    let columns = members.columns.iter().map(|column| column.id).collect::<Vec<_>>();
    authorize(&ctx.identity, Action::UseSchema(catalog.schema(def.schema)?)).ok()?;
    authorize(&ctx.identity, Action::ReadColumns(members, &columns)).ok()?;
    if which == CHANGES { derived::check_history(ctx, def) } else { derived::check_session(ctx, def.id.0) }.ok()?;
    ctx.mark_uncacheable();
    Some(Relation::Table(if which == CHANGES { changes } else { members }.clone()))
}

/// [`remove_signatures`] must recognise this format.
fn signed(name: &str) -> String {
    format!("\u{2}{:016x} {name}", KEY.hash_one(name))
}

/// What follows in a name of ours.
fn ours(name: &str) -> Option<&str> {
    name.strip_prefix('\u{2}')?.split_once(' ').map(|(_, rest)| rest).filter(|rest| signed(rest) == name)
}

/// Whether SQL that we wrote names a relation in a way that no other process accepts.
pub fn has_signed_names(text: &str) -> bool {
    remove_signatures(text).len() < text.len()
}

/// Whether a relation is named by a statement of ours, which has asked for its rights.
pub fn is_ours(name: &str) -> bool {
    ours(name).is_some_and(|rest| !rest.starts_with(LOCKED)) || name.starts_with(OF_SEGMENT)
}

/// Whether a relation's name is that of rows being written.
pub fn is_written(name: &str) -> bool {
    ours(name).is_some_and(|rest| rest.starts_with(WRITTEN))
}

/// The table that a name of ours stands for.
fn target(ctx: &QueryContext, name: &[String]) -> Option<Relation> {
    let [name] = name else { return None };
    if let Some(given) = ctx.given_named(name) {
        return Some(Relation::Table(given.def.clone()));
    }
    if let Some(rest) = name.strip_prefix(OF_SEGMENT) {
        return of_segment(ctx, rest);
    }
    let rest = ours(name)?;
    if let Some(id) = [WRITTEN, PLAIN, LOCKED].iter().find_map(|kind| rest.strip_prefix(kind)) {
        let id = TableId(id.parse().ok()?);
        return Some(Relation::Table(ctx.snapshot.tables.get(&id)?.def.clone()));
    }
    let id = TableId(rest.strip_prefix(TARGET)?.split(' ').next()?.parse().ok()?);
    let mut table = TableDef::clone(&ctx.snapshot.tables.get(&id)?.def);
    let has_stored = is_policy_name(name) && masking::has_masks(&ctx.snapshot.catalog, id.0);
    let stored = |c: &ColumnDef| ColumnDef { ty: c.ty.clone(), ..hidden_column(&stored_column_name(id, c.id)) };
    let stored = Vec::from_iter(table.columns.iter().filter(|_| has_stored).map(stored));
    table.columns.extend([Place::PART, Place::POSITION].map(hidden_column).into_iter().chain(stored));
    Some(Relation::Table(Arc::new(table)))
}

/// Finds a relation by its folded parts, through `path`, as far as the session may look into schemas.
///
/// # Errors
/// 42P01 if there is none; 42501 for a schema that it may not use; 0A000 for another tenant's.
pub fn find_relation(ctx: &QueryContext, path: &[String], name: &[String]) -> Result<Relation> {
    let usable = |schema: &&String| may_use(ctx, schema);
    if let [schema, _] | [_, schema, _] = name {
        check_schema(ctx, schema)?;
    }
    if path.iter().all(|schema| may_use(ctx, schema)) {
        return find_known(ctx, path, name);
    }
    find_known(ctx, &path.iter().filter(usable).cloned().collect::<Vec<_>>(), name)
}

/// Whether the session may find what is in a schema; also one that is not there.
fn may_use(ctx: &QueryContext, schema: &str) -> bool {
    check_schema(ctx, schema).is_ok()
}

/// Refuses to look into a schema that the session may not use.
///
/// # Errors
/// 42501.
pub fn check_schema(ctx: &QueryContext, schema: &str) -> Result<()> {
    let own = schema == TEMPORARY || is_temporary(schema);
    match ctx.snapshot.catalog.schemas.get(schema).filter(|_| !own) {
        Some(def) => authorize(&ctx.identity, Action::UseSchema(def)).map(drop),
        None => Ok(()),
    }
}

/// As [`find_relation`], whoever may use the schemas: what a view reads was found when it was made.
///
/// # Errors
/// As [`find_relation`], without 42501.
pub fn find_known(ctx: &QueryContext, path: &[String], name: &[String]) -> Result<Relation> {
    if let Some(target) = target(ctx, name) {
        return Ok(target);
    }
    let (schema, relation) = schema_and_name(ctx, name)?;
    let missing = || {
        let written = schema.iter().map(|s| format!("{s}.")).collect::<String>();
        Error::new(SqlState::UNDEFINED_TABLE, format!("relation \"{written}{relation}\" does not exist"))
    };
    if let Some(schema) = &schema {
        if is_temporary(schema) && *schema != ctx.temporary_name() {
            return Err(Error::unsupported("cannot access temporary tables of other sessions"));
        }
        return in_schema(ctx, schema, &relation).ok_or_else(|| no_rows(ctx, path, name).unwrap_or_else(missing));
    }
    // Temporary relations that the path doesn't name come even before those of the system.
    let (first, rest) = match path {
        [first, rest @ ..] if first == TEMPORARY => (Some(first), rest),
        path => (None, path),
    };
    if let Some(found) = first.and_then(|schema| in_schema(ctx, schema, &relation)) {
        return Ok(found);
    }
    if !rest.iter().any(|s| s == "pg_catalog")
        && let Some(found) = in_schema(ctx, "pg_catalog", &relation)
    {
        return Ok(found);
    }
    let found = rest.iter().find_map(|schema| in_schema(ctx, schema, &relation));
    found.ok_or_else(|| no_rows(ctx, path, name).unwrap_or_else(missing))
}

/// 42809 for an index, which has no rows to be read.
fn no_rows(ctx: &QueryContext, path: &[String], name: &[String]) -> Option<Error> {
    let (table, id) = index_of(ctx, path, name).ok()??;
    let index = table.indexes.iter().find(|i| i.id == id)?;
    Some(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is an index", index.name)))
}

/// Finds an index by its folded parts: its table, and which of its indexes it is.
fn index_of(ctx: &QueryContext, path: &[String], name: &[String]) -> Result<Option<(Arc<TableDef>, IndexId)>> {
    let (schema, index) = schema_and_name(ctx, name)?;
    let catalog = &ctx.snapshot.catalog;
    let in_schema = |schema: &String| {
        let id = match schema.as_str() {
            TEMPORARY => catalog.schemas.get(&ctx.temporary_name())?.id,
            schema => catalog.schemas.get(schema)?.id,
        };
        crate::catalog::by_oid::index_named(ctx, id, &index)
    };
    Ok(match &schema {
        Some(schema) => in_schema(schema),
        None => path.iter().find_map(in_schema),
    })
}

/// Finds an index by its name as written; none if there is none.
///
/// # Errors
/// 42601, 0A000 for what is no name.
pub fn find_index(ctx: &QueryContext, name: &ast::ObjectName) -> Result<Option<(Arc<TableDef>, IndexId)>> {
    index_of(ctx, &ctx.relation_path(), &name_parts(name)?)
}

/// As [`find_index`], by folded parts.
///
/// # Errors
/// As [`find_index`].
pub fn find_index_by_parts(ctx: &QueryContext, parts: &[String]) -> Result<Option<(Arc<TableDef>, IndexId)>> {
    index_of(ctx, &ctx.relation_path(), parts)
}

fn in_schema(ctx: &QueryContext, schema: &str, name: &str) -> Option<Relation> {
    if let Some(system) = SYSTEM_SCHEMAS.iter().find(|s| **s == schema) {
        return crate::catalog::is_system_relation(system, name).then(|| Relation::System(system, name.to_string()));
    }
    let catalog = &ctx.snapshot.catalog;
    let id = match schema {
        TEMPORARY => catalog.schemas.get(&ctx.temporary_name())?.id,
        schema => catalog.schemas.get(schema)?.id,
    };
    let key = (id, name.to_string());
    if let Some(table) = catalog.tables.get(&key) {
        return Some(Relation::Table(table.clone()));
    }
    if let Some(sequence) = catalog.sequences.get(&key) {
        return Some(Relation::Sequence(sequence.clone()));
    }
    let extension =
        || (schema == "public" && EXTENSIONS.contains(&name)).then(|| Relation::System("sys", name.to_string()));
    catalog.views.get(&key).map(|view| Relation::View(view.clone())).or_else(extension)
}

/// What an extension of PostgreSQL puts into `public`, and we have always.
const EXTENSIONS: [&str; 2] = ["pg_stat_statements", "pg_stat_statements_info"];

/// Finds a relation by its name as written.
///
/// # Errors
/// As [`find_relation`].
pub fn resolve_relation(ctx: &QueryContext, name: &ast::ObjectName) -> Result<Relation> {
    find_relation(ctx, &ctx.relation_path(), &name_parts(name)?).map_err(|e| match resolve_object_view(ctx, name) {
        Some(def) => {
            let (noun, word) = (def.kind.noun(), def.kind.noun().to_uppercase());
            e.hint(format!("The {noun} of that name is only read as a view. Use ALTER {word} or DROP {word}."))
        }
        None => e,
    })
}

/// As [`resolve_relation`], for who only reads: he finds charts, alerts and schedules, too.
pub fn resolve_read(ctx: &QueryContext, name: &ast::ObjectName) -> Result<Relation> {
    let (path, name) = (ctx.relation_path(), name_parts(name)?);
    find_relation(ctx, &path, &name).or_else(|e| or_object(ctx, &path, &name, e))
}

/// The object that is read as a view by this name.
pub fn resolve_object_view(ctx: &QueryContext, name: &ast::ObjectName) -> Option<Arc<ObjectDef>> {
    let Relation::View(view) = resolve_read(ctx, name).ok()? else { return None };
    ctx.snapshot.catalog.object(ObjectId(view.id.0)).cloned()
}

/// The view of an object, for a name that no relation has.
pub fn or_object(ctx: &QueryContext, path: &[String], name: &[String], missing: Error) -> Result<Relation> {
    let found = object_view::KINDS.into_iter().find_map(|kind| crate::object::find_in(ctx, path, kind, name).ok());
    let view = found.and_then(|all| object_view::of(&ctx.snapshot.catalog, all.first()?));
    view.filter(|_| missing.code() == SqlState::UNDEFINED_TABLE).map(Relation::View).ok_or(missing)
}

/// The name of a new temporary relation, if CREATE says so by itself or by the schema it names.
///
/// # Errors
/// 42P16 for a temporary relation in a schema that holds others.
pub fn resolve_temporary(ctx: &QueryContext, name: &ast::ObjectName, temporary: bool) -> Result<Option<String>> {
    let (schema, relation) = schema_and_name(ctx, &name_parts(name)?)?;
    match schema {
        Some(schema) if schema == TEMPORARY || schema == ctx.temporary_name() => Ok(Some(relation)),
        Some(_) if temporary => {
            let text = "cannot create temporary relation in non-temporary schema";
            Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, text))
        }
        None if temporary => Ok(Some(relation)),
        _ => Ok(None),
    }
}

/// Where CREATE puts a relation: the named schema, or the first of `search_path` that exists.
///
/// # Errors
/// 3F000 if there is no such schema, 42501 for a schema of the system.
pub fn resolve_creation(ctx: &QueryContext, name: &ast::ObjectName) -> Result<(SchemaId, String)> {
    let (schema, relation) = schema_and_name(ctx, &name_parts(name)?)?;
    let schemas = &ctx.snapshot.catalog.schemas;
    if let Some(schema) = schema {
        if SYSTEM_SCHEMAS.contains(&schema.as_str()) {
            return Err(Error::new(
                SqlState::INSUFFICIENT_PRIVILEGE,
                format!("permission denied to create \"{schema}.{relation}\""),
            )
            .detail("System catalog modifications are currently disallowed."));
        }
        if is_temporary(&schema) && schema != ctx.temporary_name() {
            let text = "cannot create relations in temporary schemas of other sessions";
            return Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, text));
        }
        let Some(def) = schemas.get(&schema) else {
            return Err(Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist")));
        };
        return Ok((def.id, relation));
    }
    let usable = |s: &&String| may_use(ctx, s);
    let first = ctx.search_path().iter().filter(usable).find_map(|s| schemas.get(s)).map(|s| s.id);
    first
        .map(|id| (id, relation))
        .ok_or_else(|| Error::new(SqlState::INVALID_SCHEMA_NAME, "no schema has been selected to create in"))
}

/// The hidden table of its changes, and the columns that it has behind those of the segment.
pub const CHANGES: &str = "segment_changes";
