//! `endpoint('name', region => 'east')` in FROM: the rows of an endpoint. It is planned as a [named chart](crate::chart::named) is:
//! as a view of its owner, whose name holds the call.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::common::{DFSchema, TableReference, internal_datafusion_err};
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use datafusion::logical_expr::{self, LogicalPlan, LogicalPlanBuilder};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::split_name;
use sightline_context::chart_call;
use sightline_context::error::from_datafusion;
use sightline_context::identity::Identity;
use sightline_context::object::chart::cast_argument;
use sightline_context::object::endpoint::{EndpointCall, report_usage};
use sightline_context::object::{Object, find_in};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_storage::catalog::ViewDef;
use sightline_syntax::column_names::unhide;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{Expr, Query, TableFactor, Value};

use crate::chart::named::as_view;
use crate::plan_expr;

/// What the name of such a relation begins with.
pub(crate) const MARK: &str = "\u{1}endpoint ";

/// Gives the placeholders of a call their types, and writes the call into its name. Returns the OID of the endpoint, if the relation
/// is a call.
///
/// # Errors
/// 42883, 42704, 42501.
pub fn prepare_call(ctx: &QueryContext, path: &[String], factor: &mut TableFactor) -> Result<Option<u32>> {
    let Some(mut call) = EndpointCall::of(factor)?.filter(|call| !call.name.starts_with(MARK)) else { return Ok(None) };
    if matches!(factor, TableFactor::Table { with_ordinality: true, .. }) {
        return Err(Error::unsupported("WITH ORDINALITY is not supported for an endpoint"));
    }
    let endpoint = load_endpoint(ctx, path, &call.name)?;
    for (name, value) in &mut call.arguments {
        if matches!(value, Expr::Value(value) if matches!(value.value, Value::Placeholder(_))) {
            let parameter = endpoint.parameters().iter().find(|parameter| parameter.name == *name);
            *value = cast_argument(value.clone(), parameter.map_or("text", |parameter| &parameter.ty))?;
        }
    }
    let mut printed = EndpointCall::new(call.name, call.arguments.clone()).into_factor();
    // sqlparser prints a plain literal that has a quote behind a backslash as one that ends there.
    let _: ControlFlow<()> = walk::expressions_mut(&mut printed, |expr| {
        chart_call::string(expr).into_iter().for_each(|text| *expr = chart_call::text(&text));
        ControlFlow::Continue(())
    });
    call.name = format!("{MARK}SELECT * FROM {printed}");
    *factor = call.into_factor();
    Ok(Some(endpoint.def.id.0))
}

/// The view that a printed call stands for, and its query. Anybody can write such a name, so all is checked here.
///
/// # Errors
/// 42704, 42501, 22023.
pub(crate) fn resolve_call(
    ctx: &Arc<QueryContext>,
    path: &[String],
    reader: &Identity,
    printed: &str,
) -> Result<(ViewDef, Query)> {
    let query = parser::query(printed)?;
    let from = query.body.as_select().and_then(|select| select.from.first()).ok_or_else(report_usage)?;
    let EndpointCall { name, arguments, .. } = EndpointCall::of(&from.relation)?.ok_or_else(report_usage)?;
    let endpoint = load_endpoint(ctx, path, &name)?;
    authorize(reader, Action::UseObject(&endpoint.def))?;
    // An argument becomes a part of the owner's query, so it must name no column and no relation.
    for (_, value) in arguments.iter().filter(|(_, value)| chart_call::constant(value).is_none()) {
        sightline_context::routine::refuse_calls(ctx, value)?;
        plan_expr(ctx, value, &DFSchema::empty())?;
    }
    Ok((as_view(&endpoint.def), endpoint.bound(arguments, false)?))
}

/// Gives the columns of an endpoint's plan the names that its query shows.
pub(crate) fn name_columns(plan: LogicalPlan) -> Result<LogicalPlan> {
    let columns = plan.schema().columns().into_iter();
    let named = columns.map(|column| logical_expr::Expr::Column(column.clone()).alias(unhide(&column.name)));
    LogicalPlanBuilder::from(plan).project(named).and_then(LogicalPlanBuilder::build).map_err(from_datafusion)
}

fn load_endpoint(ctx: &QueryContext, path: &[String], name: &str) -> Result<Object> {
    Object::load(&find_in(ctx, path, ObjectKind::Endpoint, &split_name(name)?)?[0])
}

/// Plans the calls that [`prepare_call`] has seen.
#[derive(Debug)]
pub(crate) struct EndpointPlanner;

impl RelationPlanner for EndpointPlanner {
    fn plan_relation(
        &self,
        relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> datafusion::common::Result<RelationPlanning> {
        let Some(call) = EndpointCall::of(&relation).map_err(to_datafusion)? else {
            return Ok(RelationPlanning::Original(Box::new(relation)));
        };
        if !call.name.starts_with(MARK) {
            return Err(to_datafusion(report_usage()));
        }
        let view = context.context_provider().get_table_source(TableReference::bare(call.name.as_str()))?;
        let plan = view.get_logical_plan().ok_or_else(|| internal_datafusion_err!("an endpoint has no plan"))?;
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan.into_owned(), Some(call.alias)))))
    }
}
