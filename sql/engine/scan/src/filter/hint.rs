//! Filters that a join or `ORDER BY … LIMIT` makes while it runs. The rows that they reject would be dropped above, so a scan may
//! apply them or not.
//!
//! Applying one pays if it removes enough rows; otherwise they are only tested twice. That is not known beforehand, so each is
//! tried, and tried again later if it did not pay.

use datafusion::common::Result;
use datafusion::physical_expr_common::physical_expr::{snapshot_generation, snapshot_physical_expr};

use super::Expr;

/// About what a row costs in the operators above, in the unit of [`COST`](super::range::COST).
const ROW_COST: f32 = 24.0;
/// What a row costs once the block has to be copied.
const COPY_COST: f32 = 4.0;
/// A filter that leaves at most this share of the rows pays whatever it costs.
const ALWAYS_PAYS: f32 = 1.0 / 3.0;
/// After a try that did not pay, so many blocks pass without one; after each further one twice as many, up to the limit.
const REST_FIRST: u32 = 4;
const REST_MAX: u32 = 64;

/// A predicate with a dynamic filter.
#[derive(Debug)]
pub(super) struct Hint {
    filter: Expr,
    generation: Option<u64>,
}

impl Hint {
    pub(super) fn new(filter: Expr) -> Hint {
        Hint { filter, generation: None }
    }

    /// The current predicate, if it has changed since the last call.
    pub(super) fn take_update(&mut self) -> Result<Option<Expr>> {
        let generation = Some(snapshot_generation(&self.filter));
        if std::mem::replace(&mut self.generation, generation) == generation {
            return Ok(None);
        }
        snapshot_physical_expr(self.filter.clone()).map(Some)
    }
}

/// When a conjunct of a hint is tried again.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Blocks until then.
    wait: u32,
    /// The length of the latest wait; 0 after a try that paid.
    rest: u32,
}

impl Pace {
    pub(super) fn is_due(&mut self) -> bool {
        let due = self.wait == 0;
        self.wait = self.wait.saturating_sub(1);
        due
    }

    /// Records a try, and returns whether it paid.
    pub(super) fn record(&mut self, pass_rate: f32, cost: f32) -> bool {
        let pays = pass_rate <= ALWAYS_PAYS || (1.0 - pass_rate) * ROW_COST > cost + COPY_COST;
        self.rest = if pays { 0 } else { (self.rest * 2).clamp(REST_FIRST, REST_MAX) };
        self.wait = self.rest;
        pays
    }
}
