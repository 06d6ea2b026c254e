//! What CREATE refuses of charts, dashboards and endpoints, beside what is wrong with a query.

use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_context::object::endpoint::RESERVED_NAMES;
use sightline_context::query::QueryContext;
use sightline_session::chart::is_reserved;
use sightline_syntax::parser::object::{ROW_WIDTH, Source};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{TableId, ViewId};
use sightline_types::object_kind::ObjectKind;

/// Each is a query for every look at the dashboard.
const PANELS_MAX: usize = 100;

/// In `WHERE region = region` both would be the parameter.
pub(super) fn check_parameters(ctx: &QueryContext, chart: &Object) -> Result<()> {
    let (catalog, parameters) = (&ctx.snapshot.catalog, chart.parameters());
    let is_chart = matches!(chart.def.kind, ObjectKind::Chart | ObjectKind::Dashboard);
    for (n, name) in parameters.iter().map(|parameter| &parameter.name).enumerate() {
        let has = |oid: &u32| {
            catalog.table(TableId(*oid)).is_some_and(|table| table.column(name).is_some())
                || catalog.view(ViewId(*oid)).is_some_and(|view| view.columns.iter().any(|(column, _)| column == name))
        };
        let others = [
            (parameters[..n].iter().any(|other| other.name == *name), "another parameter"),
            (is_chart && is_reserved(name), "an option of charts"),
            (!is_chart && RESERVED_NAMES.contains(&name.as_str()), "an option of requests"),
            (chart.def.reads.iter().any(has), &format!("a column that the {} could read", chart.def.kind.noun())),
        ];
        if let Some((_, other)) = others.into_iter().find(|(clashes, _)| *clashes) {
            let text = format!("parameter \"{name}\" is called as {other}");
            return Err(Error::new(SqlState::new("42P08"), text).hint(format!("Call it p_{name}.")));
        }
    }
    Ok(())
}

/// The columns of an endpoint become the keys of JSON objects.
pub(super) fn check_endpoint_columns(columns: &[Column]) -> Result<()> {
    let mut names = std::collections::HashSet::new();
    match columns.iter().find(|column| !names.insert(&column.name)) {
        Some(Column { name, .. }) => {
            Err(Error::new(SqlState::new("42701"), format!("column \"{name}\" specified more than once"))
                .hint("Give each column of an endpoint its own name with AS."))
        }
        None => Ok(()),
    }
}

pub(super) fn check_dashboard(dashboard: &Object) -> Result<()> {
    let Some(Source::Rows(rows)) = &dashboard.clauses.source else { return Ok(()) };
    let wrong = if dashboard.def.named.len() > PANELS_MAX {
        format!("a dashboard can have at most {PANELS_MAX} charts")
    } else if rows.iter().any(|row| row.shares().any(|share| share < 0.1) || row.said_width() > ROW_WIDTH) {
        format!("the charts of a row share a WIDTH of {ROW_WIDTH}, of which each needs more than 1")
    } else if rows.iter().filter_map(|row| row.height).any(|height| !(60..=2000).contains(&height)) {
        "HEIGHT must be from 60 to 2000 pixels".to_string()
    } else {
        return dashboard.clauses.refresh.as_deref().map(parse_duration_us).transpose().map(drop);
    };
    Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, wrong))
}
