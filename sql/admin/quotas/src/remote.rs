//! Requests to a tenant's home.

use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::cluster::no_majority;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};
use tokio::time::{Instant, sleep};

use crate::Quotas;
use crate::book::{ClosedMonth, store_copy};
use crate::counters::Counter;
use crate::lease::Report;
use crate::ledger::{Entries, Ledger};
use crate::rules::CounterKey;

/// The name under which the server registers [`serve_request`].
pub const SERVICE: &str = "quotas";
/// How long a statement waits for a home, as a login does.
pub(crate) const STATEMENT_PATIENCE: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Sent as JSON between nodes of different versions: variants and fields are never renamed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Returns a grant.
    Report(Report),
    /// Returns the counters in use.
    Counters { tenant: u32 },
    /// Usage to save.
    Usage { tenant: u32, entries: Entries },
    /// For the home of the operator's tenant.
    Copy(ClosedMonth),
}

/// Answers another node.
///
/// # Errors
/// 57P03 unless this node is the home; nothing has been done then.
#[boxed]
pub async fn serve_request(database: &Database, request: &[u8]) -> Result<Bytes> {
    let quotas = Quotas::of(database);
    let response = match decode_value(request)? {
        Request::Report(report) => {
            let account = quotas.open_account(TenantId(report.tenant), RoleId(report.lessee.1), report.client.clone());
            account.accept_report(&report).map(|grant| encode_value(&grant))
        }
        Request::Counters { tenant } => {
            list_counters(&quotas.open_ledger(TenantId(tenant))).map(|all| encode_value(&all))
        }
        Request::Usage { tenant, entries } => {
            let ledger = quotas.open_ledger(TenantId(tenant));
            ledger.find_tenure().map(|_| ledger.add_entries(entries)).map(|()| encode_value(&()))
        }
        Request::Copy(month) => Some(store_copy(&database.engine, &month).await.map(|()| encode_value(&()))?),
    };
    response.ok_or_else(no_majority)
}

pub(crate) fn list_counters(ledger: &Ledger) -> Option<Vec<(CounterKey, Counter)>> {
    ledger.with_counters(|counters, now_us| counters.list_used(now_us))
}

/// Sends a request to the home of the ledger's tenant, and waits for one during an election. `answer_here` returns none unless
/// this node is the home.
///
/// # Errors
/// 57P03 if no home has taken it; 08006 if one may have.
pub(crate) async fn call_home<T: DeserializeOwned>(
    ledger: &Ledger,
    request: &Request,
    patience: Duration,
    answer_here: impl Fn() -> Option<T>,
) -> Result<T> {
    let (engine, deadline) = (&ledger.engine, Instant::now() + patience);
    loop {
        if let Some(answer) = answer_here() {
            return Ok(answer);
        }
        let group = ledger.find_group();
        let home = group.and_then(|group| engine.homes().get(group).leader).filter(|home| *home != engine.node());
        let Some(agreement) = engine.agreement().filter(|_| group.is_some()) else { return Err(no_majority()) };
        let response = match home {
            Some(home) => agreement.call(home, SERVICE, encode_value(request)).await,
            None => Err(no_majority()),
        };
        let transient = [SqlState::CANNOT_CONNECT_NOW, SqlState::CONNECTION_FAILURE];
        match response {
            Err(error) if transient.contains(&error.code()) && Instant::now() < deadline => sleep(RETRY_PAUSE).await,
            response => return decode_value(&response?),
        }
    }
}
