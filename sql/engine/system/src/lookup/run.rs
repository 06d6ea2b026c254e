//! The nested loops of a lookup.

use std::cell::OnceCell;
use std::cmp::Ordering;
use std::sync::Arc;

use arrow::array::{Array, BooleanArray, StringViewArray};
use sightline_context::catalog::provider;
use sightline_context::catalog::row_cache::{Cell, Indexed};
use sightline_context::catalog::rows::Value;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, SqlState};

use super::expr::Expr;
use super::{Join, Lookup, Query, Rows, SortKey};

/// A lookup neither gives way nor spills, so it may take only so many steps: some ten milliseconds, and ten megabytes.
const STEPS_MAX: usize = 400_000;
const CALL_STEPS: usize = 8;
/// A text that is kept is a step for so many bytes.
const STEP_BYTES: usize = 16;

enum Stop {
    TooLong,
    Failed(Error),
}

impl<E: Into<Error>> From<E> for Stop {
    fn from(e: E) -> Stop {
        Stop::Failed(e.into())
    }
}

type Result<T> = std::result::Result<T, Stop>;
type Table<'a> = Vec<Vec<Cell<'a>>>;

struct Run<'a> {
    ctx: &'a QueryContext,
    lookup: &'a Lookup,
    /// By slot: the rows, once they are asked for, and the one at hand; none where a LEFT JOIN found none.
    relations: &'a [OnceCell<Arc<Indexed>>],
    at: Vec<Option<usize>>,
    /// By pattern, for each row.
    matches: Vec<Option<BooleanArray>>,
    steps: usize,
}

/// None if it takes too long.
pub(super) fn rows(ctx: &QueryContext, lookup: &Lookup) -> sightline_types::error::Result<Option<Vec<Vec<Value>>>> {
    let relations = &vec![OnceCell::new(); lookup.relations.len()];
    let (at, matches) = (vec![None; relations.len()], vec![None; lookup.patterns.len()]);
    let printed = |row: Vec<Cell>| {
        let values = row.into_iter().map(Value::from).zip(&lookup.printers);
        values.map(|(value, printer)| if let Some(f) = printer { f.of(ctx, &[value]) } else { Ok(value) }).collect()
    };
    match (Run { ctx, lookup, relations, at, matches, steps: 0 }).query(&lookup.query) {
        Ok(rows) => rows.into_iter().map(printed).collect::<std::result::Result<_, _>>().map(Some),
        Err(Stop::TooLong) => Ok(None),
        Err(Stop::Failed(e)) => Err(e),
    }
}

impl<'a> Run<'a> {
    fn step(&mut self, steps: usize) -> Result<()> {
        self.steps += steps;
        if self.steps > STEPS_MAX { Err(Stop::TooLong) } else { Ok(()) }
    }

    fn query(&mut self, query: &'a Query) -> Result<Table<'a>> {
        let mut rows = self.rows(&query.rows, if query.order.is_empty() { query.limit } else { usize::MAX })?;
        rows.sort_by(|a, b| {
            query.order.iter().fold(Ordering::Equal, |order, key| order.then_with(|| key.compare(a, b)))
        });
        rows.truncate(query.limit);
        Ok(rows)
    }

    /// All rows, or at least `enough`.
    fn rows(&mut self, rows: &'a Rows, enough: usize) -> Result<Table<'a>> {
        let mut found = Vec::new();
        match rows {
            Rows::None => {}
            Rows::Select { joins, columns } => self.join(joins, columns, enough, &mut found)?,
            Rows::Union(both) => {
                found = self.rows(&both[0], enough)?;
                found.extend(self.rows(&both[1], enough)?);
            }
            Rows::Distinct(all) => {
                found = self.rows(all, usize::MAX)?;
                found.sort_unstable();
                found.dedup();
            }
        }
        Ok(found)
    }

    fn join(&mut self, joins: &'a [Join], columns: &'a [Expr], enough: usize, found: &mut Table<'a>) -> Result<()> {
        let Some((join, inner)) = joins.split_first() else {
            let row = columns.iter().map(|column| self.value(column)).collect::<Result<Vec<_>>>()?;
            self.step(
                row.iter().map(|cell| if let Cell::Text(text) = cell { text.len() / STEP_BYTES } else { 0 }).sum(),
            )?;
            found.push(row);
            return Ok(());
        };
        let (all, keyed) = (self.relation(join.slot)?.rows.num_rows(), self.keyed(join)?);
        let mut matched = false;
        for n in 0..keyed.map_or(all, <[u32]>::len) {
            if found.len() >= enough {
                return Ok(());
            }
            self.step(1)?;
            self.at[join.slot] = Some(keyed.map_or(n, |rows| rows[n] as usize));
            if self.hold(join.left.as_deref().unwrap_or_default())? {
                matched = true;
                if self.hold(&join.filters)? {
                    self.join(inner, columns, enough, found)?;
                }
            }
        }
        self.at[join.slot] = None;
        if join.left.is_some() && !matched && self.hold(&join.filters)? {
            self.join(inner, columns, enough, found)?;
        }
        Ok(())
    }

    /// The fewest rows that one of a join's equalities leaves.
    fn keyed(&mut self, join: &'a Join) -> Result<Option<&'a [u32]>> {
        let mut fewest: Option<&[u32]> = None;
        for (column, value) in join.left.as_ref().unwrap_or(&join.filters).iter().filter_map(|e| e.key(join.slot)) {
            let rows = self.relation(join.slot)?.find(column, &self.value(value)?);
            fewest = Some(fewest.filter(|known| known.len() <= rows.len()).unwrap_or(rows));
        }
        Ok(fewest)
    }

    fn relation(&self, slot: usize) -> Result<&'a Indexed> {
        if let Some(rows) = self.relations[slot].get() {
            return Ok(rows);
        }
        let rows = provider::rows(self.ctx, self.lookup.relations[slot])?;
        Ok(self.relations[slot].get_or_init(|| rows))
    }

    fn hold(&mut self, conditions: &'a [Expr]) -> Result<bool> {
        for condition in conditions {
            if !matches!(self.value(condition)?, Cell::Bool(true)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn value(&mut self, expr: &'a Expr) -> Result<Cell<'a>> {
        self.steps += 1;
        Ok(match expr {
            Expr::Constant(Cell::Text(text)) => Cell::Text(text.as_ref().into()),
            Expr::Constant(other) => other.clone(),
            Expr::Column(slot, column) => match self.at[*slot] {
                Some(row) => Cell::of(self.relation(*slot)?.rows.column(*column).as_ref(), row),
                None => Cell::Null,
            },
            Expr::Equal(sides) => compared(&self.value(&sides[0].0)?, &self.value(&sides[1].0)?, Ordering::is_eq),
            Expr::Compare(sides, holds) => compared(&self.value(&sides[0])?, &self.value(&sides[1])?, *holds),
            Expr::In(value, list) => {
                let value = self.value(value)?;
                junction(list.iter().map(|item| Ok(compared(&value, &self.value(item)?, Ordering::is_eq))), true)?
            }
            Expr::Junction(sides, decides) => junction(sides.iter().map(|side| self.value(side)), *decides)?,
            Expr::Not(inner) => compared(&self.value(inner)?, &Cell::Bool(false), Ordering::is_eq),
            Expr::IsNull(inner) => Cell::Bool(self.value(inner)? == Cell::Null),
            Expr::Case(arms, otherwise) => {
                for arm in arms {
                    if self.hold(&arm[..1])? {
                        return self.value(&arm[1]);
                    }
                }
                self.value(otherwise)?
            }
            Expr::Call(function, arguments) => {
                let arguments = arguments.iter().map(|e| self.value(e).map(Value::from)).collect::<Result<Vec<_>>>()?;
                self.ctx.limits.check()?;
                self.step(CALL_STEPS)?;
                function.of(self.ctx, &arguments)?.into()
            }
            Expr::Matches(pattern) => self.matches(*pattern)?,
            Expr::Scalar(query) => match self.query(query)?.as_slice() {
                [] => Cell::Null,
                [row] => row[0].clone(),
                _ => {
                    let message = "more than one row returned by a subquery used as an expression";
                    return Err(Error::new(SqlState::CARDINALITY_VIOLATION, message).into());
                }
            },
            Expr::Exists(query) => Cell::Bool(query.limit > 0 && !self.rows(&query.rows, 1)?.is_empty()),
        })
    }

    fn matches(&mut self, n: usize) -> Result<Cell<'a>> {
        let pattern = &self.lookup.patterns[n];
        let Some(row) = self.at[pattern.slot] else { return Ok(Cell::Null) };
        let texts = self.relation(pattern.slot)?.rows.column(pattern.column);
        let matches = match &mut self.matches[n] {
            Some(known) => known,
            unknown => unknown.insert(match pattern.regular {
                true => sightline_functions::text::matching(texts, &pattern.text).map_err(from_datafusion)?,
                false => arrow::compute::like(texts, &StringViewArray::new_scalar(&pattern.text))?,
            }),
        };
        Ok(if matches.is_valid(row) { Cell::Bool(matches.value(row)) } else { Cell::Null })
    }
}

impl SortKey {
    fn compare(&self, a: &[Cell], b: &[Cell]) -> Ordering {
        let (a, b) = (&a[self.column], &b[self.column]);
        let reversed = if *a == Cell::Null || *b == Cell::Null { !self.nulls_first } else { self.descending };
        if reversed { b.cmp(a) } else { a.cmp(b) }
    }
}

fn compared(a: &Cell, b: &Cell, holds: fn(Ordering) -> bool) -> Cell<'static> {
    match (a, b) {
        (Cell::Null, _) | (_, Cell::Null) => Cell::Null,
        _ => Cell::Bool(holds(a.cmp(b))),
    }
}

/// OR if `true` decides, else AND.
fn junction<'a>(truths: impl Iterator<Item = Result<Cell<'a>>>, decides: bool) -> Result<Cell<'a>> {
    let mut so_far = Cell::Bool(!decides);
    for truth in truths {
        match truth? {
            Cell::Bool(truth) if truth == decides => return Ok(Cell::Bool(truth)),
            Cell::Null => so_far = Cell::Null,
            _ => {}
        }
    }
    Ok(so_far)
}
