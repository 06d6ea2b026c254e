//! Deliveries as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::history;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::object::options::{Omitted, OptionSpec, Takes};
use sightline_context::query::QueryContext;
use sightline_context::user::record_definer;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{Change, KindSpec, ObjectHandler, RestorePause};
use sightline_lifecycle::trigger::Times;
use sightline_lifecycle::work::{Work, Worked};
use sightline_session::session::Session;
use sightline_session::statement::names::schema_by_id;
use sightline_storage::catalog::level::DELIVERIES_LEVEL;
use sightline_storage::catalog::{ObjectDef, SchemaDef, Trigger};
use sightline_syntax::parser::object::Clauses;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use super::run::run_delivery;
use super::{DOMAINS, Subscriber};
use crate::address::find_public_url;
use crate::channel::check_recipients;
use crate::types::ChannelType;

/// A role that can create nothing else can have these, so their number and their rate are limited.
const OWNED_MAX: usize = 100;
const SHARED_ROLE_MAX: usize = 10_000;
const INTERVAL_US_MIN: i64 = 300_000_000;

const OPTIONS: &[OptionSpec] = &[
    ("filters", Takes::Text, Omitted::Unset),
    ("format", Takes::OneOf(&["pdf", "xlsx", "csv"]), Omitted::Unset),
    ("subject", Takes::Text, Omitted::Unset),
    ("message", Takes::Text, Omitted::Unset),
    ("locale", Takes::OneOf(&["en", "zh", "zh-CN"]), Omitted::Unset),
];

pub(crate) struct DeliveryHandler;

impl ObjectHandler for DeliveryHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Delivery,
            options: OPTIONS,
            histories: &[history::NOTIFICATIONS],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, ctx: &QueryContext, delivery: &mut Object) -> Result<()> {
        let subscriber = Subscriber::load(&ctx.snapshot.catalog, delivery)?;
        check_trigger(&subscriber, ctx.now_us)?;
        let kind = subscriber.target.def.kind;
        let unused: &[&str] = match kind {
            ObjectKind::Alert => &["filters", "format", "subject", "message"],
            ObjectKind::Dashboard => &["format"],
            _ => &[],
        };
        match unused.iter().find(|key| delivery.option(key).is_some()) {
            Some(key) => Err(refuse(format!("option \"{key}\" does not apply to OF {}", kind.noun().to_uppercase()))),
            None => Ok(()),
        }
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        DELIVERIES_LEVEL
    }

    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::None)
    }

    /// [`check_channel`] decides whether the role may subscribe without CREATE.
    fn authorize_creation(&self, ctx: &QueryContext, schema: &SchemaDef) -> Result<Allowed> {
        authorize(&ctx.identity, Action::UseSchema(schema))
    }

    fn is_trigger_optional(&self, clauses: &Clauses) -> bool {
        clauses.delivery.target.as_ref().is_none_or(|(kind, _)| *kind == ObjectKind::Alert)
    }

    fn check_query(&self, _: &QueryContext, _: &mut Object) -> Result<Arc<[Column]>> {
        Ok(Arc::default())
    }

    fn prepare_definition(&self, session: &mut Session, delivery: &mut Object, old: Option<&Object>) -> Result<()> {
        let ctx = session.context()?;
        // Only the claims of a provider's user are renewed, so nothing else that narrows a login could apply to the runs.
        if ctx.login().provider.is_none() {
            ctx.login().require_unnarrowed("subscribing")?;
        }
        if old.is_none() {
            // Claims do not bind the tenant's owner.
            Arc::make_mut(&mut delivery.def).user = ctx.identity.user.clone().filter(|_| !ctx.identity.owner);
            check_count(&ctx, &delivery.def)?;
        }
        let subscriber = Subscriber::load(&ctx.snapshot.catalog, delivery)?;
        check_channel(&ctx, &subscriber)?;
        subscriber.check_filters(&ctx)?;
        subscriber.authorize_owner(&ctx)?;
        if subscriber.address().is_some() && find_public_url(&ctx.database).is_none() {
            let warning = Notice::warning(SqlState::new("01000"), "messages cannot have an unsubscribe link");
            session.notice(warning.hint("Set public_url with ALTER SYSTEM."));
        }
        Ok(())
    }

    fn after_define<'a>(&self, session: &'a mut Session, change: Change<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let (ctx, def) = (session.context()?, &change.object.def);
            if def.user.is_none() || def.user != ctx.identity.user {
                return Ok(());
            }
            session
                .apply(change.allowed, record_definer(&ctx.snapshot, def, ctx.identity.role, ctx.login(), ctx.now_us))
        })
    }

    fn check_executable(&self, def: &ObjectDef) -> Result<()> {
        match Object::load(&Arc::new(def.clone()))?.clauses.delivery.target {
            Some((ObjectKind::Alert, _)) => Err(Error::unsupported("the delivery of an alert has no runs")),
            _ => Ok(()),
        }
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        Box::pin(run_delivery(database, work))
    }

    fn tracks_tables(&self) -> bool {
        false
    }

    fn recover_reads(&self, _: &QueryContext, _: &mut Object) -> Result<bool> {
        Ok(true)
    }
}

fn refuse(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
}

fn check_count(ctx: &QueryContext, new: &ObjectDef) -> Result<()> {
    let all = ctx.snapshot.catalog.objects.values();
    let of_role = Vec::from_iter(all.filter(|def| def.kind == ObjectKind::Delivery && def.owner == new.owner));
    let message = if of_role.iter().filter(|def| def.user == new.user).count() >= OWNED_MAX {
        format!("a {} can own at most {OWNED_MAX} deliveries", if new.user.is_some() { "user" } else { "role" })
    } else if of_role.len() >= SHARED_ROLE_MAX {
        format!("the users of a role can own at most {SHARED_ROLE_MAX} deliveries together")
    } else {
        return Ok(());
    };
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
}

fn check_trigger(subscriber: &Subscriber, now_us: i64) -> Result<()> {
    let trigger = &subscriber.delivery.def.trigger;
    if subscriber.target.def.kind == ObjectKind::Alert && *trigger != Trigger::Manual {
        return Err(refuse("the delivery of an alert takes no trigger").hint("It is sent when the alert notifies."));
    }
    let times = Times::of(trigger)?;
    let upcoming = Vec::from_iter(std::iter::successors(times.after(now_us), |at| times.after(*at)).take(16));
    if matches!(trigger, Trigger::Change { .. }) || upcoming.windows(2).any(|pair| pair[1] - pair[0] < INTERVAL_US_MIN)
    {
        return Err(refuse("a delivery can be sent at most every 5 minutes, and not ON CHANGE"));
    }
    Ok(())
}

fn check_channel(ctx: &QueryContext, subscriber: &Subscriber) -> Result<()> {
    let (channel, kind) = (&subscriber.channel, subscriber.target.def.kind);
    let (name, addressing) =
        (&channel.def.name, ChannelType::find(channel.of_type()).and_then(|found| found.addressing.as_ref()));
    match (subscriber.address(), addressing) {
        (None, _) => check_recipients(channel).map_err(|e| e.hint("Give an address with TO."))?,
        (Some(_), None) => return Err(refuse(format!("channel \"{name}\" takes no address")).hint("Leave out TO.")),
        (Some(address), Some(addressing)) if !(addressing.is_address)(address) => {
            let message = format!("TO must be one address of a channel of type {}", channel.of_type());
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        (Some(_), Some(_)) => {}
    }
    if channel.option(DOMAINS).is_none() || subscriber.address().is_none() {
        let hint =
            format!("With the option {DOMAINS} on a mail channel, a role needs no CREATE to subscribe an address.");
        authorize(&ctx.identity, Action::CreateIn(&*schema_by_id(ctx, subscriber.delivery.def.schema)?))
            .map_err(|e| e.hint(hint))?;
    }
    if kind == ObjectKind::Alert && channel.says("stateful", "true") {
        // Ending a delivery closes no incident.
        return Err(refuse(format!("channel \"{name}\" keeps incidents open")).hint("Add it to the alert's NOTIFY."));
    }
    if kind != ObjectKind::Alert && !subscriber.carries_file() && find_public_url(&ctx.database).is_none() {
        let message = format!("channel \"{name}\" can only send a link, which needs the setting public_url");
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    Ok(())
}
