//! The notice for an index that does less than it would in PostgreSQL.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::query::QueryContext;
use sightline_plan::can_index_expression;
use sightline_storage::catalog::{IndexDef, IndexKey, TableDef};
use sightline_types::error::SqlState;
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

const NOT_BUILT: &str = "is recorded, but not built";

pub(super) fn explain_limits(ctx: &Arc<QueryContext>, table: &TableDef, index: &IndexDef) -> Option<Notice> {
    let find_type = |key: &IndexKey| match key {
        IndexKey::Column(id) => table.column_by_id(*id).map(|column| column.ty.base().clone()),
        IndexKey::Expression { ty, .. } => Some(ty.base().clone()),
    };
    let is_computable = |key: &IndexKey| match key {
        IndexKey::Column(_) => true,
        IndexKey::Expression { sql, .. } => can_index_expression(ctx, table, sql),
    };
    let keys = || index.columns.iter().map(|column| &column.key);
    let list_texts =
        || keys().filter(|key| find_type(key).is_some_and(|ty| ty.extension() == Some(ExtensionType::TsVector)));
    let list_documents = || keys().filter(|key| find_type(key) == Some(SqlType::Jsonb));
    let has_parts = ctx.snapshot.tables.get(&table.id).is_some_and(|rows| !rows.parts.is_empty());
    let has_no_order = |ty: SqlType| matches!(ty, SqlType::Jsonb | SqlType::Array(_) | SqlType::Interval);
    let first = keys().next()?;
    let (text, detail) = match index.method.as_str() {
        "hnsw" | "ivfflat" => (NOT_BUILT, "Vector search is exact, and reads every row."),
        "gin" | "gist" if list_texts().any(|key| matches!(key, IndexKey::Expression { .. })) => (
            "does not speed up searches of an expression",
            "Store the tsvector in a generated column, and index that column.",
        ),
        "gin" | "gist" if list_texts().next().is_some() => has_parts
            .then_some(("does not cover existing parts yet", "OPTIMIZE TABLE rewrites them with the index."))?,
        "gin" if list_documents().any(is_computable) => return None,
        "gin" | "gist" | "spgist" if list_documents().next().is_none() => {
            (NOT_BUILT, "Only tsvector, and jsonb with gin, have an index of this kind. Other searches read every row.")
        }
        // Every part has bounds for its columns, and a unique index has its use in any case.
        _ if index.unique || (index.method == "brin" && matches!(first, IndexKey::Column(_))) => return None,
        "brin" => (NOT_BUILT, "Parts have bounds only for columns. Use btree for an expression."),
        _ if !is_computable(first) => (
            NOT_BUILT,
            "The expression has a user-defined function or type. Store it in a generated column, and index that column.",
        ),
        _ if find_type(first).is_some_and(|ty| has_no_order(ty.plain())) => {
            (NOT_BUILT, "Arrays, intervals and jsonb have no sorted index. Use gin for jsonb.")
        }
        _ => return None,
    };
    Some(Notice::new(SqlState::new("00000"), format!("index \"{}\" {text}", index.name)).detail(detail))
}
