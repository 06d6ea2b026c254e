//! `sightline cluster init`, `cluster alone` and `take-over`, which work on the directory of a stopped node. Each returns its report.

use std::fmt::Write;

use sightline_server_core::config::Config;
use sightline_server_core::secret_key;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster;
use sightline_storage::cluster::{Identity, RecoveryOptions};
use sightline_storage::engine::Engine;
use sightline_storage::error::Result;

use crate::master_keys::{check_first_encryption, read_keys, read_storage_keys};
use crate::node::engine_options;
use crate::{initial_password, test_overrides};

/// Makes a new or existing directory the first node of a cluster.
pub(crate) async fn initialize(config: &Config) -> Result<String> {
    let key_file = secret_key::path(config);
    let keys = if Identity::read(&config.data_dir)?.is_some() {
        read_keys(config, secret_key::read_shared).await?
    } else if secret_key::is_external(config) || key_file.exists() {
        let keys = read_keys(config, secret_key::read).await?;
        secret_key::check_unchanged(config, &keys)?;
        keys
    } else {
        // The key comes first, because a cluster's directory never creates one. Opening checks and locks the directory.
        let engine = Engine::open(engine_options(config, &[]), test_overrides::clock()).await?;
        let created = read_keys(config, secret_key::read).await;
        engine.close().await?;
        created?
    };
    check_first_encryption(config, &keys).await?;
    if config.initial_password_file.is_some() && Identity::read(&config.data_dir)?.is_none() {
        let engine = Engine::open(engine_options(config, &keys), test_overrides::clock()).await?;
        let applied = initial_password::apply(config, &engine).await;
        engine.close().await?;
        applied?;
    }
    let identity = cluster::initialize(engine_options(config, &keys), test_overrides::clock()).await?;
    let (step, source) = match config.secret_key_command {
        Some(_) => ("give it the same secret_key_command".to_owned(), ""),
        None => (format!("copy {} to its machine", key_file.display()), "SIGHTLINE_SECRET_KEY_FILE=COPY "),
    };
    let (directory, encryption) =
        (config.data_dir.display(), if config.encryption { "SIGHTLINE_ENCRYPTION=true " } else { "" });
    Ok(format!(
        "\
\"{directory}\" is now node {} of cluster {}.

Start it:
  sightline serve --data-dir {directory} --peer-listen THIS_HOST:5434

To add a node, {step}, and start it with an empty data directory:
  {encryption}{source}sightline serve --data-dir DIR --peer-listen ITS_HOST:5434 --join THIS_HOST:5434

A cluster needs three nodes to survive the loss of one.
",
        identity.node, identity.cluster
    ))
}

/// Lets an outdated copy of a data directory use its bucket.
pub(crate) async fn take_over(config: &Config) -> Result<String> {
    let directory = config.data_dir.display();
    Ok(match cluster::take_over_parts(engine_options(config, &[])).await? {
        true => format!(
            "\"{directory}\" now owns its parts. When it starts, it deletes those that were written after it was copied.\n"
        ),
        false => format!("parts_url is not set, so \"{directory}\" needs no take-over.\n"),
    })
}

/// Makes this node the only member, after the majority is lost for good.
pub(crate) async fn recover_alone(config: &Config, options: RecoveryOptions) -> Result<String> {
    let keys = read_storage_keys(config).await?;
    let recovery = cluster::recover_alone(engine_options(config, &keys), options, test_overrides::clock()).await?;
    let mut report = format!("\"{}\" is now the only node of its cluster.\n", config.data_dir.display());
    for node in recovery.removed {
        writeln!(report, "Removed node {} at {}.", node.id, node.address).expect("a String accepts any text");
    }
    for name in recovery.lost_tenants {
        let fate = if name == DEFAULT_TENANT { "is now empty" } else { "was dropped" };
        writeln!(report, "Database \"{name}\" was in none of the directories, and {fate}.")
            .expect("a String accepts any text");
    }
    if recovery.missing_parts > 0 {
        let count = recovery.missing_parts;
        writeln!(report, "Parts whose file is missing, so that their tables cannot be read in full: {count}.")
            .expect("a String accepts any text");
    }
    report.push_str(
        "
WARNING: commits may be lost, even acknowledged ones. Whatever had not reached this node is gone.

Start this node as before. Never start a removed node from its old data directory: empty it, and use --join.
",
    );
    Ok(report)
}
