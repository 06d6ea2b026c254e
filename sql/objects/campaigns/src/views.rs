//! The views of `sys` about campaigns and consent.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::Result as PlanResult;
use datafusion::datasource::{MemTable, provider_as_source};
use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder, col, lit};
use datafusion::scalar::ScalarValue;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::internal::{StoredRows, scan_internal};
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::Value;
use sightline_context::derived::check_history;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_functions::error::to_datafusion;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::statement::show_definition;
use sightline_segments::entity::{CONSENT_LOG, SUPPRESSIONS};
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::campaign::{Entry, StepAction};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::campaign::{Campaign, Entity};
use crate::consent::authorize_consent;
use crate::flow::{Flow, name_arm};
use crate::hold::describe_hold;
use crate::query::Row;
use crate::queue::{Outcome, list_messages};
use crate::rows::{
    self, ACTIVE, CANCELLED, COMPLETED, CONVERTED, DEAD, DONE, EXITED, HOLDOUT, SENT, SKIPPED, TREATMENT, UNKNOWN,
};
use crate::state::{FAILURE, Records, State, TickError, WAITING};
use crate::tables::{ACTIONS, CLICKS, ENROLMENTS};

const ENROLMENT_STATES: [&str; 5] = [ACTIVE, COMPLETED, CONVERTED, EXITED, CANCELLED];

macro_rules! shape_of_actions {
    ($head:literal) => {
        concat!(
            $head,
            "\tv
            campaign_id:int8      The campaign's OID.
            name:text             The campaign's name.
            action_id:text        The same for all attempts. `retry_campaign_action` takes it.
            entity_key:text       The entity's key, as text.
            enrolment_no:int8     Which of the entity's enrolments it belongs to.
            step:text             The step's name.
            channel:text          The channel of a message; NULL for other steps.
            state:text            `queued`, `sending`, `sent`, `done` or `skipped`; a dead letter is `dead` or \
                                  `unknown`.
            skip_reason:text      [Why](campaigns.md#steps) it was skipped, or `error` if its failure ended the \
                                  enrolment.
            branch:text           The branch that an IF or SPLIT took.
            attempts:int8         The attempts to send, including one in progress.
            due_at:timestamptz    When the action became due.
            sent_at:timestamptz   When the message was, or may have been, sent.
            ended_at:timestamptz  When the outcome was recorded; NULL until then.
            provider_status:int8  The receiver's HTTP or SMTP status, if any.
            error:text            Why the action or its template failed, or NULL."
        )
    };
}

const RELATIONS: [SystemRelation; 9] = [
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Campaign], &["last_error"]),
        "15680\tsys\tcampaigns\tv
        campaign_id:oid          The campaign's OID.
        schema_name:name         The campaign's schema.
        name:name                The campaign's name.
        owner:name               The role that owns it.
        segment:text             The segment that it enrols from.
        entity:text              The entity of that segment.
        trigger:text             `ENTER`, `EXIT`, or the trigger of FOR SEGMENT.
        state:text               `active`, `paused`, `pending_confirmation` or `failing`.
        purpose:text             The purpose for which consent is checked.
        consumed_version:int8    The segment version up to which enrolment is done.
        pending:int8             Entities whose enrolment waits for confirmation.
        enrolled:int8            All enrolments, including the holdout and re-entries.
        active:int8              Enrolments in progress.
        completed:int8           Enrolments that ran to their end and have not converted.
        converted:int8           Enrolments that met the GOAL.
        exited:int8              Enrolments that exited or were cancelled.
        sent:int8                Messages sent.
        dead_letters:int8        Actions that are `dead` or `unknown`.
        next_due_at:timestamptz  When the next step is due, at the earliest now; NULL if paused or none is.
        last_error:text          Why it is `failing`; NULL if policies or masks hide its rows from the role.
        comment:text             Its comment, or NULL.
        pending_reason:text      Why the `pending` entities wait: `confirm_above` or `restore`; NULL if none do.",
        build_campaigns,
        "[Campaigns](campaigns.md), with their state and totals.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15681\tsys\tcampaign_steps\tv
        campaign_id:oid  The campaign's OID.
        name:name        The campaign's name.
        position:int4    The place in written order, from 1.
        step:text        The step's name.
        parent:text      The enclosing step; NULL at the top level.
        branch:text      The branch of `parent`: `then`, `else` or a number from 1.
        depth:int4       The number of enclosing steps.
        kind:text        `send`, `wait`, `wait_until`, `run`, `add`, `remove`, `if`, `split`, `parallel` or `exit`.
        definition:text  The step as SQL, without its branches.
        waiting:int8     Enrolments that are at this step now.
        sent:int8        Messages that the step has sent.
        done:int8        Completed actions other than messages.
        skipped:int8     Actions that a [check](campaigns.md#steps) has skipped.
        dead:int8        Actions that are `dead` or `unknown`.",
        build_steps,
        "The steps of each campaign in written order, with their counts.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15682\tsys\tcampaign_results\tv
        campaign_id:oid         The campaign's OID.
        name:name               The campaign's name.
        arm:text                `holdout`, `treatment`, or a branch of a SPLIT, such as `offer:2`.
        enrolled:int8           First enrolments in the arm; re-entries do not count.
        sent:int8               Messages sent, including those of re-entries.
        converted:int8          First enrolments that met the GOAL.
        conversion_rate:float8  `converted` divided by `enrolled`; NULL for an empty arm.
        lift:float8             The rate minus the holdout's; NULL for the holdout, or if either is empty.
        p_value:float8          From a two-sided z-test of `lift`; NULL without a lift, or if nobody or everybody \
                                converted.",
        build_results,
        "The conversions of each arm of a campaign, compared with its holdout.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Campaign], Exposure::ALL_COLUMNS),
        "15683\tsys\tcampaign_enrolments\tv
        campaign_id:int8         The campaign's OID.
        name:text                The campaign's name.
        entity_key:text          The entity's key, as text.
        enrolment_no:int8        Counts the entity's enrolments in this campaign.
        campaign_version:int8    The version of the steps that it follows.
        arm:text                 `holdout` or `treatment`.
        step:text                The current step, or several with commas within PARALLEL; NULL if none.
        state:text               `active`, `completed`, `converted`, `exited` or `cancelled`.
        exit_reason:text         [Why](campaigns.md#steps) it ended early, such as `excluded` or `error`.
        enrolled_at:timestamptz  When the enrolment began.
        next_due_at:timestamptz  When its next step is due; NULL if it has none or waits for a delivery.
        ended_at:timestamptz     When it ended; NULL while it is active.",
        |_, relation| relation.of([]),
        "Each enrolment of an entity in a campaign, and the step that it is at.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Campaign], Exposure::ALL_COLUMNS),
        shape_of_actions!("15684\tsys\tcampaign_actions"),
        build_queued_actions,
        "What became of each step of each enrolment, and the messages that are on their way.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Campaign], Exposure::ALL_COLUMNS),
        shape_of_actions!("15685\tsys\tcampaign_dead_letters"),
        |_, relation| relation.of([]),
        "The actions of campaigns that have failed, or may or may not have been sent.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Campaign], Exposure::ALL_COLUMNS),
        "15924\tsys\tcampaign_clicks\tv
        campaign_id:int8        The campaign's OID.
        name:text               The campaign's name.
        action_id:text          The message, as in `campaign_actions`.
        entity_key:text         The key of its recipient, as text.
        enrolment_no:int8       Which of the entity's enrolments it belongs to.
        step:text               The step that sent it.
        url:text                Where the link leads.
        clicked_at:timestamptz  When it was first followed.",
        |_, relation| relation.of([]),
        "The links that the recipients of a campaign's mails have [followed](campaigns.md#counting-clicks).",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Entity], Exposure::ALL_COLUMNS),
        "15686\tsys\tconsents\tv
        entity_id:int8          The entity's OID.
        entity:text             The entity's name.
        entity_key:text         The key whose consent changed, as text.
        purpose:text            What the consent is for, such as `marketing`.
        granted:bool            True if given, false if withdrawn.
        seq:int8                Orders the entity's log, from 0. The highest counts; in a tie, a withdrawal.
        changed_at:timestamptz  When the entry was written.
        changed_by:text         The role that called `set_consent`; NULL for an unsubscribe link.
        source:text             `sql` or `unsubscribe`.",
        |_, relation| relation.of([]),
        "The log of [consent](campaigns.md#consent) given and withdrawn.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Entity], Exposure::ALL_COLUMNS),
        "15687\tsys\tsuppressions\tv
        entity_id:int8          The entity's OID.
        entity:text             The entity's name.
        address_sha256:text     The SHA-256, in hexadecimal, of a mail address in lower case or of a phone number's digits.
        purpose:text            What its recipient has unsubscribed from; NULL if the entry is for all purposes.
        suppressed:bool         False for an entry that lifts the earlier ones of the address.
        seq:int8                Orders the entity's list, from 0.
        changed_at:timestamptz  When the entry was written.
        source:text             `bounce`, `unsubscribe` or `sql`.",
        |_, relation| relation.of([]),
        "The log of [addresses that campaigns do not write to](campaigns.md#suppressed-addresses).",
    ),
];

pub(crate) fn register(registry: &mut Registry) {
    RELATIONS.into_iter().for_each(|relation| registry.add(relation));
    registry.add(StoredRows {
        relation: "campaign_enrolments",
        plan: |ctx| scan_tables(ctx, "campaign_enrolments", &ENROLMENTS, list_readable(ctx))?.build().map(Some),
    });
    registry.add(StoredRows {
        relation: "campaign_actions",
        plan: |ctx| scan_tables(ctx, "campaign_actions", &ACTIONS, list_readable(ctx))?.build().map(Some),
    });
    registry.add(StoredRows { relation: "campaign_dead_letters", plan: plan_dead_letters });
    registry.add(StoredRows {
        relation: "campaign_clicks",
        plan: |ctx| {
            let readable = list_readable(ctx).filter(|def| may_read_links(ctx, def));
            scan_tables(ctx, "campaign_clicks", &CLICKS, readable)?.build().map(Some)
        },
    });
    registry.add(StoredRows { relation: "consents", plan: plan_consents });
    registry.add(StoredRows {
        relation: "suppressions",
        plan: |ctx| scan_tables(ctx, "suppressions", &SUPPRESSIONS, list_entities(ctx))?.build().map(Some),
    });
}

fn list_visible(ctx: &QueryContext) -> impl Iterator<Item = &Arc<ObjectDef>> {
    let all = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Campaign);
    all.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok())
}

/// The visible campaigns whose rows reveal nothing that a policy or mask hides from the role.
fn list_readable(ctx: &QueryContext) -> impl Iterator<Item = &Arc<ObjectDef>> {
    list_visible(ctx).filter(|def| check_history(ctx, def).is_ok())
}

/// A link can hold any value of its recipient's row.
fn may_read_links(ctx: &QueryContext, def: &ObjectDef) -> bool {
    authorize(&ctx.identity, Action::ChangeObject(def)).is_ok()
        || Campaign::load(&ctx.snapshot.catalog, def.id).is_ok_and(|campaign| {
            let table = &campaign.entity.table;
            let columns = Vec::from_iter(table.columns.iter().map(|column| column.id));
            authorize(&ctx.identity, Action::ReadColumns(table, &columns)).is_ok()
        })
}

/// The rows that a view builds, and those of the objects' hidden tables. Its first columns are the object's OID and
/// name.
fn scan_tables<'a>(
    ctx: &QueryContext,
    view: &str,
    hidden: &HiddenTable,
    objects: impl Iterator<Item = &'a Arc<ObjectDef>>,
) -> PlanResult<LogicalPlanBuilder> {
    ctx.mark_uncacheable();
    let relation = relation::find("sys", view).expect("it is registered");
    let built = relation.build.map_or_else(|| relation.of([]), |build| build(ctx, relation)).map_err(to_datafusion)?;
    let built = provider_as_source(Arc::new(MemTable::try_new(built.schema(), vec![vec![built]])?));
    let mut plan = LogicalPlanBuilder::scan(view, built, None)?;
    for def in objects {
        let Some(table) = hidden.find(&ctx.snapshot.catalog, def) else { continue };
        let Some(scan) = scan_internal(ctx, table.id)? else { continue };
        let own = [lit(i64::from(def.id.0)), lit(ScalarValue::Utf8View(Some(def.name.clone())))];
        let own = own.into_iter().zip(&relation.columns).map(|(value, column)| value.alias(column.name));
        let stored = relation.columns[2..].iter().map(|column| col(column.name));
        plan = plan.union(scan.project(own.chain(stored))?.build()?)?;
    }
    Ok(plan)
}

fn plan_dead_letters(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    let states = [DEAD, UNKNOWN].map(|state| lit(ScalarValue::Utf8View(Some(state.to_string()))));
    let all = scan_tables(ctx, "campaign_dead_letters", &ACTIONS, list_readable(ctx))?;
    all.filter(col("state").in_list(states.to_vec(), false))?.build().map(Some)
}

/// The entities whose consents the role may read.
fn list_entities(ctx: &QueryContext) -> impl Iterator<Item = &Arc<ObjectDef>> {
    let catalog = &ctx.snapshot.catalog;
    let entities = catalog.objects.values().filter(|def| def.kind == ObjectKind::Entity);
    entities.filter(move |def| Entity::load(catalog, def).and_then(|e| authorize_consent(ctx, &e, false)).is_ok())
}

fn plan_consents(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    scan_tables(ctx, "consents", &CONSENT_LOG, list_entities(ctx))?
        .filter(col("entity_key").is_not_null())?
        .build()
        .map(Some)
}

fn build_queued_actions(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(list_readable(ctx).flat_map(|def| {
        list_messages(&ctx.snapshot, def.id).map(move |message| {
            let message = message?;
            let (state, sent_at) = match message.outcome {
                Some(Outcome::Sent { at, .. }) => (SENT, Some(at)),
                _ => (if message.is_leased { "sending" } else { "queued" }, None),
            };
            let action = rows::Action {
                id: message.id,
                key: message.key,
                number: message.number,
                step: message.step,
                channel: ctx.snapshot.catalog.object(ObjectId(message.channel)).map(|channel| channel.name.clone()),
                attempts: message.attempts + u32::from(message.is_leased),
                due_at: message.due_at,
                sent_at,
                ..rows::Action::new(state)
            };
            Ok([vec![def.id.0.into(), (&def.name).into()], action.encode()].concat())
        })
    }))
}

/// The rows of a view that has some for each visible campaign.
fn build_rows(
    ctx: &QueryContext,
    relation: &Relation,
    list_rows: impl Fn(&Campaign, &State) -> Result<Vec<Row>>,
) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for def in list_visible(ctx) {
        let (campaign, state) =
            (Campaign::load(&ctx.snapshot.catalog, def.id)?, Records(&ctx.snapshot, def.id).load_state()?);
        rows.extend(list_rows(&campaign, &state)?.into_iter().map(|row| Ok([vec![def.id.0.into()], row].concat())));
    }
    relation.of(rows)
}

fn build_campaigns(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    build_rows(ctx, relation, |campaign, state| {
        let def = campaign.def();
        let failure = Records(&ctx.snapshot, def.id).get::<TickError>(FAILURE)?.map(|failure| failure.message);
        let error = failure.or(describe_hold(&ctx.snapshot, def.id, state)?).or(state.goal_error.clone());
        let status = match error {
            _ if def.paused.is_some() => "paused",
            Some(_) => "failing",
            None if state.pending > 0 => "pending_confirmation",
            None => "active",
        };
        let pending_reason = if state.is_catching_up { "restore" } else { "confirm_above" };
        let trigger = match campaign.entry {
            Entry::Enter => Some("ENTER".to_string()),
            Entry::Exit => Some("EXIT".to_string()),
            Entry::Members => show_definition(ctx, def)?.clauses.trigger.map(|trigger| trigger.to_string()),
        };
        let (arms, steps) = (&state.counts.arms, &state.counts.steps);
        let count = |names: &[&str]| Value::from(arms.sum(HOLDOUT, names) + arms.sum(TREATMENT, names));
        let next_due_at = state.next_send_at.values().copied().chain(state.next_step_at).min();
        Ok(vec![vec![
            schema_name(ctx, def.schema.0).map(str::to_string).into(),
            (&def.name).into(),
            role_name(ctx, def.owner.0).into_owned().into(),
            (&campaign.segment.table.name).into(),
            (&campaign.entity.object.def.name).into(),
            trigger.into(),
            status.into(),
            campaign.purpose().to_string().into(),
            state.consumed_version.into(),
            state.pending.into(),
            count(&ENROLMENT_STATES),
            count(&[ACTIVE]),
            count(&[COMPLETED]),
            count(&[CONVERTED]),
            count(&[EXITED, CANCELLED]),
            count(&[SENT]),
            steps.0.keys().map(|step| steps.sum(step, &[DEAD, UNKNOWN])).sum::<i64>().into(),
            next_due_at.filter(|_| def.paused.is_none()).map(|at| at.max(ctx.now_us)).into(),
            error.filter(|_| check_history(ctx, def).is_ok()).into(),
            def.comment.clone().into(),
            (state.pending > 0).then_some(pending_reason).into(),
        ]])
    })
}

fn build_steps(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    build_rows(ctx, relation, |campaign, state| {
        let shown = show_definition(ctx, campaign.def())?.clauses.campaign.and_then(|clauses| clauses.steps);
        let flow = Flow::new(&shown.unwrap_or_default());
        let rows = flow.nodes.iter().enumerate().map(|(position, node)| {
            let count = |names: &[&str]| Value::from(state.counts.steps.sum(&node.step.name, names));
            vec![
                (&campaign.def().name).into(),
                (position as i64 + 1).into(),
                (&node.step.name).into(),
                node.parent.map(|(parent, _)| &flow.nodes[parent].step.name).into(),
                node.parent.map(|(parent, branch)| flow.nodes[parent].name_branch(branch)).into(),
                (flow.list_ancestors(position).count() as i64).into(),
                name_kind(&node.step.action).into(),
                node.step.write_summary().into(),
                count(&[WAITING]),
                count(&[SENT]),
                count(&[DONE]),
                count(&[SKIPPED]),
                count(&[DEAD, UNKNOWN]),
            ]
        });
        Ok(rows.collect())
    })
}

fn name_kind(action: &StepAction) -> &'static str {
    match action {
        StepAction::Send { .. } => "send",
        StepAction::Wait(_) => "wait",
        StepAction::WaitUntil { .. } => "wait_until",
        StepAction::Run(_) => "run",
        StepAction::AddTo(_) => "add",
        StepAction::RemoveFrom(_) => "remove",
        StepAction::If(_) => "if",
        StepAction::Split(_) => "split",
        StepAction::Parallel => "parallel",
        StepAction::Exit => "exit",
    }
}

fn build_results(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    build_rows(ctx, relation, |campaign, state| {
        let counters = &state.counts.arms;
        let mut arms = vec![HOLDOUT.to_string(), TREATMENT.to_string()];
        for node in Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default()).nodes {
            let branches = (0..node.branches.len()).filter(|_| matches!(node.step.action, StepAction::Split(_)));
            arms.extend(branches.map(|branch| name_arm(&node.step.name, branch)));
        }
        let of_older_versions = counters.0.keys().filter(|arm| !arms.contains(arm)).cloned().collect::<Vec<_>>();
        // Re-entries are no random sample: the holdout ends at once, and so enters again sooner.
        let count = |arm: &str, states: &[&str]| counters.sum(arm, states) - state.counts.reentries.sum(arm, states);
        let sample = |arm: &str| Sample { size: count(arm, &ENROLMENT_STATES), hits: count(arm, &[CONVERTED]) };
        let rows = arms.iter().chain(&of_older_versions).map(|arm| {
            let (own, holdout) = (sample(arm), (arm != HOLDOUT).then_some(sample(HOLDOUT)));
            let lift = holdout.and_then(|holdout| Some(own.compute_rate()? - holdout.compute_rate()?));
            let p_value = holdout.zip(lift).and_then(|(holdout, lift)| own.test_difference(holdout, lift));
            let [rate, lift, p_value] =
                [own.compute_rate(), lift, p_value].map(|n| n.map_or(Value::Null, Value::Float));
            let (name, sent) = (&campaign.def().name, counters.sum(arm, &[SENT]));
            vec![name.into(), arm.into(), own.size.into(), sent.into(), own.hits.into(), rate, lift, p_value]
        });
        Ok(rows.collect())
    })
}

#[derive(Clone, Copy)]
struct Sample {
    size: i64,
    hits: i64,
}

impl Sample {
    fn compute_rate(self) -> Option<f64> {
        (self.size > 0).then(|| self.hits as f64 / self.size as f64)
    }

    /// The two-sided p-value of a z-test with pooled variance; none if nobody or everybody has converted.
    fn test_difference(self, other: Sample, difference: f64) -> Option<f64> {
        let pooled = Sample { size: self.size + other.size, hits: self.hits + other.hits }.compute_rate()?;
        let variance = pooled * (1.0 - pooled) * (1.0 / self.size as f64 + 1.0 / other.size as f64);
        (variance > 0.0).then(|| statrs::function::erf::erfc(difference.abs() / (2.0 * variance).sqrt()))
    }
}
