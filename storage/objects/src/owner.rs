//! Tells a data directory from its copies, so that only one of them writes to the bucket and deletes from it.
//!
//! Each node has a *record* in the bucket, with a random token. The node replaces the token when it starts, when it stops and
//! after it has changed parts, and writes each token to its file `OWNER` first. So the original always knows the token of the
//! record, and a copy does only until the original goes on.
//!
//! A start that knows the token may still be a snapshot of a running server. If the record says `running` and was written
//! from another place, the start marks it `challenged`, and waits for [`CHALLENGE`]. A running owner reads its record every
//! [`POLL`], and answers by writing it again. An idle server thus writes nothing, and the store needs no conditional writes.
//!
//! An owner that was cut off for longer than the challenge can have been replaced. It therefore changes parts only within
//! [`VALIDITY`] of having read its own token, and never again once it has read another.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use futures::TryStreamExt;
use object_store::ObjectStoreExt;
use object_store::path::Path as ObjectPath;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};

use super::place::unusable;
use super::{Bucket, LOG_TARGET, connect_at};

/// The file with the directory's latest tokens, one on each line.
const FILE: &str = "OWNER";
/// The folder of the records, which are named after their nodes.
const FOLDER: &str = "owners";
/// More than two, because a write that timed out may arrive after later ones.
const TOKENS_KEPT: usize = 8;
const POLL: Duration = Duration::from_secs(4);
const VALIDITY: Duration = Duration::from_secs(10);
const CHALLENGE: Duration = Duration::from_secs(12);
/// The shortest time between two tokens for changed parts. A bucket with versions keeps each.
const RENEWAL: Duration = Duration::from_secs(60);
/// How long a stop waits for the bucket.
const RELEASE: Duration = Duration::from_secs(2);
const _: () = assert!(2 * POLL.as_secs() < VALIDITY.as_secs() && VALIDITY.as_secs() < CHALLENGE.as_secs());

const RUNNING: &str = "running";
const CHALLENGED: &str = "challenged";
const STOPPED: &str = "stopped";
/// The node was given up, and a new one may get its id.
const REMOVED: &str = "removed";

#[derive(Clone, Debug, PartialEq)]
struct Record {
    token: String,
    state: String,
    /// See [`identify_location`].
    location: String,
    /// The directory and its host, for people.
    description: String,
}

impl Record {
    fn parse(text: &str) -> Record {
        let mut lines = text.splitn(4, '\n');
        let [token, state, location, description] =
            std::array::from_fn(|_| lines.next().unwrap_or_default().trim().to_string());
        Record { token, state, location, description }
    }

    fn may_be_running(&self) -> bool {
        self.state != STOPPED && self.state != REMOVED
    }
}

/// One node's record, and the directory that wants or holds it.
#[derive(Debug)]
pub struct Ownership {
    /// A connection of its own, so that polls do not count as traffic of parts.
    bucket: Bucket,
    path: ObjectPath,
    directory: PathBuf,
    location: String,
    description: String,
    /// Locked while the record is written.
    tokens: futures::lock::Mutex<Tokens>,
    confirmed_at: Mutex<Instant>,
    has_changed: AtomicBool,
    is_lost: AtomicBool,
}

#[derive(Debug)]
struct Tokens {
    /// Oldest first.
    known: Vec<String>,
    /// None until this process has written a new one.
    renewed_at: Option<Instant>,
}

impl Ownership {
    /// The caller must hold the directory's lock, except to [`remove_others`](Ownership::remove_others).
    ///
    /// # Errors
    /// 58030 from the disk.
    pub fn new(directory: &Path, bucket: &Bucket, node: u64) -> Result<Ownership> {
        let known = match fs::read_to_string(directory.join(FILE)) {
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => Vec::new(),
            read => read?.lines().map(str::to_string).collect(),
        };
        let host = fs::read_to_string("/proc/sys/kernel/hostname").map(|name| format!(" on {}", name.trim()));
        Ok(Ownership {
            bucket: connect_at(&bucket.url, &bucket.options, bucket.location.clone())?,
            path: ObjectPath::from(format!("{FOLDER}/{node}")),
            directory: directory.to_path_buf(),
            location: identify_location(directory)?,
            description: format!("\"{}\"{}", directory.display(), host.unwrap_or_default()),
            tokens: futures::lock::Mutex::new(Tokens { known, renewed_at: None }),
            confirmed_at: Mutex::new(Instant::now()),
            has_changed: AtomicBool::new(false),
            is_lost: AtomicBool::new(false),
        })
    }

    /// Makes the directory the owner, and returns the bucket that asks it before each deletion.
    ///
    /// # Errors
    /// 55000 if the directory is an outdated copy; 55006 if another copy is running; those of the bucket.
    #[boxed]
    pub async fn acquire(self, bucket: Bucket, has_parts: bool) -> Result<Bucket> {
        let mut tokens = self.tokens.lock().await;
        let found = self.read(&self.path).await?;
        if let Some(record) = &found {
            let is_successor = record.state == REMOVED && tokens.known.is_empty() && !has_parts;
            if !is_successor && !tokens.known.contains(&record.token) {
                return Err(self.refuse_copy(record));
            }
            self.challenge(&self.path, record).await?;
            tokens.known.push(record.token.clone());
        }
        *self.confirmed_at.lock() = Instant::now();
        // A bucket that is full must not prevent the start that makes room in it.
        if let Err(e) = self.renew(&mut tokens, found.as_ref(), RUNNING).await {
            tracing::warn!(target: LOG_TARGET, error = %e, "could not record the owner of the parts; it will be tried again");
        }
        drop(tokens);
        Ok(Bucket { owner: Some(Arc::new(self)), ..bucket })
    }

    /// Makes the directory the owner, even if it is outdated.
    ///
    /// # Errors
    /// 55006 if another copy is running; those of the bucket and the disk.
    #[boxed]
    pub async fn take_over(&self) -> Result<()> {
        if let Some(record) = self.read(&self.path).await? {
            self.challenge(&self.path, &record).await?;
        }
        self.renew(&mut *self.tokens.lock().await, None, STOPPED).await
    }

    /// Checks that no other node is running.
    ///
    /// # Errors
    /// 55006 if one is; those of the bucket.
    #[boxed]
    pub async fn check_others_stopped(&self) -> Result<()> {
        let others = self.list_others().await?;
        futures::future::try_join_all(others.iter().map(|(path, record)| self.challenge(path, record))).await?;
        Ok(())
    }

    /// Makes the directories of all other nodes outdated.
    ///
    /// # Errors
    /// Those of the bucket.
    #[boxed]
    pub async fn remove_others(&self) -> Result<()> {
        for (path, _) in self.list_others().await? {
            self.write(&path, &self.build_record(create_token(), REMOVED)).await?;
        }
        Ok(())
    }

    /// Answers challenges until the task is aborted, or another directory has taken over.
    #[boxed]
    pub async fn defend(self: Arc<Self>) {
        while !self.is_lost.load(Ordering::Acquire) {
            tokio::time::sleep(POLL).await;
            if let Err(e) = self.poll().await {
                tracing::debug!(target: LOG_TARGET, error = %e, "could not confirm the owner of the parts");
            }
        }
    }

    /// Checks that parts may be deleted, or new ones listed.
    ///
    /// # Errors
    /// 55000 if another directory has taken over; those of the bucket.
    #[boxed]
    pub async fn permit_change(&self) -> Result<()> {
        if self.confirmed_at.lock().elapsed() >= VALIDITY {
            let asked_at = Instant::now();
            self.confirm(self.read(&self.path).await?, asked_at, false).await?;
        }
        self.has_changed.store(true, Ordering::Release);
        self.check_held()
    }

    /// Records a clean stop. If that fails, the next start treats it as a crash.
    #[boxed]
    pub async fn release(&self) {
        let release = async {
            let mut tokens = self.tokens.lock().await;
            let found = self.read(&self.path).await?;
            self.recognize(&tokens, found.as_ref())?;
            self.renew(&mut tokens, found.as_ref(), STOPPED).await
        };
        if !matches!(tokio::time::timeout(RELEASE, release).await, Ok(Ok(()))) {
            tracing::warn!(target: LOG_TARGET, "could not record the stop in the bucket");
        }
    }

    async fn poll(&self) -> Result<()> {
        let asked_at = Instant::now();
        // A request that hangs must not delay the answer to a challenge: the next poll asks again.
        let Ok(found) = tokio::time::timeout(POLL, self.read(&self.path)).await else { return Ok(()) };
        self.confirm(found?, asked_at, true).await
    }

    /// Extends the validity from the time at which the record was asked for, and answers a challenge.
    async fn confirm(&self, found: Option<Record>, asked_at: Instant, renews: bool) -> Result<()> {
        let tokens = &mut *self.tokens.lock().await;
        self.recognize(tokens, found.as_ref())?;
        let is_current = found.as_ref().is_some_and(|record| record.state == RUNNING);
        let is_due =
            tokens.renewed_at.is_none_or(|at| at.elapsed() >= RENEWAL && self.has_changed.load(Ordering::Acquire));
        if !is_current || (renews && is_due) {
            let renewed = self.renew(tokens, found.as_ref(), RUNNING).await;
            match found {
                // With a full disk there is no new token, but the old one answers as well.
                Some(record) if renewed.is_err() && record.state == CHALLENGED => {
                    self.write(&self.path, &self.build_record(record.token, RUNNING)).await?;
                }
                // Nobody is waiting to take over, so a full bucket does not prevent deletions.
                _ => {}
            }
        }
        let mut confirmed_at = self.confirmed_at.lock();
        *confirmed_at = asked_at.max(*confirmed_at);
        Ok(())
    }

    fn recognize(&self, tokens: &Tokens, found: Option<&Record>) -> Result<()> {
        if let Some(record) = found.filter(|record| !tokens.known.contains(&record.token))
            && !self.is_lost.swap(true, Ordering::AcqRel)
        {
            tracing::error!(
                target: LOG_TARGET, url = %self.bucket.url, owner = record.description,
                "another data directory has taken over the parts; this server no longer changes them"
            );
        }
        self.check_held()
    }

    fn check_held(&self) -> Result<()> {
        if !self.is_lost.load(Ordering::Acquire) {
            return Ok(());
        }
        let message = format!("another data directory has taken over the parts in {}", self.bucket.url);
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("Stop one of the two servers."))
    }

    /// Fails if the writer of the record is running.
    async fn challenge(&self, path: &ObjectPath, record: &Record) -> Result<()> {
        // In the same location it would hold the directory's lock.
        if !record.may_be_running() || record.location == self.location {
            return Ok(());
        }
        tracing::info!(target: LOG_TARGET, owner = record.description, "checking that the last owner of the parts has stopped");
        let challenge = Record { state: CHALLENGED.to_string(), ..record.clone() };
        self.write(path, &challenge).await?;
        let started = Instant::now();
        loop {
            tokio::time::sleep(POLL / 8).await;
            let is_over = started.elapsed() >= CHALLENGE;
            if self.read(path).await?.is_some_and(|found| found != challenge) {
                let message = format!("the parts in {} are in use by another server", self.bucket.url);
                return Err(Error::new(SqlState::OBJECT_IN_USE, message)
                    .detail(format!("Its data directory is {}.", record.description))
                    .hint(SECOND_SERVER));
            }
            if is_over {
                return Ok(());
            }
        }
    }

    fn refuse_copy(&self, record: &Record) -> Error {
        let (directory, url) = (self.directory.display(), &self.bucket.url);
        let message =
            format!("data directory \"{directory}\" is outdated: another copy has used the parts in {url} since");
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .detail(format!("That copy is {}. Starting this one would delete parts that it needs.", record.description))
            .hint(format!("If it is gone for good, run: sightline take-over. {SECOND_SERVER}"))
    }

    /// Writes a new token to the directory and then to the bucket. The directory keeps the token of `found`, in case that fails.
    async fn renew(&self, tokens: &mut Tokens, found: Option<&Record>, state: &str) -> Result<()> {
        let token = create_token();
        if let Some(found) = found {
            tokens.known.retain(|known| *known != found.token);
            tokens.known.push(found.token.clone());
        }
        tokens.known.push(token.clone());
        tokens.known.drain(..tokens.known.len().saturating_sub(TOKENS_KEPT));
        let (directory, text) = (self.directory.clone(), tokens.known.join("\n"));
        let stored = tokio::task::spawn_blocking(move || store_tokens(&directory, &text)).await;
        stored.map_err(|e| Error::internal("storing the owner's token failed").source(e))??;
        tokens.renewed_at = None;
        self.has_changed.store(false, Ordering::Release);
        self.write(&self.path, &self.build_record(token, state)).await?;
        tokens.renewed_at = Some(Instant::now());
        Ok(())
    }

    fn build_record(&self, token: String, state: &str) -> Record {
        let (location, description) = (self.location.clone(), self.description.clone());
        Record { token, state: state.to_string(), location, description }
    }

    async fn list_others(&self) -> Result<Vec<(ObjectPath, Record)>> {
        let listed = self.bucket.objects.list(Some(&ObjectPath::from(FOLDER))).try_collect::<Vec<_>>().await;
        let mut others = Vec::new();
        for object in listed.map_err(|e| unusable(&self.bucket, &e))? {
            if object.location != self.path {
                others.extend(self.read(&object.location).await?.map(|record| (object.location, record)));
            }
        }
        Ok(others)
    }

    async fn read(&self, path: &ObjectPath) -> Result<Option<Record>> {
        match async { self.bucket.objects.get(path).await?.bytes().await }.await {
            Ok(bytes) => Ok(Some(Record::parse(&String::from_utf8_lossy(&bytes)))),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(e) => Err(unusable(&self.bucket, &e)),
        }
    }

    async fn write(&self, path: &ObjectPath, record: &Record) -> Result<()> {
        let Record { token, state, location, description } = record;
        let text = format!("{token}\n{state}\n{location}\n{description}\n");
        self.bucket.objects.put(path, text.into()).await.map(drop).map_err(|e| unusable(&self.bucket, &e))
    }
}

const SECOND_SERVER: &str = "To run a second server, use BACKUP and RESTORE, and give it a parts_url of its own.";

fn create_token() -> String {
    uuid::Uuid::new_v4().to_string()
}

/// Names this very directory on this running kernel. A snapshot of a disk has the same inode, but is mounted on another
/// device or machine.
fn identify_location(directory: &Path) -> Result<String> {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let metadata = directory.metadata()?;
    Ok(format!("{}:{}:{}", boot.trim(), metadata.dev(), metadata.ino()))
}

fn store_tokens(directory: &Path, text: &str) -> Result<()> {
    let new = directory.join(format!("{FILE}.new"));
    let mut file = File::create(&new)?;
    writeln!(file, "{text}")?;
    file.sync_all()?;
    fs::rename(&new, directory.join(FILE))?;
    Ok(File::open(directory)?.sync_all()?)
}
