//! The `request` span of a client that stays connected. In the PostgreSQL protocol it lasts from the first Query, Parse or
//! Execute message to ReadyForQuery.

use sightline_sql::session::Session;
use sightline_sql::trace::{Origin, Span, TraceComment, TraceContext};
use sightline_storage::error::SqlState;

#[derive(Debug)]
pub struct RequestTrace {
    protocol: &'static str,
    /// From the comment of the last query string. Drivers may prepare a statement in one request and execute it in the next,
    /// so it is retained until a request has executed something.
    parent: Option<TraceContext>,
    /// None between requests.
    span: Option<Span>,
    has_executed: bool,
}

impl RequestTrace {
    pub fn new(protocol: &'static str) -> RequestTrace {
        RequestTrace { protocol, parent: None, span: None, has_executed: false }
    }

    /// Takes the parent from a query string. While traces are exported, it is erased from the string,
    /// which would otherwise never be found in the caches.
    pub fn read_comment(&mut self, session: &Session, sql: &mut String) {
        let found = TraceComment::find(sql).and_then(|found| Some((TraceContext::parse(found.traceparent)?, found)));
        let parent = found.as_ref().map(|(parent, _)| *parent);
        if let Some((_, comment)) = found.filter(|_| session.database.tracer.is_enabled()) {
            *sql = comment.erase();
        }
        // A statement without a comment stays in the request of its pipeline.
        if parent != self.parent && (parent.is_some() || self.span.is_none()) {
            self.end_span(session);
            self.parent = parent;
        }
    }

    /// Starts the request, unless it has been started.
    pub fn begin(&mut self, session: &Session, executes: bool) {
        self.has_executed |= executes;
        if self.span.is_some() {
            return;
        }
        let mut span = session.database.tracer.start_entry("request", self.parent);
        span.add_text("network.protocol.name", self.protocol);
        span.add_text("db.namespace", &session.identity().tenant_name);
        span.add_integer("sightline.pid", session.cancel_key().0.into());
        self.span = Some(span);
        if let Some(trace) = self.context() {
            session.set_origin(Origin { request_id: None, trace: Some(trace) });
        }
    }

    /// The trace that the request belongs to, whether or not it is recorded.
    pub fn context(&self) -> Option<TraceContext> {
        self.span.as_ref()?.context().or(self.parent)
    }

    pub fn fail(&mut self, code: SqlState) {
        // Nothing will be executed for this parent any more.
        self.has_executed = true;
        if let Some(span) = &mut self.span {
            span.fail(Some(code));
        }
    }

    pub fn end(&mut self, session: &Session) {
        self.end_span(session);
        if std::mem::take(&mut self.has_executed) {
            self.parent = None;
        }
    }

    fn end_span(&mut self, session: &Session) {
        if self.context().is_some() {
            session.set_origin(Origin::default());
        }
        self.span = None;
    }
}
