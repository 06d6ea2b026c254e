//! Resolves the names in the clauses of an object to OIDs.

use sightline_context::authorize::{Action, authorize};
use sightline_context::object::find;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_session::statement::names;
use sightline_syntax::parser::object::{Name, object_name};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

/// The parser tags a name that may refer to a table as an entity reference.
pub const TABLE_REFERENCE: ObjectKind = ObjectKind::Entity;

/// Resolves an object of the wanted kind. A table is accepted in place of an entity.
pub fn resolve_reference(ctx: &QueryContext, wanted: ObjectKind, name: &Name) -> Result<u32> {
    match find(ctx, wanted, name) {
        Ok(found) => Ok(found.id.0),
        Err(_) if wanted == TABLE_REFERENCE => resolve_readable_table(ctx, name),
        Err(e) => Err(e.hint(format!("Use CREATE {} first.", wanted.noun().to_uppercase()))),
    }
}

/// Resolves a reference for a kind whose clauses name target tables, never an entity.
///
/// # Errors
/// 42P01, 42704, 42809.
pub fn resolve_target(ctx: &QueryContext, wanted: ObjectKind, name: &Name) -> Result<u32> {
    match wanted {
        TABLE_REFERENCE => Ok(names::table(ctx, &object_name(name))?.id.0),
        _ => resolve_reference(ctx, wanted, name),
    }
}

/// # Errors
/// 42P01, 42809, 42501.
pub fn resolve_readable_table(ctx: &QueryContext, name: &Name) -> Result<u32> {
    names::table(ctx, &object_name(name)).and_then(|_| resolve_readable(ctx, name))
}

/// Resolves a table or view that the session's role may read.
pub(super) fn resolve_readable(ctx: &QueryContext, name: &Name) -> Result<u32> {
    let relation = resolve_relation(ctx, &object_name(name))?;
    authorize(&ctx.identity, Action::Read(&relation))?;
    match relation {
        Relation::Table(table) => Ok(table.id.0),
        Relation::View(view) => Ok(view.id.0),
        Relation::Sequence(_) | Relation::System(..) => Err(Error::new(
            SqlState::WRONG_OBJECT_TYPE,
            format!("\"{}\" is not a table or view of a user", name.join(".")),
        )),
    }
}

/// Resolves a name in AFTER. The parent of a refreshed object is another refreshed object; any other parent is a
/// schedule.
pub(super) fn resolve_parent(ctx: &QueryContext, kind: ObjectKind, name: &Name) -> Result<u32> {
    if !kind.is_refreshed() {
        return Ok(find(ctx, ObjectKind::Schedule, name)?.id.0);
    }
    let found = find(ctx, ObjectKind::MaterializedView, name)
        .or_else(|_| find(ctx, ObjectKind::Segment, name))
        .or_else(|e| find(ctx, ObjectKind::Model, name).map_err(|_| e))?;
    authorize(&ctx.identity, Action::SeeObject(&found))?;
    Ok(found.id.0)
}
