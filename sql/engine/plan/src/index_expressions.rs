//! Tells each scan which expressions of its filter are keys of indexes, and how to compute them.
//!
//! The catalog has such a key only as SQL. It is planned again for each statement that may use it, and must then equal a part of
//! the optimised filter. Where it does not, the scan just reads all rows.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::Schema;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan, TableScan};
use datafusion::sql::sqlparser::ast;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_passes::datatype::datetime_operators::compares;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_scan::KeyExpression;
use sightline_scan::table::Table;
use sightline_storage::catalog::{IndexKey, TableDef};
use sightline_storage::keys::index::ComputedKey;
use sightline_syntax::{parser, walk};

use crate::assignment_cast::compile_folded;
use crate::plan_table_expr;

/// Rewrites the scans of an optimised plan.
///
/// # Errors
/// Those of walking the plan.
pub fn attach_key_expressions(ctx: &QueryContext, plan: LogicalPlan) -> Result<LogicalPlan> {
    let found = plan.apply_nested(|node| {
        let may_use = matches!(node, LogicalPlan::TableScan(scan) if find_table(scan).is_some());
        Ok(if may_use { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    if found != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let ctx = Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None));
    let attached = plan.transform_up_nested(|node| {
        let LogicalPlan::TableScan(mut scan) = node else { return Ok(Transformed::no(node)) };
        let Some(table) = find_table(&scan) else { return Ok(Transformed::no(LogicalPlan::TableScan(scan))) };
        let (def, filters) = (&table.snapshot().def, unnormalize_cols(scan.filters.iter().cloned()));
        let mut keys = Vec::from_iter(list_expressions(def));
        keys.sort_unstable();
        keys.dedup();
        let is_used = |key: &KeyExpression| {
            filters.iter().any(|filter| filter.exists(|part| Ok(*part == key.expr)).unwrap_or(false))
        };
        let keys = keys.into_iter().filter_map(|sql| plan_key(&ctx, def, sql)).filter(is_used).collect();
        scan.source = provider_as_source(table.with_key_expressions(keys));
        Ok(Transformed::yes(LogicalPlan::TableScan(scan)))
    });
    attached.data()
}

/// The table of a scan that an index on an expression may help.
fn find_table(scan: &TableScan) -> Option<Table> {
    let is_computed = |part: &Expr| match part {
        Expr::BinaryExpr(binary) => Ok(!binary.op.is_logic_operator() && !compares(binary.op)),
        other => Ok(matches!(other, Expr::ScalarFunction(_) | Expr::Cast(_) | Expr::Case(_))),
    };
    let provider = (!scan.filters.is_empty()).then(|| source_as_provider(&scan.source).ok())??;
    let table = provider.downcast_ref::<Table>()?;
    let may_help = list_expressions(&table.snapshot().def).next().is_some()
        && table.may_use_indexes()
        && scan.filters.iter().any(|filter| filter.exists(is_computed).unwrap_or(false));
    may_help.then(|| table.clone())
}

fn list_expressions(def: &TableDef) -> impl Iterator<Item = &str> {
    def.indexes.iter().flat_map(|index| &index.columns).filter_map(|column| match &column.key {
        IndexKey::Expression { sql, .. } => Some(sql.as_str()),
        IndexKey::Column(_) => None,
    })
}

/// Whether an index can be built on an expression. An index lives as long as its part, so the values must not depend on a
/// definition that can change meanwhile: that of a user's function or type.
pub fn can_index_expression(ctx: &Arc<QueryContext>, def: &TableDef, sql: &str) -> bool {
    plan_key(ctx, def, sql).is_some()
}

fn plan_key(ctx: &Arc<QueryContext>, def: &TableDef, sql: &str) -> Option<KeyExpression> {
    let written = parser::parse_expr(sql).ok().filter(|written| !names_user_object(ctx, written))?;
    let table = DFSchema::try_from(def.arrow_schema()).ok()?;
    let expr = plan_table_expr(ctx, &written, &table, def).ok()?;
    let names = expr.column_refs().into_iter().map(|column| column.name.clone()).collect::<Vec<_>>();
    let inputs = Vec::from_iter((0..def.columns.len()).filter(|position| names.contains(&def.columns[*position].name)));
    if inputs.is_empty() || inputs.iter().any(|position| def.columns[*position].ty.base().user().is_some()) {
        return None;
    }
    // Deleted rows may hold NULLs.
    let fields = inputs.iter().map(|position| table.field(*position).as_ref().clone().with_nullable(true));
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    let columns = DFSchema::try_from(schema.clone()).ok()?;
    let (expr, compiled) = compile_folded(ctx, expr, &columns).ok()?;
    let mut hasher = DefaultHasher::new();
    // The same SQL means something else after its columns have changed their names, types or collations.
    (sql, expr.to_string(), &schema, ctx.settings.format_key()).hash(&mut hasher);
    let compute = move |arrays: Vec<ArrayRef>| {
        let batch = RecordBatch::try_new(schema.clone(), arrays)?;
        compiled.evaluate(&batch).and_then(|values| values.into_array(batch.num_rows())).map_err(from_datafusion)
    };
    let (ty, signature) = (expr.get_type(&columns).ok()?, hasher.finish());
    Some(KeyExpression {
        sql: sql.to_string(),
        expr,
        key: ComputedKey { inputs, ty, signature, compute: Arc::new(compute) },
    })
}

/// The functions of users are stored with their schemas.
fn names_user_object(ctx: &QueryContext, expr: &ast::Expr) -> bool {
    let is_user_type = |name: &ast::ObjectName| {
        let name = name.0.last().and_then(ast::ObjectNamePart::as_ident).map(sightline_syntax::words::fold);
        ctx.snapshot.catalog.types.values().any(|def| Some(&def.name) == name.as_ref())
    };
    let found = walk::expressions(expr, |part| match part {
        ast::Expr::Function(call) if call.name.0.len() > 1 && call.name.0[0].to_string() != "pg_catalog" => {
            ControlFlow::Break(())
        }
        ast::Expr::Cast { data_type: ast::DataType::Custom(name, _), .. } if is_user_type(name) => {
            ControlFlow::Break(())
        }
        _ => ControlFlow::Continue(()),
    });
    found.is_break()
}
