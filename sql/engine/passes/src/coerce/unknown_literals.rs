//! Literals without a type beside what has one: they take its type
//! (<https://www.postgresql.org/docs/15/typeconv-oper.html>, <https://www.postgresql.org/docs/15/typeconv-union-case.html>).
//! Here are the places that DataFusion would read as text, or refuse: IS DISTINCT FROM, VALUES, the two sides of EXCEPT
//! and INTERSECT, elements of arrays, the defaults of `lag` and `lead`. CASE, `coalesce`, IN and UNION are in
//! `common_type`, and what `jsonb` and `character(n)` mean by equality in `json` and
//! [`bpchar`](crate::datatype::bpchar). Cells of VALUES and sides of EXCEPT and INTERSECT that have types, but not the same, meet
//! here, too.
//!
//! A pass over a plan fresh from the planner, behind [`enums`](crate::datatype::enums), which knows what enums are made of.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, DFSchema, JoinType, NullEquality, Result, exec_err};
use datafusion::logical_expr::{
    Cast, ColumnarValue, Distinct, Expr, ExprSchemable, Join, LogicalPlan, Projection, ReturnFieldArgs,
    ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility, WindowFunctionDefinition,
};
use datafusion::scalar::ScalarValue;
use sightline_functions::error::to_datafusion;
use sightline_syntax::literal_array::LIST_ITEMS;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;

use super::common_type::{is_literal_column, shown};
use super::element_types::is_marked;
use crate::datatype::datetime_casts;
use crate::datatype::numeric::{self, is_exact};
use crate::traverse::over_node;
use crate::walk::{Walk, WalkNested};

/// Rewrites a plan fresh from the planner.
///
/// # Errors
/// 42804 for columns of EXCEPT and INTERSECT whose types cannot be matched.
pub fn coerce_unknown_literals(plan: LogicalPlan) -> Result<LogicalPlan> {
    plan.transform_up_nested(|node| match node {
        LogicalPlan::Join(join) if is_set_operation(&join) => set_operation(join, &|ty| matches!(ty, SqlType::Enum(_))),
        other => over_node(other, rewrite),
    })
    .map(|t| t.data)
}

/// Rewrites an expression fresh from the planner.
pub fn coerce_unknown_literals_in(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    expr.transform_up(|e| rewrite(e, schema)).map(|t| t.data)
}

/// A literal without a type, NULL included.
fn is_literal(expr: &Expr) -> bool {
    matches!(expr, Expr::Literal(ScalarValue::Utf8(_) | ScalarValue::Null, None))
}

/// The field of what has a type.
fn field_of(expr: &Expr, schema: &DFSchema) -> Option<FieldRef> {
    match expr {
        expr if is_literal(expr) => None,
        Expr::Placeholder(_) => None,
        // What is cast may have left a mark on the field of the cast.
        Expr::Cast(cast) => Some(SqlType::of_field(&cast.field).field_ref("")),
        Expr::Alias(alias) => field_of(&alias.expr, schema),
        other => other.to_field(schema).ok().map(|(_, field)| field),
    }
}

/// Whether a literal is a text anyway beside this type.
fn is_text(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Text | SqlType::Varchar(_) | SqlType::Name | SqlType::InternalChar | SqlType::Unknown)
}

fn is_number(ty: &SqlType) -> bool {
    matches!(
        ty,
        SqlType::SmallInt
            | SqlType::Integer
            | SqlType::BigInt
            | SqlType::Real
            | SqlType::Double
            | SqlType::Numeric(_)
            | SqlType::Oid
            | SqlType::Reg(_)
    )
}

pub fn cast_to(expr: Expr, ty: &SqlType) -> Expr {
    Expr::Cast(Cast { expr: Box::new(expr), field: ty.field_ref("") })
}

fn give(expr: &mut Expr, ty: &SqlType) -> bool {
    let open = is_literal(expr);
    if open {
        *expr = cast_to(std::mem::take(expr), ty);
    }
    open
}

fn rewrite(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let changed = match &mut expr {
        Expr::ScalarFunction(call) if call.func.name() == BESIDE && call.args.len() == 2 => {
            let ty = field_of(&call.args[0], schema).map_or(SqlType::Text, |f| SqlType::of_field(&f).plain());
            let literal = std::mem::take(&mut call.args[1]);
            expr = match ty {
                // A name of an object is looked up by its own function.
                SqlType::Reg(_) => literal,
                // In VALUES it must keep the Arrow type of a neighbour that is made of literals, such as `'a' || 'b'`.
                SqlType::Text
                    if !call.args[0].any_column_refs()
                        && !call.args[0].contains_outer()
                        && call.args[0].get_type(schema).is_ok_and(|ty| ty == DataType::Utf8)
                        && let Some(value) = literal.as_literal() =>
                {
                    Expr::Literal(value.cast_to(&DataType::Utf8)?, None)
                }
                SqlType::Numeric(_) => cast_to(literal, &SqlType::Numeric(None)),
                SqlType::Char(_) => cast_to(literal, &SqlType::Char(None)),
                SqlType::Extension(ty, _) => cast_to(literal, &ty.sql()),
                ty if is_text(&ty) => cast_to(literal, &SqlType::Text),
                ty => cast_to(literal, &ty),
            };
            true
        }
        Expr::ScalarFunction(call) if call.func.name() == AMONG => {
            let fields = call.args.iter().map(|arg| Ok(arg.to_field(schema)?.1)).collect::<Result<Vec<_>>>()?;
            let (cell, from) = (call.args.swap_remove(0), fields[0].data_type());
            expr = match common_field(&fields[1..]) {
                Some(to) if from.is_string() => cast_to(cell, &SqlType::of_field(&to)),
                Some(to) => numeric::converted(cell, from, to.data_type())?,
                None => cell,
            };
            true
        }
        Expr::ScalarFunction(call) => {
            unmark_list_items(&mut call.args, schema) | over_array(call.func.name(), &mut call.args, schema)
        }
        Expr::WindowFunction(call) => {
            let shifts =
                matches!(&call.fun, WindowFunctionDefinition::WindowUDF(f) if matches!(f.name(), "lag" | "lead"));
            match call.params.args.as_mut_slice() {
                [value, _, default] if shifts => match field_of(value, schema).map(|f| SqlType::of_field(&f)) {
                    Some(ty) if !is_text(&ty) && !is_number(&ty) && !matches!(ty, SqlType::Char(_)) => {
                        give(default, &ty)
                    }
                    _ => false,
                },
                _ => false,
            }
        }
        _ => false,
    };
    Ok(Transformed::new_transformed(expr, changed))
}

/// The packed numbers of an IN list are compared with a `real` as reals, where those of an array would be doubles.
fn unmark_list_items(args: &mut [Expr], schema: &DFSchema) -> bool {
    let [operand, array] = args else { return false };
    let Expr::ScalarFunction(mark) = array else { return false };
    let (LIST_ITEMS, [items]) = (mark.func.name(), &mut mark.args[..]) else { return false };
    let items = std::mem::take(items);
    let is_exact_array = items.get_type(schema).is_ok_and(
        |ty| matches!(ty, DataType::List(item) if item.data_type().is_integer() || is_exact(item.data_type())),
    );
    *array = match is_exact_array && operand.get_type(schema).is_ok_and(|ty| ty == DataType::Float32) {
        true => cast_to(items, &SqlType::Array(Box::new(SqlType::Real))),
        // Texts take the type of a `character`, as a `character varying` does in any comparison.
        false
            if field_of(operand, schema).is_some_and(|field| matches!(SqlType::of_field(&field), SqlType::Char(_)))
                && !is_exact_array =>
        {
            cast_to(items, &SqlType::Array(Box::new(SqlType::Varchar(None))))
        }
        false => items,
    };
    true
}

/// The function that marks a literal, its second argument, which takes the type of the first: where the planner wants to
/// know types before anything else can be looked at, in the columns of VALUES and beside IS DISTINCT FROM.
pub const BESIDE: &str = "literal beside";

/// The function that marks a cell of VALUES, its first argument, which takes the type that the others, cells of its column, have
/// together. The planner would refuse a `text` below a `character varying`, or an integer below a `numeric`.
pub const AMONG: &str = "cell among";

/// What [`BESIDE`], [`AMONG`] and [`LIST_ITEMS`] name.
pub fn marks() -> [ScalarUDF; 3] {
    let mark = |name| Mark { name, signature: Signature::variadic_any(Volatility::Immutable) };
    [BESIDE, AMONG, LIST_ITEMS].map(|name| ScalarUDF::new_from_impl(mark(name)))
}

/// The field of a column with such cells; none if they are of one type, or of no two that go together.
fn common_field(cells: &[FieldRef]) -> Option<FieldRef> {
    use sightline_types::sql_type::SqlType::{Char, Name, Text, Varchar};
    let types = cells.iter().map(|cell| SqlType::of_field(cell)).collect::<Vec<_>>();
    if types.iter().all(|ty| *ty == types[0]) {
        return None;
    }
    if types.iter().all(|ty| matches!(ty, Text | Varchar(_) | Name | Char(_))) {
        let first = match types[0] {
            Varchar(_) => Varchar(None),
            Char(_) => Char(None),
            Name => Name,
            _ => Text,
        };
        return Some(first.field_ref(""));
    }
    let held = cells.iter().map(|cell| cell.data_type().clone()).collect::<Vec<_>>();
    numeric::of_column(&held).map(|ty| Arc::new(Field::new("", ty, true)))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Mark {
    name: &'static str,
    signature: Signature,
}

impl ScalarUDFImpl for Mark {
    fn name(&self) -> &'static str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        Ok(types[0].clone())
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs) -> Result<FieldRef> {
        let Some((first, rest)) = args.arg_fields.split_first() else { return exec_err!("a mark of nothing") };
        if self.name == BESIDE && first.data_type().is_null() {
            return Ok(SqlType::Text.field_ref(""));
        }
        if self.name == BESIDE && rest.iter().any(|literal| literal.is_nullable()) {
            return Ok(Arc::new(Field::clone(first).with_nullable(true)));
        }
        Ok(common_field(rest).filter(|_| self.name == AMONG).unwrap_or_else(|| first.clone()))
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> Result<ColumnarValue> {
        exec_err!("a mark of the planner was run")
    }
}

/// What an argument of a function of arrays is: an array, an element, or neither.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Role {
    Array,
    Element,
    Other,
}

/// What the arguments of a function are, as far as literals among them need a type that Arrow does not tell.
pub(crate) fn roles(name: &str) -> &'static [Role] {
    use Role::{Array, Element, Other};
    match name {
        "array_append" | "array_remove" | "array_positions" => &[Array, Element],
        "array_position" => &[Array, Element, Other],
        "array_prepend" => &[Element, Array],
        "array_replace" => &[Array, Element, Element],
        "array_cat" | "arraycontains" | "arraycontained" | "arrayoverlap" | "btarraycmp" => &[Array, Array],
        name if name.starts_with("any_") || name.starts_with("all_") => &[Element, Array],
        _ => &[],
    }
}

/// Gives the literals among the arguments the type of the elements, or of an array of them.
fn over_array(name: &str, args: &mut [Expr], schema: &DFSchema) -> bool {
    let roles = roles(name);
    if roles.is_empty() || !args.iter().any(is_literal) {
        return false;
    }
    let known = args.iter().zip(roles).find_map(|(arg, role)| {
        match (role, SqlType::of_field(field_of(arg, schema)?.as_ref())) {
            (Role::Array, SqlType::Array(item)) => Some(*item),
            (Role::Element, item) => Some(item),
            _ => None,
        }
    });
    // A text is no array of these to the functions' signatures.
    let strange = |item: &SqlType| is_marked(item) || matches!(item, SqlType::Uuid | SqlType::Numeric(_));
    let Some(item) =
        known.filter(strange).map(|i| if let SqlType::Numeric(_) = i { SqlType::Numeric(None) } else { i })
    else {
        return false;
    };
    // Beside a `character(n)` a literal keeps the characters it has.
    let of_char = matches!(item, SqlType::Char(_));
    let compares = matches!(name.split_once('_'), Some(("any" | "all", "eq" | "ne" | "lt" | "le" | "gt" | "ge")));
    let item = match of_char {
        // Whose blanks do not count beside it, as those of a text would.
        true if compares => SqlType::Varchar(None),
        true => SqlType::Text,
        false => item,
    };
    let mut changed = false;
    for (arg, role) in args.iter_mut().zip(roles) {
        changed |= match role {
            Role::Array => give(arg, &SqlType::Array(Box::new(item.clone()))),
            Role::Element if !of_char => give(arg, &item),
            Role::Element | Role::Other => false,
        };
    }
    changed
}

/// Before the optimiser, only EXCEPT and INTERSECT are such joins.
pub fn is_set_operation(join: &Join) -> bool {
    matches!(join.join_type, JoinType::LeftAnti | JoinType::LeftSemi)
        && join.null_equality == NullEquality::NullEqualsNull
}

/// EXCEPT or INTERSECT with literals in the type of the other side. Types that Arrow does not tell from others, and that
/// are `known` by now, must be the same on both sides.
///
/// # Errors
/// 42804.
pub(crate) fn set_operation(mut join: Join, known: &dyn Fn(&SqlType) -> bool) -> Result<Transformed<LogicalPlan>> {
    let what = if join.join_type == JoinType::LeftAnti { "EXCEPT" } else { "INTERSECT" };
    let mut changed = false;
    for (l, r) in join.on.clone() {
        let (Expr::Column(l), Expr::Column(r)) = (l, r) else { continue };
        let (Some(i), Some(j)) = (place(&join.left, &l), place(&join.right, &r)) else { continue };
        let (left, right) = (join.left.schema().field(i), join.right.schema().field(j));
        match (is_literal_column(&join.left, i), is_literal_column(&join.right, j)) {
            (true, true) => {}
            (true, false) => {
                let Some(ty) = taken(right) else { continue };
                join.left = Arc::new(with_column(Arc::unwrap_or_clone(join.left), i, &ty)?);
                changed = true;
            }
            (false, true) => {
                let Some(ty) = taken(left) else { continue };
                join.right = Arc::new(with_column(Arc::unwrap_or_clone(join.right), j, &ty)?);
                changed = true;
            }
            (false, false) if let Some(to) = datetime_casts::common(&[left, right].map(|f| f.data_type().clone())) => {
                let (side, n) = if *left.data_type() == to { (&mut join.right, j) } else { (&mut join.left, i) };
                *side = Arc::new(with_column(side.as_ref().clone(), n, &SqlType::from_arrow(&to))?);
                changed = true;
            }
            (false, false) if is_narrower(left.data_type(), right.data_type()) => {
                let ty = if is_exact(right.data_type()) {
                    SqlType::Numeric(None)
                } else {
                    SqlType::from_arrow(right.data_type())
                };
                matched(what, left, right, known)?;
                join.left = Arc::new(with_column(Arc::unwrap_or_clone(join.left), i, &ty)?);
                changed = true;
            }
            (false, false) if left.data_type().is_floating() && is_exact(right.data_type()) => {
                let ty = SqlType::from_arrow(left.data_type());
                join.right = Arc::new(with_column(Arc::unwrap_or_clone(join.right), j, &ty)?);
                changed = true;
            }
            (false, false) => matched(what, left, right, known)?,
        }
    }
    let plan = LogicalPlan::Join(join);
    if changed { plan.recompute_schema().map(Transformed::yes) } else { Ok(Transformed::no(plan)) }
}

/// Whether the left side, whose rows are the result, must take the type of the right one. Two numerics are another pass's.
fn is_narrower(left: &DataType, right: &DataType) -> bool {
    let widths = [DataType::Int16, DataType::Int32, DataType::Int64, DataType::Float32, DataType::Float64];
    let [l, r] = [left, right].map(|ty| widths.iter().position(|known| known == ty));
    (l.is_some() && l < r) || (left.is_signed_integer() && is_exact(right)) || (is_exact(left) && right.is_floating())
}

fn place(plan: &LogicalPlan, column: &Column) -> Option<usize> {
    plan.schema().maybe_index_of_column(column)
}

/// The type that a column of literals takes beside this one; none beside texts.
fn taken(field: &Field) -> Option<SqlType> {
    match SqlType::of_field(field).plain() {
        SqlType::Char(_) => None,
        ty if is_text(&ty) => None,
        SqlType::Numeric(_) => Some(SqlType::Numeric(None)),
        ty => Some(ty),
    }
}

/// Refuses to match a type that is `known` with another.
///
/// # Errors
/// 42804.
pub(crate) fn matched(what: &str, left: &Field, right: &Field, known: &dyn Fn(&SqlType) -> bool) -> Result<()> {
    let (l, r) = (SqlType::of_field(left), SqlType::of_field(right));
    if l == r || !(known(&l) || known(&r)) {
        return Ok(());
    }
    let text = format!("{what} types {} and {} cannot be matched", shown(left), shown(right));
    Err(to_datafusion(Error::new(SqlState::DATATYPE_MISMATCH, text)))
}

/// The plan with one of its columns cast. DISTINCT stays above, where `set_operations` looks for it.
pub(crate) fn with_column(plan: LogicalPlan, n: usize, ty: &SqlType) -> Result<LogicalPlan> {
    if let LogicalPlan::Distinct(Distinct::All(input)) = plan {
        let input = with_column(Arc::unwrap_or_clone(input), n, ty)?;
        return Ok(LogicalPlan::Distinct(Distinct::All(Arc::new(input))));
    }
    let columns = plan.schema().columns().into_iter().enumerate().map(|(m, column)| {
        if m != n {
            return Expr::Column(column);
        }
        let (relation, name) = (column.relation.clone(), column.name.clone());
        cast_to(Expr::Column(column), ty).alias_qualified(relation, name)
    });
    Ok(LogicalPlan::Projection(Projection::try_new(columns.collect(), Arc::new(plan))?))
}
