//! The joins of a pipeline. Both sides are read completely, and the one that is read first may narrow the other ([`hint`]).

pub(super) mod hint;
mod pairs;

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, UInt32Array, new_null_array};
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, SchemaRef, UInt32Type};
use datafusion::common::{JoinType, NullEquality, Result, not_impl_err};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{self, Expr, ExprSchemable, Operator};
use datafusion::physical_expr::expressions::Column;
use sightline_functions::aggregate::size::copied_bytes;
use sightline_scan::direct::split_batch;
use sightline_storage::column_cache::CHUNK_ROWS;

use self::hint::Hint;
use self::pairs::Pairs;
use super::chain::Chain;
use super::filter::{self, Filter};
use super::run::Run;
use super::{
    Compiler, Expression, VALUES_MAX, build_batch, compile_columns, compile_expression, evaluate, nullable_schema,
};
use crate::runtime::SMALL_ROWS;

/// Everything that exists for both sides is an array of the left and the right one.
#[derive(Debug)]
pub(super) struct Join {
    sides: [Chain; 2],
    kind: Kind,
    keys: [Vec<Expression>; 2],
    key_schema: SchemaRef,
    are_nulls_equal: bool,
    filter: Option<Filter>,
    /// Those among the conditions of the filter.
    inequalities: Vec<Inequality>,
    /// The input of the filter: the columns of both sides, and then the row of each side.
    paired: SchemaRef,
    pub(super) output: SchemaRef,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    /// Pairs of rows, and for an outer side also its rows without a partner.
    Pairs { is_outer: [bool; 2] },
    /// The rows of one side that have a partner, or that have none.
    Rows { side: usize, has_partner: bool },
}

/// Compares a column of one side with an expression over the other, as in `event.time >= bucket.start`.
#[derive(Debug)]
struct Inequality {
    side: usize,
    column: usize,
    op: Operator,
    bound: Expression,
}

impl Kind {
    fn of(join_type: JoinType) -> Option<Kind> {
        Some(match join_type {
            JoinType::Inner => Kind::Pairs { is_outer: [false, false] },
            JoinType::Left => Kind::Pairs { is_outer: [true, false] },
            JoinType::Right => Kind::Pairs { is_outer: [false, true] },
            JoinType::Full => Kind::Pairs { is_outer: [true, true] },
            JoinType::LeftSemi => Kind::Rows { side: 0, has_partner: true },
            JoinType::RightSemi => Kind::Rows { side: 1, has_partner: true },
            JoinType::LeftAnti => Kind::Rows { side: 0, has_partner: false },
            JoinType::RightAnti => Kind::Rows { side: 1, has_partner: false },
            JoinType::LeftMark | JoinType::RightMark => return None,
        })
    }

    /// Whether the result depends on the rows of a side that have no partner.
    fn needs_unmatched(self, wanted: usize) -> bool {
        match self {
            Kind::Pairs { is_outer } => is_outer[wanted],
            Kind::Rows { side, has_partner } => side == wanted && !has_partner,
        }
    }
}

impl Join {
    pub(super) fn compile(join: &logical_expr::Join, compiler: &Compiler<'_>) -> Result<Join> {
        let Some(kind) = Kind::of(join.join_type).filter(|_| !join.null_aware) else {
            return not_impl_err!("a join of another kind");
        };
        let sides = [Chain::compile(&join.left, compiler)?, Chain::compile(&join.right, compiler)?];
        let (left, right): (Vec<_>, Vec<_>) = join.on.iter().cloned().unzip();
        let (left, fields) = compile_columns(&left, join.left.schema(), &sides[0].output, compiler.props)?;
        let (right, others) = compile_columns(&right, join.right.schema(), &sides[1].output, compiler.props)?;
        if fields.iter().zip(&others).any(|(a, b)| a.data_type() != b.data_type()) {
            return not_impl_err!("keys of different types");
        }
        let both = join.left.schema().join(join.right.schema())?;
        let mut columns = sides.iter().flat_map(|side| side.output.fields()).cloned().collect::<Vec<_>>();
        let output = match kind {
            Kind::Pairs { .. } => nullable_schema(&columns),
            Kind::Rows { side, .. } => sides[side].output.clone(),
        };
        columns.extend(["left", "right"].map(|name| Arc::new(Field::new(name, DataType::UInt32, false))));
        let conditions = join.filter.iter().flat_map(split_conjunction);
        let candidates = conditions.flat_map(|condition| (0..4).map(move |n| (condition, n / 2, n % 2 == 1)));
        Ok(Join {
            kind,
            keys: [left, right],
            key_schema: nullable_schema(&fields),
            are_nulls_equal: join.null_equality == NullEquality::NullEqualsNull,
            filter: join.filter.as_ref().map(|filter| Filter::compile([filter], &both, compiler.props)).transpose()?,
            inequalities: candidates
                .filter_map(|(condition, side, is_swapped)| {
                    Inequality::read(join, condition, side, is_swapped, compiler)
                })
                .collect(),
            paired: nullable_schema(&columns),
            output,
            sides,
        })
    }

    /// The rows; none if a side has too many.
    pub(super) async fn run(&self, run: &mut Run<'_>) -> Result<Option<Vec<RecordBatch>>> {
        let Some(inputs) = self.read_sides(run).await? else { return Ok(None) };
        let pairs_max = SMALL_ROWS.min(VALUES_MAX / self.paired.fields().len());
        let mut pairs = self.find_pairs(&inputs, pairs_max)?;
        run.count_rows(inputs[0].num_rows() + inputs[1].num_rows() + pairs.len()).await;
        if let Some(filter) = &self.filter {
            let rows = pairs.into_arrays();
            let mut columns = take_sides(&inputs, &rows, run)?;
            let count = rows[0].len();
            columns.extend(rows.map(|rows| Arc::new(rows) as ArrayRef));
            let passed = filter::apply(&filter.bind(run.parameters)?, build_batch(&self.paired, columns, count)?)?;
            let read_rows =
                |n: usize| passed.column(passed.num_columns() - n).as_primitive::<UInt32Type>().values().to_vec();
            pairs = Pairs { rows: [read_rows(2), read_rows(1)] };
        }
        let sizes = inputs.each_ref().map(RecordBatch::num_rows);
        let (columns, count) = match self.kind {
            Kind::Pairs { is_outer } => {
                let rows = pairs.add_unmatched(sizes, is_outer);
                (take_sides(&inputs, &rows, run)?, rows[0].len())
            }
            Kind::Rows { side, has_partner } => {
                let rows = UInt32Array::from(pairs.select_rows(side, sizes[side], has_partner));
                (take_rows(&inputs[side], &rows, run)?, rows.len())
            }
        };
        Ok(Some(split_batch(&build_batch(&self.output, columns, count)?)))
    }

    /// Starts with the side that seems smaller. The other gets hints if it is large.
    async fn read_sides(&self, run: &mut Run<'_>) -> Result<Option<[RecordBatch; 2]>> {
        let sizes = self.sides.each_ref().map(|side| side.estimate_size(run));
        let mut first = usize::from(sizes[1].returned < sizes[0].returned);
        let mut rows = self.read_side(first, &[], run).await?;
        let has_failed = rows.is_none();
        if has_failed && !self.kind.needs_unmatched(first) {
            first = 1 - first;
            rows = self.read_side(first, &[], run).await?;
        }
        let (Some(rows), second) = (rows, 1 - first) else { return Ok(None) };
        let may_narrow = !self.kind.needs_unmatched(second);
        // A list of keys may be more selective than the table's own filter; a range of many keys rarely is.
        let at_stake = if rows.num_rows() <= hint::KEYS_MAX { sizes[second].stored } else { sizes[second].returned };
        let is_large = has_failed || at_stake > CHUNK_ROWS as u64;
        let mut others = match (may_narrow, rows.num_rows()) {
            (true, 0) => Some(RecordBatch::new_empty(self.sides[second].output.clone())),
            (true, _) if is_large => None,
            _ => self.read_side(second, &[], run).await?,
        };
        if others.is_none() && may_narrow {
            others = self.read_side(second, &self.derive_hints(second, &rows)?, run).await?;
        }
        Ok(others.map(|others| if first == 0 { [rows, others] } else { [others, rows] }))
    }

    async fn read_side(&self, side: usize, hints: &[Hint], run: &mut Run<'_>) -> Result<Option<RecordBatch>> {
        let chain = &self.sides[side];
        let Some(batches) = chain.run(run, hints).await? else { return Ok(None) };
        Ok(Some(run.concatenate(batches)?.unwrap_or_else(|| RecordBatch::new_empty(chain.output.clone()))))
    }

    /// What the rows of a side must meet to have a partner among the `other` rows.
    fn derive_hints(&self, side: usize, other: &RecordBatch) -> Result<Vec<Hint>> {
        let keys = self.keys[side].iter().zip(&self.keys[1 - side]).filter(|_| !self.are_nulls_equal);
        let keys = keys.filter_map(|(key, bound)| Some((key.downcast_ref::<Column>()?.index(), Operator::Eq, bound)));
        let ranges = self.inequalities.iter().filter(|inequality| inequality.side == side);
        let mut hints = Vec::new();
        for (column, op, bound) in keys.chain(ranges.map(|range| (range.column, range.op, &range.bound))) {
            if let Some(column) = self.sides[side].find_scanned_column(column) {
                hints.extend(Hint::derive(column, op, &bound.evaluate(other)?.into_array(other.num_rows())?)?);
            }
        }
        Ok(hints)
    }

    /// The pairs that have equal keys, or without keys at least those that pass the filter.
    fn find_pairs(&self, inputs: &[RecordBatch; 2], pairs_max: usize) -> Result<Pairs> {
        let sizes = inputs.each_ref().map(RecordBatch::num_rows);
        if sizes.contains(&0) {
            return Ok(Pairs::default());
        }
        if !self.keys[0].is_empty() {
            let keys = [evaluate(&self.keys[0], &inputs[0])?, evaluate(&self.keys[1], &inputs[1])?];
            return Pairs::match_keys(&keys, &self.key_schema, self.are_nulls_equal, pairs_max);
        }
        let list_bounds = |of: &Inequality| {
            let (side, column) = (of.side, of.column);
            self.inequalities.iter().filter(move |other| (other.side, other.column) == (side, column))
        };
        let Some(best) = self.inequalities.iter().max_by_key(|of| (list_bounds(of).count(), sizes[of.side])) else {
            return Pairs::combine_all(sizes, pairs_max);
        };
        let other = &inputs[1 - best.side];
        let bounds = list_bounds(best).map(|of| Ok((of.op, of.bound.evaluate(other)?.into_array(other.num_rows())?)));
        Pairs::match_ranges(
            best.side,
            inputs[best.side].column(best.column),
            &bounds.collect::<Result<Vec<_>>>()?,
            pairs_max,
        )
    }
}

impl Inequality {
    /// Reads a condition as one about a column of `side`, which is its right operand if `is_swapped`.
    fn read(
        join: &logical_expr::Join,
        condition: &Expr,
        side: usize,
        is_swapped: bool,
        compiler: &Compiler<'_>,
    ) -> Option<Inequality> {
        let Expr::BinaryExpr(binary) = condition else { return None };
        let (column, op, bound) = match is_swapped {
            false => (&binary.left, binary.op, &binary.right),
            true => (&binary.right, binary.op.swap()?, &binary.left),
        };
        let schemas = [join.left.schema(), join.right.schema()];
        let (own, other) = (schemas[side], schemas[1 - side]);
        let column = own.maybe_index_of_column(column.try_as_col()?)?;
        let ty = own.field(column).data_type();
        let is_range = matches!(op, Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq)
            && hint::has_plain_order(ty)
            && bound.get_type(other).is_ok_and(|other| other == *ty);
        let bound = compile_expression(bound, other, compiler.props).ok().filter(|_| is_range)?;
        Some(Inequality { side, column, op, bound })
    }
}

fn take_sides(inputs: &[RecordBatch; 2], rows: &[UInt32Array; 2], run: &mut Run<'_>) -> Result<Vec<ArrayRef>> {
    let mut columns = take_rows(&inputs[0], &rows[0], run)?;
    columns.extend(take_rows(&inputs[1], &rows[1], run)?);
    Ok(columns)
}

/// Reserves each column before it is made, since a join may repeat a large value many times.
fn take_rows(batch: &RecordBatch, rows: &UInt32Array, run: &mut Run<'_>) -> Result<Vec<ArrayRef>> {
    let take_column = |column: &ArrayRef| {
        if column.is_empty() {
            return Ok(new_null_array(column.data_type(), rows.len()));
        }
        let is_uniform = column.data_type().is_primitive() || *column.data_type() == DataType::Utf8View;
        let measured = if is_uniform { 1 } else { column.len() };
        let largest = (0..measured).map(|row| copied_bytes(&column.slice(row, 1))).max().unwrap_or_default();
        run.reserve(largest.saturating_mul(rows.len()))?;
        Ok(take(column, rows, None)?)
    };
    batch.columns().iter().map(take_column).collect()
}
