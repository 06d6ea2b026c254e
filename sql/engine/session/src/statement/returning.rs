//! RETURNING (<https://www.postgresql.org/docs/15/dml-returning.html>): what a statement tells of the rows it wrote.
//!
//! The rows are kept until the statement is done with, since it may run again if it loses a race. A DELETE's are made by its
//! own query; those of an INSERT or UPDATE are worked out from the rows as they are written, so that what they
//! tell is what is stored. A list with queries in it is asked of the written rows at the end ([`asked`]).

mod asked;
mod masks;

use sightline_context::protect::may_protect;
use sightline_context::protect::policy::Command;
use sightline_macros::boxed;
use sightline_plan::protect::check::{RowCheck, Subject};
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions, UInt32Array};
use arrow::compute::{cast, concat_batches, take_record_batch};
use arrow::datatypes::{FieldRef, Schema};
use datafusion::common::{DFSchema, TableReference};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::ExprSchemable;
use datafusion::physical_plan::PhysicalExpr;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{Expr, Ident, SelectItem, SelectItemQualifiedWildcardKind};
use sightline_analysis::routine::may_call;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::routine::Lookup;
use sightline_context::transient_relation::TransientRelation;
use sightline_plan::{compile, conform, plan_collated_expr};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::placeholder;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::asked::Asked;
use self::masks::RowMasks;
use super::reads::Reads;
use crate::answer::{Answer, RowsTag};
use crate::exec::write::Written;

/// A relation's name, if it has one, and one of its columns.
pub(super) type Other = (Option<TableReference>, FieldRef);

/// Rows to return.
pub struct Returned {
    columns: Arc<[Column]>,
    batches: Vec<RecordBatch>,
    reservation: MemoryReservation,
}

impl Returned {
    pub fn new(ctx: &QueryContext, columns: Arc<[Column]>) -> Returned {
        let reservation = MemoryConsumer::new("returning").register(&ctx.memory.loads());
        Returned { columns, batches: Vec::new(), reservation }
    }

    /// Keeps rows in the columns' types.
    ///
    /// # Errors
    /// 53200 without memory.
    pub fn push(&mut self, rows: RecordBatch) -> Result<()> {
        if rows.num_rows() == 0 {
            return Ok(());
        }
        self.reservation.try_grow(rows.get_array_memory_size()).map_err(from_datafusion)?;
        self.batches.push(rows);
        Ok(())
    }

    /// Puts the rows in the order of their numbers, one for each.
    ///
    /// # Errors
    /// Those of Arrow.
    pub(super) fn in_order(&mut self, numbers: &[u32]) -> Result<()> {
        let Some(first) = self.batches.first().filter(|_| !numbers.is_sorted()) else { return Ok(()) };
        let all = concat_batches(&first.schema(), &self.batches)?;
        let mut order = (0..).zip(numbers).map(|(row, number)| (*number, row)).collect::<Vec<(u32, u32)>>();
        order.sort_unstable();
        let order = UInt32Array::from_iter_values(order.into_iter().map(|(_, row)| row));
        self.batches = vec![take_record_batch(&all, &order)?];
        Ok(())
    }

    /// The rows as a relation of this name.
    ///
    /// # Errors
    /// Those of Arrow.
    pub fn given(self, name: &str) -> Result<TransientRelation> {
        let mut def = TransientRelation::definition(name);
        let column = |c: &Column| ColumnDef {
            collation: c.collation,
            ..TransientRelation::column(&Arc::new(c.ty.field(&c.name, true)))
        };
        def.columns = self.columns.iter().map(column).collect();
        TransientRelation::new(def, self.batches, Some(self.reservation))
    }

    /// The answer with a command tag that ends in the number of rows.
    pub(super) fn answer(self, tag: &'static str) -> Answer {
        let Returned { columns, batches, reservation } = self;
        let rows = futures::stream::unfold((batches.into_iter(), reservation), async |(mut batches, reservation)| {
            let next = batches.next()?;
            Some((Ok(next), (batches, reservation)))
        });
        Answer::Rows { columns, rows: Box::pin(rows), tag: RowsTag::Counted(tag) }
    }
}

/// What is known of a statement's parameters.
#[derive(Clone, Copy)]
pub enum Bound<'a> {
    /// While it is prepared: types that were declared or found out.
    Types(&'a [Option<SqlType>]),
    Values(&'a [SqlType], &'a [ScalarValue]),
}

/// How rows are returned that are being written.
pub struct Returning {
    schema: Arc<Schema>,
    exprs: Vec<Arc<dyn PhysicalExpr>>,
    /// Instead of `exprs`: what is returned is to be asked of the rows that are kept.
    asked: Option<Box<Asked>>,
    /// A returned row must be visible.
    policies: Option<Box<RowCheck>>,
    masks: RowMasks,
    columns: Arc<[Column]>,
    returned: Returned,
}

impl Returning {
    /// Plans the list over a table's columns, and those of other relations. `name` is what the table goes by.
    ///
    /// # Errors
    /// As a select list.
    pub fn plan(
        ctx: &Arc<QueryContext>,
        items: &[SelectItem],
        table: &TableDef,
        name: &str,
        others: &[Other],
        parameters: Bound<'_>,
    ) -> Result<Returning> {
        Returning::plan_joined(ctx, items, table, name, (others, &[]), parameters)
    }

    /// As [`plan`](Returning::plan), with the columns of the query that `others` come from, for their collations.
    pub(super) fn plan_joined(
        ctx: &Arc<QueryContext>,
        items: &[SelectItem],
        table: &TableDef,
        name: &str,
        (others, sources): (&[Other], &[Column]),
        parameters: Bound<'_>,
    ) -> Result<Returning> {
        let own = TableReference::bare(name.to_string());
        let masks = RowMasks::plan(ctx, table, name, items)?;
        let own = masks.list_fields(table).into_iter().map(|field| (Some(own.clone()), field)).collect::<Vec<_>>();
        let all = own.iter().chain(others).cloned().collect::<Vec<_>>();
        let schema = DFSchema::new_with_metadata(all.clone(), Default::default()).map_err(from_datafusion)?;
        let listed = listed(items, &all)?;
        let is_read = may_protect(ctx) && Reads::new(table, name.to_string()).returned(Some(items)).reads_any();
        let policies = RowCheck::new(ctx, table, if is_read { &[Command::Select] } else { &[] }, Subject::NewRow)?;
        if listed.iter().any(|(_, expr)| must_ask(expr) || may_call(ctx, &Lookup::Session, expr)) {
            let asked = Asked::plan(ctx, listed, (table, name), (others, sources), parameters)?;
            let (columns, _) = asked.described()?;
            let returned = Returned::new(ctx, columns.clone());
            let (schema, asked) = (schema.inner().clone(), Some(Box::new(asked)));
            return Ok(Returning { schema, exprs: Vec::new(), asked, policies, masks, columns, returned });
        }
        let mut exprs = Vec::new();
        let mut columns = Vec::new();
        let collations = (0..own.len()).map(|n| table.columns.get(n)?.collation);
        let collations = Vec::from_iter(collations.chain(sources.iter().map(|column| column.collation)));
        for (shown, expr) in listed {
            let (planned, collation) = plan_collated_expr(ctx, &expr, &schema, &collations)?;
            let ty = SqlType::of_field(&planned.to_field(&schema).map_err(from_datafusion)?.1);
            let number = own_column(&expr, table, name);
            columns.push(Column {
                name: shown,
                ty,
                table: number.map_or(0, |_| table.id.0),
                number: number.unwrap_or(0),
                collation,
            });
            exprs.push(compile(ctx, planned, &schema)?);
        }
        let columns: Arc<[Column]> = columns.into();
        let returned = Returned::new(ctx, columns.clone());
        Ok(Returning { schema: schema.inner().clone(), exprs, asked: None, policies, masks, columns, returned })
    }

    /// What it returns.
    pub fn columns(&self) -> &Arc<[Column]> {
        &self.columns
    }

    /// The types of the parameters in the list, as far as it knows them.
    ///
    /// # Errors
    /// Those of planning it.
    pub fn parameters(&self) -> Result<Vec<SqlType>> {
        self.asked.as_ref().map_or_else(|| Ok(Vec::new()), |asked| Ok(asked.described()?.1))
    }

    /// Works it out for rows of the table, and the columns of the other relations beside them.
    ///
    /// # Errors
    /// Those of the expressions; 53200 without memory.
    pub fn take(&mut self, rows: &RecordBatch, others: &[ArrayRef]) -> Result<()> {
        self.policies.as_ref().map_or(Ok(()), |policies| policies.check(rows.columns()))?;
        // A text of the other relations may come in another form than the planner said.
        let fitted = |(column, field): (&ArrayRef, &FieldRef)| match column.data_type() == field.data_type() {
            true => Ok(column.clone()),
            false => cast(column, field.data_type()),
        };
        let own = self.masks.apply(rows)?;
        let columns = own.iter().chain(others).zip(self.schema.fields()).map(fitted);
        let columns = columns.collect::<std::result::Result<Vec<_>, _>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(rows.num_rows()));
        let whole = RecordBatch::try_new_with_options(self.schema.clone(), columns, &options)?;
        if self.asked.is_some() {
            return self.returned.push(whole);
        }
        let value = |expr: &Arc<dyn PhysicalExpr>| {
            let value = expr.evaluate(&whole).map_err(from_datafusion)?;
            value.into_array(whole.num_rows()).map_err(from_datafusion)
        };
        let arrays = self.exprs.iter().map(value).collect::<Result<Vec<_>>>()?;
        let fields = arrays.iter().zip(self.returned.columns.iter());
        let fields = fields.map(|(a, c)| c.ty.field(&c.name, true).with_data_type(a.data_type().clone()));
        let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
        let made = RecordBatch::try_new_with_options(schema, arrays, &options)?;
        self.returned.push(conform(&made, &self.returned.columns)?)
    }

    /// As [`take`](Returning::take), for the rows of one operation.
    ///
    /// # Errors
    /// As for [`take`](Returning::take).
    pub(super) fn take_appended(&mut self, written: &Written) -> Result<()> {
        for op in &written.arrived.ops {
            match op {
                Op::Append { rows, .. } => self.take(rows, &[])?,
                Op::NoNewRows { .. } | Op::NewKeys { .. } => {}
                _ => return Err(Error::internal("rows to return are not at hand")),
            }
        }
        Ok(())
    }

    /// As [`Returned::in_order`].
    ///
    /// # Errors
    /// As there.
    pub(super) fn in_order(&mut self, numbers: &[u32]) -> Result<()> {
        self.returned.in_order(numbers)
    }

    /// What was returned.
    ///
    /// # Errors
    /// Those of the queries in the list.
    #[boxed]
    pub async fn finish(self) -> Result<Returned> {
        match self.asked {
            Some(asked) => asked.answer(self.returned).await,
            None => Ok(self.returned),
        }
    }
}

/// Whether a query or a parameter is in it.
fn must_ask(expr: &Expr) -> bool {
    let asks = |e: &Expr| {
        matches!(e, Expr::Subquery(_) | Expr::Exists { .. } | Expr::InSubquery { .. }) || placeholder(e).is_some()
// Only a query turns the OID into the name of the type.
|| matches!(e, Expr::Function(call) if super::names::last(&call.name) == "pg_typeof")
    };
    let found = |e: &Expr| if asks(e) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) };
    walk::expressions(expr, found).is_break()
}

/// The items by name, `*` written out.
fn listed(items: &[SelectItem], all: &[Other]) -> Result<Vec<(String, Expr)>> {
    let column = |(qualifier, field): &Other| {
        let ident = |name: &str| Ident::with_quote('"', name);
        let expr = match qualifier {
            Some(relation) => Expr::CompoundIdentifier(vec![ident(relation.table()), ident(field.name())]),
            None => Expr::Identifier(ident(field.name())),
        };
        (sightline_syntax::column_names::column_shown(field.name()).to_string(), expr)
    };
    let mut listed = Vec::new();
    for item in items {
        match item {
            SelectItem::UnnamedExpr(expr) => listed.push((column_name(expr), expr.clone())),
            SelectItem::ExprWithAlias { expr, alias } => listed.push((fold(alias), expr.clone())),
            SelectItem::Wildcard(_) => listed.extend(all.iter().map(column)),
            SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), _) => {
                let wanted = name.0.last().and_then(|p| p.as_ident()).map(fold).unwrap_or_default();
                let before = listed.len();
                let of = |(qualifier, _): &&Other| qualifier.as_ref().is_some_and(|q| q.table() == wanted);
                listed.extend(all.iter().filter(of).map(column));
                if listed.len() == before {
                    let text = format!("missing FROM-clause entry for table \"{wanted}\"");
                    return Err(Error::new(SqlState::UNDEFINED_TABLE, text));
                }
            }
            other => return Err(Error::unsupported(format!("{other} is not supported in RETURNING"))),
        }
    }
    Ok(listed)
}

/// The number of the table's column that an expression is.
fn own_column(expr: &Expr, table: &TableDef, name: &str) -> Option<i16> {
    let column = match expr {
        Expr::Identifier(column) => column,
        Expr::CompoundIdentifier(parts) => match parts.as_slice() {
            [relation, column] if fold(relation) == name => column,
            _ => return None,
        },
        _ => return None,
    };
    let number = table.column(&fold(column))?.id.0;
    i16::try_from(number).ok()
}
