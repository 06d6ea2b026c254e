//! Chooses the index that answers a filter, and narrows the parts of an ordinary scan to the rows that it finds.
//!
//! An index orders values as Arrow does, and is used only for comparisons that Arrow's kernels would compute. So it agrees with
//! the filter for every type. The filter still runs on the rows that are found.

use std::cmp::Reverse;
use std::ops::Bound;
use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::Operator;
use sightline_functions::error::to_datafusion;
use sightline_functions::scalars::collect_scalars;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_storage::column_cache::CHUNK_ROWS;
use sightline_storage::keys::index::{ComputedKey, Condition, Probe, Search};
use sightline_storage::parts::Part;

use crate::Request;
use crate::bounds::Bounds;
use crate::index_conditions::{KeyExpression, locate_key};
use crate::zones::has_order;

/// So many rows are scanned as fast as an index finds some.
pub(crate) const SCAN_ROWS_MAX: u64 = 2 * CHUNK_ROWS as u64;
/// Reading one scattered row costs as much as scanning so many.
const SCATTERED_ROW_COST: u64 = 32;
/// The most combinations of values that one lookup searches for.
const COMBINATIONS_MAX: usize = 1024;

/// The most rows for which an index is faster than a scan of `scanned` rows.
pub(crate) fn count_rows_worth(scanned: u64) -> usize {
    usize::try_from(scanned / SCATTERED_ROW_COST).unwrap_or(usize::MAX)
}

/// What a filter requires of one column.
struct Constraint<'a> {
    /// It has one of these values.
    values: Option<Vec<&'a ScalarValue>>,
    low: Bound<&'a ScalarValue>,
    high: Bound<&'a ScalarValue>,
}

impl<'a> Constraint<'a> {
    fn new(bounds: Option<&'a Bounds<'_>>, column: Option<usize>) -> Constraint<'a> {
        let mut constraint = Constraint { values: None, low: Bound::Unbounded, high: Bound::Unbounded };
        if let Some((bounds, column)) = bounds.zip(column) {
            constraint.add(bounds, column);
        }
        constraint
    }

    fn add(&mut self, bounds: &'a Bounds<'_>, wanted: usize) {
        match bounds {
            Bounds::All(all) => all.iter().for_each(|bounds| self.add(bounds, wanted)),
            Bounds::Any(any) => {
                let lists = any.iter().map(|bounds| Constraint::new(Some(bounds), Some(wanted)).values);
                if let Some(lists) = lists.collect::<Option<Vec<_>>>() {
                    self.add_values(lists.concat());
                }
            }
            Bounds::Compare { column, op, value } if *column == wanted => {
                let value = value.as_ref();
                let bound = if matches!(op, Operator::Lt | Operator::Gt) { Bound::Excluded } else { Bound::Included };
                match op {
                    Operator::Eq => self.add_values(vec![value]),
                    Operator::Gt | Operator::GtEq if read_bound(self.low).is_none_or(|low| value > low) => {
                        self.low = bound(value);
                    }
                    Operator::Lt | Operator::LtEq if read_bound(self.high).is_none_or(|high| value < high) => {
                        self.high = bound(value);
                    }
                    _ => {}
                }
            }
            Bounds::Compare { .. } => {}
        }
    }

    /// Keeps the shortest list.
    fn add_values(&mut self, values: Vec<&'a ScalarValue>) {
        if !values.is_empty() && self.values.as_ref().is_none_or(|known| values.len() < known.len()) {
            self.values = Some(values);
        }
    }

    fn count_bounds(&self) -> usize {
        read_bound(self.low).into_iter().chain(read_bound(self.high)).count()
    }
}

fn read_bound(bound: Bound<&ScalarValue>) -> Option<&ScalarValue> {
    match bound {
        Bound::Included(value) | Bound::Excluded(value) => Some(value),
        Bound::Unbounded => None,
    }
}

/// One use of an index: equalities on its first columns, and perhaps a range or an order on the next.
pub(crate) struct Lookup<'a> {
    /// Of the key's columns in the table.
    positions: Vec<usize>,
    leading: Vec<Vec<&'a ScalarValue>>,
    last: Constraint<'a>,
    is_unique: bool,
    /// The last column is the one whose first rows are wanted.
    pub(crate) is_sorted: bool,
}

/// The lookups that can help, best first. `projection` has the table's position for each column of `bounds`, and `sorted` is the
/// table's position of a column whose first rows are wanted. `expressions` are numbered after the columns.
pub(crate) fn choose_lookups<'a>(
    def: &TableDef,
    expressions: &[KeyExpression],
    bounds: Option<&'a Bounds<'_>>,
    projection: &[usize],
    sorted: Option<usize>,
) -> Vec<Lookup<'a>> {
    let indexes = def.indexes.iter().filter(|index| matches!(index.method.as_str(), "btree" | "hash"));
    let mut lookups = indexes
        .filter_map(|index| Lookup::new(def, expressions, index, bounds, projection, sorted))
        .collect::<Vec<_>>();
    lookups.sort_by_key(|l| Reverse((l.is_unique, l.count_equalities(), l.is_sorted, l.last.count_bounds())));
    lookups
}

impl<'a> Lookup<'a> {
    /// A partial index counts as a whole one, and a key ends before the first expression that the filter does not have.
    fn new(
        def: &TableDef,
        expressions: &[KeyExpression],
        index: &IndexDef,
        bounds: Option<&'a Bounds<'_>>,
        projection: &[usize],
        sorted: Option<usize>,
    ) -> Option<Lookup<'a>> {
        let (mut positions, mut leading, mut last, mut combinations) =
            (Vec::new(), Vec::new(), None::<Constraint<'a>>, 1);
        for position in index.columns.iter().map_while(|column| locate_key(def, expressions, &column.key)) {
            let ty = match def.columns.get(position) {
                Some(column) => column.ty.arrow(),
                None => expressions[position - def.columns.len()].key.ty.clone(),
            };
            if !has_order(&ty)
                || matches!(ty, DataType::Dictionary(..))
                || last.as_ref().is_some_and(|c| c.values.is_none())
            {
                break;
            }
            let mut constraint = Constraint::new(bounds, projection.iter().position(|other| *other == position));
            constraint.values.take_if(|values| combinations * values.len() > COMBINATIONS_MAX);
            combinations *= constraint.values.as_ref().map_or(1, Vec::len);
            leading.extend(last.replace(constraint).and_then(|before| before.values));
            positions.push(position);
        }
        let last = last?;
        let is_unique = index.unique && positions.len() == index.columns.len() && last.values.is_some();
        let lookup = Lookup { is_sorted: positions.last().copied() == sorted, positions, leading, last, is_unique };
        (lookup.is_sorted || lookup.count_conditions() > 0).then_some(lookup)
    }

    fn count_equalities(&self) -> usize {
        self.leading.len() + usize::from(self.last.values.is_some())
    }

    /// How many conditions it answers.
    pub(crate) fn count_conditions(&self) -> usize {
        self.count_equalities() + self.last.count_bounds()
    }

    pub(crate) fn is_only_range(&self) -> bool {
        self.count_equalities() == 0 && !self.is_sorted
    }

    pub(crate) fn build_probe(&self, def: &Arc<TableDef>, computed: &[ComputedKey]) -> Result<Probe> {
        let build_array = |values: &Vec<&ScalarValue>| match values[..] {
            [value] => value.to_array(),
            _ => collect_scalars(values.iter().copied().cloned().collect()),
        };
        let build_bound = |bound: Bound<&ScalarValue>| -> Result<_> {
            Ok(match bound {
                Bound::Included(value) => Bound::Included(value.to_array()?),
                Bound::Excluded(value) => Bound::Excluded(value.to_array()?),
                Bound::Unbounded => Bound::Unbounded,
            })
        };
        let last = match &self.last.values {
            Some(values) => Condition::OneOf(build_array(values)?),
            None => Condition::Between(build_bound(self.last.low)?, build_bound(self.last.high)?),
        };
        let leading = self.leading.iter().map(build_array).collect::<Result<Vec<_>>>()?;
        Probe::with_computed(def, computed, &self.positions, &leading, &last).map_err(to_datafusion)
    }
}

/// For each part, the positions of the rows that an index finds, if there are few. Requests the indexes that are missing.
pub(crate) fn search_parts(request: &Request<'_>, parts: &[Arc<Part>]) -> Result<Vec<Option<Vec<u32>>>> {
    let (def, conditions, mut found) = (&request.snapshot.def, &request.index_conditions, vec![None; parts.len()]);
    let mut open = (0..parts.len()).filter(|n| parts[*n].meta.rows > SCAN_ROWS_MAX).collect::<Vec<_>>();
    let Some((indexes, predicate)) = request.indexes.zip(request.predicate.as_ref()).filter(|_| !open.is_empty())
    else {
        return Ok(found);
    };
    // Searches the parts that no earlier index has answered, and returns them if an index is missing.
    let mut search = |search_part: &dyn Fn(&Part, usize) -> Search<Vec<u32>>| {
        let (searched, mut is_missing) = (open.iter().map(|n| &parts[*n]).collect::<Vec<_>>(), false);
        open.retain(|n| match search_part(&parts[*n], count_rows_worth(parts[*n].meta.rows)) {
            Search::Found(positions) => {
                found[*n] = Some(positions);
                false
            }
            Search::TooManyRows => true,
            Search::Unavailable => {
                is_missing = true;
                false
            }
        });
        is_missing.then_some(searched)
    };
    let (predicate, schema) = conditions.predicate.as_ref().map_or((predicate, request.schema), |(p, s)| (p, s));
    let (bounds, keys) = (Bounds::all([predicate], schema), conditions.list_keys());
    let positions = Vec::from_iter(0..def.columns.len() + keys.len());
    for lookup in choose_lookups(def, conditions.expressions, bounds.as_ref(), &positions, None) {
        let probe = lookup.build_probe(def, &keys)?;
        if let Some(searched) = search(&|part, rows_max| indexes.search_part(part, &probe, rows_max)) {
            indexes.request(&searched, &probe);
        }
    }
    for probe in &conditions.term_probes {
        if let Some(searched) = search(&|part, rows_max| indexes.search_terms(part, probe, rows_max)) {
            indexes.request_terms(&searched, probe);
        }
    }
    Ok(found)
}
