//! The fields that every tenant has.

use std::collections::HashMap;
use std::sync::Arc;

use async_graphql::Value;
use async_graphql::dynamic::{Enum, Field, InputValue, Object, Type, TypeRef};
use base64::prelude::{BASE64_STANDARD, Engine};
use futures::FutureExt;
use sightline_server_http::drawing::build_drawing;
use sightline_server_http::encode::Format;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::list::{LIMIT_DEFAULT, PAGE_MAX};
use sightline_server_http::params::Argument;
use sightline_server_http::statements::parse_request;
use sightline_server_http::template::{Template, parse_qualified};
use sightline_server_http::upload::Upload;
use sightline_server_http::work::Presentation;
use sightline_sql::parser::Body;
use sightline_sql::settings::Settings;
use sightline_storage::error::SqlState;

use crate::JSON_SCALAR;
use crate::runner::{Arguments, Turn, define_member, define_root};
use crate::values::{build_object, take_member};

/// The most rows of a page.
const LIMIT_MAX: u64 = 1000;
/// The names of the queries below, which no endpoint can take.
pub(crate) const QUERIES: [&str; 3] = ["datasets", "analysis", "visualizations"];

const DATASETS: &str = "SELECT n.nspname AS schema, c.relname AS name, \
    coalesce(o.kind, CASE c.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' ELSE 'table' END) AS kind, \
    obj_description(c.oid, 'pg_class') AS comment, \
    json_agg(json_build_object('name', a.attname, 'type', format_type(a.atttypid, a.atttypmod), \
    'nullable', NOT a.attnotnull, 'comment', col_description(c.oid, a.attnum)) ORDER BY a.attnum) AS columns \
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN sys.objects o ON o.object_id = c.oid \
    JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped";
const IS_DATASET: &str = "c.relkind IN ('r', 'p', 'v', 'm', 'f') AND has_any_column_privilege(c.oid, 'SELECT') \
    AND n.nspname NOT IN ('pg_catalog', 'information_schema', 'sys', 'cron')";
const VISUALIZATIONS: &str =
    "SELECT schema_name AS schema, name, parameters, path, comment FROM sys.charts ORDER BY 1, 2";

fn required(ty: &str) -> TypeRef {
    TypeRef::named_nn(ty)
}

fn optional(ty: &str) -> TypeRef {
    TypeRef::named(ty)
}

pub(crate) fn list_types() -> Vec<Type> {
    let define = |name: &str, members: Vec<(&str, TypeRef)>| -> Type {
        members
            .into_iter()
            .fold(Object::new(name), |object, (name, ty)| object.field(define_member(name, name, ty)))
            .into()
    };
    let text = |name| (name, required(TypeRef::STRING));
    let optional_text = |name| (name, optional(TypeRef::STRING));
    let columns = |ty: &str| ("columns", TypeRef::named_nn_list_nn(ty));
    let row_count = || ("rowCount", required(TypeRef::INT));
    let nullable = ("nullable", required(TypeRef::BOOLEAN));
    let (rows, notices) = (("rows", required(JSON_SCALAR)), ("notices", optional(JSON_SCALAR)));
    vec![
        define(
            "Dataset",
            vec![text("schema"), text("name"), text("kind"), optional_text("comment"), columns("DatasetColumn")],
        ),
        define("DatasetColumn", vec![text("name"), text("type"), nullable, optional_text("comment")]),
        define("Analysis", vec![columns("AnalysisColumn"), rows, row_count(), text("command"), notices]),
        define("AnalysisColumn", vec![text("name"), text("type")]),
        define(
            "Visualization",
            vec![
                text("schema"),
                text("name"),
                optional_text("parameters"),
                optional_text("path"),
                optional_text("comment"),
            ],
        ),
        define("Picture", vec![text("mediaType"), text("base64")]),
        define("UploadResult", vec![row_count(), ("notices", optional(JSON_SCALAR))]),
        Enum::new("DataFormat").items(["CSV", "JSON", "PARQUET", "XLSX", "AVRO"]).into(),
        Enum::new("PictureFormat").items(["PNG", "SVG", "PDF"]).into(),
    ]
}

pub(crate) fn add_page_arguments(field: Field) -> Field {
    let limit = InputValue::new("limit", optional(TypeRef::INT)).default_value(LIMIT_DEFAULT);
    field.argument(limit).argument(InputValue::new("page", optional(TypeRef::INT)).default_value(1))
}

fn add_sql_arguments(field: Field) -> Field {
    let params =
        InputValue::new("params", TypeRef::named_list(JSON_SCALAR)).description("The values of $1, $2 and so on.");
    field.argument(InputValue::new("sql", required(TypeRef::STRING))).argument(params)
}

pub(crate) fn add_queries(query: Object) -> Object {
    let [datasets, analysis, visualizations] = QUERIES;
    let datasets =
        define_root(datasets, TypeRef::named_nn_list("Dataset"), |turn, given| list_datasets(turn, given).boxed())
            .description("The tables and views that the caller may read.")
            .argument(InputValue::new("schema", optional(TypeRef::STRING)))
            .argument(InputValue::new("name", optional(TypeRef::STRING)));
    let analysis = define_root(analysis, optional("Analysis"), |turn, given| run_sql(turn, given, true).boxed())
        .description("Runs one query, read-only.");
    let visualizations = define_root(visualizations, TypeRef::named_nn_list("Visualization"), |turn, given| {
        list_charts(turn, given).boxed()
    })
    .description("The named charts.");
    query
        .field(add_page_arguments(datasets))
        .field(add_sql_arguments(analysis))
        .field(add_page_arguments(visualizations))
}

pub(crate) fn add_mutations(mutation: Object) -> Object {
    let upload = define_root("uploadData", optional("UploadResult"), |turn, given| upload_data(turn, given).boxed())
        .description("Loads all rows of a file into a table, or none.")
        .argument(InputValue::new("table", required(TypeRef::STRING)))
        .argument(
            InputValue::new("data", required(TypeRef::STRING)).description("PARQUET, XLSX and AVRO are in base64."),
        )
        .argument(InputValue::new("format", required("DataFormat")))
        .argument(InputValue::new("create", optional(TypeRef::BOOLEAN)).description("Creates a missing table."))
        .argument(InputValue::new("options", optional(JSON_SCALAR)).description("Those of an upload, such as header."));
    let run = define_root("runAnalysis", optional("Analysis"), |turn, given| run_sql(turn, given, false).boxed())
        .description("Runs any statements as one transaction, and returns the result of the last.");
    let draw = define_root("generateVisualization", optional("Picture"), |turn, given| draw_chart(turn, given).boxed())
        .description("Draws a query, which may end in VISUALISE. Nothing is stored.");
    let draw = add_sql_arguments(draw)
        .argument(InputValue::new("format", optional("PictureFormat")))
        .argument(InputValue::new("options", optional(JSON_SCALAR)).description("Such as title, width and theme."));
    mutation.field(upload).field(add_sql_arguments(run)).field(draw)
}

/// Removes `limit` and `page` from the arguments, and returns the limit and the offset.
pub(crate) fn take_page(arguments: &mut Arguments) -> Result<(u64, u64), Failure> {
    let mut take = |name: &str, default: u64, max: u64| {
        let number = match arguments.iter().position(|(key, _)| key == name).map(|at| arguments.remove(at).1) {
            None | Some(Json::Null) => Some(default),
            Some(given) => given.to_text().parse().ok(),
        };
        let invalid = || Failure::invalid(name, &format!("must be an integer from 1 to {max}"));
        number.filter(|number| (1..=max).contains(number)).ok_or_else(invalid)
    };
    let limit = take("limit", LIMIT_DEFAULT, LIMIT_MAX)?;
    Ok((limit, (take("page", 1, PAGE_MAX)? - 1) * limit))
}

async fn fetch_page(turn: &mut Turn, mut query: Template, (limit, offset): (u64, u64)) -> Result<Value, Failure> {
    turn.check_sql()?;
    query.push(&format!(" LIMIT {limit} OFFSET {offset}"));
    let step = query.into_step(&turn.session)?;
    Ok(take_member(&mut turn.fetch(vec![step]).await?, "data"))
}

async fn list_datasets(turn: &mut Turn, mut arguments: Arguments) -> Result<Value, Failure> {
    let (page, mut query) = (take_page(&mut arguments)?, Template::default());
    let mut fields = Fields::new(Json::Object(arguments), "", &["schema", "name"])?;
    query.push(DATASETS).begin_condition().push(IS_DATASET);
    for (field, column) in [("schema", "n.nspname::text"), ("name", "c.relname::text")] {
        if let Some(value) = fields.take_text(field)? {
            query.begin_condition().push(column).push(" = ").bind(field, Argument::Text(value));
        }
    }
    query.push(" GROUP BY c.oid, n.nspname, c.relname, c.relkind, o.kind ORDER BY 1, 2");
    fetch_page(turn, query, page).await
}

async fn list_charts(turn: &mut Turn, mut arguments: Arguments) -> Result<Value, Failure> {
    let mut query = Template::default();
    query.push(VISUALIZATIONS);
    fetch_page(turn, query, take_page(&mut arguments)?).await
}

/// A single value stands for a list of it, as GraphQL prescribes.
fn wrap_params(mut arguments: Arguments) -> Json {
    for (_, value) in arguments.iter_mut().filter(|(name, _)| name == "params") {
        if !matches!(value, Json::Array(_) | Json::Null) {
            *value = Json::Array(vec![value.clone()]);
        }
    }
    Json::Object(arguments)
}

async fn run_sql(turn: &mut Turn, arguments: Arguments, is_read_only: bool) -> Result<Value, Failure> {
    turn.check_sql()?;
    let steps = parse_request(&turn.session, wrap_params(arguments))?;
    if is_read_only {
        if !matches!(steps.as_slice(), [step] if matches!(step.statement.body, Body::Query(_))) {
            return Err(
                Failure::invalid("sql", "must be one query").with_hint("The mutation runAnalysis runs any statement.")
            );
        }
        let mut settings = Settings::clone(&turn.session.settings);
        settings.set("default_transaction_read_only", Some(&["on".to_string()]))?;
        turn.session.settings = Arc::new(settings);
    }
    let mut envelope = turn.fetch(steps).await?;
    let members = [
        ("columns", "columns"),
        ("rows", "data"),
        ("rowCount", "row_count"),
        ("command", "command"),
        ("notices", "notices"),
    ];
    Ok(build_object(members.map(|(name, key)| (name, take_member(&mut envelope, key)))))
}

async fn draw_chart(turn: &mut Turn, mut arguments: Arguments) -> Result<Value, Failure> {
    turn.check_sql()?;
    for (name, value) in &mut arguments {
        if let ("format", Json::Text(format)) = (name.as_str(), value) {
            format.make_ascii_lowercase();
        }
    }
    let (step, media_type) = build_drawing(&turn.session, wrap_params(arguments))?;
    let picture =
        turn.render(vec![step], Presentation { format: Format::Raw(media_type), ..Presentation::default() }).await?;
    Ok(build_object([("mediaType", media_type.into()), ("base64", BASE64_STANDARD.encode(picture).into())]))
}

async fn upload_data(turn: &mut Turn, arguments: Arguments) -> Result<Value, Failure> {
    turn.check_sql()?;
    let scope = turn.session.identity().scope;
    if scope.is_read_only() {
        return Err(scope.refuse("uploading").into());
    }
    let mut fields = Fields::new(Json::Object(arguments), "", &["table", "data", "format", "create", "options"])?;
    let table = parse_qualified("table", &fields.require_text("table")?)?.into_iter().map(String::from).collect();
    let (data, format) = (fields.require_text("data")?, fields.require_text("format")?.to_ascii_lowercase());
    let create = fields.take_bool("create")? == Some(true);
    let given =
        fields.take_object("options")?.unwrap_or_default().into_iter().map(|(name, value)| (name, value.to_text()));
    let mut options = given.chain([("create".to_string(), create.to_string())]).collect::<HashMap<_, _>>();
    let file = match format.as_str() {
        "parquet" | "xlsx" | "avro" => {
            BASE64_STANDARD.decode(data).map_err(|_| Failure::invalid("data", "must be base64"))?
        }
        _ => {
            options.insert("encoding".to_string(), "utf-8".to_string());
            data.into_bytes()
        }
    };
    options.insert("format".to_string(), format);
    let (upload, mut notices) = (Upload::new(&turn.call.caller()?.open.uploads, table, options, None)?, Vec::new());
    let rows = upload.load(&mut turn.session, file.into(), &mut notices).await;
    let rows = rows.map_err(|refusal| match Failure::from(refusal) {
        failure if failure.error.code() == SqlState::UNDEFINED_TABLE => {
            failure.with_hint("Pass create: true to create it.")
        }
        failure => failure,
    })?;
    let notices = (!notices.is_empty())
        .then(|| Value::from_json(sightline_server_http::respond::describe_notices(&notices)).ok());
    Ok(build_object([("rowCount", rows.into()), ("notices", notices.flatten().unwrap_or_default())]))
}
