//! The persisted form of runs: where an object's runs stand, each of them, and what is decided about them.

use super::{place, placed};
use crate::error::{Error, Result};
use crate::jobs::{Cause, Decision, Job, Run, RunEnd, RunStatus, Totals};

const CAUSES: [Cause; 5] = [Cause::Due, Cause::CatchUp, Cause::After, Cause::Manual, Cause::Change];
const STATUSES: [RunStatus; 9] = [
    RunStatus::Queued,
    RunStatus::Running,
    RunStatus::Succeeded,
    RunStatus::Failed,
    RunStatus::TimedOut,
    RunStatus::Cancelled,
    RunStatus::Lost,
    RunStatus::Skipped,
    RunStatus::Missed,
];

/// A [`Job`] without its runs.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct JobMessage {
    #[prost(uint64, tag = "1")]
    version: u64,
    #[prost(uint64, tag = "2")]
    epoch: u64,
    #[prost(sint64, tag = "3")]
    decided: i64,
    #[prost(uint32, tag = "4")]
    next_run: u32,
    #[prost(uint32, tag = "5")]
    failures: u32,
    #[prost(sint64, tag = "6")]
    forgotten: i64,
    #[prost(sint64, optional, tag = "7")]
    success_scheduled_at: Option<i64>,
    #[prost(sint64, optional, tag = "8")]
    success_ended_at: Option<i64>,
    #[prost(uint64, tag = "9")]
    succeeded: u64,
    #[prost(uint64, tag = "10")]
    failed: u64,
    #[prost(uint64, tag = "11")]
    skipped: u64,
    #[prost(uint64, tag = "12")]
    missed: u64,
    #[prost(uint64, tag = "13")]
    busy_us: u64,
    #[prost(fixed64, tag = "14")]
    watched: u64,
    #[prost(sint64, optional, tag = "15")]
    wake_at: Option<i64>,
}

/// A [`Run`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RunMessage {
    #[prost(uint32, tag = "1")]
    number: u32,
    #[prost(uint64, tag = "2")]
    graph: u64,
    #[prost(sint64, tag = "3")]
    scheduled_at: i64,
    #[prost(uint32, tag = "4")]
    cause: u32,
    #[prost(uint32, tag = "5")]
    status: u32,
    #[prost(string, optional, tag = "6")]
    reason: Option<String>,
    #[prost(uint64, tag = "7")]
    count: u64,
    #[prost(uint32, tag = "8")]
    attempt: u32,
    #[prost(uint32, tag = "9")]
    losses: u32,
    #[prost(uint64, tag = "10")]
    epoch: u64,
    #[prost(sint64, tag = "11")]
    queued_at: i64,
    #[prost(sint64, tag = "12")]
    not_before: i64,
    #[prost(sint64, optional, tag = "13")]
    started_at: Option<i64>,
    #[prost(sint64, optional, tag = "14")]
    ended_at: Option<i64>,
    #[prost(uint64, optional, tag = "15")]
    rows: Option<u64>,
    #[prost(string, optional, tag = "16")]
    sqlstate: Option<String>,
    #[prost(string, optional, tag = "17")]
    message: Option<String>,
    #[prost(uint32, tag = "18")]
    definition: u32,
    #[prost(bool, tag = "19")]
    beside: bool,
}

/// A [`Decision`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct DecisionMessage {
    #[prost(uint32, tag = "1")]
    object: u32,
    #[prost(uint64, tag = "2")]
    seen: u64,
    #[prost(uint64, tag = "3")]
    epoch: u64,
    #[prost(sint64, tag = "4")]
    decided: i64,
    #[prost(uint32, tag = "5")]
    failures: u32,
    #[prost(message, repeated, tag = "6")]
    runs: Vec<RunMessage>,
    #[prost(fixed64, tag = "7")]
    watched: u64,
}

/// A [`RunEnd`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RunEndMessage {
    #[prost(uint32, tag = "1")]
    object: u32,
    #[prost(uint32, tag = "2")]
    number: u32,
    #[prost(uint32, tag = "3")]
    attempt: u32,
    #[prost(uint64, tag = "4")]
    epoch: u64,
    #[prost(uint32, tag = "5")]
    status: u32,
    #[prost(string, optional, tag = "6")]
    reason: Option<String>,
    #[prost(sint64, tag = "7")]
    at: i64,
    #[prost(sint64, tag = "8")]
    not_before: i64,
    #[prost(uint64, optional, tag = "9")]
    rows: Option<u64>,
    #[prost(string, optional, tag = "10")]
    sqlstate: Option<String>,
    #[prost(string, optional, tag = "11")]
    message: Option<String>,
    #[prost(sint64, optional, tag = "12")]
    wake_at: Option<i64>,
}

impl From<&Job> for JobMessage {
    fn from(job: &Job) -> JobMessage {
        let Totals { succeeded, failed, skipped, missed, busy_us } = job.totals;
        JobMessage {
            version: job.version,
            epoch: job.epoch,
            decided: job.decided,
            watched: job.watched,
            wake_at: job.wake_at,
            next_run: job.next_run,
            failures: job.failures,
            forgotten: job.forgotten,
            success_scheduled_at: job.last_success.map(|(scheduled_at, _)| scheduled_at),
            success_ended_at: job.last_success.map(|(_, ended_at)| ended_at),
            succeeded,
            failed,
            skipped,
            missed,
            busy_us,
        }
    }
}

impl From<JobMessage> for Job {
    fn from(job: JobMessage) -> Job {
        let JobMessage { succeeded, failed, skipped, missed, busy_us, .. } = job;
        Job {
            version: job.version,
            epoch: job.epoch,
            decided: job.decided,
            watched: job.watched,
            wake_at: job.wake_at,
            next_run: job.next_run,
            failures: job.failures,
            forgotten: job.forgotten,
            last_success: job.success_scheduled_at.zip(job.success_ended_at),
            totals: Totals { succeeded, failed, skipped, missed, busy_us },
            runs: Default::default(),
        }
    }
}

impl From<&Run> for RunMessage {
    fn from(r: &Run) -> RunMessage {
        RunMessage {
            number: r.number,
            graph: r.graph,
            scheduled_at: r.scheduled_at,
            cause: place(&CAUSES, &r.cause),
            status: place(&STATUSES, &r.status),
            reason: r.reason.clone(),
            count: r.count,
            beside: r.beside,
            attempt: r.attempt,
            losses: r.losses,
            epoch: r.epoch,
            queued_at: r.queued_at,
            not_before: r.not_before,
            started_at: r.started_at,
            ended_at: r.ended_at,
            rows: r.rows,
            sqlstate: r.sqlstate.clone(),
            message: r.message.clone(),
            definition: r.definition,
        }
    }
}

impl TryFrom<RunMessage> for Run {
    type Error = Error;

    fn try_from(r: RunMessage) -> Result<Run> {
        Ok(Run {
            number: r.number,
            graph: r.graph,
            scheduled_at: r.scheduled_at,
            cause: placed(&CAUSES, r.cause, "a run")?,
            status: placed(&STATUSES, r.status, "a run")?,
            reason: r.reason,
            count: r.count,
            beside: r.beside,
            attempt: r.attempt,
            losses: r.losses,
            epoch: r.epoch,
            queued_at: r.queued_at,
            not_before: r.not_before,
            started_at: r.started_at,
            ended_at: r.ended_at,
            rows: r.rows,
            sqlstate: r.sqlstate,
            message: r.message,
            definition: r.definition,
        })
    }
}

impl From<&Decision> for DecisionMessage {
    fn from(d: &Decision) -> DecisionMessage {
        DecisionMessage {
            object: d.object,
            seen: d.seen,
            epoch: d.epoch,
            decided: d.decided,
            watched: d.watched,
            failures: d.failures,
            runs: d.runs.iter().map(RunMessage::from).collect(),
        }
    }
}

impl TryFrom<DecisionMessage> for Decision {
    type Error = Error;

    fn try_from(d: DecisionMessage) -> Result<Decision> {
        Ok(Decision {
            object: d.object,
            seen: d.seen,
            epoch: d.epoch,
            decided: d.decided,
            watched: d.watched,
            failures: d.failures,
            runs: d.runs.into_iter().map(Run::try_from).collect::<Result<_>>()?,
        })
    }
}

impl From<&RunEnd> for RunEndMessage {
    fn from(e: &RunEnd) -> RunEndMessage {
        RunEndMessage {
            object: e.object,
            number: e.number,
            attempt: e.attempt,
            epoch: e.epoch,
            status: place(&STATUSES, &e.status),
            reason: e.reason.clone(),
            at: e.at,
            not_before: e.not_before,
            wake_at: e.wake_at,
            rows: e.rows,
            sqlstate: e.sqlstate.clone(),
            message: e.message.clone(),
        }
    }
}

impl TryFrom<RunEndMessage> for RunEnd {
    type Error = Error;

    fn try_from(e: RunEndMessage) -> Result<RunEnd> {
        Ok(RunEnd {
            object: e.object,
            number: e.number,
            attempt: e.attempt,
            epoch: e.epoch,
            status: placed(&STATUSES, e.status, "the end of a run")?,
            reason: e.reason,
            at: e.at,
            not_before: e.not_before,
            wake_at: e.wake_at,
            rows: e.rows,
            sqlstate: e.sqlstate,
            message: e.message,
        })
    }
}
