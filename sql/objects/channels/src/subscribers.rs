//! CREATE DELIVERY: one person's subscription to a dashboard, a report or an alert.
//!
//! A delivery is an object that its subscriber owns, so it runs, and is read, with that role's privileges, policies and masks, and
//! with the [claims](sightline_context::user) of a provider's user. That of a dashboard or report is a job whose run queues one
//! notification. That of an alert has no runs: the alert's evaluation asks for its [subscribers](list_subscribers).

mod filters;
pub(crate) mod kind;
pub mod leave;
mod run;
pub(crate) mod system;

use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::object::mailbox::{parse_mailboxes, to_ascii_domain};
use sightline_context::query::QueryContext;
use sightline_context::user::load_login;
use sightline_lifecycle::kind::require_clause;
use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::privilege;

use crate::attachment::Subject;
use crate::outbox::Addressee;

/// The option of a channel that lets every role with USAGE subscribe, to addresses in these domains.
pub(crate) const DOMAINS: &str = "delivery_domains";

/// A delivery with the objects that it names.
#[derive(Debug)]
pub struct Subscriber {
    pub delivery: Object,
    pub target: Object,
    pub channel: Object,
}

impl Subscriber {
    /// # Errors
    /// 42601 if a clause is missing.
    pub(crate) fn load(catalog: &TenantCatalog, delivery: &Object) -> Result<Subscriber> {
        let clauses = &delivery.clauses.delivery;
        let (_, target) =
            require_clause(clauses.target.as_ref(), ObjectKind::Delivery, "OF DASHBOARD, REPORT or ALERT")?;
        let channel = require_clause(clauses.channel.as_ref(), ObjectKind::Delivery, "VIA")?;
        let (target, channel) = (Object::by_oid(catalog, target.oid)?, Object::by_oid(catalog, channel.oid)?);
        Ok(Subscriber { delivery: delivery.clone(), target, channel })
    }

    fn address(&self) -> Option<&str> {
        self.delivery.clauses.delivery.to.as_deref()
    }

    /// The subscriber's role and claims, as which a chart or dashboard is drawn.
    ///
    /// # Errors
    /// Those of [`load_login`].
    pub fn build_subject(&self, ctx: &QueryContext, oid: u32) -> Result<Subject> {
        let claims = load_login(&ctx.snapshot, &self.delivery.def, ctx.now_us)?.claims;
        Ok(Subject::Object { oid, role: self.delivery.def.owner.0, claims })
    }

    /// Checks what may have changed since CREATE.
    ///
    /// # Errors
    /// 42501, 28000, 22023.
    fn authorize_sending(&self, ctx: &QueryContext) -> Result<Allowed> {
        load_login(&ctx.snapshot, &self.delivery.def, ctx.now_us)?;
        let allowed = self.authorize_owner(ctx)?;
        self.check_filters(ctx).map(|()| allowed)
    }

    /// Whether the owner may see the target, and the channel accepts the address.
    fn authorize_owner(&self, ctx: &QueryContext) -> Result<Allowed> {
        let (identity, target) = (ctx.identity_of(self.delivery.def.owner)?, &self.target.def);
        let owner = QueryContext { identity, ..ctx.with_snapshot(ctx.snapshot.clone(), None) };
        let allowed = match target.kind {
            // An alert is evaluated once for all, so its instances cannot be narrowed for a subscriber.
            ObjectKind::Alert => {
                let denied = |_| privilege(&format!("permission denied for alert {}", target.name));
                let allowed = authorize(&owner.identity, Action::SeeObject(target)).map_err(denied)?;
                derived::check_session(&owner, target.id.0).map(|()| allowed)
            }
            _ => authorize(&owner.identity, Action::UseObject(target)),
        }?;
        let (Some(domains), Some(address)) = (self.channel.option(DOMAINS), self.address()) else { return Ok(allowed) };
        let normalize = |domain: &str| to_ascii_domain(domain.trim()).map(|domain| domain.to_ascii_lowercase());
        let mailbox = parse_mailboxes(address).and_then(|mut all| all.pop());
        let own = mailbox.and_then(|mailbox| normalize(mailbox.address.rsplit_once('@')?.1));
        if domains.split(',').any(|domain| domain.trim() == "*" || own.is_some() && normalize(domain) == own) {
            return Ok(allowed);
        }
        let message = format!("channel \"{}\" does not deliver to this address", self.channel.def.name);
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message).detail(format!("Its domains are {domains}.")))
    }

    /// What makes a notification this subscriber's own.
    ///
    /// # Errors
    /// XX000 if the link cannot be sealed.
    pub fn build_addressee(&self, ctx: &QueryContext) -> Result<Addressee> {
        let to = self.address().map(str::to_string);
        // Anybody in a shared chat could end the delivery.
        let unsubscribe_url = if to.is_some() { leave::write_url(ctx, &self.delivery.def)? } else { None };
        let locale = self.delivery.option("locale").map(str::to_string);
        Ok(Addressee {
            delivery: self.delivery.def.id.0,
            name: self.delivery.def.name.clone(),
            to,
            locale,
            unsubscribe_url,
        })
    }
}

/// The deliveries of an alert that are not paused, and whose owners may see its instances now.
pub fn list_subscribers(ctx: &QueryContext, alert: &ObjectDef) -> Vec<Subscriber> {
    let catalog = &ctx.snapshot.catalog;
    let own =
        catalog.objects.values().filter(|def| def.kind == ObjectKind::Delivery && def.named.contains(&alert.id.0));
    let loaded = own.filter(|def| def.paused.is_none()).map(|def| Subscriber::load(catalog, &Object::load(def)?));
    loaded.flatten().filter(|subscriber| subscriber.authorize_sending(ctx).is_ok()).collect()
}
