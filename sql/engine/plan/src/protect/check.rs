//! Checks the rows that a statement writes or changes against the policies of their table.

use std::sync::{Arc, OnceLock};

use arrow::array::{ArrayRef, AsArray, RecordBatch, RecordBatchOptions};
use arrow::compute::cast;
use arrow::datatypes::{Field, Schema, SchemaRef};
use datafusion::common::DFSchema;
use datafusion::datasource::{MemTable, provider_as_source};
use datafusion::physical_expr::PhysicalExpr;
use futures::TryStreamExt;
use sightline_context::error::from_datafusion;
use sightline_context::protect::policy::{self, Command, Condition, Predicate, Row};
use sightline_context::query::QueryContext;
use sightline_context::user_types;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_syntax::parser;
use sightline_types::error::{Error, Result};
use sightline_types::privileges::privilege;

use super::{name_table, plan_filter};
use crate::{NameScope, compile, execute, plan_table_expr};

/// Which rows are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    NewRow,
    /// The existing row that ON CONFLICT DO UPDATE has found.
    ConflictingRow,
    /// The existing row that a clause of MERGE changes.
    TargetRow,
}

/// The conditions that each row must meet.
pub struct RowCheck {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    subject: Subject,
    /// The table's columns, all nullable: policies are checked before constraints.
    schema: SchemaRef,
    conditions: Vec<(Condition, Compiled)>,
}

/// A condition as a plain expression, once a row needs it. None if it takes a query.
type Compiled = OnceLock<Option<Arc<dyn PhysicalExpr>>>;

impl RowCheck {
    /// The check for all of `commands`, or none if no policy binds the session's role.
    ///
    /// # Errors
    /// 42501 under `row_security = off`.
    pub fn new(
        ctx: &Arc<QueryContext>,
        table: &TableDef,
        commands: &[Command],
        subject: Subject,
    ) -> Result<Option<Box<RowCheck>>> {
        // Only a refresh writes to a segment or materialized view, and its policies are for readers.
        let is_refresh = ctx.identity.refreshes && table.kind != TableKind::Ordinary;
        if commands.is_empty() || is_refresh || !policy::is_active(ctx, table, &ctx.identity) {
            return Ok(None);
        }
        let row = if subject == Subject::NewRow { Row::New } else { Row::Existing };
        let mut conditions = Vec::<(Condition, Compiled)>::new();
        for command in commands {
            for condition in policy::list_conditions(ctx, table, &ctx.identity, *command, row)? {
                if conditions.iter().all(|(known, _)| *known != condition) {
                    conditions.push((condition, OnceLock::new()));
                }
            }
        }
        let stored = table.arrow_schema();
        let fields = stored.fields().iter().map(|field| Field::clone(field).with_nullable(true));
        let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
        Ok(Some(Box::new(RowCheck { ctx: ctx.clone(), table: Arc::new(table.clone()), subject, schema, conditions })))
    }

    /// Checks rows whose first columns are those of the table.
    ///
    /// # Errors
    /// 42501 if a row fails a condition; those of the policies' expressions.
    pub fn check(&self, columns: &[ArrayRef]) -> Result<()> {
        let count = columns.first().map_or(0, |column| column.len());
        if count == 0 {
            return Ok(());
        }
        let columns = columns.iter().zip(self.schema.fields()).map(|(column, field)| cast(column, field.data_type()));
        let options = RecordBatchOptions::new().with_row_count(Some(count));
        let rows =
            RecordBatch::try_new_with_options(self.schema.clone(), columns.collect::<Result<_, _>>()?, &options)?;
        for (condition, compiled) in &self.conditions {
            let passed = match compiled.get_or_init(|| self.compile_condition(condition)) {
                Some(expr) => count_true(expr.as_ref(), &rows)?,
                None => self.ctx.wait_for(self.count_by_query(condition, &rows))?,
            };
            if passed != count {
                return Err(self.refuse(condition));
            }
        }
        Ok(())
    }

    fn compile_condition(&self, condition: &Condition) -> Option<Arc<dyn PhysicalExpr>> {
        let predicate = Some(Predicate::combine(std::slice::from_ref(condition))).filter(|all| all.reads.is_empty())?;
        let mut expr = parser::parse_expr(&predicate.sql).ok()?;
        user_types::resolve(&self.ctx, &predicate.search_path, &mut expr);
        let schema = DFSchema::try_from_qualified_schema(name_table(&self.ctx, &self.table), &self.schema).ok()?;
        compile(&self.ctx, plan_table_expr(&self.ctx, &expr, &schema, &self.table).ok()?, &schema).ok()
    }

    async fn count_by_query(&self, condition: &Condition, rows: &RecordBatch) -> Result<usize> {
        let rows = MemTable::try_new(self.schema.clone(), vec![vec![rows.clone()]]).map_err(from_datafusion)?;
        let (scope, conditions) = (NameScope::session(&self.ctx), std::slice::from_ref(condition));
        let plan = plan_filter(&self.ctx, &scope, &self.table, conditions, provider_as_source(Arc::new(rows)))?;
        let passed = Box::pin(execute::raw(&self.ctx, plan)).await?;
        passed.try_fold(0, async |count, batch| Ok(count + batch.num_rows())).await.map_err(from_datafusion)
    }

    fn refuse(&self, condition: &Condition) -> Error {
        let row = if self.subject == Subject::TargetRow { "target" } else { "new" };
        let name = condition.policy.as_ref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
        let clause = if self.subject == Subject::NewRow { "" } else { " (USING expression)" };
        privilege(&format!(
            "{row} row violates row-level security policy{name}{clause} for table \"{}\"",
            self.table.name
        ))
    }
}

fn count_true(expr: &dyn PhysicalExpr, rows: &RecordBatch) -> Result<usize> {
    let values = expr.evaluate(rows).and_then(|values| values.into_array(rows.num_rows())).map_err(from_datafusion)?;
    Ok(cast(&values, &arrow::datatypes::DataType::Boolean)?.as_boolean().true_count())
}

/// Plans a predicate as a query of its table will, to find what is wrong with it.
///
/// # Errors
/// Those of planning.
pub fn check_predicate(ctx: &Arc<QueryContext>, table: &TableDef, predicate: &Predicate) -> Result<()> {
    let rows = MemTable::try_new(table.arrow_schema(), vec![Vec::new()]).map_err(from_datafusion)?;
    let condition = Condition { policy: None, alternatives: vec![predicate.clone()] };
    plan_filter(ctx, &NameScope::session(ctx), table, &[condition], provider_as_source(Arc::new(rows))).map(drop)
}
