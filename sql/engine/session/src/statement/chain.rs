//! Statements with WITH queries that write (<https://www.postgresql.org/docs/15/queries-with.html#QUERIES-WITH-MODIFYING>).
//!
//! All parts see the tables as they were when the statement began. What they write becomes one command in the end; so a later
//! part is held against the keys of what an earlier one wrote, and leaves alone rows that this has changed already.

use std::sync::Arc;

use futures::TryStreamExt;
use sightline_analysis::{check_change, check_insert, check_merge, check_query};
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_integrity::ledger::Due;
use sightline_plan::{plan_query, run as run_plan};
use sightline_syntax::parser::chain::{Chain, Link};
use sightline_syntax::parser::{Body, Statement};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use super::made::{DmlResult, Parameters, learn, learned};
use super::returning::Returned;
use super::{change, insert, merge, query};
use crate::answer::Answer;
use crate::exec::write::OrphanPartsGuard;
use crate::session::row_locks::Attempts;
use crate::session::{Described, Prepared, Session};

pub(super) async fn run(
    session: &mut Session,
    prepared: &Prepared,
    chain: &Chain,
    parameters: Vec<datafusion::scalar::ScalarValue>,
) -> Result<Answer> {
    session.writable()?;
    let ctx = session.write_context()?;
    // The turn is that of the table whose rows change; who only adds some seldom loses a race.
    let bodies = std::iter::once(&chain.last).chain(chain.links.iter().map(|link| &link.body));
    let targets = bodies.filter_map(|body| target(&ctx, body)).collect::<Vec<_>>();
    session.transaction().goes_around |= targets.iter().any(|(_, changes)| *changes);
    for (table, _) in &targets {
        session.share_table(ctx.snapshot.catalog.find_root(*table)).await?;
    }
    let changed = targets.iter().find(|(_, changes)| *changes).or(targets.first());
    if let Some((table, _)) = changed {
        session.take_turn(ctx.snapshot.catalog.find_root(*table)).await?;
    }
    drop(ctx);
    let mut attempts = Attempts::default();
    let (all, last) = loop {
        let (attempt, mut all) = (attempts.begin(session).await?, Vec::new());
        let last = make(&attempt.ctx, chain, (&prepared.parameters, parameters.clone()), &mut all).await?;
        let own = if let Last::Made(made, _) = &last { Some(&made.written) } else { None };
        let unclaimed = OrphanPartsGuard::new(&session.database.engine, own.map_or(&[], |own| &own.arrived.ops));
        let mut conflict = None;
        for written in Vec::from_iter(all.iter().map(|(made, _)| &made.written).chain(own)) {
            if conflict.is_none() {
                conflict = attempt.lock_changes(written).await?;
            }
        }
        let Some(conflict) = conflict else {
            unclaimed.claim();
            break (all, last);
        };
        drop((all, last, unclaimed));
        Box::pin(attempts.wait(session, attempt, conflict)).await?;
    };
    for (made, unclaimed) in all {
        unclaimed.claim();
        session.stage_write(made.allowed, made.written).await?;
    }
    match last {
        Last::Rows(returned) => session.enforce_constraints(Due::Immediate).await.map(|()| returned.answer("SELECT")),
        Last::Made(made, tag) => made.answer(session, tag).await,
    }
}

/// What the last statement came to.
enum Last {
    Rows(Returned),
    Made(DmlResult, &'static str),
}

/// Runs all parts; what the links have made goes to `all`.
async fn make(
    ctx: &Arc<QueryContext>,
    chain: &Chain,
    (types, parameters): Parameters<'_>,
    all: &mut Vec<(DmlResult, OrphanPartsGuard)>,
) -> Result<Last> {
    let mut ctx = ctx.clone();
    for link in &chain.links {
        let mut made = of_body(&ctx, &link.body, (types, parameters.clone())).await?;
        let unclaimed = OrphanPartsGuard::new(&ctx.database.engine, &made.written.arrived.ops);
        let given = match made.returned.take() {
            Some(returned) => returned.given(&link.name)?,
            None => TransientRelation::new(TransientRelation::definition(&link.name), Vec::new(), None)?,
        };
        let with_rows = ctx.with_given(Arc::new(given)).0;
        ctx = Arc::new(with_rows.with_pending_ops(&made.written.arrived.ops)?);
        all.push((made, unclaimed));
    }
    let Body::Query(query) = &chain.last else {
        let made = of_body(&ctx, &chain.last, (types, parameters)).await?;
        return Ok(Last::Made(made, tag(&chain.last)));
    };
    // Read to the end before anything is committed: an error in it undoes what the links have done.
    let planned = query::plan(&ctx, query, types)?;
    let mut returned = Returned::new(&ctx, planned.columns.clone());
    let mut rows = run_plan(&ctx, planned, parameters).await?;
    while let Some(batch) = rows.try_next().await? {
        returned.push(batch)?;
    }
    Ok(Last::Rows(returned))
}

async fn of_body(ctx: &Arc<QueryContext>, body: &Body, parameters: Parameters<'_>) -> Result<DmlResult> {
    match body {
        Body::Insert(insert) => insert::make(ctx, insert, parameters).await,
        Body::Change(change) => change::make(ctx, change, parameters).await,
        Body::Merge(merge) => merge::make(ctx, merge, parameters).await,
        Body::Unsupported(message, _) => Err(Error::unsupported(message.clone())),
        _ => Err(Error::internal("a WITH query that does not write")),
    }
}

fn tag(body: &Body) -> &'static str {
    if let Body::Insert(_) = body { "INSERT 0" } else { body.command() }
}

/// The table that a part writes to, and whether it changes rows that are there.
fn target(ctx: &QueryContext, body: &Body) -> Option<(TableId, bool)> {
    match body {
        Body::Insert(insert) => insert::resolve_table(ctx, insert).map(|table| (table.id, insert.on.is_some())),
        Body::Change(change) => change::Target::find(ctx, change).ok().map(|target| (target.table.id, true)),
        Body::Merge(merge) => merge::target(ctx, merge).ok().map(|table| (table.id, true)),
        _ => None,
    }
}

/// The types of its parameters, and of the columns of the last statement.
pub(crate) fn describe(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    chain: &Chain,
    declared: &[Option<SqlType>],
) -> Result<Described> {
    let (mut ctx, mut known) = (ctx.clone(), declared.to_vec());
    for (n, Link { name, body, returns: _, recursive }) in chain.links.iter().enumerate() {
        let described = described(&ctx, statement, body, &known);
        if *recursive && described.as_ref().is_err_and(|e| is_missing(e, name)) {
            let text = format!("recursive query \"{name}\" must not contain data-modifying statements");
            return Err(Error::new(SqlState::new("42P19"), text));
        }
        let (types, columns) = described.map_err(|e| without_rows(e, &chain.links[..n]))?;
        learn(&mut known, types);
        let given = match columns {
            Some(columns) => Returned::new(&ctx, columns).given(name)?,
            None => TransientRelation::new(TransientRelation::definition(name), Vec::new(), None)?,
        };
        ctx = ctx.with_given(Arc::new(given)).0;
    }
    let described = described(&ctx, statement, &chain.last, &known);
    let (types, columns) = described.map_err(|e| without_rows(e, &chain.links))?;
    learn(&mut known, types);
    Ok((learned(known), columns))
}

/// A link without RETURNING is no relation, which PostgreSQL says in other words.
fn without_rows(e: Error, links: &[Link]) -> Error {
    let named = |link: &&Link| !link.returns && is_missing(&e, &link.name);
    let Some(link) = links.iter().find(named) else { return e };
    let text = format!("WITH query \"{}\" does not have a RETURNING clause", link.name);
    match e.get_position() {
        Some(position) => Error::unsupported(text).position(position),
        None => Error::unsupported(text),
    }
}

fn described(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    body: &Body,
    declared: &[Option<SqlType>],
) -> Result<Described> {
    let columns: Option<Arc<[Column]>>;
    let types = match body {
        Body::Query(query) => {
            let known = check_query(ctx, statement, query, declared)?;
            let planned = plan_query(ctx, query, &known)?;
            columns = Some(planned.columns);
            planned.parameters
        }
        Body::Insert(insert) => {
            check_insert(ctx, statement, insert, declared)?;
            let (types, returned) = insert::describe(ctx, insert, declared)?;
            columns = returned;
            types
        }
        Body::Change(change) => {
            let known = check_change(ctx, statement, change, declared)?;
            return change::describe(ctx, change, &known);
        }
        Body::Merge(merge) => {
            let known = check_merge(ctx, statement, merge, declared)?;
            return merge::describe(ctx, merge, &known);
        }
        Body::Unsupported(message, _) => return Err(Error::unsupported(message.clone())),
        _ => return Err(Error::internal("a WITH query that does not write")),
    };
    Ok((types, columns))
}

fn is_missing(e: &Error, name: &str) -> bool {
    e.message() == format!("relation \"{name}\" does not exist")
}
