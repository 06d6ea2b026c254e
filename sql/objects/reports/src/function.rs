//! `report('name', format => 'xlsx', parameter => value, …)` in FROM: one row with the file.

use std::fmt;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryViewArray, RecordBatch};
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder, lit};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::{Value, array};
use sightline_context::catalog::split_name;
use sightline_context::chart_call;
use sightline_context::error::from_datafusion;
use sightline_context::object::report::refuse_stored_call;
use sightline_context::object::{Object, find, find_in};
use sightline_context::query::QueryContext;
use sightline_context::registry::{Registry, SqlMacros};
use sightline_context::relation_call::{find_call, split_argument};
use sightline_plan::relation_function::{
    Feed, Input, OTHER_ARGUMENTS, Processor, RelationCall, RelationFunction, Run, Worker,
};
use sightline_syntax::walk;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, TableFactor, Visitor};

use crate::job::Job;
use crate::render::{Options, Rendering};
use crate::runs;
use crate::words::Language;

const NAME: &str = "report";

pub(crate) fn register(registry: &mut Registry) {
    let parameters = &[NAME, "format", "block", "locale", "run", OTHER_ARGUMENTS];
    RelationFunction { name: NAME, parameters, required: 1, plan: plan_call }.register(
        registry,
        "Renders a report as `pdf`, `xlsx`, `csv`, `html` or `json`. Other named arguments are its parameters. Returns \
         `content`, `mime`, `warnings` and `file_name`.",
        "CREATE REPORT squares (p_last int) AS TABLE (SELECT n, n * n AS square FROM generate_series(1, p_last) n);\n\
         SELECT file_name, length(content) FROM report('squares', format => 'xlsx', p_last => 10)",
    );
    registry.add(SqlMacros { names: &[], expand: list_called_reports });
}

/// The reports that a query names, so that CREATE can refuse to store it.
fn list_called_reports(ctx: &QueryContext, path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    struct Names(Vec<String>);
    impl Visitor for Names {
        type Break = ();

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            let first = find_call(factor).filter(|(name, _)| *name == NAME).and_then(|(_, given)| given.first());
            self.0.extend(first.and_then(split_argument).and_then(|(_, name)| chart_call::string(name)));
            ControlFlow::Continue(())
        }
    }
    let mut names = Names(Vec::new());
    let _: ControlFlow<()> = walk::tree(&*query, &mut names);
    let find_oid = |name: &String| Some(find_in(ctx, path, ObjectKind::Report, &split_name(name).ok()?).ok()?[0].id.0);
    Ok(names.0.iter().filter_map(find_oid).collect())
}

fn plan_call(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    if call.is_stored() {
        return Err(refuse_stored_call());
    }
    call.ctx.limits.0.inputs.mark_unstable();
    let (names, mut settings) = (call.list_arguments(), Vec::new());
    for name in &names {
        settings.extend(call.setting(name, &SqlType::Text)?);
    }
    let one_row = LogicalPlanBuilder::empty(true).build().map_err(from_datafusion)?;
    let processor = ReportCall { ctx: call.ctx.clone(), names };
    call.process(
        Input::new(one_row, [("one", lit(1))]),
        Vec::new(),
        settings,
        Feed::Batches { parallel: false },
        processor,
    )
}

#[derive(Clone)]
struct ReportCall {
    ctx: Arc<QueryContext>,
    /// Of the settings.
    names: Vec<String>,
}

impl fmt::Debug for ReportCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReportCall").field("names", &self.names).finish_non_exhaustive()
    }
}

pub(crate) fn text_array() -> SqlType {
    SqlType::Array(Box::new(SqlType::Text))
}

impl Processor for ReportCall {
    fn output_fields(&self, _input: &Schema) -> Result<Vec<Field>> {
        let columns = [
            ("content", SqlType::Bytea),
            ("mime", SqlType::Text),
            ("warnings", text_array()),
            ("file_name", SqlType::Text),
        ];
        Ok(columns.iter().map(|(name, ty)| ty.field(name, true)).collect())
    }

    fn start(&self, _run: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(self.clone()))
    }
}

impl Worker for ReportCall {
    fn push(&mut self, _batch: &RecordBatch, _groups: &[Range<usize>], _run: &mut Run) -> Result<()> {
        Ok(())
    }

    fn finish(&mut self, run: &mut Run) -> Result<()> {
        let values = run.settings.iter().map(|value| value.try_as_str().flatten().map(str::to_string));
        let mut given = Vec::from_iter(self.names.iter().cloned().zip(values));
        let name = given.extract_if(.., |(name, _)| name == NAME).last().and_then(|(_, name)| name);
        let name = name.ok_or_else(|| Error::new(SqlState::new("22004"), "the name of a report must not be null"))?;
        let def = find(&self.ctx, ObjectKind::Report, &split_name(&name)?)?;
        authorize(&self.ctx.identity, Action::UseObject(&def))?;
        let options = Options::parse(given)?;
        let file = match &options.run {
            Some(id) => runs::fetch_own_run(&Job::new(self.ctx.clone(), Language::English), &def, id, &options)?,
            None => Rendering::start(self.ctx.clone(), Object::load(&def)?, &options)?.write_file(&options)?,
        };
        run.reserve(file.bytes.len())?;
        run.emit(vec![
            Arc::new(BinaryViewArray::from_iter_values([&file.bytes])) as ArrayRef,
            array(&SqlType::Text, &[file.format.mime().into()])?,
            array(&text_array(), &[Value::from(file.warnings)])?,
            array(&SqlType::Text, &[file.name.into()])?,
        ])
    }
}
