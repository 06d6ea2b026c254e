//! The logical node that holds expressions which must be evaluated as they are written.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::logical_expr::{
    Expr, ExprSchemable, Extension, LogicalPlan, Projection, UserDefinedLogicalNodeCore, ident,
};
use sightline_syntax::column_names::hide;

use super::expr_acts;

/// What a node makes of its expressions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub(super) enum Task {
    /// Further columns, after those of the input.
    Append,
    /// Conditions, each of which sees only the rows that have passed those before it.
    Filter,
    /// The cells of VALUES, row after row. The input is one row without columns.
    Values,
    /// It has no expressions, and only keeps conditions from moving below it.
    Fence,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Evaluate {
    pub(super) task: Task,
    pub(super) exprs: Vec<Expr>,
    pub(super) input: Arc<LogicalPlan>,
    /// It takes the next row only when asked for one, because a LIMIT above it may be satisfied by then.
    pub(super) is_stepwise: bool,
    schema: DFSchemaRef,
}

impl Evaluate {
    /// For any task but [`Task::Values`].
    pub(super) fn new(task: Task, exprs: Vec<Expr>, input: Arc<LogicalPlan>) -> Result<Evaluate> {
        let mut schema = input.schema().clone();
        if task == Task::Append {
            let own = schema.iter().map(|(table, field)| Ok((table.cloned(), field.clone())));
            let fields = own.chain(exprs.iter().map(|expr| expr.to_field(&schema))).collect::<Result<_>>()?;
            schema = Arc::new(DFSchema::new_with_metadata(fields, schema.metadata().clone())?);
        }
        Ok(Evaluate { task, exprs, input, is_stepwise: false, schema })
    }

    pub(super) fn of_values(cells: Vec<Expr>, one_row: LogicalPlan, schema: DFSchemaRef) -> Evaluate {
        Evaluate { task: Task::Values, exprs: cells, input: Arc::new(one_row), is_stepwise: false, schema }
    }

    pub(super) fn of(node: &LogicalPlan) -> Option<&Evaluate> {
        let LogicalPlan::Extension(extension) = node else { return None };
        extension.node.as_any().downcast_ref()
    }

    pub(super) fn acts(&self) -> bool {
        self.exprs.iter().any(expr_acts)
    }

    pub(super) fn into_plan(self) -> LogicalPlan {
        LogicalPlan::Extension(Extension { node: Arc::new(self) })
    }
}

/// Collects expressions to compute as further columns of an input.
pub(super) struct NewColumns {
    taken: HashSet<String>,
    exprs: Vec<Expr>,
    label: &'static str,
}

impl NewColumns {
    pub(super) fn new(label: &'static str, input: &DFSchema) -> NewColumns {
        let taken = input.fields().iter().map(|field| field.name().clone()).collect();
        NewColumns { taken, exprs: Vec::new(), label }
    }

    /// Returns the column that will hold the value.
    pub(super) fn add(&mut self, value: Expr) -> Expr {
        let mut names = (self.exprs.len()..).map(|number| hide(self.label, number));
        let name = names.find(|name| self.taken.insert(name.clone())).expect("the names do not end");
        self.exprs.push(value.alias(&name));
        ident(name)
    }

    pub(super) fn append_to(self, input: Arc<LogicalPlan>) -> Result<Arc<LogicalPlan>> {
        if self.exprs.is_empty() {
            return Ok(input);
        }
        Ok(Arc::new(Evaluate::new(Task::Append, self.exprs, input)?.into_plan()))
    }
}

/// Moves the expressions that pass a test into an [`Evaluate`] below their projection.
pub(super) fn split_projection(mut projection: Projection, test: fn(&Expr) -> bool) -> Result<Projection> {
    let mut columns = NewColumns::new("effect", projection.input.schema());
    for (expr, (table, field)) in projection.expr.iter_mut().zip(projection.schema.iter()) {
        if test(expr) {
            *expr = columns.add(std::mem::take(expr)).alias_qualified(table.cloned(), field.name());
        }
    }
    projection.input = columns.append_to(projection.input)?;
    Ok(projection)
}

/// Drops the columns that have been added to a schema.
pub(super) fn keep_columns(input: Arc<LogicalPlan>, schema: &DFSchema) -> Result<LogicalPlan> {
    Projection::try_new(schema.columns().into_iter().map(Expr::Column).collect(), input).map(LogicalPlan::Projection)
}

impl PartialOrd for Evaluate {
    fn partial_cmp(&self, other: &Evaluate) -> Option<Ordering> {
        let order = (self.task, &self.exprs, &self.input).partial_cmp(&(other.task, &other.exprs, &other.input));
        order.filter(|order| order.is_ne() || self == other)
    }
}

impl UserDefinedLogicalNodeCore for Evaluate {
    fn name(&self) -> &'static str {
        "Evaluate"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.input]
    }

    fn schema(&self) -> &DFSchemaRef {
        &self.schema
    }

    fn expressions(&self) -> Vec<Expr> {
        self.exprs.clone()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let exprs = self.exprs.iter().map(|expr| expr.clone().unalias_nested().data.to_string()).collect::<Vec<_>>();
        write!(f, "Evaluate: {}=[{}]", format!("{:?}", self.task).to_lowercase(), exprs.join(", "))
    }

    fn with_exprs_and_inputs(&self, exprs: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Evaluate> {
        let input = inputs.swap_remove(0);
        let node = match self.task {
            Task::Values => Evaluate::of_values(exprs, input, self.schema.clone()),
            task => Evaluate::new(task, exprs, Arc::new(input))?,
        };
        Ok(Evaluate { is_stepwise: self.is_stepwise, ..node })
    }

    fn prevent_predicate_push_down_columns(&self) -> HashSet<String> {
        let passed =
            if matches!(self.task, Task::Append | Task::Filter) { self.input.schema().fields().len() } else { 0 };
        self.schema.fields()[passed..].iter().map(|field| field.name().clone()).collect()
    }

    fn necessary_children_exprs(&self, output_columns: &[usize]) -> Option<Vec<Vec<usize>>> {
        let width = self.input.schema().fields().len();
        Some(vec![output_columns.iter().copied().filter(|column| *column < width).collect()])
    }

    fn supports_limit_pushdown(&self) -> bool {
        matches!(self.task, Task::Append | Task::Fence)
    }
}
