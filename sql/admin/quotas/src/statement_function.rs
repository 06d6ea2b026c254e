//! `sys.usage_statement(month)` in FROM, which stands for one month of `sys.usage_statements`.

use std::ops::ControlFlow;

use sightline_context::query::QueryContext;
use sightline_context::registry::{FunctionDescriptions, find_macro};
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::privilege;
use sqlparser::ast::{self, Expr, FunctionArg, FunctionArgExpr, TableFactor, VisitorMut};

use crate::calendar::is_month;
use crate::views::may_see_all;

pub(crate) const NAME: &str = "usage_statement";

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "usage_statement(month)",
    "In FROM: the [statement](quotas.md#prices-and-statements) for a month given as `YYYY-MM`, with `metric`, \
     `quantity`, `unit`, `unit_price` and `amount`.",
)]);

/// The columns have other names inside, so that the argument cannot mean one of them.
const QUERY: &str = "SELECT s._2 AS metric, s._3 AS quantity, s._4 AS unit, s._5 AS unit_price, s._6 AS amount \
                     FROM sys.usage_statements s (_1, _2, _3, _4, _5, _6, _7) WHERE s._1 = (_month)::text";

pub(crate) fn expand_calls(ctx: &QueryContext, _path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    walk::tree_mut(query, &mut Expansion(ctx)).break_value().map_or(Ok(Vec::new()), Err)
}

struct Expansion<'a>(&'a QueryContext);

impl VisitorMut for Expansion<'_> {
    type Break = Error;

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        expand_call(self.0, factor).err().map_or(ControlFlow::Continue(()), ControlFlow::Break)
    }
}

fn expand_call(ctx: &QueryContext, factor: &mut TableFactor) -> Result<()> {
    let (name, arguments, alias) = match &*factor {
        TableFactor::Table { name, args: Some(arguments), alias, .. } => (name, &arguments.args, alias),
        TableFactor::Function { name, args, alias, .. } => (name, args, alias),
        _ => return Ok(()),
    };
    if find_macro(name) != Some(NAME) {
        return Ok(());
    }
    let [FunctionArg::Unnamed(FunctionArgExpr::Expr(month))] = arguments.as_slice() else {
        return Err(Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {NAME} takes one argument"))
            .hint(format!("Use sys.{NAME}('2027-01').")));
    };
    if let Expr::Value(value) = month
        && let ast::Value::SingleQuotedString(text) = &value.value
        && !is_month(text)
    {
        return Err(
            Error::new(SqlState::new("22007"), format!("invalid month \"{text}\"")).hint("Write it as YYYY-MM.")
        );
    }
    // The plan must not outlive the check.
    ctx.mark_uncacheable();
    if !may_see_all(ctx) {
        return Err(privilege("must be owner of the database to read its usage statement"));
    }
    let mut query = parser::query(&format!("SELECT * FROM ({QUERY}) {NAME}"))?;
    let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
        if let Expr::Nested(inner) = expr {
            **inner = month.clone();
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    });
    let ast::SetExpr::Select(mut select) = *query.body else {
        return Err(Error::internal("a SELECT is parsed as something else"));
    };
    let mut expanded = select.from.remove(0).relation;
    if let TableFactor::Derived { alias: own, lateral, .. } = &mut expanded {
        let is_column = |expr: &Expr| matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_));
        let find_column =
            |expr: &Expr| if is_column(expr) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) };
        *lateral = walk::expressions(month, find_column).is_break();
        *own = alias.clone().or(own.take());
    }
    *factor = expanded;
    Ok(())
}
