//! NOTIFY and LISTEN: short messages between the sessions of a tenant (<https://www.postgresql.org/docs/15/sql-notify.html>).
//!
//! What a transaction says is kept with its session ([`Pending`]) and put into the tenant's queue when it has committed, in the
//! order of the commits. Sessions that listen read the queue between their transactions; a message goes once all of them have
//! read past it. So one that stays in a transaction holds the queue up, which has a bound: then who would notify is refused.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use sightline_credentials::login::UserKey;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::notice::Notice;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant};

/// The most bytes of the name of a channel, as of any name.
const CHANNEL_BYTES_MAX: usize = 63;
/// The most bytes of a payload.
const PAYLOAD_BYTES_MAX: usize = 7999;
/// The most bytes of messages that wait in a tenant's queue, and that one transaction may bring.
const QUEUE_BYTES_MAX: usize = 32 << 20;
/// The most channels of a session.
const CHANNELS_MAX: usize = 1 << 16;
/// What a message takes besides its texts.
const MESSAGE_BYTES: usize = 64;
/// How often who notifies is warned of a queue that is half full.
const WARNING_INTERVAL: Duration = Duration::from_secs(5);
/// Tenants share so many locks for the order of their commits.
const ORDERS: usize = 16;

/// A message that has arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    /// The session that sent it.
    pub pid: i32,
    pub channel: Arc<str>,
    pub payload: Arc<str>,
}

/// A change of what a session listens to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    Listen(Arc<str>),
    Unlisten(Arc<str>),
    UnlistenAll,
}

/// Channel and payload.
type Message = (Arc<str>, Arc<str>);

/// What a session's transaction has said so far. It holds once that has committed.
#[derive(Debug, Default)]
pub struct Pending {
    messages: Vec<Message>,
    /// The same: one that is said again is sent once.
    known: HashSet<Message>,
    changes: Vec<Change>,
    bytes: usize,
    /// Of the session. Two sessions that both have one hear each other only if they are equal.
    pub user: UserKey,
}

/// How far a savepoint's transaction had come.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mark {
    messages: usize,
    changes: usize,
}

impl Pending {
    /// NOTIFY.
    ///
    /// # Errors
    /// 22023 for a name or a payload that is none, 54000 if it is too much.
    pub fn notify(&mut self, channel: &str, payload: &str) -> Result<()> {
        let invalid = |text: &str| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
        if channel.is_empty() {
            return invalid("channel name cannot be empty");
        }
        if channel.len() > CHANNEL_BYTES_MAX {
            return invalid("channel name too long");
        }
        if payload.len() > PAYLOAD_BYTES_MAX {
            return invalid("payload string too long");
        }
        let message: Message = (channel.into(), payload.into());
        if self.known.contains(&message) {
            return Ok(());
        }
        let bytes = size(&message);
        if self.bytes + bytes > QUEUE_BYTES_MAX {
            return Err(full());
        }
        self.bytes += bytes;
        self.known.insert(message.clone());
        self.messages.push(message);
        Ok(())
    }

    /// LISTEN and UNLISTEN, of a session that listens to so many channels.
    ///
    /// # Errors
    /// 54000 if there are too many.
    pub fn change(&mut self, change: Change, channels: usize) -> Result<()> {
        if channels + self.changes.len() >= CHANNELS_MAX && matches!(change, Change::Listen(_)) {
            return Err(too_many_channels());
        }
        self.changes.push(change);
        Ok(())
    }

    /// Whether there is nothing to be done at the end of the transaction.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.changes.is_empty()
    }

    /// Where a savepoint stands.
    pub fn mark(&self) -> Mark {
        Mark { messages: self.messages.len(), changes: self.changes.len() }
    }

    /// Forgets what was said since.
    pub fn undo(&mut self, mark: Mark) {
        for message in self.messages.drain(mark.messages.min(self.messages.len())..) {
            self.known.remove(&message);
            self.bytes -= size(&message);
        }
        self.changes.truncate(mark.changes);
    }
}

/// The queues of a node.
#[derive(Debug, Default)]
pub struct Notifier {
    queues: Mutex<HashMap<TenantId, Queue>>,
    /// Who commits with messages holds one, so that they are read in the order of the commits.
    orders: [tokio::sync::Mutex<()>; ORDERS],
}

/// The messages of a tenant; there is one as long as somebody listens.
#[derive(Debug, Default)]
struct Queue {
    messages: VecDeque<(Notification, UserKey)>,
    /// The number of the first of them.
    first: u64,
    bytes: usize,
    /// By process id.
    listeners: HashMap<i32, Listener>,
    warned: Option<Instant>,
}

#[derive(Debug)]
struct Listener {
    /// With the order in which they were asked for.
    channels: HashMap<Arc<str>, u64>,
    /// How many were asked for so far.
    asked: u64,
    /// The number of the first message that it has not read.
    next: u64,
    wake: Arc<Notify>,
    user: UserKey,
}

impl Listener {
    fn hears(&self, channel: &str, sender: &UserKey) -> bool {
        self.channels.contains_key(channel) && (self.user.is_none() || sender.is_none() || self.user == *sender)
    }
}

impl Notifier {
    /// To be held while a transaction with messages commits, until they are [`sent`](Notifier::send).
    pub async fn order(&self, tenant: TenantId, pending: &Pending) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        if pending.messages.is_empty() {
            return None;
        }
        Some(self.orders[tenant.0 as usize % ORDERS].lock().await)
    }

    /// Whether the queue takes what a transaction has said.
    ///
    /// # Errors
    /// 54000.
    pub fn check_room(&self, tenant: TenantId, pending: &Pending) -> Result<()> {
        if pending.messages.is_empty() {
            return Ok(());
        }
        let queues = self.queues.lock();
        let waits = queues.get(&tenant).map_or(0, |queue| queue.bytes);
        // As many as there is room for in an empty queue come in any case, once it is empty.
        if waits > 0 && waits + pending.bytes > QUEUE_BYTES_MAX { Err(full()) } else { Ok(()) }
    }

    /// Whether the queue takes anything more.
    ///
    /// # Errors
    /// 54000.
    pub fn check_full(&self, tenant: TenantId) -> Result<()> {
        if self.usage(tenant) >= 1.0 { Err(full()) } else { Ok(()) }
    }

    /// Does what a transaction of this session has said; it has committed. Answers whether the session listens now, and a warning
    /// if the queue runs full.
    pub fn send(&self, tenant: TenantId, pid: i32, wake: &Arc<Notify>, pending: Pending) -> (bool, Option<Notice>) {
        let mut queues = self.queues.lock();
        let listens = pending.changes.iter().any(|change| matches!(change, Change::Listen(_)));
        if listens {
            queues.entry(tenant).or_default();
        }
        let Some(queue) = queues.get_mut(&tenant) else { return (false, None) };
        // It hears what it says itself in the same transaction.
        let next = queue.end();
        for change in pending.changes {
            queue.change(pid, change, next, wake, &pending.user);
        }
        let warning = queue.add(pid, &pending.user, pending.messages);
        let listens = queue.listeners.contains_key(&pid);
        queue.trim();
        if queue.listeners.is_empty() {
            queues.remove(&tenant);
        }
        (listens, warning)
    }

    /// What a session has not heard yet of what it listens to.
    pub fn read(&self, tenant: TenantId, pid: i32) -> Vec<Notification> {
        let mut queues = self.queues.lock();
        let Some(queue) = queues.get_mut(&tenant) else { return Vec::new() };
        let (first, end) = (queue.first, queue.end());
        let Some(listener) = queue.listeners.get_mut(&pid) else { return Vec::new() };
        let unread = queue.messages.iter().skip((listener.next - first) as usize);
        let heard = unread.filter(|(m, sender)| listener.hears(&m.channel, sender)).map(|(m, _)| m.clone()).collect();
        listener.next = end;
        queue.trim();
        heard
    }

    /// What a session listens to, in the order in which it was asked for.
    pub fn channels(&self, tenant: TenantId, pid: i32) -> Vec<String> {
        let queues = self.queues.lock();
        let Some(listener) = queues.get(&tenant).and_then(|q| q.listeners.get(&pid)) else { return Vec::new() };
        let mut channels = listener.channels.iter().map(|(name, n)| (*n, name.to_string())).collect::<Vec<_>>();
        channels.sort_unstable();
        channels.into_iter().map(|(_, name)| name).collect()
    }

    /// To how many channels a session listens.
    pub fn count(&self, tenant: TenantId, pid: i32) -> usize {
        let queues = self.queues.lock();
        queues.get(&tenant).and_then(|q| q.listeners.get(&pid)).map_or(0, |l| l.channels.len())
    }

    /// How much of the tenant's queue is taken, from 0 to 1.
    pub fn usage(&self, tenant: TenantId) -> f64 {
        let bytes = self.queues.lock().get(&tenant).map_or(0, |queue| queue.bytes);
        (bytes as f64 / QUEUE_BYTES_MAX as f64).min(1.0)
    }

    /// A session has ended.
    pub fn leave(&self, tenant: TenantId, pid: i32) {
        let mut queues = self.queues.lock();
        let Some(queue) = queues.get_mut(&tenant) else { return };
        queue.listeners.remove(&pid);
        queue.trim();
        if queue.listeners.is_empty() {
            queues.remove(&tenant);
        }
    }
}

impl Queue {
    /// The number of the next message.
    fn end(&self) -> u64 {
        self.first + self.messages.len() as u64
    }

    fn change(&mut self, pid: i32, change: Change, next: u64, wake: &Arc<Notify>, user: &UserKey) {
        match change {
            Change::Listen(channel) => {
                let new =
                    || Listener { channels: HashMap::new(), asked: 0, next, wake: wake.clone(), user: user.clone() };
                let listener = self.listeners.entry(pid).or_insert_with(new);
                listener.asked += 1;
                let order = listener.asked;
                listener.channels.entry(channel).or_insert(order);
            }
            Change::Unlisten(channel) => {
                if let Some(listener) = self.listeners.get_mut(&pid) {
                    listener.channels.remove(&channel);
                    if listener.channels.is_empty() {
                        self.listeners.remove(&pid);
                    }
                }
            }
            Change::UnlistenAll => drop(self.listeners.remove(&pid)),
        }
    }

    /// Puts the messages of a session into the queue and wakes who listens to them.
    fn add(&mut self, pid: i32, sender: &UserKey, messages: Vec<Message>) -> Option<Notice> {
        if messages.is_empty() || self.listeners.is_empty() {
            return None;
        }
        let (before, end) = (self.end(), self.end() + messages.len() as u64);
        for listener in self.listeners.values_mut() {
            if messages.iter().any(|(channel, _)| listener.hears(channel, sender)) {
                listener.wake.notify_one();
            } else if listener.next == before {
                // There is nothing in them for it.
                listener.next = end;
            }
        }
        self.bytes += messages.iter().map(size).sum::<usize>();
        let sent = messages.into_iter().map(|(channel, payload)| Notification { pid, channel, payload });
        self.messages.extend(sent.map(|message| (message, sender.clone())));
        self.warning()
    }

    /// Forgets what everybody has read.
    fn trim(&mut self) {
        let read = self.listeners.values().map(|l| l.next).min().unwrap_or_else(|| self.end());
        while self.first < read
            && let Some((message, _)) = self.messages.pop_front()
        {
            self.bytes -= size(&(message.channel, message.payload));
            self.first += 1;
        }
    }

    /// What is said of a queue that is half full, now and then.
    fn warning(&mut self) -> Option<Notice> {
        let used = self.bytes as f64 / QUEUE_BYTES_MAX as f64;
        if used < 0.5 || self.warned.is_some_and(|then| then.elapsed() < WARNING_INTERVAL) {
            return None;
        }
        self.warned = Some(Instant::now());
        let (pid, _) = self.listeners.iter().min_by_key(|(_, listener)| listener.next)?;
        let text = format!("NOTIFY queue is {:.0}% full", used * 100.0);
        let slowest = format!("The server process with PID {pid} is among those with the oldest transactions.");
        let mut notice = Notice::warning(SqlState::new("01000"), text).detail(slowest);
        notice.hint =
            Some("The NOTIFY queue cannot be emptied until that process ends its current transaction.".to_string());
        Some(notice)
    }
}

fn size((channel, payload): &Message) -> usize {
    MESSAGE_BYTES + channel.len() + payload.len()
}

fn full() -> Error {
    Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "too many notifications in the NOTIFY queue")
}

fn too_many_channels() -> Error {
    let text = format!("a session cannot listen to more than {CHANNELS_MAX} channels");
    Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text)
}

/// The part of a session that speaks and listens.
#[derive(Debug, Default)]
pub struct NotifyState {
    /// What its transaction has said so far; functions say something while rows are read.
    pub said: Mutex<Pending>,
    /// It listens to some channel.
    pub listens: AtomicBool,
    /// Something has arrived.
    pub wake: Arc<Notify>,
}

#[cfg(test)]
mod tests;
