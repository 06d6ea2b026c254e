//! PIVOT as a grouped subquery with one filtered aggregate for each value.

use std::collections::HashSet;
use std::ops::ControlFlow;

use arrow::array::{AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion::sql::sqlparser::ast::{
    BinaryOperator, ExcludeSelectItem, Expr, ExprWithAlias, FunctionArguments, GroupByExpr, Ident, ObjectName,
    PivotValueSource, Query, Select, SelectItem, SetExpr, TableFactor, TableWithJoins, Value, Visitor,
    WildcardAdditionalOptions,
};
use futures::TryStreamExt;
use sightline_context::query::QueryContext;
use sightline_passes::planner_bypass::has_names;
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::call;
use sightline_syntax::parser::clause::pivot::GROUP_BY;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};

use super::aggregate_placement::is_aggregate;
use super::calls::unnamed;
use super::from_functions::table_alias;
use super::shorthands::{RelationExpander, has_any_aggregate, is_user_aggregate};

/// Each column is an aggregate that tests every row.
const COLUMNS_MAX: usize = 1000;

/// One value of each pivot expression, and the name of the combination.
struct Heading {
    values: Vec<Expr>,
    name: String,
}

/// Refuses a query whose columns depend on the data, which a view or another stored query cannot have.
///
/// # Errors
/// 0A000.
pub fn check_fixed_columns(query: &Query) -> Result<()> {
    struct Find;
    impl Visitor for Find {
        type Break = ();

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            match factor {
                TableFactor::Pivot { value_source: PivotValueSource::Any(_), .. } => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        }
    }
    if walk::tree(query, &mut Find).is_break() { Err(needs_values("in a stored query")) } else { Ok(()) }
}

fn needs_values(place: &str) -> Error {
    Error::unsupported(format!("PIVOT {place} needs a list of values")).hint("List them with IN (…).")
}

fn check_width(columns: usize) -> Result<()> {
    if columns <= COLUMNS_MAX {
        return Ok(());
    }
    Err(Error::new(SqlState::TOO_MANY_COLUMNS, format!("PIVOT can make at most {COLUMNS_MAX} columns")))
}

/// Replaces the relation if it is a PIVOT.
pub(super) fn expand_pivot(expander: &mut RelationExpander, factor: &mut TableFactor) -> Result<()> {
    let TableFactor::Pivot { table, aggregate_functions, value_column, value_source, default_on_null, alias } = factor
    else {
        return Ok(());
    };
    if let TableFactor::Derived { alias: missing @ None, .. } = table.as_mut() {
        *missing = Some(table_alias("source"));
    }
    let keys = take_keys(aggregate_functions);
    if let Some(other) = aggregate_functions.iter().find(|item| !has_any_aggregate(expander.ctx, &item.expr)) {
        let message = format!("PIVOT expression {} has no aggregate function", other.expr);
        return Err(Error::new(SqlState::GROUPING_ERROR, message));
    }
    let headings = match value_source {
        PivotValueSource::List(items) => {
            items.iter().map(|item| read_heading(item, value_column.len())).collect::<Result<Vec<_>>>()?
        }
        PivotValueSource::Any(order) if order.is_empty() => find_headings(expander, table, value_column)?,
        _ => return Err(needs_values("with ORDER BY or a subquery in IN")),
    };
    check_width(headings.len() * aggregate_functions.len())?;
    let mut items: Vec<SelectItem> = match &keys {
        Some(keys) => keys.iter().cloned().map(SelectItem::UnnamedExpr).collect(),
        None => {
            vec![select_other_columns(aggregate_functions.iter().map(|item| &item.expr).chain(value_column.iter()))]
        }
    };
    let kept = match &keys {
        Some(keys) => keys.iter().map(column_name).collect(),
        None => list_column_names(expander, table, &items),
    };
    for heading in &headings {
        for ExprWithAlias { expr, alias } in aggregate_functions.iter() {
            let name = match alias {
                Some(alias) => format!("{}_{}", heading.name, fold(alias)),
                None if aggregate_functions.len() > 1 => format!("{}_{expr}", heading.name),
                None if heading.name.is_empty() => "''".to_string(),
                None => heading.name.clone(),
            };
            let mut expr = filter_aggregates(expander.ctx, expr.clone(), value_column, &heading.values);
            if let Some(default) = default_on_null {
                expr = call("coalesce", vec![expr, default.clone()]);
            }
            items.push(SelectItem::ExprWithAlias { expr, alias: Ident::with_quote('"', parser::cut_name(&name)) });
        }
    }
    number_repeated_names(&mut items, kept);
    let subquery = Box::new(build_query("SELECT", |select| {
        select.projection = items;
        select.from = read_relation(TableFactor::clone(table));
        select.group_by = keys.map_or(GroupByExpr::All(Vec::new()), |keys| GroupByExpr::Expressions(keys, Vec::new()));
    })?);
    expander.pivots += 1;
    let alias = alias.take().unwrap_or_else(|| table_alias(&format!("pivot_{}", expander.pivots)));
    *factor = TableFactor::Derived { lateral: false, subquery, alias: Some(alias), sample: None };
    Ok(())
}

/// The names of these columns of the source; none if it cannot be planned alone.
fn list_column_names(expander: &RelationExpander, source: &TableFactor, items: &[SelectItem]) -> HashSet<String> {
    let query = build_query("SELECT", |select| {
        select.projection = items.to_vec();
        select.from = read_relation(source.clone());
    });
    let planned = query.and_then(|query| expander.plan_part(query));
    planned.iter().flat_map(|planned| planned.columns.iter()).map(|column| column.name.clone()).collect()
}

/// Appends `_1`, `_2` and so on to each alias that an earlier column has, as DuckDB does.
fn number_repeated_names(items: &mut [SelectItem], mut taken: HashSet<String>) {
    let mut repeated = Vec::new();
    for item in items {
        if let SelectItem::ExprWithAlias { alias, .. } = item
            && !taken.insert(alias.value.clone())
        {
            repeated.push(&mut alias.value);
        }
    }
    for name in repeated {
        for n in 1.. {
            let suffix = format!("_{n}");
            let stem = &name[..name.floor_char_boundary(parser::NAME_BYTES_MAX - suffix.len())];
            let numbered = format!("{stem}{suffix}");
            if taken.insert(numbered.clone()) {
                *name = numbered;
                break;
            }
        }
    }
}

/// Removes the parser's stand-in for GROUP BY, and returns its keys.
fn take_keys(aggregates: &mut Vec<ExprWithAlias>) -> Option<Vec<Expr>> {
    let Expr::Function(last) = &aggregates.last()?.expr else { return None };
    let FunctionArguments::List(list) = &last.args else { return None };
    last.name.0.last()?.as_ident().filter(|name| name.value == GROUP_BY)?;
    let keys = unnamed(&list.args)?.into_iter().cloned().collect();
    aggregates.pop();
    Some(keys)
}

/// An item of IN. A bare word is a string, as in DuckDB.
fn read_heading(item: &ExprWithAlias, width: usize) -> Result<Heading> {
    let written = match &item.expr {
        Expr::Tuple(values) => values.as_slice(),
        value => std::slice::from_ref(value),
    };
    if written.len() != width {
        let message = format!("PIVOT value {} does not match the number of pivot columns", item.expr);
        return Err(Error::new(SqlState::SYNTAX_ERROR, message));
    }
    let read = |value: &Expr| match value {
        Expr::Identifier(word) => Ok(Expr::value(Value::SingleQuotedString(word.value.clone()))),
        value if has_names(value) => Err(Error::new(SqlState::SYNTAX_ERROR, "PIVOT values must be constants")),
        value => Ok(value.clone()),
    };
    let values = written.iter().map(read).collect::<Result<Vec<_>>>()?;
    let name = item.alias.as_ref().map_or_else(|| values.iter().map(name_value).collect::<Vec<_>>().join("_"), fold);
    Ok(Heading { values, name })
}

fn name_value(value: &Expr) -> String {
    let literal = match value {
        Expr::Cast { expr, .. } | Expr::Nested(expr) => return name_value(expr),
        Expr::TypedString(typed) => typed.value.clone().into_string(),
        Expr::Value(literal) => literal.clone().into_string(),
        _ => None,
    };
    literal.unwrap_or_else(|| value.to_string())
}

/// All combinations of the values that the pivot expressions have in the data.
fn find_headings(expander: &RelationExpander, source: &TableFactor, pivots: &[Expr]) -> Result<Vec<Heading>> {
    // The next execution may find other values.
    expander.ctx.mark_uncacheable();
    let mut combinations = vec![Vec::new()];
    for pivot in pivots {
        let texts = find_values(expander, source, pivot)?;
        check_width(combinations.len() * texts.len())?;
        let extend = |start: &Vec<String>, text: &String| start.iter().chain([text]).cloned().collect::<Vec<_>>();
        combinations =
            combinations.iter().flat_map(|start| texts.iter().map(move |text| extend(start, text))).collect();
    }
    let to_heading = |texts: Vec<String>| Heading {
        name: texts.join("_"),
        values: texts.into_iter().map(|text| Expr::value(Value::SingleQuotedString(text))).collect(),
    };
    Ok(combinations.into_iter().map(to_heading).collect())
}

/// The distinct values of an expression in order, as text and without NULL.
fn find_values(expander: &RelationExpander, source: &TableFactor, pivot: &Expr) -> Result<Vec<String>> {
    let distinct = build_query("SELECT DISTINCT 1", |select| {
        select.projection = vec![SelectItem::ExprWithAlias { expr: pivot.clone(), alias: Ident::new("v") }];
        select.from = read_relation(source.clone());
    })?;
    let (subquery, alias) = (Box::new(distinct), Some(table_alias("d")));
    let text = format!("SELECT v::text AS shown WHERE v IS NOT NULL ORDER BY v LIMIT {}", COLUMNS_MAX + 1);
    let query = build_query(&text, |select| {
        select.from = read_relation(TableFactor::Derived { lateral: false, subquery, alias, sample: None });
    })?;
    let (ctx, planned) = (expander.ctx, expander.plan_part(query)?);
    if !planned.parameters.is_empty() {
        return Err(needs_values("in a statement with parameters"));
    }
    let batches =
        ctx.wait_for(async { crate::run(ctx, planned, Vec::new()).await?.try_collect::<Vec<RecordBatch>>().await })?;
    let mut texts = Vec::new();
    for batch in batches {
        texts.extend(cast(batch.column(0), &DataType::Utf8)?.as_string::<i32>().iter().flatten().map(str::to_string));
    }
    Ok(texts)
}

fn build_query(text: &str, complete: impl FnOnce(&mut Select)) -> Result<Query> {
    let mut query = parser::query(text)?;
    if let SetExpr::Select(select) = query.body.as_mut() {
        complete(select);
    }
    Ok(query)
}

fn read_relation(relation: TableFactor) -> Vec<TableWithJoins> {
    vec![TableWithJoins { relation, joins: Vec::new() }]
}

/// `*` without the columns that these expressions read.
fn select_other_columns<'a>(exprs: impl Iterator<Item = &'a Expr>) -> SelectItem {
    let mut names = Vec::new();
    for expr in exprs {
        let _: ControlFlow<()> = walk::expressions(expr, |part| {
            let column = match part {
                Expr::Identifier(name) => Some(name),
                Expr::CompoundIdentifier(parts) => parts.last(),
                _ => None,
            };
            names.extend(column.map(|name| ObjectName::from(vec![name.clone()])));
            ControlFlow::Continue(())
        });
    }
    let opt_exclude = Some(ExcludeSelectItem::Multiple(names));
    SelectItem::Wildcard(WildcardAdditionalOptions { opt_exclude, ..Default::default() })
}

/// Restricts each aggregate in an expression to the rows with these values.
fn filter_aggregates(ctx: &QueryContext, mut expr: Expr, pivots: &[Expr], values: &[Expr]) -> Expr {
    let nest = |expr: &Expr| Box::new(Expr::Nested(Box::new(expr.clone())));
    let test = |(pivot, value): (&Expr, &Expr)| match value {
        Expr::Value(literal) if literal.value == Value::Null => Expr::IsNull(nest(pivot)),
        _ => Expr::BinaryOp { left: nest(pivot), op: BinaryOperator::Eq, right: Box::new(value.clone()) },
    };
    let _: ControlFlow<()> = walk::expressions_mut(&mut expr, |part| {
        if let Expr::Function(function) = part
            && (is_aggregate(function) || is_user_aggregate(ctx, function))
        {
            let tests = pivots.iter().zip(values).map(test).chain(function.filter.take().map(Expr::Nested));
            let both =
                |left, right| Expr::BinaryOp { left: Box::new(left), op: BinaryOperator::And, right: Box::new(right) };
            function.filter = tests.reduce(both).map(Box::new);
        }
        ControlFlow::Continue(())
    });
    expr
}
