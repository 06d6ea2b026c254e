//! `sightline reset-password`: lets whoever can write to a data directory log in as the initial superuser again.
//!
//! The command leaves the verifier of a new password in a file. The server stores it through the log, and removes the file. So
//! it works on a running or a stopped server, and through any node of a cluster.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use sightline_context::audit::{self, AuditEvent};
use sightline_context::database::Database;
use sightline_storage::catalog::RoleDef;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster::run_blocking;
use sightline_storage::command::{Op, Outcome};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{META_GROUP, SUPERUSER};
use sightline_storage::secret::Secret;
use sightline_types::password;
use tracing::warn;

const FILE: &str = "RESET_PASSWORD";
const PASSWORD_BYTES: usize = 18;
const POLL: Duration = Duration::from_secs(1);
/// How long the command waits for a running server.
const WAIT: Duration = Duration::from_secs(5);

/// Requests a random password, and returns the report that shows it.
pub(crate) fn request_reset(directory: &Path) -> Result<String> {
    let format = fs::metadata(directory.join("FORMAT")).map_err(|e| {
        let message = format!("cannot use \"{}\" as a data directory: {e}", directory.display());
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("Name it with --data-dir.")
    })?;
    let password = BASE64_URL_SAFE_NO_PAD.encode(password::random::<PASSWORD_BYTES>()?);
    let (new, path) = (directory.join(format!("{FILE}.new")), directory.join(FILE));
    // The directory's owner could have left a link here, for root to follow.
    remove_if_present(&new)?;
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(&new)?;
    // The command may run as root, and the server must be able to read the file.
    fchown(&file, Some(format.uid()), None)?;
    writeln!(file, "{}", password::stored(&Secret::new(&password))?.reveal())?;
    file.sync_all()?;
    fs::rename(&new, &path)?;
    let started = Instant::now();
    while path.exists() && started.elapsed() < WAIT {
        #[expect(clippy::disallowed_methods, reason = "the command has no async runtime")]
        std::thread::sleep(POLL / 10);
    }
    let status = match path.exists() {
        true => "It takes effect once the server is running, and in a cluster has a majority.",
        false => "The server has stored it.",
    };
    Ok(format!("The new password of the initial superuser is:\n\n  {password}\n\n{status}\n"))
}

/// Carries out each request, until the future is dropped.
pub(crate) async fn follow_requests(database: &Database, directory: PathBuf) {
    loop {
        if let Err(error) = apply_request(database, directory.join(FILE)).await {
            warn!(%error, "could not reset the superuser's password; it will be tried again");
            tokio::time::sleep(WAIT).await;
        }
        tokio::time::sleep(POLL).await;
    }
}

async fn apply_request(database: &Database, path: PathBuf) -> Result<()> {
    let Some(text) = read_request(path.clone()).await? else { return Ok(()) };
    let (engine, verifier) = (&database.engine, password::stored(&Secret::new(text.trim()))?);
    let meta = engine.meta();
    let old = meta.roles.values().find(|role| role.id == SUPERUSER);
    let old = old.ok_or_else(|| Error::internal("the initial superuser does not exist"))?;
    // Whatever else would keep the role out goes too.
    let (verifier, valid_until) = (Some(verifier), None);
    let role = RoleDef { verifier, valid_until, superuser: true, login: true, ..RoleDef::clone(old) };
    let ops = [Op::PutRole(role)].into_iter().chain(sightline_auth::factor::remove_operator_factor(&meta, SUPERUSER));
    let Outcome::Applied(_) = engine.propose_meta_at(meta.version, ops.collect()).await? else { return Ok(()) };
    if engine.is_clustered() {
        engine.barrier(&[META_GROUP]).await?;
    }
    warn!(role = %old.name, "reset the password, as requested in the data directory");
    if let Some(tenant) = meta.tenants.get(DEFAULT_TENANT) {
        let (command_tag, object) = ("reset-password".to_owned(), old.name.clone());
        audit::report(
            database,
            tenant.id,
            AuditEvent { command_tag, object, ..audit::new_event(database, "role", None) },
        );
    }
    // A newer request stays for the next round.
    if read_request(path.clone()).await? == Some(text) {
        run_blocking(move || remove_if_present(&path)).await?;
    }
    Ok(())
}

async fn read_request(path: PathBuf) -> Result<Option<String>> {
    run_blocking(move || match fs::read_to_string(path) {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        read => Ok(Some(read?)),
    })
    .await
}

fn remove_if_present(path: &Path) -> Result<()> {
    match fs::remove_file(path) {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(()),
        removed => Ok(removed?),
    }
}
