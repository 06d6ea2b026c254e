//! `…/alerts`: alerts, their instances, and acknowledgements.

use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_server_http::list::{Listing, fetch_integer};
use sightline_server_http::route::Route;
use sightline_server_http::schema::{object, string};
use sightline_server_http::template::{FILTERS_MAX, Identifier};
use sightline_server_http::work::Step;
use sightline_sql::parser::Body;
use sightline_sql::parser::object::{ObjectStatement, Verb, literal, written};
use sightline_storage::catalog::ObjectKind;
use sightline_storage::error::{Error, SqlState};

use super::{Collection, returns_item, run_statement, to_strings};

const ALERTS: Collection = Collection { noun: "alert", relation: "sys.alerts", has_schemas: true };

pub(super) fn routes() -> Vec<Route> {
    let labels =
        json!({"type": "object", "description": "Selects the instances that have these labels. By default, all."});
    let duration =
        json!({"type": "string", "description": "Such as 2 hours. By default, until the instance resolves."});
    vec![
        Route::api(Method::GET, "/api/v1/tenants/{tenant}/alerts", "listAlerts", "List alerts", |call| {
            ALERTS.list(call)
        })
        .lists(),
        returns_item(Route::api(
            Method::GET,
            "/api/v1/tenants/{tenant}/alerts/{alert}",
            "getAlert",
            "Read an alert",
            |call| ALERTS.get(call),
        )),
        Route::api(
            Method::GET,
            "/api/v1/tenants/{tenant}/alerts/{alert}/instances",
            "listAlertInstances",
            "List an alert's instances",
            list_instances,
        )
        .lists(),
        Route::api(
            Method::POST,
            "/api/v1/tenants/{tenant}/alerts/{alert}/acknowledge",
            "acknowledgeAlert",
            "Acknowledge firing instances",
            acknowledge,
        )
        .json_body(object(json!({"labels": labels, "duration": duration, "comment": string()}), &[]))
        .returns_command(200),
        Route::api(
            Method::POST,
            "/api/v1/tenants/{tenant}/alerts/{alert}/unacknowledge",
            "unacknowledgeAlert",
            "Withdraw acknowledgements",
            unacknowledge,
        )
        .json_body(object(json!({"labels": labels}), &[]))
        .returns_command(200),
    ]
}

async fn list_instances(call: Call) -> Result<Response, Failure> {
    let mut session = call.open_session().await?;
    let lookup = ALERTS.select_one(&call, "alert_id::bigint")?.into_step(&session)?;
    let id = fetch_integer(&mut session, &lookup).await?;
    let id = id.ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, ALERTS.describe_missing(&call)))?;
    let restriction = Some(("alert_id", id.to_string()));
    Listing { restriction, ..Listing::new("sys.alert_instances", &["fingerprint"]) }.respond(call, session).await
}

/// The condition for the field `labels`. The statement holds it as text.
fn take_condition(fields: &mut Fields) -> Result<Option<String>, Failure> {
    let labels = fields.take_object("labels")?.unwrap_or_default();
    if labels.len() > FILTERS_MAX {
        return Err(Failure::invalid("labels", &format!("has more than {FILTERS_MAX} members")));
    }
    let compare = |(name, value): (String, Json)| {
        let name = Identifier::new("labels", name)?.quote();
        Ok(if value == Json::Null {
            format!("{name} IS NULL")
        } else {
            format!("{name} = {}", literal(&value.to_text()))
        })
    };
    let terms = labels.into_iter().map(compare).collect::<Result<Vec<_>, Failure>>()?;
    Ok((!terms.is_empty()).then(|| terms.join(" AND ")))
}

fn build_step(words: &str, alert: &[String], condition: Option<&str>, verb: Verb) -> Step {
    let condition = condition.map(|condition| format!(" WHERE {condition}")).unwrap_or_default();
    let statement = ObjectStatement { kind: ObjectKind::Alert, verb };
    Step::from_tree(Body::Object(Box::new(statement)), format!("{words} {}{condition}", written(alert)))
}

async fn acknowledge(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &["labels", "duration", "comment"])?;
    let (alert, condition) = (to_strings(ALERTS.parse_name(&call)?), take_condition(&mut fields)?);
    let (length, comment) = (fields.take_text("duration")?, fields.take_text("comment")?);
    let verb = Verb::Acknowledge { alert: alert.clone(), condition: condition.clone(), length, comment };
    run_statement(call, session, build_step("ACKNOWLEDGE ALERT", &alert, condition.as_deref(), verb), StatusCode::OK)
        .await
}

async fn unacknowledge(mut call: Call) -> Result<Response, Failure> {
    let session = call.open_session().await?;
    let mut fields = Fields::new(call.read_json(&session).await?, "", &["labels"])?;
    let (alert, condition) = (to_strings(ALERTS.parse_name(&call)?), take_condition(&mut fields)?);
    let verb = Verb::Unacknowledge { alert: alert.clone(), condition: condition.clone() };
    run_statement(call, session, build_step("UNACKNOWLEDGE ALERT", &alert, condition.as_deref(), verb), StatusCode::OK)
        .await
}
