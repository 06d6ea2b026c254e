//! `TABLESAMPLE BERNOULLI (percent)`, which DataFusion's planner passes over. SYSTEM is the same: each row is drawn by itself.

use std::sync::Arc;

use arrow::array::AsArray;
use arrow::datatypes::{DataType, Float64Type};
use datafusion::common::{DFSchema, Result};
use datafusion::functions::math::random;
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use datafusion::logical_expr::{LogicalPlanBuilder, cast, lit};
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{TableFactor, TableSample, TableSampleKind};

use crate::inline_udf::{Body, Kernel};

/// Plans a table with the clause.
#[derive(Debug)]
pub struct Sample;

impl RelationPlanner for Sample {
    fn plan_relation(
        &self,
        mut relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        let sample = match &mut relation {
            TableFactor::Table { sample, .. } | TableFactor::Derived { sample, .. } => sample.take(),
            _ => None,
        };
        let Some(TableSampleKind::AfterTableAlias(sample) | TableSampleKind::BeforeTableAlias(sample)) = sample else {
            return Ok(RelationPlanning::Original(Box::new(relation)));
        };
        let TableSample { name: Some(_), quantity: Some(percent), seed: None, .. } = *sample else {
            return Err(to_datafusion(Error::unsupported(
                "TABLESAMPLE takes a method and a percentage, without REPEATABLE",
            )));
        };
        let checked: Body = Arc::new(|arrays| {
            match arrays[0].as_primitive::<Float64Type>().iter().all(|p| p.is_some_and(|p| (0.0..=100.0).contains(&p)))
            {
                true => Ok(arrays[0].clone()),
                false => Err(to_datafusion(Error::new(
                    SqlState::new("2202H"),
                    "sample percentage must be between 0 and 100",
                ))),
            }
        });
        let percent = cast(context.sql_to_expr(percent.value, &DFSchema::empty())?, DataType::Float64);
        let percent = Kernel::call("percentage", SqlType::Double.field_ref(""), vec![percent], checked);
        // The first condition is folded, so that an empty sample reads nothing.
        let drawn = percent.clone().gt(lit(0.0)).and((random().call(vec![]) * lit(100.0)).lt(percent));
        let plan = LogicalPlanBuilder::from(context.plan(relation)?).filter(drawn)?.build()?;
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, None))))
    }
}
