//! Relations that PostgreSQL knows and DataFusion does not: functions in FROM, sets in a select list, `tableoid`.

use std::collections::HashMap;
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    self, DataType, Expr, FunctionArg, FunctionArgExpr, Ident, ObjectName, Query, Select, SelectItem, SetExpr,
    TableFactor, Value, VisitorMut,
};
use sightline_context::user_types::cast_to;
use sightline_functions::json::{AS_JSON, AS_JSONB};
use sightline_syntax::inspect::{call, quoted_call};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::sql_type::SqlType;

use super::SET_RETURNING;
use super::calls::{strip_own_schema, strip_schema};
use super::literals::integer;
use crate::datatype::composites::FIELD_OF_EACH;
use crate::datatype::json_populate;

pub fn table_alias(name: &str) -> ast::TableAlias {
    ast::TableAlias { explicit: true, name: Ident::with_quote('"', name), columns: vec![], at: None }
}

/// Whether the expression is a whole number as written.
pub(super) fn is_number(expr: &Expr) -> bool {
    match expr {
        Expr::Cast { expr, data_type: DataType::Integer(None), .. } | Expr::UnaryOp { expr, .. } => is_number(expr),
        Expr::Value(v) => matches!(v.value, Value::Number(_, _)),
        _ => false,
    }
}

/// A function in FROM is a lateral subquery: `f(t.x) AS g(a)` is `LATERAL (SELECT f(t.x)) AS g(a)`, and one row for each
/// value where the function returns sets (<https://www.postgresql.org/docs/15/queries-table-expressions.html>).
pub(super) fn function_factor(factor: &mut TableFactor) {
    let (name, args, alias, ordinality) = match factor {
        TableFactor::Table { name, args: Some(args), alias, with_ordinality, .. } => {
            (name.clone(), args.args.clone(), alias.clone(), *with_ordinality)
        }
        TableFactor::Function { name, args, alias, with_ordinality, .. } => {
            (name.clone(), args.clone(), alias.clone(), *with_ordinality)
        }
        TableFactor::UNNEST { alias, array_exprs, with_ordinality, .. } => {
            array_exprs.iter_mut().for_each(super::arrays::flat);
            let args = array_exprs.iter().cloned().map(|e| FunctionArg::Unnamed(FunctionArgExpr::Expr(e))).collect();
            (ObjectName::from(vec![Ident::new("unnest")]), args, alias.clone(), *with_ordinality)
        }
        _ => return,
    };
    let mut name = name;
    strip_schema(&mut name);
    strip_own_schema(&mut name);
    let Some(function) = name.0.last().and_then(|p| p.as_ident()).map(fold).filter(|_| name.0.len() == 1) else {
        return;
    };
    let exprs = args.into_iter().map(|arg| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) => Some(e),
        _ => None,
    });
    let Some(exprs) = exprs.collect::<Option<Vec<_>>>() else { return };
    if exprs.is_empty()
        && !ordinality
        && let Some(relation) = sightline_context::catalog::relation_of_function(&function)
    {
        *factor = system_factor(relation, alias.unwrap_or_else(|| table_alias(&function)));
        return;
    }
    // A series of plain numbers is a relation of its own, which streams.
    let whole = |e: &Expr| is_number(e) && !e.to_string().contains('.');
    // That would refuse a step of zero while planning, even in a branch that is never taken.
    let stands_still = exprs.get(2).is_some_and(|step| !step.to_string().contains(|c| matches!(c, '1'..='9')));
    if function == "generate_series" && !ordinality && !stands_still && exprs.iter().all(whole) {
        if let TableFactor::Function { .. } = factor {
            let args = exprs.into_iter().map(|e| FunctionArg::Unnamed(FunctionArgExpr::Expr(e))).collect();
            *factor = TableFactor::Table {
                name,
                alias,
                args: Some(ast::TableFunctionArgs { args, settings: None }),
                with_hints: vec![],
                version: None,
                with_ordinality: false,
                partitions: vec![],
                json_path: None,
                sample: None,
                index_hints: vec![],
            };
        }
        return;
    }
    let set = sightline_functions::set_function(&function);
    let records = sightline_context::catalog::set_columns(&function);
    let sets = set.is_some() || records.is_some() || SET_RETURNING.contains(&function.as_str());
    // The sets side by side; `unnest` of several arrays is several of them, and so are the columns of a set.
    let values = match (function.as_str(), set, &records) {
        ("unnest", _, _) => exprs,
        (_, Some(set), _) => (0..set.columns().len()).map(|n| quoted_call(&set.list_name(n), exprs.clone())).collect(),
        (_, None, Some(columns)) => {
            let of = |name: &str| vec![call(&function, exprs.clone()), text(name)];
            columns.iter().map(|(name, _)| quoted_call(FIELD_OF_EACH, of(name))).collect()
        }
        _ if sightline_functions::contrib::find_definition(&function).is_some() => {
            let mut value = call(&function, exprs);
            super::rewrite_expr(&mut value);
            vec![value]
        }
        _ => vec![call(&function, exprs)],
    };
    let columns = match (set, records) {
        (Some(set), _) => {
            set.columns().iter().map(|c| (c.name().clone(), Some(SqlType::of_field(c)))).collect::<Vec<_>>()
        }
        (None, Some(columns)) => columns.into_iter().map(|(name, ty)| (name.to_string(), ty)).collect(),
        (None, None) if function == "pg_partition_ancestors" => vec![("relid".to_string(), None)],
        (None, None) => Vec::new(),
    };
    // A column that is not called after the function keeps its name.
    let (own, types): (Vec<_>, Vec<_>) = columns.into_iter().unzip();
    let mut alias = alias.unwrap_or_else(|| table_alias(&function));
    let table = fold(&alias.name);
    let several = values.len() > 1;
    let column = |n: usize| {
        let named = alias.columns.get(n).map(|c| fold(&c.name));
        named
            .or_else(|| own.get(n).filter(|name| **name != function).cloned())
            .unwrap_or_else(|| if several { function.clone() } else { table.clone() })
    };
    let mut names = (0..values.len()).map(column).collect::<Vec<_>>();
    if ordinality {
        names.push(alias.columns.get(values.len()).map_or_else(|| "ordinality".to_string(), |c| fold(&c.name)));
    }
    let unnests = sets || function == "unnest";
    let Some(query) = set_query(values, &types, &names, unnests, ordinality) else { return };
    // Two columns may have one name, but not as aliases of one select list.
    alias.columns = names.iter().map(ast::TableAliasColumnDef::from_name).collect();
    *factor = TableFactor::Derived { lateral: true, subquery: Box::new(query), alias: Some(alias), sample: None };
}

/// A relation of `pg_catalog` in place of the function that answers its rows.
fn system_factor(relation: &str, alias: ast::TableAlias) -> TableFactor {
    TableFactor::Table {
        name: ObjectName::from(vec![Ident::new("pg_catalog"), Ident::new(relation)]),
        alias: Some(alias),
        args: None,
        with_hints: vec![],
        version: None,
        with_ordinality: false,
        partitions: vec![],
        json_path: None,
        sample: None,
        index_hints: vec![],
    }
}

fn text(text: &str) -> Expr {
    Expr::value(Value::SingleQuotedString(text.to_string()))
}

/// `SELECT unnest(a) AS _1, unnest(b) AS _2`, with `ordinality` numbered.
fn set_query(
    values: Vec<Expr>,
    types: &[Option<SqlType>],
    names: &[String],
    unnests: bool,
    ordinality: bool,
) -> Option<Query> {
    let plain = |n: usize| Ident::with_quote('"', format!("_{}", n + 1));
    let item = |n: usize, expr: Expr| SelectItem::ExprWithAlias { expr, alias: plain(n) };
    let set = |n: usize, expr: Expr| match unnests {
        true => {
            let mut set = call("unnest", vec![expr]);
            super::set_returning::subqueries_apart(&mut set);
            typed(set, types.get(n).and_then(Option::as_ref))
        }
        false => expr,
    };
    let mut query = sightline_syntax::parser::query("SELECT 1").ok()?;
    let SetExpr::Select(select) = query.body.as_mut() else { return None };
    if !ordinality {
        select.projection = values.into_iter().enumerate().map(|(n, v)| item(n, set(n, v))).collect();
        return Some(query);
    }
    let mut lists = sightline_syntax::parser::query("SELECT 1").ok()?;
    let SetExpr::Select(listing) = lists.body.as_mut() else { return None };
    listing.projection = values.into_iter().enumerate().map(|(n, v)| item(n, v)).collect();
    let count = names.len() - 1;
    let numbers = match unnests {
        true => numbers((0..count).map(|n| Expr::Identifier(plain(n))).collect()),
        false => whole("1"),
    };
    select.projection =
        (0..count).map(|n| item(n, set(n, Expr::Identifier(plain(n))))).chain([item(count, numbers)]).collect();
    let relation = TableFactor::Derived {
        lateral: false,
        subquery: Box::new(lists),
        alias: Some(table_alias("lists")),
        sample: None,
    };
    select.from = vec![ast::TableWithJoins { relation, joins: vec![] }];
    Some(query)
}

/// The numbers from 1, as many as the longest of some lists has items.
pub(super) fn numbers(lists: Vec<Expr>) -> Expr {
    let length =
        |list: Expr| big(call("array_length", vec![list, integer(Expr::value(Value::Number("1".into(), false)))]));
    let last = call("greatest", lists.into_iter().map(length).collect());
    call("unnest", vec![call("generate_series", vec![whole("1"), last])])
}

fn whole(digits: &str) -> Expr {
    big(Expr::value(Value::Number(digits.to_string(), false)))
}

fn big(expr: Expr) -> Expr {
    let expr = Box::new(expr);
    Expr::Cast { kind: ast::CastKind::Cast, expr, data_type: DataType::BigInt(None), array: false, format: None }
}

/// What comes out of a list has lost the type that Arrow does not know.
pub(super) fn typed(expr: Expr, ty: Option<&SqlType>) -> Expr {
    match ty {
        Some(SqlType::Json) => quoted_call(AS_JSON, vec![expr]),
        Some(SqlType::Jsonb) => quoted_call(AS_JSONB, vec![expr]),
        Some(ty @ (SqlType::Name | SqlType::InternalChar)) => cast_to(expr, ty),
        Some(SqlType::Reg(kind)) => call(&format!("{}_in", kind.name()), vec![expr]),
        _ => expr,
    }
}

/// `SELECT x FROM json_array_elements(j) AS x`: the name of a set of one column stands for that column.
pub(super) fn name_single_sets(query: &mut Query) {
    let SetExpr::Select(select) = query.body.as_mut() else { return };
    let factors =
        select.from.iter().flat_map(|t| std::iter::once(&t.relation).chain(t.joins.iter().map(|j| &j.relation)));
    let known = factors.filter_map(single_set).collect::<Vec<_>>();
    if known.is_empty() {
        return;
    }
    let quoted = |name: &str| Ident::with_quote('"', name);
    let mut change = |expr: &mut Expr| {
        if let Expr::Identifier(ident) = expr
            && let Some((alias, column)) = known.iter().find(|(alias, _)| *alias == fold(ident))
        {
            *expr = Expr::CompoundIdentifier(vec![quoted(alias), quoted(column)]);
        }
        ControlFlow::<()>::Continue(())
    };
    let _: ControlFlow<()> = walk::expressions_mut(select, &mut change);
    let _: ControlFlow<()> = walk::expressions_mut(&mut query.order_by, &mut change);
}

/// The alias of a set of one column, and what the column is called, where the two differ.
fn single_set(factor: &TableFactor) -> Option<(String, String)> {
    let (TableFactor::Table { name, alias: Some(alias), args: Some(_), .. }
    | TableFactor::Function { name, alias: Some(alias), .. }) = factor
    else {
        return None;
    };
    let function = fold(name.0.last()?.as_ident()?);
    let columns = sightline_functions::set_function(&function)?.columns();
    let [column] = columns.as_slice() else { return None };
    let shown = fold(&alias.name);
    let differs = alias.columns.is_empty() && *column.name() != function && *column.name() != shown;
    differs.then(|| (shown, column.name().clone()))
}

/// `a JOIN b USING (c)` gets parentheses, so that it is planned by itself: its merged columns come first, and their values
/// from the side that has them.
pub(super) fn nest_merging_joins(table: &mut ast::TableWithJoins) {
    nest_factor(&mut table.relation);
    table.joins.iter_mut().for_each(|j| nest_factor(&mut j.relation));
    while let Some(at) = table.joins.iter().position(merges) {
        let rest = table.joins.split_off(at + 1);
        let mut before = std::mem::replace(&mut table.joins, rest);
        let last = before.split_off(at);
        let relation = std::mem::replace(&mut table.relation, empty_factor());
        let left = if before.is_empty() { relation } else { nested(relation, before) };
        table.relation = nested(left, last);
    }
}

fn nest_factor(factor: &mut TableFactor) {
    let TableFactor::NestedJoin { table_with_joins, alias } = factor else { return };
    match table_with_joins.joins.as_mut_slice() {
        [only] if merges(only) && alias.is_none() => {
            nest_factor(&mut only.relation);
            nest_factor(&mut table_with_joins.relation);
        }
        _ => nest_merging_joins(table_with_joins),
    }
}

fn merges(join: &ast::Join) -> bool {
    use datafusion::sql::sqlparser::ast::{JoinConstraint as C, JoinOperator as J};
    match &join.join_operator {
        J::Join(c) | J::Inner(c) | J::Left(c) | J::LeftOuter(c) | J::Right(c) | J::RightOuter(c) | J::FullOuter(c) => {
            matches!(c, C::Using(_) | C::Natural)
        }
        _ => false,
    }
}

fn nested(relation: TableFactor, joins: Vec<ast::Join>) -> TableFactor {
    let table_with_joins = Box::new(ast::TableWithJoins { relation, joins });
    TableFactor::NestedJoin { table_with_joins, alias: None }
}

fn empty_factor() -> TableFactor {
    TableFactor::UNNEST {
        alias: None,
        array_exprs: vec![],
        with_offset: false,
        with_offset_alias: None,
        with_ordinality: false,
    }
}

/// The relations of a FROM, also those of joins in brackets.
fn factors(from: &[ast::TableWithJoins]) -> Vec<&TableFactor> {
    let all = from.iter().flat_map(|t| std::iter::once(&t.relation).chain(t.joins.iter().map(|j| &j.relation)));
    all.flat_map(|factor| match factor {
        TableFactor::NestedJoin { table_with_joins, alias: None } => {
            factors(std::slice::from_ref(table_with_joins.as_ref()))
        }
        other => vec![other],
    })
    .collect()
}

/// `SELECT t.* FROM s.t`: the planner wants the name in front of the star as FROM has it.
pub(super) fn qualify_stars(select: &mut Select) {
    let last = |name: &ObjectName| name.0.last().and_then(|p| p.as_ident()).map(fold);
    for item in &mut select.projection {
        let SelectItem::QualifiedWildcard(ast::SelectItemQualifiedWildcardKind::ObjectName(of), _) = item else {
            continue;
        };
        for factor in factors(&select.from) {
            if let TableFactor::Table { name, alias: None, args: None, .. } = factor
                && of.0.len() == 1
                && last(name) == last(of)
            {
                of.clone_from(name);
            }
        }
    }
}

/// `tableoid` of a relation of the system is its OID, and `xmin` tells that its rows are frozen; in a join only where it has a row.
pub(super) fn table_oids(select: &mut Select) {
    let mut known = HashMap::new();
    let factors = factors(&select.from);
    let alone = factors.len() == 1;
    for factor in factors {
        let TableFactor::Table { name, alias, args: None, .. } = factor else { continue };
        let parts = name.0.iter().filter_map(|p| p.as_ident()).map(fold).collect::<Vec<_>>();
        let (schema, relation) = match parts.as_slice() {
            [relation] => ("pg_catalog", relation),
            [schema, relation] => (schema.as_str(), relation),
            _ => continue,
        };
        // The first column of a catalog is never NULL.
        let first = sightline_context::catalog::system_columns(schema, relation).next().map(|(name, _)| name);
        if let Some(found) = sightline_context::catalog::relation_oid(schema, relation).zip(first)
            && !sightline_context::catalog::is_system_view(schema, relation)
        {
            known.insert(alias.as_ref().map_or_else(|| relation.clone(), |a| fold(&a.name)), found);
        }
    }
    if known.is_empty() {
        return;
    }
    let mut named = 0;
    let _: ControlFlow<()> = walk::relations(&*select, |_| {
        named += 1;
        ControlFlow::Continue(())
    });
    let value = |expr: &Expr| {
        let ((table, (oid, first)), column) = match expr {
            // A relation of a subquery may have a column `xmin` of its own.
            Expr::Identifier(column) if alone && (named == 1 || fold(column) != "xmin") => {
                (known.iter().next()?, column)
            }
            Expr::CompoundIdentifier(parts) if parts.len() == 2 => (known.get_key_value(&fold(&parts[0]))?, &parts[1]),
            _ => return None,
        };
        let value = match fold(column).as_str() {
            "tableoid" => format!("{oid}::oid"),
            "xmin" => "(SELECT datfrozenxid FROM pg_catalog.pg_database LIMIT 1)".to_string(),
            _ => return None,
        };
        let text = match alone {
            true => value,
            false => format!("CASE WHEN {}.{first} IS NOT NULL THEN {value} END", Ident::with_quote('"', table)),
        };
        sightline_syntax::parser::parse_expr(&text).ok()
    };
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(column) = item
            && let Some(expr) = value(column)
        {
            *item = SelectItem::ExprWithAlias {
                expr,
                alias: Ident::new(sightline_syntax::column_names::column_name(column)),
            };
        }
    }
    let _: ControlFlow<()> = walk::expressions_mut(select, |expr| {
        if let Some(oid) = value(expr) {
            *expr = oid;
        }
        ControlFlow::Continue(())
    });
}

/// `generate_series(1, 3) AS g` has one column `g`, as has `generate_series(1, 3)` one `generate_series`.
pub(super) fn name_table_function(name: &mut ObjectName, alias: &mut Option<ast::TableAlias>) {
    strip_schema(name);
    let Some(function) = name.0.last().and_then(|p| p.as_ident()).map(fold) else { return };
    if !SET_RETURNING.contains(&function.as_str()) {
        return;
    }
    if name.0.len() == 1 {
        *name = ObjectName::from(vec![Ident::new(&function)]);
    }
    let alias = alias.get_or_insert_with(|| table_alias(&function));
    if alias.columns.is_empty() {
        alias.columns.push(ast::TableAliasColumnDef::from_name(fold(&alias.name)));
    }
}

/// A series between whole numbers as written is one of `integer`, where DataFusion's is of `bigint`.
pub(super) fn integer_series(factor: &mut TableFactor) {
    let TableFactor::Table { name, alias: Some(alias), args: Some(args), .. } = factor else { return };
    let small = |arg: &FunctionArg| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) => is_number(e) && e.to_string().parse::<i32>().is_ok(),
        _ => false,
    };
    if name.to_string() != "generate_series" || !args.args.iter().all(small) {
        return;
    }
    let Some(column) = alias.columns.first().map(|c| c.name.clone()) else { return };
    let outer = alias.clone();
    let cast = Expr::Cast {
        kind: ast::CastKind::Cast,
        expr: Box::new(Expr::Identifier(column.clone())),
        data_type: DataType::Integer(None),
        array: false,
        format: None,
    };
    let Some(mut query) = series_query(factor.clone()) else { return };
    if let SetExpr::Select(select) = query.body.as_mut() {
        select.projection = vec![SelectItem::ExprWithAlias { expr: cast, alias: column }];
    }
    *factor = TableFactor::Derived { lateral: false, subquery: Box::new(query), alias: Some(outer), sample: None };
}

/// `SELECT * FROM` the factor.
pub(super) fn series_query(factor: TableFactor) -> Option<Query> {
    let mut query = sightline_syntax::parser::query("SELECT * FROM x").ok()?;
    if let SetExpr::Select(select) = query.body.as_mut() {
        select.from.first_mut()?.relation = factor;
    }
    Some(query)
}

/// Functions in a select list that return sets: `SELECT 1 + generate_series(1, 3)` is three rows.
pub(super) fn set_returning(expr: &mut Expr) {
    let _: ControlFlow<()> = walk::tree_mut(expr, &mut Sets { depth: 0 });
    super::set_returning::subqueries_apart(expr);
}

/// Finds them, but not those of subqueries.
struct Sets {
    depth: usize,
}

impl VisitorMut for Sets {
    type Break = ();

    fn pre_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if self.depth == 0
            && let Expr::Function(f) = expr
            && f.over.is_none()
            && let Some(name) = f.name.0.last().and_then(|p| p.as_ident()).map(fold)
        {
            if SET_RETURNING.contains(&name.as_str())
                || json_populate::is_set(&name)
                || sightline_context::catalog::set_columns(&name).is_some()
            {
                *expr = call("unnest", vec![expr.clone()]);
            } else if let Some(set) = sightline_functions::set_function(&name) {
                *expr = match set.columns().as_slice() {
                    [column] => typed(call("unnest", vec![expr.clone()]), Some(&SqlType::of_field(column))),
                    _ => {
                        let mut rows = f.clone();
                        rows.name = ObjectName::from(vec![Ident::with_quote('"', set.records_name())]);
                        call("unnest", vec![Expr::Function(rows)])
                    }
                };
            }
        }
        ControlFlow::Continue(())
    }
}
