//! Inserts a batch into a keyed table without a statement text, for data that is pushed.
//!
//! The caller says which rows may have a stored key. Unless one of them does, nothing is planned. Otherwise the batch takes the
//! path of `INSERT … ON CONFLICT`.

use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{Array, RecordBatch, UInt32Array};
use arrow::compute::take;
use datafusion::sql::sqlparser::ast::{self, Assignment, AssignmentTarget, Expr, Ident};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::schema_name;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_storage::keys::KeySearch;
use sightline_syntax::parser::conflict::{Conflict, Target};
use sightline_syntax::parser::object::object_name;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::walk;
use sightline_types::error::{Error, Result};
use sightline_types::ids::ColumnId;

use super::upsert::Upsert;
use crate::exec::write::{TableWriter, Written};
use crate::session::Session;
use crate::statement::made;
use crate::statement::reads::Reads;

/// What the stored row is called in a merge.
const STORED: &str = "stored";

/// What happens to a row whose key is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnConflict {
    Skip,
    /// Its values replace the stored ones, except NULLs. A role that may not read and update them skips the row.
    Merge,
}

/// Writes one batch as part of the running statement.
pub struct BatchWriter {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    key: IndexDef,
    key_positions: Vec<usize>,
    targets: Vec<usize>,
    allowed: Allowed,
    writer: TableWriter,
}

impl BatchWriter {
    /// `key` is a unique index over plain columns. `targets` are the positions of the batch's columns in the table.
    ///
    /// # Errors
    /// 42501, 42809; those of a DEFAULT or CHECK that no longer plans.
    pub fn new(
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        key: &IndexDef,
        targets: Vec<usize>,
    ) -> Result<BatchWriter> {
        let columns = targets.iter().map(|at| table.columns[*at].id).collect::<Vec<_>>();
        let allowed = authorize(&ctx.identity, Action::InsertColumns(table, &columns))?;
        let find = |id: &ColumnId| table.columns.iter().position(|column| column.id == *id);
        let key_positions = key.key_columns().and_then(|ids| ids.iter().map(find).collect());
        let key_positions = key_positions.ok_or_else(|| Error::internal("the key of a batch has an expression"))?;
        let writer = TableWriter::new(ctx, table, targets.clone())?;
        let (ctx, table, key) = (ctx.clone(), table.clone(), key.clone());
        Ok(BatchWriter { ctx, table, key, key_positions, targets, allowed, writer })
    }

    /// Casts, completes and checks rows. The result has the table's columns.
    ///
    /// # Errors
    /// Classes 22 and 23 for a wrong row; 42501 from a row policy.
    pub fn shape(&mut self, rows: RecordBatch) -> Result<RecordBatch> {
        self.writer.shaped(rows)
    }

    /// The commit does not list its keys, and instead requires that no other row has been added. That costs less for a large
    /// batch, if the session [has the table to itself](Session::take_exclusive_turn).
    pub fn exclude_others(&mut self) {
        self.writer.exclude_others();
    }

    /// Adds [shaped](BatchWriter::shape) rows with distinct keys to the transaction, and returns how many were not skipped.
    /// Only the rows at `suspects` may have a stored key.
    ///
    /// # Errors
    /// Those of an INSERT with ON CONFLICT.
    pub async fn finish(
        mut self,
        session: &mut Session,
        rows: RecordBatch,
        suspects: Vec<u32>,
        on_conflict: OnConflict,
    ) -> Result<u64> {
        session.transaction().goes_around = true;
        let written = if self.may_have_keys(&rows, suspects.into()).await? {
            Box::pin(self.upsert(rows, on_conflict)).await?
        } else {
            self.writer.held_against(self.key.id);
            let rows = self.writer.divert(rows).await?;
            self.writer.write_shaped(rows).await?;
            self.writer.finish().await?
        };
        let count = written.rows;
        made::finish(session, self.allowed, written).await?;
        Ok(count)
    }

    /// False is certain.
    async fn may_have_keys(&self, rows: &RecordBatch, suspects: UInt32Array) -> Result<bool> {
        // The caller knows only the table's own rows, and those of a partition are its root's.
        if self.ctx.snapshot.catalog.find_parent(self.table.id).is_some() {
            return Ok(true);
        }
        if suspects.is_empty() {
            return Ok(false);
        }
        let stored = self.ctx.snapshot.tables.get(&self.table.id);
        let search = KeySearch::new(self.ctx.identity.tenant, &self.table, &self.key);
        let Some((stored, search)) = stored.zip(search) else { return Ok(true) };
        let keys = self.key_positions.iter().map(|at| take(rows.column(*at), &suspects, None));
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        let hashes = search.hashes(&keys)?;
        self.ctx.database.engine.may_have_keys(stored, &search, &keys, &hashes).await
    }

    async fn upsert(&mut self, rows: RecordBatch, on_conflict: OnConflict) -> Result<Written> {
        let table = &self.table;
        let quote = |at: &usize| Expr::Identifier(Ident::with_quote('"', &table.columns[*at].name));
        let keys = self.key_positions.iter().map(quote).collect::<Vec<_>>();
        let merged = self.targets.iter().filter(|at| !self.key_positions.contains(at));
        let merged =
            merged.filter(|at| on_conflict == OnConflict::Merge && rows.column(**at).null_count() < rows.num_rows());
        let (mut assignments, mut updated) = (Vec::new(), Vec::new());
        for at in merged {
            assignments.push(build_assignment(&table.columns[*at].name, rows.column(*at).null_count() > 0)?);
            updated.push(table.columns[*at].id);
        }
        let target = Target::Keys { keys: keys.iter().collect(), filter: None };
        let merge = Conflict { target, assignments: Some(&assignments), selection: None, place: None };
        let may_merge = !updated.is_empty()
            && authorize(&self.ctx.identity, Action::UpdateColumns(table, &updated)).is_ok()
            && Reads::new(table, STORED.to_string()).conflict(&merge).check(&self.ctx.identity).is_ok();
        let skip = Conflict { target: Target::All, assignments: None, selection: None, place: None };
        let insert = build_insert(&self.ctx, table)?;
        let upsert = Upsert { table, insert: &insert, conflict: if may_merge { merge } else { skip } };
        upsert.run(&self.ctx, (vec![rows], None), &[], Vec::new(), None).await
    }
}

/// `INSERT INTO table AS stored`.
fn build_insert(ctx: &QueryContext, table: &TableDef) -> Result<ast::Insert> {
    let template = parser::parse(&format!("INSERT INTO t AS {STORED} DEFAULT VALUES"))?;
    let (Some(Body::Insert(insert)), Some(schema)) =
        (template.first().map(|statement| &statement.body), schema_name(ctx, table.schema.0))
    else {
        return Err(Error::internal("the INSERT of a batch cannot be built"));
    };
    let name = object_name(&[schema.to_string(), table.name.clone()]);
    Ok(ast::Insert { table: ast::TableObject::TableName(name), ..insert.head().clone() })
}

/// Sets a column to the proposed value, unless that is NULL.
fn build_assignment(column: &str, has_nulls: bool) -> Result<Assignment> {
    let template = if has_nulls { format!("coalesce(excluded.c, {STORED}.c)") } else { "excluded.c".to_string() };
    let (mut value, column) = (parser::parse_expr(&template)?, Ident::with_quote('"', column));
    let _: ControlFlow<()> = walk::expressions_mut(&mut value, |expr| {
        if let Expr::CompoundIdentifier(parts) = expr {
            parts[1] = column.clone();
        }
        ControlFlow::Continue(())
    });
    Ok(Assignment { target: AssignmentTarget::ColumnName(vec![column].into()), value })
}
