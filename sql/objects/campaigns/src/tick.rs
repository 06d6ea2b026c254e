//! A tick: one transaction that enrols, and one that advances a batch of enrolments.
//!
//! Whether there is work is decided from records in memory, so an idle campaign runs no query. To advance a batch:
//!
//! 1. It selects the enrolments that have an outcome, a retry or a conversion, those that a restore or an altered SEND
//!    WINDOW affects, and those that are due.
//! 2. A `Batch` applies those events and runs the due steps. A paused campaign applies the events only.
//! 3. The changed enrolments, their actions, the new messages, the writes of the steps, the removal of the outcomes and
//!    requests that were consumed, and the new state commit together.
//!
//! A tick sends nothing. If a transaction fails or the server dies before its commit, it is as if it had not started,
//! and the next tick finds the same work. An error of the campaign is stored in a commit of its own, and delays the
//! next try.
//!
//! Each transaction writes the campaign's state by compare-and-swap, so of two that started from the same snapshot only
//! one commits. The ticks of one tenant must run one after another, because CAP counts the messages of all its
//! campaigns.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt;
use sightline_context::database::Database;
use sightline_context::meter::Weight;
use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_context::stored::{decode_value, encode_value};
use sightline_lifecycle::record::try_ops;
use sightline_lifecycle::work::tenant_name;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::campaign::StepAction;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use tracing::warn;

use crate::batch::Batch;
use crate::campaign::Campaign;
use crate::check::check_names;
use crate::enrol::{enrol_entities, is_enrolment_due};
use crate::flow::{Flow, StoredFlow};
use crate::query::{RowPlace, Table, decode_rows, provide_keys, read_rows, start_query, write_time};
use crate::queue::{Message, Room};
use crate::rows::{CONVERTED, DEAD, DeadLetter, Enrolment, TEMPLATE, UNKNOWN};
use crate::scope::{KEY, Output, ROW_ID, is_data_error, write_expression, write_query, write_where};
use crate::state::{Counts, FAILURE, FLOW, OUTCOME, RECOUNT, RETRY, Records, State, TickError};
use crate::suppression::push_suppressions;
use crate::tables::{ACTIONS, ENROLMENTS};

/// How many enrolments a tick takes for each reason.
const BATCH_ROWS: usize = 1000;
/// With little room in the queue a tick still takes this many, since many of them may be skipped.
const SEND_ROWS_MIN: usize = 200;
const CONVERSIONS_MAX: usize = 10_000;
/// After a tick that has changed this many enrolments, the next one need not wait.
const BUSY_ROWS: usize = 150;
const TIMEOUT: Duration = Duration::from_secs(600);
/// The wait after a failed tick.
const FAILURE_WAIT_US: i64 = 10_000_000;

/// Runs the tick of a campaign if it has work. Returns whether more is likely to be due at once.
///
/// # Errors
/// Those of the log. An error of the campaign itself is stored for `sys.campaigns`.
#[boxed]
pub async fn run_tick(database: &Arc<Database>, tenure: &Tenure, tenant: TenantId, id: ObjectId) -> Result<bool> {
    let (snapshot, now_us) = (database.engine.snapshot(tenant)?, database.engine.clock().now_us());
    let Some(def) = snapshot.catalog.object(id) else { return Ok(false) };
    let records = Records(&snapshot, id);
    let failure = records.get::<TickError>(FAILURE)?;
    if failure.is_some_and(|f| now_us < f.at + FAILURE_WAIT_US && f.catalog_version == snapshot.catalog.version) {
        return Ok(false);
    }
    let state = records.load_state()?;
    let (enrols, advances) = (is_enrolment_due(&snapshot, def, &state)?, is_batch_due(&snapshot, def, &state, now_us)?);
    if !enrols && !advances && !records.has(FAILURE) {
        return Ok(false);
    }
    let _busy = database.track_tenant_work(tenure.group, tenant);
    // A failing enrolment must not hold up those who are enrolled already.
    let enrolled = if enrols { run_transaction(database, tenant, def, Work::Enrol).await } else { Ok(false) };
    let advanced = if advances { run_transaction(database, tenant, def, Work::Advance).await } else { Ok(false) };
    let snapshot = database.engine.snapshot(tenant)?;
    let records = Records(&snapshot, id);
    let (op, is_busy) = match enrolled.and_then(|enrolled| Ok(advanced? || enrolled)) {
        Ok(is_busy) => (records.remove(FAILURE), is_busy),
        // A conflict or a failover is no fault of the campaign, so it is neither shown nor waited out.
        Err(error) if error.code() == SqlState::SERIALIZATION_FAILURE || database.is_interruption(tenure, &error) => {
            (None, false)
        }
        Err(error) => {
            // The message may quote values, so it is only stored.
            warn!(tenant = tenant_name(database, tenant), campaign = def.name, code = %error.code(), "a campaign is held");
            let (at, catalog_version) = (database.engine.clock().now_us(), snapshot.catalog.version);
            (
                Some(records.put(FAILURE, &TickError { message: error.message().to_string(), at, catalog_version })),
                false,
            )
        }
    };
    if let Some(op) = op {
        try_ops(database, Some(tenure), &snapshot, vec![op]).await?;
    }
    Ok(is_busy)
}

fn is_batch_due(snapshot: &TenantSnapshot, def: &ObjectDef, state: &State, now_us: i64) -> Result<bool> {
    let records = Records(snapshot, def.id);
    let has_events = records.list(OUTCOME).chain(records.list(RETRY)).next().is_some()
        || records.has(&records.name_restore())
        || records.has(RECOUNT);
    if has_events || state.is_goal_due(now_us) || state.is_window_outdated(def) {
        return Ok(true);
    }
    if def.paused.is_some() {
        return Ok(false);
    }
    let channels = list_due_channels(state, now_us);
    if state.next_step_at.is_some_and(|at| at <= now_us) || channels.is_empty() {
        return Ok(state.next_step_at.is_some_and(|at| at <= now_us));
    }
    // Only sends are due. Without room in the queue a tick would scan for them and change nothing.
    let room = Room::measure(snapshot, &Campaign::load(&snapshot.catalog, def.id)?, &channels)?;
    Ok(channels.iter().any(|channel| room.count_free(*channel) > 0))
}

fn list_due_channels(state: &State, now_us: i64) -> Vec<u32> {
    state.next_send_at.iter().filter(|(_, at)| **at <= now_us).map(|(channel, _)| *channel).collect()
}

/// Opens a session of a campaign's owner that sees all acknowledged commits.
pub(crate) async fn open_session(database: &Arc<Database>, tenant: TenantId, def: &ObjectDef) -> Result<Session> {
    let settings = vec![
        ("search_path".to_string(), Settings::list(&def.search_path)),
        ("TimeZone".to_string(), def.time_zone.clone()),
        ("application_name".to_string(), format!("{} {}", def.kind.noun(), def.name)),
    ];
    let mut session = Session::open_internal(database, tenant, def.owner, settings)?;
    session.pass_barrier().await?;
    Ok(session)
}

#[derive(Clone, Copy)]
enum Work {
    Enrol,
    Advance,
}

async fn run_transaction(database: &Arc<Database>, tenant: TenantId, def: &ObjectDef, work: Work) -> Result<bool> {
    let transaction = Box::pin(async {
        let mut session = Box::pin(open_session(database, tenant, def)).await?;
        session.run_simple("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
        let result = Box::pin(run_work(&mut session, def.id, work)).await;
        let ended = session.run_simple(if result.is_ok() { "COMMIT" } else { "ROLLBACK" }).await;
        result.and_then(|is_busy| ended.map(|_| is_busy))
    });
    let timeout =
        def.options.timeout_us.filter(|us| *us > 0).map_or(TIMEOUT, |us| Duration::from_micros(us.unsigned_abs()));
    let timed_out = |_| Err(Error::new(SqlState::QUERY_CANCELED, "canceling the batch due to the campaign's timeout"));
    tokio::time::timeout(timeout, transaction).await.unwrap_or_else(timed_out)
}

async fn run_work(session: &mut Session, id: ObjectId, work: Work) -> Result<bool> {
    session.admit_work(Weight::Query).await?;
    let ctx = session.context()?;
    let campaign = Campaign::load(&ctx.snapshot.catalog, id)?;
    check_names(&ctx, &campaign)?;
    match work {
        Work::Enrol => Box::pin(enrol_entities(session, &campaign)).await.map(|()| false),
        Work::Advance => Box::pin(advance_batch(session, &campaign)).await,
    }
}

/// The enrolments of a batch as they are stored, each once.
struct Selection {
    table: Table,
    places: HashSet<RowPlace>,
    rows: Vec<(RowPlace, Enrolment)>,
}

impl Selection {
    async fn add(&mut self, ctx: &Arc<QueryContext>, condition: &str) -> Result<()> {
        for (place, row) in Box::pin(self.table.select(ctx, condition)).await? {
            // An enrolment can be selected for several reasons. Two copies of it would each run its steps.
            if self.places.insert(place) {
                self.rows.push((place, Enrolment::decode(&row)?));
            }
        }
        Ok(())
    }

    /// Adds those that wait for the window of an earlier definition. Returns whether that is all of them.
    async fn add_held(&mut self, ctx: &Arc<QueryContext>, def: &ObjectDef) -> Result<bool> {
        // `cursors` is JSON text. This finds a cursor with a window version, and none with the current one.
        let (field, before) = ("\"window_version\":", self.rows.len());
        let is_held = format!("cursors ~ '{field}' AND cursors !~ '{field}{}[,}}]'", def.version);
        self.add(ctx, &format!("next_send_at IS NOT NULL AND {is_held} LIMIT {BATCH_ROWS}")).await?;
        Ok(self.rows.len() - before < BATCH_ROWS)
    }

    async fn add_due(&mut self, ctx: &Arc<QueryContext>, state: &State, room: &Room) -> Result<()> {
        let now = write_time(ctx.now_us);
        if state.next_step_at.is_some_and(|at| at <= ctx.now_us) {
            self.add(ctx, &format!("next_step_at <= {now} ORDER BY next_step_at LIMIT {BATCH_ROWS}")).await?;
        }
        let mut channels = list_due_channels(state, ctx.now_us);
        channels.retain(|channel| room.count_free(*channel) > 0);
        if let Some(free) = channels.iter().map(|channel| room.count_free(*channel)).max() {
            let channels = channels.iter().map(u32::to_string).collect::<Vec<_>>().join(", ");
            let order = format!("ORDER BY next_send_at LIMIT {}", free.clamp(SEND_ROWS_MIN, BATCH_ROWS));
            self.add(ctx, &format!("next_send_at <= {now} AND send_channel IN ({channels}) {order}")).await?;
        }
        Ok(())
    }
}

async fn advance_batch(session: &mut Session, campaign: &Campaign) -> Result<bool> {
    let ctx = session.context()?;
    let (records, is_paused) = (Records(&ctx.snapshot, campaign.id()), campaign.def().paused.is_some());
    let (mut state, mut ops) = (records.load_state()?, Vec::new());
    let (table, actions) =
        (Table::find(&ctx, &ENROLMENTS, campaign.def())?, Table::find(&ctx, &ACTIONS, campaign.def())?);
    let mut selection = Selection { table, places: HashSet::new(), rows: Vec::new() };

    if state.is_window_outdated(campaign.def()) && selection.add_held(&ctx, campaign.def()).await? {
        state.window_version = campaign.def().version.into();
    }
    let restored_at = records.get::<i64>(&records.name_restore())?;
    // A dump has no totals, and ERASE deletes rows without adjusting them.
    if restored_at.is_some() || records.has(RECOUNT) {
        state.counts = Box::pin(recount(&ctx, &selection.table, &actions)).await?;
        ops.extend(records.remove(RECOUNT));
    }
    if restored_at.is_some() {
        // After a dump, what enters before RESUME is ignored instead.
        (state.restored_at, state.is_catching_up) = (restored_at, !state.is_from_dump);
        ops.extend(records.remove(&records.name_restore()));
        selection.add(&ctx, "is_sending").await?;
    }
    let outcomes = records.list(OUTCOME).map(|(_, record)| decode_value(&record.value));
    let outcomes = outcomes.collect::<Result<Vec<Message>>>()?;
    ops.extend(outcomes.iter().filter_map(|message| records.remove(&format!("{OUTCOME}{}", message.id))));
    let letters = Box::pin(take_dead_letters(&ctx, records, &actions, &mut ops)).await?;
    // Their rows are deleted. Each retry records a new action when it ends.
    letters.iter().for_each(|letter| state.counts.steps.add(&letter.step, &letter.state, -1));
    let converted = Box::pin(find_conversions(&ctx, campaign, &selection.table, &mut state)).await?;
    let keys = outcomes.iter().map(|message| &message.key).chain(letters.iter().map(|letter| &letter.key));
    let keys = keys.chain(converted.iter().map(|(key, _)| key)).collect::<Vec<_>>();
    if !keys.is_empty() {
        let (ctx, is_wanted) = provide_keys(&ctx, keys)?;
        selection.add(&ctx, &is_wanted).await?;
    }
    if !is_paused {
        let room = Room::measure(&ctx.snapshot, campaign, &list_due_channels(&state, ctx.now_us))?;
        selection.add_due(&ctx, &state, &room).await?;
    }

    let enrolments = selection.rows.iter().map(|(_, enrolment)| enrolment.clone()).collect::<Vec<_>>();
    let flows = load_flows(&ctx, campaign, &enrolments)?;
    // Measured again for all channels of these flows, since the batch may reach a SEND that was not due before.
    let room = Room::measure(&ctx.snapshot, campaign, &list_channels(&flows))?;
    let mut batch = Batch::new(campaign, &state, ctx.clone(), flows, enrolments, room);
    batch.release_from_old_windows();
    // Before the recovery, which takes every cursor that still waits for a message to have lost it.
    batch.apply_outcomes(outcomes)?;
    restored_at.map_or(Ok(()), |at| batch.recover_messages(at))?;
    batch.convert_enrolments(&converted)?;
    batch.retry_dead_letters(&letters)?;
    if !is_paused {
        Box::pin(batch.advance(Some(&mut *session))).await?;
    }

    assert_eq!(batch.enrolments.len(), selection.rows.len(), "a batch neither adds nor drops enrolments");
    let (mut counts, mut places, mut rows) = (state.counts.clone(), Vec::new(), Vec::new());
    for (n, (place, old)) in selection.rows.iter().enumerate() {
        let new = &batch.enrolments[n];
        assert!(new.key == old.key && new.number == old.number, "an enrolment replaces its own row");
        // After a restore even an unchanged row is written again: one from a dump has the OID that its channel had in
        // the original.
        if new != old || state.restored_at.is_some() && !new.cursors.is_empty() {
            counts.add_enrolment(old, -1);
            counts.add_enrolment(new, 1);
            places.push(*place);
            rows.push(new.encode(&*batch.find_flow(n)?)?);
        }
    }
    let is_busy =
        selection.rows.iter().zip(&batch.enrolments).filter(|((_, old), new)| old != *new).count() >= BUSY_ROWS;
    for action in &batch.actions {
        counts.steps.add(&action.step, action.state, 1);
        if action.skip_reason == Some(TEMPLATE) {
            *counts.template_failures.entry(action.step.clone()).or_default() += 1;
        }
    }
    counts.template_failures.retain(|step, _| batch.messages.iter().all(|message| message.step != *step));
    ops.extend(selection.table.delete(&ctx, places)?.into_iter().chain(selection.table.append(rows)?));
    ops.extend(actions.append(batch.actions.into_iter().map(|action| action.encode()).collect())?);
    ops.extend(batch.messages.iter().enumerate().map(|(position, message)| {
        let key = message.build_key(campaign.id(), ctx.now_us, position);
        Op::PutRecord(ctx.snapshot.records.change(key, Some(encode_value(message))))
    }));
    session.transaction().push(ops, 0, None)?;
    push_suppressions(session, &campaign.entity.object.def, &batch.bounces)?;

    state.counts = counts;
    // A new context sees the rows that were just pushed; `ctx` would give the due times from before the batch.
    Box::pin(find_next_times(&session.context()?, &selection.table, &mut state)).await?;
    session.transaction().push(vec![records.put_state(&state)], 0, None)?;
    Ok(is_busy)
}

fn load_flows(ctx: &QueryContext, campaign: &Campaign, enrolments: &[Enrolment]) -> Result<BTreeMap<i64, Arc<Flow>>> {
    let mut flows = BTreeMap::new();
    for version in enrolments.iter().map(|enrolment| enrolment.version).collect::<HashSet<_>>() {
        if let Some(stored) = Records(&ctx.snapshot, campaign.id()).get::<StoredFlow>(&format!("{FLOW}{version}"))? {
            flows.insert(version, Arc::new(stored.load(ctx, campaign.def())?));
        }
    }
    Ok(flows)
}

fn list_channels(flows: &BTreeMap<i64, Arc<Flow>>) -> Vec<u32> {
    let actions = flows.values().flat_map(|flow| &flow.nodes).map(|node| &node.step.action);
    actions
        .filter_map(|action| if let StepAction::Send { channel, .. } = action { Some(channel.oid) } else { None })
        .collect()
}

/// Returns dead letters that are to be retried, and adds the operations that delete them and the finished requests.
async fn take_dead_letters(
    ctx: &Arc<QueryContext>,
    records: Records<'_>,
    actions: &Table,
    ops: &mut Vec<Op>,
) -> Result<Vec<DeadLetter>> {
    let (mut names, mut conditions, mut ids) = (Vec::new(), Vec::new(), Vec::new());
    for (which, record) in records.list(RETRY).take(BATCH_ROWS) {
        // What fails again after the request is not retried by it.
        let requested_at: i64 = decode_value(&record.value)?;
        if which == DEAD || which == UNKNOWN {
            conditions.push(format!("state = '{which}' AND ended_at <= {}", write_time(requested_at)));
        } else if which == TEMPLATE {
            conditions.push(format!("skip_reason = '{which}' AND ended_at <= {}", write_time(requested_at)));
        } else {
            ids.push(literal(which));
        }
        names.push(format!("{RETRY}{which}"));
    }
    if names.is_empty() {
        return Ok(Vec::new());
    }
    if !ids.is_empty() {
        conditions.push(format!("state IN ('{DEAD}', '{UNKNOWN}') AND action_id IN ({})", ids.join(", ")));
    }
    let found = actions.select(ctx, &format!("{} LIMIT {}", conditions.join(" OR "), BATCH_ROWS + 1)).await?;
    // With more dead letters than one batch takes, the requests stay for the next tick.
    if found.len() <= BATCH_ROWS {
        ops.extend(names.iter().filter_map(|name| records.remove(name)));
    }
    ops.extend(actions.delete(ctx, found.iter().map(|(place, _)| *place).collect())?);
    found.iter().map(|(_, row)| DeadLetter::decode(row)).collect()
}

/// The enrolments whose goal is met, by key and number, if a check is due.
async fn find_conversions(
    ctx: &Arc<QueryContext>,
    campaign: &Campaign,
    table: &Table,
    state: &mut State,
) -> Result<HashSet<(String, i64)>> {
    let mut converted = HashSet::new();
    if !state.is_goal_due(ctx.now_us) {
        return Ok(converted);
    }
    let next_check = ctx.now_us + campaign.check_interval_us(None)?;
    if let Some(goal) = &campaign.clauses.goal {
        // Compared with the last check and not with now, so that a window which has ended since gets a final check.
        let source = format!(
            "SELECT enrolment_no, entity_key, enrolled_at FROM {} WHERE goal_until > {} AND state <> '{CONVERTED}'",
            table.name(),
            write_time(state.goal_checked_at)
        );
        let outputs = [format!("{KEY}::text"), ROW_ID.to_string()].map(Output::Value);
        let all = write_query(&ctx.snapshot.catalog, campaign, &source, &outputs);
        let sql = format!("{all} {} LIMIT {CONVERSIONS_MAX}", write_where(&write_expression(&goal.condition)?));
        match read_rows(ctx, &sql).await {
            Ok(rows) => {
                converted.extend(rows.iter().filter_map(|row| Some((row[0].text()?.to_string(), row[1].int()?))))
            }
            Err(error) if is_data_error(&error) => {
                (state.goal_error, state.goal_due_at) = (Some(format!("GOAL: {}", error.message())), next_check);
                return Ok(converted);
            }
            Err(error) => return Err(error),
        }
        // There may be more, so the check stays due.
        if converted.len() == CONVERSIONS_MAX {
            return Ok(converted);
        }
    }
    (state.goal_checked_at, state.goal_due_at, state.goal_error) = (ctx.now_us, next_check, None);
    Ok(converted)
}

async fn find_next_times(ctx: &Arc<QueryContext>, table: &Table, state: &mut State) -> Result<()> {
    let sql = format!(
        "SELECT send_channel, min(next_send_at), min(next_step_at) FROM {} WHERE next_due_at IS NOT NULL GROUP BY 1",
        table.name()
    );
    let rows = read_rows(ctx, &sql).await?;
    state.next_send_at = rows.iter().filter_map(|row| row[0].oid().zip(row[1].int())).collect();
    state.next_step_at = rows.iter().filter_map(|row| row[2].int()).min();
    Ok(())
}

async fn recount(ctx: &Arc<QueryContext>, enrolments: &Table, actions: &Table) -> Result<Counts> {
    let mut counts = Counts::default();
    let mut rows = start_query(ctx, &format!("SELECT * FROM {}", enrolments.name())).await?.1;
    while let Some(batch) = rows.try_next().await? {
        for row in decode_rows(&batch) {
            counts.add_enrolment(&Enrolment::decode(&row)?, 1);
        }
    }
    for row in read_rows(ctx, &format!("SELECT step, state, count(*) FROM {} GROUP BY 1, 2", actions.name())).await? {
        let [step, state] = [&row[0], &row[1]].map(|value| value.text().unwrap_or_default());
        counts.steps.add(step, state, row[2].int().unwrap_or_default());
    }
    Ok(counts)
}
