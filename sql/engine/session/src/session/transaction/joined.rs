//! What a block has done in many small steps, in few operations. Whenever others have committed, all of it is laid over the new
//! state again: with an operation for each row that would be a hundred million steps for a block of ten thousand rows.

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use sightline_storage::command::Op;
use sightline_storage::table::Deletes;
use sightline_types::ids::TableId;

/// Rows that are joined: what has about so many is left as it is, so that a row is copied for a bounded time.
const ROWS_MAX: usize = 2048;

/// Operations that may change places with each other: each is worked out already, and only the order of rows in a table counts.
#[derive(Default)]
struct Waiting {
    pub(crate) rows: Vec<(TableId, u32, Vec<RecordBatch>)>,
    deletes: Vec<(TableId, Deletes)>,
}

impl Waiting {
    fn append(&mut self, table: TableId, version: u32, rows: RecordBatch) {
        match self.rows.iter_mut().find(|(t, v, _)| (*t, *v) == (table, version)) {
            Some((.., batches)) => batches.push(rows),
            None => self.rows.push((table, version, vec![rows])),
        }
    }

    fn delete(&mut self, table: TableId, rows: Deletes) {
        let Some((_, all)) = self.deletes.iter_mut().find(|(t, _)| *t == table) else {
            return self.deletes.push((table, rows));
        };
        all.hot |= rows.hot;
        all.own |= rows.own;
        for (path, positions) in rows.parts {
            *all.parts.entry(path).or_default() |= positions;
        }
    }

    /// Rows come first: some of them may be deleted.
    fn settle(&mut self, ops: &mut Vec<Op>) {
        for (table, version, batches) in std::mem::take(&mut self.rows) {
            ops.extend(joined(batches).into_iter().map(|rows| Op::Append { table, version, rows }));
        }
        ops.extend(std::mem::take(&mut self.deletes).into_iter().map(|(table, rows)| Op::Delete { table, rows }));
    }
}

/// The same rows in fewer batches.
fn joined(batches: Vec<RecordBatch>) -> Vec<RecordBatch> {
    let (mut all, mut some, mut rows) = (Vec::new(), Vec::new(), 0);
    for batch in batches {
        if rows + batch.num_rows() > ROWS_MAX {
            all.extend(one(std::mem::take(&mut some)));
            rows = 0;
        }
        rows += batch.num_rows();
        some.push(batch);
    }
    all.extend(one(some));
    all
}

/// What cannot be joined stays apart: that is right as well.
fn one(mut batches: Vec<RecordBatch>) -> Vec<RecordBatch> {
    if batches.len() > 1
        && let Ok(rows) = concat_batches(batches[0].schema_ref(), &batches)
    {
        batches = vec![rows];
    }
    batches
}

/// The same in fewer operations. Nothing crosses the `walls`, which are numbers of operations, in order, and are answered as they
/// are now. Deleted rows have all been found in one state.
pub fn join(ops: Vec<Op>, walls: &[usize]) -> (Vec<Op>, Vec<usize>) {
    let (mut fewer, mut waiting, mut moved) = (Vec::new(), Waiting::default(), Vec::with_capacity(walls.len()));
    // A load that was held against all rows stays beside its guard.
    let (mut apart, count) = (false, ops.len());
    for (at, op) in ops.into_iter().enumerate() {
        while walls.get(moved.len()).is_some_and(|wall| *wall <= at) {
            waiting.settle(&mut fewer);
            moved.push(fewer.len());
        }
        match op {
            Op::NewKeys { keys: Some(_), .. } => {
                apart = false;
                fewer.push(op);
            }
            Op::Append { table, version, rows } if !apart => waiting.append(table, version, rows),
            Op::Delete { table, rows } if !apart => waiting.delete(table, rows),
            other => {
                waiting.settle(&mut fewer);
                apart |= matches!(other, Op::NewKeys { .. });
                fewer.push(other);
            }
        }
    }
    waiting.settle(&mut fewer);
    debug_assert!(walls.iter().all(|wall| *wall <= count), "a savepoint behind what was done");
    moved.resize(walls.len(), fewer.len());
    (fewer, moved)
}
