//! The statements that define row security, and `sys.claim`. The planner applies the policies (`sightline_plan::protect`).

pub(crate) mod dump;
mod predicate;

use sightline_context::catalog::dump::DumpStatements;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects;
use sightline_context::protect::policy::{Command, PUBLIC, Policy, RowSecurity, ViewSecurity, store_unless};
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, FunctionDescriptions, Registry};
use sightline_context::stored::{Stored, decode_value};
use sightline_session::answer::Answer;
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::{done, names};
use sightline_storage::catalog::{Definition, TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::policy::{PolicyAction, PolicyClauses, PolicyStatement, Switch};
use sightline_system::functions::{Arg, Function, declare_in_sys, returns};
use sightline_types::error::{Error, Result, SqlState};

use self::predicate::build_predicate;

const FUNCTIONS: &[Function] = &[Function::new("claim", &[Arg::Text], returns::text, |ctx, args| {
    Ok(args[0].text().and_then(|name| ctx.login().claims.get(name)).into())
})];

const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "claim(name)",
    "The text of one of the session's [claims](authentication.md#claims); NULL if it has no such claim.",
)]);

pub(crate) fn register(registry: &mut Registry) {
    declare_in_sys(registry, Exposure::Nothing, FUNCTIONS);
    registry.add(DESCRIPTIONS);
    registry.add(DumpStatements(dump::write_statements));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<PolicyStatement>().is_some(),
        run: |session, statement| {
            let statement = statement.downcast().ok_or_else(|| Error::internal("not a statement about policies"));
            Box::pin(std::future::ready(statement.and_then(|statement| run(session, statement))))
        },
        columns: |_| None,
    });
}

fn run(session: &mut Session, statement: &PolicyStatement) -> Result<Answer> {
    session.writable()?;
    let ctx = session.write_context()?;
    let is_missing = |e: &Error| {
        matches!(e.code(), SqlState::UNDEFINED_TABLE | SqlState::INVALID_SCHEMA_NAME | SqlState::UNDEFINED_OBJECT)
    };
    let changed = match &statement.action {
        PolicyAction::SetViewOptions(_) | PolicyAction::ResetViewOptions(_) => alter_view(session, &ctx, statement),
        _ => alter_table(session, &ctx, statement),
    };
    match changed {
        Err(e) if statement.if_exists && is_missing(&e) => {
            session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
        }
        changed => changed?,
    }
    Ok(done(statement.command()))
}

fn alter_view(session: &mut Session, ctx: &QueryContext, statement: &PolicyStatement) -> Result<()> {
    let (view, catalog) = (names::view(ctx, &statement.relation)?, &ctx.snapshot.catalog);
    let allowed = authorize(&ctx.identity, Action::ChangeView(&view))?;
    let mut security = ViewSecurity::of(catalog, view.id.0)?;
    match &statement.action {
        PolicyAction::SetViewOptions(options) => security = security.with_options(options)?,
        PolicyAction::ResetViewOptions(names) => {
            let stays = |option: &str| names.iter().all(|name| name != option);
            security.barrier = security.barrier.filter(|_| stays("security_barrier"));
            security.invoker = security.invoker.filter(|_| stays("security_invoker"));
            security.check_cascades = security.check_cascades.filter(|_| stays("check_option"));
        }
        _ => {}
    }
    session.apply(allowed, Vec::from_iter(security.store(catalog, view.id.0)))
}

fn alter_table(session: &mut Session, ctx: &Arc<QueryContext>, statement: &PolicyStatement) -> Result<()> {
    let table = names::table(ctx, &statement.relation)?;
    let allowed = authorize(&ctx.identity, Action::ChangeTable(&table))?;
    // A policy sees the stored values of all columns.
    sightline_context::masking::check_clearance(ctx, &table)?;
    let (definitions, oid) = (&ctx.snapshot.catalog.definitions, table.id.0);
    let find = |name: &str| {
        let missing = format!("policy \"{name}\" for table \"{}\" does not exist", table.name);
        definitions.get(Policy::KIND, oid, name).ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, missing))
    };
    let op = match &statement.action {
        PolicyAction::Create { name, is_permissive, command, clauses } => {
            let command =
                Command::ALL.into_iter().find(|known| known.name() == *command).expect("the parser knows no other");
            let blank = Policy {
                command,
                permissive: *is_permissive,
                roles: vec![PUBLIC],
                using: None,
                check: None,
                comment: None,
            };
            check_clauses(command, clauses, "WITH CHECK cannot be applied to SELECT or DELETE")?;
            let policy = apply_clauses(session, ctx, &table, blank, clauses)?;
            Some(policy.put(definitions, oid, &check_new_name(ctx, &table, name)?))
        }
        PolicyAction::Alter { name, clauses } => {
            let old: Policy = decode_value(&find(name)?.value)?;
            check_clauses(old.command, clauses, "only USING expression allowed for SELECT, DELETE")?;
            Some(apply_clauses(session, ctx, &table, old, clauses)?.put(definitions, oid, name))
        }
        PolicyAction::Rename { name, to } => {
            let to = check_new_name(ctx, &table, to)?;
            Some(Op::PutDefinition(Definition { name: to, ..Definition::clone(find(name)?) }))
        }
        PolicyAction::Comment { name, text } => {
            let policy = Policy { comment: text.clone(), ..decode_value(&find(name)?.value)? };
            return session.apply(allowed, vec![policy.put(definitions, oid, name)]);
        }
        PolicyAction::Drop { name } => Some(Op::DropDefinition(find(name)?.id)),
        PolicyAction::Switch(switches) => {
            let mut security = RowSecurity::of(&ctx.snapshot.catalog, oid);
            for switch in switches {
                match *switch {
                    Switch::Enable(enabled) => security.enabled = enabled,
                    Switch::Force(forced) => security.forced = forced,
                }
            }
            store_unless(&security, security == RowSecurity::default(), definitions, oid)
        }
        PolicyAction::SetViewOptions(_) | PolicyAction::ResetViewOptions(_) => None,
    };
    let Some(op) = op else { return Ok(()) };
    // A new version makes a concurrent write fail or run again, since it was checked against the old policies.
    let raised = (table.kind == TableKind::Ordinary)
        .then(|| Op::PutTable(TableDef { version: table.version + 1, ..TableDef::clone(&table) }));
    session.apply(allowed, raised.into_iter().chain([op]).collect())?;
    let is_enabled = RowSecurity::of(&session.write_context()?.snapshot.catalog, oid).enabled;
    if is_enabled && !matches!(statement.action, PolicyAction::Rename { .. }) {
        crate::unbound::warn_of_unfiltered_readers(session, &table)?;
    }
    Ok(())
}

fn check_new_name(ctx: &QueryContext, table: &TableDef, name: &str) -> Result<String> {
    let name = names::new_name(name)?;
    if ctx.snapshot.catalog.definitions.get(Policy::KIND, table.id.0, &name).is_some() {
        let message = format!("policy \"{name}\" for table \"{}\" already exists", table.name);
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
    }
    Ok(name)
}

/// Refuses a clause that the command has no row for. CREATE and ALTER word one of the errors differently.
fn check_clauses(command: Command, clauses: &PolicyClauses, misplaced_check: &str) -> Result<()> {
    let message = match command {
        Command::Select | Command::Delete if clauses.check.is_some() => misplaced_check,
        Command::Insert if clauses.using.is_some() => "only WITH CHECK expression allowed for INSERT",
        _ => return Ok(()),
    };
    Err(Error::new(SqlState::SYNTAX_ERROR, message))
}

fn apply_clauses(
    session: &mut Session,
    ctx: &QueryContext,
    table: &TableDef,
    mut policy: Policy,
    clauses: &PolicyClauses,
) -> Result<Policy> {
    if let Some(roles) = &clauses.roles {
        policy.roles = find_roles(ctx, roles)?;
        if policy.roles.len() > 1 && policy.roles.contains(&PUBLIC) {
            let warning =
                Notice::warning(SqlState::INVALID_PARAMETER_VALUE, "ignoring specified roles other than PUBLIC");
            session.notice(Notice { hint: Some("All roles are members of the PUBLIC role.".to_owned()), ..warning });
            policy.roles = vec![PUBLIC];
        }
    }
    for (stored, given) in [(&mut policy.using, &clauses.using), (&mut policy.check, &clauses.check)] {
        if let Some(expr) = given {
            *stored = Some(build_predicate(ctx, table, expr)?);
        }
    }
    Ok(policy)
}

pub(crate) fn find_roles(ctx: &QueryContext, roles: &[String]) -> Result<Vec<u32>> {
    let find = |name: &String| match name.as_str() {
        "public" => Ok(PUBLIC),
        _ => {
            let predefined = |e| objects::roles(ctx).find(|role| role.name == *name).map(|role| role.id).ok_or(e);
            Ok(names::owner(ctx, name).or_else(predefined)?.0)
        }
    };
    roles.iter().map(find).collect()
}
