//! The UNION of a recursive query, for values that are equal though their bytes differ, such as `1.0` and `1.00`.
//!
//! DataFusion would take these for new rows, and a cycle that adds a zero in each round would never end. So its operator runs as
//! UNION ALL, and both terms drop the rows that either has returned before.

use std::collections::HashSet;
use std::fmt;
use std::sync::{Arc, Weak};

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::{FieldRef, SchemaRef};
use arrow::row::{RowConverter, SortField};
use datafusion::common::Result;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::recursive_query::RecursiveQueryExec;
use futures::StreamExt;
use parking_lot::Mutex;
use sightline_context::registry::PhysicalRule;
use sightline_functions::comparable::{comparable, is_plain};

use crate::node::{Batches, Execution, Operator, OperatorExec, defer, hold_memory};
use crate::{Expression, Plan};

/// What the set and the allocator add to each row.
const ROW_OVERHEAD: usize = 48;

/// Whether the node is a recursive UNION with such a column. DataFusion knows the two zeros of floats.
pub(crate) fn needs_keys(node: &Plan) -> bool {
    let needs_key = |field: &FieldRef| !is_plain(field) && !field.data_type().is_floating();
    node.downcast_ref::<RecursiveQueryExec>()
        .is_some_and(|query| query.is_distinct() && query.schema().fields().iter().any(needs_key))
}

/// Replaces a node that [`needs_keys`].
pub(crate) fn deduplicate_by_keys(node: Plan, bound_memory: &PhysicalRule) -> Result<Plan> {
    let Some(query) = node.downcast_ref::<RecursiveQueryExec>().filter(|_| needs_keys(&node)) else { return Ok(node) };
    let (schema, current) = (query.schema(), Arc::new(Mutex::new(Weak::new())));
    let wrap = |input: &Plan, role: Role| {
        let operator = NewRows { role, schema: schema.clone(), current: current.clone() };
        OperatorExec::create(input.clone(), Arc::new(operator), input.properties().clone(), bound_memory.clone())
    };
    let (first, next) = (wrap(query.static_term(), Role::Filter), wrap(query.recursive_term(), Role::Filter));
    let all = RecursiveQueryExec::try_new(query.name().to_owned(), schema.clone(), first, next, false)?;
    Ok(wrap(&(Arc::new(all) as Plan), Role::Owner))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// Above the query. It holds the rows that were seen for as long as one execution lasts.
    Owner,
    /// Above a term.
    Filter,
}

struct NewRows {
    role: Role,
    /// That of the query, whose fields have the SQL types.
    schema: SchemaRef,
    current: Arc<Mutex<Weak<Mutex<SeenRows>>>>,
}

struct SeenRows {
    keys: HashSet<Box<[u8]>>,
    memory: MemoryReservation,
}

impl NewRows {
    fn select_new(&self, batch: RecordBatch) -> Result<RecordBatch> {
        let Some(seen) = self.current.lock().upgrade() else { return Ok(batch) };
        let columns = batch.columns().iter().zip(self.schema.fields()).map(|(column, field)| comparable(column, field));
        let columns = columns.collect::<Result<Vec<_>>>()?;
        let fields = columns.iter().map(|column| SortField::new(column.data_type().clone())).collect();
        let rows = RowConverter::new(fields)?.convert_columns(&columns)?;
        let (mut seen, mut bytes, mut is_new) = (seen.lock(), 0, Vec::with_capacity(batch.num_rows()));
        for row in &rows {
            let is_inserted = seen.keys.insert(row.data().into());
            bytes += if is_inserted { row.data().len() + ROW_OVERHEAD } else { 0 };
            is_new.push(is_inserted);
        }
        seen.memory.try_grow(bytes)?;
        Ok(filter_record_batch(&batch, &BooleanArray::from(is_new))?)
    }
}

impl fmt::Display for NewRows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.role == Role::Owner { "holds the keys" } else { "drops known rows" })
    }
}

impl Operator for NewRows {
    fn name(&self) -> &'static str {
        "NewRowsExec"
    }

    fn list_expressions(&self) -> Vec<Expression> {
        Vec::new()
    }

    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches> {
        let execution = execution.clone();
        vec![defer(async move {
            if self.role == Role::Filter {
                return Ok(execution.read_input(0)?.map(move |batch| self.select_new(batch?)).boxed());
            }
            let memory = MemoryConsumer::new("recursive UNION").register(execution.context.memory_pool());
            let seen = Arc::new(Mutex::new(SeenRows { keys: HashSet::new(), memory }));
            *self.current.lock() = Arc::downgrade(&seen);
            Ok(hold_memory(execution.read_input(0)?, seen))
        })]
    }
}
