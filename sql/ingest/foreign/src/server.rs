//! Connects to a foreign server through its wrapper.

use std::sync::Arc;

use futures::TryStreamExt;
use parking_lot::Mutex;
use sightline_connectors::Context;
use sightline_connectors::database::{Chunks, Wrapper};
use sightline_connectors::options::Options;
use sightline_context::authorize::privileges::has;
pub use sightline_context::external::Server;
use sightline_context::identity::Identity;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::{Privileges, denied};

use crate::breaker::Breaker;
use crate::build_context;
use crate::options::resolve_settings;

/// The wrappers, with their OIDs in `pg_foreign_data_wrapper`.
pub(crate) static WRAPPERS: [(u32, &dyn Wrapper); 3] =
    [(15811, &sightline_postgres::Postgres), (15812, &sightline_mysql::Mysql), (15813, &sightline_mongodb::Mongodb)];

/// # Errors
/// 42704.
pub fn find_wrapper(name: &str) -> Result<&'static dyn Wrapper> {
    WRAPPERS.iter().map(|(_, wrapper)| *wrapper).find(|wrapper| wrapper.name() == name).ok_or_else(|| {
        let known = WRAPPERS.map(|(_, wrapper)| wrapper.name()).join(", ");
        Error::new(SqlState::UNDEFINED_OBJECT, format!("foreign-data wrapper \"{name}\" does not exist"))
            .hint(format!("The wrappers are {known}."))
    })
}

/// # Errors
/// 42501 without USAGE on the server.
pub fn check_usage(identity: &Identity, server: &Server) -> Result<()> {
    match has(identity, &server.to_object(), Privileges::USAGE) {
        true => Ok(()),
        false => Err(denied("foreign server", &server.name)),
    }
}

/// A server whose secrets are open.
#[derive(Clone)]
pub struct Remote {
    pub name: String,
    pub wrapper: &'static dyn Wrapper,
    pub options: Options,
    pub context: Context,
    breaker: Arc<Mutex<Breaker>>,
}

impl Remote {
    /// Neither connects nor checks privileges.
    ///
    /// # Errors
    /// 55000 if a secret has no value yet.
    pub fn open(ctx: &QueryContext, server: &Server) -> Result<Remote> {
        Ok(Remote {
            name: server.name.clone(),
            wrapper: find_wrapper(&server.wrapper)?,
            options: resolve_settings(ctx, &server.options)?,
            context: build_context(ctx),
            breaker: Breaker::find(ctx, server),
        })
    }

    /// Runs a call of the wrapper that connects, and counts its outcome.
    ///
    /// # Errors
    /// 08001 at once while the breaker is open; those of the call, without secrets.
    pub async fn call<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        self.breaker.lock().admit(&self.name, (self.context.clock)())?;
        self.attempt(work).await
    }

    /// As [`call`](Self::call), for a caller with a backoff of its own. It neither waits for the breaker nor opens it, and a
    /// success closes it.
    ///
    /// # Errors
    /// Those of the call, without secrets.
    pub async fn call_unthrottled<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let value = work.await.map_err(|error| self.options.redact(error))?;
        self.breaker.lock().record(None, (self.context.clock)());
        Ok(value)
    }

    /// As [`call`](Self::call), also while the breaker is open.
    pub(crate) async fn attempt<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let outcome = work.await.map_err(|error| self.options.redact(error));
        self.breaker.lock().record(outcome.as_ref().err(), (self.context.clock)());
        outcome
    }

    /// As [`call`](Self::call), and removes secrets from the errors of the stream too.
    pub(crate) async fn read(&self, work: impl Future<Output = Result<Chunks>>) -> Result<Chunks> {
        let options = self.options.clone();
        Ok(Box::pin(self.call(work).await?.map_err(move |error| options.redact(error))))
    }
}
