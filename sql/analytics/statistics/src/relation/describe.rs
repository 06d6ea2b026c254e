//! `describe`: one aggregation over all columns, whose single row is then cut into a row for each column.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, StringViewArray, new_null_array};
use arrow::datatypes::{DataType, Field, Schema};
use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_passes::walk::copy_expr;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{Variable, check_width, list_variables, number_columns};

/// The aggregates for each column: see [`write_aggregates`].
const AGGREGATES: usize = 8;

pub(super) fn register(registry: &mut Registry) {
    RelationFunction { name: "describe", parameters: &["query"], required: 1, plan: plan_describe }.register(
        registry,
        "A row for each column of a query, with its counts, extremes, quartiles, mean and standard deviation.",
        "SELECT * FROM describe((SELECT n, n % 3 = 0 AS flag FROM generate_series(1, 10) n))",
    );
}

fn plan_describe(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let query = call.query("query")?;
    let variables = list_variables(&query);
    check_width(call, variables.len())?;
    let aggregates =
        variables.iter().enumerate().flat_map(|(n, variable)| write_aggregates(&format!("c{n}"), variable));
    let items = Vec::from_iter(aggregates.enumerate().map(|(n, aggregate)| format!("{aggregate} AS a{n}")));
    let input = number_columns(query, variables.iter().map(|variable| copy_expr(&variable.expr)).collect());
    let summary = call.expand(input, &format!("SELECT {} FROM input", items.join(", ")))?;
    let labels = variables.into_iter().map(|variable| [variable.name, variable.ty.to_string()]).collect();
    call.process(Input::all(summary), Vec::new(), Vec::new(), Feed::Batches { parallel: false }, Splitter { labels })
}

fn write_aggregates(column: &str, variable: &Variable) -> [String; AGGREGATES] {
    let ty = variable.ty.base().plain();
    let is_ordered = variable.is_number()
        || matches!(ty, SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_) | SqlType::Name | SqlType::Enum(_))
        || matches!(ty, SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz | SqlType::Interval);
    let has_equality = |ty: &SqlType| {
        ty.extension().is_some()
            || matches!(ty, SqlType::Jsonb | SqlType::Numeric(_) | SqlType::Real | SqlType::Double | SqlType::Interval)
    };
    let has_keys = has_equality(&ty) || matches!(&ty, SqlType::Array(item) if has_equality(item));
    // Other types are compared as text, since some have no equality.
    let compared = if is_ordered || has_keys { column.to_string() } else { format!("{column}::text") };
    let write_extreme = |name: &str| match is_ordered || ty == SqlType::Boolean {
        true => format!("{name}({compared})::text"),
        false => "NULL::text".to_string(),
    };
    let if_number = |aggregate: String| if variable.is_number() { aggregate } else { "NULL::float8".to_string() };
    [
        format!("count({column})"),
        format!("count(*) - count({column})"),
        format!("count(DISTINCT {compared})"),
        write_extreme("min"),
        if_number(format!(
            "percentile_cont(ARRAY[0.25, 0.5, 0.75]::float8[]) WITHIN GROUP (ORDER BY {column}::float8)"
        )),
        write_extreme("max"),
        if_number(format!("avg({column}::float8)")),
        if_number(format!("stddev_samp({column}::float8)")),
    ]
}

#[derive(Clone, Debug)]
struct Splitter {
    /// The name and the type of each column.
    labels: Vec<[String; 2]>,
}

impl Processor for Splitter {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        let groups: [(&[&str], SqlType); 6] = [
            (&["column_name", "type"], SqlType::Text),
            (&["count", "nulls", "distinct_count"], SqlType::BigInt),
            (&["min"], SqlType::Text),
            (&["p25", "median", "p75"], SqlType::Double),
            (&["max"], SqlType::Text),
            (&["mean", "stddev"], SqlType::Double),
        ];
        Ok(groups.iter().flat_map(|(names, ty)| names.iter().map(move |name| ty.field(name, true))).collect())
    }

    fn start(&self, _: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(self.clone()))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

impl Worker for Splitter {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        for (labels, aggregates) in self.labels.iter().zip(batch.columns().chunks(AGGREGATES)) {
            let quartiles = aggregates[4].as_list_opt::<i32>().and_then(|lists| lists.iter().next().flatten());
            let quartiles = quartiles.unwrap_or_else(|| new_null_array(&DataType::Float64, 3));
            let mut row = Vec::from_iter(
                labels.iter().map(|text| Arc::new(StringViewArray::from_iter_values([text])) as ArrayRef),
            );
            row.extend_from_slice(&aggregates[..4]);
            row.extend((0..3).map(|n| quartiles.slice(n, 1)));
            row.extend_from_slice(&aggregates[5..]);
            run.emit(row)?;
        }
        Ok(())
    }
}
