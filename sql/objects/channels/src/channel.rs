//! Channels as objects, and EXECUTE CHANNEL.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::history;
use sightline_context::catalog::rows::Value;
use sightline_context::object::options::{Omitted, OptionSpec, SWITCH, Takes, invalid, unknown};
use sightline_context::object::{Object, find};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_lifecycle::statement::restore::record_reads;
use sightline_lifecycle::statement::{ExecuteOptions, return_rows, run_common};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_storage::cluster::{CONSOLE_LEVEL, DELIVERIES_LEVEL};
use sightline_syntax::parser::object::{ObjectStatement, Verb};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use crate::attachment::Figure;
use crate::links;
use crate::outbox::files::MailOrder;
use crate::outbox::{Notification, Outbox};
use crate::sending::Transport;
use crate::subscribers::DOMAINS;
use crate::types::{ChannelType, TYPES, function};

/// The options common to all channel types. A type may override a default.
const OPTIONS: &[OptionSpec] = &[
    ("locale", Takes::Text, Omitted::Is("en")),
    ("rate_limit", Takes::Rate, Omitted::Unset),
    ("timeout", Takes::Duration, Omitted::Is("10 seconds")),
    ("give_up_after", Takes::Duration, Omitted::Is("24 hours")),
    ("stateful", SWITCH, Omitted::Is("false")),
    ("supersede", SWITCH, Omitted::Is("true")),
];

pub(crate) struct ChannelHandler;

impl ObjectHandler for ChannelHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Channel,
            options: OPTIONS,
            histories: &[history::NOTIFICATIONS],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_clause(object.clauses.of_type.as_ref(), ObjectKind::Channel, "TYPE")?;
        let has = |wanted: &str| object.clauses.options.iter().any(|(key, _)| key == wanted);
        let signs = object.of_type() == "email" && ["dkim_key", "dkim_selector", "dkim_domain"].into_iter().any(has);
        if signs && !(has("dkim_key") && has("dkim_selector")) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "DKIM needs both dkim_key and dkim_selector"));
        }
        check_vendor_recipients(object)
    }

    fn check_query(&self, ctx: &QueryContext, channel: &mut Object) -> Result<Arc<[Column]>> {
        Arc::make_mut(&mut channel.def).reads.clear();
        if channel.of_type() == function::TYPE.name {
            function::check_functions(ctx, channel)?;
        }
        Ok(Arc::default())
    }

    fn recover_reads(&self, ctx: &QueryContext, channel: &mut Object) -> Result<bool> {
        let query = (channel.of_type() == function::TYPE.name).then(|| function::write_stored_query(channel));
        record_reads(ctx, channel, query.transpose()?.as_slice())
    }

    fn find_feature_level(&self, channel: &Object) -> u32 {
        if ["reply_to", "dkim_selector", DOMAINS].iter().any(|key| channel.option(key).is_some()) {
            return DELIVERIES_LEVEL;
        }
        // A node without campaigns would reject the channel, or send to nobody.
        let is_for_campaigns =
            lacks_recipients(channel) || channel.clauses.options.iter().any(|(key, _)| key == "idempotent");
        let of_type = ChannelType::find(channel.of_type()).map_or(BASE_LEVEL, |found| found.feature_level);
        of_type.max(if is_for_campaigns { CONSOLE_LEVEL } else { BASE_LEVEL })
    }

    /// The queue stays with the original, which delivers it.
    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::None)
    }

    fn list_types(&self) -> Vec<(&'static str, &'static [OptionSpec])> {
        TYPES.iter().map(|known| (known.name, known.options)).collect()
    }

    fn run_statement<'a>(
        &self,
        session: &'a mut Session,
        statement: &'a ObjectStatement,
    ) -> BoxFuture<'a, Result<Answer>> {
        Box::pin(run_statement(session, statement))
    }

    fn list_result_columns(&self, verb: &Verb) -> Option<&'static [(&'static str, SqlType)]> {
        const COLUMNS: &[(&str, SqlType)] = &[("notification_id", SqlType::Text)];
        matches!(verb, Verb::Execute { .. }).then_some(COLUMNS)
    }
}

async fn run_statement(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    if let Verb::Execute { name, options } = &statement.verb {
        let ctx = session.context()?;
        let def = find(&ctx, statement.kind, name)?;
        return return_rows(statement, vec![vec![Box::pin(queue_message(session, &ctx, &def, options)).await?]]);
    }
    run_common(session, statement, statement.kind).await.map_err(|e| match (&statement.verb, e.code()) {
        (Verb::Drop { .. }, SqlState::DEPENDENT_OBJECTS_STILL_EXIST) => e.hint(
            "Remove the channel from their NOTIFY with ALTER ... SET NOTIFY or RESET NOTIFY. DROP ... CASCADE drops them too.",
        ),
        _ => e,
    })
}

/// EXECUTE CHANNEL: queues a message in the statement's transaction, with a chart if one is named. Returns its id.
async fn queue_message(
    session: &mut Session,
    ctx: &QueryContext,
    def: &ObjectDef,
    given: &ExecuteOptions,
) -> Result<Value> {
    let allowed = authorize(&ctx.identity, Action::UseObject(def))?;
    const NAMES: [&str; 5] = ["subject", "message", "chart", "dashboard", "report"];
    if let Some((key, _)) = given.iter().find(|(key, _)| !NAMES.contains(&key.as_str())) {
        return Err(unknown(key, &NAMES));
    }
    let said = |name: &str| given.iter().find(|(key, _)| key == name).and_then(|(_, value)| value.clone());
    let shown = match (said("chart"), said("dashboard")) {
        (Some(_), Some(_)) => {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "a message has a chart or a dashboard, not both"));
        }
        (chart, dashboard) => {
            chart.map(|name| (ObjectKind::Chart, name)).or(dashboard.map(|name| (ObjectKind::Dashboard, name)))
        }
    };
    let shown = shown.map(|(kind, wanted)| Figure::named(ctx, kind, &wanted)).transpose()?;
    let (id, now_us) = (uuid::Uuid::new_v4().simple().to_string(), ctx.database.engine.clock().now_us());
    let mut outbox = Outbox::of(&ctx.snapshot, def.id.0)?;
    check_recipients(&outbox.channel)?;
    if shown.is_some() && !outbox.channel.shows_charts() {
        let text = format!("channel \"{}\" cannot carry a picture", def.name);
        return Err(
            Error::unsupported(text).hint("Use one of type email, or put what chart_url() answers into the message.")
        );
    }
    let (mut message, mut subject, mut files) = (said("message"), said("subject"), Vec::new());
    if given.iter().any(|(key, _)| key == "report") {
        let reports = said("report").unwrap_or_default();
        let order = MailOrder { allowed, channel: &outbox.channel, notification_id: &id, reports: &reports };
        let stored = (links::get().report_mailer.store)(session, order).await?;
        message = Some([vec![message.unwrap_or(stored.summary)], stored.links].concat().join("\n\n"));
        (subject, files) = (subject.or(Some(stored.title)), stored.runs);
    }
    outbox.queue(Notification {
        id: id.clone(),
        object: def.id.0,
        name: def.name.clone(),
        message,
        files,
        subject: subject.or(shown.as_ref().map(|(_, name)| name.clone())),
        figure: shown.map(|(figure, _)| figure),
        at: now_us,
        zone: ctx.settings.time_zone().to_string(),
        ..Notification::due(now_us, 0)
    });
    session.apply(allowed, outbox.finish()?)?;
    Ok(id.into())
}

/// A vendor's request has the address in its path, or without its punctuation, so each must be well-formed.
fn check_vendor_recipients(channel: &Object) -> Result<()> {
    let found = ChannelType::find(channel.of_type()).filter(|found| matches!(found.transport, Transport::Vendor(_)));
    let Some(addressing) = found.and_then(|found| found.addressing.as_ref()) else { return Ok(()) };
    let mut all = channel.option("recipients").unwrap_or_default().split(',').map(str::trim);
    match all.find(|to| !to.is_empty() && !(addressing.is_address)(to)) {
        Some(to) => Err(invalid("recipients", to)
            .hint(format!("It takes addresses of a channel of type {}, with commas between them.", channel.of_type()))),
        None => Ok(()),
    }
}

fn lacks_recipients(channel: &Object) -> bool {
    ChannelType::find(channel.of_type()).is_some_and(|found| found.addressing.is_some())
        && channel.option("recipients").is_none()
}

/// # Errors
/// 22023 for a channel that needs addresses and has none of its own.
pub fn check_recipients(channel: &Object) -> Result<()> {
    if lacks_recipients(channel) {
        let message = format!("channel \"{}\" has no recipients", channel.def.name);
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
            .hint("Only campaigns and deliveries can use it. Set the option \"recipients\" with ALTER CHANNEL."));
    }
    Ok(())
}

/// Refuses a NOTIFY that names a channel or template which only campaigns can use.
pub fn check_routes(catalog: &TenantCatalog, object: &Object) -> Result<()> {
    for route in object.clauses.notify.iter().flatten() {
        check_recipients(&Object::by_oid(catalog, route.channel.oid)?)?;
        if let Some(template) = &route.template
            && let template = Object::by_oid(catalog, template.oid)?
            && template.clauses.for_campaign.is_some()
        {
            let message = format!("template \"{}\" is for campaigns", template.def.name);
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
    }
    Ok(())
}
