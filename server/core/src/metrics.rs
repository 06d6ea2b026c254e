//! `/metrics`: what the node counts, in Prometheus' text format, by tenant. Storage and sessions count for themselves;
//! the statements of the listeners are counted here.

pub mod cluster;
mod host;
mod jobs;
mod loaders;
pub mod requests;

use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_sql::database::Database;
use sightline_sql::live::LiveQueries;
use sightline_sql::session::Session;
use sightline_sql::watch::samples::Sample;
use sightline_storage::budget::Holder;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::error::Result;
use sightline_storage::ids::TenantId;
use sightline_storage::jobs::RunStatus;
use sightline_storage::metrics::TenantMetrics;
use sightline_storage::records::RecordKind;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use self::requests::RequestDurations;
use crate::readiness::Phase;

/// What the listeners did, by tenant. A tenant that was dropped is no longer shown.
#[derive(Debug, Default)]
pub struct Statements {
    tenants: Mutex<BTreeMap<TenantId, Arc<TenantStatements>>>,
    pub requests: RequestDurations,
}

/// What one tenant's clients did since the start.
#[derive(Debug, Default)]
pub struct TenantStatements {
    run: AtomicU64,
    failed: AtomicU64,
}

impl Statements {
    /// The counters of a tenant, for a connection to keep.
    pub fn of(&self, tenant: TenantId) -> Arc<TenantStatements> {
        Arc::clone(self.tenants.lock().entry(tenant).or_default())
    }

    /// Counts the statements of a request's session. Connections count their messages instead.
    pub fn observe(&self, mut session: Session) -> Session {
        let counters = self.of(session.identity.tenant);
        session.observe_statements(move |outcome| {
            counters.count_run();
            if outcome.is_err() {
                counters.count_failed();
            }
        });
        session
    }
}

impl TenantStatements {
    /// Counts a simple query, an Execute message, or a statement of a request.
    pub fn count_run(&self) {
        self.run.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts an error that a client is sent.
    pub fn count_failed(&self) {
        self.failed.fetch_add(1, Ordering::Relaxed);
    }
}

/// The metrics page. There is no database while the node starts.
pub fn render(phase: Phase, statements: &Statements, database: Option<&Arc<Database>>) -> String {
    page(Page::default(), phase, statements, database).text
}

/// The metrics page with the sum over all tenants in place of each tenant's samples.
pub fn render_totals(phase: Phase, statements: &Statements, database: Option<&Arc<Database>>) -> String {
    page(Page { totals_only: true, ..Page::default() }, phase, statements, database).text
}

/// Samples the metrics so often, if at all, until it is told to stop.
///
/// # Errors
/// None: what goes wrong is in the log.
#[boxed]
pub async fn sample_every(
    interval: Option<Duration>,
    database: Arc<Database>,
    statements: Arc<Statements>,
    stop: CancellationToken,
) -> Result<()> {
    let sampling = async {
        while let Some(interval) = interval {
            tokio::time::sleep(interval).await;
            sample(&database, &statements).await;
        }
    };
    stop.run_until_cancelled(sampling).await;
    Ok(())
}

/// Writes what the page shows to `sys.metrics` of the default tenant.
#[boxed]
pub async fn sample(database: &Arc<Database>, statements: &Statements) {
    /// The hot tier may be full while the bucket is away: a start does not wait for that.
    const PATIENCE: Duration = Duration::from_secs(1);
    let Some(tenant) = database.engine.meta().tenants.get(DEFAULT_TENANT).cloned() else { return };
    let samples = page(Page::default(), Phase::Serving, statements, Some(database)).samples;
    match tokio::time::timeout(PATIENCE, cluster::store_samples(database, &tenant, samples)).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => warn!(%error, "metrics were not sampled"),
        Err(_) => warn!("metrics were not sampled in time"),
    }
}

fn page(mut page: Page, phase: Phase, statements: &Statements, database: Option<&Arc<Database>>) -> Page {
    let clustered = database.filter(|database| database.engine.is_clustered());
    let cluster = clustered.map(|database| (database.engine.node(), database.cluster_status()));
    page.node = cluster.as_ref().map(|(node, _)| node.to_string());
    let is_ready = phase == Phase::Serving && cluster.as_ref().is_none_or(|(_, status)| status.unready.is_none());
    page.family("sightline_build_info", "gauge", "Always 1; the version is a label.");
    page.sample("sightline_build_info", &[("version", env!("CARGO_PKG_VERSION"))], 1);
    page.family("sightline_ready", "gauge", "1 while clients are served.");
    page.sample("sightline_ready", &[], u8::from(is_ready));
    process(&mut page);
    host::write_metrics(&mut page);
    statements.requests.write_metrics(&mut page);
    let help = "Log lines that could not be written to log_file.";
    page.single("sightline_log_file_dropped_lines_total", "counter", help, crate::logging::count_dropped_lines());
    if let Some(database) = database {
        let meta = database.engine.meta();
        let names = meta.tenants.iter().map(|(name, tenant)| (tenant.id, name.as_str())).collect();
        sessions(&mut page, database, &names);
        statements_run(&mut page, statements, &names);
        storage(&mut page, database, &names);
        memory(&mut page, database);
        load(&mut page, database);
        write_latencies(&mut page, database);
        write_trace_metrics(&mut page, database);
        write_usage(&mut page, database, &names);
        write_backup_metrics(&mut page, database);
        write_erasure_metrics(&mut page, database);
        write_audit_metrics(&mut page, database);
        write_live_metrics(&mut page, database, &names);
        jobs::write_metrics(&mut page, database, &names);
        loaders::write_metrics(&mut page, database, &names);
        page.family("sightline_pushed_rows_total", "counter", "Pushed rows, by protocol and outcome.");
        for (protocol, outcome, count) in sightline_push::count_pushed_rows(database) {
            page.sample("sightline_pushed_rows_total", &[("protocol", protocol), ("outcome", outcome)], count);
        }
        page.family("sightline_logins_total", "counter", "Credentials of connections and requests, by outcome.");
        for (outcome, count) in sightline_auth::metrics::count_logins(database) {
            page.sample("sightline_logins_total", &[("outcome", outcome)], count);
        }
    }
    if let Some((node, status)) = cluster.as_ref().filter(|(node, _)| !node.is_compute()) {
        cluster::write_metrics(&mut page, status, *node);
    }
    if let Some(database) = clustered {
        cluster::write_fragment_metrics(&mut page, database);
    }
    page
}

fn write_usage(page: &mut Page, database: &Database, names: &Names<'_>) {
    for family in sightline_quotas::list_metrics(database) {
        page.family(&family.name, "counter", &family.help);
        let samples = family.samples.iter().filter_map(|(tenant, value)| Some((*names.get(tenant)?, *value)));
        page.tenant_samples(&family.name, samples);
    }
}

/// Time of statements, room on the disk, and what waits.
fn load(page: &mut Page, database: &Database) {
    let (ended, took) = database.statements_ended();
    page.family("sightline_statement_seconds", "summary", "How long statements of clients took.");
    page.sample("sightline_statement_seconds_sum", &[], took.as_secs_f64());
    page.sample("sightline_statement_seconds_count", &[], ended);
    if let Some((used, all)) = database.engine.disk_bytes() {
        page.single("sightline_disk_bytes", "gauge", "Size of the data directory's file system.", all);
        page.single("sightline_disk_used_bytes", "gauge", "How much of it cannot be written any more.", used);
    }
    let (mut runs, mut notifications) = (0, 0);
    for (_, snapshot) in crate::homes::list_tenants_at_home(database) {
        runs += snapshot.jobs.values().flat_map(|job| job.live()).filter(|run| run.status == RunStatus::Queued).count();
        let channels = snapshot.records.objects(RecordKind::Notification);
        notifications += channels.flat_map(|channel| snapshot.records.of(RecordKind::Notification, channel)).count();
    }
    page.single("sightline_runs_queued", "gauge", "Runs of schedules, alerts and refreshes that wait.", runs);
    page.single("sightline_notifications_queued", "gauge", "Notifications that are not delivered yet.", notifications);
    let tasks = sightline_endpoints::task::count_running(database);
    page.single("sightline_tasks_running", "gauge", "HTTP requests that run in the background.", tasks);
}

fn write_latencies(page: &mut Page, database: &Database) {
    let name = "sightline_statement_duration_seconds";
    page.family(name, "histogram", "Time from the start of a client's statement to its last row or its error.");
    for (kind, histogram) in database.latencies.list_statements() {
        page.histogram(name, &[("kind", kind)], &histogram.list_buckets(), histogram.sum());
    }
    let (name, commits) = ("sightline_commit_duration_seconds", &database.latencies.commits);
    page.family(name, "histogram", "Time to commit a transaction that writes, including its replication.");
    page.histogram(name, &[], &commits.list_buckets(), commits.sum());
}

fn write_trace_metrics(page: &mut Page, database: &Database) {
    if database.tracer.is_enabled() {
        let (exported, dropped) = database.tracer.count_spans();
        page.single("sightline_trace_spans_exported_total", "counter", "Spans that the collector accepted.", exported);
        let help = "Spans that did not fit into the queue, or that the collector did not accept.";
        page.single("sightline_trace_spans_dropped_total", "counter", help, dropped);
    }
}

fn write_live_metrics(page: &mut Page, database: &Database, names: &Names<'_>) {
    let live = database.extension::<LiveQueries>();
    let totals = [
        ("sightline_websocket_connections", "gauge", "Open WebSocket connections.", &live.sockets),
        ("sightline_live_query_runs_total", "counter", "Runs of subscriptions.", &live.runs),
        (
            "sightline_live_query_updates_total",
            "counter",
            "Runs of subscriptions whose result was sent.",
            &live.updates,
        ),
    ];
    for (name, kind, help, value) in totals {
        page.single(name, kind, help, value.load(Ordering::Relaxed));
    }
    let drawings = sightline_sql::chart::count_drawings();
    page.single(
        "sightline_chart_drawings_total",
        "counter",
        "Charts that were drawn, not taken from a cache.",
        drawings,
    );
    let counts = live.list().into_iter().fold(BTreeMap::<_, u64>::new(), |mut counts, query| {
        *counts.entry(query.session.tenant).or_default() += 1;
        counts
    });
    page.family("sightline_live_queries", "gauge", "Open subscriptions of WebSocket clients.");
    let samples = names.iter().map(|(tenant, name)| (*name, counts.get(tenant).copied().unwrap_or(0)));
    page.tenant_samples("sightline_live_queries", samples);
}

fn write_audit_metrics(page: &mut Page, database: &Database) {
    let (queued, dropped) = (database.audit.count_bytes(), database.audit.count_dropped());
    page.single("sightline_audit_queued_bytes", "gauge", "Bytes of audit events that wait to be written.", queued);
    page.single("sightline_audit_dropped_total", "counter", "Audit events that did not fit into the queue.", dropped);
}

fn write_backup_metrics(page: &mut Page, database: &Database) {
    let sightline_backup::Metrics { written_bytes, failures, gaps, lag_seconds } =
        sightline_backup::collect_metrics(database);
    let counters = [
        ("sightline_backup_written_bytes_total", "Bytes of data written to backups and archives.", written_bytes),
        ("sightline_backup_failures_total", "BACKUP statements and attempts to archive that failed.", failures),
        ("sightline_archive_gaps_total", "Times that an archive fell too far behind and needed a new base.", gaps),
    ];
    counters.into_iter().for_each(|(name, help, value)| page.single(name, "counter", help, value));
    page.single("sightline_archive_lag_seconds", "gauge", "The largest lag among this node's archives.", lag_seconds);
}

fn write_erasure_metrics(page: &mut Page, database: &Database) {
    let sightline_erasure::Metrics { pending, age_seconds } = sightline_erasure::collect_metrics(database);
    page.single("sightline_erasures_pending", "gauge", "Erasures in this node's tenants that are not done.", pending);
    page.single("sightline_erasure_age_seconds", "gauge", "The age of the oldest of these erasures.", age_seconds);
}

/// What the kernel says of this process.
fn process(page: &mut Page) {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    if let Some(bytes) = resident_bytes(&status) {
        page.family("process_resident_memory_bytes", "gauge", "Resident memory size in bytes.");
        page.sample("process_resident_memory_bytes", &[], bytes);
    }
    if let Ok(open) = std::fs::read_dir("/proc/self/fd") {
        page.family("process_open_fds", "gauge", "Number of open file descriptors.");
        page.sample("process_open_fds", &[], open.count());
    }
    let numbers =
        |text: &str| text.split_whitespace().map(|n| n.parse::<u64>().unwrap_or_default()).collect::<Vec<_>>();
    // proc_pid_stat(5): behind the name, utime and stime are the 12th and 13th, in hundredths of a second.
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    if let Some([user, system]) = numbers(stat.rsplit(')').next().unwrap_or_default()).get(11..13) {
        page.single(
            "process_cpu_seconds_total",
            "counter",
            "Total user and system CPU time spent in seconds.",
            (user + system) as f64 / 100.0,
        );
    }
    // The 20th field after the name is the start, in hundredths of a second since the boot.
    let started = numbers(stat.rsplit(')').next().unwrap_or_default()).get(19).copied();
    let system = std::fs::read_to_string("/proc/stat").unwrap_or_default();
    let booted = system.lines().find_map(|line| line.strip_prefix("btime ")?.trim().parse::<u64>().ok());
    if let Some((started, booted)) = started.zip(booted) {
        let help = "Start time of the process since unix epoch in seconds.";
        page.single("process_start_time_seconds", "gauge", help, booted + started / 100);
    }
    if let Ok(limit) = rlimit::Resource::NOFILE.get_soft() {
        page.single("process_max_fds", "gauge", "Maximum number of open file descriptors.", limit);
    }
    let devices = std::fs::read_to_string("/proc/self/net/dev").unwrap_or_default();
    let total = |place: usize| {
        devices.lines().filter_map(|line| numbers(line.split_once(':')?.1).get(place).copied()).sum::<u64>()
    };
    page.single(
        "process_network_receive_bytes_total",
        "counter",
        "Bytes received in the process's network namespace.",
        total(0),
    );
    page.single(
        "process_network_transmit_bytes_total",
        "counter",
        "Bytes sent in the process's network namespace.",
        total(8),
    );
}

/// `VmRSS` of `/proc/self/status`, in bytes.
fn resident_bytes(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

fn sessions(page: &mut Page, database: &Arc<Database>, names: &Names<'_>) {
    page.family("sightline_connections_max", "gauge", "The most client connections, of all tenants together.");
    page.sample("sightline_connections_max", &[], database.configuration.limits.max_connections());
    let mut by_tenant: BTreeMap<String, (u64, u64)> = names.values().map(|name| (name.to_string(), (0, 0))).collect();
    for session in database.activity() {
        let (connected, active) = by_tenant.entry(session.info.tenant_name).or_default();
        *connected += 1;
        *active += u64::from(session.state == "active");
    }
    page.family("sightline_connections", "gauge", "Client connections.");
    page.tenant_samples("sightline_connections", by_tenant.iter().map(|(tenant, counts)| (tenant.as_str(), counts.0)));
    page.family("sightline_statements_running", "gauge", "Statements that run now.");
    page.tenant_samples(
        "sightline_statements_running",
        by_tenant.iter().map(|(tenant, counts)| (tenant.as_str(), counts.1)),
    );
}

/// The names of tenants. One that was dropped meanwhile has none any more.
type Names<'a> = BTreeMap<TenantId, &'a str>;

/// A value that each tenant has: its name, what it is, and where it stands.
type Gauge = (&'static str, &'static str, fn(&TenantMetrics) -> u64);

fn statements_run(page: &mut Page, statements: &Statements, names: &Names<'_>) {
    let counted = {
        let mut counted = statements.tenants.lock();
        // What a dropped tenant counted is forgotten; connections that still have it keep their own.
        counted.retain(|id, _| names.contains_key(id));
        counted.clone()
    };
    let mut family = |name, help, counter: fn(&TenantStatements) -> &AtomicU64| {
        page.family(name, "counter", help);
        let samples =
            counted.iter().filter_map(|(id, tenant)| Some((*names.get(id)?, counter(tenant).load(Ordering::Relaxed))));
        page.tenant_samples(name, samples);
    };
    family("sightline_statements_total", "Queries, Execute messages and statements of requests.", |tenant| &tenant.run);
    family("sightline_statement_errors_total", "Errors that clients were sent.", |tenant| &tenant.failed);
}

fn storage(page: &mut Page, database: &Arc<Database>, names: &Names<'_>) {
    let (metrics, integrity) = (database.engine.metrics(), database.engine.report_integrity());
    let counters = [
        ("sightline_log_entries_total", "Entries written to the log.", metrics.log_entries),
        ("sightline_log_syncs_total", "Writes of the log, each with one sync.", metrics.log_syncs),
        ("sightline_log_bytes_total", "Bytes written to the log.", metrics.log_bytes),
        ("sightline_commands_total", "Commands applied or refused.", metrics.commands),
        ("sightline_flushes_total", "Tables written out to parts.", metrics.flushes),
        ("sightline_flush_errors_total", "Flushes that failed and are tried again.", metrics.flush_errors),
        ("sightline_maintenance_total", "Groups of parts written anew or dropped.", metrics.compactions),
        (
            "sightline_maintenance_errors_total",
            "Maintenance that failed and is tried again.",
            metrics.compaction_errors,
        ),
        ("sightline_maintenance_bytes_total", "Bytes of the parts that went by it.", metrics.compacted_bytes),
        ("sightline_write_waits_total", "Writes that waited for a flush.", metrics.waits),
        ("sightline_scrubbed_bytes_total", "Bytes of the parts that the scrub has checked.", integrity.scrubbed_bytes),
        ("sightline_repaired_parts_total", "Damaged parts that became intact again.", integrity.repaired_parts),
    ];
    for (name, help, value) in counters {
        page.family(name, "counter", help);
        page.sample(name, &[], value);
    }
    page.family("sightline_damaged_parts", "gauge", "Parts that failed a check and are not repaired.");
    page.sample("sightline_damaged_parts", &[], integrity.damaged_parts);
    objects(page, database);
    page.family("sightline_writable", "gauge", "0 once the log has failed: nothing can be written until a restart.");
    page.sample("sightline_writable", &[], u8::from(database.engine.is_writable()));
    let gauges: [Gauge; 5] = [
        ("sightline_hot_rows", "Rows that are not in parts yet.", |tenant| tenant.hot_rows),
        ("sightline_hot_bytes", "Memory that those rows hold.", |tenant| tenant.hot_bytes),
        ("sightline_parts", "Parquet parts.", |tenant| tenant.parts),
        ("sightline_part_bytes", "Bytes of those parts.", |tenant| tenant.cold_bytes),
        ("sightline_encryption_pending_parts", "Parts that are plain or have an outdated key.", |tenant| {
            tenant.parts_without_current_key
        }),
    ];
    let is_shown = |(name, ..): &Gauge| database.engine.encryption().is_some() || !name.contains("encryption");
    for (name, help, value) in gauges.into_iter().filter(is_shown) {
        page.family(name, "gauge", help);
        page.tenant_samples(name, metrics.tenants.iter().filter_map(|t| Some((*names.get(&t.tenant)?, value(t)))));
    }
}

fn memory(page: &mut Page, database: &Arc<Database>) {
    let budget = database.engine.memory();
    page.family("sightline_memory_limit_bytes", "gauge", "The setting memory_limit.");
    page.sample("sightline_memory_limit_bytes", &[], budget.limit());
    page.family(
        "sightline_memory_bytes",
        "gauge",
        "Memory that is counted against memory_limit, by what it is held for.",
    );
    for holder in Holder::ALL {
        page.sample("sightline_memory_bytes", &[("holder", holder.name())], budget.held(holder));
    }
    page.family("sightline_memory_refused_total", "counter", "Requests for memory that were refused.");
    page.sample("sightline_memory_refused_total", &[], budget.refused());
    let columns = database.engine.columns().counts();
    page.family("sightline_column_cache_hits_total", "counter", "Parts read from decoded columns in memory.");
    page.sample("sightline_column_cache_hits_total", &[], columns.hits);
    page.family("sightline_column_cache_misses_total", "counter", "Parts read from Parquet.");
    page.sample("sightline_column_cache_misses_total", &[], columns.misses);
    page.family("sightline_result_cache_hits_total", "counter", "Queries answered by a result that was kept.");
    page.sample("sightline_result_cache_hits_total", &[], database.plan.result_hits());
    let (shared, direct) = (&database.plan.shared_queries, &database.plan.direct_queries);
    page.family(
        "sightline_shared_plan_queries_total",
        "counter",
        "Queries that used the plan of a text with other literals.",
    );
    page.sample("sightline_shared_plan_queries_total", &[], shared.load(Ordering::Relaxed));
    page.family("sightline_direct_queries_total", "counter", "Small queries that ran without physical planning.");
    page.sample("sightline_direct_queries_total", &[], direct.load(Ordering::Relaxed));
    page.family("sightline_index_searches_total", "counter", "Searches that an index answered.");
    page.sample("sightline_index_searches_total", &[], database.engine.indexes().count_searches());
    page.family("sightline_spilled_bytes", "gauge", "Bytes of the temporary files of running statements.");
    page.sample("sightline_spilled_bytes", &[], database.spilled_bytes());
}

/// The bucket that parts lie in, if they lie in one.
fn objects(page: &mut Page, database: &Arc<Database>) {
    let Some(traffic) = database.engine.traffic() else { return };
    let cache = database.engine.part_cache().unwrap_or_default();
    let away = traffic.away.map_or(0, |away| away.as_secs().max(1));
    let families = [
        (
            "sightline_objects_requests_total",
            "counter",
            "Requests to object storage, repeats included.",
            traffic.requests,
        ),
        (
            "sightline_objects_errors_total",
            "counter",
            "Requests without an answer, or with 5xx, 408 or 429.",
            traffic.errors,
        ),
        (
            "sightline_objects_repeats_total",
            "counter",
            "Requests that were sent again after an error.",
            traffic.repeats,
        ),
        ("sightline_objects_sent_bytes_total", "counter", "Bytes sent to object storage.", traffic.bytes_sent),
        (
            "sightline_objects_received_bytes_total",
            "counter",
            "Bytes that object storage sent.",
            traffic.bytes_received,
        ),
        ("sightline_objects_away_seconds", "gauge", "How long object storage has not answered; 0 while it does.", away),
        ("sightline_part_cache_hits_total", "counter", "Blocks of parts read from the local disk.", cache.hits),
        ("sightline_part_cache_misses_total", "counter", "Blocks of parts that had to be fetched.", cache.misses),
        ("sightline_part_cache_bytes", "gauge", "Bytes of blocks on the local disk.", cache.bytes),
        ("sightline_part_cache_max_bytes", "gauge", "The limit of those bytes.", cache.bytes_max),
    ];
    for (name, kind, help, value) in families {
        page.family(name, kind, help);
        page.sample(name, &[], value);
    }
}

/// The text of a page as it grows.
#[derive(Default)]
struct Page {
    text: String,
    samples: Vec<Sample>,
    totals_only: bool,
    /// In a cluster, the label `node` of every sample.
    node: Option<String>,
}

impl Page {
    /// Opens a family of samples; `kind` is its Prometheus type.
    fn family(&mut self, name: &str, kind: &str, help: &str) {
        self.line(format_args!("# HELP {name} {help}"));
        self.line(format_args!("# TYPE {name} {kind}"));
    }

    /// A family of one sample.
    fn single(&mut self, name: &str, kind: &str, help: &str, value: impl Display) {
        self.family(name, kind, help);
        self.sample(name, &[], value);
    }

    fn tenant_samples<'a>(&mut self, name: &str, samples: impl Iterator<Item = (&'a str, u64)>) {
        if self.totals_only {
            self.sample(name, &[], samples.map(|(_, value)| value).sum::<u64>());
        } else {
            samples.for_each(|(tenant, value)| self.sample(name, &[("tenant", tenant)], value));
        }
    }

    /// One series of a histogram. Its buckets stay out of `sys.metrics`, whose rows they would multiply.
    fn histogram(&mut self, name: &str, labels: &[(&str, &str)], buckets: &[(f64, u64)], sum: Duration) {
        let bucket = format!("{name}_bucket");
        for (bound, count) in buckets {
            let bound = if bound.is_finite() { bound.to_string() } else { "+Inf".to_owned() };
            self.write_sample(&bucket, &[labels, &[("le", &bound)]].concat(), count);
        }
        self.sample(&format!("{name}_sum"), labels, sum.as_secs_f64());
        self.sample(&format!("{name}_count"), labels, buckets.last().map_or(0, |(_, count)| *count));
    }

    fn sample(&mut self, name: &str, labels: &[(&str, &str)], value: impl Display) {
        self.samples.push(Sample {
            name: name.to_string(),
            labels: self.add_node(labels).map(|(key, value)| (key.to_string(), value.to_string())).collect(),
            value: value.to_string().parse().unwrap_or(f64::NAN),
        });
        self.write_sample(name, labels, value);
    }

    fn write_sample(&mut self, name: &str, labels: &[(&str, &str)], value: impl Display) {
        let labels: Vec<_> = self.add_node(labels).map(|(key, value)| format!("{key}=\"{}\"", escape(value))).collect();
        let labels = if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        self.line(format_args!("{name}{labels} {value}"));
    }

    fn add_node<'a>(&'a self, labels: &'a [(&'a str, &'a str)]) -> impl Iterator<Item = (&'a str, &'a str)> {
        labels.iter().copied().chain(self.node.as_deref().map(|node| ("node", node)))
    }

    fn line(&mut self, line: std::fmt::Arguments<'_>) {
        writeln!(self.text, "{line}").expect("writing to a String cannot fail");
    }
}

/// A label's value as the format wants it: a tenant's name may hold anything.
fn escape(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_escaped() {
        let mut page = Page::default();
        page.sample("x", &[("tenant", "a\"b\\c\n"), ("k", "v")], 7);
        assert_eq!(page.text, "x{tenant=\"a\\\"b\\\\c\\n\",k=\"v\"} 7\n");
    }

    #[test]
    fn every_sample_has_a_family() {
        let text = render(Phase::Starting, &Statements::default(), None);
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let name = line.split(['{', ' ']).next().unwrap();
            assert!(text.contains(&format!("# TYPE {name} ")), "{line}");
        }
        assert!(text.contains("sightline_ready 0\n"));
    }

    #[test]
    fn resident_bytes_of_status() {
        assert_eq!(resident_bytes("Name:\tx\nVmRSS:\t    12 kB\n"), Some(12 * 1024));
    }
}
