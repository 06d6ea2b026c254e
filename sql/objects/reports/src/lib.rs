//! CREATE REPORT: PDF, XLSX, CSV, HTML and JSON.
//!
//! A report is an object, so `sightline-watch` runs its statements. `render` runs its blocks on one snapshot and feeds a writer
//! of `write`. SQL gets the file from `function`, HTTP through [`download`], and a mail from the stored `runs`.

mod address;
mod copy;
mod format;
mod function;
mod job;
mod mail;
mod markdown;
mod render;
mod runs;
mod table;
mod text;
mod views;
mod words;
mod write;

use sightline_context::registry::Registry;
use sightline_session::hooks::CopyEncoder;
use sightline_watch::outbox::files::ReportMailer;

pub use self::address::{Address, download};
pub use self::format::{Format, ReportFile};

/// Registers the functions and relations of reports, their mails, and the workbooks of COPY.
pub fn register(registry: &mut Registry) {
    function::register(registry);
    views::register(registry);
    sightline_system::functions::register_in_sys(registry, address::FUNCTIONS);
    registry.add(address::DESCRIPTIONS);
    registry.add(CopyEncoder { format: "xlsx", encode: copy::encode_workbook });
    registry.add(ReportMailer {
        store: |session, order| Box::pin(mail::store_reports(session, order)),
        load: |database, tenant, runs| Box::pin(mail::load_files(database, tenant, runs)),
    });
}
