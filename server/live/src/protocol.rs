//! The messages of the WebSocket: requests as types, and the replies that several parts send.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sightline_server_http::encode::JsonOptions;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::{Fields, Json};
use sightline_sql::answer::Notice;
use sightline_storage::error::{Error, SqlState};

pub(crate) const MESSAGE_BYTES_MAX: usize = 1 << 20;
const ID_BYTES_MAX: usize = 128;
/// How the last reply to every query begins.
pub(crate) const READY_PREFIX: &str = r#"{"type":"ready","#;

/// The client's name for a query or subscription.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(untagged)]
pub(crate) enum Id {
    Number(i64),
    Text(String),
}

impl Id {
    pub(crate) fn to_json(&self) -> Value {
        json!(self)
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Id::Number(number) => number.fmt(f),
            Id::Text(text) => text.fmt(f),
        }
    }
}

pub(crate) enum Request {
    Auth(Auth),
    Subscribe(Box<Subscribe>),
    Unsubscribe { id: Id },
    Query(Query),
    Cancel { id: Id },
    Ping,
}

pub(crate) struct Auth {
    pub token: Option<String>,
    pub user: Option<String>,
    pub password: Option<String>,
    pub signed_page: Option<SignedPage>,
    pub settings: BTreeMap<String, String>,
}

/// The parts of a dashboard's signed URL, as a credential.
#[derive(Serialize, Deserialize)]
pub(crate) struct SignedPage {
    pub signature: String,
    pub dashboard: String,
    pub params: Vec<(String, String)>,
}

pub(crate) struct Subscribe {
    pub id: Id,
    pub target: Target,
    pub key: Vec<String>,
    pub options: JsonOptions,
    pub interval_ms: Option<i32>,
    /// The picture may be one that another subscription has drawn.
    pub is_shared: bool,
}

/// What a client subscribes to.
pub(crate) enum Target {
    Sql { sql: String, params: Vec<Json> },
    Endpoint { name: String, params: Vec<(String, Json)> },
    Picture { is_dashboard: bool, name: String, params: Vec<(String, Json)>, format: Option<String> },
}

pub(crate) struct Query {
    pub id: Id,
    pub sql: String,
    pub params: Vec<Json>,
    pub options: JsonOptions,
}

/// A message that is not understood.
pub(crate) struct Invalid {
    /// Set for a `subscribe`, which can fail by itself.
    pub subscription: Option<Id>,
    pub error: Error,
}

impl From<Failure> for Invalid {
    fn from(failure: Failure) -> Invalid {
        Invalid { subscription: None, error: failure.error }
    }
}

impl Request {
    /// The memory of its parsed parameters, beyond that of their text.
    pub(crate) fn measure_params(&self) -> usize {
        match self {
            Request::Query(query) => query.params.iter().map(measure_value).sum(),
            Request::Subscribe(request) => match &request.target {
                Target::Sql { params, .. } => params.iter().map(measure_value).sum(),
                Target::Endpoint { params, .. } | Target::Picture { params, .. } => measure_members(params),
            },
            _ => 0,
        }
    }
}

fn measure_value(value: &Json) -> usize {
    size_of::<Json>()
        + match value {
            Json::Array(items) => items.iter().map(measure_value).sum(),
            Json::Object(members) => measure_members(members),
            _ => 0,
        }
}

fn measure_members(members: &[(String, Json)]) -> usize {
    members.iter().map(|(_, value)| size_of::<String>() + measure_value(value)).sum()
}

pub(crate) fn parse_request(text: &str) -> Result<Request, Invalid> {
    let message = Json::parse(text).map_err(Failure::from)?;
    let find = |key: &str| match &message {
        Json::Object(members) => members.iter().find(|(name, _)| name == key).map(|(_, value)| value),
        _ => None,
    };
    let (kind, id) = (find("type").map(Json::to_text).unwrap_or_default(), read_id(find("id")));
    Ok(match kind.as_str() {
        "auth" => Request::Auth(read_auth(message)?),
        "subscribe" => {
            let id = id?;
            let invalid = |failure: Failure| Invalid { subscription: Some(id.clone()), error: failure.error };
            Request::Subscribe(Box::new(read_subscribe(id.clone(), message).map_err(invalid)?))
        }
        "unsubscribe" => Request::Unsubscribe { id: id? },
        "query" => {
            let mut fields = Fields::new(message, "", &["type", "id", "sql", "params", "numbers"])?;
            Request::Query(Query {
                id: id?,
                sql: fields.require_text("sql")?,
                params: fields.take_array("params")?.unwrap_or_default(),
                options: JsonOptions { arrays: true, ..read_options(&mut fields)? },
            })
        }
        "cancel" => Request::Cancel { id: id? },
        "ping" => Request::Ping,
        _ => return Err(Failure::invalid("type", "must be auth, subscribe, unsubscribe, query, cancel or ping").into()),
    })
}

fn read_id(value: Option<&Json>) -> Result<Id, Failure> {
    let id = match value {
        Some(Json::Number(digits)) => digits.parse().ok().map(Id::Number),
        Some(Json::Text(text)) if text.len() <= ID_BYTES_MAX => Some(Id::Text(text.clone())),
        _ => None,
    };
    id.ok_or_else(|| {
        Failure::invalid("id", &format!("must be an integer, or a string of at most {ID_BYTES_MAX} bytes"))
    })
}

fn read_auth(message: Json) -> Result<Auth, Failure> {
    let known = ["type", "token", "user", "password", "signature", "dashboard", "params", "settings"];
    let mut fields = Fields::new(message, "", &known)?;
    let signed_page = match fields.take_text("signature")? {
        Some(signature) => {
            let params = fields.take_object("params")?.unwrap_or_default();
            let params = params.into_iter().map(|(name, value)| (name, value.to_text())).collect();
            Some(SignedPage { signature, dashboard: fields.require_text("dashboard")?, params })
        }
        None => None,
    };
    let settings = fields.take_object("settings")?.unwrap_or_default();
    Ok(Auth {
        token: fields.take_text("token")?,
        user: fields.take_text("user")?,
        password: fields.take_text("password")?,
        signed_page,
        settings: settings.into_iter().map(|(name, value)| (name, value.to_text())).collect(),
    })
}

fn read_subscribe(id: Id, message: Json) -> Result<Subscribe, Failure> {
    let names = ["sql", "endpoint", "chart", "dashboard"];
    let given = match &message {
        Json::Object(members) => {
            Vec::from_iter(names.into_iter().filter(|name| members.iter().any(|(key, _)| key == name)))
        }
        _ => Vec::new(),
    };
    let [kind] = given[..] else {
        let message = "a subscription needs exactly one of \"sql\", \"endpoint\", \"chart\" and \"dashboard\"";
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).into());
    };
    let own: &[&str] = if matches!(kind, "sql" | "endpoint") { &["key", "numbers"] } else { &["format", "shared"] };
    let mut fields = Fields::new(message, "", &[&["type", "id", kind, "params", "interval_ms"][..], own].concat())?;
    let name = fields.require_text(kind)?;
    let target = match kind {
        "sql" => Target::Sql { sql: name, params: fields.take_array("params")?.unwrap_or_default() },
        "endpoint" => Target::Endpoint { name, params: fields.take_object("params")?.unwrap_or_default() },
        _ => Target::Picture {
            is_dashboard: kind == "dashboard",
            name,
            params: fields.take_object("params")?.unwrap_or_default(),
            format: fields.take_text("format")?,
        },
    };
    let read_name = |item| match item {
        Json::Text(name) => Ok(name),
        _ => Err(Failure::invalid("key", "must be an array of column names")),
    };
    let key = fields.take_array("key")?.unwrap_or_default().into_iter().map(read_name).collect::<Result<_, _>>()?;
    Ok(Subscribe {
        id,
        target,
        key,
        options: read_options(&mut fields)?,
        interval_ms: fields.take_integer("interval_ms")?,
        is_shared: fields.take_bool("shared")?.unwrap_or_default(),
    })
}

fn read_options(fields: &mut Fields) -> Result<JsonOptions, Failure> {
    match fields.take_text("numbers")?.as_deref() {
        None | Some("number") => Ok(JsonOptions::default()),
        Some("string") => Ok(JsonOptions { numbers_as_strings: true, ..JsonOptions::default() }),
        Some(_) => Err(Failure::invalid("numbers", "must be \"number\" or \"string\"")),
    }
}

/// An error of a request or, without one, of the socket.
pub(crate) fn describe_error(id: Option<&Id>, error: &Error) -> Value {
    let mut message = json!({ "type": "error", "error": Failure::from(error.again()).describe() });
    if let Some(id) = id {
        message["id"] = id.to_json();
    }
    message
}

pub(crate) fn write_error(id: Option<&Id>, error: &Error) -> String {
    describe_error(id, error).to_string()
}

pub(crate) fn write_notice(id: &Id, Notice { severity, code, message, detail, hint }: &Notice) -> String {
    let notice =
        json!({ "severity": severity, "code": code.as_str(), "message": message, "detail": detail, "hint": hint });
    json!({ "type": "notice", "id": id, "notice": notice }).to_string()
}

/// `status` is that of `Session::transaction_status`.
pub(crate) fn write_ready(id: &Id, status: u8) -> String {
    let transaction = match status {
        b'T' => "open",
        b'E' => "failed",
        _ => "idle",
    };
    format!(r#"{READY_PREFIX}"id":{},"transaction":"{transaction}"}}"#, id.to_json())
}

/// A message that was written as bytes.
pub(crate) fn convert_text(bytes: Vec<u8>) -> Result<String, Error> {
    String::from_utf8(bytes).map_err(|_| Error::internal("a row is not valid UTF-8"))
}
