//! One run of the delivery of a dashboard or report: it queues a notification, in the transaction that ends the run.

use std::sync::Arc;

use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_lifecycle::work::{Attempt, Work, Worked};
use sightline_session::chart::full_name;
use sightline_session::session::Session;
use sightline_syntax::parser::object::written;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use url::form_urlencoded::{Serializer, byte_serialize};

use super::Subscriber;
use crate::address::write_console_url;
use crate::attachment::Figure;
use crate::links;
use crate::outbox::files::MailOrder;
use crate::outbox::{Notification, Outbox};

impl Subscriber {
    /// Whether the message holds the dashboard or report itself, and not only a link to it.
    pub(super) fn carries_file(&self) -> bool {
        self.channel.of_type() == "email" && (self.target.def.kind == ObjectKind::Report || self.channel.shows_charts())
    }
}

pub(super) async fn run_delivery(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let mut attempt = Attempt::begin(work.open_session(database).await?, work);
    let result = Box::pin(queue_message(&mut attempt.session, &Object::load(&work.def)?)).await;
    attempt.finish(result).await
}

async fn queue_message(session: &mut Session, delivery: &Object) -> Result<()> {
    let ctx = session.write_context()?;
    let subscriber = Subscriber::load(&ctx.snapshot.catalog, delivery)?;
    let (allowed, target, filters) =
        (subscriber.authorize_sending(&ctx)?, &subscriber.target, subscriber.list_filters());
    let read_option = |key: &str| delivery.option(key).map(str::to_string);
    let now_us = ctx.database.engine.clock().now_us();
    let mut notification = Notification {
        id: uuid::Uuid::new_v4().simple().to_string(),
        object: delivery.def.id.0,
        name: delivery.def.name.clone(),
        subject: read_option("subject")
            .or_else(|| Some(target.option("title").unwrap_or(&target.def.name).to_string())),
        message: read_option("message"),
        url: write_console_url(&ctx.database, &ctx.snapshot, &target.def, &filters),
        addressee: Some(subscriber.build_addressee(&ctx)?),
        at: now_us,
        zone: delivery.def.time_zone.clone(),
        ..Notification::due(now_us, 0)
    };
    // "Today" is the subscriber's.
    let mut arguments = vec![("timezone".to_string(), delivery.def.time_zone.clone())];
    arguments.extend(delivery.option("locale").map(|locale| ("locale".to_string(), locale[..2].to_ascii_lowercase())));
    arguments.extend(filters);
    if subscriber.carries_file() && target.def.kind == ObjectKind::Dashboard {
        notification.figure = Some(Figure { subject: subscriber.build_subject(&ctx, target.def.id.0)?, arguments });
    } else if subscriber.carries_file() {
        let query = Serializer::new(String::new()).extend_pairs(&arguments).finish();
        let format = delivery.option("format").unwrap_or("pdf").to_ascii_lowercase();
        let name = String::from_iter(byte_serialize(written(&full_name(&ctx, &target.def)).as_bytes()));
        let reports = format!("{}.{format}?{query}", name.replace('+', "%20"));
        let order =
            MailOrder { allowed, channel: &subscriber.channel, notification_id: &notification.id, reports: &reports };
        let stored = (links::get().report_mailer.store)(session, order).await?;
        notification.message =
            Some([vec![notification.message.unwrap_or(stored.summary)], stored.links].concat().join("\n\n"));
        notification.files = stored.runs;
    }
    let mut outbox = Outbox::of(&ctx.snapshot, subscriber.channel.def.id.0)?;
    outbox.queue(notification);
    session.apply(allowed, outbox.finish()?)
}
