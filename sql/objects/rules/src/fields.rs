//! What a rule builder offers to a role: columns, related tables, segments and frequent values.

use serde_json::{Value, json};
use sightline_context::catalog::objects;
use sightline_context::masking::{DataClass, list_hidden};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ColumnDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::comparison::Kind;
use crate::entity::{Entity, Table, write_column};
use crate::nested::fetch_rows;

const SUGGESTIONS_MAX: usize = 20;
const SUGGESTION_CHARS_MAX: usize = 200;
/// Frequencies are counted in so many matching values, to bound the time and memory of a keystroke.
const COUNTED_VALUES_MAX: usize = 1_000_000;

pub(crate) fn describe_entity(ctx: &QueryContext, entity: &Entity) -> Result<Value> {
    let mut related = Vec::new();
    for def in objects::tables(ctx) {
        let links = entity.list_links(def);
        let Some(table) = links.first().and_then(|_| Table::open(ctx, def).ok()) else { continue };
        let hidden = list_hidden(ctx, def);
        let is_visible = |column: &&ColumnDef| !hidden.contains(&column.id);
        for link in links {
            let via = Vec::from_iter(link.iter().map(|(own, _)| own));
            if via.iter().all(|name| def.column(name).filter(is_visible).is_some()) {
                let times = table.list_time_columns().filter(is_visible).map(|column| describe_column(&table, column));
                related.push(json!({
                    "table": table.name, "name": def.name, "comment": def.comment, "via": via,
                    "time": table.find_default_time().filter(is_visible).map(|column| &column.name),
                    "times": Vec::from_iter(times), "columns": list_columns(ctx, &table),
                }));
            }
        }
    }
    let mut segments = Vec::new();
    for def in ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Segment) {
        let segment = Object::load(def)?;
        if let Some((table, _)) = entity.link_segment(ctx, &segment).ok().filter(|_| segment.clauses.on.is_some()) {
            segments.push(json!({"segment": table.name, "name": def.name}));
        }
    }
    let (table, columns) = (&entity.table.name, list_columns(ctx, &entity.table));
    Ok(json!({"table": table, "key": entity.key, "columns": columns, "related": related, "segments": segments}))
}

fn list_columns(ctx: &QueryContext, table: &Table) -> Vec<Value> {
    let hidden = list_hidden(ctx, &table.def);
    let offered = table.def.columns.iter().filter(|column| table.is_filterable(column) && !hidden.contains(&column.id));
    offered.map(|column| describe_column(table, column)).collect()
}

fn describe_column(table: &Table, column: &ColumnDef) -> Value {
    let label = table.get_attributes(column).and_then(|rule| rule.display_name.as_ref()).unwrap_or(&column.name);
    json!({
        "name": column.name, "label": label, "kind": Kind::of(&column.ty).name(), "type": column.ty.to_string(),
        "suggests": has_suggestions(table, column),
    })
}

fn has_suggestions(table: &Table, column: &ColumnDef) -> bool {
    let attributes = table.get_attributes(column);
    let is_sensitive = attributes.is_some_and(|rule| rule.pii.is_some() || rule.class >= DataClass::Confidential);
    !is_sensitive
        && table.is_filterable(column)
        && matches!(Kind::of(&column.ty), Kind::Text | Kind::Label | Kind::List)
}

/// The most frequent values of a column that contain `search`, in any case.
pub(crate) fn suggest_values(ctx: &QueryContext, table: &str, column: &str, search: &str) -> Result<Vec<String>> {
    let table = Table::find(ctx, table)?;
    let column = table.find_column(ctx, column)?;
    if !has_suggestions(&table, column) || list_hidden(ctx, &table.def).contains(&column.id) {
        return Ok(Vec::new());
    }
    let name = write_column("r", &column.name);
    let value =
        if Kind::of(&column.ty) == Kind::List { format!("unnest({name}::text[])") } else { format!("{name}::text") };
    let sql = format!(
        "SELECT v FROM (SELECT v FROM (SELECT {value} AS v FROM {} AS r) AS a \
         WHERE length(v) BETWEEN 1 AND {SUGGESTION_CHARS_MAX} AND strpos(lower(v), lower({})) > 0 \
         LIMIT {COUNTED_VALUES_MAX}) AS b GROUP BY v ORDER BY count(*) DESC, v LIMIT {SUGGESTIONS_MAX}",
        table.name,
        literal(search),
    );
    Ok(fetch_rows(ctx, &sql)?.iter().filter_map(|row| row[0].text().map(str::to_string)).collect())
}
