//! Describes a statement at its home, and plans it from that description.
//!
//! The home and its workers both plan through [`plan_text`], so that they find the same functions.

use sightline_context::login::Login;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use datafusion::catalog::TableProvider;
use datafusion::logical_expr::LogicalPlan;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use parking_lot::Mutex;
use sightline_context::catalog::by_oid::ByOid;
use sightline_context::database::{Database, Registered, SessionInfo, identity_of};
use sightline_context::memory::Owner;
use sightline_context::meter::ReadMeter;
use sightline_context::notify::NotifyState;
use sightline_context::query::{PlanScope, QueryContext};
use sightline_context::resolve::has_signed_names;
use sightline_context::session_handle::SessionHandle;
use sightline_context::settings::Settings;
use sightline_plan::distribute::{Source, optimize_plan};
use sightline_plan::refine::prepare;
use sightline_plan::{PlanCache, PlannerRuntime, plan_query};
use sightline_storage::cluster::{NodeId, Tenure};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::{self, Body};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{META_GROUP, RoleId, TableId, TenantId};
use sightline_types::sql_type::SqlType;
use tokio_util::sync::CancellationToken;

use crate::protocol::{Setting, Statement, TableRows, decode_values, encode_values, invalid_message};

/// A node that needs longer to apply the statement's snapshot declines.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// Planning a longer text moves the thread's other tasks away first.
const LONG_TEXT_BYTES: usize = 512;

/// Relations of files that the text need not open again, by their names.
pub(crate) type OpenedFiles = Vec<(String, Arc<dyn TableProvider>)>;

/// `source` is given if workers are to plan it.
pub(crate) fn describe_statement(
    ctx: &QueryContext,
    committed: &TenantSnapshot,
    source: Option<&Source>,
) -> Result<Statement> {
    static DEFAULTS: LazyLock<Settings> = LazyLock::new(Settings::default);
    let changed = ctx.settings.all().zip(DEFAULTS.all()).filter(|((_, value), (_, default))| value != default);
    Ok(Statement {
        text: source.map(|source| source.statement.text.clone()).unwrap_or_default(),
        parameter_types: source.iter().flat_map(|source| &source.types).map(SqlType::encode).collect(),
        parameters: encode_values(source.map_or(&[], |source| &source.parameters))?,
        tenant: ctx.identity.tenant.0,
        role: ctx.identity.role.0,
        pid: ctx.pid,
        now_us: ctx.now_us,
        settings: changed.map(|((s, value), _)| build_setting(s.name, value)).collect(),
        session_user: ctx.identity.session_user.clone(),
        custom_settings: ctx.settings.list_custom().map(|(name, value)| build_setting(name, value)).collect(),
        claims: ctx.login().claims.iter().map(|(name, value)| build_setting(name, value)).collect(),
        log_index: committed.logged().0,
        meta_version: ctx.meta.version,
        catalog_version: committed.catalog.version,
        login_role: ctx.limits.0.info.role.0,
        key: ctx.login().key.clone(),
        key_name: ctx.login().key_name.clone(),
    })
}

fn build_setting(name: &str, value: &str) -> Setting {
    Setting { name: name.to_owned(), value: value.to_owned() }
}

/// Plans the home's own statement as its workers will; none if it needs the session, or names that only this process knows.
pub(crate) async fn plan_at_home(
    ctx: &QueryContext,
    committed: &Arc<TenantSnapshot>,
    source: &Source,
    opened_files: OpenedFiles,
) -> Result<Option<LogicalPlan>> {
    if has_signed_names(&source.statement.text) {
        return Ok(None);
    }
    let parsed = parse_text(&ctx.database, &source.statement.text)?;
    let ctx = Arc::new(QueryContext {
        given: Vec::new(),
        done: None,
        opened_files,
        ..ctx.with_snapshot(committed.clone(), None)
    });
    plan_text(&ctx, &parsed, &source.types, source.parameters.clone()).await
}

/// Plans another node's statement; none if it has no text or needs the session.
pub(crate) async fn plan_on_worker(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    opened_files: OpenedFiles,
) -> Result<Option<LogicalPlan>> {
    if statement.text.is_empty() {
        return Ok(None);
    }
    let types = statement.parameter_types.iter().map(|name| SqlType::parse(name).ok_or_else(invalid_message));
    let types = types.collect::<Result<Vec<_>>>()?;
    let ctx = &Arc::new(QueryContext { opened_files, ..ctx.with_snapshot(ctx.snapshot.clone(), None) });
    plan_text(ctx, &*parse_text(&ctx.database, &statement.text)?, &types, decode_values(&statement.parameters)?).await
}

fn parse_text(database: &Database, text: &str) -> Result<Arc<parser::Statement>> {
    PlannerRuntime::of(database).texts.parse(text)?.pop().ok_or_else(invalid_message)
}

fn find_query(statement: &parser::Statement) -> Result<&ast::Query> {
    match &statement.body {
        Body::Query(query) => Ok(query),
        _ => Err(Error::unsupported("only queries are distributed")),
    }
}

async fn plan_text(
    ctx: &Arc<QueryContext>,
    statement: &parser::Statement,
    types: &[SqlType],
    parameters: Vec<ScalarValue>,
) -> Result<Option<LogicalPlan>> {
    let tracker = ctx.track_plan();
    let needs_session = || tracker.find_scope() == PlanScope::Session;
    let (query, cache) = (find_query(statement)?, PlanCache::of(statement));
    // A worker could find other values for a PIVOT, and so plan other columns.
    if sightline_plan::check_fixed_columns(query).is_err() {
        return Ok(None);
    }
    let declared = types.iter().cloned().map(Some).collect::<Vec<_>>();
    // A cached plan is optimised before its parameters are known, so a first plan must be made in that way too.
    cache.expect_again();
    let planned = cache.planned(ctx, query, &declared, || plan_query(ctx, query, &declared))?;
    if needs_session() {
        return Ok(None);
    }
    let plan = optimize_plan(ctx, planned, parameters).await?;
    let plan = prepare(ctx, &PlannerRuntime::of(&ctx.database).state(&ctx.settings).state, plan)?;
    Ok((!needs_session()).then_some(plan))
}

/// Returns the context of another node's statement, as soon as this node has all that it sees. An error is a reason to decline.
pub(crate) async fn join_statement(
    database: &Arc<Database>,
    statement: &Statement,
    home: NodeId,
    scans: &[TableRows],
) -> Result<Arc<QueryContext>> {
    let lagging = |_| Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "it lags behind");
    let caught_up = tokio::time::timeout(CATCH_UP_TIMEOUT, catch_up(database, statement, home, scans)).await;
    let ctx = open_context(database, caught_up.map_err(lagging)??, statement)?;
    ctx.limits.meter().renew_lease().await?;
    Ok(ctx)
}

async fn catch_up(
    database: &Database,
    statement: &Statement,
    home: NodeId,
    scans: &[TableRows],
) -> Result<Arc<TenantSnapshot>> {
    let engine = &database.engine;
    let tenant = TenantId(statement.tenant);
    if engine.meta().version < statement.meta_version {
        engine.barrier(&[META_GROUP]).await?;
    }
    if let Some(copies) = engine.copies() {
        let parts =
            scans.iter().flat_map(|scan| scan.parts.iter().map(|part| (TableId(scan.table), part.path.clone())));
        let parts = parts.collect();
        return copies.fetch_tenant(home, tenant, statement.catalog_version, parts).await;
    }
    if !engine.snapshot(tenant).is_ok_and(|snapshot| snapshot.index.0 >= statement.log_index) {
        engine.barrier(&[engine.group(tenant)?]).await?;
    }
    engine.snapshot(tenant)
}

/// The context of another node's statement. Its privileges come from the catalog, not from the request.
///
/// # Errors
/// 55000 if the tenant's catalog has changed since; 42704, 3D000.
fn open_context(
    database: &Arc<Database>,
    snapshot: Arc<TenantSnapshot>,
    statement: &Statement,
) -> Result<Arc<QueryContext>> {
    let (tenant, pid, meta) = (snapshot.tenant, statement.pid, database.engine.meta());
    if snapshot.catalog.version != statement.catalog_version {
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the catalog has changed"));
    }
    let mut identity = identity_of(&meta, &snapshot, RoleId(statement.role))?;
    identity.session_user.clone_from(&statement.session_user);
    let mut settings = Settings::default();
    statement.settings.iter().for_each(|setting| settings.force(&setting.name, setting.value.as_str()));
    for Setting { name, value } in &statement.custom_settings {
        settings.set(name, Some(std::slice::from_ref(value)))?;
    }
    let claims = statement.claims.iter().map(|claim| (claim.name.clone(), claim.value.clone())).collect();
    let info = SessionInfo {
        tenant,
        tenant_name: identity.tenant_name.clone(),
        role: identity.role,
        role_name: identity.role_name.clone(),
        superuser: identity.superuser,
        user: None,
        peer: None,
        connected_us: statement.now_us,
    };
    // The session is not registered and has no tenure: it is stopped by dropping its plan, and it never writes.
    let session = Registered {
        alert_rows: Mutex::default(),
        load_plans: Mutex::default(),
        transaction: Mutex::default(),
        snapshots: Mutex::default(),
        pid,
        secret: [0; 32],
        info,
        login: Arc::new(Login {
            claims,
            key: statement.key.clone(),
            key_name: statement.key_name.clone(),
            ..Login::default()
        }),
        running: Mutex::default(),
        settings: Mutex::default(),
        shown: Mutex::default(),
        progress: Mutex::default(),
        notices: Mutex::default(),
        voice: NotifyState::default(),
        inputs: Default::default(),
        trace: Default::default(),
        meter: Arc::default(),
        end: CancellationToken::new(),
        tenure: Tenure { group: database.engine.group(tenant)?, term: 0, closed: CancellationToken::new() },
    };
    session.meter.open_client_account(database, tenant, RoleId(statement.login_role), &session.login);
    Ok(Arc::new(QueryContext {
        database: database.clone(),
        memory: database.memory.statement(Owner::statement(pid, tenant, &meta, &settings)).with_meter(&session.meter),
        snapshot,
        meta,
        identity,
        settings: Arc::new(settings),
        pid,
        now_us: statement.now_us,
        limits: SessionHandle(Arc::new(session)),
        write_budget_bytes: 0,
        drawn: Arc::default(),
        long: statement.text.len() > LONG_TEXT_BYTES,
        written: None,
        given: Vec::new(),
        opened_files: Vec::new(),
        done: None,
        view_bytes: Arc::default(),
        timed: AtomicBool::new(false),
        by_oid: ByOid::default(),
    }))
}
