//! Partition keys that depend on the spelling of an enum's labels: a hash, or an expression such as a cast to text.

use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use futures::TryStreamExt;
use sightline_context::answer::Notice;
use sightline_context::partition::{KeyPart, PartitionKey, is_partitioned, list_descendants};
use sightline_context::query::QueryContext;
use sightline_context::resolve::plain_name;
use sightline_plan::{plan_query, run as run_plan};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use crate::session::Session;

/// Warns if a label of the enum `ty`, renamed since `before`, has moved rows to other partitions.
///
/// # Errors
/// 0A000 if it has left rows without a partition.
pub(in crate::statement) fn check_renamed_label(
    session: &mut Session,
    before: &Arc<QueryContext>,
    ty: &SqlType,
) -> Result<()> {
    let after = session.context()?;
    for table in before.snapshot.catalog.tables.values() {
        if !PartitionKey::of(&before.snapshot.catalog, table.id)?.is_some_and(|key| reads_labels(&key, table, ty)) {
            continue;
        }
        let (old, new) = (count_leaves(before, table.id)?, count_leaves(&after, table.id)?);
        let name = &table.name;
        if new.iter().sum::<i64>() < old.iter().sum::<i64>() {
            return Err(Error::unsupported(format!("the new label leaves rows of \"{name}\" without a partition"))
                .detail("The partition key depends on the text of the label.")
                .hint("Add a partition for the new label first."));
        }
        if new != old {
            let text = format!("the new label moves rows of \"{name}\" to other partitions");
            let detail = "The constraints of those partitions were not checked for them.";
            session.notice(Notice::warning(SqlState::new("01000"), text).detail(detail));
        }
    }
    Ok(())
}

fn reads_labels(key: &PartitionKey, table: &TableDef, ty: &SqlType) -> bool {
    let holds_labels = |column: &SqlType| match column.base() {
        SqlType::Array(item) => item.base() == ty,
        other => other == ty,
    };
    key.parts.iter().any(|part| match part {
        KeyPart::Column(_) => key.hashes_text(ty) && holds_labels(&part.find_type(table)),
        KeyPart::Expression { .. } => table.columns.iter().any(|column| holds_labels(&column.ty)),
    })
}

/// The number of rows of each partition below a table that has none below itself.
fn count_leaves(ctx: &Arc<QueryContext>, table: TableId) -> Result<Vec<i64>> {
    let mut counts = Vec::new();
    for partition in list_descendants(&ctx.snapshot, table)? {
        if is_partitioned(&ctx.snapshot.catalog, partition.table.id) {
            continue;
        }
        let query = parser::query(&format!("SELECT count(*) FROM {}", ident(&plain_name(partition.table.id))))?;
        let planned = plan_query(ctx, &query, &[])?;
        let batches =
            ctx.wait_for(async { run_plan(ctx, planned, Vec::new()).await?.try_collect::<Vec<RecordBatch>>().await })?;
        counts.extend(batches.iter().flat_map(|batch| batch.column(0).as_primitive::<Int64Type>().iter().flatten()));
    }
    Ok(counts)
}
