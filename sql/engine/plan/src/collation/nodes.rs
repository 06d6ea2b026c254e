//! Derives the collations of the columns of each node of a plan, from the scans upwards.

use std::sync::Arc;

use datafusion::catalog::cte_worktable::CteWorkTable;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::{Aggregate, Distinct, Expr, LogicalPlan, Projection, TableScan};
use sightline_context::collation::is_collatable;
use sightline_context::query::Relation;
use sightline_context::resolve::find_known;
use sightline_passes::coerce::unknown_literals::is_set_operation;
use sightline_passes::interrupt::check_interrupt;
use sightline_passes::walk::Walk;
use sightline_storage::catalog::TableDef;
use sightline_types::sql_type::SqlType;

use super::derivation::Derivation;
use super::keys::{decode_key, is_key_type};
use super::seal::{read_seal, remove_seal};
use super::{Collations, Inputs, Lowering, list_table_collations};
use crate::find_scanned_table;
use crate::relation::ctid;
use crate::subquery::materialized_cte;

type Lowered = (LogicalPlan, Vec<Derivation>);

impl Lowering<'_> {
    pub(super) fn lower_plan(&mut self, plan: LogicalPlan) -> Result<Lowered> {
        check_interrupt()?;
        let plan = match remove_seal(plan) {
            (plan, Some(collations)) => return Ok((plan, derive_columns(collations))),
            (plan, None) => plan,
        };
        let is_join = matches!(&plan, LogicalPlan::Join(join) if !is_set_operation(join));
        let mut recursion =
            if let LogicalPlan::RecursiveQuery(query) = &plan { Some(query.name.clone()) } else { None };
        let (mut inputs, depths) = (Vec::new(), (self.outer.len(), self.recursions.len()));
        let node = plan.map_children(|input| {
            let (input, columns) = self.lower_plan(input)?;
            let lowered = Inputs { schema: input.schema().clone(), columns };
            // The second input can read the first: by LATERAL, or as the working table.
            self.outer.extend(is_join.then(|| lowered.clone()));
            self.recursions.extend(recursion.take().map(|name| (name, leave_query(&lowered.columns))));
            inputs.push(lowered);
            Ok(Transformed::yes(input))
        })?;
        self.outer.truncate(depths.0);
        self.recursions.truncate(depths.1);
        self.lower_node(node.data, &inputs)
    }

    fn lower_node(&mut self, mut node: LogicalPlan, inputs: &[Inputs]) -> Result<Lowered> {
        let columns = match &mut node {
            LogicalPlan::TableScan(scan) => self.derive_scan(scan),
            LogicalPlan::SubqueryAlias(_) | LogicalPlan::Subquery(_) | LogicalPlan::RecursiveQuery(_) => {
                leave_query(&inputs[0].columns)
            }
            LogicalPlan::Union(_) => self.combine_rows(inputs.iter().map(|input| &input.columns[..]))?,
            LogicalPlan::Join(join) if is_set_operation(join) => {
                self.combine_rows(inputs.iter().map(|input| &input.columns[..]))?
            }
            LogicalPlan::Unnest(unnest) => unnest.dependency_indices.iter().map(|n| inputs[0].columns[*n]).collect(),
            LogicalPlan::Sort(sort) => {
                sort.expr.iter_mut().try_for_each(|key| self.lower_sort_key(&mut key.expr, &inputs[0]))?;
                inputs[0].columns.clone()
            }
            LogicalPlan::Distinct(Distinct::On(on)) => {
                for key in on.on_expr.iter_mut().chain(on.sort_expr.iter_mut().flatten().map(|key| &mut key.expr)) {
                    self.lower_sort_key(key, &inputs[0])?;
                }
                let (names, mut columns) = (NamePreserver::new_for_projection(), Vec::new());
                for item in &mut on.select_expr {
                    *item = self.lower_named(std::mem::take(item), &names, &inputs[0], &mut columns)?;
                }
                columns
            }
            LogicalPlan::Values(values) => {
                let (inputs, mut cells) = (merge_inputs(inputs), Vec::new());
                for cell in values.values.iter_mut().flatten() {
                    let derived;
                    (*cell, derived) = self.lower_expr(std::mem::take(cell), &inputs)?;
                    cells.push(derived);
                }
                leave_query(&self.combine_rows(cells.chunks(values.schema.fields().len().max(1)))?)
            }
            // Its input may have lost the number of the grouping set.
            LogicalPlan::Window(_) => return self.lower_expressions(node.recompute_schema()?, &inputs[0]),
            _ => return self.lower_expressions(node, &merge_inputs(inputs)),
        };
        Ok((node, columns))
    }

    /// Lowers an expression under its old name, and appends its collation to `derived`.
    fn lower_named(
        &mut self,
        expr: Expr,
        names: &NamePreserver,
        inputs: &Inputs,
        derived: &mut Vec<Derivation>,
    ) -> Result<Expr> {
        let name = names.save(&expr);
        let (expr, own) = self.lower_expr(expr, inputs)?;
        derived.push(own);
        Ok(name.restore(expr))
    }

    fn lower_expressions(&mut self, node: LogicalPlan, inputs: &Inputs) -> Result<Lowered> {
        let (names, schema, mut derived) = (NamePreserver::new(&node), node.schema().clone(), Vec::new());
        let node = node
            .map_expressions(|expr| self.lower_named(expr, &names, inputs, &mut derived).map(Transformed::yes))?
            .data;
        let passed =
            || Vec::from_iter(schema.columns().iter().map(|column| inputs.find_column(column).unwrap_or_default()));
        let columns = match &node {
            LogicalPlan::Projection(_) => derived,
            LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) => {
                // The expressions make the last columns. A grouping set counts as one, and meets the column that numbers it.
                let mut columns = passed();
                for ((column, field), own) in
                    columns.iter_mut().zip(schema.fields()).rev().zip(derived.into_iter().rev())
                {
                    *column = if is_collatable(&SqlType::of_field(field)) { own } else { Derivation::Default };
                }
                return decode_results(node.recompute_schema()?, &schema, columns);
            }
            _ => passed(),
        };
        Ok((node, columns))
    }

    /// Combines the rows of VALUES, or the branches of a set operation, column by column.
    fn combine_rows<'r>(&self, mut rows: impl Iterator<Item = &'r [Derivation]>) -> Result<Vec<Derivation>> {
        let first = rows.next().unwrap_or_default().to_vec();
        rows.try_fold(first, |all, row| {
            all.iter().zip(row).map(|(left, right)| self.combine(&[*left, *right])).collect()
        })
    }

    fn derive_scan(&self, scan: &TableScan) -> Vec<Derivation> {
        let found = match &source_as_provider(&scan.source) {
            Ok(provider) if let Some(table) = provider.downcast_ref::<CteWorkTable>() => {
                self.recursions.iter().rfind(|(name, _)| name == table.name()).map(|(_, columns)| columns.clone())
            }
            Ok(provider) if let Some(query) = materialized_cte::inside(provider.as_ref()) => {
                read_seal(query).map(derive_columns)
            }
            _ => {
                self.find_table(scan).map(|table| derive_columns(list_table_collations(&table, &scan.projected_schema)))
            }
        };
        let mut columns = found.unwrap_or_default();
        columns.resize(scan.projected_schema.fields().len(), Derivation::Default);
        columns
    }

    fn find_table(&self, scan: &TableScan) -> Option<Arc<TableDef>> {
        if let Some(id) = find_scanned_table(scan) {
            return self.ctx.snapshot.catalog.table(id).cloned();
        }
        // Rows in memory, a table with its `ctid`, or a materialized view without data.
        let name = ctid::asked(&scan.table_name).map_or_else(|| scan.table_name.to_vec(), |(table, _)| table.to_vec());
        match find_known(self.ctx, self.search_path, &name) {
            Ok(Relation::Table(table)) => Some(table),
            _ => self.ctx.given_named(scan.table_name.table()).map(|given| given.def.clone()),
        }
    }
}

fn derive_columns(collations: Collations) -> Vec<Derivation> {
    collations.into_iter().map(Derivation::from_column).collect()
}

fn leave_query(columns: &[Derivation]) -> Vec<Derivation> {
    columns.iter().map(|column| column.leave_query()).collect()
}

fn merge_inputs(inputs: &[Inputs]) -> Inputs {
    if let [only] = inputs {
        return only.clone();
    }
    let mut merged = DFSchema::empty();
    inputs.iter().for_each(|input| merged.merge(&input.schema));
    let find = |column| inputs.iter().find_map(|input| input.find_column(&column)).unwrap_or_default();
    Inputs { columns: merged.columns().into_iter().map(find).collect(), schema: Arc::new(merged) }
}

/// Turns the results of aggregates that have become keys back into the types of `original`.
fn decode_results(node: LogicalPlan, original: &DFSchema, mut derived: Vec<Derivation>) -> Result<Lowered> {
    let mut columns = Vec::from_iter(node.schema().columns().into_iter().map(Expr::Column));
    for ((column, now), before) in columns.iter_mut().zip(node.schema().fields()).zip(original.fields()) {
        if is_key_type(now.data_type()) && is_collatable(&SqlType::of_field(before)) {
            *column = decode_key(std::mem::take(column), before).alias(before.name());
        }
    }
    if columns.iter().all(|column| matches!(column, Expr::Column(_))) {
        return Ok((node, derived));
    }
    // DataFusion drops this column when it computes `grouping`.
    if let Some(position) = original.index_of_column_by_name(None, Aggregate::INTERNAL_GROUPING_ID) {
        columns.remove(position);
        derived.remove(position);
    }
    Ok((LogicalPlan::Projection(Projection::try_new(columns, Arc::new(node))?), derived))
}
