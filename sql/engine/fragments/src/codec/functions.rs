//! Names the function of a call so that another node finds the same one.
//!
//! Many functions are made for one call, and their names do not tell them apart. Such a function is named by a hash of the
//! whole call, and looked up among the calls of a plan that the node has made from the query's text.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, LazyLock};

use arrow::datatypes::FieldRef;
use datafusion::common::cse::HashNode;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::execution::SessionStateDefaults;
use datafusion::functions_aggregate::sum::sum_udaf;
use datafusion::logical_expr::{
    AggregateUDF, Expr, LogicalPlan, ScalarUDF, Volatility, WindowFunctionDefinition, WindowUDF,
};
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, FunctionFamily};
use sightline_functions::aggregate::sum_in_order;
use sightline_passes::traverse::input_schema;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_plan::runtime::CachedSessionState;
use sightline_plan::{PlannerRuntime, SharedQuery};

use super::refuse;
use crate::hash_value;

#[derive(Clone, PartialEq, Eq, Hash)]
enum Function {
    Scalar(Arc<ScalarUDF>),
    Aggregate(Arc<AggregateUDF>),
    Window(Arc<WindowUDF>),
}

impl Function {
    fn of(call: &Expr) -> Option<Function> {
        Some(match call {
            Expr::ScalarFunction(call) => Function::Scalar(call.func.clone()),
            Expr::AggregateFunction(call) => Function::Aggregate(call.func.clone()),
            Expr::WindowFunction(call) => match &call.fun {
                WindowFunctionDefinition::AggregateUDF(function) => Function::Aggregate(function.clone()),
                WindowFunctionDefinition::WindowUDF(function) => Function::Window(function.clone()),
            },
            _ => return None,
        })
    }

    fn name(&self) -> &str {
        match self {
            Function::Scalar(function) => function.name(),
            Function::Aggregate(function) => function.name(),
            Function::Window(function) => function.name(),
        }
    }

    /// Identifies the instance. Equality does not, since many functions compare only their names.
    fn address(&self) -> *const () {
        match self {
            Function::Scalar(function) => Arc::as_ptr(function.inner()).cast(),
            Function::Aggregate(function) => Arc::as_ptr(function.inner()).cast(),
            Function::Window(function) => Arc::as_ptr(function.inner()).cast(),
        }
    }

    /// Whether its result depends on nothing but its arguments, the settings and the catalog.
    fn is_portable(&self) -> bool {
        static BOUND: LazyLock<HashSet<&str>> = LazyLock::new(|| {
            registry::entries::<FunctionFamily>().iter().flat_map(|family| family.names.clone()).collect()
        });
        let Function::Scalar(function) = self else { return true };
        function.signature().volatility != Volatility::Volatile
            && function.as_async().is_none()
            && !BOUND.contains(function.name())
    }
}

/// DataFusion's own functions, which rules call whatever is registered under their names.
static STOCK: LazyLock<Vec<Function>> = LazyLock::new(|| {
    let scalar = SessionStateDefaults::default_scalar_functions().into_iter().map(Function::Scalar);
    let aggregate = SessionStateDefaults::default_aggregate_functions().into_iter().map(Function::Aggregate);
    let window = SessionStateDefaults::default_window_functions().into_iter().map(Function::Window);
    scalar.chain(aggregate).chain(window).collect()
});

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum Name {
    #[prost(string, tag = "1")]
    Registered(String),
    /// A position in [`STOCK`].
    #[prost(uint64, tag = "2")]
    Stock(u64),
    /// The hash of a call.
    #[prost(uint64, tag = "3")]
    Planned(u64),
}

#[derive(Clone, prost::Message)]
pub(crate) struct FunctionName {
    #[prost(oneof = "Name", tags = "1, 2, 3")]
    name: Option<Name>,
}

impl FunctionName {
    /// Whether it can be resolved only with the query's text.
    pub(crate) fn is_planned(&self) -> bool {
        matches!(self.name, Some(Name::Planned(_)))
    }
}

/// The functions that both ends of a message know.
pub(crate) struct Functions {
    state: Arc<CachedSessionState>,
    /// By the hash of a call; none if that is ambiguous.
    planned: HashMap<u64, Option<Function>>,
}

impl Functions {
    /// `plan` was made from the query's text.
    pub(crate) fn new(ctx: &QueryContext, plan: Option<&LogicalPlan>) -> Result<Functions> {
        // An average that is moved below a join becomes this sum.
        let sum = Function::Aggregate(sum_in_order(sum_udaf()));
        let mut planned = HashMap::from([(hash_value(&sum), Some(sum))]);
        let (mut pending, mut seen) = (Vec::from_iter(plan.cloned()), HashSet::new());
        while let Some(plan) = pending.pop() {
            plan.apply_nested(|node| {
                if let LogicalPlan::TableScan(scan) = node {
                    let shared = SharedQuery::of(scan).filter(|query| seen.insert(query.id()));
                    pending.extend(shared.map(|query| query.plan().clone()));
                }
                let schema = find_visible_columns(node)?;
                node.apply_expressions(|expr| collect_calls(expr, &schema, &mut planned))
            })?;
        }
        Ok(Functions { state: PlannerRuntime::of(&ctx.database).state(&ctx.settings), planned })
    }

    /// None if `expr` is no call.
    pub(crate) fn name_function(&self, expr: &Expr, schema: &DFSchema) -> Result<Option<FunctionName>> {
        let Some(function) = Function::of(expr) else { return Ok(None) };
        let is_same = |other: &Function| other.address() == function.address();
        let name = if !function.is_portable() {
            return Err(refuse(function.name()));
        } else if self.find_registered(&function, function.name()).as_ref().is_some_and(is_same) {
            Name::Registered(function.name().to_owned())
        } else if let Some(position) = STOCK.iter().position(is_same) {
            Name::Stock(position as u64)
        } else {
            Name::Planned(hash_call(&function, expr, schema)?)
        };
        Ok(Some(FunctionName { name: Some(name) }))
    }

    /// Replaces the function of a call, and leaves any other expression as it is.
    pub(crate) fn restore_function(
        &self,
        expr: &mut Expr,
        names: &mut dyn Iterator<Item = &FunctionName>,
    ) -> Result<()> {
        let Some(kind) = Function::of(expr) else { return Ok(()) };
        let function = match names.next().and_then(|name| name.name.as_ref()) {
            Some(Name::Registered(name)) => self.find_registered(&kind, name),
            Some(Name::Stock(position)) => STOCK.get(*position as usize).cloned(),
            Some(Name::Planned(hash)) => self.planned.get(hash).cloned().flatten(),
            None => None,
        };
        match (expr, function) {
            (Expr::ScalarFunction(call), Some(Function::Scalar(function))) => call.func = function,
            (Expr::AggregateFunction(call), Some(Function::Aggregate(function))) => call.func = function,
            (Expr::WindowFunction(call), Some(Function::Aggregate(function))) => call.fun = function.into(),
            (Expr::WindowFunction(call), Some(Function::Window(function))) => call.fun = function.into(),
            _ => return Err(refuse("a function that the query's text does not call")),
        }
        Ok(())
    }

    fn find_registered(&self, kind: &Function, name: &str) -> Option<Function> {
        let state = &self.state.state;
        match kind {
            Function::Scalar(_) => state.scalar_functions().get(name).cloned().map(Function::Scalar),
            Function::Aggregate(_) => state.aggregate_functions().get(name).cloned().map(Function::Aggregate),
            Function::Window(_) => state.window_functions().get(name).cloned().map(Function::Window),
        }
    }
}

/// The columns that the expressions of a node can refer to.
pub(crate) fn find_visible_columns(node: &LogicalPlan) -> Result<DFSchemaRef> {
    match node {
        LogicalPlan::TableScan(scan) if !scan.filters.is_empty() => {
            DFSchema::try_from_qualified_schema(scan.table_name.clone(), &scan.source.schema()).map(Arc::new)
        }
        _ => Ok(input_schema(node)),
    }
}

fn collect_calls(
    expr: &Expr,
    schema: &DFSchema,
    calls: &mut HashMap<u64, Option<Function>>,
) -> Result<TreeNodeRecursion> {
    expr.apply(|part| {
        if let Some(function) = Function::of(part) {
            let known = calls.entry(hash_call(&function, part, schema)?).or_insert_with(|| Some(function.clone()));
            known.take_if(|known| *known != function);
        }
        Ok(TreeNodeRecursion::Continue)
    })
}

/// Covers all that a closure can have captured of its arguments. A column counts by its type, because the optimizer
/// generates other names on each node.
fn hash_call(function: &Function, call: &Expr, schema: &DFSchema) -> Result<u64> {
    // Aggregates are moved below joins, and then get other arguments.
    if !matches!(function, Function::Scalar(_)) {
        return Ok(hash_value(function));
    }
    let mut hasher = DefaultHasher::new();
    call.apply(|part| {
        match part {
            Expr::Column(column) => {
                hash_type(schema.maybe_index_of_column(column).map(|position| schema.field(position)), &mut hasher);
            }
            // Its plan is replaced by a stage.
            Expr::ScalarSubquery(query) => hash_type(query.subquery.schema().fields().first(), &mut hasher),
            Expr::Alias(_) => {}
            Expr::Literal(..) => part.hash(&mut hasher),
            _ => part.hash_node(&mut hasher),
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(hasher.finish())
}

fn hash_type(field: Option<&FieldRef>, hasher: &mut DefaultHasher) {
    field.map(|field| field.as_ref().clone().with_name("").with_nullable(true)).hash(hasher);
}
