//! One call of a relation function: its arguments, and the two ways to plan it.

use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, ScalarValue};
use datafusion::logical_expr::planner::RelationPlannerContext;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, Volatility};
use sightline_analysis::ResolvedNames;
use sightline_context::chart_call;
use sightline_context::error::from_datafusion;
use sightline_context::identity::Identity;
use sightline_context::protect::Readers;
use sightline_context::query::QueryContext;
use sightline_context::relation_call::{build_usage_error, split_argument};
use sightline_passes::planner_bypass;
use sightline_passes::walk::Walk;
use sightline_syntax::column_names::unhide;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, FunctionArg, Ident, TableFactor, VisitorMut};

use super::exec::evaluate_constant;
use super::node::plan_processor;
use super::{CallPlanner, Feed, OTHER_ARGUMENTS, Processor, RelationFunction, cast_to};
use crate::assignment_cast::{assignable, compile_folded};
use crate::routine::CallScope;
use crate::{pipeline, rewrite};

/// The rows that an expansion or a processor reads.
pub struct Input {
    plan: LogicalPlan,
    columns: Vec<Expr>,
}

impl Input {
    /// Named expressions over the columns of a plan.
    pub fn new<N: Into<String>>(plan: LogicalPlan, columns: impl IntoIterator<Item = (N, Expr)>) -> Input {
        Input { plan, columns: columns.into_iter().map(|(name, expr)| expr.alias(name)).collect() }
    }

    /// All columns of a plan.
    pub fn all(plan: LogicalPlan) -> Input {
        let columns = plan.schema().columns().into_iter().map(|column| (column.name.clone(), Expr::Column(column)));
        Input::new(plan, columns)
    }

    fn project(self) -> Result<LogicalPlan> {
        LogicalPlanBuilder::from(self.plan).project(self.columns).and_then(|b| b.build()).map_err(from_datafusion)
    }
}

/// A call whose arguments match the function's parameters.
pub struct RelationCall<'a> {
    pub ctx: &'a Arc<QueryContext>,
    /// That of the session, or of the view that has the call.
    pub search_path: &'a [String],
    pub readers: &'a Readers,
    /// The column list of the call's alias.
    pub columns: &'a [ast::TableAliasColumnDef],
    planner: &'a CallPlanner,
    function: &'static RelationFunction,
    arguments: Vec<(String, &'a ast::Expr)>,
    context: &'a mut dyn RelationPlannerContext,
}

impl<'a> RelationCall<'a> {
    pub(super) fn bind(
        planner: &'a CallPlanner,
        function: &'static RelationFunction,
        given: &'a [FunctionArg],
        columns: &'a [ast::TableAliasColumnDef],
        context: &'a mut dyn RelationPlannerContext,
    ) -> Result<RelationCall<'a>> {
        let refuse =
            |problem: String| build_usage_error(function.name, format!("function {} {problem}", function.name));
        let (mut arguments, mut has_names) = (Vec::new(), false);
        for (position, argument) in given.iter().enumerate() {
            let (name, value) = split_argument(argument).ok_or_else(|| refuse("cannot take *".to_string()))?;
            let parameter = match name.map(fold) {
                Some(name) => {
                    has_names = true;
                    if !function.parameters.iter().any(|parameter| [name.as_str(), OTHER_ARGUMENTS].contains(parameter))
                    {
                        return Err(refuse(format!("has no argument \"{name}\"")));
                    }
                    name
                }
                None if has_names => {
                    return Err(Error::new(SqlState::SYNTAX_ERROR, "positional argument cannot follow named argument"));
                }
                None => {
                    let found = function.parameters.get(position).filter(|parameter| **parameter != OTHER_ARGUMENTS);
                    found.ok_or_else(|| refuse("has too many arguments".to_string()))?.to_string()
                }
            };
            if arguments.iter().any(|(known, _)| *known == parameter) {
                return Err(refuse(format!("has the argument \"{parameter}\" more than once")));
            }
            arguments.push((parameter, value));
        }
        let (ctx, scope) = (&planner.ctx, &planner.scope);
        let (search_path, readers) = (scope.search_path.as_slice(), &scope.readers);
        let call = RelationCall { ctx, search_path, readers, columns, planner, function, arguments, context };
        match function.parameters[..function.required].iter().find(|parameter| !call.has(parameter)) {
            Some(missing) => Err(refuse(format!("needs the argument \"{missing}\""))),
            None => Ok(call),
        }
    }

    /// The function's name.
    pub fn name(&self) -> &'static str {
        self.function.name
    }

    pub fn context(&self) -> &Arc<QueryContext> {
        &self.planner.ctx
    }

    /// Whose privileges apply: those of the session's role, or of the owner of the view that has the call.
    pub fn reader(&self) -> &Identity {
        &self.planner.scope.readers.reader
    }

    /// Whether the call passes this argument.
    pub fn has(&self, name: &str) -> bool {
        self.find_argument(name).is_some()
    }

    /// The names of all arguments that the call passes.
    pub fn list_arguments(&self) -> Vec<String> {
        self.arguments.iter().map(|(name, _)| name.clone()).collect()
    }

    /// Whether the call is inside a view, a function or another stored query.
    pub fn is_stored(&self) -> bool {
        self.planner.scope.depth > 0 || self.planner.scope.callers.is_inside_routine()
    }

    /// Where to plan a query that is passed as a string.
    pub fn enter_function(&self) -> CallScope {
        CallScope::enter_built_in(self.ctx, &self.planner.scope)
    }

    /// An argument as syntax.
    pub fn find_argument(&self, name: &str) -> Option<&'a ast::Expr> {
        self.arguments.iter().find(|(known, _)| *known == name).map(|(_, value)| *value)
    }

    /// Plans an argument that is a query.
    ///
    /// # Errors
    /// 42883 if it is missing or no query; those of planning it.
    pub fn query(&mut self, name: &str) -> Result<LogicalPlan> {
        let Some(ast::Expr::Subquery(query)) = self.find_argument(name) else {
            let message =
                format!("argument \"{name}\" of {} must be a query in parentheses, such as (TABLE t)", self.name());
            return Err(build_usage_error(self.name(), message));
        };
        self.plan_query(query.clone())
    }

    fn plan_query(&mut self, subquery: Box<ast::Query>) -> Result<LogicalPlan> {
        let alias = Some(chart_call::alias("data"));
        self.context
            .plan(TableFactor::Derived { lateral: false, subquery, alias, sample: None })
            .map_err(from_datafusion)
    }

    /// Plans an argument over the columns of `input`. A string literal names a column.
    ///
    /// # Errors
    /// 42703 for an unknown column, 42803 for an aggregate or window function.
    pub fn column(&mut self, name: &str, input: &LogicalPlan) -> Result<Option<Expr>> {
        let Some(value) = self.find_argument(name) else { return Ok(None) };
        let column =
            if let ast::Expr::Identifier(column) = value { Some(fold(column)) } else { chart_call::string(value) };
        let Some(column) = column else { return self.plan_value(name, value, input.schema()).map(Some) };
        let mut found = input.schema().iter().filter(|(_, field)| unhide(field.name()) == column);
        match (found.next(), found.next()) {
            (Some(only), None) => Ok(Some(Expr::Column(Column::from(only)))),
            (Some(_), Some(_)) => {
                Err(Error::new(SqlState::AMBIGUOUS_COLUMN, format!("column reference \"{column}\" is ambiguous")))
            }
            (None, _) => {
                let known = Vec::from_iter(input.schema().fields().iter().map(|field| unhide(field.name()))).join(", ");
                Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{column}\" does not exist"))
                    .hint(format!("The query of {} has {known}.", self.name())))
            }
        }
    }

    fn plan_value(&mut self, name: &str, value: &ast::Expr, schema: &DFSchema) -> Result<Expr> {
        let expr = self.context.sql_to_expr(value.clone(), schema).map_err(from_datafusion)?;
        if contains(&expr, |e| matches!(e, Expr::AggregateFunction(_) | Expr::WindowFunction(_)))? {
            let message =
                format!("aggregate and window functions are not allowed in argument \"{name}\" of {}", self.name());
            return Err(Error::new(SqlState::GROUPING_ERROR, message).hint("Compute the value in its query."));
        }
        Ok(expr)
    }

    /// The type of an expression over the columns of `input`. Later passes may still change one numeric type into another.
    ///
    /// # Errors
    /// Those of an ill-typed expression.
    pub fn type_of(&self, expr: &Expr, input: &LogicalPlan) -> Result<SqlType> {
        Ok(SqlType::of_field(&expr.to_field(input.schema()).map_err(from_datafusion)?.1))
    }

    /// Plans an argument that reads no column, cast to `ty`.
    ///
    /// # Errors
    /// 42703 for a column, 42804 for a value of another type.
    pub fn setting(&mut self, name: &str, ty: &SqlType) -> Result<Option<Expr>> {
        let Some(value) = self.find_argument(name) else { return Ok(None) };
        let schema = DFSchema::empty();
        let mut expr = self.plan_value(name, value, &schema)?;
        if let Expr::Placeholder(parameter) = &mut expr {
            parameter.field.get_or_insert_with(|| ty.field_ref(""));
        }
        let (_, field) = expr.to_field(&schema).map_err(from_datafusion)?;
        let given = SqlType::of_field(&field);
        if !field.data_type().is_string() && *field.data_type() != DataType::Null && !assignable(&given, ty) {
            let message = format!("argument \"{name}\" of {} must be type {ty}, not type {given}", self.name());
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        Ok(Some(cast_to(expr, ty)))
    }

    /// Evaluates a [`setting`](Self::setting) while planning. None if it is NULL.
    ///
    /// # Errors
    /// 0A000 for a parameter or a subquery; those of `setting`.
    pub fn constant(&mut self, name: &str, ty: &SqlType) -> Result<Option<ScalarValue>> {
        let Some(expr) = self.setting(name, ty)? else { return Ok(None) };
        let is_late = |e: &Expr| {
            matches!(
                e,
                Expr::Placeholder(_)
                    | Expr::OuterReferenceColumn(..)
                    | Expr::ScalarSubquery(_)
                    | Expr::Exists(_)
                    | Expr::InSubquery(_)
            )
        };
        if contains(&expr, is_late)? {
            return Err(Error::unsupported(format!("argument \"{name}\" of {} must be a constant", self.name())));
        }
        let varies =
            |e: &Expr| matches!(e, Expr::ScalarFunction(f) if f.func.signature().volatility != Volatility::Immutable);
        if contains(&expr, varies)? {
            self.ctx.mark_uncacheable();
        }
        let schema = DFSchema::empty();
        let expr = pipeline::apply_pg_semantics_to_expr(self.ctx, expr, &schema)?;
        let value = evaluate_constant(&compile_folded(self.ctx, expr, &schema)?.1)?;
        Ok((!value.is_null()).then_some(value))
    }

    /// A [`constant`](Self::constant) of type text.
    ///
    /// # Errors
    /// As for `constant`.
    pub fn text(&mut self, name: &str) -> Result<Option<String>> {
        Ok(self.constant(name, &SqlType::Text)?.and_then(|value| value.try_as_str().flatten().map(str::to_string)))
    }

    /// Plans a query over the relation `input`. In it, the identifier `"$name"` stands for that argument, or NULL without one.
    /// It may name only `input`, its own WITH queries, and relations with a schema.
    ///
    /// # Errors
    /// Those of planning it.
    pub fn expand(&mut self, input: Input, sql: &str) -> Result<LogicalPlan> {
        let mut query = parser::query(sql)?;
        let _: ControlFlow<()> = walk::tree_mut(&mut query, &mut PrivateNames);
        rewrite::rewrite(&mut query, &ResolvedNames::default()).check()?;
        let mut query = planner_bypass::marked(query);
        // The arguments have been rewritten with their statement.
        let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
            if let ast::Expr::Identifier(ident) = expr
                && let Some(name) = ident.value.strip_prefix('$')
                && self.function.parameters.contains(&name)
            {
                *expr = match self.find_argument(name) {
                    Some(value) => ast::Expr::Nested(Box::new(value.clone())),
                    None => ast::Expr::value(ast::Value::Null),
                };
            }
            ControlFlow::Continue(())
        });
        let input = input.project()?;
        self.planner.inputs.lock().push(input);
        let plan = self.plan_query(Box::new(query));
        self.planner.inputs.lock().pop();
        plan
    }

    /// Plans a computation in Rust. It streams `input`, and gets the side inputs and the values of the settings when it starts.
    ///
    /// # Errors
    /// Those of [`Processor::output_fields`].
    pub fn process(
        &mut self,
        input: Input,
        side_inputs: Vec<Input>,
        settings: Vec<Expr>,
        feed: Feed,
        processor: impl Processor,
    ) -> Result<LogicalPlan> {
        let inputs = std::iter::once(input).chain(side_inputs).map(Input::project).collect::<Result<_>>()?;
        plan_processor(self.ctx, self.name(), inputs, settings, feed, Box::new(processor))
    }

    /// Plans a computation whose input is one row with these arguments, so they can be parameters and subqueries. One that the
    /// call omits is NULL.
    ///
    /// # Errors
    /// Those of [`setting`](Self::setting) and [`process`](Self::process).
    pub fn process_arguments(
        &mut self,
        arguments: &[(&str, SqlType)],
        processor: impl Processor,
    ) -> Result<LogicalPlan> {
        let mut columns = Vec::new();
        for (name, ty) in arguments {
            let omitted = || cast_to(Expr::Literal(ScalarValue::Null, None), ty);
            columns.push((*name, self.setting(name, ty)?.unwrap_or_else(omitted)));
        }
        let input = Input::new(LogicalPlanBuilder::empty(true).build().map_err(from_datafusion)?, columns);
        self.process(input, Vec::new(), Vec::new(), Feed::Batches { parallel: false }, processor)
    }
}

fn contains(expr: &Expr, test: impl Fn(&Expr) -> bool) -> Result<bool> {
    expr.exists(|e| Ok(test(e))).map_err(from_datafusion)
}

/// Renames the relations of an expansion, so that they cannot clash with the statement's WITH queries.
struct PrivateNames;

fn make_private(name: &str) -> Ident {
    Ident::with_quote('"', format!("\u{1}{name}"))
}

impl VisitorMut for PrivateNames {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
        for cte in query.with.iter_mut().flat_map(|with| &mut with.cte_tables) {
            cte.alias.name = make_private(&fold(&cte.alias.name));
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, alias, args: None, .. } = factor
            && let [ast::ObjectNamePart::Identifier(ident)] = name.0.as_mut_slice()
        {
            let written = fold(ident);
            alias.get_or_insert_with(|| chart_call::alias(&written));
            *ident = make_private(&written);
        }
        ControlFlow::Continue(())
    }
}
