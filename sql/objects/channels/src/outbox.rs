//! The delivery queues of channels. The transaction that causes a notification queues it as a record of its channel.
//! Once finished, it becomes a row of the history.
//!
//! The sender calls [`next_delivery`], sends, and calls [`record_delivery`]. An attempt is durable before it is made,
//! so a crash between the two calls resends it with the same id and text: delivery is at least once. Notifications of
//! one alert and group stay in order, and do not block others.

mod addressee;
mod direct;
pub mod files;
mod recipients;
mod retired;
mod sample;

use std::collections::HashSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::catalog::history;
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_context::digest::identity;
use sightline_context::object::Object;
use sightline_lifecycle::record::{decoded, put, put_state, remove, state, try_ops};
use sightline_lifecycle::work::tenant_name;
use sightline_macros::boxed;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::alert::{Event, Severity};
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::object_kind::ObjectKind;
use tracing::{info, warn};

use self::files::MailFile;
use self::retired::{RETIRED, RetiredChannel};
use crate::address::write_console_url;
use crate::attachment::{Figure, draw_attachment};
use crate::links;
use crate::secret::Endpoint;
use crate::template::{Excerpt, Message, Wording, language};
use crate::types::ChannelType;

pub use self::addressee::Addressee;
pub(crate) use self::addressee::load_sending_error;
pub use self::direct::{address_channel, update_channel_status};
pub use self::recipients::{Outcome, Recipients};
pub use self::sample::Sample;

/// The size limit of a channel's queue: about 20,000 typical notifications. Beyond it, new ones fail immediately.
const QUEUED_BYTES_MAX: usize = 16 << 20;
/// The initial and the maximum backoff after a failed attempt, in microseconds.
const BACKOFF_US: i64 = 1_000_000;
const BACKOFF_US_MAX: i64 = 300_000_000;

/// Labels or values by name.
pub type Fields = serde_json::Map<String, serde_json::Value>;

/// Holds back a notification whose alert has been silenced or inhibited while it waited.
pub struct Suppression {
    /// Names what suppresses all its instances, if anything does.
    pub find: fn(&Arc<Database>, &TenantSnapshot, &Notification) -> Result<Option<String>>,
    /// Returns the operation that has its instances reported when the suppression ends.
    pub record: fn(&TenantSnapshot, &Notification) -> Result<Op>,
}

/// A notification and its delivery state. Times are microseconds since 1970.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Notification {
    pub id: String,
    /// The OID and name of the alert, or of the channel for a test.
    pub object: u32,
    pub name: String,
    /// None for a test, a dashboard or a report, which has a message instead.
    pub event: Option<Event>,
    #[serde(default)]
    pub of_schedule: bool,
    /// Why it is resolved, unless its condition became false: `nodata`, `error`, `missing`, `dropped` or `definition`.
    #[serde(default)]
    pub cause: Option<String>,
    /// Set if it outlives its channel.
    #[serde(default)]
    pub retired: Option<RetiredChannel>,
    #[serde(default)]
    pub recipients: Recipients,
    pub message: Option<String>,
    /// Overrides the default subject.
    pub subject: Option<String>,
    pub figure: Option<Figure>,
    /// The runs of reports that are attached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<String>,
    /// Set if it is for one subscriber.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub addressee: Option<Addressee>,
    /// Set if it is the test message of a campaign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sample: Option<Sample>,
    /// The page of a delivered dashboard or report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The time of the evaluation, and the zone that times are shown in.
    pub at: i64,
    pub zone: String,
    pub group: Fields,
    pub annotations: Fields,
    pub instances: Vec<Reported>,
    pub template: Option<u32>,
    pub created_at: i64,
    /// Whether later notifications of its group are merged into it until its first attempt.
    pub gathers: bool,
    pub attempts: u32,
    /// The number of attempts that are known not to have arrived.
    pub refusals: u32,
    /// As [`Delivery::reached`].
    pub reached: usize,
    /// `None` while an attempt is in progress.
    pub next_attempt_at: Option<i64>,
    pub provider_status: Option<u16>,
    pub error: Option<String>,
}

/// An instance as reported in a notification.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Reported {
    pub fingerprint: String,
    pub episode_id: String,
    pub severity: Severity,
    pub since: i64,
    pub labels: Fields,
    pub values: Fields,
    pub reason: Option<String>,
}

/// The stored result of a channel's latest deliveries.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ChannelStatus {
    pub(crate) last_ok_at: Option<i64>,
    pub(crate) last_error: Option<String>,
    #[serde(default)]
    pub(crate) recent: RecentSends,
}

/// The latest attempts at a receiver's address, stored so that a restart does not reset its rate limit.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecentSends {
    /// A digest of the address.
    pub address: String,
    /// Microseconds since 1970, ascending.
    pub times: Vec<i64>,
}

/// Loads the recent attempts that a tenant's channels have stored.
pub fn load_recent_sends(snapshot: &TenantSnapshot) -> impl Iterator<Item = RecentSends> {
    let channels = snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Channel);
    channels.filter_map(|def| Some(state::<ChannelStatus>(snapshot, def.id).ok()??.recent))
}

/// A channel's next action.
#[derive(Debug)]
pub enum Next {
    Send(Box<Delivery>),
    /// Nothing is due before this time, in microseconds since 1970, unless more is queued.
    Wait(i64),
    /// Its queue is empty, or belongs to another node.
    Idle,
}

/// A pending delivery attempt.
#[derive(Debug)]
pub struct Delivery {
    pub channel: Endpoint,
    pub message: Message,
    /// How many recipients of a gateway, counted from the first, were finished before outcomes were stored by recipient.
    pub reached: AtomicUsize,
    /// The outcomes of earlier attempts, to which the sender adds those of this one.
    pub recipients: Mutex<Recipients>,
    /// Set by the sender, and stored with the outcome.
    pub recent: Mutex<RecentSends>,
    pub wording: Wording,
    /// The tenure that recorded the attempt.
    pub tenure: Tenure,
    pub files: Vec<MailFile>,
    pub(crate) tenant: TenantId,
    /// Where the functions of a channel run.
    pub(crate) database: Weak<Database>,
    key: RecordKey,
    figure: Option<Figure>,
    /// Why the message goes without its figure.
    drawing_error: Option<String>,
    runs: Vec<String>,
}

/// Why an attempt has failed.
#[derive(Clone, Debug, Default)]
pub struct Failure {
    pub error: String,
    /// The HTTP or SMTP status.
    pub status: Option<u16>,
    /// Another attempt would fail as well.
    pub permanent: bool,
    /// The message may have arrived anyway.
    pub unsure: bool,
    /// The retry delay that the receiver asked for, in microseconds.
    pub retry_after_us: Option<i64>,
    pub blame: Blame,
}

/// What a failure is about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Blame {
    /// This message, as far as is known.
    #[default]
    Message,
    /// The recipient does not exist.
    Address,
    /// Every message would fail, as with a wrong password.
    Channel,
    /// Either: a mail server may refuse to relay for anybody, or one recipient may have blocked the sender.
    ChannelOrMessage,
}

impl Failure {
    /// Blames a permanent failure on the channel.
    #[must_use]
    pub fn blame_channel(self) -> Failure {
        Failure { blame: if self.permanent { Blame::Channel } else { self.blame }, ..self }
    }
}

impl Notification {
    /// Creates a notification that waits `wait_us` for others of its group.
    pub fn due(now_us: i64, wait_us: i64) -> Notification {
        Notification {
            created_at: now_us,
            gathers: wait_us > 0,
            next_attempt_at: Some(now_us.saturating_add(wait_us)),
            ..Notification::default()
        }
    }

    /// Its status while it is queued.
    pub(crate) fn status(&self) -> &'static str {
        match (self.next_attempt_at, self.attempts) {
            (None, _) => "sending",
            (Some(_), 0) => "queued",
            (Some(_), _) => "retrying",
        }
    }

    pub(crate) fn event_name(&self) -> &'static str {
        self.event.map_or(if self.addressee.is_some() { "delivery" } else { "test" }, Event::name)
    }

    pub(crate) fn kind(&self) -> &'static str {
        match self.event {
            None if self.addressee.is_some() => "delivery",
            None => "channel",
            Some(_) if self.of_schedule => "schedule",
            Some(_) => "alert",
        }
    }

    /// Its row of `sys.notifications`. That of a subscriber belongs to the delivery, since its error may name their address.
    pub(crate) fn row(
        &self,
        channel: &str,
        status: &'static str,
        suppressed_by: Option<&str>,
        delivered_at: Option<i64>,
    ) -> Vec<Value> {
        // Whoever sees a delivery need not be allowed to see the instances of its alert.
        let (kind, object, name, group, instances) = match &self.addressee {
            Some(own) => ("delivery", own.delivery, &own.name, &Fields::new(), &Vec::new()),
            None => (self.kind(), self.object, &self.name, &self.group, &self.instances),
        };
        vec![
            (&self.id).into(),
            kind.into(),
            object.into(),
            name.into(),
            Value::json(group),
            self.event_name().into(),
            channel.to_string().into(),
            status.into(),
            suppressed_by.map(str::to_string).into(),
            self.attempts.into(),
            self.created_at.into(),
            self.next_attempt_at.filter(|_| status == self.status()).into(),
            delivered_at.into(),
            self.provider_status.into(),
            self.error.clone().into(),
            Value::json(instances),
        ]
    }

    /// The record key: time, lane and id. It orders the queue, and shows which notifications wait for which without
    /// decoding them.
    fn key(&self, channel: ObjectId) -> RecordKey {
        let lane = identity(&(self.object, &self.group, self.template));
        let lane = self.retired.as_ref().map_or(lane.clone(), |retired| format!("{lane}-{}", retired.oid));
        let lane = self.addressee.as_ref().map_or(lane.clone(), |addressee| format!("{lane}+{}", addressee.delivery));
        // A test to a mistyped address must not hold up the next.
        let lane = if self.sample.is_some() { self.id.clone() } else { lane };
        let name = format!("{:020} {lane} {}", self.at, self.id);
        RecordKey { kind: RecordKind::Notification, object: channel, name }
    }

    fn episodes(&self) -> HashSet<&str> {
        self.instances.iter().map(|instance| instance.episode_id.as_str()).collect()
    }

    /// Exponential backoff, reduced by up to half as jitter, so that notifications that failed together do not retry
    /// together.
    fn backoff_us(&self) -> i64 {
        let full = (BACKOFF_US << self.attempts.saturating_sub(1).min(20)).min(BACKOFF_US_MAX);
        let chance = i64::from_str_radix(&identity(&(&self.id, self.attempts))[..12], 16).unwrap_or_default();
        full - chance % (full / 2)
    }
}

fn lane(key: &RecordKey) -> Option<&str> {
    key.name.split(' ').nth(1)
}

/// Collects changes to one channel's queue as operations.
pub struct Outbox<'a> {
    pub channel: Object,
    snapshot: &'a TenantSnapshot,
    ops: Vec<Op>,
    ended: Vec<Vec<Value>>,
    /// The size of the existing queue, computed on first use.
    bytes: Option<usize>,
}

impl<'a> Outbox<'a> {
    pub fn of(snapshot: &'a TenantSnapshot, channel: u32) -> Result<Outbox<'a>> {
        let channel = if channel == RETIRED.0 {
            RetiredChannel::default().restore()?
        } else {
            Object::by_oid(&snapshot.catalog, channel)?
        };
        Ok(Outbox { channel, snapshot, ops: Vec::new(), ended: Vec::new(), bytes: None })
    }

    /// Queues a notification that is still to be delivered after the channel has been dropped.
    pub fn queue_beyond_drop(&mut self, notification: Notification) {
        let notification =
            Notification { retired: Some(RetiredChannel::new(self.snapshot, &self.channel)), ..notification };
        self.ops.push(put(self.snapshot, notification.key(RETIRED), &notification));
    }

    pub fn queue(&mut self, notification: Notification) {
        let queued = self.snapshot.records.of(RecordKind::Notification, self.channel.def.id);
        if *self.bytes.get_or_insert_with(|| queued.map(|(_, record)| record.value.len()).sum()) < QUEUED_BYTES_MAX {
            return self.keep(&notification);
        }
        let refused = Notification { error: Some("the queue of the channel is full".to_string()), ..notification };
        self.ended.push(refused.row(&self.channel.def.name, "failed", None, None));
    }

    pub fn suppress(&mut self, notification: &Notification, by: &str) {
        self.ended.push(notification.row(&self.channel.def.name, "suppressed", Some(by), None));
    }

    pub fn finish(mut self) -> Result<Vec<Op>> {
        self.ops.extend(history::NOTIFICATIONS.append(self.snapshot, self.ended)?);
        Ok(self.ops)
    }

    fn keep(&mut self, notification: &Notification) {
        self.ops.push(put(self.snapshot, notification.key(self.channel.def.id), notification));
    }

    fn end(&mut self, notification: &Notification, status: &'static str, delivered_at: Option<i64>) {
        self.ops.push(remove(self.snapshot, &notification.key(self.channel.def.id)));
        self.ended.push(notification.row(&self.channel.def.name, status, None, delivered_at));
    }

    /// Records the outcome of an attempt.
    fn attempted(
        &mut self,
        mut notification: Notification,
        result: &Result<Option<u16>, Failure>,
        delivery: Option<&Delivery>,
        database: &Database,
    ) -> Result<()> {
        let (now_us, tenant) = (database.engine.clock().now_us(), tenant_name(database, self.snapshot.tenant));
        let mut fared: ChannelStatus = state(self.snapshot, self.channel.def.id)?.unwrap_or_default();
        fared.recent = delivery.map_or(fared.recent, |delivery| delivery.recent.lock().clone());
        notification.error = result.as_ref().err().map(|failure| failure.error.clone());
        fared.last_error.clone_from(&notification.error);
        if let Some(addressee) = &notification.addressee {
            // Everybody who may use the channel sees its error.
            fared.last_error = fared.last_error.map(|_| "a delivery has failed; see sys.deliveries".to_string());
            let error = notification.error.clone().or_else(|| delivery?.drawing_error.clone());
            self.ops.extend(addressee.record_attempt(self.snapshot, error)?);
        }
        match result {
            Ok(status) => {
                (notification.provider_status, fared.last_ok_at) = (*status, Some(now_us));
                let (channel, event) = (&self.channel.def.name, notification.event_name());
                info!(tenant, channel, id = notification.id, name = notification.name, event, "delivered");
                self.end(&notification, "delivered", Some(now_us));
            }
            Err(Failure { error, status, permanent, unsure, retry_after_us, .. }) => {
                let again_at = now_us.saturating_add(notification.backoff_us().max(retry_after_us.unwrap_or_default()));
                let over = *permanent || again_at - notification.created_at > self.channel.duration_us("give_up_after");
                warn!(tenant, channel = self.channel.def.name, id = notification.id, error, over, "delivery failed");
                (notification.provider_status, notification.next_attempt_at) = (*status, Some(again_at));
                notification.refusals += u32::from(!unsure);
                if over { self.end(&notification, "failed", None) } else { self.keep(&notification) }
            }
        }
        self.ops
            .extend((self.channel.def.id != RETIRED).then(|| put_state(self.snapshot, self.channel.def.id, &fared)));
        Ok(())
    }

    /// The oldest notification that is due and not blocked by another, or else the time when one becomes due.
    fn first_due(&self, now_us: i64) -> Result<Result<Notification, Option<i64>>> {
        let (mut lanes, mut soonest) = (HashSet::new(), None::<i64>);
        let queued = self.snapshot.records.of(RecordKind::Notification, self.channel.def.id);
        for (_, record) in queued.filter(|(key, _)| lanes.insert(lane(key))) {
            let notification: Notification = decoded(record)?;
            match notification.next_attempt_at.filter(|at| *at > now_us) {
                Some(at) => soonest = Some(soonest.map_or(at, |soonest| soonest.min(at))),
                None => return Ok(Ok(notification)),
            }
        }
        Ok(Err(soonest))
    }

    /// Merges later notifications into `first`, or lets one cancel it. Returns `None` if nothing is left to send.
    fn condensed(&mut self, mut first: Notification) -> Result<Option<Notification>> {
        let key = first.key(self.channel.def.id);
        let queued = self.snapshot.records.of(RecordKind::Notification, key.object);
        for (_, record) in queued.filter(|(other, _)| **other != key && lane(other) == lane(&key)) {
            let next: Notification = decoded(record)?;
            // Cancel only delayed notifications: a reachable receiver is notified even of a short episode.
            let unsent = first.refusals == first.attempts && (first.attempts > 0 || first.gathers);
            if unsent
                && self.channel.says("supersede", "true")
                && (first.event, next.event) == (Some(Event::Firing), Some(Event::Resolved))
                && first.episodes() == next.episodes()
            {
                self.end(&first, "superseded", None);
                self.end(&next, "superseded", None);
                return Ok(None);
            }
            if !first.gathers || first.attempts > 0 || (first.event, &first.cause) != (next.event, &next.cause) {
                break;
            }
            self.end(&next, "superseded", None);
            let newer = next.episodes();
            first.instances.retain(|instance| !newer.contains(instance.episode_id.as_str()));
            first.instances.extend(next.instances);
        }
        Ok(Some(first))
    }
}

/// Returns a channel's next action. An attempt is recorded before it is returned.
///
/// # Errors
/// 3D000 or 42704 if the tenant or the channel is gone; I/O errors.
#[boxed]
pub async fn next_delivery(database: &Arc<Database>, tenant: TenantId, channel: ObjectId) -> Result<Next> {
    let group = database.engine.group(tenant)?;
    loop {
        let Some(tenure) = database.engine.homes().open_stay(group, tenant) else { return Ok(Next::Idle) };
        let (snapshot, now_us) = (database.engine.snapshot(tenant)?, database.engine.clock().now_us());
        let mut outbox = Outbox::of(&snapshot, channel.0)?;
        let first = match outbox.first_due(now_us)? {
            Ok(first) => first,
            Err(soonest) => return Ok(soonest.map_or(Next::Idle, Next::Wait)),
        };
        if let Some(retired) = &first.retired {
            outbox.channel = retired.restore()?;
        }
        let delivery = match outbox.condensed(first)? {
            Some(notification) => attempt_of(database, &tenure, &mut outbox, notification)?,
            None => None,
        };
        if let (true, Some(mut delivery)) =
            (try_ops(database, Some(&tenure), &snapshot, outbox.finish()?).await?, delivery)
        {
            if !delivery.runs.is_empty() {
                match (links::get().report_mailer.load)(database, tenant, &delivery.runs).await {
                    Ok(files) => delivery.files = files,
                    // An email is never sent without its reports.
                    Err(error) => {
                        let failure = Failure { error: error.message().to_string(), ..Failure::default() };
                        record_delivery(database, &delivery, &Err(failure)).await?;
                        continue;
                    }
                }
            }
            Box::pin(illustrate(database, &mut delivery)).await;
            return Ok(Next::Send(Box::new(delivery)));
        }
    }
}

/// Records the outcome of an attempt: the receiver's status, or a failure.
///
/// # Errors
/// As for [`next_delivery`].
#[boxed]
pub async fn record_delivery(
    database: &Database,
    delivery: &Delivery,
    result: &Result<Option<u16>, Failure>,
) -> Result<()> {
    loop {
        let snapshot = database.engine.snapshot(delivery.tenant)?;
        let Some(record) = snapshot.records.get(&delivery.key) else { return Ok(()) };
        let mut outbox = Outbox::of(&snapshot, delivery.key.object.0)?;
        let (reached, recipients) = (delivery.reached.load(Ordering::Relaxed), delivery.recipients.lock().clone());
        let notification = Notification { reached, recipients, ..decoded(record)? };
        if let Some(retired) = &notification.retired {
            outbox.channel = retired.restore()?;
        }
        outbox.attempted(notification, result, Some(delivery), database)?;
        if try_ops(database, Some(&delivery.tenure), &snapshot, outbox.finish()?).await? {
            return Ok(());
        }
    }
}

/// Draws the chart of an email in the channel's language. If that fails, the email says so.
async fn illustrate(database: &Arc<Database>, delivery: &mut Delivery) {
    let Some(mut figure) = delivery.figure.take() else { return };
    let chinese = language(delivery.channel.object.option("locale").unwrap_or_default()) == "zh";
    if chinese && figure.arguments.iter().all(|(name, _)| name != "locale") {
        figure.arguments.insert(0, ("locale".to_string(), "zh".to_string()));
    }
    match draw_attachment(database, delivery.tenant, figure).await {
        Ok(chart) => delivery.message.chart = Some(chart),
        Err(error) => {
            warn!(tenant = tenant_name(database, delivery.tenant), id = delivery.message.id, %error, "a mail goes without its chart");
            let words = if chinese { "图表无法绘制：" } else { "The chart could not be drawn: " };
            delivery.message.text += &format!("\n\n{words}{}", error.message());
            delivery.drawing_error = Some(format!("the chart could not be drawn: {}", error.message()));
        }
    }
}

fn attempt_of(
    database: &Arc<Database>,
    tenure: &Tenure,
    outbox: &mut Outbox<'_>,
    mut notification: Notification,
) -> Result<Option<Delivery>> {
    let (snapshot, tenant) = (outbox.snapshot, outbox.snapshot.tenant);
    let suppression = &links::get().suppression;
    if let Some(by) = (suppression.find)(database, snapshot, &notification)? {
        let owed = (suppression.record)(snapshot, &notification)?;
        outbox.ops.extend([remove(snapshot, &notification.key(outbox.channel.def.id)), owed]);
        outbox.suppress(&notification, &by);
        return Ok(None);
    }
    (notification.attempts, notification.next_attempt_at) = (notification.attempts + 1, None);
    let mut channel = outbox.channel.clone();
    notification.addressee.iter().for_each(|addressee| addressee.adapt_channel(&mut channel));
    notification.sample.iter().for_each(|sample| address_channel(&mut channel, Some(&sample.to)));
    // A link would make an SMS several.
    let is_short = channel.is_gateway() || ChannelType::find_vendor(channel.of_type()).is_some();
    let sender =
        snapshot.catalog.object(ObjectId(notification.object)).filter(|_| notification.event.is_some() && !is_short);
    let url = notification.url.clone().or_else(|| write_console_url(database, snapshot, sender?, &[]));
    let wording = Wording::new(&snapshot.catalog, &channel, &tenant_name(database, tenant), &notification, url);
    let message = match &notification.sample {
        Some(sample) => Ok((sample.build_message(&notification), Wording::default())),
        None => wording.and_then(|wording| Ok((wording.render(Excerpt::ALL)?, wording))),
    };
    let key = &database.options.secret_key;
    let endpoint = match &notification.retired {
        Some(retired) => Endpoint::open_with(key, tenant, channel, |oid| retired.secret(oid)),
        None => Endpoint::open(key, snapshot, channel),
    };
    let (error, permanent) = match (message, endpoint) {
        (Ok((message, wording)), Ok(channel)) => {
            outbox.keep(&notification);
            return Ok(Some(Delivery {
                key: notification.key(channel.object.def.id),
                channel,
                message,
                reached: notification.reached.into(),
                recipients: Mutex::new(notification.recipients),
                recent: Mutex::default(),
                wording,
                figure: notification.figure,
                drawing_error: None,
                runs: notification.files,
                files: Vec::new(),
                tenure: tenure.clone(),
                tenant,
                database: Arc::downgrade(database),
            }));
        }
        (Err(error), _) => (error, true),
        // The correct secret key may be restored later.
        (_, Err(error)) => (error, false),
    };
    let failure = Failure { error: error.message().to_string(), permanent, ..Failure::default() };
    outbox.attempted(notification, &Err(failure), None, database).map(|()| None)
}
