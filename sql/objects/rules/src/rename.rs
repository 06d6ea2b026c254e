//! Lets a rule follow renamed tables, segments and columns, as its query does.

use std::sync::Arc;

use serde_json::Value;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::split_name;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;

use crate::OPTION;
use crate::entity::write_name;

/// A rule that cannot follow stays as it is, and `sys.segment_rules` reports it.
pub(crate) fn follow_renames(session: &mut Session, before: &TenantCatalog) {
    let Ok(ctx) = session.context() else { return };
    let catalog = &ctx.snapshot.catalog;
    let has_changed = |oid: &u32| {
        let both = before.table(TableId(*oid)).zip(catalog.table(TableId(*oid)));
        both.is_some_and(|(old, new)| !Arc::ptr_eq(old, new) || before.schema(old.schema) != catalog.schema(new.schema))
    };
    for def in
        catalog.objects.values().filter(|def| def.kind == ObjectKind::Segment && def.reads.iter().any(has_changed))
    {
        drop(rewrite_segment(session, &Renames { ctx: &ctx, before, def }));
    }
}

fn rewrite_segment(session: &mut Session, renames: &Renames<'_>) -> Result<()> {
    let Renames { ctx, before, def } = *renames;
    let mut segment = Object::load(def)?;
    let Some(old) = segment.option(OPTION).and_then(|rule| serde_json::from_str::<Value>(rule).ok()) else {
        return Ok(());
    };
    let (mut rule, entity) = (old.clone(), segment.entity(before)?);
    renames.rewrite_condition(&mut rule, entity.as_ref().map(|(table, _)| table.as_ref()));
    if rule == old {
        return Ok(());
    }
    for (_, value) in segment.clauses.options.iter_mut().filter(|(key, _)| key == OPTION) {
        *value = OptionValue::Text(rule.to_string());
    }
    let allowed = authorize(&ctx.identity_of(def.owner)?, Action::ChangeObject(def))?;
    session.apply(
        allowed,
        vec![Op::PutObject(ObjectDef { clauses: segment.clauses.written(def.kind), ..ObjectDef::clone(def) })],
    )
}

/// The catalogs before and after a statement, and a segment that reads something which it has changed.
#[derive(Clone, Copy)]
struct Renames<'a> {
    ctx: &'a QueryContext,
    before: &'a TenantCatalog,
    def: &'a Arc<ObjectDef>,
}

impl<'a> Renames<'a> {
    /// `table` is the one whose columns the condition names, as it was.
    fn rewrite_condition(&self, condition: &mut Value, table: Option<&'a TableDef>) {
        let members = match condition {
            Value::Array(all) => return all.iter_mut().for_each(|condition| self.rewrite_condition(condition, table)),
            Value::Object(members) => members,
            _ => return,
        };
        let table = members.get_mut("did").map_or(table, |name| self.rewrite_table(name));
        for (key, value) in members {
            match key.as_str() {
                "segment" => drop(self.rewrite_table(value)),
                "column" | "via" | "time" | "of" => {
                    table.into_iter().for_each(|table| self.rewrite_columns(value, table))
                }
                "all" | "any" | "not" | "where" | "sequence" => self.rewrite_condition(value, table),
                _ => {}
            }
        }
    }

    /// Returns the table that had the name.
    fn rewrite_table(&self, name: &mut Value) -> Option<&'a TableDef> {
        let parts = split_name(name.as_str()?).ok()?;
        let (last, qualifiers) = parts.split_last()?;
        let find_schema = |table: &TableDef| self.before.schema(table.schema).map(|schema| &schema.name);
        let read = self.def.reads.iter().filter_map(|oid| self.before.table(TableId(*oid)));
        let named =
            read.filter(|table| table.name == *last && qualifiers.last().is_none_or(|s| find_schema(table) == Some(s)));
        let path = &self.def.search_path;
        let old =
            named.min_by_key(|table| path.iter().position(|s| find_schema(table) == Some(s)).unwrap_or(usize::MAX))?;
        let catalog = &self.ctx.snapshot.catalog;
        let new = catalog.table(old.id)?;
        let has_moved = find_schema(old) != catalog.schema(new.schema).map(|schema| &schema.name);
        if has_moved || new.name != old.name && !qualifiers.is_empty() {
            *name = write_name(self.ctx, new.schema.0, &new.name).into();
        } else if new.name != old.name {
            *name = quote_ident(&new.name).to_string().into();
        }
        Some(old)
    }

    fn rewrite_columns(&self, names: &mut Value, old: &TableDef) {
        match names {
            Value::Array(all) => all.iter_mut().for_each(|name| self.rewrite_columns(name, old)),
            Value::String(name) => {
                let (column, table) = (old.column(name), self.ctx.snapshot.catalog.table(old.id));
                if let Some(new) = column.zip(table).and_then(|(column, table)| table.column_by_id(column.id)) {
                    name.clone_from(&new.name);
                }
            }
            _ => {}
        }
    }
}
