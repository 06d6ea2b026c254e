//! Reads the rows that have been added to a local table, such as that of a webhook. The position is the next row number.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use sightline_connectors::failure::POSITION_LOST;
use sightline_context::answer::RowStream;
use sightline_context::identity::Identity;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::runner::Progress;
use sightline_plan::{plan_query, run};
use sightline_push::is_webhook_source;
use sightline_session::session::Session;
use sightline_session::session::subscribed::find_subscription;
use sightline_storage::catalog::TableDef;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_syntax::parser;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{Index, TableId};

use super::batch::{Fetched, Part};
use super::query::find_input_of;
use super::reader::{report_changed_input, take_context};
use super::write::force_serial;
use crate::source::qualify_table;

/// It is durable, so fields may only be added, as optional ones.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Position {
    row: u64,
    /// The version of the table's definition, and whether it had rows. Together they reveal a rewrite.
    version: Option<u32>,
    had_rows: bool,
    /// When the table's subscription last copied it.
    #[serde(skip_serializing_if = "Option::is_none")]
    copied_at: Option<i64>,
    /// Set in a dump that was taken while rows were waiting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_lost: bool,
}

impl Position {
    fn at_end(snapshot: &TenantSnapshot, table: &TableSnapshot) -> Result<Position> {
        let subscription = find_subscription(&snapshot.catalog, table.def.id);
        let progress = subscription.map(|def| Progress::load(snapshot, def.id)).transpose()?;
        let copied_at = progress.and_then(|progress| progress.find_copy_time(table.def.id));
        let version = Some(table.def.version);
        Ok(Position { row: table.next_row(), version, had_rows: table.rows() > 0, copied_at, is_lost: false })
    }

    fn parse(text: &str) -> Result<Position> {
        serde_json::from_str(text).map_err(|_| report_lost_position("It is not that of a table."))
    }

    fn format(self) -> String {
        serde_json::to_string(&self).expect("numbers serialise")
    }

    fn is_behind(self, table: &TableSnapshot) -> bool {
        self.row != table.next_row() || self.version != Some(table.def.version)
    }
}

pub(super) struct LocalReader {
    table: Arc<TableDef>,
    /// Where the pass in progress ends, or the last one ended.
    position: Position,
    /// No part that ends at or before this entry has new rows. It is not stored, since a restore renumbers the log.
    seen: Index,
    start_at: Option<i64>,
    /// How long a follower lets rows gather.
    delay: Option<Duration>,
    /// Whether reading a row twice is harmless.
    can_repeat: bool,
    rows: Option<RowStream>,
}

impl LocalReader {
    pub(super) fn new(
        table: &Arc<TableDef>,
        position: Option<&str>,
        start_at: Option<i64>,
        delay: Option<Duration>,
        can_repeat: bool,
    ) -> Result<LocalReader> {
        let position = position.map(Position::parse).transpose()?.unwrap_or_default();
        if position.is_lost {
            return Err(report_lost_position("The dump was taken before the pipeline had read all rows."));
        }
        Ok(LocalReader { table: table.clone(), position, seen: Index(0), start_at, delay, can_repeat, rows: None })
    }

    pub(super) async fn read(&mut self, session: &mut Session, wait: Duration) -> Result<Fetched> {
        if self.rows.is_none() {
            if let Some(delay) = self.delay {
                let waited = tokio::time::timeout(wait, self.await_change(session)).await;
                if waited.is_ok_and(|has_changed| has_changed) {
                    tokio::time::sleep(delay).await;
                }
            }
            let ctx = take_context(session).await?;
            self.rows = Box::pin(self.start_pass(&ctx)).await?;
        }
        if let Some(rows) = &mut self.rows
            && let Some(batch) = rows.try_next().await?
        {
            let fitted = TransientRelation::new(TableDef::clone(&self.table), vec![batch], None)?;
            return Ok(Fetched { part: fitted.batches().first().cloned().map(Part::of_rows), ..Fetched::default() });
        }
        self.rows = None;
        Ok(Fetched { position: Some(self.position.format()), is_at_end: true, lag: Some(0), ..Fetched::default() })
    }

    /// Returns false if the tenant or the table is gone, which the next pass reports.
    async fn await_change(&mut self, session: &mut Session) -> bool {
        let (engine, tenant) = (session.database.engine.clone(), session.identity.tenant);
        let Ok(group) = engine.group(tenant) else { return false };
        let mut applied = engine.log().applied(group);
        loop {
            let snapshot = engine.snapshot(tenant).ok();
            let is_behind = snapshot.and_then(|all| Some(self.position.is_behind(all.tables.get(&self.table.id)?)));
            if is_behind != Some(false) || applied.changed().await.is_err() {
                return is_behind == Some(true);
            }
        }
    }

    async fn start_pass(&mut self, ctx: &QueryContext) -> Result<Option<RowStream>> {
        let table = ctx.snapshot.tables.get(&self.table.id).filter(|table| table.def.columns == self.table.columns);
        let (table, from) = (table.ok_or_else(report_changed_input)?, self.position);
        self.position = Position::at_end(&ctx.snapshot, table)?;
        let is_copied_again = from.copied_at.zip(self.position.copied_at).is_some_and(|(old, new)| old != new);
        if is_copied_again && from.row > 0 && !self.can_repeat {
            return Err(report_lost_position("Its subscription has copied all rows again."));
        }
        if from.row == table.next_row() {
            return Ok(None);
        }
        let arrived = ctx.database.engine.arrived(table, self.seen, from.row).await?;
        self.seen = ctx.snapshot.logged();
        let is_altered = from.had_rows && from.version.is_some_and(|version| version != table.def.version);
        if from.row > table.next_row() || (is_altered && arrived.rows() > 0 && arrived.rows() == table.rows()) {
            return Err(report_lost_position("The table was rewritten."));
        }
        let mut text = format!("SELECT * FROM {}", qualify_table(ctx, &table.def));
        if is_webhook_source(&ctx.snapshot.catalog, &table.def) {
            if let Some(at) = self.start_at.take() {
                text += &format!(" WHERE extract(epoch FROM received_at) * 1000000 >= {at}");
            }
            text += " ORDER BY received_at";
        }
        // The owner's privileges, policies and masks apply when its query reads these rows.
        let identity = Identity { superuser: true, ..ctx.identity.clone() };
        let ctx = Arc::new(force_serial(&QueryContext { identity, ..replace_rows(ctx, arrived) }));
        let planned = plan_query(&ctx, &parser::query(&text)?, &[])?;
        Ok(Some(run(&ctx, planned, Vec::new()).await?))
    }
}

/// Returns a context in which a table has only these rows.
pub(super) fn replace_rows(ctx: &QueryContext, table: TableSnapshot) -> QueryContext {
    let mut snapshot = TenantSnapshot::clone(&ctx.snapshot);
    snapshot.tables.insert(table.def.id, Arc::new(table));
    ctx.with_snapshot(Arc::new(snapshot), None)
}

pub(super) fn format_end_position(ctx: &QueryContext, table: TableId) -> Result<String> {
    let table = ctx.snapshot.tables.get(&table).ok_or_else(report_changed_input)?;
    Ok(Position::at_end(&ctx.snapshot, table)?.format())
}

/// Returns how many rows were added after a position.
pub(super) fn count_waiting_rows(ctx: &QueryContext, table: TableId, position: Option<&str>) -> Option<u64> {
    let table = ctx.snapshot.tables.get(&table)?;
    let Some(position) = position else { return Some(table.rows()) };
    let position = Position::parse(position).ok().filter(|position| !position.is_lost)?;
    Some(table.next_row().saturating_sub(position.row).min(table.rows()))
}

/// A restored table numbers its rows from 0, in any order. Only the position after all of them can be carried over.
pub(super) fn export_position(ctx: &QueryContext, object: &Object, progress: &mut Progress) -> Result<()> {
    let input = find_input_of(ctx, object).ok().filter(|input| !input.kind.is_external());
    if let Some(table) = input.and_then(|input| ctx.snapshot.tables.get(&input.id))
        && let Some(position) = progress.position.as_deref()
    {
        let is_lost = count_waiting_rows(ctx, table.def.id, Some(position)) != Some(0);
        let copied_at = Position::parse(position).ok().and_then(|position| position.copied_at);
        progress.position = Some(Position { row: table.rows(), copied_at, is_lost, ..Position::default() }.format());
    }
    Ok(())
}

fn report_lost_position(reason: &str) -> Error {
    Error::new(POSITION_LOST, "the position in the table is lost")
        .detail(reason)
        .hint("ALTER PIPELINE … RESTART reads all rows again, and RESTART AT 'now' skips them.")
}
