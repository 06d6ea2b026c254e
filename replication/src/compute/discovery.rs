//! Finds a member among the addresses of `join`, and the key that it accepts.

use std::time::Duration;

use futures::future::join_all;
use sightline_storage::encryption::Key;
use sightline_storage::error::{Error, Result, SqlState};
use tracing::warn;

use crate::peer::{Greeting, greet_member};

const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// Returns the members that answer, and a key that the first one accepts.
///
/// # Errors
/// If none answers: a refusal if there was one, else 08006.
pub(super) async fn find_members(seeds: &[String], keys: &[Key], own: &Greeting) -> Result<(Vec<Greeting>, Key)> {
    let (mut found, mut errors) = (Vec::new(), Vec::new());
    for greeted in join_all(seeds.iter().map(|seed| greet_seed(seed, keys, own))).await {
        match greeted {
            Ok(member) => found.push(member),
            Err(error) => errors.push(error),
        }
    }
    if let Some((_, key)) = found.first().cloned() {
        return Ok((found.into_iter().map(|(member, _)| member).collect(), key));
    }
    let error = errors.into_iter().min_by_key(is_unavailable);
    Err(error.unwrap_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, "join names no address")))
}

/// The cluster most likely uses the newest key.
async fn greet_seed(seed: &str, keys: &[Key], own: &Greeting) -> Result<(Greeting, Key)> {
    for (earlier, key) in keys.iter().enumerate().rev() {
        match greet_member(key.reveal(), seed, own.clone()).await {
            Err(error) if error.code() == SqlState::INVALID_AUTHORIZATION && earlier > 0 => {}
            greeted => return greeted.map(|member| (member, key.clone())),
        }
    }
    Err(Error::internal("there is no secret key"))
}

/// Repeats an attempt for as long as the cluster is down, or has no majority.
pub(super) async fn retry_unavailable<T, F: Future<Output = Result<T>>>(attempt: impl Fn() -> F) -> Result<T> {
    let mut logged = String::new();
    loop {
        match attempt().await {
            Err(error) if is_unavailable(&error) => {
                if std::mem::replace(&mut logged, error.message().to_owned()) != logged {
                    warn!(%error, hint = error.get_hint(), "waiting for the cluster");
                }
            }
            result => return result,
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

fn is_unavailable(error: &Error) -> bool {
    [SqlState::CONNECTION_FAILURE, SqlState::CANNOT_CONNECT_NOW].contains(&error.code())
}
