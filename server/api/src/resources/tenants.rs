//! `/api/v1/tenants`. A tenant is created, listed and dropped from a session in another: the tenant of the caller's credential.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::destination::find_bearer_tenant;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::Fields;
use sightline_server_http::relay::Destination;
use sightline_server_http::route::{Route, Service, relay_home};
use sightline_server_http::router::Shared;
use sightline_server_http::schema::{boolean, integer, object, string};
use sightline_server_http::template::Identifier;
use sightline_server_http::work::Step;
use sightline_sql::parser::Body;
use sightline_sql::parser::tenant::{DEFAULT_ROLES, TenantStatement};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;

use super::{Collection, returns_item, run_statement};

const ALL: &str = "/api/v1/tenants";
const ONE: &str = "/api/v1/tenants/{tenant}";
const LOGIN_TENANT: &str = "login_tenant";
const NOUN: &str = "TENANT";

const TENANTS: Collection = Collection { noun: "tenant", relation: "sys.tenants", has_schemas: false };

pub(super) fn routes() -> Vec<Route> {
    let from_outside = |route: Route| {
        let description = "The tenant to log in to with a password. A key or token names its own.";
        route.wrap(relay_to_login_tenant).query(
            LOGIN_TENANT,
            json!({"type": "string", "default": DEFAULT_TENANT}),
            description,
        )
    };
    let fields =
        json!({"name": string(), "owner": string(), "connection_limit": integer(), "default_roles": boolean()});
    let mut change = object(json!({"owner": string(), "connection_limit": integer()}), &[]);
    (change["minProperties"], change["maxProperties"]) = (1.into(), 1.into());
    vec![
        from_outside(Route::api(Method::GET, ALL, "listTenants", "List tenants", |call| TENANTS.list(call))).lists(),
        from_outside(Route::api(Method::POST, ALL, "createTenant", "Create a tenant", create))
            .describe("It gets the default roles unless default_roles is false.")
            .json_body(object(fields, &["name"]))
            .returns_command(201),
        returns_item(Route::api(Method::GET, ONE, "getTenant", "Read a tenant", |call| TENANTS.get(call))),
        Route::api(Method::PATCH, ONE, "updateTenant", "Change a tenant's owner or connection limit", update)
            .json_body(change)
            .returns_command(200),
        from_outside(Route::api(Method::DELETE, ONE, "deleteTenant", "Drop a tenant with all its data", delete))
            .query("force", boolean(), "Ends the tenant's sessions first.")
            .returns_command(200),
    ]
}

fn relay_to_login_tenant(service: Service, shared: &Arc<Shared>) -> Service {
    relay_home(service, shared).route_layer(from_fn_with_state(Arc::clone(shared), find_login_tenant))
}

async fn find_login_tenant(State(shared): State<Arc<Shared>>, mut request: Request, next: Next) -> Response {
    let mut arguments = url::form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes());
    let named = arguments.find(|(name, _)| name == LOGIN_TENANT).map(|(_, tenant)| tenant.into_owned());
    let tenant = match find_bearer_tenant(&shared, request.headers()).await {
        Ok(own) => own.or(named).filter(|name| !name.is_empty()).unwrap_or_else(|| DEFAULT_TENANT.to_string()),
        Err(e) => return Failure::from(e).into_response(),
    };
    request.extensions_mut().insert(Destination(tenant));
    next.run(request).await
}

fn take_owner(fields: &mut Fields) -> Result<Option<Identifier>, Failure> {
    fields.take_text("owner")?.map(|owner| Identifier::new("owner", owner)).transpose()
}

async fn create(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let body = call.read_json(&session).await?;
    let mut fields = Fields::new(body, "", &["name", "owner", "connection_limit", "default_roles"])?;
    let name = Identifier::new("name", fields.require_text("name")?)?;
    let (owner, connection_limit) = (take_owner(&mut fields)?, fields.take_integer("connection_limit")?);
    let default_roles = fields.take_bool("default_roles")?.unwrap_or(true);
    let mut text = format!("CREATE TENANT {}", name.quote());
    text.extend(owner.iter().map(|owner| format!(" OWNER {}", owner.quote())));
    text.extend(connection_limit.map(|limit| format!(" CONNECTION LIMIT {limit}")));
    text += &format!(" WITH (default_roles = {default_roles})");
    let statement = TenantStatement::Create {
        noun: NOUN,
        if_not_exists: false,
        name: name.into(),
        owner: owner.map(String::from),
        connection_limit,
        template: None,
        layout: vec![(DEFAULT_ROLES.to_string(), default_roles.to_string())],
    };
    run_statement(call, session, Step::from_tree(Body::Tenant(statement), text), StatusCode::CREATED).await
}

async fn update(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &["owner", "connection_limit"])?;
    let name = Identifier::new("tenant", call.path("tenant"))?;
    let (head, name) = (format!("ALTER TENANT {}", name.quote()), String::from(name));
    // Two such statements could not be one transaction.
    let (text, statement) = match (take_owner(&mut fields)?, fields.take_integer("connection_limit")?) {
        (Some(to), None) => {
            (format!("{head} OWNER TO {}", to.quote()), TenantStatement::Owner { noun: NOUN, name, to: to.into() })
        }
        (None, Some(limit)) => {
            (format!("{head} CONNECTION LIMIT {limit}"), TenantStatement::ConnectionLimit { noun: NOUN, name, limit })
        }
        _ => return Err(Failure::invalid("body", "must have either owner or connection_limit")),
    };
    run_statement(call, session, Step::from_tree(Body::Tenant(statement), text), StatusCode::OK).await
}

async fn delete(call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let (name, force) = (Identifier::new("tenant", call.path("tenant"))?, call.is_set("force")?);
    let text = format!("DROP TENANT {}{}", name.quote(), if force { " WITH (FORCE)" } else { "" });
    let statement = TenantStatement::Drop { noun: NOUN, if_exists: false, name: name.into(), force };
    run_statement(call, session, Step::from_tree(Body::Tenant(statement), text), StatusCode::OK).await
}
