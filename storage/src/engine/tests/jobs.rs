//! Schedules and their runs: who may decide, and what survives.

use super::*;
use crate::catalog::{JobOptions, ObjectDef, Overlap, Required, Trigger};
use crate::ids::ObjectId;
use crate::jobs::{Cause, Decision, Job, RUNS_KEPT, Run, RunEnd, RunStatus};

fn schedule(name: &str, trigger: Trigger) -> ObjectDef {
    ObjectDef {
        id: ObjectId(0),
        schema: PUBLIC_SCHEMA,
        name: name.to_string(),
        owner: SUPERUSER,
        trigger,
        kind: Default::default(),
        locale: String::new(),
        user: None,
        clauses: "SELECT 1".to_string(),
        named: Vec::new(),
        reads: Vec::new(),
        search_path: vec!["public".to_string()],
        time_zone: "UTC".to_string(),
        options: JobOptions::default(),
        paused: None,
        since: 0,
        version: 1,
        created_at: 0,
        comment: None,
    }
}

fn run(number: u32, status: RunStatus) -> Run {
    let queued = Run::queued(number, i64::from(number) * 60, Cause::Due, 1, i64::from(number));
    Run { status, attempt: 1, epoch: 1, started_at: Some(i64::from(number)), ..queued }
}

fn decision(object: u32, seen: u64, runs: Vec<Run>) -> Decision {
    Decision { object, seen, epoch: 1, decided: 60, failures: 0, watched: 0, runs }
}

fn end(object: u32, number: u32, status: RunStatus) -> RunEnd {
    RunEnd {
        object,
        number,
        attempt: 1,
        epoch: 1,
        status,
        reason: None,
        at: 100,
        wake_at: None,
        not_before: 0,
        rows: Some(2),
        sqlstate: None,
        message: None,
    }
}

impl Node {
    async fn schedule(&self, name: &str, trigger: Trigger) -> u32 {
        self.applied(vec![Op::CreateObject(schedule(name, trigger))]).await.oids[0]
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn of_two_who_decide_about_a_run_one_can() {
    let (_mirror, node) = Node::mirrored(11).await;
    let object = node.schedule("s", Trigger::Manual).await;
    let first = decision(object, 0, vec![run(1, RunStatus::Running)]);
    node.applied(vec![Op::DecideRuns(first.clone())]).await;
    assert_eq!(node.ops(vec![Op::DecideRuns(first.clone())]).await.unwrap(), Outcome::Stale);
    // A newer lease takes over, and the older one is told so.
    let newer = Decision { epoch: 2, ..decision(object, 1, Vec::new()) };
    node.applied(vec![Op::DecideRuns(newer)]).await;
    let older = decision(object, 2, vec![run(2, RunStatus::Running)]);
    assert_eq!(node.ops(vec![Op::DecideRuns(older)]).await.unwrap(), Outcome::Stale);
    node.engine().check_mirror().unwrap();
    let killed = node.killed().await;
    assert_eq!(killed.snapshot().jobs, node.snapshot().jobs);
    assert_eq!(killed.snapshot().jobs[&object].runs[&1].status, RunStatus::Running);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_a_run_are_there_only_if_it_has_ended() {
    let (_mirror, node) = Node::mirrored(12).await;
    let (table, object) = (node.table("t").await, node.schedule("s", Trigger::Manual).await);
    node.applied(vec![Op::DecideRuns(decision(object, 0, vec![run(1, RunStatus::Running)]))]).await;
    let done = |attempt| Op::EndRun(RunEnd { attempt, ..end(object, 1, RunStatus::Succeeded) });
    // Somebody who has lost the run brings nothing.
    assert_eq!(node.ops(vec![append(table, 0..5), done(2)]).await.unwrap(), Outcome::Stale);
    assert!(node.hot_ids(table).is_empty());
    node.applied(vec![append(table, 0..5), done(1)]).await;
    assert_eq!(node.ops(vec![append(table, 5..9), done(1)]).await.unwrap(), Outcome::Stale);
    assert_eq!(node.hot_ids(table), [0, 1, 2, 3, 4]);
    let job = node.snapshot().jobs[&object].clone();
    assert_eq!((job.totals.succeeded, job.totals.busy_us, job.last_success), (1, 99, Some((60, 100))));
    node.engine().check_mirror().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn old_runs_are_forgotten_and_their_sums_stay() {
    let (_mirror, node) = Node::mirrored(13).await;
    let object = node.schedule("s", Trigger::Manual).await;
    let kept = u32::try_from(RUNS_KEPT).unwrap();
    let mut runs = vec![run(1, RunStatus::Running)];
    runs.extend((2..=kept + 11).map(|n| run(n, RunStatus::Skipped)));
    node.applied(vec![Op::DecideRuns(decision(object, 0, runs))]).await;
    let job = node.snapshot().jobs[&object].clone();
    assert_eq!(job.runs.keys().copied().take(2).collect::<Vec<_>>(), [1, 12]);
    assert_eq!((job.runs.len(), job.next_run, job.forgotten), (RUNS_KEPT + 1, kept + 12, 11));
    assert_eq!(job.totals.skipped, u64::from(kept) + 10);
    // One more of the same kind is counted where it stands.
    let again = Run { count: 5, ..run(kept + 11, RunStatus::Skipped) };
    node.applied(vec![Op::DecideRuns(decision(object, 1, vec![again]))]).await;
    assert_eq!(node.snapshot().jobs[&object].totals.skipped, u64::from(kept) + 14);
    node.engine().check_mirror().unwrap();
    assert_eq!(node.killed().await.snapshot().jobs, node.snapshot().jobs);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_stays_while_another_waits_for_it() {
    let (_mirror, node) = Node::mirrored(14).await;
    let object = node.schedule("first", Trigger::Manual).await;
    let behind = Trigger::After { parents: vec![ObjectId(object)], on: Required::Completion };
    let second = node.schedule("second", behind.clone()).await;
    let code = |e: Result<Outcome>| e.unwrap_err().code();
    let drop = Op::DropObject(ObjectId(object));
    assert_eq!(code(node.ops(vec![drop.clone()]).await), SqlState::DEPENDENT_OBJECTS_STILL_EXIST);
    let again = Op::CreateObject(schedule("first", Trigger::Manual));
    assert_eq!(code(node.ops(vec![again]).await), SqlState::DUPLICATE_OBJECT);
    node.applied(vec![Op::DecideRuns(decision(object, 0, vec![run(1, RunStatus::Running)]))]).await;
    node.applied(vec![Op::DropObject(ObjectId(second)), drop]).await;
    assert!(node.snapshot().jobs.is_empty());
    assert_eq!(node.ops(vec![Op::EndRun(end(object, 1, RunStatus::Succeeded))]).await.unwrap(), Outcome::Stale);
    assert_eq!(node.ops(vec![Op::CreateObject(schedule("third", behind))]).await.unwrap(), Outcome::Stale);
    node.engine().check_mirror().unwrap();
    assert!(node.killed().await.snapshot().jobs.is_empty());
}

#[test]
fn a_run_beside_another_waits_or_goes() {
    let mut job = Job::default();
    let new = |job: &Job| Run::queued(job.next_number(), 600, Cause::Due, 1, 600);
    let admitted = |job: &Job, overlap| {
        let runs = job.admit(new(job), overlap, 700);
        runs.into_iter().map(|r| (r.number, r.status, r.count)).collect::<Vec<_>>()
    };
    assert_eq!(admitted(&job, Overlap::Skip), [(1, RunStatus::Queued, 1)]);
    job.put(run(1, RunStatus::Running));
    assert_eq!(admitted(&job, Overlap::Allow), [(2, RunStatus::Queued, 1)]);
    assert_eq!(admitted(&job, Overlap::Queue), [(2, RunStatus::Queued, 1)]);
    assert_eq!(admitted(&job, Overlap::Cancel), [(1, RunStatus::Cancelled, 1), (2, RunStatus::Queued, 1)]);
    assert_eq!(admitted(&job, Overlap::Skip), [(2, RunStatus::Skipped, 1)]);
    let skipped = job.admit(new(&job), Overlap::Skip, 700).remove(0);
    job.put(skipped);
    // The next one is counted with it.
    assert_eq!(admitted(&job, Overlap::Skip), [(2, RunStatus::Skipped, 2)]);
    job.put(new(&job));
    assert_eq!(admitted(&job, Overlap::Queue), [(4, RunStatus::Skipped, 1)]);
}
