//! Dashboards as objects.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_context::object::options::{FOLDER, Omitted, OptionSpec, POLICIES, Takes};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::catalog::level::DELIVERIES_LEVEL;
use sightline_storage::cluster::CONSOLE_LEVEL;
use sightline_syntax::parser::object::{ROW_WIDTH, Row, Source};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use crate::controls;

/// Each panel costs one query per page view.
const PANELS_MAX: usize = 100;
const TEXTS_MAX: usize = 100;
const TEXT_CHARS_MAX: usize = 10_000;
const TABS_MAX: usize = 20;
const TAB_CHARS_MAX: usize = 100;

const OPTIONS: &[OptionSpec] = &[
    POLICIES,
    FOLDER,
    ("title", Takes::Text, Omitted::Unset),
    ("theme", Takes::OneOf(&["light", "dark", "print", "report"]), Omitted::Unset),
    ("locale", Takes::OneOf(&["en", "zh", "zh-CN"]), Omitted::Unset),
];

pub(crate) struct DashboardHandler;

impl ObjectHandler for DashboardHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Dashboard,
            options: OPTIONS,
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        check_layout(&object.def, read_rows(object)?)?;
        object.clauses.refresh.as_deref().map(parse_duration_us).transpose().map(drop)
    }

    /// An older node cannot parse column filters, text tiles, tabs, parameters, ON CLICK or REFRESH ON CHANGE.
    fn find_feature_level(&self, dashboard: &Object) -> u32 {
        let is_recent = |row: &Row| !row.texts.is_empty() || row.tab.is_some();
        let has_recent_rows = read_rows(dashboard).is_ok_and(|rows| rows.iter().any(is_recent));
        if has_recent_rows
            || dashboard.find_folder().is_some()
            || dashboard.parameters().iter().any(|parameter| parameter.binding.is_some())
        {
            return DELIVERIES_LEVEL;
        }
        let has_clicks = read_rows(dashboard).is_ok_and(|rows| rows.iter().any(|row| !row.clicks.is_empty()));
        let is_interactive = has_clicks || dashboard.clauses.parameters.is_some() || dashboard.clauses.is_live;
        if is_interactive { CONSOLE_LEVEL } else { BASE_LEVEL }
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

    fn check_query(&self, ctx: &QueryContext, dashboard: &mut Object) -> Result<Arc<[Column]>> {
        controls::check_controls(ctx, dashboard).map(|()| Arc::default())
    }

    fn prepare_definition(&self, session: &mut Session, dashboard: &mut Object, _: Option<&Object>) -> Result<()> {
        let ctx = session.context()?;
        for oid in &dashboard.def.named {
            let target = Object::by_oid(&ctx.snapshot.catalog, *oid)?;
            if target.def.kind == ObjectKind::Chart {
                controls::check_filter_names(dashboard, &target)?;
                controls::authorize_filters(&ctx, dashboard, &target)?;
            }
        }
        controls::check_clicks(&ctx, dashboard, read_rows(dashboard)?)?;
        controls::list_unread(&ctx, dashboard)?
            .into_iter()
            .for_each(|name| controls::warn_unread(&ctx, dashboard, name));
        Ok(())
    }

    /// Warns if a chart stops reading a filter, since a link that is fixed to the filter then shows all of the chart's rows.
    fn check_dependents(&self, ctx: &QueryContext, old: &Object, new: &Object) -> Result<()> {
        if new.def.kind != ObjectKind::Chart {
            return Ok(());
        }
        let is_affected = |def: &&Arc<ObjectDef>| {
            def.kind == ObjectKind::Dashboard
                && def.named.contains(&new.def.id.0)
                && authorize(&ctx.identity, Action::SeeObject(def)).is_ok()
        };
        for def in ctx.snapshot.catalog.objects.values().filter(is_affected) {
            let dashboard = Object::load(def)?;
            controls::check_filter_names(&dashboard, new)?;
            let (mut lost, read) = (dashboard.list_reaching(ctx, old)?, dashboard.list_reaching(ctx, new)?);
            lost.retain(|name| !read.contains(name));
            for parameter in dashboard.parameters().iter().filter(|own| lost.contains(&own.name.as_str())) {
                let message = format!(
                    "filter \"{}\" of dashboard \"{}\" no longer applies to chart \"{}\"",
                    parameter.name, def.name, new.def.name
                );
                let detail = "Signed links that are fixed to the filter now show all rows of this chart.";
                ctx.limits.push_notice(Notice::warning(SqlState::new("01000"), message).detail(detail));
            }
        }
        Ok(())
    }

    /// `check_query` has recorded what the controls read before it planned them.
    fn recover_reads(&self, _: &QueryContext, _: &mut Object) -> Result<bool> {
        Ok(true)
    }
}

fn read_rows(dashboard: &Object) -> Result<&[Row]> {
    let rows = if let Some(Source::Rows(rows)) = &dashboard.clauses.source { Some(rows.as_slice()) } else { None };
    require_clause(rows, ObjectKind::Dashboard, "AS")
}

/// Checks the rows of charts of a dashboard or report.
///
/// # Errors
/// 42P17.
pub fn check_layout(def: &ObjectDef, rows: &[Row]) -> Result<()> {
    let texts = || rows.iter().flat_map(|row| &row.texts);
    let tabs = Vec::from_iter(rows.chunk_by(|a, b| a.tab == b.tab).filter_map(|rows| rows[0].tab.as_ref()));
    let wrong = if def.named.len() > PANELS_MAX {
        format!("a dashboard can have at most {PANELS_MAX} charts")
    } else if texts().count() > TEXTS_MAX || texts().any(|text| text.markdown.chars().count() > TEXT_CHARS_MAX) {
        format!("a dashboard can have at most {TEXTS_MAX} texts of {TEXT_CHARS_MAX} characters")
    } else if tabs.len() > TABS_MAX {
        format!("a dashboard can have at most {TABS_MAX} tabs")
    } else if tabs.iter().any(|tab| tab.trim().is_empty() || tab.chars().count() > TAB_CHARS_MAX) {
        format!("the name of a tab must have from 1 to {TAB_CHARS_MAX} characters, and not only spaces")
    } else if rows.iter().any(|row| row.shares().any(|share| share < 0.1) || row.said_width() > ROW_WIDTH) {
        format!("the charts of a row share a WIDTH of {ROW_WIDTH}, of which each needs more than 1")
    } else if rows.iter().filter_map(|row| row.height).any(|height| !(60..=2000).contains(&height)) {
        "HEIGHT must be from 60 to 2000 pixels".to_string()
    } else {
        return Ok(());
    };
    Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, wrong))
}
