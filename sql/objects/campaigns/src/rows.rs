//! Enrolments and actions, and their rows in the hidden tables.

use serde::{Deserialize, Serialize};
use sightline_context::catalog::rows::Value;
use sightline_context::stored::decode_value;
use sightline_syntax::parser::object::campaign::StepAction;
use sightline_types::error::{Error, Result, SqlState};

use crate::flow::Flow;
use crate::query::Row;

pub(crate) const HOLDOUT: &str = "holdout";
pub(crate) const TREATMENT: &str = "treatment";

// The states of enrolments.
pub(crate) const ACTIVE: &str = "active";
pub(crate) const COMPLETED: &str = "completed";
pub(crate) const CONVERTED: &str = "converted";
pub(crate) const EXITED: &str = "exited";
pub(crate) const CANCELLED: &str = "cancelled";

// The states of finished actions.
pub(crate) const SENT: &str = "sent";
pub(crate) const DONE: &str = "done";
pub(crate) const SKIPPED: &str = "skipped";
pub(crate) const DEAD: &str = "dead";
pub(crate) const UNKNOWN: &str = "unknown";

/// The reason of an enrolment that a failing expression has ended, and of the action that failed.
pub(crate) const ERROR: &str = "error";

/// The reason of a message that was skipped because its template failed.
pub(crate) const TEMPLATE: &str = "template";

/// The step at which an enrolment is. It has several within PARALLEL. Times are microseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Cursor {
    pub(crate) step: String,
    /// When it reached the step.
    pub(crate) since: i64,
    /// None while its message is queued or being sent.
    pub(crate) due: Option<i64>,
    /// Whether a WAIT has passed its WHEN.
    pub(crate) has_started: bool,
    pub(crate) attempts: u32,
    /// It repeats a dead letter, and does not go on to the next step.
    pub(crate) is_retry: bool,
    /// The version of the definition for whose SEND WINDOW it waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) window_version: Option<u64>,
}

impl Cursor {
    pub(crate) fn new(step: &str, since: i64) -> Cursor {
        Cursor { step: step.to_string(), since, due: Some(since), ..Cursor::default() }
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Enrolment {
    pub(crate) key: String,
    pub(crate) number: i64,
    pub(crate) version: i64,
    pub(crate) arm: String,
    /// The arms of the SPLIT branches that it was assigned to.
    pub(crate) splits: Vec<String>,
    pub(crate) state: String,
    pub(crate) exit_reason: Option<String>,
    pub(crate) enrolled_at: i64,
    pub(crate) ended_at: Option<i64>,
    pub(crate) goal_until: Option<i64>,
    /// A JSON object.
    pub(crate) traits: String,
    pub(crate) sent: i64,
    pub(crate) cursors: Vec<Cursor>,
}

impl Enrolment {
    pub(crate) fn decode(row: &[Value]) -> Result<Enrolment> {
        let [key, number, version, arm, splits, state, reason, enrolled_at, ended_at, goal_until, rest @ ..] = row
        else {
            return Err(report_damage());
        };
        let [traits, sent, cursors, step, next_due_at, ..] = rest else { return Err(report_damage()) };
        let text = |value: &Value| value.text().map(str::to_string).ok_or_else(report_damage);
        let int = |value: &Value| value.int().ok_or_else(report_damage);
        // A new enrolment is written by SQL, and has only its first step.
        let cursors = match (cursors.text(), step.text()) {
            (Some(json), _) => decode_value(json.as_bytes())?,
            (None, Some(step)) => vec![Cursor::new(step, int(next_due_at)?)],
            (None, None) => Vec::new(),
        };
        Ok(Enrolment {
            key: text(key)?,
            number: int(number)?,
            version: int(version)?,
            arm: text(arm)?,
            splits: decode_value(text(splits)?.as_bytes())?,
            state: text(state)?,
            exit_reason: text(reason).ok(),
            enrolled_at: int(enrolled_at)?,
            ended_at: ended_at.int(),
            goal_until: goal_until.int(),
            traits: text(traits)?,
            sent: int(sent)?,
            cursors,
        })
    }

    pub(crate) fn encode(&self, flow: &Flow) -> Result<Row> {
        // Sends are due apart from other steps, so that a full queue holds up nothing else.
        let (mut steps, mut sends) = (Vec::new(), Vec::new());
        for cursor in &self.cursors {
            match &flow.nodes[flow.find(&cursor.step)?].step.action {
                StepAction::Send { channel, .. } => sends.extend(cursor.due.map(|due| (due, channel.oid))),
                _ => steps.extend(cursor.due),
            }
        }
        let (next_send_at, send_channel) = sends.into_iter().min().unzip();
        let names = self.cursors.iter().map(|cursor| cursor.step.as_str()).collect::<Vec<_>>();
        Ok(vec![
            (&self.key).into(),
            self.number.into(),
            self.version.into(),
            (&self.arm).into(),
            serde_json::json!(self.splits).to_string().into(),
            (&self.state).into(),
            self.exit_reason.as_ref().into(),
            self.enrolled_at.into(),
            self.ended_at.into(),
            self.goal_until.into(),
            (&self.traits).into(),
            self.sent.into(),
            (!names.is_empty()).then(|| serde_json::json!(self.cursors).to_string()).into(),
            (!names.is_empty()).then(|| names.join(", ")).into(),
            self.cursors.iter().filter_map(|cursor| cursor.due).min().into(),
            steps.into_iter().min().into(),
            next_send_at.into(),
            send_channel.into(),
            self.cursors.iter().any(|cursor| cursor.due.is_none()).into(),
        ])
    }

    /// Whether it may still send: a completed one can, by retrying a dead letter.
    pub(crate) fn is_open(&self) -> bool {
        self.state == ACTIVE || self.state == COMPLETED
    }
}

fn report_damage() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "an enrolment of a campaign cannot be read")
}

/// What became of one step of one enrolment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Action {
    pub(crate) id: String,
    pub(crate) key: String,
    pub(crate) number: i64,
    pub(crate) step: String,
    pub(crate) channel: Option<String>,
    pub(crate) state: &'static str,
    pub(crate) skip_reason: Option<&'static str>,
    pub(crate) branch: Option<String>,
    pub(crate) attempts: u32,
    pub(crate) due_at: i64,
    /// Also set if it may have been sent.
    pub(crate) sent_at: Option<i64>,
    pub(crate) ended_at: Option<i64>,
    pub(crate) provider_status: Option<u16>,
    pub(crate) error: Option<String>,
}

impl Action {
    pub(crate) fn new(state: &'static str) -> Action {
        Action { state, ..Action::default() }
    }

    pub(crate) fn skipped(reason: &'static str) -> Action {
        Action { skip_reason: Some(reason), ..Action::new(SKIPPED) }
    }

    pub(crate) fn failed(error: &Error) -> Action {
        Action { error: Some(error.message().to_string()), ..Action::new(DEAD) }
    }

    pub(crate) fn encode(self) -> Row {
        vec![
            self.id.into(),
            self.key.into(),
            self.number.into(),
            self.step.into(),
            self.channel.into(),
            self.state.into(),
            self.skip_reason.into(),
            self.branch.into(),
            self.attempts.into(),
            self.due_at.into(),
            self.sent_at.into(),
            self.ended_at.into(),
            self.provider_status.into(),
            self.error.into(),
        ]
    }
}

/// What a retry needs of a dead letter's row.
#[derive(Debug)]
pub(crate) struct DeadLetter {
    pub(crate) key: String,
    pub(crate) number: i64,
    pub(crate) step: String,
    pub(crate) state: String,
    pub(crate) has_ended_enrolment: bool,
}

impl DeadLetter {
    pub(crate) fn decode(row: &[Value]) -> Result<DeadLetter> {
        let [_, key, number, step, _, state, reason, ..] = row else { return Err(report_damage()) };
        let text = |value: &Value| value.text().map(str::to_string).ok_or_else(report_damage);
        Ok(DeadLetter {
            key: text(key)?,
            number: number.int().ok_or_else(report_damage)?,
            step: text(step)?,
            state: text(state)?,
            has_ended_enrolment: reason.text() == Some(ERROR),
        })
    }
}
