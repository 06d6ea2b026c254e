//! ALTER TABLE that writes the rows anew: columns get another type that their stored values do not have
//! ([`retype`](crate::statement::table::retype)), or are new and differ from row to row.
//!
//! 1. A query reads the rows as they were, with what USING makes of them.
//! 2. They go the way of all rows that are written, into the table as it will be: cast, filled and checked.
//! 3. One command takes the old rows out and puts the new ones in. It holds only if no row has come or gone meanwhile, else
//!    the statement runs again.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use futures::TryStreamExt;
use sightline_context::authorize::Allowed;
use sightline_context::query::QueryContext;
use sightline_integrity::changes::KeyTracker;
use sightline_plan::{plan_query, run as run_plan};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;

use super::attributes::AttributeChange;
use super::{name_all_rows, typed};
use crate::exec::write::{TableWriter, Written};
use crate::integrity::ddl::revalidate_keys;
use crate::session::{PendingWrite, Session};
use crate::statement::insert;

/// What becomes of the rows of a table.
#[derive(Debug, Default)]
pub(super) struct Rewrite {
    /// It is needed.
    pub(super) wanted: bool,
    /// Columns whose type was changed, and what makes their new values, if that is not the old ones.
    pub(super) retyped: Vec<(ColumnId, Option<ast::Expr>)>,
    /// The composite type whose attributes were changed.
    pub(super) reshaped: Option<AttributeChange>,
}

impl Rewrite {
    /// Adds to the transaction what replaces the rows of `old`, as `ctx` shows it, by those of the table as the transaction has
    /// it by now.
    ///
    /// # Errors
    /// 22003, 22001 and others of casts, 23502, 23514, those of USING; those of a load.
    pub(super) async fn run(
        &self,
        session: &mut Session,
        ctx: &Arc<QueryContext>,
        allowed: Allowed,
        old: &TableDef,
    ) -> Result<()> {
        let changed = session.context()?;
        let missing = || Error::internal("the table that is altered is gone");
        let table = changed.snapshot.catalog.table(old.id).cloned().ok_or_else(missing)?;
        let before = ctx.snapshot.tables.get(&old.id).ok_or_else(missing)?;
        // Generated columns are computed, new ones have their defaults.
        let copied = table.columns.iter().enumerate().filter(|(_, c)| c.generated.is_none());
        let copied = copied.filter_map(|(n, c)| Some((n, self.value(old, c.id)?))).collect::<Vec<_>>();
        let values = copied.iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(", ");
        // A table may have nothing but columns that are computed.
        let values = if values.is_empty() { "NULL" } else { &values };
        let text = format!("SELECT {values} FROM {}", name_all_rows(ctx, old)?);
        let planned = plan_query(ctx, &parser::query(&text)?, &[])?;
        let columns = insert::source_columns(&planned);
        let mut writer = TableWriter::with_policies(&changed, &table, copied.iter().map(|(n, _)| *n).collect(), &[])?;
        let is_changed = |column: &&ColumnDef| {
            self.reshaped.is_some()
                || column.generated.is_some()
                || old.column_by_id(column.id).is_none()
                || self.retyped.iter().any(|(id, _)| *id == column.id)
        };
        writer.skip_unvalidated_checks(&Vec::from_iter(table.columns.iter().filter(is_changed).map(|c| c.id)));
        let mut rows = run_plan(ctx, planned, Vec::new()).await?;
        while let Some(batch) = rows.try_next().await? {
            let batch = match &self.reshaped {
                Some(change) if !copied.is_empty() => {
                    change.convert_batch(&batch, copied.iter().map(|(n, _)| &table.columns[*n]))?
                }
                _ => typed(batch, &columns)?,
            };
            writer.write(batch).await.map_err(|e| broken(e, &table))?;
        }
        let Written { rows, arrived: PendingWrite { ops: new, bytes, reservation: held }, .. } =
            writer.finish_unchecked().await?;
        let guard = Op::SameRows { table: old.id, next_row: before.next_row(), rows: before.rows() };
        let ops = [guard, Op::Truncate(old.id)].into_iter().chain(new).collect();
        revalidate_keys(session, &changed, &table, &Vec::from_iter(self.retyped.iter().map(|(id, _)| *id)));
        // The rows are not new, so their other keys need no check.
        let keys = KeyTracker::new(&changed, &table).finish();
        session
            .stage_write(allowed, Written { rows, arrived: PendingWrite { ops, bytes, reservation: held }, keys })
            .await
    }

    /// What a column's new values are made of, as SQL over the old table; none for a new column.
    fn value(&self, old: &TableDef, id: ColumnId) -> Option<String> {
        let using = self.retyped.iter().find(|(column, _)| *column == id).and_then(|(_, using)| using.as_ref());
        match using {
            Some(expr) => Some(format!("({expr})")),
            None => old.column_by_id(id).map(|c| ident(&c.name)),
        }
    }
}

/// What is wrong with a row that was there already is said otherwise than of a new one.
fn broken(e: Error, table: &TableDef) -> Error {
    let object = e.get_object().cloned().unwrap_or_default();
    let text = match (e.code(), &object.column, &object.constraint) {
        (SqlState::NOT_NULL_VIOLATION, Some(column), _) => {
            format!("column \"{column}\" of relation \"{}\" contains null values", table.name)
        }
        (SqlState::CHECK_VIOLATION, _, Some(check)) => {
            format!("check constraint \"{check}\" of relation \"{}\" is violated by some row", table.name)
        }
        _ => return e,
    };
    Error::new(e.code(), text).object(object)
}
