//! `…/users`: the roles that a tenant sees, and their memberships.

use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, boolean, integer, object, string};
use sightline_server_http::template::Identifier;
use sightline_server_http::work::Step;
use sightline_sql::parser::Body;
use sightline_sql::parser::object::literal;
use sightline_sql::parser::tenant::{RoleOptions, RoleStatement};
use sightline_sql::session::Session;
use sightline_types::secret::Secret;

use super::{Collection, returns_item, run_statement};

const ALL: &str = "/api/v1/tenants/{tenant}/users";
const ONE: &str = "/api/v1/tenants/{tenant}/users/{user}";
const MEMBERSHIP: &str = "/api/v1/tenants/{tenant}/users/{user}/roles/{role}";
const OPTIONS: [&str; 5] = ["password", "login", "create_role", "connection_limit", "valid_until"];

const USERS: Collection = Collection { noun: "user", relation: "sys.users", has_schemas: false };

pub(super) fn routes() -> Vec<Route> {
    let options = json!({
        "password": {"type": ["string", "null"], "description": "null removes it."},
        "login": boolean(),
        "create_role": boolean(),
        "connection_limit": integer(),
        "valid_until": {"type": "string", "description": "When the password expires, or infinity."},
    });
    let mut fields = options.clone();
    (fields["name"], fields["roles"]) = (string(), array(string()));
    vec![
        Route::api(Method::GET, ALL, "listUsers", "List users and roles", |call| USERS.list(call)).lists(),
        Route::api(Method::POST, ALL, "createUser", "Create a user", create)
            .describe("With login set to false it is a role for others to join.")
            .json_body(object(fields, &["name"]))
            .returns_command(201),
        returns_item(Route::api(Method::GET, ONE, "getUser", "Read a user", |call| USERS.get(call))),
        Route::api(Method::PATCH, ONE, "updateUser", "Change a user", update)
            .json_body(object(options, &[]))
            .returns_command(200),
        Route::api(Method::DELETE, ONE, "deleteUser", "Drop a user", delete).returns_command(200),
        Route::api(Method::PUT, MEMBERSHIP, "grantRole", "Grant a role to a user", change_membership)
            .returns_command(200),
        Route::api(Method::DELETE, MEMBERSHIP, "revokeRole", "Revoke a role from a user", change_membership)
            .returns_command(200),
    ]
}

/// Reads the options, and appends them to the statement's text without the password.
fn take_options(fields: &mut Fields, text: &mut String) -> Result<RoleOptions, Failure> {
    let removes_password = fields.is_null("password");
    let password = fields.take_text("password")?.map(Secret::new);
    let options = RoleOptions {
        password: (removes_password || password.is_some()).then_some(password),
        login: fields.take_bool("login")?,
        create_role: fields.take_bool("create_role")?,
        connection_limit: fields.take_integer("connection_limit")?,
        valid_until: fields.take_text("valid_until")?,
        ..RoleOptions::default()
    };
    for (word, value) in [("LOGIN", options.login), ("CREATEROLE", options.create_role)] {
        text.extend(value.map(|is_on| format!(" {}{word}", if is_on { "" } else { "NO" })));
    }
    text.extend(options.connection_limit.map(|limit| format!(" CONNECTION LIMIT {limit}")));
    text.extend(options.valid_until.as_deref().map(|time| format!(" VALID UNTIL {}", literal(time))));
    text.extend(
        options.password.as_ref().map(|new| if new.is_some() { " PASSWORD '********'" } else { " PASSWORD NULL" }),
    );
    Ok(options)
}

async fn run(call: Call, session: Session, statement: RoleStatement, text: String) -> Result<Response, Failure> {
    let status = if matches!(statement, RoleStatement::Create { .. }) { StatusCode::CREATED } else { StatusCode::OK };
    run_statement(call, session, Step::from_tree(Body::Role(Box::new(statement)), text), status).await
}

async fn create(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &[&["name", "roles"][..], &OPTIONS].concat())?;
    let name = Identifier::new("name", fields.require_text("name")?)?;
    let mut text = format!("CREATE USER {}", name.quote());
    let mut options = take_options(&mut fields, &mut text)?;
    for (n, role) in fields.take_array("roles")?.unwrap_or_default().into_iter().enumerate() {
        let field = format!("roles[{n}]");
        let Json::Text(role) = role else { return Err(Failure::invalid(field, "must be a string")) };
        let role = Identifier::new(&field, role)?;
        text += &format!("{}{}", if n == 0 { " IN ROLE " } else { ", " }, role.quote());
        options.in_roles.push(role.into());
    }
    run(call, session, RoleStatement::Create { name: name.into(), user: true, options }, text).await
}

async fn update(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &OPTIONS)?;
    let name = Identifier::new("user", call.path("user"))?;
    let mut text = format!("ALTER ROLE {}", name.quote());
    let options = take_options(&mut fields, &mut text)?;
    run(call, session, RoleStatement::Alter { name: name.into(), options }, text).await
}

async fn delete(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let name = Identifier::new("user", call.path("user"))?;
    let text = format!("DROP ROLE {}", name.quote());
    run(call, session, RoleStatement::Drop { if_exists: false, names: vec![name.into()] }, text).await
}

async fn change_membership(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let (user, role) = (Identifier::new("user", call.path("user"))?, Identifier::new("role", call.path("role"))?);
    let grant = call.method == Method::PUT;
    let (verb, preposition) = if grant { ("GRANT", "TO") } else { ("REVOKE", "FROM") };
    let text = format!("{verb} {} {preposition} {}", role.quote(), user.quote());
    let statement = RoleStatement::Grant { grant, admin: false, roles: vec![role.into()], members: vec![user.into()] };
    run(call, session, statement, text).await
}
