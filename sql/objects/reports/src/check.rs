//! What CREATE checks in the blocks of a report.

use std::collections::HashSet;
use std::sync::Arc;

use sightline_channels::template;
use sightline_context::object::Object;
use sightline_context::object::report::RESERVED_NAMES;
use sightline_context::query::QueryContext;
use sightline_lifecycle::statement::query::{REQUEST_OPTIONS, check_parameters, plan_own_query};
use sightline_session::chart::is_reserved;
use sightline_syntax::parser::object::{Block, Row, TableBlock};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

const BLOCKS_MAX: usize = 200;

/// Plans every query as the owner, and records what they read.
pub(crate) fn check_blocks(ctx: &QueryContext, report: &mut Object) -> Result<()> {
    let blocks = report.clauses.blocks();
    if blocks.len() > BLOCKS_MAX {
        let message = format!("a report can have at most {BLOCKS_MAX} blocks");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let mut names = report.parameters().iter().map(|parameter| parameter.name.as_str());
    if let Some(name) = names.find(|name| RESERVED_NAMES.contains(name) || is_reserved(name)) {
        let message = format!("parameter \"{name}\" has the name of an option of reports");
        return Err(Error::new(SqlState::new("42P08"), message).hint(format!("Call it p_{name}.")));
    }
    let (mut reads, mut titles, mut rows) = (Vec::new(), HashSet::new(), Vec::new());
    let mut plan = |mut part: Object| {
        let columns = plan_own_query(ctx, &mut part)?;
        check_parameters(ctx, &part, REQUEST_OPTIONS)?;
        reads.extend(part.def.reads.iter().copied());
        Ok::<_, Error>(columns)
    };
    report.select_parameters().map(&mut plan).transpose()?;
    for block in blocks {
        let columns = block.query().map(|query| plan(report.with_query(query))).transpose()?.unwrap_or_default();
        let mut names = HashSet::new();
        if let Some(Column { name, .. }) = columns.iter().find(|column| !names.insert(&column.name)) {
            let message = format!("column \"{name}\" specified more than once");
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, message).hint("Give each column its own name with AS."));
        }
        match block {
            Block::Text { template, .. } => template::check(template)?,
            Block::Charts(row) => {
                check_chart_parameters(ctx, report, row)?;
                rows.push(row.clone());
            }
            Block::Table(table) => {
                if let Some(title) = table.title.as_ref().filter(|title| !titles.insert(*title)) {
                    return Err(refuse(format!("the report has more than one table \"{title}\"")));
                }
                check_table(table, &columns)?;
            }
            Block::PageBreak => {}
        }
    }
    sightline_dashboards::check_layout(&report.def, &rows)?;
    reads.sort_unstable();
    reads.dedup();
    Arc::make_mut(&mut report.def).reads = reads;
    Ok(())
}

/// The parameters that no query, chart or text mentions. The heading would show their values as if they had filtered the report.
pub(crate) fn list_unread<'a>(ctx: &QueryContext, report: &'a Object) -> Result<Vec<&'a str>> {
    let mut unread = Vec::from_iter(report.parameters().iter().map(|parameter| parameter.name.as_str()));
    let charts = report.def.named.iter().map(|oid| Object::by_oid(&ctx.snapshot.catalog, *oid));
    for part in charts.chain(report.list_block_queries().map(Ok)) {
        let part = part?;
        let read = part.list_read_parameters()?;
        unread.retain(|name| !read.contains(name));
    }
    for block in report.clauses.blocks() {
        if let Block::Text { template, .. } = block {
            unread.retain(|name| !template.contains(name));
        }
    }
    Ok(unread)
}

fn refuse(message: String) -> Error {
    Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
}

/// A chart gets its arguments only from the report's parameters.
fn check_chart_parameters(ctx: &QueryContext, report: &Object, row: &Row) -> Result<()> {
    for (reference, _) in &row.charts {
        let chart = Object::by_oid(&ctx.snapshot.catalog, reference.oid)?;
        let mut required = chart.parameters().iter().filter(|parameter| parameter.default.is_none());
        if let Some(missing) = required.find(|needed| report.parameters().iter().all(|own| own.name != needed.name)) {
            return Err(refuse(format!("chart \"{}\" needs a value for \"{}\"", chart.def.name, missing.name))
                .hint("Give the report a parameter of that name."));
        }
    }
    Ok(())
}

fn check_table(table: &TableBlock, columns: &[Column]) -> Result<()> {
    if columns.is_empty() {
        return Err(refuse("a table of a report needs at least one column".to_string()));
    }
    let mut seen = HashSet::new();
    for name in table.groups.iter().chain(&table.totals) {
        let Some(column) = columns.iter().find(|column| column.name == *name) else {
            let known = Vec::from_iter(columns.iter().map(|column| column.name.as_str())).join(", ");
            return Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"))
                .hint(format!("The query of the table has {known}.")));
        };
        if !seen.insert(name) {
            let message = format!("column \"{name}\" appears more than once in GROUP BY and TOTAL");
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, message));
        }
        let is_number = matches!(
            column.ty.base(),
            SqlType::SmallInt
                | SqlType::Integer
                | SqlType::BigInt
                | SqlType::Real
                | SqlType::Double
                | SqlType::Numeric(_)
        );
        if table.totals.contains(name) && !is_number {
            let message = format!("TOTAL needs a number, but column \"{name}\" is of type {}", column.ty);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
    }
    Ok(())
}
