//! Binds calls: each gets the name of one overload, and one positional argument for each of its input parameters.
//!
//! The result is ordinary SQL, so macros may print it and parse it again.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_analysis::routine::{
    ArgumentSource, ResolvedCall, ResolvedCalls, resolve_expr_calls, resolve_query_calls, split_argument,
};
use sightline_context::query::QueryContext;
use sightline_context::routine::{BoundCall, Lookup, Parameter, Routine};
use sightline_context::user_types;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{
    self, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, ObjectName, Query, TableFactor, VisitMut,
    VisitorMut,
};
use sqlparser::tokenizer::Span;

/// How many defaults one default may bring in by calling functions that have defaults.
const NESTED_DEFAULTS_MAX: usize = 16;

/// Where a query calls routines, and their OIDs. Planning reports what is wrong with it.
pub(crate) fn list_calls(ctx: &QueryContext, lookup: &Lookup, query: &Query) -> Vec<(Span, u32)> {
    let ctx = Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None));
    let calls = resolve_query_calls(&ctx, lookup, query, &[]).unwrap_or_default();
    calls.list().map(|call| (call.span, call.routine.id)).collect()
}

/// Returns the schemas of the routines that the query calls.
pub(crate) fn bind_query(
    ctx: &Arc<QueryContext>,
    lookup: &Lookup,
    query: &mut Query,
    declared: &[Option<SqlType>],
) -> Result<Vec<u32>> {
    let calls = resolve_query_calls(ctx, lookup, query, declared)?;
    let schemas = calls.list().map(|call| call.routine.schema).collect();
    Binder { ctx, calls, defaults_left: None }.bind_tree(query)?;
    Ok(schemas)
}

pub(crate) fn bind_expr(
    ctx: &Arc<QueryContext>,
    expr: &mut Expr,
    relation: (&str, &[(String, SqlType)]),
) -> Result<()> {
    let calls = resolve_expr_calls(ctx, &Lookup::Qualified, expr, relation)?;
    Binder { ctx, calls, defaults_left: None }.bind_tree(expr)
}

pub(crate) fn to_argument(value: Expr) -> FunctionArg {
    FunctionArg::Unnamed(FunctionArgExpr::Expr(value))
}

struct Binder<'a> {
    ctx: &'a Arc<QueryContext>,
    calls: ResolvedCalls,
    /// Set inside a default.
    defaults_left: Option<usize>,
}

impl Binder<'_> {
    fn bind_tree(&mut self, tree: &mut impl VisitMut) -> Result<()> {
        if self.calls.is_empty() {
            return Ok(());
        }
        walk::tree_mut(tree, self).break_value().map_or(Ok(()), Err)
    }

    fn bind_call(&mut self, name: &mut ObjectName, arguments: &mut Vec<FunctionArg>) -> Result<()> {
        let Some(call) = self.calls.take(name).filter(|_| BoundCall::of(name).is_none()) else { return Ok(()) };
        let ResolvedCall { routine, sources, .. } = &call;
        let given = arguments.iter().filter_map(split_argument).map(|(_, value)| value).collect::<Vec<_>>();
        let mut values = Vec::with_capacity(sources.len());
        for (source, input) in sources.iter().zip(routine.list_inputs()) {
            values.push(to_argument(match *source {
                ArgumentSource::Given(at) => given[at].clone(),
                ArgumentSource::Variadic(from) => {
                    Expr::Array(ast::Array { elem: given[from..].iter().copied().cloned().collect(), named: true })
                }
                ArgumentSource::Default => self.bind_default(routine, input)?,
            }));
        }
        // An aggregate without parameters keeps its `*`.
        if !values.is_empty() {
            *arguments = values;
        }
        *name = ObjectName::from(vec![Ident { span: call.span, ..call.to_bound().to_ident() }]);
        Ok(())
    }

    fn bind_default(&mut self, routine: &Routine, input: &Parameter) -> Result<Expr> {
        let Some(left) = self.defaults_left.unwrap_or(NESTED_DEFAULTS_MAX).checked_sub(1) else {
            let message = format!("the defaults of function {} are nested too deeply", routine.name);
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message));
        };
        let mut default = parser::parse_expr(input.default.as_deref().unwrap_or("NULL"))?;
        let calls = resolve_expr_calls(self.ctx, &Lookup::Qualified, &default, ("", &[]))?;
        let mut inner = Binder { ctx: self.ctx, calls, defaults_left: Some(left) };
        inner.bind_tree(&mut default)?;
        self.defaults_left = self.defaults_left.and(inner.defaults_left);
        user_types::resolve(self.ctx, &routine.search_path, &mut default);
        Ok(default)
    }

    fn visit_call(&mut self, name: &mut ObjectName, arguments: &mut Vec<FunctionArg>) -> ControlFlow<Error> {
        self.bind_call(name, arguments).map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }
}

impl VisitorMut for Binder<'_> {
    type Break = Error;

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        match expr {
            Expr::Function(ast::Function { name, args: FunctionArguments::List(list), .. }) => {
                self.visit_call(name, &mut list.args)
            }
            _ => ControlFlow::Continue(()),
        }
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        match factor {
            TableFactor::Table { name, args: Some(list), .. } => self.visit_call(name, &mut list.args),
            TableFactor::Function { name, args, .. } => self.visit_call(name, args),
            _ => ControlFlow::Continue(()),
        }
    }
}
