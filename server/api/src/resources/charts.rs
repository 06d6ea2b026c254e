//! `…/charts` and `…/dashboards`: the named ones, and a chart of any query.

use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::drawing::{IMAGE_FORMATS, build_drawing, take_query};
use sightline_server_http::encode::Format;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, choice, object, string};
use sightline_server_http::tasks::describe_headers;
use sightline_server_http::template::Identifier;
use sightline_server_http::work::{Presentation, Step, Work};
use sightline_sql::parser::Body;
use sightline_sql::parser::object::{
    Clauses, CreateObject, ObjectStatement, Parameter, Source, Verb, literal, written,
};
use sightline_storage::catalog::ObjectKind;

use super::{Collection, returns_item, run_statement, to_strings};
use crate::chart::PICTURE_POLICY;

const ONE: &str = "/api/v1/tenants/{tenant}/charts/{chart}";
const CHARTS: Collection = Collection { noun: "chart", relation: "sys.charts", has_schemas: true };
const DASHBOARDS: Collection = Collection { noun: "dashboard", relation: "sys.dashboards", has_schemas: true };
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
        IMAGE_FORMATS.iter().fold(describe_headers(draw), |route, (_, format)| {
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

async fn draw(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let body = call.read_json(&session).await?;
    let (step, media_type) = build_drawing(&session, body)?;
    let presentation = Presentation { format: Format::Raw(media_type), ..Presentation::default() };
    let mut response = call.respond(session, Work::new(step, presentation)).await?;
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(PICTURE_POLICY));
    Ok(response)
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
    (is_plain && sightline_sql::parser::parse_type(text).is_ok()).then(|| text.to_string())
}

async fn delete(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let name = to_strings(CHARTS.parse_name(&call)?);
    let text = format!("DROP CHART {}", written(&name));
    let verb = Verb::Drop { names: vec![name], if_exists: false, cascade: false };
    let body = Body::Object(Box::new(ObjectStatement { kind: ObjectKind::Chart, verb }));
    run_statement(call, session, Step::from_tree(body, text), StatusCode::OK).await
}
