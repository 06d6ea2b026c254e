//! RETURNING with queries or parameters in its list: the written rows, and those of the other relations beside them, become relations that
//! the list is asked of. It sees the other tables as the statement does, without what it has changed.

use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::Schema;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{self, Expr, Ident, SelectItem, SetExpr};
use futures::TryStreamExt;
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_plan::{Planned, plan_query, run as run_plan};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::{Bound, Other, Returned};

/// The list, and what it is asked of.
pub(super) struct Asked {
    ctx: Arc<QueryContext>,
    items: Vec<(String, Expr)>,
    relations: Vec<Relation>,
    types: Vec<Option<SqlType>>,
    values: Vec<ScalarValue>,
}

/// Columns that belong together.
struct Relation {
    /// What it is called in the list.
    name: String,
    def: TableDef,
}

impl Asked {
    pub(super) fn plan(
        ctx: &Arc<QueryContext>,
        items: Vec<(String, Expr)>,
        (table, name): (&TableDef, &str),
        (others, sources): (&[Other], &[Column]),
        parameters: Bound<'_>,
    ) -> Result<Asked> {
        let (types, values) = match parameters {
            Bound::Types(types) => (types.to_vec(), Vec::new()),
            Bound::Values(types, values) => (types.iter().cloned().map(Some).collect(), values.to_vec()),
        };
        let mut relations = vec![Relation { name: name.to_string(), def: table.clone() }];
        for (n, (qualifier, field)) in others.iter().enumerate() {
            let name = qualifier.as_ref().map_or("\u{2}beside", |q| q.table());
            if relations.len() == 1 || relations.last().is_some_and(|last| last.name != name) {
                let def = TransientRelation::definition(name);
                relations.push(Relation { name: name.to_string(), def });
            }
            let columns = relations.last_mut().map(|last| &mut last.def.columns);
            let collation = sources.get(n).and_then(|source| source.collation);
            columns
                .into_iter()
                .for_each(|columns| columns.push(ColumnDef { collation, ..TransientRelation::column(field) }));
        }
        Ok(Asked { ctx: ctx.clone(), items, relations, types, values })
    }

    /// What it will answer, and the types of the parameters.
    ///
    /// # Errors
    /// As a select list.
    pub(super) fn described(&self) -> Result<(Arc<[Column]>, Vec<SqlType>)> {
        let planned = self.planned(&[])?.1;
        Ok((planned.columns, planned.parameters))
    }

    /// Asks the rows, which are in the columns of all relations, one relation after another.
    ///
    /// # Errors
    /// Those of the queries; 53200 without memory.
    pub(super) async fn answer(&self, kept: Returned) -> Result<Returned> {
        let (ctx, planned) = self.planned(&kept.batches)?;
        let mut returned = Returned::new(&ctx, planned.columns.clone());
        let mut rows = run_plan(&ctx, planned, self.values.clone()).await?;
        while let Some(batch) = rows.try_next().await? {
            returned.push(batch)?;
        }
        Ok(returned)
    }

    fn planned(&self, rows: &[RecordBatch]) -> Result<(Arc<QueryContext>, Planned)> {
        let mut ctx = self.ctx.clone();
        let (mut from, mut same) = (Vec::new(), Vec::new());
        let number = |relation: &Relation| format!("{}.{}", ident(&relation.name), ident(TransientRelation::NUMBER));
        let mut first = 0;
        for relation in &self.relations {
            let columns = first..first + relation.def.columns.len();
            first = columns.end;
            let part = |rows: &RecordBatch| {
                let schema = Arc::new(Schema::new(rows.schema().fields()[columns.clone()].to_vec()));
                let options = RecordBatchOptions::new().with_row_count(Some(rows.num_rows()));
                RecordBatch::try_new_with_options(schema, rows.columns()[columns.clone()].to_vec(), &options)
            };
            let rows = rows.iter().map(part).collect::<std::result::Result<Vec<_>, _>>()?;
            let (with, name) = ctx.with_given(Arc::new(TransientRelation::numbered(&relation.def, rows, None)?));
            ctx = with;
            from.push(format!("{} AS {}", ident(&name), ident(&relation.name)));
            same.push(format!("{} = {}", number(&self.relations[0]), number(relation)));
        }
        let (from, same, order) = (from.join(", "), same.join(" AND "), number(&self.relations[0]));
        let mut query = parser::query(&format!("SELECT 1 FROM {from} WHERE {same} ORDER BY {order}"))?;
        self.list(&mut query)?;
        let planned = plan_query(&ctx, &query, &self.types)?;
        Ok((ctx, planned))
    }

    fn list(&self, query: &mut ast::Query) -> Result<()> {
        let SetExpr::Select(select) = query.body.as_mut() else { return Err(Error::internal("no SELECT")) };
        let item = |(name, expr): &(String, Expr)| SelectItem::ExprWithAlias {
            expr: expr.clone(),
            alias: Ident::with_quote('"', name.clone()),
        };
        select.projection = self.items.iter().map(item).collect();
        Ok(())
    }
}
