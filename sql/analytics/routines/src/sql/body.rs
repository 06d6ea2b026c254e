//! The query of a function: its names, its parameters, and the conversion of its columns to the declared result.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{ArrayRef, StructArray};
use arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::common::DFSchema;
use datafusion::logical_expr::{self, LogicalPlan, LogicalPlanBuilder};
use sightline_analysis::routine::find_body_names;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects;
use sightline_context::dependencies::named_relations;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_context::routine::{BoundCall, Lookup, Routine, RoutineBody};
use sightline_plan::routine::CallScope;
use sightline_plan::{assignable, plan_expr};
use sightline_storage::catalog::ViewDef;
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::placeholder;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::SchemaId;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{AccessExpr, Expr, Ident, Query, Select, SelectItem, Value, VisitorMut};
use sqlparser::tokenizer::Location;

use crate::bind::bind_query;
use crate::function::conform;
use crate::lower::{cast_to, list_input_types};

/// A body whose calls are bound, and whose parameters are placeholders.
pub(crate) struct Body {
    /// Has the function's name and search path.
    view: ViewDef,
    query: Query,
    pub(crate) inputs: Vec<SqlType>,
    pub(crate) result: SqlType,
}

/// A planned body with the declared types.
pub(crate) struct PlannedBody {
    pub(crate) plan: LogicalPlan,
    /// It has a column for each field of a composite result, rather than one for the whole.
    pub(crate) has_fields: bool,
}

/// The only statement of a body, which must be a query.
pub(crate) fn parse_query(text: &str) -> Result<Query> {
    let statements = parser::parse(text)?;
    match statements.as_slice() {
        [only] => match &only.body {
            parser::Body::Query(query) if query.locks.is_empty() => Ok(Query::clone(query)),
            other => Err(Error::unsupported(format!("{} is not supported in a function", other.command()))
                .hint("A function can only read. Use DO or a schedule to change data.")),
        },
        [] => Err(Error::new(SqlState::new("42P13"), "the body of a function must be a query")),
        _ => Err(Error::unsupported("a function with several statements is not supported")),
    }
}

fn to_placeholder(position: usize) -> Expr {
    Expr::value(Value::Placeholder(format!("${}", position + 1)))
}

/// The query of a routine with placeholders for its parameters. `ctx` has the body's search path.
pub(crate) fn parse_body(
    ctx: &Arc<QueryContext>,
    lookup: &Lookup,
    routine: &Routine,
    inputs: &[SqlType],
) -> Result<Query> {
    let mut query = parse_query(&routine.find_query().unwrap_or_default())?;
    let named = routine.list_inputs().zip(inputs).map(|(input, ty)| (input.name.clone(), ty.clone()));
    let parameters = named.collect::<Vec<_>>();
    let unknown = walk::expressions_mut(&mut query, |expr| {
        select_field(expr, &parameters);
        placeholder(expr)
            .filter(|position| *position >= inputs.len())
            .map_or(ControlFlow::Continue(()), ControlFlow::Break)
    });
    if let ControlFlow::Break(position) = unknown {
        return Err(Error::new(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter ${}", position + 1)));
    }
    let others = find_body_names(ctx, lookup, &query, (&routine.name, &parameters))?;
    let mut names = ParameterNames { function: &routine.name, parameters: &parameters, others };
    let _: ControlFlow<()> = walk::tree_mut(&mut query, &mut names);
    Ok(query)
}

pub(crate) fn replace_parameters(query: &mut Query, inputs: &[SqlType], find_value: impl Fn(usize, &SqlType) -> Expr) {
    let _: ControlFlow<()> = walk::expressions_mut(query, |expr| {
        if let Some((position, ty)) = placeholder(expr).and_then(|at| Some((at, inputs.get(at)?))) {
            *expr = find_value(position, ty);
        }
        ControlFlow::Continue(())
    });
}

/// `p.x` becomes `(p).x` if `p` is a parameter with such a field.
fn select_field(expr: &mut Expr, parameters: &[(String, SqlType)]) {
    let Expr::CompoundIdentifier(parts) = expr else { return };
    let [parameter, field] = parts.as_slice() else { return };
    let found = parameters.iter().find(|(name, _)| *name == fold(parameter)).map(|(_, ty)| ty.base());
    if matches!(found, Some(SqlType::Composite(row)) if row.fields.iter().any(|(name, _)| *name == fold(field))) {
        let root = Box::new(Expr::Nested(Box::new(Expr::Identifier(parameter.clone()))));
        *expr =
            Expr::CompoundFieldAccess { root, access_chain: vec![AccessExpr::Dot(Expr::Identifier(field.clone()))] };
    }
}

/// Replaces the names of parameters by placeholders.
struct ParameterNames<'a> {
    function: &'a str,
    parameters: &'a [(String, SqlType)],
    /// Where names mean something else.
    others: HashSet<Location>,
}

impl ParameterNames<'_> {
    fn find_position(&self, name: &str) -> Option<usize> {
        self.parameters.iter().position(|(own, _)| own == name)
    }
}

impl VisitorMut for ParameterNames<'_> {
    type Break = ();

    /// A column stays named after its parameter.
    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        for item in &mut select.projection {
            if let SelectItem::UnnamedExpr(expr) = item
                && self.find_position(&column_name(expr)).is_some()
            {
                *item =
                    SelectItem::ExprWithAlias { alias: Ident::with_quote('"', column_name(expr)), expr: expr.clone() };
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        let (first, name) = match &*expr {
            Expr::Identifier(name) => (name, name),
            Expr::CompoundIdentifier(parts) if parts.len() == 2 && fold(&parts[0]) == self.function => {
                (&parts[0], &parts[1])
            }
            _ => return ControlFlow::Continue(()),
        };
        if let Some(position) = self.find_position(&fold(name)).filter(|_| !self.others.contains(&first.span.start)) {
            *expr = to_placeholder(position);
        }
        ControlFlow::Continue(())
    }
}

/// Where a body that is a string looks names up.
fn list_search_path(scope: &CallScope, routine: &Routine) -> Vec<String> {
    if let Some(path) = &routine.attributes.search_path {
        return path.clone();
    }
    extend_search_path(scope, || routine.list_fallback_schemas(&scope.ctx.snapshot.catalog))
}

/// The search path of the calling query, then the session's. `list_fallback` serves if neither names a schema.
pub(crate) fn extend_search_path(scope: &CallScope, list_fallback: impl FnOnce() -> Vec<String>) -> Vec<String> {
    // A session must not decide what names mean to a function that runs as the owner of a chart.
    let is_session = scope.caller().role == scope.ctx.identity.role;
    let mut path = scope.search_path().to_vec();
    let more = scope.ctx.relation_path().into_iter().filter(|schema| is_session && !path.contains(schema));
    path.extend(more.collect::<Vec<_>>());
    let catalog = &scope.ctx.snapshot.catalog;
    if !path.iter().any(|schema| catalog.schemas.get(schema).is_some_and(|def| !is_temporary(&def.name))) {
        path.extend(list_fallback());
    }
    path
}

fn check_usage(scope: &CallScope, schema: SchemaId) -> Result<()> {
    let def = scope.ctx.snapshot.catalog.schema(schema).filter(|def| !is_temporary(&def.name));
    def.map_or(Ok(()), |def| authorize(scope.caller(), Action::UseSchema(def)).map(drop))
}

/// The path without the schemas that the caller may not use.
pub(crate) fn keep_usable(scope: &CallScope, mut path: Vec<String>) -> Vec<String> {
    let schemas = &scope.ctx.snapshot.catalog.schemas;
    path.retain(|name| schemas.get(name).is_none_or(|def| check_usage(scope, def.id).is_ok()));
    path
}

/// Checks that the caller may use the schemas of a query's relations, and those in `called`.
pub(crate) fn check_schemas(scope: &CallScope, names: &QueryContext, query: &Query, called: Vec<u32>) -> Result<()> {
    let read = named_relations(names, query).into_iter().filter_map(|(_, oid)| objects::relation(&scope.ctx, oid));
    let mut schemas = read.map(|relation| relation.schema()).chain(called.into_iter().map(SchemaId));
    schemas.try_for_each(|schema| check_usage(scope, schema))
}

impl Body {
    pub(crate) fn prepare(scope: &CallScope, routine: &Routine, call: &BoundCall) -> Result<Body> {
        let (ctx, is_string) = (&scope.ctx, matches!(routine.body, RoutineBody::Text(_)));
        let (inputs, result) = (list_input_types(ctx, routine, call)?, call.types.resolve_result(ctx, routine)?);
        // Its calls are bound here, so the planner has none to look for.
        let mut view = ViewDef { depends_on: Vec::new(), ..routine.to_view(String::new()) };
        if is_string {
            view.search_path = keep_usable(scope, list_search_path(scope, routine));
        }
        let lookup = if is_string { Lookup::Session } else { Lookup::Recorded(routine.reads.clone()) };
        let names = Arc::new(ctx.of_view(&view)?);
        let mut query = parse_body(&names, &lookup, routine, &inputs)?;
        let declared = inputs.iter().map(|ty| Some(ty.base().clone())).collect::<Vec<_>>();
        let called = bind_query(&names, &lookup, &mut query, &declared)?;
        if is_string {
            check_schemas(scope, &names, &query, called)?;
        }
        Ok(Body { view, query, inputs, result })
    }

    pub(crate) fn uses_parameters(&self) -> bool {
        walk::expressions(&self.query, |expr| placeholder(expr).map_or(ControlFlow::Continue(()), ControlFlow::Break))
            .is_break()
    }

    /// The query with a value in place of each parameter.
    pub(crate) fn substitute(&self, find_value: impl Fn(usize, &SqlType) -> Expr) -> Query {
        let mut query = self.query.clone();
        replace_parameters(&mut query, &self.inputs, find_value);
        query
    }

    pub(crate) fn plan_prepared(&self, scope: &CallScope) -> Result<PlannedBody> {
        let query = self.substitute(|position, ty| cast_to(to_placeholder(position), ty.base()));
        self.plan(scope, query, self.inputs.iter().map(|ty| Some(ty.field_ref(""))).collect(), 0)
    }

    /// Plans a form of the body whose first `extra` columns are not part of the result.
    pub(crate) fn plan(
        &self,
        scope: &CallScope,
        query: Query,
        parameters: Vec<Option<FieldRef>>,
        extra: usize,
    ) -> Result<PlannedBody> {
        let (plan, columns) = scope.plan_query(&self.view, query, parameters)?;
        let (targets, has_fields) = self.list_targets(&columns[extra..])?;
        let named = plan.schema().columns().into_iter().enumerate();
        let named = named.map(|(position, column)| logical_expr::Expr::Column(column).alias(format!("c{position}")));
        let plan = LogicalPlanBuilder::from(plan).project(named).map_err(from_datafusion)?;
        let mut converted = Vec::with_capacity(columns.len());
        for (position, (field, column)) in plan.schema().fields().iter().zip(columns.iter()).enumerate() {
            let value = match position.checked_sub(extra).map(|at| &targets[at]) {
                Some(target) => self.convert_column(&scope.ctx, field, &column.ty, target)?,
                None => logical_expr::ident(field.name()),
            };
            converted.push(value.alias(format!("r{position}")));
        }
        Ok(PlannedBody {
            plan: plan.project(converted).and_then(LogicalPlanBuilder::build).map_err(from_datafusion)?,
            has_fields,
        })
    }

    /// The types that the columns must have, and whether they are the fields of the result.
    fn list_targets(&self, columns: &[Column]) -> Result<(Vec<SqlType>, bool)> {
        let is_row = |ty: &SqlType| matches!(ty.base(), SqlType::Composite(_));
        let SqlType::Composite(row) = self.result.base() else {
            return match columns.len() {
                1 => Ok((vec![self.result.clone()], false)),
                _ => Err(self.report_mismatch("Final statement must return exactly one column.")),
            };
        };
        let fields = row.fields.iter().map(|(_, ty)| ty.clone()).collect::<Vec<_>>();
        match (columns, fields.as_slice()) {
            ([column], [field]) if is_row(&column.ty) && is_row(field) => Ok((fields, true)),
            ([column], _) if is_row(&column.ty) => Ok((vec![self.result.clone()], false)),
            _ if columns.len() > fields.len() => Err(self.report_mismatch("Final statement returns too many columns.")),
            _ if columns.len() < fields.len() => Err(self.report_mismatch("Final statement returns too few columns.")),
            _ => Ok((fields, true)),
        }
    }

    fn convert_column(
        &self,
        ctx: &Arc<QueryContext>,
        field: &FieldRef,
        actual: &SqlType,
        target: &SqlType,
    ) -> Result<logical_expr::Expr> {
        if actual == target && *field.data_type() == target.arrow() {
            return Ok(logical_expr::ident(field.name()));
        }
        let is_row = actual.is_record() && matches!(target.base(), SqlType::Composite(_));
        if !(is_row || field.data_type().is_null() || assignable(actual, target)) {
            return Err(self.report_mismatch(&format!("Actual return type is {actual}.")));
        }
        let source = actual.field(field.name(), true).with_data_type(field.data_type().clone());
        let schema = DFSchema::try_from(Schema::new(vec![source])).map_err(from_datafusion)?;
        plan_expr(ctx, &cast_to(Expr::Identifier(Ident::new(field.name())), target), &schema)
    }

    fn report_mismatch(&self, detail: &str) -> Error {
        let message = format!("return type mismatch in function declared to return {}", self.result);
        Error::new(SqlState::new("42P13"), message).detail(detail.to_owned())
    }
}

/// The results of type `ty` that the columns of a planned body hold.
pub(crate) fn assemble(columns: &[ArrayRef], has_fields: bool, ty: &DataType) -> Result<ArrayRef> {
    let (DataType::Struct(fields), true) = (ty, has_fields) else { return conform(&columns[0], ty) };
    let columns = columns.iter().zip(fields).map(|(column, field)| conform(column, field.data_type()));
    Ok(Arc::new(StructArray::try_new(fields.clone(), columns.collect::<Result<_>>()?, None)?))
}
