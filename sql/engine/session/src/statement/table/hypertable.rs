//! TimescaleDB's `create_hypertable` and retention policies, which set a table's `partition_by` and `retention`.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::Schema;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{self, FunctionArg, FunctionArgExpr};
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize, unchangeable};
use sightline_context::catalog::names::regclass_in;
use sightline_context::catalog::rows::{Value, array};
use sightline_context::masking::check_clearance;
use sightline_context::query::QueryContext;
use sightline_plan::evaluate;
use sightline_storage::catalog::{PartitionExpr, TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::hypertable::{HypertableCall, Output};
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::rewrite::Rewrite;
use super::{no_new_rows, partition};
use crate::answer::{Answer, RowsTag};
use crate::hooks::FeatureStatements;
use crate::session::Session;
use crate::statement::{layout, names};

const HOUR_US: i64 = 3_600_000_000;
const DAY_US: i64 = 24 * HOUR_US;

/// The parameters of `create_hypertable` with the name of a time column, in their order.
const BY_COLUMN: &[&str] = &[
    "relation",
    "time_column_name",
    "partitioning_column",
    "number_partitions",
    "associated_schema_name",
    "associated_table_prefix",
    "chunk_time_interval",
    "create_default_indexes",
    "if_not_exists",
    "partitioning_func",
    "migrate_data",
];
/// Those of its form with `by_range(…)`.
const BY_DIMENSION: &[&str] = &["relation", "dimension", "create_default_indexes", "if_not_exists", "migrate_data"];
const ADD_POLICY: &[&str] =
    &["relation", "drop_after", "if_not_exists", "schedule_interval", "initial_start", "timezone"];

pub(crate) const STATEMENTS: FeatureStatements = FeatureStatements {
    handles: |statement| statement.downcast::<HypertableCall>().is_some(),
    run: |session, statement| Box::pin(run(session, statement)),
    columns: |statement| Some(list_columns(statement.downcast()?).unwrap_or_default().into()),
};

/// The arguments of a call by parameter.
struct Arguments<'a> {
    ctx: Arc<QueryContext>,
    given: HashMap<&'static str, &'a ast::Expr>,
}

impl<'a> Arguments<'a> {
    /// The first `required` parameters must have arguments.
    fn bind(
        ctx: &Arc<QueryContext>,
        function: &str,
        arguments: &'a [FunctionArg],
        (parameters, required): (&[&'static str], usize),
    ) -> Result<Arguments<'a>> {
        let refuse = || {
            Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {function} with these arguments does not exist"))
                .hint(format!("Its parameters are: {}.", parameters.join(", ")))
        };
        let mut given = HashMap::new();
        for (n, argument) in arguments.iter().enumerate() {
            let (name, expr) = split_argument(argument).ok_or_else(refuse)?;
            let parameter = name.map_or(parameters.get(n), |name| parameters.iter().find(|known| **known == name));
            if given.insert(*parameter.ok_or_else(refuse)?, expr).is_some() {
                return Err(refuse());
            }
        }
        match parameters[..required].iter().all(|name| given.contains_key(name)) {
            true => Ok(Arguments { ctx: ctx.clone(), given }),
            false => Err(refuse()),
        }
    }

    fn read_text(&self, name: &str) -> Result<Option<String>> {
        let Some(expr) = self.given.get(name) else { return Ok(None) };
        Ok(evaluate(&self.ctx, expr, &SqlType::Text)?.try_as_str().flatten().map(str::to_owned))
    }

    fn require_text(&self, name: &str) -> Result<String> {
        self.read_text(name)?.ok_or_else(|| invalid_value(format!("{name} cannot be NULL")))
    }

    fn read_flag(&self, name: &str) -> Result<bool> {
        let Some(expr) = self.given.get(name) else { return Ok(false) };
        Ok(evaluate(&self.ctx, expr, &SqlType::Boolean)? == ScalarValue::Boolean(Some(true)))
    }

    /// The table, if the session may change it.
    fn find_table(&self) -> Result<(Arc<TableDef>, Allowed)> {
        let relation = match self.given.get("relation") {
            Some(ast::Expr::Cast { expr, data_type: ast::DataType::Regclass, .. }) => {
                evaluate(&self.ctx, expr, &SqlType::Text)?.try_as_str().flatten().unwrap_or_default().to_owned()
            }
            _ => self.require_text("relation")?,
        };
        let Some(table) = self.ctx.snapshot.catalog.table(TableId(regclass_in(&self.ctx, &relation)?)) else {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{relation}\" is not a table")));
        };
        let allowed = authorize(&self.ctx.identity, Action::ChangeTable(table))?;
        if table.kind != TableKind::Ordinary {
            return Err(unchangeable(table));
        }
        check_clearance(&self.ctx, table)?;
        partition::refuse_in_tree(&self.ctx, table)?;
        Ok((table.clone(), allowed))
    }
}

fn split_argument(argument: &FunctionArg) -> Option<(Option<String>, &ast::Expr)> {
    match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some((None, expr)),
        FunctionArg::Named { name, arg: FunctionArgExpr::Expr(expr), .. }
        | FunctionArg::ExprNamed { name: ast::Expr::Identifier(name), arg: FunctionArgExpr::Expr(expr), .. } => {
            Some((Some(fold(name)), expr))
        }
        _ => None,
    }
}

/// The arguments of `by_range(…)`, if the call has that form.
fn find_dimension(call: &HypertableCall) -> Option<&[FunctionArg]> {
    call.arguments.iter().find_map(|argument| match split_argument(argument)?.1 {
        ast::Expr::Function(ast::Function { name, args: ast::FunctionArguments::List(list), .. })
            if names::last(name) == "by_range" =>
        {
            Some(list.args.as_slice())
        }
        _ => None,
    })
}

fn invalid_value(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// The fields of the function's result.
fn list_fields(call: &HypertableCall) -> Vec<(&'static str, SqlType)> {
    let (id, created) = (("hypertable_id", SqlType::Integer), ("created", SqlType::Boolean));
    match call.function {
        "create_hypertable" if find_dimension(call).is_some() => vec![id, created],
        "create_hypertable" => vec![id, ("schema_name", SqlType::Name), ("table_name", SqlType::Name), created],
        "add_retention_policy" => vec![(call.function, SqlType::Integer)],
        _ => vec![(call.function, SqlType::Text)],
    }
}

fn list_columns(call: &HypertableCall) -> Result<Vec<Column>> {
    let fields = list_fields(call);
    let column = |name: &str, ty: &SqlType| Column {
        name: name.to_owned(),
        ty: ty.clone(),
        table: 0,
        number: 0,
        collation: None,
    };
    match (&call.output, fields.as_slice()) {
        (Output::Value(name), [(_, ty)]) => Ok(vec![column(name, ty)]),
        (Output::Value(name), _) => Ok(vec![column(name, &SqlType::Text)]),
        (Output::Fields(wanted), all) if wanted.is_empty() => {
            Ok(all.iter().map(|(name, ty)| column(name, ty)).collect())
        }
        (Output::Fields(wanted), all) => {
            let find = |name: &String| match all.iter().find(|(known, _)| known == name) {
                Some((_, ty)) => Ok(column(name, ty)),
                None => Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"))),
            };
            wanted.iter().map(find).collect()
        }
    }
}

/// The text of a record.
fn write_record(values: &[Value]) -> String {
    let write = |value: &Value| match value {
        Value::Int(number) => number.to_string(),
        Value::Bool(flag) => (if *flag { "t" } else { "f" }).to_owned(),
        Value::Text(text) if text.contains(|c: char| c.is_whitespace() || "\"\\(),".contains(c)) => {
            format!("\"{}\"", text.replace('"', "\"\"").replace('\\', "\\\\"))
        }
        other => other.text().unwrap_or_default().to_owned(),
    };
    format!("({})", values.iter().map(write).collect::<Vec<_>>().join(","))
}

async fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let call = statement.downcast::<HypertableCall>().ok_or_else(|| Error::internal("not a call of TimescaleDB"))?;
    let (columns, fields) = (list_columns(call)?, list_fields(call));
    let values = match call.function {
        "create_hypertable" => create_hypertable(session, call).await?,
        _ => vec![change_retention(session, call)?],
    };
    let find_value = |column: &Column| match (&call.output, values.as_slice()) {
        (_, [only]) => only.clone(),
        (Output::Value(_), all) => write_record(all).into(),
        (Output::Fields(_), all) => {
            fields.iter().position(|(name, _)| *name == column.name).map_or(Value::Null, |at| all[at].clone())
        }
    };
    let arrays = columns.iter().map(|column| array(&column.ty, &[find_value(column)])).collect::<Result<Vec<_>>>()?;
    let schema = Schema::new(columns.iter().map(|column| column.ty.field(&column.name, true)).collect::<Vec<_>>());
    let rows = Box::pin(futures::stream::iter([Ok(RecordBatch::try_new(Arc::new(schema), arrays)?)]));
    Ok(Answer::Rows { columns: columns.into(), rows, tag: RowsTag::Counted("SELECT") })
}

async fn create_hypertable(session: &mut Session, call: &HypertableCall) -> Result<Vec<Value>> {
    let (ctx, dimension) = (session.context()?, find_dimension(call));
    session.transaction().keep_catalog();
    let parameters = if dimension.is_some() { BY_DIMENSION } else { BY_COLUMN };
    let arguments = Arguments::bind(&ctx, call.function, &call.arguments, (parameters, 2))?;
    let (time, interval) = match dimension {
        Some(given) => {
            let range = Arguments::bind(&ctx, "by_range", given, (&["column_name", "partition_interval"], 1))?;
            (range.require_text("column_name")?, range.read_text("partition_interval")?)
        }
        None => (arguments.require_text("time_column_name")?, arguments.read_text("chunk_time_interval")?),
    };
    let (old, allowed) = arguments.find_table()?;
    let new = define_layout(&arguments, &old, &time, interval.as_deref())?;
    let is_new = old.partition_by.is_empty() && (!new.partition_by.is_empty() || old.cluster_by != new.cluster_by);
    if is_new {
        let has_rows = ctx.snapshot.tables.get(&old.id).is_some_and(|stored| stored.rows() > 0);
        if has_rows && !arguments.read_flag("migrate_data")? {
            return Err(Error::unsupported(format!("table \"{}\" is not empty", old.name))
                .hint("Pass migrate_data => true to rewrite its rows."));
        }
        session.apply(allowed, no_new_rows(&ctx, old.id).into_iter().chain([Op::PutTable(new)]).collect())?;
        if has_rows {
            Rewrite::default().run(session, &ctx, allowed, &old).await?;
        }
    } else {
        let text = format!("table \"{}\" is already a hypertable", old.name);
        if !arguments.read_flag("if_not_exists")? {
            return Err(Error::new(SqlState::new("TS110"), text));
        }
        session.notice(Notice::new(SqlState::new("TS110"), format!("{text}, skipping")));
    }
    let (id, schema) = (Value::from(old.id.0), names::schema_by_id(&ctx, old.schema)?);
    Ok(match dimension {
        Some(_) => vec![id, is_new.into()],
        None => vec![id, (&schema.name).into(), (&old.name).into(), is_new.into()],
    })
}

/// The table split by time, or sorted by it if it is a number.
fn define_layout(arguments: &Arguments<'_>, old: &TableDef, time: &str, interval: Option<&str>) -> Result<TableDef> {
    if arguments.read_text("partitioning_func")?.is_some() {
        return Err(Error::unsupported("partitioning_func is not supported"));
    }
    let mut table = TableDef { version: old.version + 1, partition_by: Vec::new(), ..old.clone() };
    let Some(column) = table.columns.iter_mut().find(|column| column.name == time) else {
        return Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{time}\" does not exist")));
    };
    column.not_null = true;
    let (id, ty) = (column.id, column.ty.plain());
    match ty {
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt if old.cluster_by.is_empty() => {
            table.cluster_by.push(id)
        }
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => {}
        SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz => {
            let length_us = match interval.map(|text| (text, text.parse::<i64>())) {
                None => 7 * DAY_US,
                Some((_, Ok(us))) if us > 0 => us,
                Some((text, _)) => layout::duration("chunk_time_interval", text, 1)?,
            };
            table.partition_by.push(match length_us {
                ..=HOUR_US if ty != SqlType::Date => PartitionExpr::Hour(id),
                _ if length_us < 28 * DAY_US => PartitionExpr::Day(id),
                _ if length_us < 360 * DAY_US => PartitionExpr::Month(id),
                _ => PartitionExpr::Year(id),
            });
        }
        _ => {
            return Err(invalid_value(format!("invalid type for dimension \"{time}\""))
                .hint("Use an integer, timestamp, or date type."));
        }
    }
    if let Some(name) = arguments.read_text("partitioning_column")? {
        let count = arguments.require_text("number_partitions")?.parse::<u32>().unwrap_or_default();
        let hash = sightline_syntax::parser::parse_expr(&format!("hash({}, {count})", quote_ident(&name)))?;
        let hash = layout::partition_expr(&table, &hash)?;
        table.partition_by.push(hash);
    }
    Ok(table)
}

/// `add_retention_policy` and `remove_retention_policy`.
fn change_retention(session: &mut Session, call: &HypertableCall) -> Result<Value> {
    let (ctx, adds) = (session.context()?, call.function == "add_retention_policy");
    let parameters: (&[&str], usize) = if adds { (ADD_POLICY, 2) } else { (&["relation", "if_exists"], 1) };
    let arguments = Arguments::bind(&ctx, call.function, &call.arguments, parameters)?;
    let (old, allowed) = arguments.find_table()?;
    if old.retention_us.is_some() == adds {
        let (code, state, flag) = match adds {
            true => (SqlState::DUPLICATE_OBJECT, "already exists", "if_not_exists"),
            false => (SqlState::UNDEFINED_OBJECT, "not found", "if_exists"),
        };
        let text = format!("retention policy {state} for hypertable \"{}\"", old.name);
        if !arguments.read_flag(flag)? {
            return Err(Error::new(code, text));
        }
        session.notice(Notice::new(code, format!("{text}, skipping")));
        return Ok(if adds { Value::Int(-1) } else { "".into() });
    }
    let retention_us = adds.then(|| layout::duration("drop_after", &arguments.require_text("drop_after")?, 1));
    let table = TableDef { retention_us: retention_us.transpose()?, version: old.version + 1, ..(*old).clone() };
    layout::check(&table).map_err(|e| e.hint("Call create_hypertable with a date or timestamp column first."))?;
    session.apply(allowed, vec![Op::PutTable(table)])?;
    Ok(if adds { old.id.0.into() } else { "".into() })
}
