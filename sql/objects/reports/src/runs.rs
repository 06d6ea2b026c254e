//! Reports that were rendered for a mail. Their facts and their bytes are in two internal tables, so that a listing reads no file.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryViewArray, RecordBatch};
use arrow::datatypes::{DataType, Schema};
use datafusion::common::{Result as PlanResult, ScalarValue};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, col, lit};
use sightline_context::catalog::internal::InternalTable;
use sightline_context::catalog::relation;
use sightline_context::catalog::rows::{Value, array};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_lifecycle::erasure::{FILES_TABLE, RUNS_TABLE};
use sightline_plan::{plan_internal, run};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use crate::format::{Format, ReportFile};
use crate::job::Job;
use crate::render::Options;

pub(crate) const RETENTION_DAYS: i64 = 30;
const CHUNK_BYTES: usize = 1 << 20;

pub(crate) const RELATION: &str = "report_runs";
pub(crate) const SHAPE: &str = "15721\tsys\treport_runs\tv
    run_id:text             The value for the argument `run` of `report()`.
    report_id:int8          The report's OID.
    name:text               The report's name.
    created_at:timestamptz  When the file was stored.
    role_id:int8            The OID of the role that rendered it, whose rows it contains.
    role_name:text          That role's name.
    format:text             `pdf`, `xlsx`, `csv`, `html` or `json`.
    file_name:text          The name of the file, with its extension.
    parameters:jsonb        The arguments that it was rendered with.
    bytes:int8              The size of the file.
    duration_ms:float8      The rendering time in milliseconds.
    warnings:_text          The warnings from rendering.
    channel:text            The channel of the mail.
    notification_id:text    The mail's row in `sys.notifications`.
    attached:bool           Whether the mail has the file as an attachment.";

const RUNS: InternalTable = InternalTable {
    oid: RUNS_TABLE.0,
    name: RELATION,
    columns: || {
        let relation = relation::find("sys", RELATION).expect("it is registered");
        relation.columns.iter().map(|column| (column.name, column.ty.clone())).collect()
    },
    retention: Some(("created_at", RETENTION_DAYS)),
};

const FILES: InternalTable = InternalTable {
    oid: FILES_TABLE.0,
    name: "report_files",
    columns: || {
        use SqlType::{Bytea, Integer, Text, TimestampTz};
        vec![("run_id", Text), ("created_at", TimestampTz), ("chunk", Integer), ("content", Bytea)]
    },
    retention: Some(("created_at", RETENTION_DAYS)),
};

/// A rendering that is to be stored.
pub(crate) struct NewRun<'a> {
    pub(crate) id: &'a str,
    pub(crate) report: &'a ObjectDef,
    pub(crate) file: &'a ReportFile,
    pub(crate) parameters: Value,
    pub(crate) duration_ms: f64,
    pub(crate) channel: &'a str,
    pub(crate) notification_id: &'a str,
    pub(crate) is_attached: bool,
}

pub(crate) fn build_store_ops(ctx: &QueryContext, new: NewRun<'_>) -> Result<Vec<Op>> {
    let (id, file, now_us) = (Value::from(new.id.to_string()), new.file, ctx.database.engine.clock().now_us());
    let facts = vec![
        id.clone(),
        new.report.id.0.into(),
        (&new.report.name).into(),
        now_us.into(),
        // What was rendered with one user's claims is not for the role's other sessions.
        if ctx.login().claims.is_empty() { ctx.identity.role.0 } else { 0 }.into(),
        (&ctx.identity.role_name).into(),
        file.format.extension().into(),
        (&file.name).into(),
        new.parameters,
        Value::Int(file.bytes.len() as i64),
        Value::Float(new.duration_ms),
        file.warnings.clone().into(),
        new.channel.to_string().into(),
        new.notification_id.to_string().into(),
        new.is_attached.into(),
    ];
    let count = file.bytes.len().div_ceil(CHUNK_BYTES);
    let content = Arc::new(BinaryViewArray::from_iter_values(file.bytes.chunks(CHUNK_BYTES))) as ArrayRef;
    let columns = vec![
        array(&SqlType::Text, &vec![id; count])?,
        array(&SqlType::TimestampTz, &vec![now_us.into(); count])?,
        array(&SqlType::Integer, &Vec::from_iter((0..count as i64).map(Value::Int)))?,
        arrow::compute::cast(&content, &SqlType::Bytea.arrow())?,
    ];
    let schema = Schema::new(Vec::from_iter((FILES.columns)().iter().map(|(name, ty)| ty.field(name, true))));
    let mut ops = RUNS.append(&ctx.snapshot, vec![facts], now_us)?;
    ops.extend(FILES.append_batch(&ctx.snapshot, RecordBatch::try_new(Arc::new(schema), columns)?, now_us));
    Ok(ops)
}

/// Storage drops expired rows a month at a time.
fn is_retained(ctx: &QueryContext) -> Expr {
    let oldest = ScalarValue::TimestampMicrosecond(Some(ctx.now_us - RETENTION_DAYS * US_PER_DAY), Some("UTC".into()));
    col("created_at").gt(lit(oldest))
}

/// The rows of `sys.report_runs`: a role's own runs, and those of the reports that it owns.
pub(crate) fn plan_visible_runs(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    let Some(mut runs) = RUNS.scan(ctx)?.map(|runs| runs.filter(is_retained(ctx))).transpose()? else {
        return Ok(None);
    };
    let identity = &ctx.identity;
    if !identity.superuser && !identity.owner {
        let reports = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Report);
        let owned = reports.filter(|def| def.owner == identity.role).map(|def| def.id.0).chain([0]);
        let is_owned = col("report_id").in_list(owned.map(|oid| lit(i64::from(oid))).collect(), false);
        let is_own = col("role_id").eq(lit(i64::from(identity.role.0)));
        // No condition of the query gets below a limit, where its errors would reveal other rows.
        runs = runs.filter(is_owned.or(is_own))?.limit(0, Some(u32::MAX as usize))?;
    }
    runs.build().map(Some)
}

/// A stored file for the role that rendered it. It holds that role's rows, so not even the report's owner gets it.
pub(crate) fn fetch_own_run(job: &Job, report: &ObjectDef, id: &str, options: &Options) -> Result<ReportFile> {
    if options.block.is_some() || options.locale.is_some() || !options.arguments.is_empty() {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "a stored run takes no parameters"));
    }
    let (ctx, mut condition) = (&job.ctx, col("report_id").eq(lit(i64::from(report.id.0))));
    if !ctx.login().claims.is_empty() {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "a session with claims cannot read stored runs"));
    }
    if !ctx.identity.superuser {
        condition = condition.and(col("role_id").eq(lit(i64::from(ctx.identity.role.0))));
    }
    let file = fetch_run(job, id, condition.and(is_retained(ctx)))?;
    match options.format.filter(|format| *format != file.format) {
        Some(_) => {
            let message = format!("report run \"{id}\" is stored as {}", file.format.extension());
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
        None => Ok(file),
    }
}

/// The file of a run that meets a condition, without any privilege check.
pub(crate) fn fetch_run(job: &Job, id: &str, condition: Expr) -> Result<ReportFile> {
    let missing = || {
        Error::new(SqlState::UNDEFINED_OBJECT, format!("report run \"{id}\" does not exist"))
            .hint(format!("A run is stored for {RETENTION_DAYS} days, and only the role that mailed it can read it."))
    };
    let is_run = || col("run_id").eq(lit(id));
    let facts = read_rows(job, &RUNS, |runs| {
        runs.filter(is_run().and(condition))?.project(["file_name", "format", "warnings", "bytes"].map(col))
    })?;
    let facts = facts.first().ok_or_else(missing)?;
    let [name, format, warnings, length] = [0, 1, 2, 3].map(|at| Value::of(facts.column(at), 0));
    let length = length.int().unwrap_or_default() as usize;
    job.reserve(2 * length)?;
    let batches = read_rows(job, &FILES, |files| files.filter(is_run())?.project(["chunk", "content"].map(col)))?;
    let (mut bytes, mut copied) = (vec![0; length], 0);
    for batch in &batches {
        let contents = arrow::compute::cast(batch.column(1), &DataType::BinaryView)?;
        for (row, content) in contents.as_binary_view().iter().flatten().enumerate() {
            let start = Value::of(batch.column(0), row).int().unwrap_or_default() as usize * CHUNK_BYTES;
            bytes.get_mut(start..start + content.len()).ok_or_else(missing)?.copy_from_slice(content);
            copied += content.len();
        }
    }
    if copied != length {
        return Err(missing());
    }
    let (name, format) = (name.text().unwrap_or_default().to_string(), format.text().unwrap_or_default());
    Ok(ReportFile { name, format: Format::parse(format)?, bytes, warnings: list_texts(&warnings) })
}

/// The batches that are not empty.
fn read_rows(
    job: &Job,
    table: &InternalTable,
    select: impl FnOnce(LogicalPlanBuilder) -> PlanResult<LogicalPlanBuilder>,
) -> Result<Vec<RecordBatch>> {
    let Some(scan) = table.scan(&job.ctx).map_err(from_datafusion)? else { return Ok(Vec::new()) };
    let planned = plan_internal(&job.ctx, select(scan).and_then(LogicalPlanBuilder::build).map_err(from_datafusion)?)?;
    let (mut rows, mut batches) = (job.wait_for(run(&job.ctx, planned, Vec::new()))?, Vec::new());
    while let Some(batch) = job.next_batch(&mut rows)? {
        batches.extend((batch.num_rows() > 0).then_some(batch));
    }
    Ok(batches)
}

pub(crate) fn list_texts(list: &Value) -> Vec<String> {
    let Value::List(items) = list else { return Vec::new() };
    items.iter().filter_map(Value::text).map(str::to_string).collect()
}
