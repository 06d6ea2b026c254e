//! The statements of declarative partitioning. [`sightline_context::partition`] describes how a tree is stored.

mod attach;
mod bound;
mod create;
mod inherit;
mod labels;
mod rows;

use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use sightline_context::authorize::{Action, authorize};
use sightline_context::partition::{is_in_tree, is_partition};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

pub(super) use self::attach::{attach, detach};
pub(in crate::statement) use self::create::create;
pub(in crate::statement) use self::inherit::{attach_index, propagate};
pub(super) use self::inherit::{check_rename, follow_rename};
pub(in crate::statement) use self::labels::check_renamed_label;
pub(in crate::statement) use self::rows::delete_dropped;
pub(super) use self::rows::{add_descendants, truncate};
use crate::session::Session;

/// Waits for the writers of the partitions among these tables, and keeps others out until the transaction ends.
///
/// # Errors
/// 40P01, 55P03.
pub(in crate::statement) async fn lock_partitions(session: &mut Session, names: &[ast::ObjectName]) -> Result<()> {
    let ctx = session.write_context()?;
    for name in names {
        // The statement itself reports a missing table or privilege.
        if let Ok(Relation::Table(table)) = resolve_relation(&ctx, name)
            && is_partition(&ctx.snapshot.catalog, table.id)
            && [Action::ChangeTable(&table), Action::Truncate(&table)]
                .into_iter()
                .any(|action| authorize(&ctx.identity, action).is_ok())
        {
            session.lock_table(ctx.snapshot.catalog.find_root(table.id)).await?;
        }
    }
    Ok(())
}

/// The table as the transaction has it now.
fn find_current(ctx: &QueryContext, table: TableId) -> Result<Arc<TableDef>> {
    let found = ctx.snapshot.tables.get(&table).map(|table| table.def.clone());
    found.ok_or_else(|| Error::internal("a table of a partition tree is missing"))
}

/// Raises the version of a table's root, so that rows which were checked against its old tree or keys cannot commit.
pub(crate) fn invalidate_writes(ctx: &QueryContext, table: TableId) -> Result<Op> {
    let root = find_current(ctx, ctx.snapshot.catalog.find_root(table))?;
    Ok(Op::PutTable(TableDef { version: root.version + 1, ..TableDef::clone(&root) }))
}

/// Refuses a table of a partition tree to something that sets its layout.
///
/// # Errors
/// 42809.
pub(super) fn refuse_in_tree(ctx: &QueryContext, table: &TableDef) -> Result<()> {
    if is_in_tree(&ctx.snapshot.catalog, table.id) {
        let text = format!("table \"{}\" is already partitioned", table.name);
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
    }
    Ok(())
}

fn refuse_options(table: &str) -> Error {
    Error::unsupported(format!("partition \"{table}\" cannot have a layout, retention or history of its own"))
        .hint("Set these options on the partitioned table, which stores the rows of all its partitions.")
}

fn invalid_definition(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_TABLE_DEFINITION, message)
}
