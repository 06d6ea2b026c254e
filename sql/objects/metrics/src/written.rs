//! Recovers CREATE METRICS from the view's query, which has followed every rename.

use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::relation_shown;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ViewDef;
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::object::literal;
use sightline_syntax::parser::{self, marks};
use sightline_types::error::{Error, Result};
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{Expr, JoinOperator, Query, Select, SelectItem, SetExpr};

use crate::definition::{Appearance, Metrics};
use crate::formula::{Aggregates, fold_measures};

/// The clauses of the statement.
pub(crate) struct Clauses {
    pub(crate) metrics: Metrics,
    /// The table, and then each join.
    tables: Vec<String>,
    condition: Option<Expr>,
    /// The name and the expression of each column of the view.
    pub(crate) columns: Vec<(String, Expr)>,
}

pub(crate) fn find_select(query: &mut Query) -> Result<&mut Select> {
    match query.body.as_mut() {
        SetExpr::Select(select) => Ok(select),
        _ => Err(Error::internal("the query of metrics is not a SELECT")),
    }
}

pub(crate) fn list_expressions(select: &mut Select) -> impl Iterator<Item = &mut Expr> {
    select.projection.iter_mut().filter_map(|item| match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    })
}

impl Clauses {
    /// `text` is the view's query, perhaps with qualified names.
    pub(crate) fn read(ctx: &QueryContext, view: &ViewDef, text: &str) -> Result<Clauses> {
        let (metrics, mut query) = (Metrics::of(&ctx.snapshot.catalog, view)?, parser::query(text)?);
        let (select, aggregates) = (find_select(&mut query)?, Aggregates::of(&ctx.snapshot.catalog)?);
        let names = view.columns.iter().map(|(name, _)| name.clone());
        let mut columns = Vec::from_iter(names.zip(list_expressions(select).map(|expr| expr.clone())));
        let inlined = columns[metrics.dimensions.len()..].to_vec();
        let measures = Vec::from_iter(inlined.iter().map(|(name, formula)| (name.as_str(), formula)));
        for (_, formula) in &mut columns[metrics.dimensions.len()..] {
            fold_measures(&aggregates, formula, &measures)?;
        }
        let mut tables = Vec::new();
        for table in &select.from {
            tables.push(table.relation.to_string());
            tables.extend(table.joins.iter().map(|join| match join.join_operator {
                JoinOperator::Left(_) => join.to_string().trim_start().replacen("LEFT ", "", 1),
                _ => join.to_string().trim_start().to_string(),
            }));
        }
        Ok(Clauses { metrics, tables, condition: select.selection.take(), columns })
    }

    /// The statement, from its ON to its end.
    pub(crate) fn write(&self) -> String {
        let appearances = self.metrics.dimensions.iter().chain(&self.metrics.measures);
        let fields = Vec::from_iter(self.columns.iter().zip(appearances).map(write_field));
        let (dimensions, measures) = fields.split_at(self.metrics.dimensions.len());
        let (time, dimensions) = dimensions.split_at(usize::from(self.metrics.has_time));
        let mut lines = self.tables.clone();
        lines.extend(self.condition.iter().map(|condition| format!("WHERE {condition}")));
        lines.extend(time.iter().map(|time| format!("TIME {time}")));
        for (word, list) in [("DIMENSIONS", dimensions), ("MEASURES", measures)] {
            lines.extend((!list.is_empty()).then(|| format!("{word} (\n    {})", list.join(",\n    "))));
        }
        marks::shown(&format!("ON {}", lines.join("\n  ")))
    }
}

fn write_field(((name, expr), appearance): (&(String, Expr), &Appearance)) -> String {
    let is_column = matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_));
    let mut words = vec![expr.to_string()];
    words.extend((!is_column || column_name(expr) != *name).then(|| format!("AS {}", quote_ident(name))));
    words.extend(appearance.format.iter().map(|format| format!("FORMAT {}", literal(format))));
    words.extend(appearance.label.iter().map(|label| format!("LABEL {}", literal(label))));
    words.join(" ")
}

/// A dump creates the view, and this statement then makes it metrics.
pub(crate) fn list_dumped_statements(ctx: &QueryContext, view: &ViewDef) -> Result<Vec<DumpedStatement>> {
    if !ctx.snapshot.catalog.is_metrics(view.id) {
        return Ok(Vec::new());
    }
    let (name, clauses) = (relation_shown(ctx, view.id.0), Clauses::read(ctx, view, &view.query)?);
    let sql = format!("CREATE OR REPLACE METRICS {name} {}", clauses.write());
    Ok(vec![DumpedStatement { sql, search_path: view.search_path.clone() }])
}
