//! The rows that the query of a view has gained and lost since its last refresh.
//!
//! The change is divided into steps, in each of which one input moves from its old state to its new one: first the tables, from
//! the smallest to the largest, and then the clock. So new facts join the current dimensions.
//!
//! | What moves | Gained | Lost |
//! |---|---|---|
//! | A table | The query over its inserted rows | The query over its deleted rows |
//! | The right side of a LEFT JOIN | The query for the left rows with a changed key, afterwards | The same, before |
//! | The clock | The query for the rows that a limit has moved across, afterwards | The same, before |
//!
//! Before aggregation, the old rows plus all gains minus all losses are exactly the new rows. A row may be gained in one step and
//! lost in another.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_lifecycle::refresh::steps::{Held, Steps, named};
use sightline_storage::snapshot::TableSnapshot;
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sqlparser::ast::SetExpr;

use super::changes::Changes;
use super::clock::fix_clock;
use super::{DELTA_ONE_IN, DELTA_ROWS, Delta};

/// The joins of a view's query.
#[derive(Debug, Default)]
pub(crate) struct Joins {
    /// For each table on the right of a LEFT JOIN, the columns that the join equates. Without any, a change of that table needs
    /// a full refresh.
    pub(super) outer: BTreeMap<TableId, Vec<JoinKey>>,
}

#[derive(Debug)]
pub(super) struct JoinKey {
    /// A column of the left side, as SQL.
    pub(super) left: String,
    /// The name of the right table's column.
    pub(super) right: String,
}

/// Results of the query. None of them is empty.
#[derive(Default)]
pub(super) struct Difference {
    pub(super) gained: Vec<Held>,
    pub(super) lost: Vec<Held>,
}

/// A query over other states of some tables.
struct Term {
    query: String,
    tables: Vec<Arc<TableSnapshot>>,
    is_gain: bool,
}

impl Difference {
    /// None if a full refresh is cheaper, or has to decide. `select` wraps each query, and `view_rows` is the size of the view.
    pub(super) async fn compute(
        steps: &mut Steps,
        (query, joins): (&str, Option<&Joins>),
        changes: &Changes,
        select: &(dyn Fn(&str) -> String + Sync),
        view_rows: u64,
    ) -> Result<Option<Difference>> {
        let Some(terms) = list_terms(steps, query, joins, changes).await? else { return Ok(None) };
        // One changed row can join any number of others.
        let rows_max = joins.map(|_| DELTA_ROWS.max(view_rows / DELTA_ONE_IN));
        let has_passing_states = changes.deltas.len() > 1 || changes.then_us.is_some();
        let mut difference = Difference::default();
        for Term { query, tables, is_gain } in terms {
            let limit = rows_max.map(|rows| format!(" LIMIT {}", rows + 1)).unwrap_or_default();
            let rows = match steps.hold_over_all(&tables, &(select(&query) + &limit)).await {
                Ok(rows) if rows_max.is_some_and(|most| rows.rows() > most) => return Ok(None),
                Ok(rows) => rows,
                // Rows that meet only between two steps may divide by zero, for example.
                Err(error) if has_passing_states && error.code().as_str().starts_with("22") => return Ok(None),
                Err(error) => return Err(error),
            };
            if rows.rows() > 0 {
                if is_gain { &mut difference.gained } else { &mut difference.lost }.push(rows);
            }
        }
        Ok(Some(difference))
    }
}

async fn list_terms(
    steps: &mut Steps,
    query: &str,
    joins: Option<&Joins>,
    changes: &Changes,
) -> Result<Option<Vec<Term>>> {
    let earlier_query = match changes.then_us {
        Some(at_us) => fix_clock(parser::query(query)?, at_us)?.to_string(),
        None => query.to_string(),
    };
    let mut deltas = changes.deltas.iter().collect::<Vec<_>>();
    deltas.sort_by_key(|delta| std::cmp::Reverse(delta.then.rows));
    let (mut terms, mut unmoved) = (Vec::new(), Vec::new());
    // From the last step to the first, so that `unmoved` has the old states of the tables whose step comes later.
    for (position, delta) in deltas.iter().enumerate() {
        let key = joins.and_then(|joins| joins.outer.get(&delta.table));
        let earlier = match key.is_some() || position + 1 < deltas.len() {
            true => match delta.read_earlier(&steps.ctx).await? {
                Some(earlier) => Some(earlier),
                None => return Ok(None),
            },
            false => None,
        };
        let mut add = |query: &str, rows: Option<&Arc<TableSnapshot>>, is_gain| {
            let tables = unmoved.iter().chain(rows).cloned().collect();
            terms.push(Term { query: query.to_string(), tables, is_gain });
        };
        if let Some(key) = key {
            let affected = add_condition(&earlier_query, &match_changed_keys(steps, delta, key).await?)?;
            add(&affected, None, true);
            add(&affected, earlier.as_ref(), false);
        } else {
            for (rows, is_gain) in [(Some(&delta.arrived), true), (delta.departed.as_ref(), false)] {
                if rows.is_some_and(|rows| rows.rows() > 0) {
                    add(&earlier_query, rows, is_gain);
                }
            }
        }
        unmoved.extend(earlier);
    }
    if !changes.crossed_in_query.is_empty() {
        let condition = changes.crossed_in_query.join(" OR ");
        for (query, is_gain) in [(query, true), (earlier_query.as_str(), false)] {
            terms.push(Term { query: add_condition(query, &condition)?, tables: Vec::new(), is_gain });
        }
    }
    Ok(Some(terms))
}

/// A condition that holds at least for the left rows that match an inserted or deleted row of the right table.
async fn match_changed_keys(steps: &mut Steps, delta: &Delta, key: &[JoinKey]) -> Result<String> {
    let columns = key.iter().enumerate().map(|(n, column)| format!("{} AS k{n}", ident(&column.right)));
    let sql = format!("SELECT {} FROM {}", columns.collect::<Vec<_>>().join(", "), named(delta.table));
    let mut changed = Vec::new();
    for rows in delta.departed.iter().chain([&delta.arrived]) {
        changed.push(steps.hold_over(rows, &sql).await?);
    }
    let changed = steps.hold(&select_all(&changed)).await?;
    let tests = key.iter().enumerate().map(|(n, column)| format!("{} IN (SELECT k{n} FROM {changed})", column.left));
    Ok(tests.collect::<Vec<_>>().join(" AND "))
}

/// The rows of all these relations, of which there must be one.
pub(super) fn select_all(relations: &[Held]) -> String {
    relations.iter().map(|rows| format!("SELECT * FROM {rows}")).collect::<Vec<_>>().join(" UNION ALL ")
}

/// Adds a condition to the WHERE of a single-SELECT query.
pub(super) fn add_condition(query: &str, condition: &str) -> Result<String> {
    let mut query = parser::query(query)?;
    if let SetExpr::Select(select) = query.body.as_mut() {
        let own = select.selection.as_ref().map_or_else(|| "true".to_string(), ToString::to_string);
        select.selection = Some(parser::parse_expr(&format!("({own}) AND ({condition})"))?);
    }
    Ok(query.to_string())
}
