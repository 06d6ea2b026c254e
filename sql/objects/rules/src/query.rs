//! Writes the query that a segment stores. It has only subqueries that an incremental refresh can follow.
//!
//! A stored rule is current while it compiles to the stored text, so a change of this text outdates the rules of all segments.

use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::keywords::quote_ident;

use crate::entity::{Entity, write_column};
use crate::resolve::{Leaf, resolve_rule};
use crate::tree::{Node, parse_rule};

/// Returns the query of a segment with this rule. The context is that of the owner.
pub fn compile_segment(ctx: &QueryContext, segment: &Object, rule: &str) -> Result<String> {
    // The key of an existing segment keeps its names when the entity's columns are renamed.
    let table = ctx.snapshot.catalog.table(segment.def.table());
    let is_stored = table.is_some_and(|table| segment.key().iter().all(|name| table.column(name).is_some()));
    write_query(ctx, &Entity::of_object(ctx, segment)?, rule, if is_stored { segment.key() } else { &[] })
}

pub(crate) fn compile_rule(ctx: &QueryContext, entity: &Entity, rule: &str) -> Result<String> {
    write_query(ctx, entity, rule, &[])
}

fn write_query(ctx: &QueryContext, entity: &Entity, rule: &str, key_names: &[String]) -> Result<String> {
    let tree = resolve_rule(ctx, entity, &parse_rule(rule)?)?;
    let mut conditions = entity.write_key_checks();
    match &tree.node {
        Node::All(trees) => conditions.extend(trees.iter().map(|tree| tree.write(false, &write_leaf))),
        _ => conditions.push(tree.write(false, &write_leaf)),
    }
    let mut key = entity.write_key();
    for ((sql, own), name) in key.iter_mut().zip(&entity.key).zip(key_names) {
        if own != name {
            *sql += &format!(" AS {}", quote_ident(name));
        }
    }
    let select = format!("SELECT {} FROM {} AS e", key.join(", "), entity.table.name);
    Ok(if conditions.is_empty() { select } else { format!("{select}\nWHERE {}", conditions.join("\n  AND ")) })
}

fn write_leaf(leaf: &Leaf, negated: bool) -> String {
    let related = match leaf {
        Leaf::Column(_, predicate) => return predicate.write(negated),
        Leaf::Related(related) => related,
    };
    let equalities =
        related.link.iter().map(|(own, key)| format!("{} = {}", write_column("r", own), write_column("e", key)));
    let conditions = Vec::from_iter(equalities.chain(related.filters.iter().cloned()));
    let rows = format!("FROM {} AS r WHERE {}", related.table, conditions.join(" AND "));
    let Some(aggregate) = &related.aggregate else {
        return format!("{}EXISTS (SELECT 1 {rows})", if negated { "NOT " } else { "" });
    };
    let value = format!("(SELECT {} {rows})", aggregate.sql);
    let value = if aggregate.empty == "NULL" { value } else { format!("coalesce({value}, {})", aggregate.empty) };
    aggregate.write_test(&value, negated)
}
