//! `sessions()`: one row for each run of an entity's events without a long pause.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Int64Array, RecordBatch, UInt64Array};
use arrow::compute::take;
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::{LogicalPlan, lit};
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{Events, copy_field};
use crate::clock::{Clock, read_times};

pub(super) fn register(registry: &mut Registry) {
    RelationFunction { name: "sessions", parameters: &["query", "entity", "time", "gap"], required: 3, plan }.register(
        registry,
        "One row for each session of each entity. See [Behaviour](behaviour.md#sessions).",
        "SELECT * FROM sessions((VALUES ('ann', 1), ('ann', 5), ('ann', 30)), column1, column2, gap => 10)",
    );
}

fn plan(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let events = Events::read(call)?;
    let sessions = Sessions { clock: events.clock };
    // As text it may be an interval or a number.
    let gap = call.setting("gap", &SqlType::Text)?.unwrap_or_else(|| lit("30 minutes"));
    let feed = Feed::Groups { keys: 1, order: 1, parallel: true };
    call.process(events.into_input(Vec::new())?, Vec::new(), vec![gap], feed, sessions)
}

#[derive(Debug)]
struct Sessions {
    clock: Clock,
}

impl Processor for Sessions {
    fn output_fields(&self, input: &Schema) -> Result<Vec<Field>> {
        Ok(vec![
            copy_field(input, 0, "entity"),
            copy_field(input, 1, "started_at"),
            copy_field(input, 1, "ended_at"),
            SqlType::BigInt.field("events", true),
        ])
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(Splitter { gap: self.clock.read_length(&run.settings[0], "gap")? }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

struct Splitter {
    gap: i64,
}

impl Worker for Splitter {
    fn push(&mut self, batch: &RecordBatch, entities: &[Range<usize>], run: &mut Run) -> Result<()> {
        let times = read_times(batch.column(1))?;
        let (mut first_rows, mut last_rows, mut counts) = (Vec::new(), Vec::new(), Vec::new());
        for rows in entities {
            let mut row = rows.start as u64;
            for session in times.values()[rows.clone()].chunk_by(|a, b| b.saturating_sub(*a) <= self.gap) {
                first_rows.push(row);
                row += session.len() as u64;
                last_rows.push(row - 1);
                counts.push(session.len() as i64);
            }
        }
        let (first_rows, last_rows) = (UInt64Array::from(first_rows), UInt64Array::from(last_rows));
        run.emit(vec![
            take(batch.column(0), &first_rows, None)?,
            take(batch.column(1), &first_rows, None)?,
            take(batch.column(1), &last_rows, None)?,
            Arc::new(Int64Array::from(counts)),
        ])
    }
}
