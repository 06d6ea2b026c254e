//! A group's exchange with the writer: raft's `Ready` becomes tasks, and messages wait for the writes that they depend on.

use std::collections::BTreeSet;
use std::mem;

use raft::eraftpb::{Entry, EntryType, Message, MessageType};
use sightline_storage::cluster::{GroupWrite, HardState, NodeId, Task};
use sightline_storage::ids::Index;

use super::Output;
use super::election::Candidacy;
use super::group::Group;
use super::log::to_log_entry;
use super::members::decode_change;
use super::message::encode_number;

/// The result of one poll of all groups.
pub(super) struct Batch {
    sequence: u64,
    outputs: Vec<Output>,
    /// These precede the `Persist`, so that no client waits for the sync of later entries.
    pub(super) tasks: Vec<Task>,
    writes: Vec<GroupWrite>,
    after_persist: Vec<Task>,
}

impl Batch {
    pub(super) fn new(sequence: u64) -> Batch {
        Batch { sequence, outputs: Vec::new(), tasks: Vec::new(), writes: Vec::new(), after_persist: Vec::new() }
    }

    pub(super) fn has_writes(&self) -> bool {
        !self.writes.is_empty()
    }

    pub(super) fn into_outputs(self) -> Vec<Output> {
        let Batch { sequence, mut outputs, tasks, writes, after_persist } = self;
        let persist = (!writes.is_empty()).then_some(Task::Persist { sequence, writes });
        outputs.extend(tasks.into_iter().chain(persist).chain(after_persist).map(Output::Task));
        outputs
    }
}

/// A `Ready` that is not durable yet.
pub(super) struct PendingWrite {
    number: u64,
    /// The `Persist` that it waits for.
    sequence: Option<u64>,
    /// The index of the snapshot that it waits for.
    install: Option<u64>,
    term: u64,
    changes_log: bool,
    /// These leave when this write and all before it are durable.
    messages: Vec<Message>,
}

impl Group {
    pub(super) fn poll(&mut self, candidacy: Candidacy, unfit: &BTreeSet<NodeId>, batch: &mut Batch) {
        if !mem::take(&mut self.touched) {
            return;
        }
        self.take_over(candidacy);
        self.renew_snapshot_request();
        self.leave_joint();
        self.announce_role(batch);
        // Taken first, because `Ready` would hold back all of a follower's messages.
        let messages = mem::take(&mut self.raw.raft.msgs);
        if self.raw.has_ready() {
            self.process_ready(batch);
        }
        self.raw.raft.msgs = messages;
        batch.tasks.extend(self.take_due_apply());
        let group = self.id;
        batch.outputs.extend(self.released.drain(..).map(|message| Output::Send { group, message }));
        self.dispatch_messages(batch);
        self.replicate(unfit, batch);
        self.raw.mut_store().release_fetched();
        self.poll_reads();
        self.dispatch_messages(batch);
        if let Some(ticket) = self.reads.take_passed(self.raw.raft.raft_log.applied) {
            batch.outputs.push(Output::Read { group, ticket });
        }
        if cfg!(debug_assertions) {
            self.assert_invariants(&batch.outputs);
        }
    }

    fn announce_role(&mut self, batch: &mut Batch) {
        let (group, term, leader) = (self.id, self.raw.raft.term, self.find_leader());
        if mem::replace(&mut self.announced, (term, leader)) != (term, leader) {
            batch.outputs.push(Output::Leader { group, term, leader });
        }
        if let Some(leadership) = self.leadership.as_mut().filter(|leadership| !leadership.announced)
            && self.raw.raft.apply_to_current_term()
        {
            leadership.announced = true;
            batch.outputs.push(Output::Lead { group, term });
        }
        if self.halted.as_mut().is_some_and(|announced| !mem::replace(announced, true)) {
            batch.outputs.push(Output::Forgot { group });
        }
    }

    fn process_ready(&mut self, batch: &mut Batch) {
        if self.snapshot.is_some() {
            batch.tasks.extend(self.take_apply());
        }
        let mut ready = self.raw.ready();
        let (group, raft) = (self.id, &self.raw.raft);
        let hard = HardState { term: raft.term, vote: raft.vote, commit: Index(raft.raft_log.committed) };
        let install = self.snapshot.take().map(|(meta, file)| {
            let index = meta.index;
            self.raw.mut_store().restore(index.0, meta.term);
            batch.tasks.push(Task::Install { meta, hard: HardState { commit: index, ..hard }, file });
            index.0
        });
        let (entries, committed) = (ready.take_entries(), ready.take_committed_entries());
        self.raw.mut_store().append(&entries);
        self.track_changes(&entries);

        // A restart must not undo a change of members: the nodes that it removed may be gone by then. So the commit index is
        // synced before the change is applied.
        let commits_change = committed.iter().any(|entry| entry.entry_type != EntryType::EntryNormal);
        self.pacing.add_committed(committed);
        if commits_change {
            batch.after_persist.extend(self.take_apply());
        }
        let number = ready.number();
        let persists = ready.must_sync() || commits_change;
        self.raw.advance_append_async(ready);
        if persists {
            let changes_log = install.is_some() || !entries.is_empty();
            batch.writes.push(GroupWrite { group, hard, entries: entries.into_iter().map(to_log_entry).collect() });
            let (sequence, term) = (Some(batch.sequence), hard.term);
            self.pending.push_back(PendingWrite { number, sequence, install, term, changes_log, messages: Vec::new() });
        } else if let Some(last) = self.pending.back_mut() {
            last.number = number;
        } else {
            self.raw.on_persist_ready(number);
        }
    }

    /// Updates the list of unapplied changes of members for entries that replace the log's end.
    fn track_changes(&mut self, entries: &[Entry]) {
        if let Some(first) = entries.first() {
            self.changes.retain(|(index, _)| *index < first.index);
            self.changes.extend(entries.iter().filter_map(|entry| Some((entry.index, decode_change(entry)?))));
        }
    }

    /// Sends raft's messages, or holds them for the pending writes. Returns whether there were any.
    pub(super) fn dispatch_messages(&mut self, batch: &mut Batch) -> bool {
        if self.raw.raft.msgs.is_empty() {
            return false;
        }
        let group = self.id;
        let mut messages = mem::take(&mut self.raw.raft.msgs);
        for mut message in messages.drain(..) {
            match message.msg_type {
                MessageType::MsgSnapshot => {
                    batch.outputs.push(Output::SendSnapshot { group, to: NodeId(message.to), term: message.term });
                    continue;
                }
                MessageType::MsgAppend => self.record_append(&message),
                MessageType::MsgHeartbeat => self.complete_heartbeat(&mut message),
                MessageType::MsgHeartbeatResponse => message.reject = self.is_installing(),
                _ => {}
            }
            let must_wait = self.depends_on_disk(&message);
            match self.pending.back_mut().filter(|_| must_wait) {
                Some(write) => write.messages.push(message),
                None => batch.outputs.push(Output::Send { group, message }),
            }
        }
        self.raw.raft.msgs = messages;
        true
    }

    fn complete_heartbeat(&self, heartbeat: &mut Message) {
        if let Some(leadership) = self.leadership.as_ref().filter(|leadership| leadership.term == heartbeat.term) {
            // With the term, a follower can check that its log has the committed entry.
            heartbeat.log_term = self.raw.raft.raft_log.term(heartbeat.commit).unwrap_or(0);
            heartbeat.context = leadership.reads.find_open_round().map(encode_number).unwrap_or_default();
        }
    }

    fn depends_on_disk(&self, message: &Message) -> bool {
        match message.msg_type {
            MessageType::MsgAppendResponse | MessageType::MsgRequestVote | MessageType::MsgRequestVoteResponse => true,
            // The only voter leads before its term is durable. After a crash it would use that term again, for other entries.
            MessageType::MsgAppend | MessageType::MsgHeartbeat => message.term > self.durable_term,
            _ => false,
        }
    }

    pub(super) fn record_persisted(&mut self, sequence: u64) {
        if !self.pending.is_empty() {
            self.pending.iter_mut().for_each(|write| write.sequence = write.sequence.filter(|own| *own > sequence));
            self.touch().complete_writes();
        }
    }

    pub(super) fn record_applied(&mut self, index: u64) {
        self.pending.iter_mut().for_each(|write| write.install = write.install.filter(|own| *own > index));
        self.writer_applied = self.writer_applied.max(index);
        self.complete_writes();
    }

    fn complete_writes(&mut self) {
        while self.pending.front().is_some_and(|write| write.sequence.is_none() && write.install.is_none())
            && let Some(mut write) = self.pending.pop_front()
        {
            self.durable_term = write.term;
            self.released.append(&mut write.messages);
            self.raw.on_persist_ready(write.number);
        }
        let log = &self.raw.raft.raft_log;
        let applied = self.writer_applied.min(log.committed).min(log.persisted);
        if applied <= log.applied {
            return;
        }
        self.raw.advance_apply_to(applied);
        self.raw.mut_store().mark_applied(applied);
        while self.changes.front().is_some_and(|(index, _)| *index <= applied)
            && let Some((index, members)) = self.changes.pop_front()
        {
            self.members_index = index;
            self.adopt_members(members);
        }
    }

    pub(super) fn is_installing(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        self.snapshot.is_some()
            || log.applied + 1 < log.first_index()
            || self.pending.iter().any(|w| w.install.is_some())
    }

    pub(super) fn is_log_durable(&self) -> bool {
        let is_handed_over = self.raw.raft.raft_log.unstable_entries().is_empty() && self.snapshot.is_none();
        is_handed_over && !self.pending.iter().any(|write| write.changes_log)
    }
}
