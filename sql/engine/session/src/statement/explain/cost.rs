//! What a plan is expected to take and to give, by its statistics, in PostgreSQL's units. Nothing here plans by it; another server
//! that reads tables of ours does.

use std::fmt;

use datafusion::physical_plan::execution_plan::EmissionType;
use datafusion::physical_plan::{ExecutionPlan, StatisticsArgs, StatisticsContext};

/// What PostgreSQL assumes: so many rows through a node are one unit of cost, …
const ROWS_PER_UNIT: f64 = 100.0;
/// … a source that does not tell has so many rows, and a value of no fixed length so many bytes.
const ROWS_UNKNOWN: usize = 1000;
const WIDTH_UNKNOWN: usize = 32;

/// The estimates of one node, with all below it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cost {
    /// Before the first row.
    pub(super) startup: f64,
    pub(super) total: f64,
    pub(super) rows: usize,
    pub(super) width: usize,
}

impl Cost {
    /// Of a whole plan. If it `is_restricted`, its statistics describe hidden rows and are not used.
    pub(super) fn of(plan: &dyn ExecutionPlan, is_restricted: bool) -> Cost {
        let (rows, handled) =
            if is_restricted { (ROWS_UNKNOWN, ROWS_UNKNOWN) } else { rows(plan, &StatisticsContext::new()) };
        let total = handled as f64 / ROWS_PER_UNIT;
        let startup = if plan.properties().emission_type == EmissionType::Final { total } else { 0.0 };
        let width =
            plan.schema().fields().iter().map(|f| f.data_type().primitive_width().unwrap_or(WIDTH_UNKNOWN)).sum();
        Cost { startup, total, rows, width }
    }
}

/// The rows of a node, and their sum with those of all below.
fn rows(plan: &dyn ExecutionPlan, statistics: &StatisticsContext) -> (usize, usize) {
    let below = plan.children().into_iter().map(|child| rows(child.as_ref(), statistics)).collect::<Vec<_>>();
    let told = statistics.compute(plan, &StatisticsArgs::new()).ok().and_then(|s| s.num_rows.get_value().copied());
    let own = told.or(below.iter().map(|(rows, _)| *rows).max()).unwrap_or(ROWS_UNKNOWN).max(1);
    (own, below.iter().fold(own, |sum, (_, handled)| sum.saturating_add(*handled)))
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "(cost={:.2}..{:.2} rows={} width={})", self.startup, self.total, self.rows, self.width)
    }
}
