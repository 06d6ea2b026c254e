//! What statements and dumps do to the records of a campaign.
//!
//! EXECUTE CAMPAIGN and triggers do no work themselves. They commit a request as a record of its own, and the tick that
//! fulfils it removes it in the same commit. So a request survives a crash, and repeating one that still waits adds
//! nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use sightline_context::authorize::Allowed;
use sightline_context::object::Object;
use sightline_context::object::options::{invalid, unknown};
use sightline_context::query::QueryContext;
use sightline_context::stored::decode_value;
use sightline_lifecycle::statement::{ExecuteOptions, show_definition};
use sightline_segments::version::read_segment_version;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_syntax::parser::object::campaign::Entry;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

use crate::campaign::Campaign;
use crate::check::check_effects;
use crate::enrol::has_paused_inputs;
use crate::flow::StoredFlow;
use crate::rows::{DEAD, TEMPLATE, UNKNOWN};
use crate::state::{CONFIRM, CONFIRM_SIZE, CONFIRM_UNKNOWN, ENROL, FLOW, RETRY, Records, State};
use crate::tables::{ACTIONS, ENROLMENTS};

/// The actions that can be retried together.
const RETRIED: [&str; 3] = [DEAD, UNKNOWN, TEMPLATE];

fn create_tables(ctx: &QueryContext, def: &ObjectDef) -> Result<Vec<Op>> {
    Ok(ENROLMENTS.create(ctx, def)?.into_iter().chain(ACTIONS.create(ctx, def)?).collect())
}

pub(crate) fn prepare_campaign(session: &mut Session, allowed: Allowed, def: &Arc<ObjectDef>) -> Result<()> {
    let ctx = session.context()?;
    let (campaign, records) = (Campaign::load(&ctx.snapshot.catalog, def.id)?, Records(&ctx.snapshot, def.id));
    check_effects(session, &campaign)?;
    let mut ops = create_tables(&ctx, def)?;
    let mut state = records.get::<State>("")?.unwrap_or_else(|| {
        if campaign.entry == Entry::Enter && campaign.object.says("include_existing", "true") {
            ops.push(records.put(ENROL, &ctx.now_us));
        }
        let uid = format!("{:016x}", uuid::Uuid::new_v4().as_u64_pair().1);
        State { uid, experiment: def.name.clone(), ..State::default() }
    });
    // Only a new campaign or another segment writes the state, so that other ALTERs do not conflict with a tick.
    if state.segment != campaign.segment.id.0 {
        (state.segment, state.pending) = (campaign.segment.id.0, 0);
        // The segment's earlier changes enrol nobody.
        state.consumed_version = read_segment_version(&ctx.snapshot, campaign.segment.id)?;
        ops.push(records.put_state(&state));
    }
    session.apply(allowed, ops)
}

/// The run of a trigger only asks for the enrolment, which the next tick makes.
pub(crate) fn start_run(ctx: &QueryContext, object: &Object) -> Result<Vec<Op>> {
    let enrols_all = Campaign::new(&ctx.snapshot.catalog, object.clone())?.entry == Entry::Members;
    Ok(Vec::from_iter(enrols_all.then(|| Records(&ctx.snapshot, object.def.id).put(ENROL, &ctx.now_us))))
}

pub(crate) fn execute_options(
    session: &mut Session,
    allowed: Allowed,
    object: &Object,
    options: &ExecuteOptions,
) -> Result<bool> {
    let ctx = session.context()?;
    let records = Records(&ctx.snapshot, object.def.id);
    let (mut requests, mut starts_run) = (BTreeMap::new(), true);
    for (key, value) in options {
        let value = value.as_deref().unwrap_or("true").to_ascii_lowercase();
        let is_action_id = value.len() == 32 && value.bytes().all(|byte| byte.is_ascii_hexdigit());
        let names = match (key.as_str(), value.as_str()) {
            ("confirm", "false") => Vec::new(),
            // Decided now, since the inputs may be resumed and bring entities before a tick sees the request.
            ("confirm", "true" | UNKNOWN) if is_too_early(&ctx, object)? => vec![CONFIRM_SIZE.to_string()],
            ("confirm", "true" | UNKNOWN) => {
                // Confirming a waiting enrolment must not also request another one.
                starts_run &= records.load_state()?.pending == 0;
                [CONFIRM].into_iter().chain((value == UNKNOWN).then_some(CONFIRM_UNKNOWN)).map(str::to_string).collect()
            }
            ("confirm", _) => return Err(invalid(key, &value).hint("It takes true, false or unknown.")),
            ("retry", "all") => RETRIED.map(|which| format!("{RETRY}{which}")).to_vec(),
            ("retry", which) if RETRIED.contains(&which) || is_action_id => vec![format!("{RETRY}{which}")],
            ("retry", _) => {
                return Err(invalid(key, &value).hint("It takes dead, unknown, template, all or an action_id."));
            }
            _ => return Err(unknown(key, &["confirm", "retry", "test_to"])),
        };
        starts_run &= key != "retry";
        requests.extend(names.into_iter().map(|name| (name.clone(), records.put(&name, &ctx.now_us))));
    }
    session.apply(allowed, requests.into_values().collect())?;
    Ok(starts_run)
}

/// Whether a confirmation comes before those whom a restore makes wait can have entered.
fn is_too_early(ctx: &QueryContext, object: &Object) -> Result<bool> {
    Ok(has_paused_inputs(ctx)
        && Campaign::new(&ctx.snapshot.catalog, object.clone())?.entry != Entry::Members
        && Records(&ctx.snapshot, object.def.id).load_state()?.pending == 0)
}

/// What the label of a dump holds.
#[derive(Serialize, Deserialize)]
struct DumpedState {
    state: State,
    /// By version.
    flows: BTreeMap<String, StoredFlow>,
    enrol_requested_at: Option<i64>,
}

pub(crate) fn export_state(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<Json> {
    let (records, mut flows) = (Records(&ctx.snapshot, def.id), BTreeMap::new());
    for (version, record) in records.list(FLOW) {
        let stored: StoredFlow = decode_value(&record.value)?;
        let mut written = Object::load(&stored.to_definition(def))?.clauses;
        let mut shown = show_definition(ctx, &stored.to_definition(def))?.clauses;
        // What has been dropped since keeps the name that it was written with.
        for ((_, old), (_, new)) in written.references().into_iter().zip(shown.references()) {
            if ctx.snapshot.catalog.object(ObjectId(old.oid)).is_some() {
                old.name.clone_from(&new.name);
            }
        }
        flows.insert(version.to_string(), StoredFlow { clauses: written.written(def.kind), named: Vec::new() });
    }
    // A tick derives the other fields from the tables, which a dump may lack.
    let State { uid, experiment, consumed_version, version, is_confirmed, goal_open_until, goal_checked_at, .. } =
        records.load_state()?;
    let state = State {
        uid,
        experiment,
        consumed_version,
        version,
        is_confirmed,
        goal_open_until,
        goal_checked_at,
        ..State::default()
    };
    Ok(json!(DumpedState { state, flows, enrol_requested_at: records.get(ENROL)? }))
}

pub(crate) fn import_state(ctx: &QueryContext, def: &Arc<ObjectDef>, dumped: Json) -> Result<Vec<Op>> {
    let DumpedState { state, flows, enrol_requested_at } = serde_json::from_value(dumped)
        .map_err(|_| Error::new(SqlState::INVALID_PARAMETER_VALUE, "the dumped state of a campaign is invalid"))?;
    let (campaign, records) = (Campaign::load(&ctx.snapshot.catalog, def.id)?, Records(&ctx.snapshot, def.id));
    let consumed_version = state.consumed_version.min(read_segment_version(&ctx.snapshot, campaign.segment.id)?);
    let mut ops = create_tables(ctx, def)?;
    ops.push(records.put_state(&State {
        segment: campaign.segment.id.0,
        consumed_version,
        is_from_dump: true,
        ..state
    }));
    ops.extend(flows.iter().map(|(version, flow)| records.put(&format!("{FLOW}{version}"), flow)));
    ops.extend(enrol_requested_at.map(|at| records.put(ENROL, &at)));
    Ok(ops)
}
