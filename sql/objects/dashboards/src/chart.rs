//! Charts as objects.

use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::object::options::{FOLDER, POLICIES};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_query};
use sightline_lifecycle::statement::query::{ReservedNames, check_parameters, plan_own_query};
use sightline_session::chart::is_reserved;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::catalog::level::DELIVERIES_LEVEL;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::controls::warn_unread;

pub(crate) const CHART_OPTIONS: ReservedNames = ReservedNames { contains: is_reserved, noun: "an option of charts" };

pub(crate) struct ChartHandler;

impl ObjectHandler for ChartHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Chart,
            options: &[POLICIES, FOLDER],
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_query(object).map(drop)
    }

    fn find_feature_level(&self, chart: &Object) -> u32 {
        if chart.find_folder().is_some() { DELIVERIES_LEVEL } else { BASE_LEVEL }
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

    fn check_query(&self, ctx: &QueryContext, chart: &mut Object) -> Result<Arc<[Column]>> {
        let columns = plan_own_query(ctx, chart)?;
        check_parameters(ctx, chart, CHART_OPTIONS).map(|()| columns)
    }

    fn prepare_definition(&self, session: &mut Session, chart: &mut Object, _: Option<&Object>) -> Result<()> {
        let (ctx, read) = (session.context()?, chart.list_read_parameters()?);
        let unread = chart.parameters().iter().filter(|parameter| !read.contains(&parameter.name.as_str()));
        unread.for_each(|parameter| warn_unread(&ctx, chart, &parameter.name));
        Ok(())
    }
}
