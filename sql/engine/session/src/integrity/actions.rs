//! ON DELETE and ON UPDATE. Each action is one statement for all keys, and may remove further keys for the next round.

use std::sync::Arc;

use sightline_context::masking::conceal_error;
use sightline_context::query::QueryContext;
use sightline_integrity::changes::{Event, KeyChange};
use sightline_integrity::constraint::{Constraint, Constraints, Reference};
use sightline_integrity::keys::match_reference;
use sightline_integrity::ledger::{Cause, Check};
use sightline_integrity::verify::refuse_references;
use sightline_integrity::violation::may_show;
use sightline_storage::catalog::ForeignKeyAction;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};

use crate::session::Session;
use crate::session::row_locks::Attempts;
use crate::statement::change::{Target, make_action};

/// Two tables can pass swapped keys back and forth for ever. Deletes end by themselves.
const UPDATE_ROUNDS_MAX: usize = 256;

/// Runs the actions for the keys that the transaction has just removed.
///
/// # Errors
/// 23503 for RESTRICT; 54001; those of an UPDATE or DELETE.
pub(crate) async fn run_actions(session: &mut Session) -> Result<()> {
    let mut update_rounds = 0;
    loop {
        // They stay in the ledger until they are done, so that a failed action cannot be committed.
        let mut removals = session.transaction().ledger.removals.clone();
        if removals.is_empty() {
            return Ok(());
        }
        update_rounds += usize::from(removals.iter().any(|removal| removal.event == Event::Updated));
        if update_rounds > UPDATE_ROUNDS_MAX {
            let message = format!("foreign keys cascade an update through more than {UPDATE_ROUNDS_MAX} levels");
            return Err(Error::new(SqlState::new("54001"), message));
        }
        removals.sort_by_key(|removal| choose_action(removal) == ForeignKeyAction::Restrict);
        let count = removals.len();
        for removal in removals {
            run_action(session, removal).await?;
        }
        session.transaction().ledger.removals.drain(..count);
    }
}

fn choose_action(removal: &KeyChange) -> ForeignKeyAction {
    match &removal.constraint.reference {
        Some(reference) if removal.event == Event::Updated => reference.key.on_update,
        Some(reference) => reference.key.on_delete,
        None => ForeignKeyAction::NoAction,
    }
}

async fn run_action(session: &mut Session, mut removal: KeyChange) -> Result<()> {
    let action = choose_action(&removal);
    if action == ForeignKeyAction::NoAction {
        session.transaction().ledger.push(build_check(removal, Cause::Removed).allow_deferral());
        return Ok(());
    }
    if action != ForeignKeyAction::Restrict {
        session.share_table(removal.constraint.root).await?;
    }
    session.settle().await?;
    let ctx = session.context()?;
    // The referencing table may have been altered or dropped since the statement began.
    let Some(constraint) = Constraints::load(&ctx.snapshot).find(&removal.constraint).cloned() else { return Ok(()) };
    removal.constraint = constraint;
    if action == ForeignKeyAction::Restrict {
        let (check, base) = (build_check(removal, Cause::Removed), session.find_base()?);
        refuse_references(&ctx, &check).await?;
        session.transaction().ledger.push_passed(check, &base);
        return Ok(());
    }
    drop(ctx);
    let check = build_check(removal.clone(), Cause::Cascaded);
    if action == ForeignKeyAction::SetDefault {
        // The default may be the very key that has gone.
        session.transaction().ledger.push(check.clone());
    }
    let base = change_rows(session, &removal).await?;
    session.transaction().ledger.push_passed(check, &base);
    Ok(())
}

fn build_check(KeyChange { constraint, mut keys, .. }: KeyChange, cause: Cause) -> Check {
    keys.batches.iter_mut().for_each(|batch| batch.truncate(constraint.columns.len()));
    Check::new(constraint, cause, keys)
}

/// Returns the committed state in which the rows were found.
async fn change_rows(session: &mut Session, removal: &KeyChange) -> Result<Arc<TenantSnapshot>> {
    let Constraint { table, columns, reference: Some(reference), .. } = &*removal.constraint else {
        return Err(Error::internal("only a foreign key has actions"));
    };
    let key_columns = vec![reference.columns.as_slice(); if removal.event == Event::Updated { 2 } else { 1 }].concat();
    let filter = removal.keys.build_filter(&reference.columns, columns)?;
    let mut attempts = Attempts::default();
    loop {
        let (attempt, base) = (attempts.begin(session).await?, session.find_base()?);
        // The table's defaults and checks may call functions, which must not get the privileges of whoever deletes a key.
        let identity = attempt.ctx.identity_of(table.owner)?;
        let owner = QueryContext { identity, ..attempt.ctx.with_snapshot(attempt.ctx.snapshot.clone(), None) };
        let (ctx, keys) = removal.keys.bind(&owner, &key_columns)?;
        let (head, same) = (build_head(removal, reference), match_reference(columns, &reference.columns, true));
        let parsed = parser::parse(&format!("{head} {keys} AS k WHERE {same} AND {}", filter.sql))?;
        let Some(Body::Change(change)) = parsed.first().map(|statement| &statement.body) else {
            return Err(Error::internal("a referential action is not an UPDATE or DELETE"));
        };
        let target = Target { table: table.clone(), change, commands: Vec::new() };
        let made = make_action(&ctx, &target, (&filter.types, filter.values.clone())).await;
        let made = made.map_err(|error| conceal_row(&attempt.ctx, &removal.constraint, error))?;
        drop((owner, ctx));
        if let Some(made) = made.lock(session, &mut attempts, attempt).await? {
            return session.stage_write(made.allowed, made.written).await.map(|()| base);
        }
    }
}

/// The statement up to the relation of keys.
fn build_head(removal: &KeyChange, reference: &Reference) -> String {
    let (action, columns) = (choose_action(removal), &removal.constraint.columns);
    let is_delete = removal.event == Event::Deleted;
    if is_delete && action == ForeignKeyAction::Cascade {
        return "DELETE FROM target AS t USING".to_string();
    }
    let listed = if is_delete { reference.key.set_columns.as_slice() } else { &[] };
    let assigned = columns.iter().enumerate().filter(|(_, column)| listed.is_empty() || listed.contains(&column.id));
    let assignments = assigned.map(|(n, column)| match action {
        ForeignKeyAction::SetNull => format!("{} = NULL", ident(&column.name)),
        ForeignKeyAction::SetDefault => format!("{} = DEFAULT", ident(&column.name)),
        _ => format!("{} = k.key_{}", ident(&column.name), columns.len() + n),
    });
    format!("UPDATE target AS t SET {} FROM", Vec::from_iter(assignments).join(", "))
}

/// The error was made for the table's owner, and may quote a row that the session must not see.
fn conceal_row(ctx: &QueryContext, constraint: &Constraint, error: Error) -> Error {
    let table = &constraint.table;
    match &error.code().as_str()[..2] {
        _ if may_show(ctx, table, &table.columns) => error,
        "23" => Error::new(error.code(), error.message()).object(error.get_object().cloned().unwrap_or_default()),
        "22" | "P0" => {
            Error::new(error.code(), format!("the action of foreign key constraint \"{}\" failed", constraint.name))
                .detail("The cause is not shown, because it may contain a value that you may not read.")
        }
        _ => conceal_error(ctx, table, error),
    }
}
