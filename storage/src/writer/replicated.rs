//! The writer in a cluster. It still gathers commands into entries, but hands them to raft, and writes and applies what raft
//! sends back as [`Task`]s.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use tokio::sync::oneshot;

use super::intake::{Arrival, Threshold};
use super::{BATCH_BYTES, BATCH_COMMANDS, BATCH_ROWS, Proposal, Request, Waiter, Writer, answer, refuse};
use crate::cluster::{
    Agreement, CHECK_CONTEXT, Event, GroupWrite, HardState, LogEntry, Premise, SnapshotMeta, Task, Tenure, all_groups,
    home_moved, outcome_unknown,
};
use crate::command::Outcome;
use crate::entry::{Draft, Entry, EntryBuilder};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::format::entry::{MEMBERS, decode_data, encode_data};
use crate::hash::start_hash;
use crate::ids::{GroupId, Index};
use crate::kv::hot::snapshot::write_empty_snapshot;

/// Requests that are taken before the log is synced, so that a steady stream cannot delay it.
const REQUESTS_MAX: usize = 2048;

/// Commands on their way through raft.
pub(crate) struct Pipeline {
    groups: Vec<Queue>,
    /// Commands that were forwarded to a leader, by id.
    forwarded: Vec<(u128, oneshot::Sender<Result<Outcome>>)>,
    last_ticket: u64,
    /// Writes that wait for the next sync, and the sequence number of the last one.
    unsynced: Option<(u64, Vec<GroupWrite>)>,
    /// After a failure raft's view may differ from the disk, so tasks are ignored until it loads again.
    paused: bool,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<Arrival>,
    /// At most two. Commands that arrive meanwhile share the next entry.
    flights: Vec<Flight>,
}

impl Queue {
    /// What has yet to arrive before the next entry leaves.
    fn find_shortfall(&self, agreement: Option<&dyn Agreement>) -> Threshold {
        let is_open = |flight: &Flight| !flight.tenure.closed.is_cancelled();
        let commands = match &self.flights[..] {
            [first] if is_open(first) => agreement.map_or(1, |to| to.size_second_entry(first.waiters.len())),
            [first, _] if is_open(first) => return Threshold { commands: usize::MAX, bytes: usize::MAX },
            _ => return Threshold { commands: usize::from(self.waiting.is_empty()), bytes: usize::MAX },
        };
        let bytes = self.waiting.iter().map(|arrival| arrival.proposal.draft.bytes).sum();
        Threshold {
            commands: commands.clamp(1, BATCH_COMMANDS).saturating_sub(self.waiting.len()),
            bytes: BATCH_BYTES.saturating_sub(bytes),
        }
    }

    fn assert_invariants(&self) {
        let open = self.flights.iter().filter(|flight| !flight.tenure.closed.is_cancelled());
        assert!(open.count() <= 2, "a leader has at most two entries in flight");
        assert!(self.flights.is_sorted_by(|a, b| a.ticket < b.ticket), "entries stay in the order of their proposal");
        for flight in &self.flights {
            // These lists are zipped, which would silently drop the end of a longer one.
            assert_eq!(flight.waiters.len(), flight.entry.commands.len(), "each command has one waiter");
            assert_eq!(flight.waiters.len(), flight.retries.len(), "each waiter has one place for a retry");
        }
    }

    fn may_launch(&self, agreement: Option<&dyn Agreement>) -> bool {
        let Threshold { commands, bytes } = self.find_shortfall(agreement);
        commands == 0 || bytes == 0
    }
}

/// The commands of an entry that is not encoded yet.
#[derive(Default)]
struct Gathered {
    /// None if all commands were refused.
    tenure: Option<Tenure>,
    premise: Option<Premise>,
    builder: EntryBuilder,
    waiters: Vec<Waiter>,
    retries: Vec<Option<Draft>>,
}

/// An entry that was proposed.
struct Flight {
    ticket: u64,
    tenure: Tenure,
    /// Saves the leader from decoding `data`.
    entry: Entry,
    data: Bytes,
    waiters: Vec<Waiter>,
    /// For each waiter, its command if that must outlive the rejection of the others' premise.
    retries: Vec<Option<Draft>>,
}

impl Default for Pipeline {
    fn default() -> Pipeline {
        let groups = all_groups().map(|_| Queue::default()).collect();
        Pipeline { groups, forwarded: Vec::new(), last_ticket: 0, unsynced: None, paused: false }
    }
}

impl Pipeline {
    /// Sends the command's result to `reply` when this node applies it.
    pub(crate) fn await_forwarded(&mut self, id: u128, reply: oneshot::Sender<Result<Outcome>>) {
        self.forwarded.retain(|(_, reply)| !reply.is_closed());
        self.forwarded.push((id, reply));
    }

    /// Whether no command of the group is on its way.
    pub(crate) fn is_idle(&mut self, group: GroupId) -> bool {
        let queue = self.queue(group);
        queue.waiting.is_empty() && queue.flights.is_empty()
    }

    /// Whether no write of this entry, or of an earlier one, waits for the next sync.
    fn is_synced(&self, group: GroupId, index: Index) -> bool {
        let writes = self.unsynced.iter().flat_map(|(_, writes)| writes).filter(|write| write.group == group);
        writes.filter_map(|write| write.entries.first()).all(|first| index < first.index)
    }

    fn queue(&mut self, group: GroupId) -> &mut Queue {
        &mut self.groups[group.0 as usize]
    }

    /// Fails the commands of an entry that had a premise, and queues the others again.
    fn reject(&mut self, group: GroupId, ticket: u64) {
        let Some(flight) = self.take_flight(group, |flight| flight.ticket == ticket) else { return };
        for ((reply, permit), retry) in flight.waiters.into_iter().zip(flight.retries).rev() {
            let Some(draft) = retry else {
                answer((reply, permit), Ok(Outcome::Conflict));
                continue;
            };
            let proposal = Proposal { group, draft, reply, permit };
            self.queue(group).waiting.push_front(Arrival { tenure: flight.tenure.clone(), premise: None, proposal });
        }
    }

    fn take_flight(&mut self, group: GroupId, wanted: impl Fn(&Flight) -> bool) -> Option<Flight> {
        let flights = &mut self.queue(group).flights;
        flights.iter().position(wanted).map(|at| flights.remove(at))
    }
}

impl Writer {
    pub(super) fn serve_replicated(&mut self) {
        loop {
            let mut next = self.requests.try_recv().ok();
            if next.is_none() && self.try_sleep() {
                let Some(first) = self.requests.blocking_recv() else { return };
                next = Some(first);
            }
            let mut taken = 0;
            while let Some(request) = next {
                match request {
                    Request::Stop => return self.fail_flights(),
                    Request::Call(call) => {
                        // It sees every command that was proposed before it.
                        self.take_arrivals();
                        call(self);
                    }
                    Request::Task(task) => self.run_task(task),
                    Request::Wake => {}
                    Request::Propose(_) => unreachable!("in a cluster commands come with their tenure"),
                }
                taken += 1;
                next = if taken < REQUESTS_MAX { self.requests.try_recv().ok() } else { None };
            }
            self.take_arrivals();
            // Before the sync, so that followers work on the new entries meanwhile.
            all_groups().for_each(|group| self.launch(group));
            self.sync();
            if cfg!(debug_assertions) {
                self.pipeline.groups.iter().for_each(Queue::assert_invariants);
            }
        }
    }

    fn find_agreement(&self) -> Option<&dyn Agreement> {
        self.published.agreement.get().map(|agreement| &**agreement)
    }

    fn try_sleep(&self) -> bool {
        let thresholds = std::array::from_fn(|at| self.pipeline.groups[at].find_shortfall(self.find_agreement()));
        self.published.intake.try_sleep(thresholds)
    }

    fn take_arrivals(&mut self) {
        for arrival in self.published.intake.take() {
            self.pipeline.queue(arrival.proposal.group).waiting.push_back(arrival);
        }
    }

    /// Fails the commands of tenures that have closed.
    pub(crate) fn expire(&mut self, group: GroupId) {
        let (queue, agreement) = (self.pipeline.queue(group), self.published.agreement.get());
        for flight in queue.flights.extract_if(.., |flight| flight.tenure.closed.is_cancelled()) {
            let is_withdrawn = agreement.is_some_and(|agreement| agreement.withdraw(group, flight.ticket));
            refuse(flight.waiters, &if is_withdrawn { home_moved() } else { outcome_unknown() });
        }
        while let Some(first) = queue.waiting.pop_front_if(|first| first.tenure.closed.is_cancelled()) {
            answer((first.proposal.reply, first.proposal.permit), Err(home_moved()));
        }
    }

    fn fail_flights(&mut self) {
        for flight in self.pipeline.groups.iter_mut().flat_map(|queue| queue.flights.drain(..)) {
            refuse(flight.waiters, &outcome_unknown());
        }
    }

    /// Proposes the group's waiting commands, as far as it has room for entries.
    fn launch(&mut self, group: GroupId) {
        while !self.pipeline.queue(group).waiting.is_empty() {
            self.expire(group);
            if !self.pipeline.groups[group.0 as usize].may_launch(self.find_agreement()) {
                return;
            }
            let Gathered { tenure: Some(tenure), premise, builder, waiters, retries } = self.gather_entry(group) else {
                continue;
            };
            let encoded = builder.finish(group, Index(0)).and_then(|entry| Ok((encode_data(&entry)?, entry)));
            match (encoded, self.published.agreement.get()) {
                (Ok((data, entry)), Some(agreement)) => {
                    failpoint::pass_with([&entry], "gathered");
                    self.pipeline.last_ticket += 1;
                    let ticket = self.pipeline.last_ticket;
                    match premise {
                        Some(premise) => agreement.propose_on(premise, group, tenure.term, ticket, data.clone()),
                        None => agreement.propose(group, Some(tenure.term), ticket, data.clone()),
                    }
                    self.published.intake.record_entry(group, waiters.len());
                    self.pipeline.queue(group).flights.push(Flight { ticket, tenure, entry, data, waiters, retries });
                }
                (Ok(_), None) => refuse(waiters, &home_moved()),
                (Err(e), _) => refuse(waiters, &e),
            }
        }
    }

    /// Takes waiting commands up to the caps.
    fn gather_entry(&mut self, group: GroupId) -> Gathered {
        let (full, meta_version) =
            (self.disk_is_full().then(|| self.describe_full_disk()), self.published.meta().version);
        let waiting = &mut self.pipeline.queue(group).waiting;
        let may_be_rejected = waiting.iter().take(BATCH_COMMANDS).any(|arrival| arrival.premise.is_some());
        let (mut entry, mut bytes, mut rows) = (Gathered::default(), 0, 0);
        for _ in 0..BATCH_COMMANDS {
            let fits = |next: &mut Arrival| {
                let same_term = entry.tenure.as_ref().is_none_or(|tenure| tenure.term == next.tenure.term);
                same_term && bytes < BATCH_BYTES && rows < BATCH_ROWS
            };
            let Some(Arrival { tenure, premise, proposal }) = waiting.pop_front_if(fits) else { break };
            let Proposal { draft, reply, permit, .. } = proposal;
            if let Err(e) = tenure.check() {
                answer((reply, permit), Err(e));
            } else if premise.is_some_and(|premise| premise.meta_version != meta_version) {
                answer((reply, permit), Ok(Outcome::Conflict));
            } else if let Some(error) = full.as_ref().filter(|_| draft.grows()) {
                answer((reply, permit), Err(error.again()));
            } else {
                (bytes, rows) = (bytes + draft.bytes, rows + draft.row_count);
                entry.premise = entry.premise.into_iter().chain(premise).max_by_key(|premise| premise.barrier);
                entry.retries.push((may_be_rejected && premise.is_none()).then(|| draft.clone()));
                entry.builder.push(draft);
                entry.waiters.push((reply, permit));
                entry.tenure.get_or_insert(tenure);
            }
        }
        entry
    }

    fn run_task(&mut self, task: Task) {
        // Other tasks need only entries that are synced already, so they overtake unsynced writes. A change of members
        // must not: a restart would undo it unless its commit index is durable.
        let changes_members = matches!(&task, Task::Apply { entries, .. } if entries.iter().any(|e| e.kind == MEMBERS));
        if changes_members || matches!(task, Task::Install { .. } | Task::Vacate { .. } | Task::Load) {
            self.sync();
        }
        let done = match task {
            Task::Refuse { group, ticket } => {
                if let Some(flight) = self.pipeline.take_flight(group, |flight| flight.ticket == ticket) {
                    refuse(flight.waiters, &home_moved());
                }
                Ok(())
            }
            Task::Reject { group, ticket } => {
                self.pipeline.reject(group, ticket);
                Ok(())
            }
            Task::Load => self.load(),
            Task::Install { file, .. } if self.pipeline.paused => {
                // The next start deletes the file if this fails.
                drop(std::fs::remove_file(file));
                Ok(())
            }
            _ if self.pipeline.paused => Ok(()),
            Task::Persist { sequence, mut writes } => {
                let unsynced = self.pipeline.unsynced.get_or_insert_default();
                debug_assert!(unsynced.0 < sequence, "one report acknowledges all earlier writes");
                unsynced.0 = sequence;
                unsynced.1.append(&mut writes);
                Ok(())
            }
            Task::Apply { group, entries } => self.apply_committed(group, &entries),
            Task::Install { meta, hard, file } => self.install(&meta, hard, &file),
            Task::Vacate { meta, hard } => {
                let begun = self.store.begin_local_install(hard, |out| write_empty_snapshot(&meta, out));
                begun.and_then(|()| self.finish_install(meta.group))
            }
            Task::Fetch { group, from, max_bytes } => {
                let entries = self.store.raft.fetch(group, from, max_bytes);
                entries.map(|entries| self.report(Event::Fetched { group, from, entries }))
            }
        };
        done.unwrap_or_else(|e| self.pause(e));
    }

    fn sync(&mut self) {
        let Some((sequence, writes)) = self.pipeline.unsynced.take() else { return };
        match self.store.persist(&writes) {
            Ok(bytes) => {
                failpoint::pass("log::synced");
                self.count_write(writes.iter().map(|write| write.entries.len()).sum(), bytes);
                self.report(Event::Persisted { sequence });
                if self.checkpoints.is_overdue(&self.published) {
                    self.published.flush_wanted.notify_one();
                }
            }
            Err(e) => self.pause(e),
        }
    }

    /// Stops taking tasks from raft, whose view may no longer match the disk.
    pub(crate) fn pause(&mut self, error: Error) {
        (self.pipeline.paused, self.pipeline.unsynced) = (true, None);
        self.published.read_only.store(self.broken || self.store.raft.has_failed(), Ordering::Relaxed);
        self.report(Event::Failed(error));
    }

    fn load(&mut self) -> Result<()> {
        if self.broken {
            return Err(Error::new(SqlState::DATA_CORRUPTED, "an entry of the log could not be applied earlier"));
        }
        self.store.raft.ready()?;
        all_groups().try_for_each(|group| self.finish_install(group))?;
        let groups = all_groups().map(|group| self.store.stored_group(group)).collect::<Result<_>>()?;
        self.pipeline.paused = false;
        self.report(Event::Loaded(groups));
        Ok(())
    }

    fn install(&mut self, meta: &SnapshotMeta, hard: HardState, file: &Path) -> Result<()> {
        self.store.begin_install(meta, hard, file)?;
        self.finish_install(meta.group)?;
        self.report(Event::Applied { group: meta.group, index: meta.index });
        Ok(())
    }

    fn finish_install(&mut self, group: GroupId) -> Result<()> {
        if let Some(old) = self.store.finish_install(group)? {
            self.published.replace_group(&old, self.store.group(group));
        }
        Ok(())
    }

    fn apply_committed(&mut self, group: GroupId, entries: &[LogEntry]) -> Result<()> {
        for logged in entries {
            debug_assert!(self.pipeline.is_synced(group, logged.index), "an entry is durable before it is applied");
            debug_assert!(self.store.group(group).applied_term <= logged.term, "the terms of a log never fall");
            let own = |flight: &Flight| flight.tenure.term == logged.term && flight.data == logged.data;
            match self.pipeline.take_flight(group, own) {
                Some(Flight { entry, waiters, .. }) => {
                    match self.apply(&Entry { index: logged.index, term: logged.term, ..entry }) {
                        Ok(results) => waiters.into_iter().zip(results).for_each(|(to, result)| answer(to, result)),
                        Err(e) => {
                            refuse(waiters, &outcome_unknown());
                            return Err(e);
                        }
                    }
                }
                None => self.apply_received(group, logged)?,
            }
            if logged.context == CHECK_CONTEXT {
                self.hash_in_background(group);
            }
        }
        self.report(Event::Applied { group, index: self.store.group(group).applied });
        Ok(())
    }

    /// Applies an entry that this writer did not make, or has given up on.
    fn apply_received(&mut self, group: GroupId, logged: &LogEntry) -> Result<()> {
        let entry = decode_data(group, logged).inspect_err(|e| self.break_at(group, logged.index, e))?;
        let results = self.apply(&entry)?;
        for (command, result) in entry.commands.iter().zip(results) {
            if let Some(at) = self.pipeline.forwarded.iter().position(|(id, _)| *id == command.id) {
                // The proposer may have timed out.
                drop(self.pipeline.forwarded.swap_remove(at).1.send(result));
            }
        }
        Ok(())
    }

    fn hash_in_background(&self, group: GroupId) {
        let Some(agreement) = self.published.agreement.get().cloned() else { return };
        let (index, finish) = (self.store.group(group).applied, start_hash(self.store.group(group)));
        let hash = move || match finish() {
            Ok(hash) => agreement.report(Event::Hashed { group, index, hash }),
            Err(error) => tracing::warn!(%group, %error, "could not hash the group"),
        };
        if let Err(error) = std::thread::Builder::new().name("group-hash".to_string()).spawn(hash) {
            tracing::warn!(%group, %error, "could not hash the group");
        }
    }

    pub(crate) fn report(&self, event: Event) {
        if let Some(agreement) = self.published.agreement.get() {
            agreement.report(event);
        }
    }
}
