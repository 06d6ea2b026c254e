//! Applies the rules that let a write succeed: counts their violations, and moves rows to the tables of dead letters.
//! The counts and the letters commit with the write.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use arrow::array::{AsArray, BooleanArray, RecordBatch};
use arrow::datatypes::DataType;
use futures::future::BoxFuture;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_session::dead_letters::{self, DeadLetter, Sender};
use sightline_session::exec::write::expect::Screen;
use sightline_session::exec::write::{OrphanPartsGuard, TableWriter};
use sightline_session::session::PendingWrite;
use sightline_storage::catalog::TableDef;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use super::rule::{Rule, compile_rules};
use super::views::{Counts, record_results};
use super::{OnViolation, find_table, refuse_definition};
use crate::row_errors::{evaluate_as, isolate_errors};

pub(super) fn open_screen(ctx: &Arc<QueryContext>, table: &Arc<TableDef>) -> Result<Option<Box<dyn Screen>>> {
    let rules = compile_rules(ctx, table, &|action| action != OnViolation::Fail)?;
    if rules.is_empty() {
        return Ok(None);
    }
    Ok(Some(Box::new(RuleScreen {
        ctx: ctx.clone(),
        table: table.clone(),
        rules: rules.into_iter().map(|rule| (rule, Counts::default())).collect(),
        writers: BTreeMap::new(),
        write_id: RandomState::new().hash_one((ctx.now_us, ctx.pid)),
        new_rows: 0,
    })))
}

/// Returns the positions of a letter's columns, if the rule's owner may store the dead letters of `subject` in `letters`.
pub(super) fn check_dead_letter_table(
    owner: &QueryContext,
    subject: &TableDef,
    letters: &TableDef,
) -> Result<Vec<usize>> {
    // Otherwise letters could go round in a circle.
    if dead_letters::find_targets(subject).is_ok() {
        return Err(refuse_definition("a table of dead letters cannot have dead letters of its own"));
    }
    let targets = dead_letters::find_targets(letters)?;
    authorize(&owner.identity, Action::Insert(letters)).map(|_| targets)
}

struct RuleScreen {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    rules: Vec<(Rule, Counts)>,
    /// For each table of dead letters, from its first letter on.
    writers: BTreeMap<TableId, TableWriter>,
    /// Makes the letters of this write differ from equal rows of other writes.
    write_id: u64,
    new_rows: u64,
}

/// Returns the rows that violate a rule, in order. A row for which the condition fails is among them, with that error.
fn find_violations(rule: &Rule, rows: &RecordBatch) -> Result<BTreeMap<usize, Option<Error>>> {
    rule.owner.limits.check()?;
    let mut violations = BTreeMap::new();
    let compute = |rows: &RecordBatch| evaluate_as(rule.holds.as_ref(), rows, &DataType::Boolean);
    let holds = isolate_errors(rows, &DataType::Boolean, &compute, &mut |row, error| {
        violations.insert(row, Some(error));
    })?;
    let holds = holds.as_boolean();
    if holds.false_count() > 0 {
        violations
            .extend(holds.iter().enumerate().filter(|(_, holds)| *holds == Some(false)).map(|(row, _)| (row, None)));
    }
    Ok(violations)
}

impl RuleScreen {
    async fn divert_rows(&mut self, rows: &RecordBatch) -> Result<Option<BooleanArray>> {
        let (mut stays, mut staying) = (vec![true; rows.num_rows()], rows.num_rows());
        for n in 0..self.rules.len() {
            let (rule, counts) = &mut self.rules[n];
            let OnViolation::DeadLetter(letters) = rule.action else { continue };
            let mut violations = find_violations(rule, rows)?;
            // A row goes to the first rule that rejects it.
            violations.retain(|row, _| std::mem::replace(&mut stays[*row], false));
            counts.add(staying, violations.len());
            staying -= violations.len();
            if !violations.is_empty() {
                let batch = self.build_letters(&self.rules[n].0, rows, violations)?;
                self.open_writer(n, letters)?.write(batch).await?;
            }
        }
        self.new_rows += rows.num_rows() as u64;
        Ok((staying < rows.num_rows()).then(|| BooleanArray::from(stays)))
    }

    fn open_writer(&mut self, rule: usize, letters: TableId) -> Result<&mut TableWriter> {
        Ok(match self.writers.entry(letters) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let owner = &self.rules[rule].0.owner;
                let letters = find_table(&owner.snapshot.catalog, letters)?;
                new.insert(TableWriter::new(owner, letters, check_dead_letter_table(owner, &self.table, letters)?)?)
            }
        })
    }

    fn build_letters(
        &self,
        rule: &Rule,
        rows: &RecordBatch,
        violations: BTreeMap<usize, Option<Error>>,
    ) -> Result<RecordBatch> {
        let (def, style, mut members) = (&rule.object.def, Style::default(), Vec::new());
        for (column, values) in self.table.columns.iter().zip(rows.columns()) {
            members.push((serde_json::Value::from(column.name.as_str()).to_string(), Cells::new(values, &column.ty)?));
        }
        let message = format!("new row for relation \"{}\" violates expectation \"{}\"", self.table.name, def.name);
        let letters = violations.into_iter().map(|(row, error)| DeadLetter {
            position: format!("row {} of write {:016x}", self.new_rows + row as u64 + 1, self.write_id),
            raw: write_json_object(&members, row, &style),
            error: error.unwrap_or_else(|| Error::new(SqlState::CHECK_VIOLATION, message.as_str())),
        });
        let sender = Sender { protocol: def.kind.noun(), name: &def.name, oid: def.id.0 };
        dead_letters::build_batch(&sender, &Vec::from_iter(letters), self.ctx.now_us)
    }

    async fn collect_writes(self) -> Result<PendingWrite> {
        let RuleScreen { ctx, table: _, mut rules, writers, write_id: _, new_rows: _ } = self;
        rules.retain(|(_, counts)| counts.violations > 0);
        let results = record_results(&ctx, "write", rules.iter().map(|(rule, counts)| (&rule.object, *counts)))?;
        let (mut all, mut guards) = (PendingWrite { ops: results, ..PendingWrite::default() }, Vec::new());
        for writer in writers.into_values() {
            let PendingWrite { ops, bytes, reservation } = writer.finish().await?.arrived;
            guards.push(OrphanPartsGuard::new(&ctx.database.engine, &ops));
            all.ops.extend(ops);
            all.bytes += bytes;
            match (&all.reservation, reservation) {
                (Some(own), Some(other)) => own.grow(other.free()),
                (None, other) => all.reservation = other,
                (Some(_), None) => {}
            }
        }
        guards.into_iter().for_each(OrphanPartsGuard::claim);
        rules.iter().for_each(|(rule, counts)| ctx.limits.push_notice_once(build_warning(rule, counts.violations)));
        Ok(all)
    }
}

/// `members` are the columns, with their names as JSON strings.
fn write_json_object(members: &[(String, Cells)], row: usize, style: &Style) -> Vec<u8> {
    let mut json = vec![b'{'];
    for (name, cells) in members {
        if json.len() > 1 {
            json.push(b',');
        }
        json.extend_from_slice(name.as_bytes());
        json.push(b':');
        cells.write_json(row, style, &mut json);
    }
    json.push(b'}');
    json
}

fn build_warning(rule: &Rule, violations: u64) -> Notice {
    let rows = if violations == 1 { "row violates" } else { "rows violate" };
    let message = format!("{violations} {rows} expectation \"{}\"", rule.object.def.name);
    let warning = Notice::warning(SqlState::new("01000"), message);
    match rule.action {
        OnViolation::DeadLetter(_) => warning.detail("Such rows are stored as dead letters instead."),
        OnViolation::Warn | OnViolation::Fail => warning,
    }
}

impl Screen for RuleScreen {
    fn divert<'a>(&'a mut self, rows: &'a RecordBatch) -> BoxFuture<'a, Result<Option<BooleanArray>>> {
        Box::pin(self.divert_rows(rows))
    }

    fn observe(&mut self, rows: &RecordBatch) -> Result<()> {
        for (rule, counts) in self.rules.iter_mut().filter(|(rule, _)| rule.action == OnViolation::Warn) {
            counts.add(rows.num_rows(), find_violations(rule, rows)?.len());
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> BoxFuture<'static, Result<PendingWrite>> {
        Box::pin((*self).collect_writes())
    }
}
