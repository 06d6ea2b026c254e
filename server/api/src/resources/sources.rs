//! `…/sources`: the sources of pushed data.

use std::sync::Arc;

use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::route::Route;
use sightline_server_http::schema::{object, string};
use sightline_server_http::template::{Identifier, parse_qualified};
use sightline_server_http::work::Step;
use sightline_sql::parser::Body;
use sightline_sql::parser::feature::source::{CreateSource, SourceStatement};
use sightline_sql::parser::object::{OptionValue, Reference};
use sqlparser::ast::{Ident, ObjectName};

use super::{Collection, returns_item, run_statement, to_strings};

const ALL: &str = "/api/v1/tenants/{tenant}/sources";
const ONE: &str = "/api/v1/tenants/{tenant}/sources/{source}";
const SOURCES: Collection = Collection { noun: "source", relation: "sys.sources", has_schemas: true };

pub(super) fn routes() -> Vec<Route> {
    let description = "The options of CREATE SOURCE. The value {\"secret\": \"name\"} refers to a secret.";
    let fields = json!({"name": string(), "type": string(), "options": {"type": "object", "description": description}});
    vec![
        Route::api(Method::GET, ALL, "listSources", "List sources", |call| SOURCES.list(call)).lists(),
        Route::api(Method::POST, ALL, "createSource", "Create a source", create)
            .json_body(object(fields, &["name", "type"]))
            .returns_command(201),
        returns_item(Route::api(Method::GET, ONE, "getSource", "Read a source", |call| SOURCES.get(call))),
        Route::api(Method::DELETE, ONE, "deleteSource", "Drop a source with its rows", delete).returns_command(200),
    ]
}

/// The name as a tree, and as text.
fn convert_name(parts: Vec<Identifier>) -> (ObjectName, String) {
    let text = parts.iter().map(Identifier::quote).collect::<Vec<_>>().join(".");
    (parts.into_iter().map(|part| Ident::with_quote('"', part)).collect::<Vec<_>>().into(), text)
}

fn convert_option((key, value): (String, Json)) -> Result<(String, OptionValue), Failure> {
    let field = format!("options.{key}");
    let value = match value {
        Json::Object(_) => {
            let secret = Fields::new(value, &field, &["secret"])?.require_text("secret")?;
            OptionValue::Secret(Reference { name: to_strings(parse_qualified(&field, &secret)?), oid: 0 })
        }
        Json::Array(_) | Json::Null => {
            return Err(Failure::invalid(field, "must be a string, a number, a boolean or a secret"));
        }
        _ => OptionValue::Text(value.to_text()),
    };
    Ok((Identifier::new(&field, key)?.into(), value))
}

async fn create(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &["name", "type", "options"])?;
    let (name, shown) = convert_name(parse_qualified("name", &fields.require_text("name")?)?);
    let source_type = Identifier::new("type", fields.require_text("type")?)?;
    let options = fields.take_object("options")?.unwrap_or_default().into_iter().map(convert_option);
    // Without the options, one of which could be a secret that was pasted by mistake.
    let text = format!("CREATE SOURCE {shown} TYPE {}", source_type.quote());
    let statement = SourceStatement::Create(CreateSource {
        name,
        or_replace: false,
        if_not_exists: false,
        columns: Vec::new(),
        source_type: source_type.into(),
        format: None,
        options: options.collect::<Result<_, _>>()?,
    });
    run_statement(call, session, Step::from_tree(Body::Feature(Arc::new(statement)), text), StatusCode::CREATED).await
}

async fn delete(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let (name, shown) = convert_name(SOURCES.parse_name(&call)?);
    let body = Body::Feature(Arc::new(SourceStatement::Drop { names: vec![name], if_exists: false, cascade: false }));
    run_statement(call, session, Step::from_tree(body, format!("DROP SOURCE {shown}")), StatusCode::OK).await
}
