//! `initial_password_file`: gives the superuser a password before any client can connect, so that nobody is ever trusted.

use std::path::Path;

use sightline_server_core::config::Config;
use sightline_sql::password;
use sightline_storage::catalog::RoleDef;
use sightline_storage::cluster::run_blocking;
use sightline_storage::command::{Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::SUPERUSER;
use sightline_storage::secret::Secret;

/// Sets the password, unless a superuser has one. The engine must not be in a cluster yet.
///
/// # Errors
/// F0000 if the file cannot be read or holds no password; those of a commit.
pub(crate) async fn apply(config: &Config, engine: &Engine) -> Result<()> {
    let Some(path) = config.initial_password_file.clone() else { return Ok(()) };
    let meta = engine.meta();
    if meta.roles.values().any(|role| role.superuser && role.verifier.is_some()) {
        return Ok(());
    }
    let role = meta.roles.values().find(|role| role.id == SUPERUSER);
    let role = role.ok_or_else(|| Error::internal("the initial superuser does not exist"))?;
    let verifier = Some(run_blocking(move || read_verifier(&path)).await?);
    match engine.propose_meta(vec![Op::PutRole(RoleDef { verifier, ..RoleDef::clone(role) })]).await? {
        Outcome::Applied(_) => {
            tracing::info!(role = %role.name, "set the password from initial_password_file");
            Ok(())
        }
        _ => Err(Error::internal("the initial password was not stored")),
    }
}

fn read_verifier(path: &Path) -> Result<Secret> {
    let refuse = |why: &str| {
        Error::new(SqlState::new("F0000"), format!("could not use initial_password_file \"{}\": {why}", path.display()))
    };
    let text = std::fs::read_to_string(path).map_err(|e| refuse(&e.to_string()))?;
    let line = text.trim_end_matches(['\r', '\n']);
    if line.contains('\n') {
        return Err(refuse("it has more than one line"));
    }
    password::stored(&Secret::new(line)).map_err(|e| refuse(e.message()))
}
