//! `ALTER SYSTEM ROTATE KEY`. All nodes accept the new key before one command makes it current, so none meets a key that it lacks.

use std::time::Duration;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_context::stored::Stored;
use sightline_session::statement::{change_meta, require_level};
use sightline_storage::cluster::{ENCRYPTION_LEVEL, NodeId};
use sightline_storage::failpoint;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::privilege;

use crate::keyring::{KeyHistory, KeyReport};
use crate::remote::{Request, ask_nodes};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) async fn rotate_key(ctx: &QueryContext) -> Result<Notice> {
    let allowed = authorize(&ctx.identity, Action::ChangeCluster)
        .map_err(|_| privilege("must be superuser to execute ALTER SYSTEM"))?;
    require_level(ctx, ENCRYPTION_LEVEL, "ROTATE KEY")?;
    let reports = ctx.limits.race(ask_nodes(&ctx.database, Request::Load)).await??;
    let KeyReport { current, listed } = compare_reports(&reports)?;
    let mut history = KeyHistory::load(&ctx.meta)?;
    let new = listed.iter().rfind(|key| *key != current && !history.fingerprints.contains(key));
    if let Some(new) = new {
        history.fingerprints.extend([current.clone(), new.clone()]);
        history.fingerprints.dedup();
        change_meta(ctx, allowed, vec![history.put(&ctx.meta.definitions, 0, "")]).await?;
        failpoint::pass("encryption::rotated");
    }
    let finished = ctx.limits.race(finish_rotation(&ctx.database)).await.flatten();
    finished.map_err(|e| e.hint("The rotation continues. Keep the old key until this statement has succeeded."))?;

    let number = 1 + listed.iter().take_while(|key| *key != new.unwrap_or(current)).count();
    let state = format!("key {number} of {} is in use", listed.len());
    let notice = Notice::new(
        SqlState::new("00000"),
        if new.is_some() { state } else { format!("there is no new key; {state}") },
    );
    Ok(notice.detail(match listed.len() {
        1 => "To rotate it, add a new key as another line of secret_key_file, or of the output of secret_key_command.",
        _ => "The data directory needs no other key. Removing one invalidates the tokens and links that were issued under it.",
    }))
}

fn compare_reports(reports: &[(NodeId, KeyReport)]) -> Result<&KeyReport> {
    let (first, report) = reports.first().ok_or_else(|| Error::internal("no node has answered"))?;
    let Some((other, _)) = reports.iter().find(|(_, other)| other.listed != report.listed) else { return Ok(report) };
    Err(Error::new(
        SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
        format!("nodes {first} and {other} list different keys"),
    )
    .hint("Give all nodes the same keys in the same order."))
}

async fn finish_rotation(database: &Database) -> Result<()> {
    while ask_nodes::<usize>(database, Request::Apply).await?.iter().any(|(_, pending)| *pending > 0) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    // A node stores its commit index only with the next entry, and could otherwise start with the state from before.
    database.engine.propose_meta(Vec::new()).await?;
    ask_nodes::<()>(database, Request::Forget).await.map(drop)
}
