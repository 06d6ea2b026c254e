//! Runs the root fields of a request in its session, within one budget for their results.

use std::collections::HashMap;
use std::sync::Arc;

use async_graphql::dynamic::{Field, FieldFuture, FieldValue, ResolverContext, TypeRef};
use async_graphql::{ErrorExtensionValues, Value};
use bytes::Bytes;
use futures::future::BoxFuture;
use sightline_server_core::authenticate::visit::Verified;
use sightline_server_http::call::Call;
use sightline_server_http::encode::JsonOptions;
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::Json;
use sightline_server_http::respond::render;
use sightline_server_http::work::{Presentation, Step, Work};
use sightline_sql::live::RetainedMemory;
use sightline_sql::login::Login;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::Mutex;

use crate::limits::count_copies;
use crate::operation::Root;
use crate::values::{count_values, from_json, to_json};

/// A response is built in memory, so the results of a request are limited together.
const RESULT_BYTES_MAX: usize = 8 << 20;
const RESULT_VALUES_MAX: usize = 200_000;
/// A result is held as JSON, as values, as their selection, and as the response.
const BYTE_COPIES: usize = 4;
const VALUE_BYTES: usize = 300;

pub(crate) struct Runner(Mutex<Turn>);

/// What a root field has while it runs.
pub(crate) struct Turn {
    pub call: Call,
    pub session: Session,
    memory: RetainedMemory,
    bytes: usize,
    values: usize,
    /// How often the response repeats what the running field returns.
    copies: usize,
    /// The fields that are selected more than once. Each runs once.
    repeated: HashMap<String, Option<Finished>>,
}

/// What a field has returned, and the size of one copy.
#[derive(Clone, Default)]
struct Finished {
    value: Value,
    bytes: usize,
    values: usize,
}

/// The arguments of a field, without those that were not given.
pub(crate) type Arguments = Vec<(String, Json)>;
pub(crate) type Outcome<'a> = BoxFuture<'a, Result<Value, Failure>>;

impl Runner {
    pub(crate) fn new(call: Call, session: Session, roots: &[Root]) -> Runner {
        let memory = session.retain_memory();
        let repeated = roots.iter().filter(|root| root.is_repeated).map(|root| (root.key.clone(), None)).collect();
        Runner(Mutex::new(Turn { call, session, memory, bytes: 0, values: 0, copies: 1, repeated }))
    }

    async fn run(
        &self,
        context: &ResolverContext<'_>,
        resolve: &(impl Fn(&mut Turn, Arguments) -> Outcome<'_> + Sync),
    ) -> Result<Value, Failure> {
        let given = context.args.as_index_map().iter().filter(|(name, _)| is_given(context, name));
        let arguments = given.map(|(name, value)| (name.to_string(), to_json(value))).collect();
        let mut turn = self.0.lock().await;
        turn.copies = count_copies(context.field());
        let key = context.item.node.response_key().node.as_str();
        if let Some(Finished { value, bytes, values }) = turn.repeated.get(key).cloned().flatten() {
            turn.charge(bytes, values)?;
            return Ok(value);
        }
        let (settings, bytes, values) = (Arc::clone(&turn.session.settings), turn.bytes, turn.values);
        let outcome = resolve(&mut turn, arguments).await;
        let ended = turn.session.end_implicit(outcome.is_err()).await;
        turn.session.settings = settings;
        let outcome = ended.map_err(Failure::from).and(outcome);
        let (bytes, values) = ((turn.bytes - bytes) / turn.copies, (turn.values - values) / turn.copies);
        if let Some(slot) = turn.repeated.get_mut(key) {
            *slot = Some(
                outcome.as_ref().map(|value| Finished { value: value.clone(), bytes, values }).unwrap_or_default(),
            );
        }
        outcome
    }
}

/// An argument whose variable has no value counts as omitted, although the library passes it as null.
fn is_given(context: &ResolverContext<'_>, name: &str) -> bool {
    let written = context.item.node.get_argument(name).map(|value| value.node.clone());
    written.is_none_or(|value| {
        let is_whole = value.clone().into_const_with(|_| Ok::<_, ()>(Value::Null)) == Ok(Value::Null);
        let check = |name| context.query_env.variables.contains_key(&name).then_some(Value::Null).ok_or(());
        !is_whole || value.into_const_with(check).is_ok()
    })
}

/// A root field. If it fails it is null, and the others still run.
pub(crate) fn define_root(
    name: &str,
    ty: TypeRef,
    resolve: impl Fn(&mut Turn, Arguments) -> Outcome<'_> + Send + Sync + 'static,
) -> Field {
    let resolve = Arc::new(resolve);
    Field::new(name, ty, move |context| {
        let resolve = Arc::clone(&resolve);
        FieldFuture::new(async move {
            let runner = context.data::<Arc<Runner>>()?;
            let outcome = Box::pin(runner.run(&context, resolve.as_ref())).await;
            // Selecting the fields of a large result is CPU work.
            tokio::task::yield_now().await;
            let report = |failure| {
                context
                    .add_error(context.set_error_path(describe_failure(&failure).into_server_error(context.item.pos)));
            };
            Ok(outcome.map_err(report).ok().filter(|value| *value != Value::Null).map(FieldValue::value))
        })
    })
}

/// The extensions are the members of `error` in the API's envelope.
fn describe_failure(failure: &Failure) -> async_graphql::Error {
    let (mut error, mut extensions) =
        (async_graphql::Error::new(failure.error.message()), ErrorExtensionValues::default());
    let described = failure.describe();
    for (key, value) in described.as_object().into_iter().flatten().filter(|(key, _)| *key != "message") {
        extensions.set(key, Value::from_json(value.clone()).unwrap_or_default());
    }
    error.extensions = Some(extensions);
    error
}

/// A field whose value is a member of its parent's.
pub(crate) fn define_member(name: &str, key: &str, ty: TypeRef) -> Field {
    let key = key.to_string();
    Field::new(name, ty, move |context| {
        let member = match context.parent_value.as_value() {
            Some(Value::Object(members)) => members.get(key.as_str()).filter(|value| **value != Value::Null),
            _ => None,
        };
        FieldFuture::from_value(member.cloned())
    })
}

impl Turn {
    /// # Errors
    /// 42501 for a key that may only call endpoints.
    pub(crate) fn check_sql(&self) -> Result<()> {
        let (identity, login) = (self.session.identity(), Login::clone(self.session.credential()));
        let verified = Verified { user: identity.role_name.clone(), role: Some(identity.role), login };
        self.call.caller()?.visit().check_sql(&verified)
    }

    /// Runs statements and returns their response. Their transaction commits when the field has succeeded, so a write whose
    /// result is too large is undone.
    pub(crate) async fn render(&mut self, steps: Vec<Step>, presentation: Presentation) -> Result<Bytes, Failure> {
        let work = Work { steps, presentation };
        let returns_rows = work.defer_commit(&mut self.session).await?;
        let room =
            if returns_rows { RESULT_BYTES_MAX.saturating_sub(self.bytes) / self.copies } else { RESULT_BYTES_MAX };
        let reply = render(&mut self.session, &work, room).await?;
        if returns_rows {
            self.charge(reply.body.len(), 0)?;
        }
        Ok(reply.body)
    }

    /// As [`render`](Turn::render), and returns the envelope.
    pub(crate) async fn fetch(&mut self, steps: Vec<Step>) -> Result<Value, Failure> {
        let json = JsonOptions { numbers_as_strings: true, arrays: false };
        let body = self.render(steps, Presentation { json, ..Presentation::default() }).await?;
        let parse = move || {
            Json::parse(&String::from_utf8_lossy(&body)).map(from_json).map(|all| (count_row_values(&all), all))
        };
        let parsed = tokio::task::spawn_blocking(parse).await;
        let (values, envelope) =
            parsed.map_err(|e| Error::internal(format!("reading a result ended early: {e}")))??;
        if values > 0 {
            self.charge(0, values)?;
        }
        Ok(envelope)
    }

    /// Counts a result of the running field.
    fn charge(&mut self, bytes: usize, values: usize) -> Result<()> {
        let (bytes, values) = (self.bytes + self.copies * bytes, self.values + self.copies * values);
        if bytes > RESULT_BYTES_MAX || values > RESULT_VALUES_MAX {
            let message = format!(
                "the results of a request can have at most {RESULT_BYTES_MAX} bytes and {RESULT_VALUES_MAX} values"
            );
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        self.memory.resize(BYTE_COPIES * bytes + VALUE_BYTES * values)?;
        (self.bytes, self.values) = (bytes, values);
        Ok(())
    }
}

/// The values in the rows of an envelope.
fn count_row_values(envelope: &Value) -> usize {
    let Value::Object(members) = envelope else { return 0 };
    members.get("data").map_or(0, |rows| count_values(rows) - 1)
}
