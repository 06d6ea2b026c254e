//! Enrols the entities that have entered or left the segment, or all of its members, with one query.
//!
//! The state has the version of the segment up to which changes are consumed. The new rows commit together with that
//! version, with the removal of the requests, and with a copy of the steps if they have changed. So a crash neither
//! skips a change nor enrols for it twice.
//!
//! If the first enrolment exceeds `confirm_above`, only its size is stored and nothing is consumed. After the
//! confirmation the query runs again, and enrols those who qualify then.
//!
//! The same holds for a day after a restored campaign is resumed. Pipelines and refreshes then catch up with what happened
//! since the backup, and the original has already written to those who entered in that time.

use std::sync::Arc;

use futures::TryStreamExt;
use serde_json::json;
use sightline_context::object::{Object, RESTORE_PAUSE_REASON};
use sightline_context::query::QueryContext;
use sightline_context::resolve::segment_name;
use sightline_context::stored::decode_value;
use sightline_segments::version::read_segment_version;
use sightline_session::exec::write::{OrphanPartsGuard, TableWriter};
use sightline_session::session::{PendingWrite, Session};
use sightline_session::statement::table::typed;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::campaign::{Entry, Reentry, StepAction};
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::campaign::{Campaign, parse_length, qualify_table};
use crate::flow::{Flow, StoredFlow, name_arm};
use crate::query::{Row, Table, read_rows, start_query, write_object, write_time};
use crate::rows::{ACTIVE, COMPLETED, Cursor, Enrolment, HOLDOUT, TREATMENT};
use crate::state::{CONFIRM, CONFIRM_SIZE, CONFIRM_UNKNOWN, ENROL, FLOW, Records, State};
use crate::tables::ENROLMENTS;

const GOAL_WITHIN: &str = "30 days";
const CATCH_UP_US: i64 = 24 * 3600 * 1_000_000;

pub(crate) fn is_enrolment_due(snapshot: &TenantSnapshot, def: &ObjectDef, state: &State) -> Result<bool> {
    let records = Records(snapshot, def.id);
    // A batch has to see the restore first.
    if def.paused.is_some() || records.has(&records.name_restore()) {
        return Ok(false);
    }
    if state.pending > 0 && !records.has(CONFIRM) {
        return Ok(
            state.is_catching_up && read_segment_version(snapshot, ObjectId(state.segment))? != state.pending_version
        );
    }
    Ok(records.has(ENROL)
        || records.has(CONFIRM)
        || read_segment_version(snapshot, ObjectId(state.segment))? != state.consumed_version)
}

/// Adds the due enrolments to the session's transaction, together with the state that records them.
pub(crate) async fn enrol_entities(session: &mut Session, campaign: &Campaign) -> Result<()> {
    let ctx = session.context()?;
    let records = Records(&ctx.snapshot, campaign.id());
    let mut state = records.load_state()?;
    // The tick's check used an earlier snapshot.
    if !is_enrolment_due(&ctx.snapshot, campaign.def(), &state)? {
        return Ok(());
    }
    let version = read_segment_version(&ctx.snapshot, campaign.segment.id)?;
    let mut sources = Vec::from_iter(records.get(ENROL)?.map(|at| write_members(campaign, at)));
    sources.extend(write_changes(campaign, &state, version));
    let mut ops = Vec::from_iter(
        [ENROL, CONFIRM, CONFIRM_UNKNOWN, CONFIRM_SIZE].into_iter().filter_map(|name| records.remove(name)),
    );
    if let Some(restored_at) = state.restored_at.filter(|_| state.is_catching_up && records.has(CONFIRM_UNKNOWN)) {
        sources = backdate_sources(&ctx, campaign, &sources, restored_at)?;
    }
    state.is_confirmed |= records.has(CONFIRM) || records.has(CONFIRM_SIZE);
    let is_recent = ctx.now_us < campaign.def().since + CATCH_UP_US;
    state.is_catching_up &=
        if records.has(CONFIRM) { is_recent && has_paused_inputs(&ctx) } else { is_recent || state.pending > 0 };

    // Enrolments keep the steps with which they began, so an altered definition gets a new version.
    let stored = StoredFlow { clauses: campaign.def().clauses.clone(), named: campaign.def().named.clone() };
    let is_new = records.get::<StoredFlow>(&format!("{FLOW}{}", state.version))?.is_none_or(|last| last != stored);
    let flow = Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default());
    let query = EnrolmentQuery { campaign, flow: &flow, state: &state, version: state.version + i64::from(is_new) };
    let (sql, flow_version) = (query.write(&ctx, &sources)?, query.version);
    let groups = if sources.is_empty() { Vec::new() } else { count_groups(&ctx, &sql, &flow).await? };
    let count = groups.iter().map(|(_, count)| count).sum::<i64>();
    let is_large = !state.is_confirmed && campaign.object.number("confirm_above").is_some_and(|most: i64| count > most);
    if is_large || state.is_catching_up && !records.has(CONFIRM) && count > 0 && may_send_twice(&ctx, &flow) {
        // `ops` is dropped, so that the request to enrol is still there after the confirmation.
        let state = State { pending: count, pending_version: version, ..state };
        return session.transaction().push(vec![records.put_state(&state)], 0, None);
    }
    if count > 0 {
        Box::pin(insert_rows(session, &ctx, &Table::find(&ctx, &ENROLMENTS, campaign.def())?, &sql)).await?;
        ops.extend(is_new.then(|| records.put(&format!("{FLOW}{flow_version}"), &stored)));
        groups.iter().for_each(|(example, count)| state.counts.add_enrolment(example, *count));
        // Time 0 makes a batch due at once, which finds the real due times.
        (state.version, state.is_confirmed, state.next_step_at) = (flow_version, true, Some(0));
        state.goal_open_until = state.goal_open_until.max(find_goal_end(campaign, ctx.now_us)?.unwrap_or_default());
    }
    ops.push(records.put_state(&State { consumed_version: version, pending: 0, is_from_dump: false, ..state }));
    session.transaction().push(ops, 0, None)
}

/// Whether something that could change the segment has not been resumed since the restore.
pub(crate) fn has_paused_inputs(ctx: &QueryContext) -> bool {
    use ObjectKind::{MaterializedView, Pipeline, Segment, Subscription};
    let inputs = ctx.snapshot.catalog.objects.values();
    let inputs = inputs.filter(|def| matches!(def.kind, Segment | MaterializedView | Pipeline | Subscription));
    inputs.filter_map(|def| def.paused.as_ref()).any(|paused| paused.reason.as_deref() == Some(RESTORE_PAUSE_REASON))
}

/// Whether a step sends to a receiver that would not recognise a repeated message.
fn may_send_twice(ctx: &QueryContext, flow: &Flow) -> bool {
    flow.nodes.iter().any(|node| match &node.step.action {
        StepAction::Send { channel, .. } => {
            Object::by_oid(&ctx.snapshot.catalog, channel.oid).is_ok_and(|channel| !channel.says("idempotent", "true"))
        }
        _ => false,
    })
}

/// Dates the sources at the earliest time at which the original can have enrolled them. Every message that it may have sent
/// is then due before the restore.
fn backdate_sources(
    ctx: &QueryContext,
    campaign: &Campaign,
    sources: &[String],
    restored_at: i64,
) -> Result<Vec<String>> {
    let enrolments = Table::find(ctx, &ENROLMENTS, campaign.def())?.name();
    let (created, restored) = (write_time(campaign.def().created_at), write_time(restored_at));
    let due = format!("least(coalesce((SELECT max(enrolled_at) FROM {enrolments}), {created}), {restored})");
    Ok(sources.iter().map(|source| format!("SELECT k, {due} AS due, traits FROM ({source}) AS s")).collect())
}

fn find_goal_end(campaign: &Campaign, now_us: i64) -> Result<Option<i64>> {
    let within = campaign.clauses.goal.as_ref().map(|goal| goal.within.as_deref().unwrap_or(GOAL_WITHIN));
    within.map(|length| Ok(now_us + parse_length(length)?)).transpose()
}

/// The new enrolments that count alike, each group with its size.
async fn count_groups(ctx: &Arc<QueryContext>, sql: &str, flow: &Flow) -> Result<Vec<(Enrolment, i64)>> {
    let rows = read_rows(
        ctx,
        &format!("SELECT arm, splits, least(enrolment_no, 2), count(*) FROM ({sql}) AS new GROUP BY 1, 2, 3"),
    )
    .await?;
    let decode = |row: &Row| {
        let arm = row[0].text().unwrap_or_default().to_string();
        let cursors = Vec::from_iter((arm == TREATMENT).then(|| Cursor::new(&flow.nodes[0].step.name, 0)));
        let state = if cursors.is_empty() { COMPLETED } else { ACTIVE }.to_string();
        let splits = decode_value(row[1].text().unwrap_or_default().as_bytes())?;
        let [number, count] = [&row[2], &row[3]].map(|value| value.int().unwrap_or_default());
        Ok((Enrolment { number, arm, splits, state, cursors, ..Enrolment::default() }, count))
    };
    rows.iter().map(decode).collect()
}

async fn insert_rows(session: &mut Session, ctx: &Arc<QueryContext>, table: &Table, sql: &str) -> Result<()> {
    let (columns, mut rows) = start_query(ctx, sql).await?;
    let mut writer = TableWriter::new(ctx, &table.0, (0..table.0.columns.len()).collect())?;
    while let Some(batch) = rows.try_next().await? {
        writer.write(typed(batch, &columns)?).await?;
    }
    let PendingWrite { ops, bytes, reservation } = writer.finish().await?.arrived;
    let parts = OrphanPartsGuard::new(&ctx.database.engine, &ops);
    session.transaction().push(ops, bytes, reservation)?;
    // Only now does the transaction own the new parts. Had the push failed, the guard would delete them.
    parts.claim();
    Ok(())
}

/// The source of all members. A source has a key `k`, the time `due` of the first step, and `traits`.
pub(crate) fn write_members(campaign: &Campaign, due: i64) -> String {
    let segment = &campaign.segment;
    let traits = write_object(segment.list_traits().map(|name| (name, ident(name))));
    format!("SELECT {} AS k, {} AS due, {traits} AS traits FROM {}", segment.quote_key(), write_time(due), segment.name)
}

/// The source of those who have entered or exited since the consumed version, and have not gone back since.
fn write_changes(campaign: &Campaign, state: &State, until: i64) -> Option<String> {
    let (after, since) = (state.consumed_version, if state.is_from_dump { campaign.def().since } else { 0 });
    let (segment, members) = (&campaign.segment, write_members(campaign, 0));
    let ignored = [("initial", "include_existing"), ("definition", "include_definition_changes")];
    let ignored = ignored.iter().filter(|(_, option)| !campaign.object.says(option, "true"));
    let changes = format!(
        "{} WHERE version > {after} AND version <= {until} AND changed_at >= {}{}",
        ident(&segment_name(segment.id, true)),
        write_time(since),
        ignored.map(|(reason, _)| format!(" AND reason <> '{reason}'")).collect::<String>()
    );
    let old_traits = write_object(segment.list_traits().zip(1..).map(|(name, place)| (name, format!("c{place}"))));
    match campaign.entry {
        _ if after >= until => None,
        Entry::Members => None,
        Entry::Enter => Some(format!(
            "SELECT m.k, c.changed_at AS due, m.traits FROM (SELECT c0, changed_at FROM {changes} AND change = 'entered') AS c \
             JOIN ({members}) AS m ON m.k = c.c0"
        )),
        Entry::Exit => Some(format!(
            "SELECT c.* FROM (SELECT c0 AS k, changed_at AS due, {old_traits} AS traits FROM {changes} AND change = 'exited') AS c \
             LEFT JOIN ({members}) AS m ON m.k = c.k WHERE m.k IS NULL"
        )),
    }
}

/// The query of new rows of the table of enrolments.
pub(crate) struct EnrolmentQuery<'a> {
    pub(crate) campaign: &'a Campaign,
    pub(crate) flow: &'a Flow,
    pub(crate) state: &'a State,
    pub(crate) version: i64,
}

impl EnrolmentQuery<'_> {
    pub(crate) fn write(&self, ctx: &QueryContext, sources: &[String]) -> Result<String> {
        let (campaign, now) = (self.campaign, write_time(ctx.now_us));
        let may_reenter = match &campaign.clauses.reentry {
            None | Some(Reentry::Never) => "false".to_string(),
            Some(Reentry::Always) => "NOT p.is_active".to_string(),
            Some(Reentry::After(length)) => {
                format!("NOT p.is_active AND p.last_at <= {}", write_time(ctx.now_us - parse_length(length)?))
            }
        };
        // GROUP BY leaves one row for an entity that several sources or changes yield. The arm is a function of the
        // key, so an entity that enters again keeps it.
        let entities = format!(
            "SELECT c.entity_key, c.due, c.traits, coalesce(p.last_no, 0) + 1 AS enrolment_no, \
             split_percent(c.entity_key, {experiment}) >= {holdout:?}::float8 AS is_treated \
             FROM (SELECT k::{key_type}::text AS entity_key, max(due) AS due, max(traits) AS traits FROM ({sources}) AS s \
             WHERE k IN (SELECT {key} FROM {table}) GROUP BY 1) AS c \
             LEFT JOIN (SELECT entity_key, max(enrolment_no) AS last_no, max(enrolled_at) AS last_at, \
             bool_or(state = '{ACTIVE}') AS is_active FROM {enrolments} GROUP BY 1) AS p ON p.entity_key = c.entity_key \
             WHERE p.last_no IS NULL OR {may_reenter}",
            experiment = literal(&self.state.experiment),
            holdout = campaign.object.number("holdout").unwrap_or(0.0) * 100.0,
            key_type = campaign.entity.key_type,
            sources = sources.join(" UNION ALL "),
            key = ident(&campaign.entity.key),
            table = qualify_table(&ctx.snapshot.catalog, &campaign.entity.table),
            enrolments = Table::find(ctx, &ENROLMENTS, campaign.def())?.name(),
        );
        let first = &self.flow.nodes[0].step;
        let if_treated = |value: &str| format!("CASE WHEN is_treated THEN {value} END");
        let (due, never) = (if_treated("due"), "NULL::timestamptz".to_string());
        let (next_step_at, next_send_at, send_channel) = match &first.action {
            StepAction::Send { channel, .. } => (never.clone(), due.clone(), if_treated(&channel.oid.to_string())),
            _ => (due.clone(), never.clone(), "NULL".to_string()),
        };
        // In the order of `ENROLMENTS.columns`.
        let values = [
            "entity_key".to_string(),
            "enrolment_no".to_string(),
            self.version.to_string(),
            format!("CASE WHEN is_treated THEN '{TREATMENT}' ELSE '{HOLDOUT}' END"),
            self.write_splits(),
            format!("CASE WHEN is_treated THEN '{ACTIVE}' ELSE '{COMPLETED}' END"),
            "NULL".to_string(),
            now.clone(),
            format!("CASE WHEN NOT is_treated THEN {now} END"),
            find_goal_end(campaign, ctx.now_us)?.map_or(never, write_time),
            "traits".to_string(),
            "0".to_string(),
            "NULL".to_string(),
            if_treated(&literal(&first.name)),
            due,
            next_step_at,
            next_send_at,
            send_channel,
            "false".to_string(),
        ];
        let columns = values.iter().zip(ENROLMENTS.columns).map(|(sql, (name, ty))| format!("({sql})::{ty} AS {name}"));
        Ok(format!("SELECT {} FROM ({entities}) AS entities", columns.collect::<Vec<_>>().join(", ")))
    }

    /// A JSON array of the SPLIT branches that an entity is assigned to.
    fn write_splits(&self) -> String {
        let mut arms = String::new();
        for (position, node) in self.flow.nodes.iter().enumerate() {
            for branch in (0..node.branches.len()).filter(|_| matches!(node.step.action, StepAction::Split(_))) {
                let path = self.flow.list_ancestors(position).chain([(position, branch)]);
                let tests = path.filter_map(|(node, branch)| self.write_assignment(node, branch)).collect::<String>();
                let item = literal(&format!(",{}", json!(name_arm(&node.step.name, branch))));
                arms += &format!(", CASE WHEN is_treated{tests} THEN {item} END");
            }
        }
        format!("'[' || ltrim(concat(''{arms}), ',') || ']'")
    }

    /// ` AND …` that holds for the entities in a branch of a SPLIT; none for any other step.
    fn write_assignment(&self, node: usize, branch: usize) -> Option<String> {
        let step = &self.flow.nodes[node].step;
        let StepAction::Split(shares) = &step.action else { return None };
        let sum = |count: usize| shares[..count].iter().filter_map(|share| share.parse::<f64>().ok()).sum::<f64>();
        // The last branch ends at exactly 100, so that rounding leaves nobody without a branch.
        let (from, to) = (sum(branch), if branch + 1 == shares.len() { 100.0 } else { sum(branch + 1) });
        let place =
            format!("split_percent(entity_key, {})", literal(&format!("{}.{}", self.state.experiment, step.name)));
        Some(format!(" AND {place} >= ({from:?})::float8 AND {place} < ({to:?})::float8"))
    }
}
