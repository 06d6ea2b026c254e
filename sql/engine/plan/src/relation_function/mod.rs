//! Functions in FROM that take a query: `f((query), name => column or constant, …)`.
//!
//! A feature registers a [`RelationFunction`]. It gets the [`RelationCall`] while DataFusion plans the statement, and returns
//! a plan over that of the query: SQL ([`RelationCall::expand`]), a [`Processor`] in Rust ([`RelationCall::process`]), or both.
//! The query stays part of the statement's plan, so privileges, policies and push-down apply to it as usual.

mod call;
mod exec;
mod node;
mod processor;

use std::fmt;
use std::sync::Arc;

use datafusion::logical_expr::LogicalPlan;
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use parking_lot::Mutex;
use sightline_context::feature_function::FeatureFunction;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint, Registry};
use sightline_context::{chart_call, relation_call};
use sightline_functions::error::to_datafusion;
pub use sightline_passes::coerce::unknown_literals::cast_to;
use sightline_syntax::parser::clause::with;
use sightline_types::error::{Error, Result};
use sqlparser::ast::TableFactor;

pub use self::call::{Input, RelationCall};
pub use self::exec::evaluate_constant;
pub use self::node::plan_processor;
pub use self::processor::{Feed, Processor, Run, Worker};
use crate::NameScope;
use crate::refine::NodePlanner;

/// The name of the relation `input` in an expansion. No user can write it.
const INPUT: &str = "\u{1}input";

/// As the last parameter of a function: it takes named arguments beyond its parameters.
pub const OTHER_ARGUMENTS: &str = "…";

/// A function in FROM that takes a query.
pub struct RelationFunction {
    /// With its schema, if it has one of its own.
    pub name: &'static str,
    /// A call passes them in this order, or by name. With [`OTHER_ARGUMENTS`] last, it may pass any other names.
    pub parameters: &'static [&'static str],
    /// How many of the first parameters a call must pass.
    pub required: usize,
    pub plan: fn(&mut RelationCall<'_>) -> Result<LogicalPlan>,
}

impl ExtensionPoint for RelationFunction {}

impl RelationFunction {
    /// Adds the function, with its entry in the reference.
    pub fn register(self, registry: &mut Registry, description: &'static str, example: &'static str) {
        let (required, optional) = self.parameters.split_at(self.required);
        let optional = if optional.is_empty() { String::new() } else { format!(" [, {}]", optional.join(", ")) };
        let syntax = format!("{}({}{optional})", self.name, required.join(", "));
        registry.add(FeatureFunction::relation(self.name).document(&syntax, description, example));
        registry.add(self);
    }
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(NodePlanner(Arc::new(node::Planner)));
}

/// Plans the calls of one query or view.
pub(crate) struct CallPlanner {
    ctx: Arc<QueryContext>,
    scope: NameScope,
    /// The inputs of the expansions that are being planned, innermost last.
    inputs: Mutex<Vec<LogicalPlan>>,
}

impl CallPlanner {
    pub(crate) fn new(ctx: &Arc<QueryContext>, scope: &NameScope) -> CallPlanner {
        CallPlanner { ctx: ctx.clone(), scope: scope.clone(), inputs: Mutex::default() }
    }
}

impl fmt::Debug for CallPlanner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CallPlanner").finish_non_exhaustive()
    }
}

impl RelationPlanner for CallPlanner {
    fn plan_relation(
        &self,
        relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> datafusion::common::Result<RelationPlanning> {
        if let TableFactor::Table { name, alias, args: None, .. } = &relation
            && with::is(name, INPUT)
            && let Some(input) = self.inputs.lock().last()
        {
            return Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(input.clone(), alias.clone()))));
        }
        let (
            Some((name, arguments)),
            TableFactor::Table { alias, with_ordinality, .. } | TableFactor::Function { alias, with_ordinality, .. },
        ) = (relation_call::find_call(&relation), &relation)
        else {
            return Ok(RelationPlanning::Original(Box::new(relation)));
        };
        if *with_ordinality {
            return Err(to_datafusion(Error::unsupported(format!("WITH ORDINALITY is not supported for {name}"))));
        }
        let function = registry::entries::<RelationFunction>().iter().find(|function| function.name == name);
        let function = function.ok_or_else(|| to_datafusion(Error::internal(format!("{name} has no planner"))))?;
        let columns = alias.as_ref().map_or(&[][..], |alias| &alias.columns);
        let mut call = RelationCall::bind(self, function, arguments, columns, context).map_err(to_datafusion)?;
        let plan = (function.plan)(&mut call).map_err(to_datafusion)?;
        let alias = alias.clone().unwrap_or_else(|| chart_call::alias(name.rsplit('.').next().unwrap_or(name)));
        if !alias.columns.is_empty() {
            let columns = plan.schema().columns();
            let plan = crate::relation::join_using::renamed(plan, columns, &alias)?;
            return Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, None))));
        }
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, Some(alias)))))
    }
}
