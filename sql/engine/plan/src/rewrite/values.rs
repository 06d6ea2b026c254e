//! `VALUES ('2024-01-01'::date), ('2024-02-01')`: a literal without a type takes that of its column, which the other rows
//! tell (<https://www.postgresql.org/docs/15/typeconv-union-case.html>).

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{self, CastKind, DataType, ExactNumberInfo, Expr, UnaryOperator, Value};
use sightline_passes::coerce::unknown_literals::{AMONG, BESIDE};
use sightline_passes::planner_bypass::has_names;
use sightline_syntax::inspect::{call, placeholder};
use sightline_syntax::type_names::{encode_type_name, sql_type};
use sightline_syntax::walk;
use sightline_types::codec::SHAPE_PREFIX;
use sightline_types::sql_type::{Precise, SqlType};

use super::arrays;
use super::literals::exact_float;

/// A column with more cells whose types may differ is left to the planner.
const KINDS_MAX: usize = 32;

/// Applies [`typed`] to a query that is VALUES, and to each such arm of its set operations.
pub(super) fn type_arms(body: &mut ast::SetExpr) {
    let mut pending = vec![body];
    while let Some(arm) = pending.pop() {
        match arm {
            ast::SetExpr::Values(values) => typed(values),
            ast::SetExpr::SetOperation { left, right, .. } => pending.extend([left.as_mut(), right.as_mut()]),
            _ => {}
        }
    }
}

/// Casts the literals of each column whose type other rows show.
fn typed(values: &mut ast::Values) {
    let width = values.rows.iter().map(|row| row.len()).min().unwrap_or(0);
    if values.rows.len() < 2 {
        return;
    }
    for column in 0..width {
        merge_row_shapes(values, column);
        without_modifiers(values, column);
        as_floats(values, column);
        among(values, column);
        let cells = || values.rows.iter().map(|row| &row[column]);
        let Some(mut ty) = column_type(cells()) else {
            beside(values, column);
            continue;
        };
        // Beside a numeric an integer is one, too, with a scale of its own.
        let is_string = |cell: &Expr| matches!(cell, Expr::Value(v) if matches!(v.value, Value::SingleQuotedString(_)));
        let shows_numeric = |cell: &Expr| is_string(cell) || shown_type(cell).is_some_and(|t| is_numeric(&t));
        let numeric = is_numeric(&ty) && cells().any(shows_numeric);
        if numeric {
            ty = DataType::Numeric(ExactNumberInfo::None);
        }
        // A NULL without the mark of its column would be of another type to the planner.
        let marked = !numeric && sql_type(&ty).is_ok_and(|t| !t.field("", true).metadata().is_empty());
        for row in &mut values.rows {
            let literal = &mut row[column];
            let null = matches!(literal, Expr::Value(v) if matches!(v.value, Value::Null));
            if (is_untyped(literal) && (marked || !null)) || (numeric && is_number(literal)) {
                let cast = Expr::Cast {
                    kind: CastKind::Cast,
                    expr: Box::new(literal.clone()),
                    data_type: ty.clone(),
                    array: false,
                    format: None,
                };
                *literal = arrays::plain(&cast).unwrap_or(cast);
            }
        }
    }
}

/// Casts the parameters that share a column with an untyped literal to their declared types, which [`typed`] then sees.
pub(crate) fn cast_parameters(query: &mut ast::Query, declared: &[Option<SqlType>]) {
    if !declared.is_empty() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut DeclaredTypes(declared));
    }
}

struct DeclaredTypes<'a>(&'a [Option<SqlType>]);

impl ast::VisitorMut for DeclaredTypes<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
        let ast::SetExpr::Values(values) = query.body.as_mut() else { return ControlFlow::Continue(()) };
        for column in 0..values.rows.iter().map(|row| row.len()).min().unwrap_or(0) {
            if !values.rows.iter().any(|row| is_untyped(&row[column])) {
                continue;
            }
            for cell in values.rows.iter_mut().map(|row| &mut row[column]) {
                // A cast with a modifier could cut the value.
                if let Some(Some(ty)) = placeholder(cell).and_then(|n| self.0.get(n))
                    && ty.typmod() < 0
                    && !matches!(ty, SqlType::Text | SqlType::Unknown | SqlType::Void | SqlType::Reg(_))
                {
                    let (expr, data_type) = (Box::new(cell.clone()), encode_type_name(ty.base()));
                    *cell = Expr::Cast { kind: CastKind::Cast, expr, data_type, array: false, format: None };
                }
            }
        }
        ControlFlow::Continue(())
    }
}

/// Cells of one type with different modifiers, or some with none, are of the type without one.
fn without_modifiers(values: &mut ast::Values, column: usize) {
    use sightline_types::sql_type::SqlType::{BigInt, Double, Integer, Real, SmallInt};
    let types = values.rows.iter().filter_map(|row| shown_type(&row[column]).and_then(|t| sql_type(&t).ok()));
    let types = types.filter(|t| !matches!(t, SmallInt | Integer | BigInt | Real | Double)).collect::<Vec<_>>();
    let Some(first) = types.first() else { return };
    let plain = match first {
        SqlType::Varchar(_) => DataType::Varchar(None),
        SqlType::Numeric(_) => DataType::Numeric(ExactNumberInfo::None),
        // All digits: a cast to the type without a modifier would be taken for none.
        SqlType::Precise(Precise::Time(_)) => encode_type_name(&SqlType::Precise(Precise::Time(6))),
        SqlType::Precise(Precise::Timestamp(_)) => encode_type_name(&SqlType::Precise(Precise::Timestamp(6))),
        SqlType::Precise(Precise::TimestampTz(_)) => encode_type_name(&SqlType::Precise(Precise::TimestampTz(6))),
        SqlType::Precise(precise) => encode_type_name(&precise.plain()),
        SqlType::Char(_) => encode_type_name(&SqlType::Char(None)),
        SqlType::Extension(ty, Some(_)) => encode_type_name(&ty.sql()),
        _ => return,
    };
    let alike = |t: &SqlType| std::mem::discriminant(t) == std::mem::discriminant(first);
    let all = types.len() == values.rows.len() && types.iter().all(|t| t == first);
    if !types.iter().all(alike) || all {
        return;
    }
    for row in &mut values.rows {
        if shown_type(&row[column]).is_some_and(|t| sql_type(&t).is_ok_and(|t| alike(&t))) {
            // A cast to `numeric` alone would leave the mark of the modifiers.
            let cell = row[column].clone();
            let marked = shown_type(&cell).is_some_and(|t| matches!(sql_type(&t), Ok(SqlType::Numeric(Some(_)))));
            let expr = Box::new(if marked { call("coalesce", vec![cell]) } else { cell });
            row[column] =
                Expr::Cast { kind: CastKind::Cast, expr, data_type: plain.clone(), array: false, format: None };
        }
    }
}

/// A numeric beside a float is one, too: `double precision` wins over `real`, and both over `numeric`.
fn as_floats(values: &mut ast::Values, column: usize) {
    let types = values.rows.iter().filter_map(|row| shown_type(&row[column])).collect::<Vec<_>>();
    let of = |ty: SqlType| types.iter().find(|t| sql_type(t).is_ok_and(|t| t == ty));
    let Some(float) = of(SqlType::Double).or_else(|| of(SqlType::Real)) else { return };
    for row in &mut values.rows {
        if shown_type(&row[column]).is_some_and(|t| is_numeric(&t)) {
            let (expr, data_type) = (Box::new(row[column].clone()), float.clone());
            row[column] = Expr::Cast { kind: CastKind::Cast, expr, data_type, array: false, format: None };
            exact_float(&mut row[column]);
        }
    }
}

/// Marks the cells of a column that may be of several types which the planner would not bring together: where they name columns, as
/// behind LATERAL, and where casts show a `character varying` or a `timestamptz` beside something else.
fn among(values: &mut ast::Values, column: usize) {
    use sightline_types::sql_type::SqlType::{Char, Name, TimestampTz, Varchar};
    let has_type = |cell: &Expr| !is_untyped(cell) && !is_parameter(cell);
    let ty = |cell: &Expr| shown_type(cell).and_then(|t| sql_type(&t).ok());
    let mut kinds: Vec<Expr> = Vec::new();
    for cell in values.rows.iter().map(|row| &row[column]).filter(|cell| has_type(cell)) {
        if !kinds.iter().any(|known| known == cell || (ty(cell).is_some() && ty(cell) == ty(known))) {
            kinds.push(cell.clone());
        }
        if kinds.len() > KINDS_MAX {
            return;
        }
    }
    let needs = |cell: &Expr| matches!(ty(cell), Some(Varchar(_) | Char(_) | Name | TimestampTz)) || has_names(cell);
    // Each mark has a copy of each kind, and those of a subquery would have marks of their own.
    if kinds.len() < 2 || !kinds.iter().any(needs) || kinds.iter().any(has_subquery) {
        return;
    }
    for row in values.rows.iter_mut().filter(|row| has_type(&row[column])) {
        row[column] = call(AMONG, std::iter::once(&row[column]).chain(&kinds).cloned().collect());
    }
}

fn has_subquery(cell: &Expr) -> bool {
    let found = walk::expressions(cell, |e| match e {
        Expr::Subquery(_) | Expr::Exists { .. } | Expr::InSubquery { .. } => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    found.is_break()
}

/// Marks the literals of a column whose type a cell tells that is no literal: an expression over columns, a call.
fn beside(values: &mut ast::Values, column: usize) {
    let tells = |e: &&Expr| !is_untyped(e) && !is_fraction(e) && !is_parameter(e);
    let Some(known) = values.rows.iter().map(|row| &row[column]).find(tells).cloned() else { return };
    for row in &mut values.rows {
        if is_untyped(&row[column]) {
            row[column] = call(BESIDE, vec![known.clone(), row[column].clone()]);
        }
    }
}

/// Marks a literal beside IS DISTINCT FROM, which takes the type of the other side.
pub(super) fn distinct(left: &mut Expr, right: &mut Expr) {
    match (is_untyped(left), is_untyped(right)) {
        (true, false) => *left = call(BESIDE, vec![right.clone(), left.clone()]),
        (false, true) => *right = call(BESIDE, vec![left.clone(), right.clone()]),
        _ => {}
    }
}

/// Makes every spelling of a string the single-quoted one, which the rewrites recognise as an untyped literal.
pub(super) fn unify_strings(expr: &mut Expr) {
    let Expr::Value(literal) = expr else { return };
    if let Value::DollarQuotedString(ast::DollarQuotedString { value: text, .. })
    | Value::EscapedStringLiteral(text)
    | Value::UnicodeStringLiteral(text) = &mut literal.value
    {
        literal.value = Value::SingleQuotedString(std::mem::take(text));
    }
}

/// A string or NULL as written.
fn is_untyped(expr: &Expr) -> bool {
    matches!(expr, Expr::Value(v) if matches!(v.value, Value::SingleQuotedString(_) | Value::Null))
}

fn is_parameter(expr: &Expr) -> bool {
    matches!(expr, Expr::Value(v) if matches!(v.value, Value::Placeholder(_)))
}

/// The type that the typed cells of a column show: integers give way to any other.
fn column_type<'a>(cells: impl Iterator<Item = &'a Expr> + Clone) -> Option<DataType> {
    let shown = cells.clone().filter_map(shown_type).collect::<Vec<_>>();
    let fraction = cells.clone().any(is_fraction);
    let of_numeric = shown.iter().find(|t| is_numeric(t));
    match of_numeric.or_else(|| shown.iter().find(|t| !matches!(t, DataType::Integer(None)))) {
        Some(ty) => Some(ty.clone()),
        None if fraction => Some(DataType::Numeric(ExactNumberInfo::None)),
        None => shown.into_iter().next(),
    }
}

fn shown_type(expr: &Expr) -> Option<DataType> {
    match expr {
        Expr::Cast { data_type, .. } => Some(data_type.clone()),
        Expr::TypedString(typed) => Some(typed.data_type.clone()),
        Expr::Nested(inner) | Expr::UnaryOp { op: UnaryOperator::Minus, expr: inner } => shown_type(inner),
        Expr::Value(v) if matches!(v.value, Value::Boolean(_)) => Some(DataType::Boolean),
        _ => None,
    }
}

fn is_fraction(expr: &Expr) -> bool {
    match expr {
        Expr::Value(v) => matches!(v.value, Value::Number(..)),
        Expr::Nested(inner) | Expr::UnaryOp { op: UnaryOperator::Minus, expr: inner } => is_fraction(inner),
        _ => false,
    }
}

fn is_numeric(ty: &DataType) -> bool {
    matches!(ty, DataType::Numeric(_) | DataType::Decimal(_))
}

fn is_number(expr: &Expr) -> bool {
    match expr {
        Expr::Nested(inner) | Expr::UnaryOp { op: UnaryOperator::Minus, expr: inner } => is_number(inner),
        Expr::Cast { data_type, .. } => {
            matches!(sql_type(data_type), Ok(SqlType::SmallInt | SqlType::Integer | SqlType::BigInt))
        }
        other => is_fraction(other),
    }
}

/// Arrow has one struct type for a column. So if its rows differ in length, each becomes a struct with a field for every length.
fn merge_row_shapes(values: &mut ast::Values, column: usize) {
    let count_fields = |cell: &Expr| sightline_syntax::inspect::values(cell).map(|fields| fields.len());
    let mut samples = BTreeMap::new();
    for cell in values.rows.iter().map(|row| &row[column]) {
        if let Some(length) = count_fields(cell) {
            samples.entry(length).or_insert_with(|| cell.clone());
        }
    }
    if !(2..=KINDS_MAX).contains(&samples.len()) {
        return;
    }
    for cell in values.rows.iter_mut().map(|row| &mut row[column]) {
        let own = count_fields(cell);
        if own.is_none() && !matches!(cell, Expr::Value(v) if v.value == Value::Null) {
            continue;
        }
        let fields = samples.iter().flat_map(|(length, sample)| {
            let name = Expr::value(Value::SingleQuotedString(format!("{SHAPE_PREFIX}{length}")));
            [name, if Some(*length) == own { cell.clone() } else { build_optional(sample.clone(), false) }]
        });
        let merged = call("named_struct", fields.collect());
        // Every cell passes through CASE, so that the planner finds them all equally nullable.
        *cell = build_optional(merged, own.is_some());
    }
}

/// The value, or a NULL of its type.
fn build_optional(result: Expr, is_present: bool) -> Expr {
    let branch = ast::CaseWhen { condition: Expr::value(Value::Boolean(is_present)), result };
    let token = ast::helpers::attached_token::AttachedToken::empty;
    Expr::Case { case_token: token(), end_token: token(), operand: None, conditions: vec![branch], else_result: None }
}
