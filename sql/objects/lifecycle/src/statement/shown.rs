//! Objects as SHOW CREATE prints them.

use std::sync::Arc;

use sightline_context::catalog::{relation_shown, split_name};
use sightline_context::object::{Object, find};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ObjectDef, Trigger};
use sightline_syntax::parser::object::{CreateObject, Name};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use super::options;
use crate::kind::find_handler;
use crate::trigger;

/// The statement that creates an object, with names qualified as the session's search path requires.
///
/// # Errors
/// 42601 if a later version has written its clauses.
pub fn show_definition(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<CreateObject> {
    let mut clauses = Object::load(def)?.clauses;
    clauses.references().into_iter().for_each(|(_, reference)| reference.name = name(ctx, reference.oid));
    let is_optional = find_handler(def.kind).is_trigger_optional(&clauses);
    if def.kind.runs() && !(is_optional && def.trigger == Trigger::Manual) {
        clauses.trigger = Some(trigger::shown(&def.trigger, &|oid| name(ctx, oid)));
    }
    // The server may have been renamed.
    if let Some(server) = &mut clauses.data.server
        && let Some(stored) = def.named.iter().find_map(|oid| ctx.snapshot.catalog.definitions.get_by_id(*oid))
    {
        server.clone_from(&stored.name);
    }
    clauses.options.extend(options::written(&def.options));
    clauses.comment.clone_from(&def.comment);
    Ok(CreateObject {
        kind: def.kind,
        name: name(ctx, def.id.0),
        or_replace: false,
        if_not_exists: false,
        clauses,
        with_data: true,
    })
}

/// A trigger as SQL text.
pub fn trigger_shown(ctx: &QueryContext, trigger: &Trigger) -> String {
    trigger::shown(trigger, &|oid| name(ctx, oid)).to_string()
}

/// The name of an object or relation, schema-qualified unless the search path finds it.
fn name(ctx: &QueryContext, oid: u32) -> Name {
    let catalog = &ctx.snapshot.catalog;
    let Some(def) = catalog.object(ObjectId(oid)) else {
        return split_name(&relation_shown(ctx, oid)).unwrap_or_default();
    };
    let bare = vec![def.name.clone()];
    let first = ctx.search_path().iter().find_map(|schema| catalog.schemas.get(schema)).map(|schema| schema.id);
    if first == Some(def.schema) || find(ctx, def.kind, &bare).is_ok_and(|found| found.schema == def.schema) {
        return bare;
    }
    catalog.schema(def.schema).map(|s| s.name.clone()).into_iter().chain(bare).collect()
}
