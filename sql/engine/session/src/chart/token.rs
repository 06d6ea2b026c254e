//! What lets somebody see charts in the name of a role without its password: a token for all of them, or a signed address for
//! one, since an `<img>` sends no header. A pass is sealed by the node's key and stored nowhere. It ends at its time, when it is
//! revoked, or when the role gets another password; and it never allows more than the role may by then.

use std::sync::Arc;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde::{Deserialize, Serialize};
use sightline_chart::spec::Format;
use sightline_context::catalog::rows::Value;
use sightline_context::database::{Database, find_role, find_tenant};
use sightline_context::digest::{digest, identity};
use sightline_context::duration::parse_duration_us;
use sightline_context::login::{Claims, Delegation, External, Login, Method, Scope};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::stored::Stored;
use sightline_storage::catalog::RoleDef;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::object_kind::ObjectKind;

use super::panel::has_parameter;
use super::{DRILL, PANEL, Request, SEARCH, VIEW, build_address_name, filters};
use crate::delegation::Delegate;

/// The argument of an address that holds its pass.
pub const SIGNATURE: &str = "signature";

/// The options by which a viewer sorts, pages and pivots a table.
const TABLE_VIEW: [&str; 3] = ["table_sort", "table_offset", "table_pivot"];

impl Request {
    /// Whether a signature leaves this argument open: a page asks for its own pictures again, in other sizes and ranges.
    fn is_free(&self, name: &str) -> bool {
        let is_of_page = [DRILL, SEARCH, VIEW].iter().any(|own| name.starts_with(own)) || TABLE_VIEW.contains(&name);
        let is_of_page = self.kind == ObjectKind::Dashboard && is_of_page;
        self.format == Format::Html && (is_of_page || [PANEL, "width", "x_min", "x_max"].contains(&name))
    }
}

/// The name of the role; microseconds since 1970; a digest of all else that it is bound to; and what it inherits.
#[derive(Serialize, Deserialize)]
struct Pass(String, i64, String, #[serde(default, skip_serializing_if = "Option::is_none")] Option<Issuer>);

/// The credential of the session that issued a pass. The pass has its claims and ends with it.
#[derive(Default, Serialize, Deserialize)]
struct Issuer {
    key: Option<String>,
    session: Option<String>,
    provider: Option<External>,
    claims: Claims,
    /// It is stored here because older nodes ignore unknown fields, but not a longer [`Pass`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    dashboard: Option<DashboardGrant>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    delegation: Option<Delegation>,
}

/// What the signature of a dashboard adds to its pass.
#[derive(Serialize, Deserialize)]
struct DashboardGrant {
    /// The digest without arguments, which distinguishes a changed parameter from an invalid signature.
    page: String,
    /// The parameters that the viewer may choose.
    free: Vec<String>,
}

/// A pass that has been revoked. It has no subject, and its name is the [id](PassSummary::id).
#[derive(Debug, Serialize, Deserialize)]
pub struct Revocation {
    /// When the pass would have ended. The revocation can be forgotten then.
    pub expires_us: i64,
}

impl Stored for Revocation {
    const KIND: &'static str = "revoked link";
    const IS_RESTORED: bool = true;
}

/// What a pass says about itself.
#[derive(Debug)]
pub struct PassSummary {
    /// It names the pass, and does not reveal it.
    pub id: String,
    pub role_name: String,
    pub expires_us: i64,
}

/// Returns the id and the content of a pass of this tenant.
fn unseal(database: &Database, tenant: TenantId, pass: &str) -> Option<(String, Pass)> {
    let sealed = BASE64_URL_SAFE_NO_PAD.decode(pass).ok()?;
    let id = digest(&sealed);
    Some((id, serde_json::from_slice(&database.options.secret_key.opened(&purpose(tenant), sealed)?).ok()?))
}

/// Describes a signature or token of the session's tenant, whether or not it is still valid.
pub fn summarize_pass(ctx: &QueryContext, pass: &str) -> Option<PassSummary> {
    let (id, Pass(role_name, expires_us, ..)) = unseal(&ctx.database, ctx.identity.tenant, pass)?;
    Some(PassSummary { id, role_name, expires_us })
}

/// A digest of what all passes of a role end with: its identity and its password.
pub fn digest_role(role: &RoleDef) -> String {
    binding(role, None, &[])
}

fn digest_page(role: &RoleDef, request: &Request) -> String {
    binding(role, Some(&Request { arguments: Vec::new(), ..request.clone() }), &[])
}

fn binding(role: &RoleDef, request: Option<&Request>, free: &[String]) -> String {
    let address = request.map(|request| {
        (
            request.kind.noun(),
            &request.name,
            request.format.name(),
            Vec::from_iter(request.arguments.iter().filter(|(name, _)| !request.is_free(name) && !free.contains(name))),
        )
    });
    identity(&(role.id.0, role.verifier.as_ref().map(|verifier| verifier.reveal()), address))
}

/// No secret that was sealed opens as a pass.
fn purpose(tenant: TenantId) -> Vec<u8> {
    format!("pass of tenant {}", tenant.0).into()
}

/// What a signing function is given besides the address.
#[derive(Default)]
pub struct Terms<'a> {
    pub lifetime: Option<&'a str>,
    /// The parameters of a dashboard that the viewer may choose.
    pub free: Vec<String>,
    /// Whom it is for, if not the session's own role and claims.
    pub delegate: Option<Delegate>,
}

impl<'a> Terms<'a> {
    /// Reads the arguments `valid_for`, `role` and `claims`.
    ///
    /// # Errors
    /// Those of [`Delegate::from_arguments`].
    pub fn from_arguments(ctx: &QueryContext, args: &'a [Value]) -> Result<Terms<'a>> {
        let delegate = Delegate::from_arguments(ctx, args, 1)?;
        Ok(Terms { lifetime: args.first().and_then(Value::text), free: Vec::new(), delegate })
    }
}

/// A pass of the current role, for one request or for all, that holds for so long.
///
/// # Errors
/// 28000 for a role that cannot log in, 42501 for one that is only set; 22007.
pub fn issue(ctx: &QueryContext, request: Option<&Request>, length: Option<&str>) -> Result<String> {
    issue_pass(ctx, request, &Terms { lifetime: length, ..Terms::default() })
}

/// The role and credential of a pass that the session issues for itself.
fn describe_session(ctx: &QueryContext) -> Result<(Arc<RoleDef>, Option<Issuer>)> {
    let role = find_role(&ctx.meta, Some(&ctx.snapshot.catalog), &ctx.identity.role_name)?;
    let login = ctx.login();
    if login.scope == Scope::Ingest {
        return Err(login.scope.refuse("signing"));
    }
    if !role.login && login.needs_login_attribute() {
        return Err(Error::new(
            SqlState::INVALID_AUTHORIZATION,
            format!("role \"{}\" is not permitted to log in", role.name),
        ));
    }
    // It would outlive the membership.
    let user = find_role(&ctx.meta, Some(&ctx.snapshot.catalog), &ctx.identity.session_user)?;
    if user.id != role.id && !user.superuser {
        let text = format!("permission denied to sign for role \"{}\"", role.name);
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text).hint("Use RESET ROLE, or log in as that role."));
    }
    let Login { key, session, provider, claims, delegation, .. } = Login::clone(login);
    let issuer = Issuer { key, session, provider, claims, dashboard: None, delegation };
    Ok((role, (!login.needs_login_attribute()).then_some(issuer)))
}

/// As [`issue`], on these terms.
///
/// # Errors
/// As for `issue`.
pub fn issue_pass(ctx: &QueryContext, request: Option<&Request>, terms: &Terms) -> Result<String> {
    let (login, free) = (ctx.login(), terms.free.as_slice());
    let (role, mut issuer) = match &terms.delegate {
        Some(Delegate { role, claims, delegation }) => {
            let (claims, delegation) = (claims.clone(), Some(delegation.clone()));
            (role.clone(), Some(Issuer { claims, delegation, ..Issuer::default() }))
        }
        None => describe_session(ctx)?,
    };
    let until =
        ctx.database.engine.clock().now_us().saturating_add(parse_duration_us(terms.lifetime.unwrap_or("7 days"))?);
    // These tokens are stored nowhere, so the pass could not end with them.
    let is_stateless = login.method == Method::Provider || login.delegation.is_some();
    let until = login.expires_us.filter(|_| is_stateless).map_or(until, |end| end.min(until));
    if let Some(request) = request.filter(|request| request.kind == ObjectKind::Dashboard) {
        let grant = DashboardGrant { page: digest_page(&role, request), free: free.to_vec() };
        issuer.get_or_insert_default().dashboard = Some(grant);
    }
    let pass = Pass(role.name.clone(), until, binding(&role, request, free), issuer);
    let pass = serde_json::to_vec(&pass).expect("keys of maps are strings");
    Ok(BASE64_URL_SAFE_NO_PAD.encode(ctx.database.options.secret_key.sealed(&purpose(ctx.identity.tenant), pass)?))
}

/// The path and query of the signed address of `name.png?region=east`.
///
/// # Errors
/// 42704, 42501, 22023, and those of [`issue`].
pub fn address(ctx: &QueryContext, kind: ObjectKind, wanted: &str, length: Option<&str>) -> Result<String> {
    sign_address(ctx, kind, wanted, &Terms { lifetime: length, ..Terms::default() })
}

/// As [`address`], on these terms.
///
/// # Errors
/// As `address`; 22023 unless the dashboard declares each free parameter, and a chart reads each fixed one.
pub fn sign_address(ctx: &QueryContext, kind: ObjectKind, wanted: &str, terms: &Terms) -> Result<String> {
    let request = Request::parse(kind, wanted);
    let object = Object::load(&request.object(ctx)?)?;
    if let Some(name) = terms.free.iter().find(|name| !has_parameter(&object, name)) {
        let message = format!("{} \"{}\" has no parameter \"{name}\"", kind.noun(), object.def.name);
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    filters::check_fixed(ctx, &object, &request, &terms.free)?;
    let request = Request { name: build_address_name(ctx, &object.def), ..request };
    if let Some((name, _)) = request.arguments.iter().find(|(name, _)| name != "width" && request.is_free(name)) {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("the signature of a page cannot bind {name}"),
        )
        .hint("Sign a picture, or narrow the rows by a parameter of the chart."));
    }
    let (mut url, file) = (
        url::Url::parse("http://host").expect("it is one"),
        format!("{}.{}", request.name.join("."), request.format.name()),
    );
    url.path_segments_mut().expect("it has a host").extend([
        &format!("{}s", kind.noun()),
        &ctx.identity.tenant_name,
        &file,
    ]);
    url.query_pairs_mut()
        .extend_pairs(&request.arguments)
        .append_pair(SIGNATURE, &issue_pass(ctx, Some(&request), terms)?);
    Ok(url[url::Position::BeforePath..].to_string())
}

/// The name of the role that a token speaks for, or the signature of this request.
///
/// # Errors
/// 28000, which does not tell what is wrong with it.
pub fn find_bearer(database: &Database, tenant: &str, pass: &str, request: Option<&Request>) -> Result<String> {
    // The name alone would lose the claims.
    let (name, login) = open_pass(database, tenant, pass, request)?;
    if login.needs_login_attribute() { Ok(name) } else { Err(refuse_pass(request)) }
}

/// The role and the credential of a token or signature. The caller checks that its key or session still exists.
///
/// # Errors
/// As for [`find_bearer`]; 42501 if a dashboard's signature is valid, but for other arguments.
pub fn open_pass(database: &Database, tenant: &str, pass: &str, request: Option<&Request>) -> Result<(String, Login)> {
    let (meta, now_us) = (database.engine.meta(), database.engine.clock().now_us());
    let bearer = || {
        let snapshot = database.engine.snapshot(find_tenant(&meta, tenant)?.id).ok()?;
        let (id, Pass(name, until, bound, issuer)) = unseal(database, snapshot.tenant, pass)?;
        let is_revoked = snapshot.catalog.definitions.get(Revocation::KIND, 0, &id).is_some();
        let role = find_role(&meta, Some(&snapshot.catalog), &name).ok()?;
        let Issuer { key, session, provider, claims, dashboard, delegation } = issuer.unwrap_or_default();
        let (page, free) = dashboard.map(|grant| (grant.page, grant.free)).unzip();
        let free = free.unwrap_or_default();
        let scope = if key.is_some() || delegation.is_some() { Scope::Endpoints } else { Scope::All };
        if is_revoked || now_us >= until.min(role.valid_until.unwrap_or(until)) {
            return None;
        }
        if bound != binding(&role, request, &free) {
            let message = "the signature does not allow these parameters";
            return (page? == digest_page(&role, request?))
                .then(|| Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)));
        }
        let (method, free_parameters) = (Method::ChartPass, request.map(|_| free));
        let login = Login { method, key, session, provider, scope, claims, free_parameters, ..Login::default() };
        Some(Ok((name, Login { expires_us: delegation.as_ref().map(|_| until), delegation, ..login })))
    };
    bearer().unwrap_or_else(|| Err(refuse_pass(request)))
}

/// 28000 for any token, or with a request any signature, that is not accepted.
pub fn refuse_pass(request: Option<&Request>) -> Error {
    let what = if request.is_some() { SIGNATURE } else { "token" };
    Error::new(SqlState::INVALID_AUTHORIZATION, format!("the {what} is not valid, or has expired"))
}
