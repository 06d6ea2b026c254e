//! Guards the expressions of a logical plan. DataFusion plans no physical expression of ours, so a guarded condition
//! becomes a function that holds one, and takes the columns that it reads as arguments.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{DataType, Field, FieldRef, Schema};
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ExprSchemable, Join, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
    Volatility, ident,
};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{ScalarFunctionExpr, create_physical_expr};

use super::guarded::{Expression, guard, guard_conjuncts};
use crate::fallible::{is_partial, may_fail};
use crate::traverse::{input_schema, over_expressions};
use crate::walk::{Walk, WalkNested};

/// Guards the expressions of all nodes but filters. No rule that inspects expressions should run afterwards.
pub fn guard_plan(plan: LogicalPlan, props: &ExecutionProps) -> Result<LogicalPlan> {
    let guarded = plan.transform_up_nested(|node| match node {
        LogicalPlan::Join(join) => guard_join(join, props),
        LogicalPlan::Projection(_) | LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) | LogicalPlan::Sort(_)
            if needs_guards(&node)? =>
        {
            over_expressions(node, |expr, schema| match expr {
                // It cannot have the alias that would keep its name.
                Expr::GroupingSet(_) => Ok(Transformed::no(expr)),
                _ => guard_expression(expr, schema, props),
            })
        }
        other => Ok(Transformed::no(other)),
    });
    guarded.data()
}

/// Guards each AND and OR of an expression that has an operand which may fail.
pub fn guard_expression(expr: Expr, schema: &DFSchema, props: &ExecutionProps) -> Result<Transformed<Expr>> {
    expr.transform_down(|part| {
        if is_connective(&part) && may_fail(&part, schema) {
            let call = enclose(part, schema, props, &|_| false, guard)?;
            return Ok(Transformed::new(call, true, TreeNodeRecursion::Jump));
        }
        let is_done = is_connective(&part) || matches!(part, Expr::Lambda(_));
        Ok(Transformed::new(part, false, if is_done { TreeNodeRecursion::Jump } else { TreeNodeRecursion::Continue }))
    })
}

/// The condition that a guarded one stands for, so that its parts can be inspected. Evaluating it may fail for more rows.
pub fn remove_guards(condition: &Expression) -> Result<Expression> {
    let call = condition.downcast_ref::<ScalarFunctionExpr>();
    let Some((closure, args)) =
        call.and_then(|call| Some((call.fun().inner().downcast_ref::<Closure>()?, call.args())))
    else {
        return Ok(condition.clone());
    };
    let substitute = |part: Expression| match part.downcast_ref::<Column>() {
        Some(parameter) => Ok(Transformed::yes(args[parameter.index()].clone())),
        None => Ok(Transformed::no(part)),
    };
    closure.unguarded.clone().transform_up(substitute).data()
}

fn is_connective(expr: &Expr) -> bool {
    matches!(expr, Expr::BinaryExpr(binary) if binary.op.is_logic_operator())
}

fn needs_guards(node: &LogicalPlan) -> Result<bool> {
    let (schema, mut found) = (input_schema(node), false);
    node.apply_expressions(|expr| {
        expr.apply(|part| {
            found = found || is_connective(part) && may_fail(part, &schema);
            Ok(if is_connective(part) { TreeNodeRecursion::Jump } else { TreeNodeRecursion::Continue })
        })?;
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(found)
}

fn guard_join(mut join: Join, props: &ExecutionProps) -> Result<Transformed<LogicalPlan>> {
    for (key, side) in join.on.iter_mut().flat_map(|(left, right)| [(left, &join.left), (right, &join.right)]) {
        *key = guard_expression(std::mem::take(key), side.schema(), props)?.data;
    }
    let is_conditional = |part: &Expr| Ok(is_connective(part) || matches!(part, Expr::Case(_)));
    if let Some(condition) = join.filter.as_ref().filter(|filter| filter.exists(is_conditional).unwrap_or(true)) {
        let schema = merge_schema(&[join.left.as_ref(), join.right.as_ref()]);
        if may_fail(condition, &schema) {
            let early = if join.on.is_empty() { list_early_values(condition, &join, &schema)? } else { Vec::new() };
            let guard_all = |compiled: Expression| guard_conjuncts(&compiled)?.map_or_else(|| guard(compiled), Ok);
            join.filter = Some(enclose(condition.clone(), &schema, props, &|part| early.contains(&part), guard_all)?);
        }
    }
    Ok(Transformed::yes(LogicalPlan::Join(join)))
}

/// The parts of a nested loop's condition that may be computed once for each row of one side, instead of for each pair.
/// That excludes a division, a conversion of text, and what shares a column with a condition on that side alone or with an
/// earlier comparison.
fn list_early_values<'a>(condition: &'a Expr, join: &Join, schema: &DFSchema) -> Result<Vec<&'a Expr>> {
    let mut values = Vec::new();
    condition.apply(|part| {
        let columns = part.column_refs();
        let is_of = |side: &LogicalPlan| columns.iter().all(|column| side.schema().has_column(column));
        if !is_of(&join.left) && !is_of(&join.right) {
            return Ok(TreeNodeRecursion::Continue);
        }
        values.extend((!columns.is_empty()).then_some(part));
        Ok(TreeNodeRecursion::Jump)
    })?;
    let is_test = |value: &&Expr| value.get_type(schema).is_ok_and(|ty| ty == DataType::Boolean);
    let mut tested = values.iter().copied().filter(is_test).flat_map(Expr::column_refs).collect::<Vec<_>>();
    values.retain(|&value| {
        tested.extend(value.try_as_col());
        let is_guarded = value.column_refs().iter().any(|column| tested.contains(column));
        !may_fail(value, schema)
            || !is_guarded && !value.is_volatile() && !value.exists(|part| Ok(is_partial(part))).unwrap_or(true)
    });
    Ok(values)
}

/// A call that evaluates a condition as `guard` has rewritten it. Its arguments are evaluated for all rows: the
/// columns, what only the physical planner can compile, and the parts that `is_argument` chooses.
fn enclose(
    condition: Expr,
    schema: &DFSchema,
    props: &ExecutionProps,
    is_argument: &dyn Fn(&Expr) -> bool,
    guard: impl FnOnce(Expression) -> Result<Expression>,
) -> Result<Expr> {
    let volatility = if condition.is_volatile() { Volatility::Volatile } else { Volatility::Stable };
    let (mut arguments, mut fields) = (Vec::new(), Vec::new());
    let body = condition.transform_down(|part| {
        let is_async = matches!(&part, Expr::ScalarFunction(call) if call.func.as_async().is_some());
        if !(is_async || matches!(part, Expr::Column(_) | Expr::ScalarSubquery(_)) || is_argument(&part)) {
            return Ok(Transformed::no(part));
        }
        let position = arguments.iter().position(|known| *known == part).unwrap_or(arguments.len());
        let name = format!("${}", position + 1);
        if position == arguments.len() {
            fields.push(part.to_field(schema)?.1.as_ref().clone().with_name(&name).with_nullable(true));
            arguments.push(part);
        }
        Ok(Transformed::new(ident(name), true, TreeNodeRecursion::Jump))
    });
    let (body, parameters) = (body?.data, DFSchema::try_from(Schema::new(fields))?);
    let unguarded = create_physical_expr(&body, &parameters, props, &PhysicalPlanningContext::default())?;
    let compiled = guard(unguarded.clone())?;
    let signature = match arguments.len() {
        0 => Signature::nullary(volatility),
        count => Signature::any(count, volatility),
    };
    let closure = Closure { name: format!("[{compiled}]"), body, unguarded, compiled, signature };
    Ok(ScalarUDF::new_from_impl(closure).call(arguments))
}

#[derive(Debug)]
struct Closure {
    name: String,
    /// Over the columns `$1`, `$2` and so on.
    body: Expr,
    unguarded: Expression,
    compiled: Expression,
    signature: Signature,
}

impl PartialEq for Closure {
    fn eq(&self, other: &Closure) -> bool {
        self.body == other.body
    }
}

impl Eq for Closure {}

impl Hash for Closure {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Closure {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let rows = args.number_rows;
        let columns = args.args.into_iter().map(|value| value.into_array(rows)).collect::<Result<Vec<_>>>()?;
        let describe = |(field, column): (&FieldRef, &ArrayRef)| {
            Field::clone(field).with_data_type(column.data_type().clone()).with_nullable(true)
        };
        let schema = Schema::new(args.arg_fields.iter().zip(&columns).map(describe).collect::<Vec<_>>());
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        self.compiled.evaluate(&RecordBatch::try_new_with_options(Arc::new(schema), columns, &options)?)
    }
}
