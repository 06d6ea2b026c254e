//! The records of erasures. They are JSON: a field may be added if it has a default, and is never renamed.
//!
//! The ledger has a [`Header`], and an [`Entry`] for each erased key, whose name is an HMAC of that key. Until an
//! erasure is done, a record of kind [`RecordKind::Purge`] with the same name has its [`Progress`].
//!
//! The [`Stage`] of an erasure only advances. Erasing a key again replaces both records, with a new id and the first
//! stage. Entries are never removed: loads, campaigns and restores consult them for as long as the tenant exists.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::catalog::TenantCatalog;
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, ObjectId, TenantId};

use crate::key::Key;
use crate::pass::report_contention;
use crate::rules::Rules;
use crate::traces::Subject;

/// Records are changed by compare-and-swap, and other writers may change them several times a second.
const TRIES_MAX: usize = 200;
const DIGEST_BYTES: usize = 16;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Header {
    /// The key of the HMAC. It is not sealed, since a restore may lack the server's key.
    secret: [u8; 32],
    pub(crate) last_id: i64,
    /// The distinct rules of all entries.
    pub(crate) rules: Vec<Rules>,
}

/// Times are microseconds since 1970.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) id: i64,
    /// A position in [`Header::rules`].
    pub(crate) rules: usize,
    pub(crate) entity: String,
    pub(crate) requested_at: i64,
    pub(crate) requested_by: String,
    pub(crate) rows: i64,
    pub(crate) done_at: Option<i64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    /// Queries may still find something.
    #[default]
    Removing,
    /// Only files may still have something.
    Purging,
    /// No node has anything. The record stays until the backups have the entry.
    Purged,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The entry's id. A key that is erased again gets a new one.
    pub(crate) id: i64,
    pub(crate) stage: Stage,
    /// Whether the tenant's backups have the entry.
    pub(crate) is_copied: bool,
    /// Whether a removal that is held up no longer needs the erased rows to find its key and contacts.
    #[serde(default)]
    pub(crate) is_searched: bool,
}

/// The name of an entry that is not done, and its progress.
pub(crate) type Pending = (String, Progress);

fn build_key(kind: RecordKind, name: &str) -> RecordKey {
    RecordKey { kind, object: ObjectId(0), name: name.to_owned() }
}

fn read_record<T: DeserializeOwned>(snapshot: &TenantSnapshot, kind: RecordKind, name: &str) -> Result<Option<T>> {
    snapshot.records.get(&build_key(kind, name)).map(|record| decode_value(&record.value)).transpose()
}

fn put_record(snapshot: &TenantSnapshot, kind: RecordKind, name: &str, value: Option<&impl Serialize>) -> Op {
    Op::PutRecord(snapshot.records.change(build_key(kind, name), value.map(encode_value)))
}

fn list_records<T: DeserializeOwned>(snapshot: &TenantSnapshot, kind: RecordKind) -> Result<Vec<(String, T)>> {
    // The empty name is the header, or among the progress records the marker that closes a restored tenant.
    let named = snapshot.records.of(kind, ObjectId(0)).filter(|(key, _)| !key.name.is_empty());
    named.map(|(key, record)| Ok((key.name.clone(), decode_value(&record.value)?))).collect()
}

impl Header {
    /// None before the first erasure.
    pub(crate) fn find(snapshot: &TenantSnapshot) -> Result<Option<Header>> {
        read_record(snapshot, RecordKind::Erasure, "")
    }

    pub(crate) fn generate() -> Result<Header> {
        let mut header = Header::default();
        SystemRandom::new().fill(&mut header.secret).map_err(|_| Error::internal("the system gave no random bytes"))?;
        Ok(header)
    }

    pub(crate) fn put(&self, snapshot: &TenantSnapshot) -> Op {
        put_record(snapshot, RecordKind::Erasure, "", Some(self))
    }

    /// Returns the position of the rules, and adds them if they are new.
    pub(crate) fn add_rules(&mut self, mut rules: Rules, catalog: &TenantCatalog) -> usize {
        let same_entity = self.rules.iter().find(|known| (known.table, &known.key) == (rules.table, &rules.key));
        // A key must keep its HMAC when the foreign keys around its table change, or it would get a second entry.
        // A new domain is random, since a restore may merge the ledgers of two tenants with the same secret.
        let new = || (uuid::Uuid::new_v4().as_fields().0 as usize, None);
        (rules.domain, rules.secret) = same_entity.map_or_else(new, |known| (known.domain, known.secret));
        rules.record_names(catalog);
        self.place_rules(rules)
    }

    /// As [`add_rules`](Header::add_rules), for rules of another ledger, whose entries keep their names.
    pub(crate) fn adopt_rules(&mut self, rules: Rules, other: &Header) -> usize {
        let secret = Some(rules.secret.unwrap_or(other.secret)).filter(|secret| *secret != self.secret);
        self.place_rules(Rules { secret, ..rules })
    }

    fn place_rules(&mut self, rules: Rules) -> usize {
        self.rules.iter().position(|known| *known == rules).unwrap_or_else(|| {
            self.rules.push(rules);
            self.rules.len() - 1
        })
    }

    /// Rules that name only an entity, for each that has entries. Which tables refer to it is a matter of the catalog.
    pub(crate) fn list_entities(&self) -> Vec<Rules> {
        let entities = BTreeSet::from_iter(self.rules.iter().map(|r| (r.table, r.key.clone(), r.domain, r.secret)));
        let build = |(table, key, domain, secret)| Rules { table, key, domain, secret, ..Rules::default() };
        entities.into_iter().map(build).collect()
    }

    pub(crate) fn get_rules(&self, position: usize) -> Result<&Rules> {
        self.rules
            .get(position)
            .ok_or_else(|| Error::new(SqlState::DATA_CORRUPTED, "the ledger of erasures is damaged"))
    }

    /// Returns the function that names the entries for the keys of an entity.
    pub(crate) fn build_namer(&self, rules: &Rules) -> impl Fn(&Key) -> String + use<> {
        let (secret, domain) = (hmac::Key::new(hmac::HMAC_SHA256, &rules.secret.unwrap_or(self.secret)), rules.domain);
        move |key| URL_SAFE_NO_PAD.encode(hmac::sign(&secret, &encode_value(&(domain, key))))
    }

    /// Returns the function that computes the digests of [traces](crate::traces).
    pub(crate) fn build_digester(&self, subject: &Subject) -> impl Fn(&Key) -> String + use<> {
        let (secret, subject) = (hmac::Key::new(hmac::HMAC_SHA256, &self.secret), subject.clone());
        move |key| {
            URL_SAFE_NO_PAD.encode(&hmac::sign(&secret, &encode_value(&(&subject, key))).as_ref()[..DIGEST_BYTES])
        }
    }
}

impl Entry {
    pub(crate) fn find(snapshot: &TenantSnapshot, name: &str) -> Result<Option<Entry>> {
        read_record(snapshot, RecordKind::Erasure, name)
    }

    pub(crate) fn exists(snapshot: &TenantSnapshot, name: &str) -> bool {
        snapshot.records.get(&build_key(RecordKind::Erasure, name)).is_some()
    }

    pub(crate) fn list(snapshot: &TenantSnapshot) -> Result<Vec<(String, Entry)>> {
        list_records(snapshot, RecordKind::Erasure)
    }

    /// The operations that store it with all its work still to do.
    pub(crate) fn start(self, snapshot: &TenantSnapshot, name: &str) -> [Op; 2] {
        let progress = Progress { id: self.id, ..Progress::default() };
        [
            put_record(snapshot, RecordKind::Erasure, name, Some(&Entry { done_at: None, ..self })),
            put_record(snapshot, RecordKind::Purge, name, Some(&progress)),
        ]
    }
}

pub(crate) fn list_pending(snapshot: &TenantSnapshot, is_wanted: impl Fn(&Progress) -> bool) -> Result<Vec<Pending>> {
    let mut pending: Vec<Pending> = list_records(snapshot, RecordKind::Purge)?;
    pending.retain(|(_, progress)| is_wanted(progress));
    Ok(pending)
}

/// Changes the progress of these erasures, unless their keys have been erased again. Returns the index of the command.
pub(crate) async fn advance_erasures(
    database: &Database,
    tenure: &Tenure,
    tenant: TenantId,
    pending: &[Pending],
    change: impl Fn(&mut Progress),
) -> Result<Index> {
    commit_records(database, tenure, tenant, |snapshot| {
        let mut ops = Vec::new();
        for (name, started) in pending {
            let progress = read_record::<Progress>(snapshot, RecordKind::Purge, name)?;
            // A job that started before the key was erased again has not done the work of the new erasure.
            let Some(mut progress) = progress.filter(|progress| progress.id == started.id) else { continue };
            change(&mut progress);
            let is_done = progress.stage == Stage::Purged && progress.is_copied;
            ops.push(put_record(snapshot, RecordKind::Purge, name, (!is_done).then_some(&progress)));
            if let Some(entry) = Entry::find(snapshot, name)?.filter(|_| is_done) {
                let entry = Entry { done_at: Some(database.engine.clock().now_us()), ..entry };
                ops.push(put_record(snapshot, RecordKind::Erasure, name, Some(&entry)));
            }
        }
        Ok(ops)
    })
    .await
}

/// Commits operations, and builds them again as long as others change their records first. Returns an index that
/// includes them.
pub(crate) async fn commit_records(
    database: &Database,
    tenure: &Tenure,
    tenant: TenantId,
    build: impl Fn(&TenantSnapshot) -> Result<Vec<Op>>,
) -> Result<Index> {
    let engine = &database.engine;
    for _ in 0..TRIES_MAX {
        let snapshot = engine.snapshot(tenant)?;
        let ops = build(&snapshot)?;
        if ops.is_empty() {
            return Ok(snapshot.index);
        }
        let command = Command::new(Some(tenant), engine.clock().now_us(), snapshot.index, ops);
        if let Outcome::Applied(applied) = engine.propose(command.within(Some(tenure))).await? {
            return Ok(applied.index);
        }
    }
    Err(report_contention())
}
