//! The budget of a policy: one record, charged by compare-and-swap outside the query's transaction.

use serde::{Deserialize, Serialize};
use sightline_context::protect::privacy::{PrivacyPolicy, TablePrivacy};
use sightline_context::query::QueryContext;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::codec::datetime::write_timestamp;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

/// The stored form of an epsilon of 1.
pub(super) const MILLION: u64 = 1_000_000;

pub(super) fn to_epsilon(millionths: u64) -> f64 {
    millionths as f64 / MILLION as f64
}

/// What the queries of one period have spent. A period starts with its first query.
#[derive(Serialize, Deserialize)]
pub(super) struct Spending {
    start_us: i64,
    pub(super) spent: u64,
}

impl Spending {
    pub(super) fn load(snapshot: &TenantSnapshot, privacy: &TablePrivacy, now_us: i64) -> Result<Spending> {
        let stored = snapshot.records.get(&build_key(privacy)).map(|record| decode_value(&record.value)).transpose()?;
        let is_current = |old: &Spending| old.find_renewal(&privacy.policy).is_none_or(|end| now_us < end);
        Ok(stored.filter(is_current).unwrap_or(Spending { start_us: now_us, spent: 0 }))
    }

    pub(super) fn find_renewal(&self, policy: &PrivacyPolicy) -> Option<i64> {
        policy.period_us.filter(|_| self.spent > 0).map(|period| self.start_us.saturating_add(period))
    }
}

fn build_key(privacy: &TablePrivacy) -> RecordKey {
    RecordKey::first(RecordKind::PrivacyBudget, ObjectId(privacy.id))
}

/// Durably charges one query and returns its epsilon. It uses the latest policy, however old the transaction's snapshot is.
pub(super) async fn charge_query(ctx: &QueryContext, planned: &TablePrivacy) -> Result<u64> {
    ctx.limits.require_home("a query that spends a privacy budget")?;
    let (engine, tenant) = (&ctx.database.engine, ctx.identity.tenant);
    // A lost race means that another charge has succeeded, so the budget bounds the attempts.
    loop {
        let (snapshot, now_us) = (engine.snapshot(tenant)?, engine.clock().now_us());
        let mut policies = TablePrivacy::list(&snapshot.catalog, Some(planned.table.id))?.into_iter();
        let privacy = policies.find(|found| found.id == planned.id).ok_or_else(|| {
            let message = format!("privacy policy \"{}\" is not committed, or was dropped", planned.name);
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        })?;
        let mut spending = Spending::load(&snapshot, &privacy, now_us)?;
        if privacy.policy.budget.saturating_sub(spending.spent) < privacy.policy.epsilon {
            return Err(refuse_query(ctx, &privacy, &spending));
        }
        spending.spent += privacy.policy.epsilon;
        let ops = vec![Op::PutRecord(snapshot.records.change(build_key(&privacy), Some(encode_value(&spending))))];
        let command = Command::new(Some(tenant), now_us, snapshot.index, ops).within(Some(ctx.limits.tenure()));
        if let Outcome::Applied(_) = engine.propose(command).await? {
            return Ok(privacy.policy.epsilon);
        }
    }
}

fn refuse_query(ctx: &QueryContext, privacy: &TablePrivacy, spending: &Spending) -> Error {
    let TablePrivacy { name, table, policy, .. } = privacy;
    let [epsilon, spent, budget] = [policy.epsilon, spending.spent, policy.budget].map(to_epsilon);
    let message = format!("the budget of privacy policy \"{name}\" on table \"{}\" is exhausted", table.name);
    let error = Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message)
        .detail(format!("A query costs {epsilon}, and {spent} of {budget} is spent."));
    let Some(renewal) = spending.find_renewal(policy) else { return error.hint("The table's owner can raise it.") };
    let mut time = Vec::new();
    write_timestamp(&mut time, renewal, true, ctx.settings.style());
    error.hint(format!("It renews at {}.", String::from_utf8_lossy(&time)))
}
