//! Identifies a fragment on two nodes that have planned the same statement.
//!
//! It is taken before joins are ordered by statistics, which differ between nodes. Other rules promise no order of conditions
//! either, so a tree of inner joins, filters and column selections is hashed as an unordered set of inputs and conditions.

use std::fmt::Display;
use std::hash::{DefaultHasher, Hash, Hasher};

use arrow::datatypes::Schema;
use datafusion::common::NullEquality;
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{BinaryExpr, Expr, JoinType, LogicalPlan, Operator};

use crate::fragment::find_table;

/// The optimizer numbers these names with a counter that all statements of a node share.
const GENERATED_NAMES: [&str; 4] = ["__common_expr_", "__correlated_sq_", "__scalar_sq_", "__datafusion_extracted_"];

/// Hashes a display without the numbers of generated names.
pub(crate) fn hash_text(text: impl Display) -> u64 {
    let mut text = text.to_string();
    for name in GENERATED_NAMES {
        let mut pieces = text.split(name);
        let first = pieces.next();
        let rest = pieces.map(|piece| piece.trim_start_matches(|c: char| c.is_ascii_digit()));
        text = first.into_iter().chain(rest).collect::<Vec<_>>().join(name);
    }
    hash_value(text)
}

/// Equal in all processes of one binary.
pub(crate) fn hash_value(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

pub(crate) fn hash_types(schema: &Schema) -> u64 {
    hash_value(schema.fields().iter().map(|field| field.data_type()).collect::<Vec<_>>())
}

/// Also covers the names, order and types of the output.
pub(crate) fn hash_fragment(plan: &LogicalPlan) -> u64 {
    let names = plan.schema().field_names().into_iter().map(hash_text).collect::<Vec<_>>();
    hash_value((hash_plan(plan), names, hash_types(plan.schema().as_arrow())))
}

pub(crate) fn hash_plan(plan: &LogicalPlan) -> u64 {
    let mut members = Vec::new();
    collect_members(plan, &mut members);
    members.sort_unstable();
    hash_value(members)
}

fn collect_members(plan: &LogicalPlan, members: &mut Vec<u64>) {
    match plan {
        LogicalPlan::Join(join)
            if join.join_type == JoinType::Inner && join.null_equality == NullEquality::NullEqualsNothing =>
        {
            members.extend(join.on.iter().map(|(left, right)| hash_equality(left, right)));
            members.extend(join.filter.iter().flat_map(split_conjunction).map(hash_condition));
        }
        LogicalPlan::Filter(filter) => {
            members.extend(split_conjunction(&filter.predicate).into_iter().map(hash_condition));
        }
        LogicalPlan::Projection(projection) if projection.expr.iter().all(|e| matches!(e, Expr::Column(_))) => {}
        _ => {
            let inputs = plan.inputs().into_iter().map(hash_plan).collect::<Vec<_>>();
            let table = find_table(plan).map(|table| table.snapshot().def.id);
            let nulls =
                if let LogicalPlan::Join(join) = plan { Some((join.null_equality, join.null_aware)) } else { None };
            // The display of VALUES shows only the first rows.
            let values = matches!(plan, LogicalPlan::Values(_))
                .then(|| plan.expressions().iter().map(hash_text).collect::<Vec<_>>());
            members.push(hash_value((hash_text(plan.display()), inputs, table, nulls, values)));
            return;
        }
    }
    plan.inputs().into_iter().for_each(|input| collect_members(input, members));
}

fn hash_condition(condition: &Expr) -> u64 {
    match condition {
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }) => hash_equality(left, right),
        other => hash_text(other),
    }
}

fn hash_equality(left: &Expr, right: &Expr) -> u64 {
    let mut sides = [hash_text(left), hash_text(right)];
    sides.sort_unstable();
    hash_value(sides)
}

#[cfg(test)]
mod tests {
    use super::hash_text;

    #[test]
    fn only_generated_numbers_are_ignored() {
        assert_eq!(hash_text("__common_expr_7 + __scalar_sq_8.a"), hash_text("__common_expr_120 + __scalar_sq_3.a"));
        assert_ne!(hash_text("__common_expr_7 + 1"), hash_text("__common_expr_7 + 2"));
        assert_ne!(hash_text("a_1"), hash_text("a_2"));
    }
}
