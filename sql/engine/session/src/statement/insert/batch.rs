//! Inserts a batch into a keyed table without a statement text, for data that is pushed.
//!
//! The caller says which rows may have a stored key. Unless one of them does, nothing is planned. Otherwise the batch takes the
//! path of `INSERT … ON CONFLICT`.

mod check;

use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{Array, RecordBatch, UInt32Array};
use arrow::compute::take;
use datafusion::sql::sqlparser::ast::{self, Assignment, AssignmentTarget, Expr, Ident};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::schema_name;
use sightline_context::login::Scope;
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_storage::keys::KeySearch;
use sightline_syntax::parser::conflict::{Conflict, Target};
use sightline_syntax::parser::object::object_name;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::walk;
use sightline_types::error::{Error, Result};
use sightline_types::ids::ColumnId;

pub use self::check::Verdict;
use self::check::build_skip;
use super::upsert::Upsert;
use crate::exec::write::{TableWriter, Written};
use crate::session::Session;
use crate::statement::reads::{Reads, assigned};

/// What the stored row is called in a merge.
const STORED: &str = "stored";

/// What happens to a row whose key is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnConflict {
    Skip,
    /// Its values replace the stored ones, except NULLs. [`BatchWriter::check`] finds the rows for which that is not allowed.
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
    /// Whether a key may be stored, if a check has found that out.
    has_keys: Option<bool>,
    /// Whether rows are merged, if a check has decided that.
    merges: Option<bool>,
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
        Ok(BatchWriter { ctx, table, key, key_positions, targets, allowed, writer, has_keys: None, merges: None })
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
    #[boxed]
    pub async fn finish(
        mut self,
        session: &mut Session,
        rows: RecordBatch,
        suspects: Vec<u32>,
        on_conflict: OnConflict,
    ) -> Result<u64> {
        session.transaction().goes_around = true;
        let has_keys = match self.has_keys {
            Some(has_keys) => has_keys,
            None => self.may_have_keys(&rows.project(&self.key_positions)?, suspects.into()).await?,
        };
        let written = if has_keys {
            Box::pin(self.upsert(rows, on_conflict)).await?
        } else {
            self.writer.held_against(self.key.id);
            let rows = self.writer.divert(rows).await?;
            self.writer.write_shaped(rows).await?;
            self.writer.finish().await?
        };
        let count = written.rows;
        session.try_write(self.allowed, written).await?;
        Ok(count)
    }

    /// False is certain.
    async fn may_have_keys(&self, keys: &RecordBatch, suspects: UInt32Array) -> Result<bool> {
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
        let keys = keys.columns().iter().map(|key| take(key, &suspects, None));
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        let hashes = search.hashes(&keys)?;
        self.ctx.database.engine.may_have_keys(stored, &search, &keys, &hashes).await
    }

    /// The key, and the assignments that merge rows in the batch's columns.
    fn build_merge(&self, records: &RecordBatch) -> Result<(Vec<Expr>, Vec<Assignment>)> {
        let name = |at: &usize| self.table.columns[*at].name.as_str();
        let keys = self.key_positions.iter().map(|at| Expr::Identifier(Ident::with_quote('"', name(at))));
        let merged = self.targets.iter().zip(records.columns());
        let merged =
            merged.filter(|(at, values)| !self.key_positions.contains(at) && values.null_count() < values.len());
        let assignments = merged.map(|(at, values)| build_assignment(name(at), values.null_count() > 0));
        Ok((keys.collect(), assignments.collect::<Result<_>>()?))
    }

    /// Whether the role could merge such rows with a key of this scope.
    fn may_merge(&self, scope: Scope, records: &RecordBatch) -> Result<bool> {
        let (mut identity, (keys, assignments)) = (self.ctx.identity.clone(), self.build_merge(records)?);
        identity.scope = scope;
        let reads = Reads::new(&self.table, STORED.to_string()).conflict(&build_conflict(&keys, &assignments));
        Ok(!assignments.is_empty()
            && authorize(&identity, Action::UpdateColumns(&self.table, &assigned(&self.table, &assignments))).is_ok()
            && reads.check(&identity).is_ok())
    }

    async fn upsert(&mut self, rows: RecordBatch, on_conflict: OnConflict) -> Result<Written> {
        let records = rows.project(&self.targets)?;
        let merges = on_conflict == OnConflict::Merge
            && self.merges.map_or_else(|| self.may_merge(self.ctx.identity.scope, &records), Ok)?;
        let ((keys, assignments), insert) = (self.build_merge(&records)?, build_insert(&self.ctx, &self.table)?);
        let conflict = if merges { build_conflict(&keys, &assignments) } else { build_skip() };
        let upsert = Upsert { table: &self.table, insert: &insert, conflict };
        upsert.run(&self.ctx, (vec![rows], None), &[], Vec::new(), None).await
    }
}

fn build_conflict<'a>(keys: &'a [Expr], assignments: &'a [Assignment]) -> Conflict<'a> {
    let target = Target::Keys { keys: keys.iter().collect(), filter: None };
    Conflict { target, assignments: Some(assignments), selection: None, place: None }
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
