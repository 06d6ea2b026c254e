//! A conjunct that DataFusion evaluates: on the selected rows, on all rows, or once for each distinct value, whichever is cheapest.

use std::sync::Arc;

use arrow::array::{ArrayRef, NullArray, RecordBatch, RecordBatchOptions};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::common::cast::as_boolean_array;
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{
    BinaryExpr, Column, InListExpr, IsNotNullExpr, IsNullExpr, LikeExpr, Literal, NotExpr,
};
use datafusion::physical_plan::joins::HashTableLookupExpr;
use sightline_storage::column_cache::Values;

use super::like::LikeSearch;
use super::lookup::{DictionaryLookup, IntegerLookup};
use super::range::{ValueRange, to_key};
use super::selection::{Block, Selection};
use super::{Expr, true_rows};

/// Costs for each row, relative to a range.
const LOOKUP_COST: f32 = 3.0;
const OPERATOR_COST: f32 = 2.0;
const TEXT_COST: f32 = 4.0;
const MEMBERSHIP_COST: f32 = 12.0;
const CALL_COST: f32 = 50.0;
/// The cost of copying a selected row and putting its result back.
const GATHER_COST: f32 = 12.0;
/// A comparison of a dictionary's entries, which are adjacent in memory, is so many times as fast as one of scattered rows.
const ENTRY_SPEEDUP: usize = 4;

#[derive(Debug)]
pub(super) struct Condition {
    evaluator: Evaluator,
    traits: Traits,
    dictionary: DictionaryLookup,
    integers: Option<IntegerLookup>,
    /// Whether the latest block was served by a lookup table.
    was_looked_up: bool,
}

#[derive(Debug)]
struct Evaluator {
    expr: Expr,
    /// The positions of the columns that it reads, ascending.
    columns: Vec<usize>,
    /// The block's columns: all nullable, because deleted rows may hold NULLs, and of type `Null` if they are not read.
    schema: SchemaRef,
    like: Option<LikeSearch>,
}

#[derive(Debug, Default)]
struct Traits {
    cost: f32,
    may_fail: bool,
    is_volatile: bool,
}

impl Condition {
    /// `ranges` are other conjuncts of the same predicate: the result for a row that they reject is arbitrary.
    pub(super) fn new(expr: Expr, schema: &SchemaRef, ranges: &[ValueRange], is_hint: bool) -> Condition {
        let (columns, traits) = inspect(&expr, schema, is_hint);
        let unread = Arc::new(Field::new("", DataType::Null, true));
        let mut fields = vec![unread; schema.fields().len()];
        for column in &columns {
            fields[*column] = Arc::new(schema.field(*column).clone().with_nullable(true));
        }
        let integers = match columns[..] {
            [column] if !traits.may_fail => {
                let range = ranges.iter().find(|range| range.column == column && !range.negated);
                let bounds = find_list_bounds(&expr).or(range.map(|range| (range.least, range.greatest)));
                bounds.and_then(|bounds| IntegerLookup::new(schema.field(column).data_type(), bounds))
            }
            _ => None,
        };
        let like = LikeSearch::new(&expr, schema);
        let evaluator = Evaluator { expr, columns, schema: Arc::new(Schema::new(fields)), like };
        Condition { evaluator, traits, dictionary: DictionaryLookup::default(), integers, was_looked_up: false }
    }

    pub(super) fn may_fail(&self) -> bool {
        self.traits.may_fail
    }

    pub(super) fn is_volatile(&self) -> bool {
        self.traits.is_volatile
    }

    pub(super) fn cost(&self) -> f32 {
        // Testing a dictionary for a pattern still costs more than most other conditions do.
        if self.was_looked_up && self.traits.cost < CALL_COST { LOOKUP_COST } else { self.traits.cost }
    }

    /// Notes rows that it would have been applied to if it were cheaper.
    pub(super) fn count_skipped(&mut self, rows: usize) {
        self.integers.iter_mut().for_each(|integers| integers.count_rows(rows));
    }

    /// A bit for each row of the block; those of unselected rows are arbitrary. Only selected rows can raise an error.
    pub(super) fn evaluate(&mut self, block: &Block, selection: &Selection) -> Result<BooleanBuffer> {
        let looked_up = self.look_up(block, selection.count());
        self.was_looked_up = looked_up.is_some();
        if let Some(passed) = looked_up {
            return Ok(passed);
        }
        let Condition { evaluator, traits, .. } = self;
        let evaluate =
            |rows: &Selection| evaluator.evaluate(rows.gather(&block.columns, &evaluator.columns)?, rows.count());
        let is_dense = block.rows as f32 * traits.cost < selection.count() as f32 * (traits.cost + GATHER_COST);
        if is_dense
            && !selection.is_all()
            && !traits.is_volatile
            && let Ok(passed) = evaluate(&Selection::new(block.rows, None))
        {
            return Ok(passed);
        }
        Ok(selection.scatter(evaluate(selection)?))
    }

    fn look_up(&mut self, block: &Block, rows: usize) -> Option<BooleanBuffer> {
        let (&[column], false) = (&self.evaluator.columns[..], self.traits.is_volatile) else { return None };
        let evaluate = |values: ArrayRef| {
            let rows = values.len();
            self.evaluator.evaluate(vec![values], rows)
        };
        match &block.columns[column] {
            Values::Coded { codes, dictionary } => {
                // A large dictionary may be replaced after a few blocks, before sparse rows have paid for it.
                let pays_soon = !self.traits.may_fail && rows * ENTRY_SPEEDUP * 2 >= dictionary.len();
                let credit = if pays_soon { rows * ENTRY_SPEEDUP } else { rows };
                self.dictionary.evaluate(codes, dictionary, credit, &evaluate)
            }
            values => {
                let integers = self.integers.as_mut()?;
                integers.count_rows(rows);
                let is_cheaper = block.rows as f32 * LOOKUP_COST < rows as f32 * (self.traits.cost + GATHER_COST);
                if is_cheaper && integers.is_ready() { integers.evaluate(values, &evaluate) } else { None }
            }
        }
    }
}

impl Evaluator {
    /// Over an array for each of `columns`.
    fn evaluate(&self, mut arrays: Vec<ArrayRef>, rows: usize) -> Result<BooleanBuffer> {
        let Some(like) = &self.like else { return self.evaluate_expr(arrays, rows) };
        like.evaluate(arrays.remove(0), &|strings| {
            let rows = strings.len();
            self.evaluate_expr(vec![strings], rows)
        })
    }

    fn evaluate_expr(&self, arrays: Vec<ArrayRef>, rows: usize) -> Result<BooleanBuffer> {
        let mut columns = vec![Arc::new(NullArray::new(rows)) as ArrayRef; self.schema.fields().len()];
        for (column, array) in self.columns.iter().zip(arrays) {
            columns[*column] = array;
        }
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let batch = RecordBatch::try_new_with_options(self.schema.clone(), columns, &options)?;
        Ok(true_rows(as_boolean_array(&self.expr.evaluate(&batch)?.into_array_of_size(rows)?)?))
    }
}

pub(super) fn may_fail(expr: &Expr, schema: &Schema) -> bool {
    inspect(expr, schema, false).1.may_fail
}

/// The columns that an expression reads, and how it behaves.
fn inspect(root: &Expr, schema: &Schema, is_hint: bool) -> (Vec<usize>, Traits) {
    use Operator::{And, Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, NotEq, Or};
    let is_test = |op| matches!(op, And | Or | Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom);
    let (mut columns, mut traits, mut pending) = (Vec::new(), Traits::default(), vec![root]);
    while let Some(expr) = pending.pop() {
        pending.extend(expr.children());
        traits.is_volatile |= expr.is_volatile_node();
        traits.cost += if expr.is::<Literal>() {
            0.0
        } else if let Some(column) = expr.downcast_ref::<Column>() {
            columns.push(column.index());
            if schema.field(column.index()).data_type().is_primitive() { 0.0 } else { TEXT_COST }
        } else if expr.downcast_ref::<BinaryExpr>().is_some_and(|binary| is_test(*binary.op()))
            || expr.is::<NotExpr>()
            || expr.is::<IsNullExpr>()
            || expr.is::<IsNotNullExpr>()
        {
            OPERATOR_COST
        } else if is_hint && Arc::ptr_eq(expr, root) && !expr.is::<InListExpr>() && reads_only_columns(expr) {
            // A join's own test for its keys, which is a bitmap for one integer.
            let is_integer = |key: &Expr| key.data_type(schema).is_ok_and(|ty| ty.is_integer());
            if matches!(expr.children()[..], [key] if is_integer(key)) { LOOKUP_COST } else { MEMBERSHIP_COST }
        } else if expr.is::<InListExpr>() || expr.is::<HashTableLookupExpr>() {
            MEMBERSHIP_COST
        } else {
            traits.may_fail |= !expr.downcast_ref::<LikeExpr>().is_some_and(|like| like.pattern().is::<Literal>());
            CALL_COST
        };
    }
    columns.sort_unstable();
    columns.dedup();
    (columns, traits)
}

fn reads_only_columns(expr: &Expr) -> bool {
    expr.children().into_iter().all(|child| child.is::<Column>())
}

/// The least and greatest constant of `column IN (…)`.
fn find_list_bounds(expr: &Expr) -> Option<(i128, i128)> {
    let list = expr.downcast_ref::<InListExpr>().filter(|list| !list.negated() && list.expr().is::<Column>())?;
    list.list().iter().try_fold((i128::MAX, i128::MIN), |(least, greatest), item| {
        let key = to_key(item.downcast_ref::<Literal>()?.value())?;
        Some((least.min(key), greatest.max(key)))
    })
}
