//! The parameters of a dashboard: their values in one request, and the controls that its page shows for them.

use futures::TryStreamExt;
use serde_json::{Value, json};
use sightline_chart::options::is_of_chart;
use sightline_context::chart_call::constant;
use sightline_context::object::Object;
use sightline_context::object::chart::write_default_query;
use sightline_context::object::filter::{ColumnFilter, Condition};
use sightline_plan::chart::named::plan_object_query;
use sightline_plan::run;
use sightline_syntax::parser::{self, object::Parameter};
use sightline_types::codec::cells::Cells;
use sightline_types::error::{Result, SqlState};
use sqlparser::ast::{Expr, Query};

use super::{Request, SEARCH, is_reserved};
use crate::session::Session;

/// A control with more choices becomes a text field with suggestions.
const OPTIONS_MAX: usize = 1000;
const OPTIONS_BYTES_MAX: usize = 256 << 10;

type TextRow = Vec<Option<String>>;

/// A declared parameter of a dashboard. In both values, the outer `None` means that there is none, and the inner one NULL.
pub(super) struct Control<'a> {
    pub parameter: &'a Parameter,
    pub default: Option<Option<String>>,
    /// From the request, or else the default.
    pub value: Option<Option<String>>,
    /// The value for a reader; none if it narrows nothing.
    pub shown: Option<String>,
}

impl Session {
    /// Evaluates the defaults as the dashboard's owner. An empty argument is NULL.
    pub(super) async fn resolve_controls<'a>(
        &mut self,
        board: &'a Object,
        request: &Request,
    ) -> Result<Vec<Control<'a>>> {
        let (mut controls, filters) = (Vec::new(), board.list_column_filters(&*self.context()?)?);
        for parameter in board.parameters() {
            let literal =
                parameter.default.as_deref().map(parser::parse_expr).transpose()?.as_ref().and_then(read_literal);
            let default = match (literal, write_default_query(parameter)) {
                (None, Some(sql)) => {
                    let (mut rows, _) = self.read_as_owner(board, &sql, &parser::query(&sql)?, "").await?;
                    rows.pop().and_then(|mut row| row.pop())
                }
                // A column filter has no chart's default to fall back on.
                (literal, _) => literal.or(parameter.binding.as_ref().map(|_| None)),
            };
            let given = request.argument(&parameter.name).map(|value| Some(value.clone()).filter(|v| !v.is_empty()));
            let value = given.or_else(|| default.clone());
            let shown = match (value.clone().flatten(), find_filter(&filters, parameter)) {
                (Some(value), Some(filter)) => Condition::parse(filter, &value)?.map(|parsed| parsed.describe(&value)),
                (value, _) => value,
            };
            controls.push(Control { parameter, value, default, shown });
        }
        // Otherwise `DEFAULT current_date` would put every live panel on a timer.
        self.inputs().clear_unstable();
        Ok(controls)
    }

    /// Describes the controls for the page. A parameter that a signature fixes gets no choices, since they name what it hides.
    pub(super) async fn describe_controls(
        &mut self,
        board: &Object,
        controls: &[Control<'_>],
        request: &Request,
    ) -> Result<Vec<Value>> {
        let values = Vec::from_iter(controls.iter().map(|control| control.value.clone().flatten()));
        let free = self.credential().free_parameters.clone();
        let is_fixed = |name: &String| free.as_ref().is_some_and(|free| !free.contains(name));
        let own = controls.iter().filter_map(|own| Some((own.parameter.name.clone(), own.value.clone()??)));
        let is_parameter = |name: &str| !is_of_chart(name) && !is_reserved(name);
        let mut fixed =
            Vec::from_iter(request.arguments.iter().filter(|(name, _)| is_parameter(name)).cloned().chain(own));
        fixed.retain(|(name, value)| is_fixed(name) && !value.is_empty());
        let (mut described, filters) = (Vec::new(), board.list_column_filters(&*self.context()?)?);
        for Control { parameter, default, .. } in controls {
            let (is_fixed, mut sql) = (is_fixed(&parameter.name), parameter.options.clone());
            let search = request.argument(&format!("{SEARCH}{}", parameter.name)).map_or("", String::as_str);
            let mut control = json!({
                "name": parameter.name,
                "label": parameter.label.as_ref().unwrap_or(&parameter.name),
                "type": parameter.ty,
                "default": default.clone().flatten(),
                "fixed": is_fixed,
            });
            if let Some((filter, binding)) = find_filter(&filters, parameter).zip(parameter.binding.as_ref()) {
                (control["binding"], control["type"]) = (binding.kind.name().into(), filter.scale.name_type().into());
                sql = sql.or(filter.write_options(&filters, &fixed, search, OPTIONS_MAX + 1)?);
            }
            if let Some(sql) = sql.as_ref().filter(|_| !is_fixed) {
                // The query of a column filter has searched already, by the rules of SQL.
                let search = if parameter.options.is_some() { search } else { "" };
                let query = board.bind_options(sql, &values)?;
                control["depends_on"] = json!(board.list_parameters_in(&parser::query(sql)?));
                control["ordered"] = query.order_by.is_some().into();
                match self.read_as_owner(board, sql, &query, &search.to_lowercase()).await {
                    Ok((mut rows, is_complete)) => {
                        // Only the list of a column filter can tell NULL and '' from "all".
                        let has_text = |row: &TextRow| matches!(row.first(), Some(Some(value)) if !value.is_empty());
                        rows.retain(|row| parameter.options.is_none() || has_text(row));
                        if query.order_by.is_none() {
                            rows.sort();
                        }
                        (control["options"], control["complete"]) = (json!(rows), is_complete.into());
                    }
                    Err(e)
                        if [SqlState::QUERY_CANCELED, SqlState::CONFIGURATION_LIMIT_EXCEEDED].contains(&e.code()) =>
                    {
                        return Err(e);
                    }
                    Err(e) => control["error"] = e.message().into(),
                }
            }
            described.push(control);
        }
        Ok(described)
    }

    /// Returns the first rows of a query that contain `search`, as text, and whether they are all. `sql` is the query's text for
    /// monitoring and the audit log.
    async fn read_as_owner(
        &mut self,
        board: &Object,
        sql: &str,
        query: &Query,
        search: &str,
    ) -> Result<(Vec<TextRow>, bool)> {
        let (ctx, statement) = (self.context()?, self.parse(sql)?.remove(0));
        self.begin_statement(&statement);
        self.enforce_time_quota();
        let style = self.settings().style().clone();
        let reading = async {
            let planned = plan_object_query(&ctx, &board.def, query)?;
            let (columns, mut rows, mut bytes) = (planned.columns.clone(), Vec::new(), 0);
            let mut batches = run(&ctx, planned, Vec::new()).await?;
            while let Some(batch) = batches.try_next().await? {
                let cells =
                    batch.columns().iter().zip(columns.iter()).map(|(array, column)| Cells::new(array, &column.ty));
                let cells = cells.collect::<Result<Vec<_>>>()?;
                for row in 0..batch.num_rows() {
                    if rows.len() == OPTIONS_MAX || bytes > OPTIONS_BYTES_MAX {
                        return Ok((rows, false));
                    }
                    let write = |cells: &Cells| {
                        let mut text = Vec::new();
                        cells.write_text(row, &style, &mut text);
                        (!cells.is_null(row)).then(|| String::from_utf8_lossy(&text).into_owned())
                    };
                    let texts = TextRow::from_iter(cells.iter().map(write));
                    if search.is_empty() || texts.iter().flatten().any(|text| text.to_lowercase().contains(search)) {
                        bytes += texts.iter().flatten().map(String::len).sum::<usize>();
                        rows.push(texts);
                    }
                }
            }
            Ok((rows, true))
        };
        let outcome = Box::pin(reading).await;
        self.end_statement();
        outcome
    }
}

fn find_filter<'a>(filters: &'a [ColumnFilter<'a>], parameter: &Parameter) -> Option<&'a ColumnFilter<'a>> {
    filters.iter().find(|filter| filter.parameter.name == parameter.name)
}

/// The value of a default that needs no query.
fn read_literal(default: &Expr) -> Option<Option<String>> {
    match default {
        Expr::Value(value) if value.value == sqlparser::ast::Value::Null => Some(None),
        Expr::Value(value) if !matches!(value.value, sqlparser::ast::Value::Number(..)) => constant(default).map(Some),
        Expr::Value(value) => value.to_string().parse::<i64>().ok().map(|number| Some(number.to_string())),
        _ => None,
    }
}
