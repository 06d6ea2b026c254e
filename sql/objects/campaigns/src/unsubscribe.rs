//! Unsubscribe links. A link is sealed with the server's key and stored nowhere, and can only withdraw consent.

use std::collections::HashSet;
use std::sync::Arc;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
pub(crate) use sightline_channels::address::find_public_url;
use sightline_context::database::{Database, find_tenant};
use sightline_context::query::QueryContext;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::SAFEGUARDS_LEVEL;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::object_kind::ObjectKind;
use url::Url;

use crate::campaign::Campaign;
use crate::consent::{ConsentEntry, append_consents, read_consents};
use crate::queue::Content;
use crate::state::find_by_uid;
use crate::suppression::{Suppression, UNSUBSCRIBE, append_suppressions, read_standings};
use crate::tick::open_session;

/// No other sealed value opens as a link.
const SEAL_PURPOSE: &[u8] = b"unsubscribe link";

/// Stands for the token in a dry run and a test message.
pub const SAMPLE_TOKEN: &str = "sample";

/// The option that says whether a mail without a link gets one.
pub(crate) const FOOTER: &str = "unsubscribe_footer";

/// What a link stands for. Links outlive releases, so every encoding must stay readable.
#[derive(Debug)]
pub(crate) struct Link {
    /// These two find the entity after the campaign is dropped.
    pub(crate) tenant: u32,
    pub(crate) entity: u32,
    /// The campaign's uid, which finds the entity after a restore.
    pub(crate) campaign: String,
    pub(crate) purpose: String,
    pub(crate) key: String,
    pub(crate) is_chinese: bool,
    /// The digest of the address that it was sent to. Links from before format 12 have none.
    pub(crate) address: Option<String>,
}

impl Link {
    /// None without `public_url`.
    pub(crate) fn write_url(&self, ctx: &QueryContext) -> Result<Option<String>> {
        let Some(base) = find_public_url(&ctx.database) else { return Ok(None) };
        let fields = (self.tenant, self.entity, &self.campaign, &self.purpose, &self.key, self.is_chinese);
        let bytes = match self.address.as_ref().filter(|_| ctx.meta.supports(SAFEGUARDS_LEVEL)) {
            Some(address) => encode_value(&(fields, address)),
            None => encode_value(&fields),
        };
        let sealed = ctx.database.options.secret_key.sealed(SEAL_PURPOSE, bytes.to_vec())?;
        Ok(Some(join_url(base, &ctx.identity.tenant_name, &BASE64_URL_SAFE_NO_PAD.encode(sealed))))
    }

    /// A link that does nothing, for DRY RUN.
    pub(crate) fn write_sample(ctx: &QueryContext) -> String {
        let base = find_public_url(&ctx.database);
        base.map_or_else(
            || "(public_url is not set)".to_string(),
            |base| join_url(base, &ctx.identity.tenant_name, SAMPLE_TOKEN),
        )
    }

    fn open(database: &Database, token: &str) -> Option<Link> {
        let bytes = database.options.secret_key.opened(SEAL_PURPOSE, BASE64_URL_SAFE_NO_PAD.decode(token).ok()?)?;
        let decoded = decode_value(&bytes).or_else(|_| decode_value(&bytes).map(|fields| (fields, None)));
        let ((tenant, entity, campaign, purpose, key, is_chinese), address) = decoded.ok()?;
        Some(Link { tenant, entity, campaign, purpose, key, is_chinese, address })
    }

    fn find_entity(&self, snapshot: &TenantSnapshot) -> Option<Arc<ObjectDef>> {
        let catalog = &snapshot.catalog;
        if snapshot.tenant.0 == self.tenant {
            let entity = catalog.object(ObjectId(self.entity)).filter(|def| def.kind == ObjectKind::Entity);
            if entity.is_some() {
                return entity.cloned();
            }
        }
        Some(Campaign::load(catalog, find_by_uid(snapshot, &self.campaign)?.id).ok()?.entity.object.def)
    }
}

pub(crate) fn wants_footer(campaign: &Campaign) -> bool {
    campaign.object.option(FOOTER).map_or(campaign.purpose() == "marketing", |value| value.eq_ignore_ascii_case("true"))
}

/// Ends the body of a mail with its unsubscribe link, unless it has the link already.
pub(crate) fn append_footer(content: &mut Content, is_chinese: bool) {
    let Some(url) = content.unsubscribe_url.as_ref().filter(|url| Url::parse(url).is_ok()) else { return };
    let (word, body) = (if is_chinese { "退订" } else { "Unsubscribe" }, &mut content.body);
    // As templates in HTML and Markdown escape it.
    if body.replace("&#x2f;", "/").replace("%5F", "_").contains(url) {
        return;
    }
    match content.format.as_str() {
        "html" => body.insert_str(
            find_visible_end(body),
            &format!("<p style=\"font-size: small\"><a href=\"{}\">{word}</a></p>", url.replace('&', "&amp;")),
        ),
        "markdown" => {
            let is_in_code = body.lines().filter(|line| line.starts_with("```")).count() % 2 == 1;
            *body = format!("{}{}\n\n[{word}](<{url}>)", body.trim_end(), if is_in_code { "\n```" } else { "" });
        }
        "text" => *body = format!("{}\n\n{word}: {url}", body.trim_end()),
        _ => {}
    }
}

/// Where the body of a page ends, or a comment begins that never ends.
fn find_visible_end(html: &str) -> usize {
    let (html, mut at) = (html.to_ascii_lowercase(), 0);
    loop {
        let comment = html[at..].find("<!--").map_or(html.len(), |offset| at + offset);
        match (html[at..comment].find("</body"), html[comment..].find("-->")) {
            (Some(offset), _) => return at + offset,
            (None, Some(length)) => at = comment + length,
            (None, None) => return comment,
        }
    }
}

fn join_url(mut base: Url, tenant: &str, token: &str) -> String {
    if let Ok(mut segments) = base.path_segments_mut() {
        segments.pop_if_empty().extend(["unsubscribe", tenant, token]);
    }
    base.into()
}

/// The consent that a valid link can withdraw.
#[derive(Debug)]
pub struct Subscription {
    tenant: TenantId,
    entity: Arc<ObjectDef>,
    link: Link,
}

impl Subscription {
    /// # Errors
    /// 42704 for any token or tenant that is not valid.
    pub fn open(database: &Database, tenant: &str, token: &str) -> Result<Subscription> {
        let find = || {
            let link = Link::open(database, token)?;
            let snapshot = database.engine.snapshot(find_tenant(&database.engine.meta(), tenant)?.id).ok()?;
            Some(Subscription { tenant: snapshot.tenant, entity: link.find_entity(&snapshot)?, link })
        };
        find().ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, "the link is not valid"))
    }

    /// Whether the recipient's locale is Chinese.
    pub fn is_chinese(&self) -> bool {
        self.link.is_chinese
    }

    async fn is_consent_withdrawn(&self, ctx: &Arc<QueryContext>) -> Result<bool> {
        let Link { key, purpose, .. } = &self.link;
        let consents = read_consents(ctx, &self.entity, purpose, &HashSet::from([key.clone()])).await?;
        Ok(consents.get(key) == Some(&false))
    }

    /// True also if the link names no address.
    async fn is_address_suppressed(&self, ctx: &Arc<QueryContext>) -> Result<bool> {
        let Some(digest) = &self.link.address else { return Ok(true) };
        let standings = read_standings(ctx, &self.entity, &self.link.purpose, [digest].into_iter()).await?;
        Ok(standings.get(digest).is_some_and(|standing| standing.unsubscribed_at.is_some()))
    }

    /// Whether [`Subscription::withdraw`] would change nothing.
    ///
    /// # Errors
    /// Those of a query.
    #[boxed]
    pub async fn is_withdrawn(&self, database: &Arc<Database>) -> Result<bool> {
        let mut session = Box::pin(open_session(database, self.tenant, &self.entity)).await?;
        let ctx = session.context()?;
        Ok(self.is_consent_withdrawn(&ctx).await? && self.is_address_suppressed(&ctx).await?)
    }

    /// Withdraws the consent durably, also for the other rows with the address. Repeating it adds no entry.
    ///
    /// # Errors
    /// Those of a commit.
    #[boxed]
    pub async fn withdraw(&self, database: &Arc<Database>) -> Result<()> {
        let Link { key, purpose, .. } = &self.link;
        let mut session = Box::pin(open_session(database, self.tenant, &self.entity)).await?;
        let is_new = !self.is_consent_withdrawn(&session.context()?).await?;
        if is_new {
            let entry = ConsentEntry { key: key.clone(), purpose: purpose.clone(), is_granted: false };
            Box::pin(append_consents(&mut session, &self.entity, &[entry], None)).await?;
        }
        let Some(digest) = self.link.address.clone() else { return Ok(()) };
        // The consent may have been withdrawn by SQL, or by a request that failed after its first commit.
        if !is_new && self.is_address_suppressed(&session.context()?).await? {
            return Ok(());
        }
        let entry = Suppression { digest, purpose: Some(purpose.clone()), is_suppressed: true, source: UNSUBSCRIBE };
        Box::pin(append_suppressions(&mut session, &self.entity, &[entry])).await
    }
}
