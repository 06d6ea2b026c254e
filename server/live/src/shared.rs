//! Drawings that subscriptions share. Of all viewers with the same role, settings and request, the first one that is due draws, and
//! the others take its picture without running a query.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use ring::digest::{SHA256, digest};
use sightline_sql::chart::{Picture, Request};
use sightline_sql::live::{Inputs, RetainedMemory};
use sightline_sql::session::Session;
use sightline_storage::error::Result;
use tokio::time::Instant;

/// The shortest time between the starts of two drawings.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// How long a picture stays valid if it can change without a commit.
const UNSTABLE_LIFETIME: Duration = Duration::from_secs(10);

/// The audiences of a node, by a digest of all that their pictures depend on besides data and catalogs.
#[derive(Default)]
pub(crate) struct Audiences(Mutex<HashMap<Vec<u8>, Weak<Audience>>>);

/// The subscriptions that see the same picture. It lasts as long as one of them.
pub(crate) struct Audience {
    all: Arc<Audiences>,
    key: Vec<u8>,
    /// It is locked while a member draws.
    pub latest: tokio::sync::Mutex<Option<Arc<Drawing>>>,
}

pub(crate) struct Drawing {
    pub picture: Picture,
    pub inputs: Arc<Inputs>,
    pub started_at: Instant,
    /// No member draws again before this.
    pub pause_until: Instant,
    /// When it is outdated without a commit, if ever.
    pub expires_at: Option<Instant>,
    _memory: RetainedMemory,
}

impl Audiences {
    pub(crate) fn join(self: &Arc<Self>, session: &Session, request: &Request) -> Arc<Audience> {
        let (identity, login, settings) = (session.identity(), session.credential(), session.settings());
        let viewer = (
            identity.tenant,
            identity.role,
            &identity.session_user,
            login.scope,
            &login.claims,
            &login.free_parameters,
        );
        let values = Vec::from_iter(settings.all().map(|(_, value)| value));
        let text = format!("{:?}", (viewer, values, Vec::from_iter(settings.list_custom()), request));
        let key = digest(&SHA256, text.as_bytes()).as_ref().to_vec();
        let mut audiences = self.0.lock();
        audiences.get(&key).and_then(Weak::upgrade).unwrap_or_else(|| {
            let audience = Arc::new(Audience { all: Arc::clone(self), key: key.clone(), latest: Default::default() });
            audiences.insert(key, Arc::downgrade(&audience));
            audience
        })
    }
}

impl Drop for Audience {
    fn drop(&mut self) {
        let mut audiences = self.all.0.lock();
        // A new audience may have taken the key already.
        if audiences.get(&self.key).is_some_and(|audience| audience.strong_count() == 0) {
            audiences.remove(&self.key);
        }
    }
}

impl Drawing {
    /// # Errors
    /// 53200 if the tenant has no memory for the picture.
    pub(crate) fn new(
        session: &Session,
        picture: Picture,
        inputs: Arc<Inputs>,
        started_at: Instant,
    ) -> Result<Drawing> {
        let memory = session.retain_memory();
        memory.resize(picture.bytes.as_ref().map_or(0, Vec::len))?;
        // A slow panel uses at most half of the time.
        let pause_until = started_at + INTERVAL_MIN.max(2 * started_at.elapsed());
        let expires_at = inputs.is_unstable.then(|| pause_until.max(started_at + UNSTABLE_LIFETIME));
        Ok(Drawing { picture, inputs, started_at, pause_until, expires_at, _memory: memory })
    }
}
