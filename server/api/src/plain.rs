//! The routes whose responses are not envelopes: operations, pictures, the plain upload, and logins of browsers.

use axum::http::{HeaderMap, Method};
use serde_json::json;
use sightline_server_http::envelope::JSON;
use sightline_server_http::route::Route;
use sightline_server_http::schema::{array, integer, open_object, string};
use sightline_server_http::{cookie, upload};

use crate::metrics::serve_metrics;
use crate::{auth, chart, click, health, oidc, password, report, unsubscribe};

const TEXT: &str = "text/plain";

pub(crate) fn routes() -> Vec<Route> {
    let uploaded = open_object(json!({"rows": integer(), "warnings": array(json!({"type": "object"}))}), &["rows"]);
    let put = Route::plain(
        Method::PUT,
        "/api/v1/tables/{tenant}/{table}",
        "putFile",
        "Load a file, without an envelope",
        upload::put,
    );
    let mut routes = vec![
        upload::describe(put).response(200, "The rows are stored.", Some((JSON, uploaded))).tag("Tables"),
        describe_picture(Route::plain(
            Method::GET,
            "/charts/{tenant}/{file}",
            "getPicture",
            "Draw a named chart",
            chart::get,
        )),
        describe_picture(Route::plain(
            Method::GET,
            "/dashboards/{tenant}/{file}",
            "getDashboard",
            "Draw a dashboard",
            chart::get,
        )),
        report::route(),
    ];
    routes.extend(auth::routes().into_iter().chain(list_browser_routes()).map(|route| route.tag("Authentication")));
    routes.extend(unsubscribe::list_routes().into_iter().chain(password::list_routes()).chain([click::route()]));
    routes.extend(list_operation_routes().map(|route| route.tag("Operations").public()));
    routes
}

fn describe_picture(route: Route) -> Route {
    route
        .tag("Charts")
        .describe("The query string holds the parameters and options, and the signature of a signed address.")
        .header("If-None-Match", string(), "The ETag of an earlier response.")
        .response(200, "The picture, in the format of the extension.", Some(("*/*", json!({}))))
        .response(304, "The picture has not changed.", None)
}

fn list_browser_routes() -> [Route; 3] {
    let token = || Some((JSON, open_object(json!({"csrf_token": string()}), &["csrf_token"])));
    let (start, callback) = ("/api/v1/auth/oidc/{tenant}/{provider}", "/api/v1/auth/oidc/{tenant}/{provider}/callback");
    [
        Route::plain(Method::GET, start, "startProviderLogin", "Log a browser in at an identity provider", oidc::start)
            .query("return_to", string(), "The path on this server to go to afterwards.")
            .response(303, "To the provider.", None),
        Route::plain(Method::GET, callback, "finishProviderLogin", "Return from an identity provider", oidc::finish)
            .query("code", string(), "From the provider.")
            .query("state", string(), "From the provider.")
            .response(200, "The browser has a session cookie.", token())
            .response(303, "The same, with return_to.", None),
        Route::plain(
            Method::GET,
            "/api/v1/auth/csrf",
            "getCsrfToken",
            "Read a cookie's CSRF token",
            async |headers: HeaderMap| cookie::get_csrf_token(&headers),
        )
        .response(200, "The value for the header X-CSRF-Token.", token()),
    ]
    .map(Route::public)
}

fn list_operation_routes() -> [Route; 3] {
    [
        Route::plain(Method::GET, "/health", "getHealth", "Liveness", health::health)
            .response(200, "The process responds.", Some((TEXT, string())))
            .response(
                200,
                "The process responds.",
                Some((JSON, open_object(json!({"status": string()}), &["status"]))),
            ),
        Route::plain(Method::GET, "/ready", "getReadiness", "Readiness", health::report_readiness)
            .response(200, "The node serves queries.", Some((TEXT, string())))
            .response(503, "Why it does not.", Some((TEXT, string()))),
        Route::plain(Method::GET, "/metrics", "getMetrics", "Metrics for Prometheus", serve_metrics)
            .describe("Once a superuser has a password, series that name tenants need a login.")
            .response(200, "The text format of Prometheus.", Some((TEXT, string()))),
    ]
}
