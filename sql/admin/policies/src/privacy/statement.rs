//! CREATE, ALTER and DROP PRIVACY POLICY.

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::duration::parse_duration_us;
use sightline_context::masking::check_clearance;
use sightline_context::partition::is_partition;
use sightline_context::protect::policy::PUBLIC;
use sightline_context::protect::privacy::{PrivacyPolicy, TablePrivacy};
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{done, names};
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::privacy::{PrivacyAction, PrivacyClauses, PrivacyStatement};
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};

use super::budget::MILLION;
use crate::rows::find_roles;
use crate::unbound::warn_of_published_readers;

/// A larger epsilon gives a warning.
const WEAK_EPSILON: u64 = 10 * MILLION;

pub(super) fn run_statement(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let statement: &PrivacyStatement = statement.downcast().ok_or_else(|| Error::internal("not a privacy policy"))?;
    session.writable()?;
    let skipped: &[SqlState] = match statement.action {
        PrivacyAction::Create { if_not_exists: true, .. } => &[SqlState::DUPLICATE_OBJECT],
        PrivacyAction::Drop { if_exists: true } => {
            &[SqlState::UNDEFINED_TABLE, SqlState::INVALID_SCHEMA_NAME, SqlState::UNDEFINED_OBJECT]
        }
        _ => &[],
    };
    match change_policy(session, statement) {
        Err(e) if skipped.contains(&e.code()) => {
            session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
        }
        changed => changed?,
    }
    Ok(done(statement.command()))
}

fn change_policy(session: &mut Session, statement: &PrivacyStatement) -> Result<()> {
    let ctx = session.write_context()?;
    let (table, name) = (names::table(&ctx, &statement.table)?, names::new_name(&statement.name)?);
    let allowed = authorize(&ctx.identity, Action::ChangeTable(&table))?;
    // The unit is read without its mask.
    check_clearance(&ctx, &table)?;
    let definitions = &ctx.snapshot.catalog.definitions;
    let fail =
        |code, state| Error::new(code, format!("privacy policy \"{name}\" for table \"{}\" {state}", table.name));
    let policy = match (&statement.action, definitions.get(PrivacyPolicy::KIND, table.id.0, &name)) {
        (PrivacyAction::Create { unit, clauses, .. }, None) => {
            apply_clauses(&ctx, build_default(&ctx, &table, unit)?, clauses)?
        }
        (PrivacyAction::Create { .. }, Some(_)) => return Err(fail(SqlState::DUPLICATE_OBJECT, "already exists")),
        (PrivacyAction::Alter(clauses), Some(old)) => apply_clauses(&ctx, decode_value(&old.value)?, clauses)?,
        (PrivacyAction::Drop { .. }, Some(old)) => return session.apply(allowed, vec![Op::DropDefinition(old.id)]),
        (_, None) => return Err(fail(SqlState::UNDEFINED_OBJECT, "does not exist")),
    };
    // The new version conflicts with a concurrent write by a bound role, and with a drop of the unit.
    let raised = Op::PutTable(TableDef { version: table.version + 1, ..TableDef::clone(&table) });
    session.apply(allowed, vec![raised, policy.put(definitions, table.id.0, &name)])?;
    if policy.epsilon > WEAK_EPSILON {
        session.notice(Notice::warning(SqlState::new("01000"), "an epsilon above 10 adds almost no noise"));
    }
    warn_of_published_readers(session, &ctx, &table);
    Ok(())
}

fn build_default(ctx: &QueryContext, table: &TableDef, unit: &str) -> Result<PrivacyPolicy> {
    if table.kind != TableKind::Ordinary || is_partition(&ctx.snapshot.catalog, table.id) {
        return Err(Error::new(
            SqlState::WRONG_OBJECT_TYPE,
            format!("\"{}\" cannot have a privacy policy", table.name),
        )
        .detail("Only stored tables that are not partitions can have one."));
    }
    let unit = table.column(unit).ok_or_else(|| {
        let message = format!("column \"{unit}\" of relation \"{}\" does not exist", table.name);
        Error::new(SqlState::UNDEFINED_COLUMN, message)
    })?;
    Ok(PrivacyPolicy { unit: unit.id.0, roles: vec![PUBLIC], epsilon: MILLION, budget: 20 * MILLION, period_us: None })
}

fn apply_clauses(ctx: &QueryContext, mut policy: PrivacyPolicy, clauses: &PrivacyClauses) -> Result<PrivacyPolicy> {
    if let Some(roles) = &clauses.roles {
        policy.roles = find_roles(ctx, roles)?;
        policy.roles.sort_unstable();
        policy.roles.dedup();
    }
    for (position, (option, value)) in clauses.options.iter().enumerate() {
        let value = value.as_deref().unwrap_or_default();
        if clauses.options[..position].iter().any(|(earlier, _)| earlier == option) {
            return Err(reject(format!("parameter \"{option}\" specified more than once")));
        }
        match option.as_str() {
            "epsilon" => policy.epsilon = parse_amount(option, value, 1e6)?,
            "budget" => policy.budget = parse_amount(option, value, 1e9)?,
            "per" => policy.period_us = parse_period(value)?,
            _ => return Err(reject(format!("unrecognized parameter \"{option}\"")).hint("Use epsilon, budget or per.")),
        }
    }
    if policy.budget < policy.epsilon {
        return Err(reject("budget must be at least epsilon"));
    }
    Ok(policy)
}

fn parse_amount(option: &str, text: &str, max: f64) -> Result<u64> {
    let amount = text.parse::<f64>().ok().filter(|amount| (0.001..=max).contains(amount));
    let amount = amount.ok_or_else(|| reject(format!("{option} must be a number from 0.001 to {max}")))?;
    Ok((amount * MILLION as f64).round() as u64)
}

fn parse_period(text: &str) -> Result<Option<i64>> {
    let period = (!text.eq_ignore_ascii_case("never")).then(|| parse_duration_us(text)).transpose()?;
    if period.is_some_and(|us| !(1_000_000..=36_500 * US_PER_DAY).contains(&us)) {
        return Err(reject("per must be 'never', or from 1 second to 36500 days"));
    }
    Ok(period)
}

fn reject(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message.into())
}

/// Refuses a change that has dropped the unit of a policy.
pub(super) fn check_units(ctx: &QueryContext, oids: &[u32]) -> Result<()> {
    for oid in oids {
        for TablePrivacy { name, table, policy, .. } in TablePrivacy::list(&ctx.snapshot.catalog, Some(TableId(*oid)))?
        {
            if table.column_by_id(ColumnId(policy.unit)).is_none() {
                let message = format!("cannot drop the unit of privacy policy \"{name}\" on table \"{}\"", table.name);
                return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint("Drop the policy first."));
            }
        }
    }
    Ok(())
}
