//! Computes keys and arguments in an [`Evaluate`](super::node::Evaluate) node below their aggregate, window or sort.

use std::mem::take;
use std::sync::Arc;

use datafusion::common::metadata::FieldMetadata;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan, when};
use sightline_passes::walk::Walk;

use super::node::{NewColumns, keep_columns};

/// Moves the operands that pass a test. An argument is still computed only for the rows that pass its FILTER.
pub(super) fn compute_below(node: &LogicalPlan, test: fn(&Expr) -> bool) -> Result<LogicalPlan> {
    let input = Arc::new(node.inputs()[0].clone());
    let schema = input.schema().clone();
    let (filters, values) = (NewColumns::new("filter", &schema), NewColumns::new("effect", &schema));
    let (mut operands, names) = (Operands { filters, values, schema: &schema, test }, NamePreserver::new(node));
    let mut exprs = Vec::new();
    for expr in node.expressions() {
        let name = names.save(&expr);
        exprs.push(name.restore(expr.transform_down(|part| operands.extract(part))?.data));
    }
    let input = operands.values.append_to(operands.filters.append_to(input)?)?;
    match node.with_new_exprs(exprs, vec![Arc::unwrap_or_clone(input)])? {
        aggregate @ LogicalPlan::Aggregate(_) => Ok(aggregate),
        other => keep_columns(Arc::new(other), node.schema()),
    }
}

struct Operands<'a> {
    /// The FILTER clauses of those calls, which `values` read.
    filters: NewColumns,
    values: NewColumns,
    schema: &'a DFSchema,
    test: fn(&Expr) -> bool,
}

impl Operands<'_> {
    fn extract(&mut self, mut expr: Expr) -> Result<Transformed<Expr>> {
        if !(self.test)(&expr) {
            return Ok(Transformed::new(expr, false, TreeNodeRecursion::Jump));
        }
        match &mut expr {
            Expr::Alias(_) => return Ok(Transformed::no(expr)),
            Expr::GroupingSet(_) => {}
            Expr::AggregateFunction(call) => {
                let keys = call.params.order_by.iter_mut().map(|key| &mut key.expr);
                self.extract_arguments(call.params.args.iter_mut().chain(keys), call.params.filter.as_deref_mut())?;
            }
            Expr::WindowFunction(call) => {
                let params = &mut call.params;
                let keys = params.order_by.iter_mut().map(|key| &mut key.expr);
                self.extract_arguments(params.partition_by.iter_mut().chain(keys), None)?;
                self.extract_arguments(params.args.iter_mut(), params.filter.as_deref_mut())?;
            }
            value => *value = self.values.add(take(value)),
        }
        Ok(Transformed::new(expr, true, TreeNodeRecursion::Jump))
    }

    fn extract_arguments<'e>(
        &mut self,
        arguments: impl Iterator<Item = &'e mut Expr>,
        filter: Option<&mut Expr>,
    ) -> Result<()> {
        let passes = filter.map(|filter| {
            *filter = self.filters.add(take(filter));
            filter.clone()
        });
        // A sort key that repeats an argument is the same value.
        let mut known = Vec::<(Expr, Expr)>::new();
        for argument in arguments.filter(|argument| (self.test)(argument)) {
            if let Some((_, column)) = known.iter().find(|(written, _)| written == argument) {
                *argument = column.clone();
                continue;
            }
            let written = take(argument);
            *argument = self.values.add(match &passes {
                // CASE drops the metadata that holds the SQL type.
                Some(passes) => {
                    let metadata = FieldMetadata::from(written.to_field(self.schema)?.1.as_ref());
                    when(passes.clone(), written.clone()).end()?.alias_with_metadata("", Some(metadata))
                }
                None => written.clone(),
            });
            known.push((written, argument.clone()));
        }
        Ok(())
    }
}
