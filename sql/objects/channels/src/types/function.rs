//! A channel whose requests come from a user's function, in SQL or WebAssembly. A second function may judge the
//! responses.
//!
//! The functions run as the channel's owner, and open no socket. Their requests stay at the origin of the channel's
//! `url`, so that no value from a row can lead the channel's credentials elsewhere.

use std::sync::Arc;

use futures::TryStreamExt;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use sightline_context::catalog::rows::{self, batch};
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::object::options::{Omitted, OptionSpec, Takes, invalid};
use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_context::table_columns::of_columns;
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::statement::query::plan_stored_query;
use sightline_session::session::Session;
use sightline_storage::cluster::OUTPUTS_LEVEL;
use sightline_syntax::parser;
use sightline_syntax::words::{ident, split_name};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::sql_type::SqlType;

use super::{AUTHORIZATION, ChannelType, IDEMPOTENT, URL};
use crate::outbox::{Delivery, Failure};
use crate::sending::api::{Call, JSON, Network, Refusal, extend_url, send_each};
use crate::sending::chat::SIGN_SECRET;
use crate::sending::vendor::{fail_format, list_fields, write_text};
use crate::sending::{Transport, fail_permanently, report_panic};

pub(crate) const TYPE: ChannelType =
    ChannelType { feature_level: OUTPUTS_LEVEL, ..ChannelType::new("function", OPTIONS, Transport::Function) };

const REQUEST: &str = "request_function";
const RESPONSE: &str = "response_function";

const OPTIONS: &[OptionSpec] = &[
    URL,
    (REQUEST, Takes::Text, Omitted::Refused),
    (RESPONSE, Takes::Text, Omitted::Unset),
    AUTHORIZATION,
    SIGN_SECRET,
    IDEMPOTENT,
    // A dropped channel has no owner to run its functions.
    ("stateful", Takes::OneOf(&["false"]), Omitted::Is("false")),
];

const REQUESTS_MAX: usize = 100;
const RESULT_BYTES_MAX: usize = 4 << 20;
const METHODS: [&str; 5] = ["POST", "GET", "PUT", "PATCH", "DELETE"];
/// These decide where a request goes and where it ends.
const RESERVED_HEADERS: [&str; 5] = ["host", "content-length", "transfer-encoding", "connection", "upgrade"];

/// A request as the function returns it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    method: Option<String>,
    url: Option<String>,
    query: Option<Map<String, Value>>,
    headers: Option<Map<String, Value>>,
    form: Option<Map<String, Value>>,
    body: Option<Value>,
}

/// Checks the functions' signatures, and makes the channel depend on them.
pub(crate) fn check_functions(ctx: &QueryContext, channel: &mut Object) -> Result<()> {
    let query = write_stored_query(channel)?;
    let columns = plan_stored_query(ctx, channel, &query).map_err(|e| match e.code() {
        SqlState::UNDEFINED_FUNCTION => {
            e.hint("Each function takes jsonb. With sign_secret, request_function takes jsonb and text.")
        }
        _ => e,
    })?;
    for (column, (option, wanted)) in columns.iter().zip([(REQUEST, SqlType::Jsonb), (RESPONSE, SqlType::Text)]) {
        if column.ty != wanted {
            let message = format!("{option} must return {wanted}, not {}", column.ty);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
    }
    Ok(())
}

/// A query that calls all of the channel's functions.
pub(crate) fn write_stored_query(channel: &Object) -> Result<String> {
    let options = [REQUEST, RESPONSE].into_iter().filter(|option| channel.option(option).is_some());
    let calls = options.map(|option| Ok(format!("{} AS {option}", write_call(channel, option, "NULL", "NULL")?)));
    Ok(format!("SELECT {}", calls.collect::<Result<Vec<_>>>()?.join(", ")))
}

fn write_call(channel: &Object, option: &str, input: &str, secret: &str) -> Result<String> {
    let written = channel.option(option).unwrap_or_default();
    let parts = split_name(written).map_err(|_| invalid(option, written).hint("It takes the name of a function."))?;
    let name = Vec::from_iter(parts.iter().map(|part| ident(part))).join(".");
    let has_secret = option == REQUEST && channel.clauses.options.iter().any(|(key, _)| key == SIGN_SECRET.0);
    Ok(if has_secret { format!("{name}({input}::jsonb, {secret}::text)") } else { format!("{name}({input}::jsonb)") })
}

pub(crate) async fn send(delivery: &Delivery, network: &Network<'_>) -> Result<Option<u16>, Failure> {
    let message = &delivery.message;
    let mut input = list_fields(message, message.fields["to"].as_str());
    (input["format"], input["timestamp"]) = (message.format.as_str().into(), network.now_s().into());
    if message.format != "text" {
        input["body"] = message.body.as_str().into();
    }
    let result =
        call(delivery, REQUEST, &input).await?.ok_or_else(|| fail_format(format!("{REQUEST} returned NULL")))?;
    let requests = parse_requests(&result).map_err(|e| fail_format(format!("{REQUEST} returned {e}")))?;
    // None is made unless all are valid.
    let build = |n: usize| build_call(delivery, &requests[n], n);
    (0..requests.len()).try_for_each(|n| build(n).map(drop))?;
    let names = Vec::from_iter((1..=requests.len()).map(|n| format!("request {n}")));
    send_each(delivery, &names, &|n| Box::pin(make_call(delivery, network, build(n)))).await
}

fn parse_requests(result: &str) -> Result<Vec<Request>, String> {
    if result.len() > RESULT_BYTES_MAX {
        return Err(format!("more than {RESULT_BYTES_MAX} bytes"));
    }
    let all = match serde_json::from_str(result).map_err(|e| format!("unreadable JSON: {e}"))? {
        Value::Array(all) if all.len() > REQUESTS_MAX => return Err(format!("more than {REQUESTS_MAX} requests")),
        Value::Array(all) => all,
        one => vec![one],
    };
    let parse = |one: Value| match one {
        Value::Object(_) => serde_json::from_value(one).map_err(|e| format!("an invalid request: {e}")),
        _ => Err("a request that is no JSON object".to_string()),
    };
    all.into_iter().map(parse).collect()
}

fn build_call(delivery: &Delivery, request: &Request, position: usize) -> Result<Call, Failure> {
    let refuse = |what: &str| fail_format(format!("{REQUEST} returned {what}"));
    let list = |members: &Option<Map<String, Value>>| {
        let given = members.iter().flatten().filter(|(_, value)| !value.is_null());
        Vec::from_iter(given.map(|(name, value)| (name.clone(), write_text(value))))
    };
    let base = extend_url(&delivery.channel, &[])?;
    let url = base.join(request.url.as_deref().unwrap_or_default()).ok();
    let url = url.filter(|url| url.scheme() == base.scheme() && url.origin() == base.origin());
    let mut url = url.ok_or_else(|| refuse("a url with another scheme, host or port than the channel's"))?;
    for (name, value) in list(&request.query) {
        url.query_pairs_mut().append_pair(&name, &value);
    }
    let method = request.method.as_deref().unwrap_or(METHODS[0]);
    let method = METHODS.into_iter().find(|known| known.eq_ignore_ascii_case(method));
    let method = method.ok_or_else(|| refuse(&format!("a method other than {}", METHODS.join(", "))))?;
    let (body, content_type) = match (&request.body, &request.form) {
        (Some(_), Some(_)) => return Err(refuse("both a body and a form")),
        (Some(Value::String(text)), None) => (text.clone(), Some("text/plain; charset=utf-8")),
        (Some(json), None) => (json.to_string(), Some(JSON)),
        (None, Some(_)) => (
            url::form_urlencoded::Serializer::new(String::new()).extend_pairs(list(&request.form)).finish(),
            Some("application/x-www-form-urlencoded"),
        ),
        (None, None) => (String::new(), None),
    };
    let mut headers = list(&request.headers);
    for (name, value) in &headers {
        let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        if !is_name || RESERVED_HEADERS.contains(&name.to_lowercase().as_str()) || value.contains(char::is_control) {
            return Err(refuse(&format!("the header {name:?}, which is reserved or malformed")));
        }
    }
    let id = format!("{}-{position}", delivery.message.id);
    let authorization = delivery.channel.reveal(AUTHORIZATION.0);
    for (name, value) in
        [("Content-Type", content_type), ("Idempotency-Key", Some(id.as_str())), ("Authorization", authorization)]
    {
        if let Some(value) = value.filter(|_| !headers.iter().any(|(given, _)| given.eq_ignore_ascii_case(name))) {
            headers.push((name.to_string(), value.to_string()));
        }
    }
    Ok(Call { method, url, headers, body, connection: None })
}

async fn make_call(delivery: &Delivery, network: &Network<'_>, built: Result<Call, Failure>) -> Result<u16, Failure> {
    let reply = network.exchange.call(built?).await?;
    let verdict = match delivery.channel.object.option(RESPONSE) {
        Some(_) => {
            let input = json!({"status": reply.status, "body": reply.body, "json": reply.parse()});
            call(delivery, RESPONSE, &input).await
        }
        None => Ok(None),
    };
    // The request has been made, so without a verdict it is not repeated.
    let undecided =
        |error| Failure { error, status: Some(reply.status), permanent: true, unsure: true, ..Failure::default() };
    let refusal = match verdict.map_err(|failure| undecided(failure.error))?.as_deref() {
        None => reply.judge_status(),
        Some("delivered") => None,
        Some("retry") => Some(Refusal::Busy),
        Some("failed") => Some(Refusal::Message),
        Some("bad_address") => Some(Refusal::Address),
        Some("bad_channel") => Some(Refusal::Channel),
        Some(other) => {
            let known = "delivered, retry, failed, bad_address, bad_channel or NULL";
            return Err(undecided(format!("{RESPONSE} must return {known}, not {other:?}")));
        }
    };
    refusal.map_or(Ok(reply.status), |refusal| Err(reply.fail(refusal, &reply.body)))
}

/// The result of the function that an option names, as text.
async fn call(delivery: &Delivery, option: &'static str, input: &Value) -> Result<Option<String>, Failure> {
    let database = delivery.database.upgrade().ok_or_else(|| fail_permanently("the delivery has no database"))?;
    let secret = delivery.channel.reveal(SIGN_SECRET.0).map(str::to_string);
    let arguments = vec![remove_nuls(input).to_string().into(), secret.into()];
    // A function blocks its task, and a campaign sends a whole burst from one.
    let work = run_function(database, delivery.tenant, delivery.channel.object.clone(), option, arguments);
    tokio::spawn(Box::pin(work)).await.map_err(|e| report_panic(&e))?.map_err(|e| {
        let failure = fail_format(format!("{option} failed: {}", e.message()));
        // The classes of errors that come from the server's state, such as a timeout or a lack of memory.
        let may_pass = ["08", "40", "53", "57", "58"].iter().any(|class| e.code().as_str().starts_with(class));
        Failure { permanent: !may_pass, ..failure }
    })
}

async fn run_function(
    database: Arc<Database>,
    tenant: TenantId,
    channel: Object,
    option: &'static str,
    arguments: Vec<rows::Value>,
) -> Result<Option<String>> {
    let (channel, def) = (&channel, &channel.def);
    let settings = vec![
        ("search_path".to_string(), Settings::list(&def.search_path)),
        ("TimeZone".to_string(), def.time_zone.clone()),
        ("application_name".to_string(), format!("channel {}", def.name)),
        (
            "statement_timeout".to_string(),
            (channel.duration_us("timeout") / 1000).clamp(1, i32::MAX.into()).to_string(),
        ),
    ];
    let mut session = Session::open_internal(&database, tenant, def.owner, settings)?;
    session.pass_barrier().await?;
    session.resume_statement();
    let ctx = session.context()?;
    channel.check_reads(&ctx, &write_stored_query(channel)?)?;

    // As a row, the arguments are in no statement's text.
    let columns = [("input", SqlType::Text), ("secret", SqlType::Text)];
    let row = batch(columns.iter().map(|(name, ty)| (*name, ty)), vec![arguments])?;
    let table = of_columns("arguments", columns.iter().map(|(name, ty)| ((*name).to_string(), ty.clone())))?;
    let (ctx, name) = ctx.with_given(Arc::new(TransientRelation::new(table, vec![row], None)?));
    let sql =
        format!("SELECT {}::text FROM {} AS a", write_call(channel, option, "a.input", "a.secret")?, ident(&name));
    let planned = sightline_plan::plan_query(&ctx, &parser::query(&sql)?, &[])?;
    let running = async {
        let (mut stream, mut results) = (sightline_plan::run(&ctx, planned, Vec::new()).await?, Vec::new());
        while let Some(batch) = stream.try_next().await? {
            if results.len() + batch.num_rows() > 1 {
                return Err(Error::new(SqlState::CARDINALITY_VIOLATION, "it returned more than one row"));
            }
            results.extend((0..batch.num_rows()).map(|row| rows::Value::of(batch.column(0), row)));
        }
        Ok(results.first().and_then(|value| value.text()).map(str::to_string))
    };
    ctx.limits.race(Box::pin(running)).await?
}

/// jsonb cannot hold NUL, but a response can.
fn remove_nuls(value: &Value) -> Value {
    match value {
        Value::String(text) => text.replace('\0', "").into(),
        Value::Array(all) => all.iter().map(remove_nuls).collect(),
        Value::Object(all) => all.iter().map(|(name, value)| (name.replace('\0', ""), remove_nuls(value))).collect(),
        other => other.clone(),
    }
}
