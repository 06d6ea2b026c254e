//! Operations on objects, on their runs and on their records.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;

use super::stage::{Reject, Stage, mistake, stale};
use crate::catalog::{ObjectDef, ObjectKind, TableDef};
use crate::error::SqlState;
use crate::format::job::{JobMessage, RunMessage};
use crate::format::object::ObjectMessage;
use crate::format::record::RecordMessage;
use crate::ids::{HIDDEN_SCHEMA, ObjectId, TableId};
use crate::jobs::{CHECKS_KEPT, Decision, Job, RUNS_KEPT, Run, RunEnd, RunStatus};
use crate::kv::key::{self, Kind};
use crate::kv::{Effect, Family};
use crate::records::{Record, RecordChange, RecordKey, RecordKind};

impl Stage<'_> {
    pub(super) fn create_object(&mut self, def: &ObjectDef) -> Result<(), Reject> {
        self.check_object(def)?;
        let def = ObjectDef { id: ObjectId(self.oid(def.id.0)?), ..def.clone() };
        self.insert_object(def);
        Ok(())
    }

    pub(super) fn put_object(&mut self, def: &ObjectDef) -> Result<(), Reject> {
        let Some(old) = self.catalog().object(def.id).cloned() else { return stale() };
        self.check_object(def)?;
        self.access_moves(def.id.0, old.owner, def.owner);
        self.insert_object(def.clone());
        if def.kind.has_progress() { self.fence_batches(def.id) } else { Ok(()) }
    }

    /// Raises the version of an object's progress, so that a batch that began under the old definition cannot commit.
    fn fence_batches(&mut self, id: ObjectId) -> Result<(), Reject> {
        let (records, key) = (self.records.as_ref().unwrap_or(&self.base.records), RecordKey::of_progress(id));
        let value = records.get(&key).map(|record| record.value.clone()).unwrap_or_else(|| Bytes::from_static(b"{}"));
        let change = records.change(key, Some(value));
        self.put_record(&change)
    }

    /// A segment or materialized view is called and owned as its table is.
    pub(super) fn follow_table(&mut self, table: &TableDef) {
        if let Some(old) = self.catalog().object(ObjectId(table.id.0)) {
            let (name, comment) = (table.name.clone(), table.comment.clone());
            let def = ObjectDef { schema: table.schema, name, owner: table.owner, comment, ..ObjectDef::clone(old) };
            self.insert_object(def);
        }
    }

    pub(super) fn drop_object(&mut self, id: ObjectId) -> Result<(), Reject> {
        let Some(def) = self.catalog().object(id).cloned() else { return stale() };
        self.check_no_dependents(id.0, &format!("{} {}", def.kind.noun(), def.name))?;
        let records = self.records.as_ref().unwrap_or(&self.base.records).clone();
        for (key, _) in RecordKind::ALL.into_iter().flat_map(|kind| records.of(kind, id)) {
            self.put_record(&records.change(key.clone(), None))?;
        }
        let own = def.hidden_name("");
        let hidden = self.catalog().tables_of(HIDDEN_SCHEMA).filter(|t| t.name.ends_with(&own)).map(|t| t.id);
        for table in hidden.collect::<Vec<_>>() {
            self.drop_table(table)?;
        }
        self.catalog_mut().objects.remove(&id);
        self.delete(Kind::Object, id.0);
        self.remove_attached(id.0);
        self.jobs.insert(id.0, None);
        for prefix in [self.job_key(id.0), self.runs_key(id.0)] {
            let end = key::end_of(&prefix);
            self.effects.push(Effect::DeleteRange(Family::State, prefix, end));
        }
        Ok(())
    }

    fn insert_object(&mut self, def: ObjectDef) {
        self.put(Kind::Object, def.id.0, ObjectMessage::from(&def).encode_to_vec());
        self.catalog_mut().objects.insert(def.id, Arc::new(def));
    }

    /// What it waits for is there, and no other has its name.
    fn check_object(&self, def: &ObjectDef) -> Result<(), Reject> {
        let catalog = self.catalog();
        if def.trigger.parents().iter().any(|p| catalog.object(*p).is_none()) || catalog.schema(def.schema).is_none() {
            return stale();
        }
        let named = catalog.objects_named(def.kind, def.schema, &def.name);
        if named.iter().any(|other| other.id != def.id && other.locale == def.locale) {
            return mistake(SqlState::DUPLICATE_OBJECT, format!("{} \"{}\" already exists", def.kind.noun(), def.name));
        }
        Ok(())
    }

    pub(super) fn put_record(&mut self, change: &RecordChange) -> Result<(), Reject> {
        let RecordChange { key, seen, value } = change;
        let is_lineage = key.kind == RecordKind::Lineage;
        let gone = match key.kind {
            RecordKind::PrivacyBudget => self.catalog().definitions.get_by_id(key.object.0).is_none(),
            RecordKind::Purge => false,
            RecordKind::Lineage => self.table(TableId(key.object.0)).is_none(),
            _ => key.object != ObjectId(0) && self.catalog().object(key.object).is_none(),
        };
        let records = self.records.get_or_insert_with(|| self.base.records.clone());
        if gone || !is_lineage && records.get(key).map_or(0, |record| record.version) != *seen {
            return stale();
        }
        if let Some(value) = value {
            let stored = key::record(self.base.group, self.base.tenant, key);
            records.0.insert(key.clone(), Record { version: seen + 1, value: value.clone() });
            self.effects.push(Effect::Put(Family::State, stored, RecordMessage::from(change).encode_to_vec()));
        } else {
            self.remove_record(key);
        }
        Ok(())
    }

    pub(super) fn remove_record(&mut self, key: &RecordKey) {
        self.records.get_or_insert_with(|| self.base.records.clone()).0.remove(key);
        self.effects.push(Effect::Delete(Family::State, key::record(self.base.group, self.base.tenant, key)));
    }

    /// Removes the lineage of a table that is about to be dropped.
    pub(super) fn drop_lineage(&mut self, table: TableId) -> Result<(), Reject> {
        let records = self.records.as_ref().unwrap_or(&self.base.records).clone();
        for (key, _) in records.of(RecordKind::Lineage, ObjectId(table.0)) {
            self.put_record(&records.change(key.clone(), None))?;
        }
        Ok(())
    }

    /// The runs of an object, as the command sees them.
    fn job(&self, object: u32) -> Option<&Arc<Job>> {
        match self.jobs.get(&object) {
            Some(changed) => changed.as_ref(),
            None => self.base.jobs.get(&object),
        }
    }

    pub(super) fn decide_runs(&mut self, decision: &Decision) -> Result<(), Reject> {
        let Decision { object, seen, epoch, decided, watched, failures, runs } = decision;
        if self.catalog().object(ObjectId(*object)).is_none() {
            return stale();
        }
        let mut job = self.job(*object).map(|j| Job::clone(j)).unwrap_or_default();
        if job.version != *seen || job.epoch > *epoch {
            return stale();
        }
        (job.epoch, job.watched, job.failures) = (*epoch, *watched, *failures);
        job.decided = job.decided.max(*decided);
        for run in runs {
            self.put_run(*object, &mut job, run.clone());
        }
        self.put_job(*object, job);
        Ok(())
    }

    pub(super) fn end_run(&mut self, end: &RunEnd) -> Result<(), Reject> {
        let Some(job) = self.job(end.object) else { return stale() };
        let Some(run) = job.runs.get(&end.number) else { return stale() };
        if run.status != RunStatus::Running || (run.attempt, run.epoch) != (end.attempt, end.epoch) {
            return stale();
        }
        let run = Run {
            status: end.status,
            reason: end.reason.clone(),
            not_before: end.not_before,
            ended_at: Some(end.at),
            rows: end.rows,
            sqlstate: end.sqlstate.clone(),
            message: end.message.clone(),
            ..Run::clone(run)
        };
        let mut job = Job { wake_at: end.wake_at, ..Job::clone(job) };
        if run.status == RunStatus::Succeeded {
            job.failures = 0;
            // A run that was asked for again later may stand for an earlier moment.
            let before = job.last_success.map_or(i64::MIN, |(scheduled_at, _)| scheduled_at);
            job.last_success = Some((run.scheduled_at.max(before), end.at));
        } else if run.status.is_failure() {
            job.failures = job.failures.saturating_add(1);
        }
        self.put_run(end.object, &mut job, run);
        self.put_job(end.object, job);
        Ok(())
    }

    fn put_run(&mut self, object: u32, job: &mut Job, run: Run) {
        let prefix = self.runs_key(object);
        let key = |number: u32| [prefix.as_slice(), &number.to_be_bytes()].concat();
        self.effects.push(Effect::Put(Family::State, key(run.number), RunMessage::from(&run).encode_to_vec()));
        job.put(run);
        let kind = self.catalog().object(ObjectId(object)).map(|def| def.kind);
        let forgotten = job.forget(if matches!(kind, Some(ObjectKind::Alert | ObjectKind::Probe)) {
            CHECKS_KEPT
        } else {
            RUNS_KEPT
        });
        self.effects.extend(forgotten.into_iter().map(|number| Effect::Delete(Family::State, key(number))));
    }

    fn put_job(&mut self, object: u32, mut job: Job) {
        job.version += 1;
        let key = self.job_key(object);
        self.effects.push(Effect::Put(Family::State, key, JobMessage::from(&job).encode_to_vec()));
        self.jobs.insert(object, Some(Arc::new(job)));
    }

    fn job_key(&self, object: u32) -> Vec<u8> {
        key::job(self.base.group, self.base.tenant, object)
    }

    fn runs_key(&self, object: u32) -> Vec<u8> {
        key::runs(self.base.group, self.base.tenant, object)
    }
}
