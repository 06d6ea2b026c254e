//! `…/keys` and `…/tokens`: the credentials that a backend gives to its customers.

use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use sightline_auth::delegated::LIFETIME_DEFAULT;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::{Failure, JSON};
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::list::Listing;
use sightline_server_http::params::Argument;
use sightline_server_http::route::Route;
use sightline_server_http::schema::{object, reference, string};
use sightline_server_http::template::{Identifier, Template};
use sightline_server_http::work::{Presentation, Work};
use sightline_sql::login::Scope;
use sightline_sql::session::Session;

use super::run_statement;

const ALL: &str = "/api/v1/tenants/{tenant}/keys";
const ONE: &str = "/api/v1/tenants/{tenant}/keys/{key}";
const TOKENS: &str = "/api/v1/tenants/{tenant}/tokens";
const OPTIONS: [&str; 3] = ["valid_until", "scope", "claims"];

pub(super) fn routes() -> Vec<Route> {
    let (scope, claims) = (json!({"type": "string", "enum": Scope::ALL.map(Scope::name)}), json!({"type": "object"}));
    let options = json!({"valid_until": {"type": "string", "description": "A time, or infinity."}, "scope": scope, "claims": claims});
    let mut key = options.clone();
    (key["name"], key["role"]) = (string(), string());
    let token = json!({"role": string(), "claims": claims, "scope": scope, "valid_for": string()});
    let creates = |route: Route, description: &str| {
        sightline_server_http::tasks::describe_headers(route).response(
            201,
            description,
            Some((JSON, reference("Item"))),
        )
    };
    let changes =
        |route: Route| route.query("role", string(), "The key's role, if its name is not unique.").returns_command(200);
    vec![
        Route::api(Method::GET, ALL, "listApiKeys", "List API keys", list_keys).lists(),
        creates(
            Route::api(Method::POST, ALL, "createApiKey", "Create an API key", create_key),
            "key_id, and the key, which is shown only once.",
        )
        .json_body(object(key, &["name", "role"])),
        changes(Route::api(Method::PATCH, ONE, "updateApiKey", "Change an API key", update_key))
            .json_body(object(options, &[])),
        changes(Route::api(Method::DELETE, ONE, "deleteApiKey", "Drop an API key", delete_key)),
        creates(
            Route::api(Method::POST, TOKENS, "createToken", "Create a token with claims", create_token),
            "token and expires_at.",
        )
        .json_body(object(token, &["role", "claims"])),
    ]
}

async fn list_keys(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    Listing::new("sys.api_keys", &["role", "name"]).respond(call, session).await
}

fn begin_statement(verb: &str, name: &str, role: Option<&str>) -> Result<Template, Failure> {
    let mut statement = Template::default();
    statement.push(verb).push(" API KEY ").push_name(&Identifier::new("name", name)?);
    if let Some(role) = role {
        statement.push(" FOR ROLE ").push_name(&Identifier::new("role", role)?);
    }
    Ok(statement)
}

fn take_claims(fields: &mut Fields) -> Result<Option<String>, Failure> {
    Ok(fields.take_object("claims")?.map(|members| Json::Object(members).to_text()))
}

fn push_options(statement: &mut Template, fields: &mut Fields) -> Result<(), Failure> {
    // Taken for absent, it would give a new key more than was meant, or leave a change undone.
    if let Some(name) = OPTIONS.into_iter().find(|name| fields.is_null(name)) {
        return Err(Failure::invalid(name, "must not be null"));
    }
    if let Some(time) = fields.take_text("valid_until")? {
        statement.push(" VALID UNTIL ").bind("valid_until", Argument::Text(time));
    }
    let mut is_open = false;
    for (name, value) in [("scope", fields.take_text("scope")?), ("claims", take_claims(fields)?)] {
        let Some(value) = value else { continue };
        statement.push(if is_open { ", " } else { " WITH (" }).push(name).push(" = ").bind(name, Argument::Text(value));
        is_open = true;
    }
    statement.push(if is_open { ")" } else { "" });
    Ok(())
}

async fn return_credential(call: Call, session: Session, statement: Template) -> Result<Response, Failure> {
    let (step, single) = (statement.into_step(&session)?, Some("no credential was created".to_string()));
    call.respond(
        session,
        Work::new(step, Presentation { status: StatusCode::CREATED, single, ..Presentation::default() }),
    )
    .await
}

async fn create_key(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &[&["name", "role"][..], &OPTIONS].concat())?;
    // The role is required, because the caller's own would bypass the row policies.
    let mut statement = begin_statement("CREATE", &fields.require_text("name")?, Some(&fields.require_text("role")?))?;
    push_options(&mut statement, &mut fields)?;
    return_credential(call, session, statement).await
}

async fn update_key(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &OPTIONS)?;
    let mut statement = begin_statement("ALTER", call.path("key"), call.argument("role"))?;
    push_options(&mut statement, &mut fields)?;
    if statement.values.is_empty() {
        return Err(Failure::invalid("body", "needs valid_until, scope or claims"));
    }
    let step = statement.into_step(&session)?;
    run_statement(call, session, step, StatusCode::OK).await
}

async fn delete_key(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let step = begin_statement("DROP", call.path("key"), call.argument("role"))?.into_step(&session)?;
    run_statement(call, session, step, StatusCode::OK).await
}

async fn create_token(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &["role", "claims", "valid_for", "scope"])?;
    let arguments = [
        ("role", fields.require_text("role")?),
        ("claims", take_claims(&mut fields)?.ok_or_else(|| Failure::invalid("claims", "is required"))?),
        ("valid_for", fields.take_text("valid_for")?.unwrap_or_else(|| LIFETIME_DEFAULT.to_string())),
        ("scope", fields.take_text("scope")?.unwrap_or_else(|| Scope::Endpoints.name().to_string())),
    ];
    let mut query = Template::default();
    for (n, (field, value)) in arguments.into_iter().enumerate() {
        query
            .push(if n == 0 { "SELECT sys.create_token(" } else { ", " })
            .bind(field, Argument::Text(value))
            .push("::text");
    }
    query.push(") AS token, now() + $3::text::interval AS expires_at");
    return_credential(call, session, query).await
}
