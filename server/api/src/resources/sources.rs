//! `…/sources`: sources of all types.

use std::sync::Arc;

use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, object, string};
use sightline_server_http::template::{Identifier, parse_qualified};
use sightline_server_http::work::{Presentation, Step, Work};
use sightline_sql::parser::definition::RenameTo;
use sightline_sql::parser::feature::source::{CreateSource, Options, SourceChange, SourceColumn, SourceStatement};
use sightline_sql::parser::object::{OptionValue, Reference};
use sightline_sql::parser::{Body, parse_type};
use sightline_syntax::copy::copy_tree;
use sqlparser::ast::{Ident, ObjectName};

use super::{Collection, returns_item, run_statement, to_strings};

const ALL: &str = "/api/v1/tenants/{tenant}/sources";
const ONE: &str = "/api/v1/tenants/{tenant}/sources/{source}";
const SOURCES: Collection = Collection { noun: "source", relation: "sys.sources", has_schemas: true };

pub(super) fn routes() -> Vec<Route> {
    let description = "The options of CREATE SOURCE. The value {\"secret\": \"name\"} refers to a secret.";
    let options = json!({"type": "object", "description": description});
    let column = object(json!({"name": string(), "type": string(), "path": string()}), &["name", "type"]);
    let fields = json!({
        "name": string(), "type": string(), "columns": array(column), "format": string(), "format_options": options,
        "options": options,
    });
    let description = "The options to set. The value null resets one.";
    let changes =
        json!({"name": string(), "owner": string(), "options": {"type": "object", "description": description}});
    vec![
        Route::api(Method::GET, ALL, "listSources", "List sources", |call| SOURCES.list(call)).lists(),
        Route::api(Method::POST, ALL, "createSource", "Create a source", create)
            .json_body(object(fields, &["name", "type"]))
            .returns_command(201),
        returns_item(Route::api(Method::GET, ONE, "getSource", "Read a source", |call| SOURCES.get(call))),
        Route::api(Method::PATCH, ONE, "updateSource", "Change a source", update)
            .json_body(object(changes, &[]))
            .returns_command(200),
        Route::api(Method::DELETE, ONE, "deleteSource", "Drop a source with its rows", delete).returns_command(200),
    ]
}

/// The name as a tree, and as text.
fn convert_name(parts: Vec<Identifier>) -> (ObjectName, String) {
    let text = parts.iter().map(Identifier::quote).collect::<Vec<_>>().join(".");
    (parts.into_iter().map(|part| Ident::with_quote('"', part)).collect::<Vec<_>>().into(), text)
}

fn convert_options(field: &str, options: Vec<(String, Json)>) -> Result<Options, Failure> {
    options.into_iter().map(|(key, value)| convert_option(format!("{field}.{key}"), key, value)).collect()
}

fn convert_option(field: String, key: String, value: Json) -> Result<(String, OptionValue), Failure> {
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

fn convert_column((index, column): (usize, Json)) -> Result<SourceColumn, Failure> {
    let mut fields = Fields::new(column, &format!("columns[{index}]"), &["name", "type", "path"])?;
    let name = Identifier::new(&fields.name("name"), fields.require_text("name")?)?;
    let ty = parse_type(&fields.require_text("type")?)
        .map_err(|_| Failure::invalid(fields.name("type"), "must be a type"))?;
    Ok(SourceColumn { name: name.into(), ty, path: fields.take_text("path")? })
}

fn take_format(fields: &mut Fields) -> Result<Option<(String, Options)>, Failure> {
    let options = convert_options("format_options", fields.take_object("format_options")?.unwrap_or_default())?;
    match fields.take_text("format")? {
        Some(format) => Ok(Some((Identifier::new("format", format)?.into(), options))),
        None if options.is_empty() => Ok(None),
        None => Err(Failure::invalid("format_options", "needs a format")),
    }
}

async fn create(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let known = ["name", "type", "columns", "format", "format_options", "options"];
    let mut fields = Fields::new(call.read_json(&session).await?, "", &known)?;
    let (name, shown) = convert_name(parse_qualified("name", &fields.require_text("name")?)?);
    let source_type = Identifier::new("type", fields.require_text("type")?)?;
    let columns = fields.take_array("columns")?.unwrap_or_default().into_iter().enumerate().map(convert_column);
    // Without the options, one of which could be a secret that was pasted by mistake.
    let text = format!("CREATE SOURCE {shown} TYPE {}", source_type.quote());
    let statement = SourceStatement::Create(CreateSource {
        name,
        or_replace: false,
        if_not_exists: false,
        columns: columns.collect::<Result<_, _>>()?,
        source_type: source_type.into(),
        format: take_format(&mut fields)?,
        options: convert_options("options", fields.take_object("options")?.unwrap_or_default())?,
    });
    run_statement(call, session, Step::from_tree(Body::Feature(Arc::new(statement)), text), StatusCode::CREATED).await
}

/// The changes of a PATCH with their SQL. The name comes last, because the others use the old one.
fn take_changes(mut fields: Fields) -> Result<Vec<(SourceChange, String)>, Failure> {
    let options = fields.take_object("options")?.unwrap_or_default();
    let (removed, given): (Vec<_>, Vec<_>) = options.into_iter().partition(|(_, value)| matches!(value, Json::Null));
    let mut changes = Vec::new();
    if !removed.is_empty() {
        let keys = removed.into_iter().map(|(key, _)| Identifier::new("options", key).map(String::from));
        changes.push((SourceChange::Reset(keys.collect::<Result<_, _>>()?), "RESET (…)".to_owned()));
    }
    if !given.is_empty() {
        changes.push((SourceChange::Set(convert_options("options", given)?), "SET (…)".to_owned()));
    }
    for (field, words, rename) in
        [("owner", "OWNER TO", RenameTo::Owner as fn(_) -> _), ("name", "RENAME TO", RenameTo::Name)]
    {
        if let Some(to) = fields.take_text(field)?.map(|to| Identifier::new(field, to)).transpose()? {
            let text = format!("{words} {}", to.quote());
            changes.push((SourceChange::Rename(rename(to.into())), text));
        }
    }
    if changes.is_empty() { Err(Failure::invalid("body", "must have options, owner or name")) } else { Ok(changes) }
}

async fn update(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let changes = take_changes(Fields::new(call.read_json(&session).await?, "", &["options", "owner", "name"])?)?;
    let (name, shown) = convert_name(SOURCES.parse_name(&call)?);
    let steps = changes.into_iter().map(|(change, text)| {
        let statement = SourceStatement::Alter { name: copy_tree(&name), if_exists: false, change };
        Step::from_tree(Body::Feature(Arc::new(statement)), format!("ALTER SOURCE {shown} {text}"))
    });
    let work = Work { steps: steps.collect(), presentation: Presentation::default() };
    call.respond(session, work).await
}

async fn delete(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let (name, shown) = convert_name(SOURCES.parse_name(&call)?);
    let body = Body::Feature(Arc::new(SourceStatement::Drop { names: vec![name], if_exists: false, cascade: false }));
    run_statement(call, session, Step::from_tree(body, format!("DROP SOURCE {shown}")), StatusCode::OK).await
}
