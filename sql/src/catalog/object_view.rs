//! Charts, alerts and schedules as views, so that tools which know only PostgreSQL list them and read them: a chart is its picture, an alert
//! its instances, a schedule its runs. Nothing of such a view is stored; it has the OID, and so the privileges, of its object.

use std::sync::Arc;

use sightline_functions::text::quote::quote_ident;
use sightline_storage::catalog::{ObjectDef, ObjectKind, TenantCatalog, ViewDef};
use sightline_storage::ids::ViewId;
use sightline_storage::types::SqlType;

use super::relation;

/// Each kind has its own names: of those that share one, the first is the view.
pub(crate) const KINDS: [ObjectKind; 3] = [ObjectKind::Chart, ObjectKind::Alert, ObjectKind::Schedule];

type Columns = Vec<(&'static str, SqlType)>;

/// The view that an object's name stands for, unless a relation of its schema is called so.
pub(crate) fn of(catalog: &TenantCatalog, def: &ObjectDef) -> Option<Arc<ViewDef>> {
    let first = KINDS.into_iter().find(|kind| !catalog.objects_named(*kind, def.schema, &def.name).is_empty())?;
    if def.kind != first || catalog.has_relation(def.schema, &def.name) {
        return None;
    }
    let (query, columns) = match def.kind {
        ObjectKind::Alert => rows_in_sys(def, "alert_instances", "alert_id")?,
        ObjectKind::Schedule => rows_in_sys(def, "job_runs", "object_id")?,
        _ => {
            let name = format!("{}.{}", quote_ident(&catalog.schema(def.schema)?.name), quote_ident(&def.name));
            (format!("SELECT * FROM chart('{}')", name.replace('\'', "''")), crate::plan::chart::columns(false))
        }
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

/// The object's rows of a relation of `sys`, without the columns that tell whose they are.
fn rows_in_sys(def: &ObjectDef, name: &str, key: &str) -> Option<(String, Columns)> {
    let all = relation::find("sys", name)?.columns.iter();
    let columns = all.filter(|c| ![key, "object_kind", "name"].contains(&c.name));
    let list = columns.clone().map(|c| quote_ident(c.name)).collect::<Vec<_>>().join(", ");
    let query = format!("SELECT {list} FROM sys.{name} WHERE {key} = {}", def.id);
    Some((query, columns.map(|c| (c.name, c.ty.clone())).collect()))
}
