//! A route: its handler and its description. The router and the OpenAPI document are both made from the list of routes.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::http::Method;
use axum::middleware::from_fn_with_state;
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter, on};
use futures::FutureExt;
use serde_json::{Value, json};

use crate::call::{Call, Operation};
use crate::encode::Format;
use crate::envelope::{Failure, JSON};
use crate::list::{LIMIT_DEFAULT, LIMIT_MAX, PAGE_MAX};
use crate::router::Shared;
use crate::schema::{boolean, choice, reference, string};
use crate::tasks::describe_headers;
use crate::{call, relay, schema};

pub type Service = MethodRouter<Arc<Shared>>;
/// Adds middleware to a route.
pub(crate) type Wrapper = fn(Service, &Arc<Shared>) -> Service;

pub struct Route {
    pub method: Method,
    pub path: &'static str,
    target: Target,
    wrapper: Wrapper,
    accepts_any_query: bool,
    /// The OpenAPI operation object.
    pub operation: Value,
}

enum Target {
    Api(Arc<call::Handler>),
    Plain(Box<Service>),
}

fn filter_method(method: &Method) -> MethodFilter {
    MethodFilter::try_from(method.clone()).expect("routes use standard methods")
}

/// Runs a route at the home of its tenant.
pub fn relay_home(service: Service, shared: &Arc<Shared>) -> Service {
    service.route_layer(from_fn_with_state(Arc::clone(shared), relay::route))
}

impl Route {
    /// A route whose errors are envelopes. It refuses query parameters that it does not describe.
    pub fn api<F>(method: Method, path: &'static str, id: &str, summary: &str, handler: fn(Call) -> F) -> Route
    where
        F: Future<Output = Result<Response, Failure>> + Send + 'static,
    {
        let target = Target::Api(Arc::new(move |call| handler(call).boxed()));
        let mut route = Route::new(method, path, id, summary, target);
        for status in ["4XX", "5XX"] {
            route.operation["responses"][status] = json!({"$ref": "#/components/responses/Failure"});
        }
        route
    }

    /// A route with any handler. Its errors have the form of [`crate::error`], unless it describes `4XX` and `5XX` itself.
    pub fn plain<H, T>(method: Method, path: &'static str, id: &str, summary: &str, handler: H) -> Route
    where
        H: Handler<T, Arc<Shared>>,
        T: 'static,
    {
        let target = Target::Plain(Box::new(on(filter_method(&method), handler)));
        let mut route = Route::new(method, path, id, summary, target);
        for status in ["4XX", "5XX"] {
            route.operation["responses"][status] = json!({"$ref": "#/components/responses/PlainError"});
        }
        route
    }

    fn new(method: Method, path: &'static str, id: &str, summary: &str, target: Target) -> Route {
        let names = path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
        let parameters = names.map(schema::describe_segment).collect::<Vec<_>>();
        let operation = json!({"operationId": id, "summary": summary, "parameters": parameters, "responses": {}});
        let wrapper: Wrapper = if path.contains("{tenant}") { relay_home } else { |service, _| service };
        Route { method, path, target, wrapper, accepts_any_query: false, operation }
    }

    /// Replaces the middleware, which by default relays a route that has `{tenant}`.
    pub fn wrap(self, wrapper: Wrapper) -> Route {
        Route { wrapper, ..self }
    }

    /// The section of the documentation.
    pub fn tag(mut self, tag: &str) -> Route {
        self.operation["tags"] = json!([tag]);
        self
    }

    pub fn describe(mut self, description: &str) -> Route {
        self.operation["description"] = description.into();
        self
    }

    /// Documents that it needs no credential.
    pub fn public(mut self) -> Route {
        self.operation["security"] = json!([]);
        self
    }

    fn add_parameter(mut self, place: &str, name: &str, schema: Value, description: &str) -> Route {
        let parameter = json!({"name": name, "in": place, "schema": schema, "description": description});
        self.operation["parameters"].as_array_mut().expect("every operation has the list").push(parameter);
        self
    }

    pub fn query(self, name: &str, schema: Value, description: &str) -> Route {
        self.add_parameter("query", name, schema, description)
    }

    pub fn header(self, name: &str, schema: Value, description: &str) -> Route {
        self.add_parameter("header", name, schema, description)
    }

    /// Leaves the check of the query string to the handler.
    pub fn any_query(self) -> Route {
        Route { accepts_any_query: true, ..self }
    }

    /// Adds a media type of the request's body.
    pub fn body(mut self, media_type: &str, schema: Value) -> Route {
        self.operation["requestBody"]["required"] = true.into();
        self.operation["requestBody"]["content"][media_type] = json!({"schema": schema});
        self
    }

    pub fn json_body(self, schema: Value) -> Route {
        self.body(JSON, schema)
    }

    /// Describes a status, such as 200 or `"4XX"`. A further call adds a media type to it.
    pub fn response(mut self, status: impl ToString, description: &str, content: Option<(&str, Value)>) -> Route {
        let response = &mut self.operation["responses"][status.to_string()];
        if response.get("$ref").is_some() {
            *response = Value::Null;
        }
        response["description"] = description.into();
        if let Some((media_type, schema)) = content {
            response["content"][media_type] = json!({"schema": schema});
        }
        self
    }

    /// Describes the envelope of a statement that returns no rows.
    pub fn returns_command(self, status: u16) -> Route {
        describe_headers(self).response(status, "The statement has committed.", Some((JSON, reference("Result"))))
    }

    /// Describes a result in all formats, and the parameters that [`Call::present`] reads.
    pub fn returns_rows(self, status: u16) -> Route {
        let route = describe_headers(self)
            .query("format", choice(&Format::NAMED.map(|(name, _)| name)), "Overrides the header Accept.")
            .query(
                "numbers",
                choice(&["number", "string"]),
                "With string, JSON has bigint and numeric values in quotes.",
            )
            .query("shape", choice(&["object", "array"]), "How JSON holds a row.");
        Format::NAMED.into_iter().fold(route, |route, (_, format)| {
            let schema = if format == Format::Json { reference("Result") } else { json!({}) };
            route.response(status, "The result.", Some((format.media_type(), schema)))
        })
    }

    /// Describes the parameters that [`Page`](crate::list::Page) reads.
    pub fn pages(self) -> Route {
        self.query("page", json!({"type": "integer", "minimum": 1, "maximum": PAGE_MAX, "default": 1}), "The page.")
            .query(
                "limit",
                json!({"type": "integer", "minimum": 1, "maximum": LIMIT_MAX, "default": LIMIT_DEFAULT}),
                "The rows of a page.",
            )
            .query("count", boolean(), "Adds the number of all matching rows, which takes a second query.")
    }

    /// Describes the parameter `filter`.
    pub fn filters(self) -> Route {
        let description = "column:value, or column.operator:value with eq, ne, lt, le, gt, ge, like, ilike, in or null. \
            A row must match all filters.";
        self.query("filter", schema::array(string()), description)
    }

    /// Describes a [`Listing`](crate::list::Listing).
    pub fn lists(self) -> Route {
        self.pages()
            .query("select", string(), "The columns, separated by commas. By default, all.")
            .query("sort", string(), "Columns, separated by commas. A leading minus reverses one.")
            .query("order", choice(&["asc", "desc"]), "The direction of the sort.")
            .filters()
            .returns_rows(200)
    }

    /// The handler with its middleware.
    pub(crate) fn into_service(self, shared: &Arc<Shared>) -> Service {
        let service = match self.target {
            Target::Plain(service) => *service,
            Target::Api(handler) => {
                let parameters = self.operation["parameters"].as_array().into_iter().flatten();
                let names =
                    parameters.filter(|p| p["in"] == "query").filter_map(|p| p["name"].as_str().map(String::from));
                let arguments = (!self.accepts_any_query).then(|| names.collect());
                let has_body = self.operation.get("requestBody").is_some();
                let operation = Arc::new(Operation { handler, arguments, has_body });
                on(filter_method(&self.method), move |State(shared): State<Arc<Shared>>, request: Request| async move {
                    Box::pin(operation.serve(shared, request)).await
                })
            }
        };
        (self.wrapper)(service, shared)
    }
}
