//! The OpenAPI document of the server, and that of a tenant, which adds the endpoints that the caller may use.

use std::sync::LazyLock;

use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use serde_json::{Value, json};
use sightline_server_http::call::Call;
use sightline_server_http::envelope::{Failure, JSON, build_response};
use sightline_server_http::interface::list_routes;
use sightline_server_http::route::Route;
use sightline_server_http::schema;

use crate::page;

const HTML: &str = "text/html; charset=utf-8";
const PAGE_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

static DOCUMENT: LazyLock<Value> = LazyLock::new(build_document);

pub(crate) fn routes() -> Vec<Route> {
    let document = |route: Route| route.response(200, "OpenAPI 3.1.", Some((JSON, json!({"type": "object"}))));
    let page =
        |route: Route| route.response(200, "A page that loads nothing else.", Some(("text/html", schema::string())));
    let own = "It adds the endpoints that the caller may use.";
    let routes = [
        document(Route::plain(Method::GET, "/api/v1/openapi.json", "getDocument", "This document", async || {
            respond_with_document(&DOCUMENT)
        }))
        .public(),
        page(Route::plain(Method::GET, "/api/v1/docs", "getPage", "This document as a page", async || {
            respond_with_page(&DOCUMENT)
        }))
        .public(),
        document(Route::api(
            Method::GET,
            "/api/v1/tenants/{tenant}/openapi.json",
            "getTenantDocument",
            "A tenant's document",
            |call| async move { Ok(respond_with_document(&build_tenant_document(&call).await?)) },
        ))
        .describe(own),
        page(Route::api(
            Method::GET,
            "/api/v1/tenants/{tenant}/docs",
            "getTenantPage",
            "A tenant's document as a page",
            |call| async move { Ok(respond_with_page(&build_tenant_document(&call).await?)) },
        ))
        .describe(own),
    ];
    routes.into_iter().map(|route| route.tag("Documentation")).collect()
}

fn build_document() -> Value {
    let (mut paths, mut tags) = (json!({}), Vec::new());
    for route in list_routes() {
        let tag = json!({"name": route.operation["tags"][0]});
        if tag["name"].is_string() && !tags.contains(&tag) {
            tags.push(tag);
        }
        paths[route.path][route.method.as_str().to_ascii_lowercase()] = route.operation;
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Sightline",
            "version": sightline_server_core::VERSION,
            "description": "A request has the privileges, policies and quotas of its role, as a connection has. \
                Within version 1, routes, parameters and members are only added.",
        },
        "tags": tags,
        "security": [{"bearer": []}, {"basic": []}],
        "paths": paths,
        "components": schema::describe_components(),
    })
}

async fn build_tenant_document(call: &Call) -> Result<Value, Failure> {
    let (mut session, mut document) = (call.open_any_session().await?, DOCUMENT.clone());
    for (path, item) in Box::pin(crate::endpoints::describe_paths(&mut session, &call.tenant)).await? {
        document["paths"][path] = item;
    }
    Ok(document)
}

fn respond_with_document(document: &Value) -> Response {
    build_response(StatusCode::OK, JSON, format!("{document}\n"))
}

fn respond_with_page(document: &Value) -> Response {
    let mut response = build_response(StatusCode::OK, HTML, page::render_document(document));
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(PAGE_POLICY));
    response
}
