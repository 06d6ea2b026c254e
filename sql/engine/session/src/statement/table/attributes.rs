//! The tables that hold a composite type whose attributes are added, dropped or renamed. Their rows are written anew, because
//! stored rows have their fields by name.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, RecordBatch, StructArray, new_null_array};
use arrow::datatypes::{DataType, Schema};
use sightline_context::authorize::{Action, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::masking::check_clearance;
use sightline_context::query::QueryContext;
use sightline_functions::numeric::cast_array;
use sightline_plan::plan_query;
use sightline_storage::catalog::{ColumnDef, TableDef, TableKind, TypeBody, TypeDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::user_type::TypeAction;
use sightline_syntax::parser::{self, parse_expr};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::rewrite::Rewrite;
use super::{check_views, default_text, dependent_views, retype};
use crate::session::Session;
use crate::statement::index::check_unique;

/// How the values of a composite type become those of its new definition.
#[derive(Clone, Debug)]
pub(super) struct AttributeChange {
    oid: u32,
    /// The former position of each attribute; none for a new one.
    sources: Vec<Option<usize>>,
}

impl AttributeChange {
    fn new(oid: u32, old: &[(String, SqlType)], actions: &[TypeAction]) -> AttributeChange {
        let mut fields = Vec::from_iter(old.iter().enumerate().map(|(n, (name, _))| (name, Some(n))));
        for action in actions {
            match action {
                TypeAction::AddAttribute(name, _) => fields.push((name, None)),
                TypeAction::DropAttribute { name, .. } => fields.retain(|(known, _)| *known != name),
                _ => {}
            }
        }
        AttributeChange { oid, sources: fields.into_iter().map(|(_, source)| source).collect() }
    }

    /// Gives old rows the new types of their columns.
    pub(super) fn convert_batch<'a>(
        &self,
        batch: &RecordBatch,
        columns: impl Iterator<Item = &'a ColumnDef>,
    ) -> Result<RecordBatch> {
        let (mut fields, mut arrays) = (Vec::new(), Vec::new());
        for (column, values) in columns.zip(batch.columns()) {
            fields.push(column.ty.field(&column.name, true));
            arrays.push(self.convert_values(values, &column.ty)?);
        }
        Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)?)
    }

    fn convert_values(&self, values: &ArrayRef, ty: &SqlType) -> Result<ArrayRef> {
        let nulls = values.nulls().cloned();
        Ok(match (ty.base(), ty.arrow()) {
            (SqlType::Array(item), DataType::List(field)) => {
                let lists = values.as_list::<i32>();
                Arc::new(ListArray::try_new(
                    field,
                    lists.offsets().clone(),
                    self.convert_values(lists.values(), item)?,
                    nulls,
                )?)
            }
            (SqlType::Composite(row), DataType::Struct(fields)) => {
                let columns = row.fields.iter().enumerate().map(|(n, (_, ty))| {
                    match if row.id.oid == self.oid { self.sources[n] } else { Some(n) } {
                        Some(source) => self.convert_values(values.as_struct().column(source), ty),
                        None => Ok(new_null_array(&ty.arrow(), values.len())),
                    }
                });
                Arc::new(StructArray::try_new_with_length(
                    fields,
                    columns.collect::<Result<_>>()?,
                    nulls,
                    values.len(),
                )?)
            }
            (_, wanted) if wanted == *values.data_type() => values.clone(),
            (_, wanted) => cast_array(values, &wanted).map_err(from_datafusion)?,
        })
    }
}

/// Rewrites the tables that hold a type. `before` shows them as they were, and the transaction has the type's new definition.
///
/// # Errors
/// 0A000 if a table or view cannot follow; 42501; those of a default, check or index that no longer fits.
pub(crate) async fn follow_attributes(
    session: &mut Session,
    before: &Arc<QueryContext>,
    old: &TypeDef,
    actions: &[TypeAction],
) -> Result<()> {
    let TypeBody::Composite(fields) = &old.body else { return Ok(()) };
    let (catalog, change) = (&before.snapshot.catalog, AttributeChange::new(old.id.0, fields, actions));
    let holds_type = |table: &&Arc<TableDef>| table.columns.iter().any(|column| column.ty.users().contains(&old.id.0));
    let tables = Vec::from_iter(catalog.tables.values().filter(holds_type));
    let refuse =
        |user: &str| Error::unsupported(format!("cannot alter type \"{}\" because \"{user}\" uses it", old.name));
    if let Some(table) = tables.iter().find(|table| table.kind != TableKind::Ordinary || change.sources.is_empty()) {
        return Err(refuse(&table.name));
    }
    for table in tables.iter().filter(|table| catalog.find_root(table.id) == table.id) {
        rewrite_table(session, before, table, &change).await?;
    }
    let (after, oids) = (session.context()?, Vec::from_iter(tables.iter().map(|table| table.id.0)));
    let refuse_view = |view: &ViewDef| refuse(&view.name).hint("Drop the view first, and create it again afterwards.");
    check_views(&after, &oids, refuse_view)?;
    // Under `(value).*`, a new attribute would shift the view's later columns.
    for view in dependent_views(&after, &oids) {
        if count_columns(before, &view)? != count_columns(&after, &view)? {
            return Err(refuse_view(&view));
        }
    }
    Ok(())
}

fn count_columns(ctx: &QueryContext, view: &ViewDef) -> Result<usize> {
    Ok(plan_query(&Arc::new(ctx.of_view(view)?), &parser::query(&view.query)?, &[])?.columns.len())
}

async fn rewrite_table(
    session: &mut Session,
    before: &Arc<QueryContext>,
    old: &TableDef,
    change: &AttributeChange,
) -> Result<()> {
    let allowed = authorize(&before.identity, Action::ChangeTable(old))?;
    check_clearance(before, old)?;
    let ctx = session.context()?;
    let current =
        ctx.snapshot.catalog.table(old.id).ok_or_else(|| Error::internal("the table that is altered is gone"))?;
    let mut table = TableDef { version: current.version + 1, ..TableDef::clone(current) };
    for column in &mut table.columns {
        column.missing = None;
        if let Some(default) = column.default.as_ref().filter(|_| column.ty.users().contains(&change.oid)) {
            default_text(&ctx, &parse_expr(default)?, &column.ty, &column.name)?;
        }
    }
    retype::index_types(&ctx, &mut table)?;
    session.apply(allowed, vec![Op::PutTable(table.clone())])?;
    Rewrite { reshaped: Some(change.clone()), ..Rewrite::default() }.run(session, before, allowed, old).await?;
    // Values that differed only in a dropped attribute are equal now.
    let after = session.context()?;
    for index in table.unique_indexes() {
        check_unique(&after, &table, index).await?;
    }
    Ok(())
}
