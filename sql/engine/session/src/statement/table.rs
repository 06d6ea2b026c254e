//! Tables: CREATE, CREATE AS, ALTER, RENAME, DROP, TRUNCATE.

mod alter;
pub(super) mod attributes;
pub(super) mod collations;
mod constraints;
mod create;
pub mod dependents;
mod filled;
mod filling;
mod foreign_keys;
pub(super) mod generated;
pub(crate) mod hypertable;
mod ignored;
pub mod keys;
mod like;
pub(super) mod partition;
pub(crate) mod policies;
mod readers;
mod renamed;
mod retype;
mod rewrite;
pub mod routines;
mod whole_row;

use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Field, Schema};
use datafusion::sql::sqlparser::ast;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::protect::privacy::check_unbound;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{find_index, resolve_relation};
use sightline_storage::catalog::TableKind;
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::{Drop, Kind, Truncate};
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(crate) use self::alter::only_validates;
pub use self::alter::rename;
pub(super) use self::alter::{alter, any_row, drop_column, name_all_rows, new_schema, no_new_rows};
pub(super) use self::constraints::{cluster_on, drop_broken, tell};
pub use self::create::exists;
pub(super) use self::create::{column_type, create, create_as, default_text, is_system_column};
pub use self::dependents::check_views;
pub(super) use self::dependents::dependent_views;
pub(crate) use self::foreign_keys::check_key_types;
pub(super) use self::keys::{free_name, joined};
pub(crate) use self::partition::invalidate_writes;
pub(super) use self::readers::{follow_column, pin_published};
pub(super) use self::renamed::{describe_followers, describe_rewritten, followers};
use super::{done, names, sequence};
use crate::answer::Answer;
use crate::integrity::ddl::add_referencing;
use crate::session::Session;

/// TRUNCATE. RESTART IDENTITY sets the sequences that columns own to their start, as part of the transaction.
pub(super) async fn truncate(session: &mut Session, truncate: &Truncate) -> Result<Answer> {
    partition::lock_partitions(session, &truncate.names).await?;
    let ctx = session.write_context()?;
    let find =
        |listed: &[ast::ObjectName]| listed.iter().map(|name| names::table(&ctx, name)).collect::<Result<Vec<_>>>();
    let (mut tables, only) = (find(&truncate.names)?, find(&truncate.only)?);
    add_referencing(session, &mut tables, truncate.cascade).await?;
    for table in tables {
        let allowed = authorize(&ctx.identity, Action::Truncate(&table))?;
        if only.contains(&table) && sightline_context::partition::is_partitioned(&ctx.snapshot.catalog, table.id) {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, "cannot truncate only a partitioned table")
                .hint("Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly."));
        }
        check_unbound(&ctx, table.id)?;
        let mut ops = Vec::new();
        match ctx.snapshot.catalog.find_parent(table.id) {
            Some(_) => partition::truncate(session, allowed, &table).await?,
            None => ops.push(Op::Truncate(table.id)),
        }
        for owned in sequence::owned(&ctx, table.id).filter(|_| truncate.restart) {
            authorize(&ctx.identity, Action::ChangeSequence(owned))?;
            ctx.drawn.forget_cached(owned.id);
            ops.push(Op::SetSequence { sequence: owned.id, last: owned.start, is_called: false });
        }
        session.apply(allowed, ops)?;
    }
    Ok(done("TRUNCATE TABLE"))
}

/// DROP TABLE, DROP VIEW and DROP SEQUENCE.
pub(super) fn drop(session: &mut Session, drop: &Drop) -> Result<Answer> {
    let ctx = session.context()?;
    let kind = kind_word(drop.kind);
    let tag = match drop.kind {
        Kind::Table => "DROP TABLE",
        Kind::Sequence => "DROP SEQUENCE",
        _ => "DROP VIEW",
    };
    let mut oids = Vec::new();
    for name in &drop.names {
        match find(&ctx, name, drop.kind).map_err(|e| in_schema(&ctx, name, e)) {
            Ok(oid) if oids.contains(&oid) => {}
            Ok(oid) => oids.push(oid),
            Err(e)
                if drop.if_exists && matches!(e.code(), SqlState::UNDEFINED_TABLE | SqlState::INVALID_SCHEMA_NAME) =>
            {
                let text = if e.code() == SqlState::INVALID_SCHEMA_NAME {
                    format!("{}, skipping", e.message())
                } else {
                    format!("{kind} \"{}\" does not exist, skipping", names::last(name))
                };
                session.notice(Notice::new(SqlState::new("00000"), text));
            }
            Err(e) if e.code() == SqlState::UNDEFINED_TABLE => {
                let text = e.message().replacen("relation", kind, 1);
                return Err(e.get_hint().into_iter().fold(Error::new(SqlState::UNDEFINED_TABLE, text), Error::hint));
            }
            Err(e) => return Err(e),
        }
    }
    drop_relations(session, &ctx, &oids, drop.cascade)?;
    Ok(done(tag))
}

/// What a kind of relation is called in messages.
fn kind_word(kind: Kind) -> &'static str {
    match kind {
        Kind::Table => "table",
        Kind::Sequence => "sequence",
        _ => "view",
    }
}

/// The error of a missing relation, if what is missing is its schema.
pub(super) fn in_schema(ctx: &QueryContext, name: &ast::ObjectName, e: Error) -> Error {
    let schema = name.0.iter().rev().nth(1).and_then(|part| part.as_ident()).map(fold);
    match schema {
        Some(schema) if e.code() == SqlState::UNDEFINED_TABLE => names::schema(ctx, &schema).err().unwrap_or(e),
        _ => e,
    }
}

/// The OID of a relation of this kind.
fn find(ctx: &QueryContext, name: &ast::ObjectName, kind: Kind) -> Result<u32> {
    let wrong = |name: &str, kind: &str, hint: &str| {
        Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a {kind}"))
            .hint(format!("Use DROP {hint} to remove a {}.", hint.to_lowercase()))
    };
    if let Ok(Some((table, id))) = find_index(ctx, name) {
        let index = table.indexes.iter().find(|i| i.id == id).map(|i| i.name.as_str()).unwrap_or_default();
        let text = format!("\"{index}\" is not a {}", kind_word(kind));
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text).hint("Use DROP INDEX to remove an index."));
    }
    match (resolve_relation(ctx, name)?, kind) {
        (Relation::Table(table), _) if table.kind != TableKind::Ordinary => {
            Err(wrong(&table.name, kind_word(kind), &table.kind.noun().to_uppercase()))
        }
        (Relation::Table(table), Kind::Table) => Ok(table.id.0),
        (Relation::View(view), Kind::View) => Ok(view.id.0),
        (Relation::Sequence(sequence), Kind::Sequence) => Ok(sequence.id.0),
        (Relation::Table(table), _) => Err(wrong(&table.name, kind_word(kind), "TABLE")),
        (Relation::View(view), _) => Err(wrong(&view.name, kind_word(kind), "VIEW")),
        (Relation::Sequence(sequence), _) => Err(wrong(&sequence.name, kind_word(kind), "SEQUENCE")),
        (Relation::System(_, name), _) => Err(Error::new(
            SqlState::INSUFFICIENT_PRIVILEGE,
            format!("permission denied: \"{name}\" is a system catalog"),
        )),
    }
}

/// Drops relations, objects and routines and, with `cascade`, the views and objects that need them; those first.
///
/// # Errors
/// 2BP01 without `cascade` if there are such views; 42501.
pub fn drop_relations(session: &mut Session, ctx: &Arc<QueryContext>, oids: &[u32], cascade: bool) -> Result<()> {
    match routines::RoutineDrops::find(ctx, oids)? {
        Some(drops) => drops.run(session, ctx, oids, cascade),
        None => drop_only_relations(session, ctx, oids, cascade),
    }
}

/// As [`drop_relations`], but leaves the routines among `oids` and drops only what depends on them.
fn drop_only_relations(session: &mut Session, ctx: &Arc<QueryContext>, oids: &[u32], cascade: bool) -> Result<()> {
    let (catalog, oids) = (&ctx.snapshot.catalog, &partition::add_descendants(session, ctx, oids)?);
    let mut drops = Vec::new();
    let mut allowed = authorize(&ctx.identity, Action::OwnSession)?;
    let (sequences, owned) = dependents::sequences(ctx, oids)?;
    let gone = oids.iter().copied().chain(owned.iter().map(|id| id.0)).collect::<Vec<_>>();
    let dependents = dependent_views(ctx, &gone);
    let defaults = dependents::defaults(ctx, oids, &[sequences.clone(), owned].concat());
    let mut reached = gone.iter().copied().chain(dependents.iter().map(|view| view.id.0));
    if !cascade && reached.any(|oid| catalog.needing(oid).next().is_some()) {
        // Its list has the views too: who is told of CASCADE must see all that would go.
        dependents::with_objects(session, ctx, &gone, &mut Vec::new(), false)?;
    }
    dependents::refuse_or_tell(session, ctx, oids, &defaults, &dependents, cascade)?;
    drops.extend(dependents::without_defaults(&defaults).into_iter().map(Op::PutTable));
    for view in dependents.iter().rev() {
        drops.push(Op::DropView(view.id));
    }
    // Views that were named themselves may depend on each other as well.
    let named = catalog.views.values().filter(|v| oids.contains(&v.id.0)).collect::<Vec<_>>();
    for view in dependents::readers_first(&named) {
        allowed = authorize(&ctx.identity, Action::ChangeView(view))?;
        drops.push(Op::DropView(view.id));
    }
    for table in catalog.tables.values().filter(|t| oids.contains(&t.id.0)) {
        allowed = authorize(&ctx.identity, Action::ChangeTable(table))?;
        drops.push(Op::DropTable(table.id));
    }
    for def in catalog.sequences.values().filter(|s| sequences.contains(&s.id)) {
        allowed = authorize(&ctx.identity, Action::ChangeSequence(def))?;
        drops.push(Op::DropSequence(def.id));
    }
    dependents::with_objects(session, ctx, &gone, &mut drops, cascade)?;
    drops.splice(
        0..0,
        policies::release_relations(session, ctx, &dependents::with_dependents(catalog, &gone), cascade)?,
    );
    session.apply(allowed, crate::hooks::prepare_drops(ctx, drops)?)
}

/// A batch whose fields say the types that the planner found.
pub fn typed(batch: RecordBatch, columns: &[Column]) -> Result<RecordBatch> {
    let schema = batch.schema();
    let fields = schema.fields().iter().zip(columns).map(|(field, column)| {
        let field = Field::new(field.name(), field.data_type().clone(), true);
        let ty = match &column.ty {
            // Shown as names.
            SqlType::Reg(_) => SqlType::Text,
            ty => ty.clone(),
        };
        let kind = [(sightline_types::sql_type::PG_TYPE.to_string(), ty.encode())];
        field.with_metadata(kind.into_iter().collect())
    });
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(schema, batch.columns().to_vec(), &options)?)
}
