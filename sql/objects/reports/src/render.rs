//! Runs the blocks of a report in order, all on the statement's snapshot, and hands their results to a writer.

use std::sync::Arc;

use arrow::array::AsArray;
use sightline_chart::font::is_ideograph;
use sightline_context::catalog::rows::Value;
use sightline_context::chart_call::{self, Call, Source};
use sightline_context::object::Object;
use sightline_context::object::chart::cast_argument;
use sightline_context::query::QueryContext;
use sightline_plan::{plan_object_query, run};
use sightline_session::chart::full_name;
use sightline_session::statement::plpgsql::inside;
use sightline_syntax::parser::object::{Block, written};
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Expr};

use crate::format::{Format, ReportFile, build_file_name};
use crate::job::Job;
use crate::table::{Kind, Table, strip_offset};
use crate::text::{Fields, render_text};
use crate::words::Language;
use crate::write::{self, Writer};

/// The height of a row of charts without HEIGHT, in pixels.
const ROW_HEIGHT: u64 = 300;
/// Between the charts of a row, in pixels.
pub(crate) const CHART_GAP: f64 = 16.0;

/// What a caller chooses.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    pub(crate) format: Option<Format>,
    /// The title of the only table to write.
    pub(crate) block: Option<String>,
    pub(crate) locale: Option<String>,
    /// The id of a stored run, in place of a new rendering.
    pub(crate) run: Option<String>,
    pub(crate) arguments: Vec<(String, Option<String>)>,
}

impl Options {
    /// Sorts named values into options and the report's own arguments.
    pub(crate) fn parse(given: impl IntoIterator<Item = (String, Option<String>)>) -> Result<Options> {
        let mut options = Options::default();
        for (name, value) in given {
            match name.as_str() {
                "format" => options.format = value.as_deref().map(Format::parse).transpose()?,
                "block" => options.block = value,
                "locale" => options.locale = value,
                "run" => options.run = value,
                _ => options.arguments.push((name, value)),
            }
        }
        Ok(options)
    }
}

/// The value of a parameter in one rendering.
#[derive(Clone, Debug)]
pub(crate) struct Argument {
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) text: Option<String>,
}

/// A report whose parameters have values.
pub(crate) struct Rendering {
    pub(crate) job: Job,
    pub(crate) report: Object,
    pub(crate) arguments: Vec<Argument>,
}

/// One chart of a row, which a writer draws in the format that it needs.
pub(crate) struct Panel {
    pub(crate) chart: Object,
    /// In pixels.
    pub(crate) width: f64,
    pub(crate) height: f64,
}

pub(crate) fn find_title(report: &Object) -> &str {
    report.option("title").unwrap_or(&report.def.name)
}

impl Rendering {
    /// Evaluates the parameters once, so that all blocks see the same defaults.
    pub(crate) fn start(ctx: Arc<QueryContext>, report: Object, options: &Options) -> Result<Rendering> {
        let language = match options.locale.as_deref().or(report.option("locale")) {
            Some(locale) => Language::parse(locale)?,
            None if find_title(&report).contains(is_ideograph) => Language::Chinese,
            None => Language::English,
        };
        report.check_arguments(&Vec::from_iter(options.arguments.iter().map(|(name, _)| name.as_str())))?;
        let mut rendering = Rendering { job: Job::new(ctx, language), report, arguments: Vec::new() };
        if let Some(select) = rendering.report.select_parameters() {
            let given = options.arguments.iter().map(|(name, text)| (name.clone(), to_literal(text.as_deref())));
            let mut table = rendering.open_table(select.bound(given.collect(), false)?)?;
            let cells = table.next_row()?.into_iter().flat_map(|row| row.cells);
            let values = table.columns.iter().zip(cells);
            let arguments = values.map(|(c, text)| Argument { name: c.name.clone(), kind: c.kind, text }).collect();
            drop(table);
            rendering.arguments = arguments;
        }
        Ok(rendering)
    }

    pub(crate) fn title(&self) -> &str {
        find_title(&self.report)
    }

    /// The line below the title: the arguments, and when the data was read.
    pub(crate) fn describe(&self) -> String {
        let (language, ctx) = (self.job.language, &self.job.ctx);
        let shown = self.arguments.iter().zip(self.report.parameters()).filter_map(|(given, parameter)| {
            let Argument { name, kind, text } = given;
            let label = parameter.label.as_deref().unwrap_or(name.strip_prefix("p_").unwrap_or(name));
            let text = text.as_deref()?;
            let text = if *kind == Kind::Timestamp { strip_offset(text) } else { text };
            Some(format!("{label}{}{text}", language.pick(": ", "：")))
        });
        let local = self.job.style.zone.to_local(ctx.now_us).and_then(chrono::DateTime::from_timestamp_micros);
        let time = local.unwrap_or_default().format("%F %R");
        let generated = format!("{} {time} ({})", language.pick("Generated", "生成于"), ctx.settings.time_zone());
        Vec::from_iter(shown.chain([generated])).join("  |  ")
    }

    pub(crate) fn write_file(&self, options: &Options) -> Result<ReportFile> {
        let format = options.format.unwrap_or(Format::Pdf);
        let blocks = self.select_blocks(format, options.block.as_deref())?;
        let has_overview = blocks.iter().any(|(_, block)| matches!(block, Block::Text { .. } | Block::Charts(_)));
        let mut writer = write::open_writer(self, format, has_overview)?;
        for (number, block) in blocks {
            let context = format!("block {number} of report {}", self.report.def.name);
            self.write_block(writer.as_mut(), block).map_err(|e| match e.code() {
                // These carry details for the client, such as when to retry.
                SqlState::CONFIGURATION_LIMIT_EXCEEDED | SqlState::CANNOT_CONNECT_NOW => e,
                _ => inside(e, &context),
            })?;
        }
        let bytes = writer.finish()?;
        let name = build_file_name(&self.report.def.name, format);
        Ok(ReportFile { name, format, bytes, warnings: self.job.list_warnings() })
    }

    /// The blocks to write, with their numbers.
    fn select_blocks(&self, format: Format, title: Option<&str>) -> Result<Vec<(usize, &Block)>> {
        let mut blocks = (1..).zip(self.report.clauses.blocks());
        if title.is_none() && format != Format::Csv {
            return Ok(blocks.collect());
        }
        let is_chosen =
            |block: &Block| matches!(block, Block::Table(t) if title.is_none() || t.title.as_deref() == title);
        let found = blocks.find(|(_, block)| is_chosen(block)).ok_or_else(|| {
            let named = title.map(|title| format!(" \"{title}\"")).unwrap_or_default();
            let message = format!("report \"{}\" has no table{named}", self.report.def.name);
            let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
            match list_table_titles(&self.report) {
                titles if titles.is_empty() => error,
                titles => error.hint(format!("Its tables are {}.", titles.join(", "))),
            }
        });
        Ok(vec![found?])
    }

    fn write_block(&self, writer: &mut dyn Writer, block: &Block) -> Result<()> {
        match block {
            Block::Text { template, query } => {
                let mut fields = Fields::default();
                self.arguments.iter().for_each(|given| fields.insert(&given.name, given.kind, given.text.as_deref()));
                if let Some(query) = query {
                    fields.insert_rows(&self.job, self.open_table(self.bind_query(query)?)?)?;
                }
                writer.write_text(render_text(&self.job, template, fields)?)
            }
            Block::Charts(row) => {
                let room = writer.row_width() - CHART_GAP * (row.charts.len() - 1) as f64;
                let height = row.height.unwrap_or(ROW_HEIGHT) as f64;
                let panels = row.charts.iter().zip(row.shares()).map(|((chart, _), share)| {
                    let chart = Object::by_oid(&self.job.ctx.snapshot.catalog, chart.oid)?;
                    Ok(Panel { chart, width: (room * share).floor().max(100.0), height })
                });
                writer.write_charts(panels.collect::<Result<_>>()?)
            }
            Block::PageBreak => writer.break_page(),
            Block::Table(table) => writer.write_table(self.open_table(self.bind_query(&table.query)?)?.arrange(table)?),
        }
    }

    fn bind_query(&self, query: &str) -> Result<ast::Query> {
        let arguments = self.arguments.iter().map(|given| (given.name.clone(), to_literal(given.text.as_deref())));
        self.report.with_query(query).bound(arguments.collect(), false)
    }

    fn open_table(&self, query: ast::Query) -> Result<Table<'_>> {
        let planned = plan_object_query(&self.job.ctx, &self.report.def, query)?;
        let columns = planned.columns.clone();
        Ok(Table::new(&self.job, &columns, self.job.wait_for(run(&self.job.ctx, planned, Vec::new()))?))
    }

    /// Returns the chart in one of the formats of `chart()`, and its description.
    pub(crate) fn draw_chart(&self, panel: &Panel, format: &str) -> Result<(Vec<u8>, String)> {
        let (ctx, chart) = (&self.job.ctx, &panel.chart);
        let looks = [
            ("format", format.to_string()),
            ("width", panel.width.to_string()),
            ("height", panel.height.to_string()),
            ("scale", if format == "png" { "2" } else { "1" }.to_string()),
            ("locale", self.job.language.tag().to_string()),
            ("default_title", chart.def.name.clone()),
        ];
        let mut arguments = Vec::from_iter(looks.map(|(name, value)| (name.to_string(), chart_call::text(&value))));
        let own_locale = self.report.option("locale").or(self.title().contains(is_ideograph).then_some("zh"));
        arguments.extend(own_locale.map(|locale| (chart_call::CURRENCY_LOCALE.to_string(), chart_call::text(locale))));
        for (given, parameter) in self.arguments.iter().zip(self.report.parameters()) {
            if chart.parameters().iter().any(|own| own.name == given.name) {
                arguments.push((given.name.clone(), cast_argument(to_literal(given.text.as_deref()), &parameter.ty)?));
            }
        }
        let source = Source::Name(written(&full_name(ctx, &chart.def)));
        let call = Call { source, arguments, lines: false, alias: chart_call::alias("chart") };
        let planned = plan_object_query(ctx, &self.report.def, call.selected("image, alt_text, warnings")?)?;
        let (mut rows, mut drawn) = (self.job.wait_for(run(ctx, planned, Vec::new()))?, None);
        while let Some(batch) = self.job.next_batch(&mut rows)? {
            drawn = drawn.or(Some(batch).filter(|batch| batch.num_rows() > 0));
        }
        let row = drawn.ok_or_else(|| Error::internal("a chart returns no row"))?;
        if let Value::List(warnings) = Value::of(row.column(2), 0) {
            for warning in warnings.iter().filter_map(Value::text) {
                self.job.warn(format!("chart \"{}\": {warning}", chart.def.name));
            }
        }
        let image = arrow::compute::cast(row.column(0), &arrow::datatypes::DataType::BinaryView)?;
        let image = image.as_binary_view().value(0);
        self.job.reserve(2 * image.len())?;
        Ok((image.to_vec(), Value::of(row.column(1), 0).text().unwrap_or_default().to_string()))
    }

    pub(crate) fn draw_svg(&self, panel: &Panel) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.draw_chart(panel, "svg")?.0).into_owned())
    }
}

pub(crate) fn list_table_titles(report: &Object) -> Vec<String> {
    let find_title = |block: &Block| if let Block::Table(table) = block { table.title.clone() } else { None };
    report.clauses.blocks().iter().filter_map(find_title).collect()
}

fn to_literal(text: Option<&str>) -> Expr {
    text.map_or_else(|| Expr::value(ast::Value::Null), chart_call::text)
}
