//! Hands the queued messages of a campaign to its sender, and stores their outcomes.
//!
//! A message is *queued*, then *leased*, then replaced by its *outcome*. For each burst:
//!
//! 1. [`Sender::lease_messages`] commits the leases, together with the time at which RATE LIMIT allows the next burst.
//! 2. It then checks PAUSE, consent and suppressions once more, and returns the messages that fail to the tick, unsent.
//! 3. The caller sends the others.
//! 4. [`Sender::record_results`] commits their outcomes.
//!
//! A lease has no timeout. A campaign has one sender at a time, which ends one burst before it leases the next, and a
//! former home can commit nothing. So a message that is found leased was abandoned between steps 1 and 4, by a crash, a
//! failover or a failed commit. Its outcome says that it may have arrived, even if it never left.
//!
//! The sender never repeats a message. The tick decides on that, and renders it again.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use sightline_channels::outbox::{Blame, Delivery, Failure, address_channel, update_channel_status};
use sightline_channels::secret::Endpoint;
use sightline_channels::template;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::object::mailbox::parse_mailboxes;
use sightline_context::stored::{decode_value, encode_value};
use sightline_lifecycle::record::try_ops;
use sightline_lifecycle::work::tenant_name;
use sightline_macros::boxed;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};

use crate::campaign::{Campaign, list_contact_kinds, parse_rate};
use crate::clicks::{COUNT_CLICKS, redirect_links};
use crate::consent::list_permitted;
use crate::hold::Hold;
use crate::queue::{Content, FailedAttempt, Message, Outcome};
use crate::rows::SENT;
use crate::state::{HOLD, OUTCOME, PACE, Records};
use crate::suppression::{count_entries, digest_address, list_suppressed};
use crate::tick::open_session;

/// The sender of one campaign.
#[derive(Debug)]
pub struct Sender {
    pub database: Arc<Database>,
    pub tenure: Tenure,
    pub tenant: TenantId,
    pub campaign: ObjectId,
}

/// A message that is recorded as being sent.
#[derive(Debug)]
pub struct Lease {
    pub delivery: Delivery,
    key: RecordKey,
    message: Message,
}

impl Lease {
    fn find_address(&self) -> Option<&str> {
        self.delivery.message.fields["to"].as_str()
    }

    /// An error without the recipient's address.
    fn redact(&self, error: &str) -> String {
        let Some(to) = self.find_address() else { return error.to_string() };
        let bare = parse_mailboxes(to).and_then(|mut all| all.pop()).map_or(to.to_string(), |mailbox| mailbox.address);
        error.strip_prefix(&format!("{bare}: ")).unwrap_or(error).replace(&bare, "…")
    }
}

/// The status from the receiver, or why the attempt failed.
pub type SendResult = Result<Option<u16>, Failure>;

impl Sender {
    fn now_us(&self) -> i64 {
        self.database.engine.clock().now_us()
    }

    /// Leases the messages that may be sent now. `admit` counts one against the rate limit of its channel, or refuses
    /// it.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn lease_messages(&self, admit: &mut (dyn FnMut(&Endpoint) -> bool + Send)) -> Result<Vec<Lease>> {
        let (snapshot, now_us) = (self.database.engine.snapshot(self.tenant)?, self.now_us());
        if snapshot.records.of(RecordKind::Notification, self.campaign).next().is_none() {
            return Ok(Vec::new());
        }
        let (campaign, records) =
            (Campaign::load(&snapshot.catalog, self.campaign)?, Records(&snapshot, self.campaign));
        let (burst, spacing_us) = compute_pace(&campaign)?;
        // Even when nothing may be sent, the loop settles the abandoned and expired messages at the head of the queue.
        let burst = if records.get::<i64>(PACE)?.is_some_and(|at| now_us < at && spacing_us > 0) { 0 } else { burst };
        let (mut ops, mut leases, mut refused) = (Vec::new(), Vec::new(), HashSet::new());
        let mut trials = HashMap::new();
        for (channel, record) in records.list(HOLD) {
            let hold: Hold = decode_value(&record.value)?;
            if let Some(channel) = channel.parse::<u32>().ok().filter(|_| hold.has_begun()) {
                trials.insert(channel, hold.choose_trial(&snapshot, campaign.def(), channel, now_us));
            }
        }
        let is_held =
            |message: &Message| trials.get(&message.channel).is_some_and(|id| id.as_ref() != Some(&message.id));
        for (key, record) in snapshot.records.of(RecordKind::Notification, self.campaign) {
            let message: Message = decode_value(&record.value)?;
            let failed = |error: String| FailedAttempt { at: now_us, error, ..FailedAttempt::default() };
            let outcome = if message.is_leased {
                let failed = failed("the server stopped while it was sending the message".to_string());
                Outcome::Failed(FailedAttempt { may_have_arrived: true, is_interrupted: true, ..failed })
            } else if campaign.def().paused.is_some() || message.expires_at <= now_us {
                // The tick checks and renders it again when it is next due.
                Outcome::Returned
            } else if leases.len() == burst {
                break;
            } else if refused.contains(&message.channel) || is_held(&message) {
                continue;
            } else {
                match self.build_delivery(&snapshot, &campaign, &message) {
                    Err(error) => Outcome::Failed(failed(error.message().to_string())),
                    Ok(delivery) if admit(&delivery.channel) => {
                        // A leased record is never sent from again, so only the delivery in memory keeps the text.
                        let message = Message { is_leased: true, content: Content::default(), ..message };
                        ops.push(Op::PutRecord(snapshot.records.change(key.clone(), Some(encode_value(&message)))));
                        leases.push(Lease { delivery, key: key.clone(), message });
                        continue;
                    }
                    Ok(_) => {
                        refused.insert(message.channel);
                        continue;
                    }
                }
            };
            ops.extend(self.finish_message(&snapshot, key, &message, outcome));
        }
        debug_assert!(leases.len() <= burst, "a burst stays within the rate limit");
        ops.extend((spacing_us > 0 && !leases.is_empty()).then(|| records.put(PACE, &(now_us + spacing_us))));
        // After a conflict no lease is stored, so none of these messages may be sent.
        if ops.is_empty() || !try_ops(&self.database, Some(&self.tenure), &snapshot, ops).await? {
            return Ok(Vec::new());
        }
        Box::pin(self.confirm_leases(leases)).await
    }

    /// Returns the leases that may still be sent, and gives the others back. It runs after the leases have committed,
    /// so it sees every withdrawal and PAUSE that was acknowledged before them.
    async fn confirm_leases(&self, leases: Vec<Lease>) -> Result<Vec<Lease>> {
        let permitted = Box::pin(self.list_permitted_keys(&leases)).await;
        // If the check fails, all are given back first. Left leased, they would count as possibly sent.
        let is_permitted = |lease: &Lease| permitted.as_ref().is_ok_and(|keys| keys.contains(&lease.message.key));
        let (confirmed, refused): (Vec<_>, Vec<_>) = leases.into_iter().partition(is_permitted);
        if !refused.is_empty() {
            self.commit(|snapshot| {
                let finish =
                    |lease: &Lease| self.finish_message(snapshot, &lease.key, &lease.message, Outcome::Returned);
                Ok(refused.iter().flat_map(finish).collect())
            })
            .await?;
        }
        permitted.map(|_| confirmed)
    }

    async fn list_permitted_keys(&self, leases: &[Lease]) -> Result<HashSet<String>> {
        let snapshot = self.database.engine.snapshot(self.tenant)?;
        let campaign = Campaign::load(&snapshot.catalog, self.campaign)?;
        let keys = leases.iter().map(|lease| lease.message.key.clone()).collect();
        let consent_rows = count_entries(&snapshot, &campaign.entity.object.def);
        if campaign.def().paused.is_some() {
            Ok(HashSet::new())
        } else if leases.iter().all(|lease| lease.message.consent_rows == consent_rows) {
            // The logs only grow, so the same length means that the tick's check still holds.
            Ok(keys)
        } else {
            let mut session = Box::pin(open_session(&self.database, self.tenant, campaign.def())).await?;
            let ctx = session.context()?;
            let mut keys = list_permitted(&ctx, &campaign, keys).await?;
            let addresses =
                leases.iter().filter_map(|l| Some((l.message.key.clone(), digest_address(l.find_address()?))));
            for (key, _) in Box::pin(list_suppressed(&ctx, &campaign, addresses.collect())).await? {
                keys.remove(&key);
            }
            Ok(keys)
        }
    }

    /// Stores the outcomes of leased messages.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn record_results(&self, results: &[(Lease, SendResult)]) -> Result<()> {
        debug_assert!(results.iter().all(|(lease, _)| lease.message.is_leased), "only leased messages are sent");
        self.commit(|snapshot| {
            let (at, mut ops, mut statuses) = (self.now_us(), Vec::new(), BTreeMap::new());
            let Ok(campaign) = Campaign::load(&snapshot.catalog, self.campaign) else { return Ok(ops) };
            for (lease, result) in results {
                let outcome = match result {
                    Ok(status) => Outcome::Sent { at, status: *status },
                    Err(failure) if failure.blame == Blame::Channel && !failure.unsure => Outcome::Returned,
                    Err(failure) => Outcome::Failed(FailedAttempt {
                        at,
                        status: failure.status,
                        error: failure.error.clone(),
                        is_permanent: failure.permanent && failure.blame != Blame::ChannelOrMessage,
                        may_have_arrived: failure.unsure,
                        is_interrupted: false,
                        retry_after_us: failure.retry_after_us.unwrap_or_default(),
                        bounced: lease.find_address().filter(|_| failure.blame == Blame::Address).map(digest_address),
                    }),
                };
                // A message that was refused goes behind those that are due.
                let due_at = if matches!(outcome, Outcome::Returned) { at } else { lease.message.due_at };
                let message = Message { due_at, ..lease.message.clone() };
                ops.extend(self.finish_message(snapshot, &lease.key, &message, outcome));
                // An error may quote an address, which those who only see the channel must not learn.
                let status =
                    result.as_ref().map(|_| at).map_err(|_| "a message of a campaign was not sent".to_string());
                statuses.insert(lease.message.channel, (status, lease.delivery.recent.lock().clone()));
            }
            for (channel, (status, recent)) in statuses {
                ops.extend(update_channel_status(snapshot, ObjectId(channel), status, recent)?);
            }
            ops.extend(self.update_holds(snapshot, results, at)?);
            // The receiver may have counted the messages as late as now.
            let (_, spacing_us) = compute_pace(&campaign)?;
            ops.extend((spacing_us > 0).then(|| Records(snapshot, self.campaign).put(PACE, &(at + spacing_us))));
            Ok(ops)
        })
        .await
    }

    fn update_holds(&self, snapshot: &TenantSnapshot, results: &[(Lease, SendResult)], at: i64) -> Result<Vec<Op>> {
        let (records, mut ops) = (Records(snapshot, self.campaign), Vec::new());
        for channel in results.iter().map(|(lease, _)| lease.message.channel).collect::<HashSet<_>>() {
            let (name, own) =
                (Hold::name(channel), results.iter().filter(|(lease, _)| lease.message.channel == channel));
            if own.clone().any(|(_, result)| result.is_ok()) {
                ops.extend(records.remove(&name));
                continue;
            }
            let (mut hold, steps) =
                (records.get::<Hold>(&name)?.unwrap_or_default(), records.load_state()?.counts.steps);
            for (lease, failure) in own.filter_map(|(lease, result)| Some((lease, result.as_ref().err()?))) {
                let has_sent = steps.sum(&lease.message.step, &[SENT]) > 0;
                if hold.count_failure(failure, lease.message.attempts, has_sent) {
                    hold.extend(&lease.message.id, lease.redact(&failure.error), at, snapshot);
                }
            }
            ops.extend((!hold.is_empty()).then(|| records.put(&name, &hold)));
        }
        Ok(ops)
    }

    /// Retries conflicts without a limit, since giving up would turn known outcomes into unknown ones.
    async fn commit(&self, build: impl Fn(&TenantSnapshot) -> Result<Vec<Op>>) -> Result<()> {
        loop {
            let snapshot = self.database.engine.snapshot(self.tenant)?;
            let ops = build(&snapshot)?;
            if ops.is_empty() || try_ops(&self.database, Some(&self.tenure), &snapshot, ops).await? {
                return Ok(());
            }
        }
    }

    /// The operations that replace a queued message with its outcome; none if it is gone.
    fn finish_message(
        &self,
        snapshot: &TenantSnapshot,
        key: &RecordKey,
        message: &Message,
        outcome: Outcome,
    ) -> Vec<Op> {
        // ERASE may have removed it meanwhile, and an outcome would store the entity's key again.
        if snapshot.records.get(key).is_none() {
            return Vec::new();
        }
        let finished = Message { content: Content::default(), outcome: Some(outcome), ..message.clone() };
        let outcome = Records(snapshot, self.campaign).put(&format!("{OUTCOME}{}", message.id), &finished);
        vec![Op::PutRecord(snapshot.records.change(key.clone(), None)), outcome]
    }

    fn build_delivery(&self, snapshot: &TenantSnapshot, campaign: &Campaign, message: &Message) -> Result<Delivery> {
        let (mut channel, content) = (Object::by_oid(&snapshot.catalog, message.channel)?, &message.content);
        let to = content.to.as_ref().filter(|_| !list_contact_kinds(channel.of_type()).is_empty());
        address_channel(&mut channel, to);
        // Personal data stays out of the server's log.
        let (subject, body) = match channel.of_type() {
            "log" => (format!("campaign {}, step {}", campaign.def().name, message.step), String::new()),
            _ => (content.subject.clone(), content.body.clone()),
        };
        let mut rendered = template::Message {
            id: message.id.clone(),
            subject,
            text: body.clone(),
            body,
            format: content.format.clone(),
            fields: message.build_fields(&tenant_name(&self.database, self.tenant), &campaign.def().name),
            ..template::Message::default()
        };
        if channel.of_type() == "email" && campaign.object.says(COUNT_CLICKS, "true") {
            redirect_links(&self.database, snapshot, campaign, message, &mut rendered)?;
        }
        let channel = Endpoint::open(&self.database.options.secret_key, snapshot, channel)?;
        Ok(Delivery::new(channel, rendered, self.tenure.clone(), self.tenant).with_database(&self.database))
    }
}

/// How many messages are sent at once, and the microseconds from one such burst to the next.
///
/// The size of a burst divides the count of RATE LIMIT, so that no period, wherever it starts, holds more messages.
fn compute_pace(campaign: &Campaign) -> Result<(usize, i64)> {
    const BURST_US_MAX: i64 = 1_000_000;
    let concurrency = campaign.object.number("concurrency").unwrap_or(1_i64);
    let Some((count, per_us)) = campaign.clauses.rate_limit.as_ref().map(parse_rate).transpose()? else {
        return Ok((concurrency as usize, 0));
    };
    let compute_spacing = |burst: i64| (per_us + count / burst - 1) / (count / burst);
    let burst =
        (2..=concurrency).rfind(|burst| count % burst == 0 && compute_spacing(*burst) <= BURST_US_MAX).unwrap_or(1);
    Ok((burst as usize, compute_spacing(burst)))
}
