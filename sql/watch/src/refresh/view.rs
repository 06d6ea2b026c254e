//! The refresh of a materialized view. Its columns are called `c0`, `c1` … here.

use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_plan::plan_query;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};

use super::incremental::Shape;
use super::steps::{Held, Steps, named};
use super::{Delta, numbered, pairwise};

/// NULL is a group like any other.
const SAME: &str = "IS NOT DISTINCT FROM";

/// Refuses a view whose `*` has come to mean other columns in the places of its own.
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

/// Writes all rows anew.
pub(super) async fn replace(steps: &mut Steps, view: &Object, query: &str) -> Result<()> {
    let table = steps.table(view.def.table())?;
    steps.phase("computing", Some(table.rows()).filter(|rows| *rows > 0));
    steps.truncate(table.def.id)?;
    steps.rows = steps.insert(&table.def, &by_places(&table.def, query)).await?;
    Ok(())
}

/// Replaces the rows that a change of its table touches.
pub(super) async fn amend(steps: &mut Steps, view: &Object, query: &str, shape: &Shape, delta: &Delta) -> Result<()> {
    let table = steps.table(view.def.table())?.def.clone();
    let (query, all) = (by_places(&table, query), (0..table.columns.len()).collect::<Vec<_>>());
    let (key, over_delta) = match shape {
        Shape::Groups { key, unfiltered, .. } => {
            (key, unfiltered.as_ref().map_or_else(|| query.clone(), |q| by_places(&table, q)))
        }
        Shape::Rows => (&all, query.clone()),
        Shape::Whole(_) | Shape::Keys { .. } => return Err(Error::internal("a view has the shape of something else")),
    };
    let came = steps.hold_over(&delta.arrived, &over_delta).await?;
    let went = match &delta.departed {
        Some(departed) => Some(steps.hold_over(departed, &over_delta).await?).filter(|went| went.rows() > 0),
        None => None,
    };
    steps.phase("computing", None);
    let touching = [Some(&came).filter(|_| !matches!(shape, Shape::Rows)), went.as_ref()]
        .into_iter()
        .flatten()
        .collect::<Vec<_>>();
    if touching.is_empty() {
        steps.rows = steps.insert(&table, &format!("SELECT * FROM {came}")).await?;
        return Ok(());
    }
    let touched = touched(steps, key, &touching).await?;
    let keys = |of: &str| numbered(&format!("{of}.c"), key.iter().copied());
    let of_touched = |rows: &str| {
        format!("SELECT q.* FROM ({rows}) AS q JOIN {touched} AS t ON {}", pairwise(&keys("q"), SAME, &keys("t")))
    };
    let old = of_touched(&by_places(&table, &format!("SELECT * FROM {}", named(table.id))));
    let new = match (shape, &went, keys("q").first()) {
        // Rows that are alike cannot be told apart: all of them go, and those that stay are written again.
        (Shape::Rows, Some(went), _) => {
            format!("({old} EXCEPT ALL SELECT * FROM {went}) UNION ALL SELECT * FROM {came}")
        }
        (Shape::Groups { merged_by: Some(by), .. }, None, first) => {
            let merged =
                by.iter().enumerate().map(|(place, by)| format!("{by}(q.c{place})")).collect::<Vec<_>>().join(", ");
            let groups = first.map(|_| format!(" GROUP BY {}", keys("q").join(", "))).unwrap_or_default();
            format!("SELECT {merged} FROM ({old} UNION ALL SELECT * FROM {came}) AS q{groups}")
        }
        (_, _, Some(first)) => format!("{} WHERE {}", of_touched(&query), steps.among(first, &touched)?),
        (_, _, None) => query,
    };
    let stored = key.iter().map(|place| format!("o.{}", ident(&table.columns[*place].name))).collect::<Vec<_>>();
    steps.delete(table.id, &touched, &pairwise(&stored, SAME, &keys("t"))).await?;
    steps.rows = steps.insert(&table, &new).await?;
    Ok(())
}

/// Each key of these rows once; one row if there is no key.
async fn touched(steps: &mut Steps, key: &[usize], rows: &[&Held]) -> Result<Held> {
    let key = if key.is_empty() { "1 AS one".to_string() } else { numbered("c", key.iter().copied()).join(", ") };
    let each = rows.iter().map(|rows| format!("SELECT DISTINCT {key} FROM {rows}"));
    steps.hold(&each.collect::<Vec<_>>().join(" UNION ")).await
}

/// As many columns of a query as the view has: a `*` may mean more by now.
fn by_places(table: &TableDef, query: &str) -> String {
    let columns = numbered("c", 0..table.columns.len()).join(", ");
    format!("SELECT {columns} FROM ({query}\n) AS v({columns})")
}
