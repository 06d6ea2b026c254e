//! Tenants, users, keys, charts, alerts and sources. Each is read from a system view and changed by a statement, which is built as a
//! tree.

mod alerts;
mod charts;
mod keys;
mod sources;
mod tenants;
mod users;

use axum::http::StatusCode;
use axum::response::Response;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::{Failure, JSON};
use sightline_server_http::list::Listing;
use sightline_server_http::params::Argument;
use sightline_server_http::route::Route;
use sightline_server_http::schema::reference;
use sightline_server_http::template::{Identifier, Template, parse_qualified};
use sightline_server_http::work::{Presentation, Step, Work};
use sightline_sql::session::Session;

pub(crate) fn routes() -> Vec<Route> {
    let sections = [
        ("Charts", charts::routes()),
        ("Alerts", alerts::routes()),
        ("Sources", sources::routes()),
        ("Users", users::routes()),
        ("Keys", keys::routes()),
        ("Tenants", tenants::routes()),
    ];
    sections.into_iter().flat_map(|(tag, routes)| routes.into_iter().map(move |route| route.tag(tag))).collect()
}

/// A kind of resource.
struct Collection {
    /// Also the parameter of the path that names one.
    noun: &'static str,
    /// It has the column `name`.
    relation: &'static str,
    /// It also has the column `schema_name`.
    has_schemas: bool,
}

impl Collection {
    async fn list(&self, call: Call) -> Result<Response, Failure> {
        let session = call.open_session().await?;
        let key: &[&str] = if self.has_schemas { &["schema_name", "name"] } else { &["name"] };
        Listing::new(self.relation, key).respond(call, session).await
    }

    async fn get(&self, call: Call) -> Result<Response, Failure> {
        let session = call.open_session().await?;
        let step = self.select_one(&call, "*")?.into_step(&session)?;
        let presentation = Presentation { single: Some(self.describe_missing(&call)), ..Presentation::default() };
        call.respond(session, Work::new(step, presentation)).await
    }

    fn describe_missing(&self, call: &Call) -> String {
        format!("{} \"{}\" does not exist", self.noun, call.path(self.noun))
    }

    /// The name in the path.
    fn parse_name(&self, call: &Call) -> Result<Vec<Identifier>, Failure> {
        let text = call.path(self.noun);
        if self.has_schemas { parse_qualified(self.noun, text) } else { Ok(vec![Identifier::new(self.noun, text)?]) }
    }

    /// A query for the resource in the path. A name without a schema is looked up in the search path.
    fn select_one(&self, call: &Call, columns: &str) -> Result<Template, Failure> {
        let (mut parts, mut query) = (self.parse_name(call)?, Template::default());
        query.push("SELECT ").push(columns).push(" FROM ").push(self.relation);
        for column in ["name", "schema_name"] {
            if let Some(part) = parts.pop() {
                query.begin_condition().push(column).push(" = ").bind(self.noun, Argument::Text(part.into()));
            } else if self.has_schemas {
                let position = "array_position(current_schemas(false)::text[], schema_name::text)";
                query.begin_condition().push(position).push(" > 0 ORDER BY ").push(position).push(" LIMIT 1");
            }
        }
        Ok(query)
    }
}

fn returns_item(route: Route) -> Route {
    sightline_server_http::tasks::describe_headers(route).response(
        200,
        "The resource.",
        Some((JSON, reference("Item"))),
    )
}

async fn run_statement(call: Call, session: Session, step: Step, status: StatusCode) -> Result<Response, Failure> {
    call.respond(session, Work::new(step, Presentation { status, ..Presentation::default() })).await
}

fn to_strings(parts: Vec<Identifier>) -> Vec<String> {
    parts.into_iter().map(String::from).collect()
}
