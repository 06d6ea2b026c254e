//! Elements of arrays that are of types which Arrow does not tell: users' types, `jsonb`, `character(n)`. The field of the
//! elements says what they are; DataFusion loses it where an array is unnested or made by an aggregate, and in `max` of a
//! `character`, so that it is said anew here. Also what computes each element of an array ([`elementwise`]).

use std::cell::Cell;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, RecordBatch};
use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::execution_props::ExecutionProps;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Aggregate, Expr, ExprSchemable, LogicalPlan, Projection, Unnest};
use datafusion::physical_expr::create_physical_expr;
use datafusion::physical_plan::PhysicalExpr;
use sightline_types::sql_type::SqlType;

use crate::inline_udf::{Body, Kernel};
use crate::walk::{Walk, WalkNested};

/// Whether a type must be said, because what holds it looks like another type, with a meaning of its own.
pub(crate) fn is_marked(ty: &SqlType) -> bool {
    match ty {
        SqlType::Enum(_) | SqlType::Composite(_) | SqlType::Json | SqlType::Jsonb | SqlType::Char(_) => true,
        SqlType::Array(item) => is_marked(item),
        _ => false,
    }
}

/// So are OIDs that stand for a name, where they go into arrays and come out of them.
fn is_told(ty: &SqlType) -> bool {
    is_marked(ty) || matches!(ty, SqlType::Reg(_))
}

/// The expression with its type said.
pub(crate) fn said(expr: Expr, ty: &SqlType) -> Expr {
    let body: Body = Arc::new(|arrays| Ok(arrays[0].clone()));
    Kernel::call(&format!("{SAID}{ty}"), ty.field_ref(""), vec![expr], body)
}

/// An array or a row without what is said of the types within: an aggregate gives it back without that.
pub(crate) fn unsaid(expr: Expr, field: &Field) -> Expr {
    let bare = stripped(field.data_type());
    if bare == *field.data_type() {
        return expr;
    }
    let to = bare.clone();
    let body: Body = Arc::new(move |arrays| Ok(arrow::compute::cast(&arrays[0], &to)?));
    Kernel::call(&format!("as {bare}"), Arc::new(Field::new("", bare, true)), vec![expr], body)
}

fn stripped(ty: &DataType) -> DataType {
    match ty {
        DataType::List(item) => DataType::new_list(stripped(item.data_type()), true),
        DataType::Struct(fields) => {
            let bare = |f: &FieldRef| Field::new(f.name(), stripped(f.data_type()), true);
            DataType::Struct(fields.iter().map(bare).collect())
        }
        other => other.clone(),
    }
}

const SAID: &str = "the type ";

/// Whether it is a column of [`with_types`].
fn is_said(expr: &Expr) -> bool {
    match expr {
        Expr::Alias(alias) => is_said(&alias.expr),
        Expr::ScalarFunction(call) => call.func.name().starts_with(SAID) && matches!(call.args[..], [Expr::Column(_)]),
        _ => false,
    }
}

/// Says the types of what is taken from arrays and of what aggregates make, in a plan fresh from the planner. What is
/// said already stays.
pub fn annotate_element_types(plan: LogicalPlan) -> Result<LogicalPlan> {
    // What stands above columns that have a type now may have another, too.
    let stale = Cell::new(false);
    plan.transform_up_nested(|node| {
        let done = match &node {
            LogicalPlan::Projection(projection) => projection.expr.iter().any(is_said),
            _ => false,
        };
        if done {
            return if stale.get() { node.recompute_schema().map(Transformed::yes) } else { Ok(Transformed::no(node)) };
        }
        let changed = node.map_children(|child| match child {
            LogicalPlan::Unnest(unnest) => unnested(unnest),
            other => gathered(other),
        })?;
        if changed.transformed {
            stale.set(true);
        }
        if stale.get() { changed.data.recompute_schema().map(Transformed::yes) } else { Ok(changed) }
    })
    .map(|t| t.data)
}

/// What aggregates make of such values, in groups or in windows: the last columns of `node`.
fn gathered(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let (calls, input) = match &node {
        LogicalPlan::Aggregate(groups) => (&groups.aggr_expr, groups.input.schema()),
        LogicalPlan::Window(windows) => (&windows.window_expr, windows.input.schema()),
        _ => return Ok(Transformed::no(node)),
    };
    let types = calls.iter().map(|call| call_type(call, input)).collect::<Vec<_>>();
    if types.iter().all(Option::is_none) {
        return Ok(Transformed::no(node));
    }
    let mut columns = node.schema().columns();
    // It is gone once `grouping` has been computed of it.
    columns.retain(|column| column.name != Aggregate::INTERNAL_GROUPING_ID);
    let types = std::iter::repeat_n(None, columns.len() - types.len()).chain(types).collect();
    with_types(node, columns, types)
}

/// An array of the values, or the least or greatest `character`.
fn call_type(call: &Expr, schema: &DFSchema) -> Option<SqlType> {
    let (name, args) = match call {
        Expr::Alias(alias) => return call_type(&alias.expr, schema),
        Expr::AggregateFunction(call) => (call.func.name(), &call.params.args),
        Expr::WindowFunction(call) => (call.fun.name(), &call.params.args),
        _ => return None,
    };
    let is_list = |e: &Expr| matches!(e.get_type(schema), Ok(DataType::List(_)));
    let value = || args.last()?.to_field(schema).ok().map(|(_, field)| SqlType::of_field(&field));
    let array =
        || value().filter(|v| is_told(v) && !matches!(v, SqlType::Array(_))).map(|v| SqlType::Array(Box::new(v)));
    match (name, &args[..]) {
        ("array_agg", _) => array(),
        ("ordered_percentile_disc", [_, fractions, _]) if is_list(fractions) => array(),
        ("min" | "max", _) => value().filter(|v| matches!(v, SqlType::Char(_))),
        _ => None,
    }
}

/// The elements of an array of such values.
fn unnested(unnest: Unnest) -> Result<Transformed<LogicalPlan>> {
    let input = unnest.input.schema().clone();
    let fields = unnest.schema.fields().clone();
    let item = |(n, at): (usize, &usize)| match SqlType::of_field(input.fields().get(*at)?) {
        SqlType::Array(item) => Some(*item).filter(|i| is_told(i) && i.arrow() == *fields[n].data_type()),
        _ => None,
    };
    let types = unnest.dependency_indices.iter().enumerate().map(item).collect::<Vec<_>>();
    if types.iter().all(Option::is_none) {
        return Ok(Transformed::no(LogicalPlan::Unnest(unnest)));
    }
    let columns = unnest.schema.columns();
    with_types(LogicalPlan::Unnest(unnest), columns, types)
}

/// The plan under a projection that says the types of its columns.
pub fn with_types(
    plan: LogicalPlan,
    columns: Vec<Column>,
    types: Vec<Option<SqlType>>,
) -> Result<Transformed<LogicalPlan>> {
    let exprs = columns.into_iter().zip(types).map(|(column, ty)| match ty {
        Some(ty) => {
            let (relation, name) = (column.relation.clone(), column.name.clone());
            said(Expr::Column(column), &ty).alias_qualified(relation, name)
        }
        None => Expr::Column(column),
    });
    let projection = Projection::try_new(exprs.collect(), Arc::new(plan))?;
    Ok(Transformed::yes(LogicalPlan::Projection(projection)))
}

/// An array with each of its elements computed anew, in however many dimensions: `make` is given the element as a column.
/// The result is of the type of `whole`, if that is given.
pub(crate) fn elementwise(
    name: &str,
    list: Expr,
    given: &Field,
    to: &FieldRef,
    whole: Option<&FieldRef>,
    make: impl FnOnce(Expr, &DFSchema) -> Result<Expr>,
) -> Result<Expr> {
    let Some(of) = item_field(given.data_type()) else { return Ok(list) };
    let element = Arc::new(of.as_ref().clone().with_name("element").with_nullable(true));
    let elements = DFSchema::try_from(Schema::new(vec![element]))?;
    let made = make(Expr::Column(Column::from_name("element")), &elements)?;
    let physical = create_physical_expr(&made, &elements, &ExecutionProps::new(), &PhysicalPlanningContext::default())?;
    let schema = Arc::clone(elements.inner());
    let wanted = nested_like(given.data_type(), to);
    let field = match whole {
        Some(whole) => Arc::new(whole.as_ref().clone().with_data_type(wanted.clone())),
        None => Arc::new(Field::new("", wanted.clone(), true)),
    };
    let body: Body = Arc::new(move |arrays| over_elements(&arrays[0], &wanted, &schema, &physical));
    Ok(Kernel::call(name, field, vec![list], body))
}

/// The field of the elements in the innermost dimension.
pub fn item_field(list: &DataType) -> Option<FieldRef> {
    match list {
        DataType::List(item) => Some(item_field(item.data_type()).unwrap_or_else(|| item.clone())),
        _ => None,
    }
}

/// A list of as many dimensions, of other elements.
fn nested_like(list: &DataType, of: &FieldRef) -> DataType {
    match list {
        DataType::List(item) if matches!(item.data_type(), DataType::List(_)) => {
            DataType::new_list(nested_like(item.data_type(), of), true)
        }
        _ => DataType::List(of.clone()),
    }
}

/// Computes an expression over the elements of arrays.
fn over_elements(
    array: &ArrayRef,
    wanted: &DataType,
    schema: &SchemaRef,
    compute: &Arc<dyn PhysicalExpr>,
) -> Result<ArrayRef> {
    let DataType::List(item) = wanted else {
        let batch = RecordBatch::try_new(schema.clone(), vec![array.clone()])?;
        return compute.evaluate(&batch)?.into_array(array.len());
    };
    let list = array.as_list::<i32>();
    let values = over_elements(list.values(), item.data_type(), schema, compute)?;
    let done = ListArray::try_new(item.clone(), list.offsets().clone(), values, list.nulls().cloned())?;
    Ok(Arc::new(done))
}
