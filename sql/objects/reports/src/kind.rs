//! Reports as objects.

use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::object::options::{FOLDER, Omitted, OptionSpec, POLICIES, Takes};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_lifecycle::statement::restore::record_reads;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::catalog::level::DELIVERIES_LEVEL;
use sightline_storage::cluster::CONSOLE_LEVEL;
use sightline_syntax::parser::object::Block;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::check::{check_blocks, list_unread};

const OPTIONS: &[OptionSpec] = &[
    POLICIES,
    FOLDER,
    ("title", Takes::Text, Omitted::Unset),
    ("page", Takes::OneOf(&["A3", "A4", "A5", "letter", "legal"]), Omitted::Is("A4")),
    ("orientation", Takes::OneOf(&["portrait", "landscape"]), Omitted::Is("portrait")),
    ("locale", Takes::OneOf(&["en", "zh", "zh-CN"]), Omitted::Unset),
];

pub(crate) struct ReportHandler;

impl ObjectHandler for ReportHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Report,
            options: OPTIONS,
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_clause(object.clauses.source.as_ref(), ObjectKind::Report, "AS").map(drop)
    }

    fn find_feature_level(&self, report: &Object) -> u32 {
        if report.find_folder().is_some() { DELIVERIES_LEVEL } else { CONSOLE_LEVEL }
    }

    /// The files of its runs stay with the original, whose mails link to them.
    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::Rendered)
    }

    fn check_query(&self, ctx: &QueryContext, report: &mut Object) -> Result<Arc<[Column]>> {
        check_blocks(ctx, report).map(|()| Arc::default())
    }

    fn prepare_definition(&self, session: &mut Session, report: &mut Object, _: Option<&Object>) -> Result<()> {
        let ctx = session.context()?;
        list_unread(&ctx, report)?.into_iter().for_each(|name| sightline_dashboards::warn_unread(&ctx, report, name));
        Ok(())
    }

    fn recover_reads(&self, ctx: &QueryContext, report: &mut Object) -> Result<bool> {
        let queries = Vec::from_iter(report.clauses.blocks().iter().filter_map(Block::query).map(str::to_string));
        record_reads(ctx, report, &queries)
    }
}
