//! The persisted form of objects, and of triggers.

use sightline_types::error::{Error, Result};
use sightline_types::ids::{ObjectId, RoleId, SchemaId};

use super::{place, placed, required};
use crate::{CatchUp, Every, JobOptions, ObjectDef, ObjectKind, Overlap, Paused, Required, Span, Trigger};

const OVERLAPS: [Overlap; 4] = [Overlap::Skip, Overlap::Queue, Overlap::Allow, Overlap::Cancel];
const CATCH_UPS: [CatchUp; 3] = [CatchUp::Latest, CatchUp::None, CatchUp::All];
const REQUIRED: [Required; 3] = [Required::Success, Required::Failure, Required::Completion];

/// An object.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ObjectMessage {
    #[prost(uint32, tag = "1")]
    id: u32,
    #[prost(uint32, tag = "2")]
    schema: u32,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(uint32, tag = "4")]
    owner: u32,
    #[prost(message, optional, tag = "5")]
    trigger: Option<TriggerMessage>,
    #[prost(string, repeated, tag = "9")]
    search_path: Vec<String>,
    #[prost(string, tag = "10")]
    time_zone: String,
    #[prost(message, optional, tag = "11")]
    options: Option<OptionsMessage>,
    #[prost(message, optional, tag = "12")]
    paused: Option<PausedMessage>,
    #[prost(sint64, tag = "13")]
    since: i64,
    #[prost(uint32, tag = "14")]
    version: u32,
    #[prost(sint64, tag = "15")]
    created_at: i64,
    #[prost(string, optional, tag = "16")]
    comment: Option<String>,
    #[prost(uint32, tag = "17")]
    kind: u32,
    #[prost(string, tag = "18")]
    locale: String,
    #[prost(string, tag = "19")]
    clauses: String,
    #[prost(uint32, repeated, tag = "20")]
    named: Vec<u32>,
    #[prost(uint32, repeated, tag = "21")]
    reads: Vec<u32>,
    #[prost(string, optional, tag = "22")]
    user: Option<String>,
}

/// `kind`: 0 manual, 1 every so many microseconds, 2 days or 3 months, 4 cron, 5 once, 6 behind others.
#[derive(Clone, PartialEq, prost::Message)]
struct TriggerMessage {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(sint64, tag = "2")]
    every: i64,
    #[prost(sint64, tag = "3")]
    offset_us: i64,
    #[prost(sint64, optional, tag = "4")]
    starts: Option<i64>,
    #[prost(sint64, optional, tag = "5")]
    ends: Option<i64>,
    #[prost(string, tag = "6")]
    zone: String,
    #[prost(string, tag = "7")]
    expression: String,
    #[prost(sint64, tag = "8")]
    at: i64,
    #[prost(uint32, repeated, tag = "9")]
    parents: Vec<u32>,
    #[prost(uint32, tag = "10")]
    required: u32,
    /// ON CHANGE of the relations in `parents`, beside a grid if `kind` says one.
    #[prost(bool, tag = "11")]
    on_change: bool,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct OptionsMessage {
    #[prost(uint32, tag = "1")]
    on_overlap: u32,
    #[prost(uint32, tag = "2")]
    catch_up: u32,
    #[prost(sint64, optional, tag = "3")]
    catch_up_window_us: Option<i64>,
    #[prost(sint64, optional, tag = "4")]
    jitter_us: Option<i64>,
    #[prost(sint64, optional, tag = "5")]
    timeout_us: Option<i64>,
    #[prost(uint32, tag = "6")]
    retries: u32,
    #[prost(sint64, tag = "7")]
    retry_backoff_us: i64,
    #[prost(sint64, tag = "8")]
    retry_max_backoff_us: i64,
    #[prost(uint32, tag = "9")]
    pause_after_failures: u32,
    #[prost(sint64, tag = "10")]
    min_interval_us: i64,
    #[prost(uint32, tag = "11")]
    priority: u32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PausedMessage {
    #[prost(sint64, tag = "1")]
    at: i64,
    #[prost(string, optional, tag = "2")]
    reason: Option<String>,
}

impl From<&Trigger> for TriggerMessage {
    fn from(trigger: &Trigger) -> TriggerMessage {
        let message = TriggerMessage::default();
        match trigger {
            Trigger::Manual => message,
            Trigger::Change { of, every } => {
                let by_time = every.clone().map_or(Trigger::Manual, Trigger::Every);
                TriggerMessage { on_change: true, parents: of.clone(), ..TriggerMessage::from(&by_time) }
            }
            Trigger::Every(every) => {
                let (kind, width) = match every.span {
                    Span::Elapsed(us) => (1, us),
                    Span::Days(days) => (2, days.into()),
                    Span::Months(months) => (3, months.into()),
                };
                TriggerMessage {
                    kind,
                    every: width,
                    offset_us: every.offset_us,
                    starts: every.starts,
                    ends: every.ends,
                    zone: every.zone.clone(),
                    ..message
                }
            }
            Trigger::Cron { expression, zone } => {
                TriggerMessage { kind: 4, expression: expression.clone(), zone: zone.clone(), ..message }
            }
            Trigger::At(at) => TriggerMessage { kind: 5, at: *at, ..message },
            Trigger::After { parents, on } => {
                let parents = parents.iter().map(|p| p.0).collect();
                TriggerMessage { kind: 6, parents, required: place(&REQUIRED, on), ..message }
            }
        }
    }
}

impl TryFrom<TriggerMessage> for Trigger {
    type Error = Error;

    fn try_from(t: TriggerMessage) -> Result<Trigger> {
        const WHAT: &str = "a trigger";
        let narrow = |n: i64| required(u32::try_from(n).ok(), WHAT);
        let span = match t.kind {
            0 if t.on_change => return Ok(Trigger::Change { of: t.parents, every: None }),
            0 => return Ok(Trigger::Manual),
            1 => Span::Elapsed(t.every),
            2 => Span::Days(narrow(t.every)?),
            3 => Span::Months(narrow(t.every)?),
            4 => return Ok(Trigger::Cron { expression: t.expression, zone: t.zone }),
            5 => return Ok(Trigger::At(t.at)),
            6 => {
                let parents = t.parents.into_iter().map(ObjectId).collect();
                return Ok(Trigger::After { parents, on: placed(&REQUIRED, t.required, WHAT)? });
            }
            _ => return Err(super::damaged(WHAT)),
        };
        let every = Every { span, offset_us: t.offset_us, starts: t.starts, ends: t.ends, zone: t.zone };
        Ok(if t.on_change { Trigger::Change { of: t.parents, every: Some(every) } } else { Trigger::Every(every) })
    }
}

impl From<&JobOptions> for OptionsMessage {
    fn from(o: &JobOptions) -> OptionsMessage {
        OptionsMessage {
            on_overlap: place(&OVERLAPS, &o.on_overlap),
            catch_up: place(&CATCH_UPS, &o.catch_up),
            catch_up_window_us: o.catch_up_window_us,
            jitter_us: o.jitter_us,
            timeout_us: o.timeout_us,
            retries: o.retries,
            retry_backoff_us: o.retry_backoff_us,
            retry_max_backoff_us: o.retry_max_backoff_us,
            pause_after_failures: o.pause_after_failures,
            min_interval_us: o.min_interval_us,
            priority: o.priority,
        }
    }
}

impl TryFrom<OptionsMessage> for JobOptions {
    type Error = Error;

    fn try_from(o: OptionsMessage) -> Result<JobOptions> {
        Ok(JobOptions {
            on_overlap: placed(&OVERLAPS, o.on_overlap, "an option of an object")?,
            catch_up: placed(&CATCH_UPS, o.catch_up, "an option of an object")?,
            catch_up_window_us: o.catch_up_window_us,
            jitter_us: o.jitter_us,
            timeout_us: o.timeout_us,
            retries: o.retries,
            retry_backoff_us: o.retry_backoff_us,
            retry_max_backoff_us: o.retry_max_backoff_us,
            pause_after_failures: o.pause_after_failures,
            min_interval_us: o.min_interval_us,
            priority: o.priority,
        })
    }
}

impl From<&ObjectDef> for ObjectMessage {
    fn from(s: &ObjectDef) -> ObjectMessage {
        let paused = |p: &Paused| PausedMessage { at: p.at, reason: p.reason.clone() };
        ObjectMessage {
            id: s.id.0,
            schema: s.schema.0,
            name: s.name.clone(),
            owner: s.owner.0,
            user: s.user.clone(),
            trigger: Some((&s.trigger).into()),
            kind: place(&ObjectKind::ALL, &s.kind),
            locale: s.locale.clone(),
            clauses: s.clauses.clone(),
            named: s.named.clone(),
            reads: s.reads.clone(),
            search_path: s.search_path.clone(),
            time_zone: s.time_zone.clone(),
            options: Some((&s.options).into()),
            paused: s.paused.as_ref().map(paused),
            since: s.since,
            version: s.version,
            created_at: s.created_at,
            comment: s.comment.clone(),
        }
    }
}

impl TryFrom<ObjectMessage> for ObjectDef {
    type Error = Error;

    fn try_from(s: ObjectMessage) -> Result<ObjectDef> {
        Ok(ObjectDef {
            id: ObjectId(s.id),
            schema: SchemaId(s.schema),
            name: s.name,
            owner: RoleId(s.owner),
            user: s.user,
            trigger: required(s.trigger, "an object")?.try_into()?,
            kind: placed(&ObjectKind::ALL, s.kind, "an object")?,
            locale: s.locale,
            clauses: s.clauses,
            named: s.named,
            reads: s.reads,
            search_path: s.search_path,
            time_zone: s.time_zone,
            options: required(s.options, "an object")?.try_into()?,
            paused: s.paused.map(|p| Paused { at: p.at, reason: p.reason }),
            since: s.since,
            version: s.version,
            created_at: s.created_at,
            comment: s.comment,
        })
    }
}
