//! From rows of a source to rows of a table.

use sightline_context::protect::policy::{self, Command};
use sightline_context::protect::privacy::check_unbound;
use sightline_plan::protect::check::{RowCheck, Subject};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, RecordBatch, RecordBatchOptions, new_null_array};
use arrow::compute::kernels::zip::zip;
use arrow::compute::{and, cast, filter_record_batch, is_null};
use arrow::datatypes::{DataType, Schema, SchemaRef};
use datafusion::common::{Column, DFSchema};
use datafusion::execution::memory_pool::MemoryReservation;
use datafusion::logical_expr::{Expr, ExprSchemable};
use datafusion::physical_plan::PhysicalExpr;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use parking_lot::Mutex;
use sightline_context::error::from_datafusion;
use sightline_context::masking::{conceal_error, list_hidden};
use sightline_context::partition::{self, KeyPart};
use sightline_context::protect::Readers;
use sightline_context::query::{PlanScope, QueryContext};
use sightline_context::sequence;
use sightline_functions::comparable::one_nan;
use sightline_plan::destination::RowMapping;
use sightline_plan::{DomainChecks, assignment_cast, column_default, compile, evaluate, plan_expr, plan_table_expr};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser;
use sightline_types::codec::array::check_nesting;
use sightline_types::codec::{Cells, Style};
use sightline_types::column::Column as ResultColumn;
use sightline_types::error::{Error, Object, Result, SqlState};
use sightline_types::ids::{ColumnId, SequenceId, TableId};
use sightline_types::sql_type::SqlType;

use super::expect::{EnforcedRule, compile_enforced};
use super::generated::Generated;
use super::route::{Router, Routing};

/// Bytes of one value that an error shows.
const SHOWN_MAX: usize = 64;

/// Makes rows of a table of the rows of a source.
pub(crate) struct Shape {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    schema: SchemaRef,
    /// What fills each column of the table.
    fills: Vec<Fill>,
    /// By position, the defaults of columns that the source has, once a row omits them.
    defaults: HashMap<usize, Fill>,
    policies: Option<Box<RowCheck>>,
    checks: Vec<Check>,
    skips_unvalidated: bool,
    expectations: Vec<EnforcedRule>,
    /// By position of the column.
    domains: Vec<(usize, DomainChecks)>,
    /// Rows it does not hold for are left out.
    filter: Option<Arc<dyn PhysicalExpr>>,
    generated: Generated,
    /// Set for a table of a partition tree.
    partitions: Option<Box<Partitions>>,
    /// The columns of the last batch, and how each is cast to its target; none needs no cast.
    known: Option<(SchemaRef, Casts)>,
    /// Whether a default, a check or a generated column needs the session.
    reads_session: bool,
}

/// For each proposed row, the stored row with its key.
pub(crate) struct StoredRows {
    pub(crate) is_found: BooleanArray,
    /// All columns of the table. They are NULL where no row was found.
    pub(crate) columns: Vec<ArrayRef>,
    pub(crate) memory: Arc<MemoryReservation>,
}

impl StoredRows {
    pub(crate) fn slice(&self, start: usize, count: usize) -> StoredRows {
        let columns = self.columns.iter().map(|column| column.slice(start, count)).collect();
        StoredRows { is_found: self.is_found.slice(start, count), columns, memory: self.memory.clone() }
    }
}

struct Partitions {
    router: Router,
    /// The checks of partitions that have more constraints than the table, once a row needs them.
    leaves: Mutex<HashMap<TableId, Shape>>,
}

/// For each column its cast; none needs no cast.
type Casts = Vec<Option<Arc<dyn PhysicalExpr>>>;

enum Fill {
    /// The source's column at this position.
    Source(usize),
    /// A default that is the same for the whole statement.
    Constant(ScalarValue),
    /// A default worked out for each row, like `random()`.
    Each(Arc<dyn PhysicalExpr>),
    /// Numbers of a sequence.
    Sequence(SequenceId, SqlType),
}

struct Check {
    name: String,
    is_validated: bool,
    holds: Arc<dyn PhysicalExpr>,
}

impl Shape {
    /// For rows whose columns go to these positions of the table's columns.
    ///
    /// # Errors
    /// Those of a DEFAULT or CHECK that no longer plans.
    pub(crate) fn new(ctx: &Arc<QueryContext>, table: &Arc<TableDef>, targets: Vec<usize>) -> Result<Shape> {
        Shape::with_policies(ctx, table, targets, &[Command::Insert])
    }

    /// As [`new`](Shape::new), for rows that must pass the row policies of these commands and not those of INSERT.
    ///
    /// # Errors
    /// The same.
    pub(crate) fn with_policies(
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        targets: Vec<usize>,
        commands: &[Command],
    ) -> Result<Shape> {
        Shape::build(ctx, table, &targets, &[], commands)
    }

    /// The shape that [`to_mapping`](Shape::to_mapping) has described.
    ///
    /// # Errors
    /// As for [`new`](Shape::new).
    pub(super) fn from_mapping(ctx: &Arc<QueryContext>, mapping: &RowMapping) -> Result<Shape> {
        Shape::build(ctx, &mapping.table, &mapping.targets, &mapping.constants, &[])
    }

    /// None unless another node can make and check the rows, which has neither the session nor the rows of other tables.
    ///
    /// # Errors
    /// XX001 if the definition of a partition is damaged.
    pub(super) fn to_mapping(
        &self,
        columns: &Arc<[ResultColumn]>,
        sources: &[ResultColumn],
    ) -> Result<Option<RowMapping>> {
        let has_sequence = self.fills.iter().any(|fill| matches!(fill, Fill::Sequence(..)));
        let has_rules = self.policies.is_some() || self.filter.is_some() || !self.expectations.is_empty();
        // The checks of partitions are planned only when a row needs them, so it is not known what they read.
        let below = partition::list_descendants(&self.ctx.snapshot, self.table.id)?;
        let has_leaf_checks = below.iter().any(|leaf| has_more_checks(&leaf.table, &self.table));
        if self.reads_session || has_sequence || has_rules || has_leaf_checks {
            return Ok(None);
        }
        let find_target = |n| self.fills.iter().position(|fill| matches!(fill, Fill::Source(source) if *source == n));
        let constant = |fill: &Fill| if let Fill::Constant(value) = fill { Some(value.clone()) } else { None };
        Ok(Some(RowMapping {
            table: self.table.clone(),
            columns: columns.clone(),
            sources: sources.to_vec(),
            targets: (0..sources.len()).map(|n| find_target(n).unwrap_or(usize::MAX)).collect(),
            constants: self.fills.iter().map(constant).collect(),
        }))
    }

    /// The first row of a batch that [`apply`](Shape::apply) refuses, and why.
    pub(super) fn find_first_wrong(&mut self, batch: &RecordBatch) -> Option<(usize, Error)> {
        let (mut from, mut to) = (0, batch.num_rows());
        while to - from > 1 {
            let middle = from + (to - from) / 2;
            if self.apply(batch.slice(from, middle - from)).is_err() { to = middle } else { from = middle }
        }
        let wrong = self.apply(batch.slice(from, to - from)).err()?;
        Some((from, wrong))
    }

    /// `constants` are by position, and replace defaults.
    fn build(
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        targets: &[usize],
        constants: &[Option<ScalarValue>],
        commands: &[Command],
    ) -> Result<Shape> {
        // A unique violation would reveal that a person is in the table.
        check_unbound(ctx, table.id)?;
        let (mut fills, tracker) = (Vec::with_capacity(table.columns.len()), ctx.track_plan());
        for (position, column) in table.columns.iter().enumerate() {
            if let Some(Some(value)) = constants.get(position) {
                fills.push(Fill::Constant(value.clone()));
                continue;
            }
            if column.generated.is_some() {
                // It is computed of the others.
                fills.push(Fill::Constant(sightline_functions::input::null(&column.ty)?));
                continue;
            }
            let source = targets.contains(&position);
            if let Some(id) = if source { None } else { sequence::filling(ctx, column)? } {
                fills.push(Fill::Sequence(id, column.ty.clone()));
                continue;
            }
            fills.push(match (targets.iter().position(|t| *t == position), &column_default(ctx, column)) {
                (Some(source), _) => Fill::Source(source),
                (None, Some(text)) => default_fill(ctx, text, &column.ty, &column.name)?,
                (None, None) => Fill::Constant(sightline_functions::input::null(&column.ty)?),
            });
        }
        let checks = checks(ctx, table)?;
        let expectations = match commands {
            [] => Vec::new(),
            _ => compile_enforced(ctx, table, commands.contains(&Command::Update))?,
        };
        let mut domains = Vec::new();
        for (position, column) in table.columns.iter().enumerate() {
            domains.extend(DomainChecks::of(ctx, &column.ty)?.map(|checks| (position, checks)));
        }
        let generated = Generated::of(ctx, table)?;
        let reads_session = tracker.find_scope() == PlanScope::Session;
        let router = Router::new(ctx, table)?;
        if router.is_some() && !commands.is_empty() {
            partition::check_readable(ctx, table, &Readers::new(&ctx.identity))?;
        }
        Ok(Shape {
            partitions: router.map(|router| Box::new(Partitions { router, leaves: Mutex::default() })),
            ctx: ctx.clone(),
            table: table.clone(),
            schema: ctx.schema_of(table),
            fills,
            defaults: HashMap::new(),
            policies: RowCheck::new(ctx, table, commands, Subject::NewRow)?,
            checks,
            skips_unvalidated: false,
            expectations,
            domains,
            filter: None,
            generated,
            known: None,
            reads_session,
        })
    }

    pub(super) fn skip_unvalidated_checks(&mut self, changed: &[ColumnId]) {
        self.skips_unvalidated = true;
        self.domains.retain(|(position, _)| changed.contains(&self.table.columns[*position].id));
    }

    /// Leaves out rows that a condition over the table's columns does not hold for (COPY … WHERE).
    ///
    /// # Errors
    /// Those of planning it; 42804 if it is no condition.
    pub(crate) fn filter(&mut self, condition: &ast::Expr) -> Result<()> {
        let schema = DFSchema::try_from(self.schema.as_ref().clone()).map_err(from_datafusion)?;
        let planned = plan_table_expr(&self.ctx, condition, &schema, &self.table)?;
        let ty = SqlType::of_field(&planned.to_field(&schema).map_err(from_datafusion)?.1);
        if !matches!(ty, SqlType::Boolean | SqlType::Unknown) {
            let text = format!("argument of WHERE must be type boolean, not type {ty}");
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
        }
        self.filter = Some(compile(&self.ctx, planned, &schema)?);
        Ok(())
    }

    /// The rows in the table's columns, checked.
    ///
    /// # Errors
    /// 22003, 22001, 23502, 23514, 42804.
    pub(crate) fn apply(&mut self, batch: RecordBatch) -> Result<RecordBatch> {
        let sources = self.cast_sources(&batch)?;
        self.complete(&sources, batch.num_rows())
    }

    /// As [`apply`](Shape::apply), where a NULL stands for an omitted value. That is taken from the stored row if there is one, and
    /// is otherwise the default.
    pub(crate) fn apply_sparse(
        &mut self,
        batch: &RecordBatch,
        stored: Option<&StoredRows>,
        is_screened: bool,
    ) -> Result<RecordBatch> {
        // A screen can make a dead letter of the row, which must not have stored values that the role cannot see.
        let conceals = is_screened && self.hides_values();
        let (sources, rows) = (self.cast_sources(batch)?, batch.num_rows());
        let mut columns = self.fill_columns(&sources, rows)?;
        for (at, (column, values)) in self.table.columns.iter().zip(&mut columns).enumerate() {
            let is_omitted = match self.fills[at] {
                Fill::Source(_) if values.null_count() == 0 => continue,
                Fill::Source(_) => Some(is_null(values)?),
                _ if conceals => continue,
                _ => None,
            };
            if let Some(is_omitted) = &is_omitted
                && let Some(text) = column_default(&self.ctx, column)
            {
                if let Entry::Vacant(entry) = self.defaults.entry(at) {
                    entry.insert(default_fill(&self.ctx, &text, &column.ty, &column.name)?);
                }
                let defaults = in_type(self.fill_column(&self.defaults[&at], &[], rows)?, values.data_type())?;
                *values = zip(is_omitted, &defaults, &*values)?;
            }
            if let Some(StoredRows { is_found, columns: old, .. }) = stored {
                let is_kept =
                    is_omitted.map_or_else(|| Ok(is_found.clone()), |is_omitted| and(&is_omitted, is_found))?;
                let old = if conceals { new_null_array(values.data_type(), rows) } else { old[at].clone() };
                *values = zip(&is_kept, &in_type(old, values.data_type())?, &*values)?;
            }
        }
        self.checked(columns, rows)
    }

    fn cast_sources(&mut self, batch: &RecordBatch) -> Result<Vec<ArrayRef>> {
        let casts = self.casts(&batch.schema())?;
        let sources = batch.columns().iter().zip(casts).map(|(column, cast)| match cast {
            None => Ok(column.clone()),
            Some(cast) => evaluated(cast.as_ref(), batch),
        });
        sources.collect()
    }

    fn fill_columns(&self, sources: &[ArrayRef], rows: usize) -> Result<Vec<ArrayRef>> {
        let fills = self.fills.iter().zip(self.schema.fields());
        fills.map(|(fill, field)| in_type(self.fill_column(fill, sources, rows)?, field.data_type())).collect()
    }

    fn fill_column(&self, fill: &Fill, sources: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        match fill {
            Fill::Source(position) => Ok(sources[*position].clone()),
            Fill::Constant(value) => value.to_array_of_size(rows).map_err(from_datafusion),
            Fill::Each(expr) => {
                let options = RecordBatchOptions::new().with_row_count(Some(rows));
                evaluated(
                    expr.as_ref(),
                    &RecordBatch::try_new_with_options(Arc::new(Schema::empty()), vec![], &options)?,
                )
            }
            Fill::Sequence(id, ty) => sequence::column(&self.ctx, *id, rows, ty),
        }
    }

    /// As [`apply`](Shape::apply), for columns that have the types of those that they go to.
    ///
    /// # Errors
    /// 22003, 22001, 23502, 23514.
    pub(crate) fn complete(&self, sources: &[ArrayRef], rows: usize) -> Result<RecordBatch> {
        let columns = self.fill_columns(sources, rows)?;
        let Some(filter) = &self.filter else { return self.checked(columns, rows) };
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let whole = RecordBatch::try_new_with_options(self.schema.clone(), columns, &options)?;
        let wanted = evaluated(filter.as_ref(), &whole)?;
        let Some(wanted) = wanted.as_boolean_opt() else {
            return Err(Error::internal("a condition is not boolean"));
        };
        let left = filter_record_batch(&whole, wanted)?;
        self.checked(left.columns().to_vec(), left.num_rows())
    }

    /// Checks columns that are already in the table's types, generated ones computed.
    ///
    /// # Errors
    /// 23502, 23514, 42501 from a row policy, those of generated columns.
    pub(crate) fn checked(&self, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch> {
        self.check_rows(columns, rows).map_err(|error| conceal_error(&self.ctx, &self.table, error))
    }

    fn check_rows(&self, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch> {
        // Binary formats can bring a NaN with any bits.
        let mut columns = Vec::from_iter(columns.into_iter().map(one_nan));
        self.generated.compute(&mut columns, rows)?;
        for (position, domain) in &self.domains {
            domain.check(&columns[*position])?;
        }
        self.policies.as_ref().map_or(Ok(()), |policies| policies.check(&columns))?;
        if let Some((column, row)) = first_null(&self.table, &columns) {
            let text = format!(
                "null value in column \"{column}\" of relation \"{}\" violates not-null constraint",
                self.table.name
            );
            let object = Object { column: Some(column.to_string()), ..self.object() };
            let error = Error::new(SqlState::NOT_NULL_VIOLATION, text).object(object);
            return Err(self.with_row(error, &columns, row)?);
        }
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let batch = RecordBatch::try_new_with_options(self.schema.clone(), columns, &options)?;
        for check in self.checks.iter().filter(|check| check.is_validated || !self.skips_unvalidated) {
            if let Some(row) = first_failing(check.holds.as_ref(), &batch)? {
                let text = format!(
                    "new row for relation \"{}\" violates check constraint \"{}\"",
                    self.table.name, check.name
                );
                let object = Object { constraint: Some(check.name.clone()), ..self.object() };
                let error = Error::new(SqlState::CHECK_VIOLATION, text).object(object);
                return Err(self.with_row(error, batch.columns(), row)?);
            }
        }
        if let Some(partitions) = self.partitions.as_ref().filter(|_| rows > 0) {
            self.check_partitions(partitions, &batch)?;
        }
        self.expectations.iter().try_for_each(|rule| self.check_expectation(rule, &batch))?;
        Ok(batch)
    }

    fn check_expectation(&self, rule: &EnforcedRule, batch: &RecordBatch) -> Result<()> {
        let Some(row) = first_failing(rule.holds.as_ref(), batch)? else { return Ok(()) };
        let text = format!("new row for relation \"{}\" violates expectation \"{}\"", self.table.name, rule.name);
        let object = Object { constraint: Some(rule.name.clone()), ..self.object() };
        let mut error = Error::new(SqlState::CHECK_VIOLATION, text).object(object);
        if let Some(hint) = rule.hint {
            error = error.hint(hint);
        }
        Err(self.with_row(error, batch.columns(), row)?)
    }

    /// Checks that each row has a partition, and meets that partition's own constraints.
    fn check_partitions(&self, partitions: &Partitions, batch: &RecordBatch) -> Result<()> {
        let leaves = match partitions.router.route(batch)? {
            Routing::Leaves(leaves) => leaves,
            Routing::Outside(row) => {
                let text = format!("new row for relation \"{}\" violates partition constraint", self.table.name);
                let error = Error::new(SqlState::CHECK_VIOLATION, text).object(self.object());
                return Err(self.with_row(error, batch.columns(), row)?);
            }
            Routing::Unplaced(table, key, values) => return Err(self.refuse_unplaced(&table, &key, &values)?),
        };
        let mut shapes = partitions.leaves.lock();
        for (leaf, rows) in leaves.iter().filter(|(leaf, _)| has_more_checks(leaf, &self.table)) {
            let shape = match shapes.entry(leaf.id) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    let shape = Shape::with_policies(&self.ctx, leaf, (0..leaf.columns.len()).collect(), &[])?;
                    // The values have passed their domains already.
                    new.insert(Shape {
                        partitions: None,
                        domains: Vec::new(),
                        skips_unvalidated: self.skips_unvalidated,
                        ..shape
                    })
                }
            };
            let columns = leaf.columns.iter().filter_map(|column| rows.column_by_name(&column.name).cloned());
            shape.checked(columns.collect(), rows.num_rows()).map_err(|e| match self.hides_values() {
                true => Error::new(e.code(), e.message()),
                false => e,
            })?;
        }
        Ok(())
    }

    fn refuse_unplaced(&self, table: &TableDef, key: &[KeyPart], values: &[(ArrayRef, SqlType)]) -> Result<Error> {
        let text = format!("no partition of relation \"{}\" found for row", table.name);
        let object = Object { table: Some(table.name.clone()), ..self.object() };
        let error = Error::new(SqlState::CHECK_VIOLATION, text).object(object);
        if self.hides_values() {
            return Ok(error);
        }
        let shown = values.iter().map(|(value, ty)| show_value(value, ty, self.ctx.settings.style()));
        let (key, shown) =
            (sightline_system::partition::describe_parts(table, key), shown.collect::<Result<Vec<_>>>()?);
        Ok(error.detail(format!("Partition key of the failing row contains ({key}) = ({}).", shown.join(", "))))
    }

    fn hides_values(&self) -> bool {
        policy::is_active(&self.ctx, &self.table, &self.ctx.identity) || !list_hidden(&self.ctx, &self.table).is_empty()
    }

    /// The error with the row that it is about, as far as who writes it may read the table.
    fn with_row(&self, error: Error, columns: &[ArrayRef], row: usize) -> Result<Error> {
        if policy::is_active(&self.ctx, &self.table, &self.ctx.identity) {
            return Ok(error);
        }
        let hidden = list_hidden(&self.ctx, &self.table);
        Ok(match failing_row(&self.table, columns, row, &hidden, self.ctx.settings.style())? {
            Some(detail) => error.detail(detail),
            None => error,
        })
    }

    /// The table, for an error about it.
    fn object(&self) -> Object {
        let schemas = &self.ctx.snapshot.catalog.schemas;
        let schema = schemas.values().find(|s| s.id == self.table.schema).map(|s| s.name.clone());
        Object { schema, table: Some(self.table.name.clone()), ..Object::default() }
    }

    /// How the source's columns are cast to those of the table.
    fn casts(&mut self, source: &SchemaRef) -> Result<&[Option<Arc<dyn PhysicalExpr>>]> {
        let same = |known: &SchemaRef| Arc::ptr_eq(known, source) || known.fields() == source.fields();
        if !self.known.as_ref().is_some_and(|(known, _)| same(known)) {
            let casts = self.make_casts(source)?;
            self.known = Some((source.clone(), casts));
        }
        Ok(self.known.as_ref().map(|(_, casts)| casts.as_slice()).unwrap_or_default())
    }

    fn make_casts(&self, source: &SchemaRef) -> Result<Vec<Option<Arc<dyn PhysicalExpr>>>> {
        // Names of a query's columns may repeat: positions do not.
        let fields = source.fields().iter().enumerate();
        let fields = fields.map(|(n, f)| Arc::new(f.as_ref().clone().with_name(format!("c{n}")))).collect::<Vec<_>>();
        let schema = Schema::new(fields);
        let df_schema = DFSchema::try_from(schema.clone()).map_err(from_datafusion)?;
        let mut casts = Vec::with_capacity(source.fields().len());
        for (n, field) in source.fields().iter().enumerate() {
            let target = self.fills.iter().position(|f| matches!(f, Fill::Source(s) if *s == n));
            let Some(column) = target.map(|t| &self.table.columns[t]) else {
                casts.push(None);
                continue;
            };
            let from = SqlType::of_field(field);
            // What is appended to an array has not been held against the length of its elements.
            if from == column.ty && !matches!(from, SqlType::Array(_)) && *field.data_type() == column.ty.arrow() {
                casts.push(None);
                continue;
            }
            let expr = Expr::Column(Column::new_unqualified(format!("c{n}")));
            let expr = assignment_cast(expr, &from, &column.ty, &column.name)?;
            casts.push(Some(compile(&self.ctx, expr, &df_schema)?));
        }
        Ok(casts)
    }
}

fn default_fill(ctx: &Arc<QueryContext>, text: &str, ty: &SqlType, column: &str) -> Result<Fill> {
    let ast = parser::parse_expr(text)?;
    let schema = DFSchema::empty();
    let planned = plan_expr(ctx, &ast, &schema)?;
    if !planned.is_volatile() {
        return Ok(Fill::Constant(evaluate(ctx, &ast, ty)?));
    }
    let from = SqlType::of_field(&planned.to_field(&schema).map_err(from_datafusion)?.1);
    let cast = assignment_cast(planned, &from, ty, column)?;
    Ok(Fill::Each(compile(ctx, cast, &schema)?))
}

fn checks(ctx: &Arc<QueryContext>, table: &TableDef) -> Result<Vec<Check>> {
    if table.checks.is_empty() {
        return Ok(Vec::new());
    }
    let schema = DFSchema::try_from(table.arrow_schema().as_ref().clone()).map_err(from_datafusion)?;
    let compiled = |text: &str| {
        let planned = plan_table_expr(ctx, &parser::parse_expr(text)?, &schema, table)?;
        compile(ctx, planned, &schema)
    };
    table
        .checks
        .iter()
        .map(|c| Ok(Check { name: c.name.clone(), is_validated: c.validated, holds: compiled(&c.expr)? }))
        .collect()
}

pub(super) fn evaluated(expr: &dyn PhysicalExpr, batch: &RecordBatch) -> Result<ArrayRef> {
    let value = expr.evaluate(batch).map_err(from_datafusion)?;
    value.into_array(batch.num_rows()).map_err(from_datafusion)
}

/// The array in exactly this Arrow type.
pub(super) fn in_type(array: ArrayRef, ty: &DataType) -> Result<ArrayRef> {
    if array.data_type() == ty {
        return Ok(array);
    }
    check_nesting(array.data_type(), ty)?;
    Ok(cast(&array, ty)?)
}

/// The first row where a CHECK is false; NULL is no failure.
fn first_failing(holds: &dyn PhysicalExpr, batch: &RecordBatch) -> Result<Option<usize>> {
    let result = evaluated(holds, batch)?;
    let Some(holds) = result.as_boolean_opt() else {
        return Err(Error::internal("a check constraint is not boolean"));
    };
    Ok(holds.iter().position(|row| row == Some(false)))
}

/// The first NULL that must not be: its column's name, and its row.
fn first_null<'a>(table: &'a TableDef, columns: &[ArrayRef]) -> Option<(&'a str, usize)> {
    let forbidden =
        table.columns.iter().zip(columns).filter(|(column, array)| column.not_null && array.null_count() > 0);
    let (column, array) = forbidden.into_iter().next()?;
    let row = (0..array.len()).find(|row| array.is_null(*row)).unwrap_or_default();
    Some((&column.name, row))
}

/// The DETAIL of a violated constraint, without hidden columns; none if all are.
fn failing_row(
    table: &TableDef,
    columns: &[ArrayRef],
    row: usize,
    hidden: &[ColumnId],
    style: &Style,
) -> Result<Option<String>> {
    let (mut names, mut shown) = (Vec::new(), Vec::with_capacity(columns.len()));
    for (column, array) in table.columns.iter().zip(columns).filter(|(column, _)| !hidden.contains(&column.id)) {
        names.push(column.name.as_str());
        shown.push(show_value(&array.slice(row, 1), &column.ty, style)?);
    }
    let (names, values) = (names.join(", "), shown.join(", "));
    Ok(match (hidden, shown.as_slice()) {
        ([], _) => Some(format!("Failing row contains ({values}).")),
        (_, []) => None,
        _ => Some(format!("Failing row contains ({names}) = ({values}).")),
    })
}

/// The first value of an array as an error shows it.
fn show_value(array: &ArrayRef, ty: &SqlType, style: &Style) -> Result<String> {
    let (cells, mut text) = (Cells::new(array, ty)?, Vec::new());
    if cells.is_null(0) {
        return Ok("null".to_string());
    }
    cells.write_text(0, style, &mut text);
    let text = String::from_utf8_lossy(&text);
    Ok(match text.char_indices().map(|(at, _)| at).find(|at| *at >= SHOWN_MAX) {
        Some(at) => format!("{}...", &text[..at]),
        None => text.into_owned(),
    })
}

/// Whether a partition has a CHECK or NOT NULL that a table above it lacks. It has all of that table's.
pub(crate) fn has_more_checks(partition: &TableDef, above: &TableDef) -> bool {
    let count = |table: &TableDef| table.checks.len() + table.columns.iter().filter(|column| column.not_null).count();
    count(partition) > count(above)
}
