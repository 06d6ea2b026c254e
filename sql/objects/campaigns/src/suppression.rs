//! The addresses that the campaigns of an entity do not write to, whichever rows have them.
//!
//! The list is a log. It holds digests and no keys, so that it can outlive an erased person. An entry without a purpose
//! suppresses the address, or lifts all earlier entries. One with a purpose comes from an unsubscribe link, and does not apply to
//! a row that has given its consent since.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use ring::digest::{SHA256, digest};
use sightline_context::catalog::rows::Value;
use sightline_context::object::mailbox::parse_mailboxes;
use sightline_context::query::QueryContext;
use sightline_segments::entity::{CONSENT_LOG, SUPPRESSIONS};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::SAFEGUARDS_LEVEL;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::hex::encode_hex;
use sightline_types::sql_type::SqlType;

use crate::campaign::Campaign;
use crate::query::{Table, commit_entries, provide_keys, provide_rows, read_rows};

// The sources of entries.
pub(crate) const BOUNCE: &str = "bounce";
pub(crate) const UNSUBSCRIBE: &str = "unsubscribe";
pub(crate) const SQL: &str = "sql";

#[derive(Debug)]
pub(crate) struct Suppression {
    pub(crate) digest: String,
    pub(crate) purpose: Option<String>,
    pub(crate) is_suppressed: bool,
    pub(crate) source: &'static str,
}

/// The SHA-256 of a bare mail address in lower case, of a phone number's digits, or of any other address as it is.
pub(crate) fn digest_address(address: &str) -> String {
    let is_phone = address.chars().all(|c| c.is_ascii_digit() || " +-().".contains(c));
    let plain = match parse_mailboxes(address).as_deref() {
        Some([mailbox]) => mailbox.address.to_lowercase(),
        _ if is_phone => address.replace(|c: char| !c.is_ascii_digit(), ""),
        _ => address.trim().to_string(),
    };
    encode_hex(digest(&SHA256, plain.as_bytes()).as_ref())
}

/// Grows with every entry that could forbid a message.
pub(crate) fn count_entries(snapshot: &TenantSnapshot, entity: &ObjectDef) -> u64 {
    CONSENT_LOG.count_rows(snapshot, entity) + SUPPRESSIONS.count_rows(snapshot, entity)
}

/// Adds entries to the session's transaction. Until all nodes would respect them, it adds none.
pub(crate) fn push_suppressions(session: &mut Session, entity: &ObjectDef, entries: &[Suppression]) -> Result<()> {
    let ctx = session.context()?;
    if entries.is_empty() || !ctx.meta.supports(SAFEGUARDS_LEVEL) {
        return Ok(());
    }
    session.transaction().push(Vec::from_iter(SUPPRESSIONS.create(&ctx, entity)?), 0, None)?;
    // A new context, which has the list if it was just created.
    let ctx = session.context()?;
    let [first, consents] =
        [&SUPPRESSIONS, &CONSENT_LOG].map(|log| log.count_rows(&ctx.snapshot, entity).cast_signed());
    let rows = entries.iter().zip(first..).map(|(entry, seq)| {
        let (digest, purpose) = ((&entry.digest).into(), entry.purpose.as_ref().into());
        vec![
            digest,
            purpose,
            entry.is_suppressed.into(),
            seq.into(),
            consents.into(),
            ctx.now_us.into(),
            entry.source.into(),
        ]
    });
    let append = Table::find(&ctx, &SUPPRESSIONS, entity)?.append(rows.collect())?;
    session.transaction().push(Vec::from_iter(append), 0, None)
}

/// As [`push_suppressions`], in a transaction of its own.
pub(crate) async fn append_suppressions(
    session: &mut Session,
    entity: &ObjectDef,
    entries: &[Suppression],
) -> Result<()> {
    commit_entries(session, &|session| push_suppressions(session, entity, entries)).await
}

/// The entries in force for an address and a purpose.
#[derive(Debug, Default)]
pub(crate) struct Standing {
    is_blocked: bool,
    /// The length of the consent log at the last unsubscription.
    pub(crate) unsubscribed_at: Option<i64>,
}

/// By digest. Addresses without entries are missing.
pub(crate) async fn read_standings<'a>(
    ctx: &Arc<QueryContext>,
    entity: &ObjectDef,
    purpose: &str,
    digests: impl Iterator<Item = &'a String>,
) -> Result<HashMap<String, Standing>> {
    let mut standings = HashMap::<String, Standing>::new();
    let Some(list) = SUPPRESSIONS.find(&ctx.snapshot.catalog, entity).cloned().map(Table) else { return Ok(standings) };
    let rows = digests.map(|digest| vec![Value::from(digest)]).collect();
    let (ctx, wanted) = provide_rows(ctx, &[("wanted", SqlType::Text)], rows)?;
    // Of concurrent entries, the one that suppresses comes last.
    let sql = format!(
        "SELECT address_sha256, suppressed, CASE WHEN purpose IS NOT NULL THEN consent_seq END FROM {} \
         WHERE address_sha256 IN (SELECT wanted FROM {wanted}) AND coalesce(purpose = {}, true) ORDER BY seq, suppressed",
        list.name(),
        literal(purpose)
    );
    for row in Box::pin(read_rows(&ctx, &sql)).await? {
        let standing = standings.entry(row[0].text().unwrap_or_default().to_string()).or_default();
        match (row[1].bool(), row[2].int()) {
            (Some(false), _) => *standing = Standing::default(),
            (_, None) => standing.is_blocked = true,
            (_, consents) => standing.unsubscribed_at = consents,
        }
    }
    Ok(standings)
}

/// Those of the recipients, each a key and the digest of its address, that a campaign must not write to.
pub(crate) async fn list_suppressed(
    ctx: &Arc<QueryContext>,
    campaign: &Campaign,
    mut recipients: HashSet<(String, String)>,
) -> Result<HashSet<(String, String)>> {
    let entity = &campaign.entity.object.def;
    let standings =
        read_standings(ctx, entity, campaign.purpose(), recipients.iter().map(|(_, digest)| digest)).await?;
    recipients.retain(|(_, digest)| standings.contains_key(digest));
    let mut granted = HashMap::new();
    if let Some(log) = CONSENT_LOG.find(&ctx.snapshot.catalog, entity).filter(|_| !recipients.is_empty()) {
        let (ctx, is_wanted) = provide_keys(ctx, recipients.iter().map(|(key, _)| key))?;
        let (log, purpose) = (Table(log.clone()).name(), literal(campaign.purpose()));
        let sql = format!(
            "SELECT entity_key, max(seq) FROM {log} WHERE granted AND purpose = {purpose} AND {is_wanted} GROUP BY 1"
        );
        let rows = Box::pin(read_rows(&ctx, &sql)).await?;
        granted.extend(rows.iter().filter_map(|row| Some((row[0].text()?.to_string(), row[1].int()?))));
    }
    recipients.retain(|(key, digest)| {
        let Standing { is_blocked, unsubscribed_at } = standings[digest];
        is_blocked || unsubscribed_at.is_some_and(|at| granted.get(key).is_none_or(|seq| *seq < at))
    });
    Ok(recipients)
}
