//! CREATE REPORT: PDF, XLSX, CSV, HTML and JSON.
//!
//! A report is an object, so `sightline-lifecycle` runs its statements. `render` runs its blocks on one snapshot and feeds a writer
//! of `write`. SQL gets the file from `function`, HTTP through [`download`], and a mail from the stored `runs`.

mod address;
mod check;
mod copy;
mod format;
mod function;
mod job;
mod kind;
mod mail;
mod render;
mod runs;
mod table;
mod text;
mod views;
mod words;
mod write;

use sightline_channels::outbox::files::ReportMailer;
use sightline_context::registry::{Exposure, Registry};
use sightline_lifecycle::kind::register_kind;
use sightline_session::hooks::CopyEncoder;

pub use self::address::{Address, download};
pub use self::copy::export_workbook;
pub use self::format::{Format, ReportFile};

/// Renders the reports of a mail, and reads them back for each attempt.
pub const REPORT_MAILER: ReportMailer = ReportMailer {
    store: |session, order| Box::pin(mail::store_reports(session, order)),
    load: |database, tenant, runs| Box::pin(mail::load_files(database, tenant, runs)),
};

/// Registers reports, their functions and relations, and the workbooks of COPY.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &kind::ReportHandler);
    function::register(registry);
    views::register(registry);
    sightline_system::functions::declare_in_sys(registry, Exposure::Nothing, address::FUNCTIONS);
    registry.add(address::DESCRIPTIONS);
    registry.add(CopyEncoder { format: "xlsx", encode: copy::encode_workbook });
}
