//! `sys.functions`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::routine::Routine;
use sightline_system::routines::{format_arguments, format_definition, format_result};
use sightline_types::error::Result;

const SHAPE: &str = "15450\tsys\tfunctions\tv
    oid:oid           The function's OID, as in `pg_proc`.
    schema_name:name  The function's schema.
    name:name         The function's name.
    arguments:text    The argument list, as SQL.
    result:text       The return type, as SQL.
    kind:text         `function` or `aggregate`.
    language:text     `sql` or `wasm`; `internal` for an aggregate.
    volatility:text   Whether it is immutable, stable or volatile.
    owner:name        The role that owns it.
    comment:text      Its comment, or NULL.
    definition:text   The CREATE statement.";

pub(crate) const FUNCTIONS: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    SHAPE,
    build,
    "User-defined functions and aggregates, with the statements that create them.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let catalog = &ctx.snapshot.catalog;
    relation.of(Routine::list(catalog)?.iter().map(|routine| {
        Ok(vec![
            routine.id.into(),
            routine.schema_name(catalog).to_owned().into(),
            (&routine.name).into(),
            format_arguments(ctx, routine, true).into(),
            format_result(ctx, routine).into(),
            routine.noun().into(),
            routine.language().into(),
            routine.attributes.volatility.name().into(),
            objects::role_name(ctx, routine.owner).into_owned().into(),
            routine.comment.clone().into(),
            format_definition(ctx, routine).into(),
        ])
    }))
}
