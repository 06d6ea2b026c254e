//! The settings of a running node, and how a change reaches the parts that use them.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use sightline_auth::sessions::Lifetimes;
use sightline_config::{NodeSettings, Resolution, SharedState, Values};
use sightline_server_core::config::Config;
use sightline_server_core::config::stored::{Wanted, check_value};
use sightline_server_core::{logging, tls};
use sightline_server_http::edge::Edge;
use sightline_server_http::router::Shared;
use sightline_sql::database::QueueOptions;
use sightline_sql::settings::system::{Parameter, SessionDefault, Source};
use sightline_storage::error::Result;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::node::allow_connections;
use crate::pg::listen::LoginOptions;

/// The parts of a node that follow its settings.
pub(crate) struct Consumers {
    /// Weak, because it holds the database, which holds these.
    pub shared: Weak<Shared>,
    pub edge: watch::Sender<Arc<Edge>>,
    pub http_tls: watch::Sender<Option<TlsAcceptor>>,
    pub logins: watch::Sender<LoginOptions>,
}

pub(crate) struct RunningConfig {
    /// What is in force.
    current: watch::Sender<Arc<Config>>,
    files: Mutex<Files>,
    consumers: Consumers,
}

/// What was last read from files.
struct Files {
    /// The file, the environment and the flags, without the stored values.
    own: Config,
    /// For PostgreSQL's port and for HTTP, until they are handed over.
    acceptors: Option<[Option<TlsAcceptor>; 2]>,
}

impl RunningConfig {
    /// `current` is `own` with the values that were stored when the node started.
    pub(crate) fn new(own: Config, current: Config, consumers: Consumers) -> Arc<RunningConfig> {
        let (current, files) = (watch::Sender::new(Arc::new(current)), Mutex::new(Files { own, acceptors: None }));
        Arc::new(RunningConfig { current, files, consumers })
    }

    /// Runs a task with an interval until `stop`. When the interval changes, the task is stopped and started again.
    pub(crate) async fn run_at_interval<F: Future<Output = Result<()>>>(
        self: Arc<Self>,
        select: fn(&Config) -> Option<Duration>,
        stop: CancellationToken,
        start: impl Fn(Option<Duration>, CancellationToken) -> F,
    ) -> Result<()> {
        let mut current = self.current.subscribe();
        while !stop.is_cancelled() {
            let (interval, round) = (select(&current.borrow_and_update()), stop.child_token());
            let end_round = async {
                let changed = async { current.wait_for(|config| select(config) != interval).await.is_ok() };
                round.run_until_cancelled(changed).await;
                round.cancel();
            };
            let (result, ()) = tokio::join!(Box::pin(start(interval, round.clone())), end_round);
            result?;
        }
        Ok(())
    }

    fn update_consumers(&self, database: &SharedState, old: &Config, new: &Config, files: &mut Files) {
        let Consumers { shared, edge, http_tls, logins } = &self.consumers;
        let limits = &database.configuration.limits;
        let is_same = new.max_connections == old.max_connections;
        let connections = if is_same { limits.max_connections() } else { allow_connections(new) };
        limits.set(connections, QueueOptions { slots: new.concurrent_queries, timeout: new.queue_timeout });
        database.engine.set_maintenance_rate(new.maintenance_rate);
        database.engine.set_scrub_interval(new.scrub_interval);
        database.tracer.set_sampling(new.trace_sampling);
        edge.send_replace(Arc::new(Edge::new(new)));
        logins.send_modify(|options| {
            (options.require_tls, options.timeout) = (new.require_tls, new.authentication_timeout);
            if let Some([pg, http]) = files.acceptors.take() {
                options.tls = pg;
                http_tls.send_replace(http);
            }
        });
        if let Some(open) = shared.upgrade().as_ref().and_then(|shared| shared.open.get()) {
            open.door.set_lifetimes(Lifetimes { access: new.access_token_lifetime, session: new.session_lifetime });
            open.uploads.set_bytes_max(new.http_upload_max);
        }
        if let Some(shared) = shared.upgrade() {
            sightline_server_live::configure(&shared, new);
        }
        update_log_level(old, new);
    }
}

pub(crate) fn update_log_level(old: &Config, new: &Config) {
    if new.log_level != old.log_level
        && let Err(error) = logging::set_level(&new.log_level)
    {
        warn!(%error, "the log level has not changed");
    }
}

impl NodeSettings for RunningConfig {
    fn check_value(&self, name: &str, value: Option<&str>) -> Result<bool> {
        check_value(name, value)
    }

    fn apply_values(&self, database: &SharedState, stored: &Values) -> Resolution {
        let mut files = self.files.lock();
        let (wanted, old) = (Wanted::new(&files.own, stored), Arc::clone(&self.current.borrow()));
        let mut new = Config::clone(&old);
        let pending = wanted.update_config(&mut new, false);
        self.update_consumers(database, &old, &new, &mut files);
        let parameters = new.list_parameters(&pending);
        let defaults = list_session_defaults(&new, database.configuration.limits.max_connections(), &parameters);
        self.current.send_replace(Arc::new(new));
        Resolution { parameters, defaults, unused: wanted.unused }
    }

    fn read_files(&self) -> Result<()> {
        let previous = self.files.lock().own.clone();
        let own = previous.reload()?;
        logging::parse_filter(&own.log_level)?;
        if !own.tls {
            // It waits for a restart, which must not fail then.
            tls::acceptor(&own)?;
        }
        let mut next = Config::clone(&self.current.borrow());
        Wanted::new(&own, &Values::new()).update_config(&mut next, false);
        let acceptors = Some([tls::acceptor(&next)?, tls::build_http_acceptor(&next)?]);
        *self.files.lock() = Files { own, acceptors };
        Ok(())
    }
}

/// The values of the keys that sessions have under the same name.
fn list_session_defaults(config: &Config, connections: usize, parameters: &[Parameter]) -> Vec<SessionDefault> {
    let format_time = |time: Option<Duration>| time.map(|time| format!("{}ms", time.as_millis()));
    // With the text for none.
    let values = [
        ("statement_timeout", format_time(config.statement_timeout), "0"),
        ("log_min_duration_statement", format_time(config.log_min_duration_statement), "-1"),
        ("authentication_timeout", format_time(Some(config.authentication_timeout)), ""),
        ("max_connections", Some(connections.to_string()), ""),
    ];
    let build = |(name, value, none): (&str, Option<String>, &str)| {
        let source = parameters.iter().find(|parameter| parameter.name == name)?.source;
        let text = value.or_else(|| (source != Source::Default).then(|| none.to_owned()))?;
        SessionDefault::new(name, &text, source).ok()
    };
    values.into_iter().filter_map(build).collect()
}
