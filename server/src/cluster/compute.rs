//! A compute node: it stores nothing, accepts no clients, and runs the stages of other nodes' queries, and their loads and compactions.
//!
//! 1. It locks its directory, binds its ports, and answers `/health`.
//! 2. It waits for the cluster, and copies the meta catalog, which has the stored settings.
//! 3. It opens the bucket and the database, and only then announces itself.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::IntoResponse;
use sightline_auth::network::NetworkOptions;
use sightline_context::secret_key::SecretKey;
use sightline_macros::boxed;
use sightline_replication::compute::{ComputeOptions, ComputePeer, KeySource};
use sightline_server_core::config::Config;
use sightline_server_core::readiness::Phase;
use sightline_server_core::{secret_key, tls};
use sightline_server_http::router::Shared;
use sightline_sql::database::Database;
use sightline_sql::fragments::Fragments;
use sightline_storage::cluster::run_blocking;
use sightline_storage::compute::Scratch;
use sightline_storage::encryption::Key;
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result};
use tokio::sync::watch;
use tracing::{info, warn};

use super::startup::{check_advertised, refuse};
use crate::http_ports::HttpPorts;
use crate::interfaces::build_router;
use crate::node::{VERSION, allow_connections, bind, engine_options, listen, open_database, record_usage, warn_of};
use crate::outbound::Outbound;
use crate::pg::listen::LoginOptions;
use crate::running_config::{Consumers, RunningConfig, update_log_level};
use crate::service::Service;
use crate::signals::Running;
use crate::test_overrides;

/// How long a stop waits for the queries that the node takes part in.
const DRAIN_MAX: Duration = Duration::from_secs(60);
const DRAIN_POLL: Duration = Duration::from_millis(50);
const ROUTES: [&str; 3] = ["/health", "/ready", "/metrics"];

pub(crate) struct ComputeNode {
    http_address: SocketAddr,
    database: Arc<Database>,
    peer: ComputePeer,
    shared: Arc<Shared>,
    recorder: Service,
    configurator: Service,
    http: Service,
}

impl ComputeNode {
    /// # Errors
    /// F0000 for settings that do not fit; a member's refusal; those of the directory, the ports and the bucket.
    #[boxed]
    pub(crate) async fn start(own: Config) -> Result<ComputeNode> {
        let peer_listen = check_settings(&own)?;
        warn_of(&own);
        info!(version = sightline_types::zone::load_rules(own.timezone_dir.as_deref())?, "time zone rules");
        let network = NetworkOptions::load(own.geoip_file.as_deref(), &own.network_policy_bypass)?;
        let directory = own.data_dir.clone();
        let scratch = run_blocking(move || Scratch::open(&directory)).await?;
        let listener = listen(bind(peer_listen, "peer_listen")?, "peer_listen")?.into_std()?;
        let HttpPorts { shared, address: http_address, edge, tls: http_tls, service: http } =
            HttpPorts::start(&own, bind(own.http_listen, "http_listen")?, None, route_monitoring)?;
        tls::acceptor(&own)?;
        http_tls.send_replace(tls::build_http_acceptor(&own)?);

        // Until it has the cluster's.
        let secret_key = SecretKey::new(Key::generate()?.reveal());
        let address = own.peer_advertise.clone().unwrap_or(listener.local_addr()?.to_string());
        let options = ComputeOptions {
            keys: Arc::new(Keys { config: own.clone(), secret_key: secret_key.clone() }),
            listener,
            address,
            seeds: own.join.clone(),
            parts_url: own.parts_url.as_ref().map(ToString::to_string).unwrap_or_default(),
            version: VERSION.to_owned(),
            level: test_overrides::level(),
        };
        shared.readiness.set_step("waiting for the cluster");
        let (peer, meta) = ComputePeer::connect(options).await?;
        let config = own.add_stored(&sightline_config::read_values(&meta, &secret_key));
        update_log_level(&own, &config);
        let (options, clock) = (engine_options(&config, &[]), test_overrides::clock());
        info!("opening the bucket");
        shared.readiness.set_step("opening the bucket");
        let engine = Engine::open_compute(options, scratch, peer.identity(), meta, clock).await?;
        let database = open_database(&engine, &config, allow_connections(&config), secret_key)?;
        network.install(&database);
        // For the pieces of pipelines.
        sightline_foreign::install_network(&database, Arc::new(Outbound::allowing(&config.outbound_allow)));
        shared.database.get_or_init(|| Arc::clone(&database));

        let logins = watch::Sender::new(LoginOptions { tls: None, require_tls: false, timeout: Duration::ZERO });
        let consumers = Consumers { shared: Arc::downgrade(&shared), edge, http_tls, logins };
        sightline_config::attach_node(&database, RunningConfig::new(own, config, consumers));
        let configured = Arc::clone(&database);
        let configurator = Service::start(|stop| async move {
            stop.run_until_cancelled(sightline_config::follow_changes(&configured)).await;
            Ok(())
        });
        // It reports usage to the homes, which save it.
        let recorder = Service::start(|stop| record_usage(Arc::clone(&database), None, stop));
        super::fragments::register(peer.peers(), &database);
        peer.start(&engine)?;
        shared.readiness.set(Phase::Serving);
        info!(node = %engine.node(), %http_address, version = VERSION, "ready to compute");
        Ok(ComputeNode { http_address, database, peer, shared, recorder, configurator, http })
    }
}

impl Running for ComputeNode {
    fn database(&self) -> &Database {
        &self.database
    }

    fn describe_start(&self, _: bool) -> String {
        format!("sightline {VERSION} ready: compute node {} http://{}", self.database.engine.node(), self.http_address)
    }

    async fn wait_for_failure(&self) -> Error {
        self.peer.wait_for_failure().await
    }

    async fn stop(self) -> Result<()> {
        let ComputeNode { http_address: _, database, peer, shared, recorder, configurator, http } = self;
        shared.readiness.set(Phase::Stopping);
        peer.begin_leaving().await;
        let drain = async {
            // The first pause is for queries that were planned just before.
            tokio::time::sleep(DRAIN_POLL).await;
            while Fragments::of(&database).counts().running > 0 {
                tokio::time::sleep(DRAIN_POLL).await;
            }
        };
        if tokio::time::timeout(DRAIN_MAX, drain).await.is_err() {
            warn!("queries are still running; they lose this node");
        }
        recorder.stop("recorder").await;
        configurator.stop("configurator").await;
        peer.stop().await;
        http.stop("http").await;
        let copies = database.engine.copies().cloned();
        run_blocking(move || copies.map_or(Ok(()), |copies| copies.clear_directory())).await?;
        info!("stopped");
        Ok(())
    }
}

/// Returns `peer_listen`.
fn check_settings(config: &Config) -> Result<SocketAddr> {
    if config.join.is_empty() {
        return refuse("a compute node needs join", "Name members of its cluster, such as --join 10.0.0.1:5434.");
    }
    let Some(peer_listen) = config.peer_listen else {
        let hint = "Name the address on which it accepts its peers, such as --peer-listen 10.0.0.9:5434.";
        return refuse("a compute node needs peer_listen", hint);
    };
    if config.parts_url.is_none() {
        let hint =
            "It reads parts from the cluster's bucket. A cluster with parts on local disks cannot use compute nodes.";
        return refuse("a compute node needs parts_url", hint);
    }
    check_advertised(config, peer_listen).map(|()| peer_listen)
}

fn route_monitoring(shared: Arc<Shared>) -> Router {
    build_router(shared).layer(axum::middleware::from_fn(async |request: Request, next: Next| {
        match ROUTES.contains(&request.uri().path()) {
            true => next.run(request).await,
            false => {
                let text = "this is a compute node, which serves only /health, /ready and /metrics\n";
                (StatusCode::NOT_FOUND, text).into_response()
            }
        }
    }))
}

struct Keys {
    config: Config,
    secret_key: SecretKey,
}

impl KeySource for Keys {
    fn read_keys(&self) -> Result<Vec<Key>> {
        secret_key::read_shared(&self.config)
    }

    fn use_keys(&self, current: &Key, others: &[Key]) {
        self.secret_key.replace_keys(current, others);
    }
}
