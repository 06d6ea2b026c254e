//! Charts, alerts and schedules as views, so that tools which know only PostgreSQL list them and read them: a chart is its picture, an alert
//! its instances, a schedule its runs. Nothing of such a view is stored; it has the OID, and so the privileges, of its object.

use std::sync::Arc;

use sightline_storage::catalog::{ObjectDef, TenantCatalog, ViewDef};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, ViewId};
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::Query;

use super::relation;
use crate::chart_call::{LINES, build_chart_query};
use crate::dependencies::relations_of;
use crate::query::QueryContext;

/// Each kind has its own names: of those that share one, the first is the view.
pub(crate) const KINDS: [ObjectKind; 3] = [ObjectKind::Chart, ObjectKind::Alert, ObjectKind::Schedule];

type Columns = Vec<(&'static str, SqlType)>;

/// The view that an object's name stands for, unless a relation of its schema is called so.
pub fn of(catalog: &TenantCatalog, def: &ObjectDef) -> Option<Arc<ViewDef>> {
    let first = KINDS.into_iter().find(|kind| !catalog.objects_named(*kind, def.schema, &def.name).is_empty())?;
    if def.kind != first || catalog.has_relation(def.schema, &def.name) {
        return None;
    }
    let (query, columns) = match def.kind {
        ObjectKind::Alert => rows_in_sys(def, "alert_instances", "alert_id")?,
        ObjectKind::Schedule => rows_in_sys(def, "job_runs", "object_id")?,
        _ => (build_chart_query(&catalog.schema(def.schema)?.name, &def.name), chart_columns(false)),
    };
    Some(Arc::new(ViewDef {
        id: ViewId(def.id.0),
        schema: def.schema,
        name: def.name.clone(),
        owner: def.owner,
        query,
        search_path: def.search_path.clone(),
        columns: columns.into_iter().map(|(name, ty)| (name.to_string(), ty)).collect(),
        depends_on: def.reads.clone(),
        comment: def.comment.clone(),
        column_comments: Vec::new(),
    }))
}

/// Refuses a view over an object whose name something else has taken since: who made that would say what the view shows.
///
/// # Errors
/// 55000.
pub fn check_unhidden(ctx: &QueryContext, view: &ViewDef, query: &Query) -> Result<()> {
    let object = |oid: &u32| ctx.snapshot.catalog.object(ObjectId(*oid)).filter(|def| KINDS.contains(&def.kind));
    let mut objects = view.depends_on.iter().filter_map(object).peekable();
    if objects.peek().is_none() {
        return Ok(());
    }
    let now = relations_of(&ctx.of_view(view)?, query);
    if now.iter().all(|oid| view.depends_on.contains(oid)) && objects.all(|def| now.contains(&def.id.0)) {
        return Ok(());
    }
    let text = format!("a name in view \"{}\" has come to mean another relation", view.name);
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
        .hint("Rename what is now called as the chart, alert or schedule that it reads."))
}

/// The object's rows of a relation of `sys`, without the columns that tell whose they are.
fn rows_in_sys(def: &ObjectDef, name: &str, key: &str) -> Option<(String, Columns)> {
    let all = relation::find("sys", name)?.columns.iter();
    let columns = all.filter(|c| ![key, "object_kind", "name"].contains(&c.name));
    let list = columns.clone().map(|c| quote_ident(c.name)).collect::<Vec<_>>().join(", ");
    let query = format!("SELECT {list} FROM sys.{name} WHERE {key} = {}", def.id);
    Some((query, columns.map(|c| (c.name, c.ty.clone())).collect()))
}

/// The columns of `chart`, or of `chart_text`.
pub fn chart_columns(lines: bool) -> Vec<(&'static str, SqlType)> {
    use sightline_types::sql_type::SqlType::{BigInt, Bytea, Integer, Json, Text};
    if lines {
        return vec![(LINES, Text)];
    }
    vec![
        ("format", Text),
        ("mime", Text),
        ("width", Integer),
        ("height", Integer),
        ("rows", BigInt),
        ("points", BigInt),
        ("image", Bytea),
        ("svg", Text),
        ("text", Text),
        ("data_uri", Text),
        ("alt_text", Text),
        ("warnings", SqlType::Array(Box::new(Text))),
        ("spec", Json),
        ("etag", Text),
    ]
}
