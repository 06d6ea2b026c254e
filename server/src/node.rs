//! A node: everything that runs, started in one visible order and stopped in reverse.
//!
//! 1. the ports are bound, so that a start that cannot succeed fails before a long replay;
//! 2. HTTP answers: `/health` 200, `/ready` 503;
//! 3. a new node of a cluster joins; storage opens: the lock on the directory, the log's replay, the background flush;
//!    the stored settings are read, and storage opens again if they change its sizes;
//! 4. the database: memory, caches, functions, sessions; in a cluster, replication;
//! 5. what runs by itself begins, and what a crash has left of it;
//! 6. PostgreSQL clients are let in, `/ready` turns 200, and one line on standard output says so.

use std::net::SocketAddr;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use sightline_auth::network::NetworkOptions;
use sightline_auth::sessions::Lifetimes;
use sightline_context::secret_key::SecretKey;
use sightline_encryption::Keyring;
use sightline_macros::boxed;
use sightline_replication::Cluster;
pub use sightline_server_core::VERSION;
use sightline_server_core::authenticate::Door;
use sightline_server_core::config::Config;
use sightline_server_core::readiness::Phase;
use sightline_server_core::relay::Relay;
use sightline_server_core::{authenticate, config, logging, metrics, secret_key, tls};
use sightline_server_http::caller::Open;
use sightline_server_http::router::Shared;
use sightline_server_http::stop::end_requests;
use sightline_server_http::upload::Uploads;
use sightline_server_live as live;
use sightline_sql::database::{Database, DatabaseOptions, QueueOptions};
use sightline_sql::files::S3Files;
use sightline_storage::encryption::Key;
use sightline_storage::engine::{Engine, Options};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::cluster::compute::ComputeNode;
use crate::cluster::startup::Membership;
use crate::http_ports::HttpPorts;
use crate::interfaces::{build_router, start_relays};
use crate::outbound::Outbound;
use crate::pg::listen::{LoginOptions, PgOptions, serve_with};
use crate::running_config::{Consumers, RunningConfig, update_log_level};
use crate::service::Service;
use crate::signals::{Running, run_until_signal};
use crate::{jobs, master_keys, telemetry, test_overrides};

/// Connections the kernel queues for us while we are busy accepting: a pool of clients starts all at once.
const BACKLOG: u32 = 1024;

/// A running node. Dropping it leaves its tasks running: call [`Node::stop`].
pub struct Node {
    pub pg_address: SocketAddr,
    pub http_address: SocketAddr,
    pub flight_address: Option<SocketAddr>,
    pub database: Arc<Database>,
    engine: Arc<Engine>,
    cluster: Option<(Arc<Cluster>, Arc<Relay>)>,
    shared: Arc<Shared>,
    jobs: Service,
    outbox: Service,
    sampler: Service,
    recorder: Service,
    archiver: Service,
    eraser: Service,
    mover: Service,
    revoker: Service,
    auditor: Service,
    exporter: Service,
    configurator: Service,
    pg: Service,
    http: Service,
}

/// Runs a node until SIGTERM or SIGINT: what `sightline serve` does. SIGHUP reloads its configuration.
///
/// # Errors
/// Those of [`start`], and of a stop that could not close its files.
#[boxed]
pub async fn run(config: Config) -> Result<()> {
    let _log = logging::start_with(&config)?;
    match config.compute {
        true => Box::pin(run_until_signal(ComputeNode::start(config))).await,
        false => Box::pin(run_until_signal(start(config))).await,
    }
}

impl Running for Node {
    fn database(&self) -> &Database {
        &self.database
    }

    fn describe_start(&self, is_terminal: bool) -> String {
        // Scripts expect exactly one line, and find the address in the log.
        let console = format!("\nconsole: http://{}{}", self.http_address, sightline_server_console::PATH);
        self.ready_line() + if is_terminal { &console } else { "" }
    }

    async fn stop(self) -> Result<()> {
        Node::stop(self).await
    }
}

/// Builds and starts everything. Ports may be 0: the node tells the real ones.
///
/// # Errors
/// 58030 naming the address if a port cannot be had, 55006 if another process has the directory, and what
/// [`Engine::open`] says of a damaged or full one.
#[boxed]
pub async fn start(config: Config) -> Result<Node> {
    warn_of(&config);
    let zones = sightline_types::zone::load_rules(config.timezone_dir.as_deref())?;
    info!(version = zones, "time zone rules");
    let network = NetworkOptions::load(config.geoip_file.as_deref(), &config.network_policy_bypass)?;
    let signer = authenticate::load_signer(config.jwt_key_file.as_deref())?;
    let pg_socket = bind(config.pg_listen, "pg_listen")?;
    let http_socket = bind(config.http_listen, "http_listen")?;
    let flight_socket =
        config.flight_listen.map(|address| listen(bind(address, "flight_listen")?, "flight_listen")).transpose()?;
    let flight_address = flight_socket.as_ref().map(TcpListener::local_addr).transpose()?;
    let HttpPorts { shared, address: http_address, edge, tls: http_tls, service: http } =
        HttpPorts::start(&config, http_socket, flight_socket, build_router)?;

    let opened = Box::pin(open(&config)).await;
    let own_config = config;
    let Opened { engine, database, keyring, membership, config } = match opened {
        Ok(opened) => opened,
        Err(e) => {
            http.stop("http").await;
            return Err(e);
        }
    };
    let outbound = Outbound::allowing(&config.outbound_allow);
    network.install(&database);
    sightline_auth::oidc::install_transport(&database, Arc::new(outbound.clone()));
    sightline_foreign::install_network(&database, Arc::new(outbound.clone()));
    shared.database.get_or_init(|| Arc::clone(&database));

    let prepared = tls::acceptor(&config).and_then(|tls| {
        http_tls.send_replace(tls::build_http_acceptor(&config)?);
        let pg_listener = listen(pg_socket, "pg_listen")?;
        let uploads =
            Uploads::new(&config.data_dir, config.http_upload_max)?.with_encryption(engine.encryption().cloned());
        let cluster = membership.map(|membership| membership.start(&database, &config, &keyring)).transpose()?;
        Ok((tls, pg_listener, uploads, cluster))
    });
    let (tls, pg_listener, uploads, cluster) = match prepared {
        Ok(prepared) => prepared,
        Err(e) => {
            http.stop("http").await;
            // What was opened is durable as it is; the error that the caller needs is the first.
            drop(engine.close().await);
            return Err(e);
        }
    };
    let pg_address = pg_listener.local_addr()?;
    let lifetimes = Lifetimes { access: config.access_token_lifetime, session: config.session_lifetime };
    // One count of wrong passwords for all listeners.
    let door = Door::with_key(config.trust_remote, keyring.current.reveal()).with_tokens(signer, lifetimes);
    master_keys::enable_rotation(&database, &config, keyring, cluster.as_ref().map(|(cluster, _)| cluster));
    let (require_tls, timeout) = (config.require_tls, config.authentication_timeout);
    let (logins, login_options) = watch::channel(LoginOptions { tls: tls.clone(), require_tls, timeout });
    let consumers = Consumers { shared: Arc::downgrade(&shared), edge, http_tls, logins };
    live::configure(&shared, &config);
    let running = RunningConfig::new(own_config, config.clone(), consumers);
    sightline_config::attach_node(&database, Arc::<RunningConfig>::clone(&running));
    let options = PgOptions {
        door,
        tls,
        // Sessions take these two from the running configuration.
        statement_timeout: None,
        log_min_duration_statement: None,
        authentication_timeout: config.authentication_timeout,
        statements: Arc::clone(&shared.statements),
    };
    let exporter = Service::start(|stop| telemetry::export::start(&config, &database, outbound.clone(), stop));
    let relay = cluster.as_ref().map(|(_, relay)| Arc::clone(relay));
    if let Some(relay) = &relay {
        start_relays(&shared, relay);
    }
    shared.open.get_or_init(|| Open { door: options.door.clone(), defaults: options.defaults(), uploads });
    let statements = Arc::clone(&shared.statements);
    if config.metrics_interval.is_some() && cluster.is_none() {
        // The first makes its table, which would fail a client's transaction that defines something just then.
        metrics::sample(&database, &statements).await;
    }
    let (configured, directory) = (Arc::clone(&database), config.data_dir.clone());
    let configurator = Service::start(|stop| async move {
        let rotations = sightline_encryption::follow_rotations(&configured);
        let resets = Box::pin(crate::password_reset::follow_requests(&configured, directory));
        let changes = sightline_config::follow_changes(&configured);
        stop.run_until_cancelled(futures::future::join3(changes, rotations, resets)).await;
        Ok(())
    });
    let sampled = Arc::clone(&database);
    let sample =
        move |interval, stop| metrics::sample_every(interval, Arc::clone(&sampled), Arc::clone(&statements), stop);
    let sampler = Service::start(|stop| Arc::clone(&running).run_at_interval(|c| c.metrics_interval, stop, sample));
    let recorded = Arc::clone(&database);
    let record = move |interval, stop| record_usage(Arc::clone(&recorded), interval, stop);
    let recorder = Service::start(|stop| running.run_at_interval(|c| c.usage_interval, stop, record));
    let outbox = Service::start(|stop| jobs::outbox::serve(Arc::clone(&database), outbound.clone(), stop));
    let jobs = Service::start(|stop| jobs::serve(Arc::clone(&database), outbound, stop));
    let archiver = Service::start(|stop| sightline_backup::run_archives(Arc::clone(&database), stop));
    let eraser = Service::start(|stop| sightline_erasure::run_erasures(Arc::clone(&database), stop));
    let peers = relay.as_ref().map(|relay| relay.peers().clone());
    let mover = Service::start(|stop| crate::cluster::moves::run_moves(Arc::clone(&database), peers, stop));
    let auditor = Service::start(|stop| sightline_audit::run_writer(Arc::clone(&database), stop));
    let revoker = Service::start(|stop| authenticate::revocation::watch(Arc::clone(&database), stop));
    let served = Arc::clone(&database);
    let pg = Service::start(|stop| serve_with(pg_listener, served, stop, options, relay, login_options));
    shared.readiness.set(Phase::Serving);
    let console = format!("http://{http_address}{}", sightline_server_console::PATH);
    info!(%pg_address, %http_address, %console, data_dir = %config.data_dir.display(), version = VERSION, "ready");
    Ok(Node {
        pg_address,
        http_address,
        flight_address,
        database,
        engine,
        cluster,
        shared,
        jobs,
        outbox,
        sampler,
        recorder,
        archiver,
        eraser,
        mover,
        revoker,
        auditor,
        exporter,
        configurator,
        pg,
        http,
    })
}

impl Node {
    /// Stops everything, last started first. Statements that run are cancelled, sessions end with 57P01; what was
    /// acknowledged is durable already. A node of a cluster first hands its groups over, while it still serves clients.
    ///
    /// # Errors
    /// From closing the files.
    #[boxed]
    pub async fn stop(self) -> Result<()> {
        let Node {
            pg_address: _,
            http_address: _,
            flight_address: _,
            database,
            engine,
            cluster,
            shared,
            jobs,
            outbox,
            sampler,
            recorder,
            archiver,
            eraser,
            mover,
            revoker,
            auditor,
            exporter,
            configurator,
            pg,
            http,
        } = self;
        shared.readiness.set(Phase::Stopping);
        if let Some((cluster, _)) = &cluster {
            Box::pin(cluster.hand_over_all()).await;
        }
        tokio::join!(pg.stop("pg"), live::stop(&shared), end_requests(&database));
        jobs.stop("jobs").await;
        outbox.stop("outbox").await;
        sampler.stop("sampler").await;
        recorder.stop("recorder").await;
        mover.stop("mover").await;
        eraser.stop("eraser").await;
        archiver.stop("archiver").await;
        revoker.stop("revoker").await;
        configurator.stop("configurator").await;
        auditor.stop("auditor").await;
        exporter.stop("exporter").await;
        match cluster {
            Some((cluster, relay)) => {
                relay.stop();
                Box::pin(cluster.stop()).await;
            }
            None => database.settle_sequences(),
        }
        drop(database);
        let closed = engine.close().await;
        http.stop("http").await;
        info!("stopped");
        closed
    }

    /// The line that tells a person or a script where to connect.
    pub fn ready_line(&self) -> String {
        let (pg, http) = (self.pg_address, self.http_address);
        let flight = self.flight_address.map(|address| format!(" grpc://{address}")).unwrap_or_default();
        format!("sightline {VERSION} ready: postgres://sightline@{pg}/sightline http://{http}{flight}")
    }
}

/// Files that storage and queries may have open beside connections.
const FILES_BESIDE: u64 = 600;

/// Raises the limit of open files as far as the system allows, and answers how many connections fit below it: without a
/// file descriptor left the log could not be written either.
pub(crate) fn allow_connections(config: &Config) -> usize {
    // In a cluster, each session may have a relayed connection beside it, which takes two files.
    let (connections, files_each) = (config.max_connections, if config.peer_listen.is_some() { 3 } else { 1 });
    let raised = rlimit::increase_nofile_limit(u64::MAX).or_else(|_| rlimit::Resource::NOFILE.get_soft());
    let Ok(files) = raised else { return connections };
    let room = usize::try_from(files.saturating_sub(FILES_BESIDE) / files_each).unwrap_or(usize::MAX).max(1);
    if room < connections {
        warn!(files, max_connections = room, "the limit of open files (ulimit -Hn) lowers max_connections");
    }
    connections.min(room)
}

/// Who may use files of the server must not get at the database's own through them.
///
/// # Errors
/// F0000 if `file_root` and the data directory contain one another.
fn check_file_root(config: &Config) -> Result<()> {
    let Some(root) = &config.file_root else { return Ok(()) };
    // It may not be there yet, and made later.
    let (Ok(root), Ok(data)) = (resolved(root), resolved(&config.data_dir)) else { return Ok(()) };
    if !root.starts_with(&data) && !data.starts_with(&root) {
        return Ok(());
    }
    let text = format!("file_root \"{}\" and data_dir \"{}\" contain one another", root.display(), data.display());
    Err(Error::new(SqlState::new("F0000"), text).hint("Name another folder as file_root."))
}

/// The path without links and dots: of what is there as the system says, of the rest as it reads.
fn resolved(path: &Path) -> std::io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    let there = |above: &Path| Some((above.canonicalize().ok()?, path.strip_prefix(above).ok()?.to_path_buf()));
    let Some((mut resolved, rest)) = path.ancestors().find_map(there) else { return Ok(path) };
    for component in rest.components() {
        match component {
            Component::ParentDir => drop(resolved.pop()),
            other => resolved.push(other),
        }
    }
    Ok(resolved)
}

/// The settings of storage.
pub(crate) fn engine_options(config: &Config, keys: &[Key]) -> Options {
    Options {
        data_dir: config.data_dir.clone(),
        flush_bytes: config.flush_bytes,
        hot_bytes_max: config.hot_bytes_max,
        maintenance_rate: config.maintenance_rate,
        memory_limit: config.memory_limit,
        parts: config.parts_url.clone().map(|url| (url, config.s3.clone())),
        part_cache_bytes: config.part_cache_size,
        part_grace_period: config.part_grace_period,
        column_cache_bytes: config.column_cache_size,
        master_keys: if config.encryption { keys.to_vec() } else { Vec::new() },
        unsafe_no_sync: config.unsafe_no_sync,
    }
}

/// A node that serves nobody yet.
struct Opened {
    engine: Arc<Engine>,
    database: Arc<Database>,
    keyring: Keyring,
    membership: Option<Membership>,
    /// With the stored settings.
    config: Config,
}

async fn open(config: &Config) -> Result<Opened> {
    if let Some(folder) = &config.chart_font_dir {
        let unread = |e| {
            Error::new(SqlState::new("F0000"), format!("could not read chart_font_dir \"{}\": {e}", folder.display()))
        };
        sightline_sql::chart::add_fonts(folder).map_err(unread)?;
    }
    check_file_root(config)?;
    // Raises the limit of open files before storage needs them.
    let own_connections = allow_connections(config);
    let membership = Membership::prepare(config).await?;
    let keys = match &membership {
        Some(membership) => membership.keys.clone(),
        None => master_keys::read_storage_keys(config).await?,
    };
    Box::pin(master_keys::check_first_encryption(config, &keys)).await?;
    let engine = Engine::open(engine_options(config, &keys), test_overrides::clock()).await?;
    // A key in the data directory is created only once that is checked and locked.
    let keys = if keys.is_empty() { master_keys::read_keys(config, secret_key::read).await? } else { keys };
    let keyring = Keyring::new(&engine, &keys)?;
    let secret_key = keyring.build_secret_key();
    let own = config;
    let config = &own.add_stored(&sightline_config::read_values(&engine.meta(), &secret_key));
    update_log_level(own, config);
    let engine = Box::pin(resize_engine(engine, own, config, &keys)).await?;
    let max_connections =
        if config.max_connections == own.max_connections { own_connections } else { allow_connections(config) };
    if membership.is_none() {
        Box::pin(crate::initial_password::apply(config, &engine)).await?;
    }
    let database = open_database(&engine, config, max_connections, secret_key)?;
    if membership.is_none() {
        database.drop_leftovers().await;
    }
    Ok(Opened { engine, database, keyring, membership, config: config.clone() })
}

/// Also starts the threads that watch over its statements.
pub(crate) fn open_database(
    engine: &Arc<Engine>,
    config: &Config,
    max_connections: usize,
    secret_key: SecretKey,
) -> Result<Arc<Database>> {
    crate::allocator::start_purging(Arc::downgrade(engine), config.memory_limit)?;
    crate::io_watchdog::start_watchdog(Arc::downgrade(engine))?;
    let options = DatabaseOptions {
        threads: config.threads,
        max_connections,
        queue: QueueOptions { slots: config.concurrent_queries, timeout: config.queue_timeout },
        result_cache_bytes: config.result_cache_size,
        version: VERSION.to_owned(),
        file_root: config.file_root.clone(),
        secret_key,
        s3_files: Arc::new(S3Files::new(config.s3_for_files(), config.s3_files.clone())),
    };
    Database::new(Arc::clone(engine), options)
}

/// Opens storage again if stored settings change its sizes: it had to be open for them to be read.
async fn resize_engine(engine: Arc<Engine>, own: &Config, config: &Config, keys: &[Key]) -> Result<Arc<Engine>> {
    let list_sizes = |c: &Config| {
        (c.memory_limit, c.flush_bytes, c.hot_bytes_max, c.column_cache_size, c.part_cache_size, c.part_grace_period)
    };
    if list_sizes(own) == list_sizes(config) {
        return Ok(engine);
    }
    info!("opening storage again, with the stored settings");
    engine.close().await?;
    drop(engine);
    let opened = Engine::open(engine_options(config, keys), test_overrides::clock()).await;
    opened
        .map_err(|e| e.hint("To start without the values of ALTER SYSTEM, set SIGHTLINE_IGNORE_STORED_SETTINGS=true."))
}

pub(crate) async fn record_usage(
    database: Arc<Database>,
    interval: Option<Duration>,
    stop: CancellationToken,
) -> Result<()> {
    sightline_quotas::record_usage(&database, interval, stop).await;
    Ok(())
}

/// Takes the port without accepting anybody yet: until [`listen`] a client is refused, not left waiting.
pub(crate) fn bind(address: SocketAddr, key: &'static str) -> Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address).map_err(|e| cannot_listen(address, key, e))?;
    Ok(socket)
}

pub(crate) fn listen(socket: TcpSocket, key: &'static str) -> Result<TcpListener> {
    let address = socket.local_addr()?;
    socket.listen(BACKLOG).map_err(|e| cannot_listen(address, key, e))
}

fn cannot_listen(address: SocketAddr, key: &str, e: std::io::Error) -> Error {
    let error = match e.kind() {
        std::io::ErrorKind::AddrInUse => {
            Error::new(SqlState::IO_ERROR, format!("cannot listen on {address}: the port is in use"))
        }
        _ => Error::new(SqlState::IO_ERROR, format!("cannot listen on {address}: {e}")),
    };
    let flag = key.replace('_', "-");
    error.hint(format!("Is another sightline running? Choose another address with --{flag}.")).source(e)
}

/// Says aloud what a production node should not have.
pub(crate) fn warn_of(config: &Config) {
    if config.unsafe_no_sync {
        warn!("unsafe_no_sync is on: a power cut LOSES what was acknowledged; this is for tests only");
    }
    if config.trust_remote && !config.pg_listen.ip().is_loopback() {
        warn!(pg_listen = %config.pg_listen, "trust_remote is on: everybody who reaches the port may log in as superuser");
    }
    if let Some(root) = config.file_root.as_ref().filter(|root| !root.is_dir()) {
        warn!(file_root = %root.display(), "file_root is not a directory; statements cannot use files until it is");
    }
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in config::unknown_variables(names) {
        warn!(name, "environment variable is no setting; ignored");
    }
}
