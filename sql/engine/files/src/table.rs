//! Files as a relation: which files, which columns they have together, and their rows as a plan reads them.
//!
//! 1. [`FileTable::open`] lists the files and samples each of them, while the statement is planned.
//! 2. Columns are matched by name. All files must have the same ones, or with `union_by_name` each may lack some.
//! 3. A scan reads each file on a blocking thread. Columns that the query does not name are not converted.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::Result as DfResult;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, TableType};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::streaming::{PartitionStream, StreamingTableExec};
use datafusion::sql::sqlparser::ast::ColumnDef;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_context::session_handle::SessionHandle;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_storage::cluster::run_blocking;
use sightline_syntax::file_call::Function;
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use tokio::sync::mpsc;

use crate::call::Call;
use crate::detect::FileColumn;
use crate::evidence::is_number_type;
use crate::share::{Piece, Slice};
use crate::source::{Options, Source};
use crate::{Root, warning};

/// Batches that wait to be taken.
const BATCHES_AHEAD: usize = 2;

/// What reading needs from the statement.
#[derive(Clone)]
pub(crate) struct ReadContext {
    pub(crate) style: Style,
    /// The most bytes of a line.
    pub(crate) line_max: usize,
    session: SessionHandle,
}

impl ReadContext {
    pub(crate) fn new(ctx: &QueryContext) -> ReadContext {
        let style = Style { now_us: Some(ctx.now_us), ..ctx.settings.style().clone() };
        ReadContext { style, line_max: ctx.memory.line_max(), session: ctx.limits.clone() }
    }

    pub(crate) fn warn(&self, notice: Notice) {
        self.session.push_notice_once(notice);
    }
}

impl std::fmt::Debug for ReadContext {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ReadContext").finish_non_exhaustive()
    }
}

/// Sends the warnings of detection. This happens during planning, so that they also explain an error such as `sum(text)`.
pub(crate) fn report_guesses(ctx: &QueryContext, files: &[Source], columns: &[FileColumn]) {
    let Some(first) = files.first() else { return };
    let place = if files.len() == 1 { first.label.clone() } else { format!("one of {} files", files.len()) };
    let of_columns = columns.iter().filter_map(|c| c.evidence.explain(&c.name, &c.ty, c.inferred, first.unit()));
    let of_files = files.iter().flat_map(|file| file.warnings.iter().cloned()).take(20);
    for notice in of_files.chain(of_columns.map(|notice| notice.detail(format!("Found in {place}.")))) {
        ctx.limits.push_notice_once(notice);
    }
}

/// One call's files.
#[derive(Clone, Debug)]
pub(crate) struct FileTable {
    pub(crate) detector: Arc<Detector>,
    pub(crate) columns: Vec<FileColumn>,
    pub(crate) schema: SchemaRef,
    pub(crate) files: Vec<Input>,
    pub(crate) context: ReadContext,
}

#[derive(Clone, Debug)]
pub(crate) struct Input {
    pub(crate) piece: Piece,
    /// None in a share of another node's relation. The file is then sampled when it is read.
    pub(crate) source: Option<Arc<Source>>,
}

impl From<Source> for Input {
    fn from(source: Source) -> Input {
        Input { piece: Piece { path: source.path.clone(), slice: None }, source: Some(Arc::new(source)) }
    }
}

/// What a call says about each of its files.
#[derive(Debug)]
pub(crate) struct Detector {
    root: Root,
    pub(crate) call: Call,
    pub(crate) options: Options,
    declared: Option<Vec<(String, SqlType)>>,
}

impl Detector {
    pub(crate) fn new(ctx: &QueryContext, root: Root, call: Call, options: Options) -> Result<Detector> {
        let declared = call.option("columns").map(|text| parse_columns(ctx, &call, text)).transpose()?;
        Ok(Detector { root, call, options, declared })
    }

    fn detect_file(&self, path: &str) -> Result<Source> {
        Source::detect(&self.root, path, &self.call, &self.options)
    }

    fn declare_columns(&self, file: &mut Source) -> Result<()> {
        self.declared.as_ref().map_or(Ok(()), |declared| file.declare(declared, &self.call))
    }

    async fn resolve_input(self: Arc<Self>, input: Input) -> Result<(Arc<Source>, Option<Slice>)> {
        let Piece { path, slice } = input.piece;
        if let Some(source) = input.source {
            return Ok((source, slice));
        }
        run_blocking(move || {
            let mut file = self.detect_file(&path)?;
            self.declare_columns(&mut file).map(|()| (Arc::new(file), slice))
        })
        .await
    }
}

/// The relation that a call reads.
///
/// # Errors
/// 42501 without the privilege; 58P01 and others for files that cannot be read; 22P04 for what they hold.
pub fn open(ctx: &Arc<QueryContext>, call: &Call) -> Result<Arc<dyn TableProvider>> {
    authorize(&ctx.identity, Action::ReadFiles(&format!("call {}", call.function.name())))?;
    let root = Root::of(ctx);
    match call.function {
        Function::Detect => crate::preview::open(ctx, &root, call),
        _ => Ok(Arc::new(FileTable::open(ctx, root, call)?)),
    }
}

impl FileTable {
    fn open(ctx: &Arc<QueryContext>, root: Root, call: &Call) -> Result<FileTable> {
        let paths = root.list(&call.paths)?;
        let detector = Detector::new(ctx, root, call.clone(), Options::new(call, paths.len())?)?;
        let mut files = Vec::with_capacity(paths.len());
        for path in &paths {
            ctx.limits.check()?;
            files.push(detector.detect_file(path)?);
        }
        // The sample of a JSON file can show no columns although it has rows, if the columns are declared.
        let keeps_empty = detector.declared.is_some() && call.function == Function::Json;
        if files.iter().any(|file| !file.columns.is_empty()) {
            files.retain(|file| keeps_empty || !file.columns.is_empty());
        } else if let (None, Some(file)) = (&detector.declared, files.first()) {
            return Err(file.empty_error());
        }
        files.iter_mut().try_for_each(|file| detector.declare_columns(file))?;
        let by_name = call.boolean("union_by_name")?.unwrap_or(false) || call.function == Function::Json;
        let columns = unite_columns(ctx, &files, by_name)?;
        report_guesses(ctx, &files, &columns);
        let (schema, files) = (schema_of(&columns), files.into_iter().map(Input::from).collect());
        Ok(FileTable { detector: Arc::new(detector), columns, schema, files, context: ReadContext::new(ctx) })
    }
}

pub(crate) fn schema_of(columns: &[FileColumn]) -> SchemaRef {
    Arc::new(Schema::new(columns.iter().map(|c| c.ty.field(&c.name, true)).collect::<Vec<_>>()))
}

/// `columns => 'id integer, name text'`.
pub(crate) fn parse_columns(ctx: &QueryContext, call: &Call, text: &str) -> Result<Vec<(String, SqlType)>> {
    let wrong = |e: Option<Error>| {
        let error = call.invalid("columns", "takes columns as CREATE TABLE does, as in 'id integer, name text'");
        match e {
            Some(e) => error.detail(format!("{}.", e.message())),
            None => error,
        }
    };
    let parsed = sightline_syntax::parser::parse(&format!("CREATE TABLE x ({text})")).map_err(|e| wrong(Some(e)))?;
    let [statement] = parsed.as_slice() else { return Err(wrong(None)) };
    let sightline_syntax::parser::Body::CreateTable(table) = &statement.body else { return Err(wrong(None)) };
    let plain = table.constraints.is_empty() && table.columns.iter().all(|c| c.options.is_empty());
    if !plain || table.columns.is_empty() || table.query.is_some() {
        return Err(wrong(None));
    }
    let column = |c: &ColumnDef| {
        Ok((sightline_syntax::words::fold(&c.name), sightline_context::user_types::sql_type_in(ctx, &c.data_type)?))
    };
    table.columns.iter().map(column).collect()
}

/// The columns of all files together.
fn unite_columns(ctx: &QueryContext, files: &[Source], by_name: bool) -> Result<Vec<FileColumn>> {
    let mut all: Vec<FileColumn> = Vec::new();
    for (n, file) in files.iter().enumerate() {
        for column in &file.columns {
            match all.iter_mut().find(|known| known.name == column.name) {
                Some(known) => {
                    merge_column(known, column, file).into_iter().for_each(|notice| ctx.limits.push_notice_once(notice))
                }
                None if n == 0 || by_name => all.push(column.clone()),
                None => return Err(different(&files[0].path, &file.path, &column.name)),
            }
        }
        if !by_name && let Some(missing) = all.iter().find(|known| file.column(&known.name).is_none()) {
            return Err(different(&file.path, &files[0].path, &missing.name));
        }
    }
    Ok(all)
}

fn different(without: &str, with: &str, column: &str) -> Error {
    let text = format!("file \"{with}\" has a column \"{column}\" and file \"{without}\" has none");
    Error::new(SqlState::DATATYPE_MISMATCH, text).hint("With union_by_name => true what a file lacks is NULL.")
}

/// Widens a column for the values of another file. Returns a warning if only text can hold both.
fn merge_column(known: &mut FileColumn, column: &FileColumn, file: &Source) -> Option<Notice> {
    known.refused = known.refused.take().or_else(|| column.refused.clone());
    known.evidence.merge(&column.evidence);
    let (before, was_empty) = (known.ty.clone(), known.empty);
    known.empty &= column.empty;
    if known.inferred {
        known.ty = known.evidence.ty();
    } else if let Some(common) = common_type(&before, &column.ty) {
        known.ty = common;
    } else if was_empty {
        known.ty = column.ty.clone();
    } else if !column.empty {
        known.ty = SqlType::Text;
        let message = format!("column \"{}\" is read as text, because its type differs between files", known.name);
        let notice = warning(message, "Read the files separately, cast the column, and combine them with UNION ALL.");
        return Some(
            notice.detail(format!("It is {} in {}, and {before} in the files before.", column.ty, file.label)),
        );
    }
    None
}

/// The type that holds the values of both, as in a UNION.
fn common_type(a: &SqlType, b: &SqlType) -> Option<SqlType> {
    use sightline_types::sql_type::SqlType as T;
    let wider =
        |order: &[T]| Some(order[order.iter().position(|t| t == a)?.max(order.iter().position(|t| t == b)?)].clone());
    // Digits before and after the point.
    let digits = |ty: &T| match ty {
        T::SmallInt => Some((5, 0)),
        T::Integer => Some((10, 0)),
        T::BigInt => Some((19, 0)),
        T::Numeric(Some((precision, scale))) => Some((precision.cast_signed() - scale, *scale)),
        _ => None,
    };
    let ordered =
        wider(&[T::SmallInt, T::Integer, T::BigInt]).or_else(|| wider(&[T::Date, T::Timestamp, T::TimestampTz]));
    match (a, b) {
        _ if a == b => Some(a.clone()),
        _ if ordered.is_some() => ordered,
        (T::Array(a), T::Array(b)) => Some(T::Array(Box::new(common_type(a, b)?))),
        _ if !is_number_type(a) || !is_number_type(b) => None,
        (T::Real | T::Double, _) | (_, T::Real | T::Double) => Some(T::Double),
        _ => Some(T::Numeric(
            digits(a).zip(digits(b)).map(|(a, b)| ((a.0.max(b.0) + a.1.max(b.1)).cast_unsigned(), a.1.max(b.1))),
        )),
    }
}

#[async_impl]
impl TableProvider for FileTable {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Temporary
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        limit: Option<usize>,
    ) -> DfResult<Arc<dyn ExecutionPlan>> {
        let wanted = projection.cloned().unwrap_or_else(|| (0..self.columns.len()).collect());
        let columns: Arc<[FileColumn]> = wanted.iter().map(|n| self.columns[*n].clone()).collect();
        if let Some(refused) = columns.iter().find_map(|c| c.refused.as_ref()) {
            return Err(to_datafusion(Error::unsupported(format!("{refused}, which is not supported"))));
        }
        let schema = schema_of(&columns);
        let count = self.files.len().min(state.config().target_partitions()).max(1);
        let share = self.files.len().div_ceil(count).max(1);
        let part = |files: &[Input]| {
            Arc::new(Reading {
                detector: self.detector.clone(),
                files: files.to_vec(),
                columns: columns.clone(),
                schema: schema.clone(),
                context: self.context.clone(),
            }) as Arc<dyn PartitionStream>
        };
        // A node's share may have no file.
        let parts = if self.files.is_empty() { vec![part(&[])] } else { self.files.chunks(share).map(part).collect() };
        Ok(Arc::new(StreamingTableExec::try_new(schema.clone(), parts, None, [], false, limit)?))
    }
}

/// Some of the files, one after another.
#[derive(Debug)]
struct Reading {
    detector: Arc<Detector>,
    files: Vec<Input>,
    /// Those that are asked for.
    columns: Arc<[FileColumn]>,
    schema: SchemaRef,
    context: ReadContext,
}

impl PartitionStream for Reading {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, _: Arc<TaskContext>) -> SendableRecordBatchStream {
        let (root, columns, context) = (self.detector.root.clone(), self.columns.clone(), self.context.clone());
        let detector = self.detector.clone();
        let rows = futures::stream::iter(self.files.clone())
            .then(move |file| detector.clone().resolve_input(file))
            .map_ok(move |(file, slice)| stream_rows(root.clone(), file, slice, columns.clone(), context.clone()))
            .try_flatten()
            .map_err(to_datafusion);
        Box::pin(RecordBatchStreamAdapter::new(self.schema.clone(), rows))
    }
}

/// Reads the given columns of a file on a blocking thread, which stops when the stream is dropped.
pub(crate) fn stream_rows(
    root: Root,
    file: Arc<Source>,
    slice: Option<Slice>,
    columns: Arc<[FileColumn]>,
    context: ReadContext,
) -> BoxStream<'static, Result<RecordBatch>> {
    let (sender, receiver) = mpsc::channel(BATCHES_AHEAD);
    let reader = tokio::task::spawn_blocking(move || {
        file.read((&root, slice.as_ref()), &columns, schema_of(&columns), &context, &mut |batch| {
            sender.blocking_send(batch).is_ok()
        })
    });
    let batches = futures::stream::try_unfold((receiver, reader), |(mut receiver, reader)| async move {
        if let Some(batch) = receiver.recv().await {
            return Ok(Some((batch, (receiver, reader))));
        }
        // A reader that panicked must not look like the end of the file.
        reader.await.map_err(|e| Error::internal(format!("reading a file ended early: {e}")))?.map(|()| None)
    });
    batches.boxed()
}
