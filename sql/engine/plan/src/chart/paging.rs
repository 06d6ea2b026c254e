//! Numbers the rows of a table that is sorted, paged or pivoted. The order is total, so that pages neither repeat nor lose a row.

use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlanBuilder, SortExpr, cast};
use sightline_chart::spec::{Field, Kind};
use sightline_passes::lower::subquery_order;
use sightline_types::chart_words::Channel;
use sightline_types::sql_type::SqlType;

use super::{Lowering, is_listed, refused};

impl Lowering<'_> {
    /// Orders by the viewer's column, then as the query does, then by all columns.
    pub(super) fn rank_table(&mut self) -> Result<()> {
        let columns = Vec::from_iter(self.spec.layers.iter().filter_map(|layer| layer.field(Channel::Y)));
        let (sort, mut keys) = (self.spec.table.sort, Vec::new());
        // A pivoted table has other columns, and is sorted once they are known.
        if sort != 0 && self.spec.table.pivot.is_none() {
            let missing = || refused(format!("table_sort is {sort}, but the table has {} columns", columns.len()));
            keys.push(self.build_key(columns.get(sort.unsigned_abs() - 1).ok_or_else(missing)?, sort > 0)?);
        }
        // Filtered rows would leave gaps in the numbers.
        let filter = std::mem::take(&mut self.filters).into_iter().map(|(_, filter)| filter).reduce(Expr::and);
        let mut input = self.input.clone();
        if let Some(order) = self.spec.layers[0].field(Channel::Order) {
            keys.push(self.build_key(order, true)?);
        } else if let Some((carrying, own)) = subquery_order::carried(&input)? {
            input = carrying;
            keys.extend(own);
        }
        if !(keys.is_empty() && is_listed(&input)) {
            for column in columns {
                let key = self.build_key(column, true)?;
                if keys.iter().all(|known| known.expr != key.expr) {
                    keys.push(key);
                }
            }
        }
        if let Some(filter) = filter {
            input = LogicalPlanBuilder::from(input).filter(filter)?.build()?;
        }
        self.number_rows(input, keys)
    }

    /// NULL comes last in both directions. Labels other than enums are compared as the text that is shown, since not every type has an order.
    fn build_key(&self, field: &Field, is_ascending: bool) -> Result<SortExpr> {
        let value = self.sources[field.source].0.clone();
        let column = value.to_field(self.input.schema())?.1;
        let has_order =
            *column.data_type() == DataType::Utf8View || matches!(SqlType::of_field(&column), SqlType::Enum(_));
        let needs_text = field.kind == Kind::Category && !has_order;
        Ok(if needs_text { cast(value, DataType::Utf8View) } else { value }.sort(is_ascending, false))
    }
}
