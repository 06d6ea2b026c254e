//! The table that a rule selects from, and how other tables and segments relate to it.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::{objects, split_name};
use sightline_context::derived;
use sightline_context::masking::{ColumnRule, ColumnRules};
use sightline_context::object::{Object, find, primary_key};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::find_relation;
use sightline_storage::catalog::{ColumnDef, IndexDef, PartitionExpr, TableDef};
use sightline_syntax::parser::object::written;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;

use crate::comparison::Kind;

/// A table that the role may read, with the attributes of its columns.
pub(crate) struct Table {
    pub(crate) def: Arc<TableDef>,
    /// Qualified and quoted.
    pub(crate) name: String,
    attributes: ColumnRules,
}

impl Table {
    pub(crate) fn open(ctx: &QueryContext, def: &Arc<TableDef>) -> Result<Table> {
        if let Some(schema) = ctx.snapshot.catalog.schema(def.schema) {
            authorize(&ctx.identity, Action::UseSchema(schema))?;
        }
        authorize(&ctx.identity, Action::Read(&Relation::Table(def.clone())))?;
        let name = write_name(ctx, def.schema.0, &def.name);
        Ok(Table { def: def.clone(), name, attributes: ColumnRules::load(&ctx.snapshot.catalog, def)? })
    }

    pub(crate) fn find(ctx: &QueryContext, name: &str) -> Result<Table> {
        match find_relation(ctx, &ctx.search_path(), &split_name(name)?)? {
            Relation::Table(def) => Table::open(ctx, &def),
            _ => Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a table"))),
        }
    }

    /// A column that the role may read.
    pub(crate) fn find_column(&self, ctx: &QueryContext, name: &str) -> Result<&ColumnDef> {
        let column = self.def.column(name).ok_or_else(|| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", self.def.name);
            Error::new(SqlState::UNDEFINED_COLUMN, message)
        })?;
        authorize(&ctx.identity, Action::ReadColumns(&self.def, &[column.id]))?;
        Ok(column)
    }

    pub(crate) fn get_attributes(&self, column: &ColumnDef) -> Option<&ColumnRule> {
        self.attributes.columns.iter().find(|rule| rule.column == column.id.0)
    }

    pub(crate) fn is_filterable(&self, column: &ColumnDef) -> bool {
        self.get_attributes(column).and_then(|rule| rule.filterable).unwrap_or(true)
    }

    pub(crate) fn list_time_columns(&self) -> impl Iterator<Item = &ColumnDef> {
        self.def.columns.iter().filter(|column| Kind::of(&column.ty) == Kind::Time)
    }

    /// When a row happened: the partition column, or else the only time column.
    pub(crate) fn find_default_time(&self) -> Option<&ColumnDef> {
        let partitioned = self.def.partition_by.iter().find_map(|key| {
            use PartitionExpr::{Day, Hour, Month, Value, Year};
            let (Value(id) | Hour(id) | Day(id) | Month(id) | Year(id)) = key else { return None };
            self.list_time_columns().find(|column| column.id == *id)
        });
        partitioned.or_else(|| self.list_time_columns().next().filter(|_| self.list_time_columns().count() == 1))
    }
}

/// How the rows of another table refer to an entity: pairs of that table's column and the entity's.
pub(crate) type Link = Vec<(String, String)>;

pub(crate) struct Entity {
    pub(crate) table: Table,
    pub(crate) key: Vec<String>,
}

impl Entity {
    /// Finds an entity, or else a table with a primary key, as the ON of a segment does.
    pub(crate) fn find(ctx: &QueryContext, name: &str) -> Result<Entity> {
        if let Ok(def) = find(ctx, ObjectKind::Entity, &split_name(name)?) {
            authorize(&ctx.identity, Action::UseObject(&def))?;
            return Entity::of_object(ctx, &Object::load(&def)?);
        }
        let table = Table::find(ctx, name)?;
        let key = primary_key(&table.def);
        Entity::new(table, key)
    }

    /// The entity that an object is, or that it is defined on.
    pub(crate) fn of_object(ctx: &QueryContext, object: &Object) -> Result<Entity> {
        let missing = || Error::new(SqlState::SYNTAX_ERROR, "a segment with a rule needs ON");
        let (def, key) = object.entity(&ctx.snapshot.catalog)?.ok_or_else(missing)?;
        Entity::new(Table::open(ctx, &def)?, key)
    }

    fn new(table: Table, key: Vec<String>) -> Result<Entity> {
        if key.is_empty() {
            let message = format!("table \"{}\" has no primary key", table.def.name);
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message).hint("Use CREATE ENTITY with KEY."));
        }
        Ok(Entity { table, key })
    }

    pub(crate) fn has_unique_key(&self) -> bool {
        let def = &self.table.def;
        let is_in_key = |id: &ColumnId| def.column_by_id(*id).is_some_and(|column| self.key.contains(&column.name));
        let unique = def.indexes.iter().filter(|index| index.unique && index.predicate.is_none());
        unique.filter_map(IndexDef::key_columns).any(|columns| columns.iter().all(is_in_key))
    }

    /// The columns of the key, under the alias `e`.
    pub(crate) fn write_key(&self) -> Vec<String> {
        self.key.iter().map(|column| write_column("e", column)).collect()
    }

    /// The conditions that leave out rows with NULL in the key, which no segment can hold.
    pub(crate) fn write_key_checks(&self) -> Vec<String> {
        let nullable = self.key.iter().filter(|name| self.table.def.column(name).is_some_and(|c| !c.not_null));
        nullable.map(|name| format!("{} IS NOT NULL", write_column("e", name))).collect()
    }

    /// The foreign keys of a table that refer to this entity's table.
    pub(crate) fn list_links(&self, table: &TableDef) -> Vec<Link> {
        let find_name = |def: &TableDef, id: &ColumnId| Some(def.column_by_id(*id)?.name.clone());
        let mut links = Vec::new();
        for key in table.foreign_keys.iter().filter(|key| key.references == self.table.def.id) {
            let pairs = key.columns.iter().zip(&key.referenced);
            let link = pairs.map(|(own, theirs)| find_name(table, own).zip(find_name(&self.table.def, theirs)));
            links.extend(link.collect::<Option<Link>>().filter(|link| !links.contains(link)));
        }
        links
    }

    /// Links columns of a table to the key, in order.
    pub(crate) fn link_columns(&self, table: &TableDef, columns: &[String]) -> Result<Link> {
        let is_comparable = |(own, key): (&String, &String)| {
            let types = table.column(own).zip(self.table.def.column(key)).map(|(a, b)| (a.ty.arrow(), b.ty.arrow()));
            types.is_some_and(|(a, b)| a == b || (a.is_integer() && b.is_integer()))
        };
        if columns.len() != self.key.len() || !columns.iter().zip(&self.key).all(is_comparable) {
            let (own, key) = (columns.join(", "), self.key.join(", "));
            let message = format!("({own}) of \"{}\" does not match the key ({key}) of the entity", table.name);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        Ok(columns.iter().cloned().zip(self.key.iter().cloned()).collect())
    }

    /// The table of a segment of this entity, and its link.
    pub(crate) fn link_segment(&self, ctx: &QueryContext, segment: &Object) -> Result<(Table, Link)> {
        let catalog = &ctx.snapshot.catalog;
        let def = catalog.table(segment.def.table()).ok_or_else(|| Error::internal("a segment has no table"))?;
        let table = Table::open(ctx, def)?;
        derived::check_session(ctx, def.id.0)?;
        if let Some((other, _)) = segment.entity(catalog)?.filter(|(other, _)| other.id != self.table.def.id) {
            let message = format!("segment \"{}\" is on another table, \"{}\"", def.name, other.name);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        Ok((table, self.link_columns(def, segment.key())?))
    }
}

pub(crate) fn find_segment(ctx: &QueryContext, name: &str) -> Result<Object> {
    Object::load(&find(ctx, ObjectKind::Segment, &split_name(name)?)?)
}

pub(crate) fn write_name(ctx: &QueryContext, schema: u32, name: &str) -> String {
    written(&[objects::schema_name(ctx, schema).unwrap_or_default().to_string(), name.to_string()])
}

pub(crate) fn write_column(alias: &str, name: &str) -> String {
    format!("{alias}.{}", quote_ident(name))
}
