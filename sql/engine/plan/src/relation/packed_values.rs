//! Plans a long VALUES list, which the parser has packed into one array literal for each column, as a table in memory.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{Field, Schema};
use datafusion::common::{Result, ScalarValue, TableReference};
use datafusion::datasource::{MemTable, provider_as_source};
use datafusion::logical_expr::LogicalPlanBuilder;
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use datafusion::sql::sqlparser::ast::{Expr, TableFactor, Value};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::parse_text;
use sightline_syntax::literal_array::VALUES_ALIAS;
use sightline_syntax::type_names::sql_type;
use sightline_types::codec::Format;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;

const BATCH_ROWS: usize = 8192;

/// The arrays of such a list.
pub(crate) fn find_arrays(factor: &TableFactor) -> Option<&[Expr]> {
    match factor {
        TableFactor::UNNEST { alias: Some(alias), array_exprs, .. } if alias.name.value == VALUES_ALIAS => {
            Some(array_exprs)
        }
        _ => None,
    }
}

/// The planner, with the settings by which literals are read.
#[derive(Debug)]
pub(crate) struct PackedValues(pub Format);

impl PackedValues {
    fn read_column(&self, array: &Expr, name: String) -> sightline_types::error::Result<(Field, ArrayRef)> {
        if let Expr::Cast { expr, data_type, .. } = array
            && let Expr::Value(literal) = expr.as_ref()
            && let Value::SingleQuotedString(text) = &literal.value
            && let ty = sql_type(data_type)?
            && let SqlType::Array(item) = &ty
            && let ScalarValue::List(list) = parse_text(&ty, text, &self.0)?
        {
            return Ok((item.field(&name, true), list.value(0)));
        }
        Err(Error::new(SqlState::new("42939"), format!("table name \"{VALUES_ALIAS}\" is reserved")))
    }
}

impl RelationPlanner for PackedValues {
    fn plan_relation(&self, relation: TableFactor, _: &mut dyn RelationPlannerContext) -> Result<RelationPlanning> {
        let Some(arrays) = find_arrays(&relation) else { return Ok(RelationPlanning::Original(Box::new(relation))) };
        let columns = (1..).zip(arrays).map(|(n, array): (usize, _)| self.read_column(array, format!("column{n}")));
        let (fields, columns): (Vec<_>, Vec<_>) = columns.collect::<Result<_, Error>>().map_err(to_datafusion)?;
        let rows = RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?;
        let slice = |start: usize| rows.slice(start, BATCH_ROWS.min(rows.num_rows() - start));
        let table =
            MemTable::try_new(rows.schema(), vec![(0..rows.num_rows()).step_by(BATCH_ROWS).map(slice).collect()])?;
        let scan =
            LogicalPlanBuilder::scan(TableReference::bare(VALUES_ALIAS), provider_as_source(Arc::new(table)), None)?;
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(scan.build()?, None))))
    }
}
