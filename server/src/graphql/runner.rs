//! Runs the root fields of a request in its session, within one budget for their results.

use std::sync::Arc;

use async_graphql::dynamic::{Field, FieldFuture, FieldValue, ResolverContext, TypeRef};
use async_graphql::{ErrorExtensionValues, Value};
use bytes::Bytes;
use futures::future::BoxFuture;
use sightline_sql::live::RetainedMemory;
use sightline_sql::login::Login;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::Mutex;

use super::limits::count_copies;
use super::values::{count_values, from_json, to_json};
use crate::api::call::Call;
use crate::api::encode::JsonOptions;
use crate::api::envelope::Failure;
use crate::api::json::Json;
use crate::api::respond::render;
use crate::api::work::{Presentation, Step, Work};
use crate::authenticate::visit::Verified;

/// A response is built in memory, so the results of a request are limited together.
const RESULT_BYTES_MAX: usize = 8 << 20;
const RESULT_VALUES_MAX: usize = 200_000;
/// A result is held as JSON, as values, as their selection, and as the response.
const BYTE_COPIES: usize = 4;
const VALUE_BYTES: usize = 300;

pub(super) struct Runner(Mutex<Turn>);

/// What a root field has while it runs.
pub(super) struct Turn {
    pub call: Call,
    pub session: Session,
    memory: RetainedMemory,
    bytes: usize,
    values: usize,
    /// How often the response repeats what the running field returns.
    copies: usize,
}

/// The arguments of a field, without those that were not given.
pub(super) type Arguments = Vec<(String, Json)>;
pub(super) type Outcome<'a> = BoxFuture<'a, Result<Value, Failure>>;

impl Runner {
    pub(super) fn new(call: Call, session: Session) -> Runner {
        let memory = session.retain_memory();
        Runner(Mutex::new(Turn { call, session, memory, bytes: 0, values: 0, copies: 1 }))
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
        let settings = Arc::clone(&turn.session.settings);
        let outcome = resolve(&mut turn, arguments).await;
        let ended = Box::pin(turn.session.end_implicit(outcome.is_err())).await;
        turn.session.settings = settings;
        ended?;
        outcome
    }
}

/// An argument whose variable has no value counts as omitted, although the library passes it as null.
fn is_given(context: &ResolverContext<'_>, name: &str) -> bool {
    let written = context.item.node.get_argument(name).map(|value| value.node.clone());
    let definitions = &context.query_env.operation.node.variable_definitions;
    written.is_none_or(|value| {
        let is_whole = value.clone().into_const_with(|_| Ok::<_, ()>(Value::Null)) == Ok(Value::Null);
        let has_value = |name: async_graphql::Name| {
            let has_default = definitions.iter().any(|d| d.node.name.node == name && d.node.default_value.is_some());
            (has_default || context.query_env.variables.contains_key(&name)).then_some(Value::Null).ok_or(())
        };
        !is_whole || value.into_const_with(has_value).is_ok()
    })
}

/// A root field. If it fails it is null, and the others still run.
pub(super) fn define_root(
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
            Ok(outcome.map_err(report).ok().map(FieldValue::value))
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
pub(super) fn define_member(name: &str, key: &str, ty: TypeRef) -> Field {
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
    pub(super) fn check_sql(&self) -> Result<()> {
        let (identity, login) = (self.session.identity(), Login::clone(self.session.credential()));
        let verified = Verified { user: identity.role_name.clone(), role: Some(identity.role), login };
        self.call.caller()?.visit().check_sql(&verified)
    }

    /// Runs statements and returns their response. Their transaction commits when the field has succeeded, so a write whose
    /// result is too large is undone.
    pub(super) async fn render(&mut self, steps: Vec<Step>, presentation: Presentation) -> Result<Bytes, Failure> {
        let work = Work { steps, presentation };
        let returns_rows = work.defer_commit(&mut self.session).await?;
        let room =
            if returns_rows { RESULT_BYTES_MAX.saturating_sub(self.bytes) / self.copies } else { RESULT_BYTES_MAX };
        let reply = Box::pin(render(&mut self.session, &work, room)).await?;
        self.bytes += self.copies * reply.body.len();
        if returns_rows {
            self.memory.resize(BYTE_COPIES * self.bytes + VALUE_BYTES * self.values)?;
        }
        Ok(reply.body)
    }

    /// As [`render`](Turn::render), and returns the envelope.
    pub(super) async fn fetch(&mut self, steps: Vec<Step>) -> Result<Value, Failure> {
        let json = JsonOptions { numbers_as_strings: true, arrays: false };
        let body = self.render(steps, Presentation { json, ..Presentation::default() }).await?;
        let parse = move || {
            Json::parse(&String::from_utf8_lossy(&body)).map(from_json).map(|all| (count_row_values(&all), all))
        };
        let parsed = tokio::task::spawn_blocking(parse).await;
        let (values, envelope) =
            parsed.map_err(|e| Error::internal(format!("reading a result ended early: {e}")))??;
        if values > 0 {
            let total = self.values + self.copies * values;
            if total > RESULT_VALUES_MAX {
                let message = format!("the results of a request can have at most {RESULT_VALUES_MAX} values");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).into());
            }
            self.memory.resize(BYTE_COPIES * self.bytes + VALUE_BYTES * total)?;
            self.values = total;
        }
        Ok(envelope)
    }
}

/// The values in the rows of an envelope.
fn count_row_values(envelope: &Value) -> usize {
    let Value::Object(members) = envelope else { return 0 };
    members.get("data").map_or(0, |rows| count_values(rows) - 1)
}
