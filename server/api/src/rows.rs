//! `…/tables/{table}/rows` and `…/upload`: the rows of a table, without SQL. Each write is one statement.

use std::collections::HashMap;

use arrow::array::RecordBatch;
use axum::body::Body;
use axum::http::{Method, StatusCode, header};
use axum::response::Response;
use serde_json::json;
use sightline_server_http::body::BodyReader;
use sightline_server_http::call::Call;
use sightline_server_http::encode::{JsonOptions, RowWriter, describe_columns};
use sightline_server_http::envelope::{Failure, JSON, build_response};
use sightline_server_http::json::Json;
use sightline_server_http::list::Listing;
use sightline_server_http::params::Argument;
use sightline_server_http::respond::describe_notices;
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, boolean, choice, reference, string};
use sightline_server_http::template::{Identifier, Template, VALUES_MAX, parse_names, parse_qualified};
use sightline_server_http::upload::Upload;
use sightline_server_http::work::{Presentation, Work};
use sightline_server_http::{envelope, upload};
use sightline_sql::answer::Column;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, SqlState};

const ROWS: &str = "/api/v1/tenants/{tenant}/tables/{table}/rows";

type Row = Vec<(String, Json)>;

pub(crate) fn routes() -> Vec<Route> {
    let row = json!({"type": "object", "description": "Values by the names of their columns."});
    let writes = |route: Route, status: u16| {
        route
            .query("returning", string(), "Returns these columns of the written rows, or * for all.")
            .returns_rows(status)
    };
    let changes =
        |route: Route| writes(route.filters().query("all", boolean(), "Must be true if there is no filter."), 200);
    let insert = Route::api(Method::POST, ROWS, "insertRows", "Insert or upsert rows", insert_rows)
        .describe("A column that a row omits gets its default.")
        .query("on_conflict", string(), "The columns of a unique key. Rows that exist already are updated.")
        .query("resolution", choice(&["update", "ignore"]), "With ignore, rows that exist already stay as they are.")
        .json_body(json!({"anyOf": [row, array(row.clone())]}));
    let load = Route::api(
        Method::POST,
        "/api/v1/tenants/{tenant}/tables/{table}/upload",
        "uploadFile",
        "Load a file",
        load_file,
    );
    let routes = [
        Route::api(Method::GET, ROWS, "listRows", "Read rows", list_rows).lists(),
        writes(insert, 201),
        changes(Route::api(Method::PATCH, ROWS, "updateRows", "Update rows", update_rows).json_body(row)),
        changes(Route::api(Method::DELETE, ROWS, "deleteRows", "Delete rows", delete_rows)),
        upload::describe(load)
            .query("preview", boolean(), "Returns the detected columns and the first rows, and stores nothing.")
            .any_query()
            .response(200, "The rows are stored.", Some((JSON, reference("Result")))),
    ];
    routes.into_iter().map(|route| route.tag("Tables")).collect()
}

fn parse_table(call: &Call) -> Result<Vec<Identifier>, Failure> {
    parse_qualified("table", call.path("table"))
}

/// A statement that starts with a verb and the table.
fn begin_statement(call: &Call, verb: &str) -> Result<Template, Failure> {
    let mut statement = Template::default();
    statement.push(verb).mark("table").push_names(&parse_table(call)?, ".");
    Ok(statement)
}

async fn finish_statement(
    call: Call,
    session: Session,
    mut statement: Template,
    status: StatusCode,
) -> Result<Response, Failure> {
    if let Some(columns) = call.argument("returning") {
        statement.push(" RETURNING ").push_columns("returning", columns)?;
    }
    let work = Work::new(statement.into_step(&session)?, Presentation { status, ..call.present()? });
    call.respond(session, work).await
}

async fn list_rows(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let relation = parse_table(&call)?.iter().map(Identifier::quote).collect::<Vec<_>>().join(".");
    Listing { field: Some("table"), ..Listing::new(relation, &[]) }.respond(call, session).await
}

async fn insert_rows(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let rows = match call.read_json(&session).await? {
        _ if call.body_bytes.is_empty() => Vec::new(),
        Json::Array(rows) => rows,
        row => vec![row],
    };
    let to_row = |(n, row)| match row {
        Json::Object(members) => Ok(members),
        _ => Err(Failure::invalid(format!("rows[{n}]"), "must be a JSON object")),
    };
    let rows = rows.into_iter().enumerate().map(to_row).collect::<Result<Vec<Row>, _>>()?;
    let mut statement = begin_statement(&call, "INSERT INTO ")?;
    let columns = collect_columns(&rows)?;
    let partial_row = rows.iter().position(|row| row.len() < columns.len());
    push_values(&mut statement, &columns, rows)?;
    push_conflict_clause(&mut statement, &call, &columns, partial_row)?;
    finish_statement(call, session, statement, StatusCode::CREATED).await
}

/// The columns that any row names, each with the field that names it first.
fn collect_columns(rows: &[Row]) -> Result<Vec<(Identifier, String)>, Failure> {
    let (mut columns, mut seen) = (Vec::new(), std::collections::HashSet::new());
    for (n, row) in rows.iter().enumerate() {
        for (key, _) in row.iter().filter(|(key, _)| seen.insert(key.as_str())) {
            let field = format!("rows[{n}].{key}");
            columns.push((Identifier::new(&field, key)?, field));
        }
    }
    if rows.len() * columns.len() > VALUES_MAX {
        let message = format!("rows times columns must not exceed {VALUES_MAX}");
        let failure = Failure::new(StatusCode::PAYLOAD_TOO_LARGE, SqlState::PROGRAM_LIMIT_EXCEEDED, message);
        return Err(failure.with_field("body").with_hint("Upload the rows as a file."));
    }
    Ok(columns)
}

fn push_values(statement: &mut Template, columns: &[(Identifier, String)], rows: Vec<Row>) -> Result<(), Failure> {
    match (rows.len(), columns.len()) {
        (0, _) => return Err(Failure::invalid("body", "must have at least one row")),
        (1, 0) => {
            statement.push(" DEFAULT VALUES");
            return Ok(());
        }
        (_, 0) => return Err(Failure::invalid("body", "must name at least one column")),
        _ => {}
    }
    for (n, (column, field)) in columns.iter().enumerate() {
        statement.push(if n == 0 { " (" } else { ", " }).mark(field).push_name(column);
    }
    statement.push(") VALUES ").mark("body");
    for (n, row) in rows.into_iter().enumerate() {
        let mut values = row.into_iter().collect::<HashMap<_, _>>();
        statement.push(if n == 0 { "(" } else { ", (" });
        for (place, (column, _)) in columns.iter().enumerate() {
            statement.push(if place == 0 { "" } else { ", " });
            match values.remove(column.as_str()) {
                Some(value) => statement.bind(format!("rows[{n}].{}", column.as_str()), Argument::Json(value)),
                None => statement.push("DEFAULT"),
            };
        }
        statement.push(")");
    }
    Ok(())
}

fn push_conflict_clause(
    statement: &mut Template,
    call: &Call,
    columns: &[(Identifier, String)],
    partial_row: Option<usize>,
) -> Result<(), Failure> {
    let ignores = call.choose("resolution", &[("update", false), ("ignore", true)])?;
    let key = match (call.argument("on_conflict"), ignores) {
        (Some(key), _) => parse_names("on_conflict", key, ',')?,
        (None, Some(true)) => Vec::new(),
        (None, Some(false)) => return Err(Failure::invalid("on_conflict", "is required with resolution=update")),
        (None, None) => return Ok(()),
    };
    statement.mark("on_conflict").push(" ON CONFLICT");
    if !key.is_empty() {
        statement.push(" (").push_names(&key, ", ").push(")");
    }
    let updated = columns.iter().map(|(column, _)| column).filter(|column| !key.contains(column)).collect::<Vec<_>>();
    if ignores == Some(true) || updated.is_empty() {
        statement.push(" DO NOTHING");
        return Ok(());
    }
    // An omitted column would be overwritten with its default.
    if let Some(n) = partial_row {
        return Err(Failure::invalid(
            format!("rows[{n}]"),
            "must have the same columns as the other rows of an upsert",
        ));
    }
    for (n, column) in updated.into_iter().enumerate() {
        statement
            .push(if n == 0 { " DO UPDATE SET " } else { ", " })
            .push_name(column)
            .push(" = excluded.")
            .push_name(column);
    }
    Ok(())
}

async fn update_rows(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let members = match call.read_json(&session).await? {
        Json::Object(members) if (1..=VALUES_MAX).contains(&members.len()) => members,
        _ => return Err(Failure::invalid("body", "must be a JSON object with the new values of some columns")),
    };
    let mut statement = begin_statement(&call, "UPDATE ")?;
    for (n, (key, value)) in members.into_iter().enumerate() {
        let column = Identifier::new(&key, &key)?;
        statement.push(if n == 0 { " SET " } else { ", " }).mark(&key).push_name(&column);
        statement.push(" = ").bind(key, Argument::Json(value));
    }
    push_required_filters(&mut statement, &call)?;
    finish_statement(call, session, statement, StatusCode::OK).await
}

async fn delete_rows(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut statement = begin_statement(&call, "DELETE FROM ")?;
    push_required_filters(&mut statement, &call)?;
    finish_statement(call, session, statement, StatusCode::OK).await
}

fn push_required_filters(statement: &mut Template, call: &Call) -> Result<(), Failure> {
    let allows_all = call.is_set("all")?;
    if statement.push_filters(call)? == 0 && !allows_all {
        return Err(Failure::invalid("filter", "is required").with_hint("To change every row, add all=true."));
    }
    Ok(())
}

async fn load_file(mut call: Call) -> Result<Response, Failure> {
    let mut session = call.open_session().await?;
    let scope = session.identity().scope;
    if scope.is_read_only() {
        return Err(scope.refuse("uploading").into());
    }
    if call.headers.contains_key("idempotency-key") {
        let error = Error::unsupported("an upload cannot have an Idempotency-Key");
        return Err(Failure::from(error).with_field("Idempotency-Key"));
    }
    let body = call.take_body();
    let uploads = &call.caller()?.open.uploads;
    let table = parse_table(&call)?.into_iter().map(String::from).collect();
    let content_type = call.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let mut options = call.arguments.iter().cloned().collect::<HashMap<_, _>>();
    let is_preview = match options.remove("preview").as_deref() {
        None | Some("false") => false,
        Some("true") => true,
        Some(_) => return Err(Failure::invalid("preview", "must be true or false")),
    };
    let upload = Upload::new(uploads, table, options, content_type)?;
    let reader = BodyReader::new(&call.headers, body, uploads.bytes_max())?;
    let (failed, mut failure) = tokio::sync::oneshot::channel();
    let chunks = futures::stream::try_unfold((reader, failed), |(mut reader, failed)| async move {
        match reader.read_chunk().await {
            Ok(chunk) => Ok(chunk.map(|chunk| (chunk, (reader, failed)))),
            Err(failure) => {
                let _unread = failed.send(failure);
                Err(std::io::Error::other("the body was refused"))
            }
        }
    });
    let (file, mut notices) = (Body::from_stream(chunks), Vec::new());
    let mut explain = |refusal: upload::Refusal| failure.try_recv().unwrap_or_else(|_| refusal.into());
    let mut body = if is_preview {
        let (columns, batch) = upload.preview(&mut session, file, &mut notices).await.map_err(&mut explain)?;
        write_preview(&session, &columns, batch.as_ref())?
    } else {
        let rows = upload.load(&mut session, file, &mut notices).await.map_err(&mut explain)?;
        format!("{{\"columns\":[],\"data\":[],\"command\":\"COPY\",\"row_count\":{rows},").into_bytes()
    };
    if !notices.is_empty() {
        body.extend_from_slice(format!("\"notices\":{},", describe_notices(&notices)).as_bytes());
    }
    envelope::close(&mut body, None);
    Ok(build_response(StatusCode::OK, JSON, body))
}

/// The beginning of an envelope. Numbers are strings, so that a browser shows all their digits.
fn write_preview(session: &Session, columns: &[Column], batch: Option<&RecordBatch>) -> Result<Vec<u8>, Error> {
    let options = JsonOptions { numbers_as_strings: true, ..JsonOptions::default() };
    let writer = RowWriter::new(columns, options, session.settings().style());
    let mut out = format!("{{\"columns\":{},\"data\":[", describe_columns(columns)).into_bytes();
    let count = batch.map_or(0, RecordBatch::num_rows);
    let cells = batch.map(|batch| writer.cells(batch)).transpose()?.unwrap_or_default();
    for row in 0..count {
        if row > 0 {
            out.push(b',');
        }
        writer.write_row(&cells, row, &mut out);
    }
    out.extend_from_slice(format!("],\"command\":\"SELECT\",\"row_count\":{count},").as_bytes());
    Ok(out)
}
