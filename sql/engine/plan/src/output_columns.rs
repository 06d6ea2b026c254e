//! The names PostgreSQL gives to columns without an alias (`FigureColname` in its parse_target.c).

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Column, TableReference};
use datafusion::logical_expr as logical;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::catalog;
use sightline_context::query::{QueryContext, Relation};
use sightline_passes::walk::Walk;
use sightline_types::sql_type::SqlType;

use crate::protect::barrier::Barrier;
use crate::relation::ctid;

/// For each output column the table's OID and the column's number, where it is a table's column as it stands.
pub(crate) fn origins(ctx: &QueryContext, plan: &LogicalPlan) -> Vec<Option<(u32, i16)>> {
    let exprs = match plan {
        LogicalPlan::Sort(s) => return origins(ctx, &s.input),
        LogicalPlan::Limit(l) => return origins(ctx, &l.input),
        LogicalPlan::Distinct(datafusion::logical_expr::Distinct::All(input)) => return origins(ctx, input),
        LogicalPlan::Projection(p) => &p.expr,
        LogicalPlan::Distinct(logical::Distinct::On(on)) => &on.select_expr,
        _ => return vec![],
    };
    let mut tables = Vec::new();
    let walked = plan.apply(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            tables.push((scan.table_name.clone(), scan.table_name.clone()));
        }
        if let LogicalPlan::SubqueryAlias(alias) = node
            && let LogicalPlan::TableScan(scan) = alias.input.as_ref()
        {
            tables.push((alias.alias.clone(), scan.table_name.clone()));
            return Ok(TreeNodeRecursion::Jump);
        }
        Ok(TreeNodeRecursion::Continue)
    });
    if walked.is_err() {
        return vec![];
    }
    let of = |(n, expr)| origin_of(ctx, expr, &tables).or_else(|| trace_origin(ctx, plan, n));
    exprs.iter().enumerate().map(of).collect()
}

/// Follows the n-th column through subqueries and WITH queries to a column of a user's table or view.
fn trace_origin(ctx: &QueryContext, mut plan: &LogicalPlan, mut n: usize) -> Option<(u32, i16)> {
    let find = |name: &TableReference| {
        sightline_context::resolve::find_relation(ctx, &ctx.relation_path(), &name.to_vec()).ok()
    };
    loop {
        let field = plan.schema().fields().get(n)?;
        let column = match plan {
            LogicalPlan::TableScan(scan) => {
                let Relation::Table(def) = find(&scan.table_name)? else { return None };
                return Some((def.id.0, i16::try_from(def.column(field.name())?.id.0).ok()?));
            }
            LogicalPlan::SubqueryAlias(alias) => {
                let names = plan.schema().fields().iter().map(|field| field.name());
                if let Some(Relation::View(view)) = find(&alias.alias)
                    && view.columns.iter().map(|(name, _)| name).eq(names)
                {
                    return Some((view.id.0, i16::try_from(n + 1).ok()?));
                }
                plan = &alias.input;
                continue;
            }
            LogicalPlan::Extension(_) => {
                plan = Barrier::of(plan)?.input();
                continue;
            }
            LogicalPlan::Projection(projection) => as_column(projection.expr.get(n)?)?.clone(),
            LogicalPlan::Distinct(logical::Distinct::On(on)) => as_column(on.select_expr.get(n)?)?.clone(),
            LogicalPlan::Aggregate(_)
            | LogicalPlan::Distinct(_)
            | LogicalPlan::Filter(_)
            | LogicalPlan::Join(_)
            | LogicalPlan::Limit(_)
            | LogicalPlan::Sort(_)
            | LogicalPlan::Window(_) => Column::from(plan.schema().qualified_field(n)),
            _ => return None,
        };
        let mut inputs = plan.inputs().into_iter();
        (plan, n) = inputs.find_map(|input| Some((input, input.schema().maybe_index_of_column(&column)?)))?;
    }
}

fn as_column(expr: &logical::Expr) -> Option<&Column> {
    match expr {
        logical::Expr::Column(column) => Some(column),
        logical::Expr::Alias(alias) => as_column(&alias.expr),
        _ => None,
    }
}

/// The column of the catalog that the n-th one hands on through subqueries and UNIONs, if its type is one that we hold as another.
pub(crate) fn disguised(plan: &LogicalPlan, n: usize) -> Option<(u32, i16)> {
    match plan {
        LogicalPlan::TableScan(scan) => {
            let (table, field) = (&scan.table_name, scan.projected_schema.fields().get(n)?);
            let found = catalog::column_origin(table.schema().unwrap_or("pg_catalog"), table.table(), field.name())?;
            let (told, ..) = catalog::reported_type(found.0, found.1)?;
            let foreign = SqlType::from_oid(told).is_none();
            (foreign && !field.data_type().is_nested()).then_some(found)
        }
        LogicalPlan::Projection(p) => handed_on(p.expr.get(n)?, &p.input),
        LogicalPlan::Distinct(logical::Distinct::On(on)) => handed_on(on.select_expr.get(n)?, &on.input),
        LogicalPlan::Join(_) => {
            let column = Column::from(plan.schema().iter().nth(n)?);
            plan.inputs().into_iter().find_map(|side| disguised(side, side.schema().maybe_index_of_column(&column)?))
        }
        LogicalPlan::SubqueryAlias(_)
        | LogicalPlan::Filter(_)
        | LogicalPlan::Sort(_)
        | LogicalPlan::Limit(_)
        | LogicalPlan::Distinct(_)
        | LogicalPlan::Union(_) => {
            let mut all = plan.inputs().into_iter().map(|input| disguised(input, n));
            all.next()?.filter(|first| all.all(|other| other == Some(*first)))
        }
        _ => None,
    }
}

fn handed_on(expr: &logical::Expr, input: &LogicalPlan) -> Option<(u32, i16)> {
    match expr {
        logical::Expr::Column(column) => disguised(input, input.schema().maybe_index_of_column(column)?),
        logical::Expr::Alias(alias) => handed_on(&alias.expr, input),
        logical::Expr::ScalarSubquery(query) => disguised(&query.subquery, 0),
        logical::Expr::Case(case) if case.else_expr.is_none() && case.when_then_expr.len() == 1 => {
            handed_on(&case.when_then_expr[0].1, input)
        }
        _ => None,
    }
}

fn origin_of(
    ctx: &QueryContext,
    expr: &logical::Expr,
    tables: &[(TableReference, TableReference)],
) -> Option<(u32, i16)> {
    match expr {
        logical::Expr::Column(column) => origin(ctx, column, tables),
        logical::Expr::Alias(alias) => origin_of(ctx, &alias.expr, tables),
        // These types are held as texts: only as a column of the catalog is one told as what it is.
        logical::Expr::Case(case) => {
            const ACLITEMS: u32 = 1034;
            const ANYARRAY: u32 = 2277;
            let (table, number) = origin_of(ctx, &case.when_then_expr.first()?.1, tables)?;
            matches!(catalog::reported_type(table, number), Some((ACLITEMS | ANYARRAY, ..))).then_some((table, number))
        }
        logical::Expr::ScalarFunction(call) if call.name() == "acldefault" => {
            catalog::column_origin("pg_catalog", "pg_class", "relacl")
        }
        _ => None,
    }
}

fn origin(ctx: &QueryContext, column: &Column, tables: &[(TableReference, TableReference)]) -> Option<(u32, i16)> {
    let (_, table) = tables.iter().find(|(name, _)| column.relation.as_ref() == Some(name))?;
    let parts = ctid::asked(table).map_or_else(|| table.to_vec(), |(table, _)| table.to_vec());
    match sightline_context::resolve::find_relation(ctx, &ctx.relation_path(), &parts).ok()? {
        Relation::Table(def) if column.name.starts_with(ctid::COLUMN) => Some((def.id.0, catalog::CTID)),
        Relation::Table(def) => {
            let found = def.column(&column.name)?;
            Some((def.id.0, i16::try_from(found.id.0).ok()?))
        }
        Relation::System(schema, name) => catalog::column_origin(schema, &name, &column.name),
        Relation::View(_) | Relation::Sequence(_) => None,
    }
}
