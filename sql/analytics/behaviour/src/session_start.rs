//! `session_start(time, gap) OVER (PARTITION BY …)`: when the session of each row began.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, UInt64Array};
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::Result;
use datafusion::logical_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion::logical_expr::{PartitionEvaluator, Signature, Volatility, WindowUDF, WindowUDFImpl};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;

use crate::build_call_error;
use crate::clock::{Clock, read_constant, read_times};

const SYNTAX: &str = "session_start(time, gap)";

pub(crate) fn register(registry: &mut Registry) {
    let function = WindowUDF::new_from_impl(SessionStart { signature: Signature::user_defined(Volatility::Immutable) });
    registry.add(FeatureFunction::window(function).document(
        SYNTAX,
        "The time of the first row of the row's session. A pause longer than the gap starts a session.",
        "SELECT t, session_start(t, 10) OVER (ORDER BY t) FROM (VALUES (1), (5), (30)) e (t)",
    ));
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct SessionStart {
    signature: Signature,
}

fn find_clock(types: &[DataType]) -> Result<Clock> {
    let clock = if let [time, _] = types { Clock::of(time) } else { None };
    clock.ok_or_else(|| {
        to_datafusion(build_call_error(SYNTAX).detail("The time must be a timestamp, a date or an integer."))
    })
}

impl WindowUDFImpl for SessionStart {
    fn name(&self) -> &str {
        "session_start"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        find_clock(types).map(|_| types.to_vec())
    }

    fn field(&self, args: WindowUDFFieldArgs) -> Result<FieldRef> {
        let ty = args.input_fields().first().map_or(DataType::Null, |time| time.data_type().clone());
        Ok(Arc::new(Field::new(args.name(), ty, true)))
    }

    fn partition_evaluator(&self, args: PartitionEvaluatorArgs) -> Result<Box<dyn PartitionEvaluator>> {
        let clock = find_clock(&Vec::from_iter(args.input_fields().iter().map(|field| field.data_type().clone())))?;
        let gap = read_constant(&args.input_exprs()[1], "gap").and_then(|gap| clock.read_length(&gap, "gap"));
        Ok(Box::new(Evaluator { gap: gap.map_err(to_datafusion)? }))
    }
}

#[derive(Debug)]
struct Evaluator {
    gap: i64,
}

impl PartitionEvaluator for Evaluator {
    fn evaluate_all(&mut self, args: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let times = read_times(&args[0]).map_err(to_datafusion)?;
        let mut order = Vec::from_iter((0..rows).filter(|row| times.is_valid(*row)));
        // The window usually has this order already, but the result does not depend on that.
        order.sort_unstable_by_key(|row| times.value(*row));
        let mut first_rows = vec![None; rows];
        for session in order.chunk_by(|a, b| times.value(*b).saturating_sub(times.value(*a)) <= self.gap) {
            session.iter().for_each(|row| first_rows[*row] = Some(session[0] as u64));
        }
        Ok(take(&args[0], &UInt64Array::from(first_rows), None)?)
    }
}
