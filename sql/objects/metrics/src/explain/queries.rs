//! The queries of `explain_change`. They run with the caller's privileges, policies and limits.

use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use serde_json::{Map, Value as Json};
use sightline_context::catalog::objects::schema_name;
use sightline_context::catalog::rows::Value;
use sightline_context::error::from_datafusion;
use sightline_plan::build_scope;
use sightline_plan::routine::CallScope;
use sightline_storage::catalog::ViewDef;
use sightline_syntax::parser;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::{ident, qualified_ident};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::score::{Slice, Totals};

/// Of a dimension with more values, only so many of the most frequent and of the most changed are looked at.
const VALUES_MAX: usize = 500;
const PARAMETERS: [SqlType; 3] = [SqlType::TimestampTz, SqlType::TimestampTz, SqlType::Interval];

/// One measure in two periods.
pub(super) struct Comparison<'a> {
    scope: &'a CallScope,
    /// The clauses FROM and WHERE.
    source: String,
    measure: (String, SqlType),
    /// The conditions of the earlier and of the later period.
    periods: [String; 2],
    /// The start, the finish and the lag.
    parameters: Vec<ScalarValue>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(
        scope: &'a CallScope,
        view: &ViewDef,
        measure: &(String, SqlType),
        parameters: Vec<ScalarValue>,
        filter: &Map<String, Json>,
    ) -> Comparison<'a> {
        let (time, is_date) = (ident(&view.columns[0].0), *view.columns[0].1.base() == SqlType::Date);
        // Both periods must hold as many dates.
        let days = "(($2 - interval '1 microsecond')::date - ($1 - interval '1 microsecond')::date) * interval '1 day'";
        let lag = format!("coalesce($3, {})", if is_date { days } else { "$2 - $1" });
        let periods =
            [format!("({time} >= $1 - {lag} AND {time} < $2 - {lag})"), format!("({time} >= $1 AND {time} < $2)")];
        let conditions = filter.iter().map(|(dimension, value)| format!(" AND {}", write_condition(dimension, value)));
        let name = qualified_ident(schema_name(&scope.ctx, view.schema.0).unwrap_or_default(), &view.name);
        let source = format!("FROM {name} WHERE ({}){}", periods.join(" OR "), String::from_iter(conditions));
        Comparison { scope, source, measure: measure.clone(), periods, parameters }
    }

    pub(super) fn measure_total(&self) -> Result<Totals> {
        let rows = self.fetch_rows(&format!("SELECT {} {}", self.write_totals("true"), self.source))?;
        rows.first().map(|row| read_totals(row)).ok_or_else(|| Error::internal("an aggregate returned no row"))
    }

    pub(super) fn list_slices(&self, dimension: &str) -> Result<Vec<Slice>> {
        let (key, totals, source) = (ident(dimension), self.write_totals("true"), &self.source);
        let rows = self.fetch_rows(&format!(
            "SELECT a, b, m, n, value FROM (
               SELECT *, row_number() OVER (ORDER BY m + n DESC, value) AS frequent,
                 row_number() OVER (ORDER BY abs(coalesce(b, 0) - coalesce(a, 0)) DESC, value) AS changed
               FROM (SELECT {totals}, {key}::text {source} GROUP BY 5) slices (a, b, m, n, value)) ranked
             WHERE least(frequent, changed) <= {VALUES_MAX} ORDER BY frequent"
        ))?;
        let read = |row: &Vec<Value>| Slice {
            dimension: dimension.to_owned(),
            value: row[4].text().map(str::to_owned),
            totals: read_totals(row),
        };
        Ok(rows.iter().map(read).collect())
    }

    /// For each slice, the totals of all other rows.
    pub(super) fn measure_without(&self, slices: &[Slice]) -> Result<Vec<Totals>> {
        if slices.is_empty() {
            return Ok(Vec::new());
        }
        let items = Vec::from_iter(slices.iter().map(|Slice { dimension, value, totals: _ }| {
            let value = value.as_deref().map_or_else(|| "NULL".to_owned(), literal);
            self.write_totals(&format!("{}::text IS DISTINCT FROM {value}", ident(dimension)))
        }));
        let rows = self.fetch_rows(&format!("SELECT {} {}", items.join(", "), self.source))?;
        Ok(rows.iter().flat_map(|row| row.chunks(4)).map(read_totals).collect())
    }

    /// Four items of a select list: the measure in both periods, and then their numbers of rows.
    fn write_totals(&self, condition: &str) -> String {
        let filters = self.periods.each_ref().map(|period| format!("FILTER (WHERE {period} AND {condition})"));
        let values = filters.each_ref().map(|filter| {
            let call = format!("measure({}) {filter}", ident(&self.measure.0));
            match self.measure.1.base() {
                SqlType::Interval => format!("extract(epoch FROM {call})::float8"),
                SqlType::Real | SqlType::Double => format!("({call})::float8"),
                _ => format!("({call})::numeric::float8"),
            }
        });
        format!("{}, count(*) {}, count(*) {}", values.join(", "), filters[0], filters[1])
    }

    fn fetch_rows(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        let names = build_scope(self.scope.caller().role, Vec::new(), Vec::new());
        let types = PARAMETERS.iter().map(|ty| Some(ty.field_ref(""))).collect();
        let (plan, _) = self.scope.plan_query(&names, parser::query(sql)?, types)?;
        self.scope.ctx.wait_for(Box::pin(async {
            let (mut batches, mut rows) = (self.scope.run_plan(plan, self.parameters.clone()).await?, Vec::new());
            while let Some(batch) = batches.try_next().await.map_err(from_datafusion)? {
                let read_row = |row| batch.columns().iter().map(|column| Value::of(column, row)).collect();
                rows.extend((0..batch.num_rows()).map(read_row));
            }
            Ok(rows)
        }))
    }
}

/// An array allows any of its values.
fn write_condition(dimension: &str, value: &Json) -> String {
    match value {
        Json::Null => format!("{} IS NULL", ident(dimension)),
        Json::String(text) => format!("{} = {}", ident(dimension), literal(text)),
        Json::Array(values) => {
            format!(
                "(false{})",
                String::from_iter(values.iter().map(|one| format!(" OR {}", write_condition(dimension, one))))
            )
        }
        other => format!("{} = {}", ident(dimension), literal(&other.to_string())),
    }
}

fn read_totals(row: &[Value]) -> Totals {
    let read_number =
        |value: &Value| if let Value::Float(x) = value { Some(*x).filter(|x| x.is_finite()) } else { None };
    Totals { values: [0, 1].map(|n| read_number(&row[n])), rows: [2, 3].map(|n| row[n].int().unwrap_or(0) as f64) }
}
