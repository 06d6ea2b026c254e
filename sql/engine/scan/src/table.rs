//! A user's table as DataFusion sees it: the rows of one snapshot, which the value pins as long as it lives.

use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::{ScanArgs, ScanResult, Session, TableProvider};
use datafusion::common::stats::Precision;
use datafusion::common::{DFSchema, Result, Statistics};
use datafusion::execution::memory_pool::MemoryPool;
use datafusion::logical_expr::utils::conjunction;
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableType};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_plan::ExecutionPlan;
use object_store::ObjectStore;
use sightline_functions::error::to_datafusion;
use sightline_macros::{async_impl, boxed};
use sightline_storage::catalog::TableDef;
use sightline_storage::column_cache::ColumnCache;
use sightline_storage::engine::Engine;
use sightline_storage::parts::Part;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::PartStore;
use sightline_types::error::Error;
use sightline_types::ids::{ColumnId, TenantId};
use sightline_types::privileges::denied;
use sightline_types::sql_type::SqlType;

use crate::ZoneCache;
use crate::adapter::StoredColumns;
use crate::extracted::{ExtractedColumn, ExtractedColumns};
use crate::index::SCAN_ROWS_MAX;
use crate::index_conditions::{IndexConditions, KeyExpression};
use crate::meter::ReadMeter;

/// What all tables of a node share. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct TableOptions {
    /// Zone maps of hot chunks.
    pub zones: Arc<ZoneCache>,
    /// Decoded columns of parts, if they are kept.
    pub columns: Option<Arc<ColumnCache>>,
    /// Counts what scans read; none for plans that nobody runs in a statement.
    pub memory: Option<Arc<dyn MemoryPool>>,
    /// Charges it to the session.
    pub meter: Option<Arc<dyn ReadMeter>>,
    /// Knows what tables were.
    pub engine: Option<Arc<Engine>>,
}

/// One table as of one snapshot.
#[derive(Clone, Debug)]
pub struct Table {
    snapshot: Arc<TableSnapshot>,
    tenant: TenantId,
    schema: SchemaRef,
    extracted: ExtractedColumns,
    /// The keys of its indexes that the filter of its scan computes.
    key_expressions: Arc<[KeyExpression]>,
    objects: Arc<dyn ObjectStore>,
    options: TableOptions,
    /// Columns that the statement may not read.
    refused: Vec<ColumnId>,
    /// Policies or masks hide some of it from the statement.
    is_protected: bool,
}

impl Table {
    /// The rows of `snapshot`. `objects` has its parts, and must be registered with the runtime of the plans
    /// ([`register_objects`](crate::register_objects)).
    pub fn new(
        snapshot: Arc<TableSnapshot>,
        tenant: TenantId,
        objects: Arc<dyn ObjectStore>,
        options: TableOptions,
    ) -> Arc<Table> {
        let (schema, extracted) = (snapshot.schema(), ExtractedColumns::default());
        Arc::new(Table {
            snapshot,
            tenant,
            schema,
            extracted,
            key_expressions: Arc::default(),
            objects,
            options,
            refused: Vec::new(),
            is_protected: false,
        })
    }

    /// The same rows with their places, in two hidden columns.
    pub fn with_places(&self) -> Arc<Table> {
        let (snapshot, schema) = (self.snapshot.clone(), crate::with_places(&self.snapshot.schema()));
        Arc::new(Table {
            snapshot,
            tenant: self.tenant,
            schema,
            extracted: ExtractedColumns::default(),
            key_expressions: Arc::default(),
            objects: self.objects.clone(),
            options: self.options.clone(),
            refused: self.refused.clone(),
            is_protected: self.is_protected,
        })
    }

    /// Whether a scan can return paths of the column at this position.
    pub fn can_extract(&self, position: usize) -> bool {
        let columns = &self.snapshot.def.columns;
        self.schema.fields().len() == columns.len()
            && columns.get(position).is_some_and(|c| *c.ty.base() == SqlType::Jsonb && !self.refused.contains(&c.id))
    }

    /// The same rows, with these columns behind the table's own. [`can_extract`](Table::can_extract) must allow them.
    pub fn with_extracted(&self, columns: Vec<ExtractedColumn>) -> Arc<Table> {
        assert!(columns.iter().all(|column| self.can_extract(column.source)), "a path of a column that has none");
        let fields = self.schema.fields().iter().chain(columns.iter().map(|column| &column.field)).cloned();
        let schema = Arc::new(Schema::new_with_metadata(fields.collect::<Vec<_>>(), self.schema.metadata().clone()));
        Arc::new(Table {
            schema,
            extracted: ExtractedColumns::new(self.schema.fields().len(), columns),
            ..self.clone()
        })
    }

    /// Whether a scan would search indexes at all.
    pub fn may_use_indexes(&self) -> bool {
        // The bytes that a scan of a protected table reads, and its plan, would tell how many hidden rows have a value.
        !self.is_protected
            && !self.snapshot.def.indexes.is_empty()
            && self.snapshot.parts.totals().largest_rows > SCAN_ROWS_MAX
    }

    /// The same rows, for a scan whose filter has these expressions.
    pub fn with_key_expressions(&self, keys: Vec<KeyExpression>) -> Arc<Table> {
        Arc::new(Table { key_expressions: keys.into(), ..self.clone() })
    }

    /// The same rows, of which some columns may not be read: a scan that needs one fails.
    pub fn without(&self, refused: Vec<ColumnId>) -> Arc<Table> {
        Arc::new(Table { refused, ..self.clone() })
    }

    /// The same rows, for a reader who may not see all of them, or the values of their partitions.
    pub fn mark_protected(&self) -> Arc<Table> {
        Arc::new(Table { is_protected: true, ..self.clone() })
    }

    /// See [`mark_protected`](Table::mark_protected).
    pub fn is_protected(&self) -> bool {
        self.is_protected || !self.refused.is_empty()
    }

    /// The same table with other rows, which have the same definition.
    pub fn with_snapshot(&self, snapshot: Arc<TableSnapshot>) -> Arc<Table> {
        Arc::new(Table { snapshot, ..self.clone() })
    }

    /// Whether it is read as it is: no places were asked for, and no column is refused.
    pub fn is_plain(&self) -> bool {
        self.refused.is_empty() && self.schema.fields().len() == self.snapshot.def.columns.len()
    }

    /// The rows that it had at a time, in microseconds since 1970, in the columns of `def`.
    ///
    /// # Errors
    /// Those of [`Engine::as_of`].
    #[boxed]
    pub async fn as_of(&self, def: &Arc<TableDef>, at_us: i64) -> sightline_types::error::Result<Arc<Table>> {
        let Some(engine) = &self.options.engine else { return Err(Error::internal("the table has no past")) };
        let snapshot = engine.as_of(self.tenant, def, at_us).await?;
        let table = Table::new(snapshot, self.tenant, self.objects.clone(), self.options.clone());
        Ok(Arc::new(Table {
            refused: self.refused.clone(),
            is_protected: self.is_protected,
            ..Arc::unwrap_or_clone(table)
        }))
    }

    /// The snapshot it shows.
    pub fn snapshot(&self) -> &Arc<TableSnapshot> {
        &self.snapshot
    }

    /// Where its parts are.
    pub fn objects(&self) -> &Arc<dyn ObjectStore> {
        &self.objects
    }

    /// The store through which its parts are read with checks.
    pub fn part_store(&self) -> PartStore {
        let engine = self.options.engine.as_ref();
        let mut store = engine.map_or_else(|| PartStore::new(self.objects.clone()), |e| e.part_store().clone());
        store.hides_partitions = Some(self.is_protected());
        store
    }

    /// Whose table it is.
    pub fn tenant(&self) -> TenantId {
        self.tenant
    }

    fn predicate(&self, filters: &[Expr], state: &dyn Session) -> Result<Option<Arc<dyn PhysicalExpr>>> {
        let Some(predicate) = conjunction(filters.iter().cloned()) else { return Ok(None) };
        let schema = DFSchema::try_from(self.schema.clone())?;
        state.create_physical_expr(predicate, &schema).map(Some)
    }

    fn plan(
        &self,
        state: &dyn Session,
        projection: Option<&[usize]>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        self.may_read(projection, filters)?;
        crate::plan(self.request(state, projection, filters, limit)?, state)
    }

    /// Refuses to read what was not granted: the projection says which columns a query needs.
    fn may_read(&self, projection: Option<&[usize]>, filters: &[Expr]) -> Result<()> {
        if self.refused.is_empty() {
            return Ok(());
        }
        let def = &self.snapshot.def;
        let refused = |name: &str| def.column(name).is_some_and(|c| self.refused.contains(&c.id));
        let fields = self.schema.fields();
        let read = match projection {
            Some(projection) => projection.iter().any(|at| refused(fields[*at].name())),
            None => fields.iter().any(|f| refused(f.name())),
        };
        let filtered = filters.iter().any(|f| f.column_refs().into_iter().any(|c| refused(&c.name)));
        if read || filtered { Err(to_datafusion(denied("table", &def.name))) } else { Ok(()) }
    }

    /// How many rows a scan with these filters will look at, as far as zone maps tell.
    pub fn rows_left(&self, state: &dyn Session, filters: &[Expr]) -> Result<u64> {
        crate::rows_left(&self.request(state, None, filters, None)?)
    }

    /// The parts that may hold rows which pass these filters.
    pub fn kept_parts(&self, state: &dyn Session, filters: &[Expr]) -> Result<Vec<Arc<Part>>> {
        let request = self.request(state, None, filters, None)?;
        Ok(crate::kept_parts(&request, &StoredColumns::new(&self.snapshot.def)?, request.pruner().as_ref()))
    }

    fn request<'a>(
        &'a self,
        state: &dyn Session,
        projection: Option<&'a [usize]>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<crate::Request<'a>> {
        let indexes = self.options.engine.as_deref().filter(|_| self.may_use_indexes()).map(Engine::indexes);
        Ok(crate::Request {
            snapshot: &self.snapshot,
            schema: &self.schema,
            extracted: &self.extracted,
            store: self.part_store(),
            zones: &self.options.zones,
            columns: self.options.columns.as_ref(),
            indexes,
            index_conditions: match indexes {
                Some(_) => IndexConditions::find(&self.snapshot.def, &self.key_expressions, filters, state)?,
                None => IndexConditions::default(),
            },
            memory: self.options.memory.as_ref(),
            meter: self.options.meter.as_ref(),
            projection,
            predicate: self.predicate(filters, state)?,
            limit,
        })
    }
}

#[async_impl]
impl TableProvider for Table {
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
        self.plan(state, projection.map(Vec::as_slice), filters, limit)
    }

    async fn scan_with_args<'a>(&self, state: &dyn Session, args: ScanArgs<'a>) -> Result<ScanResult> {
        let filters = args.filters().unwrap_or_default();
        self.plan(state, args.projection(), filters, args.limit()).map(ScanResult::new)
    }

    /// Filters come down so that parts can be left out; rows are filtered above, or in the leaf after push-down.
    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        Ok(vec![TableProviderFilterPushDown::Inexact; filters.len()])
    }

    fn statistics(&self) -> Option<Statistics> {
        let rows = usize::try_from(self.snapshot.rows()).ok()?;
        Some(Statistics::new_unknown(&self.schema).with_num_rows(Precision::Exact(rows)))
    }
}
