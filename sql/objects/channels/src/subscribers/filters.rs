//! The option `filters` of a delivery, which must go on fitting a dashboard or report that others edit.

use sightline_context::object::Object;
use sightline_context::object::filter::parse_conditions;
use sightline_context::query::QueryContext;
use sightline_session::chart::{Request, is_reserved};
use sightline_syntax::parser::object::Source;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use super::Subscriber;

impl Subscriber {
    /// The option is written as the query of an address.
    pub(super) fn list_filters(&self) -> Vec<(String, String)> {
        let query = format!("?{}", self.delivery.option("filters").unwrap_or_default());
        Request::parse(ObjectKind::Dashboard, &query).arguments
    }

    /// # Errors
    /// 22023 if the target lacks what a filter names.
    pub(super) fn check_filters(&self, ctx: &QueryContext) -> Result<()> {
        let (target, filters) = (&self.target, self.list_filters());
        if filters.is_empty() {
            return Ok(());
        }
        let mut known = Vec::from_iter(target.parameters().iter().map(|parameter| parameter.name.clone()));
        for oid in target.def.named.iter().filter(|_| target.def.kind == ObjectKind::Dashboard) {
            known.extend(Object::by_oid(&ctx.snapshot.catalog, *oid)?.parameters().iter().map(|own| own.name.clone()));
        }
        let has_tab = |tab: &String| match &target.clauses.source {
            Some(Source::Rows(rows)) => rows.iter().any(|row| row.tab.as_ref() == Some(tab)),
            _ => false,
        };
        let refuse = |message: String| Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        let title = format!("{} \"{}\"", target.def.kind.noun(), target.def.name);
        for (name, value) in &filters {
            // A drill names its panel by position, so it would pass to another one when tiles are moved.
            if name.starts_with("drill.") {
                let message = format!("a delivery cannot keep the drill-down \"{name}\"");
                return Err(refuse(message).hint("Use a filter of the dashboard."));
            }
            if name == "view.tab" && !has_tab(value) {
                return Err(refuse(format!("{title} has no tab \"{value}\"")));
            }
            if !known.contains(name) && !is_reserved(name) && name != "block" {
                return Err(refuse(format!("{title} has no parameter \"{name}\"")));
            }
        }
        parse_conditions(&target.list_column_filters(ctx)?, &filters).map(drop)
    }
}
