//! The addresses of endpoints, and `endpoint_url`, which signs one as `chart_url` signs that of a chart.

use sightline_context::catalog::rows::Value;
use sightline_context::object::endpoint::RESERVED_NAMES;
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_session::chart::{Request, build_address_name, token};
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use url::{Position, Url, form_urlencoded};

use crate::Endpoint;

pub(crate) const FUNCTIONS: &[Function] =
    &[Function::new("endpoint_url", &[Arg::Text; 4], returns::text, sign_address).required(1)];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "endpoint_url(endpoint [, valid_for, role, claims])",
    "As `chart_url`, for an [endpoint](endpoints.md) given as `name?parameter=value`.",
)]);

/// What the signature of an address with this last segment and these arguments is bound to. It leaves the page and its form open.
pub fn build_signed_request(name: &str, arguments: &[(String, String)]) -> Request {
    let mut arguments =
        Vec::from_iter(arguments.iter().filter(|(name, _)| !RESERVED_NAMES.contains(&name.as_str())).cloned());
    arguments.sort();
    // The signature of a picture binds all arguments, and that of a page does not.
    let picture = Request::new(ObjectKind::Endpoint, ".png", Vec::new());
    Request { name: name.splitn(2, '.').map(str::to_string).collect(), arguments, ..picture }
}

fn build_url(tenant: &str, collection: &str, name: &str) -> Url {
    let mut url = Url::parse("http://host/api/v1/tenants").expect("a constant address");
    url.path_segments_mut().expect("it has a host").extend([tenant, collection, name]);
    url
}

/// The encoded path of one of a tenant's `endpoints` or `tasks`.
pub fn build_path(tenant: &str, collection: &str, name: &str) -> String {
    build_url(tenant, collection, name).path().to_string()
}

/// `endpoint_url('name?parameter=value' [, valid_for [, role, claims]])`.
fn sign_address(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let wanted = args[0].text().unwrap_or_default();
    let (name, query) = wanted.split_once('?').unwrap_or((wanted, ""));
    let arguments = Vec::from_iter(form_urlencoded::parse(query.as_bytes()).into_owned());
    let def = build_signed_request(name, &[]).object(ctx)?;
    let name = build_address_name(ctx, &def).join(".");
    let request = build_signed_request(&name, &arguments);
    let parameters = Vec::from_iter(request.arguments.iter().map(|(name, _)| name.as_str()));
    Endpoint::load(ctx, &def)?.object().check_arguments(&parameters)?;
    let signature = token::issue_pass(ctx, Some(&request), &token::Terms::from_arguments(ctx, &args[1..])?)?;
    let mut url = build_url(&ctx.identity.tenant_name, "endpoints", &name);
    url.query_pairs_mut().extend_pairs(&arguments).append_pair(token::SIGNATURE, &signature);
    Ok(url[Position::BeforePath..].to_string().into())
}
