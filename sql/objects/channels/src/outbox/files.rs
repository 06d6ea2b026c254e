//! The files of a mail. They are rendered and stored when the mail is queued, so that every attempt sends the same bytes.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::authorize::Allowed;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_session::session::Session;
use sightline_types::error::Result;
use sightline_types::ids::TenantId;

/// A file that is attached to a mail.
#[derive(Debug)]
pub struct MailFile {
    pub name: String,
    pub mime: String,
    pub bytes: Vec<u8>,
}

/// `EXECUTE CHANNEL … WITH (report = …)`.
pub struct MailOrder<'a> {
    pub allowed: Allowed,
    pub channel: &'a Object,
    pub notification_id: &'a str,
    /// File names with their arguments, separated by commas.
    pub reports: &'a str,
}

/// The reports of a mail, once they are stored.
#[derive(Debug, Default)]
pub struct StoredReports {
    /// The title of the first.
    pub title: String,
    /// The ids of the runs to attach.
    pub runs: Vec<String>,
    /// The text of the mail, unless it has its own.
    pub summary: String,
    /// A line for each file that is too large to attach.
    pub links: Vec<String>,
}

/// Implemented by the reports crate.
pub struct ReportMailer {
    /// Renders the reports, and stores them in the session's transaction.
    pub store: for<'a> fn(&'a mut Session, MailOrder<'a>) -> BoxFuture<'a, Result<StoredReports>>,
    /// Reads stored runs.
    pub load: LoadFiles,
}

pub type LoadFiles = for<'a> fn(&'a Arc<Database>, TenantId, &'a [String]) -> BoxFuture<'a, Result<Vec<MailFile>>>;
