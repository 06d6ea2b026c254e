//! Counts the clicks on links in mails.
//!
//! A link leads to this server, and holds its target sealed with the server's key. So it needs nothing stored, and still
//! redirects after its campaign is dropped or its recipient erased.

use std::sync::Arc;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde::{Deserialize, Serialize};
use sightline_channels::address::write_public_url;
use sightline_channels::hyperlinks::replace_links;
use sightline_channels::template;
use sightline_context::database::{Database, find_tenant};
use sightline_context::stored::{decode_value, encode_value};
use sightline_lifecycle::work::tenant_name;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;

use crate::campaign::Campaign;
use crate::query::{Table, commit_entries, read_rows};
use crate::queue::Message;
use crate::state::{Records, find_by_uid};
use crate::tables::{CLICKS, ENROLMENTS};
use crate::tick::open_session;

pub(crate) const COUNT_CLICKS: &str = "count_clicks";

/// No other sealed value opens as such a link.
const SEAL_PURPOSE: &[u8] = b"click link";
/// Proxies refuse much longer addresses, so a longer link stays as it is.
const LINK_BYTES_MAX: usize = 4000;

/// A link in one message. Links outlive releases, so every encoding must stay readable.
#[derive(Debug, Serialize, Deserialize)]
pub struct Click {
    /// The campaign's uid.
    #[serde(rename = "c")]
    campaign: String,
    #[serde(rename = "a")]
    action: String,
    #[serde(rename = "k")]
    key: String,
    #[serde(rename = "n")]
    number: i64,
    #[serde(rename = "s")]
    step: String,
    #[serde(rename = "u")]
    url: String,
}

/// Makes the links of a mail lead through this server. Without `public_url` they stay.
pub(crate) fn redirect_links(
    database: &Database,
    snapshot: &TenantSnapshot,
    campaign: &Campaign,
    message: &Message,
    mail: &mut template::Message,
) -> Result<()> {
    let (uid, tenant) = (Records(snapshot, campaign.id()).load_state()?.uid, tenant_name(database, snapshot.tenant));
    if let Some((_, html)) = mail.convert_markdown() {
        (mail.body, mail.format) = (html, "html".to_string());
    }
    let Some(unsubscribing) = write_public_url(database, &["unsubscribe"]) else { return Ok(()) };
    mail.body = replace_links(&mail.body, mail.format == "html", &mut |url| {
        if url.starts_with(unsubscribing.as_str()) {
            return None;
        }
        let click = Click {
            campaign: uid.clone(),
            action: message.id.clone(),
            key: message.key.clone(),
            number: message.number,
            step: message.step.clone(),
            url: url.to_string(),
        };
        let sealed = database.options.secret_key.sealed(SEAL_PURPOSE, encode_value(&click).to_vec()).ok()?;
        let link = write_public_url(database, &["click", &tenant, &BASE64_URL_SAFE_NO_PAD.encode(sealed)])?;
        Some(link.as_str().replace('&', "%26").replace('\'', "%27")).filter(|link| link.len() <= LINK_BYTES_MAX)
    });
    mail.text.clone_from(&mail.body);
    Ok(())
}

impl Click {
    /// None unless this server has written the link.
    pub fn open(database: &Database, token: &str) -> Option<Click> {
        let bytes = database.options.secret_key.opened(SEAL_PURPOSE, BASE64_URL_SAFE_NO_PAD.decode(token).ok()?)?;
        decode_value(&bytes).ok()
    }

    /// Where the link leads.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Stores the click, unless it is known or its enrolment is gone. The caller stores one at a time.
    ///
    /// # Errors
    /// Those of a query and a commit.
    #[boxed]
    pub async fn record(&self, database: &Arc<Database>, tenant: &str) -> Result<()> {
        let Some(tenant) = find_tenant(&database.engine.meta(), tenant).map(|tenant| tenant.id) else { return Ok(()) };
        let Some(def) = find_by_uid(&*database.engine.snapshot(tenant)?, &self.campaign).cloned() else {
            return Ok(());
        };
        let mut session = Box::pin(open_session(database, tenant, &def)).await?;
        let ctx = session.context()?;
        let mut sql = format!(
            "SELECT 1 FROM {} WHERE entity_key = {} AND enrolment_no = {}",
            Table::find(&ctx, &ENROLMENTS, &def)?.name(),
            literal(&self.key),
            self.number
        );
        if let Some(clicks) = CLICKS.find(&ctx.snapshot.catalog, &def).cloned().map(Table) {
            let (action, url) = (literal(&self.action), literal(&self.url));
            sql +=
                &format!(" AND NOT EXISTS (SELECT FROM {} WHERE action_id = {action} AND url = {url})", clicks.name());
        }
        if Box::pin(read_rows(&ctx, &sql)).await?.is_empty() {
            return Ok(());
        }
        Box::pin(commit_entries(&mut session, &|session| self.push_row(session, &def))).await
    }

    fn push_row(&self, session: &mut Session, def: &ObjectDef) -> Result<()> {
        let ctx = session.context()?;
        if ctx.snapshot.catalog.object(def.id).is_none() {
            return Ok(());
        }
        session.transaction().push(Vec::from_iter(CLICKS.create(&ctx, def)?), 0, None)?;
        // A new context, which has the table if it was just created.
        let ctx = session.context()?;
        let Click { action, key, number, step, url, campaign: _ } = self;
        let row = vec![action.into(), key.into(), (*number).into(), step.into(), url.into(), ctx.now_us.into()];
        let append = Table::find(&ctx, &CLICKS, def)?.append(vec![row])?;
        session.transaction().push(Vec::from_iter(append), 0, None)
    }
}
