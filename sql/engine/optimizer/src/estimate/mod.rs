//! Estimates how many rows a plan returns and how its columns are distributed.
//!
//! A column only records where it comes from. Its sample is read when a join, a grouping or a filter asks for it.

pub(crate) mod distribution;
pub(crate) mod ranges;
mod read;
pub(crate) mod samples;
mod table;

use std::rc::Rc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, HashMap, JoinType};
use datafusion::datasource::source_as_provider;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::utils::{grouping_set_to_exprlist, split_conjunction};
use datafusion::logical_expr::{Aggregate, BinaryExpr, Expr, Filter, Join, LogicalPlan, Operator, TableScan};
use sightline_context::query::QueryContext;
use sightline_passes::inspect::has_subquery;
use sightline_plan::protect::barrier::Barrier;
use sightline_scan::table::Table;

use self::distribution::{Distribution, combine_equalities, estimate_equality};
use self::table::FilteredTable;

/// Selectivities of conditions that cannot be evaluated on a sample.
const EQUALITY: f64 = 0.1;
const RANGE: f64 = 0.4;
const UNKNOWN: f64 = 0.5;
/// The least share of rows that an anti join is assumed to return.
const UNMATCHED_MIN: f64 = 0.2;
/// The assumed length of an array.
const ARRAY_ITEMS: f64 = 10.0;
/// Keeps products of estimates finite.
pub(crate) const ROWS_MAX: f64 = 1e30;

/// What an estimate may use of a table.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// Samples and zone maps.
    Values,
    /// Only the numbers of rows and of distinct values. A plan shows in EXPLAIN, in the order of rows and in errors, so it must
    /// not depend on whether rows that the role cannot see have a given value.
    Counts,
}

/// What is expected of the output of a plan.
#[derive(Clone)]
pub(crate) struct Estimate<'a> {
    /// At least 1.
    pub(crate) rows: f64,
    /// For a filtered table, its rows before the filter; otherwise the same as `rows`.
    pub(crate) unfiltered_rows: f64,
    origins: HashMap<Column, Origin<'a>>,
}

/// Where the values of a column come from.
#[derive(Clone)]
enum Origin<'a> {
    Constant,
    /// A column of a table. If it is `computed`, only the number of distinct values applies.
    Stored {
        table: Rc<FilteredTable<'a>>,
        position: usize,
        computed: bool,
    },
}

impl<'a> Estimate<'a> {
    pub(crate) fn with_rows(rows: f64) -> Self {
        let rows = rows.clamp(1.0, ROWS_MAX);
        Estimate { rows, unfiltered_rows: rows, origins: HashMap::new() }
    }

    /// So many rows with the columns of all `inputs`.
    pub(crate) fn merge<'b>(inputs: impl IntoIterator<Item = &'b Estimate<'a>>, rows: f64) -> Self
    where
        'a: 'b,
    {
        let origins = inputs.into_iter().flat_map(|input| input.origins.clone()).collect();
        Estimate { origins, ..Estimate::with_rows(rows) }
    }

    /// The estimate of a scan of a stored table.
    pub(crate) fn of_scan(
        ctx: &'a QueryContext,
        state: &SessionState,
        scan: &TableScan,
        evidence: Evidence,
    ) -> Option<Self> {
        let provider = source_as_provider(&scan.source).ok()?;
        let stored = provider.downcast_ref::<Table>()?;
        let table = Rc::new(match evidence {
            Evidence::Values => FilteredTable::new(ctx, state, stored, &scan.filters),
            Evidence::Counts => FilteredTable::unfiltered(ctx, stored, evidence),
        });
        let origins = scan.projected_schema.columns().into_iter().enumerate().map(|(n, column)| {
            let position = scan.projection.as_ref().map_or(n, |projection| projection[n]);
            (column, Origin::Stored { table: table.clone(), position, computed: false })
        });
        let origins = origins.collect();
        let estimate =
            Estimate { rows: table.rows, unfiltered_rows: table.rows.max(stored.snapshot().rows() as f64), origins };
        Some(match evidence {
            Evidence::Values => estimate,
            Evidence::Counts => estimate.apply_guesses(scan.filters.iter()),
        })
    }

    /// The estimate of a node other than a scan, given those of all its inputs.
    pub(crate) fn of_node(node: &LogicalPlan, inputs: Vec<Estimate<'a>>) -> Option<Self> {
        match (node, &inputs[..]) {
            (LogicalPlan::Values(values), _) => Some(Estimate::with_rows(values.values.len() as f64)),
            (LogicalPlan::EmptyRelation(_), _) => Some(Estimate::with_rows(1.0)),
            (LogicalPlan::Projection(list), [input]) => Some(input.project(&list.expr, &list.schema)),
            (LogicalPlan::SubqueryAlias(alias), [input]) => {
                Some(input.rename(alias.input.schema().columns(), &alias.schema))
            }
            (LogicalPlan::Extension(_), [input]) => Barrier::of(node).map(|_| input.clone()),
            (LogicalPlan::Filter(filter), [input]) => Some(input.filter(filter)),
            (LogicalPlan::Aggregate(aggregate), [input]) => Some(input.group(aggregate)),
            (LogicalPlan::Join(join), [left, right]) => {
                let rows = match join.join_type {
                    JoinType::Right | JoinType::Full => {
                        (left.rows * estimate_fanout(join, left, right)).max(right.rows)
                    }
                    JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => right.rows,
                    _ => left.rows * estimate_fanout(join, left, right),
                };
                Some(Estimate::merge([right, left], rows))
            }
            (LogicalPlan::Union(union), _) => {
                let (plan, largest) = union.inputs.iter().zip(&inputs).max_by(|a, b| a.1.rows.total_cmp(&b.1.rows))?;
                let mut renamed = largest.rename(plan.schema().columns(), &union.schema);
                renamed.origins.retain(|_, origin| !matches!(origin, Origin::Constant));
                Some(Estimate::merge([&renamed], inputs.iter().map(|input| input.rows).sum()))
            }
            (LogicalPlan::Unnest(_), [input]) => Some(Estimate::merge([input], input.rows * ARRAY_ITEMS)),
            (LogicalPlan::Sort(_) | LogicalPlan::Limit(_) | LogicalPlan::Window(_), [input]) => {
                let fetch = node.fetch().ok()?.map_or(input.rows, |fetch| fetch as f64);
                Some(Estimate::merge([input], input.rows.min(fetch)))
            }
            _ => None,
        }
    }

    /// The same rows, with `columns` under the names of `schema`.
    pub(crate) fn rename(&self, columns: Vec<Column>, schema: &DFSchema) -> Self {
        self.project(&columns.into_iter().map(Expr::Column).collect::<Vec<_>>(), schema)
    }

    fn project<'e>(&self, exprs: impl IntoIterator<Item = &'e Expr>, schema: &DFSchema) -> Self {
        let origins = schema.columns().into_iter().zip(exprs);
        let origins = origins.filter_map(|(column, expr)| Some((column, self.find_origin(expr)?))).collect();
        Estimate { rows: self.rows, unfiltered_rows: self.unfiltered_rows, origins }
    }

    fn filter(&self, filter: &Filter) -> Self {
        let mut input = filter.input.as_ref();
        while let LogicalPlan::Projection(list) = input {
            input = &list.input;
        }
        // A scan has a copy of the conditions that could be pushed down, and its estimate includes them.
        let is_counted = matches!(input, LogicalPlan::TableScan(scan) if !scan.filters.is_empty());
        let conditions = split_conjunction(&filter.predicate).into_iter();
        self.apply_guesses(conditions.filter(|c| !is_counted || c.is_volatile() || has_subquery(c).unwrap_or(true)))
    }

    fn apply_guesses<'e>(&self, conditions: impl Iterator<Item = &'e Expr>) -> Self {
        let selectivity = conditions.map(|condition| guess_selectivity(condition, self)).product::<f64>();
        Estimate { rows: (self.rows * selectivity).max(1.0), ..self.clone() }
    }

    fn group(&self, aggregate: &Aggregate) -> Self {
        let keys = grouping_set_to_exprlist(&aggregate.group_expr).unwrap_or_default();
        let groups = self.count_distinct(keys.iter().copied());
        let origins = self.project(keys, &aggregate.schema).origins;
        Estimate { origins, ..Estimate::with_rows(groups) }
    }

    /// The number of distinct combinations of `keys`. Columns of one table have at most as many as the table has rows.
    pub(crate) fn count_distinct<'e>(&self, keys: impl Iterator<Item = &'e Expr>) -> f64 {
        let mut tables: Vec<(Rc<FilteredTable<'a>>, f64)> = Vec::new();
        for key in keys {
            match self.find_origin(key) {
                None => return self.rows,
                Some(Origin::Constant) => {}
                Some(Origin::Stored { table, position, .. }) => {
                    let at = tables.iter().position(|(known, _)| Rc::ptr_eq(known, &table)).unwrap_or_else(|| {
                        tables.push((table.clone(), 1.0));
                        tables.len() - 1
                    });
                    // Past the limit, further samples would not change the result.
                    if tables[at].1 < table.rows.min(self.rows) {
                        tables[at].1 *= table.find_distribution(position).map_or(table.rows, |found| found.distinct);
                    }
                }
            }
        }
        tables.iter().map(|(table, distinct)| distinct.min(table.rows)).product::<f64>().min(self.rows)
    }

    /// Whether a key is a column of a table, whose distinct values are known rather than bounded.
    pub(crate) fn is_stored(&self, key: &Expr) -> bool {
        matches!(self.find_origin(key), Some(Origin::Stored { computed: false, .. }))
    }

    fn find_origin(&self, expr: &Expr) -> Option<Origin<'a>> {
        match expr {
            Expr::Column(column) => self.origins.get(column).cloned(),
            Expr::Alias(alias) => self.find_origin(&alias.expr),
            Expr::Cast(cast) if cast.field.data_type().is_integer() => self.find_origin(&cast.expr),
            Expr::Literal(..) => Some(Origin::Constant),
            _ => match Vec::from_iter(expr.column_refs())[..] {
                [column] => match self.origins.get(column)?.clone() {
                    Origin::Stored { table, position, .. } => Some(Origin::Stored { table, position, computed: true }),
                    Origin::Constant => Some(Origin::Constant),
                },
                _ => None,
            },
        }
    }

    fn find_distribution(&self, expr: &Expr) -> Option<Distribution> {
        match self.find_origin(expr)? {
            Origin::Constant => Some(Distribution::unique(1.0)),
            Origin::Stored { table, position, computed } => {
                let found = table.find_distribution(position)?;
                let quantiles = found.quantiles.filter(|_| !computed);
                Some(Distribution { distinct: found.distinct.min(self.rows), quantiles, ..found })
            }
        }
    }

    /// The distribution of a join key. One of which nothing is known is assumed to be unique.
    pub(crate) fn describe_key(&self, key: &Expr) -> Distribution {
        self.find_distribution(key).unwrap_or_else(|| Distribution::unique(self.unfiltered_rows))
    }
}

/// How many rows a join returns for each row of its left side.
pub(crate) fn estimate_fanout(join: &Join, left: &Estimate<'_>, right: &Estimate<'_>) -> f64 {
    let keys = join.on.iter().map(|(l, r)| estimate_equality([left.describe_key(l), right.describe_key(r)].iter()));
    let selectivity = combine_equalities(&keys.collect::<Vec<_>>(), left.unfiltered_rows, right.unfiltered_rows);
    let conditions = join.filter.iter().flat_map(split_conjunction);
    let residual = conditions.map(|condition| guess_selectivity(condition, left)).product::<f64>();
    let matches = right.rows * selectivity * residual;
    let matched = || (right.count_distinct(join.on.iter().map(|(_, key)| key)) * selectivity).min(matches).min(1.0);
    match join.join_type {
        JoinType::Left | JoinType::Full => matches.max(1.0),
        JoinType::LeftSemi => matched(),
        JoinType::LeftAnti => (1.0 - matched()).max(UNMATCHED_MIN),
        JoinType::LeftMark => 1.0,
        _ => matches,
    }
}

/// The share of rows that pass a condition, judged by its form and by the numbers of distinct values.
pub(crate) fn guess_selectivity(condition: &Expr, input: &Estimate<'_>) -> f64 {
    let equal = |expr: &Expr| input.find_distribution(expr).map_or(EQUALITY, |found| 1.0 / found.distinct.max(1.0));
    // Long chains of ORs are deep trees, so they are not walked recursively.
    let mut branches = vec![condition];
    let mut missed = 1.0;
    while let Some(branch) = branches.pop() {
        let selectivity = match branch {
            Expr::BinaryExpr(BinaryExpr { left, op, right }) => match op {
                Operator::Or => {
                    branches.extend([left.as_ref(), right.as_ref()]);
                    continue;
                }
                Operator::And => split_conjunction(branch).into_iter().map(|c| guess_selectivity(c, input)).product(),
                Operator::Eq | Operator::IsNotDistinctFrom if !right.any_column_refs() => equal(left),
                Operator::Eq | Operator::IsNotDistinctFrom if !left.any_column_refs() => equal(right),
                Operator::Eq | Operator::IsNotDistinctFrom => EQUALITY,
                Operator::NotEq | Operator::IsDistinctFrom => 1.0 - EQUALITY,
                Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq => RANGE,
                _ => UNKNOWN,
            },
            Expr::InList(list) if !list.negated => (equal(&list.expr) * list.list.len() as f64).min(1.0),
            Expr::Like(like) if !like.negated => EQUALITY,
            Expr::InList(_) | Expr::Like(_) | Expr::IsNotNull(_) => 1.0 - EQUALITY,
            Expr::Literal(..) => 1.0,
            _ => UNKNOWN,
        };
        missed *= 1.0 - selectivity;
    }
    (1.0 - missed).max(1e-12)
}

/// The assumed size of a row in memory.
pub fn estimate_width(schema: &DFSchema) -> f64 {
    schema.fields().iter().map(|field| estimate_value_width(field.data_type())).sum()
}

/// Text takes a view and about as many bytes again.
pub(crate) fn estimate_value_width(ty: &DataType) -> f64 {
    ty.primitive_width().unwrap_or(32) as f64
}
