//! `COPY (query) TO … (FORMAT png)`: the bytes of a picture and nothing around them, which a client writes to a file as they come.
//!
//! A query that is a chart is drawn in that format; one that has a picture in a column, as a view over a chart has, gives that; the
//! rows of any other are drawn. The other options are those of `chart()`.

use std::sync::Arc;

use arrow::array::AsArray;
use sightline_chart::spec::Format;
use sightline_context::answer::Notice;
use sightline_context::chart_call::{self, Call};
use sightline_context::query::QueryContext;
use sightline_plan::plan_query;
use sightline_syntax::parser::copy::{Copy, Value};
use sightline_types::codec::copy::{CopyFormat, CopyOptions};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use super::Outgoing;
use crate::chart::{bytes, only_row};

/// The formats, and what their files begin with.
const FORMATS: [(Format, &[u8]); 5] = [
    (Format::Png, b"\x89PNG"),
    (Format::Svg, b"<svg"),
    (Format::Pdf, b"%PDF"),
    (Format::Html, b"<!DOCTYPE"),
    (Format::Sixel, b"\x1bP"),
];

/// The picture, if the COPY is of one. It is drawn before anything is sent, so that an error leaves no half file.
pub(super) async fn outgoing(ctx: &Arc<QueryContext>, source: &ast::Query, copy: &Copy) -> Result<Option<Outgoing>> {
    let is_said =
        |format: Format| copy.options.contains(&("format".to_string(), Value::Text(format.name().to_string())));
    let Some((format, beginning)) = FORMATS.into_iter().find(|(format, _)| is_said(*format)) else { return Ok(None) };
    let ready = Call::alone_in(source)?.is_none().then(|| plan_query(ctx, source, &[])).transpose()?;
    let (planned, at) = match ready.and_then(|planned| picture_column(&planned.columns, format).map(|at| (planned, at)))
    {
        Some(found) => found,
        None => (plan_query(ctx, &chart_call::drawn(source, "image, warnings", false, arguments(copy)?)?, &[])?, 0),
    };
    let (column, row) = (planned.columns[at].clone(), only_row(ctx, planned).await?);
    if !bytes(&row, at)?.starts_with(beginning) {
        let text = format!("column \"{}\" holds no {}", column.name, format.name());
        return Err(
            Error::new(SqlState::INVALID_PARAMETER_VALUE, text).hint("Give the chart that makes it this format.")
        );
    }
    let warnings = row.column_by_name("warnings").and_then(|lists| Some(lists.as_list_opt::<i32>()?.value(0)));
    for warning in warnings.iter().filter_map(|list| list.as_string_view_opt()).flatten().flatten() {
        ctx.limits.push_notice(Notice::new(SqlState::new("01000"), warning));
    }
    Ok(Some((
        [column].into(),
        CopyOptions::of(CopyFormat::Raw),
        Box::pin(futures::stream::iter([Ok(row.project(&[at])?)])),
    )))
}

fn picture_column(columns: &[Column], format: Format) -> Option<usize> {
    let svg =
        columns.iter().position(|column| format == Format::Svg && column.name == "svg" && column.ty == SqlType::Text);
    svg.or(columns
        .iter()
        .position(|column| column.ty == SqlType::Bytea && (column.name == "image" || columns.len() == 1)))
}

fn arguments(copy: &Copy) -> Result<Vec<(String, ast::Expr)>> {
    let argument = |(name, value): &(String, Value)| match value {
        Value::Text(text) => Ok((name.clone(), chart_call::text(text))),
        Value::None => Ok((name.clone(), chart_call::text("true"))),
        Value::All | Value::Names(_) => {
            Err(Error::new(SqlState::SYNTAX_ERROR, format!("option \"{name}\" takes one value")))
        }
    };
    copy.options.iter().map(argument).collect()
}
