//! Evaluates a predicate over rows in memory, one conjunct at a time, into one mask. Only the rows that are left at the end are
//! copied.
//!
//! Conjuncts that cannot fail run first, those that remove the most rows for their cost before the others. The rest follow in their
//! written order and raise errors only for rows that are left, so `x <> 0 AND 10 / x > 1` is safe.

mod condition;
mod hint;
mod like;
mod lookup;
pub(crate) mod range;
pub(crate) mod selection;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use arrow::array::{Array, BooleanArray};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{BinaryExpr, CaseExpr, DynamicFilterPhysicalExpr, Literal};
use datafusion::physical_expr_common::physical_expr::is_volatile;

use self::condition::Condition;
use self::hint::{Hint, Pace};
use self::range::ValueRange;
use self::selection::{Block, Selection};

pub(crate) type Expr = Arc<dyn PhysicalExpr>;

/// The weight of the latest block in a step's pass rate.
const LEARNING_RATE: f32 = 0.25;
/// Keeps the rank finite for a step that removes nothing.
const REMOVED_MIN: f32 = 0.001;

/// A predicate, and what has been learnt about it. Each partition has its own.
#[derive(Debug)]
pub(crate) struct RowFilter {
    schema: SchemaRef,
    /// Steps that may run in any order.
    movable: Vec<Step>,
    /// Steps that may fail.
    ordered: Vec<Condition>,
    hints: Vec<Hint>,
}

#[derive(Debug)]
struct Step {
    test: Test,
    /// The share of rows that passed recently.
    pass_rate: f32,
    /// The position of the hint that the step comes from, which makes it optional.
    hint: Option<(usize, Pace)>,
}

#[derive(Debug)]
enum Test {
    Range(ValueRange),
    Condition(Box<Condition>),
}

impl RowFilter {
    /// A filter for the conjunction of `predicates`, over blocks with the columns of `schema`. It may also apply `hints`, dynamic
    /// filters whose rejected rows an operator above would drop.
    pub(crate) fn new(predicates: &[Expr], hints: Vec<Expr>, schema: SchemaRef) -> RowFilter {
        let (mut movable, mut ordered) = (Vec::new(), Vec::new());
        if predicates.iter().any(is_volatile) {
            ordered.extend(predicates.iter().map(|p| Condition::new(p.clone(), &schema, &[], false)));
        } else {
            for test in compile_tests(predicates, &schema, false) {
                match test {
                    Test::Condition(condition) if condition.may_fail() => ordered.push(*condition),
                    test => movable.push(Step::new(test, None)),
                }
            }
        }
        let hints = hints.into_iter().filter(|hint| !is_volatile(hint)).map(Hint::new).collect();
        RowFilter { schema, movable, ordered, hints }
    }

    /// The rows of the block that are live and pass.
    pub(crate) fn select(&mut self, block: &Block) -> Result<Selection> {
        self.refresh_hints()?;
        self.movable.sort_by(|a, b| a.rank().total_cmp(&b.rank()));
        let mut selection = Selection::new(block.rows, block.live.clone());
        for step in &mut self.movable {
            if selection.count() > 0 {
                step.apply(block, &mut selection)?;
            }
        }
        self.apply_ordered(block, selection)
    }

    /// The optimizer may have put a guard behind what it protects, so a condition that fails is tried again on fewer rows.
    fn apply_ordered(&mut self, block: &Block, mut selection: Selection) -> Result<Selection> {
        let mut pending = self.ordered.iter_mut().collect::<Vec<_>>();
        loop {
            let (mut failed, mut first_failure) = (Vec::new(), None);
            for condition in pending {
                if selection.count() == 0 {
                    return Ok(selection);
                }
                match condition.evaluate(block, &selection) {
                    Ok(passed) => selection = selection.intersect(&passed),
                    Err(error) if condition.is_volatile() => return Err(error),
                    Err(error) => {
                        first_failure.get_or_insert((error, selection.count()));
                        failed.push(condition);
                    }
                }
            }
            match first_failure {
                Some((error, rows)) if rows == selection.count() => return Err(error),
                Some(_) => pending = failed,
                None => return Ok(selection),
            }
        }
    }

    fn refresh_hints(&mut self) -> Result<()> {
        for (position, hint) in self.hints.iter_mut().enumerate() {
            let Some(predicate) = hint.take_update()? else { continue };
            self.movable.retain(|step| step.hint.as_ref().is_none_or(|(from, _)| *from != position));
            let tests = compile_tests(&[predicate], &self.schema, true);
            self.movable.extend(tests.into_iter().map(|test| Step::new(test, Some((position, Pace::default())))));
        }
        Ok(())
    }
}

impl Step {
    fn new(test: Test, hint: Option<(usize, Pace)>) -> Step {
        Step { test, pass_rate: 0.5, hint }
    }

    fn cost(&self) -> f32 {
        match &self.test {
            Test::Range(_) => range::COST,
            Test::Condition(condition) => condition.cost(),
        }
    }

    /// The cost for each row that it removes.
    fn rank(&self) -> f32 {
        self.cost() / (1.0 - self.pass_rate).max(REMOVED_MIN)
    }

    fn apply(&mut self, block: &Block, selection: &mut Selection) -> Result<()> {
        if self.hint.as_mut().is_some_and(|(_, pace)| !pace.is_due()) {
            if let Test::Condition(condition) = &mut self.test {
                condition.count_skipped(selection.count());
            }
            return Ok(());
        }
        let passed = match &mut self.test {
            Test::Range(range) => Ok(range.evaluate(&block.columns[range.column])),
            Test::Condition(condition) => condition.evaluate(block, selection),
        };
        let left = match passed {
            Ok(passed) => selection.intersect(&passed),
            // A join key may fail for a row that never reaches the join.
            Err(_) if self.hint.is_some() => selection.clone(),
            Err(e) => return Err(e),
        };
        let (pass_rate, cost) = (left.count() as f32 / selection.count() as f32, self.cost());
        self.pass_rate += (pass_rate - self.pass_rate) * LEARNING_RATE;
        let pays = self.hint.as_mut().is_none_or(|(_, pace)| pace.record(pass_rate, cost));
        // Removing a few rows is not worth a copy that would otherwise be avoided.
        if pays || !selection.is_all() {
            *selection = left;
        }
        Ok(())
    }
}

/// A test for each conjunct, in order, with the ranges first and merged by column.
fn compile_tests(predicates: &[Expr], schema: &SchemaRef, is_hint: bool) -> Vec<Test> {
    let (ranges, others) = range::extract_ranges(split_conjuncts(predicates), schema);
    let conditions =
        others.into_iter().map(|expr| Test::Condition(Box::new(Condition::new(expr, schema, &ranges, is_hint))));
    ranges.iter().copied().map(Test::Range).chain(conditions).collect()
}

/// Whether a conjunct may fail unless it is guarded, which the Parquet reader does not do: it has an AND or OR with an operand
/// that may fail, as in `x = 0 OR 10 / x > 1`, or a division, which the optimizer moves in front of costlier conditions.
pub(crate) fn needs_guard(conjunct: &Expr, schema: &Schema) -> bool {
    let Some(binary) = conjunct.downcast_ref::<BinaryExpr>() else {
        return conjunct.children().into_iter().any(|operand| needs_guard(operand, schema));
    };
    match binary.op() {
        Operator::And | Operator::Or => condition::may_fail(conjunct, schema),
        Operator::Divide | Operator::Modulo if !binary.right().is::<Literal>() => true,
        _ => needs_guard(binary.left(), schema) || needs_guard(binary.right(), schema),
    }
}

/// The conjuncts of a WHERE condition in written order, without those that are `true`.
pub(crate) fn split_conjuncts(predicates: &[Expr]) -> Vec<Expr> {
    let (mut pending, mut conjuncts) = (predicates.iter().rev().cloned().collect::<Vec<_>>(), Vec::new());
    while let Some(expr) = pending.pop() {
        if let Some(and) = expr.downcast_ref::<BinaryExpr>().filter(|e| *e.op() == Operator::And) {
            pending.extend([and.right().clone(), and.left().clone()]);
        } else if let Some(case) = expr.downcast_ref::<CaseExpr>()
            && let (None, [(when, then)]) = (case.expr(), case.when_then_expr())
            && case.else_expr().is_some_and(|otherwise| is_constant(otherwise, false))
        {
            // A guard that is written as CASE.
            pending.extend([then.clone(), when.clone()]);
        } else if !expr.is::<DynamicFilterPhysicalExpr>()
            && let Ok(Some(plain)) = expr.snapshot()
        {
            pending.push(plain);
        } else if !is_constant(&expr, true) {
            conjuncts.push(expr);
        }
    }
    conjuncts
}

fn is_constant(expr: &Expr, value: bool) -> bool {
    expr.downcast_ref::<Literal>().is_some_and(|literal| *literal.value() == ScalarValue::Boolean(Some(value)))
}

/// The rows whose value is true, and so not NULL.
fn true_rows(values: &BooleanArray) -> BooleanBuffer {
    match values.nulls() {
        Some(nulls) => values.values() & nulls.inner(),
        None => values.values().clone(),
    }
}
