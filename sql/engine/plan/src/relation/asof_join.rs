//! ASOF JOIN: each left row is paired with the nearest right row that has the same keys.
//!
//! The join is planned as an ordinary one, so that the passes resolve the types of its condition. It then becomes a window over
//! the union of both sides, sorted by keys and time, which carries the latest right row forward. That costs one sort.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, UInt64Array};
use arrow::compute::{nullif, take};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::metadata::FieldMetadata;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, DataFusionError, JoinType, Result, ScalarValue};
use datafusion::logical_expr::expr::{WindowFunction, WindowFunctionParams};
use datafusion::logical_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion::logical_expr::type_coercion::binary::comparison_coercion;
use datafusion::logical_expr::utils::{conjunction, split_conjunction, split_conjunction_owned};
use datafusion::logical_expr::{
    BinaryExpr, Expr, ExprSchemable, Filter, Join, LogicalPlan, Operator, PartitionEvaluator, Projection, ScalarUDF,
    Signature, Union, Volatility, Window, WindowFrame, WindowFunctionDefinition, WindowUDF, WindowUDFImpl, lit, when,
};
use sightline_functions::comparable::is_plain;
use sightline_functions::error::to_datafusion;
use sightline_passes::datatype::comparison_keys::build_key;
use sightline_passes::inline_udf::Kernel;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_syntax::parser::clause::asof_join::MARK;
use sightline_types::error::{Error, SqlState};

/// The function that the parser puts into the condition.
pub(crate) fn mark_function() -> ScalarUDF {
    let field = Arc::new(Field::new("", DataType::Boolean, false));
    Kernel::function(MARK, field, 1, Arc::new(|_| Err(malformed())))
}

fn malformed() -> DataFusionError {
    let error = Error::new(SqlState::SYNTAX_ERROR, "ASOF JOIN needs exactly one inequality between its two sides");
    to_datafusion(error.hint("For example, ON a.key = b.key AND a.time >= b.time."))
}

fn unsupported(what: &str) -> DataFusionError {
    to_datafusion(Error::unsupported(format!("ASOF JOIN does not support {what}")))
}

fn is_mark(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarFunction(call) if call.func.name() == MARK)
}

fn is_asof(join: &Join) -> bool {
    join.filter.as_ref().is_some_and(|filter| filter.exists(|expr| Ok(is_mark(expr))).unwrap_or(false))
}

fn has_subquery(expr: &Expr) -> bool {
    expr.exists(|e| Ok(matches!(e, Expr::ScalarSubquery(_) | Expr::Exists(_) | Expr::InSubquery(_)))).unwrap_or(true)
}

fn reads_only(expr: &Expr, schema: &DFSchema) -> bool {
    expr.column_refs().into_iter().all(|column| schema.has_column(column))
}

/// Replaces all ASOF joins of a plan.
pub(crate) fn lower_asof_joins(plan: LogicalPlan) -> Result<LogicalPlan> {
    let search = plan.apply_nested(|node| match node {
        LogicalPlan::Join(join) if is_asof(join) => Ok(TreeNodeRecursion::Stop),
        _ => Ok(TreeNodeRecursion::Continue),
    })?;
    if search != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let plan = plan.transform_up_nested(|node| match node {
        LogicalPlan::Filter(mut filter) => {
            let mut conditions = split_conjunction(&filter.predicate);
            conditions.retain(|c| !c.is_volatile() && !c.contains_outer() && !has_subquery(c));
            filter.input = filter_left_sides(&filter.input, &conditions)?;
            Ok(Transformed::yes(LogicalPlan::Filter(filter)))
        }
        other => Ok(Transformed::no(other)),
    })?;
    let plan = plan.data.transform_up_nested(|node| match node {
        LogicalPlan::Join(join) if is_asof(&join) => lower_join(join).map(Transformed::yes),
        other => Ok(Transformed::no(other)),
    })?;
    Ok(plan.data)
}

/// Copies conditions of WHERE into the left sides of ASOF joins. The optimizer cannot move them below the window.
fn filter_left_sides(plan: &Arc<LogicalPlan>, conditions: &[&Expr]) -> Result<Arc<LogicalPlan>> {
    let LogicalPlan::Join(join) = plan.as_ref() else { return Ok(plan.clone()) };
    if !matches!(join.join_type, JoinType::Inner | JoinType::Left) {
        return Ok(plan.clone());
    }
    let mut left = filter_left_sides(&join.left, conditions)?;
    if is_asof(join) {
        let own = conditions.iter().filter(|c| reads_only(c, join.left.schema())).map(|c| Expr::clone(c));
        left = filter_rows(left, own)?;
    }
    Ok(Arc::new(LogicalPlan::Join(Join { left, ..join.clone() })))
}

fn filter_rows(input: Arc<LogicalPlan>, conditions: impl IntoIterator<Item = Expr>) -> Result<Arc<LogicalPlan>> {
    Ok(match conjunction(conditions) {
        Some(condition) => Arc::new(LogicalPlan::Filter(Filter::try_new(condition, input)?)),
        None => input,
    })
}

/// An expression of the left side, an operator, and an expression of the right side that has the same type.
type Comparison = (Expr, Operator, Expr);

/// The parts of the condition of an ASOF join.
struct Condition {
    keys: Vec<Comparison>,
    time: Comparison,
    /// Those that read one side only.
    left: Vec<Expr>,
    right: Vec<Expr>,
    /// Limits on the distance between the two times.
    limits: Vec<Expr>,
}

impl Condition {
    fn split(join: &Join) -> Result<Condition> {
        let (left_schema, right_schema) = (join.left.schema().as_ref(), join.right.schema().as_ref());
        let mut parts = join.filter.clone().map(split_conjunction_owned).unwrap_or_default();
        if !parts.iter().any(is_mark) {
            return Err(unsupported("OR between its conditions"));
        }
        let mut limits = Vec::new();
        parts.extend(join.on.iter().map(|(left, right)| left.clone().eq(right.clone())));
        let (mut keys, mut times, mut left, mut right) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for part in parts {
            let is_limit = is_mark(&part);
            let part = match part {
                Expr::ScalarFunction(mut mark) if is_limit => mark.args.remove(0),
                other => other,
            };
            if is_limit && part == lit(true) {
                continue;
            }
            if has_subquery(&part) {
                return Err(unsupported("subqueries in its condition"));
            } else if reads_only(&part, left_schema) {
                left.push(part);
            } else if reads_only(&part, right_schema) {
                right.push(part);
            } else if is_limit {
                limits.push(part);
            } else {
                let comparison = orient(part, left_schema, right_schema)?;
                match comparison.1 {
                    Operator::Eq | Operator::IsNotDistinctFrom => keys.push(comparison),
                    _ => times.push(comparison),
                }
            }
        }
        let [time] = <[Comparison; 1]>::try_from(times).map_err(|_| malformed())?;
        Ok(Condition { keys, time, left, right, limits })
    }
}

fn orient(condition: Expr, left_schema: &DFSchema, right_schema: &DFSchema) -> Result<Comparison> {
    use datafusion::logical_expr::Operator::{Eq, Gt, GtEq, IsNotDistinctFrom, Lt, LtEq};
    let refuse = || unsupported("conditions other than comparisons of one side with the other");
    let Some((left, op @ (Eq | IsNotDistinctFrom | Lt | LtEq | Gt | GtEq), right)) = read_comparison(condition) else {
        return Err(refuse());
    };
    let (left, op, right) =
        if reads_only(&left, left_schema) { (left, op, right) } else { (right, op.swap().unwrap_or(op), left) };
    if !reads_only(&left, left_schema) || !reads_only(&right, right_schema) {
        return Err(refuse());
    }
    let ty = comparison_coercion(&left.get_type(left_schema)?, &right.get_type(right_schema)?).ok_or_else(refuse)?;
    let (left, right) = (left.cast_to(&ty, left_schema)?, right.cast_to(&ty, right_schema)?);
    // The window goes by bytes. An expression may have lost the SQL type, so either side can tell it.
    let (left_field, right_field) = (left.to_field(left_schema)?.1, right.to_field(right_schema)?.1);
    let field = if is_plain(&left_field) { right_field } else { left_field };
    Ok((build_key(left, &field), op, build_key(right, &field)))
}

/// The operands of a comparison, also of those that have become calls: of `jsonb`, arrays and rows.
fn read_comparison(condition: Expr) -> Option<Comparison> {
    let (operands, op) = match condition.unalias() {
        Expr::BinaryExpr(BinaryExpr { left, op, right }) => match *left {
            Expr::ScalarFunction(call) if call.name() == "btarraycmp" && !right.any_column_refs() => (call.args, op),
            left => (vec![left, *right], op),
        },
        Expr::ScalarFunction(call) => {
            let op = match call.name() {
                "jsonb_eq" | "record = record" => Operator::Eq,
                "jsonb_lt" | "record < record" => Operator::Lt,
                "jsonb_le" | "record <= record" => Operator::LtEq,
                "jsonb_gt" | "record > record" => Operator::Gt,
                "jsonb_ge" | "record >= record" => Operator::GtEq,
                _ => return None,
            };
            (call.args, op)
        }
        _ => return None,
    };
    let [left, right] = <[Expr; 2]>::try_from(operands).ok()?;
    Some((left, op, right))
}

fn name_column(role: &str, number: usize) -> String {
    format!("asof_{role}_{number}")
}

fn read_column(role: &str, number: usize) -> Expr {
    Expr::Column(Column::from_name(name_column(role, number)))
}

/// One side in the layout of the union: the columns of both sides, the keys, the time, and whether it is the right side.
fn project_side(
    join: &Join,
    input: Arc<LogicalPlan>,
    keys: Vec<Expr>,
    time: Expr,
    is_right: bool,
) -> Result<Arc<LogicalPlan>> {
    let mut exprs = Vec::new();
    for (role, side, is_own) in [("left", &join.left, !is_right), ("right", &join.right, is_right)] {
        for (n, (qualifier, field)) in side.schema().iter().enumerate() {
            let value = match is_own {
                true => Expr::Column(Column::new(qualifier.cloned(), field.name())),
                // The passes run again over a view's plan, and would give a decimal literal another type.
                false if field.data_type().is_decimal() => {
                    let (ty, nullable) = (field.data_type().clone(), Arc::new(Field::clone(field).with_nullable(true)));
                    let body = move |arrays: &[ArrayRef]| Ok(arrow::array::new_null_array(&ty, arrays[0].len()));
                    Kernel::call("null decimal", nullable, vec![lit(true)], Arc::new(body))
                }
                false => {
                    let metadata = Some(FieldMetadata::new_from_field(field)).filter(|metadata| !metadata.is_empty());
                    Expr::Literal(ScalarValue::try_from(field.data_type())?, metadata)
                }
            };
            exprs.push(value.alias(name_column(role, n)));
        }
    }
    exprs.extend(keys.into_iter().enumerate().map(|(n, key)| key.alias(name_column("key", n))));
    exprs.extend([time.alias(name_column("time", 0)), lit(is_right).alias(name_column("side", 0))]);
    Ok(Arc::new(LogicalPlan::Projection(Projection::try_new(exprs, input)?)))
}

fn lower_join(join: Join) -> Result<LogicalPlan> {
    if !matches!(join.join_type, JoinType::Inner | JoinType::Left) {
        return Err(unsupported("RIGHT or FULL"));
    }
    if join.right.exists(|node| Ok(matches!(node, LogicalPlan::Subquery(s) if !s.outer_ref_columns.is_empty())))? {
        return Err(unsupported("LATERAL"));
    }
    let Condition { keys, time: (mut left_time, op, right_time), left, mut right, limits } = Condition::split(&join)?;
    // A left row with a NULL time sorts before all right rows, and so finds none.
    if let Some(condition) = conjunction(left) {
        left_time = when(condition, left_time).end()?;
    }
    let strict_keys = keys.iter().filter(|(_, op, _)| *op == Operator::Eq).map(|(_, _, key)| key);
    right.extend(strict_keys.chain([&right_time]).map(|key| key.clone().is_not_null()));
    let partition_by = (0..keys.len()).map(|n| read_column("key", n)).collect::<Vec<_>>();
    let (left_keys, right_keys) = keys.into_iter().map(|(left, _, right)| (left, right)).unzip();
    let sides = vec![
        project_side(&join, join.left.clone(), left_keys, left_time, false)?,
        project_side(&join, filter_rows(join.right.clone(), right)?, right_keys, right_time, true)?,
    ];
    let is_right = || read_column("side", 0);
    let order_by = vec![
        read_column("time", 0).sort(matches!(op, Operator::Gt | Operator::GtEq), true),
        // At equal times the right rows come first if they can match.
        is_right().sort(matches!(op, Operator::Gt | Operator::Lt), true),
    ];
    let function = Arc::new(WindowUDF::new_from_impl(CarryForward(Signature::any(2, Volatility::Immutable))));
    let carry = |value: Expr, name: String| {
        let params = WindowFunctionParams {
            args: vec![value, is_right()],
            partition_by: partition_by.clone(),
            order_by: order_by.clone(),
            window_frame: WindowFrame::new(None),
            filter: None,
            null_treatment: None,
            distinct: false,
        };
        Expr::from(WindowFunction { fun: WindowFunctionDefinition::WindowUDF(function.clone()), params }).alias(name)
    };
    let (left_schema, right_schema) = (join.left.schema(), join.right.schema());
    let carried = (0..right_schema.fields().len()).map(|n| carry(read_column("right", n), name_column("match", n)));
    let carried = carried.chain([carry(is_right(), name_column("found", 0))]).collect();
    let window = Window::try_new(carried, Arc::new(LogicalPlan::Union(Union::try_new(sides)?)))?;
    let is_found = (join.join_type == JoinType::Inner).then(|| read_column("found", 0).is_not_null());
    let is_left = Expr::Not(Box::new(is_right()));
    let rows = filter_rows(Arc::new(LogicalPlan::Window(window)), is_found.into_iter().chain([is_left]))?;
    let mut outputs = Vec::new();
    for (role, schema) in [("left", left_schema), ("match", right_schema)] {
        for (n, (qualifier, field)) in schema.iter().enumerate() {
            outputs.push(read_column(role, n).alias_qualified(qualifier.cloned(), field.name()));
        }
    }
    let matched = LogicalPlan::Projection(Projection::try_new(outputs, rows)?);
    match conjunction(limits) {
        Some(limit) => drop_distant_matches(&join, Arc::new(matched), limit),
        None => Ok(matched),
    }
}

fn drop_distant_matches(join: &Join, matched: Arc<LogicalPlan>, limit: Expr) -> Result<LogicalPlan> {
    if join.join_type == JoinType::Inner {
        return Filter::try_new(limit, matched).map(LogicalPlan::Filter);
    }
    let mut outputs = Vec::from_iter(join.left.schema().columns().into_iter().map(Expr::Column));
    for (qualifier, field) in join.right.schema().iter() {
        let arguments = vec![Expr::Column(Column::new(qualifier.cloned(), field.name())), limit.clone().is_not_true()];
        // CASE would drop the metadata, which holds the SQL type of some values.
        let body = |arrays: &[ArrayRef]| Ok(nullif(&arrays[0], arrays[1].as_boolean())?);
        let nullable = Arc::new(Field::clone(field).with_nullable(true));
        let value = Kernel::call("null where", nullable, arguments, Arc::new(body));
        outputs.push(value.alias_qualified(qualifier.cloned(), field.name()));
    }
    Projection::try_new(outputs, matched).map(LogicalPlan::Projection)
}

/// `carry_forward(value, flag)`: the value of the latest row up to this one whose flag is true.
#[derive(Debug, PartialEq, Eq, Hash)]
struct CarryForward(Signature);

impl WindowUDFImpl for CarryForward {
    fn name(&self) -> &'static str {
        "carry_forward"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn partition_evaluator(&self, _: PartitionEvaluatorArgs) -> Result<Box<dyn PartitionEvaluator>> {
        Ok(Box::new(CarryEvaluator))
    }

    fn field(&self, args: WindowUDFFieldArgs) -> Result<FieldRef> {
        Ok(Arc::new(Field::clone(&args.input_fields()[0]).with_name(args.name()).with_nullable(true)))
    }
}

#[derive(Debug)]
struct CarryEvaluator;

impl PartitionEvaluator for CarryEvaluator {
    fn evaluate_all(&mut self, args: &[ArrayRef], _: usize) -> Result<ArrayRef> {
        let mut latest = None;
        let sources = args[1].as_boolean().values().iter().zip(0_u64..).map(|(flag, row)| {
            latest = if flag { Some(row) } else { latest };
            latest
        });
        Ok(take(&args[0], &sources.collect::<UInt64Array>(), None)?)
    }
}
