//! What becomes of moments, by the options, the runs that go on, and the time that nobody was there.

use sightline_storage::catalog::{Every, JobOptions, Overlap, Paused};
use sightline_storage::ids::{RoleId, SchemaId};
use sightline_storage::jobs::RunStatus::{Cancelled, Failed, Missed, Queued, Running, Skipped, Succeeded};

use super::*;

const MINUTE: i64 = 60_000_000;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
/// 2026-01-01.
const START: i64 = 1_767_225_600_000_000;

fn schedule(id: u32, trigger: Trigger) -> ObjectDef {
    ObjectDef {
        id: ObjectId(id),
        schema: SchemaId(2200),
        name: format!("s{id}"),
        owner: RoleId(10),
        trigger,
        kind: Default::default(),
        locale: String::new(),
        user: None,
        clauses: "SELECT 1".to_string(),
        named: Vec::new(),
        reads: Vec::new(),
        search_path: Vec::new(),
        time_zone: "UTC".to_string(),
        options: JobOptions { jitter_us: Some(0), ..JobOptions::default() },
        paused: None,
        since: START,
        version: 1,
        created_at: START,
        comment: None,
    }
}

fn every(width: i64) -> Trigger {
    Trigger::Every(Every {
        span: Span::Elapsed(width),
        offset_us: 0,
        starts: None,
        ends: None,
        zone: "UTC".to_string(),
    })
}

/// Schedules and their runs, as apply would keep them.
struct World {
    defs: Vec<ObjectDef>,
    jobs: Jobs,
    epoch: u64,
}

impl World {
    fn new(defs: Vec<ObjectDef>) -> World {
        World { defs, jobs: Jobs::new(), epoch: 1 }
    }

    /// Decides at a moment until nothing changes, and answers when there is something to do next.
    fn at(&mut self, now_us: i64) -> Option<i64> {
        let mut next = None;
        for _ in 0..10 {
            next = None;
            let mut changed = false;
            for def in &self.defs {
                let job = self.jobs.get(&def.id.0).cloned().unwrap_or_default();
                let times = Times::of(&def.trigger).expect("a trigger");
                let (jobs, epoch) = (&self.jobs, self.epoch);
                let goes_on = |_| true;
                let seen = Seen {
                    def,
                    times: &times,
                    job: &job,
                    jobs,
                    fingerprint: None,
                    now_us,
                    epoch,
                    goes_on: &goes_on,
                    room: 100,
                };
                let decided = decide(&seen);
                next = next.into_iter().chain(decided.next).min();
                let Some(decision) = decided.decision else { continue };
                assert_eq!(decision.seen, job.version);
                changed = true;
                let mut job = Job::clone(&job);
                (job.version, job.decided, job.failures) = (job.version + 1, decision.decided, decision.failures);
                decision.runs.into_iter().for_each(|run| job.put(run));
                self.jobs.insert(def.id.0, Arc::new(job));
            }
            if !changed {
                return next;
            }
        }
        panic!("it never comes to an end: {next:?}");
    }

    /// Ends all runs of a schedule that go on.
    fn end(&mut self, id: u32, status: RunStatus, now_us: i64) {
        let Some(job) = self.jobs.get(&id) else { return };
        let mut job = Job::clone(job);
        let running = job.live().filter(|r| r.status == Running).cloned().collect::<Vec<_>>();
        for run in running {
            job.put(Run { status, ended_at: Some(now_us), ..Run::clone(&run) });
        }
        job.version += 1;
        self.jobs.insert(id, Arc::new(job));
    }

    /// Status, reason and count of each run.
    fn runs(&self, id: u32) -> Vec<(RunStatus, &str, u64)> {
        let runs = self.jobs.get(&id).into_iter().flat_map(|job| job.runs.values());
        runs.map(|r| (r.status, r.reason.as_deref().unwrap_or_default(), r.count)).collect()
    }
}

#[test]
fn a_run_begins_at_its_time_and_not_before() {
    let mut world = World::new(vec![schedule(1, every(HOUR))]);
    assert_eq!(world.at(START), Some(START + HOUR));
    assert!(world.runs(1).is_empty());
    assert_eq!(world.at(START + HOUR), Some(START + 2 * HOUR));
    assert_eq!(world.runs(1), [(Running, "", 1)]);
    assert_eq!(world.jobs[&1].runs[&1].scheduled_at, START + HOUR);
}

#[test]
fn who_was_away_makes_up_for_the_last_run() {
    let away = |catch_up, trigger, back| {
        let mut def = schedule(1, trigger);
        def.options.catch_up = catch_up;
        let mut world = World::new(vec![def]);
        world.at(START);
        world.at(back);
        world.end(1, Succeeded, back);
        world.at(back);
        let runs = world.jobs[&1].runs.values().map(|r| (r.status, r.count, r.scheduled_at - START));
        runs.collect::<Vec<_>>()
    };
    let back = START + 5 * HOUR + 30 * MINUTE;
    assert_eq!(away(CatchUp::Latest, every(HOUR), back), [(Missed, 4, 4 * HOUR), (Succeeded, 1, 5 * HOUR)]);
    assert_eq!(away(CatchUp::None, every(HOUR), back), [(Missed, 5, 5 * HOUR)]);
    // The window is the time to the next run.
    let all = away(CatchUp::All, every(10 * MINUTE), START + 35 * MINUTE);
    assert_eq!(all, [(Missed, 2, 20 * MINUTE), (Succeeded, 1, 30 * MINUTE)]);
    // Weeks late is too late.
    let weekly = Trigger::Every(Every {
        span: Span::Days(7),
        offset_us: 0,
        starts: Some(START + DAY),
        ends: None,
        zone: "UTC".to_string(),
    });
    assert_eq!(away(CatchUp::Latest, weekly, START + 4 * DAY), [(Missed, 1, DAY)]);
}

#[test]
fn all_missed_runs_come_one_after_another() {
    let mut def = schedule(1, every(HOUR));
    def.options.catch_up = CatchUp::All;
    def.options.catch_up_window_us = Some(DAY);
    let mut world = World::new(vec![def]);
    let back = START + 3 * HOUR + MINUTE / 2;
    world.at(back);
    assert_eq!(world.runs(1), [(Running, "", 1), (Queued, "", 1), (Queued, "", 1)]);
    for _ in 0..3 {
        world.end(1, Succeeded, back);
        world.at(back);
    }
    assert_eq!(world.runs(1), [(Succeeded, "", 1); 3]);
}

#[test]
fn a_run_that_goes_on_is_in_the_way_as_the_options_say() {
    let beside = |overlap| {
        let mut def = schedule(1, every(HOUR));
        def.options.on_overlap = overlap;
        let mut world = World::new(vec![def]);
        for n in 1..=4 {
            world.at(START + n * HOUR);
        }
        world.runs(1).into_iter().map(|(status, reason, count)| (status, reason.to_string(), count)).collect::<Vec<_>>()
    };
    let run = |status, reason: &str, count| (status, reason.to_string(), count);
    assert_eq!(beside(Overlap::Skip), [run(Running, "", 1), run(Skipped, "overlap", 3)]);
    assert_eq!(beside(Overlap::Queue), [run(Running, "", 1), run(Queued, "", 1), run(Skipped, "overlap", 2)]);
    assert_eq!(beside(Overlap::Allow), vec![run(Running, "", 1); 4]);
    let cancelled = run(Cancelled, "overlap", 1);
    assert_eq!(beside(Overlap::Cancel), [cancelled.clone(), cancelled.clone(), cancelled, run(Running, "", 1)]);
}

#[test]
fn runs_of_a_server_that_ended_are_taken_up() {
    let mut world = World::new(vec![schedule(1, every(HOUR))]);
    world.at(START + HOUR);
    for epoch in 2..=4 {
        world.epoch = epoch;
        world.at(START + HOUR + 1);
        let run = world.jobs[&1].runs[&1].clone();
        assert_eq!((run.status, run.epoch, u64::from(run.attempt)), (Running, epoch, epoch));
    }
    assert_eq!((world.jobs[&1].runs[&1].losses, world.jobs[&1].failures), (3, 0));
}

#[test]
fn what_is_paused_is_not_due_and_what_fails_is_paused() {
    let mut def = schedule(1, every(HOUR));
    def.paused = Some(Paused { at: START, reason: None });
    let mut world = World::new(vec![def]);
    assert_eq!(world.at(START + DAY), None);
    assert!(world.runs(1).is_empty());
    let mut def = schedule(1, Trigger::Manual);
    def.options.pause_after_failures = 3;
    let (times, jobs) = (Times::of(&def.trigger).expect("a trigger"), Jobs::new());
    let paused = |failures| {
        let job = Job { failures, ..Job::default() };
        let goes_on = |_| true;
        let (def, times, jobs) = (&def, &times, &jobs);
        decide(&Seen {
            def,
            times,
            job: &job,
            fingerprint: None,
            jobs,
            now_us: START,
            epoch: 1,
            goes_on: &goes_on,
            room: 1,
        })
        .pause
    };
    assert_eq!([2, 3, 4].map(paused), [false, true, true]);
}

#[test]
fn what_waits_for_others_runs_in_the_same_graph() {
    let after = |parents: &[u32], on| Trigger::After { parents: parents.iter().map(|p| ObjectId(*p)).collect(), on };
    let mut world = World::new(vec![
        schedule(1, every(HOUR)),
        schedule(2, after(&[1], Required::Success)),
        schedule(3, after(&[1, 2], Required::Completion)),
        schedule(4, after(&[2], Required::Failure)),
    ]);
    let mut now = START + HOUR;
    world.at(now);
    assert_eq!((world.runs(1).len(), world.runs(2).len()), (1, 0));
    now += 1;
    world.end(1, Succeeded, now);
    world.at(now);
    assert_eq!((world.runs(2), world.runs(3)), (vec![(Running, "", 1)], vec![]));
    now += 1;
    world.end(2, Failed, now);
    world.at(now);
    assert_eq!((world.runs(3), world.runs(4)), (vec![(Running, "", 1)], vec![(Running, "", 1)]));
    world.end(3, Succeeded, now);
    world.end(4, Succeeded, now);
    // The next graph fails at once: who wants success is skipped, and who does not care runs.
    now = START + 2 * HOUR;
    world.at(now);
    world.end(1, Failed, now + 1);
    world.at(now + 1);
    assert_eq!(world.runs(2), [(Failed, "", 1), (Skipped, "dependency", 1)]);
    assert_eq!(world.runs(3), [(Succeeded, "", 1), (Running, "", 1)]);
    assert_eq!(world.runs(4), [(Succeeded, "", 1), (Skipped, "dependency", 1)]);
    let graphs = world.jobs[&3].runs.values().map(|r| (r.graph, r.scheduled_at)).collect::<Vec<_>>();
    assert_eq!(graphs, [(run_id(1, 1), START + HOUR), (run_id(1, 2), START + 2 * HOUR)]);
}

/// Whoever sleeps and for how long: each night has one row, and none has two runs.
#[test]
fn a_year_of_nights_has_a_run_each_however_long_the_scheduler_sleeps() {
    let cron = Trigger::Cron { expression: "30 2 * * *".to_string(), zone: "Europe/Berlin".to_string() };
    let times = Times::of(&cron).expect("a trigger");
    for sleep in [HOUR, 7 * HOUR, 61 * HOUR] {
        let mut world = World::new(vec![schedule(1, cron.clone())]);
        let (mut ran, mut now) = (Vec::new(), START);
        while now < START + 365 * DAY {
            now += sleep;
            world.at(now);
            let live = world.jobs.get(&1).into_iter().flat_map(|job| job.live().map(|r| r.scheduled_at));
            ran.extend(live.collect::<Vec<_>>());
            world.end(1, Succeeded, now);
        }
        let totals = world.jobs[&1].totals;
        assert_eq!(totals.succeeded + totals.missed, times.count(START, now, u64::MAX), "{sleep}");
        assert_eq!(totals.succeeded, ran.len() as u64);
        assert!(ran.windows(2).all(|pair| pair[0] < pair[1]), "{ran:?}");
        assert!(sleep > DAY || totals.missed == 0);
    }
}
