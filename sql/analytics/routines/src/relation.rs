//! A function in FROM. A set whose arguments are constant is inlined, so it streams and takes filters as a view does. Any other
//! call returns its rows as a list, which is unnested.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int64Array, ListArray, StructArray, make_array};
use arrow::buffer::{NullBuffer, OffsetBuffer};
use arrow::datatypes::{DataType, Field, Fields};
use datafusion::common::{Column, DFSchema, NullHandling, UnnestOptions};
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlannerContext};
use datafusion::logical_expr::utils::conjunction;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, ident};
use sightline_context::error::from_datafusion;
use sightline_context::routine::{BoundCall, Routine};
use sightline_passes::inline_udf::Kernel;
use sightline_plan::routine::CallScope;
use sightline_syntax::parser;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, ObjectName, SelectItem, TableFactor};

use crate::function::plan_callable;
use crate::lower::{ARGUMENTS_MARK, cast_to, is_portable, list_values};
use crate::sql::body::Body;

const ROWS: &str = "\u{1}function rows";

pub(crate) fn plan_relation(
    scope: &CallScope,
    routine: &Routine,
    call: &BoundCall,
    factor: TableFactor,
    context: &mut dyn RelationPlannerContext,
) -> Result<PlannedRelation> {
    let TableFactor::Function { name, args, alias, with_ordinality, .. } = factor else {
        return Err(Error::internal("a call in FROM was not lowered"));
    };
    let arguments = list_values(&args).into_iter().map(|value| context.sql_to_expr(value, &DFSchema::empty()));
    let arguments = arguments.collect::<datafusion::common::Result<Vec<_>>>().map_err(from_datafusion)?;
    let may_inline = routine.returns_set && !with_ordinality && !arguments.iter().any(Expr::is_volatile);
    let plan = match parse_arguments(&name).filter(|values| may_inline && values.len() == routine.list_inputs().count())
    {
        Some(values) => inline_body(scope, routine, call, &values, arguments)?,
        None => unnest_results(scope, routine, call, arguments, with_ordinality)?,
    };
    Ok(PlannedRelation::new(plan, alias))
}

/// The arguments as they were written, before the rewrites of the calling query.
fn parse_arguments(name: &ObjectName) -> Option<Vec<ast::Expr>> {
    let query = parser::query(name.0.first()?.as_ident()?.value.strip_prefix(ARGUMENTS_MARK)?).ok()?;
    let values = query.body.as_select()?.projection.iter().skip(1).map(|item| match item {
        SelectItem::UnnamedExpr(value) if is_portable(value) => Some(value.clone()),
        _ => None,
    });
    values.collect()
}

fn inline_body(
    scope: &CallScope,
    routine: &Routine,
    call: &BoundCall,
    values: &[ast::Expr],
    arguments: Vec<Expr>,
) -> Result<LogicalPlan> {
    let body = Body::prepare(scope, routine, call)?;
    let query = body.substitute(|position, ty| cast_to(values[position].clone(), ty));
    let planned = body.plan(scope, query, scope.parameters.clone(), 0)?;
    let mut plan = LogicalPlanBuilder::from(planned.plan);
    let guards = arguments.into_iter().filter(|_| routine.attributes.is_strict).map(Expr::is_not_null);
    if let Some(guard) = conjunction(guards) {
        plan = plan.filter(guard).map_err(from_datafusion)?;
    }
    if !planned.has_fields && matches!(body.result.base(), SqlType::Composite(_)) {
        let whole = ident(plan.schema().field(0).name());
        plan = plan.project(name_columns(split_result(whole, &body.result))).map_err(from_datafusion)?;
    }
    plan.build().map_err(from_datafusion)
}

fn unnest_results(
    scope: &CallScope,
    routine: &Routine,
    call: &BoundCall,
    arguments: Vec<Expr>,
    has_ordinality: bool,
) -> Result<LogicalPlan> {
    let result = call.types.resolve_result(&scope.ctx, routine)?;
    let results = plan_callable(scope, routine, call)?.into_udf(call.encode()).call(arguments);
    let mut columns = split_result(select_field(ident(ROWS), 0, &result), &result);
    columns.extend(has_ordinality.then(|| select_field(ident(ROWS), 1, &SqlType::BigInt)));
    let options = UnnestOptions::new().with_null_handling(NullHandling::Drop);
    let plan = LogicalPlanBuilder::empty(true)
        .project([number_rows(results, &result, routine.returns_set).alias(ROWS)])
        .and_then(|plan| plan.unnest_columns_with_options(vec![Column::from_name(ROWS)], options))
        .and_then(|plan| plan.project(name_columns(columns)));
    plan.and_then(LogicalPlanBuilder::build).map_err(from_datafusion)
}

fn name_columns(columns: Vec<Expr>) -> Vec<Expr> {
    columns.into_iter().enumerate().map(|(position, column)| column.alias(format!("\u{1}column {position}"))).collect()
}

/// The columns of one result: the fields of a row, or the value itself.
fn split_result(value: Expr, ty: &SqlType) -> Vec<Expr> {
    let SqlType::Composite(row) = ty.base() else { return vec![value] };
    row.fields.iter().enumerate().map(|(position, (_, ty))| select_field(value.clone(), position, ty)).collect()
}

/// A field of a struct, NULL where the struct is.
fn select_field(row: Expr, position: usize, ty: &SqlType) -> Expr {
    let select = move |arrays: &[ArrayRef]| -> datafusion::common::Result<ArrayRef> {
        let rows = arrays[0].as_struct();
        let field = rows.column(position);
        let nulls = NullBuffer::union(rows.nulls(), field.nulls());
        Ok(make_array(field.to_data().into_builder().nulls(nulls).build()?))
    };
    Kernel::call(&format!("field {position}"), ty.field_ref(""), vec![row], Arc::new(select))
}

/// For each call, a list of its results with their numbers from 1.
fn number_rows(results: Expr, ty: &SqlType, is_list: bool) -> Expr {
    let fields = Fields::from(vec![ty.field("value", true), SqlType::BigInt.field("number", true)]);
    let item = Arc::new(Field::new("item", DataType::Struct(fields.clone()), true));
    let list = Arc::new(Field::new("rows", DataType::List(item.clone()), true));
    let number = move |arrays: &[ArrayRef]| -> datafusion::common::Result<ArrayRef> {
        let (lengths, values) = match arrays[0].as_list_opt::<i32>().filter(|_| is_list) {
            Some(lists) => {
                let lengths = lists.offsets().lengths().collect::<Vec<_>>();
                let values = lists.values().slice(lists.offsets()[0] as usize, lengths.iter().sum());
                (lengths, values)
            }
            None => (vec![1; arrays[0].len()], arrays[0].clone()),
        };
        let numbers = Int64Array::from_iter_values(lengths.iter().flat_map(|length| (1..).take(*length)));
        let values = sightline_functions::numeric::cast_array(&values, fields[0].data_type())?;
        let rows = StructArray::try_new(fields.clone(), vec![values, Arc::new(numbers)], None)?;
        Ok(Arc::new(ListArray::try_new(item.clone(), OffsetBuffer::from_lengths(lengths), Arc::new(rows), None)?))
    };
    Kernel::call(if is_list { "numbered rows" } else { "numbered row" }, list, vec![results], Arc::new(number))
}
