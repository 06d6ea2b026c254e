//! `profile`: one aggregation over all columns, with sketches so that its memory does not grow with the rows. It is part of the
//! caller's query, so privileges, row policies and masks apply.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringViewArray};
use arrow::datatypes::{Field, Schema};
use datafusion::logical_expr::{Expr, LogicalPlan};
use sightline_context::catalog::split_name;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::registry::{Registry, SqlMacros};
use sightline_context::resolve::find_relation;
use sightline_context::{chart_call, relation_call};
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_syntax::column_names::unhide;
use sightline_syntax::words::ident;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, TableFactor, VisitorMut};

const NAME: &str = "profile";
/// Each column has three sketches in each partition.
const COLUMNS_MAX: usize = 200;
const FREQUENT_VALUES: usize = 5;
/// The number of result columns after the name and the type.
const MEASURES: usize = 13;

pub(crate) fn register(registry: &mut Registry) {
    RelationFunction { name: NAME, parameters: &["query"], required: 1, plan: plan_profile }.register(
        registry,
        "A row for each column of a query or named table, with its NULLs, range, and approximate distinct count, quartiles \
         and frequent values. See [Data quality](quality.md#profiles).",
        "SELECT * FROM profile((SELECT n, nullif(n % 3, 0) AS rest FROM generate_series(1, 10) n))",
    );
    registry.add(SqlMacros { names: &[], expand: expand_names });
}

/// Replaces `profile('t')` by `profile((SELECT * FROM t))`, and returns the OIDs of the relations.
fn expand_names(ctx: &QueryContext, path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    let mut expansion = NameExpansion { ctx, path, oids: Vec::new() };
    match walk::tree_mut(query, &mut expansion) {
        ControlFlow::Break(error) => Err(error),
        ControlFlow::Continue(()) => Ok(expansion.oids),
    }
}

struct NameExpansion<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    oids: Vec<u32>,
}

impl NameExpansion<'_> {
    fn expand_argument(&mut self, argument: &mut ast::Expr) -> Result<()> {
        let Some(name) = chart_call::string(argument) else { return Ok(()) };
        let parts = split_name(&name)?;
        match find_relation(self.ctx, self.path, &parts) {
            Ok(Relation::Table(table)) => self.oids.push(table.id.0),
            Ok(Relation::View(view)) => self.oids.push(view.id.0),
            // It may be a WITH query. Planning reports any other error.
            _ => {}
        }
        let name = Vec::from_iter(parts.iter().map(|part| ident(part))).join(".");
        *argument = ast::Expr::Subquery(Box::new(parser::query(&format!("SELECT * FROM {name}"))?));
        Ok(())
    }
}

impl VisitorMut for NameExpansion<'_> {
    type Break = Error;

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        if relation_call::find_call(factor).is_none_or(|(name, _)| name != NAME) {
            return ControlFlow::Continue(());
        }
        let arguments = match factor {
            TableFactor::Table { args: Some(args), .. } => &mut args.args,
            TableFactor::Function { args, .. } => args,
            _ => return ControlFlow::Continue(()),
        };
        if let [FunctionArg::Named { arg, .. } | FunctionArg::ExprNamed { arg, .. } | FunctionArg::Unnamed(arg)] =
            arguments.as_mut_slice()
            && let FunctionArgExpr::Expr(argument) = arg
            && let Err(error) = self.expand_argument(argument)
        {
            return ControlFlow::Break(error);
        }
        ControlFlow::Continue(())
    }
}

fn plan_profile(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let query = call.query("query")?;
    let schema = query.schema().clone();
    if schema.fields().is_empty() {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "the query of profile has no column"));
    }
    if schema.fields().len() > COLUMNS_MAX {
        return Err(Error::new(SqlState::TOO_MANY_COLUMNS, format!("profile takes at most {COLUMNS_MAX} columns")));
    }
    let (mut labels, mut items) = (Vec::new(), Vec::new());
    for (n, field) in schema.fields().iter().enumerate() {
        let ty = SqlType::of_field(field);
        let measures = write_measures(&format!("c{n}"), &ty.base().plain()).into_iter().enumerate();
        items.extend(measures.map(|(m, measure)| format!("{measure} AS m{n}_{m}")));
        labels.push([unhide(field.name()).to_string(), ty.to_string()]);
    }
    let columns = schema.columns().into_iter().enumerate().map(|(n, column)| (format!("c{n}"), Expr::Column(column)));
    let summary = call.expand(Input::new(query, columns), &format!("SELECT {} FROM input", items.join(", ")))?;
    call.process(Input::all(summary), Vec::new(), Vec::new(), Feed::Batches { parallel: false }, Transposer { labels })
}

/// Returns an aggregate for each column of the result, in its order.
fn write_measures(column: &str, ty: &SqlType) -> [String; MEASURES] {
    let is_number = matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt)
        || matches!(ty, SqlType::Real | SqlType::Double | SqlType::Numeric(_));
    let is_text = matches!(ty, SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_) | SqlType::Name);
    let is_time = matches!(ty, SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz);
    let is_ordered = is_number || is_text || is_time || matches!(ty, SqlType::Interval | SqlType::Enum(_));
    // Some of the other types have no equality.
    let item = if is_number || is_time { column.to_string() } else { format!("{column}::text") };
    let write_if = |applies: bool, measure: String, ty: &str| match applies {
        true => format!("({measure})::{ty}"),
        false => format!("NULL::{ty}"),
    };
    let write_quantile = |fraction: &str| {
        let quantile = format!("tdigest_sketch_quantile(tdigest_sketch_agg({column}::float8), {fraction}::float8)");
        write_if(is_number, quantile, "float8")
    };
    [
        format!("count({column})"),
        format!("count(*) - count({column})"),
        write_if(is_text, format!("count(*) FILTER (WHERE btrim({item}, ' \t\r\n') = '')"), "int8"),
        format!("approx_count_distinct({item})"),
        write_if(is_ordered, format!("min({column})"), "text"),
        write_if(is_ordered, format!("max({column})"), "text"),
        write_if(is_number, format!("avg({column}::float8)"), "float8"),
        write_quantile("0.25"),
        write_quantile("0.5"),
        write_quantile("0.75"),
        write_if(is_text, format!("min(length({item}))"), "int4"),
        write_if(is_text, format!("max(length({item}))"), "int4"),
        format!("approx_top_k({item}, {FREQUENT_VALUES})::text[]"),
    ]
}

/// Cuts the single row of the aggregation into a row for each column.
#[derive(Clone, Debug)]
struct Transposer {
    /// The name and the type of each column.
    labels: Vec<[String; 2]>,
}

impl Processor for Transposer {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        let groups: [(&[&str], SqlType); 6] = [
            (&["column_name", "type"], SqlType::Text),
            (&["count", "nulls", "blanks", "distinct_count"], SqlType::BigInt),
            (&["min", "max"], SqlType::Text),
            (&["mean", "p25", "median", "p75"], SqlType::Double),
            (&["min_length", "max_length"], SqlType::Integer),
            (&["frequent_values"], SqlType::Array(Box::new(SqlType::Text))),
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

impl Worker for Transposer {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        for (labels, measures) in self.labels.iter().zip(batch.columns().chunks(MEASURES)) {
            let labels = labels.iter().map(|text| Arc::new(StringViewArray::from_iter_values([text])) as ArrayRef);
            run.emit(labels.chain(measures.iter().cloned()).collect())?;
        }
        Ok(())
    }
}
