//! The events of logins.

use std::collections::HashMap;

use parking_lot::Mutex;
use sightline_context::audit::{self, AuditEvent};
use sightline_context::database::Database;
use sightline_context::login::{LoginAction, LoginEvent};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_types::ids::TenantId;

/// Every HTTP request is authenticated, but a client's successful ones get one event in so many microseconds.
const REQUEST_INTERVAL_US: i64 = 300_000_000;
const CLIENTS_MAX: usize = 4096;

/// When each HTTP client last had an event.
#[derive(Default)]
pub(crate) struct RecentClients(Mutex<HashMap<(TenantId, [String; 5]), i64>>);

impl RecentClients {
    /// Whether the request needs an event.
    fn admit(&self, tenant: TenantId, event: &AuditEvent) -> bool {
        let client = [&event.user_name, &event.client_addr, &event.user_agent, &event.device, &event.detail];
        let (key, mut clients) = ((tenant, client.map(String::clone)), self.0.lock());
        if clients.get(&key).is_some_and(|last| event.at - last < REQUEST_INTERVAL_US) {
            return false;
        }
        if clients.len() >= CLIENTS_MAX {
            clients.clear();
        }
        clients.insert(key, event.at);
        true
    }
}

/// An attempt on a tenant that does not exist goes to the default tenant's log.
pub(crate) fn report_login(database: &Database, login: &LoginEvent) {
    let find_default = || database.engine.meta().tenants.get(DEFAULT_TENANT).map(|tenant| tenant.id);
    let Some(tenant) = login.tenant.or_else(find_default) else { return };
    let event_type = match login.action {
        LoginAction::Login | LoginAction::Request => "login",
        LoginAction::Refresh => "refresh",
        LoginAction::Logout => "logout",
        LoginAction::Register => "register",
    };
    let detail = login.login.method.name().to_owned() + if login.tenant.is_none() { ", unknown database" } else { "" };
    let event = AuditEvent { detail, ..audit::new_event(database, event_type, login.refusal) };
    let event = audit::add_client(event, login.user, login.login);
    let is_routine = login.action == LoginAction::Request && login.refusal.is_none();
    if !is_routine || database.extension::<RecentClients>().admit(tenant, &event) {
        audit::report(database, tenant, event);
    }
}
