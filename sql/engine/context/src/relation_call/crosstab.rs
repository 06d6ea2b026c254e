//! The queries that `crosstab` takes as strings. They must be constants, so that what a stored query reads is known without running it.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_syntax::parser::{self, Body, Statement};
use sightline_syntax::{chart_call, walk};
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{BinaryOperator, DataType, Expr, Query, TableFactor, Visitor};

use super::{find_call, split_argument};

pub const NAME: &str = "crosstab";

fn evaluate_text(argument: &Expr) -> Option<String> {
    match argument {
        Expr::Nested(expr) | Expr::Cast { expr, data_type: DataType::Text, .. } => evaluate_text(expr),
        Expr::BinaryOp { left, op: BinaryOperator::StringConcat, right } => {
            Some(evaluate_text(left)? + evaluate_text(right)?.as_str())
        }
        other => chart_call::string(other),
    }
}

/// The query of an argument, and the statement that has its text.
///
/// # Errors
/// 0A000 for what is not constant, 22023 for what is not a query, 42601.
pub fn parse_argument(argument: &Expr) -> Result<(Query, Arc<Statement>)> {
    let text = evaluate_text(argument)
        .ok_or_else(|| Error::unsupported("the queries of crosstab must be string constants"))?;
    if let [statement] = parser::parse(&text)?.as_slice()
        && let Body::Query(query) = &statement.body
    {
        if !list_arguments(query).is_empty() {
            return Err(
                Error::unsupported("a query of crosstab cannot call crosstab").hint("Put the inner call in a view.")
            );
        }
        return Ok((Query::clone(query), statement.clone()));
    }
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "an argument of crosstab must be one SELECT statement"))
}

/// The queries of all calls in a query. Planning reports those that are not valid.
pub fn list_queries(query: &Query) -> Vec<Query> {
    list_arguments(query).iter().filter_map(|argument| Some(parse_argument(argument).ok()?.0)).collect()
}

fn list_arguments(query: &Query) -> Vec<Expr> {
    struct Arguments(Vec<Expr>);
    impl Visitor for Arguments {
        type Break = ();

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            if let Some((NAME, arguments)) = find_call(factor) {
                self.0.extend(arguments.iter().filter_map(split_argument).map(|(_, value)| value.clone()));
            }
            ControlFlow::Continue(())
        }
    }
    let mut found = Arguments(Vec::new());
    let _: ControlFlow<()> = walk::tree(query, &mut found);
    found.0
}
