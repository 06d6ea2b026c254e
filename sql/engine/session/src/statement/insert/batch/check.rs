//! Finds the rows of a batch that cannot be stored, so that they do not fail the others.

use arrow::array::{Array, RecordBatch, UInt32Array};
use arrow::compute::kernels::cmp::distinct;
use arrow::compute::{and, is_not_null};
use roaring::RoaringBitmap;
use sightline_context::login::Scope;
use sightline_context::masking::list_masked;
use sightline_context::query::run_blocking;
use sightline_integrity::verify::find_orphans;
use sightline_macros::boxed;
use sightline_plan::column_default;
use sightline_syntax::parser::conflict::{Conflict, Target};
use sightline_types::error::{Error, Result, SqlState};

use super::super::upsert::Upsert;
use super::{BatchWriter, OnConflict, build_insert};
use crate::exec::write::StoredRows;

/// Checking more rows would hold up an async thread.
const INLINE_ROWS_MAX: usize = 1 << 14;

pub enum Verdict {
    /// The rows in the table's columns.
    Valid(RecordBatch),
    /// The positions of invalid rows, with the reasons. The other rows need another check.
    Invalid(Vec<(usize, Error)>),
}

impl BatchWriter {
    /// [Shapes](BatchWriter::shape) rows with distinct keys as they will be after a merge. A NULL stands for an omitted value.
    /// The search for invalid rows ends at `faults_max`.
    ///
    /// # Errors
    /// 42501 from a row policy; those of reading the table.
    #[boxed]
    pub async fn check(
        &mut self,
        records: &RecordBatch,
        suspects: &[u32],
        on_conflict: OnConflict,
        faults_max: usize,
    ) -> Result<Verdict> {
        let keys = self.key_positions.iter().filter_map(|at| self.targets.iter().position(|target| target == at));
        let keys = records.project(&keys.collect::<Vec<_>>())?;
        let has_keys = self.may_have_keys(&keys, UInt32Array::from(suspects.to_vec())).await?;
        self.has_keys = Some(has_keys);
        let merges = has_keys && on_conflict == OnConflict::Merge;
        let is_restricted = merges && !self.may_merge(self.ctx.identity.scope, records)?;
        self.merges = Some(merges && !is_restricted);
        let is_long = records.num_rows() > INLINE_ROWS_MAX;
        let mut shaped = run_blocking(is_long, || self.writer.shape_sparse(records, None));
        let mut stored = None;
        if merges && (is_restricted || shaped.as_ref().is_err_and(is_row_error) || self.depends_on_stored()) {
            let insert = build_insert(&self.ctx, &self.table)?;
            let upsert = Upsert { table: &self.table, insert: &insert, conflict: build_skip() };
            stored = Box::pin(upsert.read_stored(&self.ctx, &self.key, keys)).await?;
        }
        if stored.is_some() {
            shaped = run_blocking(is_long, || self.writer.shape_sparse(records, stored.as_ref()));
        }
        // The scope `ingest` adds data, which includes the values that a stored row lacks.
        let may_fill = is_restricted && self.may_merge(Scope::Write, records)?;
        let rows = match shaped {
            Err(error) if is_row_error(&error) => {
                let mut faults = run_blocking(true, || self.find_invalid(records, stored.as_ref(), faults_max))?;
                // The name of a constraint would tell something about the stored values.
                if let Some(stored) = stored.filter(|_| is_restricted && !may_fill) {
                    let found = faults.iter_mut().filter(|(row, _)| stored.is_found.value(*row));
                    found.for_each(|(_, error)| *error = refuse_change());
                }
                return if faults.is_empty() { Err(error) } else { Ok(Verdict::Invalid(faults)) };
            }
            shaped => shaped?,
        };
        if let Some(stored) = stored.filter(|_| is_restricted) {
            let (changed, replaced) = self.find_changes(records, &rows, &stored)?;
            self.merges = Some(!changed.is_empty());
            let refused = if may_fill { replaced } else { changed };
            if !refused.is_empty() {
                return Ok(refuse_rows(refused.into_iter().take(faults_max), refuse_change));
            }
        }
        for index in self.table.unique_indexes().filter(|index| index.id != self.key.id).collect::<Vec<_>>() {
            let insert = build_insert(&self.ctx, &self.table)?;
            let upsert = Upsert { table: &self.table, insert: &insert, conflict: build_skip() };
            let duplicates = Box::pin(upsert.find_duplicates(&self.ctx, (&self.key, index), &rows)).await?;
            if !duplicates.is_empty() {
                let message = format!("duplicate key value violates unique constraint \"{}\"", index.name);
                let refuse = || Error::new(SqlState::new("23505"), message.clone());
                return Ok(refuse_rows(duplicates.into_iter().take(faults_max), refuse));
            }
        }
        let orphans = Box::pin(find_orphans(&self.ctx, &self.table, &rows, faults_max)).await?;
        Ok(if orphans.is_empty() { Verdict::Valid(rows) } else { Verdict::Invalid(orphans) })
    }

    /// Whether a row that is valid by itself can become invalid in a merge, or can replace a stored value with a default.
    fn depends_on_stored(&self) -> bool {
        !self.table.checks.is_empty()
            || self.table.unique_indexes().count() > 1
            || self.table.columns.iter().any(|column| column.generated.is_some())
            || self.targets.iter().any(|at| column_default(&self.ctx, &self.table.columns[*at]).is_some())
    }

    /// Finds the invalid rows by halving.
    fn find_invalid(
        &mut self,
        records: &RecordBatch,
        stored: Option<&StoredRows>,
        faults_max: usize,
    ) -> Result<Vec<(usize, Error)>> {
        let (mut pending, mut faults) = (vec![(0, records.num_rows())], Vec::new());
        while let Some((start, count)) = pending.pop().filter(|_| faults.len() < faults_max) {
            self.ctx.limits.check()?;
            let stored = stored.map(|stored| stored.slice(start, count));
            match self.writer.shape_sparse(&records.slice(start, count), stored.as_ref()) {
                Ok(_) => {}
                Err(error) if !is_row_error(&error) => return Err(error),
                Err(error) if count == 1 => faults.push((start, error)),
                Err(_) => pending.extend([(start + count / 2, count - count / 2), (start, count / 2)]),
            }
        }
        Ok(faults)
    }

    /// The rows that change their stored row, and those of them that replace a value. A masked value never counts as equal, so
    /// that it cannot be guessed.
    fn find_changes(
        &self,
        records: &RecordBatch,
        rows: &RecordBatch,
        stored: &StoredRows,
    ) -> Result<(RoaringBitmap, RoaringBitmap)> {
        let masked = list_masked(&self.ctx, &self.table, &self.ctx.identity);
        let (mut changed, mut replaced) = (RoaringBitmap::new(), RoaringBitmap::new());
        for (sent, at) in records.columns().iter().zip(&self.targets).filter(|(_, at)| !self.key_positions.contains(at))
        {
            let (old, is_masked) = (&stored.columns[*at], masked.contains(&self.table.columns[*at].id));
            let is_set = and(&is_not_null(sent)?, &stored.is_found)?;
            let differs = if is_masked { is_set } else { and(&is_set, &distinct(rows.column(*at), old)?)? };
            for row in differs.values().set_indices() {
                changed.insert(row as u32);
                replaced.extend((is_masked || old.is_valid(row)).then_some(row as u32));
            }
        }
        Ok((changed, replaced))
    }

    /// The error of one of the rows that were combined for a [check](BatchWriter::check), if no other row could have cured it.
    pub fn find_own_error(&mut self, record: &RecordBatch) -> Option<Error> {
        let error = self.writer.shape_sparse(record, None).err();
        error.filter(|error| is_row_error(error) && error.code() != SqlState::NOT_NULL_VIOLATION)
    }
}

pub(super) fn build_skip() -> Conflict<'static> {
    Conflict { target: Target::All, assignments: None, selection: None, place: None }
}

fn is_row_error(error: &Error) -> bool {
    matches!(&error.code().as_str()[..2], "22" | "23")
}

fn refuse_rows(rows: impl Iterator<Item = u32>, refuse: impl Fn() -> Error) -> Verdict {
    Verdict::Invalid(rows.map(|row| (row as usize, refuse())).collect())
}

fn refuse_change() -> Error {
    let message = "permission denied to change the stored point with these tags and this time";
    Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
}
