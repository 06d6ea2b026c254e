//! EXECUTE CAMPAIGN … DRY RUN: takes the members of the segment through the steps, and stores nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::TryStreamExt;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::object::{Object, as_owner};
use sightline_session::session::Session;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};

use crate::batch::Batch;
use crate::campaign::{Campaign, qualify_table};
use crate::check::warn_without_link;
use crate::enrol::{EnrolmentQuery, write_members};
use crate::flow::Flow;
use crate::query::{Row, decode_rows, read_rows, start_query};
use crate::queue::Room;
use crate::rows::{CONVERTED, Enrolment, HOLDOUT, SKIPPED};
use crate::state::{Records, State};

const SAMPLES: u64 = 5;
const SAMPLES_MAX: u64 = 1000;

pub(crate) async fn simulate_campaign(session: &mut Session, object: &Object, limit: Option<u64>) -> Result<Vec<Row>> {
    let ctx = session.context()?;
    // The samples show what the owner can read.
    authorize(&ctx.identity, Action::ChangeObject(&object.def))?;
    if limit.is_some_and(|limit| limit > SAMPLES_MAX) {
        let message = format!("DRY RUN can show at most {SAMPLES_MAX} messages");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let (ctx, samples_max) = (as_owner(&ctx, &object.def)?, limit.unwrap_or(SAMPLES) as usize);
    let campaign = Campaign::new(&ctx.snapshot.catalog, object.clone())?;
    warn_without_link(session, &campaign)?;
    let state = State { restored_at: None, ..Records(&ctx.snapshot, campaign.id()).load_state()? };
    let flow = Arc::new(Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default()));
    let members = write_members(&campaign, ctx.now_us);
    let query = EnrolmentQuery { campaign: &campaign, flow: &flow, state: &state, version: 0 };
    let sql = format!("{} ORDER BY entity_key", query.write(&ctx, std::slice::from_ref(&members))?);

    let (mut enrolled, mut held_out, mut converted) = (0, 0, 0);
    let (mut outcomes, mut samples) = (BTreeMap::<(usize, &str), i64>::new(), Vec::new());
    let mut stream = start_query(&ctx, &sql).await?.1;
    while let Some(rows) = stream.try_next().await? {
        let enrolments = decode_rows(&rows).map(|row| Enrolment::decode(&row)).collect::<Result<Vec<_>>>()?;
        let flows = BTreeMap::from([(0, flow.clone())]);
        let mut batch = Batch::new(&campaign, &state, ctx.clone(), flows, enrolments, Room::unlimited());
        (batch.is_dry, batch.samples_max) = (true, samples_max - samples.len());
        Box::pin(batch.advance(None)).await?;
        for enrolment in &batch.enrolments {
            enrolled += 1;
            held_out += i64::from(enrolment.arm == HOLDOUT);
            converted += i64::from(enrolment.state == CONVERTED);
        }
        for action in &batch.actions {
            let outcome = action.skip_reason.filter(|_| action.state == SKIPPED).unwrap_or(action.state);
            *outcomes.entry((flow.find(&action.step)?, outcome)).or_default() += 1;
        }
        samples.extend(batch.messages);
    }

    let (key, table) = (ident(&campaign.entity.key), qualify_table(&ctx.snapshot.catalog, &campaign.entity.table));
    let all = read_rows(&ctx, &format!("SELECT count(*) FROM ({members}) AS m WHERE k IN (SELECT {key} FROM {table})"))
        .await?;
    let refused = all[0][0].int().unwrap_or_default() - enrolled;
    let totals = [("enrolled", enrolled), (HOLDOUT, held_out), ("reentry", refused), (CONVERTED, converted)];
    let totals = totals.into_iter().map(|(outcome, count)| (Value::Null, outcome, count));
    let by_step = outcomes.into_iter().map(|((node, outcome), n)| ((&flow.nodes[node].step.name).into(), outcome, n));
    let counts = totals.chain(by_step).map(|(step, outcome, count)| {
        vec![step, outcome.into(), count.into(), Value::Null, Value::Null, Value::Null, Value::Null]
    });
    let samples = samples.into_iter().map(|message| {
        let (step, key, content) = (message.step.into(), message.key.into(), message.content);
        vec![step, "sample".into(), Value::Null, key, content.to.into(), content.subject.into(), content.body.into()]
    });
    Ok(counts.chain(samples).collect())
}
