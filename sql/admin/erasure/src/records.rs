//! Finds an entity outside tables: in queued notifications, the instances and silences of alerts, and the errors of jobs
//! and tasks.
//!
//! These change all the time, and finding them reads no table. So a pass builds their operations anew for each attempt to
//! commit.

use std::cell::RefCell;

use serde_json::{Value as Json, json};
use sightline_alerts::alert::erasure::anonymize_instances;
use sightline_context::stored::{decode_value, encode_value};
use sightline_endpoints::task::erasure::erase_texts;
use sightline_storage::catalog::{ObjectDef, ObjectKind};
use sightline_storage::command::Op;
use sightline_storage::jobs::{Decision, Job, Run};
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use crate::mentions::Mentions;

/// The fields of a queued notification that can hold users' data, apart from its instances.
const NOTIFICATION_FIELDS: [&str; 6] = ["sample", "annotations", "figure", "group", "message", "subject"];
/// Replaces a text that cannot be absent.
const REMOVED: &str = "removed by ERASE";

/// What one kind of record has of an entity.
pub(crate) struct Found {
    /// What results call it.
    pub(crate) name: &'static str,
    pub(crate) action: &'static str,
    pub(crate) values: Vec<Json>,
    /// The operations that remove the values.
    pub(crate) ops: Vec<Op>,
}

impl Found {
    fn new(name: &'static str, action: &'static str) -> Found {
        Found { name, action, values: Vec::new(), ops: Vec::new() }
    }
}

/// Two operations may be for the same record.
pub(crate) fn search_records(snapshot: &TenantSnapshot, mentions: &Mentions) -> Result<Vec<Found>> {
    let errors = find_errors(snapshot, &mut |text| mentions.is_in_error(text))?;
    let (outbox, instances) = (search_outbox(snapshot, mentions)?, search_instances(snapshot, mentions)?);
    let all = [outbox, instances, search_silences(snapshot, mentions)?].into_iter().chain(errors);
    Ok(all.filter(|found| !found.values.is_empty()).collect())
}

pub(crate) fn list_records(snapshot: &TenantSnapshot, kind: RecordKind) -> impl Iterator<Item = (&RecordKey, &Record)> {
    snapshot.records.objects(kind).flat_map(move |object| snapshot.records.of(kind, object))
}

fn put_json(snapshot: &TenantSnapshot, key: &RecordKey, value: Option<&Json>) -> Op {
    Op::PutRecord(snapshot.records.change(key.clone(), value.map(encode_value)))
}

fn name_object(snapshot: &TenantSnapshot, id: ObjectId) -> Option<&str> {
    Some(&snapshot.catalog.object(id)?.name)
}

/// A notification that also reports other instances of its alert keeps those.
fn search_outbox(snapshot: &TenantSnapshot, mentions: &Mentions) -> Result<Found> {
    // A campaign's messages carry their entity's key, and are found by that instead.
    let is_channel = |id| snapshot.catalog.object(id).is_none_or(|def| def.kind != ObjectKind::Campaign);
    let mut found = Found::new("sys.notifications (queued)", "delete");
    for (key, record) in list_records(snapshot, RecordKind::Notification).filter(|(key, _)| is_channel(key.object)) {
        let mut notification: Json = decode_value(&record.value)?;
        let fields = NOTIFICATION_FIELDS.iter().map(|field| (*field, notification[field].clone()));
        let mut personal = Json::from_iter(fields.filter(|(_, value)| mentions.is_in_prose(&encode_value(value))));
        let mut is_removed = personal != json!({});
        if let Some(Json::Array(instances)) = notification.get_mut("instances") {
            let own =
                Vec::from_iter(instances.extract_if(.., |instance| mentions.is_in_fields(&encode_value(instance))));
            if !own.is_empty() {
                (personal["instances"], is_removed) = (own.into(), is_removed || instances.is_empty());
            }
        }
        if personal != json!({}) {
            found.values.push(personal);
            found.ops.push(put_json(snapshot, key, (!is_removed).then_some(&notification)));
        }
    }
    Ok(found)
}

fn search_instances(snapshot: &TenantSnapshot, mentions: &Mentions) -> Result<Found> {
    let (values, mut ops) = (RefCell::new(Vec::new()), Vec::new());
    for def in snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Alert) {
        ops.extend(anonymize_instances(snapshot, def.id, |fields| {
            let is_personal = mentions.is_in_fields(&encode_value(fields));
            values.borrow_mut().extend(is_personal.then(|| json!({"alert": def.name, "fields": fields})));
            is_personal
        })?);
    }
    Ok(Found { values: values.into_inner(), ops, ..Found::new("sys.alerts (instances)", "set null") })
}

/// A silence whose condition names the entity goes. One that names it only in its comment loses that.
fn search_silences(snapshot: &TenantSnapshot, mentions: &Mentions) -> Result<Found> {
    let mut found = Found::new("sys.silences", "delete");
    for (key, record) in list_records(snapshot, RecordKind::Silence) {
        let mut silence: Json = decode_value(&record.value)?;
        let is_in_condition = silence["predicate"].as_str().is_some_and(|text| mentions.is_in_fields(text.as_bytes()));
        if is_in_condition || silence["comment"].as_str().is_some_and(|text| mentions.is_in_prose(text.as_bytes())) {
            let (alert, comment) = (name_object(snapshot, key.object), silence["comment"].take());
            found.values.push(json!({"alert": alert, "condition": silence["predicate"], "comment": comment}));
            found.ops.push(put_json(snapshot, key, (!is_in_condition).then_some(&silence)));
        }
    }
    Ok(found)
}

/// Calls `is_personal` for each stored error of a job or task.
pub(crate) fn find_errors(snapshot: &TenantSnapshot, is_personal: &mut dyn FnMut(&str) -> bool) -> Result<[Found; 2]> {
    let (values, ops) = erase_texts(snapshot, is_personal, REMOVED)?.into_iter().unzip();
    let tasks = Found { values, ops, ..Found::new("sys.tasks (errors)", "set null") };
    let mut jobs = Found::new("sys.job_runs (errors)", "set null");
    let mut take = |object: ObjectId, text: &mut String| {
        let is_taken = is_personal(text);
        if is_taken {
            let error = std::mem::replace(text, REMOVED.to_owned());
            jobs.values.push(json!({"object": name_object(snapshot, object), "error": error}));
        }
        is_taken
    };
    for (key, record) in
        list_records(snapshot, RecordKind::State).chain(list_records(snapshot, RecordKind::Notification))
    {
        // Most have no error, and some are large.
        let text = std::str::from_utf8(&record.value).ok().filter(|text| text.contains(r#"error":""#));
        if let Some(mut state) = text.and_then(|text| serde_json::from_str::<Json>(text).ok())
            && take_errors(&mut state, &mut |text| take(key.object, text))
        {
            jobs.ops.push(put_json(snapshot, key, Some(&state)));
        }
    }
    for (object, job) in &snapshot.jobs {
        let runs = job.runs.values().filter(|run| run.message.is_some()).map(|run| Run::clone(run));
        let runs =
            Vec::from_iter(runs.filter_map(|mut run| take(ObjectId(*object), run.message.as_mut()?).then_some(run)));
        let Job { version: seen, epoch, decided, watched, failures, .. } = **job;
        if !runs.is_empty() {
            jobs.ops.push(Op::DecideRuns(Decision { object: *object, seen, epoch, decided, watched, failures, runs }));
        }
    }
    // After the records, since a new definition raises the version of an object's progress.
    for def in snapshot.catalog.objects.values() {
        let Some(mut paused) = def.paused.clone() else { continue };
        if paused.reason.as_mut().is_some_and(|reason| take(def.id, reason)) {
            jobs.ops.push(Op::PutObject(ObjectDef { paused: Some(paused), ..ObjectDef::clone(def) }));
        }
    }
    Ok([jobs, tasks])
}

/// Offers `take` each text whose name ends in `error`. Returns whether it took any.
fn take_errors(state: &mut Json, take: &mut dyn FnMut(&mut String) -> bool) -> bool {
    match state {
        Json::Array(items) => items.iter_mut().fold(false, |has_taken, item| take_errors(item, take) | has_taken),
        Json::Object(fields) => fields.iter_mut().fold(false, |has_taken, (name, value)| match value {
            Json::String(text) if name.ends_with("error") => take(text) | has_taken,
            other => take_errors(other, take) | has_taken,
        }),
        _ => false,
    }
}
