//! The conditions of a scan that indexes on expressions and GIN indexes on `jsonb` can answer.
//!
//! The indexed expressions of a filter count as further columns, numbered after the table's own.

use std::sync::Arc;

use arrow::datatypes::{Field, Schema, SchemaRef};
use datafusion::catalog::Session;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result, ScalarValue};
use datafusion::logical_expr::utils::{conjunction, split_binary, split_conjunction};
use datafusion::logical_expr::{Expr, Operator};
use datafusion::physical_expr::PhysicalExpr;
use sightline_functions::json::{hash_key, list_terms};
use sightline_storage::catalog::{IndexKey, TableDef};
use sightline_storage::keys::index::{ComputedKey, TermProbe, Terms};

/// A search for more terms takes longer than it is likely to save.
const TERMS_MAX: usize = 1024;

/// A key of an index that is an expression.
#[derive(Clone, Debug)]
pub struct KeyExpression {
    /// As in the index's definition.
    pub sql: String,
    /// As in an optimised filter, without qualifiers.
    pub expr: Expr,
    pub key: ComputedKey,
}

/// Empty for a table without such indexes.
#[derive(Default)]
pub(crate) struct IndexConditions<'a> {
    pub(crate) expressions: &'a [KeyExpression],
    /// The scan's filter with columns for `expressions`, if there are any.
    pub(crate) predicate: Option<(Arc<dyn PhysicalExpr>, SchemaRef)>,
    pub(crate) term_probes: Vec<TermProbe>,
}

impl<'a> IndexConditions<'a> {
    pub(crate) fn find(
        def: &Arc<TableDef>,
        expressions: &'a [KeyExpression],
        filters: &[Expr],
        state: &dyn Session,
    ) -> Result<IndexConditions<'a>> {
        let mut conditions = IndexConditions { expressions, ..IndexConditions::default() };
        let gin = def.indexes.iter().filter(|index| index.method == "gin");
        for key in gin.flat_map(|index| &index.columns).map(|column| &column.key) {
            let Some(position) = locate_key(def, expressions, key) else { continue };
            let indexed = match def.columns.get(position) {
                Some(column) => Expr::Column(Column::new_unqualified(&column.name)),
                None => expressions[position - def.columns.len()].expr.clone(),
            };
            let mut budget = TERMS_MAX;
            let terms =
                filters.iter().filter_map(|filter| find_terms(filter, &indexed, &mut budget)).collect::<Vec<_>>();
            if !terms.is_empty() {
                let probe = TermProbe::new(def, &conditions.list_keys(), position, list_terms, Terms::All(terms));
                conditions.term_probes.push(probe);
            }
        }
        if let Some(filter) = (!expressions.is_empty()).then(|| conjunction(filters.iter().cloned())).flatten() {
            conditions.predicate = Some(replace_expressions(def, expressions, filter, state)?);
        }
        Ok(conditions)
    }

    pub(crate) fn list_keys(&self) -> Vec<ComputedKey> {
        self.expressions.iter().map(|expression| expression.key.clone()).collect()
    }
}

/// The position of a key. None for an expression that the filter does not have.
pub(crate) fn locate_key(def: &TableDef, expressions: &[KeyExpression], key: &IndexKey) -> Option<usize> {
    match key {
        IndexKey::Column(id) => def.columns.iter().position(|column| column.id == *id),
        IndexKey::Expression { sql, .. } => {
            expressions.iter().position(|expression| expression.sql == *sql).map(|number| def.columns.len() + number)
        }
    }
}

fn replace_expressions(
    def: &TableDef,
    expressions: &[KeyExpression],
    filter: Expr,
    state: &dyn Session,
) -> Result<(Arc<dyn PhysicalExpr>, SchemaRef)> {
    // No name that a user would write.
    let name_key = |number: usize| format!("\u{2}key {number}");
    let keys = expressions.iter().enumerate().map(|(n, e)| Arc::new(Field::new(name_key(n), e.key.ty.clone(), true)));
    let schema = Arc::new(Schema::new(def.arrow_schema().fields().iter().cloned().chain(keys).collect::<Vec<_>>()));
    let replace = |expr: Expr| {
        Ok(match expressions.iter().position(|expression| expression.expr == expr) {
            Some(n) => {
                Transformed::new(Expr::Column(Column::new_unqualified(name_key(n))), true, TreeNodeRecursion::Jump)
            }
            None => Transformed::no(expr),
        })
    };
    // A condition on the places of rows has no column here.
    let is_known = |part: &&Expr| part.column_refs().iter().all(|column| def.column(&column.name).is_some());
    let known = conjunction(split_conjunction(&filter).into_iter().filter(is_known).cloned());
    let filter =
        known.unwrap_or(Expr::Literal(ScalarValue::Boolean(Some(true)), None)).transform_down(replace).data()?;
    Ok((state.create_physical_expr(filter, &DFSchema::try_from(schema.clone())?)?, schema))
}

/// The terms that `indexed` has in each row that passes a condition. It takes their number from `budget`.
fn find_terms(condition: &Expr, indexed: &Expr, budget: &mut usize) -> Option<Terms> {
    let call = match condition {
        Expr::BinaryExpr(binary) if binary.op == Operator::And => {
            let found = split_conjunction(condition).into_iter().filter_map(|part| find_terms(part, indexed, budget));
            return Some(found.collect::<Vec<_>>()).filter(|all| !all.is_empty()).map(Terms::All);
        }
        Expr::BinaryExpr(binary) if binary.op == Operator::Or => {
            let found = split_binary(condition, Operator::Or).into_iter().map(|part| find_terms(part, indexed, budget));
            return found.collect::<Option<_>>().map(Terms::Any);
        }
        Expr::ScalarFunction(call) => call,
        _ => return None,
    };
    let constant = match (call.name(), &call.args[..]) {
        ("jsonb_contained", [constant, document]) if document == indexed => constant.as_literal()?,
        ("jsonb_contained", _) => return None,
        (_, [document, constant]) if document == indexed => constant.as_literal()?,
        _ => return None,
    };
    let mut terms = Vec::new();
    match (call.name(), constant) {
        ("jsonb_contains" | "jsonb_contained" | "jsonb_eq", _) => {
            list_terms(constant.try_as_str()??, &mut |term| terms.push(term));
        }
        ("jsonb_exists", _) => terms.push(hash_key(constant.try_as_str()??)),
        ("jsonb_exists_any" | "jsonb_exists_all", ScalarValue::List(list)) => {
            let keys = arrow::array::AsArray::as_string_view_opt(list.iter().next()??.as_ref())?.clone();
            terms.extend(keys.iter().flatten().map(hash_key));
        }
        _ => return None,
    }
    *budget = budget.checked_sub(terms.len())?;
    let terms = terms.into_iter().map(Terms::One).collect();
    Some(if call.name() == "jsonb_exists_any" { Terms::Any(terms) } else { Terms::All(terms) })
}
