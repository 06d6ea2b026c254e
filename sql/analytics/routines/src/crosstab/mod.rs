//! `crosstab` of the extension `tablefunc` (<https://www.postgresql.org/docs/15/tablefunc.html>).
//!
//! Its queries are planned as the bodies of functions are, with the caller's rights, and become part of the statement's plan. So
//! policies, masks and caches treat them as any other subquery.

mod pivot;

use std::sync::Arc;

use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder};
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_context::relation_call::crosstab::{NAME, parse_argument};
use sightline_context::routine::Lookup;
use sightline_plan::relation_function::{Feed, Input, RelationCall, RelationFunction};
use sightline_plan::{DomainChecks, build_scope};
use sightline_syntax::chart_call;
use sightline_syntax::type_names::sql_type;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use self::pivot::{Layout, Pivot};
use crate::bind::bind_query;
use crate::sql::body::{check_schemas, extend_search_path, keep_usable};

const PARAMETERS: [&str; 2] = ["source_sql", "category_sql"];

pub(crate) fn register(registry: &mut Registry) {
    RelationFunction { name: NAME, parameters: &PARAMETERS, required: 1, plan: plan_crosstab }.register(
        registry,
        "Turns rows of a name, a category and a value into one row for each name. The queries are strings.",
        "SELECT * FROM crosstab('VALUES (1, 1, 10), (1, 2, 20)') AS t (id integer, a integer, b integer)",
    );
}

fn plan_crosstab(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let result = list_result_types(call)?;
    let checks = result.iter().map(|ty| DomainChecks::of(call.ctx, ty)).collect::<Result<_>>()?;
    let style = call.ctx.settings.style().clone();
    let mut layout = Layout { result, checks, style, inputs: Vec::new(), failure: None };
    let mut inputs = Vec::new();
    for argument in list_query_arguments(call) {
        match plan_argument(call, argument) {
            Ok((plan, types)) => {
                inputs.push(Input::all(plan));
                layout.inputs.push(types);
            }
            // PostgreSQL does not look into the strings, so its dumps may create a view before the tables that it reads.
            Err(error) if call.ctx.settings.restores_dump() && error.code() != SqlState::FEATURE_NOT_SUPPORTED => {
                let nothing = LogicalPlanBuilder::empty(false).build().map_err(from_datafusion)?;
                let pivot = Pivot(Arc::new(Layout { failure: Some(error), ..layout }));
                return call.process(
                    Input::all(nothing),
                    Vec::new(),
                    Vec::new(),
                    Feed::Batches { parallel: false },
                    pivot,
                );
            }
            Err(error) => return Err(error),
        }
    }
    check_columns(&layout)?;
    let feed = Feed::Groups { keys: 1, order: 0, parallel: false };
    call.process(inputs.remove(0), inputs, Vec::new(), feed, Pivot(Arc::new(layout)))
}

/// An obsolete form has a number as its second argument, which means nothing.
fn list_query_arguments<'a>(call: &RelationCall<'a>) -> Vec<&'a ast::Expr> {
    let is_number = |argument| chart_call::constant(argument).is_some_and(|text| text.parse::<i32>().is_ok());
    let [source, categories] = PARAMETERS.map(|name| call.find_argument(name));
    source.into_iter().chain(categories.filter(|argument| !is_number(argument))).collect()
}

fn list_result_types(call: &RelationCall<'_>) -> Result<Vec<SqlType>> {
    let written = call.columns.iter().map(|column| column.data_type.as_ref()).collect::<Option<Vec<_>>>();
    let message = "a column definition list is required for functions returning \"record\"";
    let written =
        written.filter(|types| !types.is_empty()).ok_or_else(|| Error::new(SqlState::SYNTAX_ERROR, message))?;
    written.into_iter().map(sql_type).collect()
}

/// Plans a query with the number of each row as a first column. Also returns the types of its own columns.
fn plan_argument(call: &mut RelationCall<'_>, argument: &ast::Expr) -> Result<(LogicalPlan, Vec<SqlType>)> {
    let (mut query, statement) = parse_argument(argument).map_err(remove_position)?;
    let scope = call.enter_function();
    let path = keep_usable(&scope, extend_search_path(&scope, || vec!["public".to_string()]));
    let view = build_scope(scope.caller().role, path, Vec::new());
    let names = Arc::new(call.ctx.of_view(&view)?);
    check_schemas(&scope, &names, &query, Vec::new())?;
    if !sightline_analysis::check_query(&names, &statement, &query, &[]).map_err(remove_position)?.is_empty() {
        return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "a query of crosstab cannot have parameters"));
    }
    let called = bind_query(&names, &Lookup::Session, &mut query, &[])?;
    check_schemas(&scope, &names, &query, called)?;
    let (plan, columns) = scope.plan_query(&view, query, Vec::new())?;
    let named =
        plan.schema().columns().into_iter().enumerate().map(|(n, column)| (format!("c{n}"), Expr::Column(column)));
    let numbered = call.expand(Input::new(plan, named), "SELECT row_number() OVER () AS n, * FROM input")?;
    let types =
        columns.iter().map(|column| if column.ty == SqlType::Unknown { SqlType::Text } else { column.ty.clone() });
    Ok((numbered, types.collect()))
}

/// A position in the string would point to the wrong place in the statement.
fn remove_position(error: Error) -> Error {
    match error.get_position() {
        Some(at) => {
            Error::new(error.code(), error.message()).detail(format!("It is at character {at} of a query of crosstab."))
        }
        None => error,
    }
}

fn check_columns(layout: &Layout) -> Result<()> {
    let (result, differs) = (&layout.result, |left: &SqlType, right: &SqlType| left.base().oid() != right.base().oid());
    match (&layout.inputs[0][..], layout.inputs.get(1)) {
        (_, Some(categories)) if categories.len() != 1 => Err(pivot::refuse_categories()),
        ([name, _, _], None) if differs(name, &result[0]) => {
            Err(Error::new(SqlState::DATATYPE_MISMATCH, "invalid return type")
                .detail(format!("The row name has type {name}, but the first column is declared as {}.", result[0])))
        }
        ([_, _, value], None) if result.len() < 2 || result[1..].iter().any(|ty| differs(value, ty)) => {
            Err(Error::new(SqlState::SYNTAX_ERROR, "return and sql tuple descriptions are incompatible")
                .detail(format!("The columns after the first must have type {value}.")))
        }
        ([_, _, _], None) | ([_, _, _, ..], Some(_)) => Ok(()),
        _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid source data SQL statement")
            .detail("The query must return a row name, a category and a value.")),
    }
}
