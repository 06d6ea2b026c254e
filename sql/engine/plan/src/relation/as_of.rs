//! `t FOR SYSTEM_TIME AS OF time`: a table as it was.
//!
//! DataFusion's planner passes over the clause, and would answer with the rows of now. So it is taken here, wherever a
//! relation can stand: a table becomes one whose rows are looked up when its scan is planned, anything else is refused.
//!
//! The time is an expression, with `now()` or a parameter in it. It stands in the plan as a filter of the scan, [`AsOf`], so
//! that parameters get their values there as everywhere.

use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::{DataType, Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::{DFSchema, Result, exec_err};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use datafusion::logical_expr::{
    ColumnarValue, Expr, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
    TableProviderFilterPushDown, TableScanBuilder, TableSource, TableType, Volatility,
};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{TableFactor, TableVersion};
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_passes::walk::Walk;
use sightline_scan::table::Table;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_types::error::{Error, SqlState};

/// Takes the clause.
#[derive(Debug)]
pub(crate) struct Past;

impl RelationPlanner for Past {
    fn plan_relation(
        &self,
        mut relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        let TableFactor::Table { name, version, alias, .. } = &mut relation else {
            return Ok(RelationPlanning::Original(Box::new(relation)));
        };
        let Some(version) = version.take() else { return Ok(RelationPlanning::Original(Box::new(relation))) };
        let TableVersion::ForSystemTimeAsOf(time) = version else {
            return Err(to_datafusion(Error::unsupported("only FOR SYSTEM_TIME AS OF is supported")));
        };
        let (shown, alias) = (name.to_string(), alias.take());
        let time = context.sql_to_expr(time, &DFSchema::empty())?;
        let constant = !time.contains_outer()
            && !time.exists(|e| Ok(matches!(e, Expr::ScalarSubquery(_) | Expr::Exists(_) | Expr::InSubquery(_))))?;
        if !constant {
            return Err(to_datafusion(Error::unsupported("cannot use subquery or column in FOR SYSTEM_TIME AS OF")));
        }
        let refuse = || {
            let text = format!("cannot read \"{shown}\" FOR SYSTEM_TIME AS OF, as it is no table");
            to_datafusion(
                Error::unsupported(text).hint("Put the clause behind the tables that a view or a query reads."),
            )
        };
        let LogicalPlan::TableScan(scan) = context.plan(relation)? else { return Err(refuse()) };
        let as_of = ScalarUDF::from(AsOf { signature: Signature::any(1, Volatility::Volatile) }).call(vec![time]);
        let source = crate::protect::replace_rows(&scan.source, |rows| {
            Ok(provider_as_source(Arc::new(PastTable::of(rows).ok_or_else(refuse)?)))
        })?;
        let scan = TableScanBuilder::new(scan.table_name, source).with_filters(vec![as_of]).build()?;
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(LogicalPlan::TableScan(scan), alias))))
    }
}

/// Carries the time to the scan. It is volatile, so that no rule works it out.
#[derive(Debug, PartialEq, Eq, Hash)]
struct AsOf {
    signature: Signature,
}

impl ScalarUDFImpl for AsOf {
    fn name(&self) -> &'static str {
        "as_of"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> Result<ColumnarValue> {
        exec_err!("a time is for a scan")
    }
}

/// A table whose rows are those of a time that its scan is told.
#[derive(Debug)]
pub(crate) struct PastTable {
    /// As it is now.
    table: Arc<Table>,
    /// With columns that may hold NULL: they may have once.
    def: Arc<TableDef>,
    schema: SchemaRef,
}

impl PastTable {
    pub(crate) fn table_id(&self) -> sightline_types::ids::TableId {
        self.def.id
    }

    fn of(source: &Arc<dyn TableSource>) -> Option<PastTable> {
        let provider = source_as_provider(source).ok()?;
        let table = provider.downcast_ref::<Table>()?;
        let now = &table.snapshot().def;
        let nullable = |c: &ColumnDef| ColumnDef { not_null: false, ..c.clone() };
        let def = TableDef { columns: now.columns.iter().map(nullable).collect(), ..TableDef::clone(now) };
        Some(PastTable { table: Arc::new(table.clone()), schema: def.arrow_schema(), def: Arc::new(def) })
    }

    /// How many rows it has now.
    pub(crate) fn rows(&self) -> u64 {
        self.table.snapshot().rows()
    }
}

#[async_impl]
impl TableProvider for PastTable {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let (times, filters): (Vec<_>, Vec<_>) = filters.iter().cloned().partition(|f| told(f).is_some());
        let Some(at_us) = times.first().and_then(told).map(|time| microseconds(time, state)).transpose()? else {
            return exec_err!("a table as it was needs a time");
        };
        let past = self.table.as_of(&self.def, at_us).await.map_err(to_datafusion)?;
        past.scan(state, projection, &filters, limit).await
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        self.table.supports_filters_pushdown(filters)
    }
}

/// The time in the call of [`AsOf`].
fn told(filter: &Expr) -> Option<&Expr> {
    match filter {
        Expr::ScalarFunction(call) if call.func.inner().is::<AsOf>() => call.args.first(),
        _ => None,
    }
}

/// A time in microseconds since 1970.
fn microseconds(time: &Expr, state: &dyn Session) -> Result<i64> {
    let expr = state.create_physical_expr(time.clone(), &DFSchema::empty())?;
    let one = RecordBatchOptions::new().with_row_count(Some(1));
    let row = RecordBatch::try_new_with_options(Arc::new(Schema::empty()), vec![], &one)?;
    match ScalarValue::try_from_array(&expr.evaluate(&row)?.into_array(1)?, 0)? {
        ScalarValue::TimestampMicrosecond(Some(at), _) => Ok(at),
        _ => {
            let text = "the time of FOR SYSTEM_TIME AS OF must not be null";
            Err(to_datafusion(Error::new(SqlState::new("22004"), text)))
        }
    }
}
