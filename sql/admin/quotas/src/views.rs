//! The relations of `sys` about quotas, usage and prices.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::Result as PlanResult;
use datafusion::datasource::{MemTable, provider_as_source};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, col, lit};
use sightline_context::catalog::internal::{InternalTable, StoredRows};
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_functions::error::to_datafusion;
use sightline_storage::catalog::RoleDef;
use sightline_types::error::Result;
use sightline_types::ids::{MONITOR, READ_ALL_STATS, RoleId};
use sightline_types::sql_type::SqlType;

use crate::Quotas;
use crate::book::{Book, list_closed_months, list_statement_rows};
use crate::client::{Client, Share};
use crate::counters::Counter;
use crate::definition::{Quota, Resource, Unit, name_metric};
use crate::key_usage::may_see_clients;
use crate::prices::{Prices, find_billing_unit, format_decimal};
use crate::remote::{Request, STATEMENT_PATIENCE, call_home, list_counters};
use crate::rules::{BudgetKey, CounterKey, Rules, find_role, list_quotas};
use crate::storage::measure_storage;

const USAGE: &str = "usage";
const TENANT_STATEMENTS: &str = "tenant_statements";

/// The columns of these two relations are stored.
pub(crate) const USAGE_TABLE: InternalTable =
    InternalTable { oid: 15240, name: USAGE, columns: || list_columns(USAGE), retention: None };
pub(crate) const TENANT_STATEMENTS_TABLE: InternalTable =
    InternalTable { oid: 15241, name: TENANT_STATEMENTS, columns: || list_columns(TENANT_STATEMENTS), retention: None };

const RELATIONS: [SystemRelation; 6] = [
    SystemRelation::declare(
        Exposure::Nothing,
        "15230\tsys\tquotas\tv
        name:name      The quota's name.
        keyed_by:text  Who shares a budget: `tenant`, `role`, `user`, `key` or `claim 'name'`.
        metric:text    The [metric](quotas.md#metrics) or [limit](quotas.md#limits).
        max:float8     The allowed amount: a count, bytes or seconds.
        interval:text  The window of FOR; NULL for a LIMIT.
        tenants:_text  The visible tenants that it applies to; NULL for a quota of roles.
        roles:_text    The roles that it applies to, `public` for all; NULL for a quota of tenants.",
        build_quotas,
        "One row for each limit of each [quota](quotas.md). Time is in seconds.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15231\tsys\tquota_usage\tv
        quota:name                  The quota's name.
        key:name                    The holder of the budget.
        metric:text                 The [metric](quotas.md#metrics) or [limit](quotas.md#limits).
        used:float8                 The current usage, in the unit of `max`.
        max:float8                  The allowed amount: a count, bytes or seconds.
        interval:text               The window of FOR; NULL for a LIMIT.
        interval_start:timestamptz  When the current window began; NULL for a LIMIT.
        interval_end:timestamptz    When the budget resets; NULL for a LIMIT.",
        build_quota_usage,
        "How much of each budget of this database is used now. `key` is the database, role, API key or value of a claim that has the budget.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15232\tsys\tusage\tv
        hour:timestamptz           The start of the hour.
        role:name                  The login role; NULL in the row for storage.
        requests:int8              Statements, uploads, chart requests and job runs.
        queries:int8               The requests that read or wrote rows.
        execution_time:float8      Seconds of execution, excluding waits.
        read_bytes:int8            Uncompressed bytes scanned.
        written_bytes:int8         Uncompressed bytes inserted or updated.
        result_bytes:int8          Uncompressed bytes returned.
        notifications:int8         Messages queued for channels.
        storage_byte_hours:float8  Stored bytes times the hours for which they were stored.",
        build_usage,
        "What each login role has [used](quotas.md#usage) in each hour. Storage is in rows without a role.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15233\tsys\tusage_statements\tv
        month:text          The month in UTC, as `YYYY-MM`.
        metric:text         A [metric](quotas.md#metrics), or `storage`.
        quantity:numeric    The number of units used at this price.
        unit:text           `each`, `second`, `GB` or `GB-hour`.
        unit_price:numeric  The price of one unit; NULL if none was set.
        amount:numeric      `quantity` times `unit_price`; NULL without a price.
        is_closed:bool      Whether the month is final.",
        build_statements,
        "The [monthly statements](quotas.md#prices-and-statements) of this database.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15234\tsys\ttenant_statements\tv
        tenant_id:oid       The tenant's OID.
        tenant:name         The tenant's name. The row outlives the tenant.
        month:text          The month in UTC, as `YYYY-MM`.
        metric:text         A [metric](quotas.md#metrics), or `storage`.
        quantity:numeric    The number of units used at this price.
        unit:text           `each`, `second`, `GB` or `GB-hour`.
        unit_price:numeric  The price of one unit; NULL if none was set.
        amount:numeric      `quantity` times `unit_price`; NULL without a price.",
        |_, relation| relation.of([]),
        "The closed monthly statements of all databases, for a superuser in the database `sightline`.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15235\tsys\tprices\tv
        tenant:name         The tenant that is charged.
        metric:text         A [metric](quotas.md#metrics), or `storage`.
        unit:text           `each`, `second`, `GB` or `GB-hour`.
        unit_price:numeric  The price of one unit, without a currency.",
        build_prices,
        "The prices in force: those of this database, or for a superuser those of all.",
    ),
];

pub(crate) fn register(registry: &mut Registry) {
    RELATIONS.into_iter().for_each(|relation| registry.add(relation));
    registry.add(StoredRows { relation: USAGE, plan: plan_usage });
    registry.add(StoredRows { relation: TENANT_STATEMENTS, plan: plan_tenant_statements });
}

pub(crate) fn find_relation(name: &str) -> &'static Relation {
    relation::find("sys", name).expect("it is registered")
}

pub(crate) fn list_columns(name: &str) -> Vec<(&'static str, SqlType)> {
    find_relation(name).columns.iter().map(|column| (column.name, column.ty.clone())).collect()
}

/// Whether the session sees the whole tenant's usage, and not only its own.
pub(crate) fn may_see_all(ctx: &QueryContext) -> bool {
    ctx.identity.superuser || ctx.identity.owner || objects::is_member(ctx, &[READ_ALL_STATS, MONITOR])
}

pub(crate) fn list_role_names(ctx: &QueryContext, quota: &Quota) -> Vec<String> {
    let roles = quota.roles.iter().filter_map(|id| find_role(&ctx.meta, &ctx.snapshot.catalog, RoleId(*id)));
    let mut names =
        Vec::from_iter(roles.map(|role| role.name.clone()).chain(quota.is_for_all.then(|| "public".to_owned())));
    names.sort();
    names
}

fn build_quotas(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let identity = &ctx.identity;
    let operators = match identity.superuser {
        true => list_quotas(&ctx.meta.definitions)?,
        false => Quotas::of(&ctx.database).index.lock().list_for_tenant(&ctx.meta, identity.tenant)?,
    };
    let visible = ctx.meta.tenants.values().filter(|tenant| identity.superuser || tenant.id == identity.tenant);
    let tenants = visible.map(|tenant| (tenant.id.0, &tenant.name)).collect::<HashMap<_, _>>();
    let operators = operators.into_iter().map(|named| {
        let mut names = match named.quota.is_for_all {
            true => Vec::from_iter(tenants.values().copied()),
            false => Vec::from_iter(named.quota.tenants.iter().filter_map(|id| tenants.get(id).copied())),
        };
        names.sort();
        (named, [Value::from(names), Value::Null])
    });
    let own = list_quotas(&ctx.snapshot.catalog.definitions)?.into_iter().map(|named| {
        let roles = list_role_names(ctx, &named.quota);
        (named, [Value::Null, Value::from(roles)])
    });
    let mut rows = Vec::new();
    for (named, targets) in operators.chain(own) {
        let quota = &named.quota;
        let windows = quota.windows.iter().map(|w| (name_metric(w.metric), Unit::of(w.metric), w.max, Some(w.period)));
        let limits = quota.limits.iter().map(|(resource, max)| (resource.name(), resource.unit(), *max, None));
        for (metric, unit, max, period) in windows.chain(limits) {
            let (max, interval) = (Value::Float(unit.to_view(max as f64)), period.map(|period| period.to_string()));
            let row = [named.name.to_string().into(), quota.format_key().into(), metric.into(), max, interval.into()];
            rows.push(Ok(row.into_iter().chain(targets.clone()).collect()));
        }
    }
    relation.of(rows)
}

/// The rules of the tenant, and those of each role that the session may watch.
fn list_visible_rules(ctx: &QueryContext) -> Result<Vec<Rules>> {
    let (meta, catalog, login) = (&ctx.meta, &ctx.snapshot.catalog, ctx.limits.0.info.role);
    let operators = Quotas::of(&ctx.database).index.lock().list_for_tenant(meta, ctx.identity.tenant)?;
    let (own, sees_all) = (list_quotas(&catalog.definitions)?, may_see_all(ctx));
    let owner = meta.tenant(ctx.identity.tenant).map(|tenant| tenant.owner);
    let is_visible =
        |role: &&RoleDef| role.id == login || sees_all && (!role.id.is_operator() || Some(role.id) == owner);
    let roles = catalog.roles.values().chain(meta.roles.values()).map(Arc::as_ref).filter(is_visible);
    let client = Client::of(ctx.login());
    let collect = |role: Option<&RoleDef>| {
        let client = client.as_ref().filter(|_| role.is_some_and(|role| role.id == login));
        ctx.limits.check().map(|()| Rules::collect(meta, catalog, (&operators, &own), role, client))
    };
    [None].into_iter().chain(roles.map(Some)).map(collect).collect()
}

/// The rules of the clients that have used a budget of their own.
fn list_client_rules(ctx: &QueryContext, counters: &[(CounterKey, Counter)]) -> Result<Rules> {
    let operators = Quotas::of(&ctx.database).index.lock().list_for_tenant(&ctx.meta, ctx.identity.tenant)?;
    let (own, mut rules) = (list_quotas(&ctx.snapshot.catalog.definitions)?, Rules::default());
    for (budget, label) in BTreeMap::from_iter(counters.iter().map(|(key, counter)| (key.budget, &counter.label))) {
        let named =
            if budget.is_operators { &operators } else { &own }.iter().find(|named| named.quota.id == budget.quota);
        let share = budget.share.zip(label.clone()).map(|(id, label)| Share { id, label });
        if let Some((named, share)) = named.zip(share).filter(|(named, share)| share.is_of(&named.quota)) {
            rules.add(named, budget.is_operators, None, Some(share));
        }
    }
    Ok(rules)
}

fn build_quota_usage(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (mut all, ledger) = (list_visible_rules(ctx)?, Quotas::of(&ctx.database).open_ledger(ctx.identity.tenant));
    let request = Request::Counters { tenant: ledger.tenant.0 };
    let counters = match list_counters(&ledger) {
        Some(counters) => counters,
        None if all.iter().all(|rules| rules.windows.is_empty()) => Vec::new(),
        None => ctx.wait_for(call_home(&ledger, &request, STATEMENT_PATIENCE, || list_counters(&ledger)))?,
    };
    if may_see_clients(ctx) {
        all.push(list_client_rules(ctx, &counters)?);
    }
    let (counters, now_us) = (BTreeMap::from_iter(counters), ledger.now_us());
    let (mut rows, mut seen) = (Vec::new(), BTreeSet::new());
    let mut add_row = |quota: &str,
                       (budget, label): (BudgetKey, Option<String>),
                       metric: &'static str,
                       amounts: [f64; 2],
                       window: Option<(String, i64, i64)>| {
        let interval = window.as_ref().map(|(interval, ..)| interval.clone());
        if seen.insert((budget, metric, interval.clone())) {
            let key = label.or_else(|| budget.holder.map(|role| objects::role_name(ctx, role).into_owned()));
            let key = key.unwrap_or_else(|| ctx.identity.tenant_name.clone());
            let (start, end) = window.map(|(_, start, end)| (start, end)).unzip();
            let [used, max] = amounts.map(Value::Float);
            rows.push(Ok(vec![
                quota.to_owned().into(),
                key.into(),
                metric.into(),
                used,
                max,
                interval.into(),
                start.into(),
                end.into(),
            ]));
        }
    };
    for rule in all.iter().flat_map(|rules| &rules.windows) {
        let mut counter = counters.get(&rule.key).cloned().unwrap_or_default();
        counter.advance(rule, now_us);
        let amounts = [counter.used, rule.max as f64].map(|amount| Unit::of(rule.key.metric).to_view(amount));
        let window = (rule.key.period.to_string(), counter.start_us, counter.end_us.max(now_us));
        add_row(
            &rule.quota,
            (rule.key.budget, rule.label.clone()),
            name_metric(rule.key.metric),
            amounts,
            Some(window),
        );
    }
    let stored = measure_storage(&ctx.snapshot) as f64;
    for rule in all.iter().flat_map(|rules| &rules.limits) {
        let (budget, used) = match rule.resource {
            Resource::Storage => ((BudgetKey { holder: None, share: None, ..rule.budget }, None), stored),
            Resource::ConcurrentQueries => ((rule.budget, rule.label.clone()), ledger.count_running(rule) as f64),
            Resource::RequestBytes => continue,
        };
        add_row(&rule.quota, budget, rule.resource.name(), [used, rule.max as f64], None);
    }
    relation.of(rows)
}

/// The tenant's book with all that this node knows of up to now.
pub(crate) fn load_current_book(ctx: &QueryContext) -> Result<Book> {
    let (quotas, tenant) = (Quotas::of(&ctx.database), ctx.identity.tenant);
    let (mut book, prices, ledger) =
        (Book::load(&ctx.snapshot)?, Prices::load(&ctx.meta, tenant)?, quotas.open_ledger(tenant));
    quotas.collect_usage(tenant);
    book.add_entries(ledger.list_missing(&ctx.snapshot), &prices);
    book.accrue_storage(&prices, ledger.now_us());
    Ok(book)
}

/// Empty for a session with claims, because its role's usage includes that of other customers.
fn find_own_role(ctx: &QueryContext) -> &str {
    if ctx.login().claims.is_empty() { &ctx.identity.role_name } else { "" }
}

fn build_usage(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (sees_all, own) = (may_see_all(ctx), find_own_role(ctx));
    let rows = load_current_book(ctx)?.list_open_rows().into_iter();
    relation.of(rows.filter(|row| sees_all || row[1].text() == Some(own)).map(Ok))
}

fn plan_usage(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    let Some(closed) = USAGE_TABLE.scan(ctx)? else { return Ok(None) };
    let visible = (!may_see_all(ctx)).then(|| col("role").eq(lit(find_own_role(ctx))));
    plan_stored_and_open(USAGE, closed, visible, build_usage(ctx, find_relation(USAGE)).map_err(to_datafusion)?)
        .map(Some)
}

/// The `visible` rows of a relation's table, and those that are not stored there yet.
pub(crate) fn plan_stored_and_open(
    name: &str,
    mut stored: LogicalPlanBuilder,
    visible: Option<Expr>,
    open: RecordBatch,
) -> PlanResult<LogicalPlan> {
    if let Some(visible) = visible {
        // No condition of the query gets below a limit, where its errors would reveal other rows.
        stored = stored.filter(visible)?.limit(0, Some(u32::MAX as usize))?;
    }
    let stored = stored.select(0..open.num_columns())?.build()?;
    let open = provider_as_source(Arc::new(MemTable::try_new(open.schema(), vec![vec![open]])?));
    LogicalPlanBuilder::scan(name, open, None)?.union(stored)?.build()
}

fn build_statements(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    if !may_see_all(ctx) {
        return relation.of([]);
    }
    let closed = list_closed_months(&ctx.snapshot)?.into_iter().map(|month| (month, true));
    let months = closed.chain(load_current_book(ctx)?.months.into_iter().map(|month| (month, false)));
    relation.of(months.flat_map(|((month, lines), is_closed)| {
        list_statement_rows(&month, &lines).into_iter().map(move |row| Ok([row, vec![is_closed.into()]].concat()))
    }))
}

fn plan_tenant_statements(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    ctx.mark_uncacheable();
    TENANT_STATEMENTS_TABLE.scan(ctx)?.filter(|_| ctx.identity.superuser).map(LogicalPlanBuilder::build).transpose()
}

fn build_prices(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (identity, mut rows) = (&ctx.identity, Vec::new());
    for tenant in ctx.meta.tenants.values() {
        if identity.superuser || tenant.id == identity.tenant && may_see_all(ctx) {
            rows.extend(Prices::load(&ctx.meta, tenant.id)?.list_current().map(|(item, price)| {
                let (unit, price) = (find_billing_unit(item).0, format_decimal((*price).into()));
                Ok(vec![(&tenant.name).into(), item.into(), unit.into(), price.into()])
            }));
        }
    }
    relation.of(rows)
}
