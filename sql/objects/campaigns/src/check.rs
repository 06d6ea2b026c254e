//! The checks of CREATE and ALTER CAMPAIGN.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::dependencies::relations_of;
use sightline_context::object::options::{invalid, unknown};
use sightline_context::object::{Object, as_owner, endpoint};
use sightline_context::query::{QueryContext, run_blocking};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_session::statement::plpgsql::inside;
use sightline_storage::catalog::{TableKind, TenantCatalog, Trigger};
use sightline_syntax::parser::object::campaign::{Entry, Reentry, Step, StepAction};
use sightline_syntax::parser::object::{Clauses, Reference};
use sightline_syntax::parser::{self, Body};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::TableObject;
use url::Url;

use crate::batch::send::check_template;
use crate::campaign::{Campaign, Segment, list_contact_kinds, parse_length, parse_rate};
use crate::clicks::COUNT_CLICKS;
use crate::flow::Flow;
use crate::scope::{Output, ROW_ID, replace_calls, write_condition, write_expression, write_query};
use crate::unsubscribe::find_public_url;
use crate::window::Window;

const STEPS_MAX: usize = 100;
const STEP_OPTIONS: [&str; 2] = ["check_interval", "dead_letter_after"];

fn refuse_definition(message: String) -> Error {
    Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
}

pub(crate) fn check_definition(ctx: &QueryContext, object: &mut Object) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let campaign = Campaign::new(catalog, object.clone())?;
    check_rules(catalog, &campaign)?;
    let flow = Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default());
    if flow.nodes.len() > STEPS_MAX {
        let message = format!("a campaign can have at most {STEPS_MAX} steps");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let mut names = HashSet::new();
    for step in flow.nodes.iter().map(|node| &node.step) {
        if !names.insert(&step.name) {
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("step \"{}\" appears twice", step.name)));
        }
        check_step(catalog, &campaign, step)?;
    }
    Arc::make_mut(&mut object.def).reads = check_expressions(&as_owner(ctx, campaign.def())?, &campaign, &flow)?;
    endpoint::check_stored_reads(catalog, &object.def.reads)
}

fn check_rules(catalog: &TenantCatalog, campaign: &Campaign) -> Result<()> {
    let (clauses, object) = (&campaign.clauses, &campaign.object);
    if campaign.entry != Entry::Members && object.def.trigger != Trigger::Manual {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "a campaign ON SEGMENT has no trigger")
            .hint("Use FOR SEGMENT to enrol all members at certain times."));
    }
    if catalog.object(object.def.id).is_some()
        && Campaign::load(catalog, object.def.id).is_ok_and(|old| old.segment.entity != campaign.segment.entity)
    {
        return Err(refuse_definition(format!("cannot change the entity of campaign \"{}\"", object.def.name))
            .hint("Create another campaign."));
    }
    if object.number::<f64>("holdout").is_none_or(|share| share >= 1.0) {
        let text = object.option("holdout").unwrap_or_default();
        return Err(invalid("holdout", text).hint("It takes a fraction from 0 to below 1, such as 0.1."));
    }
    campaign.check_interval_us(None)?;
    if let Some(Reentry::After(length)) = &clauses.reentry {
        parse_length(length)?;
    }
    clauses.rate_limit.iter().chain(&clauses.cap).try_for_each(|rate| parse_rate(rate).map(drop))?;
    clauses.goal.iter().flat_map(|goal| &goal.within).try_for_each(|length| parse_length(length).map(drop))?;
    clauses.window.iter().try_for_each(|window| Window::parse(window, &object.def.time_zone).map(drop))?;
    clauses.exclude.iter().flatten().try_for_each(|segment| load_sibling(catalog, campaign, segment).map(drop))
}

/// Another segment, which must be on the campaign's entity.
fn load_sibling(catalog: &TenantCatalog, campaign: &Campaign, reference: &Reference) -> Result<Segment> {
    let segment = Segment::load(catalog, reference)?;
    if segment.entity != campaign.segment.entity {
        let (name, entity) = (&segment.table.name, &campaign.entity.object.def.name);
        return Err(refuse_definition(format!("segment \"{name}\" is not on entity \"{entity}\"")));
    }
    Ok(segment)
}

fn check_step(catalog: &TenantCatalog, campaign: &Campaign, step: &Step) -> Result<()> {
    if let Some((key, _)) = step.options.iter().find(|(key, _)| !STEP_OPTIONS.contains(&key.as_str())) {
        return Err(unknown(key, &STEP_OPTIONS));
    }
    let clauses = Clauses { options: step.options.clone(), ..Clauses::default() };
    Object { def: campaign.def().clone(), clauses }.check_options(&[])?;
    campaign.check_interval_us(Some(step))?;
    match &step.action {
        StepAction::Send { template, channel, to } => {
            let (template, channel) = (Object::by_oid(catalog, template.oid)?, Object::by_oid(catalog, channel.oid)?);
            if template.clauses.for_campaign.is_none() {
                let message = format!("template \"{}\" is not for campaigns", template.def.name);
                return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message).hint("Create it with FOR CAMPAIGN."));
            }
            if let [kind, ..] = list_contact_kinds(channel.of_type())
                && to.is_none()
                && campaign.entity.find_contact(channel.of_type()).is_none()
            {
                let hint = format!("Add TO to the step, or CONTACT ({kind} = column) to the entity.");
                return Err(refuse_definition(format!("step \"{}\" has no address to send to", step.name)).hint(hint));
            }
            Ok(())
        }
        StepAction::Wait(length) | StepAction::WaitUntil { limit: Some(length), .. } => parse_length(length).map(drop),
        StepAction::AddTo(segment) | StepAction::RemoveFrom(segment) => {
            load_sibling(catalog, campaign, segment).map(drop)
        }
        StepAction::Split(shares) => {
            let shares = shares.iter().map(|share| share.parse().unwrap_or(f64::NAN));
            if shares.clone().all(|share| share > 0.0) && (shares.sum::<f64>() - 100.0).abs() < 1e-6 {
                return Ok(());
            }
            let message = format!("the percentages of step \"{}\" must be positive and add up to 100", step.name);
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
        _ => Ok(()),
    }
}

/// All expressions of a campaign, each with whether it is that of a WAIT UNTIL.
fn list_expressions(campaign: &Campaign, flow: &Flow) -> Result<Vec<(Output, bool)>> {
    let clauses = &campaign.clauses;
    let mut conditions = Vec::from_iter(clauses.exit_when.iter().chain(clauses.goal.iter().map(|g| &g.condition)));
    let mut all = vec![(Output::Value(ROW_ID.to_string()), false)];
    for step in flow.nodes.iter().map(|node| &node.step) {
        conditions.extend(&step.when);
        match &step.action {
            StepAction::If(condition) => conditions.push(condition),
            StepAction::Send { to: Some(to), .. } => {
                all.push((Output::Value(format!("{}::text", write_expression(to)?)), false))
            }
            StepAction::WaitUntil { until, .. } => all.push((Output::Value(write_expression(until)?), true)),
            _ => {}
        }
    }
    for condition in conditions {
        all.push((write_condition(condition)?, false));
    }
    Ok(all)
}

/// A query of these expressions that is only planned.
fn write_probe(catalog: &TenantCatalog, campaign: &Campaign, outputs: &[Output]) -> String {
    write_query(catalog, campaign, "SELECT 0::bigint, NULL::text, now()", outputs)
}

/// Refuses to run if a name in an expression has come to mean another relation.
pub(crate) fn check_names(ctx: &QueryContext, campaign: &Campaign) -> Result<()> {
    let flow = Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default());
    let outputs = list_expressions(campaign, &flow)?.into_iter().map(|(sql, _)| sql).collect::<Vec<_>>();
    campaign.object.check_reads(ctx, &write_probe(&ctx.snapshot.catalog, campaign, &outputs))
}

/// Plans each expression as the owner. Returns what they read.
fn check_expressions(owner: &Arc<QueryContext>, campaign: &Campaign, flow: &Flow) -> Result<Vec<u32>> {
    let (mut reads, place) = (BTreeSet::new(), format!("expression of campaign {}", campaign.def().name));
    for (sql, is_until) in list_expressions(campaign, flow)? {
        let probe = write_probe(&owner.snapshot.catalog, campaign, &[sql, Output::Value(ROW_ID.to_string())]);
        let statement = parser::parse(&probe).map_err(|e| inside(e, &place))?.remove(0);
        let Body::Query(query) = &statement.body else {
            return Err(Error::unsupported("the expressions of a campaign must only read"));
        };
        let planned = sightline_analysis::check_query(owner, &statement, query, &[])
            .and_then(|_| sightline_plan::plan_query(owner, query, &[]))
            .map_err(|e| inside(e, &place))?;
        if !planned.parameters.is_empty() {
            return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
        }
        let ty = &planned.columns[0].ty;
        if is_until && !matches!(ty, SqlType::Boolean | SqlType::TimestampTz) {
            let message = format!("argument of WAIT UNTIL must be type boolean or timestamptz, not type {ty}");
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        reads.extend(relations_of(owner, query));
    }
    Ok(reads.into_iter().collect())
}

/// The checks that a restore omits, since they concern what a dump may create later.
pub(crate) fn check_effects(session: &mut Session, campaign: &Campaign) -> Result<()> {
    let ctx = session.context()?;
    let catalog = &ctx.snapshot.catalog;
    for node in Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default()).nodes {
        match &node.step.action {
            StepAction::Run(text) => {
                check_statements(session, campaign, text)
                    .map_err(|e| inside(e, &format!("step {}", node.step.name)))?;
            }
            StepAction::AddTo(segment) | StepAction::RemoveFrom(segment) => {
                let table = Segment::load(catalog, segment)?.table;
                let key = [table.columns[0].id];
                let action = match node.step.action {
                    _ if table.kind != TableKind::StaticSegment => Action::ChangeTable(&table),
                    StepAction::AddTo(_) => Action::InsertColumns(&table, &key),
                    _ => Action::Delete(&table),
                };
                authorize(&ctx.identity_of(campaign.def().owner)?, action)?;
            }
            _ => {}
        }
    }
    warn_of_unknown_names(session, campaign)?;
    warn_without_link(session, campaign)
}

/// Not an error, since a template may serve several entities and test for a column with `default` or `is defined`.
fn warn_of_unknown_names(session: &mut Session, campaign: &Campaign) -> Result<()> {
    let ctx = session.context()?;
    for node in Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default()).nodes {
        let StepAction::Send { template, .. } = &node.step.action else { continue };
        let template = Object::by_oid(&ctx.snapshot.catalog, template.oid)?.clauses;
        if let Err(error) = run_blocking(true, || check_template(campaign, &node.step.name, &template)) {
            session.notice(Notice::warning(SqlState::new("01000"), error.message().to_string()));
        }
    }
    Ok(())
}

/// Warns if the recipients of mails would have no way to unsubscribe.
pub(crate) fn warn_without_link(session: &mut Session, campaign: &Campaign) -> Result<()> {
    let (ctx, mut has_mail) = (session.context()?, false);
    for node in Flow::new(campaign.clauses.steps.as_deref().unwrap_or_default()).nodes {
        if let StepAction::Send { channel, .. } = &node.step.action {
            has_mail |= Object::by_oid(&ctx.snapshot.catalog, channel.oid)?.of_type() == "email";
        }
    }
    let problem = match find_public_url(&ctx.database) {
        _ if !has_mail => return Ok(()),
        None if campaign.object.says(COUNT_CLICKS, "true") => {
            "mails cannot have an unsubscribe link, and their clicks cannot be counted"
        }
        None => "mails cannot have an unsubscribe link",
        Some(url) if url.scheme() == "https" || is_loopback(&url) => return Ok(()),
        Some(_) => "mail providers offer their unsubscribe button only if public_url begins with https",
    };
    let warning = Notice::warning(SqlState::new("01000"), problem.to_string());
    session.notice(Notice { hint: Some("Set public_url with ALTER SYSTEM.".to_string()), ..warning });
    Ok(())
}

/// Such an address is only for trying things out.
fn is_loopback(url: &Url) -> bool {
    matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"))
}

fn check_statements(session: &mut Session, campaign: &Campaign, text: &str) -> Result<()> {
    let text = replace_calls(text, &format!("NULL::{}", campaign.entity.key_type), "NULL::timestamptz")?;
    let statements = parser::parse(&text)?;
    if statements.is_empty() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "RUN needs a statement"));
    }
    for statement in &statements {
        match &statement.body {
            Body::Insert(insert) => {
                if let TableObject::TableName(name) = &insert.head().table {
                    names::table(&*session.context()?, name)?;
                }
            }
            Body::Query(_) | Body::Change(_) | Body::Merge(_) | Body::Chain(_) => {}
            Body::Transaction(_) => return Err(Error::unsupported("RUN cannot control its transaction")),
            other => {
                return Err(Error::unsupported(format!("{} is not supported in RUN", other.command()))
                    .hint("Use SELECT, INSERT, UPDATE, DELETE or MERGE."));
            }
        }
        session.check_later(statement)?;
    }
    Ok(())
}
