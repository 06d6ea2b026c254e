//! `…/charts` and `…/dashboards`: the named ones, and a chart of any query.

use std::sync::Arc;

use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use serde_json::json;
use sightline_sql::chart::{Format as ChartFormat, wrap_query};
use sightline_sql::parser::object::{
    Clauses, CreateObject, ObjectStatement, Parameter, Source, Verb, literal, written,
};
use sightline_sql::parser::{Body, Statement};
use sightline_sql::session::Session;
use sightline_storage::catalog::ObjectKind;
use sqlparser::ast::{Expr, Query, Value};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use super::{Collection, returns_item, run_statement, to_strings};
use crate::api::call::Call;
use crate::api::encode::Format;
use crate::api::envelope::Failure;
use crate::api::json::{Fields, Json};
use crate::api::route::Route;
use crate::api::schema::{array, choice, object, string};
use crate::api::template::Identifier;
use crate::api::work::{Presentation, Step, Values, Work};
use crate::http::chart::PICTURE_POLICY;

const ONE: &str = "/api/v1/tenants/{tenant}/charts/{chart}";
const CHARTS: Collection = Collection { noun: "chart", relation: "sys.charts", has_schemas: true };
const DASHBOARDS: Collection = Collection { noun: "dashboard", relation: "sys.dashboards", has_schemas: true };
const IMAGE_FORMATS: [(&str, ChartFormat); 3] =
    [("png", ChartFormat::Png), ("svg", ChartFormat::Svg), ("pdf", ChartFormat::Pdf)];
const TYPE_BYTES_MAX: usize = 128;

pub(super) fn routes() -> Vec<Route> {
    let sql = json!({"type": "string", "description": "A query, which may end in VISUALISE."});
    let drawing = json!({
        "sql": sql,
        "params": array(json!({})),
        "format": choice(&IMAGE_FORMATS.map(|(name, _)| name)),
        "options": {"type": "object", "description": "Options of the chart, such as title, width and theme."},
    });
    let draw = Route::api(Method::POST, "/api/v1/tenants/{tenant}/charts", "drawChart", "Draw a query's chart", draw)
        .describe("Nothing is stored.")
        .json_body(object(drawing, &["sql"]));
    let parameter = object(json!({"name": string(), "type": string(), "default": {}}), &["name", "type"]);
    vec![
        Route::api(Method::GET, "/api/v1/tenants/{tenant}/charts", "listCharts", "List charts", |call| {
            CHARTS.list(call)
        })
        .describe("The column path is the address of a chart's picture.")
        .lists(),
        IMAGE_FORMATS.iter().fold(crate::api::tasks::describe_headers(draw), |route, (_, format)| {
            route.response(200, "The picture.", Some((format.mime(), json!({}))))
        }),
        returns_item(Route::api(Method::GET, ONE, "getChart", "Read a chart", |call| CHARTS.get(call))),
        Route::api(Method::PUT, ONE, "putChart", "Create or replace a chart", put)
            .json_body(object(json!({"sql": sql, "parameters": array(parameter)}), &["sql"]))
            .returns_command(200),
        Route::api(Method::DELETE, ONE, "deleteChart", "Drop a chart", delete).returns_command(200),
        Route::api(Method::GET, "/api/v1/tenants/{tenant}/dashboards", "listDashboards", "List dashboards", |call| {
            DASHBOARDS.list(call)
        })
        .lists(),
    ]
}

/// The field `sql`, which must be one query.
fn take_query(session: &Session, fields: &mut Fields) -> Result<(Arc<Statement>, Box<Query>), Failure> {
    let statements = session.parse(&fields.require_text("sql")?).map_err(|e| Failure::from(e).with_field("sql"))?;
    match statements.as_slice() {
        [statement] if let Body::Query(query) = &statement.body => Ok((statement.clone(), query.clone())),
        _ => Err(Failure::invalid("sql", "must be one query")),
    }
}

async fn draw(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let body = call.read_json(&session).await?;
    let (step, media_type) = build_drawing(&session, body)?;
    let presentation = Presentation { format: Format::Raw(media_type), ..Presentation::default() };
    let mut response = call.respond(session, Work::new(step, presentation)).await?;
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(PICTURE_POLICY));
    Ok(response)
}

/// The statement that draws the chart of a request, and the picture's media type.
pub(crate) fn build_drawing(session: &Session, request: Json) -> Result<(Step, &'static str), Failure> {
    let mut fields = Fields::new(request, "", &["sql", "params", "format", "options"])?;
    let (statement, query) = take_query(session, &mut fields)?;
    let name = fields.take_text("format")?.unwrap_or_else(|| "png".to_string());
    let format = IMAGE_FORMATS.iter().find(|(known, _)| *known == name).map(|(_, format)| *format);
    let format = format.ok_or_else(|| Failure::invalid("format", "must be one of png, svg, pdf"))?;
    let mut options = fields.take_object("options")?.unwrap_or_default();
    if options.iter().any(|(key, _)| key.eq_ignore_ascii_case("format")) {
        return Err(Failure::invalid("options.format", "belongs beside sql"));
    }
    options.push(("format".to_string(), Json::Text(name)));
    let to_argument = |(key, value): (String, Json)| {
        Ok((Identifier::new("options", key)?.into(), Expr::value(Value::SingleQuotedString(value.to_text()))))
    };
    let options = options.into_iter().map(to_argument).collect::<Result<Vec<_>, Failure>>()?;
    let body = Body::Query(Box::new(wrap_query(&query, "image", false, options)?));
    let statement = Arc::new(Statement { body, ..Statement::clone(&statement) });
    let values = Values::Listed { prefix: String::new(), params: fields.take_array("params")?.unwrap_or_default() };
    Ok((Step { statement, values }, format.mime()))
}

async fn put(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &["sql", "parameters"])?;
    let (query, _) = take_query(&session, &mut fields)?;
    let parameters = fields.take_array("parameters")?.unwrap_or_default().into_iter().enumerate();
    let parameters = parameters.map(|(n, value)| parse_parameter(n, value)).collect::<Result<Vec<_>, _>>()?;
    let clauses = Clauses {
        parameters: (!parameters.is_empty()).then_some(parameters),
        source: Some(Source::Query(query.text.clone())),
        ..Clauses::default()
    };
    let name = to_strings(CHARTS.parse_name(&call)?);
    let create = CreateObject {
        kind: ObjectKind::Chart,
        name,
        or_replace: true,
        if_not_exists: false,
        clauses,
        with_data: true,
    };
    // The catalog stores the clauses as text, so the statement that is checked must be the one that this text gives.
    let step = Step::from_template(&session, &create.to_string(), Vec::new())?;
    run_statement(call, session, step, StatusCode::OK).await
}

fn parse_parameter(n: usize, value: Json) -> Result<Parameter, Failure> {
    let mut fields = Fields::new(value, &format!("parameters[{n}]"), &["name", "type", "default"])?;
    let name = Identifier::new(&fields.name("name"), fields.require_text("name")?)?.into();
    let ty = parse_type(&fields.require_text("type")?)
        .ok_or_else(|| Failure::invalid(fields.name("type"), "must name a type"))?;
    let default = match fields.is_null("default") {
        true => Some("NULL".to_string()),
        false => fields.take("default").map(|value| literal(&value.to_text())),
    };
    Ok(Parameter { name, ty, default, ..Parameter::default() })
}

fn parse_type(text: &str) -> Option<String> {
    let is_plain = text.len() <= TYPE_BYTES_MAX && text.chars().all(|c| c.is_alphanumeric() || " _.,()[]".contains(c));
    let mut parser = Parser::new(&PostgreSqlDialect {}).try_with_sql(Some(text).filter(|_| is_plain)?).ok()?;
    (parser.parse_data_type().is_ok() && parser.peek_token_ref().token == Token::EOF).then(|| text.to_string())
}

async fn delete(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let name = to_strings(CHARTS.parse_name(&call)?);
    let text = format!("DROP CHART {}", written(&name));
    let verb = Verb::Drop { names: vec![name], if_exists: false, cascade: false };
    let body = Body::Object(Box::new(ObjectStatement { kind: ObjectKind::Chart, verb }));
    run_statement(call, session, Step::from_tree(body, text), StatusCode::OK).await
}
