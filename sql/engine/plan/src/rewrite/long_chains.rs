//! Packs conditions that repeat one pattern with different constants: long chains of OR or AND, IN lists of rows, and the
//! branches of a long CASE. The pattern is planned once, and the constants become arrays
//! ([`sightline_functions::array::matching`]).

use std::collections::HashMap;
use std::fmt::Write as _;
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, CaseWhen, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Query, Value, VisitorMut,
};
use sightline_functions::array::any_all::over_array;
use sightline_functions::array::matching::{AND, COMPARE, Mode, OR};
use sightline_syntax::inspect::{call, is_row, quoted_call};
use sightline_syntax::literal_array::{Constant, ItemType, Literal, LiteralArray, PackedArray};
use sightline_syntax::parser::bush;
use sightline_syntax::walk;

use super::calls::plain_name;
use super::row_comparison::without_rows;
use super::select_list::bare;

/// Fewer repetitions stay as they are, since the optimizer and the scan can use each single comparison.
const REPETITIONS_MIN: usize = 128;
const PATTERN_COMPARISONS_MAX: usize = 32;

/// Packs all such conditions of a query.
pub(super) fn pack_chains(query: &mut Query) {
    let _: ControlFlow<()> = walk::tree_mut(query, &mut Packer);
}

struct Packer;

impl VisitorMut for Packer {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        let packed = match &*expr {
            Expr::BinaryOp { op: op @ (BinaryOperator::And | BinaryOperator::Or), .. } => pack_chain(expr, op),
            // The visitor goes on into the chain of ORs that this becomes.
            Expr::InList { expr: row, list, .. } if list.len() >= REPETITIONS_MIN && is_row(row) => {
                without_rows(expr).ok().flatten()
            }
            Expr::Case { operand, conditions, else_result, .. } if conditions.len() >= REPETITIONS_MIN => {
                pack_case(operand.as_deref(), conditions, else_result.as_deref())
            }
            _ => None,
        };
        if let Some(packed) = packed {
            *expr = packed;
        }
        ControlFlow::Continue(())
    }
}

/// A condition that compares columns with constants.
#[derive(Default)]
struct Pattern<'a> {
    steps: String,
    comparisons: Vec<Comparison<'a>>,
    /// Equal for conditions that differ only in their constants.
    key: String,
}

struct Comparison<'a> {
    operand: &'a Expr,
    operator: &'static str,
    literal: Literal<'a>,
}

impl<'a> Pattern<'a> {
    fn read(condition: &'a Expr) -> Option<Pattern<'a>> {
        let mut pattern = Pattern::default();
        pattern.push_condition(condition).map(|()| pattern)
    }

    fn push_condition(&mut self, condition: &'a Expr) -> Option<()> {
        match bare(condition) {
            Expr::BinaryOp { left, op: op @ (BinaryOperator::And | BinaryOperator::Or), right } => {
                self.push_condition(left)?;
                self.push_condition(right)?;
                self.push_step(if *op == BinaryOperator::And { AND } else { OR });
                Some(())
            }
            Expr::BinaryOp { left, op, right } => {
                let (operator, mirrored) = match op {
                    BinaryOperator::Eq => ("=", "="),
                    BinaryOperator::NotEq => ("<>", "<>"),
                    BinaryOperator::Lt => ("<", ">"),
                    BinaryOperator::LtEq => ("<=", ">="),
                    BinaryOperator::Gt => (">", "<"),
                    BinaryOperator::GtEq => (">=", "<="),
                    _ => return None,
                };
                self.push_comparison(left, operator, right).or_else(|| self.push_comparison(right, mirrored, left))
            }
            Expr::Between { expr, negated, low, high } => {
                let (from, to, step) = if *negated { ("<", ">", OR) } else { (">=", "<=", AND) };
                self.push_comparison(expr, from, low)?;
                self.push_comparison(expr, to, high)?;
                self.push_step(step);
                Some(())
            }
            Expr::Like { negated, any: false, expr, pattern, escape_char: None } if is_plain_pattern(pattern) => {
                self.push_comparison(expr, if *negated { "!~~" } else { "~~" }, pattern)
            }
            Expr::ILike { negated, any: false, expr, pattern, escape_char: None } if is_plain_pattern(pattern) => {
                self.push_comparison(expr, if *negated { "!~~*" } else { "~~*" }, pattern)
            }
            _ => None,
        }
    }

    fn push_comparison(&mut self, operand: &'a Expr, operator: &'static str, constant: &'a Expr) -> Option<()> {
        let literal = Literal::from_expr(constant).filter(|_| is_simple(operand))?;
        let kind = match literal.constant {
            Constant::Null => return None,
            Constant::Boolean(_) => 'b',
            Constant::Number { .. } => 'n',
            Constant::String(_) => 's',
        };
        if self.comparisons.len() == PATTERN_COMPARISONS_MAX {
            return None;
        }
        write!(self.key, "{}\0{operator}{kind}{:?}", bare(operand), literal.cast).ok()?;
        self.comparisons.push(Comparison { operand, operator, literal });
        self.push_step(COMPARE);
        Some(())
    }

    fn push_step(&mut self, step: char) {
        self.steps.push(step);
        self.key.push(step);
    }
}

/// Whether an operand cannot fail and has one value for a row, so that it may be computed once and for all rows.
fn is_simple(operand: &Expr) -> bool {
    match bare(operand) {
        Expr::Identifier(_) | Expr::CompoundIdentifier(_) => true,
        Expr::Function(function) if matches!(plain_name(function).as_str(), "lower" | "upper") => {
            let FunctionArguments::List(list) = &function.args else { return false };
            matches!(&list.args[..], [FunctionArg::Unnamed(FunctionArgExpr::Expr(text))] if is_simple(text))
        }
        _ => false,
    }
}

fn is_plain_pattern(pattern: &Expr) -> bool {
    matches!(Literal::from_expr(pattern), Some(Literal { constant: Constant::String(text), .. }) if !text.contains('\\'))
}

/// The call that stands for patterns with the same key.
fn build_call(mode: Mode, patterns: &[&Pattern<'_>], results: Option<PackedArray>) -> Option<Expr> {
    let first = patterns.first()?;
    let mut arguments = vec![Expr::value(Value::SingleQuotedString(first.steps.clone()))];
    for (index, comparison) in first.comparisons.iter().enumerate() {
        let mut constants = LiteralArray::default();
        patterns.iter().try_for_each(|pattern| constants.push(pattern.comparisons[index].literal))?;
        let sides = vec![bare(comparison.operand).clone(), constants.into_operands()?.into_expr()];
        arguments.push(call(&over_array(comparison.operator, true)?, sides));
    }
    arguments.extend(results.map(PackedArray::into_expr));
    Some(quoted_call(mode.function_name(), arguments))
}

fn pack_chain(chain: &Expr, op: &BinaryOperator) -> Option<Expr> {
    let mut count = 0;
    visit_operands(chain, op, &mut |_| count += 1);
    if count < REPETITIONS_MIN {
        return None;
    }
    let mut operands = Vec::with_capacity(count);
    visit_operands(chain, op, &mut |operand| operands.push(operand));
    let patterns = operands.iter().map(|operand| Pattern::read(operand)).collect::<Vec<_>>();
    let mut groups: HashMap<&str, Vec<&Pattern<'_>>> = HashMap::new();
    patterns.iter().flatten().for_each(|pattern| groups.entry(&pattern.key).or_default().push(pattern));
    let mode = if *op == BinaryOperator::Or { Mode::Any } else { Mode::All };
    let long = groups.into_iter().filter(|(_, group)| group.len() >= REPETITIONS_MIN);
    let calls = long.filter_map(|(key, group)| Some((key, Some(build_call(mode, &group, None)?))));
    let mut calls = calls.collect::<HashMap<_, _>>();
    if calls.is_empty() {
        return None;
    }
    // A call takes the place of its first operand, so it still guards all that came after any of them.
    let remaining = operands.into_iter().zip(&patterns).filter_map(|(operand, pattern)| {
        match pattern.as_ref().and_then(|pattern| calls.get_mut(pattern.key.as_str())) {
            Some(call) => call.take(),
            None => Some(Expr::Nested(Box::new(operand.clone()))),
        }
    });
    Some(bush(remaining.collect(), op))
}

fn visit_operands<'a>(chain: &'a Expr, wanted: &BinaryOperator, visit: &mut dyn FnMut(&'a Expr)) {
    match bare(chain) {
        Expr::BinaryOp { left, op, right } if op == wanted => {
            visit_operands(left, wanted, visit);
            visit_operands(right, wanted, visit);
        }
        operand => visit(operand),
    }
}

/// A CASE whose conditions have one pattern and whose results are constants.
fn pack_case<'a>(operand: Option<&'a Expr>, branches: &'a [CaseWhen], otherwise: Option<&Expr>) -> Option<Expr> {
    let read_pattern = |branch: &'a CaseWhen| match operand {
        Some(operand) => {
            let mut pattern = Pattern::default();
            pattern.push_comparison(operand, "=", &branch.condition).map(|()| pattern)
        }
        None => Pattern::read(&branch.condition),
    };
    let patterns = branches.iter().map(read_pattern).collect::<Option<Vec<_>>>()?;
    if patterns.iter().any(|pattern| pattern.key != patterns[0].key) {
        return None;
    }
    let mut results = LiteralArray::default();
    for branch in branches {
        results
            .push(Literal::from_expr(&branch.result).filter(|result| !matches!(result.constant, Constant::Null))?)?;
    }
    let mut results = results.into_column()?;
    if results.item_type.is_none() {
        // Strings without a type would take that of the ELSE branch.
        let is_string = |literal: Literal<'_>| {
            literal.cast.is_none() && matches!(literal.constant, Constant::String(_) | Constant::Null)
        };
        if !otherwise.is_none_or(|otherwise| Literal::from_expr(otherwise).is_some_and(is_string)) {
            return None;
        }
        results.item_type = Some(ItemType::TEXT);
    }
    let first = build_call(Mode::First, &patterns.iter().collect::<Vec<_>>(), Some(results))?;
    Some(match otherwise {
        Some(otherwise) => call("coalesce", vec![first, otherwise.clone()]),
        None => first,
    })
}
