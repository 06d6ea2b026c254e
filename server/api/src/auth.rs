//! `/api/v1/auth/…`: logging in and out, refreshing tokens, registering, and enrolling a second factor.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{ConnectInfo, FromRequest, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::{from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};
use sightline_auth::credentials::second_factor;
use sightline_auth::sessions::Tokens;
use sightline_auth::{Proof, Realm, network, registration};
use sightline_server_core::authenticate::visit::{DEVICE_CHARS_MAX, Verified, refuse_token};
use sightline_server_http::caller::Caller;
use sightline_server_http::envelope::JSON;
use sightline_server_http::error::{answer, refused};
use sightline_server_http::relay::Destination;
use sightline_server_http::route::{Route, Service, relay_home};
use sightline_server_http::router::Shared;
use sightline_server_http::schema::{array, boolean, integer, open_object, string};
use sightline_server_http::{cookie, destination};
use sightline_sql::login::{LoginAction, Method};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::META_GROUP;
use sightline_types::secret::Secret;

/// The endpoints. All but the key set run at the home of the tenant that the request names.
pub(crate) fn routes() -> Vec<Route> {
    use axum::http::Method;

    let returns = |route: Route, status: u16, description: &str, members: Json| {
        route.response(status, description, Some((JSON, open_object(members, &[]))))
    };
    let tokens = json!({
        "token_type": string(),
        "access_token": string(),
        "expires_in": integer(),
        "refresh_token": string(),
        "refresh_expires_in": integer(),
        "session_id": string(),
    });
    let mut credentials = json!({"tenant": string(), "user": string(), "password": string(), "device": string()});
    let registration = open_object(credentials.clone(), &["user", "password"]);
    (credentials["code"], credentials["cookie"]) = (string(), boolean());
    let caller =
        json!({"user": string(), "tenant": string(), "roles": array(string()), "method": string(), "scope": string()});
    let named = |route: Route| route.query("tenant", string(), "The tenant to log in to with a password.");
    let login = Route::plain(Method::POST, "/api/v1/auth/login", "logIn", "Log in", log_in)
        .json_body(open_object(credentials, &["user", "password"]));
    let refreshing = Route::plain(Method::POST, "/api/v1/auth/refresh", "refreshTokens", "Refresh tokens", refresh)
        .json_body(open_object(json!({"refresh_token": string()}), &["refresh_token"]));
    let registering = Route::plain(Method::POST, "/api/v1/auth/register", "register", "Register a user", register)
        .json_body(registration);
    let me = Route::plain(Method::GET, "/api/v1/auth/me", "getCaller", "Describe the caller", describe_caller);
    let enrolling =
        Route::plain(Method::POST, "/api/v1/auth/totp/enroll", "enrollTotp", "Enroll a second factor", enroll);
    let confirming =
        Route::plain(Method::POST, "/api/v1/auth/totp/confirm", "confirmTotp", "Confirm a second factor", confirm)
            .json_body(open_object(json!({"code": string()}), &["code"]));
    let at_home = [
        returns(login.public(), 200, "Tokens, or with cookie a CSRF token.", tokens.clone()),
        returns(refreshing.public(), 200, "New tokens.", tokens.clone()),
        Route::plain(Method::POST, "/api/v1/auth/logout", "logOut", "Log out", log_out).response(
            204,
            "The session has ended.",
            None,
        ),
        returns(named(me), 200, "The role and its credential.", caller),
        returns(registering.public(), 201, "The tokens of the new user.", tokens),
        returns(
            named(enrolling),
            200,
            "The secret for an authenticator.",
            json!({"secret": string(), "uri": string()}),
        ),
        returns(
            named(confirming),
            200,
            "The factor is required from now on.",
            json!({"recovery_codes": array(string())}),
        ),
    ];
    let keys = Route::plain(Method::GET, "/api/v1/auth/jwks", "listKeys", "List the keys of access tokens", list_keys);
    let keys = returns(keys.public(), 200, "A JSON Web Key Set.", json!({"keys": array(json!({"type": "object"}))}));
    at_home
        .into_iter()
        .map(|route| route.wrap(relay_to_tenant))
        .chain([keys.wrap(|service, _| add_headers(service))])
        .collect()
}

fn relay_to_tenant(service: Service, shared: &Arc<Shared>) -> Service {
    add_headers(relay_home(service, shared).route_layer(from_fn_with_state(Arc::clone(shared), destination::find)))
}

fn add_headers(service: Service) -> Service {
    service.route_layer(map_response(async |response: Response| finish(response)))
}

fn finish(mut response: Response) -> Response {
    if response.status() == StatusCode::UNAUTHORIZED {
        // The challenge of basic authentication would make a browser open its own dialog.
        response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer realm=\"sightline\""));
    }
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// A request at its tenant's home.
struct Call {
    shared: Arc<Shared>,
    peer: SocketAddr,
    tenant: String,
    headers: HeaderMap,
    body: Bytes,
}

impl FromRequest<Arc<Shared>> for Call {
    type Rejection = Response;

    async fn from_request(request: Request, shared: &Arc<Shared>) -> std::result::Result<Call, Response> {
        let (mut parts, body) = request.into_parts();
        let found = parts.extensions.remove::<ConnectInfo<SocketAddr>>().zip(parts.extensions.remove::<Destination>());
        let (ConnectInfo(peer), Destination(tenant)) =
            found.ok_or_else(|| refused(&Error::internal("a request was not routed")))?;
        let body = destination::read_body(body).await?;
        Ok(Call { shared: Arc::clone(shared), peer, tenant, headers: parts.headers, body })
    }
}

impl Call {
    fn caller(&self, action: LoginAction) -> Result<Caller<'_>> {
        Ok(Caller::new(&self.shared, self.peer, &self.tenant, &self.headers)?.with_action(action))
    }

    /// The parser's message is omitted, because it may quote a password.
    fn parse<T: DeserializeOwned>(&self, fields: &str) -> Result<T> {
        serde_json::from_slice(&self.body).map_err(|_| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("the body must be a JSON object with {fields}"))
        })
    }
}

/// An error as a response.
struct Refusal(Error);

impl From<Error> for Refusal {
    fn from(error: Error) -> Refusal {
        Refusal(error)
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        match self.0.code() {
            code @ (SqlState::DUPLICATE_OBJECT | SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE) => {
                answer(StatusCode::CONFLICT, code.as_str(), self.0.message(), self.0.get_hint())
            }
            _ => refused(&self.0),
        }
    }
}

type Outcome = std::result::Result<Response, Refusal>;

fn respond(status: StatusCode, body: &Json) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}

fn respond_with_tokens(status: StatusCode, tokens: Tokens) -> Response {
    let body = json!({
        "token_type": "Bearer",
        "access_token": tokens.access_token.reveal(),
        "expires_in": tokens.expires_in,
        "refresh_token": tokens.refresh_token.reveal(),
        "refresh_expires_in": tokens.refresh_expires_in,
        "session_id": tokens.session,
    });
    let mut response = respond(status, &body);
    response.extensions_mut().insert(tokens);
    response
}

#[derive(Deserialize)]
struct Credentials {
    user: String,
    password: String,
    code: Option<String>,
    device: Option<String>,
    /// A browser asks for a session cookie instead of tokens.
    #[serde(default)]
    cookie: bool,
}

impl Credentials {
    fn parse(call: &Call) -> Result<Credentials> {
        let mut given: Credentials =
            call.parse("the strings user and password, and optionally tenant, code, device and cookie")?;
        if given.user.contains('\0') {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "a user name cannot contain a NUL character"));
        }
        given.device =
            given.device.map(|name| name.chars().filter(|c| !c.is_control()).take(DEVICE_CHARS_MAX).collect());
        Ok(given)
    }
}

async fn log_in(call: Call) -> Outcome {
    let Credentials { user, password, code, device, cookie } = Credentials::parse(&call)?;
    let caller = call.caller(LoginAction::Login)?;
    let visit = caller.visit();
    let issuer = if cookie { cookie::adapt_issuer(visit.issuer()) } else { visit.issuer() };
    let tokens = visit.log_in(&issuer, &user, password, code.as_deref(), device).await?;
    if !cookie {
        return Ok(respond_with_tokens(StatusCode::OK, tokens));
    }
    let session = tokens.access_token.reveal();
    let mut response = cookie::describe_session(session);
    cookie::set(&mut response, cookie::SESSION, session, issuer.lifetimes.session);
    Ok(response)
}

async fn register(call: Call) -> Outcome {
    let Credentials { user, password, device, code: _, cookie: _ } = Credentials::parse(&call)?;
    let caller = call.caller(LoginAction::Register)?;
    let (visit, database) = (caller.visit(), caller.database);
    let creating = async {
        network::check_address(database, &call.tenant, None, call.peer.ip())?;
        let _turn = visit.door.wait_to_register().await;
        registration::register_user(database, &call.tenant, &user, Secret::new(password.as_str())).await
    };
    Box::pin(creating).await.map_err(|e| visit.refuse(&user, Method::Password, e))?;
    Ok(respond_with_tokens(StatusCode::CREATED, visit.log_in(&visit.issuer(), &user, password, None, device).await?))
}

async fn refresh(call: Call) -> Outcome {
    #[derive(Deserialize)]
    struct Body {
        refresh_token: String,
    }
    let Body { refresh_token } = call.parse("the string refresh_token")?;
    let caller = call.caller(LoginAction::Refresh)?;
    Ok(respond_with_tokens(StatusCode::OK, caller.visit().refresh(&refresh_token).await?))
}

async fn log_out(call: Call) -> Outcome {
    let caller = call.caller(LoginAction::Logout)?;
    let visit = caller.visit();
    let verified = visit.verify_token(caller.authorization("bearer").unwrap_or_default()).await?;
    let Some(session) = &verified.login.session else {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "only an access token can log out").into());
    };
    let tenant = Realm::find(caller.database, &call.tenant)?.ok_or_else(refuse_token)?.tenant();
    visit.issuer().close(tenant, session).await?;
    visit.report(&verified.user, &verified.login, None);
    let mut response = StatusCode::NO_CONTENT.into_response();
    if cookie::find(&call.headers, cookie::SESSION) == caller.authorization("bearer") {
        cookie::clear(&mut response, cookie::SESSION);
    }
    Ok(response)
}

async fn describe_caller(call: Call) -> Outcome {
    let caller = call.caller(LoginAction::Request)?;
    let Verified { user, role, login } = caller.authenticate().await?;
    let realm = Realm::find(caller.database, &call.tenant)?.ok_or_else(refuse_token)?;
    let role = role.and_then(|role| realm.find_role_by_id(role)).cloned().ok_or_else(refuse_token)?;
    let identity = realm.admit(&Proof { role, login: login.clone() });
    caller.visit().report(&user, &login, identity.as_ref().err());
    let identity = identity?;
    let body = json!({
        "user": user,
        "tenant": identity.tenant_name,
        "tenant_id": identity.tenant.0,
        "roles": realm.list_role_names(&identity),
        "method": login.method.name(),
        "scope": login.scope.name(),
        "claims": login.claims,
        "key_id": login.key,
        "session_id": login.session,
        "subject": login.provider.map(|external| external.subject),
        "expires_at": login.expires_us.map(|us| us / 1_000_000),
    });
    Ok(respond(StatusCode::OK, &body))
}

async fn enroll(call: Call) -> Outcome {
    let caller = call.caller(LoginAction::Request)?;
    let mut session = caller.open_sql_session().await?;
    let values = second_factor::enroll(&mut session).await?;
    Ok(respond(StatusCode::OK, &json!({"secret": values.first(), "uri": values.get(1)})))
}

async fn confirm(call: Call) -> Outcome {
    #[derive(Deserialize)]
    struct Body {
        code: String,
    }
    let caller = call.caller(LoginAction::Request)?;
    let mut session = caller.open_sql_session().await?;
    let Body { code } = call.parse("the string code")?;
    let codes = second_factor::confirm(&mut session, &code).await?;
    Ok(respond(StatusCode::OK, &json!({"recovery_codes": codes})))
}

async fn list_keys(State(shared): State<Arc<Shared>>) -> Outcome {
    let (database, open) = sightline_server_http::caller::find_open(&shared)?;
    // Another node may just have created the key.
    if database.engine.is_clustered() {
        database.engine.barrier(&[META_GROUP]).await?;
    }
    Ok(respond(StatusCode::OK, &open.door.signer().describe_keys(database)?))
}
