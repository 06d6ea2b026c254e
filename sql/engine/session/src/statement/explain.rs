//! EXPLAIN: the plan as DataFusion displays it, optimised and physical; with ANALYZE run, and its metrics shown.
//! What programs read of it is in PostgreSQL's form: the [`cost`] in the first line, and FORMAT [`json`].

mod cost;
mod json;
mod write;

use sightline_context::resolve::remove_signatures;
use sightline_passes::walk::Walk;
use sightline_plan::protect::barrier::hides_figures;
use std::sync::Arc;

use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::display::DisplayableExecutionPlan;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use sightline_context::query::QueryContext;
use sightline_plan::distribute::Source;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::utility::Explain;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::cost::Cost;
use super::change::Target;
use super::set::{text_column, text_rows};
use crate::answer::Answer;
use crate::session::Session;

/// The one column that EXPLAIN answers.
pub(crate) fn columns(explain: &Explain) -> Arc<[Column]> {
    let ty = if option(explain, "format") == Some("json") { SqlType::Json } else { SqlType::Text };
    [Column { ty, ..text_column("QUERY PLAN") }].into()
}

/// What was last said of an option.
fn option<'a>(explain: &'a Explain, name: &str) -> Option<&'a str> {
    explain.options.iter().rfind(|(said, _)| said == name)?.1.as_deref()
}

pub(super) async fn run(
    session: &mut Session,
    explain: &Explain,
    types: &[SqlType],
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    for (name, value) in &explain.options {
        match (name.as_str(), value.as_deref()) {
            ("costs" | "buffers" | "timing" | "summary" | "wal" | "settings" | "generic_plan", _) => {}
            ("format", Some("text" | "json")) => {}
            ("format", Some(format)) if !matches!(format, "xml" | "yaml") => {
                let text = format!("unrecognized value for EXPLAIN option \"format\": \"{format}\"");
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
            }
            ("format", Some(format)) => {
                return Err(Error::unsupported(format!("EXPLAIN format \"{format}\" is not supported"))
                    .hint("Use TEXT or JSON."));
            }
            _ => {
                let text = format!("unrecognized EXPLAIN option \"{name}\"");
                return Err(Error::new(SqlState::SYNTAX_ERROR, text));
            }
        }
    }
    let executed = match &explain.statement.body {
        Body::Execute { name, arguments } => Some(super::prepare::resolve(session, name, arguments)?),
        _ => None,
    };
    let (statement, types, parameters) = match &executed {
        Some((prepared, values)) => (&prepared.statement, prepared.parameters.as_slice(), values.clone()),
        None => (&explain.statement, types, parameters),
    };
    let (ctx, body) = (session.context()?, &statement.body);
    let (query, operation) = explained(&ctx, body, types)?;
    let mut planned = super::query::plan(&ctx, &query, types)?;
    planned.source = Source::new(&ctx, statement, types, &parameters);
    // A write runs as it would alone. Its query must not run a second time, for the metrics of its operators.
    let writes = explain.analyze && !matches!(body, Body::Query(_) | Body::Declare(_));
    let has_metrics = explain.analyze && !writes;
    let (optimized, mut physical) = sightline_plan::explain(&ctx, planned, parameters.clone(), has_metrics).await?;
    let outcome = match writes {
        true => Some(Box::pin(write::run(session, &ctx, statement, types, parameters)).await?),
        false => None,
    };
    if let Some(load) = outcome.as_ref().and_then(|outcome| outcome.load.clone()) {
        physical = load;
    }
    let is_restricted = has_hidden_figures(&physical);
    let cost = (!matches!(option(explain, "costs"), Some("false" | "off" | "0")))
        .then(|| Cost::of(physical.as_ref(), is_restricted));
    if option(explain, "format") == Some("json") {
        let rows = physical.metrics().and_then(|metrics| metrics.output_rows()).filter(|_| has_metrics);
        let rows = outcome.as_ref().map_or(rows, |outcome| Some(outcome.rows));
        let elapsed = outcome.map(|outcome| outcome.elapsed);
        let text = json::document(&optimized, operation, explain.verbose, cost, rows, elapsed);
        return text_rows(columns(explain), vec![vec![text]], "EXPLAIN");
    }
    let mut lines = Vec::new();
    let show = |plan: &dyn ExecutionPlan, indent: &str, lines: &mut Vec<String>| {
        let mut pending = vec![(plan, indent.to_string())];
        while let Some((node, indent)) = pending.pop() {
            let shown = match has_metrics {
                true => DisplayableExecutionPlan::with_metrics(node),
                false => DisplayableExecutionPlan::new(node),
            };
            if !is_restricted {
                lines.extend(shown.indent(explain.verbose).to_string().lines().map(|line| format!("{indent}{line}")));
                continue;
            }
            // A stage may lie below a barrier in another one.
            let is_stage = node.name() == "StageExec";
            let line = if is_stage { node.name().to_owned() } else { shown.one_line().to_string() };
            lines.push(format!("{indent}{}", line.trim_end()));
            let children = node.children().into_iter().filter(|_| !is_stage && !hides_figures(node));
            pending.extend(children.rev().map(|child| (child.as_ref(), format!("{indent}  "))));
        }
    };
    show(physical.as_ref(), "", &mut lines);
    if let Some((first, cost)) = lines.first_mut().zip(cost) {
        first.push_str(&format!("  {cost}"));
    }
    for (name, shared) in sightline_plan::shared_plans(&physical) {
        lines.push(format!("{name}:"));
        show(shared.as_ref(), "  ", &mut lines);
    }
    if let Some(outcome) = outcome {
        lines.push(format!("Rows Written: {}", outcome.rows));
        lines.push(format!("Execution Time: {:.3} ms", outcome.elapsed.as_secs_f64() * 1e3));
    }
    if !explain.analyze {
        lines.push("Logical plan:".to_string());
        // What is named so that no user can name it is marked inside.
        let shown = optimized.display_indent().to_string().replace("\u{1}read_", "read_").replace('\u{1}', ":");
        // The optimizer's estimates come from samples of all rows.
        let visible =
            shown.lines().map(|line| line.find(": rows=").filter(|_| is_restricted).map_or(line, |at| &line[..at]));
        lines.extend(visible.map(|line| format!("  {line}")));
    }
    text_rows(columns(explain), vec![lines.iter().map(|line| remove_signatures(line)).collect()], "EXPLAIN")
}

/// Whether the plan reads a relation whose figures the session must not see.
fn has_hidden_figures(plan: &Arc<dyn ExecutionPlan>) -> bool {
    let shared = sightline_plan::shared_plans(plan);
    let mut parts = shared.iter().map(|(_, part)| part).chain([plan]);
    parts.any(|part| part.exists(|node| Ok(hides_figures(node.as_ref()))).unwrap_or(true))
}

/// The query inside, and what is done with its rows: a statement that writes is explained by what it reads.
fn explained(ctx: &QueryContext, body: &Body, types: &[SqlType]) -> Result<(ast::Query, Option<&'static str>)> {
    Ok(match body {
        Body::Query(query) => (super::lock::without_locks(query), None),
        Body::Declare(declare) => (super::lock::without_locks(&declare.query), None),
        Body::CreateTable(table) if let Some(query) = &table.query => (ast::Query::clone(query), None),
        Body::Insert(insert) => (super::insert::source(ctx, insert, types)?, Some("Insert")),
        Body::Change(change) => {
            let change = super::lock::without_inner_locks(change);
            let target = Target::find(ctx, &change)?;
            let query = target.query(ctx)?;
            super::change::leave(ctx, &target)?;
            (query, Some(if change.assignments.is_some() { "Update" } else { "Delete" }))
        }
        _ => return Err(Error::unsupported("this statement cannot be explained")),
    })
}
