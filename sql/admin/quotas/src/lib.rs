//! Quotas, usage and monthly statements.
//!
//! Each session charges an `account`, which checks the `rules` that apply to its role against the `counters` of its tenant, or
//! against a `lease` of them. The `recorder` moves usage from accounts to the tenant's `ledger`, and from there to its stored `book`.

mod account;
mod book;
mod calendar;
mod client;
mod counters;
mod definition;
mod dump;
mod key_usage;
mod lease;
mod ledger;
mod prices;
mod recorder;
mod refusal;
mod remote;
mod rules;
mod statement;
mod statement_function;
mod storage;
mod views;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use sightline_context::catalog::dump::DumpStatements;
use sightline_context::database::Database;
use sightline_context::meter::AccountOpener;
use sightline_context::registry::{NodeState, Registry, SqlMacros};
use sightline_context::settings::system::Limits;
use sightline_session::hooks::FeatureStatements;
use sightline_storage::engine::Engine;
use sightline_syntax::parser::feature::quota::QuotaStatement;
use sightline_types::ids::{RoleId, TenantId};

use self::account::RoleAccount;
use self::client::Client;
use self::definition::{METRICS, Unit};
use self::ledger::Ledger;
pub use self::recorder::{record_usage, save_group};
pub use self::refusal::{Exceeded, classify_error};
pub use self::remote::{SERVICE, serve_request};
use self::rules::QuotaIndex;

/// Opens the account that a role's sessions charge.
pub const ACCOUNT_OPENER: AccountOpener =
    AccountOpener(|database, tenant, role| Quotas::of(database).open_account(tenant, role, None));

/// Registers the statements, relations and functions of this feature.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|database| Ok(Quotas::new(database))));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<QuotaStatement>().is_some(),
        run: |session, statement| {
            Box::pin(statement::run_statement(session, statement.downcast().expect("it is handled here")))
        },
        columns: |_| None,
    });
    registry.add(SqlMacros { names: &[statement_function::NAME], expand: statement_function::expand_calls });
    registry.add(statement_function::DESCRIPTIONS);
    registry.add(DumpStatements(dump::list_statements));
    key_usage::register(registry);
    views::register(registry);
}

/// The accounts and ledgers of a node.
pub(crate) struct Quotas {
    engine: Arc<Engine>,
    limits: Arc<Limits>,
    index: Arc<Mutex<QuotaIndex>>,
    state: Mutex<State>,
    /// Whether usage is stored at all.
    is_saving: AtomicBool,
}

#[derive(Default)]
struct State {
    ledgers: BTreeMap<TenantId, Arc<Ledger>>,
    accounts: BTreeMap<(TenantId, RoleId, Option<Client>), Arc<RoleAccount>>,
}

impl Quotas {
    fn new(database: &Database) -> Quotas {
        Quotas {
            engine: database.engine.clone(),
            limits: database.configuration.limits.clone(),
            index: Arc::default(),
            state: Mutex::default(),
            is_saving: AtomicBool::new(false),
        }
    }

    fn of(database: &Database) -> &Quotas {
        database.extension()
    }

    fn open_ledger(&self, tenant: TenantId) -> Arc<Ledger> {
        let mut state = self.state.lock();
        let ledger =
            state.ledgers.get(&tenant).cloned().unwrap_or_else(|| Arc::new(Ledger::new(self.engine.clone(), tenant)));
        // Another node may ask about a tenant that this one does not know yet.
        if ledger.find_group().is_some() {
            state.ledgers.insert(tenant, ledger.clone());
        }
        ledger
    }

    fn open_account(&self, tenant: TenantId, role: RoleId, client: Option<Client>) -> Arc<RoleAccount> {
        let ledger = self.open_ledger(tenant);
        let key = (tenant, role, client.clone());
        let create =
            || Arc::new(RoleAccount::new(ledger.clone(), role, client, self.index.clone(), self.limits.clone()));
        let account = match ledger.find_group() {
            Some(_) => self.state.lock().accounts.entry(key).or_insert_with(create).clone(),
            None => create(),
        };
        // The first statement reports the error.
        drop(account.refresh_terms());
        account
    }

    fn list_ledgers(&self) -> Vec<Arc<Ledger>> {
        self.state.lock().ledgers.values().cloned().collect()
    }

    fn list_accounts(&self) -> Vec<Arc<RoleAccount>> {
        self.state.lock().accounts.values().cloned().collect()
    }

    /// Brings a tenant's ledger up to date with its accounts.
    fn collect_usage(&self, tenant: TenantId) {
        let state = self.state.lock();
        let accounts = state.accounts.range((tenant, RoleId(0), None)..=(tenant, RoleId(u32::MAX), None));
        accounts.for_each(|(_, account)| account.collect_usage());
    }
}

/// A counter of `/metrics`, with its value for each tenant that has been active on this node.
#[derive(Debug)]
pub struct MetricFamily {
    pub name: String,
    pub help: String,
    pub samples: Vec<(TenantId, u64)>,
}

/// What tenants have used on this node since its start, and how often a quota has refused them.
pub fn list_metrics(database: &Database) -> Vec<MetricFamily> {
    let ledgers = Quotas::of(database).list_ledgers();
    let list_samples =
        |read: &dyn Fn(&Ledger) -> u64| ledgers.iter().map(|ledger| (ledger.tenant, read(ledger))).collect();
    let usage = METRICS.map(|(metric, name)| MetricFamily {
        name: format!(
            "sightline_usage_{name}{}_total",
            if Unit::of(metric) == Unit::Microseconds { "_microseconds" } else { "" }
        ),
        help: format!("The metric {name} of quotas, as used on this node."),
        samples: list_samples(&|ledger| ledger.read_totals()[metric as usize]),
    });
    let refusals = MetricFamily {
        name: "sightline_quota_refusals_total".to_owned(),
        help: "Statements and batches that a quota has refused.".to_owned(),
        samples: list_samples(&|ledger| ledger.refusals.load(Ordering::Relaxed)),
    };
    usage.into_iter().chain([refusals]).collect()
}
