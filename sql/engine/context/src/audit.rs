//! Builds the events of the audit log, and takes them to it.
//!
//! The event of a change is an operation of the change's own command. All other events wait briefly in the node's [`queue`].

mod objects;
pub mod queue;
pub mod reads;

use sightline_macros::boxed;
pub use sightline_settings::AuditSettings;
use sightline_storage::audit::AuditBatch;
pub use sightline_storage::audit::AuditEvent;
use sightline_storage::cluster::DEFINITIONS_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::fingerprint::strip_values;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, TableId, TenantId};

pub use self::objects::describe_ops;
use self::queue::RowCount;
use crate::database::Database;
use crate::identity::Identity;
use crate::login::{Claims, Login};
use crate::query::QueryContext;
use crate::session_handle::SessionHandle;
use crate::settings::Settings;

/// The most bytes of a name or header that a client has chosen.
const NAME_BYTES_MAX: usize = 256;
/// The most bytes of a statement, a list of objects or a detail.
pub const TEXT_BYTES_MAX: usize = 2048;

/// What the running statement has reported so far.
#[derive(Clone, Debug, Default)]
pub struct StatementNotes {
    pub command: &'static str,
    /// The event of a running change, for [`attach`].
    pub change: Option<Box<AuditEvent>>,
    /// [`attach`] has put that event into a command.
    pub is_attached: bool,
    /// A nested statement has reported the refusal.
    pub has_refusal: bool,
    /// Where the events of its reads expect the number of rows.
    pub rows: Option<RowCount>,
    /// The reported tables, and their reported confidential columns.
    reads: Vec<(TableId, Option<ColumnId>)>,
}

impl StatementNotes {
    pub fn new(command: &'static str) -> StatementNotes {
        StatementNotes { command, ..StatementNotes::default() }
    }
}

/// False while a cluster has nodes that cannot apply events.
pub fn is_enabled(database: &Database) -> bool {
    database.engine.meta().supports(DEFINITIONS_LEVEL)
}

/// An event that happens now.
pub fn new_event(database: &Database, event_type: &str, error: Option<&Error>) -> AuditEvent {
    sightline_activity::audit::new_event(&database.engine, event_type, error)
}

/// Adds what a credential says about the client.
pub fn add_client(event: AuditEvent, user: &str, login: &Login) -> AuditEvent {
    let devices = [
        login.key.as_ref().map(|id| format!("key {id}")),
        login.session.as_ref().map(|id| format!("session {id}")),
        login.provider.as_ref().map(|user| format!("subject {}", user.subject)),
        login.delegation.as_ref().map(|by| format!("issued by {}, {}", by.issuer_name, describe_claims(&login.claims))),
    ];
    AuditEvent {
        user_name: shorten(user, NAME_BYTES_MAX),
        client_addr: login.address.map(|address| address.to_canonical().to_string()).unwrap_or_default(),
        user_agent: shorten(login.user_agent.as_deref().unwrap_or_default(), NAME_BYTES_MAX),
        device: shorten(&devices.into_iter().flatten().collect::<Vec<_>>().join(", "), NAME_BYTES_MAX),
        ..event
    }
}

fn describe_claims(claims: &Claims) -> String {
    format!("claims {}", serde_json::json!(claims))
}

/// Cuts a text, and removes the NUL characters that no SQL text may hold.
pub fn shorten(text: &str, bytes_max: usize) -> String {
    let end = text.floor_char_boundary(bytes_max);
    text[..end].replace('\0', "") + if end < text.len() { "…" } else { "" }
}

/// The session that causes an event.
#[derive(Clone, Copy)]
pub struct Origin<'a> {
    pub database: &'a Database,
    pub identity: &'a Identity,
    pub settings: &'a Settings,
    pub session: &'a SessionHandle,
}

impl<'a> Origin<'a> {
    pub fn of(ctx: &'a QueryContext) -> Origin<'a> {
        Origin { database: &ctx.database, identity: &ctx.identity, settings: &ctx.settings, session: &ctx.limits }
    }

    /// The event of a statement.
    pub fn describe(self, event_type: &str, command: &str, text: &str, error: Option<&Error>) -> AuditEvent {
        let (info, pid) = (&self.session.0.info, self.session.0.pid);
        let event = AuditEvent {
            tenant: self.identity.tenant_name.clone(),
            role_name: self.identity.role_name.clone(),
            session_id: format!("{:x}.{pid:x}", info.connected_us / 1_000_000),
            application: self.settings.get("application_name").unwrap_or_default().to_owned(),
            command_tag: command.to_owned(),
            statement: shorten(&strip_values(text), TEXT_BYTES_MAX),
            ..new_event(self.database, event_type, error)
        };
        // Who logged in, whatever SET SESSION AUTHORIZATION says.
        add_client(event, &info.role_name, self.session.login())
    }

    /// Queues an event. With `audit_sync`, or if the queue is filling up, it returns only once the event is durable.
    ///
    /// # Errors
    /// Those of the log, if it has to wait; 57014.
    #[boxed('a)]
    pub async fn record(self, event: AuditEvent, rows: Option<RowCount>) -> Result<()> {
        let (database, tenant) = (self.database, self.identity.tenant);
        if !is_enabled(database) {
            return Ok(());
        }
        if database.audit.is_crowded(tenant) {
            self.session.race(queue::flush(database, tenant)).await??;
        }
        database.audit.push(tenant, event, rows);
        if self.settings.audit().is_sync {
            self.session.race(queue::flush(database, tenant)).await??;
        }
        Ok(())
    }
}

/// Queues an event for a tenant's log without waiting. If the queue is full, the event is only counted.
pub fn report(database: &Database, tenant: TenantId, mut event: AuditEvent) {
    let meta = database.engine.meta();
    if !meta.supports(DEFINITIONS_LEVEL) {
        return;
    }
    if event.tenant.is_empty() {
        event.tenant = meta.tenant(tenant).map(|tenant| tenant.name.clone()).unwrap_or_default();
    }
    database.audit.offer(tenant, event);
}

/// The operation that appends one event.
pub fn build_op(event: AuditEvent) -> Op {
    Op::Audit(AuditBatch { events: vec![event] })
}

/// Adds the running statement's event to operations that it proposes itself, outside its transaction.
pub fn attach(ctx: &QueryContext, mut ops: Vec<Op>) -> Vec<Op> {
    let mut running = ctx.limits.0.running.lock();
    let notes = &mut running.audit;
    if let Some(change) = &mut notes.change {
        describe_ops(change, &ops, &ctx.meta, None);
        ops.push(build_op(AuditEvent::clone(change)));
        notes.is_attached = true;
    }
    ops
}
