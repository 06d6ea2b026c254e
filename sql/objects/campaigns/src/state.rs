//! The records of a campaign. They are JSON: a field may be added if it has a default, and is never renamed.
//!
//! Only ticks change the [`State`] of a running campaign. Statements leave requests beside it, so they never race with
//! a tick.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::digest::identity;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::rows::{Enrolment, SENT};

/// When all members were asked to be enrolled.
pub(crate) const ENROL: &str = "enrol";
/// When the waiting enrolment was confirmed.
pub(crate) const CONFIRM: &str = "confirm";
/// Beside [`CONFIRM`]: the original of a restored campaign may have written to those who wait.
pub(crate) const CONFIRM_UNKNOWN: &str = "confirm unknown";
/// In place of [`CONFIRM`] if nobody waited and the restore had still paused the inputs. It lifts only `confirm_above`.
pub(crate) const CONFIRM_SIZE: &str = "confirm size";
/// Followed by the OID of a channel: a `Hold`.
pub(crate) const HOLD: &str = "hold ";
/// Followed by `dead`, `unknown`, `template` or an action's id: when a retry was asked for.
pub(crate) const RETRY: &str = "retry ";
/// Followed by a version: a `StoredFlow`.
pub(crate) const FLOW: &str = "flow ";
/// Followed by an action's id: a `Message` with its outcome.
pub(crate) const OUTCOME: &str = "outcome ";
/// When RATE LIMIT allows the next messages.
pub(crate) const PACE: &str = "pace";
/// Asks for the totals to be counted again, after an erasure.
pub(crate) const RECOUNT: &str = "recount";
/// A [`TickError`].
pub(crate) const FAILURE: &str = "failure";

/// The counter of the cursors at a step.
pub(crate) const WAITING: &str = "waiting";

/// The records of one campaign in a snapshot, by name.
#[derive(Clone, Copy)]
pub(crate) struct Records<'a>(pub(crate) &'a TenantSnapshot, pub(crate) ObjectId);

impl<'a> Records<'a> {
    fn build_key(self, name: &str) -> RecordKey {
        RecordKey { kind: RecordKind::State, object: self.1, name: name.to_string() }
    }

    pub(crate) fn has(self, name: &str) -> bool {
        self.0.records.get(&self.build_key(name)).is_some()
    }

    pub(crate) fn get<T: DeserializeOwned>(self, name: &str) -> Result<Option<T>> {
        self.0.records.get(&self.build_key(name)).map(|record| decode_value(&record.value)).transpose()
    }

    /// Those with a prefix, by the rest of their names.
    pub(crate) fn list(self, prefix: &'static str) -> impl Iterator<Item = (&'a str, &'a Record)> {
        let all = self.0.records.of(RecordKind::State, self.1);
        all.filter_map(move |(key, record)| Some((key.name.strip_prefix(prefix)?, record)))
    }

    pub(crate) fn put(self, name: &str, value: &impl Serialize) -> Op {
        Op::PutRecord(self.0.records.change(self.build_key(name), Some(encode_value(value))))
    }

    pub(crate) fn remove(self, name: &str) -> Option<Op> {
        self.has(name).then(|| Op::PutRecord(self.0.records.change(self.build_key(name), None)))
    }

    pub(crate) fn load_state(self) -> Result<State> {
        self.get("")?.ok_or_else(|| Error::internal("a campaign has no state"))
    }

    pub(crate) fn put_state(self, state: &State) -> Op {
        self.put("", state)
    }

    /// The name of the record with the time of a restore that no tick has seen yet.
    pub(crate) fn name_restore(self) -> String {
        RecordKey::of_restore(self.1).name
    }
}

/// Times are microseconds since 1970.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct State {
    /// Identifies the campaign in action ids and links. Unlike the OID it survives a dump.
    pub(crate) uid: String,
    /// The experiment's name for `split_percent`, which a rename must not change.
    pub(crate) experiment: String,
    /// The segment, and the version up to which its changes are enrolled.
    pub(crate) segment: u32,
    pub(crate) consumed_version: i64,
    /// Loading a dump changes the segment, so the first enrolment after it ignores what came before RESUME.
    pub(crate) is_from_dump: bool,
    /// The version of the newest flow.
    pub(crate) version: i64,
    /// Whether the first enrolment has happened or is confirmed.
    pub(crate) is_confirmed: bool,
    /// How many entities wait for the confirmation.
    pub(crate) pending: i64,
    /// The version of the segment for which they were counted.
    pub(crate) pending_version: i64,
    /// Since a restore of a backup, the original may have enrolled those who enter.
    pub(crate) is_catching_up: bool,
    pub(crate) next_step_at: Option<i64>,
    /// By the OID of the channel.
    pub(crate) next_send_at: BTreeMap<u32, i64>,
    /// The version of the definition for which all messages that wait for SEND WINDOW have been checked.
    pub(crate) window_version: u64,
    /// The end of the last goal window.
    pub(crate) goal_open_until: i64,
    /// Goal windows that ended before this time have had their last check.
    pub(crate) goal_checked_at: i64,
    pub(crate) goal_due_at: i64,
    /// Why the last check of the goal failed.
    pub(crate) goal_error: Option<String>,
    /// The original of a restored campaign may have sent whatever was due until then.
    pub(crate) restored_at: Option<i64>,
    pub(crate) counts: Counts,
}

impl State {
    /// The same for every attempt and every version of the campaign.
    pub(crate) fn compute_action_id(&self, enrolment: &Enrolment, step: &str) -> String {
        identity(&(&self.uid, &enrolment.key, enrolment.number, step))
    }

    /// Whether messages may be waiting for a SEND WINDOW that has been altered since.
    pub(crate) fn is_window_outdated(&self, def: &ObjectDef) -> bool {
        self.window_version != u64::from(def.version) && !self.next_send_at.is_empty() && def.paused.is_none()
    }

    pub(crate) fn is_goal_due(&self, now_us: i64) -> bool {
        self.goal_open_until > self.goal_checked_at && self.goal_due_at <= now_us
    }
}

/// Why the last tick failed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct TickError {
    pub(crate) message: String,
    pub(crate) at: i64,
    /// A change of the catalog may have fixed the cause.
    pub(crate) catalog_version: u64,
}

/// Counters by group and name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counters(pub(crate) BTreeMap<String, BTreeMap<String, i64>>);

impl Counters {
    pub(crate) fn add(&mut self, group: &str, name: &str, change: i64) {
        *self.0.entry(group.to_string()).or_default().entry(name.to_string()).or_default() += change;
    }

    pub(crate) fn sum(&self, group: &str, names: &[&str]) -> i64 {
        names.iter().filter_map(|name| self.0.get(group)?.get(*name)).sum()
    }
}

/// Totals over the hidden tables. They change in the same commit, so that the views need no scan.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Counts {
    /// Enrolments by arm and state, and their sent messages.
    pub(crate) arms: Counters,
    /// The enrolments among those that are not their entity's first.
    pub(crate) reentries: Counters,
    /// Actions by step and state, and cursors.
    pub(crate) steps: Counters,
    /// By step, the messages that its template has failed for since it last wrote one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) template_failures: BTreeMap<String, usize>,
}

impl Counts {
    /// Counts an enrolment so many times; with -1 it is taken out.
    pub(crate) fn add_enrolment(&mut self, enrolment: &Enrolment, times: i64) {
        for arm in enrolment.splits.iter().chain([&enrolment.arm]) {
            self.arms.add(arm, &enrolment.state, times);
            self.arms.add(arm, SENT, times * enrolment.sent);
            if enrolment.number > 1 {
                self.reentries.add(arm, &enrolment.state, times);
            }
        }
        enrolment.cursors.iter().for_each(|cursor| self.steps.add(&cursor.step, WAITING, times));
    }
}

/// The campaign that a link in a message means. Its uid stays the same through a restore.
pub(crate) fn find_by_uid<'a>(snapshot: &'a TenantSnapshot, uid: &str) -> Option<&'a Arc<ObjectDef>> {
    let mut campaigns = snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Campaign);
    campaigns.find(|def| Records(snapshot, def.id).load_state().is_ok_and(|state| state.uid == uid))
}
