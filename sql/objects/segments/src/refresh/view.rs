//! The refresh of a materialized view. Its columns are called `c0`, `c1` … here.

use std::sync::Arc;

use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_lifecycle::refresh::steps::{Held, Steps, named};
use sightline_plan::plan_query;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::SetExpr;

use super::changes::Changes;
use super::clock::fix_clock;
use super::freeze::Frozen;
use super::incremental::Shape;
use super::{numbered, pairwise};

/// NULL is a group like any other.
const SAME: &str = "IS NOT DISTINCT FROM";

/// Rejects a view whose `*` now expands to different columns at the positions of the stored ones.
pub(crate) fn check_columns(ctx: &QueryContext, view: &Object) -> Result<()> {
    let table = ctx.snapshot.catalog.table(view.def.table()).filter(|table| table.kind == TableKind::MaterializedView);
    let Some((table, query)) = table.zip(view.query(&ctx.snapshot.catalog)?) else { return Ok(()) };
    let now = plan_query(&as_owner(ctx, &view.def)?, &parser::query(&query)?, &[])?.columns;
    let same = match view.clauses.columns {
        Some(_) => now.len() == table.columns.len(),
        None => table.columns.iter().map(|c| &c.name).eq(now.iter().map(|c| &c.name).take(table.columns.len())),
    };
    let text = format!("the query of materialized view \"{}\" has other columns than the view", table.name);
    if same {
        Ok(())
    } else {
        Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, text)
            .hint("Use CREATE OR REPLACE, and name them in place of *."))
    }
}

/// A view that is being refreshed.
pub(super) struct View<'a> {
    pub(super) table: Arc<TableDef>,
    pub(super) query: &'a str,
    pub(super) frozen: Option<Frozen>,
}

impl View<'_> {
    /// Rewrites all rows that are not frozen.
    pub(super) async fn replace(&self, steps: &mut Steps) -> Result<()> {
        steps.phase("computing", Some(steps.table(self.table.id)?.rows()).filter(|rows| *rows > 0));
        if self.frozen.is_some() {
            let one = steps.hold("SELECT 1 AS one").await?;
            self.delete(steps, &one, &[]).await?;
        } else {
            steps.truncate(self.table.id)?;
        }
        steps.rows = steps.insert(&self.table, &self.select_open(self.query)).await?;
        Ok(())
    }

    /// Replaces the rows that the changes touch.
    pub(super) async fn amend(&self, steps: &mut Steps, shape: &Shape, changes: &Changes) -> Result<()> {
        let all = (0..self.table.columns.len()).collect::<Vec<_>>();
        let (key, unfiltered) = match shape {
            Shape::Groups { key, unfiltered, .. } => (key, unfiltered.as_deref().unwrap_or(self.query)),
            Shape::Rows => (&all, self.query),
            Shape::Partitions { key } => return self.amend_partitions(steps, key, changes).await,
            Shape::Whole(_) | Shape::Keys { .. } => {
                return Err(Error::internal("a view has the shape of something else"));
            }
        };
        let (came, went) = self.evaluate_changes(steps, unfiltered, changes, matches!(shape, Shape::Rows)).await?;
        steps.phase("computing", None);
        let touching = [Some(&came).filter(|_| !matches!(shape, Shape::Rows)), went.as_ref()];
        let touching = touching.into_iter().flatten().collect::<Vec<_>>();
        if touching.is_empty() {
            steps.rows = steps.insert(&self.table, &format!("SELECT * FROM {came}")).await?;
            return Ok(());
        }
        let touched = touched(steps, key, &touching).await?;
        let old =
            select_touched(&by_places(&self.table, &format!("SELECT * FROM {}", named(self.table.id))), key, &touched);
        let new = match (shape, &went) {
            // Identical rows are indistinguishable: delete them all, and reinsert those that remain.
            (Shape::Rows, Some(went)) => {
                format!("({old} EXCEPT ALL SELECT * FROM {went}) UNION ALL SELECT * FROM {came}")
            }
            (Shape::Groups { merged_by: Some(by), .. }, None) if changes.crossed.is_empty() => {
                let merged =
                    by.iter().enumerate().map(|(place, by)| format!("{by}(q.c{place})")).collect::<Vec<_>>().join(", ");
                let keys = numbered("q.c", key.iter().copied()).join(", ");
                let groups = if key.is_empty() { keys } else { format!(" GROUP BY {keys}") };
                format!("SELECT {merged} FROM ({old} UNION ALL SELECT * FROM {came}) AS q{groups}")
            }
            _ => self.compute_touched(steps, key, &touched)?,
        };
        self.delete(steps, &touched, key).await?;
        steps.rows = steps.insert(&self.table, &new).await?;
        Ok(())
    }

    async fn amend_partitions(&self, steps: &mut Steps, key: &[(usize, String)], changes: &Changes) -> Result<()> {
        let items =
            key.iter().map(|(place, name)| format!("{} AS c{place}", ident(name))).collect::<Vec<_>>().join(", ");
        let touched = changes.hold_keys(steps, |_| items.clone()).await?;
        steps.phase("computing", None);
        let key = key.iter().map(|(place, _)| *place).collect::<Vec<_>>();
        let new = self.compute_touched(steps, &key, &touched)?;
        self.delete(steps, &touched, &key).await?;
        steps.rows = steps.insert(&self.table, &new).await?;
        Ok(())
    }

    /// What `query` returns now for the new rows, and what it returned at the last refresh for the old ones, if anything. A row
    /// that a time limit has moved across is both. Only with `is_exact` is each counted just once.
    async fn evaluate_changes(
        &self,
        steps: &mut Steps,
        query: &str,
        changes: &Changes,
        is_exact: bool,
    ) -> Result<(Held, Option<Held>)> {
        let then = match changes.then_us {
            Some(at_us) => fix_clock(parser::query(query)?, at_us)?.to_string(),
            None => query.to_string(),
        };
        let (delta, mut sides) = (changes.deltas.first(), Vec::new());
        for (query, rows) in
            [(query, delta.map(|d| &d.arrived)), (then.as_str(), delta.and_then(|d| d.departed.as_ref()))]
        {
            let mut side = match rows {
                Some(rows) => Some(steps.hold_over(rows, &self.select_open(query)).await?),
                None => None,
            };
            if let Some(condition) = changes.crossed.values().next() {
                let crossed = self.select_open(&add_condition(query, condition)?);
                let mut sql = format!("({crossed})");
                if let Some(delta) = delta.filter(|_| is_exact) {
                    sql = format!(
                        "({sql} EXCEPT ALL SELECT * FROM {})",
                        steps.hold_over(&delta.arrived, &crossed).await?
                    );
                }
                sql.extend(side.map(|side| format!(" UNION ALL SELECT * FROM {side}")));
                side = Some(steps.hold(&sql).await?);
            }
            sides.push(side);
        }
        let (went, came) = (sides.pop().flatten(), sides.pop().flatten());
        Ok((came.ok_or_else(|| Error::internal("a refresh has no changes"))?, went.filter(|went| went.rows() > 0)))
    }

    /// The rows of a query that are not frozen.
    fn select_open(&self, query: &str) -> String {
        let condition = self.frozen.as_ref().map(|frozen| format!(" WHERE {}", frozen.build_open_condition("v")));
        by_places(&self.table, query) + &condition.unwrap_or_default()
    }

    /// The query for the current rows with the touched keys.
    fn compute_touched(&self, steps: &Steps, key: &[usize], touched: &Held) -> Result<String> {
        let query = self.select_open(self.query);
        let Some(first) = key.first() else { return Ok(query) };
        Ok(format!("{} WHERE {}", select_touched(&query, key, touched), steps.among(&format!("q.c{first}"), touched)?))
    }

    /// Deletes the rows with the touched keys, unless they are frozen.
    async fn delete(&self, steps: &mut Steps, touched: &Held, key: &[usize]) -> Result<()> {
        let stored =
            key.iter().map(|place| format!("o.{}", ident(&self.table.columns[*place].name))).collect::<Vec<_>>();
        let mut condition = pairwise(&stored, SAME, &numbered("t.c", key.iter().copied()));
        condition.extend(self.frozen.as_ref().map(|frozen| format!(" AND {}", frozen.build_stored_condition("o"))));
        steps.delete(self.table.id, touched, &condition).await
    }
}

fn select_touched(rows: &str, key: &[usize], touched: &Held) -> String {
    let [own, theirs] = ["q.c", "t.c"].map(|prefix| numbered(prefix, key.iter().copied()));
    format!("SELECT q.* FROM ({rows}) AS q JOIN {touched} AS t ON {}", pairwise(&own, SAME, &theirs))
}

/// Adds a condition to the WHERE of a single-SELECT query.
fn add_condition(query: &str, condition: &str) -> Result<String> {
    let mut query = parser::query(query)?;
    if let SetExpr::Select(select) = query.body.as_mut() {
        let own = select.selection.as_ref().map_or_else(|| "true".to_string(), ToString::to_string);
        select.selection = Some(parser::parse_expr(&format!("({own}) AND ({condition})"))?);
    }
    Ok(query.to_string())
}

/// The distinct keys of these rows; one row if there is no key.
async fn touched(steps: &mut Steps, key: &[usize], rows: &[&Held]) -> Result<Held> {
    let key = if key.is_empty() { "1 AS one".to_string() } else { numbered("c", key.iter().copied()).join(", ") };
    let each = rows.iter().map(|rows| format!("SELECT DISTINCT {key} FROM {rows}"));
    steps.hold(&each.collect::<Vec<_>>().join(" UNION ")).await
}

/// Selects as many columns of a query as the view has: a `*` may now expand to more.
fn by_places(table: &TableDef, query: &str) -> String {
    let columns = numbered("c", 0..table.columns.len()).join(", ");
    format!("SELECT {columns} FROM ({query}\n) AS v({columns})")
}
