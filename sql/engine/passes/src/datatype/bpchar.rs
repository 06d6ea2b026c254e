//! `character(n)` and `bpchar`: blanks at the end do not count. They are taken off where a text is wanted, and where two such values
//! are compared (<https://www.postgresql.org/docs/15/datatype-character.html>).
//!
//! A pass over a plan fresh from the planner, before types are coerced. Values lie blank padded in tables, so that a
//! column compared with a literal stays a column, which prunes.

use std::cell::Cell;
use std::collections::HashSet;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, StringViewArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::expr::{InList, InSubquery, Placeholder, ScalarFunction};
use datafusion::logical_expr::{
    BinaryExpr, Case, Expr, ExprSchemable, Join, LogicalPlan, LogicalPlanBuilder, Operator, Union,
};
use datafusion::scalar::ScalarValue;
use sightline_types::sql_type::{PG_TYPE, SqlType};

use super::datetime_operators::compares;
use crate::coerce::element_types::{elementwise, said};
use crate::coerce::result_types::column_type;
use crate::coerce::unknown_literals::{cast_to, is_set_operation};
use crate::inline_udf::{Body, Kernel};
use crate::lower::like::lower_like;
use crate::traverse::over_node;
use crate::walk::{Walk, WalkNested};

/// Functions that take values of any type as they are.
const ANY_TYPE: [&str; 18] = [
    "coalesce",
    "concat",
    "concat_ws",
    "count",
    "explicit",
    "format",
    "greatest",
    "least",
    "make_array",
    "nullif",
    "num_nonnulls",
    "num_nulls",
    "octet_length",
    "pg_typeof",
    "row",
    "single_value",
    "to_json",
    "to_jsonb",
];

/// Functions that answer one of their arguments.
const CHOOSING: [&str; 3] = ["coalesce", "greatest", "least"];

/// A `character` whose values may have any length: what `coalesce`, CASE or a UNION make of one and other texts.
const BPCHAR: SqlType = SqlType::Char(None);

/// Rewrites a plan fresh from the planner.
pub fn trim_bpchar(plan: LogicalPlan) -> Result<LogicalPlan> {
    // What stands above columns that have become a `bpchar` has another type, too.
    let stale = Cell::new(false);
    let mut any_padded = false;
    plan.transform_up_nested(|node| {
        let node = if stale.get() { node.recompute_schema()? } else { node };
        let marked = if any_padded { marked_inputs(&node)? } else { None };
        any_padded =
            any_padded || node.schema().fields().iter().any(|f| matches!(SqlType::of_field(f), SqlType::Char(_)));
        let node = over_node(node, |expr, schema| rewrite(expr, marked.as_ref().unwrap_or(schema)))?;
        let node = node.transform_data(|node| match node {
            LogicalPlan::Join(join) if any_padded => joined(join),
            LogicalPlan::Union(union) if any_padded => {
                let texts = united_as_text(union)?;
                let done = united(texts.data)?;
                let done = Transformed { transformed: texts.transformed || done.transformed, ..done };
                stale.set(stale.get() || done.transformed);
                Ok(done)
            }
            other => Ok(Transformed::no(other)),
        })?;
        Ok(Transformed { transformed: node.transformed || stale.get(), ..node })
    })
    .map(|t| t.data)
}

/// Rewrites an expression fresh from the planner.
pub fn trim_bpchar_in(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    expr.transform_up(|e| rewrite(e, schema)).map(|t| t.data)
}

/// The columns that a node stands over, if it computes with one that is a `character` and does not say so.
fn marked_inputs(node: &LogicalPlan) -> Result<Option<DFSchema>> {
    let exprs = node.expressions();
    let computed = exprs.iter().filter(|e| !matches!(e, Expr::Column(_)));
    let used = computed.flat_map(Expr::column_refs).collect::<HashSet<_>>();
    let (mut all, mut any) = (DFSchema::empty(), false);
    for input in node.inputs().into_iter().filter(|_| !used.is_empty()) {
        let marked = marked(input, &used)?;
        any |= marked.fields() != input.schema().fields();
        all.merge(&marked);
    }
    Ok(any.then_some(all))
}

/// The columns of a plan, where those of `used` that are a `character` say so.
fn marked(plan: &LogicalPlan, used: &HashSet<&Column>) -> Result<DFSchema> {
    let mut fields =
        plan.schema().iter().map(|(relation, field)| (relation.cloned(), field.clone())).collect::<Vec<_>>();
    for n in used.iter().filter_map(|column| plan.schema().maybe_index_of_column(column)) {
        if hides_padding(plan, n) {
            let metadata = Arc::make_mut(&mut fields[n].1).metadata_mut();
            metadata.insert(PG_TYPE.to_string(), BPCHAR.encode());
        }
    }
    DFSchema::new_with_metadata(fields, Default::default())
}

/// Whether the n-th column of a plan is a `character` that passes for a text.
fn hides_padding(plan: &LogicalPlan, n: usize) -> bool {
    plan.schema().fields().get(n).is_some_and(|field| SqlType::of_field(field) == SqlType::Text)
        && matches!(column_type(plan, n), Some(SqlType::Char(_)))
}

/// What a CASE, `coalesce`, `greatest` or `least` chooses among, but for literals without a type. The first decides the type.
fn choices(expr: &Expr) -> impl Iterator<Item = &Expr> {
    let all = match expr {
        Expr::Case(case) => {
            case.else_expr.iter().chain(case.when_then_expr.iter().map(|(_, then)| then)).map(AsRef::as_ref).collect()
        }
        Expr::ScalarFunction(call) if CHOOSING.contains(&call.name()) => call.args.iter().collect(),
        _ => Vec::new(),
    };
    all.into_iter().filter(|e| !matches!(e, Expr::Literal(ScalarValue::Null | ScalarValue::Utf8(_), None)))
}

/// A CASE, `coalesce` or one of their kin, saying that it is a `character` if it is.
pub(crate) fn chosen(mut expr: Expr, schema: &DFSchema) -> Expr {
    let Some(ty) = chosen_type(&expr, schema) else { return expr };
    // Of equal ones the first is chosen, which `keys` sees to if it knows the type.
    if let Expr::ScalarFunction(call) = &mut expr
        && matches!(call.name(), "greatest" | "least")
        && let Some(first) = call.args.first_mut().filter(|_| ty == BPCHAR)
    {
        *first = cast_to(std::mem::take(first), &BPCHAR);
    }
    said(expr, &ty)
}

/// The `character` that a choice is.
fn chosen_type(choice: &Expr, schema: &DFSchema) -> Option<SqlType> {
    let length = one_length(choice, schema);
    let of_texts = || choices(choice).all(|e| type_of(e, schema).is_some_and(|ty| goes_with_char(&ty)));
    let padded = || choices(choice).next().is_some_and(|first| is_char(first, schema));
    (length.is_some() || (padded() && of_texts())).then_some(SqlType::Char(length))
}

/// Whether values of the type are taken for a `character` behind one.
pub(super) fn goes_with_char(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Char(_) | SqlType::Text | SqlType::Varchar(_))
}

/// The length of all that it chooses among.
fn one_length(choice: &Expr, schema: &DFSchema) -> Option<u32> {
    let all: Vec<&Expr> = match choice {
        Expr::Case(case) => {
            case.when_then_expr.iter().map(|(_, then)| then).chain(&case.else_expr).map(AsRef::as_ref).collect()
        }
        Expr::ScalarFunction(call) if call.name() == "nullif" || CHOOSING.contains(&call.name()) => {
            call.args.iter().collect()
        }
        _ => return None,
    };
    let mut lengths =
        all.into_iter().filter(|e| !matches!(e, Expr::Literal(ScalarValue::Null, _))).map(|e| fixed_length(e, schema));
    lengths.next().flatten().filter(|n| lengths.all(|other| other == Some(*n)))
}

/// A choice whose type is `text` takes a `character` as one.
fn chosen_as_text(mut expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    if !choices(&expr)
        .next()
        .is_some_and(|first| matches!(type_of(first, schema), Some(SqlType::Text | SqlType::Varchar(_))))
    {
        return Transformed::no(expr);
    }
    let changed = match &mut expr {
        Expr::Case(case) => trim_all(case.when_then_expr.iter_mut().map(|(_, then)| then.as_mut()), schema),
        Expr::ScalarFunction(call) => trim_all(&mut call.args, schema),
        _ => false,
    };
    Transformed::new_transformed(expr, changed)
}

/// The type of an expression. A cast has that which it casts to: what it casts may have left a mark on its field.
fn type_of(expr: &Expr, schema: &DFSchema) -> Option<SqlType> {
    match expr {
        Expr::Cast(cast) => Some(SqlType::of_field(&cast.field)),
        Expr::Alias(alias) => type_of(&alias.expr, schema),
        Expr::ScalarSubquery(query) if hides_padding(&query.subquery, 0) => Some(BPCHAR),
        other if let Some(first) = choices(other).next() => {
            type_of(first, schema).map(|ty| if let SqlType::Char(_) = ty { BPCHAR } else { ty })
        }
        other => other.to_field(schema).ok().map(|(_, field)| SqlType::of_field(&field)),
    }
}

pub(crate) fn is_char(expr: &Expr, schema: &DFSchema) -> bool {
    matches!(type_of(expr, schema), Some(SqlType::Char(_)))
}

/// The length of a `character` whose values are all padded to it.
fn fixed_length(expr: &Expr, schema: &DFSchema) -> Option<u32> {
    match type_of(expr, schema)? {
        SqlType::Char(n) => n,
        _ => None,
    }
}

/// Whether values of two types are compared as they are: neither is a `character`, or both have one length.
fn is_compared_whole(ours: Option<SqlType>, theirs: Option<SqlType>) -> bool {
    match (ours, theirs) {
        (Some(SqlType::Char(Some(a))), Some(SqlType::Char(Some(b)))) => a == b,
        (Some(SqlType::Char(_)), _) | (_, Some(SqlType::Char(_))) => false,
        _ => true,
    }
}

/// The text of a literal without a type.
fn literal(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Literal(ScalarValue::Utf8(Some(text)), None) => Some(text),
        _ => None,
    }
}

/// Columns of USING, EXCEPT and INTERSECT.
fn joined(mut join: Join) -> Result<Transformed<LogicalPlan>> {
    let mut changed = false;
    // A set operation has the type of its left side, so the blanks of a `character varying` count there.
    let trim_left = if is_set_operation(&join) { bare } else { unblank };
    for (l, r) in &mut join.on {
        let (left, right) = (marked(&join.left, &l.column_refs())?, marked(&join.right, &r.column_refs())?);
        if !is_compared_whole(type_of(l, &left), type_of(r, &right)) {
            *l = trim_left(std::mem::take(l), &left);
            *r = unblank(std::mem::take(r), &right);
            changed = true;
        }
    }
    Ok(Transformed::new_transformed(LogicalPlan::Join(join), changed))
}

fn rewrite(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    // Of a choice among aggregates the planner could not know it yet.
    let ty = chosen_type(&expr, schema);
    let done = chosen_as_text(expr, schema).transform_data(|expr| without_blanks(expr, schema))?;
    Ok(match ty {
        Some(ty) => Transformed::yes(said(done.data, &ty)),
        None => done,
    })
}

fn without_blanks(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let has_blanks = |e: &Expr| is_char(e, schema);
    Ok(match expr {
        Expr::ScalarFunction(call) if call.func.name() == "nullif" && call.args.iter().any(has_blanks) => {
            null_if(call, schema)
        }
        Expr::ScalarFunction(call) if call.func.name().starts_with("any_") || call.func.name().starts_with("all_") => {
            over_array(call, schema)?
        }
        Expr::ScalarFunction(call)
            if matches!(
                call.func.name(),
                "array_position" | "array_positions" | "array_remove" | "array_replace" | "array_has"
            ) =>
        {
            in_array(call, schema)?
        }
        Expr::ScalarFunction(mut call)
            if matches!(call.func.name(), "arraycontains" | "arraycontained" | "arrayoverlap" | "btarraycmp")
                && call.args.iter().any(|array| matches!(item_type(array, schema), Some(SqlType::Char(_)))) =>
        {
            call.args = call.args.into_iter().map(|array| trimmed_items(array, schema)).collect::<Result<_>>()?;
            Transformed::yes(Expr::ScalarFunction(call))
        }
        Expr::ScalarFunction(mut call)
            if matches!(call.func.name(), "array_append" | "array_prepend")
                && call.args.iter().any(|array| item_type(array, schema) == Some(SqlType::Text)) =>
        {
            let changed = trim_all(&mut call.args, schema);
            Transformed::new_transformed(Expr::ScalarFunction(call), changed)
        }
        Expr::ScalarFunction(mut call) if !takes_any(call.func.name()) => {
            let changed = trim_all(&mut call.args, schema);
            Transformed::new_transformed(Expr::ScalarFunction(call), changed)
        }
        Expr::AggregateFunction(mut call) if call.func.name().ends_with("string_agg") => {
            let changed = trim_all(&mut call.params.args, schema);
            Transformed::new_transformed(Expr::AggregateFunction(call), changed)
        }
        // Casts find a length in the field by themselves.
        Expr::Cast(mut cast)
            if type_of(&cast.expr, schema) == Some(BPCHAR) && SqlType::of_field(&cast.field) != BPCHAR =>
        {
            *cast.expr = trimmed(std::mem::take(&mut cast.expr));
            Transformed::yes(Expr::Cast(cast))
        }
        Expr::BinaryExpr(binary) => binary_expr(binary, schema),
        Expr::InList(mut list) if has_blanks(&list.expr) => {
            if let Some(n) = fixed_length(&list.expr, schema)
                && list.list.iter().all(|e| is_given(e, schema))
            {
                list.list = list.list.into_iter().map(|e| padded(e, n)).collect();
                return Ok(Transformed::yes(Expr::InList(list)));
            }
            let InList { expr, list, negated } = list;
            let list = list.into_iter().map(|e| unblank(e, schema)).collect();
            Transformed::yes(Expr::InList(InList { expr: Box::new(trimmed(*expr)), list, negated }))
        }
        // A literal is what the others are; the blanks of a text count.
        Expr::InList(InList { expr, list, negated }) if list.iter().any(has_blanks) => {
            let expr = Box::new(bare(*expr, schema));
            let list = list.into_iter().map(|e| bare(e, schema)).collect();
            Transformed::yes(Expr::InList(InList { expr, list, negated }))
        }
        Expr::Case(mut case)
            if case.expr.as_deref().is_some_and(has_blanks)
                || (case.expr.is_some() && case.when_then_expr.iter().any(|(when, _)| has_blanks(when))) =>
        {
            case.expr = case.expr.map(|e| Box::new(bare(*e, schema)));
            for (when, _) in &mut case.when_then_expr {
                **when = bare(std::mem::take(when), schema);
            }
            Transformed::yes(Expr::Case(case))
        }
        Expr::InSubquery(query) => in_subquery(query, schema)?,
        Expr::Like(like) => lower_like(like, schema),
        other => Transformed::no(other),
    })
}

/// `nullif(c, 'a ')`, by what `=` says, and with the blanks of the first.
fn null_if(mut call: ScalarFunction, schema: &DFSchema) -> Transformed<Expr> {
    let Ok([a, b]) = <[Expr; 2]>::try_from(std::mem::take(&mut call.args)) else {
        return Transformed::no(Expr::ScalarFunction(call));
    };
    if let Some(n) = fixed_length(&a, schema).filter(|_| is_given(&b, schema)) {
        call.args = vec![a, padded(b, n)];
        return Transformed::yes(Expr::ScalarFunction(call));
    }
    let equal = BinaryExpr { left: Box::new(a.clone()), op: Operator::Eq, right: Box::new(b) };
    let when = Box::new(binary_expr(equal, schema).data);
    let none = Box::new(Expr::Literal(ScalarValue::Utf8View(None), None));
    let case = Case { expr: None, when_then_expr: vec![(when, none)], else_expr: Some(Box::new(a)) };
    Transformed::yes(Expr::Case(case))
}

/// `c = ANY (array)` and its kin. Blanks do not count where both are a `character` or a `character varying`; those of a
/// text do.
fn over_array(mut call: ScalarFunction, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let [value, array] = call.args.as_mut_slice() else { return Ok(Transformed::no(Expr::ScalarFunction(call))) };
    // It gets its type from the value, and the query is planned again.
    if matches!(array, Expr::Placeholder(Placeholder { field: None, .. })) {
        return Ok(Transformed::no(Expr::ScalarFunction(call)));
    }
    let item = item_type(array, schema);
    let of_char = matches!(item, Some(SqlType::Char(_)));
    if !is_char(value, schema) && !of_char {
        return Ok(Transformed::no(Expr::ScalarFunction(call)));
    }
    let lists_varchar = !call.func.name().ends_with("like") && is_varchar_list(array, schema);
    if of_char || lists_varchar || matches!(item, Some(SqlType::Varchar(_))) {
        *array = trimmed_items(std::mem::take(array), schema)?;
    }
    // A pattern is matched against the padded value.
    if !call.func.name().ends_with("like") {
        *value = unblank(std::mem::take(value), schema);
    }
    Ok(Transformed::yes(Expr::ScalarFunction(call)))
}

/// The type of an array's elements.
fn item_type(array: &Expr, schema: &DFSchema) -> Option<SqlType> {
    match type_of(array, schema)? {
        SqlType::Array(item) => Some(*item),
        _ => None,
    }
}

/// Whether it is an `ARRAY[…]` of `character varying`, which passes for one of text.
fn is_varchar_list(array: &Expr, schema: &DFSchema) -> bool {
    matches!(array, Expr::ScalarFunction(call)
        if call.name() == "make_array" && call.args.first().is_some_and(|first| is_varchar(first, schema)))
}

fn trimmed_items(array: Expr, schema: &DFSchema) -> Result<Expr> {
    let (_, field) = array.to_field(schema)?;
    if !matches!(field.data_type(), DataType::List(_)) {
        return Ok(array);
    }
    let text = SqlType::Text.field_ref("item");
    elementwise("text[] (bpchar[])", array, &field, &text, None, |e, _| Ok(trimmed(e)))
}

/// `array_position(array, value)` and its kin: of a text and a `character` the latter is made a text.
fn in_array(mut call: ScalarFunction, schema: &DFSchema) -> Result<Transformed<Expr>> {
    // The elements that the others leave keep their blanks.
    let finds = !matches!(call.name(), "array_remove" | "array_replace");
    let [array, value, ..] = call.args.as_mut_slice() else {
        return Ok(Transformed::no(Expr::ScalarFunction(call)));
    };
    let item = item_type(array, schema);
    let is_text = |ty: &Option<SqlType>| matches!(ty, Some(SqlType::Text | SqlType::Varchar(_)));
    if is_text(&item) && is_char(value, schema) {
        *value = trimmed(std::mem::take(value));
    } else if let Some(SqlType::Char(Some(n))) = &item
        && is_given(value, schema)
    {
        *value = padded(std::mem::take(value), *n);
    } else if matches!(item, Some(SqlType::Char(_))) && (literal(value).is_some() || is_char(value, schema)) {
        if is_compared_whole(item, type_of(value, schema)) || !finds {
            return Ok(Transformed::no(Expr::ScalarFunction(call)));
        }
        *array = trimmed_items(std::mem::take(array), schema)?;
        *value = bare(std::mem::take(value), schema);
    } else if matches!(item, Some(SqlType::Char(_))) && is_text(&type_of(value, schema)) {
        *array = trimmed_items(std::mem::take(array), schema)?;
    } else {
        return Ok(Transformed::no(Expr::ScalarFunction(call)));
    }
    Ok(Transformed::yes(Expr::ScalarFunction(call)))
}

/// A UNION whose first arm has a text takes a `character` of the others as one.
fn united_as_text(union: Union) -> Result<Transformed<Union>> {
    let is_text = |n: usize| {
        matches!(column_type(&union.inputs[0], n), Some(SqlType::Text | SqlType::Varchar(_)))
            || union.inputs.iter().any(|arm| column_type(arm, n) == Some(SqlType::Name))
    };
    let texts = (0..union.schema.fields().len()).filter(|n| is_text(*n)).collect::<Vec<_>>();
    let is_padded =
        |arm: &LogicalPlan, n: usize| texts.contains(&n) && matches!(column_type(arm, n), Some(SqlType::Char(_)));
    if !union.inputs.iter().any(|arm| texts.iter().any(|n| is_padded(arm, *n))) {
        return Ok(Transformed::no(union));
    }
    let arms = union.inputs.iter().map(|arm| with_columns(arm, |n, column| is_padded(arm, n).then(|| trimmed(column))));
    Union::try_new_with_loose_types(arms.collect::<Result<_>>()?).map(Transformed::yes)
}

/// The plan with some of its columns, by their numbers, computed anew.
fn with_columns(plan: &Arc<LogicalPlan>, anew: impl Fn(usize, Expr) -> Option<Expr>) -> Result<Arc<LogicalPlan>> {
    let exprs = plan.schema().columns().into_iter().enumerate().map(|(n, column)| {
        match anew(n, Expr::Column(column.clone())) {
            Some(made) => made.alias_qualified(column.relation, column.name),
            None => Expr::Column(column),
        }
    });
    Ok(Arc::new(LogicalPlanBuilder::from(plan.clone()).project(exprs.collect::<Vec<_>>())?.build()?))
}

/// A UNION whose first arm has a `character`, and others have not the same, has a `bpchar`.
fn united(union: Union) -> Result<Transformed<LogicalPlan>> {
    let is_mixed = |n: usize| {
        let types = union.inputs.iter().map(|arm| SqlType::of_field(arm.schema().field(n))).collect::<Vec<_>>();
        matches!(union.inputs.iter().find_map(|arm| column_type(arm, n)), Some(SqlType::Char(_)))
            && types.iter().all(goes_with_char)
            && types.iter().any(|ty| *ty != types[0] || *ty == SqlType::Text)
    };
    let mixed = (0..union.schema.fields().len()).map(is_mixed).collect::<Vec<_>>();
    if !mixed.contains(&true) {
        return Ok(Transformed::no(LogicalPlan::Union(union)));
    }
    let marked = |arm| with_columns(arm, |n, column| mixed[n].then(|| cast_to(column, &BPCHAR)));
    let inputs = union.inputs.iter().map(marked).collect::<Result<Vec<_>>>()?;
    Ok(Transformed::yes(LogicalPlan::Union(Union::try_new_with_loose_types(inputs)?)))
}

fn padded_text(text: &str, n: u32) -> String {
    let text = text.trim_end_matches(' ');
    let missing = (n as usize).saturating_sub(text.chars().count());
    format!("{text}{}", " ".repeat(missing))
}

/// `c IN (SELECT …)`.
fn in_subquery(query: InSubquery, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let InSubquery { expr, mut subquery, negated } = query;
    let inner = subquery.subquery.schema().clone();
    let theirs = match hides_padding(&subquery.subquery, 0) {
        true => Some(BPCHAR),
        false => inner.fields().first().map(|f| SqlType::of_field(f)),
    };
    let of_char = matches!(theirs, Some(SqlType::Char(_)));
    if is_compared_whole(type_of(&expr, schema), theirs) {
        return Ok(Transformed::no(Expr::InSubquery(InSubquery { expr, subquery, negated })));
    }
    // Beside a `character` the blanks of a `character varying` do not count either.
    if of_char || matches!(column_type(&subquery.subquery, 0), Some(SqlType::Varchar(_))) {
        let column = Expr::Column(Column::from(inner.qualified_field(0)));
        let plan = LogicalPlanBuilder::from(subquery.subquery.as_ref().clone())
            .project(vec![trimmed(column).alias(inner.field(0).name())])?
            .build()?;
        subquery.subquery = Arc::new(plan);
    }
    let expr = Box::new(unblank(*expr, schema));
    Ok(Transformed::yes(Expr::InSubquery(InSubquery { expr, subquery, negated })))
}

/// Whether a function takes a value without a cast to text; what has a blank in its name is a cast of ours.
fn takes_any(name: &str) -> bool {
    ANY_TYPE.contains(&name)
        || matches!(name, "textlike" | "texticlike")
        || name.contains([' ', '('])
        || ["array_", "any_", "all_", "json", "row_"].iter().any(|prefix| name.starts_with(prefix))
        // `regexp_like` is what `~` becomes, to which blanks count.
        || (name.starts_with("reg") && (!name.starts_with("regexp_") || name == "regexp_like"))
}

fn trim_all<'a>(args: impl IntoIterator<Item = &'a mut Expr>, schema: &DFSchema) -> bool {
    let mut changed = false;
    for arg in args {
        if is_char(arg, schema) {
            *arg = trimmed(std::mem::take(arg));
            changed = true;
        }
    }
    changed
}

fn binary_expr(mut binary: BinaryExpr, schema: &DFSchema) -> Transformed<Expr> {
    let compares = compares(binary.op);
    if !compares && binary.op != Operator::StringConcat {
        return Transformed::no(Expr::BinaryExpr(binary));
    }
    if !is_char(&binary.left, schema) && !is_char(&binary.right, schema) {
        return Transformed::no(Expr::BinaryExpr(binary));
    }
    let equality = matches!(binary.op, Operator::Eq | Operator::NotEq);
    match (fixed_length(&binary.left, schema), fixed_length(&binary.right, schema)) {
        (Some(a), Some(b)) if compares && a == b => {
            return Transformed::no(Expr::BinaryExpr(binary));
        }
        (Some(n), None) if equality && is_given(&binary.right, schema) => {
            *binary.right = padded(std::mem::take(&mut binary.right), n);
        }
        (None, Some(n)) if equality && is_given(&binary.left, schema) => {
            *binary.left = padded(std::mem::take(&mut binary.left), n);
        }
        _ => {
            for side in [&mut binary.left, &mut binary.right] {
                // Of a concatenation a literal is a text, whose blanks count.
                let inner = std::mem::take(side.as_mut());
                **side = if compares {
                    unblank(inner, schema)
                } else if is_char(&inner, schema) {
                    bare(inner, schema)
                } else {
                    inner
                };
            }
        }
    }
    Transformed::yes(Expr::BinaryExpr(binary))
}

/// What is compared with a `character` as one, without its blanks.
fn unblank(expr: Expr, schema: &DFSchema) -> Expr {
    if is_varchar(&expr, schema) { trimmed(expr) } else { bare(expr, schema) }
}

/// Whether it is a `character varying`, which is compared with a `character` as one.
fn is_varchar(expr: &Expr, schema: &DFSchema) -> bool {
    matches!(type_of(expr, schema), Some(SqlType::Varchar(_)))
}

/// Without the blanks that do not count; a typed text stays.
fn bare(expr: Expr, schema: &DFSchema) -> Expr {
    if let Some(text) = literal(&expr) {
        return Expr::Literal(ScalarValue::Utf8(Some(text.trim_end_matches(' ').to_string())), None);
    }
    if is_char(&expr, schema) { trimmed(expr) } else { expr }
}

/// Whether it is a literal without a type, or a parameter that is a `bpchar`.
fn is_given(expr: &Expr, schema: &DFSchema) -> bool {
    literal(expr).is_some() || (matches!(expr, Expr::Placeholder(_)) && type_of(expr, schema) == Some(BPCHAR))
}

/// What [`is_given`], as long as the values of a column. What is longer stays.
fn padded(expr: Expr, n: u32) -> Expr {
    if let Some(text) = literal(&expr) {
        return Expr::Literal(ScalarValue::Utf8(Some(padded_text(text, n))), None);
    }
    let body: Body = Arc::new(move |arrays| {
        let texts = cast(&arrays[0], &DataType::Utf8View)?;
        let texts = texts.as_string_view().iter().map(|t| t.map(|t| padded_text(t, n)));
        Ok(Arc::new(texts.collect::<StringViewArray>()) as ArrayRef)
    });
    Kernel::call(&format!("padded to {n}"), SqlType::Char(Some(n)).field_ref(""), vec![expr], body)
}

/// The value as text.
pub(crate) fn trimmed(expr: Expr) -> Expr {
    let body: Body = Arc::new(|arrays| {
        let texts = cast(&arrays[0], &DataType::Utf8View)?;
        let texts = texts.as_string_view().iter().map(|t| t.map(|t| t.trim_end_matches(' ')));
        Ok(Arc::new(texts.collect::<StringViewArray>()) as ArrayRef)
    });
    Kernel::call("text (bpchar)", SqlType::Text.field_ref(""), vec![expr], body)
}
