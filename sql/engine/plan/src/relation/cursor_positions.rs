//! A query with the places of its rows behind its columns, for `WHERE CURRENT OF` and `FOR UPDATE`.

use std::sync::Arc;

use datafusion::catalog::TableProvider;
use datafusion::common::tree_node::Transformed;
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, Projection, ident};
use sightline_passes::walk::Walk;
use sightline_scan::Place;
use sightline_scan::table::Table;
use sightline_types::column::Column;
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use crate::Planned;
use crate::protect::barrier::Barrier;

/// Adds two columns, and answers of which table they tell: the one that goes by the name `locked`, or else the only one, whose rows
/// are merely picked. None if there is no such table: the query stays as it is.
pub fn add(planned: &mut Planned, locked: Option<&str>) -> Option<TableId> {
    let names = [Place::PART, Place::POSITION].map(|name| format!("{name} {}", planned.columns.len()));
    let (plan, table) = carried(&planned.plan, locked, &names)?;
    let places = names.map(|name| Column { name, ty: SqlType::BigInt, table: 0, number: 0, collation: None });
    planned.columns = planned.columns.iter().cloned().chain(places).collect();
    planned.plan = plan;
    Some(table)
}

fn carried(plan: &LogicalPlan, locked: Option<&str>, names: &[String; 2]) -> Option<(LogicalPlan, TableId)> {
    let is_meant = |name: &str| locked.is_none_or(|locked| locked == name);
    let below = match plan {
        LogicalPlan::TableScan(scan) if is_meant(scan.table_name.table()) => {
            let provider = source_as_provider(&scan.source).ok()?;
            let (rows, table) = match provider.downcast_ref::<Table>() {
                Some(table) => (table.with_places() as Arc<dyn TableProvider>, table.snapshot().def.id),
                None => super::ctid::add_places(provider.as_ref())?,
            };
            let rows = LogicalPlanBuilder::scan(scan.table_name.clone(), provider_as_source(rows), None).ok()?;
            let places = [ident(Place::PART).alias(&names[0]), ident(Place::POSITION).alias(&names[1])];
            let all = plan.schema().columns().into_iter().map(Expr::Column).chain(places);
            return Some((rows.project(all).ok()?.build().ok()?, table));
        }
        LogicalPlan::Projection(projection) => {
            let (input, table) = carried(&projection.input, locked, names)?;
            let places = input.schema().columns().into_iter().filter(|c| names.contains(&c.name));
            let all = projection.expr.iter().cloned().chain(places.map(Expr::Column)).collect();
            return Some((LogicalPlan::Projection(Projection::try_new(all, Arc::new(input)).ok()?), table));
        }
        LogicalPlan::SubqueryAlias(alias) if is_meant(alias.alias.table()) => None,
        LogicalPlan::Filter(_) | LogicalPlan::Limit(_) => locked,
        LogicalPlan::Extension(_) if Barrier::of(plan).is_some() => locked,
        LogicalPlan::Sort(_) | LogicalPlan::Join(_) if locked.is_some() => locked,
        _ => return None,
    };
    let mut found = None;
    let plan = plan.clone().map_children(|input| {
        Ok(match carried(&input, below, names).filter(|_| found.is_none()) {
            Some((input, table)) => {
                found = Some(table);
                Transformed::yes(input)
            }
            None => Transformed::no(input),
        })
    });
    Some((plan.ok()?.data.recompute_schema().ok()?, found?))
}
